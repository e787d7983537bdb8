/**
 * Issues the certificates of a cluster.
 *
 *     CA ─┬─ servers
 *         └─ intermediate CA ─── clients and people
 *
 * The CA's key can stay offline, because everyday commands need only the intermediate's key, which
 * cannot sign for the name by which agents know a server.
 */
import { X509Certificate } from "node:crypto";
import { parseIp } from "../../../encoding/go/index.ts";
import {
  createAgentAuthority,
  createAgentCertificate,
  createAgentIntermediate,
  type AgentCertificateKind,
  type KeyPair,
} from "../../../mesh/ca/index.ts";
import type { Platform } from "../../../platform/index.ts";

type Environment = Pick<Platform, "clock" | "random">;

export const AUTHORITY_DAYS = 10 * 365;

/** A certificate is used seconds after it was issued, maybe on a machine whose clock is behind. */
const BACKDATED_MS = 60 * 60 * 1000;

/** Creates the CA that all agents of all datacenters trust. */
export const createAuthority = (platform: Environment): KeyPair =>
  createAgentAuthority(platform, { days: AUTHORITY_DAYS, backdatedMs: BACKDATED_MS });

/**
 * Creates the intermediate CA for the clients and people of these datacenters. It lasts as long as
 * the CA. The certificates of an earlier intermediate stay valid, because each contains its chain.
 *
 * @throws {RollcallError} `config/invalid` if the CA has expired, or doesn't match its key
 */
export function createIntermediate(
  platform: Environment,
  authority: KeyPair,
  { domain, datacenters }: Readonly<{ domain: string; datacenters: readonly string[] }>,
): KeyPair {
  const namesOf = (kind: AgentCertificateKind): string[] =>
    datacenters.map((datacenter) => `${kind}.${datacenter}.${domain}`);
  return createAgentIntermediate(platform, authority, {
    commonName: "Rollcall CA for clients and people",
    backdatedMs: BACKDATED_MS,
    permittedNames: {
      // Apps reach their client agent's HTTPS and gRPC ports on loopback. IP addresses have no
      // constraint, because Envoy's BoringSSL would refuse every certificate for 127.0.0.1 below
      // one. No agent identifies a server by its address, or by "localhost".
      dnsNames: [...namesOf("client"), ...namesOf("cli"), "localhost"],
      // Without an entry, all URIs would be permitted, including those of the service mesh.
      uris: ["invalid"],
    },
    // If the cluster's domain is "localhost", the servers' names are below a permitted one.
    excludedNames: { dnsNames: namesOf("server") },
  });
}

export interface CertificateRequest {
  /** "cli" is for a person. */
  readonly kind: AgentCertificateKind;
  readonly datacenter: string;
  readonly domain: string;
  /** The IP addresses and hostnames of a server. */
  readonly addresses?: readonly string[];
  /** The value of `-days`. Without it, the certificate lasts as long as the CA. */
  readonly days?: number | undefined;
}

/**
 * Creates a key and its certificate. The text of the certificate includes the chain, so peers need
 * only the CA.
 *
 * @param issuer the CA for a server, and the intermediate CA for a client or a person
 * @throws {RollcallError} `config/invalid` if the issuer has expired, or may not sign for the name
 */
export function issueCertificate(
  platform: Environment,
  issuer: KeyPair,
  { addresses = [], ...request }: CertificateRequest,
): KeyPair {
  const { certificate, privateKey } = createAgentCertificate(platform, issuer, {
    ...request,
    backdatedMs: BACKDATED_MS,
    ipAddresses: addresses.filter((address) => parseIp(address) !== undefined),
    dnsNames: addresses.filter((address) => parseIp(address) === undefined),
  });
  const signer = new X509Certificate(issuer.certificate);
  const chain = signer.checkIssued(signer) ? "" : issuer.certificate;
  return { certificate: certificate + chain, privateKey };
}
