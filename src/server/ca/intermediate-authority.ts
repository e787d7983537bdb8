/**
 * The authority of a secondary datacenter: has the roots and the trust domain of the primary one, which signs its certificate.
 * Services of all datacenters therefore trust each other.
 */
import { createPrivateKey } from "node:crypto";
import { authorityName, createAuthorityKey, readRoot } from "../../connect/ca/index.ts";
import { authorityUri, createCertificateRequest, trustDomainOf } from "../../connect/csr/index.ts";
import { refused } from "../../errors/index.ts";
import { timeAt } from "../../go/index.ts";
import type { CaConfiguration, CaProviderState, CaRoot, CaRoots } from "../../model/index.ts";
import type { AuthorityState, DatacenterAuthority, DatacenterOptions } from "./authority-state.ts";
import { parseCaSettings, type CaSettings } from "./ca-settings.ts";

/** The primary datacenter, as its servers respond to the replication token. */
export interface PrimaryAuthority {
  /** @param minIndex waits for a greater index; 0: does not wait */
  roots(
    minIndex: number,
    signal?: AbortSignal,
  ): Promise<{ readonly value: CaRoots; readonly meta: { readonly Index: number } }>;
  /** Signs the authority of this datacenter. */
  signIntermediate(csr: string): Promise<string>;
}

export class IntermediateAuthority implements DatacenterAuthority {
  readonly #options: DatacenterOptions;
  readonly #state: AuthorityState;
  readonly #primary: PrimaryAuthority;
  /** Index of the primary datacenter's roots that this one has. */
  #rootsIndex = 0;

  constructor(options: DatacenterOptions, state: AuthorityState, primary: PrimaryAuthority) {
    this.#options = options;
    this.#state = state;
    this.#primary = primary;
  }

  async create(): Promise<void> {
    const { value, meta } = await this.#primary.roots(0);
    await this.#update(value);
    this.#rootsIndex = meta.Index;
    this.#options.logger.info("initialized secondary datacenter CA with provider", {
      provider: "consul",
    });
  }

  /** Waits for other roots. Blocking queries also return after some minutes, so that the certificate is renewed in time. */
  async maintain(signal: AbortSignal): Promise<void> {
    const { value, meta } = await this.#primary.roots(this.#rootsIndex, signal);
    await this.#state.exclusively(() => this.#update(value));
    this.#rootsIndex = meta.Index;
  }

  async configure(next: CaConfiguration): Promise<void> {
    const state = this.#state;
    const settings = parseCaSettings(next.Config);
    // The files of all datacenters can have the same `ca_config`.
    if (settings.privateKey !== "" && settings.privateKey !== state.settings.privateKey) {
      throw refused("PrivateKey and RootCert can only be set in the primary datacenter");
    }
    if (state.needsOtherKey(settings))
      await this.#update((await this.#primary.roots(0)).value, next);
    else await state.setConfiguration(next);
    this.#options.logger.info("Secondary CA provider config updated");
  }

  /** @param next a configuration that requires another key */
  async #update({ Roots }: CaRoots, next?: CaConfiguration): Promise<void> {
    const state = this.#state;
    const active = Roots?.find(({ Active }) => Active);
    if (Roots === null || active === undefined) {
      throw refused("the primary datacenter has no CA root yet");
    }
    const ClusterID = active.ExternalTrustDomain;
    const configuration = next ?? (await state.createConfiguration(ClusterID));
    const known = state.provider;
    const provider =
      next === undefined && known !== undefined && this.#isUsable(known, active)
        ? known
        : await this.#createProvider(active, parseCaSettings(configuration.Config));
    const own = Roots.map((root) =>
      root === active ? this.#signedBy(provider, root) : this.#rotatedOut(root),
    );
    await state.replaceRoots((roots) => (isEqual(roots, own) ? roots : own));
    if (next !== undefined || configuration.ClusterID !== ClusterID) {
      await state.setConfiguration({ ...configuration, ClusterID, ModifyIndex: 0 });
    }
    if (known !== undefined && known.ID !== provider.ID) await state.deleteProvider(known);
    await state.moveProvider();
  }

  /** Returns the active root of this datacenter. Consul expects the certificate that signs at the end of the intermediates. */
  #signedBy({ IntermediateCert }: CaProviderState, root: CaRoot): CaRoot {
    const nowMs = this.#options.platform.clock.wallMs();
    const { IntermediateCerts } = this.#state.roots.find(({ ID }) => ID === root.ID) ?? root;
    const others = (IntermediateCerts ?? []).filter(
      (pem) => pem !== IntermediateCert && readRoot(pem).notAfterMs > nowMs,
    );
    const SigningKeyID = readRoot(IntermediateCert).keyId;
    return { ...root, SigningKeyID, IntermediateCerts: [...others, IntermediateCert] };
  }

  /** Keeps the intermediates of this datacenter. A Consul leader removes the root by its time of rotation. */
  #rotatedOut(root: CaRoot): CaRoot {
    const known = this.#state.roots.find(({ ID }) => ID === root.ID);
    if (known?.Active === false) return known;
    const RotatedOutAt = timeAt(this.#options.platform.clock.wallMs());
    return { ...(known ?? root), Active: false, RotatedOutAt };
  }

  /** Whether the certificate was signed by the active root, and has more than half of its lifetime left. */
  #isUsable({ RootCert, IntermediateCert }: CaProviderState, active: CaRoot): boolean {
    if (IntermediateCert === "" || RootCert.trim() !== active.RootCert.trim()) return false;
    const { notBeforeMs, notAfterMs } = readRoot(IntermediateCert);
    return this.#options.platform.clock.wallMs() < (notBeforeMs + notAfterMs) / 2;
  }

  async #createProvider(root: CaRoot, settings: CaSettings): Promise<CaProviderState> {
    const trustDomain = trustDomainOf(root.ExternalTrustDomain);
    const PrivateKey = await createAuthorityKey(settings.key);
    const csr = createCertificateRequest(
      {
        commonName: authorityName("sec", this.#options.platform.random, trustDomain),
        uris: [authorityUri(trustDomain)],
      },
      createPrivateKey(PrivateKey),
    );
    const IntermediateCert = await this.#primary.signIntermediate(csr);
    const ID = this.#state.providerId(settings);
    return this.#state.setProvider({ ID, PrivateKey, RootCert: root.RootCert, IntermediateCert });
  }
}

/** Whether two lists have the same roots, with the same intermediates. */
function isEqual(a: readonly CaRoot[], b: readonly CaRoot[]): boolean {
  const keyOf = ({ ID, Active, IntermediateCerts }: CaRoot): string =>
    [ID, Active, ...(IntermediateCerts ?? [])].join();
  return a.map(keyOf).toSorted().join() === b.map(keyOf).toSorted().join();
}
