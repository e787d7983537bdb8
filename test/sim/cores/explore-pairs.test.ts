/**
 * The explorations with two kinds of faults at once, and the other large ones.
 *
 * @module-tag nightly
 * @module-tag simulation
 */
import { expect, test } from "vitest";
import { describeBounds, NIGHTLY_BOUNDS } from "./explore-bounds.ts";
import { explore } from "./explore.ts";

test.each(NIGHTLY_BOUNDS.map((bounds) => [describeBounds(bounds).join("; "), bounds] as const))(
  "all states keep the invariants: %s",
  (_, bounds) => {
    const { violation, trace, isDone, states } = explore(bounds);
    expect([violation, ...trace]).toEqual([undefined]);
    expect(isDone).toBe(true);
    expect(states).toBeGreaterThan(10_000);
  },
);
