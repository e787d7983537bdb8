/**
 * The built-in proxy of the service mesh (`rollcall connect proxy`): TLS between services without
 * Envoy, at the level of connections.
 *
 *     program --> upstream listener ==TLS==> public listener of another proxy --> service
 *
 * Listeners follow the settings: those that stay the same keep their connections.
 */
import { messageOf } from "../../errors/index.ts";
import {
  ConnectionSlots,
  Upstream,
  type Instance,
  type TrafficTable,
  type UpstreamSettings,
} from "../../forward/index.ts";
import {
  hostPort,
  type IpAddress,
  type Logger,
  type Platform,
  type TlsOptions,
} from "../../platform/index.ts";
import { spiffeUri } from "../csr/index.ts";
import type { AgentApi } from "./agent-api.ts";
import { Authorizer } from "./authorizer.ts";
import { followIdentity, type Identity } from "./identity.ts";
import { listenInbound } from "./inbound.ts";
import type { ProxySettings } from "./settings.ts";

export interface ProxyOptions {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly traffic: TrafficTable;
  readonly api: AgentApi;
  /** Yields the settings, then each changed version. The name of the service stays the same. */
  readonly settings: AsyncIterable<ProxySettings>;
}

/**
 * Runs the proxy until `signal` aborts.
 *
 * @throws {RollcallError} if the first listeners cannot be opened; later failures are logged
 */
export async function runProxy(options: ProxyOptions, signal: AbortSignal): Promise<void> {
  const { platform, api, logger } = options;
  await using listeners = new Listeners(options);
  let isFirst = true;
  for await (const settings of options.settings) {
    if (isFirst) {
      const { service } = settings;
      const authorizer = new Authorizer({ api, clock: platform.clock, logger, service });
      await listeners.start(followIdentity(api, { service, logger }, signal), authorizer);
    }
    if (signal.aborted) return;
    const failures = await listeners.apply(settings);
    if (isFirst && failures.length > 0) throw failures[0];
    for (const failure of failures) {
      logger.error("Cannot start a listener; change the proxy's settings to try again", {
        error: messageOf(failure),
      });
    }
    if (isFirst) logger.info("Proxy loaded config and ready to serve");
    isFirst = false;
  }
}

/** A listener that the settings require. */
interface WantedListener {
  readonly name: string;
  readonly address: IpAddress;
  readonly open: () => Promise<AsyncDisposable>;
}

class Listeners implements AsyncDisposable {
  readonly #options: ProxyOptions;
  /** The open listeners, by their settings as JSON. */
  readonly #running = new Map<string, AsyncDisposable>();
  readonly #slots: ConnectionSlots;
  #authorizer: Authorizer | undefined;
  #identity: Identity | undefined;

  constructor(options: ProxyOptions) {
    this.#options = options;
    this.#slots = new ConnectionSlots(options.platform, options.logger);
  }

  /** Starts the proxy. Resolves when the certificate of the service is known. */
  async start(identities: AsyncGenerator<Identity>, authorizer: Authorizer): Promise<void> {
    this.#authorizer = authorizer;
    const first = await identities.next();
    if (first.done === true) return;
    this.#identity = first.value;
    void (async () => {
      for await (const identity of identities) this.#identity = identity;
    })().catch((error: unknown) => {
      this.#options.logger.error("Certificates are no longer renewed; restart the proxy", {
        error: messageOf(error),
      });
    });
  }

  /**
   * Opens and closes listeners. Returns the errors of those that could not be opened; the next call
   * tries again.
   */
  async apply({ inbound, upstreams }: ProxySettings): Promise<readonly unknown[]> {
    const { traffic, ...options } = this.#options;
    const shared = { ...options, identity: () => this.#requireIdentity() };
    const authorizer = this.#authorizer;
    const wanted = new Map<string, WantedListener>();
    if (inbound !== undefined && authorizer !== undefined) {
      wanted.set(JSON.stringify(inbound), {
        name: "public listener",
        address: inbound.listen,
        open: () =>
          listenInbound({ ...shared, authorizer, settings: inbound, traffic: traffic.of("") }),
      });
    }
    for (const settings of upstreams) {
      wanted.set(JSON.stringify(settings), {
        name: settings.name,
        address: settings.listen,
        open: () => this.#listenUpstream(settings),
      });
    }
    for (const [key, listener] of this.#running) {
      if (wanted.has(key)) continue;
      this.#running.delete(key);
      await listener[Symbol.asyncDispose]();
    }
    const failures: unknown[] = [];
    for (const [key, { name, address, open }] of wanted) {
      if (this.#running.has(key)) continue;
      const bind_addr = hostPort(address);
      this.#options.logger.info("Starting listener", { listener: name, bind_addr });
      try {
        this.#running.set(key, await open());
      } catch (error) {
        failures.push(error);
      }
    }
    return failures;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#authorizer?.[Symbol.dispose]();
    for (const listener of this.#running.values()) await listener[Symbol.asyncDispose]();
  }

  async #listenUpstream(settings: UpstreamSettings): Promise<Upstream> {
    const { platform, logger, traffic, api } = this.#options;
    const upstream = await Upstream.listen({
      platform,
      logger,
      settings,
      traffic: traffic.of(settings.name),
      slots: this.#slots,
      api: api.client,
      meshTls: (instance) => this.#tlsFor(instance),
    });
    upstream.start();
    return upstream;
  }

  #tlsFor({ service, datacenter }: Instance): TlsOptions {
    const { tls, trustDomain } = this.#requireIdentity();
    return {
      context: tls,
      uri: spiffeUri({ kind: "service", trustDomain, datacenter, service }),
      serverName: `${service}.default.${datacenter}.internal.${trustDomain}`,
    };
  }

  #requireIdentity(): Identity {
    if (this.#identity === undefined) throw new Error("there is no certificate yet");
    return this.#identity;
  }
}
