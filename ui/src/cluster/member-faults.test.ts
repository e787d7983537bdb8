import type { CatalogSummary } from "@rollcall/client";
import { expect, test } from "vitest";
import {
  clockTexts,
  conflictTexts,
  effectText,
  indirectTexts,
  memberFaultsOf,
  overviewOf,
  overviewTitle,
  unsyncedTexts,
} from "../../../src/status/index.ts";
import { nodeHealths, nodesTitle } from "../nodes/nodes.ts";

const faults = memberFaultsOf([
  { Name: "a", Tags: { sync_error: "certificate-expired" } },
  { Name: "b", Tags: { indirect: "a,c,+2" } },
]);
const summary: CatalogSummary = {
  Services: [
    { Name: "db", Passing: 1 },
    { Name: "web", Passing: 2 },
    { Name: "web-sidecar", Passing: 2, ProxyFor: ["web"] },
  ],
  Nodes: ["a", "b", "c"].map((Node) => ({ Node, Address: "10.0.0.1", Status: "passing" })),
  FailingChecks: [],
};

test("a node with a fault needs attention, although its checks pass", () => {
  const nodes = nodeHealths(summary, faults);
  expect(nodes.map(({ status, reason }) => `${status} ${reason}`)).toEqual([
    "warning cannot update the catalog: its certificate has expired",
    "warning no direct answer from a, c, 2 other nodes",
    "passing ",
  ]);
  expect(nodesTitle(nodes)).toBe("2 nodes need attention");
});

test("the services of a node that cannot update the catalog are not healthy", () => {
  const found = overviewOf(summary, {
    ...faults,
    services: new Map([["a", ["web", "web-sidecar"]]]),
  });
  expect(overviewTitle(found)).toBe("1 service needs attention");
  expect(found.healthy.map(({ name }) => name)).toEqual(["db"]);
  expect(found.nodes.map((node) => `${node.title}. ${effectText(node)}`)).toEqual([
    "Node a cannot update the catalog. Its certificate has expired. Affects web",
  ]);
});

test("the heading names such a node also if the catalog has none of its services", () => {
  expect(overviewTitle(overviewOf(summary, faults))).toBe("1 node needs attention");
});

test("a reason of a later version is shown as unknown", () => {
  const later = memberFaultsOf([{ Name: "a", Tags: { sync_error: "new" } }]);
  expect(unsyncedTexts(later, ["a", "a", "b"])).toEqual([
    "Checks on a may be outdated. The agent cannot update the catalog: see its log.",
  ]);
});

test("both nodes of a pair show it, also if only one reports it", () => {
  expect(["a", "b", "d"].map((node) => indirectTexts(faults, node).length)).toEqual([1, 1, 0]);
});

test("a node whose name another agent has needs attention", () => {
  const conflict = memberFaultsOf([{ Name: "c", Tags: { conflict: "10.0.0.2:8301" } }]);
  expect(nodeHealths(summary, conflict)[0]).toMatchObject({
    name: "c",
    status: "warning",
    reason: "name conflict with the agent at 10.0.0.2:8301",
  });
  expect(["c", "a"].map((node) => conflictTexts(conflict, node).length)).toEqual([1, 0]);
});

test("a server with a wrong clock needs attention", () => {
  const wrong = memberFaultsOf([{ Name: "c", Tags: { clock: "-5m" } }]);
  expect(nodeHealths(summary, wrong)[0]).toMatchObject({
    name: "c",
    status: "warning",
    reason: "clock is about 5m behind the other servers",
  });
  expect(["c", "a"].map((node) => clockTexts(wrong, node).length)).toEqual([1, 0]);
});
