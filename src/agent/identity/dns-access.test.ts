import { expect, test } from "vitest";
import { startTestAgent } from "../testkit.ts";

const ROOT = "11111111-2222-4333-8444-555555555555";
const WARNING = "DNS responses will contain no services";

async function linesOf(defaultPolicy: string, dnsToken = ""): Promise<string> {
  const tokens = `tokens { initial_management = "${ROOT}" dns = "${dnsToken}" }`;
  const hcl = `acl { enabled = true default_policy = "${defaultPolicy}" ${tokens} }`;
  await using agent = await startTestAgent(hcl);
  await agent.platform.clock.run(60_000);
  return agent.lines.join("\n");
}

test("warns at startup if the token of DNS requests may read nothing", async () => {
  const lines = await linesOf("deny");
  expect(lines).toContain(WARNING);
  expect(lines).toContain("missing=node:read,service:read");
  expect(await linesOf("allow")).not.toContain(WARNING);
  expect(await linesOf("deny", ROOT)).not.toContain(WARNING);
});

test("warns if the token of DNS requests does not exist", async () => {
  const lines = await linesOf("deny", "unknown");
  expect(lines).toContain("DNS requests will fail: their token is invalid: error=");
});

test("after the policy of DNS is deleted, the agent warns, and ?explain=dns names the permission", async () => {
  const DNS = "22222222-2222-4333-8444-555555555555";
  await using agent = await startTestAgent(`node_name = "n1"
    acl { enabled = true default_policy = "deny" tokens { initial_management = "${ROOT}" dns = "${DNS}" } }`);
  const { clock } = agent.platform;
  const send = <T>(request: string, body?: object, token = ROOT) =>
    agent.json<T>(request.replace(" ", " /v1/"), body, token);
  type Explained = { Instances: unknown[]; Excluded: { Reasons: { Error: string }[] }[] };
  const explain = async (token = ROOT) => {
    const found = await send<Explained>("GET health/service/web?explain=dns", undefined, token);
    return [found.Instances.length, ...found.Excluded.map(({ Reasons }) => Reasons[0]?.Error)];
  };
  const count = (text: string): number => agent.lines.filter((line) => line.includes(text)).length;
  const SERVICES = 'service_prefix "" { policy = "read" }';
  const ALL = { Name: "dns", Rules: `${SERVICES} node_prefix "" { policy = "read" }` };
  const { ID } = await send<{ ID: string }>("PUT acl/policy", ALL);
  const token = { SecretID: DNS, Policies: [{ ID }] };
  const { AccessorID } = await send<{ AccessorID: string }>("PUT acl/token", token);
  await send("PUT agent/service/register", { Name: "web" });
  await clock.run(60_000);
  expect([await explain(), count(WARNING)]).toEqual([[1], 0]);

  const SUBJECT = "The DNS token on n1 (acl.tokens.dns)";
  await send(`PUT acl/policy/${ID}`, { ...ALL, Rules: SERVICES });
  expect(await explain()).toEqual([0, `${SUBJECT} lacks node:read on "n1"`]);
  await send(`PUT acl/policy/${ID}`, ALL);
  // The permissions of DNS reveal nothing to a caller without permissions.
  expect(await explain("anonymous")).toEqual([0]);

  await send(`DELETE acl/policy/${ID}`);
  const lacksBoth = `${SUBJECT} lacks service:read on "web" and node:read on "n1"`;
  expect(await explain()).toEqual([0, lacksBoth]);
  await clock.run(60_000);
  expect(count(WARNING)).toBe(1);
  expect(count("docs/runbooks/tokens.md#a-deleted-policy")).toBe(1);
  await clock.run(180_000);
  expect(count(WARNING)).toBe(1);

  await send(`PUT acl/token/${AccessorID}`, {
    TemplatedPolicies: [{ TemplateName: "builtin/dns" }],
  });
  await clock.run(60_000);
  expect([await explain(), count("can read services again")]).toEqual([[1], 1]);

  await send(`DELETE acl/token/${AccessorID}`);
  expect(await explain()).toEqual([0, `${SUBJECT} is refused: ACL not found`]);
  await clock.run(90_000);
  expect(count("their token is invalid")).toBe(1);
});
