import { expect, test } from "vitest";
import type { HealthServiceQuery, Reason } from "../methods/health.ts";
import { missingMeta, missingTag, selectInstances, selectsByContent } from "./select-instances.ts";
import { instanceOn, WEB_QUERY } from "./testkit.ts";

// The reply to such a query must not reveal whether a hidden record matches.
test.each([
  { Filter: "Node.Node == a" },
  { NodeMetaFilters: { rack: "1" } },
  { ServiceTags: ["v1"] },
  { Status: "passing" },
  { ServiceAddress: "10.0.0.1" },
  { Search: "a" },
  { State: "critical" },
])("a query with %j selects by content", (args) => {
  expect(selectsByContent({ ...WEB_QUERY, ...args })).toBe(true);
});

test.each([{}, WEB_QUERY])("a query without conditions does not select by content", (args) => {
  expect(selectsByContent(args)).toBe(false);
});

const WARNING: Reason = { Kind: "check", CheckID: "load", Status: "warning", Output: "" };
const CRITICAL: Reason = { Kind: "check", CheckID: "http", Status: "critical", Output: "" };
const MAINTENANCE: Reason = { Kind: "maintenance", CheckID: "_node_maintenance", Notes: "" };
const LONGEST = "x".repeat(512);

test.each<[title: string, args: Partial<HealthServiceQuery>, reasons: Reason[]]>([
  ["the status not-critical", { Status: "not-critical" }, [CRITICAL, MAINTENANCE]],
  ["the status passing", { Status: "passing" }, [WARNING, CRITICAL, MAINTENANCE]],
  ["a tag", { ServiceTags: ["V1", "Blue"] }, [{ Kind: "tag", Tag: "Blue" }]],
  [
    "metadata",
    { NodeMetaFilters: { rack: "1" } },
    [{ Kind: "node-meta", Key: "rack", Value: "1" }],
  ],
  ["a filter", { Filter: LONGEST }, [{ Kind: "filter", Filter: LONGEST }]],
  [
    "a filter that is shortened",
    { Filter: `${LONGEST}x` },
    [{ Kind: "filter", Filter: `${LONGEST}…` }],
  ],
])("names the reasons why a query with %s excludes an instance", (_, args, Reasons) => {
  const checks = {
    disk: "passing",
    load: "warning",
    http: "critical",
    _node_maintenance: "critical",
  };
  const instance = instanceOn("a", checks, { Tags: ["v1"] });
  const select = (more: Partial<HealthServiceQuery>) =>
    selectInstances([instance], { ...WEB_QUERY, ...args, ...more }, () => !args.Filter);
  const Excluded = [{ Node: "a", ServiceID: "web-1", Reasons }];
  expect(select({ IsExplained: true })).toEqual({ Nodes: [], Excluded });
  // Failing open needs the instances that only their checks exclude.
  expect(select({})).toEqual({ Nodes: [], Excluded: args.Status ? Excluded : [] });
});

test("returns failing instances for any status, and names the service of an excluded proxy", () => {
  const failing = instanceOn("a", { http: "critical" });
  const proxy = instanceOn("b", {}, { Service: "web-proxy" });
  const args = { ...WEB_QUERY, IsExplained: true } as const;
  expect(selectInstances([failing, proxy], args, (one) => one === failing)).toMatchObject({
    Nodes: [failing],
    Excluded: [{ Node: "b", Service: "web-proxy" }],
  });
});

test("finds the first pair that the metadata of a node lacks, again for each filter", () => {
  const meta = { rack: "1", zone: "a" };
  expect(missingMeta(meta, {})).toBeUndefined();
  expect(missingMeta(meta, { rack: "1", zone: "a" })).toBeUndefined();
  expect(missingMeta(meta, { rack: "1", zone: "b" })).toEqual(["zone", "b"]);
  expect(missingMeta(meta, { row: "" })).toEqual(["row", ""]);
  expect(missingMeta(null, { rack: "1" })).toEqual(["rack", "1"]);
});

test("a service without tags lacks each tag", () => {
  expect([missingTag(null, ["v1"]), missingTag(null, [])]).toEqual(["v1", undefined]);
});
