/** Compares the log commands for ACL records with those that Consul wrote. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import {
  AclAuthMethod,
  AclBindingRule,
  AclPolicy,
  AclRole,
  AclToken,
  msgpackCodec,
  type Command,
  type OpaqueRecord,
  type Static,
  type TSchema,
} from "../../../model/index.ts";
import { aclCommand } from "./acl-commands.ts";
import { decodeCommand, encodeCommand } from "../log-command.ts";
import { getRecord, getRecords, getTexts, OPAQUE_RECORD } from "../opaque-record.ts";
import { recordedCommands } from "../testkit.ts";

const RECORDED = recordedCommands((name) =>
  readFileSync(new URL(`../testdata/${name}`, import.meta.url)),
);

const typed = <T extends TSchema>(schema: T, record: OpaqueRecord | undefined): Static<T> =>
  msgpackCodec(schema).decode(OPAQUE_RECORD.encode(record ?? {}));

/** Returns a function that builds a command for the record in a recorded body. */
const of =
  <T extends TSchema>(schema: T, field: string, build: (record: Static<T>) => Command) =>
  (body: OpaqueRecord): Command =>
    build(typed(schema, getRecords(body, field)[0]));
const deleting =
  (field: string, build: (...ids: readonly string[]) => Command) =>
  (body: OpaqueRecord): Command =>
    build(...getTexts(body, field));

test.each<[file: string, build: (body: OpaqueRecord) => Command]>([
  [
    "11-ACLBootstrap",
    (body) =>
      aclCommand.bootstrap({ Token: typed(AclToken, getRecord(body, "Token")), ResetIndex: 0 }),
  ],
  ["17-ACLTokenSet", of(AclToken, "Tokens", aclCommand.setToken)],
  ["18-ACLTokenDelete", deleting("TokenIDs", aclCommand.deleteTokens)],
  ["19-ACLPolicySet", of(AclPolicy, "Policies", aclCommand.setPolicy)],
  ["20-ACLPolicyDelete", deleting("PolicyIDs", aclCommand.deletePolicies)],
  ["23-ACLRoleSet", of(AclRole, "Roles", aclCommand.setRole)],
  ["24-ACLRoleDelete", deleting("RoleIDs", aclCommand.deleteRoles)],
  ["25-ACLBindingRuleSet", of(AclBindingRule, "BindingRules", aclCommand.setBindingRule)],
  ["26-ACLBindingRuleDelete", deleting("BindingRuleIDs", aclCommand.deleteBindingRules)],
  ["27-ACLAuthMethodSet", of(AclAuthMethod, "AuthMethods", aclCommand.setAuthMethod)],
  ["28-ACLAuthMethodDelete", deleting("AuthMethodNames", aclCommand.deleteAuthMethods)],
])("%s has the same bytes as in Consul's log", (name, build) => {
  const recorded = RECORDED.find(({ file }) => file === `fsm/log-${name}.bin`);
  const command = recorded && decodeCommand(recorded.bytes);
  if (recorded === undefined || command === undefined) throw new Error(`no ${name}`);
  const built = encodeCommand(build(command.body as OpaqueRecord));
  expect(Buffer.from(built).toString("hex")).toBe(Buffer.from(recorded.bytes).toString("hex"));
});
