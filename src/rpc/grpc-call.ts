/** Calls the gRPC methods of a Consul server, on one further connection to its port 8300. */
import type { Duplex } from "node:stream";
import { GrpcChannel, GrpcError, TransportError } from "../grpc/index.ts";
import { LIMITS } from "../limits/index.ts";
import type { Clock } from "../platform/index.ts";
import { errorOfText, notSent, unknownOutcome } from "./call-failure.ts";
import { CONNECTION_TYPE, prefaceOf, TOKEN_METADATA } from "./connections/connection-dispatcher.ts";
import type { GrpcReply, GrpcRequest } from "./methods/method.ts";

/** Matches a token that fits into an HTTP/2 header. */
const TOKEN = /^[ -~]{0,4096}$/;

export class GrpcCalls implements Disposable {
  readonly #clock: Clock;
  readonly #dial: () => Promise<Duplex>;
  #opening: Promise<GrpcChannel> | undefined;
  #channel: GrpcChannel | undefined;
  #isClosed = false;

  /**
   * Creates a caller that connects at its first call.
   *
   * @param dial connects to the server, within a timeout
   */
  constructor(clock: Clock, dial: () => Promise<Duplex>) {
    this.#clock = clock;
    this.#dial = dial;
  }

  /**
   * Calls a gRPC method with one request and one reply.
   *
   * @throws {RollcallError} the server's error; `CallFailure` if there is no reply; the signal's
   *   reason
   */
  async call(request: GrpcRequest, signal: AbortSignal | undefined): Promise<GrpcReply> {
    const { path, message, token } = request;
    if (!TOKEN.test(token)) throw errorOfText("ACL not found");
    const channel = this.#channel?.isUsable
      ? this.#channel
      : await (this.#opening ??= this.#open().finally(() => (this.#opening = undefined)));
    const metadata = { ...request.metadata, [TOKEN_METADATA]: token };
    try {
      return await channel.unary({ path, metadata }, message, signal);
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error;
      const isUnknown = error instanceof TransportError || error.status === "unavailable";
      throw isUnknown ? unknownOutcome(error) : errorOfText(error.description);
    }
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#channel?.[Symbol.dispose]();
  }

  async #open(): Promise<GrpcChannel> {
    const stream = await this.#dial().catch((error: unknown) => Promise.reject(notSent(error)));
    if (this.#isClosed) {
      stream.destroy();
      throw notSent("session shutdown");
    }
    stream.write(prefaceOf(stream, CONNECTION_TYPE.grpc));
    const options = { authority: "consul", messageMaxBytes: LIMITS.reply_size.value };
    return (this.#channel = new GrpcChannel(stream, { ...options, clock: this.#clock }));
  }
}
