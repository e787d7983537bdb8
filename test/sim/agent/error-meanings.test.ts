/**
 * An error keeps its meaning on its way from a server through a client agent, whatever names it
 * quotes.
 *
 * @module-tag extended
 */
import { expect, test } from "vitest";
import { startTestAgent } from "../../../src/agent/testkit.ts";
import { classifyError, UNKNOWN_EFFECT } from "../../../src/errors/index.ts";
import { MISLEADING_NAMES } from "../../../src/errors/testkit.ts";
import { startWorld, type SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const ROOT = "11111111-1111-4111-8111-111111111111";
const NO_SESSION = "22222222-2222-4222-8222-222222222222";
const aclOf = (policy: string): string => `acl { enabled = true, default_policy = "${policy}",
  tokens { initial_management = "${ROOT}", agent = "${ROOT}" } }`;

type Request = readonly [method: string, path: string, body?: unknown];

/** Returns requests that use a name for a key, a service and a check. Most of them can fail. */
function requestsAbout(name: string): Request[] {
  const inPath = encodeURIComponent(name);
  const node = { Node: "x", Address: "10.9.0.1" };
  const check = { CheckID: name, Name: name };
  return [
    ["GET", `/v1/kv/${inPath}`],
    ["PUT", `/v1/kv/${inPath}`, 1],
    ["PUT", `/v1/kv/${inPath}?acquire=${NO_SESSION}`, 1],
    ["PUT", "/v1/txn", [{ KV: { Verb: "cas", Key: name, Index: 1 } }]],
    ["DELETE", `/v1/kv/${inPath}`],
    ["PUT", "/v1/txn", [{ KV: { Verb: "get", Key: name } }]],

    ["PUT", "/v1/catalog/register", { ...node, Check: { ...check, ServiceID: name } }],
    ["PUT", "/v1/catalog/register", { ...node, Service: { Service: name } }],
    ["GET", `/v1/health/service/${inPath}`],
    [
      "PUT",
      "/v1/txn",
      [{ Service: { Verb: "cas", ...node, Service: { ID: name, Service: name } } }],
    ],
    ["PUT", "/v1/catalog/deregister", { ...node, ServiceID: name }],
    ["PUT", "/v1/catalog/deregister", { ...node, ServiceID: name }],
    ["GET", `/v1/config/service-defaults/${inPath}`],
    ["PUT", "/v1/agent/service/register", { Name: name }],
    ["PUT", `/v1/agent/service/deregister/${inPath}`],
    ["GET", `/v1/agent/service/${inPath}`],

    ["PUT", "/v1/session/create", { Node: "x", NodeChecks: [name] }],
    ["PUT", "/v1/catalog/register", { ...node, Check: check }],
    ["PUT", "/v1/session/create", { Node: "x", NodeChecks: [name] }],
    ["PUT", "/v1/catalog/deregister", { ...node, CheckID: name }],
    ["PUT", "/v1/catalog/deregister", { ...node, CheckID: name }],
    ["PUT", `/v1/agent/check/pass/${inPath}`],
  ];
}

/** Returns the status of a response, and the meaning of each error in it. */
async function outcomeOf(agent: SimAgent, name: string, [method, path, json]: Request) {
  const { status, body } = await agent.call(`${method} ${path}`, JSON.stringify(json));
  const texts =
    status === 409 ? (JSON.parse(body) as TxnErrors).Errors.map(({ What }) => What) : [body];
  const meanings = (status === 200 ? [] : texts).map((text) => {
    const { missingPermission, ...meaning } = classifyError(text);
    const warns = text.replaceAll(name, "").includes(UNKNOWN_EFFECT);
    return { ...meaning, access: missingPermission?.access, warns };
  });
  return { status, meanings };
}
type TxnErrors = Readonly<{ Errors: readonly Readonly<{ What: string }>[] }>;

test.each([
  ["deny", [403, 403]],
  ["allow", [404, 200]],
])("with the default policy %s, no name changes a status or a meaning", async (policy, ofKey) => {
  await using cluster = await startWorld("s1", { hcl: aclOf(policy) });
  const server = await cluster.leader();
  const client = await cluster.startClient(aclOf(policy));
  await cluster.clock.run(3000);
  const headers = { "X-Consul-Token": ROOT };
  const body = JSON.stringify({ Node: "x", Address: "10.9.0.1" });
  const register = { method: "PUT", path: "/v1/catalog/register", headers, body };
  await cluster.clock.until(server.send(register));

  for (const agent of [client, server]) {
    const outcomesOf = async (name: string) => {
      const outcomes = [];
      for (const [at, request] of requestsAbout(name).entries()) {
        const label = `${agent.name}: ${at}. ${request[1].split("/")[2]}`;
        outcomes.push({ label, ...(await outcomeOf(agent, name, request)) });
      }
      return outcomes;
    };
    const usual = await outcomesOf("a plain name");
    expect(usual.slice(0, 2).map(({ status }) => status)).toEqual(ofKey);
    for (const name of MISLEADING_NAMES) expect(await outcomesOf(name), name).toEqual(usual);
  }
});

test("a client agent that has never reached a server does not blame the token", async () => {
  const argv = ["-data-dir=/data", "-bind=127.0.0.1", "-node=c1"];
  await using agent = await startTestAgent(aclOf("deny"), { argv });
  const get = async (path: string, token: string) => {
    const { status, body } = await agent.call(`GET ${path}`, undefined, token);
    return [status, classifyError(body).reason];
  };

  expect(await get("/v1/agent/self", ROOT)).toEqual([403, "token-unresolved"]);
  expect(await get("/v1/agent/self", "")).toEqual([403, "token-unresolved"]);
  expect(await get("/v1/agent/members", "")).toEqual([200, undefined]);
  expect(await get("/v1/kv/a", ROOT)).toEqual([500, "no-servers"]);
});
