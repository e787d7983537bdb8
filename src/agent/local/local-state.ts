/**
 * The services and checks registered with this agent, and which of them differ from the catalog.
 * Anti-entropy writes the differences.
 */
import { createHash } from "node:crypto";
import { criticalSince } from "../../checks/index.ts";
import { stringifyFreeForm } from "../../limits/index.ts";
import {
  foldCase,
  isProxyKind,
  sameRecord,
  type CheckDefinition,
  type CheckStatus,
  type HealthCheck,
  type NodeService,
} from "../../model/index.ts";
import { pause, type Clock, type Instant } from "../../platform/index.ts";

/**
 * The source of a registration. A reload replaces the registrations of the configuration, and keeps
 * those of the API.
 */
export type Origin = "config" | "api";

export interface ServiceEntry {
  /**
   * The service as the catalog should have it. For a proxy, this includes the settings from config
   * entries.
   */
  readonly service: NodeService;
  /** The service as it was registered, without the settings from config entries. */
  readonly registered: NodeService;
  readonly contentHash: string;
  readonly token: string;
  readonly origin: Origin;
  /**
   * Whether the service was registered as the sidecar of another service, and is removed with it.
   */
  readonly isSidecar: boolean;
}
export interface CheckEntry {
  readonly check: HealthCheck;
  readonly token: string;
  readonly origin: Origin;
  /**
   * The definition from which the check runs. Undefined for maintenance mode, which has nothing to
   * run.
   */
  readonly definition: CheckDefinition | undefined;
  readonly deregisterAfterMs: number;
  readonly criticalSince: Instant | undefined;
  /** Whether only the output differs from the catalog, and its write is deferred. */
  isOutputDeferred: boolean;
}

type RegistrationOptions = Pick<ServiceEntry, "token" | "origin"> &
  Partial<Pick<ServiceEntry, "isSidecar">>;
type AddSettings = (proxy: NodeService) => NodeService;

/** The path of a check, which a proxy serves to this agent. */
export type CheckPath = NonNullable<NodeService["Proxy"]["Expose"]["Paths"]>[number];

/** A record that was deregistered from this agent, or that it does not know. */
export interface Removal {
  /** The token of the registration; "" if it is unknown. */
  readonly token: string;
  /** The service of a check; "" for a check of the node, and for a service. */
  readonly serviceId: string;
}

export class LocalState {
  readonly services = new Map<string, ServiceEntry>();
  readonly checks = new Map<string, CheckEntry>();
  /** The IDs of the services that differ from the catalog. */
  readonly unsyncedServices = new Set<string>();
  readonly unsyncedChecks = new Set<string>();
  /**
   * Why the servers refused records, by ID. They are written again when they are registered again,
   * even if unchanged.
   */
  readonly refusedServices = new Map<string, unknown>();
  readonly refusedChecks = new Map<string, unknown>();
  /**
   * IDs of proxies whose settings have not been read from config entries since they were
   * registered.
   */
  readonly unconfiguredProxies = new Set<string>();
  /** IDs of proxies with `expose { checks = true }`. */
  readonly exposingProxies = new Set<string>();
  /** The services to remove from the catalog, by ID. */
  readonly removedServices = new Map<string, Removal>();
  readonly removedChecks = new Map<string, Removal>();
  /**
   * The tokens of the API requests whose changes the catalog does not have yet, by ID. The history
   * names them as the authors.
   */
  readonly callerTokens = { service: new Map<string, string>(), check: new Map<string, string>() };

  /** IDs of the checks of each service; those of the node have the key "". */
  readonly #checksByService = new Groups<string>();
  readonly #servicesByFoldedId = new Groups<string>();
  readonly #checksByFoldedId = new Groups<string>();
  readonly #clock: Clock;
  /** Functions that add the settings of config entries to proxies, by service ID. */
  readonly #settings = new Map<string, AddSettings>();
  /** The paths that each proxy exposes for checks, by the ID of the proxy. */
  readonly #checkPaths = new Map<string, readonly CheckPath[]>();
  /** The listeners for the changes of each service, by service ID. */
  readonly #serviceListeners = new Groups<() => void>();
  readonly #checkListeners = new Groups<() => void>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Adds or replaces a service. An identical one is not marked as unsynced: some programs repeat it
   * every few seconds.
   */
  putService(given: NodeService, options: RegistrationOptions): void {
    const { token } = options;
    const entry = this.services.get(given.ID);
    const registered = withSharedTags(given, entry?.service);
    // A proxy keeps the settings from config entries that were read for its previous registration,
    // until they are read for the new one.
    const service = this.#settings.get(given.ID)?.(registered) ?? registered;
    if (isProxyKind(service.Kind)) this.unconfiguredProxies.add(service.ID);
    const wasAccepted = !this.refusedServices.delete(service.ID);
    const isUnchanged = wasAccepted && entry?.token === token && sameRecord(entry.service, service);
    this.removedServices.delete(service.ID);
    this.services.set(service.ID, new LocalService(service, { ...options, registered }));
    if (!isUnchanged) this.unsyncedServices.add(service.ID);
    this.#servicesByFoldedId.add(foldCase(service.ID), service.ID);
    this.#updateServiceFields(service);
    this.#updateExposing(service);
    this.#notify(service.ID);
  }

  /**
   * Sets the function that adds the settings of config entries to a proxy, and applies it.
   *
   * @returns whether the registration changed
   */
  configureProxy(id: string, addSettings: AddSettings): boolean {
    const entry = this.services.get(id);
    if (entry === undefined) return false;
    this.#settings.set(id, addSettings);
    const service = addSettings(entry.registered);
    if (sameRecord(entry.service, service)) return false;
    this.services.set(id, new LocalService(service, entry));
    this.unsyncedServices.add(id);
    this.#updateExposing(service);
    this.#notify(id);
    return true;
  }

  /** Records that the registration of a proxy has the settings of all config entries. */
  markConfigured(id: string): void {
    if (this.unconfiguredProxies.delete(id)) this.#notify(id);
  }

  #updateExposing({ ID, Kind, Proxy }: NodeService): void {
    if (Kind === "connect-proxy" && Proxy.Expose.Checks) this.exposingProxies.add(ID);
    else this.exposingProxies.delete(ID);
  }

  checkPathsOf(proxyId: string): readonly CheckPath[] {
    return this.#checkPaths.get(proxyId) ?? [];
  }

  setCheckPaths(proxyId: string, paths: readonly CheckPath[]): void {
    if (paths.length === 0) this.#checkPaths.delete(proxyId);
    else this.#checkPaths.set(proxyId, paths);
    this.#notify(proxyId);
  }

  /**
   * Sets the proxy's port through which a check runs.
   *
   * @param ExposedPort 0: the check runs directly
   */
  setExposedPort(checkId: string, ExposedPort: number): void {
    const entry = this.checks.get(checkId);
    if (entry === undefined || entry.check.ExposedPort === ExposedPort) return;
    this.checks.set(checkId, { ...entry, check: { ...entry.check, ExposedPort } });
    this.unsyncedChecks.add(checkId);
  }

  removeService(id: string): void {
    const entry = this.services.get(id);
    if (entry === undefined) return;
    this.services.delete(id);
    this.#settings.delete(id);
    this.unconfiguredProxies.delete(id);
    this.exposingProxies.delete(id);
    this.unsyncedServices.delete(id);
    this.refusedServices.delete(id);
    this.#servicesByFoldedId.delete(foldCase(id), id);
    this.removedServices.set(id, { token: entry.token, serviceId: "" });
    this.#notify(id);
  }

  /** Adds or replaces a check. An identical one is not marked as unsynced. */
  putCheck(
    check: HealthCheck,
    options: {
      readonly token: string;
      readonly origin: Origin;
      readonly definition: CheckDefinition | undefined;
      readonly deregisterAfterMs: number;
    },
  ): void {
    const entry = this.checks.get(check.CheckID);
    const wasAccepted = !this.refusedChecks.delete(check.CheckID);
    const isUnchanged =
      wasAccepted && entry?.token === options.token && sameRecord(entry.check, check);
    if (entry !== undefined) this.#checksByService.delete(entry.check.ServiceID, check.CheckID);
    this.removedChecks.delete(check.CheckID);
    if (!isUnchanged) this.unsyncedChecks.add(check.CheckID);
    this.checks.set(check.CheckID, {
      ...options,
      check,
      criticalSince: criticalSince(undefined, check.Status as CheckStatus, this.#clock.now()),
      isOutputDeferred: isUnchanged && entry.isOutputDeferred,
    });
    this.#checksByService.add(check.ServiceID, check.CheckID);
    this.#checksByFoldedId.add(foldCase(check.CheckID), check.CheckID);
    this.#notifyOfCheck(check.ServiceID);
    if (entry !== undefined && entry.check.ServiceID !== check.ServiceID) {
      this.#notifyOfCheck(entry.check.ServiceID);
    }
  }

  removeCheck(id: string): void {
    const entry = this.checks.get(id);
    if (entry === undefined) return;
    const { ServiceID: serviceId } = entry.check;
    this.#checksByService.delete(serviceId, id);
    this.#checksByFoldedId.delete(foldCase(id), id);
    this.checks.delete(id);
    this.unsyncedChecks.delete(id);
    this.refusedChecks.delete(id);
    this.removedChecks.set(id, { token: entry.token, serviceId });
    this.#notifyOfCheck(serviceId);
  }

  /**
   * Stores the result of a check.
   *
   * @returns whether the status is new. A changed output is marked later.
   */
  updateCheck(id: string, status: CheckStatus, output: string): boolean {
    const entry = this.checks.get(id);
    if (entry === undefined) return false;
    const { check } = entry;
    if (check.Status === status && check.Output === output) return false;
    const isStatusNew = check.Status !== status;

    this.checks.set(id, {
      ...entry,
      check: { ...check, Status: status, Output: output },
      criticalSince: criticalSince(entry.criticalSince, status, this.#clock.now()),
      isOutputDeferred: !isStatusNew,
    });
    if (isStatusNew) {
      this.unsyncedChecks.add(id);
      this.callerTokens.check.delete(id);
    }
    this.#notifyOfCheck(check.ServiceID);
    return isStatusNew;
  }

  /**
   * Records who has changed these records.
   *
   * @param token undefined if the agent itself has changed them
   */
  setCaller(kind: "service" | "check", ids: readonly string[], token: string | undefined): void {
    for (const id of ids) {
      if (token !== undefined && this.#isPending(kind, id)) this.callerTokens[kind].set(id, token);
      else this.callerTokens[kind].delete(id);
    }
  }

  /** Deletes the callers of the changes that were written. */
  removeSyncedCallers(): void {
    for (const kind of ["service", "check"] as const) {
      const tokens = this.callerTokens[kind];
      for (const id of tokens.keys()) if (!this.#isPending(kind, id)) tokens.delete(id);
    }
  }

  #isPending(kind: "service" | "check", id: string): boolean {
    return kind === "service"
      ? this.unsyncedServices.has(id) || this.removedServices.has(id)
      : this.unsyncedChecks.has(id) || this.removedChecks.has(id);
  }

  /**
   * Returns the checks of a service.
   *
   * @param serviceId "": returns the checks of the node
   */
  checksOfService(serviceId: string): readonly CheckEntry[] {
    return this.#checksByService.get(serviceId).flatMap((id) => this.checks.get(id) ?? []);
  }

  /**
   * Returns the services whose IDs differ from this one at most in case. The catalog has one record
   * for all of them.
   */
  servicesWithSameId(id: string): readonly ServiceEntry[] {
    return this.#servicesByFoldedId
      .get(foldCase(id))
      .flatMap((known) => this.services.get(known) ?? []);
  }

  /** Returns the checks whose IDs differ from this one at most in case. */
  checksWithSameId(id: string): readonly CheckEntry[] {
    return this.#checksByFoldedId
      .get(foldCase(id))
      .flatMap((known) => this.checks.get(known) ?? []);
  }

  /** Returns whether a check has this ID, in any case. */
  isCheckIdUsed(id: string): boolean {
    return this.#checksByFoldedId.get(foldCase(id)).length > 0;
  }

  /** Copies the service's name and tags to its checks, as the catalog does. */
  #updateServiceFields({ ID, Service, Tags: ServiceTags }: NodeService): void {
    for (const entry of this.checksOfService(ID)) {
      const { check } = entry;
      if (check.ServiceName === Service && check.ServiceTags === ServiceTags) continue;
      this.checks.set(check.CheckID, {
        ...entry,
        check: { ...check, ServiceName: Service, ServiceTags },
      });
      this.unsyncedChecks.add(check.CheckID);
    }
  }

  /**
   * Calls `listener` after every change of this service, until disposed. Its checks do not count.
   */
  onChange(serviceId: string, listener: () => void): Disposable {
    return this.#serviceListeners.addUntilDisposed(serviceId, listener);
  }

  /**
   * Calls `listener` after every change of a check of this service, until disposed.
   *
   * @param serviceId "": the checks of the node
   */
  onCheckChange(serviceId: string, listener: () => void): Disposable {
    return this.#checkListeners.addUntilDisposed(serviceId, listener);
  }

  #notify(serviceId: string): void {
    for (const listener of this.#serviceListeners.values(serviceId)) listener();
  }

  #notifyOfCheck(serviceId: string): void {
    for (const listener of this.#checkListeners.values(serviceId)) listener();
  }
}

/** Sets of values by key. */
class Groups<T> {
  readonly #groups = new Map<string, Set<T>>();

  get(key: string): readonly T[] {
    return [...this.values(key)];
  }

  values(key: string): Iterable<T> {
    return this.#groups.get(key) ?? [];
  }

  add(key: string, value: T): void {
    const group = this.#groups.get(key);
    if (group === undefined) this.#groups.set(key, new Set([value]));
    else group.add(value);
  }

  addUntilDisposed(key: string, value: T): Disposable {
    this.add(key, value);
    return { [Symbol.dispose]: () => this.delete(key, value) };
  }

  delete(key: string, value: T): void {
    const group = this.#groups.get(key);
    if (group?.delete(value) === true && group.size === 0) this.#groups.delete(key);
  }
}

/**
 * Returns the service with the tags of `known` if they are equal, so that its checks continue to
 * share one list.
 */
function withSharedTags(service: NodeService, known: NodeService | undefined): NodeService {
  const Tags = known?.Tags ?? null;
  if (Tags === null || service.Tags === null || !sameRecord(Tags, service.Tags)) return service;
  return { ...service, Tags };
}

class LocalService implements ServiceEntry {
  readonly service: NodeService;
  readonly registered: NodeService;
  readonly token: string;
  readonly origin: Origin;
  readonly isSidecar: boolean;
  #contentHash: string | undefined;

  constructor(
    service: NodeService,
    {
      registered,
      token,
      origin,
      isSidecar = false,
    }: RegistrationOptions & { readonly registered: NodeService },
  ) {
    this.service = service;
    this.registered = registered;
    this.token = token;
    this.origin = origin;
    this.isSidecar = isSidecar;
  }
  /**
   * The hash of the service's definition. It is computed on demand, because it costs more than the
   * rest of a registration, and is rarely read.
   */
  get contentHash(): string {
    return (this.#contentHash ??= hashOf(this.service));
  }
}

const HASH_DIGITS = 16;

function hashOf(service: NodeService): string {
  return createHash("sha256")
    .update(stringifyFreeForm(service))
    .digest("hex")
    .slice(0, HASH_DIGITS);
}

export interface ServiceChangeQuery {
  readonly id: string;
  /** The hash of the definition that the caller has. */
  readonly hash: string;
  readonly waitMs: number;
  readonly signal: AbortSignal;
}

/**
 * Resolves when the service's hash differs from `hash`, the service is removed, `waitMs` has
 * passed, or `signal` aborts.
 */
export async function waitForServiceChange(
  state: LocalState,
  clock: Clock,
  { id, hash, waitMs, signal }: ServiceChangeQuery,
): Promise<void> {
  const isUnchanged = (): boolean => state.services.get(id)?.contentHash === hash;
  if (!isUnchanged()) return;
  const changed = new AbortController();
  using _subscription = state.onChange(id, () => {
    if (!isUnchanged()) changed.abort();
  });
  await pause(clock, waitMs, AbortSignal.any([signal, changed.signal]));
}
