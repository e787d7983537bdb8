/**
 * Tokens and permissions work as soon as their creation has returned.
 *
 * @module-tag ci
 */
import { expect, test, vi } from "vitest";
import { RpcPool } from "../../../src/rpc/index.ts";
import { startWorld, type SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const ROOT = "11111111-1111-4111-8111-111111111111";
const CHOSEN = "22222222-2222-4222-8222-222222222222";
const acl = (more = ""): string => `acl { enabled = true, default_policy = "deny", ${more} }`;
const PRIMARY = acl(`tokens { initial_management = "${ROOT}" }`);
const WEB = { ServiceIdentities: [{ ServiceName: "web" }] };

function connect(agent: SimAgent) {
  const send = (method: string, path: string, token: string, body?: object) =>
    agent.call(`${method} ${path}`, body, token);
  return {
    send,
    put: async (path: string, body: object) =>
      JSON.parse((await send("PUT", `/v1/acl/${path}`, ROOT, body)).body) as Readonly<
        Record<"ID" | "AccessorID" | "SecretID", string>
      >,
    register: async (token: string, Name = "web") =>
      (await send("PUT", "/v1/agent/service/register", token, { Name })).status,
  };
}

async function startServers() {
  const cluster = await startWorld("s1 s2 s3", { hcl: PRIMARY });
  const first = await cluster.leader();
  const { clock, network } = cluster;
  await clock.run(5000);
  const other = cluster.servers.find((agent) => agent !== first) ?? first;
  return {
    cluster,
    leader: connect(first),
    follower: connect(other),
    cutFollower: () => network.links.partition([other.host], [first.host]),
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

test("a follower accepts a new token in its own requests and in stale reads", async () => {
  await using servers = await startServers();
  const { leader, follower } = servers;
  for (const creator of [leader, follower]) {
    const create = async (): Promise<string> => (await creator.put("token", WEB)).SecretID;
    expect(await follower.register(await create())).toBe(200);
    for (const path of ["/v1/catalog/nodes?stale", "/v1/acl/token/self?stale"]) {
      expect((await follower.send("GET", path, await create())).status).toBe(200);
    }
  }
});

test("a follower refuses an unknown token, also without a leader", async () => {
  await using servers = await startServers();
  expect(await servers.follower.register(CHOSEN)).toBe(403);
  servers.cutFollower();
  expect(await servers.follower.register(CHOSEN)).toBe(403);
});

test("a follower applies the changes of policies, roles and tokens that it has forwarded", async () => {
  await using servers = await startServers();
  const { put, register } = servers.follower;
  const policy = (Name: string, service = Name) => ({
    Name,
    Rules: `service "${service}" { policy = "write" }`,
  });
  const a = await put("policy", policy("a", "none"));
  await put("policy", policy("b"));
  const role = await put("role", { Name: "r" });
  const links = { Policies: [{ Name: "a" }], Roles: [{ Name: "r" }] };
  const { SecretID, AccessorID } = await put("token", links);
  expect(await register(SecretID, "a")).toBe(403);
  await put(`policy/${a.ID}`, policy("a"));
  expect(await register(SecretID, "a")).toBe(200);
  await put(`role/${role.ID}`, { Name: "r", Policies: [{ Name: "b" }] });
  expect(await register(SecretID, "b")).toBe(200);
  await put(`token/${AccessorID}`, WEB);
  expect(await register(SecretID)).toBe(200);
});

test("a client agent accepts a token that was unknown before its creation", async () => {
  await using servers = await startServers();
  const client = connect(await servers.cluster.startClient(acl()));
  expect(await client.register(CHOSEN)).toBe(403);
  await servers.leader.put("token", { ...WEB, SecretID: CHOSEN });
  expect(await client.register(CHOSEN)).toBe(200);
});

test("a secondary datacenter accepts a new global token, and refuses a deleted one without the primary", async () => {
  await using world = await startWorld("s1", { hcl: PRIMARY });
  const first = await world.leader();
  const start = async (name: "s2" | "c2", hcl: string) => {
    const [agent] = await world.start(name, {
      dc: "dc2",
      hcl: `primary_datacenter = "dc1" ${hcl}`,
    });
    return connect(agent);
  };
  const replicating = acl(`enable_token_replication = true, tokens { replication = "${ROOT}" }`);
  const [server, client] = [await start("s2", replicating), await start("c2", acl())];
  await world.clock.run(40_000);
  const primary = connect(first);
  for (const [i, agent] of [server, client, server, client].entries()) {
    // The loop for policies pauses after this write, so that the token is replicated first.
    await primary.put("policy", { Name: `other${i}` });
    await world.clock.run(100);
    await primary.put("policy", { Name: `p${i}`, Rules: 'service "web" { policy = "write" }' });
    const { SecretID } = await primary.put("token", { Policies: [{ Name: `p${i}` }] });
    expect(await agent.register(SecretID)).toBe(200);
    await world.clock.run(i * 1000);
  }
  const { SecretID, AccessorID } = await primary.put("token", WEB);
  expect(await client.register(SecretID)).toBe(200);
  await primary.send("DELETE", `/v1/acl/token/${AccessorID}`, ROOT);
  await world.clock.run(2000);
  world.network.links.partition([first.host], [world.agent("s2").host]);
  await world.clock.run(30_000);
  expect([await server.register(SecretID), await client.register(SecretID)]).toEqual([403, 403]);
});

test("a client agent confirms a token with one call, until its policy changes", async () => {
  await using servers = await startServers();
  const { cluster, leader } = servers;
  const policy = await leader.put("policy", {
    Name: "p",
    Rules: 'agent_prefix "" { policy = "read" }',
  });
  const role = await leader.put("role", { Name: "r", Policies: [{ ID: policy.ID }] });
  const { SecretID } = await leader.put("token", { Roles: [{ ID: role.ID }] });
  const client = connect(await cluster.startClient(acl()));
  using call = vi.spyOn(RpcPool.prototype, "call");
  const readAfterTtl = async () => {
    await cluster.clock.run(30_000);
    call.mockClear();
    const { status } = await client.send("GET", "/v1/agent/self", SecretID);
    const calls = call.mock.calls.filter(([, , args]) => JSON.stringify(args).includes(SecretID));
    return { status, callCount: calls.length };
  };

  expect(await readAfterTtl()).toEqual({ status: 200, callCount: 3 });
  expect(await readAfterTtl()).toEqual({ status: 200, callCount: 1 });
  await leader.put(`policy/${policy.ID}`, { Name: "p", Rules: 'operator = "read"' });
  expect(await readAfterTtl()).toEqual({ status: 403, callCount: 3 });
});
