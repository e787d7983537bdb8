import { getEventListeners } from "node:events";
import { expect, test } from "vitest";
import { ZERO_KV_ENTRY } from "../../model/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import type { KeyQuery } from "../methods/kv.ts";
import { DEFAULT_QUERY, type Answer } from "../methods/query.ts";
import type { Delegate } from "../methods/table.ts";
import { sharingDelegate } from "./shared-queries.ts";

const LATENCY_MS = 1;
const MAX_QUERY_TIME_MS = 600_000;
const aborted = (signal: AbortSignal | undefined): Promise<never> =>
  new Promise((_, reject) => {
    signal?.addEventListener("abort", () => reject(new Error("aborted")));
  });

/** A server with a single index, initially 5, and a network latency. */
function startSharing() {
  const { clock, scheduler, random } = simPlatform({ seed: 1 });
  let index = 5;
  let failure: Error | undefined;
  const sent: string[] = [];
  const blocked = new Set<() => void>();
  const pause = (ms: number): Promise<void> =>
    new Promise((resolve) => void clock.after(ms, resolve));
  const respond = async ({ MinQueryIndex, MaxQueryTimeMs }: KeyQuery): Promise<unknown> => {
    await pause(LATENCY_MS);
    if (failure !== undefined) throw failure;
    if (MinQueryIndex >= index) {
      await new Promise<void>((wake) => {
        blocked.add(wake);
        const waitMs = MaxQueryTimeMs === 0 ? 300_000 : MaxQueryTimeMs;
        clock.after(Math.min(waitMs, MAX_QUERY_TIME_MS), wake);
      });
    }
    const meta = { Index: index, KnownLeader: true, LastContactMs: 0 };
    await pause(LATENCY_MS);
    return { value: { Entries: [] }, meta };
  };
  const server: Delegate = {
    call: (_, args, { signal } = {}) => {
      const query = args as KeyQuery;
      sent.push(query.MinQueryIndex === 0 ? "now" : `${query.Key} ${query.MaxQueryTimeMs}`);
      return Promise.race([respond(query), aborted(signal)]) as never;
    },
  };
  const delegate = sharingDelegate(server, {
    clock,
    scheduler,
    random,
    maxQueryTimeMs: MAX_QUERY_TIME_MS,
  });
  const outcomes: string[] = [];
  const call = (name: string, options: Partial<KeyQuery> = {}, signal?: AbortSignal): void => {
    const query = { ...DEFAULT_QUERY, Key: "k", MinQueryIndex: 5, ...options };
    const record = (what: unknown): void => void outcomes.push(`${name}: ${String(what)}`);
    const reply = delegate.call("KVS.Get", query, signal === undefined ? {} : { signal });
    (reply as Promise<Answer<object>>).then(({ meta }) => record(meta.Index), record);
  };
  const write = (to = index + 1): void => {
    index = to;
    for (const wake of blocked) wake();
    blocked.clear();
  };
  return {
    clock,
    delegate,
    sent,
    outcomes,
    call,
    write,
    fail: (error: Error) => (failure = error),
  };
}

test("sends one blocking query for a hundred callers", async () => {
  const { clock, sent, outcomes, call, write } = startSharing();
  for (let i = 0; i < 100; i += 1) call("caller", { MaxQueryTimeMs: 60_000 });
  await clock.run(1000);
  // One blocking query, and one check for all later callers.
  expect(sent).toEqual(["k 60000", "now"]);
  expect(outcomes).toEqual([]);
  write();
  await clock.run(10);
  expect(outcomes).toEqual(Array.from({ length: 100 }, () => "caller: 6"));
  await clock.run(600_000);
  expect(sent).toHaveLength(2);
  expect(clock.timerCount).toBeLessThanOrEqual(1);
});

test("does not share different or non-blocking queries", async () => {
  const { clock, sent, call } = startSharing();
  call("a");
  call("b", { Key: "other" });
  call("c", { Token: "secret" });
  call("d", { MinQueryIndex: 0 });
  call("e", { MinQueryIndex: 0 });
  await clock.run(1000);
  expect(sent).toEqual(["k 0", "other 0", "k 0", "now", "now"]);
});

test("does not return a result from before a write that the caller may know", async () => {
  const { clock, outcomes, call, write } = startSharing();
  call("first");
  await clock.run(100);
  write();
  // The response to the first caller is in transit during a second write, before the second caller.
  await clock.run(LATENCY_MS / 2);
  write();
  call("second");
  await clock.run(100);
  expect(outcomes).toEqual(["first: 6", "second: 7"]);
});

test("respects the timeout of each caller", async () => {
  const { clock, sent, outcomes, call, write } = startSharing();
  call("long", { MaxQueryTimeMs: 20_000 });
  await clock.run(5000);
  call("short", { MaxQueryTimeMs: 2000 });
  call("longest", { MaxQueryTimeMs: 60_000 });
  await clock.run(1990);
  expect(outcomes).toEqual([]);
  await clock.run(200);
  expect(outcomes).toEqual(["short: 5"]);
  await clock.run(13_000);
  expect(outcomes).toEqual(["short: 5", "long: 5"]);
  await clock.run(30_000);
  write();
  await clock.run(10);
  expect(outcomes).toEqual(["short: 5", "long: 5", "longest: 6"]);
  // The blocking query is repeated with the remaining time of the next caller.
  expect(sent).toEqual(["k 20000", "now", "now", "k 44998"]);
});

test("limits timeouts like a server", async () => {
  const { clock, outcomes, call } = startSharing();
  for (const name of ["first", "second", "third"]) call(name, { MaxQueryTimeMs: 3_600_000 });
  await clock.run(MAX_QUERY_TIME_MS - 1);
  expect(outcomes).toEqual([]);
  await clock.run(MAX_QUERY_TIME_MS / 16 + 10);
  expect(outcomes.toSorted()).toEqual(["first: 5", "second: 5", "third: 5"]);
});

test("aborts the blocking query with its last caller only", async () => {
  const { clock, sent, outcomes, call, write } = startSharing();
  const leaving = [new AbortController(), new AbortController()];
  call("first", {}, leaving[0]?.signal);
  call("second", {}, leaving[1]?.signal);
  call("third");
  await clock.run(100);
  leaving[0]?.abort("gone");
  await clock.run(100);
  write();
  await clock.run(100);
  expect(outcomes).toEqual(["first: gone", "second: 6", "third: 6"]);
  const last = new AbortController();
  call("last", { MinQueryIndex: 6 }, last.signal);
  await clock.run(100);
  last.abort("gone");
  await clock.run(100);
  call("new", { MinQueryIndex: 6 });
  await clock.run(100);
  expect(outcomes.slice(3)).toEqual(["last: gone"]);
  expect(sent.slice(2)).toEqual(["k 0", "k 0"]);
});

test("rejects all callers if the query fails", async () => {
  const { clock, outcomes, call, fail } = startSharing();
  fail(new Error("No cluster leader"));
  call("first");
  call("second");
  await clock.run(100);
  expect(outcomes).toEqual(["first: Error: No cluster leader", "second: Error: No cluster leader"]);
});

test("returns a lower index to all callers, including new ones", async () => {
  const { clock, outcomes, call, write } = startSharing();
  call("early");
  await clock.run(1000);
  call("late");
  write(1);
  await clock.run(10);
  expect(outcomes.toSorted()).toEqual(["early: 1", "late: 1"]);
});

test("does not share a call whose reply has no index", async () => {
  const { clock, scheduler, random } = simPlatform({ seed: 1 });
  const server: Delegate = { call: () => Promise.resolve([]) as never };
  const delegate = sharingDelegate(server, {
    clock,
    scheduler,
    random,
    maxQueryTimeMs: MAX_QUERY_TIME_MS,
  });
  const args = { ...DEFAULT_QUERY, MinQueryIndex: 5, Requests: [] };
  expect(await delegate.call("ACL.Authorize", args)).toEqual([]);
});

test("notifies thousands of callers in portions", async () => {
  const { clock, scheduler, random } = simPlatform({ seed: 1 });
  let fail: ((error: Error) => void) | undefined;
  const server: Delegate = {
    call: (_, args) =>
      ((args as KeyQuery).MinQueryIndex === 0
        ? Promise.resolve({ meta: { Index: 5 } })
        : new Promise((_resolve, reject) => (fail = reject))) as never,
  };
  const delegate = sharingDelegate(server, {
    clock,
    scheduler,
    random,
    maxQueryTimeMs: MAX_QUERY_TIME_MS,
  });
  let count = 0;
  for (let i = 0; i < 2000; i += 1) {
    delegate.call("KVS.Get", { ...DEFAULT_QUERY, Key: "k", MinQueryIndex: 5 }).catch(() => {
      count += 1;
      scheduler.spend(1);
    });
  }
  await clock.run(100);
  fail?.(new Error("No cluster leader"));
  await clock.settle();
  expect(count).toBe(10);
  await clock.run(100);
  expect(count).toBe(2000);
});

test("a caller leaves no listener and no timer, and the last one ends the blocking query", async () => {
  const { clock, scheduler, random } = simPlatform({ seed: 1 });
  const signals: (AbortSignal | undefined)[] = [];
  const server: Delegate = {
    call: (_method, _args, options) => (signals.push(options?.signal), new Promise(() => {})),
  };
  const delegate = sharingDelegate(server, {
    clock,
    scheduler,
    random,
    maxQueryTimeMs: MAX_QUERY_TIME_MS,
  });
  const call = (signal: AbortSignal) =>
    delegate
      .call("KVS.Get", { ...DEFAULT_QUERY, Key: "k", MinQueryIndex: 5 }, { signal })
      .catch(String);
  const callers = [new AbortController(), new AbortController()];
  const outcomes = Promise.all(callers.map(({ signal }) => call(signal)));
  const abortedAfter = callers.map((caller) => (caller.abort("canceled"), signals[0]?.aborted));
  expect([abortedAfter, await outcomes]).toEqual([
    [false, true],
    ["canceled", "canceled"],
  ]);
  await clock.run(0);
  expect(callers.flatMap(({ signal }) => getEventListeners(signal, "abort"))).toEqual([]);
  expect([clock.timerCount, signals.length]).toEqual([0, 1]);

  expect(await call(AbortSignal.abort("too late"))).toBe("too late");
  void call(new AbortController().signal);
  expect(signals.map((signal) => signal?.aborted)).toEqual([true, false]);
});

test("does not combine queries that do not block", () => {
  const { sent, call } = startSharing();
  for (const name of ["a", "b"]) call(name, { MinQueryIndex: 0 });
  expect(sent).toEqual(["now", "now"]);
});

test("after the timeout of the first caller, sends one query with the remaining time of the next", async () => {
  const { clock, sent, call } = startSharing();
  call("a", { MaxQueryTimeMs: 1000 });
  for (const name of ["b", "c"]) call(name);
  await clock.run(1002);
  expect(sent).toEqual(["k 1000", "now", "k 298998"]);
});

test("a caller that joins during the last moment of a query blocks only after its check", async () => {
  const { clock, sent, call } = startSharing();
  call("a", { MaxQueryTimeMs: 1000 });
  await clock.run(1001);
  call("b", { MaxQueryTimeMs: 1000 });
  await clock.run(0);
  // Its check waits for the one that is in progress.
  call("c", { MaxQueryTimeMs: 1000 });
  await clock.run(1);
  expect(sent).toEqual(["k 1000", "now"]);
  await clock.run(1);
  expect(sent).toEqual(["k 1000", "now", "k 998", "now"]);
});

test("does not share a query that never blocks, although it has an index", () => {
  const { delegate, sent } = startSharing();
  const DirEnt = { ...ZERO_KV_ENTRY, Key: "k", Flags: 2n ** 63n };
  const KV = { Verb: "get", DirEnt, HasEmptyResult: false } as const;
  const Ops = [{ KV, Node: null, Service: null, Check: null }];
  const args = { ...DEFAULT_QUERY, MinQueryIndex: 1, Ops };

  void delegate.call("Txn.Read", args);
  void delegate.call("Txn.Read", args);
  expect(sent).toHaveLength(2);
});
