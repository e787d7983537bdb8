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
  translateWithinLimit,
  withoutCustomMessages,
  type Generation,
  type ProxySnapshot,
  type ProxySubscriber,
  type ResourceSet,
  type Steps,
  type Translate,
} from "../../connect/xds/index.ts";
import { messageOf } from "../../errors/index.ts";
import {
  faultOfAccessLogs,
  oncePer,
  unsupportedFieldOf,
  type NodeService,
} from "../../model/index.ts";
import type { LocalState, ServiceEntry } from "../local/local-state.ts";
import { tokenOf } from "../local/registration-context.ts";
import { PreviousUpstreams } from "./previous-upstreams.ts";
import { readSnapshot } from "./read-snapshot.ts";
import type { SnapshotContext } from "./read-upstream.ts";
import type { RebuildQueue } from "./rebuild-queue.ts";
import { Dependencies, type SharedSources } from "./shared-sources.ts";
import { TargetBudget } from "./target-budget.ts";

/** Functions that translate the state of the mesh into resources, by the kind of the proxy. */
const TRANSLATORS: Readonly<Record<string, Translate>> = {
  "connect-proxy": sidecarResources,
  "ingress-gateway": ingressResources,
  "terminating-gateway": terminatingResources,
  "mesh-gateway": meshGatewayResources,
};

/** The agent needs about a second for the configuration of so many, after each change that concerns one of them. */
const LISTENERS_MAX = 1000;

/** Streams of one proxy. A proxy has one Envoy, or two during a hot restart. */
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

export interface ProxyConfigurationOptions extends Omit<SnapshotContext, "budget" | "previous"> {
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

interface Encoded {
  readonly resources: ResourceSet;
  /** The snapshot from which the resources follow; missing if they lack services of it, or have older clusters. */
  readonly snapshot?: ProxySnapshot;
}

export class ProxyConfiguration implements Disposable {
  readonly #options: ProxyConfigurationOptions;
  readonly #subscribers = new Set<AcceptedSubscriber>();
  readonly #dependencies: Dependencies;
  readonly #registration: Disposable;
  readonly #rebuild = (): Steps<void> => this.#update();
  /** By the service that a terminating gateway represents; "" for other proxies. */
  #generations = new Map<string, Generation>();
  #previous: Pick<ProxySnapshot, "upstreams" | "dialed"> = { upstreams: [] };
  #encoded: Encoded | undefined;
  #firstWait: Disposable | undefined;
  #isFirstWaitOver = false;
  /** Of the last snapshot. */
  #token = "";

  constructor(options: ProxyConfigurationOptions) {
    this.#options = options;
    const changed = (): void => options.queue.add(this.#rebuild);
    this.#dependencies = new Dependencies(options.sources, changed);
    this.#registration = options.state.onChange(options.id, changed);
    changed();
  }

  /** Reads everything again if the agent has got another token for the registration. */
  followToken(): void {
    const { state, id, queue } = this.#options;
    const entry = state.services.get(id);
    if (entry !== undefined && tokenOf(this.#options, entry) !== this.#token)
      queue.add(this.#rebuild);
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
    if (this.#encoded !== undefined) subscriber.update(this.#encoded.resources);
    return {
      [Symbol.dispose]: () => {
        this.#subscribers.delete(subscriber);
        if (this.#subscribers.size === 0) this.#options.onUnused();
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
  *#update(): Steps<void> {
    try {
      yield* this.#updateResources();
    } catch (error) {
      const { id: proxy, logger } = this.#options;
      logger.error("Cannot update a proxy, not even its intentions: correct its settings", {
        proxy,
        error: messageOf(error),
      });
    }
  }

  *#updateResources(): Steps<void> {
    const entry = this.#options.state.services.get(this.#options.id);
    const resourcesOf = TRANSLATORS[entry?.service.Kind ?? ""];
    if (entry === undefined || resourcesOf === undefined || faultOf(entry.service)) return;
    // An Envoy can have a configuration from before a restart of the agent. It closes the connections of all that the first one omits.
    const isFirst = this.#encoded === undefined;
    if (isFirst && this.#options.state.unconfiguredProxies.has(this.#options.id)) return;
    const budget = new TargetBudget();
    const snapshot = this.#readSnapshot(entry, budget);
    if (snapshot === undefined) return;
    if (isFirst && this.#dependencies.hasUnknownValues && !this.#isFirstWaitOver) {
      this.#startFirstWait();
      return;
    }
    const { state, id, config } = this.#options;
    const checks = { paths: state.checkPathsOf(id), agentAddress: config().advertiseAddr };
    const { proxy, omitted } = yield* omitLargeServices({ ...snapshot, checks });
    this.#previous = proxy;
    this.#logOmitted([...budget.omitted, ...omitted]);
    const encoded = yield* this.#encodeWithFallback(proxy, resourcesOf);
    this.#encoded = encoded;
    for (const subscriber of this.#subscribers) subscriber.update(encoded.resources);
  }

  #readSnapshot(entry: ServiceEntry, budget: TargetBudget): ProxySnapshot | undefined {
    this.#token = tokenOf(this.#options, entry);
    using previous = new PreviousUpstreams(this.#previous);
    const generations = new Map<string, Generation>();
    const snapshot = this.#dependencies.run(() =>
      readSnapshot(
        { ...this.#options, budget, previous },
        entry,
        (key, source) => this.#dependencies.read(key, source),
        ({ identity = "", ...access }) => {
          const generation = nextGeneration(this.#generations.get(identity), access);
          generations.set(identity, generation);
          return generation.id;
        },
      ),
    );
    if (snapshot !== undefined) this.#generations = generations;
    return snapshot;
  }

  #logOmitted(names: readonly string[]): void {
    const largest = names.at(-1);
    if (largest === undefined) return;
    const { id: proxy, logger } = this.#options;
    logger.error(
      "Omitting the largest services of a proxy: reduce their routes, subsets or instances",
      { proxy, count: new Set(names).size, largest },
    );
  }

  #startFirstWait(): void {
    const { clock, queue } = this.#options;
    this.#firstWait ??= clock.after(FIRST_WAIT_MS, () => {
      this.#isFirstWaitOver = true;
      queue.add(this.#rebuild);
    });
  }

  /** @throws if a setting has a value that Envoy's messages cannot contain. The last resources stay in use then. */
  *#encodeWithFallback(snapshot: ProxySnapshot, resourcesOf: Translate): Steps<Encoded> {
    try {
      return yield* this.#encode(snapshot, resourcesOf);
    } catch (error) {
      // The proxy must still get new intentions and certificates.
      const { id: proxy, logger } = this.#options;
      logger.error("Ignoring all envoy_..._json settings of a proxy: correct the invalid one", {
        proxy,
        error: messageOf(error),
      });
    }
    return yield* this.#encode(withoutCustomMessages(snapshot), resourcesOf);
  }

  *#encode(snapshot: ProxySnapshot, resourcesOf: Translate): Steps<Encoded> {
    const { id: proxy, logger, recent } = this.#options;
    const last = this.#encoded;
    // Most changes concern only instances.
    if (last?.snapshot !== undefined && differsOnlyInInstances(last.snapshot, snapshot)) {
      const reusable = [last.resources.endpoints, recent.endpoints];
      recent.endpoints = yield* encodeEndpoints(snapshot, reusable);
      return { resources: { ...last.resources, endpoints: recent.endpoints }, snapshot };
    }
    yield;
    const { messages, omitted } = yield* translateWithinLimit(snapshot, resourcesOf);
    this.#logOmitted(omitted);
    let isComplete = omitted.length === 0;
    const onInvalid = (error: unknown): void => {
      isComplete = false;
      logger.error("A proxy keeps its clusters and routes: correct the settings of its upstreams", {
        proxy,
        error: messageOf(error),
      });
    };
    const resources = yield* last === undefined
      ? encodeResources(messages)
      : encodeNextResources(messages, last.resources, onInvalid);
    return isComplete ? { resources, snapshot } : { resources };
  }
}
