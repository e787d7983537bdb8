/**
 * The topics of `rollcall status` about other datacenters and peers. Each function returns
 * undefined if the cluster has nothing of its kind, and the topic is then omitted.
 */
import {
  aclReplicationVerdict,
  datacenterVerdict,
  oldServersVerdict,
  peerVerdict,
  replicationVerdict,
  type LinkVerdict,
} from "./datacenters.ts";
import { isUnsupported, type DatacenterFacts, type FactError, type Facts } from "./facts.ts";
import {
  gone,
  problem,
  resolved,
  unknown,
  UNKNOWN,
  unread,
  unreadFact,
  type Findings,
  type Problem,
} from "./findings.ts";

export const UNREACHABLE_RUNBOOK = "docs/runbooks/failed-requests.md#a-datacenter-is-unreachable";
const REPLICATION_RUNBOOK =
  "docs/runbooks/failed-requests.md#replication-from-the-primary-datacenter-fails";
const KEYS_RUNBOOK = "docs/datacenters/federation.md#replication-progress";

/**
 * Returns the findings for a list that could not be read, so that it may also be empty. If the
 * health of the servers is missing too, the topic `Servers` already reports the cause, and a
 * cluster without other datacenters and peers would only get the same error again.
 */
const unreadList = (topic: string, { health }: Facts, list: FactError): Findings => ({
  ...unread(topic, list),
  isOmitted: health.error !== undefined,
});

const toProblems = (id: string, verdict: LinkVerdict | undefined, runbook: string): Problem[] => {
  if (verdict === undefined) return [];
  const { level, text } = verdict;
  return [level === "unknown" ? unknown(id, text) : problem(id, level, text, runbook)];
};

const isOk = ({ Status }: Problem): boolean => Status === "ok";

/** Returns findings with a summary such as `2 of 3 reachable`, or undefined without any verdict. */
function counted(all: readonly Problem[], adjective: string): Findings | undefined {
  if (all.length === 0) return undefined;
  return {
    Summary: `${all.filter(isOk).length} of ${all.length} ${adjective}`,
    Problems: all.filter((one) => !isOk(one)),
    outcomeOf(name, id) {
      const text = all.find(({ ID }) => ID === id)?.Text;
      if (text !== undefined) return resolved(text);
      return name === "" ? undefined : gone(`${name} is no longer listed`);
    },
  };
}

export function judgeDatacenters(facts: Facts): Findings | undefined {
  const { datacenters } = facts;
  if (datacenters.error !== undefined) return unreadList("datacenters", facts, datacenters);
  if (datacenters.value.length < 2) return undefined;
  const all = datacenters.value.flatMap(({ name, leader }) =>
    toProblems(
      `datacenters/${name}`,
      datacenterVerdict(name, leader),
      leader.value === "" ? "docs/runbooks/loss-of-quorum.md" : UNREACHABLE_RUNBOOK,
    ),
  );
  return counted(all, "available");
}

export function judgePeers(facts: Facts): Findings | undefined {
  const { peerings } = facts;
  if (peerings.error !== undefined) {
    const hasNone = isUnsupported(peerings) || peerings.reason === "peering-disabled";
    return hasNone ? undefined : unreadList("peers", facts, peerings);
  }
  const all = (peerings.value ?? []).flatMap((peering) =>
    toProblems(`peers/${peering.Name}`, peerVerdict(peering), "docs/datacenters/peering.md#states"),
  );
  return counted(all, "connected");
}

/**
 * Judges the replication into each datacenter that has a leader. The other datacenters are problems
 * of the topic `Datacenters`.
 */
export function judgeReplication(facts: Facts): Findings | undefined {
  const { datacenters, health, nowWallMs } = facts;
  if (datacenters.error !== undefined) return unreadList("replication", facts, datacenters);

  // If the only datacenter gives no response, the topic `Servers` already reports the cause.
  const isCauseReported = datacenters.value.length === 1 && health.error !== undefined;
  const judged = datacenters.value
    .filter(({ leader }) => leader.value)
    .map((datacenter) => {
      const doubts = isCauseReported ? [] : doubtsOf(datacenter);
      return { datacenter, all: [...verdictsOf(datacenter, nowWallMs), ...doubts] };
    })
    .filter(({ all }) => all.length > 0);

  const Problems = judged.flatMap(({ all }) => all).filter((one) => !isOk(one));
  const working = judged.filter(({ all }) => all.every(isOk)).map(({ datacenter }) => datacenter);
  const sentences = [
    ...naming(
      "Working in",
      working.filter((one) => !reportsOnlyAcls(one)),
    ),
    ...naming("Only ACLs are checked in", working.filter(reportsOnlyAcls)),
  ];
  const outcomeOf = (name: string, id: string) => {
    const text = judged.flatMap(({ all }) => all).find(({ ID }) => ID === id)?.Text;
    if (text !== undefined) return resolved(text);
    const datacenter = datacenters.value.find((one) => one.name === name.split("/")[0]);
    if (id.startsWith("replication:old-servers") && datacenter?.consulServers?.length) {
      return resolved(`${name} no longer has servers that are too old to replicate intentions`);
    }
    return datacenter?.replications.error === undefined || id.startsWith("replication:unknown")
      ? undefined
      : UNKNOWN;
  };
  return { Summary: sentences.join(". "), Problems, isOmitted: judged.length === 0, outcomeOf };
}

/** Returns a sentence that ends with the datacenters or their count, or none for an empty list. */
function naming(start: string, all: readonly DatacenterFacts[]): string[] {
  if (all.length === 0) return [];
  const names = all.map(({ name }) => name).join(", ");
  return [`${start} ${all.length > 3 ? `${all.length} datacenters` : names}`];
}

/**
 * Whether a datacenter runs Consul, or does not accept the token. Both are normal in a healthy
 * federation, so they are not problems. The replication of ACLs can still be read without a token.
 */
const reportsOnlyAcls = ({ replications }: DatacenterFacts): boolean =>
  isUnsupported(replications) ||
  (replications.error !== undefined && replications.httpStatus === 403);

function verdictsOf(datacenter: DatacenterFacts, nowWallMs: number): Problem[] {
  const { name, acls, replications, consulServers = [] } = datacenter;
  return [
    ...toProblems(
      `replication:old-servers/${name}`,
      oldServersVerdict(name, consulServers),
      "docs/migrate/moving-from-consul.md#versions",
    ),
    ...toProblems(
      `replication:acls/${name}`,
      acls.value && aclReplicationVerdict(name, acls.value),
      REPLICATION_RUNBOOK,
    ),
    ...(replications.value ?? []).flatMap((state) =>
      toProblems(
        `replication:${state.Type.replaceAll(" ", "-")}/${name}/${state.From}/${state.Prefix}`,
        replicationVerdict(name, state, nowWallMs),
        state.Type === "keys" ? KEYS_RUNBOOK : REPLICATION_RUNBOOK,
      ),
    ),
  ];
}

/** Returns a problem for each distinct reason why a datacenter has not reported its replication. */
function doubtsOf(datacenter: DatacenterFacts): Problem[] {
  const { name, acls, replications } = datacenter;
  const failures = new Map<string, FactError>();
  if (acls.error !== undefined && acls.reason !== "acls-disabled") {
    failures.set(acls.error, acls);
  }
  if (replications.error !== undefined && !reportsOnlyAcls(datacenter)) {
    failures.set(replications.error, replications);
  }
  return [...failures.values()].map((fact, at) =>
    unreadFact(`replication:unknown/${name}/${at}`, { ...fact, error: `${name}: ${fact.error}` }),
  );
}
