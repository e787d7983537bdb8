/** Runs a small cluster from its start to its shutdown, and collects its metrics and logs. */
import { Resolver } from "node:dns/promises";
import { setTimeout as sleep } from "node:timers/promises";
import {
  Cluster,
  eventually,
  type AgentProcess,
  type Implementation,
} from "../../harness/index.ts";
import { parseEvents, type LogFormat, type Shapes } from "./log-events.ts";
import { addJson, addPrometheus, startReceiver } from "./metric-sinks.ts";

const token = "5d7c1a52-0c7e-4b0e-9a57-3f1f6f0f4c11";
const SETTINGS = `disable_update_check = true log_level = "trace" enable_script_checks = true
  connect { enabled = true } autopilot { cleanup_dead_servers = false }
  acl { enabled = true default_policy = "deny"
    tokens { initial_management = "${token}" agent = "${token}" default = "${token}"
      agent_recovery = "recovery" } }`;
/** Both implementations report their metrics every ten seconds. */
const TWO_INTERVALS_MS = 21_000;

const CHECKS = [
  { CheckID: "ttl", TTL: "1s" },
  { CheckID: "tcp", TCP: "127.0.0.1:1", Interval: "5s" },
  { CheckID: "http", HTTP: "http://127.0.0.1:1", Interval: "5s" },
  { CheckID: "script", Args: ["sh", "-c", "exit 1"], Interval: "5s" },
];
const WRITES: Readonly<Record<string, object>> = {
  "kv/a": {},
  txn: [{ KV: { Verb: "set", Key: "b" } }],
  "acl/policy": { Name: "p" },
  "acl/token": {},
  config: { Kind: "service-defaults", Name: "web" },
  "agent/service/register": { Name: "web", Tags: ["a:b"], Checks: CHECKS },
  "agent/check/register": { Name: "disk", TTL: "1h" },
  "agent/check/pass/disk": {},
  "agent/check/deregister/disk": {},
  "agent/service/maintenance/web?enable=true": {},
  "agent/service/maintenance/web?enable=false": {},
  "agent/maintenance?enable=true": {},
  "agent/maintenance?enable=false": {},
  "agent/token/agent": { Token: token },
  "catalog/register": { Node: "n", Address: "192.0.2.1" },
  "catalog/deregister": { Node: "n" },
  "session/create": { TTL: "1h" },
  "event/fire/e": {},
};
const READS = `kv/a catalog/nodes catalog/services catalog/service/web?tag=a:b catalog/service/none
  health/service/web?tag=a:b health/service/none health/state/any agent/self
  agent/connect/ca/leaf/web`.split(/\s+/);

async function succeed(agent: AgentProcess, path: string, body?: object): Promise<void> {
  await eventually(
    `${path} succeeds`,
    () => agent.request(`/v1/${path}`, body && { method: "PUT", body: JSON.stringify(body) }),
    ({ status }) => status === 200,
  );
}

async function waitForLog(agent: AgentProcess, text: string): Promise<void> {
  await eventually(`${agent.name} logs ${text}`, async () => agent.output.includes(text), Boolean);
}

async function sendRequests(client: AgentProcess): Promise<void> {
  for (const [path, body] of Object.entries(WRITES)) await succeed(client, path, body);
  for (const path of READS) await succeed(client, path);
  await client.request("/v1/kv/a", { headers: { "X-Consul-Token": "anonymous" } });

  const resolver = new Resolver();
  resolver.setServers([`${client.address}:8600`]);
  await resolver.resolve4("consul.service.consul");
  await resolver.reverse(client.address);
}

/** Polls an agent's metrics from its start on, because the JSON has only the last interval. */
async function scrape(
  agent: AgentProcess,
  { json, prometheus }: Readonly<Record<"json" | "prometheus", Shapes>>,
  isDone: () => boolean,
): Promise<void> {
  const headers = { "X-Consul-Token": "recovery" };
  const read = async (query: string) =>
    (await agent.request(`/v1/agent/metrics${query}`, { headers })).body;
  await eventually(`${agent.name} has started`, () => read(""), Boolean);
  while (!isDone()) {
    addJson(json, await read(""));
    addPrometheus(prometheus, await read("?format=prometheus"));
    await sleep(1000);
  }
}

/** Reloads the leader, crashes a follower, lets the client leave, and stops the leader. */
async function shutDown(cluster: Cluster): Promise<void> {
  const leader = await cluster.waitForLeader();
  await succeed(cluster.agent("c1"), "agent/service/deregister/web", {});
  leader.program.child.kill("SIGHUP");
  await cluster.agent(leader.name === "s1" ? "s2" : "s1").kill("SIGKILL");
  await waitForLog(leader, "member failed, marking health critical");
  await waitForLog(cluster.agent("c1"), "removing server");
  await cluster.agent("c1").kill("SIGINT");
  await waitForLog(leader, "deregistering member");
  await leader.kill("SIGTERM");
}

async function run(
  implementation: Implementation,
  format: LogFormat,
  telemetry: (address: string) => string,
) {
  using receiver = await startReceiver();
  await using cluster = new Cluster({
    servers: [implementation, implementation, implementation],
    clients: [implementation],
    token,
    flags: [
      `-hcl=${SETTINGS} log_json = ${format === "json"} telemetry { ${telemetry(receiver.address)} }`,
    ],
  });

  const json: Shapes = {};
  const prometheus: Shapes = {};
  let isDone = false;
  const work = async (): Promise<void> => {
    await cluster.waitForLeader();
    await sendRequests(cluster.agent("c1"));
    await sleep(TWO_INTERVALS_MS);
    isDone = true;
  };
  await Promise.all([
    work(),
    ...cluster.agents.map((agent) => scrape(agent, { json, prometheus }, () => isDone)),
  ]);
  const [udp, tcp] = [{ ...receiver.udp }, { ...receiver.tcp }];
  await shutDown(cluster);

  const log = parseEvents(cluster.agents.map(({ output }) => output).join(""), format);
  return { udp, tcp, json, prometheus, log };
}

/** Returns what the agents have emitted to each metrics sink, and in each log format. */
export async function collectEmissions(implementation: Implementation) {
  // DogStatsD gets its own cluster, because in Consul it corrupts the names of the other sinks.
  const [others, datadog] = await Promise.all([
    run(
      implementation,
      "json",
      (to) =>
        `statsd_address = "${to}" statsite_address = "${to}" prometheus_retention_time = "1h"`,
    ),
    run(implementation, "text", (to) => `dogstatsd_addr = "${to}" dogstatsd_tags = ["env:test"]`),
  ]);
  return {
    statsd: others.udp,
    statsite: others.tcp,
    dogstatsd: datadog.udp,
    prometheus: others.prometheus,
    api: others.json,
    jsonLog: others.log,
    textLog: datadog.log,
  };
}
