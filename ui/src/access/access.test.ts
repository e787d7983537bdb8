import { expect, test } from "vitest";
import {
  answerReason,
  answerTitle,
  draftOfRecord,
  draftText,
  fieldsOfDraft,
  grantsText,
  listFault,
  managersTitle,
} from "./access.ts";

const token = {
  Description: "ci",
  Policies: [{ ID: "1", Name: "deploy" }],
  Roles: [{ ID: "2", Name: "team" }],
  ServiceIdentities: [{ ServiceName: "web", Datacenters: ["dc1", "dc2"] }, { ServiceName: "api" }],
  NodeIdentities: [{ NodeName: "n1", Datacenter: "dc1" }],
};

test("edits a token as text, and changes nothing by itself", () => {
  const draft = draftOfRecord(token);
  expect(draftText("tokens", draft)).toMatchInlineSnapshot(`
    "Description: ci
    Policies:
      deploy
    Roles:
      team
    Service identities:
      web:dc1,dc2
      api
    Node identities:
      n1:dc1"
  `);
  expect(fieldsOfDraft("tokens", draft)).toEqual({
    Description: "ci",
    Policies: [{ Name: "deploy" }],
    Roles: [{ Name: "team" }],
    ServiceIdentities: [
      { ServiceName: "web", Datacenters: ["dc1", "dc2"] },
      { ServiceName: "api", Datacenters: [] },
    ],
    NodeIdentities: [{ NodeName: "n1", Datacenter: "dc1" }],
  });
  expect(grantsText(token)).toBe(
    "deploy, role team, service web:dc1,dc2, service api, node n1:dc1",
  );
});

test("policies have rules, and no policies", () => {
  const draft = { ...draftOfRecord({ Name: " p ", Datacenters: ["dc1"] }), policies: "x" };
  const rules = 'key "a" { policy = "read" }\n';
  expect(fieldsOfDraft("policies", { ...draft, rules })).toEqual({
    Name: "p",
    Description: "",
    Rules: rules,
    Datacenters: ["dc1"],
  });
});

test("the heading counts the tokens with all permissions", () => {
  const Policies = [{ ID: "00000000-0000-0000-0000-000000000001", Name: "global-management" }];
  const tokens = [{ Policies }, { Roles: [{ ID: "r", Name: "admin" }] }, { Policies: null }];
  const roles = [{ ID: "r", Policies }];
  expect(managersTitle(tokens as never, roles as never)).toBe(
    "2 of 3 tokens have the global-management policy",
  );
});

test("answers who may do what, with the reason", () => {
  const question = { accessor: "", resource: "key", name: "app/x", access: "write" } as const;
  const explanation = { AccessorID: "", Description: "", Allowed: false, Policy: "", Rule: "" };
  expect(answerTitle(question, explanation)).toBe("No, you cannot write the app/x key");
  expect(answerReason(explanation)).toBe(
    "None of the token's policies has a matching rule, and the default policy denies it.",
  );
  const allowed = { ...explanation, Allowed: true, Policy: "ops", Rule: 'operator = "write"' };
  const ofToken = { accessor: "1", resource: "operator", name: "", access: "write" } as const;
  expect(answerTitle(ofToken, allowed)).toBe("Yes, this token can write operator");
  expect(answerReason(allowed)).toBe('The ops policy has the matching rule: `operator = "write"`.');
});

test.for([
  ["dc1 dc2", ["dc1", "dc2"]],
  [" dc1, dc2,\tdc3 ,", ["dc1", "dc2", "dc3"]],
] as const)("reads %j as a list of datacenters", ([text, Datacenters]) => {
  const draft = { ...draftOfRecord({}), datacenters: text, services: `web:${text}` };
  expect(fieldsOfDraft("policies", draft)).toMatchObject({ Datacenters });
  expect(fieldsOfDraft("roles", draft)).toMatchObject({ ServiceIdentities: [{ Datacenters }] });
});

test("a node identity with two datacenters becomes one identity for each", () => {
  const draft = { ...draftOfRecord({}), nodes: "n1:dc1,dc2" };
  expect(fieldsOfDraft("tokens", draft)).toMatchObject({
    NodeIdentities: [
      { NodeName: "n1", Datacenter: "dc1" },
      { NodeName: "n1", Datacenter: "dc2" },
    ],
  });
  expect(draftText("tokens", draft)).toBe("Node identities:\n  n1:dc1\n  n1:dc2");
});

test.for([
  [{ nodes: "n1" }, "the n1 node identity needs a datacenter"],
  [{ nodes: "n1:dc1:dc2" }, `"dc1:dc2" can't be a datacenter`],
  [{ services: "web:DC1" }, `"DC1" can't be a datacenter`],
  [{ datacenters: "dc1;dc2" }, `"dc1;dc2" can't be a datacenter`],
] as const)("refuses the list %j", ([fields, fault]) => {
  expect(listFault(draftOfRecord(token))).toBe("");
  expect(listFault({ ...draftOfRecord(token), ...fields })).toContain(fault);
});
