/**
 * The replicated log of a server: Raft over the state store. Raft runs from the start, without any
 * members in a server that is not bootstrapped yet; `bootstrap` makes it a member of a new
 * cluster.
 */
import { messageOf, RollcallError } from "../../errors/index.ts";
import type { Command } from "../../model/index.ts";
import type { Logger, Platform } from "../../platform/index.ts";
import {
  bootstrap,
  isVoter,
  prepareFirstState,
  RaftError,
  startRaft,
  type Change,
  type Condition,
  type Configuration,
  type FirstSnapshot,
  type Peer,
  type Raft,
  type RaftOptions,
  type ReadIndexRequest,
  type StateMachine,
  type Transport,
} from "../../raft/index.ts";
import type { ApplyResult, CommandChunk, CommandStamp } from "../state/index.ts";
import { HEARTBEAT_INTERVAL_MS, type Consensus, type RaftMember } from "./consensus.ts";
import type { RaftStorage } from "./raft-storage.ts";

/**
 * The heartbeat timeout. This and the following timeouts are hashicorp/raft's defaults, and
 * `raft_multiplier` applies to all but the last.
 */
const HEARTBEAT_TIMEOUT_MS = 1000;
const ELECTION_TIMEOUT_MS = 1000;
const LEASE_TIMEOUT_MS = 500;
const COMMIT_TIMEOUT_MS = 50;
/**
 * After a pause of this length in the writes, the leader sends the next commit index at once, which
 * wakes the blocking queries of followers. The writes of a series need no additional message.
 */
const COMMIT_PAUSE_MS = 5;
/** The longest delay of entries for a follower that keeps answering after their commit. */
const LATE_FOLLOWER_MS = 10;

const LIMITS = {
  batchEntriesMax: 256,
  batchBytesMax: 512 * 1024,
  inflightMax: 32,
  recentBytesMax: 8 * 1024 * 1024,
  uncommittedEntriesMax: 32_768,
} as const;

const STARTING: Condition = { kind: "behind", reason: "it is starting", hasState: false };

/**
 * The condition of a leader that gets too little processor time. A follower would fall behind its
 * leader, but a leader has nothing to fall behind. The kind is not `stalled`, because the leader
 * would then transfer its leadership to a server that probably has the same limit.
 */
const STARVED: Condition = {
  kind: "behind",
  reason: "it gets too little CPU time",
  hasState: true,
};

export interface RaftConsensusOptions {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly self: Peer;
  readonly transport: Transport;
  readonly stateMachine: StateMachine<ApplyResult>;
  /** Encodes a command as log entries: several if it is too large for one. */
  readonly entriesOf: (command: Command, stamp?: CommandStamp) => readonly CommandChunk[];
  readonly settings: {
    readonly multiplier: number;
    readonly snapshotThreshold: number;
    readonly takesEarlySnapshots?: boolean;
    readonly snapshotIntervalMs: number;
    readonly trailingLogs: number;
  };
  /**
   * Returns a server's current address, which can be newer than the one in the Raft configuration.
   */
  readonly addressOf: (id: string, configured: string | undefined) => string | undefined;
  readonly supportsPreVote: (id: string) => boolean;
  readonly requestReadIndex: NonNullable<RaftOptions<ApplyResult>["requestReadIndex"]>;
  /** Called when Raft has stopped because of an error. */
  readonly onFailure: (error: Error) => void;
}

/**
 * The replicated log, implemented with Raft. Until `start` has resolved, the server is a follower
 * without a log and without a leader.
 */
export class RaftConsensus implements Consensus {
  readonly #options: RaftConsensusOptions;
  readonly #listeners = new Set<() => void>();
  readonly #conditionListeners = new Set<() => void>();
  #stall: string | undefined;
  #isStarved = false;
  /** The start of Raft after it has stopped for a repair. */
  #restarting: Promise<void> | undefined;
  #isClosed = false;
  #hasOnlyOwnData = false;
  restoreCount = 0;
  #storage: RaftStorage | undefined;
  #raft: Raft<ApplyResult> | undefined;
  /** The subscription to Raft's events. `bootstrap` replaces it, because it restarts Raft. */
  #subscription: Disposable | undefined;

  constructor(options: RaftConsensusOptions) {
    this.#options = options;
  }

  get isLeader(): boolean {
    return this.#raft?.status.role === "leader";
  }
  get isCandidate(): boolean {
    const role = this.#raft?.status.role;
    return role === "preCandidate" || role === "candidate";
  }
  get leader(): Peer | undefined {
    return this.#raft?.leader();
  }
  get term(): number {
    return this.#raft?.status.term ?? 0;
  }
  get lastIndex(): number {
    return this.#raft?.lastIndex ?? 0;
  }
  get lastTerm(): number {
    return this.#raft?.lastTerm ?? 0;
  }
  get commitIndex(): number {
    return this.#raft?.commitIndex ?? 0;
  }
  get appliedIndex(): number {
    return this.#raft?.applied.index ?? 0;
  }
  get appliedTerm(): number {
    return this.#raft?.applied.term ?? 0;
  }
  get lastContactMs(): number | undefined {
    return this.#raft?.lastContactMs;
  }
  get stateAgeMs(): number | undefined {
    return this.#raft?.stateAgeMs;
  }
  get condition(): Condition {
    const condition = this.#raft?.condition ?? STARTING;
    return this.#isStarved && this.isLeader && condition.kind === "current" ? STARVED : condition;
  }
  get isStarved(): boolean {
    return this.condition === STARVED;
  }
  get members(): readonly RaftMember[] {
    if (this.#raft === undefined) return [];
    const { configuration } = this.#raft;
    return configuration.servers.map(({ id, address }) => {
      return { id, address, isVoter: isVoter(configuration, id) };
    });
  }
  get membersIndex(): number {
    return this.#raft?.configurationIndex ?? 0;
  }
  get snapshot(): { readonly index: number; readonly term: number } {
    return this.#storage?.snapshots.newest ?? { index: 0, term: 0 };
  }
  get oldestIndex(): number {
    const { wal, snapshots } = this.#storage ?? {};
    return Math.min(wal?.firstIndex ?? 0, ...(snapshots?.all ?? []).map(({ index }) => index + 1));
  }
  /** Whether this server has neither log entries nor a snapshot, and has lost none. */
  get isNew(): boolean {
    if (this.condition.kind === "damaged") return false;
    return this.#storage?.wal.lastIndex === 0 && this.#storage.snapshots.newest === undefined;
  }

  /** Whether this process has bootstrapped the cluster, and it never had a peer or a restore. */
  get isAloneSinceBootstrap(): boolean {
    return this.#hasOnlyOwnData && this.membersIndex === 1 && this.members.length === 1;
  }

  lastResponseMs(id: string): number {
    return this.#raft?.lastResponseMs(id) ?? Infinity;
  }

  /** Takes ownership of the storage, also if it throws. */
  async start(storage: RaftStorage): Promise<void> {
    this.#storage = storage;
    await this.#run(storage);
  }

  async #run(storage: RaftStorage): Promise<void> {
    const { platform, logger, self, settings, ...options } = this.#options;
    const { multiplier } = settings;
    const raft = await startRaft({
      ...LIMITS,
      id: self.id,
      clock: platform.clock,
      scheduler: platform.scheduler,
      random: platform.random.fork("raft"),
      logger: logger.named("raft"),
      disk: platform.disk,
      directory: storage.directory,
      wal: storage.wal,
      snapshots: storage.snapshots,
      transport: options.transport,
      stateMachine: options.stateMachine,
      heartbeatTimeoutMs: HEARTBEAT_TIMEOUT_MS * multiplier,
      electionTimeoutMs: ELECTION_TIMEOUT_MS * multiplier,
      leaseTimeoutMs: LEASE_TIMEOUT_MS * multiplier,
      commitTimeoutMs: COMMIT_TIMEOUT_MS,
      commitPauseMs: COMMIT_PAUSE_MS,
      lateFollowerMs: LATE_FOLLOWER_MS,
      contactMs: HEARTBEAT_INTERVAL_MS,
      snapshotIntervalMs: settings.snapshotIntervalMs,
      snapshotThreshold: settings.snapshotThreshold,
      takesEarlySnapshots: settings.takesEarlySnapshots ?? false,
      trailingLogs: settings.trailingLogs,
      supportsPreVote: options.supportsPreVote,
      addressOf: options.addressOf,
      requestReadIndex: options.requestReadIndex,
    });

    this.#raft = raft;
    raft.setStall(this.#stall);
    this.#subscription = raft.subscribe((event) => {
      if (event.kind === "condition") return this.#notifyCondition();
      if (event.kind === "restart") return this.#restart(storage);
      if (event.kind === "failed") options.onFailure(event.error);
      this.#notify();
    });
    this.#notify();
    this.#notifyCondition();
  }

  #restart(storage: RaftStorage): void {
    if (this.#isClosed) return;
    this.#restarting = this.#run(storage).catch((error: unknown) =>
      this.#options.onFailure(error as Error),
    );
  }

  async markDamaged(reason: string): Promise<void> {
    await this.#call((raft) => raft.markDamaged(reason));
  }

  /** Reports that this server gets too little processor time, or enough again. */
  setStarved(isStarved: boolean): void {
    this.#isStarved = isStarved;
    this.#notifyCondition();
  }

  /**
   * Tells Raft why this server is stalled, or with undefined that it no longer is. See
   * `Raft.setStall`.
   */
  setStall(reason: string | undefined): void {
    this.#stall = reason;
    this.#raft?.setStall(reason);
  }

  /**
   * Bootstraps a new cluster. All its servers write the same configuration.
   *
   * @returns false if this server already has a log; nothing is changed then
   */
  async bootstrap(servers: readonly Peer[]): Promise<boolean> {
    const storage = this.#storage;
    if (storage === undefined || !this.isNew) return false;
    this.#subscription?.[Symbol.dispose]();
    await this.#raft?.[Symbol.asyncDispose]();
    let isDone = true;
    try {
      await bootstrap(storage.wal, configurationOfVoters(servers));
    } catch (error) {
      this.#options.logger.warn("failed to bootstrap cluster", { error: messageOf(error) });
      isDone = false;
    }
    this.#hasOnlyOwnData = isDone;
    await this.#run(storage);
    return isDone;
  }

  /**
   * Creates a new cluster, whose other voters get its state from this server.
   *
   * @param confirm runs just before the creation takes effect, and prevents it by throwing
   * @returns false if this server already has a log; nothing is changed then
   */
  async create(
    voters: readonly Peer[],
    snapshot: FirstSnapshot | undefined,
    confirm: () => Promise<void>,
  ): Promise<boolean> {
    const storage = this.#storage;
    const isAllowed = (): boolean => this.isNew && !this.#isClosed;
    if (storage === undefined || !isAllowed()) return false;
    await using first = await prepareFirstState(storage, configurationOfVoters(voters), snapshot);
    await confirm();
    if (!isAllowed()) return false;

    const commit = async (): Promise<boolean> => {
      this.#subscription?.[Symbol.dispose]();
      await this.#raft?.[Symbol.asyncDispose]();
      // A leader's entries can arrive until Raft has stopped.
      if (!isAllowed()) return false;
      await first.commit();
      return true;
    };
    const committing = commit();
    this.#restarting = Promise.allSettled([committing])
      .then(() => this.#run(storage))
      .catch((error: unknown) => this.#options.onFailure(error as Error));
    await this.#restarting;
    return await committing;
  }

  apply(command: Command, stamp?: CommandStamp): Promise<ApplyResult> {
    return this.#call((raft) => {
      const entries = this.#options.entriesOf(command, stamp);
      const first = entries[0];
      if (first !== undefined && entries.length === 1) return raft.apply(first.data);
      // The result of the last entry is the command's result.
      return raft.applyAll(entries).then((results) => results.at(-1) as ApplyResult);
    });
  }

  barrier(): Promise<void> {
    return this.#call((raft) => raft.barrier());
  }

  async confirm(safety: ReadIndexRequest["safety"] = "round"): Promise<void> {
    await this.#call((raft) => raft.readIndex(safety));
  }

  followerRead(safety: ReadIndexRequest["safety"]): Promise<boolean> {
    return this.#raft?.followerRead(safety) ?? Promise.resolve(false);
  }

  serveReadIndex(request: ReadIndexRequest): Promise<number> {
    return this.#call((raft) => raft.serveReadIndex(request));
  }

  async change(change: Change): Promise<void> {
    await this.#call((raft) => raft.change(change));
  }

  transferLeadership(to?: string): Promise<void> {
    return this.#call((raft) => raft.transferLeadership(to), requestRefused);
  }

  async restore(
    slices: AsyncIterable<Uint8Array>,
    index: number,
    install: () => void,
  ): Promise<void> {
    this.#hasOnlyOwnData = false;
    await this.#call((raft) => raft.restore(slices, index, install));
    this.restoreCount += 1;
    this.#notifyCondition();
  }

  eraseThrough(index: number): Promise<void> {
    return this.#call((raft) => raft.eraseThrough(index), requestRefused);
  }

  subscribe(listener: () => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  onCondition(listener: () => void): Disposable {
    this.#conditionListeners.add(listener);
    return { [Symbol.dispose]: () => void this.#conditionListeners.delete(listener) };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    if (this.#restarting !== undefined) await this.#restarting;
    this.#subscription?.[Symbol.dispose]();
    await this.#raft?.[Symbol.asyncDispose]();
    await this.#storage?.wal[Symbol.asyncDispose]();
  }

  async #call<T>(
    call: (raft: Raft<ApplyResult>) => Promise<T>,
    errorOf: (refusal: RaftError) => RollcallError = errorOfRefusal,
  ): Promise<T> {
    if (this.#raft === undefined) throw new RollcallError("raft/no-leader");
    try {
      return await call(this.#raft);
    } catch (error) {
      throw error instanceof RaftError ? errorOf(error) : error;
    }
  }

  #notifyCondition(): void {
    for (const listener of this.#conditionListeners) listener();
  }

  #notify(): void {
    for (const listener of this.#listeners) listener();
  }
}

const configurationOfVoters = (voters: readonly Peer[]): Configuration => ({
  servers: voters.map(({ id, address }) => ({ id, address, suffrage: "voter" })),
});

/** Reasons for which Raft refuses a command before it is in the log. */
const NEVER_PROPOSED: ReadonlySet<RaftError["reason"]> = new Set(["notLeader", "transferring"]);

/**
 * Converts a refusal by Raft into the error for the caller. Only commands that were never proposed
 * get `raft/no-leader`, which callers retry until there is a leader.
 */
export function errorOfRefusal(refusal: RaftError): RollcallError {
  if (!NEVER_PROPOSED.has(refusal.reason)) return requestRefused(refusal);
  return new RollcallError("raft/no-leader", undefined, { cause: refusal });
}

function requestRefused(refusal: RaftError): RollcallError {
  return new RollcallError("request/refused", refusal.message, { cause: refusal });
}
