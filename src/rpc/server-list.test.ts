import { describe, expect, test } from "vitest";
import { simPlatform } from "../platform/sim/index.ts";
import { ServerList, type ServerListOptions } from "./server-list.ts";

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
  /**
   * Returns the servers that have at least half of an equal share of the clients. Others must have
   * none.
   */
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

describe("a server that has returned an outdated state", () => {
  /**
   * The client uses the server a, which has been outdated for 2 seconds. Only the servers in
   * `current` are current.
   */
  function startClient(current: string) {
    const { clock, random } = simPlatform({ seed: "servers" });
    const cluster = { current, asked: [] as string[], interrupted: [] as string[] };
    const list = new ServerList({
      clock,
      random,
      holdTimeoutMs: 7000,
      memberCount: () => 1,
      isCurrent: async ({ name }) => {
        cluster.asked.push(name);
        return cluster.current.includes(name);
      },
      findLeader: async () => "",
      interrupt: ({ name }) => cluster.interrupted.push(name),
    });
    const [a, b] = [
      { name: "a", address: "a" },
      { name: "b", address: "b" },
    ];
    for (const server of [a, b]) list.add(server);
    list.demote(b);
    const report = (): void => list.replaceIfOutdated(a, 2000);
    report();
    return { clock, cluster, list, report };
  }

  test("is replaced after the hold timeout, with one check for any number of reports", async () => {
    const { clock, cluster, list, report } = startClient("b");
    report();
    await clock.run(4999);
    expect(cluster.asked).toEqual([]);
    await clock.run(4000);
    expect(cluster).toMatchObject({ asked: ["a", "b"], interrupted: ["a"] });
    expect(list.current?.name).toBe("b");
  });

  test("stays if it is current again, and is checked again after the next report", async () => {
    const { clock, cluster, list, report } = startClient("ab");
    await clock.run(10_000);
    report();
    await clock.run(10_000);
    expect(cluster).toMatchObject({ asked: ["a", "a"], interrupted: [] });
    expect(list.current?.name).toBe("a");
  });

  test("stays until another server is current", async () => {
    const { clock, cluster, list } = startClient("");
    await clock.run(20_000);
    expect(list.current?.name).toBe("a");
    cluster.current = "b";
    await clock.run(60_000);
    expect(cluster.interrupted).toEqual(["a"]);
  });

  test.each<[string, (list: ServerList) => void]>([
    ["it has left", (list) => list.remove("a")],
    ["the agent has stopped", (list) => list[Symbol.dispose]()],
  ])("is not checked after %s", async (_, end) => {
    const { clock, cluster, list } = startClient("b");
    end(list);
    await clock.run(20_000);
    expect(cluster.asked).toEqual([]);
  });
});

/** Returns the list of one client, whose random numbers are 0.5. */
function createList(options: Partial<ServerListOptions> = {}) {
  const { clock, random } = simPlatform({ seed: 1 });
  random.float = () => 0.5;
  const asked: string[] = [];
  const list = new ServerList({
    clock,
    random,
    holdTimeoutMs: 7000,
    memberCount: () => 3,
    isCurrent: async () => true,
    findLeader: async ({ name }) => (asked.push(name), ""),
    interrupt: () => {},
    ...options,
  });
  const add = (names: string, port = 8300): void => {
    for (const name of names) list.add({ name, address: `${name}:${port}` });
  };
  return { clock, list, asked, add, order: () => list.all.map(({ name }) => name).join("") };
}

test("changes the address of a known server in place, and demotes only the one in use", () => {
  const { list, add, order } = createList();
  add("abc");
  add("a", 8400);
  list.demote({ name: "c", address: "" });
  expect([order(), list.current?.address]).toEqual(["acb", "a:8400"]);
});

test.each([
  [3, 150_000],
  [64_000, 1_250_000],
])(
  "a client among %i members rebalances every %i ms, until it is disposed",
  async (memberCount, intervalMs) => {
    const { clock, list, asked, add } = createList({ memberCount: () => memberCount });
    await clock.run(intervalMs);
    add("a");
    await clock.run(intervalMs - 1);
    expect(asked).toEqual([]);
    await clock.run(1);
    list[Symbol.dispose]();
    expect([asked, clock.timerCount]).toEqual([["a"], 0]);
  },
);

test("does not select a server that is removed while it is checked", async () => {
  const { list, add, order } = createList({ isCurrent: async () => (list.remove("a"), true) });
  add("abc");
  await list.rebalance();
  expect(order()).toBe("cb");
});

test.each(["finds a server", "ends"])(
  "tells the waiting calls once when the first join %s",
  (event) => {
    const { list, add } = createList();
    const joining = list.markAsJoining();
    const told: string[] = [];
    list.onJoinProgress(() => told.push("waiting"));
    list.onJoinProgress(() => told.push("gone"))[Symbol.dispose]();
    if (event === "ends") joining[Symbol.dispose]();
    else add("ab");
    expect([told, list.isJoining]).toEqual([["waiting"], false]);
  },
);
