/** The list of services with a filter, as Prometheus requests it. */
import { expect, test } from "vitest";
import { startTestAgent } from "../../../src/agent/testkit.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const LIST = `/v1/catalog/services?consistent&filter=${encodeURIComponent('NodeMeta.env == "new"')}`;

const register = (agent: SimAgent, env: string, fields: object = {}): Promise<void> =>
  agent.platform.clock.until(
    agent.put("/v1/catalog/register", {
      Node: "p1",
      Address: "10.1.0.1",
      NodeMeta: { env },
      ...fields,
    }),
  );

async function startWithExporter(): Promise<SimAgent> {
  const agent = await startTestAgent("");
  await agent.platform.clock.run(5000);
  await register(agent, "old", { Service: { Service: "exporter" } });
  return agent;
}

test("lists a service as soon as its node matches the filter", async () => {
  await using agent = await startWithExporter();
  const list = () => agent.platform.clock.until(agent.get(LIST));
  expect(await list()).toEqual({});

  await register(agent, "new");
  expect(await list()).toEqual({ exporter: [] });
});

test("a blocking query returns when the node changes, but not for a check or a node without services", async () => {
  await using agent = await startWithExporter();
  const { clock } = agent.platform;
  const { headers } = await agent.call(`GET ${LIST}`);
  const bodies: unknown[] = [];
  const path = `${LIST}&index=${new Map(headers).get("X-Consul-Index")}`;
  void agent.get(path).then((body) => bodies.push(body));
  await clock.run(1000);

  await register(agent, "old", { Check: { Name: "disk", Status: "critical" } });
  await register(agent, "new", { Node: "p2" });
  await clock.run(2000);
  expect(bodies).toEqual([]);

  await register(agent, "new");
  await clock.run(100);
  expect(bodies).toEqual([{ exporter: [] }]);
});
