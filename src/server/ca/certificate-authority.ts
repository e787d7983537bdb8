/** The built-in certificate authority (CA) of the service mesh: checks requests, and signs certificates. Only the leader does. */
import { isDeepStrictEqual } from "node:util";
import { authorityName, issueIntermediate, issueLeaf } from "../../connect/ca/index.ts";
import {
  authorityUri,
  parseSpiffeId,
  readCertificateRequest,
  spiffeUri,
  type CertificateRequest,
  type SpiffeId,
} from "../../connect/csr/index.ts";
import { refused } from "../../errors/index.ts";
import { timeAt } from "../../go/index.ts";
import {
  REDACTED_SECRET,
  ZERO_ISSUED_CERTIFICATE,
  type CaConfiguration,
  type IssuedCertificate,
} from "../../model/index.ts";
import {
  AuthorityState,
  type AuthorityStateOptions,
  type DatacenterAuthority,
  type NewConfiguration,
} from "./authority-state.ts";
import { validateCaSettings, withExplicitKey } from "./ca-settings.ts";
import { IntermediateAuthority, type PrimaryAuthority } from "./intermediate-authority.ts";
import { RootAuthority } from "./root-authority.ts";
import { SigningLimiter } from "./signing-limiter.ts";

export interface CertificateAuthorityOptions extends Omit<AuthorityStateOptions, "isPrimary"> {
  readonly datacenter: string;
  /** The agent's DNS domain, which is part of the names of servers. */
  readonly domain: string;
  /** Undefined in the primary datacenter. */
  readonly primary: PrimaryAuthority | undefined;
}

export class CertificateAuthority {
  readonly #options: CertificateAuthorityOptions;
  readonly #state: AuthorityState;
  readonly #ofDatacenter: DatacenterAuthority;
  readonly #limiter: SigningLimiter;
  #creating: Promise<void> | undefined;

  constructor(options: CertificateAuthorityOptions) {
    const { primary, platform } = options;
    this.#options = options;
    this.#state = new AuthorityState({ ...options, isPrimary: primary === undefined });
    this.#ofDatacenter =
      primary === undefined
        ? new RootAuthority(options, this.#state)
        : new IntermediateAuthority(options, this.#state, primary);
    this.#limiter = new SigningLimiter(platform.clock);
  }

  /** Creates what the replicated state lacks: nothing, if another leader has done it. */
  initialize(): Promise<void> {
    if (this.#state.isComplete) return Promise.resolve();
    this.#creating ??= this.#state
      .exclusively(async () => {
        await this.#state.moveProvider();
        if (!this.#state.isComplete) await this.#ofDatacenter.create();
      })
      .finally(() => (this.#creating = undefined));
    return this.#creating;
  }

  /** Maintains the authority until the signal aborts. @throws if that fails: the caller should call it again */
  async maintain(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.initialize();
      await this.#ofDatacenter.maintain(signal);
    }
  }

  /**
   * Signs the certificate of a service, an agent or a mesh gateway.
   * @param authorize checks whether the caller may have a certificate with this name
   * @throws {RollcallError} `request/refused`, `request/rate-limited`, the error of `authorize`
   */
  async sign(csr: string, authorize: (id: SpiffeId) => void): Promise<IssuedCertificate> {
    const { platform, datacenter } = this.#options;
    const request = readCertificateRequest(csr);
    await this.initialize();
    const id = this.#identify(request);
    authorize(id);
    const { settings } = this.#state;
    return this.#limiter.run(settings, async () => {
      const serialNumber = await this.#state.nextSerial();
      const { certificate, notBeforeMs, notAfterMs } = issueLeaf(this.#state.signer, request, {
        id,
        serialNumber,
        lifetimeMs: settings.leafLifetimeMs,
        nowMs: platform.clock.wallMs(),
      });
      const index = await this.#state.nextLeafIndex(datacenter);
      return {
        ...ZERO_ISSUED_CERTIFICATE,
        SerialNumber: hexSerial(serialNumber),
        CertPEM: [certificate, ...(this.#state.activeRoot?.IntermediateCerts ?? [])]
          .map((pem) => `${pem.trimEnd()}\n`)
          .join(""),
        ...namesOf(id),
        ValidAfter: timeAt(notBeforeMs),
        ValidBefore: timeAt(notAfterMs),
        CreateIndex: index,
        ModifyIndex: index,
      };
    });
  }

  /** Signs the authority of a secondary datacenter. @returns its certificate in PEM format */
  async signIntermediate(csr: string): Promise<string> {
    const { platform, primary } = this.#options;
    const request = readCertificateRequest(csr);
    if (primary !== undefined) throw refused("not the primary datacenter");
    await this.initialize();
    const expected = authorityUri(this.#state.trustDomain);
    if (request.uris.length !== 1 || request.uris[0]?.toLowerCase() !== expected.toLowerCase()) {
      throw refused(`the certificate request of an intermediate CA must have the name ${expected}`);
    }
    const { settings, trustDomain } = this.#state;
    // The requests of Consul 1.16 have no subject, but an authority needs one (RFC 5280 §4.1.2.6).
    const commonName = request.commonName || authorityName("sec", platform.random, trustDomain);
    return this.#limiter.run(settings, async () =>
      issueIntermediate(
        this.#state.signer,
        { ...request, commonName },
        {
          serialNumber: await this.#state.nextSerial(),
          nowMs: platform.clock.wallMs(),
          lifetimeMs: settings.intermediateLifetimeMs,
        },
      ),
    );
  }

  /**
   * Changes the settings. If they require another root, creates it, and signs it with the previous one too.
   * @throws {RollcallError} `request/refused`
   */
  async configure(given: NewConfiguration): Promise<void> {
    // A new configuration can also repair an authority that cannot sign.
    await this.initialize().catch((error: unknown) => {
      if (this.#state.activeRoot === undefined) throw error;
    });
    await this.#state.exclusively(async () => {
      const { configuration: current, isComplete } = this.#state;
      const next = nextConfiguration(current, given);
      if (isComplete && isDeepStrictEqual({ ...next.Config }, { ...current.Config })) return;
      if (given.ModifyIndex !== 0 && given.ModifyIndex !== current.ModifyIndex)
        throw refused("ModifyIndex did not match existing");
      await this.#ofDatacenter.configure(next);
    });
  }

  /** @throws {RollcallError} `request/refused` for names that a certificate must not have */
  #identify({ uris, dnsNames }: CertificateRequest): SpiffeId {
    const { datacenter, domain } = this.#options;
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
    const serverName = dnsNames.find((name) => mayNameServer(name, domain));
    if (serverName !== undefined) {
      throw refused(`CSR must not have the name of a server: ${serverName}`);
    }
    return { ...id, trustDomain };
  }
}

/** @throws {RollcallError} `request/refused` with Consul's text */
function nextConfiguration(current: CaConfiguration, given: NewConfiguration): CaConfiguration {
  const { Provider, State, ForceWithoutCrossSigning, ModifyIndex } = given;
  if (
    Object.keys(State ?? {}).length > 0 &&
    !isDeepStrictEqual({ ...State }, { ...current.State })
  ) {
    throw refused("CA Provider State is read-only");
  }
  if (Provider !== "consul") {
    throw refused(
      `could not initialize provider: unknown CA provider "${Provider}": only "consul" is supported`,
    );
  }
  // Operators see a placeholder instead of the private key.
  const settings =
    given.Config?.["PrivateKey"] === REDACTED_SECRET
      ? { ...given.Config, PrivateKey: current.Config?.["PrivateKey"] ?? "" }
      : given.Config;
  validateCaSettings(settings);
  const Config = withExplicitKey(settings);
  return { ...current, Provider, Config, State: null, ForceWithoutCrossSigning, ModifyIndex };
}

function namesOf(id: SpiffeId): Partial<IssuedCertificate> {
  const uri = spiffeUri(id);
  if (id.kind === "service") return { Service: id.service, ServiceURI: uri };
  if (id.kind === "agent") return { Agent: id.node, AgentURI: uri };
  return id.kind === "server" ? { ServerURI: uri } : { Kind: id.kind, KindURI: uri };
}

/**
 * Whether a name could match `server.<datacenter>.<domain>`, or that with the name of a node before it: agents accept the
 * certificate of a server by these names. Ingress gateways need `*.ingress.<domain>`, which only matches the servers of a
 * datacenter with the name `ingress`.
 */
export function mayNameServer(name: string, domain: string): boolean {
  const labelsOf = (text: string): string[] => text.toLowerCase().replace(/\.$/, "").split(".");
  /** A wildcard stands for one label, or a part of it. */
  const mayBe = (label: string | undefined, expected: string): boolean =>
    label === expected || label?.includes("*") === true;
  const labels = labelsOf(name);
  const end = labelsOf(domain);
  const isInDomain = end.every((label, i) => mayBe(labels.at(i - end.length), label));
  const [server, datacenter] = labels.slice(-end.length - 2);
  if (!isInDomain || labels.length < end.length + 2) return false;
  return server === "server" || (mayBe(server, "server") && datacenter !== "ingress");
}

/** Returns hexadecimal pairs with colons. */
function hexSerial(serialNumber: number): string {
  const digits = serialNumber.toString(16);
  return (digits.length % 2 === 0 ? digits : `0${digits}`).replace(/(..)(?!$)/g, "$1:");
}
