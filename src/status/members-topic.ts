/** The topic `Members` of `rollcall status`: failed agents, their faults, and failing nodes. */
import type { CatalogSummary } from "@rollcall/client";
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
const HIDDEN = "The token cannot see all members: it needs node:read for all nodes";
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

/** Returns the end of the summary for the nodes in maintenance, which are easy to forget. */
function maintenanceNote({ value }: Facts["catalog"]): string {
  const nodes = (value?.Nodes ?? []).filter(({ Status }) => Status === "maintenance");
  if (nodes.length === 0) return "";
  const names = nodes.slice(0, NAMED_NODES_MAX).map(({ Node }) => Node);
  const rest = nodes.length > NAMED_NODES_MAX ? ", …" : "";
  return `, ${nodes.length} in maintenance (${names.join(", ")}${rest})`;
}

export function judgeMembers({ members, catalog }: Facts): Findings {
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
  const runbook = "docs/runbooks/servers.md#a-client-agent-has-failed";
  return {
    Summary: `${aliveCount} alive, ${failed.length} failed${maintenanceNote(catalog)}`,
    Problems: [
      ...(members.isPartial ? [unknown("members:hidden", HIDDEN, ["node:read"])] : []),
      ...reported,
      ...(catalog.value === undefined ? [] : judgeEmptyNodes(catalog.value)),
      // Omit failed servers, because the topic about the servers lists them.
      ...failed
        .filter(({ Tags }) => Tags?.["role"] !== "consul")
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
