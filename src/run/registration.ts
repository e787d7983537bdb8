/**
 * Keeps an instance registered with its agent. Callers set the wanted status and metadata without
 * waiting, and a loop sends them, so an unreachable agent never holds up the app.
 */
import type { HealthCheck } from "@rollcall/client";
import { messageOf } from "../errors/index.ts";
import { alignedDelayMs, pause, waitAtMost } from "../platform/index.ts";
import { RUN_META, runCheckId } from "../status/index.ts";
import { parseResponse, type AgentApi } from "./agent-api.ts";
import { RunError, type RunOptions } from "./run-options.ts";
import { Warning } from "./warning.ts";

/** The time after which the instance of a killed wrapper leaves discovery. */
export const TTL_MS = 5000;
const UPDATE_INTERVAL_MS = 1000;
/** These two are short enough that the next update still arrives within the TTL. */
const REFRESH_WAIT_MS = 500;
const UPDATE_TIMEOUT_MS = 3000;
/** Removes the instance of a killed wrapper. A running wrapper would register it again. */
const DEREGISTER_CRITICAL_AFTER = "10m";
/** How long a starting app must fail in the same way before the catalog gets the reason. */
const LASTING_FAILURE_MS = 3000;
/** Consul refuses longer metadata values. */
const META_VALUE_BYTES = 512;

export class Registration {
  /** The name of the agent's node. It is known once `start` has resolved. */
  node = "";
  readonly #api: AgentApi;
  readonly #options: RunOptions;
  readonly #needs: string;
  readonly #updateWarning: Warning;
  readonly #registerWarning: Warning;
  readonly #ended = new AbortController();
  #wake = new AbortController();
  #failure: string | undefined = "The app is starting";
  #failedAt = Infinity;
  #hasPassed = false;
  #registeredNotes = "";
  #meta: Readonly<Record<string, string | undefined>>;
  /** The metadata that the agent has; undefined if the agent lacks the instance. */
  #registeredMeta: object | undefined;
  #refreshing: Promise<void> | undefined;

  constructor(api: AgentApi, options: RunOptions) {
    this.#api = api;
    this.#options = options;
    this.#needs = `service:write on ${options.service.Name}`;
    this.#updateWarning = new Warning(options.log);
    this.#registerWarning = new Warning(options.log);
    this.#meta = { [RUN_META.prefix]: options.prefix };
  }

  /**
   * Registers the instance as critical, and starts the updates.
   *
   * @throws {RunError} and can then be called again
   */
  async start(): Promise<void> {
    const { readToken, service, signal } = this.#options;
    this.#api.token = await readToken();
    await this.#register(this.#api.token);

    // `/v1/agent/self` also has the node's name, but needs `agent:read`.
    const path = "/v1/agent/checks";
    const response = await this.#api.call({ method: "GET", path, needs: this.#needs, signal });
    const checks = parseResponse(response) as Record<string, HealthCheck> | null;
    this.node = checks?.[runCheckId(service.ID)]?.Node ?? "";
    if (this.node === "") {
      throw new RunError("the agent has lost the registration", { isTransient: true });
    }

    void this.#keepUpdating();
  }

  /** Makes the check critical with this output, or passing without one. */
  setFailure(failure: string | undefined): void {
    if (failure === this.#failure) return;
    this.#failure = failure;
    this.#failedAt = this.#options.platform.clock.now();
    this.#hasPassed ||= failure === undefined;
    this.#wake.abort();
  }

  setMeta(name: "version" | "problem", text: string | undefined): void {
    const value = text && shorten(text);
    if (value === this.#meta[RUN_META[name]]) return;
    this.#meta = { ...this.#meta, [RUN_META[name]]: value };
    this.#wake.abort();
  }

  /**
   * Stops the updates and deregisters the instance.
   *
   * @returns whether the agent has confirmed it
   */
  async end(): Promise<boolean> {
    this.#ended.abort();
    this.#wake.abort();
    // A registration that arrived after the deregistration would bring the instance back.
    await this.#refreshing;

    const path = `/v1/agent/service/deregister/${this.#options.service.ID}`;
    try {
      await this.#api.call({ method: "PUT", path, needs: this.#needs });
      return true;
    } catch (error) {
      if (this.node !== "") this.#options.log(`Warning: cannot deregister: ${messageOf(error)}`);
      return false;
    }
  }

  async #keepUpdating(): Promise<void> {
    const { clock } = this.#options.platform;
    while (!this.#ended.signal.aborted) {
      this.#wake = new AbortController();

      // This comes first, because Consul takes a minute to retry a status that a deleted token has
      // lost. But a registration can wait for the servers for longer than the TTL.
      this.#refreshing ??= this.#refresh().finally(() => (this.#refreshing = undefined));
      await waitAtMost(clock, REFRESH_WAIT_MS, this.#refreshing);
      if (this.#ended.signal.aborted) return;

      await this.#updateCheck();
      await pause(clock, alignedDelayMs(clock, UPDATE_INTERVAL_MS), this.#wake.signal);
    }
  }

  async #updateCheck(): Promise<void> {
    const { signal } = this.#ended;
    try {
      const { status } = await this.#api.call({
        method: "PUT",
        path: `/v1/agent/check/update/${runCheckId(this.#options.service.ID)}`,
        body: JSON.stringify({ Status: this.#status, Output: this.#failure ?? "" }),
        needs: this.#needs,
        timeoutMs: UPDATE_TIMEOUT_MS,
        signal,
      });
      if (status === 404) this.#registeredMeta = undefined;
      this.#updateWarning.clear("The agent is accepting health updates again");
    } catch (error) {
      if (!signal.aborted) {
        this.#updateWarning.raise(`health updates are failing: ${messageOf(error)}`);
      }
    }
  }

  /**
   * Registers again if the token, metadata or notes have changed, or the agent lacks the instance.
   * An agent syncs an instance with the token of its registration, so it would otherwise fail to
   * report a sick instance once the old token is deleted.
   */
  async #refresh(): Promise<void> {
    const problems: string[] = [];
    const note = (subject: string) => (error: unknown) =>
      void problems.push(`${subject}: ${messageOf(error)}`);

    await this.#rotateToken().catch(note("keeping the previous token"));
    if (this.#registeredMeta !== this.#meta || this.#registeredNotes !== this.#notes) {
      await this.#register(this.#api.token).catch(note("cannot register"));
    }

    if (problems.length === 0) this.#registerWarning.clear();
    else this.#registerWarning.raise(problems.join("; "));
  }

  /** Adopts a new token only once it has worked, so that a bad file takes no instance down. */
  async #rotateToken(): Promise<void> {
    const token = await this.#options.readToken();
    if (token === this.#api.token) return;

    await this.#register(token);
    this.#api.token = token;
    this.#options.log("Switched to the new token");
  }

  async #register(token: string): Promise<void> {
    const { service } = this.#options;
    const [Meta, Status, Notes] = [this.#meta, this.#status, this.#notes];
    const Check = {
      CheckID: runCheckId(service.ID),
      Name: `Service '${service.Name}' check`,
      TTL: `${TTL_MS}ms`,
      Status,
      Notes,
      DeregisterCriticalServiceAfter: DEREGISTER_CRITICAL_AFTER,
    };
    const body = JSON.stringify({ ...service, Meta, Check });
    const path = "/v1/agent/service/register";
    await this.#api.call({ method: "PUT", path, body, token, needs: this.#needs });

    this.#registeredMeta = Meta;
    this.#registeredNotes = Notes;
    // This request may have overwritten a newer status.
    if (Status !== this.#status) this.#wake.abort();
  }

  /**
   * Why the app has never been healthy. While a check stays critical, an agent delays its output by
   * minutes, but new notes make it sync the whole check at once.
   */
  get #notes(): string {
    if (this.#hasPassed || this.#failure === undefined) return "";
    const isLasting = this.#options.platform.clock.now() - this.#failedAt >= LASTING_FAILURE_MS;
    return isLasting ? this.#failure : this.#registeredNotes;
  }

  get #status(): "passing" | "critical" {
    return this.#failure === undefined ? "passing" : "critical";
  }
}

function shorten(text: string): string {
  const { read } = new TextEncoder().encodeInto(text, new Uint8Array(META_VALUE_BYTES));
  return text.slice(0, read);
}
