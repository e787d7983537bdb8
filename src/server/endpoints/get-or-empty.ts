/**
 * Keeps the verb `get-or-empty` of transactions out of the log. A follower that runs Rollcall 3.0.0
 * doesn't know it, and would silently drop the whole transaction during an upgrade. So the leader
 * replaces it: by `get` if the key exists, otherwise by `check-not-exists`. Both fail if another
 * write changes that before the transaction is applied.
 */
import { startsWith } from "../../encoding/go/index.ts";
import type { TxnOp } from "../../model/index.ts";
import type { ReadView } from "../state/index.ts";

export const GET_OR_EMPTY = "get-or-empty";

/**
 * Returns for each operation whether the key of its `get-or-empty` exists when it is applied, as
 * far as this can be known: a check of the same transaction can end a session, and with it delete
 * the session's keys.
 */
export const expectedKeys = (view: ReadView, ops: readonly TxnOp[]): boolean[] =>
  ops.map(({ KV }, index) => {
    if (KV?.Verb !== GET_OR_EMPTY) return false;
    const { Key } = KV.DirEnt;
    return existsAfter(ops.slice(0, index), Key) ?? view.key(Key) !== undefined;
  });

/**
 * Replaces each `get-or-empty` by an operation that all servers know, according to whether its key
 * is expected to exist.
 *
 * @param exists see `expectedKeys`
 */
export const withoutGetOrEmpty = (
  ops: readonly TxnOp[],
  exists: readonly boolean[],
): readonly TxnOp[] =>
  ops.map((op, index) => {
    const { KV } = op;
    if (KV?.Verb !== GET_OR_EMPTY) return op;
    const { DirEnt } = KV;
    return exists[index] === true
      ? { ...op, KV: { Verb: "get", DirEnt, HasEmptyResult: false } }
      : { ...op, KV: { Verb: "check-not-exists", DirEnt, HasEmptyResult: true } };
  });

/**
 * Returns whether a key exists after these operations; undefined if they do not decide about it.
 */
function existsAfter(ops: readonly TxnOp[], key: string): boolean | undefined {
  let exists: boolean | undefined;
  for (const { KV } of ops) {
    if (KV === null) continue;
    const { Verb, DirEnt } = KV;
    if (Verb === "delete-tree" && startsWith(key, DirEnt.Key)) exists = false;
    else if (DirEnt.Key !== key) continue;
    else if (Verb === "delete" || Verb === "delete-cas") exists = false;
    else if (["set", "cas", "lock", "unlock"].includes(Verb)) exists = true;
  }
  return exists;
}
