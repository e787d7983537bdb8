/**
 * Measures the heap, because the sizes in the memory budget are estimates, and small requests have
 * no account. While the heap is nearly full after a full collection, the agent keeps its caches
 * empty and refuses new work. Model: the overload manager of Envoy.
 */
import {
  everyAligned,
  type Clock,
  type Host,
  type Instant,
  type Logger,
} from "../platform/index.ts";
import { LimitError } from "./limit-log.ts";
import type { MemoryBudget } from "./memory-budget.ts";

const INTERVAL_MS = 1000;
const FULL_RATIO = 0.9;
/**
 * The pause after a forced garbage collection, as a multiple of its duration. A collection blocks
 * the event loop, for a second with each gigabyte.
 */
const PAUSE_FACTOR = 20;

interface HeapMonitorOptions {
  readonly clock: Clock;
  readonly host: Pick<Host, "memoryLimitBytes" | "heapBytes" | "collectGarbage">;
  readonly logger: Logger;
  readonly memory: MemoryBudget;
}

export function monitorHeap({ clock, host, logger, memory }: HeapMonitorOptions): Disposable {
  const isNearLimit = (): boolean => host.heapBytes() > FULL_RATIO * host.memoryLimitBytes;
  let nextCollectionAt = clock.now();

  const isFull = (): boolean => {
    if (!isNearLimit()) return false;
    const startedAt = clock.now();
    if (startedAt < nextCollectionAt) return memory.isHeapFull;
    host.collectGarbage();
    nextCollectionAt = (startedAt + PAUSE_FACTOR * (clock.now() - startedAt)) as Instant;
    if (!isNearLimit()) return false;
    memory.clearCaches();
    return true;
  };

  const check = (): void => {
    const wasFull = memory.isHeapFull;
    memory.isHeapFull = isFull();
    if (memory.isHeapFull === wasFull) return;
    for (const listener of memory.heapListeners) listener();
    const fields = { used_bytes: host.heapBytes(), limit_bytes: host.memoryLimitBytes };
    if (wasFull) logger.info("Memory is available again; accepting requests", fields);
    else {
      logger.error("Memory is nearly full; refusing requests. Delete data, or add memory", fields);
    }
  };

  return everyAligned(clock, INTERVAL_MS, check);
}

/** Returns the error of a request that is refused while `MemoryBudget.isHeapFull`. */
export const heapFull = (): LimitError =>
  new LimitError("heap", "This agent's memory is nearly full. Delete data, or retry later.");
