/**
 * The topics of `rollcall status` about other datacenters and peers. Each function returns
 * undefined if the cluster has nothing of its kind, and the command then omits the topic.
 */
import * as rules from "../../health-rules/index.ts";
import { problem, unknown, unread, type Findings, type Problem } from "./findings.ts";
import { ACLS_DISABLED, type DatacenterFacts, type Fact, type Facts } from "./read-facts.ts";

export const UNREACHABLE_RUNBOOK = "docs/runbooks/failed-requests.md#a-datacenter-is-unreachable";
const REPLICATION_RUNBOOK =
  "docs/runbooks/failed-requests.md#replication-from-the-primary-datacenter-fails";
const KEYS_RUNBOOK = "docs/kv/replication.md#progress";

/**
 * Returns the findings for a list that could not be read, so that it may also be empty. If the
 * health of the servers is missing too, the topic `Servers` already reports the cause, and a
 * cluster without other datacenters and peers would only get the same error again.
 */
const unreadList = ({ health }: Facts, error: string): Findings | undefined =>
  health.error === undefined ? unread(error) : undefined;

/** Whether the agent or the server does not have the endpoint, as is the case with Consul. */
const isUnsupported = (fact: Fact<unknown>): boolean =>
  fact.error !== undefined && (fact.httpStatus === 404 || fact.error.includes("rpc: can't find"));

const toProblems = (verdict: rules.LinkVerdict | undefined, runbook: string): Problem[] => {
  if (verdict === undefined) return [];
  const { level, text } = verdict;
  return [level === "unknown" ? unknown(text) : problem(level, text, runbook)];
};

const isOk = ({ Status }: Problem): boolean => Status === "ok";

/** Returns findings with a summary such as `2 of 3 reachable`, or undefined without any verdict. */
function counted(all: readonly Problem[], adjective: string): Findings | undefined {
  if (all.length === 0) return undefined;
  return {
    Summary: `${all.filter(isOk).length} of ${all.length} ${adjective}`,
    Problems: all.filter((one) => !isOk(one)),
  };
}

export function judgeDatacenters(facts: Facts): Findings | undefined {
  const { datacenters } = facts;
  if (datacenters.error !== undefined) return unreadList(facts, datacenters.error);
  if (datacenters.value.length < 2) return undefined;
  const all = datacenters.value.flatMap(({ name, leader }) =>
    toProblems(
      rules.datacenterVerdict(name, leader),
      leader.value === "" ? "docs/runbooks/loss-of-quorum.md" : UNREACHABLE_RUNBOOK,
    ),
  );
  return counted(all, "available");
}

export function judgePeers(facts: Facts): Findings | undefined {
  const { peerings } = facts;
  if (peerings.error !== undefined) {
    const hasNone = isUnsupported(peerings) || peerings.error.includes("peering must be enabled");
    return hasNone ? undefined : unreadList(facts, peerings.error);
  }
  const all = (peerings.value ?? []).flatMap((peering) =>
    toProblems(rules.peerVerdict(peering), "docs/datacenters/peering.md#states"),
  );
  return counted(all, "connected");
}

/**
 * Judges the replication into each datacenter that has a leader. The other datacenters are problems
 * of the topic `Datacenters`.
 */
export function judgeReplication(facts: Facts): Findings | undefined {
  const { datacenters, nowWallMs } = facts;
  if (datacenters.error !== undefined) return unreadList(facts, datacenters.error);

  const isAlone = datacenters.value.length === 1;
  const judged = datacenters.value
    .filter(({ leader }) => leader.value)
    .map((datacenter) => {
      const doubts = isAlone && isDoubtNeedless(facts, datacenter) ? [] : doubtsOf(datacenter);
      return { name: datacenter.name, all: [...verdictsOf(datacenter, nowWallMs), ...doubts] };
    })
    .filter(({ all }) => all.length > 0);
  if (judged.length === 0) return undefined;

  const Problems = judged.flatMap(({ all }) => all).filter((one) => !isOk(one));
  const working = judged.filter(({ all }) => all.every(isOk)).map(({ name }) => name);
  const where = working.length > 3 ? `${working.length} datacenters` : working.join(", ");
  return { Summary: where && `Works in ${where}`, Problems };
}

/**
 * Whether a missing response of the only datacenter says nothing new: it runs Consul, or the topic
 * `Servers` already reports the cause.
 */
const isDoubtNeedless = ({ health }: Facts, { replications }: DatacenterFacts): boolean =>
  health.error !== undefined || isUnsupported(replications);

function verdictsOf({ name, acls, replications }: DatacenterFacts, nowWallMs: number): Problem[] {
  return [
    ...toProblems(acls.value && rules.aclReplicationVerdict(name, acls.value), REPLICATION_RUNBOOK),
    ...(replications.value ?? []).flatMap((state) =>
      toProblems(
        rules.replicationVerdict(name, state, nowWallMs),
        state.Type === "keys" ? KEYS_RUNBOOK : REPLICATION_RUNBOOK,
      ),
    ),
  ];
}

/** Returns a problem for each distinct reason why a datacenter has not reported its replication. */
function doubtsOf({ name, acls, replications }: DatacenterFacts): Problem[] {
  const reasons = new Set<string>();
  if (acls.error !== undefined && !acls.error.includes(ACLS_DISABLED)) {
    reasons.add(acls.error);
  }
  if (isUnsupported(replications)) {
    // Consul copies only into secondary datacenters, and only those replicate ACLs.
    const isPrimary = acls.value?.Enabled === false;
    if (!isPrimary) reasons.add("Consul does not report the replication of config entries");
  } else if (replications.error !== undefined) reasons.add(replications.error);
  return [...reasons].map((reason) => unknown(`${name}: ${reason}`));
}
