/**
 * Keeps accepted connections from using all file descriptors, which the Raft log needs for its next
 * segment. Above the limit, each new connection closes another one: the oldest one of the address
 * with the most connections, on the listener with the most. Addresses with few connections lose one
 * in turn: otherwise, thousands of addresses with one connection each would disconnect the other
 * servers.
 */
import type { Duplex } from "node:stream";
import { largestOf } from "../largest-of.ts";
import type { ClosedConnection } from "../platform.ts";
import { readOpenFilesMax } from "./process-resources.ts";

/**
 * The number of connections that are always accepted. The process's limit of open files is read
 * only above this number.
 */
const ALWAYS_ALLOWED = 128;
/**
 * Descriptors that remain for files and outgoing connections: this share, and at least this number.
 */
const RESERVED_SHARE = 0.1;
const RESERVED_MIN = 256;
/**
 * When a connection must be closed, all addresses with up to this number of connections count as
 * equal. A server has fewer connections than this to another server.
 */
const FEW_CONNECTIONS = 16;

interface Listener {
  count: number;
  readonly byHost: Map<string, Set<Duplex>>;
}

export class ConnectionLimit {
  readonly #openFilesMax: () => number;
  readonly #listeners = new Map<object, Listener>();
  readonly #reports = new Set<(closed: ClosedConnection) => void>();
  #count = 0;
  #max: number | undefined;

  constructor(openFilesMax: () => number = readOpenFilesMax) {
    this.#openFilesMax = openFilesMax;
  }

  /**
   * Counts a new connection. At the limit, it closes another one.
   *
   * @param server identifies the listener
   */
  add(server: object, host: string, connection: Duplex): void {
    if (this.#count >= ALWAYS_ALLOWED && this.#count >= (this.#max ??= this.#computeMax())) {
      this.#closeOne();
    }
    const listener = this.#listeners.get(server) ?? { count: 0, byHost: new Map() };
    this.#listeners.set(server, listener);
    listener.byHost.set(host, (listener.byHost.get(host) ?? new Set()).add(connection));
    listener.count += 1;
    this.#count += 1;
    connection.on("close", () => this.#remove(server, host, connection));
  }

  onClose(report: (closed: ClosedConnection) => void): Disposable {
    this.#reports.add(report);
    return { [Symbol.dispose]: () => void this.#reports.delete(report) };
  }

  #computeMax(): number {
    const max = this.#openFilesMax();
    return Math.min(max * (1 - RESERVED_SHARE), max - RESERVED_MIN);
  }

  #closeOne(): void {
    const [server, listener] = largestOf(this.#listeners, ({ count }) => count);
    const [host, connections] = largestOf(listener.byHost, ({ size }) =>
      Math.max(size, FEW_CONNECTIONS),
    );
    const [oldest] = connections;
    if (oldest === undefined) return;
    listener.byHost.delete(host);
    listener.byHost.set(host, connections);
    // Remove the connection from the counts now, because its "close" event follows later, and the
    // next connection can arrive before that event.
    this.#remove(server, host, oldest);
    oldest.destroy();
    for (const report of this.#reports) report({ host, limit: this.#count + 1 });
  }

  #remove(server: object, host: string, connection: Duplex): void {
    const listener = this.#listeners.get(server);
    const connections = listener?.byHost.get(host);
    if (listener === undefined || connections?.delete(connection) !== true) return;
    listener.count -= 1;
    this.#count -= 1;
    if (connections.size === 0) listener.byHost.delete(host);
    if (listener.count === 0) this.#listeners.delete(server);
  }
}
