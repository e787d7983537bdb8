/**
 * Runs one workload on two datacenters of Consul 1.16 and of Rollcall, and compares the names,
 * types and labels of their metrics.
 *
 * @module-tag ci
 */
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { eventually, http, startCluster, type Implementation } from "../harness/index.ts";

const token = "5d7c1a52-0c7e-4b0e-9a57-3f1f6f0f4c11";
const headers = { "X-Consul-Token": token };
const SETTINGS = `-hcl=primary_datacenter = "dc1" connect { enabled = true }
  telemetry { prometheus_retention_time = "1h" disable_hostname = true }
  acl { enabled = true default_policy = "deny" enable_token_replication = true
    tokens { initial_management = "${token}" agent = "${token}" replication = "${token}" } }`;
/** Both programs report their gauges every ten seconds. */
const GAUGES_MS = 12_000;

const WRITES: Readonly<Record<string, object>> = {
  "kv/a": {},
  txn: [{ KV: { Verb: "set", Key: "b" } }],
  "acl/policy": { Name: "p" },
  "acl/role": { Name: "r" },
  "acl/token": {},
  config: { Kind: "service-defaults", Name: "web" },
  "connect/intentions/exact?source=a&destination=web": { Action: "allow" },
  "agent/service/register": { Name: "web", Tags: ["a"], Check: { TTL: "1h" } },
  "catalog/register": { Node: "n", Address: "192.0.2.1" },
  "catalog/deregister": { Node: "n" },
  "session/create": { TTL: "1h" },
  "event/fire/e": {},
};
const READS = `kv/a catalog/nodes?dc=dc1 catalog/nodes catalog/services catalog/service/web?tag=a catalog/service/none health/service/web?tag=a
  health/service/none health/connect/web health/state/any catalog/services?cached catalog/services?cached agent/connect/ca/leaf/web`;

/** The metrics that Rollcall does not report, without the prefix `consul_`, by the reason. */
const OMITTED: Readonly<Record<string, RegExp>> = {
  "They describe Go": /^(go_|runtime_(free_count|heap_objects|malloc_count|num_goroutines) )/,
  "They describe BoltDB": /^raft_boltdb_(?!logsPerBatch|storeLogs|writeCapacity)/,
  "Consul 1.14 has deprecated the names with a double prefix": /^consul_/,
  "They describe caches that work differently": /^(cache_|acl_token_cache_|leaf_certs_)/,
  "They describe inner steps of hashicorp/raft":
    /^raft_(net_|barrier|commitNumLogs|fsm_enqueue|leader_dispatchNumLogs|rpc_appendEntries_processLogs|transition_|verify_leader)/,
  "Connections are not counted; `rpc.request` counts calls":
    /^(grpc_(client|server)_|rpc_(accept_conn|raft_handoff) )/,
  "Reads have no timers; `rpc.server.call` measures each method":
    /^(config_entry_(get|list|resolve)|rpc_consistentRead)/,
  "`status` and `index` describe a replication": /^leader_replication_\w+_(apply|fetch) /,
  "Only a federation through mesh gateways has federation states": /federation_state/,
  "`members.servers`, `members.clients` and `serf.member.*` describe the pool":
    /^memberlist_(node_instances|size_|queue_)/,
  "It is unlimited": /^process_virtual_memory_max_bytes /,
};
/**
 * Both programs report these only after a delay or a failure, which the workload does not cause on
 * purpose.
 */
const OCCASIONAL =
  /^(memberlist_(degraded|msg_suspect|msg_dead)|client_rpc_(failed|error)|rpc_request_error|serf_(queue|member_update|coordinate_zero)|raft_rpc_requestVote|fsm_coordinate)/;

/** Adds the label names of each metric that has a measurement, by its name and type. */
function parseMetrics(text: string, into: Map<string, Set<string>>): void {
  for (const family of text.split("# TYPE ").slice(1)) {
    const [head = "", ...lines] = family.split("\n");
    const key = head
      .replace(/^consul_/, "")
      .replaceAll(/[\da-f]{8}(_[\da-f]{4}){3}_[\da-f]{12}/g, "ID");
    for (const line of lines) {
      const [, labels = "", value] = /^\w+(?:\{(.*)\})? (\S+)$/.exec(line) ?? [];
      // Consul lists many metrics before their first measurement, without labels.
      const isEmpty = value === "NaN" || (value === "0" && !/\w="/.test(labels));
      if (value === undefined || isEmpty) continue;
      const names = [...labels.matchAll(/(\w+)="/g)].map(([, name = ""]) => name);
      const all = [...(into.get(key) ?? []), ...names];
      into.set(key, new Set(all.filter((name) => name !== "quantile")));
    }
  }
}

async function collectMetrics(implementation: Implementation) {
  const common = { flags: [SETTINGS], token, bootstrap: "first" } as const;
  await using dc1 = await startCluster({ ...common, servers: [implementation] });
  await using dc2 = await startCluster({
    ...common,
    servers: [implementation, implementation],
    clients: [implementation],
    dc: "dc2",
    joinWan: dc1,
  });
  const send = (name: string, path: string, body?: object) =>
    http(dc2.agent(name).address, `/v1/${path}`, {
      headers,
      ...(body && { method: "PUT", body: JSON.stringify(body) }),
    });
  const isOk = ({ status }: { status: number }): boolean => status === 200;
  for (const [path, body] of Object.entries(WRITES)) {
    await eventually(`${path} is written`, () => send("dc2-c1", path, body), isOk);
  }
  for (const path of READS.split(/\s+/)) {
    await eventually(`${path} is read`, () => send("dc2-c1", path), isOk);
  }
  const metrics = new Map<string, Set<string>>();
  const scrape = async (): Promise<void> => {
    for (const { address } of [...dc1.agents, ...dc2.agents]) {
      const { body } = await http(address, "/v1/agent/metrics?format=prometheus", { headers });
      parseMetrics(body, metrics);
    }
  };
  // Rollcall starts some measurements with its first report.
  await scrape();
  await sleep(GAUGES_MS);
  await scrape();
  return metrics;
}

test(
  "Rollcall has the metrics of Consul 1.16 with the same labels, or a reason",
  { tags: ["consul-1_16", "nightly"] },
  async () => {
    const [consul, rollcall] = await Promise.all([
      collectMetrics("consul-1.16"),
      collectMetrics("rollcall"),
    ]);
    expect([...consul.keys()]).toContain("leader_replication_acl_tokens_status gauge");
    const excused = [...Object.values(OMITTED), OCCASIONAL];
    const compared = [...consul.keys()].filter(
      (key) => rollcall.has(key) || !excused.some((pattern) => pattern.test(key)),
    );
    const labelsIn = (metrics: typeof consul) =>
      Object.fromEntries(
        compared.map((key) => [key, [...(metrics.get(key) ?? ["missing"])].toSorted().join()]),
      );
    expect(labelsIn(rollcall)).toEqual(labelsIn(consul));
  },
);
