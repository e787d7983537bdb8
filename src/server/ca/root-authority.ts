/** The authority of the primary datacenter: creates the root certificate, and rotates it when the configuration requires it. */
import type { KeyObject } from "node:crypto";
import {
  authorityName,
  createAuthorityKey,
  crossSignRoot,
  issueRoot,
  readAuthorityCertificate,
  readRoot,
  readSigner,
  type Signer,
} from "../../connect/ca/index.ts";
import { NO_SUPPORTED_KEY, readPrivateKey, trustDomainOf } from "../../connect/csr/index.ts";
import { refused } from "../../errors/index.ts";
import {
  REDACTED_SECRET,
  timeAt,
  wallMsOf,
  ZERO_CA_ROOT,
  type CaConfiguration,
  type CaProviderState,
  type CaRoot,
} from "../../model/index.ts";
import { pause } from "../../platform/index.ts";
import {
  configurationChanged,
  type AuthorityState,
  type DatacenterAuthority,
  type DatacenterOptions,
  type NewConfiguration,
} from "./authority-state.ts";
import { DEFAULT_CA_CONFIG, parseCaSettings, type CaSettings } from "./ca-settings.ts";

/** Time between searches for expired roots. */
const PERIOD_MS = 60 * 60 * 1000;

export class RootAuthority implements DatacenterAuthority {
  readonly #options: DatacenterOptions;
  readonly #state: AuthorityState;

  constructor(options: DatacenterOptions, state: AuthorityState) {
    this.#options = options;
    this.#state = state;
  }

  async create(): Promise<void> {
    const { logger } = this.#options;
    const configuration = await this.#state.createConfiguration("");
    const settings = parseCaSettings(configuration.Config);
    const provider = this.#state.provider ?? (await this.#createProvider(settings, configuration));
    await this.#activate(provider, configuration, undefined);
    logger.info("initialized primary datacenter CA with provider", { provider: "consul" });
  }

  async maintain(signal: AbortSignal): Promise<void> {
    await this.removeExpiredRoots();
    await pause(this.#options.platform.clock, PERIOD_MS, signal);
  }

  async configure({ Provider, Config, ...rest }: NewConfiguration): Promise<void> {
    const { logger } = this.#options;
    const current = this.#state.configuration;
    const next: CaConfiguration = {
      ...current,
      ...rest,
      Provider,
      Config: withKnownKey({ ...DEFAULT_CA_CONFIG, ...Config }, current.Config),
    };
    const settings = parseCaSettings(next.Config);
    const previous = this.#state.provider;
    if (previous === undefined) throw configurationChanged();
    const isSameProvider = this.#state.providerId(settings) === previous.ID;
    // A configuration that names no type of key keeps the root, whatever its key is.
    const isSameKey =
      settings.privateKey !== "" || !namesKey(Config) || hasKey(previous.RootCert, settings);
    if (isSameProvider && isSameKey) {
      await this.#state.setConfiguration(next);
      logger.info("CA provider config updated");
      return;
    }
    const signer = next.ForceWithoutCrossSigning ? undefined : this.#state.signerOf(previous);
    const provider = await this.#createProvider(settings, next);
    await this.#activate(provider, next, signer);
    await this.#state.setConfiguration({ ...next, ModifyIndex: 0 });
    if (!isSameProvider) await this.#state.deleteProvider(previous);
    logger.info("CA rotated to new root under provider", { provider: Provider });
  }

  /** Removes the roots whose certificates have all expired. */
  async removeExpiredRoots(): Promise<void> {
    const { platform, logger } = this.#options;
    const endMs = platform.clock.wallMs() - 2 * this.#state.settings.leafLifetimeMs;
    const isNeeded = ({ Active, RotatedOutAt }: CaRoot): boolean =>
      Active || RotatedOutAt === undefined || wallMsOf(RotatedOutAt) > endMs;
    await this.#state.replaceRoots((roots) => {
      const needed = roots.filter(isNeeded);
      if (needed.length === roots.length) return roots;
      logger.info("removing expired CA roots", { count: roots.length - needed.length });
      return needed;
    });
  }

  /** Stores the operator's key and root, or creates them. */
  async #createProvider(
    settings: CaSettings,
    { ClusterID = "" }: CaConfiguration,
  ): Promise<CaProviderState> {
    const { platform } = this.#options;
    const PrivateKey = settings.privateKey || (await createAuthorityKey(settings.key));
    const privateKey = parsePrivateKey(PrivateKey);
    const ID = this.#state.providerId(settings);
    if (settings.rootCert !== "") {
      readSigner(settings.rootCert, PrivateKey);
      return this.#state.setProvider({ ID, PrivateKey, RootCert: settings.rootCert });
    }
    const trustDomain = trustDomainOf(ClusterID);
    // As in Consul, serial numbers start near the index of the first provider state.
    if (this.#state.provider?.ID !== ID) await this.#state.setProvider({ ID });
    const issue = {
      commonName: authorityName("pri", platform.random, trustDomain),
      trustDomain,
      serialNumber: await this.#state.nextSerial(),
      nowMs: platform.clock.wallMs(),
    };
    const RootCert = issueRoot(privateKey, issue, settings.rootLifetimeMs);
    return this.#state.setProvider({ ID, PrivateKey, RootCert });
  }

  /** Makes a root the active one. @param previous signs it too, for services that do not know it yet */
  async #activate(
    { RootCert }: CaProviderState,
    { ClusterID = "" }: CaConfiguration,
    previous: Signer | undefined,
  ): Promise<void> {
    const nowMs = this.#options.platform.clock.wallMs();
    const { id: ID, serialNumber, keyId, key, notBeforeMs, notAfterMs } = readRoot(RootCert);
    if (this.#state.activeRoot?.ID === ID) return;
    const certificate = readAuthorityCertificate(RootCert);
    const crossSigned = previous && [
      crossSignRoot(certificate, previous, { serialNumber: await this.#state.nextSerial(), nowMs }),
    ];
    const root: CaRoot = {
      ...ZERO_CA_ROOT,
      ID,
      Name: "Consul CA Root Cert",
      SerialNumber: serialNumber,
      SigningKeyID: keyId,
      ExternalTrustDomain: ClusterID,
      NotBefore: timeAt(notBeforeMs),
      NotAfter: timeAt(notAfterMs),
      RootCert,
      IntermediateCerts: crossSigned ?? null,
      Active: true,
      PrivateKeyType: key.type,
      PrivateKeyBits: key.bits,
    };
    await this.#state.replaceRoots((roots) => [
      ...roots
        .filter((other) => other.ID !== ID)
        .map((other) =>
          other.Active ? { ...other, Active: false, RotatedOutAt: timeAt(nowMs) } : other,
        ),
      root,
    ]);
  }
}

const namesKey = (config: CaConfiguration["Config"]): boolean =>
  config?.["PrivateKeyType"] !== undefined || config?.["PrivateKeyBits"] !== undefined;

function hasKey(rootCert: string, { key }: CaSettings): boolean {
  const known = readRoot(rootCert).key;
  return known.type === key.type && known.bits === key.bits;
}

type Config = NonNullable<CaConfiguration["Config"]>;

/** Replaces the placeholder that operators see instead of the private key. */
function withKnownKey(config: Config, current: CaConfiguration["Config"]): Config {
  if (config["PrivateKey"] !== REDACTED_SECRET) return config;
  return { ...config, PrivateKey: current?.["PrivateKey"] ?? "" };
}

function parsePrivateKey(pem: string): KeyObject {
  const key = readPrivateKey(pem);
  if (key !== undefined) return key;
  throw refused(`error configuring provider: error parsing private key: ${NO_SUPPORTED_KEY}`);
}
