/**
 * Follows how far a server's state machine is behind its leader: whether it may answer stale reads,
 * and their age. Contact with a leader does not show this: heartbeats also reach a server that
 * cannot store or decode the entries.
 */
import type { Instant } from "../platform/index.ts";
import type { Index } from "./core/entry.ts";

/**
 * The maximum length of `#pending`. A further commit index replaces the last one in the list, which
 * makes the state appear older than it is.
 */
const PENDING_MAX = 64;
/**
 * The time after a silence in which messages are not trusted to show the leader's present state,
 * because they may have waited in a buffer.
 */
const BUFFERED_MS = 100;

export class CatchUp {
  readonly #stallMs: number;
  readonly #earlierCommit: Index;
  /** The lowest and the latest index that leaders have reported since the start. */
  #firstCommit: Index | undefined;
  #latestCommit: Index = 0;
  /** The applied index at the last report. */
  #applied: Index = 0;
  #progressAt = 0;
  #reportAt: Instant | undefined;
  #bufferedUntil = Number.NEGATIVE_INFINITY;
  /**
   * The commit indexes that this server has not applied yet, in ascending order. A state with
   * `index` has all entries that were committed before `at`.
   */
  readonly #pending: { readonly index: Index; readonly at: number }[] = [];
  #currentAt: number | undefined;

  /**
   * Creates the tracker for a server that has just started.
   *
   * @param stallMs a server that applies none of its missing entries for this time, while it has a
   *   leader, has stopped applying
   * @param earlierCommit the commit index at which it had caught up before its start, if any. It
   *   counts until a leader reports one
   */
  constructor(stallMs: number, earlierCommit: Index = Infinity) {
    this.#stallMs = stallMs;
    this.#earlierCommit = earlierCommit;
  }

  /**
   * Notes a message of the leader.
   *
   * @param commit its read index or commit index; 0 in a heartbeat of Consul
   */
  receive(commit: Index, applied: Index, now: Instant): void {
    if (now - (this.#reportAt ?? now) > this.#stallMs / 2) {
      this.#bufferedUntil = now + Math.min(BUFFERED_MS, this.#stallMs / 10);
    }
    this.report(commit, applied, now);
    if (commit > 0 && now >= this.#bufferedUntil) this.confirm(commit, now, applied);
  }

  /** Notes a commit index of a leader, which can be this server. */
  report(commit: Index, applied: Index, now: Instant): void {
    if (this.#hasProgress(applied)) this.#progressAt = now;
    this.#applied = applied;
    this.#reportAt = now;
    if (commit === 0) return;
    this.#firstCommit = Math.min(this.#firstCommit ?? commit, commit);
    this.#latestCommit = commit;
  }

  /** Notes that a state with `index` has all entries that were committed before `at`. */
  confirm(index: Index, at: number, applied: Index): void {
    const pending = this.#pending;
    this.currentAt(applied);
    while ((pending.at(-1)?.index ?? -1) >= index || pending.length >= PENDING_MAX) pending.pop();
    pending.push({ index, at });
  }

  /**
   * Returns the last time at which this state is known to have had all committed entries; undefined
   * if never since the start.
   */
  currentAt(applied: Index): number | undefined {
    const pending = this.#pending;
    for (let [first] = pending; first !== undefined && first.index <= applied; [first] = pending) {
      this.#currentAt = Math.max(this.#currentAt ?? first.at, first.at);
      pending.shift();
    }
    return this.#currentAt;
  }

  /** Whether the state has reached a leader's commit index, now or before the start. */
  hasCaughtUp(applied: Index): boolean {
    return applied >= (this.#firstCommit ?? this.#earlierCommit);
  }

  /**
   * Whether the state machine makes progress, or has been without progress for less than the stall
   * limit. The result does not change while no leader reports its commit index.
   */
  isApplying(applied: Index): boolean {
    return this.#hasProgress(applied) || (this.#reportAt ?? 0) - this.#progressAt < this.#stallMs;
  }

  #hasProgress(applied: Index): boolean {
    return applied >= this.#latestCommit || applied !== this.#applied;
  }
}
