/**
 * User events: fired by one agent, propagated by gossip, and stored by each agent that matches
 * their filters (Consul: agent/user_event.go).
 */
import { messageOf, refused, RollcallError } from "../../errors/index.ts";
import type { SerfUserEvent } from "../../gossip/serf/index.ts";
import { withPrefix } from "../../limits/index.ts";
import { regexMatcher } from "../../model/filter/index.ts";
import {
  createUuid,
  REMOTE_EXEC_EVENT,
  type NodeService,
  type UserEvent,
  type UserEventRequest,
} from "../../model/index.ts";
import {
  pause,
  type Clock,
  type Logger,
  type Random,
  type Scheduler,
} from "../../platform/index.ts";
import {
  decodeConsulUserEvent,
  encodeConsulUserEvent,
  eventOfSerfName,
  USER_EVENT_VERSION,
} from "../../rpc/wire/index.ts";

const EVENTS_MAX = 256;
/**
 * The largest number of received events that wait for the check of their filters. Further ones are
 * dropped.
 */
const WAITING_MAX = 4096;
/** The time limit for the filters of one event, over all services and tags. */
const FILTER_MAX_MS = 500;
const NO_PAYLOAD = new Uint8Array(0);

export interface UserEventsOptions {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly logger: Logger;
  readonly nodeName: string;
  readonly services: () => Iterable<NodeService>;
  /**
   * Sends an event to the LAN pool of a datacenter.
   *
   * @throws {RollcallError} if it is too large for a packet; `dc/unknown`
   */
  readonly send: (name: string, payload: Uint8Array, target: EventTarget) => Promise<void>;
  /** Starts the job of a remote execution event. undefined: remote execution is disabled. */
  readonly startRemoteExec: ((event: UserEvent) => void) | undefined;
}
interface EventTarget {
  /** The datacenter in which the event is fired. "" means the agent's own. */
  readonly datacenter: string;
  /** The ACL token for another datacenter. */
  readonly token: string;
}

export class UserEvents {
  readonly #options: UserEventsOptions;
  readonly #listeners = new Set<() => void>();
  #waitingCount = 0;
  #events: readonly UserEvent[] = [];

  constructor(options: UserEventsOptions) {
    this.#options = options;
  }

  /** Returns the latest 256 events, oldest first; a new array after each event. */
  get events(): readonly UserEvent[] {
    return this.#events;
  }

  /**
   * Sends a user event to the members of a datacenter.
   *
   * @returns the event as it was sent, without its Lamport time
   * @throws {RollcallError} `request/refused` for invalid filters, or an event that is too large
   *   for a packet
   */
  async fire(request: UserEventRequest, target: EventTarget): Promise<UserEvent> {
    requireValidFilters(request);
    const ID = createUuid(this.#options.random.bytes(16));
    const event: UserEvent = { ...request, ID, Version: USER_EVENT_VERSION, LTime: 0 };
    const packed = encodeConsulUserEvent({ ...event, Payload: event.Payload ?? NO_PAYLOAD });
    try {
      await this.#options.send(event.Name, packed, target);
    } catch (error) {
      const isKept =
        error instanceof RollcallError && (error.code === "dc/unknown" || error.status === 403);
      if (isKept) throw error;
      const fault = messageOf(error);
      throw refused(`1 error occurred:\n\t* error broadcasting event to segment "": ${fault}\n\n`);
    }
    return event;
  }

  /**
   * Stores an event of the LAN pool, including this agent's own. Ignores events that are not Consul
   * user events.
   */
  receive({ name, payload, ltime }: SerfUserEvent): void {
    if (eventOfSerfName(name) === undefined) return;
    const { logger } = this.#options;
    try {
      const event = decodeConsulUserEvent(payload);
      if (event.Version > USER_EVENT_VERSION) {
        logger.warn("Event version may have unsupported features", {
          version: event.Version,
          event: event.Name,
        });
      }
      const Payload = event.Payload.length === 0 ? null : event.Payload;
      this.#enqueue({ ...event, Payload, LTime: ltime });
    } catch (error) {
      logger.error("Failed to decode event", { error: messageOf(error) });
    }
  }

  /**
   * Waits for a new user event. Resolves when `events` is no longer `seen`, after `waitMs`, or when
   * `signal` aborts.
   */
  async waitForChange(
    seen: readonly UserEvent[],
    waitMs: number,
    signal: AbortSignal,
  ): Promise<void> {
    if (seen !== this.#events) return;
    const changed = new AbortController();
    const listener = (): void => changed.abort();
    this.#listeners.add(listener);
    await pause(this.#options.clock, waitMs, AbortSignal.any([signal, changed.signal]));
    this.#listeners.delete(listener);
  }

  #enqueue(event: UserEvent): void {
    const drop = (error: string): void =>
      this.#options.logger.warn("Dropped an event", { event_name: event.Name, error });
    if (this.#waitingCount >= WAITING_MAX) {
      return drop("too many events are waiting to be filtered");
    }
    const run = (): void => {
      this.#waitingCount -= 1;
      try {
        this.#add(event);
      } catch (error) {
        drop(messageOf(error));
      }
    };
    this.#waitingCount += 1;
    // Filters can take a tenth of a second, and hundreds of events can arrive at once.
    this.#options.scheduler.add({ kind: "user events", run });
  }

  /**
   * Stores a received event if its filters match this node.
   *
   * @throws {RollcallError} `request/refused` for filters that are invalid or take too long
   */
  #add(event: UserEvent): void {
    if (!this.#matchesFilters(event)) return;
    if (event.Name === REMOTE_EXEC_EVENT) {
      this.#startRemoteExec(event);
      return;
    }
    this.#events = [...this.#events, event].slice(-EVENTS_MAX);
    this.#options.logger.debug("new event", { event_name: event.Name, event_id: event.ID });
    for (const listener of this.#listeners) listener();
  }

  /**
   * Passes an event of `consul exec` to remote execution, if that is enabled. Such events are not
   * stored.
   */
  #startRemoteExec(event: UserEvent): void {
    const { logger, startRemoteExec } = this.#options;
    if (startRemoteExec !== undefined) {
      startRemoteExec(event);
      return;
    }
    const { Name: event_name, ID: event_id } = event;
    logger.info("ignoring remote exec event, disabled.", { event_name, event_id });
  }

  #matchesFilters({ NodeFilter, ServiceFilter, TagFilter }: UserEvent): boolean {
    const { nodeName, services, clock } = this.#options;
    if (NodeFilter !== "" && !regexMatcher(NodeFilter)(nodeName)) return false;
    if (ServiceFilter === "") return true;
    const deadline = clock.now() + FILTER_MAX_MS;
    const matcherOf = (pattern: string): ((text: string) => boolean) => {
      const matches = regexMatcher(pattern);
      return (text) => {
        if (clock.now() > deadline) throw refused("Filter takes too long");
        return matches(text);
      };
    };
    const isService = matcherOf(ServiceFilter);
    const isTag = TagFilter === "" ? undefined : matcherOf(TagFilter);
    for (const { ID, Service, Tags } of services()) {
      if (!isService(Service) && !isService(ID)) continue;
      if (isTag === undefined || (Tags ?? []).some((tag) => isTag(tag))) return true;
    }
    return false;
  }
}

function requireValidFilters({ NodeFilter, ServiceFilter, TagFilter }: UserEventRequest): void {
  if (TagFilter !== "" && ServiceFilter === "") {
    throw refused("Cannot provide tag filter without service filter");
  }
  const filters = { node: NodeFilter, service: ServiceFilter, tag: TagFilter };
  for (const [name, filter] of Object.entries(filters)) {
    try {
      regexMatcher(filter);
    } catch (error) {
      throw error instanceof RollcallError ? withPrefix(`Invalid ${name} filter: `, error) : error;
    }
  }
}
