/**
 * An HTTP/1.1 client for the load of the mix. With Node's client, the load would take a larger part
 * of each measured latency.
 */
import { connect } from "node:net";

const PORT = 8500;
const POOL_TIMEOUT_MS = 30_000;

export interface LoadRequest {
  readonly method?: string;
  readonly path: string;
  readonly token: string;
  /** A text is sent as it is, and any other value as JSON. */
  readonly body?: unknown;
  /** A status besides 200 that `HttpPool` accepts. */
  readonly alsoStatus?: number;
}

export interface LoadResponse {
  readonly status: number;
  /** The header `X-Consul-Index`, or 0. */
  readonly index: number;
  readonly text: string;
  /** The value of `performance.now()` at the last byte. */
  readonly at: number;
}

/** A request that waits for its response, with the parts that have arrived. */
interface Pending {
  readonly resolve: (response: LoadResponse) => void;
  readonly reject: (error: Error) => void;
  head: string | undefined;
  text: string;
}

/** A connection to an agent, with one request at a time. */
export class HttpConnection {
  #socket;
  #pending: Pending | undefined;
  #input = "";

  /** @param timeoutMs closes the connection after this time without data; 0 never does */
  constructor(address: string, timeoutMs = 0) {
    this.#socket = connect({ host: address, port: PORT, noDelay: true, timeout: timeoutMs });
    this.#socket.on("data", (bytes) => this.#receive(bytes.toString("latin1")));
    this.#socket.on("timeout", () => this.#socket.destroy(new Error(`${address}: no response`)));
    this.#socket.on("error", (error) => this.#pending?.reject(error));
    this.#socket.on("close", () => this.#pending?.reject(new Error(`${address}: closed`)));
  }

  get isOpen() {
    return this.#socket.writable;
  }

  send({ method = "GET", path, token, body = "" }: LoadRequest): Promise<LoadResponse> {
    const text = typeof body === "string" ? body : JSON.stringify(body);
    return new Promise((resolve, reject) => {
      this.#pending = { resolve, reject, head: undefined, text: "" };
      this.#socket.write(
        `${method} ${path} HTTP/1.1\r\nHost: agent\r\nX-Consul-Token: ${token}\r\n` +
          `Content-Length: ${text.length}\r\n\r\n${text}`,
      );
    });
  }

  close() {
    this.#socket.destroy();
  }

  #receive(text: string) {
    const pending = this.#pending;
    if (pending === undefined) return this.close();
    this.#input += text;
    pending.head ??= this.#takeUntil("\r\n\r\n");
    if (pending.head === undefined || !this.#takeBody(pending, pending.head)) return;
    this.#pending = undefined;
    pending.resolve({
      status: Number(pending.head.slice(9, 12)),
      index: Number(/^x-consul-index: (\d+)/im.exec(pending.head)?.[1] ?? 0),
      text: pending.text,
      at: performance.now(),
    });
  }

  /** Returns whether the body is complete. */
  #takeBody(pending: Pending, head: string) {
    const length = /^content-length: (\d+)/im.exec(head)?.[1];
    if (length !== undefined) {
      if (this.#input.length < Number(length)) return false;
      [pending.text, this.#input] = [this.#input, ""];
      return true;
    }
    for (;;) {
      const start = this.#input.indexOf("\r\n") + 2;
      const end = start + Number.parseInt(this.#input.slice(0, start), 16);
      if (start === 1 || this.#input.length < end + 2) return false;
      pending.text += this.#input.slice(start, end);
      this.#input = this.#input.slice(end + 2);
      if (end === start) return true;
    }
  }

  #takeUntil(separator: string) {
    const end = this.#input.indexOf(separator);
    if (end < 0) return undefined;
    const taken = this.#input.slice(0, end);
    this.#input = this.#input.slice(end + separator.length);
    return taken;
  }
}

/** The connections to one agent for requests that do not block. */
export class HttpPool {
  #address;
  #idle: HttpConnection[] = [];

  constructor(address: string) {
    this.#address = address;
  }

  /** @throws unless the status is 200 or `request.alsoStatus` */
  async send(request: LoadRequest): Promise<LoadResponse> {
    let connection = this.#idle.pop();
    while (connection?.isOpen === false) connection = this.#idle.pop();
    connection ??= new HttpConnection(this.#address, POOL_TIMEOUT_MS);
    const response = await connection.send(request);
    this.#idle.push(connection);
    if (response.status === 200 || response.status === request.alsoStatus) return response;
    throw new Error(`${request.path}: ${response.status} ${response.text}`);
  }

  close() {
    for (const connection of this.#idle.splice(0)) connection.close();
  }
}
