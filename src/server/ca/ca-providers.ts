/** Creates the provider of a configuration, and owns the one that has a token. */
import { refused } from "../../errors/index.ts";
import type { CaConfiguration } from "../../model/index.ts";
import type { AuthorityState, DatacenterOptions } from "./authority-state.ts";
import { BuiltInProvider } from "./built-in-provider.ts";
import type { CaProvider } from "./ca-provider.ts";
import { requireValidCaSettings } from "./ca-settings.ts";
import { VaultProvider } from "./vault-provider.ts";
import { requireValidVaultSettings } from "./vault-settings.ts";

const NEVER = new AbortController().signal;

/**
 * Checks the provider and the settings of a new CA configuration.
 *
 * @throws {RollcallError} `request/refused`
 */
export function requireValidProvider({
  Provider,
  Config,
}: Pick<CaConfiguration, "Provider" | "Config">): void {
  if (Provider !== "consul" && Provider !== "vault") {
    throw refused(
      `could not initialize provider: unknown CA provider "${Provider}": only "consul" and "vault" are supported`,
    );
  }
  if (Provider === "vault") requireValidVaultSettings(Config);
  requireValidCaSettings(Config);
}

/**
 * Creates the providers of a server. That of Vault has a token, so it stays until its settings or
 * the leader change.
 */
export class CaProviders {
  readonly #options: DatacenterOptions;
  readonly #state: AuthorityState;
  #vault: VaultProvider | undefined;
  /** Aborts when this server stops leading. */
  #leadership: AbortSignal | undefined;

  constructor(options: DatacenterOptions, state: AuthorityState) {
    this.#options = options;
    this.#state = state;
  }

  /**
   * Returns the provider of the stored configuration.
   *
   * @throws {RollcallError} `request/refused`
   */
  current(): CaProvider {
    const provider = this.#open(this.#state.configuration);
    this.#use(provider);
    return provider;
  }

  /**
   * Runs a change to another configuration, and then releases the previous provider.
   *
   * @param change stores the configuration; has no previous provider if that is not supported
   */
  async change(
    next: CaConfiguration,
    change: (provider: CaProvider, previous: CaProvider | undefined) => Promise<void>,
  ): Promise<void> {
    const isSupported = ["consul", "vault"].includes(this.#state.configuration.Provider);
    const previous = isSupported ? this.current() : undefined;
    const provider = this.#open(next);
    await change(provider, previous);
    this.#use(provider);
    await previous?.release();
    await this.#state.moveKey();
  }

  /** Renews tokens until the signal aborts. */
  lead(signal: AbortSignal): void {
    if (this.#leadership === signal || signal.aborted) return;
    this.#leadership = signal;
    const stop = (): void => {
      this.#leadership = undefined;
      this.#use(undefined);
    };
    signal.addEventListener("abort", stop, { once: true });
    this.#vault?.startRenewal();
  }

  #open(configuration: CaConfiguration): CaProvider {
    const { Provider } = configuration;
    if (Provider === "consul") {
      return new BuiltInProvider(this.#options, this.#state, configuration);
    }
    if (Provider !== "vault") {
      throw refused(
        `CA provider "${Provider}" is not supported: let a Consul server lead, or change the provider to "consul" or "vault"`,
      );
    }
    if (this.#vault?.isFor(configuration) === true) return this.#vault;
    return new VaultProvider(
      this.#options,
      this.#state,
      configuration,
      () => this.#leadership ?? NEVER,
    );
  }

  #use(provider: CaProvider | undefined): void {
    if (provider === this.#vault) return;
    this.#vault?.stopRenewal();
    this.#vault = provider instanceof VaultProvider ? provider : undefined;
    if (this.#leadership !== undefined) this.#vault?.startRenewal();
  }
}
