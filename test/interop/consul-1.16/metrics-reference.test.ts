/**
 * Checks that the metrics reference lists every metric that an agent reports, with the right type,
 * and that agents have the key metrics of Consul.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import {
  METRIC_DESCRIPTIONS,
  type MetricDescription,
} from "../../../src/agent/telemetry/metric-descriptions.ts";
import { startAgentAt, startAgentWithFlags } from "../harness/embedded-agent.ts";
import {
  AgentProcess,
  Cluster,
  createDirectory,
  eventually,
  http,
  nextAddress,
} from "../harness/index.ts";

const ADDRESS = nextAddress();
const TELEMETRY = 'telemetry { prometheus_retention_time = "1h" disable_hostname = true }';
const PATHS = ["/v1/health/service/none?tag=a", "/v1/catalog/service/consul", "/v1/kv/none"];
const KINDS = { gauge: "gauge", counter: "counter", sample: "summary" } as const;

/** Returns a pattern for the metric's `# TYPE` line in Prometheus's text format. */
const typeLinePattern = ({ name, kind }: MetricDescription): RegExp =>
  new RegExp(`^(?:consul_)?${name.replaceAll(/[.-]/g, "_").replaceAll("*", ".+")} ${KINDS[kind]}$`);

test("the reference lists every metric that an agent reports", async () => {
  await using _agent = await startAgentAt(ADDRESS, [
    `-hcl=${TELEMETRY}`,
    "-hcl=telemetry { service_health = true }",
  ]);
  await http(ADDRESS, "/v1/kv/a", { method: "PUT", body: "1" });
  await http(ADDRESS, "/v1/event/fire/a", { method: "PUT" });
  for (const path of PATHS) await http(ADDRESS, path);
  const { body } = await http(ADDRESS, "/v1/agent/metrics?format=prometheus");
  // `process_…` are the standard metrics of any process.
  const reported = [...body.matchAll(/^# TYPE (?!process_)(.+)$/gm)].map(([, line = ""]) => line);
  expect(reported.length).toBeGreaterThan(15);
  const documented = METRIC_DESCRIPTIONS.map(typeLinePattern);
  expect(reported.filter((line) => !documented.some((pattern) => pattern.test(line)))).toEqual([]);
});

/**
 * The key metrics of Consul's documentation, without that of licenses, as agents of 1.16.4 report
 * them.
 */
const ofClients = `kvs_apply:summary txn_apply:summary raft_apply:counter raft_commitTime:summary raft_leader_lastContact:summary
  raft_state_candidate:counter raft_state_leader:counter server_isLeader:gauge agent_tls_cert_expiry:gauge runtime_alloc_bytes:gauge
  runtime_sys_bytes:gauge runtime_total_gc_pause_ns:gauge client_rpc:counter client_rpc_exceeded:counter client_rpc_failed:counter
  raft_fsm_lastRestoreDuration:gauge raft_leader_oldestLogAge:gauge raft_rpc_installSnapshot:summary`;
const ofServers = `mesh_active_root_ca_expiry:gauge mesh_active_signing_ca_expiry:gauge autopilot_healthy:gauge
  raft_thread_main_saturation:summary raft_thread_fsm_saturation:summary raft_boltdb_freelistBytes:gauge
  raft_boltdb_logsPerBatch:summary raft_boltdb_storeLogs:summary raft_boltdb_writeCapacity:summary`;
const KEY_METRICS = {
  client: ofClients.split(/\s+/),
  server: `${ofClients} ${ofServers}`.split(/\s+/),
};

async function keyMetricsOf(address: string): Promise<readonly string[]> {
  const { body } = await http(address, "/v1/agent/metrics?format=prometheus");
  return KEY_METRICS.server.filter((metric) =>
    body.includes(`# TYPE consul_${metric.replace(":", " ")}\n`),
  );
}

test.each(["client", "server"] as const)(
  "a %s has the key metrics at its start, without a cluster",
  async (kind) => {
    const flags = [
      `-bind=${ADDRESS}`,
      `-client=${ADDRESS}`,
      `-data-dir=${createDirectory()}`,
      `-hcl=${TELEMETRY}`,
    ];
    await using _agent = await startAgentWithFlags([
      ...flags,
      ...(kind === "server" ? ["-server"] : []),
    ]);
    expect(await keyMetricsOf(ADDRESS)).toEqual(KEY_METRICS[kind]);
    const { body } = await http(ADDRESS, "/v1/agent/metrics?format=prometheus");
    expect(body.match(/^consul_autopilot_healthy .*/gm)).toEqual(
      kind === "server" ? ["consul_autopilot_healthy 0"] : null,
    );
  },
);

test("Consul 1.16 has the same key metrics", { tags: ["consul-1_16"] }, async () => {
  const flags = [`-hcl=${TELEMETRY}`];
  await using cluster = new Cluster({ servers: ["consul-1.16"], flags });
  await using client = new AgentProcess("client", { implementation: "consul-1.16", flags });
  const read = async () => ({
    client: await keyMetricsOf(client.address),
    server: await keyMetricsOf(cluster.agent("s1").address),
  });
  await eventually(
    "Consul has measured all",
    read,
    (found) => JSON.stringify(found) === JSON.stringify(KEY_METRICS),
  );
});
