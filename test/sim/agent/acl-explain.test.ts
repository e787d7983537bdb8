import { expect, test } from "vitest";
import { startTestAgent } from "../../../src/agent/testkit.ts";

const ROOT = "11111111-2222-4333-8444-555555555555";
const ACCESSOR = "5e551011-0000-4000-8000-000000000001";
const SECRET = "5e551011-0000-4000-8000-000000000002";
const ACL = `acl { enabled = true default_policy = "deny" tokens { initial_management = "${ROOT}" } }`;

test("explains an access by the rules of a token, its roles, and the default policy", async () => {
  await using agent = await startTestAgent(ACL);
  const send = async (method: string, path: string, token: string, body?: object) => {
    const response = await agent.request(`${method} /v1/acl/${path}`, body, token);
    return response.status === 200 ? (JSON.parse(response.body) as unknown) : response.body;
  };
  const Rules = 'key_prefix "a/" { policy = "write" } key "a/b" { policy = "read" }';
  await send("PUT", "policy", ROOT, { Name: "keys", Rules });
  await send("PUT", "role", ROOT, { Name: "app", Policies: [{ Name: "keys" }] });
  const Roles = [{ Name: "app" }];
  await send("PUT", "token", ROOT, { AccessorID: ACCESSOR, SecretID: SECRET, Roles });

  const write = "resource=key&access=write";
  const allowed = { Allowed: true, Policy: "keys", Rule: 'key_prefix "a/" { policy = "write" }' };
  const denied = { Allowed: false, Policy: "keys", Rule: 'key "a/b" { policy = "read" }' };
  const byDefault = { Allowed: false, Policy: "", Rule: "" };
  expect(await send("GET", `explain?${write}&name=a/c`, SECRET)).toMatchObject(allowed);
  expect(await send("GET", `explain?${write}&name=a/b`, SECRET)).toMatchObject(denied);
  expect(await send("GET", `explain?${write}&name=b`, SECRET)).toMatchObject(byDefault);
  expect(await send("GET", `explain?${write}&name=b`, "")).toMatchObject(byDefault);

  const other = `explain?${write}&name=a/c&accessor=${ACCESSOR}`;
  expect(await send("GET", other, ROOT)).toMatchObject({ ...allowed, AccessorID: ACCESSOR });
  expect(await send("GET", other, SECRET)).toContain("lacks permission 'acl:read'");
  expect(await send("GET", `explain?${write}&accessor=anonymous`, ROOT)).toMatchObject(byDefault);
  expect(await send("GET", "explain?resource=keys&access=write", SECRET)).toContain("Invalid ACL");

  const tokens = `explain/tokens?${write}&name=a/c`;
  const found = (await send("GET", tokens, ROOT)) as readonly { readonly Policy: string }[];
  expect(found.map(({ Policy }) => Policy).toSorted()).toEqual(["global-management", "keys"]);
  expect(found).toContainEqual(expect.objectContaining({ ...allowed, AccessorID: ACCESSOR }));
  expect(await send("GET", tokens, SECRET)).toContain("lacks permission 'acl:read'");
});
