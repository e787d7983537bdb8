/** The messages of ConfigEntry.ResolveServiceConfig. */
import {
  list,
  MeshGatewayConfig,
  PeeredServiceName,
  rawCodec,
  ServiceConfig,
  text,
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

const ARGS = {
  Name: text(),
  MeshGateway: MeshGatewayConfig,
  /** The mode of the proxy, such as `transparent`. */
  Mode: text(),
  UpstreamServiceNames: list(PeeredServiceName),
};

export const SERVICE_CONFIG_ARGS = convertedQueryArgs<typeof ARGS, ServiceConfigQuery>(ARGS, {
  toWire: ({ Name, MeshGateway, Mode, UpstreamServiceNames }) => ({
    Name,
    MeshGateway,
    Mode,
    UpstreamServiceNames,
  }),
  fromWire: (wire) => ({
    ...toQuery(wire),
    Name: wire.Name,
    MeshGateway: wire.MeshGateway,
    Mode: wire.Mode,
    UpstreamServiceNames: wire.UpstreamServiceNames ?? [],
  }),
});

const replyCodec = answerCodec(ServiceConfig.properties);
type WireReply = typeof replyCodec.zero;

export const SERVICE_CONFIG_REPLY: ReplyCodec<Answer<ServiceConfig>, unknown, WireReply> = {
  codec: rawCodec(replyCodec.zero, replyCodec),
  toWire: ({ value, meta }) => ({ ...fromMeta(meta), ...value }),
  fromWire: (wire) => ({
    value: { ...wire, UpstreamConfigs: wire.UpstreamConfigs ?? [] },
    meta: toMeta(wire),
  }),
};
