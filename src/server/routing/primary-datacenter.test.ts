/**
 * Access control in a secondary datacenter: two servers, each with its own datacenter, in virtual
 * time.
 */
import { expect, test } from "vitest";
import { simWorld, type SimAgent } from "../../agent/simulation/world.testkit.ts";
import { loadConfig, type AclConfig } from "../../config/index.ts";
import type { AclToken, DirEntry } from "../../model/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { ACL_CONFIG, MANAGEMENT_SECRET } from "../access/testkit.ts";
// Loading it takes real time, and virtual time would pass meanwhile.
import "../login/index.ts";
import { pemOf, signJwt } from "../login/testkit.ts";

const TTL_MS = ACL_CONFIG.tokenTtlMs;
const REPLICATES = "enable_token_replication = true";
const HCL = `primary_datacenter = "dc1", connect { enabled = false }
  acl { enabled = true, default_policy = "deny", tokens { replication = "${MANAGEMENT_SECRET}" } }`;
const MADE_UP = "99999999-2222-4333-8444-555555555555";

/** Returns the error of a response without its details, or "allowed". */
const outcomeOf = ({ status, body }: { status: number; body: string }): string =>
  status === 200
    ? "allowed"
    : body.replace(/^rpc error making call: |: (?:anonymous )?token.*|, because .*/g, "");

/** Starts both servers. Their requests have the management token, unless they name another one. */
async function setUp(secondaryAcl = "") {
  // The agents are bare, so that a timer that outlives its server stays visible.
  const world = simWorld(1, { flags: [`-hcl=${HCL}`], token: MANAGEMENT_SECRET, isBare: true });
  const { clock } = world;
  const hcl = `acl { tokens { initial_management = "${MANAGEMENT_SECRET}" } }`;
  const [primary] = await world.start("s1", { hcl });
  await world.leader();
  const [secondary] = await world.start("s2", { dc: "dc2", hcl: `acl { ${secondaryAcl} }` });
  await world.leader([secondary]);
  await clock.run(1000);
  const Rules = 'key_prefix "" { policy = "write" }';
  /** Creates a token that can write keys, and a policy for it. */
  const create = async (server: SimAgent, Name: string, of: Partial<AclToken> = {}) => {
    const { ID } = await server.json<{ ID: string }>("PUT /v1/acl/policy", { Name, Rules });
    await clock.run(1000);
    const token = await server.json<AclToken>("PUT /v1/acl/token", { Policies: [{ ID }], ...of });
    await clock.run(1000);
    return token;
  };
  /** Returns "allowed", or the error. */
  const write = async (server: SimAgent, token: string, dc = ""): Promise<string> =>
    outcomeOf(await server.call(`PUT /v1/kv/a?dc=${dc}`, "", token));
  const stop = async (...servers: readonly SimAgent[]): Promise<void> => {
    for (const server of servers) await clock.until(server.stop());
  };
  return { clock, primary, secondary, create, write, stop };
}

test.each([
  ["replicates tokens", REPLICATES, 1000],
  ["asks the primary datacenter", "", TTL_MS],
])(
  "a secondary datacenter that %s accepts a global token until it is deleted",
  async (_, secondaryAcl, delayMs) => {
    const { clock, primary, secondary, create, write, stop } = await setUp(secondaryAcl);
    for (const [i, server] of [primary, secondary].entries()) {
      const { AccessorID, SecretID } = await create(server, `p${i}`);
      expect(await write(primary, SecretID)).toBe("allowed");
      expect(await write(secondary, SecretID)).toBe("allowed");
      expect(await write(secondary, MADE_UP)).toBe("ACL not found");
      await server.json(`DELETE /v1/acl/token/${AccessorID}`);
      expect(await write(primary, SecretID)).toBe("ACL not found");
      await clock.run(delayMs);
      expect(await write(secondary, SecretID)).toBe("ACL not found");
    }
    await stop(secondary, primary);
    expect(clock.timerCount).toBe(0);
  },
);

test("a local token works only in its datacenter, and is not sent to others", async () => {
  const { primary, secondary, create, write, stop } = await setUp(REPLICATES);
  const { AccessorID, SecretID } = await create(secondary, "local", { Local: true });
  expect(await write(secondary, SecretID)).toBe("allowed");
  expect(await write(primary, SecretID)).toBe("ACL not found");
  expect(await write(secondary, SecretID, "dc1")).toBe("Permission denied");
  const policy = secondary.json("PUT /v1/acl/policy", { Name: "p" }, SecretID);
  await expect(policy).rejects.toThrow("Permission denied");
  const ofPrimary = await create(primary, "primary", { Local: true });
  expect(await write(secondary, ofPrimary.SecretID)).toBe("ACL not found");

  const clone = await secondary.json<AclToken>(`PUT /v1/acl/token/${AccessorID}/clone`, {});
  expect(clone.Local).toBe(true);
  await secondary.json(`DELETE /v1/acl/token/${AccessorID}`);
  expect(await write(secondary, SecretID)).toBe("ACL not found");
  await stop(secondary, primary);
});

test("without token replication, a secondary datacenter has no local tokens", async () => {
  const { primary, secondary, create, write, stop } = await setUp();
  const local = secondary.json("PUT /v1/acl/token", { Local: true });
  await expect(local).rejects.toThrow("Local tokens are disabled");
  await expect(secondary.json("PUT /v1/acl/bootstrap")).rejects.toThrow("ACL support disabled");
  const ofPrimary = await create(primary, "primary", { Local: true });
  expect(await write(secondary, ofPrimary.SecretID)).toBe("ACL not found");
  const tokens = await secondary.json<AclToken[]>("GET /v1/acl/tokens");
  expect(tokens.map(({ Description }) => Description).toSorted()).toEqual([
    "Anonymous Token",
    "Initial Management Token",
  ]);
  await stop(secondary, primary);
});

test("a login in a secondary datacenter creates a local token, with token replication", async () => {
  const { clock, primary, secondary, stop } = await setUp(REPLICATES);
  const Config = { JWTValidationPubKeys: pemOf("rsa") };
  const setMethod = (TokenLocality: string) => {
    const method = { Name: TokenLocality, Type: "jwt", Config, TokenLocality };
    return secondary.json("PUT /v1/acl/auth-method", method);
  };
  await setMethod("local");
  const rule = { AuthMethod: "local", BindType: "node", BindName: "n" };
  await secondary.json("PUT /v1/acl/binding-rule", rule);
  const login = (server: SimAgent, AuthMethod: string) => {
    const BearerToken = signJwt({ iat: Math.floor(clock.wallMs() / 1000) });
    return server.json("POST /v1/acl/login", { AuthMethod, BearerToken });
  };
  expect(await login(secondary, "local")).toMatchObject({
    Local: true,
    NodeIdentities: [{ NodeName: "n", Datacenter: "dc2" }],
  });
  await expect(setMethod("global")).rejects.toThrow("only be used in the primary datacenter");
  await expect(login(primary, "local")).rejects.toThrow("ACL not found");
  await stop(secondary, primary);

  const other = await setUp();
  const emptyLogin = other.secondary.json("POST /v1/acl/login", {});
  await expect(emptyLogin).rejects.toThrow("Local tokens are disabled");
  await other.stop(other.secondary, other.primary);
});

const UNRESOLVED = "Permission denied: no server could resolve the token";
test.each<[AclConfig["downPolicy"], known: string, unknown: string]>([
  ["extend-cache", "allowed", UNRESOLVED],
  ["async-cache", "allowed", UNRESOLVED],
  ["deny", UNRESOLVED, UNRESOLVED],
  ["allow", "allowed", "allowed"],
])(
  "without the primary datacenter, acl.down_policy = %s: known tokens %s, others %s",
  async (downPolicy, known, unknown) => {
    const acl = `down_policy = "${downPolicy}"`;
    const { clock, primary, secondary, create, write, stop } = await setUp(acl);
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
  const { primary, secondary, create, write, stop } = await setUp();
  const { SecretID } = await create(primary, "p");
  await write(secondary, SecretID);
  await stop(primary);
  const list = (token: string) => secondary.json("GET /v1/catalog/nodes", undefined, token);
  const listKeys = (token: string) => secondary.json("GET /v1/kv/?recurse", undefined, token);

  await expect(list(MADE_UP)).rejects.toThrow(`403: ${UNRESOLVED}`);
  await expect(listKeys(MADE_UP)).rejects.toThrow(`403: ${UNRESOLVED}`);
  expect(await listKeys(SecretID)).toHaveLength(1);
  expect(await list("")).toEqual([]);
  await stop(secondary);
});

test("a blocking query in a secondary datacenter checks the permissions again when it returns", async () => {
  const { clock, primary, secondary, create, write, stop } = await setUp();
  const { AccessorID, SecretID } = await create(primary, "p");
  await write(secondary, SecretID);
  const [entry] = await secondary.json<DirEntry[]>("GET /v1/kv/a", undefined, SecretID);
  const blocked = secondary.request(
    `GET /v1/kv/a?index=${entry?.ModifyIndex}`,
    undefined,
    SecretID,
  );
  await clock.run(1000);
  await primary.json(`DELETE /v1/acl/token/${AccessorID}`);
  await clock.run(TTL_MS);
  await write(secondary, MANAGEMENT_SECRET);
  expect(outcomeOf(await clock.until(blocked))).toBe("ACL not found");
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
