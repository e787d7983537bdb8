/** Clients that send a part of a request body, and then nothing. */
import { expect, test } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import { parseResponse, readStream, startTestServer, TEST_CONFIG } from "../testkit.ts";
import { BodyBudget, type BufferedBody } from "./body-budget.ts";

const HEAD = "HTTP/1.1\r\nHost: x\r\n";
const HALF_BODIES = [
  ["on the fast path", `PUT /v1/kv/a ${HEAD}Content-Length: 9\r\n\r\nhalf`],
  ["on Node's server", `PUT /v1/kv/a ${HEAD}Transfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n`],
  ["of a snapshot", `PUT /v1/snapshot ${HEAD}Content-Length: 99999\r\n\r\nhalf`],
  ["that no handler reads", `PUT /v1/agent/leave ${HEAD}Content-Length: 99999\r\n\r\nhalf`],
] as const;

test.each(HALF_BODIES.slice(0, 3))("half a body %s is answered with 408", async (_, request) => {
  const platform = simPlatform({ seed: 1 });
  await using server = await startTestServer({
    platform,
    snapshots: {
      save: () => Promise.reject(new Error("not used")),
      restore: async (chunks) => {
        for await (const _chunk of chunks);
      },
    },
  });
  const response = server.exchange(request);
  await platform.clock.run(31_000);
  expect(parseResponse(await response)).toMatchObject({
    status: 408,
    body: "Request body not received in time, minimum rate: 10000 bytes/s.",
  });
});

test.each(HALF_BODIES)(
  "connections with half a body %s do not lock out a client",
  async (_, request) => {
    const platform = simPlatform({ seed: 1 });
    const limits = { ...TEST_CONFIG.limits, httpMaxConnsPerClient: 3 };
    await using server = await startTestServer({ platform, config: { limits } });
    for (let i = 0; i < 3; i++) {
      const stream = await server.connect();
      stream.write(request);
      void readStream(stream);
    }
    const get = { path: "/" };
    await platform.clock.run(100);
    await expect(server.send(get)).rejects.toThrow("no HTTP response");
    await platform.clock.run(4000);
    expect((await server.send(get)).status).toBe(200);
  },
);

test.each(["", "Connection: upgrade\r\nUpgrade: websocket\r\n"])(
  "closes a connection at once that ends after half a body, with the headers %j",
  async (headers) => {
    const platform = simPlatform({ seed: 1 });
    await using server = await startTestServer({ platform });
    const stream = await server.connect();
    const received = readStream(stream);
    stream.end(`PUT /v1/kv/a ${HEAD}${headers}Content-Length: 9\r\n\r\nhalf`);
    await platform.clock.run(100);
    expect(stream.destroyed).toBe(true);
    expect(await received).toBe("");
  },
);

test("a body in thousands of small chunks closes its connection", async () => {
  const platform = simPlatform({ seed: 1 });
  await using server = await startTestServer({ platform });
  const stream = await server.connect();
  const head = `PUT /v1/kv/a ${HEAD}Transfer-Encoding: chunked\r\n\r\n`;
  stream.write(head + "1\r\na\r\n".repeat(4000));
  await platform.clock.run(100);
  expect(stream.destroyed).toBe(false);
  const received = readStream(stream);
  stream.write("1\r\na\r\n".repeat(100));
  await platform.clock.run(100);
  expect(await received).toBe("");
});

test("rejects the bodies that have waited longest when all exceed the budget", () => {
  const MIB = 1024 * 1024;
  const budget = new BodyBudget(simPlatform({ seed: 1 }).scheduler);
  const rejected: string[] = [];
  const body = (name: string): BufferedBody => ({
    sizeBytes: 0,
    reject: () => rejected.push(name),
  });
  const [stalled, active, complete, last] = ["stalled", "active", "complete", "last"].map(body);
  if (!stalled || !active || !complete || !last) throw new Error("missing");
  budget.add(active, 15 * MIB);
  budget.add(stalled, 15 * MIB);
  budget.add(complete, 30 * MIB);
  budget.remove(complete);
  budget.add(active, 15 * MIB);
  budget.add(last, 15 * MIB);
  expect(rejected).toEqual([]);
  budget.add(last, 10 * MIB);
  expect(rejected).toEqual(["stalled"]);
  budget.add(last, 100 * MIB);
  expect(rejected).toEqual(["stalled", "active"]);
});
