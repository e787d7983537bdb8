import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import type { Aggregate, Labels, MetricsInterval } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { fakeAgent, headerOf, META, startTestServer, TEST_CONFIG } from "../testkit.ts";

const aggregate = (name: string, labels: Labels): Aggregate => ({
  name,
  labels,
  count: 1,
  sum: 1,
  sumOfSquares: 1,
  min: 1,
  max: 1,
});
const METRICS: MetricsInterval = {
  beginMs: 1_767_366_250_000,
  gauges: [{ name: "consul.raft.applied_index", value: 7 }],
  counters: [
    { ...aggregate("consul.client.rpc", []), count: 4, sum: 4, sumOfSquares: 4 },
    aggregate("consul.catalog.service.query", [["service", 'w"b']]),
    aggregate("consul.catalog.service.query", [
      ["service", "db"],
      ["tag", "a"],
      ["tag", "b"],
    ]),
  ],
  samples: [
    {
      ...aggregate("consul.kvs.apply", [["op", "set"]]),
      count: 2,
      sum: 6,
      sumOfSquares: 20,
      min: 2,
      max: 4,
      values: [4, 2],
    },
    { ...aggregate("consul.txn.apply", []), count: 3, sum: 3, sumOfSquares: 3, values: [] },
  ],
};
const agent = () => fakeAgent({ metrics: () => METRICS, totalMetrics: () => METRICS });
const telemetry = { ...TEST_CONFIG.telemetry, prometheusRetentionMs: 60_000 };

test("streams the metrics of each interval until the client disconnects", async () => {
  const platform = simPlatform({ seed: 1 });
  await using server = await startTestServer({ platform, agent: agent() });
  const request = "GET /v1/agent/metrics/stream HTTP/1.1\r\nHost: t\r\n\r\n";
  const received = server.exchange(request, (text) => text.split('"Timestamp"').length === 3);
  await platform.clock.run(20_500);
  expect(await received).toContain('{\n    "Timestamp": "2026-01-02 15:04:10 +0000 UTC",');
  // The sweep of idle connections ends after the last one.
  await platform.clock.run(60_000);
  expect(platform.clock.timerCount).toBe(0);
});

test("returns the metrics of the interval as JSON", async () => {
  await using server = await startTestServer({
    platform: simPlatform({ seed: 1 }),
    agent: agent(),
  });
  const { body } = await server.send({ path: "/v1/agent/metrics" });
  const one = { Rate: 0.4, Sum: 4, Min: 1, Max: 1, Mean: 1, Stddev: 0, Labels: {} };
  const two = { Rate: 0.6, Sum: 6, Min: 2, Max: 4, Mean: 3, Stddev: Math.SQRT2, Labels: {} };
  expect(JSON.parse(body)).toMatchObject({
    Timestamp: "2026-01-02 15:04:10 +0000 UTC",
    Gauges: [{ Name: "consul.raft.applied_index", Value: 7, Labels: {} }],
    Points: [],
    Counters: [
      { Name: "consul.client.rpc", Count: 4, ...one },
      { Name: "consul.catalog.service.query", Labels: { service: 'w"b' } },
      { Name: "consul.catalog.service.query", Labels: { service: "db", tag: "b" } },
    ],
    Samples: [{ Name: "consul.kvs.apply", Count: 2, ...two, Labels: { op: "set" } }, {}],
  });
});

test.each([
  ["/v1/agent/metrics?format=prometheus", {}],
  ["/v1/agent/metrics", { Accept: "application/openmetrics-text; version=0.0.1" }],
  ["/v1/agent/metrics", { Accept: "text/plain;version=0.4.0;q=1" }],
])("returns the metrics in the Prometheus format: %s %j", async (path, headers) => {
  await using server = await startTestServer({
    platform: simPlatform({ seed: 1 }),
    agent: agent(),
    config: { telemetry },
  });
  const response = await server.send({ path, headers });
  expect(headerOf(response, "content-type")).toBe("text/plain; version=0.0.4; charset=utf-8");
  expect(response.body).toBe(`# HELP consul_catalog_service_query consul_catalog_service_query
# TYPE consul_catalog_service_query counter
consul_catalog_service_query{service="w\\"b"} 1
consul_catalog_service_query{service="db",tag="b"} 1
# HELP consul_client_rpc consul_client_rpc
# TYPE consul_client_rpc counter
consul_client_rpc 4
# HELP consul_kvs_apply consul_kvs_apply
# TYPE consul_kvs_apply summary
consul_kvs_apply{op="set",quantile="0.5"} 4
consul_kvs_apply{op="set",quantile="0.9"} 4
consul_kvs_apply{op="set",quantile="0.99"} 4
consul_kvs_apply_sum{op="set"} 6
consul_kvs_apply_count{op="set"} 2
# HELP consul_raft_applied_index consul_raft_applied_index
# TYPE consul_raft_applied_index gauge
consul_raft_applied_index 7
# HELP consul_txn_apply consul_txn_apply
# TYPE consul_txn_apply summary
consul_txn_apply{quantile="0.5"} NaN
consul_txn_apply{quantile="0.9"} NaN
consul_txn_apply{quantile="0.99"} NaN
consul_txn_apply_sum 3
consul_txn_apply_count 3
# HELP process_cpu_seconds_total Processor time, in seconds.
# TYPE process_cpu_seconds_total counter
process_cpu_seconds_total 0
# HELP process_resident_memory_bytes Resident memory, in bytes.
# TYPE process_resident_memory_bytes gauge
process_resident_memory_bytes 33554432
# HELP process_start_time_seconds Start time since 1970, in seconds.
# TYPE process_start_time_seconds gauge
process_start_time_seconds 0
# HELP process_open_fds Open file descriptors.
# TYPE process_open_fds gauge
process_open_fds 32
# HELP process_max_fds Limit of open file descriptors.
# TYPE process_max_fds gauge
process_max_fds 1048576
# HELP process_virtual_memory_bytes Virtual memory, in bytes.
# TYPE process_virtual_memory_bytes gauge
process_virtual_memory_bytes 1073741824
`);
});

test("counts catalog requests and their results", async () => {
  const counts: unknown[] = [];
  await using server = await startTestServer({
    platform: simPlatform({ seed: 1 }),
    handlers: { "Catalog.ListNodes": () => ({ value: { Nodes: [] }, meta: META }) },
    meter: { sample: () => {}, count: (...of) => void counts.push(of) },
  });
  await server.send({ path: "/v1/catalog/nodes" });
  await server.send({ path: "/v1/catalog/services" });
  const node = [["node", "node-a"]];
  expect(counts).toEqual([
    ["client.api.catalog_nodes", 1, node],
    ["client.api.success.catalog_nodes", 1, node],
    ["client.api.catalog_services", 1, node],
    ["client.rpc.error.catalog_services", 1, node],
  ]);
});

const NOT_ENABLED = "Prometheus is not enabled since its retention time is not positive";

test("disabled Prometheus metrics have status 200, and a header with the reason", async () => {
  await using server = await startTestServer({ platform: simPlatform({ seed: 1 }) });
  const response = await server.send({ path: "/v1/agent/metrics?format=prometheus" });
  expect(response).toMatchObject({ status: 200, body: "" });
  expect(headerOf(response, "X-Consul-Reason")).toBe(NOT_ENABLED);
});

/** Returns the names of all fields, in order, at all depths. */
function namesOf(value: unknown): unknown {
  if (Array.isArray(value)) return value.slice(0, 1).map(namesOf);
  if (typeof value !== "object" || value === null) return "";
  return Object.entries(value).map(([name, field]) => [name, namesOf(field)]);
}

test("/v1/agent/host has Consul's fields", async () => {
  const file = new URL("testdata/agent-host-1.16.json", import.meta.url);
  await using server = await startTestServer({ platform: simPlatform({ seed: 1 }) });
  const ours = JSON.parse((await server.send({ path: "/v1/agent/host" })).body) as {
    CPU: { flags: string[] }[];
  };
  const cpu = ours.CPU[0];
  if (cpu !== undefined) cpu.flags = ["any"];
  expect(namesOf(ours)).toEqual(namesOf(JSON.parse(readFileSync(file, "utf8"))));
});

test("/v1/agent/host reports the root file system, or why it cannot", async () => {
  const platform = simPlatform({ seed: 1 });
  await using server = await startTestServer({ platform });
  const read = async (): Promise<unknown> =>
    JSON.parse((await server.send({ path: "/v1/agent/host" })).body);
  // As in `df`, the percentage leaves out the space that is reserved for root.
  const space = { total: 11e9, used: 4e9, free: 6e9, usedPercent: 40 };
  const inodes = { inodesTotal: 1000, inodesUsed: 250, inodesFree: 750, inodesUsedPercent: 25 };
  expect(await read()).toMatchObject({ Disk: { ...space, ...inodes }, Errors: null });

  platform.host.rootFileSystem = () => Promise.reject(new Error("permission denied"));
  expect(await read()).toMatchObject({ Disk: null, Errors: ["permission denied"] });
});

test.for<[expected: string, osRelease: string, debianVersion?: string]>([
  ["debian debian 12.11", 'VERSION_ID="12"\nID=debian\n', "12.11\n"],
  ["ubuntu debian 24.04", 'ID_LIKE=debian\nID=ubuntu\nVERSION_ID="24.04"\n', "trixie/sid\n"],
  ["redhat rhel 9.4", 'ID="rhel"\nID_LIKE="fedora"\nVERSION_ID="9.4"\n'],
  ["amazon rhel 2023", "ID='amzn'\nVERSION_ID='2023'\n"],
  ["alpine alpine 3.20.1", "ID=alpine\nVERSION_ID=3.20.1\n"],
  ["nixos  24.05", "ID=nixos\nVERSION_ID=24.05\n"],
  ["  ", ""],
])("/v1/agent/host reports the distribution %j", async ([expected, osRelease, debianVersion]) => {
  const platform = simPlatform({ seed: 1 });
  await platform.disk.makeDirectory("/etc");
  await platform.disk.replace("/etc/os-release", Buffer.from(osRelease));
  if (debianVersion) await platform.disk.replace("/etc/debian_version", Buffer.from(debianVersion));
  await using server = await startTestServer({ platform });

  const { Host } = JSON.parse((await server.send({ path: "/v1/agent/host" })).body) as {
    Host: Record<string, string>;
  };
  expect([Host["platform"], Host["platformFamily"], Host["platformVersion"]].join(" ")).toBe(
    expected,
  );
});
