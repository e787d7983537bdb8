/**
 * Records the changes of each command that this server applies, with their time and author. The
 * state machine never waits for the history.
 *
 * Invariants:
 *
 * 1. Each change is either in its journal exactly once, or inside a range of Raft indexes that the
 *    journal marks as a gap. A replay of the log adds only the changes that a journal lacks.
 * 2. An empty journal starts when the server has caught up with a leader. So it never gets a value
 *    that was replaced before this server first ran, or before a purge.
 */
import { filterInSteps, forEachInSteps, type Steps } from "../../collections/index.ts";
import { timeAt } from "../../encoding/go/index.ts";
import {
  isProcessCheck,
  LEFTOVER_KEY,
  type ChangeKind,
  type HealthCheck,
  type Session,
  type StateChange,
} from "../../model/index.ts";
import { every, waitAtMost, type Logger, type Meter, type Platform } from "../../platform/index.ts";
import {
  describeChanges,
  eventOf,
  nodeAt,
  tokenDescriptionOf,
  type CommandStamp,
  type RecordChange,
  type RecordedChange,
  type PreparingObserver,
  type Tables,
} from "../state/index.ts";
import { eraseValues } from "./erase-values.ts";
import { JournalFiles } from "./journal-files.ts";
import type { ChangeAuthor } from "./journal-format.ts";
import { Journal, SEGMENT_AGE_SHARE, type JournalOptions } from "./journal.ts";
import type { PurgeRecord } from "./purge-record.ts";

const MIB = 1024 * 1024;
/**
 * The history is split into three journals (logs of changes), each with its own size limit and
 * kinds of records. That way a KV key that is written all the time cannot displace the record of a
 * node's failure or of a changed intention.
 */
const JOURNALS: readonly (readonly [name: string, maxBytes: number, readonly ChangeKind[]])[] = [
  ["keys", 128 * MIB, ["key", "session"]],
  ["catalog", 96 * MIB, ["node", "service", "check"]],
  ["configuration", 32 * MIB, ["config-entry", "intention", "acl", "query", "leader", "snapshot"]],
];
const FLUSH_DELAY_MS = 1000;
/**
 * The longest time that the server waits for the disk when it loads the history at its start,
 * deletes it on an operator's request, or writes it at shutdown.
 */
const DISK_WAIT_MS = 5000;
const TRIM_INTERVAL_MAX_MS = 3_600_000;

/** The progress of Raft on this server. */
interface AppliedLog {
  appliedIndex(): number;
  /** Returns the Raft index of this server's newest snapshot. */
  snapshotIndex(): number;
  /**
   * Whether the store has applied all entries that were committed a moment ago. If so, the next
   * command is new and not a replay.
   */
  isLive(): boolean;
}

interface HistoryOptions {
  readonly platform: Pick<Platform, "clock" | "disk" | "scheduler">;
  readonly logger: Logger;
  readonly meter: Meter;
  readonly log: AppliedLog;
  /** Name of this server. */
  readonly server: string;
  /** The server's data directory. Undefined for a server that stores nothing on disk. */
  readonly dataDir: string | undefined;
  /**
   * How long changes are kept. With 0, the history stays in memory and is never written to disk.
   */
  readonly retentionMs: number;
  readonly excludePrefixes: readonly string[];
  /**
   * The number of versions of a key that `?versions` returns. With 0, the history keeps no previous
   * values of any record.
   */
  readonly maxVersions: number;
}

export class History implements PreparingObserver, AsyncDisposable {
  readonly journals: readonly Journal[];
  readonly options: HistoryOptions;
  /**
   * Counts how often values were purged. If the count changes during a read, the reader must
   * discard its results, because they may contain purged values.
   */
  clearCount = 0;
  readonly #files: JournalFiles | undefined;
  readonly #trimTimer: Disposable | undefined;
  /**
   * A cache of who made recent changes (token description and node name), so that these are not
   * looked up for each command. The key is the token's accessor ID and the sender's address. It is
   * cleared whenever the history is written to disk.
   */
  readonly #authors = new Map<string, ChangeAuthor>();
  /**
   * For each check in the status warning or critical, the time at which it got that status, in
   * milliseconds since 1970. By node name and check ID.
   */
  readonly #failingSince = new Map<string, number>();
  /**
   * For each session that deletes its keys when it ends, the token and address that created it, by
   * session ID. The history names this creator as the author of those deletions.
   */
  readonly #sessionStamps = new Map<string, CommandStamp>();
  #flushTimer: Disposable | undefined;
  #isOpen = false;
  #isClosed = false;
  #hasCaughtUp = false;
  /** The Raft index of the last applied command or restored snapshot. */
  #appliedIndex = 0;
  #purgedIndex = 0;
  #leader: string | undefined;
  /**
   * A change of leader that is not recorded yet. Each entry of a journal needs a Raft index of its
   * own, but an election is not a command. So it is recorded at a later index at which no command
   * was applied.
   */
  #election: { readonly wallMs: number; readonly changes: readonly RecordedChange[] } | undefined;

  constructor(options: HistoryOptions) {
    const { platform, logger, meter, dataDir, retentionMs } = options;
    const { clock } = platform;
    this.options = options;
    this.journals = JOURNALS.map(([name, maxBytes, kinds]) => {
      const readFile: JournalOptions["readFile"] = async (segment) =>
        (await this.#files?.read(name, segment)) ?? new Uint8Array();
      return new Journal({ name, maxBytes, kinds, retentionMs, clock, logger, meter, readFile });
    });
    const files = { ...options, journals: this.journals, isDurable: retentionMs > 0 };
    this.#files = dataDir === undefined ? undefined : new JournalFiles({ ...files, dataDir });
    const trimMs = Math.min(TRIM_INTERVAL_MAX_MS, retentionMs * SEGMENT_AGE_SHARE);
    if (trimMs > 0) {
      this.#trimTimer = every(clock, Math.max(FLUSH_DELAY_MS, trimMs), () => this.flushSoon());
    }
  }

  /**
   * The highest Raft index up to which any journal of the history has recorded; 0 if none has
   * started.
   */
  get lastIndex(): number {
    return Math.max(...this.journals.map(({ lastIndex = 0 }) => lastIndex));
  }

  /**
   * Loads the journals from their files. Call it before the first command is applied. Files that
   * are not loaded are deleted.
   *
   * @param minIndex a journal that ends before this index (a Raft index) is left over from another
   *   Raft log, and is not loaded
   */
  async open(minIndex: number): Promise<void> {
    const { platform, retentionMs } = this.options;
    let isLate = false;
    const loading = this.journals.map(async (journal) => {
      const found = retentionMs > 0 ? await this.#files?.load(journal.name) : undefined;
      if (found !== undefined && found.lastIndex >= minIndex && !isLate) {
        journal.resume(found.segments, found.lastIndex);
      }
    });
    await waitAtMost(
      platform.clock,
      DISK_WAIT_MS,
      Promise.allSettled(loading).then(() => {}),
    );
    isLate = true;
    this.#isOpen = true;
    this.flushSoon();
  }

  *prepare(
    tables: Tables,
    index: number,
    changes: readonly RecordChange[],
    stamp?: CommandStamp,
  ): Steps<() => boolean> {
    this.#beginIfLive(index - 1);
    const isElected = this.#recordElection(index - 1);

    try {
      const additions = yield* this.#prepareEntries(tables, index, changes, stamp);
      return () => {
        this.#appliedIndex = index;
        if (additions.length === 0) return isElected;
        for (const add of additions) add();
        this.flushSoon();
        return true;
      };
    } catch (error) {
      return () => {
        this.#appliedIndex = index;
        for (const journal of this.journals) {
          journal.addGap(index - 1, index, "the server has failed to record them");
        }
        throw error;
      };
    }
  }

  /** Returns the functions that record the changes of a command; none if no change matters. */
  *#prepareEntries(
    tables: Tables,
    index: number,
    changes: readonly RecordChange[],
    stamp: CommandStamp | undefined,
  ): Steps<readonly (() => void)[]> {
    const { log, platform } = this.options;
    const described = yield* describeChanges(tables, index, changes, {
      wallMs: stamp?.wallMs ?? platform.clock.wallMs(),
      keepsValues: this.keepsValues,
      excludePrefixes: this.options.excludePrefixes,
    });
    if (described.length === 0) return [];

    const kinds = new Set<ChangeKind>();
    yield* forEachInSteps(described, ({ Kind }) => kinds.add(Kind));
    const wallMs = stamp?.wallMs ?? (log.isLive() ? Math.floor(platform.clock.wallMs()) : 0);
    // `#authors` caches the token description and node name that are shown with each change, and
    // this command may have changed them. An outdated text on a later change would reveal that
    // its author also made an earlier change, which the reader may have no permission to see. So
    // the cache is cleared.
    if (kinds.has("node") || kinds.has("acl")) this.#authors.clear();
    const author = stamp && this.#authorOf(stamp, tables, changes);
    const creator = kinds.has("session")
      ? yield* this.#trackSessions(tables, changes, stamp)
      : undefined;
    const keyAuthor = author ?? (creator && this.#authorOf(creator, tables, changes));

    const additions: (() => void)[] = [];
    for (const journal of this.journals) {
      if (!journal.kinds.some((kind) => kinds.has(kind))) continue;
      const own =
        kinds.size === 1
          ? described
          : yield* filterInSteps(described, ({ Kind }) => journal.kinds.includes(Kind));
      const hasKeys = kinds.has("key") && journal.kinds.includes("key");
      const entry = { index, wallMs, author: hasKeys ? keyAuthor : author, changes: own };
      additions.push(yield* journal.prepare(entry));
    }
    if (kinds.has("check")) {
      const checks = yield* filterInSteps(described, ({ Kind }) => Kind === "check");
      additions.push(() => checks.forEach((check) => this.#noteStatus(check, wallMs)));
    }
    if (kinds.has("service") && wallMs > 0) {
      const starting = yield* findStartingApps(tables, changes);
      additions.push(() => starting.forEach((key) => this.#failingSince.set(key, wallMs)));
    }
    return additions;
  }

  restored(): void {
    const index = this.options.log.snapshotIndex();
    const reason = "the server has loaded a snapshot instead of these changes";
    for (const journal of this.journals) {
      const isShown = this.#hasCaughtUp && journal.kinds.includes("snapshot");
      const changes = isShown ? [eventOf("snapshot", "restored", "")] : [];
      journal.addGap(Math.min(this.#appliedIndex, index - 1), index, reason, changes);
    }
    this.#appliedIndex = index;
    this.#failingSince.clear();
    this.#sessionStamps.clear();
    this.flushSoon();
  }

  leaderChanged(name: string): void {
    if (this.#leader !== undefined && this.#leader !== name) {
      const wallMs = Math.floor(this.options.platform.clock.wallMs());
      this.#election = { wallMs, changes: [eventOf("leader", "elected", name)] };
    }
    this.#leader = name;
  }

  /**
   * Returns whether a key is excluded from the history, so that its changes are neither recorded
   * nor shown.
   */
  isExcluded(key: string): boolean {
    // After an upgrade, a server can replay such keys from its log, even if they were deleted.
    if (LEFTOVER_KEY.test(key)) return true;
    return this.options.excludePrefixes.some((prefix) => key.startsWith(prefix));
  }

  get keepsValues(): boolean {
    return this.options.maxVersions > 0;
  }

  /** Returns the time at which a failing check got its status; null if unknown. */
  failingSince({ Node, CheckID }: Pick<HealthCheck, "Node" | "CheckID">): StateChange["Time"] {
    const wallMs = this.#failingSince.get(`${Node}\0${CheckID}`);
    return wallMs === undefined ? null : timeAt(wallMs);
  }

  /**
   * Writes to disk up to which index the journals are complete. Call it when Raft takes a snapshot,
   * because a restart replays only the commands after the snapshot.
   */
  checkpoint(): void {
    const index = this.options.log.appliedIndex();
    this.#beginIfLive(index);
    for (const journal of this.journals) journal.advance(index);
    void this.#flush();
  }

  /**
   * Writes the queued changes to disk after `FLUSH_DELAY_MS`, so that one write covers many
   * changes. If the disk is nearly full at that time, the files of the history are deleted instead,
   * to leave the space to the Raft log.
   */
  flushSoon(): void {
    if (this.#isClosed) return;
    this.#flushTimer ??= this.options.platform.clock.after(FLUSH_DELAY_MS, () => {
      this.#flushTimer = undefined;
      void this.#flush();
    });
  }

  /**
   * Deletes the whole history, and records nothing until this server has caught up with the
   * leader's log again.
   */
  reset(): void {
    this.#clear();
    this.#hasCaughtUp = false;
    this.flushSoon();
  }

  /**
   * Deletes all recorded changes. Changes up to `throughIndex` are not recorded later either, even
   * if this server has yet to apply them.
   *
   * @returns whether the files are already deleted; if not, later flushes try again
   */
  async purge(throughIndex: number): Promise<boolean> {
    const { log, platform } = this.options;
    this.#purgedIndex = Math.max(this.#purgedIndex, throughIndex, log.appliedIndex());
    this.#clear();
    if (this.#hasCaughtUp) for (const journal of this.journals) journal.begin(this.#purgedIndex);
    let isDeleted = false;
    const deleting = this.#flush().then((isSwept) => void (isDeleted = isSwept));
    await waitAtMost(platform.clock, DISK_WAIT_MS, deleting);
    return isDeleted;
  }

  /**
   * Erases the previous values that purges cover. This server must have applied their records.
   *
   * @throws {RollcallError} `disk/failed` if a file may still have such a value
   */
  async erase(purges: readonly PurgeRecord[]): Promise<void> {
    const pause = () => this.options.platform.scheduler.yield("bulk", "history");
    for (const journal of this.journals.filter(({ kinds }) => kinds.includes("key"))) {
      try {
        await eraseValues(journal, purges, { files: this.#files, pause });
      } finally {
        this.clearCount += 1;
      }
    }
  }

  /** Writes the last changes. Call it after Raft has stopped. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    this.#flushTimer?.[Symbol.dispose]();
    this.#trimTimer?.[Symbol.dispose]();
    using files = this.#files;
    if (files === undefined || !this.#isOpen) return;
    for (const journal of this.journals) journal.advance(this.#appliedIndex);
    await waitAtMost(
      this.options.platform.clock,
      DISK_WAIT_MS,
      this.#flush().then(() => {}),
    );
  }

  async #flush(): Promise<boolean> {
    this.#authors.clear();
    for (const journal of this.journals) {
      journal.trim();
      if (!this.#isClosed) void this.#shrink(journal);
      while (journal.encodeNext()) await this.options.platform.scheduler.yield("bulk", "history");
    }
    if (this.#files === undefined) return true;
    // `sync` deletes every file that the journals in memory do not list. Until `open` has loaded
    // them they list none, so `sync` would delete the whole history.
    return this.#isOpen && this.#files.sync();
  }

  /**
   * Drops data from a journal that exceeds its limits. A flush does not await the result, because
   * shrinking reads files, which can take long.
   */
  #shrink(journal: Journal): Promise<void> {
    const { clock, scheduler } = this.options.platform;
    const sync = async (): Promise<void> => void (await this.#files?.sync());
    return journal.shrink(
      () => scheduler.yield("bulk", "history"),
      () => waitAtMost(clock, DISK_WAIT_MS, sync()),
    );
  }

  #clear(): void {
    this.clearCount += 1;
    for (const journal of this.journals) journal.clear();
  }

  #beginIfLive(appliedIndex: number): void {
    if (this.#hasCaughtUp || !this.options.log.isLive()) return;
    this.#hasCaughtUp = true;
    // After a recovery that lost log entries, the journals are ahead of the log, and new commands
    // reuse their indexes. The recorded changes no longer match the log, so they are deleted.
    if (this.lastIndex > appliedIndex) this.#clear();
    for (const journal of this.journals) journal.begin(Math.max(appliedIndex, this.#purgedIndex));
    this.flushSoon();
  }

  #recordElection(index: number): boolean {
    const election = this.#election;
    if (election === undefined || index <= this.#appliedIndex || !this.options.log.isLive()) {
      return false;
    }
    const journal = this.journals.find(({ kinds }) => kinds.includes("leader"));
    journal?.add({ ...election, index, author: undefined });
    this.#election = undefined;
    this.flushSoon();
    return true;
  }

  #authorOf(
    { accessorId, source: address, isCallerUnknown }: CommandStamp,
    tables: Tables,
    changes: readonly RecordChange[],
  ): ChangeAuthor | undefined {
    const key = accessorId + address + (isCallerUnknown ? "?" : "");
    if (key === "") return undefined;
    let author = this.#authors.get(key);
    if (author === undefined) {
      const description = tokenDescriptionOf(tables, changes, accessorId);
      author = { accessorId, description, address, node: nodeAt(tables, address) };
      if (isCallerUnknown) author = { ...author, isCallerUnknown };
      this.#authors.set(key, author);
    }
    return author;
  }

  /**
   * Remembers who creates sessions with the behavior `delete`. When such a session expires, the
   * leader deletes its keys with a command that has no author. The history names the creator of the
   * session instead, who chose this behavior.
   *
   * @returns the token and address of the creator, if all such sessions that the command ends have
   *   the same creator
   */
  *#trackSessions(
    tables: Tables,
    changes: readonly RecordChange[],
    stamp: CommandStamp | undefined,
  ): Steps<CommandStamp | undefined> {
    const creators = new Map<string | undefined, CommandStamp | undefined>();
    const ofSessions = yield* filterInSteps(changes, ({ table }) => table === tables.sessions);
    for (const { key, previous, next } of ofSessions) {
      if (((next ?? previous) as Session).Behavior !== "delete") {
        continue;
      }
      const creator = this.#sessionStamps.get(key);
      if (next === undefined) {
        creators.set(creator && creator.accessorId + creator.source, creator);
        this.#sessionStamps.delete(key);
      } else if (stamp !== undefined) this.#sessionStamps.set(key, stamp);
    }
    return creators.size === 1 ? [...creators.values()][0] : undefined;
  }

  #noteStatus({ details: { Node, CheckID, Status } }: RecordedChange, wallMs: number): void {
    const key = `${Node}\0${CheckID}`;
    if (Status === "" || Status === "passing" || wallMs === 0) this.#failingSince.delete(key);
    else this.#failingSince.set(key, wallMs);
  }
}

/**
 * Returns the keys in `#failingSince` of the critical process checks that a command has created.
 * The history omits the first result of a new instance, but `rollcall status` needs its time to
 * tell an app that is starting from one that is stuck.
 */
function* findStartingApps(tables: Tables, changes: readonly RecordChange[]): Steps<string[]> {
  const keys: string[] = [];
  yield* forEachInSteps(changes, ({ table, previous, next }) => {
    if (table !== tables.checks || previous !== undefined || next === undefined) return;
    const check = next as HealthCheck;
    if (check.Status === "critical" && isProcessCheck(check)) {
      keys.push(`${check.Node}\0${check.CheckID}`);
    }
  });
  return keys;
}
