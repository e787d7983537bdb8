import { expect, test } from "vitest";
import { commonFolder, nameProblem } from "./key-name.ts";

test.each(["/prod/app", "a//b", "a/../b", "./a", "a/..", "a\tb", "a\u200bb"])(
  "refuses the name %j",
  (name) => expect(nameProblem(name)).not.toBe(""),
);

test.each(["a", "a/", "a/.env", "a/...", "設定/a b?#%"])("accepts the name %j", (name) => {
  expect(nameProblem(name)).toBe("");
});

test.each([
  [["a/b/c"], "a/b/"],
  [["a/b/c", "a/bb/c"], "a/"],
  [["a/", "a/b"], "a/"],
  [["a/b", "/b"], ""],
  [[], ""],
])("the common folder of %j is %j", (names, folder) => {
  expect(commonFolder(names.map((Key) => ({ Key })))).toBe(folder);
});
