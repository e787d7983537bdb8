/** The leader loop of a single server, in virtual time. */
import { expect, test } from "vitest";
import { kvs, query, registration } from "./endpoints/testkit.ts";
import { ZERO_CHECK, ZERO_KV_ENTRY, type Session, type TxnOp } from "../model/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import type { Server } from "./server.ts";
import { testConfig } from "../config/testkit.ts";
import { NODE_ID, startBareServer } from "./testkit.ts";
import { TOMBSTONE_TTL_MS } from "./leader/tombstone-gc.ts";

async function start({ platform = simPlatform({ seed: 1 }), config = testConfig } = {}) {
  const server = await startBareServer({ platform, config });
  return { platform, server };
}

const sessionOf = (of: Partial<Session>): Session => ({
  ID: "",
  Name: "",
  Node: testConfig.nodeName,
  LockDelay: 15e9,
  Behavior: "release",
  TTL: "",
  NodeChecks: ["serfHealth"],
  ServiceChecks: null,
  Checks: null,
  CreateIndex: 0,
  ModifyIndex: 0,
  ...of,
});

const create = (server: Server, of: Partial<Session>): Promise<string> =>
  server.delegate.call("Session.Apply", {
    Datacenter: "",
    Op: "create",
    Session: sessionOf(of),
  });

function lock(server: Server, key: string, Session: string): Promise<boolean> {
  const { body } = kvs("lock", key, { Session });
  if (!("DirEnt" in body)) throw new Error("not a KVS command");
  return server.delegate.call("KVS.Apply", body);
}
async function lockInTxn(
  server: Server,
  key: string,
  Session: string,
  before: readonly TxnOp[] = [],
): Promise<unknown> {
  const KV = {
    Verb: "lock",
    DirEnt: { ...ZERO_KV_ENTRY, Key: key, Session },
    HasEmptyResult: false,
  };
  const Ops = [...before, { KV, Node: null, Service: null, Check: null }];
  const { Errors } = await server.delegate.call("Txn.Apply", { Datacenter: "", Ops });
  return Errors?.[0]?.What;
}
const destroy = (server: Server, ID: string): Promise<string> =>
  server.delegate.call("Session.Apply", {
    Datacenter: "",
    Op: "destroy",
    Session: sessionOf({ ID }),
  });
const sessions = async (server: Server): Promise<readonly Session[]> =>
  (await server.delegate.call("Session.List", query({}))).value.Sessions;

test("a server registers its node, the consul service and serfHealth", async () => {
  const { server } = await start();
  const { value } = await server.delegate.call(
    "Health.ServiceNodes",
    query({ ServiceName: "consul", ServiceTags: [], NodeMetaFilters: {}, Status: "passing" }),
  );
  expect(value.Nodes).toMatchObject([
    {
      Node: { ID: NODE_ID, Node: "n1", Address: "127.0.0.1", Datacenter: "dc1" },
      Service: { ID: "consul", Port: 8300, Meta: { raft_version: "3" } },
      Checks: [{ CheckID: "serfHealth", Status: "passing", Output: "Agent alive and reachable" }],
    },
  ]);
  await server[Symbol.asyncDispose]();
});

test("a session expires after twice its TTL and releases its locks", async () => {
  const { platform, server } = await start();
  const id = await create(server, { TTL: "10s" });
  expect(await lock(server, "leader", id)).toBe(true);
  await platform.clock.run(15_000);
  await server.delegate.call("Session.Renew", { Datacenter: "", SessionID: id });
  await platform.clock.run(19_999);
  expect(await sessions(server)).toHaveLength(1);
  await platform.clock.run(1);
  expect(await sessions(server)).toHaveLength(0);
  const { value } = await server.delegate.call("KVS.Get", query({ Key: "leader" }));
  expect(value.Entries[0]?.Session).toBe("");
  await server[Symbol.asyncDispose]();
});

test("a lock can be acquired after the lock delay of an expired session", async () => {
  const { platform, server } = await start();
  const lost = await create(server, { TTL: "10s", LockDelay: 15e9 });
  const next = await create(server, {});
  await lock(server, "leader", lost);
  expect(await lock(server, "leader", next)).toBe(false);
  await platform.clock.run(20_000);
  expect(await lock(server, "leader", next)).toBe(false);
  await platform.clock.run(14_999);
  expect(await lock(server, "leader", next)).toBe(false);
  await platform.clock.run(1);
  expect(await lock(server, "leader", next)).toBe(true);
  await server[Symbol.asyncDispose]();
});

const PERSISTENT = { ...testConfig, devMode: false, bootstrap: true, dataDir: "/data" };

// The commands of the invalidation and of the acquire are in flight together.
test.each<[how: string, invalidate: (server: Server, id: string) => Promise<unknown>]>([
  ["destroyed", (server, id) => destroy(server, id)],
  [
    "invalidated by its node's deregistration",
    (server) =>
      server.delegate.call("Catalog.Deregister", {
        Datacenter: "",
        Node: "web1",
        ServiceID: "",
        CheckID: "",
      }),
  ],
  [
    "invalidated by a critical check",
    (server) =>
      server.delegate.call(
        "Catalog.Register",
        registration("web1", { checks: [{ CheckID: "alive", Status: "critical" }] }),
      ),
  ],
  [
    "invalidated by a transaction",
    (server) => {
      const Check = { ...ZERO_CHECK, Node: "web1", CheckID: "alive" };
      const op = { KV: null, Node: null, Service: null, Check: { Verb: "delete", Check } };
      return server.delegate.call("Txn.Apply", { Datacenter: "", Ops: [op] });
    },
  ],
])("an acquire cannot overtake the lock delay of a session that is being %s", async (_, end) => {
  const { platform, server } = await start({ config: PERSISTENT });
  const until = async <T>(work: Promise<T>): Promise<T> => platform.clock.until(work);
  await until(server.leaderEstablished);
  const checks = [{ CheckID: "alive", Status: "passing" }];
  await until(server.delegate.call("Catalog.Register", registration("web1", { checks })));
  const holder = await until(
    create(server, { Node: "web1", NodeChecks: ["alive"], LockDelay: 15e9 }),
  );
  const next = await until(create(server, {}));
  const other = await until(create(server, {}));
  expect(await until(lock(server, "leader", holder))).toBe(true);

  const ending = end(server, holder);
  const locking = lock(server, "leader", next);
  const lockingInTxn = lockInTxn(server, "leader", other);
  const lockingFreeKey = lock(server, "free", next);
  await until(ending);
  expect(await until(locking)).toBe(false);
  expect(await until(lockingInTxn)).toBe('failed to lock key "leader" due to lock delay');
  expect(await until(lockingFreeKey)).toBe(true);
  await platform.clock.run(15_000);
  expect(await until(lock(server, "leader", next))).toBe(true);
  await until((async () => server[Symbol.asyncDispose]())());
});

test("an acquire cannot overtake the lock delay of a holder whose own acquire is in flight", async () => {
  const { platform, server } = await start({ config: PERSISTENT });
  const until = async <T>(work: Promise<T>): Promise<T> => platform.clock.until(work);
  await until(server.leaderEstablished);
  const holder = await until(create(server, { Behavior: "delete" }));
  const next = await until(create(server, {}));
  const results = Promise.all([
    lock(server, "leader", holder),
    destroy(server, holder),
    lock(server, "leader", next),
  ]);
  expect((await until(results)).at(-1)).toBe(false);
  await until((async () => server[Symbol.asyncDispose]())());
});

test("a transaction cannot end a session and acquire its lock, even if the holder's own acquire is in flight", async () => {
  const { platform, server } = await start({ config: PERSISTENT });
  const until = async <T>(work: Promise<T>): Promise<T> => platform.clock.until(work);
  await until(server.leaderEstablished);
  const checks = [{ CheckID: "alive", Status: "passing" }];
  await until(server.delegate.call("Catalog.Register", registration("web1", { checks })));
  const holder = await until(create(server, { Node: "web1", NodeChecks: ["alive"] }));
  const next = await until(create(server, {}));
  const Check = { ...ZERO_CHECK, Node: "web1", CheckID: "alive" };
  const ending = { KV: null, Node: null, Service: null, Check: { Verb: "delete", Check } };
  const results = Promise.all([
    lock(server, "leader", holder),
    lockInTxn(server, "leader", next, [ending]),
  ]);
  expect(await until(results)).toEqual([true, 'failed to lock key "leader" due to lock delay']);
  await until((async () => server[Symbol.asyncDispose]())());
});

test("a restarted leader keeps sessions and locks", async () => {
  const config = PERSISTENT;
  const { platform, server } = await start({ config });
  const until = async <T>(work: Promise<T>): Promise<T> => platform.clock.until(work);
  await until(server.leaderEstablished);
  const active = await until(create(server, { TTL: "10s" }));
  const lost = await until(create(server, { LockDelay: 15e9 }));
  expect(await until(lock(server, "leader", lost))).toBe(true);
  const Session = sessionOf({ ID: lost });
  await until(server.delegate.call("Session.Apply", { Datacenter: "", Op: "destroy", Session }));
  await until((async () => server[Symbol.asyncDispose]())());

  const { server: restarted } = await start({ platform, config });
  const renewing = restarted.delegate.call("Session.Renew", { Datacenter: "", SessionID: active });
  const locking = lock(restarted, "leader", active);
  expect((await until(renewing)).Sessions).toMatchObject([{ ID: active }]);
  expect(await until(locking)).toBe(false);
  await until((async () => restarted[Symbol.asyncDispose]())());
});

test("destroying a session and stopping the server clear their timers", async () => {
  const { platform, server } = await start();
  const idle = platform.clock.timerCount;
  const id = await create(server, { TTL: "10s" });
  expect(platform.clock.timerCount).toBe(idle + 1);
  await server.delegate.call("Session.Apply", {
    Datacenter: "",
    Op: "destroy",
    Session: sessionOf({ ID: id }),
  });
  expect(platform.clock.timerCount).toBe(idle);
  await create(server, { TTL: "10s" });
  await server[Symbol.asyncDispose]();
  expect(platform.clock.timerCount).toBe(0);
  await expect(create(server, {})).rejects.toThrow("No cluster leader");
});

function keysOf(server: Server) {
  const write = (op: "set" | "delete", key: string) => {
    const { body } = kvs(op, key);
    if (!("DirEnt" in body)) throw new Error("not a KVS command");
    return server.delegate.call("KVS.Apply", body);
  };
  const indexOf = async (Key: string): Promise<number> =>
    (await server.delegate.call("KVS.List", query({ Key }))).meta.Index;
  return { write, indexOf };
}

test(
  "thousands of tombstones are reaped by several commands, and newer ones stay",
  { tags: "ci" },
  async () => {
    const { platform, server } = await start();
    const { write, indexOf } = keysOf(server);
    await write("set", "p/stays");
    const beforeDeletes = await indexOf("p/");
    await write("set", "q/stays");
    for (let number = 0; number < 3000; number += 1) {
      await write("set", `p/${number}`);
      await write("delete", `p/${number}`);
    }
    await platform.clock.run(TOMBSTONE_TTL_MS - 1000);
    await write("set", "q/new");
    await write("delete", "q/new");
    const { lastIndex } = server.consensus;
    await platform.clock.run(32_000);
    expect(server.consensus.lastIndex).toBe(lastIndex + 3);
    expect(await indexOf("p/")).toBe(beforeDeletes);
    expect(await indexOf("q/")).toBe(lastIndex);
    await server[Symbol.asyncDispose]();
  },
);

test("tombstones keep a prefix's index until they are reaped", async () => {
  const { platform, server } = await start();
  const { write, indexOf } = keysOf(server);
  await write("set", "p/a");
  await write("set", "p/b");
  await write("delete", "p/b");
  const afterDelete = await indexOf("p/");
  expect(afterDelete).toBe(server.consensus.lastIndex);
  await platform.clock.run(TOMBSTONE_TTL_MS - 1000);
  expect(await indexOf("p/")).toBe(afterDelete);
  await platform.clock.run(32_000);
  await write("set", "other");
  await write("set", "p/a"); // An unchanged value does not raise the index.
  expect(server.consensus.lastIndex).toBe(afterDelete + 3);
  const fresh = await server.delegate.call("KVS.ListKeys", query({ Prefix: "p/", Seperator: "" }));
  expect(fresh.meta.Index).toBe(afterDelete - 2);
  await server[Symbol.asyncDispose]();
});

test.each([
  [{ Node: "" }, "Must provide Node"],
  [{ Behavior: "x" }, "Invalid Behavior setting 'x'"],
  [{ TTL: "abc" }, `Session TTL 'abc' invalid: time: invalid duration "abc"`],
  [{ TTL: "10" }, `Session TTL '10' invalid: time: missing unit in duration "10"`],
  [{ TTL: "5s" }, "Invalid Session TTL '5000000000', must be between [10s=24h0m0s]"],
  [{ TTL: "25h" }, "Invalid Session TTL '90000000000000', must be between [10s=24h0m0s]"],
  [{ Node: "ghost" }, "Missing node registration"],
  [{ NodeChecks: ["x"] }, "Missing check 'x' registration"],
])("rejects a session with %j: %s", async (of, message) => {
  const { server } = await start();
  await expect(create(server, of)).rejects.toThrow(message);
  await server[Symbol.asyncDispose]();
});

test("rejects a request for an unknown datacenter", async () => {
  const { server } = await start();
  await expect(
    server.delegate.call("KVS.Get", query({ Key: "a", Datacenter: "dc9" })),
  ).rejects.toThrow("No path to datacenter");
  await server[Symbol.asyncDispose]();
});

test("the leader creates the ACL records if access control is enabled", async () => {
  const acl = { ...testConfig.acl, enabled: true, defaultPolicy: "deny" as const };
  const { server } = await start({ config: { ...testConfig, acl } });
  const { SecretID } = await server.delegate.call("ACL.BootstrapTokens", {
    Datacenter: "",
    BootstrapSecret: "",
  });
  const args = query({
    IncludeLocal: true,
    IncludeGlobal: true,
    Policy: "",
    Role: "",
    AuthMethod: "",
  });
  const { value } = await server.delegate.call("ACL.TokenList", { ...args, Token: SecretID });
  expect(value.Tokens.map(({ Description }) => Description).toSorted()).toEqual([
    "Anonymous Token",
    "Bootstrap Token (Global Management)",
  ]);
  await server[Symbol.asyncDispose]();
});
