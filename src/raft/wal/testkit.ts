/**
 * Test fixtures: a disk that stops at a given call, operations on a log, and the contents that are
 * possible afterwards.
 */
import { noLogger, type Clock, type Disk, type DiskFile } from "../../platform/index.ts";
import { openWal, type Wal, type WalEntry } from "./index.ts";

/** Small, so that few operations fill several segments. */
export const SMALL_SEGMENT_BYTES = 400;

export function entry(
  index: number,
  term: number,
  body = `entry ${index} of term ${term}`,
): WalEntry {
  return { index, term, bytes: new Uint8Array(Buffer.from(body)) };
}

export function entries(from: number, through: number, term: number): readonly WalEntry[] {
  return Array.from({ length: through - from + 1 }, (_, at) => entry(from + at, term));
}

export function openWithSmallSegments(disk: Disk, clock: Clock, directory: string): Promise<Wal> {
  const logger = noLogger;
  return openWal({ disk, clock, directory, logger, segmentMaxBytes: SMALL_SEGMENT_BYTES });
}

/** Returns all readable entries, and the indexes of the corrupt ones. */
export async function contentOf(
  wal: Wal,
): Promise<{ readonly found: Model; readonly lost: readonly number[] }> {
  const { firstIndex, lastIndex } = wal;
  const lost: number[] = [];
  const all: WalEntry[] = [];
  for (let index = firstIndex; index <= lastIndex; index = nextIndex(all, lost)) {
    await wal.read(index, lastIndex, 1000).then(
      (read) => all.push(...read),
      () => lost.push(index),
    );
  }
  const previousTerm = wal.term(firstIndex - 1) ?? 0;
  return { found: { previousIndex: firstIndex - 1, previousTerm, entries: all }, lost };
}

function nextIndex(read: readonly WalEntry[], lost: readonly number[]): number {
  return 1 + Math.max(read.at(-1)?.index ?? 0, lost.at(-1) ?? 0);
}

export function formatEntry({ index, term, bytes }: WalEntry): string {
  return `${index}:${term} ${Buffer.from(bytes).toString("latin1")}`;
}

/** The expected content of a log. */
export interface Model {
  readonly previousIndex: number;
  readonly previousTerm: number;
  readonly entries: readonly WalEntry[];
}
export const EMPTY_LOG: Model = { previousIndex: 0, previousTerm: 0, entries: [] };

/** Lists the index and term before the first entry, then the entries. */
export function formatModel({
  previousIndex,
  previousTerm,
  entries: all,
}: Model): readonly string[] {
  return [`@${previousIndex}:${previousTerm}`, ...all.map(formatEntry)];
}

export type Operation =
  | Readonly<{ kind: "append"; entries: readonly WalEntry[] }>
  | Readonly<{ kind: "truncateFrom" | "dropThrough"; index: number }>
  | Readonly<{ kind: "resetTo"; index: number; term: number }>
  | Readonly<{ kind: "vote"; term: number; vote: string }>;

export function perform(wal: Wal, operation: Operation): Promise<void> {
  switch (operation.kind) {
    case "append":
      return wal.append(operation.entries);
    case "truncateFrom":
      return wal.truncateFrom(operation.index);
    case "dropThrough":
      return wal.dropThrough(operation.index);
    case "resetTo":
      return wal.resetTo(operation.index, operation.term);
    case "vote":
      return wal.saveHardState({ term: operation.term, vote: operation.vote });
  }
}

/**
 * Returns the possible contents during an operation: first the old one, last the new one. Ignores
 * deleted entries.
 */
function outcomes(before: Model, operation: Operation): readonly Model[] {
  const { entries: all } = before;
  switch (operation.kind) {
    case "append":
      return [...operation.entries.keys(), operation.entries.length].map((count) => {
        return { ...before, entries: [...all, ...operation.entries.slice(0, count)] };
      });
    case "truncateFrom":
      return [before, { ...before, entries: all.filter(({ index }) => index < operation.index) }];
    case "resetTo":
      return [
        before,
        { previousIndex: operation.index, previousTerm: operation.term, entries: [] },
      ];
    case "dropThrough":
    case "vote":
      return [before];
  }
}

export function expectedLog(operations: readonly Operation[], before = EMPTY_LOG): Model {
  return operations.reduce(
    (model, operation) => outcomes(model, operation).at(-1) ?? model,
    before,
  );
}

export interface CrashedRun {
  readonly before: Model;
  readonly acknowledged: readonly Operation[];
  /**
   * The operations that had started but were not acknowledged, in order. Each took effect only if
   * all earlier ones did.
   */
  readonly unacknowledged: readonly Operation[];
}

/**
 * @param lost indexes of entries that are reported as corrupt
 * @returns whether `found` is possible after these operations
 */
export function isPossible(
  { before, acknowledged, unacknowledged }: CrashedRun,
  found: Model,
  lost: readonly number[] = [],
): boolean {
  const models = [expectedLog(acknowledged, before)];
  for (const operation of unacknowledged) {
    models.push(...outcomes(models.at(-1) ?? before, operation));
  }
  const dropped = [...acknowledged, ...unacknowledged].flatMap((operation) =>
    operation.kind === "dropThrough" ? [operation.index] : [],
  );
  return models.some((model) => {
    const { previousIndex } = found;
    if (previousIndex < model.previousIndex) return false;
    if (previousIndex > Math.max(model.previousIndex, ...dropped)) return false;
    const expected = dropThrough(model, previousIndex);
    const readable = expected.entries.filter(({ index }) => !lost.includes(index));
    return formatModel({ ...expected, entries: readable }).join() === formatModel(found).join();
  });
}

function dropThrough({ previousTerm, entries: all }: Model, index: number): Model {
  return {
    previousIndex: index,
    previousTerm: all.find((one) => one.index === index)?.term ?? previousTerm,
    entries: all.filter((one) => one.index > index),
  };
}

/** Counts the calls that change something, and stops the disk after a given number of them. */
export class StoppingDisk implements Disk {
  /**
   * Remaining calls. The next one after them is started but not acknowledged; later ones have no
   * effect.
   */
  callsLeft: number;
  readonly calls: string[] = [];
  readonly #disk: Disk;
  readonly #files: DiskFile[] = [];
  /** The calls that were started. Several can be in progress when the disk stops. */
  readonly #started: Promise<unknown>[] = [];
  #stop: () => void = () => {};
  /** Resolves once a call was started that is not acknowledged. */
  readonly stopped = new Promise<"stopped">((resolve) => {
    this.#stop = () => resolve("stopped");
  });

  constructor(disk: Disk, callsLeft = Number.POSITIVE_INFINITY) {
    this.#disk = disk;
    this.callsLeft = callsLeft;
  }

  read = (path: string) => this.#disk.read(path);
  list = (path: string) => this.#disk.list(path);
  replace = (path: string, bytes: Uint8Array) =>
    this.#change("replace", () => this.#disk.replace(path, bytes));
  overwrite = (path: string, bytes: Uint8Array) => this.#disk.overwrite(path, bytes);
  append = (path: string, bytes: Uint8Array) => this.#disk.append(path, bytes);
  rename = (from: string, to: string) => this.#disk.rename(from, to);
  link = (from: string, to: string) => this.#disk.link(from, to);
  isLocked = (path: string) => this.#disk.isLocked(path);
  makeDirectory = (path: string) =>
    this.#change("makeDirectory", () => this.#disk.makeDirectory(path));
  remove = (path: string) => this.#change("remove", () => this.#disk.remove(path));
  removeDirectory = (path: string) =>
    this.#change("removeDirectory", () => this.#disk.removeDirectory(path));

  realPath = (path: string) => this.#disk.realPath(path);
  deviceOf = (path: string) => this.#disk.deviceOf(path);
  identityOf = (path: string) => this.#disk.identityOf(path);
  isOpenToOthers = (directory: string) => this.#disk.isOpenToOthers(directory);
  lock: Disk["lock"] = (directory, onLost) => this.#disk.lock(directory, onLost);
  freeBytes = (directory: string) => this.#disk.freeBytes(directory);

  async open(path: string): Promise<DiskFile> {
    const file = await this.#change("open", async () => {
      const opened = await this.#disk.open(path);
      this.#files.push(opened);
      return opened;
    });
    return {
      get sizeBytes() {
        return file.sizeBytes;
      },
      read: (...args) => file.read(...args),
      write: (offset, bytes) => this.#change("write", () => file.write(offset, bytes)),
      truncate: (sizeBytes) => this.#change("truncate", () => file.truncate(sizeBytes)),
      sync: () => this.#change("sync", () => file.sync()),
      [Symbol.asyncDispose]: () => file[Symbol.asyncDispose](),
    };
  }

  /** Resolves once all calls that were started have ended. */
  async settled(): Promise<void> {
    await Promise.all(this.#started);
  }

  /** Closes the files that the stopped process left open. */
  async closeFiles(): Promise<void> {
    await this.settled();
    for (const file of this.#files) await file[Symbol.asyncDispose]();
  }

  async #change<T>(call: string, act: () => Promise<T>): Promise<T> {
    this.calls.push(call);
    this.callsLeft -= 1;
    // The last call is in progress when the disk stops; later ones never start.
    if (this.callsLeft >= -1) {
      const result = act();
      this.#started.push(result.catch(() => undefined));
      if (this.callsLeft >= 0) return result;
    }
    this.#stop();
    return new Promise<never>(() => {});
  }
}
