/**
 * Limits the memory of requests whose handlers have not finished. A write waits for a leader even if its client has closed the connection,
 * and its decoded body can be a hundred times as large as the JSON. So the limits of connections (request-memory.ts) do not bound this.
 *
 * Beyond `ALL_MAX_BYTES`, a client address cannot exceed its equal share.
 */
import type { IncomingHttpHeaders } from "node:http";
import { RollcallError } from "../errors/index.ts";

const ALL_MAX_BYTES = 128 * 1024 * 1024;
/** Smaller parts of a request do not count, and are never refused. */
const COUNTED_MIN_BYTES = 8192;

export class HandlerMemory {
  /** By IP address. */
  readonly #clients = new Map<string, number>();
  #totalBytes = 0;

  /**
   * @returns the bytes that the caller must `release`
   * @throws {RollcallError} `request/too-large`
   */
  reserve(host: string, sizeBytes: number): number {
    if (sizeBytes < COUNTED_MIN_BYTES) return 0;
    const clientBytes = (this.#clients.get(host) ?? 0) + sizeBytes;
    if (
      this.#totalBytes >= ALL_MAX_BYTES &&
      clientBytes > ALL_MAX_BYTES / (this.#clients.size + 1)
    ) {
      const text = "Too many large requests at the same time. Retry later.";
      throw new RollcallError("request/too-large", text);
    }
    this.#clients.set(host, clientBytes);
    this.#totalBytes += sizeBytes;
    return sizeBytes;
  }

  release(host: string, sizeBytes: number): void {
    if (sizeBytes === 0) return;
    const clientBytes = (this.#clients.get(host) ?? 0) - sizeBytes;
    if (clientBytes === 0) this.#clients.delete(host);
    else this.#clients.set(host, clientBytes);
    this.#totalBytes -= sizeBytes;
  }
}

export function countHeadBytes(url: string, headers: IncomingHttpHeaders): number {
  let sizeBytes = url.length;
  for (const name in headers) sizeBytes += name.length + String(headers[name]).length;
  return sizeBytes;
}
