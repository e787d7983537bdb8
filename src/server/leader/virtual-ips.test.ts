import { expect, test } from "vitest";
import { decodeConfigEntry } from "../../mesh/config-entries/index.ts";
import { ZERO_PROXY, type Command } from "../../model/index.ts";
import { noLogger } from "../../platform/index.ts";
import { endpointsUnderTest, query, register } from "../endpoints/testkit.ts";
import { enableVirtualIps, maintainVirtualIps } from "./virtual-ips.ts";

test("gives addresses to the instances that were registered before virtual IPs were enabled", async () => {
  const { store, platform, delegate, apply: applyNow } = endpointsUnderTest();
  const Entry = decodeConfigEntry(
    '{"Kind":"terminating-gateway","Name":"g","Services":[{"Name":"db"}]}',
  );
  await delegate.call("ConfigEntry.Apply", { Datacenter: "dc1", Op: "upsert", Entry });
  const TaggedAddresses = { "consul-virtual": { Address: "251.2.3.4", Port: 0 } };
  const Proxy = { ...ZERO_PROXY, DestinationServiceName: "web" };
  for (const service of [
    { ID: "p", Service: "p", Kind: "connect-proxy", Proxy, TaggedAddresses },
    { ID: "g", Service: "g", Kind: "terminating-gateway" },
  ]) {
    applyNow(register("n", { service }));
  }
  const apply = async (command: Command): Promise<void> => void applyNow(command);
  const { clock } = platform;
  await enableVirtualIps({ store, apply });
  using _ = maintainVirtualIps({ ...platform, logger: noLogger, store, apply });
  await clock.run(6000);
  expect(
    store
      .view()
      .services()
      .map(({ Service }) => Service.TaggedAddresses),
  ).toEqual([
    { "consul-virtual:db": { Address: "240.0.0.2", Port: 0 } },
    { "consul-virtual": { Address: "240.0.0.1", Port: 0 } },
  ]);
  const addressOf = (ServiceName: string) =>
    delegate.call("Catalog.VirtualIPForService", query({ ServiceName }));
  expect([await addressOf("WEB"), await addressOf("other")]).toEqual(["240.0.0.1", ""]);
});
