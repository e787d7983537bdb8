/** The API refuses documents that would lose a part, but stored policies keep their meaning. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { startLab, type Lab } from "./lab.testkit.ts";

const CUT =
  '{\n  "key_prefix": {"": {"policy": "read"}}\n  "key": {"secret": {"policy": "deny"}}\n}';
const ID = "22222222-2222-4222-8222-222222222222";

let lab: Lab;
beforeAll(async () => void (lab = await startLab()));
afterAll(() => lab[Symbol.asyncDispose]());

test.each([
  ["acl/policy", JSON.stringify({ Name: "new", Rules: CUT }), "ACL rules: At 3:3: expected ','"],
  ["config", '{"Kind": "service-defaults", "Name": "a"}\n{"Kind": "mesh"}', "(line 2, column 1)"],
  ["config", '{"Kind": "service-resolver", "Name": "a", "ConnectTimeout": 15}', "Add a unit"],
  ["agent/service/register", '{"Name": "a"}, "Port": 80}', "after top-level value"],
  [
    "agent/service/register",
    '{"Name": "a", "Check": {"TTL": "1s"}, "Check": {"TTL": "2s"}}',
    'the key "Check" appears twice (line 1, column 39)',
  ],
  ["agent/service/register", '{"Name": "a", "Meta": {"a": "1", "a": "2"}}', '"a" appears twice'],
])("PUT %s refuses %s", async (path, body, message) => {
  const response = await lab.send(`PUT ${path}`, body);
  expect([response.status >= 400, response.body]).toEqual([true, expect.stringContaining(message)]);
});

test.each(['{"Name": "a"}}\0', '{"Name": "a", "Name": "a"}'])(
  "the API accepts %j, which loses nothing",
  async (body) => {
    expect((await lab.send("PUT agent/service/register", body)).status).toBe(200);
  },
);

test("a stored policy that is cut short keeps its meaning, and status names it", async () => {
  const policiesTopic = async (...flags: string[]) => {
    const [status] = await lab.run(["status", ...flags]);
    return /^Policies.*(?:\n .*)*/m.exec(status?.stdout ?? "")?.[0];
  };
  const restore = (Index: number) =>
    lab.call("PUT acl/restore", { Policy: { ID, Name: "old", Rules: CUT }, Index });
  expect(await restore(0)).toBe(true);
  await lab.call("PUT kv/secret", "x");
  const { SecretID } = await lab.call("PUT acl/token", { Policies: [{ ID }] });
  expect((await lab.send("GET kv/secret", undefined, SecretID)).status).toBe(200);

  expect(await policiesTopic()).toMatch(/warning[^]*\bold\b/);
  const operator = await lab.tokenWith("operator", 'operator = "read"');
  expect(await policiesTopic(`-token=${operator}`)).toMatch(/^(?![^]*\bold\b)[^]*acl:read/);

  expect(await lab.run(["acl policy update", "-name=old", "-description=Kept"])).toMatchObject([
    { exitCode: 0, stderr: expect.stringContaining("At 3:3") as string },
  ]);

  const fixed = await lab.call(`PUT acl/policy/${ID}`, {
    Name: "old",
    Rules: CUT.replace("}}", "}},"),
  });
  expect(await policiesTopic()).toBeUndefined();
  expect(await restore(fixed.ModifyIndex)).toBe(true);
});
