import { expect, test } from "vitest";
import { testMemoryWith } from "../../limits/testkit.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { IncompleteReplies, type IncompleteReply } from "./incomplete-replies.ts";

const MIB = 1024 * 1024;

function setup() {
  const { clock, scheduler } = simPlatform({ seed: 1 });
  const memory = testMemoryWith("replies", 512 * MIB - 16);
  const replies = new IncompleteReplies({ clock, scheduler, memory });
  /** As results that wait for their encoding. */
  const pause = (): Disposable => {
    const account = memory.open("replies", "client");
    account.grow(65 * MIB);
    return account;
  };
  const released: Record<string, number> = {};
  const failed: string[] = [];
  const reply = (name: string): IncompleteReply => ({
    sizeBytes: 0,
    unreleasedBytes: 0,
    fail: ({ limit }) => void failed.push(`${name}: ${limit}`),
    release: (bytes) => (released[name] = (released[name] ?? 0) + bytes),
  });
  return { clock, scheduler, replies, released, reply, pause, failed };
}

test("beyond an eighth of the pool, only the oldest reply is received further", async () => {
  const { clock, replies, released, reply } = setup();
  const [first, second, third] = [reply("first"), reply("second"), reply("third")];
  replies.add(first, 40 * MIB);
  replies.add(second, 10 * MIB);
  replies.add(third, 14 * MIB);
  replies.add(second, MIB);
  replies.add(first, 9 * MIB);
  expect(released).toEqual({ first: 49 * MIB, second: 10 * MIB });

  replies.remove(first);
  await clock.run(1);
  expect(released).toEqual({ first: 49 * MIB, second: 11 * MIB, third: 14 * MIB });
});

test("an aborted reply is not received further", async () => {
  const { clock, replies, released, reply } = setup();
  const [first, second] = [reply("first"), reply("second")];
  replies.add(first, 64 * MIB);
  replies.add(second, MIB);
  replies.remove(second);
  replies.remove(first);
  await clock.run(1);
  expect(released).toEqual({ first: 64 * MIB });
});

test("no reply is received further during a pause", async () => {
  const { clock, replies, released, reply, pause } = setup();
  const paused = pause();
  replies.add(reply("first"), MIB);
  await clock.run(1);
  expect(released).toEqual({});
  paused[Symbol.dispose]();
  await clock.run(20);
  expect(released).toEqual({ first: MIB });
});

test("a complete reply is not decoded during a pause, or after its call was aborted", async () => {
  const { clock, replies, reply, pause } = setup();
  const decoded: IncompleteReply[] = [];
  const [needed, aborted] = [reply("needed"), reply("aborted")];
  const paused = pause();
  for (const one of [aborted, needed]) {
    replies.add(one, MIB);
    replies.complete(one, () => decoded.push(one));
  }
  await clock.run(1);
  expect(decoded).toEqual([]);
  replies.remove(aborted);
  paused[Symbol.dispose]();
  await clock.run(20);
  expect(decoded).toHaveLength(1);
  expect(decoded[0]).toBe(needed);
});

test("decodes one slow reply in each iteration of the event loop", async () => {
  const { clock, scheduler, replies, reply } = setup();
  let count = 0;
  const decode = (): void => {
    count += 1;
    scheduler.spend(50);
  };
  for (const one of ["a", "b", "c"].map(reply)) {
    replies.add(one, MIB);
    replies.complete(one, decode);
  }
  await clock.settle();
  expect(count).toBe(1);
  await clock.run(1);
  expect(count).toBe(3);
});

test("in a full pool, the call of the largest reply fails, but not that of the oldest", () => {
  const { replies, reply, failed } = setup();
  const [first, second, third] = [reply("first"), reply("second"), reply("third")];
  const sizes = [
    [first, 900],
    [second, 400],
    [third, 100],
    [third, 100],
    [third, 400],
  ] as const;
  expect(sizes.map(([one, size]) => replies.add(one, size * MIB))).toEqual([
    true,
    true,
    true,
    true,
    false,
  ]);
  expect(failed).toEqual(["second: memory_replies", "third: memory_replies"]);
});

test("decodes the reply to a blocking query before other large replies", async () => {
  const { clock, scheduler, replies, reply } = setup();
  let order = "";
  for (const name of "abcw") {
    const one = reply(name);
    const decode = (): void => {
      order += name;
      scheduler.spend(50);
    };
    replies.add(one, MIB);
    replies.complete(one, decode, name === "w");
  }
  await clock.run(1);
  expect(order).toBe("awbc");
});
