/**
 * Encodes results of `Health.ServiceNodes` as events. The result cache returns the same list to all
 * callers that may read the same instances, so the identity of a list lets all its subscribers
 * share one comparison and one encoding.
 */
import { mapInSteps, type Steps } from "../../collections/index.ts";
import { encode, toFrames, type Encodable, type Frames } from "../../grpc/index.ts";
import { sameRecord, type CheckServiceNode } from "../../model/index.ts";
import type { ServiceState } from "../../rpc/index.ts";
import { instanceMessage } from "./instance-message.ts";
import { SUBSCRIBE, type Event } from "./subscribe-proto.ts";

type Instances = readonly CheckServiceNode[];

const REGISTER = 0;
const DEREGISTER = 1;

const encodeEvent = (event: Encodable<Event>): Uint8Array => encode(SUBSCRIBE.response, event);
const framesOf = (events: readonly Encodable<Event>[]): Frames => toFrames(events.map(encodeEvent));

const eventOf = (Index: number, Op: number, instance: CheckServiceNode): Encodable<Event> => ({
  Index,
  ServiceHealth: { Op, Instance: instanceMessage(instance) },
});

/** Makes the client discard the instances of an earlier subscription. */
export const newSnapshotToFollow = (): Frames => framesOf([{ NewSnapshotToFollow: true }]);

/**
 * The encoded snapshot events of each list of instances. The bytes are referenced weakly, because
 * the size of a cached result does not count them.
 */
const snapshots = new WeakMap<Instances, { index: number; frames: WeakRef<Frames> }>();

/** Returns one event for each instance, and the end of the snapshot. */
export function* snapshotOf({ instances, index }: ServiceState): Steps<Frames> {
  const known = snapshots.get(instances);
  const shared = known?.index === index ? known.frames.deref() : undefined;
  if (shared !== undefined) return shared;
  const messages = yield* mapInSteps(instances, (one) =>
    encodeEvent(eventOf(index, REGISTER, one)),
  );
  const frames = toFrames([...messages, encodeEvent({ Index: index, EndOfSnapshot: true })]);
  snapshots.set(instances, { index, frames: new WeakRef(frames) });
  return frames;
}

/**
 * The encoded differences between two lists of instances, by the earlier list and then by the later
 * one. An entry lives until the last subscriber has left the earlier list.
 */
const differences = new WeakMap<
  Instances,
  WeakMap<Instances, { index: number; frames: Frames | undefined }>
>();

/**
 * Returns the event that changes the instances of `from` to those of `to`; undefined if they are
 * equal.
 */
export function differenceOf(from: ServiceState, to: ServiceState): Frames | undefined {
  if (from.instances === to.instances) return undefined;
  let byLater = differences.get(from.instances);
  if (byLater === undefined) differences.set(from.instances, (byLater = new WeakMap()));
  let known = byLater.get(to.instances);
  if (known?.index !== to.index) {
    known = { index: to.index, frames: encodeDifference(from.instances, to) };
    byLater.set(to.instances, known);
  }
  return known.frames;
}

/**
 * Returns the key that identifies an instance in events. It keeps the case of names, as clients do
 * when they compare them.
 */
const keyOf = ({ Node, Service }: CheckServiceNode): string =>
  `${Node.Node.length} ${Node.Node}${Service.ID}`;

/** Removes the equal instances at the start and the end of two lists, usually nearly all. */
function trimEqual(a: Instances, b: Instances): readonly [Instances, Instances] {
  const length = Math.min(a.length, b.length);
  const isEqualAt = (at: number): boolean => sameRecord(a.at(at) as object, b.at(at) as object);
  let [head, tail] = [0, 0];
  while (head < length && isEqualAt(head)) head += 1;
  while (head + tail < length && isEqualAt(-1 - tail)) tail += 1;
  return [a.slice(head, a.length - tail), b.slice(head, b.length - tail)];
}

function encodeDifference(
  before: Instances,
  { instances: after, index }: ServiceState,
): Frames | undefined {
  const [from, instances] = trimEqual(before, after);
  const removed = new Map(from.map((instance) => [keyOf(instance), instance]));
  const changed = instances.filter((instance) => {
    const key = keyOf(instance);
    const previous = removed.get(key);
    removed.delete(key);
    return previous === undefined || !sameRecord(previous, instance);
  });
  const Events = [
    ...[...removed.values()].map((one) => eventOf(index, DEREGISTER, { ...one, Checks: null })),
    ...changed.map((one) => eventOf(index, REGISTER, one)),
  ];
  if (Events.length === 0) return undefined;
  return framesOf(Events.length === 1 ? Events : [{ Index: index, EventBatch: { Events } }]);
}
