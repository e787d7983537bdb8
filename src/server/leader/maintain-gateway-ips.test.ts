import { expect, test } from "vitest";
import { startTestAgent } from "../../agent/testkit.ts";
import type { ServiceNode } from "../../model/index.ts";

test("the addresses of a registered gateway follow its entry, and anti-entropy keeps them", async () => {
  await using agent = await startTestAgent("");
  const { clock } = agent.platform;
  const read = async (): Promise<ServiceNode | undefined> =>
    ((await agent.get("/v1/catalog/service/exit")) as readonly ServiceNode[])[0];
  const tags = async (): Promise<readonly string[]> => {
    await clock.run(1000);
    return Object.keys((await read())?.ServiceTaggedAddresses ?? {});
  };
  const gateway = { Kind: "terminating-gateway", Name: "exit" };
  await agent.put("/v1/agent/service/register", { ...gateway, Port: 8443 });
  await agent.put("/v1/config", { ...gateway, Services: [{ Name: "a" }, { Name: "b" }] });
  expect(await tags()).toEqual(["consul-virtual:a", "consul-virtual:b"]);
  const written = await read();
  const syncCount = (): number =>
    agent.lines.filter((line) => /Synced service.*exit/.test(line)).length;
  expect(syncCount()).toBe(1);
  await clock.run(300_000);
  expect([await read(), syncCount()]).toEqual([written, 1]);
  await agent.put("/v1/config", { ...gateway, Services: [{ Name: "b" }] });
  expect(await tags()).toEqual(["consul-virtual:b"]);
  await agent.send({ method: "DELETE", path: "/v1/config/terminating-gateway/exit" });
  expect(await tags()).toEqual([]);
});
