/** Catalog: nodes, services and datacenters. */
import { mapValues } from "../../collections/index.ts";
import {
  bool,
  DeregisterRequest,
  extension,
  GatewayService,
  list,
  map,
  msgpackCodec,
  Node,
  NodeServiceList,
  NodeServices,
  pointer,
  RegisterRequest,
  requireLocalRecords,
  ServiceNode,
  struct,
  text,
  type Static,
  type TSchema,
} from "../../model/index.ts";
import {
  answer,
  convertedQueryArgs,
  listReply,
  method,
  NO_REPLY,
  query,
  queryArgs,
  requestArgs,
  TEXT_REPLY,
  type ArgsCodec,
} from "./method.ts";
import {
  DEFAULT_QUERY,
  fromNear,
  fromPeer,
  fromQuery,
  PEER_QUERY,
  selectedBy,
  toPeer,
  type Fields,
  type PeerQuery,
  NODE_QUERY,
  QUERY_OPTIONS,
  toNear,
  toQuery,
  type NodeQuery,
  type QueryOptions,
  type Values,
  type WireQuery,
} from "./query.ts";
import { CATALOG_READ, DELETE, READ, WRITE } from "./traits.ts";

export interface NodeMetaQuery extends PeerQuery {
  readonly NodeMetaFilters: Readonly<Record<string, string>>;
}
export interface ServiceQuery extends NodeMetaQuery {
  readonly ServiceName: string;
  /** The tags that an instance must all have. Their case is ignored. */
  readonly ServiceTags: readonly string[];
  /**
   * An address, compared as text. With it, `Catalog.ServiceNodes` returns the services at this
   * address, and ignores `ServiceName`.
   */
  readonly ServiceAddress?: string;
  /** Whether proxies have the settings of config entries. In Consul since version 1.13. */
  readonly MergeCentralConfig?: boolean;
}
export interface ServiceNodes {
  readonly ServiceNodes: readonly ServiceNode[];
}

export const NODE_META_QUERY = { ...NODE_QUERY, ...PEER_QUERY };
export const fromNodeQuery = (
  args: NodeMetaQuery,
  datacenter: string,
): Values<typeof NODE_META_QUERY> => ({
  ...fromPeer(args),
  NodeMetaFilters: args.NodeMetaFilters,
  Source: fromNear(args, datacenter),
});
export const toNodeQuery = (wire: WireQuery & Values<typeof NODE_META_QUERY>): NodeMetaQuery => ({
  ...toPeer(wire.PeerName),
  ...toQuery(wire),
  ...toNear(wire),
  NodeMetaFilters: wire.NodeMetaFilters ?? {},
});
const NODE_META_ARGS = convertedQueryArgs(NODE_META_QUERY, {
  toWire: fromNodeQuery,
  fromWire: toNodeQuery,
});

/**
 * Returns the codec for the arguments of a catalog query, whose fields have the same names in
 * Consul's struct.
 */
export function peerQueryArgs<F extends Fields>(fields: F): ArgsCodec<PeerQuery & Values<F>> {
  const args = queryArgs({ ...fields, ...PEER_QUERY }) as ArgsCodec<PeerQuery>;
  return {
    codec: args.codec,
    toWire: (own, datacenter) => args.toWire({ ...own, ...fromPeer(own) }, datacenter),
    fromWire: (wire) => {
      const { PeerName = "", ...own } = args.fromWire(wire);
      return { ...own, ...toPeer(PeerName) } as PeerQuery & Values<F>;
    },
  };
}

/** Returns the codec of a catalog reply whose result is one list. */
export function recordsAnswer<N extends string, T extends TSchema>(name: N, items: T) {
  type Value = { readonly [K in N]: readonly Static<T>[] };
  return answer(
    { [name]: list(items) },
    {
      toWire: (value: Value) => ({ [name]: value[name] }),
      fromWire: (wire, args: PeerQuery) =>
        ({ [name]: selectedBy(args, wire[name] as readonly object[] | null) }) as Value,
    },
  );
}

/** The fields of Consul's `ServiceSpecificRequest`. */
export const SERVICE_QUERY = {
  ...NODE_META_QUERY,
  Connect: bool(),
  Ingress: bool(),
  ServiceAddress: text(),
  ServiceName: text(),
  ServiceTag: text(),
  ServiceTags: list(text()),
  TagFilter: bool(),
  MergeCentralConfig: extension(bool()),
};
type WireServiceQuery = WireQuery & Values<typeof SERVICE_QUERY>;

export const fromServiceQuery = (
  args: ServiceQuery,
  datacenter: string,
): Values<typeof SERVICE_QUERY> => ({
  ...fromNodeQuery(args, datacenter),
  Connect: false,
  Ingress: false,
  ServiceAddress: args.ServiceAddress ?? "",
  ServiceName: args.ServiceName,
  ServiceTag: "",
  ServiceTags: args.ServiceTags,
  TagFilter: args.ServiceTags.length > 0,
  MergeCentralConfig: args.MergeCentralConfig ?? false,
});
export const toServiceQuery = (wire: WireServiceQuery): ServiceQuery => ({
  ...toNodeQuery(wire),
  ServiceAddress: wire.ServiceAddress,
  ServiceName: wire.ServiceName,
  ServiceTags: tagsOf(wire),
  MergeCentralConfig: wire.MergeCentralConfig,
});
export const SERVICE_ARGS = convertedQueryArgs(SERVICE_QUERY, {
  toWire: fromServiceQuery,
  fromWire: toServiceQuery,
});

/** Returns the tags that a query requires. Clients older than Consul 1.3 send a single tag. */
function tagsOf({ TagFilter, ServiceTag, ServiceTags }: WireServiceQuery): readonly string[] {
  if (!TagFilter) return [];
  return ServiceTag === "" ? (ServiceTags ?? []) : [ServiceTag];
}

const { Datacenter: _, ...DATACENTERS_REQUEST } = QUERY_OPTIONS;
const SERVICE_NODES = recordsAnswer("ServiceNodes", ServiceNode);

export const CATALOG = {
  "Catalog.Register": method<RegisterRequest, void>({
    ...WRITE,
    // A full heap must not refuse this call, because agents report failed checks with it.
    isVital: true,
    timer: "catalog.register",
    args: {
      ...requestArgs(RegisterRequest),
      fromWire: (wire: RegisterRequest) => {
        requireLocalRecords([wire, wire.Service, wire.Check, ...(wire.Checks ?? [])]);
        return wire;
      },
    },
    reply: NO_REPLY,
  }),
  "Catalog.Deregister": method<DeregisterRequest, void>({
    ...DELETE,
    timer: "catalog.deregister",
    args: {
      ...requestArgs(DeregisterRequest),
      fromWire: (wire: DeregisterRequest) => {
        requireLocalRecords([wire]);
        return wire;
      },
    },
    reply: NO_REPLY,
  }),
  "Catalog.ListDatacenters": method<{ readonly Datacenter?: string }, readonly string[]>({
    routing: "any-server",
    rate: "read",
    isSavedInCache: true,
    args: {
      codec: msgpackCodec(struct("DatacentersRequest", DATACENTERS_REQUEST)),
      toWire: () => fromQuery(DEFAULT_QUERY, ""),
      fromWire: () => ({}),
    },
    reply: listReply(text()),
  }),
  "Catalog.ListNodes": query<NodeMetaQuery, { readonly Nodes: readonly Node[] }>({
    ...CATALOG_READ,
    args: NODE_META_ARGS,
    reply: recordsAnswer("Nodes", Node),
  }),
  /** The tags of each service are the union over its instances. Refuses a peer. */
  "Catalog.ListServices": query<
    NodeMetaQuery,
    { readonly Services: Readonly<Record<string, readonly string[]>> }
  >({
    ...CATALOG_READ,
    returnsServices: "all",
    args: NODE_META_ARGS,
    reply: answer(
      { Services: map(list(text())) },
      {
        toWire: ({ Services }) => ({ Services }),
        fromWire: ({ Services }) => ({ Services: withoutNulls(Services ?? {}) }),
      },
    ),
  }),
  /** The instances through which the service is reached over the mesh. */
  "Catalog.ConnectNodes": query<ServiceQuery, ServiceNodes>({
    ...CATALOG_READ,
    returnsServices: "named",
    wireName: "Catalog.ServiceNodes",
    args: {
      ...SERVICE_ARGS,
      toWire: (args, own) => ({ ...(SERVICE_ARGS.toWire(args, own) as object), Connect: true }),
    },
    reply: SERVICE_NODES,
  }),
  "Catalog.ServiceNodes": query<ServiceQuery, ServiceNodes>({
    ...CATALOG_READ,
    returnsServices: "named",
    args: SERVICE_ARGS,
    reply: SERVICE_NODES,
    targetFor: ({ Connect }: WireServiceQuery) =>
      Connect ? "Catalog.ConnectNodes" : "Catalog.ServiceNodes",
  }),
  "Catalog.GatewayServices": query<
    QueryOptions & { readonly ServiceName: string },
    { readonly Services: readonly GatewayService[] | null }
  >({
    ...CATALOG_READ,
    returnsServices: "configured",
    args: queryArgs({ ServiceName: text() }),
    reply: answer(
      { Services: list(GatewayService) },
      { toWire: (value) => value, fromWire: ({ Services }) => ({ Services }) },
    ),
  }),
  /** Returns the virtual IP address of a service, or "" if it has none. */
  "Catalog.VirtualIPForService": method<PeerQuery & { readonly ServiceName: string }, string>({
    ...READ,
    returnsServices: "named",
    readsImports: true,
    isCachedForDns: true,
    args: peerQueryArgs({ ServiceName: text() }),
    reply: TEXT_REPLY,
  }),
  /** In a full sync, `Lookups` has the services that clients have looked up on the agent itself. */
  "Catalog.NodeServices": query<
    NodeQuery & { readonly Lookups?: readonly string[] },
    { readonly NodeServices: NodeServices | null }
  >({
    ...CATALOG_READ,
    returnsServices: "of-node",
    isCachedForDns: true,
    args: convertedQueryArgs(
      { ...PEER_QUERY, Node: text(), Lookups: extension(list(text())) },
      {
        toWire: ({ Node, Lookups = null, PeerName = "" }) => ({ Node, Lookups, PeerName }),
        fromWire: (wire) => ({
          ...toQuery(wire),
          ...toPeer(wire.PeerName),
          Node: wire.Node,
          ...(wire.Lookups?.length ? { Lookups: wire.Lookups } : {}),
        }),
      },
    ),
    reply: answer(
      { NodeServices: pointer(NodeServices) },
      {
        toWire: (value) => value,
        fromWire: ({ NodeServices }, args: PeerQuery) => ({
          NodeServices: isSelected(args, NodeServices?.Node) ? NodeServices : null,
        }),
      },
    ),
  }),
  "Catalog.NodeServiceList": query<
    NodeQuery & Pick<ServiceQuery, "MergeCentralConfig">,
    { readonly NodeServices: NodeServiceList }
  >({
    ...CATALOG_READ,
    returnsServices: "of-node",
    args: convertedQueryArgs(
      { ...PEER_QUERY, Node: text(), MergeCentralConfig: SERVICE_QUERY.MergeCentralConfig },
      {
        toWire: ({ Node, MergeCentralConfig = false, PeerName = "" }) => ({
          Node,
          MergeCentralConfig,
          PeerName,
        }),
        fromWire: (wire) => ({
          ...toPeer(wire.PeerName),
          ...toQuery(wire),
          Node: wire.Node,
          MergeCentralConfig: wire.MergeCentralConfig,
        }),
      },
    ),
    reply: answer(
      { NodeServices: NodeServiceList },
      {
        toWire: (value) => value,
        fromWire: ({ NodeServices }, args: PeerQuery) => ({
          NodeServices: isSelected(args, NodeServices.Node)
            ? NodeServices
            : { Node: null, Services: null },
        }),
      },
    ),
  }),
};

const isSelected = (args: PeerQuery, node: Node | null | undefined): boolean =>
  selectedBy(args, [node ?? {}]).length > 0;

/** Replaces null by an empty list. Go sends nil for the tags of a service that has none. */
function withoutNulls(
  services: Readonly<Record<string, readonly string[] | null>>,
): Readonly<Record<string, readonly string[]>> {
  return mapValues(services, (tags) => tags ?? []);
}
