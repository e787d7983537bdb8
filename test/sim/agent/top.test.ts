/** `/v1/operator/top` and `/v1/agent/top` in complete agents. */
import { expect, test } from "vitest";
import { requestText } from "../../../src/http/testkit.ts";
import { testMemory } from "../../../src/limits/testkit.ts";
import type { Top } from "../../../src/model/index.ts";
import { noLogger } from "../../../src/platform/index.ts";
import { DEFAULT_QUERY, plaintextRpc, RpcPool } from "../../../src/rpc/index.ts";
import { connectGrpc, soon } from "../../../src/server/grpc/testkit.ts";
import { startTestAgent } from "../../../src/agent/testkit.ts";
import {
  startWorld,
  type SimWorld,
  type SimAgent,
} from "../../../src/agent/simulation/world.testkit.ts";

const ROOT = "11111111-2222-4333-8444-555555555555";
const ACL = `acl { enabled = true default_policy = "deny" tokens { initial_management = "${ROOT}" } }`;
const FAST = "performance { raft_multiplier = 1 } disable_coordinates = true";
const { signal } = new AbortController();

const send = (at: SimAgent, request: string, token = ROOT, body: unknown = "") =>
  at.call(request, body, token);

/** Records for 5 s, and runs `act` meanwhile. */
async function record(at: SimAgent, path: string, act: () => Promise<unknown>, token = ROOT) {
  const { clock } = at.platform;
  const sent = at.send({ path: `/v1/${path}`, headers: { "X-Consul-Token": token } });
  await clock.run(500);
  await act();
  const { status, body } = await clock.until(sent);
  expect(status, body).toBe(200);
  return JSON.parse(body) as Top;
}

const callsOf = ({ Rows }: Top): Record<string, number> =>
  Object.fromEntries((Rows ?? []).map(({ Name, Calls }) => [Name, Calls]));

async function createToken(at: SimAgent, Name: string, Rules: string) {
  await send(at, "PUT /v1/acl/policy", ROOT, { Name, Rules });
  const token = { Description: `for ${Name}`, Policies: [{ Name }] };
  const { body } = await send(at, "PUT /v1/acl/token", ROOT, token);
  return JSON.parse(body) as { readonly AccessorID: string; readonly SecretID: string };
}

/** Returns the connections of an agent at this address. */
const poolAt = (world: SimWorld, host: string, more = {}): RpcPool =>
  new RpcPool({
    ...world,
    memory: testMemory(),
    logger: noLogger,
    datacenter: "dc1",
    dial: plaintextRpc(world.network.at(host)).connect,
    ...more,
  });
const S1 = { name: "s1", address: "10.0.0.1:8300" };

test(
  "among 1,100 quiet clients, a polling loop and a watcher of a large prefix lead",
  { tags: "ci" },
  async () => {
    await using cluster = await startWorld("s1", { hcl: FAST });
    const { clock } = cluster;
    const server = await cluster.leader();
    const [poller, watcher] = [await cluster.startClient(FAST), await cluster.startClient(FAST)];
    await clock.run(20_000);
    await send(server, "PUT /v1/kv/large/a", "", "x".repeat(400_000));
    const { headers } = await send(watcher, "GET /v1/kv/large/?recurse");
    const index = new Map(headers).get("X-Consul-Index");
    const watching = watcher.send({ path: `/v1/kv/large/?recurse&index=${index}` });
    await clock.run(100);
    const quiet = Array.from({ length: 1100 }, (_, at) =>
      poolAt(cluster, `10.1.${at >> 8}.${at % 256}`),
    );

    const top = await record(poller, "operator/top", async () => {
      await send(server, "PUT /v1/kv/large/a", "", "y".repeat(400_000));
      await clock.until(watching);
      for (let count = 0; count < 50; count += 1) await send(poller, "GET /v1/kv/poll");
      const query = { ...DEFAULT_QUERY, Key: "quiet" };
      await clock.until(Promise.all(quiet.map((pool) => pool.call(S1, "KVS.Get", query))));
    });
    await Promise.all(quiet.map((pool) => pool[Symbol.asyncDispose]()));
    expect(top.Rows?.slice(0, 2)).toMatchObject([
      {
        Name: watcher.host,
        Description: "c2",
        Calls: 1,
        Blocking: 1,
        Bytes: expect.closeTo(400_000, -4),
      },
      { Name: poller.host, Description: "c1", Calls: 50, Blocking: 0, Errors: 0 },
    ]);
    expect([top.Rows?.length, top.Total.Calls, top.MaxMissedCalls]).toEqual([50, 1152, 2]);
  },
);

test("counts a forwarded call once, and needs no leader", { tags: "ci" }, async () => {
  await using cluster = await startWorld("s1 s2 s3", { hcl: `${FAST} ${ACL}` });
  const { clock } = cluster;
  const leader = await cluster.leader();
  const [follower = leader, other = leader] = cluster.servers.filter((one) => one !== leader);
  await clock.run(20_000);
  // It pretends to be a server.
  await using pool = poolAt(cluster, "10.0.1.1", { ownAddress: "10.0.0.1" });
  const top = await record(other, "operator/top?by=subject", async () => {
    await send(follower, "PUT /v1/kv/by/http/a");
    const query = { ...DEFAULT_QUERY, Token: ROOT, Key: "by/rpc/a" };
    const target = { name: follower.name, address: `${follower.host}:8300` };
    await clock.until(pool.call(target, "KVS.Versions", query));
  });
  expect(callsOf(top)).toEqual({ "key by/http/": 1, "key by/rpc/": 1 });
  expect(top.BetweenServers.Calls).toBeGreaterThanOrEqual(2);
  expect(top).toMatchObject({ Agents: ["s1", "s2", "s3"], Missing: {}, DurationMs: 5000 });

  for (const agent of [leader, other]) {
    await clock.until(agent.stop());
  }
  await clock.run(10_000);
  const alone = await record(follower, "operator/top", async () => {});
  expect(alone.Agents).toEqual([follower.name]);
  expect(Object.keys(alone.Missing ?? {}).toSorted()).toEqual([leader.name, other.name].toSorted());
});

test.each(["operator", "agent"])("%s/top shows only what its token may read", async (scope) => {
  await using server = await startTestAgent(`${ACL} disable_coordinates = true`);
  const path = `${scope}/top`;
  const reader = await createToken(
    server,
    "reader",
    'operator = "read" agent_prefix "" { policy = "read" } key_prefix "app/" { policy = "read" }',
  );
  const act = async (): Promise<void> => {
    for (const key of ["app/db/password", "vault/a", `app/${"x".repeat(300)}`]) {
      await send(server, `GET /v1/kv/${key}`, reader.SecretID);
    }
    for (const token of ["invented", "another"]) {
      await send(server, "GET /v1/health/service/db", token);
    }
  };
  const subjects = await record(server, `${path}?by=subject`, act, reader.SecretID);
  expect(callsOf(subjects)).toEqual({ "key app/db/": 1, "(hidden)": 4 });
  expect((await record(server, path, act, reader.SecretID)).Rows).toMatchObject([
    { Name: "127.0.0.1", Description: "", Calls: 5, Errors: 3 },
  ]);
  expect(callsOf(await record(server, `${path}?source=10.9.9.9`, act))).toEqual({});
  const tokens = await record(server, `${path}?by=token`, act);
  expect(callsOf(tokens)).toEqual({ [reader.AccessorID]: 3, "(unknown)": 2 });
  expect(tokens.Rows?.[0]?.Description).toBe(scope === "agent" ? "" : "for reader");
  const denied = await send(server, `GET /v1/${path}?by=token`, reader.SecretID);
  expect([denied.status, denied.body]).toEqual([403, expect.stringContaining("'acl:read'")]);
  expect((await send(server, `GET /v1/${path}`, "")).status).toBe(403);
});

test("counts DNS, streams and subscriptions, also those that started earlier", async () => {
  await using server = await startTestAgent("disable_coordinates = true");
  const { platform } = server;
  const { clock, network } = platform;
  const watch = await clock.until(network.connect({ host: "127.0.0.1", port: 8500 }, { signal }));
  watch.resume().write(requestText({ path: "/v1/watch/service/web" }));
  using grpc = await connectGrpc(platform);
  const { responses } = grpc.subscribe("web");
  await soon(platform, () => responses.length).toBe(1);
  await using socket = await network.bindDatagram({ host: "127.0.0.1", port: 5353 }, () => {});
  const question = "\0\x01\0\0\0\x01\0\0\0\0\0\0\x03web\x07service\x06consul\0\0\x01\0\x01";
  let port = 0;
  const act = async (): Promise<void> => {
    socket.send(Buffer.from(question, "latin1"), { host: "127.0.0.1", port: 8600 });
    const Service = { Service: "web", Port: (port += 1) };
    await send(server, "PUT /v1/catalog/register", "", { Node: "n", Address: "10.0.0.9", Service });
  };
  const api = {
    "DNS service": 1,
    "GET /v1/watch/service/:service": 1,
    "PUT /v1/catalog/register": 1,
  };
  expect(callsOf(await record(server, "operator/top?by=method&duration=1s", act))).toEqual({
    ...api,
    Subscribe: 1,
  });
  expect(callsOf(await record(server, "agent/top?by=method&duration=1s", act))).toEqual(api);
  expect((await record(server, "operator/top?by=subject&duration=1s", act)).Rows).toMatchObject([
    { Name: "service web", Calls: 3, Blocking: 2, Errors: 0 },
    { Name: "(none)", Calls: 1 },
  ]);
  watch.destroy();
});

test("passes the rate limits and timeouts, but only twice at a time", async () => {
  const limits = `limits { rpc_rate = 0.001 rpc_max_burst = 1 rpc_client_timeout = "1s"
    request_limits { mode = "enforcing" read_rate = 0 write_rate = 0 } }`;
  await using cluster = await startWorld("s1", { hcl: `${FAST} ${limits}` });
  const { clock } = cluster;
  const client = await cluster.startClient(`${FAST} ${limits}`);
  await clock.run(20_000);
  const start = () => client.send({ path: "/v1/operator/top" });
  const statusesOf = async (count: number): Promise<number[]> => {
    const responses = await clock.until(Promise.all(Array.from({ length: count }, start)));
    return responses.map(({ status }) => status).toSorted((a, b) => a - b);
  };
  expect(await statusesOf(3)).toEqual([200, 200, 429]);

  const address = { host: client.host, port: 8500 };
  const leaving = await clock.until(client.platform.network.connect(address, { signal }));
  leaving.write(requestText({ path: "/v1/operator/top?duration=60s" }));
  await clock.run(500);
  leaving.destroy();
  await clock.run(500);
  expect(await statusesOf(2)).toEqual([200, 200]);
  for (const query of ["by=path", "duration=61s", "duration=0s", "duration=5", "source=c1"]) {
    expect((await send(client, `GET /v1/operator/top?${query}`)).status, query).toBe(400);
  }
});
