/**
 * Reads PEM text as tolerantly as Go, and rewrites it for OpenSSL, which fails on blank lines,
 * headers and wrong key labels.
 */

const BLOCK =
  /(?<=^|[\n\uFEFF])-----BEGIN ([A-Z\d ]+)-----((?:[ \t\r]*(?:\n\w[\w-]*:[^\n]*(?=\n)){1,20})?)([A-Za-z\d+/=\s]+)-----END \1-----/g;
/** The labels under which OpenSSL reads certificates. Go reads only the plain one. */
const CERTIFICATE_LABEL = /^(?:TRUSTED |X509 )?CERTIFICATE$/;

interface Block {
  readonly label: string;
  readonly base64: string;
  readonly hasHeaders: boolean;
}

/** Like Go and OpenSSL, skips a block whose first line is indented or commented out. */
function blocksIn(pem: string): Block[] {
  return [...pem.matchAll(BLOCK)].map(({ 1: label = "", 2: headers, 3: content = "" }) => ({
    label,
    base64: content.replaceAll(/\s/g, ""),
    hasHeaders: headers !== "",
  }));
}

const format = ({ label, base64 }: Block): string =>
  `-----BEGIN ${label}-----\n${base64.replaceAll(/.{1,64}/g, "$&\n")}-----END ${label}-----`;

export const certificatePem = (der: Buffer): string =>
  format({ label: "CERTIFICATE", base64: der.toString("base64"), hasHeaders: false });

/** Returns each certificate in a text as PEM. A block's content may still be invalid. */
export const certificateBlocks = (pem: string): string[] =>
  blocksIn(pem)
    .filter(({ label }) => label === "CERTIFICATE")
    .map(format);

/** Like `certificateBlocks`, but also returns the certificates with OpenSSL's own labels. */
export const chainBlocks = (pem: string): string[] =>
  blocksIn(pem)
    .filter(({ label }) => CERTIFICATE_LABEL.test(label))
    .map(format);

/** Returns the certificates to trust in a CA file. Like Go, it skips those with headers. */
export const authorityBlocks = (pem: string): string[] =>
  blocksIn(pem)
    .filter(({ label, hasHeaders }) => !hasHeaders && CERTIFICATE_LABEL.test(label))
    .map(format);

/** Returns the first private key as PKCS #8, or the unchanged text if that key cannot be parsed. */
export function normalizePrivateKey(pem: string): string {
  const { createPrivateKey } = process.getBuiltinModule("node:crypto");
  const block = blocksIn(pem).find(({ label }) => label.endsWith("PRIVATE KEY"));
  const key = Buffer.from(block?.base64 ?? "", "base64");

  for (const type of ["pkcs8", "sec1", "pkcs1"] as const) {
    try {
      const parsed = createPrivateKey({ key, format: "der", type });
      return parsed.export({ format: "pem", type: "pkcs8" }).toString();
    } catch {
      // The label may be wrong, so try the next format.
    }
  }
  return pem;
}
