/**
 * The replicated state of the certificate authority (CA). Another leader, of Rollcall or Consul, finds in it everything that it
 * needs, in the format of Consul's provider "consul" (Consul: agent/connect/ca/provider_consul.go):
 *
 *   configuration   the cluster ID, from which the trust domain is derived, and the settings
 *   provider state  the private key and its certificate, under an ID that depends on the settings
 *   roots           the certificates that services trust; one is active
 *
 * The key of the active root has exactly one ID: that of Consul 1.8 while a server of this version can lead, otherwise that of 1.16.
 */
import { readRoot, readSigner, type Signer } from "../../connect/ca/index.ts";
import { trustDomainOf } from "../../connect/csr/index.ts";
import { refused } from "../../errors/index.ts";
import {
  createUuid,
  legacyProviderIdOf,
  oncePer,
  providerIdOf,
  ZERO_PROVIDER_STATE,
  type CaConfiguration,
  type CaProviderState,
  type CaRoot,
  type Command,
} from "../../model/index.ts";
import type { Logger, Platform } from "../../platform/index.ts";
import { caCommand, indexRow, type Store } from "../state/index.ts";
import {
  DEFAULT_CA_CONFIG,
  parseCaSettings,
  validateCaSettings,
  withExplicitKey,
  type CaSettings,
} from "./ca-settings.ts";

export interface AuthorityStateOptions {
  readonly platform: Pick<Platform, "clock" | "random">;
  readonly logger: Logger;
  readonly store: Store;
  readonly isPrimary: boolean;
  /** Returns whether a server of Consul 1.8 can become the leader. */
  readonly hasLegacyServers: () => boolean;
  /** The settings of a new cluster, by their names in the API. */
  readonly initialConfig: NonNullable<CaConfiguration["Config"]>;
  /** Returns the result of the command. @throws {RollcallError} the store's error */
  readonly apply: (command: Command) => Promise<unknown>;
}

export type DatacenterOptions = Pick<AuthorityStateOptions, "platform" | "logger">;

/** The settings that an operator can change. */
export type NewConfiguration = Omit<CaConfiguration, "CreateIndex" | "ClusterID">;

/** The duties that differ between the primary datacenter and the others. */
export interface DatacenterAuthority {
  /** Creates what the replicated state lacks. */
  create(): Promise<void>;
  /** Does what is due, and resolves when there may be more, or when the signal aborts. */
  maintain(signal: AbortSignal): Promise<void>;
  /** Stores a valid configuration, with another key if it requires one. @throws {RollcallError} `request/refused` */
  configure(configuration: CaConfiguration): Promise<void>;
}

export class AuthorityState {
  readonly #options: AuthorityStateOptions;
  #lastChange: Promise<unknown> = Promise.resolve();

  constructor(options: AuthorityStateOptions) {
    this.#options = options;
  }

  /** @throws {RollcallError} `request/refused` before the authority was created */
  get configuration(): CaConfiguration {
    const configuration = this.#options.store.view().ca.configuration();
    if (configuration === undefined) throw uninitialized();
    return configuration;
  }
  get settings(): CaSettings {
    return settingsOf(this.configuration);
  }
  get trustDomain(): string {
    return trustDomainOf(this.configuration.ClusterID ?? "");
  }
  get roots(): readonly CaRoot[] {
    return this.#options.store.view().ca.roots();
  }
  get activeRoot(): CaRoot | undefined {
    return this.roots.find(({ Active }) => Active);
  }

  /** The key that belongs to the active root, under any ID. Undefined if there is none, or if another provider has it. */
  get provider(): CaProviderState | undefined {
    const { activeRoot } = this;
    if (activeRoot === undefined || this.configuration.Provider !== "consul") return undefined;
    const matching = this.#options.store
      .view()
      .ca.providerStates()
      .filter((state) => {
        const signing = signingOf(state);
        return this.#options.isPrimary
          ? signing?.id === activeRoot.ID
          : signing?.keyId === activeRoot.SigningKeyID;
      });
    const id = this.providerId(this.settings);
    return matching.find(({ ID }) => ID === id) ?? matching[0];
  }
  get signer(): Signer {
    const signing = this.provider && signingOf(this.provider);
    if (signing === undefined) throw uninitialized();
    return signing.signer;
  }
  /** Whether every possible leader finds the key. */
  get isComplete(): boolean {
    const { provider } = this;
    return provider !== undefined && provider.ID === this.providerId(this.settings);
  }

  providerId(settings: CaSettings): string {
    const { isPrimary, hasLegacyServers } = this.#options;
    return (hasLegacyServers() ? legacyProviderIdOf : providerIdOf)(settings, isPrimary);
  }

  /** Runs a change after all earlier ones: each consists of several commands. */
  exclusively(change: () => Promise<void>): Promise<void> {
    const result = this.#lastChange.then(change);
    this.#lastChange = result.catch(() => {});
    return result;
  }

  /** Returns whether these settings need another key than the current ones. */
  needsOtherKey(settings: CaSettings): boolean {
    if (this.provider === undefined) return true;
    return providerIdOf(settings, true) !== providerIdOf(this.settings, true);
  }

  /** Moves the key to the ID that the settings and the servers require. */
  async moveProvider(): Promise<void> {
    const { provider } = this;
    if (provider === undefined) return;
    const { configuration } = this;
    const Config = withExplicitKey(configuration.Config);
    if (Config !== configuration.Config) await this.setConfiguration({ ...configuration, Config });
    const ID = this.providerId(this.settings);
    if (provider.ID === ID) return;
    await this.setProvider({ ...provider, ID });
    await this.deleteProvider(provider);
  }

  /** Returns the configuration, which the first leader creates. @param clusterId "": a new one */
  async createConfiguration(clusterId: string): Promise<CaConfiguration> {
    const { platform, store, initialConfig } = this.#options;
    const known = store.view().ca.configuration();
    if (known !== undefined) {
      if (known.Provider === "consul") return known;
      throw refused(
        `CA provider "${known.Provider}" is not supported: let a Consul server lead, or change the provider to "consul"`,
      );
    }
    const { ClusterID, ...Config } = { ...DEFAULT_CA_CONFIG, ...initialConfig };
    validateCaSettings(Config);
    const configured = typeof ClusterID === "string" ? ClusterID : "";
    await this.setConfiguration({
      Provider: "consul",
      Config: withExplicitKey(Config),
      State: null,
      ForceWithoutCrossSigning: false,
      ClusterID: clusterId || configured || createUuid(platform.random.bytes(16)),
      CreateIndex: 0,
      ModifyIndex: 0,
    });
    return this.configuration;
  }

  /** @throws {RollcallError} `request/refused` if it has a `ModifyIndex` that is not current */
  async setConfiguration(configuration: CaConfiguration): Promise<void> {
    await this.#options.apply(caCommand.setConfiguration(configuration));
  }

  async setProvider(provider: Partial<CaProviderState>): Promise<CaProviderState> {
    const state = { ...ZERO_PROVIDER_STATE, ...provider };
    await this.#options.apply(caCommand.setProviderState(state));
    return state;
  }
  async deleteProvider(provider: CaProviderState): Promise<void> {
    await this.#options.apply(caCommand.deleteProviderState(provider));
  }

  /** @param replace returns the new roots; the current ones: changes nothing */
  async replaceRoots(replace: (roots: readonly CaRoot[]) => readonly CaRoot[]): Promise<void> {
    const { store, apply } = this.#options;
    const index = store.indexes.index(indexRow.caRoots);
    const { roots } = this;
    const next = replace(roots);
    if (next === roots) return;
    const isApplied = await apply(caCommand.setRoots(next, index));
    if (isApplied !== true) throw refused("could not atomically update roots and config");
  }

  async nextSerial(): Promise<number> {
    return Number(await this.#options.apply(caCommand.incrementSerial()));
  }
  /** Returns the index of a new certificate. */
  async nextLeafIndex(datacenter: string): Promise<number> {
    return Number(await this.#options.apply(caCommand.incrementLeafIndex(datacenter)));
  }
}

const settingsOf = oncePer(({ Config }: CaConfiguration) => parseCaSettings(Config));

/** Returns undefined for a state that cannot sign: Consul stores a new key before it has its certificate. */
const signingOf = oncePer(({ IntermediateCert, RootCert, PrivateKey }: CaProviderState) => {
  const certificate = IntermediateCert || RootCert;
  try {
    return { ...readRoot(certificate), signer: readSigner(certificate, PrivateKey) };
  } catch {
    return undefined;
  }
});

const uninitialized = () =>
  refused("CA is uninitialized and unable to sign certificates yet: provider is nil");
