/**
 * X.509 certificates (RFC 5280): encodes, signs and reads them.
 *
 * A library reads them. It would need milliseconds to write one, and a mesh that restarts asks for
 * thousands at once, so new certificates are put together from DER values here.
 *
 * Keys and signatures are from OpenSSL, which takes its random numbers from the operating system:
 * two runs of a simulation issue different certificates.
 */
import { AsnConvert, type OctetString } from "@peculiar/asn1-schema";
import {
  Certificate,
  id_ce_authorityKeyIdentifier,
  id_ce_basicConstraints,
  id_ce_extKeyUsage,
  id_ce_keyUsage,
  id_ce_nameConstraints,
  id_ce_subjectAltName,
  id_ce_subjectKeyIdentifier,
  id_kp_clientAuth,
  id_kp_serverAuth,
  KeyUsageFlags,
  NameConstraints,
  SubjectKeyIdentifier,
  type TBSCertificate,
} from "@peculiar/asn1-x509";
import { createHash, sign, type KeyObject, type X509Certificate } from "node:crypto";
import { getOrCreate } from "../../collections/index.ts";
import { der, objectId, TAG } from "../../encoding/der/index.ts";
import { formatTime, timeAt } from "../../encoding/go/index.ts";
import { invalidConfig } from "../../errors/index.ts";
import { oncePer } from "../../model/index.ts";
import { encodeNames, toPem } from "../csr/index.ts";

/** Attributes of a subject by their object identifier (X.520), in order. */
export type Subject = readonly (readonly [attribute: string, value: string])[];
export const COMMON_NAME = "2.5.4.3";

export type KeyUsageName = keyof typeof KeyUsageFlags;
const EXTENDED_KEY_USAGES = { serverAuth: id_kp_serverAuth, clientAuth: id_kp_clientAuth } as const;

export interface CertificateContent {
  readonly serialNumber: Uint8Array;
  readonly subject: Subject;
  readonly publicKey: KeyObject;
  /** Milliseconds since 1970; certificates have whole seconds. */
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  readonly isAuthority: boolean;
  /** Maximum number of authorities below this one. Default: no limit. */
  readonly pathLength?: number;
  readonly keyUsage: readonly KeyUsageName[];
  readonly extendedKeyUsage?: readonly (keyof typeof EXTENDED_KEY_USAGES)[];
  /** Names and IP addresses that the certificate is valid for. */
  readonly dnsNames?: readonly string[];
  readonly ipAddresses?: readonly string[];
  readonly uris?: readonly string[];
  /** The names for which an authority may sign. A kind of name that isn't listed has no limit. */
  readonly permittedNames?: Names;
  /** The names for which it may not sign, even if they are permitted. */
  readonly excludedNames?: Names;
}

/**
 * The names of a constraint. A DNS name includes all names below it, and a URI is only a host
 * (RFC 5280 §4.2.1.10). There are no IP addresses, because Envoy can't verify such a constraint.
 */
type Names = Pick<CertificateContent, "dnsNames" | "uris">;

export interface Issuer {
  /** The issuer's certificate. Undefined if the new certificate signs itself. */
  readonly certificate: X509Certificate | undefined;
  readonly privateKey: KeyObject;
}

/**
 * Builds an X.509 certificate and signs it with the issuer's key.
 *
 * @returns a certificate in PEM format
 */
export function issueCertificate(content: CertificateContent, issuer: Issuer): string {
  const subject = encodeName(content.subject);
  const publicKey = content.publicKey.export({ type: "spki", format: "der" });
  // The ID of a key is its SHA-256, as in Consul.
  const keyId = createHash("sha256").update(publicKey).digest();
  const parent = issuer.certificate ? identityOf(issuer.certificate) : { subject, keyId };
  const extensions = encodeExtensions(content, keyId, parent.keyId);
  const parts = { issuer: parent.subject, subject, publicKey, extensions };
  return signCertificate(content, parts, issuer.privateKey);
}

/**
 * Signs the key and the names of an authority with another one, so that those who trust only the
 * other accept it too.
 *
 * @returns a certificate in PEM format
 */
export function crossSign(
  authority: X509Certificate,
  issuer: Issuer & { readonly certificate: X509Certificate },
  content: SerialAndValidity,
): string {
  const { subject, subjectPublicKeyInfo, extensions = [] } = parse(authority);
  const parent = identityOf(issuer.certificate);
  const others = [...extensions].filter(({ extnID }) => extnID !== id_ce_authorityKeyIdentifier);
  const parts = {
    issuer: parent.subject,
    subject: serialize(subject),
    publicKey: serialize(subjectPublicKeyInfo),
    extensions: [...others.map(serialize), ...encodeAuthorityKeyId(parent.keyId)],
  };
  return signCertificate(content, parts, issuer.privateKey);
}

type SerialAndValidity = Pick<CertificateContent, "serialNumber" | "notBeforeMs" | "notAfterMs">;
interface EncodedParts {
  readonly issuer: Uint8Array;
  readonly subject: Uint8Array;
  readonly publicKey: Uint8Array;
  readonly extensions: readonly Uint8Array[];
}

const sequence = (...parts: readonly Uint8Array[]): Uint8Array => der(TAG.sequence, ...parts);
/** Encodes a field with the context-specific tag [n], which has other values as its content. */
const field = (n: number, ...parts: readonly Uint8Array[]): Uint8Array => der(0xa0 + n, ...parts);
const VERSION_3 = field(0, der(TAG.integer, Uint8Array.of(2)));
const TRUE = der(TAG.boolean, Uint8Array.of(0xff));

/** Encodes and signs a `TBSCertificate` (RFC 5280 §4.1). */
function signCertificate(
  { serialNumber, notBeforeMs, notAfterMs }: SerialAndValidity,
  { issuer, subject, publicKey, extensions }: EncodedParts,
  privateKey: KeyObject,
): string {
  const algorithm = algorithmOf(privateKey);
  const signed = sequence(
    VERSION_3,
    encodeInteger(serialNumber),
    algorithm,
    issuer,
    sequence(encodeTime(notBeforeMs), encodeTime(notAfterMs)),
    subject,
    publicKey,
    field(3, sequence(...extensions)),
  );
  const digest = privateKey.asymmetricKeyType === "ed25519" ? null : "sha256";
  const signature = der(TAG.bitString, Uint8Array.of(0), sign(digest, signed, privateKey));
  return toPem("CERTIFICATE", sequence(signed, algorithm, signature));
}

const YEAR_10000_MS = 253_402_300_800_000;

/** Encodes a time in whole seconds. Until 2049, the year has two digits (RFC 5280 §4.1.2.5). */
function encodeTime(wallMs: number): Uint8Array {
  if (wallMs >= YEAR_10000_MS) throw invalidConfig("a certificate must end by the year 9999");
  const text = formatTime({ ...timeAt(wallMs), nanoseconds: 0 }).replaceAll(/[-:T]/g, "");
  return text >= "2050"
    ? der(TAG.generalizedTime, Buffer.from(text))
    : der(TAG.utcTime, Buffer.from(text.slice(2)));
}

/** Fields of an authority's record that follow from its certificate. */
export interface AuthorityDetails {
  /** The subject key identifier in hexadecimal, or "" if the certificate has none. */
  readonly keyId: string;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
}

export const readAuthority = oncePer((authority: X509Certificate): AuthorityDetails => {
  const { notBefore, notAfter } = parse(authority).validity;
  return {
    keyId: hexOf(identityOf(authority).keyId ?? new Uint8Array(0)),
    notBeforeMs: notBefore.getTime().getTime(),
    notAfterMs: notAfter.getTime().getTime(),
  };
});

/** Formats bytes like Consul's IDs: "0a:ff". */
export const hexOf = (bytes: Uint8Array): string =>
  Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join(":");

export interface AuthorityLimits {
  readonly notAfterMs: number;
  /** The DNS domains for which the authority may sign. Undefined if it may sign for all names. */
  readonly permittedDomains: readonly string[] | undefined;
}

export function readAuthorityLimits(authority: X509Certificate): AuthorityLimits {
  const certificate = parse(authority);
  const bytes = findExtension(certificate, id_ce_nameConstraints);
  const subtrees = bytes && AsnConvert.parse(bytes, NameConstraints).permittedSubtrees;
  const domains = subtrees?.flatMap(({ base }) => base.dNSName ?? []) ?? [];
  return {
    notAfterMs: certificate.validity.notAfter.getTime().getTime(),
    permittedDomains: domains.length === 0 ? undefined : domains,
  };
}

function encodeExtensions(
  content: CertificateContent,
  subjectKeyId: Uint8Array,
  authorityKeyId: Uint8Array | undefined,
): Uint8Array[] {
  const { extendedKeyUsage = [], permittedNames = {}, excludedNames = {}, pathLength } = content;

  const extensions = [critical(id_ce_keyUsage, encodeKeyUsage(content.keyUsage))];
  if (extendedKeyUsage.length > 0) {
    const ids = extendedKeyUsage.map((name) => idOf(EXTENDED_KEY_USAGES[name]));
    extensions.push(extension(id_ce_extKeyUsage, sequence(...ids)));
  }

  const constraints = [
    ...(content.isAuthority ? [TRUE] : []),
    ...(pathLength === undefined ? [] : [encodeInteger(Uint8Array.of(pathLength))]),
  ];
  extensions.push(
    critical(id_ce_basicConstraints, sequence(...constraints)),
    extension(id_ce_subjectKeyIdentifier, der(TAG.octetString, subjectKeyId)),
    ...encodeAuthorityKeyId(authorityKeyId),
  );

  const names = encodeNames(content);
  if (names.length > 0) {
    // The names must be a critical extension if the subject is empty (RFC 5280 §4.2.1.6).
    const encode = content.subject.length === 0 ? critical : extension;
    extensions.push(encode(id_ce_subjectAltName, sequence(...names)));
  }

  const limits = [permittedNames, excludedNames].flatMap((limit, n) => {
    const subtrees = encodeNames(limit).map((base) => sequence(base));
    return subtrees.length === 0 ? [] : [field(n, ...subtrees)];
  });
  if (limits.length > 0) extensions.push(critical(id_ce_nameConstraints, sequence(...limits)));
  return extensions;
}

/** Encodes a string of bits that ends with the last usage (RFC 5280 §4.2.1.3). */
function encodeKeyUsage(usages: readonly KeyUsageName[]): Uint8Array {
  const positions = usages.map((name) => Math.log2(KeyUsageFlags[name]));
  const count = Math.max(-1, ...positions) + 1;
  const bits = positions.reduce((all, position) => all | (0x8000 >> position), 0);
  const bytes = [bits >> 8, bits & 0xff].slice(0, Math.ceil(count / 8));
  return der(TAG.bitString, Uint8Array.of(8 * bytes.length - count, ...bytes));
}

/** The tag of the field `keyIdentifier` (RFC 5280 §4.2.1.1). */
const KEY_ID_TAG = 0x80;
const encodeAuthorityKeyId = (id: Uint8Array | undefined): Uint8Array[] =>
  id === undefined ? [] : [extension(id_ce_authorityKeyIdentifier, sequence(der(KEY_ID_TAG, id)))];

const objectIds = new Map<string, Uint8Array>();
const idOf = (id: string): Uint8Array => getOrCreate(objectIds, id, () => objectId(id));

const extension = (id: string, value: Uint8Array): Uint8Array =>
  sequence(idOf(id), der(TAG.octetString, value));
const critical = (id: string, value: Uint8Array): Uint8Array =>
  sequence(idOf(id), TRUE, der(TAG.octetString, value));

/** Matches a text that fits the ASN.1 type PrintableString. */
const PRINTABLE = /^[A-Za-z0-9 '()+,\-./:=?]*$/;

function encodeName(subject: Subject): Uint8Array {
  const attributes = subject.map(([type, text]) => {
    const tag = PRINTABLE.test(text) ? TAG.printableString : TAG.utf8String;
    return der(TAG.set, sequence(idOf(type), der(tag, Buffer.from(text))));
  });
  return sequence(...attributes);
}

const parse = oncePer(
  (certificate: X509Certificate): TBSCertificate =>
    AsnConvert.parse(certificate.raw, Certificate).tbsCertificate,
);
const serialize = (value: unknown): Uint8Array => new Uint8Array(AsnConvert.serialize(value));

const findExtension = (certificate: TBSCertificate, id: string): OctetString | undefined =>
  certificate.extensions?.find(({ extnID }) => extnID === id)?.extnValue;

/** Returns what the certificates that an authority signs say about it. */
const identityOf = oncePer((authority: X509Certificate) => {
  const certificate = parse(authority);
  const bytes = findExtension(certificate, id_ce_subjectKeyIdentifier);
  return {
    subject: serialize(certificate.subject),
    keyId: bytes && new Uint8Array(AsnConvert.parse(bytes, SubjectKeyIdentifier).buffer),
  };
});

/** Signature algorithms by the type of the key (RFC 4055 §5, RFC 5758 §3.2, RFC 8410 §3). */
const ALGORITHMS: Readonly<Record<string, Uint8Array>> = {
  rsa: sequence(objectId("1.2.840.113549.1.1.11"), Uint8Array.of(5, 0)),
  ec: sequence(objectId("1.2.840.10045.4.3.2")),
  ed25519: sequence(objectId("1.3.101.112")),
};

function algorithmOf({ asymmetricKeyType }: KeyObject): Uint8Array {
  const algorithm = ALGORITHMS[asymmetricKeyType ?? ""];
  if (algorithm !== undefined) return algorithm;
  const text = `cannot sign with a key of type ${asymmetricKeyType}; use an RSA, EC or Ed25519 key`;
  throw invalidConfig(text);
}

/** Encodes a positive number: without leading zeros, and with one if the first bit is set. */
function encodeInteger(bytes: Uint8Array): Uint8Array {
  const start = bytes.findIndex((byte) => byte !== 0);
  const digits = start < 0 ? Uint8Array.of(0) : bytes.subarray(start);
  return der(TAG.integer, (digits[0] ?? 0) < 0x80 ? digits : Uint8Array.of(0, ...digits));
}
