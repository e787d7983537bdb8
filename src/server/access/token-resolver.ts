/**
 * Resolves the token of a request to its permissions, from the state store of this server. A
 * secondary datacenter without token replication asks the primary one.
 */
import { createHash, timingSafeEqual } from "node:crypto";
import {
  type AccessRecorder,
  createAuthorizer,
  MANAGE_ALL,
  policiesOfToken,
  tokenNotFound,
  type Authorizer,
  type NamedPolicy,
  type PermissionSource,
  type ResolvedToken,
} from "../../acl/index.ts";
import type { Steps } from "../../collections/index.ts";
import type { AclConfig } from "../../config/index.ts";
import { RollcallError } from "../../errors/index.ts";
import type { MemoryBudget } from "../../limits/index.ts";
import {
  ANONYMOUS_ACCESSOR_ID,
  ANONYMOUS_SECRET,
  SYSTEM_METADATA,
  expirationMsOf,
  foldCase,
  ZERO_TOKEN,
  type AclToken,
} from "../../model/index.ts";
import { noMeter, timeCall, type Clock, type Meter } from "../../platform/index.ts";
import {
  indexRow,
  type CachedResult,
  type ReadView,
  type RecordChange,
  type Store,
  type Tables,
} from "../state/index.ts";

export interface TokenResolverOptions {
  readonly clock: Clock;
  readonly meter?: Meter;
  readonly memory: MemoryBudget;
  readonly store: Store;
  readonly datacenter: string;
  readonly config: Pick<AclConfig, "enableTokenReplication">;
  /** Returns `acl.default_policy`, which a reload can change. */
  readonly defaultPolicy: () => DefaultPolicy;
  /**
   * Resolves tokens in the primary datacenter, with the same recorder. Undefined if this is the
   * primary datacenter.
   */
  readonly primary?: PermissionSource | undefined;
  readonly recorder: AccessRecorder;
  /** Whether the state store can be read. See `Condition.hasState`. By default, it always can. */
  readonly hasState?: () => boolean;
  /**
   * Waits until this server has had the chance to replicate a token that it does not know. See
   * `TokenCatchUp.waitFor`. By default, the state store is assumed to be current.
   */
  readonly catchUp?: (secret: string) => Promise<void> | undefined;
}

type DefaultPolicy = AclConfig["defaultPolicy"];

/** The keys under which the state store caches the resolved tokens, one for each default policy. */
const TOKENS = { allow: "access\0tokens\0allow", deny: "access\0tokens\0deny" } as const;
const AUTHORIZERS = {
  allow: "access\0authorizers\0allow",
  deny: "access\0authorizers\0deny",
} as const;

/** The resolved tokens. A change of a token, or of one of its policies or roles, removes it. */
interface Resolved {
  readonly bySecret: Map<string, KnownToken>;
}
interface KnownToken {
  readonly resolved: ResolvedToken;
  /** When the token expires, in milliseconds since 1970. Infinity if it never does. */
  readonly expiresAtMs: number;
  /** A text that changes with the token's permissions, but not with those of other tokens. */
  readonly version: string;
  /** The keys of its policies and roles (`AclView.linksOfToken`). */
  readonly links: readonly string[];
}
/**
 * Gets the error of a token that is no longer valid, or undefined if its permissions have changed.
 */
type TokenListener = (reason: RollcallError | undefined) => void;
interface WatchedToken {
  readonly listeners: Set<TokenListener>;
  version: string | undefined;
}
interface Authorizers {
  /** The cached authorizers, by the IDs of the policies that they combine. */
  readonly byPolicies: Map<string, SharedAuthorizer>;
  ruleCount: number;
}
interface SharedAuthorizer {
  readonly authorizer: Authorizer;
  /** The IDs of its policies, after `foldCase`. */
  readonly policyIds: readonly string[];
  readonly ruleCount: number;
  /** The secrets of the tokens that have got this authorizer, without those that were swept. */
  readonly secrets: Set<string>;
}
/** The memory of a rule in an authorizer, which shares its name with the policy. */
const RULE_BYTES = 64;

export class TokenResolver implements PermissionSource {
  readonly recorder: AccessRecorder;
  readonly #options: TokenResolverOptions;
  /** The tokens that have listeners, by their secrets. */
  readonly #watched = new Map<string, WatchedToken>();
  /** The memory that all cached authorizers may use together. Beyond it, the caches are emptied. */
  readonly #cacheBytes: number;
  /** The secrets of the watched tokens that the current command may have changed. */
  readonly #affected = new Set<string>();
  #isWatching = false;

  constructor(options: TokenResolverOptions) {
    this.#options = options;
    this.recorder = options.recorder;
    this.#cacheBytes = options.memory.cache("acl", () => this.#resolved().value.bySecret.clear());
    options.memory.sweeps.add(() => this.#sweep());
    options.store.observe({
      applied: (tables, _index, changes) => this.#applied(tables, changes),
      restored: () => this.#affectAll(),
    });
  }

  /** Whether the default policy permits what no rule decides. */
  get allowsByDefault(): boolean {
    return this.#options.defaultPolicy() === "allow";
  }

  /** Whether this is the primary datacenter. */
  get isPrimary(): boolean {
    return this.#options.primary === undefined;
  }

  /**
   * Whether this server resolves tokens from its state store. With token replication, a secondary
   * datacenter does so from the first replicated token on. Until then the primary datacenter
   * resolves tokens, so that an operator can set the replication token.
   */
  get hasTokens(): boolean {
    const { primary, config, store } = this.#options;
    if (primary === undefined) return true;
    return config.enableTokenReplication && store.indexes.index(indexRow.aclTokens) > 0;
  }

  /**
   * Resolves the secret of a token to its permissions.
   *
   * @param secret of a request; "": the anonymous token
   * @returns a promise only if the primary datacenter resolves the token, or if the token may not
   *   be replicated yet
   * @throws {RollcallError} `request/forbidden`: `ACL not found`; `raft/no-leader` while the store
   *   lacks the state
   */
  resolve(secret: string): ResolvedToken | Promise<ResolvedToken> {
    const { clock, meter = noMeter } = this.#options;
    return timeCall(clock, meter, "acl.ResolveToken", () => this.#resolve(secret));
  }

  #resolve(secret: string): ResolvedToken | Promise<ResolvedToken> {
    const { primary } = this.#options;
    this.#requireState();
    if (primary !== undefined && !this.hasTokens) {
      return this.#isOfServers(secret) ? SERVERS : primary.resolve(secret);
    }
    try {
      return this.recorder.observe(this.#resolveHere(secret));
    } catch (error) {
      const replicating = this.waitForReplication(secret);
      if (replicating === undefined) throw error;
      return replicating.then(() => {
        this.#requireState();
        return this.recorder.observe(this.#resolveHere(secret));
      });
    }
  }

  /**
   * Resolves a token without waiting. Returns undefined unless the state store has a valid token
   * with this secret.
   */
  find(secret: string): ResolvedToken | undefined {
    try {
      this.#requireState();
      return this.hasTokens ? this.recorder.observe(this.#resolveHere(secret)) : undefined;
    } catch (error) {
      if (error instanceof RollcallError) return undefined;
      throw error;
    }
  }

  /**
   * Resolves a token for the record of usage. Unlike with `find`, the token may have expired, and
   * `rollcall acl record` does not see the checks of its permissions.
   */
  peek(secret: string): ResolvedToken | undefined {
    const known = this.#resolved().value.bySecret.get(secret || ANONYMOUS_SECRET);
    // Return early for an unknown token, because creating an error for each invented one would be
    // expensive.
    if (known !== undefined || this.isUnknown(secret)) return known?.resolved;
    try {
      return this.#resolveHere(secret);
    } catch (error) {
      if (error instanceof RollcallError) return undefined;
      throw error;
    }
  }

  #requireState(): void {
    if (this.#options.hasState?.() === false) throw new RollcallError("raft/no-leader");
  }

  /**
   * Waits if the state store lacks the token, and may be behind.
   *
   * @throws {RollcallError} `request/overloaded` if it stays behind
   */
  waitForReplication(secret: string): Promise<void> | undefined {
    const { store, catchUp } = this.#options;
    return store.view().acl.tokenBySecret(secret) === undefined ? catchUp?.(secret) : undefined;
  }

  /** Returns whether no token has this secret; false if only the primary datacenter can tell. */
  isUnknown(secret: string): boolean {
    const { acl } = this.#options.store.view();
    return secret !== "" && this.hasTokens && acl.tokenBySecret(secret) === undefined;
  }

  /**
   * Returns the token for a request to another datacenter, which does not know the local tokens of
   * this one.
   */
  tokenForOtherDatacenter(secret: string): string {
    const isLocal = this.#options.store.view().acl.tokenBySecret(secret)?.Local === true;
    return isLocal ? "" : secret;
  }

  #resolveHere(secret: string): ResolvedToken {
    const { clock, store } = this.#options;
    const { bySecret } = this.#resolved().value;
    const id = secret === "" ? ANONYMOUS_SECRET : secret;
    let known = bySecret.get(id);
    if (known === undefined) {
      const { acl } = store.view();
      const token = acl.tokenBySecret(id) ?? (id === ANONYMOUS_SECRET ? NO_PERMISSIONS : undefined);
      if (token === undefined) {
        if (this.#isOfServers(id)) return SERVERS;
        throw this.#notFound();
      }
      const policies = policiesOfToken(acl, token, this.#options.datacenter);
      const names = policies.map(({ id, name }) => `${id} ${name}`).toSorted();
      // A legacy token has its rules in itself, and they can change while no policy does.
      const key = JSON.stringify(names) + token.Rules;
      const authorizer = this.#authorizerOf(id, key, policies);
      known = {
        resolved: { accessor: token.AccessorID, authorizer },
        expiresAtMs: expirationMsOf(token),
        version: key + policies.map(({ id }) => acl.policy(id)?.ModifyIndex ?? 0).join(),
        links: acl.linksOfToken(id),
      };
      bySecret.set(id, known);
    }
    const { expiresAtMs } = known;
    if (expiresAtMs < Infinity && expiresAtMs <= clock.wallMs()) throw tokenNotFound();
    return known.resolved;
  }

  /**
   * Whether a secret is the management token that each leader creates for the servers of its
   * datacenter. That token has no record in the table of tokens.
   */
  #isOfServers(secret: string): boolean {
    const known = this.#options.store.view().systemMetadata(SYSTEM_METADATA.managementToken) ?? "";
    return (
      known !== "" &&
      known.length === secret.length &&
      timingSafeEqual(digestOf(known), digestOf(secret))
    );
  }

  #notFound(): RollcallError {
    if (!this.isPrimary || this.#options.store.indexes.index(indexRow.aclBootstrap) > 0) {
      return tokenNotFound();
    }
    const text =
      "ACL system must be bootstrapped before making any requests that require authorization: ACL not found";
    return new RollcallError("request/forbidden", text);
  }

  /**
   * Calls the listener when the permissions of the token change, and a last time when the token is
   * deleted. The leader deletes a token soon after it expires. Tokens that only the primary
   * datacenter has are not watched.
   */
  onChange(secret: string, listener: TokenListener): Disposable {
    if (!this.hasTokens) return NO_SUBSCRIPTION;
    const watched = this.#watched.get(secret) ?? {
      listeners: new Set(),
      version: this.#versionOf(secret),
    };
    watched.listeners.add(listener);
    this.#watched.set(secret, watched);
    this.#watch();
    return {
      [Symbol.dispose]: () => {
        watched.listeners.delete(listener);
        if (watched.listeners.size === 0 && this.#watched.get(secret) === watched) {
          this.#watched.delete(secret);
        }
      },
    };
  }

  #versionOf(secret: string): string | undefined {
    // This puts the token into the cache, unless it is there already.
    this.peek(secret);
    return this.#resolved().value.bySecret.get(secret || ANONYMOUS_SECRET)?.version;
  }

  #resolved(): CachedResult<Resolved> {
    return this.#options.store.read(TOKENS[this.#options.defaultPolicy()], noResolvedTokens);
  }

  /** Removes the cached tokens and authorizers that a command has changed. */
  #applied({ aclTokens, aclPolicies, aclRoles }: Tables, changes: readonly RecordChange[]): false {
    let ids: Set<string> | undefined;
    for (const { table, key } of changes) {
      if (table === aclPolicies || table === aclRoles) (ids ??= new Set()).add(key);
      if (table !== aclTokens) continue;
      for (const { bySecret } of this.#cached<Resolved>(TOKENS)) bySecret.delete(key);
      if (this.#watched.has(key)) this.#affected.add(key);
      if (key === ANONYMOUS_SECRET && this.#watched.has("")) this.#affected.add("");
    }
    if (ids !== undefined) this.#removeLinked(ids);
    return false;
  }

  /** Removes the cached tokens and authorizers that link to one of these policies or roles. */
  #removeLinked(ids: ReadonlySet<string>): void {
    const isChanged = (id: string): boolean => ids.has(id);
    for (const { bySecret } of this.#cached<Resolved>(TOKENS)) {
      for (const [secret, { links }] of bySecret) {
        if (links.some(isChanged)) bySecret.delete(secret);
      }
    }
    for (const cached of this.#cached<Authorizers>(AUTHORIZERS)) {
      for (const [key, { policyIds, ruleCount }] of cached.byPolicies) {
        if (policyIds.some(isChanged) && cached.byPolicies.delete(key)) {
          cached.ruleCount -= ruleCount;
        }
      }
    }
    // A watched token need not be cached. Those that still are cost one lookup each.
    this.#affectAll();
  }

  #affectAll(): void {
    for (const secret of this.#watched.keys()) this.#affected.add(secret);
  }

  /** Returns the caches of both default policies, because a reload can return to the other one. */
  #cached<T extends object>(keys: Readonly<Record<DefaultPolicy, string>>): T[] {
    return Object.values(keys).flatMap(
      (key) => this.#options.store.findResult<T>(key)?.value ?? [],
    );
  }

  /**
   * Returns the authorizer that all tokens with these policies share. It is cached until one of
   * them changes, or until all those tokens are deleted.
   *
   * @param key identifies the policies
   */
  #authorizerOf(secret: string, key: string, policies: readonly NamedPolicy[]): Authorizer {
    const cached = this.#authorizers();
    const known = cached.byPolicies.get(key);
    known?.secrets.add(secret);
    if (known !== undefined) return known.authorizer;

    const ruleCount = policies.reduce((sum, { rules }) => sum + rules.rules.length, 0);
    if ((cached.ruleCount + ruleCount) * RULE_BYTES > this.#cacheBytes) {
      cached.byPolicies.clear();
      cached.ruleCount = 0;
      this.#resolved().value.bySecret.clear();
    }
    const authorizer = createAuthorizer(policies, this.#options.defaultPolicy());
    const policyIds = policies.map(({ id }) => foldCase(id));
    cached.byPolicies.set(key, { authorizer, policyIds, ruleCount, secrets: new Set([secret]) });
    cached.ruleCount += ruleCount;
    return authorizer;
  }

  #authorizers(): Authorizers {
    const { store, defaultPolicy } = this.#options;
    return store.read(AUTHORIZERS[defaultPolicy()], noAuthorizers).value;
  }

  /**
   * Drops the authorizers whose tokens were all deleted. The others stay even if they are unused,
   * because the agent cache takes a new authorizer for a change of permissions.
   */
  *#sweep(): Steps {
    const { store } = this.#options;
    const cached = this.#authorizers();
    for (const [key, { secrets, ruleCount }] of cached.byPolicies) {
      for (const secret of secrets) {
        if (store.view().acl.tokenBySecret(secret) === undefined) secrets.delete(secret);
        if (secrets.size === 0 && cached.byPolicies.delete(key)) cached.ruleCount -= ruleCount;
        yield;
      }
    }
  }

  #watch(): void {
    if (this.#isWatching || this.#watched.size === 0) return;
    this.#isWatching = true;
    // The listeners are called only after the commit, when no cached result is outdated.
    this.#options.store.read("access\0changes", dependOnAcls).addWaiter({
      wake: () => {
        this.#isWatching = false;
        this.#notifyListeners();
        this.#watch();
      },
    });
  }

  #notifyListeners(): void {
    for (const secret of this.#affected) {
      this.#affected.delete(secret);
      const watched = this.#watched.get(secret);
      if (watched === undefined) continue;
      let reason: RollcallError | undefined;
      try {
        this.#resolveHere(secret);
        const { version } = watched;
        watched.version = this.#versionOf(secret);
        if (watched.version === version) continue;
      } catch (error) {
        if (!(error instanceof RollcallError)) throw error;
        this.#watched.delete(secret);
        reason = error;
      }
      for (const listener of watched.listeners) listener(reason);
    }
  }
}

const noResolvedTokens = (): Resolved => ({ bySecret: new Map() });
const noAuthorizers = (): Authorizers => ({ byPolicies: new Map(), ruleCount: 0 });

function dependOnAcls(view: ReadView): object {
  for (const name of ["aclTokens", "aclPolicies", "aclRoles"] as const) view.table(name);
  return {};
}

/** Replaces the anonymous token until it is replicated. */
const NO_PERMISSIONS: AclToken = { ...ZERO_TOKEN, AccessorID: ANONYMOUS_ACCESSOR_ID };
const NO_SUBSCRIPTION: Disposable = { [Symbol.dispose]: () => {} };

const SERVERS: ResolvedToken = {
  accessor: SYSTEM_METADATA.managementToken,
  authorizer: MANAGE_ALL,
};
const digestOf = (text: string): Buffer => createHash("sha256").update(text).digest();
