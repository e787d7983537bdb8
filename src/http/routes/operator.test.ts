/**
 * `/v1/operator/autopilot/configuration`: unsigned 64-bit numbers. The error texts are from Consul
 * 1.8.7.
 */
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { DEFAULT_AUTOPILOT, type AutopilotConfig } from "../../model/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { startTestServer, type TestServer } from "../testkit.ts";

const PATH = "/v1/operator/autopilot/configuration";
let server: TestServer;
let stored: AutopilotConfig;
beforeEach(() => {
  stored = DEFAULT_AUTOPILOT;
});
beforeAll(async () => {
  server = await startTestServer({
    platform: simPlatform({ seed: 1 }),
    handlers: {
      "Operator.AutopilotGetConfiguration": () => stored,
      "Operator.AutopilotSetConfiguration": ({ Config }) => {
        stored = Config;
        return true;
      },
    },
  });
});
afterAll(() => server[Symbol.asyncDispose]());

test.each([
  '"MaxTrailingLogs":18446744073709551615,"MinQuorum":0',
  '"MaxTrailingLogs":9007199254740993,"MinQuorum":4294967296',
])("preserves 64-bit numbers: %s", async (numbers) => {
  const put = await server.send({ method: "PUT", path: PATH, body: `{${numbers}}` });
  expect(put).toMatchObject({ status: 200, body: "true" });
  expect((await server.send({ path: PATH })).body).toContain(numbers);
});

const unmarshalError = (value: string, field: string, type: string): string =>
  `cannot unmarshal ${value} into Go struct field AutopilotConfiguration.${field} of type ${type}`;
test.each([
  ['{"MaxTrailingLogs":-1}', unmarshalError("number -1", "MaxTrailingLogs", "uint64")],
  ['{"MaxTrailingLogs":1.5}', unmarshalError("number 1.5", "MaxTrailingLogs", "uint64")],
  ['{"MaxTrailingLogs":"5"}', unmarshalError("string", "MaxTrailingLogs", "uint64")],
  [
    '{"MaxTrailingLogs":18446744073709551616}',
    unmarshalError("number 18446744073709551616", "MaxTrailingLogs", "uint64"),
  ],
  ['{"MinQuorum":-1}', unmarshalError("number -1", "MinQuorum", "uint")],
  ['{"MinQuorum":1e3}', unmarshalError("number 1e3", "MinQuorum", "uint")],
  ["[]", "cannot unmarshal array into Go value of type api.AutopilotConfiguration"],
])("rejects %s", async (body, error) => {
  const response = await server.send({ method: "PUT", path: PATH, body });
  expect(response.status).toBe(400);
  expect(response.body).toBe(`Error parsing autopilot config: json: ${error}`);
  expect(stored).toBe(DEFAULT_AUTOPILOT);
});
