/**
 * The stamps that the stores of complete agents get, for calls that take several ways to the
 * leader.
 */
import { expect, test, vi } from "vitest";
import type { Command } from "../../../src/model/index.ts";
import { pemOf, signJwt } from "../../../src/server/login/testkit.ts";
import { startTestAgent } from "../../../src/agent/testkit.ts";
import { startWorld, type SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

// Before the simulated clock starts: loading takes real time.
await import("../../../src/server/login/index.ts");

const ROOT = "11111111-1111-4111-8111-111111111111";
const ACL = `acl { enabled = true, default_policy = "deny", tokens { initial_management = "${ROOT}" } }`;

const send = (at: SimAgent, request: string, token: string, body: unknown = "") =>
  at.json<Readonly<Record<"AccessorID" | "SecretID", string>>>(
    request,
    JSON.stringify(body),
    token,
  );

/** Returns the stamps of the commands of one type that any store applies within a second. */
async function stampsOf(
  servers: readonly SimAgent[],
  type: Command["type"],
  act: () => Promise<unknown>,
) {
  const spies = servers.map(({ store }) => vi.spyOn(store!, "applyInSteps"));
  await act();
  await servers[0]?.platform.clock.run(1000);
  const calls = spies.flatMap(({ mock }) => mock.calls);
  for (const spy of spies) spy.mockRestore();
  return calls.filter(([, command]) => command.type === type).map((call) => call[2]);
}

test("all servers get the time, the token and the agent of a write", { tags: "ci" }, async () => {
  await using cluster = await startWorld("s1 s2 s3", { hcl: ACL });
  const leader = await cluster.leader();
  const follower = cluster.servers.find((agent) => agent !== leader) ?? leader;
  const client = await cluster.startClient('acl { enabled = true, default_policy = "deny" }');
  const hcl = 'primary_datacenter = "dc1", acl { enabled = true }';
  const [secondary] = await cluster.start("remote", { dc: "dc2", hcl });
  await cluster.clock.run(20_000);
  const team = await send(leader, "PUT /v1/acl/token", ROOT, {
    Policies: [{ Name: "global-management" }],
  });
  const expectStamps = async (
    at: SimAgent,
    type: Command["type"],
    accessorId: string,
    act: () => Promise<unknown>,
  ) => {
    const wallMs = expect.closeTo(cluster.clock.wallMs(), -3) as unknown;
    const stamp = { wallMs, accessorId, source: at.host };
    expect(await stampsOf(cluster.servers, type, act)).toEqual([stamp, stamp, stamp]);
  };
  const expectWrite = (at: SimAgent, type: Command["type"], path: string, body: unknown) =>
    expectStamps(at, type, team.AccessorID, () => send(at, `PUT /v1/${path}`, team.SecretID, body));

  for (const at of [leader, follower, client]) {
    await expectWrite(at, "KVS", "kv/a", "");
    await expectWrite(at, "Txn", "txn", [{ KV: { Verb: "delete-tree", Key: "a" } }]);
  }
  await expectWrite(client, "Intention", "connect/intentions/exact?source=a&destination=b", {
    Action: "deny",
  });
  await expectWrite(secondary, "ConfigEntry", "config", {
    Kind: "service-defaults",
    Name: "web",
  });

  const Config = { JWTValidationPubKeys: [pemOf("rsa")] };
  await send(leader, "PUT /v1/acl/auth-method", ROOT, { Name: "m", Type: "jwt", Config });
  const rule = { AuthMethod: "m", BindType: "service", BindName: "web" };
  await send(leader, "PUT /v1/acl/binding-rule", ROOT, rule);
  const login = { AuthMethod: "m", BearerToken: signJwt({ iat: 1, exp: 2 ** 32 }) };
  let token = team;
  await expectStamps(client, "ACLTokenSet", "", async () => {
    token = await send(client, "POST /v1/acl/login", "", login);
  });
  await expectStamps(client, "ACLTokenDelete", token.AccessorID, () =>
    send(client, "POST /v1/acl/logout", token.SecretID),
  );
});

test("a development agent without ACLs stamps the time and its address", async () => {
  await using agent = await startTestAgent("");
  expect(await stampsOf([agent], "KVS", () => send(agent, "PUT /v1/kv/a", "any"))).toEqual([
    { wallMs: expect.any(Number), accessorId: "", source: "127.0.0.1" },
  ]);
});
