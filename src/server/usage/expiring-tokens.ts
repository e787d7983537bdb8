/**
 * Finds the tokens that expire soon or have expired, although they are still in use, for `rollcall
 * status`.
 */
import { hash } from "node:crypto";
import { forEachInSteps, type Steps } from "../../collections/index.ts";
import { wallMsOf } from "../../encoding/go/index.ts";
import {
  type AclToken,
  DAY_MS,
  expirationMsOf,
  type ExpiringToken,
  type OpaqueRecord,
} from "../../model/index.ts";
import { SizedCache, type Clock } from "../../platform/index.ts";
import {
  foldCase,
  decodeToken,
  type CommandStamp,
  type PreparingObserver,
  type RecordChange,
  type Store,
  type Tables,
} from "../state/index.ts";
import type { ExpiredToken } from "./table-text.ts";
import type { UsageTable } from "./usage-table.ts";

/** Tokens with a shorter lifetime are made for one task, and are meant to expire. */
const LIFETIME_MIN_MS = DAY_MS;
/**
 * The last part of its lifetime in which a token expires soon. Programs that replace their tokens
 * by themselves do that earlier.
 */
const LAST_SHARE = 0.1;
const NOTICE_MAX_MS = 14 * DAY_MS;
/** The time for which one call shows that a token is in use. */
const USE_LASTS_MS = 3_600_000;

const lifetimeMsOf = (token: AclToken): number =>
  expirationMsOf(token) - wallMsOf(token.CreateTime);

/** Returns the time from which a token expires soon; Infinity if its expiry needs no operator. */
function noticeWallMsOf(token: AclToken): number {
  const lifetimeMs = lifetimeMsOf(token);
  // The holder of a token from a login gets the next one by logging in again.
  if (token.AuthMethod !== "" || lifetimeMs < LIFETIME_MIN_MS) return Infinity;
  return expirationMsOf(token) - Math.min(NOTICE_MAX_MS, LAST_SHARE * lifetimeMs);
}

/** The result of `noticeWallMsOf` for each stored record, so that a report decodes few tokens. */
const notices = new WeakMap<object, number>();

/** Beyond this number of expired tokens, those that were not used for the longest are dropped. */
const EXPIRED_MAX = 1024;
/** The leader deletes a token by its own clock, which can be ahead of this server's. */
const CLOCK_SLACK_MS = 60_000;

const hashOf = (secret: string): string => hash("sha256", secret, "base64");

type Dated = Omit<ExpiredToken, "hash" | "refusedMs">;

const toDated = (token: AclToken): Dated => ({
  AccessorID: token.AccessorID,
  Description: token.Description,
  CreateIndex: token.CreateIndex,
  expirationMs: expirationMsOf(token),
  lifetimeMs: lifetimeMsOf(token),
});

/**
 * The leader deletes a token as soon as it has expired, which is when its users begin to fail. So
 * this class observes the store, and keeps such tokens to recognize their calls. The servers save
 * and exchange them, because a snapshot has no trace of a deleted token.
 */
export class ExpiringTokens implements PreparingObserver {
  readonly table = "aclTokens";
  readonly #clock: Clock;
  readonly #store: Store;
  readonly #table: UsageTable;
  /** The tokens that were deleted after their expiry, by the hashes of their secrets. */
  readonly #expired = new SizedCache<ExpiredToken>(EXPIRED_MAX);

  constructor(clock: Clock, store: Store, table: UsageTable) {
    this.#clock = clock;
    this.#store = store;
    this.#table = table;
  }

  *prepare(
    tables: Tables,
    _index: number,
    changes: readonly RecordChange[],
    stamp?: CommandStamp,
  ): Steps<() => boolean> {
    const [tokens, created]: [AclToken[], AclToken[]] = [[], []];
    yield* forEachInSteps(changes, ({ table, previous, next }) => {
      if (table !== tables.aclTokens) return;
      if (previous === undefined) created.push(decodeToken(next as OpaqueRecord));
      if (previous === undefined || next !== undefined) return;
      const token = decodeToken(previous as OpaqueRecord);
      // A restarted server applies old commands again, so the time of the command counts.
      const deletedAtMs = stamp?.wallMs ?? this.#clock.wallMs();
      const hasExpired = expirationMsOf(token) <= deletedAtMs + CLOCK_SLACK_MS;
      if (hasExpired && noticeWallMsOf(token) !== Infinity) tokens.push(token);
    });

    return () => {
      this.merge(
        tokens.map((one) => ({ ...toDated(one), hash: hashOf(one.SecretID), refusedMs: 0 })),
      );
      for (const token of created) this.#noteStored(token);
      return false;
    };
  }

  restored(): void {
    if (this.save().length === 0) return;
    for (const token of this.#store.view().acl.tokens()) this.#noteStored(token);
  }

  /** An operator can repair all users at once, by creating a token with the same secret. */
  #noteStored(token: AclToken): void {
    const key = hashOf(token.SecretID);
    const expirationMs = this.#expired.get(key)?.expirationMs ?? Infinity;
    if (expirationMsOf(token) > expirationMs) this.#expired.delete(key);
  }

  /** Records a call whose secret belongs to no valid token. */
  noteRefusal(secret: string): void {
    const expired = this.#expired.get(hashOf(secret));
    if (expired === undefined) return;
    this.#expired.set(expired.hash, { ...expired, refusedMs: Math.floor(this.#clock.wallMs()) });
  }

  save(): readonly ExpiredToken[] {
    return this.#expired.values();
  }

  /** Adds the tokens from this server's file, or from another server. */
  merge(tokens: readonly ExpiredToken[]): void {
    for (const token of tokens) {
      const known = this.#expired.get(token.hash) ?? token;
      const latest = known.expirationMs > token.expirationMs ? known : token;
      this.#expired.set(token.hash, {
        ...latest,
        refusedMs: Math.max(known.refusedMs, token.refusedMs),
      });
    }
  }

  /** Returns the tokens in use that expire soon, or have expired. */
  list(): ExpiringToken[] {
    const nowMs = this.#clock.wallMs();
    const stored = this.#findStored(nowMs).filter((token) => this.#wasUsed(token));
    return [...stored.map(toDated), ...this.listExpired()].map((token) => ({
      CreateIndex: token.CreateIndex,
      AccessorID: token.AccessorID,
      Description: token.Description,
      SecondsLeft: Math.floor((token.expirationMs - nowMs) / 1000),
      LifetimeSeconds: Math.round(token.lifetimeMs / 1000),
    }));
  }

  /** Returns the expired tokens that are still in use. */
  listExpired(): ExpiredToken[] {
    return this.save().filter((token) => this.#isRecent(token.refusedMs) || this.#wasUsed(token));
  }

  #isRecent(wallMs: number): boolean {
    return this.#clock.wallMs() - wallMs < USE_LASTS_MS;
  }

  #wasUsed({ AccessorID }: Pick<Dated, "AccessorID">): boolean {
    return this.#table.rowsOf(AccessorID).some(({ lastMs }) => this.#isRecent(lastMs));
  }

  /** Returns the tokens of the store that were ever used here, and whose notice has begun. */
  #findStored(nowMs: number): AclToken[] {
    const view = this.#store.view();
    const records = view.table("aclTokens").index("secondary");
    return this.#table.accessors().flatMap((accessor) => {
      const record = records.get(foldCase(accessor));
      if (record === undefined || nowMs < (notices.get(record) ?? 0)) return [];
      const token = view.acl.token(accessor);
      if (token === undefined) return [];
      const noticeWallMs = noticeWallMsOf(token);
      notices.set(record, noticeWallMs);
      return nowMs < noticeWallMs ? [] : token;
    });
  }
}
