import { expect, test } from "vitest";
import { isSame } from "./is-same.ts";

const draft = () => ({
  flags: 1n,
  bytes: Uint8Array.of(1),
  ids: new Set(["a"]),
  rows: [{ a: "" }],
});

test("finds equal drafts the same", () => {
  expect(isSame(draft(), draft())).toBe(true);
});

test.each([
  { flags: 2n },
  { bytes: Uint8Array.of(2) },
  { ids: new Set(["b"]) },
  { rows: [] },
  { rows: [{ b: "" }] },
  { rows: undefined },
])("notices the change %o", (change) => {
  expect(isSame({ ...draft(), ...change }, draft())).toBe(false);
});
