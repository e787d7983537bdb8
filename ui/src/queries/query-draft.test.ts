import type { CheckServiceNode, PreparedQuery } from "@rollcall/client";
import { expect, test } from "vitest";
import { instanceOf } from "../../../src/status/index.ts";
import { applyDraft, draftOf, requirementsOf, selects, validateDraft } from "./query-draft.ts";

const queryOf = (fields: object) =>
  ({
    Name: "web",
    Token: "secret",
    DNS: { TTL: "" },
    Service: { Service: "web", Near: "", ...fields },
  }) as PreparedQuery;

test.each([
  { Failover: { NearestN: 2, Datacenters: ["dc3", "dc2"] } },
  { Failover: { Targets: [{ Peer: "east" }, { Datacenter: "dc2" }] } },
  { Tags: ["a,b"], ServiceMeta: { zone: "a" } },
])("saving an unchanged draft keeps %j", (fields) => {
  const query = queryOf(fields);
  expect(applyDraft(query, draftOf(query))).toMatchObject(query);
});

test.each([
  [{ targets: ["peer:east"], nearestCount: 1 }, "cannot be combined"],
  [{ nearestCount: -1 }, "0 or more"],
  [{ name: " " }, "enter a name"],
  [{ name: "my query" }, "in DNS"],
  [{ service: " " }, "enter a service"],
  [{ ttl: "-5s" }, "must be a duration"],
  [{ ttl: "5" }, "must be a duration"],
])("refuses a draft with %j", (fields, fault) => {
  expect(validateDraft(undefined, { ...draftOf(undefined, "web"), ...fields })).toContain(fault);
});

test.each(["", "my query"])("accepts the stored name %j", (Name) => {
  const query = { ...queryOf({}), Name };
  expect(validateDraft(query, { ...draftOf(query), ttl: "1m30s" })).toBeUndefined();
});

test("names each filter of a query", () => {
  const filters = { Tags: ["v2", "!canary"], NodeMeta: { zone: "a" }, OnlyPassing: true };
  expect(requirementsOf(queryOf(filters))).toEqual([
    "has no warning",
    "has the v2 tag",
    "lacks the canary tag",
    "is on a node with zone=a",
  ]);
});

test.each([
  [{}, true],
  [{ OnlyPassing: true }, false],
  [{ Tags: ["V2", "!canary"] }, true],
  [{ Tags: ["!v2"] }, false],
  [{ Tags: ["v1"] }, false],
  [{ NodeMeta: { zone: "b" } }, false],
  [{ ServiceMeta: { zone: "b" } }, false],
])("a query with %j selects a v2 instance that has a warning: %s", (fields, expected) => {
  const record: object = {
    Node: {},
    Service: { Tags: ["v2"] },
    Checks: [{ CheckID: "disk", Status: "warning" }],
  };
  expect(selects(queryOf(fields), instanceOf(record as CheckServiceNode))).toBe(expected);
});
