/**
 * Reads and adds the directories of single agents, within the directory of `rollcall secure init`.
 *
 *     server-1/       a server of the primary datacenter
 *     client/         the files that all its client agents share
 *     nodes/NAME/     one of its client agents
 *     auto-config/    the files of its clients that join with a JWT (auto-config-files.ts)
 *     dc2-server-1/, dc2-client/, dc2-nodes/NAME/     the same for the datacenter dc2
 *
 * The configuration files are the only record of the cluster, so the commands also work with
 * directories that an earlier version has written, or that an operator has edited.
 */
import { basename, dirname } from "node:path";
import { messageOf } from "../../errors/index.ts";
import {
  parseHcl,
  parseJson,
  toPlain,
  type MapValue,
  type Value,
} from "../../encoding/hcl/index.ts";
import type { Disk } from "../../platform/index.ts";
import { Failure } from "../base/command.ts";
import { readTextFile } from "./cluster-directory.ts";
import { requireEmptyDirectory, writeNewDirectory } from "./cluster-files.ts";

export interface AgentDirectory {
  /** The path within the cluster's directory, such as `server-1` or `dc2-nodes/app-1`. */
  readonly name: string;
  readonly path: string;
  /** The content of its configuration files, by name. */
  readonly files: ReadonlyMap<string, string>;
  /** The name of its datacenter, in lower case. It is "" if the files name none. */
  readonly datacenter: string;
  readonly isServer: boolean;
  /** Whether the command that wrote the directory has ended before it had created the tokens. */
  readonly awaitsTokens: boolean;
  /** Returns the value of a key such as `acl.tokens.agent` as text, or "" if no file sets it. */
  readonly setting: (key: string) => string;
}

/** The name of an empty file that marks a directory whose tokens may not exist yet. */
export const AWAITS_TOKENS = ".awaits-tokens";

/**
 * Reads the directories of all agents in all datacenters.
 *
 * @throws {Failure} if a configuration file is invalid
 */
export async function readAgentDirectories(
  disk: Disk,
  root: string,
): Promise<readonly AgentDirectory[]> {
  const directories: AgentDirectory[] = [];
  for (const name of await listDirectories(disk, root)) {
    if (name === "authority" || name === "operator") continue;
    const directory = await readAgentDirectory(disk, root, name);
    if (directory.isServer || !/^(.+-)?nodes$/.test(name)) {
      directories.push(directory);
      continue;
    }
    const { datacenter } = await readAgentDirectory(disk, root, clientsDirectoryOf(name));
    for (const node of await listDirectories(disk, `${root}/${name}`)) {
      directories.push({
        ...(await readAgentDirectory(disk, root, `${name}/${node}`)),
        datacenter,
      });
    }
  }
  return directories.filter(({ files }) => files.size > 0);
}

/** Returns the name of the directory that the clients in `nodes` or `dc2-nodes` share. */
export const clientsDirectoryOf = (nodes: string): string => nodes.replace(/nodes$/, "client");

/** Lists the subdirectories, except the hidden ones in which `addAgentDirectory` works. */
const listDirectories = async (disk: Disk, path: string): Promise<readonly string[]> =>
  ((await disk.list(path)) ?? [])
    .filter(({ name, kind }) => kind === "directory" && !name.startsWith("."))
    .map(({ name }) => name);

/**
 * Reads the directory of one agent. A missing directory has no files.
 *
 * @throws {Failure} if a configuration file is invalid
 */
export async function readAgentDirectory(
  disk: Disk,
  root: string,
  name: string,
): Promise<AgentDirectory> {
  const path = `${root}/${name}`;
  const entries = (await disk.list(path)) ?? [];
  const files = new Map<string, string>();
  for (const entry of entries) {
    if (entry.kind !== "file" || !/\.(hcl|json)$/.test(entry.name)) continue;
    files.set(entry.name, await readTextFile(disk, `${path}/${entry.name}`));
  }

  const documents = [...files].map(([file, text]) => parseConfig(`${path}/${file}`, text));
  // As in the agent, a later file overrides an earlier one.
  const setting = (key: string): string =>
    documents.flatMap((document) => findValues(document, key.split("."))).at(-1) ?? "";
  return {
    name,
    path,
    files,
    datacenter: setting("datacenter").toLowerCase(),
    isServer: setting("server") === "true",
    awaitsTokens: entries.some((entry) => entry.name === AWAITS_TOKENS),
    setting,
  };
}

function findValues(value: Value | undefined, keys: readonly string[]): readonly string[] {
  if (value === undefined) return [];
  const [key, ...rest] = keys;
  if (key === undefined) {
    return [value.kind === "string" ? value.value : JSON.stringify(toPlain(value))];
  }
  if (value.kind === "list") return value.items.flatMap((item) => findValues(item, keys));
  return value.kind === "map" ? findValues(value.entries.get(key), rest) : [];
}

/**
 * Parses a configuration file in the format that its name indicates.
 *
 * @throws {Failure}
 */
export function parseConfig(path: string, text: string): MapValue {
  try {
    return path.endsWith(".json") ? parseJson(text) : parseHcl(text);
  } catch (error) {
    throw new Failure(`Error reading ${path}: ${messageOf(error)}`);
  }
}

/** Returns the name of the datacenter that stores the tokens, or "" if no file names one. */
export function primaryDatacenterOf(directories: readonly AgentDirectory[]): string {
  const first = directories.find(({ setting }) => setting("datacenter") !== "");
  return first?.setting("primary_datacenter").toLowerCase() || (first?.datacenter ?? "");
}

/**
 * Checks that all agents have the same gossip key.
 *
 * @throws {Failure} if a rotation of the key has changed only some of the files
 */
export function requireOneGossipKey(directories: readonly AgentDirectory[]): void {
  const [first, ...others] = directories.filter(({ setting }) => setting("encrypt") !== "");
  const other = others.find(({ setting }) => setting("encrypt") !== first?.setting("encrypt"));
  if (first === undefined || other === undefined) return;
  throw new Failure(
    `${first.path} and ${other.path} have different encrypt values. Use the key shown by rollcall keyring -list-primary in all files.`,
  );
}

/**
 * Writes the directory of a new agent, and marks that its tokens do not exist yet. After an
 * interruption, the directory is either complete or missing.
 *
 * @param files their content, by their paths within the directory
 * @throws {Failure} unless the directory is new or empty
 */
export async function addAgentDirectory(
  disk: Disk,
  path: string,
  files: ReadonlyMap<string, string>,
): Promise<void> {
  await requireEmptyDirectory(disk, path);
  const unfinished = `${dirname(path)}/.${basename(path)}.tmp`;
  await removeTree(disk, unfinished);
  await writeNewDirectory(disk, unfinished, new Map([...files, [AWAITS_TOKENS, ""]]));
  await disk.removeDirectory(path);
  await disk.rename(unfinished, path, { isDurable: true });
}

async function removeTree(disk: Disk, path: string): Promise<void> {
  for (const { name, kind } of (await disk.list(path)) ?? []) {
    if (kind === "directory") await removeTree(disk, `${path}/${name}`);
    else await disk.remove(`${path}/${name}`);
  }
  await disk.removeDirectory(path);
}
