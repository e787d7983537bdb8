/**
 * @module-tag simulation
 * @module-tag extended
 */
// All states of a few Raft cores within bounds. explore-pairs.test.ts has the larger explorations.
import { expect, test } from "vitest";
import { MUTANTS } from "../cluster/mutants.ts";
import { ADDITIONS, describeBounds, GATE_BOUNDS, type Bounds } from "./explore-bounds.ts";
import type { ExploredMutation } from "./explore-disk.ts";
import { explore } from "./explore.ts";

test.each(GATE_BOUNDS.map((bounds) => [describeBounds(bounds).join("; "), bounds] as const))(
  "all states keep the invariants: %s",
  (_, bounds) => {
    const { violation, trace, isDone, states } = explore(bounds);
    expect([violation, ...trace]).toEqual([undefined]);
    expect(isDone).toBe(true);
    expect(states).toBeGreaterThan(10_000);
  },
);

const SMALL: Bounds = { start: "new", timeouts: 2, crashes: 1, messagesMax: 4 };
const INCOMPLETE_LEADER = /leads in term 3 without all committed entries/;
const NOT_DURABLE = /not durable on a majority/;
const OLD_READ = /a read on . lacks entries/;

function mutationOf(name: string): ExploredMutation {
  const mutant = MUTANTS.find((other) => other.name === name);
  if (mutant === undefined) throw new Error(`unknown mutant: "${name}"`);
  return mutant.where === "cores" ? mutant.mutation : { rules: mutant.mutation.rules ?? {} };
}

test.each<[name: string, bounds: Bounds, violation: RegExp]>([
  ["half of the voters are a majority", SMALL, NOT_DURABLE],
  ["votes twice in a term", SMALL, /two leaders in term 2/],
  ["votes for candidates with missing entries", SMALL, INCOMPLETE_LEADER],
  ["acknowledges before the sync", SMALL, NOT_DURABLE],
  ["loses term and vote", SMALL, /two leaders in term 2/],
  ["loses the vote", SMALL, /two leaders in term 2/],
  [
    "commits an earlier term's entry by counting",
    { start: "figure 8", timeouts: 2, messagesMax: 5 },
    /b leads in term 5 without all committed entries/,
  ],
  [
    "changes members before the last change is committed",
    { ...ADDITIONS.changes, proposals: 0, changes: 2 },
    /commits other entries/,
  ],
  ["installs a snapshot after the term has changed", ADDITIONS.restores, NOT_DURABLE],
  ["reads without confirming leadership", ADDITIONS.reads, OLD_READ],
  ["reads before an entry of its term is committed", ADDITIONS.reads, OLD_READ],
  ["a follower reads without waiting for its read index", ADDITIONS.reads, OLD_READ],
  ["resumes as leader after any granted pre-vote", ADDITIONS.resume, OLD_READ],
  ["votes at once after a restart", { ...ADDITIONS.resume, timeouts: 1 }, OLD_READ],
])("exploration detects: %s", (name, bounds, violation) => {
  expect(explore(bounds, mutationOf(name)).violation).toMatch(violation);
});

test.each<[driver: NonNullable<ExploredMutation["driver"]>, bounds: Bounds, violation: RegExp]>([
  ["starts without its term", ADDITIONS.damage, INCOMPLETE_LEADER],
  ["saves no damage mark", ADDITIONS.damage, NOT_DURABLE],
  ["keeps its partner after a change", ADDITIONS.partner, INCOMPLETE_LEADER],
  ["acknowledges before its partner is deleted", ADDITIONS.partner, INCOMPLETE_LEADER],
  ["compacts the log without a snapshot", ADDITIONS.snapshots, /log damaged after a crash/],
])("exploration detects a server that %s", (driver, bounds, violation) => {
  expect(explore(bounds, { driver }).violation).toMatch(violation);
});

test("the trace of a violation contains all steps", () => {
  const { trace } = explore(SMALL, mutationOf("acknowledges before the sync"));
  expect(trace.map((step) => step.replace(/: {.*/, ""))).toEqual([
    "a: timeout",
    "b receives request from a to b",
    'a receives {"kind":"requestVote","term":2,"granted":true} from b to a',
    "b receives request from a to b",
    'a receives {"kind":"appendEntries","term":2,"success":true,"lastIndex":1} from b to a',
  ]);
});
