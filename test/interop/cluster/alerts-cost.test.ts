/**
 * Measures the CPU time that `telemetry.service_health` and notifications add. Two clusters get the
 * same load at the same time, and only one of them has these settings. Its sender is a follower,
 * which costs more than a leader, because the summary of the catalog crosses the network.
 *
 * @module-tag nightly
 * @module-tag linux
 */
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { nextAddress, startCluster, type AgentProcess, type Cluster } from "../harness/index.ts";

const NODE_COUNT = 1000;
const INSTANCES_PER_NODE = 10;
const SERVICE_COUNT = Number(process.env["SIZE"] ?? 1000);
const CHANGE_EVERY_MS = 100;
const SCRAPE_EVERY_MS = 15_000;
const [WARM_UP_MS, MEASURED_MS] = [45_000, 60_000];

/** Returns the CPU time of all servers, in seconds. Linux counts it in hundredths. */
function cpuSecondsOf({ servers }: Cluster): number {
  const ticks = servers.map(({ program }) => {
    const fields = readFileSync(`/proc/${program.child.pid}/stat`, "utf8")
      .split(") ")[1]
      ?.split(" ");
    return Number(fields?.[11]) + Number(fields?.[12]);
  });
  return ticks.reduce((sum, one) => sum + one) / 100;
}

const nodeOf = (instance: number): string => `node-${Math.floor(instance / INSTANCES_PER_NODE)}`;

function checkOperation(instance: number, Status: string): object {
  const ServiceID = `instance-${instance}`;
  const Check = { Node: nodeOf(instance), CheckID: ServiceID, Name: "ready", ServiceID, Status };
  return { Check: { Verb: "set", Check } };
}

async function transact(leader: AgentProcess, operations: readonly object[]): Promise<void> {
  const response = await leader.request("/v1/txn", {
    method: "PUT",
    body: JSON.stringify(operations),
  });
  expect(response.status, response.body).toBe(200);
}

async function fillCatalog(leader: AgentProcess): Promise<void> {
  let operations: object[] = [];
  for (let instance = 0; instance < NODE_COUNT * INSTANCES_PER_NODE; instance += 1) {
    const Node = nodeOf(instance);
    if (instance % INSTANCES_PER_NODE === 0) {
      operations.push({ Node: { Verb: "set", Node: { Node, Address: "10.0.8.1" } } });
    }
    const Service = { ID: `instance-${instance}`, Service: `service-${instance % SERVICE_COUNT}` };
    operations.push(
      { Service: { Verb: "set", Node, Service } },
      checkOperation(instance, "passing"),
    );
    if (instance % 50 !== 49) continue;
    await transact(leader, operations);
    operations = [];
  }
}

/** Makes instances fail, and recover ten seconds later. Returns the last scraped metrics. */
async function applyLoad(leader: AgentProcess, fromMs: number, toMs: number): Promise<string> {
  const originMs = performance.now() - fromMs;
  let metrics = "";
  for (let atMs = fromMs; atMs < toMs; atMs += CHANGE_EVERY_MS) {
    await sleep(Math.max(0, originMs + atMs - performance.now()));
    const step = atMs / CHANGE_EVERY_MS;
    const [instance, status] =
      step % 2 === 0 ? [step, "critical"] : [Math.max(0, step - 101), "passing"];
    await transact(leader, [checkOperation(instance, status)]);
    if (atMs % SCRAPE_EVERY_MS !== 0) continue;
    metrics = (await leader.request("/v1/agent/metrics?format=prometheus")).body;
  }
  return metrics;
}

test("with 10,000 instances and 10 changes a second, both cost at most 3 % of a core", async () => {
  const address = nextAddress();
  const bodies: string[] = [];
  await using _receiver = createServer((request, response) => {
    request.setEncoding("utf8").on("data", (body: string) => bodies.push(body));
    request.on("end", () => response.end());
  }).listen(8080, address);

  const flags = ['-hcl=telemetry { prometheus_retention_time = "1m" disable_hostname = true }'];
  const metric = "-hcl=telemetry { service_health = true }";
  const notify = `-hcl=notify { receiver "ops" { url = "http://${address}:8080/" level = "warning" after = "5s" } }`;
  await using plain = await startCluster("s1 s2", { bootstrap: "first", flags });
  await using alerting = await startCluster({
    servers: [{}, { flags: [notify] }],
    bootstrap: "first",
    flags: [...flags, metric],
  });
  const clusters = [plain, alerting];
  const leaders = await Promise.all(clusters.map((cluster) => cluster.waitForLeader()));
  await Promise.all(leaders.map(fillCatalog));
  await Promise.all(leaders.map((leader) => applyLoad(leader, 0, WARM_UP_MS)));

  const before = clusters.map(cpuSecondsOf);
  const startedAtMs = performance.now();
  const [, metrics] = await Promise.all(
    leaders.map((leader) => applyLoad(leader, WARM_UP_MS, WARM_UP_MS + MEASURED_MS)),
  );
  const seconds = (performance.now() - startedAtMs) / 1000;
  const [without = 0, withBoth = 0] = clusters.map(
    (cluster, at) => (100 * (cpuSecondsOf(cluster) - (before[at] ?? 0))) / seconds,
  );
  console.log(`% of a core: ${without.toFixed(2)} without, ${withBoth.toFixed(2)} with both`);

  // Features that do not work would cost nothing.
  expect(bodies.at(-1)).toContain("service-");
  expect(metrics).toContain(`service="service-${SERVICE_COUNT - 1}"`);
  expect(withBoth - without).toBeLessThanOrEqual(3);
});
