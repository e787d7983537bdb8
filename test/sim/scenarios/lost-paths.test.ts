// The loss of each file and folder of a server, one at a time. `npm run sim -- --damage` and
// `--damaged-datacenters` combine such losses with other faults.
import { expect, test } from "vitest";
import { followAdvice } from "../datacenter/datacenter-operator.ts";
import { startDefaultCluster } from "./default-cluster.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

test("a server returns as a voter after the loss of any path", { tags: "nightly" }, async () => {
  await using cluster = await startDefaultCluster("lost paths");
  const { clock, agents, leader, call } = cluster;
  const server = agents.findLast((agent) => agent !== leader) as SimAgent;
  await call(leader, "PUT /v1/kv/color", "blue");
  await call(server, "PUT /v1/agent/service/register", '{"Name":"web","Check":{"TTL":"1h"}}');
  await call(server, "GET /v1/snapshot?stale");
  const paths = server.disk.paths().toReversed();
  expect(paths).toEqual(expect.arrayContaining(["/data", "/data/raft/wal", "/data/node-id"]));

  const refused: string[] = [];
  for (const path of paths) {
    server.crash();
    server.disk.lose(path);
    await clock.until(server.start());
    if (followAdvice(server, true) !== undefined) refused.push(path);
    await clock.until(server.start());
    for (let waitedS = 0; waitedS < 120 && !(server.isCurrent && server.isVoter); waitedS += 1) {
      await clock.run(1000);
    }

    const { body } = await call(server, "GET /v1/kv/color?raw&stale");
    expect([body, server.isVoter], `${path}: ${server.exitMessage}`).toEqual(["blue", true]);
  }
  expect(refused).toEqual(["/data/raft/wal"]);
});

// This is a limit that docs/internals/guarantees.md names.
test(
  "the simulation detects a voter that starts without its term",
  { tags: "extended" },
  async () => {
    await using cluster = await startDefaultCluster("lost evidence");
    const { clock, agents } = cluster;
    const server = agents[0] as SimAgent;
    for (const agent of agents) agent.crash();
    for (const path of ["/data/raft", "/data/expected"]) server.disk.lose(path);

    void server.start();
    await expect(clock.run(1000)).rejects.toThrow("the voter s1 has started without its term");
  },
);
