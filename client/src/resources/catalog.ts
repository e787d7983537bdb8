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

/** Tags by service name. */
export type ServiceTags = Readonly<Record<string, readonly string[]>>;

export class Catalog {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Sorted by round-trip time. */
  async datacenters(options: CallOptions = {}): Promise<readonly string[]> {
    return (await this.#transport.call("GET /v1/catalog/datacenters", options)).value ?? [];
  }

  async nodes(options: Options<"GET /v1/catalog/nodes"> = {}): Promise<readonly Node[]> {
    return (await this.#transport.call("GET /v1/catalog/nodes", options)).value ?? [];
  }

  async services(options: Options<"GET /v1/catalog/services"> = {}): Promise<ServiceTags> {
    return tagsOf((await this.#transport.call("GET /v1/catalog/services", options)).value);
  }

  /** Watches the names and tags of all services. */
  watchServices(
    options: Options<"GET /v1/catalog/services"> & WatchOptions = {},
  ): Watch<ServiceTags> {
    return watch(this.#transport, "GET /v1/catalog/services", options, tagsOf);
  }

  async service(
    name: string,
    options: Options<"GET /v1/catalog/service/:service"> = {},
  ): Promise<readonly ServiceNode[]> {
    const request = { ...options, path: name };
    return (await this.#transport.call("GET /v1/catalog/service/:service", request)).value ?? [];
  }

  /** Returns undefined for an unknown node. */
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
   * `client.agent.register`.
   */
  async register(registration: RegisterRequest, options: CallOptions = {}): Promise<void> {
    await this.#transport.call("PUT /v1/catalog/register", { ...options, body: registration });
  }

  async deregister(registration: DeregisterRequest, options: CallOptions = {}): Promise<void> {
    await this.#transport.call("PUT /v1/catalog/deregister", { ...options, body: registration });
  }
}

function tagsOf(value: Readonly<Record<string, readonly string[] | null>> | null): ServiceTags {
  return Object.fromEntries(Object.entries(value ?? {}).map(([name, tags]) => [name, tags ?? []]));
}
