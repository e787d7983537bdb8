/**
 * Peering: the peerings with other clusters. The code that changes them is loaded at its first use.
 */
import { refused } from "../../errors/index.ts";
import { foldCase, SIDECAR_SUFFIX, type Peering } from "../../model/index.ts";
import type { Methods } from "../../rpc/index.ts";
import { indexRow, type IndexView } from "../state/index.ts";
import { cacheKeyOf, queryHandler } from "./blocking-query.ts";
import { consumersByService, exportsIndex, exportsOf, peeringsOf } from "./exported-services.ts";
import type { EndpointContext, Handler, Handlers, PeeringContext } from "./handler.ts";

type NameQuery = Methods["Peering.Read"]["args"];

function peeringOf({ peering }: EndpointContext): PeeringContext {
  if (peering === undefined) throw refused("peering must be enabled to use this endpoint");
  return peering;
}

const read = queryHandler(({ Name }: NameQuery) => ({
  cacheKey: cacheKeyOf("Peering.Read", Name),
  evaluate: (view) => ({ Peering: view.peerings.find(Name) }),
  index: (indexes, value) => value.Peering?.ModifyIndex ?? indexes.index(indexRow.peerings),
}));

const list = queryHandler(() => ({
  cacheKey: cacheKeyOf("Peering.List"),
  evaluate: (view) => ({ Peerings: view.peerings.all() }),
  index: (indexes) => indexes.index(indexRow.peerings),
}));

/**
 * Returns the index for a query of trust bundles. It is 0 until there is a bundle, so that changes
 * of config entries do not wake all sidecars.
 */
const bundlesIndex = (indexes: IndexView): number =>
  indexes.index(indexRow.trustBundles) &&
  indexes.index(indexRow.trustBundles, indexRow.peerings, indexRow.configEntries);

/**
 * Sidecars wait for their trust bundles. With peering disabled they get none, instead of an error.
 */
export const peeringHandlers: Handlers<"Peering"> = {
  "Peering.GenerateToken": async (context, args) =>
    (await peeringOf(context).load()).generateToken(args),
  "Peering.Establish": async (context, args) => (await peeringOf(context).load()).establish(args),
  "Peering.Delete": async (context, args) => (await peeringOf(context).load()).delete(args),
  "Peering.ExchangeSecret": async (context, args) =>
    (await peeringOf(context).load()).exchangeSecret(args),
  "Peering.Read": async (context, args, signal) => {
    const { withStatus } = peeringOf(context);
    const { value, meta } = await read(context, args, signal);
    return { value: { Peering: value.Peering && withStatus(value.Peering) }, meta };
  },
  "Peering.List": async (context, args, signal) => {
    const { withStatus } = peeringOf(context);
    const { value, meta } = await list(context, args, signal);
    return { value: { Peerings: value.Peerings.map(withStatus) }, meta };
  },
  "Peering.TrustBundleRead": (context, args, signal) =>
    queryHandler(({ Name }: NameQuery) => ({
      cacheKey: cacheKeyOf("Peering.TrustBundleRead", Name),
      evaluate: (view) => ({ Bundle: context.peering && view.peerings.trustBundle(Name) }),
      index: (indexes, { Bundle }) => Bundle?.ModifyIndex ?? indexes.index(indexRow.trustBundles),
    }))(context, args, signal),
  "Peering.TrustBundleListByService": (context, args, signal) => {
    const { ServiceName, Kind } = args;
    if (ServiceName === "") throw refused("missing service name");
    return queryHandler(() => ({
      cacheKey: cacheKeyOf("Peering.TrustBundleListByService", ServiceName, Kind),
      evaluate: (view) => {
        const all = context.peering === undefined ? [] : view.peerings.trustBundles();
        if (all.length === 0 || Kind === "mesh-gateway") return { Bundles: all };
        const peerings = peeringsOf(view, ServiceName, context.datacenter);
        return { Bundles: peerings.flatMap(({ Name }) => view.peerings.trustBundle(Name) ?? []) };
      },
      index: bundlesIndex,
    }))(context, args, signal);
  },
  "Peering.ExportedServices": queryHandler(() => ({
    cacheKey: cacheKeyOf("Peering.ExportedServices"),
    evaluate: (view) => ({
      Services: consumersByService(view).map(([Service, Peers]) => ({
        Service,
        Consumers: { Peers },
      })),
    }),
    index: exportsIndex,
  })),
  "Peering.ImportedServices": (context, args, signal) =>
    queryHandler(() => ({
      cacheKey: cacheKeyOf("Peering.ImportedServices"),
      evaluate: (view) => ({
        Services: view.peerings.all().flatMap(({ Name: SourcePeer }) => {
          const names = view.ofPeer(SourcePeer).serviceNames().map(withoutSidecarSuffix);
          return [...new Set(names)].map((Service) => ({ Service, SourcePeer }));
        }),
      }),
      index: (indexes) => {
        const view = context.store.view();
        const ofPeer = ({ Name }: Peering): number => view.ofPeer(Name).index(indexRow.services);
        return Math.max(indexes.index(indexRow.peerings), ...view.peerings.all().map(ofPeer));
      },
    }))(context, args, signal),
};

const withoutSidecarSuffix = (name: string): string =>
  name.endsWith(SIDECAR_SUFFIX) ? name.slice(0, -SIDECAR_SUFFIX.length) : name;

export const exportedServicesForPeer: Handler<"Internal.ExportedServicesForPeer"> = (
  context,
  args,
  signal,
) => {
  const peer = foldCase(args.PeerName);
  if (peer === "") throw refused("must provide PeerName");
  return queryHandler(() => ({
    cacheKey: cacheKeyOf("Internal.ExportedServicesForPeer", peer),
    evaluate: (view) => {
      const exports = view.peerings.find(peer) && exportsOf(view, peer, context.datacenter);
      return { Services: exports?.services.map((Name) => ({ Name })) ?? [] };
    },
    index: exportsIndex,
  }))(context, args, signal);
};
