/**
 * Tries several targets so that a silent one does not hold up the others (RFC 8305 §5). An attempt
 * starts when the previous one has failed, or beside it when it has been pending for a short time.
 *
 * Attempts can overlap, so use these functions only for connecting, and for requests that may be
 * repeated. `test/sim/failover/` checks the delay of each caller.
 */
import type { Clock } from "./platform.ts";
import { waitAtMost } from "./timers.ts";

/** The default time between the starts of two attempts. Go's dialer uses it too. */
export const STAGGER_MS = 300;
/** The same time for attempts with several round trips, or across a link between datacenters. */
export const LONG_STAGGER_MS = 1000;

interface StaggerOptions {
  readonly clock: Clock;
  readonly signal?: AbortSignal | undefined;
}

interface RaceOptions<Target, Result> extends StaggerOptions {
  /** Returns the time after which the attempt at a target no longer delays the next one. */
  readonly staggerMs?: (target: Target) => number;
  /** Releases the result of an attempt that has succeeded too late. */
  readonly discard?: (result: Result) => void;
}

/** Makes one attempt. Its signal aborts when the result is no longer needed. */
type Attempt<Target, Result> = (target: Target, signal: AbortSignal) => Promise<Result>;

/**
 * Returns the result of the first attempt that succeeds, and aborts the others.
 *
 * @param targets while an attempt is pending, an iterator that has ended is asked again
 * @throws {AggregateError} with the errors in the order of the targets, if all attempts fail; the
 *   signal's reason
 */
export function firstSuccess<Target, Result>(
  targets: Iterable<Target>,
  attempt: Attempt<Target, Result>,
  { clock, signal, staggerMs, discard }: RaceOptions<Target, Result>,
): Promise<Result> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const untried = targets[Symbol.iterator]();
    const pending = new Set<AbortController>();
    const errors: unknown[] = [];
    let timer: Disposable | undefined;

    const finish = (reason?: unknown): void => {
      timer?.[Symbol.dispose]();
      signal?.removeEventListener("abort", onAbort);
      for (const canceler of pending) canceler.abort(reason);
      pending.clear();
    };
    const fail = (error: unknown): void => {
      finish(error);
      reject(error);
    };
    const onAbort = (): void => fail(signal?.reason);

    const start = async (target: Target): Promise<void> => {
      const canceler = new AbortController();
      const position = errors.push(undefined) - 1;
      pending.add(canceler);
      const delayMs = staggerMs?.(target) ?? STAGGER_MS;
      try {
        const running = attempt(target, canceler.signal);
        if (pending.has(canceler)) timer = clock.after(delayMs, startNext);
        const result = await running;
        if (!pending.delete(canceler)) return discard?.(result);
        finish();
        resolve(result);
      } catch (error) {
        if (!pending.delete(canceler)) return;
        errors[position] = error;
        // The failure of an earlier attempt does not shorten the time of the latest one.
        if (position === errors.length - 1 || pending.size === 0) startNext();
      }
    };
    function startNext(): void {
      timer?.[Symbol.dispose]();
      const next = untried.next();
      if (next.done !== true) void start(next.value);
      else if (pending.size === 0) fail(new AggregateError(errors, "all attempts have failed"));
      else timer = clock.after(STAGGER_MS, startNext);
    }

    signal?.addEventListener("abort", onAbort);
    startNext();
  });
}

interface ConnectOptions<Target, Connection> extends StaggerOptions {
  readonly discard: (connection: Connection) => void;
  /** Reports a target to which no connection was possible. */
  readonly onFailure: (target: Target, error: unknown) => void;
}

/**
 * Yields a connection to one target after the other, the fastest first. Only the connecting
 * overlaps, so the caller can send a write. The caller owns each connection, and leaves the loop
 * when a target has served it.
 *
 * @throws the signal's reason
 */
export async function* connectInTurn<Target, Connection>(
  targets: readonly Target[],
  connect: Attempt<Target, Connection>,
  { onFailure, discard, ...options }: ConnectOptions<Target, Connection>,
): AsyncGenerator<readonly [Target, Connection], void> {
  // A target can be listed several times, so each place in the list gets an object of its own.
  const left = new Set(targets.map((target) => ({ target })));
  while (left.size > 0) {
    const winner = await firstSuccess(
      [...left],
      async (place, signal) => {
        // If this attempt loses the race, its target comes last in the next one.
        left.delete(place);
        left.add(place);
        try {
          return { place, connection: await connect(place.target, signal) };
        } catch (error) {
          if (!signal.aborted && left.delete(place)) onFailure(place.target, error);
          throw error;
        }
      },
      { ...options, staggerMs: () => LONG_STAGGER_MS, discard: (late) => discard(late.connection) },
    ).catch(() => options.signal?.throwIfAborted());
    if (!winner) return;

    left.delete(winner.place);
    yield [winner.place.target, winner.connection];
  }
}

/**
 * Makes an attempt at every target, and returns the results in the order of the targets. An attempt
 * that ends within `STAGGER_MS` overlaps with no later one.
 *
 * @throws the signal's reason, or the error of the first attempt that fails, when all have ended
 */
export async function attemptAll<Target, Result>(
  targets: readonly Target[],
  attempt: (target: Target) => Promise<Result>,
  { clock, signal }: StaggerOptions,
): Promise<readonly Result[]> {
  const attempts: Promise<Result>[] = [];
  for (const target of targets) {
    if (signal?.aborted) break;
    const started = attempt(target);
    attempts.push(started);
    await waitAtMost(clock, STAGGER_MS, started.then(ignore, ignore));
  }

  await Promise.allSettled(attempts);
  signal?.throwIfAborted();
  return Promise.all(attempts);
}

const ignore = (): void => {};
