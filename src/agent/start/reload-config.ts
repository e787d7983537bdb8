/** Reloads the configuration of a running agent. */
import type { RuntimeConfig } from "../../config/index.ts";
import { keysNeedingRestart, withReloadableKeys } from "../../config/index.ts";
import { invalidConfig, messageOf, RollcallError } from "../../errors/index.ts";
import { QUOTA_TAG } from "../../model/index.ts";
import { parseLogLevel, type Platform } from "../../platform/index.ts";
import { registerConfigured } from "../local/load-registrations.ts";
import type { Registrations } from "../local/registrations.ts";
import type { Notifications } from "./notifications.ts";
import { quotaTag } from "../pools/gossip-pool.ts";
import { loadTls, logCertificateFaults, tryCertificates, type LoadedTls } from "../../tls/index.ts";
import { metricsNaming } from "../telemetry/index.ts";
import { withPersistedTokens } from "../identity/tokens.ts";
import { requireReloadable } from "./validate-start.ts";
import type { Watches } from "../watches/index.ts";
import type { Base } from "./base.ts";
import type { Cluster } from "./cluster.ts";

/** The configured components that are clients of the agent's own HTTP API. */
export interface ApiClients {
  readonly watches: Watches;
  readonly notifications: Notifications;
}

export interface ReloadTargets extends ApiClients {
  readonly onNewJoinAddresses: () => void;
}

/**
 * Reads the configuration again, and applies it to the running agent.
 *
 * @throws if the new configuration is invalid; the old one stays in use
 */
export async function reloadConfig(
  base: Base,
  cluster: Cluster,
  registrations: Registrations,
  { watches, notifications, onNewJoinAddresses }: ReloadTargets,
): Promise<void> {
  const { options, platform, logger, metrics } = base;
  const { services, state, antiEntropy, sync } = registrations;
  const next = await options.readConfig();
  const config = await withPersistedTokens(
    { disk: platform.disk, logger },
    withReloadableKeys(base.config(), next.config),
  );
  await requireReloadable(platform, config, async () =>
    [...state.services.values()].filter(({ origin }) => origin === "api"),
  );
  const loadedTls = await reloadTls(platform, config);
  logCertificateFaults(logger.named("tls"), await tryCertificates(platform, config, loadedTls));
  for (const warning of next.warnings) logger.warn(warning);
  const keys = keysNeedingRestart(options.loaded, next).join(", ");
  if (keys !== "") logger.warn("Changed keys require an agent restart to take effect", { keys });
  const hasNewAddresses = joinAddressesOf(config) !== joinAddressesOf(base.config());
  base.replaceConfig(config);
  base.tls.replace(loadedTls);
  if (hasNewAddresses) onNewJoinAddresses();
  options.logger.setLevel?.(parseLogLevel(config.logLevel) ?? "info");
  metrics.rename(metricsNaming(config.telemetry, platform.host.hostname));
  antiEntropy.nodeChanged();
  announceQuota(base, cluster);
  await notifications.update("reload");
  try {
    using _paused = antiEntropy.pause();
    await registerConfigured(services, state, config);
    watches.update(config);
  } finally {
    await sync();
  }
  if (cluster.role.kind === "server") await cluster.role.bootstrapConfigEntries();
}

const joinAddressesOf = ({ gossip }: RuntimeConfig): string =>
  JSON.stringify([gossip.lan.retryJoin, gossip.wan.retryJoin]);

function announceQuota({ config, platform, logger }: Base, { pools }: Cluster): void {
  const tags = pools.lan.member(config().nodeName)?.tags ?? {};
  const next = { ...tags, ...quotaTag(config(), platform.host) };
  if (next[QUOTA_TAG] === tags[QUOTA_TAG]) return;
  // The local tags have changed even if the broadcast times out, so a failure is only logged.
  pools.lan
    .setTags(next)
    .catch((error) =>
      logger.warn("Failed to announce the storage quota", { error: messageOf(error) }),
    );
}

async function reloadTls({ disk }: Platform, { tls }: RuntimeConfig): Promise<LoadedTls> {
  try {
    return await loadTls(disk, tls);
  } catch (error) {
    if (!(error instanceof RollcallError)) throw error;
    throw invalidConfig(`Failed reloading tls configuration: ${error.message}`);
  }
}
