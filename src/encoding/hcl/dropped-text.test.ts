import { expect, test } from "vitest";
import { parseHcl, toPlain } from "./index.ts";

test.each([
  ['{"a": 1\n "b": 2}', "At 2:2: expected ',' or '}', so the rest would be ignored"],
  ['{"a": {"b": 1]}', "At 1:14: expected ',' or '}', so the rest would be ignored"],
  ['{"a": 1}, "b": 2}', "At 1:9: the document has ended, so the rest would be ignored"],
  ['{"a": 1} # b', "At 1:10: the document has ended, so the rest would be ignored"],
  ['{"a": {"b": 1}', "At 1:15: the document ends without its closing '}'"],
  ['{"a": 1, ', "At 1:10: the document ends without its closing '}'"],
  ['{"a": 1, "b": }', "At 1:15: the key before this '}' has no complete value"],
  ['{"a": 1, "b"}', "At 1:13: the key before this '}' has no complete value"],
  ['{"a": [1 }', "At 1:10: the key before this '}' has no complete value"],
  ["a = 1\nb = # c", 'At 2:1: the key "b" has no value'],
  ["# a\rb = 1\r", "At 1:1: this comment hides the next line"],
  ["a = 017", "At 1:5: 017 has a leading zero, which makes it octal"],
  ["a: 1", "At 1:2: illegal char (found ':')"],
  ["a = “b”", "At 1:5: illegal char (found '“', U+201C, which is not a plain quote)"],
  ["\u200ba = 1", String.raw`At 1:1: illegal char (found '\u200b', U+200B, which is invisible)`],
  ['{\n\u00a0"a": 1}', String.raw`At 2:1: illegal char (found '\u00a0', U+00A0, which looks like`],
])("refuses %j", (text, message) => {
  expect(() => parseHcl(text)).toThrow(message);
});

test.each<[string, unknown]>([
  ['{"a": {}, "b": [1,],}\r\n', { a: {}, b: [1] }],
  [String.raw`{"a": "$` + String.raw`{f(\"x\")}"}`, { a: '${f("x")}' }],
])("reads %j", (text, value) => {
  expect(structuredClone(toPlain(parseHcl(text)))).toEqual(value);
});
