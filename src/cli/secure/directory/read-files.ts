/** Reads the text files, certificates and shell scripts of the cluster's directory. */
import { X509Certificate } from "node:crypto";
import { readOptionalText } from "../../../limits/index.ts";
import type { Disk } from "../../../platform/index.ts";
import { canonicalAddress } from "../cluster-files.ts";

const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;

/**
 * Returns the text of a file, or "" if it is missing. Invalid bytes are no error, because commands
 * read a damaged file before they replace it.
 */
export const readOptionalFile = async (disk: Disk, path: string): Promise<string> =>
  (await readOptionalText(disk, path, { toleratesInvalidBytes: true })) ?? "";

/** Lists the subdirectories, except the hidden ones in which commands work. */
export const listDirectories = async (disk: Disk, path: string): Promise<readonly string[]> =>
  ((await disk.list(path)) ?? [])
    .filter(({ name, kind }) => kind === "directory" && !name.startsWith("."))
    .map(({ name }) => name);

/**
 * Returns the value that an `environment.sh` gives a variable, or "" if it gives none, or one that
 * only a shell can compute.
 */
export function variableOf(script: string, name: "CONSUL_HTTP_ADDR" | "CONSUL_HTTP_TOKEN"): string {
  const assignment = new RegExp(`^export ${name}=(["']?)([^\\s"'$\`]*)\\1\\s*$`, "gm");
  return [...script.matchAll(assignment)].at(-1)?.[2] ?? "";
}

/** Parses all certificates in a PEM text, and omits the invalid ones. */
export const parseCertificates = (pem: string): readonly X509Certificate[] =>
  (pem.match(PEM_CERTIFICATE) ?? []).flatMap((block) => {
    try {
      return [new X509Certificate(block)];
    } catch {
      return [];
    }
  });

export const haveCommonKey = (
  a: readonly X509Certificate[],
  b: readonly X509Certificate[],
): boolean => a.some((one) => b.some(({ publicKey }) => publicKey.equals(one.publicKey)));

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
