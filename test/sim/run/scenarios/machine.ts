/**
 * One machine of a rollout scenario: the real wrapper with its default timings, a supervisor, an
 * agent, and an app whose behavior is its `mode` setting.
 */
import {
  ProcessLifetime,
  processPlatform,
  simPlatform,
  type SimPlatform,
} from "../../../../src/platform/sim/index.ts";
import { runService, type AppEnd, type AppProcess } from "../../../../src/run/index.ts";
import type { Settings } from "../../../../src/status/index.ts";
import { LightAgent } from "./light-agent.ts";
import { PREFIXES } from "./light-servers.ts";
import type { World } from "./world.ts";

const TIMINGS = { drainMs: 5000, settleMs: 10_000, timeoutMs: 30_000, stopTimeoutMs: 30_000 };
const RESTART_S = 2;
const KILLED: AppEnd = { code: 137, text: "was killed by SIGKILL" };

/** What goes wrong with bad settings, and at which age of the app in seconds. */
interface Flaw {
  /** `exit` and `fail` concern the app, `kill` also its wrapper, and `stop` signals the wrapper. */
  readonly kind: "exit" | "fail" | "kill" | "stop";
  readonly atS: number;
  /** The only machine that it affects. */
  readonly machine?: number;
}

const FLAWS: Readonly<Record<string, Flaw>> = {
  crash: { kind: "exit", atS: 1 },
  sick: { kind: "fail", atS: 0 },
  soon: { kind: "fail", atS: 16 },
  soonCrash: { kind: "exit", atS: 16 },
  soonOom: { kind: "kill", atS: 16 },
  late: { kind: "fail", atS: 60 },
  lateCrash: { kind: "exit", atS: 60 },
  veryLate: { kind: "fail", atS: 700 },
  oom: { kind: "kill", atS: 6 },
  lateOom: { kind: "kill", atS: 60 },
  oomStop: { kind: "stop", atS: 6 },
  oneMachine: { kind: "fail", atS: 0, machine: 1 },
};

/** A mode's letters select its flaw. Other modes are good. */
export const flawOf = (mode: string): Flaw | undefined => FLAWS[mode.replace(/\d+$/, "")];

interface App {
  readonly mode: string;
  readonly startedAtS: number;
  readonly bootS: number;
  readonly flaw: Flaw | undefined;
  readonly end: (end: AppEnd) => void;
}

export class Machine {
  readonly number: number;
  readonly agent: LightAgent;
  prefix: (typeof PREFIXES)[number] = PREFIXES[0];
  /** Whether the state file is lost at each restart, as in a container without a volume. */
  isContainer = false;
  /** Whether the supervisor stops an instance that has failed for 20 seconds. */
  hasLivenessProbe = false;
  /** Whether the app fails with any settings. */
  isBroken = false;
  app: App | undefined;
  startCount = 0;
  /** The mode that the wrapper has left for other settings, until its app serves again. */
  leftMode: string | undefined;
  isDraining = false;
  readonly #world: World;
  readonly #platform: SimPlatform;
  #wrapper: Readonly<{ life: ProcessLifetime; stop: AbortController }> | undefined;
  #wrapperCount = 0;
  #startAtS = 0;
  #restartDelayS = RESTART_S;
  #healthyAtS = 0;

  constructor(world: World, number: number) {
    this.number = number;
    this.#world = world;
    this.#platform = simPlatform({ seed: `${world.seed} ${number}`, beside: world.platform });
    this.agent = new LightAgent(world, `m${number}`);
  }

  /** Whether the instance runs, or will run again. */
  get isLive(): boolean {
    return this.#wrapper === undefined ? this.#startAtS < Infinity : this.#restartDelayS < Infinity;
  }

  get isHealthy(): boolean {
    if (this.app === undefined) return false;
    const { mode, startedAtS, bootS, flaw } = this.app;
    const ageS = this.#world.nowS - startedAtS;
    return ageS >= bootS && !(flaw?.kind === "fail" && ageS >= flaw.atS) && this.worksWith(mode);
  }

  get isServing(): boolean {
    return this.isHealthy && !this.isDraining && this.agent.isPassing;
  }

  worksWith(mode: string): boolean {
    return !this.isBroken && !this.#world.isDatabaseDown && !this.#world.revoked.has(mode);
  }

  /** Kills the wrapper and its app. The supervisor starts the wrapper again after the delay. */
  kill(delayS = RESTART_S): void {
    this.#wrapper?.life.end();
    this.#restartDelayS = delayS;
    this.app = undefined;
    this.#onWrapperEnded();
  }

  /** Sends SIGTERM to the wrapper. */
  stop(delayS = RESTART_S): void {
    if (this.#wrapper === undefined) return this.kill(delayS);
    this.#restartDelayS = delayS;
    this.leftMode = undefined;
    this.#wrapper.stop.abort();
  }

  /** The machine loses its power for good. */
  die(): void {
    this.kill(Infinity);
    this.agent.cutOff(Infinity);
  }

  /** Does the work of the supervisor, the app and the agent. It is called twice a second. */
  step(isProbeDue: boolean): void {
    const { nowS } = this.#world;
    if (this.#wrapper === undefined && nowS >= this.#startAtS) this.#startWrapper();
    if (this.app !== undefined) this.#stepApp(this.app);

    if (isProbeDue) this.agent.probe(this.isHealthy);
    this.agent.sync();
    if (this.isServing) this.leftMode = undefined;
  }

  #stepApp({ mode, startedAtS, flaw, end }: App): void {
    const { nowS, revoked, crashesIfRevoked } = this.#world;
    const ageS = nowS - startedAtS;
    const kind = flaw !== undefined && ageS >= flaw.atS ? flaw.kind : undefined;
    if (this.isHealthy) this.#healthyAtS = nowS;

    if (kind === "kill") this.kill();
    else if (kind === "stop") {
      // The two events come at about the same time, in either order.
      this.#world.clock.after(this.#world.random.float() * 10, () => end(KILLED));
      this.#world.clock.after(this.#world.random.float() * 10, () => this.stop());
    } else if (kind === "exit" || (crashesIfRevoked && ageS >= 1 && revoked.has(mode))) {
      end({ code: 3, text: "exited with status 3" });
    } else if (this.hasLivenessProbe && nowS - Math.max(this.#healthyAtS, startedAtS) > 20) {
      this.stop(30);
    }
  }

  #startWrapper(): void {
    const wrapper = { life: new ProcessLifetime(), stop: new AbortController() };
    const { life } = wrapper;
    const never = new Promise<never>(() => {});
    this.#wrapper = wrapper;
    this.#wrapperCount += 1;
    this.#restartDelayS = RESTART_S;

    void runService({
      ...TIMINGS,
      platform: processPlatform({ life, machine: this.#platform, host: "10.0.0.1" }),
      app: {
        whyIgnored: () => undefined,
        validate: () => undefined,
        start: async (settings) => (life.isOver ? never : this.#startApp(settings, life)),
      },
      service: { ID: "orders-80", Name: "orders", Address: "", Port: 80 },
      probe: { path: "/" },
      localHost: undefined,
      prefixes: [this.prefix],
      stateDirectory: `/state-${this.isContainer ? this.#wrapperCount : 0}`,
      send: (request) => (life.isOver ? never : this.agent.send(request)),
      readToken: async () => "",
      log: (line) => void (life.isOver || this.#onLog(line, wrapper.stop.signal)),
      signal: wrapper.stop.signal,
    }).then(() => life.isOver || this.#onWrapperEnded());
  }

  #onLog(line: string, stopping: AbortSignal): void {
    this.#world.log(`${this.agent.node}: ${line}`);
    if (!line.startsWith("Draining")) return;
    this.isDraining = true;
    if (!stopping.aborted) this.leftMode = this.app?.mode;
  }

  #startApp({ values }: Settings, life: ProcessLifetime): AppProcess {
    const { clock, random, nowS } = this.#world;
    const mode = new TextDecoder().decode(values.get("mode"));
    const general = flawOf(mode);
    const flaw = (general?.machine ?? this.number) === this.number ? general : undefined;
    let resolve: (how: AppEnd) => void;
    const ended = new Promise<AppEnd>((given) => (resolve = given));

    const end = (how: AppEnd): void => {
      if (life.isOver || this.app !== app) return;
      this.app = undefined;
      resolve(how);
    };
    const app = { mode, startedAtS: nowS, bootS: random.between(1500, 4000) / 1000, flaw, end };
    this.app = app;
    this.isDraining = false;
    this.startCount += 1;
    this.#world.noteStart(this, flaw !== undefined);

    const stop = () => void clock.after(1000, () => end({ code: 0, text: "exited with status 0" }));
    return { ended, stop, kill: () => end(KILLED) };
  }

  #onWrapperEnded(): void {
    this.#wrapper?.life.end();
    this.#wrapper = this.leftMode = undefined;
    this.isDraining = false;
    this.#startAtS = this.#world.nowS + this.#restartDelayS;
  }
}
