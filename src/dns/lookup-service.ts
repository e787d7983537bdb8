/**
 * `<service>.service` and `<name or ID>.query`: the instances of a service, as addresses or SRV
 * records (RFC 2782).
 *
 * A reply contains all instances, up to `ANSWERS_MAX`; truncate.ts selects some of them for each
 * query. Unless other names had to be resolved, a reply depends only on the catalog value, the
 * question and the configuration, and can be cached. The first SRV query of a large service gets a
 * reply of its own, because encoding all instances is wasted if they change before the next one.
 */
import { filterInSteps, runSteps, someInSteps, type Steps } from "../collections/index.ts";
import { parseDuration, parseIp, SECOND } from "../encoding/go/index.ts";
import { portNamed, WEIGHT_MAX, type CheckServiceNode } from "../model/index.ts";
import type { PreparedQueryResult } from "../rpc/index.ts";
import {
  addressRecord,
  hexOf,
  matchesType,
  nodeAddress,
  parseHost,
  serviceAddress,
  servicePort,
  type AddressContext,
  type Host,
} from "./choose-address.ts";
import type { LongScans } from "./long-scans.ts";
import { metaRecords } from "./lookup-node.ts";
import type { Node } from "../model/index.ts";
import { encodeName, sameName, textOf, type Name } from "./names.ts";
import { RECORD_TYPES, type ResourceRecord } from "./records.ts";
import {
  isInZone,
  negativeReply,
  reply,
  subdomainOf,
  toAnswer,
  type Answer,
  type BuiltReply,
  type Reply,
  type ResolveName,
  type Zone,
} from "./reply.ts";
import { shuffledInSteps, shuffleStep, type RandomInt } from "./shuffle.ts";

const SRV_PRIORITY = 1;
const MESSAGE_MAX_BYTES = 65_535;
/** Size of a record with a compressed name and without data. */
const RECORD_MIN_BYTES = 12;
/**
 * The largest number of answers that are encoded for one service: four times the addresses that fit
 * into a message. Of a larger service, a random selection is used, because all answers are encoded
 * at once.
 */
const ANSWERS_MAX = 16_384;

export interface ServiceQuestion extends AddressContext {
  readonly zone: Zone;
  /** The name in the question, which is the owner of the answers. */
  readonly name: Name;
  readonly type: number;
  readonly service: string;
  /** Name of a port: only instances with this port are returned. undefined: the default port. */
  readonly port: string | undefined;
  /** Overrides the TTL of the service. */
  readonly ttlS?: number;
  /** Maximum number of records for an instance whose address is a name. */
  readonly resolvedRecordsMax: number;
  /** Maximum number of answers that a reply can contain. */
  readonly answerMax: number;
  /** Whether the answers keep the order of the instances. Default: random order. */
  readonly isSorted?: boolean;
  /** Whether the question was asked of the same instances before, so a cached reply will pay. */
  readonly isRepeated?: boolean;
}

interface Instance {
  readonly node: CheckServiceNode;
  /** The service's address, or its node's if it has none. */
  readonly host: Host;
  readonly source: "service" | "node";
  /** Whether the node's own address is used, not a tagged one. */
  readonly isUntranslated: boolean;
}

/** What a lookup needs from its resolver. */
export interface LookupContext {
  readonly resolveName: ResolveName;
  readonly randomInt: RandomInt;
  readonly scans: LongScans;
}

/** What the instances contribute to a reply. */
type Found =
  | { readonly kind: "none" }
  | { readonly kind: "srv"; readonly targets: readonly SrvTarget[]; readonly reusable: boolean }
  | { readonly kind: "hosts"; readonly addresses: Reply; readonly names: readonly string[] };

export async function serviceReply(
  all: readonly CheckServiceNode[],
  question: ServiceQuestion,
  { resolveName, randomInt, scans }: LookupContext,
): Promise<BuiltReply> {
  const ttlS = question.ttlS ?? serviceTtlS(question);
  const scanned = scans.run(all, scanInstances(all, question, ttlS, randomInt));
  const found = scanned instanceof Promise ? await scanned : scanned;
  if (found.kind === "none") {
    return { reply: negativeReply("NXDOMAIN", question.zone), reusable: true };
  }
  if (found.kind === "srv") {
    const { targets, reusable } = found;
    if (targets.length === 0) return noData(question);
    const answers = await srvAnswers(targets, question, ttlS, resolveName);
    const order = reusable ? "random" : "fixed";
    return { reply: reply({ answers, order, usesUdpAnswerLimit: true }), reusable };
  }
  if (found.addresses.answers.length > 0) return { reply: found.addresses, reusable: true };
  const answers = await cnameAnswers(found.names, question, ttlS, resolveName, randomInt);
  if (answers.length === 0) return noData(question);
  return { reply: reply({ answers, usesUdpAnswerLimit: true }), reusable: false };
}

function* scanInstances(
  all: readonly CheckServiceNode[],
  question: ServiceQuestion,
  ttlS: number,
  randomInt: RandomInt,
): Steps<Found> {
  const { port, zone, answerMax } = question;
  const matching =
    port === undefined
      ? all
      : yield* filterInSteps(all, ({ Service }) => portNamed(Service, port) !== undefined);
  if (matching.length === 0) return { kind: "none" };
  const isSampled = matching.length > ANSWERS_MAX && question.isSorted !== true;
  const nodes = isSampled ? yield* shuffledInSteps(matching, randomInt) : matching;
  if (question.type !== RECORD_TYPES.SRV.code) {
    return { kind: "hosts", ...(yield* addressAnswers(nodes, question, ttlS, ANSWERS_MAX)) };
  }

  const hasName = (node: CheckServiceNode): boolean =>
    needsNameResolution(instanceOf(node, question), zone);
  const reusable =
    (question.isRepeated === true || nodes.length <= answerMax) &&
    !(yield* someInSteps(nodes, hasName));
  // A reply that is used only once has no more answers than needed to detect truncation.
  const keepsOrder = reusable || isSampled || question.isSorted === true;
  const inOrder = keepsOrder ? nodes : yield* shuffledInSteps(nodes, randomInt);
  const targets = yield* srvTargets(inOrder, question, reusable ? ANSWERS_MAX : answerMax + 1);
  return { kind: "srv", targets, reusable };
}

function noData({ zone }: ServiceQuestion): BuiltReply {
  return { reply: negativeReply("NOERROR", zone), reusable: true };
}

/**
 * Builds the reply for `<service>.virtual`, with the address at which transparent proxies reach a
 * service.
 */
export function virtualIpReply(
  address: string,
  question: Pick<ServiceQuestion, "config" | "name" | "service" | "type" | "zone">,
): BuiltReply {
  const { name, type, zone } = question;
  const ip = parseIp(address);
  if (ip === undefined || !matchesType(ip, type)) {
    return {
      reply: negativeReply(ip === undefined ? "NXDOMAIN" : "NOERROR", zone),
      reusable: false,
    };
  }
  const answers = [toAnswer(addressRecord(name, ip, question.config.dns.nodeTtlS))];
  return { reply: reply({ answers }), reusable: true };
}

/** Returns the addresses of all instances that have one, without resolving names. */
export function addressesReply(
  nodes: readonly CheckServiceNode[],
  question: ServiceQuestion,
): Reply {
  return runSteps(addressAnswers(nodes, question, serviceTtlS(question), Infinity)).addresses;
}

/**
 * Builds the reply from the result of a prepared query. The query determines the order of the
 * instances, and optionally their TTL.
 */
export async function queryReply(
  result: PreparedQueryResult,
  question: Omit<ServiceQuestion, "service" | "datacenter">,
  context: LookupContext,
): Promise<Reply> {
  const { Service: service, Datacenter: datacenter, DNS } = result;
  const ttlNs = DNS.TTL === "" ? undefined : parseDuration(DNS.TTL);
  const ttl = ttlNs === undefined ? {} : { ttlS: Math.max(0, Math.floor(ttlNs / SECOND)) };
  const asService = { ...question, service, datacenter, isSorted: true, ...ttl };
  const { reply } = await serviceReply(result.Nodes, asService, context);
  return { ...reply, order: "fixed" };
}

/** Finds `service_ttl`: for the exact name, else for the longest `prefix*`, else for `*`. */
function serviceTtlS({ config, service }: Pick<ServiceQuestion, "config" | "service">): number {
  const ttls = config.dns.serviceTtlS;
  const exact = Object.hasOwn(ttls, service) ? ttls[service] : undefined;
  if (exact !== undefined) return exact;
  let longest = -1;
  let ttlS = 0;
  for (const [pattern, value] of Object.entries(ttls)) {
    if (!pattern.endsWith("*")) continue;
    const prefix = pattern.slice(0, -1);
    if (prefix.length > longest && service.startsWith(prefix)) {
      longest = prefix.length;
      ttlS = value;
    }
  }
  return ttlS;
}

function instanceOf(node: CheckServiceNode, question: ServiceQuestion): Instance {
  const ownAddress = serviceAddress(node, question, question.type);
  const addressOfNode = nodeAddress(node.Node, question, question.type);
  const isUntranslated = addressOfNode === node.Node.Address;
  const ownHost = ownAddress === "" ? undefined : parseHost(ownAddress);
  const ownName = ownHost && nameOfHost(ownHost);
  // A service whose address is the name in the question would cause a loop.
  const isLoop = ownName !== undefined && sameName(ownName, question.name);
  return ownHost === undefined || isLoop
    ? { node, host: parseHost(addressOfNode), source: "node", isUntranslated }
    : { node, host: ownHost, source: "service", isUntranslated };
}

/** Returns the address to compare instances by. */
export function addressKey(node: CheckServiceNode, question: ServiceQuestion): string {
  const { host } = instanceOf(node, question);
  return host.kind === "ip" ? hexOf(host.ip) : host.text;
}

/**
 * Returns a host as an encoded DNS name.
 *
 * @returns undefined for an IP address or an invalid name
 */
function nameOfHost(host: Host): Name | undefined {
  return host.kind === "name" ? encodeName(host.text) : undefined;
}

function needsNameResolution({ host }: Instance, zone: Zone): boolean {
  const name = nameOfHost(host);
  return name !== undefined && (isInZone(name, zone) || zone.hasRecursors);
}

/** Returns the address and CNAME records of a name, with the TTL of the service. */
async function resolveAddresses(
  name: Name,
  ttlS: number,
  { resolvedRecordsMax }: ServiceQuestion,
  resolveName: ResolveName,
): Promise<ResourceRecord[]> {
  const found = await resolveName(name);
  return found
    .filter(({ type }) => type === "A" || type === "AAAA" || type === "CNAME")
    .slice(0, resolvedRecordsMax)
    .map((record) => ({ ...record, ttlS }));
}

/**
 * Reads instances only until it has `max` addresses. Also returns the names that it has met in
 * place of addresses.
 */
function* addressAnswers(
  nodes: readonly CheckServiceNode[],
  question: ServiceQuestion,
  ttlS: number,
  max: number,
): Steps<{ readonly addresses: Reply; readonly names: readonly string[] }> {
  const { name, type, config } = question;
  const names: string[] = [];
  const seen = new Set<string>();
  const answers: Answer[] = [];
  yield* someInSteps(nodes, (node) => {
    const { host } = instanceOf(node, question);
    if (host.kind === "name") names.push(host.text);
    if (host.kind !== "ip" || !matchesType(host.ip, type)) return false;
    const key = hexOf(host.ip);
    if (seen.has(key)) return false;
    seen.add(key);
    return answers.push(toAnswer(addressRecord(name, host.ip, ttlS))) === max;
  });
  const answerMax = config.dns.aRecordLimit || Number.POSITIVE_INFINITY;
  const addresses = reply({ answers, order: "random", answerMax, usesUdpAnswerLimit: true });
  return { addresses, names };
}

/** Selects one of the valid names, because a name can have only one CNAME. */
async function cnameAnswers(
  names: readonly string[],
  question: ServiceQuestion,
  ttlS: number,
  resolveName: ResolveName,
  randomInt: RandomInt,
): Promise<Answer[]> {
  const order = Uint32Array.from(names.keys());
  let canonical: Name | undefined;
  for (let i = 0; i < order.length && canonical === undefined; i++) {
    const text = names[shuffleStep(order, i, randomInt)];
    canonical = text === undefined ? undefined : encodeName(text);
  }
  if (canonical === undefined) return [];
  const cname: ResourceRecord = { name: question.name, type: "CNAME", ttlS, data: canonical };
  const resolved = await resolveAddresses(canonical, ttlS, question, resolveName);
  return [cname, ...resolved].map(toAnswer);
}

/** An instance, and a name that can be looked up. */
interface SrvTarget {
  readonly instance: Instance;
  readonly name: Name;
  readonly port: number;
  /**
   * The DNS name of the instance's node. Undefined if it is not a valid name. Such a node can still
   * be reached by its address.
   */
  readonly nodeName: Name | undefined;
}

/**
 * Returns at most `max` targets for SRV records. It omits repeated targets, and instances without a
 * valid name.
 */
function* srvTargets(
  nodes: readonly CheckServiceNode[],
  question: ServiceQuestion,
  max: number,
): Steps<SrvTarget[]> {
  const { config, zone } = question;
  const datacenter = question.datacenter || config.datacenter;
  const seen = new Set<string>();
  const targets: SrvTarget[] = [];
  yield* someInSteps(nodes, (node) => {
    const instance = instanceOf(node, question);
    const { host, source, isUntranslated } = instance;
    const { Node: nodeLabel, PeerName } = node.Node;
    const nodeName = subdomainOf(
      zone.domain,
      nodeLabel,
      "node",
      ...(PeerName ? [PeerName, "peer"] : [datacenter]),
    );
    const ownName =
      host.kind === "name"
        ? encodeName(host.text)
        : subdomainOf(zone.domain, hexOf(host.ip), "addr", ...(PeerName ? [] : [datacenter]));
    const isNode = host.kind === "ip" && source === "node" && isUntranslated;
    const name = isNode ? (nodeName ?? ownName) : ownName;
    if (name === undefined) return false;
    const port = servicePort(node, question, question.port);
    const key = `${node.Node.Node} ${textOf(name)} ${port}`;
    if (seen.has(key)) return false;
    seen.add(key);
    return targets.push({ instance, name, port, nodeName }) === max;
  });
  return targets;
}

async function srvAnswers(
  targets: readonly SrvTarget[],
  question: ServiceQuestion,
  ttlS: number,
  resolveName: ResolveName,
): Promise<Answer[]> {
  const addresses = await Promise.all(
    targets.map(async ({ instance: { host }, name }, i) => {
      if (host.kind === "ip") return [addressRecord(name, host.ip, ttlS)];
      return i < question.answerMax ? resolveAddresses(name, ttlS, question, resolveName) : [];
    }),
  );
  // Metadata is sent only if all of it fits into the message (truncate.ts). Otherwise the rest of
  // it is not needed.
  let metaSpaceBytes = question.config.dns.enableAdditionalNodeMetaTxt ? MESSAGE_MAX_BYTES : 0;
  return targets.map(({ instance: { node }, name: target, port, nodeName }, i) => {
    const isMetaNeeded = metaSpaceBytes > 0 && nodeName !== undefined;
    const meta = isMetaNeeded ? metaRecords(withoutVersion(node.Node), nodeName, ttlS) : [];
    for (const { data } of meta) metaSpaceBytes -= RECORD_MIN_BYTES + data.length;
    const data = { priority: SRV_PRIORITY, weight: srvWeight(node), port, target };
    const record: ResourceRecord = { name: question.name, type: "SRV", ttlS, data };
    return { record, additional: [...(addresses[i] ?? []), ...meta] };
  });
}

/**
 * Returns a node without the metadata key `consul-version`. Each instance repeats the metadata of
 * its node, so the version would make replies too long for some clients, such as HAProxy.
 */
function withoutVersion(node: Node): Node {
  const { "consul-version": _version, ...Meta } = node.Meta ?? {};
  return { ...node, Meta };
}

/**
 * Returns `Weights.Warning` if a check of the instance or its node has a warning, else
 * `Weights.Passing`.
 */
function srvWeight({ Service, Checks }: CheckServiceNode): number {
  const hasWarning = (Checks ?? []).some(({ Status }) => Status === "warning");
  const weight = hasWarning ? Service.Weights.Warning : Service.Weights.Passing;
  return Math.min(Math.max(Math.trunc(weight), 0), WEIGHT_MAX);
}
