import { expect, test } from "vitest";
import { RollcallError } from "../../errors/index.ts";
import { ANONYMOUS_ACCESSOR_ID, GLOBAL_MANAGEMENT_ID, policyHash } from "../../model/index.ts";
import { noLogger } from "../../platform/index.ts";
import { ACL_CONFIG, aclUnderTest, MANAGEMENT_SECRET } from "../access/testkit.ts";
import { aclCommand, indexRow } from "../state/index.ts";
import { createInitialAcls } from "./initial-acls.ts";

/** Creates the initial ACLs as a new leader does. Returns the types of the commands that it writes. */
async function initializeAgain({
  platform,
  store,
  apply,
}: Awaited<ReturnType<typeof aclUnderTest>>) {
  const written: string[] = [];
  await createInitialAcls({
    platform,
    logger: noLogger,
    store,
    config: ACL_CONFIG,
    apply: async (command) => {
      written.push(command.type);
      const result = apply(command);
      if (result.kind === "refused") throw result.error;
    },
  });
  return written;
}

test("the first leader creates the built-in policy and both tokens, in Consul's order", async () => {
  const acl = await aclUnderTest();
  const view = acl.store.view().acl;
  expect(view.policies()).toMatchObject([{ ID: GLOBAL_MANAGEMENT_ID, CreateIndex: 1 }]);
  expect(view.tokenBySecret(MANAGEMENT_SECRET)).toMatchObject({
    Description: "Master Token",
    Type: "management",
    Policies: [{ ID: GLOBAL_MANAGEMENT_ID, Name: "global-management" }],
    CreateIndex: 2,
  });
  expect(view.token(ANONYMOUS_ACCESSOR_ID)).toMatchObject({
    SecretID: "anonymous",
    CreateIndex: 3,
  });
  expect(acl.store.indexes.index(indexRow.aclBootstrap)).toBe(2);
});

test("later leaders write only what is missing", async () => {
  const acl = await aclUnderTest();
  expect(await initializeAgain(acl)).toEqual([]);
  const { AccessorID = "" } = acl.store.view().acl.tokenBySecret(MANAGEMENT_SECRET) ?? {};
  acl.apply(aclCommand.deleteTokens(AccessorID));
  // No "ACLBootstrap": that is possible only once.
  expect(await initializeAgain(acl)).toEqual(["ACLTokenSet"]);
});

test("restores the rules of the built-in policy, and keeps its name", async () => {
  const acl = await aclUnderTest();
  const known = acl.store.view().acl.policy(GLOBAL_MANAGEMENT_ID);
  if (known === undefined) throw new Error("no policy");
  const outdated = { ...known, Name: "admin", Rules: 'acl = "write"' };
  acl.apply(aclCommand.setPolicy({ ...outdated, Hash: policyHash(outdated) }));
  expect(await initializeAgain(acl)).toEqual(["ACLPolicySet"]);
  expect(acl.store.view().acl.policy(GLOBAL_MANAGEMENT_ID)).toMatchObject({
    Name: "admin",
    Rules: known.Rules,
  });
});

test("a record that conflicts with a snapshot does not prevent the leadership, but a lost one does", async () => {
  const acl = await aclUnderTest();
  acl.apply(
    aclCommand.deleteTokens(
      acl.store.view().acl.tokenBySecret(MANAGEMENT_SECRET)?.AccessorID ?? "",
    ),
  );
  const createDespite = (error: Error): Promise<void> =>
    createInitialAcls({
      ...acl,
      logger: noLogger,
      config: ACL_CONFIG,
      apply: () => Promise.reject(error),
    });
  await expect(
    createDespite(new RollcallError("request/refused", "exists")),
  ).resolves.toBeUndefined();
  const lost = new RollcallError("request/refused", "leadership lost", {
    cause: new Error("raft"),
  });
  await expect(createDespite(lost)).rejects.toBe(lost);
});
