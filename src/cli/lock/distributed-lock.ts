/**
 * The interface of the locks that `rollcall lock` acquires: `key-lock.ts` has one holder,
 * `semaphore.ts` several. Also limits the time of an acquisition, and monitors an acquired lock.
 */
import { messageOf, RollcallError } from "../../errors/index.ts";
import { pause, type Clock } from "../../platform/index.ts";
import type { ApiClient } from "../api/api-client.ts";
import type { SessionFields } from "./session.ts";

/** The wait time of one blocking query during an acquisition without a timeout. */
const QUERY_WAIT_MS = 15_000;
const RETRY_MS = 1000;
/**
 * The codes of errors that may be temporary: the agent responds with an error, or is unreachable
 * during a restart.
 */
const TEMPORARY = new Set(["request/refused", "net/dial"]);

export interface LockOptions {
  readonly api: ApiClient;
  readonly clock: Clock;
  readonly prefix: string;
  readonly nextWaitMs: NextWait;
}

export interface AcquiredLock {
  /** The index from which to monitor the lock. */
  readonly lastIndex: bigint;
  /** The number for `?fence=`. Undefined for semaphores, and for a lock that was lost at once. */
  readonly fence?: number | undefined;
}

/** Methods throw a RollcallError; it is `request/aborted` after `signal` has aborted. */
export interface DistributedLock {
  /** Says what is acquired. Printed with `-verbose`. */
  readonly announcement: string;
  /** The fields of a session that excludes other holders for `EXCLUSIVE_MS` after each renewal. */
  readonly session: SessionFields;
  /**
   * Waits until the session holds the lock.
   *
   * @returns undefined after the timeout
   */
  acquire(session: string, signal: AbortSignal): Promise<AcquiredLock | undefined>;
  /** Waits for a change after `lastIndex`, and returns whether the session still holds the lock. */
  waitForChange(
    session: string,
    lastIndex: bigint,
    signal: AbortSignal,
  ): Promise<{ readonly isHeld: boolean; readonly lastIndex: bigint }>;
  release(session: string): Promise<void>;
  /**
   * Deletes the lock's key.
   *
   * @returns false if the lock is in use
   */
  removeUnused(): Promise<boolean>;
}

/**
 * Returns the wait of the next blocking query in whole milliseconds, or undefined after the
 * timeout.
 */
export type NextWait = () => number | undefined;

/**
 * Returns a function that tells how long the next query of an acquisition may wait.
 *
 * @param timeoutMs undefined: no timeout
 */
export function acquireTimeout(clock: Clock, timeoutMs: number | undefined): NextWait {
  const startedAt = clock.now();
  let isFirst = true;
  return () => {
    if (timeoutMs === undefined) return QUERY_WAIT_MS;
    const elapsedMs = isFirst ? 0 : clock.now() - startedAt;
    isFirst = false;
    const leftMs = Math.ceil(timeoutMs - elapsedMs);
    return leftMs > 0 ? leftMs : undefined;
  };
}

/** Adds a prefix to the message of a RollcallError, unless the request was aborted. */
export async function prefixMessage<T>(prefix: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    if (!(error instanceof RollcallError) || error.code === "request/aborted") throw error;
    throw new RollcallError(error.code, `${prefix}: ${messageOf(error)}`, { cause: error });
  }
}

export interface LockMonitor extends Disposable {
  /** A signal that is aborted when the lock is lost. */
  readonly lost: AbortSignal;
}

/**
 * Detects the loss of an acquired lock: its session has ended, or its key was deleted. The lock
 * also counts as lost after more than `retryMax` consecutive temporary errors.
 */
export function monitorLock(
  lock: Pick<DistributedLock, "waitForChange">,
  clock: Clock,
  {
    session,
    lastIndex: firstIndex,
    retryMax,
  }: { readonly session: string; readonly lastIndex: bigint; readonly retryMax: number },
): LockMonitor {
  const lost = new AbortController();
  const disposed = new AbortController();
  const run = async (): Promise<void> => {
    let lastIndex = firstIndex;
    let failureCount = 0;
    while (!disposed.signal.aborted) {
      try {
        const state = await lock.waitForChange(session, lastIndex, disposed.signal);
        if (!state.isHeld) break;
        ({ lastIndex } = state);
        failureCount = 0;
      } catch (error) {
        failureCount += 1;
        const isTemporary = error instanceof RollcallError && TEMPORARY.has(error.code);
        if (!isTemporary || failureCount > retryMax) break;
        lastIndex = 0n;
        await pause(clock, RETRY_MS, disposed.signal);
      }
    }
  };
  void run().finally(() => {
    if (!disposed.signal.aborted) lost.abort();
  });
  return { lost: lost.signal, [Symbol.dispose]: () => disposed.abort() };
}
