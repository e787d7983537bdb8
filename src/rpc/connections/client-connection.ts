/**
 * A client's connection to one server. Each call has a stream of its own; idle streams are reused.
 */
import type { Duplex } from "node:stream";
import { messageOf, RollcallError } from "../../errors/index.ts";
import { malformed, MsgpackWriter, type MsgpackReader } from "../../encoding/msgpack/index.ts";
import {
  afterRunningFor,
  deadlineSignal,
  ioTimeout,
  onThreads,
  type Clock,
  type Logger,
} from "../../platform/index.ts";
import { subjectOfArgs } from "../top/index.ts";
import {
  errorOfText,
  isUnknownMethod,
  lacksMethod,
  KEEPALIVE_TIMEOUT,
  notSent,
  outcomeOf,
  TimedOut,
} from "../call-failure.ts";
import { ClientStream } from "./client-stream.ts";
import { CONNECTION_TYPE, prefaceOf } from "./connection-dispatcher.ts";
import type { DeltaCall } from "../deltas/reply-deltas.ts";
import type { GrpcCalls } from "../grpc-call.ts";
import type { IncompleteReplies } from "./incomplete-replies.ts";
import { consulReleaseOf, isConsul, type RemoteServer } from "../known-server.ts";
import { returningEarly } from "../leader-retry.ts";
import {
  decodeReply,
  variantOf,
  wireNameOf,
  type Encoding,
  type Method,
} from "../methods/method.ts";
import { isWatch, waitsForChange } from "../methods/query.ts";
import { isMovable, METHODS, type RemoteMethodName, type RemoteMethods } from "../methods/table.ts";
import { rpcMessageArena, writeRpcRequestHeader, type RpcResponseHeader } from "../wire/index.ts";
import { YamuxSession } from "../yamux/yamux-session.ts";

/** The connection on which a pushed event has arrived. Its silence limits the age of that event. */
export type PushSource = Pick<YamuxSession, "silenceMs" | "delayMaxMs" | "probe">;

export interface CallOptions {
  readonly signal?: AbortSignal;
  /** Timeout of the reply; none if absent. */
  readonly timeoutMs?: number;
  /** The IP address of the agent for which a server forwards the call. */
  readonly origin?: string | undefined;
  /**
   * Receives the events that the server pushes for `Health.Feed`. Such a call waits for changes
   * without a timeout, and `interrupt` ends it.
   */
  readonly onPush?: ((from: MsgpackReader, source: PushSource) => void) | undefined;
  /**
   * Whether the caller has no other way to get its result. Such a call to another datacenter waits
   * for the end of a cut of the link. Other calls that may be repeated fail as early as they do
   * within a datacenter.
   */
  readonly isLastResort?: boolean;
}

/**
 * The time for which a silent connection to another datacenter stays open, after the 10 s of other
 * connections. TCP doubles its pauses, so it can need 25 s to recover from a cut of 12 s.
 */
export const CUT_GRACE_MS = 20_000;

const DIAL_TIMEOUT_MS = 10_000;
const IDLE_CONNECTION_MS = 120_000;
/**
 * Time for the calls in progress on a connection that is replaced. Blocking queries can take
 * longer.
 */
const RETIRED_MS = 30_000;
/**
 * The time within which a server must answer a ping after it has given another sign of a failure.
 */
const SUSPECT_PING_MS = 2000;
/**
 * The time within which a server must answer the ping on a new connection without calls. It equals
 * that of a keepalive ping, because a longer one would delay the next check for silence.
 */
const FIRST_PING_MS = 6000;

/** The writer for all requests. They share one, because its buffer has already grown. */
const writer = new MsgpackWriter();

interface ClientConnectionOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly datacenter: string;
  readonly serverDatacenter: string;
  readonly ownAddress: string | undefined;
  readonly incomplete: IncompleteReplies;
  readonly dial: (signal: AbortSignal, type: number) => Promise<Duplex>;
  /** Called with the time whenever the server shows that the connection works. */
  readonly onContact: (now: number) => void;
  /** Called when the server asks to reconnect. */
  readonly onGoAway: () => void;
  /** Called when the connection can no longer be used. */
  readonly onClosed: () => void;
  /** Called when the connection fails, falls silent or cannot be opened. */
  readonly onLost: () => void;
  /**
   * Returns the time until the reply to a call with these arguments must begin; undefined for no
   * limit.
   */
  readonly waitMaxMs: (args: unknown) => number | undefined;
  /** Returns the silence before a ping while all calls wait for a change. */
  readonly idleSilenceMs: () => number;
  /**
   * Called when the server closes the connection before its first reply: it may not accept the
   * certificate.
   */
  readonly onRefused: (error: string) => void;
}

interface SendOptions extends Pick<CallOptions, "origin" | "onPush"> {
  readonly signal: AbortSignal | undefined;
  readonly isLastResort: boolean;
  readonly isMovable: boolean;
  readonly delta: DeltaCall | undefined;
}

/** The result of reading a delta whose base is no longer in the cache. */
const BASE_EVICTED = Symbol("base evicted");

export class ClientConnection implements Disposable {
  readonly #options: ClientConnectionOptions;
  readonly #closing = new AbortController();
  readonly #opened: Promise<YamuxSession>;
  #session: YamuxSession | undefined;
  readonly #idle: IdleStreams;
  #grpc: GrpcCalls | undefined;
  /**
   * The methods that the server lacks, or has only in gRPC. Consul logs an error for each call of
   * an unknown method.
   */
  readonly #missingMethods = new Set<string>();
  /** The streams of the calls in progress that `interrupt` ends. */
  readonly #movable = new Set<ClientStream>();
  /** The streams of the calls in progress that do not wait for `CUT_GRACE_MS`. */
  readonly #withAlternative = new Set<ClientStream>();
  /** The result of `callSubjectOf` for each call in progress, if the server is distant. */
  readonly #subjects = new Map<ClientStream, string>();
  #calls = 0;
  /**
   * The number of calls in `#calls` that the server should answer at once, because they do not
   * block.
   */
  #promptCalls = 0;
  #isRetired = false;
  #hasReply = false;
  #idleTimer: Disposable | undefined;
  /** The time at which the last call has ended. */
  #idleSince = 0;
  #seq = 0n;

  constructor(options: ClientConnectionOptions) {
    this.#options = options;
    this.#idle = new IdleStreams(options.clock);
    this.#opened = this.#open();
    // Callers get the error from `#connected`.
    this.#opened.catch(() => {
      if (!this.#closing.signal.aborted) options.onLost();
      this[Symbol.dispose]();
    });
  }

  /** Whether the connection was established. */
  get isOpen(): boolean {
    return this.#session !== undefined;
  }

  /** Whether calls may be sent, now or once the connection is established. */
  get isUsable(): boolean {
    return !this.#isRetired && !this.#closing.signal.aborted && (this.#session?.canOpen ?? true);
  }

  /** Whether the connection is open only for the calls that wait for the end of a cut. */
  get isSilent(): boolean {
    return this.#session?.isSilent === true;
  }

  /** Whether the server is in another datacenter. */
  get isDistant(): boolean {
    return this.#options.serverDatacenter !== this.#options.datacenter;
  }

  /** The number of calls in progress. */
  get callCount(): number {
    return this.#calls;
  }

  /**
   * Reports whether the reply to a call would wait behind a long reply from another datacenter.
   * Replies about the same subject do not count, because the call's own reply is probably as long.
   */
  wouldDelay(method: string, args: unknown): boolean {
    for (const [stream, subject] of this.#subjects) {
      if (stream.isReceiving && subject !== callSubjectOf(method, args)) return true;
    }
    return false;
  }

  /** Resolves once the connection is established. Without calls, it is closed after a while. */
  async waitUntilOpen(): Promise<void> {
    const session = await this.#opened;
    if (this.#calls > 0) return;
    // The type of the connection is sent with the first frame. Without it, the server would close
    // the connection after `rpc_handshake_timeout`, which looks like a refused certificate.
    session.ping(FIRST_PING_MS, KEEPALIVE_TIMEOUT);
    this.#closeWhenIdle();
  }

  /** Closes the connection when the calls in progress have ended, after some time at the latest. */
  retire(): void {
    if (this.#isRetired) return;
    this.#isRetired = true;
    this.#idleTimer?.[Symbol.dispose]();
    if (this.#calls === 0) this[Symbol.dispose]();
    else this.#idleTimer = this.#options.clock.after(RETIRED_MS, () => this[Symbol.dispose]());
  }

  /**
   * Fails the calls in progress that are not sent yet or may be repeated. Other writes still get
   * their replies.
   */
  interrupt(reason: string): void {
    if (!this.isOpen) this[Symbol.dispose]();
    for (const stream of this.#movable) stream.interrupt(reason);
  }

  /** Closes the connection, and so fails all calls, unless the server responds to a ping soon. */
  closeIfSilent(reason: string): void {
    this.#session?.ping(SUSPECT_PING_MS, reason);
  }

  /**
   * Calls a method on the server, and returns its reply.
   *
   * @param server has the current tags of the server, if the caller knows them
   * @param delta lets the server send a large reply as a delta
   */
  async call<M extends RemoteMethodName>(
    method: M,
    args: RemoteMethods[M]["args"],
    options: CallOptions,
    server: RemoteServer,
    delta?: DeltaCall,
  ): Promise<RemoteMethods[M]["reply"]> {
    const isPrompt = !waitsForChange(args) && options.onPush === undefined;
    this.#calls += 1;
    if (isPrompt) this.#promptCalls += 1;
    const origin = isConsul(server) ? undefined : (options.origin ?? this.#options.ownAddress);
    const { signal, onPush, isLastResort = false } = options;
    try {
      if (options.timeoutMs === undefined) {
        const unlimited = { signal, origin, onPush, isLastResort, delta };
        return await this.#call(method, args, server, unlimited);
      }
      using deadline = deadlineSignal(this.#options.clock, options.timeoutMs, {
        signal,
        timeoutError: () => new TimedOut(),
      });
      const limited = { signal: deadline.signal, origin, onPush: undefined, isLastResort, delta };
      return await this.#call(method, args, server, limited);
    } finally {
      this.#calls -= 1;
      if (isPrompt) this.#promptCalls -= 1;
      if (this.#calls === 0) {
        if (this.#isRetired) this[Symbol.dispose]();
        else this.#closeWhenIdle();
      }
    }
  }

  [Symbol.dispose](): void {
    if (this.#closing.signal.aborted) return;
    this.#closing.abort(new RollcallError("net/dial", "session shutdown"));
    this.#idleTimer?.[Symbol.dispose]();
    this.#idle[Symbol.dispose]();
    this.#session?.[Symbol.dispose]();
    this.#grpc?.[Symbol.dispose]();
    this.#options.onClosed();
  }

  async #dial(type: number): Promise<Duplex> {
    const { clock, dial } = this.#options;
    using deadline = deadlineSignal(clock, DIAL_TIMEOUT_MS, {
      signal: this.#closing.signal,
      timeoutError: ioTimeout,
    });
    return await dial(deadline.signal, type);
  }

  async #open(): Promise<YamuxSession> {
    const { clock, logger } = this.#options;
    const { signal } = this.#closing;
    const connection = await this.#dial(CONNECTION_TYPE.multiplexed);
    if (signal.aborted) {
      connection.destroy();
      throw signal.reason;
    }
    const onSilent = (error: Error): void => {
      this.#options.onLost();
      for (const stream of this.#withAlternative) stream.fail(error);
    };
    this.#session = new YamuxSession(connection, {
      clock,
      role: "dialer",
      preface: prefaceOf(connection, CONNECTION_TYPE.multiplexed),
      silenceMs: () => (this.#promptCalls > 0 ? 0 : this.#options.idleSilenceMs()),
      grace: this.isDistant ? { graceMs: CUT_GRACE_MS, onSilent } : undefined,
      onContact: this.#options.onContact,
      onGoAway: () => {
        this.#options.onGoAway();
        this.retire();
      },
      onClosed: (error) => {
        if (error !== undefined) {
          logger.debug("RPC connection closed", { error: messageOf(error) });
          this.#options.onLost();
        }
        if (!this.#hasReply && !signal.aborted) this.#options.onRefused(messageOf(error));
        this[Symbol.dispose]();
      },
    });
    return this.#session;
  }

  #call<M extends RemoteMethodName>(
    method: M,
    args: RemoteMethods[M]["args"],
    server: RemoteServer,
    { signal, origin, onPush, isLastResort, delta }: Omit<SendOptions, "isMovable">,
  ): Promise<RemoteMethods[M]["reply"]> {
    const definition = METHODS[method] as Encoding<typeof args, RemoteMethods[M]["reply"]> &
      Pick<Method<typeof args, RemoteMethods[M]["reply"]>, "fallback" | "isRollcallOnly">;
    const { fallback } = definition;
    const mayMove = isMovable(method) || onPush !== undefined;
    const limits = { signal, origin, onPush, isLastResort, delta, isMovable: mayMove };
    const isMissing = consulReleaseOf(server) !== undefined && definition.isRollcallOnly === true;
    const variant = variantOf(definition, args);
    if (variant !== undefined) {
      return this.#send(method, definition, args, limits).catch((error: unknown) => {
        if (!isUnknownMethod(error)) throw error;
        throw errorOfText(`rpc: can't find method ${variant}: upgrade the servers first`);
      });
    }
    if (fallback === undefined) {
      if (isMissing) return Promise.reject(errorOfText(`rpc: can't find method ${method}`));
      return this.#send(method, definition, args, limits);
    }

    const { clock, serverDatacenter } = this.#options;
    const callInstead = () =>
      fallback(
        (name, encoding, fallbackArgs) => this.#send(name, encoding, fallbackArgs, limits),
        args,
        {
          datacenter: serverDatacenter,
          callGrpc: async (request) => {
            this.#missingMethods.add(method);
            const module = await onThreads(clock, import("../grpc-call.ts"));
            if (this.#closing.signal.aborted) throw notSent(this.#closing.signal.reason);
            this.#grpc ??= new module.GrpcCalls(clock, () => this.#dial(CONNECTION_TYPE.grpc));
            return this.#grpc.call(request, signal);
          },
        },
      );
    if (
      isMissing ||
      this.#missingMethods.has(method) ||
      (isConsul(server) && "grpc" in definition)
    ) {
      return callInstead();
    }
    return this.#send(method, definition, args, limits).catch((error: unknown) => {
      if (!isUnknownMethod(error)) throw error;
      if (lacksMethod(error)) this.#missingMethods.add(method);
      return callInstead();
    });
  }

  async #send<A, R>(
    name: string,
    encoding: Encoding<A, R>,
    args: A,
    limits: SendOptions,
  ): Promise<R> {
    const { signal, origin: Origin, onPush, delta } = limits;
    const session = this.#session ?? (await this.#connected(signal));

    this.#seq += 1n;
    const ServiceMethod = wireNameOf(name, encoding, args);
    const Base = delta?.baseId;
    writeRpcRequestHeader(writer.reset(), { Base, Origin, Seq: this.#seq, ServiceMethod });
    encoding.args.codec.write(writer, encoding.args.toWire(args, this.#options.datacenter));

    const stream = this.#idle.take() ?? this.#newStream(session);
    const waitMs = this.#options.waitMaxMs(args);
    const timer =
      waitMs === undefined
        ? undefined
        : afterRunningFor(this.#options.clock, waitMs, () => stream.interrupt(new TimedOut()));
    if (limits.isMovable) this.#movable.add(stream);
    const hasAlternative = this.isDistant && limits.isMovable && !limits.isLastResort;
    if (hasAlternative) this.#withAlternative.add(stream);
    if (this.isDistant) this.#subjects.set(stream, callSubjectOf(name, args));

    try {
      const read = (from: MsgpackReader, { IsDelta }: RpcResponseHeader) => {
        if (!IsDelta) return decodeReply(encoding, from, args);
        if (delta === undefined) throw malformed("unexpected delta");
        const whole = delta.expand(from);
        return whole === undefined ? BASE_EVICTED : decodeReply(encoding, whole, args);
      };
      // The encoded request is passed on directly, because a variable would keep it in memory while
      // a blocking query waits.
      const reply = await stream.call(
        this.#seq,
        writer.finish(rpcMessageArena),
        signal,
        read,
        isWatch(args),
        onPush &&
          ((from) => {
            this.#hasReply = true;
            onPush(from, session);
          }),
      );
      this.#hasReply = true;
      // The peer may have ended the stream right after its reply.
      if (stream.isUsable) this.#idle.put(stream);
      if (reply !== BASE_EVICTED) return reply;
    } finally {
      timer?.[Symbol.dispose]();
      this.#movable.delete(stream);
      this.#subjects.delete(stream);
      if (hasAlternative) this.#withAlternative.delete(stream);
    }

    // Only queries accept a delta, so the call may be repeated.
    return await this.#send(name, encoding, returningEarly(args), { ...limits, delta: undefined });
  }

  #newStream(session: YamuxSession): ClientStream {
    try {
      const { incomplete } = this.#options;
      return new ClientStream(session, incomplete, (stream) => this.#idle.remove(stream));
    } catch (error) {
      throw notSent(error);
    }
  }

  /** Waits for the connection. A caller that aborts does not affect the others. */
  #connected(signal: AbortSignal | undefined): Promise<YamuxSession> {
    return new Promise((resolve, reject) => {
      const abort = (): void => reject(connectError(signal?.reason));
      signal?.addEventListener("abort", abort);
      this.#opened
        .then(resolve, (error: unknown) => reject(notSent(error)))
        .finally(() => signal?.removeEventListener("abort", abort));
    });
  }

  #closeWhenIdle(): void {
    if (this.#closing.signal.aborted) return;
    this.#idleSince = this.#options.clock.now();
    if (this.#idleTimer === undefined) this.#checkIdle();
  }

  /** Closes an idle connection at its time. One timer serves all calls until then. */
  #checkIdle(): void {
    const { clock } = this.#options;
    this.#idleTimer = undefined;
    if (this.#calls > 0) return;
    const leftMs = this.#idleSince + IDLE_CONNECTION_MS - clock.now();
    if (leftMs <= 0) this[Symbol.dispose]();
    else this.#idleTimer = clock.after(Math.ceil(leftMs), () => this.#checkIdle());
  }
}

/** Returns the method of a call, and the service, node or group of keys that the call is about. */
const callSubjectOf = (method: string, args: unknown): string =>
  `${method} ${subjectOfArgs(method, args ?? {})}`;

/**
 * Returns the error for a call that is aborted while it waits for its connection. A timeout becomes
 * a failure that says that nothing was sent. The caller's own abort reason stays as it is.
 */
function connectError(reason: unknown): unknown {
  return outcomeOf(reason) === undefined ? reason : notSent(reason);
}

const IDLE_STREAMS_MAX = 512;
/** The number of idle streams that always stay open, as in Consul. */
const IDLE_STREAMS_MIN = 32;
const TRIM_INTERVAL_MS = 5000;

/**
 * The idle streams of a connection. Opening a stream costs more than a call on it, but open streams
 * use memory on the server. So idle streams are kept for later calls, and closed after they were
 * not needed for a while.
 */
class IdleStreams implements Disposable {
  readonly #clock: Clock;
  /** The most recently used one is last. */
  #streams: ClientStream[] = [];
  /** The smallest number of idle streams since the last trim: these were not needed. */
  #unused = 0;
  #trim: Disposable | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  take(): ClientStream | undefined {
    const stream = this.#streams.pop();
    this.#unused = Math.min(this.#unused, this.#streams.length);
    return stream;
  }

  /** Keeps an idle stream, or ends it if there are too many. */
  put(stream: ClientStream): void {
    if (this.#streams.length >= IDLE_STREAMS_MAX) {
      stream.end();
      return;
    }
    this.#streams.push(stream);
    if (this.#trim === undefined) this.#scheduleTrim();
  }

  /** Removes a closed stream. */
  remove(stream: ClientStream): void {
    const at = this.#streams.indexOf(stream);
    if (at >= 0) this.#streams.splice(at, 1);
  }

  [Symbol.dispose](): void {
    this.#trim?.[Symbol.dispose]();
  }

  #scheduleTrim(): void {
    this.#trim = undefined;
    if (this.#streams.length <= IDLE_STREAMS_MIN) return;
    this.#unused = this.#streams.length;
    this.#trim = this.#clock.after(TRIM_INTERVAL_MS, () => {
      const surplus = Math.min(this.#unused, this.#streams.length - IDLE_STREAMS_MIN);
      for (const stream of this.#streams.splice(0, Math.max(0, surplus))) stream.end();
      this.#scheduleTrim();
    });
  }
}
