/** Queues of the leader, for writes that replace records which it has read and checked before. */
import type { Store } from "../state/index.ts";
import type { EndpointContext } from "./handler.ts";

/**
 * `mesh` is for all config entries and intentions, which depend on each other. The others are for
 * the record with an ID.
 */
type QueueName = "mesh" | `${"acl" | "query"} ${string}`;

/** The last write of each queue. */
const lastWrites = new WeakMap<Store, Map<QueueName, Promise<void>>>();

/** Runs `write` after all earlier ones of its queue. */
export function afterOtherWrites<T>(
  { store, platform: { scheduler } }: Pick<EndpointContext, "store" | "platform">,
  queue: QueueName,
  write: () => T | Promise<T>,
): Promise<T> {
  const queues = lastWrites.get(store) ?? new Map<QueueName, Promise<void>>();
  lastWrites.set(store, queues);
  // A refused write does not wait for Raft, so hundreds of them would run without a pause.
  const turn = queues.get(queue)?.then(() => scheduler.wait("normal", "queued writes"));
  const result = (turn ?? Promise.resolve()).then(write);
  const finish = (): void => {
    if (queues.get(queue) === last) queues.delete(queue);
  };
  const last = result.then(finish, finish);
  queues.set(queue, last);
  return result;
}
