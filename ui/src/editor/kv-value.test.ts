import { expect, test } from "vitest";
import { formatOf, hexLines, jsonTokens, syntaxOf } from "./kv-value.ts";
import { textOf } from "../values/value-text.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

test.each([
  ["", "empty"],
  ["plain", "text"],
  ['{"a": 1}', "JSON"],
  ['{"a": 1', "invalid JSON"],
  ["[1, 2,]", "invalid JSON"],
  ["[{ a: 1 }]", "invalid JSON"],
  ["{'a': 1}", "invalid JSON"],
  ['\uFEFF{"a": 1}\r\n', "JSON"],
  ["[section]\nname = a", "text"],
  ["[[servers]]\nname = a", "text"],
  ['["a.b"]\nname = 1', "text"],
  ["[2027-01-09] started", "text"],
  ["[::1]:8500", "text"],
  ['{{ key "a" }}', "text"],
  ["{% if a %}", "text"],
  ["{name}", "text"],
  ["a\r\nb", "text"],
  ["a\0b", "binary"],
])("%j is %s", (text, format) => {
  expect(formatOf(textOf(bytes(text)))).toBe(format);
});

test("YAML that begins with a bracket is not invalid JSON", () => {
  expect(formatOf("{ a: 1 }", "app.yml")).toBe("YAML");
});

test.each([
  ["app.yml", "{", "", "YAML"],
  ["app.YAML", "a", "a", "YAML"],
  ["config/shop/data", "a", "a", "YAML"],
  ["config/metadata", "a", "a", undefined],
  ["app.json", "a", "a", "JSON"],
  ["app", "{", "{}", "JSON"],
  ["app", "{ a }", "{}", "JSON"],
  ["app", "[section]", "name = a", undefined],
  ["app", "[section]", "", undefined],
  ["app", "{{ a }}", "", undefined],
])("the editor checks the key %s with %j, formerly %j, as %s", (key, text, stored, syntax) => {
  expect(syntaxOf(key, text, stored)).toBe(syntax);
});

test("bytes that are not UTF-8 are binary, and shown as hex", () => {
  const value = Uint8Array.of(0xff, 0x41, 0x0a);
  expect(textOf(value)).toBeUndefined();
  expect(hexLines(value)).toEqual([`000000  ff 41 0a${" ".repeat(41)}.A.`]);
});

test("splits JSON for colors without losing a character", () => {
  const line = '  "a\\"b": [1.5e3, "x", true], oops';
  const tokens = jsonTokens(line);
  expect(tokens.map(({ text }) => text).join("")).toBe(line);
  expect(tokens.filter(({ kind }) => kind !== "plain").map(({ kind }) => kind)).toEqual([
    "key",
    "number",
    "string",
    "word",
  ]);
});
