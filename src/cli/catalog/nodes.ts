/** `rollcall catalog nodes`: lists all nodes, or those that provide a service. */
import type { QueryOf } from "../../api/index.ts";
import type { Node } from "../../model/index.ts";
import { createApiClient, type ApiClient } from "../api/api-client.ts";
import { clientFlags, partitionFlag, serverFlags } from "../base/client-flags.ts";
import { prefixErrors, checkArgumentCount, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { formatTable } from "../output/table.ts";

const SHORT_ID_LENGTH = 8;

type Query = QueryOf<"GET /v1/catalog/nodes">;
type Row = Pick<Node, "ID" | "Node" | "Address" | "Datacenter" | "TaggedAddresses" | "Meta">;

export const catalogNodes: Command = {
  name: "catalog nodes",
  usage: `
Usage: rollcall catalog nodes [options]

  Lists the nodes in a datacenter, including unhealthy ones.

      $ rollcall catalog nodes -detailed
      $ rollcall catalog nodes -service=web
      $ rollcall catalog nodes -node-meta=rack=r1 -near=_agent`,
  flags: [
    ...clientFlags,
    partitionFlag,
    ...serverFlags,
    flag("bool", "detailed", "Show full IDs, tagged addresses and metadata."),
    flag("text", "filter", "Include only nodes that match this filter expression."),
    flag(
      "text",
      "near",
      'Sort by the estimated round-trip time from this node. Use "_agent" for the agent\'s node.',
    ),
    flag("pairs", "node-meta", "Include only nodes with this metadata. May be repeated."),
    flag("text", "service", "Include only nodes that provide this service.", { value: "name" }),
  ],
  async run(context) {
    const { args, flags, stdout, stderr } = context;
    checkArgumentCount(args, 0);
    using api = await createApiClient(context);
    const service = flags.text("service");
    const query = {
      filter: flags.text("filter") || undefined,
      near: flags.text("near") || undefined,
      ...nodeMetaQuery(flags.pairs("node-meta")),
    };
    const nodes = await (service === ""
      ? prefixErrors("Error listing nodes", listNodes(api, query))
      : prefixErrors("Error listing nodes for service", listNodesOf(api, service, query)));
    if (nodes.length === 0) {
      stderr("No nodes match the given query - try expanding your search.\n");
      return 0;
    }
    stdout(`${formatTable(toRows(nodes, flags.bool("detailed")))}\n`);
    return 0;
  },
};

async function listNodes(api: ApiClient, query: Query): Promise<readonly Row[]> {
  return (await api.call("GET /v1/catalog/nodes", { query })) ?? [];
}

/** Returns one row per service instance, as Consul does. */
async function listNodesOf(api: ApiClient, service: string, query: Query): Promise<readonly Row[]> {
  const instances = await api.call("GET /v1/catalog/service/:service", { path: service, query });
  return (instances ?? []).map((instance) => ({ ...instance, Meta: instance.NodeMeta }));
}

function toRows(nodes: readonly Row[], isDetailed: boolean): string[][] {
  const header = ["Node", "ID", "Address", "DC"];
  if (isDetailed) header.push("TaggedAddresses", "Meta");
  const rows = nodes.map((node) => [
    node.Node,
    isDetailed ? node.ID : node.ID.slice(0, SHORT_ID_LENGTH),
    node.Address,
    node.Datacenter,
    ...(isDetailed ? [formatPairs(node.TaggedAddresses), formatPairs(node.Meta)] : []),
  ]);
  return [header, ...rows];
}

function formatPairs(map: Readonly<Record<string, string>> | null): string {
  const texts = Object.entries(map ?? {}).map(([key, value]) => `${key}=${value}`);
  return texts.toSorted().join(", ");
}

export function nodeMetaQuery(meta: ReadonlyMap<string, string>): Query {
  return { "node-meta": [...meta].map(([key, value]) => `${key}:${value}`) };
}
