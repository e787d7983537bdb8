/**
 * Runs one of the shop's instances with the logic of `rollcall run`. The app is a listener in this
 * process instead of a child process, and the timings are short enough to watch a rollout.
 */
import { platformRuntime } from "../embed/index.ts";
import { messageOf } from "../errors/index.ts";
import { SerialQueue } from "../platform/index.ts";
import {
  runService,
  type AgentRequest,
  type App,
  type AppEnd,
  type AppProcess,
} from "../run/index.ts";
import type { Settings } from "../status/index.ts";
import { LOOPBACK, type DemoContext } from "./demo-context.ts";
import type { ShopSetting } from "./shop-services.ts";

const TIMINGS = { drainMs: 300, settleMs: 2000, timeoutMs: 15_000, stopTimeoutMs: 5000 };

interface WrappedAppOptions {
  readonly id: string;
  readonly service: string;
  readonly port: number;
  readonly agentUrl: string;
  readonly token: string;
  readonly setting: ShopSetting;
  /** Serves requests on `port` with this value of the setting. */
  readonly listen: (value: string) => Promise<AsyncDisposable>;
}

export class WrappedApp implements App, AsyncDisposable {
  readonly #context: DemoContext;
  readonly #options: WrappedAppOptions;
  readonly #changes = new SerialQueue();
  readonly #running: Promise<void>;
  /** The value with which the wrapper has started the app; undefined while the app is stopped. */
  #value: string | undefined;
  #isCrashed = false;
  #listener: AsyncDisposable | undefined;

  /** Starts the wrapper, which runs until the context's signal aborts. */
  constructor(context: DemoContext, options: WrappedAppOptions) {
    this.#context = context;
    this.#options = options;
    this.#running = this.#run();
  }

  /** Closes or reopens the port. The app keeps running, so the demo needs no supervisor. */
  setCrashed(isCrashed: boolean): Promise<void> {
    this.#isCrashed = isCrashed;
    return this.#updateListener();
  }

  whyIgnored(): undefined {}

  /** Accepts everything, because like a real app, this one finds a bad value only as it starts. */
  validate(): undefined {}

  async start({ values }: Settings): Promise<AppProcess> {
    const { name, pattern, rule } = this.#options.setting;
    const value = new TextDecoder().decode(values.get(name)).trim();
    if (!pattern.test(value)) {
      const end = { code: 1, text: `exited with status 1: ${name} must be ${rule}` };
      return { ended: Promise.resolve(end), stop() {}, kill() {} };
    }

    this.#value = value;
    await this.#updateListener();

    let stop = (): void => {};
    const ended = new Promise<void>((resolve) => (stop = resolve)).then(
      async (): Promise<AppEnd> => {
        this.#value = undefined;
        await this.#updateListener();
        return { code: 0, text: "exited with status 0" };
      },
    );
    return { ended, stop, kill: stop };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#running;
  }

  #updateListener(): Promise<void> {
    return this.#changes.run(async () => {
      await this.#listener?.[Symbol.asyncDispose]();
      this.#listener = undefined;
      if (this.#value === undefined || this.#isCrashed) return;
      this.#listener = await this.#options.listen(this.#value);
    });
  }

  async #run(): Promise<void> {
    const { platform, signal, log, onFailure } = this.#context;
    const { id, service, port, token, setting } = this.#options;
    const reason = await runService({
      ...TIMINGS,
      platform,
      signal,
      app: this,
      service: { ID: id, Name: service, Address: LOOPBACK, Port: port },
      probe: { path: undefined },
      localHost: LOOPBACK,
      prefixes: [setting.prefix],
      stateDirectory: undefined,
      send: (request) => this.#send(request),
      readToken: async () => token,
      log: (line) => {
        if (line.startsWith("Warning")) log(`${id}: ${line}`);
      },
    }).then((end) => end?.text, messageOf);

    if (!signal.aborted) onFailure(new Error(`${id} has stopped: ${reason}`));
  }

  async #send({ method, path, query = [], body = "", token, isVisit, signal }: AgentRequest) {
    const url = new URL(path, this.#options.agentUrl);
    for (const [name, value] of query) url.searchParams.append(name, value);
    const headers = { "X-Consul-Token": token, ...(isVisit && { "X-Rollcall-Visit": "true" }) };

    const runtime = platformRuntime(this.#context.platform);
    const response = await runtime.fetch(url.href, { method, headers, body, signal });
    return { status: response.status, headers: response.headers, body: await response.text() };
  }
}
