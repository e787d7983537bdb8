/**
 * Routes of the HTTP API. A declaration contains an endpoint's path, methods, parameters, responses
 * and handlers. The router, the responses to OPTIONS and to wrong methods, and `/v1/openapi.json`
 * are derived from it.
 */
import type { TSchema } from "../model/index.ts";
import type { AclAccess, AclResource } from "../acl/index.ts";
import type { Labels } from "../platform/index.ts";
import type { ReturnedServices } from "../rpc/top/index.ts";
import type { AuditedObject } from "./local-agent.ts";
import type { HttpRequest } from "./request.ts";
import type { HttpResponse } from "./response.ts";

/**
 * How the token of a request is checked:
 *
 * - `none`: even an unknown token is accepted.
 * - `by-server`: an RPC call of the handler sends the token to a server, which checks it.
 * - `by-handler`: the handler checks or filters, with `callerOf`.
 * - otherwise what the agent checks before it calls the handler.
 */
export type Permission =
  | "none"
  | "by-server"
  | "by-handler"
  | ((request: HttpRequest) => RequiredPermission);

interface RequiredPermission {
  readonly resource: AclResource;
  /** The name of the resource, or "" for resources without names. */
  readonly name: string;
  readonly access: AclAccess;
}

export interface Parameter {
  readonly description: string;
  /**
   * The type of the parameter's value. A "flag" is set if the parameter is present, even with an
   * empty value.
   */
  readonly type: "flag" | "boolean" | "text" | "integer" | "duration";
  readonly repeatable?: boolean;
}
export type Parameters = Readonly<Record<string, Parameter>>;

export interface ResponseDoc {
  readonly description: string;
  /** The schema of the body. Absent if the body is empty. */
  readonly schema?: TSchema;
  /** The possible schemas if they depend on the parameters. */
  readonly alternatives?: readonly TSchema[];
  /** Whether one list can contain the items of all the lists among `alternatives`. */
  readonly hasMixedLists?: true;
  /** The media type of the body. The default is `application/json`. */
  readonly contentType?: string;
  /** Content type of the text that the client can request instead of JSON. */
  readonly orText?: string;
}

export interface RequestBodyDoc {
  readonly description: string;
  /** The schema of the body. Absent if the body is not JSON. */
  readonly schema?: TSchema;
  readonly contentType?: string;
}

/**
 * Where the records of an operation are. A selector is refused only if Consul refuses it, or if it
 * names other records.
 *
 * - `cluster`: in no scope, or named by an ID that is unique in all scopes. Selectors are ignored.
 * - `partition`: in a partition, but in no namespace, such as nodes. Namespaces have no effect.
 * - `namespace`: in a namespace. Selectors must include the local records: `default` or `*`.
 * - `strict`: in a namespace, and Consul's community edition refuses each selector, even `default`.
 */
type RecordScope = "cluster" | "partition" | "namespace" | "strict";

export interface Operation {
  readonly summary: string;
  readonly description?: string;
  readonly permission: Permission;
  /**
   * Which selectors of partitions and namespaces the operation accepts. The default is the `scope`
   * of its route, or else `strict`.
   */
  readonly scope?: RecordScope;
  readonly query: Parameters;
  readonly requestBody?: RequestBodyDoc;
  /** The headers of blocking queries in the response; default: none. */
  readonly responseHeaders?: "index" | "index and consistency";
  readonly responses: Readonly<Record<number, ResponseDoc>>;
  /** The name of the operation in the metrics `client.api.*` and `client.rpc.error.*`. */
  readonly counter?: string;
  readonly handle: (request: HttpRequest) => HttpResponse | Promise<HttpResponse>;
}

export type Method = "GET" | "PUT" | "POST" | "DELETE";

/** The fields of bodies and results that name something. */
// oxfmt-ignore
export type Names = Record<"ID" | "Name" | "Kind" | "Node" | "Service" | "ServiceID" | "CheckID" | "AccessorID" | "AuthMethod" | "PeerName" | "Target", string>;

export interface AuditedWrite<Body = Names> extends Pick<HttpRequest, "query" | "pathParameter"> {
  readonly method: string;
  /** The decoded body of the request. Empty if the request failed before its body was decoded. */
  readonly body: Partial<Body>;
  /** The body of the response, which has the ID of a new record. */
  readonly result: Partial<Names>;
  /** The accessor of the request's token. */
  readonly accessor: string;
}

/**
 * Returns the objects that a write concerns: only names, IDs and verbs, never values or secrets.
 * Falsy members are left out.
 */
export type Audit<Body = Names> = (
  write: AuditedWrite<Body>,
) => readonly (AuditedObject | "" | false | null | undefined)[];

/**
 * How an agent schedules, admits and audits the requests of a route. RPC methods have such traits
 * too (`rpc/methods/traits.ts`).
 */
interface RouteTraits<Body = Names> {
  /**
   * The delay of such a request looks like a failure. It starts before other waiting requests, and
   * an agent with a full heap accepts it.
   */
  readonly priority?: "liveness" | undefined;
  /**
   * Whether an agent with a full heap still accepts the request, because it frees memory or helps
   * operators. Each DELETE is accepted even without this.
   */
  readonly isVital?: true | ((method: string, rawQuery: string) => boolean) | undefined;
  /**
   * Tells the audit log which objects a write changes. Each route with a method other than GET
   * needs it.
   */
  readonly audit?: Audit<Body> | undefined;
  /**
   * The services that the route can return, for `rollcall usage`. The `local` kinds return the
   * registrations of this agent: those with a name, the one with an ID, or all.
   */
  readonly returnsServices?:
    | ReturnedServices
    | "local-named"
    | "local-by-id"
    | "local-all"
    | undefined;
}

export interface Route extends RouteTraits {
  /**
   * The path of the route, such as `/v1/status/leader`. It can end with a parameter
   * (`/v1/kv/:key`), whose value may contain slashes.
   */
  readonly path: string;
  readonly tag: string;
  /** The operations of the route by HTTP method, in the order of the `Allow` header. */
  readonly operations: ReadonlyMap<string, Operation>;
  /** The path before the parameter, with its slash; or the whole path. */
  readonly prefix: string;
  readonly parameter: string | undefined;
  /** Value of the Allow header. */
  readonly allow: string;
  /** The labels of the `api.http` metric, for each HTTP method. */
  readonly metricLabels: ReadonlyMap<string, Labels>;
  /** Replaces the default responses to OPTIONS and to methods that the route does not have. */
  readonly otherMethods: OtherMethods | undefined;
  /**
   * Whether the route serves the web UI's files. Browsers can load them under any hostname, because
   * a user needs them to log in.
   */
  readonly isPage?: true;
}
export type OtherMethods = (method: string, path: string) => HttpResponse;

/** The `responses` of operations without a result. */
export const EMPTY_SUCCESS = { 200: { description: "Success; the body is empty" } };

export function defineRoute<Body = Names>(
  path: string,
  tag: string,
  {
    scope = "strict",
    priority,
    isVital,
    audit,
    returnsServices,
    ...operations
  }: Readonly<Partial<Record<Method, Operation>>> & Pick<Operation, "scope"> & RouteTraits<Body>,
  otherMethods?: OtherMethods,
): Route {
  const colon = path.indexOf(":");
  const methods = new Map(
    Object.entries(operations).map(([method, one]) => [method, { scope, ...one }]),
  );

  const label = path.slice(1).replace(/:.*/, "").replaceAll("/", "_");
  const labelsOf = (method: string): Labels => [
    ["method", method],
    ["path", label],
  ];

  return {
    path,
    tag,
    operations: methods,
    prefix: colon === -1 ? path : path.slice(0, colon),
    parameter: colon === -1 ? undefined : path.slice(colon + 1),
    allow: ["OPTIONS", ...methods.keys()].join(","),
    metricLabels: new Map([...methods.keys()].map((method) => [method, labelsOf(method)])),
    otherMethods,
    priority,
    isVital,
    returnsServices,
    // The handlers of this route decode the body that its audit gets.
    audit: audit as Audit | undefined,
  };
}

/** Finds the route of a path: an exact match, or the longest matching prefix, as Go's ServeMux. */
export class Router {
  readonly #exact = new Map<string, Route>();
  readonly #byPrefix = new Map<string, Route>();
  readonly #withoutSlash = new Set<string>();
  readonly #prefixMaxChars: number;

  constructor(routes: readonly Route[]) {
    this.#prefixMaxChars = Math.max(0, ...routes.map(({ prefix }) => prefix.length));
    for (const route of routes) {
      const table = route.parameter === undefined ? this.#exact : this.#byPrefix;
      table.set(route.prefix, route);
      if (route.parameter !== undefined) this.#withoutSlash.add(route.prefix.slice(0, -1));
    }
  }

  /** Returns whether a path has a route only with a final slash. Go redirects such paths. */
  isRedirected(path: string): boolean {
    return this.#withoutSlash.has(path) && !this.#exact.has(path);
  }

  /**
   * Returns the route for a path: the exact one, or else the one with the longest prefix.
   *
   * @param path the path of a request, after percent-decoding
   */
  find(path: string): Route | undefined {
    const exact = this.#exact.get(path);
    if (exact !== undefined) return exact;
    for (
      let slash = path.lastIndexOf("/", this.#prefixMaxChars);
      slash > 0;
      slash = path.lastIndexOf("/", slash - 1)
    ) {
      const route = this.#byPrefix.get(path.slice(0, slash + 1));
      if (route !== undefined) return route;
    }
    return this.#byPrefix.get("/");
  }
}
