/** `rollcall catalog services`: lists the services of a datacenter or a node. */
import { createApiClient, type ApiClient } from "../api/api-client.ts";
import { nodeMetaQuery } from "./nodes.ts";
import { clientFlags, scopeFlags, serverFlags } from "../base/client-flags.ts";
import { prefixErrors, checkArgumentCount, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { alignTabs } from "../output/table.ts";
import { inline } from "../output/lines.ts";

type Query = ReturnType<typeof nodeMetaQuery>;
type TagsByService = ReadonlyMap<string, readonly string[]>;

export const catalogServices: Command = {
  name: "catalog services",
  usage: `
Usage: rollcall catalog services [options]

  Lists the services in a datacenter, including unhealthy ones.

      $ rollcall catalog services -tags
      $ rollcall catalog services -node=web-1`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    ...scopeFlags,
    flag("text", "node", "Include only services on this node.", { value: "id or name" }),
    flag(
      "pairs",
      "node-meta",
      "Include only services on nodes with this metadata. May be repeated.",
    ),
    flag("bool", "tags", "Show each service's tags."),
  ],
  async run(context) {
    const { args, flags, stdout, stderr } = context;
    checkArgumentCount(args, 0);
    using api = await createApiClient(context);
    const node = flags.text("node");
    const query = nodeMetaQuery(flags.pairs("node-meta"));
    const services = await (node === ""
      ? prefixErrors("Error listing services", listServices(api, query))
      : prefixErrors("Error listing services for node", listServicesOf(api, node, query)));
    if (services.size === 0) {
      stderr("No services match the given query - try expanding your search.\n");
      return 0;
    }
    const lines = [...services]
      .toSorted(([a], [b]) => (a < b ? -1 : 1))
      .map(([name, tags]) => (flags.bool("tags") ? [name, tags.toSorted().join(",")] : [name]))
      .map((cells) => cells.map(inline).join("\t"));
    stdout(`${alignTabs(lines.join("\n")).trimEnd()}\n`);
    return 0;
  },
};

async function listServices(api: ApiClient, query: Query): Promise<TagsByService> {
  const services = (await api.call("GET /v1/catalog/services", { query })) ?? {};
  return new Map(Object.entries(services).map(([name, tags]) => [name, tags ?? []]));
}

/** Concatenates the tags of a service's instances, including duplicates. */
async function listServicesOf(api: ApiClient, node: string, query: Query): Promise<TagsByService> {
  const found = await api.call("GET /v1/catalog/node/:node", { path: node, query });
  const services = new Map<string, string[]>();
  for (const { Service, Tags } of Object.values(found?.Services ?? {})) {
    services.set(Service, [...(services.get(Service) ?? []), ...(Tags ?? [])]);
  }
  return services;
}
