/**
 * The certificate authority (CA) of the service mesh: checks requests, and signs certificates. Only
 * the leader does.
 */
import { X509Certificate } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import {
  authorityUri,
  parseSpiffeId,
  readCertificateRequest,
  spiffeUri,
  type AlternativeNames,
  type CertificateRequest,
  type SpiffeId,
} from "../../mesh/csr/index.ts";
import { refused } from "../../errors/index.ts";
import { timeAt } from "../../encoding/go/index.ts";
import {
  REDACTED_SECRET,
  ZERO_ISSUED_CERTIFICATE,
  type CaConfiguration,
  type IssuedCertificate,
} from "../../model/index.ts";
import { parseValidity } from "../../tls/index.ts";
import {
  AuthorityState,
  type AuthorityStateOptions,
  type NewConfiguration,
} from "./authority-state.ts";
import type { DatacenterAuthority } from "./ca-provider.ts";
import { CaProviders, requireValidProvider } from "./ca-providers.ts";
import { withExplicitKey } from "./ca-settings.ts";
import { IntermediateAuthority, type PrimaryAuthority } from "./intermediate-authority.ts";
import { RootAuthority } from "./root-authority.ts";
import { SigningLimiter } from "./signing-limiter.ts";
import { requireValidVaultChange } from "./vault-settings.ts";

export interface CertificateAuthorityOptions extends Omit<AuthorityStateOptions, "isPrimary"> {
  readonly datacenter: string;
  /** The agent's DNS domain, which is part of the names of servers. */
  readonly domain: string;
  /** The authority of the primary datacenter. Undefined if this is the primary datacenter. */
  readonly primary: PrimaryAuthority | undefined;
}

export class CertificateAuthority {
  readonly #options: CertificateAuthorityOptions;
  readonly #state: AuthorityState;
  readonly #providers: CaProviders;
  readonly #ofDatacenter: DatacenterAuthority;
  readonly #limiter: SigningLimiter;
  #updating: Promise<void> | undefined;
  #leadership: AbortSignal | undefined;

  constructor(options: CertificateAuthorityOptions) {
    const { primary, platform } = options;
    this.#options = options;
    const own = { ...options, isPrimary: primary === undefined };
    this.#state = new AuthorityState(own);
    this.#providers = new CaProviders(own, this.#state);
    this.#ofDatacenter =
      primary === undefined
        ? new RootAuthority(own, this.#state, this.#providers)
        : new IntermediateAuthority(own, this.#state, this.#providers, primary);
    this.#limiter = new SigningLimiter(platform.clock);
  }

  /** Creates what the replicated state lacks: nothing, if another leader has done it. */
  initialize(): Promise<void> {
    if (this.#state.isComplete) return Promise.resolve();
    return this.#update(() => !this.#state.isComplete);
  }

  /**
   * Maintains the authority until the signal aborts.
   *
   * @throws if that fails: the caller should call it again
   */
  async maintain(signal: AbortSignal): Promise<void> {
    if (this.#leadership !== signal) this.#warnAboutFiles();
    this.#leadership = signal;
    this.#providers.lead(signal);
    while (!signal.aborted) {
      await this.initialize();
      // Creating the provider starts the renewal of its token.
      this.#providers.current();
      await this.#ofDatacenter.maintain(signal);
    }
  }

  /**
   * Signs the certificate of a service, an agent or a mesh gateway.
   *
   * @param authorize checks whether the caller may have a certificate with these names
   * @throws {RollcallError} `request/refused`, `request/rate-limited`, the error of `authorize`
   */
  async sign(
    csr: string,
    authorize: (id: SpiffeId, names: AlternativeNames) => void,
  ): Promise<IssuedCertificate> {
    const request = readCertificateRequest(csr);
    await this.initialize();
    const id = this.#identify(request);
    authorize(id, request);
    return this.#limiter.run(this.#state.settings, async () => {
      // Check the authority again, because a rotation may have started while the request waited.
      await this.initialize();
      // The index and the serial number of the built-in provider share one write of the log.
      const [issued, index] = await Promise.all([
        this.#issue(request, id, authorize),
        this.#state.nextLeafIndex(this.#options.datacenter),
      ]);
      return { ...issued, CreateIndex: index, ModifyIndex: index };
    });
  }

  /**
   * Signs the authority of a secondary datacenter.
   *
   * @returns its certificate in PEM format
   */
  async signIntermediate(csr: string): Promise<string> {
    const request = readCertificateRequest(csr);
    if (this.#options.primary !== undefined) throw refused("not the primary datacenter");
    await this.initialize();
    const expected = authorityUri(this.#state.trustDomain);
    if (request.uris.length !== 1 || request.uris[0]?.toLowerCase() !== expected.toLowerCase()) {
      throw refused(`the certificate request of an intermediate CA must have the name ${expected}`);
    }
    const sign = () => this.#providers.current().signIntermediate(request);
    return this.#limiter.run(this.#state.settings, sign);
  }

  /**
   * Changes the settings. If they require another root, creates it, and signs it with the previous
   * one too.
   *
   * @throws {RollcallError} `request/refused`
   */
  async configure(given: NewConfiguration): Promise<void> {
    const { store, initialConfig } = this.#options;
    // A new configuration can also repair an authority that cannot sign, or that could not be
    // created.
    await this.initialize().catch((error: unknown) => {
      if (store.view().ca.configuration() === undefined) throw error;
    });
    await this.#state.exclusively(async () => {
      const { configuration: current, isComplete } = this.#state;
      const next = nextConfiguration(current, given);
      const isSame =
        next.Provider === current.Provider &&
        isDeepStrictEqual({ ...next.Config }, { ...current.Config });
      // A forced configuration replaces a root that Vault has lost.
      if (isComplete && isSame && !(next.Provider === "vault" && next.ForceWithoutCrossSigning)) {
        return;
      }
      if (given.ModifyIndex !== 0 && given.ModifyIndex !== current.ModifyIndex) {
        throw refused("ModifyIndex did not match existing");
      }
      if (next.Provider === "vault") requireValidVaultChange(next.Config, current, initialConfig);
      await this.#ofDatacenter.configure(next);
    });
  }

  /**
   * Warns if settings in the configuration files differ from the stored ones. It logs only their
   * names, because the values can be secrets.
   */
  #warnAboutFiles(): void {
    const settings = this.#state.ignoredSettings().join(",");
    if (settings === "") return;
    this.#options.logger.warn(
      'connect.ca_provider or connect.ca_config differs from the stored settings, and has no effect; apply it with "rollcall connect ca set-config"',
      { settings },
    );
  }

  /**
   * Brings the authority up to date, if that is still needed. Concurrent callers share one update.
   *
   * @param isNeeded is called after the earlier changes
   */
  #update(isNeeded: () => boolean): Promise<void> {
    this.#updating ??= this.#state
      .exclusively(async () => {
        await this.#state.moveKey();
        if (isNeeded()) await this.#ofDatacenter.update();
      })
      .finally(() => (this.#updating = undefined));
    return this.#updating;
  }

  async #issue(
    request: CertificateRequest,
    id: SpiffeId,
    authorize: (id: SpiffeId, names: AlternativeNames) => void,
  ): Promise<IssuedCertificate> {
    if (!this.#providers.current().isExternal) return this.#signLeaf(request, id);

    const issued = await this.#signLeaf(request, id).catch(async (error: unknown) => {
      // Waits for a running rotation, and repairs what has changed at the provider.
      await this.#update(() => true).catch(() => Promise.reject(error as Error));
      return this.#signLeaf(request, id);
    });
    const dnsNames = this.#hostsInSubject(issued.CertPEM);
    this.#refuseServerNames(id, dnsNames);
    authorize(id, { uris: request.uris, dnsNames, ipAddresses: [] });
    return issued;
  }

  async #signLeaf(request: CertificateRequest, id: SpiffeId): Promise<IssuedCertificate> {
    const chain = this.#state.activeRoot?.IntermediateCerts ?? [];
    const provider = this.#providers.current();
    const pem = await provider.signLeaf(request, id);
    const leaf = new X509Certificate(pem);
    const signing = chain.at(-1);
    if (provider.isExternal && !(signing && leaf.checkIssued(new X509Certificate(signing)))) {
      throw refused(
        "the CA provider signed with an unknown intermediate: each datacenter needs its own IntermediatePKIPath",
      );
    }
    return {
      ...ZERO_ISSUED_CERTIFICATE,
      SerialNumber: leaf.serialNumber.toLowerCase().replace(/(..)(?!$)/g, "$1:"),
      CertPEM: [pem, ...chain].map((part) => `${part.trimEnd()}\n`).join(""),
      ...namesOf(id, provider.isExternal ? request.uris[0] : undefined),
      ValidAfter: timeAt(parseValidity(leaf.validFrom)),
      ValidBefore: timeAt(parseValidity(leaf.validTo)),
    };
  }

  /**
   * Returns the SPIFFE ID that a certificate request asks for, and checks its names.
   *
   * @throws {RollcallError} `request/refused` for names that a certificate must not have
   */
  #identify({ uris, dnsNames }: CertificateRequest): SpiffeId {
    const { datacenter } = this.#options;
    const [uri, ...others] = uris;
    if (uri === undefined || others.length > 0) {
      throw refused(`CSR SAN contains an invalid number of URIs: ${uris.length}`);
    }
    const id = parseSpiffeId(uri);
    const { trustDomain } = this.#state;
    // A client agent does not know the trust domain before it has a certificate.
    if (id.kind !== "agent" && id.trustDomain.toLowerCase() !== trustDomain.toLowerCase()) {
      throw refused(
        `SPIFFE ID in CSR from a different trust domain: ${id.trustDomain}, we are ${trustDomain}`,
      );
    }
    if (id.datacenter !== datacenter) {
      throw refused(
        `SPIFFE ID in CSR from a different datacenter: ${id.datacenter}, we are ${datacenter}`,
      );
    }
    this.#refuseServerNames(id, dnsNames);
    return { ...id, trustDomain };
  }

  /**
   * Returns the common names in the subject of a certificate. They matter because Vault copies the
   * subject of a request, and TLS clients can accept a common name as a host. The name that older
   * agents of Consul send is left out, because no host has it.
   */
  #hostsInSubject(pem: string): readonly string[] {
    const ofConsul = `.svc.default.${this.#state.trustDomain.slice(0, 8)}.consul`;
    return (new X509Certificate(pem).subject || "")
      .split("\n")
      .filter((line) => line.startsWith("CN=") && !line.endsWith(ofConsul))
      .map((line) => line.slice("CN=".length));
  }

  /**
   * Refuses a request for a DNS name that would identify a server. Only a server may have the name
   * by which peers know it.
   */
  #refuseServerNames({ kind }: SpiffeId, names: readonly string[]): void {
    const ofPeers = kind === "server" ? [] : [`peering.${this.#state.trustDomain}`];
    const domains = [this.#options.domain, ...ofPeers];
    const name = names.find((one) => domains.some((domain) => mayNameServer(one, domain)));
    if (name !== undefined) throw refused(`CSR must not have the name of a server: ${name}`);
  }
}

/**
 * Checks a requested change of the CA's configuration, and returns the configuration to store.
 *
 * @throws {RollcallError} `request/refused` with Consul's text
 */
function nextConfiguration(current: CaConfiguration, given: NewConfiguration): CaConfiguration {
  const { Provider, State, ForceWithoutCrossSigning, ModifyIndex } = given;
  if (
    Object.keys(State ?? {}).length > 0 &&
    !isDeepStrictEqual({ ...State }, { ...current.State })
  ) {
    throw refused("CA Provider State is read-only");
  }
  // Operators see a placeholder instead of the private key. If they send it back, keep the stored
  // key.
  const settings =
    given.Config?.["PrivateKey"] === REDACTED_SECRET
      ? { ...given.Config, PrivateKey: current.Config?.["PrivateKey"] ?? "" }
      : given.Config;
  requireValidProvider({ Provider, Config: settings });
  const Config = withExplicitKey(settings);
  return { ...current, Provider, Config, State: null, ForceWithoutCrossSigning, ModifyIndex };
}

function namesOf(id: SpiffeId, uri = spiffeUri(id)): Partial<IssuedCertificate> {
  if (id.kind === "service") return { Service: id.service, ServiceURI: uri };
  if (id.kind === "agent") return { Agent: id.node, AgentURI: uri };
  return id.kind === "server" ? { ServerURI: uri } : { Kind: id.kind, KindURI: uri };
}

/**
 * Whether a name could match `server.<datacenter>.<domain>`, or that with the name of a node before
 * it: agents accept the certificate of a server by these names. Ingress gateways need
 * `*.ingress.<domain>`, which only matches the servers of a datacenter with the name `ingress`.
 */
export function mayNameServer(name: string, domain: string): boolean {
  const labelsOf = (text: string): string[] => text.toLowerCase().replace(/\.$/, "").split(".");
  /**
   * Returns whether a label can match `expected`. A wildcard stands for a label, or a part of one.
   */
  const mayBe = (label: string | undefined, expected: string): boolean =>
    label === expected || label?.includes("*") === true;
  const labels = labelsOf(name);
  const end = labelsOf(domain);
  const isInDomain = end.every((label, i) => mayBe(labels.at(i - end.length), label));
  const [server, datacenter] = labels.slice(-end.length - 2);
  if (!isInDomain || labels.length < end.length + 2) return false;
  return server === "server" || (mayBe(server, "server") && datacenter !== "ingress");
}
