// Configuration changes, one server at a time (thesis §4).
import { describe, expect, test } from "vitest";
import { encodePeers } from "../wire/index.ts";
import {
  checkConfiguration,
  configurationOf,
  decodeConfiguration,
  encodeConfiguration,
  nextConfiguration,
  quorumValue,
  type Change,
  type Configuration,
} from "./configuration.ts";
import { commands, follower, leader, newLeader, type ScriptedServer } from "./scripted-testkit.ts";
import { server, TestCluster } from "./testkit.ts";

const BEFORE: Configuration = { servers: [server("v", "voter"), server("n", "nonvoter")] };

// The results are those of hashicorp/raft, as `id:suffrage` of all servers.
test.each<[string, Change, string]>([
  ["a new voter", { kind: "addVoter", id: "x", address: "x:1" }, "v:v n:n x:v"],
  ["a new nonvoter", { kind: "addNonvoter", id: "x", address: "x:1" }, "v:v n:n x:n"],
  ["a nonvoter becomes a voter", { kind: "addVoter", id: "n", address: "n:8300" }, "v:v n:v"],
  [
    "a voter is not demoted by adding it as nonvoter",
    { kind: "addNonvoter", id: "v", address: "v:8300" },
    "v:v n:n",
  ],
  ["a voter is demoted", { kind: "demote", id: "v" }, "v:n n:n"],
  ["a server is removed", { kind: "remove", id: "n" }, "v:v"],
  ["removing an unknown server changes nothing", { kind: "remove", id: "x" }, "v:v n:n"],
])("%s", (_title, change, expected) => {
  const { servers } = nextConfiguration(BEFORE, change);
  expect(servers.map(({ id, suffrage }) => `${id}:${suffrage[0]}`).join(" ")).toBe(expected);
});

test("an address can change, regardless of the suffrage", () => {
  const moved = nextConfiguration(BEFORE, { kind: "addNonvoter", id: "v", address: "v:9999" });
  expect(moved.servers[0]).toEqual({ id: "v", address: "v:9999", suffrage: "voter" });
});

test.each([
  ["need at least one voter", [server("n", "nonvoter")]],
  ["duplicate ID", [server("v", "voter"), { ...server("v", "voter"), address: "w" }]],
  ["duplicate address", [server("v", "voter"), { ...server("v", "voter"), id: "w" }]],
  ["empty ID", [server("", "voter")]],
  ["empty address", [{ ...server("v", "voter"), address: "" }]],
])("rejects a configuration: %s", (fault, servers) => {
  expect(checkConfiguration({ servers })).toContain(fault);
});

describe("a configuration change", () => {
  test("adds a server, which receives the log and votes", () => {
    const cluster = new TestCluster(["a", "b"], { unconfigured: ["c"] });
    cluster.elect("a");
    cluster.propose("a", "x");
    cluster.change("a", { kind: "addVoter", id: "c", address: "c:8300" });
    cluster.run(3000);
    expect(cluster.at("c").applied).toHaveLength(1);
    cluster.crash("a");
    cluster.run(10_000);
    expect(cluster.leaders).toHaveLength(1);
  });

  test("waits for the previous change and for the leader's first entry", () => {
    const cluster = new TestCluster(["a", "b", "c"], { unconfigured: ["d", "e"] });
    cluster.elect("a");
    const first = cluster.change("a", { kind: "addVoter", id: "d", address: "d:8300" });
    const second = cluster.change("a", { kind: "addVoter", id: "e", address: "e:8300" });
    expect(cluster.answer("a", first)).toMatchObject({ kind: "accepted" });
    expect(cluster.answer("a", second)).toBeUndefined();
    cluster.run(3000);
    expect(cluster.answer("a", second)).toMatchObject({ kind: "accepted" });
    expect(cluster.at("e").core.configuration.servers).toHaveLength(5);
  });

  test("takes effect when it is appended, and is undone when its entry is truncated", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.isolate("a");
    cluster.change("a", { kind: "remove", id: "c" });
    expect(cluster.at("a").core.configuration.servers).toHaveLength(2);
    cluster.elect("b");
    cluster.heal();
    cluster.run(3000);
    expect(cluster.at("a").core.configuration.servers).toHaveLength(3);
  });

  test("is refused if the configuration has changed since the caller read it", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    const call = cluster.change("a", { kind: "remove", id: "c" }, 7);
    expect(cluster.answer("a", call)).toMatchObject({ reason: "configurationChanged" });
    const last = new TestCluster(["a"]);
    last.elect("a");
    const refused = last.change("a", { kind: "remove", id: "a" });
    expect(last.answer("a", refused)).toMatchObject({ reason: "invalidConfiguration" });
  });

  test("that removes the leader: it steps down once the change is committed", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.change("a", { kind: "remove", id: "a" });
    expect(cluster.at("a").core.role).toBe("leader");
    cluster.run(10_000);
    expect(cluster.at("a").core.role).toBe("follower");
    expect(cluster.leaders).toHaveLength(1);
    expect(cluster.at(cluster.leaders[0] ?? "").core.configuration.servers).toHaveLength(2);
  });

  test("informs a removed server, which then does not campaign", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.change("a", { kind: "remove", id: "c" });
    cluster.run(30_000);
    expect(cluster.at("a").core.state.leadership?.progress.has("c")).toBe(false);
    expect(cluster.at("c").core.role).toBe("follower");
    expect(cluster.at("c").core.commitIndex).toBe(cluster.at("a").core.commitIndex);
    expect(cluster.at("a").core.term).toBe(2);
  });
});

test.each<Change>([
  { kind: "addVoter", id: "v", address: "v:8300" },
  { kind: "addNonvoter", id: "n", address: "n:8300" },
  { kind: "demote", id: "n" },
  { kind: "demote", id: "x" },
  { kind: "remove", id: "x" },
])("returns the same object for a change without an effect: $kind $id", (change) => {
  expect(nextConfiguration(BEFORE, change)).toBe(BEFORE);
});

test("a configuration keeps voters and nonvoters in its encoding", () => {
  expect(decodeConfiguration(encodeConfiguration(BEFORE))).toEqual(BEFORE);
});

test.each(["addPeer", "removePeer"] as const)(
  "a legacy entry %s lists voters by address",
  (type) => {
    expect(configurationOf({ index: 1, term: 1, type, data: encodePeers(["v:8300"]) })).toEqual({
      servers: [{ id: "v:8300", address: "v:8300", suffrage: "voter" }],
    });
  },
);

test.each([
  { values: [10, 2, 9], majority: 2, reached: 9 },
  { values: [10, 2], majority: 2, reached: 2 },
  { values: [10], majority: 2, reached: -Infinity },
  { values: [], majority: 1, reached: -Infinity },
])("$majority of $values have reached $reached", ({ values, majority, reached }) => {
  expect(quorumValue(values, majority)).toBe(reached);
});

const REMOVE_C: Change = { kind: "remove", id: "c" };

describe("a request for a change", () => {
  test("is refused by a follower", () => {
    expect(follower().change(REMOVE_C)).toEqual(["refuses call 1: notLeader"]);
  });

  test("is refused during a transfer, and not started later", () => {
    const a = leader();
    a.transfer("b");
    expect(a.change(REMOVE_C)).toEqual(["refuses call 2: transferring"]);
  });

  test("is accepted only with the index of the current configuration, if it names one", () => {
    expect(leader().change(REMOVE_C, 2)).toEqual(["refuses call 1: configurationChanged"]);
    expect(leader().change(REMOVE_C, 1)).toContain("accepts call 1 as 3@2");
  });

  test("that is refused does not delay the next one", () => {
    const a = newLeader({ voters: ["a"] });
    a.change({ kind: "remove", id: "a" });
    a.change({ kind: "addNonvoter", id: "a", address: "a:9999" });
    expect(a.sync()).toEqual([
      "refuses call 1: invalidConfiguration",
      "accepts call 2 as 3@2",
      "writes entries=[3@2 {a}]",
      "commits 2",
    ]);
  });

  test("waits for the first entry of the term, although the previous change is committed", () => {
    const a = newLeader({ entries: commands(2, [2]), snapshotIndex: 2 });
    expect([...a.change(REMOVE_C), ...a.sync()]).toEqual([]);
    expect(a.acceptAppend("b")).toContain("accepts call 1 as 4@3");
  });
});

test("a smaller majority commits the entries that it already has", () => {
  const a = leader({ voters: ["a", "b"] });
  a.propose("x");
  a.sync();
  expect(a.change({ kind: "demote", id: "b" })).toContain("commits 3");
});

test("a leader that demotes itself leads until that entry is committed", () => {
  const a = leader({ voters: ["a", "b"] });
  a.propose("x");
  a.change({ kind: "demote", id: "a" });
  expect(a.acceptAppend("b")).toEqual(["commits 3"]);
  expect(a.acceptAppend("b")).toEqual([
    "sends b Append term=2 after=4@2 entries=[] commit=4",
    "commits 4",
    "is follower term=2",
  ]);
});

describe("the leader replicates to a removed server", () => {
  function removing(): ScriptedServer {
    const a = leader();
    a.change(REMOVE_C);
    a.sync();
    return a;
  }

  test("until that server has acknowledged the commit of its removal", () => {
    const a = removing().settle();
    expect(a.progress("c")).toMatchObject({ removedBy: 3, matchIndex: 3 });
    a.at(50).tick();
    a.acceptAppend("c");
    expect(a.progress("c")).toBeUndefined();
  });

  test("if the commit index is sent, but the removal is not acknowledged", () => {
    const a = leader();
    a.propose("x");
    a.change(REMOVE_C);
    a.sync();
    a.acceptAppend("b");
    a.acceptAppend("b");
    a.at(50).tick();
    a.acceptAppend("c");
    expect(a.progress("c")).toMatchObject({ removedBy: 4, matchIndex: 3, sentCommit: 4 });
  });

  test("until a request fails after the removal is committed", () => {
    const a = removing();
    a.fail("c", "append");
    expect(a.progress("c")).toBeDefined();
    a.acceptAppend("b");
    a.at(10).tick();
    a.fail("c", "append");
    expect(a.progress("c")).toBeUndefined();
  });

  test("and keeps the index of the removal during later changes", () => {
    const a = removing().settle();
    a.change({ kind: "addNonvoter", id: "n", address: "n:8300" });
    expect(a.progress("c")?.removedBy).toBe(3);
  });

  test("and continues if the server is added again", () => {
    const a = removing().settle();
    a.change({ kind: "addVoter", id: "c", address: "c:8300" });
    a.settle();
    expect(a.progress("c")).toMatchObject({ removedBy: undefined, matchIndex: 4 });
  });
});
