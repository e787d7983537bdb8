// Servers keep their guarantees while commands pause. The states of simulations are small, so an
// observer adds steps to each command, for which the simulated scheduler takes time.
import { expect, test } from "vitest";
import type { Store } from "../../../src/server/state/index.ts";
import { runDatacenter, type DatacenterMutation } from "../datacenter/datacenter-run.ts";
import { ObservedStore } from "../datacenter/datacenter-stores.ts";
import { httpClient } from "../harness/http-client.ts";
import { testSeeds } from "../harness/seed-tests.ts";
import { startDefaultCluster } from "./default-cluster.ts";

/** Makes a store pause after each step, and adds steps to a command until `isDone`. */
function slowDown(store: Store, isDone: (stepCount: number) => boolean): Store {
  store.stepsPerPause = 1;
  store.observe({
    *prepare() {
      for (let count = 0; !isDone(count); count += 1) yield;
      return () => false;
    },
    restored: () => {},
  });
  return store;
}

const mutation: DatacenterMutation = ({ observer, storeInstance }) => ({
  newStore: () => slowDown(new ObservedStore(observer, storeInstance), (count) => count === 30),
});

testSeeds(
  "datacenters whose commands pause keep their guarantees under faults",
  { fixed: 2, random: 2 },
  async ({ from, count }) => {
    for (let seed = from; seed < from + count; seed += 1) {
      expect((await runDatacenter({ seed, mutation })).violation, `SEED=${seed}`).toBeUndefined();
    }
  },
);

test(
  "servers keep their leader and answer stale reads during a long deletion",
  { tags: "extended" },
  async () => {
    await using cluster = await startDefaultCluster("long deletion");
    const { agents, leader, call, clock } = cluster;
    for (const key of ["a", "b"]) await call(leader, `PUT /v1/kv/app/${key}`);
    await clock.run(1000);
    const endsAtMs = clock.now() + 8000;
    for (const { store } of agents) slowDown(store as Store, () => clock.now() > endsAtMs);

    const http = httpClient(leader.platform, "10.0.9.2");
    const deleting = http({
      host: leader.host,
      method: "DELETE",
      path: "/v1/kv/app?recurse",
      timeoutMs: 60_000,
    });
    await clock.run(6000);
    for (const agent of agents) {
      expect(agent.condition?.hasState).toBe(true);
      expect((await call(agent, "GET /v1/kv/app?keys&stale")).body).toBe('["app/a","app/b"]');
    }

    expect((await clock.until(deleting))?.body).toBe("true");
    for (const agent of agents) expect((await call(agent, "GET /v1/kv/app?keys")).status).toBe(404);
    expect(leader.isLeader).toBe(true);
  },
);
