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

test("the count of config entries follows each write", () => {
  const store = new Store();
  const countAfter = (index: number, Op: string, Name: string) => {
    const Entry = { Kind: "service-defaults", Name };
    store.apply(index, { type: "ConfigEntry", body: { Datacenter: "dc1", Entry, Op } });
    return stateGauges(store, { datacenter: "dc1", primaryDatacenter: "dc1" }, 0)
      .filter(({ name }) => name === "state.config_entries")
      .reduce((sum, { value }) => sum + value, 0);
  };
  expect(countAfter(1, "upsert", "web")).toBe(1);
  expect(countAfter(2, "upsert", "db")).toBe(2);
  expect(countAfter(3, "delete", "web")).toBe(1);
});
