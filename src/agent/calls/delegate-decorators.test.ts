import { expect, test } from "vitest";
import { fakeDelegate, META } from "../../http/testkit.ts";
import { ServiceNode } from "../../model/index.ts";
import { zeroValue } from "../../model/schema/zero-value.ts";
import { Metrics } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { DEFAULT_QUERY, type Delegate } from "../../rpc/index.ts";
import { withMetrics } from "./delegate-decorators.ts";

function underTest(delegate: Delegate) {
  const { clock } = simPlatform({ seed: 1 });
  const metrics = new Metrics({ clock, readGauges: () => [] });
  return { metrics, delegate: withMetrics(delegate, metrics) };
}
const query = (ServiceName: string, ServiceTags: readonly string[] = []) => ({
  ...DEFAULT_QUERY,
  ServiceName,
  ServiceTags,
  NodeMetaFilters: {},
});

test("counts service lookups by service, by sorted tags, and without results", async () => {
  const { metrics, delegate } = underTest(
    fakeDelegate({ "Catalog.ServiceNodes": () => ({ value: { ServiceNodes: [] }, meta: META }) }),
  );
  await delegate.call("Catalog.ServiceNodes", query("web", ["b", "a"]));
  await delegate.call("Catalog.ServiceNodes", query("web"));
  await expect(
    delegate.call("Health.ServiceNodes", { ...query("db"), Status: "any" }),
  ).rejects.toThrow("No path to datacenter");
  const counted = metrics
    .measured()
    .counters.map(({ name, labels, count }) => [name, labels, count]);
  expect(counted).toEqual([
    ["catalog.service.not-found", [["service", "web"]], 2],
    ["catalog.service.query", [["service", "web"]], 2],
    [
      "catalog.service.query-tags",
      [
        ["service", "web"],
        ["tag", "a"],
        ["tag", "b"],
      ],
      1,
    ],
    ["client.rpc", [], 3],
    ["client.rpc.failed", [], 1],
  ]);
});

test("names that do not exist do not use up the labels of services", async () => {
  const { metrics, delegate } = underTest(
    fakeDelegate({
      "Catalog.ServiceNodes": ({ ServiceName }) => {
        const ServiceNodes = ServiceName === "web" ? [zeroValue(ServiceNode)] : [];
        return { value: { ServiceNodes }, meta: META };
      },
    }),
  );
  for (let i = 0; i < 3000; i += 1) await delegate.call("Catalog.ServiceNodes", query(`x${i}`));
  await delegate.call("Catalog.ServiceNodes", query("web"));
  const lookups = metrics
    .measured()
    .counters.filter(({ name }) => name === "catalog.service.query");
  expect(lookups).toHaveLength(258);
  expect(lookups.find(({ labels }) => labels.length === 0)?.count).toBe(2744);
  expect(lookups.find(({ labels }) => labels[0]?.[1] === "web")?.count).toBe(1);
});
