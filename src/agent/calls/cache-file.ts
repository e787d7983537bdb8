/**
 * The results of the agent cache in the data directory (`cache.persist`), for a start without
 * servers. Model: RFC 8767.
 *
 * The file has no arguments of queries, because they contain tokens: a result is found by the
 * SHA-256 of its cache key. Callers never wait for the disk.
 */
import { createHash } from "node:crypto";
import { join } from "node:path";
import { messageOf } from "../../errors/index.ts";
import { oncePer } from "../../model/index.ts";
import { MsgpackReader } from "../../encoding/msgpack/index.ts";
import {
  every,
  KeyedQueue,
  SizedCache,
  parseSecretFile,
  waitAtMost,
  withChecksum,
  type Logger,
  type Platform,
} from "../../platform/index.ts";
import { type AgentCache, decodeReply, METHODS } from "../../rpc/index.ts";
import type { CachedQuery, CachedResult, Encoding, SavedResults } from "../../rpc/index.ts";
import type { RuntimeConfig } from "../../config/index.ts";

const FILE_MAX_BYTES = 16 * 1024 * 1024;
/** The estimated size of a record without its reply. */
const RECORD_BYTES = 400;
const CHECK_INTERVAL_MS = 5000;
const WRITE_INTERVAL_MS = 60_000;
/**
 * The interval at which the file is rewritten although no result has changed, only to update the
 * times of the results.
 */
const UNCHANGED_INTERVAL_MS = 600_000;
const SHUTDOWN_MAX_MS = 2000;

const EMPTY_RECORD = {
  /** The SHA-256 hash of the cache key. */
  Key: "",
  /** The SHA-256 hash of the token's secret. */
  Reader: "",
  /** The permissions of the token that read the result, as its `ResolvedToken.fingerprint`. */
  Permissions: "",
  /** The reply in its RPC encoding, as base64. */
  Reply: "",
  /**
   * The last time at which the reply was known to be current. Both times are milliseconds since
   * 1970.
   */
  CurrentAt: 0,
  TokenExpiresAt: Number.MAX_SAFE_INTEGER,
};
type SavedRecord = Readonly<typeof EMPTY_RECORD>;

interface CacheFileOptions {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly config: () => RuntimeConfig;
  readonly cache: AgentCache;
}

export class CacheFile implements SavedResults, AsyncDisposable {
  readonly #options: CacheFileOptions;
  readonly #path: string;
  /**
   * The version, the datacenter and the default ACL policy to which the saved results belong. A
   * file with other values is ignored.
   */
  readonly #scope: string;
  /** The saved results, by their `Key`. */
  readonly #records: SizedCache<SavedRecord>;
  readonly #encoded = new WeakMap<object, string>();
  readonly #queue = new KeyedQueue();
  #timer: Disposable | undefined;
  #isChanged = false;
  /** Whether the file has a result that its token may no longer read. */
  #hasRevoked = false;
  #writtenAt = -Infinity;
  #unchangedUntil: number;

  private constructor(options: CacheFileOptions) {
    const { dataDir, datacenter, acl } = options.config();
    this.#options = options;
    const maxBytes = Math.min(FILE_MAX_BYTES, options.cache.maxBytes);
    // A revocation finds only the records in memory, so an evicted record must leave the file too.
    this.#records = new SizedCache(maxBytes, () => (this.#isChanged = true));
    this.#path = join(dataDir, "agent-cache.json");
    this.#scope = `v1 ${datacenter} ${acl.enabled ? acl.defaultPolicy : "without ACLs"}`;
    this.#unchangedUntil = options.platform.clock.now() + UNCHANGED_INTERVAL_MS;
  }

  /**
   * Loads the file for the cache, and keeps it current until disposal. Only warns of a file that
   * cannot be used.
   */
  static async open(options: CacheFileOptions): Promise<CacheFile> {
    const file = new CacheFile(options);
    await file.#load();
    options.cache.saved = file;
    const { clock } = options.platform;
    file.#timer = every(clock, CHECK_INTERVAL_MS, () => void file.#save());
    return file;
  }

  find(query: CachedQuery): { readonly reply: unknown; readonly ageMs: number } | undefined {
    const record = isSaved(query) ? this.#records.get(keyOf(query)) : undefined;
    if (record === undefined || !this.#isValid(record)) return undefined;
    const from = new MsgpackReader(Buffer.from(record.Reply, "base64"));
    const ageMs = this.#options.platform.clock.wallMs() - record.CurrentAt;
    try {
      // The reply is decoded on each call, like a reply from a server, because no memory budget
      // covers a decoded copy.
      return { reply: decodeReply(encodingOf(query), from, query.args), ageMs };
    } catch (error) {
      this.#warn("A result in the saved agent cache is invalid", error);
      this.#records.delete(record.Key);
      return undefined;
    }
  }

  discard(query: CachedQuery): void {
    this.#revoke(keyOf(query));
  }

  discardToken(secret: string, fingerprint: string): void {
    const reader = sha256(secret);
    for (const { Key, Reader, Permissions } of this.#records.values()) {
      if (Reader === reader && Permissions !== fingerprint) this.#revoke(Key);
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#timer?.[Symbol.dispose]();
    this.#writtenAt = this.#unchangedUntil = -Infinity;
    return waitAtMost(this.#options.platform.clock, SHUTDOWN_MAX_MS, this.#save());
  }

  async #load(): Promise<void> {
    try {
      const bytes = await this.#options.platform.disk.read(this.#path);
      if (bytes === undefined) return;
      const { Scope, Results } = parseSecretFile(bytes) as Record<string, unknown>;
      if (Scope !== this.#scope) {
        throw new Error("it has a different version, datacenter or ACL policy");
      }
      if (!Array.isArray(Results) || !Results.every(isRecord)) throw new Error("invalid results");
      for (const record of Results) this.#put(record);
    } catch (error) {
      this.#warn("The saved agent cache cannot be used, and will be replaced", error);
    }
  }

  #revoke(key: string): void {
    if (!this.#records.delete(key)) return;
    this.#hasRevoked = true;
    void this.#save();
  }

  /** Writes the file if that is due. Never rejects. */
  #save(): Promise<void> {
    const { clock } = this.#options.platform;
    const save = async (): Promise<void> => {
      if (!this.#hasRevoked && clock.now() < this.#writtenAt + WRITE_INTERVAL_MS) return;
      for (const result of this.#options.cache.results()) {
        if (isSaved(result)) this.#update(result);
        await this.#options.platform.scheduler.yield("bulk", "agent cache");
      }
      if (this.#hasRevoked || this.#isChanged || clock.now() >= this.#unchangedUntil) {
        await this.#write();
      }
    };
    return this.#queue
      .run("save", save)
      .catch((error: unknown) => this.#warn("Failed to save the agent cache", error));
  }

  #update(result: CachedResult): void {
    const { caller, args, last } = result;
    const Key = keyOf(result);
    const previous = this.#records.peek(Key);
    const { fingerprint: Permissions, expiresAtMs = Infinity } = caller ?? { fingerprint: "" };
    const TokenExpiresAt = Math.min(expiresAtMs, EMPTY_RECORD.TokenExpiresAt);
    // No server has resolved the token, so its expiry is known only from an earlier result.
    const access =
      Permissions === undefined
        ? previous
        : { Reader: previous?.Reader ?? sha256(args.Token ?? ""), Permissions, TokenExpiresAt };
    if (access === undefined) return;
    const CurrentAt = Math.floor(this.#options.platform.clock.wallMs() - last.ageMs);
    const identity = Object(last.reply) as object;
    const Reply = this.#encoded.get(identity) ?? encode(result);
    this.#encoded.set(identity, Reply);
    const record = { ...access, Key, Reply, CurrentAt };
    if (previous === undefined && !this.#isValid(record)) return;
    this.#isChanged ||= Reply !== previous?.Reply || access.Permissions !== previous.Permissions;
    this.#put(record);
  }

  async #write(): Promise<void> {
    const { platform } = this.#options;
    for (const record of this.#records.values()) {
      if (!this.#isValid(record)) this.#records.delete(record.Key);
    }
    const text = JSON.stringify({ Scope: this.#scope, Results: this.#records.values() });
    const hasRevoked = this.#hasRevoked;
    this.#hasRevoked = this.#isChanged = false;
    this.#writtenAt = platform.clock.now();
    this.#unchangedUntil = this.#writtenAt + UNCHANGED_INTERVAL_MS;
    try {
      await platform.disk.replace(this.#path, withChecksum(text), { mode: 0o600 });
    } catch (error) {
      this.#isChanged = true;
      // The file still has revoked results. Delete it, which works even on a full disk.
      if (hasRevoked) await platform.disk.remove(this.#path);
      throw error;
    }
  }

  #put(record: SavedRecord): void {
    this.#records.set(record.Key, record, RECORD_BYTES + record.Reply.length);
  }

  #isValid({ CurrentAt, TokenExpiresAt }: SavedRecord): boolean {
    const now = this.#options.platform.clock.wallMs();
    const { persistMs } = this.#options.config().cache;
    return CurrentAt <= now && now < Math.min(CurrentAt + persistMs, TokenExpiresAt);
  }

  #warn(message: string, error: unknown): void {
    this.#options.logger.warn(message, { path: this.#path, error: messageOf(error) });
  }
}

const sha256 = (text: string): string => createHash("sha256").update(text).digest("hex");
const keyOf = oncePer(({ key }: CachedQuery): string => sha256(key));

const isSaved = ({ method }: CachedQuery): boolean =>
  (METHODS[method].isSavedInCache ?? METHODS[method].isCachedForDns) === true;

const isRecord = (value: unknown): value is SavedRecord =>
  Object.entries(EMPTY_RECORD).every(
    ([name, empty]) => typeof (value as Record<string, unknown> | null)?.[name] === typeof empty,
  );

const encodingOf = ({ method }: CachedQuery) => METHODS[method] as Encoding<unknown, unknown>;

function encode(result: CachedResult): string {
  const { args, reply: codec } = encodingOf(result);
  const given = result.last.reply as { readonly meta?: object };
  // `LastContactMs` differs in each reply. It is set to 0, so that an unchanged result has an
  // unchanged encoding.
  const reply = given.meta ? { ...given, meta: { ...given.meta, LastContactMs: 0 } } : given;
  const wire = codec.toWire?.(reply, args.toWire(result.args, "")) ?? reply;
  return Buffer.from(codec.codec.encode(wire)).toString("base64");
}
