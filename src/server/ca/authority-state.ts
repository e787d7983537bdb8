/**
 * The replicated state of the certificate authority (CA). Another leader, of Rollcall or Consul,
 * finds in it everything that it needs, in the format of Consul's provider "consul" (Consul:
 * agent/connect/ca/provider_consul.go):
 *
 * configuration the cluster ID, from which the trust domain is derived, and the settings provider
 * state the private key and its certificate, under an ID that depends on the settings roots the
 * certificates that services trust; one is active
 *
 * Vault has no provider state. The built-in key of the active root has exactly one ID. A stored key
 * can have another one, from which `moveKey` moves it.
 */
import { readRoot, readSigner, type Signer } from "../../mesh/ca/index.ts";
import { trustDomainOf } from "../../mesh/csr/index.ts";
import { refused } from "../../errors/index.ts";
import {
  createUuid,
  oncePer,
  providerIdOf,
  ZERO_PROVIDER_STATE,
  type CaConfiguration,
  type CaProviderState,
  type CaRoot,
  type Command,
} from "../../model/index.ts";
import { SerialQueue, type Logger, type Platform } from "../../platform/index.ts";
import { caCommand, indexRow, type Store } from "../state/index.ts";
import {
  DEFAULT_CA_CONFIG,
  parseCaSettings,
  requireValidCaSettings,
  valueIn,
  withExplicitKey,
  type CaSettings,
} from "./ca-settings.ts";

export interface AuthorityStateOptions {
  readonly platform: Pick<Platform, "clock" | "random" | "network" | "host" | "disk">;
  readonly logger: Logger;
  readonly store: Store;
  readonly isPrimary: boolean;
  /** The provider in the agent's files, which apply until there is a root. */
  readonly initialProvider: string;
  /** The settings in the agent's files, by their names in the API. */
  readonly initialConfig: NonNullable<CaConfiguration["Config"]>;
  /**
   * Returns the result of the command.
   *
   * @throws {RollcallError} the store's error
   */
  readonly apply: (command: Command) => Promise<unknown>;
}

export type DatacenterOptions = Pick<AuthorityStateOptions, "platform" | "logger" | "isPrimary">;

/** The settings that an operator can change. */
export type NewConfiguration = Omit<CaConfiguration, "CreateIndex" | "ClusterID">;

export class AuthorityState {
  readonly #options: AuthorityStateOptions;
  readonly #changes = new SerialQueue();
  readonly providerId = oncePer((settings: CaSettings): string =>
    providerIdOf(settings, this.#options.isPrimary),
  );

  constructor(options: AuthorityStateOptions) {
    this.#options = options;
  }

  /**
   * The stored configuration of the authority.
   *
   * @throws {RollcallError} `request/refused` before the authority was created
   */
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

  /**
   * The key that belongs to the active root, under any ID. Undefined if there is none, or if
   * another provider has it.
   */
  get key(): CaProviderState | undefined {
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
  /** Whether every possible leader finds the key. */
  get isComplete(): boolean {
    if (this.activeRoot === undefined) return false;
    if (this.configuration.Provider === "vault") return true;
    return this.key?.ID === this.providerId(this.settings);
  }

  /** Runs a change after all earlier ones: each consists of several commands. */
  exclusively(change: () => Promise<void>): Promise<void> {
    return this.#changes.run(change);
  }

  /** Returns the key, unless these settings need another one. */
  keyFor(settings: CaSettings): CaProviderState | undefined {
    const { key } = this;
    if (key === undefined) return undefined;
    return this.providerId(settings) === this.providerId(this.settings) ? key : undefined;
  }

  /** Moves the key to the ID that the settings require. */
  async moveKey(): Promise<void> {
    const { key } = this;
    if (key === undefined) return;
    const { configuration } = this;
    const Config = withExplicitKey(configuration.Config);
    if (Config !== configuration.Config) await this.setConfiguration({ ...configuration, Config });
    const ID = this.providerId(this.settings);
    if (key.ID === ID) return;
    await this.setKey({ ...key, ID });
    await this.deleteKey(key);
  }

  /**
   * Returns the configuration. While there is no root, stores that of the files first, so that an
   * operator can correct them.
   *
   * @param clusterId "": the stored one, or a new one
   */
  async createConfiguration(clusterId: string): Promise<CaConfiguration> {
    const { platform, store, initialProvider: Provider, initialConfig } = this.#options;
    const known = store.view().ca.configuration();
    if (known !== undefined && this.roots.length > 0) return known;
    const { ClusterID, ...given } = { ...DEFAULT_CA_CONFIG, ...initialConfig };
    requireValidCaSettings(given);
    const Config = withExplicitKey(given);
    if (known?.Provider === Provider && isSameSetting(known.Config, Config)) {
      return known;
    }
    const configured = typeof ClusterID === "string" ? ClusterID : "";
    await this.setConfiguration({
      Provider,
      Config,
      State: null,
      ForceWithoutCrossSigning: false,
      ClusterID:
        clusterId || configured || known?.ClusterID || createUuid(platform.random.bytes(16)),
      CreateIndex: 0,
      ModifyIndex: 0,
    });
    return this.configuration;
  }

  /**
   * Returns the names of the settings in the files that have no effect, because another value is
   * stored.
   */
  ignoredSettings(): readonly string[] {
    const { initialProvider, initialConfig } = this.#options;
    const names = Object.keys(initialConfig);
    if (this.roots.length === 0 || (initialProvider === "consul" && names.length === 0)) return [];
    const { Provider, Config, ClusterID } = this.configuration;
    if (Provider !== initialProvider) return ["Provider"];
    const stored = { ...Config, ClusterID };
    return names.filter((name) => !isSameSetting(initialConfig[name], valueIn(stored, name)));
  }

  /**
   * Stores the configuration of the authority.
   *
   * @throws {RollcallError} `request/refused` if it has a `ModifyIndex` that is not current
   */
  async setConfiguration(configuration: CaConfiguration): Promise<void> {
    await this.#options.apply(caCommand.setConfiguration(configuration));
  }

  async setKey(key: Partial<CaProviderState>): Promise<CaProviderState> {
    const state = { ...ZERO_PROVIDER_STATE, ...key };
    await this.#options.apply(caCommand.setProviderState(state));
    return state;
  }
  async deleteKey(key: CaProviderState): Promise<void> {
    await this.#options.apply(caCommand.deleteProviderState(key));
  }

  /**
   * Stores the roots if they differ from the current ones.
   *
   * @param next is stored with them
   */
  async setRoots(roots: readonly CaRoot[], next?: CaConfiguration): Promise<void> {
    if (isEqual(roots, this.roots)) {
      if (next !== undefined) await this.setConfiguration({ ...next, ModifyIndex: 0 });
      return;
    }
    const { store, apply } = this.#options;
    const index = store.indexes.index(indexRow.caRoots);
    const { ModifyIndex } = this.configuration;
    const command = next
      ? caCommand.setRootsAndConfiguration(roots, index, { ...next, ModifyIndex })
      : caCommand.setRoots(roots, index);
    const isApplied = await apply(command);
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

/**
 * Returns the signer for a stored key of the built-in provider.
 *
 * @throws {RollcallError} `request/refused` if the key cannot sign
 */
export function signerOf(key: CaProviderState | undefined): Signer {
  const signing = key && signingOf(key);
  if (signing === undefined) throw uninitialized();
  return signing.signer;
}

/**
 * Reports whether two values of a setting are equal. Ignores the order of keys and the type of a
 * number, which change when a value is stored.
 */
function isSameSetting(a: unknown, b: unknown): boolean {
  if (typeof a !== "object" || typeof b !== "object") return String(a) === String(b);
  const [first, second] = [{ ...a }, { ...b }] as const;
  return Object.keys({ ...a, ...b }).every((name) =>
    isSameSetting(valueIn(first, name), valueIn(second, name)),
  );
}

/** Whether two lists have the same roots, with the same intermediates. */
function isEqual(a: readonly CaRoot[], b: readonly CaRoot[]): boolean {
  const keyOf = ({ ID, Active, SigningKeyID, IntermediateCerts }: CaRoot): string =>
    [ID, Active, SigningKeyID, ...(IntermediateCerts ?? [])].join();
  return a.map(keyOf).toSorted().join() === b.map(keyOf).toSorted().join();
}

export const settingsOf = oncePer(({ Config }: CaConfiguration) => parseCaSettings(Config));

/**
 * Returns the certificate and the key with which a stored provider state signs. Returns undefined
 * for a state that cannot sign: Consul stores a new key before it has its certificate.
 */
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
