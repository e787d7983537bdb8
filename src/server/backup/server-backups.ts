/**
 * Decides when this server runs its schedule of backups. For a directory, every server does while
 * its data is current. For a bucket, only the leader does.
 */
import { parseBackupLocation } from "../../config/index.ts";
import { NO_BACKUPS, type BackupStatus } from "../../model/index.ts";
import { pause, type Gauge } from "../../platform/index.ts";
import { mostCompleteBackup, type BackupName } from "./backup-name.ts";
import { BackupSchedule, type BackupScheduleOptions } from "./backup-schedule.ts";
import { openBackupStorage } from "./open-storage.ts";

interface ServerBackupsOptions extends BackupScheduleOptions {
  /** Returns whether this server follows a leader, or is the leader, and keeps up with the log. */
  readonly isCurrent: () => boolean;
}

export class ServerBackups implements Disposable {
  readonly #options: ServerBackupsOptions;
  readonly #schedule: BackupSchedule;
  readonly #isOnEveryServer: boolean;
  #running: Disposable | undefined;
  #isLeading = false;
  #isClosed = false;

  constructor(options: ServerBackupsOptions) {
    this.#options = options;
    this.#isOnEveryServer = parseBackupLocation(options.location).kind === "directory";
    const serverIds = this.#isOnEveryServer ? () => [options.ownId] : options.serverIds;
    this.#schedule = new BackupSchedule({ ...options, serverIds });
  }

  /** Notes that this server is the leader, until the result is disposed. */
  lead(): Disposable {
    const setLeading = (isLeading: boolean): void => {
      this.#isLeading = isLeading;
      if (!this.#isOnEveryServer) this.#restart();
    };
    setLeading(true);
    return { [Symbol.dispose]: () => setLeading(false) };
  }

  /** Call it when the leader, the condition or the whole state of this server changes. */
  serverChanged(): void {
    if (this.#isOnEveryServer) this.#restart();
  }

  /** Stops the schedule, and starts it again if it should run. */
  #restart(): void {
    this.#running?.[Symbol.dispose]();
    const shouldRun = this.#isOnEveryServer ? this.#options.isCurrent() : this.#isLeading;
    this.#running = shouldRun && !this.#isClosed ? this.#schedule.start() : undefined;
  }

  /** Returns the status, after a wait of at most `waitMs` for the first round of the schedule. */
  async readStatus(waitMs: number): Promise<BackupStatus> {
    if (this.#running !== undefined) {
      await pause(this.#options.platform.clock, waitMs, this.#schedule.firstRound);
    }
    return this.#isResponsible ? this.#schedule.status : NO_BACKUPS;
  }

  /** The directory or the bucket that this server uses. */
  get location(): string {
    return this.#options.location;
  }

  /** Returns the stored backup of this datacenter that a restore would use, if there is one. */
  async findStored(signal: AbortSignal): Promise<BackupName | undefined> {
    const { platform, location, datacenter } = this.#options;
    const storage = await openBackupStorage(platform, parseBackupLocation(location), signal);
    return mostCompleteBackup(
      (await storage.list()).filter((one) => one.datacenter === datacenter),
    );
  }

  get gauges(): readonly Gauge[] {
    return this.#isResponsible ? this.#schedule.gauges : [];
  }

  get #isResponsible(): boolean {
    return this.#isOnEveryServer || this.#isLeading;
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#restart();
  }
}
