import type { CheckServiceNode } from "@rollcall/client";
import { expect, test } from "vitest";
import { formatCrash, runCheckId } from "./process-checks.ts";
import { readersFilter, rolloutOf } from "./rollouts.ts";
import { formatPrefixes, type RUN_META } from "./run-metadata.ts";

const PREFIXES = ["all/", "app/"];
const CRASH = formatCrash("exited with status 3", 1);
const BLOCKED = "blocked by x on n: it is failing";

type State = Partial<Record<keyof typeof RUN_META | "output", string>> & { isNodeFailed?: true };

/** Returns the instances `a`, `b` and so on. `output` makes the process check critical. */
const recordsOf = (states: readonly State[]) =>
  states.map(({ output, isNodeFailed, ...meta }, at) => {
    const ID = "abc".charAt(at);
    const published = Object.entries({ prefixes: formatPrefixes(PREFIXES), ...meta });
    const Meta = Object.fromEntries(
      published.map(([name, text]) => [`run-${name === "prefixes" ? "config" : name}`, text]),
    );
    const Checks = [
      { CheckID: "serfHealth", ServiceID: "", Status: isNodeFailed ? "critical" : "passing" },
      {
        CheckID: runCheckId(ID),
        ServiceID: ID,
        Status: output ? "critical" : "passing",
        Output: output,
      },
    ];
    return { Node: { Node: "n" }, Service: { ID, Meta }, Checks } as unknown as CheckServiceNode;
  });

const [NEW, OLD] = [{ result: "new applied" }, { result: "old applied" }];

test.for<[states: State[], expected: string]>([
  [[NEW, NEW, { ...OLD, prefixes: "app/" }], "applied: applied by 2 of 2"],
  [[NEW, OLD], "rolling: applied by 1 of 2, waiting for b on n"],
  [[OLD, { ...NEW, trying: "old 1" }], "rolling: applied by 0 of 2, b on n is taking its turn"],
  [[OLD, { result: "new failed why" }], "failed: failed at b on n: why"],
  [[{ problem: BLOCKED }, { result: "new failed why" }], `blocked: ${BLOCKED}`],
  [[{ problem: BLOCKED }, { result: "new rejected why" }], "rejected: rejected by b on n: why"],
  [
    [{ result: "old rejected x", problem: "rejected by a on n: x" }],
    "rolling: applied by 0 of 1, waiting for a on n",
  ],
  [[{ ...NEW, problem: BLOCKED }], `blocked: ${BLOCKED}`],
  // Instances whose wrapper or agent is down.
  [[OLD, { result: "new rejected why", isNodeFailed: true }], "rejected: rejected by b on n: why"],
  [
    [NEW, { result: "new failed why", isNodeFailed: true }],
    "applied: applied by 1 of 1, not counting b on n (down)",
  ],
  [
    [NEW, { problem: BLOCKED, output: CRASH }],
    "applied: applied by 1 of 1, not counting b on n (down)",
  ],
  [
    [NEW, { trying: "new 1", output: CRASH }],
    "rolling: applied by 1 of 2, b on n is taking its turn",
  ],
  [[{ ...NEW, problem: BLOCKED, output: "TTL expired" }], "rolling: no instance is running"],
])("judges %j", ([states, expected]) => {
  const { state, text } = rolloutOf(PREFIXES, recordsOf(states), "new");
  expect(`${state}: ${text}`).toBe(expected);
});

test("calls no instance current without the keys", () => {
  expect(rolloutOf(PREFIXES, recordsOf([NEW, {}]), undefined)).toMatchObject({
    state: "unknown",
    instances: [{ isCurrent: false }, { isCurrent: false }],
  });
});

test.for([
  ["a/", true, true],
  ["a/b/", true, true],
  ["a//x/", true, true],
  ["x//a/b//y/", true, true],
  ["a/b/c/", true, false],
  ["a/bb/", false, false],
  ["x/a/b/", false, false],
] as const)(
  "selects the prefixes %s for a/b/: %s, and without subfolders: %s",
  ([text, ...expected]) => {
    const selects = (includesBelow: boolean) =>
      new RegExp(readersFilter("a/b/", { includesBelow }).split("`")[1]!).test(text);
    expect([selects(true), selects(false)]).toEqual(expected);
  },
);
