import { getEventListeners } from "node:events";
import { expect, test } from "vitest";
import type { Clock } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import {
  errorOfText,
  interruptionOf,
  isLeaderRateLimited,
  notSent,
  plainErrorOfText,
  unknownOutcome,
} from "./call-failure.ts";
import { callWithLeaderRetry, type LeaderRetryOptions } from "./leader-retry.ts";
import { DEFAULT_QUERY, type QueryOptions } from "./methods/query.ts";
import type { MethodName } from "./methods/table.ts";

type Attempt = (args: QueryOptions, clock: Clock) => Promise<unknown> | undefined;

/**
 * Makes a call in simulated time.
 *
 * @returns the reply, or the text of the error
 */
function resultOf(method: MethodName, attempt: Attempt, waitedMs = 0): Promise<unknown> {
  const { clock, random } = simPlatform({ seed: 1 });
  const options = {
    clock,
    random,
    holdTimeoutMs: 7000,
    faultOf: (error: unknown) => (isLeaderRateLimited(error) ? "not sent" : interruptionOf(error)),
    isOverloaded: isLeaderRateLimited,
    waitedMs: () => waitedMs,
    isLeaving: () => false,
    onChange: () => ({ [Symbol.dispose]: () => {} }),
    noLeader: () => errorOfText("No cluster leader"),
  };
  const reply = callWithLeaderRetry(options, {
    method,
    args: { ...DEFAULT_QUERY, MinQueryIndex: 5, MaxQueryTimeMs: 300_000 },
    signal: undefined,
    attempt: (args) => attempt(args as QueryOptions, clock) as never,
  });
  return clock.until(reply.catch((error: Error) => error.message));
}

// A rolling replacement of the servers causes such calls.
test.each<[method: MethodName, outcome: string]>([
  ["KVS.Get", "succeeds at attempt 2"],
  [
    "KVS.Apply",
    "rpc error making call: leadership lost while committing log " +
      "(the write may have taken effect: read the data before you repeat it)",
  ],
])("%s to a server that loses leadership: %s", async (method, outcome) => {
  let attempts = 0;
  const attempt = async (): Promise<string> => {
    attempts += 1;
    if (attempts === 1) throw errorOfText("leadership lost while committing log");
    return `succeeds at attempt ${attempts}`;
  };
  expect(await resultOf(method, attempt)).toBe(outcome);
});

// A write that may be repeated is, until there is no leader for too long.
test.each<[method: MethodName, failure: Error, text: RegExp]>([
  ["KVS.Apply", unknownOutcome(new Error("read ECONNRESET")), /ECONNRESET \(the write may have/],
  [
    "KVS.Apply",
    errorOfText("failed to write while committing log: no space left on device"),
    /no space left on device \(the write may have/,
  ],
  ["KVS.Apply", errorOfText("failed to write to the log: no space left"), /no space left$/],
  ["KVS.Apply", notSent(new Error("ECONNREFUSED")), /: No cluster leader$/],
  ["KVS.Get", unknownOutcome(new Error("read ECONNRESET")), /: No cluster leader$/],
  ["Catalog.Deregister", unknownOutcome(new Error("EOF")), /EOF \(the write may have/],
])(
  "the error of %s after %s says whether it may have taken effect",
  async (method, first, text) => {
    let attempts = 0;
    const result = resultOf(method, () => {
      attempts += 1;
      return attempts === 1 ? Promise.reject(first) : undefined;
    });
    expect(await result).toMatch(text);
  },
);

test("a blocking query that loses its connection after a minute returns the current state", async () => {
  const waits: number[] = [];
  const result = resultOf("KVS.Get", async ({ MaxQueryTimeMs }, clock) => {
    waits.push(MaxQueryTimeMs);
    if (waits.length > 1) return "the current state";
    await new Promise<void>((resolve) => clock.after(60_000, resolve));
    throw unknownOutcome(new Error("EOF"));
  });
  expect(await result).toBe("the current state");
  expect(waits).toEqual([300_000, 1]);
});

test.each<MethodName>([
  "KVS.Acquire",
  "ConfigEntry.Delete",
  "ACL.TokenDelete",
  "ACL.AuthMethodSet",
  "ACL.AuthMethodDelete",
])(
  "does not repeat %s after an unknown outcome, which could undo a later write",
  async (method) => {
    let attempts = 0;
    const result = await resultOf(method, async () => {
      if (++attempts === 1) throw unknownOutcome(new Error("EOF"));
      return "repeated";
    });
    expect(result).toContain("the write may have taken effect");
  },
);

const WRITE_LIMIT =
  "rate limit exceeded for operation that can only be performed by the leader, try again later";

test("repeats a write that the leader limits with growing pauses, unless this server is the leader", async () => {
  const attemptsUntil = async (error: Error): Promise<number> => {
    let attempts = 0;
    const result = await resultOf("KVS.Apply", () => {
      attempts += 1;
      return Promise.reject(error);
    });
    expect(result).toBe(error.message);
    return attempts;
  };
  expect(await attemptsUntil(plainErrorOfText(WRITE_LIMIT))).toBe(1);
  const attempts = await attemptsUntil(errorOfText(WRITE_LIMIT));
  expect(attempts).toBeGreaterThan(3);
  expect(attempts).toBeLessThan(10);
});

test.each([
  [0, 7000],
  [5000, 2000],
  [9000, 1],
])(
  "a blocking query that has waited %i ms for a leader before it failed waits %i ms more",
  async (waitedMs, expectedMs) => {
    const times: number[] = [];
    const attempt: Attempt = (_, clock) => {
      times.push(clock.now());
      return times.length === 1 ? Promise.reject(unknownOutcome(new Error("EOF"))) : undefined;
    };
    expect(await resultOf("KVS.Get", attempt, waitedMs)).toContain("No cluster leader");
    expect((times.at(-1) ?? 0) - (times[0] ?? 0)).toBeCloseTo(expectedMs);
  },
);

/** Starts a call whose attempts fail with these errors, and then find no server. */
function startRetries(method: MethodName, errors: Error[] = [], args = {}) {
  const { clock, random } = simPlatform({ seed: 1 });
  random.float = () => 0.5;
  const agent = { isLeaving: false, listeners: new Set<() => void>() };
  const caller = new AbortController();
  const attempts: { readonly atMs: number; readonly args: unknown }[] = [];
  const startedAt = clock.now();
  const options: LeaderRetryOptions = {
    clock,
    random,
    holdTimeoutMs: 1600,
    faultOf: interruptionOf,
    isOverloaded: () => false,
    isLeaving: () => agent.isLeaving,
    onChange: (listener) => {
      agent.listeners.add(listener);
      return { [Symbol.dispose]: () => void agent.listeners.delete(listener) };
    },
    noLeader: () => errorOfText("No cluster leader"),
  };
  const outcome = callWithLeaderRetry(options, {
    method,
    args,
    signal: caller.signal,
    attempt: (given) => {
      attempts.push({ atMs: clock.now() - startedAt, args: given });
      return errors.length > 0 ? Promise.reject(errors.shift()) : undefined;
    },
  }).catch(String);
  return { clock, agent, caller, attempts, outcome };
}

test("pauses for up to a sixteenth of the timeout, and leaves no listener", async () => {
  const { clock, agent, caller, attempts, outcome } = startRetries("KVS.Get", [notSent("EOF")]);
  await clock.run(10);
  for (const listener of agent.listeners) listener();
  expect(await clock.until(outcome)).toContain("No cluster leader");
  const times = attempts.map(({ atMs }) => atMs);
  expect([...times.slice(0, 4), ...times.slice(-2)]).toEqual([0, 10, 60, 110, 1560, 1600]);
  expect([agent.listeners.size, getEventListeners(caller.signal, "abort")]).toEqual([0, []]);
});

test("ends a pause at once when the caller aborts", async () => {
  const { clock, caller, outcome } = startRetries("KVS.Get");
  caller.abort("canceled");
  expect([await outcome, clock.timerCount]).toEqual(["canceled", 0]);
});

test("stops when the agent leaves, and says that an earlier attempt may have had an effect", async () => {
  const { clock, agent, attempts, outcome } = startRetries("Session.Renew", [
    unknownOutcome("EOF"),
  ]);
  await clock.run(10);
  agent.isLeaving = true;
  expect([await clock.until(outcome), attempts.length]).toEqual([
    expect.stringContaining("may have taken effect"),
    2,
  ]);
});

test.each([
  [5, unknownOutcome("EOF"), 1],
  [5, notSent("EOF"), 9000],
  [0, unknownOutcome("EOF"), 9000],
  [0, unknownOutcome("keepalive timeout"), 9000],
])(
  "repeats a query with the index %i after '%s' with a wait of %i ms",
  async (MinQueryIndex, error, MaxQueryTimeMs) => {
    const { clock, attempts, outcome } = startRetries("KVS.Get", [error], {
      MinQueryIndex,
      MaxQueryTimeMs: 9000,
    });
    await clock.until(outcome);
    expect(attempts[1]?.args).toEqual({ MinQueryIndex, MaxQueryTimeMs });
  },
);
