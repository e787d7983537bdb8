import { expect, test } from "vitest";
import { faultOfRefusal, findRuleFaults, findRuleRisks } from "./rule-faults.ts";

const faultsOf = (rules: string): readonly string[] =>
  findRuleFaults(rules).map(
    ({ line, text, isRefused }) => `${line} ${isRefused ? "refused" : "ignored"}: ${text}`,
  );

test.each([
  [
    'node "a" { policy = "READ" }\nkey "b" {\n  policy = "reed"\n}',
    '3 refused: "reed" is not a valid value for policy. Use "read", "list", "write" or "deny".',
  ],
  ['{\n"operator": "list"}', '2 refused: "list" is not a valid value for operator.'],
  [
    '{"node": [{"a": [{\n"policy": "list"}]}]}',
    '2 refused: "list" is not a valid value for policy.',
  ],
  [
    'service "a" { policy = "read"\n intentions = "all" }',
    '2 refused: "all" is not a valid value for intentions.',
  ],
  ['/* a\n*/ key "a" { policy = read }', "2 refused: Set policy to"],
  ["\nacl { }", "2 refused: Set acl to"],
  ['\nkey = "read"', "2 refused: This rule needs a name"],
  ['\nkey { policy = "read" }', "2 ignored: This rule needs a name"],
  ['\nkey "a" {}', "2 refused: This rule needs a field"],
  ['\nkey "a" {\n polcy = "read" }', "2 refused: This rule needs a field"],
  ['\nservce "a" {\n policy = "read" }', "2 ignored: servce is not a resource"],
  [
    'key "a" { policy = "read"\n intentions = "read" }',
    "2 ignored: intentions is not a field of key",
  ],
])("names the line of the fault in %j", (rules, start) => {
  expect(faultsOf(rules).map((text) => text.slice(0, start.length))).toEqual([start]);
});

test.each([
  'key_prefix "" { policy = "list" } acl = ""',
  '# policy = "a"\n// acl = "b"\n/* mesh =\n"c" */ key "policy = \\"d\\"" { policy = "deny" }',
  '{"service": {"{": {"Policy": "write", "intentions": null}}, "mesh": "read"}',
  'key = { "a" = { policy = "read" }, "b" = { policy = "deny" } }',
  // The servers report errors of syntax.
  'key "a" { policy = "read"\nnode "b" { policy = "read" }',
])("finds no fault in %j", (rules) => {
  expect(faultsOf(rules)).toEqual([]);
});

test("takes the line of an error of syntax from the text of the servers", () => {
  const fault = faultOfRefusal("Failed to parse ACL rules: At 3:7: literal not terminated");
  expect(fault).toMatchObject({ line: 3, text: "literal not terminated" });
  expect(faultOfRefusal("Permission denied")).toBeUndefined();
});

test.each([
  ['key_prefix "" { policy = "write" } key_prefx "secret/" { policy = "deny" }', ["key_prefix"]],
  ['key_prfx "a" { policy = "deny" } servces "a" { policy = "deny" }', ["key_prefix", "service"]],
  ['{"service": {"a": {"policy": "read", "intention": "deny"}}}', ["intentions"]],
  ['operater = "read" acl = "DENY"', ["operator", '"deny"']],
])("suggests the most similar word for each ignored part of %j", (rules, words) => {
  expect(faultsOf(rules).map((text) => /no effect.* Did you mean (.*)\?$/.exec(text)?.[1])).toEqual(
    words,
  );
});

test.each([
  ['acl = "deny"\nacl = "read"', '1 ignored: "deny" has no effect because "read" on line 2'],
  [
    'key "a" { policy = "deny"\npolicy = "read" }',
    '1 ignored: "deny" has no effect because "read" on line 2',
  ],
  [
    'key "a" { policy = "write" }\nkey "a" { policy = "read" }',
    '2 ignored: "read" has no effect because "write" on line 1',
  ],
  [
    '{"key": {"a": [{"policy": "deny"},\n{"policy": "read"}]}}',
    '2 ignored: "read" has no effect because "deny" on line 1',
  ],
])("names the overridden level in %j", (rules, start) => {
  expect(faultsOf(rules)).toEqual([`${start} overrides it.`]);
});

test.each([
  ['key_prefix "" { policy = "write" }', ["write access to every key"]],
  ['key "a" { policy = "read"', ["cannot be checked"]],
  ['key "secret/" { policy = "deny" }', ['Did you mean key_prefix "secret/"?']],
  ['node "web-*" { policy = "deny" }', ['Did you mean node_prefix "web-"?']],
  ['service "a" { policy = "read" } node "a" { policy = "deny" }', ["read access to nodes"]],
  ['service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }', []],
  ['service "a" { policy = "write" } key_prefix "a/" { policy = "write" }', []],
])("finds the risks of %j", (rules, parts) => {
  expect(findRuleRisks(rules).map(({ text }) => text)).toEqual(
    parts.map((part) => expect.stringContaining(part)),
  );
});
