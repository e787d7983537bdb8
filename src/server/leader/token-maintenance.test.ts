import { expect, test } from "vitest";
import { MINUTE } from "../../encoding/go/index.ts";
import { GLOBAL_MANAGEMENT_ID, tokenHash, ZERO_TOKEN, type Command } from "../../model/index.ts";
import { noLogger } from "../../platform/index.ts";
import { aclUnderTest } from "../access/testkit.ts";
import { SERVER_RULES } from "../server-rules.ts";
import { TokenMaintenance } from "./token-maintenance.ts";

async function maintained({ isPrimary = true } = {}) {
  const acl = await aclUnderTest();
  const written: Command[] = [];
  const { platform, store } = acl;
  const maintenance = new TokenMaintenance({
    platform,
    logger: noLogger,
    store,
    isPrimary,
    temporaryMarksMax: SERVER_RULES.temporaryMarksMax,
    apply: async (command) => {
      written.push(command);
      const result = acl.apply(command);
      if (result.kind === "refused") throw result.error;
    },
  });
  return { ...acl, written, maintenance };
}

const legacy = (ID: string, Type: string, Rules: string): Command => ({
  type: "ACL",
  body: { Datacenter: "dc1", Op: "set", ACL: { ID, Name: `legacy ${Type}`, Type, Rules } },
});

test("deletes a token within a second after it expires", async () => {
  const { call, store, platform, written, maintenance } = await maintained();
  const ACLToken = { ...ZERO_TOKEN, ExpirationTTL: MINUTE };
  const { AccessorID } = await call("ACL.TokenSet", { ACLToken, Create: true });
  await platform.clock.run(59_000);
  expect(written).toEqual([]);
  await platform.clock.run(2000);
  expect(written).toMatchObject([
    { type: "SystemMetadata" },
    { type: "ACLTokenDelete", body: { TokenIDs: [AccessorID] } },
  ]);
  expect(store.view().acl.token(AccessorID)).toBeUndefined();
  maintenance[Symbol.dispose]();
  expect(platform.clock.timerCount).toBe(0);
});

test("gives legacy tokens an accessor, and management tokens their policy", async () => {
  const { apply, store, platform, maintenance } = await maintained();
  apply(legacy("old-client", "client", 'key "" { policy = "read" }'));
  apply(legacy("old-admin", "management", ""));
  await platform.clock.run(5000);
  const view = store.view().acl;
  const [client, admin] = [view.tokenBySecret("old-client"), view.tokenBySecret("old-admin")];
  if (client === undefined || admin === undefined) throw new Error("no tokens");
  expect(client).toMatchObject({
    Description: "legacy client",
    Policies: [{ Name: `legacy-${client.AccessorID}` }],
    Hash: tokenHash(client),
  });
  expect(view.token(client.AccessorID)).toBe(client);
  expect(admin.Policies).toEqual([{ ID: GLOBAL_MANAGEMENT_ID, Name: "global-management" }]);
  expect(admin.AccessorID).not.toBe(client.AccessorID);
  maintenance[Symbol.dispose]();
});

test("moves the rules of legacy tokens to policies, with the same effect", async () => {
  const { apply, store, platform, written, maintenance, context } = await maintained();
  apply(
    legacy(
      "old-client",
      "client",
      'key "" { policy = "read" } key "a" { policy = "deny" } acl = "write"',
    ),
  );
  apply(legacy("old-admin", "management", ""));
  const decisions = (): Promise<boolean[][]> =>
    Promise.all(
      ["old-client", "old-admin"].map(async (secret) => {
        const { authorizer } = await context.tokens.resolve(secret);
        return [
          authorizer.allows("key", "b", "read"),
          authorizer.allows("key", "ab", "read"),
          authorizer.allows("acl", "", "write"),
        ];
      }),
    );
  await platform.clock.run(5000);
  expect(await decisions()).toEqual([
    [true, false, false],
    [true, true, true],
  ]);
  expect(written.map(({ type }) => type)).toEqual([
    "ACLTokenSet",
    "ACLTokenSet",
    "ACLPolicySet",
    "ACLTokenSet",
  ]);
  expect(
    store
      .view()
      .acl.tokens()
      .filter(({ Type, Rules }) => Type || Rules),
  ).toEqual([]);
  maintenance[Symbol.dispose]();
});

test("a secondary datacenter deletes only expired tokens of its own", async () => {
  const { call, store, platform, maintenance } = await maintained({ isPrimary: false });
  const create = (Local: boolean) =>
    call("ACL.TokenSet", {
      ACLToken: { ...ZERO_TOKEN, Local, ExpirationTTL: MINUTE },
      Create: true,
    });
  const [local, global] = [await create(true), await create(false)];
  await platform.clock.run(62_000);
  const { acl } = store.view();
  expect(acl.token(local.AccessorID)).toBeUndefined();
  expect(acl.token(global.AccessorID)).toBeDefined();
  maintenance[Symbol.dispose]();
});
