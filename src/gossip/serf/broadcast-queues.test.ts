import { beforeEach, expect, test } from "vitest";
import { noMeter } from "../../platform/index.ts";
import { BroadcastQueues } from "./broadcast-queues.ts";
import { recordingLogger, utf8 } from "./testkit.ts";

let members = 1;
let log: string[] = [];
beforeEach(() => {
  members = 1;
  log = [];
});

function broadcasts(queueDepthMin = 0): BroadcastQueues {
  return new BroadcastQueues({
    retransmitMult: 4,
    packetBytesMax: 1400,
    queueDepthMax: 10,
    queueDepthMin,
    queueDepthWarning: 5,
    memberCount: () => members,
    logger: recordingLogger(log),
    metrics: noMeter,
  });
}

const texts = (messages: readonly Uint8Array[]): string[] =>
  messages.map((message) => Buffer.from(message).toString());

test("fills a packet with intents first, then queries, then events", () => {
  const queues = broadcasts();
  queues.add("event", utf8("event"));
  queues.add("query", utf8("query"));
  queues.add("intent", utf8("intent"));
  expect(texts(queues.take(3, 1000))).toEqual(["intent", "query", "event"]);
  expect(texts(queues.take(3, "intent".length + "query".length + 2 * 3))).toEqual([
    "intent",
    "query",
  ]);
});

test("sends each message up to the transmit limit for the number of members", () => {
  members = 20;
  const queues = broadcasts();
  let done = 0;
  queues.add("intent", utf8("intent"), () => (done += 1));
  const limit = 4 * Math.ceil(Math.log10(21));
  for (let sent = 0; sent < limit; sent += 1) {
    expect(done).toBe(0);
    expect(queues.take(0, 1000)).toHaveLength(1);
  }
  expect(done).toBe(1);
  expect(queues.take(0, 1000)).toEqual([]);
});

test("drops messages of a queue that is too long, and logs it once", () => {
  const queues = broadcasts();
  for (let index = 0; index < 15; index += 1) queues.add("event", utf8(`event ${index}`));
  expect(queues.depth("event")).toBe(10);
  queues.check();
  queues.check();
  expect(log).toEqual([
    "WARN serf: Event queue depth: 10",
    "WARN serf: Event queue exceeded limit (10), dropped 5",
    "WARN serf: Event queue depth: 10",
  ]);
});

test("with queueDepthMin the limit scales with the number of members", () => {
  const queues = broadcasts(4);
  members = 30;
  for (let index = 0; index < 100; index += 1) queues.add("query", utf8(`query ${index}`));
  expect(queues.depth("query")).toBe(60);
});

test("drops a message that exceeds the packet size", () => {
  const queues = broadcasts();
  let done = 0;
  queues.add("event", new Uint8Array(1401), () => (done += 1));
  expect([queues.depth("event"), done]).toEqual([0, 1]);
});

test("a queued message does not keep its packet in memory", () => {
  const queues = broadcasts();
  queues.add("event", Buffer.alloc(65_000).subarray(0, 100));
  expect(queues.take(3, 1000).map(({ buffer }) => buffer.byteLength)).toEqual([100]);
});
