/** Sessions, which hold locks (`/v1/session`). `client.lock` manages a session automatically. */
import type { Session, SessionInput } from "../endpoints.ts";
import type { Options } from "../request.ts";
import type { Transport } from "../transport.ts";

/**
 * The sessions. A session holds locks, and releases them when its node fails or its time to live
 * (TTL) ends. Reads omit the sessions of nodes for which the token lacks `session:read`, and writes
 * need `session:write`.
 *
 * @example
 *   const session = await client.session.create({ TTL: "15s" });
 *   const isLocked = await client.kv.acquire("jobs/leader", "me", session);
 */
export class Sessions {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Creates a session, by default on the agent's node, and returns its ID. */
  async create(
    session: SessionInput = {},
    options: Options<"PUT /v1/session/create"> = {},
  ): Promise<string> {
    const request = { ...options, body: session };
    return (await this.#transport.call("PUT /v1/session/create", request)).value.ID;
  }

  /** Ends a session and releases its locks. */
  async destroy(
    id: string,
    options: Options<"PUT /v1/session/destroy/:session"> = {},
  ): Promise<void> {
    await this.#transport.call("PUT /v1/session/destroy/:session", { ...options, path: id });
  }

  /**
   * Restarts the time to live of a session.
   *
   * @throws {ApiError} with status 404 if the session has ended
   */
  async renew(id: string, options: Options<"PUT /v1/session/renew/:session"> = {}): Promise<void> {
    await this.#transport.call("PUT /v1/session/renew/:session", { ...options, path: id });
  }

  /** Returns the session with an ID, or undefined if it has ended. */
  async info(
    id: string,
    options: Options<"GET /v1/session/info/:session"> = {},
  ): Promise<Session | undefined> {
    const request = { ...options, path: id };
    return (await this.#transport.call("GET /v1/session/info/:session", request)).value?.[0];
  }

  /** Returns the sessions of all nodes. */
  async list(options: Options<"GET /v1/session/list"> = {}): Promise<readonly Session[]> {
    return (await this.#transport.call("GET /v1/session/list", options)).value ?? [];
  }

  /** Returns the sessions of a node. */
  async node(
    name: string,
    options: Options<"GET /v1/session/node/:node"> = {},
  ): Promise<readonly Session[]> {
    const request = { ...options, path: name };
    return (await this.#transport.call("GET /v1/session/node/:node", request)).value ?? [];
  }
}
