/** Tests what `kv import` says about input that isn't an export. */
import { expect, test } from "vitest";
import { runScripted } from "../testkit.ts";

const responses = [{ status: 200, body: "true" }];
const runImport = (data: string) => runScripted({ args: ["kv", "import", data], responses });

test.each([
  ["kv.json", "To import a file, put @ before its name: @kv.json"],
  ["2024.json", "To import a file, put @ before its name: @2024.json"],
  ['{"a": "b"}', 'The data must be a list in the format of "rollcall kv export"'],
  ['[{"key": "a", "valeu": "MQ=="}]', 'unknown field "valeu"'],
  ['[{"key": "a"}, {"key": "b", "namespace": "shop"}]', 'b belongs to the "shop" namespace'],
  ['[{"key": "a", "partition": "eu"}]', 'a belongs to the "eu" partition'],
])("refuses %s with the cause", async (data, cause) => {
  const { exitCode, stderr, requests } = await runImport(data);
  expect(stderr).toContain(cause);
  expect({ exitCode, requests }).toEqual({ exitCode: 1, requests: [] });
});

test.each([
  '[{"key": "a", "value": "MQ==", "namespace": "default", "partition": "default"}]',
  '[{"LockIndex": 1, "Key": "a", "Flags": 0, "Value": "MQ==", "Session": "s", "CreateIndex": 5, "ModifyIndex": 6}]',
])("imports %s", async (data) => {
  const { exitCode, requests } = await runImport(data);
  expect(requests).toEqual([{ request: "PUT /v1/kv/a", body: "1" }]);
  expect(exitCode).toBe(0);
});
