import { expect, test } from "vitest";
import { formatExport, parseExport } from "./export-format.ts";

test("keeps bytes and all 64 bits of the flags, and leaves out the state of rollouts", () => {
  const key = { Key: 'a/"flags": 1', Value: Uint8Array.of(0, 255), exactFlags: 2n ** 64n - 1n };
  const text = formatExport([key, { ...key, Key: "a/.run/web/good" }]);

  expect(text).not.toContain(".run");
  expect(parseExport(text)).toEqual([key]);
  expect(parseExport('[{ "key": "a/.run/web/turn", "value": "" }]')).toEqual([]);
});

test.each([
  "",
  "{}",
  "[null]",
  '[{"key": "a"}]',
  '[{"key": "a", "value": "?"}]',
  '[{"key": "a", "value": "", "flags": -1}]',
])("refuses %j", (text) => {
  expect(() => parseExport(text)).toThrow("not an export");
});
