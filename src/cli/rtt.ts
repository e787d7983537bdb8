/**
 * `rollcall rtt`: estimates the round-trip time between two nodes from their network coordinates.
 */
import { distanceNs, type NodeCoordinate } from "../model/index.ts";
import type { Static } from "../model/index.ts";
import { createApiClient, readAgentSelf, type ApiClient } from "./api/api-client.ts";
import { clientFlags } from "./base/client-flags.ts";
import { prefixErrors, Failure, type Command } from "./base/command.ts";
import { failWithUsage } from "./base/command-usage.ts";
import { flag } from "./base/flags.ts";

const NANOSECONDS_PER_MS = 1e6;

export const rtt: Command = {
  name: "rtt",
  usage: `
Usage: rollcall rtt [options] node1 [node2]

  Estimates the round-trip time between two nodes from their network
  coordinates. Use the node names shown by "rollcall members". If you omit
  node2, the agent's own node is used. With -wan, names have the form
  <node>.<datacenter>.

      $ rollcall rtt web-1 db-1
      $ rollcall rtt -wan server-1.dc1 server-1.dc2`,
  flags: [...clientFlags, flag("bool", "wan", "Use the servers' WAN coordinates.")],
  async run(context) {
    const { args, flags, stdout } = context;
    if (args.length < 1 || args.length > 2) {
      return failWithUsage(context, rtt, "One or two node names must be specified");
    }
    const isWan = flags.bool("wan");
    using api = await createApiClient(context);
    const [from = "", to = await readNodeName(api, isWan)] = args;
    if (isWan && ![from, to].every((name) => name.includes("."))) {
      throw new Failure("Node names must be specified as <node name>.<datacenter> with -wan");
    }
    const findCoordinate = isWan ? await readWanCoordinates(api) : await readLanCoordinates(api);
    const [a, b] = [findCoordinate(from), findCoordinate(to)];
    if (!a || !b) {
      // With -wan, Consul always reports the first name.
      const missing = a && !isWan ? to : from;
      throw new Failure(`Could not find a coordinate for node "${missing}"`);
    }
    const ms = (distanceNs(a, b) / NANOSECONDS_PER_MS).toFixed(3);
    const source = isWan ? "WAN" : "LAN";
    stdout(`Estimated ${from} <-> ${to} rtt: ${ms} ms (using ${source} coordinates)\n`);
    return 0;
  },
};

type Coordinate = Static<typeof NodeCoordinate>["Coord"];
type FindCoordinate = (name: string) => Coordinate | undefined;

async function readNodeName(api: ApiClient, isWan: boolean): Promise<string> {
  const { NodeName, Datacenter } = await readAgentSelf(api, "Unable to look up agent info");
  return isWan ? `${NodeName}.${Datacenter}` : NodeName;
}

async function readLanCoordinates(api: ApiClient): Promise<FindCoordinate> {
  const request = api.call("GET /v1/coordinate/nodes");
  const nodes = (await prefixErrors("Error getting coordinates", request)) ?? [];
  return (name) => nodes.find(({ Node }) => Node === name)?.Coord;
}

async function readWanCoordinates(api: ApiClient): Promise<FindCoordinate> {
  const request = api.call("GET /v1/coordinate/datacenters");
  const datacenters = (await prefixErrors("Error getting coordinates", request)) ?? [];
  return (name) => {
    const dot = name.lastIndexOf(".");
    const [node, datacenter] = [name.slice(0, dot), name.slice(dot + 1).toLowerCase()];
    return datacenters
      .filter(({ Datacenter }) => Datacenter === datacenter)
      .flatMap(({ Coordinates }) => Coordinates ?? [])
      .find(({ Node }) => Node === node)?.Coord;
  };
}
