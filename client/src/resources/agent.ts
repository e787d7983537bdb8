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

export type CheckStatus = "passing" | "warning" | "critical";
export type Pool = "lan" | "wan";

export class Agent {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Returns the agent's configuration, member record and statistics. */
  async self(options: CallOptions = {}): Promise<Readonly<Record<string, unknown>>> {
    return (await this.#transport.call("GET /v1/agent/self", options)).value ?? {};
  }

  async members(pool: Pool = "lan", options: CallOptions = {}): Promise<readonly Member[]> {
    const wan = pool === "wan" ? { wan: "1" } : {};
    return (
      (await this.#transport.call("GET /v1/agent/members", { ...options, ...wan })).value ?? []
    );
  }

  async join(address: string, pool: Pool = "lan", options: CallOptions = {}): Promise<void> {
    const wan = pool === "wan" ? { wan: "1" } : {};
    await this.#transport.call("PUT /v1/agent/join/:address", {
      ...options,
      ...wan,
      path: address,
    });
  }

  /** Forces a failed member into the `left` state. */
  async forceLeave(
    node: string,
    options: Options<"PUT /v1/agent/force-leave/:node"> = {},
  ): Promise<void> {
    await this.#transport.call("PUT /v1/agent/force-leave/:node", { ...options, path: node });
  }

  /** Makes the agent leave the cluster and shut down. */
  async leave(options: CallOptions = {}): Promise<void> {
    await this.#transport.call("PUT /v1/agent/leave", options);
  }

  /**
   * Records which callers cause the most HTTP and DNS load on this agent, for `duration` (default:
   * 5s). Rollcall only.
   */
  async top(options: Options<"GET /v1/agent/top"> = {}): Promise<Top> {
    const { duration = "5s", timeoutMs = this.#transport.timeoutMs } = options;
    const request = { ...options, timeoutMs: timeoutMs + durationMs(duration) };
    return (await this.#transport.call("GET /v1/agent/top", request)).value;
  }

  /** Reloads the agent's configuration. */
  async reload(options: CallOptions = {}): Promise<void> {
    await this.#transport.call("PUT /v1/agent/reload", options);
  }

  /** Returns the local services by ID. */
  async services(
    options: Options<"GET /v1/agent/services"> = {},
  ): Promise<Readonly<Record<string, AgentService>>> {
    return (await this.#transport.call("GET /v1/agent/services", options)).value ?? {};
  }

  async service(id: string, options: CallOptions = {}): Promise<AgentService | undefined> {
    const answer = await this.#transport.call("GET /v1/agent/service/:service", {
      ...options,
      path: id,
    });
    return answer.status === 404 ? undefined : answer.value;
  }

  /** The service remains until it is deregistered. `client.register` does that automatically. */
  async register(
    service: ServiceDefinition,
    options: Options<"PUT /v1/agent/service/register"> = {},
  ): Promise<void> {
    await this.#transport.call("PUT /v1/agent/service/register", { ...options, body: service });
  }

  async deregister(serviceId: string, options: CallOptions = {}): Promise<void> {
    await this.#transport.call("PUT /v1/agent/service/deregister/:service", {
      ...options,
      path: serviceId,
    });
  }

  /** Returns the local checks by `CheckID`. */
  async checks(
    options: Options<"GET /v1/agent/checks"> = {},
  ): Promise<Readonly<Record<string, HealthCheck>>> {
    return (await this.#transport.call("GET /v1/agent/checks", options)).value ?? {};
  }

  async registerCheck(check: CheckDefinition, options: CallOptions = {}): Promise<void> {
    await this.#transport.call("PUT /v1/agent/check/register", { ...options, body: check });
  }

  async deregisterCheck(checkId: string, options: CallOptions = {}): Promise<void> {
    await this.#transport.call("PUT /v1/agent/check/deregister/:check", {
      ...options,
      path: checkId,
    });
  }

  /** Updates a TTL check. */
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

  /** Enables maintenance mode for the node, or for one of its services. */
  async beginMaintenance(
    reason: string,
    { serviceId, ...options }: CallOptions & { readonly serviceId?: string } = {},
  ): Promise<void> {
    await this.#maintenance(serviceId, { ...options, enable: "true", reason });
  }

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

  /** Returns the status of the local instances of a service. */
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

  async metrics(options: CallOptions = {}): Promise<MetricsSummary> {
    return (await this.#transport.call("GET /v1/agent/metrics", options)).value;
  }

  /** Returns information about the agent's host. */
  async host(options: CallOptions = {}): Promise<Readonly<Record<string, unknown>>> {
    return (await this.#transport.call("GET /v1/agent/host", options)).value ?? {};
  }

  /** Yields new lines of the agent's log. */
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
