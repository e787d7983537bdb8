/**
 * Registers a service with a TTL check, updates the check, and deregisters the service when the
 * program exits.
 */
import { durationMs } from "./duration.ts";
import type { ServiceDefinition } from "./endpoints.ts";
import { ApiError } from "./errors.ts";
import type { Agent, CheckStatus } from "./resources/agent.ts";
import { pause, type Runtime } from "./runtime.ts";
import { isTransient, type Transport } from "./transport.ts";

/** The settings of the check that keeps a registration alive. */
export interface RegistrationOptions {
  /** Without an update for this time, the service becomes critical. Default `15s`. */
  readonly ttl?: string;
  /**
   * Called three times per TTL. If it throws, the service becomes critical with the error message
   * as output.
   */
  readonly check?: () => HealthReport | Promise<HealthReport>;
  /** Called if the check cannot be updated. The update is retried. */
  readonly onFailure?: (error: Error) => void;
}
/** The result of a program's own health check. Returning nothing means `passing`. */
export type HealthReport = void | Readonly<{
  /** The status that the check gets. */
  status: CheckStatus;
  /** A text for people that explains the status. */
  output?: string;
}>;

const DEFAULT_TTL = "15s";
const UPDATES_PER_TTL = 3;
const RETRY_MS = 250;
/** Removes the service of a program that was killed. */
const DEREGISTER_CRITICAL_AFTER = "10m";
const DEREGISTER_TIMEOUT_MS = 2000;

/**
 * A service instance whose TTL check this program keeps updating, from {@link Client.register}.
 *
 * @example
 *   await using registration = await client.register({ Name: "web", Port: 8080 });
 */
export class Registration implements AsyncDisposable {
  /** The ID of the instance on its agent. */
  readonly serviceId: string;
  readonly #agent: Agent;
  readonly #runtime: Runtime;
  readonly #token: Transport["token"];
  readonly #service: ServiceDefinition;
  readonly #options: RegistrationOptions;
  readonly #ttl: string;
  readonly #ended = new AbortController();
  readonly #removeExitHandler: () => void;
  /** The secret of the last registration, with which the agent updates the catalog. */
  #registeredToken = "";
  /** The current registration request. */
  #registering: Promise<void> | undefined;
  #deregistered: Promise<void> | undefined;

  private constructor(
    { runtime, token }: Transport,
    agent: Agent,
    service: ServiceDefinition,
    options: RegistrationOptions,
  ) {
    this.#runtime = runtime;
    this.#token = token;
    this.#agent = agent;
    this.#options = options;
    this.#ttl = options.ttl ?? DEFAULT_TTL;
    // Several programs on one machine can register the same name.
    this.serviceId = service.ID || [service.Name, service.Port].filter(Boolean).join("-");
    this.#service = { ...service, ID: this.serviceId };
    this.#removeExitHandler = runtime.onExit(() => this[Symbol.asyncDispose]());
  }

  /**
   * Registers the instance, and starts the updates of its check. Programs call
   * {@link Client.register} instead.
   *
   * @throws {ApiError | NoAnswerError} if the registration fails
   */
  static async start(
    transport: Transport,
    agent: Agent,
    service: ServiceDefinition,
    options: RegistrationOptions,
  ): Promise<Registration> {
    const registration = new Registration(transport, agent, service, options);
    try {
      await registration.#register();
    } catch (error) {
      registration.#removeExitHandler();
      throw error;
    }
    void registration.#updatePeriodically();
    return registration;
  }

  /** Updates the check now. */
  async report(): Promise<void> {
    const { status, output } = await this.#runCheck();
    await this.#agent.updateCheck(this.#checkId, status, output, { signal: this.#ended.signal });
  }

  /** Stops the updates and deregisters the service. Can be called repeatedly. */
  deregister(): Promise<void> {
    this.#deregistered ??= this.#deregister();
    return this.#deregistered;
  }

  async #deregister(): Promise<void> {
    this.#removeExitHandler();
    if (this.#registering !== undefined) {
      // A registration that arrives after the deregistration would register the service again.
      const timeout = pause(this.#runtime, DEREGISTER_TIMEOUT_MS, this.#ended.signal);
      await Promise.race([this.#registering, timeout]).catch(() => {});
    }
    this.#ended.abort();
    await this.#agent.deregister(this.serviceId, { timeoutMs: DEREGISTER_TIMEOUT_MS });
  }

  /**
   * Deregisters the instance at the end of an `await using` block. Ignores errors, because the TTL
   * expires if the agent is unreachable.
   */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.deregister().catch(() => {});
  }

  get #checkId(): string {
    return `${this.serviceId}:heartbeat`;
  }

  async #register(): Promise<void> {
    const { status, output } = await this.#runCheck();
    const { signal } = this.#ended;
    if (signal.aborted) return;
    const check = {
      CheckID: this.#checkId,
      Name: "Heartbeat",
      Notes: output,
      TTL: this.#ttl,
      Status: status,
      DeregisterCriticalServiceAfter: DEREGISTER_CRITICAL_AFTER,
    };
    const Checks = [...(this.#service.Checks ?? []), check];
    const token = this.#token();
    this.#registering = this.#agent.register({ ...this.#service, Checks }, { signal });
    try {
      await this.#registering;
      this.#registeredToken = token;
    } finally {
      this.#registering = undefined;
    }
  }

  async #updatePeriodically(): Promise<void> {
    const { signal } = this.#ended;
    const intervalMs = durationMs(this.#ttl) / UPDATES_PER_TTL;
    let pauseMs = intervalMs;
    while (!signal.aborted) {
      try {
        await pause(this.#runtime, pauseMs, signal, "unref");
        await this.#update();
        pauseMs = intervalMs;
      } catch (error) {
        if (signal.aborted) return;
        this.#options.onFailure?.(error as Error);
        pauseMs = Math.min(intervalMs, RETRY_MS);
      }
    }
  }

  /**
   * Registers the service again if the agent no longer has it, for example after a restart. It also
   * does so after a token rotation, because the agent would keep using the old token.
   */
  async #update(): Promise<void> {
    // This comes first, because Consul takes a minute to retry a status that the old token lost.
    if (this.#token(0) !== this.#registeredToken) await this.#register();

    try {
      await this.report();
    } catch (error) {
      if (!(error instanceof ApiError) || isTransient(error)) throw error;
      await this.#register();
    }
  }

  async #runCheck(): Promise<{ readonly status: CheckStatus; readonly output: string }> {
    try {
      return { status: "passing", output: "", ...(await this.#options.check?.()) };
    } catch (error) {
      return { status: "critical", output: error instanceof Error ? error.message : String(error) };
    }
  }
}
