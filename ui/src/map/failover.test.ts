import type { PreparedQuery } from "@rollcall/client";
import { expect, test } from "vitest";
import { planFailover } from "./failover.ts";

function query(Name: string, Service: string, failover: object = { Datacenters: ["dc3"] }) {
  const Template = { Type: Service.includes("$") ? "name_prefix_match" : "" };
  const Failover = { NearestN: 0, ...failover };
  return { ID: "id", Name, Template, Service: { Service, Failover } } as PreparedQuery;
}

test.each([
  ["a query for another service", [query("web", "api")], undefined],
  ["a query without targets", [query("web", "web", {})], undefined],
  ["a query without a name", [query("", "Web")], "id: dc3"],
  ["two queries", [query("other", "web"), query("web", "web")], "web: dc3"],
  [
    "the nearest datacenters",
    [query("q", "web", { NearestN: 1, Datacenters: ["dc3", "dc2"] })],
    "q: dc2 dc3",
  ],
  ["a peer", [query("q", "web", { Targets: [{ Peer: "east" }] })], "q: east"],
  ["a catch-all template", [query("", "${name.full}")], "web: dc3"],
  ["a template with a prefix", [query("geo-", "${name.suffix}")], "geo-web: dc3"],
  ["a template for other names", [query("db", "${name.full}")], undefined],
  [
    "a template that a query hides",
    [query("", "${name.full}"), query("web", "web", {})],
    undefined,
  ],
])("plans the failover with %s", (_, queries, expected) => {
  const plan = planFailover("web", queries, ["dc2", "dc3"]);
  expect(plan && `${plan.name}: ${plan.targets.map(({ name }) => name).join(" ")}`).toBe(expected);
});
