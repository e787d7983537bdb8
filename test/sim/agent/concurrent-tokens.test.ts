/**
 * Two tokens write the same record at once, on a complete server: the second write arrives before
 * the first one is applied.
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import { simPlatform } from "../../../src/platform/sim/index.ts";
import { startTestAgent } from "../../../src/agent/testkit.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const ROOT = "11111111-2222-4333-8444-555555555555";
const WEB = "22222222-2222-4333-8444-555555555555";
const WEB_RULES = `
  service "web" { policy = "write" intentions = "write" }
  query "web" { policy = "write" }
  key "flag" { policy = "read" }`;
const NODE = { Node: "external", Address: "10.0.0.2", SkipNodeUpdate: true };

type Request = readonly [token: string, method: string, path: string, body?: object];

let agent: SimAgent;

function sendTogether(...requests: readonly Request[]) {
  const responses = requests.map(([token, method, path, body]) =>
    agent.request(`${method} ${path}`, body, token),
  );
  return agent.platform.clock.until(Promise.all(responses));
}

const statusesOf = async (...requests: readonly Request[]): Promise<number[]> =>
  (await sendTogether(...requests)).map(({ status }) => status);

/** Returns the JSON body of a request that must succeed. */
async function send(...request: Request): Promise<unknown> {
  const [response] = await sendTogether(request);
  expect(response).toMatchObject({ status: 200 });
  return JSON.parse(String(response?.body));
}

beforeAll(async () => {
  const acl = `acl { enabled = true default_policy = "deny" tokens { master = "${ROOT}" } }`;
  agent = await startTestAgent(acl, {
    platform: simPlatform({ seed: "concurrent writes", hostname: "n1" }),
    argv: ["-server", "-bootstrap", "-data-dir=/data", "-bind=127.0.0.1"],
  });
  await agent.platform.clock.run(10_000);
  await send(ROOT, "PUT", "/v1/acl/policy", { Name: "web", Rules: WEB_RULES });
  await send(ROOT, "PUT", "/v1/acl/token", { SecretID: WEB, Policies: [{ Name: "web" }] });
  await send(ROOT, "PUT", "/v1/catalog/register", NODE);
});
afterAll(() => agent[Symbol.asyncDispose]());

test("a token cannot replace a service that another one is registering", async () => {
  const register = (token: string, ID: string, Service: string): Request => [
    token,
    "PUT",
    "/v1/catalog/register",
    { ...NODE, Service: { ID, Service } },
  ];
  const writes = [register(ROOT, "a", "db"), register(WEB, "a", "web"), register(WEB, "b", "web")];
  expect(await statusesOf(...writes)).toEqual([200, 403, 200]);
});

test("a token cannot replace a prepared query that another one is renaming", async () => {
  const path = "/v1/query";
  const recordOf = (Name: string) => ({ Name, Service: { Service: "web" } });
  const { ID } = (await send(WEB, "POST", path, recordOf("web"))) as { ID: string };
  const statuses = await statusesOf(
    [ROOT, "PUT", `${path}/${ID}`, recordOf("db")],
    [WEB, "PUT", `${path}/${ID}`, recordOf("web")],
  );
  expect(statuses).toEqual([200, 403]);
  expect(await send(ROOT, "GET", path)).toMatchObject([recordOf("db")]);
});

test("a transaction that the leader retries cannot replace a service that was registered meanwhile", async () => {
  const setService = (Service: string) => ({
    Service: { Verb: "set", Node: NODE.Node, Service: { ID: "c", Service } },
  });
  // The new key makes the first attempt of `get-or-empty` fail.
  const statuses = await statusesOf(
    [ROOT, "PUT", "/v1/txn", [{ KV: { Verb: "set", Key: "flag" } }]],
    [WEB, "PUT", "/v1/txn", [{ KV: { Verb: "get-or-empty", Key: "flag" } }, setService("web")]],
    [ROOT, "PUT", "/v1/txn", [setService("cache")]],
  );
  expect(statuses).toEqual([200, 409, 200]);
  expect(await send(ROOT, "GET", "/v1/catalog/service/cache")).toHaveLength(1);
});
