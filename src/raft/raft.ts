/**
 * A Raft server: the core (core/core.ts) with a clock, a disk and a network.
 *
 *     apply ─► CallBatch ─► core.step ─► effects ─┬─ send ────► transport ──► core.step
 *                                                 ├─ persist ─► DiskWriter ─► core.step
 *                                                 └─ commit ──► Applier ────► state machine, caller
 *
 * All decisions are made by the core, in `#step`.
 */
import { messageOf, RollcallError, unreachable } from "../errors/index.ts";
import { clientMessageOf, paced, RepeatLimit, type Instant } from "../platform/index.ts";
import {
  RaftError,
  type CommandChunk,
  type Peer,
  type Raft,
  type RaftEvent,
  type RaftOptions,
  type ReadIndexRequest,
  type StoredSnapshot,
} from "./api.ts";
import { Applier, READ_BYTES_MAX } from "./applier.ts";
import { faultOfOrigin, faultOfResponse, isTermExhausted } from "./core/check-message.ts";
import { serverOf, type Change, type Configuration, type ServerId } from "./core/configuration.ts";
import { RaftCore } from "./core/core.ts";
import { DiskWriter } from "./disk-writer.ts";
import type {
  Effect,
  EffectOf,
  Input,
  Proposal,
  RaftStatus,
  ReadSafety,
  RpcId,
  SentRequest,
} from "./core/effects.ts";
import {
  BEFORE_FIRST,
  fromWalEntry,
  NO_DATA,
  type Entry,
  type Index,
  type Position,
  type Term,
} from "./core/entry.ts";
import { FollowerReads } from "./follower-reads.ts";
import { senderOf, type Response } from "./core/messages.ts";
import { CallBatch, PendingCalls } from "./pending-calls.ts";
import { RULES } from "./core/rules.ts";
import { SnapshotGate } from "./snapshots/snapshot-gate.ts";
import {
  restoreNewestSnapshot,
  sendNewestSnapshot,
  SnapshotReceiver,
  writeBackup,
} from "./snapshots/snapshot-stream.ts";
import { ConditionTracker } from "./condition-tracker.ts";
import type { Condition } from "./condition.ts";
import { eraseLog, type EraseParts } from "./erase-log.ts";
import { EventLog } from "./event-log.ts";
import type { DamageMark } from "./repair/damage-mark.ts";
import { Repair } from "./repair/repair.ts";
import { ReplayLimit } from "./replay-limit.ts";
import { Snapshotter } from "./snapshots/snapshotter.ts";
import { readLastContact, type LastContact } from "./last-contact.ts";
import {
  readSkippedEntries,
  readStoredLog,
  setOutdatedSnapshotsAside,
} from "./repair/stored-log.ts";
import { openVotingPartner, type VotingPartner } from "./repair/voting-partner.ts";
import type { WalState } from "./wal/index.ts";

/** The largest number of calls that may wait for their result. */
const PENDING_MAX = 65_536;
/**
 * Time after which pending commands are rejected while the disk accepts no writes. Until then, a
 * majority of the other servers can commit them.
 */
const DISK_OUTAGE_MS = 1000;
/**
 * The texts of disk errors that clients get. They name no file: only the server's log has that
 * detail.
 */
const DISK_TEXTS = {
  full: "no space left on device",
  failed: "the leader's disk is not accepting writes",
} as const;

/**
 * Loads the stored snapshot and log, and starts a Raft server on them.
 *
 * @param options the state machine must be empty
 * @throws {RollcallError} `disk/failed` if the data on disk is incomplete and no other server has a
 *   copy, or its term is too high
 */
export async function startRaft<Result>(options: RaftOptions<Result>): Promise<Raft<Result>> {
  const { stateMachine, wal, clock } = options;
  const skipped = await readSkippedEntries(options);
  await setOutdatedSnapshotsAside(options);
  const { log, mark } = await readStoredLog(options, await restoreNewestSnapshot(options));
  const lost = mark?.lost ?? BEFORE_FIRST;
  const term = Math.max(wal.hardState.term, log.runs.at(-1)?.term ?? log.snapshot.term);
  if (isTermExhausted(term)) {
    throw new RollcallError(
      "disk/failed",
      `term ${term} in ${options.directory} leaves no terms for further elections: repair it with "rollcall recover"`,
    );
  }
  const { rules = RULES, supportsPreVote = () => true } = options;
  const lastTerm = log.runs.at(-1)?.term ?? log.snapshot.term;
  const contact = await readLastContact(options, { index: log.lastIndex, term: lastTerm });
  const votingPartner = await openVotingPartner(options);
  const { partner } = votingPartner;
  const core = new RaftCore(
    {
      ...options,
      rules,
      supportsPreVote,
      faultOfCommand: stateMachine.faultOf && ((entry) => stateMachine.faultOf?.(entry)),
    },
    { hardState: wal.hardState, log, lost, partner, committedBefore: contact?.commitIndex ?? 0 },
    clock.now(),
  );
  await votingPartner.review(core.state);
  return new RaftServer(options, core, { contact, mark, skipped, votingPartner });
}

/** The small files that a server has read at its start. */
interface StoredFiles {
  readonly contact: LastContact | undefined;
  readonly mark: DamageMark | undefined;
  readonly skipped: ReadonlySet<Index>;
  readonly votingPartner: VotingPartner;
}

function errorOfDrop({ fault }: EffectOf<"drop">): Error {
  return fault === undefined
    ? new Error("request refused")
    : new RollcallError("wire/malformed", fault);
}

async function* none(): AsyncGenerator<Uint8Array, void> {}

interface PendingRpc {
  readonly resolve: (response: Response) => void;
  readonly reject: (error: Error) => void;
  readonly body: AsyncIterable<Uint8Array> | undefined;
}

/** A backup that replaces the state of the cluster. */
interface RestoreSource {
  readonly slices: AsyncIterable<Uint8Array>;
  readonly install: (() => void) | undefined;
  /** ID of the snapshot in which it is stored. */
  readonly storedAs?: string;
}

class RaftServer<Result> implements Raft<Result> {
  readonly #options: RaftOptions<Result>;
  readonly #core: RaftCore;
  readonly #applier: Applier<Result>;
  readonly #writer: DiskWriter;
  readonly #snapshotter: Snapshotter;
  readonly #gate: SnapshotGate;
  readonly #receiver: SnapshotReceiver;
  readonly #serving: Disposable;
  readonly #walSubscription: Disposable;
  readonly #listeners = new Set<(event: RaftEvent) => void>();
  readonly #calls: PendingCalls<Result>;
  readonly #refusals: RepeatLimit;
  readonly #eventLog: EventLog;
  readonly #batch: CallBatch;
  readonly #followerReads: FollowerReads;
  readonly #pendingRpcs = new Map<RpcId, PendingRpc>();
  readonly #replayLimit: ReplayLimit;
  readonly #tracker: ConditionTracker;
  readonly #repair: Repair;
  readonly #votingPartner: VotingPartner;
  #nextRpc = 1;
  /** The backup that belongs to the current step of the core, for the effects of that step. */
  #restoreSource: RestoreSource | undefined;
  #timer: Disposable | undefined;
  #outageTimer: Disposable | undefined;
  #timerAt = Number.POSITIVE_INFINITY;
  #announced: Condition;
  /** The effects of a step are being performed. No other step must start before the last one. */
  #isStepping = false;
  /** Prepares the files for the next start, after this server has stopped for a repair. */
  #restarting: Promise<void> | undefined;
  #stopped: RaftError | undefined;

  constructor(
    options: RaftOptions<Result>,
    core: RaftCore,
    { contact: earlierContact, mark, skipped, votingPartner }: StoredFiles,
  ) {
    this.#options = options;
    this.#core = core;
    this.#votingPartner = votingPartner;
    const { clock, wal, snapshots, transport } = options;
    this.#refusals = new RepeatLimit(clock);
    this.#eventLog = new EventLog({ ...options, addressOf: (id) => this.#peer(id)?.address });

    this.#writer = new DiskWriter({
      wal,
      onDurable: (ticket) => this.#step({ kind: "persisted", ticket }),
      onFailure: (error) => this.#fail(error),
    });
    this.#gate = new SnapshotGate(snapshots, this.#writer);
    this.#applier = new Applier(
      {
        ...options,
        skipped,
        beforeRebuild: async () => {
          await this.#snapshotter.idle();
          await this.#gate.idle;
        },
        onChange: () => this.#review(),
        onIdle: () => this.#reviewCatchUp(),
        onFailure: (error) => this.#onUnreadable(error),
      },
      { index: core.state.log.snapshot.index, term: core.state.log.snapshot.term },
    );

    this.#batch = new CallBatch(clock, (input) => this.#step(input));
    this.#followerReads = new FollowerReads(options, this, this.#applier);
    this.#replayLimit = new ReplayLimit(options, this);
    this.#calls = new PendingCalls((at, caller) => this.#applier.reportResult(at, caller));

    this.#receiver = new SnapshotReceiver({ ...options, gate: this.#gate });
    this.#snapshotter = new Snapshotter({
      ...options,
      intervalMs: options.snapshotIntervalMs,
      threshold: options.snapshotThreshold,
      takesEarly: options.takesEarlySnapshots ?? false,
      applied: () => (this.#tracker.isStateCorrect ? this.#applier.applied : BEFORE_FIRST),
      log: core.state.log,
      onTaken: (snapshot) => this.#step({ kind: "snapshotTaken", snapshot }),
    });

    const parts = { core, applier: this.#applier, snapshotter: this.#snapshotter };
    this.#repair = new Repair(options, { ...parts, restart: (work) => this.#restart(work) }, mark);
    this.#tracker = new ConditionTracker(options, {
      ...parts,
      repair: this.#repair,
      earlierContact,
    });
    this.#announced = this.condition;

    this.#serving = transport.serve((request, body) => {
      if (this.#stopped !== undefined) return Promise.reject(this.#stopped);
      // The request was meant for the previous owner of this address, so it must not be answered.
      if (senderOf(request) === options.id) return Promise.reject(new RaftError("notLeader"));
      if (faultOfOrigin(core.state, request) === undefined) this.#tracker.onRequest(request);
      return new Promise((resolve, reject) => {
        const rpc = this.#nextRpc++;
        this.#pendingRpcs.set(rpc, { resolve, reject, body });
        this.#step({ kind: "request", rpc, request });
      });
    });

    this.#walSubscription = wal.subscribe((state) => this.#onWalState(state));
    this.#review();
    this.#scheduleTick();
  }

  get status(): RaftStatus {
    const { role, term, leader } = this.#core;
    return { role, term, leader };
  }

  get configuration(): Configuration {
    return this.#core.configuration;
  }

  get configurationIndex(): Index {
    return this.#core.state.log.configurationIndex;
  }

  get lastIndex(): Index {
    return this.#core.lastIndex;
  }

  get commitIndex(): Index {
    return this.#core.commitIndex;
  }

  get applied(): Position {
    return this.#applier.applied;
  }

  get lastContactMs(): number | undefined {
    return this.#tracker.lastContactMs;
  }

  get stateAgeMs(): number | undefined {
    return this.#tracker.stateAgeMs;
  }

  get condition(): Condition {
    return this.#tracker.condition;
  }

  get lastTerm(): Term {
    return this.#core.state.log.last.term;
  }

  leader(): Peer | undefined {
    const { leader } = this.#core;
    return leader === undefined ? undefined : this.#peer(leader);
  }

  lastResponseMs(id: ServerId): number {
    const answeredAt = this.#core.state.leadership?.progress.get(id)?.answeredAt;
    return answeredAt === undefined ? Infinity : this.#options.clock.now() - answeredAt;
  }

  subscribe(listener: (event: RaftEvent) => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  async markDamaged(reason: string): Promise<void> {
    if (this.#stopped !== undefined) throw this.#stopped;
    const saved = this.#repair.markStateWrong(reason);
    this.#review();
    await saved;
  }

  setStall(reason: string | undefined): void {
    this.#tracker.stall = reason;
    this.#review();
  }

  apply(data: Uint8Array): Promise<Result> {
    return (this.#reserve(data.byteLength) ?? this.#propose("command", data)) as Promise<Result>;
  }

  applyAll(pieces: readonly CommandChunk[]): Promise<readonly Result[]> {
    const refusal = this.#reserve(pieces.reduce((sum, { data }) => sum + data.byteLength, 0));
    if (refusal !== undefined) return refusal;
    const results = pieces.map(({ data, extensions }) =>
      this.#propose("command", data, extensions),
    );
    return Promise.all(results) as Promise<Result[]>;
  }

  async barrier(): Promise<void> {
    await (this.#reserve(0) ?? this.#propose("barrier", NO_DATA));
  }

  async readIndex(safety: ReadSafety): Promise<Index> {
    const index = await this.#calls.start((call) => this.#batch.read(safety, call));
    await this.#applier.waitForIndex(index);
    return index;
  }

  followerRead(safety: ReadIndexRequest["safety"]): Promise<boolean> {
    return this.#stopped === undefined ? this.#followerReads.wait(safety) : Promise.resolve(false);
  }

  serveReadIndex(request: ReadIndexRequest): Promise<Index> {
    return this.#calls.start((call) => this.#step({ kind: "followerRead", call, ...request }));
  }

  async change(change: Change, latestIndex: Index = 0): Promise<Index> {
    let index = 0;
    await this.#calls.startUntilApplied(
      (call) => this.#step({ kind: "change", call, change, latestIndex }),
      (at) => (index = at.index),
    );
    return index;
  }

  async transferLeadership(to?: ServerId): Promise<void> {
    await this.#calls.start((call) => this.#step({ kind: "transfer", call, to }));
  }

  snapshot(): Promise<StoredSnapshot> {
    if (this.#stopped !== undefined) return Promise.reject(this.#stopped);
    return this.#snapshotter.take();
  }

  eraseThrough(index: Index): Promise<void> {
    const parts: EraseParts = {
      log: this.#core.state.log,
      snapshotter: this.#snapshotter,
      applier: this.#applier,
      requireIntact: () => {
        if (this.#stopped !== undefined) throw this.#stopped;
        const { damage } = this.#repair;
        if (damage !== undefined) throw new Error(`the server is damaged: ${damage}`);
      },
      forgetThrough: (through) => this.#step({ kind: "erase", through }),
    };
    return eraseLog(this.#options, parts, index);
  }

  async restore(
    slices: AsyncIterable<Uint8Array>,
    index: Index,
    install?: () => void,
  ): Promise<void> {
    await this.#calls.startUntilApplied((call) =>
      this.#stepWith({ slices, install }, { kind: "restore", call, index }),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop(new RaftError("shutdown"));
    const idle = [this.#repair.idle, this.#votingPartner.idle];
    await (this.#restarting ?? Promise.all([this.#tracker.saveLastContact(), ...idle]));
  }

  /**
   * Reserves room for a command in the next batch.
   *
   * @returns a rejection with a `RaftError` if the log cannot accept this many bytes now
   */
  #reserve(bytes: number): Promise<never> | undefined {
    const { state, isBehind } = this.#options.wal;
    if (state !== "ok" && state.kind !== "corrupt") {
      return Promise.reject(new RaftError("disk", DISK_TEXTS[state.kind]));
    }
    const isBusy = isBehind || this.#calls.size >= PENDING_MAX || !this.#batch.reserve(bytes);
    return isBusy ? Promise.reject(new RaftError("busy")) : undefined;
  }

  #propose(
    type: Proposal["type"],
    data: Uint8Array,
    extensions?: Uint8Array,
  ): Promise<Result | undefined> {
    return this.#calls.startUntilApplied((call) =>
      this.#batch.propose(extensions ? { call, type, data, extensions } : { call, type, data }),
    );
  }

  #step(input: Input): void {
    if (this.#stopped !== undefined) return;
    try {
      const effects = this.#core.step(input, this.#options.clock.now());
      const deletion = this.#votingPartner.review(this.#core.state);
      if (deletion !== undefined) this.#writer.holdUntil(deletion);
      this.#isStepping = true;
      for (const effect of effects) this.#perform(effect);
    } catch (error) {
      // The core or the state machine is inconsistent: stop before it does harm.
      this.#fail(error as Error);
      return;
    } finally {
      this.#isStepping = false;
    }
    this.#scheduleTick();
    this.#review();
  }

  /** Tells the core and the listeners about a change of the condition, and continues a repair. */
  #review(): void {
    if (this.#stopped !== undefined || this.#isStepping) return;
    const { condition, impairment } = this.#tracker;
    if (impairment !== this.#core.state.impairment) {
      return this.#step({ kind: "impairment", impairment });
    }
    this.#announce(condition);
    this.#repair.review(condition.hasState);
  }

  /**
   * Notifies the listeners as soon as the server has caught up. It starts answering reads at that
   * moment, so the event can't wait for the next Raft message.
   */
  #reviewCatchUp(): void {
    if (!this.#announced.hasState) this.#review();
  }

  #announce(condition: Condition): void {
    const { kind, reason, hasState } = condition;
    const before = this.#announced;
    if (kind === before.kind && hasState === before.hasState) return;
    this.#announced = condition;
    const isImpaired = kind === "stalled" || kind === "damaged";
    const wasImpaired = before.kind === "stalled" || before.kind === "damaged";
    if (kind !== before.kind && (isImpaired || wasImpaired)) {
      const level = isImpaired ? "error" : "info";
      this.#options.logger[level]("condition changed", { condition: kind, reason });
    }
    this.#notify({ kind: "condition", condition });
  }

  /**
   * Handles a failure to read the stored state. If a file is at fault, Raft restarts, finds the
   * damaged file, and repairs it or fails.
   */
  #onUnreadable(error: Error): void {
    const isFile = error instanceof RollcallError && error.code === "disk/failed";
    if (!isFile) return this.#fail(error);
    this.#options.logger.error("failed to read the stored state", { error: messageOf(error) });
    this.#step({ kind: "impairment", impairment: "damaged" });
    this.#restart(() => Promise.resolve());
  }

  #restart(prepare: () => Promise<void>): void {
    if (this.#stopped !== undefined) return;
    this.#stop(new RaftError("notLeader"));
    this.#tracker.isRestarting = true;
    const idle = [this.#writer.idle, this.#snapshotter.idle(), this.#repair.idle];
    this.#restarting = Promise.all([...idle, this.#applier.idle, this.#votingPartner.idle])
      .then(async () => {
        await prepare();
        this.#options.stateMachine.reset();
        this.#notify({ kind: "restart" });
      })
      .catch((error: unknown) => this.#notify({ kind: "failed", error: error as Error }));
    this.#announce(this.condition);
  }

  #perform(effect: Effect): void {
    switch (effect.kind) {
      case "persist":
        return this.#writer.persist(effect);
      case "restore":
        return this.#restore(effect);
      case "storeSnapshot":
        return void this.#storeRestored(effect);
      case "abortPending":
        return this.#applier.rejectPending("restored");
      case "send":
        return this.#send(effect);
      case "sendSnapshot":
        return void this.#sendSnapshot(effect);
      case "receiveSnapshot":
        return void this.#receiveSnapshot(effect);
      case "reply":
        this.#pendingRpcs.get(effect.rpc)?.resolve(effect.response);
        this.#pendingRpcs.delete(effect.rpc);
        return;
      case "drop":
        this.#pendingRpcs.get(effect.rpc)?.reject(errorOfDrop(effect));
        this.#pendingRpcs.delete(effect.rpc);
        return;
      case "load":
        return void this.#load(effect);
      case "commit":
        this.#tracker.onCommit(effect.index);
        return this.#applier.commit(effect.index);
      case "compact":
        return this.#compact(effect.through);
      case "accepted":
        return this.#calls.take(effect.call)?.accepted?.(effect.at);
      case "refused":
        return this.#calls.take(effect.call)?.refused(new RaftError(effect.reason));
      case "done":
        return this.#calls.take(effect.call)?.done?.(effect.index);
      case "resuming":
        this.#replayLimit.onResuming();
        return this.#eventLog.resuming();
      case "role":
        return this.#onRoleChange(effect);
      default:
        return unreachable(effect);
    }
  }

  #restore(effect: EffectOf<"restore">): void {
    const { newest } = this.#options.snapshots;
    // The snapshot was stored before this step. There may be a newer one by now.
    const install =
      newest?.id === this.#restoreSource?.storedAs ? this.#restoreSource?.install : undefined;
    if (newest !== undefined) this.#applier.restore(newest, install);
    this.#writer.restore(effect);
  }

  #send({ to, request, sent }: EffectOf<"send">): void {
    const peer = this.#peer(to);
    const responding =
      peer === undefined
        ? Promise.reject(new Error(`unknown address of ${to}`))
        : this.#options.transport.send(peer, request);
    responding.then(
      (response) => this.#onResponse(to, sent, response),
      (error: unknown) => this.#sendFailed(to, sent, error),
    );
  }

  #onResponse(from: ServerId, sent: SentRequest, response: Response): void {
    const fault = faultOfResponse(this.#core.state, response);
    const omitted = fault === undefined ? undefined : this.#refusals.admit();
    if (omitted !== undefined) {
      this.#options.logger.warn("refused a raft message", { from, reason: fault, ...omitted });
    }
    this.#step({ kind: "response", from, sent, response });
  }

  #sendFailed(to: ServerId, sent: SentRequest, error: unknown): void {
    if (this.#stopped !== undefined) return;
    this.#eventLog.sendFailed(to, sent.kind, error);
    this.#step({ kind: "failed", to, sent });
  }

  async #sendSnapshot({ to, term, sent }: EffectOf<"sendSnapshot">): Promise<void> {
    try {
      const peer = this.#peer(to);
      if (peer === undefined) throw new Error(`unknown address of ${to}`);
      const { index } = this.#core.state.log.snapshot;
      // The newest snapshot may have been set aside as damaged. Then take a new one before sending.
      this.#snapshotter.takeThrough(index);
      if ((this.#options.snapshots.newest?.index ?? 0) < index) await this.#snapshotter.idle();
      const { response, lastIndex } = await sendNewestSnapshot(this.#options, peer, term);
      this.#onResponse(to, { ...sent, lastIndex }, response);
    } catch (error) {
      this.#sendFailed(to, sent, error);
    }
  }

  async #receiveSnapshot({ rpc, request }: EffectOf<"receiveSnapshot">): Promise<void> {
    const body = this.#pendingRpcs.get(rpc)?.body;
    const input = { kind: "snapshotReceived", rpc, request } as const;
    const { rules } = this.#core.state.options;
    try {
      await this.#receiver.store(request, body ?? none(), {
        isWanted: () =>
          this.#stopped === undefined && rules.mayInstallSnapshot(request.term, this.#core.term),
        install: ({ id }, install) =>
          this.#stepWith(
            { slices: none(), install, storedAs: id },
            { ...input, outcome: "stored" },
          ),
      });
    } catch (error) {
      this.#options.logger.warn("failed to receive snapshot", { error: messageOf(error) });
      this.#step({ ...input, outcome: "failed" });
    }
  }

  async #storeRestored({ call, snapshot: meta }: EffectOf<"storeSnapshot">): Promise<void> {
    const { snapshots, scheduler, logger } = this.#options;
    const source = this.#restoreSource;
    const isWanted = (): boolean =>
      this.#stopped === undefined && this.#core.state.leadership?.restoring?.call === call;
    try {
      const slices = paced(source?.slices ?? [], scheduler, "snapshots");
      const install = ({ id }: StoredSnapshot): void => {
        const storedSource = source && { ...source, storedAs: id };
        this.#stepWith(storedSource, { kind: "restoreStored", call, outcome: "stored" });
      };
      await writeBackup({ snapshots, gate: this.#gate }, meta, slices, { isWanted, install });
    } catch (error) {
      logger.error("failed to restore snapshot", { error: messageOf(error) });
      this.#calls.take(call)?.refused(new RaftError("restoreFailed", clientMessageOf(error)));
      this.#step({ kind: "restoreStored", call, outcome: "failed" });
    }
  }

  #stepWith(source: RestoreSource | undefined, input: Input): void {
    this.#restoreSource = source;
    this.#step(input);
    this.#restoreSource = undefined;
  }

  async #load({ to, from, through }: EffectOf<"load">): Promise<void> {
    const { wal } = this.#options;
    let entries: readonly Entry[] = [];
    try {
      const exists = from >= wal.firstIndex && from <= wal.lastIndex;
      if (exists) entries = (await wal.read(from, through, READ_BYTES_MAX)).map(fromWalEntry);
    } catch (error) {
      this.#options.logger.error("failed to read the log", { from, error: messageOf(error) });
      this.#snapshotter.takeThrough(from);
    }
    this.#step({ kind: "loaded", to, entries });
  }

  #compact(through: Index): void {
    const { wal, logger } = this.#options;
    wal.dropThrough(through).catch((error: unknown) => {
      logger.warn("failed to compact the log", { error: messageOf(error) });
    });
  }

  #onRoleChange({ role, term, leader }: EffectOf<"role">): void {
    this.#followerReads.reset();
    if (role !== "leader") this.#applier.rejectPending("leadershipLost");
    this.#tracker.onRole(role);
    this.#replayLimit.onStatus({ role, term, leader });
    this.#eventLog.statusChanged({ role, term, leader });
    this.#notify({ kind: "status", role, term, leader });
  }

  #onWalState(state: WalState): void {
    this.#outageTimer?.[Symbol.dispose]();
    this.#outageTimer = undefined;
    if (state !== "ok" && state.kind !== "corrupt") {
      this.#options.logger.error("cannot write to the log", { reason: state.reason });
      this.#rejectDuringOutage(DISK_TEXTS[state.kind]);
    }
    this.#review();
  }

  /** Rejects the commands that wait for the disk, repeatedly until it accepts writes. */
  #rejectDuringOutage(reason: string): void {
    this.#outageTimer = this.#options.clock.after(DISK_OUTAGE_MS, () => {
      this.#applier.rejectPending("diskOutage", reason);
      this.#rejectDuringOutage(reason);
    });
  }

  #peer(id: ServerId): Peer | undefined {
    const { addressOf = (_, configured) => configured } = this.#options;
    const address = addressOf(id, serverOf(this.#core.configuration, id)?.address);
    return address === undefined ? undefined : { id, address };
  }

  /** Replaces the timer only if the core is due earlier. */
  #scheduleTick(): void {
    const due = this.#core.nextDueAt;
    if (due >= this.#timerAt) return;
    this.#timer?.[Symbol.dispose]();
    const { clock } = this.#options;
    this.#timerAt = due;
    this.#timer = clock.after(Math.max(0, due - clock.now()), () => this.#timerFired());
  }

  #timerFired(): void {
    this.#timer = undefined;
    this.#timerAt = Number.POSITIVE_INFINITY;
    if (this.#stopped !== undefined) return;
    const now: Instant = this.#options.clock.now();
    if (now >= this.#core.nextDueAt) this.#step({ kind: "tick" });
    else this.#scheduleTick();
  }

  #notify(event: RaftEvent): void {
    for (const listener of this.#listeners) listener(event);
  }

  #fail(error: Error): void {
    if (this.#stopped !== undefined) return;
    this.#options.logger.error("raft stopped after an internal error", {
      error: error.stack ?? messageOf(error),
    });
    this.#stop(error);
    this.#notify({ kind: "failed", error });
  }

  #stop(error: Error): void {
    if (this.#stopped !== undefined) return;
    const refusal = error instanceof RaftError ? error : new RaftError("shutdown");
    this.#stopped = refusal;
    this.#timer?.[Symbol.dispose]();
    this.#outageTimer?.[Symbol.dispose]();
    this.#batch[Symbol.dispose]();
    this.#replayLimit[Symbol.dispose]();
    this.#followerReads.reset();
    this.#snapshotter[Symbol.dispose]();
    this.#repair[Symbol.dispose]();
    this.#serving[Symbol.dispose]();
    this.#walSubscription[Symbol.dispose]();
    this.#applier.stop(refusal);
    for (const { reject } of this.#pendingRpcs.values()) reject(refusal);
    this.#pendingRpcs.clear();
    this.#calls.stop(refusal);
  }
}
