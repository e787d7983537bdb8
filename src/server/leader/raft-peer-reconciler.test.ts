/** Replacement of Raft peers by servers with the same ID or address. */
import type { KnownServer } from "../../rpc/index.ts";
import { expect, test } from "vitest";
import { noLogger } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import {
  checkConfiguration,
  nextConfiguration,
  type Configuration,
} from "../../raft/core/configuration.ts";
import type { Change } from "../../raft/index.ts";
import type { Consensus } from "../consensus/consensus.ts";
import { RaftPeerReconciler } from "./raft-peer-reconciler.ts";

const server = (id: string, address: string, status: KnownServer["status"] = "alive") =>
  ({ name: id, id, address, status, tags: {} }) as KnownServer;

const removeFrom = (consensus: Partial<Consensus>) => async (id: string) => {
  await consensus.change?.({ kind: "remove", id });
  return undefined;
};

test("repeats a refused removal until it succeeds", async () => {
  const { clock } = simPlatform({ seed: 1 });
  const outcomes = ["no quorum", "no quorum", undefined, "not asked"];
  const members = [{ id: "x", address: "b", isVoter: true }];
  const consensus: Partial<Consensus> = { isLeader: true, members };
  using reconciler = new RaftPeerReconciler({
    clock,
    logger: noLogger,
    consensus: consensus as Consensus,
    remove: async () => outcomes.shift(),
    ownId: "own",
    featureMissingOn: () => undefined,
    servers: () => [],
  });
  await reconciler.reconcile(server("x", "b", "left"));
  await clock.run(20_000);
  expect(outcomes).toEqual(["not asked"]);
});

test.each<[what: string, pool: readonly KnownServer[], removed: readonly string[]]>([
  ["is removed after the time to refute it", [], ["x"]],
  ["stays a peer if it refutes that it left", [server("x", "b")], []],
  ["stays a peer if it is back under another name", [{ ...server("x", "b"), name: "new" }], []],
])("a server that left %s", async (_, pool, removed) => {
  const { clock } = simPlatform({ seed: 1 });
  const changes: Change[] = [];
  const consensus: Partial<Consensus> = {
    isLeader: true,
    members: [
      { id: "own", address: "a", isVoter: true },
      { id: "x", address: "b", isVoter: true },
    ],
    change: async (change) => void changes.push(change),
  };
  using reconciler = new RaftPeerReconciler({
    clock,
    logger: noLogger,
    consensus: consensus as Consensus,
    remove: removeFrom(consensus),
    ownId: "own",
    featureMissingOn: () => undefined,
    servers: () => [server("own", "a"), ...pool],
  });
  await reconciler.reconcile({ ...server("x", "b", "left"), name: "old" });
  await clock.run(1900);
  expect(changes).toEqual([]);
  await clock.run(200);
  expect(changes).toEqual(removed.map((id) => ({ kind: "remove", id })));
});

const REMOVAL: Change = { kind: "remove", id: "old" };
const MOVE: Change = { kind: "addNonvoter", id: "old", address: "c" };

test.each<[what: string, pool: readonly KnownServer[], first: Change]>([
  ["a failed one at the same address", [server("old", "b", "failed")], REMOVAL],
  ["a reaped one at the same address", [], REMOVAL],
  ["none, if the previous one moved", [server("old", "c")], MOVE],
])("a new server replaces %s", async (_, pool, first) => {
  const changes: Change[] = [];
  const consensus: Partial<Consensus> = {
    isLeader: true,
    members: [
      { id: "own", address: "a", isVoter: true },
      { id: "old", address: "b", isVoter: true },
    ],
    change: async (change) => void changes.push(change),
  };
  const added = server("new", "b");
  using reconciler = new RaftPeerReconciler({
    clock: simPlatform({ seed: 1 }).clock,
    logger: noLogger,
    consensus: consensus as Consensus,
    remove: removeFrom(consensus),
    ownId: "own",
    featureMissingOn: () => undefined,
    servers: () => [server("own", "a"), ...pool, added],
  });
  await reconciler.reconcile(added);
  expect(changes).toEqual([first, { kind: "addNonvoter", id: "new", address: "b" }]);
});

test.each([
  ["two", [2, 1, 3]],
  ["three", [2, 3, 1]],
  ["three, in the other direction,", [3, 1, 2]],
])("%s servers exchange their addresses, and keep their votes", async (_, hosts) => {
  const peersAt = (all: readonly number[]) =>
    all.map((host, at) => ({
      id: `s${at}`,
      address: `10.0.0.${host}:8300`,
      suffrage: "voter" as const,
    }));
  let configuration: Configuration = { servers: peersAt([1, 2, 3]) };
  const consensus: Partial<Consensus> = {
    isLeader: true,
    get members() {
      return configuration.servers.map(({ id, address }) => ({ id, address, isVoter: true }));
    },
    change: async (change) => {
      const next = nextConfiguration(configuration, change);
      if (checkConfiguration(next) === undefined) configuration = next;
    },
  };
  const pool = peersAt(hosts).map(({ id, address }) => server(id, address));
  using reconciler = new RaftPeerReconciler({
    clock: simPlatform({ seed: 1 }).clock,
    logger: noLogger,
    consensus: consensus as Consensus,
    remove: removeFrom(consensus),
    ownId: "s0",
    featureMissingOn: () => undefined,
    servers: () => pool,
  });
  for (const one of pool) await reconciler.reconcile(one);
  expect(configuration.servers).toEqual(peersAt(hosts));
});

test("does not add a server that would stop at the records of the state", async () => {
  const changes: Change[] = [];
  const change = async (one: Change): Promise<void> => void changes.push(one);
  const consensus: Partial<Consensus> = { isLeader: true, members: [], change };
  using reconciler = new RaftPeerReconciler({
    clock: simPlatform({ seed: 1 }).clock,
    logger: noLogger,
    consensus: consensus as Consensus,
    remove: removeFrom(consensus),
    ownId: "own",
    featureMissingOn: ({ id }) =>
      id === "old" ? { feature: "key TTL", record: "keys with a TTL" } : undefined,
    servers: () => [],
  });
  for (const id of ["old", "new"]) await reconciler.reconcile(server(id, id));
  expect(changes).toEqual([{ kind: "addNonvoter", id: "new", address: "new" }]);
});
