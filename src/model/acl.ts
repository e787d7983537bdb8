/** Tokens, policies, roles, binding rules and auth methods of access control (Consul HTTP API, "ACLs"). */
import { foldCase } from "./fold-case.ts";
import {
  any,
  bool,
  bytes,
  duration,
  extension,
  int,
  list,
  map,
  nullableTime,
  omitEmpty,
  pointer,
  struct,
  text,
  time,
  type Static,
} from "./schema.ts";
import { wallMsOf } from "../go/index.ts";
import { zeroValue } from "./zero-value.ts";

/** Built-in policy with all permissions. */
export const GLOBAL_MANAGEMENT_ID = "00000000-0000-0000-0000-000000000001";
export const GLOBAL_READ_ONLY_ID = "00000000-0000-0000-0000-000000000002";
/** The original names of the built-in policies, by their IDs. */
export const BUILT_IN_POLICIES: ReadonlyMap<string, string> = new Map([
  [GLOBAL_MANAGEMENT_ID, "global-management"],
  [GLOBAL_READ_ONLY_ID, "builtin/global-read-only"],
]);
/** Accessor of the token for requests without a token. */
export const ANONYMOUS_ACCESSOR_ID = "00000000-0000-0000-0000-000000000002";
export const ANONYMOUS_SECRET = "anonymous";
/** IDs with this prefix belong to built-in policies and tokens. */
export const RESERVED_ID_PREFIX = "00000000-0000-0000-0000-0000000000";
/** Replaces secrets in responses to callers without `acl:write`. */
export const REDACTED_SECRET = "<hidden>";

/** Names that service and node identities can have. */
export const IDENTITY_NAME = /^[a-z0-9]([a-z0-9\-_]{0,254}[a-z0-9])?$/;

const INDEXES = { CreateIndex: int(), ModifyIndex: int() };

/** A link from a token or role to a policy or role. Servers resolve a name to its ID, and store the current name. */
const link = (name: string) => struct(name, { ID: text(), Name: text() });

const AclServiceIdentity = struct("ACLServiceIdentity", {
  ServiceName: text(),
  Datacenters: omitEmpty(
    list(text(), { description: "Where the identity applies; empty: everywhere" }),
  ),
});
const AclNodeIdentity = struct("ACLNodeIdentity", {
  NodeName: text(),
  Datacenter: text({ description: "The datacenter where the identity applies" }),
});
const AclTemplatedPolicyVariables = struct("ACLTemplatedPolicyVariables", {
  Name: omitEmpty(text()),
});
/** In Consul since version 1.17. */
const AclTemplatedPolicy = struct(
  "ACLTemplatedPolicy",
  {
    TemplateName: text({ description: "Such as builtin/service" }),
    TemplateVariables: AclTemplatedPolicyVariables,
    Datacenters: omitEmpty(
      list(text(), { description: "Where the policy applies; empty: everywhere" }),
    ),
  },
  { TemplateID: extension(text()) },
);
export type AclServiceIdentity = Static<typeof AclServiceIdentity>;
export type AclNodeIdentity = Static<typeof AclNodeIdentity>;
export type AclTemplatedPolicy = Static<typeof AclTemplatedPolicy>;

/** Sources of permissions, besides the policies and roles of a token. */
const IDENTITIES = {
  ServiceIdentities: omitEmpty(list(AclServiceIdentity)),
  NodeIdentities: omitEmpty(list(AclNodeIdentity)),
  TemplatedPolicies: extension(omitEmpty(list(AclTemplatedPolicy))),
};

const AclTokenPolicyLink = link("ACLTokenPolicyLink");
const AclTokenRoleLink = link("ACLTokenRoleLink");
/** A reference to a policy or role. */
export type AclLink = Static<typeof AclTokenPolicyLink>;

export const AclToken = struct(
  "ACLToken",
  {
    AccessorID: text({
      description: "Public ID. Empty for a legacy token that no leader has upgraded",
    }),
    SecretID: text({ description: "The secret that requests send" }),
    Description: text(),
    Policies: omitEmpty(list(AclTokenPolicyLink)),
    Roles: omitEmpty(list(AclTokenRoleLink)),
    ...IDENTITIES,
    Rules: omitEmpty(text({ description: "Only legacy tokens have their own rules" })),
    Local: bool({ description: "Whether the token exists only in its datacenter" }),
    AuthMethod: omitEmpty(
      text({ description: "The auth method of the login that created the token" }),
    ),
    ExpirationTime: omitEmpty(nullableTime()),
    ExpirationTTL: omitEmpty(duration({ description: "Only in requests: sets ExpirationTime" })),
    CreateTime: time(),
    Hash: bytes({ description: "Changes with the content of the token" }),
    ...INDEXES,
  },
  /** "management" or "client" for legacy tokens; "" for others. */
  { Type: text() },
);
export type AclToken = Static<typeof AclToken>;
export const ZERO_TOKEN = zeroValue(AclToken);

type Expiring = Pick<AclToken, "ExpirationTime">;

/** Returns Infinity for a token that does not expire. Consul also stores the zero time for that. */
export const expirationMsOf = ({ ExpirationTime }: Expiring): number =>
  ExpirationTime === null || wallMsOf(ExpirationTime) === wallMsOf(ZERO_TOKEN.CreateTime)
    ? Infinity
    : wallMsOf(ExpirationTime);

export const isExpired = (token: Expiring, wallMs: number): boolean =>
  expirationMsOf(token) <= wallMs;

/** A token in a list. */
export const AclTokenListStub = struct("ACLTokenListStub", {
  AccessorID: text(),
  SecretID: extension(text({ description: "`<hidden>` for callers without acl:write" })),
  Description: text(),
  Policies: omitEmpty(list(AclTokenPolicyLink)),
  Roles: omitEmpty(list(AclTokenRoleLink)),
  ...IDENTITIES,
  Local: bool(),
  AuthMethod: omitEmpty(text()),
  ExpirationTime: omitEmpty(nullableTime()),
  CreateTime: time(),
  Hash: bytes(),
  ...INDEXES,
  Legacy: omitEmpty(bool({ description: "Whether the token has rules of its own" })),
});
export type AclTokenListStub = Static<typeof AclTokenListStub>;

export const AclPolicy = struct(
  "ACLPolicy",
  {
    ID: text(),
    Name: text(),
    Description: text(),
    Rules: text({ description: "HCL or JSON" }),
    Datacenters: omitEmpty(
      list(text(), { description: "Where the policy applies; empty: everywhere" }),
    ),
    Hash: bytes({ description: "Changes with the content of the policy" }),
    ...INDEXES,
  },
  /** 0: current syntax; 1: the syntax of legacy tokens. */
  { Syntax: int() },
);
export type AclPolicy = Static<typeof AclPolicy>;
export const ZERO_POLICY = zeroValue(AclPolicy);

export const AclPolicyListStub = struct("ACLPolicyListStub", {
  ID: text(),
  Name: text(),
  Description: text(),
  Datacenters: list(text()),
  Hash: bytes(),
  ...INDEXES,
});
export type AclPolicyListStub = Static<typeof AclPolicyListStub>;

export const AclRole = struct("ACLRole", {
  ID: text(),
  Name: text(),
  Description: text(),
  Policies: omitEmpty(list(link("ACLRolePolicyLink"))),
  ...IDENTITIES,
  Hash: bytes({ description: "Changes with the content of the role" }),
  ...INDEXES,
});
export type AclRole = Static<typeof AclRole>;

export const AclBindingRule = struct("ACLBindingRule", {
  ID: text(),
  Description: text(),
  AuthMethod: text(),
  Selector: text({ description: "A filter on the identity of a login; empty: every login" }),
  BindType: text({ description: "service, node, role, policy or templated-policy" }),
  BindName: text({ description: "May contain variables, such as ${value.name}" }),
  BindVars: extension(omitEmpty(pointer(AclTemplatedPolicyVariables))),
  ...INDEXES,
});
export type AclBindingRule = Static<typeof AclBindingRule>;

export const AclAuthMethod = struct("ACLAuthMethod", {
  MaxTokenTTL: omitEmpty(
    duration({ output: "string", description: "Lifetime of tokens from logins; 0: unlimited" }),
  ),
  Name: text(),
  Type: text({ description: "jwt, kubernetes or oidc" }),
  DisplayName: omitEmpty(text()),
  Description: omitEmpty(text()),
  TokenLocality: omitEmpty(text({ description: "local (default) or global" })),
  Config: map(any(), { description: "Depends on the type" }),
  ...INDEXES,
});
export type AclAuthMethod = Static<typeof AclAuthMethod>;

export const AclAuthMethodListStub = struct("ACLAuthMethodListStub", {
  MaxTokenTTL: extension(omitEmpty(duration({ output: "string" }))),
  Name: text(),
  Type: text(),
  DisplayName: omitEmpty(text()),
  Description: omitEmpty(text()),
  TokenLocality: extension(omitEmpty(text())),
  ...INDEXES,
});
export type AclAuthMethodListStub = Static<typeof AclAuthMethodListStub>;

/** A legacy token in the API of Consul before 1.4. */
export const LegacyAcl = struct("ACL", {
  ID: text({ description: "The secret" }),
  Name: text(),
  Type: text({ description: "client or management" }),
  Rules: text(),
  ...INDEXES,
});
export type LegacyAcl = Static<typeof LegacyAcl>;

export const AclReplicationStatus = struct("ACLReplicationStatus", {
  Enabled: bool(),
  Running: bool(),
  SourceDatacenter: text(),
  ReplicationType: text(),
  ReplicatedIndex: int(),
  ReplicatedRoleIndex: int(),
  ReplicatedTokenIndex: int(),
  LastSuccess: time(),
  LastError: time(),
  LastErrorMessage: extension(text()),
});
export type AclReplicationStatus = Static<typeof AclReplicationStatus>;
export const ZERO_REPLICATION_STATUS = zeroValue(AclReplicationStatus);

export const AclLoginParams = struct("ACLLoginParams", {
  AuthMethod: text(),
  BearerToken: text(),
  Meta: map(text()),
});
export type AclLoginParams = Static<typeof AclLoginParams>;

/** Starts a login in the browser (Consul Enterprise HTTP API, "OIDC Authorization URL Request"). */
export const AclOidcAuthUrlParams = struct("ACLOIDCAuthURLParams", {
  AuthMethod: text(),
  RedirectURI: text({ description: "One of the AllowedRedirectURIs of the auth method" }),
  ClientNonce: text({ description: "A secret of the client, which the callback must repeat" }),
  Meta: map(text(), { description: "Becomes part of the token's description" }),
});
export type AclOidcAuthUrlParams = Static<typeof AclOidcAuthUrlParams>;

export const AclOidcAuthUrl = struct("ACLOIDCAuthURL", {
  AuthURL: text({ description: "The page of the provider to open in the browser" }),
});

/** Completes a login in the browser (Consul Enterprise HTTP API, "OIDC Callback"). */
export const AclOidcCallbackParams = struct("ACLOIDCCallbackParams", {
  AuthMethod: text(),
  State: text({ description: "From the query of the redirect" }),
  Code: text({ description: "From the query of the redirect" }),
  ClientNonce: text(),
  Meta: map(text(), { description: "Becomes part of the token's description" }),
});
export type AclOidcCallbackParams = Static<typeof AclOidcCallbackParams>;

export const AclAuthorizationRequest = struct("ACLAuthorizationRequest", {
  Resource: text({ description: "Such as key, service or operator" }),
  Segment: omitEmpty(
    text({ description: "Name of the key, service, ...; not for acl, keyring, operator and mesh" }),
  ),
  Access: text({ description: "read, list or write" }),
});
export type AclAuthorizationRequest = Static<typeof AclAuthorizationRequest>;

export const AclAuthorizationResponse = struct("ACLAuthorizationResponse", {
  ...AclAuthorizationRequest.properties,
  Allow: bool(),
});
export type AclAuthorizationResponse = Static<typeof AclAuthorizationResponse>;

/** The decision about an access, with the rule that decided. */
export const AclExplanation = struct("ACLExplanation", {
  AccessorID: text({ description: "Accessor of the token" }),
  Description: text({ description: "Description of the token" }),
  Allowed: bool(),
  Policy: text({ description: "Policy with the rule that decided; empty: the default policy" }),
  Rule: text({ description: "The rule that decided; empty: the default policy" }),
});
export type AclExplanation = Static<typeof AclExplanation>;

/** The accesses of a token since its recording started. */
export const AclRecording = struct("ACLRecording", {
  AccessorID: text({ description: "Accessor of the token" }),
  Rules: text({ description: "The rules of the smallest policy that allows what the token used" }),
  Folded: list(text(), {
    description: "Resources with too many names: their rules allow common prefixes instead",
  }),
  Agents: list(text(), { description: "Names of the agents that record" }),
  Missing: map(text(), { description: "Servers that do not record: the reason, by name" }),
});
export type AclRecording = Static<typeof AclRecording>;

/** Whether a token has the identity of this service. An empty name matches every token. */
export const matchesServiceIdentity = (
  { ServiceIdentities }: Pick<AclToken, "ServiceIdentities">,
  name: string,
): boolean =>
  name === "" ||
  (ServiceIdentities ?? []).some(({ ServiceName }) => foldCase(ServiceName) === foldCase(name));
