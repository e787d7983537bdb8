import { expect, test } from "vitest";
import { formatRollback, PLANNED_OUTPUTS } from "../../../../src/status/index.ts";
import { formatTimeMs, wallMs } from "../../browser.ts";
import { lanesOf } from "./instance-lanes.ts";

test.each([
  [PLANNED_OUTPUTS.starting, "restarting"],
  [formatRollback("503"), "critical"],
])("a restart whose check now says %j is %s", (Output, expected) => {
  const check = { Node: "a", ServiceID: "web", CheckID: "web:run", Status: "critical" };
  const restart = {
    ...check,
    Kind: "check",
    Action: "changed",
    Name: "",
    Index: 1,
    Time: formatTimeMs(wallMs()),
    Before: "passing",
    Output: PLANNED_OUTPUTS.restarting,
  };
  const instances = [{ node: "a", id: "web" }];
  const present = { service: "web", index: 1, instances, checks: [{ ...check, Output }] };

  const periods = lanesOf(present, [restart], 0)?.[0]?.periods;
  expect(periods?.map(({ status }) => status)).toEqual(["passing", expected]);
});
