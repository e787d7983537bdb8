/**
 * The events of a feed: a server encodes them, and a subscriber applies them to its list of
 * instances.
 *
 * Each version of an instance has a stamp, which is a hash of its encoding. An index alone cannot
 * tell that a check was removed, or that a restore has replaced an instance by an older one. So an
 * event that continues from an index names the stamps of all unchanged instances, and a subscriber
 * that lacks one of them starts again.
 */
import { hash } from "node:crypto";
import { forEachInSteps, mapInSteps, runSteps, type Steps } from "../../collections/index.ts";
import { LIMITS, memoryUpTo, replyTooLarge } from "../../limits/index.ts";
import {
  bool,
  bytes,
  CheckServiceNode,
  int,
  list,
  msgpackCodec,
  struct,
  text,
  type Static,
} from "../../model/index.ts";
import { MsgpackWriter } from "../../encoding/msgpack/index.ts";
import { PUSH_HEADER, writeRpcResponseHeader } from "../wire/index.ts";

const FeedEvent = struct("FeedEvent", {
  Index: int(),
  /** The number of instances after the event. */
  Count: int(),
  /**
   * Whether this event resumes a feed. If so, `Stamps` names the instances that stay. Otherwise the
   * event follows the previous one, and `Stamps` names the instances that are removed.
   */
  IsResumption: bool(),
  Stamps: list(text()),
  /** The new and changed instances, sorted by their position in the new list. */
  Added: list(struct("FeedInstance", { Position: int(), Stamp: text(), Instance: bytes() })),
  /**
   * Whether answers to queries that select by content must say that ACLs may have filtered them.
   * Only a resumption sets this field.
   */
  HasFilterNote: bool(),
  /** Whether this event sets `AgeMs`, which holds until the next such event. Resumptions do. */
  HasAge: bool(),
  /** The age of the server's state if that is outdated (`CURRENT_AGE_MAX_MS`), and otherwise 0. */
  AgeMs: int(),
  /** The whole message, compressed, in place of the other fields (feeds/deflated-events.ts). */
  Deflated: bytes(),
});
export type FeedEvent = Static<typeof FeedEvent>;
export const feedEventCodec = msgpackCodec(FeedEvent);
export const instanceCodec = msgpackCodec(CheckServiceNode);

/** The longest time for which a feed collects changes, to send them as one event. */
export const FEED_PAUSE_MAX_MS = 250;

/**
 * The length of a stamp, the hash that identifies one version of an instance, in base64 characters:
 * 96 bits.
 */
const STAMP_CHARS = 16;
/** The memory of an encoded instance, without its bytes. */
const ENCODED_BYTES = 512;

const writer = new MsgpackWriter({ maxBytes: LIMITS.reply_size.value, tooLarge: replyTooLarge });

/** The instances of a service at an index. */
export interface ServiceState {
  readonly instances: readonly CheckServiceNode[];
  readonly index: number;
}

interface EncodedInstance {
  readonly instance: CheckServiceNode;
  readonly stamp: string;
  readonly encoding: Uint8Array;
  /** The index from which a subscriber is expected to have this version of the instance. */
  readonly changedAt: number;
}

/** The encoding counts twice, because the message of a change can repeat each instance. */
const sizeOf = ({ encoding }: EncodedInstance): number => ENCODED_BYTES + 2 * encoding.length;

/**
 * Encodes the states of one feed, whose indexes increase. It encodes each version of an instance
 * once, and each change once.
 */
export class FeedEncoder {
  readonly #reserve: (sizeBytes: number) => void;
  #encoded: readonly EncodedInstance[] = [];
  #sizeBytes = 0;
  #index = 0;
  /** The event that leads from the previous state to the current one. */
  #change: { readonly fromIndex: number; readonly message: Uint8Array } | undefined;

  /**
   * Creates the encoder of one feed.
   *
   * @param reserve gets the memory that the encoder needs in all, and throws if it is too much
   */
  constructor(reserve: (sizeBytes: number) => void) {
    this.#reserve = reserve;
  }

  /**
   * Returns the message that all subscribers with the previous state share; undefined if
   * `sentIndex` is that of an earlier one.
   */
  changeTo(state: ServiceState, sentIndex: number): Uint8Array | undefined {
    this.#update(state);
    return this.#change?.fromIndex === sentIndex ? this.#change.message : undefined;
  }

  /**
   * Returns the message for a subscriber that has the instances of `knownIndex` from any server.
   * With 0, it contains all instances.
   */
  resumptionOf(
    state: ServiceState,
    knownIndex: number,
    HasFilterNote: boolean,
    AgeMs = 0,
  ): Uint8Array {
    this.#update(state);
    const isKnown = ({ changedAt }: EncodedInstance) => knownIndex > 0 && changedAt <= knownIndex;
    const Stamps = this.#encoded.filter(isKnown).map(({ stamp }) => stamp);
    const event = { IsResumption: true, Stamps, HasFilterNote, HasAge: true, AgeMs };
    return this.#messageOf(event, isKnown);
  }

  /** Returns the message that changes only the age, for a subscriber that has this state. */
  ageOf({ instances, index }: ServiceState, AgeMs: number): Uint8Array {
    return encodeEvent({ Index: index, Count: instances.length, HasAge: true, AgeMs });
  }

  #update(state: ServiceState): void {
    if (state.index !== this.#index) runSteps(this.advanceTo(state));
  }

  /**
   * Encodes a new state, which the other methods would otherwise do without a pause. Until the last
   * step, they can still be called for the previous state.
   */
  *advanceTo({ instances, index }: ServiceState): Steps {
    const [previous, fromIndex] = [this.#encoded, this.#index];
    // An unchanged instance is usually the same object, so the ends of the list need no lookups.
    const commonMax = Math.min(previous.length, instances.length);
    let head = 0;
    let tail = 0;
    while (head < commonMax && previous[head]?.instance === instances[head]) head += 1;
    while (
      head + tail < commonMax &&
      previous.at(-1 - tail)?.instance === instances.at(-1 - tail)
    ) {
      tail += 1;
    }

    let sizeBytes = this.#sizeBytes;
    const byService = new Map<CheckServiceNode["Service"], EncodedInstance>();
    const byStamp = new Map<string, EncodedInstance>();
    const removed = new Set<string>();
    yield* forEachInSteps(previous.slice(head, previous.length - tail), (one) => {
      sizeBytes -= sizeOf(one);
      byService.set(one.instance.Service, one);
      byStamp.set(one.stamp, one);
      removed.add(one.stamp);
    });

    let reservedBytes = 0;
    const encoded = yield* mapInSteps(
      instances.slice(head, instances.length - tail),
      (instance) => {
        let one = byService.get(instance.Service);
        if (one === undefined || !hasSameRecords(one.instance, instance)) {
          const [encoding, stamp] = encodeInstance(instance);
          const changedAt = fromIndex === 0 ? lastIndexOf(instance) : byStamp.get(stamp)?.changedAt;
          one = { instance, stamp, encoding, changedAt: changedAt ?? index };
        } else if (one.instance !== instance) one = { ...one, instance };
        sizeBytes += sizeOf(one);
        // Each instance repeats the checks of its node, so the encodings can be much larger than
        // the records.
        if (sizeBytes > 2 * reservedBytes) this.#reserve((reservedBytes = sizeBytes));
        removed.delete(one.stamp);
        return one;
      },
    );

    this.#reserve(sizeBytes);
    this.#sizeBytes = sizeBytes;
    this.#encoded = previous.slice(0, head).concat(encoded, previous.slice(previous.length - tail));
    this.#index = index;
    this.#change = undefined;
    if (fromIndex === 0) return;
    const event = { Stamps: [...removed] };
    const message = this.#messageOf(event, (one) => byStamp.has(one.stamp), encoded, head);
    this.#change = { fromIndex, message };
  }

  /** @param part the instances from the position `start` on. The subscriber has all others. */
  #messageOf(
    event: Partial<FeedEvent>,
    isKnown: (one: EncodedInstance) => boolean,
    part = this.#encoded,
    start = 0,
  ): Uint8Array {
    const Added = part.flatMap((one, at) =>
      isKnown(one) ? [] : { Position: start + at, Stamp: one.stamp, Instance: one.encoding },
    );
    return encodeEvent({ ...event, Index: this.#index, Count: this.#encoded.length, Added });
  }
}

function encodeEvent(event: Partial<FeedEvent>): Uint8Array {
  writeRpcResponseHeader(writer.reset(), PUSH_HEADER);
  writer.omitsZeros = true;
  feedEventCodec.write(writer, { ...feedEventCodec.zero, ...event });
  return writer.finish();
}

function encodeInstance(instance: CheckServiceNode): readonly [bytes: Uint8Array, stamp: string] {
  writer.reset().omitsZeros = true;
  instanceCodec.write(writer, instance);
  const encoding = writer.finish();
  return [encoding, hash("sha256", encoding, "base64").slice(0, STAMP_CHARS)];
}

/** The state store replaces a record that changes, so identical records have equal content. */
const hasSameRecords = (a: CheckServiceNode, b: CheckServiceNode): boolean =>
  a.Node === b.Node &&
  a.Checks?.length === b.Checks?.length &&
  (a.Checks ?? []).every((check, at) => check === b.Checks?.[at]);

const lastIndexOf = ({ Node, Service, Checks }: CheckServiceNode): number =>
  (Checks ?? []).reduce(
    (last, { ModifyIndex }) => Math.max(last, ModifyIndex),
    Math.max(Node.ModifyIndex, Service.ModifyIndex),
  );

/** An instance as a subscriber keeps it. */
export interface FeedItem {
  readonly stamp: string;
  readonly instance: CheckServiceNode;
  readonly sizeBytes: number;
}

/**
 * Returns the list after an event; undefined if the event does not fit the list.
 *
 * @throws {RollcallError} `wire/malformed`
 */
export function applyFeedEvent(
  items: readonly FeedItem[],
  { Count, IsResumption, Stamps, Added }: FeedEvent,
): readonly FeedItem[] | undefined {
  const named = new Set(Stamps);
  const kept = items.filter(({ stamp }) => named.has(stamp) === IsResumption);
  if (kept.length + (Added?.length ?? 0) !== Count) return undefined;
  const result: FeedItem[] = [];
  const rest = kept.values();
  for (const { Position, Stamp: stamp, Instance } of Added ?? []) {
    while (result.length < Position) {
      const { done, value } = rest.next();
      if (done === true) return undefined;
      result.push(value);
    }
    const instance = instanceCodec.decode(Instance ?? new Uint8Array());
    result.push({ stamp, instance, sizeBytes: memoryUpTo(instance, Infinity) });
  }
  return [...result, ...rest];
}
