/**
 * Carries out the purges of the replicated state on this server.
 *
 *     a record without its ID in purges.json ─► history ─► Raft's files ─► add the ID to purges.json
 *
 * The files of a data directory that can have a past value of a key:
 *
 * | File                                      | Treatment                                         |
 * | ----------------------------------------- | ------------------------------------------------- |
 * | `history/keys-*.journal`                  | replaced atomically, without the value            |
 * | `history/*.tmp`, `raft/wal/*.tmp`         | left by a crash, and deleted at the next start    |
 * | `raft/wal/*.wal`, also truncated segments | deleted, once a verified snapshot covers them     |
 * | `raft/snapshots/`, also incomplete ones   | deleted if they are older than the purge          |
 * | `raft/damaged/`, `raft/restoring.tmp`     | deleted                                           |
 * | backups, `raft/consul-backup/`            | kept, because they are the way back, and reported |
 *
 * Fault model:
 *
 * - Weakest token. A purge and its status need `acl:write`, a permission whose snapshots already
 *   reveal all values. A token that may only write a key can't destroy the evidence of its changes.
 *   The changes and their authors stay in the history in any case.
 * - Loud caller. One round runs at a time, and covers all records that have arrived, so each server
 *   takes one snapshot at a time however many purges there are. Writes don't wait for a round. A
 *   follower that lags behind the purge needs a snapshot, because no trailing entries stay.
 * - Interruption. Once the record is committed, the purge needs neither the caller nor that leader.
 *   Each step can be repeated, and the ID is saved last, so a server repeats the round after a
 *   crash or an error. A server that was down finds the record in the log or in a snapshot.
 * - Older servers. They store the record and ignore it, so a feature gate refuses a purge beside
 *   them. One that joins later gets a snapshot without the value, and purges after its upgrade.
 * - Restore. The leader replaces the records of the backup with those of the cluster. So a server
 *   that has missed a purge still finds it, and another cluster's purges erase nothing here.
 */
import { join } from "node:path";
import { messageOf } from "../../errors/index.ts";
import { SYSTEM_METADATA } from "../../model/index.ts";
import { backoffMs, pause, type Logger, type Platform } from "../../platform/index.ts";
import type { Store } from "../state/index.ts";
import type { History } from "./history.ts";
import { listPurges, type PurgeRecord } from "./purge-record.ts";

interface PurgerOptions {
  readonly platform: Pick<Platform, "clock" | "disk">;
  readonly logger: Logger;
  readonly store: Store;
  readonly history: Pick<History, "erase">;
  readonly log: {
    /** Returns the lowest Raft index whose values the log or a snapshot may still have. */
    oldestIndex(): number;
    eraseThrough(index: number): Promise<void>;
  };
  /** The server's data directory. Undefined for a server that stores nothing on disk. */
  readonly dataDir: string | undefined;
}

export class Purger implements Disposable {
  readonly #options: PurgerOptions;
  readonly #path: string | undefined;
  readonly #stopped = new AbortController();
  #subscription: Disposable | undefined;
  /** The IDs of the purges that this server has completed. Undefined until the file is read. */
  #completed: ReadonlySet<string> | undefined;
  #roundEnded = new AbortController();
  #isRunning = false;
  /** The reason why the last round has failed; "" if it has not. */
  error = "";

  constructor(options: PurgerOptions) {
    this.#options = options;
    this.#path = options.dataDir && join(options.dataDir, "purges.json");
  }

  /** Completes the purges of the current state, and all later ones. Call it once Raft runs. */
  start(): void {
    const { store } = this.#options;
    this.#subscription = store.observe({
      table: "systemMetadata",
      applied: ({ systemMetadata }, _index, changes) => {
        // The command of a purge changes only its record and an index, so long lists are skipped.
        const isPurge =
          changes.length < 8 &&
          changes.some(
            ({ table, key }) =>
              table === systemMetadata && key.startsWith(SYSTEM_METADATA.purgePrefix),
          );
        if (isPurge) void this.#run();
        return false;
      },
      restored: () => void this.#run(),
    });
    void this.#run();
  }

  /** Waits for a purge, even one that has yet to arrive. Returns whether it is complete. */
  async waitFor(purge: Pick<PurgeRecord, "ID" | "index">, maxMs: number): Promise<boolean> {
    const { clock } = this.#options.platform;
    const end = clock.now() + maxMs;
    while (!this.#isComplete(purge) && clock.now() < end && !this.#stopped.signal.aborted) {
      await pause(clock, Math.ceil(end - clock.now()), this.#roundEnded.signal);
    }
    return this.#isComplete(purge);
  }

  [Symbol.dispose](): void {
    this.#subscription?.[Symbol.dispose]();
    this.#stopped.abort();
    this.#roundEnded.abort();
  }

  /**
   * Returns whether nothing of a purge is left to do. The ID alone can't tell, because a repair can
   * fetch the old log again from a leader that has not purged yet.
   */
  #isComplete({ ID, index }: Pick<PurgeRecord, "ID" | "index">): boolean {
    return this.#completed?.has(ID) === true && this.#options.log.oldestIndex() > index;
  }

  async #run(): Promise<void> {
    if (this.#isRunning) return;
    this.#isRunning = true;
    const { platform, logger, store } = this.#options;
    const { signal } = this.#stopped;
    // The store calls its observers before it has finished the command.
    await Promise.resolve();

    for (let failureCount = 0; !signal.aborted;) {
      try {
        const purges = listPurges(store.view());
        if (purges.every((purge) => this.#isComplete(purge))) break;
        await this.#runRound(purges);
        [this.error, failureCount] = ["", 0];
        this.#roundEnded.abort();
        this.#roundEnded = new AbortController();
      } catch (error) {
        if (signal.aborted) break;
        this.error = messageOf(error);
        logger.warn("failed to purge past values; retrying", { error: this.error });
        await pause(platform.clock, backoffMs((failureCount += 1)), signal);
      }
    }
    this.error = "";
    this.#isRunning = false;
  }

  async #runRound(purges: readonly PurgeRecord[]): Promise<void> {
    const { platform, logger, history, log } = this.#options;
    this.#completed ??= await this.#readCompleted();
    const pending = purges.filter((purge) => !this.#isComplete(purge));
    if (pending.length === 0) return;

    const index = pending.reduce((highest, purge) => Math.max(highest, purge.index), 0);
    await history.erase(pending);
    await log.eraseThrough(index);
    if (log.oldestIndex() <= index) throw new Error(`the log still has entries before ${index}`);

    const ids = purges.map(({ ID }) => ID);
    this.#stopped.signal.throwIfAborted();
    if (this.#path) await platform.disk.replace(this.#path, Buffer.from(JSON.stringify(ids)));
    this.#completed = new Set(ids);
    logger.info("purged past values", { index });
  }

  /** Reads the IDs from the disk. A damaged file counts as empty, which only repeats the purges. */
  async #readCompleted(): Promise<ReadonlySet<string>> {
    const { disk } = this.#options.platform;
    try {
      const bytes = this.#path ? await disk.read(this.#path) : undefined;
      return new Set(bytes && (JSON.parse(Buffer.from(bytes).toString()) as string[]));
    } catch {
      return new Set();
    }
  }
}
