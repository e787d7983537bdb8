/**
 * Sends a large reply to a query as its difference from an earlier reply, the base. So a repeated
 * query for another datacenter carries only what has changed, whatever its arguments.
 *
 *     request    header {Base: the ID of an earlier reply, or NO_BASE} │ the arguments
 *     response   header {IsDelta: true} │ {HasBase, NewId, Steps, Literals}
 *
 * The server evaluates, authorizes and encodes each query as it always does, and the caller gets
 * exactly these bytes. So a delta changes neither a result nor a permission. Both sides cache the
 * bases, and if one of them has lost a base, the whole reply is sent. Consul ignores `Base`, and
 * sends an ordinary reply.
 */
import { createHmac, hash } from "node:crypto";
import type { MemoryBudget } from "../../limits/index.ts";
import {
  bool,
  codecOf,
  list,
  sharedBytes,
  struct,
  text,
  uint32,
  type MsgpackReader,
  type MsgpackWriter,
} from "../../encoding/msgpack/index.ts";
import { SizedCache } from "../../platform/index.ts";
import type { QueryOptions } from "../methods/query.ts";
import { METHODS, type RemoteMethodName } from "../methods/table.ts";
import { rpcReplyReader } from "../wire/index.ts";
import { applyDelta, computeDelta } from "./delta.ts";

const replyDeltaCodec = codecOf(
  struct({
    /** Whether the steps refer to the base that the request has named. */
    HasBase: bool,
    /** The ID under which the reply becomes the next base. Empty if the previous base stays. */
    NewId: text,
    Steps: list(uint32),
    Literals: sharedBytes,
  }),
);

/** The `Base` of a request whose caller accepts a delta, but has no earlier reply. */
const NO_BASE = "-";
const NO_BYTES = new Uint8Array();
/** The length of an ID in base64 characters: 132 bits. */
const ID_CHARS = 22;
/** The size of the smallest reply that is worth a place in the caches. */
const REPLY_MIN_BYTES = 4096;
/** The size of the largest reply with a delta. The delta of a larger one could stall the server. */
const REPLY_MAX_BYTES = 8 * 2 ** 20;
/**
 * The size up to which a delta leaves the base in place. Most replies differ from the previous one
 * only in their metadata, and would otherwise each be hashed and stored.
 */
const SMALL_DELTA_BYTES = 256;
/** The usual size of a number in `Steps`. */
const NUMBER_BYTES = 3;
/** The estimated memory of a cached base without its bytes. */
const ENTRY_BYTES = 512;
/** The share of a cache that bases may use after a caller has replaced them. */
const OUTDATED_SHARE = 0.25;
/** The largest number of queries for which a caller knows the ID of the latest base. */
const QUERIES_MAX = 4096;

/**
 * The options of a query that don't select its result. The agent cache, for example, sets them
 * differently for its first query and for the refreshes.
 */
const IGNORED_OPTIONS = {
  MinQueryIndex: undefined,
  MaxQueryTimeMs: undefined,
  MaxStaleMs: undefined,
  IsRefresh: undefined,
  IsVisit: undefined,
} satisfies Partial<Record<keyof QueryOptions, undefined>>;

/** The queries that list instances or nodes, apart from those that can also read imported ones. */
const OTHER_CATALOG_QUERIES: readonly RemoteMethodName[] = [
  "Internal.NodeDump",
  "Internal.CatalogSummary",
  "Internal.GatewayServiceDump",
  "Internal.ServiceGateways",
  "PreparedQuery.Execute",
  "PreparedQuery.ExecuteRemote",
];

/**
 * Reports whether the replies of a method may be sent as deltas. Only those of the catalog may,
 * because keys, tokens and config entries can contain secrets. An attacker who can write one record
 * of a list and see the size of its delta could test guesses about the other records, as in the
 * attack CRIME.
 */
export const hasDeltas = (method: RemoteMethodName): boolean =>
  "readsImports" in METHODS[method] || OTHER_CATALOG_QUERIES.includes(method);

/** The bases of one side, by their IDs. */
class BaseCache {
  readonly #bases: SizedCache<Readonly<{ bytes: Uint8Array; previousId: string }>>;
  /** The IDs of the bases that only slow callers still need, each with the size of its base. */
  readonly #outdatedIds: SizedCache<string>;

  constructor(memory: MemoryBudget) {
    const capacity = memory.cache("bases", () => this.#bases.clear());
    this.#bases = new SizedCache(capacity);
    this.#outdatedIds = new SizedCache(OUTDATED_SHARE * capacity, (id) => this.#bases.delete(id));
  }

  /** The size of the largest base. The cache also needs room for the base before it. */
  get baseMaxBytes(): number {
    return Math.min(REPLY_MAX_BYTES, this.#bases.capacity / 2 - ENTRY_BYTES);
  }

  get(id: string): Uint8Array | undefined {
    return this.#bases.get(id)?.bytes;
  }

  /**
   * Stores a copy of the base that follows `previousId`. The previous base stays for the calls in
   * progress. The one before it is outdated, but slower callers with the same bytes can still need
   * it. Outdated bases get only a part of the cache, so that a result that changes often does not
   * evict the bases of other queries.
   */
  add(id: string, bytes: Uint8Array, previousId: string): void {
    this.#outdatedIds.delete(id);
    if (this.get(id) !== undefined) return;
    const previous = this.#bases.peek(previousId);
    if (previous !== undefined) this.#markOutdated(previous.previousId);
    // A caller can send a text of any length as its base, so an unknown ID is not stored.
    const base = { bytes: new Uint8Array(bytes), previousId: previous ? previousId : NO_BASE };
    this.#bases.set(id, base, ENTRY_BYTES + bytes.length);
  }

  #markOutdated(id: string): void {
    const base = this.#bases.peek(id);
    if (base !== undefined) this.#outdatedIds.set(id, id, ENTRY_BYTES + base.bytes.length);
  }
}

/** The server's side. All callers that have received the same bytes share one base. */
export class DeltaEncoder {
  readonly #bases: BaseCache;
  readonly #key: Uint8Array;

  /**
   * Creates the encoder of a server.
   *
   * @param key random bytes, from which the IDs are derived. With a plain hash as the ID, a caller
   *   could test whether another caller has received a reply that it has guessed.
   */
  constructor(memory: MemoryBudget, key: Uint8Array) {
    this.#bases = new BaseCache(memory);
    this.#key = key;
  }

  /** Reports whether a reply of this size is sent as a delta. */
  accepts(sizeBytes: number): boolean {
    return sizeBytes >= REPLY_MIN_BYTES && sizeBytes <= this.#bases.baseMaxBytes;
  }

  /** Writes an encoded reply as a delta from the base that the request has named. */
  write(into: MsgpackWriter, reply: Uint8Array, baseId: string): void {
    const base = this.#bases.get(baseId);
    const { steps: Steps, literals: Literals } =
      base === undefined ? { steps: [], literals: reply } : computeDelta(base, reply);

    let NewId = "";
    if (Literals.length + NUMBER_BYTES * Steps.length > SMALL_DELTA_BYTES) {
      NewId = createHmac("sha256", this.#key).update(reply).digest("base64").slice(0, ID_CHARS);
      this.#bases.add(NewId, reply, baseId);
    }
    replyDeltaCodec.write(into, { HasBase: base !== undefined, NewId, Steps, Literals });
  }
}

/** One call that accepts a delta. */
export interface DeltaCall {
  /** The value of `Base` in the header of the request. */
  readonly baseId: string;
  /**
   * Reads a delta, and returns a reader of the whole reply. Returns undefined if the base was
   * evicted during the call. A call does not keep its base in memory, because it can wait for
   * minutes.
   *
   * @throws {RollcallError} `wire/malformed`
   */
  readonly expand: (from: MsgpackReader) => MsgpackReader | undefined;
}

/** The caller's side. */
export class DeltaDecoder {
  readonly #bases: BaseCache;
  /** The ID of the latest base, by the hash of a query. */
  readonly #latestIds = new SizedCache<string>(QUERIES_MAX);

  constructor(memory: MemoryBudget) {
    this.#bases = new BaseCache(memory);
  }

  /** Selects the base for a call: the latest one of an equal query with the same token. */
  startCall(method: string, args: object): DeltaCall {
    const query = { ...args, ...IGNORED_OPTIONS };
    const key = hash("sha256", method + JSON.stringify(query), "base64");
    const latestId = this.#latestIds.get(key) ?? NO_BASE;
    const baseId = this.#bases.get(latestId) === undefined ? NO_BASE : latestId;
    return { baseId, expand: (from) => this.#expand(key, baseId, from) };
  }

  #expand(key: string, baseId: string, from: MsgpackReader): MsgpackReader | undefined {
    const { HasBase, NewId, Steps, Literals } = replyDeltaCodec.read(from);
    const base = HasBase ? this.#bases.get(baseId) : NO_BYTES;
    if (base === undefined) return undefined;

    const delta = { steps: Steps ?? [], literals: Literals ?? NO_BYTES };
    const reply = applyDelta(base, delta, REPLY_MAX_BYTES);
    if (NewId.length === ID_CHARS) {
      this.#bases.add(NewId, reply, baseId);
      this.#latestIds.set(key, NewId);
    }
    return rpcReplyReader(reply);
  }
}
