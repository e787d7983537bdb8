/** Expired sessions whose destruction fails, in virtual time. */
import { expect, test } from "vitest";
import { RollcallError } from "../../errors/index.ts";
import { noLogger, type Logger } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { SessionTimers } from "./session-timers.ts";

/** Creates an expired session whose destruction is proposed; `refuse` makes it fail. */
async function expired() {
  const { clock } = simPlatform({ seed: 1 });
  const destroyed: string[] = [];
  let refuse = (): void => {};
  const timers = new SessionTimers({
    clock,
    logger: noLogger,
    ttlOf: () => "10s",
    destroy: (id) => {
      destroyed.push(id);
      return new Promise(
        (_, reject) => (refuse = () => reject(new RollcallError("raft/no-leader"))),
      );
    },
  });
  timers.renew("s");
  await clock.run(20_000);
  expect(destroyed).toEqual(["s"]);
  return { clock, timers, destroyed, refuse: () => refuse() };
}

test("retries a failed destruction", async () => {
  const { clock, timers, destroyed, refuse } = await expired();
  refuse();
  await clock.run(10_000);
  expect(destroyed).toEqual(["s", "s"]);
  timers[Symbol.dispose]();
});

test("does not retry after the loss of leadership", async () => {
  const { clock, timers, refuse } = await expired();
  timers[Symbol.dispose]();
  refuse();
  await clock.settle();
  expect(clock.timerCount).toBe(0);
});

test("refuses to renew a session whose destruction may still be committed", async () => {
  const { clock, timers, destroyed, refuse } = await expired();
  expect(timers.renew("s")).toBe(false);
  refuse();
  await clock.run(1000);
  expect(timers.renew("s")).toBe(false);
  await clock.run(9000);
  expect(destroyed).toEqual(["s", "s"]);
  timers[Symbol.dispose]();
});

test("a leader that was suspended restarts the TTLs", async () => {
  const { clock } = simPlatform({ seed: 1 });
  let suspendedMs = 0;
  const destroyed: string[] = [];
  using timers = new SessionTimers({
    clock: { now: () => clock.now() + suspendedMs, after: clock.after.bind(clock) } as typeof clock,
    logger: noLogger,
    ttlOf: () => "10s",
    destroy: async (id) => void destroyed.push(id),
  });
  timers.renew("s");
  await clock.run(15_000);
  suspendedMs = 60_000;
  await clock.run(20_000);
  expect(destroyed).toEqual([]);
  await clock.run(5000);
  expect(destroyed).toEqual(["s"]);
});

test("logs only the start of the ID of a session that it can't destroy", async () => {
  const { clock } = simPlatform({ seed: 1 });
  const logged = new Set<unknown>();
  const log: Logger["error"] = (_, fields) => void logged.add(fields?.["session"]);
  using timers = new SessionTimers({
    clock,
    logger: { ...noLogger, debug: log, error: log },
    ttlOf: () => "10s",
    destroy: () => Promise.reject(new RollcallError("raft/no-leader")),
  });

  timers.renew("8f246b77-f3e1-ff88-5b48-8ec93abf3e05");
  await clock.run(3_600_000);

  expect([...logged]).toEqual(["8f246b77"]);
});
