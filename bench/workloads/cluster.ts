/** Transactions and linearizable reads in a cluster of three servers. */
import assert from "node:assert/strict";
import { forEachRound, type Cluster } from "../harness/cluster.ts";
import { loadHttp, measureInTurns, type Case } from "../harness/load.ts";
import { send, sendAll, type HttpRequest } from "../harness/requests.ts";
import { KEYS, newValues, range, VALUE, type KvApi } from "../harness/workload-data.ts";
import type { Comparison } from "../harness/workload.ts";

const transaction = (kv: KvApi, group: number, value: string) =>
  kv.putAll(range(64).map((i) => [`txn/${group}/${i}`, value]));
const transactions = (kv: KvApi) =>
  newValues().flatMap((value) => range(20).map((group) => transaction(kv, group, value)));
const consistentReads = (kv: KvApi) => KEYS.map((key) => kv.get(key, "consistent"));

async function prepare(cluster: Cluster) {
  const { kv } = cluster;
  const { url } = await cluster.leader();
  await sendAll(
    url,
    KEYS.map((key) => kv.put(key, VALUE)),
    64,
  );
  assert.equal(kv.resultsOf(await send(url, transaction(kv, 0, VALUE))).length, 64);
  const read = await send((await cluster.follower()).url, kv.get("txn/0/63", "consistent"));
  assert.equal(kv.valueOf(read), VALUE);
}

const rate = (
  title: string,
  role: "leader" | "follower",
  connections: number,
  requestsOf: (kv: KvApi) => HttpRequest[],
) => ({
  title,
  unit: "/s",
  better: "higher" as const,
  measure: async (cluster: Cluster, seconds: number) =>
    loadHttp(await cluster[role](), requestsOf(cluster.kv), connections, seconds),
});

const cases: Record<string, Case> = {
  transaction: rate("Transaction of 64 writes, 4 clients", "leader", 4, transactions),
  "follower-read-1": rate(
    "Consistent read at a follower, 1 client",
    "follower",
    1,
    consistentReads,
  ),
  "follower-read-64": rate(
    "Consistent read at a follower, 64 clients",
    "follower",
    64,
    consistentReads,
  ),
};

export const clusterWorkload: Comparison = {
  name: "cluster",
  title: "Three servers",
  describe: () =>
    `Values have 256 B. Transactions go to the leader, and a majority syncs each before its response.`,
  limitSeconds: 720,
  compares: ["etcd", "bare"],
  rows: cases,
  async run(context) {
    await forEachRound(context, "s1 s2 s3", {}, async (clusters, round) => {
      for (const cluster of clusters) await prepare(cluster);
      await measureInTurns(context, context.inOrder(round, clusters), cases);
    });
  },
};
