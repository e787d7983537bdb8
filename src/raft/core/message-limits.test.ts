// The exact limits of check-message.ts: the last valid and the first invalid message.
import { describe, expect, test } from "vitest";
import { encodePeers } from "../wire/index.ts";
import { isTermExhausted, repairedTerm } from "./check-message.ts";
import { NO_DATA, type Entry } from "./entry.ts";
import { type Request } from "./messages.ts";
import {
  append,
  commands,
  configuration,
  configurationEntry,
  follower,
  heartbeat,
  installSnapshot,
  leader,
  preVote,
  vote,
  type ScriptedServer,
  type Setup,
} from "./scripted-testkit.ts";

const POSITION_LIMIT = 2 ** 53 - 2 ** 20;

/** Returns why the server drops the request, or undefined if it handles the request. */
function faultOf(a: ScriptedServer, request: Request): string | undefined {
  const [first = "", ...others] = a.receive(request);
  if (!first.startsWith("drops: ")) return undefined;
  expect(others).toEqual([]);
  return first.slice("drops: ".length);
}

describe("a term", () => {
  test("may be 2^25 ahead", () => {
    const term = 2 + 2 ** 25;
    expect(faultOf(follower(), heartbeat({ term }))).toBeUndefined();
    expect(faultOf(follower(), heartbeat({ term: term + 1 }))).toBe(
      `term ${term + 1} is implausible, the current term is 2`,
    );
  });

  test("near the end of the exact integers is refused, however near it is", () => {
    const a = follower({ hardState: { term: POSITION_LIMIT - 1, vote: "" } });
    expect(faultOf(a, heartbeat({ term: POSITION_LIMIT }))).toContain("is implausible");
  });

  test("of TimeoutNow is not checked, because the receiver does not adopt it", () => {
    const a = follower();
    a.receive({ kind: "timeoutNow", term: POSITION_LIMIT, leader: "b" });
    expect(a.core).toMatchObject({ role: "candidate", term: 3 });
  });

  test("is repaired only if it is exhausted, in the same order", () => {
    const terms = [POSITION_LIMIT - 1, POSITION_LIMIT, POSITION_LIMIT + 1];
    expect(terms.map(isTermExhausted)).toEqual([false, true, true]);
    expect(terms.map(repairedTerm)).toEqual([POSITION_LIMIT - 1, 2 ** 24, 2 ** 24 + 1]);
  });

  test("of a response that is implausible counts as no response", () => {
    const a = leader();
    a.propose("x");
    expect(a.rejectAppend("b", { term: 2 ** 26 })).toEqual([]);
    expect(a.progress("b")).toMatchObject({ mode: "probe", inflight: 0, failures: 1 });
  });
});

describe("entries", () => {
  const next = (fields: Partial<Entry>): Entry => ({
    index: 4,
    term: 2,
    type: "noop",
    data: NO_DATA,
    ...fields,
  });

  test.each<[fault: string, entries: Entry[]]>([
    ["the entries are not consecutive", [next({}), next({ index: 6 })]],
    ["the terms of the entries are invalid", commands(4, [1])],
    ["the terms of the entries are invalid", commands(4, [3])],
    ["entry 4: need at least one voter", [configurationEntry(4, 2, configuration([]))]],
    ["entry 4: ", [next({ type: "configuration", data: Uint8Array.of(0xc1) })]],
  ])("are refused with %j", (fault, entries) => {
    expect(faultOf(follower(), append({ entries }))).toContain(fault);
  });

  test("of the legacy types may list no voter", () => {
    const entries = [next({ type: "removePeer", data: encodePeers([]) })];
    expect(faultOf(follower(), append({ entries }))).toBeUndefined();
  });

  test("of an earlier term are rejected without a check, so that their sender steps down", () => {
    const request = append({ term: 1, entries: commands(9, [7]) });
    expect(follower().receive(request)).toEqual(["replies rejected term=2 last=3"]);
  });

  test("must not contradict the last committed entry", () => {
    const a = follower();
    a.receive(append({ commitIndex: 3 }));
    expect(faultOf(a, append({ term: 3, previousIndex: 2, entries: commands(3, [3]) }))).toBe(
      "entry 3 of term 3 contradicts the committed entry of term 2",
    );
  });
});

describe("after invalid entries, the heartbeats", () => {
  const FAULT = "the entries are not consecutive";

  function refusing(): ScriptedServer {
    const a = follower();
    a.receive(append({ entries: commands(9, [2]) }));
    return a;
  }

  test("of that leader are refused for two heartbeat timeouts, which they do not extend", () => {
    const a = refusing();
    expect(faultOf(a.at(1999), heartbeat())).toBe(FAULT);
    expect(faultOf(a.at(2000), heartbeat())).toBeUndefined();
  });

  test("of another leader or term are accepted", () => {
    expect(faultOf(refusing(), heartbeat({ leader: "c" }))).toBeUndefined();
    expect(faultOf(refusing(), heartbeat({ term: 3 }))).toBeUndefined();
  });
});

describe("a snapshot", () => {
  test.each([
    [{ lastIndex: POSITION_LIMIT - 1 }, { lastIndex: POSITION_LIMIT }],
    [{ configurationIndex: 9 }, { configurationIndex: 10 }],
    [{ lastTerm: 2 }, { lastTerm: 3 }],
  ])("may have %j, but not %j", (valid, invalid) => {
    expect(faultOf(follower(), installSnapshot(valid))).toBeUndefined();
    expect(faultOf(follower(), installSnapshot(invalid))).toMatch(/^the position .* is invalid$/);
  });

  test("is not checked if its entries are committed, because it is not installed", () => {
    const request = installSnapshot({ lastIndex: 2, configuration: configuration([]) });
    expect(faultOf(follower({ snapshotIndex: 2 }), request)).toBeUndefined();
  });

  test("at index 0 contradicts nothing on a server without a snapshot", () => {
    expect(faultOf(follower(), installSnapshot({ lastIndex: 0 }))).toBeUndefined();
  });

  test("that is invalid does not affect the heartbeats of its sender", () => {
    const a = follower();
    a.receive(installSnapshot({ lastTerm: 3 }));
    expect(faultOf(a, heartbeat())).toBeUndefined();
  });
});

describe("a server whose snapshot 3@2 may be an uncommitted backup", () => {
  const FAULT = "the cluster continued without snapshot 2-3 of this server";
  const term = 3;

  function outcomeOf(request: Request, setup: Setup = {}) {
    const a = follower({ snapshotIndex: 3, ...setup });
    return { fault: faultOf(a, request), isDiscarded: a.core.state.hasFailedRestore };
  }

  const NEWER_TERM_BELOW = append({ term, previousIndex: 2, previousTerm: 3 });
  const RESTORED_AGAIN = installSnapshot({ term, lastIndex: 3, lastTerm: 3 });
  const OLDER_TERM_ABOVE = installSnapshot({ term, lastTerm: 1 });

  test.each([
    ["a newer term below the snapshot", NEWER_TERM_BELOW],
    [
      "a newer entry below the snapshot",
      append({ term, previousIndex: 1, previousTerm: 1, entries: commands(2, [3]) }),
    ],
    [
      "an older entry at its index",
      append({ term, previousIndex: 2, previousTerm: 1, entries: commands(3, [1]) }),
    ],
    ["a newer snapshot at its index", RESTORED_AGAIN],
    ["a later snapshot of an older term", OLDER_TERM_ABOVE],
  ])("discards it for %s", (_, request) => {
    expect(outcomeOf(request)).toEqual({ fault: FAULT, isDiscarded: true });
  });

  test.each([
    [
      "its own term below the snapshot",
      append({ term, previousIndex: 2, entries: commands(3, [2]) }),
    ],
    ["the same snapshot", installSnapshot({ term, lastIndex: 3 })],
    ["a later snapshot of the same term", installSnapshot({ term })],
    ["a later snapshot of a newer term", installSnapshot({ term, lastTerm: 3 })],
  ])("accepts %s", (_, request) => {
    expect(outcomeOf(request)).toEqual({ fault: undefined, isDiscarded: false });
  });

  test("keeps it for a leader of the snapshot's own term, and for other faults", () => {
    expect(outcomeOf({ ...OLDER_TERM_ABOVE, term: 2 })).toEqual({
      fault: FAULT,
      isDiscarded: false,
    });
    expect(outcomeOf(append({ term, entries: commands(9, [3]) })).isDiscarded).toBe(false);
  });

  test("keeps it if the log still has its last entry, because a restore deletes the log", () => {
    const setup = { deletedThrough: 2 };
    expect(outcomeOf(NEWER_TERM_BELOW, setup)).toEqual({ fault: FAULT, isDiscarded: false });
    expect(outcomeOf(RESTORED_AGAIN, setup).fault).toBeUndefined();
    expect(outcomeOf(OLDER_TERM_ABOVE, setup).fault).toBeUndefined();
  });

  test("keeps it once a later entry is committed", () => {
    const a = follower({ snapshotIndex: 3 });
    a.receive(append({ entries: commands(4, [2]), commitIndex: 4 }));
    expect(faultOf(a, NEWER_TERM_BELOW)).toBe(FAULT);
    expect(a.core.state.hasFailedRestore).toBe(false);
  });
});

describe("a request from a foreign address", () => {
  const isForeign = true;

  test("is refused until the heartbeat timeout after contact with the leader", () => {
    expect(faultOf(follower().at(999), vote({ isForeign }))).toBe(
      "it is not from the address of c",
    );
    expect(faultOf(follower().at(1000), vote({ isForeign }))).toBeUndefined();
  });

  test("is answered if it can change nothing", () => {
    expect(faultOf(follower(), preVote({ isForeign }))).toBeUndefined();
    expect(faultOf(follower(), vote({ term: 1, isForeign }))).toBeUndefined();
  });

  test("is accepted if the leader is not in the configuration", () => {
    expect(faultOf(follower({ voters: ["a", "c"] }), heartbeat({ isForeign }))).toBeUndefined();
  });

  test("is accepted by a leader only after it has sent TimeoutNow", () => {
    const a = leader();
    const request = vote({ reason: "transfer", isForeign });
    expect(faultOf(a, request)).toBe("it is not from the address of c");
    a.transfer("c");
    expect(faultOf(a, request)).toBeUndefined();
  });
});
