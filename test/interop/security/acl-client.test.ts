/**
 * A Rollcall client of a server of either program, with ACLs and `default_policy = "deny"`.
 *
 * @module-tag ci
 */
import { beforeAll, describe, expect, test } from "vitest";
import {
  eventually,
  run,
  startCluster,
  tagsOf,
  type AgentProcess,
  type HttpResponse,
  type Implementation,
} from "../harness/index.ts";
import { MANAGEMENT, sendWithToken, waitForAcls } from "./send-with-token.ts";

const ACL = `acl { enabled = true default_policy = "deny" tokens { master = "${MANAGEMENT}" agent = "${MANAGEMENT}" } }`;

for (const implementation of ["rollcall", "consul-1.16"] as const) {
  describe(`with a server of ${implementation}`, { tags: tagsOf(implementation) }, () =>
    defineTests(implementation),
  );
}

function defineTests(implementation: Implementation): void {
  let server: AgentProcess;
  let client: AgentProcess;

  const send = (path: string, token = "", body?: object): Promise<HttpResponse> =>
    sendWithToken(client, path, token, { body });

  beforeAll(async () => {
    const cluster = await startCluster({ servers: [implementation], serverFlags: [`-hcl=${ACL}`] });
    server = cluster.agent("s1");
    await waitForAcls(server);
    client = cluster.addClient({ flags: [`-hcl=acl { tokens { default = "${MANAGEMENT}" } }`] });
    await eventually(
      "the client has the check that a session needs",
      () => send("/v1/health/node/c1"),
      ({ body }) => body.includes('"Status":"passing"'),
    );
    return () => cluster[Symbol.asyncDispose]();
  });

  test(
    "uses the agent's token to register its node and services, and for requests without a token",
    { tags: ["dig"] },
    async () => {
      expect(await send("/v1/agent/service/register", "", { Name: "web", Port: 80 })).toMatchObject(
        {
          status: 200,
        },
      );
      const found = await eventually(
        "DNS returns web",
        async () =>
          (await run(["dig", "+short", `@${client.address}`, "-p", "8600", "web.service.consul"]))
            .stdout,
        (answer) => answer.trim() !== "",
      );
      expect(found.trim()).toBe(client.address);
      const nodes = await eventually(
        "the catalog has the client's address",
        async () => (await send("/v1/catalog/nodes")).body,
        (body) => body.includes(client.address),
      );
      expect(nodes).toContain('"Node":"c1"');
    },
  );

  test.each([
    ["/v1/kv/a", "PUT", "true"],
    ["/v1/session/create", "PUT", "ID"],
    ["/v1/snapshot", "GET", ""],
  ])(
    "%s: rejects an unknown token, and accepts the agent's own token",
    async (path, method, expected) => {
      const body = method === "PUT" ? {} : undefined;
      const rejected = await send(path, "99999999-2222-4333-8444-555555555555", body);
      expect(rejected.status).toBe(403);
      expect(rejected.body).toContain("ACL not found");
      const accepted = await send(path, "", body);
      expect(accepted.status).toBe(200);
      expect(accepted.body).toContain(expected);
    },
  );

  test("syncs a service with the token of its registration request", async () => {
    const rules = 'service "db" { policy = "write" } node_prefix "" { policy = "read" }';
    const onServer = (path: string, body: object) =>
      sendWithToken(server, path, MANAGEMENT, { body });
    await onServer("/v1/acl/policy", { Name: "db", Rules: rules });
    const made = await onServer("/v1/acl/token", { Policies: [{ Name: "db" }] });
    const { SecretID } = made.json() as { readonly SecretID: string };
    const register = (name: string): Promise<HttpResponse> =>
      send("/v1/agent/service/register", SecretID, { Name: name, Port: 1 });
    // The agent's own token has all permissions, so only the request's token can make the first one
    // fail.
    await register("not-db");
    await register("db");
    await eventually(
      "the catalog has db",
      async () => (await send("/v1/catalog/service/db")).body,
      (body) => body.includes('"ServiceName":"db"'),
    );
    expect((await send("/v1/catalog/service/not-db")).json()).toEqual([]);
  });
}
