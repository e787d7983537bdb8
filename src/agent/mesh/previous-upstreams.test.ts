/** @module-tag ci */
import { expect, test } from "vitest";
import { sidecarOf } from "../../mesh/xds/testkit.ts";
import { collectGarbage } from "../../platform/testkit.ts";
import { agentWith } from "./testkit.ts";

test("the queries of a proxy do not keep its earlier snapshots in memory", async () => {
  const proxy = sidecarOf("web", { Mode: "transparent" }, { Port: 21_000 });
  using agent = await agentWith(proxy);
  agent.state.markConfigured(proxy.ID);
  agent.connect();
  await agent.upstreams();
  for (let Port = 1; Port <= 10; Port += 1) {
    await agent.register(sidecarOf("db", {}, { Service: "db", Port }));
    await agent.upstreams();
    // Each new service starts queries.
    await agent.addService(`new-${Port}`);
    await agent.upstreams();
  }
  expect(agent.instanceLists.length).toBeGreaterThan(10);
  const countReferenced = (): number => {
    collectGarbage();
    return agent.instanceLists.filter((list) => list.deref() !== undefined).length;
  };
  await expect.poll(countReferenced).toBeLessThan(3);
});
