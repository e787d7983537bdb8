import { describe, expect, test } from "vitest";
import type { VoteResponse } from "./messages.ts";
import {
  commands,
  follower,
  heartbeat,
  preVote,
  ScriptedServer,
  vote,
  type Setup,
} from "./scripted-testkit.ts";

const ASKS = ["sends b PreVote term=3 last=3@2", "sends c PreVote term=3 last=3@2"];
const CAMPAIGNS = ["resumes", ...ASKS, "is preCandidate term=2"];
const ELECTION_AT = 1250;

/** Returns a server that starts at time 0 with the files of the leader of term 2. */
const restarted = (setup: Setup = {}): ScriptedServer =>
  new ScriptedServer({ entries: commands(2, [2, 2]), hardState: { term: 2, vote: "a" }, ...setup });

function confirm(a: ScriptedServer, fields: Partial<VoteResponse> = {}): readonly string[] {
  const response = { kind: "preVote", term: 2, granted: true, isFollower: true } as const;
  return a.respond("b", a.take("b", "preVote"), { ...response, ...fields });
}

describe("a restarted server", () => {
  test("asks each voter once at its start, and stays a follower", () => {
    const a = restarted({ nonvoters: ["d"] });
    expect(a.core.nextDueAt).toBe(0);
    expect(a.tick()).toEqual(ASKS);
    expect(a.core.nextDueAt).toBe(ELECTION_AT);
  });

  test.each<[string, Setup]>([
    ["has voted for another server", { hardState: { term: 2, vote: "b" } }],
    ["has no entry of its term", { hardState: { term: 3, vote: "a" } }],
  ])("asks nobody if it %s", (_, setup) => {
    expect(restarted(setup).core.nextDueAt).toBe(ELECTION_AT);
  });

  test("asks nobody if it has lost entries", () => {
    expect(restarted({ lost: { index: 4, term: 2 } }).tick()).toEqual([]);
  });

  test("asks a voter only once it is known to support pre-votes", () => {
    const supporting = new Set<string>();
    const a = restarted({ supportsPreVote: (id) => supporting.has(id) });
    expect(a.tick()).toEqual([]);
    supporting.add("b");
    expect(a.at(19).tick()).toEqual([]);
    expect(a.at(20).tick()).toEqual([ASKS[0]]);
    expect(a.at(40).tick()).toEqual([]);
    expect(a.core.nextDueAt).toBe(60);
  });

  test("stops asking at its election timeout", () => {
    const a = restarted({ supportsPreVote: (id) => id === "b" });
    a.at(ELECTION_AT).tick();
    expect(a.core.nextDueAt).toBeGreaterThan(ELECTION_AT + 200);
  });

  test("campaigns when a voter follows it, and asks for votes without the transfer flag", () => {
    const a = restarted();
    a.tick();
    expect(confirm(a)).toEqual(CAMPAIGNS);
    a.answerPreVote("b", true);
    expect(a.sync()).toEqual(["sends b Vote term=3 last=3@2", "sends c Vote term=3 last=3@2"]);
  });

  test("refuses other candidates until a voter follows it", () => {
    const a = restarted();
    a.tick();
    expect(a.receive(preVote())).toEqual(["replies denied term=2"]);
    confirm(a);
    expect(a.receive(preVote())).toEqual(["replies granted term=2"]);
  });

  test.each<[string, Partial<VoteResponse>]>([
    ["grants its pre-vote without following it", { isFollower: false }],
    ["follows it in an earlier term", { term: 1 }],
    ["denies its pre-vote", { granted: false }],
  ])("waits for its timeout if a voter %s", (_, fields) => {
    const a = restarted();
    a.tick();
    expect(confirm(a, fields)).toEqual([]);
    expect(a.core.nextDueAt).toBe(ELECTION_AT);
  });

  test.each<[string, (a: ScriptedServer) => unknown]>([
    ["a leader has contacted it", (a) => a.receive(heartbeat({ leader: "c" }))],
    ["it has voted for the target of its transfer", (a) => a.receive(vote({ reason: "transfer" }))],
    ["it is stalled", (a) => a.impair("stalled")],
  ])("ignores a late confirmation after %s", (_, interrupt) => {
    const a = restarted();
    a.tick();
    interrupt(a);
    a.sync();
    expect(confirm(a, { term: a.core.term })).toEqual([]);
  });

  test("does not start over at the second confirmation", () => {
    const a = restarted();
    a.tick();
    confirm(a);
    a.answerPreVote("b", false);
    const response = { kind: "preVote", term: 2, granted: true, isFollower: true } as const;
    a.respond("c", a.take("c", "preVote"), response);
    expect(a.core.role).toBe("candidate");
  });
});

describe("a follower", () => {
  const RETURN = preVote({ candidate: "b" });
  const CONFIRMED = ["replies granted term=2 follower"];

  test("confirms its leader, and still refuses other candidates", () => {
    const a = follower();
    expect(a.receive(RETURN)).toEqual(CONFIRMED);
    expect(a.receive(preVote())).toEqual(["replies denied term=2"]);
    expect(a.core.nextDueAt).toBe(ELECTION_AT);
  });

  test("does not confirm another candidate after its leader has fallen silent", () => {
    expect(follower().at(1000).receive(preVote())).toEqual(["replies granted term=2"]);
  });

  test.each([2, 4])("does not confirm a pre-vote of its leader for term %i", (term) => {
    expect(follower().receive({ ...RETURN, term })).toEqual(["replies granted term=2"]);
  });

  test("refuses a leader that has lost entries", () => {
    expect(follower().receive({ ...RETURN, lastIndex: 2 })).toEqual(["replies denied term=2"]);
  });

  test.each([
    { at: 59_999, leader: "b", reply: "replies granted term=3", electionInMs: 1050 },
    { at: 60_000, leader: "b", reply: "replies granted term=3 follower", electionInMs: 1250 },
    { at: 1000, leader: "c", reply: "replies granted term=3 follower", electionInMs: 1250 },
  ])("$reply if $leader restarts $at ms after b", ({ at, leader, reply, electionInMs }) => {
    const a = follower();
    a.receive(RETURN);
    a.at(at).receiveAndSync(heartbeat({ term: 3, leader }));
    expect(a.receive(preVote({ term: 4, candidate: leader }))).toEqual([reply]);
    expect(a.core.nextDueAt).toBe(at + electionInMs);
  });
});
