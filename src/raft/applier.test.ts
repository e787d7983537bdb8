import { expect, test } from "vitest";
import { simPlatform } from "../platform/sim/index.ts";
import { Applier, type ApplierOptions } from "./applier.ts";
import { toWalEntry } from "./entry.ts";

test.each([
  ["pauses after each long entry, so that new connections are accepted", 400, [0, 40, 80]],
  ["only yields between short entries", 20, [0, 0, 0]],
])("%s", async (_, entryMs, expected) => {
  const { clock } = simPlatform({ seed: 1 });
  const startedAt = clock.now();
  /** The simulated time, which does not contain that of the entries. */
  const appliedAt: number[] = [];
  const options = {
    clock: { now: () => clock.now() + entryMs * appliedAt.length, after: clock.after.bind(clock) },
    wal: {
      read: async (index: number) => [
        toWalEntry({ index, term: 1, type: "command", data: Uint8Array.of(0) }),
      ],
    },
    stateMachine: { apply: () => appliedAt.push(clock.now() - startedAt) },
  };
  const applier = new Applier(options as unknown as ApplierOptions<number>, { index: 0, term: 0 });
  applier.commit(3);
  await clock.until(applier.waitForIndex(3));
  expect(appliedAt).toEqual(expected);
});
