/**
 * The queue of broadcasts, each sent a limited number of times (memberlist: queue.go; SWIM §4.1,
 * "infection style").
 *
 * A packet is filled with the messages that were sent least often; among these the largest that
 * fit, then the newest. A message with a key replaces the previous one with the same key.
 *
 * Messages are grouped into tiers by transmit count, so that filling a packet is cheap however many
 * are queued: on a lossy network that may be one per member of a large cluster.
 */
import { lowerBound } from "../collections/index.ts";

export interface Transmission {
  /** A key by which a later message replaces this one in the queue. */
  readonly key?: string;
  /** Called once, when the message has reached its transmit limit, was replaced, or was dropped. */
  readonly onDone?: () => void;
}
export interface Take {
  /** Bytes that each message costs in addition to its length. */
  readonly overheadBytes: number;
  /** The space for all messages together, including the overhead of each. */
  readonly limitBytes: number;
  /**
   * The number of transmissions after which a message leaves the queue. Every message is sent at
   * least once.
   */
  readonly transmitLimit: number;
  readonly maxMessages?: number;
}

export class TransmitQueue {
  readonly #maxMessages: number;
  /** The queued messages in tiers. The tier at index n has the messages that were sent n times. */
  readonly #tiers: TransmitTier[] = [];
  readonly #byKey = new Map<string, QueuedMessage>();
  #length = 0;
  #lastId = 0;

  constructor(options: { readonly maxMessages: number }) {
    this.#maxMessages = options.maxMessages;
  }

  get length(): number {
    return this.#length;
  }

  add(message: Uint8Array, transmission: Transmission = {}): void {
    const { key, onDone } = transmission;
    this.#lastId += 1;
    const entry: QueuedMessage = { message, id: this.#lastId, key, onDone, transmitCount: 0 };
    const outdated = key === undefined ? undefined : this.#byKey.get(key);
    if (outdated !== undefined) this.#remove(outdated);
    if (key !== undefined) this.#byKey.set(key, entry);
    this.#insert(entry);
    outdated?.onDone?.();
    this.prune(this.#maxMessages);
  }

  /** Returns messages for one packet, and increments their transmit counts. */
  take(options: Take): Uint8Array[] {
    const { overheadBytes, limitBytes, transmitLimit, maxMessages = Infinity } = options;
    const taken: QueuedMessage[] = [];
    let restBytes = limitBytes;
    for (const tier of this.#tiers) {
      if (restBytes <= overheadBytes || taken.length >= maxMessages) break;
      const found = tier.take({
        overheadBytes,
        restBytes,
        maxMessages: maxMessages - taken.length,
      });
      for (const entry of found) {
        restBytes -= entry.message.length + overheadBytes;
        taken.push(entry);
      }
    }
    this.#length -= taken.length;
    // Insert the oldest message first, so that most are simply appended to the next tier.
    for (const entry of taken.toReversed()) {
      entry.transmitCount += 1;
      if (entry.transmitCount < transmitLimit) this.#insert(entry);
      else this.#removeKey(entry);
    }
    // Call the callbacks last, because they may add messages.
    for (const { transmitCount, onDone } of taken) {
      if (transmitCount >= transmitLimit) onDone?.();
    }
    return taken.map(({ message }) => message);
  }

  /**
   * Drops messages until at most `max` are left: the most transmitted first, then the shortest,
   * then the oldest.
   */
  prune(max: number): void {
    for (let i = this.#tiers.length - 1; i >= 0 && this.#length > max;) {
      const entry = this.#tiers[i]?.dropLast();
      if (entry === undefined) {
        i -= 1;
        continue;
      }
      this.#length -= 1;
      this.#removeKey(entry);
      entry.onDone?.();
    }
  }

  #insert(entry: QueuedMessage): void {
    while (this.#tiers.length <= entry.transmitCount) this.#tiers.push(new TransmitTier());
    this.#tiers[entry.transmitCount]?.insert(entry);
    this.#length += 1;
  }

  #remove(entry: QueuedMessage): void {
    this.#tiers[entry.transmitCount]?.remove(entry);
    this.#length -= 1;
  }

  #removeKey(entry: QueuedMessage): void {
    const { key } = entry;
    if (key !== undefined && this.#byKey.get(key) === entry) this.#byKey.delete(key);
  }
}

/**
 * Returns the transmit limit for `n` known members, this node included (SWIM §4.1; memberlist:
 * util.go).
 */
export function retransmitLimit(mult: number, n: number): number {
  return mult * Math.ceil(Math.log10(n + 1));
}

interface QueuedMessage {
  readonly message: Uint8Array;
  /** Increases: newer messages have higher IDs. */
  readonly id: number;
  readonly key: string | undefined;
  readonly onDone: (() => void) | undefined;
  transmitCount: number;
}

interface FreeSpace {
  /** Bytes that each message costs in addition to its length. */
  readonly overheadBytes: number;
  readonly restBytes: number;
  readonly maxMessages: number;
}

/**
 * Messages with the same transmit count, grouped by length: most broadcasts have one of a few
 * lengths. The next message is found without a search, and lengths that do not fit are skipped.
 */
class TransmitTier {
  /**
   * The messages of this tier, by their length. Each list has at least one message, the oldest
   * first.
   */
  readonly #byLength = new Map<number, QueuedMessage[]>();
  /** The keys of `#byLength`, longest first. */
  readonly #lengths: number[] = [];

  insert(entry: QueuedMessage): void {
    const { length } = entry.message;
    const list = this.#byLength.get(length);
    if (list !== undefined) {
      // Most messages are new, and are appended.
      if ((list.at(-1)?.id ?? 0) < entry.id) list.push(entry);
      else list.splice(indexOfId(list, entry.id), 0, entry);
      return;
    }
    this.#byLength.set(length, [entry]);
    this.#lengths.splice(this.#indexOfLength(length), 0, length);
  }

  remove(entry: QueuedMessage): void {
    const { length } = entry.message;
    const list = this.#byLength.get(length) ?? [];
    list.splice(indexOfId(list, entry.id), 1);
    if (list.length === 0) this.#removeLength(length);
  }

  take({ overheadBytes, restBytes, maxMessages }: FreeSpace): QueuedMessage[] {
    const taken: QueuedMessage[] = [];
    let left = restBytes;
    let i = this.#indexOfLength(left - overheadBytes);
    while (i < this.#lengths.length && taken.length < maxMessages) {
      const length = this.#lengths[i] ?? 0;
      const costBytes = length + overheadBytes;
      const list = this.#byLength.get(length) ?? [];
      while (list.length > 0 && costBytes <= left && taken.length < maxMessages) {
        taken.push(list.pop() as QueuedMessage);
        left -= costBytes;
      }
      if (list.length === 0) this.#removeLength(length);
      else i += 1;
    }
    return taken;
  }

  /** Removes the shortest message, of several the oldest. */
  dropLast(): QueuedMessage | undefined {
    const length = this.#lengths.at(-1);
    if (length === undefined) return undefined;
    const list = this.#byLength.get(length) ?? [];
    const dropped = list.shift();
    if (list.length === 0) this.#removeLength(length);
    return dropped;
  }

  #removeLength(length: number): void {
    this.#byLength.delete(length);
    this.#lengths.splice(this.#indexOfLength(length), 1);
  }

  /** Returns the index of the first length that is not greater than `length`. */
  #indexOfLength(length: number): number {
    return lowerBound(this.#lengths, (other) => other > length);
  }
}

/**
 * Returns the position of an ID in a sorted list. It searches from the end with doubling steps,
 * because a list can have thousands of messages, and most IDs are recent.
 */
function indexOfId(list: readonly QueuedMessage[], id: number): number {
  const isBefore = (other: QueuedMessage): boolean => other.id < id;
  let end = list.length;
  for (let stride = 1; end > 0; stride *= 2) {
    const start = Math.max(0, end - stride);
    if (isBefore(list[start] as QueuedMessage)) return lowerBound(list, isBefore, start + 1, end);
    end = start;
  }
  return 0;
}
