/**
 * `/v1/usage` in complete agents.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { requestText } from "../../../src/http/testkit.ts";
import { DAY_MS, type UsageReport } from "../../../src/model/index.ts";
import { connectGrpc, soon } from "../../../src/server/grpc/testkit.ts";
import { startTestAgent } from "../../../src/agent/testkit.ts";
import { startWorld, type SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const ROOT = "11111111-2222-4333-8444-555555555555";
const ACL = `acl { enabled = true default_policy = "deny" tokens { initial_management = "${ROOT}" } }`;
const FAST = "performance { raft_multiplier = 1 } disable_coordinates = true";
const READ_ALL = ["service", "node", "key"]
  .map((kind) => `${kind}_prefix "" { policy = "read" }`)
  .join("\n");
const WEB_QUERY = "\0\x01\0\0\0\x01\0\0\0\0\0\0\x03web\x07service\x06consul\0\0\x01\0\x01";
const { signal } = new AbortController();

const send = (at: SimAgent, request: string, token = ROOT, json?: unknown) =>
  at.call(request, JSON.stringify(json), token);

async function ask(at: SimAgent, path: string, token = ROOT): Promise<UsageReport> {
  const { status, body } = await send(at, `GET /v1/usage/${path}`, token);
  expect(status, body).toBe(200);
  return JSON.parse(body) as UsageReport;
}

const verdictsOf = ({ Verdicts }: UsageReport): Record<string, string> =>
  Object.fromEntries((Verdicts ?? []).map((one) => [one.Description || one.Name, one.Verdict]));
const usesOf = ({ Uses }: UsageReport): string[] =>
  (Uses ?? [])
    .map((use) =>
      `${use.Node} ${use.Via} ${use.Kind} ${use.Name}${use.IsWatching ? " watch" : ""}`.trim(),
    )
    .toSorted();

async function createToken(at: SimAgent, Name: string, Rules: string, more = {}) {
  const policy = await send(at, "PUT /v1/acl/policy", ROOT, { Name, Rules });
  const { body } = await send(at, "PUT /v1/acl/token", ROOT, {
    Description: Name,
    Policies: [{ Name }],
    ...more,
  });
  const token = JSON.parse(body) as { readonly AccessorID: string; readonly SecretID: string };
  return { ...token, policyId: (JSON.parse(policy.body) as { readonly ID: string }).ID };
}

/** Creates records, and sets the clock so that these writes are before the default period. */
async function fill(at: SimAgent, services: readonly string[], keys: readonly string[] = []) {
  for (const Service of services) {
    await send(at, "PUT /v1/catalog/register", ROOT, {
      Node: "x",
      Address: "10.0.8.1",
      Service: { Service },
    });
  }
  for (const key of keys) await send(at, `PUT /v1/kv/${key}`);
  at.platform.clock.jumpWall(31 * DAY_MS);
}

async function lookUpWeb({ platform, host }: SimAgent): Promise<void> {
  await using socket = await platform.network.bindDatagram({ host, port: 5353 }, () => {});
  socket.send(Buffer.from(WEB_QUERY, "latin1"), { host, port: 8600 });
  await platform.clock.run(200);
}

async function openRequest({ platform, host }: SimAgent, path: string) {
  const stream = await platform.clock.until(
    platform.network.connect({ host, port: 8500 }, { signal }),
  );
  stream.resume().write(requestText({ path }));
  await platform.clock.run(500);
  return stream;
}

test("tells from which client agent a token has read which keys, also after its deletion", async () => {
  await using cluster = await startWorld("s1 s2 s3", { hcl: `${FAST} ${ACL}` });
  const server = await cluster.leader();
  const client = await cluster.startClient(`${FAST} ${ACL}`);
  await cluster.clock.run(5000);
  const reader = await createToken(server, "reader", 'key_prefix "app/" { policy = "read" }');
  const idle = await createToken(server, "idle", READ_ALL);
  await fill(server, [], ["app/config/db/port", "app/old/port", "secret/a/b"]);
  for (const key of ["app/config/db/port", "app/missing/port", "secret/a/b"]) {
    await send(client, `GET /v1/kv/${key}`, reader.SecretID);
  }

  const uses = ["c1 API", "c1 API key app/config/"];
  expect(usesOf(await ask(client, `token/${reader.AccessorID}`))).toEqual(uses);
  expect(usesOf(await ask(client, `policy/${reader.policyId}`))).toEqual(uses);
  expect(verdictsOf(await ask(client, `policy/${idle.policyId}`))).toEqual({ idle: "unused" });
  const all = await ask(server, "list");
  expect(all).toMatchObject({ Servers: ["s1", "s2", "s3"], ServerCount: 3, Gaps: [] });
  expect(verdictsOf(all)).toMatchObject({
    reader: "used",
    idle: "unused",
    "app/config/": "used",
    "app/old/": "unused",
    "secret/a/": "unused",
  });
  await send(server, `DELETE /v1/acl/token/${reader.AccessorID}`);
  expect((await ask(server, "key/app/config/db")).Uses).toMatchObject([
    { Node: "c1", AccessorID: reader.AccessorID, TokenDescription: "(deleted)", DaysUsed: 1 },
  ]);

  const other = cluster.servers.find((one) => one !== server) ?? server;
  await cluster.clock.until(Promise.resolve(other.agent[Symbol.asyncDispose]()));
  expect((await ask(server, "key/app/old/")).Verdicts).toMatchObject([
    { Verdict: "unknown", Reason: `Server ${other.name} is not responding.` },
  ]);
});

test("a visit in the web UI is a use of its token, but not of what it reads", async () => {
  await using cluster = await startWorld("s1", { hcl: `${FAST} ${ACL}` });
  const { clock } = cluster;
  const server = await cluster.leader();
  const client = await cluster.startClient(`${FAST} ${ACL}`);
  await clock.run(5000);
  const rules = `${READ_ALL} key_prefix "app/" { policy = "write" }`;
  const person = await createToken(server, "person", rules);
  await fill(server, ["web"], ["app/read/a", "app/written/a"]);

  const headers = { "X-Consul-Token": person.SecretID, "X-Rollcall-Visit": "true" };
  for (const at of [server, client]) {
    for (const [method, path] of [
      ["GET", "/v1/health/service/web"],
      ["GET", "/v1/health/service/web?index=999999&wait=2s"],
      ["GET", "/v1/catalog/service/web"],
      ["GET", "/v1/kv/app/read/a"],
      ["GET", "/v1/kv/app/read/?keys"],
      ["PUT", "/v1/kv/app/written/a"],
    ] as const) {
      await clock.until(at.send({ method, path, headers }));
    }
  }

  expect(verdictsOf(await ask(server, "list"))).toMatchObject({
    person: "used",
    web: "unused",
    "app/read/": "unused",
    "app/written/": "used",
  });
  expect((await ask(server, "service/web")).Uses).toEqual([]);
  expect((await ask(server, "graph")).Edges).toEqual([]);
  // The thief of a token must not be able to hide what the token has read.
  expect(usesOf(await ask(server, `token/${person.AccessorID}`))).toEqual(
    expect.arrayContaining(["c1 API key app/read/", "s1 API key app/read/"]),
  );
});

test("counts the feeds, cached answers and DNS queries of a client agent", async () => {
  await using cluster = await startWorld("s1", { hcl: FAST });
  const { clock } = cluster;
  const server = await cluster.leader();
  const client = await cluster.startClient(FAST);
  await clock.run(5000);
  await fill(server, ["web", "db", "cache"]);
  await lookUpWeb(client);
  await send(client, "GET /v1/catalog/service/cache?cached");
  const watch = await openRequest(client, "/v1/health/service/db?index=999999");
  expect(usesOf(await ask(server, "service/WEB"))).toEqual(["c1 DNS service web"]);
  clock.jumpWall(2 * DAY_MS);
  expect(verdictsOf(await ask(server, "list?since=1d"))).toEqual({
    web: "unused",
    db: "used",
    cache: "used",
  });
  expect((await ask(server, "service/db")).Uses).toMatchObject([{ IsWatching: true, DaysUsed: 2 }]);
  watch.destroy();
});

test("counts the streams, subscriptions and DNS queries of a server until they end", async () => {
  await using server = await startTestAgent("");
  const { clock } = server.platform;
  await fill(server, ["web", "db", "api"]);
  await lookUpWeb(server);
  const watch = await openRequest(server, "/v1/watch/service/db");
  const grpc = await connectGrpc(server.platform);
  const { responses } = grpc.subscribe("api");
  await soon(server.platform, () => responses.length).toBeGreaterThan(0);
  expect(usesOf(await ask(server, "service/web"))).toEqual(["n1 DNS service web"]);
  clock.jumpWall(2 * DAY_MS);
  expect(verdictsOf(await ask(server, "list?since=1d"))).toEqual({
    web: "unused",
    db: "used",
    api: "used",
  });
  watch.destroy();
  await clock.run(1000);
  clock.jumpWall(2 * DAY_MS);
  expect(verdictsOf(await ask(server, "list?since=1d"))).toMatchObject({
    db: "unused",
    api: "used",
  });
});

test.each([
  ["GET /v1/kv/a/b/c", "a/b/"],
  ["GET /v1/kv/a/x", "a/x"],
  ["GET /v1/kv/a/?recurse", "a/b/ a/c/ a/x"],
  ["GET /v1/kv/?keys", "a/b/ a/c/ a/x ab top"],
  ["GET /v1/kv/a?recurse", "a/b/ a/c/ a/x ab"],
  ["GET /v1/kv/?keys&separator=/", ""],
  ["GET /v1/kv/a/b/?keys&separator=/", "a/b/"],
  ["GET /v1/kv/a/b/c?dc=dc2", ""],
  ["PUT /v1/txn", "a/c/ top"],
])("%s uses: %s", async (request, expected) => {
  await using cluster = await startWorld("s1", { hcl: FAST });
  const server = await cluster.leader();
  const client = await cluster.startClient(FAST);
  await cluster.clock.run(3000);
  await fill(server, [], ["a/b/c", "a/b/d", "a/c/d", "a/x", "ab", "top"]);
  const ops = ["a/c/d", "top"].map((Key) => ({ KV: { Verb: "get", Key } }));
  for (const agent of [server, client]) {
    await send(agent, request, "", request.endsWith("txn") ? ops : undefined);
    const verdicts = Object.entries(verdictsOf(await ask(server, "list?kind=key")));
    expect(verdicts.map(([name]) => name).join(" ")).toBe("a/b/ a/c/ a/x ab top");
    expect(verdicts.flatMap(([name, verdict]) => (verdict === "used" ? name : [])).join(" ")).toBe(
      expected,
    );
    cluster.clock.jumpWall(31 * DAY_MS);
  }
});

test("a prepared query uses its service and its stored token", async () => {
  await using server = await startTestAgent(ACL);
  const stored = await createToken(server, "stored", READ_ALL);
  await send(server, "POST /v1/query", ROOT, {
    Name: "q",
    Token: stored.SecretID,
    Service: { Service: "web" },
  });
  await fill(server, ["web"]);
  expect(verdictsOf(await ask(server, "list"))).toMatchObject({ stored: "unused", web: "unknown" });
  await send(server, "GET /v1/query/q/execute", "");
  expect(verdictsOf(await ask(server, "list"))).toMatchObject({ stored: "used", web: "used" });
});

test("draws an edge from a service only if the token or the node tells which", async () => {
  await using server = await startTestAgent(ACL);
  const plain = await createToken(server, "plain", READ_ALL);
  const shop = await createToken(server, "shop", "", {
    ServiceIdentities: [{ ServiceName: "shop" }],
  });
  await fill(server, ["web", "db"]);
  await send(server, "GET /v1/health/service/web", plain.SecretID);
  await send(server, "GET /v1/health/service/db", shop.SecretID);
  const edges = async () =>
    (await ask(server, "graph")).Edges?.map(
      (one) => `${one.FromKind} ${one.From} ${one.To}`,
    ).toSorted();
  expect(await edges()).toEqual(["node n1 web", "service shop db"]);
  const register = (Service: string) =>
    send(server, "PUT /v1/catalog/register", ROOT, {
      Node: "n1",
      SkipNodeUpdate: true,
      Service: { Service },
    });
  await register("cart");
  expect(await edges()).toEqual(["service cart web", "service shop db"]);
  await register("mail");
  expect(await edges()).toEqual(["node n1 web", "service shop db"]);
});

test("says unknown for a period before the record, for a missing name, and for an exported service", async () => {
  await using server = await startTestAgent("");
  await fill(server, ["web", "db"]);
  const exported = {
    Kind: "exported-services",
    Name: "default",
    Services: [{ Name: "db", Consumers: [{ Peer: "p" }] }],
  };
  await send(server, "PUT /v1/config", "", exported);
  const reasonOf = async (path: string) => (await ask(server, path)).Verdicts?.[0]?.Reason;
  expect(await reasonOf("service/web")).toBe("");
  expect(await reasonOf("service/web?since=40d")).toMatch(/^Records only go back to /);
  expect(await reasonOf("service/none")).toMatch(/^It does not exist/);
  expect(await reasonOf("service/db")).toMatch(/^The exported-services entry/);
  for (const path of ["list?since=91d", "list?since=x", "list?kind=node", "service/"]) {
    expect((await send(server, `GET /v1/usage/${path}`)).status, path).toBe(400);
  }
});

test("lists native services of the mesh, and no proxies", async () => {
  await using server = await startTestAgent("");
  const proxy = { Kind: "connect-proxy", Proxy: { DestinationServiceName: "web" } };
  for (const more of [
    { Name: "native", Connect: { Native: true } },
    { Name: "proxy", ...proxy },
  ]) {
    await send(server, "PUT /v1/agent/service/register", "", { Port: 1, ...more });
  }
  await fill(server, ["web"]);
  expect(verdictsOf(await ask(server, "list"))).toEqual({ native: "unused", web: "unused" });
});

test("needs the permission for the record, and hides tokens and nodes", async () => {
  await using server = await startTestAgent(ACL);
  const weak = await createToken(
    server,
    "weak",
    'service "web" { policy = "read" } key "a/b/c" { policy = "read" }',
  );
  await fill(server, ["web", "db"], ["a/b/c"]);
  await send(server, "GET /v1/health/service/web");
  expect((await ask(server, "service/web", weak.SecretID)).Uses).toMatchObject([
    { Node: "(hidden)", AccessorID: "(hidden)", TokenDescription: "" },
  ]);
  expect(verdictsOf(await ask(server, "list", weak.SecretID))).toEqual({ web: "used" });
  for (const path of [
    "service/db",
    "key/a/b/c",
    `token/${weak.AccessorID}`,
    `policy/${weak.policyId}`,
    "list?kind=token",
  ]) {
    expect((await send(server, `GET /v1/usage/${path}`, weak.SecretID)).status, path).toBe(403);
  }
});

test("says unknown for a token that may write a registered service or node, and for its policy", async () => {
  await using server = await startTestAgent(ACL);
  const web = await createToken(server, "web", 'service "web" { policy = "write" }');
  await createToken(server, "node", 'node "x" { policy = "write" }');
  await createToken(server, "gone", 'service "gone" { policy = "write" }');
  const auditor = await createToken(server, "auditor", 'acl = "read"');
  await fill(server, ["web"]);
  expect(verdictsOf(await ask(server, "list?kind=token"))).toMatchObject({
    web: "unknown",
    node: "unknown",
    gone: "unused",
  });
  expect(verdictsOf(await ask(server, `policy/${web.policyId}`))).toEqual({ web: "unknown" });
  // The verdict must not tell the auditor which services exist.
  const hidden = await ask(server, "list?kind=token", auditor.SecretID);
  expect(verdictsOf(hidden)).toMatchObject({ web: "unknown", gone: "unknown" });
});

test("says unknown for a policy if a token was used and then deleted, as after a login", async () => {
  await using server = await startTestAgent(ACL);
  const login = await createToken(server, "login", READ_ALL);
  await fill(server, ["web"]);
  await send(server, "GET /v1/health/service/web", login.SecretID);
  await send(server, `DELETE /v1/acl/token/${login.AccessorID}`);
  expect(verdictsOf(await ask(server, `policy/${login.policyId}`))).toEqual({ login: "unknown" });
  server.platform.clock.jumpWall(31 * DAY_MS);
  expect(verdictsOf(await ask(server, `policy/${login.policyId}`))).toEqual({ login: "unused" });
});

test("says unknown for keys with a lock that is held", async () => {
  await using server = await startTestAgent("");
  const session = await send(server, "PUT /v1/session/create", "", {});
  const { ID } = JSON.parse(session.body) as { readonly ID: string };
  await fill(server, [], [`a/b/c?acquire=${ID}`, `a/xy?acquire=${ID}`, "a/c/d", "a/x"]);
  expect(verdictsOf(await ask(server, "list?kind=key"))).toEqual({
    "a/b/": "unknown",
    "a/c/": "unused",
    "a/x": "unused",
    "a/xy": "unknown",
  });
  expect(verdictsOf(await ask(server, "key/a/"))).toEqual({ "a/": "unknown" });
});

test("counts the token of a gRPC call for peerings, as Consul's client agents make it", async () => {
  await using server = await startTestAgent(ACL);
  const { SecretID, AccessorID } = await createToken(server, "peers", 'peering = "read"');
  await fill(server, []);
  const grpc = await connectGrpc(server.platform);
  const outcome = grpc.callPeering("Peering.List", {}, { "x-consul-token": SecretID });
  await soon(server.platform, () => outcome.end).not.toBe("");
  expect(verdictsOf(await ask(server, `token/${AccessorID}`))).toEqual({ peers: "used" });
});

test("the reports of one token do not keep another token waiting", async () => {
  await using cluster = await startWorld("s1 s2", { hcl: `${FAST} ${ACL}` });
  const server = await cluster.leader();
  await cluster.clock.run(2000);
  cluster.links.everywhere({ latency: { kind: "uniform", minMs: 20, maxMs: 21 } });
  const finished: string[] = [];
  const request = async (token: string) => {
    await server.request("GET /v1/usage/graph", undefined, token);
    finished.push(token);
  };
  const flood = Array.from({ length: 20 }, () => request(""));
  await cluster.clock.run(100);
  await cluster.clock.until(Promise.all([...flood, request(ROOT)]));
  expect(finished.indexOf(ROOT)).toBeLessThan(10);
});

test("usage.enabled = false records nothing, and deletes the file", async () => {
  await using cluster = await startWorld("s1", { hcl: `${FAST} usage { enabled = false }` });
  const first = await cluster.leader();
  await first.platform.disk.replace("/data/usage.jsonl", Buffer.from("old"));
  const server = await cluster.restart(first);
  await cluster.leader();
  await fill(server, ["web"]);
  await send(server, "GET /v1/health/service/web");
  expect((await ask(server, "service/web")).Verdicts).toMatchObject([
    { Verdict: "unknown", Reason: "Server s1 has usage.enabled = false." },
  ]);
  expect(await server.platform.disk.read("/data/usage.jsonl")).toBeUndefined();
});

test("a running server saves its rows every ten minutes, so that a crash loses no older ones", async () => {
  const argv = ["-server", "-bootstrap", "-data-dir=/data", "-bind=127.0.0.1"];
  await using agent = await startTestAgent("", { argv });
  const { clock, disk } = agent.platform;
  const readFile = (): string => Buffer.from(disk.peek("/data/usage.jsonl")).toString();
  await clock.run(20_000);
  await send(agent, "PUT /v1/kv/app/config/color");
  await send(agent, "GET /v1/kv/app/config/color");
  expect(readFile()).not.toContain("app/config");
  await clock.run(600_000);
  expect(readFile()).toContain("app/config");
});

test("merges the uses of many short-lived keys, and still knows what is unused", async () => {
  await using server = await startTestAgent(ACL);
  const job = await createToken(server, "job", 'key_prefix "" { policy = "write" }');
  await fill(server, ["web"], ["app/read/port", "app/old/port"]);
  await send(server, "GET /v1/kv/app/read/port", job.SecretID);
  await server.platform.clock.run(1000);
  // With these long names, the rows exceed their share.
  for (let at = 0; at < 300; at += 1) {
    await send(server, `PUT /v1/kv/jobs/${"x".repeat(900)}${at}`, job.SecretID);
  }
  await send(server, "DELETE /v1/kv/jobs/?recurse");
  await server.platform.clock.run(600_000);

  const names = (await ask(server, `token/${job.AccessorID}`)).Uses?.map(({ Name }) => Name);
  expect(names).toEqual(expect.arrayContaining(["(deleted)", "app/read/"]));
  expect(names?.length).toBeLessThan(280);
  expect(verdictsOf(await ask(server, "list?kind=key"))).toEqual({
    "app/old/": "unused",
    "app/read/": "used",
  });
});
