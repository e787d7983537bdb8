/**
 * A simulated disk that can lose unsynced writes.
 *
 * `crash()` simulates a power loss: open files become invalid, and the seed determines which writes
 * since the last sync survive (disk-content.ts), and whether pending replacements take effect.
 * Further faults: `capacityBytes` limits the space, `failSyncs` makes syncs fail, `pace` delays all
 * calls, `hang` blocks them, `damage` changes or removes a file, and `lose` removes a file or a
 * directory.
 */
import { dirname, resolve } from "node:path/posix";
import { RollcallError } from "../../errors/index.ts";
import { diskError, errnoError } from "../go-errors.ts";
import type { Disk, DiskEntry, DiskFile, OpenOptions } from "../platform.ts";
import { DiskContent } from "./disk-content.ts";
import type { SimRandom } from "./random.ts";

interface Replacement {
  readonly path: string;
  readonly bytes: Uint8Array;
}

/** Damage to one file. Offsets and sizes are in bytes. */
export type Damage =
  | Readonly<{ kind: "flipped bit"; offset: number; bit: number }>
  | Readonly<{ kind: "zeroed block"; offset: number; sizeBytes: number }>
  | Readonly<{ kind: "truncation"; sizeBytes: number }>
  | Readonly<{ kind: "loss" }>;

/**
 * Selects the calls of the simulated disk by their operation and path.
 *
 * @param operation "open" (also of `list` and `replace`), "read", "write", "sync", "truncate",
 *   "rename", "link", "mkdir" or "remove"
 */
type CallFilter = (operation: string, path: string) => boolean;

export class SimDisk implements Disk {
  /** Maximum total size of all files. */
  capacityBytes = Number.POSITIVE_INFINITY;
  /** Whether syncs and replacements of the file at this path fail. */
  failSyncs: (path: string) => boolean = () => false;
  /** Decides what `isLocked` returns for a path. */
  hasForeignLock: (path: string) => boolean | undefined = () => false;
  /**
   * A hook for which each call of the disk waits before it takes effect, so that a test can slow
   * the disk down.
   */
  pace: () => Promise<void> = () => Promise.resolve();

  readonly #random: SimRandom;
  readonly #files = new Map<string, DiskContent>();
  readonly #directories = new Set(["/"]);
  readonly #replacements = new Set<Replacement>();
  readonly #locked = new Set<string>();
  readonly #hangs = new Set<Readonly<{ blocks: CallFilter; released: Promise<void> }>>();
  readonly #identities = new WeakMap<DiskContent, number>();
  #identityCount = 0;
  #crashCount = 0;

  constructor(random: SimRandom) {
    this.#random = random;
  }

  async read(path: string, maxBytes = Infinity): Promise<Uint8Array | undefined> {
    await this.#access("read", path);
    const at = resolve("/", path);
    if (this.#directories.has(at)) throw diskError("read", path, errnoError("EISDIR"));
    const content = this.#files.get(at);
    if ((content?.sizeBytes ?? 0) > maxBytes) throw diskError("open", path, errnoError("EFBIG"));
    return content?.read(0, content.sizeBytes);
  }

  async list(path: string): Promise<readonly DiskEntry[] | undefined> {
    await this.#access("open", path);
    const at = resolve("/", path);
    if (this.#files.has(at)) throw diskError("open", path, errnoError("ENOTDIR"));
    if (!this.#directories.has(at)) return undefined;
    const entries = [
      ...entriesOf(this.#files.keys(), at, "file"),
      ...entriesOf(this.#directories, at, "directory"),
    ];
    return entries.sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** Returns the absolute path, because this disk has no symbolic links. */
  async realPath(path: string): Promise<string> {
    await this.#access("open", path);
    const at = resolve("/", path);
    if (this.#files.has(at) || this.#directories.has(at)) return at;
    throw diskError("open", path, errnoError("ENOENT"));
  }

  /** Replaces the content of a file atomically. Ignores `mode`: this disk has no permissions. */
  async replace(path: string, bytes: Uint8Array): Promise<void> {
    const replacement = { path: resolve("/", path), bytes: new Uint8Array(bytes) };
    this.#assertCanCreate(path);
    this.#replacements.add(replacement);
    await this.#access("open", path);
    this.#replacements.delete(replacement);
    this.#assertCanCreate(path);
    if (this.failSyncs(replacement.path)) throw diskError("open", path, errnoError("EIO"));
    // The old content exists until the new one is complete, so both need space.
    if (bytes.byteLength > this.unusedBytes) throw diskError("open", path, errnoError("ENOSPC"));
    this.#applyReplacement(replacement);
  }

  async overwrite(path: string, bytes: Uint8Array): Promise<void> {
    const file = await this.open(path);
    await file.write(0, bytes);
  }

  async append(path: string, bytes: Uint8Array): Promise<number> {
    const file = await this.open(path);
    await file.write(file.sizeBytes, bytes);
    return file.sizeBytes;
  }

  async rename(from: string, to: string): Promise<void> {
    await this.#access("rename", from);
    const [source, target] = [resolve("/", from), resolve("/", to)];
    if (!this.#files.has(source) && !this.#directories.has(source)) {
      throw diskError("rename", from, errnoError("ENOENT"));
    }
    this.#assertCanCreate(to);
    const isMoved = (path: string): boolean => `${path}/`.startsWith(`${source}/`);
    for (const [path, content] of [...this.#files].filter(([one]) => isMoved(one))) {
      this.#files.delete(path);
      this.#files.set(target + path.slice(source.length), content);
    }
    for (const path of [...this.#directories].filter(isMoved)) {
      this.#directories.delete(path);
      this.#directories.add(target + path.slice(source.length));
    }
  }

  async link(from: string, to: string): Promise<void> {
    await this.#access("link", from);
    const content = this.#files.get(resolve("/", from));
    if (content === undefined) throw diskError("link", from, errnoError("ENOENT"));
    if (this.#files.has(resolve("/", to))) throw diskError("link", from, errnoError("EEXIST"));
    this.#assertCanCreate(to);
    this.#files.set(resolve("/", to), content);
  }

  async isLocked(path: string): Promise<boolean | undefined> {
    await this.#access("open", path);
    return this.hasForeignLock(resolve("/", path));
  }

  async makeDirectory(path: string): Promise<void> {
    await this.#access("mkdir", path);
    for (let at = resolve("/", path); !this.#directories.has(at); at = dirname(at)) {
      if (this.#files.has(at)) throw diskError("mkdir", path, errnoError("ENOTDIR"));
      this.#directories.add(at);
    }
  }

  /** Each directory in `/mnt` stands for a device of its own. */
  async deviceOf(path: string): Promise<string> {
    return /^\/mnt\/[^/]+/.exec(path)?.[0] ?? "/";
  }

  async identityOf(path: string): Promise<string | undefined> {
    const content = this.#files.get(resolve("/", path));
    if (content === undefined) return undefined;
    if (!this.#identities.has(content)) this.#identities.set(content, ++this.#identityCount);
    return String(this.#identities.get(content));
  }

  async isOpenToOthers(): Promise<boolean> {
    return false;
  }

  async remove(path: string): Promise<void> {
    await this.#access("remove", path);
    const at = resolve("/", path);
    if (this.#directories.has(at)) throw diskError("remove", path, errnoError("EISDIR"));
    this.#files.delete(at);
  }

  async removeDirectory(path: string): Promise<void> {
    await this.#access("remove", path);
    const at = resolve("/", path);
    const isFull = [...this.#files.keys(), ...this.#directories].some(
      (other) => dirname(other) === at && other !== "/",
    );
    if (isFull) throw diskError("remove", path, errnoError("ENOTEMPTY"));
    this.#directories.delete(at);
  }

  async open(path: string, { isReadOnly = false }: OpenOptions = {}): Promise<DiskFile> {
    await this.#access("open", path);
    this.#assertCanCreate(path);
    const at = resolve("/", path);
    if (isReadOnly && !this.#files.has(at)) throw diskError("open", path, errnoError("ENOENT"));
    const content = this.#files.get(at) ?? new DiskContent();
    this.#files.set(at, content);
    const crashCount = this.#crashCount;
    return new SimDiskFile(this, path, content, () => this.#crashCount !== crashCount);
  }

  /** Locks a directory. This takes no simulated time, so that it does not change simulated runs. */
  async lock(directory: string): Promise<AsyncDisposable> {
    const at = resolve("/", directory);
    if (!this.#directories.has(at)) throw diskError("lock", directory, errnoError("ENOENT"));
    if (this.#locked.has(at)) {
      const detail = `the data directory ${directory} is in use by another process. Stop it, or set another data_dir`;
      throw new RollcallError("disk/failed", detail);
    }
    this.#locked.add(at);
    const crashCount = this.#crashCount;
    return {
      [Symbol.asyncDispose]: async () => {
        if (crashCount === this.#crashCount) this.#locked.delete(at);
      },
    };
  }

  /** Simulates a power loss and a restart. Open files and pending calls fail. */
  crash(): void {
    this.#crashCount += 1;
    this.#locked.clear();
    for (const content of this.#files.values()) content.crash(this.#random);
    for (const replacement of this.#replacements) {
      const hasDirectory = this.#directories.has(dirname(replacement.path));
      if (this.#random.chance(0.5) && hasDirectory) this.#applyReplacement(replacement);
    }
    this.#replacements.clear();
  }

  /**
   * Damages a file by inverting one bit.
   *
   * @throws {Error} if there is no such file
   */
  flipBit(path: string, offset: number, bit: number): void {
    const content = this.#files.get(resolve("/", path));
    if (content === undefined || offset >= content.sizeBytes) throw new Error("no such byte");
    content.flipBit(offset, bit);
  }

  /** Returns the sizes of all files below a directory, by path. Takes no time. */
  filesBelow(directory: string): Map<string, number> {
    const prefix = resolve("/", directory).replace(/\/?$/, "/");
    const files = [...this.#files].filter(([path]) => path.startsWith(prefix));
    return new Map(files.map(([path, { sizeBytes }]) => [path, sizeBytes]));
  }

  /** Returns the paths of all files and directories except `/`, sorted. Takes no time. */
  paths(): readonly string[] {
    return [...this.#files.keys(), ...this.#directories].filter((path) => path !== "/").toSorted();
  }

  /**
   * Removes a file, or a directory with all its content, like `rm -rf`. A process can still use the
   * files that it has opened before. Takes no time.
   */
  lose(path: string): void {
    const prefix = `${resolve("/", path)}/`;
    for (const one of this.paths()) {
      if (!`${one}/`.startsWith(prefix)) continue;
      this.#files.delete(one);
      this.#directories.delete(one);
    }
  }

  /**
   * Returns a copy of a file's content. Takes no time.
   *
   * @throws {Error} if there is no such file
   */
  peek(path: string): Uint8Array {
    const content = this.#contentOf(path);
    return content.read(0, content.sizeBytes);
  }

  /**
   * Damages a file, also an open one. A process can still use a lost file that it has opened
   * before, as on Linux.
   *
   * @throws {Error} if there is no such file
   */
  damage(path: string, damage: Damage): void {
    const content = this.#contentOf(path);
    switch (damage.kind) {
      case "flipped bit":
        return this.flipBit(path, damage.offset, damage.bit);
      case "zeroed block":
        return content.zero(damage.offset, damage.sizeBytes);
      case "truncation":
        return content.cutOff(damage.sizeBytes);
      case "loss":
        return this.lose(path);
    }
  }

  /**
   * Blocks new calls until disposed: all, or those that `blocks` selects. Then they take effect.
   */
  hang(blocks: CallFilter = () => true): Disposable {
    let release = (): void => {};
    const hang = { blocks, released: new Promise<void>((resolved) => (release = resolved)) };
    this.#hangs.add(hang);
    return {
      [Symbol.dispose]: () => {
        this.#hangs.delete(hang);
        release();
      },
    };
  }

  /** Resolves when a call may take effect. */
  delay(operation: string, path: string): Promise<void> {
    for (const { blocks, released } of this.#hangs) {
      if (blocks(operation, path)) return released.then(() => this.delay(operation, path));
    }
    return this.pace();
  }

  async freeBytes(): Promise<number> {
    return this.unusedBytes;
  }

  get unusedBytes(): number {
    if (this.capacityBytes === Infinity) return Infinity;
    let used = 0;
    for (const content of new Set(this.#files.values())) used += content.sizeBytes;
    return Math.max(0, this.capacityBytes - used);
  }

  #contentOf(path: string): DiskContent {
    const content = this.#files.get(resolve("/", path));
    if (content === undefined) throw new Error(`no such file: ${path}`);
    return content;
  }

  /** Waits for `delay`. The disk can crash meanwhile. */
  async #access(operation: string, path: string): Promise<void> {
    const crashCount = this.#crashCount;
    await this.delay(operation, path);
    if (crashCount !== this.#crashCount) throw diskError(operation, path, errnoError("EIO"));
  }

  #assertCanCreate(path: string): void {
    const at = resolve("/", path);
    if (this.#directories.has(at)) throw diskError("open", path, errnoError("EISDIR"));
    const parent = dirname(at);
    if (this.#directories.has(parent)) return;
    throw diskError("open", path, errnoError(this.#files.has(parent) ? "ENOTDIR" : "ENOENT"));
  }

  #applyReplacement({ path, bytes }: Replacement): void {
    const content = new DiskContent();
    content.write(0, bytes);
    content.sync();
    this.#files.set(path, content);
  }
}

class SimDiskFile implements DiskFile {
  readonly #disk: SimDisk;
  readonly #path: string;
  readonly #content: DiskContent;
  readonly #isInvalid: () => boolean;
  #isClosed = false;
  #syncFailure: Error | undefined;

  constructor(disk: SimDisk, path: string, content: DiskContent, isInvalid: () => boolean) {
    this.#disk = disk;
    this.#path = path;
    this.#content = content;
    this.#isInvalid = isInvalid;
  }

  get sizeBytes(): number {
    return this.#content.sizeBytes;
  }

  async read(offset: number, count: number, spare?: ArrayBufferLike): Promise<Uint8Array> {
    await this.#access("read");
    const bytes = this.#content.read(offset, count);
    if (spare === undefined || spare.byteLength < bytes.byteLength) return bytes;

    // The real disk overwrites that memory too, which exposes a caller that still uses it.
    const reused = new Uint8Array(spare, 0, bytes.byteLength);
    reused.set(bytes);
    return reused;
  }

  /**
   * Writes bytes at an offset. On a full disk, the part that fits is written before the call fails.
   */
  async write(offset: number, bytes: Uint8Array): Promise<void> {
    await this.#access("write");
    const growth = offset + bytes.byteLength - this.#content.sizeBytes;
    const missing = Math.max(0, growth - this.#disk.unusedBytes);
    const fitting = bytes.subarray(0, Math.max(0, bytes.byteLength - missing));
    if (fitting.byteLength > 0) this.#content.write(offset, fitting);
    if (missing > 0) throw diskError("write", this.#path, errnoError("ENOSPC"));
  }

  async truncate(sizeBytes: number): Promise<void> {
    await this.#access("truncate");
    this.#content.truncate(sizeBytes);
  }

  async sync(): Promise<void> {
    await this.#access("sync");
    if (this.#syncFailure === undefined && this.#disk.failSyncs(this.#path)) {
      this.#syncFailure = diskError("sync", this.#path, errnoError("EIO"));
      this.#content.failSync();
    }
    if (this.#syncFailure !== undefined) throw this.#syncFailure;
    this.#content.sync();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
  }

  async #access(operation: string): Promise<void> {
    await this.#disk.delay(operation, this.#path);
    if (this.#isInvalid()) throw diskError(operation, this.#path, errnoError("EIO"));
    if (this.#isClosed) throw diskError(operation, this.#path, errnoError("EBADF"));
  }
}

function* entriesOf(
  paths: Iterable<string>,
  directory: string,
  kind: "file" | "directory",
): Generator<DiskEntry> {
  for (const path of paths) {
    if (path === "/" || dirname(path) !== directory) continue;
    yield { name: path.slice(path.lastIndexOf("/") + 1), kind };
  }
}
