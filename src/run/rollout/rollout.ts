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
import type { Effect, Input, Published } from "./messages.ts";
import { isOtherCluster, readOrigin, type Origin } from "./origin.ts";
import { instanceNameOf, readCatalog } from "./read-catalog.ts";

const TICK_MS = 1000;
const FOREIGN = "the saved settings come from another cluster, so a start needs this one's keys";
const NEW_HOSTNAME = "the hostname has changed, so the saved settings wait for the agent's answer";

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
  readonly #warning: Warning;
  readonly #problemWarning: Warning;
  /** Holds back the keys until their origin is known, and the app's files are written. */
  readonly #reads = new SerialQueue();
  /** The latest keys, and the cluster that they came from, if that is known. */
  #keys: Readonly<{ input: Input; origin: Origin | undefined }> | undefined;
  /**
   * Whether the saved settings are or may be another cluster's. The machine then starts without
   * them, and the file keeps them until other settings have been healthy.
   */
  #isSetAside: boolean;
  #timer: Disposable | undefined;

  constructor(parts: Parts, options: RunOptions) {
    const { clock, host } = options.platform;
    const { progress, origin } = parts.file.state;
    this.#parts = parts;
    this.#options = options;
    this.#epochMs = clock.wallMs() - clock.now();
    this.#isSetAside = origin !== undefined && origin.hostname !== host.hostname;
    this.#machine = this.#createMachine();
    this.#warning = new Warning(options.log);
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
      const { published } = this.#machine;
      const saving = this.#save();
      // A result that a power cut takes from the disk would undo a rollout that was reported.
      void saving.then(() => this.#publish(published));
      for (const effect of effects) this.#carryOut(effect, saving);
    } catch (error) {
      this.#warning.raise(`the rollout has met an unexpected error: ${messageOf(error)}`);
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
    return this.#save();
  }

  get #now(): number {
    return this.#epochMs + this.#options.platform.clock.now();
  }

  #createMachine(): RolloutMachine {
    const { random } = this.#options.platform;
    const progress = this.#isSetAside ? {} : this.#parts.file.state.progress;
    return new RolloutMachine(progress, this.#options, () => random.float(), this.#now);
  }

  /** The settings belong to a new cluster, such as a restored one, once they are its keys. */
  #save(): Promise<void> {
    const { file } = this.#parts;
    const { progress } = this.#machine;
    if (this.#isSetAside && progress.good === undefined) return Promise.resolve();

    const [saved, present] = [file.state.origin, this.#keys?.origin];
    const isForeign = saved && present && isOtherCluster(saved, present);
    const isKept = isForeign && progress.target?.result?.outcome !== "applied";
    const origin = this.#isSetAside || (present && !isKept) ? present : saved;
    this.#isSetAside = false;
    return file.update({ progress, origin });
  }

  #onKeys(given: Input): void {
    void this.#reads.run(async () => {
      const origin = await this.#checkOrigin();
      const input = await this.#prepare(given);
      if (input.kind === "keys") this.#keys = { input, origin };
      this.step(input);
    });
  }

  /** Makes sure that neither a trial nor a rollback needs disk space after the app has stopped. */
  async #prepare(input: Input): Promise<Input> {
    const { running, previous, good } = this.#machine.progress;
    if (input.kind !== "keys" || running === undefined) return input;

    const { app } = this.#options;
    const all = [running, previous, good, input.keys.settings].filter((one) => one !== undefined);
    const reason = await app.prepare?.(all).then(() => undefined, messageOf);
    if (reason === undefined) return input;
    this.#warning.raise(reason);
    return { kind: "unreadable-keys", reason };
  }

  /** Asks the agent for its cluster until it answers, or the app has started. */
  async #confirmOrigin(): Promise<void> {
    const { platform, signal } = this.#options;
    while (this.#parts.file.state.origin && !this.#machine.hasLaunched && !signal.aborted) {
      if (await this.#reads.run(() => this.#checkOrigin())) return;
      if (this.#isSetAside) this.#warning.raise(NEW_HOSTNAME);
      await pause(platform.clock, TICK_MS, signal);
    }
  }

  /** Returns the agent's cluster, which decides whether the saved settings may start the app. */
  async #checkOrigin(): Promise<Origin | undefined> {
    const { api, file } = this.#parts;
    const origin = await readOrigin(api, file.state.origin, this.#options);
    if (origin === undefined || file.state.origin === undefined) return origin;

    const isForeign = isOtherCluster(file.state.origin, origin);
    if (isForeign) this.#warning.raise(FOREIGN);
    if (!this.#machine.hasLaunched && isForeign !== this.#isSetAside) {
      this.#isSetAside = isForeign;
      this.#machine = this.#createMachine();
      this.step(this.#keys?.input ?? { kind: "tick" });
    }
    return origin;
  }

  #publish({ version, change, trying, result, problem }: Published): void {
    const { instance, file } = this.#parts;
    const culprit = problem?.peer?.name ?? instanceNameOf(this.#options.service.ID, instance.node);
    const text = problem && formatProblem(problem.kind, culprit, problem.reason);

    // The instance's own problems are logged where they arise.
    if (problem?.peer === undefined) this.#problemWarning.clear();
    else this.#problemWarning.raise(`keeping the current settings: ${text}`);

    instance.publish({
      [RUN_META.version]: version,
      // Consul's servers have no ID, and no history to undo a change from.
      [RUN_META.change]: file.state.origin?.clusterId ? change : undefined,
      [RUN_META.trying]: trying && formatClaim(trying),
      [RUN_META.result]: result && formatResult(result),
      [RUN_META.problem]: instance.node === "" ? undefined : text,
    });
  }

  #carryOut(effect: Effect, saving: Promise<void>): void {
    const { instance, onExit } = this.#parts;
    if (effect.kind === "launch") instance.launch(effect.settings, saving, effect.failure);
    if (effect.kind === "read-catalog") void this.#readCatalog();
    if (effect.kind === "exit") onExit();
    if (effect.kind === "log") this.#options.log(effect.line);
  }

  async #readCatalog(): Promise<void> {
    const { api, instance } = this.#parts;
    // The reads of the keys and the checks fail for the same reasons, and report them.
    const view = await readCatalog(api, instance.node, this.#options).catch(() => undefined);
    this.step({ kind: "catalog", view });
  }
}
