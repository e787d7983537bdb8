/** Brings one machine to its desired state, and puts its old files back if its agent fails. */
import { Failure } from "../../base/command.ts";
import type { AgentAction } from "../machine/requests.ts";
import { formatParagraphs } from "./format-plan.ts";
import type { Push, Target } from "./read-machines.ts";
import { Unreachable, type SshSession } from "./ssh-session.ts";

const DONE: Readonly<Record<AgentAction, string>> = {
  nothing: "Updated",
  reload: "Reloaded",
  restart: "Restarted",
  start: "Started",
};

export interface Change {
  readonly pushId: string;
  /** Whether the cluster could still take the machine's previous executable. */
  readonly mayRestoreExecutable: boolean;
  /** Runs after the installation, and throws if the agent must not be touched. */
  readonly guard?: () => Promise<void>;
  /** Waits until the agent works again, and returns what is wrong if it doesn't. */
  readonly verify?: () => Promise<string | undefined>;
}

/**
 * Returns a working connection to a machine that is as the plan found it. Its first connection
 * may have ended during the wait, and its lock with it.
 *
 * @throws {Failure} if the machine has changed since, or `Unreachable`
 */
export async function reconnect({ sessions }: Push, target: Target): Promise<SshSession> {
  const { machine, delivery, desired, state } = target;
  const read = async () => {
    const session = await sessions.open(machine.ssh);
    await session.serve(delivery.upload);
    return { session, now: await session.call("read", { configDir: desired.configDir }) };
  };
  const { session, now } = await read().catch(async (error: unknown) => {
    if (!(error instanceof Unreachable)) throw error;
    await sessions.close(machine.ssh);
    return await read();
  });
  if (now.lastPushId === state.lastPushId) return session;
  throw new Failure("Another push has changed it since the plan was made.");
}

/** @throws {Failure} that names the machine, and says which files it has now */
export async function changeMachine(
  { context }: Push,
  session: SshSession,
  target: Target,
  change: Change,
): Promise<void> {
  const { machine, delivery, desired, plan } = target;
  await onMachine(machine.name, async () => {
    const bytes = plan.changesExecutable ? delivery.package : undefined;
    const sent = bytes === undefined ? {} : { packageSha256: await session.sendPackage(bytes) };
    await session.call("install", { ...desired, ...sent, pushId: change.pushId });
    await change.guard?.();
    await activate(session, target, change);
  });
  context.stdout(`${DONE[plan.action]} ${machine.name}.\n`);
}

/** Puts a machine's name before the failure of a step. */
export async function onMachine<T>(name: string, step: () => Promise<T>): Promise<T> {
  try {
    return await step();
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    throw new Failure(`Error on ${formatParagraphs([{ name, text: error.message }]).trimEnd()}`);
  }
}

async function activate(session: SshSession, target: Target, change: Change): Promise<void> {
  const { configDir } = target.desired;
  const failure = await session.call("activate", { configDir, action: target.plan.action }).then(
    () => undefined,
    (error: unknown) => {
      if (error instanceof Unreachable || !(error instanceof Failure)) throw error;
      return error.message;
    },
  );
  const problem = failure ?? (await change.verify?.());
  if (problem === undefined) return;

  const lines = [failure ?? `After the change, ${problem}.`];
  try {
    const log = (await session.call("readLog", { configDir })).trimEnd().split("\n");
    lines.push("The end of the agent's log:", ...log.map((line) => `  ${line}`));
    // An agent that runs may only be slow, and another restart would set it back.
    if (failure === undefined && (await session.call("read", { configDir })).isRunning) {
      lines.push("The agent keeps running with its new files.");
    } else {
      const { mayRestoreExecutable } = change;
      lines.push(...(await session.call("rollBack", { configDir, mayRestoreExecutable })).notes);
    }
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    lines.push(`Its previous files may not be back: ${error.message}`);
  }
  throw new Failure(lines.join("\n"));
}
