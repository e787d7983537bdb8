/**
 * Keeps an instance registered with its agent. A loop reads the instance's checks every second,
 * reports the probes, and sends whatever differs from what the instance wants. Nothing else waits
 * for the agent for more than a moment, so an agent that is down never holds up the app.
 */
import { messageOf } from "../errors/index.ts";
import {
  DRAIN_NOTICE_MS,
  LISTENING_OUTPUT,
  SERVICE_MAINTENANCE_PREFIX,
  type HealthCheck,
} from "../model/index.ts";
import { alignedDelayMs, pause, waitAtMost } from "../platform/index.ts";
import { PLANNED_OUTPUTS, runCheckId } from "../status/index.ts";
import type { AgentApi } from "./agent-api.ts";
import { PASSING, UNKNOWN, type AppRun, type Verdict } from "./app-run.ts";
import { definitionOf, ownProbeId, probeIdsOf, type Meta } from "./definition.ts";
import { LocalAgent } from "./local-agent.ts";
import { Phases, REGISTRATION_STEPS } from "./phases.ts";
import { RunError, type RunOptions } from "./run-options.ts";
import type { StateFile } from "./state-file.ts";
import { Warning } from "./warning.ts";

const INTERVAL_MS = 1000;
/** The interval while the app starts, which shortens the time that it is out of discovery. */
const STARTUP_INTERVAL_MS = 250;
/** After this time, a probe that an earlier wrapper has left shows the current app's health. */
const PROBE_FRESH_MS = 5000;
/** How often an instance without probes renews its process check. */
const RENEWAL_MS = 10_000;
/** How long a drain or an exit waits for the agent to learn of it. */
const FLUSH_MS = 3000;
/**
 * The pauses between the notices of a drain. The first ones are short, because gossip can lose a
 * notice among dead servers that aren't marked as failed yet. A notice outlasts two of the longest.
 */
const ANNOUNCE_PAUSES_MS = [250, 250, 250, 250, 500, 500, 1000, 1000];
const ANNOUNCE_PAUSE_MAX_MS = DRAIN_NOTICE_MS / 2.5;
/** The most rounds of reading and writing that one change takes, with room to spare. */
const ROUNDS_MAX = 6;

/** The instance, as the agent should have it. */
export interface Wanted {
  /** The output of the critical process check, or undefined if that check passes. */
  readonly failure: string | undefined;
  readonly meta: Meta;
  /** The run that the probes test, or undefined if there should be none. */
  readonly probed: AppRun | undefined;
  /** Whether the app has yet to pass with new settings, and has earlier ones to return to. */
  readonly isUnproven: boolean;
}

export interface Registrant {
  /** Returns undefined once the instance is to be deregistered. */
  wanted(): Wanted | undefined;
  /** Receives the result of the probes of the wanted run, after each read. */
  onProbes(verdict: Verdict): void;
  /** Called if the agent still had the instance, with the output of its process check. */
  onLeftBehind(output: string, meta: Meta): void;
}

export class Registration implements Disposable {
  /** The name of the agent's node; "" until the agent has had the instance. */
  node = "";
  /** It is undefined until the agent has been asked. */
  nodeAddress: string | undefined;
  /** Whether the agent has confirmed everything in the latest attempt. */
  isInSync = false;
  readonly #api: AgentApi;
  readonly #agent: LocalAgent;
  readonly #options: RunOptions;
  readonly #registrant: Registrant;
  readonly #file: StateFile;
  readonly #phase = new Phases(REGISTRATION_STEPS, "new");
  readonly #warning: Warning;
  readonly #tokenWarning: Warning;
  readonly #disposal = new AbortController();
  #wake = new AbortController();
  #waiters: (() => void)[] = [];
  /** The token and the definition of the last registration, without the process check's status. */
  #sent = "";
  #renewedAt = -Infinity;
  /** The run that the agent's probes test. */
  #probed: AppRun | undefined;

  constructor(api: AgentApi, file: StateFile, options: RunOptions, registrant: Registrant) {
    this.#api = api;
    this.#agent = new LocalAgent(api, options, this.#disposal.signal);
    this.#options = options;
    this.#registrant = registrant;
    this.#file = file;
    this.#warning = new Warning(options.log);
    this.#tokenWarning = new Warning(options.log);
    void this.#keepSyncing();
  }

  /** Whether the wrapper depends on a token that its file no longer has. */
  get keepsPreviousToken(): boolean {
    return this.#tokenWarning.isRaised;
  }

  /** Tells callers by gossip that the instance is about to stop, until the wrapper exits. */
  async announceDrain(onSent: () => void): Promise<void> {
    for (let count = 0; !this.#disposal.signal.aborted; count += 1) {
      // The sync fails for the same reasons, and reports them.
      await this.#agent.announceDrain().catch(() => {});
      onSent();
      const pauseMs = ANNOUNCE_PAUSES_MS[count] ?? ANNOUNCE_PAUSE_MAX_MS;
      await pause(this.#options.platform.clock, pauseMs, this.#disposal.signal);
    }
  }

  /** Returns why a new wrapper might not be able to register the instance, if there is a reason. */
  async findSuccessorProblem(): Promise<string | undefined> {
    const { platform, readToken } = this.#options;
    let problem: string | undefined = "the servers did not respond in time";
    const confirming = readToken()
      .then((token) => this.#agent.confirmToken(token))
      .then(() => (this.keepsPreviousToken ? "the new token doesn't work" : undefined), messageOf)
      .then((result) => void (problem = result));
    await waitAtMost(platform.clock, FLUSH_MS, confirming);
    return problem;
  }

  /** Sends the wanted state soon. */
  wake(): void {
    this.#wake.abort();
  }

  /** Sends the wanted state, and resolves when that has succeeded, failed or taken too long. */
  flush(): Promise<void> {
    const attempt = new Promise<void>((resolve) => this.#waiters.push(resolve));
    this.wake();
    return waitAtMost(this.#options.platform.clock, FLUSH_MS, attempt);
  }

  [Symbol.dispose](): void {
    this.#disposal.abort();
    this.wake();
  }

  async #keepSyncing(): Promise<void> {
    const { platform, timeoutMs } = this.#options;
    while (!this.#disposal.signal.aborted) {
      const wake = (this.#wake = new AbortController());
      const waiters = this.#waiters.splice(0);

      const problem = await this.#syncWithCurrentToken().catch(messageOf);
      if (this.#disposal.signal.aborted) return;
      this.isInSync = problem === undefined;
      if (problem === undefined) this.#warning.clear("The agent has the instance's state again");
      else this.#warning.raise(`cannot update the instance's registration: ${problem}`);
      for (const resolve of waiters) resolve();

      const run = this.#probed;
      const isStarting = this.isInSync && run?.hasPassed === false && run.ageMs < timeoutMs;
      const delayMs = isStarting
        ? STARTUP_INTERVAL_MS
        : alignedDelayMs(platform.clock, INTERVAL_MS);
      await pause(platform.clock, delayMs, wake.signal);
    }
  }

  /**
   * Adopts a new token only once it has worked, so that a bad file takes no instance down. A new
   * token registers the instance again, because an agent syncs it with that request's token.
   */
  async #syncWithCurrentToken(): Promise<undefined> {
    const { readToken, log } = this.#options;
    const known = this.#api.token;
    try {
      const token = await readToken();
      if (token !== known) {
        await this.#sync(token);
        this.#api.token = token;
        if (known !== undefined) log("Switched to the new token");
        return;
      }
      this.#tokenWarning.clear();
    } catch (error) {
      if (known === undefined) throw error;
      this.#tokenWarning.raise(`keeping the previous token: ${messageOf(error)}`);
    }
    await this.#sync(known);
  }

  async #sync(token: string): Promise<void> {
    for (let round = 0; round < ROUNDS_MAX; round += 1) {
      const checks = await this.#agent.readChecks(token).catch((error: unknown) => {
        if (this.#isOnTest(token)) throw error;

        // The agent may come back with another address.
        this.nodeAddress = undefined;
        this.#report([]);
        throw error;
      });
      if (!(await this.#repair(checks, token))) return;
    }
  }

  /** What a new token fails to see says nothing about the app, as long as the old one works. */
  #isOnTest(token: string): boolean {
    return token !== (this.#api.token ?? token);
  }

  /** Makes the agent's state more like the wanted one. Returns whether it had to change any. */
  async #repair(checks: readonly HealthCheck[], token: string): Promise<boolean> {
    const { service, platform } = this.#options;
    const own = checks.find(({ CheckID }) => CheckID === runCheckId(service.ID));
    if (own === undefined || this.#phase.is("new", "displaced")) {
      if (!this.#isOnTest(token)) this.#report([]);
      await this.#takeOver(own, token);
    }
    if (own !== undefined && own.Node !== this.node) {
      this.node = own.Node;
      this.nodeAddress = undefined;
    }

    // An agent responds to another service's token with no checks, and not with an error.
    const isBlind = own === undefined && this.#isOnTest(token);
    if (!isBlind && this.node !== "") {
      this.nodeAddress ??= await this.#agent.readNodeAddress(this.node, token);
    }
    if (!isBlind) await this.#followMaintenance(checks, token);
    const stale = isBlind ? [] : this.#report(checks);
    const wanted = this.#registrant.wanted();
    if (wanted === undefined) {
      if (own !== undefined) await this.#agent.deregister(token);
      return false;
    }

    // The process check fails before the probes are removed, and passes only once they exist, so
    // that an instance without probes is never passing.
    const { meta, probed } = wanted;
    const awaitsMaintenance = own === undefined && this.#file.state.maintenance !== undefined;
    const failure = wanted.failure ?? (awaitsMaintenance ? PLANNED_OUTPUTS.starting : undefined);
    const options = this.#optionsFor(probed);
    const probeCount = probeIdsOf(options).length;
    const isProbeMissing = this.#probesAmong(checks, probed).length < probeCount;
    const mayUpdate = own !== undefined && (failure !== undefined || !isProbeMissing);
    const isRenewalDue = probeCount === 0 && platform.clock.now() - this.#renewedAt >= RENEWAL_MS;
    const isSame = own?.Status === (failure === undefined ? "passing" : "critical");
    if (mayUpdate && (!isSame || own.Output !== (failure ?? "") || isRenewalDue)) {
      await this.#agent.updateProcessCheck(failure, token);
      this.#renewedAt = platform.clock.now();
    }
    for (const { CheckID } of stale) await this.#agent.deregisterCheck(CheckID, token);
    this.#probed = probed;

    const hasProbes = probed !== undefined && this.nodeAddress !== undefined;
    const lacksProbe = hasProbes && isProbeMissing;
    const notes = own === undefined ? "" : (failure ?? "");
    const parts = { meta, notes, hasProbes, nodeAddress: this.nodeAddress };
    const identity = JSON.stringify([token, parts, probeCount]);
    if (own !== undefined && !lacksProbe && stale.length === 0 && identity === this.#sent) {
      return false;
    }

    // A request that times out can still take effect. That of a token on test must not be repeated
    // with the old token, or a bad token file would register the instance every second.
    if (!this.#isOnTest(token)) this.#sent = "";
    this.#phase.enter("registered");
    const isProven = probeCount === 0 || (hasProbes && probed.didProbesPass && !probed.end);
    const isHealthy = failure === undefined && isProven;
    await this.#agent.register(definitionOf(options, { ...parts, isHealthy }), token);
    this.#sent = identity;
    return true;
  }

  async #takeOver(own: HealthCheck | undefined, token: string): Promise<void> {
    const { leftMeta, conflict } = await this.#agent.inspectId(own, token);
    const isNew = this.#phase.is("new");
    if (conflict !== undefined) {
      if (!isNew) this.#phase.enter("displaced");
      throw new RunError(conflict);
    }

    if (isNew) this.#phase.enter("claimed");
    if (this.#phase.is("displaced")) this.#phase.enter("registered");
    if (isNew && leftMeta !== undefined) this.#registrant.onLeftBehind(own?.Output ?? "", leftMeta);
  }

  /**
   * Saves an operator's maintenance, which would otherwise end with the registration, and restores
   * it. If the agent still has the instance, but not its maintenance, an operator has ended that.
   */
  async #followMaintenance(checks: readonly HealthCheck[], token: string): Promise<void> {
    const saved = this.#file.state.maintenance;
    const id = SERVICE_MAINTENANCE_PREFIX + this.#options.service.ID;
    const isLost = checks.length === 0;
    let reason = isLost ? saved?.reason : checks.find(({ CheckID }) => CheckID === id)?.Notes;
    if (reason === undefined && saved?.isLost === true) {
      reason = saved.reason;
      await this.#agent.enableMaintenance(reason, token);
      const command = `rollcall maint -disable -service=${this.#options.service.ID}`;
      this.#options.log(`The instance is still in maintenance. To end that, run: ${command}`);
    }

    const maintenance = reason === undefined ? undefined : { reason, isLost };
    if (JSON.stringify(maintenance) !== JSON.stringify(saved)) {
      await this.#file.update({ maintenance });
    }
  }

  /**
   * Passes on the result of the probes. A probe has no timestamp, and keeps its status when it is
   * registered again, so one that is older than the app must be removed first.
   *
   * @returns the probes to remove
   */
  #report(checks: readonly HealthCheck[]): readonly HealthCheck[] {
    const { probed: run, isUnproven } = this.#registrant.wanted() ?? {};
    const isFresh = run !== undefined && (run === this.#probed || run.ageMs >= PROBE_FRESH_MS);
    const probes = isFresh ? this.#probesAmong(checks, run) : [];
    if (run !== undefined && this.#shouldDropProbe(run, probes)) {
      run.isProbeDropped = true;
      probes.length = 0;
    } else if (run !== undefined) {
      const strictId = isUnproven ? ownProbeId(this.#options.service.ID) : undefined;
      const expectedCount = probeIdsOf(this.#optionsFor(run)).length;
      this.#registrant.onProbes(verdictOf(probes, expectedCount, strictId));
    }

    const prefix = `${runCheckId(this.#options.service.ID)}:`;
    const ids = probeIdsOf(this.#options);
    const isProbe = (id: string) => id.startsWith(prefix) || ids.includes(id);
    return checks.filter((check) => isProbe(check.CheckID) && !probes.includes(check));
  }

  /**
   * An agent that can't see the app's socket keeps connecting, which harms some databases. With a
   * check command, the first connection suffices: it shows that callers can reach the app.
   */
  #shouldDropProbe(run: AppRun, [probe]: readonly HealthCheck[]): boolean {
    const mayDrop = this.#options.probe === "listening" && run.hasCheckCommand && !run.hasPassed;
    return mayDrop && probe?.Status === "passing" && !probe.Output.startsWith(LISTENING_OUTPUT);
  }

  #optionsFor(run: AppRun | undefined): RunOptions {
    return run?.isProbeDropped === true ? { ...this.#options, probe: undefined } : this.#options;
  }

  #probesAmong(checks: readonly HealthCheck[], run: AppRun | undefined): HealthCheck[] {
    const ids = probeIdsOf(this.#optionsFor(run));
    return checks.filter(({ CheckID }) => ids.includes(CheckID));
  }
}

/**
 * A critical probe without output has not run yet. A warning keeps an instance in lookups.
 *
 * @param strictId a probe whose warning counts as a failure. The agent warns about the status 429,
 *   and settings that make an app refuse every request must not pass their trial
 */
function verdictOf(
  probes: readonly HealthCheck[],
  expectedCount: number,
  strictId: string | undefined,
): Verdict {
  const critical = probes.filter(
    ({ CheckID, Status }) =>
      Status === "critical" || (Status === "warning" && CheckID === strictId),
  );
  const output = critical.find(({ Output }) => Output !== "")?.Output;

  // The reason goes into notifications, so it leaves out the body, which can show the settings.
  const [reason] = output?.split(/ Output: |\n/) ?? [];
  if (reason !== undefined) return { health: "failing", reason };
  return critical.length > 0 || probes.length < expectedCount ? UNKNOWN : PASSING;
}
