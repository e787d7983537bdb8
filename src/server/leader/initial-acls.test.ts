import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { RollcallError } from "../../errors/index.ts";
import {
  GLOBAL_MANAGEMENT_ID,
  policyHash,
  SYSTEM_METADATA,
  ZERO_TOKEN,
} from "../../model/index.ts";
import { noLogger } from "../../platform/index.ts";
import { DEFAULT_QUERY } from "../../rpc/index.ts";
import { ACL_CONFIG, aclUnderTest, MANAGEMENT_SECRET } from "../access/testkit.ts";
import { endpointsUnderTest, type EndpointsUnderTest } from "../endpoints/testkit.ts";
import { aclCommand, decodeSnapshot, indexRow, Store, type ReadView } from "../state/index.ts";
import { createInitialAcls } from "./initial-acls.ts";

/**
 * Creates the initial ACLs as a new leader does. Returns the types of the commands that it writes.
 */
async function initializeAgain(
  { platform, store, apply }: EndpointsUnderTest,
  initialManagement = MANAGEMENT_SECRET,
) {
  const written: string[] = [];
  await createInitialAcls({
    platform,
    logger: noLogger,
    store,
    config: { ...ACL_CONFIG, tokens: { ...ACL_CONFIG.tokens, initialManagement } },
    isPrimary: true,
    apply: async (command) => {
      written.push(command.type);
      const result = apply(command);
      if (result.kind === "refused") throw result.error;
    },
  });
  return written;
}

const consul = new Store();
consul.restore(
  await decodeSnapshot([readFileSync(new URL("testdata/initial-acls.bin", import.meta.url))]),
);

test("the first leader creates the same policies and tokens as Consul 1.16", async () => {
  const { store } = await aclUnderTest();
  const contentOf = ({ acl }: ReadView) =>
    [...acl.policies(), ...acl.tokens()].map((record) => ({
      ...record,
      AccessorID: "",
      CreateTime: "",
      CreateIndex: 0,
      ModifyIndex: 0,
      Syntax: 0,
      Type: "",
    }));
  expect(contentOf(store.view())).toEqual(contentOf(consul.view()));
  expect(store.indexes.index(indexRow.aclBootstrap)).toBe(3);
});

test("keeps the management policy that Consul 1.8 has stored, and adds the newer policy", async () => {
  const store = new Store();
  const file = new URL("../state/testdata/snapshot/state.bin", import.meta.url);
  store.restore(await decodeSnapshot([readFileSync(file)]));
  const view = store.view().acl;
  const policy = view.policy(GLOBAL_MANAGEMENT_ID);
  expect(policy?.Rules).not.toContain("mesh");
  await initializeAgain(endpointsUnderTest(1, store), "");
  expect(view.policy(GLOBAL_MANAGEMENT_ID)).toBe(policy);
  expect(view.policies().map(({ Name }) => Name)).toContain("builtin/global-read-only");
});

test("later leaders write only what is missing", async () => {
  const acl = await aclUnderTest();
  // The second leader also marks the secret of the initial token.
  expect(await initializeAgain(acl)).toEqual(["SystemMetadata", "SystemMetadata"]);
  expect(await initializeAgain(acl)).toEqual(["SystemMetadata"]);
  // No "ACLBootstrap": that is possible only once.
  expect(await initializeAgain(acl, "new secret")).toEqual(["ACLTokenSet", "SystemMetadata"]);
});

test.each([
  ["has a new description", MANAGEMENT_SECRET, "renamed"],
  [
    "only other servers configure",
    "5ec4e700-0000-4000-8000-000000000001",
    "Initial Management Token",
  ],
])(
  "an initial token that %s stays deleted, and a new secret gets a token",
  async (_, secret, Description) => {
    const acl = await aclUnderTest();
    const find = (id: string) => acl.store.view().acl.tokenBySecret(id);
    await initializeAgain(acl, secret);
    const leaked = find(secret) ?? ZERO_TOKEN;
    await acl.call("ACL.TokenSet", { ACLToken: { ...leaked, Description }, Create: false });
    const ACLToken = { ...ZERO_TOKEN, Policies: leaked.Policies };
    const { SecretID: Token } = await acl.call("ACL.TokenSet", { ACLToken, Create: true });
    await acl.delegate.call("ACL.TokenDelete", {
      Datacenter: "",
      TokenID: leaked.AccessorID,
      Token,
    });
    await initializeAgain(acl, secret);
    expect(find(secret)).toBeUndefined();
    // New servers with new files have restored a snapshot of this state.
    const ofNewServers = "5ec4e700-0000-4000-8000-000000000002";
    await initializeAgain(acl, ofNewServers);
    expect(find(ofNewServers)?.Policies).toEqual(leaked.Policies);
  },
);

test("the token of the servers allows everything until the next election, and cannot be read", async () => {
  const acl = await aclUnderTest();
  const Token = acl.store.view().systemMetadata(SYSTEM_METADATA.managementToken) ?? "";
  const args = {
    ...DEFAULT_QUERY,
    Token,
    IncludeLocal: true,
    IncludeGlobal: true,
    Policy: "",
    Role: "",
    AuthMethod: "",
  };
  const { value } = await acl.delegate.call("ACL.TokenList", args);
  expect(value.Tokens.map(({ SecretID }) => SecretID)).toEqual([MANAGEMENT_SECRET, "anonymous"]);
  const own = { ...DEFAULT_QUERY, Token, TokenID: Token, TokenIDType: "secret" } as const;
  await expect(acl.delegate.call("ACL.TokenRead", own)).rejects.toThrow("ACL not found");
  await initializeAgain(acl);
  await expect(acl.delegate.call("ACL.TokenList", args)).rejects.toThrow("ACL not found");
});

test("restores the rules of the built-in policy, and keeps its name", async () => {
  const acl = await aclUnderTest();
  const known = acl.store.view().acl.policy(GLOBAL_MANAGEMENT_ID);
  if (known === undefined) throw new Error("no policy");
  const outdated = { ...known, Name: "admin", Rules: 'acl = "write"' };
  acl.apply(aclCommand.setPolicy({ ...outdated, Hash: policyHash(outdated) }));
  expect(await initializeAgain(acl)).toEqual(["ACLPolicySet", "SystemMetadata", "SystemMetadata"]);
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
      isPrimary: true,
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
