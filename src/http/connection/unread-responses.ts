/**
 * Limits the memory for large responses that clients have not read yet, over all connections. Beyond `UNREAD_MAX_BYTES`, the client
 * address with the most unread bytes loses its oldest response: its stream is closed. write-slicer.ts limits the copies of responses.
 */
import type { Duplex } from "node:stream";
import { largestOf } from "../../platform/index.ts";

const UNREAD_MAX_BYTES = 256 * 1024 * 1024;
/** A larger body counts as this much, so that one client can read it while others get responses. */
const COUNTED_MAX_BYTES = 192 * 1024 * 1024;

/** The total size of bodies. A body that was added several times counts once: many watchers of a service share one. */
class BodySizes {
  readonly #counts = new Map<Uint8Array, number>();
  totalBytes = 0;

  add(body: Uint8Array): void {
    const count = this.#counts.get(body) ?? 0;
    this.#counts.set(body, count + 1);
    if (count === 0) this.totalBytes += Math.min(body.length, COUNTED_MAX_BYTES);
  }

  remove(body: Uint8Array): void {
    const count = (this.#counts.get(body) ?? 1) - 1;
    if (count > 0) {
      this.#counts.set(body, count);
      return;
    }
    this.#counts.delete(body);
    this.totalBytes -= Math.min(body.length, COUNTED_MAX_BYTES);
  }
}

interface UnreadStream {
  /** In the order in which they are sent. */
  readonly bodies: Uint8Array[];
  readonly removeAll: () => void;
}

interface Client {
  readonly sizes: BodySizes;
  /** The oldest is the first. */
  readonly streams: Map<Duplex, UnreadStream>;
}

export class UnreadResponses {
  /** By IP address. */
  readonly #clients = new Map<string, Client>();
  readonly #sizes = new BodySizes();

  /**
   * Counts a body, or a part of a streamed one, that is about to be written to `stream`. Can close any stream.
   * @returns the callback for the write
   */
  add(stream: Duplex, host: string, body: Uint8Array): (() => void) | undefined {
    if (stream.destroyed) return undefined;
    const client = this.#clients.get(host) ?? { sizes: new BodySizes(), streams: new Map() };
    this.#clients.set(host, client);
    const unread = client.streams.get(stream) ?? this.#addStream(stream, host, client);
    unread.bodies.push(body);
    client.sizes.add(body);
    this.#sizes.add(body);
    while (this.#sizes.totalBytes > UNREAD_MAX_BYTES) this.#closeOne();
    return this.#createCallback(client, unread);
  }

  /** The result must not refer to the body: Node can keep the callback after the stream has closed. */
  #createCallback(client: Client, { bodies, removeAll }: UnreadStream): () => void {
    return () => (bodies.length === 1 ? removeAll() : this.#remove(client, bodies.splice(0, 1)));
  }

  #addStream(stream: Duplex, host: string, client: Client): UnreadStream {
    const bodies: Uint8Array[] = [];
    const removeAll = (): void => {
      stream.off("close", removeAll);
      this.#remove(client, bodies.splice(0));
      client.streams.delete(stream);
      if (client.streams.size === 0) this.#clients.delete(host);
    };
    const unread = { bodies, removeAll };
    stream.on("close", removeAll);
    client.streams.set(stream, unread);
    return unread;
  }

  #remove(client: Client, bodies: readonly Uint8Array[]): void {
    for (const body of bodies) {
      client.sizes.remove(body);
      this.#sizes.remove(body);
    }
  }

  #closeOne(): void {
    const [, { streams }] = largestOf(this.#clients, ({ sizes }) => sizes.totalBytes);
    const [[stream, unread] = []] = streams;
    unread?.removeAll();
    stream?.destroy();
  }
}
