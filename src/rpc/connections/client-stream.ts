/** The client side of an RPC stream: sends one call at a time. */
import { runPortion, STEPS_PER_PORTION, type Steps } from "../../collections/index.ts";
import { RollcallError } from "../../errors/index.ts";
import { LimitError } from "../../limits/index.ts";
import { decodeLargeMessage, type MsgpackReader } from "../../encoding/msgpack/index.ts";
import type { ByteStream, StreamEvents } from "../byte-stream.ts";
import { CallFailure, errorOfText, unknownOutcome } from "../call-failure.ts";
import type { IncompleteReplies, IncompleteReply } from "./incomplete-replies.ts";
import { SMALL_REPLY_BYTES } from "./reply-queue.ts";
import {
  PUSH_HEADER,
  rpcResponseReader,
  type RpcMessage,
  type RpcResponseHeader,
} from "../wire/index.ts";

/**
 * The number of elements above which a reply counts as large. `SMALL_REPLY_BYTES` can contain
 * 32,000 empty maps, which need 6 MB when decoded.
 */
const SMALL_REPLY_ELEMENTS = 4096;

/** A larger reply is decoded in portions. This size takes about 40 ms. */
const AT_ONCE_MAX_BYTES = 4 * 1024 * 1024;

/** Reports whether a reply is decoded at once. A short delta can stand for a large reply. */
const isSmall = ({ header, elementCount }: RpcMessage<RpcResponseHeader>, sizeBytes: number) =>
  sizeBytes <= SMALL_REPLY_BYTES && elementCount <= SMALL_REPLY_ELEMENTS && !header.IsDelta;

/** Reads a message that the server sends before the reply. An exception fails the call. */
export type OnPush = (from: MsgpackReader) => void;

/** The result of `PendingCall.read`, if the reply was decoded in portions. */
type Decoded = { readonly value: unknown } | undefined;

interface PendingCall {
  readonly seq: bigint;
  readonly isWatch: boolean;
  readonly onPush: OnPush | undefined;
  readonly read: (from: MsgpackReader, header: RpcResponseHeader) => unknown;
  readonly onReply: (message: RpcMessage<RpcResponseHeader>, decoded: Decoded) => void;
  readonly onError: (error: unknown) => void;
}

export class ClientStream implements StreamEvents {
  receivesPushes = false;
  readonly #stream: ByteStream;
  readonly #onClose: (stream: ClientStream) => void;
  readonly #reader = rpcResponseReader();
  readonly #incomplete: IncompleteReplies;
  #reply: IncompleteReply | undefined;
  #pending: PendingCall | undefined;
  /** Whether `#reply` waits to be decoded. */
  #isReplyComplete = false;
  #isClosed = false;

  /**
   * Opens a new stream in a session.
   *
   * @param onClose called when the stream can no longer be used
   * @throws {RollcallError} `net/dial` if no stream can be opened
   */
  constructor(
    session: { open(events: StreamEvents): ByteStream },
    incomplete: IncompleteReplies,
    onClose: (stream: ClientStream) => void,
  ) {
    this.#onClose = onClose;
    this.#incomplete = incomplete;
    this.#stream = session.open(this);
  }

  /**
   * Sends a request, and returns the decoded reply. After an error the stream is closed.
   *
   * @param request must not be changed afterwards
   * @param isWatch whether a large reply is decoded with the priority `watch`
   * @throws {RollcallError} the server's error; `CallFailure`; the signal's reason
   */
  call<T>(
    seq: bigint,
    request: Uint8Array,
    signal: AbortSignal | undefined,
    read: (from: MsgpackReader, header: RpcResponseHeader) => T,
    isWatch = false,
    onPush?: OnPush,
  ): Promise<T> {
    const replied = new Promise<T>((resolve, reject) => {
      const settle = (): void => {
        this.#pending = undefined;
        this.receivesPushes = false;
        signal?.removeEventListener("abort", abort);
      };
      const onError = (error: unknown): void => {
        settle();
        this.destroy();
        reject(error);
      };
      const abort = (): void => onError(abortError(signal?.reason));

      const onReply = ({ header, body }: RpcMessage<RpcResponseHeader>, decoded: Decoded): void => {
        if (header.Error !== "") {
          settle();
          this.end();
          reject(errorOfText(header.Error));
          return;
        }
        try {
          resolve(decoded === undefined ? read(body, header) : (decoded.value as T));
          settle();
        } catch (error) {
          onError(failureOf(error));
        }
      };

      signal?.addEventListener("abort", abort);
      this.#pending = { seq, isWatch, onPush, read, onReply, onError };
    });

    // The request is written outside of the closures above, because a closure that refers to it
    // would keep it in memory until the reply arrives.
    this.#stream.write(request);
    return replied;
  }

  /**
   * Fails the call in progress, unless its reply has begun to arrive. A pushed message does not end
   * a call.
   */
  interrupt(reason: unknown): void {
    if (this.#reply === undefined || this.#pending?.onPush !== undefined) {
      this.#pending?.onError(unknownOutcome(reason));
    }
  }

  /** Whether a part of the reply has arrived, and the rest is still on its way. */
  get isReceiving(): boolean {
    return this.#reply !== undefined && !this.#isReplyComplete;
  }

  /** Whether another call may be sent. */
  get isUsable(): boolean {
    return !this.#isClosed;
  }

  /** Ends the stream. The peer ends its side in response. */
  end(): void {
    this.#stream.end();
    this.#close();
  }

  destroy(): void {
    this.#stream.destroy();
    this.#close();
  }

  #close(): void {
    this.#isClosed = true;
    this.#endReply();
    this.#onClose(this);
  }

  data(bytes: Uint8Array): void {
    try {
      if (this.#isReplyComplete) throw unexpectedReply();
      this.#reader.add(bytes);
      let message = this.#reader.take();
      let newBytes = bytes.length;
      while (message?.header.Seq === PUSH_HEADER.Seq && this.#pending?.onPush !== undefined) {
        this.#stream.release(newBytes + this.#endReply());
        newBytes = 0;
        this.receivesPushes = true;
        this.#pending.onPush(message.body);
        message = this.#reader.take();
        if (message === undefined) return;
      }
      const sizeBytes = newBytes + (this.#reply?.sizeBytes ?? 0);
      if (message !== undefined && isSmall(message, sizeBytes)) {
        this.#decode(message, newBytes);
        return;
      }
      const reply = (this.#reply ??= {
        sizeBytes: 0,
        unreleasedBytes: 0,
        release: (count) => this.#stream.release(count),
        fail: (error) => this.fail(error),
      });
      if (this.#incomplete.add(reply, newBytes) && message !== undefined) {
        this.#isReplyComplete = true;
        const steps = this.#decodeInSteps(message);
        this.#incomplete.complete(
          reply,
          () => !runPortion(steps, STEPS_PER_PORTION),
          this.#pending?.isWatch,
        );
      }
    } catch (error) {
      this.fail(error);
    }
  }

  *#decodeInSteps(message: RpcMessage<RpcResponseHeader>): Steps {
    const { header, body } = message;
    const read = this.#pending?.read;
    const isLarge = body.bytes.length > AT_ONCE_MAX_BYTES && header.Error === "" && !header.IsDelta;
    if (read === undefined || !isLarge) return this.#decode(message, 0);

    try {
      const value = yield* decodeLargeMessage(body, (from) => read(from, header));
      this.#decode(message, 0, { value });
    } catch (error) {
      this.fail(error);
    }
  }

  /**
   * Decodes a complete reply, and settles the call that waits for it.
   *
   * @param uncountedBytes received bytes that are not part of `#reply`
   */
  #decode(message: RpcMessage<RpcResponseHeader>, uncountedBytes: number, decoded?: Decoded): void {
    this.#isReplyComplete = false;
    this.#stream.release(uncountedBytes + this.#endReply());
    try {
      if (message.header.Seq !== this.#pending?.seq) throw unexpectedReply();
      this.#pending.onReply(message, decoded);
      if (this.#reader.take() !== undefined) throw unexpectedReply();
    } catch (error) {
      this.fail(error);
    }
  }

  /**
   * Stops tracking the reply that is being received. Returns the number of its bytes that were not
   * released yet.
   */
  #endReply(): number {
    const reply = this.#reply;
    if (reply === undefined) return 0;
    this.#incomplete.remove(reply);
    this.#reply = undefined;
    return reply.unreleasedBytes;
  }

  ended(): void {
    if (this.#pending === undefined) this.end();
    else this.fail(new RollcallError("net/dial", "EOF"));
  }

  /** Does nothing, because the session sends the rest of a request by itself. */
  drained(): void {
    return undefined;
  }

  closed(error: Error | undefined): void {
    if (this.#pending === undefined) this.destroy();
    else this.fail(error ?? new RollcallError("net/dial", "stream closed"));
  }

  /** Closes the stream, and fails the call in progress. */
  fail(error: unknown): void {
    if (this.#pending === undefined) this.destroy();
    else this.#pending.onError(failureOf(error));
  }
}

/**
 * Returns the error for a reply that could not be read. One that is too large is no failure of this
 * server, because another server would send the same.
 */
const failureOf = (error: unknown): RollcallError =>
  error instanceof LimitError ? error : unknownOutcome(error);

const unexpectedReply = (): RollcallError =>
  new RollcallError("wire/malformed", "unexpected reply");

function abortError(reason: unknown): unknown {
  return reason instanceof CallFailure ? unknownOutcome(reason) : reason;
}
