/** The servers of the datacenter: how many may fail, and what to do without a leader. */
import type { Member, OperatorHealthReply } from "@rollcall/client";

/** The problem of an agent whose servers are all down, or cut off from it. */
export const NO_SERVER = "This agent cannot reach any server";

const count = (n: number): string => (n === 1 ? "1 server" : `${n} servers`);

/** Returns the summary, such as `5 servers, 1 unhealthy, tolerates 1 failure`. */
export function serversTitle({ Servers, FailureTolerance }: OperatorHealthReply): string {
  const all = Servers ?? [];
  const unhealthy = all.filter(({ Healthy }) => !Healthy).length;
  const note = unhealthy > 0 ? `, ${unhealthy} unhealthy` : "";
  const failures = FailureTolerance === 1 ? "1 failure" : `${FailureTolerance || "no"} failures`;
  return `${count(all.length)}${note}, tolerates ${failures}`;
}

const ALIVE = 1;
const LEFT = 3;

export interface ServerMember {
  readonly name: string;
  readonly address: string;
  readonly isReachable: boolean;
}

export const isReadReplica = ({ Tags }: Member): boolean => Tags?.["read_replica"] === "1";

/**
 * The servers in the gossip pool of the datacenter that count for a quorum. They are known without
 * a leader.
 */
export const serverMembers = (members: readonly Member[], dc: string): readonly ServerMember[] =>
  members
    .filter(
      ({ Tags, Status }) => Tags?.["role"] === "consul" && Tags["dc"] === dc && Status !== LEFT,
    )
    .filter((member) => !isReadReplica(member))
    .map(({ Name, Addr, Status }) => ({
      name: Name,
      address: Addr,
      isReachable: Status === ALIVE,
    }));

export function noLeaderTitle(servers: readonly ServerMember[]): string {
  const reachable = servers.filter(({ isReachable }) => isReachable).length;
  const quorum = Math.floor(servers.length / 2) + 1;
  if (servers.length === 0) return "No leader: this agent has no known servers";
  // Gossip reaches a quorum, so the title names no cause. An election may be running, but Raft uses
  // another port than gossip, and a server can be unable to vote.
  if (reachable >= quorum) {
    return `No leader, although gossip reaches ${reachable} of ${count(servers.length)}`;
  }
  return `No leader: ${reachable} of ${count(servers.length)} ${reachable === 1 || servers.length === 1 ? "is" : "are"} reachable, but quorum requires ${quorum}`;
}
