/** The time without writes after a crash of the leader. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { forEachRound, type Cluster } from "../harness/cluster.ts";
import { send, waitFor } from "../harness/requests.ts";
import type { Comparison } from "../harness/workload.ts";

const ATTEMPT_INTERVAL_MS = 25;
/** Time for the new servers to finish starting. */
const PAUSE_MS = 1000;

/** With fewer than three voters, the crash would cost the cluster its quorum. */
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

  const firstWriteAt = await waitFor("a write after the crash", attempt, {
    intervalMs: ATTEMPT_INTERVAL_MS,
  });
  const read = await waitFor("a read", () => send(url, kv.get("before", "consistent")));
  assert.equal(kv.valueOf(read), value, "an acknowledged write is lost");
  return firstWriteAt - killedAt;
}

export const failoverWorkload: Comparison = {
  name: "failover",
  title: "Failover",
  describe:
    () => `The time from \`kill -9\` of the leader of three servers until a follower acknowledges a write. Election timers are random, so rounds differ.
    The default \`raft_multiplier\`, 5, makes the timers five times as long.`,
  limitSeconds: 240,
  compares: ["previous", "etcd"],
  rows: { failover: { title: "Crash of the leader until a write", unit: "ms", better: "lower" } },
  async run(context) {
    const { inOrder, record, fail } = context;
    await forEachRound(context, { servers: 3 }, async (clusters, round) => {
      await sleep(PAUSE_MS);
      for (const cluster of inOrder(round, clusters)) {
        const { name } = cluster.product;
        await failOver(cluster, `round ${round}`).then(
          (ms) => record("failover", name, ms),
          (error) => fail("failover", name, error),
        );
      }
    });
  },
};
