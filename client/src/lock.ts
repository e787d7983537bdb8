/**
 * Locks on keys, and elections, which acquire a lock repeatedly (Consul: "Sessions", "Application
 * leader elections"). They follow the conventions of Consul's Go client, so that programs in both
 * languages, `consul lock` and `rollcall lock` can share a lock.
 */
import { durationMs } from "./duration.ts";
import type { SessionInput } from "./endpoints.ts";
import { ApiError, LockConflictError } from "./errors.ts";
import type { CallOptions } from "./request.ts";
import type { Kv, KvEntry, Value } from "./resources/kv.ts";
import type { Sessions } from "./resources/session.ts";
import { pause, type Runtime, type Timer } from "./runtime.ts";
import { isTransient } from "./transport.ts";

/** The settings of a lock or an election. */
export interface LockOptions {
  /** The value to write to the key, for example to identify the holder of the lock. */
  readonly value?: Value;
  /**
   * TTL of the session, which releases the lock after the holder has failed; 10 s to 24 h. Default
   * `15s`.
   */
  readonly ttl?: string;
  /** Other fields of the session, such as `Name` or `LockDelay`. */
  readonly session?: Omit<SessionInput, "TTL">;
  /** Stops waiting for the lock. Does not release it. */
  readonly signal?: AbortSignal;
}

/**
 * A fencing token, which prevents delayed writes of a previous lock holder.
 *
 * `number` is higher for each later holder of the lock. Pass it with the writes to other systems,
 * which reject a lower number than the highest received so far. `Lock.put` does this for keys.
 */
export interface Fence {
  /** The Raft index at which the lock was acquired. */
  readonly number: number;
  /** The ID of the session that holds the lock. */
  readonly session: string;
}

/** The flags of a key that is a lock. */
const AS_LOCK = { flags: 0x2ddccbc058a50c18n };
const DEFAULT_SESSION_NAME = "Consul API Lock";
const DEFAULT_TTL = "15s";
/**
 * Duration of one request for the lock. The servers keep the session's place until the next one.
 */
const QUEUE_WAIT_MS = 60_000;
/** Limits how long an unreachable agent delays the end of a program that holds a lock. */
const EXIT_TIMEOUT_MS = 5000;
/** There is no notification for the end of a lock delay, so the lock is tried again. */
const RETRY_PAUSE_MS = 1000;
/**
 * The session has ended, or the node is unhealthy or not registered completely. Does not match a
 * check set by the caller.
 */
const TRANSIENT_REASONS: ReadonlySet<ApiError["reason"]> = new Set([
  "session-invalid",
  "session-check-failing",
]);
/**
 * How long a missing node counts as transient. It is transient in a new cluster, until the agent
 * has registered its node, and permanent in another datacenter.
 */
const UNKNOWN_NODE_MAX_MS = 60_000;

/**
 * A lock that this program holds, from {@link Client.lock}. It renews its session until it is
 * released or lost.
 *
 * @example
 *   await using lock = await client.lock("jobs/report");
 *   await writeReport({ signal: lock.signal });
 */
export class Lock implements AsyncDisposable {
  /** The key that is locked. */
  readonly key: string;
  /** The token with which other systems can refuse the writes of an earlier holder. */
  readonly fence: Fence;
  readonly #runtime: Runtime;
  readonly #kv: Kv;
  readonly #session: RenewedSession;
  readonly #value: Value;
  readonly #removeExitHandler: () => void;
  #released: Promise<void> | undefined;

  constructor(
    { runtime, kv }: LockDependencies,
    session: RenewedSession,
    { Key, ModifyIndex }: KvEntry,
    value: Value,
  ) {
    this.key = Key;
    this.fence = { number: ModifyIndex, session: session.id };
    this.#runtime = runtime;
    this.#kv = kv;
    this.#session = session;
    this.#value = value;
    this.#removeExitHandler = runtime.onExit(() =>
      Promise.race([this.release(), pause(runtime, EXIT_TIMEOUT_MS, undefined, "unref")]),
    );
    void this.#monitor();
  }

  /**
   * A signal that is aborted when the lock is released, and with a {@link LockLostError} as soon as
   * another session could hold the lock.
   */
  get signal(): AbortSignal {
    return this.#session.signal;
  }

  /**
   * Writes a key, unless the session no longer holds the lock. Needs a leader that runs Rollcall.
   *
   * @returns whether the value was written
   */
  put(key: string, value: Value, options: CallOptions = {}): Promise<boolean> {
    const fence = { fence: this.fence.number, lock: this.key };
    return this.#kv.putFenced(key, value, fence, { ...options, ...(key === this.key && AS_LOCK) });
  }

  /** Aborts the signal, then releases the lock without a lock delay. Can be called repeatedly. */
  release(): Promise<void> {
    this.#released ??= this.#release();
    return this.#released;
  }

  async #release(): Promise<void> {
    this.#removeExitHandler();
    const wasLocked = !this.signal.aborted;
    this.#session.end("released");
    // Destroying a session that still holds the lock would cause a lock delay.
    if (wasLocked) {
      await this.#kv.release(this.key, this.#value, this.fence.session, AS_LOCK).catch(() => false);
    }
    await this.#session.close();
  }

  /** Releases the lock at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.release();
  }

  /**
   * Detects that the lock was lost before the TTL expired, because the node failed or the key was
   * deleted.
   */
  async #monitor(): Promise<void> {
    const { signal } = this;
    while (!signal.aborted) {
      try {
        for await (const entry of this.#kv.watch(this.key, { signal })) {
          if (entry?.Session === this.fence.session) continue;
          this.#session.end("the session no longer holds the lock");
        }
      } catch {
        // The lock can still be lost, so continue after any error.
        await pause(this.#runtime, RETRY_PAUSE_MS, signal).catch(() => {});
      }
    }
  }
}

export interface LockDependencies {
  readonly runtime: Runtime;
  readonly kv: Kv;
  readonly session: Sessions;
}

/**
 * Waits until the lock is free, also during outages.
 *
 * @throws the signal's reason, or an error that is not transient
 */
export async function acquireLock(
  dependencies: LockDependencies,
  key: string,
  options: LockOptions,
): Promise<Lock> {
  const { ttl: TTL = DEFAULT_TTL, signal } = options;
  const { runtime } = dependencies;
  /** Start of consecutive "unknown node" errors. */
  let unknownSinceMs: number | undefined;
  for (;;) {
    let session: RenewedSession | undefined;
    try {
      session = await RenewedSession.create(
        runtime,
        dependencies.session,
        { Name: DEFAULT_SESSION_NAME, ...options.session, TTL },
        signal === undefined ? {} : { signal },
      );
      unknownSinceMs = undefined;
      return await acquireWithSession(session, dependencies, key, options);
    } catch (error) {
      await session?.close();
      signal?.throwIfAborted();
      unknownSinceMs = isUnknownNode(error) ? (unknownSinceMs ?? runtime.nowMs()) : undefined;
      const unknownMs = runtime.nowMs() - (unknownSinceMs ?? runtime.nowMs());
      if (!isWorthWaiting(error, options, unknownMs)) throw error;
    }
    await pauseBeforeRetry(runtime, signal);
  }
}

const isUnknownNode = (error: unknown): boolean =>
  error instanceof ApiError && error.reason === "node-missing";

function isWorthWaiting(error: unknown, { session }: LockOptions, unknownMs: number): boolean {
  if (error instanceof LockLostError || isTransient(error)) return true;
  if (!(error instanceof ApiError)) return false;
  if (TRANSIENT_REASONS.has(error.reason)) return true;
  return !session?.Node && unknownMs < UNKNOWN_NODE_MAX_MS && isUnknownNode(error);
}

const pauseBeforeRetry = (runtime: Runtime, signal: AbortSignal | undefined): Promise<void> =>
  pause(runtime, RETRY_PAUSE_MS * (0.5 + runtime.random() / 2), signal);

async function acquireWithSession(
  session: RenewedSession,
  dependencies: LockDependencies,
  key: string,
  options: LockOptions,
): Promise<Lock> {
  const { value = "", signal: callerSignal } = options;
  const { kv, runtime } = dependencies;
  const signal =
    callerSignal === undefined ? session.signal : AbortSignal.any([callerSignal, session.signal]);
  for (;;) {
    try {
      const found = await kv.get(key, { signal });
      if (found !== undefined && !isLock(found)) throw new LockConflictError(key);
      const startedMs = runtime.nowMs();
      const request = { ...AS_LOCK, signal, wait: `${QUEUE_WAIT_MS}ms` };
      if (await kv.acquire(key, value, session.id, request)) {
        const entry = await kv.get(key, { signal });
        if (entry?.Session === session.id) return new Lock(dependencies, session, entry, value);
      }
      if (runtime.nowMs() - startedMs >= QUEUE_WAIT_MS) continue;
      // Servers of Consul do not wait. Those of a cluster that elects another leader end the wait.
      if (await waitForRelease(kv, key, session.id, signal)) continue;
    } catch (error) {
      signal.throwIfAborted();
      // Acquiring the lock again is safe if the first attempt succeeded.
      if (!isTransient(error)) throw error;
    }
    await pauseBeforeRetry(runtime, signal);
  }
}

/**
 * Returns whether the key may be used as a lock, which replaces its value. An empty key without
 * flags has nothing to lose.
 */
function isLock({ exactFlags, Value }: KvEntry): boolean {
  return exactFlags === AS_LOCK.flags || (exactFlags === 0n && Value.length === 0);
}

/**
 * Waits until the lock is free.
 *
 * @returns false if it was free already, which means that its lock delay applies
 */
async function waitForRelease(
  kv: Kv,
  key: string,
  ownSessionId: string,
  signal: AbortSignal,
): Promise<boolean> {
  let wasLocked = false;
  for await (const entry of kv.watch(key, { signal })) {
    if (!entry?.Session) break;
    // We already hold the lock; the earlier response was stale.
    if (entry.Session === ownSessionId) return true;
    wasLocked = true;
  }
  return wasLocked;
}

/** Yields the lock once for each term as leader, and releases it at the end of the term. */
export async function* runElection(
  dependencies: LockDependencies,
  key: string,
  options: LockOptions,
): AsyncGenerator<Lock, never> {
  for (;;) {
    const lock = await acquireLock(dependencies, key, options);
    try {
      yield lock;
    } finally {
      await lock.release();
    }
  }
}

const DEFAULT_LOCK_DELAY_MS = 15_000;

/**
 * Returns for how long a renewal excludes other holders. A failed check can end the session before
 * its TTL; then only the lock delay remains. A shorter delay than the default does not count: each
 * election of a leader would end the lock.
 */
function leaseMsOf(session: SessionInput & { readonly TTL: string }): number {
  const { TTL, LockDelay = 0, NodeChecks, Checks, ServiceChecks = [] } = session;
  const hasChecks =
    (NodeChecks ?? Checks)?.length !== 0 || [...(Checks ?? []), ...ServiceChecks].length > 0;
  // The API reads a number below 1000 as seconds, and others as nanoseconds.
  const delayMs =
    typeof LockDelay === "string"
      ? durationMs(LockDelay)
      : LockDelay < 1000
        ? LockDelay * 1000
        : LockDelay / 1e6;
  return Math.min(durationMs(TTL), hasChecks ? Math.max(delayMs, DEFAULT_LOCK_DELAY_MS) : Infinity);
}

/** Interval between renewals, as a fraction of the lease. */
const RENEWAL_FRACTION = 1 / 3;
const RETRY_MS = 250;

/**
 * The session of a lock has ended or could have ended. This error is the reason of
 * {@link Lock.signal}.
 */
export class LockLostError extends Error {
  /** The name of the class, which also identifies the errors of another copy of this package. */
  override readonly name = "LockLostError";
}

/**
 * Renews a session, and aborts `signal` when it may have ended.
 *
 * Servers give its locks away at the earliest one lease after they received the last renewal. The
 * deadline here counts from the time when that renewal was sent, so it is never later, even if the
 * agent is unreachable.
 */
class RenewedSession {
  readonly id: string;
  readonly #ended = new AbortController();
  readonly #sessions: Sessions;
  readonly #runtime: Runtime;
  readonly #leaseMs: number;
  #deadline: Timer;

  private constructor(
    runtime: Runtime,
    sessions: Sessions,
    {
      id,
      leaseMs,
      sentMs,
    }: { readonly id: string; readonly leaseMs: number; readonly sentMs: number },
  ) {
    this.id = id;
    this.#runtime = runtime;
    this.#sessions = sessions;
    this.#leaseMs = leaseMs;
    this.#deadline = this.#deadlineAfter(sentMs);
  }

  static async create(
    runtime: Runtime,
    sessions: Sessions,
    session: SessionInput & { readonly TTL: string },
    options: { readonly signal?: AbortSignal },
  ): Promise<RenewedSession> {
    const leaseMs = leaseMsOf(session);
    const sentMs = runtime.nowMs();
    const id = await sessions.create(session, options);
    const renewed = new RenewedSession(runtime, sessions, { id, leaseMs, sentMs });
    void renewed.#renew();
    return renewed;
  }

  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  /** Stops the renewal and aborts `signal`. */
  end(reason: string): void {
    this.#deadline.cancel();
    this.#ended.abort(new LockLostError(reason));
  }

  /**
   * Destroys the session, which releases its locks. If the agent is unreachable, the session ends
   * with its TTL.
   */
  async close(): Promise<void> {
    this.end("released");
    await this.#sessions.destroy(this.id, { timeoutMs: this.#leaseMs }).catch(() => {});
  }

  async #renew(): Promise<void> {
    const { signal } = this;
    let pauseMs = this.#leaseMs * RENEWAL_FRACTION;
    while (!signal.aborted) {
      try {
        await pause(this.#runtime, pauseMs, signal, "unref");
        const sentMs = this.#runtime.nowMs();
        await this.#sessions.renew(this.id, {
          signal,
          timeoutMs: this.#leaseMs * RENEWAL_FRACTION,
        });
        this.#deadline.cancel();
        this.#deadline = this.#deadlineAfter(sentMs);
        pauseMs = this.#leaseMs * RENEWAL_FRACTION;
      } catch (error) {
        if (signal.aborted) return;
        if (error instanceof ApiError && error.status === 404) this.end("the session has ended");
        pauseMs = RETRY_MS;
      }
    }
  }

  #deadlineAfter(sentMs: number): Timer {
    const leftMs = sentMs + this.#leaseMs - this.#runtime.nowMs();
    const reason = `the session could not be renewed for ${this.#leaseMs} ms`;
    const timer = this.#runtime.after(leftMs, () => this.end(reason));
    timer.unref();
    return timer;
  }
}
