/**
 * Writes settings as files for `rollcall run -config-dir`. A manifest lists the files, so that
 * those of deleted keys are removed even after a restart, and no other file ever is.
 */
import { dirname, join, posix } from "node:path";
import { messageOf } from "../../errors/index.ts";
import { sameBytes } from "../../model/index.ts";
import type { Platform } from "../../platform/index.ts";
import { RunError } from "../../run/index.ts";
import type { Settings } from "../../status/index.ts";
import { validateFileNames } from "../kv/sync/file-names.ts";

/** No setting can have this name, because settings exclude dot names. */
const MANIFEST = ".rollcall-run";
const PRIVATE_DIRECTORY = { mode: 0o700 };

type Manifest = Readonly<{ Instance: string; Files: readonly string[] }>;

export class SettingsDirectory {
  readonly #platform: Platform;
  readonly #path: string;
  readonly #instanceId: string;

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
   * Replaces the files that differ, so that an app can restart or roll back on a full disk. That is
   * not atomic, so the app must not be running.
   *
   * @throws {RunError}
   */
  async write({ values }: Settings): Promise<void> {
    try {
      const own = await this.#readOwnFiles();
      for (const name of own.filter((one) => !values.has(one))) await this.#remove(name);

      const names = [...values.keys()];
      await this.#writeManifest(names);
      for (const [name, value] of values) {
        await this.#writeFile(name, value).catch(async (error: unknown) => {
          // A path that can't be written may not be removable either, which would block a restore.
          const failedAt = names.indexOf(name);
          await this.#writeManifest(names.filter((one, at) => at < failedAt || own.includes(one)));
          throw error;
        });
      }
    } catch (error) {
      throw new RunError(`cannot write the settings to ${this.#path}: ${messageOf(error)}`);
    }
  }

  #writeManifest(Files: readonly string[]): Promise<void> {
    const manifest: Manifest = { Instance: this.#instanceId, Files };
    return this.#writeFile(MANIFEST, Buffer.from(JSON.stringify(manifest)));
  }

  async #writeFile(name: string, value: Uint8Array): Promise<void> {
    const { disk } = this.#platform;
    const path = join(this.#path, name);
    const present = await disk.read(path);
    if (present !== undefined && sameBytes(present, value)) return;

    await disk.makeDirectory(dirname(path), PRIVATE_DIRECTORY);
    await disk.replace(path, value, { mode: 0o600 });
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
      if (entries.every(({ name }) => name.startsWith("."))) return [];
      throw new Error("it contains other files. Use an empty or new directory for -config-dir");
    }

    const { Instance, Files } = JSON.parse(Buffer.from(bytes).toString("utf8")) as Manifest;
    if (Instance !== this.#instanceId) {
      throw new Error(`it belongs to ${Instance}. Give each instance its own -config-dir`);
    }
    return Files.filter((name) => this.validate([name]) === undefined);
  }

  /** Also removes the folders that become empty, because a later file may need their names. */
  async #remove(name: string): Promise<void> {
    const { disk } = this.#platform;
    await disk.remove(join(this.#path, name));

    for (let folder = posix.dirname(name); folder !== "."; folder = posix.dirname(folder)) {
      const path = join(this.#path, folder);
      if ((await disk.list(path))?.length === 0) await disk.removeDirectory(path);
    }
  }
}
