/**
 * A simulated Raft cluster. Each server runs the real core, drivers, write-ahead log, snapshot store and transport on a
 * simulated host.
 */
import {
  HostClock,
  ProcessLifetime,
  ProcessClock,
  SimRandom,
  processDisk,
  simPlatform,
  type SimClock,
  type SimLinks,
  type SimPlatform,
  SimScheduler,
} from "../src/platform/sim/index.ts";
import {
  StreamTransport,
  openSnapshotStore,
  startRaft,
  type Configuration,
  type Entry,
  type Peer,
  type Raft,
  type Server,
  type StateMachine,
} from "../src/raft/index.ts";
import { READ_INDEX_BYTE, readIndexClient, serveReadIndexes } from "./read-index-connection.ts";
import { Registers, type History, type RegisterResult } from "./registers.ts";
import { Violation, type Invariants } from "./invariants.ts";
import type { Swarm } from "./cluster-swarm.ts";
import { RollcallError } from "../src/errors/index.ts";
import { DisposableScope, noLogger, type Disk } from "../src/platform/index.ts";
import { bootstrap } from "../src/raft/recover-cluster.ts";
import { RULES, type Rules } from "../src/raft/rules.ts";
import type { RaftTimings } from "../src/raft/core-state.ts";
import { openWal, type Wal } from "../src/raft/wal/index.ts";

const SERVER_IDS = "abcdefghij";

export interface ClusterOptions {
  readonly seed: string;
  readonly swarm: Swarm;
  readonly invariants: Invariants;
  readonly history: History;
  readonly mutation: Mutation;
}

export class Cluster {
  readonly clock: SimClock;
  readonly links: SimLinks;
  readonly servers: readonly SimServer[];
  /** The initial Raft configuration. */
  readonly #members: readonly Server[];
  readonly #random: SimRandom;
  readonly #restartMs: number;

  constructor({ seed, swarm, invariants, history, mutation }: ClusterOptions) {
    const world = simPlatform({ seed });
    this.clock = world.clock;
    this.links = world.network.links;
    this.#random = new SimRandom(`${seed} cluster`);
    const { serverCount, nonvoterCount, unconfiguredCount, heartbeatTimeoutMs } = swarm;
    this.#restartMs = heartbeatTimeoutMs;
    const names = SERVER_IDS.split("").slice(0, serverCount + nonvoterCount + unconfiguredCount);
    const withoutPreVote = new Set(names.filter(() => !this.#random.chance(swarm.preVoteRatio)));
    this.servers = names.map((name, at) => {
      const host = `10.0.0.${at + 1}`;
      const own = simPlatform({ seed: `${seed} ${name}`, beside: world });
      return new SimServer({
        name,
        host,
        platform: { ...own, network: world.network.at(host) },
        timings: {
          heartbeatTimeoutMs,
          electionTimeoutMs: heartbeatTimeoutMs,
          leaseTimeoutMs: swarm.leaseTimeoutMs,
          commitTimeoutMs: swarm.commitTimeoutMs,
          ...(swarm.hasFollowerReads === true && { commitPauseMs: heartbeatTimeoutMs / 10 }),
        },
        clockRate: 1 + swarm.drift * (2 * this.#random.float() - 1),
        trailingLogs: swarm.trailingLogs,
        snapshotThreshold: swarm.snapshotThreshold,
        batchEntriesMax: swarm.batchEntriesMax,
        recentBytesMax: swarm.recentBytesMax,
        segmentMaxBytes: swarm.segmentMaxBytes,
        supportsPreVote: (id) => !withoutPreVote.has(id),
        invariants,
        onExit: () => this.#onExit(name),
        onApplied: (entry, result) => history.tookEffect(entry.data, result),
        mutation,
      });
    });
    this.#members = this.servers.slice(0, serverCount + nonvoterCount).map(({ peer }, at) => ({
      ...peer,
      suffrage: at < serverCount ? "voter" : "nonvoter",
    }));
  }

  async start(): Promise<void> {
    for (const server of this.servers.slice(0, this.#members.length)) {
      await server.bootstrap({ servers: this.#members });
    }
    for (const server of this.servers) await this.restart(server);
  }

  /** Running servers in the leader role. */
  get leaders(): readonly SimServer[] {
    return this.servers.filter(({ raft }) => raft?.status.role === "leader");
  }

  /** The leader with the highest term. */
  get leader(): SimServer | undefined {
    let newest: SimServer | undefined;
    for (const server of this.leaders) {
      const term = server.raft?.status.term ?? 0;
      if (newest === undefined || term > (newest.raft?.status.term ?? 0)) newest = server;
    }
    return newest;
  }

  /** Starts a server; retries while its disk prevents the start. */
  async restart(server: SimServer): Promise<void> {
    if (server.isUp) return;
    await server.start();
    if (server.startFailure !== undefined) {
      this.clock.after(this.#restartMs, () => void this.restart(server));
    }
  }

  #onExit(name: string): void {
    const server = this.servers.find((other) => other.name === name);
    if (server === undefined || !server.isUp) return;
    server.crash();
    this.clock.after(this.#restartMs, () => void this.restart(server));
  }

  /** @throws {Violation} if a server failed by itself: no injected fault may cause that */
  assertHealthy(): void {
    for (const { name, failure } of this.servers) {
      if (failure !== undefined) throw new Violation(`${name} failed: ${failure.stack}`);
    }
  }

  async stop(): Promise<void> {
    for (const server of this.servers) server.crash();
    await this.clock.settle();
  }
}

const DIRECTORY = "/raft";
const PORT = 8300;
const RAFT_BYTE = 1;

/** Replacements of correct parts with faulty ones, for tests of the simulator. */
export interface Mutation {
  readonly rules?: Partial<Rules>;
  readonly wal?: (wal: Wal) => Wal;
  readonly disk?: (disk: Disk) => Disk;
  readonly stateMachine?: (machine: StateMachine<RegisterResult>) => StateMachine<RegisterResult>;
}

export interface ServerOptions {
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
  readonly invariants: Invariants;
  readonly onApplied: (entry: Entry, result: RegisterResult) => void;
  /** Called when a disk error ends the server. */
  readonly onExit: () => void;
  readonly mutation: Mutation;
}

interface Running {
  readonly lifetime: ProcessLifetime;
  readonly raft: Raft<RegisterResult>;
  readonly wal: Wal;
  readonly scope: DisposableScope;
}

export class SimServer {
  readonly peer: Peer;
  readonly #options: ServerOptions;
  #lifetime = new ProcessLifetime();
  #running: Running | undefined;
  registers = new Registers();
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
    try {
      const { raft, wal } = await this.#open(lifetime, scope);
      if (lifetime.isOver) return;
      this.startFailure = undefined;
      this.#running = { lifetime, raft, wal, scope };
    } catch (error) {
      if (!lifetime.isOver) this.startFailure = error as Error;
      await scope[Symbol.asyncDispose]();
    }
  }

  /** Simulates a power failure. */
  crash(): void {
    this.#lifetime.isOver = true;
    this.#options.platform.disk.crash();
    const running = this.#running;
    this.#running = undefined;
    // Frees resources only: a crashed process has no more effects.
    running?.scope[Symbol.asyncDispose]().catch(() => undefined);
  }

  async #open(
    lifetime: ProcessLifetime,
    scope: DisposableScope,
  ): Promise<{ readonly raft: Raft<RegisterResult>; readonly wal: Wal }> {
    const { platform, timings, mutation, clockRate, host, segmentMaxBytes, invariants } =
      this.#options;
    const hostClock = new HostClock(platform.clock, platform.network.links, host);
    const clock = new ProcessClock(hostClock, lifetime, clockRate);
    const scheduler = new SimScheduler(clock, platform.random.fork("scheduler"), 0.02);
    const { disk: changeDisk = (same) => same, wal: changeWal = (same) => same } = mutation;
    const { stateMachine: changeMachine = (same) => same, rules = {} } = mutation;
    const disk = changeDisk(processDisk(platform.disk, lifetime));
    const logger = noLogger;
    const directory = `${DIRECTORY}/wal`;
    const opened = await openWal({ disk, clock, directory, logger, segmentMaxBytes });
    scope.use(opened);
    const wal = changeWal(observeAppends(opened, this.name, invariants));
    const snapshots = await openSnapshotStore({ disk, clock, logger, directory: DIRECTORY });
    const dial = (to: Peer, signal: AbortSignal) =>
      platform.network.connect(addressOf(to.address), { signal });
    const transport = scope.use(
      new StreamTransport({
        clock,
        scheduler,
        logger,
        self: this.peer,
        shortTimeoutMs: timings.heartbeatTimeoutMs,
        idAt: () => undefined,
        dial,
      }),
    );
    scope.use(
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
    const raft = scope.use(
      await startRaft({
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
      }),
    );
    raft.subscribe((event) => {
      if (lifetime.isOver) return;
      if (event.kind === "failed") this.#onFailed(event.error);
      else if (event.kind === "restart") this.#options.onExit();
      else if (event.kind === "status" && event.role === "leader") {
        const snapshotIndex = snapshots.newest?.index ?? 0;
        const termAt = (index: number) => wal.term(index);
        invariants.elected(this.name, event.term, {
          snapshotIndex,
          lastIndex: wal.lastIndex,
          termAt,
        });
      }
    });
    return { raft, wal };
  }

  /** A disk error may end the process, which is restarted. Any other error is a bug. */
  #onFailed(error: Error): void {
    if (error instanceof RollcallError && error.code === "disk/failed") this.#options.onExit();
    else this.failure = error;
  }

  #machine(registers: Registers, lifetime: ProcessLifetime): StateMachine<RegisterResult> {
    const { invariants, onApplied } = this.#options;
    let index = 0;
    this.install = (snapshot) => {
      const end = snapshot.indexOf("\n".charCodeAt(0));
      index = Number(Buffer.from(snapshot.subarray(0, end)).toString());
      registers.restore(snapshot.subarray(end + 1));
      if (!lifetime.isOver) invariants.restored(this.name, index, registers.fingerprint);
    };
    const { install } = this;
    return {
      apply: (entry) => {
        const result = registers.apply(entry.index, entry.data);
        index = entry.index;
        if (!lifetime.isOver) {
          const { fingerprint } = registers;
          const ownTerm = this.raft?.status.term ?? Number.POSITIVE_INFINITY;
          invariants.applied(this.name, entry, { fingerprint, ownTerm });
          onApplied(entry, result);
        }
        return result;
      },
      snapshot: () => sliced(Buffer.concat([Buffer.from(`${index}\n`), registers.save()])),
      reset: () => {
        index = 0;
        registers.restore(new Uint8Array(0));
      },
      restore: async (slices) => {
        const parts: Uint8Array[] = [];
        for await (const slice of slices) parts.push(slice);
        install(Buffer.concat(parts));
      },
    };
  }
}

/** Reports every appended entry to the invariants. */
function observeAppends(wal: Wal, name: string, invariants: Invariants): Wal {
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
