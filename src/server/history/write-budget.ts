/**
 * Limits the rate at which bytes enter a journal. This bounds the journal's queue in memory and its
 * writes to the disk.
 *
 * The budget is a leaky bucket: the count of recent bytes decreases at a fixed rate. A writer is an
 * ACL token, or an agent without a token. Its own bytes count twice, so a writer that sends much
 * reaches its limit while the others can still write (Choudhury and Hahne, "Dynamic queue length
 * thresholds", 1998):
 *
 *     available = burst − (recent bytes of all writers + those of this writer) / 2
 */
import { forEachInSteps, sortInSteps, type Steps } from "../../collections/index.ts";
import type { Clock } from "../../platform/index.ts";
import type { RecordedChange } from "../state/index.ts";
import { valueBytesOf, writerOf, type QueuedEntry } from "./journal-format.ts";
import { summarize, SUMMARIZED, withoutValue } from "./reduce-entries.ts";

/** The estimated size of one change, without its name, its check output and its previous value. */
const CHANGE_BYTES = 64;
/**
 * The changes of a request up to this size are recorded in full even if its sender has exceeded the
 * rate limit of the history. Replacing them by name prefixes with counts would save little.
 */
const SMALL_REQUEST_BYTES = 2048;
const LEAK_INTERVAL_MS = 1000;

export class WriteBudget {
  readonly #clock: Clock;
  readonly #burstBytes: number;
  readonly #bytesPerMinute: number;
  readonly #recentBytes = new Map<string, number>();
  #totalBytes = 0;
  #leakedAt = 0;

  constructor(clock: Clock, burstBytes: number, bytesPerMinute: number) {
    this.#clock = clock;
    this.#burstBytes = burstBytes;
    this.#bytesPerMinute = bytesPerMinute;
  }

  /**
   * Returns the entry unchanged if its author is within the history's limit of bytes per time. If
   * not, returns a copy without the largest previous values of the changed records. If that is
   * still too large, the copy has only prefixes with counts, such as "500 keys under `app/`".
   */
  *admit(entry: QueuedEntry): Steps<QueuedEntry> {
    this.#leak();
    const writer = writerOf(entry.author);
    const ownBytes = this.#recentBytes.get(writer) ?? 0;
    const availableBytes = this.#burstBytes - (this.#totalBytes + ownBytes) / 2;
    const sizeBytes = yield* sizeOf(entry.changes);
    const excessBytes = sizeBytes - Math.max(availableBytes, SMALL_REQUEST_BYTES);
    const admitted = excessBytes > 0 ? yield* shorten(entry, excessBytes) : entry;
    const admittedBytes = excessBytes > 0 ? yield* sizeOf(admitted.changes) : sizeBytes;

    // A request of up to 2 KiB is recorded even if its sender has used up its share of the rate
    // limit. Counting those bytes would use up the shares of all other senders too, so no more
    // bytes are counted than this sender had left.
    const chargedBytes = Math.min(admittedBytes, Math.max(availableBytes, 0));
    this.#recentBytes.set(writer, ownBytes + chargedBytes);
    this.#totalBytes += chargedBytes;
    return admitted;
  }

  #leak(): void {
    const now = this.#clock.now();
    if (now - this.#leakedAt < LEAK_INTERVAL_MS) return;
    const leakedBytes = ((now - this.#leakedAt) / 60_000) * this.#bytesPerMinute;
    const factor = Math.max(0, 1 - leakedBytes / this.#totalBytes);
    for (const [writer, bytes] of this.#recentBytes) {
      if (bytes * factor < CHANGE_BYTES) this.#recentBytes.delete(writer);
      else this.#recentBytes.set(writer, bytes * factor);
    }
    this.#totalBytes *= factor;
    this.#leakedAt = now;
  }
}

function* sumOf(
  changes: readonly RecordedChange[],
  bytesOf: (change: RecordedChange) => number,
): Steps<number> {
  let sum = 0;
  yield* forEachInSteps(changes, (change) => (sum += bytesOf(change)));
  return sum;
}

const sizeOf = (changes: readonly RecordedChange[]): Steps<number> =>
  sumOf(
    changes,
    (one) => CHANGE_BYTES + one.Name.length + one.details.Output.length + valueBytesOf(one),
  );

function* shorten(entry: QueuedEntry, excessBytes: number): Steps<QueuedEntry> {
  const { changes } = entry;
  if ((yield* sumOf(changes, valueBytesOf)) < excessBytes) {
    return { ...entry, gap: SUMMARIZED, changes: yield* summarize(changes) };
  }

  const largestFirst = yield* sortInSteps(
    changes.entries(),
    (a, b) => valueBytesOf(b[1]) - valueBytesOf(a[1]),
  );
  const shortened = [...changes];
  let savedBytes = 0;
  yield* forEachInSteps(largestFirst, ([at, change]) => {
    if (savedBytes < excessBytes) shortened[at] = withoutValue(change);
    savedBytes += valueBytesOf(change);
  });
  return { ...entry, changes: shortened };
}
