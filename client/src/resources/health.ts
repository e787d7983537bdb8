/** Services and nodes with their health checks (`/v1/health`). */
import type { CheckServiceNode, ExplainedInstances, HealthCheck } from "../endpoints.ts";
import type { Options } from "../request.ts";
import type { Transport } from "../transport.ts";
import { watch, type Watch, type WatchOptions } from "../watch.ts";

/** The options of a lookup of instances, such as `passing`, `tag` and `dc`. */
export type InstanceOptions = Omit<Options<"GET /v1/health/service/:service">, "explain">;

/**
 * The services and nodes of a datacenter, with the results of their checks. A read omits the nodes
 * for which the token lacks `node:read`, and the services for which it lacks `service:read`. An
 * unknown name yields an empty list.
 *
 * @example
 *   const instances = await client.health.service("web", { passing: true });
 *   const ports = instances.map(({ Service }) => Service.Port);
 */
export class Health {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /**
   * Returns the instances of a service; with `passing: true`, only those with all checks passing.
   */
  async service(name: string, options: InstanceOptions = {}): Promise<readonly CheckServiceNode[]> {
    const request = { ...options, path: name };
    const { value } = await this.#transport.call("GET /v1/health/service/:service", request);
    return instancesOf(value as readonly CheckServiceNode[] | null);
  }

  /**
   * Watches the instances of a service. Continues after restarts of the agent and leader elections;
   * `staleMs` is the maximum age of the last result.
   *
   *     for await (const instances of client.health.watch("web", { passing: true }))
   *       use(instances);
   */
  watch(
    name: string,
    options: InstanceOptions & WatchOptions = {},
  ): Watch<readonly CheckServiceNode[]> {
    return watch(
      this.#transport,
      "GET /v1/health/service/:service",
      { ...options, path: name },
      (value) => instancesOf(value as readonly CheckServiceNode[] | null),
    );
  }

  /**
   * Returns the instances of a service, and why others are excluded. Consul does not support this.
   */
  async explain(name: string, options: InstanceOptions = {}): Promise<ExplainedInstances> {
    const request = { ...options, path: name, explain: "1" };
    const { value } = await this.#transport.call("GET /v1/health/service/:service", request);
    return value as ExplainedInstances;
  }

  /** Returns the checks of all instances of a service. */
  async checks(
    service: string,
    options: Options<"GET /v1/health/checks/:service"> = {},
  ): Promise<readonly HealthCheck[]> {
    const request = { ...options, path: service };
    return (await this.#transport.call("GET /v1/health/checks/:service", request)).value ?? [];
  }

  /** Returns the checks of a node and its services. */
  async node(
    name: string,
    options: Options<"GET /v1/health/node/:node"> = {},
  ): Promise<readonly HealthCheck[]> {
    const request = { ...options, path: name };
    return (await this.#transport.call("GET /v1/health/node/:node", request)).value ?? [];
  }

  /** Returns all checks with the given status. */
  async state(
    state: "any" | "passing" | "warning" | "critical",
    options: Options<"GET /v1/health/state/:state"> = {},
  ): Promise<readonly HealthCheck[]> {
    const request = { ...options, path: state };
    return (await this.#transport.call("GET /v1/health/state/:state", request)).value ?? [];
  }
}

const instancesOf = (value: readonly CheckServiceNode[] | null): readonly CheckServiceNode[] =>
  value ?? [];
