/**
 * Blocking queries on plain sockets, since Node's HTTP client needs more CPU time than the servers.
 */
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import type { Agent } from "./cluster.ts";
import { send, waitFor, type HttpRequest } from "./requests.ts";

/** Time for the server to read all queries. */
const SETTLE_MS = 250;

class Watcher {
  readonly socket: Socket;
  /** The time of the last bytes of the response; undefined before its first bytes. */
  receivedAt: number | undefined;
  #received = "";

  constructor(socket: Socket) {
    this.socket = socket.setEncoding("latin1").on("error", () => {});
    socket.on("data", (text: string) => {
      this.#received += text;
      this.receivedAt = performance.now();
    });
  }

  query(target: string) {
    this.#received = "";
    this.receivedAt = undefined;
    this.socket.write(`GET ${target} HTTP/1.1\r\nHost: bench\r\n\r\n`);
  }

  /** Returns the index of a complete response with status 200, and otherwise NaN. */
  get index() {
    const isComplete = /^HTTP\/1.1 200.*\]\n?(\r\n0\r\n\r\n)?$/s.test(this.#received);
    return isComplete ? Number(/x-consul-index: (\d+)/i.exec(this.#received)?.[1]) : NaN;
  }
}

/**
 * Sends each write while `count` blocking queries wait. Returns, for each write, the ms until the
 * last query has its response. Rejects if a query ends early, or without a higher index.
 */
export async function timeWatchers(
  { url, address }: Agent,
  path: string,
  count: number,
  writes: readonly HttpRequest[],
) {
  const watchers: Watcher[] = [];
  try {
    while (watchers.length < count) {
      // Portions fit into the queue of the listener.
      const sockets = Array.from({ length: 100 }, () => connect(8500, address));
      watchers.push(...sockets.map((socket) => new Watcher(socket)));
      await Promise.all(sockets.map((socket) => once(socket, "connect")));
    }
    const times = [];
    for (const write of writes) {
      const index = Number((await send(url, { path })).headers["x-consul-index"]);
      for (const watcher of watchers) watcher.query(`${path}?index=${index}&wait=60s`);
      await sleep(SETTLE_MS);
      if (watchers.some(({ receivedAt }) => receivedAt)) {
        throw new Error("a query ended before the write");
      }
      const sentAt = performance.now();
      await send(url, write);
      await waitFor("all responses", () => watchers.every(({ receivedAt }) => receivedAt), {
        seconds: 5,
      });
      await waitFor("a higher index", () => watchers.every((watcher) => watcher.index > index), {
        seconds: 5,
      });
      times.push(Math.max(...watchers.map(({ receivedAt }) => receivedAt ?? NaN)) - sentAt);
    }
    return times;
  } finally {
    for (const { socket } of watchers) socket.destroy();
  }
}
