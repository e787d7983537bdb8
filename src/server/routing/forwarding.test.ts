/** Stale queries on a follower: answered by the leader or from its own store. */
import { expect, test } from "vitest";
import { messageOf, RollcallError } from "../../errors/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { CURRENT } from "../../raft/index.ts";
import { DEFAULT_QUERY, notSent, type RemoteServer } from "../../rpc/index.ts";
import type { Consensus } from "../consensus/consensus.ts";
import { forwardingDelegate } from "./forwarding.ts";
import { SERVER_RULES } from "../server-rules.ts";

const NO_LOCAL_READS = {
  prepare: () => undefined,
  blockUnprepared: () => undefined,
  call: () => Promise.reject(new Error("not used")),
};

/** A follower that has applied fewer entries than its leader. Both answer with their names. */
function follower(
  callRemote?: (...call: unknown[]) => Promise<never>,
  localReads: Parameters<typeof forwardingDelegate>[0]["localReads"] = NO_LOCAL_READS,
) {
  const { clock, scheduler, random } = simPlatform({ seed: 1 });
  const state = {
    isLeader: false,
    appliedIndex: 5,
    condition: { kind: "behind", hasState: true },
    stateAgeMs: undefined as number | undefined,
    leader: { name: "s1", address: "10.0.0.1:8300" } as RemoteServer | undefined,
  };
  const answerOf = (value: string, Index: number) => {
    return { value: { Nodes: [value] }, meta: { Index, KnownLeader: true, LastContactMs: 0 } };
  };
  const delegate = forwardingDelegate({
    clock,
    scheduler,
    random,
    holdTimeoutMs: 7000,
    maxQueryTimeMs: 600_000,
    consensus: Object.assign(state, {
      subscribe: () => ({ [Symbol.dispose]: () => {} }),
    }) as unknown as Consensus,
    answersLocally: SERVER_RULES.answersLocally,
    local: { call: async () => answerOf("own", state.appliedIndex) },
    localReads,
    leader: () => state.leader,
    callRemote: callRemote ?? (async () => answerOf("leader's", 10)),
    isReady: () => state.isLeader,
    waitUntilReady: () => Promise.resolve(),
    noLeader: () => new RollcallError("raft/no-leader"),
    isLeaving: () => false,
  });
  const query = async (MinQueryIndex = 0): Promise<unknown> => {
    const stale = { Consistency: "stale", MinQueryIndex } as const;
    const args = { ...DEFAULT_QUERY, ...stale, NodeMetaFilters: {} };
    return (await clock.until(delegate.call("Catalog.ListNodes", args))).value.Nodes;
  };
  return { clock, state, delegate, query };
}

test("forwards equal blocking queries once", async () => {
  const forwarded: unknown[] = [];
  const { clock, delegate } = follower((_, __, args) => {
    const { MinQueryIndex } = args as { readonly MinQueryIndex: number };
    forwarded.push(MinQueryIndex);
    const Index = MinQueryIndex === 0 ? 9 : 10;
    const answer = { value: { Nodes: [] }, meta: { Index, KnownLeader: true, LastContactMs: 0 } };
    return new Promise((resolve) => {
      clock.after(MinQueryIndex === 0 ? 1 : 1000, () => resolve(answer as never));
    });
  });
  const args = { ...DEFAULT_QUERY, MinQueryIndex: 9, NodeMetaFilters: {} };
  const replies = Array.from({ length: 100 }, () => delegate.call("Catalog.ListNodes", args));
  const indexes = (await clock.until(Promise.all(replies))).map(({ meta }) => meta.Index);
  expect(new Set(indexes)).toEqual(new Set([10]));
  // The second one tells the other callers that they have missed no change.
  expect(forwarded).toEqual([9, 0]);
});

test("forwards coordinates together once a second, and registrations at once", async () => {
  const forwarded: string[] = [];
  const { clock, delegate } = follower(async (_, method) => {
    forwarded.push(`${String(method)} at ${clock.now() - startedAt}`);
    return undefined as never;
  });
  const startedAt = clock.now();
  for (let count = 0; count < 2; count += 1) {
    await clock.run(300);
    void delegate.call("Coordinate.Update", {} as never);
    void delegate.call("Catalog.Register", {} as never);
  }
  await clock.run(1000);
  expect(forwarded).toEqual([
    "Catalog.Register at 300",
    "Catalog.Register at 600",
    "Coordinate.Update at 1000",
    "Coordinate.Update at 1000",
  ]);
});

// After answering with the leader's state, a restarted server must not use its own older state.
test("indexes do not go back while a restarted follower catches up", async () => {
  const { clock, state, query } = follower();
  expect(await query()).toEqual(["leader's"]);
  state.stateAgeMs = 0;
  expect(await query()).toEqual(["leader's"]);
  // A blocking query answered by the leader returns once its index is applied here.
  clock.after(50, () => (state.appliedIndex = 10));
  expect(await query(9)).toEqual(["leader's"]);
  expect(state.appliedIndex).toBe(10);
  expect(await query()).toEqual(["own"]);
  state.appliedIndex = 9;
  state.leader = undefined;
  expect(await query()).toEqual(["own"]);
});

test("a restarted server answers no stale query before it has applied its log", async () => {
  const { clock, state, query } = follower();
  const { leader } = state;
  state.condition.hasState = false;
  state.stateAgeMs = 0;
  state.leader = undefined;
  clock.after(100, () => (state.leader = leader));
  expect(await query()).toEqual(["leader's"]);
  state.appliedIndex = 10;
  state.condition.hasState = true;
  expect(await query()).toEqual(["own"]);
});

test.each([
  ["current", true, "own", "own"],
  ["behind", true, "own", "own"],
  ["stalled", true, "leader's", "own"],
  ["damaged", true, "leader's", "own"],
  ["behind", false, "leader's", "No cluster leader"],
  ["damaged", false, "leader's", "No cluster leader"],
])(
  "a %s server with hasState %s answers a stale query with %s, and without a leader with %s",
  async (kind, hasState, ...expected) => {
    const { state, query } = follower();
    Object.assign(state, { condition: { kind, hasState }, stateAgeMs: 0, appliedIndex: 10 });
    const first = String(await query());
    state.leader = undefined;
    expect([first, await query().then(String, messageOf)]).toEqual(expected);
  },
);

test("a watch fails rather than going back to an older index after the leader is lost", async () => {
  const { clock, state, query } = follower();
  state.stateAgeMs = 0;
  state.appliedIndex = 0;
  expect(await query(3)).toEqual(["own"]);
  state.stateAgeMs = undefined;
  expect(await query(3)).toEqual(["leader's"]); // index 10
  state.stateAgeMs = 0;
  state.appliedIndex = 5;
  state.leader = undefined;
  await expect(query(10)).rejects.toThrow("No cluster leader");
  expect(await query()).toEqual(["own"]);
  expect(await query(5)).toEqual(["own"]);
  // This server receives the missing entries while the client waits.
  clock.after(1000, () => (state.appliedIndex = 10));
  expect(await query(10)).toEqual(["own"]);
});

test.each([
  ["immediately", 100],
  ["after rpc_hold_timeout", 60_000],
])("answers a stale query itself if the leader fails %s", async (_, failsAfterMs) => {
  const { clock, state, query } = follower(
    () =>
      new Promise((__, reject) => {
        clock.after(failsAfterMs, () => {
          state.stateAgeMs = 0;
          state.leader = undefined;
          reject(notSent(new Error("EOF")));
        });
      }),
  );
  const startedAt = clock.now();
  expect(await query(9)).toEqual(["own"]);
  expect(clock.now() - startedAt).toBeLessThan(failsAfterMs + 1000);
});

test("long consistent reads that one heartbeat confirms start in portions, round robin by token", async () => {
  const { clock, scheduler, random } = simPlatform({ seed: 1 });
  const started: string[] = [];
  const confirmed = Promise.resolve();
  const delegate = forwardingDelegate({
    clock,
    scheduler,
    random,
    holdTimeoutMs: 7000,
    maxQueryTimeMs: 600_000,
    consensus: {
      isLeader: true,
      condition: CURRENT,
      confirm: () => confirmed,
    } as unknown as Consensus,
    answersLocally: SERVER_RULES.answersLocally,
    local: {
      call: async (_, args) => {
        scheduler.spend(300);
        return started.push((args as { Token: string }).Token);
      },
    },
    localReads: NO_LOCAL_READS,
    leader: () => undefined,
    callRemote: () => Promise.reject(new Error("not used")),
    isReady: () => true,
    waitUntilReady: () => Promise.resolve(),
    noLeader: () => new RollcallError("raft/no-leader"),
    isLeaving: () => false,
  });
  const args = { ...DEFAULT_QUERY, Consistency: "consistent", NodeMetaFilters: {} } as const;
  const replies = ["a", "a", "a", "a", "a", "b"].map((Token) =>
    delegate.call("Catalog.ListNodes", { ...args, Token }),
  );
  await clock.settle();
  expect(started).toEqual(["a"]);
  await clock.until(Promise.all(replies));
  expect(started.join("")).toBe("abaaaa");
});

test("a default read on the leader waits for the committed entries, and a stale one does not", async () => {
  const { clock, state, delegate, query } = follower();
  const confirm = () =>
    new Promise((resolve) => clock.after(10, () => resolve((state.appliedIndex = 8))));
  Object.assign(state, { isLeader: true, commitIndex: 8, leader: undefined, confirm });
  expect(await query()).toEqual(["own"]);
  expect(state.appliedIndex).toBe(5);
  const read = delegate.call("Catalog.ListNodes", { ...DEFAULT_QUERY, NodeMetaFilters: {} });
  expect((await clock.until(read)).meta.Index).toBe(8);
});

test("forwards a read if a repair empties the store after the read index", async () => {
  const { clock, state, delegate } = follower(undefined, {
    blockUnprepared: () => undefined,
    prepare: () => Promise.resolve(true),
    call: () => Promise.reject(new Error("read from an empty store")),
  });
  const read = delegate.call("Catalog.ListNodes", { ...DEFAULT_QUERY, NodeMetaFilters: {} });
  state.condition = { kind: "damaged", hasState: false };
  expect((await clock.until(read)).value.Nodes).toEqual(["leader's"]);
});
