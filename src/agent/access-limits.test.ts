/** Behavior of a complete agent that SECURITY.md describes. */
import { expect, test } from "vitest";
import { startTestAgent } from "./testkit.ts";

const ROOT = "11111111-2222-4333-8444-555555555555";

/** Starts an agent whose anonymous token has these rules. */
async function startWith(Rules: string) {
  const agent = await startTestAgent(
    `acl { enabled = true default_policy = "deny" enable_key_list_policy = true tokens { master = "${ROOT}" } }`,
  );
  const put = (path: string, body: unknown) => agent.put(`${path}?token=${ROOT}`, body);
  await put("/v1/acl/policy", { Name: "p", Rules });
  await put("/v1/acl/token/00000000-0000-0000-0000-000000000002", { Policies: [{ Name: "p" }] });
  return { ...agent, put };
}

test("get-tree lists readable keys without the access level list", async () => {
  await using agent = await startWith('key_prefix "app/" { policy = "read" }');
  await agent.put("/v1/kv/app/a", 1);
  expect((await agent.send({ path: "/v1/kv/app/?keys" })).status).toBe(403);
  const body = JSON.stringify([{ KV: { Verb: "get-tree", Key: "app/" } }]);
  expect((await agent.send({ method: "PUT", path: "/v1/txn", body })).body).toContain("app/a");
});

test("a check keeps the earlier name of its service until it is written again", async () => {
  await using agent = await startWith(
    'node "n" { policy = "read" } service "web" { policy = "read" }',
  );
  const register = (Service: string, Check?: object) =>
    agent.put("/v1/catalog/register", {
      Node: "n",
      Address: "10.0.0.1",
      Service: { ID: "x", Service },
      Check,
    });
  await register("web", { Name: "c", ServiceID: "x" });
  await register("secret");
  expect(await agent.get("/v1/health/node/n")).toMatchObject([{ ServiceName: "web" }]);
  await register("secret", { Name: "c", ServiceID: "x" });
  expect(await agent.get("/v1/health/node/n")).toEqual([]);
});

test("lists an intention whose source is readable", async () => {
  await using agent = await startWith('service "web" { policy = "read" }');
  const Sources = ["web", "api"].map((Name) => ({ Name, Action: "allow" }));
  await agent.put("/v1/config", { Kind: "service-intentions", Name: "secret", Sources });
  expect(await agent.get("/v1/connect/intentions")).toMatchObject([
    { SourceName: "web", DestinationName: "secret" },
  ]);
});

test("refuses a large map in JSON", async () => {
  await using agent = await startWith("");
  const NodeMeta = Object.fromEntries(Array.from({ length: 2049 }, (_, at) => [`k${at}`, ""]));
  const body = JSON.stringify({ NodeMeta });
  const response = await agent.send({ method: "PUT", path: "/v1/catalog/register", body });
  expect(response.body).toContain("NodeMeta has more than 2048 keys");
});
