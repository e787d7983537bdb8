/** The responses of the first table are from Consul 1.8.7 with ACLs and Connect disabled. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import { startTestServer, type TestServer } from "../testkit.ts";

let server: TestServer;
beforeAll(async () => {
  server = await startTestServer({
    platform: simPlatform({ seed: 1 }),
    handlers: { "Status.Leader": () => "127.0.0.1:8300" },
  });
});
afterAll(() => server[Symbol.asyncDispose]());

const STATE = "/v1/internal/federation-state";
test.each<[string, string, number, string]>([
  ["PUT", `${STATE}s`, 405, "method PUT not allowed"],
  ["GET", "/v1/federation-states", 404, "Invalid URL path: not a recognized HTTP API endpoint\n"],
  ["GET", "/v1/discovery-chain/", 400, "Missing chain name"],
  ["DELETE", "/v1/config/zz/web", 400, "invalid config entry kind: zz"],
  ["DELETE", "/v1/config/web", 404, "Must provide both a kind and name to delete"],
])("%s %s: %d %s", async (method, path, status, body) => {
  expect(await server.send({ method, path })).toMatchObject({ status, body });
});

test.each([
  "/v1/internal/ui/gateway-services-nodes/edge",
  "/v1/internal/ui/gateway-intentions/edge",
  "/v1/internal/ui/service-topology/web",
])("refuses %s instead of returning an empty result", async (path) => {
  const body = "This endpoint is not supported by Rollcall";
  expect(await server.send({ path })).toMatchObject({ status: 400, body });
});
