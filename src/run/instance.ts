/**
 * The local side of an instance: starts, drains and stops its app, and derives the process check
 * from it. The agent runs the probes, so the instance's health outlives the wrapper's token.
 * `phases.ts` draws the phases.
 */
import { messageOf } from "../errors/index.ts";
import { waitAtMost } from "../platform/index.ts";
import {
  formatPrefixes,
  formatRollback,
  PLANNED_OUTPUTS,
  processStateOf,
  RUN_META,
  type Settings,
} from "../status/index.ts";
import type { AgentApi } from "./agent-api.ts";
import { AppRun, type Verdict } from "./app-run.ts";
import { describeCrashes, isCrashLoop, recentCrashes, type Crash } from "./crashes.ts";
import { probeIdsOf, type Meta } from "./definition.ts";
import { INSTANCE_STEPS, Phases } from "./phases.ts";
import { explainAddress, requireFreePort } from "./ports.ts";
import { Registration, type Wanted } from "./registration.ts";
import type { AppStatus } from "./rollout/messages.ts";
import { RELAPSE_MS } from "./rollout/rules.ts";
import type { AppEnd, AppProcess, RunOptions } from "./run-options.ts";
import type { StateFile } from "./state-file.ts";

/** How long the killed children of the previous app may still hold its port. */
const PORT_RELEASE_MS = 2000;
/** The exit codes by which shells and runtimes report SIGKILL and SIGTERM. */
const [KILLED, TERMINATED] = [137, 143];
const NO_SETTINGS_OUTPUT = "The app can't start, because it has no settings yet";
const INTERRUPTED_OUTPUT = "The app was stopped during a rollout, while it was not healthy";
const FOREGROUND_ADVICE =
  "A service must keep running in the foreground. If the app moves to the background, turn that off";

interface Listener {
  /** Called when the app's status may have changed. */
  onChange(): void;
  /** Called if the agent still had the instance from a wrapper that took part in a rollout. */
  onLeftBehind(): void;
}

export class Instance implements Disposable {
  readonly #options: RunOptions;
  readonly #file: StateFile;
  readonly #listener: Listener;
  readonly #registration: Registration;
  readonly #hasProbes: boolean;
  readonly #createdAt: number;
  /** The crashes that led up to this wrapper's start. */
  readonly #crashes: readonly Crash[];
  readonly #phase = new Phases(INSTANCE_STEPS, "waiting");
  /** The report of the last crash, until the app is healthy again. */
  #crashReport: string | undefined;
  /** The report of the failed trial that has caused the last launch, if one has. */
  #rollbackReport: string | undefined;
  #run: AppRun | undefined;
  #launching: Promise<void> | undefined;
  #hasPredecessor = false;
  #meta: Meta;

  constructor(api: AgentApi, file: StateFile, options: RunOptions, listener: Listener) {
    const { platform, prefixes } = options;
    this.#options = options;
    this.#file = file;
    this.#listener = listener;
    this.#hasProbes = probeIdsOf(options).length > 0;
    this.#createdAt = platform.clock.now();
    this.#crashes = recentCrashes(file.state.crashes, platform.clock.wallMs());
    this.#crashReport = describeCrashes(this.#crashes);
    this.#meta = { [RUN_META.prefixes]: formatPrefixes(prefixes) || undefined };

    this.#registration = new Registration(api, file, options, {
      wanted: () => this.#wanted(),
      onProbes: (verdict) => this.#onProbes(verdict),
      onLeftBehind: (output, meta) => {
        if (processStateOf(output) === "crashed") this.#crashReport ??= output;
        this.#hasPredecessor = RUN_META.trying in meta || RUN_META.result in meta;
        if (this.#hasPredecessor) listener.onLeftBehind();
      },
    });
  }

  /** The name of the agent's node; "" until the agent has had the instance. */
  get node(): string {
    return this.#registration.node;
  }

  get status(): AppStatus {
    return (this.#launching === undefined && this.#run?.status) || { state: "absent" };
  }

  /** Sets these values in the instance's metadata. */
  publish(meta: Meta): void {
    if (Object.entries(meta).every(([name, value]) => this.#meta[name] === value)) return;
    this.#meta = { ...this.#meta, ...meta };
    this.#registration.wake();
  }

  /**
   * Drains and stops the app if it runs, and starts it with these settings. An app that can't be
   * started counts as one that has ended.
   *
   * @param saving resolves when the state file says what is about to happen
   * @param failure why the last settings have failed. Such a restart is not a planned one
   */
  launch(settings: Settings, saving?: Promise<void>, failure?: string): void {
    this.#rollbackReport = failure === undefined ? undefined : formatRollback(failure);
    this.#launching = this.#replaceApp(settings, saving).then(() => {
      this.#launching = undefined;
      this.#onChange();
    });
  }

  /**
   * Takes the instance out of discovery, drains it and stops the app. If the next wrapper might not
   * be able to register, a healthy instance stays registered, like a service without a wrapper.
   *
   * @param isOnTrial whether the instance must stay registered unless its app is still healthy. A
   *   supervisor that stops a dying instance would otherwise erase the evidence against the
   *   settings
   * @returns whether the stop was orderly, and how the app has ended if it was started
   */
  async stop(isOnTrial: boolean): Promise<{ isOrderly: boolean; end: AppEnd | undefined }> {
    await this.#launching;
    const run = this.#run;
    // A wrapper that can't read its probes has no evidence against the app.
    const isBlind = !this.#registration.isInSync;
    const wasHealthy =
      run === undefined || ((run.hasPassed || isBlind) && run.health !== "failing");

    const isCutOff = wasHealthy && (await this.#prepareForSuccessor());
    this.#withdraw(isOnTrial ? "stopping" : "deregistered");
    await this.#stopApp({ isCutOff });

    const end = run?.end;
    const wasKilled = end?.code === KILLED && run?.stopLevel !== "killed";
    const hasExited = run?.stopLevel === "none" && end?.code !== 0 && end?.code !== TERMINATED;
    if (run && end && (wasKilled || (hasExited && isOnTrial))) {
      await this.#reportCrash(run, end);
      return { isOrderly: false, end };
    }

    if (isOnTrial && !wasHealthy && !this.#isNewcomer) {
      this.#withdraw("interrupted");
      await this.#registration.flush();
      return { isOrderly: false, end };
    }
    await this.#deregister();
    return { isOrderly: true, end };
  }

  /**
   * Reports an app that has ended by itself. A crash leaves the instance registered and critical.
   *
   * @returns the app's end, with the wrapper's exit code
   */
  async reportEnd(): Promise<AppEnd> {
    const { log } = this.#options;
    const run = this.#run as AppRun;
    const end = await run.ended;
    log(`The app ${end.text}`);
    if (run.hasSucceeded) {
      await this.#deregister();
      return end;
    }

    if (end.code === 0) log(`Warning: the app ended as soon as it started. ${FOREGROUND_ADVICE}`);
    await this.#reportCrash(run, end);
    return { ...end, code: end.code || 1 };
  }

  [Symbol.dispose](): void {
    this.#registration[Symbol.dispose]();
  }

  async #replaceApp(settings: Settings, saving: Promise<void> | undefined): Promise<void> {
    const { app, prefixes, signal, log } = this.#options;
    const isRestart = this.#run !== undefined;
    await saving;
    if (isRestart) {
      this.#phase.enter("restarting");
      await this.#stopApp({ isCutOff: false });
    }

    let process: AppProcess;
    try {
      if (isRestart) await requireFreePort(this.#options, PORT_RELEASE_MS);
      if (signal.aborted) return;
      if (prefixes.length > 0) log(`Starting the app with settings ${settings.revision}`);
      process = await app.start(settings);
    } catch (error) {
      if (signal.aborted) return;
      const end = { code: 1, text: `could not be started: ${messageOf(error)}` };
      process = { ended: Promise.resolve(end), stop() {}, kill() {} };
    }

    this.#run = new AppRun(process, this.#options, () => this.#onChange());
    this.#phase.enter("running");
  }

  /**
   * Whether the instance has never been healthy. Its failure then says nothing about the settings,
   * and must not hold up its peers.
   */
  get #isNewcomer(): boolean {
    return this.#file.state.progress.good === undefined && !this.#hasPredecessor;
  }

  /** Whether the probes alone can show the health of the app, and have shown it to be healthy. */
  get #canLeaveToProbes(): boolean {
    const run = this.#run;
    return this.#phase.is("running") && run?.hasPassed === true && run.probeIds.length > 0;
  }

  /** Ends the instance's time in lookups, unless it is left to its probes. */
  #withdraw(phase: "stopping" | "deregistered" | "crashed" | "interrupted"): void {
    if (!this.#phase.is("left-to-probes")) this.#phase.enter(phase);
  }

  /**
   * Leaves the instance to its probes if the next wrapper might be unable to register it.
   *
   * @returns whether the catalog may not show the stop
   */
  async #prepareForSuccessor(): Promise<boolean> {
    const { service, log } = this.#options;
    if (!this.#hasProbes || this.#run?.hasPassed !== true) return false;
    const problem = await this.#registration.findSuccessorProblem();
    if (problem === undefined || !this.#canLeaveToProbes) return problem !== undefined;

    const advice = `If it won't start again, run: rollcall services deregister -id=${service.ID}`;
    log(`Warning: leaving the instance registered, so that it can return: ${problem}. ${advice}`);
    this.#phase.enter("left-to-probes");
    return true;
  }

  /** Publishes the phase, waits for callers to notice, and stops the app. */
  async #stopApp({ isCutOff }: { isCutOff: boolean }): Promise<void> {
    const { platform, service, drainMs, log } = this.#options;
    const run = this.#run;
    // While the agent is out of reach, an earlier registration can list an app that never passed.
    const mayBeListed = run?.hasPassed === true || !this.#registration.isInSync;
    const hasCallers = service.Port > 0 && mayBeListed && run?.health !== "failing";

    const announced = hasCallers && isCutOff && this.#registration.announceDrain();
    await Promise.all([this.#registration.flush(), announced]);
    if (run === undefined) return;

    if (hasCallers && run.end === undefined && run.stopLevel === "none") {
      log(`Draining for ${drainMs / 1000}s`);
      await waitAtMost(platform.clock, drainMs, run.ended);
    }
    await run.stop();
  }

  async #deregister(): Promise<void> {
    const isDone =
      this.#phase.is("left-to-probes") ||
      (this.#phase.is("deregistered") && this.#registration.isInSync);
    this.#withdraw("deregistered");
    const saving = this.#file.update(this.#file.state.crashes.length > 0 ? { crashes: [] } : {});
    await Promise.all([saving, isDone || this.#registration.flush()]);
  }

  async #reportCrash({ ageMs }: AppRun, { text }: AppEnd): Promise<void> {
    const atMs = this.#options.platform.clock.wallMs();
    const crashes = [...recentCrashes(this.#crashes, atMs), { atMs, ranMs: ageMs, ending: text }];

    this.#crashReport = describeCrashes(crashes);
    this.#withdraw("crashed");
    await Promise.all([this.#file.update({ crashes }), this.#registration.flush()]);
  }

  #wanted(): Wanted | undefined {
    const phase = this.#phase.current;
    if (phase === "deregistered") return undefined;

    const run = this.#run;
    const isActive = this.#phase.is("waiting", "running");
    const isLoop = isActive && isCrashLoop(this.#crashes, run?.ageMs ?? 0, this.#options.settleMs);
    const meta = {
      ...this.#meta,
      ...(phase === "crashed" && this.#isNewcomer && { [RUN_META.trying]: undefined }),
      [RUN_META.crashes]: isLoop ? describeCrashes(this.#crashes) : undefined,
      [RUN_META.unsaved]: this.#file.problem ?? this.#options.saveProblem?.(),
    };
    const failure = {
      waiting: this.#findFailure(),
      running: this.#findFailure(),
      restarting: this.#rollbackReport ?? PLANNED_OUTPUTS.restarting,
      "left-to-probes": undefined,
      stopping: PLANNED_OUTPUTS.stopping,
      crashed: this.#crashReport,
      interrupted: INTERRUPTED_OUTPUT,
    }[phase];

    const isProbed = phase === "left-to-probes" || (isActive && run?.end === undefined);
    const { trial, good } = this.#file.state.progress;
    const isUnproven = run?.hasPassed === false && trial?.hasPassed === false && good !== undefined;
    return { meta, failure, isUnproven, probed: isProbed ? run : undefined };
  }

  /** Returns why an app that should be running isn't healthy, or undefined if it is. */
  #findFailure(): string | undefined {
    const { platform, timeoutMs } = this.#options;
    const run = this.#run;
    const starting = this.#crashReport ?? this.#rollbackReport ?? PLANNED_OUTPUTS.starting;
    if (run === undefined) {
      return platform.clock.now() - this.#createdAt < timeoutMs ? starting : NO_SETTINGS_OUTPUT;
    }

    // The rollout decides next whether the app restarts, or has crashed.
    if (run.end !== undefined) return this.#crashReport ?? `The app ${run.end.text}`;
    if (run.hasPassed) return run.command.health === "failing" ? run.reason : undefined;
    return run.addressProblem || (run.failingMs >= timeoutMs ? run.reason : starting);
  }

  #onProbes(verdict: Verdict): void {
    const run = this.#run as AppRun;
    // A worker that crashes a moment after each start would otherwise be passing most of the time.
    const isUnproven =
      !this.#hasProbes && this.#crashReport !== undefined && run.ageMs < this.#options.settleMs;
    if (!isUnproven) run.observe(verdict);

    if (run.hasPassed) this.#crashReport = undefined;
    else if (run.failingMs >= RELAPSE_MS) void this.#testAddress(run);
    this.#listener.onChange();
  }

  async #testAddress(run: AppRun): Promise<void> {
    const { service, probe, log } = this.#options;
    const host = service.Address || this.#registration.nodeAddress;
    if (probe === undefined || !host || run.addressProblem !== undefined) return;

    run.addressProblem = "";
    run.addressProblem = await explainAddress(this.#options, host);
    if (run.addressProblem !== undefined) log(`Warning: ${run.addressProblem}`);
  }

  #onChange(): void {
    const hasEndedByItself = this.#run?.end !== undefined && this.#run.stopLevel === "none";
    if (hasEndedByItself && this.#canLeaveToProbes && this.#registration.keepsPreviousToken) {
      this.#phase.enter("left-to-probes");
    }
    this.#registration.wake();
    this.#listener.onChange();
  }
}
