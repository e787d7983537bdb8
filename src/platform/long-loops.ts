/** Loops over many items that yield to the scheduler, as `bulk` work. */
import type { Scheduler } from "./scheduler.ts";

/** Passes items on, and yields after each. The time to produce and to consume an item counts. */
export async function* paced<T>(
  items: Iterable<T> | AsyncIterable<T>,
  scheduler: Scheduler,
  client: string,
): AsyncGenerator<T, void> {
  for await (const item of items) {
    yield item;
    await scheduler.yield("bulk", client);
  }
}

/**
 * The number of operations that run at the same time. Each needs a file or a stream, and those of
 * one batch share their syncs of the disk.
 */
const BATCH_SIZE = 64;

/**
 * Runs an operation for each item, a limited number at a time.
 *
 * @throws the first error, after all started operations have ended. Starts no further ones then.
 */
export async function runInBatches<T>(
  scheduler: Scheduler,
  items: readonly T[],
  run: (item: T) => Promise<void>,
): Promise<void> {
  let failure: { readonly error: unknown } | undefined;
  // Handled at once: a rejection without a handler would end the process.
  const failed = (error: unknown): void => void (failure ??= { error });
  for (let start = 0; start < items.length; start += BATCH_SIZE) {
    if (start > 0) await scheduler.wait("bulk", "batches");
    const batch = items.slice(start, start + BATCH_SIZE);
    await Promise.all(batch.map((item) => run(item).catch(failed)));
    if (failure !== undefined) throw failure.error;
  }
}
