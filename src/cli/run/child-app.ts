/** The app of `rollcall run`: a child process in its own process group, without a shell. */
// oxlint-disable-next-line no-restricted-imports -- The numbers of signals are constants.
import { constants } from "node:os";
import { pause } from "../../platform/index.ts";
import { RunError, type App, type AppEnd, type AppProcess } from "../../run/index.ts";
import type { Settings } from "../../status/index.ts";
import { describeStartError } from "../base/child-program.ts";
import type { Child, ChildEnd, ChildRequest, CliHost, SignalName } from "../base/command.ts";
import { checkCommand } from "./check-command.ts";
import type { SettingsEnvironment } from "./environment.ts";
import { SettingsDirectory } from "./settings-directory.ts";
import { forwardedSignals } from "./signals.ts";

/** Shells report a process that a signal has ended as this number plus the signal's. */
const SIGNAL_BASE = 128;
/** How long a helper, such as a log filter, may outlive an app that has exited with 0. */
const HELPER_MS = 1000;

const IN_BACKGROUND: AppEnd = {
  code: 1,
  text: "moved to the background, but must stay in the foreground",
};

interface ChildAppOptions {
  readonly argv: ChildRequest["argv"];
  /** The changes to the wrapper's environment. Settings override them. */
  readonly env: ChildRequest["env"];
  /** How the app gets its settings. */
  readonly delivery: SettingsDirectory | SettingsEnvironment;
  /** A shell command line, or undefined for none. */
  readonly checkCommand: string | undefined;
  /** How many descriptors the app inherits for socket activation. */
  readonly socketCount: number;
  readonly stopSignal: SignalName;
  readonly stopTimeoutMs: number;
  readonly log: (line: string) => void;
}

/** Forwards signals to the app until it is disposed. */
export class ChildApp implements App, Disposable {
  readonly #host: CliHost;
  readonly #options: ChildAppOptions;
  readonly #forwarders: readonly Disposable[];
  #child: Child | undefined;

  constructor(host: CliHost, options: ChildAppOptions) {
    this.#host = host;
    this.#options = options;
    this.#forwarders = forwardedSignals(host.platform.host.os, options.stopSignal).map((name) =>
      host.onSignal(name, () => this.#child?.kill(name, "process")),
    );
  }

  whyIgnored(name: string): string | undefined {
    const { delivery } = this.#options;
    return delivery instanceof SettingsDirectory ? undefined : delivery.whyIgnored(name);
  }

  validate(settings: Settings): string | undefined {
    const { delivery } = this.#options;
    if (delivery instanceof SettingsDirectory) return delivery.validate(settings.values.keys());
    return delivery.validate(settings);
  }

  async prepare(candidates: readonly Settings[]): Promise<void> {
    const { delivery } = this.#options;
    const valid = candidates.filter((settings) => this.validate(settings) === undefined);
    if (delivery instanceof SettingsDirectory) await delivery.prepare(valid);
  }

  async start(settings: Settings): Promise<AppProcess> {
    const { argv, delivery, checkCommand: line, socketCount, stopSignal, log } = this.#options;
    // Saved settings may come from other flags, and Node's error for a bad value would quote it.
    const problem = this.validate(settings);
    if (problem !== undefined) throw new RunError(problem);

    let { env } = this.#options;
    if (delivery instanceof SettingsDirectory) await delivery.write(settings);
    else env = { ...env, ...delivery.variablesOf(settings) };

    const child = await this.#host
      .startChild({ argv, env, stdin: "inherit", supervision: "tree", socketCount })
      .catch((error: unknown) => {
        throw new RunError(describeStartError(argv[0], error));
      });
    this.#child = child;

    let [isStopping, isKilled] = [false, false];
    const ended = (child.exited ?? child.ended).then(async (end) => {
      if (!isStopping) return this.#cleanUp(child, end);

      await child.ended;
      if (isKilled) return toAppEnd({ kind: "signal", signal: "SIGKILL" });
      // An app without a handler for the signal has stopped as asked, which is no failure.
      const isAsAsked = end.kind === "signal" && end.signal === stopSignal;
      return { ...toAppEnd(end), ...(isAsAsked && { code: 0 }) };
    });

    return {
      ended,
      check: line === undefined ? undefined : checkCommand(this.#host.platform, { line, env, log }),
      stop() {
        isStopping = true;
        child.kill(stopSignal, "tree");
      },
      kill() {
        [isStopping, isKilled] = [true, true];
        child.kill("SIGKILL");
      },
    };
  }

  [Symbol.dispose](): void {
    for (const forwarder of this.#forwarders) forwarder[Symbol.dispose]();
  }

  /** Ends the processes that remain after the app's main process has exited by itself. */
  async #cleanUp(child: Child, end: ChildEnd): Promise<AppEnd> {
    const { stopSignal, stopTimeoutMs } = this.#options;
    const gone = new AbortController();
    void child.ended.then(() => gone.abort());
    const wait = (durationMs: number) => pause(this.#host.platform.clock, durationMs, gone.signal);

    const isSuccess = end.kind === "exit" && end.code === 0;
    if (isSuccess) await wait(HELPER_MS);
    const isInBackground = isSuccess && !gone.signal.aborted;
    if (isInBackground) {
      child.kill(stopSignal, "tree");
      await wait(stopTimeoutMs);
    }

    // The workers of a crashed app would keep its port, and answer the next app's checks.
    child.kill("SIGKILL");
    await child.ended;
    return isInBackground ? IN_BACKGROUND : toAppEnd(end);
  }
}

function toAppEnd(end: ChildEnd): AppEnd {
  if (end.kind === "exit") return { code: end.code, text: `exited with status ${end.code}` };
  const code = SIGNAL_BASE + constants.signals[end.signal as NodeJS.Signals];
  return { code, text: `was killed by ${end.signal}` };
}
