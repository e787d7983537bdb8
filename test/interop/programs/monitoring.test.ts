/**
 * Tests the Grafana dashboard and the alert rules of packaging/monitoring with Prometheus and a
 * cluster.
 *
 * @module-tag prometheus
 * @module-tag promtool
 * @module-tag nightly
 */
import { Resolver } from "node:dns/promises";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import { parse } from "yaml";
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
const FILES = fileURLToPath(new URL("../../../packaging/monitoring/", import.meta.url));

interface Dashboard {
  readonly panels: { readonly title: string; readonly targets: { readonly expr: string }[] }[];
}
interface RuleFile {
  readonly groups: { readonly rules: { readonly alert?: string; readonly expr: string }[] }[];
}
const dashboard = JSON.parse(readFileSync(`${FILES}grafana-dashboard.json`, "utf8")) as Dashboard;
const queries = dashboard.panels.flatMap(({ title, targets }) =>
  targets.map(({ expr }) => [title, expr.replaceAll("$__rate_interval", "30s")] as const),
);
/**
 * The alert expressions without their comparison: the cluster is healthy, but the compared value
 * must exist.
 */
const alerts = (parse(readFileSync(`${FILES}prometheus-alerts.yml`, "utf8")) as RuleFile).groups
  .flatMap(({ rules }) => rules)
  .flatMap(({ alert, expr }) => (alert ? [[alert, expr.replace(/ [<>] \S+$/m, "")] as const] : []));

const SETTINGS = `
connect { enabled = true }
performance { raft_multiplier = 3 }
telemetry { prometheus_retention_time = "1h", disable_hostname = true, service_health = true }`;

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
  cluster = new Cluster("s1 s2 s3", { flags: [`-hcl=${SETTINGS}`, `-hcl=${paths}`] });
  const targets = cluster.servers.map(({ address }) => `"${address}:8500"`).join();
  const config = join(directory, "prometheus.yml");
  writeFileSync(
    config,
    `global: { scrape_interval: 1s, evaluation_interval: 1s }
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
  // One further rule records the health of the services.
  expect(stdout).toContain(`SUCCESS: ${alerts.length + 1} rules found`);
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

test("a certificate raises its alert 90 days ahead, unless it lasts less than a year", async () => {
  const file = join(createDirectory(), "alerts.test.json");
  const days = { early: [91, 3650], long: [89, 3650], renewed: [29, 90], short: [13, 30] };
  const input_series = Object.entries(days).flatMap(([instance, pair]) =>
    ["expiry", "lifetime"].map((name, at) => ({
      series: `consul_agent_tls_cert_${name}{instance="${instance}"}`,
      values: `${(pair[at] ?? 0) * 86_400}x2`,
    })),
  );
  const promql_expr_test = [
    {
      expr: 'count by (instance) (ALERTS{alertname="RollcallAgentCertificateExpires"})',
      eval_time: "1m",
      exp_samples: ["long", "short"].map((one) => ({ labels: `{instance="${one}"}`, value: 1 })),
    },
  ];
  const tests = [{ interval: "1m", input_series, promql_expr_test }];
  writeFileSync(file, JSON.stringify({ rule_files: [`${FILES}prometheus-alerts.yml`], tests }));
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

test("a service is down or degraded by its instances, and not by maintenance or after its removal", async () => {
  const file = join(createDirectory(), "services.test.json");
  const services = {
    consul: { passing: "3x20", critical: "0x20" },
    down: { passing: "0x20", critical: "2x20" },
    degraded: { passing: "1x20", critical: "1x20" },
    warned: { passing: "0x20", warning: "1x20" },
    withdrawn: { passing: "0x20", critical: "0x20", maintenance: "2x20" },
    removed: { passing: "0 stale", critical: "1 stale" },
  };
  const input_series = Object.entries(services).flatMap(([service, statuses]) =>
    Object.entries(statuses).map(([status, values]) => ({
      series: `consul_health_instances{service="${service}",status="${status}"}`,
      values,
    })),
  );
  const fired = { down: "Down", degraded: "Degraded", warned: "Degraded" };
  const check = {
    expr: 'count by (alertname, service) (count_over_time(ALERTS{alertstate="firing",service!=""}[10m]))',
    eval_time: "10m",
    exp_samples: Object.entries(fired).map(([service, name]) => ({
      labels: `{alertname="RollcallService${name}",service="${service}"}`,
      value: 1,
    })),
  };
  const tests = [{ interval: "30s", input_series, promql_expr_test: [check] }];
  const rules = { rule_files: [`${FILES}prometheus-alerts.yml`], evaluation_interval: "30s" };
  writeFileSync(file, JSON.stringify({ ...rules, tests }));
  const { code, stdout, stderr } = await run(["promtool", "test", "rules", file]);
  expect(code, stdout + stderr).toBe(0);
});

// This test comes last, because it kills a server.
test(
  "RollcallServiceDown fires across a change of the leader, and ends with the failure",
  { timeout: 120_000 },
  async () => {
    loadState.isStopped = true;
    await load;
    const leaderAddress = await cluster.agent("s1").fetchLeader();
    const leader = cluster.agent(leaderAddress);
    const survivor = cluster.servers.find((server) => server !== leader);
    const register = async (Status: string): Promise<void> => {
      const Check = { Name: "ready", ServiceID: "shop", Status };
      const body = JSON.stringify({
        Node: "a",
        Address: "10.0.0.9",
        Service: { Service: "shop" },
        Check,
      });
      const response = await survivor?.request("/v1/catalog/register", { method: "PUT", body });
      expect(response?.status).toBe(200);
    };
    const waitFor = (expr: string, count: number) =>
      eventually(
        expr,
        () => queryPrometheus(expr),
        ({ length }) => length === count,
        60_000,
      );
    const alert = 'alertname="RollcallServiceDown",service="shop"';

    await register("critical");
    // The value of this series is the time since which the condition has held without a break.
    const since = await waitFor(`ALERTS_FOR_STATE{${alert}}`, 1);
    await leader.kill("SIGKILL");
    await waitFor("absent(consul_health_instances)", 1);
    await waitFor('consul_health_instances{service="shop",status="critical"} == 1', 1);
    await waitFor(`ALERTS{${alert},alertstate="firing"}`, 1);
    expect(await queryPrometheus(`ALERTS_FOR_STATE{${alert}}`)).toEqual(since);

    await register("passing");
    await waitFor(`ALERTS{${alert}}`, 0);
  },
);
