import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  ALLOW_ALL,
  createAuthorizer,
  DENY_ALL,
  MANAGE_ALL,
  nodeIdentityPolicy,
  parsePolicy,
  serviceIdentityPolicy,
  templatedPolicy,
  TEMPLATES,
  type AclAccess,
  type AclResource,
  type Authorizer,
} from "./index.ts";
import { CLUSTER_RESOURCES, NAMED_RESOURCES } from "./policy-rules.ts";

const RESOURCES: readonly AclResource[] = [...CLUSTER_RESOURCES, ...NAMED_RESOURCES, "intention"];

/** Policies are named 1, 2, … */
const authorizerOf = (policies: readonly string[], defaultPolicy: "allow" | "deny" = "deny") =>
  createAuthorizer(
    policies.map((rules, i) => ({
      id: `id-${i + 1}`,
      name: `${i + 1}`,
      rules: parsePolicy(rules),
    })),
    defaultPolicy,
  );

/** Returns the highest access to a name. */
function accessTo(authorizer: Authorizer, resource: AclResource, name = ""): AclAccess | "none" {
  const accesses =
    resource === "key" ? (["write", "list", "read"] as const) : (["write", "read"] as const);
  return accesses.find((access) => authorizer.allows(resource, name, access)) ?? "none";
}

const prefixRule = (name: string, policy: string) =>
  `key_prefix "${name}" { policy = "${policy}" }`;
const exactRule = (name: string, policy: string) => `key "${name}" { policy = "${policy}" }`;

test.each<[policies: string[], name: string, access: AclAccess | "none"]>([
  // An exact rule, then the longest prefix, then the default policy.
  [[exactRule("a", "write"), prefixRule("a", "deny")], "a", "write"],
  [[exactRule("a", "write"), prefixRule("a", "deny")], "ab", "none"],
  [[prefixRule("", "deny"), prefixRule("a/", "write"), prefixRule("a/b/", "read")], "a/x", "write"],
  [
    [prefixRule("", "deny"), prefixRule("a/", "write"), prefixRule("a/b/", "read")],
    "a/b/x",
    "read",
  ],
  [[prefixRule("", "deny"), prefixRule("a/", "write"), prefixRule("a/b/", "read")], "a", "none"],
  [[prefixRule("a/b", "read"), prefixRule("a/c", "write")], "a/bb", "read"],
  [[prefixRule("a/b", "read"), prefixRule("a/c", "write")], "a/d", "none"],
  [[exactRule("", "read")], "", "read"],
  [[exactRule("", "read")], "a", "none"],
  [[prefixRule("A", "write")], "a", "none"],
  // Several rules for one name: deny, write, list, read.
  [[prefixRule("x", "write"), prefixRule("x", "deny")], "x", "none"],
  [[prefixRule("x", "read"), prefixRule("x", "write")], "x", "write"],
  [[prefixRule("x", "list"), prefixRule("x", "read")], "x", "list"],
  [[prefixRule("x", "deny") + prefixRule("x", "write")], "x", "none"],
])("%j: %j has %s", (policies, name, access) => {
  expect(accessTo(authorizerOf(policies), "key", name)).toBe(access);
  expect(accessTo(authorizerOf(policies.toReversed()), "key", name)).toBe(access);
});

test.each<[rules: string, read: boolean, write: boolean]>([
  [`service "a" { policy = "write" }`, true, false],
  [`service "a" { policy = "deny" intentions = "write" }`, true, true],
  [`service "a" { policy = "write" intentions = "deny" }`, false, false],
  [`service "a" { policy = "deny" }`, false, false],
  [
    `service "a" { policy = "read" intentions = "deny" } service "a" { policy = "read" }`,
    false,
    false,
  ],
])("%s: reads intentions %s, writes them %s", (rules, read, write) => {
  const authorizer = authorizerOf([rules]);
  expect(authorizer.allows("intention", "a", "read")).toBe(read);
  expect(authorizer.allows("intention", "a", "write")).toBe(write);
});

test.each<AclResource>(["agent", "intention", "node", "query", "service", "session"])(
  "names of the resource %s ignore case, like the catalog",
  (resource) => {
    const kind = resource === "intention" ? "service" : resource;
    const rule = (match: string, policy: string) => `${kind}${match} { policy = "${policy}" }`;
    const authorizer = authorizerOf([rule('_prefix "A"', "read"), rule(' "Ab"', "deny")]);
    const access = (name: string) => accessTo(authorizer, resource, name);
    expect(["a", "Aa", "ab", "AB"].map(access)).toEqual(["read", "read", "none", "none"]);
  },
);

test("a prefix that ends with Σ covers longer names", () => {
  const authorizer = authorizerOf([
    `node_prefix "" { policy = "read" } node_prefix "ΠΡΟΣ" { policy = "deny" }`,
  ]);
  const access = (name: string) => accessTo(authorizer, "node", name);
  expect(["ΠΡΟΣ", "ΠΡΟΣΩ", "προσω", "ΠΡΟ"].map(access)).toEqual(["none", "none", "none", "read"]);
});

test("intentions for * are readable with one readable service, and writable with all", () => {
  const one = authorizerOf([`service "a" { policy = "read" intentions = "write" }`]);
  expect(accessTo(one, "intention", "*")).toBe("read");
  const all = `service_prefix "" { policy = "read" intentions = "write" }`;
  expect(accessTo(authorizerOf([all]), "intention", "*")).toBe("write");
  const allButOne = authorizerOf([all, `service "a" { policy = "read" }`]);
  expect(accessTo(allButOne, "intention", "*")).toBe("read");
  expect(accessTo(authorizerOf([]), "intention", "*")).toBe("none");
  const denied = [`service "a" { policy = "deny" }`];
  expect(accessTo(authorizerOf(denied, "allow"), "intention", "*")).toBe("read");
});

test.each<[rules: string, prefix: string, isAllowed: boolean]>([
  [prefixRule("a", "write"), "a", true],
  [prefixRule("a", "write"), "ab", true],
  [prefixRule("a", "write"), "", false],
  [exactRule("a", "write"), "a", false],
  [prefixRule("a", "write") + exactRule("abc", "read"), "ab", false],
  [prefixRule("a", "write") + prefixRule("abc", "read"), "ab", false],
  [prefixRule("a", "write") + prefixRule("abc", "read"), "abd", true],
  [prefixRule("a", "write") + prefixRule("abc", "read"), "abcd", false],
])("%s: recursive delete of %j is allowed: %s", (rules, prefix, isAllowed) => {
  expect(authorizerOf([rules]).allowsPrefix("key", prefix, "write")).toBe(isAllowed);
});

test("allowsAll is true only if no name can be refused", () => {
  expect(authorizerOf([prefixRule("", "read")]).allowsAll("key", "read")).toBe(true);
  expect(authorizerOf([prefixRule("", "read")]).allowsAll("key", "write")).toBe(false);
  expect(
    authorizerOf([prefixRule("", "read") + exactRule("a", "deny")]).allowsAll("key", "read"),
  ).toBe(false);
  expect(authorizerOf([prefixRule("a", "write")]).allowsAll("key", "read")).toBe(false);
  expect(authorizerOf([], "allow").allowsAll("node", "write")).toBe(true);
  expect(authorizerOf([], "allow").allowsAll("acl", "read")).toBe(false);
});

test("mesh and peering use the rule of operator unless they have their own", () => {
  const operator = authorizerOf([`operator = "write"`]);
  expect([accessTo(operator, "mesh"), accessTo(operator, "peering")]).toEqual(["write", "write"]);
  const own = authorizerOf([`operator = "write" mesh = "read" peering = "deny"`]);
  expect([accessTo(own, "mesh"), accessTo(own, "peering")]).toEqual(["read", "none"]);
});

test("explains which rule of which policy decides", () => {
  const authorizer = authorizerOf([
    `${prefixRule("a/", "read")} operator = "read"`,
    `${prefixRule("a/", "deny")} service "web" { policy = "write" intentions = "deny" }`,
  ]);
  expect(authorizer.explain("key", "a/b", "read")).toEqual({
    isAllowed: false,
    rule: { policy: "2", text: `key_prefix "a/" { policy = "deny" }` },
  });
  expect(authorizer.explain("mesh", "", "read")).toEqual({
    isAllowed: true,
    rule: { policy: "1", text: `operator = "read"` },
  });
  expect(authorizer.explain("intention", "web", "read")).toEqual({
    isAllowed: false,
    rule: { policy: "2", text: `service "web" { policy = "write" intentions = "deny" }` },
  });
  expect(authorizer.explain("key", "b", "read")).toEqual({ isAllowed: false });
});

test("built-in policies allow what Consul documents", () => {
  for (const resource of RESOURCES) {
    expect(MANAGE_ALL.allowsAll(resource, "write")).toBe(true);
    expect(ALLOW_ALL.allowsAll(resource, "write")).toBe(resource !== "acl");
    expect(accessTo(DENY_ALL, resource, "a")).toBe("none");
  }
  const service = createAuthorizer([serviceIdentityPolicy("web")], "deny");
  expect(
    ["web", "web-sidecar-proxy", "db"].map((name) => accessTo(service, "service", name)),
  ).toEqual(["write", "write", "read"]);
  const node = createAuthorizer([nodeIdentityPolicy("n1")], "deny");
  expect(["n1", "n2"].map((name) => accessTo(node, "node", name))).toEqual(["write", "none"]);
});

test("templated policies need their name", () => {
  for (const [name, { needsName }] of TEMPLATES) {
    expect(templatedPolicy(name, needsName ? "a" : "").rules.rules.length).toBeGreaterThan(1);
  }
  const dns = createAuthorizer([templatedPolicy("builtin/dns")], "deny");
  expect(dns.allowsAll("query", "read")).toBe(true);
  const service = createAuthorizer([templatedPolicy("builtin/service", "web")], "deny");
  expect(service.allows("service", "web", "write")).toBe(true);
  expect(() => templatedPolicy("builtin/service")).toThrow(/Name/);
  expect(() => templatedPolicy("zz")).toThrow(/zz/);
});

test("finds the same rule as a search of all rules", { tags: "ci" }, () => {
  const name = fc.string({ unit: fc.constantFrom("a", "b", "/", "é", "\u{1F600}"), maxLength: 6 });
  const rule = fc.record({ name, isPrefix: fc.boolean(), level: fc.constantFrom("read", "deny") });
  const rules = fc.uniqueArray(rule, { selector: (r) => `${r.isPrefix} ${r.name}`, maxLength: 40 });
  fc.assert(
    fc.property(rules, fc.array(name, { minLength: 1, maxLength: 20 }), (all, names) => {
      const text = all
        .map((r) => (r.isPrefix ? prefixRule(r.name, r.level) : exactRule(r.name, r.level)))
        .join("\n");
      const authorizer = authorizerOf([text]);
      for (const asked of names) {
        const [deciding] = all
          .filter((r) => (r.isPrefix ? asked.startsWith(r.name) : asked === r.name))
          .toSorted(
            (a, b) => Number(a.isPrefix) - Number(b.isPrefix) || b.name.length - a.name.length,
          );
        expect(authorizer.allows("key", asked, "read")).toBe(deciding?.level === "read");
      }
    }),
    { numRuns: 1000 },
  );
});

test("writesOneOf agrees with a try of each name", () => {
  const name = fc.string({ unit: fc.constantFrom("a", "b", "B"), maxLength: 3 });
  const keyword = fc.constantFrom("node", "node_prefix");
  const rule = fc.tuple(keyword, name, fc.constantFrom("deny", "read", "write"));
  const [rules, names] = [fc.array(rule, { maxLength: 5 }), fc.array(name, { maxLength: 5 })];
  fc.assert(
    fc.property(rules, names, fc.boolean(), (all, asked, isOpen) => {
      const texts = all.map(([word, own, level]) => `${word} "${own}" { policy = "${level}" }`);
      const authorizer = authorizerOf(texts, isOpen ? "allow" : "deny");
      const sorted = asked.map((one) => one.toLowerCase()).toSorted();
      expect(authorizer.writesOneOf("node", sorted)).toBe(
        asked.some((one) => authorizer.allows("node", one, "write")),
      );
    }),
    { numRuns: 300 },
  );
});
