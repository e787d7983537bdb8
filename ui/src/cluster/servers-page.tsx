/** The servers: how many may fail, and what to do without a leader. */
import type { OperatorHealthReply, ServerHealth } from "@rollcall/client";
import { useRef, useState } from "preact/hooks";
import { agentSettings } from "../api/agent-settings.ts";
import { download, formatTimeMs, parseTimeMs, wallMs } from "../browser.ts";
import { clusterStatus, ICONS, problemOfServer } from "./cluster-status.ts";
import { columnWidths } from "../components/column-widths.ts";
import { client, connection, datacenter } from "../api/connection.ts";
import { polled, useLive, useLoaded, withoutIndex } from "../api/live-query.ts";
import { hrefOf } from "../app/location.ts";
import { ConfirmButton } from "../components/confirm-button.tsx";
import { say, sayChanged } from "../components/messages.tsx";
import { Headings } from "../components/rows.tsx";
import { Backups, Migration, Storage } from "./server-sections.tsx";
import { Command, Failure, Loading } from "../components/states.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { TopCallers } from "./top-callers.tsx";
import { programOf } from "./programs.ts";
import {
  isReadReplica,
  noLeaderTitle,
  replicationVerdict,
  serverMembers,
  serversTitle,
} from "../../../src/status/index.ts";
import { duration } from "../components/time.ts";
import "./cluster.css";

/**
 * The longest time for which the page shows a notice of the election in place of the servers. The
 * new leader reports all servers as unhealthy until it has asked them.
 */
const ELECTION_MS = 10_000;

export function ServersPage() {
  const { value, error, loadedMs } = useLive(
    "health",
    polled((options) => client.peek().call("GET /v1/operator/autopilot/health", options)),
  );
  const unhealthySinceMs = useRef(0);
  if (connection.value === "no-leader") return <NoLeader />;
  if (value === undefined) {
    if (error === undefined) return <Loading title="Servers" />;
    return <Failure title="The servers cannot be shown" error={error} needs="`operator:read`" />;
  }
  const isNew = (value.Servers ?? []).every(
    ({ Healthy, LastIndex }) => !Healthy && LastIndex === 0,
  );
  if (!isNew) unhealthySinceMs.current = 0;
  else if (unhealthySinceMs.current === 0) unhealthySinceMs.current = wallMs();
  if (isNew && wallMs() - unhealthySinceMs.current < ELECTION_MS) {
    return <Loading title="A new leader was elected" />;
  }
  return <Healths health={value} loadedMs={loadedMs} />;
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

interface HealthsProps {
  readonly health: OperatorHealthReply;
  readonly loadedMs: number;
}

function Healths({ health, loadedMs }: HealthsProps) {
  const dc = datacenter.value;
  const round = Math.floor(loadedMs / MEMBERS_EVERY_MS);
  const pool = useLoaded(() => readMembers(dc), `${dc} ${round}`).value;
  const memberOf = (id: string) => pool?.members.find(({ Tags }) => Tags?.["id"] === id);
  const roleOfNonvoter = (id: string): string => {
    const member = memberOf(id);
    return member !== undefined && isReadReplica(member) ? "read replica" : "not a voter yet";
  };
  const programOfServer = (id: string, version: string): string => {
    const member = memberOf(id);
    if (member !== undefined) return programOf(member);
    return version === "" ? "" : `API of Consul ${version}`;
  };

  const servers = (health.Servers ?? []).toSorted(
    (a, b) =>
      Number(a.Healthy) - Number(b.Healthy) ||
      Number(b.Leader) - Number(a.Leader) ||
      (a.Name < b.Name ? -1 : 1),
  );

  return (
    <>
      <div class="heading">
        <h1>{serversTitle(health)}</h1>
        <SaveSnapshot dc={dc} />
        <TransferLeadership health={health} />
      </div>
      {health.FailureTolerance === 0 && (
        <p class="detail">
          {servers.filter(({ Voter }) => Voter).length < 3
            ? "With three servers, one may fail."
            : "If another server fails, nothing can be written."}
        </p>
      )}
      <div
        class="rows servers versions table"
        role="table"
        aria-label="Servers"
        style={columnWidths(servers, { name: ({ Name }) => Name })}
      >
        <Headings columns={["", "Server", "Role", "Condition", "Health", "Version or problem"]} />
        {servers.map((server) => (
          <ServerRow
            key={server.ID}
            server={server}
            role={server.Leader ? "leader" : server.Voter ? "voter" : roleOfNonvoter(server.ID)}
            program={programOfServer(server.ID, server.Version)}
          />
        ))}
      </div>
      <div class="server-sections">
        {pool !== undefined && <Migration {...pool} />}
        <Backups status={health.Backup} />
        <Storage />
      </div>
      <Replications />
      <TopCallers key={dc} />
    </>
  );
}

interface ServerRowProps {
  readonly server: ServerHealth;
  readonly role: string;
  readonly program: string;
}

function ServerRow({ server, role, program }: ServerRowProps) {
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
      <span role="cell">{role}</span>
      <span role="cell">
        {SerfStatus === "alive"
          ? (Condition ?? (Leader ? "current" : `contact ${roundContact(LastContact)}`))
          : SerfStatus}
      </span>
      <span role="cell">
        {Healthy && !problem ? `healthy for ${duration(wallMs() - parseTimeMs(StableSince))}` : ""}
      </span>
      <span role="cell" class="reason" title={reason}>
        {reason ?? program}
      </span>
    </div>
  );
}

function TransferLeadership({ health }: { readonly health: OperatorHealthReply }) {
  const healthy = (health.Servers ?? []).filter(({ Healthy, Voter }) => Healthy && Voter);
  const leader = healthy.find(({ Leader }) => Leader);
  if (leader === undefined || healthy.length < 2) return null;
  const transfer = async (): Promise<void> => {
    await client.peek().operator.transferLeader();
    sayChanged(`Transferred leadership from ${leader.Name}`);
  };
  return (
    <ConfirmButton action="Transfer leadership" object={`from ${leader.Name}`} run={transfer}>
      <p>Another server becomes the leader. Writes wait meanwhile, and do not fail.</p>
    </ConfirmButton>
  );
}

function SaveSnapshot({ dc }: { readonly dc: string }) {
  const [isBusy, setBusy] = useState(false);
  const save = async (): Promise<void> => {
    setBusy(true);
    try {
      const archive = await new Response(await client.peek().snapshot.save()).blob();
      download(`${dc}-${formatTimeMs(wallMs()).slice(0, 16).replace(":", "")}.snap`, archive);
    } catch (error) {
      say(`No snapshot was saved: ${(error as Error).message}`, { isError: true });
    }
    setBusy(false);
  };
  return (
    <button type="button" disabled={isBusy} onClick={() => void save()}>
      Save a snapshot
    </button>
  );
}

const roundContact = (text: string): string => text.replace(/(\d+)\.\d+/, "$1");

function Replications() {
  const dc = datacenter.value;
  // Consul's servers do not have this endpoint, and the section is then missing.
  const { value } = useLive(
    "replication",
    polled((options) => client.peek().call("GET /v1/operator/replication", options)),
  );
  const all = (value ?? []).flatMap((state) => {
    const verdict = replicationVerdict(dc, state, wallMs());
    return verdict === undefined ? [] : { ...state, level: verdict.level };
  });
  if (all.length === 0) return null;

  return (
    <section>
      <h2>Replication</h2>
      <div
        class="rows servers"
        role="table"
        aria-label="Replication"
        style={columnWidths(all, { name: ({ Prefix, Type }) => Prefix || Type })}
      >
        <Headings columns={["", "Data", "Source", "Lag", "Last error"]} />
        {all.map(({ Type, Prefix, From, Lag, LastError, level }) => (
          <div key={Type + Prefix} class="row" role="row">
            <StatusIcon status={ICONS[level]} label="" />
            <span role="cell" class="name">
              {Type === "keys" ? (
                <a href={hrefOf({ name: "kv", dc, path: Prefix })}>{Prefix}</a>
              ) : (
                Type
              )}
            </span>
            <span role="cell">from {From}</span>
            <span role="cell">lag {Lag}</span>
            <span role="cell" class="reason">
              {LastError}
            </span>
          </div>
        ))}
      </div>
    </section>
  );
}

/**
 * Shows the servers from the gossip pool, which is the only source without a leader, and also shows
 * why there is none.
 */
function NoLeader() {
  const dc = datacenter.value;
  const { value, error } = useLive(`members ${dc}`, (options) =>
    client.peek().call("GET /v1/agent/members", withoutIndex(options)),
  );
  if (value === undefined) {
    if (error === undefined) return <Loading title="No leader" />;
    return <Failure title="No leader" error={error} needs="`node:read`" />;
  }

  const servers = serverMembers(value ?? [], dc);
  const failed = servers.filter(({ isReachable }) => !isReachable).map(({ name }) => name);

  return (
    <>
      <h1>{noLeaderTitle(servers)}</h1>
      <div
        class="rows servers table"
        role="table"
        aria-label="Servers"
        style={columnWidths(servers, { name: ({ name }) => name })}
      >
        <Headings columns={["", "Server", "Address", "State"]} />
        {servers.map(({ name, address, isReachable }) => (
          <div key={name} class="row" role="row">
            <StatusIcon status={isReachable ? "passing" : "critical"} label="" />
            <span role="cell" class="name">
              {name}
            </span>
            <span role="cell">{address}</span>
            <span role="cell" class="reason">
              {isReachable ? "reachable" : "failed"}
            </span>
          </div>
        ))}
      </div>
      {failed.length > 0 && (
        <section>
          <h2>What to do</h2>
          <ol>
            <li>Start {failed.join(" or ")} with its data directory.</li>
            <li>
              Only if the disks of a majority are lost, stop all servers, and run on the one with
              the latest data:
              <Command text="rollcall recover DATA-DIR" />
            </li>
          </ol>
        </section>
      )}
      <TopCallers key={dc} />
    </>
  );
}
