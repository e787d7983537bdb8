/** The servers as the leader sees them, and how many failures they tolerate. */
import type { Member, OperatorHealthReply, ServerHealth } from "@rollcall/client";
import { useRef } from "preact/hooks";
import { isReadReplica, serversTitle } from "../../../src/status/index.ts";
import { datacenter } from "../api/connection.ts";
import type { Live } from "../api/live-query.ts";
import { hrefOf } from "../navigation/location.ts";
import { parseTimeMs, wallMs } from "../browser.ts";
import { columnWidths } from "../components/column-widths.ts";
import { Card } from "../components/card.tsx";
import { Headings } from "../components/rows.tsx";
import { CardFailure, Empty } from "../components/states.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { duration } from "../components/time.ts";
import { TransferLeadership } from "./cluster-actions.tsx";
import { clusterStatus, ICONS, problemOfServer } from "../api/cluster-status.ts";
import { programOf } from "./programs.ts";

/**
 * The longest time for which the page shows a notice of the election in place of the servers. The
 * new leader reports all servers as unhealthy until it has asked them.
 */
const ELECTION_MS = 10_000;

interface ServersCardProps {
  readonly health: Live<OperatorHealthReply>;
  readonly members: readonly Member[];
}

export function ServersCard({ health: { value, error }, members }: ServersCardProps) {
  const unhealthySinceMs = useRef(0);
  if (error !== undefined) {
    return (
      <Card title="Servers">
        <CardFailure error={error} needs="`operator:read`" />
      </Card>
    );
  }
  if (value === undefined) {
    return (
      <Card title="Servers">
        <Empty title="Loading…" />
      </Card>
    );
  }

  const isNew = (value.Servers ?? []).every(
    ({ Healthy, LastIndex }) => !Healthy && LastIndex === 0,
  );
  if (!isNew) unhealthySinceMs.current = 0;
  else if (unhealthySinceMs.current === 0) unhealthySinceMs.current = wallMs();
  if (isNew && wallMs() - unhealthySinceMs.current < ELECTION_MS) {
    return (
      <Card title="Servers">
        <Empty title="A new leader was elected" text="It is checking the other servers." />
      </Card>
    );
  }

  const servers = (value.Servers ?? []).toSorted(
    (a, b) =>
      Number(a.Healthy) - Number(b.Healthy) ||
      Number(b.Leader) - Number(a.Leader) ||
      (a.Name < b.Name ? -1 : 1),
  );

  return (
    <Card title="Servers" note={serversTitle(value)} action={<TransferLeadership health={value} />}>
      <div
        class="rows servers"
        role="table"
        aria-label="Servers"
        style={columnWidths(servers, { name: ({ Name }) => Name })}
      >
        <Headings columns={["", "Server", "Role", "Condition", "Healthy for", "Details"]} />
        {servers.map((server) => (
          <ServerRow
            key={server.ID}
            server={server}
            member={members.find(({ Tags }) => Tags?.["id"] === server.ID)}
          />
        ))}
      </div>
    </Card>
  );
}

interface ServerRowProps {
  readonly server: ServerHealth;
  readonly member: Member | undefined;
}

function roleOf({ server, member }: ServerRowProps): string {
  if (server.Leader) return "leader";
  if (server.Voter) return "voter";
  return member !== undefined && isReadReplica(member) ? "read replica" : "not a voter yet";
}

function versionOf({ server, member }: ServerRowProps): string {
  if (member !== undefined) return programOf(member);
  return server.Version === "" ? "" : `Consul ${server.Version} API`;
}

function ServerRow({ server, member }: ServerRowProps) {
  const { Name, Healthy, Leader, LastContact, StableSince, SerfStatus, Condition } = server;
  // Autopilot calls a server healthy although its disk is nearly full, or its certificate expires.
  const topics = clusterStatus.value?.topics;
  const problem = problemOfServer(topics ?? [], Name);
  const level = problem?.Status ?? (Healthy ? (topics ? "ok" : "unknown") : "warning");
  const reason = server.Reason ?? problem?.Text;
  const href = hrefOf({ name: "node", dc: datacenter.value, node: Name });
  return (
    <div class="row" role="row">
      <StatusIcon status={ICONS[level]} label="" />
      <span role="cell" class="name">
        <a href={href} aria-label={`${Name}, ${level === "ok" ? "healthy" : level}`}>
          {Name}
        </a>
      </span>
      <span role="cell">{roleOf({ server, member })}</span>
      <span role="cell">
        {SerfStatus === "alive"
          ? (Condition ?? (Leader ? "current" : `contact ${roundContact(LastContact)}`))
          : SerfStatus}
      </span>
      <span role="cell" class="desktop-only">
        {Healthy && !problem ? duration(wallMs() - parseTimeMs(StableSince)) : ""}
      </span>
      <span role="cell" class="reason" title={reason}>
        {reason ?? versionOf({ server, member })}
      </span>
    </div>
  );
}

const roundContact = (text: string): string => text.replace(/(\d+)\.\d+/, "$1");
