/** A caller of the `orders` service, which counts the requests that fail. */
import { get as getHttp, type IncomingMessage } from "node:http";
import { get as getHttps } from "node:https";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import type { CheckServiceNode } from "@rollcall/client";

const CALL_PAUSE_MS = 20;
const LOOKUP_PAUSE_MS = 100;

/** Sends a GET request on a new connection, and rejects unless it returns 200. */
export async function fetchOnce(url: string, options: object = {}) {
  const get = url.startsWith("https") ? getHttps : getHttp;
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get(url, { agent: false, ...options }, resolve).on("error", reject);
  });
  const body = await text(response);
  if (response.statusCode !== 200) throw new Error(`${url}: ${response.statusCode} ${body}`);
  return { body, index: String(response.headers["x-consul-index"]) };
}

/** Calls the passing instances in turn, as a blocking query reports them, and never retries. */
export class OrdersCaller implements Disposable {
  /** The errors of calls to the service. */
  readonly failures: string[] = [];
  /** The errors of the blocking query. After one, the caller keeps its last list of instances. */
  readonly lookupFailures: string[] = [];
  /** The bodies of all successful responses. */
  readonly answers: string[] = [];
  addresses: readonly string[] = [];
  readonly #stopped = new AbortController();

  /** @param options those of each request to the agent at `origin` */
  async follow(origin: string, options: object): Promise<void> {
    const { signal } = this.#stopped;
    for (let index = "0"; !signal.aborted;) {
      try {
        const url = `${origin}/v1/health/service/orders?passing&index=${index}`;
        const response = await fetchOnce(url, { ...options, signal });
        const instances = JSON.parse(response.body) as CheckServiceNode[];
        this.addresses = instances.map(
          ({ Node, Service }) => `${Service.Address || Node.Address}:${Service.Port}`,
        );
        index = response.index;
      } catch (error) {
        if (!signal.aborted) this.lookupFailures.push(String(error));
        await sleep(LOOKUP_PAUSE_MS);
      }
    }
  }

  async keepCalling(): Promise<void> {
    for (let count = 0; !this.#stopped.signal.aborted; count += 1) {
      const address = this.addresses[count % this.addresses.length];
      try {
        if (address === undefined) throw new Error("discovery has no instance");
        this.answers.push((await fetchOnce(`http://${address}/`)).body);
      } catch (error) {
        this.failures.push(String(error));
      }
      await sleep(CALL_PAUSE_MS);
    }
  }

  [Symbol.dispose](): void {
    this.#stopped.abort();
  }
}
