/** Serf's events, and their delivery to listeners in the order in which they occurred. */
import { messageOf } from "../../errors/index.ts";
import type { Logger } from "../../platform/index.ts";
import type { IncomingQuery } from "./incoming-query.ts";
import type { SerfMember } from "./member.ts";

export type MemberEventKind = "join" | "leave" | "failed" | "update" | "reap";

/** A change of one member, with its new state. */
export interface MemberChange {
  readonly kind: MemberEventKind;
  readonly member: SerfMember;
}
/** A change of one or more members. It has several members only if events are coalesced. */
export interface MemberEvent {
  readonly kind: MemberEventKind;
  readonly members: readonly SerfMember[];
}
export interface SerfUserEvent {
  readonly kind: "user";
  readonly ltime: number;
  readonly name: string;
  readonly payload: Uint8Array;
  /** Whether only the latest of several events with this name is needed. */
  readonly coalesce: boolean;
}
export interface QueryEvent {
  readonly kind: "query";
  readonly query: IncomingQuery;
}
export type SerfEvent = MemberEvent | SerfUserEvent | QueryEvent;

export type SerfListener = (event: SerfEvent) => void;

/**
 * Calls listeners synchronously. An event emitted by a listener is delivered after the current one,
 * to all.
 */
export class EventListeners {
  readonly #logger: Logger;
  readonly #listeners = new Set<{ readonly listener: SerfListener }>();
  readonly #waiting: SerfEvent[] = [];
  #isEmitting = false;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  subscribe(listener: SerfListener): Disposable {
    const entry = { listener };
    this.#listeners.add(entry);
    return { [Symbol.dispose]: () => this.#listeners.delete(entry) };
  }

  emit(event: SerfEvent): void {
    this.#waiting.push(event);
    if (this.#isEmitting) return;
    this.#isEmitting = true;
    for (let next = this.#waiting.shift(); next !== undefined; next = this.#waiting.shift()) {
      for (const { listener } of this.#listeners) this.#call(listener, next);
    }
    this.#isEmitting = false;
  }

  /**
   * Calls a listener and logs its exception, so that it affects neither gossip nor other listeners.
   */
  #call(listener: SerfListener, event: SerfEvent): void {
    try {
      listener(event);
    } catch (error) {
      this.#logger.error(`serf: a listener failed on ${event.kind}: ${messageOf(error)}`, {
        error,
      });
    }
  }
}
