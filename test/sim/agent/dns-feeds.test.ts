/**
 * DNS from feeds, and the age of feeds, in complete agents with ACLs that deny.
 *
 * @module-tag extended
 */
import { expect, onTestFinished, test, vi } from "vitest";
import { query, showMessage } from "../../../src/dns/testkit.ts";
import { headerOf } from "../../../src/http/testkit.ts";
import { RpcPool } from "../../../src/rpc/index.ts";
import { startWorld, namesOf } from "../../../src/agent/simulation/world.testkit.ts";

const ROOT = "11111111-1111-4111-8111-111111111111";
const SecretID = "22222222-2222-4222-8222-222222222222";
const AccessorID = "33333333-3333-4333-8333-333333333333";
const acl = (tokens: string): string =>
  `acl { enabled = true, default_policy = "deny", tokens { agent = "${ROOT}", ${tokens} } }`;
const ADDRESS = "10.9.0.1";

/** Starts servers with the service `db`, and a client agent that has looked it up twice. */
async function startDatacenter(dnsConfig = "", serverCount = 1) {
  const cluster = await startWorld(namesOf("s", serverCount), {
    hcl: acl(`initial_management = "${ROOT}"`),
  });
  await cluster.leader();
  const { clock, network } = cluster;
  const client = await cluster.startClient(
    `${acl(`dns = "${SecretID}"`)} dns_config { ${dnsConfig} }`,
  );
  // Within three minutes, the agent moves to a follower. A leader has no age until it steps down.
  await clock.run(serverCount > 1 ? 185_000 : 3000);

  const send = (method: string, path: string, json?: object) =>
    client.call(`${method} /v1/${path}`, json, ROOT);
  const write = async (...request: Parameters<typeof send>): Promise<void> => {
    expect(await send(...request)).toMatchObject({ status: 200 });
    await clock.run(100);
  };
  const register = (Address: string) =>
    write("PUT", "catalog/register", { Node: "x", Address, Service: { Service: "db" } });
  const dig = async (name = "db.service.consul"): Promise<string> => {
    const { signal } = new AbortController();
    const address = { host: client.host, port: 8600 };
    const sent = client.platform.network.exchangeDatagram(address, query(name, "A"), { signal });
    const { rcode, answer } = showMessage(await clock.until(sent));
    return answer[0]?.split(" ").at(-1) ?? rcode;
  };

  const Rules = 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }';
  await write("PUT", "acl/policy", { Name: "p", Rules });
  await write("PUT", "acl/token", { AccessorID, SecretID, Policies: [{ Name: "p" }] });
  await register(ADDRESS);
  await clock.run(1000);
  expect([await dig(), await dig()]).toEqual([ADDRESS, ADDRESS]);
  await clock.run(100);

  const { mock, mockRestore } = vi.spyOn(RpcPool.prototype, "call");
  onTestFinished(mockRestore);
  const hosts = cluster.servers.map(({ host }) => host);
  return {
    clock,
    send,
    write,
    register,
    dig,
    callCount: () =>
      mock.calls.filter(([, method]) => method.startsWith("Health.S") || method === "Health.Feed")
        .length,
    /** Returns the age of the answer that a watcher gets from its feed. */
    readAge: async () =>
      Number(
        headerOf(await send("GET", "health/service/db?stale&index=1"), "X-Consul-LastContact"),
      ),
    cutClient: () => network.links.partition([client.host], hosts),
    cutServers: () => network.links.partition(hosts, hosts),
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

test("a repeated lookup causes no call to a server, and still counts as a use by DNS", async () => {
  await using dc = await startDatacenter();
  for (let at = 2; at < 20; at += 1) {
    await dc.clock.run(20_000);
    await dc.register(`10.9.0.${at}`);
    expect([await dc.dig(), await dc.dig("tag.db.service.consul")]).toEqual([
      `10.9.0.${at}`,
      "NXDOMAIN",
    ]);
  }
  expect(dc.callCount()).toBe(0);

  await dc.clock.run(10_000);
  expect((await dc.send("GET", "agent/metrics")).body).toContain("health.service.query");
  const { body } = await dc.send("GET", "usage/service/db");
  expect(JSON.parse(body)).toMatchObject({ Uses: [{ Via: "DNS", IsWatching: true }] });
});

test.each(["allow_stale = false", 'max_stale = "2s"'])(
  "each lookup is a call with %s",
  async (hcl) => {
    await using dc = await startDatacenter(hcl);
    expect([await dc.dig(), await dc.dig(), dc.callCount()]).toEqual([ADDRESS, ADDRESS, 2]);
  },
);

test.each([
  ["DELETE", "SERVFAIL"],
  ["PUT", "NXDOMAIN"],
])("a token that has lost its permissions by %s gets %s at once", async (method, rcode) => {
  await using dc = await startDatacenter();
  await dc.write(method, `acl/token/${AccessorID}`, {});
  expect([await dc.dig(), await dc.dig()]).toEqual([rcode, rcode]);
});

test("a service without instances is reported as lost only after a further lookup", async () => {
  await using dc = await startDatacenter();
  const isLost = async () => (await dc.send("GET", "operator/reports")).body.includes('"db"');
  await dc.write("PUT", "catalog/deregister", { Node: "x" });
  await dc.clock.run(2000);
  expect(await isLost()).toBe(false);
  expect([await dc.dig(), await isLost()]).toEqual(["NXDOMAIN", true]);
});

test("a service that fails open does not get NXDOMAIN while no server responds", async () => {
  await using dc = await startDatacenter();
  const Meta = { "fail-open": "true" };
  await dc.write("PUT", "config", { Kind: "service-defaults", Name: "db", Meta });
  const Check = { Name: "c", Status: "critical" };
  await dc.write("PUT", "catalog/register", { Node: "x", Address: ADDRESS, Check });
  expect(await dc.dig()).toBe(ADDRESS);

  using _cut = dc.cutClient();
  expect(await dc.dig()).toBe("SERVFAIL");
});

test.each([
  ["cutClient", 1],
  ["cutServers", 3],
] as const)("a feed reports its age, and DNS honors max_stale, after %s", async (cut, count) => {
  await using dc = await startDatacenter('max_stale = "4s"', count);
  await dc.readAge();
  {
    using _cut = dc[cut]();
    await dc.clock.run(1000);
    expect([await dc.dig(), dc.callCount()]).toEqual([ADDRESS, 1]);
    await dc.clock.run(3500);
    expect(await dc.readAge()).toSatisfy((ageMs: number) => ageMs >= 4500 && ageMs < 5500);
    expect(dc.callCount()).toBe(1);
    expect(await dc.dig()).toBe("SERVFAIL");
  }
  await dc.clock.run(25_000);
  expect(await dc.readAge()).toBeLessThan(1000);
  expect(await dc.dig()).toBe(ADDRESS);
});

test("the feed of an idle server is less than a second old, without a call", async () => {
  await using dc = await startDatacenter();
  for (let at = 0; at < 20; at += 1) {
    const startedAt = dc.clock.now();
    expect(await dc.readAge()).toBeLessThan(1000);
    expect(dc.clock.now() - startedAt).toBeLessThan(100);
    await dc.clock.run(2300);
  }
  expect(dc.callCount()).toBe(1);
});

test("the first bytes after a cut do not prove that a feed is within max_stale", async () => {
  await using dc = await startDatacenter('max_stale = "4s"');
  {
    using _cut = dc.cutClient();
    await dc.clock.run(3000);
  }
  await dc.register("10.9.0.2");
  expect([await dc.dig(), dc.callCount()]).toEqual(["10.9.0.2", 1]);
  await dc.clock.run(500);
  expect([await dc.dig(), dc.callCount()]).toEqual(["10.9.0.2", 1]);
});
