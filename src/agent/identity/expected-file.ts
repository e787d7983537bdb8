/**
 * Detects the loss of a file without which an agent would be more open. Such a file has an empty
 * one with its name in `<data_dir>/expected/`. Other programs ignore that directory.
 */
import { basename, dirname, join } from "node:path";
import { messageOf } from "../../errors/index.ts";
import type { Disk, Logger } from "../../platform/index.ts";

export const EXPECTED_DIRECTORY = "expected";

export class ExpectedFile {
  /** The path of the empty marker file. An operator deletes it to accept the loss. */
  readonly marker: string;
  readonly #disk: Disk;

  constructor(disk: Disk, dataDir: string, path: string) {
    this.#disk = disk;
    this.marker = join(dataDir, EXPECTED_DIRECTORY, basename(path));
  }

  /**
   * Whether the marker shows that the file has existed.
   *
   * @throws {RollcallError} `disk/failed`
   */
  async hasExisted(): Promise<boolean> {
    return (await this.#disk.read(this.marker)) !== undefined;
  }

  /**
   * Records that the file exists. A failure is only logged: an agent starts with a full disk too.
   */
  async record(logger: Logger): Promise<void> {
    try {
      if (await this.hasExisted()) return;
      await this.#disk.makeDirectory(dirname(this.marker));
      await this.#disk.replace(this.marker, new Uint8Array());
    } catch (error) {
      logger.warn("Could not write a file", { error: messageOf(error) });
    }
  }
}
