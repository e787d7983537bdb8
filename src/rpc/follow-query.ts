/** Repeats a blocking query, with growing pauses while it fails. */
import { pause, type Clock } from "../platform/index.ts";

const RETRY_MS = 1000;
const RETRY_MAX_MS = 30_000;

export interface FollowedQuery {
  /** Waits for a result with a greater index, and returns its index. The first call gets 0. */
  readonly read: (minIndex: number) => Promise<number>;
  readonly onError: (error: unknown) => void;
}

/** Resolves when `signal` aborts. */
export async function followQuery(
  clock: Clock,
  signal: AbortSignal,
  { read, onError }: FollowedQuery,
): Promise<void> {
  let index = 0;
  let retryMs = RETRY_MS;
  while (!signal.aborted) {
    try {
      index = await read(index);
      retryMs = RETRY_MS;
    } catch (error) {
      if (signal.aborted) return;
      onError(error);
      await pause(clock, retryMs, signal);
      retryMs = Math.min(2 * retryMs, RETRY_MAX_MS);
    }
  }
}
