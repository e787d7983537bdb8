/**
 * A datacenter of three server and five client processes with default ports. All agents must return
 * a service that is registered with one of them, until its agent fails.
 *
 * @module-tag dig
 * @module-tag extended
 */
import { beforeAll, expect, test } from "vitest";
import { eventually, type AgentProcess, type Cluster } from "../harness/index.ts";
import { dig } from "./dig.ts";
import { put, startStableCluster, waitUntilHealthy } from "./stable-cluster.ts";

let cluster: Cluster;
/** The client that most services are registered with. */
let owner: AgentProcess;
let peer: AgentProcess;

beforeAll(async () => {
  cluster = await startStableCluster("s1 s2 s3 c1 c2 c3 c4 c5");
  owner = cluster.agent("c1");
  peer = cluster.agent("c2");
});

interface Instance {
  readonly Node: { readonly Node: string; readonly Address: string };
}

/**
 * Waits until each agent returns exactly this address for `web`, over HTTP and DNS.
 *
 * @param expected "" for none
 */
async function waitForWeb(expected: string, agents = cluster.agents): Promise<void> {
  for (const agent of agents) {
    const readByHttp = async (): Promise<string> => {
      const response = await agent.request("/v1/health/service/web?passing");
      return (response.json() as Instance[]).map(({ Node }) => Node.Address).join();
    };
    await expect.poll(readByHttp, { message: agent.name }).toBe(expected);
    await expect
      .poll(() => dig(agent, "web.service.consul"), { message: agent.name })
      .toBe(expected);
  }
}

test("all agents return a service after it is registered with one client", async () => {
  const registered = await put(owner, "/v1/agent/service/register", { Name: "web", Port: 80 });
  expect(registered.status).toBe(200);
  await waitForWeb(owner.address);
});

test("no agent returns a service while its check is critical", async () => {
  await put(owner, "/v1/agent/check/register", {
    ID: "own",
    Name: "own",
    ServiceID: "web",
    TTL: "1h",
  });
  for (const [verb, expected] of [
    ["pass", owner.address],
    ["fail", ""],
    ["pass", owner.address],
  ] as const) {
    await put(owner, `/v1/agent/check/${verb}/own`);
    await waitForWeb(expected);
  }
  await put(owner, "/v1/agent/check/deregister/own");
});

test("a blocking query at one client returns after a registration at another", async () => {
  const { headers } = await peer.request("/v1/catalog/service/late");
  const blocked = peer.request(
    `/v1/catalog/service/late?index=${String(headers["x-consul-index"])}&wait=10m`,
  );
  await put(cluster.agent("c3"), "/v1/agent/service/register", { Name: "late" });
  expect((await blocked).body).toContain('"late"');
});

test("a watch at one client reports a registration at another", async () => {
  const abort = new AbortController();
  const response = await fetch(`http://${peer.address}:8500/v1/watch/service/watched`, {
    headers: { Accept: "application/x-ndjson" },
    signal: abort.signal,
  });
  const events: { readonly Event: string; readonly Set: readonly Instance[] }[] = [];
  let unfinished = "";
  for await (const chunk of response.body ?? []) {
    const lines = (unfinished + Buffer.from(chunk).toString("utf8")).split("\n");
    unfinished = lines.pop() ?? "";
    events.push(...lines.map((line) => JSON.parse(line)));
    if (events.length === 1) await put(owner, "/v1/agent/service/register", { Name: "watched" });
    if (events.some((event) => event.Event === "change")) break;
  }
  abort.abort();
  expect(events[0]).toMatchObject({ Event: "state", Set: [] });
  expect(events.at(-1)).toMatchObject({
    Event: "change",
    Set: [{ Node: { Address: owner.address } }],
  });
});

test("all agents return the same events and members", async () => {
  expect((await put(peer, "/v1/event/fire/deploy", "now")).status).toBe(200);
  for (const agent of cluster.agents) {
    const read = async (path: string): Promise<unknown> => (await agent.request(path)).json();
    await expect.poll(() => read("/v1/event/list?name=deploy")).toMatchObject([{ Name: "deploy" }]);
    expect(await read("/v1/agent/members")).toHaveLength(cluster.agents.length);
  }
});

test("a killed agent's services are removed and its lock is released after the lock delay; a restart restores the services", async () => {
  const createSession = async (agent: AgentProcess, session: object): Promise<string> =>
    ((await put(agent, "/v1/session/create", session)).json() as { readonly ID: string }).ID;
  const first = await createSession(owner, { LockDelay: "1s" });
  expect((await put(owner, `/v1/kv/lock?acquire=${first}`, "mine")).body.trim()).toBe("true");
  await owner.kill("SIGKILL");
  await waitForWeb(
    "",
    cluster.agents.filter((agent) => agent !== owner),
  );
  const second = await createSession(peer, {});
  await eventually(
    "another session acquires the lock",
    () => put(peer, `/v1/kv/lock?acquire=${second}`, "other"),
    ({ body }) => body.trim() === "true",
  );
  owner.start();
  await waitForWeb(owner.address);
});

test("clients switch to another server when theirs is killed, and no write is lost", async () => {
  const { servers, clients } = cluster;
  for (const server of servers) {
    await server.kill("SIGKILL");
    for (const client of clients) {
      await eventually(
        `${client.name} writes`,
        () => put(client, `/v1/kv/from/${client.name}/${server.name}`, "x"),
        ({ status, body }) => status === 200 && body.trim() === "true",
      );
    }
    server.start();
    await waitUntilHealthy(cluster);
  }
  const keys = (await cluster.agent("c4").request("/v1/kv/from?keys")).json();
  expect(keys).toHaveLength(clients.length * servers.length);
});

test("a client that leaves is removed from the catalog", async () => {
  await put(cluster.agent("c4"), "/v1/agent/leave");
  await eventually(
    "the catalog no longer contains it",
    () => peer.request("/v1/catalog/nodes"),
    ({ status, body }) => status === 200 && !body.includes('"c4"'),
  );
});
