/** Blocking queries, in virtual time. */
import { describe, expect, test, vi } from "vitest";
import type { Command } from "../../model/index.ts";
import type { Store } from "../state/index.ts";
import { endpointsUnderTest, kvs, query, registration, session } from "./testkit.ts";

const WAIT_MS = 10_000;
const value = (text: string) => ({ Value: new TextEncoder().encode(text) });

/** Stops the history, so that all timers are those of blocking queries. */
function startEndpoints(...options: Parameters<typeof endpointsUnderTest>) {
  const server = endpointsUnderTest(...options);
  void server.history[Symbol.asyncDispose]();
  return server;
}

function blockingQuery(Key: string, MinQueryIndex: number) {
  return query({ Key, MinQueryIndex, MaxQueryTimeMs: WAIT_MS });
}

test("returns at once for an old index", async () => {
  const { delegate, apply } = startEndpoints();
  apply(kvs("set", "a", value("1")));
  apply(kvs("set", "a", value("2")));
  const { meta } = await delegate.call("KVS.Get", blockingQuery("a", 1));
  expect(meta.Index).toBe(2);
});

test("returns when its key changes, and not when another one does", async () => {
  const { delegate, apply, platform } = startEndpoints();
  apply(kvs("set", "a", value("1")));
  const onReply = vi.fn();
  const reply = delegate.call("KVS.Get", blockingQuery("a", 1)).then(onReply);
  apply(kvs("set", "b", value("1")));
  await platform.clock.run(1000);
  expect(onReply).not.toHaveBeenCalled();

  apply(kvs("set", "a", value("2")));
  await platform.clock.settle();
  await reply;
  expect(onReply).toHaveBeenCalledWith(
    expect.objectContaining({ meta: expect.objectContaining({ Index: 3 }) }),
  );
  platform.clock.advance(0);
  expect(platform.clock.timerCount).toBe(0);
});

test("returns when a missing key is created", async () => {
  const { delegate, apply } = startEndpoints();
  apply(kvs("set", "other", value("1")));
  const reply = delegate.call("KVS.Get", blockingQuery("new", 1));
  apply(kvs("set", "new", value("1")));
  expect((await reply).value.Entries).toHaveLength(1);
});

test("returns when a key with the prefix is deleted", async () => {
  const { delegate, apply } = startEndpoints();
  apply(kvs("set", "p/1", value("1")));
  apply(kvs("set", "p/2", value("1")));
  const reply = delegate.call("KVS.List", blockingQuery("p/", 2));
  apply(kvs("delete", "p/1"));
  const { value: listed, meta } = await reply;
  expect(listed.Entries.map(({ Key }) => Key)).toEqual(["p/2"]);
  expect(meta.Index).toBe(3);
});

test("returns after the timeout, extended by up to 1/16", async () => {
  const { delegate, apply, platform } = startEndpoints();
  apply(kvs("set", "a", value("1")));
  const onReply = vi.fn();
  const reply = delegate.call("KVS.Get", blockingQuery("a", 1)).then(onReply);
  await platform.clock.run(WAIT_MS - 1);
  expect(onReply).not.toHaveBeenCalled();
  await platform.clock.run(WAIT_MS / 16 + 1);
  await reply;
  expect(onReply).toHaveBeenCalledWith(
    expect.objectContaining({ meta: expect.objectContaining({ Index: 1 }) }),
  );
});

test.each([
  ["uses the default timeout of 300 s for 0", 0, 300_000],
  ["limits the timeout to 600 s", 3_600_000, 600_000],
])("%s", async (_, MaxQueryTimeMs, expectedMs) => {
  const { delegate, apply, platform } = startEndpoints();
  apply(kvs("set", "a", value("1")));
  const started = platform.clock.now();
  const args = query({ Key: "a", MinQueryIndex: 1, MaxQueryTimeMs });
  await platform.clock.until(delegate.call("KVS.Get", args));
  const blockedMs = platform.clock.now() - started;
  expect(blockedMs).toBeGreaterThanOrEqual(expectedMs);
  expect(blockedMs).toBeLessThanOrEqual(expectedMs * (1 + 1 / 16));
});

test.each([
  ["an index of the discarded state", 1, 2, 1000],
  ["the last index of the discarded state", 1, 3, 1000],
  ["the index of the restored result", 1, 1, WAIT_MS],
  ["an index that no state has had", 1, 4, WAIT_MS],
  ["a higher index, if the snapshot has discarded nothing", 3, 2, WAIT_MS],
])(
  "long after a restore, chooses the wait of a query with %s",
  async (_, lastIndex, index, waitMs) => {
    const { delegate, apply, store, platform } = startEndpoints();
    apply(kvs("set", "a", value("1")));
    const tables = store.snapshot();
    apply(kvs("set", "a", value("2")));
    apply(kvs("set", "a", value("3")));
    store.restore({ tables, lastIndex });
    await platform.clock.run(600_000);

    const startedAt = platform.clock.now();
    const { meta } = await platform.clock.until(
      delegate.call("KVS.Get", blockingQuery("a", index)),
    );
    expect(meta.Index).toBe(1);
    expect(platform.clock.now() - startedAt).toBeGreaterThanOrEqual(waitMs);
    expect(platform.clock.now() - startedAt).toBeLessThanOrEqual(waitMs * (1 + 1 / 16));
  },
);

test("removes its timer when the caller aborts", async () => {
  const { delegate, apply, platform } = startEndpoints();
  apply(kvs("set", "a", value("1")));
  const caller = new AbortController();
  const reply = delegate.call("KVS.Get", blockingQuery("a", 1), { signal: caller.signal });
  await platform.clock.settle();
  expect(platform.clock.timerCount).toBe(1);
  caller.abort(new Error("gone"));
  await expect(reply).rejects.toThrow("gone");
  expect(platform.clock.timerCount).toBe(0);
});

test("shares a timer among long timeouts that pass in the same second", async () => {
  const { delegate, apply, platform } = startEndpoints();
  apply(kvs("set", "a", value("1")));
  const args = query({ Key: "a", MinQueryIndex: 1, MaxQueryTimeMs: 600_000 });
  const replies = Array.from({ length: 500 }, () => delegate.call("KVS.Get", args));
  await platform.clock.settle();
  // The jitter is up to 1/16 of ten minutes.
  expect(platform.clock.timerCount).toBeGreaterThan(10);
  expect(platform.clock.timerCount).toBeLessThanOrEqual(600 / 16 + 1);
  apply(kvs("set", "a", value("2")));
  await platform.clock.until(Promise.all(replies));
  platform.clock.advance(0);
  expect(platform.clock.timerCount).toBe(0);
});

describe("a write that ends a thousand blocking queries", () => {
  const underTest = () => {
    const { delegate, apply, store, platform } = startEndpoints();
    apply(kvs("set", "a", value("1")));
    const callers = Array.from({ length: 1000 }, () => new AbortController());
    const indexes: number[] = [];
    const replies = callers.map(async (caller) => {
      const { meta } = await delegate.call("KVS.Get", blockingQuery("a", 1), caller);
      indexes.push(meta.Index);
      platform.scheduler.spend(1);
    });
    return { apply, store, callers, indexes, replies, clock: platform.clock };
  };

  test("answers them in portions, between which other events are handled", async () => {
    const { apply, indexes, replies, clock } = underTest();
    apply(kvs("set", "a", value("2")));
    const counts: number[] = [];
    const heartbeat = (): void => {
      counts.push(indexes.length);
      if (indexes.length < replies.length) clock.after(0, heartbeat);
    };
    clock.after(0, heartbeat);
    await clock.run(0);
    const portions = counts.map((count, i) => count - (counts[i - 1] ?? 0));
    expect(Math.max(...portions)).toBe(20);
    expect(new Set(indexes)).toEqual(new Set([2]));
    expect(clock.timerCount).toBe(0);
  });

  test("includes later writes in the answers that wait", async () => {
    const { apply, indexes, replies, clock } = underTest();
    apply(kvs("set", "a", value("2")));
    await clock.settle();
    apply(kvs("set", "a", value("3")));
    await clock.until(Promise.all(replies));
    expect(indexes.toSorted((a, b) => a - b)).toEqual(replies.map((_, i) => (i < 10 ? 2 : 3)));
  });

  test("ends them all if a snapshot with the same index replaces the state meanwhile", async () => {
    const { apply, store, indexes, replies, clock } = underTest();
    const tables = store.snapshot();
    apply(kvs("set", "a", value("2")));
    await clock.settle();
    store.restore({ tables, lastIndex: 1 });
    await clock.until(Promise.all(replies));
    expect(indexes.toSorted((a, b) => a - b)).toEqual(
      replies.map((_, i) => (i < 10 ? 2 : 1)).toSorted((a, b) => a - b),
    );
  });

  test("does not answer those that were aborted meanwhile", async () => {
    const { apply, callers, indexes, replies, clock } = underTest();
    apply(kvs("set", "a", value("2")));
    await clock.settle();
    for (const caller of callers) caller.abort(new Error("gone"));
    const settled = await Promise.allSettled(replies);
    expect(settled.filter(({ status }) => status === "rejected")).toHaveLength(1000 - 10);
    await clock.run(0);
    expect(indexes).toHaveLength(10);
    expect(clock.timerCount).toBe(0);
  });
});

test("evaluates equal blocking queries once", async () => {
  const { delegate, apply, store, platform } = startEndpoints();
  apply({ type: "Register", body: registration("n", { service: { ID: "w", Service: "web" } }) });
  const args = query({
    ServiceName: "web",
    ServiceTags: [],
    NodeMetaFilters: {},
    Status: "passing" as const,
    MinQueryIndex: 1,
    MaxQueryTimeMs: WAIT_MS,
  });
  const reads = vi.spyOn(store, "addResult");
  const replies = Array.from({ length: 100 }, () => delegate.call("Health.ServiceNodes", args));
  apply({ type: "Register", body: registration("m", { service: { ID: "w", Service: "web" } }) });
  const answers = await platform.clock.until(Promise.all(replies));
  expect(new Set(answers.map((answer) => answer.value)).size).toBe(1);
  expect(answers[0]?.value.Nodes).toHaveLength(2);
  expect(reads.mock.calls.filter(([key]) => key.startsWith("Health."))).toHaveLength(2);
});

test("returns index 1 when its node is deleted", async () => {
  const { delegate, apply } = startEndpoints();
  apply({ type: "Register", body: registration("other") });
  apply({ type: "Register", body: registration("n") });
  const args = query({ Node: "n", MinQueryIndex: 2, MaxQueryTimeMs: WAIT_MS });
  const reply = delegate.call("Catalog.NodeServices", args);
  apply({
    type: "Deregister",
    body: { Datacenter: "dc1", Node: "n", ServiceID: "", CheckID: "" },
  });
  expect(await reply).toMatchObject({ value: { NodeServices: null }, meta: { Index: 1 } });
});

test.each([
  ["a service", "w"],
  ["the whole node", ""],
])("returns when a check of %s is assigned to another service", async (_, from) => {
  const { delegate, apply } = startEndpoints();
  const check = (ServiceID: string) => [{ CheckID: "c", Status: "critical", ServiceID }];
  const api = { ID: "a", Service: "api" };
  apply({ type: "Register", body: registration("n", { service: api }) });
  const web = { ID: "w", Service: "web" };
  apply({ type: "Register", body: registration("n", { service: web, checks: check(from) }) });
  const args = { ServiceName: "web", ServiceTags: [], NodeMetaFilters: {}, MinQueryIndex: 2 };
  const reply = delegate.call("Health.ServiceNodes", query({ ...args, Status: "passing" }));
  apply({ type: "Register", body: registration("n", { checks: check("a") }) });
  expect(await reply).toMatchObject({
    value: { Nodes: [{ Service: { ID: "w" }, Checks: [] }] },
    meta: { Index: 3 },
  });
});

test("returns when a lock is released because its session was invalidated", async () => {
  const { delegate, apply } = startEndpoints();
  const ID = "10000000-0000-4000-8000-000000000000";
  apply({
    type: "Register",
    body: registration("n", { checks: [{ CheckID: "c", Status: "passing" }] }),
  });
  apply(session("create", { ID, Node: "n", NodeChecks: ["c"] }));
  apply(kvs("lock", "leader", { Session: ID }));
  const reply = delegate.call("KVS.Get", blockingQuery("leader", 3));
  apply({
    type: "Register",
    body: registration("n", { checks: [{ CheckID: "c", Status: "critical" }] }),
  });
  expect((await reply).value.Entries[0]).toMatchObject({ Session: "", LockIndex: 1 });
});

test("limits the cached results", { tags: "ci" }, () => {
  const { delegate, store } = startEndpoints();
  const get = (Key: string) => delegate.call("KVS.Get", query({ Key }));
  for (let i = 0; i < 150_000; i++) void get(`key-${i}`);
  expect(dependencyCount(store)).toBeLessThanOrEqual(2 * 64 * 1024);
});
const dependencyCount = (store: Store): number => store.watchedDependencyCount;

test("the cache counts the long arguments that its results contain", { tags: "ci" }, async () => {
  const { delegate, store } = startEndpoints();
  const list = (length: number) =>
    delegate.call("KVS.ListKeys", query({ Prefix: "x".repeat(length), Seperator: "" }));
  for (let i = 0; i < 1000; i++) await list(200_000 + i);
  expect(store.watchedDependencyCount).toBeLessThan(400);
});

describe("a blocking query of the list of services", () => {
  const register = (ID: string, Port: number, Service = "a"): Command => ({
    type: "Register",
    body: registration("n1", { service: { ID, Service, Port } }),
  });
  const deregister: Command = {
    type: "Deregister",
    body: { Datacenter: "dc1", Node: "n1", ServiceID: "a2", CheckID: "" },
  };

  function watchServices(MaxQueryTimeMs = WAIT_MS) {
    const { delegate, apply, platform } = startEndpoints();
    for (const id of ["a1", "a2"]) apply(register(id, 8000));
    const indexes: number[] = [];
    const args = query({ NodeMetaFilters: {}, MinQueryIndex: 2, MaxQueryTimeMs });
    void delegate.call("Catalog.ListServices", args).then(({ meta }) => indexes.push(meta.Index));
    return { apply, clock: platform.clock, indexes };
  }

  test.each([
    ["gets another port", register("a1", 8002)],
    ["is added", register("a3", 8000)],
    ["is removed", deregister],
  ])("returns within a second if an instance %s", async (_, command) => {
    const { apply, clock, indexes } = watchServices();
    await clock.run(2000);
    apply(command);
    await clock.run(1000);
    expect(indexes).toEqual([3]);
    expect(clock.timerCount).toBe(0);
  });

  test("combines changes of instances, but returns at once for a new service", async () => {
    const { apply, clock, indexes } = watchServices();
    for (const command of [register("a1", 1), register("a1", 2), register("b1", 1, "b")]) {
      apply(command);
      await clock.run(10);
    }
    expect(indexes).toEqual([5]);
    expect(clock.timerCount).toBe(0);
  });

  test("does not combine changes beyond its wait time", async () => {
    const { apply, clock, indexes } = watchServices(100);
    apply(register("a1", 1));
    await clock.run(110);
    expect(indexes).toEqual([3]);
  });
});
