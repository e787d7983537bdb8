/** Internal and AgentTask: dumps of the catalog for the web UI, and its changes on other agents. */
import { readerOfImports, type ResolvedToken } from "../../acl/index.ts";
import { forEachInSteps, getOrCreate, type Steps } from "../../collections/index.ts";
import { refused } from "../../errors/index.ts";
import { goQuote, parseIp } from "../../encoding/go/index.ts";
import {
  CheckServiceNode,
  isAgentAction,
  NodeInfo,
  oncePer,
  overviewOf,
  type CatalogSummary,
  type ManualVirtualIpsResult,
} from "../../model/index.ts";
import { KeyedQueue } from "../../platform/index.ts";
import type { Answer, NodeDump, QueryOptions, ServiceDump } from "../../rpc/index.ts";
import { canReadInstance, readablePart, summarizeInPortions } from "../access/index.ts";
import { indexRow, nodeInfo, nodeInfos, type IndexView, type ReadView } from "../state/index.ts";
import { gatewayIndex } from "./gateway-services.ts";
import { valueOf, type HandlerContext, type Handlers } from "./handler.ts";
import { hiddenReadersHandler } from "./hidden-readers.ts";
import { listChanges } from "./history.ts";
import { joinInstances } from "./instance-join.ts";
import { FilterCache, partialReader, readableFilter } from "./list-options.ts";
import { topologyHandlers } from "./mesh-topology.ts";
import { exportedServicesForPeer } from "./peering.ts";
import {
  cacheKeyOf,
  catalogQueryHandler,
  permissionKeyOf,
  queryHandler,
} from "./blocking-query.ts";

/** The largest number of manual virtual IPs of one service, as in Consul. */
const MANUAL_IPS_PER_SERVICE = 8;

const nodeFilters = new FilterCache(NodeInfo);
const instanceFilters = new FilterCache(CheckServiceNode);

const ROWS = [indexRow.nodes, indexRow.services, indexRow.checks];
const index = (indexes: IndexView): number => indexes.index(...ROWS);
const indexWithImports = (indexes: IndexView): number =>
  Math.max(index(indexes), indexes.importedIndex(...ROWS));

/**
 * Returns the selection of nodes for a filter expression, and its cache key. The filter tests only
 * the parts of nodes that the caller may read.
 */
function nodeSelection(Filter: string, caller: ResolvedToken | undefined) {
  const matches = nodeFilters.get(Filter, caller);
  const reader = Filter === "" ? undefined : partialReader(caller);
  return {
    cacheKey: reader ? permissionKeyOf(reader) : "",
    select: (node: NodeInfo): NodeInfo | undefined => {
      const readable = reader === undefined ? node : readablePart(reader, node);
      return readable !== undefined && matches(readable) ? readable : undefined;
    },
  };
}

const instanceFilter = (Filter: string, caller: ResolvedToken | undefined) =>
  readableFilter<CheckServiceNode>(instanceFilters, Filter, caller, (reader, { Node, Service }) =>
    canReadInstance(reader, Node.Node, Service.Service),
  );

/**
 * Whether a dump has a gateway with services. The agent adds those services to its summaries, so a
 * blocking query for such a dump must also return when the config entries change.
 */
const hasGateway = oncePer((instances: readonly CheckServiceNode[]) =>
  instances.some(({ Service }) => /^(ingress|terminating)-gateway$/.test(Service.Kind)),
);

export const internalHandlers: Handlers<"Internal"> = {
  "Internal.AssignManualServiceVIPs": async ({ store, apply }, { Service: Name, ManualVIPs }) => {
    if ((ManualVIPs?.length ?? 0) > MANUAL_IPS_PER_SERVICE) {
      throw refused(
        `cannot associate more than ${MANUAL_IPS_PER_SERVICE} manual virtual IPs with the same service`,
      );
    }
    const invalid = ManualVIPs?.find((ip) => parseIp(ip)?.length !== 4);
    if (invalid !== undefined) throw refused(`${goQuote(invalid)} is not a valid IPv4 address`);
    if (store.view().virtualIp(Name) === undefined) return { Found: false, UnassignedFrom: null };
    const Service = { Peer: "", ServiceName: { Name } };
    const body = { Service, IP: null, ManualIPs: ManualVIPs, CreateIndex: 0, ModifyIndex: 0 };
    return valueOf(await apply({ type: "UpdateVirtualIP", body })) as ManualVirtualIpsResult;
  },
  ...topologyHandlers,
  "Internal.NodeDump": queryHandler(({ Filter }, caller) => {
    const local = nodeSelection(Filter, caller);
    const imported = nodeSelection(Filter, caller && readerOfImports(caller));
    return {
      cacheKey: cacheKeyOf("Internal.NodeDump", Filter, local.cacheKey),
      *evaluate(view): Steps<NodeDump> {
        const ofPeers: NodeInfo[][] = [];
        for (const catalog of view.importedCatalogs()) {
          ofPeers.push(yield* nodeInfos(catalog, imported.select));
        }
        const ImportedDump = ofPeers.flat();
        const Dump = yield* nodeInfos(view, local.select);
        return { Dump, ...(ImportedDump.length > 0 ? { ImportedDump } : {}) };
      },
      index: indexWithImports,
    };
  }),
  "Internal.NodeInfo": catalogQueryHandler(({ Node }) => ({
    cacheKey: cacheKeyOf("Internal.NodeInfo", Node),
    evaluate: (view) => {
      const info = nodeInfo(view, Node);
      return { Dump: info === undefined ? [] : [info] };
    },
    index,
  })),
  "Internal.ServiceDump": queryHandler(({ Filter, PeerName = "" }, caller) => {
    const local = instanceFilter(Filter, caller);
    const imported = instanceFilter(Filter, caller && readerOfImports(caller));
    return {
      cacheKey: cacheKeyOf("Internal.ServiceDump", local.filterKey, PeerName),
      *evaluate(view): Steps<ServiceDump> {
        const catalogs = PeerName === "" ? view.importedCatalogs() : [view.ofPeer(PeerName)];
        const ImportedNodes = yield* instancesOf(catalogs, imported.matches);
        const Nodes = PeerName === "" ? yield* instancesOf([view], local.matches) : [];
        if (hasGateway(Nodes)) view.table("configEntries");
        return { Nodes, ...(ImportedNodes.length > 0 ? { ImportedNodes } : {}) };
      },
      index: (indexes, { Nodes }) =>
        PeerName === ""
          ? Math.max(
              indexWithImports(indexes),
              hasGateway(Nodes) ? gatewayIndex(indexes) : indexes.index(indexRow.gatewayServices),
            )
          : index(indexes.ofPeer(PeerName)),
    };
  }),
  "Internal.CatalogOverview": queryHandler(() => ({
    cacheKey: cacheKeyOf("Internal.CatalogOverview"),
    evaluate: (view) =>
      overviewOf({
        nodeCount: view.nodeCount(),
        groups: view.instanceGroups(),
        checks: view.checksInState("any"),
        serviceOf: (node, id) => view.service(node, id)?.Service.Service,
      }),
    index,
  })),
  "Internal.CatalogSummary": summaryHandler,
  "Internal.HiddenReaders": hiddenReadersHandler,
  "Internal.ExportedServicesForPeer": exportedServicesForPeer,
  "Internal.RecentChanges": listChanges,
  "Internal.Usage": ({ reports }, ...call) => reports.usage.report(...call),
  "Internal.ExchangeUsage": ({ reports }, args) => reports.usage.exchange(args),
  "Internal.HandOverUsage": ({ reports }, args) => reports.usage.takeOver(args),
  "Internal.PurgeHistory": ({ leadership }, { Token }) => leadership.purgeHistory(Token),
  "Internal.PurgeKeys": async ({ purges }, args) => {
    await purges.start(args);
    return purges.report(args, args.Token);
  },
  "Internal.PurgeStatus": ({ purges }, args) => purges.report(args, args.Token),
  "Internal.OwnPurgeStatus": ({ purges }, args) => purges.reportOwn(args),
  "Internal.PurgeOwnHistory": async ({ history }, { Index }) => {
    const names = [history.options.server];
    return (await history.purge(Index))
      ? { Purged: names, Missing: [] }
      : { Purged: [], Missing: names };
  },
};

/**
 * A query whose empty result identifies the state of the catalog until its next change. It computes
 * no summary, so that writes do not wait for one.
 */
const catalogState = queryHandler(() => ({
  cacheKey: cacheKeyOf("Internal.CatalogSummary"),
  evaluate: (view) => {
    view.dependOnCatalog();
    return {};
  },
  index,
}));
const summaries = new WeakMap<object, Promise<CatalogSummary>>();
/**
 * Returns the queue of a store. An incomplete summary can need 100 MB, so all changes during one
 * summary share the next one.
 */
const queueOf = oncePer(() => new KeyedQueue<CatalogSummary>());

/**
 * Summarizes a state of the catalog once for all callers. The summary can contain some later
 * changes: its index is lower than theirs, so that the caller's next blocking query returns at
 * once.
 */
async function summaryHandler(
  context: HandlerContext,
  args: QueryOptions,
  signal: AbortSignal | undefined,
): Promise<Answer<CatalogSummary>> {
  const { value: state, meta } = await catalogState(context, args, signal);
  const summary = getOrCreate(summaries, state, () =>
    queueOf(context.store).run("", () => summarize(context)),
  );
  return { value: await summary, meta };
}

const summarize = ({ store, history, platform }: HandlerContext): Promise<CatalogSummary> =>
  summarizeInPortions(store.view(), platform.scheduler, {
    timeOf: (check) => history.failingSince(check),
  });

function* instancesOf(
  catalogs: readonly ReadView[],
  matches: (instance: CheckServiceNode) => boolean,
): Steps<CheckServiceNode[]> {
  const found: CheckServiceNode[] = [];
  for (const view of catalogs) {
    view.dependOnCatalog();
    const all = yield* joinInstances(view, view.services());
    yield* forEachInSteps(all, (one) => matches(one) && found.push(one));
  }
  return found;
}

/** Ours, not Consul's: maintenance mode and deregistration on other nodes. */
export const agentTaskHandlers: Handlers<"AgentTask"> = {
  "AgentTask.Request": async ({ store, agentTasks }, { Node, Action, ServiceID, Reason }) => {
    if (!isAgentAction(Action)) throw refused(`Unknown action "${Action}"`);
    if (Action === "deregister" && ServiceID === "") throw refused("ServiceID missing");
    const view = store.view();
    const node = view.node(Node);
    if (node === undefined) throw refused(`Unknown node "${Node}"`);
    const service = ServiceID === "" ? undefined : view.service(Node, ServiceID)?.Service;
    if (ServiceID !== "" && service === undefined) throw refused(`Unknown service "${ServiceID}"`);
    const { ID = "", Service: ServiceName = "" } = service ?? {};
    await agentTasks.run(node.Node, { Action, ServiceID: ID, ServiceName, Reason });
  },
  "AgentTask.Next": ({ agentTasks }, { Node, DoneID, Error: error }) => {
    agentTasks.report(Node, DoneID, error);
    return agentTasks.next(Node);
  },
};
