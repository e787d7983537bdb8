/**
 * The local side of an instance: starts, drains and restarts its app, and keeps the registration's
 * status equal to the app's. No method waits for the agent, so each takes a bounded time.
 *
 * Methods that wait throw the signal's reason once the wrapper is stopping.
 */
import { hostPort, pause } from "../platform/index.ts";
import { RESTART_OUTPUT, type Settings } from "../status/index.ts";
import { probe, ProbedApp } from "./probed-app.ts";
import { TTL_MS, type Registration } from "./registration.ts";
import { RunError, type AppEnd, type RunOptions } from "./run-options.ts";

const POLL_MS = 100;
/** How long the killed children of the previous app may still hold its port. */
const PORT_RELEASE_MS = 2000;

const isPortTaken = async ({ platform, check, signal }: RunOptions): Promise<boolean> =>
  (await probe(platform, { ...check, url: undefined }, signal)) === undefined;

/** @throws {RunError} if something listens on the app's port, because the check would test that */
export async function requireFreePort(options: RunOptions, waitMs = 0): Promise<void> {
  const { platform, check, signal } = options;
  const endAt = platform.clock.now() + waitMs;
  while (await isPortTaken(options)) {
    if (platform.clock.now() >= endAt) {
      throw new RunError(
        `another process is listening on ${hostPort(check)}. Stop it, or choose another port`,
      );
    }
    await pause(platform.clock, POLL_MS, signal);
  }
}

/** Treats an app that cannot start, such as with too large an environment, as a failed trial. */
export function reasonOf(error: unknown): string {
  if (error instanceof RunError) return error.message;
  throw error;
}

export class Instance {
  readonly #registration: Registration;
  readonly #options: RunOptions;
  readonly #onExit: () => void;
  #app: ProbedApp | undefined;
  /** Why the instance stays out of discovery although its app may be healthy. */
  #withdrawal: string | undefined;
  #isInTrial = false;

  /** @param onExit called when the app has exited outside a trial */
  constructor(registration: Registration, options: RunOptions, onExit: () => void) {
    this.#registration = registration;
    this.#options = options;
    this.#onExit = onExit;
  }

  get isHealthy(): boolean {
    return this.#app !== undefined && this.#app.failure === undefined;
  }

  get isSettled(): boolean {
    return this.#app?.isSettled ?? false;
  }

  /**
   * Starts the app with the first settings that work. If none do, the cause may be elsewhere, such
   * as a database that is down. The app then keeps running as critical, unless it has exited.
   *
   * @param preferred the candidate to keep running in that case
   * @returns the settings that the app runs
   */
  start(candidates: readonly Settings[], preferred: Settings): Promise<Settings> {
    const { log } = this.#options;
    return this.runTrial(async () => {
      const survivors: Settings[] = [];
      for (const settings of candidates) {
        const isLast = settings === candidates.at(-1);
        const failure = isLast
          ? await this.restart(settings, "healthy")
          : await this.restart(settings, "settled").catch(reasonOf);
        if (failure === undefined) return settings;

        const hasExited = this.#app === undefined || this.#app.end !== undefined;
        if (!hasExited) survivors.push(settings);
        if (candidates.length > 1) log(`Warning: settings ${settings.version} failed: ${failure}`);
        else if (!hasExited) log(`Warning: the app is ${failure}`);
      }

      const kept = survivors.includes(preferred) ? preferred : survivors[0];
      if (kept !== undefined && kept !== candidates.at(-1)) await this.restart(kept, "healthy");
      return kept ?? preferred;
    });
  }

  /** Runs `work`, during which an exit of the app does not end the wrapper. */
  async runTrial<T>(work: () => Promise<T>): Promise<T> {
    this.#isInTrial = true;
    try {
      return await work();
    } finally {
      this.#isInTrial = false;
      // A wrapper that is stopping must not return to discovery.
      if (!this.#options.signal.aborted) this.#withdrawal = undefined;
      this.#report();
    }
  }

  /** Takes the instance out of discovery until its app restarts or the trial ends. */
  withdraw(): void {
    this.#withdrawal = RESTART_OUTPUT;
    this.#report();
  }

  /**
   * Drains and stops the app if it runs, starts it with these settings, and waits for the goal.
   *
   * @returns why the app did not reach the goal, or undefined if it did
   * @throws {RunError} if the app cannot be started at all
   */
  async restart(settings: Settings, goal: "healthy" | "settled"): Promise<string | undefined> {
    const { platform, timeoutMs, drainMs, signal } = this.#options;
    if (this.#app !== undefined) {
      this.withdraw();
      if (this.#mayHaveCallers) await this.#sleep(drainMs);
      await this.#app.stop();
    }
    await requireFreePort(this.#options, PORT_RELEASE_MS);
    signal.throwIfAborted();

    const process = await this.#options.app.start(settings);
    const app = new ProbedApp(process, this.#options, () => this.#onChange());
    this.#app = app;
    this.#withdrawal = undefined;

    const startedAt = platform.clock.now();
    for (;;) {
      await this.#sleep(POLL_MS);
      const failure = app.end?.text ?? app.relapse;
      if (failure !== undefined) return failure;
      if (goal === "healthy" ? app.hasPassed : app.isSettled) return undefined;
      if (!app.hasPassed && platform.clock.now() - startedAt >= timeoutMs) {
        return `not healthy after ${timeoutMs / 1000}s: ${app.failure}`;
      }
    }
  }

  /**
   * Deregisters the instance, drains it and stops the app.
   *
   * @returns undefined if no app was started
   */
  async stop(): Promise<AppEnd | undefined> {
    const { platform, drainMs, log } = this.#options;
    const isDeregistered = await this.#registration.end();

    if (this.#mayHaveCallers) {
      // Without a deregistration, the instance leaves discovery only when its check expires.
      const waitMs = drainMs + (isDeregistered ? 0 : TTL_MS);
      log(`Draining for ${waitMs / 1000}s`);
      await pause(platform.clock, waitMs, new AbortController().signal);
    }
    return await this.#app?.stop();
  }

  get #mayHaveCallers(): boolean {
    return this.#app !== undefined && this.#app.hasPassed && this.#app.end === undefined;
  }

  #onChange(): void {
    const { service, log } = this.#options;
    if (this.#mayHaveCallers) {
      const state = this.isHealthy ? "healthy" : `failing: ${this.#app?.failure}`;
      log(`${service.ID} on ${this.#registration.node} is ${state}`);
    }
    this.#report();
  }

  #report(): void {
    if (this.#app === undefined) return;
    this.#registration.setFailure(this.#withdrawal ?? this.#app.failure);
    if (this.#app.end !== undefined && !this.#isInTrial) this.#onExit();
  }

  async #sleep(durationMs: number): Promise<void> {
    const { platform, signal } = this.#options;
    await pause(platform.clock, durationMs, signal);
    signal.throwIfAborted();
  }
}
