/** The parameters and headers that select a namespace, a partition, a peer or a sameness group. All operations check them. */
import { isLocalScope, SCOPE_REASONS, type Scope } from "../model/index.ts";
import { badRequest, type HttpRequest } from "./request.ts";
import type { Operation } from "./route.ts";

interface Selector {
  readonly scope: Scope;
  readonly parameter: string;
  readonly header?: { readonly name: string; readonly key: string };
}

const header = (name: string) => ({ name, key: name.toLowerCase() });

const SELECTORS: readonly Selector[] = [
  { scope: "namespace", parameter: "ns", header: header("X-Consul-Namespace") },
  { scope: "partition", parameter: "partition", header: header("X-Consul-Partition") },
  { scope: "namespace", parameter: "authmethod-ns" },
  { scope: "peer", parameter: "peer" },
  { scope: "samenessGroup", parameter: "sameness-group" },
];

/** Consul's community edition does not check the scope here, so clients that always send `default` work with these paths. */
const PATHS_WITHOUT_SCOPE = new RegExp(
  `^/(debug|v1/(${[
    "acl/(bootstrap|logout|replication|token/self)",
    "agent/(connect/ca/roots|force-leave|host|join|leave|maintenance|members|metrics|monitor|reload|self|token|version)",
    "catalog/(datacenters|nodes)",
    "internal/(acl|federation-state|ui/catalog-overview|ui/metrics-proxy)",
    "connect/ca|connect/intentions/[0-9a-f]+-|coordinate|event|operator|query|snapshot|status|txn",
  ].join("|")}))`,
);

/** @throws {RollcallError} `request/bad` if the request selects a scope, and the operation has no parameter for it */
export function refuseOtherScopes(request: HttpRequest, operation: Operation): void {
  for (const { scope, parameter, header: named } of SELECTORS) {
    if (named !== undefined && isRefused(request, scope, request.header(named.key))) {
      throw invalid(`header: "${named.name}"`, scope);
    }
    if (
      isRefused(request, scope, request.query.get(parameter)) &&
      !(parameter in operation.query)
    ) {
      throw invalid(`query parameter: "${parameter}"`, scope);
    }
  }
}

const isRefused = ({ path }: HttpRequest, scope: Scope, value: string): boolean =>
  value !== "" && !(isLocalScope(scope, value) && PATHS_WITHOUT_SCOPE.test(path));

const invalid = (source: string, scope: Scope) =>
  badRequest(`Bad request: Invalid ${source} - ${SCOPE_REASONS[scope]}`);
