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
import { timeAt, wallMsOf } from "../../go/index.ts";
import {
  providerIdOf,
  ZERO_CA_ROOT,
  type CaConfiguration,
  type CaProviderState,
  type CaRoot,
} from "../../model/index.ts";
import { pause } from "../../platform/index.ts";
import type { AuthorityState, DatacenterAuthority, DatacenterOptions } from "./authority-state.ts";
import { parseCaSettings } from "./ca-settings.ts";

/** Time between searches for expired roots. */
const PERIOD_MS = 60 * 60 * 1000;
const NO_KEY =
  "the servers lack the private key of the active CA root: restore a snapshot, or set the CA configuration with ForceWithoutCrossSigning";

export class RootAuthority implements DatacenterAuthority {
  readonly #options: DatacenterOptions;
  readonly #state: AuthorityState;

  constructor(options: DatacenterOptions, state: AuthorityState) {
    this.#options = options;
    this.#state = state;
  }

  async create(): Promise<void> {
    const state = this.#state;
    const configuration = await state.createConfiguration("");
    if (state.activeRoot === undefined) {
      const provider = await this.#createProvider(configuration, state.providerId(state.settings));
      await this.#activate(provider, configuration, undefined);
      const { logger } = this.#options;
      logger.info("initialized primary datacenter CA with provider", { provider: "consul" });
    }
    if (state.provider === undefined) throw refused(NO_KEY);
  }

  async maintain(signal: AbortSignal): Promise<void> {
    await this.#state.exclusively(() => this.#removeExpiredRoots());
    await pause(this.#options.platform.clock, PERIOD_MS, signal);
  }

  async configure(next: CaConfiguration): Promise<void> {
    const { logger } = this.#options;
    const state = this.#state;
    const settings = parseCaSettings(next.Config);
    if (!state.needsOtherKey(settings)) {
      await state.setConfiguration(next);
      logger.info("CA provider config updated");
      return;
    }
    const previous = state.provider;
    const isForced = next.ForceWithoutCrossSigning;
    if (!isForced && (previous === undefined || !state.settings.canCrossSign)) {
      throw refused(
        "The current CA Provider does not support cross-signing. Set ForceWithoutCrossSigning: connections can then fail until all services have new certificates",
      );
    }
    const signer = isForced ? undefined : state.signer;
    // The ID of Consul 1.8 can be that of the previous key, which must stay until the root is replaced.
    const provider = await this.#createProvider(next, providerIdOf(settings, true));
    await this.#activate(provider, next, signer);
    await state.setConfiguration({ ...next, ModifyIndex: 0 });
    if (previous !== undefined && previous.ID !== provider.ID) await state.deleteProvider(previous);
    await state.moveProvider();
    logger.info("CA rotated to new root under provider", { provider: next.Provider });
  }

  /** Removes the roots whose certificates have all expired. */
  async #removeExpiredRoots(): Promise<void> {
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
    { ClusterID = "", Config }: CaConfiguration,
    ID: string,
  ): Promise<CaProviderState> {
    const { platform } = this.#options;
    const settings = parseCaSettings(Config);
    const PrivateKey = settings.privateKey || (await createAuthorityKey(settings.key));
    const privateKey = parsePrivateKey(PrivateKey);
    if (settings.rootCert !== "") {
      readSigner(settings.rootCert, PrivateKey);
      return this.#state.setProvider({ ID, PrivateKey, RootCert: settings.rootCert });
    }
    const trustDomain = trustDomainOf(ClusterID);
    // As in Consul, serial numbers start near the index of the first provider state.
    await this.#state.setProvider({ ID });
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
      Name: "Consul CA Primary Cert",
      SerialNumber: serialNumber,
      SigningKeyID: keyId,
      ExternalTrustDomain: ClusterID,
      NotBefore: timeAt(notBeforeMs),
      NotAfter: timeAt(notAfterMs),
      RootCert: RootCert.endsWith("\n") ? RootCert : `${RootCert}\n`,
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

function parsePrivateKey(pem: string): KeyObject {
  const key = readPrivateKey(pem);
  if (key !== undefined) return key;
  throw refused(`error configuring provider: error parsing private key: ${NO_SUPPORTED_KEY}`);
}
