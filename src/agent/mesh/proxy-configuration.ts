/**
 * The configuration of one proxy. Follows everything that it depends on, as long as an Envoy uses
 * it.
 *
 * The owners of its upstreams decide about their size, and must not keep intentions and
 * certificates from the proxy. So if its services exceed a limit, it keeps their previous
 * resources, and only its own ones are updated.
 */
import { allowsConnectionsByDefault } from "../../config/index.ts";
import {
  apiGatewayResources,
  authorizerClusters,
  differsOnlyInInstances,
  encodeEndpoints,
  encodeResources,
  faultsOfSettings,
  ingressResources,
  meshGatewayResources,
  nextGeneration,
  sidecarResources,
  terminatingResources,
  reportedGenerations,
  withGenerations,
  withinValueLimit,
  withSharedSettings,
  encodeOwnResources,
  hasTooManyRules,
  measureRequest,
  type Generation,
  type Generations,
  type ProxySnapshot,
  type ProxySubscriber,
  type ResourceSet,
  type Steps,
  type Translate,
} from "../../mesh/xds/index.ts";
import { messageOf } from "../../errors/index.ts";
import { LimitError, LIMITS, memoryUpTo, type Account } from "../../limits/index.ts";
import { oncePer, unsupportedFieldOf, type NodeService } from "../../model/index.ts";
import type { SerialQueue } from "../../platform/index.ts";
import type { LocalState, ServiceEntry } from "../local/local-state.ts";
import { tokenOf } from "../local/registration-context.ts";
import { PreviousUpstreams } from "./previous-upstreams.ts";
import { readSnapshot } from "./read-snapshot.ts";
import type { SnapshotContext } from "./read-upstream.ts";
import { Dependencies, type SharedSources } from "./shared-sources.ts";

/** Functions that translate the state of the mesh into resources, by the kind of the proxy. */
const TRANSLATORS: Readonly<Record<string, Translate>> = {
  "connect-proxy": sidecarResources,
  "api-gateway": apiGatewayResources,
  "ingress-gateway": ingressResources,
  "terminating-gateway": terminatingResources,
  "mesh-gateway": meshGatewayResources,
};

/**
 * The delay before the configuration is rebuilt, so that changes that come together cause only one
 * rebuild.
 */
const REBUILD_DELAY_MS = 50;
/**
 * The delay after which a configuration that did not fit into memory is built again. Other proxies
 * can have released memory by then.
 */
const RETRY_MS = 60_000;

/**
 * How long the first configuration, or the change of an upstream, waits for services such as those
 * of an unreachable datacenter.
 */
const WAIT_MS = 10_000;

/**
 * Returns why a service cannot have an Envoy. The result is cached for each registration, because
 * thousands of streams without a token can wait for the same large one.
 */
export const faultOf = oncePer(findFault);

type Fault = Parameters<ProxySubscriber["refuse"]>;

function findFault(service: NodeService): Fault | undefined {
  const { Kind, Proxy } = service;
  if (!Object.hasOwn(TRANSLATORS, Kind)) {
    return ["unimplemented", `services of kind "${Kind}" have no configuration`];
  }
  const field = unsupportedFieldOf(Proxy);
  if (field === undefined) return undefined;
  return ["unimplemented", `${field} is not supported: remove it from the registration`];
}

export type ProxyRegistration = Pick<ServiceEntry, "service" | "registered" | "token" | "origin">;

export interface MeshOptions extends Omit<
  SnapshotContext,
  "isTooLarge" | "refuse" | "previous" | "waitsFor"
> {
  readonly state: Pick<LocalState, "onChange" | "checkPathsOf" | "unconfiguredProxies"> & {
    readonly services: ReadonlyMap<string, ProxyRegistration>;
  };
}

export interface ProxyConfigurationOptions extends MeshOptions {
  readonly id: string;
  readonly sources: SharedSources;
  /**
   * The rebuilds of all proxies, and the endpoints that the last one has encoded. One runs at a
   * time, since it can need the whole pool.
   */
  readonly recent: { readonly rebuilds: SerialQueue; endpoints?: ResourceSet["endpoints"] };
  /** Called when the last Envoy has disconnected. */
  readonly onUnused: () => void;
}

type AcceptedSubscriber = Pick<ProxySubscriber, "update" | "ruleVersions" | "onReport">;

interface Encoded {
  readonly resources: ResourceSet;
  /** The snapshot from which the resources follow; missing if they have older clusters. */
  readonly snapshot?: ProxySnapshot;
  /**
   * The clusters of the upstreams that authorize traffic, by service. A snapshot beyond a limit can
   * lack these upstreams, but their clusters stay.
   */
  readonly authorizers: ReadonlyMap<string, string>;
}

const tooLarge = (): LimitError =>
  new LimitError("memory_mesh", "the proxy's services do not fit in memory");

/** The memory of a resource, without its name and content. */
const RESOURCE_BYTES = 256;

function measureResources(resources: ResourceSet): number {
  let sizeBytes = 0;
  for (const ofType of Object.values(resources)) {
    for (const [name, { bytes }] of ofType) {
      sizeBytes += RESOURCE_BYTES + name.length + bytes.length;
    }
  }
  return sizeBytes;
}

type Services = Pick<ProxySnapshot, "upstreams" | "dialed">;

export class ProxyConfiguration implements Disposable {
  readonly #options: ProxyConfigurationOptions;
  readonly #subscribers = new Set<AcceptedSubscriber>();
  readonly #dependencies: Dependencies;
  readonly #registration: Disposable;
  /** The memory account for the proxy's encoded resources. */
  readonly #account: Account;
  /**
   * The generations of the connections to the proxy's services (mesh/xds/generations.ts).
   * Undefined before the first configuration.
   */
  #generations: Generations | undefined;
  /** When the wait for each unknown target ends, by its ID. */
  #targetWaits: ReadonlyMap<string, number> = new Map();
  /**
   * The services in the last configuration. Undefined before the first one, and while the services
   * exceed a limit.
   */
  #previous: Services | undefined;
  #encoded: Encoded | undefined;
  /** The resources that Envoys get. */
  #published: ResourceSet | undefined;
  /** The timer that starts the next rebuild. Undefined if no rebuild is waiting. */
  #delay: Disposable | undefined;
  #retry: Disposable | undefined;
  #waitEndsAt: number | undefined;
  #isDisposed = false;
  /** The token with which the last snapshot was read. */
  #token = "";
  #isAllowedByDefault = false;
  #faults: ReadonlySet<string> = new Set();

  constructor(options: ProxyConfigurationOptions) {
    const { id, sources, state, memory } = options;
    this.#options = options;
    this.#account = memory.open("mesh", id);
    this.#dependencies = new Dependencies(sources, memory.poolBytes("mesh"), this.#rebuildSoon);
    this.#registration = state.onChange(id, this.#rebuildSoon);
    this.#rebuildSoon();
  }

  /**
   * Reads everything again if the agent has got another token for the registration, or another
   * default policy.
   */
  followConfig(): void {
    const { state, id, config } = this.#options;
    const entry = state.services.get(id);
    const hasOtherToken = entry !== undefined && tokenOf(this.#options, entry) !== this.#token;
    const hasOtherPolicy = allowsConnectionsByDefault(config()) !== this.#isAllowedByDefault;
    if (hasOtherToken || hasOtherPolicy) this.#rebuildSoon();
  }

  subscribe(subscriber: AcceptedSubscriber): Disposable {
    this.#subscribers.add(subscriber);
    if (this.#published === undefined) subscriber.onReport(this.#rebuildSoon);
    else subscriber.update(this.#published);
    return {
      [Symbol.dispose]: () => {
        this.#subscribers.delete(subscriber);
        if (this.#subscribers.size === 0) this.#options.onUnused();
      },
    };
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true;
    const owned = [this.#delay, this.#retry, this.#registration, this.#dependencies, this.#account];
    for (const one of owned) one?.[Symbol.dispose]();
  }

  readonly #rebuildSoon = (): void => {
    const { clock, recent } = this.#options;
    this.#delay ??= clock.after(REBUILD_DELAY_MS, () => {
      void recent.rebuilds.run(() => this.#rebuild());
    });
  };

  #rebuildAfter(delayMs: number): void {
    this.#retry?.[Symbol.dispose]();
    this.#retry = this.#options.clock.after(delayMs, this.#rebuildSoon);
  }

  /**
   * Rebuilds the configuration in small steps. Errors are only logged, because the settings of one
   * proxy must not end the agent.
   */
  async #rebuild(): Promise<void> {
    const { id: proxy, logger, scheduler } = this.#options;
    try {
      const steps = this.#update();
      do await scheduler.yield("bulk", "proxies");
      while (!this.#isDisposed && steps.next().done !== true);
    } catch (error) {
      logger.error("Cannot update a proxy or its intentions: correct its settings", {
        proxy,
        error: messageOf(error),
      });
    }
  }

  *#update(): Steps<void> {
    const { state, id, limitLog } = this.#options;
    this.#delay = undefined;
    const entry = state.services.get(id);
    const translate = TRANSLATORS[entry?.service.Kind ?? ""];
    if (entry === undefined || translate === undefined || faultOf(entry.service)) return;
    const resourcesOf = withSharedSettings(translate);

    // An Envoy can have a configuration from before a restart of the agent, and closes the
    // connections of everything that the next configuration omits. So the first configuration waits
    // until the proxy's settings have been read from the config entries.
    const last = this.#encoded?.resources;
    if (last === undefined && state.unconfiguredProxies.has(id)) return;
    const read = this.#readSnapshot(entry);
    if (read === undefined) return;
    // The first configuration waits until an Envoy has reported its versions, in order to reuse the
    // generations in them (mesh/xds/generations.ts). With new generations, Envoy would close its
    // connections.
    if (last === undefined && this.#reportedVersions() === undefined) return;
    const { snapshot, refusal, generations } = read;
    const mustWait = refusal === undefined && this.#mustWaitForServices();
    if (mustWait && last === undefined) return;

    if ((snapshot.identities ?? [snapshot]).some(hasTooManyRules)) {
      limitLog.exceeded("intention_rules_size", id, "the proxy denies all remaining sources");
    }
    this.#logFaults(snapshot);

    let encoded: Encoded | undefined;
    try {
      if (refusal !== undefined) throw refusal;
      if (!mustWait) encoded = yield* this.#encodeAll(snapshot, resourcesOf);
    } catch (error) {
      if (!(error instanceof LimitError)) throw error;
      this.#refuseServices(error);
    }
    if (encoded === undefined) {
      const kept = this.#encoded?.authorizers ?? [];
      const authorizers = new Map([...authorizerClusters(snapshot), ...kept]);
      const own = { ...snapshot, authorizers };
      const resources = yield* encodeOwnResources(own, resourcesOf, last, this.#logInvalid);
      encoded = { resources, authorizers };
    }

    this.#encoded = encoded;
    this.#generations = generations;
    this.#published = withGenerations(encoded.resources, generations);
    for (const subscriber of this.#subscribers) subscriber.update(this.#published);
  }

  readonly #logInvalid = (error: unknown): void => {
    const { id: proxy, logger } = this.#options;
    const text = "A proxy keeps the last version of an invalid resource: correct its settings";
    logger.error(text, { proxy, error: messageOf(error) });
  };

  /** Logs each fault once, when it appears. */
  #logFaults(snapshot: ProxySnapshot): void {
    const { id: proxy, logger } = this.#options;
    const faults = new Set(faultsOfSettings(snapshot));
    for (const error of faults) {
      if (this.#faults.has(error)) continue;
      logger.error("A proxy cannot apply a setting: correct or remove it", { proxy, error });
    }
    this.#faults = faults;
  }

  /** Returns the versions of the rules from the first Envoy that has reported all of them. */
  #reportedVersions(): ReadonlyMap<string, string> | undefined {
    return [...this.#subscribers].find((one) => one.ruleVersions !== undefined)?.ruleVersions;
  }

  /**
   * Reads everything that the proxy's configuration depends on. If a limit is exceeded, the result
   * has a `refusal`, and its snapshot lacks services.
   */
  #readSnapshot(
    entry: ProxyRegistration,
  ):
    | { snapshot: ProxySnapshot; refusal: LimitError | undefined; generations: Generations }
    | undefined {
    const { state, id, config, clock, limitLog } = this.#options;
    const dependencies = this.#dependencies;
    this.#token = tokenOf(this.#options, entry);
    this.#isAllowedByDefault = allowsConnectionsByDefault(config());

    using previous = new PreviousUpstreams(this.#previous ?? { upstreams: [] });
    let refusal: LimitError | undefined;
    const now = clock.now();
    const targetWaits = new Map<string, number>();
    const context: SnapshotContext = {
      ...this.#options,
      previous,
      isTooLarge: () => dependencies.isTooLarge,
      refuse: (error) => (refusal = error),
      waitsFor: (target) => {
        const endsAt = this.#targetWaits.get(target) ?? now + WAIT_MS;
        targetWaits.set(target, endsAt);
        return now < endsAt;
      },
    };

    const known = this.#generations ?? reportedGenerations(this.#reportedVersions() ?? new Map());
    const generations = new Map<string, Generation>();
    const snapshot = dependencies.run(() =>
      readSnapshot(
        context,
        entry,
        (key, source) => dependencies.read(key, source),
        ({ identity = "", ...access }) => {
          const generation = nextGeneration(known.get(identity), access);
          generations.set(identity, generation);
          return generation.id;
        },
      ),
    );
    if (snapshot === undefined) return undefined;

    this.#targetWaits = targetWaits;
    const ends = [...targetWaits.values()].filter((endsAt) => endsAt > now);
    if (ends.length > 0) this.#rebuildAfter(ends.reduce((a, b) => Math.min(a, b)) - now);

    const fitting = withinValueLimit(snapshot);
    if (fitting !== snapshot) {
      limitLog.exceeded("envoy_json_values", id, "the settings beyond it are invalid");
    }
    if (dependencies.isTooLarge) refusal ??= tooLarge();
    const checks = { paths: state.checkPathsOf(id), agentAddress: config().advertiseAddr };
    return { snapshot: { ...fitting, checks }, refusal, generations };
  }

  /**
   * Reports whether the proxy waits for unknown services, because there are no previous ones to
   * replace them.
   */
  #mustWaitForServices(): boolean {
    if (this.#previous !== undefined || !this.#dependencies.hasUnknownValues) return false;
    const now = this.#options.clock.now();
    this.#waitEndsAt ??= now + WAIT_MS;
    if (now < this.#waitEndsAt) this.#rebuildAfter(this.#waitEndsAt - now);
    return now < this.#waitEndsAt;
  }

  #refuseServices(error: LimitError): void {
    const { id: proxy, logger, limitLog } = this.#options;
    limitLog.report(error, proxy);
    // `limitLog` names only one proxy in a minute, so each affected proxy also logs an error.
    if (this.#previous !== undefined || this.#encoded === undefined) {
      logger.error("A proxy keeps its clusters and routes, or gets none: reduce its services", {
        proxy,
        error: error.message,
      });
    }
    this.#previous = undefined;
    this.#waitEndsAt = undefined;
    this.#rebuildAfter(RETRY_MS);
  }

  /**
   * Encodes the resources of a snapshot, and accounts for their memory.
   *
   * @throws {LimitError} if the resources do not fit into memory, or their names into a request of
   *   Envoy
   */
  *#encodeAll(snapshot: ProxySnapshot, resourcesOf: Translate): Steps<Encoded> {
    const encoded = yield* this.#encode(snapshot, resourcesOf);
    // The limit must fit the names twice, because during a change Envoy has the old and the new
    // ones.
    if (2 * measureRequest(encoded.resources) > LIMITS.xds_request_size.value) {
      throw new LimitError("xds_request_size", "Envoy could not list all of the proxy's clusters");
    }
    if (!this.#account.resize(measureResources(encoded.resources))) throw this.#account.exceeded();
    this.#previous = snapshot;
    return encoded;
  }

  *#encode(snapshot: ProxySnapshot, resourcesOf: Translate): Steps<Encoded> {
    const { memory, recent } = this.#options;
    const last = this.#encoded;
    // Most changes concern only instances. Then only the endpoints are encoded again.
    if (last?.snapshot !== undefined && differsOnlyInInstances(last.snapshot, snapshot)) {
      const reusable = [last.resources.endpoints, recent.endpoints];
      recent.endpoints = yield* encodeEndpoints(snapshot, reusable);
      return { ...last, resources: { ...last.resources, endpoints: recent.endpoints }, snapshot };
    }
    yield;
    const messages = resourcesOf(snapshot);
    // Check the size before encoding, because the messages share repeated settings, and only the
    // encoding copies them. `extension` contains the intentions, which have their own limit.
    const maxBytes = memory.poolBytes("mesh");
    if (memoryUpTo({ ...messages, extension: [] }, maxBytes) > maxBytes) throw tooLarge();
    let isComplete = true;
    const resources = yield* encodeResources(messages, last?.resources, (error) => {
      isComplete = false;
      this.#logInvalid(error);
    });
    return {
      resources,
      authorizers: authorizerClusters(snapshot),
      ...(isComplete && { snapshot }),
    };
  }
}
