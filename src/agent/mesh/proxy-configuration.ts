/**
 * The configuration of one proxy. Follows everything that it depends on, as long as an Envoy uses it.
 *
 * The owners of its upstreams decide about their size, and must not keep intentions and certificates from the proxy. So if its services
 * exceed a limit, it keeps their previous resources, and only its own ones are updated.
 */
import {
  apiGatewayResources,
  authorizerClusters,
  differsOnlyInInstances,
  encodeEndpoints,
  encodeResources,
  encodeNextResources,
  faultsOfSettings,
  ingressResources,
  meshGatewayResources,
  nextGeneration,
  sidecarResources,
  terminatingResources,
  withoutCustomMessages,
  withSharedSettings,
  encodeOwnResources,
  denyingPermissions,
  hasPermissions,
  hasTooManyRules,
  measureRequest,
  type Generation,
  type ProxySnapshot,
  type ProxySubscriber,
  type ResourceSet,
  type Steps,
  type Translate,
} from "../../connect/xds/index.ts";
import { messageOf } from "../../errors/index.ts";
import { LimitError, LIMITS, memoryUpTo, type Account } from "../../limits/index.ts";
import { oncePer, unsupportedFieldOf, type NodeService } from "../../model/index.ts";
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

/** Collects changes that come together. */
const REBUILD_DELAY_MS = 50;
/** Other proxies can have released memory by then. */
const RETRY_MS = 60_000;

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
  if (field === undefined) return undefined;
  return ["unimplemented", `${field} is not supported: remove it from the registration`];
}

export type ProxyRegistration = Pick<ServiceEntry, "service" | "token" | "origin">;

export interface MeshOptions extends Omit<SnapshotContext, "isTooLarge" | "refuse" | "previous"> {
  readonly state: Pick<LocalState, "onChange" | "checkPathsOf" | "unconfiguredProxies"> & {
    readonly services: ReadonlyMap<string, ProxyRegistration>;
  };
}

export interface ProxyConfigurationOptions extends MeshOptions {
  readonly id: string;
  readonly sources: SharedSources;
  /** The last rebuild of any proxy, and the endpoints that it has encoded. One runs at a time, since it can need the whole pool. */
  readonly recent: { rebuild: Promise<void>; endpoints?: ResourceSet["endpoints"] };
  /** Called when the last Envoy has disconnected. */
  readonly onUnused: () => void;
}

type AcceptedSubscriber = Pick<ProxySubscriber, "update">;

interface Encoded {
  readonly resources: ResourceSet;
  /** The snapshot from which the resources follow; missing if they have older clusters. */
  readonly snapshot?: ProxySnapshot;
  /** A snapshot beyond a limit can lack these upstreams, but their clusters stay. */
  readonly authorizers: ReadonlyMap<string, string>;
}

const tooLarge = (): LimitError =>
  new LimitError("memory_mesh", "the services of the proxy do not fit into memory");

/** The memory of a resource, without its name and content. */
const RESOURCE_BYTES = 256;

function measureResources(resources: ResourceSet): number {
  let sizeBytes = 0;
  for (const ofType of Object.values(resources)) {
    for (const [name, { bytes }] of ofType)
      sizeBytes += RESOURCE_BYTES + name.length + bytes.length;
  }
  return sizeBytes;
}

type Services = Pick<ProxySnapshot, "upstreams" | "dialed">;

export class ProxyConfiguration implements Disposable {
  readonly #options: ProxyConfigurationOptions;
  readonly #subscribers = new Set<AcceptedSubscriber>();
  readonly #dependencies: Dependencies;
  readonly #registration: Disposable;
  /** For the encoded resources. */
  readonly #account: Account;
  /** The services of a terminating gateway whose intentions had permissions when its listener was encoded. */
  #withPermissions: ReadonlySet<string | undefined> = new Set();
  /** By the service that a terminating gateway represents; "" for other proxies. */
  #generations = new Map<string, Generation>();
  /** Undefined before the first configuration, and while the services exceed a limit. */
  #previous: Services | undefined;
  #encoded: Encoded | undefined;
  /** Set while a rebuild waits for its start. */
  #delay: Disposable | undefined;
  #retry: Disposable | undefined;
  #waitEndsAt: number | undefined;
  #isDisposed = false;
  /** Of the last snapshot. */
  #token = "";
  #faults: ReadonlySet<string> = new Set();

  constructor(options: ProxyConfigurationOptions) {
    const { id, sources, state, memory } = options;
    this.#options = options;
    this.#account = memory.open("mesh", id);
    this.#dependencies = new Dependencies(sources, memory.poolBytes("mesh"), this.#rebuildSoon);
    this.#registration = state.onChange(id, this.#rebuildSoon);
    this.#rebuildSoon();
  }

  /** Reads everything again if the agent has got another token for the registration. */
  followToken(): void {
    const entry = this.#options.state.services.get(this.#options.id);
    if (entry !== undefined && tokenOf(this.#options, entry) !== this.#token) this.#rebuildSoon();
  }

  subscribe(subscriber: AcceptedSubscriber): Disposable {
    this.#subscribers.add(subscriber);
    if (this.#encoded !== undefined) subscriber.update(this.#encoded.resources);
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
      recent.rebuild = recent.rebuild.then(() => this.#rebuild());
    });
  };

  #rebuildAfter(delayMs: number): void {
    this.#retry?.[Symbol.dispose]();
    this.#retry = this.#options.clock.after(delayMs, this.#rebuildSoon);
  }

  /** Never rejects: the settings of one proxy must not end the agent. */
  async #rebuild(): Promise<void> {
    const { id: proxy, logger, scheduler } = this.#options;
    try {
      const steps = this.#update();
      do await scheduler.yield("bulk", "proxies");
      while (!this.#isDisposed && steps.next().done !== true);
    } catch (error) {
      logger.error("Cannot update a proxy, not even its intentions: correct its settings", {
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
    // An Envoy can have a configuration from before a restart of the agent. It closes the connections of all that the first one omits.
    const last = this.#encoded?.resources;
    if (last === undefined && state.unconfiguredProxies.has(id)) return;
    const { snapshot, refusal } = this.#readSnapshot(entry);
    if (snapshot === undefined) return;
    const mustWait = refusal === undefined && this.#mustWaitForServices();
    if (mustWait && last === undefined) return;
    if ((snapshot.identities ?? [snapshot]).some(hasTooManyRules)) {
      limitLog.exceeded("intention_rules_size", id, "the proxy denies all further sources");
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
    const kept = this.#encoded?.authorizers ?? [];
    encoded ??= yield* this.#withValidSettings(this.#forKeptListener(snapshot), function* (valid) {
      const authorizers = new Map([...authorizerClusters(valid), ...kept]);
      const resources = yield* encodeOwnResources({ ...valid, authorizers }, resourcesOf, last);
      return { resources, authorizers };
    });
    this.#encoded = encoded;
    for (const subscriber of this.#subscribers) subscriber.update(encoded.resources);
  }

  /** Logs each fault once, when it appears. */
  #logFaults(snapshot: ProxySnapshot): void {
    const { id: proxy, logger } = this.#options;
    // Extensions look at the clusters of upstreams, whose custom messages can be invalid.
    const valid = snapshot.extensions?.length ? withoutCustomMessages(snapshot) : snapshot;
    const faults = new Set(faultsOfSettings(valid));
    for (const error of faults) {
      if (this.#faults.has(error)) continue;
      logger.error("A proxy cannot apply a setting: correct or remove it", { proxy, error });
    }
    this.#faults = faults;
  }

  /** The listener of a terminating gateway merges slashes only for services that had permissions. For others, `//admin` would pass new ones. */
  #forKeptListener(snapshot: ProxySnapshot): ProxySnapshot {
    const identities = snapshot.identities?.map((one) =>
      this.#withPermissions.has(one.identity) ? one : denyingPermissions(one),
    );
    return identities === undefined ? snapshot : { ...snapshot, identities };
  }

  /** With a refusal, the snapshot lacks services. */
  #readSnapshot(entry: ProxyRegistration): {
    readonly snapshot?: ProxySnapshot;
    readonly refusal?: LimitError | undefined;
  } {
    const { state, id, config } = this.#options;
    const dependencies = this.#dependencies;
    this.#token = tokenOf(this.#options, entry);
    using previous = new PreviousUpstreams(this.#previous ?? { upstreams: [] });
    let refusal: LimitError | undefined;
    const context: SnapshotContext = {
      ...this.#options,
      previous,
      isTooLarge: () => dependencies.isTooLarge,
      refuse: (error) => (refusal = error),
    };
    const generations = new Map<string, Generation>();
    const snapshot = dependencies.run(() =>
      readSnapshot(
        context,
        entry,
        (key, source) => dependencies.read(key, source),
        ({ identity = "", ...access }) => {
          const generation = nextGeneration(this.#generations.get(identity), access);
          generations.set(identity, generation);
          return generation.id;
        },
      ),
    );
    if (snapshot === undefined) return {};
    this.#generations = generations;
    if (dependencies.isTooLarge) refusal ??= tooLarge();
    const checks = { paths: state.checkPathsOf(id), agentAddress: config().advertiseAddr };
    return { snapshot: { ...snapshot, checks }, refusal };
  }

  /** Reports whether the proxy waits for unknown services, because there are no previous ones to replace them. */
  #mustWaitForServices(): boolean {
    if (this.#previous !== undefined || !this.#dependencies.hasUnknownValues) return false;
    const now = this.#options.clock.now();
    this.#waitEndsAt ??= now + FIRST_WAIT_MS;
    if (now < this.#waitEndsAt) this.#rebuildAfter(this.#waitEndsAt - now);
    return now < this.#waitEndsAt;
  }

  #refuseServices(error: LimitError): void {
    const { id: proxy, logger, limitLog } = this.#options;
    limitLog.report(error, proxy);
    // The warning about a limit names only one proxy in a minute.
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

  /** @throws {LimitError} if the resources do not fit into memory, or their names into a request of Envoy */
  *#encodeAll(snapshot: ProxySnapshot, resourcesOf: Translate): Steps<Encoded> {
    const encoded = yield* this.#withValidSettings(snapshot, (valid) =>
      this.#encode(valid, resourcesOf),
    );
    // During a change, Envoy has the old and the new names.
    if (2 * measureRequest(encoded.resources) > LIMITS.xds_request_size.value) {
      throw new LimitError("xds_request_size", "an Envoy could not list all clusters of the proxy");
    }
    if (!this.#account.resize(measureResources(encoded.resources))) throw this.#account.exceeded();
    this.#previous = snapshot;
    this.#withPermissions = new Set(
      snapshot.identities?.filter(hasPermissions).map((one) => one.identity),
    );
    return encoded;
  }

  /** @throws if a setting has a value that Envoy's messages cannot contain. The last resources stay in use then. */
  *#withValidSettings(
    snapshot: ProxySnapshot,
    encode: (snapshot: ProxySnapshot) => Steps<Encoded>,
  ): Steps<Encoded> {
    try {
      return yield* encode(snapshot);
    } catch (error) {
      if (error instanceof LimitError && error.limit !== "envoy_json_values") throw error;
      // The proxy must still get new intentions and certificates.
      const { id: proxy, logger, limitLog } = this.#options;
      limitLog.report(error, proxy);
      logger.error("Ignoring all envoy_..._json settings of a proxy: correct the invalid one", {
        proxy,
        error: messageOf(error),
      });
    }
    return yield* encode(withoutCustomMessages(snapshot));
  }

  *#encode(snapshot: ProxySnapshot, resourcesOf: Translate): Steps<Encoded> {
    const { id: proxy, logger, memory, recent } = this.#options;
    const last = this.#encoded;
    // Most changes concern only instances.
    if (last?.snapshot !== undefined && differsOnlyInInstances(last.snapshot, snapshot)) {
      const reusable = [last.resources.endpoints, recent.endpoints];
      recent.endpoints = yield* encodeEndpoints(snapshot, reusable);
      return { ...last, resources: { ...last.resources, endpoints: recent.endpoints }, snapshot };
    }
    yield;
    const messages = resourcesOf(snapshot);
    // The messages refer to repeated settings, and only their encoding copies them. Intentions have their own limit.
    const maxBytes = memory.poolBytes("mesh");
    if (memoryUpTo({ ...messages, extension: [] }, maxBytes) > maxBytes) throw tooLarge();
    let isComplete = true;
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
    return {
      resources,
      authorizers: authorizerClusters(snapshot),
      ...(isComplete && { snapshot }),
    };
  }
}
