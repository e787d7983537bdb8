/**
 * Compares replies with those recorded from Consul 1.8.7, with the services in
 * testdata/catalog.json and several configurations. If Consul selects answers at random, records
 * are compared without their data.
 */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { testMemory } from "../limits/testkit.ts";
import { noLogger, noMeter } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { createHandler } from "./handler.ts";
import {
  FakeCatalog,
  showMessage,
  testConfig,
  testRecursors,
  type Registration,
  type ShownMessage,
  type TestConfig,
} from "./testkit.ts";
import type { Transport } from "./truncate.ts";

interface Recording {
  readonly config: TestConfig;
  readonly server: Registration;
  readonly cases: readonly RecordedCase[];
}
interface RecordedCase {
  readonly question: string;
  readonly transport: Transport;
  /** The packet in hexadecimal. */
  readonly query: string;
  /** Whether Consul selects the answers at random. */
  readonly isRandom: boolean;
  readonly reply: ShownMessage | null;
}

const catalog = load("catalog") as readonly Registration[];

const EMPTY_SERVICE_NAME = "Consul fails for the empty service name; here it does not exist";

/** Intentional differences from Consul. */
const DEVIATIONS: Readonly<Record<string, string>> = {
  "_._.service.zone.test SRV": EMPTY_SERVICE_NAME,
  "big.service.zone.test SRV edns=700": "Consul does not count the OPT record and sends 704 bytes",
  "_._.service.consul SRV": EMPTY_SERVICE_NAME,
  "LOOP.service.consul A":
    "Consul distinguishes LOOP from loop, and sends a CNAME that refers to itself",
  "extup.service.consul A": "the compressed suffix has the upper and lower case of the question",
  "malformed:hdr": "a header without its question is malformed, not refused",
  "malformed:notify": "NOTIFY is not implemented; Consul handles it like a query",
};

/**
 * Names without records, but with names below them. After Consul's NXDOMAIN, strict resolvers do
 * not query the names below (RFC 8020).
 */
const EMPTY_NON_TERMINAL =
  /^((node|service|query|addr|connect|ingress)\.)?(consul|zone\.test) (A|SRV|ANY)$/;

const SOA = expect.stringContaining(" IN SOA ") as string;

/**
 * Converts a recorded reply to that of later versions: an address of another type than requested is
 * an additional record (1.11), unknown addresses do not exist (1.17), and names in replies are in
 * the domain of the question (1.10). Names of networks exist, and a CNAME leads only to addresses
 * of the requested type, unlike in Consul (RFC 8020, RFC 1034).
 */
function ofLaterVersions(question: string, recorded: ShownMessage): ShownMessage {
  const [name = "", type = ""] = question.split(" ");
  if (name.endsWith(".arpa") && recorded.rcode === "SERVFAIL") {
    const isAddress = /^((0|[1-9]\d*)\.){4}in-addr|^(.\.){32}ip6/.test(name);
    const rcode = isAddress ? "NXDOMAIN" : "NOERROR";
    return { ...recorded, rcode, flags: "aa rd", authority: [SOA] };
  }
  if (/^A+$/.test(type) && recorded.answer.some((record) => record.includes(" IN CNAME "))) {
    const isWanted = (record: string): boolean =>
      [type, "CNAME"].includes(record.split(" ")[3] ?? "");
    if (!recorded.answer.every(isWanted)) {
      return { ...recorded, answer: recorded.answer.filter(isWanted) };
    }
  }
  if (name.endsWith("alt.example")) {
    const inAltDomain = (records: readonly string[]): string[] =>
      records.map((record) => record.replaceAll(/\bconsul\.(?= |$)/g, "alt.example."));
    const { answer, authority, additional } = recorded;
    return {
      ...recorded,
      answer: inAltDomain(answer),
      authority: inAltDomain(authority),
      additional: inAltDomain(additional),
    };
  }
  if (!/^\w+\.addr\./.test(name) || recorded.rcode !== "NOERROR") return recorded;
  const { answer } = recorded;
  if (answer.length === 0) return { ...recorded, rcode: "NXDOMAIN", authority: [SOA] };
  const isAnswer = answer.some((record) => record.includes(` IN ${type} `));
  return isAnswer ? recorded : { ...recorded, answer: [], additional: answer };
}

/** In these replies, Consul omits the last instance, although it fits without the node metadata. */
const NEEDLESSLY_SHORT = /^(defaults|tuned): meta\.service\.consul SRV edns=1300$/;

const withLastInstance = ({ answer, additional, flags, ...rest }: ShownMessage): ShownMessage => ({
  ...rest,
  flags: flags.replace("tc ", ""),
  answer: [...answer, ...answer.slice(0, 1)],
  additional: [
    ...additional,
    ...additional.filter((record) => record.includes(" IN A ")).slice(0, 1),
  ],
});

for (const scenario of ["defaults", "tuned", "plain", "none"]) {
  const { config, server, cases } = load(scenario) as Recording;
  const platform = simPlatform({ seed: scenario });
  const { clock, random } = platform;
  const recursors = testRecursors(platform);
  const settings = testConfig(config);
  const delegate = new FakeCatalog([server, ...catalog]);
  const handle = createHandler({
    memory: testMemory(),
    meter: noMeter,
    config: () => settings,
    delegate,
    clock,
    random,
    recursors,
    logger: noLogger,
  });

  test.each(
    cases.filter(({ question }) => DEVIATIONS[question.split(" - ")[0] ?? ""] === undefined),
  )(
    `${scenario}: $question ($transport)`,
    async ({ question, query, transport, isRandom, reply }) => {
      const bytes = await handle(Buffer.from(query, "hex"), transport);
      const message = bytes?.subarray(transport === "tcp" ? 2 : 0);
      const shown = message === undefined ? null : showMessage(message);
      const isShort = reply !== null && NEEDLESSLY_SHORT.test(`${scenario}: ${question}`);
      const whole = isShort ? withLastInstance(reply) : reply;
      const expected = comparable(whole && ofLaterVersions(question, whole), isRandom);
      if (EMPTY_NON_TERMINAL.test(question)) {
        expect(expected).toMatchObject({ rcode: "NXDOMAIN" });
        expect(shown).toEqual({ ...expected, rcode: "NOERROR" });
        return;
      }
      expect(comparable(shown, isRandom)).toEqual(expected);
    },
  );
}

function comparable(message: ShownMessage | null, isRandom: boolean): ShownMessage | null {
  if (message === null) return null;
  const show = (records: readonly string[]): string[] =>
    records.map((record) => (isRandom ? withoutData(record) : record)).sort();
  return {
    ...message,
    answer: show(message.answer),
    authority: show(message.authority),
    additional: show(message.additional),
  };
}

/**
 * Returns a record without the data that depends on the selected instance, as in
 * `web.service.consul. 0 IN A`.
 */
function withoutData(record: string): string {
  const [name = "", ttl = "", kind = "", type = ""] = record.split(" ");
  const owner = name.replace(/^[^.]+\.(node|addr)\./, "*.$1.");
  return [owner, ttl, kind, type].join(" ");
}

function load(name: string): unknown {
  return JSON.parse(readFileSync(new URL(`testdata/${name}.json`, import.meta.url), "utf8"));
}
