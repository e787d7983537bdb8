import type { CheckServiceNode } from "@rollcall/client";
import { expect, test } from "vitest";
import {
  commonTraitText,
  instanceOf,
  describeInstances,
  uncheckedText,
  type Instance,
} from "./instances.ts";

/** `node status`, with tags and metadata: `a critical v1 zone=x`. */
function instance(text: string): Instance {
  const [node = "", Status = "", ...traits] = text.split(" ");
  const Tags = traits.filter((trait) => !trait.includes("="));
  const Meta = Object.fromEntries(
    traits.filter((trait) => trait.includes("=")).map((trait) => trait.split("=")),
  );
  const record = {
    Node: { Node: node, Address: "10.0.0.1", Meta: null },
    Service: { ID: `web-${traits.join()}`, Service: "web", Address: "", Port: 80, Tags, Meta },
    Checks: [{ CheckID: "http", Status }],
  };
  return instanceOf(record as unknown as CheckServiceNode);
}

test.each([
  [
    "a critical zone=1 x=2, b critical zone=1, c passing zone=2 x=2",
    "Both failing instances have zone=1. No healthy instance does.",
  ],
  [
    "a critical v2, b warning v2, c critical v2, d passing v1",
    "All 3 failing instances have the v2 tag. No healthy instance does.",
  ],
  [
    "a critical v1, a critical v2, b passing v1",
    "Both failing instances are on node a. No healthy instance is.",
  ],
  ["a critical v2, b passing v1", ""],
  ["a critical v2, b critical v2", ""],
  ["a critical v2, b critical v2, c passing v2", ""],
])("%s: %s", (texts, expected) => {
  expect(commonTraitText(texts.split(", ").map(instance))).toBe(expected);
});

test.each([
  ["a critical, b passing, c warning", "1 of 3 instances is failing."],
  ["a critical, b critical", "Both instances are failing."],
  ["a warning", "The only instance is reporting a warning."],
  ["a passing, b passing", "Both instances are healthy."],
])("%s: %s", (texts, expected) => {
  expect(describeInstances(texts.split(", ").map(instance))).toBe(expected);
});

test("the address of an instance is that of its node if it has none, with brackets for IPv6", () => {
  const { record } = instance("a passing");
  const at = (Address: string, Port: number): string =>
    instanceOf({ ...record, Service: { ...record.Service, Address, Port } }).address;
  expect([at("", 80), at("::1", 80), at("db.example", 0)]).toEqual([
    "10.0.0.1:80",
    "[::1]:80",
    "db.example",
  ]);
});

test("says that an instance without a check of its own is only assumed to run", () => {
  const one = instance("a passing");
  const withCheckOf = (ServiceID: string): Instance => {
    const record = { ...one.record, Checks: [{ CheckID: "c", ServiceID, Status: "passing" }] };
    return instanceOf(record as unknown as CheckServiceNode);
  };
  expect(uncheckedText([withCheckOf("")])).toMatch(/^1 instance has no service-level health check/);
  expect(uncheckedText([withCheckOf(one.id)])).toBe("");
});
