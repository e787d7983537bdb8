/**
 * Decides which services may connect, by the intentions of the datacenter. An intention that
 * changes to deny also closes open connections; with Consul's proxy they stay open.
 */
import { messageOf } from "../../errors/index.ts";
import { deadlineSignal, every, type Clock, type Logger } from "../../platform/index.ts";
import type { AgentApi } from "./agent-api.ts";

export interface Decision {
  readonly isAllowed: boolean;
  readonly reason: string;
}

export interface AuthorizerOptions {
  readonly api: AgentApi;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The name of the service behind the proxy. */
  readonly service: string;
}

/**
 * The interval at which decisions are repeated even without a change of the intentions, because the
 * default policy and the permissions of the token can change too.
 */
const REPEAT_MS = 30_000;
const REQUEST_TIMEOUT_MS = 10_000;
/** The maximum number of callers whose decision is cached. Each has a valid certificate. */
const CALLERS_MAX = 10_000;

interface Caller {
  decision: Promise<Decision>;
  /** The functions that close the caller's open connections. */
  readonly connections: Set<() => void>;
}

export class Authorizer implements Disposable {
  readonly #options: AuthorizerOptions;
  /** The services that have connected, by the URI in their certificates. */
  readonly #callers = new Map<string, Caller>();
  readonly #stopped = new AbortController();
  readonly #timer: Disposable;

  constructor(options: AuthorizerOptions) {
    this.#options = options;
    this.#timer = every(options.clock, REPEAT_MS, () => void this.#decideAgain());
    void this.#followIntentions();
  }

  /**
   * Decides about a new connection. Until the result is disposed of, `close` is called if the
   * decision changes. The decision is a refusal if the agent does not respond.
   */
  admit(uri: string, close: () => void): Disposable & { readonly decision: Promise<Decision> } {
    const caller = this.#callers.get(uri) ?? this.#addCaller(uri);
    const { connections, decision } = caller;
    connections.add(close);
    return {
      decision: decision.catch((error: unknown) => ({
        isAllowed: false,
        reason: messageOf(error),
      })),
      [Symbol.dispose]: () => void connections.delete(close),
    };
  }

  [Symbol.dispose](): void {
    this.#stopped.abort();
    this.#timer[Symbol.dispose]();
  }

  #addCaller(uri: string): Caller {
    if (this.#callers.size >= CALLERS_MAX) this.#deleteIdleCallers();
    const caller: Caller = { decision: this.#authorize(uri), connections: new Set() };
    this.#callers.set(uri, caller);
    // A failure is not cached, so that the next connection sends a new request.
    caller.decision.catch(() => this.#callers.delete(uri));
    return caller;
  }

  #deleteIdleCallers(): void {
    for (const [uri, { connections }] of this.#callers) {
      if (connections.size === 0) this.#callers.delete(uri);
    }
  }

  /**
   * Asks the agent whether the caller with this SPIFFE ID may connect.
   *
   * @throws {RollcallError} if the agent does not respond
   */
  async #authorize(uri: string): Promise<Decision> {
    const { api, clock, service } = this.#options;
    using deadline = deadlineSignal(clock, REQUEST_TIMEOUT_MS, {
      signal: this.#stopped.signal,
      timeoutError: () => new Error("the agent did not respond in time"),
    });
    const body = JSON.stringify({ Target: service, ClientCertURI: uri, ClientCertSerial: "" });
    const answer = await api.client.call("POST /v1/agent/connect/authorize", {
      body,
      signal: deadline.signal,
    });
    return { isAllowed: answer.Authorized, reason: answer.Reason };
  }

  async #followIntentions(): Promise<void> {
    const { api, service, logger } = this.#options;
    const query = { by: "destination", name: service };
    const { signal } = this.#stopped;
    try {
      const changes = api.follow(signal, "GET /v1/connect/intentions/match", { query });
      for await (const _change of changes) await this.#decideAgain();
    } catch (error) {
      if (signal.aborted) return;
      const text = messageOf(error);
      logger.error("Intention changes will take up to 30 s to apply", { error: text });
    }
  }

  async #decideAgain(): Promise<void> {
    this.#deleteIdleCallers();
    await Promise.all([...this.#callers].map(([uri, caller]) => this.#decideAbout(uri, caller)));
  }

  /**
   * Closes connections that are no longer allowed. The last decision stays in use while the agent
   * does not respond.
   */
  async #decideAbout(uri: string, caller: Caller): Promise<void> {
    const decision = await this.#authorize(uri).catch(() => undefined);
    if (decision === undefined) return;
    caller.decision = Promise.resolve(decision);
    const { connections } = caller;
    if (decision.isAllowed || connections.size === 0) return;
    const { reason } = decision;
    this.#options.logger.info("Closing connections that are no longer allowed", {
      uri,
      connections: connections.size,
      reason,
    });
    for (const close of connections) close();
  }
}
