/**
 * The content of a simulated file, and the effect of a crash on unsynced changes.
 *
 * Each change since the last sync can be undone. A crash undoes them all, then repeats each at
 * random: completely, not at all, only its first part, or only some sectors. So a later write can
 * survive an earlier lost one, with zeros in the gap, as on a real disk.
 *
 * After a failed sync, readers still see the changes, but no later sync writes them. Linux does the
 * same.
 */
import type { SimRandom } from "./random.ts";

const EMPTY = new Uint8Array(0);
/** The size of a disk sector. A sector is written atomically, except at the ends of a write. */
const SECTOR_BYTES = 512;

/** A write or truncation that replaces `before` by `after` at `offset`. */
interface Change {
  readonly kind: "write" | "truncate";
  readonly offset: number;
  readonly before: Uint8Array;
  readonly after: Uint8Array;
  readonly sizeBefore: number;
  readonly sizeAfter: number;
  /**
   * Whether the change survives a crash. It is kept so that it can be repeated after earlier
   * changes that were not synced.
   */
  isSynced: boolean;
  /** A sync of this change has failed. */
  hasFailed: boolean;
}

export class DiskContent {
  #buffer = EMPTY;
  #sizeBytes = 0;
  #unsynced: Change[] = [];

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  read(offset: number, count: number): Uint8Array {
    return this.#buffer.slice(offset, Math.max(offset, Math.min(offset + count, this.#sizeBytes)));
  }

  write(offset: number, bytes: Uint8Array): void {
    this.#change({
      kind: "write",
      offset,
      before: this.read(offset, bytes.byteLength),
      // `slice` of a Buffer would not copy.
      after: new Uint8Array(bytes),
      sizeBefore: this.#sizeBytes,
      sizeAfter: Math.max(this.#sizeBytes, offset + bytes.byteLength),
      isSynced: false,
      hasFailed: false,
    });
  }

  truncate(sizeBytes: number): void {
    this.#change({
      kind: "truncate",
      offset: sizeBytes,
      before: this.read(sizeBytes, Math.max(0, this.#sizeBytes - sizeBytes)),
      after: EMPTY,
      sizeBefore: this.#sizeBytes,
      sizeAfter: sizeBytes,
      isSynced: false,
      hasFailed: false,
    });
  }

  sync(): void {
    if (!this.#unsynced.some(({ hasFailed }) => hasFailed)) this.#unsynced = [];
    for (const change of this.#unsynced) change.isSynced = !change.hasFailed;
  }

  failSync(): void {
    for (const change of this.#unsynced) change.hasFailed = !change.isSynced;
  }

  crash(random: SimRandom): void {
    const changes = this.#unsynced;
    this.#unsynced = [];
    for (const { offset, before, sizeBefore } of [...changes].reverse()) {
      this.#resize(sizeBefore);
      this.#buffer.set(before, offset);
    }
    for (const change of changes) this.#repeat(change, random);
  }

  flipBit(offset: number, bit: number): void {
    this.#buffer[offset] = (this.#buffer[offset] ?? 0) ^ (1 << bit);
  }

  zero(offset: number, count: number): void {
    this.#buffer.fill(0, offset, offset + count);
  }

  /** Shortens the file as damage would. Unlike with `truncate`, a crash does not undo it. */
  cutOff(sizeBytes: number): void {
    this.#unsynced = [];
    this.#resize(Math.min(sizeBytes, this.#sizeBytes));
  }

  #change(change: Change): void {
    this.#unsynced.push(change);
    this.#resize(change.sizeAfter);
    this.#buffer.set(change.after, change.offset);
  }

  #repeat({ kind, offset, after, sizeAfter, isSynced }: Change, random: SimRandom): void {
    const outcome = isSynced ? "complete" : drawOutcome(random);
    if (outcome === "lost") return;
    if (kind === "truncate") {
      this.#resize(sizeAfter);
      return;
    }
    if (outcome === "sectors") {
      this.#repeatSectors(offset, after, random);
      return;
    }
    const length = outcome === "complete" ? after.byteLength : random.between(0, after.byteLength);
    this.#resize(Math.max(this.#sizeBytes, offset + length));
    this.#buffer.set(after.subarray(0, length), offset);
  }

  #repeatSectors(offset: number, after: Uint8Array, random: SimRandom): void {
    const end = offset + after.byteLength;
    for (let at = offset; at < end;) {
      const sectorEnd = Math.min(end, at - (at % SECTOR_BYTES) + SECTOR_BYTES);
      if (random.chance(0.5)) {
        this.#resize(Math.max(this.#sizeBytes, sectorEnd));
        this.#buffer.set(after.subarray(at - offset, sectorEnd - offset), at);
      }
      at = sectorEnd;
    }
  }

  /** Changes the size of the content. New bytes are zeros. */
  #resize(sizeBytes: number): void {
    if (sizeBytes > this.#buffer.byteLength) {
      const larger = new Uint8Array(Math.max(sizeBytes, this.#buffer.byteLength * 2));
      larger.set(this.#buffer.subarray(0, this.#sizeBytes));
      this.#buffer = larger;
    }
    if (sizeBytes < this.#sizeBytes) this.#buffer.fill(0, sizeBytes, this.#sizeBytes);
    this.#sizeBytes = sizeBytes;
  }
}

function drawOutcome(random: SimRandom): "lost" | "complete" | "first part" | "sectors" {
  return (["lost", "complete", "first part", "sectors"] as const)[random.between(0, 3)] ?? "lost";
}
