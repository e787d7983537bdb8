/**
 * Parses plain requests, which nearly all clients of an agent send: HTTP/1.1, with a known length,
 * and without headers that change how a request is read (RFC 9112). Node's parser handles all
 * requests that are not certainly plain.
 */
import type { IncomingHttpHeaders } from "node:http";

export interface PlainRequest {
  readonly method: string;
  /**
   * The request target as it was sent, with one character for each byte. Many clients escape only
   * spaces, which Go accepts.
   */
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: Uint8Array;
  /** Size of the request. In a pipeline, the next request starts at this offset. */
  readonly sizeBytes: number;
}
/**
 * The reasons why bytes are not parsed as a plain request. A partial request can still become one
 * when more bytes arrive.
 */
export type NotPlain = "partial head" | "partial body" | "not plain";

/**
 * Maximum size of a plain request. Longer requests are rare, and Node's parser is fast enough for
 * them.
 */
export const PLAIN_MAX_BYTES = 65_536;
/** The size of the longest head of a plain request. Longer ones are left to Node's parser. */
const HEAD_MAX_BYTES = 8192;
const METHODS = ["GET ", "PUT ", "POST ", "DELETE "] as const;
const REQUEST_LINE = /^(GET|PUT|POST|DELETE) ([!-~\x80-\xff]+) HTTP\/1\.1$/;
const FIELD = /^([!#$%&'*+.^_`|~0-9A-Za-z-]+):([\t -~\x80-\xff]*)$/;
/**
 * The headers that change how a connection or a body is read, except for those that `parseHeaders`
 * handles. A request with one of them is not plain.
 */
const NOT_PLAIN_HEADERS = new Set(["transfer-encoding", "expect", "te", "trailer"]);
/**
 * The values of the header `Connection` that keep the connection open. The HTTP client of Java
 * offers an upgrade with each request, which servers may ignore.
 */
const PERSISTENT = new Set(["keep-alive", "upgrade", "upgrade, http2-settings"]);
const LENGTH = /^\d{1,5}$/;
const NO_BODY = new Uint8Array();

export class PlainRequestParser {
  /** Parsed headers by their text, because a client sends the same headers with each request. */
  readonly #headerCache = new Map<string, IncomingHttpHeaders>();

  /** Parses the first request in `bytes`. */
  parse(bytes: Buffer): PlainRequest | NotPlain {
    const end = bytes.indexOf("\r\n\r\n", 0, "latin1");
    if (end === -1) return mayBecomePlain(bytes) ? "partial head" : "not plain";
    if (end > HEAD_MAX_BYTES) return "not plain";
    const head = bytes.toString("latin1", 0, end);
    const lineEnd = head.indexOf("\r\n");
    if (lineEnd === -1) return "not plain";
    const line = REQUEST_LINE.exec(head.slice(0, lineEnd));
    if (line === null) return "not plain";
    const headers = this.#headers(head.slice(lineEnd + 2));
    if (headers === undefined) return "not plain";
    const [, method = "", url = ""] = line;
    const bodyStart = end + 4;
    const length = headers["content-length"];
    const sizeBytes = length === undefined ? bodyStart : bodyStart + Number(length);
    if (sizeBytes > PLAIN_MAX_BYTES) return "not plain";
    if (bytes.length < sizeBytes) return "partial body";
    const body = sizeBytes === bodyStart ? NO_BODY : bytes.subarray(bodyStart, sizeBytes);
    return { method, url, headers, body, sizeBytes };
  }

  #headers(block: string): IncomingHttpHeaders | undefined {
    const cached = this.#headerCache.get(block);
    if (cached !== undefined) return cached;
    const headers = parseHeaders(block);
    if (headers === undefined) return undefined;
    if (block.length <= CACHED_MAX_BYTES) {
      if (this.#headerCache.size === CACHE_MAX_ENTRIES) this.#headerCache.clear();
      this.#headerCache.set(block, headers);
    }
    return headers;
  }
}

/**
 * Whether more bytes can complete a plain request. If not, Node's parser rejects an invalid one at
 * its first wrong byte.
 */
function mayBecomePlain(bytes: Buffer): boolean {
  if (bytes.length > HEAD_MAX_BYTES) return false;
  const lineEnd = bytes.indexOf("\r\n", 0, "latin1");
  if (lineEnd !== -1) return REQUEST_LINE.test(bytes.toString("latin1", 0, lineEnd));
  const text = bytes.toString("latin1");
  return METHODS.some((method) => text.startsWith(method) || method.startsWith(text));
}

const CACHE_MAX_ENTRIES = 256;
const CACHED_MAX_BYTES = 1024;

function parseHeaders(block: string): IncomingHttpHeaders | undefined {
  const headers: IncomingHttpHeaders = {};
  for (const text of block.split("\r\n")) {
    const field = FIELD.exec(text);
    if (field === null) return undefined;
    const name = (field[1] ?? "").toLowerCase();
    const value = trimBlanks(field[2] ?? "");
    if (NOT_PLAIN_HEADERS.has(name) || Object.hasOwn(headers, name)) return undefined;
    if (name === "connection" && !PERSISTENT.has(value.toLowerCase())) return undefined;
    if (name === "content-length" && !LENGTH.test(value)) return undefined;
    headers[name] = value;
  }
  // A request without Host is left to Node.
  return headers.host === undefined ? undefined : Object.freeze(headers);
}

/**
 * Removes spaces and tabs at both ends. `trim` would also remove other bytes, and a regular
 * expression takes quadratic time.
 */
function trimBlanks(value: string): string {
  let start = 0;
  let end = value.length;
  while (start < end && isBlank(value[start])) start++;
  while (start < end && isBlank(value[end - 1])) end--;
  return value.slice(start, end);
}

const isBlank = (character: string | undefined): boolean => character === " " || character === "\t";

const NEWLINE = 0x0a;
const CARRIAGE_RETURN = 0x0d;
const ANY_REQUEST_LINE = /^[A-Z]+ [!-~\x80-\xff]+ HTTP\/1\.[01]$/;

/**
 * Ends the lines of the first head in `bytes` in CRLF. The bytes after the head stay as they are.
 * Simple clients and shell scripts end lines in a bare newline. Go's server accepts that (RFC 9112
 * §2.2), but Node's parser does not.
 *
 * A head that mixes both line ends is left to Node's parser, which rejects it. Proxies end lines in
 * CRLF, so the bare newline could be part of a header value there, and hide a second request
 * (request smuggling).
 *
 * @returns undefined if the head does not end all lines in a bare newline
 */
export function replaceBareNewlines(bytes: Buffer): Buffer | "partial head" | undefined {
  const lineEnd = bytes.indexOf(NEWLINE);
  if (lineEnd === -1 || lineEnd > HEAD_MAX_BYTES) return undefined;
  if (!ANY_REQUEST_LINE.test(bytes.toString("latin1", 0, lineEnd))) return undefined;
  const end = bytes.indexOf("\n\n", lineEnd, "latin1");
  const head = end === -1 ? bytes : bytes.subarray(0, end);
  if (head.length > HEAD_MAX_BYTES || head.includes(CARRIAGE_RETURN)) return undefined;
  if (end === -1) return "partial head";
  const lines = `${head.toString("latin1")}\n\n`.replaceAll("\n", "\r\n");
  return Buffer.concat([Buffer.from(lines, "latin1"), bytes.subarray(end + 2)]);
}

/**
 * Adds `Connection: close` to the first head in `bytes`, so that Node's parser reads no request
 * after it.
 */
export function addConnectionClose(bytes: Buffer): Buffer {
  const headersStart = bytes.indexOf("\r\n", 0, "latin1") + 2;
  return Buffer.concat([
    bytes.subarray(0, headersStart),
    Buffer.from("Connection: close\r\n"),
    bytes.subarray(headersStart),
  ]);
}
