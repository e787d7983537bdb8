/**
 * Suspicion timeouts: the time that a suspect has to refute (memberlist: suspicion.go).
 *
 * Source: Lifeguard (Dadgar, Phillips, Currey; arXiv:1707.00788), "LHA-Suspicion": the timeout
 * starts long, and gets shorter as other members confirm the suspicion. So one slow member cannot
 * evict a healthy one, and a failed member is detected as fast as in SWIM.
 */
import { strict as assert } from "node:assert";
import type { Instant } from "../platform/index.ts";

interface SuspicionTiming {
  /** The number of members that confirmed the suspicion after the first one, each counted once. */
  readonly confirmations: number;
  /** Number of confirmations at which the timeout is `minMs`. */
  readonly expected: number;
  readonly minMs: number;
  readonly maxMs: number;
}

/**
 * Returns the timeout, which falls from `maxMs` to `minMs` on a log curve:
 *
 *     minMs 2000, maxMs 30000, expected 3:  confirmations 0 ▶ 30000, 1 ▶ 16000, 2 ▶ 7810, 3 ▶ 2000
 *
 * @returns whole milliseconds since the first suspicion
 * @throws {AssertionError} when `expected < 1` or `minMs > maxMs`: a bug in the caller
 */
export function suspicionTimeoutMs({
  confirmations,
  expected,
  minMs,
  maxMs,
}: SuspicionTiming): number {
  assert(expected >= 1 && minMs <= maxMs, "invalid suspicion timing");
  const progress = Math.log(confirmations + 1) / Math.log(expected + 1);
  return Math.max(minMs, Math.floor(maxMs - progress * (maxMs - minMs)));
}

/** Returns SWIM's timeout: a suspicion reaches every member, and the refutation comes back. */
export function suspicionMinMs(options: {
  readonly mult: number;
  readonly memberCount: number;
  readonly probeIntervalMs: number;
}): number {
  const { mult, memberCount, probeIntervalMs } = options;
  const scaleThousandths = Math.trunc(Math.max(1, Math.log10(Math.max(1, memberCount))) * 1000);
  return (mult * scaleThousandths * probeIntervalMs) / 1000;
}

export interface SuspicionSettings {
  readonly suspicionMult: number;
  readonly suspicionMaxTimeoutMult: number;
  readonly probeIntervalMs: number;
}

export class Suspicion {
  readonly #since: Instant;
  readonly #minMs: number;
  readonly #maxMs: number;
  /**
   * The number of confirmations that bring the timeout down to its minimum. It is 0 if there are
   * too few members to confirm, and the shortest timeout then applies at once.
   */
  readonly expected: number;
  /** Names of the members that suspect this one, the first included. */
  readonly #suspectedBy: string[];
  #dueAt: Instant;

  constructor(by: string, memberCount: number, settings: SuspicionSettings, now: Instant) {
    const { suspicionMult, suspicionMaxTimeoutMult, probeIntervalMs } = settings;
    const expected = suspicionMult - 2;
    // Neither the suspect nor this node can confirm, so only `memberCount - 2` members can.
    this.expected = memberCount - 2 < expected ? 0 : expected;
    this.#minMs = suspicionMinMs({ mult: suspicionMult, memberCount, probeIntervalMs });
    this.#maxMs = suspicionMaxTimeoutMult * this.#minMs;
    this.#since = now;
    this.#suspectedBy = [by];
    this.#dueAt = this.#deadline();
  }

  /** Number of members that confirmed the suspicion. */
  get confirmationCount(): number {
    return this.#suspectedBy.length - 1;
  }

  get dueAt(): Instant {
    return this.#dueAt;
  }

  /**
   * Records that another member suspects this one too, which shortens the timeout.
   *
   * @returns whether the confirmation counts, and is to be gossiped
   */
  confirm(by: string): boolean {
    if (this.confirmationCount >= this.expected || this.#suspectedBy.includes(by)) return false;
    this.#suspectedBy.push(by);
    this.#dueAt = this.#deadline();
    return true;
  }

  #deadline(): Instant {
    return (this.#since + this.#timeoutMs()) as Instant;
  }

  #timeoutMs(): number {
    if (this.expected < 1) return this.#minMs;
    return suspicionTimeoutMs({
      confirmations: this.confirmationCount,
      expected: this.expected,
      minMs: this.#minMs,
      maxMs: this.#maxMs,
    });
  }
}

interface HeapEntry {
  readonly suspicion: Suspicion;
  index: number;
}

/**
 * The suspicions of all members, as a binary heap by deadline. Each entry knows its index, as most
 * suspicions are refuted before they expire. A large cluster on a lossy network has thousands, and
 * removes hundreds per second.
 */
export class SuspicionQueue {
  readonly #byName = new Map<string, HeapEntry>();
  readonly #heap: HeapEntry[] = [];

  /** When the next suspicion times out. Undefined if no member is suspect. */
  get nextDueAt(): Instant | undefined {
    return this.#heap[0]?.suspicion.dueAt;
  }

  /** Returns the suspicions that have timed out by `now`, oldest first. */
  dueBy(now: Instant): (readonly [name: string, suspicion: Suspicion])[] {
    const due: [string, Suspicion][] = [];
    for (const [name, { suspicion }] of this.#byName) {
      if (suspicion.dueAt <= now) due.push([name, suspicion]);
    }
    return due;
  }

  add(name: string, suspicion: Suspicion): void {
    this.delete(name);
    const added = { suspicion, index: this.#heap.length };
    this.#byName.set(name, added);
    this.#heap.push(added);
    this.#rise(added);
  }

  delete(name: string): void {
    const removed = this.#byName.get(name);
    if (removed === undefined) return;
    this.#byName.delete(name);
    const last = this.#heap.pop();
    if (last === undefined || last === removed) return;
    this.#put(last, removed.index);
    this.#rise(last);
    this.#sink(last);
  }

  /**
   * Records that the member `by` confirms the suspicion of the member `name`.
   *
   * @returns whether the confirmation counts, and is to be gossiped
   */
  confirm(name: string, by: string): boolean {
    const entry = this.#byName.get(name);
    if (entry?.suspicion.confirm(by) !== true) return false;
    // A confirmation makes the deadline earlier, so the entry moves up in the heap.
    this.#rise(entry);
    return true;
  }

  #rise(entry: HeapEntry): void {
    while (entry.index > 0) {
      const parent = this.#heap[(entry.index - 1) >>> 1] as HeapEntry;
      if (parent.suspicion.dueAt <= entry.suspicion.dueAt) return;
      this.#swap(entry, parent);
    }
  }

  #sink(entry: HeapEntry): void {
    for (;;) {
      const left = this.#heap[2 * entry.index + 1];
      const right = this.#heap[2 * entry.index + 2];
      if (left === undefined) return;
      const isRight = right !== undefined && right.suspicion.dueAt < left.suspicion.dueAt;
      const child = isRight ? right : left;
      if (entry.suspicion.dueAt <= child.suspicion.dueAt) return;
      this.#swap(entry, child);
    }
  }

  #swap(entry: HeapEntry, other: HeapEntry): void {
    const { index } = entry;
    this.#put(entry, other.index);
    this.#put(other, index);
  }

  #put(entry: HeapEntry, index: number): void {
    this.#heap[index] = entry;
    entry.index = index;
  }
}
