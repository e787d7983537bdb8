/**
 * The nodes and tokens that use a service, a key or a token (`/v1/usage`). Consul records no usage.
 */
import type { UsageReport } from "../endpoints.ts";
import type { Options } from "../request.ts";
import type { Transport } from "../transport.ts";

/** `since` is the length of the period, such as `7d`. Default: `30d`. */
type UsageOptions = Options<"GET /v1/usage/graph">;

/**
 * The record of which nodes and tokens use a service, a key or a token. A report on a service needs
 * `service:read`, and a report on a token or a policy needs `acl:read`. A report on a key needs
 * `key:read` for all keys with the same first two segments, such as `app/config/`. Consul records
 * no usage.
 *
 * @example
 *   const { Uses } = await client.usage.service("web", { since: "7d" });
 */
export class UsageReports {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Returns the lookups of a service in `Uses`, and its verdict. */
  async service(name: string, options: UsageOptions = {}): Promise<UsageReport> {
    return (await this.#transport.call("GET /v1/usage/service/:name", { ...options, path: name }))
      .value;
  }

  /** Returns the reads and writes of the keys with a prefix in `Uses`, and one verdict for them. */
  async key(prefix: string, options: UsageOptions = {}): Promise<UsageReport> {
    const request = { ...options, path: prefix };
    return (await this.#transport.call("GET /v1/usage/key/:name", request)).value;
  }

  /** Returns the uses of the token with an accessor ID in `Uses`, and its verdict. */
  async token(id: string, options: UsageOptions = {}): Promise<UsageReport> {
    return (await this.#transport.call("GET /v1/usage/token/:id", { ...options, path: id })).value;
  }

  /**
   * Returns the uses of all tokens that have the policy with an ID in `Uses`, and one verdict for
   * them.
   */
  async policy(id: string, options: UsageOptions = {}): Promise<UsageReport> {
    return (await this.#transport.call("GET /v1/usage/policy/:id", { ...options, path: id })).value;
  }

  /** Returns the last use of each token, service and key prefix in `Verdicts`. */
  async list(options: Options<"GET /v1/usage/list"> = {}): Promise<UsageReport> {
    return (await this.#transport.call("GET /v1/usage/list", options)).value;
  }

  /** Returns which services and nodes look up which services, in `Edges`. */
  async graph(options: UsageOptions = {}): Promise<UsageReport> {
    return (await this.#transport.call("GET /v1/usage/graph", options)).value;
  }
}
