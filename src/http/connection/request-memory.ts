/**
 * Limits the memory for the heads and complete bodies of requests that have no response yet, over all connections. A head can have a
 * megabyte, and a request can wait for minutes. Beyond `REQUESTS_MAX_BYTES`, the client address with the most bytes loses its largest
 * request: its stream is closed.
 */
import type { Duplex } from "node:stream";
import { largestOf } from "../../platform/index.ts";

const REQUESTS_MAX_BYTES = 256 * 1024 * 1024;

interface Client {
  totalBytes: number;
  readonly streams: Map<Duplex, { sizeBytes: number; readonly remove: () => void }>;
}

export class RequestMemory {
  /** By IP address. */
  readonly #clients = new Map<string, Client>();
  #totalBytes = 0;

  /** Changes the size of a stream's requests, which count until it closes. Can close any stream. @param moreBytes negative after a response */
  add(stream: Duplex, host: string, moreBytes: number): void {
    if (stream.destroyed || moreBytes === 0) return;
    const client = this.#clients.get(host) ?? { totalBytes: 0, streams: new Map() };
    this.#clients.set(host, client);
    let entry = client.streams.get(stream);
    if (entry === undefined) {
      entry = { sizeBytes: 0, remove: () => this.#remove(stream, host) };
      client.streams.set(stream, entry);
      stream.on("close", entry.remove);
    }
    entry.sizeBytes += moreBytes;
    client.totalBytes += moreBytes;
    this.#totalBytes += moreBytes;
    if (entry.sizeBytes <= 0) entry.remove();
    while (this.#totalBytes > REQUESTS_MAX_BYTES) this.#closeOne();
  }

  #remove(stream: Duplex, host: string): void {
    const client = this.#clients.get(host);
    const entry = client?.streams.get(stream);
    if (client === undefined || entry === undefined) return;
    stream.off("close", entry.remove);
    client.streams.delete(stream);
    client.totalBytes -= entry.sizeBytes;
    this.#totalBytes -= entry.sizeBytes;
    if (client.streams.size === 0) this.#clients.delete(host);
  }

  #closeOne(): void {
    const [, { streams }] = largestOf(this.#clients, ({ totalBytes }) => totalBytes);
    const [stream, { remove }] = largestOf(streams, ({ sizeBytes }) => sizeBytes);
    remove();
    stream.destroy();
  }
}
