/**
 * Resolves tokens for agents that do not have them: clients, and servers of a secondary datacenter
 * without token replication (Consul: agent/consul/acl.go). It asks a server with the token itself,
 * so that the agent needs no permission of its own.
 *
 * A result is used until the shortest of `acl.token_ttl`, `acl.policy_ttl` and `acl.role_ttl` has
 * passed. While no server responds, `acl.down_policy` decides. A token that was never resolved has
 * no permissions then, unless that is "allow".
 *
 * So an unused token stays in the cache, for the next outage. To forget those that were deleted,
 * the client asks about each unused token in the background, at growing intervals.
 *
 * One call confirms an unchanged token with its roles and policies. Each token needs its own call,
 * because that call is also how the servers learn that the token is still in use.
 */
import { createHash } from "node:crypto";
import {
  type AccessRecorder,
  ALLOW_ALL,
  createAuthorizer,
  DENY_ALL,
  policiesOfToken,
  policyIdsOf,
  tokenNotFound,
  type NamedPolicy,
  type PermissionSource,
  type ResolvedToken,
} from "../acl/index.ts";
import type { AclConfig, RuntimeConfig } from "../config/index.ts";
import { messageOf, RollcallError } from "../errors/index.ts";
import type { Account, MemoryBudget } from "../limits/index.ts";
import {
  ANONYMOUS_ACCESSOR_ID,
  ANONYMOUS_SECRET,
  expirationMsOf,
  isExpired,
  sameRecord,
  type AclPolicy,
  type AclRole,
  type AclToken,
} from "../model/index.ts";
import {
  clientOfToken,
  SizedCache,
  type Clock,
  type Instant,
  type Logger,
  type Scheduler,
} from "../platform/index.ts";
import { DEFAULT_QUERY } from "./methods/query.ts";
import type { Delegate } from "./methods/table.ts";
import { digestOfLinks } from "./links-digest.ts";
import { isTokenCheckDue, isTokenDeleted } from "./unused-tokens.ts";

/**
 * The estimated memory of a cached token without its rules, and of a request that waits for a
 * server.
 */
const TOKEN_BYTES = 8192;
/**
 * The length of the longest secret that is cached. Clients can send megabytes, and unknown tokens
 * are cached too.
 */
const CACHED_SECRET_MAX = 1024;

export interface AclClientOptions {
  readonly clock: Clock;
  readonly memory: MemoryBudget;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  /** Returns the current configuration. */
  readonly config: () => Pick<RuntimeConfig, "acl" | "datacenter">;
  /** The datacenter to ask. Default: the agent's own. */
  readonly source?: string;
  readonly delegate: Delegate;
  readonly recorder: AccessRecorder;
  /**
   * Whether `acl.down_policy` applies when the servers fail, which is the default. If false,
   * `resolve` throws the error of the servers.
   */
  readonly hasDownPolicy?: boolean;
}

const isForbidden = (error: unknown): boolean =>
  error instanceof RollcallError && error.code === "request/forbidden";

const isSameToken = (token: AclToken | null, known: AclToken | undefined): boolean =>
  token !== null && token.ModifyIndex === known?.ModifyIndex && sameRecord(token, known);

interface FoundToken {
  readonly token: AclToken;
  readonly policies: readonly NamedPolicy[];
  /**
   * The digest of the token's roles and policies. It reveals a change that was undone, which
   * matters because the agent cache can have results from the time in between.
   */
  readonly linksDigest: string;
  readonly defaultPolicy: AclConfig["defaultPolicy"];
  readonly resolved: ResolvedToken;
  readonly ruleBytes: number;
}

/**
 * The memory of a rule besides its name. Each token has a copy of its policies, and logins can
 * create many tokens.
 */
const RULE_BYTES = 128;

function resolveWith(
  defaultPolicy: AclConfig["defaultPolicy"],
  { token, policies, linksDigest }: Pick<FoundToken, "token" | "policies" | "linksDigest">,
): FoundToken {
  const authorizer = createAuthorizer(policies, defaultPolicy);
  const text = JSON.stringify([defaultPolicy, policies.map(({ rules }) => rules.rules)]);
  const fingerprint = createHash("sha256").update(text).digest("hex");
  const expiresAtMs = expirationMsOf(token);
  const resolved = { accessor: token.AccessorID, authorizer, fingerprint, expiresAtMs };
  const ruleBytes = policies
    .flatMap(({ rules }) => rules.rules)
    .reduce((sum, rule) => sum + RULE_BYTES + ("name" in rule ? rule.name.length : 0), 0);
  return { token, policies, linksDigest, defaultPolicy, resolved, ruleBytes };
}

interface CachedToken {
  /**
   * The token, or undefined if there is no such token. It then stays unknown while no server
   * responds.
   */
  found: FoundToken | undefined;
  readonly refreshAt: Instant;
  readonly secret: string;
  /** The number of sweeps since the last request with this token. */
  idleSweeps: number;
  /** Whether the servers are still to be asked if the token exists. */
  needsCheck?: boolean;
}

export class AclClient implements PermissionSource {
  readonly recorder: AccessRecorder;
  readonly #options: AclClientOptions;
  readonly #cached: SizedCache<CachedToken>;
  /**
   * The memory account of the requests that wait for a server. They stay in memory after their
   * clients have disconnected.
   */
  readonly #waiting: Account;
  readonly #running = new Map<string, Promise<ResolvedToken>>();
  #isChecking = false;

  constructor(options: AclClientOptions) {
    this.#options = options;
    this.recorder = options.recorder;
    // The token cache is not cleared when the heap is full, because only cached tokens keep their
    // permissions while no server responds.
    this.#cached = new SizedCache(options.memory.cache("acl"));
    this.#waiting = options.memory.open("requests", "tokens");
    options.memory.sweeps.add(() => void this.#sweep());
  }

  async resolve(secret: string): Promise<ResolvedToken> {
    const { clock, config } = this.#options;
    const id = secret === "" ? ANONYMOUS_SECRET : secret;
    const cached = this.#cached.get(id);
    // An unknown token is checked each time: a token with a chosen secret can be created after its
    // first use.
    if (cached?.found === undefined) return this.#waitForRefresh(id);
    cached.idleSweeps = 0;
    if (clock.now() >= cached.refreshAt) {
      if (config().acl.downPolicy !== "async-cache") return this.#waitForRefresh(id);
      // The refresh logs its own failure, and caches an unknown token, so its error can be ignored.
      this.#refresh(id).catch(() => {});
    }
    return this.#permissionsOf(cached);
  }

  async #waitForRefresh(id: string): Promise<ResolvedToken> {
    const isFirstOfValidToken = this.#cached.get(id)?.found !== undefined && !this.#running.has(id);
    const sizeBytes = isFirstOfValidToken ? 0 : TOKEN_BYTES + 2 * id.length;
    if (!this.#waiting.grow(sizeBytes)) throw this.#waiting.exceeded();
    const resolved = await this.#refresh(id).finally(() => this.#waiting.shrink(sizeBytes));
    // Thousands of requests can wait for one token, so the scheduler spreads their continuations.
    await this.#options.scheduler.wait("normal", clientOfToken(id));
    return resolved;
  }

  #permissionsOf(cached: CachedToken): ResolvedToken {
    const { clock, config } = this.#options;
    let { found } = cached;
    if (found === undefined || isExpired(found.token, clock.wallMs())) throw tokenNotFound();
    const { defaultPolicy } = config().acl;
    // A reload can change the default policy, and the permissions must then be computed again.
    if (found.defaultPolicy !== defaultPolicy) found = resolveWith(defaultPolicy, found);
    cached.found = found;
    return this.recorder.observe(found.resolved);
  }

  /** Asks the servers about a token. Concurrent requests with the same token share one refresh. */
  #refresh(id: string): Promise<ResolvedToken> {
    let running = this.#running.get(id);
    if (running === undefined) {
      running = this.#resolveNow(id).finally(() => this.#running.delete(id));
      this.#running.set(id, running);
    }
    return running;
  }

  async #resolveNow(id: string): Promise<ResolvedToken> {
    try {
      // The stale read is refused if a policy was unlinked from the token between two of its calls.
      const first = await this.#fetch(id, "stale").catch((error: unknown) => {
        if (isForbidden(error)) return undefined;
        throw error;
      });
      // A follower may not have a new token yet: the leader decides.
      const found = first ?? (await this.#fetch(id, "default"));
      return this.#permissionsOf(this.#keep(id, found));
    } catch (error) {
      if (!(error instanceof RollcallError) || isForbidden(error)) throw error;
      // The servers have responded, so the down policy does not apply.
      if (error.code === "request/too-large" || this.#options.hasDownPolicy === false) throw error;
      this.#options.logger.error("Error resolving token", { error: messageOf(error) });
      return this.#withoutServers(id);
    }
  }

  #keep(id: string, found: CachedToken["found"]): CachedToken {
    const { clock, config } = this.#options;
    const { tokenTtlMs, policyTtlMs, roleTtlMs } = config().acl;
    const ttlMs = Math.min(tokenTtlMs, policyTtlMs, roleTtlMs);
    const known = this.#cached.get(id)?.found;
    const isUnchanged =
      known !== undefined &&
      found !== undefined &&
      sameRecord(known, { ...found, resolved: known.resolved });
    // If the records of a token are unchanged, keep the earlier result with its authorizer, because
    // the identity of an authorizer stands for its permissions.
    const current = isUnchanged ? known : found;
    const cached = {
      found: current,
      refreshAt: (clock.now() + ttlMs) as Instant,
      secret: id,
      idleSweeps: 0,
    };
    const sizeBytes = TOKEN_BYTES + (current?.ruleBytes ?? 0);
    if (id.length <= CACHED_SECRET_MAX) this.#cached.set(id, cached, sizeBytes);
    return cached;
  }

  /** Forgets the unused tokens that no longer exist. It never rejects. */
  async #sweep(): Promise<void> {
    for (const cached of this.#cached.values()) {
      cached.idleSweeps += 1;
      if (!isTokenCheckDue(cached.idleSweeps)) continue;
      if (cached.found === undefined) this.#cached.delete(cached.secret);
      else cached.needsCheck = true;
    }

    if (this.#isChecking) return;
    this.#isChecking = true;
    const { delegate, config, source = config().datacenter } = this.#options;
    try {
      for (const cached of this.#cached.values()) {
        const isCurrent = (): boolean => this.#cached.peek(cached.secret) === cached;
        if (!cached.needsCheck || !isCurrent()) continue;
        const isDeleted = await isTokenDeleted(delegate, source, cached.secret);
        cached.needsCheck = false;
        if (isDeleted && isCurrent()) this.#cached.delete(cached.secret);
      }
    } catch (error) {
      // An outage proves nothing. The next sweep asks again.
      this.#options.logger.debug("Failed to check unused tokens", { error: messageOf(error) });
    } finally {
      this.#isChecking = false;
    }
  }

  #withoutServers(id: string): ResolvedToken {
    // A huge secret is never cached. It counts as unknown whatever the down policy is, because
    // working servers would refuse it too.
    if (id.length > CACHED_SECRET_MAX) throw tokenNotFound();
    const { downPolicy, defaultPolicy } = this.#options.config().acl;
    const cached = this.#cached.get(id);
    const accessor =
      cached?.found?.resolved.accessor ?? (id === ANONYMOUS_SECRET ? ANONYMOUS_ACCESSOR_ID : "");
    if (downPolicy === "allow") return { accessor, authorizer: ALLOW_ALL };
    if (id === ANONYMOUS_SECRET && cached === undefined) {
      // The token's own policies are unknown, so a denial must not claim that it lacks them.
      return { accessor, authorizer: createAuthorizer([], defaultPolicy), isUnresolved: true };
    }
    if (downPolicy === "deny" || cached === undefined) {
      return { accessor, authorizer: DENY_ALL, isUnresolved: true };
    }
    // Kept for another TTL, so that not every request waits for the servers.
    return this.#permissionsOf(this.#keep(id, cached.found));
  }

  async #fetch(id: string, Consistency: "stale" | "default"): Promise<CachedToken["found"]> {
    const { delegate, config } = this.#options;
    const { datacenter, acl } = config();
    const Datacenter = this.#options.source ?? datacenter;
    const query = { ...DEFAULT_QUERY, Datacenter, Consistency, Token: id } as const;
    const known = this.#cached.get(id)?.found;
    let token: AclToken | null;
    try {
      const args = {
        ...query,
        TokenID: id,
        TokenIDType: "secret",
        ...(known && { LinksDigest: known.linksDigest }),
      } as const;
      const { value } = await delegate.call("ACL.TokenRead", args);
      const isForeign = value.Token?.Local === true && value.SourceDatacenter !== datacenter;
      token = isForeign ? null : value.Token;
      if (value.HasSameLinks === true && isSameToken(token, known?.token)) return known;
    } catch (error) {
      if (isForbidden(error)) return undefined;
      throw error;
    }
    if (token === null) return undefined;
    const roles = new Map<string, AclRole>();
    const RoleIDs = (token.Roles ?? []).map(({ ID }) => ID);
    if (RoleIDs.length > 0) {
      const { value } = await delegate.call("ACL.RoleResolve", { ...query, RoleIDs });
      for (const role of value.Roles) roles.set(role.ID, role);
    }
    const policies = new Map<string, AclPolicy>();
    const PolicyIDs = policyIdsOf(token, [...roles.values()]);
    if (PolicyIDs.length > 0) {
      const { value } = await delegate.call("ACL.PolicyResolve", { ...query, PolicyIDs });
      for (const policy of value.Policies) policies.set(policy.ID, policy);
    }
    const records = {
      policy: (policyId: string) => policies.get(policyId),
      role: (roleId: string) => roles.get(roleId),
    };
    const linksDigest = digestOfLinks(records, token);
    const found = { token, policies: policiesOfToken(records, token, datacenter), linksDigest };
    return resolveWith(acl.defaultPolicy, found);
  }
}
