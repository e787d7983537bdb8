/** Reads the machines, and asks each for its plan. Nothing changes, here or on a machine. */
import { Failure, type CommandContext } from "../../base/command.ts";
import {
  filesOf,
  findMachine,
  type ClusterDirectory,
  type Machine,
  type RemovedName,
} from "../directory/index.ts";
import { REFUSALS } from "../machine/remote-command.ts";
import type { DesiredState, MachineFacts, MachinePlan, MachineState } from "../machine/requests.ts";
import type { Delivery, Executables } from "./executables.ts";
import { Unreachable, type SshSession } from "./ssh-session.ts";
import { mapConcurrently, type SshSessions } from "./ssh-sessions.ts";

/** What all steps of one push share. */
export interface Push {
  readonly context: CommandContext;
  readonly directory: ClusterDirectory;
  readonly sessions: SshSessions;
  readonly executables: Executables;
}

export interface Selection {
  readonly machines: readonly Machine[];
  /** The removed machines that may still have their secrets. */
  readonly removed: readonly RemovedName[];
}

/** A selected machine that has answered. */
export interface Target {
  readonly machine: Machine;
  readonly facts: MachineFacts;
  readonly state: MachineState;
  readonly delivery: Delivery;
  readonly desired: DesiredState;
  readonly plan: MachinePlan;
  /** Whether it is a client whose agent reaches a server. */
  readonly isConnected: boolean;
}

/** Something that went wrong, in whole sentences. */
export interface Problem {
  /** The name of a machine or a datacenter. */
  readonly name: string;
  readonly text: string;
}

export interface Reading {
  readonly targets: readonly Target[];
  /** The selected machines that can't be reached. The push goes on without them. */
  readonly skipped: readonly Problem[];
  /** The reasons to change nothing. */
  readonly refusals: readonly Problem[];
  /** The facts of all reachable servers, selected or not, by name. */
  readonly serverFacts: ReadonlyMap<string, MachineFacts>;
  /**
   * The keys that the servers have revoked, which the directory may be too old to know. A client
   * keeps its own list, because root on one client must not be able to revoke a server's key.
   */
  readonly revokedKeys: readonly string[];
}

/**
 * Returns the machines that the arguments name, or all without arguments.
 *
 * @throws {Failure} for an unknown name
 */
export function selectMachines(directory: ClusterDirectory, names: readonly string[]): Selection {
  const removed = directory.record.removed.filter(({ ssh }) => ssh !== "");
  const machines = directory.machines.toSorted((a, b) => Number(b.isServer) - Number(a.isServer));
  if (names.length === 0) return { machines, removed };

  const named = names.flatMap((given): readonly (Machine | RemovedName)[] => {
    const machine = findMachine(directory, given);
    const former = removed.filter(({ name, node }) => given === name || given === node);
    if (machine !== undefined || former.length > 0) return machine ? [machine, ...former] : former;
    throw new Failure(`${directory.root} has no machine named ${JSON.stringify(given)}.`);
  });
  return {
    machines: machines.filter((machine) => named.includes(machine)),
    removed: removed.filter((one) => named.includes(one)),
  };
}

/** Returns whether a machine needs any request. The first push also records the files' hashes. */
export const hasChanges = ({ plan, state }: Target): boolean =>
  plan.changes.length > 0 ||
  plan.changesExecutable ||
  plan.action !== "nothing" ||
  state.lastPushId === "";

/**
 * Reads the selected machines. It also locks and reads every server, so that two pushes to
 * different machines meet there, and so does an outdated directory.
 */
export async function readMachines(push: Push, selected: readonly Machine[]): Promise<Reading> {
  const { directory, sessions, executables } = push;
  const skipped: Problem[] = [];
  const refusals: Problem[] = [];
  const serverFacts = new Map<string, MachineFacts>();
  const revokedKeys = new Set<string>();

  /** A machine that can't take part is skipped, and any other failure is a refusal. */
  const attempt = async <T>(machine: Machine, step: (session: SshSession) => Promise<T>) => {
    const { name, ssh, role } = machine;
    let isOpen = false;
    try {
      if (ssh === "") throw new Unreachable(describeMissingDestination(machine));
      const session = await (role === "server" ? sessions.hold(ssh) : sessions.open(ssh));
      isOpen = true;
      return [await step(session)];
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      const isRefusal = isOpen ? !(error instanceof Unreachable) : isLocked(error);
      if (isRefusal) refusals.push({ name, text: error.message });
      else if (selected.includes(machine)) skipped.push({ name, text: error.message });
      serverFacts.delete(name);
      return [];
    } finally {
      await sessions.release(ssh);
    }
  };
  const readState = async (session: SshSession): Promise<MachineState> => {
    const state = await session.call("read", { configDir: directory.configDir });
    requireKnownPush(push, state);
    return state;
  };
  const prepare = async (session: SshSession) => {
    const facts = await session.readFacts();
    const delivery = await executables.deliveryFor(facts, [...serverFacts.values()]);
    await session.serve(delivery.upload);
    return { facts, delivery, state: await readState(session) };
  };

  const servers = directory.machines.filter(({ role }) => role === "server");
  const reachable = () => servers.filter(({ name }) => serverFacts.has(name));
  await mapConcurrently(servers, (server) =>
    attempt(server, async (session) => serverFacts.set(server.name, await session.readFacts())),
  );
  if (refusals.length === 0) {
    await mapConcurrently(reachable(), (server) =>
      attempt(server, async (session) => {
        const isSelected = selected.includes(server);
        if (!isSelected && serverFacts.get(server.name)?.installed?.canServe !== true) return;
        const state = isSelected
          ? (await prepare(session)).state
          : await session.serve().then(() => readState(session));
        for (const key of state.revokedKeys) revokedKeys.add(key);
      }),
    );
  }

  const remaining = selected.filter((one) => one.role === "client" || serverFacts.has(one.name));
  const targets = await mapConcurrently(refusals.length === 0 ? remaining : [], (machine) =>
    attempt(machine, async (session): Promise<Target> => {
      const found = await prepare(session);
      const desired = await desiredStateOf(push, machine, found.delivery, [...revokedKeys]);
      const plan = await session.call("plan", desired);
      const { configDir } = desired;
      const isConnected =
        machine.role === "client" && (await session.call("pingServers", { configDir })) === "";
      const target = { machine, ...found, desired, plan, isConnected };
      if (plan.refusals.length > 0) throw refusalOf(push, target);
      return target;
    }),
  );
  return { targets: targets.flat(), skipped, refusals, serverFacts, revokedKeys: [...revokedKeys] };
}

export const isLocked = ({ message }: Failure): boolean => message === REFUSALS["locked"];

const describeMissingDestination = ({ node }: Machine): string =>
  `It has no SSH destination. Set one with rollcall secure add-client -ssh=DESTINATION ${node}, or use rollcall secure export.`;

function requireKnownPush({ context, directory }: Push, { lastPushId }: MachineState): void {
  if (lastPushId === "" || directory.record.pushes.includes(lastPushId)) return;
  if (context.flags.bool("force")) return;
  throw new Failure(
    `Its last push came from another copy of ${directory.root}, so yours may be out of date. Get that copy's changes, or pass -force to undo them.`,
  );
}

async function desiredStateOf(
  { context, directory }: Push,
  machine: Machine,
  { version }: Delivery,
  revoked: readonly string[],
): Promise<DesiredState> {
  const revokedKeys = [...directory.record.revokedKeys, ...revoked];
  const merged = { ...directory, record: { ...directory.record, revokedKeys } };
  return {
    configDir: directory.configDir,
    files: Object.fromEntries(await filesOf(context.platform.disk, merged, machine)),
    executable: version === undefined ? "installed" : "uploaded",
    isForced: context.flags.bool("force"),
  };
}

/** Returns the machine's refusals, with the differences of its hand edits and the likely remedy. */
function refusalOf({ directory }: Push, { facts, state, delivery, plan }: Target): Failure {
  const edits = plan.changes.filter(({ doubt }) => doubt === "edited");
  const lines = [
    ...plan.refusals,
    ...edits.flatMap(({ path, difference }) => [
      `${path}:`,
      ...difference.map((one) => `  ${one}`),
    ]),
  ];
  if (facts.installed?.canServe === false && delivery.version === undefined) {
    lines.push("It runs an earlier version, which may lack new settings. Upgrade with -release.");
  }
  const former = directory.record.removed.find(({ keys }) => keys.includes(state.keyId));
  if (former !== undefined && former.ssh !== "") {
    lines.push(`To delete the files of ${former.name}, run rollcall secure push ${former.name}.`);
  }
  return new Failure(lines.join("\n"));
}
