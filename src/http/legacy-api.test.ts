/**
 * The effects of `api_compatibility` on responses. interop/consul-1.8/http-fixtures.test.ts
 * compares all recorded responses.
 */
import { describe, expect, test } from "vitest";
import { simPlatform } from "../platform/sim/index.ts";
import { legacyError, type ApiGeneration } from "./legacy-api.ts";
import { fakeAgent, META, startTestServer, TEST_CONFIG } from "./testkit.ts";
import { RollcallError } from "../errors/index.ts";

const serverOf = (apiCompatibility: ApiGeneration) =>
  startTestServer({
    platform: simPlatform({ seed: 1 }),
    agent: fakeAgent({
      registerCheck: () =>
        Promise.reject(new RollcallError("request/not-found", 'ServiceID "web" does not exist')),
    }),
    handlers: {
      "KVS.Get": () => ({ value: { Entries: [] }, meta: { ...META, IsFilteredByAcls: true } }),
      "Session.Get": () => ({ value: { Sessions: [] }, meta: META }),
      "Txn.Read": () => ({ value: { Results: [], Errors: null }, meta: META }),
    },
    config: { http: { ...TEST_CONFIG.http, apiCompatibility } },
  });

const CHECK = { Name: "c", TTL: "1m", ServiceID: "web" };
const OPERATIONS = Array.from({ length: 65 }, () => ({}));

const NEW_HEADERS = [
  "X-Consul-Default-Acl-Policy: allow",
  "X-Consul-Query-Backend: blocking-query",
  "X-Consul-Results-Filtered-By-Acls: true",
];
test.each([
  ["1.8", []],
  ["current", NEW_HEADERS],
] as const)("headers with api_compatibility = %s", async (generation, expected) => {
  await using server = await serverOf(generation);
  const { headers } = await server.send({ path: "/v1/kv/a" });
  const lines = headers.map((header) => header.join(": "));
  expect(lines.filter((line) => NEW_HEADERS.includes(line)).toSorted()).toEqual(expected);
});

describe.each([
  ["GET", "/", undefined, [200, "Consul Agent"], [200, /UI disabled/]],
  ["GET", "/v1/nope", undefined, [404, /^$/], [404, /not a recognized HTTP API endpoint\n$/]],
  ["GET", "/nope", undefined, [404, /^$/], [404, /ensure the path starts with '\/v1\/'\n$/]],
  [
    "PUT",
    "/v1/agent/service/deregister/web",
    undefined,
    [200, ""],
    [404, /Unknown service ID "web"/],
  ],
  ["PUT", "/v1/agent/check/pass/c", undefined, [200, ""], [404, /Unknown check ID "c"/]],
  ["PUT", "/v1/agent/check/register", CHECK, [500, "does not exist"], [404, "does not exist"]],
  ["DELETE", "/v1/operator/raft/peer", undefined, [400, /^Bad request: Must/], [400, /^Must/]],
  [
    "GET",
    "/v1/session/info/nope",
    undefined,
    [500, "failed session lookup: index error: UUID must be 36 characters"],
    [200, "[]"],
  ],
  ["PUT", "/v1/txn", OPERATIONS, [413, "(65 > 64)"], [200, "Results"]],
] as const)("%s %s", (method, path, body, old, current) => {
  test.each([
    ["1.8", old],
    ["current", current],
  ] as const)("api_compatibility = %s", async (generation, [status, text]) => {
    await using server = await serverOf(generation);
    const sent = body === undefined ? {} : { body: JSON.stringify(body) };
    const response = await server.send({ method, path, ...sent });
    expect(response.status).toBe(status);
    expect(response.body).toMatch(text);
  });
});

const FORWARDED = "rpc error making call: ";

test.each([
  [
    "/v1/kv/a",
    `${FORWARDED}raft apply failed: invalid session "a"`,
    `${FORWARDED}invalid session "a"`,
  ],
  ["/v1/kv/a", 'invalid session "raft apply failed: "', 'invalid session "raft apply failed: "'],
  [
    "/v1/agent/join/a",
    "* Failed to join [::1]:8301: EOF\n* Failed to join 10.0.0.1:1: EOF",
    "* Failed to join ::1: EOF\n* Failed to join 10.0.0.1: EOF",
  ],
  ["/v1/acl/token/", "Missing token AccessorID", "Bad request: Missing token ID"],
  ["/v1/operator/keyring", "Request decode failed: EOF", "Bad request: Request decode failed: EOF"],
  ["/v1/session/create", "Request decode failed: EOF", "Request decode failed: EOF"],
  [
    "/v1/agent/connect/ca/leaf/",
    "URI must be either service, agent, server, or kind",
    "URI must be either service or agent",
  ],
])("translates an error of %s for Consul 1.8: %j", (path, text, expected) => {
  expect(legacyError({ status: 500, text }, path)).toEqual({ status: 500, text: expected });
});
