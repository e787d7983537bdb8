/**
 * Registers and deregisters the services and checks of this agent, for the HTTP API, the
 * configuration and maintenance mode. Each method updates the local state, starts or stops checks,
 * then writes to the catalog and the data directory before it resolves.
 */
import { MIN_DEREGISTER_AFTER_MS, deregisterAfterMs } from "../../checks/index.ts";
import type { RuntimeConfig } from "../../config/index.ts";
import { refused, RollcallError } from "../../errors/index.ts";
import { MILLISECOND, formatDuration } from "../../encoding/go/index.ts";
import type { MaintenanceOptions } from "../../http/index.ts";
import {
  ZERO_CHECK,
  NODE_MAINTENANCE,
  SERVICE_MAINTENANCE_PREFIX,
  STARTING_OUTPUT,
  checkTypeOf,
  isProcessCheck,
  sameRecord,
  sidecarDefinition,
  sidecarId,
  validateCheckDefinition,
  type CheckDefinition,
  type CheckStatus,
  type HealthCheck,
  type ServiceDefinition,
} from "../../model/index.ts";
import { runInBatches } from "../../platform/index.ts";
import type { CheckRunners } from "./check-runners.ts";
import { displacedCheckId, displacedNotes, isDisplaced } from "./displaced-checks.ts";
import { requireDistinctCheckIds, requireDistinctServiceIds } from "./id-spellings.ts";
import type { Origin, ServiceEntry } from "./local-state.ts";
import {
  prepareService,
  withDefaultTaggedAddresses,
  type PreparedService,
} from "./prepare-service.ts";
import type { PersistedCheck, PersistedService } from "./registration-codec.ts";
import type { RegistrationContext } from "./registration-context.ts";
import type { RegistrationMemory } from "./registration-memory.ts";
import { requireCheckFits, requireServiceFits } from "./registration-size.ts";
import type { RegistrationStore } from "./registration-store.ts";

const bad = (text: string): RollcallError => new RollcallError("request/bad", text);

export interface LocalServicesOptions extends RegistrationContext {
  readonly runners: Pick<CheckRunners, "start" | "stop" | "ttlSetter">;
  readonly store: Pick<
    RegistrationStore,
    | "save"
    | "saveTtlState"
    | "takeTtlState"
    | "keepLapsedTtlState"
    | "sidecarPorts"
    | "saveSidecarPorts"
  >;
  readonly sync: () => Promise<void>;
  /**
   * Accounts for the memory of the registrations. Undefined while a configuration is only
   * validated.
   */
  readonly memory?: RegistrationMemory;
}
export interface RegisterServiceOptions {
  readonly origin: Origin;
  readonly replaceExistingChecks: boolean;
  /** Ports that sidecars must not get, besides those of registered services. */
  readonly reservedPorts?: readonly number[];
  /**
   * The token of the API request that causes the change, or undefined for the agent's own changes.
   * The parameter of this name in other methods means the same.
   */
  readonly callerToken?: string | undefined;
}
interface RegisterCheckOptions extends Pick<RegisterServiceOptions, "callerToken"> {
  /**
   * How the check's record shows a duration that is not set. It is "" for a check inside a service
   * definition.
   */
  readonly zeroDuration?: "0s" | "";
  /** Whether the agent had this check before its start, so that its ID cannot be refused. */
  readonly isLost?: boolean;
}
interface AddOptions extends Pick<RegisterCheckOptions, "zeroDuration"> {
  readonly initial?: CheckDefinition["Status"];
  /** The same check under its former ID, whose status and output continue. */
  readonly resumed?: HealthCheck | undefined;
}

interface Registration extends PreparedService {
  readonly token: string;
}

const DEFAULT_NODE_REASON =
  "Maintenance mode is enabled for this node, but no reason was provided. This is a default message.";
const DEFAULT_SERVICE_REASON =
  "Maintenance mode is enabled for this service, but no reason was provided. This is a default message.";

export class LocalServices {
  readonly #options: LocalServicesOptions;

  constructor(options: LocalServicesOptions) {
    this.#options = options;
  }

  async registerService(
    definition: ServiceDefinition,
    options: RegisterServiceOptions,
  ): Promise<void> {
    // Validate the service and its sidecar before either is registered.
    const service = this.#prepare(definition, options.origin);
    const sidecar = this.#prepareSidecar(definition, options);
    const prepared = sidecar === undefined ? [service] : [service, sidecar];
    const ids = prepared.map((of) => of.service.ID);
    const checkIds = prepared.flatMap(({ checks }) => checks.map(({ CheckID }) => CheckID));
    const replaced = options.replaceExistingChecks ? ids : [];
    requireDistinctServiceIds(this.#options, ids, options.origin);
    requireDistinctCheckIds(this.#options, checkIds, options.origin, replaced);
    if (options.origin === "api") {
      this.#options.memory?.requireRoom(prepared.flatMap((one) => [one.service, ...one.checks]));
    }
    const changed = [
      ...this.#putService(service, options),
      ...(sidecar === undefined ? [] : this.#putService(sidecar, { ...options, isSidecar: true })),
    ];
    await this.#saveAndSync(ids, changed, options.callerToken);
  }

  #prepare(definition: ServiceDefinition, origin: Origin, kind?: "sidecar"): Registration {
    const prepared = prepareService(definition, kind);
    for (const check of prepared.checks) this.#requireScriptsEnabled(check, origin);
    requireServiceFits(prepared.service, prepared.checks);
    return { ...prepared, token: definition.Token };
  }

  #prepareSidecar(
    definition: ServiceDefinition,
    { origin, reservedPorts: reserved = [] }: RegisterServiceOptions,
  ): Registration | undefined {
    const { state, config, store } = this.#options;
    const inUse = { services: state.services, reserved, saved: store.sidecarPorts };
    const sidecar = sidecarDefinition(definition, (id) => sidecarPort(inUse, id, config().ports));
    return sidecar && this.#prepare(sidecar, origin, "sidecar");
  }

  /**
   * Saves the ports of the configured sidecars for the next start, because their proxies continue
   * to listen on them.
   */
  saveSidecarPorts(): void {
    const { state, store } = this.#options;
    const sidecars = [...state.services.values()].filter(
      ({ origin, isSidecar }) => origin === "config" && isSidecar,
    );
    store.saveSidecarPorts(new Map(sidecars.map(({ service }) => [service.ID, service.Port])));
  }

  /**
   * Puts a service and its checks into the local state.
   *
   * @returns the IDs of the checks that changed
   */
  #putService(
    { service, checks, warnings, token }: Registration,
    options: RegisterServiceOptions & { readonly isSidecar?: boolean },
  ): Iterable<string> {
    const { state, logger } = this.#options;
    const { origin, replaceExistingChecks, isSidecar = false } = options;
    for (const warning of warnings) logger.warn(warning, { service: service.Service });
    state.putService(service, { token, origin, isSidecar });
    this.#options.memory?.put(service);
    // A check with a new ID succeeds the displaced ones, whose TTL would otherwise fail forever.
    const hasNewCheck = checks.some(
      ({ CheckID }) =>
        state.checks.get(CheckID)?.check.ServiceID !== service.ID &&
        !state.checks.has(displacedCheckId(state, CheckID, service.ID)),
    );
    const changed = new Set(checks.flatMap((check) => this.#claimCheck(check, origin)));
    if (replaceExistingChecks || hasNewCheck) {
      for (const { check, origin: ofCheck } of state.checksOfService(service.ID)) {
        if (changed.has(check.CheckID) || check.Type === "maintenance") continue;
        if (!replaceExistingChecks && !(isDisplaced(check) && ofCheck === origin)) continue;
        this.#removeCheck(check.CheckID);
        changed.add(check.CheckID);
      }
    }
    return changed;
  }

  /**
   * Deregisters a service and its checks. Also deregisters the service's sidecar, if that was
   * registered together with the service.
   */
  async deregisterService(serviceId: string, callerToken?: string): Promise<void> {
    const { state } = this.#options;
    if (serviceId === "") throw refused("ServiceID missing");
    const sidecar = state.services.get(sidecarId(serviceId));
    const serviceIds = [serviceId, ...(sidecar?.isSidecar === true ? [sidecar.service.ID] : [])];
    const checkIds = serviceIds.flatMap((id) =>
      state.checksOfService(id).map(({ check }) => check.CheckID),
    );
    for (const id of checkIds) this.#removeCheck(id);
    for (const id of serviceIds) {
      state.removeService(id);
      this.#options.memory?.remove("service", id);
    }
    await this.#saveAndSync(serviceIds, checkIds, callerToken);
  }

  async registerCheck(
    definition: CheckDefinition,
    origin: Origin,
    { zeroDuration = "0s", isLost = false, callerToken }: RegisterCheckOptions = {},
  ): Promise<void> {
    const CheckID = definition.CheckID === "" ? definition.Name : definition.CheckID;
    if (CheckID === "") throw bad("Missing check name");
    const fault = validateCheckDefinition(definition);
    if (fault !== undefined) throw bad(`Invalid check: ${fault}`);
    this.#requireScriptsEnabled(definition, origin);
    requireCheckFits({ ...definition, CheckID });
    if (!isLost) requireDistinctCheckIds(this.#options, [CheckID], origin);
    if (origin === "api") this.#options.memory?.requireRoom([{ ...definition, CheckID }]);
    const changed = this.#claimCheck({ ...definition, CheckID }, origin, { zeroDuration });
    await this.#saveAndSync([], changed, callerToken);
  }

  async deregisterCheck(checkId: string, callerToken?: string): Promise<void> {
    if (checkId === "") throw refused("CheckID missing");
    this.#removeCheck(checkId);
    await this.#saveAndSync([], [checkId], callerToken);
  }

  async updateTtl(
    checkId: string,
    status: CheckStatus,
    output: string,
    callerToken?: string,
  ): Promise<void> {
    const setTtl = this.#options.runners.ttlSetter(checkId);
    if (setTtl === undefined) {
      throw refused(`CheckID "${checkId}" does not have associated TTL`);
    }
    const { state, store } = this.#options;
    setTtl({ status, output });
    state.setCaller("check", [checkId], callerToken);
    const ttlNs = state.checks.get(checkId)?.definition?.TTL ?? 0;
    const saved = store.saveTtlState(checkId, ttlNs / MILLISECOND);
    // Anti-entropy retries other records on its own schedule.
    await (state.unsyncedChecks.has(checkId) ? Promise.all([this.#options.sync(), saved]) : saved);
  }

  /**
   * Restores a registration of the API after a restart. The first full sync writes it to the
   * catalog.
   */
  restoreService({ service: stored, token, isSidecar }: PersistedService): void {
    // Consul stores proxies and gateways without their default tagged addresses, so add them here.
    const service = { ...stored, TaggedAddresses: withDefaultTaggedAddresses(stored) };
    this.#options.state.putService(service, { token, isSidecar, origin: "api" });
    this.#options.memory?.put(service);
  }

  /**
   * Restores a check as critical, until `CheckRunners.resume`. A TTL check keeps its status and
   * output, for the rest of its TTL.
   */
  restoreCheck({ check, definition, token }: PersistedCheck): void {
    if (definition !== undefined) {
      this.#requireScriptsEnabled(definition, "api");
      const zeroDuration = [check.Interval, check.Timeout].includes("0s") ? "0s" : "";
      this.#claimCheck(definition, "api", { initial: "critical", zeroDuration });
      return;
    }
    const { state, node } = this.#options;
    const instance = this.#serviceEntry(check.ServiceID);
    state.putCheck(
      {
        ...check,
        Node: node().name,
        Status: "critical",
        Output: "",
        ServiceTags: instance?.service.Tags ?? null,
      },
      { token, origin: "api", definition, deregisterAfterMs: 0 },
    );
  }

  async setNodeMaintenance(options: MaintenanceOptions): Promise<void> {
    const { reason } = options;
    await this.#setMaintenance(options, {
      CheckID: NODE_MAINTENANCE,
      Name: "Node Maintenance Mode",
      Notes: reason === "" ? DEFAULT_NODE_REASON : reason,
    });
  }

  async setServiceMaintenance(serviceId: string, options: MaintenanceOptions): Promise<void> {
    const { reason } = options;
    const entry = this.#options.state.services.get(serviceId);
    if (entry === undefined) {
      throw new RollcallError("request/not-found", `No service registered with ID "${serviceId}"`);
    }
    await this.#setMaintenance(options, {
      CheckID: `${SERVICE_MAINTENANCE_PREFIX}${serviceId}`,
      Name: "Service Maintenance Mode",
      Notes: reason === "" ? DEFAULT_SERVICE_REASON : reason,
      ServiceID: serviceId,
      ServiceName: entry.service.Service,
      ServiceTags: entry.service.Tags,
    });
  }

  /** Enables or disables a maintenance mode. Enabling it again keeps the first reason. */
  async #setMaintenance(
    { enable, token, callerToken }: MaintenanceOptions,
    check: Partial<HealthCheck>,
  ): Promise<void> {
    const { state, node, logger } = this.#options;
    const id = check.CheckID ?? "";
    const [subject, fields] = check.ServiceID
      ? ["Service", { service: check.ServiceID }]
      : ["Node", {}];
    if (enable && !state.checks.has(id)) {
      state.putCheck(
        { ...ZERO_CHECK, Node: node().name, Status: "critical", Type: "maintenance", ...check },
        { token, origin: "api", definition: undefined, deregisterAfterMs: 0 },
      );
      logger.info(`${subject} entered maintenance mode`, fields);
    } else if (!enable && state.checks.has(id)) {
      state.removeCheck(id);
      logger.info(`${subject} left maintenance mode`, fields);
    }
    await this.#saveAndSync([], [id], callerToken);
  }

  #requireScriptsEnabled(definition: CheckDefinition, origin: Origin): void {
    if ((definition.ScriptArgs?.length ?? 0) === 0) return;
    const { enableLocalScriptChecks, enableRemoteScriptChecks } = this.#options.config();
    if (origin === "config" && !enableLocalScriptChecks) {
      throw refused(
        "Scripts are disabled on this agent; to enable, configure 'enable_script_checks' or " +
          "'enable_local_script_checks' to true",
      );
    }
    if (origin === "api" && !enableRemoteScriptChecks) {
      throw refused(
        "Scripts are disabled on this agent from remote calls; to enable, configure " +
          "'enable_script_checks' to true",
      );
    }
  }

  /**
   * Adds a check, whose ID another service may be using. That service would count as healthy
   * without its check, so it keeps the check under `displacedCheckId`. A refusal would lock out the
   * apps that register with a new service ID and the same check ID after each crash.
   *
   * @returns the IDs of the checks that changed
   */
  #claimCheck(definition: CheckDefinition, origin: Origin, options: AddOptions = {}): string[] {
    const { state, logger } = this.#options;
    const { CheckID, ServiceID } = definition;
    this.#serviceEntry(ServiceID);
    const changed = [CheckID];

    const taken = state.checks.get(CheckID);
    const owner = taken?.check.ServiceID ?? "";
    // A check of the node applies to all its services, so no service loses such a check.
    if (taken?.definition !== undefined && owner !== "" && ![owner, ""].includes(ServiceID)) {
      const id = displacedCheckId(state, CheckID, owner);
      const kept = { ...taken.definition, CheckID: id, Notes: displacedNotes(CheckID, ServiceID) };
      this.#removeCheck(CheckID);
      changed.push(...this.#claimCheck(kept, taken.origin, { resumed: taken.check }));
      logger.warn("Two services use the same check ID; give each its own", {
        check: CheckID,
        service: ServiceID,
        other_service: owner,
        other_check: id,
      });
    }

    const resumed = state.checks.get(displacedCheckId(state, CheckID, ServiceID))?.check;
    if (resumed !== undefined) {
      this.#removeCheck(resumed.CheckID);
      changed.push(resumed.CheckID);
    }
    this.#addCheck(definition, origin, { resumed, ...options });
    return changed;
  }

  /**
   * Adds a check. One that already exists keeps its status and output until the next result. An
   * unchanged check of the configuration continues to run.
   */
  #addCheck(
    definition: CheckDefinition,
    origin: Origin,
    { initial = definition.Status, zeroDuration = "", resumed }: AddOptions,
  ): void {
    const { state, runners, node, store } = this.#options;
    const { CheckID, ServiceID } = definition;
    const instance = this.#serviceEntry(ServiceID);
    const entry = state.checks.get(CheckID);
    const isNewTtl = entry === undefined && resumed === undefined && definition.TTL > 0;
    const saved = isNewTtl ? store.takeTtlState(CheckID) : undefined;
    const startsCritical =
      initial === "" || initial === "critical" || (isNewTtl && store.keepLapsedTtlState(CheckID));
    const previous =
      entry?.check ?? resumed ?? (saved && { Status: saved.status, Output: saved.output });
    // A registration can't set an output. Until the wrapper's first update, each start of an app
    // would look like a failure without a reason.
    const isStarting = isNewTtl && startsCritical && isProcessCheck(definition);

    const check: HealthCheck = {
      ...ZERO_CHECK,
      Node: node().name,
      CheckID,
      Name: definition.Name,
      Notes: definition.Notes,
      Status: previous?.Status ?? (startsCritical ? "critical" : initial),
      Output: previous?.Output ?? (isStarting ? STARTING_OUTPUT : ""),
      ServiceID,
      ServiceName: instance?.service.Service ?? "",
      ServiceTags: instance?.service.Tags ?? null,
      Type: checkTypeOf(definition) ?? "",
      Interval: definition.Interval === 0 ? zeroDuration : formatDuration(definition.Interval),
      Timeout: definition.Timeout === 0 ? zeroDuration : formatDuration(definition.Timeout),
      ExposedPort: entry?.check.ExposedPort ?? 0,
    };

    const isUnchanged =
      origin === "config" &&
      entry?.origin === "config" &&
      entry.definition !== undefined &&
      sameRecord(entry.definition, definition);
    if (isUnchanged && sameRecord(entry.check, check)) return;

    const token = definition.Token;
    const configuredNs = definition.DeregisterCriticalServiceAfter;
    if (configuredNs > 0 && configuredNs < MIN_DEREGISTER_AFTER_MS * MILLISECOND) {
      this.#options.logger.warn("check has deregister interval below minimum", {
        check: CheckID,
        minimum_interval: formatDuration(MIN_DEREGISTER_AFTER_MS * MILLISECOND),
      });
    }

    const after = deregisterAfterMs(definition);
    state.putCheck(check, { token, origin, definition, deregisterAfterMs: after });
    this.#options.memory?.put(definition);
    if (!isUnchanged) runners.start(check, definition, saved?.leftMs);
  }

  #serviceEntry(serviceId: string): ServiceEntry | undefined {
    if (serviceId === "") return undefined;
    const instance = this.#options.state.services.get(serviceId);
    if (instance === undefined) {
      throw new RollcallError("request/not-found", `ServiceID "${serviceId}" does not exist`);
    }
    return instance;
  }

  async #saveAndSync(
    services: readonly string[],
    checks: readonly string[],
    callerToken: string | undefined,
  ): Promise<void> {
    this.#options.state.setCaller("service", services, callerToken);
    this.#options.state.setCaller("check", checks, callerToken);
    // The sync and the writes to the disk run concurrently. A sync never rejects.
    const synced = this.#options.sync();
    await Promise.all([
      this.#options.store.save({ services, checks }),
      this.#saveTtlStates(checks),
    ]);
    await synced;
  }

  /**
   * Saves the states of TTL checks that were just registered through the API. A registration starts
   * the TTL, as an update does. Without a saved state, such a check would be critical after a
   * restart.
   */
  #saveTtlStates(checkIds: readonly string[]): Promise<void> {
    const { state, store, platform } = this.#options;
    return runInBatches(platform.scheduler, checkIds, async (id) => {
      const { check, definition, origin } = state.checks.get(id) ?? {};
      if (origin !== "api" || check?.Type !== "ttl" || check.Status === "critical") return;
      await store.saveTtlState(id, (definition?.TTL ?? 0) / MILLISECOND);
    });
  }

  #removeCheck(checkId: string): void {
    this.#options.runners.stop(checkId);
    this.#options.state.removeCheck(checkId);
    this.#options.memory?.remove("check", checkId);
  }
}

type PortRange = Pick<RuntimeConfig["ports"], "sidecarMin" | "sidecarMax">;

interface PortsInUse {
  readonly services: ReadonlyMap<string, ServiceEntry>;
  /**
   * Ports of services that are not registered yet. They are assigned last, so that clients cannot
   * prevent the start of an agent.
   */
  readonly reserved: readonly number[];
  /** Ports that the configured sidecars had last, by service ID. */
  readonly saved: ReadonlyMap<string, number>;
}

const noSidecarPort = (reason: string): RollcallError =>
  new RollcallError("request/bad", `Invalid SidecarService: no port provided for ${reason}`);

/**
 * Returns the port of a sidecar that defines none: the first free one in the range. It keeps its
 * port when it is registered again, also after a restart.
 *
 * @throws {RollcallError} `request/bad` if there is no free port
 */
function sidecarPort(
  { services, reserved, saved }: PortsInUse,
  id: string,
  { sidecarMin: min, sidecarMax: max }: PortRange,
): number {
  if (min < 1 || max < 1) {
    throw noSidecarPort("sidecar_service and auto-assignment disabled in config");
  }
  const current = services.get(id)?.service.Port ?? 0;
  if (current >= min && current <= max) return current;
  const used = Array.from(services.values(), ({ service }) => service.Port);
  const taken = new Set([...used, ...reserved]);
  const last = saved.get(id) ?? 0;
  if (last >= min && last <= max && !taken.has(last)) return last;
  for (const avoided of [new Set([...taken, ...saved.values()]), taken, new Set(used)]) {
    for (let port = min; port <= max; port += 1) if (!avoided.has(port)) return port;
  }
  throw noSidecarPort(`sidecar_service and none left in the configured range [${min}, ${max}]`);
}
