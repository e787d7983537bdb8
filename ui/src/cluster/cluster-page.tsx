/** The cluster's own health: its servers, the topics of `rollcall status`, storage and backups. */
import { agentSettings } from "../agent-settings.ts";
import { client, connection } from "../api/connection.ts";
import { polled, useLive, useLoaded } from "../api/live-query.ts";
import { CopyButton } from "../components/copy-button.tsx";
import { PageHeader } from "../components/page-header.tsx";
import { Notice } from "../components/states.tsx";
import { SaveSnapshot } from "./cluster-actions.tsx";
import { clusterStatus, ICONS } from "../api/cluster-status.ts";
import { ClusterTabs } from "./cluster-tabs.tsx";
import { clusterVerdict, reportOf } from "./cluster-verdict.ts";
import { NoLeader } from "./no-leader.tsx";
import { Backups, Migration, Replication, Storage } from "./server-sections.tsx";
import { ServersCard } from "./servers-card.tsx";
import { StatusCard } from "./status-card.tsx";
import { TopCallers } from "./top-callers.tsx";
import "./cluster.css";

export function ClusterPage({ dc }: { readonly dc: string }) {
  if (connection.value === "no-agent") {
    return <Notice title={`The status of ${dc} is unknown`} text="The agent is not responding." />;
  }
  return (
    <>
      {connection.value === "no-leader" ? <NoLeader dc={dc} /> : <Summary dc={dc} />}
      <TopCallers />
    </>
  );
}

function Summary({ dc }: { readonly dc: string }) {
  const health = useLive(
    "health",
    polled((options) => client.peek().call("GET /v1/operator/autopilot/health", options)),
  );
  const round = Math.floor(health.loadedMs / MEMBERS_EVERY_MS);
  const pool = useLoaded(
    async () => (round === 0 ? undefined : await readMembers(dc)),
    String(round),
  ).value;

  const status = clusterStatus.value;
  const { level, title, detail } = clusterVerdict(status, dc);

  return (
    <>
      <PageHeader title={title} detail={detail} status={ICONS[level]}>
        {status !== undefined && (
          <CopyButton label="Copy summary" what="Summary" text={() => reportOf(status, dc)} />
        )}
        {health.value !== undefined && <SaveSnapshot dc={dc} />}
      </PageHeader>
      <ClusterTabs />
      <ServersCard health={health} members={pool?.members ?? []} />
      {health.value === undefined ? (
        <StatusCard dc={dc} />
      ) : (
        <div class="with-aside">
          <StatusCard dc={dc} />
          <div class="stack cluster-facts">
            {pool !== undefined && <Migration {...pool} />}
            <Storage />
            <Backups status={health.value.Backup} />
            <Replication dc={dc} />
          </div>
        </div>
      )}
    </>
  );
}

/** The list of members is large in a large cluster. */
const MEMBERS_EVERY_MS = 15_000;

/**
 * Returns the members, whose tags name their program. Of other datacenters, only servers know
 * members: their servers.
 */
async function readMembers(dc: string) {
  const isLocal = dc === agentSettings.datacenter;
  const answer = await client.peek().call("GET /v1/agent/members", isLocal ? {} : { wan: "1" });
  const members = (answer.value ?? []).filter(({ Tags }) => Tags?.["dc"] === dc);
  return { members, isPartial: answer.isPartial };
}
