/** Collects the files that one machine needs. */
import { createPrivateKey } from "node:crypto";
import { toPlain, type Value } from "../../../encoding/hcl/index.ts";
import { readUserText } from "../../../limits/index.ts";
import type { Disk } from "../../../platform/index.ts";
import { Failure } from "../../base/command.ts";
import { SIGNING_KEY_FILE } from "../auto-config-files.ts";
import { isConfigFile, parseConfig } from "./agent-directory.ts";
import { prefixOf, type ClusterDirectory, type Machine } from "./cluster-directory.ts";
import { DERIVED_FILE, derivedConfig } from "./derived-files.ts";
import { parseCertificates } from "./read-files.ts";

/**
 * Returns the files of a machine, by their paths within its configuration directory. They come from
 * these places, of which a later one replaces a file with the same name:
 *
 *     server/ or client/            the operator's files for all datacenters
 *     dc1-server/ or dc1-client/    those for one datacenter
 *     server-1/ or nodes/app-1/     those for this machine
 *
 * @throws {Failure} if a file must not or cannot be sent to a machine
 */
export async function filesOf(
  disk: Disk,
  directory: ClusterDirectory,
  { name, role, datacenter }: Pick<Machine, "name" | "role" | "datacenter">,
): Promise<ReadonlyMap<string, string>> {
  const files = new Map([
    ...(await sharedFilesOf(disk, directory, role, datacenter)),
    ...(await readTree(disk, `${directory.root}/${name}`)),
  ]);
  if (directory.isUpgraded) {
    files.set(DERIVED_FILE, derivedConfig(directory, datacenter, role));
    requireNoOverriddenSetting(name, files);
  }
  requireNoSigningKey(name, files);
  requireMatchingKey(name, files);
  return files;
}

/** Returns the files that all servers, or all clients, of a datacenter get. */
export async function sharedFilesOf(
  disk: Disk,
  directory: ClusterDirectory,
  role: Machine["role"],
  datacenter: string,
): Promise<ReadonlyMap<string, string>> {
  const { root, isUpgraded } = directory;
  const common = await readTree(disk, `${root}/${role}`);
  if (role === "client" && prefixOf(directory, datacenter) !== "") {
    // Before an upgrade, the whole directory belongs to the primary datacenter.
    for (const path of common.keys()) if (!isUpgraded || isGenerated(path)) common.delete(path);
  }
  const files = new Map([...common, ...(await readTree(disk, `${root}/${datacenter}-${role}`))]);

  // The machine's file of that name would replace the operator's, without notice.
  const [hidden] = (role === "server" ? ["agent.hcl", DERIVED_FILE] : ["node.hcl"]).filter((path) =>
    files.has(path),
  );
  if (hidden === undefined || (!isUpgraded && role === "client")) return files;
  throw new Failure(
    `Rename ${hidden} in ${root}/${common.has(hidden) ? "" : `${datacenter}-`}${role}, because each ${role} has its own file with that name.`,
  );
}

/** Returns whether the commands write this file of `client`, and not the operator. */
export const isGenerated = (path: string): boolean =>
  /^(agent\.hcl|tls\/(ca|certificate|key)\.pem)$/.test(path) || path === DERIVED_FILE;

/** An agent reads its files in alphabetical order, so `agent.hcl` overrides those before it. */
function requireNoOverriddenSetting(name: string, files: ReadonlyMap<string, string>): void {
  const settingsOf = (file: string): ReadonlyMap<string, string> =>
    new Map(listSettings(parseConfig(file, files.get(file) ?? "")));
  for (const file of [...files.keys()].filter((one) => isConfigFile(one) && one < "agent.hcl")) {
    const generated = settingsOf("agent.hcl");
    const [key] =
      [...settingsOf(file)].find(([one, value]) => (generated.get(one) ?? value) !== value) ?? [];
    if (key === undefined) continue;
    throw new Failure(
      `${file} sets ${key} for ${name}, but agent.hcl overrides it. Rename the file so that it sorts after agent.hcl.`,
    );
  }
}

/** Returns the single values by keys such as `acl.enabled`. Lists of values add up instead. */
function listSettings(value: Value, path = ""): readonly (readonly [string, string])[] {
  if (value.kind === "list") {
    return value.items.flatMap((item) => (item.kind === "map" ? listSettings(item, path) : []));
  }
  if (value.kind !== "map") return [[path.slice(1), JSON.stringify(toPlain(value))]];
  return [...value.entries].flatMap(([key, inner]) => listSettings(inner, `${path}.${key}`));
}

function requireNoSigningKey(name: string, files: ReadonlyMap<string, string>): void {
  const authorityKey = [...files.keys()].find((path) => path.endsWith("-ca-key.pem"));
  if (authorityKey !== undefined) {
    throw new Failure(
      `The files for ${name} include ${authorityKey}. The CA key must not be on any agent's machine, so move it elsewhere.`,
    );
  }
  if (files.has(SIGNING_KEY_FILE)) {
    throw new Failure(
      `The files for ${name} include ${SIGNING_KEY_FILE}, which must not be on any agent's machine. To export the files for an automatically provisioned machine, run rollcall secure issue-jwt NAME.`,
    );
  }
}

/** A key and its certificate are two files, so an interruption can replace only one of them. */
function requireMatchingKey(name: string, files: ReadonlyMap<string, string>): void {
  const [certificate] = parseCertificates(files.get("tls/certificate.pem") ?? "");
  try {
    if (certificate?.checkPrivateKey(createPrivateKey(files.get("tls/key.pem") ?? ""))) return;
  } catch {
    // The key is missing or damaged.
  }
  throw new Failure(
    `${name} has no certificate with a matching key. If a command was interrupted, run it again. Otherwise, run rollcall secure renew.`,
  );
}

/** Reads all files below a directory, except hidden ones and the temporary ones of editors. */
export async function readTree(disk: Disk, directory: string): Promise<Map<string, string>> {
  const files = new Map<string, string>();
  for (const { name, kind } of (await disk.list(directory)) ?? []) {
    if (/^[.#]|(\.tmp|~)$/.test(name)) continue;
    const path = `${directory}/${name}`;
    if (kind === "directory") {
      for (const [inner, text] of await readTree(disk, path)) files.set(`${name}/${inner}`, text);
      continue;
    }
    files.set(name, await readUserText(disk, path));
  }
  return files;
}
