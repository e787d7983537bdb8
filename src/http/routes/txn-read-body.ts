/**
 * The response body of a transaction without writes. Clients poll with such transactions, which have no blocking queries.
 *
 * The server evaluates and authorizes each one. Stored entries never change, so a response with the same objects as a recent one has the
 * same JSON, and reuses its bytes.
 */
import { sameRecord, struct, TxnResponse, type DirEntry } from "../../model/index.ts";
import { META_FIELDS, type metaFields } from "../read.ts";
import { cachedJsonBody, type Body } from "../response.ts";

export const TxnReadResponse = struct("TxnReadResponse", {
  ...TxnResponse.properties,
  ...META_FIELDS,
});

type Meta = ReturnType<typeof metaFields>;
type ReadResult = TxnResponse & { readonly meta: Meta };

const bodyOf = cachedJsonBody(TxnReadResponse, ({ Results, Errors, meta }: ReadResult) => ({
  Results,
  Errors,
  ...meta,
}));

/** The cache is cleared after entries of this size were added. With escapes and all variants, their JSON can be 25 times as large. */
const CACHE_MAX_BYTES = 2 * 1024 * 1024;
const RESULT_MAX_BYTES = 128 * 1024;
/** Approximate size of an entry without its key and value. */
const ENTRY_BYTES = 200;
/** Fewer entries take little time to encode. */
const ENTRIES_MIN = 8;

/** Cached results by their first entry. */
let cache = new WeakMap<DirEntry, ReadResult>();
let addedBytes = 0;

export function txnReadBody({ Results, Errors }: TxnResponse, meta: Meta): Body {
  const result = { Results, Errors, meta };
  const first = Errors === null && (Results?.length ?? 0) >= ENTRIES_MIN ? Results?.[0]?.KV : null;
  if (first === undefined || first === null) return bodyOf(result);
  const cached = cache.get(first);
  if (cached !== undefined && isSame(cached, result)) return bodyOf(cached);
  addToCache(first, result);
  return bodyOf(result);
}

/** @param cached contains only KV results */
const isSame = (cached: ReadResult, { Results, meta }: ReadResult): boolean =>
  sameRecord(cached.meta, meta) &&
  cached.Results?.length === Results?.length &&
  cached.Results?.every(({ KV }, at) => KV === Results?.[at]?.KV) === true;

function addToCache(first: DirEntry, result: ReadResult): void {
  let sizeBytes = 0;
  for (const { KV } of result.Results ?? []) {
    if (KV === null) return;
    sizeBytes += ENTRY_BYTES + KV.Key.length + KV.Session.length + (KV.Value?.length ?? 0);
    if (sizeBytes > RESULT_MAX_BYTES) return;
  }
  addedBytes += sizeBytes;
  if (addedBytes > CACHE_MAX_BYTES) {
    cache = new WeakMap();
    addedBytes = sizeBytes;
  }
  cache.set(first, result);
}
