/** Finds the certificates in the cluster's directory, and replaces them. */
import type { X509Certificate } from "node:crypto";
import type { KeyPair } from "../../../mesh/ca/index.ts";
import type { Disk, Platform } from "../../../platform/index.ts";
import { parseValidity, publicKeyId } from "../../../tls/index.ts";
import { Failure } from "../../base/command.ts";
import {
  listDirectories,
  ownNamesOf,
  parseCertificates,
  readOptionalFile,
  writeFile,
  writeRecord,
  type ClusterDirectory,
} from "../directory/index.ts";
import { issueCertificate, type CertificateRequest } from "./issue.ts";

const DAY_MS = 86_400_000;

/** A machine, a person, the operator, or all clients that share a key. */
export interface KeyHolder {
  /** The path within the cluster's directory, such as `server-1`, `users/alice` or `operator`. */
  readonly name: string;
  /** The directory with `certificate.pem` and `key.pem`. */
  readonly path: string;
  readonly certificate: X509Certificate;
  /** Creates a certificate with the same names and lifetime. */
  readonly request: CertificateRequest;
}

/** Returns each directory that can contain TLS files, with the name of its holder. */
async function listTlsDirectories(
  disk: Disk,
  { root, machines, people }: ClusterDirectory,
): Promise<readonly Pick<KeyHolder, "name" | "path">[]> {
  // The directories of `secure init -existing` have no configuration, so they are no machines.
  const names = new Set([
    ...machines.map(({ name }) => name),
    ...(await listDirectories(disk, root)),
  ]);
  return [
    ...[...names].map((name) => ({ name, path: `${root}/${name}/tls` })),
    { name: "operator", path: `${root}/operator` },
    ...people,
  ];
}

/** Returns the CAs that agents and commands trust, by the path of each `ca.pem`. */
export async function readTrusted(
  disk: Disk,
  directory: ClusterDirectory,
): Promise<ReadonlyMap<string, readonly X509Certificate[]>> {
  const trusted = new Map<string, readonly X509Certificate[]>();
  for (const { path } of await listTlsDirectories(disk, directory)) {
    const pem = await readOptionalFile(disk, `${path}/ca.pem`);
    if (pem !== "") trusted.set(`${path}/ca.pem`, parseCertificates(pem));
  }
  return trusted;
}

/**
 * Returns all holders of a certificate.
 *
 * @throws {Failure} if there is none, or if a certificate is from another tool
 */
export async function readKeyHolders(
  disk: Disk,
  directory: ClusterDirectory,
): Promise<readonly [KeyHolder, ...KeyHolder[]]> {
  const authorities = parseCertificates(
    await readOptionalFile(disk, `${directory.root}/operator/ca.pem`),
  );
  const holders: KeyHolder[] = [];
  for (const { name, path } of await listTlsDirectories(disk, directory)) {
    const pem = await readOptionalFile(disk, `${path}/certificate.pem`);
    if (pem === "") continue;
    const [certificate] = parseCertificates(pem);
    const request = certificate && requestOf(certificate, authorities);
    if (certificate === undefined || request === undefined) {
      throw new Failure(
        `${path}/certificate.pem was not issued by rollcall secure init. Nothing was written.`,
      );
    }
    holders.push({ name, path, certificate, request });
  }

  const [first, ...others] = holders;
  if (first !== undefined) return [first, ...others];
  throw new Failure(
    `There are no certificates in ${directory.root}. Pass the directory created by rollcall secure init.`,
  );
}

function requestOf(
  certificate: X509Certificate,
  authorities: readonly X509Certificate[],
): CertificateRequest | undefined {
  const { subject, validFrom, validTo } = certificate;
  const [, kind, datacenter = "", domain = ""] = /^CN=(\w+)\.([^.]+)\.(.+)$/m.exec(subject) ?? [];
  if (kind !== "server" && kind !== "client" && kind !== "cli") return undefined;
  const days = authorities.some((authority) => authority.validTo === validTo)
    ? undefined
    : Math.round((parseValidity(validTo) - parseValidity(validFrom)) / DAY_MS);
  const { ipAddresses, dnsNames } = ownNamesOf(certificate);
  return { kind, datacenter, domain, days, addresses: [...dnsNames, ...ipAddresses] };
}

/**
 * Returns the domain and the lifetime for a new holder's certificate, which are the operator's.
 *
 * @throws {Failure} as `readKeyHolders` does
 */
export async function readCertificateDefaults(
  disk: Disk,
  directory: ClusterDirectory,
): Promise<Pick<CertificateRequest, "domain" | "days">> {
  const holders = await readKeyHolders(disk, directory);
  const { domain, days } = (holders.find(({ name }) => name === "operator") ?? holders[0]).request;
  return { domain, days };
}

/**
 * Gives each holder a new key. Call it within `changeDirectory`. The old keys are recorded first,
 * because their certificates stay valid, and so `secure remove` must revoke them too.
 *
 * @param issuerOf returns the CA or the intermediate CA
 * @throws {RollcallError} `config/invalid` before the first write, if an issuer cannot sign
 */
export async function replaceKeys(
  platform: Pick<Platform, "clock" | "random" | "disk">,
  root: string,
  holders: readonly KeyHolder[],
  issuerOf: (request: CertificateRequest) => KeyPair,
): Promise<void> {
  const { disk } = platform;
  const issued = holders.map(({ path, request }) => ({
    path,
    ...issueCertificate(platform, issuerOf(request), request),
  }));

  await writeRecord(disk, root, (record) => {
    const formerKeys = { ...record.formerKeys };
    for (const { name, certificate } of holders) {
      formerKeys[name] = [...new Set([...(formerKeys[name] ?? []), publicKeyId(certificate)])];
    }
    return { formerKeys };
  });
  for (const { path, certificate, privateKey } of issued) {
    await writeFile(disk, `${path}/key.pem`, privateKey);
    await writeFile(disk, `${path}/certificate.pem`, certificate);
  }
}
