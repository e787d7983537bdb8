/**
 * Serf queries: filters and deduplicates received queries, and collects the responses to local ones
 * (serf: query.go).
 */
import { messageOf, refused } from "../../errors/index.ts";
import type { Clock, Instant, Logger, Meter, Random } from "../../platform/index.ts";
import { IncomingQuery, type QueryResponder } from "./incoming-query.ts";
import {
  decodeFilter,
  encodeFilter,
  encodeSerfMessage,
  QUERY_FLAGS,
  RESPONSE_FLAGS,
  type Query,
  type QueryResponse,
  type Tags,
} from "./wire/index.ts";
import type { BroadcastQueues } from "./broadcast-queues.ts";
import type { LamportClock } from "./lamport-clock.ts";
import { RecentMessages } from "./recent-messages.ts";
import { RunningQuery } from "./running-query.ts";

/**
 * The size of the largest query, which is Serf's default. It also limits the work of compiling the
 * filters of received queries.
 */
const QUERY_BYTES_MAX = 1024;
/** Number of recent query IDs stored for deduplication. */
const RECENT_QUERIES_MAX = 16_384;
/**
 * The default timeout of a query in gossip intervals, before it is scaled by the size of the pool.
 * It is enough for the query to spread and the responses to return.
 */
const QUERY_TIMEOUT_MULT = 16;
const NANOSECONDS_PER_MS = 1e6;
const ID_COUNT = 2 ** 31;
/** Maximum number of members that relay a response. */
const RELAY_FACTOR_MAX = 255;

export interface QueryParams extends FilterOptions {
  /** The time for which responses are collected. The default grows with the number of members. */
  readonly timeoutMs?: number | undefined;
  /** Whether members acknowledge the query as soon as they receive it. */
  readonly requestAck?: boolean | undefined;
  /** The number of other members through which each response is also relayed, from 0 to 255. */
  readonly relayFactor?: number | undefined;
}

interface QueriesOptions {
  readonly self: string;
  readonly tags: () => Tags;
  /** Returns the address to which other members send their responses. */
  readonly address: () => { readonly addr: Uint8Array; readonly port: number };
  /** Number of alive members, this node included. */
  readonly aliveCount: () => number;
  readonly gossipIntervalMs: number;
  readonly lamportClock: LamportClock;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly metrics: Meter;
  readonly broadcasts: BroadcastQueues;
  readonly responder: QueryResponder;
  readonly compilePattern: CompilePattern;
  /** Called for each new query, even if its filters exclude this node. */
  readonly onSeen: (time: number) => void;
  /** Called for each new query that this node should respond to. */
  readonly onQuery: (query: IncomingQuery) => void;
}

export class Queries implements Disposable {
  readonly #options: QueriesOptions;
  /** The IDs of recent queries, by which duplicates are recognized. */
  readonly #recent: RecentMessages<number>;
  /** The running queries that this node has started, by their Lamport time, which is unique. */
  readonly #running = new Map<number, RunningQuery>();

  constructor(options: QueriesOptions) {
    this.#options = options;
    this.#recent = new RecentMessages({
      clock: options.lamportClock,
      isSame: (one, other) => one === other,
      weightOf: () => 1,
      weightMax: RECENT_QUERIES_MAX,
    });
  }

  get runningCount(): number {
    return this.#running.size;
  }

  ignoreBefore(time: number): void {
    this.#recent.ignoreBefore(time);
  }

  defaultTimeoutMs(): number {
    const { aliveCount, gossipIntervalMs } = this.#options;
    return gossipIntervalMs * QUERY_TIMEOUT_MULT * Math.ceil(Math.log10(aliveCount() + 1));
  }

  /**
   * Starts a query.
   *
   * @throws {RollcallError} `request/refused`, with Serf's text, if the query is too large
   */
  start(name: string, payload: Uint8Array, params: QueryParams = {}): RunningQuery {
    const { lamportClock, random, broadcasts, address, self } = this.#options;
    const { timeoutMs = this.defaultTimeoutMs(), requestAck = false, relayFactor = 0 } = params;
    if (!(relayFactor >= 0 && relayFactor <= RELAY_FACTOR_MAX)) {
      throw refused(`Relay factor must be between 0 and ${RELAY_FACTOR_MAX}`);
    }
    const { addr, port } = address();
    const filters = encodeFilters(params);
    const body: Query = {
      LTime: lamportClock.time,
      ID: Math.floor(random.float() * ID_COUNT),
      Addr: addr,
      Port: port,
      SourceNode: self,
      Filters: filters.length === 0 ? null : filters,
      Flags: requestAck ? QUERY_FLAGS.ack : 0,
      RelayFactor: relayFactor,
      Timeout: Math.round(timeoutMs * NANOSECONDS_PER_MS),
      Name: name,
      Payload: payload,
    };
    const bytes = encodeSerfMessage({ kind: "query", body });
    if (bytes.length > QUERY_BYTES_MAX) {
      throw refused(`query exceeds limit of ${QUERY_BYTES_MAX} bytes`);
    }
    const running = this.#track(body, timeoutMs);
    this.handleQuery(body);
    broadcasts.add("query", bytes);
    return running;
  }

  /**
   * Handles a query from the pool, unless it was seen before.
   *
   * @returns whether to rebroadcast the query
   * @throws {RollcallError} `wire/malformed`
   */
  handleQuery(query: Query): boolean {
    const { onSeen, onQuery, metrics, clock, self, responder } = this.#options;
    if (this.#recent.add(query.LTime, query.ID) !== "new") return false;
    onSeen(query.LTime);
    const rebroadcast = (query.Flags & QUERY_FLAGS.noBroadcast) === 0;
    if (!this.#matchesFilters(query)) return rebroadcast;
    metrics.count("serf.queries");
    if ((query.Flags & QUERY_FLAGS.ack) !== 0) {
      const { LTime, ID } = query;
      responder.send(query, { LTime, ID, From: self, Flags: RESPONSE_FLAGS.ack, Payload: null });
    }
    const send = (response: QueryResponse): void => responder.send(query, response);
    onQuery(new IncomingQuery(query, { self, clock, send }));
    return rebroadcast;
  }

  /** Handles a response or ack to a local query. */
  handleResponse(response: QueryResponse): void {
    const { LTime, ID, From } = response;
    const { logger, metrics } = this.#options;
    const running = this.#running.get(LTime);
    if (running === undefined) {
      logger.warn(`serf: reply for non-running query (LTime: ${LTime}, ID: ${ID}) From: ${From}`);
    } else if (running.id !== ID) {
      logger.warn(`serf: query reply ID mismatch (Local: ${running.id}, Response: ${ID})`);
    } else if (running.receive(response)) {
      const isAck = (response.Flags & RESPONSE_FLAGS.ack) !== 0;
      metrics.count(isAck ? "serf.query_acks" : "serf.query_responses");
    }
  }

  [Symbol.dispose](): void {
    for (const running of this.#running.values()) running[Symbol.dispose]();
  }

  #track({ LTime, ID }: Query, timeoutMs: number): RunningQuery {
    const { clock, aliveCount } = this.#options;
    const timer = clock.after(timeoutMs, () => running[Symbol.dispose]());
    const running = new RunningQuery({
      id: ID,
      ltime: LTime,
      deadline: (clock.now() + timeoutMs) as Instant,
      expectedResponses: aliveCount(),
      onEnd: () => {
        timer[Symbol.dispose]();
        this.#running.delete(LTime);
      },
    });
    this.#running.set(LTime, running);
    return running;
  }

  #matchesFilters({ Filters, Name }: Query): boolean {
    if (Filters === null) return true;
    const { self, tags, compilePattern, logger } = this.#options;
    try {
      return passesFilters(Filters, { name: self, tags: tags() }, compilePattern);
    } catch (error) {
      logger.warn(`serf: failed to read a filter of the query ${Name}: ${messageOf(error)}`);
      return false;
    }
  }
}

/**
 * Compiles an RE2 expression that matches anywhere in a text. Queries contain untrusted
 * expressions, so matching must take linear time. Throws for an invalid or too complex expression.
 */
export type CompilePattern = (expression: string) => (text: string) => boolean;

interface FilterOptions {
  readonly filterNodes?: readonly string[] | undefined;
  /** Maps a tag to the expression that it must match. */
  readonly filterTags?: Readonly<Record<string, string>> | undefined;
}

function encodeFilters({ filterNodes = [], filterTags = {} }: FilterOptions): Uint8Array[] {
  const tags = Object.entries(filterTags).map(([Tag, Expr]) =>
    encodeFilter({ kind: "tag", Tag, Expr }),
  );
  return filterNodes.length === 0
    ? tags
    : [encodeFilter({ kind: "nodes", names: filterNodes }), ...tags];
}

/**
 * The largest number of filters in a query. Compiling the expression of one can take a tenth of a
 * second.
 */
const FILTERS_MAX = 8;

/**
 * Whether this node matches all filters. A missing tag is treated as empty.
 *
 * @throws for an invalid filter: then this node does not respond
 */
function passesFilters(
  filters: readonly Uint8Array[],
  self: { readonly name: string; readonly tags: Tags },
  compilePattern: CompilePattern,
): boolean {
  const sizeBytes = filters.reduce((size, { length }) => size + length, 0);
  if (sizeBytes > QUERY_BYTES_MAX) throw new Error(`filters exceed ${QUERY_BYTES_MAX} bytes`);
  if (filters.length > FILTERS_MAX) throw new Error(`more than ${FILTERS_MAX} filters`);
  return filters.every((encoded) => {
    const filter = decodeFilter(encoded);
    return filter.kind === "nodes"
      ? filter.names.includes(self.name)
      : compilePattern(filter.Expr)(self.tags[filter.Tag] ?? "");
  });
}
