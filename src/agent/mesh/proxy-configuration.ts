/** The configuration of one proxy. Follows everything that it depends on, as long as an Envoy uses it. */
import {
  differsOnlyInInstances,
  encodeEndpoints,
  encodeResources,
  encodeNextResources,
  faultOfGatewayAddresses,
  ingressResources,
  meshGatewayResources,
  omitLargeServices,
  nextGeneration,
  sidecarResources,
  terminatingResources,
  withoutCustomMessages,
  type Generation,
  type ProxySnapshot,
  type ProxySubscriber,
  type ResourceSet,
} from "../../connect/xds/index.ts";
import { messageOf } from "../../errors/index.ts";
import {
  faultOfAccessLogs,
  oncePer,
  unsupportedFieldOf,
  type NodeService,
} from "../../model/index.ts";
import type { LocalState } from "../local/local-state.ts";
import { readSnapshot } from "./read-snapshot.ts";
import type { SnapshotContext } from "./read-upstream.ts";
import type { RebuildQueue } from "./rebuild-queue.ts";
import { Dependencies, type SharedSources } from "./shared-sources.ts";
import { TargetBudget } from "./target-budget.ts";

/** Functions that translate the state of the mesh into resources, by the kind of the proxy. */
const TRANSLATORS: Readonly<Record<string, typeof sidecarResources>> = {
  "connect-proxy": sidecarResources,
  "ingress-gateway": ingressResources,
  "terminating-gateway": terminatingResources,
  "mesh-gateway": meshGatewayResources,
};

/** The agent needs about a second for the configuration of so many, after each change that concerns one of them. */
const LISTENERS_MAX = 1000;

/** Streams of one proxy, which are updated without a pause. A proxy has one Envoy, or two during a hot restart. */
const SUBSCRIBERS_MAX = 32;

/** How long the first configuration waits for services that it could omit, such as those of an unreachable datacenter. */
const FIRST_WAIT_MS = 10_000;

/** Returns why a service cannot have an Envoy. Thousands of streams without a token can wait for the same large registration. */
export const faultOf = oncePer(findFault);

type Fault = Parameters<ProxySubscriber["refuse"]>;

function findFault(service: NodeService): Fault | undefined {
  const { Kind, Proxy } = service;
  if (!Object.hasOwn(TRANSLATORS, Kind)) {
    return ["unimplemented", `services of kind "${Kind}" have no configuration`];
  }
  const field = unsupportedFieldOf(Proxy);
  if (field !== undefined) {
    return ["unimplemented", `${field} is not supported: remove it from the registration`];
  }
  const sizeFault = faultOfAccessLogs(Proxy.AccessLogs) ?? faultOfGatewayAddresses(service);
  if (sizeFault !== undefined) return ["resourceExhausted", sizeFault];
  const count = (Proxy.Upstreams?.length ?? 0) + (Proxy.Expose.Paths?.length ?? 0);
  if (count <= LISTENERS_MAX) return undefined;
  return ["resourceExhausted", `more than ${LISTENERS_MAX} upstreams and exposed paths`];
}

export interface ProxyConfigurationOptions extends Omit<SnapshotContext, "budget"> {
  readonly id: string;
  readonly state: Pick<
    LocalState,
    "services" | "onChange" | "checkPathsOf" | "unconfiguredProxies"
  >;
  readonly sources: SharedSources;
  readonly queue: RebuildQueue;
  /** The endpoints that any proxy has encoded last. The proxies that a change concerns are rebuilt one after the other. */
  readonly recent: { endpoints?: ResourceSet["endpoints"] };
  /** Called when the last Envoy has disconnected. */
  readonly onUnused: () => void;
}

/** `refuse` must dispose of the subscription. */
type AcceptedSubscriber = Omit<ProxySubscriber, "accept">;

export class ProxyConfiguration implements Disposable {
  readonly #options: ProxyConfigurationOptions;
  readonly #subscribers = new Set<AcceptedSubscriber>();
  readonly #dependencies: Dependencies;
  readonly #registration: Disposable;
  readonly #rebuild = (): void => this.#update();
  /** By the service that a terminating gateway represents; "" for other proxies. */
  readonly #generations = new Map<string, Generation>();
  #previous: Pick<ProxySnapshot, "upstreams" | "dialed"> = { upstreams: [] };
  #resources: ResourceSet | undefined;
  /** The snapshot from which `#resources` follow; undefined if some of its settings were ignored. */
  #snapshot: ProxySnapshot | undefined;
  #firstWait: Disposable | undefined;
  #isFirstWaitOver = false;

  constructor(options: ProxyConfigurationOptions) {
    this.#options = options;
    const changed = (): void => options.queue.add(this.#rebuild);
    this.#dependencies = new Dependencies(options.sources, changed);
    this.#registration = options.state.onChange(options.id, changed);
    changed();
  }

  subscribe(subscriber: AcceptedSubscriber): Disposable {
    this.#subscribers.add(subscriber);
    if (this.#subscribers.size > SUBSCRIBERS_MAX) {
      // The oldest stream is the most likely one to belong to an Envoy that no longer runs.
      const [oldest] = this.#subscribers;
      oldest?.refuse(
        "resourceExhausted",
        `the proxy has more than ${SUBSCRIBERS_MAX} streams: register a separate proxy for each Envoy`,
      );
    }
    if (this.#resources !== undefined) subscriber.update(this.#resources);
    return {
      [Symbol.dispose]: () => {
        this.#subscribers.delete(subscriber);
        if (this.#subscribers.size > 0) return;
        this[Symbol.dispose]();
        this.#options.onUnused();
      },
    };
  }

  [Symbol.dispose](): void {
    this.#options.queue.delete(this.#rebuild);
    this.#firstWait?.[Symbol.dispose]();
    this.#registration[Symbol.dispose]();
    this.#dependencies[Symbol.dispose]();
  }

  /** Never throws: the settings of one proxy must not end the agent. */
  #update(): void {
    try {
      this.#updateResources();
    } catch (error) {
      const { id: proxy, logger } = this.#options;
      logger.error("Cannot update a proxy, not even its intentions: correct its settings", {
        proxy,
        error: messageOf(error),
      });
    }
  }

  #updateResources(): void {
    const entry = this.#options.state.services.get(this.#options.id);
    const resourcesOf = TRANSLATORS[entry?.service.Kind ?? ""];
    if (entry === undefined || resourcesOf === undefined || faultOf(entry.service)) return;
    // An Envoy can have a configuration from before a restart of the agent. It closes the connections of all that the first one omits.
    const isFirst = this.#resources === undefined;
    if (isFirst && this.#options.state.unconfiguredProxies.has(this.#options.id)) return;
    const budget = new TargetBudget();
    const snapshot = this.#dependencies.run(() =>
      readSnapshot(
        { ...this.#options, budget },
        entry,
        (key, source) => this.#dependencies.read(key, source),
        ({ identity = "", ...access }) => {
          const generation = nextGeneration(this.#generations.get(identity), access);
          this.#generations.set(identity, generation);
          return generation.id;
        },
        this.#previous,
      ),
    );
    if (snapshot === undefined) return;
    if (isFirst && this.#dependencies.hasUnknownValues && !this.#isFirstWaitOver) {
      this.#startFirstWait();
      return;
    }
    this.#previous = snapshot;
    const { state, id, config, logger } = this.#options;
    const checks = { paths: state.checkPathsOf(id), agentAddress: config().advertiseAddr };
    const { proxy, omitted: large } = omitLargeServices({ ...snapshot, checks });
    const omitted = [...new Set([...budget.omitted, ...large])];
    if (omitted.length > 0) {
      logger.error(
        "Omitting the largest services of a proxy: reduce their routes, subsets or instances",
        {
          proxy: id,
          count: omitted.length,
          largest: omitted.at(-1) ?? "",
        },
      );
    }
    const resources = this.#encode(proxy, resourcesOf);
    this.#resources = resources;
    for (const subscriber of this.#subscribers) subscriber.update(resources);
  }

  #startFirstWait(): void {
    const { clock, queue } = this.#options;
    this.#firstWait ??= clock.after(FIRST_WAIT_MS, () => {
      this.#isFirstWaitOver = true;
      queue.add(this.#rebuild);
    });
  }

  /** Most changes concern only instances. Returns undefined after others. */
  #withNewEndpoints(
    previous: ProxySnapshot | undefined,
    next: ProxySnapshot,
  ): ResourceSet | undefined {
    const resources = this.#resources;
    if (
      previous === undefined ||
      resources === undefined ||
      !differsOnlyInInstances(previous, next)
    )
      return undefined;
    const { recent } = this.#options;
    recent.endpoints = encodeEndpoints(next, [resources.endpoints, recent.endpoints]);
    return { ...resources, endpoints: recent.endpoints };
  }

  /** @throws if a setting has a value that Envoy's messages cannot contain. The last resources stay in use then. */
  #encode(snapshot: ProxySnapshot, resourcesOf: typeof sidecarResources): ResourceSet {
    const { id: proxy, logger } = this.#options;
    const previous = this.#snapshot;
    this.#snapshot = undefined;
    let isComplete = true;
    const onInvalid = (error: unknown): void => {
      isComplete = false;
      logger.error("A proxy keeps its clusters and routes: correct the settings of its upstreams", {
        proxy,
        error: messageOf(error),
      });
    };
    const encode = (used: ProxySnapshot): ResourceSet =>
      this.#resources === undefined
        ? encodeResources(resourcesOf(used))
        : encodeNextResources(resourcesOf(used), this.#resources, onInvalid);
    try {
      const resources = this.#withNewEndpoints(previous, snapshot) ?? encode(snapshot);
      if (isComplete) this.#snapshot = snapshot;
      return resources;
    } catch (error) {
      // The proxy must still get new intentions and certificates.
      logger.error("Ignoring all envoy_..._json settings of a proxy: correct the invalid one", {
        proxy,
        error: messageOf(error),
      });
    }
    return encode(withoutCustomMessages(snapshot));
  }
}
