/**
 * Consul restores a snapshot with the ACL records that Rollcall wrote, and authorizes requests with
 * them.
 *
 * @module-tag consul-1_16
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { testConfig } from "../../../src/config/testkit.ts";
import { AclRole, ZERO_POLICY, ZERO_TOKEN, type AclToken } from "../../../src/model/index.ts";
import { zeroValue } from "../../../src/model/schema/zero-value.ts";
import { simPlatform } from "../../../src/platform/sim/index.ts";
import { ACL_CONFIG, MANAGEMENT_SECRET } from "../../../src/server/access/testkit.ts";
import { startBareServer } from "../../../src/server/testkit.ts";
import {
  createDirectory,
  eventually,
  http,
  nextAddress,
  PROGRAMS,
  run,
  startCluster,
} from "../harness/index.ts";

const CONSUL = nextAddress();

const get = (path: string, token: string) =>
  http(CONSUL, path, { headers: { "X-Consul-Token": token } });

/** Writes the snapshot of a Rollcall server to a file. Returns the token that it contains. */
async function writeSnapshot(file: string): Promise<AclToken> {
  const server = await startBareServer({
    platform: simPlatform({ seed: 1 }),
    config: { ...testConfig, acl: ACL_CONFIG },
  });
  const { delegate } = server;
  const write = { Datacenter: "", Token: MANAGEMENT_SECRET };
  const Rules = 'key_prefix "a/" { policy = "write" }';
  const Policy = { ...ZERO_POLICY, Name: "writer", Rules };
  const { ID } = await delegate.call("ACL.PolicySet", { ...write, Policy });
  const Role = { ...zeroValue(AclRole), Name: "writers", Policies: [{ ID, Name: "" }] };
  const role = await delegate.call("ACL.RoleSet", { ...write, Role });
  const token = await delegate.call("ACL.TokenSet", {
    ...write,
    Create: true,
    ACLToken: { ...ZERO_TOKEN, Roles: [{ ID: role.ID, Name: "" }] },
  });
  const options = { datacenter: "", consistency: "default", token: MANAGEMENT_SECRET } as const;
  const parts: Uint8Array[] = [];
  for await (const part of (await server.snapshots.save(options)).archive) parts.push(part);
  writeFileSync(file, Buffer.concat(parts));
  await server[Symbol.asyncDispose]();
  return token;
}

test("Consul uses the tokens, roles and policies of Rollcall", async () => {
  const file = join(createDirectory(), "acl.snap");
  const token = await writeSnapshot(file);
  const acl = `acl { enabled = true default_policy = "deny" tokens { initial_management = "${MANAGEMENT_SECRET}" } }`;
  await startCluster({
    servers: [{ implementation: "consul-1.16", name: "n1", address: CONSUL }],
    flags: [`-hcl=${acl}`],
  });
  const nodes = () => get("/v1/catalog/node/n1", MANAGEMENT_SECRET).then(({ body }) => body);
  await eventually("Consul leads", nodes, (body) => body.includes("n1"));

  const address = `-http-addr=${CONSUL}:8500`;
  const restored = await run([
    PROGRAMS["consul-1.16"],
    "snapshot",
    "restore",
    address,
    `-token=${MANAGEMENT_SECRET}`,
    file,
  ]);
  expect(restored.stdout).toContain("Restored snapshot");

  const own = await get("/v1/acl/token/self", token.SecretID);
  expect(own.json()).toMatchObject({
    AccessorID: token.AccessorID,
    Roles: [{ Name: "writers" }],
    Hash: Buffer.from(token.Hash ?? []).toString("base64"),
    CreateIndex: token.CreateIndex,
  });
  const put = (key: string) =>
    http(CONSUL, `/v1/kv/${key}`, {
      method: "PUT",
      body: "v",
      headers: { "X-Consul-Token": token.SecretID },
    });
  expect((await put("a/b")).status).toBe(200);
  expect((await put("b")).status).toBe(403);
  const policies = (await get("/v1/acl/policies", MANAGEMENT_SECRET)).json() as { Name: string }[];
  expect(policies.map(({ Name }) => Name).toSorted()).toEqual([
    "builtin/global-read-only",
    "global-management",
    "writer",
  ]);
});
