/**
 * The server that Envoys get their configuration from ("Aggregated Discovery Service" in Envoy's documentation). Each has one
 * call, which lasts as long as the Envoy runs.
 */
import { messageOf, refused } from "../../errors/index.ts";
import {
  GrpcServer,
  toFrames,
  type Call,
  type CallHandler,
  type Status,
} from "../../grpc/index.ts";
import { HASHED_CHARS_MAX } from "../../model/index.ts";
import {
  clientOfToken,
  EventLoopQueue,
  type Clock,
  type Job,
  type Logger,
} from "../../platform/index.ts";
import { DeltaStream, type DeltaRequest, type ResourceSet } from "./delta-stream.ts";
import { decodeMessage, DELTA_CALLER, DELTA_REQUEST, encodeDecoded } from "./messages.ts";

const SERVICE = "envoy.service.discovery.v3";
const METHOD = `/${SERVICE}.AggregatedDiscoveryService/DeltaAggregatedResources`;
const TOKEN_HEADER = "x-consul-token";
/** The first message of an Envoy lists its extensions and resources. This is the default limit of gRPC. */
const MESSAGE_MAX_BYTES = 4 * 1024 * 1024;
const CALLS_PER_CONNECTION = 4;
/** Limit of the requests of one call that wait, for the check of its token or in the queue. */
const WAITING_MAX_BYTES = 12 * 1024 * 1024;
/** The memory of a waiting request, besides its bytes. */
const REQUEST_BYTES = 256;

/** Limit of the `sizeChars` of all streams together. */
const STREAMS_MAX_CHARS = 128 * 1024 * 1024;

export interface ProxySubscriber {
  /** Called when the proxy is registered, and the token allows to configure it. */
  accept(): void;
  update(resources: ResourceSet): void;
  /** Ends the subscription. */
  refuse(status: Status, message: string): void;
}

export interface ProxySource {
  /** Passes the resources of a proxy to the subscriber, and again after each change. */
  subscribe(
    proxy: { readonly id: string; readonly token: string },
    subscriber: ProxySubscriber,
  ): Disposable;
}

export interface AdsServerOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly source: ProxySource;
}

export function createAdsServer(options: AdsServerOptions): GrpcServer {
  const { clock } = options;
  const queue = new EventLoopQueue(clock, "pause after slow jobs");
  const context = { ...options, sizes: new StreamSizes(), waitingSizes: new StreamSizes(), queue };
  return new GrpcServer({
    clock,
    start: (call) => startCall(context, call),
    messageMaxBytes: MESSAGE_MAX_BYTES,
    callsMax: CALLS_PER_CONNECTION,
  });
}

interface CallContext extends AdsServerOptions {
  readonly sizes: StreamSizes;
  /** Separate from `sizes`, so that callers without a token cannot displace the streams of proxies. */
  readonly waitingSizes: StreamSizes;
  /** Decodes requests and creates responses. One can have megabytes, and thousands of calls can need one in the same instant. */
  readonly queue: EventLoopQueue;
}

/** Ends the largest calls while all together are too large. */
export class StreamSizes {
  readonly #sizes = new Map<Pick<Call, "end">, number>();
  #totalChars = 0;

  /** @param sizeChars 0 after the end of the call */
  set(call: Pick<Call, "end">, sizeChars: number): void {
    this.#totalChars += sizeChars - (this.#sizes.get(call) ?? 0);
    if (sizeChars === 0) this.#sizes.delete(call);
    else this.#sizes.set(call, sizeChars);
    if (this.#totalChars <= STREAMS_MAX_CHARS) return;
    const [largest] = [...this.#sizes].reduce((a, b) => (b[1] > a[1] ? b : a));
    this.set(largest, 0);
    largest.end("resourceExhausted", "the proxies of this agent request too many resources");
  }
}

export function startCall(context: CallContext, call: Call): CallHandler {
  if (call.method === METHOD) return new AdsCall(context, call);
  call.end("unimplemented", `unknown method ${call.method}; use incremental ADS (DELTA_GRPC)`);
  return { receive: () => {}, ended: () => {}, closed: () => {} };
}

/** The call of one Envoy. Until its token is accepted, only the ID of the proxy is decoded. */
class AdsCall implements CallHandler, ProxySubscriber {
  readonly #context: CallContext;
  readonly #call: Call;
  readonly #stream = new DeltaStream();
  readonly #job: Job;
  readonly #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  #state: "new" | "accepted" | "ended" = "new";
  #proxyId = "";
  #subscription: Disposable | undefined;

  constructor(context: CallContext, call: Call) {
    this.#context = context;
    this.#call = call;
    const run = (): void => this.#endOnError(() => this.#respond());
    this.#job = { client: clientOfToken(call.header(TOKEN_HEADER)), run };
  }

  receive(bytes: Uint8Array): void {
    // The bytes can be a small part of a large buffer.
    this.#waiting.push(Buffer.from(new Uint8Array(bytes).buffer));
    this.#waitingBytes += REQUEST_BYTES + bytes.length;
    if (this.#waitingBytes > WAITING_MAX_BYTES) {
      this.end("resourceExhausted", "too many waiting requests");
    } else if (this.#subscription === undefined) this.#endOnError(() => this.#subscribe(bytes));
    else this.#respondSoon();
    const { sizes, waitingSizes } = this.#context;
    if (this.#state === "new") waitingSizes.set(this, this.#waitingBytes);
    if (this.#state === "accepted") sizes.set(this, this.#stream.sizeChars + this.#waitingBytes);
  }

  accept(): void {
    if (this.#state !== "new") return;
    this.#state = "accepted";
    this.#call.accept();
    this.#respondSoon();
  }

  update(resources: ResourceSet): void {
    this.#stream.update(resources);
    this.#respondSoon();
  }

  refuse(status: Status, message: string): void {
    this.end(status, message);
  }

  end(status: Status, message: string): void {
    this.#release();
    this.#call.end(status, message);
  }

  ended(): void {
    this.end("ok", "");
  }

  closed(): void {
    this.#release();
    this.#subscription?.[Symbol.dispose]();
  }

  #release(): void {
    const { queue, sizes, waitingSizes } = this.#context;
    this.#state = "ended";
    this.#waiting.length = 0;
    queue.delete(this.#job);
    sizes.set(this, 0);
    waitingSizes.set(this, 0);
  }

  #endOnError(run: () => void): void {
    try {
      run();
    } catch (error) {
      this.end("invalidArgument", messageOf(error));
    }
  }

  #subscribe(firstRequest: Uint8Array): void {
    const { node } = decodeMessage(DELTA_CALLER, firstRequest) as {
      readonly node?: { readonly id: string } | null;
    };
    const id = node?.id ?? "";
    if (id === "") throw refused("the first request has no node ID");
    if (id.length > HASHED_CHARS_MAX) {
      throw refused(`the node ID has more than ${HASHED_CHARS_MAX} characters`);
    }
    this.#proxyId = id;
    const token = this.#call.header(TOKEN_HEADER);
    this.#subscription = this.#context.source.subscribe({ id, token }, this);
  }

  #respondSoon(): void {
    if (this.#state === "accepted") this.#context.queue.add(this.#job);
  }

  #respond(): void {
    const { logger, sizes, waitingSizes } = this.#context;
    const stream = this.#stream;
    const proxy = this.#proxyId;
    this.#waitingBytes = 0;
    waitingSizes.set(this, 0);
    for (const bytes of this.#waiting.splice(0)) {
      const request = decodeMessage(DELTA_REQUEST, bytes) as unknown as DeltaRequest;
      const error = stream.receive(request);
      if (error === undefined) continue;
      logger.error("Envoy refused a change of its configuration, and keeps the previous one", {
        proxy,
        type: request.type_url,
        error,
      });
    }
    for (const response of stream.takeResponses()) {
      this.#call.send(toFrames([encodeDecoded(`${SERVICE}.DeltaDiscoveryResponse`, response)]));
    }
    if (stream.isSettled) logger.debug("Envoy uses its latest configuration", { proxy });
    sizes.set(this, stream.sizeChars);
  }
}
