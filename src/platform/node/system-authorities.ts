/** The system's certificate authorities, which Node does not read. */
import { promises as fs } from "node:fs";
import { delimiter, join } from "node:path";
import { hasCertificateStore, storedAuthorities } from "./certificate-store.ts";
import { authorityBlocks, certificateBlocks } from "./pem.ts";

/** Locations of the bundle in Linux distributions. */
const BUNDLES = [
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/tls/certs/ca-bundle.crt",
  "/etc/ssl/ca-bundle.pem",
  "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
  "/etc/ssl/cert.pem",
];
const DIRECTORIES = ["/etc/ssl/certs", "/etc/pki/tls/certs"];
/**
 * The number of certificate files that are read at the same time. A directory has hundreds. One at
 * a time would delay the first handshake of a busy agent, and all at once need many descriptors.
 */
const BATCH_FILES = 32;

export const hasTrustFiles = (): boolean =>
  Boolean(process.env["SSL_CERT_FILE"] || process.env["SSL_CERT_DIR"]);

/** Whether Windows or macOS decides which authorities are trusted. */
export const usesStore = (): boolean => hasCertificateStore() && !hasTrustFiles();

/** Returns each authority of the system once, as PEM. */
export async function systemAuthorities(): Promise<string[]> {
  // Most certificates are in several files. In one text, an invalid one would hide all later ones.
  const blocks = new Set((await readSystemAuthorities()).flatMap(authorityBlocks));
  // Like Go, skip OpenSSL's own labels, under which some systems list CAs for other purposes.
  return [...blocks].flatMap(certificateBlocks);
}

/**
 * Reads the authorities of the system where Go looks for them. `SSL_CERT_FILE` and `SSL_CERT_DIR`
 * replace the default files. On Windows and macOS, either one replaces the system's store.
 */
async function readSystemAuthorities(): Promise<readonly string[]> {
  const { SSL_CERT_FILE: file = "", SSL_CERT_DIR: directories = "" } = process.env;
  if (usesStore()) return storedAuthorities();

  // On Windows, every user could create the Unix directories, and so add an authority.
  const [bundles, folders] = hasCertificateStore() ? [[], []] : [BUNDLES, DIRECTORIES];

  let bundle = "";
  for (const path of file === "" ? bundles : [file]) bundle ||= await readText(path);
  const texts = [bundle];
  for (const directory of directories === "" ? folders : directories.split(delimiter)) {
    const names = await fs.readdir(directory).catch(() => []);
    while (names.length > 0) {
      const batch = names.splice(0, BATCH_FILES).map((name) => readText(join(directory, name)));
      texts.push(...(await Promise.all(batch)));
    }
  }
  return texts;
}

const readText = (path: string): Promise<string> => fs.readFile(path, "utf8").catch(() => "");
