/**
 * Finds the directory that `rollcall secure init` has written, and reads its certificates for the
 * commands that issue further ones.
 */
import { X509Certificate } from "node:crypto";
import type { AgentCertificateRequest, KeyPair } from "../../mesh/ca/index.ts";
import { secondsTimestamp, type Disk } from "../../platform/index.ts";
import { parseValidity } from "../../tls/index.ts";
import { Failure, readNamedFile, type CommandContext } from "../base/command.ts";
import { flag, type CommandFlag, type CommandFlags } from "../base/flags.ts";
import { AUTHORITY_DAYS, canonicalAddress, DEFAULT_CONFIG_DIR } from "./cluster-files.ts";

export const authorityFlag = flag(
  "text",
  "authority",
  `Directory containing the CA certificate and key. Default: the cluster's "authority" subdirectory.`,
  { value: "directory" },
);

export const directoryFlag = flag(
  "text",
  "directory",
  'Directory created by rollcall secure init. Default: "secure", falling back to the directory whose environment.sh you sourced.',
  { value: "directory" },
);

export const datacenterFlag = flag(
  "text",
  "datacenter",
  "Datacenter for the new agent. Default: the primary datacenter.",
  { value: "name" },
);

export const daysFlag = (byDefault: string): CommandFlag =>
  flag("int", "days", `Certificate lifetime in days. Default: ${byDefault}.`);

/**
 * Returns the value of `-days`, if it is given.
 *
 * @throws {Failure} if no certificate could be valid for that time
 */
export function readDays(flags: CommandFlags): number | undefined {
  if (!flags.has("days")) return undefined;
  const days = flags.int("days");
  if (days >= 1 && days <= AUTHORITY_DAYS) return days;
  throw new Failure(`-days must be between 1 and ${AUTHORITY_DAYS}, the CA's lifetime`);
}

/**
 * Returns the path of the cluster's directory.
 *
 * @param argument the path, for the commands that also accept it as their last argument
 */
export async function findClusterDirectory(
  { flags, platform: { disk, host } }: CommandContext,
  argument?: string,
): Promise<string> {
  const given = argument ?? flags.text("directory");
  if (given !== "") return given;
  if ((await disk.list("secure")) !== undefined) return "secure";
  return /^(.+)\/operator\/ca\.pem$/.exec(host.env("CONSUL_CACERT") ?? "")?.[1] ?? "secure";
}

export interface ClusterDirectory {
  readonly authority: KeyPair;
  /** The directory of the configuration on each machine. */
  readonly configDir: string;
  /**
   * The certificates that were issued so far, sorted by name, with `server-2` before `server-10`.
   */
  readonly issued: readonly IssuedCertificate[];
}

export interface IssuedCertificate {
  /** The name of the certificate's holder, such as `server-1`, `client` or `operator`. */
  readonly name: string;
  /** The directory with `certificate.pem`, `key.pem` and `ca.pem`. */
  readonly path: string;
  /**
   * Creates an equal certificate, with the lifetime of `-days` if that flag is given. It omits the
   * names that every certificate gets.
   */
  readonly request: Required<Omit<AgentCertificateRequest, "node">>;
}

/** Returns the IP addresses and host names for which a certificate is valid. */
export const addressesOf = ({ request }: IssuedCertificate): readonly string[] => [
  ...request.ipAddresses,
  ...request.dnsNames.map(canonicalAddress),
];

const DAY_MS = 86_400_000;
const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;

/**
 * Reads the certificate authority and the other files of the cluster's directory.
 *
 * @throws {Failure} if a file is missing, or if agents would refuse the certificates of the
 *   authority
 */
export async function readClusterDirectory(
  { flags, platform: { disk, clock }, stderr }: CommandContext,
  root: string,
): Promise<ClusterDirectory> {
  const days = readDays(flags);
  const found = await findCertificates(disk, root);
  const authorityDir = flags.text("authority") || `${root}/authority`;
  const authority = await readAuthority(disk, authorityDir);
  const [signer] = parseCertificates(authority.certificate);
  if (signer === undefined) throw new Failure(`${authorityDir} contains no valid certificate.`);
  const issued: IssuedCertificate[] = [];
  for (const { name, path } of found) {
    const trusted = parseCertificates(await readTextFile(disk, `${path}/ca.pem`));
    if (!haveCommonKey(trusted, [signer])) {
      throw new Failure(
        `${path}/ca.pem does not contain the CA from ${authorityDir}, so agents would reject its certificates. Nothing was written.`,
      );
    }
    const request = await readRequest(disk, `${path}/certificate.pem`);
    issued.push({ name, path, request: { ...request, days: days ?? request.days } });
  }
  const endMs = parseValidity(signer.validTo);
  if (issued.some(({ request }) => endMs < clock.wallMs() + request.days * DAY_MS)) {
    stderr(
      `Warning: the CA expires at ${secondsTimestamp(endMs)}, along with its certificates. Rotate it before then (docs/runbooks/replace-agent-ca.md).\n`,
    );
  }
  return { authority, issued, configDir: await readConfigDir(disk, root) };
}

async function findCertificates(
  disk: Disk,
  root: string,
): Promise<readonly Omit<IssuedCertificate, "request">[]> {
  const entries = (await disk.list(root)) ?? [];
  const found = [];
  for (const { name, kind } of entries) {
    if (kind !== "directory" || name.startsWith(".")) continue;
    const path = name === "operator" ? `${root}/${name}` : `${root}/${name}/tls`;
    if ((await disk.read(`${path}/certificate.pem`)) !== undefined) found.push({ name, path });
  }
  if (found.length === 0) {
    throw new Failure(
      `There are no certificates in ${root}. Pass the directory created by rollcall secure init.`,
    );
  }
  const sortKey = (name: string): string => name.replace(/\d+$/, (n) => n.padStart(9, "0"));
  return found.toSorted((a, b) => (sortKey(a.name) < sortKey(b.name) ? -1 : 1));
}

async function readAuthority(disk: Disk, directory: string): Promise<KeyPair> {
  const entries = (await disk.list(directory)) ?? [];
  const file = entries.find(({ name }) => name.endsWith("-agent-ca.pem"));
  if (file === undefined) {
    throw new Failure(
      `${directory} doesn't contain a CA. Pass the CA's directory with -authority.`,
    );
  }
  const path = `${directory}/${file.name}`;
  return {
    certificate: await readTextFile(disk, path),
    privateKey: await readTextFile(disk, path.replace(/\.pem$/, "-key.pem")),
  };
}

/** Returns the configuration directory that the files of `secure init` name. */
export async function readConfigDir(disk: Disk, root: string): Promise<string> {
  const bytes =
    (await disk.read(`${root}/client/agent.hcl`)) ?? (await disk.read(`${root}/step-3.hcl`));
  const config = Buffer.from(bytes ?? "").toString("utf8");
  return /^cert_file *= "(.*)\/tls\/certificate\.pem"$/m.exec(config)?.[1] ?? DEFAULT_CONFIG_DIR;
}

export const readTextFile = async (disk: Disk, path: string): Promise<string> =>
  Buffer.from(await readNamedFile(path, disk)).toString("utf8");

/** Returns the text of a file, or "" if it is missing. */
export const readOptionalFile = async (disk: Disk, path: string): Promise<string> =>
  Buffer.from((await disk.read(path)) ?? "").toString("utf8");

async function readRequest(disk: Disk, path: string): Promise<IssuedCertificate["request"]> {
  const [certificate] = parseCertificates(await readTextFile(disk, path));
  const [, kind, datacenter = "", domain = ""] =
    /^CN=(\w+)\.([^.]+)\.(.+)$/m.exec(certificate?.subject ?? "") ?? [];
  if (certificate === undefined || (kind !== "server" && kind !== "client" && kind !== "cli")) {
    throw new Failure(`${path} was not issued by rollcall secure init. Nothing was written.`);
  }
  const { validFrom, validTo } = certificate;
  const days = Math.round((parseValidity(validTo) - parseValidity(validFrom)) / DAY_MS);
  return { kind, datacenter, domain, days, ...ownNamesOf(certificate) };
}

/** Returns the alternative names of a certificate, without those that each certificate gets. */
export function ownNamesOf({
  subject,
  subjectAltName = "",
}: X509Certificate): Record<"ipAddresses" | "dnsNames", readonly string[]> {
  const common = [/^CN=(.+)$/m.exec(subject)?.[1], "localhost", "127.0.0.1"];
  const namesOf = (prefix: string): readonly string[] =>
    subjectAltName
      .split(", ")
      .flatMap((entry) => (entry.startsWith(prefix) ? [entry.slice(prefix.length)] : []))
      .filter((value) => !common.includes(value));
  return { dnsNames: namesOf("DNS:"), ipAddresses: namesOf("IP Address:").map(canonicalAddress) };
}

export const haveCommonKey = (
  a: readonly X509Certificate[],
  b: readonly X509Certificate[],
): boolean => a.some((one) => b.some(({ publicKey }) => publicKey.equals(one.publicKey)));

/** Parses all certificates in a PEM text, and omits the invalid ones. */
export const parseCertificates = (pem: string): readonly X509Certificate[] =>
  (pem.match(PEM_CERTIFICATE) ?? []).flatMap((block) => {
    try {
      return [new X509Certificate(block)];
    } catch {
      return [];
    }
  });
