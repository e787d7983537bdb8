/** The key/value store (`/v1/kv`). Values are strings or bytes, not base64. */
import type { DirEntry, KeyVersion } from "../endpoints.ts";
import type { CallOptions, Options } from "../request.ts";
import type { Answer, Transport } from "../transport.ts";
import { watch, type Watch, type WatchOptions } from "../watch.ts";

/** The value to store under a key. A string is stored as UTF-8. */
export type Value = string | Uint8Array;
type ReadOptions = Pick<Options<"GET /v1/kv/:key">, "dc" | "index" | "wait"> & CallOptions;
/** A part of a list. Agents of Consul return the whole list. */
interface Page {
  /** Only what comes after this key. */
  readonly after?: string;
  /** Maximum length. */
  readonly limit?: number;
}
/** An unsigned 64-bit number. From 2^53 on, it must be a `bigint`. */
export type Flags = number | bigint;
type WriteOptions = CallOptions & { readonly dc?: string; readonly flags?: Flags };

/** @throws {RangeError} for a number that may have been rounded */
export function formatFlags(flags: Flags): string {
  if (typeof flags === "bigint" || Number.isSafeInteger(flags)) return String(flags);
  throw new RangeError(`the flags ${flags} are not exact: pass a bigint, such as entry.exactFlags`);
}

/**
 * A key with its value, and with the state of its lock.
 *
 * @example
 *   const entry = await client.kv.get("app/color");
 *   const color = entry?.text() ?? "green";
 */
export class KvEntry {
  /** The whole name of the key, such as `app/color`. */
  readonly Key: string;
  /** The bytes of the value. {@link text} and {@link json} decode them. */
  readonly Value: Uint8Array;
  /**
   * A number that the writer has stored with the key. From 2^53 on it is rounded, as for the keys
   * of locks, and only {@link exactFlags} is exact.
   */
  readonly Flags: number;
  /**
   * Number of times that the lock was acquired since the last write without it. Not a fencing
   * token: see `Lock.fence`.
   */
  readonly LockIndex: number;
  /** The ID of the session that holds the lock, or undefined if the key is not locked. */
  readonly Session: string | undefined;
  /** The Raft index of the write that created the key. */
  readonly CreateIndex: number;
  /** The Raft index of the last write of the key, which {@link Kv.cas} compares. */
  readonly ModifyIndex: number;
  /** The time at which the key expires, in milliseconds since 1970, or undefined for never. */
  readonly ExpiresAt: number | undefined;
  readonly #exactFlags: bigint;

  /**
   * Decodes an entry of the HTTP API.
   *
   * @param entry the entry; the client adds `ExactFlags` while it parses the response
   */
  constructor(entry: DirEntry & { readonly ExactFlags?: string }) {
    this.#exactFlags = BigInt(entry.ExactFlags ?? entry.Flags);
    this.Key = entry.Key;
    this.Value = Uint8Array.from(atob(entry.Value ?? ""), (unit) => unit.charCodeAt(0));
    this.Flags = entry.Flags;
    this.LockIndex = entry.LockIndex;
    this.Session = entry.Session;
    this.CreateIndex = entry.CreateIndex;
    this.ModifyIndex = entry.ModifyIndex;
    this.ExpiresAt = entry.ExpiresAt;
  }

  /** The number of {@link Flags} with all of its 64 bits. */
  get exactFlags(): bigint {
    return this.#exactFlags;
  }

  /** Returns the value as text, decoded from UTF-8. */
  text(): string {
    return new TextDecoder().decode(this.Value);
  }

  /**
   * Returns the value, parsed as JSON.
   *
   * @throws {SyntaxError} if the value is not valid JSON
   */
  json(): unknown {
    return JSON.parse(this.text());
  }
}

/** A value that a key has, or had. */
export interface KvVersion {
  /** The key as this write left it, or undefined if the write deleted the key. */
  readonly entry: KvEntry | undefined;
  /** The Raft index of the write. */
  readonly index: number;
  /**
   * The time of the write in the format of RFC 3339, or undefined if the servers do not know it.
   */
  readonly time: string | undefined;
  /** Whether the history has earlier versions that the token may not read. */
  readonly hasWithheldEarlier: boolean;
}

/**
 * The key/value store. Reads need `key:read`, and writes need `key:write`. A read of a prefix omits
 * the keys that the token may not read.
 *
 * @example
 *   await client.kv.put("app/color", "green");
 *   for await (const entry of client.kv.watch("app/color")) console.log(entry?.text());
 */
export class Kv {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Returns the entry of a key, or undefined if the key does not exist. */
  async get(key: string, options: ReadOptions = {}): Promise<KvEntry | undefined> {
    return entryOf((await this.#read({ ...options, path: key })).value);
  }

  /**
   * Returns all entries with the prefix, sorted by key. With `limit`, pass the last key as `after`
   * to get the next page.
   */
  async list(prefix: string, options: ReadOptions & Page = {}): Promise<readonly KvEntry[]> {
    return entriesOf((await this.#read({ ...options, path: prefix, recurse: true })).value);
  }

  /**
   * Returns only the keys. With a `separator`, each key ends at the first separator after the
   * prefix. `search` selects the keys that contain a text.
   */
  async keys(
    prefix: string,
    options: ReadOptions & Page & { readonly separator?: string; readonly search?: string } = {},
  ): Promise<readonly string[]> {
    const { value } = await this.#read({ ...options, path: prefix, keys: true });
    return (value as readonly string[] | null | undefined) ?? [];
  }

  /** Returns the number of keys with the prefix. */
  async count(prefix: string, options: ReadOptions = {}): Promise<number> {
    const { value } = await this.#read({ ...options, path: prefix, count: true });
    // Agents of Consul ignore `count`.
    if (typeof value === "number") return value;
    return (await this.keys(prefix, options)).length;
  }

  /**
   * Returns the last versions of a key, with the latest first. Needs `key:write`. Servers of Consul
   * keep no versions, so they return an empty list.
   */
  async versions(key: string, options: ReadOptions = {}): Promise<readonly KvVersion[]> {
    const { value, status } = await this.#read({ ...options, path: key, versions: true });
    if (status === 404) return [];
    return ((value ?? []) as readonly KeyVersion[]).map((version) => versionOf(key, version));
  }

  /**
   * Creates a key, or replaces its value.
   *
   * @param options with `ttl`, such as `30s`, the servers delete the key after this time, unless it
   *   is written again
   * @throws {ApiError} with status 413 if the value is too large
   */
  async put(
    key: string,
    value: Value,
    options: WriteOptions & { readonly ttl?: string } = {},
  ): Promise<void> {
    await this.#write(key, value, options);
  }

  /**
   * Check-and-set: writes only if the key has not changed since `seen` was read. `undefined` stands
   * for no entry.
   *
   * @param options with `expiresAt`, such as `seen.ExpiresAt`, the key expires at this time
   * @returns whether the value was written
   */
  cas(
    key: string,
    value: Value,
    seen: Pick<KvEntry, "ModifyIndex"> | undefined,
    { expiresAt, ...options }: WriteOptions & { readonly expiresAt?: number | undefined } = {},
  ): Promise<boolean> {
    const expiry = expiresAt === undefined ? {} : { "expires-at": expiresAt };
    return this.#write(key, value, { ...options, ...expiry, cas: seen?.ModifyIndex ?? 0 });
  }

  /**
   * Writes a value only while the lock of the key `lock` is still held under the number `fence`.
   * {@link Lock.put} passes both for you. Also needs `key:read` for the lock.
   *
   * @returns whether the value was written
   */
  putFenced(
    key: string,
    value: Value,
    { fence, lock }: { readonly fence: number; readonly lock: string },
    options: WriteOptions = {},
  ): Promise<boolean> {
    return this.#write(key, value, { ...options, fence, lock });
  }

  /**
   * Writes the value and acquires the lock of the key for a session. {@link Client.lock} also
   * manages the session. With `wait`, Rollcall's servers wait for the lock, in the order of the
   * requests; Consul's servers do not wait.
   *
   * @returns whether the session now holds the lock
   */
  acquire(
    key: string,
    value: Value,
    session: string,
    options: WriteOptions & { readonly wait?: string } = {},
  ): Promise<boolean> {
    return this.#write(key, value, { ...options, acquire: session });
  }

  /**
   * Writes the value and releases the lock of the key, if the session holds that lock.
   *
   * @returns whether the session held the lock
   */
  release(
    key: string,
    value: Value,
    session: string,
    options: WriteOptions = {},
  ): Promise<boolean> {
    return this.#write(key, value, { ...options, release: session });
  }

  /** Deletes a key. Deleting a missing key is no error. */
  async delete(key: string, options: { readonly dc?: string } & CallOptions = {}): Promise<void> {
    await this.#transport.call("DELETE /v1/kv/:key", { ...options, path: key });
  }

  /** Deletes all keys with the prefix. Needs `key:write` for the whole prefix. */
  async deleteTree(
    prefix: string,
    options: { readonly dc?: string } & CallOptions = {},
  ): Promise<void> {
    await this.#transport.call("DELETE /v1/kv/:key", { ...options, path: prefix, recurse: true });
  }

  /**
   * Yields the entry of a key at once and after each change; undefined while the key does not
   * exist.
   */
  watch(key: string, options: ReadOptions & WatchOptions = {}): Watch<KvEntry | undefined> {
    return watch(this.#transport, "GET /v1/kv/:key", { ...options, path: key }, entryOf);
  }

  /** Yields all entries with the prefix, at once and after each change of one of them. */
  watchTree(prefix: string, options: ReadOptions & WatchOptions = {}): Watch<readonly KvEntry[]> {
    const request = { ...options, path: prefix, recurse: true };
    return watch(this.#transport, "GET /v1/kv/:key", request, entriesOf);
  }

  #read(request: Options<"GET /v1/kv/:key"> & { readonly path: string }): Promise<Answer<Found>> {
    return this.#transport.call("GET /v1/kv/:key", request);
  }

  async #write(
    key: string,
    value: Value,
    { flags, ...options }: Omit<Options<"PUT /v1/kv/:key">, "flags"> & WriteOptions,
  ): Promise<boolean> {
    const exact: object = flags === undefined ? {} : { flags: formatFlags(flags) };
    const request = { ...options, ...exact, path: key, body: value };
    return (await this.#transport.call("PUT /v1/kv/:key", request)).value;
  }
}

type Found =
  | readonly DirEntry[]
  | readonly string[]
  | readonly KeyVersion[]
  | number
  | null
  | undefined;

export const entriesOf = (value: Found): readonly KvEntry[] =>
  ((value ?? []) as readonly DirEntry[]).map((entry) => new KvEntry(entry));
const entryOf = (value: Found): KvEntry | undefined => entriesOf(value)[0];

function versionOf(Key: string, version: KeyVersion): KvVersion {
  const { Index: index, Time, IsDeleted, HasWithheldEarlier, ...content } = version;
  const entry = { ...content, Key, LockIndex: 0, CreateIndex: index, ModifyIndex: index };
  return {
    entry: IsDeleted === true ? undefined : new KvEntry(entry),
    index,
    time: Time ?? undefined,
    hasWithheldEarlier: HasWithheldEarlier === true,
  };
}
