/** Calls between datacenters, over the slow link of docs/internals/servers.md. */
import { expect, test } from "vitest";
import type { WireRequest } from "../../../src/http/testkit.ts";
import type { LinkConditions } from "../../../src/platform/sim/index.ts";
import { simWorld, namesOf } from "../../../src/agent/simulation/world.testkit.ts";

const SLOW = { tags: "extended" } as const;
const LINK = { latency: { kind: "fixed", ms: 100 }, bytesPerS: 100_000 } as const;
const CUT_MS = 12_000;
const [NEAR, CLIENT, THIRD] = ["10.0.0.1", "10.0.1.1", "10.2.0.1"];

/** Starts the datacenter `near` with a server and a client agent, and `far` behind the link. */
async function federate(farCount = 1, link: LinkConditions = LINK) {
  const world = simWorld("slow link", { hcl: 'primary_datacenter = "far"' });
  const { clock, links } = world;
  const far = Array.from({ length: farCount }, (_, i) => `10.1.0.${i + 1}`);
  for (const host of far) {
    links.between(NEAR, host, link);
    links.between(host, NEAR, link);
  }
  await world.start("s c", { dc: "near" });
  await world.start(namesOf("s", farCount), { dc: "far" });
  await clock.run(40_000);

  /** Returns the response, and the virtual time that it took. */
  const send = async (host: string, request: WireRequest) => {
    const startedAt = clock.now();
    const response = await world.agents.find((one) => one.host === host)?.send(request);
    if (response === undefined) throw new Error(`no agent at ${host}`);
    return { ...response, ms: clock.now() - startedAt };
  };
  return {
    ...world,
    far,
    get: (host: string, path: string) => send(host, { path }),
    put: (host: string, path: string, body: unknown, method = "PUT") =>
      send(host, { method, path, body: JSON.stringify(body) }),
  };
}

test.each([1, 3])("calls to a datacenter of %i servers outlast a cut", SLOW, async (count) => {
  await using sites = await federate(count);
  const { clock, links, far, get, put } = sites;
  await clock.until(put(NEAR, "/v1/kv/a?dc=far", 1));
  const calls = [NEAR, CLIENT].flatMap((host) =>
    ["1s", "1m"].map((wait) => get(host, `/v1/kv/a?dc=far&index=1000000&wait=${wait}`)),
  );
  await clock.run(500);
  {
    using _cut = links.partition([NEAR], far);
    for (const host of [NEAR, CLIENT]) {
      calls.push(get(host, "/v1/kv/a?dc=far"), put(host, "/v1/kv/b?dc=far", 2));
      // A list of keys needs a new connection.
      calls.push(get(host, "/v1/kv/a?dc=far&recurse"));
    }
    await clock.run(CUT_MS);
  }
  const responses = await clock.until(Promise.all(calls));
  expect(responses.filter(({ status }) => status !== 200).map(({ body }) => body)).toEqual([]);
});

test.each([1, 3])("watchers of a service on %i servers outlast a cut", SLOW, async (count) => {
  await using sites = await federate(count);
  const { clock, links, far, get, put } = sites;
  const [owner = ""] = far;
  const register = (Service: string, Port: number) =>
    put(owner, "/v1/catalog/register", { Node: "n", Address: owner, Service: { Service, Port } });
  const watch = (service: string, index: number, wait: string) =>
    [NEAR, CLIENT].map((host) =>
      get(host, `/v1/health/service/${service}?dc=far&index=${index}&wait=${wait}`),
    );
  const indexOf = async (service: string): Promise<number> => {
    await clock.until(register(service, 1));
    const { headers } = await clock.until(get(owner, `/v1/health/service/${service}`));
    return Number(new Map(headers).get("X-Consul-Index"));
  };
  const [web, db] = [await indexOf("web"), await indexOf("db")];
  const woken = watch("web", web, "5m");
  const timedOut = ["3s", "13s"].flatMap((wait) => watch("web", web, wait));
  await clock.run(2000);
  {
    using _cut = links.partition([NEAR], far);
    // The subscription to this service begins during the cut.
    woken.push(...watch("db", db, "5m"));
    await clock.until(Promise.all([register("web", 2), register("db", 2)]));
    await clock.run(CUT_MS);
  }
  for (const { status } of await clock.until(Promise.all(timedOut))) expect(status).toBe(200);
  for (const { body, ms } of await clock.until(Promise.all(woken))) {
    expect(JSON.parse(body)).toMatchObject([{ Service: { Port: 2 } }]);
    expect(ms).toBeLessThan(30_000);
  }
});

test("large replies delay neither small calls nor the replication", SLOW, async () => {
  await using sites = await federate();
  const { clock, far, get, put } = sites;
  const [owner = ""] = far;
  const Tags = Array.from({ length: 1000 }, (_, i) => `${i}`.padEnd(250, "x"));
  const Service = { Service: "web", Tags };
  await clock.until(put(owner, "/v1/catalog/register", { Node: "n", Address: owner, Service }));
  // The filters differ, so that the queries share no call. Together, their replies have 5 MB.
  const large = Array.from({ length: 20 }, (_, i) =>
    get(NEAR, `/v1/catalog/service/web?dc=far&filter=ServicePort!=${i + 1}`),
  );
  await clock.run(5000);

  const small = [put(NEAR, "/v1/kv/a?dc=far", 1), get(NEAR, "/v1/status/leader?dc=far")];
  await clock.until(put(owner, "/v1/config", { Kind: "service-defaults", Name: "web" }));
  await clock.run(2000);
  expect((await clock.until(get(NEAR, "/v1/config/service-defaults/web"))).status).toBe(200);
  for (const { ms } of await clock.until(Promise.all(small))) expect(ms).toBeLessThan(2000);
  const responses = await clock.until(Promise.all(large));
  expect(responses.map(({ status }) => status)).toEqual(large.map(() => 200));
});

test.each([
  { bytesPerS: 100_000, smallMaxMs: 3700 },
  { bytesPerS: 2_500_000, smallMaxMs: 400 },
])(
  "large replies fill a link of $bytesPerS bytes per second, and small calls stay fast",
  SLOW,
  async ({ bytesPerS, smallMaxMs }) => {
    await using sites = await federate(1, { ...LINK, bytesPerS });
    const { clock, far, get, put } = sites;
    const [owner = ""] = far;
    const Tags = Array.from({ length: 1000 }, (_, i) => `${i}`.padEnd(250, "x"));
    const Service = { Service: "web", Tags };
    await clock.until(put(owner, "/v1/catalog/register", { Node: "n", Address: owner, Service }));
    const large = Array.from({ length: 40 }, () => get(NEAR, "/v1/catalog/service/web?dc=far"));
    const small = [];
    for (let count = 0; count < 7; count += 1) {
      await clock.run(500);
      small.push(get(NEAR, "/v1/status/leader?dc=far"));
    }

    const slowestOf = async (calls: typeof large): Promise<number> => {
      const responses = await clock.until(Promise.all(calls));
      expect(responses.map(({ status }) => status)).toEqual(calls.map(() => 200));
      return Math.max(...responses.map(({ ms }) => ms));
    };
    const transferMs = (1000 * 10_000_000) / bytesPerS;
    // The replies have 10 MB. The connection and the request need a round trip each.
    expect(await slowestOf(large)).toBeLessThan(400 + 1.05 * transferMs);
    // A small reply waits for the current write and the next one. The first write has 256 KiB.
    expect(await slowestOf(small)).toBeLessThan(smallMaxMs);
  },
);

test("a prepared query fails over from a dead datacenter within 10 s", SLOW, async () => {
  await using sites = await federate();
  const { clock, links, far, get, put } = sites;
  await sites.start("t", { dc: "third" });
  await clock.run(20_000);
  await clock.until(put(THIRD, "/v1/agent/service/register", { Name: "web" }));
  const Service = { Service: "web", Failover: { Datacenters: ["far", "third"] } };
  await clock.until(put(NEAR, "/v1/query", { Name: "web", Service }, "POST"));
  await clock.until(get(NEAR, "/v1/query/web/execute"));

  using _cut = links.partition([NEAR, THIRD], far);
  // The first query has an open connection, and the others need a new one.
  for (let count = 0; count < 3; count += 1) {
    const { body, ms } = await clock.until(get(NEAR, "/v1/query/web/execute"));
    expect(JSON.parse(body)).toMatchObject({ Datacenter: "third" });
    expect(ms).toBeLessThan(10_050);
  }
});

test("a read leaves a dead server of another datacenter within 10 s", SLOW, async () => {
  await using sites = await federate(3);
  const { clock, links, far, get } = sites;
  const durations = [];
  for (const host of far) {
    using _cut = links.partition([NEAR], [host], 8300);
    const { status, ms } = await clock.until(get(NEAR, "/v1/status/leader?dc=far"));
    expect(status).toBe(200);
    durations.push(ms);
  }
  expect(Math.max(...durations)).toBeGreaterThan(5000);
  expect(Math.max(...durations)).toBeLessThan(11_000);
});
