/** Log commands 2 KVS and 5 Tombstone (Consul: agent/consul/state/kvs.go), and 120 ExpireKeys. */
import { ITEMS_PER_STEP, type Steps } from "../../../collections/index.ts";
import { refused } from "../../../errors/index.ts";
import { compareKeys } from "../../../encoding/go/index.ts";
import {
  sameBytes,
  type DirEntry,
  type ExpireKeysRequest,
  type KvsRequest,
  type TombstoneRequest,
} from "../../../model/index.ts";
import { recordEarlyReaping } from "./early-reaping.ts";
import { commonLengthOf, foldCase } from "../keys.ts";
import type { TombstoneRecord } from "../snapshot-codecs.ts";
import { indexRow } from "../tables.ts";
import { compactEntry } from "../value-arena.ts";
import type { WriteTx } from "../write-tx.ts";

const EMPTY = new Uint8Array();

/**
 * Applies an operation on a key.
 *
 * @returns false if the condition of the operation was not met
 */
export function* applyKvs(tx: WriteTx, { Op, DirEnt }: KvsRequest): Steps<boolean> {
  const known = tx.tables.kv.get(DirEnt.Key);
  switch (Op) {
    case "set":
      put(tx, DirEnt, known, known?.Session ?? "");
      return true;
    case "cas":
      if ((known?.ModifyIndex ?? 0) !== DirEnt.ModifyIndex) return false;
      put(tx, DirEnt, known, known?.Session ?? "");
      return true;
    case "delete":
      deleteKey(tx, DirEnt.Key);
      return true;
    case "delete-cas":
      if (known === undefined) return true;
      if (known.ModifyIndex !== DirEnt.ModifyIndex) return false;
      deleteKey(tx, DirEnt.Key);
      return true;
    case "delete-tree":
      yield* deleteTree(tx, DirEnt.Key);
      return true;
    case "lock":
      return lock(tx, DirEnt, known);
    case "unlock":
      requireSession(tx, DirEnt.Session, { mustExist: false });
      if (known === undefined || known.Session !== DirEnt.Session) return false;
      put(tx, { ...DirEnt, LockIndex: known.LockIndex }, known, "");
      return true;
    default:
      // A newer server can have logged an operation that the type does not have.
      throw refused(`Invalid KVS operation '${Op as string}'`);
  }
}

function lock(tx: WriteTx, wanted: DirEntry, known: DirEntry | undefined): boolean {
  requireSession(tx, wanted.Session, { mustExist: true });
  if (known !== undefined && known.Session !== "" && known.Session !== wanted.Session) return false;
  const isLocked = known?.Session === wanted.Session;
  const next = (known?.LockIndex ?? 0) + (isLocked ? 0 : 1);
  const LockIndex = Math.min(next, Number.MAX_SAFE_INTEGER);
  put(tx, { ...wanted, LockIndex }, known, wanted.Session);
  return true;
}

function requireSession(tx: WriteTx, id: string, { mustExist }: { mustExist: boolean }): void {
  if (id === "") throw refused("missing session");
  if (mustExist && tx.tables.sessions.get(foldCase(id)) === undefined) {
    throw refused(`invalid session "${id}"`);
  }
}

/**
 * Stores an entry, unless it equals the stored one. Then its `ModifyIndex` stays the same, and no
 * blocking query returns.
 */
function put(tx: WriteTx, wanted: DirEntry, known: DirEntry | undefined, Session: string): void {
  const { Key, Flags, Value, LockIndex, ExpiresAt } = wanted;
  if (
    known !== undefined &&
    known.LockIndex === LockIndex &&
    known.Flags === Flags &&
    known.Session === Session &&
    known.ExpiresAt === ExpiresAt &&
    sameBytes(known.Value ?? EMPTY, Value ?? EMPTY)
  ) {
    return;
  }
  const { kv } = tx.tables;
  const entry = compactEntry(wanted, {
    Value: tx.values.copy(Value, known === undefined ? kv.rows.size + 1 : 0),
    Session,
    CreateIndex: known?.CreateIndex ?? tx.index,
    ModifyIndex: tx.index,
  });
  tx.put(kv, entry);
  tx.bump(indexRow.kv);
  tx.invalidateKey(Key);
}

/** Deletes a key and creates its tombstone. */
export function deleteKey(tx: WriteTx, key: string): void {
  if (tx.remove(tx.tables.kv, key) === undefined) return;
  tx.bump(indexRow.kv);
  tx.invalidateKey(key);
  putTombstone(tx, key);
}

function* deleteTree(tx: WriteTx, prefix: string): Steps {
  const { kv } = tx.tables;
  const entries = yield* kv.rows.valuesInSteps(prefix);
  if (entries.length === 0) return;
  for (let at = 0; at < entries.length; at += ITEMS_PER_STEP) {
    const keys = entries.slice(at, at + ITEMS_PER_STEP).map(({ Key }) => Key);
    const range = { First: keys[0] as string, Last: keys.at(-1) as string };
    tx.removeRange(kv, range, () => true, { isRecursive: true });
    for (const key of keys) tx.invalidateKey(key);
    yield;
  }
  tx.bump(indexRow.kv);
  if (prefix !== "") putTombstone(tx, prefix);
}

/**
 * The largest number of ranges in one command that get separate tombstones. More ranges share
 * theirs.
 */
const SEPARATE_RANGES_MAX = 64;

/**
 * Deletes ranges of keys. Each range leaves one tombstone, for the common prefix of its keys, and
 * many ranges one for each top-level folder, or for each first character: a million tombstones
 * would cost more than the keys. The index of other lists under such a tombstone increases too.
 */
export function expireKeys(tx: WriteTx, { Ranges, MaxIndex }: ExpireKeysRequest): void {
  const isUnchanged = ({ ModifyIndex }: DirEntry): boolean => ModifyIndex <= MaxIndex;
  const tombstones = new Set<string>();
  const isMany = (Ranges?.length ?? 0) > SEPARATE_RANGES_MAX;
  let previous: string | undefined;
  for (const range of Ranges ?? []) {
    const { First, Last } = range;
    // The leader sorts the ranges. Overlapping ones could take any amount of time.
    const isSorted = previous === undefined || compareKeys(previous, First) < 0;
    if (!isSorted || compareKeys(First, Last) > 0) continue;
    previous = Last;
    const expired = tx.removeRange(tx.tables.kv, range, isUnchanged);
    if (expired.length === 0) continue;
    for (const { Key } of expired) tx.invalidateKey(Key);
    const prefix = commonPrefix(First, Last);
    const folder = isMany ? prefix.slice(0, prefix.indexOf("/") + 1) : "";
    if (prefix !== "") tombstones.add(folder || prefix);
    else for (const { Key } of expired) tombstones.add(Key);
  }
  const shared =
    tombstones.size > SEPARATE_RANGES_MAX ? prefixesByFirstCharacter(tombstones) : tombstones;
  for (const key of shared) putTombstone(tx, key);
  if (tombstones.size > 0) tx.bump(indexRow.kv);
}

/** Returns the common prefix of the keys with each first character. */
function prefixesByFirstCharacter(keys: Iterable<string>): Iterable<string> {
  const prefixes = new Map<number | undefined, string>();
  for (const key of keys) {
    const character = key.codePointAt(0);
    prefixes.set(character, commonPrefix(prefixes.get(character) ?? key, key));
  }
  return prefixes.values();
}

/** Returns the longest common prefix that does not end within a character. */
function commonPrefix(first: string, last: string): string {
  if (first === last) return first;
  return first.slice(0, commonLengthOf(first, last)).replace(/[\ud800-\udbff]$/, "");
}

function putTombstone(tx: WriteTx, key: string): void {
  tx.put(tx.tables.tombstones, { Key: key, Index: tx.index });
  tx.bump(indexRow.tombstones);
  tx.hasTombstone = true;
}

/**
 * Deletes the tombstones up to an index. The index of a prefix can decrease then, unless they are
 * reaped early.
 */
export function* reapTombstones(tx: WriteTx, { Op, ReapIndex, IsEarly }: TombstoneRequest): Steps {
  if ((Op as string) !== "reap") {
    throw refused(`Invalid Tombstone operation '${Op}'`);
  }
  const { tombstones } = tx.tables;
  const reaped: TombstoneRecord[] = [];
  for (const tombstone of tombstones.queue) {
    if (tombstone.Index > ReapIndex) break;
    if (reaped.push(tombstone) % ITEMS_PER_STEP === 0) yield;
  }
  yield* tx.removeAll(tombstones, reaped);
  if (IsEarly === true) recordEarlyReaping(tx.tables, reaped.at(-1)?.Index ?? 0);
}
