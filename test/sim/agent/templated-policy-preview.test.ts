import { expect, test } from "vitest";
import { startTestAgent } from "../../../src/agent/testkit.ts";

test("the preview of a templated policy is the policy that an expanded token shows", async () => {
  await using agent = await startTestAgent(
    'acl { enabled = true, tokens { initial_management = "root", default = "root" } }',
  );
  const send = (method: string, path: string, json?: object) =>
    agent.json<Record<string, unknown>>(`${method} /v1/acl/${path}`, json);
  const TemplateVariables = { Name: "web" };
  const preview = await send("POST", "templated-policy/preview/builtin/service", TemplateVariables);
  expect(preview["Name"]).toBe(`synthetic-policy-${String(preview["ID"])}`);

  const TemplatedPolicies = [{ TemplateName: "builtin/service", TemplateVariables }];
  const { AccessorID } = await send("PUT", "token", { TemplatedPolicies });
  const { ExpandedPolicies } = await send("GET", `token/${String(AccessorID)}?expanded=true`);
  expect(ExpandedPolicies).toEqual([preview]);
});
