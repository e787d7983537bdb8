/**
 * A copy-on-write view of another disk. Changed files are kept in memory. It allows to inspect a
 * data directory with code that would repair it, without modifying it.
 */
import { RollcallError } from "../errors/index.ts";
import type { Disk, DiskEntry, DiskFile } from "./platform.ts";

export function overlayDisk(base: Disk): Disk {
  return new OverlayDisk(base);
}

/** The new content of a file. */
type Change = Uint8Array | "deleted";

class OverlayDisk implements Disk {
  readonly #base: Disk;
  readonly #changes = new Map<string, Change>();
  readonly #directories = new Map<string, "created" | "deleted">();

  constructor(base: Disk) {
    this.#base = base;
  }

  async read(path: string, maxBytes?: number): Promise<Uint8Array | undefined> {
    const change = this.#changes.get(path);
    if (change === undefined) return this.#base.read(path, maxBytes);
    return change === "deleted" ? undefined : Uint8Array.from(change);
  }

  async list(path: string): Promise<readonly DiskEntry[] | undefined> {
    const baseEntries = await this.#base.list(path);
    const state = this.#directories.get(path);
    if (state === "deleted" || (baseEntries === undefined && state === undefined)) return undefined;
    const entries = new Map((baseEntries ?? []).map((entry) => [entry.name, entry]));
    const put = (child: string, entry: Omit<DiskEntry, "name"> | undefined): void => {
      const [directory, name] = splitPath(child);
      if (directory !== path) return;
      if (entry === undefined) entries.delete(name);
      else entries.set(name, { ...entry, name });
    };
    for (const [child, change] of this.#changes) {
      put(child, change === "deleted" ? undefined : { kind: "file" });
    }
    for (const [child, made] of this.#directories) {
      put(child, made === "deleted" ? undefined : { kind: "directory" });
    }
    return [...entries.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  async replace(path: string, bytes: Uint8Array): Promise<void> {
    this.#changes.set(path, Uint8Array.from(bytes));
  }

  async overwrite(path: string, bytes: Uint8Array): Promise<void> {
    const rest = ((await this.read(path)) ?? EMPTY).subarray(bytes.byteLength);
    await this.replace(path, Buffer.concat([bytes, rest]));
  }

  async append(path: string, bytes: Uint8Array): Promise<number> {
    const content = Buffer.concat([(await this.read(path)) ?? EMPTY, bytes]);
    await this.replace(path, content);
    return content.byteLength;
  }

  async rename(from: string, to: string): Promise<void> {
    await this.link(from, to);
    await this.remove(from);
  }

  async link(from: string, to: string): Promise<void> {
    const content = await this.read(from);
    if (content === undefined) {
      throw new RollcallError("disk/failed", `open ${from}: no such file or directory`);
    }
    await this.replace(to, content);
  }

  isLocked(path: string): Promise<boolean | undefined> {
    return this.#base.isLocked(path);
  }

  async makeDirectory(path: string): Promise<void> {
    for (let at = path; at !== "" && at !== "/"; at = splitPath(at)[0]) {
      if ((await this.list(at)) !== undefined) return;
      this.#directories.set(at, "created");
    }
  }

  /** Resolves only the paths that exist on the base disk. */
  realPath(path: string): Promise<string> {
    return this.#base.realPath(path);
  }

  deviceOf(path: string): Promise<string> {
    return this.#base.deviceOf(path);
  }

  identityOf(path: string): Promise<string | undefined> {
    return this.#base.identityOf(path);
  }

  isOpenToOthers(directory: string): Promise<boolean> {
    return this.#base.isOpenToOthers(directory);
  }

  async remove(path: string): Promise<void> {
    this.#changes.set(path, "deleted");
  }

  async removeDirectory(path: string): Promise<void> {
    this.#directories.set(path, "deleted");
  }

  lock(): Promise<AsyncDisposable> {
    return Promise.resolve({ [Symbol.asyncDispose]: () => Promise.resolve() });
  }

  freeBytes(directory: string): Promise<number> {
    return this.#base.freeBytes(directory);
  }

  async open(path: string): Promise<DiskFile> {
    const change = this.#changes.get(path);
    const [directory, name] = splitPath(path);
    const isInBase =
      change === undefined &&
      (await this.#base.list(directory))?.some((entry) => entry.name === name) === true;
    const save = (bytes: Uint8Array): void => void this.#changes.set(path, bytes);
    if (isInBase) return new OverlayFile(await this.#base.open(path), EMPTY, save);
    const bytes = change === undefined || change === "deleted" ? EMPTY : change;
    save(bytes);
    return new OverlayFile(undefined, bytes, save);
  }
}

const EMPTY = new Uint8Array(0);

class OverlayFile implements DiskFile {
  /** The file of the base disk; undefined after the first change copied it to `#bytes`. */
  #unchanged: DiskFile | undefined;
  readonly #opened: DiskFile | undefined;
  #bytes: Uint8Array;
  readonly #save: (bytes: Uint8Array) => void;

  constructor(file: DiskFile | undefined, bytes: Uint8Array, save: (bytes: Uint8Array) => void) {
    this.#unchanged = file;
    this.#opened = file;
    this.#bytes = bytes;
    this.#save = save;
  }

  get sizeBytes(): number {
    return this.#unchanged?.sizeBytes ?? this.#bytes.byteLength;
  }

  async read(offset: number, count: number, spare?: ArrayBufferLike): Promise<Uint8Array> {
    if (this.#unchanged !== undefined) return this.#unchanged.read(offset, count, spare);
    return this.#bytes.slice(offset, offset + count);
  }

  async write(offset: number, bytes: Uint8Array): Promise<void> {
    await this.#resize(Math.max(this.sizeBytes, offset + bytes.byteLength));
    this.#bytes.set(bytes, offset);
  }

  truncate(sizeBytes: number): Promise<void> {
    return this.#resize(sizeBytes);
  }

  sync(): Promise<void> {
    return Promise.resolve();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#opened?.[Symbol.asyncDispose]();
  }

  async #resize(sizeBytes: number): Promise<void> {
    const old =
      this.#unchanged === undefined
        ? this.#bytes
        : await this.#unchanged.read(0, this.#unchanged.sizeBytes);
    this.#unchanged = undefined;
    const bytes = new Uint8Array(sizeBytes);
    bytes.set(old.subarray(0, sizeBytes));
    this.#bytes = bytes;
    this.#save(bytes);
  }
}

/**
 * Splits a path into its directory and its file name.
 *
 * @throws {RollcallError} `disk/failed` for a path that ends with a slash
 */
function splitPath(path: string): readonly [directory: string, name: string] {
  const slash = Math.max(path.lastIndexOf("/"), path.lastIndexOf("\\"));
  if (slash < 0) return [".", path];
  const name = path.slice(slash + 1);
  if (name === "") throw new RollcallError("disk/failed", `open ${path}: is a directory`);
  return [path.slice(0, slash) || "/", name];
}
