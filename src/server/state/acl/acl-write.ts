/**
 * Log commands 11, 17 to 20 and 23 to 28: ACL tokens, policies, roles, binding rules and auth
 * methods (Consul: agent/consul/state/acl.go).
 *
 * Links to policies and roles are stored with their current names. A legacy token has no accessor
 * until a leader upgrades it.
 *
 * Each version of Consul accepts only its own rules for a built-in policy. This store accepts all,
 * so that it follows any leader.
 */
import type { Steps } from "../../../collections/index.ts";
import { refused } from "../../../errors/index.ts";
import { goQuote } from "../../../encoding/go/index.ts";
import {
  type AclToken,
  ANONYMOUS_ACCESSOR_ID,
  BUILT_IN_POLICIES,
  tokenHash,
  type OpaqueRecord,
} from "../../../model/index.ts";
import { decodeGoText, type AnyValue } from "../../../encoding/msgpack/index.ts";
import { foldCase, joinKey } from "../keys.ts";
import { getIndex, getRecord, getRecords, getText, getTexts } from "../opaque-record.ts";
import { decodeToken } from "../record-decoder.ts";
import { indexRow } from "../tables.ts";
import type { WriteTx } from "../write-tx.ts";

/** Returns the hash of a token as a stored record has it. */
export function hashText(token: AclToken): string {
  const hash = tokenHash(token);
  return decodeGoText(hash, 0, hash.length);
}

/** Applies log command 11, which creates the first management token. */
export function applyAclBootstrap(tx: WriteTx, request: OpaqueRecord): null {
  bootstrap(tx, getRecord(request, "Token"), getIndex(request, "ResetIndex"));
  return null;
}

/** Stores the first management token, and prevents further bootstraps. */
export function bootstrap(tx: WriteTx, token: OpaqueRecord, resetIndex: number): void {
  const lastIndex = tx.tables.indexes.get(indexRow.aclBootstrap);
  if (lastIndex !== undefined) {
    if (resetIndex === 0) throw refused("ACL bootstrap no longer allowed");
    if (resetIndex !== lastIndex) throw refused("Invalid ACL bootstrap reset index");
  }
  putToken(tx, token, { ...DEFAULT_OPTIONS, isLegacy: getText(token, "AccessorID") === "" });
  tx.bump(indexRow.aclBootstrap);
}

interface TokenWriteOptions {
  readonly isLegacy: boolean;
  readonly isCas: boolean;
  readonly isReplicated: boolean;
  readonly requiresPrivileges: boolean;
  readonly allowsMissingLinks: boolean;
}
const DEFAULT_OPTIONS: TokenWriteOptions = {
  isLegacy: false,
  isCas: false,
  isReplicated: false,
  requiresPrivileges: false,
  allowsMissingLinks: false,
};

/** Stores a token that may lack an accessor. */
export const putLegacyToken = (tx: WriteTx, token: OpaqueRecord): void =>
  putToken(tx, token, { ...DEFAULT_OPTIONS, isLegacy: true });

/** Applies log command 17, which creates or updates tokens. */
export function applyTokenSet(tx: WriteTx, request: OpaqueRecord): null {
  const options: TokenWriteOptions = {
    isLegacy: false,
    isCas: request["CAS"] === true,
    isReplicated: request["FromReplication"] === true,
    requiresPrivileges: request["ProhibitUnprivileged"] === true,
    allowsMissingLinks: request["AllowMissingLinks"] === true,
  };
  for (const token of getRecords(request, "Tokens")) putToken(tx, token, options);
  return null;
}

function putToken(tx: WriteTx, token: OpaqueRecord, options: TokenWriteOptions): void {
  const table = tx.tables.aclTokens;
  const [accessor, secret] = [getText(token, "AccessorID"), getText(token, "SecretID")];
  if (secret === "") throw refused("Missing ACL Token SecretID");
  if (accessor === "" && !options.isLegacy) throw refused("Missing ACL Token AccessorID");
  if (options.isReplicated && token["Local"] === true) {
    throw refused("Cannot replicate local tokens");
  }

  const namesake = table.get(secret);
  const isByLegacySecret = accessor === "" || namesake?.["AccessorID"] === "";
  const known = isByLegacySecret ? namesake : table.index("secondary").get(foldCase(accessor));
  if (options.isCas) {
    if (getIndex(known ?? {}, "ModifyIndex") !== getIndex(token, "ModifyIndex")) return;
  }
  if (options.isLegacy && known !== undefined && isNonLegacy(known)) {
    throw refused(
      "failed inserting acl token: cannot use legacy endpoint to modify a non-legacy token",
    );
  }

  const Policies = resolveLinks(tx, token, "Policies", options);
  const Roles = resolveLinks(tx, token, "Roles", options);
  // A secondary datacenter does not have the auth methods of the primary one.
  if (!options.isReplicated) requireAuthMethod(tx, getText(token, "AuthMethod"));
  requireIdentityNames(token, "Token");
  if (options.requiresPrivileges && !hasPrivileges(tx, token)) {
    throw refused("Token has no privileges");
  }

  const knownAccessor = getText(known ?? {}, "AccessorID");
  // An update through the legacy API keeps the accessor of an upgraded token.
  const AccessorID = accessor === "" ? knownAccessor : accessor;
  if (known !== undefined) {
    if (knownAccessor !== "" && knownAccessor !== AccessorID) {
      throw refused("The ACL Token AccessorID field is immutable");
    }
    if (getText(known, "SecretID") !== secret) {
      throw refused("The ACL Token SecretID field is immutable");
    }
  }

  // A token with the secret of another one replaces it.
  if (known === undefined) tx.remove(table, secret);
  const Hash = token["Hash"] ?? hashText(decodeToken(token));
  tx.putOpaque("aclTokens", { ...token, AccessorID, Policies, Roles, Hash });
}

function hasPrivileges(tx: WriteTx, token: OpaqueRecord): boolean {
  const hasLink = (field: keyof typeof LINKED): boolean =>
    getRecords(token, field).some(
      (link) => tx.tables[LINKED[field][0]].get(foldCase(getText(link, "ID"))) !== undefined,
    );
  const identities = ["ServiceIdentities", "NodeIdentities", "TemplatedPolicies"];
  return (
    hasLink("Policies") ||
    hasLink("Roles") ||
    identities.some((field) => getRecords(token, field).length > 0)
  );
}

function requireIdentityNames(record: OpaqueRecord, noun: "Token" | "Role"): void {
  for (const [list, field, name] of [
    ["ServiceIdentities", "ServiceName", "service identity name"],
    ["NodeIdentities", "NodeName", "node identity name"],
    ["NodeIdentities", "Datacenter", "node identity datacenter"],
  ] as const) {
    if (getRecords(record, list).every((identity) => getText(identity, field) !== "")) continue;
    throw refused(`Encountered a ${noun} with an empty ${name} in the state store`);
  }
}

/** Whether the token uses features that legacy tokens do not have. */
function isNonLegacy(token: OpaqueRecord): boolean {
  const lists = ["Policies", "Roles", "ServiceIdentities", "NodeIdentities"];
  return (
    getText(token, "AccessorID") !== "" &&
    lists.some((field) => getRecords(token, field).length > 0)
  );
}

const LINKED = { Policies: ["aclPolicies", "policy"], Roles: ["aclRoles", "role"] } as const;

/** Returns the links of a token or a role with the current names of their targets. */
function resolveLinks(
  tx: WriteTx,
  record: OpaqueRecord,
  field: keyof typeof LINKED,
  { allowsMissingLinks }: Pick<TokenWriteOptions, "allowsMissingLinks">,
): AnyValue {
  const [name, noun] = LINKED[field];
  if ((record[field] ?? null) === null) return null;
  return getRecords(record, field).map((link) => {
    if (getText(link, "ID") === "") {
      throw refused(`Encountered a ${noun} linked by Name in the state store`);
    }
    const target = tx.tables[name].get(foldCase(getText(link, "ID")));
    if (target !== undefined) return { ...link, Name: getText(target, "Name") };
    if (allowsMissingLinks) return link;
    throw refused(`No such ${noun} with ID: ${getText(link, "ID")}`);
  });
}

function requireAuthMethod(tx: WriteTx, name: string): void {
  if (name !== "" && tx.tables.aclAuthMethods.get(foldCase(name)) === undefined) {
    throw refused(`No such auth method with Name: ${name}`);
  }
}

/** Command 18: deletes tokens by accessor ID. */
export function applyTokenDelete(tx: WriteTx, request: OpaqueRecord): null {
  const table = tx.tables.aclTokens;
  for (const accessor of getTexts(request, "TokenIDs")) {
    const token = table.index("secondary").get(foldCase(accessor));
    if (token === undefined) continue;
    if (accessor === ANONYMOUS_ACCESSOR_ID) {
      throw refused("Deletion of the builtin anonymous token is not permitted");
    }
    tx.deleteOpaque("aclTokens", table.keyOf(token));
  }
  return null;
}

/** Applies log command 19, which creates or updates policies. */
export function applyPolicySet(tx: WriteTx, request: OpaqueRecord): null {
  for (const policy of getRecords(request, "Policies")) {
    requireIdAndName(tx, "aclPolicies", policy, "Policy");
    const name = storedBuiltInName(tx, getText(policy, "ID"));
    if (name !== undefined && getTexts(policy, "Datacenters").length > 0) {
      throw refused(`Changing the Datacenters of the builtin ${name} policy is not permitted`);
    }
    tx.putOpaque("aclPolicies", policy);
  }
  return null;
}

const storedBuiltInName = (tx: WriteTx, id: string): string | undefined =>
  tx.tables.aclPolicies.get(id) && BUILT_IN_POLICIES.get(id);

/** Applies log command 23, which creates or updates roles. */
export function applyRoleSet(tx: WriteTx, request: OpaqueRecord): null {
  const allowsMissingLinks = request["AllowMissingLinks"] === true;
  for (const role of getRecords(request, "Roles")) {
    requireIdAndName(tx, "aclRoles", role, "Role");
    requireIdentityNames(role, "Role");
    tx.putOpaque("aclRoles", {
      ...role,
      Policies: resolveLinks(tx, role, "Policies", { allowsMissingLinks }),
    });
  }
  return null;
}

function requireIdAndName(
  tx: WriteTx,
  name: "aclPolicies" | "aclRoles",
  record: OpaqueRecord,
  noun: "Policy" | "Role",
): void {
  if (getText(record, "ID") === "") throw refused(`Missing ACL ${noun} ID`);
  if (getText(record, "Name") === "") throw refused(`Missing ACL ${noun} Name`);
  const table = tx.tables[name];
  const namesake = table.index("secondary").get(foldCase(getText(record, "Name")));
  // Consul compares the spelling of the IDs here, although its lookups ignore case.
  if (namesake !== undefined && getText(namesake, "ID") !== getText(record, "ID")) {
    const quoted = goQuote(getText(record, "Name"));
    throw refused(`A ${noun.toLowerCase()} with name ${quoted} already exists`);
  }
}

/** Applies log command 20, which deletes policies. Built-in policies cannot be deleted. */
export function applyPolicyDelete(tx: WriteTx, request: OpaqueRecord): null {
  for (const id of getTexts(request, "PolicyIDs")) {
    const name = storedBuiltInName(tx, id);
    if (name !== undefined) {
      throw refused(`Deletion of the builtin ${name} policy is not permitted`);
    }
    tx.deleteOpaque("aclPolicies", foldCase(id));
  }
  return null;
}

/** Applies log command 24, which deletes roles. */
export function applyRoleDelete(tx: WriteTx, request: OpaqueRecord): null {
  for (const id of getTexts(request, "RoleIDs")) tx.deleteOpaque("aclRoles", foldCase(id));
  return null;
}

/** Applies log command 25, which creates or updates binding rules. */
export function applyBindingRuleSet(tx: WriteTx, request: OpaqueRecord): null {
  for (const rule of getRecords(request, "BindingRules")) {
    if (getText(rule, "ID") === "") throw refused("Missing ACL Binding Rule ID");
    if (getText(rule, "AuthMethod") === "") throw refused("Missing ACL Binding Rule Auth Method");
    if (tx.tables.aclAuthMethods.get(foldCase(getText(rule, "AuthMethod"))) === undefined) {
      throw refused("failed inserting acl binding rule: auth method not found");
    }
    tx.putOpaque("aclBindingRules", rule);
  }
  return null;
}

/** Applies log command 26, which deletes binding rules. */
export function applyBindingRuleDelete(tx: WriteTx, request: OpaqueRecord): null {
  for (const id of getTexts(request, "BindingRuleIDs")) {
    tx.deleteOpaque("aclBindingRules", foldCase(id));
  }
  return null;
}

/** Applies log command 27, which creates or updates auth methods. */
export function applyAuthMethodSet(tx: WriteTx, request: OpaqueRecord): null {
  for (const method of getRecords(request, "AuthMethods")) {
    if (getText(method, "Name") === "") throw refused("Missing ACL Auth Method Name");
    if (getText(method, "Type") === "") throw refused("Missing ACL Auth Method Type");
    tx.putOpaque("aclAuthMethods", method);
  }
  return null;
}

/**
 * Command 28: deletes auth methods with their binding rules and the tokens of their logins. A
 * secondary datacenter keeps the replicated tokens of an auth method with the same name in the
 * primary one.
 */
export function* applyAuthMethodDelete(tx: WriteTx, request: OpaqueRecord): Steps<null> {
  for (const name of getTexts(request, "AuthMethodNames")) {
    const method = foldCase(name);
    const record = tx.tables.aclAuthMethods.get(method);
    if (record === undefined) continue;
    const isLocal = getText(record, "TokenLocality") !== "global";
    const rules = tx.tables.aclBindingRules;
    for (const rule of rules.index("secondary").values(joinKey(method, ""))) {
      tx.deleteOpaque("aclBindingRules", rules.keyOf(rule));
    }
    const tokens = tx.tables.aclTokens;
    for (const token of tokens.index("byMethod").values(joinKey(method, ""))) {
      if ((token["Local"] === true) === isLocal) tx.deleteOpaque("aclTokens", tokens.keyOf(token));
      yield;
    }
    tx.deleteOpaque("aclAuthMethods", method);
  }
  return null;
}
