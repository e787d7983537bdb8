/**
 * Finds the containers that have been told to stop. The engine reports such a container as running
 * until it exits, so its `kill` event is the only evidence.
 */
import { parseTime, wallMsOf } from "../../encoding/go/index.ts";
import { tryParseJson } from "../../encoding/json/index.ts";
import type { Clock } from "../../platform/index.ts";
import type { Inspection } from "./container-services.ts";

/** An event has the labels of its container, so it can be long. A longer one is skipped. */
const EVENT_MAX_LENGTH = 256 * 1024;
/** Docker's default for the time between the stop signal and SIGKILL. */
const DEFAULT_STOP_TIMEOUT_S = 10;
/**
 * A container that outlives its stop timeout by this time is not being stopped: someone has sent
 * the signal by hand, and the app has ignored it.
 */
const SURVIVAL_MS = 30_000;

/** The signals of Linux, from number 1. The agent's own system can have other numbers. */
const SIGNALS = `HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM STKFLT CHLD
  CONT STOP TSTP TTIN TTOU URG XCPU XFSZ VTALRM PROF WINCH IO PWR SYS`.split(/\s+/);
const SIGRTMIN = 34;
const SIGRTMAX = 64;

/** A line of the response to `GET /events`. */
interface EngineEvent {
  readonly Action?: unknown;
  readonly Actor?: { readonly ID?: unknown; readonly Attributes?: { readonly signal?: unknown } };
  readonly timeNano?: unknown;
}

interface SentSignal {
  /** The time on the engine's clock, in milliseconds since 1970. */
  readonly sentMs: number;
  /** The time on the agent's monotonic clock. */
  readonly receivedMs: number;
}

export class StopSignals {
  readonly #clock: Clock;
  /** The latest signal of each number, by the ID of its container. */
  readonly #sent = new Map<string, Map<number, SentSignal>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns a function that takes the chunks of one event stream. It skips malformed lines. */
  createReader(): (bytes: Uint8Array) => void {
    const decoder = new TextDecoder();
    /** The start of the current line; undefined while a long line is skipped. */
    let line: string | undefined = "";
    return (bytes) => {
      for (const [index, part] of decoder.decode(bytes, { stream: true }).split("\n").entries()) {
        if (index > 0) {
          if (line !== undefined) this.#record(line);
          line = "";
        }
        if (line === undefined) continue;
        line = line.length + part.length > EVENT_MAX_LENGTH ? undefined : line + part;
      }
    };
  }

  #record(line: string): void {
    const { Action, Actor, timeNano } = (tryParseJson(line) ?? {}) as EngineEvent;
    const signal = signalNumberOf(Actor?.Attributes?.signal);
    if (Action !== "kill" || signal === undefined) return;
    if (typeof Actor?.ID !== "string" || typeof timeNano !== "number") return;
    const signals = this.#sent.get(Actor.ID) ?? new Map<number, SentSignal>();
    signals.set(signal, { sentMs: timeNano / 1e6, receivedMs: this.#clock.now() });
    this.#sent.set(Actor.ID, signals);
  }

  /** Returns whether a container has received its stop signal, and is expected to exit. */
  isStopping(id: string, { State, Config }: Inspection): boolean {
    const stopSignal = signalNumberOf(Config?.StopSignal || "SIGTERM");
    const sent = stopSignal === undefined ? undefined : this.#sent.get(id)?.get(stopSignal);
    if (sent === undefined) return false;

    // `docker restart` can finish before the event is read, and a new stream repeats recent events.
    // So the engine's own times decide whether the signal went to an earlier run of the container.
    const started = parseTime(State.StartedAt ?? "");
    if (started !== undefined && wallMsOf(started) > sent.sentMs) return false;

    // With a negative timeout, the engine waits forever.
    const timeoutS = Config?.StopTimeout ?? DEFAULT_STOP_TIMEOUT_S;
    return timeoutS < 0 || this.#clock.now() - sent.receivedMs < timeoutS * 1000 + SURVIVAL_MS;
  }

  /**
   * Deletes the signals of containers that have ended.
   *
   * @param listedMs when the list was requested. A later signal can be for a newer container.
   */
  retain(running: ReadonlySet<string>, listedMs: number): void {
    for (const [id, signals] of this.#sent) {
      const isOld = [...signals.values()].every(({ receivedMs }) => receivedMs < listedMs);
      if (isOld && !running.has(id)) this.#sent.delete(id);
    }
  }
}

/** Returns the number of a signal such as `15`, `TERM`, `SIGTERM` or `SIGRTMIN+3`. */
function signalNumberOf(signal: unknown): number | undefined {
  if (typeof signal !== "string" && typeof signal !== "number") return undefined;
  const name = String(signal).toUpperCase().replace(/^SIG/, "");
  const [, end, offset = "0"] = /^RT(MIN|MAX)([+-]\d+)?$/.exec(name) ?? [];
  if (end !== undefined) return (end === "MIN" ? SIGRTMIN : SIGRTMAX) + Number(offset);
  const number = /^\d+$/.test(name) ? Number(name) : SIGNALS.indexOf(name) + 1;
  return number >= 1 && number <= SIGRTMAX ? number : undefined;
}
