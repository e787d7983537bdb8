/**
 * One instance's part in rolling out settings. The instances of a service coordinate through the
 * `turn` key, which they change only by check-and-set:
 *
 *     no key ── an outdated instance creates it ──► turn ── the trial fails, or ──► rejection
 *        ▲                                           │      the holder is silent        │
 *        ├────────── the trial succeeds ─────────────┘                                  │
 *        └────────── the settings change, or an operator deletes the key ───────────────┘
 *
 * A turn is a lease. Its holder counts from before it creates the key, and its peers count from
 * when they first see the key, so the holder is done before they give up, whatever the network
 * does. It is not a session, because a token that can create sessions can destroy those of other
 * teams.
 */
import type { CheckServiceNode } from "@rollcall/client";
import { deadlineSignal, pause } from "../platform/index.ts";
import { describeRejection, type Settings, type Turn } from "../status/index.ts";
import type { AgentApi } from "./agent-api.ts";
import { reasonOf, type Instance } from "./instance.ts";
import type { Registration } from "./registration.ts";
import { RolloutStore, validateCopySize, type PrefixState } from "./rollout-store.ts";
import { RunError, type RunOptions } from "./run-options.ts";
import { Warning } from "./warning.ts";

/** How long the settings must stay the same before a turn, so that several writes count as one. */
const QUIET_MS = 1000;
/** The time in which an instance must create its turn, confirm it and leave discovery. */
const CLAIM_MS = 10_000;
/** The number of failed claims at which a rollout is stuck. An election can cause one or two. */
const STUCK_CLAIM_COUNT = 3;
/** The time that a turn allows for spawning processes, and for reporting its result. */
const REPORT_MS = 10_000;
/** The wait before a retry, and for conditions that no change of a key announces. */
const RETRY_MS = 1000;
const IDLE_WAIT_MS = 60_000;
/** The shortest time between reads, which limits the load if the keys change constantly. */
const READ_GAP_MS = 100;

/** Returns why an app must not be started with these settings. */
export const validateSettings = ({ app }: RunOptions, settings: Settings): string | undefined =>
  app.validate(settings) ?? validateCopySize(settings);

/** The result of this instance's last turn. */
type Verdict = Readonly<
  | { kind: "applied"; version: string }
  /** `inconclusive`: the app was failing before the trial, so the settings may not be the cause. */
  | { kind: "rejected" | "inconclusive"; version: string; reason: string }
>;

interface RolloutParts {
  readonly api: AgentApi;
  readonly instance: Instance;
  readonly registration: Registration;
  readonly prefix: string;
  /** The settings with which the app has started. */
  readonly settings: Settings;
}

export class Rollout {
  readonly #parts: RolloutParts;
  readonly #options: RunOptions;
  readonly #store: RolloutStore;
  readonly #nonce: string;
  readonly #warning: Warning;
  /** When this instance first saw the current version, turn and obstacle. */
  readonly #seen = new Map<string, Readonly<{ value: unknown; at: number }>>();
  #running: Settings;
  #verdict: Verdict | undefined;
  #mayHoldTurn = false;
  /** Counted apart from other obstacles, because cleaning up after a claim looks like progress. */
  #failedClaimCount = 0;

  constructor(parts: RolloutParts, options: RunOptions) {
    this.#parts = parts;
    this.#options = options;
    this.#store = this.#openStore(options.signal);
    this.#nonce = Buffer.from(options.platform.random.bytes(8)).toString("hex");
    this.#warning = new Warning(options.log);
    this.#running = parts.settings;
    parts.registration.setMeta("version", parts.settings.version);
  }

  /** Follows the settings until the signal aborts. */
  async follow(): Promise<void> {
    const { platform, signal } = this.#options;
    let after: { index: string; waitMs: number } | undefined;

    while (!signal.aborted) {
      let state: PrefixState | undefined;
      try {
        state = await this.#store.read(after);
        after = { index: state.index, waitMs: await this.#advance(state) };
        this.#reportProgress(state);
      } catch (error) {
        // If the app has exited for good, the error may be why it could not be restarted.
        if (!(error instanceof RunError) || (signal.aborted && !error.isTransient)) throw error;
        if (signal.aborted) return;

        if (state === undefined && error.isTransient) this.#reportOutage(error);
        else this.#reportObstacle(error);
        after = undefined;
      }
      await pause(platform.clock, after === undefined ? RETRY_MS : READ_GAP_MS, signal);
    }
  }

  /** Ends this instance's turn after its app has stopped, so that its peers need not wait. */
  async release(): Promise<void> {
    if (!this.#mayHoldTurn) return;
    using deadline = deadlineSignal(this.#options.platform.clock, REPORT_MS);
    const store = this.#openStore(deadline.signal);
    try {
      await this.#endOwnTurn(store, await store.read());
    } catch (error) {
      if (!(error instanceof RunError)) throw error;
      this.#options.log(`Warning: cannot release this instance's rollout turn: ${error.message}`);
    }
  }

  /**
   * Takes the next step. A step that writes a key also ends the following wait.
   *
   * @returns how long to wait for a change of the keys, in milliseconds
   * @throws {RunError} with the reason why this instance cannot proceed
   */
  async #advance(state: PrefixState): Promise<number> {
    const { current, good, turnIndex } = state;
    const quietMs = this.#ageOf("version", current.version);
    const isCurrent = current.version === this.#running.version;
    if (isCurrent) this.#failedClaimCount = 0;
    if (await this.#endOwnTurn(this.#store, state)) return 0;

    const needsCopy =
      good === undefined || (isCurrent && turnIndex === 0 && good.version !== current.version);
    if (needsCopy && this.#parts.instance.isSettled) await this.#store.writeGood(this.#running);

    if (turnIndex !== 0) return await this.#watchTurn(state);
    if (isCurrent) return needsCopy ? RETRY_MS : IDLE_WAIT_MS;
    if (current.values.size === 0) throw new RunError(`${this.#parts.prefix} has no settings`);
    if (quietMs < QUIET_MS) return QUIET_MS - quietMs;

    const reason = validateSettings(this.#options, current);
    if (reason === undefined) {
      await this.#requireSafeRestart(current);
      await this.#parts.instance.runTrial(() => this.#takeTurn(current));
    } else {
      this.#verdict = { kind: "rejected", version: current.version, reason };
      await this.#store.writeTurn({ ...this.#turnFor(current), Reason: reason }, 0);
    }
    return 0;
  }

  /**
   * Writes the result of this instance's turn. A turn without a result was never used, for example
   * because the response to its creation was lost. Both replace a rejection for a timeout.
   *
   * @returns whether there was anything to write
   */
  async #endOwnTurn(store: RolloutStore, { turn, turnIndex }: PrefixState): Promise<boolean> {
    const verdict = this.#verdict?.version === turn?.Version ? this.#verdict : undefined;
    const isWritten = verdict?.kind === "rejected" && verdict.reason === turn?.Reason;
    if (turn?.Nonce !== this.#nonce || isWritten) return (this.#mayHoldTurn = false);

    if (verdict && verdict.kind !== "inconclusive") await store.writeGood(this.#running);
    if (verdict?.kind !== "rejected") await store.deleteTurn(turnIndex);
    else await store.writeTurn({ ...turn, Reason: verdict.reason }, turnIndex);
    return true;
  }

  /** Waits for another instance's turn, or clears a rejection that no longer applies. */
  async #watchTurn({ current, turn, turnIndex }: PrefixState): Promise<number> {
    if (turn === undefined || turn.Reason !== undefined) {
      if (turn?.Version !== current.version) await this.#store.deleteTurn(turnIndex);
      return IDLE_WAIT_MS;
    }

    const heldMs = this.#ageOf("turn", turnIndex);
    if (heldMs >= turn.LimitMs) {
      const Reason = `it did not finish its turn within ${turn.LimitMs / 1000}s`;
      await this.#store.writeTurn({ ...turn, Reason }, turnIndex);
      return 0;
    }
    if (heldMs > this.#limitMs) {
      throw new RunError(`${turn.Instance} on ${turn.Node} still holds the turn`);
    }
    return Math.min(turn.LimitMs - heldMs, IDLE_WAIT_MS);
  }

  /** @throws {RunError} if a restart would be pointless, or would leave callers no instance */
  async #requireSafeRestart({ version }: Settings): Promise<void> {
    const verdict = this.#verdict;
    const hasTried = verdict?.kind === "inconclusive" && verdict.version === version;
    if (hasTried && !this.#parts.instance.isHealthy) {
      throw new RunError(`the app fails with both the old and the new settings: ${verdict.reason}`);
    }

    const instances = await this.#store.readInstances();
    const own = instances.find((one) => this.#isOwn(one));
    if (own === undefined) {
      throw new RunError("it is not in the catalog, or the ACL token lacks node:read");
    }
    if (instances.length > 1 && instances.every((one) => isDiscoverable(one) === (one === own))) {
      throw new RunError("it is the only healthy instance, so it is waiting for another one");
    }
  }

  /** Tries new settings, and returns to the previous ones if they fail. */
  async #takeTurn(settings: Settings): Promise<void> {
    const { instance, registration } = this.#parts;
    const { log } = this.#options;
    const { version } = settings;
    const isClaimed = await this.#claim(settings).catch((error: unknown) => {
      // A lasting error, such as a missing permission, is reported with its own message.
      if (error instanceof RunError && error.isTransient) this.#failedClaimCount += 1;
      throw error;
    });
    if (!isClaimed) return;
    this.#failedClaimCount = 0;

    log(`Trying settings ${version}`);
    registration.setMeta("problem", undefined);
    const wasHealthy = instance.isHealthy;
    const reason = await instance.restart(settings, "settled").catch(reasonOf);
    if (reason === undefined) {
      this.#verdict = { kind: "applied", version };
      this.#running = settings;
      registration.setMeta("version", version);
      return log(`Applied settings ${version}`);
    }

    this.#verdict = { kind: wasHealthy ? "rejected" : "inconclusive", version, reason };
    log(`Settings ${version} failed: ${reason}. Restoring settings ${this.#running.version}`);
    await instance.restart(this.#running, "healthy");
  }

  /**
   * Creates the turn and leaves discovery. The catalog must confirm that, because callers keep
   * coming while the agent or the servers are down.
   *
   * @returns false if another instance was faster, or the settings have changed again
   */
  async #claim(settings: Settings): Promise<boolean> {
    const { platform, signal } = this.#options;
    const endAt = platform.clock.now() + CLAIM_MS;
    using deadline = deadlineSignal(platform.clock, CLAIM_MS, { signal, countsPauses: true });
    const store = this.#openStore(deadline.signal);

    this.#verdict = undefined;
    this.#mayHoldTurn = true;
    if (!(await store.writeTurn(this.#turnFor(settings), 0))) return false;
    const { turn, current } = await store.read();
    if (turn?.Nonce !== this.#nonce || current.version !== settings.version) return false;

    this.#parts.instance.withdraw();
    for (;;) {
      await pause(platform.clock, READ_GAP_MS, signal);
      const instances = await store.readInstances();
      if (platform.clock.now() + READ_GAP_MS >= endAt) {
        throw new RunError("the agent has not taken the instance out of discovery", {
          isTransient: true,
        });
      }
      if (!instances.some((one) => this.#isOwn(one) && isDiscoverable(one))) return true;
    }
  }

  #reportProgress({ current, turn }: PrefixState): void {
    this.#seen.delete("obstacle");
    const isRejected = turn?.Reason !== undefined && turn.Version === current.version;
    if (!isRejected && this.#failedClaimCount >= STUCK_CLAIM_COUNT) {
      return this.#publishStuck(`it cannot begin its turn within ${CLAIM_MS / 1000}s`);
    }

    const problem = isRejected ? describeRejection(turn) : undefined;
    this.#parts.registration.setMeta("problem", problem);
    if (problem === undefined) this.#warning.clear();
    else this.#warning.raise(`settings ${current.version} were ${problem}`);
  }

  /** Restarts all timers, because a turn's holder could not report during the outage either. */
  #reportOutage({ message }: RunError): void {
    this.#seen.clear();
    this.#warning.raise(`keeping the current settings: ${message}`);
  }

  /** Logs an obstacle at once, and publishes it if it outlasts the start of an instance. */
  #reportObstacle({ message }: RunError): void {
    this.#warning.raise(`keeping the current settings: ${message}`);
    if (this.#ageOf("obstacle", true) >= this.#options.timeoutMs) this.#publishStuck(message);
  }

  #publishStuck(message: string): void {
    const { registration } = this.#parts;
    const { service } = this.#options;
    registration.setMeta("problem", `stuck at ${service.ID} on ${registration.node}: ${message}`);
  }

  /** Returns for how many milliseconds the subject has had this value. */
  #ageOf(subject: "version" | "turn" | "obstacle", value: unknown): number {
    const now = this.#options.platform.clock.now();
    const seen = this.#seen.get(subject);
    if (seen !== undefined && seen.value === value) return now - seen.at;
    this.#seen.set(subject, { value, at: now });
    return 0;
  }

  /** The longest turn: a trial and a restore, each with a drain, a stop and a start. */
  get #limitMs(): number {
    const { drainMs, timeoutMs, settleMs } = this.#options;
    return CLAIM_MS + 2 * (drainMs + 2 * timeoutMs) + settleMs + REPORT_MS;
  }

  #turnFor({ version }: Settings): Turn {
    return {
      Node: this.#parts.registration.node,
      Instance: this.#options.service.ID,
      Nonce: this.#nonce,
      Version: version,
      LimitMs: this.#limitMs,
    };
  }

  #isOwn({ Node, Service }: CheckServiceNode): boolean {
    const isOwnNode = Node.Node.toLowerCase() === this.#parts.registration.node.toLowerCase();
    return isOwnNode && Service.ID === this.#options.service.ID;
  }

  #openStore(signal: AbortSignal): RolloutStore {
    const { api, prefix } = this.#parts;
    return new RolloutStore(api, { prefix, service: this.#options.service.Name }, signal);
  }
}

const isDiscoverable = ({ Checks }: CheckServiceNode): boolean =>
  !Checks?.some(({ Status }) => Status === "critical");
