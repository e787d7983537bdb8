/** Restores the services and checks of an agent, and starts to write them to the catalog. */
import type { Gauge, Platform } from "../../platform/index.ts";
import type { TlsConfigurator } from "../../tls/index.ts";
import { DiskGauge, readGauges } from "../monitoring/gauges.ts";
import { openRegistrationStore } from "../local/disk-registration-store.ts";
import { restoreRegistrations } from "../local/load-registrations.ts";
import { LocalState } from "../local/local-state.ts";
import type { RegistrationStore } from "../local/registration-store.ts";
import { createRegistrations, type Registrations } from "../local/registrations.ts";
import { toNodeInfo } from "../identity/node-info.ts";
import type { Base } from "./base.ts";
import type { Calls } from "./calls.ts";
import type { Cluster } from "./cluster.ts";
import { isDurableServer } from "./prepare-start.ts";
import { saveLookups } from "./save-lookups.ts";

/**
 * Registers the services and checks of the configuration and of the data directory. Anti-entropy
 * starts afterward; on a server, once there is a leader.
 */
export async function restoreLocalState(
  base: Base,
  cluster: Cluster,
  calls: Calls,
): Promise<Registrations> {
  const { scope, platform } = base;
  const { role } = cluster;
  const config = base.config();

  const state = new LocalState(platform.clock);
  const store = scope.use(await openStore(base, state));
  await saveLookups(base, cluster.recorder.localLookups);
  const local = connectRegistrations(base, cluster, calls, { state, store });
  const { services, antiEntropy } = local;
  reportGauges(base, cluster, local);
  scope.use(antiEntropy);
  scope.use(local.proxySettings);
  scope.use(local.runners);
  if (local.tokenWatch !== undefined) scope.use(local.tokenWatch);

  {
    // Without a leader each registration would delay the start, and a sync would deregister the
    // services that are not restored yet. So anti-entropy pauses.
    using _paused = antiEntropy.pause();
    await restoreRegistrations({ services, state, store, configured: config });
  }

  const ready = role.kind === "server" ? role.leaderEstablished : Promise.resolve();
  const synced = ready.then(() => antiEntropy.start());
  // Without `-dev`, the agent answers requests while it waits for a leader.
  if (config.devMode) await synced;
  return local;
}

function openStore(
  { platform, logger, config }: Base,
  state: LocalState,
): Promise<RegistrationStore> {
  const { devMode, dataDir } = config();
  return openRegistrationStore({ platform, logger, state, dataDir: devMode ? "" : dataDir });
}

function connectRegistrations(
  { platform, logger, memory, tls, nodeId, config }: Base,
  { pools, recorder }: Cluster,
  { delegate, tokenlessDelegate, permissions, describeToken }: Calls,
  { state, store }: { readonly state: LocalState; readonly store: RegistrationStore },
): Registrations {
  return createRegistrations({
    platform,
    logger,
    memory,
    config,
    state,
    store,
    delegate,
    tokenlessDelegate,
    permissions,
    describeToken,
    localLookups: recorder.localLookups,
    node: () => toNodeInfo(config(), nodeId),
    memberCount: () => pools.lan.members().length,
    checkTls: () => tls.checkOptions(),
    nameConflict: pools.identity.nameConflict,
  });
}

/** Adds the gauges to the metrics. Anti-entropy is the last component that has a gauge. */
function reportGauges(base: Base, { pools, role }: Cluster, { antiEntropy }: Registrations): void {
  const { scope, platform, memory, tls } = base;
  const config = base.config();
  const disk = isDurableServer(config)
    ? scope.use(new DiskGauge(platform, config.dataDir))
    : undefined;
  base.setGauges(() => [
    ...readGauges(platform, pools, role, config),
    ...memory.gauges(),
    ...expiryGauges(platform, tls),
    ...(disk?.read() ?? []),
    { name: "agent.sync.refused", value: antiEntropy.refusedCount },
  ]);
}

/**
 * Returns the seconds until the agent's certificate expires, under Consul's name for that gauge,
 * and the seconds for which it was issued.
 */
function expiryGauges({ clock }: Platform, { current }: TlsConfigurator): readonly Gauge[] {
  const { hasCertificate, certificates } = current.rpc;
  const [own] = certificates;
  if (!hasCertificate || own === undefined) return [];
  const leftS = Math.max(0, Math.floor((own.expiresAtWallMs - clock.wallMs()) / 1000));
  return [
    { name: "agent.tls.cert.expiry", value: leftS },
    { name: "agent.tls.cert.lifetime", value: Math.floor(own.lifetimeMs / 1000) },
  ];
}
