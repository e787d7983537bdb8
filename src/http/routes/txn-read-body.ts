/**
 * The response body of a transaction without writes. Clients repeat such transactions, because they cannot block.
 *
 * The server evaluates and authorizes each one. Stored entries never change, so a response with the same objects as a recent one has the
 * same JSON, and reuses its bytes.
 */
import { bool, int, struct, text, TxnResponse, type DirEntry } from "../../model/index.ts";
import { cachedJsonBody, type Body } from "../response.ts";

export const TxnReadResponse = struct("TxnReadResponse", {
  ...TxnResponse.properties,
  Index: int(),
  LastContact: int(),
  KnownLeader: bool(),
  ConsistencyLevel: text(),
});

type ReadResult = TxnResponse & { readonly KnownLeader: boolean };

const bodyOf = cachedJsonBody(TxnReadResponse, ({ Results, Errors, KnownLeader }: ReadResult) => ({
  Results,
  Errors,
  Index: 0,
  LastContact: 0,
  KnownLeader,
  ConsistencyLevel: "",
}));

/** Total size of the entries of recent results. Beyond it, all are removed. */
const RECENT_MAX_BYTES = 2 * 1024 * 1024;
const RESULT_MAX_BYTES = 128 * 1024;
/** Approximate size of an entry without its key and value. */
const ENTRY_BYTES = 200;
/** Fewer entries take little time to encode. */
const ENTRIES_MIN = 8;

/** By their first entry. */
let recent = new WeakMap<DirEntry, ReadResult>();
let recentBytes = 0;

export function txnReadBody({ Results, Errors }: TxnResponse, KnownLeader: boolean): Body {
  const result = { Results, Errors, KnownLeader };
  const first = Errors === null && (Results?.length ?? 0) >= ENTRIES_MIN ? Results?.[0]?.KV : null;
  if (first === undefined || first === null) return bodyOf(result);
  const known = recent.get(first);
  if (known !== undefined && isSame(known, result)) return bodyOf(known);
  addRecent(first, result);
  return bodyOf(result);
}

/** @param known contains only entries of keys */
const isSame = (known: ReadResult, { Results, KnownLeader }: ReadResult): boolean =>
  known.KnownLeader === KnownLeader &&
  known.Results?.length === Results?.length &&
  known.Results?.every(({ KV }, at) => KV === Results?.[at]?.KV) === true;

function addRecent(first: DirEntry, result: ReadResult): void {
  let sizeBytes = 0;
  for (const { KV } of result.Results ?? []) {
    if (KV === null) return;
    sizeBytes += ENTRY_BYTES + KV.Key.length + KV.Session.length + (KV.Value?.length ?? 0);
    if (sizeBytes > RESULT_MAX_BYTES) return;
  }
  recentBytes += sizeBytes;
  if (recentBytes > RECENT_MAX_BYTES) {
    recent = new WeakMap();
    recentBytes = sizeBytes;
  }
  recent.set(first, result);
}
