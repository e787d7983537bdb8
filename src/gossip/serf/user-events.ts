/** User events, delivered once to each member (serf: serf.go). */
import { refused } from "../../errors/index.ts";
import type { Logger, Meter } from "../../platform/index.ts";
import { encodeSerfMessage, type SerfPushPull, type UserEvent } from "./wire/index.ts";
import type { BroadcastQueues } from "./broadcast-queues.ts";
import type { LamportClock } from "./lamport-clock.ts";
import { MESSAGES_PER_TIME_MAX, RecentMessages, RING_SLOTS } from "./recent-messages.ts";
import type { SerfUserEvent } from "./events.ts";

/**
 * The size limit for the name and payload of an event, and for its encoded message. Consul always
 * uses this value.
 */
export const USER_EVENT_BYTES_MAX = 512;
/**
 * The memory limit of the recent events that are kept to detect duplicates: a few hundred large
 * events, or the whole ring buffer if they are small.
 */
const RECENT_BYTES_MAX = 4 * 1024 * 1024;
/** Memory cost of an event in addition to its name and payload. */
const EVENT_BYTES = 200;
/**
 * The largest value for the configured size of an event, because an event must fit into a packet.
 * Larger events from other members are ignored.
 */
const SANE_BYTES_MAX = 9 * 1024;

interface UserEventsOptions {
  readonly lamportClock: LamportClock;
  readonly sizeLimit: number;
  readonly broadcasts: BroadcastQueues;
  readonly logger: Logger;
  readonly metrics: Meter;
  readonly onEvent: (event: SerfUserEvent) => void;
}

type EventContent = Pick<UserEvent, "Name" | "Payload">;
type PushPullEvents = SerfPushPull["Events"];

export class UserEvents {
  readonly #options: UserEventsOptions;
  readonly #recent: RecentMessages<EventContent>;

  constructor(options: UserEventsOptions) {
    this.#options = options;
    this.#recent = new RecentMessages({
      clock: options.lamportClock,
      isSame,
      weightOf: ({ Name, Payload }) => EVENT_BYTES + Name.length + Payload.length,
      weightMax: RECENT_BYTES_MAX,
    });
  }

  ignoreBefore(time: number): void {
    this.#recent.ignoreBefore(time);
  }

  /**
   * Broadcasts a user event.
   *
   * @throws {RollcallError} `request/refused`, with Serf's text, for an event that is too large
   */
  fire(name: string, payload: Uint8Array, { coalesce }: { readonly coalesce: boolean }): void {
    const { lamportClock, broadcasts } = this.#options;
    this.#requireSize(Buffer.byteLength(name) + payload.length, "before");
    const body: UserEvent = {
      LTime: lamportClock.time,
      Name: name,
      Payload: payload.slice(),
      CC: coalesce,
    };
    const bytes = encodeSerfMessage({ kind: "userEvent", body });
    this.#requireSize(bytes.length, "after");
    lamportClock.tick();
    this.receive(body);
    broadcasts.add("event", bytes);
  }

  /**
   * Handles a user event from the pool, and delivers it if it is new.
   *
   * @returns whether the event is new, and to be rebroadcast
   * @throws {RollcallError} `wire/malformed`
   */
  receive({ LTime, Name, Payload, CC }: UserEvent): boolean {
    const { logger, metrics, onEvent } = this.#options;
    if (Name.length + Payload.length > SANE_BYTES_MAX) return false;
    const result = this.#recent.add(LTime, { Name, Payload });
    if (result === "full") logger.warn(`serf: too many events at time ${LTime}, dropped ${Name}`);
    if (result !== "new") return false;
    metrics.count("serf.events");
    onEvent({ kind: "user", ltime: LTime, name: Name, payload: Payload, coalesce: CC });
    return true;
  }

  /**
   * Returns the events for a push/pull. Empty slots are omitted: Serf sends them, but ignores
   * positions.
   */
  forPushPull(): PushPullEvents {
    return this.#recent.slots
      .filter((slot) => slot !== null)
      .map(({ LTime, messages }) => ({ LTime, Events: messages }));
  }

  /** Delivers the events of a push/pull that this node has missed. */
  merge(slots: PushPullEvents): void {
    // A peer can send more slots and events than the buffer of recent events keeps.
    for (const slot of slots.slice(0, RING_SLOTS)) {
      for (const { Name, Payload } of slot?.Events?.slice(0, MESSAGES_PER_TIME_MAX) ?? []) {
        this.receive({ LTime: slot?.LTime ?? 0, Name, Payload, CC: false });
      }
    }
  }

  #requireSize(sizeBytes: number, when: "before" | "after"): void {
    const what = when === "before" ? "user event" : "encoded user event";
    const { sizeLimit } = this.#options;
    if (sizeBytes > sizeLimit) {
      throw refused(`${what} exceeds configured limit of ${sizeLimit} bytes ${when} encoding`);
    }
    if (sizeBytes > SANE_BYTES_MAX) {
      throw refused(`${what} exceeds sane limit of ${SANE_BYTES_MAX} bytes ${when} encoding`);
    }
  }
}

/**
 * Whether two events have the same name and payload. The coalesce flag is not part of an event's
 * identity.
 */
function isSame(one: EventContent, other: EventContent): boolean {
  return one.Name === other.Name && Buffer.compare(one.Payload, other.Payload) === 0;
}
