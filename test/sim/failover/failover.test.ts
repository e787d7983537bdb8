/** Checks each delay in docs/internals/failover.md, in virtual time. */
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { FAULTS, FaultyNetwork } from "./faulty-network.ts";
import { PLACES } from "./places.ts";

/** The scenarios poll, which can add a few milliseconds to a delay. */
const POLLING_MS = 5;

const page = readFileSync(new URL("../../../docs/internals/failover.md", import.meta.url), "utf8");
/** For each place and fault, the bounds of the delays in milliseconds. */
const BOUNDS = new Map(
  [...page.matchAll(/^\| (.+?) \| ([\d., |]+) \|$/gm)].map(([, place = "", cells = ""]) => [
    place,
    cells.split("|").map((cell) => cell.split(",").map((seconds) => 1000 * Number(seconds))),
  ]),
);

test("the table has a row for each scenario, and no other", () => {
  expect([...BOUNDS.keys()]).toEqual(Object.keys(PLACES));
});

describe.each(Object.entries(PLACES))("%s", { tags: "ci" }, (place, scenario) => {
  test.each(FAULTS)("uses the healthy target in time if the other %s", async (fault) => {
    const bounds = BOUNDS.get(place)?.[FAULTS.indexOf(fault)] ?? [];
    await using network = await FaultyNetwork.create(fault);
    const delays = await scenario(network);

    expect(delays).toHaveLength(bounds.length);
    for (const [at, boundMs] of bounds.entries()) {
      expect(delays[at]).toBeLessThanOrEqual(boundMs + POLLING_MS);
    }
    // Without any delay, the scenario has missed the silent target.
    if (fault !== "refuses") expect(delays[0]).toBeGreaterThan((bounds[0] ?? 0) / 2);
  });
});
