/**
 * The invariants of Raft, which hold under all faults (Raft paper, figure 3):
 *
 * 1. Election safety: at most one leader per term.
 * 2. Log matching: entries with the same index and term are equal, and so are their predecessors.
 * 3. Leader completeness: a leader has all entries committed in earlier terms.
 * 4. State machine safety: all servers apply the same entry at an index, with the same resulting
 *    state.
 * 5. An acknowledged command is the one applied at its index.
 * 6. No snapshot replaces a committed entry of a later term. Only the backup of a failed restore
 *    could.
 *
 * Each event is checked once, when it occurs, against a summary of the earlier events.
 */
import { Violation } from "../../../src/agent/simulation/violation.testkit.ts";

export { Violation };

interface SeenEntry {
  readonly index: number;
  readonly term: number;
  readonly data: Uint8Array;
}
interface LogView {
  readonly snapshotIndex: number;
  /** Needed only in runs with restores. */
  readonly snapshotTerm?: number;
  readonly lastIndex: number;
  readonly termAt: (index: number) => number | undefined;
}
interface AppliedEntry {
  readonly term: number;
  readonly hash: number;
  /**
   * The entry was committed in this term or earlier: the lowest current term of a server that
   * applied it. An entry can be committed in a later term than its own.
   */
  readonly committedByTerm: number;
}

export class Invariants {
  readonly #leaders = new Map<number, string>();
  /** Each entry that was seen in any log, by its index and term. */
  readonly #entries = new Map<string, { readonly hash: number; readonly previousTerm: number }>();
  /** The entries that servers have applied, by index. */
  readonly #applied: (AppliedEntry | undefined)[] = [];
  readonly #fingerprints: (number | undefined)[] = [];

  get elections(): number {
    return this.#leaders.size;
  }

  elected(id: string, term: number, log: LogView): void {
    const other = this.#leaders.get(term) ?? id;
    if (other !== id) throw new Violation(`two leaders in term ${term}: ${other} and ${id}`);
    this.#leaders.set(term, id);
    for (const [index, entry] of this.#applied.entries()) {
      if (entry === undefined) continue;
      if (index <= log.snapshotIndex && entry.term <= (log.snapshotTerm ?? Infinity)) continue;
      // A candidate of an earlier term can be elected late, without entries committed since.
      if (entry.committedByTerm >= term) continue;
      if (log.termAt(index) === entry.term) continue;
      throw new Violation(
        `${id} leads in term ${term} without entry ${index} of term ${entry.term}`,
      );
    }
  }

  /**
   * Records that a server has appended an entry, and compares it with the other servers' entries at
   * that place.
   *
   * @param previousTerm term of the previous entry in the same log; undefined if it is compacted
   */
  appended(id: string, { index, term, data }: SeenEntry, previousTerm: number | undefined): void {
    const place = `index ${index}, term ${term}`;
    const hash = fnv1a(0, index, data);
    const known = this.#entries.get(place);
    if (known === undefined) {
      if (previousTerm !== undefined) this.#entries.set(place, { hash, previousTerm });
      return;
    }
    const isSamePrevious = previousTerm === undefined || known.previousTerm === previousTerm;
    if (known.hash !== hash || !isSamePrevious) {
      throw new Violation(`logs differ at ${place} on ${id}`);
    }
  }

  /**
   * Records that a server has applied an entry, and compares it with what other servers applied at
   * that index.
   *
   * @param fingerprint hash of the state after the entry
   * @param ownTerm current term of the server
   */
  applied(
    id: string,
    { index, term, data }: SeenEntry,
    { fingerprint, ownTerm }: { readonly fingerprint: number; readonly ownTerm: number },
  ): void {
    const hash = fnv1a(0, index, data);
    const known = this.#applied[index];
    if (known !== undefined && (known.term !== term || known.hash !== hash)) {
      throw new Violation(
        `${id} applies another entry at ${index}: of term ${term}, not ${known.term}`,
      );
    }
    const committedByTerm = Math.min(known?.committedByTerm ?? ownTerm, ownTerm);
    this.#applied[index] = { term, hash, committedByTerm };
    this.#checkState(id, index, fingerprint);
  }

  /** Checks a log right before a snapshot replaces it. */
  replaced(id: string, snapshot: Omit<SeenEntry, "data">, termAt: LogView["termAt"]): void {
    for (const [index, entry] of this.#applied.slice(0, snapshot.index + 1).entries()) {
      if (entry === undefined || entry.term <= snapshot.term || termAt(index) !== entry.term) {
        continue;
      }
      throw new Violation(
        `${id} replaces committed entry ${index} of term ${entry.term} by a snapshot of term ${snapshot.term}`,
      );
    }
  }

  restored(id: string, index: number, fingerprint: number): void {
    if (index > 0) this.#checkState(id, index, fingerprint);
  }

  /** Checks a command that was acknowledged to a client. */
  acknowledged(index: number, data: Uint8Array): void {
    const known = this.#applied[index];
    if (known?.hash !== fnv1a(0, index, data)) {
      throw new Violation(`acknowledged at ${index}, but something else is applied there`);
    }
  }

  #checkState(id: string, index: number, fingerprint: number): void {
    const known = this.#fingerprints[index] ?? fingerprint;
    if (known !== fingerprint) throw new Violation(`the state of ${id} differs at ${index}`);
    this.#fingerprints[index] = fingerprint;
  }
}

/** Computes the FNV-1a hash of the previous hash, the index and the bytes. */
export function fnv1a(before: number, index: number, data: Uint8Array): number {
  let hash = (before ^ 0x811c9dc5 ^ index) >>> 0;
  for (const byte of data) hash = Math.imul(hash ^ byte, 0x01000193) >>> 0;
  return hash;
}
