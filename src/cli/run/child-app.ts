/** The app of `rollcall run`: a child process in its own process group, without a shell. */
// oxlint-disable-next-line no-restricted-imports -- The numbers of signals are constants.
import { constants } from "node:os";
import { RunError, type App, type AppEnd, type AppProcess } from "../../run/index.ts";
import type { Settings } from "../../status/index.ts";
import { describeExitError, describeStartError } from "../child-program.ts";
import type { Child, ChildEnd, ChildRequest, CliHost } from "../command.ts";
import { toEnvironment, validateEnvironment } from "./environment.ts";
import type { SettingsDirectory } from "./settings-directory.ts";

/** Apps use these to reload or to dump their state, which would kill their child processes. */
const FORWARDED_SIGNALS = ["SIGHUP", "SIGQUIT", "SIGUSR1", "SIGUSR2"] as const;
/** Shells report a process that a signal has ended as this number plus the signal's. */
const SIGNAL_BASE = 128;

interface ChildAppOptions {
  readonly argv: ChildRequest["argv"];
  /** Where to write the settings, or undefined to pass them as environment variables. */
  readonly directory: SettingsDirectory | undefined;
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
    const names = host.platform.host.os === "windows" ? [] : FORWARDED_SIGNALS;
    this.#forwarders = names.map((name) =>
      host.onSignal(name, () => this.#child?.kill(name, "process")),
    );
  }

  validate(settings: Settings): string | undefined {
    const { directory } = this.#options;
    if (directory !== undefined) return directory.validate(settings.values.keys());
    return validateEnvironment(settings, this.#host.platform.host.os);
  }

  async start(settings: Settings): Promise<AppProcess> {
    const { argv, directory } = this.#options;
    await directory?.write(settings);
    const env = directory === undefined ? this.#environmentOf(settings) : {};

    const request = { argv, env, stdin: "none", isSupervised: true } as const;
    const child = await this.#host.startChild(request).catch((error: unknown) => {
      throw new RunError(`cannot start the app: ${describeStartError(argv[0], error)}`);
    });
    this.#child = child;

    let isStopping = false;
    return {
      ended: child.ended.then((end) => {
        // The workers of a crashed app would keep its port, and answer the next app's checks.
        if (!isStopping) child.kill("SIGKILL");
        return toAppEnd(end, isStopping);
      }),
      stop(signal) {
        isStopping = true;
        child.kill(signal);
      },
    };
  }

  [Symbol.dispose](): void {
    for (const forwarder of this.#forwarders) forwarder[Symbol.dispose]();
  }

  #environmentOf(settings: Settings): Record<string, string> {
    const env: Record<string, string> = {};
    for (const [name, value] of toEnvironment(settings)) {
      if (this.#host.platform.host.env(name) === undefined) env[name] = value;
      else this.#options.log(`Warning: ${name} is already set, so its key has no effect`);
    }
    return env;
  }
}

/** An app without a handler for the wrapper's SIGTERM has stopped as asked, which is no failure. */
function toAppEnd(end: ChildEnd, isStopping: boolean): AppEnd {
  const text = describeExitError(end) ?? "exit status 0";
  if (end.kind === "exit") return { code: end.code, text };
  if (isStopping && end.signal === "SIGTERM") return { code: 0, text };
  return { code: SIGNAL_BASE + constants.signals[end.signal as NodeJS.Signals], text };
}
