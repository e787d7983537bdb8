import { expect, test, vi } from "vitest";
import { FAIL_OPEN, type CheckServiceNode } from "../../model/index.ts";
import { noLogger, noMeter } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import type { HealthServiceQuery, Instances } from "../methods/health.ts";
import type { Delegate } from "../methods/table.ts";
import { createFailOpenReporter, withFailOpen } from "./fail-open.ts";
import { selectInstances } from "./select-instances.ts";
import { instanceOn, nodeNamesOf, WEB_QUERY } from "./testkit.ts";

const HEALTHY = instanceOn("healthy", { http: "passing" });
const FAILING = instanceOn("failing", { http: "critical" });
const IN_MAINTENANCE = instanceOn("maintained", {
  http: "critical",
  _node_maintenance: "critical",
});
const UNREACHABLE = instanceOn("unreachable", { http: "passing", serfHealth: "critical" });
const BROKEN = instanceOn("broken", { http: "critical", serfHealth: "critical" });

interface Servers {
  readonly instances: readonly CheckServiceNode[];
  /** The instances at the second read, if they have changed since the first one. */
  readonly later?: readonly CheckServiceNode[];
  /** The value of `FAIL_OPEN` in the config entry, or the error of reading the entry. */
  readonly setting?: string | Error;
}

/** Looks up the passing instances, whose index is 5. The index of the config entry is 7. */
async function lookUp(
  { instances, later = instances, setting = "true" }: Servers,
  args: Partial<HealthServiceQuery> = {},
) {
  let callCount = 0;
  const call = async (method: string, query: HealthServiceQuery) => {
    callCount += 1;
    if (method === "Health.ServiceNodes") {
      const value = selectInstances(callCount === 1 ? instances : later, query, () => true);
      return { value, meta: { Index: 5 } };
    }
    if (setting instanceof Error) throw setting;
    return { value: { Entry: { Meta: { [FAIL_OPEN]: setting } } }, meta: { Index: 7 } };
  };
  const reported: Instances[] = [];
  const delegate = withFailOpen({ call } as Delegate, (result) => reported.push(result));
  const query: HealthServiceQuery = { ...WEB_QUERY, Status: "passing", ...args };
  return { ...(await delegate.call("Health.ServiceNodes", query)), callCount, reported };
}

test.each<[title: string, servers: Servers, names: string[], failsOpen: boolean]>([
  [
    "the failing instances on live nodes",
    { instances: [FAILING, IN_MAINTENANCE, UNREACHABLE] },
    ["failing"],
    true,
  ],
  [
    "the instances that only gossip reports as failed",
    { instances: [UNREACHABLE, BROKEN] },
    ["unreachable"],
    true,
  ],
  ["no instance whose node and check have failed", { instances: [BROKEN] }, [], false],
  [
    "only the instance that has recovered meanwhile",
    { instances: [FAILING], later: [FAILING, HEALTHY] },
    ["healthy"],
    false,
  ],
])("without a healthy instance, a lookup returns %s", async (_, servers, names, failsOpen) => {
  const { value, meta, reported } = await lookUp(servers);
  expect([nodeNamesOf(value), value.FailOpen, meta.Index]).toEqual([names, failsOpen, 7]);
  expect(reported).toEqual([value]);
});

test("an instance that is returned no longer counts as excluded", async () => {
  const { value } = await lookUp({ instances: [FAILING, BROKEN] });
  expect(value.Excluded.map(({ Node }) => Node)).toEqual(["broken"]);
});

test.each<[title: string, servers: Servers, args: Partial<HealthServiceQuery>, callCount: number]>([
  ["an instance is healthy", { instances: [HEALTHY, FAILING] }, {}, 1],
  ["the service belongs to a peer", { instances: [FAILING] }, { PeerName: "other" }, 1],
  ["the instance also lacks a tag", { instances: [FAILING] }, { ServiceTags: ["v1"] }, 1],
  ["the instance is in maintenance mode", { instances: [IN_MAINTENANCE] }, {}, 1],
  ["the service was removed meanwhile", { instances: [FAILING], later: [] }, {}, 2],
  ["the config entry does not enable it", { instances: [FAILING], setting: "false" }, {}, 3],
  ["the config entry cannot be read", { instances: [FAILING], setting: new Error("EOF") }, {}, 3],
])("does not fail open if %s", async (_, servers, args, expectedCallCount) => {
  const { value, callCount } = await lookUp(servers, args);
  expect(nodeNamesOf(value)).not.toContain("failing");
  expect([value.FailOpen, callCount]).toEqual([undefined, expectedCallCount]);
});

test("passes the calls of other methods on", async () => {
  const delegate = withFailOpen({ call: async (method: string) => method } as Delegate, () => {});
  expect(await delegate.call("Health.ConnectNodes", WEB_QUERY)).toBe("Health.ConnectNodes");
});

test("counts each result that has failed open, and logs the first one", () => {
  using count = vi.spyOn(noMeter, "count");
  using warn = vi.spyOn(noLogger, "warn");
  const report = createFailOpenReporter(simPlatform({ seed: 1 }).clock, noMeter, noLogger);
  for (const FailOpen of [false, true, true]) report({ Nodes: [FAILING], Excluded: [], FailOpen });
  expect(count).toHaveBeenCalledTimes(2);
  expect(count).toHaveBeenCalledWith("discovery.fail_open", 1, [["service", "web"]]);
  expect(warn.mock.calls).toEqual([[expect.any(String), { service: "web", instances: 1 }]]);
});
