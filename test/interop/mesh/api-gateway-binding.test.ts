/**
 * Writes random entries of API gateways to Rollcall and to Consul 1.16.4. Both must refuse the same
 * ones with the same text, store the same, and arrive at the same status and `bound-api-gateway`.
 * `FUZZ_RUNS` sets the number of sets; `RECORD=1` records Consul's first results.
 *
 * @module-tag ci
 */
import { readFileSync, writeFileSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { beforeAll, describe, expect, test } from "vitest";
import { SimRandom } from "../../../src/platform/sim/index.ts";
import { eventually, http, nextAddress, TEST_TIMEOUT_MS } from "../harness/index.ts";
import { startMeshAgent } from "./mesh-agent.ts";
import { randomGatewayEntries } from "./random-gateway-entries.ts";

const SETS = Number(process.env["FUZZ_RUNS"] ?? 50);
const RECORDED_SETS = 20;
const ROLLCALL = nextAddress();
const CONSUL = nextAddress();
const RECORDING = new URL("../testdata/api-gateway-binding-1.16.json", import.meta.url);
const KINDS = ["api-gateway", "bound-api-gateway", "http-route", "tcp-route"];

beforeAll(async () => void (await startMeshAgent({ address: ROLLCALL })));

const entriesOf = (set: number) => randomGatewayEntries(new SimRandom(`gateways ${set}`));

/** @returns the responses */
async function write(host: string, set: number): Promise<readonly string[]> {
  const responses: string[] = [];
  for (const entry of entriesOf(set)) {
    const { body } = await http(host, "/v1/config", { method: "PUT", body: JSON.stringify(entry) });
    responses.push(body.trim());
  }
  return responses;
}

/**
 * Removes indexes and times. In Consul, the order of conditions and routes is random, and so is the
 * listener that an error names.
 */
function normalize(key: string, value: unknown): unknown {
  if (/^(CreateIndex|ModifyIndex|LastTransitionTime)$/.test(key)) return undefined;
  if (key === "Message") return String(value).replace(/listener \w+ is does/, "listener is does");
  const isUnordered = /^(Conditions|Routes|[abc]?)$/.test(key) && Array.isArray(value);
  return isUnordered ? value.map((one) => JSON.stringify(one)).toSorted() : value;
}

async function read(host: string): Promise<readonly unknown[]> {
  const lists = await Promise.all(KINDS.map((kind) => http(host, `/v1/config/${kind}`)));
  return lists.flatMap(({ body }) => (JSON.parse(`{"all":${body}}`, normalize) as { all: [] }).all);
}

async function clear(host: string, set: number): Promise<void> {
  for (const { Kind, Name } of entriesOf(set).toReversed()) {
    await http(host, `/v1/config/${Kind}/${Name}`, { method: "DELETE" });
  }
  await eventually(
    "the leader deletes the bound entries",
    () => read(host),
    ({ length }) => length === 0,
  );
}

/** Polls until both values are equal, and shows their difference otherwise. */
async function expectEqualSoon<T>(
  readBoth: () => Promise<readonly [T, T]>,
  set: number,
): Promise<T> {
  const [ours, theirs] = await eventually("equal entries", readBoth, ([a, b]) =>
    isDeepStrictEqual(a, b),
  ).catch(readBoth);
  expect(ours, `set ${set}`).toEqual(theirs);
  return theirs;
}

interface Outcome {
  readonly responses: readonly string[];
  readonly entries: readonly unknown[];
}

/** The hash stands for the rules of a route. */
const summarize = (entries: readonly unknown[]): readonly unknown[] =>
  entries.map((entry) => {
    const { Kind, Name, Hash, Status } = entry as Readonly<Record<string, unknown>>;
    return Hash === undefined ? entry : { Kind, Name, Hash, Status };
  });

test("refuses, stores and binds as recorded", async () => {
  const recorded = JSON.parse(readFileSync(RECORDING, "utf8")) as readonly Outcome[];
  expect(recorded).toHaveLength(RECORDED_SETS);
  for (const [set, { responses, entries }] of recorded.entries()) {
    expect(await write(ROLLCALL, set), `set ${set}`).toEqual(responses);
    await expectEqualSoon(async () => [summarize(await read(ROLLCALL)), entries], set);
    await clear(ROLLCALL, set);
  }
});

describe("Consul 1.16", { tags: ["consul-1_16"] }, () => {
  test(
    "refuses, stores and binds the same",
    { timeout: TEST_TIMEOUT_MS + SETS * 3000 },
    async () => {
      await startMeshAgent({
        implementation: "consul-1.16",
        address: CONSUL,
        flags: ["-log-level=err"],
      });
      const outcomes: Outcome[] = [];
      for (let set = 0; set < SETS; set += 1) {
        const [ours, responses] = await Promise.all([write(ROLLCALL, set), write(CONSUL, set)]);
        expect(ours, `set ${set}`).toEqual(responses);
        const entries = await expectEqualSoon(
          () => Promise.all([read(ROLLCALL), read(CONSUL)]),
          set,
        );
        outcomes.push({ responses, entries: summarize(entries) });
        await Promise.all([clear(ROLLCALL, set), clear(CONSUL, set)]);
      }
      const lines = outcomes.slice(0, RECORDED_SETS).map((one) => JSON.stringify(one));
      if (process.env["RECORD"] === "1") writeFileSync(RECORDING, `[\n${lines.join(",\n")}\n]\n`);
    },
  );
});
