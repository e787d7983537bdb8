import { getEventListeners } from "node:events";
import { expect, test } from "vitest";
import { deadlineSignal, ioTimeout } from "./deadline-signal.ts";
import { HostClock, simPlatform } from "./sim/index.ts";

const HOST = "10.0.0.1";

test.each([
  [{}, { name: "AbortError" }],
  [{ timeoutError: ioTimeout }, { code: "net/dial", message: "i/o timeout" }],
])("aborts at the deadline with the error of the options %o", async (options, error) => {
  const { clock } = simPlatform({ seed: 1 });
  using deadline = deadlineSignal(clock, 1000, options);

  await clock.run(999);
  expect(deadline.signal.aborted).toBe(false);
  await clock.run(1);
  expect(deadline.signal.reason).toMatchObject(error);
});

test("aborts with the reason of the caller's signal, also if that has aborted before", () => {
  const { clock } = simPlatform({ seed: 1 });
  const caller = new AbortController();
  using before = deadlineSignal(clock, 1000, { signal: caller.signal });
  caller.abort("stopped");
  using after = deadlineSignal(clock, 1000, { signal: caller.signal });

  expect([before.signal.reason, after.signal.reason]).toEqual(["stopped", "stopped"]);
});

test("the disposal stops the timer, and removes the listener from the caller's signal", async () => {
  const { clock } = simPlatform({ seed: 1 });
  const { signal } = new AbortController();
  const deadline = deadlineSignal(clock, 1000, { signal });
  deadline[Symbol.dispose]();

  await clock.run(2000);
  expect(deadline.signal.aborted).toBe(false);
  expect(getEventListeners(signal, "abort")).toEqual([]);
});

test("counts a pause of the process only with countsPauses", async () => {
  const { clock, network } = simPlatform({ seed: 1 });
  const ownClock = new HostClock(clock, network.links, HOST);
  using running = deadlineSignal(ownClock, 10_000);
  using elapsed = deadlineSignal(ownClock, 10_000, { countsPauses: true });
  {
    using _pause = network.links.pause(HOST);
    await clock.run(60_000);
  }

  await clock.run(1000);
  expect([running.signal.aborted, elapsed.signal.aborted]).toEqual([false, true]);
  await clock.run(10_000);
  expect(running.signal.aborted).toBe(true);
});
