/**
 * Resolves questions: reads the catalog, builds a reply and compiles it.
 *
 * Compiled replies are cached for each catalog value. While the catalog returns the same value, a
 * repeated question costs one map lookup.
 */
import type { RuntimeConfig } from "../config/index.ts";
import { unreachable } from "../errors/index.ts";
import type { IpBytes } from "../encoding/go/index.ts";
import type { Account, MemoryBudget } from "../limits/index.ts";
import { CONSUL_SERVICE, type CheckServiceNode } from "../model/index.ts";
import type { Clock } from "../platform/index.ts";
import type {
  Delegate,
  HealthServiceQuery,
  NodeQuery,
  PreparedQueryExecution,
  PreparedQueryResult,
} from "../rpc/index.ts";
import { addressRecord } from "./choose-address.ts";
import {
  nodeQuery,
  preparedQuery,
  readCatalog,
  readVirtualIp,
  virtualIpQuery,
  type VirtualIpQuery,
  serviceQuery,
  withLocalToken,
  type NodeValue,
  type ServiceValue,
} from "./catalog-reads.ts";
import { compileReply, type CompiledReply } from "./compile.ts";
import { KnownDatacenters } from "./known-datacenters.ts";
import { LongScans } from "./long-scans.ts";
import { nodeReply } from "./lookup-node.ts";
import { ReverseLookup } from "./lookup-reverse.ts";
import { queryReply, serviceReply, virtualIpReply, type LookupContext } from "./lookup-service.ts";
import { zoneReply } from "./lookup-zone.ts";
import type { Question } from "./message-decode.ts";
import { findSharedSuffix, isWithin, labelsOf, type Name } from "./names.ts";
import { parseLookup, type Lookup } from "./question.ts";
import { QUERY_TYPES, RECORD_TYPES, type ResourceRecord } from "./records.ts";
import type { Recursors } from "./recursors.ts";
import {
  isInZone,
  isNegative,
  negativeReply,
  RECURSION_FAILED,
  reply,
  toAnswer,
  zoneAt,
  type BuiltReply,
  type Reply,
  type ResolveName,
  type Zone,
} from "./reply.ts";
import { LEVELS_MAX, ResolvedNames } from "./resolved-names.ts";
import type { DnsSettings } from "./settings.ts";
import { shuffleStep, type RandomInt } from "./shuffle.ts";
import { UDP_PLAIN_ANSWERS_MAX } from "./truncate.ts";

/** Maximum number of records for an instance whose address is a name, if the query has no EDNS. */
const RESOLVED_RECORDS_PLAIN_MAX = 5;

/** The estimated memory of an entry in the cache of replies, without its records. */
const ENTRY_BYTES = 1024;
/**
 * Estimates the memory of a reply in bytes. A record of about 32 bytes needs 16 times as many with
 * its objects.
 */
const memoryOf = ({ total, additional }: CompiledReply): number =>
  16 * (total.sizeBytes + additional.sizeBytes);

export interface ParsedQuestion {
  readonly name: Name;
  readonly type: number;
  readonly hasEdns: boolean;
  /**
   * The domain that contains the name, `alt_domain` or else `domain`. Names in the reply are in the
   * same one.
   */
  readonly domain: Name;
  readonly lookup: Lookup;
  readonly read: CatalogRead;
  /** A key that is equal for all questions that get the same reply from the same catalog result. */
  readonly cacheKey: string;
}

type CatalogRead =
  | Readonly<{ kind: "service" | "mesh" | "ingress"; query: HealthServiceQuery }>
  | Readonly<{ kind: "node"; query: NodeQuery }>
  | Readonly<{ kind: "query"; query: PreparedQueryExecution }>
  | Readonly<{ kind: "virtual"; query: VirtualIpQuery }>
  | Readonly<{ kind: "none" }>;
type CatalogResult =
  | Readonly<{ kind: "service"; value: ServiceValue | undefined }>
  | Readonly<{ kind: "node"; value: NodeValue | undefined }>
  | Readonly<{ kind: "query"; value: PreparedQueryResult | undefined }>
  | Readonly<{ kind: "virtual"; value: undefined; address: string }>
  | Readonly<{ kind: "none"; value: undefined }>;

export interface ResolverOptions {
  readonly delegate: Delegate;
  readonly clock: Clock;
  readonly memory: MemoryBudget;
  readonly randomInt: RandomInt;
  readonly recursors: Pick<Recursors, "addressesOf">;
  /** Receives errors that only make a reply incomplete. */
  readonly report: (error: unknown) => void;
  /** Delays each further name or portion of instances that a query reads. Default: no delay. */
  readonly waitForStart?: ((client: string) => Promise<void>) | undefined;
}
/** A compiled reply, or "recurse" if the catalog has no answer but a recursor may have one. */
export type Resolution = CompiledReply | "recurse";

interface CurrentZone {
  readonly zone: Zone;
  /** The compiled negative replies for each response code, by the result of `soaPointers`. */
  readonly negatives: Readonly<Record<"NXDOMAIN" | "NOERROR", Map<string, CompiledReply>>>;
}

/** The position of a lookup within its query. */
interface Nesting {
  /** Reads with the token of the query. */
  readonly delegate: Delegate;
  readonly names: ResolvedNames;
  readonly level: number;
  /** See `ServiceQuestion`. */
  readonly isRepeated?: boolean;
}

interface ReplyContext extends LookupContext {
  readonly zone: Zone;
  readonly delegate: Delegate;
  /** Maximum number of SRV records in the reply. */
  readonly answerMax: number;
  readonly isRepeated: boolean;
}

const NO_RESULT: CatalogResult = { kind: "none", value: undefined };

export function parseQuestion(
  { name, type }: Pick<Question, "name" | "type">,
  hasEdns: boolean,
  settings: DnsSettings,
): ParsedQuestion {
  const { config, zones } = settings;
  const labels = labelsOf(name);
  const lookup = parseLookup(labels, type, zones);
  // Without compression, replies contain the name in the client's upper and lower case.
  const exactName = config.dns.disableCompression ? ` ${String.fromCharCode(...name)}` : "";
  const cacheKey = `${type} ${labels.join(".")}${exactName}`;
  const domain = domainOf(name, settings);
  return { name, type, hasEdns, domain, lookup, read: readOf(lookup, config), cacheKey };
}

/**
 * Returns which of `domain` and `alt_domain` a name belongs to. If one domain lies within the
 * other, the longer one counts.
 */
function domainOf(name: Name, { domain, altDomain }: DnsSettings): Name {
  if (altDomain === undefined || !isWithin(name, altDomain)) return domain;
  return isWithin(name, domain) && domain.length > altDomain.length ? domain : altDomain;
}

function readOf(lookup: Lookup, config: RuntimeConfig): CatalogRead {
  const { kind } = lookup;
  const { dns } = config;
  if (kind === "service") {
    const { service, tag, datacenter, peer } = lookup;
    return { kind, query: serviceQuery(dns, service, tag, datacenter, peer) };
  }
  if (kind === "ingress") {
    return { kind, query: serviceQuery(dns, lookup.service, undefined, lookup.datacenter) };
  }
  if (kind === "connect") {
    return { kind: "mesh", query: serviceQuery(dns, lookup.service, undefined, lookup.datacenter) };
  }
  if (kind === "virtual") return { kind, query: virtualIpQuery(dns, lookup.service, lookup.peer) };
  if (kind === "node") {
    return { kind, query: nodeQuery(dns, lookup.node, lookup.datacenter, lookup.peer) };
  }
  if (kind === "query") {
    return { kind, query: preparedQuery(config, lookup.query, lookup.datacenter) };
  }
  return { kind: "none" };
}

function compressTo({ name }: ParsedQuestion, { config }: DnsSettings): Name | undefined {
  return config.dns.disableCompression ? undefined : name;
}

/** Describes the compression of the names in the SOA record, which depends on the question. */
function soaPointers(question: Name, { soa }: Zone): string {
  let pointers = "";
  for (const name of [soa.name, soa.data.primary, soa.data.mailbox]) {
    const shared = findSharedSuffix(name, question);
    pointers += shared === undefined ? "-" : `${shared.prefixBytes}@${shared.at} `;
  }
  return pointers;
}

/**
 * Of a reply without answers, only the code is kept, because its SOA record changes each second. A
 * question whose reply could not be reused has the entry undefined.
 */
type CacheEntry = CompiledReply | "NXDOMAIN" | "NOERROR" | undefined;

export class Resolver {
  readonly #delegate: Delegate;
  readonly #clock: Clock;
  readonly #randomInt: RandomInt;
  readonly #recursors: Pick<Recursors, "addressesOf">;
  readonly #report: (error: unknown) => void;
  readonly #waitForStart: ResolverOptions["waitForStart"];
  readonly #scans: LongScans;
  /** The scans for the targets of aliases. They cache no reply, so no query waits for them. */
  readonly #nestedScans: LongScans;
  readonly #memory: MemoryBudget;
  readonly #reverse = new ReverseLookup();
  readonly #datacenters: KnownDatacenters;
  /**
   * The compiled replies, by the catalog result from which they were built, and then by the
   * question's `cacheKey`. They are valid for the settings in `#cacheSettings`.
   */
  #cache = new WeakMap<object, Map<string, CacheEntry>>();
  /** Approximate memory of all replies that were added to `#cache`. */
  #cachedBytes = 0;
  readonly #cacheBytes: number;
  #cacheSettings: DnsSettings | undefined;
  #zones:
    | {
        readonly settings: DnsSettings;
        readonly serial: number;
        readonly byDomain: Map<Name, CurrentZone>;
      }
    | undefined;
  /** Caches `soaPointers`, which would take a third of the time of a negative reply. */
  readonly #pointers = new WeakMap<ParsedQuestion, string>();

  constructor({
    delegate,
    clock,
    memory,
    randomInt,
    recursors,
    report,
    waitForStart,
  }: ResolverOptions) {
    this.#delegate = delegate;
    this.#clock = clock;
    this.#memory = memory;
    this.#cacheBytes = memory.cache("dns", () => this.#clearCache());
    this.#randomInt = randomInt;
    this.#recursors = recursors;
    this.#report = report;
    this.#waitForStart = waitForStart;
    const pause = () => waitForStart?.("large services");
    this.#scans = new LongScans(pause);
    this.#nestedScans = new LongScans(pause);
    this.#datacenters = new KnownDatacenters({ delegate, clock, report });
  }

  /**
   * Reads the catalog, and returns the compiled reply to a question.
   *
   * @param client IP address by which prepared queries can sort, or an empty string
   * @param answerMax maximum number of SRV records in the reply
   * @param Token replaces that of the agent in this datacenter, unless it is empty
   * @throws {RollcallError} if the catalog cannot be read
   */
  async resolve(
    question: ParsedQuestion,
    settings: DnsSettings,
    client: string,
    answerMax: number,
    Token = "",
  ): Promise<Resolution> {
    const delegate =
      Token === "" ? this.#delegate : withLocalToken(this.#delegate, Token, settings.config);
    const result = await this.#read(delegate, question.read, client);
    if (this.#cacheSettings !== settings || this.#cachedBytes > this.#cacheBytes) {
      this.#clearCache();
      this.#cacheSettings = settings;
    }

    // Fast path for the most frequent negative reply.
    if (result.kind === "service" && (result.value?.Nodes.length ?? 0) === 0) {
      return this.#compileNegative("NXDOMAIN", question, settings);
    }
    const { value } = result;
    const instances = result.kind === "service" ? result.value?.Nodes : undefined;
    let cached: ReadonlyMap<string, CacheEntry> | undefined;
    for (;;) {
      // The settings can change while a query waits.
      cached = value && this.#cacheSettings === settings ? this.#cache.get(value) : undefined;
      const known = cached?.get(question.cacheKey);
      if (typeof known === "string") return this.#compileNegative(known, question, settings);
      if (known !== undefined) return known;
      const scan = instances && this.#scans.endOf(instances);
      if (scan === undefined) break;
      await scan;
    }

    const built = await this.#build(question, result, settings, {
      delegate,
      names: new ResolvedNames(answerMax, () => this.#waitForStart?.(client)),
      level: 0,
      isRepeated: cached?.has(question.cacheKey) === true,
    });
    if (built.reply === RECURSION_FAILED) return "recurse";
    const isCached = value !== undefined && this.#cacheSettings === settings;
    if (isNegative(built.reply)) {
      const rcode = built.reply.rcode === "NXDOMAIN" ? "NXDOMAIN" : "NOERROR";
      if (isCached && built.reusable) this.#addToCache(value, question.cacheKey, rcode);
      return this.#compileNegative(rcode, question, settings);
    }

    const compiled = compileReply(built.reply, compressTo(question, settings));
    if (isCached) this.#addToCache(value, question.cacheKey, built.reusable ? compiled : undefined);
    return compiled;
  }

  #addToCache(value: object, cacheKey: string, entry: CacheEntry): void {
    const replies = this.#cache.get(value) ?? new Map<string, CacheEntry>();
    if (entry === undefined && replies.has(cacheKey)) return;
    this.#cache.set(value, replies.set(cacheKey, entry));
    this.#cachedBytes += ENTRY_BYTES + (typeof entry === "object" ? memoryOf(entry) : 0);
  }

  #clearCache(): void {
    this.#cache = new WeakMap();
    this.#cachedBytes = 0;
  }

  /**
   * Returns a compiled reply without answers. Such replies differ only in the compression of the
   * SOA record, so many questions share one.
   */
  #compileNegative(
    rcode: "NXDOMAIN" | "NOERROR",
    question: ParsedQuestion,
    settings: DnsSettings,
  ): CompiledReply {
    const { zone, negatives } = this.#currentZone(settings, question.domain);
    let pointers = this.#pointers.get(question);
    if (pointers === undefined) {
      pointers = soaPointers(question.name, zone);
      this.#pointers.set(question, pointers);
    }
    const cached = negatives[rcode];
    let compiled = cached.get(pointers);
    if (compiled === undefined) {
      compiled = compileReply(negativeReply(rcode, zone), compressTo(question, settings));
      cached.set(pointers, compiled);
    }
    return compiled;
  }

  /**
   * Returns the zone of a domain. It is built again each second, because the serial of its SOA
   * record is the current time in seconds.
   */
  #currentZone(settings: DnsSettings, domain: Name): CurrentZone {
    const serial = Math.floor(this.#clock.wallMs() / 1000);
    if (this.#zones?.settings !== settings || this.#zones.serial !== serial) {
      this.#zones = { settings, serial, byDomain: new Map() };
    }
    const { byDomain } = this.#zones;
    let current = byDomain.get(domain);
    if (current === undefined) {
      const negatives = { NXDOMAIN: new Map(), NOERROR: new Map() };
      current = { zone: zoneAt(settings, domain, serial), negatives };
      byDomain.set(domain, current);
    }
    return current;
  }

  async #read(delegate: Delegate, read: CatalogRead, client: string): Promise<CatalogResult> {
    const { kind } = read;
    switch (kind) {
      case "service":
        return { kind, value: await readCatalog(delegate, "Health.ServiceNodes", read.query) };
      case "ingress":
        return {
          kind: "service",
          value: await readCatalog(delegate, "Health.IngressNodes", read.query),
        };
      case "mesh":
        return {
          kind: "service",
          value: await readCatalog(delegate, "Health.ConnectNodes", read.query),
        };
      case "node":
        return { kind, value: await readCatalog(delegate, "Catalog.NodeServices", read.query) };
      case "query": {
        const query = { ...read.query, Source: { Node: "", Ip: client } };
        return { kind, value: await readCatalog(delegate, "PreparedQuery.Execute", query) };
      }
      case "virtual":
        return { kind, value: undefined, address: await readVirtualIp(delegate, read.query) };
      case "none":
        return NO_RESULT;
      default:
        return unreachable(kind);
    }
  }

  /**
   * Builds the reply to a question from a catalog result. If the reply needs other names to be
   * resolved, the result counts against a memory account meanwhile: on a client agent, each query
   * has a copy of its own, which can have megabytes.
   *
   * @throws {LimitError} `memory_requests`
   */
  async #build(
    parsed: ParsedQuestion,
    result: CatalogResult,
    settings: DnsSettings,
    nesting: Nesting,
  ): Promise<BuiltReply> {
    const { zone } = this.#currentZone(settings, parsed.domain);
    const resolve = this.#nameResolver(settings, zone, nesting, parsed.type);
    let waiting: Account | undefined;
    let refusal: Error | undefined;
    const resolveName: ResolveName = (name) => {
      // The source address of a datagram can be forged, so all queries count as one client.
      waiting ??= this.#memory.open("requests", "dns");
      const fits = waiting.sizeBytes > 0 || waiting.hold(result.value ?? result);
      return fits ? resolve(name) : Promise.reject((refusal ??= waiting.exceeded()));
    };
    const {
      delegate,
      names: { answerMax },
      isRepeated = false,
    } = nesting;
    try {
      return await this.#buildReply(parsed, result, settings, {
        zone,
        delegate,
        resolveName,
        randomInt: this.#randomInt,
        scans: nesting.level === 0 ? this.#scans : this.#nestedScans,
        answerMax,
        isRepeated,
      });
    } finally {
      waiting?.[Symbol.dispose]();
    }
  }

  async #buildReply(
    parsed: ParsedQuestion,
    result: CatalogResult,
    settings: DnsSettings,
    context: ReplyContext,
  ): Promise<BuiltReply> {
    const { zone, delegate, resolveName, answerMax, isRepeated } = context;
    const { name, type, lookup } = parsed;
    const { config } = settings;
    const resolvedRecordsMax = parsed.hasEdns ? Infinity : RESOLVED_RECORDS_PLAIN_MAX;

    switch (lookup.kind) {
      case "service":
      case "ingress":
      case "connect": {
        const nodes = result.kind === "service" ? (result.value?.Nodes ?? []) : [];
        const { service, port, datacenter } = lookup;
        const asked = { name, type, service, port, datacenter };
        const question = { ...asked, zone, config, resolvedRecordsMax, answerMax, isRepeated };
        return serviceReply(nodes, question, context);
      }
      case "virtual": {
        const address = result.kind === "virtual" ? result.address : "";
        return virtualIpReply(address, { name, type, service: lookup.service, zone, config });
      }
      case "node": {
        const node = result.kind === "node" ? result.value?.NodeServices?.Node : undefined;
        if (node === undefined) return uncached(negativeReply("NXDOMAIN", zone));
        const { datacenter } = lookup;
        return nodeReply(node, { config, datacenter, name, type }, resolveName);
      }
      case "query": {
        const found = result.kind === "query" ? result.value : undefined;
        if (found === undefined) return uncached(negativeReply("NXDOMAIN", zone));
        // A prepared query runs for each question, because its result can differ.
        const { port } = lookup;
        const question = { zone, config, name, type, port, resolvedRecordsMax, answerMax };
        return uncached(await queryReply(found, question, context));
      }
      case "address":
        return uncached(addressReply(lookup.address, parsed, config));
      case "start-of-authority":
      case "name-servers": {
        const servers = await this.#servers(delegate, config);
        return uncached(zoneReply(lookup.kind, zone, servers, this.#randomInt));
      }
      case "reverse": {
        const { address } = lookup;
        const found = this.#reverse.reply(delegate, { address, name, type }, zone);
        if (!zone.hasRecursors) {
          // Names of networks, such as 10.in-addr.arpa, have names below them (RFC 8020).
          const rcode = address === undefined ? "NOERROR" : "NXDOMAIN";
          return uncached((await found) ?? negativeReply(rcode, zone));
        }
        // If the catalog cannot be read, a recursor may have an answer.
        return uncached((await this.#readOptional(found)) ?? RECURSION_FAILED);
      }
      case "empty-non-terminal": {
        const { datacenter } = lookup;
        const isOwn = datacenter === "" || datacenter === config.datacenter;
        const exists = isOwn || (await this.#datacenters.has(datacenter));
        return uncached(negativeReply(exists ? "NOERROR" : "NXDOMAIN", zone));
      }
      case "nxdomain":
        return uncached(negativeReply("NXDOMAIN", zone));
      case "zone-transfer":
        return uncached(reply({ rcode: "NOTIMP" }));
      case "out-of-zone":
        return uncached(reply({ rcode: "REFUSED", authoritative: false }));
      default:
        return unreachable(lookup);
    }
  }

  /** Returns the instances of the `consul` service, or none if the catalog cannot be read. */
  async #servers(delegate: Delegate, { dns }: RuntimeConfig): Promise<readonly CheckServiceNode[]> {
    const query = serviceQuery(dns, CONSUL_SERVICE, undefined, "");
    return (
      (await this.#readOptional(readCatalog(delegate, "Health.ServiceNodes", query)))?.Nodes ?? []
    );
  }

  /** Reports an error and returns undefined, for data that a reply can omit. */
  async #readOptional<T>(read: Promise<T>): Promise<T | undefined> {
    try {
      return await read;
    } catch (error) {
      this.#report(error);
      return undefined;
    }
  }

  /**
   * Returns the function that resolves the target of a CNAME. A query for one type of address gets
   * only that type (RFC 1034 §3.6.2), whereas Consul adds the other type.
   */
  #nameResolver(
    settings: DnsSettings,
    zone: Zone,
    { delegate, names, level }: Nesting,
    queryType: number,
  ): ResolveName {
    const isIpv6 = queryType === RECORD_TYPES.AAAA.code;
    const type = isIpv6 || queryType === RECORD_TYPES.A.code ? queryType : QUERY_TYPES.ANY;
    return (name) =>
      names.get(name, level, () => {
        const { recursion } = settings;
        const isOwn = isInZone(name, zone);
        if (isOwn && level < LEVELS_MAX - 1) {
          return this.#resolveOwn({ name, type }, settings, { delegate, names, level: level + 1 });
        }
        return isOwn || recursion.recursors.length === 0
          ? Promise.resolve([])
          : this.#recursors.addressesOf(name, recursion, isIpv6 ? "AAAA" : "A");
      });
  }

  /** Resolves a name in our zones like a query without EDNS. */
  async #resolveOwn(
    target: Pick<Question, "name" | "type">,
    settings: DnsSettings,
    nesting: Nesting,
  ): Promise<readonly ResourceRecord[]> {
    const question = parseQuestion(target, false, settings);
    const build = async (): Promise<BuiltReply> => {
      const result = await this.#read(nesting.delegate, question.read, "");
      return this.#build(question, result, settings, nesting);
    };
    const built = await this.#readOptional(build());
    return built === undefined
      ? []
      : this.#selectRecords(built.reply, settings.config.dns.udpAnswerLimit);
  }

  /** Selects answers as for a client without EDNS. */
  #selectRecords({ answers, order, answerMax, usesUdpAnswerLimit }: Reply, udpAnswerLimit: number) {
    const limit = usesUdpAnswerLimit
      ? Math.min(udpAnswerLimit, UDP_PLAIN_ANSWERS_MAX)
      : answers.length;
    const count = Math.min(answers.length, answerMax, limit);
    const positions = Uint32Array.from(answers.keys());
    const records: ResourceRecord[] = [];
    for (let i = 0; i < count; i++) {
      const group = answers[order === "random" ? shuffleStep(positions, i, this.#randomInt) : i];
      if (group !== undefined) records.push(group.record);
    }
    return records;
  }
}

const uncached = (built: Reply): BuiltReply => ({ reply: built, reusable: false });

/** Replies to a name that encodes an IP address. A query for another type gets no answer. */
function addressReply(
  address: IpBytes,
  { name, type }: ParsedQuestion,
  { dns }: RuntimeConfig,
): Reply {
  const record = addressRecord(name, address, dns.nodeTtlS);
  const isAnswer = type === RECORD_TYPES[record.type].code || type === QUERY_TYPES.ANY;
  return reply(isAnswer ? { answers: [toAnswer(record)] } : { additional: [record] });
}
