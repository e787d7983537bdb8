/**
 * A loopback port that the agent probes in place of an app with a check command, for one run of
 * that app. Databases such as MariaDB block an address that keeps connecting without logging in.
 *
 * The app's own port is probed until it accepts a connection, which shows that callers can reach
 * it. After that, the probe only has to show that the wrapper is alive. A TTL could show that too,
 * but it would take every instance out when the token is deleted.
 */
import type { IpAddress, StreamListener } from "../platform/index.ts";
import { PROBE_FRESH_MS, UNKNOWN, type AppRun, type Verdict } from "./app-run.ts";
import { LOOPBACK } from "./ports.ts";
import type { RunOptions } from "./run-options.ts";
import type { StateFile } from "./state-file.ts";

/** How many passing results may arrive before a probe does. They take five seconds or more. */
const TEST_RESULTS_MAX = 24;

export class StandIn {
  readonly #run: AppRun;
  readonly #file: StateFile;
  readonly #options: RunOptions;
  /** It is `unusable` if the port can't be opened, or the agent is in another network namespace. */
  #stage: "untested" | "testing" | "reached" | "unusable" = "untested";
  #address: IpAddress | undefined;
  /** It is set while the port is open, or about to open. */
  #close: (() => void) | undefined;
  #resultCount = 0;
  #isInSync = true;

  constructor(run: AppRun, file: StateFile, options: RunOptions) {
    this.#run = run;
    this.#file = file;
    this.#options = options;
  }

  /** The address for the agent to probe, or undefined for that of the app. */
  get target(): IpAddress | undefined {
    return this.#stage === "testing" || this.#stage === "reached" ? this.#address : undefined;
  }

  /**
   * Opens the port once the check command passes. The port closes when the app ends.
   *
   * @param isInSync whether the wrapper can report a failing command. If not, the port closes too
   */
  update(isInSync: boolean): void {
    const { health } = this.#run.command;
    this.#isInSync = isInSync;
    if (health === "failing" && !isInSync) this.#close?.();

    const isNeeded = this.#stage !== "unusable" && this.#run.end === undefined;
    if (health === "passing" && isNeeded && this.#close === undefined) void this.#serve();
  }

  /**
   * Takes note of the probe's result, and returns what that says about the app. The instance stays
   * out of lookups until the target is settled, because a failed test would take it out again.
   */
  judge(probe: Verdict): Verdict {
    if (this.#stage === "reached" || this.#stage === "unusable") return probe;

    if (this.#stage === "testing") {
      if (probe.health === "passing") this.#resultCount += 1;
      const hasFailed = probe.health === "failing" || this.#resultCount > TEST_RESULTS_MAX;
      if (hasFailed) this.#stage = "unusable";
      return UNKNOWN;
    }

    if (probe.health !== "passing") return probe;
    if (this.#address !== undefined) this.#stage = "testing";
    return UNKNOWN;
  }

  /**
   * Whether the probe of an earlier wrapper counts as the test, because this one has long been
   * unable to replace it. A second test would hide the instance when the servers return.
   */
  get #inheritsProbe(): boolean {
    return this.#stage === "untested" && !this.#isInSync && this.#run.ageMs >= PROBE_FRESH_MS;
  }

  /** Prefers the previous port, because a wrapper without a token can't change its probe. */
  async #serve(): Promise<void> {
    const closing = new Promise<void>((resolve) => (this.#close = resolve));
    await using listener =
      (await this.#listen(this.#file.state.standInPort ?? 0)) ?? (await this.#listen(0));
    if (listener === undefined) {
      this.#stage = "unusable";
      return;
    }

    this.#address = listener.address as IpAddress;
    void this.#file.update({ standInPort: this.#address.port });
    await Promise.race([closing, this.#run.ended]);
    this.#close = undefined;
  }

  #listen(port: number): Promise<StreamListener | undefined> {
    return this.#options.platform.network
      .listen({ host: LOOPBACK, port }, (stream) => {
        if (this.#stage === "testing" || this.#inheritsProbe) this.#stage = "reached";
        stream.destroy();
      })
      .catch(() => undefined);
  }
}
