/**
 * Serf's broadcast queues. A packet takes intents first, then queries, then user events. No message
 * replaces another. A queue that is too long drops its most transmitted messages.
 */
import { retransmitLimit, TransmitQueue } from "../index.ts";
import type { Logger, Meter } from "../../platform/index.ts";

/** The names of the queues, in the order in which they fill a packet. */
const QUEUES = ["intent", "query", "event"] as const;
export type QueueName = (typeof QUEUES)[number];

const TITLES: Readonly<Record<QueueName, string>> = {
  intent: "Intent",
  query: "Query",
  event: "Event",
};

interface BroadcastQueuesOptions {
  readonly retransmitMult: number;
  readonly packetBytesMax: number;
  readonly queueDepthMax: number;
  readonly queueDepthMin: number;
  readonly queueDepthWarning: number;
  /** Number of known members, whatever their status. */
  readonly memberCount: () => number;
  readonly logger: Logger;
  readonly metrics: Meter;
  readonly onAdded?: () => void;
}

interface Queue {
  readonly messages: TransmitQueue;
  dropped: number;
}

export class BroadcastQueues {
  readonly #options: BroadcastQueuesOptions;
  readonly #queues: Readonly<Record<QueueName, Queue>> = {
    intent: newQueue(),
    query: newQueue(),
    event: newQueue(),
  };

  constructor(options: BroadcastQueuesOptions) {
    this.#options = options;
  }

  depth(name: QueueName): number {
    return this.#queues[name].messages.length;
  }

  /**
   * Queues a message for broadcasting. One that exceeds the packet size is dropped.
   *
   * @param onDone called when the message has reached its transmit limit or was dropped
   */
  add(name: QueueName, message: Uint8Array, onDone?: () => void): void {
    if (message.length > this.#options.packetBytesMax) {
      this.#options.logger.debug(
        `serf: ${message.length} bytes exceed the packet size; message dropped`,
      );
      onDone?.();
      return;
    }
    const queue = this.#queues[name];
    // A received message is a view, which would keep its whole packet in memory.
    queue.messages.add(new Uint8Array(message), onDone === undefined ? {} : { onDone });
    this.#options.onAdded?.();
    const excess = queue.messages.length - this.#depthMax();
    if (excess <= 0) return;
    queue.dropped += excess;
    queue.messages.prune(this.#depthMax());
  }

  /** Returns as many messages as fit, each with its overhead. */
  take(overheadBytes: number, limitBytes: number): readonly Uint8Array[] {
    const { retransmitMult, memberCount, metrics } = this.#options;
    const transmitLimit = retransmitLimit(retransmitMult, memberCount());
    const taken: Uint8Array[] = [];
    let restBytes = limitBytes;
    for (const name of QUEUES) {
      const { messages } = this.#queues[name];
      if (messages.length === 0) continue;
      for (const message of messages.take({
        overheadBytes,
        limitBytes: restBytes,
        transmitLimit,
      })) {
        restBytes -= message.length + overheadBytes;
        metrics.sample("serf.msgs.sent", message.length);
        taken.push(message);
      }
    }
    return taken;
  }

  /** Called periodically. Logs queues that are too long, and their dropped messages. */
  check(): void {
    const { queueDepthWarning, logger, metrics } = this.#options;
    for (const name of QUEUES) {
      const queue = this.#queues[name];
      const depth = queue.messages.length;
      metrics.sample(`serf.queue.${TITLES[name]}`, depth);
      if (depth >= queueDepthWarning) logger.warn(`serf: ${TITLES[name]} queue depth: ${depth}`);
      if (queue.dropped === 0) continue;
      const limit = this.#depthMax();
      logger.warn(
        `serf: ${TITLES[name]} queue exceeded limit (${limit}), dropped ${queue.dropped}`,
      );
      queue.dropped = 0;
    }
  }

  #depthMax(): number {
    const { queueDepthMin, queueDepthMax, memberCount } = this.#options;
    return queueDepthMin > 0 ? Math.max(queueDepthMin, 2 * memberCount()) : queueDepthMax;
  }
}

/**
 * Returns an empty queue without a limit of its own. `add` enforces the limit, which depends on the
 * number of members.
 */
function newQueue(): Queue {
  return { messages: new TransmitQueue({ maxMessages: Number.POSITIVE_INFINITY }), dropped: 0 };
}
