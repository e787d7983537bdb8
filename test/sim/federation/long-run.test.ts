/**
 * @module-tag simulation
 * @module-tag extended
 */
// Two datacenters for 400 days, with a census of the heap.
import { expect, test } from "vitest";
import type { Steps } from "../../../src/collections/index.ts";
import type { Command } from "../../../src/model/index.ts";
import { Store } from "../../../src/server/state/index.ts";
import { runLong } from "./long-run.ts";

const DAYS = 400;

/**
 * Tables that one job a day does not fill up to their bound, by that bound. Each has the
 * collections inside its entries too.
 */
const BOUNDED: Readonly<Record<string, RegExp>> = {
  "the retention of the history": /^(Journal|JournalFiles)\.|^Object\.usage$/,
  "256 events, and 512 in Serf": /^(UserEvents\.|RecentMessages\.|Object\.messages$)/,
  "2,048 sets of labels, with 256 values each": /^(Aggregates\.|Object\.(labels|values|next)$)/,
  "8 MB of recent entries, and a segment of 16 MB": /^(RaftLog|EntryBuffer)\.|#appendMarks$/,
  "the memory budget for results": /^(ResultCache|CachedResult|WatchRegistry)\./,
  // A client agent keeps the last instances of each service, so that the next subscription resumes
  // from them.
  "the memory budget for results, on client agents": /^Object\.(selections|subscriptions)$/,
  "the capacity of each cache": /^SizedCache\./,
  "256 blocks of headers, and 256 names without instances": /#headerCache$|^EmptyLookups\./,
  "the memory budget for tokens":
    /^(AclClient|ResourceRules)\.|^Object\.(byPolicies|policies|rules|ServiceIdentities)$/,
  "none: the simulator, with its parsed certificates":
    /^(Sim[A-Z]\w+|DiskContent|ProcessLifetime|X509Certificate|PublicKeyObject)\.|^closure\.parsed$/,
};
const unbounded = (growing: object) =>
  Object.entries(growing).filter(([name]) => !Object.values(BOUNDED).some((one) => one.test(name)));

test(
  `renews all certificates and keeps its tables small for ${DAYS} days`,
  { tags: "nightly" },
  async () => {
    // The census can't tell the store's tables apart, so the marks of deleted tokens must reach
    // their bound before it starts.
    const rules = { temporaryMarksMax: 50 };
    const { certificates, growing } = await runLong({
      seed: 1,
      days: DAYS,
      takesCensus: true,
      rules,
    });
    const kinds = ["leaf at e1", "leaf at t1", "intermediate at t1"];
    for (const kind of [
      ...kinds,
      ...["s1", "t1", "e1", "a1"].map((name) => `certificate of ${name}`),
    ]) {
      expect(certificates[kind], kind).toBeGreaterThan(Math.max(1, DAYS / 100));
    }
    expect(unbounded(growing)).toEqual([]);
  },
);

test("finds a certificate file that nobody replaces", { tags: "nightly" }, async () => {
  await expect(runLong({ seed: 1, days: 9, isOperatorAbsent: true })).rejects.toThrow(
    "the certificate of s1 has expired",
  );
});

class LeakingStore extends Store {
  readonly #commands: Command[] = [];

  override *applyInSteps(index: number, command: Command): Steps<ReturnType<Store["apply"]>> {
    this.#commands.push(command);
    return yield* super.applyInSteps(index, command);
  }
}

test("finds a table that grows", { tags: "nightly" }, async () => {
  const rules = { newStore: () => new LeakingStore() };
  const { growing } = await runLong({ seed: 1, days: 10, takesCensus: true, rules });
  expect(unbounded(growing).map(([name]) => name)).toContain("LeakingStore.#commands");
});
