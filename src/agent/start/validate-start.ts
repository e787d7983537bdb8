/**
 * Validates a configuration beyond its syntax (config/validations.ts). The start, a reload and
 * `rollcall validate` call these functions, so that they refuse the same configurations with the
 * same text, before anything has changed.
 *
 * Ports, sockets, the log file and the PID file are not checked, because `rollcall validate` can
 * run on another machine than the agent.
 */
import { join } from "node:path";
import { requireSupportedDataFormat, type RuntimeConfig } from "../../config/index.ts";
import { extensionsOfEntry, parseBootstrapEntries } from "../../mesh/config-entries/index.ts";
import { parseSettings } from "../../dns/index.ts";
import { invalidConfig, messageOf, RollcallError } from "../../errors/index.ts";
import { requireValidMemberName } from "../../gossip/index.ts";
import { encodeTags } from "../../gossip/serf/wire/index.ts";
import { discoveryWarnings } from "../pools/discover-addresses.ts";
import { noLogger, onThreads, type Disk, type Platform } from "../../platform/index.ts";
import { poolNodeName, poolsOf, poolTags } from "../pools/gossip-pool.ts";
import { readKeyring } from "../pools/keyring-file.ts";
import type { PersistedService } from "../local/registration-codec.ts";
import { readStoredServices } from "../local/disk-registration-store.ts";
import { requireValidRegistrations } from "../local/validate-registrations.ts";
import { readNodeId } from "../identity/node-info.ts";
import { telemetryWarnings } from "../telemetry/index.ts";
import { loadTls, tryCertificates, type CertificateFault } from "../../tls/index.ts";
import { parseWatches } from "../watches/index.ts";
import { requireValidBackupKeys } from "./validate-backup.ts";

/**
 * Returns warnings about settings without effect.
 *
 * @throws {RollcallError} `config/invalid`, or another code with the text of the failed start
 */
export async function requireStartable(
  platform: Platform,
  config: RuntimeConfig,
): Promise<readonly string[]> {
  const { disk } = platform;
  const dataDir = config.devMode ? "" : config.dataDir;
  // Check the format first, because the files of a newer one would cause misleading errors below.
  if (dataDir !== "") await ifReadable(requireSupportedDataFormat(disk, dataDir));
  if (dataDir !== "" && config.server) await ifReadable(refuseHcpSettings(disk, dataDir));
  const nodeId = await ifReadable(readNodeId(disk, config));
  await ifReadable(loadTls(disk, config.tls));
  if (config.autoConfig.authorization !== undefined) {
    const { requireValidAutoConfig } = await import("../../server/index.ts");
    await requireValidAutoConfig(config);
  }
  const { caProvider, caConfig } = config.connect;
  if (config.server && (caProvider !== "consul" || Object.keys(caConfig).length > 0)) {
    const { requireValidCaConfig } = await import("../../server/index.ts");
    await requireValidCaConfig(config);
  }
  for (const pool of poolsOf(config)) {
    await ifReadable(readKeyring(disk, noLogger, config, pool));
    requireValidMemberName(poolNodeName(config, pool));
    encodeTags(poolTags(config, nodeId ?? UNKNOWN_ID, pool, platform.host));
  }
  await requireReloadable(platform, config, () => readStoredServices(disk, dataDir));
  return [
    ...(await requireValidBackupKeys(platform.clock, config)),
    ...(await discoveryWarnings(config)),
    ...telemetryWarnings(config.telemetry),
  ];
}

/**
 * Returns the faults that an agent would log about its certificates. A file that this user cannot
 * read is a fault too, because its certificate stays untested.
 *
 * @throws {RollcallError} `config/invalid`
 */
export async function findCertificateFaults(
  platform: Platform,
  config: RuntimeConfig,
): Promise<readonly CertificateFault[]> {
  try {
    return await tryCertificates(platform, config, await loadTls(platform.disk, config.tls));
  } catch (error) {
    if (!(error instanceof RollcallError) || error.code !== "disk/failed") throw error;
    const text = `Cannot test the certificates: ${error.message}. Run this command as the agent's user`;
    return [{ text, mayBeHarmless: false }];
  }
}

/**
 * Validates the settings that a reload changes.
 *
 * @param readApiServices returns the services that were registered through the API: configured
 *   checks can belong to them
 * @throws {RollcallError} `config/invalid`
 */
export async function requireReloadable(
  platform: Platform,
  config: RuntimeConfig,
  readApiServices: () => Promise<readonly PersistedService[]>,
): Promise<void> {
  parseSettings(config);
  parseWatches(config);
  if (config.notify.receivers.length > 0) {
    const { requireValidNotify } = await onThreads(platform.clock, import("../notify/index.ts"));
    requireValidNotify(config.notify);
  }
  await requireValidBootstrapEntries(config);
  await requireValidRegistrations(platform, config, readApiServices);
}

/**
 * Refuses to start if the data directory has settings from HashiCorp Cloud Platform. They enable
 * ACLs, TLS and encryption, and the variable `HCP_RESOURCE_ID` makes Consul load them even without
 * the key `cloud`.
 */
async function refuseHcpSettings(disk: Disk, dataDir: string): Promise<void> {
  const path = join(dataDir, "hcp-config", "server-config.json");
  if (((await disk.read(path))?.length ?? 0) === 0) return;
  throw invalidConfig(
    `${path} has settings from HashiCorp Cloud Platform, which Rollcall does not load from there. Nothing was changed. ` +
      "Move the file into the configuration directory, or delete it if Consul no longer used it",
  );
}

async function requireValidBootstrapEntries({ bootstrapEntries }: RuntimeConfig): Promise<void> {
  const lists = parseBootstrapEntries(bootstrapEntries).map(extensionsOfEntry);
  for (const [index, extensions] of lists.entries()) {
    if (extensions.length === 0) continue;
    const { requireValidExtensions } = await import("../../mesh/xds/index.ts");
    try {
      requireValidExtensions(extensions);
    } catch (error) {
      const text = `config_entries.bootstrap[${index}]: ${messageOf(error)}`;
      throw new RollcallError("config/invalid", text, { cause: error });
    }
  }
}

/** Stands for the node ID, which the first start creates. It has the same length. */
const UNKNOWN_ID = "00000000-0000-0000-0000-000000000000";

/**
 * Returns the result of reading a file, or undefined if the file cannot be read: `validate` may run
 * as another user than the agent.
 */
async function ifReadable<T>(reading: Promise<T>): Promise<T | undefined> {
  try {
    return await reading;
  } catch (error) {
    if (error instanceof RollcallError && error.code === "disk/failed") return undefined;
    throw error;
  }
}
