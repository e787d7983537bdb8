import { expect, test } from "vitest";
import {
  AclRole,
  SYSTEM_METADATA,
  ZERO_POLICY,
  ZERO_TOKEN,
  type AclToken,
} from "../../model/index.ts";
import { zeroValue } from "../../model/schema/zero-value.ts";
import { systemMetadataCommand } from "../state/index.ts";
import { aclUnderTest, type AclUnderTest } from "./testkit.ts";

const READ_A = 'key "a" { policy = "read" }';

async function policy({ call }: AclUnderTest, Datacenters: readonly string[] | null = null) {
  const Policy = { ...ZERO_POLICY, Name: "p", Rules: READ_A, Datacenters };
  return [await call("ACL.PolicySet", { Policy })];
}

test.each<
  [string, (acl: AclUnderTest) => Promise<Partial<AclToken>>, expected: readonly boolean[]]
>([
  ["no rules", async () => ({}), [false, false]],
  ["a policy", async (acl) => ({ Policies: await policy(acl) }), [true, false]],
  [
    "a policy of another datacenter",
    async (acl) => ({ Policies: await policy(acl, ["dc2"]) }),
    [false, false],
  ],
  [
    "a role with a policy",
    async (acl) => {
      const Role = { ...zeroValue(AclRole), Name: "r", Policies: await policy(acl) };
      return { Roles: [await acl.call("ACL.RoleSet", { Role })] };
    },
    [true, false],
  ],
  [
    "a service identity",
    async () => ({ ServiceIdentities: [{ ServiceName: "web", Datacenters: null }] }),
    [false, true],
  ],
  [
    "a templated policy",
    async () => ({
      TemplatedPolicies: [
        {
          TemplateName: "builtin/service",
          TemplateVariables: { Name: "web" },
          Datacenters: ["dc1"],
        },
      ],
    }),
    [false, true],
  ],
])("resolves a token with %s", async (_, of, expected) => {
  const acl = await aclUnderTest();
  const ACLToken = { ...ZERO_TOKEN, ...(await of(acl)) };
  const { SecretID, AccessorID } = await acl.call("ACL.TokenSet", { ACLToken, Create: true });
  const { accessor, authorizer } = await acl.context.tokens.resolve(SecretID);
  expect(accessor).toBe(AccessorID);
  expect([
    authorizer.allows("key", "a", "read"),
    authorizer.allows("service", "web", "write"),
  ]).toEqual(expected);
});

test("resolves a legacy token by its own rules, whose names are prefixes", async () => {
  const acl = await aclUnderTest();
  const ACL = { ID: "old", Name: "n", Type: "client", Rules: READ_A };
  acl.apply({ type: "ACL", body: { Datacenter: "dc1", Op: "set", ACL } });
  const { authorizer } = await acl.context.tokens.resolve("old");
  expect(authorizer.allows("key", "abc", "read")).toBe(true);
});

test("requests without a token have the permissions of the anonymous token", async () => {
  const { context } = await aclUnderTest();
  expect((await context.tokens.resolve("")).accessor).toBe("00000000-0000-0000-0000-000000000002");
  expect(() => context.tokens.resolve("unknown")).toThrow("ACL not found");
});

// Another cached result must not be read again before all that depend on the policy are stale.
test("a changed policy applies at once, also while a blocking query waits for the end of its token", async () => {
  const { call, context } = await aclUnderTest();
  const Policy = await call("ACL.PolicySet", {
    Policy: { ...ZERO_POLICY, Name: "p", Rules: READ_A },
  });
  const ACLToken = { ...ZERO_TOKEN, Policies: [Policy] };
  const { SecretID } = await call("ACL.TokenSet", { ACLToken, Create: true });
  const canRead = async () =>
    (await context.tokens.resolve(SecretID)).authorizer.allows("key", "a", "read");
  expect(await canRead()).toBe(true);
  using _waiting = context.tokens.onRevoked(SecretID, () => {});
  const seen: boolean[] = [];
  for (const Rules of ["", READ_A, "", READ_A]) {
    await call("ACL.PolicySet", { Policy: { ...Policy, Rules } });
    seen.push(await canRead());
  }
  expect(seen).toEqual([false, true, false, true]);
});

async function tokenWith(acl: AclUnderTest, fields: Partial<AclToken>): Promise<string> {
  const ACLToken = { ...ZERO_TOKEN, ...fields };
  return (await acl.call("ACL.TokenSet", { ACLToken, Create: true })).SecretID;
}

const identities = (count: number, prefix = "s"): AclToken["ServiceIdentities"] =>
  Array.from({ length: count }, (_, i) => ({ ServiceName: `${prefix}-${i}`, Datacenters: null }));

test("refuses a token whose policies and identities have megabytes of rules together", async () => {
  const acl = await aclUnderTest();
  const Rules = `# ${"x".repeat(500_000)}`;
  const Policies = [];
  for (const Name of ["a", "b", "c", "d"]) {
    Policies.push(await acl.call("ACL.PolicySet", { Policy: { ...ZERO_POLICY, Name, Rules } }));
  }
  const [fitting, large] = [
    await tokenWith(acl, { Policies }),
    await tokenWith(acl, { Policies, ServiceIdentities: identities(1000) }),
  ];
  expect(() => acl.context.tokens.resolve(fitting)).not.toThrow();
  expect(() => acl.context.tokens.resolve(large)).toThrow("(2100008 > 2097152 characters)");
});

test("caches a limited number of rules of tokens", { tags: "slow" }, async () => {
  const acl = await aclUnderTest();
  const ruleCount = 10_000;
  const Rules = Array.from({ length: ruleCount }, (_, i) => `key "${i}" {policy="read"}`).join(
    "\n",
  );
  const Policies = [
    await acl.call("ACL.PolicySet", { Policy: { ...ZERO_POLICY, Name: "p", Rules } }),
  ];
  const secrets: string[] = [];
  // The cache of the test server has room for 125,000 rules.
  for (let i = 0; i < 13; i++) {
    secrets.push(await tokenWith(acl, { Policies, ServiceIdentities: identities(1, `s${i}`) }));
  }
  const authorizerOf = async (secret = "") => (await acl.context.tokens.resolve(secret)).authorizer;
  const first = await authorizerOf(secrets[0]);
  expect((await authorizerOf(secrets[0])) === first).toBe(true);
  for (const secret of secrets) await authorizerOf(secret);
  expect((await authorizerOf(secrets[0])) === first).toBe(false);
});

test("a token with acl:write can create a token with all permissions", async () => {
  const acl = await aclUnderTest();
  const Policy = { ...ZERO_POLICY, Name: "p", Rules: 'acl = "write"' };
  const Token = await tokenWith(acl, { Policies: [await acl.call("ACL.PolicySet", { Policy })] });
  const ACLToken = { ...ZERO_TOKEN, Policies: [{ ID: "", Name: "global-management" }] };
  const args = { Datacenter: "", Token, ACLToken, Create: true };
  const created = await acl.delegate.call("ACL.TokenSet", args);
  expect(created.Policies).toMatchObject([{ Name: "global-management" }]);
});

test("the management token of the servers has all permissions, without a record", async () => {
  const { apply, context } = await aclUnderTest();
  apply(systemMetadataCommand(SYSTEM_METADATA.managementToken, "secret-1"));
  const { authorizer } = await context.tokens.resolve("secret-1");
  expect(authorizer.allows("acl", "", "write")).toBe(true);
  expect(() => context.tokens.resolve("secret-2")).toThrow("ACL not found");
});

test("reports the deletion of each watched token once, also after other changes of tokens", async () => {
  const { call, context } = await aclUnderTest();
  const create = () => call("ACL.TokenSet", { ACLToken: ZERO_TOKEN, Create: true });
  const tokens = [await create(), await create(), await create()];
  const revoked: number[] = [];
  const watches = tokens.map(({ SecretID }, at) =>
    context.tokens.onRevoked(SecretID, () => revoked.push(at)),
  );
  watches[1]?.[Symbol.dispose]();
  await create();
  for (const { AccessorID } of tokens) await call("ACL.TokenDelete", { TokenID: AccessorID });
  expect(revoked).toEqual([0, 2]);
});
