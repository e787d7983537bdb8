/**
 * Files. Durable changes also sync the directory: otherwise a new or renamed file can be missing
 * after a power loss, even if its content was synced.
 */
import { constants, promises as fs, close, open, writeFile } from "node:fs";
import { dirname, join } from "node:path";
import { collectBytes } from "../collect-bytes.ts";
import { diskError, errnoError, errnoOf } from "../go-errors.ts";
import { KeyedQueue } from "../keyed-queue.ts";
import type { Disk, DiskEntry, DiskFile, OpenOptions } from "../platform.ts";
import { lockDirectory } from "./directory-lock.ts";
import { NodeDiskFile } from "./disk-file.ts";

const FILE_MODE = 0o600;
const DIRECTORY_MODE = 0o755;

export const nodeDisk: Disk = {
  read,
  list,
  realPath,
  replace,
  overwrite,
  append,
  rename,
  link,
  isLocked: async (path) => (await import("./file-lock.ts")).isLocked(path),
  makeDirectory,
  isOpenToOthers,
  deviceOf,
  identityOf,
  remove: (path) => removeWith(fs.unlink, path),
  removeDirectory: (path) => removeWith(fs.rmdir, path),
  open: openFile,
  lock: lockDirectory,
  freeBytes,
};

let temporaryCount = 0;

async function read(path: string, maxBytes?: number): Promise<Uint8Array | undefined> {
  try {
    return await (maxBytes === undefined ? fs.readFile(path) : readAtMost(path, maxBytes));
  } catch (error) {
    if (errnoOf(error) === "ENOENT") return undefined;
    throw diskError(errnoOf(error) === "EISDIR" ? "read" : "open", path, error);
  }
}

async function readAtMost(path: string, maxBytes: number): Promise<Uint8Array> {
  await using file = await fs.open(path);
  const stats = await file.stat();
  if (stats.size > maxBytes) throw errnoError("EFBIG");
  if (stats.isFile() && stats.size > 0) return await file.readFile();

  // Pipes, devices and the files in /proc don't report their size.
  const bytes = await collectBytes(file.createReadStream({ end: maxBytes }), maxBytes);
  if (bytes === undefined) throw errnoError("EFBIG");
  return bytes;
}

async function list(path: string): Promise<readonly DiskEntry[] | undefined> {
  try {
    const entries = await fs.readdir(path, { withFileTypes: true });
    const kinds = await Promise.all(
      entries.map(async (entry): Promise<DiskEntry> => {
        const target = entry.isSymbolicLink() ? await statTarget(join(path, entry.name)) : entry;
        return { name: entry.name, kind: kindOf(target) };
      }),
    );
    return kinds.sort((a, b) => (a.name < b.name ? -1 : 1));
  } catch (error) {
    if (errnoOf(error) === "ENOENT") return undefined;
    throw diskError("open", path, error);
  }
}

async function realPath(path: string): Promise<string> {
  try {
    return await fs.realpath(path);
  } catch (error) {
    throw diskError("open", path, error);
  }
}

type FileKind = { isFile(): boolean; isDirectory(): boolean };

function statTarget(path: string): Promise<FileKind | undefined> {
  return fs.stat(path).catch(() => undefined);
}

function kindOf(entry: FileKind | undefined): DiskEntry["kind"] {
  if (entry?.isFile() === true) return "file";
  return entry?.isDirectory() === true ? "directory" : "other";
}

async function replace(
  path: string,
  bytes: Uint8Array,
  options?: { readonly mode?: number },
): Promise<void> {
  temporaryCount += 1;
  const temporary = `${path}.${process.pid}-${temporaryCount}.tmp`;
  try {
    const file = await fs.open(temporary, "w", options?.mode ?? FILE_MODE);
    try {
      await file.writeFile(bytes);
      await file.sync();
    } finally {
      await file.close();
    }
    await fs.rename(temporary, path);
    await syncDirectory(dirname(path));
  } catch (error) {
    await fs.unlink(temporary).catch(() => undefined);
    throw diskError("open", path, error);
  }
}

/** Uses callbacks because every TTL update calls it, and a `FileHandle` costs more CPU time. */
function overwrite(path: string, bytes: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    open(path, constants.O_WRONLY | constants.O_CREAT, FILE_MODE, (openError, descriptor) => {
      if (openError !== null) return reject(diskError("open", path, openError));

      writeFile(descriptor, bytes, (writeError) => {
        close(descriptor, (closeError) => {
          const error = writeError ?? closeError;
          if (error === null) resolve();
          else reject(diskError("write", path, error));
        });
      });
    });
  });
}

async function append(
  path: string,
  bytes: Uint8Array,
  options?: { readonly mode?: number | undefined },
): Promise<number> {
  try {
    const file = await fs.open(path, "a", options?.mode ?? FILE_MODE);
    try {
      await file.appendFile(bytes);
      return (await file.stat()).size;
    } finally {
      await file.close();
    }
  } catch (error) {
    throw diskError("open", path, error);
  }
}

async function rename(from: string, to: string, { isDurable = false } = {}): Promise<void> {
  try {
    await fs.rename(from, to);
    if (isDurable) await syncDirectory(dirname(to));
  } catch (error) {
    throw diskError("rename", from, error);
  }
}

async function link(from: string, to: string): Promise<void> {
  try {
    // A hard link to a symbolic link would have another target.
    await fs.link(await fs.realpath(from), to).catch(async () => {
      await fs.copyFile(from, to, constants.COPYFILE_EXCL);
      await using copy = await fs.open(to, "r+");
      await copy.sync();
    });
    await syncDirectory(dirname(to));
  } catch (error) {
    throw diskError("link", from, error);
  }
}

async function makeDirectory(path: string, options?: { readonly mode?: number }): Promise<void> {
  try {
    const mode = options?.mode ?? DIRECTORY_MODE;
    const first = await fs.mkdir(path, { recursive: true, mode });
    if (first === undefined) return;
    const parent = dirname(first);
    for (let at = dirname(path); at.length > parent.length; at = dirname(at)) {
      await syncDirectory(at);
    }
    await syncDirectory(parent);
  } catch (error) {
    throw diskError("mkdir", path, error);
  }
}

const OTHERS_BITS = 0o007;

async function isOpenToOthers(directory: string): Promise<boolean> {
  if (process.platform === "win32") return false;
  try {
    return ((await fs.stat(directory)).mode & OTHERS_BITS) !== 0;
  } catch (error) {
    throw diskError("stat", directory, error);
  }
}

async function deviceOf(path: string): Promise<string> {
  try {
    return String((await fs.stat(path, { bigint: true })).dev);
  } catch (error) {
    throw diskError("stat", path, error);
  }
}

async function identityOf(path: string): Promise<string | undefined> {
  try {
    // A new file often gets the inode of one that was just deleted.
    const { ino, birthtimeNs } = await fs.stat(path, { bigint: true });
    return `${ino}-${birthtimeNs}`;
  } catch (error) {
    if (errnoOf(error) === "ENOENT") return undefined;
    throw diskError("stat", path, error);
  }
}

async function removeWith(
  removeEntry: (path: string) => Promise<void>,
  path: string,
): Promise<void> {
  try {
    await removeEntry(path);
    await syncDirectory(dirname(path));
  } catch (error) {
    if (errnoOf(error) !== "ENOENT") throw diskError("remove", path, error);
  }
}

async function openFile(
  path: string,
  { syncsEachWrite = false, isReadOnly = false }: OpenOptions = {},
): Promise<DiskFile> {
  // Saves a task in the thread pool for each write. On macOS, O_DSYNC would not flush the cache of
  // the drive.
  const hasDurableWrites = syncsEachWrite && process.platform === "linux";
  const flags =
    (isReadOnly ? constants.O_RDONLY : constants.O_RDWR) |
    (hasDurableWrites ? constants.O_DSYNC : 0);
  try {
    const existing = await fs.open(path, flags).catch((error: unknown) => {
      if (isReadOnly || errnoOf(error) !== "ENOENT") throw error;
    });
    if (existing !== undefined) {
      return await NodeDiskFile.from(existing, { path, hasDurableWrites });
    }
    const created = await fs.open(path, flags | constants.O_CREAT, FILE_MODE);
    await syncDirectory(dirname(path));
    return await NodeDiskFile.from(created, { path, hasDurableWrites });
  } catch (error) {
    throw diskError("open", path, error);
  }
}

async function freeBytes(directory: string): Promise<number> {
  try {
    const { bavail, bsize } = await fs.statfs(directory);
    return bavail * bsize;
  } catch (error) {
    throw diskError("statfs", directory, error);
  }
}

const directorySyncs = new KeyedQueue();

/**
 * Writes the entries of a directory to the disk. Concurrent callers share a sync that starts after
 * their calls.
 */
async function syncDirectory(path: string): Promise<void> {
  // Not possible on Windows, whose file systems journal their directories.
  if (process.platform === "win32") return;
  await directorySyncs.run(path, () => syncDirectoryNow(path));
}

async function syncDirectoryNow(path: string): Promise<void> {
  const directory = await fs.open(path, constants.O_RDONLY);
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}
