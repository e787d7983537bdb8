/**
 * Keeps one `rollcall run` command running, as systemd would, and crashes its app on request. The
 * wrapper learns of the crash only from the end of its child process.
 */
import { messageOf } from "../errors/index.ts";
import { pause, type Child } from "../platform/index.ts";
import { waitUntil, type DemoContext } from "./demo-context.ts";

const RESTART_DELAY_MS = 1000;

/** A command line of `rollcall run`, with the environment variables of its app. */
export interface Unit {
  readonly id: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

export class Supervisor implements AsyncDisposable {
  readonly #context: DemoContext;
  readonly #unit: Unit;
  #isCrashed = false;
  #app: Child | undefined;
  /** The loop that restarts the command. It is undefined while the unit is down. */
  #running: Promise<void> | undefined;

  constructor(context: DemoContext, unit: Unit) {
    this.#context = context;
    this.#unit = unit;
  }

  get isCrashed(): boolean {
    return this.#isCrashed;
  }

  /** Runs the command until `crash` is called, or the context's signal aborts. */
  start(): void {
    this.#isCrashed = false;
    this.#running ??= this.#keepRunning().finally(() => (this.#running = undefined));
  }

  /** Kills the app, and resolves when its wrapper has exited. The unit stays down until `start`. */
  async crash(): Promise<void> {
    this.#isCrashed = true;
    this.#app?.kill("SIGKILL");
    await waitUntil(this.#context, `${this.#unit.id} has exited`, async () => !this.#running);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#running;
  }

  async #keepRunning(): Promise<void> {
    const { platform, signal, runCommand } = this.#context;
    const { id, args, env } = this.#unit;
    const log = (line: string): void => this.#context.log(`${id}: ${line}`);
    const onChild = (app: Child): void => {
      this.#app = app;
      // If the app's settings are new, the wrapper starts it again with the previous ones.
      if (this.#isCrashed) app.kill("SIGKILL");
    };

    while (!signal.aborted && !this.#isCrashed) {
      await runCommand("run", args, { env, signal, log, onChild }).catch((error: unknown) =>
        log(messageOf(error)),
      );
      this.#app = undefined;
      if (!this.#isCrashed) await pause(platform.clock, RESTART_DELAY_MS, signal);
    }
  }
}
