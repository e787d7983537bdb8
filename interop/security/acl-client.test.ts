/** A Rollcall client of a Consul server with ACLs and `default_policy = "deny"`. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { waitForLeader, ServerFleet } from "../harness/server-fleet.ts";
import { eventually, http, run, type HttpResponse } from "../harness/testkit.ts";

const SERVER = "127.0.34.41";
const CLIENT = "127.0.34.42";
const TOKEN = "11111111-2222-4333-8444-555555555555";
const ACL = `acl { enabled = true default_policy = "deny" tokens { master = "${TOKEN}" agent = "${TOKEN}" } }`;

const fleet = new ServerFleet([]);
afterAll(() => fleet[Symbol.asyncDispose]());

const send = (path: string, token = "", body?: string): Promise<HttpResponse> => {
  const headers = token === "" ? {} : { "X-Consul-Token": token };
  return http(CLIENT, path, body === undefined ? { headers } : { headers, method: "PUT", body });
};

beforeAll(async () => {
  fleet.start({ name: "s1", address: SERVER, implementation: "consul" }, [
    "-bootstrap-expect=1",
    `-hcl=${ACL}`,
  ]);
  await waitForLeader([SERVER]);
  fleet.startClient({ name: "client", address: CLIENT, implementation: "rollcall" }, [
    `-retry-join=${SERVER}`,
    `-hcl=acl { tokens { default = "${TOKEN}" } }`,
  ]);
  await waitForLeader([SERVER, CLIENT]);
}, 60_000);

test("uses the agent's token to register its node and services, and for requests without a token", async () => {
  expect(await send("/v1/agent/service/register", "", '{"Name":"web","Port":80}')).toMatchObject({
    status: 200,
  });
  const found = await eventually(
    "DNS returns web",
    async () =>
      (await run(["dig", "+short", `@${CLIENT}`, "-p", "8600", "web.service.consul"])).stdout,
    (answer) => answer.trim() !== "",
  );
  expect(found.trim()).toBe(CLIENT);
  const nodes = await eventually(
    "the catalog has the client's address",
    async () => (await send("/v1/catalog/nodes")).body,
    (body) => body.includes(CLIENT),
  );
  expect(nodes).toContain('"Node":"client"');
});

test.each([
  ["/v1/kv/a", "PUT", "true"],
  ["/v1/session/create", "PUT", "ID"],
  ["/v1/snapshot", "GET", ""],
])(
  "%s: rejects an unknown token, and accepts the agent's own token",
  async (path, method, expected) => {
    const body = method === "PUT" ? "{}" : undefined;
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
  const onServer = async (path: string, body: object): Promise<HttpResponse> => {
    const headers = { "X-Consul-Token": TOKEN };
    return http(SERVER, path, { method: "PUT", headers, body: JSON.stringify(body) });
  };
  await onServer("/v1/acl/policy", { Name: "db", Rules: rules });
  const made = await onServer("/v1/acl/token", { Policies: [{ Name: "db" }] });
  const { SecretID } = made.json() as { readonly SecretID: string };
  const register = (name: string): Promise<HttpResponse> =>
    send("/v1/agent/service/register", SecretID, JSON.stringify({ Name: name, Port: 1 }));
  // The agent's own token has all permissions, so only the request's token can make the first one fail.
  await register("not-db");
  await register("db");
  await eventually(
    "the catalog has db",
    async () => (await send("/v1/catalog/service/db")).body,
    (body) => body.includes('"ServiceName":"db"'),
  );
  expect((await send("/v1/catalog/service/not-db")).json()).toEqual([]);
});
