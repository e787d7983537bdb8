/** Methods of Consul whose replies a server derives from those of other methods. */
import { bool, list, msgpackCodec, struct, text } from "../../model/index.ts";
import { answerCodec } from "./method.ts";
import { USAGE_REPLY } from "./operator.ts";
import { fromMeta, PEER_QUERY, QUERY_OPTIONS, toQuery } from "./query.ts";
import type { ServerCodec } from "./table.ts";
import { serverCodec } from "./unsupported.ts";

export const DERIVED_METHODS: Readonly<Record<string, ServerCodec>> = {
  // Only gateways call this method.
  "Catalog.ServiceList": serverCodec({
    rate: "read",
    args: msgpackCodec(struct("DCSpecificRequest", { ...QUERY_OPTIONS, ...PEER_QUERY })),
    reply: answerCodec({ Services: list(struct("ServiceName", { Name: text() })) }),
    respond: async (server, wire, signal) => {
      const { PeerName } = wire;
      const query = { ...toQuery(wire), NodeMetaFilters: {} };
      if (PeerName !== "") {
        const dump = await server.call("Internal.ServiceDump", { ...query, PeerName }, { signal });
        const names = new Set(dump.value.ImportedNodes?.map(({ Service }) => Service.Service));
        return { ...fromMeta(dump.meta), Services: [...names].map((Name) => ({ Name })) };
      }
      const { value, meta } = await server.call("Catalog.ListServices", query, { signal });
      const Services = Object.keys(value.Services).map((Name) => ({ Name }));
      return { ...fromMeta(meta), Services };
    },
  }),
  // Our method has no `Global`, because Rollcall agents ask each datacenter themselves.
  "Operator.Usage": serverCodec({
    rate: "read",
    priority: "liveness",
    args: msgpackCodec(struct("OperatorUsageRequest", { ...QUERY_OPTIONS, Global: bool() })),
    reply: USAGE_REPLY.codec,
    respond: async (server, wire, signal) => {
      const query = toQuery(wire);
      const { value, meta } = await server.call("Operator.Usage", query, { signal });
      const usages = new Map([[query.Datacenter, value.Usage]]);
      for (const Datacenter of wire.Global
        ? await server.call("Catalog.ListDatacenters", {})
        : []) {
        if (usages.has(Datacenter)) continue;
        const other = { ...query, Datacenter, MinQueryIndex: 0 };
        usages.set(
          Datacenter,
          (await server.call("Operator.Usage", other, { signal })).value.Usage,
        );
      }
      return { ...fromMeta(meta), Usage: Object.fromEntries(usages) };
    },
  }),
};
