/** Random calls of every query in the table of RPC methods. */
import { ZERO_KV_ENTRY, ZERO_QUERY, type TSchema } from "../../../src/model/index.ts";
import type { SimRandom } from "../../../src/platform/sim/index.ts";
import {
  DEFAULT_QUERY,
  METHODS,
  type Answer,
  type MethodName,
  type Methods,
} from "../../../src/rpc/index.ts";
import { FilterCache } from "../../../src/server/endpoints/list-options.ts";
import {
  KEYS,
  NODE_IDS,
  NODES,
  QUERIES,
  SERVICES,
  SESSIONS,
  STATUSES,
} from "../../../src/server/endpoints/random-commands.testkit.ts";
import { ALL_CHANGES, endpointsUnderTest } from "../../../src/server/endpoints/testkit.ts";
import { pick } from "../harness/pick.ts";
import { listExpressions, MAP_KEY, TEXTS } from "./random-records.ts";
import {
  ACL_NAMES,
  ADDRESSES,
  ADMIN_SECRET,
  DATACENTERS,
  GATEWAYS,
  IDS,
  PEERS,
  secretOf,
} from "./random-writes.ts";

export type QueryName = {
  [M in MethodName]: Methods[M]["reply"] extends Answer<object> ? M : never;
}[MethodName];

export interface Read {
  readonly method: QueryName;
  readonly args: typeof DEFAULT_QUERY;
}

/** The answer to a read. */
export interface Outcome {
  /** The result, or the text of the error. */
  readonly value: unknown;
  /** 0 for an error. */
  readonly index: number;
  readonly isFiltered?: boolean | undefined;
}

/** The methods that return an index. Only these can have a cached result or a waiting caller. */
export const QUERY_NAMES = Object.entries(METHODS)
  .filter(([, row]) => "routing" in row && (row.isQuery === true || row.canBlock === true))
  .map(([name]) => name as QueryName);

/** The values from which each argument of a method is drawn. */
type Choices<M extends QueryName> = {
  readonly [K in keyof Methods[M]["args"]]?: readonly (Methods[M]["args"][K] | undefined)[];
};

const LIST = { NodeMetaFilters: [{}, {}, { [MAP_KEY]: TEXTS[0] }], Near: ["", "", "", "n2"] };
const NODE = { Node: [...NODES, NODE_IDS[1], "ab"] };
const SERVICE = { ServiceName: SERVICES };
const MERGED = { MergeCentralConfig: [false, false, true] };
const INSTANCES = { ...LIST, ...SERVICE, ...MERGED, ServiceTags: [[], [], [TEXTS[0]]] };
const HEALTH = { ...INSTANCES, Status: ["any", "passing", "not-critical"] } as const;
const PAGE = { After: ["", "", "a/b"], Limit: [0, 0, 1] };
const PREFIXES = ["", "a", "a/", "a/b"];
const QUERY = { QueryIDOrName: ["find", "find-web", ...QUERIES] };
const EXECUTION = { Limit: [0], Connect: [false, true] };
const KINDS = ["service-defaults", "service-defaults", "service-resolver", "service-intentions"];
const MODE = [{ Mode: "" }, { Mode: "local" }];
const getKey = (Key: string) => {
  const KV = { Verb: "get-tree", DirEnt: { ...ZERO_KV_ENTRY, Key }, HasEmptyResult: false };
  return [{ KV, Node: null, Service: null, Check: null }];
};

/** A new query does not compile without a row here. */
// oxfmt-ignore
const ARGUMENTS: { readonly [M in QueryName]: Choices<M> } = {
  "Catalog.ListNodes": LIST,
  "Catalog.ListServices": LIST,
  "Catalog.ServiceNodes": { ...INSTANCES, ServiceAddress: ["", "", ...ADDRESSES] },
  "Catalog.ConnectNodes": INSTANCES,
  "Catalog.GatewayServices": { ServiceName: GATEWAYS },
  "Catalog.NodeServices": NODE,
  "Catalog.NodeServiceList": { ...NODE, ...MERGED },
  "Health.ServiceNodes": HEALTH,
  "Health.ConnectNodes": HEALTH,
  "Health.IngressNodes": HEALTH,
  "Health.NodeChecks": NODE,
  "Health.ServiceChecks": { ...LIST, ...SERVICE },
  "Health.ChecksInState": { ...LIST, State: ["any", ...STATUSES] },
  "KVS.Get": { Key: KEYS },
  "KVS.Versions": { Key: KEYS },
  "KVS.List": { ...PAGE, Key: PREFIXES, Since: [0, 0, 40] },
  "KVS.ListKeys": { ...PAGE, Prefix: PREFIXES, Seperator: ["", "/"], Search: ["", "", "B"] },
  "Txn.Read": { Ops: PREFIXES.map(getKey) },
  "Session.Get": { SessionID: SESSIONS },
  "Session.List": {},
  "Session.NodeSessions": NODE,
  "PreparedQuery.Get": { QueryID: QUERIES },
  "PreparedQuery.List": {},
  "PreparedQuery.Explain": QUERY,
  "PreparedQuery.Execute": { ...QUERY, ...EXECUTION, Source: [{ Node: "", Ip: "" }], Agent: [{ Node: "" }] },
  "PreparedQuery.ExecuteRemote": { ...EXECUTION,
    Query: SERVICES.map((Service) => ({ ...ZERO_QUERY, Service: { ...ZERO_QUERY.Service, Service } })) },
  "Coordinate.ListNodes": {},
  "Coordinate.Node": NODE,
  "Operator.Usage": {},
  "Internal.NodeDump": {},
  "Internal.NodeInfo": NODE,
  "Internal.ServiceDump": {},
  "Internal.CatalogSummary": {},
  "Internal.CatalogOverview": {},
  "Internal.HiddenReaders": { Prefix: PREFIXES, IncludesBelow: [true, false] },
  "Internal.RecentChanges": { ...Object.fromEntries(Object.entries(ALL_CHANGES).map(([name, value]) => [name, [value]])), Limit: [2] },
  "Internal.IntentionUpstreams": SERVICE,
  "Internal.IntentionUpstreamsDestination": SERVICE,
  "Internal.PeeredUpstreams": {},
  "Internal.ExportedPeeredServices": {},
  "Internal.ExportedServicesForPeer": { PeerName: PEERS },
  "Internal.ServiceGateways": { ...SERVICE, ServiceKind: ["ingress-gateway", "terminating-gateway"] },
  "Internal.GatewayServiceDump": { ServiceName: GATEWAYS },
  "ACL.TokenRead": { TokenID: [...IDS, ...IDS.map(secretOf)], TokenIDType: ["accessor", "secret"], Expanded: [false, true] },
  "ACL.TokenList": { IncludeLocal: [true], IncludeGlobal: [true], Policy: ["", IDS[0]], Role: ["", "", IDS[0]], AuthMethod: [""] },
  "ACL.TokenBatchRead": { AccessorIDs: [IDS, [IDS[0]]] },
  "ACL.PolicyRead": { PolicyID: ["", ...IDS], PolicyName: ACL_NAMES },
  "ACL.PolicyList": {},
  "ACL.PolicyBatchRead": { PolicyIDs: [IDS, [IDS[0]]] },
  "ACL.PolicyResolve": { PolicyIDs: [IDS, [IDS[0]]] },
  "ACL.RoleRead": { RoleID: ["", ...IDS], RoleName: ACL_NAMES },
  "ACL.RoleList": { Policy: ["", IDS[0]] },
  "ACL.RoleBatchRead": { RoleIDs: [IDS, [IDS[0]]] },
  "ACL.RoleResolve": { RoleIDs: [IDS, [IDS[0]]] },
  "ACL.BindingRuleRead": { BindingRuleID: IDS },
  "ACL.BindingRuleList": { AuthMethod: ["", ...ACL_NAMES] },
  "ACL.AuthMethodRead": { AuthMethodName: ACL_NAMES },
  "ACL.AuthMethodList": {},
  "ConfigEntry.Get": { Kind: KINDS, Name: SERVICES },
  "ConfigEntry.List": { Kind: ["", "service-defaults", ...KINDS] },
  "ConfigEntry.ListAll": { Kinds: [null, KINDS] },
  "ConfigEntry.ResolveServiceConfig": { Name: SERVICES, Mode: ["", "transparent"], MeshGateway: MODE,
    UpstreamServiceNames: [[], [{ Peer: "", ServiceName: { Name: "db" } }]] },
  "DiscoveryChain.Get": { Name: SERVICES, EvaluateInDatacenter: ["", "dc2"], EvaluateInNamespace: [""],
    EvaluateInPartition: [""], OverrideProtocol: ["", "http"], OverrideConnectTimeout: [0], OverrideMeshGateway: MODE },
  "Intention.Get": { IntentionID: ["", ...IDS],
    Exact: [{ SourcePeer: "", SourceName: "*", DestinationName: "web" }] },
  "Intention.List": { Legacy: [false, false, true] },
  "Intention.Match": { By: ["source", "destination"], Names: [["web"], ["db", "web2"]] },
  "ConnectCA.Roots": {},
  "FederationState.Get": { Name: DATACENTERS },
  "FederationState.List": {},
  "FederationState.ListMeshGateways": {},
  "Peering.Read": { Name: PEERS },
  "Peering.List": {},
  "Peering.TrustBundleRead": { Name: PEERS },
  "Peering.TrustBundleListByService": { ...SERVICE, Kind: ["", "", "mesh-gateway"] },
  "Peering.ExportedServices": {},
  "Peering.ImportedServices": {},
};

const TOKENS = [ADMIN_SECRET, ADMIN_SECRET, ...IDS.map(secretOf)];

/** Draws the arguments of a query, without a filter. */
export function drawRead(random: SimRandom, method: QueryName): Read {
  const choices: Readonly<Record<string, readonly unknown[]>> = ARGUMENTS[method];
  const drawn = Object.entries(choices).map(([name, values]) => [name, pick(random, values)]);
  const isOfPeer = METHODS[method].readsImports === true && random.float() < 0.15;
  const args = {
    ...DEFAULT_QUERY,
    Token: random.float() < 0.03 ? "" : pick(random, TOKENS),
    ...(isOfPeer ? { PeerName: pick(random, PEERS) } : {}),
    ...(Object.fromEntries(drawn) as object),
  };
  return { method, args };
}

/** The filter expressions of a method, with one list for each selector. */
export type Selectors = readonly (readonly string[])[];

/**
 * Returns the selectors of each query that takes a filter. It calls all handlers, and observes for
 * which schema they compile a filter, so that a new query or field needs no change here.
 */
export async function findSelectors(random: SimRandom): Promise<Map<QueryName, Selectors>> {
  const { delegate, platform } = endpointsUnderTest();
  const found = new Map<QueryName, Selectors>();
  // oxlint-disable-next-line typescript/unbound-method -- it is called with its object below
  const { get } = FilterCache.prototype;
  let schemas = new Set<TSchema>();
  FilterCache.prototype.get = function (...args) {
    schemas.add(this.schema);
    return get.apply(this, args);
  };

  try {
    for (const method of QUERY_NAMES) {
      schemas = new Set();
      const args = { ...drawRead(random, method).args, PeerName: "" };
      await platform.clock.until(delegate.call(method, args as never).catch(() => {}));
      const selectors = [...schemas].flatMap((schema) => [...listExpressions(schema).values()]);
      if (schemas.size > 0) found.set(method, selectors);
    }
  } finally {
    FilterCache.prototype.get = get;
  }
  return found;
}
