/**
 * Reads the private key of an authority. Checks its structure first: OpenSSL computes with a key
 * while it parses it, which takes minutes for a long DSA key, and seconds for a key that defines
 * its own curve.
 */
import { createPrivateKey, createPublicKey, type KeyObject } from "node:crypto";
import { hasUsableSize } from "../../model/index.ts";
import { bytesOf, contentOf, readDer, TAG, type DerValue } from "../../encoding/der/index.ts";

/** The content of an `AlgorithmIdentifier`, in hexadecimal (RFC 3279 §2.3.1). */
export const RSA_ALGORITHM = "06092a864886f70d0101010500";
/**
 * The contents of the `AlgorithmIdentifier` for the curves that Consul supports, in hexadecimal:
 * P-224, P-256, P-384 and P-521 (RFC 5480 §2.1.1).
 */
export const EC_ALGORITHMS: ReadonlySet<string> = new Set(
  ["06052b81040021", "06082a8648ce3d030107", "06052b81040022", "06052b81040023"].map(
    (curve) => `06072a8648ce3d0201${curve}`,
  ),
);
/**
 * The length limit of a private key in PEM format. An RSA key of 8192 bits has 6,400 characters.
 */
const PEM_MAX_CHARS = 16_384;
/** The size of the longest integer in an accepted key: 8192 bits and a sign. */
const INTEGER_MAX_BYTES = 1025;
const PEM = /-----BEGIN (RSA |EC |)PRIVATE KEY-----([A-Za-z0-9+/=\s]*)-----END/;

/** The reason for callers to report if `readPrivateKey` returns no key. */
export const NO_SUPPORTED_KEY =
  "no PEM-encoded key found that is EC with a named curve, or RSA with at most 8192 bits";

type Format = Readonly<{
  type: "pkcs1" | "sec1" | "pkcs8";
  isSupported: (fields: readonly DerValue[]) => boolean;
}>;

/** The supported formats of private keys, by the start of their PEM labels. */
const FORMATS: Readonly<Record<string, Format>> = {
  "RSA ": { type: "pkcs1", isSupported: hasShortIntegers },
  "EC ": { type: "sec1", isSupported: hasNoOwnCurve },
  "": { type: "pkcs8", isSupported: wrapsSupportedKey },
};

/**
 * Parses a private key. Returns undefined unless the PEM text has an RSA key of at most 8192 bits,
 * or an EC key with a named curve.
 */
export function readPrivateKey(pem: string): KeyObject | undefined {
  if (pem.length > PEM_MAX_CHARS) return undefined;
  const [, label = "", base64] = PEM.exec(pem) ?? [];
  const format = FORMATS[label];
  if (base64 === undefined || format === undefined) return undefined;
  const bytes = Buffer.from(base64, "base64");
  try {
    if (!format.isSupported(fieldsOf(bytes))) return undefined;
    const key = createPrivateKey({ key: bytes, format: "der", type: format.type });
    return hasUsableSize(createPublicKey(key)) ? key : undefined;
  } catch {
    return undefined;
  }
}

const fieldsOf = (bytes: Uint8Array): DerValue[] => contentOf(readDer(bytes)[0], TAG.sequence);

/**
 * Reports whether the fields are those of an RSA key (RFC 8017 §A.1.2) with integers of an
 * acceptable size. A DSA key also consists of integers, but has only six.
 */
function hasShortIntegers(fields: readonly DerValue[]): boolean {
  const isShort = (field: DerValue): boolean =>
    bytesOf(field, TAG.integer).length <= INTEGER_MAX_BYTES;
  return fields.length === 9 && fields.every(isShort);
}

/**
 * Whether an elliptic curve key (RFC 5915 §3) has a short secret, and names its curve instead of
 * defining one.
 */
function hasNoOwnCurve([, secret, ...optional]: readonly DerValue[]): boolean {
  if (bytesOf(secret, TAG.octetString).length > INTEGER_MAX_BYTES) return false;
  return optional.every(
    ({ tag, content }) => tag !== TAG.attributes || content[0] === TAG.objectId,
  );
}

/** Whether a PKCS #8 structure (RFC 5958 §2) contains a supported RSA or elliptic curve key. */
function wrapsSupportedKey([, algorithm, key]: readonly DerValue[]): boolean {
  const id = Buffer.from(bytesOf(algorithm, TAG.sequence)).toString("hex");
  const fields = fieldsOf(bytesOf(key, TAG.octetString));
  return id === RSA_ALGORITHM
    ? hasShortIntegers(fields)
    : EC_ALGORITHMS.has(id) && hasNoOwnCurve(fields);
}
