/**
 * Internal: the upstreams and gateways of a service, which the agents of Consul read for their
 * proxies.
 */
import {
  CheckServiceNode,
  extension,
  GatewayService,
  HealthCheck,
  list,
  map,
  Node,
  NodeService,
  PeeredServiceName,
  pointer,
  ServiceName,
  struct,
  text,
  type Static,
} from "../../model/index.ts";
import { answer, listAnswer, PLAIN_QUERY_ARGS, query, queryArgs } from "./method.ts";
import type { QueryOptions } from "./query.ts";
import { BLOCKING_READ } from "./traits.ts";

type NameQuery = QueryOptions & { readonly ServiceName: string };
const NAME_ARGS = queryArgs({ ServiceName: text() });

const upstreams = query<NameQuery, { readonly Services: readonly Static<typeof ServiceName>[] }>({
  ...BLOCKING_READ,
  args: NAME_ARGS,
  reply: listAnswer("Services", ServiceName),
});

type NamesByPeer = {
  readonly Services: Readonly<Record<string, readonly Static<typeof ServiceName>[] | null>>;
};

/** An instance behind a gateway; only `GatewayService` if the service has none. */
const GatewayInstance = struct("ServiceInfo", {
  Node: pointer(Node),
  Service: pointer(NodeService),
  Checks: list(HealthCheck),
  GatewayService,
});

/**
 * A service that was imported from a peer, with its virtual IP. Servers of Consul do not send that
 * address.
 */
const ImportedService = struct("PeeredServiceName", {
  ...PeeredServiceName.properties,
  VirtualIP: extension(text()),
});

export const MESH_TOPOLOGY = {
  /** The services that intentions permit a transparent proxy to reach. */
  "Internal.IntentionUpstreams": upstreams,
  /** The same for destinations outside of the catalog. */
  "Internal.IntentionUpstreamsDestination": upstreams,
  /**
   * The imported services of the mesh. Intentions stay in their cluster, so a transparent proxy may
   * try all of them.
   */
  "Internal.PeeredUpstreams": query<
    QueryOptions,
    { readonly Services: readonly Static<typeof ImportedService>[] }
  >({
    ...BLOCKING_READ,
    args: queryArgs({}),
    reply: listAnswer("Services", ImportedService),
  }),
  /** The services that each peer reaches through mesh gateways. */
  "Internal.ExportedPeeredServices": query<QueryOptions, NamesByPeer>({
    ...BLOCKING_READ,
    args: PLAIN_QUERY_ARGS,
    reply: answer(
      { Services: map(list(ServiceName)) },
      { toWire: (value) => value, fromWire: ({ Services }) => ({ Services: Services ?? {} }) },
    ),
  }),
  /** The instances of the gateways of one kind that lead to a service. */
  "Internal.ServiceGateways": query<
    NameQuery & { readonly ServiceKind: string },
    { readonly Nodes: readonly CheckServiceNode[] }
  >({
    ...BLOCKING_READ,
    returnsServices: "configured",
    args: queryArgs({ ServiceName: text(), ServiceKind: text() }),
    reply: listAnswer("Nodes", CheckServiceNode),
  }),
  "Internal.GatewayServiceDump": query<
    NameQuery,
    { readonly Dump: readonly Static<typeof GatewayInstance>[] }
  >({
    ...BLOCKING_READ,
    returnsServices: "configured",
    args: NAME_ARGS,
    reply: listAnswer("Dump", GatewayInstance),
  }),
};
