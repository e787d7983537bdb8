import type { CatalogSummary, FailingCheck, ServiceState } from "@rollcall/client";
import { expect, test } from "vitest";
import { effectText, overviewDetail, overviewOf, overviewTitle, type Overview } from "./index.ts";

/** `web Passing 2 Critical 1` */
function service(text: string): ServiceState {
  const [Name = "", ...counts] = text.split(" ");
  const state: Record<string, number> = {};
  for (let i = 0; i < counts.length; i += 2) state[counts[i] ?? ""] = Number(counts[i + 1]);
  return { Name, ...state };
}

/** `a serfHealth critical`, or with a service: `a http critical web`. */
function check(text: string): FailingCheck {
  const [Node = "", CheckID = "", Status = "", ServiceName] = text.split(" ");
  const owner = ServiceName === undefined ? {} : { ServiceName, ServiceID: `${ServiceName}1` };
  return { Node, CheckID, Name: CheckID, Status, Output: "refused\nx", ...owner };
}

/** @param nodes the services of each node that is not passing */
function state(
  services: readonly string[],
  checks: readonly string[] = [],
  nodes: Readonly<Record<string, readonly string[]>> = {},
): CatalogSummary {
  const FailingChecks = checks.map(check);
  const isUnreachable = (name: string): boolean => checks.includes(`${name} serfHealth critical`);
  return {
    Services: services.map(service),
    Nodes: Object.entries(nodes).map(([Node, Services]) => ({
      Node,
      Address: "10.0.0.1",
      Status: isUnreachable(Node) ? "unreachable" : "warning",
      Instances: Services.length,
      Services,
    })),
    FailingChecks,
  };
}

/** Groups with `name status passing/total`. */
function groups(overview: Overview): Record<string, readonly string[]> {
  const show = (list: Overview["healthy"]): string[] =>
    list.map((one) => `${one.name} ${one.status} ${one.passing}/${one.total}`);
  const { nodes, attention, maintenance, healthy } = overview;
  return {
    nodes: nodes.map(({ node, services }) => `${node}: ${services.join(" ")}`),
    attention: show(attention),
    maintenance: show(maintenance),
    healthy: show(healthy),
  };
}

test("an unreachable node is one line, which names the services that have no other instance", () => {
  const services = [
    "api Critical 1 ByNode 1 Passing 1",
    "cache Critical 1 ByNode 1",
    "db Passing 1",
  ];
  const overview = overviewOf(state(services, ["a serfHealth critical"], { a: ["api", "cache"] }));
  expect(groups(overview)).toEqual({
    nodes: ["a: api cache"],
    attention: [],
    maintenance: [],
    healthy: ["db passing 1/1"],
  });
  expect(overview.nodes.map(effectText)).toEqual([
    "No instances left for cache. Affects api, cache",
  ]);
  expect(overview.all.get("cache")?.reason).toBe("Node a is unreachable");
  expect(overviewTitle(overview)).toBe("2 services need attention");
  expect(overviewDetail(overview, "dc1")).toBe("1 of 3 services is healthy in dc1.");
});

test("lists services without a passing instance first, with the reason", () => {
  const overview = overviewOf(
    state(
      ["api Critical 1 Passing 2", "down Critical 1", "slow Warning 1 Passing 1"],
      ["b disk warning", "a http critical api", "a http critical down"],
      { b: ["slow"] },
    ),
  );
  expect(groups(overview).attention).toEqual([
    "down critical 0/1",
    "api critical 2/3",
    "slow warning 1/2",
  ]);
  expect(overview.attention.map(({ reason }) => reason)).toEqual([
    "http: refused",
    "http: refused",
    "Node b: disk: refused",
  ]);
});

test("maintenance is no problem", () => {
  const overview = overviewOf(
    state(["api Maintenance 1 Passing 1", "db Maintenance 1", "web Passing 1"]),
  );
  expect(groups(overview)).toEqual({
    nodes: [],
    attention: [],
    maintenance: ["api maintenance 1/2", "db maintenance 0/1"],
    healthy: ["web passing 1/1"],
  });
  expect(overviewTitle(overview)).toBe("No service needs attention");
  expect(overviewDetail(overview, "dc1")).toContain("2 are in maintenance mode.");
});

test("a sidecar proxy is part of its service, unless that is not registered", () => {
  const overview = overviewOf({
    ...state([], ["a tcp critical api-proxy"]),
    Services: [
      service("api Passing 1"),
      { ...service("api-proxy Critical 1"), ProxyFor: ["api"] },
      { ...service("db-proxy Passing 1"), ProxyFor: ["db"] },
    ],
  });
  expect(groups(overview)).toMatchObject({
    attention: ["api critical 1/1"],
    healthy: ["db-proxy passing 1/1"],
  });
  expect(overview.attention[0]?.reason).toBe("Sidecar: tcp: refused");
});

test("the heading says so if all services are healthy, or none exists", () => {
  const title = (names: readonly string[]): string => overviewTitle(overviewOf(state(names)));
  expect(title(["a Passing 1", "b Passing 1"])).toBe("All 2 services are healthy");
  expect(title([])).toBe("No services are registered");
});

test("a node in maintenance is named as the cause for its services", () => {
  const summary = state(["web Maintenance 1"], ["a _node_maintenance critical"], { a: ["web"] });
  expect(overviewOf(summary).all.get("web")).toMatchObject({
    reason: "Node a is in maintenance: refused",
    reasonWithoutOutput: "Node a is in maintenance",
  });
});
