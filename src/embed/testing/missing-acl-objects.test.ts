/** @module-tag ci */
import { expect, test } from "vitest";
import { startCluster } from "./index.ts";

test("the client returns undefined for a missing role, auth method or binding rule", async () => {
  const id = "5e551011-0000-4000-8000-000000000000";
  const tokens = { initial_management: id, default: id };
  await using cluster = await startCluster({
    servers: 1,
    clients: 0,
    settings: { acl: { enabled: true, tokens } },
  });
  const { role, authMethod, bindingRule } = cluster.client("node-1").acl;

  expect(await role.get(id)).toBeUndefined();
  expect(await role.getByName("none")).toBeUndefined();
  expect(await authMethod.get("none")).toBeUndefined();
  expect(await bindingRule.get(id)).toBeUndefined();
});
