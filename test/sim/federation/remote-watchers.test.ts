/**
 * Watchers of a service in another datacenter, over slow links; SEED=1 SEEDS=100 for more.
 *
 * @module-tag extended
 */
import { expect, onTestFinished, test, vi } from "vitest";
import { MANAGE_ALL } from "../../../src/acl/index.ts";
import { ClientStream } from "../../../src/rpc/connections/client-stream.ts";
import { Subscription } from "../../../src/rpc/feeds/subscription.ts";
import { DeltaEncoder, FeedEncoder } from "../../../src/rpc/index.ts";
import { TokenResolver } from "../../../src/server/access/index.ts";
import { findDetectingSeed } from "../harness/seed-range.ts";
import { testSeeds } from "../harness/seed-tests.ts";
import { runRemoteWatchers } from "./remote-watchers.ts";

testSeeds(
  "remote lists end equal to their source, and respect the end of a permission",
  { fixed: 4, random: 1000 },
  async ({ from, count }) => {
    const events = vi.spyOn(FeedEncoder.prototype, "changeTo");
    const deltas = vi.spyOn(DeltaEncoder.prototype, "write");
    onTestFinished(() => void vi.restoreAllMocks());
    const totals = new Map<string, number>();
    const failures: string[] = [];

    for (let seed = from; seed < from + count; seed += 1) {
      const { violation, timeline, counts } = await runRemoteWatchers(seed);
      if (violation !== undefined) {
        failures.push([`SEED=${seed}`, ...timeline, violation].join("\n"));
      }
      const sent = { events: events.mock.calls.length, deltas: deltas.mock.calls.length };
      for (const [name, added] of Object.entries({ ...counts, ...sent })) {
        totals.set(name, (totals.get(name) ?? 0) + added);
      }
      vi.clearAllMocks();
    }

    const summary = [...totals].map(([name, total]) => `${total} ${name}`).join(", ");
    process.stdout.write(`remote watchers, ${count} seeds: ${summary}\n`);
    expect(failures.join("\n\n")).toBe("");
    // A single run may have no restore.
    if (count > 1) expect(Math.min(...totals.values()), summary).toBeGreaterThan(0);
  },
);

test("seed 663: the end of a permission reaches the owner after the last write", async () => {
  expect((await runRemoteWatchers(663)).violation).toBeUndefined();
});

test("seed 776754363672: a restore brings back a token while the link is cut", async () => {
  expect((await runRemoteWatchers(776_754_363_672)).violation).toBeUndefined();
});

test("19 datacenters watch a service of the twentieth", { tags: ["nightly"] }, async () => {
  // A single run may have no restore, so the seeds continue until one has all kinds of faults.
  for (let seed = 1; seed <= 10; seed += 1) {
    const { violation, timeline, counts } = await runRemoteWatchers(seed, 20);
    expect(violation, [`seed ${seed}`, ...timeline].join("\n")).toBeUndefined();
    expect(counts.responses).toBeGreaterThan(19);
    if (Math.min(...Object.values(counts)) > 0) return;
  }
  expect.fail("no run had a cut, a restore and a change of permissions");
});

/** Deliberate bugs, each with the violation that shows it. */
const BUGS: readonly (readonly [title: string, violation: RegExp, add: () => void])[] = [
  [
    "a feed that checks no permissions",
    /gets a list without a permission/,
    () => {
      const caller = { accessor: "", authorizer: MANAGE_ALL };
      vi.spyOn(TokenResolver.prototype, "find").mockReturnValue(caller);
    },
  ],
  [
    "a subscription that outlasts a silent link",
    /long after its permission/,
    () => vi.spyOn(ClientStream.prototype, "fail").mockReturnValue(),
  ],
  [
    "a subscription that ignores all events but the first",
    /stays behind/,
    () => {
      const { update } = Subscription.prototype;
      const spy = vi.spyOn(Subscription.prototype, "update");
      spy.mockImplementation(function (this: Subscription, state, ...rest) {
        update.call(this, this.state ?? state, ...rest);
      });
    },
  ],
];

test.for(BUGS)("finds %s", { tags: ["nightly"] }, async ([, expected, add]) => {
  onTestFinished(() => void vi.restoreAllMocks());
  add();
  const found = await findDetectingSeed({ from: 1, count: 200 }, async (seed) => {
    const { violation = "" } = await runRemoteWatchers(seed);
    return expected.test(violation) ? violation : undefined;
  });
  expect(found).toBeDefined();
});
