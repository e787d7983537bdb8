/** Sessions, which hold locks (`/v1/session`). `client.lock` manages a session automatically. */
import type { Session, SessionInput } from "../endpoints.ts";
import type { Options } from "../request.ts";
import type { Transport } from "../transport.ts";

export class Sessions {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** @returns the ID of the session */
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
   * Restarts the TTL.
   *
   * @throws {ApiError} with status 404 if the session has ended
   */
  async renew(id: string, options: Options<"PUT /v1/session/renew/:session"> = {}): Promise<void> {
    await this.#transport.call("PUT /v1/session/renew/:session", { ...options, path: id });
  }

  /** Returns undefined if the session has ended. */
  async info(
    id: string,
    options: Options<"GET /v1/session/info/:session"> = {},
  ): Promise<Session | undefined> {
    const request = { ...options, path: id };
    return (await this.#transport.call("GET /v1/session/info/:session", request)).value?.[0];
  }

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
