/**
 * All use of Node's private interfaces. They can change without a compiler error, so
 * internals.test.ts tests each on real sockets. Add no more, and delete each one as soon as Node
 * has a public way to do the same.
 */
import type { Server } from "node:http";
import type { Http2Session } from "node:http2";
import type { Duplex, Readable } from "node:stream";
import type { TLSSocket } from "node:tls";

/** Passes a chunk to a stream; null is the end. Returns false to stop the reading of its socket. */
type Push = (chunk: Uint8Array | null) => boolean;

/**
 * Lets `intercept` see each chunk that Node's native code gives to a stream, before the stream
 * buffers or emits it.
 */
export function interceptPush(
  stream: Readable,
  intercept: (chunk: Buffer | null, push: Push) => boolean,
): void {
  const push: Push = stream.push.bind(stream);
  stream.push = (chunk: Buffer | null) => intercept(chunk, push);
}

/** The native part of a socket. `pause` stops it only when the buffer of the stream is full. */
interface SocketHandle {
  /** Whether the stream wants data. */
  readonly reading?: boolean;
  readStart(): void;
  readStop(): void;
}

/**
 * Returns Node's internal handle of a socket that is reading. Returns undefined if the socket is
 * closed, or wants no data.
 */
export function readingHandleOf(socket: Duplex): SocketHandle | undefined {
  const handle = Reflect.get(socket, "_handle") as SocketHandle | null | undefined;
  return handle?.reading === true && !socket.destroyed ? handle : undefined;
}

/**
 * Reports an invalid record or an alert after the handshake. A server's socket emits no other event
 * then.
 */
export function onTlsError(secured: TLSSocket, listener: (error: Error) => void): void {
  secured.on("_tlsError", listener);
}

/**
 * Returns why OpenSSL distrusts the certificate of a client. Only Node's own TLS server sets
 * `authorizationError`.
 */
export function verificationErrorOf(secured: TLSSocket): Error | undefined {
  const handle = Reflect.get(secured, "_handle") as { verifyError(): Error | null | undefined };
  return handle.verifyError() ?? undefined;
}

/** The error number of libuv. */
const EPIPE = -32;

/**
 * Makes a write fail that native code starts while the socket ends. A peer can cause it, for
 * example with a GOAWAY frame of HTTP/2. Otherwise, an assertion of Node would end the process.
 *
 * @param socket that Node has made of a stream. A real socket needs no correction.
 */
function catchLateWrites(socket: object): void {
  for (const name of ["doWrite", "doShutdown"]) {
    const method = Reflect.get(socket, name) as ((...args: unknown[]) => number) | undefined;
    if (method === undefined) return;
    Reflect.set(socket, name, (...args: unknown[]) => {
      try {
        return method.apply(socket, args);
      } catch {
        return EPIPE;
      }
    });
  }
}

/** Applies `catchLateWrites` to a TLS socket that runs on a stream. */
export function protectTlsSocket(secured: TLSSocket): void {
  catchLateWrites(Reflect.get(Reflect.get(secured, "_handle") as object, "_parentWrap") as object);
}

const ignoreError = (): void => {};

/**
 * Works around two defects of Node that the peer of a session can trigger. Call it before adding
 * listeners.
 */
export function protectSession(session: Http2Session): void {
  catchLateWrites(session.socket);
  // Native code refers to a session whose settings were not acknowledged. A listener can refer to
  // the native session in turn, through the connection and the stack trace of its error. The
  // garbage collector would never free this cycle.
  session.once("close", () => session.removeAllListeners().on("error", ignoreError));
}

/**
 * Frees each HTTP/1 parser with its connection. A parser keeps copies of up to 64 earlier header
 * names and values, and Node would pass them on to another connection. `setMaxIdleHTTPParsers` does
 * not accept 0.
 */
export function disableParserPool(): void {
  // Other runtimes may not have the module.
  const common: { parsers?: { max: number } } = process.getBuiltinModule("_http_common") ?? {};
  if (common.parsers !== undefined) common.parsers.max = 0;
}

/**
 * Gives a connection to an HTTP server, which then parses only the bytes that are passed to the
 * returned function. The server also responds to the requests of a client that has closed its
 * side.
 */
export function attachParser(server: Server, stream: Duplex): (bytes: Buffer) => void {
  Object.assign(server, { httpAllowHalfOpen: true });
  server.emit("connection", stream);
  const parse = stream.listeners("data").at(-1) as (bytes: Buffer) => void;
  stream.off("data", parse);
  return parse;
}
