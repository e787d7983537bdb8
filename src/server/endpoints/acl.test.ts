/**
 * ACL methods whose behavior the recorded HTTP requests
 * (test/interop/consul-1.16/acl-errors.test.ts) do not show.
 */
import { generateKeyPairSync } from "node:crypto";
import { expect, test } from "vitest";
import { HOUR } from "../../encoding/go/index.ts";
import {
  AclAuthMethod,
  AclBindingRule,
  AclRole,
  ANONYMOUS_ACCESSOR_ID,
  GLOBAL_MANAGEMENT_ID,
  REDACTED_SECRET,
  ZERO_POLICY,
  ZERO_TOKEN,
  type AclToken,
} from "../../model/index.ts";
import { zeroValue } from "../../model/schema/zero-value.ts";
import {
  aclUnderTest,
  ACL_CONFIG,
  MANAGEMENT_SECRET,
  type AclUnderTest,
} from "../access/testkit.ts";
import { aclCommand } from "../state/index.ts";
import { endpointsUnderTest, query, uncachedDelegate } from "./testkit.ts";

const createToken = ({ call }: AclUnderTest, of: Partial<AclToken>): Promise<AclToken> =>
  call("ACL.TokenSet", { ACLToken: { ...ZERO_TOKEN, ...of }, Create: true });
const createPolicy = async ({ call }: AclUnderTest, Name: string, Rules = ""): Promise<string> =>
  (await call("ACL.PolicySet", { Policy: { ...ZERO_POLICY, Name, Rules } })).ID;
const link = (ID: string) => [{ ID, Name: "" }];

const readToken = async (acl: AclUnderTest, TokenID: string, Token: string) => {
  const args = query({ TokenID, TokenIDType: "accessor" as const, Token });
  return (await acl.delegate.call("ACL.TokenRead", args)).value;
};

test("hides secrets from callers without acl:write", async () => {
  const acl = await aclUnderTest();
  const reader = await createToken(acl, {
    Policies: link(await createPolicy(acl, "reader", 'acl = "read"')),
  });
  const hidden = { Redacted: true, Token: { SecretID: REDACTED_SECRET } };
  expect(await readToken(acl, reader.AccessorID, reader.SecretID)).toMatchObject(hidden);
  const args = query({ AccessorIDs: [reader.AccessorID], Token: reader.SecretID });
  expect((await acl.delegate.call("ACL.TokenBatchRead", args)).value).toMatchObject({
    Redacted: true,
    Tokens: [{ SecretID: REDACTED_SECRET }],
  });
  const listSecrets = async (Token: string) => {
    const filters = {
      IncludeGlobal: true,
      IncludeLocal: true,
      Policy: "",
      Role: "",
      AuthMethod: "",
    };
    const { value } = await acl.delegate.call("ACL.TokenList", query({ ...filters, Token }));
    return new Set(value.Tokens.map(({ SecretID }) => SecretID));
  };
  expect(await listSecrets(acl.managementSecret)).toContain(reader.SecretID);
  expect(await listSecrets(reader.SecretID)).toEqual(new Set([REDACTED_SECRET]));
  const visible = { Redacted: false, Token: { SecretID: reader.SecretID } };
  expect(await readToken(acl, reader.AccessorID, acl.managementSecret)).toMatchObject(visible);
  const own = query({ TokenID: reader.SecretID, TokenIDType: "secret" as const });
  expect((await acl.delegate.call("ACL.TokenRead", own)).value).toMatchObject(visible);
});

test("a deleted or renamed policy changes the links of tokens and roles", async () => {
  const acl = await aclUnderTest();
  const [kept, deleted] = [await createPolicy(acl, "kept"), await createPolicy(acl, "deleted")];
  const Policies = [...link(kept), ...link(deleted)];
  const role = await acl.call("ACL.RoleSet", {
    Role: { ...zeroValue(AclRole), Name: "r", Policies },
  });
  const { AccessorID } = await createToken(acl, { Policies, Roles: link(role.ID) });
  await acl.call("ACL.PolicyDelete", { PolicyID: deleted });
  await acl.call("ACL.PolicySet", { Policy: { ...ZERO_POLICY, ID: kept, Name: "renamed" } });
  const current = [{ ID: kept, Name: "renamed" }];
  const { Token } = await readToken(acl, AccessorID, acl.managementSecret);
  expect(Token).toMatchObject({ Policies: current, Roles: [{ ID: role.ID, Name: "r" }] });
  const { value } = await acl.call("ACL.RoleList", query({ Policy: kept }));
  expect(value.Roles).toMatchObject([{ Name: "r", Policies: current }]);
});

test("an expired token cannot be found", async () => {
  const acl = await aclUnderTest();
  const { AccessorID, SecretID } = await createToken(acl, { ExpirationTTL: HOUR });
  const { clock } = acl.platform;
  const find = async () => [
    await readToken(acl, AccessorID, acl.managementSecret).catch(String),
    ...(
      await acl.call("ACL.TokenList", {
        ...query({ IncludeLocal: true, IncludeGlobal: true, Policy: "", Role: "", AuthMethod: "" }),
      })
    ).value.Tokens.filter((token) => token.AccessorID === AccessorID),
  ];
  expect(await find()).toHaveLength(2);
  await clock.run(3_599_999);
  expect(await find()).toHaveLength(2);
  await clock.run(1);
  expect(await find()).toEqual([expect.stringContaining("token does not exist: ACL not found")]);
  await expect(
    acl.delegate.call("ACL.PolicyResolve", query({ PolicyIDs: [], Token: SecretID })),
  ).rejects.toThrow("ACL not found");
});

test("agents get only the policies and roles of the caller's token", async () => {
  const acl = await aclUnderTest();
  const [own, ofRole, other] = [
    await createPolicy(acl, "own"),
    await createPolicy(acl, "of-role"),
    await createPolicy(acl, "other"),
  ];
  const role = { ...zeroValue(AclRole), Name: "r", Policies: link(ofRole) };
  const { ID } = await acl.call("ACL.RoleSet", { Role: role });
  const { SecretID: Token } = await createToken(acl, { Policies: link(own), Roles: link(ID) });
  const policies = (...PolicyIDs: readonly string[]) =>
    acl.delegate.call("ACL.PolicyResolve", query({ PolicyIDs, Token }));
  expect((await policies(own, ofRole)).value.Policies.map(({ Name }) => Name)).toEqual([
    "own",
    "of-role",
  ]);
  await expect(policies(own, other)).rejects.toThrow("Permission denied");
  const roles = await acl.delegate.call("ACL.RoleResolve", query({ RoleIDs: [ID], Token }));
  expect(roles.value.Roles).toMatchObject([{ Name: "r" }]);
});

test("the file with the reset index allows one more bootstrap", async () => {
  const acl = await aclUnderTest({
    ...ACL_CONFIG,
    tokens: { ...ACL_CONFIG.tokens, initialManagement: "" },
  });
  const bootstrap = (BootstrapSecret = "") =>
    acl.delegate.call("ACL.BootstrapTokens", { Datacenter: "", BootstrapSecret });
  const secret = "aaaaaaaa-0000-4000-8000-000000000001";
  expect(await bootstrap(secret)).toMatchObject({
    SecretID: secret,
    Policies: [{ Name: "global-management" }],
  });
  const index = acl.store.lastIndex;
  const refusal = `ACL bootstrap no longer allowed (reset index: ${index})`;
  await expect(bootstrap()).rejects.toThrow(refusal);
  acl.reset.index = 999;
  await expect(bootstrap()).rejects.toThrow(
    `Invalid bootstrap reset index (specified 999, reset index: ${index})`,
  );
  acl.reset.index = index;
  expect((await bootstrap()).SecretID).not.toBe(secret);
  expect(acl.reset.index).toBeUndefined();
  await expect(bootstrap()).rejects.toThrow("ACL bootstrap no longer allowed");
});

test("cached results follow every change of ACL records", async () => {
  const acl = await aclUnderTest();
  const policy = await createPolicy(acl, "p");
  const { AccessorID } = await createToken(acl, { Policies: link(policy) });
  const method = { ...zeroValue(AclAuthMethod), Name: "k", Type: "jwt" };
  const { publicKey } = generateKeyPairSync("ed25519");
  const Config = { JWTValidationPubKeys: publicKey.export({ type: "spki", format: "pem" }) };
  const rule = { ...zeroValue(AclBindingRule), AuthMethod: "k", BindType: "role", BindName: "r" };
  const role = { ...zeroValue(AclRole), Name: "r", Policies: link(policy) };
  const changes = [
    () => acl.call("ACL.RoleSet", { Role: role }),
    () => acl.call("ACL.AuthMethodSet", { AuthMethod: { ...method, Config } }),
    () => acl.call("ACL.BindingRuleSet", { BindingRule: rule }),
    () => acl.call("ACL.PolicySet", { Policy: { ...ZERO_POLICY, ID: policy, Name: "q" } }),
    () => acl.call("ACL.AuthMethodDelete", { AuthMethodName: "k" }),
    () => acl.call("ACL.PolicyDelete", { PolicyID: policy }),
    () => acl.call("ACL.TokenDelete", { TokenID: AccessorID }),
  ];
  const reads = [
    [
      "ACL.TokenList",
      { IncludeLocal: true, IncludeGlobal: true, Policy: "", Role: "", AuthMethod: "" },
    ],
    ["ACL.TokenRead", { TokenID: acl.managementSecret, TokenIDType: "secret" }],
    ["ACL.PolicyList", {}],
    ["ACL.PolicyRead", { PolicyID: policy, PolicyName: "" }],
    ["ACL.RoleList", { Policy: "" }],
    ["ACL.RoleRead", { RoleID: "", RoleName: "r" }],
    ["ACL.AuthMethodList", {}],
    ["ACL.AuthMethodRead", { AuthMethodName: "k" }],
    ["ACL.BindingRuleList", { AuthMethod: "" }],
  ] as const;
  for (const change of changes) {
    await change();
    const uncached = uncachedDelegate(acl.store, acl.context);
    for (const [name, args] of reads) {
      const given = query({ ...args, Token: MANAGEMENT_SECRET }) as never;
      expect(await acl.delegate.call(name, given), name).toEqual(await uncached.call(name, given));
    }
  }
});

test.each([
  ["local", "global"],
  ["global", "local"],
])(
  "deletes all tokens of an auth method whose TokenLocality was %s, and is %s",
  async (...localities) => {
    const acl = await aclUnderTest();
    const { publicKey } = generateKeyPairSync("ed25519");
    const Config = { JWTValidationPubKeys: publicKey.export({ type: "spki", format: "pem" }) };
    const method = { ...zeroValue(AclAuthMethod), Name: "k", Type: "jwt", Config };
    for (const [i, TokenLocality] of localities.entries()) {
      await acl.call("ACL.AuthMethodSet", { AuthMethod: { ...method, TokenLocality } });
      const id = `5e551011-0000-4000-8000-00000000000${i}`;
      const Local = TokenLocality === "local";
      const ServiceIdentities = [{ ServiceName: "web", Datacenters: null }];
      const token = { AccessorID: id, SecretID: id, AuthMethod: "k", Local, ServiceIdentities };
      acl.apply(aclCommand.setToken({ ...ZERO_TOKEN, ...token }));
    }
    const tokens = () => acl.store.view().acl.tokens();
    const before = tokens().length;
    await acl.call("ACL.AuthMethodDelete", { AuthMethodName: "K" });
    expect(tokens()).toHaveLength(before - 2);
    expect(tokens().filter(({ AuthMethod }) => AuthMethod === "k")).toEqual([]);
  },
);

test("refuses every method while access control is disabled", async () => {
  const { delegate } = endpointsUnderTest();
  const args = query({ TokenID: ANONYMOUS_ACCESSOR_ID, TokenIDType: "accessor" as const });
  await expect(delegate.call("ACL.TokenRead", args)).rejects.toThrow("ACL support disabled");
  await expect(
    delegate.call("ACL.PolicyDelete", { Datacenter: "", PolicyID: GLOBAL_MANAGEMENT_ID }),
  ).rejects.toThrow("ACL support disabled");
});

test("an update does not restore a token, policy or role that is being deleted", async () => {
  const acl = await aclUnderTest();
  const ACLToken = await createToken(acl, {});
  const Policy = await acl.call("ACL.PolicySet", { Policy: { ...ZERO_POLICY, Name: "p" } });
  const Role = await acl.call("ACL.RoleSet", { Role: { ...zeroValue(AclRole), Name: "r" } });
  acl.others.commitMs = 10;
  const deletions = [
    acl.call("ACL.TokenDelete", { TokenID: ACLToken.AccessorID }),
    acl.call("ACL.PolicyDelete", { PolicyID: Policy.ID }),
    acl.call("ACL.RoleDelete", { RoleID: Role.ID }),
  ];
  await acl.platform.clock.run(1);
  const updates = Promise.allSettled([
    acl.call("ACL.TokenSet", { ACLToken, Create: false }),
    acl.call("ACL.PolicySet", { Policy }),
    acl.call("ACL.RoleSet", { Role }),
  ]);
  const [results] = await acl.platform.clock.until(Promise.all([updates, ...deletions]));
  expect(results.map(({ status }) => status)).toEqual(["rejected", "rejected", "rejected"]);
  expect(acl.store.view().acl.token(ACLToken.AccessorID)).toBeUndefined();
});

test("a blocking query for a token fails if its caller has lost acl:read", async () => {
  const acl = await aclUnderTest();
  const reader = await createToken(acl, {
    Policies: link(await createPolicy(acl, "reader", 'acl = "read"')),
  });
  const { AccessorID: TokenID, SecretID: Token, ModifyIndex: MinQueryIndex } = reader;
  const args = query({ TokenID, TokenIDType: "accessor" as const, Token, MinQueryIndex });
  const waiting = acl.delegate.call("ACL.TokenRead", args).then(() => "read", String);
  await acl.platform.clock.run(1);
  await acl.call("ACL.TokenSet", { ACLToken: { ...reader, Policies: null }, Create: false });
  expect(await acl.platform.clock.until(waiting)).toContain("Permission denied");
});

test("lists of tokens have their secrets only for callers with acl:write", async () => {
  const acl = await aclUnderTest();
  const { SecretID: Token } = await createToken(acl, {
    Policies: [{ ID: "", Name: "builtin/global-read-only" }],
  });
  const args = query({
    IncludeLocal: true,
    IncludeGlobal: true,
    Policy: "",
    Role: "",
    AuthMethod: "",
  });
  const secretsIn = ({ value }: { value: { Tokens: readonly { SecretID: string }[] } }) =>
    value.Tokens.map(({ SecretID }) => SecretID);
  expect(secretsIn(await acl.call("ACL.TokenList", args))).toContain(Token);
  expect(secretsIn(await acl.delegate.call("ACL.TokenList", { ...args, Token }))).toEqual([
    "<hidden>",
    "<hidden>",
    "<hidden>",
  ]);
});

test("refuses templated policies while a server would drop them", async () => {
  const acl = await aclUnderTest();
  acl.others.consulServer = "old";
  const TemplatedPolicies = [
    { TemplateName: "builtin/dns", TemplateVariables: { Name: "" }, Datacenters: null },
  ];
  await expect(createToken(acl, { TemplatedPolicies })).rejects.toThrow("upgrade server old");
});

test("templates and rules of later versions grant nothing, and the rest of the token works", async () => {
  const acl = await aclUnderTest();
  const Rules =
    'identity "web" { policy = "write" } identity_prefix "" { policy = "write" intentions = "write" } mesh = "read"';
  const { ID } = await acl.call("ACL.PolicySet", {
    Policy: { ...ZERO_POLICY, Name: "team/web", Rules },
  });
  const token = await createToken(acl, { Policies: [{ ID, Name: "" }] });
  const TemplatedPolicies = ["builtin/workload-identity", "builtin/api-gateway"].map(
    (TemplateName) => ({
      TemplateName,
      TemplateVariables: { Name: TemplateName.slice(8, 11) },
      Datacenters: null,
    }),
  );
  acl.apply(aclCommand.setToken({ ...token, TemplatedPolicies }));
  const { authorizer } = await acl.context.tokens.resolve(token.SecretID);
  expect(
    ["web", "wor", "api"].filter((name) => authorizer.allows("service", name, "write")),
  ).toEqual(["api"]);
});

test("returns a policy once, however often its ID is repeated", async () => {
  const { call, delegate } = await aclUnderTest();
  const policy = await call("ACL.PolicySet", { Policy: { ...ZERO_POLICY, Name: "p" } });
  const ACLToken = { ...ZERO_TOKEN, Policies: [policy] };
  const { SecretID: Token } = await call("ACL.TokenSet", { ACLToken, Create: true });
  const args = query({ PolicyIDs: Array.from({ length: 1000 }, () => policy.ID), Token });
  expect((await delegate.call("ACL.PolicyResolve", args)).value.Policies).toEqual([policy]);
});
