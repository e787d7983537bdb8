/**
 * A leader that cannot restore a policy with its ID refuses the undo with a reason.
 * src/cli/history/acl-undo.test.ts has the other cases.
 *
 * @module-tag linux
 * @module-tag extended
 */
import { Client } from "@rollcall/client";
import { expect, test } from "vitest";
import { Cluster, eventually, ROLLCALL, run, tagsOf, type AgentOptions } from "../harness/index.ts";

const token = "00000000-0000-4000-8000-000000000001";
const ACL = `acl { enabled = true default_policy = "deny" tokens { master = "${token}" agent = "${token}" } }`;

/** Returns the error of the command. */
async function undoUnder(leader: AgentOptions): Promise<string> {
  await using cluster = new Cluster({
    servers: [leader],
    clients: ["rollcall"],
    flags: [`-hcl=${ACL}`],
  });
  const address = `${cluster.agent("c1").address}:8500`;
  const client = new Client({ address, token });
  await eventually("the token is known", () => client.call("GET /v1/acl/tokens", {}), Boolean);
  const { value: Policy } = await client.call("PUT /v1/acl/policy", { body: { Name: "p" } });
  await client.call("DELETE /v1/acl/policy/:policy", { path: Policy.ID });
  await expect(
    client.call("PUT /v1/acl/restore", { body: { Policy: { ID: Policy.ID, Name: "p" } } }),
  ).rejects.toThrow("cannot restore ACL objects");
  const index = (await client.history.list({ kind: "acl" })).Changes?.[0]?.Index ?? 1;
  const flags = [`-http-addr=${address}`, `-token=${token}`, "-yes"];
  return (await run([ROLLCALL, "undo", ...flags, String(index)])).stderr;
}

test("under Consul", { tags: tagsOf("consul-1.16") }, async () => {
  expect(await undoUnder({ implementation: "consul-1.16" })).toContain("the leader runs Consul");
});
