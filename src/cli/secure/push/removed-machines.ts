/** Stops the agents of removed machines, and deletes their secrets. */
import { messageOf, RollcallError } from "../../../errors/index.ts";
import { deadlineSignal } from "../../../platform/index.ts";
import { Failure, prefixErrors, type CommandContext } from "../../base/command.ts";
import type { ClusterDirectory, RemovedName } from "../directory/index.ts";
import type { MachineState } from "../machine/requests.ts";
import { Executables } from "./executables.ts";
import { formatParagraphs } from "./format-plan.ts";
import { isLocked, type Push } from "./read-machines.ts";
import { ServerGroup } from "./server-group.ts";
import type { SshSession } from "./ssh-session.ts";
import { mapConcurrently, SshSessions } from "./ssh-sessions.ts";

const LEAVE_TIMEOUT_MS = 60_000;
/** A dead server doesn't return within this time, but an election ends. */
export const GUARD_TIMEOUT_MS = 25_000;

type Former = Pick<RemovedName, "ssh" | "keys">;

/** What is at a removed machine's destination. "gone" is another machine, or a wiped one. */
export type Remains = Readonly<
  { kind: "running" | "stopped" | "gone" } | { kind: "unreachable"; reason: string }
>;

export async function readRemains(push: Push, former: Former): Promise<Remains> {
  try {
    const session = await connect(push, former);
    const state = await session.call("read", { configDir: push.directory.configDir });
    if (!former.keys.includes(state.keyId)) {
      const reason = describeDoubt(push, former, state);
      return reason === undefined ? { kind: "gone" } : { kind: "unreachable", reason };
    }
    return { kind: state.isRunning ? "running" : "stopped" };
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return { kind: "unreachable", reason: error.message };
  } finally {
    await push.sessions.release(former.ssh);
  }
}

/** Returns why a machine that has none of the name's keys may still be the removed one. */
function describeDoubt({ directory }: Push, { ssh }: Former, state: MachineState) {
  const { keyId, isRunning, hasSecrets } = state;
  const { machines, record } = directory;
  if (machines.some((machine) => machine.ssh === ssh)) return undefined;
  if (keyId === "" && (isRunning || hasSecrets)) {
    return "Its certificate is missing or damaged, so push can't tell which agent it is.";
  }
  // A client that was removed before its first push has no key of its own.
  if (![...record.sharedKeys, ...record.revokedKeys].includes(keyId)) return undefined;
  return "It has the key that the clients shared, so push can't tell which client it is.";
}

/** Also works without an installed executable, because uninstalling one leaves the secrets. */
async function connect(push: Push, { ssh }: Former): Promise<SshSession> {
  const session = await push.sessions.open(ssh);
  const facts = await session.readFacts();
  await session.serve((await push.executables.helperFor(facts)).upload);
  return session;
}

/**
 * Stops the agent and disables its unit, if the machine still has one of the name's keys.
 *
 * @param options.skipsBare whether to leave a machine without an installed executable alone
 * @returns why that has failed. A removed machine must not be able to hold up its own revocation.
 */
export async function retire(
  push: Push,
  former: Former,
  deletesFiles: boolean,
  { skipsBare = false } = {},
) {
  const { configDir } = push.directory;
  try {
    const facts = await (await push.sessions.open(former.ssh)).readFacts();
    if (skipsBare && facts.installed === undefined) return undefined;
    const session = await connect(push, former);
    await session.call("retire", { configDir, keyIds: former.keys, deletesFiles });
    return undefined;
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return error.message;
  } finally {
    await push.sessions.release(former.ssh);
  }
}

/** Deletes a stopped agent from the member list, which also takes a server out of Raft. */
export async function prune(group: ServerGroup, node: string): Promise<void> {
  if (!(await group.readMembers()).has(node)) return;
  const api = await group.findApi();
  const leaving = api.call("PUT /v1/agent/force-leave/:node", {
    path: node,
    query: { prune: "1" },
  });
  await prefixErrors(`Error removing ${node} from the member list`, leaving);
}

/** Deletes a server of a removed datacenter from the WAN pool. */
export async function pruneFromWan(group: ServerGroup, former: RemovedName): Promise<void> {
  if (former.role !== "server") return;
  const path = `${former.node}.${former.datacenter}`;
  const api = await group.findApi();
  const errorPrefix = `Error removing ${path} from the WAN pool`;
  const listing = api.call("GET /v1/agent/members", { query: { wan: "1" } });
  if (!(await prefixErrors(errorPrefix, listing))?.some(({ Name }) => Name === path)) return;
  const query = { prune: true, wan: true };
  await prefixErrors(errorPrefix, api.call("PUT /v1/agent/force-leave/:node", { path, query }));
}

/**
 * Makes a server that is about to be removed leave its cluster, and disables its unit. A dead
 * server is no obstacle. The caller then deletes the server from the member list.
 *
 * @param server may be removed from the directory already. Its `keys` identify its machine.
 * @throws {Failure} if that would cost the quorum, or if a push is running
 */
export async function retireServer(
  context: CommandContext,
  directory: ClusterDirectory,
  server: Former & Pick<RemovedName, "node" | "datacenter">,
): Promise<void> {
  const { node, ssh, datacenter } = server;
  await using sessions = new SshSessions(context);
  using group = await ServerGroup.open(context, directory, datacenter);
  const push = { context, directory, sessions, executables: await Executables.open(context, "") };
  const unreachable = new Map<string, string>();
  await mapConcurrently(group.servers, (one) =>
    sessions.hold(one.ssh).catch((error: unknown) => {
      if (!(error instanceof Failure) || isLocked(error)) throw error;
      unreachable.set(one.ssh, error.message);
    }),
  );

  const { answering } = await group.observe();
  const kind = answering.includes(node) ? "leave" : "stop";
  const problem = await group.waitUntilSafe({ node, kind, running: [] }, GUARD_TIMEOUT_MS);
  if (problem !== undefined) {
    throw new Failure(`Can't stop ${node}: ${problem}. Nothing was changed.`);
  }
  if (kind === "leave") await leave(context, group, node);

  if (ssh === "") return;
  // No agent can start on a bare machine, and this command has no `-release` for an upload.
  const reason = unreachable.get(ssh) ?? (await retire(push, server, false, { skipsBare: true }));
  if (reason === undefined) return;
  const text = `${reason}\nIf the machine still exists, disable its agent.`;
  context.stderr(`Warning for ${formatParagraphs([{ name: node, text }])}`);
}

async function leave(context: CommandContext, group: ServerGroup, node: string): Promise<void> {
  using deadline = deadlineSignal(context.platform.clock, LEAVE_TIMEOUT_MS);
  try {
    await group.apiOf(node).call("PUT /v1/agent/leave", { signal: deadline.signal });
  } catch (error) {
    if (!(error instanceof RollcallError)) throw error;
    // The agent can exit before it has answered.
    if (!(await group.observe()).answering.includes(node)) return;
    throw new Failure(`${node} could not leave the cluster: ${messageOf(error)}`);
  }
}
