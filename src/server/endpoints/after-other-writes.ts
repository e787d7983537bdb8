/** Queues of the leader, for writes that replace records which it has read and checked before. */
import { oncePer } from "../../model/index.ts";
import { SerialQueues } from "../../platform/index.ts";
import type { EndpointContext } from "./handler.ts";

/**
 * The name of a queue of writes. `mesh` is for all config entries and intentions, which depend on
 * each other. The others are each for the record with one ID.
 */
type QueueName = "mesh" | `${"acl" | "query"} ${string}`;

const queuesOf = oncePer(() => new SerialQueues<QueueName>());

/** Runs `write` after all earlier ones of its queue. */
export function afterOtherWrites<T>(
  { store, platform: { scheduler } }: Pick<EndpointContext, "store" | "platform">,
  queue: QueueName,
  write: () => T | Promise<T>,
): Promise<T> {
  const queues = queuesOf(store);
  const isBehindOthers = queues.has(queue);
  return queues.run(queue, async () => {
    // A refused write does not wait for Raft, so hundreds of them would run without a pause.
    if (isBehindOthers) await scheduler.wait("normal", "queued writes");
    return await write();
  });
}
