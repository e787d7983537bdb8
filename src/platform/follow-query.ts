/** The loop of a blocking query. It owns the index, its reset, and the pause after errors. */
import type { Clock } from "./platform.ts";
import { backoffMs, pause } from "./timers.ts";

/** The index of a result, alone or with what `onResult` needs. */
type Indexed = number | { readonly index: number };

export interface FollowedQuery<Result extends Indexed> {
  /**
   * Waits for a result with a greater index. With 0, it does not wait. Whatever it throws counts as
   * a failed query.
   */
  readonly read: (minIndex: number) => Promise<Result>;
  /** Handles a result before the next query. An error here is a bug, so it is not retried. */
  readonly onResult?: (result: Result) => Promise<void> | void;
  /** @param failureCount the number of failures in a row, from 1 */
  readonly onError: (error: unknown, failureCount: number) => void;
  /** Returns the pause after a failure. By default, it doubles from one second to 30. */
  readonly retryMs?: (failureCount: number) => number;
  /** The pause after a result, which combines a burst of changes. Default: none. */
  readonly gapMs?: number;
  /** The index of a result that the caller already has. Default: 0. */
  readonly firstIndex?: number;
  /**
   * Whether the query after a failure waits for a change too, which saves handling the same result
   * again. By default it does not wait, and so shows at once that the servers are back.
   */
  readonly waitsAfterError?: boolean;
}

/**
 * Runs a blocking query again and again, each time with the index of its last result. Resolves when
 * `signal` aborts.
 *
 * @throws the error of `onResult` or `onError`
 */
export async function followQuery<Result extends Indexed>(
  clock: Clock,
  signal: AbortSignal,
  query: FollowedQuery<Result>,
): Promise<void> {
  const { read, onResult, onError, retryMs = backoffMs, gapMs, waitsAfterError } = query;
  let minIndex = query.firstIndex ?? 0;
  let failureCount = 0;

  while (!signal.aborted) {
    let result: Result;
    try {
      result = await read(minIndex);
    } catch (error) {
      if (signal.aborted) return;
      if (waitsAfterError !== true) minIndex = 0;
      failureCount += 1;
      onError(error, failureCount);
      await pause(clock, retryMs(failureCount), signal);
      continue;
    }
    if (signal.aborted) return;

    const index = typeof result === "number" ? result : result.index;
    // A lower index means that the servers have restored a snapshot. Start again from 0.
    minIndex = index < minIndex ? 0 : index;
    failureCount = 0;
    if (onResult !== undefined) await onResult(result);
    if (gapMs !== undefined) await pause(clock, gapMs, signal);
  }
}
