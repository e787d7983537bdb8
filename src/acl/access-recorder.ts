/**
 * Records which permissions tokens use (`rollcall acl record`).
 *
 * The recording of a token has an end, which each call of `record` postpones. Nothing has to stop
 * it. While no token is recorded, resolving a token costs one comparison more.
 */
import type { KeyInterval } from "../model/index.ts";
import type { Authorizer, Decision, ResolvedToken } from "./authorizer.ts";
import type { AclAccess, AclResource, NameRule } from "./policy-rules.ts";
import { UsedPermissions } from "./used-permissions.ts";

interface Recording {
  readonly used: UsedPermissions;
  /**
   * The recording copies of tokens, by their original permissions. They are reused because filtered
   * results are cached for each authorizer.
   */
  readonly tokens: WeakMap<Authorizer, ResolvedToken>;
  endsAt: number;
}

export class AccessRecorder {
  readonly #now: () => number;
  /** The current recordings, by the accessor ID of their token. */
  readonly #recordings = new Map<string, Recording>();

  /** @param now returns milliseconds on a monotonic clock */
  constructor(now: () => number) {
    this.#now = now;
  }

  /**
   * Starts to record a token, or continues for `durationMs` from now.
   *
   * @returns what the token used since the start
   */
  record(accessor: string, durationMs: number): UsedPermissions {
    const now = this.#now();
    this.#removeEnded(now);
    let recording = this.#recordings.get(accessor);
    if (recording === undefined) {
      recording = { used: new UsedPermissions(), tokens: new WeakMap(), endsAt: now };
      this.#recordings.set(accessor, recording);
    }
    // Another caller may need the recording for longer, so it is never shortened.
    recording.endsAt = Math.max(recording.endsAt, now + durationMs);
    return recording.used;
  }

  /** Returns the token that a request uses: the same one, or one that records its decisions. */
  observe(token: ResolvedToken): ResolvedToken {
    return this.#recordings.size === 0 ? token : this.#observeRecorded(token);
  }

  #observeRecorded(token: ResolvedToken): ResolvedToken {
    this.#removeEnded(this.#now());
    const recording = this.#recordings.get(token.accessor);
    if (recording === undefined) return token;
    let recorded = recording.tokens.get(token.authorizer);
    if (recorded === undefined) {
      const authorizer = new RecordingAuthorizer(token.authorizer, recording.used);
      recorded = { ...token, authorizer };
      recording.tokens.set(token.authorizer, recorded);
    }
    return recorded;
  }

  #removeEnded(now: number): void {
    for (const [accessor, { endsAt }] of this.#recordings) {
      if (endsAt <= now) this.#recordings.delete(accessor);
    }
  }
}

/** Decides like another authorizer, and records what it allows. */
class RecordingAuthorizer implements Authorizer {
  readonly #authorizer: Authorizer;
  readonly #used: UsedPermissions;

  constructor(authorizer: Authorizer, used: UsedPermissions) {
    this.#authorizer = authorizer;
    this.#used = used;
  }

  get policies(): Authorizer["policies"] {
    return this.#authorizer.policies;
  }

  withPolicies(policies: Authorizer["policies"]): Authorizer {
    return this.#authorizer.withPolicies(policies);
  }

  allows(resource: AclResource, name: string, access: AclAccess): boolean {
    const isAllowed = this.#authorizer.allows(resource, name, access);
    // A list request is about all names under a prefix.
    return this.#recordIf(
      isAllowed,
      resource,
      access === "list" ? "prefix" : "exact",
      name,
      access,
    );
  }

  allowsPrefix(resource: "key" | "service", prefix: string, access: AclAccess): boolean {
    const isAllowed = this.#authorizer.allowsPrefix(resource, prefix, access);
    return this.#recordIf(isAllowed, resource, "prefix", prefix, access);
  }

  allowsAll(resource: AclResource, access: AclAccess, requested?: string): boolean {
    if (requested !== undefined) {
      // The requested name is recorded even without a result, because it can have one later.
      if (requested !== "") this.allows(resource, requested, access);
      return false;
    }
    const isAllowed = this.#authorizer.allowsAll(resource, access);
    return this.#recordIf(isAllowed, resource, "prefix", "", access);
  }

  allowsAny(resource: AclResource, access: AclAccess): boolean {
    return this.#authorizer.allowsAny(resource, access);
  }

  writesOneOf(resource: "node" | "service", names: readonly string[]): boolean {
    return this.#authorizer.writesOneOf(resource, names);
  }

  allowsImported(resource: "node" | "service"): boolean {
    // A token that may write a service needs no further rule to read imported records.
    if (!this.#authorizer.allowsAny("service", "write")) this.allowsAll(resource, "read");
    return this.#authorizer.allowsImported(resource);
  }

  readableKeysUnder(prefix: string): readonly KeyInterval[] {
    return this.#authorizer.readableKeysUnder(prefix);
  }

  explain(resource: AclResource, name: string, access: AclAccess): Decision {
    return this.#authorizer.explain(resource, name, access);
  }

  get ownServices(): readonly string[] {
    return this.#authorizer.ownServices;
  }

  #recordIf(
    isAllowed: boolean,
    resource: AclResource,
    match: NameRule["match"],
    name: string,
    access: AclAccess,
  ): boolean {
    if (isAllowed) this.#used.add(resource, match, name, access);
    return isAllowed;
  }
}
