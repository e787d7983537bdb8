/** Client agents resolve tokens with a server, from their cache, and without a server. */
import { expect, test, vi } from "vitest";
import { ERROR_TEXTS } from "../errors/testkit.ts";
import { AccessRecorder, type AclAccess, type ResolvedToken } from "../acl/index.ts";
import { loadConfig, type AclConfig } from "../config/index.ts";
import { RollcallError } from "../errors/index.ts";
import { timeAt } from "../encoding/go/index.ts";
import { SWEEP_INTERVAL_MS } from "../limits/index.ts";
import { sweepNow, testMemory } from "../limits/testkit.ts";
import { AclRole, ANONYMOUS_ACCESSOR_ID, ZERO_POLICY, ZERO_TOKEN } from "../model/index.ts";
import { zeroValue } from "../model/schema/zero-value.ts";
import { noLogger } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import type { Delegate } from "../rpc/index.ts";
import { ACL_CONFIG, aclUnderTest } from "../server/access/testkit.ts";
import { AclClient, type AclClientOptions } from "./acl-client.ts";
import { errorOfText } from "./call-failure.ts";
import { useOfRpc } from "./top/index.ts";

const TTL_MS = ACL_CONFIG.tokenTtlMs;

/** A client agent with a server. The token's role may write the agent. */
async function setUp(config: Partial<AclConfig> = {}) {
  const acl = await aclUnderTest();
  const { clock, scheduler } = acl.platform;
  const Rules = 'agent_prefix "" { policy = "write" }';
  const policy = await acl.call("ACL.PolicySet", { Policy: { ...ZERO_POLICY, Name: "p", Rules } });
  const role = { ...zeroValue(AclRole), Name: "r", Policies: [{ ID: policy.ID, Name: "" }] };
  const { ID } = await acl.call("ACL.RoleSet", { Role: role });
  const ACLToken = { ...ZERO_TOKEN, Roles: [{ ID, Name: "" }] };
  const token = await acl.call("ACL.TokenSet", { ACLToken, Create: true });
  const servers = {
    isDown: false,
    ignoresDigest: false,
    callCount: 0,
    outage: new RollcallError("raft/no-leader"),
  };
  const delegate: Delegate = {
    async call(method, args, options) {
      servers.callCount += 1;
      if (servers.isDown) throw servers.outage;
      const known = servers.ignoresDigest ? { ...args, LinksDigest: undefined } : args;
      return acl.delegate.call(method, known, options);
    },
  };
  const memory = testMemory(2 ** 27);
  const client = new AclClient({
    memory,
    clock,
    scheduler,
    logger: noLogger,
    config: () => ({ acl: { ...ACL_CONFIG, ...config }, datacenter: "dc1" }),
    delegate,
    recorder: new AccessRecorder(() => clock.now()),
  });
  const allows = async (secret: string, access: AclAccess = "write"): Promise<boolean | string> => {
    try {
      const { authorizer }: ResolvedToken = await client.resolve(secret);
      return authorizer.allows("agent", "n1", access);
    } catch (error) {
      return (error as Error).message;
    }
  };
  const remove = (): Promise<string> => acl.call("ACL.TokenDelete", { TokenID: token.AccessorID });
  return { acl, clock, scheduler, memory, client, servers, token, policy, allows, remove };
}

test("resolves the policies of roles, and shares the calls of concurrent requests", async () => {
  const { client, servers, token, allows } = await setUp();
  const all = await Promise.all([client.resolve(token.SecretID), allows(token.SecretID)]);
  expect(all).toMatchObject([{ accessor: token.AccessorID }, true]);
  expect(servers.callCount).toBe(3);
  expect(await allows("")).toBe(false);
  expect(await allows("unknown")).toBe("ACL not found");
});

test.each(["token_ttl", "policy_ttl", "role_ttl"])(
  "uses a result until acl.%s has passed",
  async (key) => {
    const argv = ["-dev", `-hcl=acl { enabled = true default_policy = "deny" ${key} = "5s" }`];
    const { config } = await loadConfig({ argv, platform: simPlatform({ seed: 1 }) });
    const { clock, token, allows, remove } = await setUp(config.acl);
    expect(await allows(token.SecretID)).toBe(true);
    await remove();
    await clock.run(4999);
    expect(await allows(token.SecretID)).toBe(true);
    await clock.run(1);
    expect(await allows(token.SecretID)).toBe("ACL not found");
  },
);

test("a token keeps its authorizer until its permissions change", async () => {
  const { acl, clock, client, token } = await setUp();
  const { authorizer } = await client.resolve(token.SecretID);
  await clock.run(TTL_MS);
  expect((await client.resolve(token.SecretID)).authorizer).toBe(authorizer);
  await acl.call("ACL.TokenSet", { ACLToken: { ...token, Roles: null }, Create: false });
  await clock.run(TTL_MS);
  expect((await client.resolve(token.SecretID)).authorizer).not.toBe(authorizer);
});

test("a token gets another authorizer if its policy was changed and changed back", async () => {
  const { acl, clock, client, token, policy } = await setUp();
  const { authorizer } = await client.resolve(token.SecretID);
  await acl.call("ACL.PolicySet", { Policy: { ...policy, Rules: 'operator = "read"' } });
  await acl.call("ACL.PolicySet", { Policy: policy });
  await clock.run(TTL_MS);
  expect((await client.resolve(token.SecretID)).authorizer).not.toBe(authorizer);
});

test("with async-cache, an old result is used once more while it is refreshed", async () => {
  const { clock, token, allows, remove } = await setUp({ downPolicy: "async-cache" });
  await allows(token.SecretID);
  await remove();
  await clock.run(TTL_MS);
  expect(await allows(token.SecretID)).toBe(true);
  await clock.settle();
  expect(await allows(token.SecretID)).toBe("ACL not found");
});

test.each<[AclConfig["downPolicy"], known: boolean, unknown: boolean, anonymous: boolean]>([
  ["extend-cache", true, false, false],
  ["async-cache", true, false, false],
  ["deny", false, false, false],
  ["allow", true, true, true],
])(
  "without servers, acl.down_policy = %s decides about known tokens: %s, others: %s, none: %s",
  async (downPolicy, known, unknown, anonymous) => {
    const { clock, servers, token, allows } = await setUp({ downPolicy });
    await allows(token.SecretID);
    await clock.run(TTL_MS);
    servers.isDown = true;
    // Consul 1.8.7 allows everything to the first request with a made-up token.
    expect([await allows("made-up"), await allows("made-up")]).toEqual([unknown, unknown]);
    expect(await allows("")).toBe(anonymous);
    await allows(token.SecretID);
    await clock.settle();
    expect(await allows(token.SecretID)).toBe(known);
  },
);

test.each(ERROR_TEXTS["token-unresolved"])(
  "a token is not unknown if a server replies: %s",
  async (text) => {
    const { clock, client, servers, token, allows } = await setUp();
    await allows(token.SecretID);
    await clock.run(TTL_MS);
    [servers.isDown, servers.outage] = [true, errorOfText(text)];
    expect(await allows(token.SecretID)).toBe(true);
    expect(await client.resolve("other")).toMatchObject({ isUnresolved: true });
  },
);

test("without servers, requests without a token follow acl.default_policy", async () => {
  const { servers, allows } = await setUp({ defaultPolicy: "allow" });
  servers.isDown = true;
  expect(await allows("")).toBe(true);
  expect(await allows("made-up")).toBe(false);
});

test("a new acl.default_policy applies to cached tokens, also without servers", async () => {
  const config: { defaultPolicy: AclConfig["defaultPolicy"] } = { defaultPolicy: "allow" };
  const { clock, servers, token, client } = await setUp(config);
  const canWriteKeys = async (): Promise<boolean> =>
    (await client.resolve(token.SecretID)).authorizer.allows("key", "a", "write");
  expect(await canWriteKeys()).toBe(true);
  servers.isDown = true;
  config.defaultPolicy = "deny";
  expect(await canWriteKeys()).toBe(false);
  await clock.run(TTL_MS);
  config.defaultPolicy = "allow";
  expect(await canWriteKeys()).toBe(true);
});

test("accepts a new token that a follower does not have yet", async () => {
  const { acl, clock, scheduler, token } = await setUp();
  const follower: Delegate = {
    async call(method, args, options) {
      const { Consistency } = args as { readonly Consistency?: string };
      if (Consistency === "stale") throw new RollcallError("request/forbidden", "ACL not found");
      return acl.delegate.call(method, args, options);
    },
  };
  const config = () => ({ acl: ACL_CONFIG, datacenter: "dc1" });
  const recorder = new AccessRecorder(() => clock.now());
  const client = new AclClient({
    memory: testMemory(),
    clock,
    scheduler,
    logger: noLogger,
    config,
    delegate: follower,
    recorder,
  });
  expect(await client.resolve(token.SecretID)).toMatchObject({ accessor: token.AccessorID });
});

test("reads a token again if its policies change between two calls", async () => {
  const { acl, client, token } = await setUp();
  const { delegate } = acl;
  let wasChanged = false;
  const changing: Delegate = {
    async call(method, args, options) {
      if (method === "ACL.PolicyResolve" && !wasChanged) {
        wasChanged = true;
        await acl.call("ACL.TokenSet", { ACLToken: { ...token, Roles: null }, Create: false });
      }
      return delegate.call(method, args, options);
    },
  };
  const config = () => ({ acl: ACL_CONFIG, datacenter: "dc1" });
  const { clock, scheduler } = acl.platform;
  const { recorder } = client;
  const other = new AclClient({
    memory: testMemory(),
    clock,
    scheduler,
    logger: noLogger,
    config,
    delegate: changing,
    recorder,
  });
  const { authorizer } = await other.resolve(token.SecretID);
  expect([wasChanged, authorizer.allows("agent", "n1", "read")]).toEqual([true, false]);
});

test.each([
  'acl { enabled = true default_policy = "deny" down_policy = "deny" token_ttl = "1s" enable_key_list_policy = true }',
  'acl_datacenter = "dc1" acl_default_policy = "deny" acl_down_policy = "deny" acl_ttl = "1s" acl_enable_key_list_policy = true',
])("reads acl.enabled, acl.enable_key_list_policy and the others from %s", async (hcl) => {
  const platform = simPlatform({ seed: 1 });
  const { config } = await loadConfig({ argv: ["-dev", `-hcl=${hcl}`], platform });
  expect(config.acl).toMatchObject({
    enabled: true,
    defaultPolicy: "deny",
    downPolicy: "deny",
    tokenTtlMs: 1000,
    enableKeyListPolicy: true,
  });
});

test("caches fewer tokens if their policies are large", async () => {
  const { acl, client, servers } = await setUp();
  const Rules = `key "${"x".repeat(400_000)}" { policy = "read" }`;
  const policy = await acl.call("ACL.PolicySet", {
    Policy: { ...ZERO_POLICY, Name: "large", Rules },
  });
  const ACLToken = { ...ZERO_TOKEN, Policies: [{ ID: policy.ID, Name: "" }] };
  const secrets: string[] = [];
  for (let i = 0; i < 12; i += 1) {
    const { SecretID } = await acl.call("ACL.TokenSet", { ACLToken, Create: true });
    secrets.push(SecretID);
    await acl.platform.clock.until(client.resolve(SecretID));
  }
  const isCached = async (secret = ""): Promise<boolean> => {
    servers.callCount = 0;
    await acl.platform.clock.until(client.resolve(secret));
    return servers.callCount === 0;
  };
  expect([await isCached(secrets[5]), await isCached(secrets[0])]).toEqual([true, false]);
});

test.each([
  [3000, 7],
  [200, 65_536],
])("limits the requests that wait for their tokens: %i of %i characters", async (length, chars) => {
  const { clock, token, allows } = await setUp();
  await allows(token.SecretID);
  await clock.run(TTL_MS);
  const waiting = Array.from({ length }, () => allows("x".repeat(chars)));
  const further = await Promise.all([allows("y".repeat(chars)), allows(token.SecretID)]);
  expect(further).toEqual([expect.stringContaining("Retry later"), true]);
  await Promise.all(waiting);
  expect(await allows("other")).toBe("ACL not found");
});

test("the down policy does not apply to a secret that is too long for a request", async () => {
  const { servers, allows } = await setUp({ downPolicy: "allow" });
  servers.isDown = true;
  expect(await allows("x".repeat(600_000))).toBe("ACL not found");
});

test("the down policy does not apply to a token whose rules are too long", async () => {
  const { acl, allows } = await setUp({ downPolicy: "allow" });
  const Rules = `# ${"x".repeat(1_500_000)}`;
  const Policies = [];
  for (const Name of ["a", "b"]) {
    Policies.push(await acl.call("ACL.PolicySet", { Policy: { ...ZERO_POLICY, Name, Rules } }));
  }
  const ACLToken = { ...ZERO_TOKEN, Policies };
  const { SecretID } = await acl.call("ACL.TokenSet", { ACLToken, Create: true });
  expect(await allows(SecretID)).toContain("(limit: acl_rules_size)");
});

/** Returns a client whose server replies to each call with the result of `respond`. */
function clientOf(respond: () => unknown, options: Partial<AclClientOptions> = {}) {
  const { clock, scheduler } = simPlatform({ seed: 1 });
  const methods: string[] = [];
  const call = async (method: string) => (methods.push(method), { value: respond() });
  const client = new AclClient({
    memory: testMemory(),
    clock,
    scheduler,
    logger: noLogger,
    config: () => ({ acl: ACL_CONFIG, datacenter: "dc1" }),
    delegate: { call } as Delegate,
    recorder: new AccessRecorder(() => clock.now()),
    ...options,
  });
  const resolve = (secret = "secret") =>
    client
      .resolve(secret)
      .then(
        ({ accessor, isUnresolved }) =>
          isUnresolved === true ? `unresolved ${accessor}` : accessor,
        String,
      );
  return { clock, methods, resolve };
}

const PLAIN_TOKEN = { ...ZERO_TOKEN, AccessorID: "accessor" };
const fail = (error: Error) => (): never => {
  throw error;
};

test.each<[title: string, respond: () => unknown, outcome: RegExp]>([
  ["a global token", () => ({ Token: PLAIN_TOKEN, SourceDatacenter: "dc2" }), /^accessor$/],
  [
    "a local token",
    () => ({ Token: { ...PLAIN_TOKEN, Local: true }, SourceDatacenter: "dc1" }),
    /^accessor$/,
  ],
  [
    "a local token of another datacenter",
    () => ({ Token: { ...PLAIN_TOKEN, Local: true }, SourceDatacenter: "dc2" }),
    /ACL not found/,
  ],
  [
    "an expired token",
    () => ({ Token: { ...PLAIN_TOKEN, ExpirationTime: timeAt(1000) } }),
    /ACL not found/,
  ],
  ["no token", () => ({ Token: null }), /ACL not found/],
  ["no leader", fail(new RollcallError("raft/no-leader")), /^unresolved $/],
  ["a bug", fail(new TypeError("bug")), /bug/],
])("resolves the reply: %s", async (_, respond, outcome) => {
  const { methods, resolve } = clientOf(respond);
  expect(await resolve()).toMatch(outcome);
  expect(new Set(methods)).toEqual(new Set(["ACL.TokenRead"]));
});

test("without servers, the anonymous token keeps its accessor, unless there is no down policy", async () => {
  using logError = vi.spyOn(noLogger, "error");
  const respond = fail(new RollcallError("raft/no-leader"));
  const { methods, resolve } = clientOf(respond);
  expect([await resolve(""), methods.length]).toEqual([`unresolved ${ANONYMOUS_ACCESSOR_ID}`, 1]);
  expect(await clientOf(respond, { hasDownPolicy: false }).resolve("")).toContain(
    "No cluster leader",
  );
  expect(logError).toHaveBeenCalledTimes(1);
});

test.each([
  [1024, 1],
  [1025, 2],
])("two requests with a secret of %i characters need %i calls", async (length, callCount) => {
  const { methods, resolve } = clientOf(() => ({ Token: PLAIN_TOKEN }));
  for (let count = 0; count < 2; count += 1) await resolve("s".repeat(length));
  expect(methods).toHaveLength(callCount);
});

test("counts the memory of each waiting request, except for the first one that renews a valid token", async () => {
  const memory = testMemory();
  const { clock, resolve } = clientOf(() => ({ Token: PLAIN_TOKEN }), { memory });
  const bytesOfTwoRequests = async (): Promise<number> => {
    const both = Promise.all([resolve(), resolve()]);
    const usedBytes = memory.usedBytes("requests");
    await clock.until(both);
    return usedBytes;
  };
  const requestBytes = 8192 + 2 * "secret".length;
  expect(await bytesOfTwoRequests()).toBe(2 * requestBytes);
  await clock.run(TTL_MS);
  expect(await bytesOfTwoRequests()).toBe(requestBytes);
});

/** Returns a client that has resolved its token, and a way to let sweeps pass. */
async function setUpIdle() {
  const setup = await setUp();
  await setup.allows(setup.token.SecretID);
  const sweep = async (count: number): Promise<void> => {
    for (let done = 0; done < count; done += 1) {
      sweepNow(setup.memory);
      await setup.clock.run(SWEEP_INTERVAL_MS);
    }
  };
  /** Only a cached token keeps its permissions in an outage. */
  const isCached = (): Promise<boolean | string> => {
    setup.servers.isDown = true;
    return setup.allows(setup.token.SecretID);
  };
  return { ...setup, sweep, isCached };
}

test.each([
  [0, 2],
  [5, 3],
])("forgets a token that is deleted after %i idle sweeps within %i more", async (idle, more) => {
  const { remove, sweep, isCached } = await setUpIdle();
  await sweep(idle);
  await remove();
  await sweep(more);
  expect(await isCached()).toBe(false);
});

test("keeps an unused token for the next outage, and asks about it ever more rarely", async () => {
  const { servers, sweep, isCached } = await setUpIdle();
  servers.callCount = 0;
  await sweep(100);
  expect(servers.callCount).toBe(6);

  servers.isDown = true;
  await sweep(100);
  expect(await isCached()).toBe(true);
});

test("forgets an unknown token without a call", async () => {
  const { servers, allows, sweep } = await setUpIdle();
  await allows("unknown");
  servers.isDown = true;
  expect(await allows("unknown")).toBe("ACL not found");
  await sweep(2);
  expect(await allows("unknown")).toBe(false);
});

test("the question about an unused token is not a use of it", async () => {
  const { acl, token, sweep } = await setUpIdle();
  const call = vi.spyOn(acl.delegate, "call");
  await sweep(2);
  const uses = call.mock.calls.map(([method, args]) => useOfRpc(method, undefined, args, ""));
  expect(uses).toEqual([undefined]);

  const other = { IsRefresh: true, Token: token.SecretID, TokenID: "another token" };
  expect(useOfRpc("ACL.TokenRead", undefined, other, "")).toBeDefined();
});

test("one call confirms an unchanged token, even if other tokens and policies change", async () => {
  const { acl, clock, servers, token, allows } = await setUp();
  await allows(token.SecretID);
  await acl.call("ACL.PolicySet", { Policy: { ...ZERO_POLICY, Name: "other" } });
  await acl.call("ACL.TokenSet", { ACLToken: ZERO_TOKEN, Create: true });
  await clock.run(TTL_MS);

  servers.callCount = 0;
  expect(await allows(token.SecretID)).toBe(true);
  expect(servers.callCount).toBe(1);
});

type Fixture = Awaited<ReturnType<typeof setUp>>;
const roleIdOf = ({ token }: Fixture): string => token.Roles?.[0]?.ID ?? "";

test.each<[string, (fixture: Fixture) => Promise<unknown>]>([
  [
    "policy changes",
    ({ acl, policy }) => acl.call("ACL.PolicySet", { Policy: { ...policy, Rules: "" } }),
  ],
  ["policy is deleted", ({ acl, policy }) => acl.call("ACL.PolicyDelete", { PolicyID: policy.ID })],
  [
    "role changes",
    (all) =>
      all.acl.call("ACL.RoleSet", {
        Role: { ...zeroValue(AclRole), ID: roleIdOf(all), Name: "r" },
      }),
  ],
  ["role is deleted", (all) => all.acl.call("ACL.RoleDelete", { RoleID: roleIdOf(all) })],
])("a confirmed token loses its permission after its %s", async (_, change) => {
  const fixture = await setUp();
  const { clock, token, allows } = fixture;
  await allows(token.SecretID);
  await clock.run(TTL_MS);
  expect(await allows(token.SecretID)).toBe(true);

  await change(fixture);
  await clock.run(TTL_MS);
  expect(await allows(token.SecretID)).toBe(false);
});

test("a token loses an identity although its roles and policies are unchanged", async () => {
  const { acl, clock, client, token } = await setUp();
  const mayWrite = async () =>
    (await client.resolve(token.SecretID)).authorizer.allows("service", "web", "write");
  const ServiceIdentities = [{ ServiceName: "web", Datacenters: null }];
  await acl.call("ACL.TokenSet", { ACLToken: { ...token, ServiceIdentities }, Create: false });
  expect(await mayWrite()).toBe(true);

  await acl.call("ACL.TokenSet", { ACLToken: token, Create: false });
  await clock.run(TTL_MS);
  expect(await mayWrite()).toBe(false);
});

test("reads the roles and policies each time from servers that confirm nothing", async () => {
  const { acl, clock, servers, token, policy, allows } = await setUp();
  servers.ignoresDigest = true;
  await allows(token.SecretID);
  await clock.run(TTL_MS);
  expect(await allows(token.SecretID)).toBe(true);
  expect(servers.callCount).toBe(6);

  await acl.call("ACL.PolicySet", { Policy: { ...policy, Rules: "" } });
  await clock.run(TTL_MS);
  expect(await allows(token.SecretID)).toBe(false);
});
