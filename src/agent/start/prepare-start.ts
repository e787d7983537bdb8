/** The first phase of an agent's start: the checks that can refuse it, and the loading of code. */
import type { RuntimeConfig } from "../../config/index.ts";
import type { Logger, Platform } from "../../platform/index.ts";
import { loadServer, type ServerModule } from "../role/role.ts";
import type { StartAgentOptions } from "./agent-options.ts";
import { requireRecentlySeen } from "./last-seen.ts";
import { requireStartable } from "./validate-start.ts";

/** The code and the work that `prepareStart` has prepared for the later phases. */
export interface PreparedStart {
  /** The code of a server; undefined on a client agent. */
  readonly serverModule: ServerModule | undefined;
  /**
   * Imports the data that Consul has left in the data directory, if any, and returns the last
   * imported index. Undefined unless the agent is a durable server.
   */
  readonly importConsulData: (() => Promise<number>) | undefined;
}

/** Whether the agent is a server that stores its state on disk, which `-dev` does not. */
export const isDurableServer = ({ server, devMode }: RuntimeConfig): boolean => server && !devMode;

/**
 * Checks the configuration and the data directory, and loads the code of a server.
 *
 * @throws {RollcallError} if the agent must not start
 */
export async function prepareStart(options: StartAgentOptions): Promise<PreparedStart> {
  const { platform, onWaiting } = options;
  const { config } = options.loaded;
  const logger = options.logger.named("agent");

  for (const warning of await requireStartable(platform, config)) logger.warn(warning);
  warnAboutOpenFiles(platform, logger, config.limits.httpMaxConnsPerClient);

  // Loading blocks the event loop, and the member of a pool must answer probes in time. So the code
  // is loaded before the agent joins a pool.
  const serverModule = config.server ? await loadServer() : undefined;
  if (!isDurableServer(config)) return { serverModule, importConsulData: undefined };

  await requireRecentlySeen(platform, logger, config);
  const importConsulData = await serverModule?.prepareImport({
    platform,
    logger,
    config,
    onWaiting,
  });
  return { serverModule, importConsulData };
}

/**
 * Warns if one client may open more connections than the process can. Consul refuses to start
 * instead. This check is not part of `requireStartable`, which can run on another machine.
 */
function warnAboutOpenFiles({ host }: Platform, logger: Logger, maxPerClient: number): void {
  const openFilesMax = host.processResources()?.openFilesMax ?? Infinity;
  if (maxPerClient < openFilesMax) return;
  logger.warn(
    "limits.http_max_conns_per_client allows more connections than this process can open; raise the open file limit (ulimit -n), or lower the setting",
    { http_max_conns_per_client: maxPerClient, open_files_max: openFilesMax },
  );
}
