import { expect, test } from "vitest";
import { simPlatform } from "../platform/sim/index.ts";
import type { Delegate } from "./methods/table.ts";
import { withOutageDeadline } from "./outage-deadline.ts";

/**
 * @param responseMs the time after which each server responds to a ping; the first is the current
 *   one
 */
function clientOf(responseMs: readonly number[], callMs = 5000) {
  const { clock } = simPlatform({ seed: 1 });
  const after = (ms: number) => new Promise<void>((resolve) => clock.after(ms, resolve));
  const pinged: number[] = [];
  const pings = responseMs.map((ms, server) => () => {
    pinged.push(server);
    return after(ms);
  });
  const slow = { call: () => after(callMs) } as unknown as Delegate;
  const delegate = withOutageDeadline(slow, clock, () => pings);
  const call = async (): Promise<string> => {
    const startedAt = clock.now();
    const outcome = await delegate.call("Status.Leader", {} as never).then(
      () => "reply",
      () => "error",
    );
    return `${outcome} after ${clock.now() - startedAt} ms`;
  };
  return { clock, call, pinged };
}

test.each([
  ["the current server responds", [299, 1], "reply after 5000 ms", [0]],
  ["the current server responds slowly", [301, 9000], "reply after 5000 ms", [0, 1]],
  ["another server responds", [9000, 899], "reply after 5000 ms", [0, 1]],
  ["no server responds in time", [9000, 901], "error after 1900 ms", [0, 1]],
  ["no server is known", [], "error after 1900 ms", []],
])("two slow calls share their pings if %s", async (_, responseMs, outcome, servers) => {
  const { clock, call, pinged } = clientOf(responseMs);
  expect(await clock.until(Promise.all([call(), call()]))).toEqual([outcome, outcome]);
  expect(pinged).toEqual(servers);
});

test("a quick call causes no ping, and leaves no timer", async () => {
  const { clock, call, pinged } = clientOf([1], 699);
  expect(await clock.until(call())).toBe("reply after 699 ms");
  await clock.settle();
  expect([pinged, clock.timerCount]).toEqual([[], 0]);
});

test("at most 4,096 calls continue without their callers", async () => {
  const { clock, call } = clientOf([]);
  const outcomes = await clock.until(Promise.all(Array.from({ length: 4097 }, call)));
  expect(outcomes.slice(-2)).toEqual(["error after 1900 ms", "reply after 5000 ms"]);
  expect(await clock.until(call())).toBe("error after 1900 ms");
});
