import { expect, test } from "vitest";
import { refuseLongNames } from "./long-names.ts";

const LONGEST = "x".repeat(8000);
const LONG = `${LONGEST}x`;

test.each([
  ["Service.Tags", { Service: { Tags: ["a", LONG] } }],
  ["Checks.Status", { Checks: [{ Output: LONG, Status: LONG }] }],
  ["TaggedAddresses.config.Address", { TaggedAddresses: { config: { Address: LONG } } }],
  ["Auth.Code", { Auth: { Code: LONG } }],
  ["Auth.State", { Auth: { State: LONG } }],
  ["Requests.Segment", { Requests: [{ Resource: "key", Segment: "x".repeat(8193) }] }],
  ["the request", [LONG]],
])("refuses a long text in %s", (path, args) => {
  expect(() => refuseLongNames(args)).toThrow(`${path} has a text with more than 8000 characters`);
});

test.each([
  ["a name at the limit", { Name: LONGEST }],
  ["the output of a check", { Checks: [{ Output: LONG }] }],
  ["the settings of a sidecar", { sidecar_service: { proxy: { config: { a: [{ b: LONG }] } } } }],
  ["the filter of a subset", { Subsets: { v1: { Filter: LONG } } }],
  [
    "the longest key in a request of the KV replication",
    { Requests: [{ Resource: "key", Segment: "x".repeat(8192) }] },
  ],
  ["bytes", { Payload: Buffer.from(LONG) }],
])("accepts %s", (_, args) => {
  expect(() => refuseLongNames(args)).not.toThrow();
});
