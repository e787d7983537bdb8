/**
 * Services that fail open, on a client agent in virtual time.
 * test/interop/cluster/fail-open.test.ts has the table of the rule.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { query, showMessage } from "../../../src/dns/testkit.ts";
import { headerOf } from "../../../src/http/testkit.ts";
import { startWorld } from "../../../src/agent/simulation/world.testkit.ts";

const PASSING = "/v1/health/service/web?passing";

async function startDatacenter(hcl = "") {
  const cluster = await startWorld("s1");
  const server = await cluster.leader();
  const { clock, network } = cluster;
  let client = await cluster.startClient(hcl);
  await clock.run(3000);
  const put = async (path: string, body: object): Promise<void> => {
    await server.json(`PUT ${path}`, body);
    await clock.run(100);
  };
  const setStatus = (Status: string) =>
    put("/v1/catalog/register", {
      Node: "x",
      Address: "10.9.0.1",
      Service: { Service: "web" },
      Check: { Name: "ready", ServiceID: "web", Status },
    });
  await setStatus("critical");
  const send = (path: string) => client.send({ path });
  return {
    clock,
    send,
    setStatus,
    get: async (path: string) => JSON.parse((await clock.until(send(path))).body) as never,
    setMeta: (value: string) =>
      put("/v1/config", { Kind: "service-defaults", Name: "web", Meta: { "fail-open": value } }),
    dig: async (): Promise<string> => {
      const sent = client.platform.network.exchangeDatagram(
        { host: client.host, port: 8600 },
        query("web.service.consul", "A"),
        { signal: new AbortController().signal },
      );
      const { rcode, answer } = showMessage(await clock.until(sent));
      return answer[0]?.split(" ").at(-1) ?? rcode;
    },
    warnings: () => client.lines.filter((line) => line.includes("Service is failing open")),
    cut: () => network.links.partition([client.host], [server.host]),
    restart: async () => void (client = await cluster.restart(client)),
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

test.each(["", "dns_config { use_cache = true }"])("one write switches DNS: %s", async (hcl) => {
  await using dc = await startDatacenter(hcl);
  expect(await dc.dig()).toBe("NXDOMAIN");
  await dc.setMeta("true");
  expect(await dc.dig()).toBe("10.9.0.1");
  await dc.setMeta("false");
  expect(await dc.dig()).toBe("NXDOMAIN");
});

test("with use_cache, a service still fails open without servers, also after a restart", async () => {
  await using dc = await startDatacenter(
    'dns_config { use_cache = true } cache { persist = "1h" }',
  );
  await dc.setMeta("true");
  await dc.dig();
  dc.cut();
  await dc.clock.run(120_000);
  expect(await dc.dig()).toBe("10.9.0.1");
  await dc.restart();
  const since = dc.clock.now();
  expect(await dc.dig()).toBe("10.9.0.1");
  expect(dc.clock.now() - since).toBeLessThan(2000);
});

test("with only_passing, a warning counts as a failure", async () => {
  await using dc = await startDatacenter("dns_config { only_passing = true }");
  await dc.setStatus("warning");
  expect(await dc.dig()).toBe("NXDOMAIN");
  await dc.setMeta("true");
  expect(await dc.dig()).toBe("10.9.0.1");
});

test.each(["", "&cached"])("?passing%s is strict without fail-open", async (cached) => {
  await using dc = await startDatacenter();
  expect(await dc.get(`${PASSING}${cached}&fail-open`)).toEqual([]);
  await dc.setMeta("true");
  expect(await dc.get(`${PASSING}${cached}`)).toEqual([]);
  expect(await dc.get(`${PASSING}${cached}&fail-open=false`)).toEqual([]);
  expect(await dc.get(`${PASSING}${cached}&fail-open`)).toMatchObject([
    { Checks: [{ Status: "critical" }] },
  ]);
});

test.each(["", "&cached"])("a blocking query%s notices each switch", async (cached) => {
  await using dc = await startDatacenter();
  const path = `${PASSING}${cached}&fail-open`;
  let index = headerOf(await dc.clock.until(dc.send(path)), "X-Consul-Index");
  const countAfter = async (change: () => Promise<void>, waitMs: number): Promise<number> => {
    let count = -1;
    const before = Number(index);
    void dc.send(`${path}&index=${index}`).then((response) => {
      index = headerOf(response, "X-Consul-Index");
      count = (JSON.parse(response.body) as unknown[]).length;
    });
    await dc.clock.run(waitMs);
    expect(count).toBe(-1);
    await change();
    await dc.clock.run(5000);
    expect(Number(index)).toBeGreaterThan(before);
    return count;
  };
  expect(await countAfter(() => dc.setMeta("true"), 1000)).toBe(1);
  expect(await countAfter(() => dc.setMeta("false"), 1000)).toBe(0);
  expect(await countAfter(() => dc.setStatus("passing"), 1000)).toBe(1);
  expect(await countAfter(() => dc.setStatus("critical"), 60_000)).toBe(0);
});

test("?explain=dns, a counter and one warning a minute show that the rule applies", async () => {
  await using dc = await startDatacenter('telemetry { prometheus_retention_time = "1h" }');
  const explain = () => dc.get("/v1/health/service/web?explain=dns");
  expect(await explain()).toMatchObject({ Instances: [], Excluded: [{ Node: "x" }] });
  await dc.setMeta("true");
  expect(await explain()).toMatchObject({ Instances: [{}], Excluded: [], FailOpen: true });
  expect(dc.warnings()).toEqual([]);
  await dc.dig();
  await dc.get(`${PASSING}&fail-open`);
  expect(dc.warnings()).toEqual([expect.stringMatching(/WARN.* service=web instances=1/)]);
  await dc.clock.run(60_000);
  await dc.dig();
  expect(dc.warnings()).toHaveLength(2);
  await dc.setStatus("passing");
  await dc.dig();
  expect(await explain()).not.toHaveProperty("FailOpen");
  const metrics = await dc.clock.until(dc.send("/v1/agent/metrics?format=prometheus"));
  expect(metrics.body).toContain('\nconsul_discovery_fail_open{service="web"} 3\n');
});
