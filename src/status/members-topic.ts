/** The topic `Members` of `rollcall status`: failed agents, their faults, and failing nodes. */
import type { CatalogSummary, Member } from "@rollcall/client";
import type { Facts } from "./facts.ts";
import {
  gone,
  problem,
  resolved,
  unknown,
  UNKNOWN,
  unread,
  type Findings,
  type Outcome,
  type Problem,
} from "./findings.ts";
import {
  DNS_NEVER_WORKED,
  faultReason,
  memberFaultsOf,
  NO_FAULTS,
  type MemberFaults,
} from "./member-faults.ts";
import { isMaintenanceCheck, reasonOf } from "./status.ts";

const [ALIVE, FAILED] = [1, 4];
const NAMED_NODES_MAX = 3;
/** Matches the `build` tag of a Consul before 1.16, such as `1.15.2:5e08e229`. */
const OLD_BUILD = /^(?:0|1\.(?:\d|1[0-5]))\./;
const hiddenText = ({ isAssumed }: Facts["members"]): string =>
  `The token ${isAssumed ? "may not" : "cannot"} see all members: it needs node:read for all nodes`;
export const FAULT_RUNBOOKS: Record<Exclude<keyof MemberFaults, "services" | "denied">, string> = {
  conflicts: "docs/runbooks/hidden-failures.md#two-agents-have-the-same-name",
  unsynced: "docs/runbooks/hidden-failures.md#the-catalog-shows-a-broken-instance-as-healthy",
  clocks: "docs/runbooks/hidden-failures.md#clock-skew",
  dns: "docs/runbooks/tokens.md#a-deleted-policy",
  indirect: "docs/runbooks/hidden-failures.md#some-requests-between-two-nodes-fail",
};
/** A failed member keeps its last tags, so only those of live members count. */
export const faultsOf = ({ value = [] }: Facts["members"]): MemberFaults =>
  memberFaultsOf(value.filter(({ Status }) => Status === ALIVE));

const DNS_TOKEN_RUNBOOK = "docs/runbooks/tokens.md#dns-has-no-token";

/**
 * Returns a problem for each node that fails a check, but has no service. The topic `Services`
 * shows the other failing nodes through their services.
 */
function judgeEmptyNodes({ Nodes, FailingChecks }: CatalogSummary): Problem[] {
  return (Nodes ?? [])
    .filter(
      ({ Status, Instances }) => (Status === "critical" || Status === "warning") && !Instances,
    )
    .map(({ Node, Status }) => {
      const check = FailingChecks?.find((one) => one.Node === Node && !isMaintenanceCheck(one));
      const start = `${Node} ${Status === "critical" ? "is critical" : "has a warning"}`;
      const runbook = "docs/runbooks/servers.md#a-node-fails-a-check";
      const found = problem(`members:check/${Node}`, "warning", start, runbook);
      if (check === undefined) return found;
      const TextWithoutOutput = `${start}. Check: ${check.Name}`;
      return { ...found, Text: `${start}. ${reasonOf(check)}`, TextWithoutOutput };
    });
}

function outcomeOfCheck({ value, isPartial }: Facts["catalog"], name: string): Outcome {
  if (value === undefined || isPartial) return UNKNOWN;
  const status = value.Nodes?.find(({ Node }) => Node === name)?.Status;
  if (status === undefined) return gone(`${name} is no longer in the catalog`);
  return status === "passing" ? resolved(`${name} is passing its checks`) : UNKNOWN;
}

/** Returns an end of the summary, such as ", 2 in maintenance (a, b)", or "" without names. */
function noteOf(state: string, names: readonly string[]): string {
  if (names.length === 0) return "";
  const rest = names.length > NAMED_NODES_MAX ? ", …" : "";
  return `, ${names.length} ${state} (${names.slice(0, NAMED_NODES_MAX).join(", ")}${rest})`;
}

/** Returns the end of the summary for the nodes in maintenance, which are easy to forget. */
function maintenanceNote({ value }: Facts["catalog"]): string {
  const nodes = (value?.Nodes ?? []).filter(({ Status }) => Status === "maintenance");
  const names = nodes.map(({ Node }) => Node);
  return noteOf("in maintenance", names);
}

/**
 * Returns the end of the summary for the live client agents that are older than Consul 1.16. They
 * are no problem, because the servers still serve them.
 */
function oldClientsNote(members: readonly Member[]): string {
  const old = members.filter(
    ({ Status, Tags }) =>
      Status === ALIVE && Tags?.["role"] === "node" && OLD_BUILD.test(Tags["build"] ?? ""),
  );
  return noteOf("older than Consul 1.16", old.map(({ Name }) => Name).toSorted());
}

export function judgeMembers({ members, catalog, health }: Facts): Findings {
  if (members.error !== undefined) return unread("members", members);
  const faults = faultsOf(members);
  const reported = Object.entries(FAULT_RUNBOOKS).flatMap(([kind, runbook]) => {
    const nodes = faults[kind as keyof typeof FAULT_RUNBOOKS];
    const ofKind = { ...NO_FAULTS, [kind]: nodes };
    return [...nodes.keys()].toSorted().map((node) =>
      problem(
        `members:${kind}/${node}`,
        "warning",
        `${node}: ${faultReason(ofKind, node)}`,

        nodes.get(node) === DNS_NEVER_WORKED ? DNS_TOKEN_RUNBOOK : runbook,
      ),
    );
  });
  const failed = members.value.filter(({ Status }) => Status === FAILED);
  const aliveCount = members.value.filter(({ Status }) => Status === ALIVE).length;
  // The topic `Servers` lists a failed server, unless the Raft configuration no longer has it.
  const isListedServer = ({ Name, Tags }: Member): boolean =>
    Tags?.["role"] === "consul" &&
    (health.value?.Servers?.some((server) => server.Name === Name) ?? true);
  const runbook = "docs/runbooks/servers.md#a-client-agent-has-failed";
  const notes = maintenanceNote(catalog) + oldClientsNote(members.value);
  return {
    Summary: `${aliveCount} alive, ${failed.length} failed${notes}`,
    isDegraded: failed.length > 0,
    Problems: [
      ...(members.isPartial ? [unknown("members:hidden", hiddenText(members), ["node:read"])] : []),
      ...reported,
      ...(catalog.value === undefined ? [] : judgeEmptyNodes(catalog.value)),
      ...failed
        .filter((member) => !isListedServer(member))
        .map(({ Name, Addr }) =>
          problem(`members/${Name}`, "warning", `${Name} (${Addr}) is unreachable`, runbook),
        ),
    ],
    outcomeOf(name, id) {
      if (id.startsWith("members:check/")) return outcomeOfCheck(catalog, name);
      if (name === "") return undefined;
      const status = members.value.find(({ Name }) => Name === name)?.Status;
      if (status === FAILED) return UNKNOWN;
      return status === ALIVE ? resolved(`${name} is alive`) : gone(`${name} has left the cluster`);
    },
  };
}
