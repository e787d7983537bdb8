/**
 * The proxy for metrics, with the keys below `ui_config` that configure it.
 *
 * @module-tag ci
 */
import { createServer } from "node:http";
import { expect, test } from "vitest";
import { startTestAgent } from "../../agent/testkit.ts";
import { loadConfig } from "../../config/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { headerOf, type WireResponse } from "../testkit.ts";
import type { SimAgent } from "../../agent/simulation/world.testkit.ts";

const PROXY = "/v1/internal/ui/metrics-proxy";
const BACKEND = 'base_url = "http://127.0.0.1:9090"';

/** Starts an agent, and a backend that responds with the URL and the headers of the request. */
async function start(ui: string, others = ""): Promise<SimAgent> {
  const agent = await startTestAgent(`ui_config { ${ui} } ${others}`);
  const backend = createServer(({ url, headers }, response) => {
    response.writeHead(url?.includes("bad") ? 422 : 200, { "Content-Type": "text/html" });
    response.end(JSON.stringify({ url, headers }));
  });
  await agent.platform.network.listen(
    { host: "127.0.0.1", port: 9090 },
    (stream) => void backend.emit("connection", stream),
  );
  return agent;
}
const ask = (agent: SimAgent, path: string, headers = {}): Promise<WireResponse> =>
  agent.platform.clock.until(agent.send({ path: PROXY + path, headers }));

test("forwards the path, the parameters and the added headers, but not those of the request", async () => {
  const added = '[{ name = "X-Key", value = "s3cret" }, { name = "Host", value = "metrics" }]';
  await using agent = await start(
    `metrics_proxy { base_url = "http://127.0.0.1:9090/base/", add_headers = ${added} }`,
  );
  const sent = { "X-Consul-Token": "mine", Authorization: "Bearer mine", Cookie: "mine" };
  const response = await ask(
    agent,
    "/a%3Fb/%252e%252e?query=up%7Bx%3D%221%22%7D&token=theirs",
    sent,
  );
  expect(JSON.parse(response.body)).toMatchObject({
    url: "/base/a%3Fb/%252e%252e?query=up%7Bx%3D%221%22%7D&token=theirs",
    headers: { "x-key": "s3cret", host: "metrics" },
  });
  expect(response.body).not.toContain("mine");
  expect(headerOf(response, "Content-Type")).toBe("application/json");
  expect(headerOf(response, "X-Content-Type-Options")).toBe("nosniff");
  expect((await ask(agent, "/bad")).status).toBe(422);
  expect((await ask(agent, "/%2e%2e/other")).body).not.toContain('"url"');
  expect((await ask(agent, "/..%5Cother")).body).toContain('"url":"/base/..%5Cother"');
  expect(JSON.stringify(await agent.get("/v1/agent/self"))).not.toContain("s3cret");
});

test.each([
  [`metrics_provider = "prometheus" metrics_proxy { ${BACKEND} }`, [200, 200, 403]],
  [
    `metrics_provider = "prometheus" metrics_proxy { ${BACKEND}, path_allowlist = ["/config"] }`,
    [403, 403, 200],
  ],
  [`metrics_proxy { ${BACKEND} }`, [200, 200, 200]],
  ['metrics_proxy { base_url = "http://127.0.0.1:9091" }', [502, 502, 502]],
  [`enabled = false metrics_proxy { ${BACKEND} }`, [404, 404, 404]],
  ['metrics_provider = "prometheus"', [404, 404, 404]],
])("with %s, a query, a range query and another path get %j", async (ui, expected) => {
  await using agent = await start(ui);
  const statuses = [];
  for (const path of ["/api/v1/query", "/api/v1/query_range", "/config"]) {
    statuses.push((await ask(agent, path)).status);
  }
  expect(statuses).toEqual(expected);
});

test("needs a token in a header that reads all nodes and all services", async () => {
  const acl = 'acl { enabled = true, default_policy = "deny", tokens { master = "root" } }';
  await using agent = await start(`metrics_proxy { ${BACKEND} }`, acl);
  const create = (kind: string, record: object) =>
    agent.json<Record<string, string>>(`PUT /v1/acl/${kind}?token=root`, record);
  const [nodes, services] = ["node", "service"].map(
    (kind) => `${kind}_prefix "" { policy = "read" }`,
  );
  const exception = `${nodes} ${services} service "vault" { policy = "deny" }`;
  const statuses = [];
  for (const [at, Rules] of [nodes, services, exception, `${nodes} ${services}`].entries()) {
    const { ID } = await create("policy", { Name: `p${at}`, Rules });
    const { SecretID } = await create("token", { Policies: [{ ID }] });
    statuses.push((await ask(agent, "/x", { "X-Consul-Token": SecretID })).status);
  }
  expect(statuses).toEqual([403, 403, 403, 200]);
  expect((await ask(agent, "/x?token=root")).status).toBe(403);
  expect((await ask(agent, "/x", { "X-Consul-Token": "unknown" })).body).toContain("ACL not found");
});

test.each([
  [{ metrics_provider: "Prometheus" }, "can only contain lowercase"],
  [{ metrics_proxy: { base_url: "prometheus:9090" } }, "must be a valid http or https URL"],
  [{ metrics_proxy: { path_allowlist: ["api"] } }, 'path "api" is not an absolute path'],
  [{ metrics_proxy: { add_headers: [{ name: "A", text: "b" }] } }, "only the name and the value"],
  [
    { metrics_proxy: { add_headers: [{ name: "A", value: "b\n" }] } },
    "only the name and the value",
  ],
])("refuses %j", async (ui_config, error) => {
  const platform = simPlatform({ seed: 1 });
  await expect(loadConfig({ platform, argv: ["-dev"], settings: { ui_config } })).rejects.toThrow(
    error,
  );
});

test("starts with the provider of another backend, and warns", async () => {
  const ui_config = {
    metrics_provider: "other",
    metrics_provider_files: ["other.js"],
    metrics_provider_options_json: "{}",
  };
  const platform = simPlatform({ seed: 1 });
  const { warnings } = await loadConfig({ platform, argv: ["-dev"], settings: { ui_config } });
  expect(warnings.filter((text) => text.includes("metrics_provider"))).toHaveLength(3);
});
