/** The Cluster page without a leader. Gossip is then the only source that lists the servers. */
import { noLeaderTitle, serverMembers } from "../../../src/status/index.ts";
import { agentSettings } from "../agent-settings.ts";
import { client } from "../api/connection.ts";
import { polled, useLive } from "../api/live-query.ts";
import { Card } from "../components/card.tsx";
import { manualHref } from "../components/first-step.tsx";
import { PageHeader } from "../components/page-header.tsx";
import { CardFailure, Empty } from "../components/states.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { ClusterTabs } from "./cluster-tabs.tsx";
import { StatusCard } from "./status-card.tsx";

export function NoLeader({ dc }: { readonly dc: string }) {
  const pool = dc === agentSettings.datacenter ? {} : { wan: "1" };
  const { value, error, isPartial } = useLive(
    `members ${dc}`,
    polled((options) => client.peek().call("GET /v1/agent/members", { ...options, ...pool })),
  );

  const servers = serverMembers(value ?? [], dc);
  const failed = servers.filter(({ isReachable }) => !isReachable).map(({ name }) => name);
  const advice = `Start ${failed.join(" or ")} with its data directory. If the disks are lost, follow the runbook.`;

  return (
    <>
      <PageHeader
        status="critical"
        title={servers.length === 0 || isPartial ? `${dc} has no leader` : noLeaderTitle(servers)}
        detail={failed.length > 0 ? advice : undefined}
      >
        <a
          class="button primary"
          href={manualHref("docs/runbooks/loss-of-quorum.md")}
          target="_blank"
        >
          Open runbook
        </a>
      </PageHeader>
      <ClusterTabs />
      <Card title="Servers" note={isPartial ? "Some may be hidden from your token" : "From gossip"}>
        {error !== undefined && <CardFailure error={error} needs="`node:read`" />}
        {value !== undefined && servers.length === 0 && (
          <Empty
            title="No servers are visible"
            text="This agent has not joined any, or your token lacks `node:read`."
          />
        )}
        <ul class="list">
          {servers.map(({ name, address, isReachable }) => (
            <li key={name}>
              <StatusIcon status={isReachable ? "passing" : "critical"} label="" />
              <b class="truncate">{name}</b>
              <code class="grow truncate detail">{address}</code>
              <span class={isReachable ? "detail" : "critical"}>
                {isReachable ? "Reachable" : "Failed"}
              </span>
            </li>
          ))}
        </ul>
      </Card>
      <StatusCard dc={dc} />
    </>
  );
}
