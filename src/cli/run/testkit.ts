/** Runs `rollcall run` in virtual time, around a simulated app whose behavior is a setting. */
import type { StreamListener } from "../../platform/index.ts";
import { ProcessLifetime, processPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import type { Child, ChildEnd, ChildRequest, SignalName } from "../base/command.ts";
import { runCli } from "../run-cli.ts";
import { createTestHost } from "../testkit.ts";

// Before the simulated clock starts: loading takes real time.
import "./run.ts";

/**
 * The values of the `mode` setting. The app exits at once with `crash`, returns 503 with `sick`,
 * returns 429 with `busy`, exits after a second with `late-crash`, ignores its stop signal with
 * `stubborn`, and cannot be spawned with `huge`. Others are healthy.
 */
type Mode = string;

export interface SimApp {
  readonly env: ChildRequest["env"];
  /** The signals that it has received while it ran, as in "SIGTERM to tree". */
  readonly signals: string[];
  /** How many connections it has accepted. */
  connectionCount: number;
  listener?: StreamListener;
  isRunning: boolean;
  exit(end: ChildEnd): void;
}

export interface WrapperOptions {
  readonly machine: SimPlatform;
  /** The IP address of the machine, at which its agent listens. */
  readonly host: string;
  /** The app's port, or 0 for a worker, which gets no `-port`, `-check` or `-address`. */
  readonly port: number;
  /**
   * They override `-name=orders -check=/health -state-dir=/state`, `-address` and `-port`. Of
   * repeated flags with one value, the last counts. An empty value, as in `-check=`, removes a
   * flag.
   */
  readonly flags: readonly string[];
  /** Environment variables, in addition to the machine's. */
  readonly env?: Readonly<Record<string, string>>;
  readonly pid?: number;
  /** Default: that of the machine. */
  readonly hostname?: string;
}

function withoutOverridden(flags: readonly string[]): readonly string[] {
  const nameOf = (flag: string) => (/^-(config|env|tag)=/.test(flag) ? flag : flag.split("=")[0]);
  const last = new Map(flags.map((flag) => [nameOf(flag), flag]));
  return [...last.values()].filter((flag) => !flag.endsWith("="));
}

export class SimWrapper {
  /** All apps that the wrapper has started, oldest first. */
  readonly apps: SimApp[] = [];
  readonly options: WrapperOptions;
  exitCode: number | undefined;
  /** Changes how this instance's app treats the `mode` setting. */
  interpret = (mode: Mode): Mode => mode;
  /** The errno code with which the next starts of the app fail. */
  startError: string | undefined;
  readonly #life = new ProcessLifetime();
  readonly #handlers = new Map<SignalName, () => void>();
  readonly #output: { readonly stderr: string };

  constructor(options: WrapperOptions) {
    const { machine, host, port, flags, pid = 2, hostname = machine.host.hostname } = options;
    this.options = options;
    const platform = processPlatform({ life: this.#life, machine, host });
    const env = (name: string) => options.env?.[name] ?? machine.host.env(name);
    const cli = createTestHost(machine, {
      platform: {
        ...platform,
        host: Object.assign(Object.create(machine.host), { pid, env, hostname }),
      },
      startChild: (request) => this.#startApp(request),
      onSignal: (name, fire) => {
        this.#handlers.set(name, fire);
        return { [Symbol.dispose]: () => this.#handlers.delete(name) };
      },
    });
    this.#output = cli.output;

    const place = port === 0 ? [] : ["-check=/health", `-address=${host}`, `-port=${port}`];
    const defaults = ["-name=orders", "-state-dir=/state", `-http-addr=${host}:8500`, ...place];
    const argv = ["run", ...withoutOverridden([...defaults, ...flags]), "--", "./orders"];
    void runCli(argv, cli.host).then((code) => (this.exitCode = code));
  }

  get log(): string {
    return this.#output.stderr;
  }

  get isRunning(): boolean {
    return this.exitCode === undefined && !this.#life.isOver;
  }

  /** The `mode` setting of each app that the wrapper has started. */
  get modes(): readonly Mode[] {
    return this.apps.map(({ env }) => env["MODE"] ?? "");
  }

  /** The `mode` setting of the running app, or undefined if no app would answer a request. */
  get servedMode(): Mode | undefined {
    const mode = this.modes.at(-1) ?? "";
    const isBroken = ["sick", "crash"].includes(this.interpret(mode));
    return this.apps.at(-1)?.isRunning && !isBroken ? mode : undefined;
  }

  signal(name: SignalName): void {
    this.#handlers.get(name)?.();
  }

  /** Acts like SIGKILL, after which the watchdog ends the app. */
  kill(): void {
    this.#life.end();
    this.apps.at(-1)?.exit({ kind: "signal", signal: "SIGTERM" });
  }

  async #startApp({ env }: ChildRequest): Promise<Child> {
    if (this.#life.isOver) throw new Error("the wrapper was killed");
    const code = env["MODE"] === "huge" ? "E2BIG" : this.startError;
    if (code !== undefined) throw Object.assign(new Error(code), { code });

    const { machine, host, port } = this.options;
    const life = new ProcessLifetime();
    const { network, clock } = processPlatform({ life, machine, host });
    const mode = (): Mode => this.interpret(env["MODE"] ?? "");
    let resolve: (end: ChildEnd) => void;
    const ended = new Promise<ChildEnd>((given) => (resolve = given));
    const app: SimApp = {
      env,
      signals: [],
      connectionCount: 0,
      isRunning: true,
      exit(end) {
        app.isRunning = false;
        life.end();
        resolve(end);
      },
    };
    this.apps.push(app);

    if (mode().endsWith("crash")) {
      clock.after(mode() === "crash" ? 10 : 1000, () => app.exit({ kind: "exit", code: 3 }));
    }
    if (mode() !== "crash" && port !== 0) {
      app.listener = await network.listen({ host, port }, (stream) => {
        app.connectionCount += 1;
        const status = { sick: 503, busy: 429 }[mode()] ?? 200;
        const response = `HTTP/1.1 ${status} X\r\nContent-Length: 6\r\n\r\nsecret`;
        stream.once("data", () => stream.end(response));
      });
    }

    const kill: Child["kill"] = (signal, target = "group") => {
      if (app.isRunning) app.signals.push(`${signal} to ${target}`);
      const isFatal = signal === "SIGKILL" || (target === "tree" && mode() !== "stubborn");
      if (isFatal) app.exit({ kind: "signal", signal });
    };
    return { pid: 100, kill, ended, write() {}, endInput() {}, unref() {} };
  }
}
