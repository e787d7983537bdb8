/**
 * Coalesces events: delays them, so that several become one (serf: coalesce.go). Emits only the
 * last event of each member, and of coalescable user events with the same name only those with the
 * latest Lamport time.
 *
 * Events are flushed after `quietMs` without a new one, and at the latest `periodMs` after the
 * first. All other events are emitted immediately.
 */
import { getOrCreate } from "../../collections/index.ts";
import type { Clock } from "../../platform/index.ts";
import type { MemberEvent, MemberEventKind, SerfEvent, SerfUserEvent } from "./events.ts";
import type { SerfMember } from "./member.ts";

/**
 * The times for which events are collected before they are delivered together. The Serf command
 * uses a period of 3 seconds, and a quiet time of 1 second.
 */
export interface CoalesceTiming {
  readonly periodMs: number;
  readonly quietMs: number;
}

/** Flushes early when this number of events is pending. */
const PENDING_MAX = 1024;

interface EventCoalescer {
  readonly size: number;
  /**
   * Takes an event, to emit it later together with others.
   *
   * @returns false if the event is not coalesced
   */
  add(event: SerfEvent): boolean;
  flush(): readonly SerfEvent[];
}

export interface Coalescer extends Disposable {
  emit(event: SerfEvent): void;
}

/** Creates a stage for member events, followed by one for user events, each with its own timers. */
export function createCoalescer(
  clock: Clock,
  timing: CoalesceTiming,
  emit: (event: SerfEvent) => void,
): Coalescer {
  const userStage = new CoalescingStage(clock, timing, new UserEventCoalescer(), emit);
  const memberStage = new CoalescingStage(clock, timing, new MemberEventCoalescer(), (event) =>
    userStage.emit(event),
  );
  return {
    emit: (event) => memberStage.emit(event),
    [Symbol.dispose]: () => {
      memberStage[Symbol.dispose]();
      userStage[Symbol.dispose]();
    },
  };
}

class CoalescingStage implements Coalescer {
  readonly #clock: Clock;
  readonly #timing: CoalesceTiming;
  readonly #coalescer: EventCoalescer;
  readonly #emit: (event: SerfEvent) => void;
  #period: Disposable | undefined;
  #quiet: Disposable | undefined;

  constructor(
    clock: Clock,
    timing: CoalesceTiming,
    coalescer: EventCoalescer,
    emit: (event: SerfEvent) => void,
  ) {
    this.#clock = clock;
    this.#timing = timing;
    this.#coalescer = coalescer;
    this.#emit = emit;
  }

  emit(event: SerfEvent): void {
    if (!this.#coalescer.add(event)) {
      this.#emit(event);
      return;
    }
    const flush = (): void => this.#flush();
    this.#period ??= this.#clock.after(this.#timing.periodMs, flush);
    this.#quiet?.[Symbol.dispose]();
    this.#quiet = this.#clock.after(this.#timing.quietMs, flush);
    if (this.#coalescer.size >= PENDING_MAX) flush();
  }

  [Symbol.dispose](): void {
    this.#period?.[Symbol.dispose]();
    this.#quiet?.[Symbol.dispose]();
    this.#period = undefined;
    this.#quiet = undefined;
  }

  #flush(): void {
    this[Symbol.dispose]();
    for (const event of this.#coalescer.flush()) this.#emit(event);
  }
}

class MemberEventCoalescer implements EventCoalescer {
  readonly #latest = new Map<
    string,
    { readonly kind: MemberEventKind; readonly member: SerfMember }
  >();
  /** The last event emitted for each member, until the member is reaped. */
  readonly #lastKinds = new Map<string, MemberEventKind>();

  get size(): number {
    return this.#latest.size;
  }

  add(event: SerfEvent): boolean {
    if (event.kind === "user" || event.kind === "query") return false;
    const { kind } = event;
    for (const member of event.members) this.#latest.set(member.name, { kind, member });
    return true;
  }

  flush(): readonly MemberEvent[] {
    const byKind = new Map<MemberEventKind, SerfMember[]>();
    for (const [name, { kind, member }] of this.#latest) {
      if (this.#lastKinds.get(name) === kind && kind !== "update") continue;
      if (kind === "reap") this.#lastKinds.delete(name);
      else this.#lastKinds.set(name, kind);
      getOrCreate(byKind, kind, () => []).push(member);
    }
    this.#latest.clear();
    return Array.from(byKind, ([kind, members]) => ({ kind, members }));
  }
}

class UserEventCoalescer implements EventCoalescer {
  /** The events with the latest Lamport time, for each event name. */
  readonly #latest = new Map<string, readonly SerfUserEvent[]>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  add(event: SerfEvent): boolean {
    if (event.kind !== "user" || !event.coalesce) return false;
    const known = this.#latest.get(event.name) ?? [];
    const knownTime = known[0]?.ltime ?? 0;
    if (event.ltime < knownTime) return true;
    const kept = event.ltime === knownTime ? [...known, event] : [event];
    this.#size += kept.length - known.length;
    this.#latest.set(event.name, kept);
    return true;
  }

  flush(): readonly SerfUserEvent[] {
    const events = [...this.#latest.values()].flat();
    this.#latest.clear();
    this.#size = 0;
    return events;
  }
}
