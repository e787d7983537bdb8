import { expect, test } from "vitest";
import { sameRecord } from "./same-record.ts";

test.each([
  [{}, []],
  [{ 0: "x" }, ["x"]],
  [{}, new Uint8Array()],
])("the map %j differs from %j", (map, other) => {
  expect(sameRecord({ value: map }, { value: other })).toBe(false);
  expect(sameRecord({ value: other }, { value: map })).toBe(false);
});
