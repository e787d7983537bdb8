/** Reads and writes the CA and the intermediate CA of the cluster's directory. */
import { readUserText } from "../../../limits/index.ts";
import type { KeyPair } from "../../../mesh/ca/index.ts";
import { secondsTimestamp, type Disk, type Platform } from "../../../platform/index.ts";
import { parseValidity } from "../../../tls/index.ts";
import { Failure, type CommandContext } from "../../base/command.ts";
import {
  haveCommonKey,
  parseCertificates,
  readOptionalFile,
  writeFile,
  type ClusterDirectory,
} from "../directory/index.ts";
import { readTrusted, replaceKeys, type KeyHolder } from "./holders.ts";
import { createIntermediate } from "./issue.ts";

/** Contains the certificate and the key, so that one write replaces both. */
export const INTERMEDIATE_FILE = "intermediate-ca-key.pem";

const YEAR_MS = 365 * 86_400_000;

export const encodeIntermediate = ({ certificate, privateKey }: KeyPair): string =>
  certificate + privateKey;

/**
 * Reads the intermediate CA, which signs the certificates of clients and people.
 *
 * @throws {Failure} if it is missing or damaged
 */
export async function readIntermediate(disk: Disk, root: string): Promise<KeyPair> {
  const path = `${root}/${INTERMEDIATE_FILE}`;
  const pem = await readOptionalFile(disk, path);
  const [certificate] = parseCertificates(pem);
  if (certificate !== undefined) return { certificate: certificate.toString(), privateKey: pem };
  throw new Failure(`${path} is missing or damaged. Create a new one with rollcall secure renew.`);
}

/** Returns the files of a CA, by their names in its directory. */
export const authorityFiles = (domain: string, authority: KeyPair): ReadonlyMap<string, string> =>
  new Map([
    [`${domain}-agent-ca-key.pem`, authority.privateKey],
    [`${domain}-agent-ca.pem`, authority.certificate],
  ]);

/** Returns the CA in a directory, if it has one. */
export async function findAuthority(disk: Disk, path: string): Promise<KeyPair | undefined> {
  const file = (await disk.list(path))?.find(({ name }) => name.endsWith("-agent-ca.pem"))?.name;
  if (file === undefined) return undefined;
  return {
    certificate: await readUserText(disk, `${path}/${file}`),
    privateKey: await readUserText(disk, `${path}/${file.replace(/\.pem$/, "-key.pem")}`),
  };
}

/**
 * Reads the CA, which signs the certificates of servers.
 *
 * @param path its directory, by default that of `-authority`
 * @throws {Failure} if a file is missing, or if agents would refuse the CA's certificates
 */
export async function readAuthority(
  { flags, platform: { disk, clock }, stderr }: CommandContext,
  directory: ClusterDirectory,
  path = flags.text("authority") || `${directory.root}/authority`,
): Promise<KeyPair> {
  const authority = await findAuthority(disk, path);
  if (authority === undefined) {
    throw new Failure(`${path} doesn't contain a CA. Pass the CA's directory with -authority.`);
  }
  const [signer] = parseCertificates(authority.certificate);
  if (signer === undefined) throw new Failure(`${path} contains no valid certificate.`);

  for (const [file, trusted] of await readTrusted(disk, directory)) {
    if (haveCommonKey(trusted, [signer])) continue;
    throw new Failure(
      `${file} does not contain the CA from ${path}, so agents would reject its certificates. Nothing was written.`,
    );
  }

  const endMs = parseValidity(signer.validTo);
  if (endMs < clock.wallMs() + YEAR_MS) {
    stderr(
      `Warning: the CA expires at ${secondsTimestamp(endMs)}, along with its certificates. Rotate it before then (docs/runbooks/renew-certificates.md#rotate-the-agent-ca).\n`,
    );
  }
  return authority;
}

/**
 * Replaces the intermediate CA, and gives each holder a new key. A directory that has not been
 * upgraded has no intermediate, so the CA signs all its certificates. Call this function within
 * `changeDirectory`.
 *
 * @throws {RollcallError} `config/invalid` before the first write, if the CA cannot sign
 */
export async function reissueAll(
  platform: Pick<Platform, "clock" | "random" | "disk">,
  { root, isUpgraded, datacenters }: ClusterDirectory,
  authority: KeyPair,
  holders: readonly KeyHolder[],
): Promise<void> {
  const domain = holders[0]?.request.domain ?? "";
  const issuer = isUpgraded
    ? createIntermediate(platform, authority, { domain, datacenters })
    : authority;
  await replaceKeys(platform, root, holders, ({ kind }) =>
    kind === "server" ? authority : issuer,
  );
  if (isUpgraded) {
    await writeFile(platform.disk, `${root}/${INTERMEDIATE_FILE}`, encodeIntermediate(issuer));
  }
}
