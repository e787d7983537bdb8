/**
 * An HTTP/1.1 connection to an agent (RFC 9112). Loading Node's client would make each short
 * command a tenth slower (docs/internals/decisions.md).
 *
 * Errors have the messages of Go's client.
 */
import type { Duplex } from "node:stream";
import { RollcallError } from "../../errors/index.ts";

export interface HttpResponse {
  readonly status: number;
  /**
   * The headers, by their names in lower case. Of several headers with one name, the last one
   * counts.
   */
  readonly headers: ReadonlyMap<string, string>;
  /**
   * The body, which must be read to its end before the connection can be used again. Reading throws
   * if the connection closes early.
   */
  readonly body: AsyncGenerator<Buffer, void>;
}
export interface HttpRequest {
  readonly method: string;
  /** The path and the query, percent-encoded. */
  readonly target: string;
  readonly headers: Readonly<Record<string, string | number>>;
  /** Slices are sent as chunks, so `headers` must have `Transfer-Encoding`. */
  readonly body: Uint8Array | AsyncIterable<Uint8Array>;
}

const HEAD_MAX_BYTES = 1024 * 1024;
/** Length of a chunk's size and extensions. */
const LINE_MAX_BYTES = 4096;
const PROTOCOL = "HTTP/1.";
const CRLF = Buffer.from("\r\n");
const LAST_CHUNK = Buffer.from("0\r\n\r\n");
const NO_BODY = new Set([204, 304]);

export class HttpConnection implements Disposable {
  readonly #stream: Duplex;
  readonly #chunks: AsyncIterator<Buffer, void>;
  /** The next chunk, requested while the connection is idle to notice that the agent closes it. */
  #next: Promise<IteratorResult<Buffer, void>> | undefined;
  /** Received bytes that were not used yet. */
  #rest: Buffer = Buffer.alloc(0);
  /**
   * Whether the last response was read to its end, and the agent has not closed the connection
   * since.
   */
  #isReusable = false;
  #isUploading = false;

  constructor(stream: Duplex) {
    this.#stream = stream;
    this.#chunks = stream[Symbol.asyncIterator]() as AsyncIterator<Buffer, void>;
  }

  get isClosed(): boolean {
    return this.#stream.destroyed;
  }

  /**
   * Reserves the connection for another request.
   *
   * @returns false if it is in use or closed
   */
  reserve(): boolean {
    const wasReusable = this.#isReusable;
    this.#isReusable = false;
    return wasReusable;
  }

  /**
   * Sends a request on this connection and returns its response.
   *
   * @throws {RollcallError} `net/dial` if there is no response
   */
  async send({ method, target, headers, body }: HttpRequest): Promise<HttpResponse> {
    const fields = Object.entries(headers).map(([name, value]) => {
      if (/[\r\n\0]/.test(String(value))) {
        throw failed(`net/http: invalid header field value for ${JSON.stringify(name)}`);
      }
      return `${name}: ${value}\r\n`;
    });
    const head = Buffer.from(`${method} ${target} HTTP/1.1\r\n${fields.join("")}\r\n`, "latin1");
    if (body instanceof Uint8Array) this.#stream.write(Buffer.concat([head, body]));
    // The agent can refuse a request before it has read the body, so the response is read at the
    // same time.
    else this.#upload(head, body).catch((error: unknown) => this.#stream.destroy(error as Error));
    for (;;) {
      const response = parseHead(await this.#readUntil("\r\n\r\n", HEAD_MAX_BYTES));
      // Responses with a status below 200 are interim responses, and are skipped.
      if (response.status >= 200) return { ...response, body: this.#readBody(response) };
    }
  }

  [Symbol.dispose](): void {
    this.#stream.destroy();
  }

  async #upload(head: Uint8Array, slices: AsyncIterable<Uint8Array>): Promise<void> {
    const stream = this.#stream;
    this.#isUploading = true;
    stream.write(head);
    for await (const slice of slices) {
      // An empty chunk would end the body.
      if (slice.length === 0) continue;
      const chunk = Buffer.concat([Buffer.from(slice.length.toString(16)), CRLF, slice, CRLF]);
      await new Promise((resolve) => stream.write(chunk, resolve));
      if (stream.destroyed) return;
    }
    stream.write(LAST_CHUNK);
    this.#isUploading = false;
  }

  async *#readBody({ status, headers }: Omit<HttpResponse, "body">): AsyncGenerator<Buffer, void> {
    const length = headers.get("content-length");
    let staysOpen = headers.get("connection")?.toLowerCase() !== "close";
    try {
      if (headers.get("transfer-encoding")?.toLowerCase() === "chunked") yield* this.#readChunks();
      else if (length !== undefined) yield* this.#readBytes(parseLength(length));
      else if (!NO_BODY.has(status)) {
        staysOpen = false;
        while (this.#rest.length > 0 || (await this.#receive())) {
          yield this.#take(this.#rest.length);
        }
      }
      if (staysOpen && !this.#isUploading) this.#waitForClose();
    } finally {
      if (!this.#isReusable) this.#stream.destroy();
    }
  }

  #waitForClose(): void {
    this.#isReusable = true;
    this.#next = this.#chunks.next();
    const closed = (): void => void (this.#isReusable = false);
    this.#next.then(({ done }) => (done === true ? closed() : undefined), closed);
  }

  async *#readChunks(): AsyncGenerator<Buffer, void> {
    for (;;) {
      const line = await this.#readUntil("\r\n", LINE_MAX_BYTES);
      const size = /^[0-9a-f]{1,12}(?=;|\s|$)/i.exec(line)?.[0];
      if (size === undefined) throw failed("invalid byte in chunk length");
      if (/^0+$/.test(size)) break;
      yield* this.#readBytes(Number.parseInt(size, 16));
      await this.#readUntil("\r\n", LINE_MAX_BYTES);
    }
    // Skips the trailers, which end with an empty line.
    while ((await this.#readUntil("\r\n", LINE_MAX_BYTES)) !== "");
  }

  async *#readBytes(count: number): AsyncGenerator<Buffer, void> {
    for (let left = count; left > 0;) {
      if (this.#rest.length === 0 && !(await this.#receive())) throw failed("unexpected EOF");
      const bytes = this.#take(left);
      left -= bytes.length;
      yield bytes;
    }
  }

  /** Returns the text before `end`, and skips `end`. */
  async #readUntil(end: string, maxBytes: number): Promise<string> {
    let at: number;
    while ((at = this.#rest.indexOf(end, 0, "latin1")) === -1) {
      if (this.#rest.length > maxBytes) throw malformed("line too long");
      const isFirst = this.#rest.length === 0;
      if (!(await this.#receive())) throw failed(isFirst ? "EOF" : "unexpected EOF");
      if (end === "\r\n\r\n") checkProtocol(this.#rest);
    }
    const text = this.#take(at).toString("latin1");
    this.#take(end.length);
    return text;
  }

  /**
   * Appends the next bytes to `#rest`.
   *
   * @returns false at the end of the stream
   */
  async #receive(): Promise<boolean> {
    const next = this.#next ?? this.#chunks.next();
    this.#next = undefined;
    const { done, value } = await next;
    if (done === true) return false;
    this.#rest = this.#rest.length === 0 ? value : Buffer.concat([this.#rest, value]);
    return true;
  }

  /** Removes at most `count` bytes from `#rest`. */
  #take(count: number): Buffer {
    const bytes = this.#rest.subarray(0, count);
    this.#rest = this.#rest.subarray(bytes.length);
    return bytes;
  }
}

/**
 * Checks that the peer speaks HTTP.
 *
 * @throws {RollcallError} if the first bytes are not those of a response
 */
function checkProtocol(bytes: Buffer): void {
  const start = bytes.toString("latin1", 0, PROTOCOL.length);
  if (!PROTOCOL.startsWith(start)) throw malformed(JSON.stringify(start));
}

function parseHead(text: string): Omit<HttpResponse, "body"> {
  const [statusLine = "", ...fields] = text.split("\r\n");
  const status = /^HTTP\/1\.\d (\d{3})(?: |$)/.exec(statusLine)?.[1];
  if (status === undefined) throw malformed(JSON.stringify(statusLine));
  const headers = new Map<string, string>();
  for (const field of fields) {
    const colon = field.indexOf(":");
    if (colon < 1) throw malformed(JSON.stringify(field));
    headers.set(field.slice(0, colon).toLowerCase(), field.slice(colon + 1).trim());
  }
  return { status: Number(status), headers };
}

function parseLength(text: string): number {
  if (!/^\d{1,15}$/.test(text)) throw malformed(`Content-Length: ${text}`);
  return Number(text);
}

const failed = (message: string): RollcallError => new RollcallError("net/dial", message);
const malformed = (detail: string): RollcallError => failed(`malformed HTTP response (${detail})`);
