/**
 * Three federated datacenters in one encrypted WAN pool: two of Rollcall with three servers each, one of Consul with a
 * single server, and a client in each. Requests with `?dc=` are forwarded in all directions.
 */
import { createServer, type Server } from "node:net";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { waitForLeader, ServerFleet, type Implementation } from "../harness/server-fleet.ts";
import { eventually, http, run, type HttpResponse } from "../harness/testkit.ts";

interface DatacenterSpec {
  readonly servers: readonly string[];
  readonly client: string;
  readonly implementation: Implementation;
  /** Additional flags of the servers. */
  readonly flags: readonly string[];
}
const DATACENTERS = {
  dc1: {
    servers: ["127.0.0.181", "127.0.0.182", "127.0.0.183"],
    client: "127.0.0.184",
    implementation: "rollcall",
    flags: ['-hcl=replicate { prefix = "shared/" from = "dc3" }'],
  },
  dc2: {
    servers: ["127.0.0.185", "127.0.0.186", "127.0.0.187"],
    client: "127.0.0.188",
    implementation: "rollcall",
    flags: ['-hcl=replicate { prefix = "central/" from = "dc1" }'],
  },
  dc3: { servers: ["127.0.0.189"], client: "127.0.0.190", implementation: "consul", flags: [] },
} as const satisfies Record<string, DatacenterSpec>;
type DatacenterName = keyof typeof DATACENTERS;

const NAMES = Object.keys(DATACENTERS) as DatacenterName[];
const serverOf = (name: DatacenterName): string => DATACENTERS[name].servers[0];
const AGENTS = NAMES.flatMap((name) => [...DATACENTERS[name].servers, DATACENTERS[name].client]);
const KEY = "pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=";

const fleet = new ServerFleet([`-encrypt=${KEY}`]);
afterAll(() => fleet[Symbol.asyncDispose]());

function startServers(name: DatacenterName): void {
  const { servers, implementation, flags } = DATACENTERS[name];
  for (const [i, address] of servers.entries()) {
    // Only the first server joins the WAN pool. The others are added through flood join.
    const otherDatacenters = i > 0 ? [] : NAMES.filter((other) => other !== name).map(serverOf);
    fleet.start({ name: `s${i + 1}-${name}`, address, implementation }, [
      `-datacenter=${name}`,
      `-bootstrap-expect=${servers.length}`,
      ...servers.filter((other) => other !== address).map((other) => `-retry-join=${other}`),
      "-retry-interval-wan=1s",
      ...otherDatacenters.map((other) => `-retry-join-wan=${other}`),
      ...flags,
    ]);
  }
}

function send(
  agent: string,
  method: string,
  path: string,
  body: unknown = "",
): Promise<HttpResponse> {
  return http(agent, path, {
    method,
    body: typeof body === "string" ? body : JSON.stringify(body),
  });
}
const put = (agent: string, path: string, body?: unknown): Promise<HttpResponse> =>
  send(agent, "PUT", path, body);

async function dig(agent: string, name: string): Promise<string> {
  const { stdout } = await run(["dig", "+short", "+tries=1", `@${agent}`, "-p", "8600", name]);
  return stdout.trim();
}

beforeAll(async () => {
  for (const name of NAMES) {
    startServers(name);
    const { client, implementation } = DATACENTERS[name];
    fleet.startClient({ name: `c-${name}`, address: client, implementation }, [
      `-datacenter=${name}`,
      `-encrypt=${KEY}`,
      `-retry-join=${serverOf(name)}`,
      ...(name === "dc1" ? ["-hcl=translate_wan_addrs = true"] : []),
    ]);
  }
  await Promise.all(NAMES.map((name) => waitForLeader(DATACENTERS[name].servers, 120_000)));
  for (const agent of AGENTS) {
    await eventually(
      `${agent} reaches all datacenters`,
      () => Promise.all(NAMES.map((name) => http(agent, `/v1/status/leader?dc=${name}`))),
      (answers) => answers.every(({ status }) => status === 200),
      60_000,
    );
  }
  for (const name of NAMES) {
    const service = { Name: "web", ID: `web-${name}`, Port: 80, Meta: { from: name } };
    await put(serverOf(name), "/v1/agent/service/register", service);
    await put(serverOf(name), "/v1/kv/where", name);
    const query = { Name: "known", Service: { Service: "web" } };
    await send(serverOf(name), "POST", "/v1/query", query);
  }
}, 300_000);

/** Requests, and a text that only the response of the given datacenter contains. */
const READS: readonly (readonly [path: string, uniqueText: (name: DatacenterName) => string])[] = [
  ["/v1/kv/where?raw", (name) => name],
  ["/v1/kv/where?raw&consistent", (name) => name],
  ["/v1/kv/where?raw&stale", (name) => name],
  ["/v1/health/service/web?passing", (name) => `"web-${name}"`],
  ["/v1/health/state/any", (name) => `s1-${name}`],
  ["/v1/catalog/nodes", (name) => `s1-${name}`],
  ["/v1/catalog/service/web", (name) => `"web-${name}"`],
  ["/v1/status/peers", serverOf],
  ["/v1/operator/raft/configuration", serverOf],
  ["/v1/query/known/execute", (name) => `"web-${name}"`],
  ["/v1/internal/ui/nodes", (name) => `s1-${name}`],
];

describe("forwards requests for every datacenter", () => {
  test.each(AGENTS)("%s", async (agent) => {
    for (const name of NAMES) {
      for (const [path, uniqueText] of READS) {
        const { status, body } = await http(
          agent,
          `${path}${path.includes("?") ? "&" : "?"}dc=${name}`,
        );
        expect([path, name, status]).toEqual([path, name, 200]);
        expect(body).toContain(uniqueText(name));
      }
      const key = `from/${agent}`;
      expect((await put(agent, `/v1/kv/${key}?dc=${name}`, "x")).body.trim()).toBe("true");
      expect((await http(serverOf(name), `/v1/kv/${key}?raw`)).body).toBe("x");
      const get = [{ KV: { Verb: "get", Key: key } }];
      expect((await put(agent, `/v1/txn?dc=${name}`, get)).body).toContain(`"Key":"${key}"`);
      const session = await put(agent, `/v1/session/create?dc=${name}`, { Node: `s1-${name}` });
      const { ID } = session.json() as { readonly ID: string };
      expect((await http(serverOf(name), `/v1/session/info/${ID}`)).body).toContain(ID);
      expect((await put(agent, `/v1/session/destroy/${ID}?dc=${name}`)).body.trim()).toBe("true");
      expect(await dig(agent, `web.service.${name}.consul`)).toBe(serverOf(name));
      expect(await dig(agent, `s1-${name}.node.${name}.consul`)).toBe(serverOf(name));
    }
    // A client returns the error of its server, with a prefix.
    const rejected = await http(agent, "/v1/kv/where?dc=nowhere");
    expect(rejected.status).toBe(500);
    expect(rejected.body).toMatch(/^(rpc error making call: )?No path to datacenter$/);
    expect(await dig(agent, "web.service.nowhere.consul")).toBe("");
  });
});

test.each(NAMES)("saves a snapshot of %s through other datacenters", async (name) => {
  for (const agent of [DATACENTERS.dc1.client, serverOf("dc2"), serverOf("dc3")]) {
    const { status, headers, body } = await http(agent, `/v1/snapshot?dc=${name}`);
    expect([status, headers["content-type"]]).toEqual([200, "application/x-gzip"]);
    expect(body.length).toBeGreaterThan(1000);
  }
  const { status, body } = await http(serverOf("dc2"), "/v1/snapshot?dc=nowhere");
  expect([status, body]).toEqual([500, "No path to datacenter"]);
});

test.each(NAMES)("installs and removes gossip keys in all datacenters through %s", async (name) => {
  const added = Buffer.alloc(32, name).toString("base64");
  const fetchKeyCounts = async (): Promise<readonly string[]> => {
    const { body } = await http(serverOf(name), "/v1/operator/keyring");
    type Ring = { WAN: boolean; Datacenter: string; Keys: Record<string, number> };
    return (JSON.parse(body) as Ring[])
      .map(({ WAN, Datacenter, Keys }) => {
        return `${WAN ? "WAN" : Datacenter} ${Keys[KEY] ?? 0} ${Keys[added] ?? 0}`;
      })
      .sort();
  };
  const body = { Key: added };
  // Gossip may miss a member: the response is then "6/7 nodes reported success", and the operator has to retry.
  const change = (method: string): Promise<unknown> =>
    eventually(
      `${method} reaches all members`,
      () => send(serverOf(name), method, "/v1/operator/keyring?relay-factor=1", body),
      ({ status }) => status === 200,
      60_000,
    );
  const waitForKeyCounts = (expected: readonly string[]): Promise<unknown> =>
    eventually(
      `the key counts are ${expected.join()}`,
      fetchKeyCounts,
      (counts) => counts.join() === expected.join(),
      60_000,
    );
  await change("POST");
  await waitForKeyCounts(["WAN 7 7", "dc1 4 4", "dc2 4 4", "dc3 2 2"]);
  await change("DELETE");
  await waitForKeyCounts(["WAN 7 0", "dc1 4 0", "dc2 4 0", "dc3 2 0"]);
  const rejected = await http(DATACENTERS[name].client, "/v1/operator/keyring");
  expect([rejected.status, rejected.body]).toEqual([
    500,
    "keyring operations must run against a server node",
  ]);
});

test("translate_wan_addrs: returns the WAN address of a service in another datacenter", async () => {
  const wanAddress = { Address: "198.51.100.3", Port: 9 };
  const service = { Name: "far", Port: 80, TaggedAddresses: { wan: wanAddress } };
  await put(serverOf("dc3"), "/v1/agent/service/register", service);
  const fetchAddress = async (agent: string): Promise<unknown> => {
    const { body } = await http(agent, "/v1/health/service/far?dc=dc3");
    const [{ Service }] = JSON.parse(body) as [{ Service: { Address: string; Port: number } }];
    return { Address: Service.Address, Port: Service.Port };
  };
  expect(await fetchAddress(DATACENTERS.dc1.client)).toEqual(wanAddress);
  expect(await fetchAddress(serverOf("dc1"))).toEqual({ Address: "", Port: 80 });
  const listed = await http(DATACENTERS.dc1.client, "/v1/catalog/service/far?dc=dc3");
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
    () => http(serverOf(name), `/v1/event/list?name=${event}`),
    ({ body }) => body.includes(event),
  );
});

test("a blocking query for another datacenter returns after a change there", async () => {
  const { client } = DATACENTERS.dc1;
  const { headers } = await http(client, "/v1/kv/awaited?dc=dc3");
  const index = String(headers["x-consul-index"]);
  const blocked = http(client, `/v1/kv/awaited?dc=dc3&wait=20s&index=${index}`);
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
      () => http(DATACENTERS[to].client, `${key}?raw`),
      ({ status, body }) => `${status} ${body}`.trim() === expected,
    );
  await put(serverOf(from), key, "red");
  await waitForCopy("200 red");
  await put(serverOf(from), key, "blue");
  await waitForCopy("200 blue");
  for (const agent of [...DATACENTERS[to].servers, DATACENTERS[to].client]) {
    const rejected = await put(agent, key, "green");
    expect(rejected.status).toBe(403);
    expect(rejected.body).toContain(`copied from datacenter '${from}'`);
  }
  await send(serverOf(from), "DELETE", key);
  await waitForCopy("404");
  expect((await http(DATACENTERS[to].client, "/v1/operator/replication")).json()).toMatchObject([
    { Prefix: `${prefix}/`, From: from, Written: 3, LastError: "" },
  ]);
});

test.each(NAMES)("a prepared query fails over from %s when instances fail", async (name) => {
  const others = NAMES.filter((other) => other !== name);
  const order = [name, ...others];
  const service = `failover-${name}`;
  const listeners = new Map<DatacenterName, Server>();
  for (const datacenter of order) {
    const listener = createServer();
    await new Promise<void>((resolve) => listener.listen(0, serverOf(datacenter), resolve));
    listeners.set(datacenter, listener);
    const { port } = listener.address() as { readonly port: number };
    const Check = { TCP: `${serverOf(datacenter)}:${port}`, Interval: "200ms", Timeout: "1s" };
    await put(serverOf(datacenter), "/v1/agent/service/register", { Name: service, Check });
  }
  const Service = { Service: service, OnlyPassing: true, Failover: { Datacenters: others } };
  const created = await send(serverOf(name), "POST", "/v1/query", { Name: service, Service });
  expect(created.status).toBe(200);
  for (const [Failovers, datacenter] of order.entries()) {
    const { client } = DATACENTERS[name];
    await eventually(
      `the query returns the instance in ${datacenter}`,
      () => dig(client, `${service}.query.consul`),
      (address) => address === serverOf(datacenter),
    );
    const answer = await http(client, `/v1/query/${service}/execute`);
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

/** Consul's timeout for new connections. */
const CONNECT_TIMEOUT_MS = 10_000;

test("the other datacenters still work after one fails, and reach it again after a restart", async () => {
  await Promise.all(DATACENTERS.dc2.servers.map((_, i) => fleet.kill(`s${i + 1}-dc2`, "SIGKILL")));
  for (const name of ["dc1", "dc3"] as const) {
    for (const agent of [...DATACENTERS[name].servers, DATACENTERS[name].client]) {
      const sentAt = performance.now();
      const rejected = await http(agent, "/v1/kv/where?dc=dc2");
      expect(rejected.status).toBe(500);
      expect(performance.now() - sentAt).toBeLessThan(CONNECT_TIMEOUT_MS);
      expect((await http(agent, "/v1/kv/where?raw&dc=dc3")).body).toBe("dc3");
      expect((await http(agent, "/v1/kv/where?raw&dc=dc1")).body).toBe("dc1");
    }
  }
  startServers("dc2");
  await waitForLeader(DATACENTERS.dc2.servers, 120_000);
  for (const agent of AGENTS) {
    await eventually(
      `${agent} reaches dc2 again`,
      () => http(agent, "/v1/kv/where?raw&dc=dc2"),
      ({ body }) => body === "dc2",
      60_000,
    );
  }
}, 300_000);
