/** Drives the rollout's state machine: feeds it the keys, the catalog and the app, and obeys it. */
import { messageOf } from "../../errors/index.ts";
import { alignedDelayMs, pause, SerialQueue } from "../../platform/index.ts";
import { formatClaim, formatProblem, formatResult, RUN_META } from "../../status/index.ts";
import type { AgentApi } from "../agent-api.ts";
import type { Instance } from "../instance.ts";
import type { RunOptions } from "../run-options.ts";
import type { StateFile } from "../state-file.ts";
import { Warning } from "../warning.ts";
import { followKeys } from "./follow-keys.ts";
import { RolloutMachine } from "./machine.ts";
import type { Effect, Input } from "./messages.ts";
import { isForeign, isOtherCluster, readOrigin } from "./origin.ts";
import type { Progress } from "./progress.ts";
import { instanceNameOf, readCatalog } from "./read-catalog.ts";

const TICK_MS = 1000;
const NEW_CLUSTER_WARNING =
  "Warning: keeping the saved settings, although the cluster has a new ID or name. If this machine has moved to another cluster, stop the instance and delete its state file";

interface Parts {
  readonly api: AgentApi;
  readonly instance: Instance;
  readonly file: StateFile;
  /** Called when the app has ended, and the wrapper should end too. */
  readonly onExit: () => void;
}

/** Runs until the signal of its options aborts. No error in it can end the app. */
export class Rollout {
  readonly #parts: Parts;
  readonly #options: RunOptions;
  #machine: RolloutMachine;
  /** Converts the monotonic clock to milliseconds since 1970. */
  readonly #epochMs: number;
  readonly #faultWarning: Warning;
  readonly #problemWarning: Warning;
  /** Holds back the keys while the origin of the saved settings is being checked. */
  readonly #reads = new SerialQueue();
  #hasLaunched = false;
  #timer: Disposable | undefined;

  constructor(parts: Parts, options: RunOptions) {
    const { clock } = options.platform;
    const { progress } = parts.file.state;
    this.#parts = parts;
    this.#options = options;
    this.#epochMs = clock.wallMs() - clock.now();
    this.#machine = this.#createMachine(progress);
    this.#faultWarning = new Warning(options.log);
    this.#problemWarning = new Warning(options.log);

    const acceptsStale = progress.running === undefined;
    void this.#confirmOrigin();
    followKeys({ api: parts.api, acceptsStale, onInput: (input) => this.#onKeys(input) }, options);
    options.signal.addEventListener("abort", () => this.#timer?.[Symbol.dispose]());
    this.step({ kind: "tick" });
  }

  /** Whether the settings are in a trial or on probation, or have just failed. */
  get isOnTrial(): boolean {
    return this.#machine.isOnTrial;
  }

  step(input: Input): void {
    const { platform, signal } = this.#options;
    if (signal.aborted) return;

    try {
      const effects = this.#machine.step(input, this.#parts.instance.status, this.#now);
      const saving = this.#parts.file.update({ progress: this.#machine.progress });
      this.#publish();
      for (const effect of effects) this.#carryOut(effect, saving);
    } catch (error) {
      this.#faultWarning.raise(`the rollout has met an unexpected error: ${messageOf(error)}`);
    }

    this.#timer?.[Symbol.dispose]();
    if (signal.aborted) return;
    const dueInMs = Math.max(1, this.#machine.dueAt - this.#now);
    const delayMs = Math.min(alignedDelayMs(platform.clock, TICK_MS), dueInMs);
    this.#timer = platform.clock.after(delayMs, () => this.step({ kind: "tick" }));
  }

  /** Saves that the instance has stopped in an orderly way. */
  noteOrderlyStop(): Promise<void> {
    this.#machine.noteOrderlyStop();
    return this.#parts.file.update({ progress: this.#machine.progress });
  }

  get #now(): number {
    return this.#epochMs + this.#options.platform.clock.now();
  }

  #createMachine(progress: Progress): RolloutMachine {
    const { random } = this.#options.platform;
    return new RolloutMachine(progress, this.#options, () => random.float(), this.#now);
  }

  #onKeys(input: Input): void {
    void this.#reads.run(() => this.#checkOrigin().then(() => this.step(input)));
  }

  /** Checks saved settings at the start. It keeps trying if they come from another machine. */
  async #confirmOrigin(): Promise<void> {
    const { file } = this.#parts;
    const { platform, signal } = this.#options;

    while (file.state.origin !== undefined && !signal.aborted) {
      await this.#reads.run(() => this.#checkOrigin());
      if (file.state.origin.hostname === platform.host.hostname) return;
      await pause(platform.clock, TICK_MS, signal);
    }
  }

  /** Saves the agent's cluster, and starts over if the settings belong to another one. */
  async #checkOrigin(): Promise<void> {
    const { api, file, instance } = this.#parts;
    const { signal, log } = this.#options;
    const saved = file.state.origin;
    const origin = await readOrigin(api, saved, this.#options);
    if (origin === undefined || signal.aborted) return;
    if (JSON.stringify(origin) === JSON.stringify(saved)) return;

    if (saved === undefined || !isForeign(saved, origin, this.#hasLaunched)) {
      if (saved !== undefined && isOtherCluster(saved, origin)) log(NEW_CLUSTER_WARNING);
      void file.update({ origin });
      return;
    }

    log("Warning: discarding the saved settings, because they come from another cluster");
    this.#machine = this.#createMachine({});
    void file.update({ origin, progress: this.#machine.progress });
    await instance.halt();
  }

  #publish(): void {
    const { instance } = this.#parts;
    const { trying, result, problem } = this.#machine.published;
    const ownName = instanceNameOf(this.#options.service.ID, instance.node);
    const text = problem && formatProblem(problem.kind, problem.culprit ?? ownName, problem.reason);

    // The instance's own problems are logged where they arise.
    if (problem?.culprit === undefined) this.#problemWarning.clear();
    else this.#problemWarning.raise(`keeping the current settings: ${text}`);

    instance.publish({
      [RUN_META.trying]: trying && formatClaim(trying),
      [RUN_META.result]: result && formatResult(result),
      [RUN_META.problem]: instance.node === "" ? undefined : text,
    });
  }

  #carryOut(effect: Effect, saving: Promise<void>): void {
    const { instance, onExit } = this.#parts;
    this.#hasLaunched ||= effect.kind === "launch";
    if (effect.kind === "launch") instance.launch(effect.settings, saving);
    if (effect.kind === "read-catalog") void this.#readCatalog();
    if (effect.kind === "exit") onExit();
    if (effect.kind === "log") this.#options.log(effect.line);
  }

  async #readCatalog(): Promise<void> {
    const { api, instance } = this.#parts;
    const { service, signal } = this.#options;
    const own = { service: service.Name, id: service.ID, node: instance.node };

    // The reads of the keys and the checks fail for the same reasons, and report them.
    const view = await readCatalog(api, own, signal).catch(() => undefined);
    this.step({ kind: "catalog", view });
  }
}
