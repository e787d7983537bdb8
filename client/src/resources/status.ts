/** The Raft leader and its peers (`/v1/status`). */
import type { Options } from "../request.ts";
import type { Transport } from "../transport.ts";

/**
 * The addresses of the leader and of the other servers. These reads need no permission.
 *
 * @example
 *   const hasLeader = (await client.status.leader()) !== undefined;
 */
export class RaftStatus {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Returns the leader's RPC address as `host:port`, or undefined if there is no leader. */
  async leader(options: Options<"GET /v1/status/leader"> = {}): Promise<string | undefined> {
    return (await this.#transport.call("GET /v1/status/leader", options)).value || undefined;
  }

  /** Returns the RPC addresses of all servers as `host:port`. */
  async peers(options: Options<"GET /v1/status/peers"> = {}): Promise<readonly string[]> {
    return (await this.#transport.call("GET /v1/status/peers", options)).value ?? [];
  }
}
