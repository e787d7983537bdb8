/**
 * The parameters and headers that select a namespace, a partition, a peer or a sameness group. All
 * operations check them.
 */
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
 * Refuses a request for a namespace, partition, peer or sameness group that its operation cannot
 * serve.
 *
 * @throws {RollcallError} `request/bad` if the request selects a scope, and the operation has no
 *   parameter for it
 */
export function refuseOtherScopes(request: HttpRequest, operation: Operation): void {
  for (const { scope, parameter, header: named, path = request.path } of SELECTORS) {
    if (named !== undefined && isRefused(operation, scope, request.header(named.key))) {
      throw invalid(`header: "${named.name}"`, scope);
    }
    if (
      isRefused(operation, scope, request.query.get(parameter)) &&
      path === request.path &&
      !(parameter in operation.query)
    ) {
      throw invalid(`query parameter: "${parameter}"`, scope);
    }
  }
}

function isRefused({ scope: records = "strict" }: Operation, scope: Scope, value: string): boolean {
  if (value === "") return false;
  if (records === "strict") return true;
  if (records === "cluster" || (records === "partition" && scope === "namespace")) return false;
  return !isLocalScope(scope, value === "*" ? "default" : value);
}

const invalid = (source: string, scope: Scope) =>
  badRequest(`Invalid ${source} - ${SCOPE_REASONS[scope]}`);
