/** Timeouts and retries of @rollcall/client. The responses are scripted, the clock is simulated. */
import { Client, type Runtime } from "@rollcall/client";
import { expect, test } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import { simRuntime } from "./sim-client.ts";

const world = simPlatform({ seed: 1 });

function clientOf(fetch: Runtime["fetch"]): Client {
  const runtime = { ...simRuntime(world, "10.0.0.1"), fetch };
  return new Client({ address: "http://agent", runtime });
}

/** Returns a response with this text, which then ends or fails. */
function body(text: string, failure?: Error): Response {
  let isSent = false;
  const pull = (stream: ReadableStreamDefaultController<Uint8Array>): void => {
    if (!isSent) stream.enqueue(Buffer.from(text));
    else if (failure === undefined) stream.close();
    else stream.error(failure);
    isSent = true;
  };
  return new Response(new ReadableStream({ pull }));
}

// Node's fetch times out after 5 minutes, and a blocking query can take 1/16 longer than its
// `wait`.
test.each([
  [{ index: 7 }, "index=7&wait=4m"],
  [{ index: 7, wait: "10m" }, "index=7&wait=4m"],
  [{ index: 7, wait: "0s" }, "index=7&wait=4m"],
  [{ index: 7, wait: "55s" }, "index=7&wait=55s"],
  [{}, ""],
])("a blocking query with %j ends before fetch times out", async (options, query) => {
  const requested: string[] = [];
  const client = clientOf(async (url) => {
    requested.push(new URL(url).search.slice(1));
    return new Response();
  });
  await client.call("GET /v1/catalog/nodes", options);
  expect(requested).toEqual([query]);
});

test("a watch pauses between requests to an endpoint that does not block", async () => {
  let requested = 0;
  const client = clientOf(async () => {
    requested += 1;
    return new Response('"10.0.0.1:8300"');
  });
  const abort = new AbortController();
  const watch = client.watch("GET /v1/status/leader", { signal: abort.signal });
  await watch.next();
  const second = watch.next().catch(() => {});
  await world.clock.run(60_000);
  expect(requested).toBeGreaterThan(30);
  expect(requested).toBeLessThan(100);
  abort.abort();
  await second;
});

test("a watch starts after the given index, and continues with the index of each response", async () => {
  const requested: (string | null)[] = [];
  const headers = { "Content-Type": "application/json", "X-Consul-Index": "501" };
  const answers = [new Response("[]", { headers })];
  const client = clientOf(async (url) => {
    requested.push(new URL(url).searchParams.get("index"));
    if (requested.length === 2) return new Response("No cluster leader", { status: 500 });
    return answers.shift() ?? new Promise(() => {});
  });
  const watch = client.kv.watch("k", { index: 500 });
  await watch.next();
  void watch.next();
  await world.clock.run(1000);
  expect(requested).toEqual(["500", "501", null]);
});

test.each([
  ["Permission denied: no server could resolve the token", "accepted"],
  ["Permission denied: anonymous token lacks permission 'key:read'", "permission-denied"],
  ["ACL not found", "token-unknown"],
])("a read is repeated after a 403 only during an outage: %s", async (text, expected) => {
  const responses = [new Response(text, { status: 403 })];
  const client = clientOf(async () => responses.shift() ?? new Response("", { status: 404 }));
  const outcome = client.kv.get("a").then(
    () => "accepted",
    (error: { readonly reason: string }) => error.reason,
  );
  expect(await world.clock.until(outcome)).toBe(expected);
});

test("ignores an empty CONSUL_HTTP_ADDR", async () => {
  let requested = "";
  const fetch: Runtime["fetch"] = async (url) => {
    requested = url;
    return new Response();
  };
  const runtime = { ...simRuntime(world, "10.0.0.1"), env: () => "", fetch };
  await new Client({ runtime }).kv.get("a");
  expect(requested).toBe("http://127.0.0.1:8500/v1/kv/a");
});

test("monitor() reconnects after a period without log lines, but not after other errors", async () => {
  const errorWithCause = (code: string): Error => new TypeError("terminated", { cause: { code } });
  const bodies = [
    body("one\n", errorWithCause("UND_ERR_BODY_TIMEOUT")),
    body("two\n", errorWithCause("UND_ERR_SOCKET")),
  ];
  const client = clientOf(async () => bodies.shift() ?? body(""));
  const lines: string[] = [];
  const following = (async () => {
    for await (const line of client.agent.monitor()) lines.push(line);
  })();
  await expect(following).rejects.toThrow("terminated");
  expect(lines).toEqual(["one", "two"]);
});

test("the timeout of a snapshot applies only until the response headers arrive; an abort still cancels the body", async () => {
  let fetchSignal: AbortSignal | null | undefined;
  const client = clientOf(async (_url, { signal }) => {
    fetchSignal = signal;
    return body("some of it");
  });
  const abort = new AbortController();
  await client.snapshot.save({ signal: abort.signal, timeoutMs: 1000 });
  await world.clock.run(2000);
  expect(fetchSignal?.aborted).toBe(false);
  abort.abort();
  expect(fetchSignal?.aborted).toBe(true);
});

test("the error of a timeout names the error of the last attempt", async () => {
  const client = clientOf(async () => {
    throw new TypeError("fetch failed", { cause: { code: "ECONNREFUSED" } });
  });
  const call = client.call("GET /v1/catalog/nodes", { timeoutMs: 50 });
  const failure = expect(call).rejects.toThrow(/within 50 ms; last error: .*ECONNREFUSED/);
  await world.clock.run(100);
  await failure;
});

test("a watch fails if a web page cannot read the index", async () => {
  const client = clientOf(async () => {
    const response = new Response("[]");
    Object.defineProperty(response, "type", { value: "cors" });
    return response;
  });
  const watch = client.watch("GET /v1/catalog/nodes", {});
  await expect(watch.next()).rejects.toThrow("Access-Control-Expose-Headers: X-Consul-Index");
});

test("escapes the slashes of a name that fetch would normalize, and refuses such a key", async () => {
  const requested: string[] = [];
  const client = clientOf(async (url) => {
    requested.push(new URL(url).pathname);
    return new Response();
  });
  await client.agent.deregister("http://a/../b");
  expect(requested).toEqual(["/v1/agent/service/deregister/http%3A%2F%2Fa%2F..%2Fb"]);
  await expect(client.kv.put("a//b", "")).rejects.toThrow(RangeError);
});
