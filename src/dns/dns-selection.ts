/**
 * Explains which instances of a service a DNS reply omits: for an address query over UDP, without
 * EDNS and with the usual EDNS size.
 *
 * Each query gets a random selection. This returns one possible selection, in the order of the
 * catalog. The numbers are the same for all queries.
 */
import type { RuntimeConfig } from "../config/index.ts";
import type { CheckServiceNode } from "../model/index.ts";
import type { ExcludedInstance, Reason } from "../rpc/index.ts";
import { hexOf } from "./choose-address.ts";
import { compileReply } from "./compile.ts";
import { addressesReply, addressKey, type ServiceQuestion } from "./lookup-service.ts";
import { QUERY_TYPES, QUESTION_OFFSET, type ResourceRecord } from "./records.ts";
import { subdomainOf, zoneAt, type Reply } from "./reply.ts";
import { parseSettings } from "./settings.ts";
import { limitsOf, selectAnswers } from "./truncate.ts";

/**
 * The UDP size that resolvers announce by default since DNS Flag Day 2020. It avoids fragmentation.
 */
const EDNS_USUAL_BYTES = 1232;
const OPT_BYTES = 11;
/** The number of answers that are compiled. It is more than fit into `EDNS_USUAL_BYTES`. */
const COMPILED_MAX = 128;

export interface DnsSelectionInput {
  /** The instances of a service that are healthy enough for DNS. */
  readonly nodes: readonly CheckServiceNode[];
  /** The other instances, which are returned first. */
  readonly excluded: readonly ExcludedInstance[];
  readonly config: RuntimeConfig;
}
export interface DnsSelection {
  /** The instances in a reply without EDNS. */
  readonly included: readonly CheckServiceNode[];
  readonly excluded: readonly ExcludedInstance[];
  /** A text that describes the limits of replies, both without and with EDNS. */
  readonly limit: string;
}

interface Selected {
  /** The addresses in the reply, in hexadecimal. */
  readonly sent: ReadonlySet<string>;
  readonly limit: string;
}

/**
 * A replacement for the random number generator, with which the answers keep the order of the
 * catalog.
 */
const inCatalogOrder = (): number => 0;

export function dnsSelection({ nodes, excluded, config }: DnsSelectionInput): DnsSelection {
  const question = addressQuestion(nodes, config);
  const reply = addressesReply(nodes, question);
  const plain = selectAddresses(reply, question, undefined);
  const edns = selectAddresses(reply, question, EDNS_USUAL_BYTES);
  const included: CheckServiceNode[] = [];
  const omitted: ExcludedInstance[] = [];
  for (const node of nodes) {
    const address = addressKey(node, question);
    if (plain.sent.has(address)) {
      included.push(node);
      continue;
    }
    const limits = edns.sent.has(address) ? [plain.limit] : [plain.limit, edns.limit];
    const Reasons = limits.map((Limit): Reason => ({ Kind: "truncation", Limit }));
    omitted.push({ Node: node.Node.Node, ServiceID: node.Service.ID, Reasons });
  }
  return {
    included,
    excluded: [...excluded, ...omitted],
    limit: `${plain.limit}; ${edns.limit}`,
  };
}

function selectAddresses(
  reply: Reply,
  { config, name }: ServiceQuestion,
  ednsUdpSizeBytes: number | undefined,
): Selected {
  const { aRecordLimit, udpAnswerLimit, disableCompression } = config.dns;
  const compressed = !disableCompression;
  const limits = limitsOf({
    transport: "udp",
    ednsUdpSizeBytes,
    optSizeBytes: ednsUdpSizeBytes === undefined ? 0 : OPT_BYTES,
    udpAnswerLimit,
    compressed,
    isSrv: false,
  });
  const compiled = compileReply(
    { ...reply, answers: reply.answers.slice(0, COMPILED_MAX) },
    compressed ? name : undefined,
  );
  const fixedBytes = QUESTION_OFFSET + name.length + 4;
  const { count } = selectAnswers(compiled, limits, fixedBytes, inCatalogOrder);
  const sent = reply.answers.slice(0, count).map(({ record }) => hexOf(ipOf(record)));
  const rules = [
    ...(aRecordLimit > 0 ? [`a_record_limit ${aRecordLimit}`] : []),
    ...(ednsUdpSizeBytes === undefined ? [`udp_answer_limit ${udpAnswerLimit}`] : []),
    `${limits.clientMaxBytes} bytes`,
  ];
  const transport = ednsUdpSizeBytes === undefined ? "UDP without EDNS" : "UDP with EDNS";
  const summary = `${transport}: ${count} of ${reply.answers.length} addresses`;
  return { sent: new Set(sent), limit: `${summary} (${rules.join(", ")})` };
}

function addressQuestion(
  nodes: readonly CheckServiceNode[],
  config: RuntimeConfig,
): ServiceQuestion {
  const settings = parseSettings(config);
  const zone = zoneAt(settings, settings.domain, 0);
  const service = (nodes[0]?.Service.Service ?? "").toLowerCase();
  const name = subdomainOf(zone.domain, service, "service") ?? zone.domain;
  const type = QUERY_TYPES.ANY;
  return {
    zone,
    config,
    datacenter: "",
    name,
    type,
    service,
    port: undefined,
    resolvedRecordsMax: 0,
    answerMax: Number.POSITIVE_INFINITY,
  };
}

function ipOf(record: ResourceRecord): Uint8Array {
  return record.type === "A" || record.type === "AAAA" ? record.data : new Uint8Array(0);
}
