import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { Mesh, sidecarOf, upstreamTo } from "../../connect/xds/testkit.ts";
import { PreviousUpstreams } from "./previous-upstreams.ts";
import { agentWith } from "./testkit.ts";

test("reuses upstreams until they have 64 MiB together", async () => {
  const mesh = await Mesh.create(1_767_225_600_000);
  const upstreams = [20e6, 20e6, 1].map((chars, at) => {
    const one = mesh.upstream(upstreamTo("db", 9000 + at));
    return { ...one, chain: { ...one.chain, CustomizationHash: "x".repeat(chars) } };
  });
  const previous = new PreviousUpstreams({ upstreams });
  const areReused = upstreams.map(
    ({ upstream, chain }) => previous.reuse(upstream)?.chain === chain,
  );
  expect(areReused).toEqual([true, false, true]);
});

test("the queries of a proxy do not keep its earlier snapshots in memory", async () => {
  setFlagsFromString("--expose-gc");
  const collectGarbage = runInNewContext("gc") as () => void;
  const proxy = sidecarOf("web", { Mode: "transparent" }, { Port: 21_000 });
  using agent = await agentWith(proxy);
  agent.state.markConfigured(proxy.ID);
  agent.connect();
  await agent.upstreams();
  for (let Port = 1; Port <= 10; Port += 1) {
    await agent.register(sidecarOf("db", {}, { Service: "db", Port }));
    await agent.upstreams();
    // Each new service starts queries.
    await agent.register(sidecarOf(`new-${Port}`, {}, { Service: `new-${Port}`, Port }));
    await agent.upstreams();
  }
  expect(agent.instanceLists.length).toBeGreaterThan(10);
  const countReferenced = (): number => {
    collectGarbage();
    return agent.instanceLists.filter((list) => list.deref() !== undefined).length;
  };
  await expect.poll(countReferenced, { timeout: 10_000 }).toBeLessThan(3);
});
