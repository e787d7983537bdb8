/** A deleted secret in `acl.tokens.initial_management`, for each way in which a token can end. */
import { expect, test } from "vitest";
import { MINUTE } from "../../encoding/go/index.ts";
import {
  GLOBAL_MANAGEMENT_ID,
  tokenHash,
  ZERO_TOKEN,
  AclAuthMethod,
  AclRole,
  zeroValue,
  type AclToken,
  type Command,
} from "../../model/index.ts";
import { noLogger } from "../../platform/index.ts";
import { ACL_CONFIG, aclUnderTest } from "../access/testkit.ts";
import {
  aclCommand,
  deleteSystemMetadataCommand,
  Store,
  systemMetadataCommand,
} from "../state/index.ts";
import { AclReplicator } from "../leader/acl-replicator.ts";
import { createInitialAcls } from "../leader/initial-acls.ts";
import { TokenMaintenance } from "../leader/token-maintenance.ts";
import { SERVER_RULES } from "../server-rules.ts";

const idOf = (n: number): string => `5ec4e700-0000-4000-8000-${String(n).padStart(12, "0")}`;
const [SECRET, ACCESSOR, ROLE] = [idOf(1), idOf(2), idOf(3)];
const Policies = [{ ID: GLOBAL_MANAGEMENT_ID, Name: "" }];
const Roles = [{ ID: ROLE, Name: "" }];

type Cluster = Awaited<ReturnType<typeof createCluster>>;

async function createCluster() {
  const acl = await aclUnderTest();
  const optionsOf = (store: Store) => ({
    platform: acl.platform,
    logger: noLogger,
    store,
    isPrimary: true,
    apply: async (command: Command): Promise<void> => {
      const result =
        store === acl.store ? acl.apply(command) : store.apply(store.lastIndex + 1, command);
      if (result.kind === "refused") throw result.error;
    },
  });
  const options = optionsOf(acl.store);
  await options.apply(
    aclCommand.setAuthMethod({ ...zeroValue(AclAuthMethod), Name: "sso", Type: "jwt" }),
  );
  await options.apply(aclCommand.setRole({ ...zeroValue(AclRole), ID: ROLE, Name: "r", Policies }));

  return {
    ...acl,
    optionsOf,
    addToken(fields: Partial<AclToken>): Promise<void> {
      const token = { ...ZERO_TOKEN, SecretID: SECRET, AccessorID: ACCESSOR, ...fields };
      return options.apply(aclCommand.setToken({ ...token, Hash: tokenHash(token) }));
    },
    /** Elects a server that has `secret` in its settings. Returns whether that has a token then. */
    async elect(store = acl.store, secret = SECRET): Promise<boolean> {
      const tokens = { ...ACL_CONFIG.tokens, initialManagement: secret };
      await createInitialAcls({ ...optionsOf(store), config: { ...ACL_CONFIG, tokens } });
      return store.view().acl.tokenBySecret(secret) !== undefined;
    },
    async maintain(durationMs: number): Promise<void> {
      using _ = new TokenMaintenance({
        ...options,
        temporaryMarksMax: SERVER_RULES.temporaryMarksMax,
      });
      await acl.platform.clock.run(durationMs);
    },
  };
}

const deleteToken = ({ call }: Cluster) => call("ACL.TokenDelete", { TokenID: ACCESSOR });
const logOut = ({ delegate }: Cluster) =>
  delegate.call("ACL.Logout", { Datacenter: "", Token: SECRET });
const deleteMethod = ({ call }: Cluster) => call("ACL.AuthMethodDelete", { AuthMethodName: "sso" });

test.each<[string, Partial<AclToken>, (cluster: Cluster) => Promise<unknown>]>([
  ["a management token with any description", { Policies, Description: "ops" }, deleteToken],
  ["a token without permissions", {}, deleteToken],
  ["a logout", { Roles, AuthMethod: "sso", Local: true }, logOut],
  ["the deletion of an auth method", { Policies, AuthMethod: "sso", Local: true }, deleteMethod],
  ["an earlier locality of an auth method", { Policies, AuthMethod: "sso" }, deleteMethod],
])("the secret does not return after %s", async (_, fields, end) => {
  const cluster = await createCluster();
  await cluster.addToken(fields);
  await end(cluster);
  expect(await cluster.elect()).toBe(false);
});

test("the secret of an expired token does not return", async () => {
  const cluster = await createCluster();
  const ACLToken = { ...ZERO_TOKEN, SecretID: SECRET, Policies, ExpirationTTL: MINUTE };
  await cluster.call("ACL.TokenSet", { ACLToken, Create: true });
  await cluster.maintain(62_000);
  expect(await cluster.elect()).toBe(false);
});

test("the secret does not return in a secondary datacenter that becomes the primary one", async () => {
  const cluster = await createCluster();
  const store = new Store();
  await cluster.addToken({ Policies });
  {
    using _ = new AclReplicator({
      ...cluster.optionsOf(store),
      primaryDatacenter: "dc1",
      replicatesTokens: true,
      token: () => cluster.managementSecret,
      delegate: cluster.delegate,
    });
    await cluster.platform.clock.run(5000);
    expect(store.view().acl.tokenBySecret(SECRET)).toBeDefined();
    await deleteToken(cluster);
    await cluster.platform.clock.run(5000);
  }
  expect(await cluster.elect(store)).toBe(false);
});

test("a secret that a leader has found does not return after Consul has deleted it", async () => {
  const cluster = await createCluster();
  await cluster.addToken({ Policies });
  expect(await cluster.elect()).toBe(true);
  cluster.apply(aclCommand.deleteTokens(ACCESSOR));
  expect(await cluster.elect()).toBe(false);
});

test("an operator can create a token with a deleted secret, and delete it again", async () => {
  const cluster = await createCluster();
  await cluster.addToken({ Policies });
  await deleteToken(cluster);
  const ACLToken = { ...ZERO_TOKEN, SecretID: SECRET, AccessorID: ACCESSOR };
  await cluster.call("ACL.TokenSet", { ACLToken, Create: true });
  expect(await cluster.elect()).toBe(true);
  await deleteToken(cluster);
  expect(await cluster.elect()).toBe(false);
});

test("the logout of a workload costs only one write", async () => {
  const cluster = await createCluster();
  await cluster.addToken({ AuthMethod: "sso", Local: true });
  const before = cluster.store.lastIndex;
  await logOut(cluster);
  expect(cluster.store.lastIndex).toBe(before + 1);
});

test("a mark invalidates no cached result of the service mesh", async () => {
  const cluster = await createCluster();
  const read = () => cluster.store.read("mesh", (view) => [view.intentions.all()]);
  await cluster.addToken({});
  const before = read();
  await deleteToken(cluster);
  expect(read() === before).toBe(true);
});

test("a cached result follows the system metadata that it has read", () => {
  const store = new Store();
  const read = () => store.read("value", (view) => [view.systemMetadata("a")]).value;
  expect(read()).toEqual([undefined]);
  store.apply(1, systemMetadataCommand("A", "1"));
  expect(read()).toEqual(["1"]);
  store.apply(2, deleteSystemMetadataCommand("A"));
  expect(read()).toEqual([undefined]);
});

test("10,000 later deletions displace only temporary marks", { tags: "extended" }, async () => {
  const cluster = await createCluster();
  const createAndDelete = async (SecretID: string, fields: Partial<AclToken> = {}) => {
    await cluster.addToken({ SecretID, ...fields });
    await deleteToken(cluster);
  };
  const elect = (secret: string) => cluster.elect(cluster.store, secret);
  await createAndDelete("management", { Roles });
  await createAndDelete("configured");
  await elect("configured");
  await createAndDelete("displaced");
  for (let n = 0; n < 10_000; n++) await createAndDelete(`later-${n}`);
  await cluster.maintain(2000);

  for (const kept of ["management", "configured", "later-0"]) expect(await elect(kept)).toBe(false);
  expect(await elect("displaced")).toBe(true);
});
