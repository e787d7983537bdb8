/** Tests what `kv import` says about input that isn't an export. */
import { expect, test } from "vitest";
import { runScripted } from "../testkit.ts";

const responses = [{ status: 200, body: "true" }];
const runImport = (data: string) => runScripted({ args: ["kv", "import", data], responses });

test.each([
  ["kv.json", "To import a file, put @ before its name"],
  ["2024.json", "To import a file, put @ before its name"],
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

test("doesn't repeat its argument, which can be the content of a file", async () => {
  const { stderr } = await runImport("password=hunter2");
  expect(stderr).toContain("Cannot unmarshal data");
  expect(stderr).not.toContain("hunter2");
});

test("keeps the expiry time in a response of the HTTP API", async () => {
  const withField = async (name: string) =>
    (await runImport(`[{"Key": "a", "Value": "MQ==", "${name}": 9000000000000}]`)).requests;
  const requests = await withField("ExpiresAt");
  expect(requests[0]?.body).toContain('"ExpiresAt":9000000000000');
  expect(requests).toEqual(await withField("expires_at"));
});
