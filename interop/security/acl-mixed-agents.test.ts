/** Client agents with ACLs and servers of the other implementation: tokens work on both sides. */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { CONSUL_VERSIONS } from "../harness/consul-versions.ts";
import { ServerFleet, waitForLeader } from "../harness/server-fleet.ts";
import { eventually, http, type HttpResponse } from "../harness/testkit.ts";

const ROOT = "11111111-2222-4333-8444-555555555555";
const TOKEN = "33333333-2222-4333-8444-555555555555";
const UNKNOWN = "99999999-2222-4333-8444-555555555555";
const ACL = `enabled = true default_policy = "deny" token_ttl = "1s"`;
const RULES = [
  'agent_prefix "" { policy = "read" }',
  'service "web" { policy = "write" }',
  'node_prefix "" { policy = "read" }',
].join(" ");

describe.each(
  CONSUL_VERSIONS.flatMap(({ programs: { consul, rollcall } }) => [
    [rollcall, consul, "127.0.35"] as const,
    [consul, rollcall, "127.0.36"] as const,
  ]),
)("a client agent of %s with a server of %s", (client, server, net) => {
  const [SERVER, CLIENT] = [`${net}.1`, `${net}.2`];
  const fleet = new ServerFleet([]);
  afterAll(() => fleet[Symbol.asyncDispose]());

  const send = (
    path: string,
    token: string,
    { host = CLIENT, body }: { readonly host?: string; readonly body?: object } = {},
  ): Promise<HttpResponse> => {
    const headers = token === "" ? {} : { "X-Consul-Token": token };
    const write = body === undefined ? {} : { method: "PUT", body: JSON.stringify(body) };
    return http(host, path, { headers, ...write });
  };
  const statusOf = async (path: string, token: string): Promise<number> =>
    (await send(path, token)).status;

  beforeAll(async () => {
    fleet.start({ name: "server", address: SERVER, implementation: server }, [
      "-bootstrap-expect=1",
      `-hcl=acl { ${ACL} tokens { master = "${ROOT}" agent = "${ROOT}" } }`,
    ]);
    await waitForLeader([SERVER]);
    fleet.startClient({ name: "client", address: CLIENT, implementation: client }, [
      `-retry-join=${SERVER}`,
      `-hcl=acl { ${ACL} tokens { agent = "${ROOT}" } }`,
    ]);
    await waitForLeader([SERVER, CLIENT]);
    const Policies = [{ Name: "p" }];
    const onServer = { host: SERVER };
    await eventually(
      "the management token exists",
      () => send("/v1/acl/policy", ROOT, { ...onServer, body: { Name: "p", Rules: RULES } }),
      ({ status }) => status === 200,
    );
    await send("/v1/acl/role", ROOT, { ...onServer, body: { Name: "r", Policies } });
    const body = { SecretID: TOKEN, Roles: [{ Name: "r" }] };
    expect(await send("/v1/acl/token", ROOT, { ...onServer, body })).toMatchObject({ status: 200 });
    // A client of Consul starts in the mode for servers before version 1.4.
    await eventually(
      "the client knows the ACL mode of the servers",
      () => statusOf("/v1/agent/self", TOKEN),
      (status) => status === 200,
    );
  }, 60_000);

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
    expect((await send("/v1/event/fire/x", ROOT, { body: {} })).status).toBe(200);
    expect([await statusOf("/v1/snapshot", TOKEN), await statusOf("/v1/snapshot", ROOT)]).toEqual([
      403, 200,
    ]);
  });

  test("without servers, known tokens keep their permissions", async () => {
    expect(await statusOf("/v1/agent/self", TOKEN)).toBe(200);
    await fleet.kill("server", "SIGKILL");
    await eventually(
      "the server is no longer known",
      async () => (await http(CLIENT, "/v1/status/leader")).status,
      (status) => status !== 200,
    );
    expect(await statusOf("/v1/agent/self", TOKEN)).toBe(200);
    if (client !== "consul")
      expect(await statusOf("/v1/agent/self", UNKNOWN.replace("9", "8"))).toBe(403);
  });
});
