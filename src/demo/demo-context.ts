/**
 * The options that all parts of the demo share, and the way in which these parts wait for a result.
 */
import { messageOf } from "../errors/index.ts";
import {
  afterRunningFor,
  pause,
  type Child,
  type DisposableScope,
  type Platform,
} from "../platform/index.ts";

export const LOOPBACK = "127.0.0.1";

export interface DemoContext {
  readonly platform: Platform;
  /** Owns all that the demo opens, also if its start fails halfway. */
  readonly scope: DisposableScope;
  /** A signal that ends all waits. The caller aborts it before it disposes `scope`. */
  readonly signal: AbortSignal;
  /** The IP address on which the API, DNS and the storefront listen. */
  readonly host: string;
  /** The ports on which the demo listens. 0 selects a free port. */
  readonly ports: Readonly<Record<"http" | "dns" | "shop", number>>;
  readonly readWebUi: () => Promise<Uint8Array | undefined>;
  /** The command line that starts one of the shop's apps, if the name of its service follows. */
  readonly appCommand: readonly string[];
  /**
   * Runs a `rollcall` command, and resolves when it has ended.
   *
   * @throws {Error} with the error that the command would print
   */
  readonly runCommand: (
    name: "run" | "secure add-service",
    args: readonly string[],
    options: InnerCommandOptions,
  ) => Promise<void>;
  /** Receives the warnings and errors of all agents and wrappers. */
  readonly log: (line: string) => void;
  /** Called when an agent has stopped by itself, for example after `rollcall leave`. */
  readonly onFailure: (error: Error) => void;
}

export interface InnerCommandOptions {
  /** The command receives SIGTERM when this signal aborts. */
  readonly signal: AbortSignal;
  /** Receives the command's warnings. */
  readonly log: (line: string) => void;
  /** The variables that the command's child processes inherit. */
  readonly env?: Readonly<Record<string, string>>;
  /** Called with each child process that the command starts. */
  readonly onChild?: (child: Child) => void;
}

const POLL_MS = 100;
/**
 * The longest wait for one step. Each needs a few seconds at most, unless the machine is
 * overloaded.
 */
const WAIT_MAX_MS = 60_000;

/**
 * Repeats `attempt` until it neither throws nor returns false or undefined.
 *
 * @param goal completes the sentence "Timed out while waiting until …"
 * @throws {Error} after `maxMs`, or the reason of the signal
 */
export async function waitUntil<T>(
  { platform: { clock }, signal }: Pick<DemoContext, "platform" | "signal">,
  goal: string,
  attempt: () => Promise<T | false | undefined>,
  maxMs = WAIT_MAX_MS,
): Promise<T> {
  const ended = new AbortController();
  const end = (): void => ended.abort();
  const ending = pause(clock, Infinity, ended.signal).then(() => undefined);
  using _timer = afterRunningFor(clock, maxMs, end);
  signal.addEventListener("abort", end);

  let cause = "";
  try {
    while (!signal.aborted && !ended.signal.aborted) {
      const attempted = attempt().catch((error: unknown) => void (cause = `: ${messageOf(error)}`));
      const result = await Promise.race([attempted, ending]);
      if (result !== false && result !== undefined) return result;
      await pause(clock, POLL_MS, ended.signal);
    }
  } finally {
    signal.removeEventListener("abort", end);
    end();
  }

  signal.throwIfAborted();
  throw new Error(`Timed out while waiting until ${goal}${cause}`);
}
