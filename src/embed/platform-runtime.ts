/** Lets `@rollcall/client` use the network, the clock and the random numbers of a platform. */
import { request as startRequest, type IncomingMessage } from "node:http";
import { Readable } from "node:stream";
import type { Runtime } from "@rollcall/client";
import type { Platform } from "../platform/index.ts";

/** Returns a runtime that speaks plain HTTP, and ignores variables such as `CONSUL_HTTP_TOKEN`. */
export function platformRuntime({
  clock,
  network,
  random,
}: Pick<Platform, "clock" | "network" | "random">): Runtime {
  return {
    fetch: (url, init) => fetchThrough(network, url, init),
    nowMs: () => clock.now(),
    wallMs: () => clock.wallMs(),
    random: () => random.float(),
    after: (delayMs, fire) => {
      const timer = clock.after(delayMs, fire);
      return { unref: () => {}, cancel: () => timer[Symbol.dispose]() };
    },
    env: () => undefined,
    onExit: () => () => {},
  };
}

/** Sends one request on a connection of its own. */
async function fetchThrough(
  network: Platform["network"],
  url: string,
  init: RequestInit,
): Promise<Response> {
  const { hostname, port, pathname, search } = new URL(url);
  const signal = init.signal ?? new AbortController().signal;
  const stream = await network.connect({ host: hostname, port: Number(port) }, { signal });

  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const sent = startRequest(
      {
        createConnection: () => stream,
        method: init.method ?? "GET",
        path: `${pathname}${search}`,
        headers: { ...(init.headers as Record<string, string>), Connection: "close" },
        signal,
      },
      resolve,
    );
    sent.on("error", reject);
    sent.end(init.body as string | Uint8Array | undefined);
  });

  const headers = Object.entries(response.headers).map(([name, value]): [string, string] => [
    name,
    String(value),
  ]);
  const body = Readable.toWeb(response) as ReadableStream<Uint8Array>;
  return new Response(body, { status: response.statusCode ?? 0, headers });
}
