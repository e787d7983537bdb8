import * as dnsPacket from "dns-packet";
import * as fc from "fast-check";
import { expect, test, vi } from "vitest";
import type { RuntimeConfig } from "../config/index.ts";
import { RollcallError } from "../errors/index.ts";
import { testMemory } from "../limits/testkit.ts";
import { noLogger, noMeter, type LogFields, type Logger } from "../platform/index.ts";
import { simPlatform, SimRandom } from "../platform/sim/index.ts";
import { createHandler, type Handle } from "./handler.ts";
import {
  FakeCatalog,
  query,
  showMessage,
  testConfig,
  testRecursors,
  type Registration,
  type ShownMessage,
} from "./testkit.ts";

const WEB: readonly Registration[] = [
  { Node: "n1", Address: "10.0.0.1", Service: { Service: "web", Port: 80 } },
  { Node: "n2", Address: "10.0.0.2", Service: { Service: "web", Port: 81, Address: "fe80::2" } },
];

function setUp(registrations: readonly Registration[] = WEB) {
  const platform = simPlatform({ seed: "handler" });
  const { clock, random } = platform;
  const recursors = testRecursors(platform);
  const delegate = new FakeCatalog(registrations);
  const lines: { message: string; fields: LogFields | undefined }[] = [];
  const logger: Logger = {
    ...noLogger,
    error: (message, fields) => void lines.push({ message, fields }),
  };
  const state: { config: RuntimeConfig } = { config: testConfig() };
  const handle = createHandler({
    memory: testMemory(),
    meter: noMeter,
    config: () => state.config,
    delegate,
    clock,
    random,
    logger,
    recursors,
  });
  return { clock, delegate, lines, state, handle, sendQuery: createSender(handle) };
}

function createSender(handle: Handle) {
  return async (name: string, type: string, edns?: number): Promise<ShownMessage> => {
    const reply = await handle(query(name, type, edns === undefined ? {} : { edns }), "udp");
    return showMessage(reply ?? expect.fail("no reply"));
  };
}

test("repeats the ID, RD and the question in its upper and lower case", async () => {
  const { handle } = setUp();
  for (const id of [1, 0xbeef]) {
    const reply = await handle(query("WEB.service.Consul", "A", { id, rd: false }), "udp");
    const message = dnsPacket.decode(reply ?? expect.fail("no reply"));
    expect([message.id, message.flag_rd, message.questions[0]?.name]).toEqual([
      id,
      false,
      "WEB.service.Consul",
    ]);
    expect(message.answers[0]).toMatchObject({ name: "WEB.service.Consul", data: "10.0.0.1" });
  }
});

test("uses changes of the catalog and the configuration at once", async () => {
  const { sendQuery, delegate, state } = setUp();
  expect((await sendQuery("web.service.consul", "A")).answer).toHaveLength(1);
  delegate.register({ Node: "n3", Address: "10.0.0.3", Service: { Service: "web", Port: 80 } });
  expect((await sendQuery("web.service.consul", "A")).answer).toHaveLength(2);
  state.config = testConfig({ dns: { serviceTtlS: { web: 9 } } });
  expect((await sendQuery("web.service.consul", "A")).answer[0]).toContain(" 9 IN A ");
  state.config = testConfig({ dnsDomain: "Other.Zone" });
  expect((await sendQuery("web.service.consul", "A")).rcode).toBe("REFUSED");
  expect((await sendQuery("web.service.other.zone", "A")).answer).toHaveLength(2);
});

test("uses the current time as SOA serial", async () => {
  const { handle, clock } = setUp();
  const serial = async (): Promise<number> => {
    const reply = await handle(query("ghost.service.consul", "A"), "udp");
    const soa = dnsPacket.decode(reply ?? expect.fail("no reply")).authorities[0];
    return soa?.type === "SOA" ? soa.data.serial : expect.fail("no SOA");
  };
  expect(await serial()).toBe(Math.floor(clock.wallMs() / 1000));
  clock.advance(5000);
  expect(await serial()).toBe(Math.floor(clock.wallMs() / 1000));
});

test("returns the same SOA for different names of a domain that do not exist", async () => {
  const { sendQuery, state } = setUp();
  const soaFor = async (names: readonly string[]): Promise<Set<string | undefined>> => {
    const replies: ShownMessage[] = [];
    for (const name of names) replies.push(await sendQuery(name, "A"));
    return new Set(replies.map(({ authority }) => authority[0]));
  };
  const names = ["ns", "db", "hostmaster", "a.ns", "x.service", "yy.service"];
  expect(await soaFor(names.map((name) => `${name}.consul`))).toEqual(
    new Set(["consul. 0 IN SOA ns.consul. hostmaster.consul. 3600 600 86400 0"]),
  );
  state.config = testConfig({ dnsDomain: "consul.example.com", dnsAltDomain: "svc.example.com" });
  const alternative = ["a", "abcdef", "a.b"].map((name) => `${name}.service.svc.example.com`);
  const main = ["a", "abcdef"].map((name) => `${name}.service.consul.example.com`);
  expect(await soaFor([...alternative, ...main])).toEqual(
    new Set([
      "svc.example.com. 0 IN SOA ns.svc.example.com. hostmaster.svc.example.com. 3600 600 86400 0",
      "consul.example.com. 0 IN SOA ns.consul.example.com. hostmaster.consul.example.com. 3600 600 86400 0",
    ]),
  );
});

test("returns SERVFAIL if the catalog cannot be read, and logs once a second", async () => {
  const { sendQuery, delegate, lines, clock } = setUp();
  delegate.failure = new RollcallError("raft/no-leader");
  for (let i = 0; i < 5; i++) {
    const reply = await sendQuery("web.service.consul", "A", 1232);
    expect([reply.rcode, reply.flags, reply.additional]).toEqual([
      "SERVFAIL",
      "aa rd",
      [". OPT 1232 v0 0"],
    ]);
  }
  expect(lines).toEqual([{ message: "rpc error", fields: { error: "No cluster leader" } }]);
  clock.advance(1000);
  await sendQuery("1.0.0.10.in-addr.arpa", "PTR");
  expect(lines[1]?.fields).toMatchObject({ error: "No cluster leader", omitted: 4 });
  delegate.failure = undefined;
  expect((await sendQuery("web.service.consul", "A")).rcode).toBe("NOERROR");
});

test("omits only the records of an unreachable datacenter", async () => {
  const { sendQuery, delegate, lines } = setUp([
    { Node: "n1", Address: "10.0.0.1", Service: { Service: "web", Port: 80 } },
    {
      Node: "n2",
      Address: "10.0.0.2",
      Service: { Service: "web", Port: 81, Address: "far.service.dc2.consul" },
    },
  ]);
  delegate.unreachableDatacenter = "dc2";
  const { rcode, answer, additional } = await sendQuery("web.service.consul", "SRV");
  expect(rcode).toBe("NOERROR");
  expect(answer.toSorted()).toEqual([
    "web.service.consul. 0 IN SRV 1 1 80 n1.node.dc1.consul.",
    "web.service.consul. 0 IN SRV 1 1 81 far.service.dc2.consul.",
  ]);
  expect(additional).toEqual(["n1.node.dc1.consul. 0 IN A 10.0.0.1"]);
  expect(lines).toEqual([{ message: "rpc error", fields: { error: "No cluster leader" } }]);
  expect((await sendQuery("far.service.dc2.consul", "A")).rcode).toBe("SERVFAIL");
});

test("returns the SOA without name servers if the catalog cannot be read", async () => {
  const { sendQuery, delegate, lines } = setUp();
  delegate.failure = new RollcallError("raft/no-leader");
  const { rcode, answer, authority } = await sendQuery("consul", "SOA");
  const soa = "consul. 0 IN SOA ns.consul. hostmaster.consul. 3600 600 86400 0";
  expect([rcode, answer, authority]).toEqual(["NOERROR", [soa], []]);
  expect(await sendQuery("consul", "NS")).toMatchObject({ rcode: "NOERROR", answer: [] });
  expect(lines).toHaveLength(1);
});

test("uses an .addr target for a node whose name is not a valid DNS name", async () => {
  const { sendQuery } = setUp([
    { Node: "x".repeat(70), Address: "10.0.0.7", Service: { Service: "web", Port: 7 } },
    {
      Node: "n1",
      Address: "10.0.0.1",
      Service: { Service: "bad", Address: `${"y".repeat(70)}.com` },
    },
  ]);
  const srv = await sendQuery("web.service.consul", "SRV");
  expect(srv.answer).toEqual(["web.service.consul. 0 IN SRV 1 1 7 0a000007.addr.dc1.consul."]);
  expect(srv.additional).toEqual(["0a000007.addr.dc1.consul. 0 IN A 10.0.0.7"]);
  expect((await sendQuery("bad.service.consul", "A")).answer).toEqual([]);
});

test("splits long metadata into several TXT strings", async () => {
  const long = "v".repeat(500);
  const { sendQuery } = setUp([{ Node: "n1", Address: "10.0.0.1", NodeMeta: { long } }]);
  const { answer } = await sendQuery("n1.node.consul", "TXT", 1232);
  expect(answer).toEqual([
    `n1.node.consul. 0 IN TXT "${`long=${long}`.slice(0, 255)}" "${`long=${long}`.slice(255)}"`,
  ]);
});

test("omits metadata that exceeds the size of a message", async () => {
  const { sendQuery } = setUp([
    { Node: "n1", Address: "10.0.0.1", NodeMeta: { huge: "v".repeat(200_000), env: "prod" } },
  ]);
  const { answer } = await sendQuery("n1.node.consul", "ANY", 65_535);
  expect(answer).toEqual([
    "n1.node.consul. 0 IN A 10.0.0.1",
    'n1.node.consul. 0 IN TXT "env=prod"',
  ]);
});

test("translates addresses only in other datacenters", async () => {
  const wan = { wan: { Address: "198.51.100.1", Port: 9 } };
  const registration = { Node: "n1", Address: "10.0.0.1" };
  const { delegate, state, sendQuery } = setUp([
    { ...registration, Service: { Service: "web", Port: 80, TaggedAddresses: wan } },
  ]);
  const call = delegate.call.bind(delegate);
  // The same services exist in every datacenter.
  delegate.call = (method, args) => call(method, { ...args, Datacenter: "" });
  state.config = testConfig({ translateWanAddrs: true });
  expect((await sendQuery("web.service.consul", "A")).answer[0]).toMatch(/ A 10\.0\.0\.1$/);
  expect((await sendQuery("web.service.dc2.consul", "A")).answer[0]).toMatch(/ A 198\.51\.100\.1$/);
  expect((await sendQuery("web.service.dc2.consul", "SRV")).answer[0]).toMatch(
    / SRV 1 1 9 c6336401\.addr\.dc2\.consul\.$/,
  );
  expect((await sendQuery("web.service.dc1.consul", "A")).answer[0]).toMatch(/ A 10\.0\.0\.1$/);
});

test("needs two calls for a reverse lookup, whatever the number of services", async () => {
  const lan_ipv4 = { Address: "10.9.0.2", Port: 1 };
  const { sendQuery, delegate } = setUp([
    { Node: "n1", Address: "10.0.0.1", Service: { Service: "web", Address: "10.9.0.1" } },
    // Has 10.9.0.2 only as a tagged address.
    {
      Node: "n2",
      Address: "10.0.0.2",
      Service: { Service: "api", Address: "10.9.0.3", TaggedAddresses: { lan_ipv4 } },
    },
    { Node: "n3", Address: "10.0.0.3", Service: { Service: "db", Address: "10.9.0.2" } },
    { Node: "n4", Address: "10.0.0.4", Service: { Service: "six", Address: "2001:db8::1:0:0:1" } },
  ]);
  const six = `${"1000000000001000000000008bd01002".split("").join(".")}.ip6.arpa`;
  for (const [name, service] of [
    ["1.0.9.10.in-addr.arpa", "web"],
    ["2.0.9.10.in-addr.arpa", "db"],
    [six, "six"],
  ] as const) {
    const before = delegate.callCount;
    const { answer } = await sendQuery(name, "PTR");
    expect(answer).toEqual([`${name}. 0 IN PTR ${service}.service.dc1.consul.`]);
    expect(delegate.callCount - before).toBe(2);
  }
});

const RUNS = Number(process.env["FUZZ_RUNS"] ?? 100_000);

test(`sends a valid reply or none to ${RUNS} mangled packets`, { tags: "fuzz" }, async () => {
  const registrations: Registration[] = [
    ...WEB,
    { Node: "n3", Address: "n1.node.consul", NodeMeta: { a: "b" } },
    {
      Node: "n3",
      Address: "n1.node.consul",
      Service: { Service: "ext", Address: "ext.service.consul" },
    },
  ];
  const { handle } = setUp(registrations);
  const questions = [
    ["web.service.consul", "SRV"],
    ["_web._tcp.dc1.consul", "SRV"],
    ["n3.node.consul", "ANY"],
    ["ext.service.consul", "A"],
    ["0a000001.addr.consul", "A"],
    ["consul", "SOA"],
    ["1.0.0.10.in-addr.arpa", "PTR"],
  ] as const;
  const seeds = questions.flatMap(([name, type]) => [
    query(name, type),
    query(name, type, { edns: 1232 }),
  ]);
  const random = new SimRandom("fuzz");
  let answered = 0;
  for (let i = 0; i < RUNS; i++) {
    const packet = mangle(seeds[i % seeds.length] ?? new Uint8Array(0), random);
    const reply = await handle(packet, "udp");
    if (reply === undefined) continue;
    answered += 1;
    const { type, id } = dnsPacket.decode(reply);
    const isValid = type === "response" && id === (((packet[0] ?? 0) << 8) | (packet[1] ?? 0));
    if (isValid && reply.length <= 65_507) continue;
    expect.fail(`${Buffer.from(packet).toString("hex")} got ${Buffer.from(reply).toString("hex")}`);
  }
  expect(answered).toBeGreaterThan(RUNS * 0.3);
});

function mangle(seed: Uint8Array, random: SimRandom): Uint8Array {
  const packet = seed.slice(0, random.chance(0.2) ? random.between(0, seed.length) : seed.length);
  for (let n = random.between(0, 4); n > 0 && packet.length > 0; n--) {
    const at = random.between(0, packet.length - 1);
    packet[at] = random.chance(0.5)
      ? random.between(0, 255)
      : (packet[at] ?? 0) ^ (1 << random.between(0, 7));
  }
  if (!random.chance(0.1)) return packet;
  return Uint8Array.from([...packet, ...random.bytes(random.between(0, 40))]);
}

test("returns a valid reply for any name in the domain", async () => {
  const { handle } = setUp();
  const label = fc.oneof(
    fc.constantFrom(
      "service",
      "node",
      "addr",
      "query",
      "_web",
      "_tcp",
      "web",
      "n1",
      "dc1",
      "0a000001",
    ),
    fc.stringMatching(/^[!-~]{1,12}$/).filter((text) => !text.includes(".")),
  );
  await fc.assert(
    fc.asyncProperty(
      fc.array(label, { maxLength: 6 }),
      fc.constantFrom("A", "SRV", "TXT", "ANY", "NS", "SOA", "CNAME", "PTR"),
      async (labels, type) => {
        const reply = await handle(query([...labels, "consul"].join("."), type), "udp");
        const { rcode } = showMessage(reply ?? expect.fail("no reply"));
        expect(["NOERROR", "NXDOMAIN"]).toContain(rcode);
      },
    ),
    { numRuns: 1000 },
  );
});

test.each([
  ["web.service.consul", ["own"]],
  ["web.service.dc1.consul", ["own"]],
  ["web.service.dc2.consul", []],
  ["web.query.consul", []],
])(
  "reads %s with the token of the caller only if it stays in this datacenter",
  async (name, expected) => {
    const { delegate, handle } = setUp();
    const call = vi.spyOn(delegate, "call");
    await handle(query(name, "A"), "udp", "", "own");
    expect(call).toHaveBeenCalled();
    const tokens = call.mock.calls.map(([, args]) => (args as { Token?: string }).Token);
    expect(tokens.filter(Boolean)).toEqual(expected);
  },
);
