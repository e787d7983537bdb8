/**
 * Snapshots on disk, in the layout of hashicorp/raft's FileSnapshotStore, or in memory.
 *
 *     snapshots/<term>-<index>-<milliseconds>/state.bin   the state machine's data
 *     snapshots/<term>-<index>-<milliseconds>/meta.json   position, configuration, size and CRC-64
 *
 * `meta.json` is written last and atomically, and has a checksum of its own. A directory without it
 * is incomplete, or has lost it: it is deleted before the next snapshot is written. The two newest
 * snapshots are kept. Damaged ones move to `damaged/`.
 */
import { messageOf, RollcallError } from "../../errors/index.ts";
import {
  isUnreadable,
  readReplaceable,
  type Clock,
  type Disk,
  type DiskFile,
  type Logger,
} from "../../platform/index.ts";
import type { SnapshotSink, SnapshotStore, StoredSnapshot } from "../api.ts";
import { repairedTerm } from "../core/check-message.ts";
import { fromWireConfiguration, toWireConfiguration, votersOf } from "../core/configuration.ts";
import { Crc64 } from "./crc64.ts";
import { isMoreUpToDate } from "../core/entry.ts";
import type { SnapshotMeta } from "../core/raft-log.ts";
import { SLICE_BYTES, Slicer } from "./snapshot-stream.ts";
import { decodeCheckedJson, encodeCheckedJson } from "../wal/index.ts";
import { encodePeers, type SnapshotMetaJson } from "../wire/index.ts";

const RETAINED_SNAPSHOTS = 2;
const META_VERSION = 1;

interface MetaJson extends SnapshotMetaJson {
  /** The CRC-64 of the state, in base64. It is null until the snapshot is complete. */
  readonly CRC: string | null;
}

export interface SnapshotStoreOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The directory that contains `snapshots/`. */
  readonly directory: string;
}

interface SnapshotFile extends StoredSnapshot {
  readonly crc: string;
}

export async function openSnapshotStore(options: SnapshotStoreOptions): Promise<SnapshotStore> {
  const store = new FileSnapshotStore(options);
  await store.load();
  return store;
}

class FileSnapshotStore implements SnapshotStore {
  readonly #options: SnapshotStoreOptions;
  readonly #root: string;
  /** The snapshots on the disk, newest first. */
  #snapshots: SnapshotFile[] = [];
  readonly #inProgress = new Set<string>();
  readonly #incomplete: string[] = [];

  constructor(options: SnapshotStoreOptions) {
    this.#options = options;
    this.#root = `${options.directory}/snapshots`;
  }

  get newest(): StoredSnapshot | undefined {
    return this.#snapshots[0];
  }

  get all(): readonly StoredSnapshot[] {
    return [...this.#snapshots];
  }

  async load(): Promise<void> {
    const { disk } = this.#options;
    await disk.makeDirectory(this.#root);
    for (const { name, kind } of (await disk.list(this.#root)) ?? []) {
      if (kind !== "directory") continue;
      const meta = await readReplaceable(disk, `${this.#root}/${name}/meta.json`);
      const snapshot = meta === undefined ? "incomplete" : parseMeta(name, meta);
      if (snapshot === "incomplete") this.#incomplete.push(name);
      else if (snapshot === "damaged") await this.#setDamagedAside(name, "meta.json");
      else this.#snapshots.push(snapshot);
    }
    this.#snapshots.sort(newestFirst);
  }

  async create(meta: SnapshotMeta): Promise<SnapshotSink> {
    const { disk, clock } = this.#options;
    for (const id of this.#incomplete.splice(0)) await this.#delete(id);
    let at = Math.floor(clock.wallMs());
    const taken = new Set([...this.#inProgress, ...this.#snapshots.map(({ id }) => id)]);
    while (taken.has(idOf(meta, at))) at += 1;
    const id = idOf(meta, at);
    const directory = `${this.#root}/${id}`;
    this.#inProgress.add(id);
    try {
      await disk.makeDirectory(directory);
      return this.#sink({ ...meta, id, sizeBytes: 0 }, await disk.open(`${directory}/state.bin`));
    } catch (error) {
      this.#inProgress.delete(id);
      throw error;
    }
  }

  async remove({ id }: StoredSnapshot): Promise<void> {
    this.#snapshots = this.#snapshots.filter((stored) => stored.id !== id);
    await this.#delete(id);
  }

  async removeBefore(index: number): Promise<void> {
    const { disk } = this.#options;
    this.#snapshots = this.#snapshots.filter((stored) => stored.index >= index);
    for (const { name, kind } of (await disk.list(this.#root)) ?? []) {
      if (kind !== "directory" || this.#find(name) !== undefined) continue;
      if (!this.#inProgress.has(name)) await this.#deleteOrThrow(name);
      else if (Number(name.split("-")[1]) < index) {
        throw new RollcallError("disk/failed", `snapshot ${name} is still being written`);
      }
    }
  }

  async setAside({ id }: Pick<StoredSnapshot, "id">): Promise<void> {
    const { disk, logger, directory } = this.#options;
    this.#snapshots = this.#snapshots.filter((stored) => stored.id !== id);
    const from = `${this.#root}/${id}`;
    const to = damagedDirectoryOf(directory);
    try {
      await disk.makeDirectory(to);
      const meta = await readReplaceable(disk, `${from}/meta.json`);
      if (await this.#hasState(id)) await disk.rename(`${from}/state.bin`, `${to}/${id}.state.bin`);
      // An unreadable file is returned as empty. Its content may become readable again, so it is
      // moved instead of copied.
      if (meta?.length === 0) await disk.rename(`${from}/meta.json`, `${to}/${id}.meta.json`);
      else if (meta !== undefined) await disk.replace(`${to}/${id}.meta.json`, meta);
    } catch (error) {
      logger.warn("failed to keep a snapshot's files", { id, error: messageOf(error) });
    }
    // Remove meta.json explicitly, because a removal is durable, and a renaming is not.
    await disk.remove(`${from}/meta.json`);
    await this.#delete(id);
  }

  async verify({ id }: StoredSnapshot): Promise<boolean> {
    const stored = this.#find(id);
    if (stored === undefined) return false;
    const file = await this.#findDamagedFile(stored).catch((error: unknown) => {
      if (this.#find(id) !== undefined) throw error;
    });
    // A newer snapshot can have replaced this one during the check.
    if (this.#find(id) === undefined) return false;
    if (file !== undefined) await this.#setDamagedAside(id, file);
    return file === undefined;
  }

  async *read({ id }: StoredSnapshot): AsyncGenerator<Uint8Array, void> {
    const stored = this.#find(id);
    if (stored === undefined) throw new RollcallError("disk/failed", `no snapshot ${id}`);
    if (yield* this.#readState(stored)) return;
    throw new RollcallError("disk/failed", `snapshot ${id} is corrupt`);
  }

  /**
   * Omits the last slice unless the checksum matches, so that no receiver completes a damaged
   * snapshot.
   *
   * @returns whether it matches
   */
  async *#readState(stored: SnapshotFile): AsyncGenerator<Uint8Array, boolean> {
    await using file = await this.#options.disk.open(`${this.#root}/${stored.id}/state.bin`);
    const crc = new Crc64();
    let last: Uint8Array | undefined;
    for (let at = 0; at < stored.sizeBytes; at += last.byteLength) {
      if (last !== undefined) yield last;
      try {
        last = await file.read(at, Math.min(SLICE_BYTES, stored.sizeBytes - at));
      } catch (error) {
        if (isUnreadable(error)) return false;
        throw error;
      }
      if (last.byteLength === 0) return false;
      crc.update(last);
    }
    if (Buffer.from(crc.digest()).toString("base64") !== stored.crc) return false;
    if (last !== undefined) yield last;
    return true;
  }

  async #findDamagedFile(stored: SnapshotFile): Promise<string | undefined> {
    const meta = await readReplaceable(this.#options.disk, `${this.#root}/${stored.id}/meta.json`);
    if (meta === undefined || typeof parseMeta(stored.id, meta) === "string") return "meta.json";
    if (!(await this.#hasState(stored.id))) return "state.bin";
    for (const slices = this.#readState(stored); ;) {
      const { done, value } = await slices.next();
      if (done === true) return value ? undefined : "state.bin";
    }
  }

  async #hasState(id: string): Promise<boolean> {
    const files = (await this.#options.disk.list(`${this.#root}/${id}`)) ?? [];
    return files.some(({ name }) => name === "state.bin");
  }

  #find(id: string): SnapshotFile | undefined {
    return this.#snapshots.find((stored) => stored.id === id);
  }

  /**
   * Logs a corrupt snapshot, and moves it to `raft/damaged`. If the move fails, the next start
   * finds the damage again.
   */
  async #setDamagedAside(id: string, file: string): Promise<void> {
    const { logger } = this.#options;
    logger.error("a snapshot is corrupt; moving it to raft/damaged", { id, file });
    await this.setAside({ id }).catch((error: unknown) => {
      logger.warn("failed to move a snapshot", { id, error: messageOf(error) });
    });
  }

  #sink(created: StoredSnapshot, file: DiskFile): SnapshotSink {
    const crc = new Crc64();
    const slicer = new Slicer();
    let sizeBytes = 0;
    const store = async (slices: readonly Uint8Array[]): Promise<void> => {
      for (const slice of slices) {
        crc.update(slice);
        await file.write(sizeBytes, slice);
        sizeBytes += slice.byteLength;
      }
    };

    let isFlushed = false;
    const flush = async (): Promise<void> => {
      await store(slicer.flush());
      await file.sync();
      await file[Symbol.asyncDispose]();
      isFlushed = true;
    };

    return {
      write: (bytes) => store(slicer.push(bytes)),
      flush,
      commit: async () => {
        if (!isFlushed) await flush();
        const text = Buffer.from(crc.digest()).toString("base64");
        const stored = { ...created, sizeBytes, crc: text };
        await this.#options.disk.replace(
          `${this.#root}/${created.id}/meta.json`,
          encodeCheckedJson(metaJson(stored)),
        );
        this.#inProgress.delete(created.id);
        await this.#retain(stored);
        return stored;
      },
      abort: async () => {
        this.#inProgress.delete(created.id);
        await file[Symbol.asyncDispose]();
        await this.#delete(created.id);
      },
    };
  }

  async #retain(snapshot: SnapshotFile): Promise<void> {
    this.#snapshots.push(snapshot);
    this.#snapshots.sort(newestFirst);
    for (const { id } of this.#snapshots.splice(RETAINED_SNAPSHOTS)) await this.#delete(id);
  }

  /**
   * Deletes the files of an old snapshot. A failure is only logged, because the next start tries
   * again.
   */
  async #delete(id: string): Promise<void> {
    try {
      await this.#deleteOrThrow(id);
    } catch (error) {
      this.#options.logger.warn("failed to delete an old snapshot", {
        id,
        error: messageOf(error),
      });
    }
  }

  async #deleteOrThrow(id: string): Promise<void> {
    const { disk } = this.#options;
    const directory = `${this.#root}/${id}`;
    await disk.remove(`${directory}/meta.json`);
    await disk.remove(`${directory}/state.bin`);
    for (const { name } of (await disk.list(directory)) ?? []) {
      if (name.endsWith(".tmp")) await disk.remove(`${directory}/${name}`);
    }
    await disk.removeDirectory(directory);
  }
}

/**
 * Parses the `meta.json` of a snapshot. Consul writes no checksum for this file, but the name of
 * the directory confirms the term and the index.
 */
function parseMeta(name: string, bytes: Uint8Array): SnapshotFile | "incomplete" | "damaged" {
  const meta = decodeCheckedJson(bytes, () => true) as MetaJson | undefined;
  if (meta?.CRC === null) return "incomplete";
  if (meta === undefined || !name.startsWith(`${meta.Term}-${meta.Index}-`)) return "damaged";
  const counts = [meta.Index, meta.Term, meta.ConfigurationIndex, meta.Size];
  if (!counts.every((count) => Number.isSafeInteger(count) && count >= 0)) return "damaged";
  try {
    return {
      id: name,
      index: meta.Index,
      term: meta.Term,
      configuration: fromWireConfiguration(meta.Configuration),
      configurationIndex: meta.ConfigurationIndex,
      sizeBytes: meta.Size,
      crc: meta.CRC,
    };
  } catch {
    return "damaged";
  }
}

function idOf({ term, index }: SnapshotMeta, atMs: number): string {
  return `${term}-${index}-${atMs}`;
}

function newestFirst(a: SnapshotFile, b: SnapshotFile): number {
  const byPosition = repairedTerm(b.term) - repairedTerm(a.term) || b.index - a.index;
  // A snapshot with a repaired term replaces the one with the exhausted term.
  return byPosition || a.term - b.term || (a.id < b.id ? 1 : -1);
}

function metaJson(snapshot: SnapshotFile): MetaJson {
  const { id, index, term, configuration, configurationIndex, sizeBytes, crc } = snapshot;
  const voters = votersOf(configuration).map(({ address }) => address);
  return {
    Version: META_VERSION,
    ID: id,
    Index: index,
    Term: term,
    Peers: Buffer.from(encodePeers(voters)).toString("base64"),
    Configuration: toWireConfiguration(configuration),
    ConfigurationIndex: configurationIndex,
    Size: sizeBytes,
    CRC: crc,
  };
}

interface MemorySnapshot {
  readonly snapshot: StoredSnapshot;
  readonly slices: readonly Uint8Array[];
}

export function memorySnapshotStore(): SnapshotStore {
  return new MemorySnapshotStore();
}

/**
 * A snapshot store in memory. It keeps only the newest snapshot, but reads of an older one can
 * still finish.
 */
class MemorySnapshotStore implements SnapshotStore {
  #snapshot: MemorySnapshot | undefined;
  #created = 0;

  get newest(): StoredSnapshot | undefined {
    return this.#snapshot?.snapshot;
  }

  get all(): readonly StoredSnapshot[] {
    return this.newest === undefined ? [] : [this.newest];
  }

  async create(meta: SnapshotMeta): Promise<SnapshotSink> {
    this.#created += 1;
    const id = `${meta.term}-${meta.index}-${this.#created}`;
    const slices: Uint8Array[] = [];
    const slicer = new Slicer();
    let sizeBytes = 0;
    return {
      write: async (bytes) => {
        sizeBytes += bytes.byteLength;
        slices.push(...slicer.push(bytes));
      },
      flush: async () => {},
      commit: async () => {
        slices.push(...slicer.flush());
        const snapshot = { ...meta, id, sizeBytes };
        if (this.newest === undefined || !isMoreUpToDate(this.newest, snapshot)) {
          this.#snapshot = { snapshot, slices };
        }
        return snapshot;
      },
      abort: async () => {},
    };
  }

  async remove({ id }: StoredSnapshot): Promise<void> {
    if (this.newest?.id === id) this.#snapshot = undefined;
  }

  async removeBefore(index: number): Promise<void> {
    if ((this.newest?.index ?? index) < index) this.#snapshot = undefined;
  }

  setAside(snapshot: StoredSnapshot): Promise<void> {
    return this.remove(snapshot);
  }

  async verify({ id }: StoredSnapshot): Promise<boolean> {
    return this.newest?.id === id;
  }

  read({ id }: StoredSnapshot): AsyncIterable<Uint8Array> {
    const { snapshot, slices } = this.#snapshot ?? {};
    return readSlices(snapshot?.id === id ? slices : undefined, id);
  }
}

async function* readSlices(
  slices: readonly Uint8Array[] | undefined,
  id: string,
): AsyncGenerator<Uint8Array, void> {
  if (slices === undefined) throw new RollcallError("disk/failed", `no snapshot ${id}`);
  yield* slices;
}

/** Returns the directory of the files that a repair has set aside. */
export const damagedDirectoryOf = (directory: string): string => `${directory}/damaged`;
