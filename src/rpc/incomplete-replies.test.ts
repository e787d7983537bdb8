import { expect, test } from "vitest";
import { simPlatform } from "../platform/sim/index.ts";
import { IncompleteReplies, type IncompleteReply } from "./incomplete-replies.ts";

const MIB = 1024 * 1024;

function setup() {
  const { clock } = simPlatform({ seed: 1 });
  const replies = new IncompleteReplies(clock);
  const released: Record<string, number> = {};
  const reply = (name: string): IncompleteReply => ({
    sizeBytes: 0,
    unreleasedBytes: 0,
    release: (bytes) => (released[name] = (released[name] ?? 0) + bytes),
  });
  return { clock, replies, released, reply };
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
