/**
 * The file `manifest`: which segments the log has, and how long the last one is. Without it, a lost
 * or truncated file would look like entries that were never written. It is replaced before an entry
 * outside of its bounds is acknowledged: about once a megabyte.
 *
 * It also has a copy of term and vote, so that the loss of either this file or `hard-state` loses
 * nothing.
 */
import { RollcallError } from "../../errors/index.ts";
import { readReplaceable, type Disk, type Logger } from "../../platform/index.ts";
import { decodeCheckedJson, encodeCheckedJson } from "./checked-json.ts";
import { NO_HARD_STATE, readHardState, writeHardState } from "./hard-state.ts";
import { parseSegmentName } from "./segment-format.ts";
import type { HardState } from "./wal.ts";

export interface Extent {
  /** File names, in order. The first ones may have been deleted since, after a snapshot. */
  readonly segments: readonly string[];
  /**
   * The number of bytes of the last segment that are written or preallocated. So its file has at
   * least this size, and these bytes contain no sector of zeros.
   */
  readonly filledBytes: number;
}

interface Content extends Extent {
  readonly hardState: HardState;
}

interface ManifestOptions {
  readonly disk: Disk;
  readonly directory: string;
  readonly logger: Logger;
}

const NAME = "manifest";

/**
 * The files `manifest` and `hard-state`. The caller must not start a write before the previous one
 * has ended.
 */
export class Manifest {
  readonly #options: ManifestOptions;
  #content: Content;

  private constructor(options: ManifestOptions, content: Content) {
    this.#options = options;
    this.#content = content;
  }

  /**
   * Reads both files, and rewrites them if they differ.
   *
   * @throws {RollcallError} `disk/failed` if the log is not new and neither file is readable,
   *   because the server could then vote twice
   */
  static async open(options: ManifestOptions): Promise<Manifest> {
    const { disk, directory, logger } = options;
    const bytes = await readReplaceable(disk, `${directory}/${NAME}`);
    const stored = decodeCheckedJson(bytes) as Content | undefined;
    const own = await readHardState(disk, directory);
    const copy = stored?.hardState;
    const hardState = newerOf(own, copy);
    if (hardState === undefined && !(await isNew(options))) {
      throw new RollcallError(
        "disk/failed",
        `open ${directory}: term and vote are missing or corrupt. If other servers have the data, ` +
          "start this one with an empty data directory. Otherwise restore a backup",
      );
    }
    const content = {
      segments: [],
      filledBytes: 0,
      ...stored,
      hardState: hardState ?? NO_HARD_STATE,
    };
    const manifest = new Manifest(options, content);
    if (own !== undefined && own.term === copy?.term && own.vote === copy.vote) return manifest;
    if (own === undefined ? stored !== undefined : stored === undefined && bytes !== undefined) {
      const file = own === undefined ? "hard-state" : NAME;
      logger.error("a log file is missing or corrupt; rewriting it", { file });
    }
    await manifest.saveHardState(manifest.hardState).catch((error: unknown) => {
      // A server with a full disk must start. Its next vote writes both files.
      if (hardState === undefined) throw error;
    });
    return manifest;
  }

  get extent(): Extent {
    return this.#content;
  }

  get hardState(): HardState {
    return this.#content.hardState;
  }

  saveExtent(extent: Extent): Promise<void> {
    return this.#save({ ...this.#content, ...extent });
  }

  async saveHardState(hardState: HardState): Promise<void> {
    const { disk, directory } = this.#options;
    const content = { ...this.#content, hardState };
    const writes = [writeHardState(disk, directory, hardState), this.#write(content)];
    // Wait for both writes even if one fails, because a retry must not overtake a write of this
    // attempt.
    await Promise.allSettled(writes);
    await Promise.all(writes);
    this.#content = content;
  }

  async #save(content: Content): Promise<void> {
    await this.#write(content);
    this.#content = content;
  }

  async #write(content: Content): Promise<void> {
    const { disk, directory } = this.#options;
    await disk.replace(`${directory}/${NAME}`, encodeCheckedJson(content));
  }
}

/**
 * Returns the newer of two copies of the term and the vote. They can differ, because a crash can
 * leave the new value in only one of the files.
 */
function newerOf(a: HardState | undefined, b: HardState | undefined): HardState | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  return b.term > a.term || (b.term === a.term && a.vote === "") ? b : a;
}

async function isNew({ disk, directory }: ManifestOptions): Promise<boolean> {
  const files = (await disk.list(directory)) ?? [];
  return !files.some(
    ({ name }) => name === NAME || name === "hard-state" || parseSegmentName(name) !== undefined,
  );
}
