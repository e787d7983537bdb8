/**
 * Explains why a handshake with a certificate has failed. OpenSSL reports many causes as an unknown
 * authority or a wrong key usage. Nothing here decides whether a peer is trusted.
 */
import type { X509Certificate } from "node:crypto";
import { contentOf, readDer, TAG } from "../encoding/der/index.ts";
import { nameOf, parseValidity } from "./tls-files.ts";

export type TlsRole = "server" | "client";

export interface Refusal {
  readonly role: TlsRole;
  /** The agent's certificate, followed by its issuers. */
  readonly path: readonly X509Certificate[];
  /** All certificates in the file. OpenSSL also checks the keys of those outside the path. */
  readonly chain: readonly X509Certificate[];
  readonly authorities: readonly X509Certificate[];
  /** The error of the handshake. */
  readonly error: string;
  readonly wallMs: number;
}

/** The extended key usage of each role, and the bits of which OpenSSL needs one (RFC 5280). */
const ROLES = {
  server: { usage: "1.3.6.1.5.5.7.3.1", keyUsage: 0xa8, nsCertType: 0x40 },
  client: { usage: "1.3.6.1.5.5.7.3.2", keyUsage: 0x88, nsCertType: 0x80 },
} as const;
const ANY_USAGE = "2.5.29.37.0";
const KEY_CERT_SIGN = 0x04;
/** Object identifiers, as hexadecimal DER. */
const EXTENSIONS = { keyUsage: "551d0f", nsCertType: "6086480186f8420101" } as const;
const EXTENSIONS_TAG = 0xa3;

/** Returns the cause and its remedy, or the handshake's error if no known cause applies. */
export function refusalCause(refusal: Refusal): string {
  const { path, chain, error } = refusal;
  for (const find of [keyCause, usageCause, validityCause, issuerCause]) {
    for (const certificate of find === keyCause ? [...path, ...chain] : path) {
      const cause = find(certificate, refusal);
      if (cause === undefined) continue;
      return `${certificate === path[0] ? "it" : `its CA "${nameOf(certificate)}"`} ${cause}`;
    }
  }
  return /(?:md|digest algorithm) too weak/.test(error)
    ? "its chain has a SHA-1 or MD5 signature. Reissue it with SHA-256"
    : error;
}

/** Whether the extended key usages exclude a role, so that Go refuses the certificate too. */
export const excludesRole = (certificate: X509Certificate, role: TlsRole): boolean =>
  lacksUsage(certificate, ROLES[role].usage) && lacksUsage(certificate, ANY_USAGE);

export const isValidAt = ({ validFrom, validTo }: X509Certificate, wallMs: number): boolean =>
  parseValidity(validFrom) <= wallMs && wallMs <= parseValidity(validTo);

function keyCause({ publicKey }: X509Certificate, { error }: Refusal): string | undefined {
  const { modulusLength = Infinity, namedCurve } = publicKey.asymmetricKeyDetails ?? {};
  if (modulusLength < 2048 && /key too (?:small|weak)/.test(error)) {
    return `has a ${modulusLength}-bit RSA key. Replace it with a key of at least 2048 bits`;
  }
  return namedCurve === "secp224r1" ? "has a P-224 key. Replace it with a P-256 key" : undefined;
}

function usageCause(certificate: X509Certificate, { role, path }: Refusal): string | undefined {
  const needed = ROLES[role];
  if (lacksUsage(certificate, needed.usage)) {
    return `has an extendedKeyUsage without ${role}Auth. Reissue it with serverAuth and clientAuth`;
  }

  if (certificate !== path[0]) {
    return lacksBits(certificate, "keyUsage", KEY_CERT_SIGN)
      ? "has a keyUsage without keyCertSign. Reissue it with that usage"
      : undefined;
  }
  if (lacksBits(certificate, "nsCertType", needed.nsCertType)) {
    return `has an nsCertType without "${role}". Reissue it without nsCertType`;
  }
  return lacksBits(certificate, "keyUsage", needed.keyUsage)
    ? "has a keyUsage without digitalSignature. Reissue it with that usage"
    : undefined;
}

function validityCause(certificate: X509Certificate, { wallMs }: Refusal): string | undefined {
  if (isValidAt(certificate, wallMs)) return undefined;
  const { validFrom, validTo } = certificate;
  return `is valid only from ${validFrom} to ${validTo}. Replace it, or correct the clock`;
}

function issuerCause(certificate: X509Certificate, refusal: Refusal): string | undefined {
  const { path, authorities, error } = refusal;
  const issuer = path[path.indexOf(certificate) + 1];
  if (issuer === undefined || !error.includes("unknown authority")) return undefined;

  if (!certificate.checkIssued(issuer)) {
    return `has an authorityKeyIdentifier for another version of the CA "${nameOf(issuer)}". Reissue it with the current CA certificate`;
  }
  if (certificate.subject === issuer.subject) {
    return "has the same subject as its CA. Reissue it with another subject";
  }
  return authorities.some((other) => other !== issuer && certificate.checkIssued(other))
    ? `matches several CAs named "${nameOf(issuer)}". Reissue it with an authorityKeyIdentifier`
    : undefined;
}

/** Node's `keyUsage` has the extended key usages. Without that extension, all are allowed. */
const lacksUsage = ({ keyUsage }: X509Certificate, usage: string): boolean =>
  (keyUsage as readonly string[] | undefined)?.includes(usage) === false;

/** Whether the certificate has the extension, with none of these bits in its first byte. */
function lacksBits({ raw }: X509Certificate, name: keyof typeof EXTENSIONS, bits: number): boolean {
  try {
    const [signed] = contentOf(readDer(raw)[0], TAG.sequence);
    const wrapper = contentOf(signed, TAG.sequence).find(({ tag }) => tag === EXTENSIONS_TAG);
    const extension = contentOf(contentOf(wrapper, EXTENSIONS_TAG)[0], TAG.sequence)
      .map((one) => contentOf(one, TAG.sequence))
      .find(([id]) => Buffer.from(id?.content ?? []).toString("hex") === EXTENSIONS[name]);
    const [bitString] = contentOf(extension?.at(-1), TAG.octetString);
    return ((bitString?.content[1] ?? 0) & bits) === 0;
  } catch {
    // The extension is missing or malformed.
    return false;
  }
}
