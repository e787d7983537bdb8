/** Applies changes to a running agent: reloads, new tokens, and changes of files and containers. */
import type { LocalAgent } from "../../http/index.ts";
import { KeyedQueue, SerialQueue } from "../../platform/index.ts";
import { watchConfig } from "./config-watcher.ts";
import type { Registrations } from "../local/registrations.ts";
import { reloadConfig, type ApiClients, type ReloadTargets } from "./reload-config.ts";
import { withNewToken } from "../identity/tokens.ts";
import type { Base } from "./base.ts";
import type { Cluster } from "./cluster.ts";

/** The two ways to replace the configuration of a running agent. */
export interface ConfigChanges {
  /** Reads the configuration again. Callers that wait for an earlier reload share the next one. */
  readonly reload: () => Promise<void>;
  readonly setToken: LocalAgent["setToken"];
}

/**
 * Creates the component that applies reloads and other changes of the configuration. The changes
 * run one at a time, because two concurrent reloads would mix their registrations.
 */
export function createConfigChanges(
  base: Base,
  cluster: Cluster,
  local: Registrations,
  clients: ReloadTargets,
): ConfigChanges {
  const { scope, platform, logger, config, replaceConfig } = base;
  const reloads = scope.use(new KeyedQueue());
  const changes = new SerialQueue();

  return {
    reload: () =>
      reloads.run("reload", () => changes.run(() => reloadConfig(base, cluster, local, clients))),
    setToken: (slot, token) =>
      changes.run(async () => {
        replaceConfig(await withNewToken({ disk: platform.disk, logger }, config(), slot, token));
        // The new token may allow writes that were refused before.
        local.antiEntropy.serversChanged();
      }),
  };
}

/**
 * Starts the configured `watches` and notifications, `auto_reload_config`, and the registration of
 * containers.
 */
export async function startWatchers(
  { options, scope, platform, logger, config }: Base,
  { services, state }: Registrations,
  { watches, notifications }: ApiClients,
  { reload }: ConfigChanges,
): Promise<void> {
  const { autoReload, containers, nodeName, advertiseAddr, bindAddr } = config();
  scope.use(watches).update(config());
  await scope.use(notifications).update("start");

  if (autoReload) {
    const { loaded, readConfig } = options;
    scope.use(watchConfig({ clock: platform.clock, logger, loaded, readConfig, reload }));
  }

  if (containers.isEnabled) {
    const { watchContainers } = await import("../containers/watch-containers.ts");
    const { host } = containers;
    const token = (): string => config().tokens.configFileServiceRegistration;
    const node = { nodeName, advertiseAddr, bindAddr };
    scope.use(watchContainers({ platform, logger, ...node, host, token, services, state }));
  }
}
