/** @module-tag nightly */
import { expect, test } from "vitest";
import { outputMatches, parsePage } from "./page-blocks.ts";

test("parses commands of several lines, and their output", () => {
  const page = "```console\n$ echo 'a\n  b'\na\n  b\n$ true \\\n  # or not\n$ date\nnow\n```";
  const commands = parsePage(page).map(
    (block) => block.kind === "command" && [block.command, block.output],
  );
  expect(commands).toEqual([
    ["echo 'a\n  b'", "a\n  b"],
    ["true \\\n  # or not", ""],
    ["date", "now"],
  ]);
});

test("takes the text block after a program as its output", () => {
  const [block] = parsePage("```js\nconsole.log(1)\n```\n\n```text\n1\n```");
  expect(block).toMatchObject({
    command: "node --input-type=module - <<'PROGRAM'\nconsole.log(1)\nPROGRAM",
    output: "1",
  });
});

test("names the test that runs a block, also for its hidden commands", () => {
  const marks = "<!-- test: first true -->\n<!-- test: run by interop/a.test.ts -->";
  const blocks = parsePage(`${marks}\n\n~~~console\n$ ls\n~~~\n\n~~~console\n$ pwd\n~~~`);
  expect(blocks.map(({ runBy }) => runBy)).toEqual([
    "interop/a.test.ts",
    "interop/a.test.ts",
    undefined,
  ]);
});

test.each([
  ["```hcl\na = 1\n```", /needs a file name or a "not run" mark/],
  ["```console\nls\n```", /must start with a command/],
  ["<!-- test: keeps runing -->\n\n```console\n$ ls\n```", /unknown mark: keeps runing/],
  ["<!-- test: any order -->\n\nText.", /no code block after the mark/],
])("rejects %j", (page, message) => {
  expect(() => parsePage(page)).toThrow(message);
});

test.each([
  ["id 9705e68e-daca-470e-8772-5bd08d6e9766", "id 00000000-0000-4000-8000-000000000000", true],
  ["id none", "id 00000000-0000-4000-8000-000000000000", false],
  ["failed for 3s", "failed for 41s", true],
  ["web 8080", "web 8081", false],
  ["a\nb\nc", "a\n…\nc", true],
  ["a\nc", "a\n…\nc", true],
  ["a\nb", "a\n…\nc", false],
  ["a.c", "abc", false],
  ["b\na", "a\nb", false],
])("output %j matches %j: %s", (actual, expected, isMatch) => {
  expect(outputMatches(actual, { expected, order: "same" })).toBe(isMatch);
});

test("compares lines in any order", () => {
  expect(outputMatches("b\na", { expected: "a\nb", order: "any" })).toBe(true);
  expect(outputMatches("b\nb", { expected: "a\nb", order: "any" })).toBe(false);
});
