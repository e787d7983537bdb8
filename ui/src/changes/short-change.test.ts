import { expect, test } from "vitest";
import { shortChange } from "./short-change.ts";

test.each([
  ["discount", "100", "10", "100 → 10"],
  ["limits", '{ "max": 5, "pool": 20 }', '{ "max": 5, "pool": 0 }', "20 → 0"],
  ["hosts", "a", "a\nb", "… → b"],
  ["banner", "", "x".repeat(30), `"" → ${"x".repeat(24)}…`],
  ["db/password", "a", "b", "•••• → ••••"],
  ["db", "password: a", "user: b", "•••• → ••••"],
])("shortens a change of %s", (key, before, after, expected) => {
  const change = shortChange(key, before, after);
  expect(`${change?.before} → ${change?.after}`).toBe(expected);
});
