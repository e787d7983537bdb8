import { expect, test } from "vitest";
import { settingsOf } from "../../status/index.ts";
import {
  beginTrial,
  goBack,
  passTrial,
  withKeys,
  withPlausibleTimes,
  type Progress,
} from "./progress.ts";

const settings = (version: string) => ({ ...settingsOf([]), version });
const keys = (revision: string, version: string) => ({
  revision,
  settings: settings(version),
  note: "",
});
const HEALTHY: Progress = { good: settings("A"), running: settings("A") };
const OUTDATED = withKeys(HEALTHY, keys("r1", "B"));

const inTurn = (progress = OUTDATED) => beginTrial(progress, settings("B"), true);
const fail = (progress: Progress, random = 0) =>
  goBack(progress, { reason: "why", now: 0, random });

test("the pause after a failed trial doubles up to eight minutes, plus up to half at random", () => {
  let progress = OUTDATED;
  const pausesMin = [0, 0, 1, 0, 0, 1].map((random) => {
    progress = fail(inTurn(progress), random);
    return (progress.target?.notBefore ?? 0) / 60_000;
  });
  expect(pausesMin).toEqual([1, 2, 6, 8, 8, 12]);
});

test("a failure belongs to the keys only while they have the settings that failed", () => {
  const resultAfter = (version: string) =>
    fail(withKeys(inTurn(), keys("r2", version))).target?.result;
  expect([resultAfter("B"), resultAfter("C")]).toEqual([
    { outcome: "failed", reason: "why" },
    undefined,
  ]);
});

test("attempts are kept only for the same revision with the same settings", () => {
  const failed = fail(inTurn());
  const counts = [keys("r1", "B"), keys("r2", "B"), keys("r1", "C")].map(
    (next) => withKeys(failed, next).target?.failureCount,
  );
  expect(counts).toEqual([1, 0, 0]);
});

test("attempts survive a new revision that doesn't concern the app", () => {
  const failed = fail(inTurn(withKeys(HEALTHY, { ...keys("r1", "B"), attempt: "a1" })));
  const [kept, lost] = ["a1", "a2"].map(
    (attempt) => withKeys(failed, { ...keys("r2", "B"), attempt }).target,
  );
  expect(kept).toEqual({ ...failed.target, revision: "r2" });
  expect(lost).toMatchObject({ failureCount: 0, notBefore: 0 });
});

test.each([
  ["applied", 5, "9"],
  ["applied", 8, "several"],
  ["failed", 5, "several"],
] as const)(
  "after %s keys at index 7, and a write at %d, the change at 9 is named %s",
  (outcome, priorIndex, change) => {
    const { target } = withKeys(HEALTHY, { ...keys("r7", "A"), listIndex: 7 });
    const before = { ...HEALTHY, target: { ...target!, result: { outcome, reason: "" } } };
    const changed = withKeys(before, { ...keys("r9", "B"), listIndex: 9, priorIndex });
    const rewritten = withKeys(changed, { ...keys("r10", "B"), listIndex: 10 });
    expect([changed.target?.change, rewritten.target?.change]).toEqual([change, change]);
  },
);

test("invalid keys are rejected without a trial", () => {
  const { target } = withKeys(HEALTHY, { revision: "r1", settings: undefined, note: "empty" });
  expect(target?.result).toEqual({ outcome: "rejected", reason: "empty" });
});

test("first settings skip the probation, and so do the good ones after an undo", () => {
  const onProbation = passTrial(inTurn());
  const undone = passTrial(beginTrial(onProbation, settings("A"), true));
  expect(onProbation).toMatchObject({ good: settings("A"), trial: { hasPassed: true } });
  expect(undone).toMatchObject({ good: settings("A"), trial: undefined, previous: undefined });
  expect(passTrial(inTurn({}))).toMatchObject({ good: settings("B"), trial: undefined });
});

test("a clock that has jumped back delays no trial by more than the longest pause", () => {
  const saved = { ...goBack(inTurn(), { reason: "", now: 1e9, random: 0 }), failingSince: 1e9 };
  expect(withPlausibleTimes(saved, 5)).toMatchObject({
    failingSince: 5,
    target: { notBefore: 720_005 },
  });
  expect(withPlausibleTimes(saved, 2e9)).toEqual(saved);
});
