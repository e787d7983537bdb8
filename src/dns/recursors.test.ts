/** Tests forwarding to recursors through the DNS server. */
import * as dnsPacket from "dns-packet";
import * as fc from "fast-check";
import { expect, onTestFinished, test } from "vitest";
import { RollcallError } from "../errors/index.ts";
import { testMemory } from "../limits/testkit.ts";
import { noLogger, noMeter, type LogFields } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { encodeName } from "./names.ts";
import { ATTEMPTS_MAX, RECURSIONS_MAX, Recursors } from "./recursors.ts";
import { startDnsServer } from "./server.ts";
import { parseRecursor } from "./settings.ts";
import { FakeCatalog, query, showMessage, testConfig, type Registration } from "./testkit.ts";

const AGENT = { host: "127.0.0.1", port: 8600 };
const CATALOG: readonly Registration[] = [
  { Node: "n1", Address: "10.0.0.1", Service: { Service: "web", Port: 80 } },
  { Node: "ext", Address: "Host.Example.com" },
  { Node: "n2", Address: "10.0.0.2", Service: { Service: "many", Address: "many.example.com" } },
  { Node: "n3", Address: "10.0.0.3", Service: { Service: "in", Address: "web.service.consul" } },
];

/**
 * Returns the response of a simulated recursor, or undefined for none. `bytes` replaces the other
 * fields.
 */
type Script = (
  name: string,
  received: dnsPacket.DecodedMessage,
) => { rcode?: number; addresses?: readonly string[]; bytes?: Uint8Array } | undefined;

async function start(recursors: readonly string[], strategy = "sequential") {
  const platform = simPlatform({ seed: "recursors" });
  const lines: LogFields[] = [];
  const recordingLogger = {
    ...noLogger,
    error: (_: string, fields?: LogFields) => void lines.push(fields ?? {}),
  };
  const logger = {
    ...recordingLogger,
    named: () => ({ ...recordingLogger, named: () => recordingLogger }),
  };
  const state = {
    config: testConfig({ dns: { recursion: { recursors, timeoutMs: 1000, strategy } } }),
  };
  const delegate = new FakeCatalog(CATALOG);
  const server = await startDnsServer({
    memory: testMemory(),
    platform,
    meter: noMeter,
    logger,
    delegate,
    config: () => state.config,
  });
  onTestFinished(() => server[Symbol.asyncDispose]());

  /**
   * Starts a recursor.
   *
   * @returns the queries that it receives
   */
  const recursor = async (
    host: string,
    script: Script,
    port = 53,
  ): Promise<dnsPacket.DecodedMessage[]> => {
    const queries: dnsPacket.DecodedMessage[] = [];
    const reply = (bytes: Uint8Array): Uint8Array | undefined => {
      const received = dnsPacket.decode(Buffer.from(bytes));
      queries.push(received);
      const response = script(received.questions[0]?.name ?? "", received);
      if (response === undefined) return undefined;
      return response.bytes ?? responseTo(bytes, response.rcode ?? 0, response.addresses ?? []);
    };
    const socket = await platform.network.bindDatagram({ host, port }, (bytes, from) => {
      const answer = reply(bytes);
      if (answer !== undefined) socket.send(answer, { ...from });
    });
    await platform.network.listen({ host, port }, (stream) => {
      stream.on("data", (chunk: Buffer) => {
        const answer = reply(chunk.subarray(2));
        if (answer !== undefined) stream.write(withLength(answer));
      });
    });
    return queries;
  };

  const sendPacket = async (bytes: Uint8Array, waitMs = 0): Promise<Uint8Array | undefined> => {
    let answer: Uint8Array | undefined;
    const local = { host: "127.0.0.1", port: 0 };
    const socket = await platform.network.bindDatagram(local, (received) => (answer = received));
    socket.send(bytes, AGENT);
    await platform.clock.settle();
    await platform.clock.run(waitMs);
    await socket[Symbol.asyncDispose]();
    return answer;
  };
  const sendQuery = async (name: string, type = "A", edns?: number, waitMs = 0) =>
    showMessage(
      (await sendPacket(query(name, type, edns === undefined ? {} : { edns }), waitMs)) ??
        expect.fail(`no answer about ${name}`),
    );
  return { platform, server, state, delegate, lines, recursor, sendPacket, sendQuery };
}

/** A record header: the question's name, type A, class IN, a TTL of 99 s, four bytes of data. */
const RECORD_START = [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 99, 0, 4];

/** Returns a response with A records and without OPT. */
function responseTo(received: Uint8Array, rcode: number, addresses: readonly string[]): Uint8Array {
  const { name } = dnsPacket.decode(Buffer.from(received)).questions[0] ?? { name: "" };
  const questionEnd = 12 + (name === "" ? 1 : name.length + 2) + 4;
  const records = addresses.flatMap((address) => [
    ...RECORD_START,
    ...address.split(".").map(Number),
  ]);
  const bytes = Uint8Array.from([...received.subarray(0, questionEnd), ...records]);
  bytes.set(
    [0x81, 0x80 | rcode, 0, 1, addresses.length >> 8, addresses.length & 0xff, 0, 0, 0, 0],
    2,
  );
  return bytes;
}

function withLength(message: Uint8Array): Uint8Array {
  return Uint8Array.from([message.length >> 8, message.length & 0xff, ...message]);
}

test("forwards a query for another domain and its response unchanged", async () => {
  const { recursor, sendPacket } = await start(["10.9.0.1"]);
  const queries = await recursor("10.9.0.1", () => ({ addresses: ["7.7.7.7"] }));
  const reply = await sendPacket(query("Www.Example.COM", "A", { id: 4660, edns: 1400 }));
  expect(queries).toHaveLength(1);
  expect(queries[0]?.questions[0]?.name).toBe("Www.Example.COM");
  expect(queries[0]?.additionals[0]).toMatchObject({ type: "OPT", udpPayloadSize: 1400 });
  const message = dnsPacket.decode(reply ?? expect.fail("no reply"));
  expect(message.id).toBe(4660);
  expect([message.flag_aa, message.flag_ra]).toEqual([false, true]);
  expect(showMessage(reply ?? expect.fail("no reply")).answer).toEqual([
    "Www.Example.COM. 99 IN A 7.7.7.7",
  ]);
});

test("sends random IDs to recursors, not the client's", async () => {
  const { recursor, sendPacket } = await start(["10.9.0.1"]);
  const queries = await recursor("10.9.0.1", () => ({ rcode: 3 }));
  for (let i = 0; i < 50; i++) await sendPacket(query("nx.example.com", "A", { id: 7 }));
  expect(new Set(queries.map(({ id }) => id)).size).toBeGreaterThan(45);
});

test("tries the next recursor after SERVFAIL, REFUSED, a closed port or a timeout, but not after NXDOMAIN", async () => {
  const { recursor, sendQuery, lines } = await start([
    "10.9.0.1",
    "10.9.0.2:5300",
    "10.9.0.3",
    "10.9.0.4",
  ]);
  let rcode = 3;
  const first = await recursor("10.9.0.1", () => ({ rcode }));
  await recursor("10.9.0.3", () => undefined);
  const last = await recursor("10.9.0.4", () => ({ addresses: ["7.7.7.7"] }));
  expect((await sendQuery("a.example.com")).rcode).toBe("NXDOMAIN");
  expect(last).toHaveLength(0);
  for (rcode of [2, 5]) {
    // One timeout, of the recursor that does not respond.
    expect((await sendQuery("a.example.com", "A", undefined, 1000)).answer).toHaveLength(1);
  }
  expect([first.length, last.length]).toEqual([3, 2]);
  expect(lines[0]).toMatchObject({ recursor: "10.9.0.2:5300", error: /refused/ });
});

test.each([
  ["NXDOMAIN", 3],
  ["an empty answer", 0],
])("does not prefer %s to a slow recursor that has lost a query", async (_, rcode) => {
  const { platform, recursor, sendQuery } = await start(["10.9.0.1", "10.9.0.2"]);
  await recursor("10.9.0.1", (name) =>
    name === "lost.example.com" ? undefined : { addresses: ["7.7.7.7"] },
  );
  await recursor("10.9.0.2", () => ({ rcode }));
  platform.network.links.fault(({ from, to }) =>
    [from, to].includes("10.9.0.1") ? { delayMs: 300 } : "pass",
  );
  expect((await sendQuery("lost.example.com", "A", undefined, 1000)).answer).toEqual([]);
  expect((await sendQuery("internal.example.com", "A", undefined, 600)).answer).toHaveLength(1);
});

test("returns SERVFAIL with RA and without AA if no recursor has an answer", async () => {
  const { recursor, sendQuery } = await start(["10.9.0.1"]);
  await recursor("10.9.0.1", () => ({ rcode: 2 }));
  for (const [name, type] of [
    ["a.example.com", "A"],
    ["9.9.9.9.in-addr.arpa", "PTR"],
  ]) {
    expect(await sendQuery(name ?? "", type, 1232)).toMatchObject({
      rcode: "SERVFAIL",
      flags: "rd ra",
      additional: [". OPT 1232 v0 0"],
    });
  }
});

test("forwards a reverse lookup only if the catalog does not contain the address", async () => {
  const { recursor, sendQuery } = await start(["10.9.0.1"]);
  const queries = await recursor("10.9.0.1", () => ({ rcode: 3 }));
  expect((await sendQuery("1.0.0.10.in-addr.arpa", "PTR")).answer[0]).toContain(
    "n1.node.dc1.consul.",
  );
  expect(queries).toHaveLength(0);
  expect((await sendQuery("9.9.9.9.in-addr.arpa", "PTR")).rcode).toBe("NXDOMAIN");
  expect(queries).toHaveLength(1);
});

test("forwards a reverse lookup if the catalog cannot be read", async () => {
  const { recursor, sendQuery, delegate, lines } = await start(["10.9.0.1"]);
  const queries = await recursor("10.9.0.1", () => ({ rcode: 3 }));
  delegate.failure = new RollcallError("raft/no-leader");
  expect((await sendQuery("1.0.0.10.in-addr.arpa", "PTR")).rcode).toBe("NXDOMAIN");
  expect(queries).toHaveLength(1);
  expect(lines).toEqual([{ error: "No cluster leader" }]);
});

test("forwards TCP queries over TCP", async () => {
  const { platform, recursor } = await start(["10.9.0.1"]);
  const addresses = Array.from({ length: 300 }, (_, i) => `7.7.${i >> 8}.${i & 255}`);
  await recursor("10.9.0.1", () => ({ addresses }));
  const signal = new AbortController().signal;
  const stream = await platform.network.connect(AGENT, { signal });
  const chunks: Buffer[] = [];
  stream.on("data", (chunk: Buffer) => chunks.push(chunk));
  stream.write(withLength(query("a.example.com", "A", { id: 9 })));
  await platform.clock.settle();
  const received = Buffer.concat(chunks);
  expect(received.readUInt16BE(0)).toBe(received.length - 2);
  const message = dnsPacket.decode(received.subarray(2));
  expect([message.id, message.answers.length]).toEqual([9, 300]);
  stream.destroy();
});

test("decodes a burst of responses in several iterations of the event loop", async () => {
  const { platform, recursor } = await start(["10.9.0.1"]);
  await recursor("10.9.0.1", () => ({ addresses: ["7.7.7.7"] }));
  const { clock, scheduler } = platform;
  using recursors = new Recursors({ ...platform, logger: noLogger });
  const recursion = {
    recursors: [{ host: "10.9.0.1", port: 53 }],
    timeoutMs: 1000,
    isRandom: false,
  };
  let count = 0;
  for (let i = 0; i < 100; i++) {
    const name = encodeName(`n${i}.example.com`) ?? expect.fail("not a name");
    void recursors.addressesOf(name, recursion).then((records) => {
      count += records.length;
      scheduler.spend(1);
    });
  }
  await clock.settle();
  expect(count).toBeLessThan(50);
  await clock.run(1);
  expect(count).toBe(100);
});

test("uses recursors from a reloaded configuration, and ignores an invalid one", async () => {
  const { recursor, sendQuery, state } = await start([]);
  await recursor("10.9.0.1", () => ({ addresses: ["7.7.7.7"] }));
  expect(await sendQuery("a.example.com")).toMatchObject({ rcode: "REFUSED", flags: "rd" });
  expect((await sendQuery("web.service.consul")).flags).toBe("aa rd");
  const recursion = { recursors: ["10.9.0.1"], timeoutMs: 1000, strategy: "sequential" };
  state.config = testConfig({ dns: { recursion } });
  expect((await sendQuery("a.example.com")).answer).toHaveLength(1);
  expect((await sendQuery("web.service.consul")).flags).toBe("aa rd ra");
  state.config = testConfig({ dns: { recursion: { ...recursion, recursors: ["10.9.0.1:x"] } } });
  expect((await sendQuery("a.example.com")).answer).toHaveLength(1);
});

test("dns_config.recursor_strategy random starts with a random recursor", async () => {
  const { recursor, sendQuery } = await start(["10.9.0.1", "10.9.0.2", "10.9.0.3"], "random");
  const queries = await Promise.all(
    ["10.9.0.1", "10.9.0.2", "10.9.0.3"].map((host) => recursor(host, () => ({ rcode: 3 }))),
  );
  for (let i = 0; i < 60; i++) await sendQuery("a.example.com");
  for (const received of queries) expect(received.length).toBeGreaterThan(5);
});

test("ignores a response that does not match the query, and sends the query again a few times", async () => {
  const mismatches: Readonly<Record<string, (answer: Uint8Array) => void>> = {
    "another id": (bytes) => void (bytes[0] = (bytes[0] ?? 0) ^ 1),
    "another case": (bytes) => void (bytes[13] = (bytes[13] ?? 0) ^ 0x20),
    "another type": (bytes) => void (bytes[12 + 15 + 1] = 28),
    "a query": (bytes) => void (bytes[2] = 1),
    "a record count that is too high": (bytes) => void (bytes[7] = 9),
  };
  for (const [what, corrupt] of Object.entries(mismatches)) {
    const { recursor, sendQuery } = await start(["10.9.0.1"]);
    const queries = await recursor("10.9.0.1", (name, received) => {
      const bytes = responseTo(query(name, "A", { id: received.id }), 0, ["6.6.6.6"]);
      corrupt(bytes);
      return { bytes };
    });
    expect((await sendQuery("a.example.com")).rcode, what).toBe("SERVFAIL");
    expect(queries, what).toHaveLength(ATTEMPTS_MAX);
  }
});

test("does not forward a response that is too large for the client", async () => {
  const { recursor, sendQuery } = await start(["10.9.0.1"]);
  const addresses = Array.from({ length: 40 }, (_, i) => `7.7.7.${i}`);
  await recursor("10.9.0.1", () => ({ addresses }));
  expect((await sendQuery("a.example.com")).rcode).toBe("SERVFAIL");
  expect((await sendQuery("a.example.com", "A", 1232)).answer).toHaveLength(40);
});

test("resolves names of other domains that are registered in place of an address", async () => {
  const { recursor, sendQuery } = await start(["10.9.0.1"]);
  const addresses = Array.from({ length: 8 }, (_, i) => `7.7.7.${i}`);
  const queries = await recursor("10.9.0.1", () => ({ addresses }));
  const node = await sendQuery("ext.node.consul", "A");
  expect(node.answer).toEqual([
    "ext.node.consul. 0 IN CNAME Host.Example.com.",
    ...addresses.map((address) => `Host.Example.com. 99 IN A ${address}`),
  ]);
  // udp_answer_limit includes the CNAME. Without EDNS, at most five addresses are resolved.
  expect((await sendQuery("many.service.consul")).answer).toHaveLength(3);
  expect((await sendQuery("many.service.consul", "A", 1232)).answer).toHaveLength(9);
  expect((await sendQuery("many.service.consul", "SRV")).additional).toHaveLength(5);
  expect((await sendQuery("many.service.consul", "SRV", 1232)).additional).toHaveLength(9);
  expect(queries.every(({ questions }) => questions[0]?.type === "A")).toBe(true);
  expect((await sendQuery("in.service.consul")).answer).toEqual([
    "in.service.consul. 0 IN CNAME web.service.consul.",
    "web.service.consul. 0 IN A 10.0.0.1",
  ]);
});

test.each([
  ["many.service.consul", "many.example.com", ["AAAA"]],
  ["ext.node.consul", "Host.Example.com", ["AAAA"]],
  ["in.service.consul", "web.service.consul", []],
])("an AAAA query for %s gets no A record of %s", async (name, target, types) => {
  const { recursor, sendQuery } = await start(["10.9.0.1"]);
  const queries = await recursor("10.9.0.1", (_, { questions }) => ({
    addresses: questions[0]?.type === "A" ? ["7.7.7.7"] : [],
  }));
  expect((await sendQuery(name, "AAAA")).answer).toEqual([`${name}. 0 IN CNAME ${target}.`]);
  expect(queries.map(({ questions }) => questions[0]?.type)).toEqual(types);
});

test.each([
  ["SERVFAIL", 2],
  ["NOTIMP", 4],
  ["REFUSED", 5],
])("asks the next recursor for the address of a service after %s", async (_name, rcode) => {
  const { recursor, sendQuery } = await start(["10.9.0.1", "10.9.0.2"]);
  await recursor("10.9.0.1", () => ({ rcode }));
  await recursor("10.9.0.2", () => ({ addresses: ["7.7.7.7"] }));
  expect((await sendQuery("many.service.consul")).answer).toEqual([
    "many.service.consul. 0 IN CNAME many.example.com.",
    "many.example.com. 0 IN A 7.7.7.7",
  ]);
  expect((await sendQuery("many.service.consul", "SRV")).additional).toContain(
    "many.example.com. 0 IN A 7.7.7.7",
  );
  expect((await sendQuery("ext.node.consul")).answer).toHaveLength(2);
});

test.each([
  ["asks again over TCP", true, "7.7.7.8"],
  ["uses the received addresses without TCP", false, "7.7.7.7"],
])("%s if a recursor truncates the addresses of a service", async (_, hasTcp, address) => {
  const { platform, sendQuery } = await start(["10.9.0.1"]);
  const local = { host: "10.9.0.1", port: 53 };
  const socket = await platform.network.bindDatagram(local, (bytes, from) => {
    const truncated = responseTo(bytes, 0, ["7.7.7.7"]);
    truncated[2] = 0x83;
    socket.send(truncated, { ...from });
  });
  if (hasTcp) {
    await platform.network.listen(local, (stream) => {
      stream.on("data", (chunk: Buffer) => {
        stream.write(withLength(responseTo(chunk.subarray(2), 0, ["7.7.7.8"])));
      });
    });
  }
  const { answer } = await sendQuery("many.service.consul", "A", undefined, 1000);
  expect(answer).toContain(`many.example.com. 0 IN A ${address}`);
});

test("returns the CNAME of a service if no recursor has its address", async () => {
  const { recursor, sendQuery } = await start(["10.9.0.1", "10.9.0.2"]);
  await recursor("10.9.0.1", () => ({ rcode: 3 }));
  const next = await recursor("10.9.0.2", () => ({ addresses: ["7.7.7.7"] }));
  const answer = ["many.service.consul. 0 IN CNAME many.example.com."];
  expect((await sendQuery("many.service.consul")).answer).toEqual(answer);
  expect(next).toHaveLength(0);
});

test("limits the number of concurrent queries, and ends them when the server is closed", async () => {
  const { platform, recursor, server, sendPacket } = await start(["10.9.0.1"]);
  const queries = await recursor("10.9.0.1", () => undefined);
  for (let i = 0; i < RECURSIONS_MAX; i++) void sendPacket(query(`n${i}.example.com`, "A"));
  await platform.clock.settle();
  expect(queries).toHaveLength(RECURSIONS_MAX);
  const refused = await sendPacket(query("one-more.example.com", "A"));
  expect(showMessage(refused ?? expect.fail("no reply")).rcode).toBe("SERVFAIL");
  // Names in our zone are not affected.
  expect(await sendPacket(query("web.service.consul", "A"))).toBeDefined();
  await server[Symbol.asyncDispose]();
  await platform.clock.settle();
  expect(platform.clock.timerCount).toBe(0);
});

test("sends the client a valid message, whatever a recursor sends", { tags: "ci" }, async () => {
  const { recursor, sendPacket } = await start(["10.9.0.1"]);
  let corrupt: (bytes: Uint8Array) => Uint8Array = (bytes) => bytes;
  await recursor("10.9.0.1", (name, received) => ({
    bytes: corrupt(responseTo(query(name, "A", { id: received.id }), 0, ["7.7.7.1", "7.7.7.2"])),
  }));
  const edit = fc.tuple(fc.nat({ max: 80 }), fc.nat({ max: 255 }));
  await fc.assert(
    fc.asyncProperty(fc.array(edit, { maxLength: 4 }), fc.nat({ max: 90 }), async (edits, cut) => {
      corrupt = (bytes) => {
        for (const [at, value] of edits) if (at < bytes.length) bytes[at] = value;
        return bytes.subarray(0, Math.max(12, cut));
      };
      for (const name of ["a.example.com", "many.service.consul"]) {
        const reply = await sendPacket(query(name, "A", { id: 77 }));
        expect(dnsPacket.decode(reply ?? expect.fail("no reply")).id).toBe(77);
      }
    }),
    { numRuns: 300 },
  );
});

test.each([
  ["10.0.0.2", "10.0.0.2", 53],
  ["10.0.0.2:5353", "10.0.0.2", 5353],
  ["::1", "::1", 53],
  ["[::1]", "::1", 53],
  ["[fe80::1%eth0]:5353", "fe80::1%eth0", 5353],
  ["dns.example.com", "dns.example.com", 53],
])("parses the recursor %s as %s, port %i", (text, host, port) => {
  expect(parseRecursor(text)).toEqual({ host, port });
});

test.each([
  ["1.2.3.4:x", "address tcp/x: unknown port"],
  ["1.2.3.4:99999", "address 99999: invalid port"],
  ["1.2.3.4:0", "address 0: invalid port"],
  [":53", "address :53: missing host"],
])("rejects the recursor %s", (text, reason) => {
  expect(() => parseRecursor(text)).toThrow(`Invalid recursor address: ${reason}`);
});
