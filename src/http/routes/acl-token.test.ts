import { expect, test } from "vitest";
import { testConfig } from "../../config/testkit.ts";
import { AclRole, ZERO_POLICY, ZERO_TOKEN } from "../../model/index.ts";
import { zeroValue } from "../../model/schema/zero-value.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { META, startTestServer } from "../testkit.ts";

test("?expanded adds the policies and roles of a token, also the policies of its roles", async () => {
  const role = { ...zeroValue(AclRole), ID: "r", Name: "app", Policies: [{ ID: "p2", Name: "" }] };
  const token = {
    ...ZERO_TOKEN,
    AccessorID: "a",
    Policies: [{ ID: "p1", Name: "" }],
    Roles: [{ ID: "r", Name: "" }],
  };
  await using server = await startTestServer({
    platform: simPlatform({ seed: 1 }),
    config: { acl: { ...testConfig.acl, enabled: true, defaultPolicy: "deny" } },
    handlers: {
      "ACL.TokenRead": () => ({
        value: { Token: token, Redacted: false, SourceDatacenter: "" },
        meta: META,
      }),
      "ACL.RoleBatchRead": ({ RoleIDs }) => ({
        value: { Roles: RoleIDs?.includes("r") === true ? [role] : [] },
        meta: META,
      }),
      "ACL.PolicyBatchRead": ({ PolicyIDs }) => ({
        value: { Policies: (PolicyIDs ?? []).map((ID) => ({ ...ZERO_POLICY, ID, Rules: ID })) },
        meta: META,
      }),
    },
  });
  const read = async (query: string): Promise<unknown> =>
    JSON.parse((await server.send({ path: `/v1/acl/token/a${query}` })).body);
  expect(await read("?expanded=true")).toMatchObject({
    AccessorID: "a",
    ExpandedPolicies: [{ ID: "p1", Rules: "p1" }, { ID: "p2" }],
    ExpandedRoles: [{ ID: "r", Name: "app" }],
    AgentACLDefaultPolicy: "deny",
    AgentACLDownPolicy: "extend-cache",
    ResolvedByAgent: "node-a",
  });
  expect(await read("?expanded=false")).not.toHaveProperty("ExpandedPolicies");
  expect(await read("")).not.toHaveProperty("ExpandedPolicies");
});
