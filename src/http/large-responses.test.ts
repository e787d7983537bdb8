import { expect, test } from "vitest";
import { testConfig } from "../config/testkit.ts";
import { RollcallError } from "../errors/index.ts";
import type { Clock } from "../platform/index.ts";
import { nodePlatform } from "../platform/node/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { LargeResponses } from "./large-responses.ts";
import type { LargeEncoding } from "./response.ts";
import { anEntry, META, startTestServer } from "./testkit.ts";

const ENCODED = { data: "", sizeBytes: 0 };
const pauseNothing = (): Disposable => ({ [Symbol.dispose]: () => {} });

/** Returns an encoding of portions that take 10 ms each, and that logs them. */
const encodingOf =
  (name: string, clock: Clock, log: string[]): LargeEncoding =>
  async (pause) => {
    for (const portion of [1, 2]) {
      await new Promise<void>((resolve) => void clock.after(10, resolve));
      log.push(`${name}${portion}`);
      await pause();
    }
    return ENCODED;
  };

test("encodes one large response at a time, and none for disconnected clients", async () => {
  const { clock } = simPlatform({ seed: 1 });
  const responses = new LargeResponses(clock, pauseNothing);
  const log: string[] = [];
  const clients = ["a", "b", "c", "d"].map((name) => {
    const controller = new AbortController();
    responses
      .encode(encodingOf(name, clock, log), controller.signal)
      .catch((error: unknown) => log.push(`${name}: ${(error as RollcallError).code}`));
    return controller;
  });
  const disconnect = (at: number) => clients[at]?.abort(new RollcallError("request/aborted"));
  clock.after(0, () => log.push("another request"));
  disconnect(1);
  clock.after(25, () => disconnect(2));
  await clock.run(100);
  expect(log).toEqual([
    "another request",
    "a1",
    "a2",
    "b: request/aborted",
    "c1",
    "c: request/aborted",
    "d1",
    "d2",
  ]);
});

test("receives no large replies of servers while many responses wait", async () => {
  const { clock } = simPlatform({ seed: 1 });
  const log: string[] = [];
  const responses = new LargeResponses(clock, () => {
    log.push("pause");
    return { [Symbol.dispose]: () => void log.push("resume") };
  });
  const { signal } = new AbortController();
  const encoded = ["a", "b", "c", "d", "e", "f"].map((name) =>
    responses.encode(encodingOf(name, clock, log), signal),
  );
  await clock.until(Promise.all(encoded));
  expect(log.join(" ")).toBe("pause a1 a2 b1 b2 resume c1 c2 d1 d2 e1 e2 f1 f2");
});

test("encoding takes half of the time while many responses wait", async () => {
  const { clock } = simPlatform({ seed: 1 });
  const responses = new LargeResponses(clock, pauseNothing);
  const { signal } = new AbortController();
  await clock.run(3_600_000);
  const startedAt = clock.now();
  const encode = () => responses.encode(encodingOf("", clock, []), signal);
  await clock.until(Promise.all(Array.from({ length: 9 }, encode)));
  expect(clock.now() - startedAt).toBe(5 * 40 + 4 * 20);
});

test.each(["/v1/kv/a?recurse", "/v1/kv/a?keys"])(
  "%s is aborted when the client disconnects",
  async (path) => {
    let onAborted: (reason: unknown) => void = () => {};
    const aborted = new Promise<unknown>((resolve) => (onAborted = resolve));
    const wait = (_: unknown, signal: AbortSignal | undefined) =>
      new Promise<never>((_resolve, reject) => {
        signal?.addEventListener("abort", () => {
          onAborted(signal.reason);
          reject(signal.reason as Error);
        });
      });
    await using server = await startTestServer({
      platform: nodePlatform(),
      handlers: { "KVS.List": wait, "KVS.ListKeys": wait },
    });
    const stream = await server.connect();
    stream.end(`GET ${path} HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n`);
    expect(await aborted).toMatchObject({ code: "request/aborted" });
  },
);

test("returns a large list", async () => {
  const Entries = [anEntry("a", "x".repeat(2_000_000))];
  await using server = await startTestServer({
    platform: nodePlatform(),
    handlers: { "KVS.List": () => ({ value: { Entries }, meta: META }) },
  });
  const { status, body } = await server.send({ path: "/v1/kv/a?recurse" });
  expect([status, body.length > 2_000_000]).toEqual([200, true]);
});

test("refuses a large request for authorizations, which its response would repeat", async () => {
  await using server = await startTestServer({
    platform: nodePlatform(),
    config: { acl: { ...testConfig.acl, enabled: true } },
  });
  const body = JSON.stringify([{ Resource: "key", Access: "read", Segment: "<".repeat(300_000) }]);
  const response = await server.send({ method: "POST", path: "/v1/internal/acl/authorize", body });
  expect(response.status).toBe(413);
});

test("refuses further results while many have waited for seconds", async () => {
  const { clock } = simPlatform({ seed: 1 });
  const responses = new LargeResponses(clock, pauseNothing);
  const { signal } = new AbortController();
  const statusOf = (encoding = encodingOf("", clock, [])) =>
    responses.encode(encoding, signal).then(
      () => 200,
      (error: RollcallError) => error.status,
    );
  const shared = encodingOf("", clock, []);
  const early = [...Array.from({ length: 200 }, () => statusOf()), statusOf(shared)];
  await clock.run(4000);
  expect(await clock.until(Promise.all([statusOf(), statusOf(shared)]))).toEqual([503, 200]);
  expect(new Set(await Promise.all(early))).toEqual(new Set([200]));

  // Clients of one result need its memory only once.
  for (let i = 0; i < 200; i += 1) void statusOf(shared);
  await clock.run(4000);
  expect(await clock.until(statusOf())).toBe(200);
});
