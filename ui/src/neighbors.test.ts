import type { Intention, Upstream } from "@rollcall/client";
import { expect, test } from "vitest";
import { decisionText, downstreamsOf, upstreamsOf, type Neighbor } from "./neighbors.ts";

const intention = (SourceName: string, DestinationName: string, Action: string): Intention =>
  ({ SourceName, DestinationName, Action }) as Intention;
const upstream = (DestinationName: string, rest: Partial<Upstream> = {}): Upstream => ({
  DestinationType: "",
  DestinationName,
  Datacenter: "",
  MeshGateway: {},
  ...rest,
});
const format = (one: Neighbor): string =>
  [one.name, one.datacenter, one.isRegistered, decisionText(one)].join("|");

test("lists each upstream once, with those that an intention allows by name", () => {
  const registered = [
    upstream("db"),
    upstream("db", { Datacenter: "dc1" }),
    upstream("db", { Datacenter: "dc2" }),
    upstream("mail"),
    upstream("nearest", { DestinationType: "prepared_query" }),
  ];
  const intentions = [
    intention("web", "api", "allow"),
    intention("web", "db", "allow"),
    intention("web", "vault", "deny"),
    intention("*", "public", "allow"),
    intention("*", "*", "deny"),
  ];
  expect(
    upstreamsOf({ service: "web", datacenter: "dc1" }, registered, intentions).map(format),
  ).toEqual([
    "api||false|Allowed by the intention web → api",
    "db||true|Allowed by the intention web → db",
    "db|dc2|true|Allowed by the intention web → db",
    "mail||true|Denied by the intention * → *",
    "nearest||true|",
  ]);
});

test("lists the downstreams, but not the wildcard", () => {
  const intentions = [intention("shop", "db", "allow"), intention("*", "db", "allow")];
  expect(downstreamsOf("db", ["web"], intentions).map(format)).toEqual([
    "shop||false|Allowed by the intention shop → db",
    "web||true|Allowed by the intention * → db",
  ]);
});
