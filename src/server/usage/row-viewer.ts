/**
 * Describes rows as far as a caller may see them: a subject needs its read permission, a token
 * `acl:read`, and an agent `node:read`.
 */
import type { Authorizer } from "../../acl/index.ts";
import {
  CONSUL_SERVICE,
  foldCase,
  serviceOfDescription,
  type Use,
  type UsageEdge,
} from "../../model/index.ts";
import type { ReadView } from "../state/index.ts";
import { kindAndName, MANY, VISIT, type Row } from "./usage-table.ts";

export const HIDDEN = "(hidden)";

interface ViewerOptions {
  readonly view: () => ReadView;
  readonly requiresKeyList: boolean;
}

export class RowViewer {
  readonly #options: ViewerOptions;
  readonly #authorizer: Authorizer | undefined;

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
    if (kind === "other") return "(others)";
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
    const shownKind = kind === "other" ? name : kind === "prefix" ? "key" : kind;
    const isNamed = accessor !== "" && accessor !== MANY && this.mayRead("acl", "");
    const token = isNamed ? this.#options.view().acl.token(accessor) : undefined;
    return {
      Kind: Name === HIDDEN ? "" : (shownKind as Use["Kind"]),
      Name,
      IsPrefix: kind === "prefix" && Name !== HIDDEN,
      Node: this.agent(agent),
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
    const From = this.#serviceOfToken(row.accessor) ?? this.#serviceOfAgent(row.agent);
    if (From === undefined) return { FromKind: "node", From: this.agent(row.agent), To };
    return foldCase(From) === foldCase(To) ? undefined : { FromKind: "service", From, To };
  }

  #serviceOfToken(accessor: string): string | undefined {
    const { acl } = this.#options.view();
    const token = this.mayRead("acl", "") ? acl.token(accessor) : undefined;
    if (token === undefined) return undefined;
    const roles = (token.Roles ?? []).flatMap(({ ID }) => acl.role(ID) ?? []);
    const identities = [token, ...roles].flatMap((one) => one.ServiceIdentities ?? []);
    const name =
      onlyOf(identities.map(({ ServiceName }) => ServiceName)) ??
      serviceOfDescription(token.Description);
    return name !== undefined && this.mayRead("service", name) ? name : undefined;
  }

  #serviceOfAgent(agent: string): string | undefined {
    const [kind, node] = kindAndName(agent);
    // The result would tell whether the node also runs a hidden service.
    const readsServices = this.#authorizer?.allowsAll("service", "read") ?? true;
    if (kind !== "node" || !readsServices || !this.mayRead("node", node)) return undefined;
    const services = this.#options
      .view()
      .servicesOfNode(node)
      .map(({ Service }) => Service);
    const own = services.filter(
      ({ Kind, Service }) => Kind !== "connect-proxy" && Service !== CONSUL_SERVICE,
    );
    return onlyOf(own.map(({ Service }) => Service));
  }
}

const onlyOf = (names: readonly string[]): string | undefined =>
  new Set(names).size === 1 ? names[0] : undefined;
