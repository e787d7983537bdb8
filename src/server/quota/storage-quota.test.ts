import { expect, test } from "vitest";
import { decodeConfigEntry } from "../../mesh/config-entries/index.ts";
import {
  DEFAULT_SERVICE,
  PreparedQuery,
  zeroValue,
  ZERO_CHECK,
  ZERO_INTENTION,
  ZERO_KV_ENTRY,
  ZERO_SOURCE_INTENTION,
  type Command,
  type HealthCheck,
  type NodeService,
  type OpaqueRecord,
  type TxnOp,
} from "../../model/index.ts";
import { noLogger } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { kvs, register, registration, session } from "../endpoints/testkit.ts";
import {
  aclCommand,
  caCommand,
  configEntryCommand,
  decodeCommand,
  decodeSnapshot,
  encodeCommand,
  encodeSnapshot,
  finishMigrationCommand,
  intentionCommand,
  Store,
  systemMetadataCommand,
} from "../state/index.ts";
import { StorageQuota } from "./storage-quota.ts";
import { legacyIntentionCommand, legacyIntentionsCommand } from "../state/legacy/testkit.ts";

const SESSION = "11111111-1111-4111-8111-111111111111";
const WEB = { ID: "web", Service: "web", Tags: ["v1"], Port: 80 };
const CHECK = { CheckID: "c", ServiceID: "web", Status: "passing" } as const;
const valueOf = (length: number) => ({ Value: new Uint8Array(length) });

const withCheck = (check: Partial<HealthCheck>, service: Partial<NodeService> | null = null) =>
  register("n1", { service, checks: [{ ...CHECK, ...check }] });
const NO_OP: TxnOp = { KV: null, Node: null, Service: null, Check: null };
const txn = (...ops: readonly Partial<TxnOp>[]): Command => ({
  type: "Txn",
  body: { Datacenter: "dc1", Ops: ops.map((op) => ({ ...NO_OP, ...op })) },
});
const keyOp = (Verb: string, Key: string): Partial<TxnOp> => ({
  KV: { Verb, DirEnt: { ...ZERO_KV_ENTRY, Key }, HasEmptyResult: false },
});
const checkOp = (check: Partial<HealthCheck>): Partial<TxnOp> => ({
  Check: { Verb: "set", Check: { ...ZERO_CHECK, Node: "n1", ...CHECK, ...check } },
});
const entry = (op: "upsert" | "delete") =>
  configEntryCommand(op, decodeConfigEntry('{"Kind": "service-defaults", "Name": "web"}'));

const upsert = (json: object) =>
  configEntryCommand("upsert", decodeConfigEntry(JSON.stringify(json)));
const sources = (Name: string, actions: Readonly<Record<string, string>>) =>
  upsert({
    Kind: "service-intentions",
    Name,
    Sources: Object.entries(actions).map(([source, Action]) => ({ Name: source, Action })),
  });
const intention = (Name: string, Action: "allow" | "deny", destination = "db") =>
  intentionCommand("upsert", {
    ID: "",
    Destination: { Name: destination },
    Source: { Name },
    Value: { ...ZERO_SOURCE_INTENTION, Name, Action, Type: "consul" },
  });
const policy = (ID: string, Rules: string): Command => ({
  type: "ACLPolicySet",
  body: { Policies: [{ ID, Name: ID, Rules }] },
});
const role = (ID: string, fields: OpaqueRecord = {}): Command => ({
  type: "ACLRoleSet",
  body: { Roles: [{ ID, Name: ID, ...fields }] },
});
const token = (ID: string, fields: OpaqueRecord = {}): Command => ({
  type: "ACLTokenSet",
  body: { Tokens: [{ AccessorID: ID, SecretID: ID, ...fields }] },
});
const query = (ID: string, Name: string): Command => ({
  type: "PreparedQuery",
  body: { Datacenter: "dc1", Op: "update", Query: { ...zeroValue(PreparedQuery), ID, Name } },
});
const rule = (access: string, prefix = "") => `key_prefix "${prefix}" { policy = "${access}" }`;
const sessionId = (i: number): string => SESSION.slice(0, -6) + String(i).padStart(6, "0");
const createSession = (i: number) => session("create", { ID: sessionId(i), Node: "n1" });

function quotaUnderTest() {
  const { clock } = simPlatform({ seed: 1 });
  const store = new Store();
  const warnings: string[] = [];
  const settings = { quotaBytes: 0, commit: Promise.resolve() };
  const quota = new StorageQuota({
    clock,
    logger: { ...noLogger, warn: (text) => void warnings.push(text) },
    store,
    memoryLimitBytes: 400_000,
    hasAcls: true,
    configuredBytes: () => settings.quotaBytes,
  });
  const commit = (command: Command) =>
    store.apply(store.lastIndex + 1, decodeCommand(encodeCommand(command)) ?? command);
  const apply = quota.enforce((command) => settings.commit.then(() => commit(command)));
  return { clock, store, quota, settings, warnings, commit, apply };
}

function fullStorage() {
  const parts = quotaUnderTest();
  parts.commit(withCheck({}, WEB));
  parts.commit(session("create", { ID: SESSION, Node: "n1" }));
  parts.commit(kvs("set", "key", valueOf(1000)));
  parts.commit(kvs("lock", "lock", { Session: SESSION }));
  for (const command of [
    finishMigrationCommand(),
    intention("web", "allow"),
    sources("api", { web: "allow" }),
    upsert({ Kind: "service-defaults", Name: "api", Protocol: "http" }),
    upsert({ Kind: "terminating-gateway", Name: "gate", Services: [{ Name: "a" }, { Name: "b" }] }),
    policy("p", rule("write")),
    role("r"),
    token("t"),
    query(SESSION, "long"),
  ]) {
    expect(parts.commit(command).kind).toBe("done");
  }
  parts.settings.quotaBytes = 1;
  return parts;
}

test.each<[string, Command]>([
  ["a delete of a key", kvs("delete", "key")],
  ["a delete of a prefix", kvs("delete-tree", "")],
  ["a value of the same length", kvs("set", "key", valueOf(1000))],
  ["the release of a lock", kvs("unlock", "lock", { Session: SESSION, ...valueOf(100) })],
  ["a lock of a known key", kvs("lock", "key", { Session: SESSION })],
  ["the end of a session", session("destroy", { ID: SESSION })],
  ["a transaction that reads and deletes", txn(keyOp("get", "key"), keyOp("delete", "key"))],
  [
    "the maintenance of a node",
    withCheck({ CheckID: "_node_maintenance", ServiceID: "", Status: "critical" }),
  ],
  [
    "the maintenance of a service",
    withCheck({ CheckID: "_service_maintenance:web", Status: "critical" }),
  ],
  // The deletion of a token does not wait for its mark, so the quota must not refuse only the mark.
  ["the mark of a deleted token", systemMetadataCommand("deleted-initial-token-0", "true")],
  ["a delete of a token", aclCommand.deleteTokens(SESSION)],
  ["a delete of a config entry", entry("delete")],
  ["another port and tag", withCheck({}, { ...WEB, Port: 81, Tags: ["v2"] })],
  ["another address of a node", register("n1", { address: "10.0.0.9" })],
  [
    "a config entry of the same size",
    upsert({ Kind: "service-defaults", Name: "api", Protocol: "grpc" }),
  ],
  [
    "a gateway with fewer services",
    upsert({ Kind: "terminating-gateway", Name: "gate", Services: [{ Name: "a" }] }),
  ],
  ["a shorter prepared query", query(SESSION, "q")],
  ["an intention that changes to deny", intention("web", "deny")],
  ["a new intention that denies", intention("*", "deny", "new")],
  ["a config entry that adds a denial", sources("api", { web: "allow", "*": "deny" })],
  ["a policy that changes to read", policy("p", rule("read"))],
  ["a policy that adds a denial", policy("p", rule("write") + rule("deny", "secret/"))],
  ["a new policy that denies", policy("new", rule("deny"))],
  ["a role with another policy", role("r", { Policies: [{ ID: "p" }] })],
  ["a token with another role", token("t", { Roles: [{ ID: "r" }] })],
  ["a certificate", caCommand.incrementLeafIndex("dc1")],
])("a full storage accepts %s", async (_, command) => {
  const result = await fullStorage().apply(command);
  expect(result.kind).toBe("done");
  expect(result).not.toMatchObject({ value: false });
});

test.each<[string, Command]>([
  ["a new key", kvs("set", "new")],
  ["a longer value", kvs("cas", "key", valueOf(1001))],
  [
    "a lock that makes a known key larger",
    kvs("lock", "key", { Session: SESSION, ...valueOf(1000) }),
  ],
  ["a status that is a long text", withCheck({ Status: "x".repeat(100) })],
  ["a release with a long value", kvs("unlock", "lock", { Session: SESSION, ...valueOf(1000) })],
  ["a session", session("create", { ID: SESSION.replace("1", "2"), Node: "n1" })],
  ["a transaction that also adds", txn(keyOp("delete", "key"), keyOp("set", "new"))],
  ["a new node", register("n2")],
  ["a changed node", register("n1", { meta: { a: "b" } })],
  ["a changed service", withCheck({}, { ...WEB, Tags: ["v1", "v2"] })],
  ["a new check", withCheck({ CheckID: "new" })],
  [
    "the maintenance of an unknown service",
    withCheck({ CheckID: "_service_maintenance:x", ServiceID: "x", Status: "critical" }),
  ],
  ["a changed check", withCheck({ Notes: "more" })],
  ["a check of an imported catalog", txn(checkOp({ PeerName: "peer" }))],
  [
    "a service in a transaction",
    txn({ Service: { Verb: "set", Node: "n1", Service: { ...DEFAULT_SERVICE, ID: "new" } } }),
  ],
  ["a config entry", entry("upsert")],
  [
    "another name of a service, which could get a virtual IP",
    withCheck({}, { ...WEB, Service: "www" }),
  ],
  [
    "another service of a gateway",
    upsert({ Kind: "terminating-gateway", Name: "gate", Services: [{ Name: "c" }] }),
  ],
  ["a new intention that allows", intention("new", "allow")],
  ["a config entry that adds an allowed source", sources("api", { web: "allow", new: "allow" })],
  ["a new policy that allows", policy("new", rule("read"))],
  ["a new role", role("new")],
  ["a new token", token("new")],
  ["a longer prepared query", query(SESSION, "longer")],
])("a full storage refuses %s", async (_, command) => {
  await expect(fullStorage().apply(command)).rejects.toMatchObject({
    status: 507,
    limit: "storage",
  });
});

test("a full storage accepts a write that its handler marks as a delete", async () => {
  expect(await fullStorage().apply(entry("upsert"), { isDelete: true })).toMatchObject({
    kind: "done",
  });
});

test("a full storage accepts denials in the legacy table of intentions", async () => {
  const { settings, apply } = quotaUnderTest();
  settings.quotaBytes = 1;
  const from = (ID: string, Action: "allow" | "deny") => ({
    ...ZERO_INTENTION,
    ID,
    SourceName: ID,
    Action,
  });
  await apply(legacyIntentionCommand("create", from("a", "deny")));
  await apply(legacyIntentionsCommand({ current: [from("b", "deny")], removed: [] }));
  await expect(apply(legacyIntentionCommand("create", from("c", "allow")))).rejects.toThrow("full");
});

test("denials exceed the quota only a little, and then changes of the same size still pass", async () => {
  const { store, apply } = fullStorage();
  const before = store.sizeBytes;
  expect(await repeatUntilFull((i) => apply(intention("*", "deny", `db${i}`)))).toBeGreaterThan(5);
  expect(store.sizeBytes - before).toBeLessThan(70_000);
  await apply(intention("web", "deny"));
  await apply(policy("p", rule("read")));
});

test("maintenance checks exceed the quota only a little, and leave the space for denials", async () => {
  const { store, commit, apply } = fullStorage();
  for (let i = 0; i < 1000; i += 1) commit(register(`node${i}`));
  const before = store.sizeBytes;
  const checks = [{ CheckID: "_node_maintenance", Status: "critical" }] as const;
  const startMaintenance = (i: number) => apply(register(`node${i % 1000}`, { checks }));
  expect(await repeatUntilFull(startMaintenance)).toBeGreaterThan(20);
  expect(store.sizeBytes - before).toBeLessThan(70_000);
  await apply(intention("*", "deny", "new"));
});

test("a maintenance that has ended uses up no overdraft", async () => {
  const { apply } = fullStorage();
  const CheckID = "_service_maintenance:web";
  const body = { Datacenter: "dc1", Node: "n1", ServiceID: "", CheckID, PeerName: "" };
  for (let i = 0; i < 200; i += 1) {
    await apply(withCheck({ CheckID, Status: "critical" }));
    await apply({ type: "Deregister", body });
  }
});

/** Returns the number of accepted writes. */
async function repeatUntilFull(write: (i: number) => Promise<unknown>): Promise<number> {
  for (let i = 0; i < 5000; i += 1) {
    const error = await write(i).then(
      () => undefined,
      (reason: unknown) => reason,
    );
    if (error === undefined) continue;
    expect(error).toMatchObject({ status: 507 });
    return i;
  }
  throw new Error("the storage accepts all writes");
}

const QUOTA_BYTES = 1_000_000;
const FILLER = { token: "filler" };

/** Plain keys have used all that they may. */
async function fullOfKeys() {
  const parts = fullStorage();
  parts.settings.quotaBytes = QUOTA_BYTES;
  parts.commit(kvs("lock", "vault/core/lock", { Session: SESSION }));
  for (const length of [100_000, 1000, 0]) {
    await repeatUntilFull((i) =>
      parts.apply(kvs("set", `logs/${length}/${i}`, valueOf(length)), FILLER),
    );
  }
  expect(parts.store.sizeBytes / QUOTA_BYTES).toBeCloseTo(0.9, 3);
  return parts;
}

const COORDINATION: readonly Command[] = [
  createSession(0),
  kvs("lock", "service/db/leader", { Session: sessionId(0), ...valueOf(100) }),
  kvs("cas", "service/db/sync", valueOf(100)),
  txn(keyOp("set", "vault/core/leader/id")),
  kvs("unlock", "service/db/leader", { Session: sessionId(0), ...valueOf(1000) }),
  register("n2", { service: WEB, checks: [CHECK] }),
  withCheck({}, { ...WEB, Tags: ["primary", "master"] }),
  intention("new", "allow"),
  entry("upsert"),
  token("login"),
];

async function expectCoordination(
  { apply }: Awaited<ReturnType<typeof fullOfKeys>>,
  secret = "other",
) {
  for (const command of COORDINATION) {
    const result = await apply(command, { token: secret });
    expect(result.kind).toBe("done");
    expect(result).not.toMatchObject({ value: false });
  }
}

test.each<[string, Command]>([
  ["a key of another folder", kvs("set", "new/key")],
  ["a compare-and-set", kvs("cas", "logs/new")],
  ["a transaction", txn(keyOp("set", "logs/new"))],
  ["a longer value", kvs("set", "logs/0/0", valueOf(1000))],
  ["a key that is far from a lock", kvs("set", "vault/sys/expire/id")],
  [
    "a release with a long value",
    kvs("unlock", "logs/0/0", { Session: SESSION, ...valueOf(1000) }),
  ],
  [
    "a key beside a lock in its transaction",
    txn(keyOp("lock", "logs/lock"), keyOp("set", "logs/new")),
  ],
  ["an imported node", { type: "Register", body: { ...registration("n2"), PeerName: "peer" } }],
])("the reserve is closed to %s", async (_, command) => {
  const { apply } = await fullOfKeys();
  await expect(apply(command, FILLER)).rejects.toThrow("The last 10% is reserved");
});

test("a storage that is full of keys coordinates, also while large updates are pending", async () => {
  const parts = await fullOfKeys();
  let release = (): void => {};
  parts.settings.commit = new Promise((resolve) => (release = resolve));
  const updates = [0, 1, 2].map((i) =>
    parts.apply(kvs("set", `logs/100000/${i}`, valueOf(100_000))),
  );
  parts.settings.commit = Promise.resolve();
  await expectCoordination(parts);
  release();
  await Promise.all(updates);
});

const lockOf = (key: string, length = 0) =>
  kvs("lock", key, { Session: SESSION, ...valueOf(length) });

test.each<[string, (i: number) => readonly Command[]]>([
  ["locks", (i) => [lockOf(`logs/${i}/lock`, 100)]],
  ["one growing lock", (i) => [lockOf("logs/lock", 500 * i)]],
  ["keys near a lock", (i) => [lockOf("logs/lock"), kvs("set", `logs/${i}`)]],
  [
    "locks that it releases",
    (i) => [lockOf(`logs/${i}`), kvs("unlock", `logs/${i}`, { Session: SESSION })],
  ],
  ["tombstones of locks", (i) => [lockOf(`logs/${i}`), kvs("delete", `logs/${i}`)]],
  ["sessions", (i) => [createSession(i + 1)]],
])("a writer of %s leaves two thirds of the reserve to the others", async (_, commandsOf) => {
  const parts = await fullOfKeys();
  await repeatUntilFull(async (i) => {
    for (const command of commandsOf(i)) await parts.apply(command, FILLER);
  });
  expect(parts.store.sizeBytes / QUOTA_BYTES).toBeLessThan(0.935);
  await expectCoordination(parts);
});

test("concurrent locks of one writer stay within its share", async () => {
  const { store, apply } = await fullOfKeys();
  await Promise.allSettled(
    Array.from({ length: 200 }, (_, i) => apply(lockOf(`logs/${i}`, 1000), FILLER)),
  );
  expect(store.sizeBytes / QUOTA_BYTES).toBeLessThan(0.935);
});

const failingCas = (key: string) => kvs("cas", key, { ModifyIndex: 1 });

test.each<[string, (key: string) => readonly (readonly Command[])[]]>([
  ["a failing write follows each lock", (key) => [[lockOf(key, 5000), failingCas(key)]]],
  ["a failing write precedes each lock", (key) => [[failingCas(key), lockOf(key, 5000)]]],
  [
    "it deletes each lock and takes it again",
    (key) => [[lockOf(key, 5000)], [kvs("delete-tree", key.slice(0, -1)), lockOf(key, 5000)]],
  ],
])("a writer stays within its share if %s at once", async (_, batchesOf) => {
  const { store, settings, apply } = await fullOfKeys();
  await apply(lockOf("logs/lock"), FILLER);
  await repeatUntilFull(async (i) => {
    for (const batch of batchesOf(`logs/${i}-key`)) {
      // The leader accepts all commands of a batch before it applies the first, and answers each
      // before it applies the next.
      let previous: Promise<unknown> = Promise.resolve();
      const results = batch.map((command) => {
        settings.commit = Promise.allSettled([previous]).then(() => {});
        return (previous = apply(command, FILLER));
      });
      await Promise.allSettled(results);
      await Promise.all(results);
    }
  });
  expect(store.sizeBytes / QUOTA_BYTES).toBeLessThan(0.935);
});

test("without tokens, each top-level folder has a share of the reserve", async () => {
  const parts = await fullOfKeys();
  await repeatUntilFull((i) => parts.apply(lockOf(`logs/${i}/lock`)));
  await expectCoordination(parts, "");
});

test("many writers that lock their short keys stay within the quota", async () => {
  const { store, settings, apply } = fullStorage();
  settings.quotaBytes = QUOTA_BYTES;
  const count = await repeatUntilFull((i) => apply(kvs("set", `${i}/key`, valueOf(1))));
  for (let i = 0; i < count; i += 1) await apply(lockOf(`${i}/key`, 256)).catch(() => {});
  expect(store.sizeBytes / QUOTA_BYTES).toBeLessThanOrEqual(1);
});

test("sessions and locks that have ended, or were never acquired, use up no share", async () => {
  const { apply } = await fullOfKeys();
  for (let i = 0; i < 200; i += 1) {
    const ID = sessionId(i);
    await apply(session("create", { ID, Node: "n1", Behavior: "delete" }), FILLER);
    await apply(kvs("lock", "db/leader", { Session: ID, ...valueOf(1000) }), FILLER);
    await apply(session("destroy", { ID }), FILLER);
    const late = await apply(kvs("lock", `db/${i}`, { Session: ID, ...valueOf(1000) }), FILLER);
    expect(late.kind).toBe("refused");
  }
});

const FAILED = { Status: "critical", Output: "x".repeat(4000), Type: "y".repeat(4000) } as const;

test.each<[string, Command]>([
  ["alone", withCheck(FAILED)],
  ["with its service, as Consul sends it", withCheck(FAILED, WEB)],
  ["in a transaction", txn(checkOp(FAILED))],
  [
    "with a longer address of its node, which the servers have refused",
    {
      type: "Register",
      body: {
        ...registration("n1", { address: "long".repeat(50), checks: [{ ...CHECK, ...FAILED }] }),
        SkipNodeUpdate: true,
      },
    },
  ],
])("a full storage accepts the status of a check %s, with a short output", async (_, command) => {
  const { store, apply } = fullStorage();
  const before = store.sizeBytes;
  await apply(command);
  const expected = { Status: "critical", Output: "x".repeat(256), ServiceTags: ["v1"] };
  expect(store.view().check("n1", "c")).toMatchObject(expected);
  expect(store.sizeBytes).toBeLessThan(before + 300);
});

test(
  "the outputs of many checks exceed the quota only a little, and their statuses still pass",
  { tags: "ci" },
  async () => {
    const { store, settings, commit, apply } = quotaUnderTest();
    commit(register("n1"));
    const checkOf = (i: number) => ({ CheckID: String(i), ServiceID: "" });
    for (let i = 0; i < 10_000; i += 1) commit(withCheck(checkOf(i)));
    settings.quotaBytes = store.sizeBytes;
    const failed = { Status: "critical", Output: "\u20ac".repeat(256) } as const;
    for (let i = 0; i < 10_000; i += 1) await apply(withCheck({ ...checkOf(i), ...failed }));
    expect(store.sizeBytes / settings.quotaBytes).toBeLessThan(1.06);
    expect(store.view().check("n1", "9999")?.Status).toBe("critical");
  },
);

test("a full storage accepts a status without the tags that its check claims for a service that has none", async () => {
  const { store, commit, apply } = fullStorage();
  commit(withCheck({}, { ...WEB, Tags: null }));
  const before = store.sizeBytes;
  await apply(withCheck({ Status: "critical", ServiceTags: ["x".repeat(100_000)] }));
  expect(store.view().check("n1", "c")?.Status).toBe("critical");
  expect(store.sizeBytes).toBeLessThan(before + 300);
});

test("checks that copy the newer tags of their service exceed the quota only a little", async () => {
  const { store, commit, apply } = fullStorage();
  for (let i = 0; i < 100; i += 1) commit(withCheck({ CheckID: `c${i}` }));
  commit(register("n1", { service: { ...WEB, Tags: ["x".repeat(20_000)] } }));
  const fail = (i: number) => apply(withCheck({ CheckID: `c${i}`, Status: "critical" }));
  expect(await repeatUntilFull(fail)).toBeGreaterThan(5);
  expect(store.sizeBytes).toBeLessThan(330_000);
});

const LONG_TAGS = register("n1", { service: { ...WEB, Tags: ["x".repeat(50_000)] } });
const numberedCheck = (i: number) => withCheck({ CheckID: `c${i}` });

test.each([
  ["new checks of a stored service", false, numberedCheck],
  ["new checks of a service that is not applied yet", true, numberedCheck],
  ["new checks in transactions", true, (i: number) => txn(checkOp({ CheckID: `c${i}` }))],
  ["statuses", true, (i: number) => withCheck({ CheckID: `old${i}`, Status: "critical" })],
])("counts the copies of long tags in a burst of %s", async (name, isPending, commandOf) => {
  const { store, settings, commit, apply } = quotaUnderTest();
  settings.quotaBytes = 2_000_000;
  for (let i = 0; i < 200; i += 1) commit(withCheck({ CheckID: `old${i}` }, WEB));

  const registered = apply(LONG_TAGS);
  if (!isPending) await registered;
  await Promise.allSettled(Array.from({ length: 200 }, (_, i) => apply(commandOf(i))));
  expect(store.sizeBytes).toBeGreaterThan(1_000_000);
  expect(store.sizeBytes).toBeLessThan(name === "statuses" ? 2_330_000 : 2_000_000);
});

test("counts the copies of long tags in a burst of services with many new checks", async () => {
  const { store, settings, apply } = quotaUnderTest();
  settings.quotaBytes = 2_000_000;
  const commandOf = (i: number): Command =>
    register("n1", {
      service: { ...WEB, Tags: ["x".repeat(50_000)] },
      checks: Array.from({ length: 10 }, (_, at) => ({ ...CHECK, CheckID: `c${i}-${at}` })),
    });

  await Promise.allSettled(Array.from({ length: 50 }, (_, i) => apply(commandOf(i))));
  expect(store.view().checksOfNode("n1")).not.toEqual([]);
  expect(store.sizeBytes).toBeLessThan(2_000_000);
});

test("no longer counts the tags of a service after they were replaced", async () => {
  const { settings, apply, store } = quotaUnderTest();
  settings.quotaBytes = 2_000_000;
  await apply(LONG_TAGS);
  await apply(register("n1", { service: WEB }));
  await Promise.all(Array.from({ length: 200 }, (_, i) => apply(numberedCheck(i))));
  expect(store.view().checksOfNode("n1")).toHaveLength(200);
});

test("a full storage accepts another port together with a longer output", async () => {
  const { store, apply } = fullStorage();
  await apply(withCheck(FAILED, { ...WEB, Port: 81 }));
  expect(store.view().service("n1", "web")?.Service.Port).toBe(81);
  expect(store.view().check("n1", "c")?.Output).toHaveLength(256);
});

test("a full storage updates known coordinates, and adds none", async () => {
  const { store, commit, apply } = fullStorage();
  const at = (Segment: string, Height: number) => ({
    Node: "n1",
    Segment,
    Coord: { Vec: [0, 0, 0, 0, 0, 0, 0, 0], Error: 1, Adjustment: 0, Height },
  });
  commit({ type: "CoordinateBatchUpdate", body: [at("", 1)] });
  await apply({ type: "CoordinateBatchUpdate", body: [at("", 2), at("new", 2)] });
  expect(store.view().coordinates()).toMatchObject([at("", 2)]);
});

test("counts pending commands until they are applied or have failed", async () => {
  const { settings, apply } = quotaUnderTest();
  const write = (i: number) => apply(kvs("set", `key${i}`, valueOf(29_000)));
  settings.commit = Promise.reject(new Error("leadership lost"));
  await Promise.allSettled([0, 1, 2].map(write));
  settings.commit = Promise.resolve();
  const results = await Promise.allSettled([0, 1, 2, 3].map(write));
  const statuses = results.map(({ status }) => status);
  expect(statuses).toEqual(["fulfilled", "fulfilled", "fulfilled", "rejected"]);
});

test("a follower applies all commands, and warns once a minute from 80 % on", async () => {
  const { clock, quota, warnings, commit } = quotaUnderTest();
  commit(kvs("set", "a", valueOf(79_000)));
  expect(warnings).toEqual([]);
  commit(kvs("set", "b", valueOf(1000)));
  expect(warnings).toEqual([expect.stringContaining("nearly full")]);
  commit(kvs("set", "c", valueOf(100_000)));
  expect(quota.usage.SizeBytes).toBeGreaterThan(180_000);
  expect(warnings).toHaveLength(1);
  await clock.run(60_000);
  commit(kvs("delete", "b"));
  expect(warnings).toHaveLength(2);
});

test("imported catalogs and tombstones count, and deletes free all other memory", () => {
  const { store, commit } = quotaUnderTest();
  const ofPeer = { Datacenter: "dc1", Node: "n1", ServiceID: "", CheckID: "", PeerName: "peer" };
  const body = registration("n1", { service: WEB, checks: [CHECK] });
  commit({ type: "Register", body: { ...body, PeerName: "peer" } });
  expect(store.sizeBytes).toBeGreaterThan(1000);
  commit({ type: "Deregister", body: ofPeer });
  expect(store.sizeBytes).toBe(0);
  for (const key of ["a", "b/1", "b/2", "b/3"]) commit(kvs("set", key, valueOf(1000)));
  commit(kvs("delete", "a"));
  commit(kvs("delete-tree", "b/"));
  expect(store.sizeBytes).toBeGreaterThan(0);
  commit({ type: "Tombstone", body: { Datacenter: "dc1", Op: "reap", ReapIndex: 100 } });
  expect(store.sizeBytes).toBe(0);
});

test("the decoding of a snapshot stops once its state exceeds the quota", async () => {
  const { store, quota, commit } = quotaUnderTest();
  for (let i = 0; i < 100; i += 1) commit(kvs("set", `key${i}`, valueOf(20_000)));
  const content = { tables: store.snapshot(), lastIndex: store.lastIndex, chunks: new Map() };
  let readBytes = 0;
  function* slices() {
    for (const slice of encodeSnapshot(content)) {
      readBytes += slice.length;
      yield slice;
    }
  }
  const decoding = decodeSnapshot(slices(), {
    requireRoom: (bytes) => quota.requireRoomForState(bytes),
  });
  await expect(decoding).rejects.toMatchObject({ status: 507 });
  expect(readBytes).toBeLessThan(500_000);
});

test("measures the state of a restored snapshot", () => {
  const { store, quota, commit } = quotaUnderTest();
  const other = quotaUnderTest();
  other.commit(kvs("set", "a", valueOf(50_000)));
  store.restore({ tables: other.store.snapshot(), lastIndex: 1 });
  expect(quota.usage).toEqual(other.quota.usage);
  commit(kvs("delete-tree", ""));
  expect(quota.usage.SizeBytes).toBe(0);
});
