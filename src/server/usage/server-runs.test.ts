import { expect, test } from "vitest";
import { SAVE_INTERVAL_MS, ServerRuns, type Run } from "./server-runs.ts";

const run = (id: string, startMs: number, state: Run["state"] = "open", serverId = "s1"): Run => ({
  id,
  serverId,
  name: serverId,
  startMs,
  seenMs: startMs,
  state,
});

function runsOf(...known: readonly Run[]): ServerRuns {
  const runs = new ServerRuns();
  runs.merge({ runs: known, floorMs: 0 }, "with rows");
  return runs;
}

/** Returns the end of each gap, by the ID of its run. */
const gapsOf = (runs: ServerRuns, ...answering: string[]) =>
  Object.fromEntries(runs.gaps(new Set(answering)).map(({ id, endMs }) => [id, endMs]));

test("a run that neither answers nor was saved is a gap, until the next run of its server", () => {
  const runs = runsOf(
    run("saved", 1, "saved"),
    run("crashed", 2),
    run("other", 3, "open", "s2"),
    run("current", 4),
  );
  expect(gapsOf(runs, "current")).toEqual({ crashed: 4, other: 3 + SAVE_INTERVAL_MS });
});

test("a saved run is complete only with its rows, and then stays so", () => {
  const runs = runsOf();
  const known = { runs: [run("a", 1, "saved")], floorMs: 0 };
  const isOpenAfter = (rows: "with rows" | "without rows") => (
    runs.merge(known, rows),
    runs.isOpen("a")
  );
  expect((["without rows", "with rows", "without rows"] as const).map(isOpenAfter)).toEqual([
    true,
    false,
    false,
  ]);
});

test("a server that was seen is a gap, unless it announces a run soon", () => {
  const runs = runsOf();
  for (const nowMs of [10, 20]) runs.markSeen({ id: "s1", name: "s1" }, nowMs);
  runs.add({ ...run("late", 10 + SAVE_INTERVAL_MS, "saved"), leftMs: 2 * SAVE_INTERVAL_MS });
  expect([runs.sinceMs, gapsOf(runs)]).toEqual([
    10 + SAVE_INTERVAL_MS,
    { "unannounced s1": 10 + SAVE_INTERVAL_MS },
  ]);
  runs.add(run("soon", 30, "saved"));
  expect(gapsOf(runs)).toEqual({});
});

test("the gap of a run grows while its server is seen", () => {
  const runs = runsOf(run("a", 1));
  runs.markSeen({ id: "s1", name: "s1" }, 50);
  expect(gapsOf(runs)).toEqual({ a: 50 + SAVE_INTERVAL_MS });
});

test("keeps 2,000 runs, and begins the record after the dropped ones", () => {
  expect(runsOf().sinceMs).toBe(0);
  const runs = runsOf(...Array.from({ length: 2002 }, (_, at) => run(`${at}`, 10 * at)));
  expect([runs.runs.length, runs.floorMs, runs.sinceMs]).toEqual([2000, 20, 20]);
});

test("listings are recorded from the end of the last run that has not recorded them", () => {
  const current = { ...run("new", 50), hasListings: true };
  expect(
    [runsOf(current), runsOf(run("old", 1, "saved"), current)].map((runs) => runs.listingsSinceMs),
  ).toEqual([0, 50]);
});
