/** A stored record that spells a datacenter with uppercase letters grants nothing there. */
import { expect, test } from "vitest";
import { AclRestore, AclRole, ZERO_POLICY, ZERO_TOKEN } from "../../model/index.ts";
import { zeroValue } from "../../model/schema/zero-value.ts";
import { aclUnderTest } from "../access/testkit.ts";
import { aclCommand } from "../state/index.ts";

const ID = "aaaaaaaa-1111-4111-8111-111111111111";
const SecretID = "bbbbbbbb-1111-4111-8111-111111111111";
const identitiesIn = (name: string) => ({
  ServiceIdentities: [{ ServiceName: "web", Datacenters: [name] }],
  NodeIdentities: [{ NodeName: "n1", Datacenter: name }],
});
const STORED = identitiesIn("East");

test("only an update that changes the datacenters of a policy converts them", async () => {
  const acl = await aclUnderTest();
  const Policy = { ...ZERO_POLICY, ID, Name: "p", Datacenters: ["East"] };
  acl.apply(aclCommand.setPolicy(Policy));
  const update = async (change: object) =>
    (await acl.call("ACL.PolicySet", { Policy: { ...Policy, ...change } })).Datacenters;

  expect(await update({ Description: "new" })).toEqual(["East"]);
  expect(await update({ Datacenters: ["East", "West"] })).toEqual(["east", "west"]);
});

test("a clone or an unrelated update of a token keeps its identities", async () => {
  const acl = await aclUnderTest();
  const ACLToken = { ...ZERO_TOKEN, ...STORED, AccessorID: ID, SecretID };
  acl.apply(aclCommand.setToken(ACLToken));
  const update = (change: object) =>
    acl.call("ACL.TokenSet", { ACLToken: { ...ACLToken, ...change }, Create: false });

  expect.soft(await acl.call("ACL.TokenClone", { ACLToken, Create: true })).toMatchObject(STORED);
  expect(await update({ Description: "new" })).toMatchObject(STORED);
  expect(await update(identitiesIn("West"))).toMatchObject(identitiesIn("west"));
});

test("an undo or an unrelated update of a role keeps its identities", async () => {
  const acl = await aclUnderTest();
  const Role = { ...zeroValue(AclRole), ...STORED, ID, Name: "r" };
  await acl.call("ACL.Restore", { Restore: { ...zeroValue(AclRestore), Role } });
  const update = (change: object) => acl.call("ACL.RoleSet", { Role: { ...Role, ...change } });

  expect(await update({ Description: "new" })).toMatchObject(STORED);
  expect(await update(identitiesIn("West"))).toMatchObject(identitiesIn("west"));
});
