/**
 * An idle agent spends its processor time on waking up, for timers and for packets. So their number
 * must not grow unnoticed.
 *
 * @module-tag extended
 */
import { expect, test, vi } from "vitest";
import { HostClock } from "../../../src/platform/sim/process-platform.ts";
import { startDefaultCluster } from "./default-cluster.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const DURATION_S = 60;

test("idle agents wake up only a few times a second", async () => {
  /** The milliseconds in which each host has run, by its address. */
  const wakeUps = new Map<string, Set<number>>();
  let record = (_host: string): void => {};
  const after = HostClock.prototype.after;
  using _timers = vi.spyOn(HostClock.prototype, "after").mockImplementation(function (
    this: HostClock,
    delayMs,
    fire,
  ) {
    return after.call(this, delayMs, () => {
      record(this.host);
      fire();
    });
  });
  await using cluster = await startDefaultCluster("idle");
  const { clock, links, agents, leader } = cluster;
  const client = await cluster.add("c1");
  await clock.run(30_000);
  record = (host) =>
    void wakeUps.set(host, (wakeUps.get(host) ?? new Set<number>()).add(Math.round(clock.now())));
  links.onSegment = ({ to }) => record(to);
  using _datagrams = links.fault(({ kind, to }) => {
    // A datagram arrives up to a millisecond later.
    if (kind === "datagram") clock.after(1, () => record(to));
    return "pass";
  });
  await clock.run(1000 * DURATION_S);
  const perSecond = ({ host }: SimAgent): number =>
    (wakeUps.get(host)?.size ?? Infinity) / DURATION_S;
  const followers = agents.filter((agent) => agent.isServer && agent !== leader);
  expect(perSecond(client)).toBeLessThan(5.2);
  expect(Math.max(...followers.map(perSecond))).toBeLessThan(14);
  expect(perSecond(leader)).toBeLessThan(20);
});
