/**
 * Deduplicates messages: a ring with one slot for each Lamport time modulo 512 (serf: serf.go).
 * Messages older than the ring are treated as seen.
 *
 *     slot      0         1         …    511
 *             512: a,b   513: c         511: d      a later time replaces an earlier one
 *
 * Messages have the same time if their senders had not seen each other's. When the ring exceeds its
 * weight limit, the oldest times are dropped and treated as old. So memory is bounded, and no
 * message is delivered twice.
 */
import type { LamportClock } from "./lamport-clock.ts";

export const RING_SLOTS = 512;
/** Maximum number of messages with the same time, as each new one is compared with all of them. */
export const MESSAGES_PER_TIME_MAX = 256;

/**
 * The result of adding a message. `full` means that the slot of its time has
 * `MESSAGES_PER_TIME_MAX` messages, so a new one cannot be distinguished from a repeated one.
 */
type AddResult = "new" | "seen" | "old" | "full";

interface Slot<T> {
  readonly LTime: number;
  readonly messages: readonly T[];
}

interface RecentMessagesOptions<T> {
  readonly clock: LamportClock;
  readonly isSame: (one: T, other: T) => boolean;
  readonly weightOf: (message: T) => number;
  readonly weightMax: number;
}

interface FillingSlot<T> extends Slot<T> {
  readonly messages: T[];
  weight: number;
}

export class RecentMessages<T> {
  readonly #options: RecentMessagesOptions<T>;
  readonly #slots: (FillingSlot<T> | null)[];
  #minTime = 0;
  #weight = 0;

  constructor(options: RecentMessagesOptions<T>) {
    this.#options = options;
    this.#slots = Array.from({ length: RING_SLOTS }, () => null);
  }

  get slots(): readonly (Slot<T> | null)[] {
    return this.#slots;
  }

  /** Treats messages with an earlier time as old. */
  ignoreBefore(time: number): void {
    this.#minTime = Math.max(this.#minTime, time);
  }

  /**
   * Records the message and moves the clock past its time.
   *
   * @throws {RollcallError} `wire/malformed` for an implausible time
   */
  add(time: number, message: T): AddResult {
    const { clock, isSame } = this.#options;
    clock.witness(time);
    if (time < this.#minTime) return "old";
    if (clock.time > RING_SLOTS && time < clock.time - RING_SLOTS) return "old";
    const slot = this.#slotOf(time);
    if (slot.messages.some((other) => isSame(other, message))) return "seen";
    if (slot.messages.length >= MESSAGES_PER_TIME_MAX) return "full";
    this.#store(slot, message);
    return "new";
  }

  #slotOf(time: number): FillingSlot<T> {
    const index = time % RING_SLOTS;
    const existing = this.#slots[index];
    if (existing?.LTime === time) return existing;
    const slot: FillingSlot<T> = { LTime: time, messages: [], weight: 0 };
    this.#weight -= existing?.weight ?? 0;
    this.#slots[index] = slot;
    return slot;
  }

  #store(slot: FillingSlot<T>, message: T): void {
    const { weightOf, weightMax } = this.#options;
    const weight = weightOf(message);
    slot.messages.push(message);
    slot.weight += weight;
    this.#weight += weight;
    while (this.#weight > weightMax) this.#dropOldest();
  }

  #dropOldest(): void {
    let oldest: FillingSlot<T> | undefined;
    for (const slot of this.#slots) {
      if (slot !== null && slot.LTime < (oldest?.LTime ?? Infinity)) oldest = slot;
    }
    if (oldest === undefined) return;
    this.#weight -= oldest.weight;
    this.#slots[oldest.LTime % RING_SLOTS] = null;
    this.ignoreBefore(oldest.LTime + 1);
  }
}
