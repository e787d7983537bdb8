import { expect, test } from "vitest";
import { testMemoryWith } from "../limits/testkit.ts";
import { noLogger, noMeter } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { createHandler } from "./handler.ts";
import { NAMES_PER_LEVEL_MAX } from "./resolved-names.ts";
import {
  FakeCatalog,
  query,
  showMessage,
  testConfig,
  testRecursors,
  type ShownMessage,
} from "./testkit.ts";
import type { Transport } from "./truncate.ts";

const POOL_BYTES = 64 * 1024 * 1024;

/** Instances of a service, with consecutive ports. `addressOf` returns a name. */
interface Aliases {
  readonly service: string;
  readonly count: number;
  readonly addressOf: (i: number) => string;
}

function setUp(aliases: readonly Aliases[], waitForStart?: () => Promise<void>) {
  const platform = simPlatform({ seed: "aliases" });
  const delegate = new FakeCatalog();
  for (const { service, count, addressOf } of aliases) {
    for (let i = 0; i < count; i++) {
      const Service = { ID: `${service}${i}`, Service: service, Port: i, Address: addressOf(i) };
      delegate.register({ Node: "n1", Address: "10.0.0.1", Service });
    }
  }
  const handle = createHandler({
    memory: testMemoryWith("requests", POOL_BYTES),
    ...platform,
    meter: noMeter,
    config: () => testConfig(),
    delegate,
    logger: noLogger,
    recursors: testRecursors(platform),
    waitForStart,
  });
  const sendQuery = async (transport: Transport, edns?: number): Promise<ShownMessage> => {
    const packet = query("a.service.consul", "SRV", edns === undefined ? {} : { edns });
    const reply = (await handle(packet, transport)) ?? expect.fail("no reply");
    return showMessage(transport === "tcp" ? reply.subarray(2) : reply);
  };
  return { delegate, sendQuery };
}

test("resolves each name once, if thousands of instances have the name of another service", async () => {
  const { delegate, sendQuery } = setUp([
    { service: "a", count: 4000, addressOf: () => "b.service.consul" },
    { service: "b", count: 4000, addressOf: () => "c.service.consul" },
    { service: "c", count: 4000, addressOf: () => "10.0.0.9" },
  ]);
  for (const [transport, answers] of [["udp", 3] as const, ["tcp", 1024] as const]) {
    delegate.callCount = 0;
    const { answer, additional } = await sendQuery(transport);
    expect(answer).toHaveLength(answers);
    expect(additional).toEqual([
      "b.service.consul. 0 IN CNAME c.service.consul.",
      "c.service.consul. 0 IN A 10.0.0.9",
    ]);
    expect(delegate.callCount).toBe(3);
  }
});

test.each([
  ["udp", undefined, 3],
  ["udp", 4096, NAMES_PER_LEVEL_MAX],
  ["tcp", undefined, NAMES_PER_LEVEL_MAX],
] as const)(
  "resolves only the names that a reply can contain: %s, EDNS %s: %i names",
  async (transport, edns, names) => {
    const { delegate, sendQuery } = setUp([
      { service: "a", count: 500, addressOf: (i) => `b${i}.service.consul` },
      ...Array.from({ length: 500 }, (_, i) => ({
        service: `b${i}`,
        count: 1,
        addressOf: () => "10.0.0.9",
      })),
    ]);
    const { answer, additional } = await sendQuery(transport, edns);
    const resolved = answer.slice(0, names).map((record) => record.split(" ").at(-1));
    const addresses = additional.filter((record) => record.endsWith("10.0.0.9"));
    expect(addresses.map((record) => record.split(" ")[0])).toEqual(resolved);
    expect(delegate.callCount).toBe(1 + names);
  },
);

test("reads one large service in each iteration of the event loop", async () => {
  const { clock, scheduler } = simPlatform({ seed: 1 });
  const { delegate, sendQuery } = setUp(
    [{ service: "a", count: 20, addressOf: (i) => `tag${i}.b.service.consul` }],
    // Each read takes 300 ms.
    () => scheduler.wait("normal", "").then(() => scheduler.spend(300)),
  );
  const reply = sendQuery("tcp");
  await clock.settle();
  expect(delegate.callCount).toBe(2);
  expect((await clock.until(reply)).answer).toHaveLength(20);
  expect(delegate.callCount).toBe(21);
});

test("fails a query that needs further names while the waiting queries have large results", async () => {
  let start = (): void => {};
  const started = new Promise<void>((resolve) => (start = resolve));
  const { delegate, sendQuery } = setUp(
    [{ service: "b", count: 1, addressOf: () => "10.0.0.9" }],
    () => started,
  );
  const Service = {
    ID: "a",
    Service: "a",
    Address: "b.service.consul",
    Tags: ["x".repeat(POOL_BYTES / 8)],
  };
  delegate.register({ Node: "n1", Address: "10.0.0.1", Service });
  // As on a client agent, each query gets a result of its own.
  const call = delegate.call.bind(delegate);
  delegate.call = async (...args: Parameters<typeof call>) => {
    const reply = (await call(...args)) as { readonly value: object };
    return { ...reply, value: { ...reply.value } };
  };
  const countAdditional = async () => (await sendQuery("tcp")).additional.length;
  const counts = [countAdditional(), countAdditional()];
  expect(await sendQuery("tcp")).toMatchObject({ rcode: "SERVFAIL", answer: [] });
  start();
  expect(await Promise.all(counts)).toEqual([1, 1]);
  expect(await countAdditional()).toBe(1);
});
