/**
 * Three federated datacenters in one encrypted WAN pool: two of Rollcall with three servers each,
 * one of Consul with a single server, and a client in each. Requests with `?dc=` are forwarded in
 * all directions.
 *
 * @module-tag consul-1_16
 * @module-tag dig
 */
import { createServer, type Server } from "node:net";
import { beforeAll, describe, expect, test } from "vitest";
import {
  eventually,
  nextAddress,
  type AgentProcess,
  type Cluster,
  type HttpResponse,
} from "../harness/index.ts";
import { dig } from "./dig.ts";
import { fetchAliveMembers, put, startStableCluster } from "./stable-cluster.ts";

const DATACENTERS = {
  dc1: {
    servers: ["s1-dc1", "s2-dc1", "s3-dc1"],
    implementation: "rollcall",
    serverFlags: ['-hcl=replicate { prefix = "shared/" from = "dc3" }'],
  },
  dc2: {
    servers: ["s1-dc2", "s2-dc2", "s3-dc2"],
    implementation: "rollcall",
    serverFlags: ['-hcl=replicate { prefix = "central/" from = "dc1" }'],
  },
  dc3: { servers: ["s1-dc3"], implementation: "consul-1.16", serverFlags: [] },
} as const;
type DatacenterName = keyof typeof DATACENTERS;

const NAMES = Object.keys(DATACENTERS) as DatacenterName[];
/** The address of the first server of each datacenter. */
const ADDRESSES = { dc1: nextAddress(), dc2: nextAddress(), dc3: nextAddress() };
const KEY = "pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=";

const clusters = {} as Record<DatacenterName, Cluster>;
const serverOf = (name: DatacenterName): AgentProcess => clusters[name].agent(`s1-${name}`);
const clientOf = (name: DatacenterName): AgentProcess => clusters[name].agent(`c-${name}`);
const allAgents = (): readonly AgentProcess[] => NAMES.flatMap((name) => clusters[name].agents);

const send = (
  agent: AgentProcess,
  method: string,
  path: string,
  json?: object,
): Promise<HttpResponse> =>
  agent.request(path, { method, body: json === undefined ? "" : JSON.stringify(json) });

async function startDatacenter(datacenter: DatacenterName): Promise<void> {
  const { servers, implementation, serverFlags } = DATACENTERS[datacenter];
  // Only the first server joins the WAN pool. The others are added through flood join.
  const first = {
    address: ADDRESSES[datacenter],
    joinWan: NAMES.filter((name) => name !== datacenter).map((name) => ADDRESSES[name]),
  };
  clusters[datacenter] = await startStableCluster({
    dc: datacenter,
    servers: servers.map((name, i) => ({ name, implementation, ...(i === 0 && first) })),
    clients: [{ name: `c-${datacenter}`, implementation }],
    // The timeout of keyring operations is 16 gossip intervals.
    flags: [`-encrypt=${KEY}`, '-hcl=gossip_lan { gossip_interval = "500ms" }'],
    serverFlags,
    clientFlags: datacenter === "dc1" ? ["-hcl=translate_wan_addrs = true"] : [],
  });
}

beforeAll(async () => {
  await Promise.all(NAMES.map(startDatacenter));
  const servers = NAMES.flatMap((name) => clusters[name].servers);
  for (const server of servers) {
    await eventually(
      `${server.name} has all servers in its WAN pool`,
      () => fetchAliveMembers(server, "wan"),
      ({ length }) => length === servers.length,
    );
  }
  for (const name of NAMES) {
    const service = { Name: "web", ID: `web-${name}`, Port: 80, Meta: { from: name } };
    await put(serverOf(name), "/v1/agent/service/register", service);
    await put(serverOf(name), "/v1/kv/where", name);
    const query = { Name: "known", Service: { Service: "web" } };
    await send(serverOf(name), "POST", "/v1/query", query);
    // DNS uses stale reads, too.
    for (const server of clusters[name].servers) {
      for (const path of ["kv/where", "catalog/service/web"]) {
        await eventually(
          `${server.name} has ${path}`,
          () => server.request(`/v1/${path}?stale`),
          ({ status, body }) => status === 200 && body.includes("ModifyIndex"),
        );
      }
    }
  }
});

/** Requests, and a text that only the response of the given datacenter contains. */
const READS: readonly (readonly [path: string, uniqueText: (name: DatacenterName) => string])[] = [
  ["/v1/kv/where?raw", (name) => name],
  ["/v1/kv/where?raw&consistent", (name) => name],
  ["/v1/kv/where?raw&stale", (name) => name],
  ["/v1/health/service/web?passing", (name) => `"web-${name}"`],
  ["/v1/health/state/any", (name) => `s1-${name}`],
  ["/v1/catalog/nodes", (name) => `s1-${name}`],
  ["/v1/catalog/service/web", (name) => `"web-${name}"`],
  ["/v1/status/peers", (name) => ADDRESSES[name]],
  ["/v1/operator/raft/configuration", (name) => ADDRESSES[name]],
  ["/v1/query/known/execute", (name) => `"web-${name}"`],
  ["/v1/internal/ui/nodes", (name) => `s1-${name}`],
];

describe("forwards requests for every datacenter", () => {
  test.each(
    NAMES.flatMap((name) =>
      [...DATACENTERS[name].servers, `c-${name}`].map((node) => [node, name] as const),
    ),
  )("%s", async (node, datacenter) => {
    const agent = clusters[datacenter].agent(node);
    for (const name of NAMES) {
      for (const [path, uniqueText] of READS) {
        const { status, body } = await agent.request(
          `${path}${path.includes("?") ? "&" : "?"}dc=${name}`,
        );
        expect([path, name, status]).toEqual([path, name, 200]);
        expect(body).toContain(uniqueText(name));
      }
      const key = `from/${node}`;
      expect((await put(agent, `/v1/kv/${key}?dc=${name}`, "x")).body.trim()).toBe("true");
      expect((await serverOf(name).request(`/v1/kv/${key}?raw`)).body).toBe("x");
      const get = [{ KV: { Verb: "get", Key: key } }];
      expect((await put(agent, `/v1/txn?dc=${name}`, get)).body).toContain(`"Key":"${key}"`);
      const session = await put(agent, `/v1/session/create?dc=${name}`, { Node: `s1-${name}` });
      if (agent.implementation !== "rollcall" && agent.role === "client" && name !== datacenter) {
        expect(session.body).toBe("cross datacenter lock must be created at server agent");
      } else {
        const { ID } = session.json() as { readonly ID: string };
        expect((await serverOf(name).request(`/v1/session/info/${ID}`)).body).toContain(ID);
        expect((await put(agent, `/v1/session/destroy/${ID}?dc=${name}`)).body.trim()).toBe("true");
      }
      expect(await dig(agent, `web.service.${name}.consul`)).toBe(ADDRESSES[name]);
      expect(await dig(agent, `s1-${name}.node.${name}.consul`)).toBe(ADDRESSES[name]);
    }
    // A client returns the error of its server, with a prefix.
    const rejected = await agent.request("/v1/kv/where?dc=nowhere");
    expect(rejected.status).toBe(500);
    expect(rejected.body).toMatch(/^(rpc error making call: )?No path to datacenter$/);
    expect(await dig(agent, "web.service.nowhere.consul")).toBe("");
  });
});

test.each(NAMES)("saves a snapshot of %s through other datacenters", async (name) => {
  for (const agent of [clientOf("dc1"), serverOf("dc2"), serverOf("dc3")]) {
    const { status, headers, body } = await agent.request(`/v1/snapshot?dc=${name}`);
    expect([status, headers["content-type"]]).toEqual([200, "application/x-gzip"]);
    expect(body.length).toBeGreaterThan(1000);
  }
  const { status, body } = await serverOf("dc2").request("/v1/snapshot?dc=nowhere");
  expect([status, body]).toEqual([500, "No path to datacenter"]);
});

test.each(NAMES)("installs and removes gossip keys in all datacenters through %s", async (name) => {
  const added = Buffer.alloc(32, name).toString("base64");
  const fetchKeyCounts = async (): Promise<readonly string[]> => {
    const { body } = await serverOf(name).request("/v1/operator/keyring");
    type Ring = { WAN: boolean; Datacenter: string; Keys: Record<string, number> };
    return (JSON.parse(body) as Ring[])
      .map(({ WAN, Datacenter, Keys }) => {
        return `${WAN ? "WAN" : Datacenter} ${Keys[KEY] ?? 0} ${Keys[added] ?? 0}`;
      })
      .sort();
  };
  const change = async (method: string): Promise<void> => {
    const path = "/v1/operator/keyring?relay-factor=1";
    const { status, body } = await send(serverOf(name), method, path, { Key: added });
    expect(status, body).toBe(200);
  };
  const waitForKeyCounts = (expected: readonly string[]): Promise<unknown> =>
    eventually(
      `the key counts are ${expected.join()}`,
      fetchKeyCounts,
      (counts) => counts.join() === expected.join(),
    );
  await change("POST");
  await waitForKeyCounts(["WAN 7 7", "dc1 4 4", "dc2 4 4", "dc3 2 2"]);
  await change("DELETE");
  await waitForKeyCounts(["WAN 7 0", "dc1 4 0", "dc2 4 0", "dc3 2 0"]);
  // A client passes the request to a server.
  const { status, body } = await clientOf(name).request("/v1/operator/keyring");
  expect([status, body]).toEqual([200, expect.stringContaining(KEY)]);
});

test("translate_wan_addrs: returns the WAN address of a service in another datacenter", async () => {
  const wanAddress = { Address: "198.51.100.3", Port: 9 };
  const service = { Name: "far", Port: 80, TaggedAddresses: { wan: wanAddress } };
  await put(serverOf("dc3"), "/v1/agent/service/register", service);
  const fetchAddress = async (agent: AgentProcess): Promise<unknown> => {
    const { body } = await agent.request("/v1/health/service/far?dc=dc3");
    const [{ Service }] = JSON.parse(body) as [{ Service: { Address: string; Port: number } }];
    return { Address: Service.Address, Port: Service.Port };
  };
  await expect.poll(() => fetchAddress(clientOf("dc1"))).toEqual(wanAddress);
  expect(await fetchAddress(serverOf("dc1"))).toEqual({ Address: "", Port: 80 });
  const listed = await clientOf("dc1").request("/v1/catalog/service/far?dc=dc3");
  expect(JSON.parse(listed.body)).toMatchObject([
    { ServiceAddress: "198.51.100.3", ServicePort: 9 },
  ]);
});

test.each(NAMES)("an event for %s can be fired in another datacenter", async (name) => {
  const from = NAMES.find((other) => other !== name) as DatacenterName;
  const event = `deploy-${name}`;
  expect((await put(serverOf(from), `/v1/event/fire/${event}?dc=${name}`, "now")).status).toBe(200);
  await eventually(
    "the event is listed",
    () => serverOf(name).request(`/v1/event/list?name=${event}`),
    ({ body }) => body.includes(event),
  );
});

test("a blocking query for another datacenter returns after a change there", async () => {
  const client = clientOf("dc1");
  const { headers } = await client.request("/v1/kv/awaited?dc=dc3");
  const index = String(headers["x-consul-index"]);
  const blocked = client.request(`/v1/kv/awaited?dc=dc3&wait=10m&index=${index}`);
  await put(serverOf("dc3"), "/v1/kv/awaited", "here");
  expect((await blocked).body).toContain(Buffer.from("here").toString("base64"));
});

test.each([
  ["dc3", "dc1", "shared"],
  ["dc1", "dc2", "central"],
] as const)("replicates keys of %s to %s, where they are read-only", async (from, to, prefix) => {
  const key = `/v1/kv/${prefix}/color`;
  const waitForCopy = (expected: string): Promise<unknown> =>
    eventually(
      `the copy is ${expected}`,
      () => clientOf(to).request(`${key}?raw`),
      ({ status, body }) => `${status} ${body}`.trim() === expected,
    );
  await put(serverOf(from), key, "red");
  await waitForCopy("200 red");
  await put(serverOf(from), key, "blue");
  await waitForCopy("200 blue");
  for (const agent of clusters[to].agents) {
    const rejected = await put(agent, key, "green");
    expect(rejected.status).toBe(403);
    expect(rejected.body).toContain(`copied from datacenter '${from}'`);
  }
  await send(serverOf(from), "DELETE", key);
  await waitForCopy("404");
  const readStatus = async () => (await clientOf(to).request("/v1/operator/replication")).json();
  await expect
    .poll(readStatus)
    .toMatchObject([{ Prefix: `${prefix}/`, From: from, Written: 3, LastError: "" }]);
});

test.each(NAMES)("a prepared query fails over from %s when instances fail", async (name) => {
  const others = NAMES.filter((other) => other !== name);
  const order = [name, ...others];
  const service = `failover-${name}`;
  const listeners = new Map<DatacenterName, Server>();
  for (const datacenter of order) {
    const listener = createServer((socket) => socket.destroy());
    await new Promise<void>((resolve) => listener.listen(0, ADDRESSES[datacenter], resolve));
    listeners.set(datacenter, listener);
    const { port } = listener.address() as { readonly port: number };
    const Check = { TCP: `${ADDRESSES[datacenter]}:${port}`, Interval: "200ms", Timeout: "1m" };
    await put(serverOf(datacenter), "/v1/agent/service/register", { Name: service, Check });
  }
  const Service = { Service: service, OnlyPassing: true, Failover: { Datacenters: others } };
  const created = await send(serverOf(name), "POST", "/v1/query", { Name: service, Service });
  expect(created.status).toBe(200);
  for (const [Failovers, datacenter] of order.entries()) {
    const client = clientOf(name);
    await eventually(
      `the query returns the instance in ${datacenter}`,
      () => dig(client, `${service}.query.consul`),
      (address) => address === ADDRESSES[datacenter],
    );
    const answer = await client.request(`/v1/query/${service}/execute`);
    expect(answer.json()).toMatchObject({ Datacenter: datacenter, Failovers });
    listeners.get(datacenter)?.close();
  }
  await eventually(
    "the query returns no instance",
    () => dig(serverOf(name), `${service}.query.consul`),
    (address) => address === "",
  );
  for (const datacenter of order) {
    await put(serverOf(datacenter), `/v1/agent/service/deregister/${service}`);
  }
});

test("the other datacenters still work after one fails, and reach it again after a restart", async () => {
  await Promise.all(clusters.dc2.servers.map((server) => server.kill("SIGKILL")));
  for (const name of ["dc1", "dc3"] as const) {
    for (const agent of clusters[name].agents) {
      const rejected = await agent.request("/v1/kv/where?dc=dc2");
      expect(rejected.status).toBe(500);
      expect((await agent.request("/v1/kv/where?raw&dc=dc3")).body).toBe("dc3");
      expect((await agent.request("/v1/kv/where?raw&dc=dc1")).body).toBe("dc1");
    }
  }
  for (const server of clusters.dc2.servers) server.start();
  await clusters.dc2.waitForLeader();
  for (const agent of allAgents()) {
    await eventually(
      `${agent.name} reaches dc2 again`,
      () => agent.request("/v1/kv/where?raw&dc=dc2"),
      ({ body }) => body === "dc2",
    );
  }
});
