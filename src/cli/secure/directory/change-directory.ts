/**
 * Changes the cluster's directory. Each function takes effect with one atomic write, so an
 * interruption leaves the directory as it was before or after the call.
 */
import { basename, dirname } from "node:path";
import { messageOf } from "../../../errors/index.ts";
import { makeParentDirectory, pause, type Disk, type Platform } from "../../../platform/index.ts";
import { Failure } from "../../base/command.ts";
import { addressLine, requireEmptyDirectory } from "../cluster-files.ts";
import { AWAITS_TOKENS } from "./agent-directory.ts";
import {
  prefixOf,
  readDirectory,
  serversOf,
  type ClusterDirectory,
  type Machine,
  type Person,
} from "./cluster-directory.ts";
import { encodeRecord, readRecord, RECORD_FILE, type ClusterRecord } from "./cluster-record.ts";
import { DERIVED_FILE, derivedConfig } from "./derived-files.ts";
import { readOptionalFile } from "./read-files.ts";

type DiskAndClock = Pick<Platform, "disk" | "clock">;

const LOCK_WAIT_MS = 60_000;
const LOCK_RETRY_MS = 100;

/**
 * Runs `change` while no other command changes the directory, and then updates the derived files.
 * Other commands wait meanwhile, so `change` should not wait for the network. Calls cannot be
 * nested.
 *
 * @param change gets the directory as it is once the lock is held
 * @throws {Failure} if the directory is missing, or stays in use for a minute
 */
export async function changeDirectory<T>(
  platform: DiskAndClock,
  root: string,
  change: (directory: ClusterDirectory) => Promise<T>,
): Promise<T> {
  const { disk } = platform;
  await using _ = await lock(platform, root);
  const before = await readDirectory(disk, root);
  for (const path of before.leftovers) await removeTree(disk, path);
  const result = await change(before);
  await writeDerivedFiles(disk, await readDirectory(disk, root));
  return result;
}

async function lock({ disk, clock }: DiskAndClock, root: string): Promise<AsyncDisposable> {
  if (((await disk.list(root)) ?? []).length === 0) {
    throw new Failure(
      `${root} is missing or empty. Set -directory to the directory created by rollcall secure init.`,
    );
  }
  await disk.makeDirectory(`${root}/.lock`);
  const endMs = clock.now() + LOCK_WAIT_MS;
  for (;;) {
    try {
      return await disk.lock(`${root}/.lock`, () => {});
    } catch (error) {
      const [, holder] = /is in use by (.+)\. Stop it/.exec(messageOf(error)) ?? [];
      if (holder === undefined) throw error;
      if (clock.now() >= endMs) throw new Failure(`${root} is being changed by ${holder}.`);
    }
    await pause(clock, LOCK_RETRY_MS, new AbortController().signal);
  }
}

/** Returns the fields that get new values. */
export type RecordChange = (record: ClusterRecord) => Partial<ClusterRecord>;

/** Changes `cluster.json`. Call it within `changeDirectory`. */
export async function writeRecord(disk: Disk, root: string, change: RecordChange): Promise<void> {
  const record = await readRecord(disk, root);
  const text = encodeRecord({ ...record, ...change(record) });
  if (text !== encodeRecord(record)) await writeFile(disk, `${root}/${RECORD_FILE}`, text);
}

/** Changes `cluster.json`, for a caller that is not within `changeDirectory`. */
export const updateRecord = (
  platform: DiskAndClock,
  root: string,
  change: RecordChange,
): Promise<void> => changeDirectory(platform, root, () => writeRecord(platform.disk, root, change));

/** Revokes the keys that clients shared. Apply it once every client runs with its own key. */
export const revokeSharedKeys: RecordChange = ({ sharedKeys, revokedKeys }) => ({
  sharedKeys: [],
  revokedKeys: [...revokedKeys, ...sharedKeys],
});

/** Replaces a file that only its owner can read, unless it already has this content. */
export async function writeFile(disk: Disk, path: string, text: string): Promise<void> {
  if (text !== "" && (await readOptionalFile(disk, path)) === text) return;
  await makeParentDirectory(disk, path);
  await disk.replace(path, Buffer.from(text));
}

/**
 * Writes a new directory, which an interruption leaves either complete or missing.
 *
 * @param files their content, by their paths within the directory
 * @throws {Failure} unless the directory is new or empty
 */
export async function addDirectory(
  disk: Disk,
  path: string,
  files: ReadonlyMap<string, string>,
): Promise<void> {
  await requireEmptyDirectory(disk, path);
  const unfinished = hiddenPathOf(path);
  await deleteFiles(disk, unfinished);
  for (const [name, text] of files) await writeFile(disk, `${unfinished}/${name}`, text);
  await disk.removeDirectory(path);
  await disk.rename(unfinished, path, { isDurable: true });
}

/** Does the same for a new agent or person, and marks that its tokens do not exist yet. */
export const addAgentDirectory = (
  disk: Disk,
  path: string,
  files: ReadonlyMap<string, string>,
): Promise<void> => addDirectory(disk, path, new Map([...files, [AWAITS_TOKENS, ""]]));

/**
 * Records that a machine or a person is removed, and deletes its directory. Call it within
 * `changeDirectory`.
 *
 * @param keys the IDs of its current public keys; its former keys are revoked too
 */
export async function removeHolder(
  disk: Disk,
  { root }: ClusterDirectory,
  holder: Machine | Person,
  keys: readonly string[],
): Promise<void> {
  const { name, role, path, token } = holder;
  const { node = "", datacenter = "", address = "", ssh = "" } = role === "person" ? {} : holder;
  await writeRecord(disk, root, (record) => {
    const { [name]: formerKeys = [], ...otherKeys } = record.formerKeys;
    const { [name]: _, ...otherSsh } = record.ssh;
    const all = [...new Set([...formerKeys, ...keys])];
    const tokens = token === "" ? [] : [token];
    const entry = { name, role, node, datacenter, address, ssh, keys: all, tokens };
    return { removed: [...record.removed, entry], formerKeys: otherKeys, ssh: otherSsh };
  });
  await removeTree(disk, path);
}

const hiddenPathOf = (path: string): string => `${dirname(path)}/.${basename(path)}.tmp`;

/** Deletes a directory with its files. It first hides it, so that no command reads a part of it. */
export async function removeTree(disk: Disk, path: string): Promise<void> {
  const hidden = hiddenPathOf(path);
  await deleteFiles(disk, hidden);
  if ((await disk.list(path)) === undefined) return;
  await disk.rename(path, hidden, { isDurable: true });
  await deleteFiles(disk, hidden);
}

async function deleteFiles(disk: Disk, path: string): Promise<void> {
  for (const { name, kind } of (await disk.list(path)) ?? []) {
    if (kind === "directory") await deleteFiles(disk, `${path}/${name}`);
    else await disk.remove(`${path}/${name}`);
  }
  await disk.removeDirectory(path);
}

/**
 * Updates the files that follow from the others. `filesOf` does not read the copies of
 * `DERIVED_FILE`, which serve those who copy or mount a subdirectory.
 */
async function writeDerivedFiles(disk: Disk, directory: ClusterDirectory): Promise<void> {
  const { root, primary, datacenters, people, directories } = directory;
  if (!directory.isUpgraded) return;
  for (const datacenter of datacenters) {
    const prefix = prefixOf(directory, datacenter);
    const servers = serversOf(directory, datacenter);
    const write = (path: string, role: Parameters<typeof derivedConfig>[2]): Promise<void> =>
      writeFile(disk, `${path}/${DERIVED_FILE}`, derivedConfig(directory, datacenter, role));
    for (const { path } of servers) await write(path, "server");
    for (const { name, path } of directories) {
      if (name === `${prefix}client`) await write(path, "client");
      if (name === `${prefix}auto-config`) await write(path, "automatic");
    }
  }

  const [first] = serversOf(directory, primary);
  if (first === undefined) return;
  for (const folder of [`${root}/operator`, ...people.map(({ path }) => path)]) {
    const script = await readOptionalFile(disk, `${folder}/environment.sh`);
    const changed = script.replace(/^export CONSUL_HTTP_ADDR=.*$/m, addressLine(first.address));
    if (changed !== script) await writeFile(disk, `${folder}/environment.sh`, changed);
  }
}
