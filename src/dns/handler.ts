/**
 * Handles DNS messages, independently of sockets.
 *
 * Any input results in a well-formed reply or in none. If the catalog cannot be read, the reply is
 * SERVFAIL and the error is logged.
 */
import type { RuntimeConfig } from "../config/index.ts";
import { messageOf, unreachable } from "../errors/index.ts";
import { LimitLog } from "../limits/index.ts";
import type { Clock, Instant, Logger, Meter, Random } from "../platform/index.ts";
import type { Delegate } from "../rpc/index.ts";
import {
  subjectOf,
  type AnsweredCall,
  type CallRecorder,
  type UsingCall,
} from "../rpc/top/index.ts";
import { compileReply, type CompiledReply } from "./compile.ts";
import { createFailureReporter } from "./failure-log.ts";
import { decodeQuery, RCODES, subnetAddressOf, type Query } from "./message-decode.ts";
import {
  echoOf,
  encodeRefusal,
  frameMessage,
  MessageEncoder,
  type Echo,
} from "./message-encode.ts";
import { QueryCache } from "./query-cache.ts";
import type { Lookup } from "./question.ts";
import { logQuery } from "./query-log.ts";
import { QUESTION_OFFSET, RECORD_TYPES } from "./records.ts";
import type { Recursors } from "./recursors.ts";
import { RECURSION_FAILED, reply } from "./reply.ts";
import {
  parseQuestion,
  Resolver,
  type ParsedQuestion,
  type Resolution,
  type ResolverOptions,
} from "./resolver.ts";
import { parseSettings, type DnsSettings } from "./settings.ts";
import { createRandomInt, type RandomInt } from "./shuffle.ts";
import { limitsOf, selectAnswers, srvAnswerMax, type Limits, type Transport } from "./truncate.ts";

export interface HandlerOptions extends Pick<ResolverOptions, "memory" | "waitForStart"> {
  readonly config: () => RuntimeConfig;
  readonly delegate: Delegate;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly meter: Meter;
  readonly recursors: Recursors;
  readonly recorder?: CallRecorder | undefined;
}

/**
 * Handles one message. A reply for TCP starts with its length.
 *
 * @param client IP address of the sender, if known
 * @param token the secret with which the catalog of this datacenter is read; default: the token
 *   `dns` of the agent
 * @returns undefined if no reply must be sent
 */
export type Handle = (
  message: Uint8Array,
  transport: Transport,
  client?: string,
  token?: string,
) => Uint8Array | undefined | Promise<Uint8Array>;

/** A received query, and the settings at that time. */
interface IncomingQuery {
  readonly id: number;
  readonly message: Uint8Array;
  readonly transport: Transport;
  readonly client: string;
  readonly token: string;
  readonly settings: DnsSettings;
  readonly startedAt: Instant;
}

/** Everything about a query that does not depend on the catalog. Cached for repeated queries. */
interface QueryPlan {
  readonly query: Query;
  readonly echo: Echo;
  readonly parsed: ParsedQuestion;
  /** IP address from the EDNS client subnet option. */
  readonly subnetAddress: string | undefined;
  readonly fixedBytes: number;
  readonly limits: Readonly<Record<Transport, Limits>>;
}

const SERVER_FAILURE: CompiledReply = compileReply(reply({ rcode: "SERVFAIL" }), undefined);
const COMPILED_RECURSION_FAILED: CompiledReply = compileReply(RECURSION_FAILED, undefined);

export function createHandler(options: HandlerOptions): Handle {
  const handler = new MessageHandler(options);
  return handler.handle.bind(handler);
}

class MessageHandler {
  readonly #options: HandlerOptions;
  readonly #randomInt: RandomInt;
  readonly #encoder = new MessageEncoder();
  readonly #plans = new QueryCache<QueryPlan>();
  readonly #report: (error: unknown) => void;
  readonly #limitLog: LimitLog;
  readonly #resolver: Resolver;
  #validSettings: DnsSettings;
  /** The last configuration that could not be parsed, so that its error is logged only once. */
  #invalidConfig: RuntimeConfig | undefined;

  constructor(options: HandlerOptions) {
    const { delegate, clock, logger, meter, memory, recursors, waitForStart } = options;
    const reportFailure = createFailureReporter(clock, (line, fields) =>
      logger.error(line, fields),
    );
    this.#options = options;
    this.#randomInt = createRandomInt(options.random);
    this.#report = (error) => reportFailure("rpc error", error);
    this.#limitLog = new LimitLog({ clock, logger, meter });
    this.#resolver = new Resolver({
      delegate,
      clock,
      memory,
      randomInt: this.#randomInt,
      recursors,
      report: this.#report,
      waitForStart,
    });
    this.#validSettings = parseSettings(options.config());
    memory.sweeps.add(() => this.#plans.sweep());
  }

  handle(message: Uint8Array, transport: Transport, client = "", token = ""): ReturnType<Handle> {
    const settings = this.#currentSettings();
    let plan = this.#plans.get(message);
    if (plan === undefined) {
      const decoded = decodeQuery(message);
      if (decoded.kind === "ignored") return undefined;
      if (decoded.kind === "refusal") return encodeRefusal(decoded.refusal, transport);
      plan = planQuery(decoded.query, settings);
      this.#plans.set(message, plan);
    }

    const id = ((message[0] ?? 0) << 8) | (message[1] ?? 0);
    const startedAt = this.#options.clock.now();
    const incoming = { id, message, transport, client, token, settings, startedAt };
    if (plan.parsed.lookup.kind !== "out-of-zone") return this.#resolve(plan, incoming);
    if (settings.recursion.recursors.length > 0) return this.#relay(plan, incoming);

    const { echoedFlags, question } = plan.query;
    const refusal = encodeRefusal({ id, echoedFlags, rcode: "REFUSED", question }, transport);
    return this.#count(plan, incoming, refusal);
  }

  /** Keeps the previous settings if a reloaded configuration is invalid. */
  #currentSettings(): DnsSettings {
    const config = this.#options.config();
    if (config === this.#validSettings.config || config === this.#invalidConfig) {
      return this.#validSettings;
    }

    try {
      this.#validSettings = parseSettings(config);
      this.#plans.clear();
    } catch (error) {
      this.#invalidConfig = config;
      const { logger } = this.#options;
      logger.error("Failed to reload the DNS configuration", { error: messageOf(error) });
    }
    return this.#validSettings;
  }

  /** Answers a query from the catalog. */
  async #resolve(plan: QueryPlan, incoming: IncomingQuery): Promise<Uint8Array> {
    const { clock, meter } = this.#options;
    const { settings, token, startedAt } = incoming;

    let resolution: Resolution = SERVER_FAILURE;
    try {
      const client = plan.subnetAddress ?? incoming.client;
      const answerMax = srvAnswerMax(plan.limits[incoming.transport]);
      resolution = await this.#resolver.resolve(plan.parsed, settings, client, answerMax, token);
    } catch (error) {
      this.#limitLog.report(error, incoming.client);
      this.#report(error);
    }
    const name = plan.parsed.lookup.kind === "reverse" ? "dns.ptr_query" : "dns.domain_query";
    meter.sample(name, clock.now() - startedAt, settings.metricLabels);

    if (resolution === "recurse") return this.#relay(plan, incoming);
    return this.#reply(plan, incoming, resolution);
  }

  /** Passes a query to the recursors, and returns their response. */
  async #relay(plan: QueryPlan, incoming: IncomingQuery): Promise<Uint8Array> {
    const { recursors } = this.#options;
    const { id, message, transport, settings } = incoming;
    const query = { ...plan.query, id };
    const response = await recursors.relay(message, query, transport, settings.recursion);
    if (response === undefined) return this.#reply(plan, incoming, COMPILED_RECURSION_FAILED);
    return this.#count(plan, incoming, frameMessage(response, transport));
  }

  #reply(plan: QueryPlan, incoming: IncomingQuery, compiled: CompiledReply): Uint8Array {
    const bytes = encodeReply(this.#encoder, plan, compiled, incoming, this.#randomInt);
    return this.#count(plan, incoming, bytes);
  }

  /** Reports an answered query to the log and the call recorder, and returns the reply. */
  #count(plan: QueryPlan, incoming: IncomingQuery, bytes: Uint8Array): Uint8Array {
    const { recorder, logger, clock } = this.#options;
    if (logger.isDebugging()) {
      logQuery(logger, plan.query.question, incoming, clock.now() - incoming.startedAt);
    }
    if (recorder?.isRecording) recorder.count(describe(plan, incoming, bytes));
    recorder?.usage?.end(useOf(plan, incoming));
    return bytes;
  }
}

function describe({ parsed }: QueryPlan, incoming: IncomingQuery, bytes: Uint8Array): AnsweredCall {
  const { lookup } = parsed;
  const rcode = (bytes[incoming.transport === "tcp" ? 5 : 3] ?? 0) & 0xf;
  const node = lookup.kind === "node" ? subjectOf("node", lookup.node) : "";
  return {
    via: "api",
    source: incoming.client,
    token: incoming.token || incoming.settings.config.tokens.dns,
    method: `DNS ${lookup.kind}`,
    subject: "service" in lookup ? subjectOf("service", lookup.service) : node,
    isBlocking: false,
    hasFailed: rcode !== RCODES.NOERROR && rcode !== RCODES.NXDOMAIN,
    sizeBytes: bytes.length,
  };
}

/** Declares for each kind of lookup what it uses, for `rollcall usage`. */
function subjectOfLookup(lookup: Lookup): string {
  switch (lookup.kind) {
    case "service":
    case "connect":
    case "ingress":
    case "virtual":
      return lookup.peer ? "" : subjectOf("service", lookup.service);
    case "query":
      return `query ${lookup.query}`;
    // A reverse lookup returns only the name for an address that the client already has.
    case "reverse":
    case "node":
    case "address":
    case "start-of-authority":
    case "name-servers":
    case "nxdomain":
    case "empty-non-terminal":
    case "zone-transfer":
    case "out-of-zone":
      return "";
    default:
      return unreachable(lookup);
  }
}

function useOf({ parsed: { lookup } }: QueryPlan, incoming: IncomingQuery): UsingCall {
  return {
    source: incoming.client,
    token: incoming.token || incoming.settings.config.tokens.dns,
    datacenter: "datacenter" in lookup ? lookup.datacenter : "",
    subjects: [subjectOfLookup(lookup)],
    isDns: true,
    isWaiting: false,
  };
}

function encodeReply(
  encoder: MessageEncoder,
  { echo, fixedBytes, limits }: QueryPlan,
  compiled: CompiledReply,
  { id, transport, settings }: IncomingQuery,
  randomInt: RandomInt,
): Uint8Array {
  const limit = limits[transport];
  const selection = selectAnswers(compiled, limit, fixedBytes, randomInt);
  return encoder.encode(id, echo, compiled, {
    transport,
    selection,
    truncated: selection.isTruncated && settings.config.dns.enableTruncate,
    recursionAvailable: settings.recursion.recursors.length > 0,
    sizeMaxBytes: limit.sizeMaxBytes,
  });
}

function planQuery(query: Query, settings: DnsSettings): QueryPlan {
  const { question, edns } = query;
  const parsed = parseQuestion(question, edns !== undefined, settings);
  const echo = echoOf(query, parsed.lookup.kind === "query" ? "subnet" : "global");
  const subnet = edns?.clientSubnet;
  const { udpAnswerLimit, disableCompression } = settings.config.dns;
  const shared = {
    ednsUdpSizeBytes: edns?.udpSizeBytes,
    optSizeBytes: echo.opt?.length ?? 0,
    udpAnswerLimit,
    compressed: !disableCompression,
    isSrv: question.type === RECORD_TYPES.SRV.code,
  };
  return {
    query,
    echo,
    parsed,
    subnetAddress: subnet === undefined ? undefined : subnetAddressOf(subnet),
    fixedBytes: QUESTION_OFFSET + echo.question.length,
    limits: {
      udp: limitsOf({ ...shared, transport: "udp" }),
      tcp: limitsOf({ ...shared, transport: "tcp" }),
    },
  };
}
