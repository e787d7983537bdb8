import { expect, test } from "vitest";
import type { CheckServiceNode } from "../../model/index.ts";
import { rpcResponseReader } from "../wire/index.ts";
import {
  applyFeedEvent,
  FeedEncoder,
  feedEventCodec,
  instanceCodec,
  type FeedEvent,
} from "./feed-events.ts";
import { instanceOn } from "./testkit.ts";

const [A, B, C] = [
  instanceOn("a", { disk: "passing", http: "passing" }),
  instanceOn("b"),
  instanceOn("c"),
];

function decode(message: Uint8Array | undefined): FeedEvent {
  const reader = rpcResponseReader();
  reader.add(message ?? expect.fail("no message"));
  return feedEventCodec.read(reader.take()?.body ?? expect.fail("incomplete message"));
}

const addedNodesOf = ({ Added }: FeedEvent): string[] =>
  (Added ?? []).map(({ Instance }) => instanceCodec.decode(Instance ?? new Uint8Array()).Node.Node);

/** Returns an encoder at the index 10, and the list of a subscriber that has this state. */
function startFeed(instances: readonly CheckServiceNode[]) {
  const encoder = new FeedEncoder(() => {});
  const first = decode(encoder.resumptionOf({ instances, index: 10 }, 0, false));
  return { encoder, items: applyFeedEvent([], first) ?? [] };
}

const [DISK] = A.Checks ?? [];

test.each<[title: string, instances: CheckServiceNode[], sentNodes: string[]]>([
  ["nothing", [A, C], []],
  ["a record that was replaced by an equal one", [structuredClone(A), C], []],
  ["an instance in the middle", [A, B, C], ["b"]],
  ["a removed instance", [C], []],
  ["a node", [{ ...A, Node: { ...A.Node, Address: "10.0.0.9" } }, C], ["a"]],
  ["a removed check", [{ ...A, Checks: A.Checks?.slice(0, 1) ?? [] }, C], ["a"]],
  [
    "all checks",
    [{ ...A, Checks: instanceOn("a", { disk: "warning", http: "warning" }).Checks }, C],
    ["a"],
  ],
  ["an added check", [A, { ...C, Checks: A.Checks }], ["c"]],
  [
    "one of two checks",
    [
      {
        ...A,
        Checks: A.Checks?.map((one) => (one === DISK ? one : { ...one, Output: "slow" })) ?? [],
      },
      C,
    ],
    ["a"],
  ],
])("after a change of %s, an event has only the new versions", (_, instances, sentNodes) => {
  const { encoder, items } = startFeed([A, C]);
  const event = decode(encoder.changeTo({ instances, index: 11 }, 10));
  expect(event).toMatchObject({ Index: 11, IsResumption: false, HasFilterNote: false });
  expect(addedNodesOf(event)).toEqual(sentNodes);
  expect(applyFeedEvent(items, event)?.map(({ instance }) => instance)).toEqual(
    instances.map((one) => instanceCodec.decode(instanceCodec.encode(one))),
  );
});

test("only the subscribers with the previous state share the message of a change", () => {
  const { encoder } = startFeed([A]);
  expect(encoder.changeTo({ instances: [A], index: 10 }, 0)).toBeUndefined();
  const state = { instances: [A, B], index: 12 };
  expect(encoder.changeTo(state, 10)).toBe(encoder.changeTo(state, 10));
  expect(encoder.changeTo(state, 9)).toBeUndefined();
});

test.each<[part: string, instance: CheckServiceNode]>([
  ["node", { ...A, Node: { ...A.Node, ModifyIndex: 8 } }],
  ["service", { ...A, Service: { ...A.Service, ModifyIndex: 8 } }],
  [
    "check",
    { ...A, Checks: A.Checks?.map((one) => ({ ...one, ModifyIndex: one === DISK ? 8 : 1 })) ?? [] },
  ],
])("a resumption has the instances whose %s changed after the known index", (_, instance) => {
  const { encoder, items } = startFeed([instance, B]);
  const from = (index: number) =>
    decode(encoder.resumptionOf({ instances: [], index: 10 }, index, true));
  expect([0, 7, 8].map(from).map(addedNodesOf)).toEqual([["a", "b"], ["a"], []]);
  expect(from(7).HasFilterNote).toBe(true);
  expect(applyFeedEvent(items, from(7))).toEqual(items);
});

test("an instance that changes during a feed counts as changed at the index of the feed", () => {
  const { encoder } = startFeed([A]);
  const state = { instances: [structuredClone(A), B], index: 11 };
  expect(addedNodesOf(decode(encoder.resumptionOf(state, 10, false)))).toEqual(["b"]);
  expect(addedNodesOf(decode(encoder.resumptionOf(state, 11, false)))).toEqual([]);
});

test("refuses an event that needs a missing instance, or that leaves a gap", () => {
  const { encoder, items } = startFeed([A]);
  const event = decode(encoder.changeTo({ instances: [A, B], index: 11 }, 10));
  expect(applyFeedEvent([], event)).toBeUndefined();
  expect(applyFeedEvent([], { ...event, Count: 1 })).toBeUndefined();
  expect(applyFeedEvent(items, { ...event, Count: 3 })).toBeUndefined();
});

test("reserves memory whenever the encodings have doubled, and at the end", () => {
  const reserved: number[] = [];
  const instances = ["a", "b", "c", "d"].map((node) => instanceOn(node));
  const encoder = new FeedEncoder((sizeBytes) => reserved.push(sizeBytes));
  const { Added } = decode(encoder.resumptionOf({ instances, index: 1 }, 0, false));
  const instanceBytes = 512 + 2 * (Added?.[0]?.Instance?.length ?? 0);
  expect(reserved).toEqual([1, 3, 4].map((count) => count * instanceBytes));
});

test("a change neither reads the other instances, nor drops them from the reserved memory", () => {
  let readCount = 0;
  const counting = (instance: CheckServiceNode): CheckServiceNode => ({
    ...instance,
    get Service() {
      readCount += 1;
      return instance.Service;
    },
  });
  const [first, last] = [counting(A), counting(C)];
  let reservedBytes = 0;
  const encoder = new FeedEncoder((sizeBytes) => (reservedBytes = sizeBytes));
  encoder.resumptionOf({ instances: [first, B, last], index: 1 }, 0, false);
  const before = [readCount, reservedBytes];
  const event = decode(
    encoder.changeTo({ instances: [first, instanceOn("d"), last], index: 2 }, 1),
  );
  expect(event.Added?.map(({ Position }) => Position)).toEqual([1]);
  expect([readCount, reservedBytes]).toEqual(before);
});
