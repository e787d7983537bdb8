/**
 * One server of a simulated Raft cluster: the real core, drivers, write-ahead log, snapshot store
 * and transport on a simulated host.
 */
import { concat } from "../../../src/collections/testkit.ts";
import { RollcallError } from "../../../src/errors/index.ts";
import { DisposableScope, noLogger, type Disk, type Logger } from "../../../src/platform/index.ts";
import {
  HostClock,
  ProcessClock,
  processDisk,
  ProcessLifetime,
  SimScheduler,
  type SimPlatform,
} from "../../../src/platform/sim/index.ts";
import type { RaftTimings } from "../../../src/raft/core/core-state.ts";
import {
  isVoter,
  openSnapshotStore,
  startRaft,
  StreamTransport,
  type Configuration,
  type Entry,
  type Peer,
  type Raft,
  type RaftOptions,
  type SnapshotStore,
  type StateMachine,
} from "../../../src/raft/index.ts";
import { bootstrap } from "../../../src/raft/repair/recover-cluster.ts";
import { RULES, type Rules } from "../../../src/raft/core/rules.ts";
import { openWal, type Wal } from "../../../src/raft/wal/index.ts";
import { ApplyFaults } from "../../../src/agent/simulation/apply-faults.testkit.ts";
import { Violation, type Invariants } from "../checkers/invariants.ts";
import { READ_INDEX_BYTE, readIndexClient, serveReadIndexes } from "./read-index-connection.ts";
import { Registers, type RegisterResult } from "../checkers/registers.ts";

export const DIRECTORY = "/raft";
const PORT = 8300;
const RAFT_BYTE = 1;

/** Replacements of correct parts with faulty ones, for tests of the simulator. */
export interface Mutation {
  readonly rules?: Partial<Rules>;
  readonly wal?: (wal: Wal) => Wal;
  readonly disk?: (disk: Disk) => Disk;
  readonly snapshots?: (snapshots: SnapshotStore, disk: Disk) => SnapshotStore;
  readonly stateMachine?: (machine: StateMachine<RegisterResult>) => StateMachine<RegisterResult>;
}

interface ServerOptions {
  readonly name: string;
  readonly host: string;
  readonly platform: SimPlatform;
  readonly timings: RaftTimings;
  readonly clockRate: number;
  readonly trailingLogs: number;
  readonly snapshotThreshold: number;
  readonly batchEntriesMax: number;
  readonly recentBytesMax: number;
  readonly segmentMaxBytes: number;
  readonly supportsPreVote: (id: string) => boolean;
  /**
   * Whether the state machine decodes a snapshot while it arrives, or reads it from the disk
   * afterwards.
   */
  readonly decodesSnapshots: boolean;
  readonly invariants: Invariants;
  readonly onApplied: (entry: Entry, result: RegisterResult) => void;
  /** Called when a disk error ends the server. */
  readonly onExit: () => void;
  readonly mutation: Mutation;
}

interface Running {
  readonly raft: Raft<RegisterResult>;
  readonly wal: Wal;
  readonly scope: DisposableScope;
}

export class SimServer {
  readonly peer: Peer;
  readonly #options: ServerOptions;
  #lifetime = new ProcessLifetime();
  #running: Running | undefined;
  #listener: AsyncDisposable | undefined;
  #stall: string | undefined;
  /** The term that was on the disk when the last process ended. */
  #storedTerm = 0;
  logger: Logger = noLogger;
  readonly applyFaults = new ApplyFaults<Entry>();
  startCount = 0;
  isStarting = false;
  /** Whether the whole directory was lost, and the operator has not reacted yet. */
  hasLostDirectory = false;
  isBeingReplaced = false;
  registers = new Registers();
  /** Index of the last command in `registers`. */
  stateIndex = 0;
  /** Installs a decoded snapshot. */
  install: (snapshot: Uint8Array) => void = () => {};
  /** Error of the last start; the start is retried. */
  startFailure: Error | undefined;
  /** Error that ended the server, other than a disk error. */
  failure: Error | undefined;

  constructor(options: ServerOptions) {
    this.#options = options;
    this.peer = { id: options.name, address: `${options.host}:${PORT}` };
  }

  get name(): string {
    return this.#options.name;
  }

  get host(): string {
    return this.#options.host;
  }

  get disk(): SimPlatform["disk"] {
    return this.#options.platform.disk;
  }

  get raft(): Raft<RegisterResult> | undefined {
    return this.#running?.raft;
  }

  get wal(): Wal | undefined {
    return this.#running?.wal;
  }

  get isUp(): boolean {
    return this.#running !== undefined;
  }

  get isCurrent(): boolean {
    return this.raft?.condition.kind === "current";
  }

  get isVoter(): boolean {
    const { raft, name } = this;
    return !this.isBeingReplaced && raft !== undefined && isVoter(raft.configuration, name);
  }

  describe(): string {
    const { name, raft, startFailure } = this;
    if (raft === undefined) return `${name} is down: ${startFailure?.message}`;
    const { condition, applied, lastIndex } = raft;
    return `${name} is ${condition.kind} at ${applied.index} of ${lastIndex}: ${condition.reason}`;
  }

  /**
   * Marks the server as stalled, as the heap monitor of an agent does. The mark outlasts restarts.
   */
  setStall(reason: string | undefined): void {
    this.#stall = reason;
    this.raft?.setStall(reason);
  }

  /** Writes the first log entry, as every server of a new cluster does. */
  async bootstrap(configuration: Configuration): Promise<void> {
    const { platform, segmentMaxBytes } = this.#options;
    const { disk, clock } = platform;
    const directory = `${DIRECTORY}/wal`;
    await disk.makeDirectory(DIRECTORY);
    await using wal = await openWal({ disk, clock, directory, logger: noLogger, segmentMaxBytes });
    await bootstrap(wal, configuration);
  }

  async start(): Promise<void> {
    const lifetime = new ProcessLifetime();
    this.#lifetime = lifetime;
    const scope = new DisposableScope();
    this.startCount += 1;
    this.isStarting = true;
    try {
      const options = await this.#open(lifetime, scope);
      if (this.hasLostDirectory) throw new Error("its directory was lost during the start");
      await this.#run(lifetime, scope, options);
      if (!lifetime.isOver) this.startFailure = undefined;
    } catch (error) {
      if (!lifetime.isOver) this.startFailure = error as Error;
      await scope[Symbol.asyncDispose]();
    } finally {
      if (this.#lifetime === lifetime) this.isStarting = false;
    }
  }

  /** Simulates a power failure. */
  crash(): void {
    this.#lifetime.isOver = true;
    this.isStarting = false;
    this.#options.platform.disk.crash();
    const running = this.#running;
    this.#running = undefined;
    this.#storedTerm = running?.wal.hardState.term ?? this.#storedTerm;
    // Frees resources only: a crashed process has no more effects.
    running?.scope[Symbol.asyncDispose]().catch(() => undefined);
  }

  /** Empties the directory of a stopped server that is no longer a member. */
  wipe(): void {
    this.disk.lose(DIRECTORY);
    this.hasLostDirectory = false;
    this.startFailure = undefined;
    this.#storedTerm = 0;
  }

  async #open(
    lifetime: ProcessLifetime,
    scope: DisposableScope,
  ): Promise<RaftOptions<RegisterResult>> {
    const { platform, timings, mutation, clockRate, host, segmentMaxBytes, invariants } =
      this.#options;
    const hostClock = new HostClock(platform.clock, platform.network.links, host);
    const clock = new ProcessClock(hostClock, lifetime, clockRate);
    const scheduler = new SimScheduler(clock, platform.random.fork("scheduler"), 0.02);
    const { disk: changeDisk = (same) => same, wal: changeWal = (same) => same } = mutation;
    const { stateMachine: changeMachine = (same) => same, rules = {} } = mutation;
    const disk = changeDisk(processDisk(platform.disk, lifetime));
    const { logger } = this;
    const directory = `${DIRECTORY}/wal`;
    const opened = await openWal({ disk, clock, directory, logger, segmentMaxBytes });
    scope.use(opened);
    const wal = changeWal(observeLog(opened, this.name, invariants, (check) => this.#check(check)));
    const stored = await openSnapshotStore({ disk, clock, logger, directory: DIRECTORY });
    const snapshots = mutation.snapshots?.(stored, disk) ?? stored;
    const dial = (to: Peer, signal: AbortSignal) =>
      platform.network.connect(addressOf(to.address), { signal });
    const transport = scope.use(
      new StreamTransport({
        clock,
        scheduler,
        logger,
        self: this.peer,
        shortTimeoutMs: timings.heartbeatTimeoutMs,
        dial,
      }),
    );
    // The disposal of a crashed server can wait for its disk forever.
    void this.#listener?.[Symbol.asyncDispose]();
    this.#listener = scope.use(
      await platform.network.listen({ host, port: PORT }, (stream) => {
        // The first byte of a connection selects the protocol.
        stream.once("readable", () => {
          const first = stream.read(1) as Uint8Array | null;
          if (first?.[0] === RAFT_BYTE) transport.accept(stream);
          else if (first?.[0] === READ_INDEX_BYTE) serveReadIndexes(stream, () => this.raft);
          else stream.destroy();
        });
      }),
    );
    const registers = new Registers();
    this.registers = registers;
    const { batchEntriesMax, recentBytesMax, trailingLogs, snapshotThreshold, supportsPreVote } =
      this.#options;
    return {
      ...timings,
      id: this.name,
      clock,
      scheduler,
      random: platform.random.fork("raft"),
      logger,
      disk,
      directory: DIRECTORY,
      wal,
      snapshots,
      transport,
      stateMachine: changeMachine(this.#machine(registers, lifetime)),
      snapshotIntervalMs: timings.heartbeatTimeoutMs,
      snapshotThreshold,
      batchEntriesMax,
      batchBytesMax: 100_000,
      inflightMax: 8,
      recentBytesMax,
      uncommittedEntriesMax: 1000,
      trailingLogs,
      supportsPreVote,
      requestReadIndex: scope.use(readIndexClient(clock, dial)).request,
      rules: { ...RULES, ...rules },
    };
  }

  /** Starts Raft, and again whenever it has stopped for a repair. */
  async #run(
    lifetime: ProcessLifetime,
    scope: DisposableScope,
    options: RaftOptions<RegisterResult>,
  ): Promise<void> {
    const { wal, snapshots } = options;
    const raft = await startRaft(options);
    if (lifetime.isOver) return raft[Symbol.asyncDispose]();
    this.#running = { raft: scope.use(raft), wal, scope };
    if (wal.hardState.term < this.#storedTerm) {
      this.failure ??= new Violation(`it has started without its term ${this.#storedTerm}`);
    }
    raft.setStall(this.#stall);
    raft.subscribe((event) => {
      if (lifetime.isOver) return;
      if (event.kind === "failed") this.#onFailed(event.error);
      else if (event.kind === "restart") {
        this.#run(lifetime, scope, options).catch((error: unknown) => {
          if (!lifetime.isOver) this.#onFailed(error as Error);
        });
      } else if (event.kind === "status" && event.role === "leader") {
        if (raft.condition.kind === "damaged") throw new Violation(`${this.describe()}, and leads`);
        this.#options.invariants.elected(this.name, event.term, {
          snapshotIndex: snapshots.newest?.index ?? 0,
          snapshotTerm: snapshots.newest?.term ?? 0,
          lastIndex: wal.lastIndex,
          termAt: (index) => wal.term(index),
        });
      }
    });
  }

  /**
   * Handles a failure of Raft. A disk error may end the process, which is then restarted. Any other
   * error is a bug.
   */
  #onFailed(error: Error): void {
    if (error instanceof RollcallError && error.code === "disk/failed") this.#options.onExit();
    else this.failure ??= error;
  }

  /** Raft would take a violation in the state machine for a local fault, and repair it. */
  #check(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.failure ??= error as Error;
    }
  }

  #machine(registers: Registers, lifetime: ProcessLifetime): StateMachine<RegisterResult> {
    const { invariants, onApplied, decodesSnapshots } = this.#options;
    let index = 0;
    this.stateIndex = 0;
    this.install = (snapshot) => {
      const end = snapshot.indexOf("\n".charCodeAt(0));
      index = Number(Buffer.from(snapshot.subarray(0, end)).toString());
      registers.restore(snapshot.subarray(end + 1));
      if (lifetime.isOver) return;
      this.stateIndex = index;
      this.#check(() => invariants.restored(this.name, index, registers.fingerprint));
    };
    const { install } = this;
    const decode = async (slices: AsyncIterable<Uint8Array>): Promise<() => void> => {
      const snapshot = await concat(slices);
      return () => install(snapshot);
    };
    return {
      apply: (entry) => {
        if (!lifetime.isOver) this.applyFaults.check(entry.index, entry);
        const result = registers.apply(entry.index, entry.data);
        index = entry.index;
        if (!lifetime.isOver) {
          this.stateIndex = index;
          const { fingerprint } = registers;
          const ownTerm = this.raft?.status.term ?? Number.POSITIVE_INFINITY;
          this.#check(() => invariants.applied(this.name, entry, { fingerprint, ownTerm }));
          onApplied(entry, result);
        }
        return result;
      },
      snapshot: () => sliced(Buffer.concat([Buffer.from(`${index}\n`), registers.save()])),
      reset: () => {
        index = 0;
        if (!lifetime.isOver) this.stateIndex = 0;
        registers.restore(new Uint8Array(0));
      },
      restore: async (slices) => install(await concat(slices)),
      ...(decodesSnapshots && { decode }),
    };
  }
}

/** Reports every appended entry, and every snapshot that replaces the log, to the invariants. */
function observeLog(
  wal: Wal,
  name: string,
  invariants: Invariants,
  record: (check: () => void) => void,
): Wal {
  return new Proxy(wal, {
    get(target, property) {
      if (property === "append") {
        return (entries: Parameters<Wal["append"]>[0]) => {
          for (const { index, term, bytes } of entries) {
            const before = entries.find((entry) => entry.index === index - 1);
            const previous = before?.term ?? target.term(index - 1);
            invariants.appended(name, { index, term, data: bytes }, previous);
          }
          return target.append(entries);
        };
      }
      if (property === "resetTo") {
        return (index: number, term: number) => {
          record(() => invariants.replaced(name, { index, term }, (at) => target.term(at)));
          return target.resetTo(index, term);
        };
      }
      const value: unknown = Reflect.get(target, property, target);
      return typeof value === "function" ? (value.bind(target) as unknown) : value;
    },
  });
}

const SLICE_BYTES = 64;

function* sliced(bytes: Uint8Array): Generator<Uint8Array, void> {
  for (let at = 0; at < bytes.length; at += SLICE_BYTES) yield bytes.subarray(at, at + SLICE_BYTES);
}

function addressOf(address: string): { readonly host: string; readonly port: number } {
  const colon = address.lastIndexOf(":");
  return { host: address.slice(0, colon), port: Number(address.slice(colon + 1)) };
}
