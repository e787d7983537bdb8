/**
 * Registers the services and checks of the configuration and of the data directory: at startup
 * (`restoreRegistrations`) and on reload (`registerConfigured`).
 */
import { groupBy } from "../../collections/index.ts";
import { RollcallError, messageOf } from "../../errors/index.ts";
import {
  checksOfService,
  sidecarDefinition,
  type CheckDefinition,
  type HealthCheck,
  type ServiceDefinition,
} from "../../model/index.ts";
import { displacedCheckId } from "./displaced-checks.ts";
import type { LocalServices } from "./local-services.ts";
import type { LocalState } from "./local-state.ts";
import type { StoredRecord, RegistrationStore } from "./registration-store.ts";
import { replaceLostChecks } from "./replace-lost-checks.ts";

export interface ConfiguredRegistrations {
  readonly services: readonly ServiceDefinition[];
  readonly checks: readonly CheckDefinition[];
}

/**
 * Registers the configuration after a reload, and deregisters definitions that it no longer
 * contains. Registrations of the API stay.
 *
 * @throws {RollcallError} `config/invalid`, with the name of the invalid definition
 */
export async function registerConfigured(
  services: LocalServices,
  state: LocalState,
  configured: ConfiguredRegistrations,
): Promise<void> {
  const definitions = configured.services.flatMap((service) => {
    const sidecar = sidecarDefinition(service);
    return sidecar === undefined ? [service] : [service, sidecar];
  });
  const serviceIds = new Set(definitions.map(({ ID, Name }) => ID || Name));
  const checks = [...definitions.flatMap(checksOfService), ...configured.checks];
  // The key includes the service, because a check that the files have moved must leave the former.
  const keyOf = (checkId: string, serviceId: string) => JSON.stringify([checkId, serviceId]);
  const checkKeys = new Set(
    checks.flatMap(({ CheckID, Name, ServiceID }) => [
      keyOf(CheckID || Name, ServiceID),
      keyOf(displacedCheckId(state, CheckID || Name, ServiceID), ServiceID),
    ]),
  );
  for (const [id, { origin }] of state.services) {
    if (origin === "config" && !serviceIds.has(id)) await services.deregisterService(id);
  }
  for (const [id, { origin, check }] of state.checks) {
    const isRemoved = origin === "config" && !checkKeys.has(keyOf(id, check.ServiceID));
    if (isRemoved) await services.deregisterCheck(id);
  }
  await registerConfiguredServices(services, configured);
  await registerConfiguredChecks(services, configured);
}

/**
 * Registers the services of the configuration files.
 *
 * @throws {RollcallError} `config/invalid`
 */
export async function registerConfiguredServices(
  services: LocalServices,
  configured: ConfiguredRegistrations,
  reservedPorts: readonly number[] = [],
): Promise<void> {
  // The service's other checks may be separate entries of the configuration, or come from the API.
  const options = { origin: "config", replaceExistingChecks: false, reservedPorts } as const;
  for (const service of configured.services) {
    await withContext(`Failed to register service "${service.Name}"`, () =>
      services.registerService(service, options),
    );
  }
  services.saveSidecarPorts();
}

/**
 * Registers the checks of the configuration files.
 *
 * @throws {RollcallError} `config/invalid`
 */
export async function registerConfiguredChecks(
  services: LocalServices,
  configured: ConfiguredRegistrations,
): Promise<void> {
  for (const check of configured.checks) {
    await withContext(`Failed to register check '${check.Name}'`, () =>
      services.registerCheck(check, "config"),
    );
  }
}

async function withContext(context: string, register: () => Promise<void>): Promise<void> {
  try {
    await register();
  } catch (error) {
    throw new RollcallError("config/invalid", `${context}: ${messageOf(error)}`, { cause: error });
  }
}

export interface RestoreOptions {
  readonly services: LocalServices;
  readonly state: LocalState;
  readonly store: RegistrationStore;
  readonly configured: ConfiguredRegistrations;
}

/**
 * Registers the configuration, then what the API registered before the restart. Services precede
 * checks, because a configured check may belong to a service of the API. The configuration replaces
 * registrations with the same ID.
 *
 * @throws {RollcallError} `config/invalid`. Invalid files are logged and moved to `broken/`.
 */
export async function restoreRegistrations({
  services,
  state,
  store,
  configured,
}: RestoreOptions): Promise<void> {
  const storedPorts = store.services.map(({ record }) => record.service.Port);
  await registerConfiguredServices(services, configured, storedPorts);
  for (const stored of store.services) {
    await restore(store, stored, state.services.has(stored.id), () =>
      services.restoreService(stored.record),
    );
    await store.finishRestore([stored], { services: [stored.id], checks: [] });
  }
  await registerConfiguredChecks(services, configured);
  for (const checks of groupByService(store.checks)) {
    for (const stored of checks) {
      await restore(store, stored, isReplaced(state, stored.record.check), () =>
        services.restoreCheck(stored.record),
      );
    }
    await store.finishRestore(checks, { services: [], checks: checks.map(({ id }) => id) });
  }
  await replaceLostChecks(services, state, store);
}

/**
 * Returns whether a configured check replaces a stored one. It doesn't if they belong to different
 * services, because the stored check's service would then count as healthy.
 */
function isReplaced(state: LocalState, { CheckID, ServiceID }: HealthCheck): boolean {
  const owner = state.checks.get(CheckID)?.check.ServiceID;
  return owner !== undefined && (["", ServiceID].includes(owner) || !state.services.has(ServiceID));
}

/**
 * Groups stored checks by their service, because the store compares the files of all checks of a
 * service whenever it saves one. Each check of the node is a group of its own.
 */
function groupByService(checks: RegistrationStore["checks"]): Iterable<typeof checks> {
  return groupBy(checks, (stored) => stored.record.check.ServiceID || stored).values();
}

async function restore<T>(
  store: RegistrationStore,
  { path }: StoredRecord<T>,
  isConfigured: boolean,
  register: () => void,
): Promise<void> {
  if (isConfigured) return;
  try {
    register();
  } catch (error) {
    await store.moveToBroken(path, messageOf(error));
  }
}
