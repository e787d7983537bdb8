/**
 * Tests the Grafana dashboard and the alert rules of packaging/monitoring with Prometheus and a
 * cluster.
 *
 * @module-tag consul-1_8
 * @module-tag prometheus
 * @module-tag promtool
 */
import { Resolver } from "node:dns/promises";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  Certificates,
  Cluster,
  createDirectory,
  eventually,
  nextAddress,
  Program,
  run,
} from "../harness/index.ts";

const PROMETHEUS = `${nextAddress()}:9090`;
const FILES = fileURLToPath(new URL("../../packaging/monitoring/", import.meta.url));

interface Dashboard {
  readonly panels: { readonly title: string; readonly targets: { readonly expr: string }[] }[];
}
const dashboard = JSON.parse(readFileSync(`${FILES}grafana-dashboard.json`, "utf8")) as Dashboard;
const queries = dashboard.panels.flatMap(({ title, targets }) =>
  targets.map(({ expr }) => [title, expr.replaceAll("$__rate_interval", "30s")] as const),
);
/**
 * The alert expressions without their comparison: the cluster is healthy, but the compared value
 * must exist.
 */
const alerts = [
  ...readFileSync(`${FILES}prometheus-alerts.yml`, "utf8").matchAll(
    /alert: (\S+)\n\s+expr: (.*) [<>] \S+\n/g,
  ),
].map(([, name = "", expr = ""]) => [name, expr] as const);

const SETTINGS = `
connect { enabled = true }
performance { raft_multiplier = 3 }
telemetry { prometheus_retention_time = "1h", disable_hostname = true }`;

let certificates: Certificates;
let prometheus: Program | undefined;
let cluster: Cluster;
let load: Promise<void> | undefined;
const loadState = { isStopped: false };

/**
 * Sends writes, refused writes, reads and DNS queries until the tests end, so that every metric has
 * a value.
 */
async function generateLoad(): Promise<void> {
  for (let i = 0; !loadState.isStopped; i += 1) {
    for (const server of cluster.servers) {
      await server.request("/v1/kv/a", { method: "PUT", body: String(i) });
      await server.request(`/v1/kv/${"a".repeat(9000)}`, { method: "PUT" });
      await server.request("/v1/health/service/consul");
      const dns = new Resolver();
      dns.setServers([`${server.address}:8600`]);
      // The name exists only after the leader has registered the servers.
      await dns.resolve4("consul.service.consul").catch(() => {});
    }
    await sleep(250);
  }
}

beforeAll(async () => {
  const directory = createDirectory();
  certificates = new Certificates();
  await certificates.createCa();
  await certificates.create("server");
  const paths = `backup { path = "${directory}" } ${certificates.ca} ${certificates.files("server")}`;
  cluster = new Cluster({ servers: 3, flags: [`-hcl=${SETTINGS}`, `-hcl=${paths}`] });
  const targets = cluster.servers.map(({ address }) => `"${address}:8500"`).join();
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
  await cluster.waitForLeader();
  load = generateLoad();
});

afterAll(async () => {
  loadState.isStopped = true;
  await load;
  await prometheus?.kill("SIGKILL");
  certificates[Symbol.dispose]();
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

test("each condition of a server raises its alert, and a short one raises none", async () => {
  const file = join(createDirectory(), "alerts.test.json");
  const tests = ["Damaged", "Stalled", "Behind"].map((name) => ({
    interval: "30s",
    input_series: Object.entries({ lasting: "1x20", short: "0 1 0x18" }).map(([at, values]) => ({
      series: `consul_server_condition{condition="${name.toLowerCase()}",instance="${at}"}`,
      values,
    })),
    promql_expr_test: [
      {
        expr: 'count by (alertname, instance) (count_over_time(ALERTS{alertstate="firing",instance!=""}[10m]))',
        eval_time: "10m",
        exp_samples: [
          { labels: `{alertname="RollcallServer${name}",instance="lasting"}`, value: 1 },
        ],
      },
    ],
  }));
  const rules = { rule_files: [`${FILES}prometheus-alerts.yml`], evaluation_interval: "30s" };
  writeFileSync(file, JSON.stringify({ ...rules, tests }));
  const { code, stdout, stderr } = await run(["promtool", "test", "rules", file]);
  expect(code, stdout + stderr).toBe(0);
});

test("promtool accepts the metrics, except for the names that Consul chose", async () => {
  const { body } = await cluster.agent("s1").request("/v1/agent/metrics?format=prometheus");
  const { stderr } = await run(["promtool", "check", "metrics"], body);
  const problems = stderr.split("\n").filter((line) => line !== "");
  const aboutNames = /camelCase|"_total" suffix|abbreviated units|base unit|reserved suffix/;
  expect(problems.filter((line) => !aboutNames.test(line))).toEqual([]);
});
