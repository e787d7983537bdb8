/** Commands that a leader can propose, and whose effect is easy to get wrong (Consul: agent/consul/state/acl.go). */
import { expect, test } from "vitest";
import {
  ANONYMOUS_ACCESSOR_ID,
  GLOBAL_READ_ONLY_ID,
  tokenHash,
  ZERO_TOKEN,
  type OpaqueCommandType,
  type OpaqueRecord,
} from "../../model/index.ts";
import { Store } from "./store.ts";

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
