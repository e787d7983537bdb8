import type { StateChange } from "@rollcall/client";
import { expect, test } from "vitest";
import { formatTimeMs } from "../browser.ts";
import { recoveriesOf } from "./recoveries.ts";

const EVENTS: Readonly<Record<string, Partial<StateChange>>> = {
  fails: { Before: "passing" },
  recovers: { Before: "critical" },
  starts: { Kind: "service", Action: "created" },
  resumes: { Before: "critical", CheckID: "_service_maintenance:a", Action: "deleted" },
};

/** Turns a text such as `a fails, a recovers` into changes that are one millisecond apart. */
const changesOf = (story: string): StateChange[] =>
  story.split(", ").map((step, Index) => {
    const [Node = "", event = ""] = step.split(" ");
    const check = { Kind: "check", Action: "changed", Name: "", CheckID: "http" };
    return { ...check, Index, Time: formatTimeMs(Index), Node, Service: "web", ...EVENTS[event] };
  });

test.each([
  ["a fails, a recovers", [{ wasDown: false, fromMs: 0, toMs: 1 }]],
  ["a fails, b fails, a recovers, b recovers", [{ wasDown: true, fromMs: 1, toMs: 2, endMs: 3 }]],
  ["a fails, a recovers, b fails, b recovers", [{ wasDown: false, fromMs: 2, toMs: 3 }]],
  ["a fails, a recovers, b starts, b recovers", [{ wasDown: true, fromMs: 0, toMs: 1 }]],
  ["a recovers", [{ wasDown: false, fromMs: undefined }]],
  ["a starts, b starts, a recovers, b recovers", []],
  ["a resumes", []],
])("finds the last problem of two instances: %s", (story, expected) => {
  expect(recoveriesOf(changesOf(story).toReversed(), () => 2)).toMatchObject(expected);
});
