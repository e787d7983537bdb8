/**
 * Describes rows as far as a caller may see them: a subject needs its read permission, a token
 * `acl:read`, and an agent `node:read`.
 */
import type { Authorizer } from "../../acl/index.ts";
import {
  CONSUL_SERVICE,
  foldCase,
  type AclToken,
  type Use,
  type UsageEdge,
} from "../../model/index.ts";
import { LISTING } from "../../rpc/top/index.ts";
import type { ReadView } from "../state/index.ts";
import type { DeletedToken } from "./deleted-tokens.ts";
import { kindAndName, MANY, mergeIndexOf, VISIT, type Row } from "./usage-table.ts";

export const HIDDEN = "(hidden)";

const SIDECAR_SUFFIX = "-sidecar-proxy";

interface ViewerOptions {
  readonly view: () => ReadView;
  readonly requiresKeyList: boolean;
  /** Returns the permissions of a token, or undefined if it has expired. */
  readonly authorizerOf: (token: AclToken) => Authorizer | undefined;
  readonly findDeletedToken?: (accessor: string) => DeletedToken | undefined;
}

export class RowViewer {
  readonly #options: ViewerOptions;
  readonly #authorizer: Authorizer | undefined;
  readonly #deletedTokens = new Map<string, DeletedToken | undefined>();
  readonly #servicesByNode = new Map<string, readonly string[]>();

  /**
   * Creates the viewer for one caller.
   *
   * @param authorizer undefined if access control is disabled
   */
  constructor(options: ViewerOptions, authorizer: Authorizer | undefined) {
    this.#options = options;
    this.#authorizer = authorizer;
  }

  mayRead(resource: "acl" | "node" | "service" | "query", name: string): boolean {
    return this.#authorizer?.allows(resource, name, "read") ?? true;
  }

  /**
   * Tells which keys under a prefix the caller may read. Returns undefined if the caller may read
   * all keys.
   */
  readableKeysUnder(prefix: string): ReturnType<Authorizer["readableKeysUnder"]> | undefined {
    return this.#authorizer?.readableKeysUnder(prefix);
  }

  node(name: string): string {
    return this.mayRead("node", name) ? name : HIDDEN;
  }

  agent(agent: string): string {
    const [kind, name] = kindAndName(agent);
    if (kind === "node") return this.node(name);
    // An address, or a row without an agent, can stand for any node, so it is shown only to a
    // caller that may read all nodes.
    if (this.#authorizer?.allowsAll("node", "read") === false) return HIDDEN;
    return name || (agent === MANY ? "(many)" : "(unknown)");
  }

  /**
   * Returns the name in a subject, such as `web` for `service web`, as far as the caller may see
   * it.
   */
  subject(subject: string): string {
    const [kind, name] = kindAndName(subject);
    if (mergeIndexOf(subject) !== undefined) return "(deleted)";
    if (kind === "other") return "(others)";
    if (kind === LISTING) return name && this.node(name);
    if (kind === "service" || kind === "query") return this.mayRead(kind, name) ? name : HIDDEN;
    if (kind === "" || this.#authorizer === undefined) return name;
    const access = this.#options.requiresKeyList ? "list" : "read";
    const isReadable =
      kind === "prefix" || name.endsWith("/")
        ? this.#authorizer.allowsPrefix("key", name, access)
        : this.#authorizer.allows("key", name, access);
    return isReadable ? name : HIDDEN;
  }

  use(row: Row): Omit<Use, "Via" | "LastUse" | "IsWatching" | "DaysUsed"> {
    const { accessor, agent } = row;
    const subject = row.subject.startsWith(VISIT) ? row.subject.slice(VISIT.length) : row.subject;
    const [kind, name] = kindAndName(subject);
    const Name = this.subject(subject);
    const mergedKind = mergeIndexOf(subject) === undefined ? name : "";
    const shownKind = kind === "other" ? mergedKind : kind === "prefix" ? "key" : kind;
    const isNamed = accessor !== "" && accessor !== MANY && this.mayRead("acl", "");
    const token = isNamed ? this.#options.view().acl.token(accessor) : undefined;
    return {
      Kind: Name === HIDDEN ? "" : (shownKind as Use["Kind"]),
      Name,
      IsPrefix: kind === "prefix" && Name !== HIDDEN,
      Node: this.agent(agent),
      Service: this.#serviceOf(row) ?? "",
      AccessorID: !this.mayRead("acl", "") ? HIDDEN : accessor === MANY ? "(many)" : accessor,
      TokenDescription: isNamed ? (token?.Description ?? "(deleted)") : "",
    };
  }

  /**
   * Returns the edge of the dependency graph that a row stands for. Returns undefined for a service
   * that the caller may not read, and for one that looks up itself.
   */
  edge(row: Row): Pick<UsageEdge, "FromKind" | "From" | "To"> | undefined {
    const [, To] = kindAndName(row.subject);
    if (!this.mayRead("service", To)) return undefined;
    const From = this.#serviceOf(row);
    if (From === undefined) return { FromKind: "node", From: this.agent(row.agent), To };
    return foldCase(From) === foldCase(To) ? undefined : { FromKind: "service", From, To };
  }

  /**
   * Whether the token of a row no longer exists, as far as the caller may know that, and names no
   * service.
   */
  hasDeletedToken({ accessor }: Row): boolean {
    if (accessor === "" || !this.mayRead("acl", "")) return false;
    return (
      !this.#options.view().acl.token(accessor) && this.#servicesOfToken(accessor).length === 0
    );
  }

  /**
   * Returns the service that made the calls of a row, if there is only one candidate. A token that
   * several services share stands for the one on the row's node.
   */
  #serviceOf({ accessor, agent, isDns }: Row): string | undefined {
    // A DNS query has the token of the agent, whichever app has sent it.
    const ofToken = isDns ? [] : this.#servicesOfToken(accessor);
    if (!ofToken.every((name) => this.mayRead("service", name))) return undefined;
    if (ofToken.length === 0) return onlyOf(this.#servicesOfAgent(agent));

    const isOfToken = (name: string) => ofToken.some((one) => foldCase(one) === foldCase(name));
    return onlyOf(ofToken) ?? onlyOf(this.#servicesOfAgent(agent).filter(isOfToken));
  }

  /**
   * Returns a token's service identities, or else the services that it may register by name. Only
   * permissions count, because a description or a policy's name could claim any service.
   */
  #servicesOfToken(accessor: string): readonly string[] {
    const { acl } = this.#options.view();
    if (!this.mayRead("acl", "")) return [];
    const stored = acl.token(accessor);
    const deleted = stored === undefined ? this.#findDeletedToken(accessor) : undefined;
    const token = stored ?? deleted?.token;
    if (token === undefined) return [];

    const roles = (token.Roles ?? []).flatMap(({ ID }) => acl.role(ID) ?? []);
    const identities = [token, ...roles].flatMap((one) => one.ServiceIdentities ?? []);
    if (identities.length > 0) return identities.map(({ ServiceName }) => ServiceName);

    const authorizer = deleted?.authorizer ?? this.#options.authorizerOf(token);
    return (authorizer?.ownServices ?? []).map((name) =>
      name.endsWith(SIDECAR_SUFFIX) ? name.slice(0, -SIDECAR_SUFFIX.length) : name,
    );
  }

  #findDeletedToken(accessor: string): DeletedToken | undefined {
    if (!this.#deletedTokens.has(accessor)) {
      this.#deletedTokens.set(accessor, this.#options.findDeletedToken?.(accessor));
    }
    return this.#deletedTokens.get(accessor);
  }

  #servicesOfAgent(agent: string): readonly string[] {
    const [kind, node] = kindAndName(agent);
    // The result would tell whether the node also runs a hidden service.
    const readsServices = this.#authorizer?.allowsAll("service", "read") ?? true;
    if (kind !== "node" || !readsServices || !this.mayRead("node", node)) return [];

    let names = this.#servicesByNode.get(node);
    if (names === undefined) {
      const own = this.#options
        .view()
        .servicesOfNode(node)
        .map(({ Service }) => Service)
        .filter(({ Kind, Service }) => Kind !== "connect-proxy" && Service !== CONSUL_SERVICE);
      names = [...new Set(own.map(({ Service }) => Service))];
      this.#servicesByNode.set(node, names);
    }
    return names;
  }
}

const onlyOf = (names: readonly string[]): string | undefined =>
  new Set(names).size === 1 ? names[0] : undefined;
