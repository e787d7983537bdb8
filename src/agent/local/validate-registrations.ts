/**
 * Validates the services and checks of a configuration by registering them in a local state that
 * nothing else uses.
 */
import type { RuntimeConfig } from "../../config/index.ts";
import { noLogger, type Platform } from "../../platform/index.ts";
import { toNodeInfo } from "../identity/node-info.ts";
import { registerConfiguredChecks, registerConfiguredServices } from "./load-registrations.ts";
import { LocalServices } from "./local-services.ts";
import { LocalState } from "./local-state.ts";
import type { PersistedService } from "./registration-codec.ts";
import { EMPTY_STORE } from "./registration-store.ts";

/** Check runners that start nothing, because a validation must not run checks. */
const NO_RUNNERS = { start: () => {}, stop: () => {}, ttlSetter: () => undefined };

/**
 * Checks that the services and checks of a configuration could be registered.
 *
 * @param registered returns the services of the API. Called only if a configured check needs one of
 *   them.
 * @throws {RollcallError} `config/invalid`, with the text of the real registration
 */
export async function requireValidRegistrations(
  platform: Platform,
  config: RuntimeConfig,
  registered: () => Promise<readonly PersistedService[]>,
): Promise<void> {
  const state = new LocalState(platform.clock);
  const services = new LocalServices({
    platform,
    logger: noLogger,
    state,
    node: () => toNodeInfo(config, ""),
    config: () => config,
    runners: NO_RUNNERS,
    store: EMPTY_STORE,
    sync: async () => {},
  });
  await registerConfiguredServices(services, config);
  const isConfigured = (id: string): boolean => id === "" || state.services.has(id);
  if (!config.checks.every(({ ServiceID }) => isConfigured(ServiceID))) {
    for (const stored of await registered()) {
      if (!isConfigured(stored.service.ID)) services.restoreService(stored);
    }
  }
  await registerConfiguredChecks(services, config);
}
