/**
 * Gets the certificate of a client agent from the servers (`auto_encrypt`), or its certificate and
 * its settings (`auto_config`). The code of both features is loaded only if one is enabled.
 */
import type { RuntimeConfig } from "../../config/index.ts";
import { messageOf } from "../../errors/index.ts";
import type { MemoryBudget } from "../../limits/index.ts";
import { onThreads, type DisposableScope, type Logger } from "../../platform/index.ts";
import type { Delegate } from "../../rpc/index.ts";
import type { TlsConfigurator } from "../../tls/index.ts";
import type { CertificateRenewal, NewClientOptions } from "../auto-config/index.ts";
import type { CaRootsCache } from "../mesh/ca-roots.ts";
import { serverAddresses } from "../pools/members.ts";
import type { Pools } from "../pools/pools.ts";
import type { StartAgentOptions } from "./agent-options.ts";

interface AutoTlsParts {
  readonly scope: DisposableScope;
  readonly logger: Logger;
  readonly memory: MemoryBudget;
  readonly tls: TlsConfigurator;
}

/**
 * The first request precedes the gossip pools, so it goes to the configured addresses. Renewals use
 * the parts that the agent passes in when they exist. Without the two features, no method has an
 * effect.
 */
export class AutoTls {
  readonly #options: StartAgentOptions;
  readonly #parts: AutoTlsParts;
  #renewal: CertificateRenewal | undefined;
  #pools: Pools | undefined;
  #delegate: Delegate | undefined;
  #reload: (() => Promise<void>) | undefined;

  constructor(options: StartAgentOptions, parts: AutoTlsParts) {
    this.#options = options;
    this.#parts = parts;
  }

  /**
   * Waits for the settings and the certificate of `auto_config`, if that is enabled.
   *
   * @returns the agent's options, whose configuration includes the settings from the servers
   */
  async requestSettings(): Promise<StartAgentOptions> {
    const options = this.#options;
    if (!options.loaded.config.autoConfig.isEnabled) return options;

    const { scope, logger } = this.#parts;
    const { startAutoConfig } = await this.#load();
    const { certificates, loaded, readConfig } = await startAutoConfig({
      ...this.#newClientOptions(() => options.loaded.config),
      readConfig: options.readConfig,
      delegate: () => this.#delegate,
      onChange: () =>
        void this.#reload?.().catch((error: unknown) => {
          logger.error("Reload config failed", { error: messageOf(error) });
        }),
    });
    this.#renewal = scope.use(certificates);
    return { ...options, loaded, readConfig };
  }

  #load() {
    return onThreads(this.#options.platform.clock, import("../auto-config/index.ts"));
  }

  /** Waits for the certificate of `auto_encrypt`, unless `auto_config` has provided one. */
  async requestCertificate(config: () => RuntimeConfig): Promise<void> {
    if (!config().tls.autoCertificate.isEnabled || this.#renewal !== undefined) return;

    const { startAutoEncrypt } = await this.#load();
    this.#renewal = this.#parts.scope.use(await startAutoEncrypt(this.#newClientOptions(config)));
  }

  /** Lets renewals find the servers in the LAN pool, and call them with the agent's token. */
  renewThrough(pools: Pools, delegate: Delegate): void {
    this.#pools = pools;
    this.#delegate = delegate;
  }

  /** Calls `reload` whenever the servers send their settings again. */
  onNewSettings(reload: () => Promise<void>): void {
    this.#reload = reload;
  }

  /** Renews the certificate when the service mesh, which signs it, gets another root. */
  followRoots(roots: CaRootsCache): void {
    const renewal = this.#renewal;
    if (renewal === undefined) return;
    this.#parts.scope.use(roots.follow(({ ActiveRootID }) => renewal.rootChanged(ActiveRootID)));
  }

  #newClientOptions(config: () => RuntimeConfig): NewClientOptions {
    const { platform, onWaiting } = this.#options;
    const { logger, memory, tls } = this.#parts;
    return {
      platform,
      logger,
      memory,
      tls,
      config,
      knownServers: () => serverAddresses(this.#pools?.lan.members() ?? []),
      onWaiting: () => onWaiting?.(),
    };
  }
}
