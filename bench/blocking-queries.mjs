/**
 * Measures very many blocking queries for one key: the memory of the servers, and the time from a write until the last response.
 * The queries come from simulated client agents, each with its own RPC connections. They wait at the leader, then at both followers.
 *
 *     node bench/blocking-queries.mjs [--queries 100000] [--agents 1000] [--program PATH]      after `npm run build`
 *
 * `--program` can also be Consul. The agents run in this process, so that their work is a part of the times.
 */
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { testMemory } from "../dist/limits/testkit.js";
import { noLogger } from "../dist/platform/index.js";
import { nodePlatform } from "../dist/platform/node/index.js";
import { DEFAULT_QUERY, RpcPool } from "../dist/rpc/index.js";
import { cpuMs, residentMiB, sleep, startCluster } from "./cluster.mjs";

const { values } = parseArgs({
  options: {
    queries: { type: "string", default: "100000" },
    agents: { type: "string", default: "1000" },
    program: {
      type: "string",
      default: fileURLToPath(new URL("../bin/rollcall", import.meta.url)),
    },
  },
});
const QUERIES = Number(values.queries);
const AGENTS = Number(values.agents);
const WRITES = 3;
const { clock, scheduler, network } = nodePlatform();
const dial = (to, _datacenter, signal) =>
  network.connect({ host: to.split(":")[0], port: 8300 }, { signal });

const sumOf = (agents, measure) => agents.reduce((sum, agent) => sum + measure(agent), 0);
const cpuOf = (agents) => sumOf(agents, ({ process }) => cpuMs(process.pid));

/** Resolves when the servers have received all queries, and so use hardly any CPU time. */
async function untilIdle(agents) {
  for (let before = -Infinity; cpuOf(agents) - before > 50; await sleep(500))
    before = cpuOf(agents);
}

async function measure(name, selectServers, Consistency) {
  const config = { limits: { rpc_max_conns_per_client: 2 * AGENTS + 100 }, log_level: "ERR" };
  const { agents, leader, stop } = await startCluster({
    command: [values.program],
    subnet: 61,
    config,
  });
  process.once("exit", stop);
  try {
    const api = `http://${leader.address}:8500/v1`;
    const write = (body) => fetch(`${api}/kv/watched`, { method: "PUT", body });
    const readTerm = async () =>
      Number((await (await fetch(`${api}/agent/self`)).json()).Stats.raft.term);
    const servers = selectServers(agents, leader);
    const pools = Array.from(
      { length: AGENTS },
      () =>
        new RpcPool({
          memory: testMemory(),
          clock,
          scheduler,
          logger: noLogger,
          datacenter: "dc1",
          dial,
        }),
    );
    await write("0");
    const [term, idleMiB] = [await readTerm(), sumOf(servers, residentMiB)];
    let [heldMiB, slowestMs, slowestCpuMs] = [0, 0, 0];
    for (let value = 1; value <= WRITES; value += 1) {
      const MinQueryIndex = Number(
        (await fetch(`${api}/kv/watched`)).headers.get("x-consul-index"),
      );
      const query = { ...DEFAULT_QUERY, Key: "watched", MinQueryIndex, Consistency };
      const waiting = [];
      for (const [at, pool] of pools.entries()) {
        const { address } = servers[at % servers.length];
        const server = { name: address, address: `${address}:8300` };
        for (let i = 0; i < QUERIES / AGENTS; i += 1)
          waiting.push(pool.call(server, "KVS.Get", query));
        await sleep(5);
      }
      await untilIdle(agents);
      heldMiB = Math.max(heldMiB, sumOf(servers, residentMiB));
      const [startedAt, cpuBefore] = [performance.now(), cpuOf(agents)];
      await write(String(value));
      const responses = await Promise.all(waiting);
      slowestMs = Math.max(slowestMs, performance.now() - startedAt);
      slowestCpuMs = Math.max(slowestCpuMs, cpuOf(agents) - cpuBefore);
      if (responses.some(({ meta }) => meta.Index <= MinQueryIndex))
        throw new Error("a query ended before the write");
    }
    const cells = [
      heldMiB,
      (1024 * 1024 * (heldMiB - idleMiB)) / QUERIES,
      slowestMs,
      slowestCpuMs,
      (await readTerm()) - term,
    ];
    console.log(
      `| ${name} | ${cells.map((cell) => Math.round(cell).toLocaleString("en")).join(" | ")} |`,
    );
  } finally {
    await stop();
  }
}

const followers = (agents, leader) => agents.filter((agent) => agent !== leader);
console.log(
  `| ${QUERIES.toLocaleString("en")} queries wait at | their resident MiB | bytes/query | last response, ms | CPU ms of all servers | elections |`,
);
console.log("| --- | --: | --: | --: | --: | --: |");
await measure("the leader", (_, leader) => [leader], DEFAULT_QUERY.Consistency);
await measure("two followers", followers, DEFAULT_QUERY.Consistency);
await measure("two followers, stale", followers, "stale");
process.exit(0);
