/**
 * The directories that 3.0.0 wrote: how commands extend one, and how it is converted. In these,
 *
 * - all clients of a datacenter share the key in `client/tls`, and the CA signs every certificate;
 * - the servers have `bootstrap_expect`, and no key for the backups;
 * - the join addresses are in each `agent.hcl`, and in files such as `server-1/join-dc2.hcl`;
 * - the operator's files in `client` apply to the primary datacenter only.
 */
import { toPlain } from "../../encoding/hcl/index.ts";
import type { KeyPair } from "../../mesh/ca/index.ts";
import type { Disk } from "../../platform/index.ts";
import { publicKeyId } from "../../tls/index.ts";
import { BACKUP_KEY_SETTINGS } from "../backup/backup-keys.ts";
import { addBackupKeys } from "./rotate-backup-keys.ts";
import { Failure, type CommandContext } from "../base/command.ts";
import {
  issueCertificate,
  readAuthority,
  readDays,
  readIntermediate,
  readKeyHolders,
  reissueAll,
} from "./certificates/index.ts";
import { keyFiles, quote } from "./cluster-files.ts";
import {
  CURRENT_FORMAT,
  DERIVED_FILE,
  isGenerated,
  parseConfig,
  prefixOf,
  readTree,
  serversOf,
  writeDerivedFiles,
  writeFile,
  writeRecord,
  type ClusterDirectory,
  type Machine,
} from "./directory/index.ts";
import type { NewDatacenter } from "./new-cluster.ts";

/** Adds the addresses of `servers` to the `retry_join` of a new server's file. */
export const withJoinAddresses = (text: string, servers: readonly Machine[]): string =>
  text.replace(/^retry_join *= \[([^\]]*)\]/m, (_, entries: string) => {
    const all = servers.map(({ address }) => quote(address));
    return `retry_join = [${[...all.filter((one) => !entries.includes(one)), entries].join(", ")}]`;
  });

/**
 * Gives the files of a new datacenter the old layout, and the primary servers its addresses. Call
 * it before the directories are written: without them, an existing file with addresses is left from
 * an earlier attempt, and is replaced. With them, an operator may have added to it.
 *
 * @param created the files by directory, which are changed
 */
export async function prepareOldDatacenter(
  { platform }: CommandContext,
  directory: ClusterDirectory,
  { datacenter, domain, days, servers, authority }: NewDatacenter,
  created: ReadonlyMap<string, Map<string, string>>,
): Promise<void> {
  const listOf = (addresses: Iterable<string>) => `[${[...addresses].map(quote).join(", ")}]`;
  const primaryServers = serversOf(directory, directory.primary);
  const ofServer = `bootstrap_expect = ${servers.size}
retry_join_wan = ${listOf(primaryServers.map(({ address }) => address))}
`;
  for (const [name, files] of created) {
    const added = `retry_join = ${listOf(servers.values())}\n${servers.has(name) ? ofServer : ""}`;
    files.set("agent.hcl", added + files.get("agent.hcl"));
    if (servers.has(name)) continue;
    const pair = issueCertificate(platform, authority, {
      kind: "client",
      datacenter,
      domain,
      days,
    });
    for (const [path, text] of keyFiles("tls", pair)) files.set(path, text);
  }

  const file = `join-${datacenter}.hcl`;
  for (const { path, files } of primaryServers) {
    if (files.has(file) && directory.datacenters.includes(datacenter)) continue;
    const text = `retry_join_wan = ${listOf(servers.values())}\n`;
    await writeFile(platform.disk, `${path}/${file}`, text);
  }
}

/**
 * Converts a directory to today's layout. Call it within `changeDirectory`. Each step can be
 * repeated, and the last one marks the directory as converted.
 *
 * @throws {Failure} before the first write, if the CA is missing or a file cannot be converted
 */
export async function convertDirectory(
  context: CommandContext,
  directory: ClusterDirectory,
): Promise<void> {
  const { disk } = context.platform;
  const { root, datacenters } = directory;
  const authority = await readAuthority(context, directory);
  const edits = planEdits(directory);

  await replaceCertificates(context, directory, authority);
  if ((await disk.read(`${root}/${BACKUP_KEY_SETTINGS}`)) === undefined) {
    await addBackupKeys(context, root);
  }
  await writeDerivedFiles(disk, { ...directory, isUpgraded: true });
  for (const [path, text] of edits) {
    if (text === "") await disk.remove(path);
    else await writeFile(disk, path, text);
  }
  if (datacenters.length > 1) await keepClientFilesInPrimary(disk, directory);
  await writeRecord(disk, root, () => ({ format: CURRENT_FORMAT, created: datacenters }));
}

/** Renews all certificates, and gives each client a key of its own in place of the shared one. */
async function replaceCertificates(
  { flags, platform }: CommandContext,
  directory: ClusterDirectory,
  authority: KeyPair,
): Promise<void> {
  const { disk } = platform;
  const { root, machines, datacenters } = directory;
  const days = readDays(flags);
  const sharing = datacenters.map((datacenter) => `${prefixOf(directory, datacenter)}client`);
  const holders = await readKeyHolders(disk, directory);
  const own = holders
    .filter(({ name }) => !sharing.includes(name))
    .map((holder) => ({ ...holder, request: { ...holder.request, days } }));
  await reissueAll(platform, { ...directory, isUpgraded: true }, authority, own);

  const issuer = await readIntermediate(disk, root);
  const { domain } = holders[0].request;
  for (const { name, path, datacenter } of machines) {
    if (own.some((holder) => holder.name === name)) continue;
    const pair = issueCertificate(platform, issuer, { kind: "client", datacenter, domain, days });
    // The certificate comes last, because it makes a repetition count the client as a holder.
    for (const [file, text] of [...keyFiles(`${path}/tls`, pair)].toReversed()) {
      await writeFile(disk, file, text);
    }
  }

  const shared = holders.filter(({ name }) => sharing.includes(name));
  await writeRecord(disk, root, ({ sharedKeys, formerKeys }) => {
    const former = sharing.flatMap((name) => formerKeys[name] ?? []);
    const current = shared.map(({ certificate }) => publicKeyId(certificate));
    return { sharedKeys: [...new Set([...sharedKeys, ...former, ...current])] };
  });
  for (const name of sharing) {
    await disk.remove(`${root}/${name}/tls/certificate.pem`);
    await disk.remove(`${root}/${name}/tls/key.pem`);
  }
}

/** Moves the operator's files out of `client`, where they would now reach every datacenter. */
async function keepClientFilesInPrimary(
  disk: Disk,
  { root, primary }: ClusterDirectory,
): Promise<void> {
  for (const [name, text] of await readTree(disk, `${root}/client`)) {
    if (isGenerated(name)) continue;
    await writeFile(disk, `${root}/${primary}-client/${name}`, text);
    await disk.remove(`${root}/client/${name}`);
  }
}

const BOOTSTRAP_KEYS = ["bootstrap", "bootstrap_expect"];
const BOOTSTRAP = /^[ \t]*"?bootstrap(?:_expect)?"?\s*=\s*"?\w+"?[ \t]*,?[ \t]*(?:\r?\n)?/gm;
const JOIN_LIST =
  /^(?:# (?:The primary datacenter's servers|These addresses let servers).*\r?\n)?[ \t]*(?:retry_join(?:_wan)?|server_addresses)\s*=\s*\[((?:"[^"]*"|[^\]"])*)\][ \t]*,?(?:\r?\n)?/gm;

/**
 * Returns the new text of each file that sets `bootstrap_expect` or lists servers, by path. It is
 * "" if nothing is left. All other text stays, including addresses that are no server's.
 *
 * @throws {Failure} if a file would keep the order to create a cluster
 */
function planEdits({ directories, machines }: ClusterDirectory): ReadonlyMap<string, string> {
  const known = new Set(machines.map(({ address }) => address));
  const withoutKnown = (statement: string, entries: string): string => {
    const rest = entries.replaceAll(/"([^"]+)"\s*,?\s*/g, (entry, address: string) =>
      known.has(address.toLowerCase()) ? "" : entry,
    );
    return rest.trim() === "" ? "" : statement.replace(`[${entries}]`, () => `[${rest}]`);
  };

  const edits = new Map<string, string>();
  for (const { path: folder, files } of directories) {
    for (const [name, before] of files) {
      if (name === DERIVED_FILE) continue;
      const path = `${folder}/${name}`;
      const after = name.endsWith(".json")
        ? withoutBootstrapInJson(path, before)
        : before.replaceAll(BOOTSTRAP, "").replaceAll(JOIN_LIST, withoutKnown);
      const left = BOOTSTRAP_KEYS.find((key) => parseConfig(path, after).entries.has(key));
      if (left !== undefined) {
        throw new Failure(
          `Delete ${left} from ${path}, and run the command again. Nothing was converted.`,
        );
      }
      if (after !== before) edits.set(path, after.trim() === "" ? "" : after);
    }
  }
  return edits;
}

function withoutBootstrapInJson(path: string, text: string): string {
  const entries = [...parseConfig(path, text).entries];
  const kept = entries.filter(([key]) => !BOOTSTRAP_KEYS.includes(key));
  if (kept.length === entries.length) return text;
  const plain = Object.fromEntries(kept.map(([key, value]) => [key, toPlain(value)]));
  return kept.length === 0 ? "" : `${JSON.stringify(plain, undefined, 2)}\n`;
}
