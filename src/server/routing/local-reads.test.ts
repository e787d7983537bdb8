import { expect, test } from "vitest";
import { RollcallError } from "../../errors/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { DEFAULT_QUERY, unknownOutcome } from "../../rpc/index.ts";
import { Store } from "../state/index.ts";
import { LocalReads } from "./local-reads.ts";

const WATCH = { ...DEFAULT_QUERY, Key: "a", MinQueryIndex: 5 };

/**
 * A follower with one blocking query, for which it has made one periodic request. Its store has
 * index 10.
 */
async function startFollower() {
  const { clock } = simPlatform({ seed: 1 });
  const leader = { responds: true, requestCount: 0 };
  const ends: Array<(result: number | Error) => void> = [];
  const reads = new LocalReads({
    clock,
    consensus: {
      isLeader: false,
      appliedIndex: 10,
      condition: { kind: "current", hasState: true, reason: "" },
      followerRead: async () => (leader.requestCount += 1) > 0 && leader.responds,
    },
    store: new Store(),
    local: {
      call: () =>
        new Promise((resolve, reject) =>
          ends.push((result) =>
            result instanceof Error
              ? reject(result)
              : resolve({ meta: { Index: result } } as never),
          ),
        ),
    },
    queryTimes: { defaultQueryTimeMs: 300_000, maxQueryTimeMs: 600_000 },
    hasReadIndex: () => true,
    hasTokens: () => true,
  });
  void reads.call("KVS.Get", WATCH, {});
  await clock.run(1500);
  const block = (changed = {}) =>
    reads.blockUnprepared("KVS.Get", { ...WATCH, ...changed }, {}, async () => "replaced" as never);
  return { clock, leader, reads, block, end: (result: number | Error) => ends.at(-1)?.(result) };
}

test.each([
  ["a change after the next periodic request", 1000, 11, { meta: { Index: 11 } }],
  ["a change before that request", 100, 11, "replaced"],
  ["a result from before its read index", 1000, 9, "replaced"],
  ["an unknown token", 0, new RollcallError("request/forbidden", "ACL not found"), "replaced"],
])(
  "a query that blocks without a read index of its own: %s",
  async (_, waitMs, result, expected) => {
    const { clock, leader, block, end } = await startFollower();
    const reply = block();
    await clock.run(waitMs);
    end(result);
    expect(await reply).toEqual(expected);
    expect(leader.requestCount).toBe(waitMs < 1000 ? 1 : 2);
  },
);

test.each([
  ["after", true, { meta: { Index: 5 } }],
  ["without", false, "replaced"],
])("a timeout %s a successful periodic request", async (_, responds, expected) => {
  const { clock, leader, block, end } = await startFollower();
  const reply = block({ MaxQueryTimeMs: 5000 });
  leader.responds = responds;
  await clock.run(1000);
  leader.responds = false;
  await clock.run(4000);
  end(5);
  expect(await reply).toEqual(expected);
});

test("passes a change of the server's condition on to the caller, which routes the query again", async () => {
  const { block, end } = await startFollower();
  const [reply, failure] = [block(), unknownOutcome("changed")];
  end(failure);
  await expect(reply).rejects.toBe(failure);
});

test("replaces the result if the next request fails, and prepares later queries", async () => {
  const { clock, leader, block, end } = await startFollower();
  const reply = block();
  leader.responds = false;
  await clock.run(1000);
  expect(block()).toBeUndefined();
  end(11);
  expect(await reply).toBe("replaced");
});

test.each([
  { MinQueryIndex: 0 },
  { MaxQueryTimeMs: 1 },
  { Consistency: "consistent" },
  { Consistency: "stale" },
])("prepares a query with %j", async (changed) => {
  expect((await startFollower()).block(changed)).toBeUndefined();
});

test.each([
  ["consistent", true, "answers"],
  ["consistent", false, "is not receiving the leader's log"],
  ["default", false, "answers"],
] as const)(
  "after a %s query has blocked, and the leader confirms the follower: %s, the follower %s",
  async (Consistency, responds, expected) => {
    const { leader, reads, end } = await startFollower();
    const reply = reads.call("KVS.Get", { ...WATCH, Consistency }, {});
    leader.responds = responds;
    end(11);
    expect(await reply.then(() => "answers", String)).toContain(expected);
  },
);
