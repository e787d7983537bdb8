/**
 * Wraps a disk so that an observer sees each call, also the calls of open files. Deadlines and
 * Raft's watch for stalls are the observers.
 */
import type { Disk, DiskFile } from "./platform.ts";

export interface DiskCall<T> {
  /** The name of the operation in error messages. */
  readonly operation: string;
  readonly path: string;
  readonly isRead: boolean;
  readonly start: () => Promise<T>;
  /** Releases a result that the caller does not receive. */
  readonly discard?: (result: T) => Promise<void>;
}

/**
 * Sees each call of a disk. Each method returns the promise that the caller of the disk receives.
 */
export interface DiskObserver {
  /** Starts the call now or later, or refuses it. */
  run<T>(call: DiskCall<T>): Promise<T>;
  /**
   * Receives the closing of a file, which has already started: a refusal would leave the file open.
   */
  awaitClose(closing: Promise<void>): Promise<void>;
}

export function trackDisk(disk: Disk, observer: DiskObserver): Disk {
  const read = <T>(operation: string, path: string, start: () => Promise<T>) =>
    observer.run({ operation, path, isRead: true, start });
  const change = <T>(operation: string, path: string, start: () => Promise<T>) =>
    observer.run({ operation, path, isRead: false, start });
  const trackFile = (path: string, file: DiskFile): DiskFile => ({
    get sizeBytes() {
      return file.sizeBytes;
    },
    read: (...args) => read("read", path, () => file.read(...args)),
    write: (...args) => change("write", path, () => file.write(...args)),
    truncate: (sizeBytes) => change("truncate", path, () => file.truncate(sizeBytes)),
    sync: () => change("sync", path, () => file.sync()),
    [Symbol.asyncDispose]: () => observer.awaitClose(close(file)),
  });
  return {
    read: (...args) => read("read", args[0], () => disk.read(...args)),
    list: (path) => read("open", path, () => disk.list(path)),
    realPath: (path) => read("open", path, () => disk.realPath(path)),
    deviceOf: (path) => read("stat", path, () => disk.deviceOf(path)),
    identityOf: (path) => read("stat", path, () => disk.identityOf(path)),
    isOpenToOthers: (path) => read("stat", path, () => disk.isOpenToOthers(path)),
    freeBytes: (path) => read("statfs", path, () => disk.freeBytes(path)),
    isLocked: (path) => read("open", path, () => disk.isLocked(path)),
    replace: (...args) => change("write", args[0], () => disk.replace(...args)),
    overwrite: (path, bytes) => change("write", path, () => disk.overwrite(path, bytes)),
    append: (...args) => change("write", args[0], () => disk.append(...args)),
    rename: (...args) => change("rename", args[0], () => disk.rename(...args)),
    link: (from, to) => change("link", to, () => disk.link(from, to)),
    makeDirectory: (...args) => change("mkdir", args[0], () => disk.makeDirectory(...args)),
    remove: (path) => change("remove", path, () => disk.remove(path)),
    removeDirectory: (path) => change("remove", path, () => disk.removeDirectory(path)),
    open: async (path, ...rest) => {
      const start = () => disk.open(path, ...rest);
      const call = { operation: "open", path, isRead: false, start, discard: close };
      return trackFile(path, await observer.run(call));
    },
    // A lock is not tracked, because it also waits for other processes, with deadlines of its own.
    lock: (...args) => disk.lock(...args),
  };
}

const close = (file: DiskFile): Promise<void> => Promise.resolve(file[Symbol.asyncDispose]());
