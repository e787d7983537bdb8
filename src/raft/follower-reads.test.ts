import { expect, test } from "vitest";
import { simPlatform } from "../platform/sim/index.ts";
import type { RaftOptions, ReadIndexRequest } from "./api.ts";
import { CURRENT } from "./condition.ts";
import type { RaftStatus } from "./core/effects.ts";
import { FollowerReads } from "./follower-reads.ts";

const ROUND_TRIP_MS = 1;

/** A follower in term 2 that has applied the leader's commit index. */
function follower() {
  const { clock } = simPlatform({ seed: 1 });
  const requests: ReadIndexRequest["safety"][] = [];
  const applier = { applied: { index: 7, term: 2 }, waitForIndex: () => Promise.resolve() };
  const options: Partial<RaftOptions<unknown>> = {
    id: "b",
    clock,
    heartbeatTimeoutMs: 1000,
    requestReadIndex: (_, { safety }, { signal }) =>
      new Promise((resolve, reject) => {
        requests.push(safety);
        clock.after(ROUND_TRIP_MS, () => resolve(7));
        signal.addEventListener("abort", () => reject(signal.reason));
      }),
  };
  const status: RaftStatus = { role: "follower", term: 2, leader: "a" };
  const server = { status, condition: CURRENT, leader: () => ({ id: "a", address: "a:8300" }) };
  const reads = new FollowerReads(options as RaftOptions<unknown>, server, applier);
  return { clock, requests, applier, server, reads };
}

test("one request serves the reads that arrived before it, with the strictest safety", async () => {
  const { clock, requests, reads } = follower();
  const early = [reads.wait("lease"), reads.wait("round"), reads.wait("lease")];
  await clock.run(ROUND_TRIP_MS / 2);
  const late = [reads.wait("lease"), reads.wait("lease")];
  expect(await clock.until(Promise.all([...early, ...late]))).not.toContain(false);
  expect(requests).toEqual(["round", "lease"]);
});

test("many clients share each request, also if their reads arrive one after the other", async () => {
  const { clock, requests, reads } = follower();
  const clients = Array.from({ length: 64 }, async (_, client) => {
    for (let count = 0; count < 20; count += 1) {
      await new Promise<void>((resolve) => clock.after(client / 50, resolve));
      await reads.wait("round");
    }
  });
  await clock.until(Promise.all(clients));
  expect(requests.length).toBeLessThan(25);
  // A single client waits for the others only once.
  await clock.until(reads.wait("round"));
  const startedAt = clock.now();
  await clock.until(reads.wait("round"));
  expect(clock.now() - startedAt).toBeCloseTo(ROUND_TRIP_MS);
});

test("a change of the leader ends the request in flight", async () => {
  const { clock, reads } = follower();
  const read = reads.wait("round");
  await clock.run(ROUND_TRIP_MS / 2);
  reads.reset();
  expect(await read).toBe(false);
});

test("a state with a higher index from an earlier term is not read", async () => {
  const { clock, applier, reads } = follower();
  applier.applied = { index: 100, term: 1 };
  expect(await clock.until(reads.wait("round"))).toBe(false);
});

test.each([
  [7, ROUND_TRIP_MS],
  [8, ROUND_TRIP_MS + 2],
])("after %i concurrent reads, a single read takes %i ms", async (count, expectedMs) => {
  const { clock, reads } = follower();
  await clock.until(Promise.all(Array.from({ length: count }, () => reads.wait("round"))));
  const startedAt = clock.now();
  await clock.until(reads.wait("round"));
  expect(clock.now() - startedAt).toBeCloseTo(expectedMs);
});

test("a server that is not a follower asks for no read index", async () => {
  const { clock, requests, server, reads } = follower();
  server.status = { role: "candidate", term: 3, leader: undefined };
  expect(await clock.until(reads.wait("round"))).toBe(false);
  expect(requests).toEqual([]);
});

test.each([
  { term: 2, requestCount: 1 },
  { term: 3, requestCount: 2 },
])(
  "after a read index of term 2 was not applied in time, two reads in term $term need $requestCount requests",
  async ({ term, requestCount }) => {
    const { clock, requests, applier, server, reads } = follower();
    applier.applied = { index: 6, term: 2 };
    applier.waitForIndex = () => new Promise(() => {});
    const late = reads.wait("round");
    await clock.run(2 * ROUND_TRIP_MS);
    server.status = { ...server.status, term };
    expect(await clock.until(late)).toBe(false);

    expect(await clock.until(reads.wait("round"))).toBe(false);
    expect(requests).toHaveLength(requestCount);
  },
);

test("a read beyond the 16,384 of a request goes to the leader", async () => {
  const { clock, reads } = follower();
  for (let count = 1; count < 16_384; count += 1) void reads.wait("lease");
  const last = Promise.all([reads.wait("lease"), reads.wait("lease")]);
  expect(await clock.until(last)).toEqual([true, false]);
});
