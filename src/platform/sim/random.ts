/**
 * A seeded random generator: sfc32 from PractRand (C. Doty-Humphrey), with a 128-bit state and a
 * period of at least 2^32.
 *
 * The initial state is a hash of the stream's path: the seed, then the label and count of each
 * fork. It does not depend on the parent's state, so the draws of one component do not affect the
 * others.
 */
import { strict as assert } from "node:assert";
import { createHash } from "node:crypto";
import type { Random } from "../platform.ts";

export class SimRandom implements Random {
  readonly #path: string;
  readonly #forkCounts = new Map<string, number>();
  /** The words a, b, c and the counter. */
  readonly #state: Int32Array<ArrayBuffer>;

  constructor(seed: number | string) {
    this.#path = String(seed);
    const hash = createHash("sha256").update(this.#path).digest();
    this.#state = Int32Array.from([0, 4, 8, 12], (at) => hash.readInt32LE(at));
  }

  float(): number {
    const high = this.uint32() >>> 5;
    const low = this.uint32() >>> 6;
    return (high * 2 ** 26 + low) / 2 ** 53;
  }

  bytes(count: number): Uint8Array {
    assert(Number.isSafeInteger(count) && count >= 0, "count is not a non-negative integer");
    const bytes = new Uint8Array(count);
    for (let at = 0; at < count; at += 4) {
      const word = this.uint32();
      for (let i = 0; i < 4 && at + i < count; i += 1) bytes[at + i] = word >>> (8 * i);
    }
    return bytes;
  }

  fork(label: string): SimRandom {
    const count = (this.#forkCounts.get(label) ?? 0) + 1;
    this.#forkCounts.set(label, count);
    return new SimRandom(`${this.#path}/${encodeURIComponent(label)}#${count}`);
  }

  uint32(): number {
    const state = this.#state;
    // Destructuring would use the array's iterator, which is slow.
    const a = state[0] ?? 0;
    const b = state[1] ?? 0;
    const c = state[2] ?? 0;
    const counter = state[3] ?? 0;
    const drawn = (a + b + counter) | 0;
    state[0] = b ^ (b >>> 9);
    state[1] = (c + (c << 3)) | 0;
    state[2] = (((c << 21) | (c >>> 11)) + drawn) | 0;
    state[3] = (counter + 1) | 0;
    return drawn >>> 0;
  }

  /** Returns a uniform integer from `min` to `max`, inclusive. */
  between(min: number, max: number): number {
    assert(min <= max, "min is greater than max");
    return min + Math.floor(this.float() * (max - min + 1));
  }

  chance(ratio: number): boolean {
    return this.float() < ratio;
  }
}
