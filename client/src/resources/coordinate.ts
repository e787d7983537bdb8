/** Network coordinates, which estimate the round-trip time between nodes (`/v1/coordinate`). */
import type { CoordinateUpdateRequest, DatacenterMap, NodeCoordinate } from "../endpoints.ts";
import type { Options } from "../request.ts";
import type { Transport } from "../transport.ts";

/**
 * The network coordinates of the nodes. The distance between two coordinates estimates the
 * round-trip time between their nodes.
 *
 * @example
 *   const [coordinate] = await client.coordinate.node("app-1");
 */
export class Coordinates {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Returns the coordinates of the servers of each datacenter. Needs no permission. */
  async datacenters(
    options: Options<"GET /v1/coordinate/datacenters"> = {},
  ): Promise<readonly DatacenterMap[]> {
    return (await this.#transport.call("GET /v1/coordinate/datacenters", options)).value ?? [];
  }

  /** Returns the coordinates of the nodes for which the token has `node:read`. */
  async nodes(
    options: Options<"GET /v1/coordinate/nodes"> = {},
  ): Promise<readonly NodeCoordinate[]> {
    return (await this.#transport.call("GET /v1/coordinate/nodes", options)).value ?? [];
  }

  /**
   * Returns the coordinate of a node in each network segment; an empty list if the node has none.
   * Needs `node:read`.
   */
  async node(
    name: string,
    options: Options<"GET /v1/coordinate/node/:node"> = {},
  ): Promise<readonly NodeCoordinate[]> {
    const answer = await this.#transport.call("GET /v1/coordinate/node/:node", {
      ...options,
      path: name,
    });
    return answer.status === 404 ? [] : (answer.value ?? []);
  }

  /** Sets the coordinate of a node without an agent. Needs `node:write`. */
  async update(
    coordinate: CoordinateUpdateRequest,
    options: Options<"PUT /v1/coordinate/update"> = {},
  ): Promise<void> {
    await this.#transport.call("PUT /v1/coordinate/update", { ...options, body: coordinate });
  }
}
