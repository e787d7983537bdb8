/**
 * The authority of the primary datacenter: creates the root certificate, and rotates it when the
 * configuration requires it.
 */
import { readRoot } from "../../mesh/ca/index.ts";
import { readCertificateRequest } from "../../mesh/csr/index.ts";
import { messageOf, refused } from "../../errors/index.ts";
import { timeAt, wallMsOf } from "../../encoding/go/index.ts";
import { ZERO_CA_ROOT, type CaConfiguration, type CaRoot } from "../../model/index.ts";
import { pause } from "../../platform/index.ts";
import { settingsOf, type AuthorityState, type DatacenterOptions } from "./authority-state.ts";
import type { CaProvider, DatacenterAuthority } from "./ca-provider.ts";
import type { CaProviders } from "./ca-providers.ts";
import { withIntermediate, withoutUnusable } from "./intermediates.ts";

/** Time between searches for expired roots, and for an intermediate to renew. */
const PERIOD_MS = 60 * 60 * 1000;
const FORCE =
  "Set ForceWithoutCrossSigning: connections can then fail until all services have new certificates";

export class RootAuthority implements DatacenterAuthority {
  readonly #options: DatacenterOptions;
  readonly #state: AuthorityState;
  readonly #providers: CaProviders;

  constructor(options: DatacenterOptions, state: AuthorityState, providers: CaProviders) {
    this.#options = options;
    this.#state = state;
    this.#providers = providers;
  }

  async update(): Promise<void> {
    const { logger } = this.#options;
    const state = this.#state;
    const configuration = await state.createConfiguration("");
    const provider = this.#providers.current();
    const { activeRoot } = state;
    const found = await provider.findRoot();
    if (found === undefined && activeRoot !== undefined) {
      const lack = provider.isExternal ? "the CA provider lacks" : "the servers lack";
      throw refused(
        `${lack} the private key of the active CA root: restore a snapshot, or set the CA configuration with ForceWithoutCrossSigning`,
      );
    }
    const root = this.#recordOf(found ?? (await provider.createRoot()), provider);
    await state.setRoots(await this.#rootsWith(root, provider, configuration));
    const fields = { provider: configuration.Provider };
    if (activeRoot === undefined) {
      logger.info("initialized primary datacenter CA with provider", fields);
    } else if (activeRoot.ID !== root.ID) {
      logger.warn(
        "the CA provider has a different root; activated it without cross-signing",
        fields,
      );
    }
  }

  async maintain(signal: AbortSignal): Promise<void> {
    await this.#state.exclusively(() => this.update());
    await pause(this.#options.platform.clock, PERIOD_MS, signal);
  }

  async configure(next: CaConfiguration): Promise<void> {
    const state = this.#state;
    const { activeRoot } = state;
    await this.#providers.change(next, async (provider, previous) => {
      const isRotation = (pem: string | undefined): boolean =>
        activeRoot !== undefined && (pem === undefined || readRoot(pem).id !== activeRoot.ID);
      const found = await provider.findRoot();
      const signer =
        isRotation(found) && !next.ForceWithoutCrossSigning ? crossSignerOf(previous) : undefined;
      const pem = found ?? (await provider.createRoot());
      let root = this.#recordOf(pem, provider);
      // Cross-sign before `#rootsWith` creates the new intermediate, because that can replace the
      // intermediate of the previous provider.
      if (signer !== undefined && isRotation(pem)) {
        const crossSigned = await signer.crossSign(pem).catch((error: unknown) => {
          throw refused(`cannot cross-sign the new root: ${messageOf(error)}. ${FORCE}`);
        });
        root = { ...root, IntermediateCerts: [crossSigned] };
      }
      await state.setRoots(await this.#rootsWith(root, provider, next), next);
    });
    const { logger } = this.#options;
    if (state.activeRoot?.ID === activeRoot?.ID) logger.info("CA provider config updated");
    else logger.info("CA rotated to new root under provider", { provider: next.Provider });
  }

  /** Returns the record of a root as the active one. */
  #recordOf(pem: string, { rootName }: CaProvider): CaRoot {
    const { id: ID, serialNumber, keyId, key, notBeforeMs, notAfterMs } = readRoot(pem);
    const { activeRoot, configuration } = this.#state;
    if (activeRoot?.ID === ID) return { ...activeRoot, SigningKeyID: keyId };
    return {
      ...ZERO_CA_ROOT,
      ID,
      Name: rootName,
      SerialNumber: serialNumber,
      SigningKeyID: keyId,
      ExternalTrustDomain: configuration.ClusterID ?? "",
      NotBefore: timeAt(notBeforeMs),
      NotAfter: timeAt(notAfterMs),
      RootCert: pem.endsWith("\n") ? pem : `${pem}\n`,
      IntermediateCerts: null,
      Active: true,
      PrivateKeyType: key.type,
      PrivateKeyBits: key.bits,
    };
  }

  /**
   * Returns the active root with the intermediate that the provider needs, and the roots whose
   * certificates can still be valid.
   */
  async #rootsWith(
    root: CaRoot,
    provider: CaProvider,
    configuration: CaConfiguration,
  ): Promise<readonly CaRoot[]> {
    const { platform, logger } = this.#options;
    const { roots, settings } = this.#state;
    const nowMs = platform.clock.wallMs();
    const sign = (csr: string) => provider.signIntermediate(readCertificateRequest(csr));
    const active = provider.isExternal
      ? await withIntermediate(root, provider, { key: settingsOf(configuration).key, nowMs, sign })
      : root;
    const others = roots
      .filter(({ ID }) => ID !== root.ID)
      .map((other) =>
        other.Active ? { ...other, Active: false, RotatedOutAt: timeAt(nowMs) } : other,
      );
    const endMs = nowMs - 2 * settings.leafLifetimeMs;
    const needed = others.filter(
      ({ RotatedOutAt }) => RotatedOutAt === undefined || wallMsOf(RotatedOutAt) > endMs,
    );
    const count = others.length - needed.length;
    if (count > 0) logger.info("removing expired CA roots", { count });
    return withoutUnusable([...needed, active], nowMs);
  }
}

function crossSignerOf(previous: CaProvider | undefined): CaProvider {
  if (previous?.canCrossSign === true) return previous;
  throw refused(`The current CA Provider does not support cross-signing. ${FORCE}`);
}
