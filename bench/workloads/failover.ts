/** The time without writes after a crash of the leader. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { startClusters, type Cluster } from "../harness/cluster.ts";
import { send, waitFor } from "../harness/requests.ts";
import type { Comparison } from "../harness/workload.ts";

const ATTEMPT_INTERVAL_MS = 25;
/** Time for the server that was restarted last to rejoin. */
const PAUSE_MS = 1000;

/** The autopilot of Consul can remove a crashed server, which then returns without a vote. */
const waitForThreeVoters = ({ servers }: Cluster) =>
  waitFor("three voters", async () => {
    const { Servers } = (
      await send(servers[0].url, { path: "/v1/operator/raft/configuration" })
    ).json<{ Servers: { Voter: boolean }[] }>();
    return Servers.filter(({ Voter }) => Voter).length === 3;
  });

async function failOver(cluster: Cluster, value: string) {
  const { kv } = cluster;
  if (cluster.product.name !== "etcd") await waitForThreeVoters(cluster);
  const leader = await cluster.leader();
  const { url } = await cluster.follower();
  await send(leader.url, kv.put("before", value));
  const killedAt = performance.now();
  await leader.program.stop();
  // Attempts overlap, because a server can hold a request for seconds.
  let writtenAt: number | undefined;
  const attempt = () => {
    send(url, kv.put("after", value)).then(
      () => (writtenAt ??= performance.now()),
      () => {},
    );
    return writtenAt;
  };
  try {
    const firstWriteAt = await waitFor("a write after the crash", attempt, {
      intervalMs: ATTEMPT_INTERVAL_MS,
    });
    const read = await waitFor("a read", () => send(url, kv.get("before", "consistent")));
    assert.equal(kv.valueOf(read), value, "an acknowledged write is lost");
    return firstWriteAt - killedAt;
  } finally {
    leader.start();
    await leader.waitUntilWritable();
  }
}

export const failoverWorkload: Comparison = {
  name: "failover",
  title: "Failover",
  describe:
    () => `The time from \`kill -9\` of the leader of three servers until a follower acknowledges a write. Election timers are random, so rounds differ.
    The default \`raft_multiplier\`, 5, makes the timers five times as long.`,
  limitSeconds: 150,
  compares: ["previous", "etcd"],
  rows: { failover: { title: "Crash of the leader until a write", unit: "ms", better: "lower" } },
  async run({ products, rounds, directory, inOrder, record, fail }) {
    const clusters = await startClusters(products, directory, { servers: 3 });
    for (let round = 1; round <= rounds; round++) {
      await sleep(PAUSE_MS);
      for (const cluster of inOrder(round, clusters)) {
        const { name } = cluster.product;
        await failOver(cluster, `round ${round}`).then(
          (ms) => record("failover", name, ms),
          (error) => fail("failover", name, error),
        );
      }
    }
  },
};
