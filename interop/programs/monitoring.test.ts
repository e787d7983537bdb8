/** Tests the Grafana dashboard and the alert rules of packaging/monitoring with Prometheus and a cluster. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Certificates } from "../harness/certificates.ts";
import { waitForLeader, ServerFleet } from "../harness/server-fleet.ts";
import { eventually, http, Program, run } from "../harness/testkit.ts";

const ADDRESSES = ["127.0.35.11", "127.0.35.12", "127.0.35.13"] as const;
const PROMETHEUS = "127.0.35.14:9090";
const FILES = fileURLToPath(new URL("../../packaging/monitoring/", import.meta.url));

interface Dashboard {
  readonly panels: { readonly title: string; readonly targets: { readonly expr: string }[] }[];
}
const dashboard = JSON.parse(readFileSync(`${FILES}grafana-dashboard.json`, "utf8")) as Dashboard;
const queries = dashboard.panels.flatMap(({ title, targets }) =>
  targets.map(({ expr }) => [title, expr.replaceAll("$__rate_interval", "30s")] as const),
);
/** The alert expressions without their comparison: the cluster is healthy, but the compared value must exist. */
const alerts = [
  ...readFileSync(`${FILES}prometheus-alerts.yml`, "utf8").matchAll(
    /alert: (\S+)\n\s+expr: (.*) [<>] \S+\n/g,
  ),
].map(([, name = "", expr = ""]) => [name, expr] as const);

const directory = mkdtempSync(join(tmpdir(), "rollcall-monitoring-"));
const telemetry =
  '-hcl=telemetry {\n prometheus_retention_time = "60s"\n disable_hostname = true\n}';
const certificates = new Certificates();
const fleet = new ServerFleet([
  "-bootstrap-expect=3",
  `-hcl=connect { enabled = true } backup { path = "${directory}" } ${certificates.ca} ${certificates.files("server")}`,
  telemetry,
  ...ADDRESSES.map((address) => `-retry-join=${address}`),
]);
let prometheus: Program | undefined;
let load: Promise<void> | undefined;
const loadState = { isStopped: false };

/** Sends writes, refused writes, reads and DNS queries until the tests end, so that every metric has a value. */
async function generateLoad(): Promise<void> {
  for (let i = 0; !loadState.isStopped; i += 1) {
    const address = ADDRESSES[i % ADDRESSES.length] as string;
    await http(address, "/v1/kv/a", { method: "PUT", body: String(i) });
    await http(address, `/v1/kv/${"a".repeat(9000)}`, { method: "PUT" });
    await http(address, "/v1/health/service/consul");
    await run([process.execPath, "-e", DNS_QUERY, `${address}:8600`]);
  }
}
const DNS_QUERY = `const { Resolver } = require("dns").promises;
  const dns = new Resolver(); dns.setServers([process.argv[1]]); dns.resolve4("consul.service.consul")`;

beforeAll(async () => {
  await certificates.createCa();
  await certificates.create("server");
  for (const [i, address] of ADDRESSES.entries()) {
    fleet.start({ name: `s${i + 1}`, address, implementation: "rollcall-1.16" });
  }
  const targets = ADDRESSES.map((address) => `"${address}:8500"`).join();
  const config = join(directory, "prometheus.yml");
  writeFileSync(
    config,
    `global: { scrape_interval: 1s }
rule_files: ["${FILES}prometheus-alerts.yml"]
scrape_configs:
  - job_name: rollcall
    metrics_path: /v1/agent/metrics
    params: { format: [prometheus] }
    static_configs: [{ targets: [${targets}] }]
`,
  );
  prometheus = new Program([
    "prometheus",
    `--config.file=${config}`,
    `--storage.tsdb.path=${join(directory, "data")}`,
    `--web.listen-address=${PROMETHEUS}`,
  ]);
  await waitForLeader(ADDRESSES, 90_000);
  load = generateLoad();
}, 120_000);

afterAll(async () => {
  loadState.isStopped = true;
  await load?.catch(() => {});
  await prometheus?.kill("SIGKILL");
  await fleet[Symbol.asyncDispose]();
  certificates[Symbol.dispose]();
  rmSync(directory, { recursive: true, force: true });
});

/** Runs a PromQL query, and returns the values that are numbers. */
async function queryPrometheus(expr: string): Promise<readonly number[]> {
  const response = await fetch(
    `http://${PROMETHEUS}/api/v1/query?query=${encodeURIComponent(expr)}`,
  );
  const { data, error } = (await response.json()) as {
    readonly data?: { readonly result: { readonly value: readonly [number, string] }[] };
    readonly error?: string;
  };
  if (data === undefined) throw new Error(error);
  return data.result.map(({ value }) => Number(value[1])).filter((value) => !Number.isNaN(value));
}

test.each([...queries, ...alerts])("%s: %s", async (_, expr) => {
  await eventually(
    expr,
    () => queryPrometheus(expr),
    (values) => values.length > 0,
    50_000,
  );
});

test.each([
  [
    "kvs.apply is measured only by the leader",
    "(consul_kvs_apply_count > 0) and consul_server_isLeader == 1",
    1,
  ],
  ["all servers report the health of the cluster", "consul_autopilot_healthy == 1", 3],
  [
    "the leader was a candidate",
    "(consul_raft_state_candidate > 0) and consul_server_isLeader == 1",
    1,
  ],
  ["the log has an age", "consul_raft_leader_oldestLogAge > 0", 1],
  [
    "the event loop is partly busy",
    'consul_raft_thread_main_saturation{quantile="0.5"} > 0 <= 1',
    3,
  ],
  [
    "commands take a part of the time",
    'consul_raft_thread_fsm_saturation{quantile="0.9"} > 0 < 1',
    3,
  ],
  [
    "the collector pauses",
    "consul_runtime_total_gc_pause_ns > 0 and consul_runtime_gc_pause_ns_count > 0",
    3,
  ],
  ["writes to the log are measured", "consul_raft_boltdb_writeCapacity_sum > 0", 3],
  ["requests are measured by path", 'consul_api_http_count{method="PUT",path="v1_kv_"} > 0', 3],
  ["the root is valid for 10 years", "consul_mesh_active_root_ca_expiry / 86400 > 3649 <= 3650", 3],
  [
    "the data is counted",
    'consul_state_nodes{datacenter="dc1"} == 3 and consul_members_servers == 3 and consul_state_kv_entries == 1',
    3,
  ],
])("%s", async (_, expr, count) => {
  await eventually(
    expr,
    () => queryPrometheus(expr),
    ({ length }) => length === count,
    50_000,
  );
});

test("Prometheus accepts all alert rules", async () => {
  expect(alerts.length).toBeGreaterThan(5);
  const { code, stdout, stderr } = await run([
    "promtool",
    "check",
    "rules",
    `${FILES}prometheus-alerts.yml`,
  ]);
  expect(code, stderr).toBe(0);
  expect(stdout).toContain(`SUCCESS: ${alerts.length} rules found`);
});

test("promtool accepts the metrics, except for the names that Consul chose", async () => {
  const { body } = await http(ADDRESSES[0], "/v1/agent/metrics?format=prometheus");
  const { stderr } = await run(["promtool", "check", "metrics"], body);
  const problems = stderr.split("\n").filter((line) => line !== "");
  const aboutNames = /camelCase|"_total" suffix|abbreviated units|base unit|reserved suffix/;
  expect(problems.filter((line) => !aboutNames.test(line))).toEqual([]);
});
