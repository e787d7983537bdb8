import type { CheckServiceNode, PreparedQuery } from "@rollcall/client";
import { expect, test } from "vitest";
import { instanceOf } from "../../../src/status/index.ts";
import { applyDraft, draftOf, selects } from "./query-draft.ts";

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

test("refuses peers together with nearest datacenters", () => {
  const draft = { ...draftOf(undefined, "web"), targets: ["peer:east"], nearestCount: 1 };
  expect(() => applyDraft(undefined, draft)).toThrow("cannot be combined");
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
