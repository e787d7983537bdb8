/**
 * Internal: the upstreams and gateways of a service (Consul: agent/consul/internal_endpoint.go).
 */
import { refused } from "../../errors/index.ts";
import { CONSUL_SERVICE, foldCase } from "../../model/index.ts";
import type { Methods } from "../../rpc/index.ts";
import { indexRow, type IndexView, type ReadView } from "../state/index.ts";
import { cacheKeyOf, queryHandler } from "./blocking-query.ts";
import { exportsIndex, exportsOf } from "./exported-services.ts";
import {
  destinationNames,
  gatewayIndex,
  gatewaysOf,
  servicesOfGateway,
} from "./gateway-services.ts";
import { allowsByDefault, caOf, type HandlerContext, type Handlers } from "./handler.ts";
import { InstanceJoin } from "./instance-join.ts";

type Upstreams = Methods["Internal.IntentionUpstreams"];

/**
 * Returns the handler of a query for the upstreams of a service: those of `candidatesOf` to which
 * intentions allow at least some of its requests.
 */
const upstreamsHandler =
  (method: string, candidatesOf: (view: ReadView) => readonly string[]) =>
  (context: HandlerContext, args: Upstreams["args"], signal: AbortSignal | undefined) => {
    caOf(context);
    const isDefaultAllowed = allowsByDefault(context);
    return queryHandler(({ ServiceName: source }: Upstreams["args"]) => {
      if (source === "") throw refused("Must provide a service name");
      return {
        cacheKey: cacheKeyOf(method, source, String(isDefaultAllowed)),
        evaluate: (view) => {
          // Of several intentions for the same destination, the first one decides.
          const decisions = new Map(
            view.intentions
              .match("source", source)
              .filter(({ SourcePeer }) => SourcePeer === "")
              .toReversed()
              .map((one) => [
                foldCase(one.DestinationName),
                one.Action === "allow" || Boolean(one.Permissions?.length),
              ]),
          );
          const isAllowed = (name: string): boolean =>
            decisions.get(foldCase(name)) ?? decisions.get("*") ?? isDefaultAllowed;
          const names = [...new Set(candidatesOf(view))].filter(
            (name) => name !== CONSUL_SERVICE && name !== source && isAllowed(name),
          );
          return { Services: names.toSorted().map((Name) => ({ Name })) };
        },
        index: (indexes) =>
          indexes.index(
            indexRow.services,
            indexRow.configEntries,
            indexRow.intentions,
            indexRow.virtualIps,
          ),
      };
    })(context, args, signal);
  };

const index = (indexes: IndexView): number =>
  gatewayIndex(indexes, indexRow.nodes, indexRow.services, indexRow.checks);

const peeredUpstreams = queryHandler(() => ({
  cacheKey: cacheKeyOf("Internal.PeeredUpstreams"),
  evaluate: (view) => ({
    Services: view.servicesWithVirtualIp("imported").map((one) => ({
      ...one,
      VirtualIP: view.virtualIp(one.ServiceName.Name, one.Peer)?.address ?? "",
    })),
  }),
  index: (indexes) => indexes.index(indexRow.virtualIps),
}));

export const topologyHandlers = {
  "Internal.IntentionUpstreams": upstreamsHandler("Internal.IntentionUpstreams", (view) => [
    ...view.serviceNames(""),
    ...view.servicesWithVirtualIp("local").map(({ ServiceName }) => ServiceName.Name),
  ]),
  "Internal.IntentionUpstreamsDestination": upstreamsHandler(
    "Internal.IntentionUpstreamsDestination",
    destinationNames,
  ),
  "Internal.PeeredUpstreams": (context, args, signal) => {
    caOf(context);
    return peeredUpstreams(context, args, signal);
  },
  "Internal.ExportedPeeredServices": (context, args, signal) =>
    queryHandler(() => ({
      cacheKey: cacheKeyOf("Internal.ExportedPeeredServices"),
      evaluate: (view) => {
        const byPeer = view.peerings.all().flatMap(({ Name: peer }) => {
          const { chains } = exportsOf(view, peer, context.datacenter);
          const names = chains.map(({ ServiceName: Name }) => ({ Name }));
          return names.length === 0 ? [] : [[peer, names] as const];
        });
        return { Services: Object.fromEntries(byPeer) };
      },
      index: exportsIndex,
    }))(context, args, signal),
  "Internal.ServiceGateways": queryHandler(
    ({ ServiceName, ServiceKind: kind }: Methods["Internal.ServiceGateways"]["args"]) => ({
      cacheKey: cacheKeyOf("Internal.ServiceGateways", ServiceName, kind),
      evaluate: (view) => {
        const join = new InstanceJoin(view);
        const records =
          kind === "ingress-gateway" || kind === "terminating-gateway"
            ? gatewaysOf(view, kind, ServiceName)
            : [];
        return { Nodes: records.flatMap((record) => join.get(record) ?? []) };
      },
      index,
    }),
  ),
  "Internal.GatewayServiceDump": queryHandler(
    ({ ServiceName }: Methods["Internal.GatewayServiceDump"]["args"]) => ({
      cacheKey: cacheKeyOf("Internal.GatewayServiceDump", ServiceName),
      evaluate: (view): Methods["Internal.GatewayServiceDump"]["reply"]["value"] => {
        const join = new InstanceJoin(view);
        const none = { Node: null, Service: null, Checks: null };
        // Once for each service, since thousands of listeners can name the same.
        const services = new Map(
          servicesOfGateway(view, ServiceName).map((one) => [one.Service.Name, one]),
        );
        const Dump = [...services].flatMap(([name, GatewayService]) => {
          const instances = view.instances(name).flatMap((record) => join.get(record) ?? []);
          return (instances.length === 0 ? [none] : instances).map((one) => ({
            ...one,
            GatewayService,
          }));
        });
        return { Dump };
      },
      index,
    }),
  ),
} satisfies Partial<Handlers<"Internal">>;
