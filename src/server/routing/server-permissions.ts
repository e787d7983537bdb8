/**
 * Resolves the tokens of requests that no routing precedes: those of the agent's own endpoints, of
 * proxies, snapshots and events. The leader does it while this server's store must not be used.
 */
import { createAuthorizer, type PermissionSource, type ResolvedToken } from "../../acl/index.ts";
import { RollcallError } from "../../errors/index.ts";
import { ANONYMOUS_ACCESSOR_ID, ANONYMOUS_SECRET } from "../../model/index.ts";
import { AclClient, DEFAULT_QUERY, type AclClientOptions } from "../../rpc/index.ts";
import type { TokenResolver } from "../access/index.ts";
import type { Consensus } from "../consensus/consensus.ts";
import { usesOwnState } from "./condition-guard.ts";

/** The longest time for which a server still accepts a token after it was revoked. */
const TOKEN_TTL_MS = 1000;

interface ServerPermissionsOptions extends Omit<AclClientOptions, "recorder"> {
  readonly tokens: TokenResolver;
  readonly consensus: Consensus;
}

export class ServerPermissions implements PermissionSource {
  readonly recorder: PermissionSource["recorder"];
  readonly #options: ServerPermissionsOptions;
  readonly #leader: AclClient;

  constructor(options: ServerPermissionsOptions) {
    this.#options = options;
    this.recorder = options.tokens.recorder;
    this.#leader = new AclClient({
      ...options,
      recorder: this.recorder,
      hasDownPolicy: false,
      config: () => {
        const { acl, datacenter } = options.config();
        return { datacenter, acl: { ...acl, tokenTtlMs: TOKEN_TTL_MS, downPolicy: "deny" } };
      },
    });
  }

  /**
   * Resolves the secret of a token: from this server's own state if that can be used, and otherwise
   * through the leader.
   *
   * @throws {RollcallError} `request/forbidden`; `raft/no-leader` if this server has no state, and
   *   finds no leader
   */
  resolve(secret: string): ResolvedToken | Promise<ResolvedToken> {
    const { tokens, consensus, config } = this.#options;
    if (usesOwnState(consensus)) return tokens.resolve(secret);
    const isAnonymous = secret === "" || secret === ANONYMOUS_SECRET;
    if (!isAnonymous || consensus.leader !== undefined) return this.#leader.resolve(secret);
    // Without a leader, the anonymous token gets the default policy, as on a client agent without
    // servers, because a new server must accept a join. A damaged server refuses instead, because
    // it has had the token's real rules before.
    if (consensus.condition.kind === "damaged") throw new RollcallError("raft/no-leader");
    const authorizer = createAuthorizer([], config().acl.defaultPolicy);
    return { accessor: ANONYMOUS_ACCESSOR_ID, authorizer, isUnresolved: true };
  }

  /**
   * Returns the token to send with a request to another datacenter. A local token is replaced by
   * "". See `TokenResolver.tokenForOtherDatacenter`.
   */
  async tokenForOtherDatacenter(secret: string): Promise<string> {
    const { tokens, consensus, delegate } = this.#options;
    if (secret === "" || consensus.condition.hasState) {
      return tokens.tokenForOtherDatacenter(secret);
    }
    const args = {
      ...DEFAULT_QUERY,
      Token: secret,
      TokenID: secret,
      TokenIDType: "secret",
    } as const;
    try {
      const { value } = await delegate.call("ACL.TokenRead", args);
      return value.Token?.Local === true ? "" : secret;
    } catch (error) {
      if (error instanceof RollcallError && error.code === "request/forbidden") return secret;
      throw error;
    }
  }
}
