/** @module-tag ci */
import { expect, test } from "vitest";
import { startTestAgent } from "../testkit.ts";
import { simWorld, startWorld } from "./world.testkit.ts";

// The example of test/README.md.
test("a client agent reads a key of another datacenter", async () => {
  await using world = simWorld("two datacenters");
  const [s1] = await world.start("s1");
  const [s2, c2] = await world.start("s2 c2", { dc: "dc2" });
  await world.clock.run(30_000);

  await s1.json("PUT /v1/kv/color", "blue");
  expect((await c2.call("GET /v1/kv/color?raw&dc=dc1")).body).toBe("blue");

  using _cut = world.links.partition([s1.host], [s2.host]);
  expect((await c2.call("GET /v1/kv/color?raw&dc=dc1")).status).toBe(500);
});

test.each([
  ["a world", async () => (await startWorld("s1")).leader()],
  ["a measurement", async () => (await startWorld("s1", { checksOnlyAtEnd: true })).leader()],
  ["startTestAgent", () => startTestAgent("")],
])("a server of %s checks the invariants of its store", async (_, start) => {
  const server = await start();
  await server.json("PUT /v1/kv/a", "1");
  Object.assign(server.store!.tables.kv.get("a")!, { Session: "gone" });
  await expect(server.platform.clock.until(server.stop())).rejects.toThrow(/^on \w1 at index/);
});

test("startTestAgent refuses to start a cluster", async () => {
  await using first = await startTestAgent("");
  const platform = simWorld(1, { beside: first.platform }).machine("10.0.0.2", "n2");
  expect(() => startTestAgent("", { platform })).toThrow("simWorld");
});
