/**
 * The recordings of an agent. Calls count at their reply, so a recording also sees the blocking
 * queries that have started before it.
 */
import { LimitError, LIMITS } from "../../limits/index.ts";
import { checkTopQuery, type Top } from "../../model/index.ts";
import { onThreads, pause, type Clock } from "../../platform/index.ts";
import type { AnsweredCall } from "./answered-call.ts";
import { LocalLookups } from "./local-lookups.ts";
import type { Recording, RecordingOptions } from "./recording.ts";
import type { UsageSink } from "./using-call.ts";

export class CallRecorder {
  /**
   * The record of usage, on a server that keeps one. Each place that calls `count` also reports to
   * it.
   */
  usage: UsageSink | undefined;
  /** Takes the place of `usage` on a client agent, for the requests that reach no server. */
  readonly localLookups = new LocalLookups();
  readonly #clock: Clock;
  #recordings: readonly Recording[] = [];
  /**
   * The number of requests for a recording that are in progress. It includes those that wait for
   * their code to load, or for the accessors of their tokens.
   */
  #requestCount = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether any recording is running. Ask this before you create the argument of `count`. */
  get isRecording(): boolean {
    return this.#recordings.length > 0;
  }

  count(call: AnsweredCall): void {
    for (const recording of this.#recordings) recording.count(call);
  }

  /**
   * Records for the duration of the query, and returns up to 1,024 unsorted rows. Rejects with the
   * signal's reason.
   *
   * @throws {RollcallError} at once: `request/bad`, the limit `top_recordings`
   */
  record(options: RecordingOptions, signal: AbortSignal): Promise<Top> {
    checkTopQuery(options.query);
    if (this.#requestCount >= LIMITS.top_recordings.value) {
      throw new LimitError(
        "top_recordings",
        "Other recordings are running. Retry when they finish",
      );
    }
    this.#requestCount += 1;
    return this.#run(options, signal).finally(() => (this.#requestCount -= 1));
  }

  async #run(options: RecordingOptions, signal: AbortSignal): Promise<Top> {
    const clock = this.#clock;
    const { Recording } = await onThreads(clock, import("./recording.ts"));
    const recording = new Recording(options);
    const startedAt = clock.now();
    this.#recordings = [...this.#recordings, recording];
    await pause(clock, options.query.WaitMs, signal);
    this.#recordings = this.#recordings.filter((other) => other !== recording);
    signal.throwIfAborted();
    // Report the measured duration instead of `WaitMs`, because the timer of an overloaded agent
    // fires late.
    return recording.finish(Math.max(1, Math.round(clock.now() - startedAt)));
  }
}
