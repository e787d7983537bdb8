/**
 * Feeds for client agents under faults; SEED=1 SEEDS=100 for more.
 *
 * @module-tag extended
 */
import { expect, onTestFinished, test, vi } from "vitest";
import { MANAGE_ALL } from "../../../src/acl/index.ts";
import { Subscription } from "../../../src/rpc/feeds/subscription.ts";
import { FeedEncoder } from "../../../src/rpc/index.ts";
import { YamuxSession } from "../../../src/rpc/yamux/yamux-session.ts";
import { TokenResolver } from "../../../src/server/access/index.ts";
import { testSeeds } from "../harness/seed-tests.ts";
import { runWatchedInstances } from "./watched-instances.ts";

testSeeds(
  "the instances of client agents equal those of the servers",
  { fixed: 4, random: 100 },
  async ({ from, count }) => {
    const { mock, mockClear, mockRestore } = vi.spyOn(FeedEncoder.prototype, "changeTo");
    onTestFinished(mockRestore);
    const answers = vi.spyOn(Subscription.prototype, "answer");
    onTestFinished(answers.mockRestore);
    const totals = { responses: 0, restores: 0, policyChanges: 0, events: 0, lookups: 0 };
    for (let seed = from; seed < from + count; seed += 1) {
      const { violation, timeline, ...counts } = await runWatchedInstances(seed);
      expect(violation, `SEED=${seed}\n${timeline.join("\n")}`).toBeUndefined();
      for (const name of ["responses", "restores", "policyChanges"] as const) {
        totals[name] += counts[name];
      }
      totals.events += mock.results.filter(
        (one) => one.type === "return" && one.value !== undefined,
      ).length;
      totals.lookups += answers.mock.calls.filter(
        ([{ Status }], at) => Status === "not-critical" && answers.mock.results[at]?.value,
      ).length;
      answers.mockClear();
      mockClear();
    }

    // A single run may have no restore.
    if (count > 1) expect(Math.min(...Object.values(totals)), `SEED=${from}`).toBeGreaterThan(0);
  },
);

test("seed 1324: a stale read reaches a follower that has no instance yet", async () => {
  expect((await runWatchedInstances(1324)).violation).toBeUndefined();
});

test("seed 678839771056: a stale read reaches a follower whose catalog is still empty", async () => {
  expect((await runWatchedInstances(678_839_771_056)).violation).toBeUndefined();
});

test("seed 372: old events arrive at the end of a partition, just before a lookup", async () => {
  expect((await runWatchedInstances(372)).violation).toBeUndefined();
});

test("seed 944303675521: a paused agent reads old events of an isolated server", async () => {
  expect((await runWatchedInstances(944_303_675_521)).violation).toBeUndefined();
});

const BUGS = {
  "a feed that does not age while its server is silent": () =>
    vi.spyOn(YamuxSession.prototype, "delayMaxMs", "get").mockReturnValue(0),
  "a feed that checks no permissions": () =>
    vi
      .spyOn(TokenResolver.prototype, "find")
      .mockReturnValue({ accessor: "", authorizer: MANAGE_ALL }),
  "a feed that repeats its previous event": () => {
    const { changeTo } = FeedEncoder.prototype;
    const previous = new WeakMap<FeedEncoder, Uint8Array | undefined>();
    return vi.spyOn(FeedEncoder.prototype, "changeTo").mockImplementation(function (
      this: FeedEncoder,
      ...call
    ) {
      const message = previous.get(this) ?? changeTo.apply(this, call);
      previous.set(this, message);
      return message;
    });
  },
};

test.for(Object.entries(BUGS))(
  "finds %s within 50 seeds",
  { tags: ["nightly"] },
  async ([, add]) => {
    onTestFinished(add().mockRestore);
    let violation: string | undefined;
    for (let seed = 1; seed <= 50 && violation === undefined; seed += 1) {
      ({ violation } = await runWatchedInstances(seed));
    }
    expect(violation).toMatch(/ shows | stays behind/);
  },
);
