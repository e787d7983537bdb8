import { expect, test } from "vitest";
import { COMMAND_BYTES_MAX } from "../model/index.ts";
import { noLogger, noMeter, type Meter } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { LimitLog } from "./limit-log.ts";
import { MemoryBudget, type Account, type Pool } from "./memory-budget.ts";
import { testMemory } from "./testkit.ts";

/** The pool "requests" has 300 bytes. */
function setup(meter: Meter = noMeter) {
  const { clock } = simPlatform({ seed: 1 });
  const memory = new MemoryBudget(1000, new LimitLog({ clock, logger: noLogger, meter }));
  const evicted: string[] = [];
  /** The first letter of the name is the client. */
  const open = (name: string, sizeBytes = 0): Account => {
    const account = memory.open("requests", name.charAt(0), () => evicted.push(name));
    expect(account.grow(sizeBytes)).toBe(true);
    return account;
  };
  return { memory, evicted, open, usedBytes: () => memory.usedBytes("requests") };
}

test("in a full pool, the client with the most bytes loses its largest account", () => {
  const { evicted, open, usedBytes } = setup();
  open("a1", 120);
  open("b1", 60);
  open("b2", 70);
  const last = open("c1", 50);
  expect(evicted).toEqual([]);
  expect(last.grow(1)).toBe(true);
  expect([evicted, usedBytes()]).toEqual([["b2"], 231]);
});

test("evicts the oldest of equal accounts, and no more than necessary", () => {
  const { evicted, open } = setup();
  for (let count = 1; count <= 10; count += 1) open(`a${count}`, 30);
  open("b1", 50);
  expect(evicted).toEqual(["a1", "a2"]);
});

test("the largest account cannot grow at the expense of others, and keeps its bytes", () => {
  const { evicted, open } = setup();
  const large = open("a1", 200);
  open("b1", 100);
  expect([large.grow(1), large.resize(201), large.sizeBytes]).toEqual([false, false, 200]);
  expect([large.resize(50), large.grow(150), evicted]).toEqual([true, true, []]);
});

test("an evicted or disposed account counts nothing", () => {
  const { open, usedBytes } = setup();
  const large = open("a1", 250);
  const small = open("b1", 100);
  large.shrink(250);
  expect([large.grow(1), large.hold({}, 1), usedBytes()]).toEqual([false, false, 100]);
  small.hold({}, 10);
  small[Symbol.dispose]();
  small[Symbol.dispose]();
  expect(usedBytes()).toBe(0);
});

test("accounts that cannot be evicted leave room for other clients and for new connections", () => {
  const { memory, evicted, open } = setup();
  const grow = (client: string, bytes: number) => memory.open("requests", client).grow(bytes);
  expect([grow("a", 180), grow("a", 1)]).toEqual([true, false]);
  expect([grow("b", 30), grow("c", 15), grow("d", 1)]).toEqual([true, true, false]);
  expect(memory.pinnedBytes("requests")).toBe(225);
  open("e1", 70);
  open("f1", 10);
  expect(evicted).toEqual(["e1"]);
});

test("a value that many accounts hold counts once, in the pool and for its client", () => {
  const { evicted, open, usedBytes } = setup();
  const value = {};
  const holders = ["a1", "a2", "a3", "b1"].map((name) => open(name));
  for (const holder of holders) expect(holder.hold(value, 100)).toBe(true);
  open("c1", 110);
  open("d1", 100);
  expect([evicted, usedBytes()]).toEqual([["c1"], 200]);
  for (const holder of holders.slice(1)) holder.release(value);
  expect(usedBytes()).toBe(200);
  holders[0]?.release(value);
  expect(usedBytes()).toBe(100);
});

test("two values of any size fit beside small accounts, but not three", () => {
  const { evicted, open } = setup();
  open("a1", 90);
  expect([open("b1").hold({}, 1e9), open("c1").hold({}, 1e9), evicted]).toEqual([true, true, []]);
  expect([open("d1").hold({}, 1e9), evicted]).toEqual([true, ["b1"]]);
});

test("on a machine with 512 MB, the pools admit the largest command and the largest Raft message", () => {
  const memory = testMemory((0.75 * 512_000_000) / 4);
  // The command as it was received, and decoded.
  expect(memory.open("requests", "a").grow(2 * COMMAND_BYTES_MAX)).toBe(true);
  expect(memory.open("raft", "b", () => {}).grow(2 * 65 * 2 ** 20)).toBe(true);
});

test.each<Pool>(["requests", "replies", "mesh", "local", "raft"])(
  "counts the evictions and refusals of the pool %s",
  (pool) => {
    const counted: unknown[] = [];
    const { memory } = setup({ ...noMeter, count: (...args) => void counted.push(args) });
    const statuses: number[] = [];
    memory.open(pool, "a", ({ status }) => statuses.push(status)).grow(memory.poolBytes(pool));
    const other = memory.open(pool, "b");
    expect([other.grow(1), other.grow(memory.poolBytes(pool))]).toEqual([true, false]);
    statuses.push(other.exceeded().status);
    const count = ["limits.exceeded", 1, [["limit", `memory_${pool}`]]];
    expect(counted).toEqual([count, count]);
    expect(statuses).toEqual(pool === "local" ? [507, 507] : [503, 503]);
  },
);

test("counts the large items of a long list, wherever they are", () => {
  const large = new Uint8Array(10_000);
  for (const position of [0, 1]) {
    const account = testMemory(2 ** 32).open("replies", "a");
    account.hold(Array.from({ length: 10_000 }, (_, at) => (at % 2 === position ? large : "")));
    expect(account.sizeBytes).toBeGreaterThan(30e6);
  }
});
