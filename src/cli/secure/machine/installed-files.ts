/** Compares the input of `rollcall secure install` with the files that the machine already has. */
import type { X509Certificate } from "node:crypto";
import type { Disk } from "../../../platform/index.ts";
import {
  haveCommonKey,
  ownNamesOf,
  parseCertificates,
  readOptionalFile,
} from "../directory/index.ts";

/** The files of the `secure` commands that say which agent a machine runs. */
const IDENTITY_FILES = ["agent.hcl", "node.hcl"];

/**
 * Checks that the files leave the machine its name, its datacenter and its role.
 *
 * @returns a refusal if they were sent to the wrong machine
 */
export async function findOtherAgent(
  disk: Disk,
  target: string,
  files: ReadonlyMap<string, string>,
): Promise<string | undefined> {
  const installed = await Promise.all(
    IDENTITY_FILES.map((name) => readOptionalFile(disk, `${target}/${name}`)),
  );
  const before = describeAgent(installed);
  const after = describeAgent(IDENTITY_FILES.map((name, at) => files.get(name) ?? installed[at]));
  if (!before.includes("node_name") || before === after) return undefined;
  return `${target} contains another agent's files (${before}). If this is the right machine, delete its ${IDENTITY_FILES.join(" and ")}, then pass -force.`;
}

/** Returns the settings that identify an agent. It does not parse files, which may be damaged. */
const describeAgent = (texts: readonly (string | undefined)[]): string =>
  [...texts.join("\n").matchAll(/^(datacenter|node_name|server) *= *(\S+)/gm)]
    .map(([, key, value]) => `${key} = ${value}`)
    .toSorted()
    .join(", ");

/**
 * Checks that the new certificates are for the cluster and the machine of the installed ones. An
 * agent loads them without a restart, and would lose its connections. Missing or damaged files are
 * not compared, so that the command can repair them.
 *
 * @returns a refusal if they were sent to the wrong machine
 */
export async function findOtherCertificates(
  disk: Disk,
  target: string,
  files: ReadonlyMap<string, string>,
): Promise<string | undefined> {
  const comparisons = [
    ["tls/ca.pem", compareAuthorities],
    ["tls/certificate.pem", compareHolders],
  ] as const;
  for (const [name, compare] of comparisons) {
    const before = parseCertificates(await readOptionalFile(disk, `${target}/${name}`));
    const difference = compare(before, parseCertificates(files.get(name) ?? ""));
    if (difference === undefined) continue;
    return `${target}/${name} ${difference}. Check the target machine and the source directory. If both are correct, pass -force.`;
  }
  return undefined;
}

/** Returns the end of a sentence about the installed file, or undefined if the new one fits. */
type Comparison = (
  before: readonly X509Certificate[],
  after: readonly X509Certificate[],
) => string | undefined;

/** Each step in the replacement of an authority keeps one of the trusted authorities. */
const compareAuthorities: Comparison = (before, after) =>
  before.length === 0 || after.length === 0 || haveCommonKey(before, after)
    ? undefined
    : "has no CA in common with the new files, so they belong to another cluster";

const compareHolders: Comparison = ([before], [after]) => {
  if (before === undefined || after === undefined) return undefined;

  // With the certificate of a server, a client's machine could act as a server.
  const [role, newRole] = [roleOf(before), roleOf(after)];
  if (role === undefined || newRole === undefined) return undefined;
  if (role !== newRole) return `is for ${role}, but the new certificate is for ${newRole}`;

  const [own, next] = [listAddresses(before), listAddresses(after)];
  if (own.length === 0 || next.length === 0 || own.some((one) => next.includes(one))) {
    return undefined;
  }
  return `is for ${own.join(", ")}, but the new certificate is for another machine, ${next.join(", ")}`;
};

/** Returns a name such as `server.dc1.consul`, or undefined if the certificate has none. */
const roleOf = ({ subject }: X509Certificate): string | undefined =>
  /^CN=((?:server|client)\..+)$/m.exec(subject)?.[1];

function listAddresses(certificate: X509Certificate): readonly string[] {
  const { ipAddresses, dnsNames } = ownNamesOf(certificate);
  return [...ipAddresses, ...dnsNames];
}
