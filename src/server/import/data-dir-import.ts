/**
 * Imports the Raft state of a Consul server, once. All paths are in `<data_dir>/raft`, which can be
 * a file system of its own.
 *
 * 1. Read and decode the snapshot and the entries after it. This step changes nothing, and needs no
 *    lock.
 * 2. Write the entries, term and vote to `wal.tmp/`, read them back, and compare them with those of
 *    step 1.
 * 3. Link Consul's files into `consul-backup.tmp/`. The snapshots also stay in place: both programs
 *    have one format.
 * 4. Replace `raft.db` by the import record (./consul-data-dir.ts). This commits the import.
 * 5. Rename the backup, replace Consul's files in `wal/` by the files of `wal.tmp/`, and mark the
 *    record as complete.
 *
 * After a crash before step 4, Consul can still start, and the import starts again. After it,
 * Consul cannot, and step 5 is repeated.
 */
import { dirname, join } from "node:path";
import { invalidConfig, messageOf, RollcallError } from "../../errors/index.ts";
import {
  afterRunningFor,
  DISK_DEADLINE_MS,
  hostPort,
  withoutDiskDeadlines,
  type Clock,
  type Disk,
  type Logger,
  type Platform,
} from "../../platform/index.ts";
import { toWalEntry } from "../../raft/index.ts";
import { openWal, type Wal, type WalEntry } from "../../raft/wal/index.ts";
import {
  BACKUP_NAME,
  BOLT_NAME,
  findConsulData,
  isConsulWalFile,
  listNames,
  WAL_META_NAME,
  writeImportRecord,
  type ImportOptions,
} from "./consul-data-dir.ts";
import { checkSource, EntryDigest, type CheckedSource } from "./check-source.ts";
import { isSnapshotName, openConsulSource } from "./consul-source.ts";
import { ImportProgress, sizeOfEntry } from "./import-progress.ts";

const NEW_WAL_NAME = "wal.tmp";
const NEW_BACKUP_NAME = `${BACKUP_NAME}.tmp`;
const MIB = 1024 * 1024;
const BATCH_BYTES = MIB;
/**
 * The free space that an import needs beyond its data: for the last segment of the log, and for the
 * first writes of the server.
 */
const RESERVE_BYTES = 32 * MIB;

const REPLACE_ADVICE =
  'If other servers have a quorum, remove this one with "consul force-leave NODE", ' +
  "move the directory away, and restart it to replicate their data. Otherwise, " +
  "check whether Consul still starts and can save a snapshot, or restore a backup";

export class DataDirImport {
  readonly #options: ImportOptions;
  readonly #platform: Platform;
  readonly #disk: Disk;
  readonly #logger: Logger;
  readonly #directory: string;
  readonly #progress: ImportProgress;

  constructor(options: ImportOptions) {
    this.#options = options;
    // Disk calls have no deadlines here, as in Raft, because a call that takes effect after its
    // deadline could undo a later step.
    this.#platform = withoutDiskDeadlines(options.platform);
    this.#disk = this.#platform.disk;
    this.#logger = options.logger.named("import");
    this.#directory = join(options.config.dataDir, "raft");
    this.#progress = new ImportProgress(options.platform, this.#logger);
  }

  /**
   * Checks that Consul has stopped, and that all its data can be imported (step 1).
   *
   * @throws {RollcallError} `config/invalid`
   */
  async check(): Promise<CheckedSource> {
    this.#logger.info("checking Consul's data", { directory: this.#directory });
    try {
      await this.#requireOnlyConsulFiles();
      await this.#requireFreePort();
      if (!(await this.#requireUnlocked())) {
        this.#logger.warn(
          'cannot tell whether Consul is using the directory from another container: "flock" is missing or failed',
        );
      }
      await using source = await openConsulSource(this.#platform, this.#directory, this.#logger);
      // The server warns about these types when it applies the data.
      const skipsType = (type: number): boolean =>
        this.#options.config.skipRecordTypes.includes(type);
      const checked = await checkSource(source, { progress: this.#progress, skipsType });
      await this.#requireSpace(checked.sizeBytes + RESERVE_BYTES);
      return checked;
    } catch (error) {
      throw this.#refusal(error);
    }
  }

  /**
   * Steps 2 to 5. The caller holds the lock of the data directory.
   *
   * @param checked undefined if an earlier start has committed the import
   * @returns the last imported index
   * @throws {RollcallError} `config/invalid` before the commit, `disk/failed` from then on
   */
  async run(checked: CheckedSource | undefined): Promise<number> {
    // Look at the directory again, because another process can have held the lock since the check.
    const found = await findConsulData(this.#disk, this.#directory);
    if (typeof found === "object") return await this.#complete(found.lastIndex);
    if (checked === undefined) throw this.#refusal(changedError());
    const { lastIndex, hardState } = checked;
    this.#logger.info("importing Consul's data", { last_index: lastIndex, ...hardState });
    try {
      await this.#removeTemporaryFiles();
      await this.#writeWal();
      await this.#verifyWal(checked);
      await this.#linkBackup();
      await this.#requireUnchanged(checked);
    } catch (error) {
      // If this fails too, the next start removes them.
      await this.#removeTemporaryFiles().catch(() => undefined);
      throw this.#refusal(error);
    }
    await writeImportRecord(this.#disk, this.#directory, { lastIndex, isComplete: false });
    return await this.#complete(lastIndex);
  }

  async #requireOnlyConsulFiles(): Promise<void> {
    if (await this.#hasRollcallLog("wal")) {
      throw invalidConfig(
        "it also contains a Rollcall log, so both Consul and Rollcall have used it. To " +
          `continue with the Rollcall log, move away ${BOLT_NAME}, wal/${WAL_META_NAME}, and the files in wal/ whose ` +
          `names start with 20 digits. Alternatively, replace the server. ${REPLACE_ADVICE}`,
      );
    }
    if ((await this.#list("")).includes(BACKUP_NAME)) {
      throw invalidConfig(
        `${this.#path(BACKUP_NAME)} is left over from an earlier import. Move it elsewhere`,
      );
    }
  }

  async #hasRollcallLog(directory: string): Promise<boolean> {
    return (await this.#list(directory)).some((name) => ["hard-state", "manifest"].includes(name));
  }

  /**
   * Refuses the import if the server's RPC port is in use. This finds a running Consul with the
   * same configuration, also on systems that do not show its file lock.
   */
  async #requireFreePort(): Promise<void> {
    const { bindAddr: host, ports } = this.#options.config;
    const address = { host, port: ports.server };
    try {
      await using _listener = await this.#platform.network.listen(address, (s) => void s.destroy());
    } catch (error) {
      throw invalidConfig(
        `${messageOf(error)}. If Consul is still running at ${hostPort(address)}, stop it`,
      );
    }
  }

  /**
   * Refuses the import while Consul runs, which shows in a lock on the BoltDB file of its log
   * store.
   *
   * @returns whether the answer is certain
   */
  async #requireUnlocked(): Promise<boolean> {
    let isCertain = true;
    for (const name of await this.#listConsulFiles()) {
      if (name !== BOLT_NAME && name !== join("wal", WAL_META_NAME)) continue;
      const isLocked = await this.#disk.isLocked(this.#path(name));
      if (isLocked === true) throw invalidConfig(`a process has locked ${name}. Stop Consul first`);
      isCertain &&= isLocked === false;
    }
    return isCertain;
  }

  async #requireSpace(neededBytes: number): Promise<void> {
    // The files of an interrupted import use the space that the next one gets.
    if ((await this.#list("")).includes(NEW_WAL_NAME)) return;
    const freeBytes = await this.#disk.freeBytes(this.#directory);
    if (freeBytes >= neededBytes) return;
    const [needed, free] = [Math.ceil(neededBytes / MIB), Math.floor(freeBytes / MIB)];
    throw invalidConfig(
      `the import needs ${needed} MiB, and the disk has ${free} MiB. Free some space`,
    );
  }

  async #writeWal(): Promise<void> {
    const { clock } = this.#platform;
    await using source = await openConsulSource(this.#platform, this.#directory);
    await using wal = await this.#openNewWal();
    using _deadline = closeAfterOutage(wal, clock);
    await wal.saveHardState(source.hardState);
    if (source.snapshot !== undefined) {
      await wal.resetTo(source.snapshot.index, source.snapshot.term);
    }
    let batch: WalEntry[] = [];
    let batchBytes = 0;
    for await (const entry of source.entries()) {
      const stored = toWalEntry(entry);
      batch.push(stored);
      batchBytes += sizeOfEntry(stored);
      this.#progress.reportEntry("writing the log", stored);
      if (batchBytes < BATCH_BYTES) continue;
      await wal.append(batch);
      [batch, batchBytes] = [[], 0];
    }
    await wal.append(batch);
  }

  /**
   * Opens the new log as a starting server does, and checks that it has the term, the vote and the
   * entries that were checked.
   */
  async #verifyWal({ hardState, lastIndex, digest }: CheckedSource): Promise<void> {
    await using wal = await this.#openNewWal();
    const read = new EntryDigest();
    for (let next = wal.firstIndex; next <= wal.lastIndex;) {
      const entries = await wal.read(next, wal.lastIndex, BATCH_BYTES);
      for (const entry of entries) {
        read.add(entry);
        this.#progress.reportEntry("verifying the log", entry);
      }
      next += entries.length;
    }
    const isSameVote =
      wal.hardState.term === hardState.term && wal.hardState.vote === hardState.vote;
    if (isSameVote && wal.lastIndex === lastIndex && read.finish() === digest) return;
    throw invalidConfig(
      "the imported log differs from the one that was checked. If Consul is still running, stop it. Otherwise the disk is faulty",
    );
  }

  async #linkBackup(): Promise<void> {
    // The files have secrets, and the mode of Consul's directories may be all that protects them.
    await this.#disk.makeDirectory(this.#path(NEW_BACKUP_NAME), { mode: 0o700 });
    for (const name of await this.#listConsulFiles()) {
      const link = this.#path(NEW_BACKUP_NAME, name);
      await this.#disk.makeDirectory(dirname(link));
      await this.#disk.link(this.#path(name), link);
    }
  }

  /** Refuses the import if Consul has started, or has written to its log, since the check. */
  async #requireUnchanged({ transactionId, lastIndex }: CheckedSource): Promise<void> {
    await using source = await openConsulSource(this.#platform, this.#directory);
    if (source.transactionId !== transactionId) throw changedError();
    for await (const _ of source.entries(lastIndex + 1)) throw changedError();
    await this.#requireUnlocked();
  }

  /**
   * Puts the imported files in place of Consul's (step 5). Each part can be repeated after a crash.
   */
  async #complete(lastIndex: number): Promise<number> {
    const disk = this.#disk;
    const backup = this.#path(BACKUP_NAME);
    if (!(await this.#hasRollcallLog(NEW_WAL_NAME)) && !(await this.#hasRollcallLog("wal"))) {
      throw new RollcallError(
        "disk/failed",
        `cannot complete the import of Consul's data: ${this.#path(NEW_WAL_NAME)} is missing. Replace ${this.#directory} ` +
          `by its folder ${BACKUP_NAME} or ${NEW_BACKUP_NAME}, and start again. Without that folder, replace the server, or restore a backup`,
      );
    }
    if ((await this.#list("")).includes(NEW_BACKUP_NAME)) {
      await disk.rename(this.#path(NEW_BACKUP_NAME), backup);
    }
    await disk.makeDirectory(this.#path("wal"));
    for (const name of await this.#list("wal")) {
      if (isConsulWalFile(name)) await disk.remove(this.#path("wal", name));
    }
    // Remove incomplete snapshots. Consul ignores them, but they can have a complete meta.json.
    for (const name of await this.#list("snapshots")) {
      if (name.endsWith(".tmp")) await this.#removeTree(join("snapshots", name));
    }
    for (const name of await this.#list(NEW_WAL_NAME)) {
      // Unlike a rename, this is durable, and works if `wal` is on another file system.
      await disk.remove(this.#path("wal", name));
      await disk.link(this.#path(NEW_WAL_NAME, name), this.#path("wal", name));
      await disk.remove(this.#path(NEW_WAL_NAME, name));
    }
    await disk.removeDirectory(this.#path(NEW_WAL_NAME));
    await writeImportRecord(disk, this.#directory, { lastIndex, isComplete: true });
    this.#logger.info("imported Consul's data", { last_index: lastIndex, backup });
    return lastIndex;
  }

  /** Returns the relative paths of the files that Consul needs. */
  async #listConsulFiles(): Promise<string[]> {
    const top = [BOLT_NAME, "peers.info", "peers.json"];
    const files = (await this.#list("")).filter((name) => top.includes(name));
    for (const name of await this.#list("wal")) {
      if (isConsulWalFile(name)) files.push(join("wal", name));
    }
    for (const id of await this.#list("snapshots")) {
      if (!isSnapshotName(id)) continue;
      const snapshot = join("snapshots", id);
      for (const name of await this.#list(snapshot)) files.push(join(snapshot, name));
    }
    return files;
  }

  async #removeTemporaryFiles(): Promise<void> {
    for (const name of [NEW_BACKUP_NAME, NEW_WAL_NAME]) await this.#removeTree(name);
  }

  async #removeTree(directory: string): Promise<void> {
    for (const { name, kind } of (await this.#disk.list(this.#path(directory))) ?? []) {
      if (kind === "directory") await this.#removeTree(join(directory, name));
      else await this.#disk.remove(this.#path(directory, name));
    }
    await this.#disk.removeDirectory(this.#path(directory));
  }

  #openNewWal(): Promise<Wal> {
    const directory = this.#path(NEW_WAL_NAME);
    return openWal({ ...this.#platform, logger: this.#logger, directory });
  }

  #refusal(error: unknown): unknown {
    if (!(error instanceof RollcallError)) return error;
    const advice = error.code === "wire/malformed" ? `. ${REPLACE_ADVICE}` : "";
    const text = `cannot import Consul's data in ${this.#directory}: ${error.message}${advice}. Nothing was changed`;
    return new RollcallError("config/invalid", text, { cause: error });
  }

  #path(...names: readonly string[]): string {
    return join(this.#directory, ...names);
  }

  #list(directory: string): Promise<string[]> {
    return listNames(this.#disk, this.#path(directory));
  }
}

/**
 * Closes the log if the disk fails for too long. The log repeats failed writes until it is closed,
 * and only then do they fail with their cause.
 */
function closeAfterOutage(wal: Wal, clock: Clock): Disposable {
  let timer: Disposable | undefined;
  const close = (): void => void wal[Symbol.asyncDispose]();
  return wal.subscribe((state) => {
    if (state === "ok") timer?.[Symbol.dispose]();
    timer = state === "ok" ? undefined : (timer ?? afterRunningFor(clock, DISK_DEADLINE_MS, close));
  });
}

const changedError = (): RollcallError =>
  invalidConfig("its files changed during the import. Stop Consul first");
