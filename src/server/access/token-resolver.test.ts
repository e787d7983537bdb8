import { describe, expect, test } from "vitest";
import { AccessRecorder } from "../../acl/index.ts";
import { timeAt } from "../../encoding/go/index.ts";
import { sweepNow, testMemory } from "../../limits/testkit.ts";
import {
  AclRole,
  ANONYMOUS_ACCESSOR_ID,
  SYSTEM_METADATA,
  ZERO_POLICY,
  ZERO_TOKEN,
  type AclToken,
  type Command,
} from "../../model/index.ts";
import { zeroValue } from "../../model/schema/zero-value.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { aclCommand, Store, systemMetadataCommand } from "../state/index.ts";
import { ACL_CONFIG, aclUnderTest, callerWith, type AclUnderTest } from "./testkit.ts";
import { TokenResolver, type TokenResolverOptions } from "./token-resolver.ts";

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

test("a legacy token keeps its denials if the default policy allows", async () => {
  const acl = await aclUnderTest({ ...ACL_CONFIG, defaultPolicy: "allow" });
  const ACL = { ID: "old", Name: "n", Type: "client", Rules: 'key "a" { policy = "deny" }' };
  acl.apply({ type: "ACL", body: { Datacenter: "dc1", Op: "set", ACL } });
  const { authorizer } = await acl.context.tokens.resolve("old");
  expect(["abc", "b"].map((key) => authorizer.allows("key", key, "read"))).toEqual([false, true]);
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
  using _waiting = context.tokens.onChange(SecretID, () => {});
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

test("caches a limited number of rules of tokens", { tags: "ci" }, async () => {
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
    context.tokens.onChange(SecretID, () => revoked.push(at)),
  );
  watches[1]?.[Symbol.dispose]();
  await create();
  for (const { AccessorID } of tokens) await call("ACL.TokenDelete", { TokenID: AccessorID });
  expect(revoked).toEqual([0, 2]);
});

const TOKEN = {
  ...ZERO_TOKEN,
  AccessorID: "aaaaaaaa-0000-4000-8000-000000000001",
  SecretID: "secret",
};

/** Returns a resolver whose store is empty. */
function startResolver(options: Partial<TokenResolverOptions> = {}) {
  const { clock } = simPlatform({ seed: 1 });
  const store = new Store();
  const tokens = new TokenResolver({
    clock,
    store,
    memory: testMemory(),
    datacenter: "dc1",
    config: { enableTokenReplication: false },
    defaultPolicy: () => "deny",
    recorder: new AccessRecorder(() => clock.now()),
    ...options,
  });
  const apply = (command: Command): void => void store.apply(store.lastIndex + 1, command);
  return { clock, tokens, apply };
}

test.each(["allow", "deny"] as const)(
  "before the bootstrap, the policy %s decides for the anonymous token",
  async (policy) => {
    const { tokens } = startResolver({ defaultPolicy: () => policy });
    const { accessor, authorizer } = await tokens.resolve("");
    expect(accessor).toBe(ANONYMOUS_ACCESSOR_ID);
    expect([authorizer.allows("key", "a", "read"), tokens.allowsByDefault]).toEqual([
      policy === "allow",
      policy === "allow",
    ]);
  },
);

test("says that the ACL system needs a bootstrap, until it has had one", () => {
  const { tokens, apply } = startResolver();
  expect(() => tokens.resolve("other")).toThrow(/^ACL system must be bootstrapped/);
  apply(aclCommand.bootstrap({ Token: TOKEN, ResetIndex: 0 }));
  expect(() => tokens.resolve("other")).toThrow(/^ACL not found$/);
});

test("refuses a token from the instant at which it expires", () => {
  const { clock, tokens, apply } = startResolver();
  apply(aclCommand.setToken({ ...TOKEN, ExpirationTime: timeAt(clock.wallMs() + 1000) }));
  clock.advance(999);
  expect(tokens.find("secret")?.accessor).toBe(TOKEN.AccessorID);
  clock.advance(1);
  expect(() => tokens.resolve("secret")).toThrow("ACL not found");
  expect([tokens.find("secret"), tokens.peek("secret")?.accessor]).toEqual([
    undefined,
    TOKEN.AccessorID,
  ]);
  // `peek` has returned the expired token from the cache, which it leaves only when it changes.
  apply(
    aclCommand.setToken({
      ...ZERO_TOKEN,
      AccessorID: ANONYMOUS_ACCESSOR_ID,
      SecretID: "anonymous",
    }),
  );
  expect(tokens.peek("secret")?.accessor).toBe(TOKEN.AccessorID);
  apply(
    aclCommand.setToken({ ...TOKEN, Description: "new", ExpirationTime: timeAt(clock.wallMs()) }),
  );
  expect(tokens.peek("secret")).toBeUndefined();
});

test("peeks at stored tokens and the anonymous one, and tells them from unknown ones", () => {
  const { tokens, apply } = startResolver();
  apply(aclCommand.setToken(TOKEN));
  const secrets = ["secret", "", "other"];
  expect(secrets.map((secret) => tokens.peek(secret)?.accessor)).toEqual([
    TOKEN.AccessorID,
    ANONYMOUS_ACCESSOR_ID,
    undefined,
  ]);
  expect(secrets.map((secret) => tokens.isUnknown(secret))).toEqual([false, false, true]);
});

test.each([
  [false, "secret"],
  [true, ""],
])("sends a token that is local: %s to another datacenter as %j", (Local, sent) => {
  const { tokens, apply } = startResolver();
  apply(aclCommand.setToken({ ...TOKEN, Local }));
  expect(tokens.tokenForOtherDatacenter("secret")).toBe(sent);
});

test("waits for an unknown token while the store may be behind, and needs the state afterward", async () => {
  let hasState = true;
  const { tokens, apply } = startResolver({ hasState: () => hasState, catchUp: async () => {} });
  const resolving = tokens.resolve("secret");
  apply(aclCommand.setToken(TOKEN));
  expect((await resolving).accessor).toBe(TOKEN.AccessorID);
  expect(tokens.waitForReplication("secret")).toBeUndefined();

  const interrupted = tokens.resolve("other");
  hasState = false;
  await expect(interrupted).rejects.toThrow("No cluster leader");
  expect(() => tokens.resolve("secret")).toThrow("No cluster leader");
  expect(tokens.find("secret")).toBeUndefined();
});

describe("a secondary datacenter", () => {
  const FROM_PRIMARY = callerWith("");
  const startSecondary = (enableTokenReplication: boolean) =>
    startResolver({
      config: { enableTokenReplication },
      primary: { resolve: () => FROM_PRIMARY, recorder: new AccessRecorder(() => 0) },
    });

  test("without replication asks the primary one, except for the token of its servers", async () => {
    const { tokens, apply } = startSecondary(false);
    apply(aclCommand.setToken(TOKEN));
    apply(systemMetadataCommand(SYSTEM_METADATA.managementToken, "of servers"));
    expect(tokens.resolve("secret")).toBe(FROM_PRIMARY);
    expect((await tokens.resolve("of servers")).accessor).toBe(SYSTEM_METADATA.managementToken);
    expect([tokens.isPrimary, tokens.find("secret"), tokens.isUnknown("other")]).toEqual([
      false,
      undefined,
      false,
    ]);

    using _watch = tokens.onChange("secret", () => expect.fail("the token is not watched"));
    apply(aclCommand.deleteTokens(TOKEN.AccessorID));
  });

  test("with replication asks the primary one until its store has a token", async () => {
    const { tokens, apply } = startSecondary(true);
    expect(tokens.resolve("")).toBe(FROM_PRIMARY);
    apply(aclCommand.setToken(TOKEN));
    expect((await tokens.resolve("secret")).accessor).toBe(TOKEN.AccessorID);
    expect(() => tokens.resolve("other")).toThrow(/^ACL not found$/);
  });
});

test("tokens with the same policies share an authorizer, until the rules of all fill the cache", () => {
  const memory = testMemory();
  // A service identity has four rules, which count as 64 bytes each.
  memory.cache = () => 2 * 4 * 64;
  const { tokens, apply } = startResolver({ memory });
  for (const [at, name] of ["a", "a", "b", "c"].entries()) {
    const ids = { AccessorID: TOKEN.AccessorID.replace(/.$/, `${at}`), SecretID: `${at}` };
    apply(aclCommand.setToken({ ...TOKEN, ...ids, ServiceIdentities: identities(1, name) }));
  }
  const authorizerOf = (secret: string) => tokens.find(secret)?.authorizer;
  const first = authorizerOf("0");
  authorizerOf("2");
  expect(authorizerOf("1")).toBe(first);
  const afterFull = authorizerOf("3");
  expect([authorizerOf("0") === first, authorizerOf("3") === afterFull]).toEqual([false, true]);
});

test("one watch of a token can end without the other", () => {
  const { tokens, apply } = startResolver();
  apply(aclCommand.setToken(TOKEN));
  const revoked: string[] = [];
  using _staying = tokens.onChange("secret", () => revoked.push("staying"));
  tokens.onChange("secret", () => revoked.push("ended"))[Symbol.dispose]();
  apply(aclCommand.deleteTokens(TOKEN.AccessorID));
  expect(revoked).toEqual(["staying"]);
});

test("an authorizer is dropped with its last token, and not before", () => {
  const memory = testMemory();
  const { tokens, apply } = startResolver({ memory });
  const accessorOf = (secret: string) => TOKEN.AccessorID.replace(/.$/, secret);
  const create = (SecretID: string) => {
    const ids = { AccessorID: accessorOf(SecretID), SecretID };
    apply(aclCommand.setToken({ ...TOKEN, ...ids, ServiceIdentities: identities(1, "web") }));
    return tokens.find(SecretID)?.authorizer;
  };
  const removeAndSweep = (secret: string): void => {
    apply(aclCommand.deleteTokens(accessorOf(secret)));
    sweepNow(memory);
  };

  const shared = create("1");
  create("2");
  removeAndSweep("2");
  expect(tokens.find("1")?.authorizer === shared).toBe(true);

  removeAndSweep("1");
  expect(create("3") === shared).toBe(false);
});

test("a write of an ACL record resolves only the tokens that it affects again", () => {
  let defaultPolicy: "allow" | "deny" = "deny";
  const { tokens, apply } = startResolver({ defaultPolicy: () => defaultPolicy });
  const idOf = (name: string) => TOKEN.AccessorID.replace(/.$/, name);
  const setPolicy = (Name: string, Rules: string) =>
    apply(aclCommand.setPolicy({ ...ZERO_POLICY, ID: idOf(Name), Name, Rules }));
  const setToken = (name: string, policyName: string) => {
    const Policies = [{ ID: idOf(policyName), Name: "" }];
    apply(aclCommand.setToken({ ...TOKEN, AccessorID: idOf(name), SecretID: name, Policies }));
  };
  const notified: string[] = [];
  for (const name of ["a", "b"]) {
    setPolicy(name, READ_A);
    setToken(name, name);
    tokens.onChange(name, () => notified.push(name));
  }
  const untouched = tokens.find("a");

  setPolicy("b", "");
  expect(tokens.find("b")?.authorizer.allows("key", "a", "read")).toBe(false);
  setToken("b", "a");
  expect(tokens.find("b")?.authorizer).toBe(untouched?.authorizer);
  expect(tokens.find("a")).toBe(untouched);
  expect(notified).toEqual(["b", "b"]);

  // A change also reaches the tokens that were resolved under the other default policy.
  defaultPolicy = "allow";
  setPolicy("a", "");
  apply(aclCommand.deleteTokens(idOf("b")));
  defaultPolicy = "deny";
  expect(tokens.find("a")?.authorizer.allows("key", "a", "read")).toBe(false);
  expect(tokens.find("b")).toBeUndefined();
});
