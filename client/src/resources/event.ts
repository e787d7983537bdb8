/** User events for all agents. Delivery is not guaranteed (`/v1/event`). */
import type { UserEvent } from "../endpoints.ts";
import type { Options } from "../request.ts";
import type { Transport } from "../transport.ts";
import type { Value } from "./kv.ts";

/**
 * User events: short messages that gossip carries to all agents, without a guarantee of delivery.
 *
 * @example
 *   await client.event.fire("deploy", "v2");
 *   const events = await client.event.list({ name: "deploy" });
 */
export class Events {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /**
   * Sends an event, and returns it with its ID. The limit of 512 bytes applies to the encoded
   * event, which includes its name, its ID and its filters. Needs `event:write`.
   */
  async fire(
    name: string,
    payload: Value = "",
    options: Options<"PUT /v1/event/fire/:name"> = {},
  ): Promise<UserEvent> {
    const request = { ...options, path: name, body: payload };
    return (await this.#transport.call("PUT /v1/event/fire/:name", request)).value;
  }

  /**
   * Returns the latest events that the agent received, oldest first. `Payload` is base64. Omits the
   * events for which the token lacks `event:read`.
   */
  async list(options: Options<"GET /v1/event/list"> = {}): Promise<readonly UserEvent[]> {
    return (await this.#transport.call("GET /v1/event/list", options)).value ?? [];
  }
}
