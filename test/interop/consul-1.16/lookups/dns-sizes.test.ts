/**
 * Compares the number of DNS records for each buffer size with Consul 1.16.4.
 *
 * After a change, record Consul again: set `CONSUL_1_16` and `RECORD=1`, and run this file.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { query, showMessage } from "../../../../src/dns/testkit.ts";
import type { Implementation } from "../../harness/index.ts";
import {
  askOverTcp,
  askOverUdp,
  listDifferences,
  readRecording,
  recordOnRequest,
  startLookupAgent,
  write,
  type Answers,
} from "./lookup-agent.ts";

/** A service's records all have the same size, so their random order doesn't matter. */
const SERVICES = [
  { name: "a", count: 107, types: ["SRV"] },
  { name: "b", count: 110, types: ["SRV", "A", "ANY"] },
  { name: "large", count: 700, types: ["SRV", "A"] },
  { name: "ipv4", count: 500, types: ["SRV"], address: (n: number) => `10.1.${n >> 8}.${n & 255}` },
  { name: "ipv6", count: 300, types: ["SRV", "AAAA"], address: (n: number) => `2001:db8::${n}` },
  { name: "hosts", count: 30, types: ["SRV"], address: (n: number) => `db-${n}.example.com` },
  { name: "few", count: 5, types: ["SRV"] },
  { name: "own", count: 5, types: ["SRV"], address: (n: number) => `10.1.${n >> 8}.${n & 255}` },
];
const SIZES = [
  "plain",
  "tcp",
  100,
  512,
  513,
  600,
  700,
  800,
  900,
  1024,
  1232,
  1400,
  2048,
  4096,
  8192,
  12_000,
  16_384,
  20_000,
  24_000,
  32_768,
  50_000,
  65_535,
] as const;
/** These sizes cover every possible remainder after the last record that fits. */
const CONSECUTIVE_SIZES = Array.from({ length: 100 }, (_, i) => 1100 + i);
const SETTINGS = {
  compressed: "enable_truncate = true",
  uncompressed: "disable_compression = true udp_answer_limit = 8 a_record_limit = 100",
};

/** Consul drops the OPT record from a shortened answer, and may use its space for an instance. */
const OPT_BYTES = 11;

async function countRecords(implementation: Implementation): Promise<Answers> {
  const answers: Answers = {};
  for (const [title, settings] of Object.entries(SETTINGS)) {
    await using agent = await startLookupAgent(implementation, `dns_config { ${settings} }`);

    for (const { name, count, types, address } of SERVICES) {
      const operations = Array.from({ length: count }, (_, i) => 100 + i).flatMap((n) => {
        const Node = `ip-10-9-1-${n}.eu-west-1.compute.internal`;
        const node = {
          Node,
          Address: `10.0.${n >> 8}.${n & 255}`,
          Meta: { rack: "r1", zone: "a" },
        };
        const Service = { ID: name, Service: name, Port: 80, Address: address?.(n) };
        return [{ Node: { Verb: "set", Node: node } }, { Service: { Verb: "set", Node, Service } }];
      });
      while (operations.length > 0) await write(agent, "/v1/txn", operations.splice(0, 64));

      for (const type of types) {
        const isSwept = name === "b" && type === "SRV";
        for (const size of [...SIZES, ...(isSwept ? CONSECUTIVE_SIZES : [])]) {
          const packet = query(
            `${name}.service.consul`,
            type,
            typeof size === "number" ? { edns: size } : {},
          );
          const reply = await (size === "tcp" ? askOverTcp : askOverUdp)(agent, packet);
          answers[`${title} ${name} ${type} ${size}`] = summarize(reply, size);
        }
      }
    }
  }
  return answers;
}

function summarize(reply: Buffer, size: number | "plain" | "tcp"): string {
  const { answer, additional, flags } = showMessage(reply);
  const maxBytes =
    typeof size === "number" ? Math.max(size, 512) : { plain: 512, tcp: 65_535 }[size];
  const lacksOpt =
    typeof size === "number" && !additional.some((record) => record.startsWith(". OPT"));
  return [
    `${answer.length} answers`,
    `${additional.filter((record) => !record.startsWith(". OPT")).length} additional`,
    ...(flags.includes("tc") ? ["truncated"] : []),
    ...(lacksOpt && reply.length + OPT_BYTES > maxBytes ? ["no space for OPT"] : []),
    ...(reply.length > maxBytes ? ["too long"] : []),
  ].join(", ");
}

test("Consul 1.16.4 answers like its recording", { tags: ["consul-1_16"] }, async () => {
  const consul = await countRecords("consul-1.16");
  recordOnRequest("dns-sizes", consul);
  expect(consul).toEqual(readRecording("dns-sizes"));
});

test("answers have as many records as Consul's", async () => {
  const [consul, rollcall] = [readRecording("dns-sizes"), await countRecords("rollcall")];

  // The `dns-sizes` row of the table of differences must explain each line.
  await expect(listDifferences(consul, rollcall)).toMatchFileSnapshot(
    "testdata/dns-sizes-differences.txt",
  );
  expect(rollcall["compressed b SRV 8192"]).toMatch(/^88 answers/);
  expect(rollcall["compressed b SRV 12000"]).toMatch(/^110 answers/);
  expect(rollcall["compressed own SRV 1024"]).toMatch(/^5 answers/);
});
