/**
 * The certificates of the service mesh, with the names, lifetimes and usages that Consul gives them
 * (Consul: agent/connect/ca/provider_consul.go).
 */
import {
  createHash,
  createPublicKey,
  generateKeyPair,
  X509Certificate,
  type KeyObject,
} from "node:crypto";
import { promisify } from "node:util";
import { messageOf, refused } from "../../errors/index.ts";
import { hasUsableSize } from "../../model/index.ts";
import type { Random } from "../../platform/index.ts";
import {
  NO_SUPPORTED_KEY,
  readPrivateKey,
  authorityUri,
  spiffeUri,
  type CertificateRequest,
  type SpiffeId,
} from "../csr/index.ts";
import {
  COMMON_NAME,
  crossSign,
  hexOf,
  issueCertificate,
  readAuthority,
  type AuthorityDetails,
  type CertificateContent,
} from "./certificate.ts";

const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;
const CROSS_SIGNED_DAYS = 7;
/** How long before its creation a certificate becomes valid, for callers whose clocks are slow. */
const CLOCK_TOLERANCE_MS = MINUTE_MS;

/** An authority that signs: a root, or the intermediate of a secondary datacenter. */
export interface Signer {
  readonly certificate: X509Certificate;
  readonly privateKey: KeyObject;
}
export interface Issue {
  readonly serialNumber: number;
  readonly nowMs: number;
}
/** The type and size of an authority's key. */
export interface KeySettings {
  readonly type: "ec" | "rsa";
  readonly bits: number;
}

const CURVES: Readonly<Record<number, string>> = {
  224: "P-224",
  256: "P-256",
  384: "P-384",
  521: "P-521",
};
const newKeyPair = promisify(generateKeyPair);

/**
 * Generates the private key of a certificate authority of the mesh.
 *
 * @returns the private key in PEM format, as Consul stores it
 */
export async function createAuthorityKey({ type, bits }: KeySettings): Promise<string> {
  if (type === "rsa") {
    const { privateKey } = await newKeyPair("rsa", { modulusLength: bits });
    return privateKey.export({ type: "pkcs1", format: "pem" }).toString();
  }
  const { privateKey } = await newKeyPair("ec", { namedCurve: CURVES[bits] ?? "P-256" });
  return privateKey.export({ type: "sec1", format: "pem" }).toString();
}

/**
 * Returns a new common name of an authority.
 *
 * @param role "pri" for roots, "sec" for intermediates of secondary datacenters
 */
export function authorityName(
  role: "pri" | "sec",
  random: Pick<Random, "bytes">,
  trustDomain: string,
  provider = "consul",
): string {
  const id = Array.from(random.bytes(8), (byte) => (byte % 36).toString(36)).join("");
  return `${role}-${id}.${provider}.ca.${trustDomain.slice(0, 8)}.consul`;
}

const AUTHORITY = {
  isAuthority: true,
  keyUsage: ["digitalSignature", "keyCertSign", "cRLSign"],
} as const satisfies Partial<CertificateContent>;

/**
 * Creates the self-signed root certificate of a trust domain.
 *
 * @returns a certificate in PEM format
 */
export function issueRoot(
  privateKey: KeyObject,
  { commonName, trustDomain, ...issue }: Issue & { commonName: string; trustDomain: string },
  lifetimeMs: number,
): string {
  const content: CertificateContent = {
    ...AUTHORITY,
    serialNumber: bytesOf(issue.serialNumber),
    subject: [[COMMON_NAME, commonName]],
    publicKey: createPublicKey(privateKey),
    notBeforeMs: issue.nowMs,
    notAfterMs: issue.nowMs + lifetimeMs,
    uris: [authorityUri(trustDomain)],
  };
  return issueCertificate(content, { certificate: undefined, privateKey });
}

/**
 * Issues the certificate of a secondary datacenter's authority, which cannot create further ones.
 */
export function issueIntermediate(
  signer: Signer,
  request: CertificateRequest,
  { lifetimeMs, ...issue }: Issue & { lifetimeMs: number },
): string {
  return issueCertificate(
    {
      ...AUTHORITY,
      ...issuedNow(issue, signer, lifetimeMs),
      subject: [[COMMON_NAME, request.commonName]],
      publicKey: request.publicKey,
      pathLength: 0,
      uris: request.uris,
    },
    signer,
  );
}

/** Issues the certificate of a service, agent or gateway. Its subject is empty. */
export function issueLeaf(
  signer: Signer,
  {
    publicKey,
    dnsNames,
    ipAddresses,
  }: Pick<CertificateRequest, "publicKey" | "dnsNames" | "ipAddresses">,
  { id, lifetimeMs, ...issue }: Issue & { id: SpiffeId; lifetimeMs: number },
): string {
  const content: CertificateContent = {
    ...issuedNow(issue, signer, lifetimeMs),
    subject: [],
    publicKey,
    isAuthority: false,
    keyUsage: ["digitalSignature", "keyEncipherment", "dataEncipherment", "keyAgreement"],
    extendedKeyUsage: ["clientAuth", "serverAuth"],
    dnsNames,
    ipAddresses,
    uris: [spiffeUri(id)],
  };
  return issueCertificate(content, signer);
}

/**
 * Signs a new root with the previous one: services that do not know the new one yet accept its
 * certificates.
 */
export function crossSignRoot(root: X509Certificate, previous: Signer, issue: Issue): string {
  return crossSign(root, previous, issuedNow(issue, previous, CROSS_SIGNED_DAYS * DAY_MS));
}

/**
 * Returns the serial number and the validity of a certificate that is issued now. The certificate
 * does not outlive its authority.
 *
 * @throws {RollcallError} `request/refused` if the authority has expired
 */
function issuedNow(
  { serialNumber, nowMs }: Issue,
  { certificate }: Signer,
  lifetimeMs: number,
): Pick<CertificateContent, "serialNumber" | "notBeforeMs" | "notAfterMs"> {
  // The time is rounded down, because certificates have whole seconds.
  const notBeforeMs = Math.floor((nowMs - CLOCK_TOLERANCE_MS) / 1000) * 1000;
  const notAfterMs = Math.min(notBeforeMs + lifetimeMs, readAuthority(certificate).notAfterMs);
  if (notAfterMs < nowMs) throw refused(`the CA's certificate expired on ${certificate.validTo}`);
  return { serialNumber: bytesOf(serialNumber), notBeforeMs, notAfterMs };
}

/**
 * Encodes a serial number in 8 bytes.
 *
 * @returns the number, most significant byte first
 */
function bytesOf(serialNumber: number): Uint8Array {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64BE(BigInt(serialNumber));
  return bytes;
}

/** The fields of a root's record that are derived from its certificate. */
export interface RootDetails extends AuthorityDetails {
  /** The ID of the root: the SHA-1 hash of its certificate. */
  readonly id: string;
  readonly serialNumber: bigint;
  readonly key: KeySettings;
}

/**
 * Parses a root certificate and returns its details.
 *
 * @throws {RollcallError} `request/refused` with Consul's text
 */
export function readRoot(pem: string): RootDetails {
  const certificate = readAuthorityCertificate(pem);
  const { asymmetricKeyType, asymmetricKeyDetails = {} } = certificate.publicKey;
  const { modulusLength = 0, namedCurve = "" } = asymmetricKeyDetails;
  return {
    ...readAuthority(certificate),
    id: hexOf(createHash("sha1").update(certificate.raw).digest()),
    serialNumber: BigInt.asUintN(64, BigInt(`0x${certificate.serialNumber}`)),
    key:
      asymmetricKeyType === "rsa"
        ? { type: "rsa", bits: modulusLength }
        : { type: "ec", bits: Number(/\d{3}/.exec(namedCurve)?.[0] ?? 0) },
  };
}

/**
 * Parses the certificate of an authority from PEM.
 *
 * @throws {RollcallError} `request/refused` with Consul's text
 */
export function readAuthorityCertificate(pem: string): X509Certificate {
  if (!pem.includes("-----BEGIN CERTIFICATE-----")) {
    throw refused("error parsing root fingerprint: no PEM-encoded data found");
  }
  try {
    const certificate = new X509Certificate(pem);
    if (!hasUsableSize(certificate.publicKey)) throw refused("the public key is too large");
    return certificate;
  } catch (error) {
    throw refused(`error parsing root fingerprint: x509: ${messageOf(error)}`);
  }
}

/**
 * Parses the certificate and the private key with which an authority signs.
 *
 * @throws {RollcallError} `request/refused`; the text does not contain the key
 */
export function readSigner(certificatePem: string, privateKeyPem: string): Signer {
  const certificate = readAuthorityCertificate(certificatePem);
  const privateKey = readPrivateKey(privateKeyPem);
  if (privateKey === undefined) {
    throw refused(`error parsing the CA's private key: ${NO_SUPPORTED_KEY}`);
  }
  if (!certificate.ca) throw refused("the root certificate is not a CA certificate");
  if (!certificate.checkPrivateKey(privateKey)) {
    throw refused("the private key does not belong to the root certificate");
  }
  return { certificate, privateKey };
}
