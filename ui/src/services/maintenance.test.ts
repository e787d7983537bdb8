import type { CheckServiceNode } from "@rollcall/client";
import { expect, test } from "vitest";
import { instanceOf } from "../../../src/status/index.ts";
import { likelyToEnd } from "./maintenance.ts";

function instance(Notes: string | undefined, at: number) {
  const ID = `web-${at}`;
  const check = { CheckID: `_service_maintenance:${ID}`, ServiceID: ID, Notes };
  const record = { Node: { Node: "n1" }, Service: { ID }, Checks: Notes ? [check] : [] };
  return instanceOf(record as unknown as CheckServiceNode);
}

test.each([
  [
    ["Failover: drill", "bad disk", "Failover: drill"],
    ["web-0", "web-2"],
  ],
  [
    ["upgrade", undefined, "upgrade"],
    ["web-0", "web-2"],
  ],
  [["upgrade", "bad disk"], []],
])("of instances with the reasons %j, preselects %j", (reasons, ids) => {
  expect(likelyToEnd(reasons.map(instance)).map(({ id }) => id)).toEqual(ids);
});
