/**
 * X.509 certificates (RFC 5280): encodes, signs and reads them.
 *
 * Keys and signatures are from OpenSSL, which takes its random numbers from the operating system:
 * two runs of a simulation issue different certificates.
 */
import { AsnConvert, OctetString } from "@peculiar/asn1-schema";
import {
  AlgorithmIdentifier,
  AttributeTypeAndValue,
  AttributeValue,
  AuthorityKeyIdentifier,
  BasicConstraints,
  Certificate,
  ExtendedKeyUsage,
  Extension,
  Extensions,
  GeneralName,
  GeneralSubtree,
  GeneralSubtrees,
  id_ce_authorityKeyIdentifier,
  id_ce_basicConstraints,
  id_ce_extKeyUsage,
  id_ce_keyUsage,
  id_ce_nameConstraints,
  id_ce_subjectAltName,
  id_ce_subjectKeyIdentifier,
  id_kp_clientAuth,
  id_kp_serverAuth,
  KeyIdentifier,
  KeyUsage,
  KeyUsageFlags,
  Name,
  NameConstraints,
  RelativeDistinguishedName,
  SubjectAlternativeName,
  SubjectKeyIdentifier,
  SubjectPublicKeyInfo,
  TBSCertificate,
  Time,
  Validity,
  Version,
} from "@peculiar/asn1-x509";
import { createHash, sign, type KeyObject, type X509Certificate } from "node:crypto";
import { invalidConfig } from "../../errors/index.ts";
import { toPem } from "../csr/index.ts";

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
 * Names by their kind. In a name constraint, a DNS name includes all names below it, an IP address
 * has a prefix length, and a URI is only a host (RFC 5280 §4.2.1.10).
 */
type Names = Pick<CertificateContent, "dnsNames" | "ipAddresses" | "uris">;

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
  const subjectKeyId = keyIdOf(content.publicKey);
  const parent = issuer.certificate && parse(issuer.certificate);
  const authorityKeyId = parent === undefined ? subjectKeyId : subjectKeyIdIn(parent);
  const tbsCertificate = new TBSCertificate({
    version: Version.v3,
    serialNumber: toInteger(content.serialNumber),
    signature: new AlgorithmIdentifier(algorithmOf(issuer.privateKey)),
    issuer: parent?.subject ?? subject,
    validity: validityOf(content),
    subject,
    subjectPublicKeyInfo: AsnConvert.parse(spkiOf(content.publicKey), SubjectPublicKeyInfo),
    extensions: new Extensions(encodeExtensions(content, subjectKeyId, authorityKeyId)),
  });
  return signCertificate(tbsCertificate, issuer.privateKey);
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
  content: Pick<CertificateContent, "serialNumber" | "notBeforeMs" | "notAfterMs">,
): string {
  const tbsCertificate = parse(authority);
  const parent = parse(issuer.certificate);
  tbsCertificate.serialNumber = toInteger(content.serialNumber);
  tbsCertificate.signature = new AlgorithmIdentifier(algorithmOf(issuer.privateKey));
  tbsCertificate.issuer = parent.subject;
  tbsCertificate.validity = validityOf(content);
  const keyIdentifier = subjectKeyIdIn(parent);
  const others = tbsCertificate.extensions?.filter(
    ({ extnID }) => extnID !== id_ce_authorityKeyIdentifier,
  );
  tbsCertificate.extensions = new Extensions([
    ...(others ?? []),
    ...(keyIdentifier === undefined ? [] : [encodeAuthorityKeyId(keyIdentifier)]),
  ]);
  return signCertificate(tbsCertificate, issuer.privateKey);
}

function signCertificate(tbsCertificate: TBSCertificate, privateKey: KeyObject): string {
  const signed = Buffer.from(AsnConvert.serialize(tbsCertificate));
  const digest = privateKey.asymmetricKeyType === "ed25519" ? null : "sha256";
  const certificate = new Certificate({
    tbsCertificate,
    signatureAlgorithm: tbsCertificate.signature,
    signatureValue: toArrayBuffer(sign(digest, signed, privateKey)),
  });
  return toPem("CERTIFICATE", new Uint8Array(AsnConvert.serialize(certificate)));
}

const validityOf = ({
  notBeforeMs,
  notAfterMs,
}: Pick<CertificateContent, "notBeforeMs" | "notAfterMs">): Validity =>
  Object.assign(new Validity(), {
    notBefore: new Time(notBeforeMs),
    notAfter: new Time(notAfterMs),
  });

/** Fields of an authority's record that follow from its certificate. */
export interface AuthorityDetails {
  /** The subject key identifier in hexadecimal, or "" if the certificate has none. */
  readonly keyId: string;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
}

export function readAuthority(authority: X509Certificate): AuthorityDetails {
  const certificate = parse(authority);
  const { notBefore, notAfter } = certificate.validity;
  return {
    keyId: hexOf(new Uint8Array(subjectKeyIdIn(certificate) ?? new ArrayBuffer(0))),
    notBeforeMs: notBefore.getTime().getTime(),
    notAfterMs: notAfter.getTime().getTime(),
  };
}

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
  subjectKeyId: ArrayBuffer,
  authorityKeyId: ArrayBuffer | undefined,
): Extension[] {
  const { extendedKeyUsage = [], permittedNames = {}, excludedNames = {}, pathLength } = content;

  const usage = content.keyUsage.reduce((flags, name) => flags | KeyUsageFlags[name], 0);
  const extensions = [critical(id_ce_keyUsage, new KeyUsage(usage))];
  const add = (id: string, value: unknown): void => void extensions.push(extension(id, value));
  if (extendedKeyUsage.length > 0) {
    const ids = extendedKeyUsage.map((name) => EXTENDED_KEY_USAGES[name]);
    add(id_ce_extKeyUsage, new ExtendedKeyUsage(ids));
  }

  const constraints = new BasicConstraints({
    cA: content.isAuthority,
    ...(pathLength === undefined ? {} : { pathLenConstraint: pathLength }),
  });
  extensions.push(critical(id_ce_basicConstraints, constraints));
  add(id_ce_subjectKeyIdentifier, new SubjectKeyIdentifier(subjectKeyId));
  if (authorityKeyId !== undefined) extensions.push(encodeAuthorityKeyId(authorityKeyId));

  const names = encodeNames(content);
  if (names.length > 0) {
    // The names must be a critical extension if the subject is empty (RFC 5280 §4.2.1.6).
    const encode = content.subject.length === 0 ? critical : extension;
    extensions.push(encode(id_ce_subjectAltName, new SubjectAlternativeName(names)));
  }

  const [permitted, excluded] = [permittedNames, excludedNames].map((limit) => {
    const subtrees = encodeNames(limit).map((base) => new GeneralSubtree({ base }));
    return subtrees.length === 0 ? undefined : new GeneralSubtrees(subtrees);
  });
  if (permitted !== undefined || excluded !== undefined) {
    const limits = new NameConstraints({
      ...(permitted && { permittedSubtrees: permitted }),
      ...(excluded && { excludedSubtrees: excluded }),
    });
    extensions.push(critical(id_ce_nameConstraints, limits));
  }
  return extensions;
}

const encodeNames = ({ dnsNames = [], ipAddresses = [], uris = [] }: Names): GeneralName[] => [
  ...dnsNames.map((dNSName) => new GeneralName({ dNSName })),
  ...ipAddresses.map((iPAddress) => new GeneralName({ iPAddress })),
  ...uris.map((uniformResourceIdentifier) => new GeneralName({ uniformResourceIdentifier })),
];

function encodeAuthorityKeyId(id: ArrayBuffer): Extension {
  const keyIdentifier = new KeyIdentifier(id);
  return extension(id_ce_authorityKeyIdentifier, new AuthorityKeyIdentifier({ keyIdentifier }));
}

function extension(extnID: string, value: unknown): Extension {
  return new Extension({ extnID, extnValue: new OctetString(AsnConvert.serialize(value)) });
}
function critical(extnID: string, value: unknown): Extension {
  return Object.assign(extension(extnID, value), { critical: true });
}

/** Matches a text that fits the ASN.1 type PrintableString. */
const PRINTABLE = /^[A-Za-z0-9 '()+,\-./:=?]*$/;

function encodeName(subject: Subject): Name {
  const attributes = subject.map(([type, text]) => {
    const value = new AttributeValue(
      PRINTABLE.test(text) ? { printableString: text } : { utf8String: text },
    );
    return new RelativeDistinguishedName([new AttributeTypeAndValue({ type, value })]);
  });
  return new Name(attributes);
}

const parse = (certificate: X509Certificate): TBSCertificate =>
  AsnConvert.parse(certificate.raw, Certificate).tbsCertificate;

const findExtension = (certificate: TBSCertificate, id: string): OctetString | undefined =>
  certificate.extensions?.find(({ extnID }) => extnID === id)?.extnValue;

function subjectKeyIdIn(certificate: TBSCertificate): ArrayBuffer | undefined {
  const bytes = findExtension(certificate, id_ce_subjectKeyIdentifier);
  return bytes && AsnConvert.parse(bytes, SubjectKeyIdentifier).buffer;
}

/** Returns the SHA-256 of the public key, as Consul does. */
const keyIdOf = (publicKey: KeyObject): ArrayBuffer =>
  toArrayBuffer(createHash("sha256").update(spkiOf(publicKey)).digest());

const spkiOf = (publicKey: KeyObject): Buffer => publicKey.export({ type: "spki", format: "der" });

type Algorithm = ConstructorParameters<typeof AlgorithmIdentifier>[0];

/** Signature algorithms by the type of the key (RFC 4055 §5, RFC 5758 §3.2, RFC 8410 §3). */
const ALGORITHMS: Readonly<Record<string, Algorithm>> = {
  rsa: { algorithm: "1.2.840.113549.1.1.11", parameters: Uint8Array.of(5, 0).buffer },
  ec: { algorithm: "1.2.840.10045.4.3.2" },
  ed25519: { algorithm: "1.3.101.112" },
};

function algorithmOf({ asymmetricKeyType }: KeyObject): Algorithm {
  const algorithm = ALGORITHMS[asymmetricKeyType ?? ""];
  if (algorithm !== undefined) return algorithm;
  const text = `cannot sign with a key of type ${asymmetricKeyType}; use an RSA, EC or Ed25519 key`;
  throw invalidConfig(text);
}

/** Encodes a positive number: without leading zeros, and with one if the first bit is set. */
function toInteger(bytes: Uint8Array): ArrayBuffer {
  const start = bytes.findIndex((byte) => byte !== 0);
  const digits = start < 0 ? Uint8Array.of(0) : bytes.subarray(start);
  return toArrayBuffer((digits[0] ?? 0) < 0x80 ? digits : Uint8Array.of(0, ...digits));
}

const toArrayBuffer = (bytes: Uint8Array): ArrayBuffer => Uint8Array.from(bytes).buffer;
