/**
 * Keeps the files in the directory `history` equal to the segments of the journals, with one disk
 * call at a time. After a failure, the segments stay in memory until the next attempt. The code of
 * Raft's write-ahead log is not reused here, because it retries forever and must never lose an
 * entry.
 */
import { join } from "node:path";
import { messageOf, RollcallError } from "../../errors/index.ts";
import {
  KeyedQueue,
  withoutDiskDeadlines,
  type Disk,
  type Logger,
  type Meter,
  type Platform,
} from "../../platform/index.ts";
import { decodeEntries } from "./journal-format.ts";
import type { Journal, Segment } from "./journal.ts";

/**
 * The free space that the disk must keep. Below it, the files of the history are deleted, because
 * the Raft log needs the space more.
 */
const FREE_BYTES_MIN = 64 * 1024 * 1024;
const FILE_NAME = /^([a-z]+)-(\d{16})-(\d+)-(\d+)\.journal$/;
/** Matches the temporary file that a crash leaves while a segment's file is replaced. */
const TEMPORARY_NAME = /\.journal\..*\.tmp$/;

const fileNameOf = (journal: string, { offset, afterIndex, startMs }: Segment): string =>
  `${journal}-${String(offset).padStart(16, "0")}-${afterIndex}-${startMs}.journal`;

interface JournalFilesOptions {
  readonly platform: Pick<Platform, "clock" | "disk">;
  readonly logger: Logger;
  readonly meter: Meter;
  readonly dataDir: string;
  readonly journals: readonly Journal[];
  /**
   * Whether the history is stored on disk. If false (`history.retention` is 0), no files are
   * written, and existing files are deleted.
   */
  readonly isDurable: boolean;
}

export class JournalFiles implements Disposable {
  readonly #options: JournalFilesOptions;
  /**
   * A disk whose calls never time out. A write that timed out could still finish after an operator
   * has purged (deleted) the history, and so put a deleted value back on the disk.
   */
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #jobs = new KeyedQueue<boolean>();
  /**
   * The names of all journal files that may exist. Undefined until the directory has been listed.
   */
  #names: Set<string> | undefined;
  #hasFailed = false;
  #isClosed = false;

  constructor(options: JournalFilesOptions) {
    this.#options = options;
    this.#disk = withoutDiskDeadlines(options.platform).disk;
    this.#directory = join(options.dataDir, "history");
  }

  /**
   * Finds the files of a journal, and returns them as segments, with the Raft index of the last
   * readable entry. Returns undefined if no file has a readable entry.
   */
  async load(journal: string) {
    const segments: Segment[] = [];
    for (const name of await this.#list().catch((error: unknown) => this.#fail(error) ?? [])) {
      const [, of, ...numbers] = FILE_NAME.exec(name) ?? [];
      const [offset = 0, afterIndex = 0, startMs = 0] = numbers.map(Number);
      if (of !== journal) continue;
      const previous = segments.at(-1);
      // Each file name contains an offset: about the number of bytes that the journal had written
      // before that file. So the difference of two successive offsets estimates a file's size
      // without reading it. The estimate is too high if the file was later rewritten with less
      // data. That is harmless, because `shrink` reads the real sizes before it deletes anything.
      if (previous !== undefined) previous.sizeBytes = offset - previous.offset;
      segments.push({
        offset,
        afterIndex,
        startMs,
        sizeBytes: 0,
        bytes: undefined,
        writtenBytes: 0,
        usage: undefined,
      });
    }
    for (const segment of segments.toReversed()) {
      const file = await this.read(journal, segment);
      segment.sizeBytes ||= file.length;
      const lastIndex = decodeEntries(file).at(-1)?.index;
      if (lastIndex !== undefined) return { segments, lastIndex };
    }
    return undefined;
  }

  /** Reads the file of a segment. Returns an empty array if the file is missing or unreadable. */
  async read(journal: string, segment: Segment): Promise<Uint8Array> {
    const reading = this.readOrThrow(journal, segment);
    return (await reading.catch((error: unknown) => this.#fail(error))) ?? new Uint8Array();
  }

  /** Reads the file of a segment. Returns undefined if the file is missing. */
  readOrThrow(journal: string, segment: Segment): Promise<Uint8Array | undefined> {
    return this.#options.platform.disk.read(this.#pathOf(journal, segment));
  }

  /**
   * Deletes the files of deleted segments, and writes new data. Never rejects, but waits as long as
   * the disk hangs.
   *
   * @returns whether the files of all deleted segments are gone
   */
  sync(): Promise<boolean> {
    return this.#jobs.run("", async () => {
      const { dataDir, journals, isDurable } = this.#options;
      let isSwept = false;
      try {
        const isFull = isDurable && (await this.#disk.freeBytes(dataDir)) < FREE_BYTES_MIN;
        if (isFull) for (const journal of journals) keepInMemory(journal);
        await this.#sweep(isDurable && !isFull ? journals : []);
        isSwept = true;
        if (isFull) throw new Error("the disk has less than 64 MiB free");
        if (isDurable) for (const journal of journals) await this.#write(journal);
        this.#hasFailed = false;
      } catch (error) {
        this.#fail(error);
      }
      return isSwept;
    });
  }

  /**
   * Does the same as `sync`.
   *
   * @throws {RollcallError} `disk/failed` unless the files of deleted segments are gone, and those
   *   of rewritten segments are replaced
   */
  async syncOrThrow(): Promise<void> {
    const isSwept = await this.sync();
    const hasOldFile = this.#options.journals.some(({ name, segments }) =>
      segments.some(
        (segment) => segment.isRewritten && this.#names?.has(fileNameOf(name, segment)),
      ),
    );
    if (isSwept && !hasOldFile && !this.#isClosed) return;
    throw new RollcallError("disk/failed", `cannot update the files in ${this.#directory}`);
  }

  /** Stops all further changes of files, because another process may own the directory next. */
  [Symbol.dispose](): void {
    this.#isClosed = true;
  }

  async #list(): Promise<Set<string>> {
    if (this.#names !== undefined) return this.#names;
    const names = ((await this.#disk.list(this.#directory)) ?? []).map(({ name }) => name);
    return (this.#names ??= new Set(
      names.filter((name) => FILE_NAME.test(name) || TEMPORARY_NAME.test(name)),
    ));
  }

  async #sweep(kept: readonly Journal[]): Promise<void> {
    const names = await this.#list();
    const live = new Set(
      kept.flatMap(({ name, segments }) => segments.map((one) => fileNameOf(name, one))),
    );
    for (const name of names) {
      if (live.has(name) || this.#isClosed) continue;
      await this.#disk.remove(join(this.#directory, name));
      names.delete(name);
    }
  }

  async #write(journal: Journal): Promise<void> {
    for (const segment of journal.segments) {
      const { bytes, writtenBytes } = segment;
      if (bytes === undefined || writtenBytes === bytes.length || this.#isClosed) continue;
      await this.#disk.makeDirectory(this.#directory, { mode: 0o700 });
      this.#names?.add(fileNameOf(journal.name, segment));
      if (segment.isRewritten) {
        await this.#disk.replace(this.#pathOf(journal.name, segment), bytes);
        [segment.writtenBytes, segment.isRewritten] = [bytes.length, false];
        continue;
      }

      await using file = await this.#disk.open(this.#pathOf(journal.name, segment));
      // Another program may have deleted or truncated the file, so the write starts at the file's
      // real end if that is earlier.
      const offset = Math.min(writtenBytes, file.sizeBytes);
      await file.write(offset, bytes.subarray(offset));
      await file.sync();
      segment.writtenBytes = bytes.length;
    }
  }

  #pathOf(journal: string, segment: Segment): string {
    return join(this.#directory, fileNameOf(journal, segment));
  }

  #fail(error: unknown): undefined {
    const { logger, meter } = this.#options;
    meter.count("history.disk_errors");
    if (!this.#hasFailed) {
      logger.warn("failed to access the history files; the history may have gaps", {
        error: messageOf(error),
      });
    }
    this.#hasFailed = true;
  }
}

function keepInMemory(journal: Journal): void {
  journal.retain(journal.segments.filter(({ bytes }) => bytes !== undefined));
  for (const segment of journal.segments) segment.writtenBytes = 0;
}
