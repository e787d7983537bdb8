import { expect, test } from "vitest";
import type { Facts } from "./facts.ts";
import { problem } from "./findings.ts";
import { judgeRollouts, recentChanges } from "./rollouts-topic.ts";

const catalogOf = (service: object, isPartial = false) => ({
  catalog: { value: { Services: [{ Name: "orders", ...service }] }, isPartial },
});
const judge = (facts: object) => judgeRollouts({ leader: { value: "s1" }, ...facts } as Facts);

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

test.for([
  ["25", ". Its settings changed recently, at index 25. To revert: rollcall undo 25"],
  ["25; reboot", ""],
])("a failing service's recent change %j is in both of its texts, or in none", ([index, hint]) => {
  const base = problem("services/orders", "critical", "orders: 503", "");
  const found = { ...base, Service: "orders", TextWithoutOutput: "orders" };
  expect(recentChanges([{ Name: "orders", RecentChange: index ?? "" }])(found)).toMatchObject({
    Text: `orders: 503${hint}`,
    TextWithoutOutput: `orders${hint}`,
  });
});
