/** Checks each delay in docs/internals/failover.md, in virtual time. */
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { FAULTS, FaultyNetwork, SILENT_AFTER_HANDSHAKE, type Fault } from "./faulty-network.ts";
import { PLACES } from "./places.ts";

/** The scenarios poll, which can add a few milliseconds to a delay. */
const POLLING_MS = 5;

const page = readFileSync(new URL("../../../docs/internals/failover.md", import.meta.url), "utf8");
const [firstTable = "", secondTable = ""] = page.split("### Silence after the TLS handshake");

/** Returns the bounds of the delays in milliseconds, for each place and fault. */
const boundsIn = (table: string) =>
  new Map(
    [...table.matchAll(/^\| (.+?) \| ([\d., |]+) \|$/gm)].map(([, place = "", cells = ""]) => [
      place,
      cells.split("|").map((cell) => cell.split(",").map((seconds) => 1000 * Number(seconds))),
    ]),
  );
const BOUNDS = boundsIn(firstTable);

async function expectDelays(place: string, fault: Fault, bounds: readonly number[] = []) {
  await using network = await FaultyNetwork.create(fault);
  const delays = await (PLACES[place] ?? expect.fail(`no scenario for ${place}`))(network);

  expect(delays).toHaveLength(bounds.length);
  for (const [at, boundMs] of bounds.entries()) {
    expect(delays[at]).toBeLessThanOrEqual(boundMs + POLLING_MS);
  }
  // Without any delay, the scenario has missed the silent target.
  if (fault !== "refuses") expect(delays[0]).toBeGreaterThan((bounds[0] ?? 0) / 2);
}

test("the table has a row for each scenario, and no other", () => {
  expect([...BOUNDS.keys()]).toEqual(Object.keys(PLACES));
});

describe.each(Object.keys(PLACES))("%s", { tags: "extended" }, (place) => {
  test.each(FAULTS)("uses the healthy target in time if the other %s", (fault) =>
    expectDelays(place, fault, BOUNDS.get(place)?.[FAULTS.indexOf(fault)]),
  );
});

describe(`if a target ${SILENT_AFTER_HANDSHAKE}`, { tags: "extended" }, () => {
  test.each([...boundsIn(secondTable)])("%s uses the healthy one in time", (place, [bounds]) =>
    expectDelays(place, SILENT_AFTER_HANDSHAKE, bounds),
  );
});
