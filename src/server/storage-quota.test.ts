import { expect, test } from "vitest";
import { decodeConfigEntry } from "../connect/config-entries/index.ts";
import {
  DEFAULT_SERVICE,
  ZERO_CHECK,
  ZERO_KV_ENTRY,
  type Command,
  type HealthCheck,
  type NodeService,
  type TxnOp,
} from "../model/index.ts";
import { noLogger } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { kvs, registration, session } from "./endpoints/testkit.ts";
import {
  aclCommand,
  caCommand,
  configEntryCommand,
  decodeCommand,
  decodeSnapshot,
  encodeCommand,
  encodeSnapshot,
  Store,
} from "./state/index.ts";
import { StorageQuota } from "./storage-quota.ts";

const SESSION = "11111111-1111-4111-8111-111111111111";
const WEB = { ID: "web", Service: "web", Tags: ["v1"], Port: 80 };
const CHECK = { CheckID: "c", ServiceID: "web", Status: "passing" } as const;
const valueOf = (length: number) => ({ Value: new Uint8Array(length) });

const register = (...given: Parameters<typeof registration>): Command => ({
  type: "Register",
  body: registration(...given),
});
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
  ["a delete of a token", aclCommand.deleteTokens(SESSION)],
  ["a delete of a config entry", entry("delete")],
  ["a certificate", caCommand.incrementLeafIndex("dc1")],
])("a full storage accepts %s", async (_, command) => {
  const result = await fullStorage().apply(command);
  expect(result.kind).toBe("done");
  expect(result).not.toMatchObject({ value: false });
});

test.each<[string, Command]>([
  ["a new key", kvs("set", "new")],
  ["a longer value", kvs("cas", "key", valueOf(1001))],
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
])("a full storage refuses %s", async (_, command) => {
  await expect(fullStorage().apply(command)).rejects.toMatchObject({
    status: 507,
    limit: "storage",
  });
});

test("a full storage accepts a write that its handler marks as a delete", async () => {
  expect(await fullStorage().apply(entry("upsert"), "delete")).toMatchObject({ kind: "done" });
});

const FAILED = { Status: "critical", Output: "x".repeat(4000), Type: "y".repeat(4000) } as const;

test.each<[string, Command]>([
  ["alone", withCheck(FAILED)],
  ["with its service, as Consul sends it", withCheck(FAILED, WEB)],
  ["in a transaction", txn(checkOp(FAILED))],
])("a full storage accepts the status of a check %s, with a short output", async (_, command) => {
  const { store, apply } = fullStorage();
  const before = store.sizeBytes;
  await apply(command);
  const expected = { Status: "critical", Output: "x".repeat(256), ServiceTags: ["v1"] };
  expect(store.view().check("n1", "c")).toMatchObject(expected);
  expect(store.sizeBytes).toBeLessThan(before + 300);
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
  const write = (i: number) => apply(kvs("set", `key${i}`, valueOf(30_000)));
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
