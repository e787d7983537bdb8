/** One run of an app, from its start to its end, and how long it has been healthy or failing. */
import { alignedDelayMs, pause } from "../platform/index.ts";
import { probeIdsOf } from "./definition.ts";
import type { AppStatus, RunningApp } from "./rollout/messages.ts";
import { RELAPSE_MS } from "./rollout/rules.ts";
import type { AppEnd, AppProcess, RunOptions } from "./run-options.ts";

const COMMAND_INTERVAL_MS = 1000;
/** A check's output can differ each time, and each new reason costs a write to the catalog. */
const REASON_INTERVAL_MS = 10_000;

/** The result of the agent's probes together, or of the check command. */
export type Verdict = Readonly<{ health: RunningApp["health"]; reason?: string }>;

export const PASSING: Verdict = { health: "passing" };
export const UNKNOWN: Verdict = { health: "unknown" };

export class AppRun {
  /** It is set once the app has ended. */
  end: AppEnd | undefined;
  /** Whether the wrapper has asked the app to stop, or has `killed` it after the timeout. */
  stopLevel: "none" | "asked" | "killed" = "none";
  health: RunningApp["health"] = "unknown";
  /** Why the app last failed a check. */
  reason = "";
  hasPassed = false;
  failingMs = 0;
  command: Verdict;
  /** Whether the last result of the probes was a pass, however long the agent has been silent. */
  didProbesPass = false;
  /** The probes of this run. There are none once the check command and a TTL have replaced them. */
  probeIds: readonly string[];
  /** Why callers can't reach an app that has never passed; "" while that is being tested. */
  addressProblem: string | undefined;
  readonly hasCheckCommand: boolean;
  readonly ended: Promise<AppEnd>;
  readonly #process: AppProcess;
  readonly #options: RunOptions;
  readonly #onChange: () => void;
  readonly #checking = new AbortController();
  readonly #startedAt: number;
  #endedAt: number | undefined;
  #probes: Verdict = UNKNOWN;
  #passingMs = 0;
  #judgedAt: number;
  #reasonAt = -Infinity;
  #loggedHealth: Verdict["health"] = "unknown";

  /** @param onChange called when the app has ended, or the check command's result has changed */
  constructor(process: AppProcess, options: RunOptions, onChange: () => void) {
    this.#process = process;
    this.#options = options;
    this.#onChange = onChange;
    this.#startedAt = this.#judgedAt = options.platform.clock.now();
    this.probeIds = probeIdsOf(options);
    this.hasCheckCommand = process.check !== undefined;
    this.command = this.hasCheckCommand ? UNKNOWN : PASSING;

    this.ended = process.ended.then((end) => {
      this.end = end;
      this.#endedAt = options.platform.clock.now();
      this.#checking.abort();
      onChange();
      return end;
    });
    if (process.check !== undefined) void this.#keepChecking(process.check);
  }

  /** How long the app has been running, or had been when it ended. */
  get ageMs(): number {
    return (this.#endedAt ?? this.#options.platform.clock.now()) - this.#startedAt;
  }

  /** Whether the app has ended in a way that is no crash. */
  get hasSucceeded(): boolean {
    const mayHavePassed = this.hasPassed || this.health === "unknown";
    return this.end?.code === 0 && this.ageMs >= this.#options.settleMs && mayHavePassed;
  }

  get status(): AppStatus {
    if (this.end !== undefined) {
      const isFinished = this.hasSucceeded && this.failingMs < RELAPSE_MS;
      return { state: "ended", reason: `the app ${this.end.text}`, isFinished };
    }

    const { health, reason, hasPassed, ageMs, failingMs } = this;
    const passingMs = this.#passingMs;
    return { state: "running", health, reason, hasPassed, ageMs, failingMs, passingMs };
  }

  /** Takes note of the probes. It must be called about once a second, also without any. */
  observe(probes: Verdict): void {
    this.#probes = probes;
    if (probes.health !== "unknown") this.didProbesPass = probes.health === "passing";
    this.#judge();
  }

  /** Asks the app to exit, and kills it after the stop timeout. */
  stop(): Promise<AppEnd> {
    if (this.end !== undefined || this.stopLevel !== "none") return this.ended;
    const { platform, stopTimeoutMs, log } = this.#options;

    this.stopLevel = "asked";
    this.#checking.abort();
    this.#process.stop();
    const timer = platform.clock.after(stopTimeoutMs, () => {
      log(`Warning: the app did not stop within ${stopTimeoutMs / 1000}s, so it is being killed`);
      this.stopLevel = "killed";
      this.#process.kill();
    });
    return this.ended.finally(() => timer[Symbol.dispose]());
  }

  /** Counts only the time between two equal results, so that silence counts for neither side. */
  #judge(): void {
    const { platform, service, timeoutMs, log } = this.#options;
    const now = platform.clock.now();
    const verdicts = [this.command, this.#probes];
    const { health, reason = "" } =
      verdicts.find((one) => one.health === "failing") ??
      verdicts.find((one) => one.health === "unknown") ??
      PASSING;
    const elapsedMs = health === this.health ? now - this.#judgedAt : 0;

    if (health === "passing") {
      this.hasPassed = true;
      this.#passingMs += elapsedMs;
      this.failingMs = 0;
      this.#reasonAt = -Infinity;
    }
    if (health === "failing") {
      this.failingMs += elapsedMs;
      if (this.failingMs >= RELAPSE_MS) this.#passingMs = 0;

      // A reason from the first moments is often just that the app doesn't listen yet.
      const isEarly = !this.hasPassed && this.failingMs <= timeoutMs;
      if (reason !== this.reason && (isEarly || now - this.#reasonAt >= REASON_INTERVAL_MS)) {
        this.reason = reason;
        this.#reasonAt = now;
      }
    }
    this.health = health;
    this.#judgedAt = now;

    const isStarting = !this.hasPassed && this.failingMs < timeoutMs;
    if (health === "unknown" || health === this.#loggedHealth || isStarting) return;
    this.#loggedHealth = health;
    log(`${service.ID} is ${health === "passing" ? "healthy" : `failing: ${this.reason}`}`);
  }

  async #keepChecking(check: NonNullable<AppProcess["check"]>): Promise<void> {
    const { clock } = this.#options.platform;
    const { signal } = this.#checking;

    while (!signal.aborted) {
      const reason = await check(signal);
      if (signal.aborted) return;

      const { health } = this.command;
      this.command = reason === undefined ? PASSING : { health: "failing", reason };
      this.#judge();
      if (this.command.health !== health) this.#onChange();
      await pause(clock, alignedDelayMs(clock, COMMAND_INTERVAL_MS), signal);
    }
  }
}
