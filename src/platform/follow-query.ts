/** The loop of a blocking query. It owns the index, its reset, and the pause after errors. */
import type { Clock } from "./platform.ts";
import { backoffMs, pause } from "./timers.ts";

export interface FollowedQuery {
  /** Waits for a result with a greater index, and returns its index. With 0, it does not wait. */
  readonly read: (minIndex: number) => Promise<number>;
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
 */
export async function followQuery(
  clock: Clock,
  signal: AbortSignal,
  { read, onError, retryMs = backoffMs, gapMs, firstIndex = 0, waitsAfterError }: FollowedQuery,
): Promise<void> {
  let minIndex = firstIndex;
  let failureCount = 0;

  while (!signal.aborted) {
    try {
      const index = await read(minIndex);
      // A lower index means that the servers have restored a snapshot. Start again from 0.
      minIndex = index < minIndex ? 0 : index;
      failureCount = 0;
      if (gapMs !== undefined) await pause(clock, gapMs, signal);
    } catch (error) {
      if (signal.aborted) return;
      if (waitsAfterError !== true) minIndex = 0;
      failureCount += 1;
      onError(error, failureCount);
      await pause(clock, retryMs(failureCount), signal);
    }
  }
}
