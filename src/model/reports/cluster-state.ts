/** The answer of a server to the question of whether its datacenter has a cluster. */
import { bool, list, struct, text, type Static } from "../schema/schema.ts";

const ServerState = struct("ClusterStateServer", {
  Name: text({ description: "The server's node name." }),
  State: text({
    description:
      "`member` if the server has a cluster's data, `empty` if it waits for a cluster, `bootstrapping` if it is empty and has `bootstrap` or `bootstrap_expect`, `unavailable` if it is empty and is creating a cluster or runs an older version, and `unknown` if it did not answer.",
  }),
  ReadReplica: bool({ description: "Whether the server is a read replica, which never votes." }),
  Voter: bool({ description: "Whether the server votes in the answering server's cluster." }),
});

export const ClusterState = struct("ClusterState", {
  Node: text({ description: "The node name of the answering server." }),
  Datacenter: text({ description: "The datacenter of the answering server." }),
  HasLeader: bool({ description: "Whether the answering server knows a leader." }),
  Backup: text({
    description: "The name of the backup from which the cluster was created, or empty.",
  }),
  Servers: list(ServerState, {
    description:
      "The answering server, and the live servers that it or the agents at its join addresses know.",
  }),
});
export type ClusterState = Static<typeof ClusterState>;

/** The creation of a cluster, as the HTTP API requests it from a server. */
export interface ClusterCreation {
  readState(): Promise<ClusterState>;
  /**
   * Creates a cluster of the servers with these node names. It resolves once this server has stored
   * the cluster, which is before the first election.
   *
   * @throws {RollcallError} `request/conflict` unless all servers are empty, as far as this server
   *   can tell. Any other error concerns the request, the backup or the disk.
   */
  create(
    names: readonly string[],
    backup?: Readonly<{ name: string; archive: AsyncIterable<Uint8Array> }>,
  ): Promise<void>;
}

/**
 * Returns why no cluster of the named servers may be created now. A server that doesn't answer may
 * have the data of a living cluster, so it counts against the creation.
 */
export function validateCreation(
  { Node, Servers }: ClusterState,
  names: readonly string[],
): string | undefined {
  const servers = Servers ?? [];
  const member = servers.find(({ State }) => State === "member");
  if (member !== undefined) return `${member.Name} already has the data of a cluster`;

  const missing = names.find((name) => !servers.some(({ Name }) => Name === name));
  if (missing !== undefined) return `${missing} has not joined ${Node}`;

  for (const { Name, State, ReadReplica } of servers) {
    if (State === "unknown") return `${Name} does not answer ${Node}`;
    if (State === "unavailable") return `${Name} is creating a cluster, or runs an older version`;
    if (State === "bootstrapping") return `${Name} has bootstrap or bootstrap_expect`;
    // Two operators with different lists could otherwise each create a cluster.
    if (!ReadReplica && !names.includes(Name)) return `${Name} is running, but is not listed`;
  }
  return undefined;
}
