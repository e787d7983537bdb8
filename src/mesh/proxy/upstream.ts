/**
 * A listener on loopback for one upstream: programs connect to it without TLS, and it connects to a
 * healthy instance of the upstream with the certificate of the proxied service.
 *
 * An attempt succeeds only with its TLS handshake, so the balancer also passes over an instance
 * that accepts connections and never answers.
 */
import type { Duplex } from "node:stream";
import { messageOf } from "../../errors/index.ts";
import { Balancer, type Target } from "../../forward/index.ts";
import { int, jsonDecoder, list, struct, text } from "../../model/index.ts";
import {
  deadlineExceeded,
  deadlineSignal,
  hostPort,
  pause,
  RepeatLimit,
  type Logger,
  type Platform,
} from "../../platform/index.ts";
import { spiffeUri } from "../csr/index.ts";
import type { AgentApi } from "./agent-api.ts";
import type { Identity } from "./identity.ts";
import { relay } from "./relay.ts";
import type { UpstreamSettings } from "./settings.ts";
import type { Traffic } from "./traffic.ts";

export interface UpstreamOptions {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly traffic: Traffic;
  readonly api: AgentApi;
  readonly settings: UpstreamSettings;
  readonly identity: () => Identity;
}

/** How often the prepared query of an upstream is executed again. */
const QUERY_INTERVAL_MS = 10_000;

const Instances = list(
  struct("ServiceEntry", {
    Node: struct("Node", { Address: text(), Datacenter: text() }),
    Service: struct("Service", {
      Address: text(),
      Port: int(),
      Weights: struct("Weights", { Passing: int() }),
    }),
  }),
);
const decodeInstances = jsonDecoder(Instances, { unknown: "ignore" });
const decodeQueryResult = jsonDecoder(
  struct("PreparedQueryExecuteResponse", { Service: text(), Nodes: Instances }),
  { unknown: "ignore" },
);

interface Instance extends Target {
  readonly service: string;
  readonly datacenter: string;
}

const rejection = (signal: AbortSignal): Promise<never> =>
  new Promise((_resolve, reject) => {
    signal.addEventListener("abort", () => reject(signal.reason), { once: true });
  });

/**
 * Opens the listener for an upstream. Disposing the result closes its connections too.
 *
 * @throws {RollcallError} `net/bind`
 */
export async function listenUpstream(options: UpstreamOptions): Promise<AsyncDisposable> {
  const { platform, settings, logger } = options;
  const upstream = new Upstream(options);
  const listener = await platform.network.listen(settings.listen, (stream) => {
    upstream.serve(stream).catch((error: unknown) => {
      stream.destroy();
      logger.error("upstream connection failed", {
        upstream: settings.name,
        error: messageOf(error),
      });
    });
  });
  const stopped = new AbortController();
  upstream.follow(stopped.signal).catch((error: unknown) => {
    if (!stopped.signal.aborted) {
      logger.error("Cannot read an upstream's instances; restart the proxy", {
        upstream: settings.name,
        error: messageOf(error),
      });
    }
  });
  return {
    [Symbol.asyncDispose]: async () => {
      stopped.abort();
      await listener[Symbol.asyncDispose]();
    },
  };
}

class Upstream {
  readonly #options: UpstreamOptions;
  readonly #balancer: Balancer<Instance>;
  /** Resolves when the instances are known for the first time. */
  readonly #known: Promise<void>;
  #setKnown = (): void => {};

  constructor(options: UpstreamOptions) {
    this.#options = options;
    this.#known = new Promise((resolve) => (this.#setKnown = resolve));

    const {
      platform: { clock, random },
      settings,
      logger,
    } = options;
    const failures = new RepeatLimit(clock);
    this.#balancer = new Balancer({
      clock,
      random,
      timeoutMs: settings.connectTimeoutMs,
      dial: (instance, signal) => this.#dial(instance, signal),
      onFailure: ({ address }, error) => {
        const instance = hostPort(address);
        const admitted = failures.admit(instance, error);
        if (admitted === undefined) return;
        const fields = { upstream: settings.name, instance, error, ...admitted };
        logger.warn("Cannot connect to an instance; preferring the others", fields);
      },
    });
  }

  async follow(signal: AbortSignal): Promise<void> {
    const { api, settings, logger, platform } = this.#options;
    const { kind, name, datacenter } = settings;
    const dc = datacenter === "" ? [] : ([["dc", datacenter]] as const);
    if (kind === "service") {
      const query = [["passing", "1"], ...dc] as const;
      for await (const body of api.follow({ path: `/v1/health/connect/${name}`, query }, signal)) {
        this.#replace(toInstances(decodeInstances(body) ?? [], name));
      }
      return;
    }
    const query = [["connect", "true"], ...dc] as const;
    while (!signal.aborted) {
      try {
        const body = await api.get({ path: `/v1/query/${name}/execute`, query }, signal);
        const { Service, Nodes } = decodeQueryResult(body);
        this.#replace(toInstances(Nodes ?? [], Service));
      } catch (error) {
        if (signal.aborted) return;
        logger.error("Cannot execute a prepared query; its last result stays in use", {
          upstream: name,
          error: messageOf(error),
        });
      }
      await pause(platform.clock, QUERY_INTERVAL_MS, signal);
    }
  }

  /**
   * Connects a local client to an instance of the upstream.
   *
   * @throws {Error} if no instance accepts the connection
   */
  async serve(client: Duplex): Promise<void> {
    const { platform, settings, traffic } = this.#options;
    const { clock } = platform;
    using deadline = deadlineSignal(clock, settings.connectTimeoutMs, {
      timeoutError: deadlineExceeded,
    });
    client.once("close", () => deadline.abort(new Error("the application closed the connection")));
    await Promise.race([this.#known, rejection(deadline.signal)]);
    if (this.#balancer.isEmpty) throw new Error(`no healthy instances of ${settings.name}`);
    const { stream, release } = await this.#balancer.connect(deadline.signal);
    deadline[Symbol.dispose]();
    await relay(client, stream, traffic, clock);
    release();
  }

  async #dial({ address, service, datacenter }: Instance, signal: AbortSignal): Promise<Duplex> {
    const { tls, trustDomain } = this.#options.identity();
    return this.#options.platform.network.connect(address, {
      signal,
      tls: {
        context: tls,
        uri: spiffeUri({ kind: "service", trustDomain, datacenter, service }),
        serverName: `${service}.default.${datacenter}.internal.${trustDomain}`,
      },
    });
  }

  #replace(instances: readonly Instance[]): void {
    this.#balancer.replace(instances);
    this.#setKnown();
  }
}

function toInstances(
  entries: NonNullable<ReturnType<typeof decodeInstances>>,
  service: string,
): readonly Instance[] {
  return entries.map(({ Node, Service }) => ({
    address: { host: Service.Address || Node.Address, port: Service.Port },
    weight: Math.max(1, Service.Weights.Passing),
    service,
    datacenter: Node.Datacenter,
  }));
}
