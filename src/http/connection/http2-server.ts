/**
 * HTTP/2, which clients can select on the HTTPS port. Many programs send all their blocking queries on one connection. The
 * requests have the handlers and limits of HTTP/1.1, but no time limits: an incomplete one does not occupy the connection.
 *
 * Node's module ends sessions that reset many streams (CVE-2023-44487), or send many settings, pings or continuations.
 */
import type { Http2Server as NodeServer, ServerHttp2Session, ServerHttp2Stream } from "node:http2";
import type { Duplex } from "node:stream";
import {
  protectSession,
  type Clock,
  type IpAddress,
  type Job,
  type Scheduler,
} from "../../platform/index.ts";
import type { Connections } from "./connections.ts";
import type { Exchange } from "./exchange.ts";
import { Http2Exchange, type Http2Headers } from "./http2-exchange.ts";
import { countUnreadBody } from "./read-body.ts";
import { WriteSlicer } from "./write-slicer.ts";

/** Requests of a client address on all its connections. Clients repeat refused ones. */
const STREAMS_PER_CLIENT_MAX = 2000;
/** Of all clients. Each stream needs 6 KB, and closing them all takes about two seconds. */
const STREAMS_MAX = 65_536;
/** Replaces `STREAMS_PER_CLIENT_MAX` beyond that, so that other clients still get responses. */
const RESERVED_PER_CLIENT = 4;
/** RFC 9113 §7. */
const REFUSED_STREAM = 7;
const SETTINGS = {
  /** As in Go. */
  maxConcurrentStreams: 250,
  /** In bytes. A blocking query keeps its headers in memory. */
  maxHeaderListSize: 65_536,
};
/** In megabytes. Nearly unlimited, because it counts unread responses, which unread-responses.ts limits for all connections. */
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
}

export class Http2Server implements AsyncDisposable {
  readonly #options: Http2ServerOptions;
  readonly #sessions = new Set<ServerHttp2Session>();
  readonly #blocking = new Set<ServerHttp2Stream>();
  readonly #streams = new StreamCounts();
  #server: NodeServer | undefined;
  #drained: (() => void) | undefined;
  #isClosing = false;

  constructor(options: Http2ServerOptions) {
    this.#options = options;
  }

  async accept(connection: Duplex, peer: IpAddress): Promise<void> {
    // Loaded at the first use: it needs memory, and many agents have no such clients.
    const { createServer } = await import("node:http2");
    if (this.#isClosing || connection.destroyed) {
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
      const shared = { peer, slicer: new WriteSlicer() };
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

  #start(stream: ServerHttp2Stream, headers: Http2Headers, { peer, slicer }: Connection): void {
    const { connections, scheduler, handle } = this.#options;
    stream.on("error", () => {});
    if (!this.#streams.add(peer.host)) {
      stream.close(REFUSED_STREAM);
      return;
    }
    stream.once("close", () => {
      this.#blocking.delete(stream);
      scheduler.delete(start);
      this.#streams.remove(peer.host);
    });
    const countBytes = (sizeBytes: number): void =>
      connections.requestMemory.add(stream, peer.host, sizeBytes);
    countBytes(
      Object.entries(headers)
        .flat(2)
        .reduce<number>((sum, text) => sum + String(text).length, 0),
    );
    if (!stream.endAfterHeaders) countUnreadBody(stream, countBytes);
    const exchange = new Http2Exchange(stream, headers, {
      peer,
      onRequestBody: countBytes,
      budget: connections.bodyBudget,
      onBlocking: () => {
        this.#blocking.add(stream);
        if (this.#isClosing) stream.destroy();
      },
      unreadResponses: connections.unreadResponses,
      slicer,
    });
    // A later frame of the same chunk can cancel the stream.
    const run = (): void => {
      if (!stream.closed && !stream.destroyed) handle(exchange);
    };
    const start: Job = { kind: "pipelines", client: peer.host, run };
    scheduler.add(start);
  }
}

/** Counts open streams by the address of their client. */
export class StreamCounts {
  readonly #byHost = new Map<string, number>();
  #total = 0;

  /** @returns false if the stream must be refused */
  add(host: string): boolean {
    const count = this.#byHost.get(host) ?? 0;
    if (count >= (this.#total < STREAMS_MAX ? STREAMS_PER_CLIENT_MAX : RESERVED_PER_CLIENT))
      return false;
    this.#byHost.set(host, count + 1);
    this.#total += 1;
    return true;
  }

  remove(host: string): void {
    const left = (this.#byHost.get(host) ?? 1) - 1;
    if (left === 0) this.#byHost.delete(host);
    else this.#byHost.set(host, left);
    this.#total -= 1;
  }
}
