/**
 * `rollcall lock`: runs a program while holding a lock or a semaphore. If the lock is lost, the
 * program is stopped, so that it does not run concurrently with the next holder's.
 */
import { messageOf, RollcallError } from "../../errors/index.ts";
import { pause } from "../../platform/index.ts";
import { createApiClient, readSelfIfAllowed } from "../api/api-client.ts";
import {
  toChildCommand,
  describeExitError,
  shellFlag,
  startProgram,
} from "../base/child-program.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import {
  abortOnSignal,
  Failure,
  prefixErrors,
  type Child,
  type Command,
  type CommandContext,
  type Interruption,
} from "../base/command.ts";
import { flag, type CommandFlags } from "../base/flags.ts";
import { checkCanWaitFor } from "../api/kv-api.ts";
import {
  acquireTimeout,
  monitorLock,
  type AcquiredLock,
  type DistributedLock,
} from "./distributed-lock.ts";
import { createKeyLock } from "./key-lock.ts";
import { GRACE_MS, LEASE_MS, startLease } from "./lease.ts";
import { Semaphore } from "./semaphore.ts";
import { openSession } from "./session.ts";

/** One per second, for as long as the lease excludes other holders. That outlasts a restart. */
const MONITOR_RETRIES = LEASE_MS / 1000;
/** A semaphore has no lock delay: its slot is free as soon as a silent agent's node is removed. */
const SEMAPHORE_RETRIES = 3;
const CHILD_FAILED = 2;
/** Matches a command that drains before it stops, and has its own time limit for that. */
const WRAPPER_COMMAND = /(?:^|[\s/\\])(?:rollcall|consul)(?:\.exe)? run\s/;

export const lock: Command = {
  name: "lock",
  readsForApp: true,
  usage: `
Usage: rollcall lock [options] prefix child...

  Acquires a lock on a key prefix and runs a child process while holding it. The
  process is stopped if the lock is lost or can't be confirmed for 14 seconds.
  With -n, the lock acts as a semaphore that several processes can hold at the
  same time.

  Waiting processes acquire the lock in the order they arrived. For fencing, add
  ?fence=$ROLLCALL_LOCK_FENCE&lock=prefix/.lock to your writes so that they fail
  once the lock is lost.

      $ rollcall lock jobs/backup ./backup.sh
      $ rollcall lock -n=3 -timeout=30s jobs/import ./import.sh`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    shellFlag,
    flag(
      "bool",
      "child-exit-code",
      "Exit with code 2 if the child process fails. By default, only lock errors set the " +
        "exit code.",
    ),
    flag(
      "int",
      "monitor-retry",
      "How many times to retry an unresponsive agent, once per second, before the lock is considered lost. Default: 14, or 3 for a semaphore.",
    ),
    flag("int", "n", "Maximum number of lock holders. Default: 1."),
    flag("text", "name", "Name of the session."),
    flag("bool", "pass-stdin", "Pass standard input to the child process."),
    flag(
      "duration",
      "timeout",
      "Maximum time to wait for the lock, such as 30s. Default: no limit.",
    ),
    flag("duration", "try", "Deprecated: use -timeout."),
    flag("bool", "verbose", "Print each step."),
  ],
  async run(context) {
    const { args, flags, platform } = context;
    const [prefix = "", ...words] = args;
    const { limit, timeoutMs } = readLimits(args, flags);
    // Keys do not begin with a slash, and the lock adds one after the prefix.
    const keyPrefix = prefix.replace(/^\//, "").replace(/\/$/, "");
    checkCanWaitFor(keyPrefix);
    using api = await createApiClient(context);
    await readSelfIfAllowed(api);
    const { clock } = platform;
    const options = {
      api,
      clock,
      prefix: keyPrefix,
      nextWaitMs: acquireTimeout(clock, timeoutMs),
    };
    const distributedLock =
      limit === 1 ? createKeyLock(options) : new Semaphore(options, { limit });
    const log = verboseLog(context);

    log(distributedLock.announcement);
    using interrupted = abortOnSignal(context, "SIGHUP", "SIGQUIT");
    const { signal } = interrupted;
    const exitCode = await (async () => {
      const name = flags.text("name") || `Consul lock for '${words.join(" ")}' at '${prefix}'`;
      log("Attempting lock acquisition");
      await using session = await prefixErrors(
        "Lock acquisition failed: failed to create session",
        openSession(api, clock, { ...distributedLock.session, Name: name }),
      );
      const acquired = await acquire(distributedLock, session.id, signal);
      if (acquired === undefined) {
        throw new Failure("Shutdown triggered or timeout during lock acquisition");
      }
      const retries = limit === 1 ? MONITOR_RETRIES : SEMAPHORE_RETRIES;
      const retryMax = flags.has("monitor-retry") ? flags.int("monitor-retry") : retries;
      using monitor = monitorLock(distributedLock, clock, {
        session: session.id,
        lastIndex: acquired.lastIndex,
        retryMax,
      });
      using lease = await startLease(session, clock);
      const lost = AbortSignal.any([monitor.lost, lease.expired]);
      const isStopped = lost.aborted || signal.aborted;
      const code = isStopped
        ? 1
        : await runProgram(context, words, acquired, { lost, interrupted });
      monitor[Symbol.dispose]();
      // After the lease has expired, skip the release, which would wait for the agent without a
      // limit.
      if (lease.expired.aborted) {
        throw new Failure(
          `Lock lost: no session renewal was confirmed for ${LEASE_MS / 1000}s. Check the agent and its servers`,
        );
      }
      await prefixErrors("Lock release failed", distributedLock.release(session.id));
      if (isStopped) {
        throw new Failure("Shutdown triggered or lock lost before the child process started");
      }
      return code;
    })();
    const isRemoved = await prefixErrors("Lock cleanup failed", distributedLock.removeUnused());
    log(isRemoved ? "Cleanup succeeded" : "Cleanup aborted, lock in use");
    return exitCode;
  },
};

function readLimits(
  args: readonly string[],
  flags: CommandFlags,
): { readonly limit: number; readonly timeoutMs: number | undefined } {
  const limit = flags.has("n") ? flags.int("n") : 1;
  const waitMs = flags.has("try") ? flags.durationMs("try") : flags.durationMs("timeout");
  if (args.length < 2) throw new Failure("Key prefix and child command must be specified");
  if (limit <= 0) throw new Failure("Lock holder limit must be positive");
  if (waitMs < 0) throw new Failure("Timeout must be positive");
  if (flags.int("monitor-retry") < 0) {
    throw new Failure("Number for 'monitor-retry' must be >= 0");
  }
  return { limit, timeoutMs: waitMs === 0 ? undefined : waitMs };
}

const verboseLog =
  ({ flags, stdout }: CommandContext) =>
  (text: string): void => {
    if (flags.bool("verbose")) stdout(`${text}\n`);
  };

async function acquire(
  distributedLock: DistributedLock,
  session: string,
  signal: AbortSignal,
): Promise<AcquiredLock | undefined> {
  try {
    return await distributedLock.acquire(session, signal);
  } catch (error) {
    if (!(error instanceof RollcallError)) throw error;
    if (signal.aborted) return undefined;
    throw new Failure(`Lock acquisition failed: ${messageOf(error)}`);
  }
}

/**
 * Runs the child program until it exits, the lock is lost or the user interrupts the command.
 *
 * @returns the exit code
 */
async function runProgram(
  context: CommandContext,
  words: readonly string[],
  { fence }: AcquiredLock,
  stop: { readonly lost: AbortSignal; readonly interrupted: Interruption },
): Promise<number> {
  const { flags, stderr } = context;
  const log = verboseLog(context);

  log("Starting handler");
  let child: Child;
  try {
    child = await startProgram(context, {
      ...toChildCommand(words, flags, context),
      env: {
        CONSUL_LOCK_HELD: "true",
        ...(fence === undefined ? {} : { ROLLCALL_LOCK_FENCE: String(fence) }),
      },
      stdin: flags.bool("pass-stdin") ? "inherit" : "none",
      supervision: "group",
    });
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    stderr(`${error.message}\n`);
    return flags.bool("child-exit-code") ? CHILD_FAILED : 0;
  }

  const exited = child.ended.then((end) => {
    const error = describeExitError(end);
    if (error !== undefined) stderr(`Error running handler: ${error}\n`);
    return error;
  });
  const reason = await waitForExit(exited, stop);
  if (reason === undefined) {
    log("Child terminated, releasing lock");
    return (await exited) !== undefined && flags.bool("child-exit-code") ? CHILD_FAILED : 0;
  }

  log(`${reason}, killing child`);
  // If a signal has interrupted this process, forward it to the child before `stopChild` sends
  // SIGTERM.
  const caught = stop.interrupted.caught();
  if (caught !== undefined) child.kill(caught);
  const isWrapper = WRAPPER_COMMAND.test(words.join(" "));
  await stopChild(context, child, exited, isWrapper ? stop.lost : undefined);
  return 0;
}

/**
 * Waits until the program exits or must be stopped.
 *
 * @returns the reason to stop the program, or undefined after it has exited
 */
function waitForExit(
  exited: Promise<unknown>,
  { lost, interrupted }: { readonly lost: AbortSignal; readonly interrupted: Interruption },
): Promise<string | undefined> {
  return new Promise((resolve) => {
    const watch = (signal: AbortSignal, reason: string): void => {
      signal.addEventListener("abort", () => resolve(reason), { once: true });
      if (signal.aborted) resolve(reason);
    };
    void exited.then(() => resolve(undefined));
    watch(interrupted.signal, "Shutdown triggered");
    watch(lost, "Lock lost");
  });
}

/** @param graceStart delays the grace period until it aborts */
async function stopChild(
  context: CommandContext,
  child: Child,
  exited: Promise<unknown>,
  graceStart: AbortSignal | undefined,
): Promise<void> {
  const log = verboseLog(context);
  log(`Terminating child pid ${child.pid}`);
  child.kill("SIGTERM");
  const ended = new AbortController();
  void exited.then(() => ended.abort());
  const { clock } = context.platform;
  if (graceStart !== undefined) {
    await pause(clock, Infinity, AbortSignal.any([graceStart, ended.signal]));
  }
  await pause(clock, GRACE_MS, ended.signal);
  if (ended.signal.aborted) {
    log("Child terminated");
    return;
  }
  log(`Child did not exit after grace period of ${GRACE_MS / 1000}s`);
  log(`Killing child pid ${child.pid}`);
  child.kill("SIGKILL");
  await exited;
}
