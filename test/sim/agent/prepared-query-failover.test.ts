/** Failover of prepared queries between datacenters, by their round-trip times. */
import * as dnsPacket from "dns-packet";
import { expect, test } from "vitest";
import { simWorld } from "../../../src/agent/simulation/world.testkit.ts";

/**
 * Datacenters by distance, which is not their alphabetical order. `ms` is the one-way latency from
 * the first one.
 */
const LOCATIONS = [
  { name: "m", host: "10.0.1.1", ms: 0 },
  { name: "z", host: "10.0.2.1", ms: 15 },
  { name: "a", host: "10.0.3.1", ms: 60 },
  { name: "k", host: "10.0.4.1", ms: 100 },
] as const;

test(
  "a prepared query fails over to the nearest datacenter with an instance, over HTTP and DNS",
  { tags: "ci" },
  async () => {
    await using world = simWorld("nearest", { hcl: 'retry_interval_wan = "1s"' });
    const { clock, network } = world;
    for (const one of LOCATIONS) {
      for (const other of LOCATIONS) {
        const latency = { kind: "fixed", ms: Math.abs(one.ms - other.ms) } as const;
        network.links.between(one.host, other.host, { latency });
      }
    }
    for (const { name, host } of LOCATIONS) await world.start(`s-${name}`, { dc: name, host });
    const send = async (at: number, method: string, path: string, body: unknown = "") =>
      (await world.agents[at]!.call(`${method} ${path}`, body)).body;
    await clock.run(600_000);
    expect(JSON.parse(await send(0, "GET", "/v1/catalog/datacenters"))).toEqual([
      "m",
      "z",
      "a",
      "k",
    ]);
    for (const at of LOCATIONS.keys()) {
      await send(at, "PUT", "/v1/agent/service/register", { Name: "web", Port: 80 });
    }
    const Service = { Service: "web", Failover: { NearestN: 2, Datacenters: ["k", "z"] } };
    await send(0, "POST", "/v1/query", JSON.stringify({ Name: "web", Service }));
    const Targets = [{ Datacenter: "unknown" }, { Datacenter: "k" }, { Datacenter: "z" }];
    const targeted = { Name: "db", Service: { Service: "db", Failover: { Targets } } };
    await send(0, "POST", "/v1/query", JSON.stringify(targeted));
    for (const at of [1, 3]) await send(at, "PUT", "/v1/agent/service/register", '{"Name":"db"}');
    expect(JSON.parse(await send(0, "GET", "/v1/query/db/execute"))).toMatchObject({
      Datacenter: "k",
      Failovers: 1,
    });
    const signal = new AbortController().signal;
    const query = dnsPacket.encode({
      type: "query",
      id: 1,
      flags: 0,
      additionals: [],
      questions: [{ type: "A", class: "IN", name: "web.query.consul" }],
    });
    for (const [Failovers, { name, host }] of LOCATIONS.entries()) {
      const remote = { host: LOCATIONS[0].host, port: 8600 };
      const response = network.at(LOCATIONS[0].host).exchangeDatagram(remote, query, { signal });
      expect(dnsPacket.decode(Buffer.from(await clock.until(response))).answers).toMatchObject([
        { data: host },
      ]);
      expect(JSON.parse(await send(0, "GET", "/v1/query/web/execute"))).toMatchObject({
        Datacenter: name,
        Failovers,
      });
      await send(Failovers, "PUT", "/v1/agent/service/deregister/web");
    }
  },
);
