/**
 * The tests of the pages run the HCL of an example. This test makes sure that the JSON in the tab
 * beside it says the same.
 */
import { readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { parseHcl, type Value } from "../../src/encoding/hcl/index.ts";

const DOCS = new URL("../../docs/", import.meta.url);
const HCL_AND_JSON = /<!-- tabs -->\s*```hcl.*\n([^`]*)```\s*```json.*\n([^`]*)```/g;

/**
 * Returns each value with its path. The path has no positions, because HCL repeats a block where
 * JSON has one object.
 */
function leavesOf(value: Value, path: string): string[] {
  if (value.kind === "list") return value.items.flatMap((item) => leavesOf(item, path));
  if (value.kind !== "map") return [`${path} = ${value.kind === "null" ? "null" : value.value}`];
  if (value.entries.size === 0) return [`${path} = {}`];
  return [...value.entries].flatMap(([key, child]) => leavesOf(child, `${path}.${key}`));
}

test("the tabs for HCL and JSON of an example have the same content", () => {
  const pages = readdirSync(DOCS, { recursive: true, encoding: "utf8" });
  const examples = pages
    .filter((page) => page.endsWith(".md"))
    .flatMap((page) =>
      [...readFileSync(new URL(page, DOCS), "utf8").matchAll(HCL_AND_JSON)].map(
        ([, hcl = "", json = ""]) => ({ page, hcl, json }),
      ),
    );
  expect(examples).not.toEqual([]);
  for (const { page, hcl, json } of examples) {
    const [left, right] = [hcl, json].map((text) => leavesOf(parseHcl(text), page).toSorted());
    expect(right).toEqual(left);
  }
});
