/**
 * Requests the facts of `rollcall status` from the HTTP API of this agent, so that they pass the
 * same checks of the token as the requests of the command.
 */
import type { Duplex } from "node:stream";
import type { FactRequest, FactResponse } from "../../status/index.ts";
import { roundTrip } from "../../http-client/index.ts";
import type { Clock } from "../../platform/index.ts";

const CATALOG_TARGET = "/v1/internal/ui/summary";
/** An unchanged catalog is read again after this time, because the token may have changed. */
const CATALOG_MAX_AGE_MS = 60_000;

export interface OwnApiOptions {
  readonly clock: Clock;
  /** Opens a connection to the agent's HTTP API. */
  readonly connect: () => Duplex;
  readonly token: string;
  /** Returns the index of the catalog on this server; undefined if it may be outdated. */
  readonly catalogIndex: () => number | undefined;
}

export class OwnApi {
  readonly #options: OwnApiOptions;
  #catalog: Readonly<{ index: number; atMs: number; response: FactResponse }> | undefined;

  constructor(options: OwnApiOptions) {
    this.#options = options;
  }

  /**
   * Sends a GET request. The summary of the catalog is only requested after a change, because a
   * leader that runs Consul sends all records of the catalog for it.
   *
   * @throws {Error} if there is no complete response
   */
  async get({ path, query, signal }: FactRequest): Promise<FactResponse> {
    const search = query.map((pair) => pair.map(encodeURIComponent).join("=")).join("&");
    const target = search === "" ? path : `${path}?${search}`;
    const index = target === CATALOG_TARGET ? this.#options.catalogIndex() : undefined;
    if (index === undefined) return await this.#send(target, signal);

    const atMs = this.#options.clock.now();
    const last = this.#catalog;
    if (last?.index === index && atMs - last.atMs < CATALOG_MAX_AGE_MS) return last.response;
    const response = await this.#send(target, signal);
    this.#catalog = response.status === 200 ? { index, atMs, response } : undefined;
    return response;
  }

  async #send(target: string, signal: AbortSignal): Promise<FactResponse> {
    const { connect, token } = this.#options;
    const headers = {
      host: "localhost",
      "x-rollcall-visit": "true",
      ...(token !== "" && { "x-consul-token": token }),
    };
    // The response needs no size limit here, because the agent limits its own responses.
    const chunks: Uint8Array[] = [];
    const onData = (bytes: Uint8Array): void => void chunks.push(bytes);
    const response = await roundTrip(
      connect(),
      { method: "GET", target, headers, body: "" },
      { signal, bodyMaxBytes: 0, followsRedirects: false, onData },
    );
    if (response.bodyProblem !== undefined) throw new Error(response.bodyProblem);
    return {
      status: response.statusCode,
      body: Buffer.concat(chunks).toString(),
      headers: { get: (name) => response.headers[name]?.toString() },
    };
  }
}
