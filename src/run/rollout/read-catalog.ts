/** Reads what the instances of a service have published. */
import type { CheckServiceNode, HealthCheck } from "../../model/index.ts";
import { runMetadataOf } from "../../status/index.ts";
import { parseResponse, type AgentApi } from "../agent-api.ts";
import type { CatalogView, Peer } from "./rules.ts";

/** Longer than the 7 s for which an agent holds a request while the cluster has no leader. */
const READ_TIMEOUT_MS = 10_000;
const NODE_CHECK_ID = "serfHealth";

/** Returns a text such as "orders-8080 on web-1". */
export const instanceNameOf = (id: string, node: string): string => `${id} on ${node}`;

/**
 * Reads the instances consistently.
 *
 * @param own this instance. Its node is "" until the agent has responded
 * @throws {RunError}
 */
export async function readCatalog(
  api: AgentApi,
  own: Readonly<{ service: string; id: string; node: string }>,
  signal: AbortSignal,
): Promise<CatalogView> {
  const response = await api
    .within({ needs: `service:read on ${own.service}`, timeoutMs: READ_TIMEOUT_MS, signal })
    .request("GET /v1/health/service/:service", {
      path: own.service,
      query: { consistent: true },
      isVisit: true,
    });

  const records = parseResponse(response) ?? [];
  const ownRecord = records.find(
    ({ Node, Service }) => Service.ID === own.id && Node.Node === own.node,
  );
  const peers = records.filter((record) => record !== ownRecord).map(peerOf);
  // Instances that can't see each other would all consider themselves alone, and restart together.
  return { own: response.isPartial ? undefined : ownRecord && peerOf(ownRecord), peers };
}

const isMaintenance = ({ CheckID }: HealthCheck): boolean =>
  CheckID === "_node_maintenance" || CheckID.startsWith("_service_maintenance:");

function peerOf({ Node, Service, Checks }: CheckServiceNode): Peer {
  const critical = (Checks ?? []).filter(({ Status }) => Status === "critical");
  const { prefixes, version, trying, result } = runMetadataOf(Service.Meta);
  const isHealthy = critical.every(isMaintenance);
  return {
    name: instanceNameOf(Service.ID, Node.Node),
    isHealthy,
    isNewcomer: prefixes.length > 0 && version === undefined && !isHealthy,
    isServing: critical.length === 0,
    isNodeFailed: critical.some(({ CheckID }) => CheckID === NODE_CHECK_ID),
    version,
    trying,
    result,
  };
}
