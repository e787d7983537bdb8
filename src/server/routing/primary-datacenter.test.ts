/**
 * Access control in a secondary datacenter: two servers, each with its own datacenter, in virtual
 * time.
 */
import { expect, test } from "vitest";
import { loadConfig, type AclConfig } from "../../config/index.ts";
import { testConfig } from "../../config/testkit.ts";
import {
  AclAuthMethod,
  AclBindingRule,
  ZERO_KV_ENTRY,
  ZERO_POLICY,
  ZERO_TOKEN,
  type AclToken,
} from "../../model/index.ts";
import { zeroValue } from "../../model/schema/zero-value.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import type { MethodName, Methods, PoolMember } from "../../rpc/index.ts";
import { ACL_CONFIG, MANAGEMENT_SECRET } from "../access/testkit.ts";
import { query } from "../endpoints/testkit.ts";
// Loading it takes real time, and virtual time would pass meanwhile.
import "../login/index.ts";
import { pemOf, signJwt } from "../login/testkit.ts";
import type { Server } from "../server.ts";
import { singleServerPool, startBareServer } from "../testkit.ts";

const TTL_MS = ACL_CONFIG.tokenTtlMs;
const MADE_UP = "99999999-2222-4333-8444-555555555555";

async function setUp(secondaryAcl: Partial<AclConfig> = {}) {
  const platform = simPlatform({ seed: 1 });
  const { clock } = platform;
  const [own] = singleServerPool.members();
  if (own === undefined) throw new Error("no member");
  const portOf = (datacenter: string): number => (datacenter === "dc1" ? 8300 : 8400);
  const memberOf = (dc: string): PoolMember => {
    return { ...own, name: `n1.${dc}`, tags: { ...own.tags, dc, port: String(portOf(dc)) } };
  };
  const start = (datacenter: string, acl: AclConfig): Promise<Server> =>
    startBareServer({
      platform,
      config: {
        ...testConfig,
        datacenter,
        primaryDatacenter: "dc1",
        ports: { ...testConfig.ports, server: portOf(datacenter) },
        acl,
        tokens: { ...testConfig.tokens, replication: MANAGEMENT_SECRET },
      },
      pool: {
        ...singleServerPool,
        members: () => [memberOf(datacenter)],
        wan: { ...singleServerPool.wan, members: () => ["dc1", "dc2"].map(memberOf) },
      },
    });
  const primary = await start("dc1", ACL_CONFIG);
  const { tokens } = testConfig.acl;
  const secondary = await start("dc2", { ...ACL_CONFIG, tokens, ...secondaryAcl });
  await clock.run(1000);
  /** Calls a method with the management token. */
  const call = <M extends MethodName>(
    server: Server,
    method: M,
    args: Omit<Methods[M]["args"], "Datacenter">,
  ): Promise<Methods[M]["reply"]> =>
    clock.until(
      server.delegate.call(method, { Datacenter: "", Token: MANAGEMENT_SECRET, ...args }),
    );
  const Rules = 'key_prefix "" { policy = "write" }';
  /** Creates a token that can write keys, and a policy for it. */
  const create = async (server: Server, Name: string, of: Partial<AclToken> = {}) => {
    const { ID } = await call(server, "ACL.PolicySet", {
      Policy: { ...ZERO_POLICY, Name, Rules },
    });
    await clock.run(1000);
    const ACLToken = { ...ZERO_TOKEN, Policies: [{ ID, Name: "" }], ...of };
    const token = await call(server, "ACL.TokenSet", { ACLToken, Create: true });
    await clock.run(1000);
    return token;
  };
  /** Returns "allowed", or the error. */
  const write = async (server: Server, Token: string, Datacenter = ""): Promise<string> => {
    const DirEnt = { ...ZERO_KV_ENTRY, Key: "a" };
    const args = { Datacenter, Op: "set" as const, DirEnt, Token };
    try {
      await clock.until(server.delegate.call("KVS.Apply", args));
      return "allowed";
    } catch (error) {
      return (error as Error).message.replace(
        /^rpc error making call: |: (?:anonymous )?token.*|, because .*/g,
        "",
      );
    }
  };
  const stop = async (...servers: readonly Server[]): Promise<void> => {
    for (const server of servers) await clock.until(Promise.resolve(server[Symbol.asyncDispose]()));
  };
  return { platform, clock, primary, secondary, call, create, write, stop };
}

test.each([
  ["replicates tokens", true, 1000],
  ["asks the primary datacenter", false, TTL_MS],
])(
  "a secondary datacenter that %s accepts a global token until it is deleted",
  async (_, enableTokenReplication, delayMs) => {
    const { clock, primary, secondary, call, create, write, stop } = await setUp({
      enableTokenReplication,
    });
    for (const [i, server] of [primary, secondary].entries()) {
      const { AccessorID, SecretID } = await create(server, `p${i}`);
      expect(await write(primary, SecretID)).toBe("allowed");
      expect(await write(secondary, SecretID)).toBe("allowed");
      expect(await write(secondary, MADE_UP)).toBe("ACL not found");
      await call(server, "ACL.TokenDelete", { TokenID: AccessorID });
      expect(await write(primary, SecretID)).toBe("ACL not found");
      await clock.run(delayMs);
      expect(await write(secondary, SecretID)).toBe("ACL not found");
    }
    await stop(secondary, primary);
    expect(clock.timerCount).toBe(0);
  },
);

test("a local token works only in its datacenter, and is not sent to others", async () => {
  const { primary, secondary, call, create, write, stop } = await setUp({
    enableTokenReplication: true,
  });
  const { AccessorID, SecretID } = await create(secondary, "local", { Local: true });
  expect(await write(secondary, SecretID)).toBe("allowed");
  expect(await write(primary, SecretID)).toBe("ACL not found");
  expect(await write(secondary, SecretID, "dc1")).toBe("Permission denied");
  const policy = { Policy: { ...ZERO_POLICY, Name: "p" }, Token: SecretID };
  await expect(call(secondary, "ACL.PolicySet", policy)).rejects.toThrow("Permission denied");
  const ofPrimary = await create(primary, "primary", { Local: true });
  expect(await write(secondary, ofPrimary.SecretID)).toBe("ACL not found");

  const ACLToken = { ...ZERO_TOKEN, AccessorID };
  const clone = await call(secondary, "ACL.TokenClone", { ACLToken, Create: false });
  expect(clone.Local).toBe(true);
  await call(secondary, "ACL.TokenDelete", { TokenID: AccessorID });
  expect(await write(secondary, SecretID)).toBe("ACL not found");
  await stop(secondary, primary);
});

test("without token replication, a secondary datacenter has no local tokens", async () => {
  const { primary, secondary, call, create, write, stop } = await setUp();
  const local = { ...ZERO_TOKEN, Local: true };
  await expect(call(secondary, "ACL.TokenSet", { ACLToken: local, Create: true })).rejects.toThrow(
    "Local tokens are disabled",
  );
  await expect(call(secondary, "ACL.BootstrapTokens", { BootstrapSecret: "" })).rejects.toThrow(
    "ACL support disabled",
  );
  const ofPrimary = await create(primary, "primary", { Local: true });
  expect(await write(secondary, ofPrimary.SecretID)).toBe("ACL not found");
  const all = { IncludeLocal: true, IncludeGlobal: true, Policy: "", Role: "", AuthMethod: "" };
  const { value } = await call(secondary, "ACL.TokenList", {
    ...query(all),
    Token: MANAGEMENT_SECRET,
  });
  expect(value.Tokens.map(({ Description }) => Description).toSorted()).toEqual([
    "Anonymous Token",
    "Initial Management Token",
  ]);
  await stop(secondary, primary);
});

test("a login in a secondary datacenter creates a local token, with token replication", async () => {
  const { primary, secondary, call, stop } = await setUp({ enableTokenReplication: true });
  const Config = { JWTValidationPubKeys: pemOf("rsa") };
  const setMethod = (TokenLocality: string) => {
    const method = { ...zeroValue(AclAuthMethod), Name: TokenLocality, Type: "jwt", Config };
    return call(secondary, "ACL.AuthMethodSet", { AuthMethod: { ...method, TokenLocality } });
  };
  await setMethod("local");
  const rule = { ...zeroValue(AclBindingRule), AuthMethod: "local" };
  await call(secondary, "ACL.BindingRuleSet", {
    BindingRule: { ...rule, BindType: "node", BindName: "n" },
  });
  const login = (server: Server, AuthMethod: string) => {
    const iat = Math.floor(simPlatform({ seed: 1 }).clock.wallMs() / 1000);
    const Auth = { AuthMethod, BearerToken: signJwt({ iat }), Meta: null };
    return call(server, "ACL.Login", { Auth });
  };
  expect(await login(secondary, "local")).toMatchObject({
    Local: true,
    NodeIdentities: [{ NodeName: "n", Datacenter: "dc2" }],
  });
  await expect(setMethod("global")).rejects.toThrow("only be used in the primary datacenter");
  await expect(login(primary, "local")).rejects.toThrow("ACL not found");
  await stop(secondary, primary);

  const other = await setUp();
  await expect(other.call(other.secondary, "ACL.Login", { Auth: null })).rejects.toThrow(
    "Local tokens are disabled",
  );
  await other.stop(other.secondary, other.primary);
});

const NODES = { Node: "", NodeMetaFilters: {} };
const UNRESOLVED = "Permission denied: no server could resolve the token";
test.each<[AclConfig["downPolicy"], known: string, unknown: string]>([
  ["extend-cache", "allowed", UNRESOLVED],
  ["async-cache", "allowed", UNRESOLVED],
  ["deny", UNRESOLVED, UNRESOLVED],
  ["allow", "allowed", "allowed"],
])(
  "without the primary datacenter, acl.down_policy = %s: known tokens %s, others %s",
  async (downPolicy, known, unknown) => {
    const { clock, primary, secondary, create, write, stop } = await setUp({ downPolicy });
    const { SecretID } = await create(primary, "p");
    expect(await write(secondary, SecretID)).toBe("allowed");
    await stop(primary);
    await clock.run(TTL_MS);
    expect([await write(secondary, MADE_UP), await write(secondary, MADE_UP)]).toEqual([
      unknown,
      unknown,
    ]);
    await write(secondary, SecretID);
    await clock.run(1000);
    expect(await write(secondary, SecretID)).toBe(known);
    await stop(secondary);
  },
);

test("without the primary datacenter, a list is not empty just because the token is unresolved", async () => {
  const { clock, primary, secondary, create, write, stop } = await setUp();
  const { SecretID } = await create(primary, "p");
  await write(secondary, SecretID);
  await stop(primary);
  const list = (Token: string) =>
    clock.until(secondary.delegate.call("Catalog.ListNodes", query({ ...NODES, Token })));
  const listKeys = (Token: string) =>
    clock.until(secondary.delegate.call("KVS.List", query({ Key: "", Token })));

  await expect(list(MADE_UP)).rejects.toMatchObject({ code: "token/unresolved" });
  await expect(listKeys(MADE_UP)).rejects.toMatchObject({ code: "token/unresolved" });
  expect((await listKeys(SecretID)).value.Entries).toHaveLength(1);
  expect((await list("")).value.Nodes).toEqual([]);
  await stop(secondary);
});

test("a blocking query in a secondary datacenter checks the permissions again when it returns", async () => {
  const { clock, primary, secondary, call, create, write, stop } = await setUp();
  const { AccessorID, SecretID } = await create(primary, "p");
  await write(secondary, SecretID);
  const { delegate } = secondary;
  const args = query({ Key: "a", Token: SecretID });
  const { meta } = await clock.until(delegate.call("KVS.Get", args));
  const blocked = delegate.call("KVS.Get", { ...args, MinQueryIndex: meta.Index });
  const outcome = blocked.then(
    () => "answered",
    (error: Error) => error.message,
  );
  await call(primary, "ACL.TokenDelete", { TokenID: AccessorID });
  await clock.run(TTL_MS);
  await write(secondary, MANAGEMENT_SECRET);
  expect(await clock.until(outcome)).toBe("ACL not found");
  await stop(secondary, primary);
});

test.each<[hcl: string, expected: boolean]>([
  ["acl { enable_token_replication = true }", true],
  ["enable_acl_replication = true", true],
  ['acl_replication_token = "t"', true],
  ['acl_replication_token = "t" acl { enable_token_replication = false }', false],
  ['acl { tokens { replication = "t" } }', false],
])("acl.enable_token_replication: %s means %s", async (hcl, expected) => {
  const platform = simPlatform({ seed: 1 });
  const { config } = await loadConfig({ argv: ["-dev", `-hcl=${hcl}`], platform });
  expect(config.acl.enableTokenReplication).toBe(expected);
});
