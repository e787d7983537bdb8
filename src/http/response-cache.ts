/**
 * The agent's cache of results that were requested with `?cached` (Consul HTTP API, "Agent Caching").
 *
 * Consul refreshes the results of catalog and health reads in the background. Here these reads always return current
 * results, so their entries contain no result: they only record that the first request was a miss. Results of prepared
 * queries and the list of datacenters are cached until a client requests a newer one.
 */
import { createHash } from "node:crypto";
import type { Authorizer } from "../acl/index.ts";
import { RollcallError } from "../errors/index.ts";
import { atoi, sizeUpTo } from "../model/index.ts";
import type { Clock, Instant } from "../platform/index.ts";
import { decodedSizeOf, type QueryOptions } from "../rpc/index.ts";

/** The least recently used entries are evicted above this total weight. */
const MAX_WEIGHT = 8192;
const RESULT_WEIGHT = 8;
/** A large result has a higher weight. */
const BYTES_PER_WEIGHT = 32 * 1024;
/** An entry that was not requested for this long has expired, as in Consul. */
const IDLE_MAX_MS = 3 * 24 * 3600 * 1000;

const MISS: readonly string[] = ["X-Cache", "MISS"];
const FRESH_HIT: readonly string[] = ["X-Cache", "HIT", "Age", "0"];

/** The directives of a request's Cache-Control header that Consul supports. */
export interface CacheControl {
  /** Maximum age of a cached result; Infinity if not given. */
  readonly maxAgeMs: number;
  /** Maximum age of a cached result if a new one cannot be fetched. */
  readonly staleIfErrorMs: number;
}

interface Entry {
  /** undefined for reads that always return current results. */
  readonly result: unknown;
  /** Permissions of the caller that the result was fetched for. */
  readonly authorizer: Authorizer | undefined;
  readonly weight: number;
  readonly fetchedAt: Instant;
  usedAt: Instant;
}

export class ResponseCache {
  readonly #clock: Clock;
  /** Least recently used first. Keys are hashes, because cache keys can be long and contain tokens. */
  readonly #entries = new Map<string, Entry>();
  #weight = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the cache headers of a result that is always current: a hit if `key` was requested before. */
  currentResultHeaders(key: string): readonly string[] {
    const hash = hashOf(key);
    if (this.#find(hash) !== undefined) return FRESH_HIT;
    this.#store(hash, { result: undefined, authorizer: undefined, weight: 1 });
    return MISS;
  }

  /**
   * Returns the cached result of `key`, or a new one, with its cache headers.
   * @param authorizer permissions of the caller: a result that was fetched with others is replaced. Undefined if everyone
   *   may read the result.
   * @throws the error of `fetch`, unless `staleIfErrorMs` allows the cached result; always `request/forbidden`
   */
  async fetch<T>(
    key: string,
    { maxAgeMs, staleIfErrorMs }: CacheControl,
    fetch: () => Promise<T>,
    authorizer?: Authorizer,
  ): Promise<{ readonly result: T; readonly headers: readonly string[] }> {
    const hash = hashOf(key);
    const known = this.#find(hash);
    const entry = known?.authorizer === authorizer ? known : undefined;
    const ageMs = entry === undefined ? Infinity : this.#clock.now() - entry.fetchedAt;
    // The key names the method, and so the type of the result.
    const hit = () => ({
      result: entry?.result as T,
      headers: ["X-Cache", "HIT", "Age", String(Math.floor(ageMs / 1000))],
    });
    if (entry !== undefined && maxAgeMs > 0 && ageMs <= maxAgeMs) return hit();
    try {
      const result = await fetch();
      const weight = RESULT_WEIGHT + Math.floor(memoryOf(result) / BYTES_PER_WEIGHT);
      this.#store(hash, { result, authorizer, weight });
      return { result, headers: MISS };
    } catch (error) {
      // The token may have been revoked.
      const isForbidden = error instanceof RollcallError && error.code === "request/forbidden";
      if (ageMs < staleIfErrorMs && !isForbidden) return hit();
      throw error;
    }
  }

  #find(hash: string): Entry | undefined {
    const entry = this.#entries.get(hash);
    if (entry === undefined) return undefined;
    this.#delete(hash, entry);
    const now = this.#clock.now();
    if (now - entry.usedAt >= IDLE_MAX_MS) return undefined;
    entry.usedAt = now;
    this.#add(hash, entry);
    return entry;
  }

  #store(hash: string, stored: Pick<Entry, "result" | "authorizer" | "weight">): void {
    const now = this.#clock.now();
    const replaced = this.#entries.get(hash);
    if (replaced !== undefined) this.#delete(hash, replaced);
    if (stored.weight > MAX_WEIGHT) return;
    this.#add(hash, { ...stored, fetchedAt: now, usedAt: now });
    for (const [oldest, entry] of this.#entries) {
      if (this.#weight <= MAX_WEIGHT) return;
      this.#delete(oldest, entry);
    }
  }

  #add(hash: string, entry: Entry): void {
    this.#entries.set(hash, entry);
    this.#weight += entry.weight;
  }
  #delete(hash: string, entry: Entry): void {
    this.#entries.delete(hash);
    this.#weight -= entry.weight;
  }
}

/** Bytes of memory for each byte of a result as JSON. */
const MEMORY_PER_BYTE = 8;

/** Returns approximate bytes. The results of a server count too: they keep records in memory that its state store has replaced. */
const memoryOf = (result: unknown): number =>
  decodedSizeOf(result) ||
  MEMORY_PER_BYTE * sizeUpTo(result, (MAX_WEIGHT * BYTES_PER_WEIGHT) / MEMORY_PER_BYTE);

function hashOf(key: string): string {
  return createHash("sha256").update(key).digest("base64");
}

/** Returns the cache key of a read: the method and those arguments that select the result. */
export function cacheKey(method: string, args: QueryOptions & { Status?: string }): string {
  const {
    MinQueryIndex: _index,
    MaxQueryTimeMs: _wait,
    Consistency: _consistency,
    MaxStaleMs: _maxStale,
    Status: _status,
    ...selection
  } = args;
  return `${method} ${JSON.stringify(selection)}`;
}

const NO_LIMITS: CacheControl = { maxAgeMs: Infinity, staleIfErrorMs: 0 };

/** @throws {RollcallError} `request/bad` for an invalid number of seconds */
export function parseCacheControl(header: string): CacheControl {
  let control = NO_LIMITS;
  if (header === "") return control;
  for (const part of header.toLowerCase().split(",")) {
    const [directive, seconds] = part.trim().split("=", 2);
    if (directive === "must-revalidate") control = { ...control, maxAgeMs: 0 };
    if (seconds === undefined) continue;
    if (directive === "max-age") {
      control = { ...control, maxAgeMs: Math.min(control.maxAgeMs, parseSeconds(seconds)) };
    }
    if (directive === "stale-if-error") {
      control = { ...control, staleIfErrorMs: parseSeconds(seconds) };
    }
  }
  return control;
}

/** Returns milliseconds. */
function parseSeconds(text: string): number {
  const { value } = atoi(text);
  if (value === undefined) throw new RollcallError("request/bad", "Invalid Cache-Control header.");
  return value * 1000;
}
