import { expect, test } from "vitest";
import { startTestAgent } from "../../agent/testkit.ts";
import { decodeConfigEntry } from "../../connect/config-entries/index.ts";
import type { ServiceNode } from "../../model/index.ts";
import { noLogger } from "../../platform/index.ts";
import { endpointsUnderTest, registration } from "../endpoints/testkit.ts";
import { maintainGatewayIps } from "./maintain-gateway-ips.ts";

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

test("repeats an update that failed", async () => {
  const {
    platform: { clock },
    store,
    delegate,
    apply,
  } = endpointsUnderTest();
  const service = { ID: "exit", Service: "exit", Kind: "terminating-gateway" };
  apply({ type: "Register", body: registration("n", { service }) });
  const entry = { Kind: "terminating-gateway", Name: "exit", Services: [{ Name: "a" }] };
  const Entry = decodeConfigEntry(JSON.stringify(entry));
  await delegate.call("ConfigEntry.Apply", { Datacenter: "dc1", Op: "upsert", Entry });
  let attempts = 0;
  using _routine = maintainGatewayIps({
    clock,
    logger: noLogger,
    store,
    datacenter: "dc1",
    apply: async (command) => {
      if ((attempts += 1) === 1) throw new Error("the disk is full");
      apply(command);
    },
  });
  await clock.run(5000);
  const { TaggedAddresses } = store.view().service("n", "exit")?.Service ?? {};
  expect([Object.keys(TaggedAddresses ?? {}), attempts]).toEqual([["consul-virtual:a"], 2]);
});
