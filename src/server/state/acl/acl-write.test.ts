/**
 * Commands that a leader can propose, and whose effect is easy to get wrong (Consul:
 * agent/consul/state/acl.go).
 */
import { expect, test } from "vitest";
import {
  ANONYMOUS_ACCESSOR_ID,
  GLOBAL_READ_ONLY_ID,
  tokenHash,
  ZERO_TOKEN,
  type OpaqueCommandType,
  type OpaqueRecord,
} from "../../../model/index.ts";
import { Store } from "../store.ts";

const A = "aaaaaaaa-0000-0000-0000-000000000001";
const B = "aaaaaaaa-0000-0000-0000-000000000002";

/** Returns the error text, or "". */
function run(store: Store, type: OpaqueCommandType, body: OpaqueRecord): string {
  const result = store.apply(store.lastIndex + 1, { type, body });
  return result.kind === "refused" ? result.error.message : "";
}
const token = (fields: OpaqueRecord = {}): OpaqueRecord => ({
  Tokens: [{ AccessorID: A, SecretID: "s", ...fields }],
});
const LOGIN = { AllowMissingLinks: true, ProhibitUnprivileged: true };
const READ_ONLY = { ID: GLOBAL_READ_ONLY_ID, Name: "renamed" };

test.each<readonly [OpaqueCommandType, string, OpaqueRecord]>([
  ["ACLTokenSet", "Token has no privileges", { ...token({ Roles: [{ ID: B }] }), ...LOGIN }],
  [
    "ACLTokenSet",
    "linked by Name",
    { ...token({ Roles: [{ Name: "r" }] }), AllowMissingLinks: true },
  ],
  ["ACLTokenSet", "empty service identity name", token({ ServiceIdentities: [{}] })],
  ["ACLTokenSet", "SecretID field is immutable", token({ AccessorID: ANONYMOUS_ACCESSOR_ID })],
  [
    "ACLRoleSet",
    "empty node identity datacenter",
    { Roles: [{ ID: A, Name: "r", NodeIdentities: [{ NodeName: "n" }] }] },
  ],
  ["ACLTokenDelete", "builtin anonymous token", { TokenIDs: [ANONYMOUS_ACCESSOR_ID] }],
  [
    "ACLPolicyDelete",
    "builtin builtin/global-read-only policy",
    { PolicyIDs: [GLOBAL_READ_ONLY_ID] },
  ],
  [
    "ACLPolicySet",
    "Changing the Datacenters",
    { Policies: [{ ...READ_ONLY, Datacenters: ["dc1"] }] },
  ],
  ["ACLTokenSet", "No such auth method with Name: m", token({ AuthMethod: "m" })],
  ["ACLTokenSet", "Missing ACL Token SecretID", token({ SecretID: "" })],
  ["ACLTokenSet", "Missing ACL Token AccessorID", token({ AccessorID: "" })],
  [
    "ACLTokenSet",
    "Cannot replicate local tokens",
    { ...token({ Local: true }), FromReplication: true },
  ],
  ["ACLBindingRuleSet", "auth method not found", { BindingRules: [{ ID: A, AuthMethod: "m" }] }],
])("%s is refused: %s", (type, error, body) => {
  const store = new Store();
  run(store, "ACLTokenSet", token({ AccessorID: ANONYMOUS_ACCESSOR_ID, SecretID: "anonymous" }));
  run(store, "ACLPolicySet", { Policies: [READ_ONLY] });
  expect(run(store, type, body)).toContain(error);
});

test("a token replaces another one with its secret, and gets a hash if it has none", () => {
  const store = new Store();
  for (const AccessorID of [A, B]) run(store, "ACLTokenSet", token({ AccessorID }));
  const { acl } = store.view();
  expect(acl.tokens()).toMatchObject([
    { AccessorID: B, CreateIndex: 2, Hash: tokenHash(ZERO_TOKEN) },
  ]);
  expect(acl.token(A)).toBeUndefined();
});

test("a login of Consul 1.17 with only a templated policy keeps all its fields", () => {
  const store = new Store();
  const TemplatedPolicies = [
    { TemplateID: A, TemplateName: "builtin/dns", TemplateVariables: null },
  ];
  expect(run(store, "ACLTokenSet", { ...token({ TemplatedPolicies }), ...LOGIN })).toBe("");
  expect(store.view().acl.token(A)?.TemplatedPolicies).toEqual([
    {
      TemplateID: A,
      TemplateName: "builtin/dns",
      TemplateVariables: { Name: "" },
      Datacenters: null,
    },
  ]);
});

test("a replicated token can name an auth method that only the primary datacenter has", () => {
  const body = { ...token({ AuthMethod: "m" }), FromReplication: true };
  expect(run(new Store(), "ACLTokenSet", body)).toBe("");
});

test.each([
  [0, "first"],
  [1, "second"],
  [2, "first"],
])(
  "a check-and-set with the index %i leaves the %s version of a token from index 1",
  (ModifyIndex, Description) => {
    const store = new Store();
    run(store, "ACLTokenSet", token({ Description: "first" }));
    run(store, "ACLTokenSet", {
      ...token({ Description: "second", ModifyIndex: BigInt(ModifyIndex) }),
      CAS: true,
    });
    expect(store.view().acl.token(A)).toMatchObject({ Description });
  },
);

test.each([
  ["policy", A],
  ["policyByName", "p"],
  ["role", A],
  ["roleByName", "r"],
  ["authMethod", "m"],
  ["bindingRule", A],
  ["token", A],
] as const)(
  "the lookup %s ignores the case, and finds nothing for an unknown key",
  (lookup, key) => {
    const store = new Store();
    run(store, "ACLPolicySet", { Policies: [{ ID: A, Name: "p" }] });
    run(store, "ACLRoleSet", { Roles: [{ ID: A, Name: "r" }] });
    run(store, "ACLAuthMethodSet", { AuthMethods: [{ Name: "m", Type: "jwt" }] });
    run(store, "ACLBindingRuleSet", { BindingRules: [{ ID: A, AuthMethod: "m" }] });
    run(store, "ACLTokenSet", token());
    const { acl } = store.view();
    expect(acl[lookup](key.toUpperCase())).toBeDefined();
    expect(acl[lookup](B)).toBeUndefined();
  },
);

test("links of tokens and roles follow a renamed policy, and omit a deleted one", () => {
  const store = new Store();
  const rename = (Name: string) => run(store, "ACLPolicySet", { Policies: [{ ID: B, Name }] });
  const links = () => {
    const { acl } = store.view();
    const owners = [
      acl.token(A),
      acl.tokens()[0],
      acl.role(A),
      acl.roleByName("r"),
      acl.roles()[0],
    ];
    return [...new Set(owners.map((owner) => owner?.Policies?.map(({ Name }) => Name).join()))];
  };
  rename("old");
  run(store, "ACLTokenSet", token({ Policies: [{ ID: B }] }));
  run(store, "ACLRoleSet", { Roles: [{ ID: A, Name: "r", Policies: [{ ID: B }] }] });
  expect(links()).toEqual(["old"]);
  rename("new");
  expect(links()).toEqual(["new"]);
  run(store, "ACLPolicyDelete", { PolicyIDs: [B] });
  expect(links()).toEqual([""]);
});
