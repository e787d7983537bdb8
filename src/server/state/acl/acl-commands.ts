/** Builds the log commands that write ACL records. */
import {
  AclAuthMethod,
  AclBindingRule,
  AclPolicy,
  AclRole,
  AclToken,
  bool,
  int,
  list,
  msgpackCodec,
  struct,
  text,
  type Command,
  type OpaqueCommandType,
  type Static,
  type TSchema,
} from "../../../model/index.ts";
import { OPAQUE_RECORD } from "../opaque-record.ts";

export const commandBuilder = <T extends TSchema>(
  type: OpaqueCommandType,
  schema: T,
): ((body: Static<T>) => Command) => {
  const codec = msgpackCodec(schema);
  return (body) => ({ type, body: OPAQUE_RECORD.decode(codec.encode(body)) });
};

const ids = (type: OpaqueCommandType, name: string, field: string) => {
  const build = commandBuilder(type, struct(name, { [field]: list(text()) }));
  return (...deleted: readonly string[]): Command => build({ [field]: deleted });
};

const setTokens = commandBuilder(
  "ACLTokenSet",
  struct("ACLTokenBatchSetRequest", {
    Tokens: list(AclToken),
    CAS: bool(),
    AllowMissingLinks: bool(),
    ProhibitUnprivileged: bool(),
    FromReplication: bool(),
  }),
);
const PLAIN = {
  CAS: false,
  AllowMissingLinks: false,
  ProhibitUnprivileged: false,
  FromReplication: false,
};
const setPolicies = commandBuilder(
  "ACLPolicySet",
  struct("ACLPolicyBatchSetRequest", { Policies: list(AclPolicy) }),
);
const setRoles = commandBuilder(
  "ACLRoleSet",
  struct("ACLRoleBatchSetRequest", { Roles: list(AclRole), AllowMissingLinks: bool() }),
);
const setBindingRules = commandBuilder(
  "ACLBindingRuleSet",
  struct("ACLBindingRuleBatchSetRequest", { BindingRules: list(AclBindingRule) }),
);
const setAuthMethods = commandBuilder(
  "ACLAuthMethodSet",
  struct("ACLAuthMethodBatchSetRequest", { AuthMethods: list(AclAuthMethod) }),
);

export const aclCommand = {
  /**
   * Creates the first management token.
   *
   * @param resetIndex of the previous bootstrap, to allow another one; 0 for the first
   */
  bootstrap: commandBuilder(
    "ACLBootstrap",
    struct("ACLTokenBootstrapRequest", { Token: AclToken, ResetIndex: int() }),
  ),
  setToken: (token: AclToken): Command => setTokens({ ...PLAIN, Tokens: [token] }),
  /** Skips the tokens that have changed since they were read. */
  upgradeTokens: (tokens: readonly AclToken[]): Command =>
    setTokens({ ...PLAIN, CAS: true, Tokens: tokens }),
  /**
   * Sets global tokens of the primary datacenter. Their policies, roles and auth methods may be
   * missing here.
   */
  replicateTokens: (tokens: readonly AclToken[]): Command =>
    setTokens({ ...PLAIN, AllowMissingLinks: true, FromReplication: true, Tokens: tokens }),
  setPolicy: (policy: AclPolicy): Command => setPolicies({ Policies: [policy] }),
  /** Sets policies of the primary datacenter. */
  replicatePolicies: (policies: readonly AclPolicy[]): Command =>
    setPolicies({ Policies: policies }),
  setRole: (role: AclRole): Command => setRoles({ Roles: [role], AllowMissingLinks: false }),
  /** Sets roles of the primary datacenter, or restored ones. Their policies may be missing here. */
  replicateRoles: (roles: readonly AclRole[]): Command =>
    setRoles({ Roles: roles, AllowMissingLinks: true }),
  setBindingRule: (rule: AclBindingRule): Command => setBindingRules({ BindingRules: [rule] }),
  setAuthMethod: (method: AclAuthMethod): Command => setAuthMethods({ AuthMethods: [method] }),
  /** Deletes tokens by their accessor IDs. */
  deleteTokens: ids("ACLTokenDelete", "ACLTokenBatchDeleteRequest", "TokenIDs"),
  deletePolicies: ids("ACLPolicyDelete", "ACLPolicyBatchDeleteRequest", "PolicyIDs"),
  deleteRoles: ids("ACLRoleDelete", "ACLRoleBatchDeleteRequest", "RoleIDs"),
  deleteBindingRules: ids(
    "ACLBindingRuleDelete",
    "ACLBindingRuleBatchDeleteRequest",
    "BindingRuleIDs",
  ),
  deleteAuthMethods: ids(
    "ACLAuthMethodDelete",
    "ACLAuthMethodBatchDeleteRequest",
    "AuthMethodNames",
  ),
} as const;
