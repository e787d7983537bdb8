/**
 * Client agents with ACLs and servers of either program: tokens work on both sides.
 *
 * @module-tag extended
 */
import { beforeAll, describe, expect, test } from "vitest";
import {
  eventually,
  startCluster,
  tagsOf,
  type AgentProcess,
  type HttpResponse,
  type Implementation,
} from "../harness/index.ts";
import { MANAGEMENT, sendWithToken, waitForAcls, type SendOptions } from "./send-with-token.ts";

const TOKEN = "33333333-2222-4333-8444-555555555555";
const UNKNOWN = "99999999-2222-4333-8444-555555555555";
const ACL = `enabled = true default_policy = "deny" token_ttl = "1s"`;
const RULES = [
  'agent_prefix "" { policy = "read" }',
  'service "web" { policy = "write" }',
  'node_prefix "" { policy = "read" }',
].join(" ");

for (const [client, server] of [
  ["rollcall", "rollcall"],
  ["rollcall", "consul-1.16"],
  ["consul-1.16", "rollcall"],
] as const) {
  describe(
    `a client agent of ${client} with a server of ${server}`,
    { tags: tagsOf(client, server) },
    () => defineTests(client, server),
  );
}

function defineTests(clientProgram: Implementation, serverProgram: Implementation): void {
  let server: AgentProcess;
  let client: AgentProcess;

  const send = (path: string, token: string, options?: SendOptions): Promise<HttpResponse> =>
    sendWithToken(client, path, token, options);
  const statusOf = async (path: string, token: string): Promise<number> =>
    (await send(path, token)).status;

  beforeAll(async () => {
    const cluster = await startCluster({
      servers: [serverProgram],
      serverFlags: [
        `-hcl=acl { ${ACL} tokens { master = "${MANAGEMENT}" agent = "${MANAGEMENT}" } }`,
      ],
      clientFlags: [`-hcl=acl { ${ACL} tokens { agent = "${MANAGEMENT}" } }`],
    });
    server = cluster.agent("s1");
    await waitForAcls(server);
    for (const [kind, body] of Object.entries({
      policy: { Name: "p", Rules: RULES },
      role: { Name: "r", Policies: [{ Name: "p" }] },
      token: { SecretID: TOKEN, Roles: [{ Name: "r" }] },
    })) {
      expect(await sendWithToken(server, `/v1/acl/${kind}`, MANAGEMENT, { body })).toMatchObject({
        status: 200,
      });
    }
    client = cluster.addClient(clientProgram);
    await cluster.waitForLeader();
    return () => cluster[Symbol.asyncDispose]();
  });

  test("the client authorizes its own requests", async () => {
    expect(await statusOf("/v1/agent/self", TOKEN)).toBe(200);
    expect(await statusOf("/v1/agent/self", "")).toBe(403);
    expect((await send("/v1/agent/self", UNKNOWN)).body).toContain("ACL not found");
    expect((await send("/v1/agent/members", "")).json()).toEqual([]);
    expect((await send("/v1/agent/members", TOKEN)).json()).toHaveLength(2);
    expect((await send("/v1/agent/reload", TOKEN, { body: {} })).body).toContain(
      "Permission denied",
    );
  });

  test("a service is registered in the catalog with its token", async () => {
    expect((await send("/v1/agent/service/register", TOKEN, { body: { Name: "db" } })).status).toBe(
      403,
    );
    expect(
      await send("/v1/agent/service/register", TOKEN, { body: { Name: "web" } }),
    ).toMatchObject({
      status: 200,
    });
    await eventually(
      "the catalog has web",
      async () => (await send("/v1/catalog/service/web", TOKEN)).body,
      (text) => text.includes('"ServiceName":"web"'),
    );
  });

  test("the client fires events, and the server saves snapshots, with permission only", async () => {
    expect((await send("/v1/event/fire/x", TOKEN, { body: {} })).status).toBe(403);
    expect((await send("/v1/event/fire/x", MANAGEMENT, { body: {} })).status).toBe(200);
    expect([
      await statusOf("/v1/snapshot", TOKEN),
      await statusOf("/v1/snapshot", MANAGEMENT),
    ]).toEqual([403, 200]);
  });

  test("without servers, known tokens keep their permissions", async () => {
    expect(await statusOf("/v1/agent/self", TOKEN)).toBe(200);
    await server.kill("SIGKILL");
    await eventually(
      "the server is no longer known",
      async () => (await client.request("/v1/status/leader")).status,
      (status) => status !== 200,
    );
    expect(await statusOf("/v1/agent/self", TOKEN)).toBe(200);
    expect(await statusOf("/v1/agent/self", UNKNOWN.replace("9", "8"))).toBe(403);
  });
}
