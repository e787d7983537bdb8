/**
 * Sends one HTTP/1.1 request on its own connection. Keeps only the end of the response body, and
 * does not read the body of a redirect that will be followed. Like Go's client, it decompresses
 * gzip. Errors have the messages of that client.
 */
import { request as startRequest, type IncomingHttpHeaders, type IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";
import { createGunzip } from "node:zlib";
import { messageOf } from "../errors/index.ts";
import { disableParserPool, OutputTail } from "../platform/index.ts";
import { repairResponse } from "./repair-response.ts";

export interface HttpRequest {
  readonly method: string;
  /** The path and the query of the request. */
  readonly target: string;
  readonly headers: Readonly<Record<string, string | readonly string[]>>;
  readonly body: string | Uint8Array;
}

export interface HttpResponse {
  readonly statusCode: number;
  readonly statusText: string;
  readonly location: string | undefined;
  /** The headers of the response, but only those that repair-response.ts keeps. */
  readonly headers: IncomingHttpHeaders;
  /** The end of the body, at most `bodyMaxBytes`. */
  readonly body: Uint8Array;
  readonly bodyTotalBytes: number;
  /**
   * Why the body is incomplete, or undefined if it is complete. The status is valid in either case.
   */
  readonly bodyProblem: string | undefined;
}

export interface RoundTripOptions {
  readonly signal: AbortSignal;
  readonly bodyMaxBytes: number;
  /** Whether a body above `bodyMaxBytes` is an error. By default, its end is returned. */
  readonly rejectsLongBody?: boolean;
  readonly followsRedirects: boolean;
  /** Receives the body as it arrives. */
  readonly onData?: (bytes: Uint8Array) => void;
}

const HEADERS_MAX_BYTES = 1024 * 1024;
/**
 * The size at which decompression stops, unless `bodyMaxBytes` is larger. A small body can expand
 * a thousandfold, so a server could otherwise keep the agent busy at little cost.
 */
const DECOMPRESSED_MAX_BYTES = 16 * 1024 * 1024;

const SWITCHING_PROTOCOLS = 101;
const REDIRECT_STATUSES = new Set([301, 302, 303, 307, 308]);

export function isRedirect({
  statusCode,
  location,
}: Pick<HttpResponse, "statusCode" | "location">): boolean {
  return REDIRECT_STATUSES.has(statusCode) && (location !== undefined || statusCode < 304);
}

/**
 * Sends a request on a connection, and reads the response. Always destroys `connection`.
 *
 * @throws {Error} if there is no response; the signal's reason if it aborted first
 */
export async function roundTrip(
  connection: Duplex,
  request: HttpRequest,
  options: RoundTripOptions,
): Promise<HttpResponse> {
  disableParserPool();
  const stream = repairResponse(connection);
  // `sendRequest` reports the errors of the stream. Later errors do not matter, but Node would
  // throw them without a listener.
  stream.on("error", () => {});
  const onAbort = (): void => void stream.destroy();
  options.signal.addEventListener("abort", onAbort);
  try {
    options.signal.throwIfAborted();
    const response = await sendRequest(stream, request).catch((error: unknown) => {
      throw options.signal.aborted ? options.signal.reason : new Error(formatTransportError(error));
    });
    const { statusCode = 0, statusMessage: statusText = "", headers } = response;
    const head = { statusCode, statusText, location: headers.location, headers };
    const tail = new OutputTail(options.bodyMaxBytes);
    const isFollowed = options.followsRedirects && isRedirect(head);
    if (isFollowed || statusCode === SWITCHING_PROTOCOLS) {
      return { ...head, body: tail.bytes(), bodyTotalBytes: 0, bodyProblem: undefined };
    }
    const bodyProblem = await readBody(response, isGzipped(request, response), tail, options);
    return { ...head, body: tail.bytes(), bodyTotalBytes: tail.totalBytes, bodyProblem };
  } finally {
    options.signal.removeEventListener("abort", onAbort);
    stream.destroy();
  }
}

/**
 * Makes a proxy connect `stream` to `target` (CONNECT, RFC 9110 §9.3.6).
 *
 * @throws {Error} as `roundTrip` does, or with the proxy's status text if it refuses; destroys
 *   `stream`
 */
export async function openTunnel(
  stream: Duplex,
  { target, headers }: Pick<HttpRequest, "target" | "headers">,
  signal: AbortSignal,
): Promise<void> {
  stream.on("error", () => {});
  const onAbort = (): void => void stream.destroy();
  signal.addEventListener("abort", onAbort);
  try {
    signal.throwIfAborted();
    const request = { method: "CONNECT", target, headers, body: "" };
    const { statusCode, statusMessage } = await sendRequest(stream, request).catch(
      (error: unknown) => {
        throw new Error(formatTransportError(error), { cause: error });
      },
    );
    if (statusCode !== 200) throw new Error(statusMessage || "unknown status code");
  } catch (error) {
    stream.destroy();
    throw error;
  } finally {
    signal.removeEventListener("abort", onAbort);
  }
}

function sendRequest(stream: Duplex, { method, target, headers, body }: HttpRequest) {
  return new Promise<IncomingMessage>((resolve, reject) => {
    const outgoing = startRequest({
      createConnection: () => stream,
      method,
      path: target,
      headers: encodeHeaders(headers),
      setHost: false,
      maxHeaderSize: HEADERS_MAX_BYTES,
    });
    outgoing.method = method; // Node's constructor converts it to upper case; Go does not.
    outgoing.on("response", resolve);
    outgoing.on("upgrade", resolve);
    outgoing.on("connect", resolve);
    // Needed after the response too: an error in its body is also emitted here.
    outgoing.on("error", reject);
    // As bytes: Node would write a string together with the headers, and encode those as UTF-8 a
    // second time.
    if (body.length === 0) outgoing.end();
    else outgoing.end(typeof body === "string" ? Buffer.from(body) : body);
  });
}

/** Makes Node send headers as UTF-8, as Go does. Node writes each character as one Latin-1 byte. */
function encodeHeaders(headers: HttpRequest["headers"]): Record<string, string | string[]> {
  const recode = (text: string): string => Buffer.from(text).toString("latin1");
  return Object.fromEntries(
    Object.entries(headers).map(([name, value]) => [
      name,
      typeof value === "string" ? recode(value) : value.map(recode),
    ]),
  );
}

/**
 * Returns whether the body must be decompressed. Some servers compress it without being asked. A
 * caller that has chosen an encoding or a range of bytes gets the body as it was sent.
 */
const isGzipped = (request: HttpRequest, { headers }: IncomingMessage): boolean =>
  headers["content-encoding"]?.toLowerCase() === "gzip" &&
  !Object.keys(request.headers).some((name) => /^(accept-encoding|range)$/i.test(name));

/**
 * Reads the body of a response into `tail`.
 *
 * @returns an error message if the body is incomplete
 */
function readBody(
  response: IncomingMessage,
  isCompressed: boolean,
  tail: OutputTail,
  { signal, bodyMaxBytes, rejectsLongBody = false, onData }: RoundTripOptions,
): Promise<string | undefined> {
  return new Promise((resolve) => {
    const gunzip = isCompressed ? createGunzip() : undefined;
    const end = (problem?: string): void => {
      gunzip?.destroy();
      resolve(problem);
    };
    const onEarlyEnd = (): void => {
      end(
        signal.aborted
          ? "context deadline exceeded (Client.Timeout or context cancellation while reading body)"
          : "unexpected EOF",
      );
    };
    // The parser can have failed in the same packet that contained the headers.
    if (response.destroyed) {
      onEarlyEnd();
      return;
    }

    const body = gunzip === undefined ? response : response.pipe(gunzip);
    const decompressedMaxBytes = Math.max(bodyMaxBytes, DECOMPRESSED_MAX_BYTES);
    body.on("data", (bytes: Uint8Array) => {
      tail.push(bytes);
      onData?.(bytes);
      if (rejectsLongBody && tail.totalBytes > bodyMaxBytes) {
        end(`response body exceeds ${bodyMaxBytes} bytes`);
      } else if (isCompressed && tail.totalBytes > decompressedMaxBytes) {
        end(`decompressed response body exceeds ${decompressedMaxBytes} bytes`);
      }
    });
    body.on("end", () => end());

    gunzip?.on("error", (error: NodeJS.ErrnoException) => {
      if (error.code !== "Z_BUF_ERROR") end(`gzip: ${error.message}`);
      // A response without a body, such as that to HEAD, can have the header too.
      else if (gunzip.bytesWritten === 0) end();
      else onEarlyEnd();
    });
    response.on("error", onEarlyEnd);
    // A complete response closes before its last bytes are decompressed.
    response.on("close", () => {
      if (!response.readableEnded) onEarlyEnd();
    });
  });
}

/** Converts Node's error for a failed request to the message of Go's client. */
function formatTransportError(error: unknown): string {
  const {
    code = "",
    syscall,
    rawPacket,
  } = error as {
    readonly code?: string;
    readonly syscall?: string;
    readonly rawPacket?: Uint8Array;
  };
  if (code === "HPE_HEADER_OVERFLOW") {
    return connectionBroken(
      `net/http: server response headers exceeded ${HEADERS_MAX_BYTES} bytes; aborted`,
    );
  }
  if (code === "HPE_INVALID_EOF_STATE") return connectionBroken("unexpected EOF");
  if (code.startsWith("HPE_")) return connectionBroken(describeMalformedResponse(rawPacket));
  if (code === "ECONNRESET") {
    return syscall === undefined ? "EOF" : "read: connection reset by peer";
  }
  if (code === "EPIPE") return "write: broken pipe";
  return messageOf(error);
}

function connectionBroken(problem: string): string {
  return `net/http: HTTP/1.x transport connection broken: ${problem}`;
}

/** Finds the first invalid part of a response's status line and headers. */
function describeMalformedResponse(packet: Uint8Array | undefined): string {
  const [statusLine = "", ...headerLines] = Buffer.from(packet ?? [])
    .toString("latin1")
    .split(/\r?\n/);
  const [protocol = "", code] = statusLine.split(" ");
  if (code === undefined) return `malformed HTTP response ${JSON.stringify(statusLine)}`;
  if (!/^\d{3}$/.test(code)) return `malformed HTTP status code ${JSON.stringify(code)}`;
  if (!/^HTTP\/\d\.\d$/.test(protocol)) return `malformed HTTP version ${JSON.stringify(protocol)}`;
  for (const line of headerLines) {
    if (line === "") break;
    const [name, value] = line.split(/:\s*(.*)/s);
    if (value === undefined) return `malformed MIME header: missing colon: ${JSON.stringify(line)}`;
    if (/^content-length$/i.test(name ?? "") && !/^\d+$/.test(value)) {
      return `bad Content-Length ${JSON.stringify(value)}`;
    }
  }
  return `malformed HTTP response ${JSON.stringify(statusLine)}`;
}
