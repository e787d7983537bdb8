/** `rollcall secure renew`: replaces the certificates of `secure init` by new ones with the same names. */
import { X509Certificate } from "node:crypto";
import {
  createAgentCertificate,
  type AgentCertificateRequest,
  type KeyPair,
} from "../../connect/ca/index.ts";
import type { Disk } from "../../platform/index.ts";
import { checkArgumentCount, Failure, readNamedFile, type Command } from "../command.ts";
import { CERTIFICATE_DAYS } from "./cluster-files.ts";
import { describeAccess, DEFAULT_CONFIG_DIR } from "./steps.ts";

export const secureRenew: Command = {
  name: "secure renew",
  usage: `
Usage: rollcall secure renew [DIRECTORY]

  Replaces the certificates and keys that "rollcall secure init" has written to
  a directory (default: secure). The new ones have the same names, addresses and
  authority, and are valid for a year. The previous ones remain valid until they
  expire, so you can copy the files to one machine after the other.

      $ rollcall secure renew`,
  flags: [],
  async run({ args, platform, stdout }) {
    const { disk } = platform;
    checkArgumentCount(args, 1);
    const [root = "secure"] = args;
    const directories = await findDirectories(disk, root);
    const authority = await readAuthority(disk, `${root}/authority`);
    const renewed = [];
    for (const directory of directories) {
      const request = await readRequest(disk, `${directory}/certificate.pem`);
      renewed.push({ directory, request, ...createAgentCertificate(platform, authority, request) });
    }
    for (const { directory, request, certificate, privateKey } of renewed) {
      await disk.replace(`${directory}/certificate.pem`, Buffer.from(certificate));
      await disk.replace(`${directory}/key.pem`, Buffer.from(privateKey));
      const { kind, datacenter, domain, dnsNames, ipAddresses } = request;
      const names = [`${kind}.${datacenter}.${domain}`, ...dnsNames, ...ipAddresses];
      stdout(`Renewed ${directory}: ${names.join(", ")}\n`);
    }
    stdout(`
Copy certificate.pem and key.pem of each tls directory to its machines. Agents
use them within seconds.
${describeAccess(DEFAULT_CONFIG_DIR, "")}`);
    return 0;
  },
};

/** Returns the directories that contain a certificate. */
async function findDirectories(disk: Disk, root: string): Promise<readonly string[]> {
  const entries = (await disk.list(root)) ?? [];
  const found: string[] = [];
  for (const { name } of entries.filter(({ kind }) => kind === "directory")) {
    const directory = name === "operator" ? `${root}/${name}` : `${root}/${name}/tls`;
    if ((await disk.read(`${directory}/certificate.pem`)) !== undefined) found.push(directory);
  }
  if (found.length > 0) return found.toSorted();
  throw new Failure(
    `There are no certificates in ${root}. Pass the directory that rollcall secure init wrote.`,
  );
}

async function readAuthority(disk: Disk, directory: string): Promise<KeyPair> {
  const entries = (await disk.list(directory)) ?? [];
  const file = entries.find(({ name }) => name.endsWith("-agent-ca.pem"));
  if (file === undefined) {
    throw new Failure(`${directory} contains no authority. Move it back from its safe place.`);
  }
  const path = `${directory}/${file.name}`;
  return {
    certificate: await readText(disk, path),
    privateKey: await readText(disk, path.replace(/\.pem$/, "-key.pem")),
  };
}

const readText = async (disk: Disk, path: string): Promise<string> =>
  Buffer.from(await readNamedFile(path, disk)).toString("utf8");

/** Returns the request from which a certificate was created. It omits the names that every certificate gets. */
async function readRequest(
  disk: Disk,
  path: string,
): Promise<Required<Omit<AgentCertificateRequest, "node">>> {
  const { subject = "", subjectAltName = "" } = parseCertificate(await readText(disk, path)) ?? {};
  const [, name, kind, datacenter = "", domain = ""] =
    /^CN=((\w+)\.([^.]+)\.(.+))$/m.exec(subject) ?? [];
  if (kind !== "server" && kind !== "client" && kind !== "cli") {
    throw new Failure(`${path} is not a certificate of rollcall secure init. Nothing was written.`);
  }
  const namesOf = (prefix: string): readonly string[] =>
    subjectAltName
      .split(", ")
      .flatMap((entry) => (entry.startsWith(prefix) ? [entry.slice(prefix.length)] : []))
      .filter((value) => value !== name && value !== "localhost" && value !== "127.0.0.1");
  const names = { dnsNames: namesOf("DNS:"), ipAddresses: namesOf("IP Address:") };
  return { kind, datacenter, domain, days: CERTIFICATE_DAYS, ...names };
}

function parseCertificate(pem: string): X509Certificate | undefined {
  try {
    return new X509Certificate(pem);
  } catch {
    return undefined;
  }
}
