/**
 * Log files (`log_file`) and their rotation (`log_rotate_*`).
 *
 *     log_file           current file   rotated files, with the nanoseconds since 1970 of their rotation
 *     "/var/log/a.txt"   a.txt          a-1795910905162000000.txt
 *     "/var/log/"        consul.log     consul-1795910905162000000.log
 *
 * As in Consul, the first record after the file has reached `rotateBytes` or the age
 * `rotateDurationMs` rotates it. Then all rotated files except the last `rotateMaxFiles` are
 * deleted. The file is not kept open, so other programs can rotate it too.
 */
import { join, parse } from "node:path";
import { messageOf, RollcallError } from "../../errors/index.ts";
import { isDirectoryPath } from "../os-conventions.ts";
import type { Clock, Disk, Host, Platform } from "../platform.ts";

/** Maximum number of records that wait for the disk. Newer ones are dropped. */
const QUEUE_MAX = 10_000;
const ROTATE_AFTER_DEFAULT_MS = 24 * 3600 * 1000;
const NANOSECONDS_PER_MS = 1_000_000n;

export interface LogFileSettings {
  readonly path: string;
  /** The size at which the file is rotated. 0 means no limit. */
  readonly rotateBytes: number;
  /** The age at which the file is rotated. 0 means 24 hours. */
  readonly rotateDurationMs: number;
  /** Number of old files to keep. 0: all, -1: none. */
  readonly rotateMaxFiles: number;
  /** The permissions of new files. By default, only the owner has access. */
  readonly mode?: number;
  /** Called with the reason when records are dropped. */
  readonly onDropped?: (reason: string) => void;
}

/** The parts of the names of all files of a log. */
interface LogName {
  readonly directory: string;
  readonly current: string;
  readonly prefix: string;
  readonly extension: string;
}

function parseLogPath(path: string, host: Host): LogName {
  const { dir, base, name, ext } = parse(isDirectoryPath(host, path) ? `${path}consul.log` : path);
  return { directory: dir, current: base, prefix: `${name}-`, extension: ext || ".log" };
}

export interface FoundLogFile {
  readonly name: string;
  readonly path: string;
  /** When the file was rotated, in nanoseconds since 1970. It is undefined for the current file. */
  readonly rotatedAtNs?: bigint;
}

/** Returns the existing files of `log_file`, the oldest first. */
export async function listLogFiles(
  logPath: string,
  { disk, host }: Pick<Platform, "disk" | "host">,
): Promise<readonly FoundLogFile[]> {
  const { directory, current, prefix, extension } = parseLogPath(logPath, host);
  const entries = (await disk.list(directory || ".")) ?? [];
  const files = entries
    .filter(({ kind }) => kind === "file")
    .map(({ name }) => ({ name, path: join(directory, name) }));
  const rotated = files.flatMap((file) => {
    const stamp = file.name.slice(prefix.length, -extension.length);
    const isLog = file.name === `${prefix}${stamp}${extension}` && /^\d+$/.test(stamp);
    return isLog ? [{ ...file, rotatedAtNs: BigInt(stamp) }] : [];
  });
  return [...rotated, ...files.filter(({ name }) => name === current)];
}

/**
 * Opens the log file for appending.
 *
 * @throws {RollcallError} `disk/failed` if the file cannot be written
 */
export async function openLogFile(
  settings: LogFileSettings,
  platform: Pick<Platform, "clock" | "disk" | "host">,
): Promise<LogFile> {
  const log = new LogFile(settings, platform);
  await log.open();
  return log;
}

export class LogFile implements AsyncDisposable {
  readonly #settings: LogFileSettings;
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #host: Host;
  readonly #name: LogName;
  readonly #path: string;
  #sizeBytes = 0;
  /** Wall-clock time of the first record of the file, as far as it is known. */
  #startedAtMs = 0;
  #rotatedAtNs = 0n;
  #queue: string[] = [];
  #writing: Promise<void> | undefined;

  constructor(
    settings: LogFileSettings,
    { clock, disk, host }: Pick<Platform, "clock" | "disk" | "host">,
  ) {
    this.#settings = settings;
    this.#disk = disk;
    this.#clock = clock;
    this.#host = host;
    this.#name = parseLogPath(settings.path, host);
    this.#path = join(this.#name.directory, this.#name.current);
  }

  /** Queues one record, without its line break. */
  write(record: string): void {
    if (this.#queue.length >= QUEUE_MAX) {
      this.#settings.onDropped?.("the disk is too slow");
      return;
    }
    this.#queue.push(record);
    this.#writing ??= this.#writeAll().finally(() => (this.#writing = undefined));
  }

  /**
   * Checks that the file can be written, and finds the time of its last rotation.
   *
   * @throws {RollcallError} `disk/failed`
   */
  async open(): Promise<void> {
    await this.#append([]);
    this.#rotatedAtNs = (await this.#listRotated()).at(-1)?.rotatedAtNs ?? 0n;
    this.#startedAtMs = Number(this.#rotatedAtNs / NANOSECONDS_PER_MS) || this.#clock.wallMs();
    await this.#prune();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#writing;
  }

  async #writeAll(): Promise<void> {
    while (this.#queue.length > 0) {
      try {
        if (this.#isFull()) await this.#rotate();
        if (this.#sizeBytes === 0) this.#startedAtMs = this.#clock.wallMs();
        await this.#append(this.#takeRecords());
      } catch (error) {
        // The disk is full or unavailable: the records are dropped.
        if (!(error instanceof RollcallError)) throw error;
        this.#settings.onDropped?.(messageOf(error));
      }
    }
  }

  /** Removes the records from the queue that are written before the next rotation; at least one. */
  #takeRecords(): readonly string[] {
    const { rotateBytes } = this.#settings;
    let freeBytes = rotateBytes > 0 ? rotateBytes - this.#sizeBytes : Number.POSITIVE_INFINITY;
    const last = this.#queue.findIndex(
      (record) => (freeBytes -= Buffer.byteLength(record) + 1) <= 0,
    );
    return this.#queue.splice(0, last < 0 ? this.#queue.length : last + 1);
  }

  async #append(records: readonly string[]): Promise<void> {
    const lines = Buffer.from(records.map((record) => `${record}\n`).join(""));
    this.#sizeBytes = await this.#disk.append(this.#path, lines, { mode: this.#settings.mode });
  }

  /**
   * Whether the file is large or old enough to be rotated. A device such as /dev/stdout has no
   * size, and never is.
   */
  #isFull(): boolean {
    const { rotateBytes, rotateDurationMs } = this.#settings;
    if (this.#sizeBytes === 0) return false;
    if (rotateBytes > 0 && this.#sizeBytes >= rotateBytes) return true;
    return (
      this.#clock.wallMs() - this.#startedAtMs >= (rotateDurationMs || ROTATE_AFTER_DEFAULT_MS)
    );
  }

  async #rotate(): Promise<void> {
    const { directory, prefix, extension } = this.#name;
    const nowNs = BigInt(Math.floor(this.#clock.wallMs())) * NANOSECONDS_PER_MS;
    // The names increase, even if the wall clock goes back.
    this.#rotatedAtNs = nowNs > this.#rotatedAtNs ? nowNs : this.#rotatedAtNs + 1n;
    this.#sizeBytes = 0;
    try {
      await this.#disk.rename(
        this.#path,
        join(directory, `${prefix}${this.#rotatedAtNs}${extension}`),
      );
      await this.#prune();
    } catch (error) {
      // Another program has moved the file, or the directory is read-only. The records are still
      // written.
      if (!(error instanceof RollcallError)) throw error;
    }
  }

  async #listRotated(): Promise<readonly FoundLogFile[]> {
    const files = await listLogFiles(this.#settings.path, { disk: this.#disk, host: this.#host });
    return files.filter(({ rotatedAtNs }) => rotatedAtNs !== undefined);
  }

  async #prune(): Promise<void> {
    const { rotateMaxFiles } = this.#settings;
    if (rotateMaxFiles === 0) return;
    const old = await this.#listRotated();
    for (const { path } of old.slice(0, Math.max(0, old.length - Math.max(0, rotateMaxFiles)))) {
      await this.#disk.remove(path);
    }
  }
}
