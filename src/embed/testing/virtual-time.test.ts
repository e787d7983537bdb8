import { expect, test } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import { VirtualTime } from "./virtual-time.ts";

test("advances for days on request, but rejects a promise that never settles after 24 hours", async () => {
  const { clock } = simPlatform({ seed: 1 });
  const time = new VirtualTime(clock);
  const beganAt = clock.now();
  await time.advance(72 * 3_600_000);
  expect(clock.now() - beganAt).toBe(72 * 3_600_000);
  await expect(time.until(new Promise(() => {}))).rejects.toThrow("after 24 hours of virtual time");
});

test("waits without a limit for open-ended work, until it is closed", async () => {
  const time = new VirtualTime(simPlatform({ seed: 1 }).clock);
  void time.during(new Promise(() => {}));
  await new Promise<void>((resolve) => time.clock.after(72 * 3_600_000, resolve));

  time.close();
  await time.advance(1);
  const closedAt = time.clock.now();
  time.clock.after(1000, () => {});
  await time.clock.settle();
  expect(time.clock.now()).toBe(closedAt);
});
