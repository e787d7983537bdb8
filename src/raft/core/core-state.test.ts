// The start of a core, its record of what is durable, and its copies.
import { describe, expect, test } from "vitest";
import { RULES } from "./rules.ts";
import {
  append,
  candidate,
  commands,
  follower,
  heartbeat,
  leader,
  ScriptedServer,
  vote,
} from "./scripted-testkit.ts";

describe("a server starts", () => {
  test.each([
    { stored: { term: 3, vote: "b" }, term: 3, vote: "b" },
    { stored: { term: 2, vote: "b" }, term: 2, vote: "b" },
    { stored: { term: 1, vote: "b" }, term: 2, vote: "" },
  ])("in term $term if it has stored $stored and an entry of term 2", ({ stored, ...state }) => {
    const a = new ScriptedServer({ hardState: stored, entries: commands(2, [2]) });
    expect(a.core.state).toMatchObject({ ...state, durableTerm: state.term, durableIndex: 2 });
  });

  test("with the commit index of its snapshot, which it does not announce", () => {
    const a = new ScriptedServer({ entries: commands(2, [2, 2]), snapshotIndex: 2 });
    expect(a.core).toMatchObject({ commitIndex: 2, lastIndex: 3, role: "follower" });
    expect(a.tick()).toEqual([]);
  });
});

describe("writes", () => {
  test("release their own replies, in order", () => {
    const a = follower();
    a.receive(append({ entries: commands(4, [2]) }));
    a.receive(append({ previousIndex: 4, entries: commands(5, [2]) }));
    expect(a.sync(1)).toEqual(["replies accepted term=2 last=3"]);
    expect(a.core.state.durableIndex).toBe(4);
    expect(a.sync(2)).toEqual(["replies accepted term=2 last=4"]);
    expect(a.core.state.durableIndex).toBe(5);
  });

  test("of entries do not delay the reply to a heartbeat, but a write of the term does", () => {
    const a = follower();
    a.receive(append({ term: 3, entries: commands(4, [3]) }));
    a.receive(append({ term: 3, previousIndex: 4, previousTerm: 3, entries: commands(5, [3]) }));
    expect(a.receive(heartbeat({ term: 3 }))).toEqual([]);
    expect(a.sync(1)).toEqual(["replies accepted term=3 last=3", "replies accepted term=3 last=5"]);
    expect(a.receive(heartbeat({ term: 3 }))).toEqual(["replies accepted term=3 last=5"]);
  });

  test("of entries that were truncated in the meantime do not count as durable", () => {
    const a = follower();
    a.receive(append({ entries: commands(4, [2]) }));
    a.receive(append({ term: 3, previousIndex: 2, entries: commands(3, [3, 3]) }));
    expect(a.core.state.durableIndex).toBe(2);
    a.sync(1);
    expect(a.core.state.durableIndex).toBe(2);
    a.sync(2);
    expect(a.core.state.durableIndex).toBe(4);
  });

  test("let entries leave the memory, but only the durable ones", () => {
    const a = follower({ recentBytesMax: 0 });
    a.receive(append({ entries: commands(4, [2]) }));
    a.receive(append({ previousIndex: 4, entries: commands(5, [2]) }));
    a.sync(1);
    const { log } = a.core.state;
    expect([4, 5].map((index) => log.recent(index, 1, Infinity)?.length)).toEqual([undefined, 1]);
  });
});

describe("a copy of a core", () => {
  /** Checks that the same inputs have the same effects on the copy, after the original got them. */
  function expectSameContinuation(a: ScriptedServer, proceed: () => readonly string[]): void {
    const copy = a.core.clone();
    const effects = proceed();
    a.core = copy;
    expect(proceed()).toEqual(effects);
    expect(effects).not.toEqual([]);
  }

  test("has its own pending writes and replies", () => {
    const a = follower().at(1000);
    a.receive(append({ term: 3, entries: commands(4, [3]), commitIndex: 2 }));
    expectSameContinuation(a, () => [
      ...a.receive(heartbeat({ term: 3 })),
      ...a.tick(),
      "then",
      ...a.sync(),
    ]);
  });

  test("has its own votes", () => {
    const a = candidate({ voters: ["a", "b", "c", "d", "e"] });
    const sent = a.take("b", "vote");
    const grant = (from: string) =>
      a.respond(from, sent, { kind: "requestVote", term: 2, granted: true });
    grant("b");
    expectSameContinuation(a, () => grant("c"));
  });

  test("has its own leadership", () => {
    const a = leader();
    a.propose("x");
    a.transfer("b");
    const sent = a.take("b", "append");
    expectSameContinuation(a, () => [
      ...a.step({ kind: "read", calls: [9], safety: "round" }),
      ...a.respond("b", sent, a.appendResponse()),
      ...a.receive(vote({ reason: "transfer" })),
    ]);
  });
});

test("a follower with a faulty rule stops before it commits an entry that it lacks", () => {
  const a = follower({ rules: { ...RULES, followerCommit: (leaderCommit) => leaderCommit } });
  expect(() => a.receive(append({ commitIndex: 4 }))).toThrow("committed entries are in the log");
});

test("a follower with a faulty rule stops before it truncates a committed entry", () => {
  const a = follower({ rules: { ...RULES, conflicts: () => true } });
  a.receive(append({ commitIndex: 3 }));
  const request = append({ previousIndex: 2, entries: commands(3, [2]) });
  expect(() => a.receive(request)).toThrow("committed entries are never truncated");
});
