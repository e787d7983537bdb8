/**
 * The recent changes of the cluster, with their times. Every server records them while it applies commands, so that a new
 * leader has them too. Commands have no time: those that a server missed, and applies later, are not recorded.
 */
import { timeAt } from "../go/index.ts";
import type { HistoryPage, StateChange } from "../model/index.ts";
import type { Clock } from "../platform/index.ts";
import {
  describeChanges,
  type RecordChange,
  type StoreObserver,
  type Tables,
} from "./state/index.ts";

/** Separate for keys and everything else: a key that is written every second must not displace the failure of a node. */
const CHANGES_MAX = 5000;
/** After this time without a leader, this server may have missed changes. */
const GAP_MS = 10_000;
/** A follower receives the changes that it missed within this time. */
const CATCH_UP_MS = 2000;

interface ChangeLogOptions {
  readonly clock: Clock;
  /** Name of this server. */
  readonly server: string;
}
/** The leader, as this server knows it. */
interface KnownLeader {
  readonly name: string;
  readonly isSelf: boolean;
}

export class ChangeLog implements StoreObserver {
  readonly #options: ChangeLogOptions;
  readonly #keys: StateChange[] = [];
  readonly #others: StateChange[] = [];
  /** Start of the recording; undefined before the first leader. */
  #since: { readonly wallMs: number; readonly nowMs: number } | undefined;
  /** Commands up to this index are older than the recording. */
  #oldIndex = 0;
  #leader: string | undefined;
  #leaderLostMs: number | undefined;
  /** A new leader: recorded with the next command, because a change needs an index of its own. */
  #election: Omit<StateChange, "Index"> | undefined;

  constructor(options: ChangeLogOptions) {
    this.#options = options;
  }

  applied(tables: Tables, index: number, changes: readonly RecordChange[]): boolean {
    if (!this.#isRecording(index)) return false;
    const described = describeChanges(tables, index, changes);
    if (described.length === 0 && this.#election === undefined) return false;
    if (this.#election !== undefined) this.#add({ Index: index, ...this.#election });
    this.#election = undefined;
    const Time = timeAt(this.#options.clock.wallMs());
    for (const change of described) this.#add({ ...change, Index: index, Time });
    return true;
  }

  restored(index: number): void {
    if (!this.#isRecording(index + 1)) return;
    this.#add({ Index: index, ...this.#event("snapshot", "restored", "") });
  }

  /** @param lastIndex of this server's log: it may apply older commands only now */
  leaderChanged(leader: KnownLeader | undefined, lastIndex: number): void {
    const { clock } = this.#options;
    const nowMs = clock.now();
    if (leader === undefined) {
      this.#leaderLostMs ??= nowMs;
      return;
    }
    const gapMs = this.#leaderLostMs === undefined ? 0 : nowMs - this.#leaderLostMs;
    this.#leaderLostMs = undefined;
    if (this.#since === undefined || gapMs > GAP_MS) {
      const delayMs = leader.isSelf ? 0 : CATCH_UP_MS;
      this.clear();
      this.#since = { wallMs: clock.wallMs() + delayMs, nowMs: nowMs + delayMs };
      this.#oldIndex = lastIndex;
    }
    if (this.#leader !== undefined && this.#leader !== leader.name) {
      this.#election = this.#event("leader", "elected", leader.name);
    }
    this.#leader = leader.name;
  }

  /** Deletes all changes, and records none until `leaderChanged` reports a leader. */
  clear(): void {
    this.#keys.length = 0;
    this.#others.length = 0;
    this.#since = undefined;
  }

  /** Returns the changes after an index, in their order. */
  after(index: number): HistoryPage {
    const Changes = [...newest(this.#others, index), ...newest(this.#keys, index)];
    return {
      Server: this.#options.server,
      Since: timeAt(this.#since?.wallMs ?? this.#options.clock.wallMs()),
      Gaps: [],
      Next: "",
      Changes: Changes.toSorted((a, b) => a.Index - b.Index),
    };
  }

  /** Returns the time of the command that is being applied; null if it is older than the recording. */
  timeOf(index: number): StateChange["Time"] | null {
    return this.#isRecording(index) ? timeAt(this.#options.clock.wallMs()) : null;
  }

  #isRecording(index: number): boolean {
    return (
      this.#since !== undefined &&
      index > this.#oldIndex &&
      this.#options.clock.now() >= this.#since.nowMs
    );
  }

  #event(Kind: StateChange["Kind"], Action: string, Name: string): Omit<StateChange, "Index"> {
    const Time = timeAt(this.#options.clock.wallMs());
    return { ...NO_DETAILS, Time, Kind, Action, Name };
  }

  #add(change: StateChange): void {
    const list = change.Kind === "key" ? this.#keys : this.#others;
    list.push(change);
    // Removes many at once, since each removal moves all others.
    if (list.length >= 2 * CHANGES_MAX) list.splice(0, CHANGES_MAX);
  }
}

const NO_DETAILS = {
  Node: "",
  Service: "",
  ServiceID: "",
  CheckID: "",
  Before: "",
  Status: "",
  Output: "",
  Count: 0,
  IsRecursive: false,
  Author: null,
  Previous: null,
  Withheld: "" as const,
};

/** Reads from the end: nearly all requests are for the last few changes. */
function newest(changes: readonly StateChange[], index: number): readonly StateChange[] {
  const first = Math.max(0, changes.length - CHANGES_MAX);
  let from = changes.length;
  while (from > first && (changes[from - 1]?.Index ?? 0) > index) from -= 1;
  return changes.slice(from);
}
