/**
 * Commits snapshots that may be the backup of a restore: those that a leader stores for a restore,
 * and all that a follower receives.
 *
 * A backup is not committed when it is stored, so it is valid only in the term that sent it. In a
 * later term, this server may have acknowledged entries, and the backup would replace them: at
 * once, or as the newest snapshot at the next start.
 *
 *     flush the data ─► still wanted? ─► write meta.json ─► still wanted? ─► install, or remove
 *                       └──────────── no write of the log counts as durable ────────────────┘
 *
 * Votes and acknowledgments of a later term wait for a write of the log. So the server gives none
 * while an unwanted snapshot is on its disk.
 */
import { SerialQueue } from "../../platform/index.ts";
import { RaftError, type SnapshotSink, type SnapshotStore, type StoredSnapshot } from "../api.ts";
import type { DiskWriter } from "../disk-writer.ts";

export interface SnapshotClaim {
  /**
   * Whether the snapshot should still be committed. Once it has returned false, it must never
   * return true.
   */
  readonly isWanted: () => boolean;
  /**
   * Makes the server use the stored snapshot. It is called right after `isWanted`, so that the term
   * cannot change in between.
   */
  readonly install: (stored: StoredSnapshot) => void;
}

export class SnapshotGate {
  readonly #snapshots: SnapshotStore;
  readonly #writer: Pick<DiskWriter, "holdUntil">;
  readonly #commits = new SerialQueue();

  constructor(snapshots: SnapshotStore, writer: Pick<DiskWriter, "holdUntil">) {
    this.#snapshots = snapshots;
    this.#writer = writer;
  }

  /** Resolves once no unwanted snapshot can be the newest one. */
  get idle(): Promise<void> {
    return this.#commits.idle;
  }

  /**
   * Commits and installs a written snapshot, if it is still wanted.
   *
   * @throws {RaftError} "leadershipLost" if the snapshot is no longer wanted. After any error, the
   *   caller aborts the sink
   */
  async commit(sink: SnapshotSink, claim: SnapshotClaim): Promise<void> {
    await sink.flush();
    // Snapshots pass one at a time, because the server installs the newest one, which must not be
    // the unwanted one of another term.
    const committed = this.#commits.run(() => this.#commitIfWanted(sink, claim));
    this.#writer.holdUntil(this.#commits.idle);
    await committed;
  }

  async #commitIfWanted(sink: SnapshotSink, { isWanted, install }: SnapshotClaim): Promise<void> {
    if (isWanted()) {
      const stored = await sink.commit();
      if (isWanted()) return install(stored);
      await this.#snapshots.remove(stored);
    }
    throw new RaftError("leadershipLost");
  }
}
