/** SOA and NS records. The name servers are instances of the `consul` service. */
import type { CheckServiceNode } from "../model/index.ts";
import { addressRecord, nodeAddress, parseHost } from "./choose-address.ts";
import { QUERY_TYPES, type ResourceRecord } from "./records.ts";
import { reply, subdomainOf, toAnswer, type Reply, type Zone } from "./reply.ts";
import { shuffleStep, type RandomInt } from "./shuffle.ts";

const NAME_SERVERS_MAX = 3;
/**
 * Matches the node names that resolvers can look up. Servers with other names are not listed as
 * name servers.
 */
const VALID_NODE_NAME = /^[A-Za-z0-9-]+$/;

export function zoneReply(
  kind: "start-of-authority" | "name-servers",
  zone: Zone,
  instances: readonly CheckServiceNode[],
  randomInt: RandomInt,
): Reply {
  const { config, domain, soa } = zone;
  const servers = instances.filter(({ Node }) => VALID_NODE_NAME.test(Node.Node));
  const order = Uint32Array.from(servers.keys());
  const records: ResourceRecord[] = [];
  const additional: ResourceRecord[] = [];
  for (let i = 0; i < order.length && records.length < NAME_SERVERS_MAX; i++) {
    const server = servers[shuffleStep(order, i, randomInt)];
    if (server === undefined) continue;
    const host = subdomainOf(domain, server.Node.Node, "node", config.datacenter);
    if (host === undefined) continue;
    const ttlS = config.dns.nodeTtlS;
    records.push({ name: domain, type: "NS", ttlS, data: host });
    const context = { config, datacenter: "" };
    const address = parseHost(nodeAddress(server.Node, context, QUERY_TYPES.ANY));
    if (address.kind === "ip") additional.push(addressRecord(host, address.ip, ttlS));
  }
  return kind === "name-servers"
    ? reply({ answers: records.map(toAnswer), additional })
    : reply({ answers: [toAnswer(soa)], authority: records, additional });
}
