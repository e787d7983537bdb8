/**
 * The messages of ConfigEntry.ResolveServiceConfig. Consul 1.8 names the upstreams in other fields,
 * and cannot decode a list in `UpstreamConfigs`. So requests have both forms, and a reply has that
 * of its request.
 */
import {
  any,
  list,
  map,
  MeshGatewayConfig,
  rawCodec,
  ServiceConfig,
  struct,
  text,
  PeeredServiceName,
  extension,
  msgpackCodec,
  type Static,
} from "../../model/index.ts";
import { answerCodec, convertedQueryArgs, type ReplyCodec } from "./method.ts";
import { fromMeta, toMeta, toQuery, type Answer, type QueryOptions } from "./query.ts";

export interface ServiceConfigQuery extends QueryOptions {
  readonly Name: string;
  readonly UpstreamServiceNames: readonly PeeredServiceName[];
  /** The mode in the registration of the proxy. */
  readonly Mode: string;
  /** How the registration of the proxy reaches other datacenters. */
  readonly MeshGateway: Static<typeof MeshGatewayConfig>;
}

const ServiceId = struct("ServiceID", { ID: text() });
const local = (Name: string): PeeredServiceName => ({ Peer: "", ServiceName: { Name } });

const ARGS = {
  Name: text(),
  MeshGateway: extension(MeshGatewayConfig),
  /** The mode of the proxy, such as `transparent`. It is null in a request of Consul 1.8. */
  Mode: extension(any()),
  UpstreamServiceNames: extension(list(PeeredServiceName)),
  UpstreamIDs: list(ServiceId),
  Upstreams: list(text()),
};
type WireArgs = { readonly [F in keyof typeof ARGS]: Static<(typeof ARGS)[F]> };

export const SERVICE_CONFIG_ARGS = convertedQueryArgs<typeof ARGS, ServiceConfigQuery>(ARGS, {
  toWire: ({ Name, MeshGateway, Mode, UpstreamServiceNames }) => ({
    Name,
    MeshGateway,
    Mode,
    UpstreamServiceNames,
    UpstreamIDs: UpstreamServiceNames.filter(({ Peer }) => Peer === "").map(({ ServiceName }) => ({
      ID: ServiceName.Name,
    })),
    Upstreams: null,
  }),
  fromWire: (wire) => ({
    ...toQuery(wire),
    Name: wire.Name,
    MeshGateway: wire.MeshGateway,
    Mode: typeof wire.Mode === "string" ? wire.Mode : "",
    UpstreamServiceNames:
      wire.UpstreamServiceNames ??
      [...(wire.Upstreams ?? []), ...(wire.UpstreamIDs ?? []).map(({ ID }) => ID)].map(local),
  }),
});

const replyCodec = answerCodec({
  ...ServiceConfig.properties,
  UpstreamConfigs: any(),
  UpstreamIDConfigs: list(struct("UpstreamConfig", { Config: map(any()), Upstream: ServiceId })),
});
type WireReply = typeof replyCodec.zero;
type LegacyFields = Pick<WireReply, "UpstreamConfigs" | "UpstreamIDConfigs">;

const ANY = msgpackCodec(any());
const LISTED = msgpackCodec(ServiceConfig.properties.UpstreamConfigs);
const BY_NAME = msgpackCodec(map(map(any())));

function upstreamConfigsOf({
  UpstreamConfigs,
  UpstreamIDConfigs,
}: LegacyFields): ServiceConfig["UpstreamConfigs"] {
  const encoded = ANY.encode(UpstreamConfigs);
  if (Array.isArray(UpstreamConfigs)) return LISTED.decode(encoded);
  return [
    ...Object.entries(BY_NAME.decode(encoded) ?? {}).map(([name, Config]) => ({
      Config,
      Upstream: local(name),
    })),
    ...(UpstreamIDConfigs ?? []).map(({ Config, Upstream }) => ({
      Config,
      Upstream: local(Upstream.ID),
    })),
  ];
}

function legacyFields({ UpstreamConfigs }: ServiceConfig, { Upstreams }: WireArgs): LegacyFields {
  const configs = (UpstreamConfigs ?? [])
    .filter(({ Upstream }) => Upstream.Peer === "" && Upstream.ServiceName.Name !== "*")
    .map(({ Config, Upstream }) => [Upstream.ServiceName.Name, Config] as const);
  if (Upstreams?.length) {
    return { UpstreamConfigs: Object.fromEntries(configs), UpstreamIDConfigs: null };
  }
  const byId = configs.map(([ID, Config]) => ({ Config, Upstream: { ID } }));
  return { UpstreamConfigs: null, UpstreamIDConfigs: byId.length === 0 ? null : byId };
}

export const SERVICE_CONFIG_REPLY: ReplyCodec<
  Answer<ServiceConfig>,
  unknown,
  WireReply,
  WireArgs
> = {
  codec: rawCodec(replyCodec.zero, replyCodec),
  toWire: ({ value, meta }, args) => ({
    ...fromMeta(meta),
    ...value,
    ...(args.Mode === null ? legacyFields(value, args) : { UpstreamIDConfigs: null }),
  }),
  fromWire: (wire) => ({
    value: { ...wire, UpstreamConfigs: upstreamConfigsOf(wire) },
    meta: toMeta(wire),
  }),
};
