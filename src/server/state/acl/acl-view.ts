/**
 * Reads of ACL records. The state store keeps them as opaque records, which are decoded once.
 *
 * Tokens and roles have links to policies and roles. A read omits the links whose target was
 * deleted, and gives the others the current names.
 */
import {
  AclAuthMethod,
  AclBindingRule,
  AclPolicy,
  AclRole,
  type AclToken,
  isExpired,
  type AclLink,
  type OpaqueRecord,
} from "../../../model/index.ts";
import { foldCase, joinKey } from "../keys.ts";
import { getText } from "../opaque-record.ts";
import { decodeToken, recordDecoder } from "../record-decoder.ts";
import type { TableReader } from "../tables.ts";
import { timeKeyOf } from "./token-indexes.ts";

const decodePolicy = recordDecoder(AclPolicy);
const decodeRole = recordDecoder(AclRole);
const decodeBindingRule = recordDecoder(AclBindingRule);
const decodeAuthMethod = recordDecoder(AclAuthMethod);

type AclTableName = "aclTokens" | "aclPolicies" | "aclRoles" | "aclBindingRules" | "aclAuthMethods";

export class AclView {
  readonly #table: TableReader<AclTableName>;

  /**
   * Creates a view that reads the ACL tables through `table`.
   *
   * @param table returns a table, and adds the dependency on it
   */
  constructor(table: TableReader<AclTableName>) {
    this.#table = table;
  }

  token(accessorId: string): AclToken | undefined {
    const record = this.#table("aclTokens", foldCase(accessorId))
      .index("secondary")
      .get(foldCase(accessorId));
    return record === undefined ? undefined : this.#withCurrentLinks(decodeToken(record));
  }
  tokenBySecret(secretId: string): AclToken | undefined {
    const record = this.#table("aclTokens", secretId).get(secretId);
    return record === undefined ? undefined : this.#withCurrentLinks(decodeToken(record));
  }
  /**
   * Returns the keys of a token's roles and of all its policies, also of those that were deleted.
   */
  linksOfToken(secretId: string): string[] {
    const token = mapped(this.#table("aclTokens", secretId).get(secretId), decodeToken);
    const roles = token?.Roles ?? [];
    const ofRoles = roles.flatMap(
      ({ ID }) =>
        mapped(this.#table("aclRoles", foldCase(ID)).get(foldCase(ID)), decodeRole)?.Policies ?? [],
    );
    return [...roles, ...ofRoles, ...(token?.Policies ?? [])].map(({ ID }) => foldCase(ID));
  }
  /**
   * Returns tokens, sorted by secret.
   *
   * @param isWanted must not depend on the names in links, or on the absence of a link
   * @param linkId the ID of a policy or a role that all wanted tokens have
   */
  tokens(isWanted: (token: AclToken) => boolean = () => true, linkId = ""): AclToken[] {
    const table = this.#table("aclTokens");
    const records =
      linkId === "" ? table.rows.values() : table.index("byLink").values(joinKey(linkId, ""));
    const stored = records.map(decodeToken);
    return select(stored, isWanted, (token) => this.#withCurrentLinks(token));
  }
  /** Returns the tokens from the logins with an auth method, sorted by secret. */
  tokensOfMethod(name: string): AclToken[] {
    const prefix = joinKey(foldCase(name), "");
    return this.#readTokens(this.#table("aclTokens").index("byMethod").values(prefix));
  }
  /** Returns the tokens that have expired at a time, the earliest first. */
  expiredTokens(wallMs: number): AclToken[] {
    const end = timeKeyOf(wallMs + 1);
    const found: OpaqueRecord[] = [];
    for (const [key, record] of this.#table("aclTokens").index("byExpiration").entries()) {
      if (key >= end) break;
      found.push(record);
    }
    return this.#readTokens(found).filter((token) => isExpired(token, wallMs));
  }
  /** Returns the tokens that lack an accessor, or have a type or rules of their own. */
  legacyTokens(): AclToken[] {
    return this.#readTokens(this.#table("aclTokens").index("legacy").values());
  }

  policy(id: string): AclPolicy | undefined {
    return mapped(this.#table("aclPolicies", foldCase(id)).get(foldCase(id)), decodePolicy);
  }
  policyByName(name: string): AclPolicy | undefined {
    return mapped(
      this.#table("aclPolicies", foldCase(name)).index("secondary").get(foldCase(name)),
      decodePolicy,
    );
  }
  /** Returns all policies, sorted by name. */
  policies(): AclPolicy[] {
    return this.#table("aclPolicies").index("secondary").values().map(decodePolicy);
  }

  role(id: string): AclRole | undefined {
    const record = this.#table("aclRoles", foldCase(id)).get(foldCase(id));
    return record === undefined ? undefined : this.#withCurrentPolicies(decodeRole(record));
  }
  roleByName(name: string): AclRole | undefined {
    const record = this.#table("aclRoles", foldCase(name)).index("secondary").get(foldCase(name));
    return record === undefined ? undefined : this.#withCurrentPolicies(decodeRole(record));
  }
  /**
   * Returns roles, sorted by name.
   *
   * @param isWanted as for `tokens`
   */
  roles(isWanted: (role: AclRole) => boolean = () => true): AclRole[] {
    const stored = this.#table("aclRoles").index("secondary").values().map(decodeRole);
    return select(stored, isWanted, (role) => this.#withCurrentPolicies(role));
  }

  bindingRule(id: string): AclBindingRule | undefined {
    return mapped(
      this.#table("aclBindingRules", foldCase(id)).get(foldCase(id)),
      decodeBindingRule,
    );
  }
  /**
   * Returns the binding rules of an auth method, sorted by ID.
   *
   * @param authMethod "" for the rules of all auth methods
   */
  bindingRules(authMethod = ""): AclBindingRule[] {
    const table = this.#table("aclBindingRules");
    const found =
      authMethod === ""
        ? table.rows.values()
        : table.index("secondary").values(joinKey(foldCase(authMethod), ""));
    return found.map(decodeBindingRule);
  }

  authMethod(name: string): AclAuthMethod | undefined {
    return mapped(
      this.#table("aclAuthMethods", foldCase(name)).get(foldCase(name)),
      decodeAuthMethod,
    );
  }
  /** Returns all auth methods, sorted by name. */
  authMethods(): AclAuthMethod[] {
    return this.#table("aclAuthMethods").rows.values().map(decodeAuthMethod);
  }

  #readTokens(records: readonly OpaqueRecord[]): AclToken[] {
    return records.map((record) => this.#withCurrentLinks(decodeToken(record)));
  }

  #withCurrentLinks(token: AclToken): AclToken {
    const Policies = this.#currentLinks("aclPolicies", token.Policies);
    const Roles = this.#currentLinks("aclRoles", token.Roles);
    const isCurrent = Policies === token.Policies && Roles === token.Roles;
    return isCurrent ? token : { ...token, Policies, Roles };
  }

  #withCurrentPolicies(role: AclRole): AclRole {
    const Policies = this.#currentLinks("aclPolicies", role.Policies);
    return Policies === role.Policies ? role : { ...role, Policies };
  }

  /**
   * Returns links with the current names of their targets, and without those whose target was
   * deleted.
   *
   * @returns `links` itself if all are current
   */
  #currentLinks(
    name: "aclPolicies" | "aclRoles",
    links: readonly AclLink[] | null,
  ): readonly AclLink[] | null {
    if (links === null || links.length === 0) return links;
    let isCurrent = true;
    const current = links.flatMap((link) => {
      const target = this.#table(name, foldCase(link.ID)).get(foldCase(link.ID));
      const Name = target === undefined ? undefined : getText(target, "Name");
      if (Name === link.Name) return [link];
      isCurrent = false;
      return Name === undefined ? [] : [{ ...link, Name }];
    });
    return isCurrent ? links : current;
  }
}

/**
 * Updates the links of the wanted records only, because that takes far longer than the test. It
 * tests them again afterward, because the target of a link may have been deleted.
 */
const select = <R>(
  stored: readonly R[],
  isWanted: (record: R) => boolean,
  withCurrentLinks: (record: R) => R,
): R[] => stored.filter(isWanted).map(withCurrentLinks).filter(isWanted);

const mapped = <A, B>(value: A | undefined, map: (value: A) => B): B | undefined =>
  value === undefined ? undefined : map(value);
