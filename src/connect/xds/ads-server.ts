/**
 * The server that Envoys get their configuration from ("Aggregated Discovery Service" in Envoy's documentation). Each has one
 * call, which lasts as long as the Envoy runs.
 */
import { messageOf, refused } from "../../errors/index.ts";
import { HASHED_CHARS_MAX } from "../../model/index.ts";
import type { Clock, Logger } from "../../platform/index.ts";
import {
  DeltaStream,
  type DeltaRequest,
  type DeltaResponse,
  type ResourceSet,
} from "./delta-stream.ts";
import { GrpcServer, type Call, type CallHandler, type Status } from "./grpc-server.ts";
import { decodeMessage, DELTA_REQUEST, encodeDecoded } from "./messages.ts";

const SERVICE = "envoy.service.discovery.v3";
const METHOD = `/${SERVICE}.AggregatedDiscoveryService/DeltaAggregatedResources`;
const TOKEN_HEADER = "x-consul-token";
/** Limit of all requests of a caller that is not accepted yet. They contain names, which the stream stores. */
const UNACCEPTED_MAX_BYTES = 1024 * 1024;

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
  const sizes = new StreamSizes();
  return new GrpcServer({ clock: options.clock, start: (call) => startCall(options, sizes, call) });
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

function startCall(
  { logger, source }: AdsServerOptions,
  sizes: StreamSizes,
  call: Call,
): CallHandler {
  if (call.method !== METHOD) {
    call.end("unimplemented", `unknown method ${call.method}; use incremental ADS (DELTA_GRPC)`);
    return { receive: () => {}, closed: () => {} };
  }
  const stream = new DeltaStream();
  let proxyId = "";
  let unacceptedBytes = 0;
  let isAccepted = false;
  let subscription: Disposable | undefined;
  const send = (responses: readonly DeltaResponse[]): void => {
    for (const response of responses) {
      call.send(encodeDecoded(`${SERVICE}.DeltaDiscoveryResponse`, response));
    }
  };
  const receive = (bytes: Uint8Array): void => {
    if (!isAccepted) unacceptedBytes += bytes.length;
    if (unacceptedBytes > UNACCEPTED_MAX_BYTES) {
      call.end("resourceExhausted", "too many requests before the proxy was accepted");
      return;
    }
    const request = decodeMessage(DELTA_REQUEST, bytes) as unknown as DeltaRequest & {
      readonly node?: { readonly id: string } | null;
    };
    if (subscription === undefined) {
      const id = request.node?.id ?? "";
      if (id === "") throw refused("the first request has no node ID");
      if (id.length > HASHED_CHARS_MAX) {
        throw refused(`the node ID has more than ${HASHED_CHARS_MAX} characters`);
      }
      proxyId = id;
      subscription = source.subscribe(
        { id: proxyId, token: call.header(TOKEN_HEADER) },
        {
          accept: () => {
            isAccepted = true;
            unacceptedBytes = 0;
            call.accept();
          },
          update: (resources) => send(stream.update(resources)),
          refuse: (status, message) => call.end(status, message),
        },
      );
    }
    const { responses, refusal } = stream.receive(request);
    if (refusal !== undefined) {
      const fields = { proxy: proxyId, type: request.type_url, error: refusal };
      logger.error(
        "Envoy refused a change of its configuration, and keeps the previous one",
        fields,
      );
    }
    send(responses);
    sizes.set(call, stream.sizeChars);
    if (responses.length === 0 && stream.isSettled) {
      logger.debug("Envoy uses its latest configuration", { proxy: proxyId });
    }
  };
  return {
    receive: (bytes) => {
      try {
        receive(bytes);
      } catch (error) {
        call.end("invalidArgument", messageOf(error));
      }
    },
    closed: () => {
      sizes.set(call, 0);
      subscription?.[Symbol.dispose]();
    },
  };
}
