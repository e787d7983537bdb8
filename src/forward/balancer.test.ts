import { PassThrough, type Duplex } from "node:stream";
import { expect, test } from "vitest";
import { deadlineSignal, pause } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { Balancer } from "./balancer.ts";

/** How an instance answers an attempt. A number is the delay until it accepts, in milliseconds. */
type Behavior = "refuses" | "silent" | number;

function setUp(
  behaviors: Record<string, Behavior>,
  timeoutMs = 10_000,
  { isCancelable = false } = {},
) {
  const { clock, random } = simPlatform({ seed: "balancer" });
  const attempts: string[] = [];
  const failures: string[] = [];
  const hosts = new Map<Duplex, string>();
  let pendingCount = 0;

  const balancer = new Balancer({
    clock,
    random,
    timeoutMs,
    onFailure: ({ address }, reason) => failures.push(`${address.host}: ${reason}`),
    async dial({ address: { host } }, signal) {
      attempts.push(host);
      const behavior = behaviors[host] ?? 0;
      if (behavior === "refuses") throw new Error("connection refused");
      pendingCount += 1;
      await pause(clock, behavior === "silent" ? Infinity : behavior, signal);
      pendingCount -= 1;
      // An attempt can succeed although it was just canceled.
      if (behavior === "silent" || isCancelable) signal.throwIfAborted();
      const stream = new PassThrough();
      hosts.set(stream, host);
      return stream;
    },
  });
  const list = (weights: Record<string, number>): void =>
    balancer.replace(
      Object.entries(weights).map(([host, weight]) => ({
        address: { host, port: 1 },
        weight,
        isBackup: host === "backup",
      })),
    );
  const start = async (waitMs = timeoutMs) => {
    const beganMs = clock.now();
    using deadline = deadlineSignal(clock, waitMs, { timeoutError: () => new Error("timeout") });
    const { stream, release } = await balancer.connect(deadline.signal);
    return { host: hosts.get(stream), delayMs: clock.now() - beganMs, release };
  };
  const open = (count: number) =>
    clock.until(Promise.all(Array.from({ length: count }, () => start())));
  /** Makes `host` the first choice, by opening a connection to each other instance. */
  const prefer = async (host: string): Promise<void> => {
    const given = { ...behaviors };
    for (const other of Object.keys(given).filter((name) => name !== host)) {
      behaviors[other] = 0;
      list({ [other]: 1 });
      await open(1);
    }
    Object.assign(behaviors, given);
    list(Object.fromEntries(Object.keys(given).map((name) => [name, 1])));
    attempts.length = 0;
  };
  const connect = (waitMs?: number) => clock.until(start(waitMs));
  const pending = () => pendingCount;
  return { clock, attempts, failures, hosts, list, start, open, connect, prefer, pending };
}

const countOf = (host: string, all: readonly { host: string | undefined }[]): number =>
  all.filter((connection) => connection.host === host).length;

test("splits a burst by weight, because pending attempts count", async () => {
  const { list, open } = setUp({ a: 50, b: 50, c: 50 });
  list({ a: 6, b: 3, c: 1 });
  const all = await open(100);
  expect(["a", "b", "c"].map((host) => countOf(host, all))).toEqual([60, 30, 10]);
});

test("splits short connections by weight", async () => {
  const { list, connect } = setUp({});
  list({ canary: 1, a: 6, b: 3 });
  const all = [];
  for (let i = 0; i < 1000; i += 1) {
    const connection = await connect();
    connection.release();
    connection.release();
    all.push(connection);
  }
  expect(Math.abs(countOf("canary", all) - 100)).toBeLessThan(30);
  expect(Math.abs(countOf("a", all) - 600)).toBeLessThan(50);
});

test("still counts the connections of an instance that has left the list and returned", async () => {
  const { list, open } = setUp({});
  list({ a: 1 });
  await open(5);
  list({ b: 1 });
  list({ a: 1, b: 1 });
  expect(countOf("b", await open(5))).toBe(5);
});

test("applies a changed weight", async () => {
  const { list, open } = setUp({});
  list({ a: 1, b: 1 });
  await open(2);
  list({ a: 9, b: 1 });
  expect(countOf("a", await open(8))).toBe(8);
});

test.each([
  { bad: "refuses", delayMs: 0, reason: "connection refused" },
  { bad: "silent", delayMs: 300, reason: "no response" },
] as const)("tries an instance that is $bad last for ten seconds", async (row) => {
  const { clock, attempts, failures, prefer, connect, pending } = setUp({ bad: row.bad, good: 0 });
  await prefer("bad");
  expect(await connect()).toMatchObject({ host: "good", delayMs: row.delayMs });
  expect([failures, pending()]).toEqual([[`bad: ${row.reason}`], 0]);

  await clock.run(9990);
  await connect();
  expect(attempts).toEqual(["bad", "good", "good"]);
  await clock.run(20);
  await connect();
  expect(attempts.slice(3)).toEqual(["bad", "good"]);
});

test("starts one more attempt every 300 ms", async () => {
  const { prefer, list, connect } = setUp({ a: "silent", b: "silent", good: 0 });
  await prefer("a");
  list({ a: 1, b: 2, good: 1 });
  expect(await connect()).toMatchObject({ host: "good", delayMs: 600 });
});

test("keeps a slow attempt that succeeds first, and blames neither instance", async () => {
  const { attempts, failures, hosts, prefer, connect } = setUp({ slow: 400, other: 200 });
  await prefer("slow");
  const first = await connect();
  expect(first).toMatchObject({ host: "slow", delayMs: 400 });
  expect(failures).toEqual([]);
  const isClosed = [...hosts.keys()].slice(1).map((stream) => stream.destroyed);
  expect(isClosed).toEqual([false, true]);

  first.release();
  await connect();
  expect(attempts).toEqual(["slow", "other", "slow", "other"]);
});

test("spreads connections over instances that are all slow, and blames none", async () => {
  const { failures, list, connect } = setUp({ a: 700, b: 700 }, 10_000, { isCancelable: true });
  list({ a: 1, b: 1 });
  const all = [];
  for (let i = 0; i < 10; i += 1) all.push(await connect());
  expect([countOf("a", all), failures]).toEqual([5, []]);
});

test("avoids a silent instance while its attempt is still pending", async () => {
  const { clock, attempts, prefer, list, start } = setUp({ bad: "silent", good: 200 });
  await prefer("bad");
  list({ bad: 100, good: 1 });
  const first = start();
  await clock.run(310);
  await clock.until(Promise.all([first, start()]));
  expect(attempts).toEqual(["bad", "good", "good"]);
});

test("uses an avoided instance if no other one accepts", async () => {
  const behaviors: Record<string, Behavior> = { a: "refuses", b: "refuses" };
  const { attempts, list, connect } = setUp(behaviors);
  list({ a: 1, b: 1 });
  await expect(connect()).rejects.toThrow("connection refused");
  expect(attempts.toSorted()).toEqual(["a", "b"]);
  behaviors["b"] = 0;
  expect(await connect()).toMatchObject({ host: "b", delayMs: 0 });
});

test("tries an instance that appears while all others are silent", async () => {
  const { clock, list, start } = setUp({ bad: "silent" });
  list({ bad: 1 });
  const connection = start();
  await clock.run(1000);
  list({ bad: 1, fresh: 1 });
  expect(await clock.until(connection)).toMatchObject({ host: "fresh", delayMs: 1200 });
});

test("reaches the second instance within a timeout below 300 ms", async () => {
  const { prefer, connect } = setUp({ bad: "silent", good: 0 }, 200);
  await prefer("bad");
  expect(await connect()).toMatchObject({ host: "good", delayMs: 100 });
});

test("ends all attempts at the deadline", async () => {
  const { failures, list, connect, pending } = setUp({ a: "silent", b: "silent" });
  list({ a: 1, b: 1 });
  await expect(connect()).rejects.toThrow("timeout");
  expect([failures.toSorted(), pending()]).toEqual([["a: no response", "b: no response"], 0]);
});

test("does not blame an instance for a caller that gives up early", async () => {
  const { failures, prefer, connect } = setUp({ a: 50, b: 50 });
  await prefer("a");
  for (let i = 0; i < 3; i += 1) await expect(connect(10)).rejects.toThrow("timeout");
  expect(failures).toEqual([]);
  expect(await connect()).toMatchObject({ host: "a" });
});

test.each([
  { primary: 450, host: "primary", delayMs: 450 },
  { primary: 2900, host: "primary", delayMs: 2900 },
  { primary: "refuses", host: "backup", delayMs: 0 },
  { primary: "silent", host: "backup", delayMs: 3000 },
] as const)("uses the $host beside a primary that answers with $primary", async (row) => {
  const { primary, ...expected } = row;
  const { list, connect } = setUp({ primary });
  list({ backup: 1, primary: 1 });
  for (let i = 0; i < 3; i += 1) expect(await connect()).toMatchObject(expected);
});

test("uses a primary again as soon as it accepts, although it has just refused", async () => {
  const behaviors: Record<string, Behavior> = { primary: "refuses" };
  const { list, connect } = setUp(behaviors);
  list({ backup: 1, primary: 1 });
  expect(await connect()).toMatchObject({ host: "backup" });
  behaviors["primary"] = 0;
  expect(await connect()).toMatchObject({ host: "primary" });
});

test("does not use a backup while one of several preferred instances is pending", async () => {
  const { attempts, list, connect } = setUp({ slow: 900, bad: "refuses" });
  list({ backup: 1, slow: 1, bad: 1 });
  for (let i = 0; i < 4; i += 1) expect(await connect()).toMatchObject({ host: "slow" });
  expect(attempts).not.toContain("backup");
});

test("waits for a slow instance until the deadline if it has no backup", async () => {
  const { list, connect } = setUp({ slow: 9000 }, 10_000, { isCancelable: true });
  list({ slow: 1 });
  expect(await connect()).toMatchObject({ host: "slow", delayMs: 9000 });
});
