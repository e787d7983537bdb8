import { expect, test } from "vitest";
import { simPlatform } from "../platform/sim/index.ts";
import { IncompleteReplies, type IncompleteReply } from "./incomplete-replies.ts";

const MIB = 1024 * 1024;

function setup() {
  const { clock, scheduler } = simPlatform({ seed: 1 });
  const replies = new IncompleteReplies(clock, scheduler);
  const released: Record<string, number> = {};
  const reply = (name: string): IncompleteReply => ({
    sizeBytes: 0,
    unreleasedBytes: 0,
    release: (bytes) => (released[name] = (released[name] ?? 0) + bytes),
  });
  return { clock, scheduler, replies, released, reply };
}

test("beyond 64 MiB, only the oldest reply is received further", async () => {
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
  const { clock, replies, released, reply } = setup();
  const paused = replies.pause();
  replies.add(reply("first"), MIB);
  await clock.run(1);
  expect(released).toEqual({});
  paused[Symbol.dispose]();
  await clock.run(1);
  expect(released).toEqual({ first: MIB });
});

test("a complete reply is not decoded during a pause, or after its call was aborted", async () => {
  const { clock, replies, reply } = setup();
  const decoded: IncompleteReply[] = [];
  const [needed, aborted] = [reply("needed"), reply("aborted")];
  const paused = replies.pause();
  for (const one of [aborted, needed]) {
    replies.add(one, MIB);
    replies.complete(one, () => decoded.push(one));
  }
  await clock.run(1);
  expect(decoded).toEqual([]);
  replies.remove(aborted);
  paused[Symbol.dispose]();
  await clock.run(1);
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

test("beyond 1 GiB, the calls of all replies but the oldest fail", () => {
  const { replies, reply } = setup();
  const [first, second] = [reply("first"), reply("second")];
  expect([replies.add(first, 500 * MIB), replies.add(second, 524 * MIB)]).toEqual([true, true]);
  expect([replies.add(first, 1), replies.add(second, 1)]).toEqual([true, false]);
});
