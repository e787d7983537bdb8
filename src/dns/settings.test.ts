/** Tests the effect of each DNS setting in a configuration file. */
import * as dnsPacket from "dns-packet";
import { expect, test } from "vitest";
import { loadConfig } from "../config/index.ts";
import { testMemory } from "../limits/testkit.ts";
import { noLogger, noMeter } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { createHandler } from "./handler.ts";
import {
  FakeCatalog,
  query,
  showMessage,
  testRecursors,
  type Registration,
  type ShownMessage,
} from "./testkit.ts";
import type { Transport } from "./truncate.ts";

const warning = (ServiceID: string) => ({
  CheckID: `of ${ServiceID}`,
  Status: "warning",
  ServiceID,
});
const CATALOG: readonly Registration[] = [
  {
    Node: "n1",
    Address: "10.0.0.1",
    NodeMeta: { rack: "r1" },
    Service: { Service: "web", Port: 80 },
  },
  {
    Node: "n2",
    Address: "10.0.0.2",
    Service: { Service: "web", Port: 80 },
    Checks: [warning("web")],
  },
  { Node: "n3", Address: "10.0.0.3", Service: { Service: "web", Port: 80 } },
  { Node: "n3", Address: "10.0.0.3", Service: { Service: "web-admin" } },
  { Node: "n3", Address: "10.0.0.3", Service: { Service: "db" } },
];

async function setUp(hcl: string) {
  const platform = simPlatform({ seed: "settings" });
  const { config } = await loadConfig({ argv: ["-dev", `-hcl=${hcl}`], platform });
  const catalog = new FakeCatalog(CATALOG);
  const calls: object[] = [];
  const handle = createHandler({
    memory: testMemory(),
    meter: noMeter,
    config: () => config,
    delegate: {
      call: (method, args) => {
        calls.push(args);
        return catalog.call(method, args);
      },
    },
    clock: platform.clock,
    random: platform.random,
    logger: noLogger,
    recursors: testRecursors(platform),
  });
  const bytes = async (
    name: string,
    type: string,
    { transport = "udp", edns }: SendOptions = {},
  ): Promise<Uint8Array> => {
    const packet = query(name, type, edns === undefined ? {} : { edns });
    const reply = (await handle(packet, transport)) ?? expect.fail("no reply");
    return transport === "tcp" ? reply.subarray(2) : reply;
  };
  return {
    platform,
    calls,
    bytes,
    sendQuery: async (name: string, type: string, options?: SendOptions): Promise<ShownMessage> =>
      showMessage(await bytes(name, type, options)),
  };
}
interface SendOptions {
  readonly transport?: Transport;
  readonly edns?: number;
}
const TCP: SendOptions = { transport: "tcp" };
const EDNS: SendOptions = { edns: 1232 };

const ttls = ({ answer }: ShownMessage): number[] =>
  answer.map((line) => Number(line.split(" ")[1])).toSorted((a, b) => a - b);

test("dns_config.allow_stale = false reads from the leader", async () => {
  for (const [hcl, Consistency] of [
    ["", "stale"],
    ["dns_config { allow_stale = false }", "default"],
  ] as const) {
    const { sendQuery, calls } = await setUp(hcl);
    await sendQuery("web.service.consul", "A");
    await sendQuery("n1.node.consul", "A");
    await sendQuery("consul", "NS");
    expect(calls).toHaveLength(3);
    for (const args of calls) expect(args).toMatchObject({ Consistency });
  }
});

test("dns_config.max_stale limits how stale a result can be", async () => {
  const { sendQuery, calls } = await setUp('dns_config { max_stale = "5s" }');
  await sendQuery("web.service.consul", "A");
  await sendQuery("n1.node.consul", "A");
  for (const args of calls) expect(args).toMatchObject({ Consistency: "stale", MaxStaleMs: 5000 });
});

test("dns_config.node_ttl sets the TTL of .node and .addr names", async () => {
  const { sendQuery } = await setUp('dns_config { node_ttl = "30s" }');
  expect(ttls(await sendQuery("n1.node.consul", "ANY"))).toEqual([30, 30]);
  expect(ttls(await sendQuery("0a000001.addr.consul", "A"))).toEqual([30]);
  expect(ttls(await sendQuery("web.service.consul", "A"))).toEqual([0, 0, 0]);
});

test("dns_config.service_ttl uses the exact name, then the longest prefix*, then *", async () => {
  const { sendQuery } = await setUp(
    'dns_config { service_ttl { web = "10s", "w*" = "1s", "web*" = "20s", "*" = "5s" } }',
  );
  expect(ttls(await sendQuery("web.service.consul", "A"))).toEqual([10, 10, 10]);
  expect(ttls(await sendQuery("web-admin.service.consul", "A"))).toEqual([20]);
  expect(ttls(await sendQuery("db.service.consul", "A"))).toEqual([5]);
  const srv = await sendQuery("db.service.consul", "SRV");
  expect(ttls(srv)).toEqual([5]);
  expect(srv.additional).toEqual(["n3.node.dc1.consul. 5 IN A 10.0.0.3"]);
});

test("dns_config.only_passing excludes instances with a warning", async () => {
  const addresses = async (hcl: string) =>
    (await (await setUp(hcl)).sendQuery("web.service.consul", "A")).answer.length;
  expect(await addresses("")).toBe(3);
  expect(await addresses("dns_config { only_passing = true }")).toBe(2);
});

test("dns_config.a_record_limit limits addresses on every transport, but not SRV records", async () => {
  const { sendQuery } = await setUp("dns_config { a_record_limit = 2, enable_truncate = true }");
  for (const options of [{}, EDNS, TCP]) {
    const { answer, flags } = await sendQuery("web.service.consul", "A", options);
    expect([answer.length, flags]).toEqual([2, "aa rd"]);
    expect((await sendQuery("web.service.consul", "ANY", options)).answer).toHaveLength(2);
    expect((await sendQuery("web.service.consul", "SRV", options)).answer).toHaveLength(3);
  }
});

test("dns_config.udp_answer_limit limits answers over UDP without EDNS; 0 allows none", async () => {
  const { sendQuery } = await setUp("dns_config { udp_answer_limit = 1 }");
  for (const type of ["A", "SRV"]) {
    expect((await sendQuery("web.service.consul", type)).answer).toHaveLength(1);
    expect((await sendQuery("web.service.consul", type, EDNS)).answer).toHaveLength(3);
    expect((await sendQuery("web.service.consul", type, TCP)).answer).toHaveLength(3);
  }
  const none = await setUp("dns_config { udp_answer_limit = 0 }");
  expect((await none.sendQuery("web.service.consul", "A")).answer).toEqual([]);
});

test("dns_config.enable_truncate sets TC if answers were omitted", async () => {
  for (const [hcl, flags] of [
    ["udp_answer_limit = 1", "aa rd"],
    ["udp_answer_limit = 1, enable_truncate = true", "aa tc rd"],
  ]) {
    const { sendQuery } = await setUp(`dns_config { ${hcl} }`);
    expect((await sendQuery("web.service.consul", "A")).flags).toBe(flags);
    expect((await sendQuery("db.service.consul", "A")).flags).toBe("aa rd");
  }
});

test("dns_config.disable_compression disables compression pointers", async () => {
  const hasPointer = async (hcl: string, options: SendOptions): Promise<boolean> => {
    const bytes = await (await setUp(hcl)).bytes("web.service.consul", "SRV", options);
    // In this message, only pointers have bytes from 0xc0.
    return bytes.subarray(12).some((byte) => byte >= 0xc0);
  };
  for (const options of [{}, TCP]) {
    expect(await hasPointer("", options)).toBe(true);
    expect(await hasPointer("dns_config { disable_compression = true }", options)).toBe(false);
  }
});

test("dns_config.enable_additional_node_meta_txt = false omits metadata from the additional section", async () => {
  const { sendQuery } = await setUp("dns_config { enable_additional_node_meta_txt = false }");
  const text = 'n1.node.consul. 0 IN TXT "rack=r1"';
  expect((await sendQuery("n1.node.consul", "A")).additional).toEqual([]);
  expect((await sendQuery("n1.node.consul", "TXT")).answer).toContain(text);
  expect((await sendQuery("n1.node.consul", "ANY")).answer).toContain(text);
  const both = await setUp("");
  expect((await both.sendQuery("n1.node.consul", "A")).additional).toContain(text);
  for (const [send, count] of [
    [sendQuery, 0],
    [both.sendQuery, 1],
  ] as const) {
    const { additional } = await send("web.service.consul", "SRV", EDNS);
    expect(additional.filter((line) => line.includes("rack=r1"))).toHaveLength(count);
  }
});

test("dns_config.soa.refresh, dns_config.soa.retry, dns_config.soa.expire, dns_config.soa.min_ttl set the SOA record", async () => {
  const { sendQuery } = await setUp(
    "dns_config { soa { refresh = 1, retry = 2, expire = 3, min_ttl = 4 } }",
  );
  const soa = "consul. 4 IN SOA ns.consul. hostmaster.consul. 1 2 3 4";
  expect((await sendQuery("consul", "SOA")).answer).toEqual([soa]);
  expect((await sendQuery("ghost.service.consul", "A")).authority).toEqual([soa]);
});

test("dns_config.recursor_timeout is the time before the next recursor is tried", async () => {
  const { platform, bytes } = await setUp(
    'recursors = ["10.9.0.1", "10.9.0.2"], dns_config { recursor_timeout = "300ms" }',
  );
  const { network, clock } = platform;
  await network.bindDatagram({ host: "10.9.0.1", port: 53 }, () => {});
  const second = await network.bindDatagram({ host: "10.9.0.2", port: 53 }, (packet, from) => {
    const answer = packet.slice();
    answer.set([0x81, 0x80], 2);
    second.send(answer, { ...from });
  });
  let isAnswered = false;
  const answer = bytes("example.com", "A").then((reply) => {
    isAnswered = true;
    return reply;
  });
  await clock.run(290);
  expect(isAnswered).toBe(false);
  await clock.run(20);
  expect(dnsPacket.decode(Buffer.from(await answer)).rcode).toBe("NOERROR");
});

test("domain and alt_domain set the domains of DNS names", async () => {
  const { sendQuery } = await setUp('domain = "Here.", alt_domain = "there"');
  expect((await sendQuery("n1.node.here", "A")).answer).toEqual(["n1.node.here. 0 IN A 10.0.0.1"]);
  expect((await sendQuery("n1.node.there", "A")).answer).toEqual([
    "n1.node.there. 0 IN A 10.0.0.1",
  ]);
  expect((await sendQuery("n1.node.consul", "A")).rcode).toBe("REFUSED");
});

test("a name that ends in both domains belongs to the longer one", async () => {
  const { sendQuery } = await setUp('domain = "consul", alt_domain = "test.consul"');
  for (const name of ["n1.node.consul", "n1.node.test.consul"]) {
    expect((await sendQuery(name, "A")).answer).toEqual([`${name}. 0 IN A 10.0.0.1`]);
  }
});

test("dns_config.recursor_strategy random does not always start with the first of the recursors", async () => {
  const { platform, bytes } = await setUp(
    'recursors = ["10.9.0.1", "10.9.0.2"], dns_config { recursor_strategy = "random" }',
  );
  const asked = new Set<string>();
  for (const host of ["10.9.0.1", "10.9.0.2"]) {
    const socket = await platform.network.bindDatagram({ host, port: 53 }, (packet, from) => {
      asked.add(host);
      const answer = packet.slice();
      answer.set([0x81, 0x80], 2);
      socket.send(answer, { ...from });
    });
  }
  for (let i = 0; i < 20; i++) await platform.clock.until(bytes("example.com", "A"));
  expect(asked.size).toBe(2);
});
