/**
 * Lamport clocks ("Time, Clocks, and the Ordering of Events in a Distributed System", 1978): a
 * message has a higher time than any message that its sender has seen.
 *
 * A pool has three clocks: for members, user events and queries.
 *
 * Clocks only go forward. To keep one forged time from moving all clocks to where numbers are no
 * longer exact, messages are limited:
 *
 *     0 ── normal use ── 2^51 ── at most 2^10 per message ── 2^52 ── 2^53, no longer exact
 *
 * The second limit is relative to this clock. So all members accept the times that any member uses
 * after the latest accepted one.
 */
import { RollcallError } from "../../errors/index.ts";

/** A Lamport time that no pool reaches in normal use. */
const NORMAL_TIME_MAX = 2 ** 51;
/**
 * The largest step by which one message can advance a clock beyond `NORMAL_TIME_MAX`. A flood of
 * millions of messages per second then needs weeks to double the time.
 */
const STEP_MAX = 2 ** 10;
/** The highest Lamport time. A clock that reaches it stops. */
const TIME_MAX = Number.MAX_SAFE_INTEGER - 1;
/** Maximum time in a snapshot file. */
const STORED_TIME_MAX = 2 ** 52 - 1;

/**
 * Checks a Lamport time from the snapshot file.
 *
 * @throws {RollcallError} `wire/malformed` for an implausible time in a snapshot
 */
export function checkStoredTime(time: number): void {
  if (time > STORED_TIME_MAX) throw implausible(time);
}

export class LamportClock {
  /** Starts at 1, because 0 is the status time of a member without intents. */
  #time = 1;

  get time(): number {
    return this.#time;
  }

  /** Returns the current time and increments the clock. */
  tick(): number {
    const time = this.#time;
    this.#time = Math.min(time + 1, TIME_MAX);
    return time;
  }

  /**
   * Moves the clock past `time`.
   *
   * @throws {RollcallError} `wire/malformed` for an implausible time
   */
  witness(time: number): void {
    if (!this.isPlausible(time)) throw implausible(time);
    if (time >= this.#time) this.#time = Math.min(time + 1, TIME_MAX);
  }

  /** Whether a message can have this time. */
  isPlausible(time: number): boolean {
    return time <= this.#maxPlausibleTime;
  }

  /**
   * Advances the clock toward a time from another clock or from a snapshot. Unlike `witness`, it
   * moves at most as far as one message could move it.
   */
  catchUp(time: number): void {
    this.witness(Math.min(time, this.#maxPlausibleTime));
  }

  get #maxPlausibleTime(): number {
    return Math.min(Math.max(NORMAL_TIME_MAX, this.#time) + STEP_MAX, TIME_MAX);
  }
}

function implausible(time: number): RollcallError {
  return new RollcallError("wire/malformed", `implausible Lamport time: ${time}`);
}

/** The three Lamport clocks of a node. */
export interface LamportClocks {
  readonly members: LamportClock;
  readonly events: LamportClock;
  readonly queries: LamportClock;
}

export function createClocks(): LamportClocks {
  return {
    members: new LamportClock(),
    events: new LamportClock(),
    queries: new LamportClock(),
  };
}
