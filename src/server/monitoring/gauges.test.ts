import { expect, test } from "vitest";
import { stateGauges } from "./gauges.ts";
import { Store } from "../state/index.ts";

test("counts a config entry that Consul has stored and that this version cannot read", () => {
  const store = new Store();
  const Entry = { Kind: "service-defaults", Name: "web", MaxInboundConnections: 2n ** 53n + 1n };
  store.apply(1, { type: "ConfigEntry", body: { Datacenter: "dc1", Entry, Op: "upsert" } });
  expect(() => store.view().configEntries.list("service-defaults")).toThrow();
  expect(stateGauges(store, { datacenter: "dc1", primaryDatacenter: "dc1" }, 0)).toContainEqual({
    name: "state.config_entries",
    value: 1,
    labels: [
      ["datacenter", "dc1"],
      ["kind", "service-defaults"],
    ],
  });
});
