/**
 * The server that Envoys get their configuration from ("Aggregated Discovery Service" in Envoy's
 * documentation). Each has one call, which lasts as long as the Envoy runs.
 */
import { messageOf, refused } from "../../errors/index.ts";
import {
  refuseCall,
  toFrames,
  type Call,
  type CallHandler,
  type GrpcService,
  type Status,
} from "../../grpc/index.ts";
import { checkRequest } from "../../limits/index.ts";
import { HASHED_MAX_CHARS } from "../../model/index.ts";
import { clientOfToken, type Job, type Logger, type Scheduler } from "../../platform/index.ts";
import { DeltaStream, type DeltaRequest, type ResourceSet } from "./delta-stream.ts";
import {
  decodeMessage,
  DELTA_CALLER,
  DELTA_REQUEST,
  encodeDecoded,
  NODE_METADATA,
} from "./messages.ts";

const SERVICE = "envoy.service.discovery.v3";
const ADS = `${SERVICE}.AggregatedDiscoveryService`;
const METHOD = `/${ADS}/DeltaAggregatedResources`;
const TOKEN_HEADER = "x-consul-token";
/** The memory of a waiting request, besides its bytes. */
const REQUEST_BYTES = 256;

export interface ProxySubscriber {
  /** Called when the proxy is registered, and the token allows to configure it. */
  accept(): void;
  update(resources: ResourceSet): void;
  /**
   * The versions of the rules that the Envoy has, by their names; undefined while it is still
   * reporting them.
   */
  readonly ruleVersions: ReadonlyMap<string, string> | undefined;
  /** Calls the listener once, as soon as `ruleVersions` is defined. */
  onReport(listener: () => void): void;
  /** Ends the subscription with a gRPC error. */
  refuse(status: Status, message: string): void;
}

export interface ProxySource {
  /**
   * Passes the resources of a proxy to the subscriber, and again after each change. An Envoy
   * without an agent names its `node`.
   */
  subscribe(
    proxy: { readonly id: string; readonly token: string; readonly node?: string },
    subscriber: ProxySubscriber,
  ): Disposable;
}

export interface AdsServerOptions {
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly source: ProxySource;
}

export const adsService = (options: AdsServerOptions): GrpcService => ({
  name: ADS,
  start: (call) => {
    if (call.method === METHOD) return new AdsCall(options, call);
    const text = `unknown method ${call.method}; use incremental ADS (DELTA_GRPC)`;
    return refuseCall(call, "unimplemented", text);
  },
});

/**
 * Returns the node name from the metadata that Envoy sends about itself, or "".
 *
 * @throws {RollcallError} if the metadata or the name exceed a limit
 */
function nodeNameIn(metadata: Uint8Array | undefined): string {
  if (metadata === undefined || metadata.length === 0) return "";
  checkRequest(undefined, metadata.length, "query");
  const { fields } = decodeMessage(NODE_METADATA, metadata) as unknown as {
    readonly fields: readonly { key: string; value: { text: string } | null }[];
  };
  const name = fields.find(({ key }) => key === "node_name")?.value?.text ?? "";
  checkRequest({ node_name: name }, metadata.length, "query");
  return name;
}

/** The call of one Envoy. Until its token is accepted, only the ID of the proxy is decoded. */
class AdsCall implements CallHandler, ProxySubscriber {
  readonly #context: AdsServerOptions;
  readonly #call: Call;
  readonly #stream = new DeltaStream();
  /**
   * Decodes requests and creates responses. One can have megabytes, and thousands of calls can need
   * one in the same instant.
   */
  readonly #job: Job;
  readonly #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  #retainedBytes = 0;
  #state: "new" | "accepted" | "ended" = "new";
  #proxyId = "";
  #subscription: Disposable | undefined;
  #reportListener: (() => void) | undefined;

  constructor(context: AdsServerOptions, call: Call) {
    this.#context = context;
    this.#call = call;
    const run = (): void => this.#endOnError(() => this.#respond());
    this.#job = { kind: "xds", client: clientOfToken(call.header(TOKEN_HEADER)), run };
  }

  receive(bytes: Uint8Array): void {
    // The bytes are copied, because they can be a small part of a large buffer.
    this.#waiting.push(Buffer.from(new Uint8Array(bytes).buffer));
    this.#waitingBytes += REQUEST_BYTES + bytes.length;
    if (this.#subscription === undefined) this.#endOnError(() => this.#subscribe(bytes));
    else this.#respondSoon();
    this.#countMemory();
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

  get ruleVersions(): ReadonlyMap<string, string> | undefined {
    return this.#stream.ruleVersions;
  }

  onReport(listener: () => void): void {
    this.#reportListener = listener;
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
    this.#state = "ended";
    this.#waiting.length = 0;
    this.#context.scheduler.delete(this.#job);
  }

  #countMemory(): void {
    const moreBytes = this.#stream.sizeBytes + this.#waitingBytes - this.#retainedBytes;
    this.#retainedBytes += moreBytes;
    this.#call.retain(moreBytes);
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
      readonly node?: { readonly id: string; readonly metadata: Uint8Array } | null;
    };
    const id = node?.id ?? "";
    if (id === "") throw refused("the first request has no node ID");
    if (id.length > HASHED_MAX_CHARS) {
      throw refused(`the node ID has more than ${HASHED_MAX_CHARS} characters`);
    }
    this.#proxyId = id;
    const token = this.#call.header(TOKEN_HEADER);
    const proxy = { id, token, node: nodeNameIn(node?.metadata) };
    this.#subscription = this.#context.source.subscribe(proxy, this);
  }

  #respondSoon(): void {
    if (this.#state === "accepted") this.#context.scheduler.add(this.#job);
  }

  #respond(): void {
    const { logger } = this.#context;
    const stream = this.#stream;
    const proxy = this.#proxyId;
    this.#waitingBytes = 0;
    for (const bytes of this.#waiting.splice(0)) {
      const request = decodeMessage(DELTA_REQUEST, bytes) as unknown as DeltaRequest;
      const error = stream.receive(request);
      if (error === undefined) continue;
      logger.error(
        "Envoy refused a configuration change and is keeping its previous configuration",
        {
          proxy,
          type: request.type_url,
          error,
        },
      );
    }
    if (stream.ruleVersions !== undefined) {
      this.#reportListener?.();
      this.#reportListener = undefined;
    }
    for (const response of stream.takeResponses()) {
      this.#call.send(toFrames([encodeDecoded(`${SERVICE}.DeltaDiscoveryResponse`, response)]));
    }
    if (stream.isSettled) logger.debug("Envoy is using its latest configuration", { proxy });
    this.#countMemory();
  }
}
