/** ACL: tokens, policies, roles, binding rules and auth methods. */
import { refused } from "../../errors/index.ts";
import {
  AclAuthMethod,
  AclAuthMethodListStub,
  AclAuthorizationRequest,
  AclAuthorizationResponse,
  AclBindingRule,
  AclLoginParams,
  AclOidcAuthUrlParams,
  AclOidcCallbackParams,
  AclOidcMethod,
  AclPolicy,
  AclPolicyListStub,
  AclRecording,
  AclReplicationStatus,
  AclRestore,
  AclRole,
  AclToken,
  AclTokenListStub,
  bool,
  extension,
  int,
  list,
  msgpackCodec,
  pointer,
  struct,
  text,
  zeroValue,
  type Static,
  type TSchema,
} from "../../model/index.ts";
import {
  answer,
  casVariant,
  convertedQueryArgs,
  DATACENTER_ARGS,
  listAnswer,
  listReply,
  method,
  query,
  queryArgs,
  requestArgs,
  TEXT_REPLY,
  unconvertedReply,
  type ReplyCodec,
  type Conditional,
} from "./method.ts";
import { toQuery, type Answer, type QueryOptions } from "./query.ts";
import { BLOCKING_READ, DELETE, READ, WRITE } from "./traits.ts";

export interface TokenQuery extends QueryOptions {
  readonly TokenID: string;
  readonly TokenIDType: "secret" | "accessor";
  /** Whether the reply includes the content of the token's policies and roles. */
  readonly Expanded?: boolean;
  /**
   * The `digestOfLinks` of the roles and policies that the caller has cached for the token. It
   * applies only to a read by secret. Consul ignores this field.
   */
  readonly LinksDigest?: string;
}
/** The additions to a token for `Expanded`. */
const EXPANSION = {
  AgentACLDefaultPolicy: extension(text()),
  AgentACLDownPolicy: extension(text()),
  ExpandedPolicies: extension(list(AclPolicy)),
  ExpandedRoles: extension(list(AclRole)),
  ResolvedByAgent: extension(text()),
};
type Expansion = { readonly [K in keyof typeof EXPANSION]: Static<(typeof EXPANSION)[K]> };
const NO_EXPANSION: Expansion = zeroValue(struct("ExpandedTokenInfo", EXPANSION));
export interface TokenAnswer {
  readonly Expansion?: Expansion;
  /** The token, or null if there is no such token. */
  readonly Token: AclToken | null;
  /** Whether the secret is replaced by `REDACTED_SECRET`. */
  readonly Redacted: boolean;
  /** The datacenter of a local token; "" for a global one. */
  readonly SourceDatacenter: string;
  /** Whether the server confirms `LinksDigest`, so the caller need not read those records again. */
  readonly HasSameLinks?: boolean;
}
export interface TokenListQuery extends QueryOptions {
  readonly IncludeLocal: boolean;
  readonly IncludeGlobal: boolean;
  /**
   * The ID of a policy to which listed tokens must link. `Role` is an ID too, and `AuthMethod` is a
   * name. An empty filter matches any token.
   */
  readonly Policy: string;
  readonly Role: string;
  readonly AuthMethod: string;
  /** Selects the tokens that have a service identity with this name. */
  readonly ServiceName?: string;
}
const TOKEN_LIST_FIELDS = {
  AuthMethod: text(),
  IncludeGlobal: bool(),
  IncludeLocal: bool(),
  Policy: text(),
  Role: text(),
  ServiceName: extension(text()),
};
function tokenListFields(query: Omit<TokenListQuery, keyof QueryOptions>) {
  const { AuthMethod, IncludeGlobal, IncludeLocal, Policy, Role, ServiceName = "" } = query;
  return { AuthMethod, IncludeGlobal, IncludeLocal, Policy, Role, ServiceName };
}

export interface TokenBatch {
  readonly Tokens: readonly AclToken[];
  readonly Redacted: boolean;
  /** Whether tokens are missing because the caller may not read them. */
  readonly Removed: boolean;
}
/** A query for one policy, either by ID or by name. The other field is empty. */
export interface PolicyQuery extends QueryOptions {
  readonly PolicyID: string;
  readonly PolicyName: string;
}
export interface RoleQuery extends QueryOptions {
  readonly RoleID: string;
  readonly RoleName: string;
}

/**
 * Returns the codec for the arguments of a write: the given fields, plus the datacenter and the
 * caller's token.
 */
const writeArgs = <F extends Record<string, TSchema>>(name: string, fields: F) =>
  requestArgs(struct(name, { Datacenter: text(), ...fields }, { Token: text() }));

/** Returns the codec of a reply that has one record, or null if there is none. */
function recordAnswer<N extends string, T extends TSchema>(
  name: N,
  record: T,
): ReplyCodec<Answer<{ readonly [K in N]: Static<T> | null }>> {
  type Value = { readonly [K in N]: Static<T> | null };
  return answer(
    { [name]: pointer(record) },
    {
      toWire: (value: Value) => ({ [name]: value[name] }),
      fromWire: (wire) => ({ [name]: wire[name] ?? null }) as Value,
    },
  );
}

const tokenReply = unconvertedReply(msgpackCodec(AclToken));

/**
 * Refuses a reply that lacks the templated policies that were written. Servers of Consul 1.16 store
 * a token or role without them, and report no error.
 */
function requireTemplatesStored<R extends AclToken | AclRole>(stored: R, given: R): R {
  if ((given.TemplatedPolicies ?? []).length === 0 || stored.TemplatedPolicies !== null) {
    return stored;
  }
  const id = "ID" in stored ? stored.ID : stored.AccessorID;
  throw refused(
    `The servers do not support templated policies, and stored ${id} without them. Give it a policy instead.`,
  );
}

const POLICIES = listAnswer("Policies", AclPolicy);
const ROLES = listAnswer("Roles", AclRole);
const POLICY_IDS = queryArgs({ PolicyIDs: list(text()) });
const ROLE_IDS = queryArgs({ RoleIDs: list(text()) });
const DONE = unconvertedReply(msgpackCodec(bool()));

export interface WriteArgs {
  readonly Datacenter: string;
  /** The secret of the caller's token. */
  readonly Token?: string;
}
/** The recording ends after `DurationMs`, unless another request continues it. */
export interface AclRecordQuery extends WriteArgs {
  readonly AccessorID: string;
  readonly DurationMs: number;
  /** Whether another server has sent the call, which must then not be forwarded again. */
  readonly Forwarded: boolean;
}
type TokenWrite = WriteArgs & { readonly ACLToken: AclToken; readonly Create: boolean };
const TOKEN_WRITE_ARGS = writeArgs("ACLTokenSetRequest", { ACLToken: AclToken, Create: bool() });

type PolicyIds = QueryOptions & { readonly PolicyIDs: readonly string[] | null };
type Policies = { readonly Policies: readonly AclPolicy[] };
type RoleIds = QueryOptions & { readonly RoleIDs: readonly string[] | null };
type Roles = { readonly Roles: readonly AclRole[] };

export const ACL = {
  /** Creates the first management token. `BootstrapSecret` may be its secret; "": a random one. */
  "ACL.BootstrapTokens": method<WriteArgs & { readonly BootstrapSecret: string }, AclToken>({
    routing: "leader",
    rate: "read",
    args: writeArgs("ACLInitialTokenBootstrapRequest", { BootstrapSecret: extension(text()) }),
    reply: tokenReply,
  }),

  "ACL.TokenRead": query<TokenQuery, TokenAnswer>({
    ...BLOCKING_READ,
    failsFast: true,
    // A full heap must not refuse this call, because agents resolve the tokens of deletes with it.
    isVital: true,
    args: convertedQueryArgs(
      {
        Expanded: extension(bool()),
        LinksDigest: extension(text()),
        TokenID: text(),
        TokenIDType: text<"secret" | "accessor">(),
      },
      {
        toWire: ({ Expanded = false, LinksDigest = "", TokenID, TokenIDType }: TokenQuery) => ({
          Expanded,
          LinksDigest,
          TokenID,
          TokenIDType,
        }),
        fromWire: (wire) => {
          const { Expanded, LinksDigest, TokenID, TokenIDType } = wire;
          const extensions = {
            ...(Expanded && { Expanded }),
            ...(LinksDigest !== "" && { LinksDigest }),
          };
          return { ...toQuery(wire), TokenID, TokenIDType, ...extensions };
        },
      },
    ),
    reply: answer(
      {
        ...EXPANSION,
        HasSameLinks: extension(bool()),
        Redacted: bool(),
        SourceDatacenter: text(),
        Token: pointer(AclToken),
      },
      {
        toWire: ({ Expansion = NO_EXPANSION, HasSameLinks = false, ...value }: TokenAnswer) => ({
          ...value,
          HasSameLinks,
          ...Expansion,
        }),
        fromWire: ({ HasSameLinks, Redacted, SourceDatacenter, Token, ...wire }) => {
          const {
            AgentACLDefaultPolicy,
            AgentACLDownPolicy,
            ExpandedPolicies,
            ExpandedRoles,
            ResolvedByAgent,
          } = wire;
          const Expansion = {
            AgentACLDefaultPolicy,
            AgentACLDownPolicy,
            ExpandedPolicies,
            ExpandedRoles,
            ResolvedByAgent,
          };
          return {
            Token,
            Redacted,
            SourceDatacenter,
            ...(HasSameLinks && { HasSameLinks }),
            ...(ResolvedByAgent === "" ? {} : { Expansion }),
          };
        },
      },
    ),
  }),
  "ACL.TokenList": query<TokenListQuery, { readonly Tokens: readonly AclTokenListStub[] }>({
    ...BLOCKING_READ,
    args: convertedQueryArgs(TOKEN_LIST_FIELDS, {
      toWire: (args: TokenListQuery) => tokenListFields(args),
      fromWire: (wire) => ({ ...toQuery(wire), ...tokenListFields(wire) }),
    }),
    reply: listAnswer("Tokens", AclTokenListStub),
  }),
  "ACL.TokenBatchRead": query<
    QueryOptions & { readonly AccessorIDs: readonly string[] | null },
    TokenBatch
  >({
    ...BLOCKING_READ,
    args: queryArgs({ AccessorIDs: list(text()) }),
    reply: answer(
      { Redacted: bool(), Removed: bool(), Tokens: list(AclToken) },
      {
        toWire: (value: TokenBatch) => value,
        fromWire: ({ Tokens, Redacted, Removed }) => ({ Tokens: Tokens ?? [], Redacted, Removed }),
      },
    ),
  }),
  /** Creates or updates a token. `Create`: the given accessor must be unused. */
  "ACL.TokenSet": method<TokenWrite & Conditional, AclToken>({
    ...WRITE,
    variant: casVariant("ACL.TokenSet"),
    timer: "acl.token.upsert",
    changesPermissions: ({ Create }) => !Create,
    args: TOKEN_WRITE_ARGS,
    reply: {
      ...tokenReply,
      fromWire: (stored: AclToken, { ACLToken }: TokenWrite) =>
        requireTemplatesStored(stored, ACLToken),
    },
  }),
  /** Creates a token with the permissions of the one with this accessor. */
  "ACL.TokenClone": method<TokenWrite, AclToken>({
    routing: "leader",
    timer: "acl.token.clone",
    rate: "read",
    args: TOKEN_WRITE_ARGS,
    reply: tokenReply,
  }),
  /** Deletes the token with the accessor `TokenID`, and returns that accessor. */
  "ACL.TokenDelete": method<WriteArgs & { readonly TokenID: string }, string>({
    ...DELETE,
    timer: "acl.token.delete",
    args: writeArgs("ACLTokenDeleteRequest", { TokenID: text() }),
    reply: TEXT_REPLY,
  }),

  "ACL.PolicyRead": query<PolicyQuery, { readonly Policy: AclPolicy | null }>({
    ...BLOCKING_READ,
    args: queryArgs({ PolicyID: text(), PolicyName: text() }),
    reply: recordAnswer("Policy", AclPolicy),
  }),
  "ACL.PolicyList": query<QueryOptions, { readonly Policies: readonly AclPolicyListStub[] }>({
    ...BLOCKING_READ,
    args: queryArgs({}),
    reply: listAnswer("Policies", AclPolicyListStub),
  }),
  "ACL.PolicyBatchRead": query<PolicyIds, Policies>({
    ...BLOCKING_READ,
    args: POLICY_IDS,
    reply: POLICIES,
  }),
  /** Returns policies of the caller's token, for an agent that authorizes the caller's request. */
  "ACL.PolicyResolve": query<PolicyIds, Policies>({
    ...READ,
    failsFast: true,
    isVital: true,
    args: POLICY_IDS,
    reply: listAnswer("Policies", AclPolicy, { index: 1 }),
  }),
  /** Creates a policy if `ID` is empty. */
  "ACL.PolicySet": method<WriteArgs & Conditional & { readonly Policy: AclPolicy }, AclPolicy>({
    ...WRITE,
    variant: casVariant("ACL.PolicySet"),
    timer: "acl.policy.upsert",
    changesPermissions: () => true,
    args: writeArgs("ACLPolicySetRequest", { Policy: AclPolicy }),
    reply: unconvertedReply(msgpackCodec(AclPolicy)),
  }),
  /** Returns the name of the deleted policy. */
  "ACL.PolicyDelete": method<WriteArgs & { readonly PolicyID: string }, string>({
    ...DELETE,
    timer: "acl.policy.delete",
    isIdempotent: true,
    args: writeArgs("ACLPolicyDeleteRequest", { PolicyID: text() }),
    reply: TEXT_REPLY,
  }),

  "ACL.RoleRead": query<RoleQuery, { readonly Role: AclRole | null }>({
    ...BLOCKING_READ,
    args: queryArgs({ RoleID: text(), RoleName: text() }),
    reply: recordAnswer("Role", AclRole),
  }),
  /** Lists the roles. With `Policy`, it lists only those that have the policy with this ID. */
  "ACL.RoleList": query<QueryOptions & { readonly Policy: string }, Roles>({
    ...BLOCKING_READ,
    args: queryArgs({ Policy: text() }),
    reply: ROLES,
  }),
  "ACL.RoleBatchRead": query<RoleIds, Roles>({ ...BLOCKING_READ, args: ROLE_IDS, reply: ROLES }),
  /** Returns roles of the caller's token, like `ACL.PolicyResolve`. */
  "ACL.RoleResolve": query<RoleIds, Roles>({
    ...READ,
    failsFast: true,
    isVital: true,
    args: ROLE_IDS,
    reply: listAnswer("Roles", AclRole, { index: 1 }),
  }),
  /** Creates a role if `ID` is empty. */
  "ACL.RoleSet": method<WriteArgs & Conditional & { readonly Role: AclRole }, AclRole>({
    ...WRITE,
    variant: casVariant("ACL.RoleSet"),
    timer: "acl.role.upsert",
    changesPermissions: () => true,
    args: writeArgs("ACLRoleSetRequest", { Role: AclRole }),
    reply: {
      codec: msgpackCodec(AclRole),
      fromWire: (stored: AclRole, { Role }: { readonly Role: AclRole }) =>
        requireTemplatesStored(stored, Role),
    },
  }),
  /** Returns the name of the deleted role. */
  "ACL.RoleDelete": method<WriteArgs & { readonly RoleID: string }, string>({
    ...DELETE,
    timer: "acl.role.delete",
    isIdempotent: true,
    args: writeArgs("ACLRoleDeleteRequest", { RoleID: text() }),
    reply: TEXT_REPLY,
  }),

  "ACL.BindingRuleRead": query<
    QueryOptions & { readonly BindingRuleID: string },
    { readonly BindingRule: AclBindingRule | null }
  >({
    ...BLOCKING_READ,
    args: queryArgs({ BindingRuleID: text() }),
    reply: recordAnswer("BindingRule", AclBindingRule),
  }),
  /** Lists the binding rules. With `AuthMethod`, it lists only those of this auth method. */
  "ACL.BindingRuleList": query<
    QueryOptions & { readonly AuthMethod: string },
    { readonly BindingRules: readonly AclBindingRule[] }
  >({
    ...BLOCKING_READ,
    args: queryArgs({ AuthMethod: text() }),
    reply: listAnswer("BindingRules", AclBindingRule),
  }),
  /** Creates a rule if `ID` is empty. */
  "ACL.BindingRuleSet": method<
    WriteArgs & Conditional & { readonly BindingRule: AclBindingRule },
    AclBindingRule
  >({
    ...WRITE,
    variant: casVariant("ACL.BindingRuleSet"),
    timer: "acl.bindingrule.upsert",
    args: writeArgs("ACLBindingRuleSetRequest", { BindingRule: AclBindingRule }),
    reply: unconvertedReply(msgpackCodec(AclBindingRule)),
  }),
  "ACL.BindingRuleDelete": method<WriteArgs & { readonly BindingRuleID: string }, boolean>({
    ...DELETE,
    timer: "acl.bindingrule.delete",
    isIdempotent: true,
    args: writeArgs("ACLBindingRuleDeleteRequest", { BindingRuleID: text() }),
    reply: DONE,
  }),

  /**
   * Writes or deletes a policy, role or binding rule with its ID. Returns false if it has another
   * index. Consul does not have this method.
   */
  "ACL.Restore": method<WriteArgs & { readonly Restore: AclRestore }, boolean>({
    ...WRITE,
    changesPermissions: () => true,
    args: writeArgs("ACLRestoreRequest", { Restore: AclRestore }),
    reply: DONE,
    fallback: () =>
      Promise.reject(
        refused("a server that runs Consul cannot restore ACL objects. Upgrade the servers first"),
      ),
  }),

  "ACL.AuthMethodRead": query<
    QueryOptions & { readonly AuthMethodName: string },
    { readonly AuthMethod: AclAuthMethod | null }
  >({
    ...BLOCKING_READ,
    args: queryArgs({ AuthMethodName: text() }),
    reply: recordAnswer("AuthMethod", AclAuthMethod),
  }),
  "ACL.AuthMethodList": query<
    QueryOptions,
    { readonly AuthMethods: readonly AclAuthMethodListStub[] }
  >({
    ...BLOCKING_READ,
    args: queryArgs({}),
    reply: listAnswer("AuthMethods", AclAuthMethodListStub),
  }),
  "ACL.AuthMethodSet": method<
    WriteArgs & Conditional & { readonly AuthMethod: AclAuthMethod },
    AclAuthMethod
  >({
    ...WRITE,
    variant: casVariant("ACL.AuthMethodSet"),
    timer: "acl.authmethod.upsert",
    args: writeArgs("ACLAuthMethodSetRequest", { AuthMethod: AclAuthMethod }),
    reply: unconvertedReply(msgpackCodec(AclAuthMethod)),
  }),
  /** Deletes an auth method, together with its binding rules and the tokens of its logins. */
  "ACL.AuthMethodDelete": method<WriteArgs & { readonly AuthMethodName: string }, boolean>({
    ...DELETE,
    timer: "acl.authmethod.delete",
    args: writeArgs("ACLAuthMethodDeleteRequest", { AuthMethodName: text() }),
    reply: DONE,
  }),

  /** Creates a token for the bearer of an identity that an auth method trusts. */
  "ACL.Login": method<WriteArgs & { readonly Auth: AclLoginParams | null }, AclToken>({
    ...WRITE,
    timer: "acl.login",
    args: writeArgs("ACLLoginRequest", { Auth: pointer(AclLoginParams) }),
    reply: tokenReply,
  }),
  /**
   * Returns the auth methods that may redirect a browser to the web UI at `RedirectURI`. Consul
   * does not have this method, and a leader that runs Consul cannot complete such a login.
   */
  "ACL.OIDCMethods": method<WriteArgs & { readonly RedirectURI: string }, readonly AclOidcMethod[]>(
    {
      routing: "leader",
      rate: "read",
      isIdempotent: true,
      isRollcallOnly: true,
      args: writeArgs("ACLOIDCMethodsRequest", { RedirectURI: text() }),
      reply: listReply(AclOidcMethod),
      fallback: () => Promise.resolve([]),
    },
  ),
  /**
   * Returns the page of the identity provider where a login with the browser starts. Consul's open
   * version lacks this method.
   */
  "ACL.OIDCAuthURL": method<WriteArgs & { readonly Auth: AclOidcAuthUrlParams }, string>({
    routing: "leader",
    rate: "read",
    isIdempotent: true,
    args: writeArgs("ACLOIDCAuthURLRequest", { Auth: AclOidcAuthUrlParams }),
    reply: TEXT_REPLY,
  }),
  /** Completes a login with the browser: creates a token. */
  "ACL.OIDCCallback": method<WriteArgs & { readonly Auth: AclOidcCallbackParams }, AclToken>({
    ...WRITE,
    args: writeArgs("ACLOIDCCallbackRequest", { Auth: AclOidcCallbackParams }),
    reply: tokenReply,
  }),
  /** Deletes the caller's token if a login created it. */
  "ACL.Logout": method<WriteArgs, boolean>({
    ...WRITE,
    timer: "acl.logout",
    args: writeArgs("ACLLogoutRequest", {}),
    reply: DONE,
  }),
  /** Returns which of these requests the caller's token allows. */
  "ACL.Authorize": method<
    QueryOptions & { readonly Requests: readonly AclAuthorizationRequest[] | null },
    readonly AclAuthorizationResponse[]
  >({
    ...READ,
    args: queryArgs({ Requests: list(AclAuthorizationRequest) }),
    reply: listReply(AclAuthorizationResponse),
  }),
  /**
   * Records what a token uses, on all servers of the datacenter. Consul does not have this method.
   */
  "ACL.Record": method<AclRecordQuery, AclRecording>({
    routing: "any-server",
    rate: "read",
    args: writeArgs("ACLRecordRequest", {
      AccessorID: text(),
      DurationMs: int(),
      Forwarded: bool(),
    }),
    reply: unconvertedReply(msgpackCodec(AclRecording)),
  }),
  "ACL.ReplicationStatus": method<{ readonly Datacenter: string }, AclReplicationStatus>({
    routing: "leader",
    rate: "read",
    isIdempotent: true,
    args: DATACENTER_ARGS,
    reply: unconvertedReply(msgpackCodec(AclReplicationStatus)),
  }),
};
