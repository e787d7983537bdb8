import { expect, test } from "vitest";
import { checkJsonValues, checkRequest } from "./check-request.ts";

const LONGEST = "x".repeat(8000);
const LONG = `${LONGEST}x`;

test.each([
  ["Service.Tags", { Service: { Tags: ["a", LONG] } }],
  ["Checks.Status", { Checks: [{ Output: LONG, Status: LONG }] }],
  ["TaggedAddresses.config.Address", { TaggedAddresses: { config: { Address: LONG } } }],
  ["Auth.Code", { Auth: { Code: LONG } }],
  ["Auth.State", { Auth: { State: LONG } }],
  ["Requests.Segment", { Requests: [{ Resource: "key", Segment: LONG }] }],
  ["the request", [LONG]],
])("refuses a long text in %s", (path, args) => {
  expect(() => checkRequest(args, 10_000, "write")).toThrow(
    `${path} has a string with more than 8000 characters`,
  );
});

test.each([
  ["a name at the limit", { Name: LONGEST }],
  ["the output of a check", { Checks: [{ Output: LONG }] }],
  ["the settings of a sidecar", { sidecar_service: { proxy: { config: { a: [{ b: LONG }] } } } }],
  ["the filter of a subset", { Subsets: { v1: { Filter: LONG } } }],
  [
    "the longest key in a request of the KV replication",
    { Requests: [{ Resource: "key", Segment: LONGEST }] },
  ],
  ["the usage that a stopping server hands over", { Name: "run", Table: LONG }],
  ["bytes", { Payload: Buffer.from(LONG) }],
])("accepts %s", (_, args) => {
  expect(() => checkRequest(args, 10_000, "write")).not.toThrow();
});

test("limits the lists and maps in fields with free text", () => {
  const check = (Config: unknown) => () => checkRequest({ Config }, 100_000, "write");
  const keys = Array.from({ length: 32_769 }, (_, at) => `k${at}`);
  const mapOf = (count: number) => Object.fromEntries(keys.slice(0, count).map((key) => [key, 0]));
  expect(check({ a: LONG, list: keys.slice(1), map: mapOf(2048) })).not.toThrow();
  expect(check({ a: LONG, list: keys })).toThrow("Config.list has more than 32768 elements");
  expect(check({ a: LONG, map: mapOf(2049) })).toThrow("Config.map has more than 2048 keys");
});

test("counts the values of JSON, but not the punctuation in its texts", () => {
  const check = (value: unknown) => () => checkJsonValues(Buffer.from(JSON.stringify(value)));
  const listOf = (length: number, item: unknown) => Array.from({ length }, () => item);
  expect(check(listOf(32_768, [1, 2]))).not.toThrow();
  expect(check(['\\"'.concat("[,".repeat(300_000))])).not.toThrow();
  expect(check(listOf(32_769, [1, 2]))).toThrow("more than 32768 elements");
  expect(check(listOf(9, listOf(30_000, 0)))).toThrow("more than 262144 values");
});
