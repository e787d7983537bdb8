/**
 * Cluster peering: connections to other clusters, which share the services that they export
 * (`/v1/peering`).
 */
import type {
  Peering,
  PeeringEstablishRequest,
  PeeringGenerateTokenRequest,
  ResolvedExportedService,
} from "../endpoints.ts";
import { unlessMissing } from "../errors.ts";
import type { Options } from "../request.ts";
import type { Transport } from "../transport.ts";

/**
 * The connections to other clusters, over which each cluster shares the services that it exports.
 * Reads need `peering:read`, and writes need `peering:write`.
 *
 * @example
 *   const PeeringToken = await east.peering.generateToken({ PeerName: "west" });
 *   await west.peering.establish({ PeerName: "east", PeeringToken });
 */
export class Peerings {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Returns all peerings, with their states. */
  async list(options: Options<"GET /v1/peerings"> = {}): Promise<readonly Peering[]> {
    return (await this.#transport.call("GET /v1/peerings", options)).value ?? [];
  }

  /** Returns the peering with a name, or undefined if there is none. */
  async get(
    name: string,
    options: Options<"GET /v1/peering/:name"> = {},
  ): Promise<Peering | undefined> {
    const request = { ...options, path: name };
    return (await unlessMissing(this.#transport.call("GET /v1/peering/:name", request)))?.value;
  }

  /** Returns the token that the other cluster passes to `establish`. It contains a secret. */
  async generateToken(
    body: PeeringGenerateTokenRequest,
    options: Options<"POST /v1/peering/token"> = {},
  ): Promise<string> {
    const { value } = await this.#transport.call("POST /v1/peering/token", { ...options, body });
    return value.PeeringToken;
  }

  /** Connects this cluster to the cluster that has generated the token. */
  async establish(
    body: PeeringEstablishRequest,
    options: Options<"POST /v1/peering/establish"> = {},
  ): Promise<void> {
    await this.#transport.call("POST /v1/peering/establish", { ...options, body });
  }

  /** Ends a peering. The servers then delete what they have imported from the peer. */
  async delete(name: string, options: Options<"DELETE /v1/peering/:name"> = {}): Promise<void> {
    await this.#transport.call("DELETE /v1/peering/:name", { ...options, path: name });
  }

  /** Returns the services that this cluster exports, with their peers. Needs `mesh:read`. */
  async exportedServices(
    options: Options<"GET /v1/exported-services"> = {},
  ): Promise<readonly ResolvedExportedService[]> {
    return (await this.#transport.call("GET /v1/exported-services", options)).value ?? [];
  }
}
