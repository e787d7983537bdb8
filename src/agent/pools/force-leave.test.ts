/** `force-leave` for a server of another datacenter. */
import { expect, test } from "vitest";
import { simWorld } from "../simulation/world.testkit.ts";

test("force-leave -wan removes a failed server of another datacenter, and only with its full name", async () => {
  await using world = simWorld("force-leave", { flags: ["-dev"] });
  const { clock } = world;
  const a = await world.startAlone("a");
  const b = await world.startAlone("b", { dc: "dc2" });
  const send = async (method: string, path: string): Promise<string> => {
    const { status, body } = await a.call(`${method} ${path}`);
    return `${status} ${body.replaceAll(/\s/g, "")}`;
  };
  await send("PUT", `/v1/agent/join/${b.host}?wan=1`);
  await clock.until(b.stop());
  await clock.run(30_000);
  expect(await send("GET", "/v1/catalog/datacenters")).toBe('200 ["dc1","dc2"]');

  // Neither request removes a member, so neither may report success.
  expect(await send("PUT", "/v1/agent/force-leave/b.dc2?prune=1")).toMatch(/^500 agent:NoNode/i);
  expect(await send("PUT", "/v1/agent/force-leave/a?wan=1")).toMatch(/^500 agent:NoNode/i);

  expect(await send("PUT", "/v1/agent/force-leave/b.dc2?wan=1&prune=1")).toBe("200 ");
  await clock.run(10_000);
  expect(await send("GET", "/v1/agent/members?wan=1")).not.toContain("b.dc2");
  expect(await send("GET", "/v1/catalog/datacenters")).toBe('200 ["dc1"]');
});
