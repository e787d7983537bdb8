/** JSON files with known content, so that an unchanged file is not written again. */
import { hash } from "node:crypto";
import { SerialQueues, withChecksum, type Disk } from "../../platform/index.ts";

export class TrackedFiles {
  readonly #disk: Disk;
  readonly #digests = new Map<string, string>();
  /** The changes of each path. Two services change one file when a check moves between them. */
  readonly #changes = new SerialQueues();

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  /** Records the content of an existing file. */
  setContent(path: string, bytes: Uint8Array): void {
    this.#digests.set(path, digestOf(bytes));
  }

  /**
   * Replaces a file, unless it has this content already.
   *
   * @param method `overwrite` is much cheaper, but a power failure can damage the file, and the
   *   text must be at least as long as the previous one
   * @throws {RollcallError} `disk/failed`
   */
  write(path: string, text: string, method: "replace" | "overwrite" = "replace"): Promise<void> {
    return this.#changes.run(path, async () => {
      const bytes = withChecksum(text);
      const digest = digestOf(bytes);
      if (this.#digests.get(path) === digest) return;
      // After a failed change the content is unknown, but the file may exist.
      this.#digests.set(path, "");
      await this.#disk[method](path, bytes);
      this.#digests.set(path, digest);
    });
  }

  /**
   * Deletes a file, if it exists.
   *
   * @throws {RollcallError} `disk/failed`
   */
  remove(path: string): Promise<void> {
    return this.#changes.run(path, async () => {
      if (!this.#digests.has(path)) return;
      this.#digests.set(path, "");
      await this.#disk.remove(path);
      this.#digests.delete(path);
    });
  }
}

function digestOf(bytes: Uint8Array): string {
  return hash("md5", bytes, "base64");
}
