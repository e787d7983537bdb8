/**
 * Finds the directory that `rollcall secure init` has written, and reads its certificates for the
 * commands that issue further ones.
 */
import type { AgentCertificateRequest, KeyPair } from "../../mesh/ca/index.ts";
import { secondsTimestamp, type Disk } from "../../platform/index.ts";
import { parseValidity } from "../../tls/index.ts";
import { Failure, type CommandContext } from "../base/command.ts";
import { flag, type CommandFlag, type CommandFlags } from "../base/flags.ts";
import { AUTHORITY_DAYS, canonicalAddress } from "./cluster-files.ts";
import {
  haveCommonKey,
  ownNamesOf,
  parseCertificates,
  readConfigDir,
  readTextFile,
} from "./directory/index.ts";

export {
  datacenterFlag,
  directoryFlag,
  findClusterDirectory,
  haveCommonKey,
  ownNamesOf,
  parseCertificates,
  readConfigDir,
  readOptionalFile,
  readTextFile,
} from "./directory/index.ts";

export const authorityFlag = flag(
  "text",
  "authority",
  `Directory containing the CA certificate and key. Default: the cluster's "authority" subdirectory.`,
  { value: "directory" },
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
