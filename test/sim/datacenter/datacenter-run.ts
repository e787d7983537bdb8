/**
 * One run of a datacenter of complete agents: a phase of faults, in which the checkers must find no
 * violation, then a phase without faults, in which a leader must be elected, all agents agree and
 * all watchers receive the last changes.
 */
import { SimRandom, type ProcessLifetime } from "../../../src/platform/sim/index.ts";
import { SERVER_RULES, type ServerRules } from "../../../src/server/server-rules.ts";
import type { Store } from "../../../src/server/state/index.ts";
import { AgeClients } from "./datacenter-ages.ts";
import { CatalogChecker } from "./datacenter-catalog.ts";
import { Datacenter } from "./datacenter.ts";
import { KvHistory } from "./datacenter-kv-history.ts";
import { httpClient } from "../harness/http-client.ts";
import { LockChecker, LockClients } from "./datacenter-locks.ts";
import { DatacenterNemesis } from "./datacenter-nemesis.ts";
import { QUOTA_SETTINGS } from "./datacenter-quota.ts";
import { ObservedStore, StoreObserver, type StoreInstance } from "./datacenter-stores.ts";
import {
  drawDamageSwarm,
  drawDatacenterSwarm,
  hasLosses,
  LOCK_SWARM,
  type DatacenterSwarm,
  type FaultKind,
} from "./datacenter-swarm.ts";
import { Watchers } from "./datacenter-watchers.ts";
import { KvClients, type MarkedCall } from "./datacenter-kv-clients.ts";
import { Violation } from "../checkers/invariants.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

export interface MutationContext {
  readonly datacenter: Datacenter;
  readonly agent: SimAgent;
  readonly lifetime: ProcessLifetime;
  readonly observer: StoreObserver;
  readonly storeInstance: StoreInstance;
}
/** Replaces rules of a server, for tests of the simulation. */
export type DatacenterMutation = (context: MutationContext) => Partial<ServerRules>;

export interface DatacenterRunOptions {
  readonly seed: number | string;
  readonly mutation?: DatacenterMutation;
  /** Overrides parts of the swarm that the seed selects, to find the relevant ones. */
  readonly swarm?: Partial<DatacenterSwarm>;
}
export interface DatacenterResult {
  readonly violation: string | undefined;
  readonly timeline: readonly string[];
  readonly swarm: DatacenterSwarm;
  readonly simulatedMs: number;
  readonly elections: number;
  readonly operations: number;
  readonly answered: number;
  readonly locks: number;
  readonly expiries: number;
  readonly delays: number;
  readonly fencedWrites: number;
  /** Answers whose age was checked. */
  readonly agedAnswers: number;
  /** Hash of all network traffic. */
  readonly traceHash: string;
}

/**
 * Time limit of the recovery after the end of all faults: the leader reconciles the catalog once a
 * minute.
 */
const RECOVERY_MS = 200_000;
const SETTLING_MS = 4000;
const STEP_MS = 1000;
const WATCH_TIMEOUT_MS = 5000;
const CATCH_UP_MS = 200;

export async function runDatacenter({
  seed,
  mutation = () => ({}),
  swarm: overrides = {},
}: DatacenterRunOptions): Promise<DatacenterResult> {
  const random = new SimRandom(seed);
  const swarm = { ...drawDatacenterSwarm(random.fork("swarm")), ...overrides };
  const scenario = new DatacenterScenario(String(seed), swarm, random, mutation);
  let violation: string | undefined;
  try {
    await scenario.run();
  } catch (error) {
    violation = error instanceof Violation ? error.message : `${(error as Error).stack}`;
  }
  return scenario.end(violation);
}

/**
 * Runs a datacenter whose clients only use a lock. `operations` counts the fenced writes that took
 * effect.
 */
export async function runLocks({ seed }: DatacenterRunOptions): Promise<DatacenterResult> {
  const result = await runDatacenter({ seed, swarm: LOCK_SWARM });
  return { ...result, operations: result.fencedWrites };
}

/** Runs a datacenter whose agents are damaged, stalled and half connected. */
export function runDamagedDatacenter(options: DatacenterRunOptions): Promise<DatacenterResult> {
  const swarm = drawDamageSwarm(new SimRandom(options.seed).fork("swarm"));
  return runDatacenter({ ...options, swarm: { ...swarm, ...options.swarm } });
}

/** Shrinks a failing run: removes one part after the other, as long as the run still fails. */
export async function shrinkDatacenter(options: DatacenterRunOptions): Promise<DatacenterResult> {
  let best = await runDatacenter(options);
  const attempts: Partial<DatacenterSwarm>[] = [
    ...best.swarm.faults.map((removed) => withoutFault(best.swarm, removed)),
    { clientCount: 0 },
    { lossRatio: 0 },
    { drift: 0 },
    { kvClientCount: 0 },
    { lockClientCount: 0 },
    { watcherCount: 0 },
    { faultsMs: best.swarm.faultsMs / 2 },
  ];
  for (const attempt of attempts) {
    const result = await runDatacenter({ ...options, swarm: { ...best.swarm, ...attempt } });
    if (result.violation !== undefined) best = result;
  }
  return best;
}

function withoutFault({ faults }: DatacenterSwarm, removed: FaultKind): Partial<DatacenterSwarm> {
  const others = faults.filter((kind) => kind !== removed);
  return others.length > 0 ? { faults: others } : {};
}

class DatacenterScenario {
  readonly #swarm: DatacenterSwarm;
  readonly #random: SimRandom;
  readonly #datacenter: Datacenter;
  readonly #observer: StoreObserver;
  readonly #stores = new Map<string, Store>();
  readonly #history = new KvHistory();
  readonly #locks: LockChecker;
  readonly #startedMs: number;
  readonly #catalog: CatalogChecker;
  #watchers: Watchers | undefined;
  #kvClients: KvClients | undefined;
  #lockClients: LockClients | undefined;
  #ages: AgeClients | undefined;
  #nemesis: DatacenterNemesis | undefined;

  constructor(
    seed: string,
    swarm: DatacenterSwarm,
    random: SimRandom,
    mutation: DatacenterMutation,
  ) {
    this.#swarm = swarm;
    this.#random = random;
    this.#observer = new StoreObserver({
      onFirst: (applied) => {
        this.#history.tookEffect(applied);
        this.#locks.onFirstApplied(applied);
        this.#catalog.onFirstApplied(applied);
        this.#ages?.onFirstApplied(applied);
      },
      onEach: (instance, applied) => this.#locks.onApplied(instance, applied),
      onRestored: ({ server }) => this.#watchers?.allowEarlyReturn(server),
    });
    const rulesOf = (agent: SimAgent, lifetime: ProcessLifetime): Partial<ServerRules> => {
      const observer = this.#observer;
      const storeInstance = { server: agent.name, startCount: agent.startCount, lifetime };
      const context = { datacenter: this.#datacenter, agent, lifetime, observer, storeInstance };
      const mutated = mutation(context);
      const newStore = mutated.newStore ?? (() => new ObservedStore(observer, storeInstance));
      const { answersLocally } = { ...SERVER_RULES, ...mutated };
      return {
        ...mutated,
        answersLocally: (call) => {
          const isLocal = answersLocally(call);
          if (!isLocal && call.consistency === "stale") {
            this.#watchers?.allowEarlyReturn(agent.name);
          }
          return isLocal;
        },
        observe: (consensus) => {
          consensus.onCondition(() => this.#watchers?.noteCondition(agent, consensus.condition));
        },
        newStore: () => {
          const store = newStore();
          this.#stores.set(agent.name, store);
          return store;
        },
      };
    };
    const quota = swarm.faults.includes("full quota") ? QUOTA_SETTINGS : "";
    // Autopilot then removes failed voters, which is harder for the cluster than the default.
    // Runs with losses keep the default, because two voters cannot replace one of them.
    const settings = `${hasLosses(swarm) ? "" : "autopilot { min_quorum = 1 }"} ${quota}`;
    this.#datacenter = new Datacenter({ seed, swarm, rulesOf, settings });
    this.#locks = new LockChecker(this.#datacenter);
    this.#catalog = new CatalogChecker(this.#datacenter, random.fork("catalog"));
    this.#startedMs = this.#datacenter.clock.now();
  }

  async run(): Promise<void> {
    await this.#datacenter.startAll();
    await this.#waitForAgreement();
    const fork = (label: string): SimRandom => this.#random.fork(label);
    this.#catalog.begin();
    this.#kvClients = new KvClients(this.#datacenter, this.#history, this.#swarm, fork("writers"));
    this.#lockClients = new LockClients(
      this.#datacenter,
      this.#locks,
      this.#swarm,
      fork("lockers"),
    );
    this.#watchers = new Watchers(
      this.#datacenter,
      this.#swarm,
      fork("watchers"),
      ({ name }) => this.#stores.get(name)?.lastIndex ?? 0,
    );
    if (this.#swarm.hasDamage === true) this.#ages = new AgeClients(this.#datacenter, fork("ages"));
    const nemesis = new DatacenterNemesis(this.#datacenter, this.#swarm, fork("nemesis"));
    this.#nemesis = nemesis;
    this.#catalog.hasDamaged = (agent, path) => nemesis.hasDamaged(agent, path);
    await this.#advance(this.#swarm.faultsMs);
    this.#nemesis.stop();
    await this.#advance(SETTLING_MS);
    this.#kvClients.stop();
    this.#lockClients.stop();
    this.#catalog.stop();
    this.#ages?.stop();
    await this.#waitForAgreement();
    await this.#writeLast();
    await this.#waitForAgreement();
    this.#history.check();
    const damaged = this.#datacenter.agents.filter((agent) => nemesis.hasDamaged(agent, /./));
    // A start reads the files, and finds the damage that is still in them.
    for (const agent of damaged) this.#datacenter.crash(agent);
    for (const agent of damaged) void this.#datacenter.restart(agent);
    if (damaged.length > 0) await this.#waitForAgreement();
  }

  async end(violation: string | undefined): Promise<DatacenterResult> {
    const simulatedMs = this.#datacenter.clock.now() - this.#startedMs;
    const { traceHash } = this.#datacenter.links;
    this.#nemesis?.stop();
    for (const part of [
      this.#kvClients,
      this.#lockClients,
      this.#catalog,
      this.#watchers,
      this.#ages,
    ]) {
      part?.stop();
    }
    await this.#datacenter.stop();
    return {
      violation,
      timeline: this.#nemesis?.timeline ?? [],
      swarm: this.#swarm,
      simulatedMs,
      elections: this.#datacenter.elections,
      operations: this.#history.length,
      answered: this.#history.answered,
      locks: this.#locks.grantCount,
      expiries: this.#locks.expiryCount,
      delays: this.#locks.delayCount,
      fencedWrites: this.#locks.fencedCount,
      agedAnswers: this.#ages?.checker.count ?? 0,
      traceHash,
    };
  }

  /** Executes each kind of write once more. No later write can wake a watcher that missed one. */
  async #writeLast(): Promise<void> {
    const { world } = this.#datacenter;
    const send = httpClient(world, "10.0.5.1");
    const calls: readonly MarkedCall[] = [
      { call: { kind: "set", key: "p/a", value: "last a" }, mark: "last a" },
      { call: { kind: "set", key: "p/b", value: "last b" }, mark: "last b" },
      { call: { kind: "delete", key: "p/b" }, mark: undefined },
      { call: { kind: "delete tree" }, mark: undefined },
      { call: { kind: "list" }, mark: undefined },
    ];
    for (const call of calls) {
      const host = this.#datacenter.leader?.host ?? "";
      const executed = this.#kvClients?.execute(send, host, call) ?? Promise.resolve(true);
      if (!(await world.clock.until(executed))) throw new Violation("no response to a final write");
      await this.#waitForWatchers();
    }
  }

  async #waitForWatchers(): Promise<void> {
    const { clock, leader } = this.#datacenter;
    const deadline = clock.now() + WATCH_TIMEOUT_MS;
    for (;;) {
      const stale = await clock.until(
        this.#watchers?.findStale(leader?.host ?? "") ?? Promise.resolve(undefined),
      );
      if (stale === undefined) return;
      if (clock.now() > deadline) throw new Violation(`a change was lost: ${stale}`);
      await this.#advance(STEP_MS);
    }
  }

  async #waitForAgreement(): Promise<void> {
    const { clock } = this.#datacenter;
    const deadline = clock.now() + RECOVERY_MS;
    let hasRestarted = false;
    for (;;) {
      const reason = await clock.until(this.#disagreement());
      if (reason === undefined) return;
      if (!hasRestarted && clock.now() > deadline - RECOVERY_MS / 2) {
        hasRestarted = true;
        await clock.until(this.#datacenter.restartStranded());
      }
      if (clock.now() > deadline) throw new Violation(`after the end of all faults, ${reason}`);
      await this.#advance(STEP_MS);
    }
  }

  async #disagreement(): Promise<string | undefined> {
    const { leader, agents, servers } = this.#datacenter;
    const down = agents.find(({ isUp }) => !isUp);
    if (down !== undefined) return `${down.name} is down: ${down.exitMessage}`;
    if (leader === undefined) return "there is no leader";
    const unwell = servers.find(({ isCurrent }) => !isCurrent);
    if (unwell !== undefined) return `${unwell.name} is not current: ${unwell.condition?.reason}`;
    if (this.#nemesis?.quota.isRunning === true) return "the keys that fill the store remain";
    const different = await this.#catalog.disagreement(leader.host);
    if (different !== undefined) return different;
    await this.#datacenter.sleep(CATCH_UP_MS);
    const { highestIndex } = this.#observer;
    for (const { name } of servers) {
      const store = this.#stores.get(name);
      if (store === undefined || store.lastIndex < highestIndex) return `${name} does not catch up`;
    }
    for (const { name } of servers) this.#observer.compare(name, this.#stores.get(name) as Store);
    return undefined;
  }

  /** Advances the clock and checks for violations. */
  async #advance(durationMs: number): Promise<void> {
    const { clock } = this.#datacenter;
    const end = clock.now() + durationMs;
    while (clock.now() < end) {
      await clock.run(Math.min(STEP_MS, end - clock.now()));
      this.#observer.assertNoViolation();
      this.#locks.assertNoViolation();
      this.#watchers?.assertNoViolation();
      this.#catalog.assertNoViolation();
      this.#ages?.checker.assertNoViolation();
      this.#nemesis?.quota.assertNoViolation();
    }
  }
}
