import * as fc from "fast-check";
import { expect, test } from "vitest";
import { findSyntaxFault } from "./find-syntax-fault.ts";

test.each([
  "",
  "# only a comment\n",
  "a: 1\n---\na: 2\n",
  "a: !vault secret/db\nb: !Ref { c: 1 }\n",
  "a: { x: 1 }\nb: { x: 1 }\n",
  "base: &base { x: 1 }\nlist: &list [1]\none: &one 1\nall: [*list, *one, { <<: *base, x: 2 }]\n",
  "12345678901234567890: a\n12345678901234567891: b\n",
  "\ufeffa: 1\r\nb: 2\r\n",
])("accepts the YAML %j", (text) => {
  expect(findSyntaxFault(text, "YAML")).toBeUndefined();
});

test.each([
  'hosts: [\n"a",\n"b"\n]\n',
  "db:\n  a: {\n  b: [1, # one ]\r\n2]\n}\n  c: [\n3\n]\n",
  'a: "one\ntwo"\nb: \'x\ny\'\nc: ["p\nq"]\n',
  's: |\n  [ "\na: &x !list [\n1]\n',
  'a: "say \\"hi\\"\nagain"\n',
  "a: 'say ''hi''\nagain'\n",
  'a: "x"# comment\n',
  "a: &a {x: 1}\nb: &b {y: 1}\nc:\n  <<: *a\n  <<: *b\n",
])("accepts %j like libyaml and SnakeYAML, although the standard does not", (text) => {
  expect(findSyntaxFault(text, "YAML")).toBeUndefined();
});

test.each([
  ["YAML", "a: [\n1\n]\nb: 1\nb: 2\n", 5, 'the key "b" appears twice'],
  ["YAML", "a: [\n1,,\n]\n", 2, "unexpected ,"],
  ["YAML", "a: [1,\nb: [2]\n", 2, "end with a ]"],
  ["YAML", 'a: "x\n---\ny"\n', 1, "quote"],
  ["YAML", "pool: 1\nname: a\n'pool': 2\n", 3, 'the key "pool" appears twice'],
  ["YAML", "a: 1\n---\nb:\n  - { c: 1, c: 2 }\n", 4, 'the key "c" appears twice'],
  ["YAML", "a: 1\nb: [1, 2\n\n", 2, "end with a ]"],
  ["YAML", "a:\n\tb: 1\n", 2, "tabs are not allowed as indentation"],
  ["YAML", "a: &x 1\n---\nb: *x\n", 3, "the alias has no anchor before it"],
  ["YAML", "%TAG !\n", 1, "%TAG directive"],
  ["JSON", '{\n  "a": 1\n  "b": 2\n}', 3, "expected ',' or '}'"],
  ["JSON", "[\n1,\n]\n", 3, "expected a value"],
  ["JSON", '{"a": 1,\n}', 2, "expected a key in double quotes"],
  ["JSON", '{\n"a" 1}', 2, "expected ':'"],
  ["JSON", '[\n"a,\n"b"]', 2, "the string has no closing quote"],
  ["JSON", '[\n"\\x"]', 2, "invalid escape"],
  ["JSON", "{}\n{}", 2, "expected the end"],
  ["JSON", "[\n1\n\n", 2, "expected ',' or ']'"],
  ["JSON", "\ufeff{}", 1, "byte order mark"],
  ["JSON", '{"a": {"b": 1}, "b": 1,\n"\\u0061": 2}', 2, 'the key "a" appears twice'],
  ["JSON", "", 1, "expected a value"],
] as const)("refuses the %s %j in line %s", (syntax, text, line, message) => {
  const fault = findSyntaxFault(text, syntax);
  expect(fault?.message).toContain(message);
  expect(fault?.place?.line).toBe(line);
});

test("expands no aliases, which here would yield 10^30 values", () => {
  const levels = Array.from({ length: 30 }, (_, at) => {
    return `l${at + 1}: &l${at + 1} [${`*l${at},`.repeat(10)}]`;
  });
  expect(findSyntaxFault(["l0: &l0 x", ...levels].join("\n"), "YAML")).toBeUndefined();
});

test("refuses nesting that overflows the stack", () => {
  const text = "[".repeat(5000) + "]".repeat(5000);
  expect(findSyntaxFault(text, "YAML")?.message).toContain("use at most 100 levels");
  expect(findSyntaxFault("[".repeat(100) + "]".repeat(100), "YAML")).toBeUndefined();
});

test("never throws for mangled texts, and reports a place inside of the text", () => {
  const parts = String.raw`a|1|: |- |? |[|]|{|}|,|"|'|&a |*a|!t |!!set |#|>|%|---|\|<<`.split("|");
  const unit = fc.constantFrom(...parts, "\n", "  ", "\t", "\0", "\ud800");
  const syntaxes = fc.constantFrom("JSON", "YAML");
  fc.assert(
    fc.property(fc.string({ unit, maxLength: 30 }), syntaxes, (text, syntax) => {
      const fault = findSyntaxFault(text, syntax);
      expect(fault?.message ?? "").not.toContain("the parser failed");
      expect(fault?.place?.offset ?? 0).toBeLessThan(Math.max(1, text.length));
    }),
  );
});

test("accepts the same texts as JSON.parse, except for repeated keys", () => {
  const parts = String.raw`[|]|{|}|,|:|"|"a"|"a":|\|\u00e9|\n|0|1|-|.|e|+|true|null|x`.split("|");
  const unit = fc.constantFrom(...parts, " ", "\n", "\t", "\0", "\u00a0", "\ud800");
  const edited = fc
    .tuple(fc.json(), fc.nat(), fc.nat(2), fc.string({ unit, maxLength: 1 }))
    .map(([json, place, count, added]) => {
      const at = place % json.length;
      return json.slice(0, at) + added + json.slice(at + count);
    });

  const check = (text: string): void => {
    const fault = findSyntaxFault(text, "JSON");
    const parsing = expect(() => JSON.parse(text) as unknown);
    if (fault === undefined) parsing.not.toThrow();
    else if (!fault.message.endsWith("appears twice")) parsing.toThrow();
  };
  fc.assert(fc.property(fc.oneof(edited, fc.string({ unit, maxLength: 6 })), check), {
    numRuns: 1000,
  });
});

test("accepts JSON with deep nesting or a long string", () => {
  const deep = "[".repeat(50_000) + "]".repeat(50_000);
  const long = JSON.stringify("a\n".repeat(200_000));
  for (const text of [deep, long]) expect(findSyntaxFault(text, "JSON")).toBeUndefined();
});

test("quotes no value, which could be a password", () => {
  const marks = [
    ..."*&!|>@%`'\"[]{},-? ".split(""),
    "!a!",
    "!<",
    '"\\U',
    '"\\x',
    "[] ",
    "%YAML ",
    "%",
  ];
  const leaks = ["", "a: ", '{"a":', "[]\n"].flatMap((before) =>
    marks.flatMap((mark) =>
      (["JSON", "YAML"] as const)
        .map((syntax) => findSyntaxFault(`${before}${mark}hunter2secret`, syntax)?.message ?? "")
        .filter((message) => message.includes("hu")),
    ),
  );
  expect(leaks).toEqual([]);
});

test("accepts any number of values with unindented lines", () => {
  const text = `routes:\n${'  - hosts: [\n"a"\n]\n    note: |\n      [ "\n'.repeat(300)}`;
  expect(findSyntaxFault(text, "YAML")).toBeUndefined();
});
