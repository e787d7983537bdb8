/** The parameters and headers that select a namespace, a partition, a peer or a sameness group. All operations check them. */
import { isLocalScope, SCOPE_REASONS, type Scope } from "../model/index.ts";
import { badRequest, type HttpRequest } from "./request.ts";
import type { Operation } from "./route.ts";

interface Selector {
  readonly scope: Scope;
  readonly parameter: string;
  readonly header?: { readonly name: string; readonly key: string };
  /** The only path on which the parameter has a meaning. */
  readonly path?: string;
}

const header = (name: string) => ({ name, key: name.toLowerCase() });

const SELECTORS: readonly Selector[] = [
  { scope: "namespace", parameter: "ns", header: header("X-Consul-Namespace") },
  { scope: "partition", parameter: "partition", header: header("X-Consul-Partition") },
  { scope: "namespace", parameter: "authmethod-ns", path: "/v1/acl/tokens" },
  { scope: "peer", parameter: "peer" },
  { scope: "samenessGroup", parameter: "sameness-group" },
];

/**
 * Where the records of an operation are. A selector is refused only if Consul refuses it, or if it names other records.
 *
 * - `cluster`: in no scope, or named by an ID that is unique in all scopes. Selectors have no effect.
 * - `partition`: in a partition, but in no namespace, such as nodes. Namespaces have no effect.
 * - `namespace`: in a namespace. Selectors must include the local records: `default` or `*`.
 * - `strict`: in a namespace, and Consul's community edition refuses each selector, even `default`.
 */
type RecordScope = "cluster" | "partition" | "namespace" | "strict";

const paths = (...patterns: string[]) => new RegExp(`^\\w+ /(v1/)?(${patterns.join("|")})`);

/** The first row that matches `METHOD path` applies. All other operations are `strict`. */
const PATH_SCOPES: readonly (readonly [RecordScope, RegExp])[] = [
  ["namespace", paths("coordinate/update|internal/acl|operator/usage|query|txn")],
  ["namespace", /^PUT \/v1\/connect\/intentions\/[0-9a-f]+-/],
  [
    "partition",
    paths(
      "agent/(force-leave|join|members)|catalog/nodes|coordinate/node|event|peering",
      "internal/ui/(catalog-overview|metrics-proxy)|operator/raft/transfer-leader",
    ),
  ],
  [
    "cluster",
    paths(
      "acl/(bootstrap|logout|replication|token/self)|(catalog|coordinate)/datacenters",
      "agent/(connect/ca/roots|host|leave|maintenance|metrics|monitor|ready|reload|self|token|version)",
      "connect/ca|connect/intentions/[0-9a-f]+-|debug|internal/federation-state|operator|snapshot|status",
    ),
  ],
];

/** @throws {RollcallError} `request/bad` if the request selects a scope, and the operation has no parameter for it */
export function refuseOtherScopes(
  request: HttpRequest,
  method: string,
  operation: Operation,
): void {
  for (const { scope, parameter, header: named, path = request.path } of SELECTORS) {
    if (named !== undefined && isRefused(method, request, scope, request.header(named.key))) {
      throw invalid(`header: "${named.name}"`, scope);
    }
    if (
      isRefused(method, request, scope, request.query.get(parameter)) &&
      path === request.path &&
      !(parameter in operation.query)
    ) {
      throw invalid(`query parameter: "${parameter}"`, scope);
    }
  }
}

function isRefused(method: string, { path }: HttpRequest, scope: Scope, value: string): boolean {
  if (value === "") return false;
  const records =
    PATH_SCOPES.find(([, pattern]) => pattern.test(`${method} ${path}`))?.[0] ?? "strict";
  if (records === "strict") return true;
  if (records === "cluster" || (records === "partition" && scope === "namespace")) return false;
  return !isLocalScope(scope, value === "*" ? "default" : value);
}

const invalid = (source: string, scope: Scope) =>
  badRequest(`Invalid ${source} - ${SCOPE_REASONS[scope]}`);
