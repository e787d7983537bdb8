/**
 * `GET /v1/agent/cluster`, which needs a recovery token and a data directory.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { startTestAgent } from "../../../src/agent/testkit.ts";
import { OpenApiConformance } from "../../interop/consul-1.16/api-comparison/openapi-conformance.ts";

test("/v1/openapi.json declares the state of an empty server", async () => {
  await using server = await startTestAgent(
    'acl { enabled = true tokens { agent_recovery = "recovery" } }',
    { argv: ["-server", "-data-dir=/data", "-bind=127.0.0.1"] },
  );
  const path = "/v1/agent/cluster";
  const response = await server.call(`GET ${path}`, undefined, "recovery");
  expect(JSON.parse(response.body)).toMatchObject({ Servers: [{ State: "empty" }] });
  const { body } = await server.send({ path: "/v1/openapi.json" });
  const openApi = new OpenApiConformance(JSON.parse(body));
  expect(openApi.findViolations("GET", path, response)).toEqual([]);
  expect([...openApi.checked]).toEqual([`GET ${path} 200`]);
});
