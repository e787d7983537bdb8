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
import { PLANNED_OUTPUTS, RECOVERED_OUTPUT, reportsFault, runCheckId } from "../status/index.ts";
import { lacksPermission, type AgentApi } from "./agent-api.ts";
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
/** How long a drain waits for its first notice, which an agent can hold up early in an outage. */
const FIRST_NOTICE_MS = 5000;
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
  /** Whether the wrapper depends on a token that its file no longer has. */
  keepsPreviousToken = false;
  readonly #api: AgentApi;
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
    this.#options = options;
    this.#registrant = registrant;
    this.#file = file;
    this.#warning = new Warning(options.log);
    this.#tokenWarning = new Warning(options.log);
    void this.#keepSyncing();
  }

  /**
   * Tells callers by gossip that the instance is about to stop, until the wrapper exits. Resolves
   * after the first notice.
   */
  announceDrain(count = 0): Promise<void> {
    const { clock } = this.#options.platform;
    const { signal } = this.#disposal;
    // The sync fails for the same reasons, and reports them.
    const sent = this.#agentFor(this.#api.token ?? "")
      .announceDrain()
      .catch(() => {});
    void sent.then(async () => {
      await pause(clock, ANNOUNCE_PAUSES_MS[count] ?? ANNOUNCE_PAUSE_MAX_MS, signal);
      if (!signal.aborted) await this.announceDrain(count + 1);
    });
    return waitAtMost(clock, FIRST_NOTICE_MS, sent);
  }

  /** Returns why a new wrapper might not be able to register the instance, if there is a reason. */
  async findSuccessorProblem(): Promise<string | undefined> {
    const { platform, readToken } = this.#options;
    let problem: string | undefined = "the servers did not respond in time";
    const confirming = readToken()
      .then((token) => this.#agentFor(token).confirmToken())
      .then(() => (this.keepsPreviousToken ? "the new token doesn't work" : undefined), messageOf)
      .then((result) => (problem = result));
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
        if (known !== undefined) await this.#requireSight(token, known);
        await this.#sync(token);
        this.#api.token = token;
        if (known !== undefined) log("Switched to the new token");
      }
      this.keepsPreviousToken = false;
      this.#tokenWarning.clear();
      if (token !== known) return;
    } catch (error) {
      if (known === undefined) throw error;
      this.keepsPreviousToken = true;
      this.#tokenWarning.raise(`keeping the previous token: ${messageOf(error)}`);
    }
    await this.#sync(known);
  }

  /** An agent responds to another service's token with no checks, and not with an error. */
  async #requireSight(token: string, known: string): Promise<void> {
    const sees = async (one: string) => (await this.#agentFor(one).readChecks()).length > 0;
    if (!(await sees(token)) && (await sees(known).catch(() => false))) {
      throw lacksPermission(`service:write on ${this.#options.service.Name}`);
    }
  }

  #agentFor(token: string): LocalAgent {
    return new LocalAgent(this.#api, this.#options, token, this.#disposal.signal);
  }

  async #sync(token: string): Promise<void> {
    const agent = this.#agentFor(token);
    for (let round = 0; round < ROUNDS_MAX; round += 1) {
      const checks = await agent.readChecks().catch(async (error: unknown) => {
        // The agent may come back with another address.
        this.nodeAddress = undefined;
        this.#report([]);
        if (error instanceof RunError && error.isTokenUnknown) await this.#sendCommandResult(agent);
        throw error;
      });
      if (!(await this.#repair(checks, agent))) return;
    }
  }

  /** A Rollcall agent accepts this even from a revoked token, which can't see the checks. */
  async #sendCommandResult(agent: LocalAgent): Promise<void> {
    const run = this.#registrant.wanted()?.probed;
    if (run?.hasCheckCommand !== true || run.command.health === "unknown") return;
    await agent.updateProcessCheck(run.command.reason).catch(() => {});
  }

  /** Makes the agent's state more like the wanted one. Returns whether it had to change any. */
  async #repair(checks: readonly HealthCheck[], agent: LocalAgent): Promise<boolean> {
    const { service, platform } = this.#options;
    const own = checks.find(({ CheckID }) => CheckID === runCheckId(service.ID));
    if (own === undefined || !this.#phase.is("holding")) {
      this.#report([]);
      if (own === undefined) await this.#sendCommandResult(agent);
      await this.#takeOver(own, agent);
    }
    if (own !== undefined && own.Node !== this.node) {
      this.node = own.Node;
      this.nodeAddress = undefined;
    }

    if (this.node !== "") this.nodeAddress ??= await agent.readNodeAddress(this.node);
    await this.#followMaintenance(checks, agent);
    const stale = this.#report(checks);
    const wanted = this.#registrant.wanted();
    if (wanted === undefined) {
      if (own !== undefined) await agent.deregister();
      return false;
    }

    // The process check fails before the probes are removed, and passes only once they exist, so
    // that an instance without probes is never passing.
    const { meta, probed } = wanted;
    const awaitsMaintenance = own === undefined && this.#file.state.maintenance !== undefined;
    const failure = wanted.failure ?? (awaitsMaintenance ? PLANNED_OUTPUTS.starting : undefined);
    const probeIds = probed?.probeIds ?? probeIdsOf(this.#options);
    const isProbed = probeIds.length > 0;
    const isProbeMissing = probeIds.some((id) => !checks.some(({ CheckID }) => CheckID === id));
    const mayUpdate = own !== undefined && (failure !== undefined || !isProbeMissing);
    const isRenewalDue = !isProbed && platform.clock.now() - this.#renewedAt >= RENEWAL_MS;
    const isSame = own?.Status === (failure === undefined ? "passing" : "critical");
    const passingOutput = own !== undefined && followsFault(own) ? RECOVERED_OUTPUT : "";
    if (mayUpdate && (!isSame || own.Output !== (failure ?? passingOutput) || isRenewalDue)) {
      await agent.updateProcessCheck(failure, passingOutput);
      this.#renewedAt = platform.clock.now();
    }
    for (const { CheckID } of stale) await agent.deregisterCheck(CheckID);
    this.#probed = probed;

    const hasProbes = isProbed && probed !== undefined && this.nodeAddress !== undefined;
    const lacksProbe = hasProbes && isProbeMissing;
    const notes = own === undefined ? "" : (failure ?? "");
    const parts = { meta, notes, isProbed, hasProbes, nodeAddress: this.nodeAddress };
    const identity = JSON.stringify([agent.token, parts]);
    if (own !== undefined && !lacksProbe && stale.length === 0 && identity === this.#sent) {
      return false;
    }

    // A request that times out can still take effect. That of a token on test must not be repeated
    // with the old token, or a bad token file would register the instance every second.
    if (agent.token === (this.#api.token ?? agent.token)) this.#sent = "";
    const isProven = !isProbed || (hasProbes && probed.didProbesPass && !probed.end);
    const isHealthy = failure === undefined && isProven;
    await agent.register(definitionOf(this.#options, { ...parts, isHealthy }));
    this.#sent = identity;
    return true;
  }

  async #takeOver(own: HealthCheck | undefined, agent: LocalAgent): Promise<void> {
    const { leftMeta, conflict } = await agent.inspectId(own);
    const isNew = this.#phase.is("new");
    if (conflict !== undefined) {
      if (!isNew) this.#phase.enter("displaced");
      throw new RunError(conflict);
    }

    this.#phase.enter("holding");
    if (isNew && leftMeta !== undefined) this.#registrant.onLeftBehind(own?.Output ?? "", leftMeta);
  }

  /**
   * Saves an operator's maintenance, which would otherwise end with the registration, and restores
   * it. If the agent still has the instance, but not its maintenance, an operator has ended that.
   */
  async #followMaintenance(checks: readonly HealthCheck[], agent: LocalAgent): Promise<void> {
    const saved = this.#file.state.maintenance;
    const id = SERVICE_MAINTENANCE_PREFIX + this.#options.service.ID;
    const isLost = checks.length === 0;
    let reason = isLost ? saved?.reason : checks.find(({ CheckID }) => CheckID === id)?.Notes;
    if (reason === undefined && saved?.isLost === true) {
      reason = saved.reason;
      await agent.enableMaintenance(reason);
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
    const probes = isFresh ? checks.filter(({ CheckID }) => run.probeIds.includes(CheckID)) : [];
    if (run !== undefined && this.#shouldDropProbe(run, probes)) {
      run.probeIds = [];
      probes.length = 0;
    } else if (run !== undefined) {
      const strictId = isUnproven ? ownProbeId(this.#options.service.ID) : undefined;
      this.#registrant.onProbes(verdictOf(probes, run.probeIds.length, strictId));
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

/** Whether a process check that passes now does so after a fault, and not after a planned start. */
const followsFault = ({ Status, Output }: HealthCheck): boolean =>
  Status === "critical" ? reportsFault(Output) : Output === RECOVERED_OUTPUT;
