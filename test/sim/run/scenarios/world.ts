/**
 * Runs a rollout scenario in virtual time, and measures what it costs the service. Times are
 * seconds since the start, except where a name says otherwise.
 */
import { every } from "../../../../src/platform/index.ts";
import { simPlatform, type SimPlatform } from "../../../../src/platform/sim/index.ts";
import { runMetadataOf } from "../../../../src/status/index.ts";
import { LightAgent } from "./light-agent.ts";
import { LightServers, PREFIXES } from "./light-servers.ts";
import { flawOf, Machine } from "./machine.ts";

const STEP_S = 0.5;
/** The instances are healthy with their first settings by this time. */
const READY_S = 30;
/** The time that the probes need to notice the end of an outage of the database. */
const PROBE_S = 1;
/** A gap that begins this soon after an outage of the database is that outage's tail. */
const TAIL_S = 10;
/** How long a run waits for another trial: longer than the longest pause between two. */
const PATIENCE_S = 800;

/** What an operator can see. `silent` is a rollout that is stuck without a report. */
type State = "done" | "rejected" | "blocked" | "silent";

export interface Outcome {
  /**
   * The state once nothing changes. For good settings, `>retry` follows if it then took `kv sync
   * -retry`, `>remove` if unhealthy instances had to be removed too, and `>stuck` if nothing
   * helped.
   */
  readonly end: string;
  /** The time in which no instance served, although the database was up. */
  readonly downS: number;
  /** The part of that time in which good settings had taken out two working instances. */
  readonly gapS: number;
  /** The number of instances that end up failing, or with bad settings. */
  readonly unhealthyCount: number;
  /** The number of instances that have run bad settings, and how often. */
  readonly reachedCount: number;
  readonly badStartCount: number;
  /** The most restarts of one app. */
  readonly restartCount: number;
  /** How often an app has started with settings that a complete rollout had replaced. */
  readonly revertCount: number;
  readonly log: string;
}

export class World {
  readonly seed: string;
  readonly size: number;
  readonly platform: SimPlatform;
  readonly clock: SimPlatform["clock"];
  readonly random: SimPlatform["random"];
  readonly servers = new LightServers();
  readonly machines: Machine[] = [];
  /** The modes that don't work at present, like a password that the database refuses. */
  readonly revoked = new Set<string>();
  crashesIfRevoked = false;
  isDatabaseDown = false;
  lagMs = 1000;
  readLoss = 0.05;
  nowS = 0;
  #events: { isDue: () => boolean; act: () => void; isTimed: boolean }[] = [];
  #liars: { agent: LightAgent; metaOf: () => Record<string, string> }[] = [];
  readonly #lines: string[] = [];
  readonly #reached = new Set<Machine>();
  #totals = { downS: 0, gapS: 0, badStartCount: 0, revertCount: 0 };
  /** The modes of the keys since the last rollout was complete; undefined before the first. */
  #modesSinceComplete: Set<string> | undefined;
  /** The index of the keys whose rollout was last complete. */
  #completeIndex = 0;
  #activeAtS = 0;
  #outageAtS = -Infinity;

  constructor(size: number, seed: number) {
    this.size = size;
    this.seed = `${size} ${seed}`;
    this.platform = simPlatform({ seed: this.seed });
    this.clock = this.platform.clock;
    this.random = this.platform.random;
    for (let count = 0; count < size; count += 1) this.add();
  }

  get live(): readonly Machine[] {
    return this.machines.filter(({ isLive }) => isLive);
  }

  /** Whether the latest rollout has been complete at any time. */
  get isComplete(): boolean {
    return this.#completeIndex === this.servers.index;
  }

  machine(number: number): Machine {
    return this.machines[number] as Machine;
  }

  add(): Machine {
    this.machines.push(new Machine(this, this.machines.length));
    return this.machine(this.machines.length - 1);
  }

  /** Adds a healthy instance that publishes this metadata. Returns a function that removes it. */
  addLiar(metaOf: () => Record<string, string>): () => void {
    const liar = { agent: new LightAgent(this, "liar"), metaOf };
    this.#liars.push(liar);
    return () => {
      this.#liars = [];
      this.servers.write("liar", undefined);
    };
  }

  at(timeS: number, act: () => unknown): void {
    this.#events.push({ isDue: () => this.nowS >= timeS, act, isTimed: true });
  }

  after(delayS: number, act: () => unknown): void {
    this.at(this.nowS + delayS, act);
  }

  when(isDue: () => boolean, act: () => void): void {
    this.#events.push({ isDue, act, isTimed: false });
  }

  between(low: number, high: number): number {
    return low + (high - low) * this.random.float();
  }

  pick<T>(items: readonly T[]): T {
    return items[Math.floor(this.between(0, items.length))] as T;
  }

  set(mode: string, prefixNumber = 0): void {
    this.log(`the mode is now ${mode}`);
    this.servers.set(mode, prefixNumber);
  }

  stopDatabase(durationS: number): void {
    this.log(`the database is down for ${durationS}s`);
    this.isDatabaseDown = true;
    this.after(durationS, () => (this.isDatabaseDown = false));
  }

  log(line: string): void {
    this.#lines.push(`${this.nowS.toFixed(1)} ${line}`);
  }

  noteStart(machine: Machine, isBad: boolean): void {
    this.#activeAtS = this.nowS;
    this.log(`${machine.agent.node} starts with ${machine.app?.mode}`);
    if (this.#modesSinceComplete?.has(machine.app?.mode ?? "") === false) {
      this.#totals.revertCount += 1;
    }
    if (!isBad) return;
    this.#reached.add(machine);
    this.#totals.badStartCount += 1;
  }

  /** The first machine that has tried new settings. */
  get firstToTry(): Machine {
    return this.machines.find(({ startCount }) => startCount > 1) ?? this.machine(0);
  }

  /** Runs the scenario to its end, and repairs a rollout of good settings as an operator would. */
  async run(): Promise<Outcome> {
    using _steps = every(this.clock, STEP_S * 1000, () => this.#step());
    await this.#runUntilCalm();
    const unhealthyCount = await this.#countUnhealthy();
    const restartCount = Math.max(...this.machines.map(({ startCount }) => startCount)) - 1;
    const costs = { ...this.#totals, unhealthyCount, restartCount };
    const reachedCount = this.#reached.size;

    let end: string = this.#state;
    const repairs = { retry: () => this.servers.retry(), remove: () => this.#removeUnhealthy() };
    for (const [name, repair] of Object.entries({ ...repairs, stuck: () => {} })) {
      if (this.#state === "done" || flawOf(this.#modeOf(PREFIXES[0]))) break;
      this.log(`the operator's next step: ${name}`);
      repair();
      await this.#runUntilCalm();
      end += `>${name}`;
    }

    for (const machine of this.machines) machine.kill(Infinity);
    return { end, ...costs, reachedCount, log: this.#lines.join("\n") };
  }

  #step(): void {
    this.nowS += STEP_S;
    for (const event of this.#events.filter(({ isDue }) => isDue())) {
      this.#events = this.#events.filter((other) => other !== event);
      this.#activeAtS = this.nowS;
      event.act();
      for (const { prefix } of this.machines) this.#modesSinceComplete?.add(this.#modeOf(prefix));
    }
    if (!this.isComplete) this.#noteCompletion();
    for (const machine of this.machines) machine.step((this.nowS * 2 + machine.number) % 2 === 0);
    for (const { agent, metaOf } of this.#liars) {
      agent.register({ ID: "orders-80", Name: "orders", Meta: metaOf(), Checks: [] });
      agent.sync();
    }

    if (this.isDatabaseDown) this.#outageAtS = this.nowS;
    if (this.nowS < READY_S || this.nowS - this.#outageAtS <= PROBE_S) return;
    if (this.machines.some(({ isServing }) => isServing)) return;

    this.#totals.downS += STEP_S;
    const takenOut = this.machines.filter(({ leftMode, app, prefix }, at) => {
      const isGood = [leftMode, app?.mode, this.#modeOf(prefix)].every(
        (mode) => !flawOf(mode ?? ""),
      );
      return leftMode !== undefined && isGood && this.machine(at).worksWith(leftMode);
    });
    if (takenOut.length >= 2 && this.nowS - this.#outageAtS > TAIL_S) this.#totals.gapS += STEP_S;
  }

  /** A rollout is complete once the catalog shows that all live instances have applied it. */
  #noteCompletion(): void {
    const mode = this.#modeOf(PREFIXES[0]);
    if (!this.live.every(({ app, prefix }) => app?.mode === mode && prefix === PREFIXES[0])) return;

    const { revision } = this.servers;
    const hasApplied = ({ agent }: Machine): boolean => {
      const { result, trying } = runMetadataOf(
        this.servers.entryOf(agent.node)?.Service.Meta ?? null,
      );
      return result?.revision === revision && result.outcome === "applied" && !trying;
    };
    if (!this.live.every(hasApplied)) return;

    this.log("the rollout is complete");
    this.#completeIndex = this.servers.index;
    this.#modesSinceComplete = new Set([mode]);
  }

  /** Runs until no app has started for a while, or for about an hour. */
  async #runUntilCalm(): Promise<void> {
    const limitS = this.nowS + 3200 + 40 * this.size;
    const isCalm = () =>
      this.#state === "done" &&
      this.live.every(({ isServing, app }) => isServing && !flawOf(app?.mode ?? ""));
    const isBusy = () =>
      this.#events.some(({ isTimed }) => isTimed) ||
      this.nowS - this.#activeAtS < (isCalm() ? 50 : PATIENCE_S);

    this.#activeAtS = this.nowS;
    do await this.clock.run(50_000);
    while (this.nowS < limitS && isBusy());
  }

  /** An instance is unhealthy if it fails in two of three periods, because a retry takes one. */
  async #countUnhealthy(): Promise<number> {
    const periods: Set<Machine>[] = [];
    do {
      const failing = new Set<Machine>();
      for (let sample = 0; sample < 14; sample += 1) {
        await this.clock.run(2500);
        for (const one of this.live) if (!one.isHealthy && !one.isBroken) failing.add(one);
      }
      periods.push(failing);
    } while (periods.length < 3 && (periods[0]?.size || flawOf(this.#modeOf(PREFIXES[0]))));

    return this.live.filter((one) => {
      const count = periods.filter((failing) => failing.has(one)).length;
      return count > 1 || (count > 0 && flawOf(one.app?.mode ?? "") !== undefined);
    }).length;
  }

  #removeUnhealthy(): void {
    for (const machine of this.machines.filter(({ isServing }) => !isServing)) {
      machine.kill(Infinity);
      machine.agent.deregister();
      this.servers.write(machine.agent.node, undefined);
    }
    this.#liars = [];
    this.servers.write("liar", undefined);
  }

  #modeOf(prefix: Machine["prefix"]): string {
    return this.servers.folders[PREFIXES.indexOf(prefix)]?.mode ?? "";
  }

  get #state(): State {
    const working = this.live.filter(({ isBroken }) => !isBroken);
    if (working.every(({ app, prefix }) => app?.mode === this.#modeOf(prefix))) return "done";

    // Nothing reports the metadata of an instance on a failed node.
    const { instances } = this.servers;
    const problems = instances
      .filter(({ Checks }) => Checks[0]?.Status === "passing")
      .flatMap(({ Service }) => runMetadataOf(Service.Meta).problem ?? []);
    if (problems.some((text) => text.startsWith("rejected"))) return "rejected";

    const isWaiting = ({ app, prefix, isServing }: Machine) =>
      isServing && app?.mode !== this.#modeOf(prefix);
    return problems.length > 0 || !working.some(isWaiting) ? "blocked" : "silent";
  }
}
