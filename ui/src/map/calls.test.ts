import { expect, test } from "vitest";
import { formatTimeMs } from "../browser.ts";
import { callGraphOf } from "./calls.ts";

test.each([
  ["a registered service", { To: "db" }, false, 1],
  ["a removed service", {}, false, 0],
  ["a removed service that is still watched", { IsWatching: true }, false, 1],
  ["a removed service that is still looked up", { LastUse: formatTimeMs(590_000) }, false, 1],
  ["a service that the token may not see", {}, true, 1],
])("decides whether to show a call to %s", (_, fields, isPartial, count) => {
  const edge = { FromKind: "service", From: "web", To: "stock", Via: "API", DaysUsed: 1 };
  const Edges = [{ ...edge, IsWatching: false, LastUse: formatTimeMs(0), ...fields }];
  const graph = callGraphOf({ Edges, Now: formatTimeMs(600_000) }, [{ Name: "db" }], { isPartial });
  expect(graph.calls).toHaveLength(count);
});
