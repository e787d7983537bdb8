/** A complete agent refuses requests beyond the limits of the mesh, and counts them. */
import { expect, test } from "vitest";
import type { LimitName } from "../../limits/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { loadServer } from "../index.ts";
import { startTestAgent } from "../testkit.ts";
import type { SimAgent } from "../simulation/world.testkit.ts";

const CONFIG = `
  limits { http_max_conns_per_client = 0 }
  telemetry { prometheus_retention_time = "1m" disable_hostname = true }`;

type Request = (agent: SimAgent) => ReturnType<SimAgent["send"]>;

const listOf = <T>(length: number, create: (at: number) => T): T[] =>
  Array.from({ length }, (_, at) => create(at));
const register = (agent: SimAgent, Service: object) =>
  agent.put("/v1/catalog/register", { Node: "n", Address: "10.0.0.1", Service });

const writeLargeChain: Request = async (agent) => {
  const LoadBalancer = {
    Policy: "maglev",
    HashPolicies: [{ Field: "header", FieldValue: "x".repeat(8000) }],
  };
  await agent.put("/v1/config", { Kind: "service-defaults", Name: "web", Protocol: "http" });
  await agent.put("/v1/config", { Kind: "service-resolver", Name: "web", LoadBalancer });
  const router = { Kind: "service-router", Name: "web", Routes: listOf(5000, () => ({})) };
  return agent.send({ method: "PUT", path: "/v1/config", body: JSON.stringify(router) });
};

const readWildcards: Request = async (agent) => {
  const Config = { protocol: "http" };
  await agent.put("/v1/config", { Kind: "proxy-defaults", Name: "global", Config });
  for (let at = 0; at < 51; at += 1) {
    await register(agent, { Service: `s${at}`, Connect: { Native: true } });
  }
  const Listeners = listOf(2000, (at) => ({
    Port: 1 + at,
    Protocol: "http",
    Services: [{ Name: "*" }],
  }));
  await agent.put("/v1/config", { Kind: "ingress-gateway", Name: "in", Listeners });
  return agent.send({ path: "/v1/catalog/gateway-services/in" });
};

const readMergedSettings: Request = async (agent) => {
  const Config = { value: "x".repeat(4_000_000) };
  await agent.put("/v1/config", { Kind: "proxy-defaults", Name: "global", Config });
  const proxy = {
    Kind: "connect-proxy",
    Service: "p",
    Port: 1,
    Proxy: { DestinationServiceName: "web" },
  };
  for (let at = 0; at < 17; at += 1) await register(agent, { ...proxy, ID: `p${at}` });
  return agent.send({ path: "/v1/catalog/service/p?merge-central-config" });
};

const requestCertificates: Request = async (agent) => {
  const requests = listOf(2060, async (at) => {
    const response = await agent.send({ path: `/v1/agent/connect/ca/leaf/s${at}` });
    if (!response.body.includes("limit: ")) throw new Error(response.body);
    return response;
  });
  return Promise.any(requests);
};

/** Requests stay pending on a server without a leader. */
const NO_LEADER = {
  argv: ["-server", "-bootstrap-expect=3", "-data-dir=/data", "-bind=127.0.0.1"],
};

test.each<[LimitName, number, Request]>([
  ["discovery_chain_size", 413, writeLargeChain],
  ["repeated_mesh_records", 413, readWildcards],
  ["merged_settings_size", 413, readMergedSettings],
  ["pending_certificates", 429, requestCertificates],
])("refuses and counts a request beyond %s", { tags: "ci" }, async (limit, status, request) => {
  await loadServer();
  const platform = simPlatform({ seed: 1, hostname: "n1" });
  const { clock } = platform;
  const role = request === requestCertificates ? NO_LEADER : {};
  const agent = await clock.until(startTestAgent(CONFIG, { platform, ...role }));
  const response = await clock.until(request(agent));
  expect([response.status, response.body.slice(-100)]).toEqual([
    status,
    expect.stringContaining(`(limit: ${limit})`),
  ]);
  const metrics = await agent.call("GET /v1/agent/metrics?format=prometheus");
  expect(metrics.body).toContain(`consul_limits_exceeded{limit="${limit}"} `);
  await clock.until(agent.stop());
});
