/** All nodes and services of a datacenter, independent of their health (`/v1/catalog`). */
import type {
  DeregisterRequest,
  Node,
  NodeServiceList,
  RegisterRequest,
  ServiceNode,
} from "../endpoints.ts";
import type { CallOptions, Options } from "../request.ts";
import type { Transport } from "../transport.ts";
import { watch, type Watch, type WatchOptions } from "../watch.ts";

/** The tags of all instances of each service, by the name of the service. */
export type ServiceTags = Readonly<Record<string, readonly string[]>>;

/**
 * The nodes and services of a datacenter, regardless of their health. A read omits the nodes for
 * which the token lacks `node:read`, and the services for which it lacks `service:read`.
 *
 * @example
 *   const services = await client.catalog.services();
 *   const instances = await client.catalog.service("web", { dc: "dc2" });
 */
export class Catalog {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Returns the names of all datacenters, with the nearest first. Needs no permission. */
  async datacenters(options: CallOptions = {}): Promise<readonly string[]> {
    return (await this.#transport.call("GET /v1/catalog/datacenters", options)).value ?? [];
  }

  /** Returns the nodes for which the token has `node:read`. */
  async nodes(options: Options<"GET /v1/catalog/nodes"> = {}): Promise<readonly Node[]> {
    return (await this.#transport.call("GET /v1/catalog/nodes", options)).value ?? [];
  }

  /** Returns the names and tags of the services for which the token has `service:read`. */
  async services(options: Options<"GET /v1/catalog/services"> = {}): Promise<ServiceTags> {
    return tagsOf((await this.#transport.call("GET /v1/catalog/services", options)).value);
  }

  /** Watches the names and tags of all services. */
  watchServices(
    options: Options<"GET /v1/catalog/services"> & WatchOptions = {},
  ): Watch<ServiceTags> {
    return watch(this.#transport, "GET /v1/catalog/services", options, tagsOf);
  }

  /**
   * Returns the instances of a service, including the failing ones; an empty list for an unknown
   * service. To find an instance to call, use {@link Health.service}.
   */
  async service(
    name: string,
    options: Options<"GET /v1/catalog/service/:service"> = {},
  ): Promise<readonly ServiceNode[]> {
    const request = { ...options, path: name };
    return (await this.#transport.call("GET /v1/catalog/service/:service", request)).value ?? [];
  }

  /**
   * Returns a node with its services, or undefined if the node is unknown or hidden from the token.
   */
  async node(
    name: string,
    options: Options<"GET /v1/catalog/node-services/:node"> = {},
  ): Promise<NodeServiceList | undefined> {
    const request = { ...options, path: name };
    const { value } = await this.#transport.call("GET /v1/catalog/node-services/:node", request);
    return value?.Node ? value : undefined;
  }

  /**
   * Registers a node without an agent, and its services. For services of an agent, use
   * `client.agent.register`. Needs `node:write` to create or change the node, and `service:write`
   * for its service.
   */
  async register(registration: RegisterRequest, options: CallOptions = {}): Promise<void> {
    const body = this.#withDatacenter(registration);
    await this.#transport.call("PUT /v1/catalog/register", { ...options, body });
  }

  /**
   * Removes a node with all of its services, or one of its services or checks. An agent that runs
   * on the node registers them again. Needs `node:write`, or `service:write` for a service.
   */
  async deregister(registration: DeregisterRequest, options: CallOptions = {}): Promise<void> {
    const body = this.#withDatacenter(registration);
    await this.#transport.call("PUT /v1/catalog/deregister", { ...options, body });
  }

  /** The catalog's writes ignore `?dc`, and would change the agent's own datacenter. */
  #withDatacenter<T extends { readonly Datacenter?: string }>(body: T): T {
    const Datacenter = body.Datacenter || this.#transport.datacenter;
    return Datacenter ? { ...body, Datacenter } : body;
  }
}

function tagsOf(value: Readonly<Record<string, readonly string[] | null>> | null): ServiceTags {
  return Object.fromEntries(Object.entries(value ?? {}).map(([name, tags]) => [name, tags ?? []]));
}
