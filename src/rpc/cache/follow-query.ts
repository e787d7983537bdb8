/** Repeats a blocking query, with growing pauses while it fails. */
import { backoffMs, pause, type Clock } from "../../platform/index.ts";

export interface FollowedQuery {
  /** Waits for a result with a greater index, and returns its index. The first call gets 0. */
  readonly read: (minIndex: number) => Promise<number>;
  readonly onError: (error: unknown) => void;
}

/**
 * Runs a blocking query again and again, each time with the index of its last result. Resolves when
 * `signal` aborts.
 */
export async function followQuery(
  clock: Clock,
  signal: AbortSignal,
  { read, onError }: FollowedQuery,
): Promise<void> {
  let index = 0;
  let failureCount = 0;
  while (!signal.aborted) {
    try {
      index = await read(index);
      failureCount = 0;
    } catch (error) {
      if (signal.aborted) return;
      onError(error);
      failureCount += 1;
      await pause(clock, backoffMs(failureCount), signal);
    }
  }
}
