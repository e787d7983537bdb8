/**
 * Scheduled backups. A server saves a snapshot, reads it back from the storage to verify it, and
 * deletes its own backups beyond `retain`. It holds neither the archive nor a second state in
 * memory.
 *
 * A directory can be lost with its server, so each server saves its own backups there. Only the
 * leader uploads to a bucket, and it continues the schedule of the cluster's current servers. So a
 * cluster makes its own backups although its datacenter has the name of another one, and both use
 * the same bucket.
 *
 * A new backup is deleted only if its content is damaged. If it cannot be read, it stays, and the
 * server repeats the read instead of the upload, so that the storage does not fill up.
 *
 * A backup from before a restore does not count, so a server saves the restored data at once.
 *
 * With keys, an archive is encrypted before it reaches the storage. A server that cannot open the
 * newest backup, as after a key rotation, or finds it unencrypted, makes another one. It never
 * rewrites a backup: a rollback may need it, and the new key may turn out to be lost.
 */
import { messageOf, refused } from "../../errors/index.ts";
import { parseBackupLocation, UNUSED_BUCKET_TEXT } from "../../config/index.ts";
import { MILLISECOND } from "../../encoding/go/index.ts";
import type { BackupStatus } from "../../model/index.ts";
import { Deadline, NoAgeKeyError, type Gauge, type Logger } from "../../platform/index.ts";
import { BackupCipher, type BackupKeys } from "./backup-cipher.ts";
import {
  backupName,
  expiredBackups,
  newestBackup,
  serverTag,
  untilNextMs,
  type BackupName,
} from "./backup-name.ts";
import type { BackupStorage } from "./backup-storage.ts";
import { openBackupStorage, type StoragePlatform } from "./open-storage.ts";
import { scanBackup } from "./scan-backup.ts";

/** Time until a failed backup is repeated. */
const RETRY_MS = 5 * 60_000;

export interface BackupScheduleOptions extends BackupKeys {
  readonly platform: StoragePlatform;
  readonly logger: Logger;
  readonly datacenter: string;
  /** The place where backups are stored: a directory, or the URL of a bucket. */
  readonly location: string;
  /** Whether `location` stands in for a bucket, because there is no key. */
  readonly isBucketUnused: boolean;
  readonly intervalMs: number;
  readonly retain: number;
  readonly ownId: string;
  /** The data directory of this server; "" if it has none. */
  readonly dataDir: string;
  /** IDs of the servers whose backups count for the schedule. */
  readonly serverIds: () => readonly string[];
  /** Returns the Raft index of the last snapshot that has replaced this server's state, or 0. */
  readonly restoredIndex: () => number;
  readonly appliedIndex: () => number;
  /** Captures the current state, and returns its Raft index and its archive. */
  readonly capture: () => {
    readonly index: number;
    readonly archive: AsyncIterable<Uint8Array>;
  };
}

export class BackupSchedule {
  readonly #options: BackupScheduleOptions;
  readonly #cipher: BackupCipher;
  /** Backups whose content is damaged. They may still be in the storage. */
  readonly #damaged = new Set<string>();
  /** The last backup that this process has written, until it has been read back. */
  #unread: BackupName | undefined;
  /** The newest backup that this process has verified. */
  #newest: BackupName | undefined;
  #lastError = "";
  #isSeparate = false;
  #firstRound = new AbortController();

  constructor(options: BackupScheduleOptions) {
    this.#options = options;
    this.#cipher = new BackupCipher(options.platform, options);
  }

  /** Makes backups until it is disposed. Each start begins with a round at once. */
  start(): Disposable {
    const stopped = new AbortController();
    void this.#run(stopped.signal);
    return {
      [Symbol.dispose]: () => {
        stopped.abort();
        this.#firstRound.abort();
        this.#firstRound = new AbortController();
      },
    };
  }

  /** Aborts once this server, since the last start, has found a backup or tried to make one. */
  get firstRound(): AbortSignal {
    return this.#firstRound.signal;
  }

  get status(): BackupStatus {
    const { location, intervalMs, isBucketUnused } = this.#options;
    const ageMs = this.#ageMs;
    const isRecent = ageMs !== undefined && ageMs < 2 * intervalMs;
    return {
      Location: location,
      Healthy: this.#problem === "" && isRecent && !this.#hasReplacedData(this.#newest),
      IsSeparate: this.#isSeparate,
      IsBucketUnused: isBucketUnused,
      Newest: this.#newest?.text ?? "",
      Index: this.#newest?.index ?? 0,
      RestoredIndex: this.#options.restoredIndex(),
      Age: Math.round(ageMs ?? 0) * MILLISECOND,
      LastError: this.#problem,
    };
  }

  get gauges(): readonly Gauge[] {
    const ageMs = this.#ageMs;
    return [
      ...(ageMs === undefined ? [] : [{ name: "backup.age", value: ageMs }]),
      { name: "backup.interval", value: this.#options.intervalMs },
      { name: "backup.failed", value: this.#problem === "" ? 0 : 1 },
    ];
  }

  get #problem(): string {
    return this.#lastError || (this.#options.isBucketUnused ? UNUSED_BUCKET_TEXT : "");
  }

  get #ageMs(): number | undefined {
    const { clock } = this.#options.platform;
    return this.#newest && Math.max(0, clock.wallMs() - this.#newest.wallMs);
  }

  /**
   * Returns whether a backup has the data from before a restore. Its index is then too low, or too
   * high if the servers have started again with empty logs and their old IDs.
   */
  #hasReplacedData(backup: BackupName | undefined): boolean {
    const { restoredIndex, appliedIndex } = this.#options;
    return (
      backup !== undefined && (backup.index < restoredIndex() || backup.index > appliedIndex())
    );
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { platform, logger, location, intervalMs } = this.#options;
    while (!signal.aborted) {
      let delayMs = Math.min(RETRY_MS, intervalMs);
      try {
        const storage = await openBackupStorage(platform, parseBackupLocation(location), signal);
        delayMs = await this.#backUpIfDue(storage, signal);
        this.#isSeparate = await storage.isSeparateFrom(this.#options.dataDir);
        this.#lastError = "";
      } catch (error) {
        if (signal.aborted) return;
        this.#lastError = messageOf(error);
        logger.error("backup failed", { location, error: this.#lastError });
      }
      if (!signal.aborted) this.#firstRound.abort();
      await new Deadline(platform.clock, delayMs).wait(signal);
    }
  }

  /** Returns the time until the next backup. */
  async #backUpIfDue(storage: BackupStorage, signal: AbortSignal): Promise<number> {
    const { platform, datacenter, intervalMs, retain, ownId, serverIds } = this.#options;
    const { isEncrypting } = this.#cipher;
    const servers = new Set(serverIds().map(serverTag));
    let stored = (await storage.list()).filter(
      (backup) =>
        backup.datacenter === datacenter &&
        servers.has(backup.server) &&
        !this.#damaged.has(backup.text),
    );
    const unread = stored.find(({ text }) => text === this.#unread?.text);
    const isUnreadRecent = untilNextMs(unread, { wallMs: platform.clock.wallMs(), intervalMs }) > 0;
    if (unread !== undefined && isUnreadRecent && !this.#hasReplacedData(unread)) {
      await this.#readBack(storage, unread, signal);
    }

    // A backup from the future would stop the schedule until the clock has reached its time.
    const latestMs = platform.clock.wallMs() + intervalMs;
    const newest = newestBackup(stored.filter(({ wallMs }) => wallMs <= latestMs));
    let delayMs = 0;
    if (newest === undefined || (await this.#isIntact(storage, newest, signal))) {
      this.#newest = newest;
      delayMs = untilNextMs(newest, { wallMs: platform.clock.wallMs(), intervalMs });
    } else stored = stored.filter((backup) => backup !== newest);

    const lacksEncryption = isEncrypting && newest?.isEncrypted === false;
    if (delayMs === 0 || lacksEncryption || this.#hasReplacedData(newest)) {
      stored.push(await this.#backUp(storage, signal));
      delayMs = intervalMs;
    }

    const [server, wallMs] = [serverTag(ownId), platform.clock.wallMs()];
    const rules = { server, isEncrypting, retain, intervalMs, wallMs };
    for (const expired of expiredBackups(stored, rules)) {
      signal.throwIfAborted();
      await storage.remove(expired);
    }
    return delayMs;
  }

  /**
   * Verifies a backup that this server has found, because its writer may have stopped before its
   * own verification. The backup is never deleted here, since another version may be able to load
   * it.
   */
  async #isIntact(storage: BackupStorage, name: BackupName, signal: AbortSignal): Promise<boolean> {
    if (name.text === this.#newest?.text) return true;
    try {
      await this.#verify(storage, name, signal);
      return true;
    } catch (error) {
      signal.throwIfAborted();
      // A backup that is unreadable or for other keys expires like any other.
      if (error instanceof DamagedBackupError) this.#damaged.add(name.text);
      const fields = { name: name.text, error: messageOf(error) };
      this.#options.logger.warn("cannot verify the newest backup; making another one", fields);
      return false;
    }
  }

  /**
   * Returns the size of a backup in bytes.
   *
   * @throws {DamagedBackupError} if the storage has returned content that is invalid
   * @throws {Error} if the storage fails, or no key opens the backup
   */
  async #verify(storage: BackupStorage, name: BackupName, signal: AbortSignal): Promise<number> {
    let sizeBytes = 0;
    let readError: Error | undefined;
    async function* read(): AsyncGenerator<Uint8Array, void> {
      // A decoder can throw its own error into this generator, at the `yield`.
      let isReading = true;
      try {
        for await (const slice of untilStopped(storage.read(name), signal)) {
          sizeBytes += slice.length;
          isReading = false;
          yield slice;
          isReading = true;
        }
      } catch (error) {
        if (isReading) readError = refused(messageOf(error));
        throw error;
      }
    }

    try {
      const index = await scanBackup(this.#cipher.decrypt(read()), this.#options.platform);
      if (index !== name.index) throw refused(`it has index ${index}, not ${name.index}`);
      return sizeBytes;
    } catch (error) {
      if (error instanceof NoAgeKeyError) throw error;
      throw readError ?? new DamagedBackupError(messageOf(error));
    }
  }

  /**
   * Stores a backup of the current state, and reads it back.
   *
   * @throws {Error} if the backup cannot be written, or as `#readBack`
   */
  async #backUp(storage: BackupStorage, signal: AbortSignal): Promise<BackupName> {
    const { platform, datacenter, ownId, capture } = this.#options;
    const { index, archive } = capture();
    const [wallMs, server] = [platform.clock.wallMs(), serverTag(ownId)];
    const isEncrypted = this.#cipher.isEncrypting;
    const name = backupName({ datacenter, wallMs, index, server, isEncrypted });

    // A write that fails can still have stored the backup, for example if only its reply was lost.
    this.#unread = name;
    await storage.write(name, untilStopped(this.#cipher.encrypt(archive), signal));
    await this.#readBack(storage, name, signal);
    return name;
  }

  /**
   * Verifies a backup that this process has written, which then counts as the newest.
   *
   * @throws {Error} if it cannot be read, or is damaged; only a damaged one is deleted
   */
  async #readBack(storage: BackupStorage, name: BackupName, signal: AbortSignal): Promise<void> {
    try {
      // The bytes may have been damaged only on their way back, so a second read decides.
      const bytes = await this.#verify(storage, name, signal).catch((error: unknown) => {
        if (error instanceof DamagedBackupError) return this.#verify(storage, name, signal);
        throw error;
      });
      [this.#newest, this.#unread] = [name, undefined];
      this.#options.logger.info("saved and verified a backup", { name: name.text, bytes });
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof DamagedBackupError)) {
        throw refused(`cannot read the new backup ${name.text}: ${messageOf(error)}`);
      }
      this.#damaged.add(name.text);
      await storage.remove(name).catch(() => undefined);
      throw refused(`the new backup ${name.text} is damaged: ${error.message}`);
    }
  }
}

class DamagedBackupError extends Error {}

async function* untilStopped(
  slices: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  for await (const slice of slices) {
    signal.throwIfAborted();
    yield slice;
  }
}
