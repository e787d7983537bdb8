/** Snapshots of the servers' state (`/v1/snapshot`). */
import type { Options } from "../request.ts";
import type { Transport } from "../transport.ts";

/**
 * Snapshots of the whole state of a datacenter's servers. A snapshot contains all secrets, so both
 * methods need a token with `acl:write`.
 *
 * @example
 *   await writeFile("backup.snap", await client.snapshot.save());
 */
export class Snapshots {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Takes a snapshot, and returns its archive as a stream. */
  save(options: Options<"GET /v1/snapshot"> = {}): Promise<ReadableStream<Uint8Array>> {
    return this.#transport.stream("GET /v1/snapshot", options);
  }

  /**
   * Replaces the state of the servers with that of an archive. To send a stream, browsers need
   * HTTP/2.
   *
   * @throws {ApiError} if the archive is damaged
   */
  async restore(
    archive: Uint8Array | ReadableStream<Uint8Array>,
    options: Options<"PUT /v1/snapshot"> = {},
  ): Promise<void> {
    const request = { ...options, body: archive as Uint8Array };
    await this.#transport.call("PUT /v1/snapshot", request);
  }
}
