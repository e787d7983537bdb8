/** All routes of the HTTP API. */
import { openApiRoute } from "../openapi.ts";
import type { Route } from "../route.ts";
import { aclAuthMethodRoutes } from "./acl-auth-method.ts";
import { aclExplainRoutes } from "./acl-explain.ts";
import { aclRecordRoutes } from "./acl-record.ts";
import { aclPolicyRoutes } from "./acl-policy.ts";
import { aclTokenRoutes } from "./acl-token.ts";
import { aclRestoreRoute } from "./acl-restore.ts";
import { aclRoutes } from "./acl.ts";
import { agentCheckRoutes } from "./agent-check.ts";
import { agentClusterRoute } from "./agent-cluster.ts";
import { agentDrainRoutes } from "./agent-drain.ts";
import { agentHealthRoutes } from "./agent-health.ts";
import { agentHostRoutes } from "./agent-host.ts";
import { agentMetricsRoutes } from "./agent-metrics.ts";
import { agentServiceRoutes } from "./agent-service.ts";
import { agentTokenRoutes } from "./agent-token.ts";
import { agentRoutes } from "./agent.ts";
import { catalogRoutes } from "./catalog.ts";
import { configEntryRoutes } from "./config-entry.ts";
import { connectCaRoutes } from "./connect-ca.ts";
import { peeringRoutes } from "./peering.ts";
import { coordinateRoutes } from "./coordinate.ts";
import { debugPprofRoutes } from "./debug-pprof.ts";
import { eventRoutes } from "./event.ts";
import { federationStateRoutes } from "./federation-states.ts";
import { healthRoutes } from "./health.ts";
import { hiddenReadersRoute } from "./hidden-readers.ts";
import { intentionRoutes } from "./intention.ts";
import { exactIntentionRoute } from "./intention-exact.ts";
import { keyringRoutes } from "./keyring.ts";
import { kvRoutes } from "./kv.ts";
import { operatorRoutes } from "./operator.ts";
import { usageRoutes } from "./usage.ts";
import { usageReportRoutes } from "./usage-report.ts";
import { queryRoutes } from "./query.ts";
import { sessionRoutes } from "./session.ts";
import { snapshotRoutes } from "./snapshot.ts";
import { statusRoutes } from "./status.ts";
import { topRoutes } from "./top.ts";
import { troubleshootRoute } from "./troubleshoot.ts";
import { txnRoutes } from "./txn.ts";
import { historyPurgeRoute, historyRoute } from "./history.ts";
import { uiRoutes } from "./ui.ts";
import { unsupportedRoutes } from "./unsupported.ts";
import { watchRoutes } from "./watch.ts";

const API_ROUTES: readonly Route[] = [
  ...agentRoutes,
  ...agentServiceRoutes,
  ...agentDrainRoutes,
  agentClusterRoute,
  ...agentCheckRoutes,
  ...agentHealthRoutes,
  ...agentMetricsRoutes,
  ...agentHostRoutes,
  ...agentTokenRoutes,
  ...catalogRoutes,
  ...healthRoutes,
  ...eventRoutes,
  ...kvRoutes,
  ...queryRoutes,
  ...sessionRoutes,
  ...statusRoutes,
  ...txnRoutes,
  ...coordinateRoutes,
  ...operatorRoutes,
  ...usageRoutes,
  ...topRoutes,
  ...keyringRoutes,
  historyRoute,
  historyPurgeRoute,
  ...usageReportRoutes,
  ...uiRoutes,
  hiddenReadersRoute,
  ...federationStateRoutes,
  ...snapshotRoutes,
  ...watchRoutes,
  ...aclRoutes,
  ...aclExplainRoutes,
  ...aclRecordRoutes,
  aclRestoreRoute,
  ...aclTokenRoutes,
  ...aclPolicyRoutes,
  ...aclAuthMethodRoutes,
  ...configEntryRoutes,
  ...intentionRoutes,
  exactIntentionRoute,
  troubleshootRoute,
  ...connectCaRoutes,
  ...peeringRoutes,
  ...debugPprofRoutes,
  ...unsupportedRoutes,
];

export const ROUTES: readonly Route[] = [...API_ROUTES, openApiRoute(API_ROUTES)];
