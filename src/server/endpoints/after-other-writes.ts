/** Queues of the leader, for writes that replace records which it has read and checked before. */
import { yieldToEvents } from "../../platform/index.ts";
import type { Store } from "../state/index.ts";
import type { EndpointContext } from "./handler.ts";

/** A refused write does not wait for Raft, so hundreds of them would run without a pause. */
const YIELD_AFTER_MS = 30;

/** `mesh` is for all config entries and intentions, which depend on each other. The others are for the record with an ID. */
type QueueName = "mesh" | `${"acl" | "query"} ${string}`;

/** The last write of each queue. It resolves with the milliseconds that writes have taken since the last pause. */
const lastWrites = new WeakMap<Store, Map<QueueName, Promise<number>>>();

/** Runs `write` after all earlier ones of its queue. */
export function afterOtherWrites<T>(
  { store, platform: { clock } }: Pick<EndpointContext, "store" | "platform">,
  queue: QueueName,
  write: () => T | Promise<T>,
): Promise<T> {
  const queues = lastWrites.get(store) ?? new Map<QueueName, Promise<number>>();
  lastWrites.set(store, queues);
  return new Promise((resolve, reject) => {
    const run = async (earlierMs: number): Promise<number> => {
      const startedAt = clock.now();
      try {
        resolve(await write());
      } catch (error) {
        reject(error);
      }
      const usedMs = earlierMs + clock.now() - startedAt;
      const mustYield = usedMs >= YIELD_AFTER_MS;
      if (mustYield) await yieldToEvents(clock);
      // The queue `mesh` keeps its used time while it is empty.
      if (queue !== "mesh" && queues.get(queue) === last) queues.delete(queue);
      return mustYield ? 0 : usedMs;
    };
    const last = (queues.get(queue) ?? Promise.resolve(0)).then(run);
    queues.set(queue, last);
  });
}
