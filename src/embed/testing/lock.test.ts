/**
 * Locks of @rollcall/client with an agent that returns errors. Its responses are scripted, the
 * clock is simulated.
 */
import { Client, LockLostError } from "@rollcall/client";
import { expect, test } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import { simRuntime } from "./sim-client.ts";
import { VirtualTime } from "./virtual-time.ts";

type Answer = Response | "pending";

const errorResponse = (text: string, status = 500): Response => new Response(text, { status });
const json = (value: unknown, index = "1"): Response =>
  new Response(JSON.stringify(value), {
    headers: { "Content-Type": "application/json", "X-Consul-Index": index },
  });
const heldBy = (Session: string): Response =>
  json([{ Key: "job", Value: null, Flags: 0, LockIndex: 1, Session }]);

/** @param script the responses to each kind of request, in order; the last one is repeated */
function scriptedClient(script: Readonly<Record<string, readonly (() => Answer)[]>>): {
  readonly client: Client;
  readonly time: VirtualTime;
} {
  const world = simPlatform({ seed: 1 });
  const counts = new Map<string, number>();
  const fetch = async (url: string, { signal }: RequestInit): Promise<Response> => {
    const { pathname, searchParams } = new URL(url);
    const verb = ["acquire", "release", "index"].find((name) => searchParams.has(name));
    const kind = pathname.startsWith("/v1/kv/") ? (verb ?? "get") : (pathname.split("/")[3] ?? "");
    const answers = script[kind] ?? [() => json(true)];
    const count = counts.get(kind) ?? 0;
    counts.set(kind, count + 1);
    const answer = answers[Math.min(count, answers.length - 1)]?.() ?? "pending";
    if (answer !== "pending") return answer;
    return new Promise((_, reject) => {
      signal?.addEventListener("abort", () => reject(signal.reason as Error));
    });
  };
  const runtime = { ...simRuntime(world, "10.0.0.1"), fetch };
  const client = new Client({ address: "http://agent", runtime });
  return { client, time: new VirtualTime(world.clock) };
}

test("lock() waits while no session can be created, and creates another one after it was invalidated", async () => {
  const { client, time } = scriptedClient({
    create: [
      () => errorResponse("No cluster leader"),
      () => errorResponse("rpc error making call: No cluster leader"),
      () => errorResponse("Check 'serfHealth' is in critical state"),
      () => errorResponse("rpc error making call: Missing node registration"),
      () => errorResponse("rpc error making call: Missing check 'serfHealth' registration"),
      () => json({ ID: "first" }),
      () => json({ ID: "second" }),
    ],
    acquire: [
      () => errorResponse('rpc error making call: invalid session "first"'),
      () => json(true),
    ],
    get: [() => heldBy(""), () => heldBy(""), () => heldBy("second")],
    index: [() => "pending"],
  });
  const lock = await time.until(client.lock("job"));
  expect(lock.fence.session).toBe("second");
  expect(lock.signal.aborted).toBe(false);
  await time.until(lock.release());
});

test("lock() can be aborted during an outage, and rejects at once for an invalid session", async () => {
  const abort = new AbortController();
  const down = scriptedClient({ create: [() => errorResponse("No cluster leader")] });
  const waiting = down.client.lock("job", { signal: abort.signal });
  const refused = expect(waiting).rejects.toThrow("enough");
  await down.time.advance(60_000);
  abort.abort(new Error("enough"));
  await refused;

  for (const [text, session] of [
    ["Missing check 'nope' registration", { Checks: ["nope"] }],
    ["Missing node registration", { Node: "nope" }],
  ] as const) {
    const { client, time } = scriptedClient({ create: [() => errorResponse(text)] });
    await expect(time.until(client.lock("job", { session }))).rejects.toThrow(text);
  }
});

test("a holder continues to watch the lock after an error, and is notified when another session has it", async () => {
  const { client, time } = scriptedClient({
    create: [() => json({ ID: "mine" })],
    get: [
      () => heldBy(""),
      () => heldBy("mine"),
      () => errorResponse("Permission denied", 403),
      () => heldBy("mine"),
      () => heldBy("other"),
    ],
    index: [() => errorResponse("Permission denied", 403)],
  });
  const { signal } = await time.until(client.lock("job"));
  const lost = new Promise((resolve) => signal.addEventListener("abort", resolve));
  await time.until(lost);
  expect(signal.reason).toBeInstanceOf(LockLostError);
  expect(signal.reason).toMatchObject({ message: "the session no longer holds the lock" });
});

test("lock() accepts a lock that the first, outdated response does not contain yet", async () => {
  const { client, time } = scriptedClient({
    create: [() => json({ ID: "mine" })],
    // The first response after the acquisition comes from a new leader.
    get: [() => heldBy(""), () => heldBy(""), () => heldBy("mine")],
    index: [() => "pending"],
  });
  const lock = await time.until(client.lock("job"));
  expect(lock.fence.session).toBe("mine");
  await time.until(lock.release());
});

test("lock() retries an unknown node for a minute, which starts at the first such error", async () => {
  const renewals = Array.from({ length: 20 }, () => () => json([]));
  const { client, time } = scriptedClient({
    create: [
      () => json({ ID: "first" }),
      () => errorResponse("Missing node registration"),
      () => json({ ID: "second" }),
    ],
    renew: [...renewals, () => errorResponse("Session id 'first' not found", 404), () => json([])],
    acquire: [() => json(false), () => json(true)],
    get: [() => heldBy("other"), () => heldBy("other"), () => heldBy("second")],
    index: [() => "pending"],
  });
  const waiting = client.lock("job");
  await time.advance(100_000);
  const lock = await time.until(waiting);
  expect(lock.fence.session).toBe("second");
  await time.until(lock.release());
});

test("lock() rejects if the node stays unknown, as in another datacenter", async () => {
  const { client, time } = scriptedClient({
    create: [() => errorResponse("Missing node registration")],
  });
  await expect(time.until(client.lock("job"))).rejects.toThrow("Missing node registration");
});

test("release() aborts the holder's signal before it releases the lock", async () => {
  const wasAborted: (boolean | undefined)[] = [];
  let signal: AbortSignal | undefined;
  const { client, time } = scriptedClient({
    create: [() => json({ ID: "mine" })],
    get: [() => heldBy("mine")],
    index: [() => "pending"],
    release: [
      () => {
        wasAborted.push(signal?.aborted);
        return json(true);
      },
    ],
  });
  const lock = await time.until(client.lock("job"));
  ({ signal } = lock);
  await time.until(Promise.all([lock.release(), lock.release()]));
  expect(wasAborted).toEqual([true]);
});

test.each([
  "No cluster leader",
  "rpc error making call: No cluster leader",
  "rpc error making call: EOF",
  "rpc error making call: session shutdown",
  "rpc error making call: read ECONNRESET",
  "rpc error making call: read ETIMEDOUT",
  "rpc error making call: read EHOSTUNREACH",
  "Not ready to serve consistent reads",
  "rpc error getting client: failed to get conn: dial tcp 10.0.0.1:8300: connect: no route to host",
  "rpc error getting client: failed to get conn: dial tcp 10.0.0.1:8300: connect: network is unreachable",
  "rpc error getting client: failed to get conn: rpc error: lead thread didn't get connection",
])("a watch continues after: %s", async (text) => {
  const { client, time } = scriptedClient({
    get: [() => errorResponse(text), () => heldBy("other")],
  });
  const watch = client.kv.watch("job");
  expect((await time.until(watch.next())).value).toMatchObject({ Session: "other" });
  await watch.return();
});
