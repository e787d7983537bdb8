/** Reads the certificate authorities of the system from the places where Go looks for them: one bundle, and directories. */
import { promises as fs } from "node:fs";
import { delimiter, join } from "node:path";

/** Locations of the bundle in Linux distributions. */
const BUNDLES = [
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/tls/certs/ca-bundle.crt",
  "/etc/ssl/ca-bundle.pem",
  "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
  "/etc/ssl/cert.pem",
];
const DIRECTORIES = ["/etc/ssl/certs", "/etc/pki/tls/certs"];
/** A directory has hundreds of files. One at a time would delay the first handshake of a busy agent, and all need many descriptors. */
const BATCH_FILES = 32;

/** Returns the texts of the files that can be read. `SSL_CERT_FILE` and `SSL_CERT_DIR` replace the default places. */
export async function readSystemAuthorities(): Promise<readonly string[]> {
  const { SSL_CERT_FILE: file = "", SSL_CERT_DIR: directories = "" } = process.env;
  let bundle = "";
  for (const path of file === "" ? BUNDLES : [file]) bundle ||= await readText(path);
  const texts = [bundle];
  for (const directory of directories === "" ? DIRECTORIES : directories.split(delimiter)) {
    const names = await fs.readdir(directory).catch(() => []);
    while (names.length > 0) {
      const batch = names.splice(0, BATCH_FILES).map((name) => readText(join(directory, name)));
      texts.push(...(await Promise.all(batch)));
    }
  }
  return texts;
}

const readText = (path: string): Promise<string> => fs.readFile(path, "utf8").catch(() => "");
