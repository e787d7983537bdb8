/** Many proxies on one agent that repeat a large config entry. */
import { expect, test } from "vitest";
import { startTestAgent } from "./testkit.ts";

test("limits the large settings of all proxies together", async () => {
  await using agent = await startTestAgent("enable_central_service_config = true");
  const { clock } = agent.platform;
  const put = (path: string, body: object) => clock.until(agent.put(path, body));
  const setDefaults = (Name: string, EnvoyClusterJSON: string) =>
    put("/v1/config", {
      Kind: "service-defaults",
      Name,
      UpstreamConfig: { Defaults: { EnvoyClusterJSON } },
    });
  // With the upstream `*`, each proxy has five copies of the defaults.
  const Upstreams = [1, 2, 3, 4].map((i) => ({ DestinationName: `db${i}`, LocalBindPort: i }));
  const register = (Name: string, DestinationServiceName: string) =>
    put("/v1/agent/service/register", {
      Kind: "connect-proxy",
      Name,
      Port: 21_000,
      Proxy: { DestinationServiceName, Upstreams },
    });
  const hasSettings = async (id: string): Promise<boolean> =>
    JSON.stringify(await clock.until(agent.get(`/v1/agent/service/${id}`))).includes("xxx");

  await setDefaults("web", "x".repeat(400_000));
  await setDefaults("api", "xxx");
  for (let i = 1; i <= 34; i += 1) await register(`web-${i}`, "web");
  await register("api-1", "api");
  expect(await hasSettings("web-33")).toBe(true);
  expect(await hasSettings("web-34")).toBe(false);
  expect(await hasSettings("api-1")).toBe(true);

  await put("/v1/agent/service/deregister/web-1", {});
  await register("web-35", "web");
  expect(await hasSettings("web-35")).toBe(true);
});
