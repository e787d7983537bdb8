/**
 * Certificate signing requests (PKCS #10, RFC 2986): agents create them, and servers read those of
 * any caller.
 *
 *     CertificationRequest     = { CertificationRequestInfo, signature algorithm, signature }
 *     CertificationRequestInfo = { version 0, subject, SubjectPublicKeyInfo, [0] attributes }
 */
import { createPublicKey, sign, verify, type KeyObject } from "node:crypto";
import { refused, RollcallError } from "../../errors/index.ts";
import { ipText, parseIp } from "../../encoding/go/index.ts";
import { LimitError, LIMITS } from "../../limits/index.ts";
import { hasUsableSize } from "../../model/index.ts";
import { bytesOf, contentOf, der, readDer, TAG, type DerValue } from "../../encoding/der/index.ts";
import { EC_ALGORITHMS, RSA_ALGORITHM } from "./private-key.ts";

/** The names that a certificate is valid for (subject alternative names, RFC 5280 §4.2.1.6). */
export interface AlternativeNames {
  readonly uris: readonly string[];
  readonly dnsNames: readonly string[];
  readonly ipAddresses: readonly string[];
}
export interface CertificateRequest extends AlternativeNames {
  /** The common name (CN) of the subject, or "" if the subject has none. */
  readonly commonName: string;
  readonly publicKey: KeyObject;
  /**
   * The request without the text around it, in which another program could find another request.
   */
  readonly pem: string;
}

const RSA_BITS = { min: 2048, max: 4096 } as const;
/**
 * The size limit of a public key, which also limits the size of its exponent. An RSA key of 4096
 * bits has 550 bytes.
 */
const KEY_MAX_BYTES = 600;
/**
 * The first byte of a point that has both coordinates (RFC 5480 §2.2). Go accepts no other form.
 */
const UNCOMPRESSED_POINT = 4;

/** Object identifiers as DER content. */
const OID = {
  commonName: Uint8Array.of(0x55, 4, 3),
  alternativeName: Uint8Array.of(0x55, 0x1d, 17),
  /** The attribute that requests extensions: 1.2.840.113549.1.9.14 (RFC 2985 §5.4.2). */
  extensionRequest: Uint8Array.of(0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 1, 9, 14),
} as const;

/** The BOOLEAN true. Alternative names are critical if the subject is empty (RFC 5280 §4.2.1.6). */
const CRITICAL = Uint8Array.of(1, 1, 0xff);

/** Tags of the names in an alternative name extension. */
const NAME_TAG = { dns: 0x82, uri: 0x86, ip: 0x87 } as const;

/** The accepted signature algorithms (RFC 5758 §3.2, RFC 4055 §5). SHA-1 is not accepted. */
const SIGNATURES: readonly Readonly<{ hash: string; keyType: "ec" | "rsa"; oid: Uint8Array }>[] = [
  { hash: "sha256", keyType: "ec", oid: Uint8Array.of(0x2a, 0x86, 0x48, 0xce, 0x3d, 4, 3, 2) },
  { hash: "sha384", keyType: "ec", oid: Uint8Array.of(0x2a, 0x86, 0x48, 0xce, 0x3d, 4, 3, 3) },
  { hash: "sha512", keyType: "ec", oid: Uint8Array.of(0x2a, 0x86, 0x48, 0xce, 0x3d, 4, 3, 4) },
  ...[11, 12, 13].map((last, index) => ({
    hash: ["sha256", "sha384", "sha512"][index] ?? "",
    keyType: "rsa" as const,
    oid: Uint8Array.of(0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 1, 1, last),
  })),
];

/**
 * Creates a certificate signing request (CSR) for the given names.
 *
 * @returns the request in PEM format
 */
export function createCertificateRequest(
  {
    commonName = "",
    uris,
    dnsNames = [],
    ipAddresses = [],
  }: Pick<CertificateRequest, "uris"> & Partial<Omit<CertificateRequest, "publicKey" | "pem">>,
  privateKey: KeyObject,
): string {
  const publicKey = createPublicKey(privateKey);
  const names = der(TAG.sequence, ...encodeNames({ dnsNames, ipAddresses, uris }));
  const extension = der(
    TAG.sequence,
    der(TAG.objectId, OID.alternativeName),
    ...(commonName === "" ? [CRITICAL] : []),
    der(TAG.octetString, names),
  );
  const attribute = der(
    TAG.sequence,
    der(TAG.objectId, OID.extensionRequest),
    der(TAG.set, der(TAG.sequence, extension)),
  );

  const subject = der(
    TAG.set,
    der(TAG.sequence, der(TAG.objectId, OID.commonName), der(TAG.utf8String, ascii(commonName))),
  );
  const info = der(
    TAG.sequence,
    der(TAG.integer, Uint8Array.of(0)),
    commonName === "" ? der(TAG.sequence) : der(TAG.sequence, subject),
    publicKey.export({ type: "spki", format: "der" }),
    der(TAG.attributes, attribute),
  );

  const { hash, oid, keyType } = signatureOf(publicKey);
  // RFC 4055 §5: the algorithms of RSA have the parameter NULL.
  const parameters = keyType === "rsa" ? [Uint8Array.of(5, 0)] : [];
  const request = der(
    TAG.sequence,
    info,
    der(TAG.sequence, der(TAG.objectId, oid), ...parameters),
    der(TAG.bitString, Uint8Array.of(0), sign(hash, info, privateKey)),
  );
  return toPem("CERTIFICATE REQUEST", request);
}

/** Encodes each name as a `GeneralName`. */
export const encodeNames = ({
  dnsNames = [],
  ipAddresses = [],
  uris = [],
}: Partial<AlternativeNames>): Uint8Array[] => [
  ...dnsNames.map((name) => der(NAME_TAG.dns, ascii(name))),
  ...ipAddresses.map((address) => der(NAME_TAG.ip, parseIp(address) ?? new Uint8Array(0))),
  ...uris.map((uri) => der(NAME_TAG.uri, ascii(uri))),
];

function signatureOf({ asymmetricKeyType }: KeyObject): (typeof SIGNATURES)[number] {
  const found = SIGNATURES.find(({ keyType }) => keyType === asymmetricKeyType);
  if (found === undefined) throw new Error(`no signature for keys of type ${asymmetricKeyType}`);
  return found;
}

/**
 * Reads a request, and verifies that the caller has its private key.
 *
 * @throws {RollcallError} `request/refused`, `request/too-large`
 */
export function readCertificateRequest(pem: string): CertificateRequest {
  if (pem.length > LIMITS.certificate_request_size.value) {
    throw new LimitError("certificate_request_size", "certificate request too large");
  }
  const [, base64] = PEM.exec(pem) ?? [];
  if (base64 === undefined) throw refused("no PEM-encoded data found");
  try {
    return readRequest(Buffer.from(base64, "base64"));
  } catch (error) {
    if (error instanceof RollcallError && error.code === "wire/malformed") {
      throw refused(error.message);
    }
    throw error;
  }
}
const PEM =
  /-----BEGIN (?:NEW )?CERTIFICATE REQUEST-----\s([A-Za-z0-9+/=\s]*)-----END (?:NEW )?CERTIFICATE REQUEST-----/;

function readRequest(bytes: Uint8Array): CertificateRequest {
  const [outer, ...rest] = readDer(bytes);
  const [info, algorithm, signature, ...more] = contentOf(outer, TAG.sequence);
  const [, subject, spki, attributes] = contentOf(info, TAG.sequence);
  if (info === undefined || spki === undefined || rest.length + more.length > 0) {
    throw refused("asn1: structure error: not a certificate request");
  }
  const publicKey = readPublicKey(spki);
  const [oid] = contentOf(algorithm, TAG.sequence);
  const id = bytesOf(oid, TAG.objectId);
  const found = SIGNATURES.find((known) => isEqual(known.oid, id));
  if (found?.keyType !== publicKey.asymmetricKeyType) {
    throw refused("x509: cannot verify signature: algorithm unimplemented");
  }
  const [unusedBits, ...signed] = bytesOf(signature, TAG.bitString);
  if (unusedBits !== 0 || !verify(found?.hash, info.encoded, publicKey, Uint8Array.from(signed))) {
    throw refused("x509: the certificate request is not signed with its own key");
  }
  const pem = toPem("CERTIFICATE REQUEST", bytes);
  return { pem, commonName: readCommonName(subject), publicKey, ...readNames(attributes) };
}

/**
 * Parses the public key of a request. It checks the algorithm first, because OpenSSL can need
 * seconds to parse a key that defines its own curve.
 */
function readPublicKey(spki: DerValue): KeyObject {
  const [algorithm, bits] = contentOf(spki, TAG.sequence);
  const id = Buffer.from(bytesOf(algorithm, TAG.sequence)).toString("hex");
  if (EC_ALGORITHMS.has(id) && bytesOf(bits, TAG.bitString)[1] === UNCOMPRESSED_POINT) {
    return parsePublicKey(spki.encoded);
  }
  if (id === RSA_ALGORITHM && spki.encoded.length <= KEY_MAX_BYTES) {
    const key = parsePublicKey(spki.encoded);
    const sizeBits = key.asymmetricKeyDetails?.modulusLength ?? 0;
    if (sizeBits >= RSA_BITS.min && sizeBits <= RSA_BITS.max && hasUsableSize(key)) return key;
  }
  throw refused(
    "the key of a certificate request must be EC (P-224 to P-521) or RSA (2048 to 4096 bits)",
  );
}

function parsePublicKey(spki: Uint8Array): KeyObject {
  try {
    return createPublicKey({ key: Buffer.from(spki), type: "spki", format: "der" });
  } catch {
    throw refused("x509: failed to parse the public key of the certificate request");
  }
}

function readCommonName(subject: DerValue | undefined): string {
  for (const set of contentOf(subject, TAG.sequence)) {
    for (const attribute of contentOf(set, TAG.set)) {
      const [type, value] = contentOf(attribute, TAG.sequence);
      if (value !== undefined && isEqual(bytesOf(type, TAG.objectId), OID.commonName)) {
        return Buffer.from(value.content).toString("utf8");
      }
    }
  }
  return "";
}

const DNS_NAME = /^[\w.*-]+$/;

function readNames(attributes: DerValue | undefined): AlternativeNames {
  const names: Record<keyof AlternativeNames, string[]> = {
    uris: [],
    dnsNames: [],
    ipAddresses: [],
  };
  const found = attributes === undefined ? [] : alternativeNamesIn(attributes);
  for (const { tag, content } of found) {
    // Go refuses other characters as well.
    if (tag !== NAME_TAG.ip && content.some((byte) => byte <= 0x20 || byte >= 0x7f)) {
      throw refused("x509: the certificate request has a malformed name");
    }
    const text = Buffer.from(content).toString("latin1");
    if (tag === NAME_TAG.dns && !DNS_NAME.test(text)) {
      throw refused("x509: the certificate request has a malformed DNS name");
    }
    if (tag === NAME_TAG.uri) names.uris.push(text);
    if (tag === NAME_TAG.dns) names.dnsNames.push(text);
    if (tag === NAME_TAG.ip) names.ipAddresses.push(readIp(content));
  }
  return names;
}

function alternativeNamesIn(attributes: DerValue): readonly DerValue[] {
  const isOf = (type: DerValue | undefined, id: Uint8Array): boolean =>
    isEqual(bytesOf(type, TAG.objectId), id);
  return contentOf(attributes, TAG.attributes)
    .map((attribute) => contentOf(attribute, TAG.sequence))
    .filter(([type]) => isOf(type, OID.extensionRequest))
    .flatMap(([, values]) => contentOf(values, TAG.set))
    .flatMap((extensions) => contentOf(extensions, TAG.sequence))
    .map((extension) => contentOf(extension, TAG.sequence))
    .filter(([type]) => isOf(type, OID.alternativeName))
    .flatMap((extension) => readDer(bytesOf(extension.at(-1), TAG.octetString)))
    .flatMap((list) => contentOf(list, TAG.sequence));
}

function readIp(bytes: Uint8Array): string {
  if (bytes.length !== 4 && bytes.length !== 16) {
    throw refused(`x509: cannot parse IP address of length ${bytes.length}`);
  }
  return ipText(bytes);
}

const isEqual = (a: Uint8Array, b: Uint8Array): boolean => Buffer.compare(a, b) === 0;
const ascii = (text: string): Uint8Array => Buffer.from(text, "latin1");

export function toPem(label: string, bytes: Uint8Array): string {
  const lines =
    Buffer.from(bytes)
      .toString("base64")
      .match(/.{1,64}/g) ?? [];
  return `-----BEGIN ${label}-----\n${lines.join("\n")}\n-----END ${label}-----\n`;
}
