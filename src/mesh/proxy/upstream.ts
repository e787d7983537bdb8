/**
 * A listener on loopback for one upstream: programs connect to it without TLS, and it connects to a
 * healthy instance of the upstream with the certificate of the proxied service.
 *
 * The instance with the fewest connections comes first. If it does not accept the connection, the
 * next one is tried.
 */
import type { Duplex } from "node:stream";
import { getOrCreate } from "../../collections/index.ts";
import { messageOf } from "../../errors/index.ts";
import { int, jsonDecoder, list, struct, text } from "../../model/index.ts";
import {
  deadlineExceeded,
  deadlineSignal,
  hostPort,
  pause,
  type Instant,
  type Logger,
  type Platform,
} from "../../platform/index.ts";
import { spiffeUri } from "../csr/index.ts";
import type { AgentApi } from "./agent-api.ts";
import type { Identity } from "./identity.ts";
import { relay } from "./relay.ts";
import type { Address, UpstreamSettings } from "./settings.ts";
import type { Traffic } from "./traffic.ts";

export interface UpstreamOptions {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly traffic: Traffic;
  readonly api: AgentApi;
  readonly settings: UpstreamSettings;
  readonly identity: () => Identity;
}

/** For how long an instance that has refused a connection is tried last. */
const AVOID_MS = 10_000;
/** How often the prepared query of an upstream is executed again. */
const QUERY_INTERVAL_MS = 10_000;

const Instances = list(
  struct("ServiceEntry", {
    Node: struct("Node", { Address: text(), Datacenter: text() }),
    Service: struct("Service", { Address: text(), Port: int() }),
  }),
);
const decodeInstances = jsonDecoder(Instances, { unknown: "ignore" });
const decodeQueryResult = jsonDecoder(
  struct("PreparedQueryExecuteResponse", { Service: text(), Nodes: Instances }),
  { unknown: "ignore" },
);

interface Instance {
  readonly address: Address;
  readonly service: string;
  readonly datacenter: string;
}
/** The open connections to an instance, and its last failure. */
interface Load {
  connectionCount: number;
  avoidUntil: Instant;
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
  /** The current load of each instance, by its address. */
  readonly #loads = new Map<string, Load>();
  #instances: readonly Instance[] = [];
  /** Resolves when the instances are known for the first time. */
  readonly #known: Promise<void>;
  #setKnown = (): void => {};

  constructor(options: UpstreamOptions) {
    this.#options = options;
    this.#known = new Promise((resolve) => (this.#setKnown = resolve));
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
    const { service, load } = await this.#connect(deadline.signal);
    deadline[Symbol.dispose]();
    load.connectionCount += 1;
    try {
      await relay(client, service, traffic, clock);
    } finally {
      load.connectionCount -= 1;
    }
  }

  async #connect(signal: AbortSignal): Promise<{ readonly service: Duplex; readonly load: Load }> {
    const { platform, identity, settings, logger } = this.#options;
    const { clock, network } = platform;
    let failure = new Error(`no healthy instances of ${settings.name}`);
    for (const instance of this.#inOrder()) {
      const { address, service, datacenter } = instance;
      const load = this.#loadOf(address);
      const { tls, trustDomain } = identity();
      try {
        const stream = await network.connect(address, {
          signal,
          tls: {
            context: tls,
            uri: spiffeUri({ kind: "service", trustDomain, datacenter, service }),
            serverName: `${service}.default.${datacenter}.internal.${trustDomain}`,
          },
        });
        return { service: stream, load };
      } catch (error) {
        if (signal.aborted) throw signal.reason;
        load.avoidUntil = (clock.now() + AVOID_MS) as Instant;
        failure = error instanceof Error ? error : new Error(messageOf(error));
        const { name: upstream } = settings;
        const text = messageOf(error);
        logger.warn("an instance refused a connection", { upstream, ...address, error: text });
      }
    }
    throw failure;
  }

  /** Returns the instances, the preferred one first. Equal ones are in random order. */
  #inOrder(): readonly Instance[] {
    const { clock, random } = this.#options.platform;
    const now = clock.now();
    return this.#instances
      .map((instance) => {
        const { connectionCount, avoidUntil } = this.#loadOf(instance.address);
        return { instance, isAvoided: avoidUntil > now, connectionCount, tie: random.float() };
      })
      .toSorted(
        (a, b) =>
          Number(a.isAvoided) - Number(b.isAvoided) ||
          a.connectionCount - b.connectionCount ||
          a.tie - b.tie,
      )
      .map(({ instance }) => instance);
  }

  #loadOf(address: Address): Load {
    const key = hostPort(address);
    return getOrCreate(this.#loads, key, () => ({ connectionCount: 0, avoidUntil: 0 as Instant }));
  }

  #replace(instances: readonly Instance[]): void {
    this.#instances = instances;
    const keys = new Set(instances.map(({ address }) => hostPort(address)));
    for (const [key, { connectionCount }] of this.#loads) {
      if (connectionCount === 0 && !keys.has(key)) this.#loads.delete(key);
    }
    this.#setKnown();
  }
}

function toInstances(
  entries: NonNullable<ReturnType<typeof decodeInstances>>,
  service: string,
): readonly Instance[] {
  return entries.map(({ Node, Service }) => ({
    address: { host: Service.Address || Node.Address, port: Service.Port },
    service,
    datacenter: Node.Datacenter,
  }));
}
