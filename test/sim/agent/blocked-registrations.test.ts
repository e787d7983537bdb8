/**
 * Services and checks whose tokens cannot write the catalog. The agent's token may write only its
 * node.
 */
import { expect, test } from "vitest";
import { startTestAgent } from "../../../src/agent/testkit.ts";

const ROOT = "11111111-1111-4111-8111-111111111111";
const AGENT = "22222222-2222-4222-8222-222222222222";
const MINUTE_MS = 60_000;

async function startAgent(hcl = "", hasAgentToken = true) {
  const agent = await startTestAgent(`${hcl}
    acl { enabled = true, default_policy = "deny", tokens { initial_management = "${ROOT}", agent = "${AGENT}" } }`);
  const { clock } = agent.platform;
  const send = (method: string, path: string, token = ROOT, body?: object) =>
    agent.json<never>(`${method} ${path}`, body, token);
  const NodeIdentities = [{ NodeName: "n1", Datacenter: "dc1" }];
  if (hasAgentToken) await send("PUT", "/v1/acl/token", ROOT, { SecretID: AGENT, NodeIdentities });
  await clock.run(3 * MINUTE_MS);
  return {
    send,
    clock,
    lines: agent.lines,
    createToken: async () => {
      const body = { ServiceIdentities: [{ ServiceName: "web" }], NodeIdentities };
      const token: Record<"SecretID" | "AccessorID", string> = await send(
        "PUT",
        "/v1/acl/token",
        ROOT,
        body,
      );
      return {
        secret: token.SecretID,
        remove: () => send("DELETE", `/v1/acl/token/${token.AccessorID}`),
      };
    },
    countHealthy: async () =>
      ((await send("GET", "/v1/health/service/web?passing")) as unknown[]).length,
    countRefused: async () => {
      await clock.run(20_000);
      const { Gauges }: { Gauges: { Name: string; Value: number }[] } = await send(
        "GET",
        "/v1/agent/metrics",
      );
      return Gauges.find(({ Name }) => Name.endsWith("agent.sync.refused"))?.Value;
    },
    [Symbol.asyncDispose]: () => agent[Symbol.asyncDispose](),
  };
}

const CHECK = { TTL: "10m", Status: "passing" };
const REGISTER = "/v1/agent/service/register";

test("a service whose token was deleted leaves the catalog when it fails, and returns with a new token", async () => {
  await using agent = await startAgent();
  const token = await agent.createToken();
  await agent.send("PUT", REGISTER, token.secret, { Name: "web", Check: CHECK });
  await token.remove();
  await agent.clock.run(5 * MINUTE_MS);
  expect([await agent.countHealthy(), await agent.countRefused()]).toEqual([1, 0]);

  await agent.send("PUT", "/v1/agent/check/fail/service:web");
  await agent.clock.run(9000);
  expect(await agent.countHealthy()).toBe(1);
  await agent.clock.run(1100);
  expect(await agent.countHealthy()).toBe(0);
  await agent.clock.run(5 * MINUTE_MS);
  expect([await agent.countHealthy(), await agent.countRefused()]).toEqual([0, 2]);
  expect(agent.lines.join()).toContain("Keeping a failed service out of the catalog");

  await agent.send("PUT", REGISTER, (await agent.createToken()).secret, {
    Name: "web",
    Check: CHECK,
  });
  await agent.send("PUT", "/v1/agent/check/pass/service:web");
  expect([await agent.countHealthy(), await agent.countRefused()]).toEqual([1, 0]);
});

test("a service stays out of the catalog while a check with a deleted token of its own is critical", async () => {
  await using agent = await startAgent();
  const token = await agent.createToken();
  await agent.send("PUT", REGISTER, ROOT, { Name: "web" });
  const check = { ...CHECK, Name: "c", ServiceID: "web" };
  await agent.send("PUT", "/v1/agent/check/register", token.secret, check);
  await token.remove();
  await agent.send("PUT", "/v1/agent/check/fail/c");
  await agent.clock.run(5 * MINUTE_MS);
  expect(await agent.countHealthy()).toBe(0);
  expect(agent.lines.filter((line) => line.includes("Synced service"))).toHaveLength(1);
  await agent.send("PUT", "/v1/agent/check/pass/c");
  await agent.clock.run(3 * MINUTE_MS);
  expect(await agent.countHealthy()).toBe(1);
});

test("a check of the node reports its status after its token was deleted", async () => {
  await using agent = await startAgent();
  const token = await agent.createToken();
  await agent.send("PUT", REGISTER, ROOT, { Name: "web" });
  await agent.send("PUT", "/v1/agent/check/register", token.secret, { ...CHECK, Name: "disk" });
  await token.remove();
  await agent.send("PUT", "/v1/agent/check/fail/disk");
  expect(await agent.countHealthy()).toBe(0);
  await agent.send("PUT", "/v1/agent/check/pass/disk");
  expect(await agent.countHealthy()).toBe(1);
});

test("?explain names a local instance that ACLs block, for callers that may read it", async () => {
  await using agent = await startAgent('service { name = "web", id = "web-1" }');
  const Error = expect.stringContaining("lacks permission 'service:write'") as string;
  const Excluded = [{ Node: "n1", ServiceID: "web-1", Reasons: [{ Kind: "registration", Error }] }];
  for (const query of ["explain", "explain=dns"]) {
    expect(await agent.send("GET", `/v1/health/service/web?${query}`)).toMatchObject({ Excluded });
  }
  const nothing = { Instances: [], Excluded: [] };
  expect(await agent.send("GET", "/v1/health/service/web?explain", "")).toEqual(nothing);
  expect(await agent.send("GET", "/v1/health/service/other?explain")).toEqual(nothing);
});

test("the log names the key of an unknown agent token", async () => {
  await using agent = await startAgent("", false);
  for (const text of ["failed to read remote state", "Node info update", "Coordinate update"]) {
    expect(agent.lines.find((line) => line.includes(text))).toContain(
      "acl.tokens.agent is unknown",
    );
  }
});
