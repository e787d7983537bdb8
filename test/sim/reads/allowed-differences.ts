/**
 * The exceptions to the invariants of cached-reads-run.ts. None of them lets a query return an
 * outdated result: they only concern indexes, and therefore when a blocking query returns.
 */
import { isDeepStrictEqual } from "node:util";
import type { Command } from "../../../src/model/index.ts";
import type { Store } from "../../../src/server/state/index.ts";
import type { Outcome, Read } from "./random-reads.ts";
import { ADMIN_SECRET } from "./random-writes.ts";

/**
 * Returns whether the cached index of a list of keys may differ from a new one. Two changes of
 * tombstones invalidate no result, because they would end blocking queries although no key under
 * the prefix has changed: reaping, and the deletion of a shorter key, such as `a` for `a/b`.
 */
export function mayCacheOtherIndex(
  { method, args }: Read,
  cached: Outcome,
  fresh: Outcome,
  { store, isReaped }: { readonly store: Store; readonly isReaped: boolean },
): boolean {
  if (method !== "KVS.List" && method !== "KVS.ListKeys") return false;
  // A list without keys and tombstones has the index of the whole table.
  const isOfTable = fresh.index === store.indexes.index("kvs", "tombstones");
  if (isReaped && (cached.index > fresh.index || isOfTable)) return true;

  const { Key = "", Prefix = Key } = args as { readonly Key?: string; readonly Prefix?: string };
  const shorter = [...store.tables.tombstones.rows.prefixesOf(Prefix)];
  return shorter.some(([key, { Index }]) => key !== Prefix && Index === fresh.index);
}

/** Returns a result whose lists are equal in any order. */
const withoutOrder = (value: unknown): unknown =>
  Object.values(value as object).map((part: unknown) =>
    Array.isArray(part) ? new Set(part) : part,
  );

function deletesAllKeys({ type, body }: Command): boolean {
  if (type === "KVS") return body.Op === "delete-tree" && body.DirEnt.Key === "";
  if (type !== "Txn") return false;
  return (body.Ops ?? []).some(({ KV }) => KV?.Verb === "delete-tree" && KV.DirEnt.Key === "");
}

/**
 * Returns whether a command may change a result without ending its blocking queries. In each of
 * these cases, Consul keeps the index of the result too.
 */
export function mayKeepWaiting(
  { method, args }: Read,
  command: Command,
  before: Outcome,
  after: Outcome,
): boolean {
  const { type } = command;
  // The permissions of the caller have changed.
  if (type.startsWith("ACL") && args.Token !== ADMIN_SECRET) return true;
  if (before.index !== after.index) return false;

  // A token or a role shows the current names of the policies and roles that it links to.
  if (method.startsWith("ACL.Token") && /^ACL(Policy|Role)/.test(type)) return true;
  if (method.startsWith("ACL.Role") && type.startsWith("ACLPolicy")) return true;
  // The trust domain is part of the CA's configuration, which has no index row.
  if (["ConnectCA.Roots", "DiscoveryChain.Get"].includes(method) && type === "ConnectCA") {
    return true;
  }
  // Deleting all keys leaves no tombstone, so a prefix keeps the index of its last earlier one.
  if (method.startsWith("KVS.List") && deletesAllKeys(command)) return true;
  // Coordinates change all the time, and affect only the order.
  return (
    Boolean(args.Near) && isDeepStrictEqual(withoutOrder(before.value), withoutOrder(after.value))
  );
}
