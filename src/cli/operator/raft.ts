/** `rollcall operator raft`: lists and changes the servers in the Raft configuration. */
import { createApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import { Failure, prefixErrors, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { formatTable } from "../output/table.ts";

/**
 * Describes how far a follower is behind the leader. The servers report their indexes at different
 * times, so a follower that seems to be ahead has the lag 0.
 */
function formatLag(leaderIndex: number, index: number): string {
  const count = Math.max(0, leaderIndex - index);
  return `${count} commit${count === 1 ? "" : "s"}`;
}

export const operatorRaftListPeers: Command = {
  name: "operator raft list-peers",
  usage: `
Usage: rollcall operator raft list-peers [options]

  Lists the servers in the Raft configuration and shows which one is the leader.
  Use "-stale" if there is no leader.`,
  flags: [...clientFlags, ...serverFlags],
  async run(context) {
    using api = await createApiClient(context);
    const request = api.call("GET /v1/operator/raft/configuration");
    const { Servers } = await prefixErrors(
      "Error getting peers: Failed to retrieve raft configuration",
      request,
    );
    const leaderIndex = Servers?.find(({ Leader }) => Leader)?.LastIndex ?? 0;
    const rows = (Servers ?? []).map((server) => [
      server.Node,
      server.ID,
      server.Address,
      server.Leader ? "leader" : "follower",
      String(server.Voter),
      server.ProtocolVersion === "" ? "<=1" : server.ProtocolVersion,
      String(server.LastIndex),
      server.Leader || leaderIndex === 0 ? "-" : formatLag(leaderIndex, server.LastIndex),
    ]);
    const header = [
      "Node",
      "ID",
      "Address",
      "State",
      "Voter",
      "RaftProtocol",
      "Commit Index",
      "Trails Leader By",
    ];
    context.stdout(`${formatTable([header, ...rows])}\n`);
    return 0;
  },
};

export const operatorRaftRemovePeer: Command = {
  name: "operator raft remove-peer",
  usage: `
Usage: rollcall operator raft remove-peer [options]

  Removes a server from the Raft configuration. Use this only for a failed
  server that is no longer a member of the cluster. If it's still a member, use
  "rollcall force-leave". The other servers must keep a quorum. If quorum is
  already lost, use "rollcall recover".

      $ rollcall operator raft remove-peer -id=<node id>`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    flag("text", "address", "Address of the server, as host:port."),
    flag("text", "id", "ID of the server."),
  ],
  async run(context) {
    const { flags, stdout } = context;
    const [address, id] = [flags.text("address"), flags.text("id")];
    const errorPrefix = "Error removing peer";
    if (address !== "" && id !== "") {
      throw new Failure(`${errorPrefix}: cannot give both an address and id`);
    }
    if (address === "" && id === "") {
      throw new Failure(`${errorPrefix}: an address or id is required for the peer to remove`);
    }
    using api = await createApiClient(context);
    const removing = api.call("DELETE /v1/operator/raft/peer", {
      query: id === "" ? { address } : { id },
    });
    await prefixErrors(errorPrefix, removing);
    stdout(
      id === "" ? `Removed peer with address "${address}"\n` : `Removed peer with id "${id}"\n`,
    );
    return 0;
  },
};

export const operatorRaftTransferLeader: Command = {
  name: "operator raft transfer-leader",
  usage: `
Usage: rollcall operator raft transfer-leader [options]

  Transfers leadership to the server specified by "-id" or, by default, to the
  one with the most up-to-date log.

      $ rollcall operator raft transfer-leader -id=<node id>`,
  flags: [...clientFlags, ...serverFlags, flag("text", "id", "ID of the new leader.")],
  async run(context) {
    const { flags, stdout } = context;
    using api = await createApiClient(context);
    const query = { id: flags.text("id") || undefined };
    const transferring = api.call("POST /v1/operator/raft/transfer-leader", { query });
    await prefixErrors("Error transferring leadership", transferring);
    stdout("Success\n");
    return 0;
  },
};
