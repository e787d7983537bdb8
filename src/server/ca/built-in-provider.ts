/**
 * The provider "consul": its key is part of the replicated state (Consul:
 * agent/connect/ca/provider_consul.go).
 */
import { createPrivateKey } from "node:crypto";
import {
  authorityName,
  createAuthorityKey,
  crossSignRoot,
  issueIntermediate,
  issueLeaf,
  issueRoot,
  readAuthorityCertificate,
  readSigner,
} from "../../mesh/ca/index.ts";
import {
  authorityUri,
  createCertificateRequest,
  NO_SUPPORTED_KEY,
  readPrivateKey,
  trustDomainOf,
  type CertificateRequest,
  type SpiffeId,
} from "../../mesh/csr/index.ts";
import { type CaConfiguration, type CaProviderState, type CaRoot } from "../../model/index.ts";
import { onThreads } from "../../platform/index.ts";
import {
  settingsOf,
  signerOf,
  type AuthorityState,
  type DatacenterOptions,
} from "./authority-state.ts";
import type { CaProvider } from "./ca-provider.ts";
import { invalid, type CaSettings } from "./ca-settings.ts";

/**
 * The built-in provider. An instance serves only one operation, because it keeps the private key
 * that the state had when the instance was created.
 */
export class BuiltInProvider implements CaProvider {
  readonly rootName = "Consul CA Primary Cert";
  readonly isExternal = false;
  readonly #platform: DatacenterOptions["platform"];
  readonly #state: AuthorityState;
  readonly #settings: CaSettings;
  readonly #key: CaProviderState | undefined;

  constructor(
    { platform }: DatacenterOptions,
    state: AuthorityState,
    configuration: CaConfiguration,
  ) {
    this.#platform = platform;
    this.#state = state;
    this.#settings = settingsOf(configuration);
    this.#key = state.keyFor(this.#settings);
  }

  get canCrossSign(): boolean {
    return this.#key !== undefined && this.#settings.canCrossSign;
  }

  async findRoot(): Promise<string | undefined> {
    return this.#key?.RootCert;
  }

  /** Stores the operator's key and root, or creates them. */
  async createRoot(): Promise<string> {
    const [state, settings] = [this.#state, this.#settings];
    const ID = state.providerId(settings);
    const PrivateKey = settings.privateKey || (await this.#createKey());
    const privateKey = readPrivateKey(PrivateKey);
    if (privateKey === undefined) throw invalid(`error parsing private key: ${NO_SUPPORTED_KEY}`);
    let RootCert = settings.rootCert;
    if (RootCert === "") {
      // As in Consul, serial numbers start near the index of the first provider state.
      await state.setKey({ ID });
      const { trustDomain } = state;
      const commonName = authorityName("pri", this.#platform.random, trustDomain);
      const issue = { commonName, trustDomain, ...(await this.#nextIssue()) };
      RootCert = issueRoot(privateKey, issue, settings.rootLifetimeMs);
    } else readSigner(RootCert, PrivateKey);
    await state.setKey({ ID, PrivateKey, RootCert });
    return RootCert;
  }

  async findIntermediate(): Promise<string | undefined> {
    return this.#key?.IntermediateCert || undefined;
  }

  async createIntermediate(
    { RootCert, ExternalTrustDomain }: CaRoot,
    sign: (csr: string) => Promise<string>,
  ): Promise<string> {
    const trustDomain = trustDomainOf(ExternalTrustDomain);
    const PrivateKey = await this.#createKey();
    const commonName = authorityName("sec", this.#platform.random, trustDomain);
    const names = { commonName, uris: [authorityUri(trustDomain)] };
    const IntermediateCert = await sign(
      createCertificateRequest(names, createPrivateKey(PrivateKey)),
    );
    const ID = this.#state.providerId(this.#settings);
    await this.#state.setKey({ ID, PrivateKey, RootCert, IntermediateCert });
    return IntermediateCert;
  }

  async signLeaf(request: CertificateRequest, id: SpiffeId): Promise<string> {
    const lifetimeMs = this.#settings.leafLifetimeMs;
    return issueLeaf(signerOf(this.#key), request, {
      id,
      lifetimeMs,
      ...(await this.#nextIssue()),
    });
  }

  async signIntermediate(request: CertificateRequest): Promise<string> {
    // The requests of Consul 1.16 have no subject, but an authority needs one (RFC 5280 §4.1.2.6).
    const commonName =
      request.commonName || authorityName("sec", this.#platform.random, this.#state.trustDomain);
    const issue = {
      lifetimeMs: this.#settings.intermediateLifetimeMs,
      ...(await this.#nextIssue()),
    };
    return issueIntermediate(signerOf(this.#key), { ...request, commonName }, issue);
  }

  async crossSign(root: string): Promise<string> {
    return crossSignRoot(
      readAuthorityCertificate(root),
      signerOf(this.#key),
      await this.#nextIssue(),
    );
  }

  async release(): Promise<void> {
    const key = this.#key;
    if (key !== undefined && key.ID !== this.#state.key?.ID) await this.#state.deleteKey(key);
  }

  #createKey(): Promise<string> {
    return onThreads(this.#platform.clock, createAuthorityKey(this.#settings.key));
  }

  async #nextIssue(): Promise<{ serialNumber: number; nowMs: number }> {
    return { serialNumber: await this.#state.nextSerial(), nowMs: this.#platform.clock.wallMs() };
  }
}
