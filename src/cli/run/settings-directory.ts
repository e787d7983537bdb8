/**
 * Writes settings as files for `rollcall run -config-dir`. A manifest lists the files, so that
 * those of deleted keys are removed even after a restart, and no other file ever is.
 *
 * The files and folders of other settings wait in a store inside the directory, so a switch in
 * either direction only renames them, and works on a full disk.
 */
import { hash } from "node:crypto";
import { join, posix } from "node:path";
import { messageOf } from "../../errors/index.ts";
import { sameBytes } from "../../model/index.ts";
import { SerialQueue, type Platform } from "../../platform/index.ts";
import { RunError } from "../../run/index.ts";
import type { Settings } from "../../status/index.ts";
import { validateFileNames } from "../kv/sync/file-names.ts";

/** No setting can have this name, because settings exclude dot names. */
const MANIFEST = ".rollcall-run";
/** Spring, which reads whole trees, skips names with two dots, as Kubernetes uses them. */
const STORE = "..rollcall-run";
const DURABLE = { isDurable: true };
const PRIVATE_DIRECTORY = { mode: 0o700 };

type Manifest = Readonly<{ Instance: string; Files: readonly string[] }>;

/** A file, or a folder if it has no value. */
type Item = Readonly<{ name: string; value?: Uint8Array }>;

export class SettingsDirectory {
  readonly #platform: Platform;
  readonly #path: string;
  readonly #instanceId: string;
  readonly #jobs = new SerialQueue();

  constructor(platform: Platform, { path, instanceId }: { path: string; instanceId: string }) {
    this.#platform = platform;
    this.#path = path;
    this.#instanceId = instanceId;
  }

  /** Returns a problem if a name is not a path of its own inside the directory. */
  validate(names: Iterable<string>): string | undefined {
    const files = [...names].map((name) => ({ Key: name, name }));
    return validateFileNames(files, this.#platform.host.os)[0];
  }

  /**
   * Stores what these settings need, and deletes what only other settings needed. The app's files
   * stay as they are.
   *
   * @throws {RunError}
   */
  prepare(candidates: readonly Settings[]): Promise<void> {
    const { disk } = this.#platform;
    const distinct = new Map(candidates.map((settings) => [settings.version, settings]));
    const items = [...distinct.values()].flatMap((settings) => this.#itemsOf(settings));
    const store = join(this.#path, STORE);

    return this.#run(async () => {
      const needed = new Set(items.map((item) => this.#storePathOf(item)));
      for (const { name, kind } of (await disk.list(store)) ?? []) {
        const path = join(store, name);
        if (needed.has(path)) continue;
        await (kind === "directory" ? disk.removeDirectory(path) : disk.remove(path));
      }
      await this.#store(items);
    });
  }

  /**
   * Switches to these settings. That is not atomic, so the app must not be running.
   *
   * @throws {RunError}
   */
  write(settings: Settings): Promise<void> {
    const { disk } = this.#platform;
    const items = this.#itemsOf(settings);

    return this.#run(async (own) => {
      await this.#store(items);
      for (const name of own.filter((one) => !settings.values.has(one))) {
        await this.#retire(name);
        await this.#retireFolders(name);
      }
      for (const item of items) {
        if (await this.#isAt(join(this.#path, item.name), item)) continue;
        if (item.value !== undefined) await this.#retire(item.name);
        await disk.rename(this.#storePathOf(item), join(this.#path, item.name), DURABLE);
      }
    });
  }

  #run(job: (ownFiles: readonly string[]) => Promise<void>): Promise<void> {
    return this.#jobs.run(async () => {
      try {
        await job(await this.#readOwnFiles());
      } catch (error) {
        throw new RunError(`cannot write the settings to ${this.#path}: ${messageOf(error)}`);
      }
    });
  }

  /** Returns the manifest, the folders and the files, in the order in which they must appear. */
  #itemsOf({ values }: Settings): readonly Item[] {
    const manifest: Manifest = { Instance: this.#instanceId, Files: [...values.keys()] };
    const folders = new Set(manifest.Files.flatMap((name) => foldersOf(name).toReversed()));
    return [
      { name: MANIFEST, value: Buffer.from(JSON.stringify(manifest)) },
      ...[...folders].map((name) => ({ name })),
      ...[...values].map(([name, value]) => ({ name, value })),
    ];
  }

  async #store(items: readonly Item[]): Promise<void> {
    const { disk } = this.#platform;
    for (const item of items) {
      const path = this.#storePathOf(item);
      // A file of the present settings can have the name of a folder, and the other way round.
      const isInPlace = await this.#isAt(join(this.#path, item.name), item).catch(() => false);
      if (isInPlace || (await this.#isAt(path, item))) continue;

      await disk.makeDirectory(join(this.#path, STORE), PRIVATE_DIRECTORY);
      if (item.value === undefined) await disk.makeDirectory(path, PRIVATE_DIRECTORY);
      else await disk.replace(path, item.value, { mode: 0o600 });
    }
  }

  async #isAt(path: string, { value }: Item): Promise<boolean> {
    const { disk } = this.#platform;
    if (value === undefined) return (await disk.list(path)) !== undefined;
    const present = await disk.read(path);
    return present !== undefined && sameBytes(present, value);
  }

  /** Moves a file into the store. After a failed switch, the manifest can list a missing one. */
  async #retire(name: string): Promise<void> {
    const { disk } = this.#platform;
    const path = join(this.#path, name);
    const value = await disk.read(path).catch(() => undefined);
    if (value !== undefined) await disk.rename(path, this.#storePathOf({ name, value }), DURABLE);
  }

  /** Moves a file's empty folders into the store, because a later file may need their names. */
  async #retireFolders(file: string): Promise<void> {
    const { disk } = this.#platform;
    for (const name of foldersOf(file)) {
      const path = join(this.#path, name);
      if ((await disk.list(path).catch(() => undefined))?.length !== 0) return;
      await disk.removeDirectory(this.#storePathOf({ name }));
      await disk.rename(path, this.#storePathOf({ name }));
    }
  }

  #storePathOf({ name, value }: Item): string {
    const id = hash("sha256", JSON.stringify([name, value && hash("sha256", value)]));
    return join(this.#path, STORE, id.slice(0, 32));
  }

  /**
   * Refuses a directory with other content, because a key could overwrite the app's code there, and
   * that of another instance, which would get new settings outside its turn.
   */
  async #readOwnFiles(): Promise<readonly string[]> {
    const { disk } = this.#platform;
    const bytes = await disk.read(join(this.#path, MANIFEST));
    if (bytes === undefined) {
      const entries = (await disk.list(this.#path)) ?? [];
      // The manifest is missing for a moment during a switch.
      if (entries.some(({ name }) => name === STORE)) return [];
      if (entries.every(({ name }) => name.startsWith("."))) return [];
      throw new Error("it contains other files. Use an empty or new directory for -config-dir");
    }

    const { Instance, Files } = JSON.parse(Buffer.from(bytes).toString("utf8")) as Manifest;
    if (Instance !== this.#instanceId) {
      throw new Error(`it belongs to ${Instance}. Give each instance its own -config-dir`);
    }
    return Files.filter((name) => this.validate([name]) === undefined);
  }
}

/** Returns the folders above a file, innermost first. */
function foldersOf(name: string): readonly string[] {
  const folder = posix.dirname(name);
  return folder === "." ? [] : [folder, ...foldersOf(folder)];
}
