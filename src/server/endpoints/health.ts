/** Health: lists checks, and instances by their checks. */
import type { ResolvedToken } from "../../acl/index.ts";
import { forEachInSteps, type Steps } from "../../collections/index.ts";
import {
  CheckServiceNode as CheckServiceNodeSchema,
  HealthCheck as HealthCheckSchema,
  type CheckServiceNode,
  type HealthCheck,
} from "../../model/index.ts";
import {
  missingMeta,
  selectInstancesInSteps,
  type HealthServiceQuery,
  type Instances,
  type NodeMetaQuery,
} from "../../rpc/index.ts";
import { canReadCheck, canReadInstance } from "../access/index.ts";
import {
  indexRow,
  type IndexView,
  type ReadView,
  type ServiceRecord,
  type Store,
} from "../state/index.ts";
import { centralConfigKeyOf, withCentralConfig, withCentralConfigIndex } from "./central-config.ts";
import {
  connectIndex,
  connectInstances,
  gatewayIndex,
  gatewaysOf,
  namesOf,
} from "./gateway-services.ts";
import type { Handlers } from "./handler.ts";
import { joinInstances, reusingJoin } from "./instance-join.ts";
import { stepsOf } from "./long-reads.ts";
import {
  FilterCache,
  metaCacheKey,
  nearNodeOf,
  readableFilter,
  selectComparableNodes,
  selectRecords,
  sortByDistance,
  withNonNullServiceTags,
  type ListSelection,
} from "./list-options.ts";
import { cacheKeyOf, catalogQueryHandler, type Query } from "./blocking-query.ts";

const instanceFilters = new FilterCache(CheckServiceNodeSchema);
const checkFilters = new FilterCache(HealthCheckSchema);

export function serviceNodesQuery(
  args: HealthServiceQuery,
  caller: ResolvedToken | undefined,
  store: Store,
): Query<Instances> {
  const row = indexRow.service(args.ServiceName);
  const indexOfExisting = withCentralConfigIndex(args, (indexes) => indexes.index(row));
  const indexOfAny = withCentralConfigIndex(args, (indexes) =>
    indexes.serviceIndex(args.ServiceName, [indexRow.nodes, indexRow.services, indexRow.checks]),
  );
  const instances = (view: ReadView) => view.instances(args.ServiceName);
  return {
    ...instancesQuery("Health.ServiceNodes", args, caller, instances, store),
    // Each DNS query needs the index. A result with an instance proves that the service exists,
    // which saves a search.
    index: (indexes, { Nodes }) => (Nodes.length > 0 ? indexOfExisting : indexOfAny)(indexes),
  };
}

/** The index rows of the services that a result of `connectNodesQuery` was selected from. */
const rowsOfResults = new WeakMap<Instances, readonly string[]>();

/**
 * Returns the query of `Health.ConnectNodes`. It selects by tags, as Consul does for blocking and
 * cached queries. Its index covers the checks of these instances only, but the registrations of all
 * services: a proxy that leaves the result takes the row of its own name with it.
 */
export function connectNodesQuery(
  args: HealthServiceQuery,
  caller: ResolvedToken | undefined,
  store: Store,
): Query<Instances> {
  const instances = (view: ReadView) => connectInstances(view, args.ServiceName);
  const { cacheKey, evaluate } = instancesQuery(
    "Health.ConnectNodes",
    args,
    caller,
    instances,
    store,
  );
  const indexOfAll = withCentralConfigIndex(args, connectIndex);
  return {
    cacheKey,
    evaluate: (view) => withRows(stepsOf(evaluate, view), namesOf(instances(view))),
    index: (indexes, value) => {
      let index = indexOfAll(indexes);
      for (const row of rowsOfResults.get(value) ?? []) index = Math.max(index, indexes.index(row));
      return index;
    },
  };
}

function* withRows(steps: Steps<Instances>, names: readonly string[]): Steps<Instances> {
  const value = yield* steps;
  rowsOfResults.set(value, names.map(indexRow.service));
  return value;
}

export const healthHandlers: Handlers<"Health"> = {
  "Health.ServiceNodes": catalogQueryHandler(serviceNodesQuery),
  "Health.ConnectNodes": catalogQueryHandler(connectNodesQuery),
  "Health.IngressNodes": catalogQueryHandler((args, caller, store) => ({
    ...instancesQuery(
      "Health.IngressNodes",
      { ...args, ServiceTags: [] },
      caller,
      (view) => gatewaysOf(view, "ingress-gateway", args.ServiceName),
      store,
    ),
    index: (indexes) => gatewayIndex(indexes, indexRow.nodes, indexRow.services, indexRow.checks),
  })),
  "Health.NodeChecks": catalogQueryHandler(({ Node, Filter }, caller) => {
    const { matches, filterKey } = readableFilter(checkFilters, Filter, caller, canReadCheck);
    return {
      cacheKey: cacheKeyOf("Health.NodeChecks", Node, filterKey),
      evaluate: (view) => ({
        HealthChecks: view.checksOfNode(Node).map(withNonNullServiceTags).filter(matches),
      }),
      index: (indexes) => indexes.index(indexRow.checks),
    };
  }),
  "Health.ServiceChecks": catalogQueryHandler((args, caller) =>
    checksQuery(["Health.ServiceChecks", args.ServiceName], args, caller, (view) =>
      view.checksOfService(args.ServiceName),
    ),
  ),
  "Health.ChecksInState": catalogQueryHandler((args, caller) =>
    checksQuery(["Health.ChecksInState", args.State], args, caller, (view) =>
      view.checksInState(args.State),
    ),
  ),
};

function instancesQuery(
  method: string,
  args: HealthServiceQuery,
  caller: ResolvedToken | undefined,
  instances: (view: ReadView) => ServiceRecord[],
  store: Store,
): Omit<Query<Instances>, "index"> {
  const { matches, filterKey } = readableFilter<CheckServiceNode>(
    instanceFilters,
    args.Filter,
    caller,
    (reader, { Node, Service }) => canReadInstance(reader, Node.Node, Service.Service),
  );
  const nodes = selectComparableNodes(args, caller);
  return {
    cacheKey: cacheKeyOf(
      method,
      nodes.cacheKey,
      args.ServiceName,
      args.IsExplained ? `${args.Status} explained` : args.Status,
      JSON.stringify(args.ServiceTags),
      metaCacheKey(args.NodeMetaFilters),
      filterKey,
      nearNodeOf(args),
      centralConfigKeyOf(args, caller),
    ),
    evaluate: (view) => {
      const join = args.PeerName ? joinInstances : reusingJoin(store);
      return listInstances(view, instances(view), args, { caller, nodes, matches, join });
    },
  };
}

/**
 * Returns a query for a list of checks, with the caller's filters applied.
 *
 * @param of the method, and the argument that selects the checks
 */
function checksQuery(
  of: readonly [method: string, argument: string],
  args: NodeMetaQuery,
  caller: ResolvedToken | undefined,
  checks: (view: ReadView) => HealthCheck[],
): Query<{ readonly HealthChecks: readonly HealthCheck[] }> {
  const { matches, filterKey } = readableFilter(checkFilters, args.Filter, caller, canReadCheck);
  const { NodeMetaFilters } = args;
  const hasMetaFilter = Object.keys(NodeMetaFilters).length > 0;
  const nodes = selectComparableNodes(args, caller);
  const isOnWantedNode = (view: ReadView, check: HealthCheck): boolean => {
    if (!nodes.has(check.Node)) return false;
    const node = view.node(check.Node);
    return node !== undefined && missingMeta(node.Meta, NodeMetaFilters) === undefined;
  };
  return {
    cacheKey: cacheKeyOf(
      ...of,
      nodes.cacheKey,
      metaCacheKey(NodeMetaFilters),
      filterKey,
      nearNodeOf(args),
    ),
    *evaluate(view) {
      const HealthChecks: HealthCheck[] = [];
      yield* forEachInSteps(checks(view), (stored) => {
        if (hasMetaFilter && !isOnWantedNode(view, stored)) return;
        const check = withNonNullServiceTags(stored);
        if (matches(check)) HealthChecks.push(check);
      });
      return {
        HealthChecks: yield* sortByDistance(
          view,
          nearNodeOf(args),
          HealthChecks,
          ({ Node }) => Node,
        ),
      };
    },
    index: (indexes: IndexView) =>
      indexes.index(indexRow.checks, ...(hasMetaFilter ? [indexRow.nodes] : [])),
  };
}

function* listInstances(
  view: ReadView,
  stored: readonly ServiceRecord[],
  args: HealthServiceQuery,
  {
    caller,
    nodes,
    matches,
    join,
  }: ListSelection<CheckServiceNode> & { readonly join: typeof joinInstances },
): Steps<Instances> {
  const wanted = args.IsExplained ? { NodeMetaFilters: {} } : args;
  const selected = yield* selectRecords(view, stored, wanted, nodes);
  // The records are not copied: feeds compare them by identity.
  const joined = yield* join(view, yield* withCentralConfig(view, args, caller, selected));
  const { Nodes, Excluded } = yield* selectInstancesInSteps(joined, args, matches);
  return {
    Nodes: yield* sortByDistance(view, nearNodeOf(args), Nodes, ({ Node }) => Node.Node),
    Excluded,
  };
}
