import { expect, test } from "vitest";
import { OrderedFailover } from "./ordered-failover.ts";
import { simPlatform } from "./sim/index.ts";
import { pause } from "./timers.ts";

const TIMEOUT_MS = 5000;
const NEVER = new AbortController().signal;

/** The first target responds after `state.firstMs`, and the second one at once. */
function setup(firstMs: number) {
  const { clock } = simPlatform({ seed: 1 });
  const failover = new OrderedFailover(clock);
  const state = { firstMs, response: "first" as string | undefined, pendingCount: 0 };
  const askFirst = async (signal = NEVER): Promise<string | undefined> => {
    state.pendingCount += 1;
    const { firstMs: delayMs } = state;
    await pause(clock, Math.min(delayMs, TIMEOUT_MS), signal);
    state.pendingCount -= 1;
    return signal.aborted || delayMs > TIMEOUT_MS ? undefined : state.response;
  };
  const ask = async (): Promise<string> => {
    const startedAt = clock.now();
    const response = failover.ask({
      targets: ["first", "second"],
      keyOf: (target) => target,
      ask: async (target, signal) => (target === "first" ? askFirst(signal) : target),
      isFinal: (text) => text !== "empty",
      silenceMs: 2000,
      staggerMs: 300,
    });
    return `${await clock.until(response)} after ${clock.now() - startedAt}`;
  };
  return { clock, state, ask };
}

test("prefers a slow target that responds to a fast one after it", async () => {
  const { ask } = setup(1900);
  expect([await ask(), await ask()]).toEqual(["first after 1900", "first after 1900"]);
});

test("waits only briefly for a silent target, with one request that outlasts its race", async () => {
  const { clock, state, ask } = setup(Infinity);
  expect([await ask(), await ask()]).toEqual(["second after 2000", "second after 300"]);
  await clock.run(1);
  expect(state.pendingCount).toBe(1);
  await clock.run(60_000);
  expect(await ask()).toBe("second after 300");
});

test("returns to a target that has recovered, although it is slow", async () => {
  const { clock, state, ask } = setup(Infinity);
  await ask();
  await clock.run(TIMEOUT_MS);
  state.firstMs = 1000;
  expect(await ask()).toBe("second after 300");
  await clock.run(700);
  expect(await ask()).toBe("first after 1000");
});

test.each(["empty", undefined])("does not take the quick result %s for silence", async (result) => {
  const { clock, state, ask } = setup(10);
  state.response = result;
  expect(await ask()).toBe("second after 10");
  await clock.run(60_000);
  Object.assign(state, { firstMs: 1000, response: "first" });
  expect(await ask()).toBe("first after 1000");
});
