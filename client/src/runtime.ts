/**
 * Clock, random numbers, network and process. Only this file uses globals, so that tests can
 * replace them.
 */

/**
 * A timer that has been started. It is not a `Disposable`, because some browsers lack that type.
 */
export interface Timer {
  /** Prevents the timer from firing. */
  cancel(): void;
  /** Allows the program to exit before the timer fires. No effect in browsers. */
  unref(): void;
}

/** The clock, the random numbers and the network of a client, which tests can replace. */
export interface Runtime {
  /** Sends an HTTP request, as the global function `fetch` does. */
  fetch(url: string, init: RequestInit): Promise<Response>;
  /** Returns the time of a monotonic clock, in milliseconds. */
  nowMs(): number;
  /** Returns the milliseconds since 1970. Default: the clock of the system. */
  wallMs?(): number;
  /** Returns a random number that is at least 0 and less than 1. */
  random(): number;
  /** Starts a timer that calls `fire` once, after `delayMs` milliseconds. */
  after(delayMs: number, fire: () => void): Timer;
  /** Returns an environment variable; undefined in browsers. */
  env(name: string): string | undefined;
  /** Reports a problem for which the program has no listener. */
  warn?(message: string): void;
  /**
   * Calls `handler` before the program exits by itself or by SIGINT, SIGTERM or SIGHUP. Returns a
   * function to remove it.
   */
  onExit(handler: () => Promise<void>): () => void;
}

/** The part of Node's `process` that is used here. Browsers do not have it. */
interface NodeProcess {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly pid: number;
  on(event: string, listener: (...args: never[]) => void): void;
  prependListener(event: string, listener: (...args: never[]) => void): void;
  off(event: string, listener: (...args: never[]) => void): void;
  listenerCount(event: string): number;
  kill(pid: number, signal: string): void;
  getBuiltinModule?(name: string): unknown;
}
const { process } = globalThis as unknown as { readonly process?: NodeProcess };

/** 24.8 days. `setTimeout` treats longer delays as 1 ms. */
const TIMEOUT_MAX_MS = 2 ** 31 - 1;

export const systemRuntime: Runtime = {
  fetch: (url, init) => fetch(url, init),
  nowMs: () => performance.now(),
  random: () => Math.random(),
  after: (delayMs, fire) => {
    const timer: unknown = setTimeout(fire, Math.min(delayMs, TIMEOUT_MAX_MS));
    return {
      unref: () => (timer as { readonly unref?: () => void }).unref?.(),
      cancel: () => clearTimeout(timer as number),
    };
  },
  env: (name) => process?.env?.[name],
  warn: (message) => console.warn(`@rollcall/client: ${message}`),
  onExit,
};

export const wallMsOf = (runtime: Runtime): number => runtime.wallMs?.() ?? Date.now();

/** Converts a time in the format of RFC 3339 to milliseconds since 1970, and null to NaN. */
export const parseTimeMs = (time: string | null): number => Date.parse(time ?? "");

/** Returns a module of Node; undefined in browsers. */
export const nodeModule = (name: string): unknown => process?.getBuiltinModule?.(name);

const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"];
const exitHandlers = new Set<() => Promise<void>>();

function onExit(handler: () => Promise<void>): () => void {
  if (process?.on === undefined) return () => {};
  if (exitHandlers.size === 0) {
    // Must run first: `once` listeners are no longer counted after they were called.
    for (const signal of SIGNALS) process.prependListener(signal, onSignal);
    process.on("beforeExit", onBeforeExit);
  }
  exitHandlers.add(handler);
  return () => {
    exitHandlers.delete(handler);
    if (exitHandlers.size > 0) return;
    for (const signal of SIGNALS) process.off(signal, onSignal);
    process.off("beforeExit", onBeforeExit);
  };
}

async function runExitHandlers(): Promise<void> {
  await Promise.all([...exitHandlers].map((handler) => handler()));
}

function onBeforeExit(): void {
  void runExitHandlers();
}

/**
 * Without another listener, the signal would have ended the program. Then it is sent again after
 * the handlers.
 */
function onSignal(signal: string): void {
  const isOnlyListener = process?.listenerCount(signal) === 1;
  void runExitHandlers().then(() => {
    if (isOnlyListener) process.kill(process.pid, signal);
  });
}

/**
 * @param mode "unref" allows the program to exit during the pause
 * @throws the signal's reason when it aborts
 */
export function pause(
  runtime: Runtime,
  delayMs: number,
  signal: AbortSignal | undefined,
  mode: "ref" | "unref" = "ref",
): Promise<void> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const abort = (): void => {
      timer.cancel();
      reject(signal?.reason as Error);
    };
    const timer = runtime.after(delayMs, () => {
      signal?.removeEventListener("abort", abort);
      resolve();
    });
    if (mode === "unref") timer.unref();
    signal?.addEventListener("abort", abort, { once: true });
  });
}
