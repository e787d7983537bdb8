/**
 * Intentions: which service may connect to which (`/v1/connect/intentions`). Reads and writes by
 * name need Consul 1.9 or Rollcall.
 */
import type { Intention, IntentionInput } from "../endpoints.ts";
import { unlessMissing } from "../errors.ts";
import type { Options } from "../request.ts";
import type { Transport } from "../transport.ts";

type PairOptions<M extends "GET" | "PUT" | "DELETE"> = Omit<
  Options<`${M} /v1/connect/intentions/exact`>,
  "source" | "destination"
>;

/**
 * The intentions of the service mesh. Each allows or denies the connections from a source service
 * to a destination service.
 *
 * @example
 *   await client.intention.set("web", "db", { Action: "allow" });
 *   const isAllowed = await client.intention.check("web", "db");
 */
export class Intentions {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /**
   * Returns the intentions in the order of their precedence, with the highest first. Omits an
   * intention unless the token has `intention:read` for its source or its destination.
   */
  async list(options: Options<"GET /v1/connect/intentions"> = {}): Promise<readonly Intention[]> {
    return (await this.#transport.call("GET /v1/connect/intentions", options)).value ?? [];
  }

  /**
   * Returns the intention with exactly these names, which can be `*`; undefined if there is none.
   * Needs `intention:read` for the source or the destination.
   */
  async get(
    source: string,
    destination: string,
    options: PairOptions<"GET"> = {},
  ): Promise<Intention | undefined> {
    const request = { ...options, source, destination };
    return (await unlessMissing(this.#transport.call("GET /v1/connect/intentions/exact", request)))
      ?.value;
  }

  /**
   * Creates or replaces an intention. It has an `Action`, or `Permissions` for HTTP requests. Needs
   * `intention:write` for the destination.
   */
  async set(
    source: string,
    destination: string,
    body: Pick<IntentionInput, "Action" | "Permissions" | "Description">,
    options: PairOptions<"PUT"> = {},
  ): Promise<void> {
    const request = { ...options, source, destination, body };
    await this.#transport.call("PUT /v1/connect/intentions/exact", request);
  }

  /**
   * Deletes the intention with exactly these names. Needs `intention:write` for the destination.
   */
  async delete(
    source: string,
    destination: string,
    options: PairOptions<"DELETE"> = {},
  ): Promise<void> {
    const request = { ...options, source, destination };
    await this.#transport.call("DELETE /v1/connect/intentions/exact", request);
  }

  /**
   * Returns whether the source may connect to the destination. It is false also if the intention
   * has `Permissions`, which decide about each HTTP request. Needs `service:read` for the
   * destination.
   */
  async check(
    source: string,
    destination: string,
    options: PairOptions<"GET"> = {},
  ): Promise<boolean> {
    const request = { ...options, source, destination };
    return (await this.#transport.call("GET /v1/connect/intentions/check", request)).value.Allowed;
  }
}
