import { setImmediate } from "node:timers/promises";
import { describe, expect, test, vi } from "vitest";
import { RollcallError } from "../errors/index.ts";
import { testMemory } from "../limits/testkit.ts";
import { noLogger, noMeter } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { DEFAULT_QUERY } from "../rpc/index.ts";
import { createHandler } from "./handler.ts";
import { FakeCatalog, query, showMessage, testConfig, testRecursors } from "./testkit.ts";

function setUp(
  serviceTtlS: Readonly<Record<string, number>> = {},
  waitForStart?: () => Promise<void>,
) {
  const platform = simPlatform({ seed: "query" });
  const { clock, random } = platform;
  const delegate = new FakeCatalog(
    [1, 2, 3, 4, 5].map((n) => ({
      Node: `n${n}`,
      Address: `10.0.0.${n}`,
      Service: { Service: "web", Port: 80 + n },
    })),
  );
  const calls: object[] = [];
  const call: FakeCatalog["call"] = (method, args) => {
    calls.push(args);
    return delegate.call(method, args);
  };
  const config = { ...testConfig({ dns: { serviceTtlS } }), nodeName: "agent-node" };
  const handle = createHandler({
    memory: testMemory(),
    meter: noMeter,
    config: () => config,
    delegate: { call },
    clock,
    random,
    logger: noLogger,
    recursors: testRecursors(platform),
    waitForStart,
  });
  const sendQuery = async (name: string, type: string, edns?: number) => {
    const options = edns === undefined ? {} : { edns };
    const reply = await handle(query(name, type, options), "udp");
    return showMessage(reply ?? expect.fail("no reply"));
  };
  return { sendQuery, handle, delegate, calls };
}

describe("a prepared query receives the address of the client", () => {
  const sendQuery = async (
    packet: Uint8Array,
  ): Promise<readonly [source: unknown, reply: Buffer]> => {
    const { handle, delegate, calls } = setUp();
    delegate.queries.set("q", { Service: "web", TTL: "" });
    const reply = await handle(packet, "udp", "127.0.0.9");
    const [{ Source }] = calls as [{ Source: unknown }];
    return [Source, Buffer.from(reply ?? expect.fail("no reply"))];
  };

  test("from the datagram", async () => {
    const [source] = await sendQuery(query("q.query.consul", "A"));
    expect(source).toEqual({ Node: "", Ip: "127.0.0.9" });
  });

  test.each([
    ["00011800010203", "1.2.3.0", "00011818010203"],
    ["0002380020010db8000000", "2001:db8::", "0002383820010db8000000"],
    [
      "00028000200100000000000100000000000000f1",
      "2001:0:0:1::f1",
      "00028080200100000000000100000000000000f1",
    ],
  ])(
    "from the EDNS client subnet %s, which the reply repeats as its scope",
    async (option, Ip, echo) => {
      const data = Buffer.from(option, "hex");
      const plain = Buffer.from(query("q.query.consul", "A", { edns: 1232 }));
      const optionHeader = Buffer.from([0, 4 + data.length, 0, 8, 0, data.length]);
      const [source, reply] = await sendQuery(
        Buffer.concat([plain.subarray(0, -2), optionHeader, data]),
      );
      expect(source).toEqual({ Node: "", Ip });
      expect(reply.toString("hex")).toContain(echo);
    },
  );
});

test("returns as many instances as fit, in the order of the prepared query", async () => {
  const { sendQuery, delegate, calls } = setUp();
  delegate.queries.set("near.web", { Service: "web", TTL: "" });
  const inOrder = [1, 2, 3, 4, 5].map((n) => `near.web.query.consul. 0 IN A 10.0.0.${n}`);
  for (let i = 0; i < 5; i++) {
    expect((await sendQuery("near.web.query.consul", "A", 1232)).answer).toEqual(inOrder);
  }
  expect((await sendQuery("near.web.query.consul", "A")).answer).toEqual(inOrder.slice(0, 3));
  expect(calls[0]).toMatchObject({
    QueryIDOrName: "near.web",
    Agent: { Node: "agent-node" },
    Consistency: "stale",
  });
});

test("returns the SRV records of a prepared query, with the addresses of the nodes", async () => {
  const { sendQuery, delegate } = setUp();
  delegate.queries.set("q", { Service: "web", TTL: "" });
  const { answer, additional } = await sendQuery("q.query.consul", "SRV", 4096);
  expect(answer[0]).toBe("q.query.consul. 0 IN SRV 1 1 81 n1.node.dc1.consul.");
  expect(additional[0]).toBe("n1.node.dc1.consul. 0 IN A 10.0.0.1");
});

test("returns the instances with a named port, and its number", async () => {
  const { sendQuery, delegate } = setUp();
  const Ports = [
    { Name: "http", Port: 80, Default: true },
    { Name: "admin", Port: 9901, Default: false },
  ];
  const Service = { Service: "web", ID: "ported", Port: 80, Ports };
  delegate.register({ Node: "n9", Address: "10.0.0.9", Service });
  delegate.queries.set("q", { Service: "web", TTL: "" });
  for (const name of ["web.service", "_web._tcp.service", "_web._tcp", "q.query"]) {
    const question = `${name}.admin.port.consul`;
    expect((await sendQuery(question, "SRV")).answer).toEqual([
      `${question}. 0 IN SRV 1 1 9901 n9.node.dc1.consul.`,
    ]);
    expect(await sendQuery(`${name}.smtp.port.consul`, "SRV")).toMatchObject({ rcode: "NXDOMAIN" });
  }
  const { answer } = await sendQuery("web.service.admin.port.dc1.dc.consul", "A");
  expect(answer).toEqual(["web.service.admin.port.dc1.dc.consul. 0 IN A 10.0.0.9"]);
});

describe("the TTL of a prepared query overrides the service's", () => {
  test.each([
    ["7s", 7],
    ["1500ms", 1],
    ["", 9],
    ["0s", 0],
  ])("%j: %i", async (TTL, ttlS) => {
    const { sendQuery, delegate } = setUp({ web: 9 });
    delegate.queries.set("q", { Service: "web", TTL });
    expect((await sendQuery("q.query.consul", "A")).answer[0]).toContain(` ${ttlS} IN A `);
  });
});

test("runs a prepared query for each question", async () => {
  const { sendQuery, delegate, calls } = setUp();
  delegate.queries.set("q", { Service: "web", TTL: "" });
  for (let i = 1; i <= 3; i++) {
    expect((await sendQuery("q.query.consul", "A")).answer).toHaveLength(3);
    expect(calls).toHaveLength(i);
  }
});

test("returns NXDOMAIN without results, and SERVFAIL after an error", async () => {
  const { sendQuery, delegate } = setUp();
  delegate.queries.set("empty", { Service: "none", TTL: "" });
  for (const name of ["ghost.query.consul", "empty.query.consul", "empty.query.dc9.consul"]) {
    expect(await sendQuery(name, "A")).toMatchObject({ rcode: "NXDOMAIN", answer: [] });
  }
  delegate.failure = new RollcallError("request/refused", "templates by name only");
  expect((await sendQuery("ghost.query.consul", "A")).rcode).toBe("SERVFAIL");
});

/** Serves 20,000 instances, and notes the position of each one that is read. */
async function setUpHugeService() {
  const pause = vi.fn(() => setImmediate());
  const { sendQuery, delegate } = setUp({}, pause);
  const { value, meta } = await delegate.call("Health.ServiceNodes", {
    ...DEFAULT_QUERY,
    ServiceName: "web",
    ServiceTags: [],
    NodeMetaFilters: {},
    Status: "any",
  });
  const first = value.Nodes[0] ?? expect.fail("no instance");
  const read = new Set<number>();
  const Nodes = Array.from({ length: 20_000 }, (_, at) => {
    const service = { ...first.Service, Address: `10.0.${at >> 8}.${at & 255}` };
    return {
      ...first,
      get Service() {
        read.add(at);
        return service;
      },
    };
  });
  vi.spyOn(delegate, "call").mockResolvedValue({ value: { Nodes }, meta });
  return { sendQuery, read, pause };
}

// The first portion has 4,096 items, and each further one 256. A shuffle takes 20,000.
test.each([
  ["web.service.consul", "A", 3, 20_000 + 16_384],
  ["web.service.consul", "AAAA", 0, 2 * 20_000],
  ["web.service.consul", "SRV", 3, 3 * 20_000 + 16_384 - 4096],
  ["web.service.grpc.port.consul", "A", 0, 20_000],
])("%s %s: queries share a scan in portions", { tags: "ci" }, async (name, type, count, items) => {
  const { sendQuery, pause } = await setUpHugeService();
  const replies = await Promise.all(Array.from({ length: 10 }, () => sendQuery(name, type)));
  for (const { answer = [] } of replies) expect(answer).toHaveLength(count);
  expect(Math.abs(pause.mock.calls.length - (items - 4096) / 256)).toBeLessThan(6);
});

test("an address query reads only the sample of a huge service", { tags: "ci" }, async () => {
  const { sendQuery, read } = await setUpHugeService();
  expect((await sendQuery("web.service.consul", "A")).answer).toHaveLength(3);
  expect(read.size).toBe(16_384);
});

test("only the first query for a missing type reads the instances", { tags: "ci" }, async () => {
  const { sendQuery, read } = await setUpHugeService();
  const first = await sendQuery("web.service.consul", "AAAA");
  expect(first).toMatchObject({ rcode: "NOERROR", authority: [expect.stringContaining("SOA")] });
  expect(read.size).toBe(20_000);

  read.clear();
  expect(await sendQuery("web.service.consul", "AAAA")).toEqual(first);
  expect(read.size).toBe(0);
  expect((await sendQuery("web.service.consul", "A")).answer).toHaveLength(3);
});

test.each(["A", "SRV"])(
  "returns a random selection of all instances of a huge service: %s",
  { tags: "ci" },
  async (type) => {
    const { sendQuery } = await setUpHugeService();
    const replies = [];
    for (let left = 30; left > 0; left -= 1) {
      replies.push(await sendQuery("web.service.consul", type));
    }
    expect(replies[0]?.answer).toHaveLength(3);
    // Instances after the first 16,384.
    expect(JSON.stringify(replies)).toMatch(/10\.0\.(6[4-9]|7\d)\./);
  },
);
