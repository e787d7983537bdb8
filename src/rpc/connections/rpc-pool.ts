/**
 * Calls to servers, over up to four connections per server, and a spare for each that is silent.
 * Calls to another datacenter can have a few more, to avoid long replies. Unused connections are
 * closed after a while.
 */
import type { MemoryBudget } from "../../limits/index.ts";
import { SizedCache, type Clock, type Logger, type Scheduler } from "../../platform/index.ts";
import { isDialTimeout, KEEPALIVE_TIMEOUT, notSent, outcomeOf } from "../call-failure.ts";
import { KEEPALIVE } from "../yamux/yamux-session.ts";
import { ClientConnection, CUT_GRACE_MS, type CallOptions } from "./client-connection.ts";
import { DeltaDecoder, hasDeltas } from "../deltas/reply-deltas.ts";
import { IncompleteReplies } from "./incomplete-replies.ts";
import { isConsul, type RemoteServer } from "../known-server.ts";
import { waitsForChange } from "../methods/query.ts";
import { METHODS, type RemoteMethodName, type RemoteMethods } from "../methods/table.ts";
import type { DialServer, RpcTls } from "./rpc-tls.ts";

export interface RpcPoolOptions {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly memory: MemoryBudget;
  readonly logger: Logger;
  /** Opens a connection to the RPC port of a server. */
  readonly dial: DialServer;
  /**
   * Called when a connection fails, falls silent or cannot be opened, even if all its callers have
   * given up by then. Also called when a server asks this client to reconnect: it may be about to
   * stop.
   */
  readonly onUnavailable?: (server: RemoteServer) => void;
  /**
   * Called when a server closes a connection before its first reply: it may not accept the
   * certificate.
   */
  readonly onRefused?: RpcTls["refused"];
  /** The datacenter of this agent. It replaces an empty datacenter in the arguments of a call. */
  readonly datacenter: string;
  /** The IP address of a server: the origin of its own calls. Absent on a client agent. */
  readonly ownAddress?: string;
  /**
   * Returns the timeout of calls that have none and do not wait for a change. 0 or absent: none.
   */
  readonly timeoutMs?: () => number;
  /**
   * Returns the size of the gossip pool. The client agents of a large one send fewer pings. Absent
   * on a server.
   */
  readonly memberCount?: () => number;
  /** The settings from which the deadlines of blocking queries follow. Absent: they have none. */
  readonly blocking?: { readonly maxQueryTimeMs: number; readonly rpcHoldTimeoutMs: number };
}

/**
 * The number of calls on a connection from which further blocking queries use another connection.
 * Otherwise, they could take all streams that the server allows, and writes would fail.
 */
const SHARED_CALLS_MAX = 32;
/**
 * The number of further connections on which calls to another datacenter avoid long replies. On the
 * same connection, a small reply waits for the sender's kernel, which buffers a second or more of a
 * link with losses. Blocking queries do not use them, because they could take all their streams.
 */
const BYPASSES_MAX = 2;
/** The largest number of open connections. Beyond it, the least recently used one is closed. */
const CONNECTIONS_MAX = 4096;
/**
 * The goal for all client agents together, while they only wait for changes. With 5,000 agents, the
 * usual pings would outnumber all calls.
 */
const IDLE_PINGS_PER_S = 128;
/**
 * The longest silence before an idle agent pings its server. With this bound, the agent still
 * leaves a silent server within the 15 s of docs/internals/guarantees.md.
 */
const IDLE_SILENCE_MAX_MS = 8000;

interface PooledConnection {
  readonly key: string;
  readonly connection: ClientConnection;
  readonly server: RemoteServer;
}

/** The largest fraction by which servers extend the wait of a blocking query. */
const JITTER_FRACTION = 1 / 16;
/**
 * The time that a call waits beyond `rpc_hold_timeout`, so that the error of a server that finds no
 * leader arrives before the deadline.
 */
const ERROR_DELAY_MS = 2000;
/** The time within which a call with `isLastResort` connects again after a timeout. */
const REDIAL_MS = 15_000;

/** The time limit of `requireResponse`. */
const PING_TIMEOUT_MS = 10_000;

export class RpcPool implements AsyncDisposable {
  readonly #options: RpcPoolOptions;
  /** The open connections, by their server and their kind. */
  readonly #connections = new SizedCache<PooledConnection>(CONNECTIONS_MAX, ({ connection }) =>
    connection[Symbol.dispose](),
  );
  /**
   * The key of the most recently used connection, with its parts. Joining and hashing a new key
   * takes longer than the rest of the search.
   */
  #lastKey: Readonly<{ name: string; address: string; isBulk: boolean; key: string }> | undefined;
  /** The replacement connections that are not established yet. */
  readonly #replacements = new Set<ClientConnection>();
  readonly #incomplete: IncompleteReplies;
  readonly #deltas: DeltaDecoder;
  #contactAt: number;
  #isClosed = false;
  /** The number of connections that have closed so far. */
  closedCount = 0;

  constructor(options: RpcPoolOptions) {
    this.#options = options;
    this.#contactAt = options.clock.now();
    this.#incomplete = new IncompleteReplies(options);
    this.#deltas = new DeltaDecoder(options.memory);
  }

  /**
   * The time since the last sign of any server. It is 0 while a connection that works could still
   * be silent for that long.
   */
  get outageMs(): number {
    const { silenceMs, timeoutMs } = KEEPALIVE.dialer;
    const elapsedMs = this.#options.clock.now() - this.#contactAt;
    const beforePingMs = elapsedMs - timeoutMs;
    // Each cached lookup asks, and counting the members is slow, so the fixed bounds come first.
    if (beforePingMs <= silenceMs) return 0;
    return beforePingMs > IDLE_SILENCE_MAX_MS || beforePingMs > this.#idleSilenceMs ? elapsedMs : 0;
  }

  get #idleSilenceMs(): number {
    const memberCount = this.#options.memberCount?.() ?? 0;
    return Math.min(IDLE_SILENCE_MAX_MS, (1000 * memberCount) / IDLE_PINGS_PER_S);
  }

  /**
   * Calls a method on a server, over a pooled connection.
   *
   * @throws {RollcallError} the server's error; the signal's reason; `CallFailure` if there is no
   *   reply, see `outcomeOf`
   */
  async call<M extends RemoteMethodName>(
    server: RemoteServer,
    method: M,
    args: RemoteMethods[M]["args"],
    given: CallOptions = {},
  ): Promise<RemoteMethods[M]["reply"]> {
    const timeoutMs = this.#options.timeoutMs?.() ?? 0;
    const waits = waitsForChange(args) || given.onPush !== undefined;
    const options = timeoutMs <= 0 || waits ? given : { timeoutMs, ...given };
    options.signal?.throwIfAborted();
    const { clock } = this.#options;
    const redialUntil = options.isLastResort ? clock.now() + REDIAL_MS : -Infinity;

    for (let isFirst = true; ; isFirst = false) {
      const connection = this.#connection(server, method, args);
      const wasOpen = connection.isOpen;
      const delta = this.#startDeltaCall(server, method, args);
      try {
        return await connection.call(method, args, options, server, delta);
      } catch (error) {
        // If the connection was already closed, the server may accept a new one.
        const wasClosed = isFirst && wasOpen && outcomeOf(error) === "not sent";
        const mayBeCut = isDialTimeout(error) && clock.now() < redialUntil;
        if (this.#isClosed || options.signal?.aborted || !(wasClosed || mayBeCut)) throw error;
      }
    }
  }

  /**
   * Fails the calls to a server that may be sent to another one, because it is no longer their
   * target.
   */
  interrupt(server: RemoteServer, reason: string): void {
    for (const connection of this.#connectionsTo(server)) connection.interrupt(reason);
  }

  /** Fails all calls to a server, unless it responds to a ping soon. */
  closeIfSilent(server: RemoteServer, reason = KEEPALIVE_TIMEOUT): void {
    for (const connection of this.#connectionsTo(server)) connection.closeIfSilent(reason);
  }

  /** Closes the connections to a server that have no calls in progress. */
  closeIfIdle(server: RemoteServer): void {
    for (const connection of this.#connectionsTo(server)) {
      if (connection.callCount === 0) connection.retire();
    }
  }

  #connectionsTo({ name }: RemoteServer): readonly ClientConnection[] {
    return this.#connections
      .values()
      .filter(({ server }) => server.name === name)
      .map(({ connection }) => connection);
  }

  /**
   * Replaces all connections by new ones, because the rules for new ones have changed. Calls use
   * the previous connection until the new one is established: if that fails, nothing changes.
   */
  replaceConnections(): void {
    for (const { key, connection, server } of this.#connections.values()) {
      const next = this.#newConnection(key, server);
      this.#replacements.add(next);
      next
        .waitUntilOpen()
        .then(
          () => {
            if (this.#connections.peek(key)?.connection !== connection) next[Symbol.dispose]();
            else this.#connections.set(key, { key, connection: next, server });
            connection.retire();
          },
          () => {},
        )
        .finally(() => this.#replacements.delete(next));
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    for (const connection of this.#replacements) connection[Symbol.dispose]();
    this.#connections.clear();
  }

  #connection(server: RemoteServer, method: RemoteMethodName, args: unknown): ClientConnection {
    if (this.#isClosed) throw notSent("rpc: connection pool is closed");
    let key = this.#keyOf(server, METHODS[method].replySize === "bulk");
    let pooled = this.#connections.get(key);
    const { MinQueryIndex = 0 } = args as { readonly MinQueryIndex?: number };
    const isBlocking = MinQueryIndex > 0 || method === "Health.Feed";
    const isCrowded = (pooled?.connection.callCount ?? 0) >= SHARED_CALLS_MAX;
    if (isBlocking && (isCrowded || (this.#isDistant(server.datacenter) && readsCatalog(method)))) {
      key += " blocking";
      pooled = this.#connections.get(key);
    } else if (!isBlocking && pooled?.connection.wouldDelay(method, args)) {
      pooled = this.#findBypass(pooled, method, args) ?? pooled;
      key = pooled.key;
    }
    // A new connection works as soon as a cut ends. A silent one waits for TCP's next attempt.
    while (pooled?.connection.isSilent) {
      key += " spare";
      pooled = this.#connections.get(key);
    }
    if (pooled === undefined || !pooled.connection.isUsable) {
      pooled = { key, connection: this.#newConnection(key, server), server };
      this.#connections.set(key, pooled);
    }
    return pooled.connection;
  }

  /**
   * Returns an open connection to the same server, on which no long reply would delay a call. If
   * there is none, it starts one for later calls, because connecting can take longer than the wait.
   */
  #findBypass(busy: PooledConnection, method: string, args: unknown): PooledConnection | undefined {
    const { server } = busy;
    for (let number = 1; number <= BYPASSES_MAX; number += 1) {
      const key = `${busy.key} bypass ${number}`;
      const pooled = this.#connections.get(key);
      if (pooled === undefined || !pooled.connection.isUsable) {
        const connection = this.#newConnection(key, server);
        this.#connections.set(key, { key, connection, server });
        // A connection that fails removes itself, and no call depends on it.
        connection.waitUntilOpen().catch(() => {});
        return undefined;
      }
      if (!pooled.connection.isOpen) return undefined;
      if (!pooled.connection.wouldDelay(method, args)) return pooled;
    }
    return undefined;
  }

  /**
   * Lets a query for another datacenter accept a delta. This includes the way from a client agent
   * to its own server, because a client agent has no feeds for other datacenters.
   */
  #startDeltaCall(server: RemoteServer, method: RemoteMethodName, args: unknown) {
    const query = args as { readonly Datacenter?: string };
    if (!this.#isDistant(query.Datacenter) || isConsul(server)) return undefined;
    return hasDeltas(method) ? this.#deltas.startCall(method, query) : undefined;
  }

  #isDistant(datacenter = ""): boolean {
    return datacenter !== "" && datacenter !== this.#options.datacenter;
  }

  #keyOf({ name, address }: RemoteServer, isBulk: boolean): string {
    const last = this.#lastKey;
    if (last?.name === name && last.address === address && last.isBulk === isBulk) return last.key;
    const key = `${name}:${address}${isBulk ? " bulk" : ""}`;
    this.#lastKey = { name, address, isBulk, key };
    return key;
  }

  #newConnection(key: string, server: RemoteServer): ClientConnection {
    const { clock, logger, dial, datacenter, onUnavailable, onRefused } = this.#options;
    const serverDatacenter = server.datacenter ?? datacenter;
    const connection: ClientConnection = new ClientConnection({
      clock,
      logger,
      datacenter,
      serverDatacenter,
      ownAddress: this.#options.ownAddress,
      incomplete: this.#incomplete,
      dial: (signal, type) =>
        dial(server.address, serverDatacenter, signal, { name: server.name, type }),
      waitMaxMs: (args) => this.#waitMaxMs(args),
      idleSilenceMs: () => this.#idleSilenceMs,
      onContact: (now) => void (this.#contactAt = now),
      onGoAway: () => onUnavailable?.(server),
      onLost: () => onUnavailable?.(server),
      onRefused: (error) => onRefused?.(server.address, error),
      onClosed: () => {
        this.closedCount += 1;
        if (this.#connections.peek(key)?.connection === connection) this.#connections.delete(key);
      },
    });
    return connection;
  }

  #waitMaxMs(args: unknown): number | undefined {
    const { blocking } = this.#options;
    if (blocking === undefined || !waitsForChange(args)) return undefined;
    const { MaxQueryTimeMs = 0, WaitMs = 0 } = args as Readonly<Record<string, number>>;
    const waitMs = MaxQueryTimeMs || WaitMs || blocking.maxQueryTimeMs;
    // This applies on a client agent too, whose server forwards the query over the link.
    const { Datacenter } = args as { readonly Datacenter?: string };
    const cutMs = this.#isDistant(Datacenter) ? CUT_GRACE_MS : 0;
    return waitMs * (1 + JITTER_FRACTION) + blocking.rpcHoldTimeoutMs + ERROR_DELAY_MS + cutMs;
  }
}

/**
 * Pings a server before a request that must not be repeated.
 *
 * @throws {CallFailure} with the outcome "not sent", if the server does not respond
 */
export async function requireResponse(pool: RpcPool, server: RemoteServer): Promise<void> {
  try {
    await pool.call(server, "Status.Ping", {}, { timeoutMs: PING_TIMEOUT_MS });
  } catch (error) {
    // An error from the server is a response too.
    const outcome = outcomeOf(error);
    if (outcome !== undefined) throw outcome === "not sent" ? error : notSent(error);
  }
}

/**
 * Whether a method reads the catalog. One change can wake many such queries, each with a long list.
 * Between datacenters they therefore share no connection with other calls and with the replication.
 */
function readsCatalog(method: RemoteMethodName): boolean {
  return method === "Health.Feed" || "readsImports" in METHODS[method];
}
