import type { StateChange } from "@rollcall/client";
import { expect, test } from "vitest";
import {
  formatCrash,
  PLANNED_MAX_MS,
  PLANNED_OUTPUTS,
  RECOVERED_OUTPUT,
} from "../../../src/status/index.ts";
import { formatTimeMs } from "../browser.ts";
import { recoveriesOf, selectRecoveries } from "./recoveries.ts";

const PROCESS = { CheckID: "web:run" };
const EVENTS: Readonly<Record<string, Partial<StateChange>>> = {
  fails: { Before: "passing", Status: "critical" },
  recovers: { Before: "critical" },
  starts: { Kind: "service", Action: "created" },
  restarts: {
    ...PROCESS,
    Before: "passing",
    Status: "critical",
    Output: PLANNED_OUTPUTS.restarting,
  },
  crashes: { ...PROCESS, Before: "passing", Status: "critical", Output: formatCrash("ended", 1) },
  returns: { ...PROCESS, Before: "critical", Status: "passing" },
  heals: { ...PROCESS, Before: "critical", Status: "passing", Output: RECOVERED_OUTPUT },
  resumes: { Before: "critical", CheckID: "_service_maintenance:a", Action: "deleted" },
};

/** Turns a text such as `a fails, a recovers` into changes that are one millisecond apart. */
const changesOf = (story: string): StateChange[] =>
  story.split(", ").map((step, Index) => {
    const [Node = "", event = ""] = step.split(" ");
    const check = { Kind: "check", Action: "changed", Name: "", ServiceID: "web", CheckID: "http" };
    return { ...check, Index, Time: formatTimeMs(Index), Node, Service: "web", ...EVENTS[event] };
  });

test.each([
  ["a fails, a recovers", [{ wasDown: false, fromMs: 0, toMs: 1 }]],
  ["a fails, b fails, a recovers, b recovers", [{ wasDown: true, fromMs: 1, toMs: 2, endMs: 3 }]],
  [
    "a fails, a recovers, b fails, b recovers",
    [
      { fromMs: 2, toMs: 3 },
      { fromMs: 0, toMs: 1 },
    ],
  ],
  ["a fails, a recovers, b starts, b recovers", [{ wasDown: true, fromMs: 0, toMs: 1 }]],
  ["a recovers", [{ wasDown: false, fromMs: undefined }]],
  ["a starts, b starts, a recovers, b recovers", []],
  ["a resumes", []],
  ["a restarts, a returns, b restarts, b returns", []],
  ["a restarts, a fails, a returns, a recovers", []],
  ["a restarts, b restarts, a returns, b returns", [{ wasDown: true, fromMs: 1, toMs: 2 }]],
  ["a restarts, b crashes, a returns, b returns", [{ wasDown: true, fromMs: 1, toMs: 2 }]],
  ["a restarts, a heals", [{ wasDown: false, fromMs: 0, toMs: 1 }]],
  ["a crashes, a returns", [{ wasDown: false, fromMs: 0, toMs: 1 }]],
  ["a fails, a restarts, a recovers, a returns", [{ fromMs: 0, toMs: 3 }]],
  [
    "a crashes, b crashes, a returns, b returns, a restarts, a returns",
    [{ wasDown: true, endMs: 3 }],
  ],
])("finds the past problems of two instances: %s", (story, expected) => {
  expect(recoveriesOf(changesOf(story).toReversed(), 100, () => 2)).toMatchObject(expected);
});

test("a planned stop is no problem", () => {
  const [stop] = changesOf("a restarts") as [StateChange];
  const removal = { ...stop, Action: "deleted", Time: formatTimeMs(5), Status: "", Output: "" };
  const changes = [{ ...removal, Before: "critical" }, { ...removal, Kind: "service" }, stop];
  expect(recoveriesOf(changes, 100, () => 2)).toEqual([]);
});

test("a restart of the only instance is an outage", () => {
  const changes = changesOf("a restarts, a returns").toReversed();
  expect(recoveriesOf(changes, 100, () => 1)).toMatchObject([{ wasDown: true, fromMs: 0 }]);
});

test("a restart that takes too long is a problem", () => {
  const [restart, end] = changesOf("a restarts, a returns") as [StateChange, StateChange];
  const changes = [{ ...end, Time: formatTimeMs(PLANNED_MAX_MS) }, restart];
  expect(recoveriesOf(changes, PLANNED_MAX_MS, () => 2)).toHaveLength(1);
});

test("later, lesser problems don't replace an outage", () => {
  const story = `a fails, b fails, a recovers, b recovers${", a fails, a recovers".repeat(2)}`;
  const all = recoveriesOf(changesOf(story).toReversed(), 100, () => 2);
  expect(selectRecoveries(all, 2)).toMatchObject([{ endMs: 7 }, { wasDown: true, endMs: 3 }]);
});
