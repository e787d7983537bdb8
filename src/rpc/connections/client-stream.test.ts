/**
 * However a call ends, its stream keeps nothing of it, and lets the server send as many bytes as it
 * has received.
 */
import { getEventListeners } from "node:events";
import { expect, test } from "vitest";
import { testMemoryWith } from "../../limits/testkit.ts";
import { MsgpackWriter } from "../../msgpack/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { ClientStream } from "./client-stream.ts";
import { IncompleteReplies } from "./incomplete-replies.ts";
import { SMALL_REPLY_BYTES } from "./reply-queue.ts";
import { writeRpcResponseHeader } from "../wire/index.ts";

const POOL_BYTES = 16 * 1024 * 1024;

function replyOf({ Seq = 1n, error = "", body = "ok" } = {}): Uint8Array {
  const writer = new MsgpackWriter();
  writeRpcResponseHeader(writer, { Seq, Error: error, ServiceMethod: "Status.Leader" });
  writer.text(body);
  return writer.finish();
}

function startCall(read = (): string => "the reply") {
  const { clock, scheduler } = simPlatform({ seed: 1 });
  const incomplete = new IncompleteReplies({
    clock,
    scheduler,
    memory: testMemoryWith("replies", POOL_BYTES),
  });
  const wire = { releasedBytes: 0, events: [] as string[] };
  const open = () => ({
    write: () => true,
    release: (bytes: number) => void (wire.releasedBytes += bytes),
    end: () => void wire.events.push("end"),
    destroy: () => void wire.events.push("destroy"),
  });
  const stream = new ClientStream({ open }, incomplete, () => wire.events.push("onClose"));
  const caller = new AbortController();
  const outcome = stream
    .call(1n, Uint8Array.of(0), caller.signal, read)
    .catch(({ message }: Error) => message);
  return { clock, incomplete, stream, wire, caller, outcome };
}

const DESTROYED = ["destroy", "onClose"];

test.each<
  [
    title: string,
    end: (call: ReturnType<typeof startCall>) => void,
    outcome: string,
    events: string[],
  ]
>([
  ["a reply", ({ stream }) => stream.data(replyOf()), "the reply", []],
  [
    "an error of the server",
    ({ stream }) => stream.data(replyOf({ error: "refused" })),
    "refused",
    ["end", "onClose"],
  ],
  [
    "the reply to another call",
    ({ stream }) => stream.data(replyOf({ Seq: 2n })),
    "unexpected reply",
    DESTROYED,
  ],
  [
    "two replies",
    ({ stream }) => stream.data(Buffer.concat([replyOf(), replyOf()])),
    "the reply",
    DESTROYED,
  ],
  ["the end of the stream", ({ stream }) => stream.ended(), "EOF", DESTROYED],
  ["a closed stream", ({ stream }) => stream.closed(undefined), "stream closed", DESTROYED],
  ["a failed stream", ({ stream }) => stream.closed(new Error("reset")), "reset", DESTROYED],
  [
    "an interruption",
    ({ stream }) => stream.interrupt(new Error("has left")),
    "has left",
    DESTROYED,
  ],
  ["an abort", ({ caller }) => caller.abort(new Error("canceled")), "canceled", DESTROYED],
])("a call that ends with %s leaves no listener", async (_, end, outcome, events) => {
  const call = startCall();
  end(call);
  expect(await call.outcome).toContain(outcome);
  expect(getEventListeners(call.caller.signal, "abort")).toEqual([]);
  call.stream.interrupt(new Error("too late"));
  expect(call.wire.events).toEqual(events);
  expect(call.stream.isUsable).toBe(events.length === 0);
});

test("a reply that cannot be decoded closes the stream", async () => {
  const { stream, outcome, wire } = startCall(() => expect.fail("unreadable"));
  stream.data(replyOf());
  expect(await outcome).toContain("unreadable");
  expect(wire.events).toEqual(DESTROYED);
});

test("a stream without a call ends when the server ends it, and closes when it fails", () => {
  const [ended, failed] = [startCall(), startCall()];
  for (const { stream } of [ended, failed]) stream.data(replyOf());
  ended.stream.ended();
  failed.stream.closed(new Error("reset"));
  expect([ended.wire.events, failed.wire.events]).toEqual([["end", "onClose"], DESTROYED]);
});

test.each([
  { sizeBytes: 10, isBusy: false },
  { sizeBytes: 10, isBusy: true },
  { sizeBytes: 2 * SMALL_REPLY_BYTES, isBusy: false },
  { sizeBytes: 2 * SMALL_REPLY_BYTES, isBusy: true },
])(
  "releases each byte of a reply of $sizeBytes bytes once, also behind a large reply: $isBusy",
  async ({ sizeBytes, isBusy }) => {
    const { clock, incomplete, stream, wire, outcome } = startCall();
    const earlier = { sizeBytes: 0, unreleasedBytes: 0, release: () => {}, fail: () => {} };
    if (isBusy) incomplete.add(earlier, POOL_BYTES / 2);
    const reply = replyOf({ body: "x".repeat(sizeBytes) });
    stream.data(reply.subarray(0, 5));
    expect(wire.releasedBytes).toBe(isBusy ? 0 : 5);
    // A reply that has begun to arrive is not interrupted.
    stream.interrupt(new Error("has left"));
    stream.data(reply.subarray(5));
    expect(await clock.until(outcome)).toBe("the reply");
    expect(wire.releasedBytes).toBe(reply.length);
  },
);
