/** Creates and connects the components that manage this agent's services and checks. */
import { messageOf } from "../../errors/index.ts";
import type { MemoryBudget } from "../../limits/index.ts";
import { waitAtMost } from "../../platform/index.ts";
import { DEFAULT_QUERY, type Delegate } from "../../rpc/index.ts";
import { AntiEntropy, type AntiEntropyOptions } from "./anti-entropy.ts";
import { CheckRunners, type CheckRunnersOptions } from "./check-runners.ts";
import { ExposedChecks } from "./exposed-checks.ts";
import { LocalServices } from "./local-services.ts";
import { ProxySettings } from "./proxy-settings.ts";
import type { LocalState } from "./local-state.ts";
import { readOwnNode } from "./read-own-node.ts";
import type { RegistrationContext } from "./registration-context.ts";
import { RegistrationMemory } from "./registration-memory.ts";
import type { RegistrationStore } from "./registration-store.ts";
import { watchWrapperTokens } from "./wrapper-tokens.ts";

export interface RegistrationsOptions extends RegistrationContext {
  readonly store: RegistrationStore;
  readonly memory: MemoryBudget;
  readonly memberCount: () => number;
  readonly permissions: CheckRunnersOptions["permissions"];
  readonly checkTls: CheckRunnersOptions["checkTls"];
  /** Reads the catalog for alias checks. */
  readonly delegate: Delegate;
  /** Writes to the catalog, with the token of each registration. */
  readonly tokenlessDelegate: Delegate;
  readonly describeToken: AntiEntropyOptions["describeToken"];
  readonly localLookups: AntiEntropyOptions["localLookups"];
  readonly nameConflict: AntiEntropyOptions["nameConflict"];
}

/** The caller disposes of `antiEntropy`, `proxySettings`, `runners` and `tokenWatch`. */
export interface Registrations {
  readonly state: LocalState;
  readonly services: LocalServices;
  readonly runners: CheckRunners;
  readonly antiEntropy: AntiEntropy;
  readonly proxySettings: ProxySettings;
  /** Undefined if access control is disabled. */
  readonly tokenWatch: Disposable | undefined;
  /**
   * Writes changes to the catalog. Resolves after `SYNC_TIMEOUT_MS` at the latest; the sync then
   * continues.
   */
  readonly sync: () => Promise<void>;
  /** Ends anti-entropy. Resolves when the running sync has ended, or after `SYNC_TIMEOUT_MS`. */
  readonly endSync: () => Promise<void>;
  /** Reports the local lookups since the last sync. Gives up after `SYNC_TIMEOUT_MS`. */
  readonly reportLookups: () => Promise<void>;
}

const SYNC_TIMEOUT_MS = 500;

export function createRegistrations(options: RegistrationsOptions): Registrations {
  const { platform, logger, state } = options;
  const { clock } = platform;
  const delegate = options.tokenlessDelegate;

  const proxySettings = new ProxySettings({
    ...options,
    delegate,
    onChange: () => void antiEntropy.syncChanges(),
  });
  const exposedChecks = new ExposedChecks(options);
  // This runs in the sync that follows each change of a registration. `finally` exposes the checks
  // even if the settings cannot be read because no server responds.
  const configureProxies = async (): Promise<void> => {
    try {
      await proxySettings.update();
    } finally {
      exposedChecks.update();
    }
  };

  const antiEntropy = new AntiEntropy({
    ...options,
    delegate,
    configureProxies,
    onCatalogChecks: (checks) => runners.resume(checks),
  });

  const runners: CheckRunners = new CheckRunners({
    ...options,
    exposedAt: (id) => exposedChecks.addressOf(id),
    onStatusChange: () => void antiEntropy.syncChanges(),
    onOutputDue: (id) => antiEntropy.syncOutput(id),
    // A configured check has no saved state before its first update. Without one, it would get its
    // initial status again at the next start.
    onTtlExpiry: (id) => {
      if (state.checks.get(id)?.origin !== "config") return;
      // The store logs a failure, and no caller waits.
      options.store.saveTtlState(id, 0).catch(() => {});
    },
    onOverdue: (service, check) => {
      logger.info("Check has been critical for too long; deregistering its service", {
        check,
        service,
      });
      services.deregisterService(service).catch((error: unknown) => {
        logger.error("unable to deregister service after check has been critical for too long", {
          check,
          service,
          error: messageOf(error),
        });
      });
    },
  });

  const sync = (): Promise<void> => waitAtMost(clock, SYNC_TIMEOUT_MS, antiEntropy.syncChanges());
  const memory = new RegistrationMemory(options.memory.open("local", ""));
  const services = new LocalServices({ ...options, runners, sync, memory });
  const endSync = (): Promise<void> => waitAtMost(clock, SYNC_TIMEOUT_MS, antiEntropy.end());
  const reportLookups = (): Promise<void> => waitAtMost(clock, SYNC_TIMEOUT_MS, report(options));
  const tokenWatch = options.permissions && watchWrapperTokens({ ...options, delegate, sync });
  return {
    state,
    services,
    runners,
    antiEntropy,
    proxySettings,
    tokenWatch,
    sync,
    endSync,
    reportLookups,
  };
}

async function report(options: RegistrationsOptions): Promise<void> {
  const { localLookups, tokenlessDelegate, logger, node, config } = options;
  if (localLookups.isEmpty) return;
  const query = { ...DEFAULT_QUERY, Node: node().name, Token: config().tokens.agent };
  await readOwnNode(tokenlessDelegate, localLookups, query).catch((error: unknown) =>
    logger.warn("failed to report local lookups", { error: messageOf(error) }),
  );
}
