/**
 * HTTP/2, which clients can select on the HTTPS port. Many programs send all their blocking queries
 * on one connection. The requests have the handlers and limits of HTTP/1.1, but no time limits: an
 * incomplete one does not occupy the connection.
 *
 * Node's module ends sessions that reset many streams (CVE-2023-44487), or send many settings,
 * pings or continuations.
 */
import type { Http2Server as NodeServer, ServerHttp2Session, ServerHttp2Stream } from "node:http2";
import type { Duplex } from "node:stream";
import { CONNECTION_BYTES, StreamMemory } from "../../limits/index.ts";
import {
  protectSession,
  type Clock,
  type IpAddress,
  type Job,
  type Scheduler,
} from "../../platform/index.ts";
import type { Connections } from "./connections.ts";
import type { Exchange } from "./exchange.ts";
import { Http2Exchange, STREAM_BYTES, type Http2Headers } from "./http2-exchange.ts";
import { countUnreadBody } from "./read-body.ts";
import { WriteSlicer } from "./write-slicer.ts";

/**
 * The error code that refuses a stream before it is processed (RFC 9113 §7). Clients then repeat
 * the request.
 */
const REFUSED_STREAM = 7;
const SETTINGS = {
  /** The number of requests that one connection may have open, as in Go. */
  maxConcurrentStreams: 250,
  /**
   * The size limit for the headers of a request, in bytes. A blocking query keeps its headers in
   * memory.
   */
  maxHeaderListSize: 65_536,
};
/**
 * Node's memory limit for one HTTP/2 session, in megabytes. It is nearly unlimited, because it
 * counts unread responses, which our own memory accounts limit.
 */
const SESSION_MEMORY_MAX = 1000;
/** Time that unfinished responses get at shutdown. */
const DRAIN_MS = 1000;

export interface Http2ServerOptions {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly connections: Connections;
  readonly handle: (exchange: Exchange) => void;
}

interface Connection {
  readonly peer: IpAddress;
  readonly slicer: WriteSlicer;
  /** Counts all requests of the connection. */
  readonly memory: StreamMemory;
}

export class Http2Server implements AsyncDisposable {
  readonly #options: Http2ServerOptions;
  readonly #sessions = new Set<ServerHttp2Session>();
  readonly #blocking = new Set<ServerHttp2Stream>();
  #server: NodeServer | undefined;
  #drained: (() => void) | undefined;
  #isClosing = false;

  constructor(options: Http2ServerOptions) {
    this.#options = options;
  }

  async accept(connection: Duplex, peer: IpAddress): Promise<void> {
    // Loaded at the first use: it needs memory, and many agents have no such clients.
    const { createServer } = await import("node:http2");
    const memory = new StreamMemory(this.#options.connections.memory, connection, peer.host);
    if (this.#isClosing || !memory.add(CONNECTION_BYTES + STREAM_BYTES)) {
      connection.destroy();
      return;
    }
    const server = (this.#server ??= createServer({
      settings: SETTINGS,
      maxSessionMemory: SESSION_MEMORY_MAX,
    }));
    server.once("session", (session) => {
      protectSession(session);
      this.#sessions.add(session);
      session.on("error", () => {});
      const shared = { peer, memory, slicer: new WriteSlicer() };
      session.on("stream", (stream, headers) => this.#start(stream, headers, shared));
      session.once("close", () => {
        this.#sessions.delete(session);
        connection.destroy();
        if (this.#sessions.size === 0) this.#drained?.();
      });
    });
    server.emit("connection", connection);
  }

  /** Ends blocking queries at once, and other requests after their response or `DRAIN_MS`. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosing = true;
    if (this.#sessions.size === 0) return;
    const drained = new Promise<void>((resolve) => (this.#drained = resolve));
    for (const session of this.#sessions) session.close();
    for (const stream of this.#blocking) stream.destroy();
    const deadline = this.#options.clock.after(DRAIN_MS, () => {
      for (const session of this.#sessions) session.destroy();
    });
    await drained;
    deadline[Symbol.dispose]();
  }

  #start(
    stream: ServerHttp2Stream,
    headers: Http2Headers,
    { peer, memory, slicer }: Connection,
  ): void {
    const { connections, scheduler, handle } = this.#options;
    stream.on("error", () => {});

    let sizeBytes = Object.entries(headers)
      .flat(2)
      .reduce<number>((sum, text) => sum + String(text).length, STREAM_BYTES);
    if (!memory.requests.grow(sizeBytes)) {
      memory.requests.exceeded();
      stream.close(REFUSED_STREAM);
      return;
    }
    stream.once("close", () => {
      this.#blocking.delete(stream);
      scheduler.delete(start);
      memory.add(-sizeBytes);
    });
    const countBytes = (moreBytes: number): void => {
      if (!stream.destroyed && memory.add(moreBytes)) sizeBytes += moreBytes;
    };
    if (!stream.endAfterHeaders) countUnreadBody(stream, countBytes);

    const exchange = new Http2Exchange(stream, headers, {
      peer,
      connections,
      onBlocking: () => {
        this.#blocking.add(stream);
        if (this.#isClosing) stream.destroy();
      },
      slicer,
    });

    // A later frame of the same chunk can cancel the stream, so check it again before the handler
    // runs.
    const run = (): void => {
      if (!stream.closed && !stream.destroyed) handle(exchange);
    };
    const start: Job = { kind: "pipelines", client: peer.host, run };
    scheduler.add(start);
  }
}
