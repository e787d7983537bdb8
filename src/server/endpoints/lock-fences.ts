/**
 * Fencing numbers of locks. A client that acquires a lock gets the ModifyIndex of its key, and
 * sends this number with its writes. They are refused once another session has acquired the lock,
 * or the key was deleted.
 *
 * Why not LockIndex: it starts again at 1 after the key was deleted, and at 0 after each write
 * without a lock. Indexes of the Raft log only grow, and servers of Consul have the same ones.
 *
 * Each server notes at which index the current holder acquired its lock. A server that starts from
 * a snapshot does not know this. Until the key changes, it accepts only its ModifyIndex, and then
 * only numbers from that change on. A holder whose number is refused for this reason acquires its
 * lock again and gets a new one. Thus a restored backup, which can contain an earlier holder, never
 * makes two numbers valid.
 */
import { forEachInSteps, type Steps } from "../../collections/index.ts";
import type { DirEntry } from "../../model/index.ts";
import type { RecordChange, PreparingObserver, Tables } from "../state/index.ts";

/**
 * Whether a fencing number belongs to the current holder of a lock, whose numbers are between
 * `lowest` and `highest`.
 */
export type AcceptsFence = (fence: number, lowest: number, highest: number) => boolean;

export class LockFences implements PreparingObserver {
  readonly table = "kv";
  /** The lowest valid fencing number of each lock that is held, by its key. */
  readonly #lowest = new Map<string, number>();
  readonly #accepts: AcceptsFence;

  constructor(accepts: AcceptsFence) {
    this.#accepts = accepts;
  }

  /**
   * Changes the numbers before readers see the command. That only refuses writes earlier which
   * would follow the command in the log, and would be refused then.
   */
  *prepare(tables: Tables, index: number, changes: readonly RecordChange[]): Steps<() => boolean> {
    yield* forEachInSteps(changes, ({ table, key, previous, next }) => {
      if (table !== tables.kv) return;
      const holder = (next as DirEntry | undefined)?.Session ?? "";
      if (holder === "") this.#lowest.delete(key);
      else if ((previous as DirEntry | undefined)?.Session !== holder || !this.#lowest.has(key)) {
        this.#lowest.set(key, index);
      }
    });
    return () => false;
  }

  restored(): void {
    this.#lowest.clear();
  }

  /**
   * Whether a fencing number belongs to the present holder of a lock.
   *
   * @param lock the current entry of the lock's key
   */
  isCurrent({ Key, Session, ModifyIndex }: DirEntry, fence: number): boolean {
    const lowest = this.#lowest.get(Key) ?? ModifyIndex;
    return Session !== "" && this.#accepts(fence, lowest, ModifyIndex);
  }
}
