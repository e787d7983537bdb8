import { expect, test } from "vitest";
import { simPlatform } from "../platform/sim/index.ts";
import { ServerList } from "./server-list.ts";

const CLIENT_COUNT = 300;
/** Each client has rebalanced its list by then. */
const REBALANCED_MS = 200_000;

/** @param consul the names of the servers that run Consul */
function startClients(names: string, consul = "") {
  const { clock, random } = simPlatform({ seed: "servers" });
  const cluster = { leader: "a", outdated: "" };
  const clients = Array.from(
    { length: CLIENT_COUNT },
    () =>
      new ServerList({
        clock,
        random,
        holdTimeoutMs: 7000,
        memberCount: () => CLIENT_COUNT,
        isCurrent: async ({ name }) => !cluster.outdated.includes(name),
        findLeader: async () => cluster.leader,
        interrupt: () => {},
      }),
  );
  const add = (name: string) => {
    const tags = consul.includes(name) ? { Features: {} } : {};
    for (const client of clients) client.add({ name, address: name, tags });
  };
  for (const name of names) add(name);
  const used = () => clients.map(({ current }) => current?.name);
  /** Returns the servers that have at least half of an equal share of the clients. Others must have none. */
  const rebalance = async () => {
    await clock.run(REBALANCED_MS);
    const servers = [...new Set(used().map(String))].toSorted();
    const counts = servers.map((name) => used().filter((other) => other === name).length);
    expect(Math.min(...counts)).toBeGreaterThan(CLIENT_COUNT / servers.length / 2);
    return servers.join("");
  };
  return { cluster, clients, add, used, rebalance };
}

test("spreads the clients over the followers, and then moves none", async () => {
  const { used, rebalance } = startClients("abc");
  expect(await rebalance()).toBe("bc");
  const before = used();
  await rebalance();
  expect(used()).toEqual(before);
});

test("follows elections and joins", async () => {
  const { cluster, add, rebalance } = startClients("abc");
  await rebalance();
  cluster.leader = "b";
  expect(await rebalance()).toBe("ac");
  add("d");
  expect(await rebalance()).toBe("acd");
});

test("returns to a server after its failure, once it is current", async () => {
  const { cluster, clients, used, rebalance } = startClients("abc");
  await rebalance();
  const before = used();
  for (const client of clients) client.demote({ name: "b", address: "b" });
  cluster.outdated = "b";
  expect(await rebalance()).toBe("c");
  cluster.outdated = "";
  await rebalance();
  expect(used()).toEqual(before);
});

test("uses the leader if no follower is current", async () => {
  const { cluster, rebalance } = startClients("abc");
  cluster.outdated = "bc";
  expect(await rebalance()).toBe("a");
});

test("leaves a server that knows no leader", async () => {
  const { cluster, rebalance } = startClients("abc");
  Object.assign(cluster, { leader: "", outdated: "b" });
  expect(await rebalance()).toBe("ac");
});

test("also uses the leader of two servers, and a leader to which followers forward", async () => {
  expect(await startClients("ab").rebalance()).toBe("ab");
  expect(await startClients("abc", "a").rebalance()).toBe("abc");
  expect(await startClients("abc", "c").rebalance()).toBe("abc");
});
