/** The time without writes after a crash of the leader, with and without its restart. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { forEachRound, type Cluster } from "../harness/cluster.ts";
import { send, waitFor } from "../harness/requests.ts";
import type { Comparison, Context } from "../harness/workload.ts";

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

/**
 * Kills the leader, and returns the milliseconds until a follower acknowledges a write.
 *
 * @param isRestarted whether the killed server is started again at once, as a supervisor would
 */
async function failOver(cluster: Cluster, value: string, isRestarted: boolean) {
  const { kv } = cluster;
  if (cluster.product.name !== "etcd") await waitForThreeVoters(cluster);
  const leader = await cluster.leader();
  const { url } = await cluster.follower();
  await send(leader.url, kv.put("before", value));
  const killedAt = performance.now();
  await leader.program.stop();
  if (isRestarted) leader.start();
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

async function measure(context: Context, row: "failover" | "leader-restart") {
  const { inOrder, record, fail } = context;
  const isRestarted = row === "leader-restart";
  const options = { hasDefaultTimeouts: isRestarted };
  await forEachRound(context, "s1 s2 s3", options, async (clusters, round) => {
    await sleep(PAUSE_MS);
    for (const cluster of inOrder(round, clusters)) {
      const { name } = cluster.product;
      await failOver(cluster, `round ${round}`, isRestarted).then(
        (ms) => record(row, name, ms),
        (error) => fail(row, name, error),
      );
    }
  });
}

export const failoverWorkload: Comparison = {
  name: "failover",
  title: "Failover",
  describe:
    () => `The time from \`kill -9\` of the leader of three servers until a follower acknowledges a write. Election timers are random, so rounds differ.
    The default \`raft_multiplier\`, 5, makes the timers five times as long.`,
  fullRounds: 5,
  limitSeconds: 240,
  compares: ["etcd"],
  rows: { failover: { title: "Crash of the leader until a write", unit: "ms", better: "lower" } },
  run: (context) => measure(context, "failover"),
};

export const leaderRestartWorkload: Comparison = {
  name: "leader-restart",
  title: "Restarted leader",
  describe:
    () => `The time from \`kill -9\` of the leader of three idle servers until a follower acknowledges a write, if the leader is started again at once.
    It includes the start of the process. The servers have the default \`raft_multiplier\`.`,
  fullRounds: 5,
  limitSeconds: 480,
  rows: {
    "leader-restart": {
      title: "Crash and restart of the leader until a write",
      unit: "ms",
      better: "lower",
    },
  },
  run: (context) => measure(context, "leader-restart"),
};
