/** Sends inputs over TCP and UDP, as fast as the servers receive them. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { connect } from "node:net";
import type { Server } from "./cluster.ts";
import type { Worker } from "./worker.ts";

const RETRY_MS = 250;
const TEXT_MAX = 300;

/**
 * Sources of the connections: each address has its own ports, and a server limits the connections
 * of one address.
 */
const SOURCES = Array.from({ length: 40 }, (_, i) => `127.0.1.${i + 1}`);

/**
 * Sends bytes on a new connection, and resolves with the response when the server has closed it.
 *
 * @param worker receives a fault if the connection stays open
 * @param isComplete called with all received bytes; ends the connection when it returns true. By
 *   default it ends at once.
 */
export function exchange(
  worker: Worker,
  port: number,
  bytes: Uint8Array,
  isComplete?: (received: readonly Buffer[]) => boolean,
): Promise<Buffer> {
  return new Promise((resolve) => {
    const received: Buffer[] = [];
    const host = worker.anyServer().host;
    const socket = connect({
      host,
      port,
      localAddress: worker.routing.from(SOURCES),
      allowHalfOpen: false,
    });
    const timer = setTimeout(() => {
      worker.fault(`${host}:${port} keeps a connection open after ${printable(bytes)}`);
      socket.destroy();
    }, worker.deadlineMs);
    socket.on("error", () => {});
    socket.on("data", (chunk) => {
      received.push(chunk);
      if (isComplete?.(received)) socket.end();
    });
    socket.on("close", () => {
      clearTimeout(timer);
      resolve(Buffer.concat(received));
    });
    if (isComplete === undefined) socket.end(bytes);
    else socket.write(bytes);
  });
}

/** A valid query, whose response shows that the server has handled the datagrams before it. */
export interface Probe {
  /** Returns a datagram for the server with this name, with this 16-bit ID. */
  readonly question: (name: string, id: number) => Uint8Array;
  /** Returns whether a received datagram answers the question with this ID. */
  readonly isAnswer: (bytes: Buffer, id: number) => boolean;
}

/**
 * Sends datagrams in batches. After each, waits for the response to a valid query: faster datagrams
 * would be lost.
 */
export class DatagramSender {
  #worker;
  #port;
  #socket = createSocket("udp4");
  #onMessage: (bytes: Buffer) => void = () => {};
  #lastId = 0;

  constructor(worker: Worker, port: number) {
    this.#worker = worker;
    this.#port = port;
    this.#socket.on("message", (bytes) => this.#onMessage(bytes));
  }

  async send(
    { name, host }: Server,
    datagrams: readonly Uint8Array[],
    { question, isAnswer }: Probe,
  ) {
    for (const datagram of datagrams) this.#socket.send(datagram, this.#port, host);
    this.#lastId = (this.#lastId % 0xffff) + 1;
    const id = this.#lastId;
    const answered = new Promise((resolve) => {
      this.#onMessage = (bytes) => isAnswer(bytes, id) && resolve("answered");
    });
    const ask = () => this.#socket.send(question(name, id), this.#port, host);
    ask();
    const retries = setInterval(ask, RETRY_MS);
    const limit = new AbortController();
    const timeout = setTimeout(() => limit.abort(), this.#worker.deadlineMs);
    const aborted = once(limit.signal, "abort");
    if ((await Promise.race([answered, aborted])) !== "answered") {
      this.#worker.fault(
        `${host}:${this.#port} does not answer after ${datagrams.map(printable).join(", ")}`,
      );
    }
    clearTimeout(timeout);
    clearInterval(retries);
  }

  async bind() {
    this.#socket.bind(0, this.#worker.routing.from(SOURCES));
    await once(this.#socket, "listening");
  }

  close() {
    this.#socket.close();
  }
}

export function printable(bytes: Uint8Array | string) {
  const text =
    typeof bytes === "string" ? JSON.stringify(bytes) : Buffer.from(bytes).toString("hex");
  return text.length > TEXT_MAX ? `${text.slice(0, TEXT_MAX)}…` : text;
}
