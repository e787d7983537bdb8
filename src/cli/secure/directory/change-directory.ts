/**
 * Changes the cluster's directory. Each function takes effect with one atomic write, so an
 * interruption leaves the directory as it was before or after the call.
 */
import { basename, dirname } from "node:path";
import { messageOf } from "../../../errors/index.ts";
import { makeParentDirectory, pause, type Disk, type Platform } from "../../../platform/index.ts";
import { publicKeyId } from "../../../tls/index.ts";
import { Failure } from "../../base/command.ts";
import { addressLine } from "../cluster-files.ts";
import { AWAITS_TOKENS } from "./agent-directory.ts";
import {
  prefixOf,
  readDirectory,
  serversOf,
  UNFINISHED,
  type ClusterDirectory,
  type Machine,
  type Person,
} from "./cluster-directory.ts";
import { encodeRecord, readRecord, RECORD_FILE, type ClusterRecord } from "./cluster-record.ts";
import { DERIVED_FILE, derivedConfig } from "./derived-files.ts";
import { parseCertificates, readOptionalFile } from "./read-files.ts";

type DiskAndClock = Pick<Platform, "disk" | "clock">;

const LOCK = ".lock";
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
  if (((await disk.list(root)) ?? []).length === 0) {
    throw new Failure(
      `${root} is missing or empty. Set -directory to the directory created by rollcall secure init.`,
    );
  }

  await using _ = await lock(platform, root);
  const before = await readDirectory(disk, root);
  for (const path of before.leftovers) await removeTree(disk, path);
  const result = await change(before);
  await writeDerivedFiles(disk, await readDirectory(disk, root));
  return result;
}

/**
 * Writes the directory of a new cluster. It can be a mount point, so it cannot be renamed into
 * place. Instead, a marker makes other commands refuse it, and lets this function start again.
 *
 * @throws {Failure} unless the directory is new, empty or unfinished
 */
export async function createDirectory(
  platform: DiskAndClock,
  root: string,
  files: ReadonlyMap<string, string>,
): Promise<void> {
  const { disk } = platform;
  const requireUnused = async (): Promise<readonly string[]> => {
    const names = ((await disk.list(root)) ?? []).map(({ name }) => name);
    const isEmpty = names.every((name) => name === LOCK || name.startsWith(UNFINISHED));
    if (isEmpty || names.includes(UNFINISHED)) return names;
    throw new Failure(`Directory ${root} is not empty. Nothing was written.`);
  };
  await requireUnused();
  await makeParentDirectory(disk, `${root}/${UNFINISHED}`);
  await using _ = await lock(platform, root);
  const earlier = await requireUnused();

  await writeFile(disk, `${root}/${UNFINISHED}`, "");
  for (const name of earlier.filter((one) => /^(authority|server-.+)$/.test(one))) {
    await removeTree(disk, `${root}/${name}`);
  }
  for (const [path, text] of files) await writeFile(disk, `${root}/${path}`, text);
  await disk.remove(`${root}/${UNFINISHED}`);
  await writeDerivedFiles(disk, await readDirectory(disk, root));
}

async function lock({ disk, clock }: DiskAndClock, root: string): Promise<AsyncDisposable> {
  await disk.makeDirectory(`${root}/${LOCK}`);
  const endMs = clock.now() + LOCK_WAIT_MS;
  for (;;) {
    try {
      return await disk.lock(`${root}/${LOCK}`, () => {});
    } catch (error) {
      if (clock.now() >= endMs) {
        throw new Failure(
          `Cannot lock ${root}. Is another command changing it? ${messageOf(error)}`,
        );
      }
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

/**
 * Records the SSH destinations of machines. Call it before their directories are added, so that no
 * push uses the default instead.
 *
 * @param given by the path of each directory. Without one, an existing machine keeps its own.
 * @throws {Failure} if two machines would have the same destination
 */
export async function recordSsh(
  disk: Disk,
  { root, machines }: ClusterDirectory,
  given: ReadonlyMap<string, string | undefined>,
): Promise<void> {
  const all = new Map(machines.map(({ name, ssh }) => [name, ssh]));
  for (const [name, ssh] of given) if (ssh !== undefined) all.set(name, ssh);
  for (const [name, ssh] of given) {
    const [other] = [...all].find((entry) => entry[0] !== name && entry[1] === ssh) ?? [];
    if (other === undefined) continue;
    throw new Failure(`${root}/${other} already uses the SSH destination ${ssh}.`);
  }

  await writeRecord(disk, root, (record) => {
    let { ssh } = record;
    for (const [name, destination] of given) {
      if (destination !== undefined) ssh = { ...ssh, [name]: destination };
      // An interrupted command, or a directory that was deleted by hand, can leave an entry.
      else if (!all.has(name)) ssh = without(ssh, name);
    }
    return { ssh };
  });
}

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
  if (((await disk.list(path)) ?? []).length > 0) {
    throw new Failure(`Directory ${path} is not empty. Nothing was written.`);
  }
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
 * Returns the ID of the holder's present key.
 *
 * @throws {Failure} if it is unknown, because then it would stay valid
 */
export async function readKeys(
  disk: Disk,
  { role, path }: Machine | Person,
): Promise<readonly string[]> {
  const file = `${path}/${role === "person" ? "" : "tls/"}certificate.pem`;
  const [certificate] = parseCertificates(await readOptionalFile(disk, file));
  if (certificate !== undefined) return [publicKeyId(certificate)];
  throw new Failure(
    `${file} is missing or damaged, so its key can't be revoked. Restore it from a copy.`,
  );
}

/**
 * Records that a machine or a person is removed, and deletes its directory. Call it within
 * `changeDirectory`.
 *
 * @param keys the IDs of its current public keys; its former keys are revoked too
 * @param sharedTokens those that end with it, besides its own
 */
export async function removeHolder(
  disk: Disk,
  { root }: ClusterDirectory,
  holder: Machine | Person,
  keys: readonly string[],
  sharedTokens: readonly string[] = [],
): Promise<void> {
  const { name, role, path, token } = holder;
  const { node = "", datacenter = "", address = "", ssh = "" } = role === "person" ? {} : holder;
  await writeRecord(disk, root, (record) => {
    const all = [...new Set([...(record.formerKeys[name] ?? []), ...keys])];
    const tokens = [token, ...sharedTokens].filter((one) => one !== "");
    const entry = { name, role, node, datacenter, address, ssh, keys: all, tokens };
    return {
      removed: [...record.removed, entry],
      formerKeys: without(record.formerKeys, name),
      installedKeys: without(record.installedKeys, name),
      ssh: without(record.ssh, name),
    };
  });
  await removeTree(disk, path);
}

const without = <T>(values: Readonly<Record<string, T>>, name: string): Record<string, T> =>
  Object.fromEntries(Object.entries(values).filter(([key]) => key !== name));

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
export async function writeDerivedFiles(disk: Disk, directory: ClusterDirectory): Promise<void> {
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
