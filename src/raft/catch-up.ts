/**
 * Decides whether a server's state machine follows the log of its leader, so that it may answer stale reads. Contact with a leader does
 * not show this: heartbeats also reach a server that cannot store or decode the entries.
 */
import type { Instant } from "../platform/index.ts";
import type { Index } from "./entry.ts";

export class CatchUp {
  readonly #stallMs: number;
  readonly #earlierCommit: Index;
  /** The lowest and the latest commit index that leaders have reported since the start. */
  #firstCommit: Index | undefined;
  #latestCommit: Index = 0;
  /** The applied index at the last report. */
  #applied: Index = 0;
  #progressAt = 0;
  #reportAt = 0;

  /**
   * @param stallMs a server that applies none of its missing entries for this time, while it has a leader, has stopped applying
   * @param earlierCommit the commit index at which it had caught up before its start, if any. It counts until a leader reports one
   */
  constructor(stallMs: number, earlierCommit: Index = Infinity) {
    this.#stallMs = stallMs;
    this.#earlierCommit = earlierCommit;
  }

  /** Notes a message of the leader. @param commit its commit index; 0 in a heartbeat */
  report(commit: Index, applied: Index, now: Instant): void {
    if (this.#hasProgress(applied)) this.#progressAt = now;
    this.#applied = applied;
    this.#reportAt = now;
    if (commit === 0) return;
    this.#firstCommit = Math.min(this.#firstCommit ?? commit, commit);
    this.#latestCommit = commit;
  }

  /** The result does not change while no leader reports, so stale reads continue without a quorum. */
  isCaughtUp(applied: Index): boolean {
    if (applied < (this.#firstCommit ?? this.#earlierCommit)) return false;
    return this.#hasProgress(applied) || this.#reportAt - this.#progressAt < this.#stallMs;
  }

  #hasProgress(applied: Index): boolean {
    return applied >= this.#latestCommit || applied !== this.#applied;
  }
}
