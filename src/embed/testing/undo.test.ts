/** The undo of @rollcall/client, against a real server in virtual time. */
import { Client, UndoError, type Operation, type UndoOptions } from "@rollcall/client";
import * as fc from "fast-check";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { startCommandFixture, type CommandFixture } from "../../cli/testkit.ts";
import { startCluster } from "./index.ts";
import { simRuntime } from "./sim-client.ts";

const MAX_FLAGS = 2n ** 64n - 1n;
let fixture: CommandFixture;
let client: Client;
let nameCount = 0;
const nextName = (): string => `n${(nameCount += 1)}-`;

/** @param around runs instead of each request */
function connect(around = (send: () => Promise<Response>) => send()): Client {
  const runtime = simRuntime(fixture.platform, "127.0.0.1");
  // Time passes only during requests: the client loads its undo in real time.
  const fetch = (url: string, init: RequestInit) =>
    around(() => fixture.platform.clock.until(runtime.fetch(url, init)));
  return new Client({ attempts: 1, runtime: { ...runtime, fetch } });
}

beforeAll(async () => {
  fixture = await startCommandFixture({ hasMesh: true });
  client = connect();
});
afterAll(() => fixture[Symbol.asyncDispose]());

const lastIndex = async (own = client): Promise<number> =>
  (await own.history.list({ limit: 1 })).Changes?.[0]?.Index ?? 0;
const undo = async (index: number, options?: UndoOptions, own = client): Promise<void> =>
  own.history.undo(await own.history.planUndo(index, options));
const set = (Key: string, Value: string | Uint8Array, Flags = 0n): Operation => ({
  KV: { Verb: "set", Key, Value, Flags },
});
async function writeAll(operations: readonly Operation[]): Promise<void> {
  for (let at = 0; at < operations.length; at += 128) {
    expect((await client.txn(operations.slice(at, at + 128))).kind).toBe("done");
  }
}
/** Returns the flags and the value of each key with the prefix. */
const readKeys = async (prefix: string): Promise<Record<string, string>> =>
  Object.fromEntries(
    (await client.kv.list(prefix)).map(({ Key, Value, exactFlags }) => [
      Key,
      `${exactFlags} ${Buffer.from(Value).toString("hex")}`,
    ]),
  );

/** Records of one kind under a prefix. A value is a text without spaces; undefined deletes. */
interface Records {
  write(name: string, value: string | undefined): Promise<unknown>;
  read(prefix: string): Promise<Record<string, string>>;
}
const RECORDS: Readonly<Record<"key" | "entry" | "intention", Records>> = {
  key: {
    write: (name, value) => (value ? client.kv.put(name, value) : client.kv.delete(name)),
    read: readKeys,
  },
  entry: {
    write: (Name, value) =>
      value
        ? client.config.set({ Kind: "service-defaults", Name, Meta: { value } })
        : client.config.delete("service-defaults", Name),
    read: async (prefix) => {
      const entry = await client.config.get("service-defaults", `${prefix}0`);
      return entry ? { [entry.Name]: JSON.stringify(entry.Meta) } : {};
    },
  },
  intention: {
    write: (name, Description) =>
      Description
        ? client.intention.set("web", name, { Action: "deny", Description })
        : client.intention.delete("web", name),
    read: async (prefix) => {
      const found = await client.intention.get("web", `${prefix}0`);
      return found ? { [found.DestinationName]: `${found.Action} ${found.Description}` } : {};
    },
  },
};

const content = fc.record({
  value: fc.uint8Array({ maxLength: 8 }),
  flags: fc.bigInt(0n, MAX_FLAGS),
});
const someKey = fc.constantFrom("0", "1", "10", "99", "a//b", "ü");
const scenario = fc.record({
  kind: fc.constantFrom("key", "key", "key", "key", "entry", "intention"),
  existing: fc.dictionary(someKey, content, { noNullPrototype: true }),
  /** Further keys, which need several transactions. */
  bulk: fc.constantFrom(0, 0, 140),
  request: fc.array(
    fc.record({ Verb: fc.constantFrom("set", "delete", "delete-tree"), name: someKey, content }),
    { minLength: 1, maxLength: 5 },
  ),
  /** Happen at the HTTP requests of the undo, in their order. */
  events: fc.array(
    fc.record({
      write: fc.option(
        fc.record({ name: fc.constantFrom("0", "0", "99"), isDelete: fc.boolean() }),
        {
          freq: 2,
        },
      ),
      lost: fc.constantFrom("nothing", "nothing", "nothing", "request", "response"),
    }),
    { maxLength: 14, size: "max" },
  ),
});
type Scenario = typeof scenario extends fc.Arbitrary<infer T> ? T : never;

/**
 * Makes the request of a scenario.
 *
 * @returns the records before it
 */
async function makeRequest({ kind, existing, bulk, request }: Scenario, prefix: string) {
  const records = RECORDS[kind];
  if (kind !== "key") {
    const exists = Object.keys(existing).length % 2 === 0;
    if (exists) await records.write(`${prefix}0`, "old");
    const before = await records.read(prefix);
    await records.write(`${prefix}0`, exists && request[0]?.Verb !== "set" ? undefined : "new");
    return before;
  }
  await writeAll([
    ...(bulk + request.length > 2 ? [set(`${prefix}0`, "old")] : []),
    ...Array.from({ length: bulk }, (_, at) => set(`${prefix}${at}`, "bulk")),
    ...Object.entries(existing).map(([name, one]) => set(prefix + name, one.value, one.flags)),
  ]);
  const before = await records.read(prefix);
  await writeAll([
    ...(bulk > 0 ? [{ KV: { Verb: "delete-tree", Key: prefix } }] : []),
    ...request.map(({ Verb, name, content: { value, flags } }) => ({
      KV: { Verb, Key: prefix + name, Value: value, Flags: flags },
    })),
    // The other writer prefers this key.
    set(`${prefix}0`, "new"),
  ]);
  return before;
}

async function checkRandomRequests(numRuns: number): Promise<void> {
  const seen = new Set<string>();
  const property = fc.asyncProperty(scenario, async (given) => {
    const [prefix, records, events] = [nextName(), RECORDS[given.kind], [...given.events]];
    const before = await makeRequest(given, prefix);
    const index = await lastIndex();
    /** The last value that the other writer gave each record. */
    const later: Record<string, string | undefined> = {};
    const disturbed = connect(async (send) => {
      const { write, lost } = events.shift() ?? {};
      if (write) {
        const name = prefix + (given.kind === "key" ? write.name : "0");
        const old = (await records.read(prefix))[name];
        await records.write(name, write.isDelete ? undefined : `later-${events.length}`);
        // The deletion of a missing record is no change.
        if (old !== undefined || !write.isDelete) later[name] = (await records.read(prefix))[name];
      }
      if (lost === "request") throw new Error("lost");
      const response = await send();
      if (lost !== "response") return response;
      await response.text();
      throw new Error("lost");
    });
    for (let skipChanged = false, failureCount = 0; ;) {
      const error = await undo(index, { skipChanged }, disturbed).catch(
        (thrown: unknown) => thrown,
      );
      if (error === undefined) break;
      // Each failure needs an event.
      expect((failureCount += 1)).toBeLessThanOrEqual(2 * given.events.length);
      if (error instanceof UndoError) {
        expect([error.reason, Object.keys(later).length > 0]).toEqual(["changed", true]);
        seen.add(error.message.includes("just changed") ? "stopped" : "refused");
        skipChanged = true;
      } else {
        expect(error).toMatchObject({ name: "NoAnswerError" });
        seen.add("interrupted");
      }
    }
    seen.add(given.kind);
    expect(await records.read(prefix)).toEqual({ ...before, ...later });
    if (given.kind === "key") await client.kv.deleteTree(prefix);
  });
  await fc.assert(property, { numRuns });
  if (numRuns < 300) return;
  expect(seen).toEqual(new Set(["key", "entry", "intention", "refused", "stopped", "interrupted"]));
}

describe("restores the previous values, and never overwrites a later write", () => {
  test("of 30 random requests", { tags: "ci" }, () => checkRandomRequests(30));
  test("of 300 random requests", { tags: "nightly", timeout: 1_800_000 }, () =>
    checkRandomRequests(300),
  );
});

describe.each(Object.entries(RECORDS))("%s", (_, records) => {
  test.each([
    ["changed again", "new", ["later"]],
    ["changed, and changed back", "new", ["later", "new"]],
    ["deleted after its change", "new", [undefined]],
    ["created after its deletion", undefined, ["later"]],
    ["created and deleted after its deletion", undefined, ["later", undefined]],
  ])("refuses a record that was %s, before and after the preview", async (_title, value, later) => {
    const prefix = nextName();
    for (const one of ["old", value]) await records.write(`${prefix}0`, one);
    const plan = await client.history.planUndo(await lastIndex());
    for (const one of later) await records.write(`${prefix}0`, one);
    const expected = await records.read(prefix);
    await expect(client.history.undo(plan)).rejects.toMatchObject({ reason: "changed" });
    await expect(client.history.planUndo(plan.index)).rejects.toThrow(
      `${prefix}0 was changed later`,
    );
    expect(await records.read(prefix)).toEqual(expected);
  });

  test("reverts a creation, a change and a deletion, once", async () => {
    const prefix = nextName();
    for (const value of ["first", "second", undefined]) {
      const before = await records.read(prefix);
      await records.write(`${prefix}0`, value);
      const index = await lastIndex();
      await undo(index);
      expect(await records.read(prefix)).toEqual(before);
      expect((await client.history.planUndo(index)).steps).toEqual([]);
      await records.write(`${prefix}0`, value);
    }
  });
});

test(
  "stops between two transactions at a key that was created and deleted",
  { tags: "ci" },
  async () => {
    const prefix = nextName();
    await writeAll(Array.from({ length: 129 }, (_, at) => set(`${prefix}${100 + at}`, "x")));
    await client.kv.deleteTree(prefix);
    const plan = await client.history.planUndo(await lastIndex());
    const last = plan.steps.at(-1)?.name ?? "";
    let requestCount = 0;
    const disturbed = connect(async (send) => {
      const response = await send();
      // The first transaction follows one read of the history.
      if ((requestCount += 1) === 2) {
        for (const value of ["later", undefined]) await RECORDS.key.write(last, value);
      }
      return response;
    });
    await expect(disturbed.history.undo(plan)).rejects.toThrow("128 of 129 records were reverted");
    expect(await client.kv.get(last)).toBeUndefined();
  },
);

test.each([
  [128, 1, true],
  [129, 1, false],
  [2, 200_000, false],
  [1, 512 * 1024, true],
])("%i keys of %i bytes: atomic is %s", { tags: "ci" }, async (count, size, isAtomic) => {
  const prefix = nextName();
  const value = Buffer.alloc(size, 0xfe);
  const keys = Array.from({ length: count }, (_, at) => `${prefix}${at}`);
  if (size === 1) await writeAll(keys.map((key) => set(key, value, MAX_FLAGS)));
  else for (const key of keys) await client.kv.put(key, value, { flags: MAX_FLAGS });
  const before = await readKeys(prefix);
  await client.kv.deleteTree(prefix);
  const plan = await client.history.planUndo(await lastIndex());
  expect([plan.isAtomic, !plan.warnings.join().includes("not atomic")]).toEqual([
    isAtomic,
    isAtomic,
  ]);
  await client.history.undo(plan);
  expect(await readKeys(prefix)).toEqual(before);
});

test("restores a key with a long name", async () => {
  const key = nextName().padEnd(2000, "x");
  for (const value of ["old", undefined]) await RECORDS.key.write(key, value);
  await undo(await lastIndex());
  expect((await client.kv.get(key))?.text()).toBe("old");
});

test("refuses a locked key, a change of the catalog, and an index without changes", async () => {
  const key = nextName();
  for (const value of ["old", "new"]) await client.kv.put(key, value);
  const index = await lastIndex();
  await client.txn([
    set(`${key}2`, "x"),
    { Node: { Verb: "set", Node: { Node: "other", Address: "10.0.0.7" } } },
  ]);
  await expect(undo(await lastIndex())).rejects.toMatchObject({ reason: "unsupported" });
  const session = await client.session.create({ Node: "other", NodeChecks: [] });
  expect(await client.kv.acquire(key, "new", session)).toBe(true);
  await expect(undo(index)).rejects.toThrow(`key ${key} is locked`);
  await expect(undo(index + 1e6)).rejects.toMatchObject({ reason: "unknown" });
});

test("restores an intention of the legacy API, with its ID and metadata", async () => {
  const DestinationName = nextName();
  const create = async (SourceName: string): Promise<string> => {
    const body = { SourceName, DestinationName, Action: "allow", Meta: { team: "a" } };
    return (await client.call("POST /v1/connect/intentions", { body })).value.ID;
  };
  const path = await create("web");
  await create("cart");
  await client.call("DELETE /v1/connect/intentions/:intention", { path });
  await undo(await lastIndex());
  const restored = await client.call("GET /v1/connect/intentions/:intention", { path });
  expect(restored.value).toMatchObject({ ID: path, SourceName: "web", Meta: { team: "a" } });
  for (const source of ["web", "cart"]) {
    expect(await client.intention.get(source, DestinationName)).toMatchObject({ Action: "allow" });
  }
});

test("reverts the creation, the change and the deletion of a prepared query", async () => {
  const Name = nextName();
  const body = (tag: string) => ({ Name, Service: { Service: "pay", Tags: [tag] } });
  const path = (await client.call("POST /v1/query", { body: body("old") })).value.ID;
  const read = async () => (await client.query.list()).filter(({ ID }) => ID === path);
  const expected = [{ ID: path, ...body("old") }];

  await client.call("PUT /v1/query/:query", { path, body: body("new") });
  await undo(await lastIndex());
  expect(await read()).toMatchObject(expected);
  await client.call("DELETE /v1/query/:query", { path });
  await undo(await lastIndex());
  expect(await read()).toMatchObject(expected);
  await undo(await lastIndex());
  expect(await read()).toEqual([]);
});

test("restores a prepared query without its token, and says so", async () => {
  const body = { Name: nextName(), Token: "secret", Service: { Service: "pay" } };
  const path = (await client.call("POST /v1/query", { body })).value.ID;
  await client.call("DELETE /v1/query/:query", { path });

  expect(
    await client.planner.apply(await client.planner.planUndo(await lastIndex())),
  ).toMatchObject({
    outcome: "partly-done",
    done: [{ id: path }],
    leftOut: [{ message: expect.stringContaining("had a token") as string }],
  });
});

test("reverts a move, but keeps the new key whose original has been created again", async () => {
  const [from, to, { planner }] = [`${nextName()}/`, `${nextName()}/`, client];
  await writeAll([set(`${from}a`, "a", 7n), set(`${from}b`, "b")]);
  const { done } = await planner.apply(await planner.planMove(from, to, { recurse: true }));
  await client.kv.put(`${from}b`, "c");

  expect((await planner.apply(await planner.planRevert(done))).outcome).toBe("partly-done");
  expect({ ...(await readKeys(from)), ...(await readKeys(to)) }).toEqual({
    [`${from}a`]: "7 61",
    [`${from}b`]: "0 63",
    [`${to}b`]: "0 62",
  });
});

test("keeps the large numbers of a config entry", async () => {
  const [Kind, Name] = ["service-defaults", nextName()] as const;
  const body = `{"Kind":"${Kind}","Name":"${Name}","MaxInboundConnections":9007199254740991,"Meta":{"Hash":"a"}}`;
  await client.call("PUT /v1/config", { body: body as never });
  await client.config.set({ Kind, Name, MaxInboundConnections: 2 ** 53 - 1, Meta: { Hash: "b" } });
  await undo(await lastIndex());
  expect(await client.config.get(Kind, Name)).toMatchObject(JSON.parse(body) as object);
});

test("reverts a route after the leader has written its status", async () => {
  const read = () => client.config.get("tcp-route", "db");
  for (const Name of ["old", "new"]) {
    await client.config.set({
      Kind: "tcp-route",
      Name: "db",
      Parents: [{ Name }],
      Services: [{ Name: "db" }],
    });
    const index = await lastIndex();
    while ((await read())?.ModifyIndex === index) fixture.platform.clock.advance(10);
  }
  await undo(await lastIndex());
  expect((await read())?.Parents).toMatchObject([{ Name: "old" }]);
});

test("refuses a request before a gap, or in one", { tags: "ci" }, async () => {
  await using cluster = await startCluster({
    servers: 1,
    settings: { connect: { enabled: false } },
  });
  const own = cluster.client();
  await cluster.advance("5s");
  const deleteKeys = async (): Promise<number> => {
    for (const from of [0, 50]) {
      await own.txn(Array.from({ length: 50 }, (_, at) => set(`k${from + at}`, "x")));
    }
    await own.kv.deleteTree("k");
    return await lastIndex(own);
  };
  const index = await deleteKeys();
  const archive = await cluster.until(new Response(await own.snapshot.save()).arrayBuffer());
  await own.snapshot.restore(new Uint8Array(archive));
  await expect(undo(index, {}, own)).rejects.toMatchObject({ reason: "gap" });
  const next = await deleteKeys();
  const purged = { Servers: [{ Name: "node-1", Status: "purged" }] };
  expect(await own.history.purgeKey("a/", { recurse: true })).toMatchObject(purged);
  expect(await own.history.purgeStatus("a/", { recurse: true })).toMatchObject(purged);
  await expect(own.history.purgeStatus("a/")).rejects.toThrow("no purge");
  expect(await own.history.purge()).toMatchObject({ Purged: ["node-1"] });
  await expect(undo(next, {}, own)).rejects.toMatchObject({ reason: "gap" });
});
