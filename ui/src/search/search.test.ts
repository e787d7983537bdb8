import { expect, test } from "vitest";
import { dnsService, objectOf, searchNames } from "./search.ts";

test("orders exact names, prefixes, starts of words and other matches, and broken objects first among equals", () => {
  const names = ["precheck", "my-check", "check", "checkout", "check-b", "other"];
  const items = names.map((name) => ({ name, isBroken: name === "checkout" }));
  expect(searchNames(items, "Check ", 5).map(({ name }) => name)).toEqual([
    "check",
    "checkout",
    "check-b",
    "my-check",
    "precheck",
  ]);
});

test("returns the best of many matches", () => {
  const items = Array.from({ length: 10_000 }, (_, i) => ({ name: `service-${i}` }));
  expect(searchNames(items.toReversed(), "99", 3).map(({ name }) => name)).toEqual([
    "service-99",
    "service-990",
    "service-9900",
  ]);
});

test.each([
  ["web.service.consul", { service: "web", tag: "", dc: "" }],
  ["v2.web.service.dc2.consul.", { service: "web", tag: "v2", dc: "dc2" }],
  ["web.node.consul", undefined],
])("%s is the DNS name of %o", (text, expected) => {
  expect(dnsService(text)).toEqual(expected);
});

test.each([
  ["maintenance payments", "maintenance", "payments"],
  ["pay maint", "maintenance", "pay"],
  ["Fail over payments", "failover", "payments"],
  ["diagnose", "diagnose", ""],
  ["mai", "maintenance", undefined],
  ["main-db", "maintenance", undefined],
])("finds the object of an action in %s", (text, verb, object) => {
  expect(objectOf(text, verb)).toBe(object);
});
