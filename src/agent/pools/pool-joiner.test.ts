/**
 * Joining configured addresses and rejoining after all servers are lost, with a simulated clock.
 */
import { expect, test } from "vitest";
import { noLogger } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import type { PoolName } from "./gossip-pool.ts";
import {
  hasLostServers,
  rejoinWhenLost,
  retryJoin,
  createRejoinSampler,
  type PoolView,
} from "./pool-joiner.ts";

function startRetryJoin(succeedsAt: number, maxRetries = 0) {
  const { clock } = simPlatform({ seed: 1 });
  const attempts: number[] = [];
  const stop = new AbortController();
  const outcome = retryJoin(
    {
      clock,
      logger: noLogger,
      cluster: "LAN",
      intervalMs: 30_000,
      maxRetries,
      join: async () => {
        attempts.push(clock.now());
        if (attempts.length < succeedsAt) throw new Error("no response");
        return 1;
      },
    },
    stop.signal,
  );
  return { clock, attempts, stop, outcome, start: clock.now() };
}

test("retries at each interval until a member responds", async () => {
  const { clock, attempts, outcome, start } = startRetryJoin(3);
  await clock.run(300_000);
  expect(attempts.map((at) => at - start)).toEqual([0, 30_000, 60_000]);
  expect(await outcome).toBe("joined");
});

test("retry_max counts the attempts after the first", async () => {
  const { clock, attempts, outcome } = startRetryJoin(Infinity, 2);
  await clock.run(300_000);
  expect(attempts).toHaveLength(3);
  expect(await outcome).toBe("exhausted");
});

test("stops retrying when aborted", async () => {
  const { clock, attempts, stop, outcome } = startRetryJoin(Infinity);
  await clock.run(40_000);
  stop.abort();
  await clock.run(300_000);
  expect(attempts).toHaveLength(2);
  expect(await outcome).toBe("aborted");
});

test.each([
  ["at each interval", 30_000, 10],
  ["at most once per second", 0, 300],
])("after joining, checks for lost servers %s, and rejoins", async (_, intervalMs, checkCount) => {
  const { clock } = simPlatform({ seed: 1 });
  const stop = new AbortController();
  let checked = 0;
  let joined = 0;
  const join = async (): Promise<number> => {
    joined += 1;
    throw new Error("no response");
  };
  const options = { clock, logger: noLogger, cluster: "LAN", addresses: ["a"], intervalMs, join };
  const isLost = (): boolean => {
    checked += 1;
    return checked > checkCount / 2;
  };
  const ended = rejoinWhenLost({ ...options, maxRetries: 0 }, isLost, stop.signal);
  await clock.run(300_000);
  stop.abort();
  await ended;
  expect([checked, joined]).toEqual([checkCount, checkCount / 2]);
});

test("only a few agents of a pool rejoin at a time, and more at each interval", () => {
  const { random } = simPlatform({ seed: 1 });
  const pool = (members: number): { readonly countSelected: (isLost?: boolean) => number } => {
    const agents = Array.from({ length: members }, () => createRejoinSampler(random));
    return {
      countSelected: (isLost = true) =>
        agents.filter((isSelected) => isSelected(isLost, members)).length,
    };
  };
  expect([1, 2, 3].map((members) => pool(members).countSelected())).toEqual([1, 2, 3]);
  const large = pool(5000);
  const counts = Array.from({ length: 50 }, () => large.countSelected());
  expect(counts[0]).toBeLessThan(12);
  expect(Math.max(...counts)).toBeLessThan(90);
  expect(counts.slice(4).every((count) => count > 20)).toBe(true);
  expect(large.countSelected(false)).toBe(0);
  expect(large.countSelected()).toBeLessThan(12);
});

const SERVER_TAGS = { role: "consul", port: "8300", vsn: "2", build: "1.16.4:" };
type Member = PoolView["members"][number];
const server = (status: Member["status"], dc = "dc1"): Member => {
  return { status, tags: { ...SERVER_TAGS, dc } };
};
const CLIENT: Member = { status: "alive", tags: { role: "node", dc: "dc1" } };

test.each<[string, PoolName, "client" | "server", readonly Member[], boolean]>([
  ["a client with a server", "lan", "client", [server("failed"), server("alive")], false],
  ["a client whose servers failed", "lan", "client", [server("failed"), CLIENT], true],
  ["a client whose servers left", "lan", "client", [server("left")], true],
  ["a client that knows only clients", "lan", "client", [CLIENT], true],
  ["a server in the LAN pool", "lan", "server", [server("failed")], false],
  ["other datacenters that failed", "wan", "server", [server("failed", "dc2")], true],
  ["other datacenters that left", "wan", "server", [server("left", "dc2")], false],
  ["no other datacenter", "wan", "server", [server("failed")], false],
  [
    "one of two other datacenters that failed",
    "wan",
    "server",
    [server("failed", "dc2"), server("alive", "dc3")],
    false,
  ],
])("detects lost servers: %s", (_, pool, role, others, isLost) => {
  const isServer = role === "server";
  const members = [isServer ? server("alive") : CLIENT, ...others];
  const view = { pool, members, datacenter: "dc1", isServer };
  expect(hasLostServers({ ...view, wasLost: false })).toBe(isLost);
});

test("a lost datacenter stays lost after its members are removed, until it returns", () => {
  const view = { pool: "wan", datacenter: "dc1", isServer: true } as const;
  const own = server("alive");
  expect(hasLostServers({ ...view, members: [own], wasLost: true })).toBe(true);
  const members = [own, server("alive", "dc2")];
  expect(hasLostServers({ ...view, members, wasLost: true })).toBe(false);
});

test("a server that has joined only itself keeps joining, until it knows another server", () => {
  const view = { pool: "lan", datacenter: "dc1", isServer: true, wasLost: true } as const;
  const own = server("alive");
  expect(hasLostServers({ ...view, members: [own, CLIENT] })).toBe(true);
  expect(hasLostServers({ ...view, members: [own, server("failed")] })).toBe(false);
  expect(hasLostServers({ ...view, members: [own], wasLost: false })).toBe(false);
});
