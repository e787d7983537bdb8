/**
 * Simulates clusters of bare Raft cores, without drivers and promises: hundreds per second.
 *
 * One event at a time: a message is delivered (in any order), lost or duplicated; a disk completes
 * a write; time advances and timers fire; a process crashes, pauses or starts; the network is
 * partitioned; a client sends a request; the configuration changes. The seed selects the weights
 * and the size of the cluster (core-swarm.ts). After a phase of faults, in which only safety is
 * required, all faults end and the cluster must make progress.
 */
import type { Instant } from "../../../src/platform/index.ts";
import { SimRandom } from "../../../src/platform/sim/index.ts";
import type { Effect } from "../../../src/raft/core/effects.ts";
import type { Entry } from "../../../src/raft/core/entry.ts";
import type { ServerId } from "../../../src/raft/index.ts";
import type { Rules } from "../../../src/raft/core/rules.ts";
import { TestCluster, type TestServer, type Write } from "../../../src/raft/core/testkit.ts";
import { Invariants, Violation } from "../checkers/invariants.ts";
import { Registers } from "../checkers/registers.ts";
import { OPERATIONS_MAX, CoreClients } from "./core-clients.ts";
import { CoreFaults, LeaderChangeFaults } from "./core-nemesis.ts";
import { QuickRestarts } from "./core-restarts.ts";
import {
  drawCoreSwarm,
  drawRestartSwarm,
  SERVER_IDS,
  coreClusterOptions,
  type CoreSwarm,
} from "./core-swarm.ts";
import { pick } from "../harness/pick.ts";

export interface CoreRunOptions {
  readonly seed: number | string;
  /** Number of events in the phase of faults. */
  readonly events?: number;
  /** Replaces correct parts with faulty ones, for tests of the simulator. */
  readonly mutation?: CoreMutation;
}

export interface CoreMutation {
  readonly rules?: Partial<Rules>;
  /** Changes what a disk stores. */
  readonly persisted?: (write: Write) => Write;
  /** With "early", writes are reported as durable before they are. */
  readonly reports?: "early";
}

export interface CoreRunResult {
  readonly violation: string | undefined;
  readonly simulatedMs: number;
  readonly events: number;
  readonly elections: number;
  readonly operations: number;
  /** The number of elections that a restarted leader has won without waiting for a timeout. */
  readonly resumptions: number;
}

const CHANGES = ["addVoter", "addVoter", "addNonvoter", "demote", "remove"] as const;
const DEFAULT_EVENTS = 6000;
/** Limit of messages in flight; more would never be delivered. */
const MESSAGES_MAX = 300;
/** Time limit of each recovery step after the end of all faults. */
const HEALED_MS = 60_000;
const SETTLED_MS = 5000;

export const runCores = (options: CoreRunOptions): CoreRunResult => run(options, drawCoreSwarm);

/** Simulates cores whose leaders often restart before their followers time out. */
export const runRestarts = (options: CoreRunOptions): CoreRunResult =>
  run(options, drawRestartSwarm);

function run(options: CoreRunOptions, drawSwarm: typeof drawCoreSwarm): CoreRunResult {
  const simulation = new CoreSimulation(options, drawSwarm);
  let violation: string | undefined;
  try {
    simulation.injectFaults(options.events ?? DEFAULT_EVENTS);
    simulation.recover();
  } catch (error) {
    violation = error instanceof Violation ? error.message : `${(error as Error).stack}`;
  }
  return { violation, ...simulation.counts };
}

class CoreSimulation extends TestCluster {
  readonly #swarm: CoreSwarm;
  readonly #random: SimRandom;
  readonly #invariants = new Invariants();
  readonly #registers = new Map<ServerId, Registers>();
  readonly #clockRates = new Map<ServerId, number>();
  readonly #clients: CoreClients;
  readonly #faults: CoreFaults;
  readonly #leaderChanges: LeaderChangeFaults;
  readonly #restarts: QuickRestarts;
  readonly #startedAt: Instant;
  readonly #mutation: CoreMutation;
  #earlyWrites: { readonly id: ServerId; readonly ticket: number }[] = [];
  #isHealed = false;
  #elections = 0;
  #events = 0;

  constructor({ seed, mutation = {} }: CoreRunOptions, drawSwarm: typeof drawCoreSwarm) {
    const random = new SimRandom(seed);
    const drawn = random.fork("swarm");
    const swarm = drawSwarm(drawn);
    const { serverCount, nonvoterCount, unconfiguredCount } = swarm;
    const taken = serverCount + nonvoterCount;
    super(SERVER_IDS.slice(0, serverCount), {
      ...coreClusterOptions(drawn, swarm, mutation.rules ?? {}),
      seed: `${seed} cluster`,
      nonvoters: SERVER_IDS.slice(serverCount, taken),
      unconfigured: SERVER_IDS.slice(taken, taken + unconfiguredCount),
    });
    this.#swarm = swarm;
    this.#mutation = mutation;
    this.#random = random.fork("events");
    this.#startedAt = this.now;
    this.#faults = new CoreFaults(this, swarm, this.#random);
    this.#clients = new CoreClients({
      cluster: this,
      swarm,
      random: this.#random,
      invariants: this.#invariants,
      registersOf: (id) => this.#registers.get(id),
    });
    const parts = {
      cluster: this,
      swarm,
      random: this.#random,
      faults: this.#faults,
      clients: this.#clients,
    };
    this.#restarts = new QuickRestarts(parts);
    this.#leaderChanges = new LeaderChangeFaults({
      ...parts,
      changeMembers: (leader) => this.#changeMembers(leader),
    });
    for (const id of this.ids) {
      this.#clockRates.set(id, 1 + swarm.drift * (2 * this.#random.float() - 1));
      this.crash(id);
      this.start(id);
    }
  }

  get counts(): Omit<CoreRunResult, "violation"> {
    return {
      simulatedMs: this.now - this.#startedAt,
      events: this.#events,
      elections: this.#elections,
      operations: this.#clients.count,
      resumptions: this.#restarts.resumptions,
    };
  }

  override clockOf(id: ServerId): Instant {
    return (this.now * (this.#clockRates.get(id) ?? 1)) as Instant;
  }

  /** Runs the phase of faults. */
  injectFaults(events: number): void {
    for (let count = 0; count < events; count += 1) this.#runEvent();
  }

  /** Ends all faults: a leader must be elected, a write succeed and all servers catch up. */
  recover(): void {
    this.#isHealed = true;
    this.#faults.endAll();
    // A leader can still step down when it receives a higher term.
    this.#advanceUntil(() => false, SETTLED_MS);
    this.#advanceUntil(() => this.#newestLeader !== undefined, HEALED_MS);
    const leader = this.#newestLeader;
    if (leader === undefined) throw new Violation("no leader after the end of all faults");
    const operation = this.#clients.write(leader);
    this.#advanceUntil(() => Number.isFinite(operation.returnedAt), HEALED_MS);
    if (!Number.isFinite(operation.returnedAt)) {
      throw new Violation("no response to a write after the end of all faults");
    }
    this.#advanceUntil(() => this.#findLagging(leader) === undefined, HEALED_MS);
    const lagging = this.#findLagging(leader);
    if (lagging !== undefined) throw new Violation(`${lagging} does not catch up`);
    this.#clients.check();
  }

  protected override onEffect(target: TestServer, effect: Effect): void {
    switch (effect.kind) {
      case "persist":
        for (const entry of effect.entries) {
          this.#invariants.appended(
            target.id,
            entry,
            target.core.state.log.termAt(entry.index - 1),
          );
        }
        if (this.#mutation.reports === "early") {
          this.#earlyWrites.push({ id: target.id, ticket: effect.ticket });
        }
        return;
      case "role":
        if (effect.role === "leader") this.#onLeader(target);
        else if (effect.role !== "follower" && !this.#isHealed) {
          this.#leaderChanges.onCandidate(target.id);
        }
        return;
      case "accepted":
        this.#clients.accepted(target, effect);
        return;
      case "refused":
        this.#clients.refused(effect);
        return;
      case "done":
        this.#clients.done(target, effect);
        return;
      case "commit":
        if (target.core.role === "leader" && !this.#isHealed) {
          this.#leaderChanges.onCommit(target.id);
        }
        return;
      case "resuming":
      case "send":
      case "reply":
      case "load":
      case "drop":
      case "compact":
      case "restore":
      case "sendSnapshot":
      case "receiveSnapshot":
      case "abortPending":
      case "storeSnapshot":
        return;
    }
  }

  protected override persisted(write: Write): Write {
    return this.#mutation.persisted?.(write) ?? write;
  }

  protected override onApplied(target: TestServer, entry: Entry): void {
    const registers = this.#registers.get(target.id);
    if (registers === undefined) return;
    const result = entry.type === "command" ? registers.apply(entry.index, entry.data) : true;
    this.#clients.tookEffect(entry, result);
    const { fingerprint } = registers;
    this.#invariants.applied(target.id, entry, { fingerprint, ownTerm: target.core.term });
    this.#clients.applied(target, entry, result);
  }

  protected override onRestored(target: TestServer): void {
    const registers = new Registers();
    for (const { index, data } of target.applied) registers.apply(index, data);
    this.#registers.set(target.id, registers);
    this.#invariants.restored(target.id, target.appliedIndex, registers.fingerprint);
  }

  override step(...[id, input]: Parameters<TestCluster["step"]>): void {
    super.step(id, input);
    for (
      let early = this.#earlyWrites.shift();
      early !== undefined;
      early = this.#earlyWrites.shift()
    ) {
      super.step(early.id, { kind: "persisted", ticket: early.ticket });
    }
    this.#clients.returnReads();
  }

  #runEvent(): void {
    const {
      lose,
      repeat,
      crash,
      partition,
      pause,
      snapshot,
      change,
      transfer,
      client,
      sync,
      advance,
    } = this.#swarm;
    this.#events += 1;
    const messages = this.messages.length;
    const mayCall = this.#clients.count < OPERATIONS_MAX;
    this.#runOneOf([
      [Math.min(100, messages * 10), () => this.#deliverAny()],
      [messages > 0 ? lose : 0, () => this.drop(this.#anyMessage())],
      [messages > 0 ? repeat : 0, () => this.repeat(this.#anyMessage())],
      [sync, () => this.#syncAny()],
      [advance, () => this.#advance(this.#random.between(1, this.#swarm.advanceMaxMs))],
      [crash, () => this.#faults.crash()],
      [partition, () => this.#faults.partition()],
      [pause, () => this.#faults.pause((id) => this.#callResumed(id))],
      [mayCall && this.leaders.length > 1 ? 4 : 0, () => this.#readFromDeposedLeader()],
      [snapshot, () => this.#snapshotAny()],
      [change, () => this.#changeMembers(this.#anyLeader)],
      [transfer, () => this.#transferAny()],
      [
        mayCall ? client : 0,
        () => this.#clientCalls(this.#anyLeader ?? pick(this.#random, this.ids)),
      ],
    ]);
    if (mayCall) this.#leaderChanges.run();
    if (mayCall) this.#restarts.run();
    if (this.messages.length > MESSAGES_MAX) this.drop(this.#anyMessage());
  }

  #runOneOf(choices: readonly (readonly [number, () => void])[]): void {
    const total = choices.reduce((sum, [weight]) => sum + weight, 0);
    let at = this.#random.float() * total;
    for (const [weight, act] of choices) {
      at -= weight;
      if (at < 0) {
        act();
        return;
      }
    }
  }

  #anyMessage(): number {
    return this.#random.between(0, Math.max(0, this.messages.length - 1));
  }

  get #anyLeader(): ServerId | undefined {
    const { leaders } = this;
    return leaders.length > 0 ? pick(this.#random, leaders) : undefined;
  }

  /**
   * Delivers a random message, unless its receiver is paused. A request to start an election
   * (`timeoutNow`) may be delayed.
   */
  #deliverAny(): void {
    const place = this.#anyMessage();
    const message = this.messages[place];
    if (message === undefined || this.#faults.paused.has(message.to)) return;
    const isLate = message.kind === "request" && message.request.kind === "timeoutNow";
    if (!isLate || !this.#random.chance(this.#swarm.contestElection)) this.deliver(place);
  }

  #syncAny(): void {
    const writers = [...this.servers.values()].filter(
      ({ id, isUp, writes }) => isUp && writes.length > 0 && !this.#faults.paused.has(id),
    );
    if (writers.length > 0) this.sync(pick(this.#random, writers).id);
  }

  /** Advances the time and fires the timers that are due. */
  #advance(durationMs: number): void {
    this.now = (this.now + durationMs) as Instant;
    this.#faults.endDue();
    for (const { id, isUp, core } of this.servers.values()) {
      const isPaused = this.#faults.paused.has(id);
      if (isUp && !isPaused && this.clockOf(id) >= core.nextDueAt) this.tick(id);
    }
    if (this.#isHealed) this.settle();
  }

  #advanceUntil(isDone: () => boolean, maxMs: number): void {
    const end = this.now + maxMs;
    while (!isDone() && this.now < end) this.#advance(50);
  }

  /** Sends client requests to a resumed server before its timers fire. */
  #callResumed(id: ServerId): void {
    while (this.#random.chance(0.5)) this.#clientCalls(id);
  }

  #clientCalls(target: ServerId): void {
    if (this.at(target).isUp && !this.#faults.paused.has(target)) this.#clients.callRandom(target);
  }

  /**
   * Reads from a deposed leader that does not know its successor: the most likely source of stale
   * reads.
   */
  #readFromDeposedLeader(): void {
    const newest = this.#newestLeader;
    const deposed = this.leaders.find((id) => id !== newest);
    if (deposed === undefined || newest === undefined) return;
    const isBehind = this.at(deposed).core.commitIndex < this.at(newest).core.commitIndex;
    // The new leader needs a committed entry that the deposed one lacks.
    if (!isBehind || this.#random.chance(0.8)) this.#clients.write(newest);
    else {
      this.#faults.paused.delete(deposed);
      this.#clients.read(deposed);
    }
  }

  #snapshotAny(): void {
    const able = [...this.servers.values()].filter(
      ({ isUp, appliedIndex, snapshot }) => isUp && appliedIndex > snapshot.index,
    );
    if (able.length > 0) this.takeSnapshot(pick(this.#random, able).id);
  }

  #changeMembers(leader: ServerId | undefined): void {
    if (leader === undefined || !this.at(leader).isUp) return;
    const id = pick(this.#random, this.ids);
    const kind = pick(this.#random, CHANGES);
    if (kind === "demote" || kind === "remove") this.change(leader, { kind, id });
    else this.change(leader, { kind, id, address: `${id}:8300` });
  }

  #transferAny(): void {
    const leader = this.#anyLeader;
    if (leader !== undefined) this.transfer(leader);
  }

  #onLeader({ id, core }: TestServer): void {
    this.#elections += 1;
    this.#restarts.onLeader(id);
    if (!this.#isHealed) this.#leaderChanges.onLeader(id);
    const { snapshot, lastIndex } = core.state.log;
    const termAt = (index: number) => core.state.log.termAt(index);
    this.#invariants.elected(id, core.term, { snapshotIndex: snapshot.index, lastIndex, termAt });
  }

  /** The leader with the highest term. */
  get #newestLeader(): ServerId | undefined {
    const { leaders } = this;
    const highest = Math.max(...leaders.map((id) => this.at(id).core.term));
    return leaders.find((id) => this.at(id).core.term === highest);
  }

  /** Returns a member that has not applied the leader's commit index. */
  #findLagging(leader: ServerId): ServerId | undefined {
    const { core } = this.at(leader);
    const { servers } = core.configuration;
    return servers.find(({ id }) => this.at(id).appliedIndex < core.commitIndex)?.id;
  }
}
