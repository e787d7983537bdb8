import { expect, test } from "vitest";
import type { Facts } from "./facts.ts";
import { judgeRollouts } from "./rollouts-topic.ts";

const catalogOf = (service: object, isPartial = false) => ({
  catalog: { value: { Services: [{ Name: "orders", ...service }] }, isPartial },
});
const judge = (facts: object) =>
  judgeRollouts({ leader: { value: "s1" }, reports: { value: {} }, ...facts } as Facts);

test.for([
  ["rejected by a on b: exit: 3", "rejected by a on b: exit: 3", "rejected by a on b"],
  ["blocked by a on b: one\r\ntwo", "blocked by a on b: one two", "blocked by a on b"],
  ["failed at a on b: x", "failed at a on b: x", "failed at a on b"],
  ["secret: text", "secret: text", "blocked"],
])("reports %j as one warning, even in a partial catalog", ([RolloutProblem, text, short]) => {
  expect(judge(catalogOf({ RolloutProblem }, true))).toMatchObject({
    isOmitted: false,
    Problems: [
      {
        ID: "rollouts/orders",
        Status: "warning",
        Service: "orders",
        Text: `orders: rollout ${text}`,
        TextWithoutOutput: `orders: rollout ${short}`,
      },
    ],
  });
});

test.for<[kind: string, situation: string, facts: object]>([
  ["resolved", "a healthy service", catalogOf({ Passing: 1, Critical: 1 })],
  ["gone", "a retired service", catalogOf({ Name: "other" })],
  ["unknown", "only critical instances", catalogOf({ Critical: 2 })],
  ["unknown", "a partial catalog", catalogOf({ Passing: 1 }, true)],
  ["unknown", "an unreadable catalog", { catalog: { error: "denied" } }],
  ["unknown", "no leader", { ...catalogOf({ Passing: 1 }), leader: { value: "" } }],
])("an earlier problem is %s with %s, and the topic is omitted", ([kind, , facts]) => {
  const { isOmitted, outcomeOf } = judge(facts);
  expect([isOmitted, outcomeOf?.("orders", "rollouts/orders")?.kind]).toEqual([true, kind]);
});

const DONE = { Error: "", Condition: "current", IsScanningKeys: false };
const SCANNING = { ...DONE, IsScanningKeys: true };

test.for<[situation: string, servers: object[], shown: string]>([
  ["one server has found none", [SCANNING, DONE], ""],
  ["all servers are searching", [SCANNING, { ...DONE, Error: "no response" }], "unknown"],
  ["only an outdated server is done", [SCANNING, { ...DONE, Condition: "behind" }], "unknown"],
  [
    "one server has found some",
    [DONE, { ...DONE, LeftoverFolders: ["a/.run/"] }],
    "Delete a/.run/",
  ],
  ["some are hidden", [{ ...DONE, LeftoverFolders: ["", "a/.run/"] }], "a/.run/ and more"],
  ["all are hidden", [{ ...DONE, LeftoverFolders: [""] }], "You need key:read"],
])("judges leftover keys if %s", ([, Servers, shown]) => {
  const { Problems, isOmitted } = judge({ ...catalogOf({}), reports: { value: { Servers } } });
  expect(Problems.map(({ Status, Text }) => `${Status} ${Text}`).join()).toContain(shown);
  expect(isOmitted).toBe(shown === "");
});

test("doesn't call leftover keys deleted without the servers' reports", () => {
  const { outcomeOf } = judge({ ...catalogOf({}), reports: { error: "denied" } });
  expect(outcomeOf?.("", "rollouts:leftover-keys")).toEqual({ kind: "unknown" });
});
