import type { Client } from "@rollcall/client";
import { expect, test } from "vitest";
import { draftOfRecord } from "./access.ts";
import { ANONYMOUS_ID, GLOBAL_MANAGEMENT_ID } from "./built-in.ts";
import { canBind, readImpact } from "./impact.ts";

test.for([
  ["Team-Ops", true],
  ["team-${value.team}", true],
  ["${value.kind}-${value.team}", true],
  ["team", false],
  ["team.ops", false],
  ["dev-${value.team}", false],
] as const)("the bind name %s can stand for team-ops: %s", ([bindName, expected]) => {
  expect(canBind(bindName, "team-ops")).toBe(expected);
});

/** Returns the impact of an edit of the `ops` role, which these tokens have. dc2 is down. */
function editRole(tokens: readonly string[], edits: object) {
  const acl = {
    token: { list: async () => tokens.map((AccessorID) => ({ AccessorID })) },
    policy: { get: async () => ({ ID: GLOBAL_MANAGEMENT_ID, Name: "renamed-management" }) },
    role: { list: async () => [] },
    bindingRule: {
      async list({ dc }: { dc: string }) {
        if (dc === "dc2") throw new Error("No path to datacenter");
        return ["role", "policy"].map((BindType) => ({ BindType, BindName: "ops" }));
      },
    },
  };
  const api = { acl, catalog: { datacenters: async () => ["dc1", "dc2"] } } as unknown as Client;
  const before = draftOfRecord({ Name: "ops" });
  const after = { ...before, ...edits };
  return readImpact(api, { kind: "roles", id: "r", ownId: "mine", before, after });
}

test("a new name breaks the rules for the old one, and a silent datacenter is named", async () => {
  expect(await editRole([], { name: "operators" })).toMatchObject({
    rules: [{ dc: "dc1", rule: { BindType: "role" } }],
    warnings: ["Couldn't check whether binding rules in dc2 grant this role."],
  });
  expect(await editRole(["other"], { name: "Ops" })).toMatchObject({ rules: [], warnings: [] });
});

test("warns of a role's effect on the anonymous token and on the user's own", async () => {
  const { warnings } = await editRole([ANONYMOUS_ID, "mine"], { policies: "renamed-management" });
  expect(warnings).toEqual([
    expect.stringMatching(/^Anyone who can reach an agent/),
    "This affects the token you're logged in with.",
  ]);
});
