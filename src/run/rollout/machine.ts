/**
 * One instance's part in rollouts, as a state machine without I/O: an input goes in, and effects
 * come out. `rules.ts` has the rules between instances, and `progress.ts` the saved state.
 *
 *                  healthy and outdated, no obstacle
 *     starting ──► watching ───────────────────────► claiming
 *        │          ▲  ▲ │ ◄──────── withdraws ──────── │
 *        │   passes │  │ │ failing and outdated         │ sees its own claim, and no obstacle
 *        │          │  goes back                        │
 *        └────────► trial ◄─────────────────────────────┘
 *
 * After each step, the caller must save `progress` if it has changed, publish `published`, and
 * carry out the effects in order. It passes a tick at `dueAt`, and at least once a second. Times
 * are milliseconds since 1970, on a clock that doesn't jump while the machine exists.
 */
import type { Claim, Settings } from "../../status/index.ts";
import type { Timings } from "../run-options.ts";
import type { AppStatus, Effect, Input, Published, RunningApp } from "./messages.ts";
import * as transitions from "./progress.ts";
import { isSame, type Keys, type Progress, type Target } from "./progress.ts";
import * as rules from "./rules.ts";
import { TurnQueue } from "./turn-queue.ts";

/** How long an app that isn't running waits for the keys and the catalog. */
const START_WAIT_MS = 2000;
/** How long the keys must be unchanged, so that several writes make one rollout. */
const QUIET_MS = 1000;
const CLAIM_READ_INTERVAL_MS = 250;
/** How often an instance without peers looks for one, although it wants no turn. */
const LOOKOUT_INTERVAL_MS = 5000;
const UNCONFIRMED = "Warning: using the saved settings, which may be outdated, instead of the keys";

/** A target with valid settings. */
type Update = Target & Readonly<{ settings: Settings }>;

export class RolloutMachine {
  progress: Progress;
  readonly #timings: Timings;
  readonly #random: () => number;
  readonly #queue: TurnQueue;
  /** Whether the last wrapper ended abruptly during probation, and no read has judged that yet. */
  #hasDied: boolean;
  #hasBeenHealthy: boolean;
  #phase: "starting" | "watching" | "claiming" | "trial" = "starting";
  #claimUntil = 0;
  #trying: Claim | undefined;
  /** Whether `#trying` outlasts the trial, because the instance may have died in one before. */
  #keepsClaim = false;
  /** When this process has read the target's keys; undefined if it has only the saved ones. */
  #keysAt: number | undefined;
  #unreadableReason: string | undefined;
  #isReading = false;
  /** Whether the instance has failed a revision, and its app has not passed since. */
  #isGoingBack = false;
  /** Why the settings of the last launch have failed, if they have. */
  #failure: string | undefined;
  /** Since when no app has been running, while the instance decides what to start. */
  #idleSince: number | undefined;
  #now: number;
  #effects: Effect[] = [];

  /** @param random returns a number from 0 to 1 */
  constructor(saved: Progress, timings: Timings, random: () => number, now: number) {
    this.progress = transitions.withPlausibleTimes(saved, now);
    this.#timings = timings;
    this.#random = random;
    this.#queue = new TurnQueue(random);
    this.#hasBeenHealthy = saved.good !== undefined;
    this.#now = now;
    this.#idleSince = now;

    if (saved.trial?.hasPassed === false && saved.good !== undefined) {
      this.#recordFailure("its trial was interrupted");
    }
    this.#hasDied = saved.trial?.hasPassed === true;
  }

  get published(): Published {
    const { target, running, trial } = this.progress;
    const isRecent = trial?.hasPassed === true && isSame(running, target?.settings);
    return {
      version: this.#hasBeenHealthy ? running?.revision : undefined,
      change: isRecent ? target?.change : undefined,
      trying: this.#trying,
      result: target?.result && { ...target.result, revision: target.revision },
      problem: this.#findProblem(),
    };
  }

  get hasLaunched(): boolean {
    return this.#phase !== "starting";
  }

  /** Whether a failure of the app now would be evidence against new settings. */
  get isOnTrial(): boolean {
    return this.progress.trial !== undefined || this.#isGoingBack;
  }

  /** When the machine needs its next tick, unless an input comes first. */
  get dueAt(): number {
    const idleUntil = (this.#idleSince ?? Infinity) + START_WAIT_MS;
    return Math.min(...[idleUntil, this.#queue.readAt].filter((time) => time > this.#now));
  }

  step(input: Input, app: AppStatus, now: number): readonly Effect[] {
    this.#now = now;
    const read = input.kind === "catalog" ? input : undefined;
    if (input.kind === "keys") this.#onKeys(input.keys, app);
    if (input.kind === "unreadable-keys") this.#unreadableReason = input.reason;
    if (input.kind === "left-behind") this.#keepsClaim = this.progress.good === undefined;
    if (read !== undefined) {
      this.#isReading = false;
      if (read.view !== undefined) this.#queue.notePeers(read.view, now);
      this.#queue.spreadNextRead(now);
    }

    this.#trackFailure(app);
    if (this.#phase === "starting") this.#start(read);
    else if (app.state !== "absent") {
      if (this.#phase === "watching") this.#watch(app, read);
      else if (this.#phase === "claiming") this.#confirmClaim(app, read);
      else this.#judgeTrial(app);
    }
    if (this.#dueUpdate === undefined) this.#queue.noteObstacle(undefined, now);
    return this.#effects.splice(0);
  }

  /** An orderly stop is no evidence against the settings, and ends any time of failing. */
  noteOrderlyStop(): void {
    const trial = this.progress.trial?.hasPassed ? undefined : this.progress.trial;
    this.progress = { ...this.progress, trial, failingSince: undefined };
  }

  #onKeys(keys: Keys, app: AppStatus): void {
    const isFirst = this.#keysAt === undefined;
    const old = this.progress.target;
    this.#unreadableReason = undefined;
    if (!isFirst && keys.revision === old?.revision && isSame(keys.settings, old.settings)) return;

    this.progress = transitions.withKeys(this.progress, keys);
    this.#keysAt = this.#now;
    if (isPassing(app)) this.#queue.spreadNextRead(this.#now);
    else this.#queue.readAt = 0;

    if (this.#phase === "claiming") this.#withdraw();
    else if (this.#phase === "watching" && !isFirst) this.#dropClaim();
    else if (this.#phase === "trial" && isSame(keys.settings, this.progress.running)) {
      this.#claim();
    }
  }

  #trackFailure(app: AppStatus): void {
    if (isPassing(app)) this.#isGoingBack = false;
    this.#hasBeenHealthy ||= isPassing(app);

    const { failingSince } = this.progress;
    const isDown = app.state === "ended" || (app.state === "running" && app.health === "failing");
    const isWell = isPassing(app) || isFinished(app);
    const since = isWell ? undefined : (failingSince ?? (isDown ? this.#now : undefined));
    if (since !== failingSince) this.progress = { ...this.progress, failingSince: since };
  }

  /**
   * A starting instance tries an untried revision that no peer has failed. Otherwise it runs its
   * saved settings. Without any that have been healthy, it always tries.
   */
  #start(read: CatalogRead): void {
    if (this.#hasDied) {
      if (read === undefined && !this.#hasWaited) return this.#read();
      const proven = this.#findProven(read);
      if (proven) this.#recordFailure("the app ended abruptly with these settings", proven);
      this.#hasDied = false;
    }

    const { good, running, target, trial } = this.progress;
    const hasAnswer = this.#keysAt !== undefined || this.#unreadableReason !== undefined;
    if (!hasAnswer && !this.#hasWaited) return;

    if (good === undefined || running === undefined) {
      const settings = target?.settings ?? running;
      if (settings !== undefined) this.#beginTrial(settings, false);
      return;
    }

    const update = this.#dueUpdate;
    // An app that was failing may need these settings, so the catalog alone decides for it.
    const isSuspect = update?.hasPeerFailed === true && this.progress.failingSince === undefined;
    if (update?.notBefore === 0 && !isSuspect && this.#keysAt !== undefined) {
      if (this.#tryAtOnce(update, read) || (read === undefined && !this.#hasWaited)) return;
    }
    if (trial === undefined) this.progress = transitions.passTrial(this.progress);
    this.#phase = "watching";
    if (this.#keysAt === undefined) this.#effects.push({ kind: "log", line: UNCONFIRMED });
    this.#launch(running);
  }

  /** The app must become healthy within the timeout, and stay so for the settle time. */
  #judgeTrial(app: PresentApp): void {
    if (isPassing(app) && app.passingMs >= this.#timings.settleMs) {
      this.progress = transitions.passTrial(this.progress);
      this.#phase = "watching";
      if (!this.#keepsClaim) this.#trying = undefined;
      this.#publishApplied();
      return;
    }

    const hasRelapsed =
      app.state === "running" && app.hasPassed && app.failingMs >= rules.RELAPSE_MS;
    if (!hasRelapsed && !this.#isFailing(app)) return;
    if (this.progress.good !== undefined) return this.#goBack(app.reason);

    // With nothing to return to, the trial goes on until there are other settings to try.
    const update = this.#dueUpdate;
    if (update !== undefined) this.#beginTrial(update.settings, false);
    else if (app.state === "ended") this.#effects.push({ kind: "exit" });
  }

  #watch(app: PresentApp, read: CatalogRead): void {
    if (isFinished(app) || (isPassing(app) && app.ageMs >= rules.PROBATION_MS)) {
      if (this.progress.trial) this.progress = transitions.endProbation(this.progress);
      if (isPassing(app)) this.#dropClaim();
    }
    if (isPassing(app) && app.passingMs >= this.#timings.settleMs) this.#publishApplied();

    const isFailing = this.#isFailing(app);
    const isSuspect = isFailing && this.progress.trial !== undefined;
    const proven = isSuspect ? this.#findProven(read) : undefined;
    if (proven !== undefined) return this.#goBack(app.reason, proven);

    const update = this.#dueUpdate;
    if (app.state === "ended") {
      this.#idleSince ??= this.#now;
      if (update !== undefined && this.#tryAtOnce(update, read)) return;
      if (read === undefined && !this.#hasWaited && (isSuspect || update)) this.#read();
      else this.#effects.push({ kind: "exit" });
    } else if (isFailing && update !== undefined) {
      this.#queue.noteObstacle(undefined, this.#now);
      if (read !== undefined || this.#now >= this.#queue.readAt) this.#tryAtOnce(update, read);
    } else if (isSuspect) {
      this.#readIfDue();
    } else if (isPassing(app) && update !== undefined && this.#mayAskForTurn(update)) {
      this.#askForTurn(update, read);
    } else if (!this.#queue.seesPeers) {
      if (read?.view) this.#queue.readAt = this.#now + LOOKOUT_INTERVAL_MS;
      this.#readIfDue();
    }
  }

  #findProven(read: CatalogRead): Settings | undefined {
    const { previous, good, running } = this.progress;
    const earlier = [previous, good].filter((one) => !isSame(one, running));
    return read?.view && rules.findProven(read.view, earlier);
  }

  /** Begins a trial without a turn if the rules allow it, or else asks for the read they need. */
  #tryAtOnce(update: Update, read: CatalogRead): boolean {
    const failingForMs = this.#now - (this.progress.failingSince ?? this.#now);
    const isAllowed = rules.mayTryAtOnce(read?.view, { ...update, failingForMs });

    if (isAllowed) this.#beginTrial(update.settings, false);
    else if (read === undefined) this.#read();
    return isAllowed;
  }

  #mayAskForTurn({ result }: Update): boolean {
    const areKeysCurrent = this.#keysAt !== undefined && this.#unreadableReason === undefined;
    return areKeysCurrent && result?.outcome !== "rejected";
  }

  #askForTurn(update: Update, read: CatalogRead): void {
    if (read?.view === undefined) return this.#readIfDue();
    if (this.#findObstacle(update, read.view) !== undefined) return;

    this.#claim();
    this.#phase = "claiming";
    this.#claimUntil = this.#now + rules.CLAIM_MS;
    this.#queue.readAt = this.#now + CLAIM_READ_INTERVAL_MS;
  }

  /** The turn begins with a read that shows this instance's own claim, and still no obstacle. */
  #confirmClaim(app: PresentApp, read: CatalogRead): void {
    const update = this.#dueUpdate;
    if (update === undefined || !isPassing(app)) return this.#withdraw();

    if (read?.view !== undefined && read.view.own?.trying?.nonce === this.#trying?.nonce) {
      if (this.#findObstacle(update, read.view) !== undefined) return this.#withdraw();
      return this.#beginTrial(update.settings, true);
    }

    if (this.#now >= this.#claimUntil) return this.#withdraw();
    if (read !== undefined) this.#queue.readAt = this.#now + CLAIM_READ_INTERVAL_MS;
    this.#readIfDue();
  }

  #findObstacle(update: Update, view: rules.CatalogView) {
    const obstacle = rules.findObstacle(view, {
      ...this.#timings,
      ...update,
      keysAgeMs: this.#now - (this.#keysAt ?? this.#now),
      isAlone: this.#queue.isAlone(this.#now),
    });
    this.#queue.noteObstacle(obstacle, this.#now);

    const failed = obstacle?.kind === "blocked" ? undefined : obstacle?.peer?.result?.revision;
    if (failed !== undefined && failed !== update.peerRevision) {
      const target = { ...update, hasPeerFailed: true, peerRevision: failed };
      this.progress = { ...this.progress, target };
    }
    return obstacle;
  }

  #beginTrial(settings: Settings, isTurn: boolean): void {
    this.progress = transitions.beginTrial(this.progress, settings, isTurn);
    this.#phase = "trial";
    if (!isTurn) this.#claim();
    this.#launch(settings);
  }

  #goBack(reason: string, earlier?: Settings): void {
    this.#recordFailure(reason, earlier);
    this.#phase = "watching";
    this.#dropClaim();
    this.#launch(this.progress.running as Settings);
  }

  #recordFailure(reason: string, earlier?: Settings): void {
    const { running, trial } = this.progress;
    const failure = { reason, now: this.#now, random: this.#random() };
    this.progress = transitions.goBack(this.progress, failure, earlier);
    this.#isGoingBack = trial?.counts ?? false;
    this.#failure = reason;

    const next = `Going back to ${this.progress.running?.revision}`;
    const line = `Warning: settings ${running?.revision} failed: ${reason}. ${next}`;
    this.#effects.push({ kind: "log", line });
  }

  #publishApplied(): void {
    const { target, running } = this.progress;
    if (target?.settings === undefined || !isSame(target.settings, running)) return;
    if (target.result?.outcome === "applied" && target.result.reason === target.note) return;

    const result = { outcome: "applied", reason: target.note } as const;
    this.progress = { ...this.progress, target: { ...target, result } };
  }

  #findProblem(): rules.Problem | undefined {
    const [result, reason] = [this.progress.target?.result, this.#unreadableReason];
    if (reason !== undefined) return { kind: "blocked", reason };
    if (result === undefined || result.outcome === "applied") return this.#queue.problem;
    return { kind: result.outcome, reason: result.reason };
  }

  /** The settings to switch to, unless the keys are still changing or a pause isn't over. */
  get #dueUpdate(): Update | undefined {
    const { target, running } = this.progress;
    if (target?.settings === undefined || isSame(target.settings, running)) return undefined;

    const isChanging = this.hasLaunched && this.#now < (this.#keysAt ?? 0) + QUIET_MS;
    return isChanging || this.#now < target.notBefore ? undefined : (target as Update);
  }

  get #hasWaited(): boolean {
    return this.#now >= (this.#idleSince ?? this.#now) + START_WAIT_MS;
  }

  /** An instance is failing if its app has ended, or hasn't passed for the timeout. */
  #isFailing(app: PresentApp): boolean {
    return app.state === "ended" || app.failingMs >= this.#timings.timeoutMs;
  }

  #claim(): void {
    const revision = this.progress.target?.revision;
    const nonce = Math.floor(this.#random() * 2 ** 48).toString(36);
    this.#trying = revision === undefined ? undefined : { revision, nonce };
  }

  #dropClaim(): void {
    this.#trying = undefined;
    this.#keepsClaim = false;
  }

  #withdraw(): void {
    this.#dropClaim();
    this.#phase = "watching";
    this.#queue.spreadNextRead(this.#now);
  }

  #launch(settings: Settings): void {
    this.#idleSince = undefined;
    this.#effects.push({ kind: "launch", settings, failure: this.#failure });
    this.#failure = undefined;
  }

  #readIfDue(): void {
    if (this.#now >= this.#queue.readAt) this.#read();
  }

  #read(): void {
    if (!this.#isReading) this.#effects.push({ kind: "read-catalog" });
    this.#isReading = true;
  }
}

type PresentApp = Exclude<AppStatus, { state: "absent" }>;

/** The response that has just arrived, if this step's input is one. */
type CatalogRead = Extract<Input, { kind: "catalog" }> | undefined;

const isFinished = (app: AppStatus): boolean => app.state === "ended" && app.isFinished;

const isPassing = (app: AppStatus): app is RunningApp & { health: "passing" } =>
  app.state === "running" && app.health === "passing";
