/** Reads, DNS, registrations and blocking queries at one server. */
import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { decode, encode } from "dns-packet";
import { forEachRound, type Cluster } from "../harness/cluster.ts";
import { loadDns, loadHttp, measureInTurns, type Case } from "../harness/load.ts";
import { send, sendAll, type HttpRequest } from "../harness/requests.ts";
import { median } from "../harness/statistics.ts";
import { timeWatchers } from "../harness/watchers.ts";
import { KEYS, putJson, range, registration, VALUE } from "../harness/workload-data.ts";
import type { Comparison, ProductName } from "../harness/workload.ts";

const health = (size: number) => `/v1/health/service/web${size}`;
/** The number of items in the response, by the target of a request. */
const LISTS = {
  [health(3)]: 3,
  [`${health(20)}?passing`]: 20,
  [`${health(200)}?passing`]: 200,
};

/** A DNS question, with the number of records in its response. */
interface Question {
  readonly name: string;
  readonly type: "A" | "SRV";
  readonly answerCount: number;
}
const A_QUESTION: Question = { name: "web3.service.consul", type: "A", answerCount: 3 };
const SRV_QUESTION: Question = { name: "web20.service.consul", type: "SRV", answerCount: 20 };

/** Makes each write a change. */
let lastPort = 10_000;

async function queryDns(address: string, { name, type }: Question): Promise<Buffer> {
  const additionals = [{ type: "OPT", name: ".", udpPayloadSize: 4096 }];
  const socket = createSocket("udp4");
  socket.send(
    encode({
      type: "query",
      id: 0,
      flags: 0,
      questions: [{ name, type, class: "IN" }],
      additionals,
    }),
    8600,
    address,
  );
  const response = once(socket, "message", { signal: AbortSignal.timeout(5000) });
  return (await response.finally(() => socket.close()))[0];
}

/** Loads the data, and checks the responses. The bare program stores those of Rollcall. */
async function prepare(
  { kv, product, servers: [{ url, address }] }: Cluster,
  responses: HttpRequest[],
) {
  await sendAll(
    url,
    KEYS.map((key) => kv.put(key, VALUE)),
  );
  assert.equal(kv.valueOf(await send(url, kv.get("bench/0"))), VALUE);
  if (product.name === "etcd") return;
  await sendAll(url, [
    ...[3, 20, 200].flatMap((size) =>
      range(size).map((i) => registration(i, `web${size}`, `web${size}`)),
    ),
    ...range(1000).map((i) => registration(i % 200, `service-${i}`, `service-${i}`)),
  ]);
  if (product.name === "bare") await sendAll(url, responses);
  for (const [path, length] of Object.entries(LISTS)) {
    const { json, bytes } = await send(url, { path });
    assert.equal(Object.keys(json<object>()).length, length, `${product.name}: items of ${path}`);
    if (product.name === "rollcall") {
      responses.push({ method: "PUT", path: `/bare${path.split("?")[0]}`, body: bytes });
    }
  }
  for (const question of [A_QUESTION, SRV_QUESTION]) {
    const body = await queryDns(address, question);
    assert.equal(
      decode(body).answers.length,
      question.answerCount,
      `${product.name}: answers to ${question.name}`,
    );
    if (product.name === "rollcall") responses.push({ method: "PUT", path: "/bare/dns", body });
  }
}

const rate = (
  title: string,
  connections: number,
  requestsOf: (cluster: Cluster) => HttpRequest[],
  without: readonly ProductName[] = ["etcd"],
): Case => ({
  title,
  unit: "/s",
  better: "higher",
  without,
  measure: (cluster, seconds) =>
    loadHttp(cluster.servers[0], requestsOf(cluster), connections, seconds),
});
/** Alternates between two ports for each instance. */
const changes = (count: number, requestOf: (i: number, port: number) => HttpRequest) =>
  [++lastPort, ++lastPort].flatMap((port) => range(count).map((i) => requestOf(i, port)));

const dns = (title: string, question: Question): Case => ({
  title,
  unit: "/s",
  better: "higher",
  without: ["etcd"],
  measure: ({ servers }, seconds) =>
    loadDns(servers[0], `${question.name} ${question.type}`, seconds),
});

const watchers = (
  title: string,
  path: string,
  writeOf: (cluster: Cluster, port: number) => HttpRequest,
): Case => ({
  title,
  unit: "ms",
  better: "lower",
  without: ["etcd"],
  async measure(cluster, seconds) {
    const writes = range(3 * seconds).map(() => writeOf(cluster, ++lastPort));
    return { value: median(await timeWatchers(cluster.servers[0], path, 1000, writes)) };
  },
});

async function readAfterChange({ servers: [{ url }] }: Cluster, seconds: number) {
  const times = [];
  while (times.length < 40 * seconds) {
    await send(url, registration(0, "web200", "web200", ++lastPort));
    const start = performance.now();
    const { bytes } = await send(url, { path: `${health(200)}?passing` });
    times.push(performance.now() - start);
    assert(bytes.includes(`"Port":${lastPort}`), "the response lacks the change");
  }
  return { value: median(times) };
}

const rows: Record<string, Case> = {
  "kv-read": rate("KV read", 16, ({ kv }) => KEYS.map((key) => kv.get(key)), []),
  "health-20": rate("Health, 20 instances", 8, () => [{ path: `${health(20)}?passing` }]),
  "health-changed": {
    title: "Health, 200 instances, after a change",
    unit: "ms",
    better: "lower",
    without: ["etcd", "bare"],
    measure: readAfterChange,
  },
  "dns-a": dns("DNS, 3 A records", A_QUESTION),
  "dns-srv": dns("DNS, 20 SRV records", SRV_QUESTION),
  "catalog-register": rate("Registration in the catalog", 16, () =>
    changes(1000, (i, port) => registration(i % 200, `service-${i}`, `service-${i}`, port)),
  ),
  "agent-register": rate("Registration at the agent", 16, () =>
    changes(100, (i, Port) =>
      putJson("/v1/agent/service/register", { Name: `service-${i}`, Port, Tags: ["v1"] }),
    ),
  ),
  "watch-key": watchers("1,000 watchers of a key", "/v1/kv/bench/0", ({ kv }, port) =>
    kv.put("bench/0", String(port).padEnd(256, "x")),
  ),
  "watch-service": watchers("1,000 watchers of a service", health(3), (_, port) =>
    registration(0, "web3", "web3", port),
  ),
};

export const serverWorkload: Comparison = {
  name: "server",
  title: "One server",
  describe:
    () => `1,000 keys of 256 B, and 1,000 services on 200 nodes. KV reads and registrations use 16 connections, and lists 8. DNS has 64 open queries over UDP.
    Rollcall caches encoded results, so repeated reads are its best case; "after a change" is the time of one read without that cache.
    Watchers are blocking queries, timed from the write to the last response.`,
  limitSeconds: 1200,
  compares: ["etcd", "bare"],
  rows,
  async run(context) {
    await forEachRound(context, "s1", {}, async (clusters, round) => {
      const responses: HttpRequest[] = [];
      for (const cluster of clusters) await prepare(cluster, responses);
      await measureInTurns(context, context.inOrder(round, clusters), rows);
    });
  },
};
