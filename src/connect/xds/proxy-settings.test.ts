import { expect, test } from "vitest";
import { numberIn } from "./proxy-settings.ts";

test.each([
  [7, 7],
  ["7", 7],
  [1e30, 0xffff_ffff],
  [-1, undefined],
  ["", undefined],
  [{}, undefined],
])("reads the setting %j as the number %s", (limit, expected) => {
  expect(numberIn({ limit }, "limit")).toBe(expected);
});
