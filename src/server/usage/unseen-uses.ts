/**
 * Finds the reasons why a record may be in use although no server has received a call for it. Each
 * method returns "" if there is none.
 */
import type { Authorizer } from "../../acl/index.ts";
import { foldCase, type AclToken, type UsageKind } from "../../model/index.ts";
import type { ReadView } from "../state/index.ts";

export const NOT_FOUND =
  "It does not exist, and the servers do not record calls for nonexistent names.";
const LOCKED =
  "A session holds a lock on a key, and holding a lock generates no calls for that key.";
const TOKEN_ELSEWHERE = "Other datacenters accept the same token. Check each of them too.";
const POLICY_ELSEWHERE =
  "Tokens in other datacenters may have this policy. Check each of them too.";
const MAY_REGISTER =
  "A token has write access to a registered service or node, and agents only send that token when the registration changes.";
const DELETED_TOKEN =
  "A token was used during this period and then deleted (a login token, for example), and it may have had this policy.";
const CREATED_LATER =
  "It was created after a server had merged the rows of deleted names, so a use of an earlier record with this name may be missing.";

/** The number of keys or instances that are searched for an old one. */
const SEARCHED_RECORDS_MAX = 100;

export interface UnseenUseSources {
  /** Returns a view of the state, which is valid only until the next step of a report. */
  readonly view: () => ReadView;
  readonly hasOtherDatacenters: boolean;
  /** Returns the permissions of a token, or undefined if it has expired. */
  readonly authorizerOf: (token: AclToken) => Authorizer | undefined;
}

export class UnseenUses {
  readonly #sources: UnseenUseSources;
  readonly #caller: Authorizer | undefined;
  #registered: Readonly<Record<"service" | "node", readonly string[]>> | undefined;

  /**
   * Creates the search for one caller.
   *
   * @param caller undefined if access control is disabled
   */
  constructor(sources: UnseenUseSources, caller: Authorizer | undefined) {
    this.#sources = sources;
    this.#caller = caller;
  }

  ofKey(key: string): string {
    return this.#sources.view().key(key)?.Session ? LOCKED : "";
  }

  /**
   * Returns why the keys under a prefix may be in use without recorded calls, or "".
   *
   * @param group the first two segments of the prefix, with which the servers record its keys
   */
  ofPrefix(prefix: string, group = prefix): string {
    const view = this.#sources.view();
    if (view.keysAfter(prefix, "").next().done === true) return NOT_FOUND;
    return view.hasLockUnder(group) ? LOCKED : "";
  }

  /**
   * Returns why a service or a group of keys may have been used before it was deleted and created
   * again, or "".
   *
   * @param mergeIndex the Raft index from which uses of deleted names were merged; Infinity if none
   */
  ofEarlierRecord(kind: UsageKind, name: string, mergeIndex: number): string {
    if (mergeIndex === Infinity || (kind !== "service" && kind !== "key")) return "";
    const view = this.#sources.view();
    const keys = () => (name.endsWith("/") ? view.keysAfter(name, "") : [view.key(name)]);
    const records = kind === "key" ? keys() : view.instances(name).map(({ Service }) => Service);

    let count = 0;
    for (const record of records) {
      if (record !== undefined && record.CreateIndex <= mergeIndex) return "";
      count += 1;
      if (count === SEARCHED_RECORDS_MAX) break;
    }
    return CREATED_LATER;
  }

  ofToken(token: AclToken | undefined): string {
    if (token === undefined) return NOT_FOUND;
    if (this.#mayRegister(token)) return MAY_REGISTER;
    return this.#sources.hasOtherDatacenters && !token.Local ? TOKEN_ELSEWHERE : "";
  }

  /**
   * Returns why a policy may be in use without recorded calls, or "".
   *
   * @param isDeletedTokenUsed whether the period has a use by a deleted token. The rows do not tell
   *   which policies such a token had.
   */
  ofPolicy(id: string, tokens: readonly AclToken[], isDeletedTokenUsed: boolean): string {
    if (this.#sources.view().acl.policy(id) === undefined) return NOT_FOUND;
    if (isDeletedTokenUsed) return DELETED_TOKEN;
    if (tokens.some((token) => this.#mayRegister(token))) return MAY_REGISTER;
    return this.#sources.hasOtherDatacenters ? POLICY_ELSEWHERE : "";
  }

  #mayRegister(token: AclToken): boolean {
    const view = this.#sources.view();
    const authorizer = this.#sources.authorizerOf(token);
    const registered = (this.#registered ??= {
      service: view.serviceNames().map(foldCase).toSorted(),
      node: view
        .nodes()
        .map(({ Node }) => foldCase(Node))
        .toSorted(),
    });
    return (["service", "node"] as const).some((resource) => {
      if (authorizer?.allowsAny(resource, "write") !== true) return false;
      // A more exact answer would tell the caller whether a hidden name exists.
      if (this.#caller?.allowsAll(resource, "read") === false) return true;
      return authorizer.writesOneOf(resource, registered[resource]);
    });
  }
}
