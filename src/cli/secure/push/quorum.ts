/**
 * Decides whether a server can be stopped, from what each server reports about its own log. The
 * leader's `Failure Tolerance` doesn't serve, because it still counts a server that has just
 * restarted. Pure: `server-group.ts` asks the servers.
 */

/** What one server reports about itself. */
export interface ServerReport {
  readonly id: string;
  readonly term: number;
  /** The address of the leader that it knows, or "". */
  readonly leader: string;
  readonly isLeader: boolean;
  /** Whether it isn't behind, stalled or damaged. */
  readonly isCurrent: boolean;
  readonly isReadReplica: boolean;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** The IDs of the voters in its Raft configuration. An empty server has none. */
  readonly voters: readonly string[];
}

/** The servers of a datacenter at one moment. All lists have node names. */
export interface QuorumView {
  readonly answering: readonly string[];
  /** The servers that follow the leader, and have applied the log up to the wanted index. */
  readonly caughtUp: readonly string[];
  readonly voters: readonly string[];
  /** The number of all voters, including those that don't answer or that the directory lacks. */
  readonly voterCount: number;
  /** The answering servers that should vote, but don't yet. */
  readonly awaitingVote: readonly string[];
  readonly hasLeader: boolean;
  /** The leader, or "" if it doesn't answer. */
  readonly leader: string;
}

/** Returns the highest index that a server knows to be committed. */
export const commitIndexOf = (reports: ReadonlyMap<string, ServerReport>): number =>
  Math.max(0, ...[...reports.values()].map(({ commitIndex }) => commitIndex));

/** @param reports by node name */
export function viewOf(
  reports: ReadonlyMap<string, ServerReport>,
  wantedIndex: number,
): QuorumView {
  const rank = ({ leader, isLeader }: ServerReport): number => Number(!!leader) + Number(isLeader);
  const [best] = [...reports.values()].toSorted((a, b) => rank(b) - rank(a) || b.term - a.term);
  const { leader = "", term = 0, voters = [] } = best ?? {};
  const namesOf = (test: (report: ServerReport) => boolean): string[] =>
    [...reports].filter(([, report]) => test(report)).map(([name]) => name);
  const follows = (report: ServerReport): boolean =>
    leader !== "" && report.leader === leader && report.term === term;
  return {
    answering: [...reports.keys()],
    caughtUp: namesOf((one) => follows(one) && one.isCurrent && one.appliedIndex >= wantedIndex),
    voters: namesOf(({ id }) => voters.includes(id)),
    voterCount: voters.length,
    awaitingVote: namesOf(({ id, isReadReplica }) => !isReadReplica && !voters.includes(id)),
    hasLeader: leader !== "",
    leader: namesOf((report) => follows(report) && report.isLeader)[0] ?? "",
  };
}

export interface Stop {
  /** The node name of the server. */
  readonly node: string;
  /** A server that leaves gives up its vote first. After "stop", it keeps its vote for a while. */
  readonly kind: "restart" | "leave" | "stop";
  /** The servers whose agents are known to run, even if they don't answer. */
  readonly running: readonly string[];
}

/**
 * Returns why a server may not stop now.
 *
 * @param mayPause false if the datacenter should have three voters, and a server is missing
 */
export function validateStop(view: QuorumView, stop: Stop, mayPause: boolean): string | undefined {
  const { answering, caughtUp, voters, voterCount, awaitingVote, hasLeader } = view;
  const { node, kind } = stop;
  const running = kind === "restart" ? [...stop.running, ...answering] : stop.running;
  if (answering.length === 0) return "no server answers on its HTTPS port";
  if (!hasLeader) return "the cluster has no leader";

  // A change that has broken one of five servers must not go on to break the second. A broken
  // server itself can be restarted, because that may repair it.
  const lagging = running.find((name) => !caughtUp.includes(name) || awaitingVote.includes(name));
  if (lagging !== undefined && caughtUp.includes(node) && !awaitingVote.includes(node)) {
    return `${lagging} is running, but ${describeLag(view, lagging)}`;
  }
  if (answering.includes(node) && !voters.includes(node)) return undefined;

  const working = voters.filter((name) => caughtUp.includes(name));
  const remainingCount = working.filter((name) => name !== node).length;
  if (remainingCount > voterCount / 2) return undefined;
  // One or two voters never have one to spare. Their restart is a pause, which the plan announces.
  // It announces none for a larger cluster that is down to them, because a server has left.
  const isSmall =
    kind === "restart" ? mayPause && voterCount <= 2 : kind === "leave" && voterCount === 2;
  if (isSmall && working.length === voterCount) return undefined;
  return `only ${remainingCount} of ${voterCount} voters would be working, which is no quorum`;
}

/** Says what a server lacks to be a full member, as in "server-1 doesn't answer". */
export function describeLag({ answering, caughtUp, hasLeader }: QuorumView, node: string): string {
  if (!answering.includes(node)) return "doesn't answer on its HTTPS port";
  if (!hasLeader) return "has no leader";
  return caughtUp.includes(node) ? "doesn't vote yet" : "hasn't caught up with the leader";
}

/** Returns the server to restart next: a broken one first, and the leader last. */
export function nextToRestart<T extends { readonly node: string }>(
  { caughtUp, leader }: QuorumView,
  servers: readonly T[],
): T | undefined {
  const rank = ({ node }: T): number => Number(caughtUp.includes(node)) + Number(node === leader);
  return servers.toSorted((a, b) => rank(a) - rank(b))[0];
}
