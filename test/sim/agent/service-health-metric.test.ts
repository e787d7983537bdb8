/** The metric `health.instances` of complete agents, in virtual time. */
import { expect, test } from "vitest";
import { startTestAgent } from "../../../src/agent/testkit.ts";
import { startWorld, type SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const TELEMETRY = 'telemetry { prometheus_retention_time = "1m" disable_hostname = true }';
const SETTINGS = TELEMETRY.replace("}", "service_health = true }");

const put = (agent: SimAgent, path: string, body: object) =>
  agent.json(`PUT /v1/catalog/${path}`, body);

const register = (agent: SimAgent, Node: string, Check?: object) =>
  put(agent, "register", { Node, Address: "10.0.9.9", Service: { Service: "shop" }, Check });
const ready = (Status: string) => ({ Name: "ready", ServiceID: "shop", Status });

/** Waits until changes are counted, and returns the series of a service as `status=count`. */
async function readCounts(agent: SimAgent, service = "shop"): Promise<string> {
  const { clock } = agent.platform;
  await clock.run(2100);
  const { body } = await agent.call("GET /v1/agent/metrics?format=prometheus");
  const series = body.matchAll(
    new RegExp(`^consul_health_instances\\{service="${service}",status="(\\w+)"\\} (\\d+)$`, "gm"),
  );
  return [...series].map(([, status, count]) => `${status}=${count}`).join(" ");
}

test("counts the instances in each status, and drops a service with its last one", async () => {
  await using agent = await startTestAgent(SETTINGS);
  await register(agent, "Plain");
  await register(agent, "b", ready("warning"));
  await register(agent, "c", ready("critical"));
  await register(agent, "d", { CheckID: "_node_maintenance", Name: "m", Status: "critical" });
  expect(await readCounts(agent)).toBe("passing=1 warning=1 critical=1 maintenance=1");

  await register(agent, "c", ready("passing"));
  await register(agent, "b", { Name: "disk", Status: "critical" });
  await put(agent, "deregister", { Node: "d" });
  expect(await readCounts(agent)).toBe("passing=2 warning=0 critical=1 maintenance=0");

  for (const Node of ["plain", "b", "c"]) await put(agent, "deregister", { Node });
  expect(await readCounts(agent)).toBe("");
});

test("a stopped sidecar is in maintenance mode while its service is", async () => {
  await using agent = await startTestAgent(SETTINGS);
  const Proxy = { DestinationServiceName: "shop", DestinationServiceID: "shop" };
  await register(agent, "a");
  await put(agent, "register", {
    Node: "a",
    Address: "10.0.9.9",
    Service: { Service: "sidecar", Kind: "connect-proxy", Port: 21_000, Proxy },
    Check: { Name: "listening", ServiceID: "sidecar", Status: "critical" },
  });
  expect(await readCounts(agent, "sidecar")).toBe("passing=0 warning=0 critical=1 maintenance=0");

  await register(agent, "a", { ...ready("critical"), CheckID: "_service_maintenance:shop" });
  expect(await readCounts(agent, "sidecar")).toBe("passing=0 warning=0 critical=0 maintenance=1");
});

test("exports no service names without the setting", async () => {
  await using agent = await startTestAgent(TELEMETRY);
  await register(agent, "a");
  expect(await readCounts(agent)).toBe("");
});

test("the series move with the leadership", { tags: "ci" }, async () => {
  await using cluster = await startWorld("s1 s2 s3", { hcl: SETTINGS });
  const first = await cluster.leader();
  await register(first, "a", ready("critical"));
  const expectOnlyAt = async (leader: SimAgent): Promise<void> => {
    for (const agent of cluster.servers) {
      const expected = agent === leader ? "passing=0 warning=0 critical=1 maintenance=0" : "";
      expect(await readCounts(agent)).toBe(expected);
    }
  };
  await expectOnlyAt(first);

  const path = "/v1/operator/raft/transfer-leader";
  await first.call(`POST ${path}`);
  const second = await cluster.leader();
  expect(second.name).not.toBe(first.name);
  await expectOnlyAt(second);
});
