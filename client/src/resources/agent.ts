/** The agent, its local services and checks, and the members that it knows (`/v1/agent`). */
import { durationMs } from "../duration.ts";
import type {
  AgentService,
  AgentServiceChecksInfo,
  CheckDefinition,
  HealthCheck,
  Member,
  MetricsSummary,
  ServiceDefinition,
  Top,
} from "../endpoints.ts";
import type { CallOptions, Options } from "../request.ts";
import { isBodyTimeout, type Transport } from "../transport.ts";

/** The result of a health check. */
export type CheckStatus = "passing" | "warning" | "critical";
/**
 * A gossip pool: the agents of one datacenter (`lan`), or the servers of all datacenters (`wan`).
 */
export type Pool = "lan" | "wan";

/**
 * The agent that the client calls, with the services and checks that are registered on it. The
 * permissions `agent` and `node` refer to the name of this agent's node.
 *
 * @example
 *   await client.agent.register({ Name: "web", Port: 8080, Check: { TTL: "30s" } });
 *   await client.agent.updateCheck("service:web", "passing");
 */
export class Agent {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Returns the agent's configuration, member record and statistics. Needs `agent:read`. */
  async self(options: CallOptions = {}): Promise<Readonly<Record<string, unknown>>> {
    return { ...(await this.#transport.call("GET /v1/agent/self", options)).value };
  }

  /**
   * Returns the members of a gossip pool, including the failed ones. Omits the members for which
   * the token lacks `node:read`.
   */
  async members(pool: Pool = "lan", options: CallOptions = {}): Promise<readonly Member[]> {
    const wan = pool === "wan" ? { wan: "1" } : {};
    return (
      (await this.#transport.call("GET /v1/agent/members", { ...options, ...wan })).value ?? []
    );
  }

  /**
   * Makes the agent join the gossip pool of the agent at `host` or `host:port`. Needs
   * `agent:write`.
   *
   * @throws {ApiError} if the other agent cannot be reached
   */
  async join(address: string, pool: Pool = "lan", options: CallOptions = {}): Promise<void> {
    const wan = pool === "wan" ? { wan: "1" } : {};
    await this.#transport.call("PUT /v1/agent/join/:address", {
      ...options,
      ...wan,
      path: address,
    });
  }

  /** Forces a failed member into the `left` state. Needs `operator:write`. */
  async forceLeave(
    node: string,
    options: Options<"PUT /v1/agent/force-leave/:node"> = {},
  ): Promise<void> {
    await this.#transport.call("PUT /v1/agent/force-leave/:node", { ...options, path: node });
  }

  /** Makes the agent leave the cluster and shut down. Needs `agent:write`. */
  async leave(options: CallOptions = {}): Promise<void> {
    await this.#transport.call("PUT /v1/agent/leave", options);
  }

  /**
   * Records which callers cause the most HTTP and DNS load on this agent, for `duration` (default:
   * 5s). Rollcall only. Needs `agent:read`.
   */
  async top(options: Options<"GET /v1/agent/top"> = {}): Promise<Top> {
    const { duration = "5s", timeoutMs = this.#transport.timeoutMs } = options;
    const request = { ...options, timeoutMs: timeoutMs + durationMs(duration) };
    return (await this.#transport.call("GET /v1/agent/top", request)).value;
  }

  /** Reloads the agent's configuration. Needs `agent:write`. */
  async reload(options: CallOptions = {}): Promise<void> {
    await this.#transport.call("PUT /v1/agent/reload", options);
  }

  /**
   * Returns the service instances of this agent by their IDs. Omits those for which the token lacks
   * `service:read`.
   */
  async services(
    options: Options<"GET /v1/agent/services"> = {},
  ): Promise<Readonly<Record<string, AgentService>>> {
    return (await this.#transport.call("GET /v1/agent/services", options)).value ?? {};
  }

  /**
   * Returns a service instance of this agent, or undefined for an unknown ID. Needs `service:read`.
   */
  async service(id: string, options: CallOptions = {}): Promise<AgentService | undefined> {
    const answer = await this.#transport.call("GET /v1/agent/service/:service", {
      ...options,
      path: id,
    });
    return answer.status === 404 ? undefined : answer.value;
  }

  /**
   * Registers a service instance with its checks, or replaces the instance with the same ID. The
   * instance remains until it is deregistered, which {@link Client.register} does automatically.
   * Needs `service:write`.
   */
  async register(
    service: ServiceDefinition,
    options: Options<"PUT /v1/agent/service/register"> = {},
  ): Promise<void> {
    await this.#transport.call("PUT /v1/agent/service/register", { ...options, body: service });
  }

  /**
   * Removes a service instance and its checks. Needs `service:write`.
   *
   * @throws {ApiError} if the agent has no instance with this ID
   */
  async deregister(serviceId: string, options: CallOptions = {}): Promise<void> {
    await this.#transport.call("PUT /v1/agent/service/deregister/:service", {
      ...options,
      path: serviceId,
    });
  }

  /** Returns the checks of this agent that the token may read, by their IDs. */
  async checks(
    options: Options<"GET /v1/agent/checks"> = {},
  ): Promise<Readonly<Record<string, HealthCheck>>> {
    return (await this.#transport.call("GET /v1/agent/checks", options)).value ?? {};
  }

  /**
   * Registers a check of the node or of one of its service instances. Needs `node:write` or
   * `service:write`, respectively.
   */
  async registerCheck(check: CheckDefinition, options: CallOptions = {}): Promise<void> {
    await this.#transport.call("PUT /v1/agent/check/register", { ...options, body: check });
  }

  /**
   * Removes a check. Needs the same permission as its registration.
   *
   * @throws {ApiError} if the agent has no check with this ID
   */
  async deregisterCheck(checkId: string, options: CallOptions = {}): Promise<void> {
    await this.#transport.call("PUT /v1/agent/check/deregister/:check", {
      ...options,
      path: checkId,
    });
  }

  /**
   * Sets the status of a TTL check, and restarts its time to live. Needs the same permission as the
   * registration of the check.
   *
   * @throws {ApiError} if the agent has no TTL check with this ID
   */
  async updateCheck(
    checkId: string,
    status: CheckStatus,
    output = "",
    options: CallOptions = {},
  ): Promise<void> {
    await this.#transport.call("PUT /v1/agent/check/update/:check", {
      ...options,
      path: checkId,
      body: { Status: status, Output: output },
    });
  }

  /**
   * Enables the maintenance mode of the node, or with `serviceId` that of one instance. Lookups
   * then treat the node or the instance as critical. Needs `node:write` or `service:write`,
   * respectively.
   */
  async beginMaintenance(
    reason: string,
    { serviceId, ...options }: CallOptions & { readonly serviceId?: string } = {},
  ): Promise<void> {
    await this.#maintenance(serviceId, { ...options, enable: "true", reason });
  }

  /**
   * Ends the maintenance mode that {@link beginMaintenance} has enabled, and needs the same
   * permission.
   */
  async endMaintenance({
    serviceId,
    ...options
  }: CallOptions & { readonly serviceId?: string } = {}): Promise<void> {
    await this.#maintenance(serviceId, { ...options, enable: "false" });
  }

  async #maintenance(
    serviceId: string | undefined,
    options: Options<"PUT /v1/agent/maintenance">,
  ): Promise<void> {
    if (serviceId === undefined) await this.#transport.call("PUT /v1/agent/maintenance", options);
    else {
      const request = { ...options, path: serviceId };
      await this.#transport.call("PUT /v1/agent/service/maintenance/:service", request);
    }
  }

  /**
   * Returns the status of this agent's instances of a service; an empty list if it has none. Needs
   * `service:read`.
   */
  async serviceHealth(
    name: string,
    options: CallOptions = {},
  ): Promise<readonly AgentServiceChecksInfo[]> {
    const answer = await this.#transport.call("GET /v1/agent/health/service/name/:service", {
      ...options,
      path: name,
    });
    return answer.status === 404 ? [] : (answer.value ?? []);
  }

  /** Returns the agent's metrics of the last interval. Needs `agent:read`. */
  async metrics(options: CallOptions = {}): Promise<MetricsSummary> {
    return (await this.#transport.call("GET /v1/agent/metrics", options)).value;
  }

  /**
   * Returns facts about the processors, memory and disk of the agent's machine. Needs
   * `operator:read`.
   */
  async host(options: CallOptions = {}): Promise<Readonly<Record<string, unknown>>> {
    return (await this.#transport.call("GET /v1/agent/host", options)).value ?? {};
  }

  /**
   * Yields the new lines of the agent's log, until the `signal` is aborted. Needs `agent:read`.
   */
  async *monitor(options: Options<"GET /v1/agent/monitor"> = {}): AsyncGenerator<string, void> {
    for (;;) {
      const stream = await this.#transport.stream("GET /v1/agent/monitor", options);
      try {
        return yield* readLines(stream, options.signal);
      } catch (error) {
        // The agent did not log anything for a while.
        if (!isBodyTimeout(error)) throw error;
      }
    }
  }
}

async function* readLines(
  stream: ReadableStream<Uint8Array>,
  signal?: AbortSignal,
): AsyncGenerator<string, void> {
  const reader = stream.getReader();
  const abort = (): void => void reader.cancel(signal?.reason).catch(() => {});
  signal?.addEventListener("abort", abort, { once: true });
  const decoder = new TextDecoder();
  let rest = "";
  try {
    for (;;) {
      const { done, value } = await reader.read();
      signal?.throwIfAborted();
      if (done) break;
      const lines = (rest + decoder.decode(value, { stream: true })).split("\n");
      rest = lines.pop() ?? "";
      yield* lines;
    }
    if (rest !== "") yield rest;
  } finally {
    signal?.removeEventListener("abort", abort);
    await reader.cancel().catch(() => {});
  }
}
