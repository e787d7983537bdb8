import * as fc from "fast-check";
import { expect, test } from "vitest";
import { prettyJson } from "./pretty.ts";

test("ignores braces in strings, and keeps empty containers on one line", () => {
  expect(prettyJson('{"a":"{[,:\\"}","b":[],"c":{},"d":[1,{"e":"\\\\"}]}')).toBe(
    [
      "{",
      '    "a": "{[,:\\"}",',
      '    "b": [],',
      '    "c": {},',
      '    "d": [',
      "        1,",
      "        {",
      '            "e": "\\\\"',
      "        }",
      "    ]",
      "}",
    ].join("\n"),
  );
});

test("indents like JSON.stringify", () => {
  fc.assert(
    fc.property(fc.json(), (text) => {
      const value: unknown = JSON.parse(text);
      expect(prettyJson(JSON.stringify(value))).toBe(JSON.stringify(value, null, 4));
    }),
  );
});

test("indents at most 32 levels", () => {
  const lines = prettyJson(`${"[".repeat(200)}1${"]".repeat(200)}`).split("\n");
  expect(lines[200]).toBe(`${" ".repeat(128)}1`);
});
