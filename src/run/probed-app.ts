/** One run of an app, from its start to its exit, with the results of its health check. */
import { messageOf } from "../errors/index.ts";
import { parseUrl, sendRequest } from "../http-client/index.ts";
import { alignedDelayMs, deadlineSignal, ioTimeout, pause } from "../platform/index.ts";
import type { AppEnd, AppProcess, RunOptions } from "./run-options.ts";

const PROBE_INTERVAL_MS = 1000;
/** The interval while the app starts, which shortens the time that it is out of discovery. */
const STARTUP_INTERVAL_MS = 250;
const PROBE_TIMEOUT_MS = 3000;

export class ProbedApp {
  /** Why the app is not healthy, or undefined if it is. */
  failure: string | undefined = "The app is starting";
  /** The first failure after the app has been healthy. */
  relapse: string | undefined;
  hasPassed = false;
  end: AppEnd | undefined;
  readonly #process: AppProcess;
  readonly #options: RunOptions;
  readonly #onChange: () => void;
  readonly #probing = new AbortController();
  #changedAt = 0;

  /** @param onChange called when `failure` or `end` has changed */
  constructor(process: AppProcess, options: RunOptions, onChange: () => void) {
    this.#process = process;
    this.#options = options;
    this.#onChange = onChange;

    void process.ended.then((end) => {
      this.end = end;
      this.#probing.abort();
      this.#setFailure(end.text);
    });
    void this.#keepProbing();
  }

  /** Whether the app has been healthy for the settle time, without a break. */
  get isSettled(): boolean {
    const { platform, settleMs } = this.#options;
    return this.failure === undefined && platform.clock.now() - this.#changedAt >= settleMs;
  }

  /** Asks the app to exit, and kills it after the timeout. */
  async stop(): Promise<AppEnd> {
    if (this.end !== undefined) return this.end;
    const { platform, timeoutMs, log } = this.#options;

    this.#probing.abort();
    this.#process.stop("SIGTERM");
    using _timer = platform.clock.after(timeoutMs, () => {
      log(`Warning: the app did not stop within ${timeoutMs / 1000}s, so it is being killed`);
      this.#process.stop("SIGKILL");
    });
    return await this.#process.ended;
  }

  async #keepProbing(): Promise<void> {
    const { platform, check, timeoutMs } = this.#options;
    const { clock } = platform;
    const { signal } = this.#probing;
    const startedAt = clock.now();

    while (!signal.aborted) {
      const failure = await probe(platform, check, signal);
      if (!signal.aborted) this.#setFailure(failure);

      const isStarting = !this.hasPassed && clock.now() - startedAt < timeoutMs;
      const delayMs = isStarting ? STARTUP_INTERVAL_MS : alignedDelayMs(clock, PROBE_INTERVAL_MS);
      await pause(clock, delayMs, signal);
    }
  }

  #setFailure(failure: string | undefined): void {
    if (failure === this.failure) return;
    this.failure = failure;
    this.#changedAt = this.#options.platform.clock.now();

    if (failure === undefined) this.hasPassed = true;
    else if (this.hasPassed) this.relapse ??= failure;
    this.#onChange();
  }
}

/**
 * Checks the app once. The result never has the response's body, because it becomes public in a
 * rejection, and an error page can show the settings.
 *
 * @returns the failure, or undefined if the check passes
 */
export async function probe(
  platform: RunOptions["platform"],
  { host, port, url }: RunOptions["check"],
  outer: AbortSignal,
): Promise<string | undefined> {
  const timing = { signal: outer, timeoutError: ioTimeout };
  using deadline = deadlineSignal(platform.clock, PROBE_TIMEOUT_MS, timing);
  const { signal } = deadline;

  try {
    if (url === undefined) {
      (await platform.network.connect({ host, port }, { signal })).destroy();
      return undefined;
    }

    const parsed = parseUrl(url);
    if (parsed.kind === "invalid") return parsed.problem;
    const headers = { "user-agent": ["Consul Health Check"] };
    const { statusCode } = await sendRequest(
      platform,
      { url: parsed.url, method: "GET", headers, host: undefined, body: "", ignoresProxy: true },
      { signal, tls: {}, bodyMaxBytes: 0, followsRedirects: false },
    );
    return statusCode >= 200 && statusCode < 300 ? undefined : `${url} returned ${statusCode}`;
  } catch (error) {
    return messageOf(error);
  }
}
