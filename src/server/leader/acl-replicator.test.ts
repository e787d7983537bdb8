/**
 * ACL replication from a primary datacenter with access control, over a WAN with delays, in virtual
 * time.
 */
import { expect, test } from "vitest";
import { RollcallError } from "../../errors/index.ts";
import { replyTooLarge } from "../../limits/index.ts";
import {
  AclRestore,
  AclRole,
  GLOBAL_MANAGEMENT_ID,
  ZERO_POLICY,
  ZERO_TOKEN,
  type AclPolicy,
  type AclToken,
  type Command,
} from "../../model/index.ts";
import { zeroValue } from "../../model/schema/zero-value.ts";
import { noLogger, pause } from "../../platform/index.ts";
import type { Delegate } from "../../rpc/index.ts";
import { aclUnderTest, MANAGEMENT_SECRET } from "../access/testkit.ts";
import { aclCommand, encodeCommand, Store } from "../state/index.ts";
import { AclReplicator } from "./acl-replicator.ts";

const WAN_DELAY_MS = 50;

async function setUp({ replicatesTokens = true } = {}) {
  const primary = await aclUnderTest();
  const { clock, random } = primary.platform;
  const store = new Store();
  const wan = { isCut: false, isListTooLong: false, callCount: 0 };
  const replication = { token: MANAGEMENT_SECRET };
  const commands: Command[] = [];
  const never = new AbortController().signal;
  const delegate: Delegate = {
    call: async (method, args, options) => {
      wan.callCount += 1;
      await pause(clock, WAN_DELAY_MS, never);
      if (wan.isCut) throw new RollcallError("net/dial", "unreachable");
      const reply = await primary.delegate.call(method, args, options);
      if (wan.isListTooLong && method === "ACL.TokenList") {
        throw replyTooLarge();
      }
      return reply;
    },
  };
  const write = (command: Command): void => {
    const result = store.apply(store.lastIndex + 1, command);
    if (result.kind === "refused") throw result.error;
  };
  const start = (): AclReplicator =>
    new AclReplicator({
      platform: { clock, random },
      logger: noLogger,
      store,
      primaryDatacenter: "dc1",
      replicatesTokens,
      token: () => replication.token,
      delegate,
      apply: async (command) => {
        commands.push(command);
        write(command);
      },
    });
  const setPolicy = (of: Partial<AclPolicy>): Promise<AclPolicy> =>
    primary.call("ACL.PolicySet", { Policy: { ...ZERO_POLICY, ...of } });
  const setToken = (of: Partial<AclToken>, Create = true): Promise<AclToken> =>
    primary.call("ACL.TokenSet", { ACLToken: { ...ZERO_TOKEN, ...of }, Create });
  /** Returns the records without the indexes, which differ between datacenters. */
  const contentOf = (of: Store): readonly unknown[] => {
    const { acl } = of.view();
    const tokens = acl.tokens().filter(({ Local }) => !Local);
    return [...acl.policies(), ...acl.roles(), ...tokens].map((record) => {
      return { ...record, CreateIndex: 0, ModifyIndex: 0 };
    });
  };
  const expectEqual = (): void => expect(contentOf(store)).toEqual(contentOf(primary.store));
  return {
    primary,
    store,
    clock,
    wan,
    replication,
    commands,
    write,
    start,
    setPolicy,
    setToken,
    expectEqual,
  };
}

const link = (ID: string) => [{ ID, Name: "" }];
const SECRETS = [1, 2].map((n) => `aaaaaaaa-0000-4000-8000-00000000000${n}`) as [string, string];

test("copies policies, roles and global tokens, then changes and deletions at once", async () => {
  const { primary, store, clock, wan, commands, start, setPolicy, setToken, expectEqual } =
    await setUp();
  const policy = await setPolicy({ Name: "p", Rules: 'key "a" { policy = "read" }' });
  const role = await primary.call("ACL.RoleSet", {
    Role: { ...zeroValue(AclRole), Name: "r", Policies: link(policy.ID) },
  });
  const token = await setToken({ Roles: link(role.ID), Policies: link(policy.ID) });
  await setToken({ Local: true });
  using replicator = start();
  await clock.run(300);
  expectEqual();
  expect(replicator.status).toMatchObject({
    Enabled: true,
    Running: true,
    SourceDatacenter: "dc1",
    ReplicationType: "tokens",
    ReplicatedIndex: policy.ModifyIndex,
    ReplicatedRoleIndex: role.ModifyIndex,
    ReplicatedTokenIndex: primary.store.lastIndex,
    LastErrorMessage: "",
  });

  await clock.run(10_000);
  commands.length = 0;
  await setPolicy({ ...policy, Name: "renamed" });
  await primary.call("ACL.RoleDelete", { RoleID: role.ID });
  await setToken({ ...token, Roles: null, Description: "changed" }, false);
  await clock.run(200);
  expectEqual();
  expect(commands.map(({ type }) => type).toSorted()).toEqual([
    "ACLPolicySet",
    "ACLRoleDelete",
    "ACLTokenSet",
  ]);
  await primary.call("ACL.TokenDelete", { TokenID: token.AccessorID });
  await clock.run(1000);
  expect(store.view().acl.token(token.AccessorID)).toBeUndefined();
  const callCount = wan.callCount;
  await clock.run(600_000);
  expect(wan.callCount - callCount).toBeLessThanOrEqual(6);
});

test("copies the links to a restored policy, if their tokens and roles were copied without them", async () => {
  const { primary, clock, start, setPolicy, setToken, expectEqual } = await setUp();
  const Policy = await setPolicy({ Name: "p" });
  await primary.call("ACL.RoleSet", {
    Role: { ...zeroValue(AclRole), Name: "r", Policies: link(Policy.ID) },
  });
  await setToken({ Policies: link(Policy.ID) });
  await primary.call("ACL.PolicyDelete", { PolicyID: Policy.ID });
  using _replicator = start();
  await clock.run(1000);
  await primary.call("ACL.Restore", { Restore: { ...zeroValue(AclRestore), Policy } });
  // The lists of tokens and roles return only when their blocking queries time out.
  await clock.run(360_000);
  expectEqual();
});

test("copies changes and deletions while the list of tokens is too long for a reply", async () => {
  const { primary, clock, wan, start, setPolicy, setToken, expectEqual } = await setUp();
  const Policies = link((await setPolicy({ Name: "p" })).ID);
  const [deleted, changed] = [await setToken({ Policies }), await setToken({ Policies })];
  await setToken({ Description: "unchanged" });
  using replicator = start();
  await clock.run(1000);
  wan.isListTooLong = true;
  await primary.call("ACL.TokenDelete", { TokenID: deleted.AccessorID });
  await setToken({ ...changed, Policies: null }, false);
  await clock.run(5000);
  expectEqual();
  expect(replicator.status.LastErrorMessage).toContain("the response is too large");
});

test("reports the error of a working replication only if the retry fails too", async () => {
  const { clock, wan, start, setPolicy } = await setUp();
  using replicator = start();
  await clock.run(1000);
  wan.isCut = true;
  await setPolicy({ Name: "p" });
  await clock.run(500);
  expect(replicator.status.LastErrorMessage).toBe("");
  await clock.run(2000);
  expect(replicator.status.LastErrorMessage).toContain("unreachable");
});

test("a new leader writes nothing that is equal, and keeps local tokens", async () => {
  const { store, clock, commands, write, start, setToken, expectEqual } = await setUp();
  await setToken({ Description: "global" });
  const first = start();
  await clock.run(1000);
  first[Symbol.dispose]();
  const [SecretID, AccessorID] = SECRETS;
  const local = { ...ZERO_TOKEN, AccessorID, SecretID, Local: true };
  write(aclCommand.setToken(local));
  commands.length = 0;
  using _second = start();
  await clock.run(1000);
  expect(commands).toEqual([]);
  expect(store.view().acl.token(AccessorID)).toMatchObject({ Local: true });
  expectEqual();
});

test("follows names and accessors that other records use again", async () => {
  const { primary, clock, wan, start, setPolicy, setToken, expectEqual } = await setUp();
  const [a, b] = [await setPolicy({ Name: "a" }), await setPolicy({ Name: "b" })];
  const [AccessorID, SecretID] = SECRETS;
  await setToken({ AccessorID });
  using replicator = start();
  await clock.run(1000);
  wan.isCut = true;
  await setPolicy({ ...a, Name: "c" });
  await setPolicy({ ...b, Name: "a" });
  await setPolicy({ ...a, Name: "b" });
  const management = primary.store.view().acl.policy(GLOBAL_MANAGEMENT_ID) ?? ZERO_POLICY;
  await setPolicy({ ...management, Name: "root" });
  await primary.call("ACL.TokenDelete", { TokenID: AccessorID });
  await setToken({ AccessorID, SecretID });
  await clock.run(1000);
  wan.isCut = false;
  await clock.run(60_000);
  expectEqual();
  expect(replicator.status.ReplicatedTokenIndex).toBe(primary.store.lastIndex);
});

test("a record that the store refuses does not prevent the others", async () => {
  const { store, clock, write, start, setToken, expectEqual } = await setUp();
  const [SecretID, AccessorID] = SECRETS;
  write(aclCommand.setToken({ ...ZERO_TOKEN, AccessorID, SecretID, Local: true }));
  const refused = await setToken({ AccessorID });
  const others = await Promise.all(Array.from({ length: 20 }, () => setToken({})));
  using replicator = start();
  await clock.run(1000);
  const { acl } = store.view();
  expect(others.every((token) => acl.token(token.AccessorID) !== undefined)).toBe(true);
  expect(acl.tokenBySecret(refused.SecretID)).toBeUndefined();
  expect(replicator.status.LastErrorMessage).toContain("SecretID field is immutable");
  write(aclCommand.deleteTokens(AccessorID));
  await clock.run(10_000);
  expectEqual();
});

test("copies no token with a replication token that cannot read secrets", async () => {
  const { primary, store, clock, replication, start, setPolicy, setToken, expectEqual } =
    await setUp();
  const reader = await setPolicy({ Name: "reader", Rules: 'acl = "read"' });
  replication.token = (await setToken({ Policies: link(reader.ID) })).SecretID;
  using replicator = start();
  await clock.run(1000);
  expect(store.view().acl.policies()).toHaveLength(3);
  expect(store.view().acl.tokens()).toEqual([]);
  expect(replicator.status).toMatchObject({
    ReplicatedIndex: reader.ModifyIndex,
    ReplicatedTokenIndex: 0,
    LastErrorMessage:
      "failed to retrieve unredacted tokens - replication token in use does not grant acl:write",
  });
  replication.token = primary.managementSecret;
  await clock.run(10_000);
  expectEqual();
});

test("copies tokens of logins without their auth method", async () => {
  const { primary, clock, start, expectEqual } = await setUp();
  const [AccessorID, SecretID] = SECRETS;
  const token = { ...ZERO_TOKEN, AccessorID, SecretID, AuthMethod: "kubernetes" };
  primary.apply(aclCommand.replicateTokens([token]));
  using replicator = start();
  await clock.run(1000);
  expectEqual();
  expect(replicator.status.LastErrorMessage).toBe("");
});

test("without token replication, copies only policies and roles", async () => {
  const { store, clock, start, setPolicy } = await setUp({ replicatesTokens: false });
  await setPolicy({ Name: "p" });
  using replicator = start();
  await clock.run(1000);
  expect(store.view().acl.policies()).toHaveLength(3);
  expect(store.view().acl.tokens()).toEqual([]);
  expect(replicator.status).toMatchObject({ ReplicationType: "policies", ReplicatedTokenIndex: 0 });
});

test("tries again at growing intervals during an outage", async () => {
  const { clock, wan, start, setToken, expectEqual } = await setUp();
  wan.isCut = true;
  const replicator = start();
  await clock.run(600_000);
  expect(wan.callCount).toBeGreaterThan(3 * 8);
  expect(wan.callCount).toBeLessThan(3 * 30);
  await setToken({});
  wan.isCut = false;
  await clock.run(60_000);
  expectEqual();
  replicator[Symbol.dispose]();
  await clock.run(300_000);
  expect(clock.timerCount).toBe(0);
});

test("writes many records in commands of bounded size", { tags: "ci" }, async () => {
  const { primary, clock, commands, start, setPolicy, expectEqual } = await setUp();
  const Rules = `# ${"x".repeat(50_000)}`;
  for (let i = 0; i < 20; i += 1) await setPolicy({ Name: `p${i}`, Rules });
  const tokens = Array.from({ length: 2000 }, (_, i) => {
    return { ...ZERO_TOKEN, AccessorID: `accessor ${i}`, SecretID: `secret ${i}` };
  });
  primary.apply(aclCommand.replicateTokens(tokens));
  using _replicator = start();
  await clock.run(5000);
  expectEqual();
  const sizes = commands.map((command) => encodeCommand(command).length);
  expect(Math.max(...sizes)).toBeLessThan(260 * 1024);
  expect(sizes.length).toBeLessThan(16);
});

test("deletes a token that a restore has removed between two rounds", async () => {
  const { primary, clock, start, setToken, expectEqual } = await setUp();
  const tables = primary.store.snapshot();
  await setToken({});
  using _replicator = start();
  await clock.run(300);
  expectEqual();
  primary.store.restore({ tables, lastIndex: primary.store.lastIndex });
  await clock.run(5000);
  expectEqual();
});
