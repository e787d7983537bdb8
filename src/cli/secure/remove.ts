/**
 * `rollcall secure remove`: takes back the keys and tokens of a machine, a person or a service.
 *
 * A server leaves Raft before the directory revokes its key, because a voter with a revoked key
 * would count as failed. Tokens are deleted last, from the directory's record, so that a second run
 * or a push finishes an interrupted one.
 */
import { RollcallError } from "../../errors/index.ts";
import { validateUuid, type AclTokenListStub } from "../../model/index.ts";
import type { Disk } from "../../platform/index.ts";
import { readApiConfig } from "../api/api-config.ts";
import { Failure, type Command, type CommandContext } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { AclConnection, connectionFlags } from "./acl-connection.ts";
import { syncTokens } from "./agent-tokens.ts";
import {
  changeDirectory,
  findClusterDirectory,
  readDirectory,
  readKeys,
  removeHolder,
  requireUpgraded,
  updateRecord,
  type ClusterDirectory,
  type RemovedName,
} from "./directory/index.ts";
import { prune, retireServer } from "./push/removed-machines.ts";
import { ServerGroup } from "./push/server-group.ts";
import { findRemovedDatacenter, removeDatacenter } from "./remove-datacenter.ts";
import { findRemovals, fullNameOf, type Removal } from "./remove-names.ts";
import { describeRemoval } from "./remove-steps.ts";

export const secureRemove: Command = {
  name: "secure remove",
  usage: `
Usage: rollcall secure remove [options] NAME...

  Removes servers, clients, people or services. The command deletes their
  tokens, and revokes every key they've ever had. Agents reject those keys after
  the next "rollcall secure push". A server first leaves the cluster and is
  stopped over SSH, unless that would cost the quorum. You can also remove a
  server that is dead. If the command is interrupted, run it again. You can't
  remove the operator, the holder of the token in use, or a datacenter's last
  server.

      $ rollcall secure remove server-3 app-1 alice
      $ rollcall secure push

  If a name is ambiguous, use nodes/NAME, users/NAME or services/NAME. To
  remove a secondary datacenter with all its machines, use datacenters/NAME.`,
  flags: [
    ...connectionFlags,
    flag(
      "bool",
      "offline",
      "Only change the directory, because the cluster is down. The next push deletes the tokens.",
    ),
  ],
  acceptsLateFlags: true,
  async run(context) {
    const { args, flags, platform, stdout } = context;
    if (args.length === 0) throw new Failure("Missing NAME argument");
    const isOffline = flags.bool("offline");
    const root = await findClusterDirectory(context);
    const read = (): Promise<ClusterDirectory> => readDirectory(platform.disk, root);
    const before = await read();
    requireUpgraded(before);
    const tokens = isOffline ? undefined : await listTokens(context, before);
    const datacenter = findRemovedDatacenter(before, args);
    if (datacenter !== undefined) {
      await removeDatacenter(context, root, datacenter);
      return 0;
    }

    const removals = findRemovals(before, args, tokens);
    if (!isOffline) await requireOtherCredential(context, before, removals);

    const removed: RemovedName[] = [];
    for (const removal of removals) {
      const directory = await read();
      const entry = await entryOf(platform.disk, directory, removal);
      if (!isOffline && entry.role === "server") await leaveRaft(context, directory, entry);
      await recordRemoval(context, root, removal, entry);
      removed.push(entry);
    }

    const after = await read();
    if (!isOffline) {
      await syncTokens(context, after, { names: [] });
      for (const entry of removed) await pruneFailedClient(context, after, entry);
    }
    stdout(`Removed ${removals.map(fullNameOf).join(", ")}.\n`);
    stdout(describeRemoval(after, removed, { isOffline }));
    return 0;
  },
};

/** @throws {Failure} before any change, if the command could not delete tokens */
async function listTokens(
  context: CommandContext,
  directory: ClusterDirectory,
): Promise<readonly AclTokenListStub[]> {
  using acl = await AclConnection.open(context, directory);
  const tokens = await acl
    .retry("listing the tokens", () => acl.listTokens())
    .catch((error: unknown) => {
      if (!(error instanceof Failure)) throw error;
      throw new Failure(
        `${error.message}\nNothing was changed. If the cluster is down for good, pass -offline.`,
      );
    });
  // Without that permission, the list hides all secrets.
  if (tokens.some(({ SecretID }) => validateUuid(SecretID) === undefined)) return tokens;
  throw new Failure("The command needs a token with acl:write. Nothing was changed.");
}

/** @throws {Failure} if the command would delete the token with which it runs */
async function requireOtherCredential(
  context: CommandContext,
  { root }: ClusterDirectory,
  removals: readonly Removal[],
): Promise<void> {
  const { headers } = await readApiConfig(context);
  const own = removals.find(
    (one) => one.kind === "holder" && one.holder.token === headers["X-Consul-Token"],
  );
  if (own === undefined) return;
  throw new Failure(
    `You're using the token of ${fullNameOf(own)}, so this would lock you out. Source ${root}/operator/environment.sh first. Nothing was changed.`,
  );
}

/** Returns the entry that the directory's record has for the name once it is removed. */
async function entryOf(
  disk: Disk,
  { record }: ClusterDirectory,
  removal: Removal,
): Promise<RemovedName> {
  const blank = { node: "", datacenter: "", address: "", ssh: "", keys: [], tokens: [] };
  if (removal.kind === "recorded") return removal.removed;
  if (removal.kind === "service") {
    return { ...blank, name: removal.service, role: "service", tokens: removal.secrets };
  }
  const { holder } = removal;
  const keys = [...(record.formerKeys[holder.name] ?? []), ...(await readKeys(disk, holder))];
  return { ...blank, ...holder, keys };
}

async function recordRemoval(
  { platform }: CommandContext,
  root: string,
  removal: Removal,
  entry: RemovedName,
): Promise<void> {
  if (removal.kind !== "holder") {
    const added = removal.kind === "service" ? [entry] : [];
    return updateRecord(platform, root, ({ removed }) => ({ removed: [...removed, ...added] }));
  }
  await changeDirectory(platform, root, async (directory) => {
    // Another command may have renewed the key, or removed the other servers, in the meantime.
    const [current] = findRemovals(directory, [fullNameOf(removal)], undefined);
    if (current?.kind !== "holder") return;
    const { holder } = current;
    await removeHolder(platform.disk, directory, holder, await readKeys(platform.disk, holder));
  });
}

/** Stops a server, and waits until neither Raft nor the member list has it. */
async function leaveRaft(
  context: CommandContext,
  directory: ClusterDirectory,
  server: RemovedName,
): Promise<void> {
  const { node, datacenter } = server;
  await retireServer(context, directory, server);

  using group = await ServerGroup.open(context, directory, datacenter);
  using acl = await AclConnection.open(context, directory);
  await acl.retry(`taking ${node} out of the cluster`, async () => {
    // The leader would add a running server to Raft again.
    if ((await group.readMembers()).get(node) === true) {
      throw new RollcallError("request/conflict", `${node} still appears to be running`);
    }
    const api = await group.findApi();
    const { Servers } = await api.call("GET /v1/operator/raft/configuration");
    const id = Servers?.find(({ Node }) => Node === node)?.ID;
    if (id !== undefined) await api.call("DELETE /v1/operator/raft/peer", { query: { id } });
  });
  await prune(group, node);
}

/** Deletes a dead client from the member list. The next push stops one that is running. */
async function pruneFailedClient(
  context: CommandContext,
  directory: ClusterDirectory,
  { role, node, datacenter }: RemovedName,
): Promise<void> {
  if (role !== "client") return;
  using group = await ServerGroup.open(context, directory, datacenter);
  if ((await group.readMembers()).get(node) === false) await prune(group, node);
}
