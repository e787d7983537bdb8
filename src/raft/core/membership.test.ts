// Configuration changes, one server at a time (thesis §4).
import { describe, expect, test } from "vitest";
import {
  checkConfiguration,
  nextConfiguration,
  type Change,
  type Configuration,
} from "./configuration.ts";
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
