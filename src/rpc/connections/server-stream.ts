/**
 * The server side of an RPC stream (Go's net/rpc): handles one call after the other. The next
 * request is decoded once the last reply was sent, so that a stream buffers at most one reply. The
 * same applies to the messages that a feed pushes before its reply.
 */
import { messageOf, RollcallError } from "../../errors/index.ts";
import { MILLISECOND } from "../../encoding/go/index.ts";
import {
  type LimitLog,
  type Account,
  type MemoryBudget,
  type StreamMemory,
} from "../../limits/index.ts";
import {
  codecOf,
  duration,
  int64,
  malformed,
  MsgpackWriter,
  struct,
} from "../../encoding/msgpack/index.ts";
import type { Job, Logger, Scheduler } from "../../platform/index.ts";
import { replyTextOf } from "../call-failure.ts";
import { subjectOfArgs, useOfRpc, type CallRecorder } from "../top/index.ts";
import type { ByteStream, StreamEvents } from "../byte-stream.ts";
import type { DeltaEncoder } from "../deltas/reply-deltas.ts";
import { NO_REPLY } from "../methods/method.ts";
import { isWatch } from "../methods/query.ts";
import {
  decodeCall,
  findServerCodec,
  serverCodecOf,
  type DecodedCall,
  type MethodScope,
  type WriteReply,
} from "../methods/server-codecs.ts";
import type { PushStream } from "../methods/server-hooks.ts";
import { servicesReturnedBy, callerOf, type RpcHandlers } from "../methods/table.ts";
import { AT_ONCE_MAX_BYTES, encodeLargeReply, hasManyLargeReplies } from "./large-replies.ts";
import { SMALL_REPLY_BYTES, type ReplyQueue } from "./reply-queue.ts";
import {
  rpcMessageArena,
  rpcRequestReader,
  writeRpcResponseHeader,
  type RpcMessage,
  type RpcRequestHeader,
} from "../wire/index.ts";

/**
 * The size up to which a request is read before its method is checked. Only a call of a known
 * method can be larger, and no call of a client without a certificate.
 */
const UNIDENTIFIED_BYTES_MAX = 65_536;
/**
 * The number of bytes that are decoded to look at the header of the next request. Reading a header
 * of this size takes no noticeable time.
 */
const USUAL_HEADER_BYTES = 256;
/**
 * The number of bytes that are decoded for a first look at a request. They include the arguments of
 * a usual query.
 */
const PEEKED_BYTES = 2048;
/** The most memory that one decoded element needs, which is that of an empty map. */
const ELEMENT_BYTES = 256;
/**
 * The estimated memory of an idle stream. The server adds it to the account of the connection, and
 * the stream removes it when it closes.
 */
export const STREAM_BYTES = 1024;
/**
 * The estimated memory of a call in progress, such as a blocking query. A waiting or incomplete
 * request counts at least as much, because it is part of a larger buffer.
 */
const CALL_BYTES = 4096;
/** The encoded arguments of a usual call, which `CALL_BYTES` includes. */
const USUAL_CALL_BYTES = 1024;
const USUAL_CALL_ELEMENTS = 64;
const SMALL_ARGUMENT_BYTES = 16_384;
/**
 * How many further copies of a call's texts count as its memory, because cache keys repeat the
 * texts of a query. It applies only up to `SMALL_ARGUMENT_BYTES`, because larger arguments usually
 * belong to writes.
 */
const TEXT_COPIES = 3;

/** Skips the other arguments of a query. */
const waitCodec = codecOf(struct({ MinQueryIndex: int64, MaxQueryTime: duration }));

/**
 * The header under which pushed messages count as replies in `top`. Only `Health.Feed` has such
 * messages.
 */
const FEED_HEADER: RpcRequestHeader = { Seq: 0n, ServiceMethod: "Health.Feed" };

/** The text for an error without a message, because an empty error text means success. */
const NO_TEXT = "unknown error";

const NEEDS_PORTIONS = new Error("the reply is too large to be encoded at once");
/** The writer for all but large replies. They share one, because its buffer has already grown. */
const writer = new MsgpackWriter({
  maxBytes: AT_ONCE_MAX_BYTES,
  tooLarge: () => NEEDS_PORTIONS,
  trustsEstimates: true,
});
/** An error can repeat a text of its request, which limits its size. */
const errorWriter = new MsgpackWriter();
/**
 * A writer that accepts only small replies. Encoding a reply with it shows whether the reply is
 * small enough to overtake large ones.
 */
const smallWriter = new MsgpackWriter({ maxBytes: SMALL_REPLY_BYTES });

/**
 * A pool of unused AbortControllers, since creating one costs more than a call. They belong to no
 * stream, because an idle stream with a controller would use twice the memory.
 */
const controllers: AbortController[] = [];
const CONTROLLERS_MAX = 256;

export interface ServerStreamOptions {
  readonly logger: Logger;
  readonly limitLog: LimitLog;
  readonly handlers: RpcHandlers;
  /** Shortens the replies to the callers that accept a delta. Absent: all replies are whole. */
  readonly deltas?: DeltaEncoder | undefined;
  readonly scope: MethodScope;
  readonly scheduler: Scheduler;
  readonly budget: MemoryBudget;
  /** The IP address of the client. */
  readonly from: string;
  /**
   * Whether the client may be a server of this datacenter. False if its certificate shows that it
   * is not.
   */
  readonly canBeServer: boolean;
  /** The memory accounts of the stream's connection. */
  readonly memory: StreamMemory;
  readonly replies: ReplyQueue;
  readonly onRequest: () => void;
}

export class ServerStream implements StreamEvents, PushStream {
  readonly #stream: ByteStream;
  readonly #options: ServerStreamOptions;
  #reader = rpcRequestReader();
  /** The number of received bytes that flow control has not released to the peer yet. */
  #unreleasedBytes = 0;
  /** Size of the last reply, until it is sent. */
  #replyBytes = 0;
  /**
   * The buffer of a large reply until it is sent, or its result until it is encoded. The
   * connection's account holds it.
   */
  #held: object | undefined;
  /** The part of the current call that counts for the connection. */
  #callBytes = 0;
  #reportedBytes = 0;
  /** The part of `#replyBytes` that was reported to `ReplyQueue`. */
  #reportedReplyBytes = 0;
  /** Aborts the current call; undefined if there is none. */
  #aborting: AbortController | undefined;
  /** The arguments of the current call, until its reply is written. */
  #args: unknown;
  #abortJob: Job | undefined;
  /** Continues the stream, while `ReplyQueue` delays it. */
  #delayed: (() => void) | undefined;
  /** Continues the current call, once the message that it has pushed is sent. */
  #afterPush: (() => void) | undefined;
  /**
   * Starts the next request while it waits in the scheduler. Afterward, it tells in which queue the
   * current call has waited.
   */
  #startJob: Job | undefined;
  /** Writes the reply with its header, until that is encoded in portions. */
  #largeReply: WriteReply | undefined;
  #peerHasEnded = false;
  /** Whether the stream handles no further requests. */
  #isStopped = false;
  /**
   * Whether both sides of the stream are closed. Until then, the stream and its last reply count as
   * memory, because a client can keep its side of a stopped stream open.
   */
  #isClosed = false;

  constructor(stream: ByteStream, options: ServerStreamOptions) {
    this.#stream = stream;
    this.#options = options;
  }

  data(bytes: Uint8Array): void {
    if (this.#isStopped) {
      this.#stream.release(bytes.length);
      return;
    }
    this.#reader.add(bytes);
    this.#unreleasedBytes += bytes.length;
    this.#next();
    this.#reportMemory();
  }

  /**
   * Handles the end of the client's side. Its blocking query is aborted, because such a client no
   * longer waits for the result.
   */
  ended(): void {
    this.#peerHasEnded = true;
    this.#abort();
    this.#next();
  }

  drained(): void {
    if (this.#replyBytes > 0) this.#releaseHeld();
    this.#replyBytes = 0;
    const afterPush = this.#afterPush;
    this.#afterPush = undefined;
    afterPush?.();
    this.#next();
    this.#reportMemory();
  }

  hasRoom(retry: () => void): boolean {
    const { replies } = this.#options;
    if (this.#isStopped || this.#delayed !== undefined) return false;
    if (this.#replyBytes > 0) this.#afterPush = retry;
    else if (replies.hasRoom) return true;
    else {
      this.#delayed = () => {
        this.#delayed = undefined;
        retry();
      };
      replies.wait(this.#delayed);
    }
    return false;
  }

  push(message: Uint8Array): void {
    this.#send(FEED_HEADER, message, false);
    this.#reportMemory();
  }

  closed(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#options.memory.add(-STREAM_BYTES);
    this.#releaseHeld();
    this.#stop();
    this.#reportMemory();
  }

  /**
   * Handles requests until it must wait for a handler, for the client, for more data, or for the
   * scheduler.
   *
   * @param isScheduled whether the scheduler has started the first request
   */
  #next(isScheduled = false): void {
    for (; !this.#isStopped && !this.#isWaiting && this.#replyBytes === 0; isScheduled = false) {
      if (
        !isScheduled &&
        this.#reader.lengthBytes > 0 &&
        !this.#options.scheduler.mayStart("normal")
      ) {
        this.#schedule();
        break;
      }
      const message = this.#takeRequest();
      if (message === undefined) break;
      this.#start(message);
    }
    const isIdle = !this.#isWaiting && this.#replyBytes === 0;
    if (this.#peerHasEnded && isIdle && !this.#isStopped) this.#end();
  }

  #schedule(): void {
    const run = (): void => {
      this.#next(true);
      if (this.#peerHasEnded) this.#abort();
      this.#reportMemory();
    };
    const { scheduler, from } = this.#options;
    const method = this.#nextHeader()?.ServiceMethod ?? "";
    const { priority = "normal", kind } = findServerCodec(method) ?? {};
    this.#startJob =
      priority === "normal" && kind === "query" && this.#isWatchNext()
        ? { priority: "watch", kind: "next queries", client: `${from} ${method}`, run }
        : { priority, kind: method, client: from, run };
    scheduler.add(this.#startJob);
  }

  /**
   * Reports whether the next request in the buffer is a blocking query. Returns false for a request
   * that is large, incomplete or invalid.
   */
  #isWatchNext(): boolean {
    try {
      const wait = this.#reader.peek(PEEKED_BYTES, (_, body) => waitCodec.read(body));
      if (wait === undefined) return false;
      const { MinQueryIndex, MaxQueryTime } = wait;
      return isWatch({ MinQueryIndex, MaxQueryTimeMs: MaxQueryTime / MILLISECOND });
    } catch {
      // `#start` reports the error.
      return false;
    }
  }

  /**
   * Returns the header of the next request in the buffer, without consuming it. Returns undefined
   * for an unknown method, and for a header that is incomplete or invalid.
   */
  #nextHeader(): RpcRequestHeader | undefined {
    try {
      const header = this.#reader.peekHeader(USUAL_HEADER_BYTES);
      return findServerCodec(header?.ServiceMethod ?? "") === undefined ? undefined : header;
    } catch {
      // `#takeRequest` reports the error.
      return undefined;
    }
  }

  /** Whether the next request has to wait for the current one, or for the scheduler. */
  get #isWaiting(): boolean {
    return (
      (this.#aborting ?? this.#delayed ?? this.#largeReply ?? this.#startJob?.queue) !== undefined
    );
  }

  #takeRequest(): RpcMessage<RpcRequestHeader> | undefined {
    try {
      const message = this.#reader.take();
      if (message !== undefined) this.#options.onRequest();
      else if (this.#reader.lengthBytes > UNIDENTIFIED_BYTES_MAX) this.#checkMethod();
      // The client may send the rest of an incomplete request, but not many more requests.
      if (message !== undefined) this.#release(this.#reader.lengthBytes);
      else if (this.#reader.isWaiting) this.#release();
      return message;
    } catch (error) {
      this.#options.logger.debug("RPC stream closed", { error: messageOf(error) });
      this.#options.limitLog.report(error, this.#options.from);
      const header = this.#nextHeader();
      // Without a reply, the client would have to assume that its write may have taken effect.
      if (header !== undefined) {
        this.#write(header, `rpc: cannot read request: ${messageOf(error)}`, nothing);
      }
      this.closed();
      this.#stream.destroy();
      return undefined;
    }
  }

  /**
   * Checks the method of a large request before the rest of it is received.
   *
   * @throws {RollcallError} if the incomplete request is not a call of a known method, or is too
   *   large for a new client
   */
  #checkMethod(): void {
    const header = this.#reader.peekHeader();
    if (header === undefined) throw malformed("header too large");
    if (this.#options.scope === "new-client") throw malformed("request too large");
    serverCodecOf(header.ServiceMethod, this.#options.scope);
  }

  /**
   * Lets the peer send more, in place of the bytes that were consumed.
   *
   * @param keptBytes stay unreleased
   */
  #release(keptBytes = 0): void {
    const bytes = this.#unreleasedBytes - keptBytes;
    if (bytes <= 0) return;
    this.#unreleasedBytes = keptBytes;
    this.#stream.release(bytes);
  }

  #start({ header, body }: RpcMessage<RpcRequestHeader>): void {
    const { handlers, scope, memory, budget, from } = this.#options;
    const { elementsLeft } = body;
    const origin = this.#originOf(header);
    const source = origin ?? from;

    let decoded: DecodedCall;
    try {
      const codec = serverCodecOf(header.ServiceMethod, scope);
      decoded = decodeCall(codec, body);
      this.#args = decoded.args;
      const caller = callerOf(decoded.args, source);
      const refusal = handlers.refusalOf?.(header.ServiceMethod, codec.rate, caller);
      if (refusal !== undefined) decoded = () => Promise.reject(refusal);
    } catch (error) {
      this.#options.limitLog.report(error, this.#options.from);
      this.#refuse(header, messageOf(error));
      return;
    }

    // The request is decoded, so its received bytes no longer count as memory.
    this.#reportMemory();
    const argumentBytes = estimateArgumentBytes(body.offset, elementsLeft - body.elementsLeft);
    // Large arguments get a memory account of their own, which lasts until the handler ends. A
    // handler can keep them after the stream has closed, because not all of its waits can be
    // aborted.
    const own = argumentBytes > SMALL_ARGUMENT_BYTES ? budget.open("requests", from) : undefined;
    const callBytes = CALL_BYTES + (own === undefined ? argumentBytes : 0);
    if (own?.grow(argumentBytes) === false || !memory.requests.grow(callBytes)) {
      own?.[Symbol.dispose]();
      this.#refuse(header, memory.requests.exceeded().message);
      return;
    }
    this.#callBytes = callBytes;
    this.#reportedBytes += callBytes;

    this.#aborting = controllers.pop() ?? new AbortController();
    // Record the call for `rollcall usage`. A forwarded call is recorded here too, because the
    // forwarding server may not have its token or its key yet. If the call comes from the API of
    // that server, it is recorded without a source, because only that server knows the caller.
    const usage = handlers.recorder?.usage;
    const method = header.ServiceMethod;
    const use =
      usage &&
      useOfRpc(
        method,
        servicesReturnedBy(method),
        this.#args,
        origin === from ? undefined : source,
      );
    if (use) usage.start(use);
    const handled = decoded(handlers, this.#aborting.signal, source, this);
    (own === undefined ? handled : disposeAfter(handled, own)).then(
      (write) => {
        if (use) usage.end(use);
        this.#reply(header, "", write);
      },
      (error: unknown) => {
        if (use) {
          usage.end(use, error instanceof RollcallError && error.code === "request/forbidden");
        }
        this.#fail(header, error);
      },
    );
  }

  /**
   * Returns the origin that a forwarded request names. Returns undefined unless the call comes from
   * a server. The address alone is weak proof, because any member can announce a server in gossip.
   */
  #originOf({ Origin }: RpcRequestHeader): string | undefined {
    const { handlers, from, canBeServer } = this.#options;
    return Origin !== undefined && canBeServer && handlers.isServerAddress?.(from)
      ? Origin
      : undefined;
  }

  #fail(header: RpcRequestHeader, error: unknown): void {
    this.#options.limitLog.report(error, this.#options.from);
    const isExpected = error instanceof RollcallError && error.code !== "disk/failed";
    if (!isExpected && !this.#isStopped && !this.#peerHasEnded) {
      this.#options.logger.error("RPC call failed", {
        method: header.ServiceMethod,
        error: error instanceof Error ? (error.stack ?? error.message) : String(error),
      });
    }
    this.#reply(header, replyTextOf(error) || NO_TEXT, nothing);
  }

  #reply(header: RpcRequestHeader, error: string, write: WriteReply): void {
    const { replies } = this.#options;
    // The call can have pushed a message that is still unsent, or wait for room for the next one.
    if (this.#delayed !== undefined) replies.remove(this.#delayed);
    if (this.#replyBytes > 0 && !this.#isStopped) {
      this.#afterPush = () => this.#reply(header, error, write);
      return;
    }
    if (
      this.#isStopped ||
      replies.hasRoom ||
      (replies.hasRoomForSmall && isSmall(header, error, write))
    ) {
      this.#sendReply(header, error, write);
      return;
    }
    if (!this.#holdResult(write)) {
      this.#reply(header, this.#options.memory.replies.exceeded().message, nothing);
      return;
    }
    this.#delayed = () => this.#sendReply(header, error, write);
    replies.wait(this.#delayed);
  }

  /** Accounts for a result itself, so that replies with the same cached result count it once. */
  #holdResult({ reply }: WriteReply): boolean {
    const result = (reply as { readonly value?: unknown } | undefined)?.value ?? reply;
    return typeof result !== "object" || result === null || this.#hold(result);
  }

  #hold(value: object, sizeBytes?: number): boolean {
    const fits = this.#options.memory.replies.hold(value, sizeBytes);
    if (fits) this.#held = value;
    return fits;
  }

  #releaseHeld(): void {
    if (this.#held !== undefined) this.#options.memory.replies.release(this.#held);
    this.#held = undefined;
  }

  #sendReply(header: RpcRequestHeader, error: string, write: WriteReply): void {
    this.#delayed = undefined;
    this.#releaseHeld();
    const finished = this.#aborting;
    this.#aborting = undefined;
    // The next call may get the same controller, so a pending abort of this call must not run.
    if (this.#abortJob !== undefined) this.#options.scheduler.delete(this.#abortJob);
    this.#abortJob = undefined;
    this.#startJob = undefined;
    this.#callBytes = 0;
    if (this.#isStopped) return this.#reportMemory();
    if (finished?.signal.aborted === false && controllers.length < CONTROLLERS_MAX) {
      controllers.push(finished);
    }
    try {
      this.#write(header, error, write);
    } catch (failure) {
      if (failure === NEEDS_PORTIONS) this.#sendInPortions(header, write);
      else this.#writeFailure(header, failure);
    }
    this.#next();
    this.#reportMemory();
  }

  #writeFailure(header: RpcRequestHeader, failure: unknown): void {
    this.#options.limitLog.report(failure, this.#options.from);
    this.#write(header, messageOf(failure) || NO_TEXT, nothing);
  }

  #sendInPortions(header: RpcRequestHeader, write: WriteReply): void {
    const { scheduler, memory } = this.#options;
    writer.reset();
    if (hasManyLargeReplies(scheduler) && !this.#holdResult(write)) {
      return this.#writeFailure(header, memory.replies.exceeded());
    }

    const { Seq, ServiceMethod } = header;
    this.#largeReply = (into) => {
      writeRpcResponseHeader(into, { Error: "", Seq, ServiceMethod });
      write(into);
    };
    void this.#sendLargeReply(header);
  }

  async #sendLargeReply(header: RpcRequestHeader): Promise<void> {
    try {
      const encoding = encodeLargeReply(this.#options.scheduler, () => this.#largeReply);
      const bytes = await encoding.finally(() => this.#releaseHeld());
      if (!this.#isStopped) this.#send(header, bytes, false);
    } catch (failure) {
      if (!this.#isStopped) this.#writeFailure(header, failure);
    }
    this.#largeReply = undefined;
    this.#next();
    this.#reportMemory();
  }

  /**
   * Responds with an error, and closes the stream, because the end of an unreadable request is
   * unknown.
   */
  #refuse(header: RpcRequestHeader, error: string): void {
    this.#write(header, error, nothing);
    this.#end();
  }

  #write(header: RpcRequestHeader, error: string, write: (into: MsgpackWriter) => void): void {
    const { Seq, ServiceMethod, Base } = header;
    const { deltas } = this.#options;
    const into = error === "" ? writer : errorWriter;
    writeRpcResponseHeader(into.reset(), { Error: error, Seq, ServiceMethod });
    const headerBytes = into.lengthBytes;
    write(into);

    if (Base !== undefined && deltas?.accepts(into.lengthBytes - headerBytes)) {
      const reply = into.copyFrom(headerBytes);
      writeRpcResponseHeader(into.reset(), { Error: error, IsDelta: true, Seq, ServiceMethod });
      deltas.write(into, reply, Base);
    }
    this.#send(header, into.finish(rpcMessageArena), error !== "");
  }

  /**
   * Writes an encoded reply to the stream, and accounts for its memory.
   *
   * @throws {LimitError} if a large message does not fit into the pool `replies`
   */
  #send(header: RpcRequestHeader, bytes: Uint8Array, isError: boolean): void {
    // Until it is sent, a reply keeps the whole buffer that it is part of in memory.
    const { byteLength } = bytes.buffer;
    if (bytes.length > SMALL_REPLY_BYTES && !isError && !this.#hold(bytes, byteLength)) {
      throw this.#options.memory.replies.exceeded();
    }
    const { recorder } = this.#options.handlers;
    if (recorder?.isRecording) this.#count(recorder, header, isError, bytes.length);
    if (header !== FEED_HEADER) this.#args = undefined;
    if (this.#stream.write(bytes)) this.#releaseHeld();
    else this.#replyBytes = byteLength;
  }

  #count(recorder: CallRecorder, header: RpcRequestHeader, hasFailed: boolean, sizeBytes: number) {
    const args = this.#args ?? {};
    recorder.count({
      via: this.#originOf(header) === undefined ? "agent" : "server",
      ...callerOf(args, this.#options.from),
      method: header.ServiceMethod,
      subject: subjectOfArgs(header.ServiceMethod, args),
      isBlocking:
        header === FEED_HEADER ||
        (typeof args === "object" && "MinQueryIndex" in args && args.MinQueryIndex !== 0),
      hasFailed,
      sizeBytes,
    });
  }

  #end(): void {
    this.#stop();
    this.#stream.end();
  }

  #stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#largeReply = undefined;
    this.#args = undefined;
    this.#reader = rpcRequestReader();
    if (this.#delayed !== undefined) this.#options.replies.remove(this.#delayed);
    if (this.#startJob !== undefined) this.#options.scheduler.delete(this.#startJob);
    this.#reportMemory();
    // Further data is released at once, so that the client is not blocked.
    this.#release();
    this.#abort();
  }

  /**
   * Aborts the running call. This happens in a scheduled job, because clients can close a hundred
   * thousand streams at once. The job waits in the same queue as the call did, so that a client
   * cannot start calls faster than they are aborted.
   */
  #abort(): void {
    const aborting = this.#aborting;
    if (aborting === undefined || this.#abortJob !== undefined) return;
    const { priority = "normal", kind = "", client = this.#options.from } = this.#startJob ?? {};
    const run = (): void => aborting.abort(new RollcallError("request/aborted"));
    this.#abortJob = { priority, kind, client, run };
    this.#options.scheduler.add(this.#abortJob);
  }

  #reportMemory(): void {
    const { lengthBytes, bufferBytes } = this.#reader;
    const requestBytes = lengthBytes > 0 ? Math.max(bufferBytes, CALL_BYTES) : bufferBytes;
    const smallReplyBytes = this.#held === undefined ? this.#replyBytes : 0;
    const bytes = this.#isClosed ? 0 : requestBytes + this.#callBytes + smallReplyBytes;
    const more = bytes - this.#reportedBytes;
    this.#reportedBytes = bytes;
    // A reply counts as unsent during its encoding, so a connection has one large reply at a time.
    const unsentBytes = this.#largeReply === undefined ? this.#replyBytes : AT_ONCE_MAX_BYTES;
    const replyBytes = this.#isClosed ? 0 : unsentBytes;
    const previousReplyBytes = this.#reportedReplyBytes;
    this.#reportedReplyBytes = replyBytes;
    this.#options.memory.add(more);
    this.#options.replies.update(previousReplyBytes, replyBytes);
  }
}

/** Returns the memory of decoded arguments, beyond that of usual ones. */
function estimateArgumentBytes(encodedBytes: number, elementCount: number): number {
  const textBytes = Math.max(0, encodedBytes - USUAL_CALL_BYTES);
  const elementBytes = Math.max(0, elementCount - USUAL_CALL_ELEMENTS) * ELEMENT_BYTES;
  return textBytes + TEXT_COPIES * Math.min(textBytes, SMALL_ARGUMENT_BYTES) + elementBytes;
}

const disposeAfter = <T>(handled: Promise<T>, account: Account): Promise<T> =>
  handled.finally(() => account[Symbol.dispose]());

function isSmall(
  { Seq, ServiceMethod }: RpcRequestHeader,
  error: string,
  write: (into: MsgpackWriter) => void,
): boolean {
  try {
    writeRpcResponseHeader(smallWriter.reset(), { Error: error, Seq, ServiceMethod });
    write(smallWriter);
    return true;
  } catch {
    return false;
  }
}

function nothing(into: MsgpackWriter): void {
  NO_REPLY.codec.write(into, {});
}
