/**
 * Reads and checks the certificate files of one kind of connection, with Consul's error texts
 * (Consul: tlsutil/config.go). Errors are reported in Consul's order: certificate, authorities,
 * version, `verify_outgoing`, `verify_incoming`.
 */
import { createPrivateKey, generateKeyPairSync, X509Certificate } from "node:crypto";
import type { TlsConfig, TlsSettings } from "../config/index.ts";
import { invalidConfig, messageOf, type RollcallError } from "../errors/index.ts";
import { PEM_TEXT, readOptionalText } from "../limits/index.ts";
import {
  authorityBlocks,
  certificateBlocks,
  normalizePrivateKey,
  type Disk,
  type TlsContext,
  type TlsVersion,
} from "../platform/index.ts";

/** A certificate in use, for the log and metrics. */
export interface CertificateInfo {
  /** The configured file or directory. */
  readonly file: string;
  readonly subject: string;
  readonly expiresAtWallMs: number;
  readonly lifetimeMs: number;
}

export interface TlsFiles {
  readonly context: TlsContext;
  /** Whether `context` has a certificate and its key. */
  readonly hasCertificate: boolean;
  readonly certificates: readonly CertificateInfo[];
}

/** The settings of a configuration with the content of their files. */
export interface LoadedTls {
  readonly settings: TlsConfig;
  readonly rpc: TlsFiles;
  readonly https: TlsFiles;
  readonly grpc: TlsFiles;
}

const VERSIONS: Readonly<Record<string, TlsVersion>> = {
  "": "TLSv1.2",
  TLS_AUTO: "TLSv1.2",
  tls10: "TLSv1",
  tls11: "TLSv1.1",
  tls12: "TLSv1.2",
  tls13: "TLSv1.3",
  TLSv1_0: "TLSv1",
  TLSv1_1: "TLSv1.1",
  TLSv1_2: "TLSv1.2",
  TLSv1_3: "TLSv1.3",
};

/**
 * Reads the certificate, the key and the authorities of one TLS interface.
 *
 * @param isIssued whether the servers issue a certificate if there is none
 * @throws {RollcallError} `config/invalid`, or `disk/failed` for a file that cannot be read
 */
export async function readTlsFiles(
  disk: Disk,
  settings: TlsSettings & Partial<Pick<TlsConfig["rpc"], "verifyOutgoing">>,
  isIssued: boolean,
): Promise<TlsFiles> {
  const { certFile, keyFile, caFile, caPath, minVersion, verifyIncoming } = settings;
  const hasCertificate = certFile !== "" && keyFile !== "";
  const pair = hasCertificate ? await readPair(disk, certFile, keyFile) : undefined;
  const authorities =
    caFile === "" ? await readDirectory(disk, caPath) : await readCa(disk, caFile);

  const version = Object.hasOwn(VERSIONS, minVersion) ? VERSIONS[minVersion] : undefined;
  if (version === undefined) {
    throw invalidConfig(
      `TLSMinVersion: value ${minVersion} not supported, please specify one of [tls10, tls11, tls12, tls13]`,
    );
  }
  if (authorities === undefined) {
    if (settings.verifyOutgoing === true) {
      throw invalidConfig("VerifyOutgoing set, and no CA certificate provided!");
    }
    if (verifyIncoming) {
      throw invalidConfig("VerifyIncoming set but no CA certificates were provided");
    }
  } else if (verifyIncoming && !hasCertificate && !isIssued) {
    throw invalidConfig(
      "VerifyIncoming requires either a Cert and Key pair in the configuration file, or auto_encrypt/auto_config be enabled",
    );
  }

  return {
    hasCertificate,
    context: {
      ...(authorities === undefined ? {} : { ca: authorities }),
      ...pair,
      minVersion: version,
      ciphers: cipherList(settings.cipherSuites, version),
      ...(settings.ecdhCurves.length > 0 && { groups: groupList(settings.ecdhCurves) }),
      prefersOwnCiphers: settings.prefersServerCiphers,
    },
    certificates: [
      ...(pair === undefined ? [] : certificatesIn(pair.cert, certFile).slice(0, 1)),
      ...(authorities === undefined ? [] : certificatesIn(authorities, caFile || caPath)),
    ],
  };
}

/**
 * Returns whether all files still have the content in use, which costs far less than parsing keys
 * and certificates. Reads each file once, although several kinds of connections usually share it.
 * Returns false for a directory of authorities.
 *
 * @throws {RollcallError} `disk/failed`
 */
export async function hasSameFiles(disk: Disk, loaded: LoadedTls): Promise<boolean> {
  const texts = new Map<string, string | undefined>();
  for (const kind of ["rpc", "https", "grpc"] as const) {
    const { certFile, keyFile, caFile } = loaded.settings[kind];
    const { cert, key, ca } = loaded[kind].context;
    for (const [path, inUse] of [
      [certFile, cert],
      [keyFile, key],
      [caFile, ca],
    ] as const) {
      if (inUse === undefined) continue;
      if (path === "") return false;
      if (!texts.has(path)) texts.set(path, await readText(disk, path));
      if (texts.get(path) !== inUse) return false;
    }
  }
  return true;
}

async function readPair(
  disk: Disk,
  certFile: string,
  keyFile: string,
): Promise<{ readonly cert: string; readonly key: string }> {
  const fail = (reason: string): RollcallError =>
    invalidConfig(`Failed to load cert/key pair: ${reason}`);
  const cert = await readText(disk, certFile);
  const key = await readText(disk, keyFile);
  const missing = cert === undefined ? certFile : key === undefined ? keyFile : undefined;
  if (missing !== undefined || cert === undefined || key === undefined) {
    throw fail(`open ${missing}: no such file or directory`);
  }
  const [leaf, ...issuers] = certificateBlocks(cert);
  if (leaf === undefined) throw fail("tls: failed to find any PEM data in certificate input");
  if (!key.includes("PRIVATE KEY-----")) {
    throw fail("tls: failed to find any PEM data in key input");
  }
  let certificate;
  try {
    certificate = new X509Certificate(leaf);
  } catch (error) {
    throw fail(`x509: ${messageOf(error)}`);
  }
  if (parseCertificates(issuers).length < issuers.length) {
    throw fail(`x509: malformed certificate in the chain in ${certFile}`);
  }
  let privateKey;
  try {
    privateKey = createPrivateKey(normalizePrivateKey(key));
  } catch {
    // An encrypted key also fails here, because the agent cannot ask for a passphrase.
    throw fail("tls: failed to parse private key");
  }
  if (!certificate.checkPrivateKey(privateKey)) {
    throw fail("tls: private key does not match public key");
  }
  return { cert, key };
}

async function readCa(disk: Disk, path: string): Promise<string> {
  const text = await readText(disk, path);
  if (text === undefined) {
    throw invalidConfig(`Error loading from ${path}: open ${path}: no such file or directory`);
  }
  // Unlike Consul's error, this one omits the content of the file, which may be a private key.
  if (parseCertificates(authorityBlocks(text)).length === 0) {
    throw invalidConfig(`Couldn't parse PEM in ${path}`);
  }
  return text;
}

/**
 * Reads all files in a directory and those below it.
 *
 * @returns undefined if no directory is configured
 */
async function readDirectory(disk: Disk, path: string): Promise<string | undefined> {
  if (path === "") return undefined;
  const texts: string[] = [];
  const directories = [path];
  for (const directory of directories) {
    const entries = await disk.list(directory);
    if (entries === undefined) throw invalidConfig(`lstat ${directory}: no such file or directory`);
    for (const { name, kind } of entries) {
      const at = `${directory.replace(/\/$/, "")}/${name}`;
      if (kind === "directory") directories.push(at);
      else texts.push(await readCa(disk, at));
    }
  }
  if (texts.length === 0) throw invalidConfig("Error loading from CAPath: no CAs found");
  return texts.join("\n");
}

const readText = (disk: Disk, path: string): Promise<string | undefined> =>
  readOptionalText(disk, path, PEM_TEXT);

/** Parses PEM blocks. It skips damaged ones, as Go does in a CA file. */
export function parseCertificates(blocks: readonly string[]): readonly X509Certificate[] {
  return blocks.flatMap((block) => {
    try {
      return new X509Certificate(block);
    } catch {
      return [];
    }
  });
}

export function certificatesIn(pem: string, file: string): readonly CertificateInfo[] {
  return parseCertificates(certificateBlocks(pem)).map((certificate) => ({
    file,
    subject: nameOf(certificate),
    expiresAtWallMs: parseValidity(certificate.validTo),
    lifetimeMs: parseValidity(certificate.validTo) - parseValidity(certificate.validFrom),
  }));
}

/** Returns a certificate's common name, or else its subject or alternative names. */
export function nameOf({ subject: given, subjectAltName = "" }: X509Certificate): string {
  // Node returns undefined for an empty subject, as in the certificates that Consul 1.16 issues.
  const subject = given || subjectAltName;
  return /^CN=(.*)$/m.exec(subject)?.[1] ?? subject.replaceAll("\n", ", ");
}

/** The default cipher suites. As in Go, all have forward secrecy, and others must be configured. */
const DEFAULT_CIPHERS = "ECDHE+AESGCM:ECDHE+CHACHA20:ECDHE+AES+SHA1";
/**
 * The cipher suites of TLS 1.3. OpenSSL has no setting for them alone, so every list of suites must
 * contain them.
 */
const TLS13_CIPHERS = "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";

/**
 * Converts Go's names, such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, to OpenSSL's:
 * ECDHE-RSA-AES128-GCM-SHA256.
 */
function cipherList(names: readonly string[], version: TlsVersion): string {
  const converted = names.map((name) =>
    name
      .replace(/^TLS_/, "")
      .replace("_WITH_", "_")
      .replace(/^RSA_/, "")
      .replace("POLY1305_SHA256", "POLY1305")
      .replace(/AES_(128|256)_CBC/, "AES$1")
      .replace(/AES_(128|256)/, "AES$1")
      .replaceAll("_", "-"),
  );
  const list = [TLS13_CIPHERS, converted.length === 0 ? DEFAULT_CIPHERS : converted.join(":")];
  // OpenSSL disables these versions at its default security level.
  if (version === "TLSv1" || version === "TLSv1.1") list.push("@SECLEVEL=0");
  return list.join(":");
}

/**
 * Converts the configured curves into OpenSSL's list of groups.
 *
 * @throws {RollcallError} `config/invalid`, so that the agent does not start with a list that would
 *   fail each handshake
 */
function groupList(curves: readonly string[]): string {
  try {
    // Generate a key, and discard it, only to test whether this Node supports ML-KEM. The cast is
    // needed because the type declarations are those of the oldest supported Node.
    if (curves.includes("X25519MLKEM768")) generateKeyPairSync("ml-kem-768" as "x25519");
  } catch {
    throw invalidConfig("tls_ecdh_curves: X25519MLKEM768 needs Node 24.7 or later");
  }
  return [...new Set(curves)].join(":");
}

/**
 * Parses a time in the format of OpenSSL: `Dec 21 05:05:44 2026 GMT`.
 *
 * @returns milliseconds since 1970 UTC
 */
export function parseValidity(text: string): number {
  // oxlint-disable-next-line no-restricted-globals -- it only converts the given time, and reads no clock
  const wallMs = Date.parse(text);
  return Number.isNaN(wallMs) ? Infinity : wallMs;
}
