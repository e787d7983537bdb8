/** The topic `Servers` of `rollcall status`: the leader, and the condition of each server. */
import { datacenterVerdict } from "./datacenters.ts";
import { isTrial, type Facts } from "./facts.ts";
import {
  gone,
  problem,
  resolved,
  UNKNOWN,
  unreadFact,
  type Findings,
  type Problem,
} from "./findings.ts";
import { UNREACHABLE_RUNBOOK } from "./link-topics.ts";
import { NO_SERVER, noLeaderTitle, serverMembers, serversTitle } from "./servers.ts";

export type Server = Record<"Name" | "Address" | "Role" | "Condition" | "Reason", string>;

/** Returns the servers that the leader knows; without its response, those that gossip knows. */
export function serversOf({ health, members, reports }: Facts): readonly Server[] {
  const ofLeader = health.value?.Servers?.map((server) => ({
    ...server,
    Address: server.Address.replace(/:\d+$/, ""),
    Role: server.Leader ? "leader" : server.Voter ? "voter" : "non-voter",
    Condition:
      server.SerfStatus === "alive"
        ? (server.Condition ?? (server.Healthy ? "current" : "unhealthy"))
        : "unreachable",
  }));
  const ofGossip = gossipServers(members).map(({ name, address, isReachable }) => {
    const report = reports.value?.Servers?.find(({ Name }) => Name === name);
    const Condition = isReachable ? report?.Condition || "unknown" : "unreachable";
    return { Name: name, Address: address, Role: "unknown", Condition, Reason: report?.Reason };
  });
  return (ofLeader ?? ofGossip)
    .map(({ Name, Address, Role, Condition, Reason = "" }) => ({
      Name,
      Address,
      Role,
      Condition,
      Reason,
    }))
    .toSorted((a, b) => (a.Name < b.Name ? -1 : 1));
}

const gossipServers = ({ value = [] }: Facts["members"]) =>
  serverMembers(value, value[0]?.Tags?.["dc"] ?? "");

const SERVER_RUNBOOKS: Readonly<Record<string, string>> = {
  behind: "docs/runbooks/server-conditions.md#a-server-is-behind",
  stalled: "docs/runbooks/server-conditions.md#a-server-is-stalled",
  damaged: "docs/runbooks/server-conditions.md#a-server-is-damaged",
  full: "docs/runbooks/full-cluster.md",
  different: "docs/runbooks/different-data.md#a-server-differs",
};

/**
 * Adds the live servers that follow another leader, and so accept writes that this cluster lacks.
 */
function withOtherClusters({ reports }: Facts, findings: Findings): Findings {
  const problems = (reports.value?.Servers ?? []).flatMap(({ Name, Address, OtherLeader }) => {
    if (!OtherLeader) return [];
    const text =
      Address === OtherLeader
        ? `${Name} leads another cluster`
        : `${Name} follows ${OtherLeader}, the leader of another cluster`;
    return problem(
      `servers:other-cluster/${Name}`,
      "critical",
      text,
      "docs/runbooks/servers.md#a-server-belongs-to-another-cluster",
    );
  });
  if (problems.length === 0) return findings;

  const critical = findings.Problems.filter(({ Status }) => Status === "critical");
  return {
    Summary: "The servers have different leaders",
    Problems: [...problems, ...critical],
    outcomeOf: () => UNKNOWN,
  };
}

/** Adds the directories with writes that a server acknowledged, and that this cluster lacks. */
function withSetAside({ reports }: Facts, findings: Findings): Findings {
  const problems = (reports.value?.Servers ?? []).flatMap(({ Name, SetAside }) =>
    SetAside?.length
      ? problem(
          `servers:set-aside/${Name}`,
          "warning",
          `${Name} has set aside the writes of a second cluster in ${SetAside.join(", ")}`,
          "docs/runbooks/servers.md#a-server-has-set-data-aside",
        )
      : [],
  );
  return { ...findings, Problems: [...findings.Problems, ...problems] };
}

export const judgeServers = (facts: Facts): Findings =>
  withSetAside(facts, withOtherClusters(facts, judgeOwnCluster(facts)));

const ALIVE = 1;

/**
 * Returns a problem for each server that runs, but is not in the Raft configuration. Such a server
 * has no current data and no vote, so the cluster tolerates fewer failures than it seems to.
 */
function judgeOutsiders({ health, members }: Facts): Problem[] {
  const known = new Set(health.value?.Servers?.map(({ Name }) => Name));
  return (members.value ?? [])
    .filter(
      ({ Name, Status, Tags }) =>
        Tags?.["role"] === "consul" && Status === ALIVE && !known.has(Name),
    )
    .map(({ Name }) =>
      problem(
        `servers/${Name}`,
        "warning",
        `${Name} is running but is not in the Raft configuration`,
        "docs/runbooks/servers.md#a-server-is-outside-raft",
      ),
    );
}

function judgeOwnCluster(facts: Facts): Findings {
  const { leader, health, members, remoteDatacenter } = facts;
  if (remoteDatacenter !== undefined && leader.error !== undefined && leader.httpStatus === 500) {
    const { text } = datacenterVerdict(remoteDatacenter, leader);
    const Problems = [problem("servers:unreachable", "critical", text, UNREACHABLE_RUNBOOK)];
    return { Summary: "", Problems, outcomeOf: () => UNKNOWN };
  }

  const isAtRisk = health.value?.FailureTolerance === 0;
  const faults = serversOf(facts)
    .filter(({ Condition }) => Condition !== "current" && Condition !== "unknown")
    .map(({ Name, Condition, Reason }) =>
      problem(
        `servers/${Name}`,
        isAtRisk || ["stalled", "damaged", "different"].includes(Condition)
          ? "critical"
          : "warning",
        `${Name} is ${Condition}${Reason && `: ${Reason}`}`,
        SERVER_RUNBOOKS[Condition] ?? "docs/runbooks/servers.md#a-server-has-failed",
      ),
    );
  if (health.value !== undefined) {
    const text = "Losing one server would cause an outage";
    const single = problem(
      "servers:too-few",
      "warning",
      text,
      "docs/runbooks/servers.md#add-a-server",
    );
    const lacksServers = isAtRisk && faults.length === 0 && !isTrial(facts);
    const Problems = [...(lacksServers ? [single] : faults), ...judgeOutsiders(facts)];
    const outcomeOf = (name: string, id: string) => {
      // The faults replace the advice to add a server, which may still apply.
      if (id === "servers:too-few" && isAtRisk) return UNKNOWN;
      if (name === "") return undefined;
      const isKnown = serversOf(facts).some(({ Name }) => Name === name);
      return isKnown ? resolved(`${name} is current`) : gone(`${name} is no longer a server`);
    };
    return { Summary: serversTitle(health.value), Problems, outcomeOf };
  }
  const servers = members.isPartial === false ? gossipServers(members) : undefined;
  const areAllDown = servers?.every(({ isReachable }) => !isReachable) === true;
  const hasNoLeader =
    leader.error === undefined ? leader.value === "" : leader.httpStatus === 500 || areAllDown;
  if (!hasNoLeader) {
    return { Summary: "", Problems: [unreadFact("servers:unknown", health), ...faults] };
  }
  const text = leader.error === undefined ? "Writes are failing" : NO_SERVER;
  return {
    Summary: servers === undefined ? "No leader" : noLeaderTitle(servers),
    Problems: [
      problem("servers:no-leader", "critical", text, "docs/runbooks/loss-of-quorum.md"),
      ...faults,
    ],
    outcomeOf: () => UNKNOWN,
  };
}
