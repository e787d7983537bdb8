/** Requests of browsers under a hostname that the agent does not know. */
import { expect, test } from "vitest";
import { startTestAgent } from "../../../src/agent/testkit.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const ROOT = "11111111-1111-4111-8111-111111111111";
const USER = "22222222-2222-4222-8222-222222222222";
const DEFAULT = "aaaaaaaa-3333-4333-8333-333333333333";
const UNKNOWN = "44444444-4444-4444-8444-444444444444";
const FORWARDED = {
  Host: "consul.example.com",
  Origin: "https://consul.example.com",
  "Sec-Fetch-Site": "same-origin",
};
/** Without TLS, browsers do not send `Sec-Fetch-Site`. */
const REPLACED = { Host: "127.0.0.1:8500", Origin: "http://consul.example.com" };
/** The only mark of a browser that a page in Firefox cannot remove from a read without TLS. */
const READER = { Host: "page.example:8500", "Accept-Language": "" };
const REJECTED = /^403 Rejected a (write|request) from a web page.*http_config\.allowed_hosts/;

async function startAgentWith(defaultToken: string): Promise<SimAgent> {
  const tokens = `initial_management = "${ROOT}", default = "${defaultToken}"`;
  const agent = await startTestAgent(
    `acl { enabled = true, default_policy = "deny", tokens { ${tokens} } }`,
  );
  const Rules = 'key "a" { policy = "write" }';
  await agent.put(`/v1/acl/policy?token=${ROOT}`, { Name: "a", Rules });
  for (const SecretID of [USER, DEFAULT]) {
    await agent.put(`/v1/acl/token?token=${ROOT}`, { SecretID, Policies: [{ Name: "a" }] });
  }
  return agent;
}

async function send(agent: SimAgent, page: object, token: string, request = "PUT /v1/kv/a") {
  const [method = "", path = ""] = request.split(" ");
  const headers = { ...page, "X-Consul-Token": token };
  const content = method === "GET" ? {} : { body: "{}" };
  const { status, body } = await agent.send({ method, path, headers, ...content });
  return `${status} ${body.trim()}`;
}

test.each(["", DEFAULT, UNKNOWN])(
  "an agent with the default token %j accepts requests with a secret token",
  async (defaultToken) => {
    await using agent = await startAgentWith(defaultToken);
    expect(await send(agent, FORWARDED, USER)).toBe("200 true");
    expect(await send(agent, REPLACED, USER)).toBe("200 true");
    expect(await send(agent, READER, USER, "GET /v1/kv/a?raw")).toBe("200 {}");
    expect(await send(agent, FORWARDED, USER, "PUT /v1/kv/b")).toMatch(/^403 Permission denied/);
  },
);

test("rejects requests with a token that a hostile page can invent or read", async () => {
  await using agent = await startAgentWith(DEFAULT);
  for (const token of ["", "anonymous", UNKNOWN, DEFAULT, DEFAULT.toUpperCase()]) {
    expect(await send(agent, FORWARDED, token)).toMatch(REJECTED);
    expect(await send(agent, REPLACED, token)).toMatch(REJECTED);
    expect(await send(agent, READER, token, "GET /v1/kv/a")).toMatch(REJECTED);
  }
});

test("no token is secret without ACLs, or if a request without a token can read it", async () => {
  await using withoutAcls = await startTestAgent("");
  expect(await send(withoutAcls, FORWARDED, USER)).toMatch(REJECTED);
  await using open = await startAgentWith(ROOT);
  expect(await send(open, FORWARDED, USER)).toMatch(REJECTED);
});

test("rejects a write from another site, to which a proxy may have added the token", async () => {
  await using agent = await startAgentWith("");
  const crossSite = { ...FORWARDED, "Sec-Fetch-Site": "cross-site" };
  expect(await send(agent, crossSite, ROOT)).toMatch(/^403 Rejected/);
  expect(await send(agent, REPLACED, ROOT, "POST /v1/query")).toMatch(REJECTED);
});

test.each(["127.0.0.1", "0.0.0.0"])(
  "an agent on %s gives a page with an unknown name only the files of the web UI",
  async (address) => {
    await using agent = await startTestAgent(
      `client_addr = "${address}", enable_debug = true, ui_config { enabled = true }`,
    );
    await agent.put("/v1/kv/a", "1");
    for (const path of ["/v1/kv/?recurse", "/v1/history?values", "/v1/snapshot", "/debug/pprof/"]) {
      expect(await send(agent, READER, "", `GET ${path}`)).toMatch(REJECTED);
    }
    expect(await send(agent, READER, "", "GET /robots.txt")).toMatch(/^200/);
    expect(await send(agent, { Host: READER.Host }, "", "GET /v1/kv/a")).toMatch(/^200/);
  },
);
