/** The files of certificates and their keys, as `consul tls` names them. */
import type { KeyPair } from "../../mesh/ca/index.ts";
import { makeParentDirectory, type Disk } from "../../platform/index.ts";
import { Failure, type CommandContext } from "../base/command.ts";

/** The paths of the two files of a key pair: `<prefix>.pem` and `<prefix>-key.pem`. */
export interface KeyPairFiles {
  readonly certificate: string;
  readonly privateKey: string;
}

export const filesAt = (prefix: string): KeyPairFiles => ({
  certificate: `${prefix}.pem`,
  privateKey: `${prefix}-key.pem`,
});

export const authorityFiles = (domain: string): KeyPairFiles => filesAt(`${domain}-agent-ca`);

export const DEFAULT_DOMAIN = "consul";

const PUBLIC_MODE = 0o644;

export async function existingFile(
  disk: Disk,
  { certificate, privateKey }: KeyPairFiles,
): Promise<string | undefined> {
  for (const path of [certificate, privateKey]) {
    if ((await disk.read(path)) !== undefined) return path;
  }
  return undefined;
}

/** Writes a certificate and its private key. Only the owner can read the key. */
export async function writeKeyPair(disk: Disk, files: KeyPairFiles, pair: KeyPair): Promise<void> {
  await makeParentDirectory(disk, files.certificate);
  await disk.replace(files.certificate, Buffer.from(pair.certificate), { mode: PUBLIC_MODE });
  await disk.replace(files.privateKey, Buffer.from(pair.privateKey));
}

export async function saveKeyPair(
  { platform, stdout }: CommandContext,
  files: KeyPairFiles,
  pair: KeyPair,
): Promise<void> {
  await writeKeyPair(platform.disk, files, pair);
  stdout(`==> Saved ${files.certificate}\n==> Saved ${files.privateKey}\n`);
}

/**
 * Checks that neither the certificate's file nor the key's file exists yet.
 *
 * @throws {Failure} if a file exists
 */
export async function checkAbsence(disk: Disk, files: KeyPairFiles): Promise<void> {
  const existing = await existingFile(disk, files);
  if (existing !== undefined) throw new Failure(`${existing} already exists.`);
}
