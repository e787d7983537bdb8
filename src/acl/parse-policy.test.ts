import { expect, test } from "vitest";
import { RollcallError } from "../errors/index.ts";
import { SimRandom } from "../platform/sim/index.ts";
import { startCpuTimer } from "../platform/testkit.ts";
import { parsePolicy } from "./parse-policy.ts";
import { formatRule } from "./policy-rules.ts";
import { mutate, randomPolicyText } from "./testkit.ts";

const RUNS = Number(process.env["FUZZ_RUNS"] ?? 100_000);

const formatRules = (text: string): string[] => parsePolicy(text).rules.map(formatRule);

// The answers of Consul 1.8.7.
test.each<[text: string, rules: string[]]>([
  ["", []],
  [`operator = "read"`, [`operator = "read"`]],
  [`key "a" { policy = "list" }`, [`key "a" { policy = "list" }`]],
  [`Key_Prefix "a" { Policy = "WRITE" }`, [`key_prefix "a" { policy = "write" }`]],
  [
    `service "a" { policy = "read" intentions = "Deny" }`,
    [`service "a" { policy = "read" intentions = "deny" }`],
  ],
  [
    `key a { policy = "read" }, # b\nacl = "write"`,
    [`acl = "write"`, `key "a" { policy = "read" }`],
  ],
  [`key { a { policy = "read" } }`, [`key "a" { policy = "read" }`]],
  [`key { policy = "read" }`, [`key "policy" { policy = "read" }`]],
  [`key "a" { policy = "read" policy = "write" }`, [`key "a" { policy = "write" }`]],
  [`acl = "write" acl = "deny"`, [`acl = "deny"`]],
  // Misspelled resources, and levels of cluster resources in upper case, have no effect.
  [`keyprefix "a" { policy = "zz" } zz = 1`, []],
  [`acl = "READ" operator = ""`, []],
  [`key {} key = []`, []],
  [
    `{"key_prefix":{"a/":{"policy":"read"}},"acl":"read"}`,
    [`acl = "read"`, `key_prefix "a/" { policy = "read" }`],
  ],
  [
    `{"key":[{"a":{"policy":"read"}},{"b":[{"policy":"read"}]}]}`,
    [`key "a" { policy = "read" }`, `key "b" { policy = "read" }`],
  ],
  // Both rules count, also the one that JSON.parse would drop.
  [
    `{"key":{"a":{"policy":"deny"}},"key":{"a":{"policy":"write"}}}`,
    [`key "a" { policy = "deny" }`, `key "a" { policy = "write" }`],
  ],
  [`{"acl":"read",} x`, [`acl = "read"`]],
  [`{"acl":"read"`, [`acl = "read"`]],
  ['{"key":{"${\\}":{"policy":"read"}}}', ['key "\\u0024{\\\\}" { policy = "read" }']],
])("parses %s", (text, rules) => {
  expect(formatRules(text)).toEqual(rules);
});

test.each([
  [`acl = "list"`, `Invalid acl policy: "list"`],
  [`acl = 1`, `Invalid acl policy: "1"`],
  [
    `key "x" {}`,
    `Invalid key policy: &acl.KeyRule{Prefix:"x", Policy:"", EnterpriseRule:acl.EnterpriseRule{}}`,
  ],
  [
    `node "x" { policy = "list" }`,
    `Invalid node policy: &acl.NodeRule{Name:"x", Policy:"list", EnterpriseRule:acl.EnterpriseRule{}}`,
  ],
  [
    `service "x" { policy = "list" }`,
    `Invalid service policy: &acl.ServiceRule{Name:"x", Policy:"list", Intentions:"", EnterpriseRule:acl.EnterpriseRule{}}`,
  ],
  [
    `service_prefix "x" { policy = "read" intentions = "LIST" }`,
    `Invalid service_prefix intentions policy: &acl.ServiceRule{Name:"x", Policy:"read", Intentions:"LIST", EnterpriseRule:acl.EnterpriseRule{}}`,
  ],
  [
    `agent "x" { policy = "list" }`,
    `Invalid agent policy: &acl.AgentRule{Node:"x", Policy:"list"}`,
  ],
  [
    `event_prefix "x" { policy = "list" }`,
    `Invalid event_prefix policy: &acl.EventRule{Event:"x", Policy:"list"}`,
  ],
  [
    `query "x" { policy = "list" }`,
    `Invalid query policy: &acl.PreparedQueryRule{Prefix:"x", Policy:"list"}`,
  ],
  [
    `session "x" { policy = "list" }`,
    `Invalid session policy: &acl.SessionRule{Node:"x", Policy:"list"}`,
  ],
  // Only one error is reported, in this order: acl, named resources, keyring, operator.
  [
    `operator = "zz" keyring = "zz" query "x" { policy = "zz" }`,
    `Invalid query policy: &acl.PreparedQueryRule{Prefix:"x", Policy:"zz"}`,
  ],
  [`operator = "zz" keyring = "zz"`, `Invalid keyring policy: "zz"`],
  [`acl = "zz" key = "read"`, "Failed to parse ACL rules: unknown slice type: *ast.LiteralType"],
  [`acl "x" {}`, "Failed to parse ACL rules: root.acl: unknown type for string *ast.ObjectList"],
  [`key "a" {`, "Failed to parse ACL rules: At 1:11: object expected closing RBRACE got: EOF"],
  [`acl = 'read'`, "Failed to parse ACL rules: At 1:7: illegal char (found '\\'')"],
  [`{"acl":,}`, "Failed to parse ACL rules: At 1:9: Expected object value, got unknown token: ,"],
])("%s is refused", (text, message) => {
  expect(() => parsePolicy(text)).toThrow(new RollcallError("request/refused", message));
});

test("in the legacy syntax, names are prefixes and acl is unknown", () => {
  const { rules } = parsePolicy(
    `key "a" { policy = "read" } acl = "zz" key_prefix "b" {}`,
    "legacy",
  );
  expect(rules.map(formatRule)).toEqual([`key_prefix "a" { policy = "read" }`]);
});

const SAMPLES = [
  `# comment\nacl = "read"\nkey_prefix "a/" { policy = "list" }\nservice "web" { policy = "write" intentions = "deny" }\nnode "" { policy = "read" x = <<E\nread\nE\n}`,
  `agent_prefix "" {\n  policy = "read"\n}\nkeyring = "write"\nevent_prefix "deploy-" { policy = "write" }\nsession "db-1" { policy = "write" }\nquery_prefix "" { policy = "read" }\nkey_prefix "_rexec/" {\n  // Remote commands\n  policy = "write"\n}`,
  `{"operator":"write","key":[{"a/b":{"policy":"read"}},{"\\u00e9":{"policy":"deny"}}],"service":{"x":{"policy":"read","intentions":"read"}}}`,
];
/** Mutated samples, texts from the grammar, and mutated ones of these. */
function fuzzText(random: SimRandom, i: number): string {
  if (i % 2 === 0) return mutate(SAMPLES[(i / 2) % SAMPLES.length] ?? "", random);
  const text = randomPolicyText(random);
  return i % 4 === 1 ? text : mutate(text, random, 2);
}

test("no random or mutated rule text crashes the parser", { tags: ["fuzz", "extended"] }, () => {
  const random = new SimRandom("acl rules");
  let rejected = 0;
  for (let i = 0; i < RUNS; i++) {
    const text = fuzzText(random, i);
    try {
      const { rules } = parsePolicy(text, random.chance(0.25) ? "legacy" : "current");
      if (i % 25 !== 0) continue;
      expect(parsePolicy(rules.map(formatRule).join("\n")).rules).toEqual(rules);
    } catch (error) {
      rejected++;
      if (!(error instanceof RollcallError) || error.code !== "request/refused") {
        throw new Error(`unexpected error for ${JSON.stringify(text)}`, { cause: error });
      }
    }
  }
  expect(rejected).toBeGreaterThan(RUNS / 20);
  expect(rejected).toBeLessThan(RUNS);
});

/** Repeating a part of a text finds patterns that take more time than their length explains. */
test(
  "repeated parts of rule texts are parsed in linear time",
  { tags: ["fuzz", "extended"] },
  () => {
    const random = new SimRandom("long acl rules");
    const length = 100_000;
    for (let i = 0; i < RUNS / 1000; i++) {
      const text = fuzzText(random, i);
      const from = random.between(0, text.length);
      const part = text.slice(from, from + random.between(1, 30)) || " ";
      const long = text.slice(0, from) + part.repeat(length / part.length) + text.slice(from);
      // 10 ms are usual. Quadratic time would be several seconds.
      expect(cpuSecondsToParse(long), JSON.stringify([text, part])).toBeLessThan(2);
    }
  },
);

function cpuSecondsToParse(text: string): number {
  const cpuSeconds = startCpuTimer();
  try {
    parsePolicy(text);
  } catch (error) {
    if (!(error instanceof RollcallError)) throw error;
  }
  return cpuSeconds();
}

const HCL_PIECES = Array.from('{[ 0-\\"').concat([
  `key "a" { policy = "read" }\n`,
  "a ",
  "a { ",
  "a = [",
  '"${',
  "<<E\n",
  "/*",
]);
const JSON_PIECES = [
  `"key":{"a":{"policy":"read"}},`,
  `"a":{`,
  `"a":[`,
  `"a":1,`,
  `"a" `,
  `"a":0`,
  `"\\`,
  " ",
];

test.each([
  ...HCL_PIECES.map((piece) => ["", piece] as const),
  ...JSON_PIECES.map((piece) => ["{", piece] as const),
])("parses %j and repetitions of %j in linear time", { tags: "extended" }, (start, piece) => {
  const repeated = start + piece.repeat(1_000_000 / piece.length);
  const cpuSeconds = startCpuTimer();
  for (const text of [repeated, `a = "${repeated}`, `{"a":"${repeated}`]) {
    try {
      parsePolicy(text);
    } catch (error) {
      if (!(error instanceof RollcallError)) throw error;
    }
  }
  // Takes a second or less. Quadratic time would be minutes.
  expect(cpuSeconds()).toBeLessThan(20);
});
