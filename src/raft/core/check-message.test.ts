/** Messages that a faulty or hostile server sends. */
import { describe, expect, test } from "vitest";
import type { Entry } from "./entry.ts";
import type { AppendEntriesRequest, Request } from "./messages.ts";
import { TestCluster, TIMINGS } from "./testkit.ts";

const command = (index: number, term: number): Entry => ({
  index,
  term,
  type: "command",
  data: Buffer.from("hostile"),
});

/** A follower with entries 1 to 5, all committed. */
function follower() {
  const cluster = new TestCluster(["a", "b", "c"]);
  cluster.elect("a");
  for (const data of ["x", "y", "z"]) cluster.propose("a", data);
  cluster.run(500);
  const { core } = cluster.at("b");
  const receive = (request: Request) =>
    core.step({ kind: "request", rpc: 1, request }, cluster.now).map(({ kind }) => kind);
  return { cluster, core, receive };
}

const vote = {
  kind: "requestVote",
  candidate: "c",
  lastIndex: 100,
  lastTerm: 100,
  reason: "transfer",
} as const;
const append: AppendEntriesRequest = {
  kind: "appendEntries",
  term: 3,
  leader: "c",
  previousIndex: 0,
  previousTerm: 0,
  entries: [],
  commitIndex: 0,
};
const snapshot = {
  kind: "installSnapshot",
  term: 3,
  leader: "c",
  lastIndex: 50,
  lastTerm: 3,
  configuration: { servers: [{ id: "c", address: "c:8300", suffrage: "voter" }] },
  configurationIndex: 1,
  sizeBytes: 0,
} as const;

test.each<[what: string, request: Request]>([
  ["a vote in the last term", { ...vote, term: 2 ** 53 - 1 }],
  ["a vote in a distant term", { ...vote, term: 2 ** 26 }],
  ["a pre-vote in a distant term", { ...vote, kind: "preVote", term: 2 ** 26 }],
  ["a heartbeat in a distant term", { ...append, term: 2 ** 26 }],
  ["another committed entry", { ...append, entries: [command(1, 3)] }],
  [
    "another committed entry behind a known one",
    { ...append, previousIndex: 2, previousTerm: 2, entries: [command(3, 2), command(4, 3)] },
  ],
  ["an entry of a later term", { ...append, previousIndex: 5, entries: [command(6, 4)] }],
  ["a snapshot at the last index", { ...snapshot, lastIndex: 2 ** 53 - 1 }],
  ["a snapshot of a later term", { ...snapshot, lastTerm: 4 }],
  ["a snapshot with a later configuration", { ...snapshot, configurationIndex: 51 }],
  ["a snapshot without voters", { ...snapshot, configuration: { servers: [] } }],
])("%s is refused and changes nothing", (_, request) => {
  const { core, receive } = follower();
  expect(receive(request)).toEqual(["drop"]);
  expect(core.term).toBe(2);
  expect(core.leader).toBe("a");
  expect(core.lastIndex).toBe(5);
});

test("a response with a distant term does not end the leadership", () => {
  const { cluster } = follower();
  const { core } = cluster.at("a");
  const sent = core.state.sentRequest("heartbeat");
  const response = { term: 2 ** 53 - 1, success: false, lastIndex: 0 } as const;
  for (const kind of ["appendEntries", "requestVote", "installSnapshot"] as const) {
    const input = {
      kind: "response",
      from: "b",
      sent,
      response: { ...response, kind, granted: false },
    };
    core.step(input as Parameters<typeof core.step>[0], cluster.now);
    expect(core.role).toBe("leader");
  }
  cluster.run(5000);
  expect(cluster.leaders).toEqual(["a"]);
});

test("a new server accepts the term of any cluster", () => {
  const cluster = new TestCluster(["a"], { unconfigured: ["n"] });
  const { core } = cluster.at("n");
  core.step({ kind: "request", rpc: 1, request: { ...append, term: 2 ** 40 } }, cluster.now);
  expect(core.term).toBe(2 ** 40);
});

test("a partitioned server can return after a year of elections", () => {
  const { core, receive } = follower();
  receive({ ...vote, term: 365 * 86_400 });
  expect(core.term).toBe(365 * 86_400);
});

test("commands that no server can apply are refused before they are stored", () => {
  const faultOfCommand = ({ data }: Entry) => (data.length === 0 ? "an empty command" : undefined);
  const cluster = new TestCluster(["a", "b"], { faultOfCommand });
  cluster.elect("a");
  const { core } = cluster.at("b");
  const previous = core.state.log.last;
  const index = previous.index + 1;
  const entry: Entry = { index, term: core.term, type: "command", data: new Uint8Array() };
  const request: AppendEntriesRequest = {
    ...append,
    term: core.term,
    leader: "a",
    previousIndex: previous.index,
    previousTerm: previous.term,
    entries: [entry],
  };
  const [effect] = core.step({ kind: "request", rpc: 1, request }, cluster.now);
  expect(effect).toMatchObject({ kind: "drop", fault: `entry ${index}: an empty command` });
  expect(core.lastIndex).toBe(previous.index);
});

/** They come from another address than that of the server that they name. */
describe("forged requests", () => {
  const FORGED: readonly [what: string, request: Request][] = [
    ["vote", { ...vote, term: 3 }],
    ["heartbeat of a new leader", append],
    ["heartbeat of the leader", { ...append, term: 2, leader: "a" }],
    ["entry", { ...append, previousIndex: 5, previousTerm: 2, entries: [command(6, 3)] }],
    ["snapshot", snapshot],
    ["request to campaign", { kind: "timeoutNow", term: 0, leader: "a" }],
  ];

  test.each(FORGED)(
    "a forged request cannot end a follower's contact with its leader: %s",
    (_, request) => {
      const { core, receive, cluster } = follower();
      expect(receive({ ...request, isForeign: true })).toEqual(["drop"]);
      expect(core).toMatchObject({ role: "follower", term: 2, leader: "a", lastIndex: 5 });
      // Nor does it count against the real leader.
      cluster.run(5000);
      expect(core).toMatchObject({ role: "follower", term: 2, leader: "a" });
    },
  );

  test.each(FORGED)("a forged request cannot depose a leader: %s", (_, request) => {
    const { cluster } = follower();
    const { core } = cluster.at("a");
    const input = { kind: "request", rpc: 1, request: { ...request, isForeign: true } } as const;
    core.step(input, cluster.now);
    expect(core).toMatchObject({ role: "leader", term: 2, lastIndex: 5 });
  });

  test("a forged request is accepted after a follower has lost contact with its leader", () => {
    const { cluster, core, receive } = follower();
    cluster.now = (cluster.now + TIMINGS.heartbeatTimeoutMs) as typeof cluster.now;
    receive({ ...append, isForeign: true });
    expect(core).toMatchObject({ term: 3, leader: "c" });
  });

  test("a forged request is accepted if the real leader's requests come from other addresses too", () => {
    const { cluster, core, receive } = follower();
    cluster.now = (cluster.now + TIMINGS.heartbeatTimeoutMs) as typeof cluster.now;
    receive({ ...append, isForeign: true });
    receive({ ...vote, candidate: "a", term: 4, isForeign: true });
    expect(core.term).toBe(4);
  });
});

describe("a request to campaign", () => {
  test("from another server is ignored", () => {
    const { core, receive } = follower();
    receive({ kind: "timeoutNow", term: 0, leader: "c" });
    expect(core.role).toBe("follower");
  });
});

test("a leader that contradicts committed entries does not count as contact", () => {
  const { cluster, core, receive } = follower();
  const heartbeat = { ...append, term: 3 };
  receive(heartbeat);
  expect(core.leader).toBe("c");
  expect(receive({ ...append, entries: [command(1, 3)] })).toEqual(["drop"]);
  expect(receive(heartbeat)).toEqual(["drop"]);
  // One forged request must not cut off the real leader for long.
  cluster.now = (cluster.now + 2 * TIMINGS.heartbeatTimeoutMs) as typeof cluster.now;
  expect(receive(heartbeat)).not.toContain("drop");
});
