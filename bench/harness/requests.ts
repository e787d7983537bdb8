/** HTTP requests that prepare and check a measurement. */
import http from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { messageOf } from "./message-of.ts";

const keepAlive = new http.Agent({ keepAlive: true });

export interface HttpRequest {
  readonly method?: string;
  readonly path: string;
  readonly body?: string | Buffer;
  readonly headers?: http.OutgoingHttpHeaders;
  /** The time without data after which the request fails, in ms. */
  readonly timeout?: number;
  readonly agent?: http.Agent;
}

export interface HttpResponse {
  readonly headers: http.IncomingHttpHeaders;
  readonly bytes: Buffer;
  /** Decodes the body. The caller names the type that the API documents. */
  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- nothing checks the body
  readonly json: <T>() => T;
}

/** Sends a request to `url`, such as `http://127.0.0.1:8500`. Rejects unless the status is 200. */
export function send(
  url: string,
  { method = "GET", path, body, headers, timeout = 30_000, agent = keepAlive }: HttpRequest,
): Promise<HttpResponse> {
  return new Promise((resolve, reject) => {
    const request = http.request(url + path, { method, headers, agent, timeout }, (response) => {
      const chunks: Buffer[] = [];
      response.on("data", (chunk) => chunks.push(chunk)).on("error", reject);
      response.on("end", () => {
        const bytes = Buffer.concat(chunks);
        if (response.statusCode !== 200) {
          reject(
            new Error(
              `${method} ${path}: ${response.statusCode} ${bytes.toString("utf8", 0, 200)}`,
            ),
          );
        }
        resolve({ headers: response.headers, bytes, json: () => JSON.parse(bytes.toString()) });
      });
    });
    request.on("timeout", () => request.destroy(new Error(`${method} ${path}: timeout`)));
    request.on("error", reject).end(body);
  });
}

/**
 * Sends each request once, `connections` at a time. Returns the time of all, and of each, in ms.
 */
export async function sendAll(url: string, requests: readonly HttpRequest[], connections = 16) {
  const agent = new http.Agent({ keepAlive: true, maxSockets: connections });
  const pending = requests.values();
  const latencies: number[] = [];
  const start = performance.now();
  const sendPending = async () => {
    for (const request of pending) {
      const sentAt = performance.now();
      await send(url, { ...request, agent });
      latencies.push(performance.now() - sentAt);
    }
  };
  await Promise.all(Array.from({ length: connections }, sendPending)).finally(() =>
    agent.destroy(),
  );
  return { ms: performance.now() - start, latencies };
}

/**
 * Calls `condition` until it returns a truthy value, and returns that value. An error counts as
 * false.
 */
export async function waitFor<T>(
  description: string,
  condition: () => T | Promise<T>,
  { seconds = 30, intervalMs = 20 } = {},
): Promise<NonNullable<T>> {
  const end = performance.now() + seconds * 1000;
  for (let reason = ""; ; await sleep(intervalMs)) {
    try {
      const value = await condition();
      if (value) return value;
    } catch (error) {
      reason = `: ${messageOf(error)}`;
    }
    if (performance.now() > end) throw new Error(`waited ${seconds} s for ${description}${reason}`);
  }
}
