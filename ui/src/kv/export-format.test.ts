import { expect, test } from "vitest";
import { formatExport, parseExport } from "./export-format.ts";

test("keeps bytes, the expiry time and all 64 bits of the flags", () => {
  const key = {
    Key: 'a/"flags": 1',
    Value: Uint8Array.of(0, 255),
    exactFlags: 2n ** 64n - 1n,
    ExpiresAt: 1_800_000_000_000,
  };
  const text = formatExport([key]);

  expect(parseExport(text)).toEqual([key]);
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
