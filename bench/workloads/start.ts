/** The start of an agent and of a command, and the memory of idle agents. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { Cluster, type Agent } from "../harness/cluster.ts";
import { runCommand } from "../harness/processes.ts";
import { send, waitFor } from "../harness/requests.ts";
import { median } from "../harness/statistics.ts";
import { range } from "../harness/workload-data.ts";
import type { Comparison, Context, Product } from "../harness/workload.ts";

const STARTS = 3;
const IDLE_SECONDS = 15;

/** The bare program's `kv get`. */
const BARE_GET = `require("node:net").connect(8500, process.argv[1])
  .on("data", (response) => { console.log(atob(/"Value":"(.*?)"/.exec(response)[1])); process.exit(); })
  .write("GET /v1/kv/key HTTP/1.1\\r\\n\\r\\n")`;

async function timeStart(product: Product, directory: string) {
  const cluster = new Cluster(product, directory, "s1", { isDev: true });
  const [agent] = cluster.servers;
  agent.start();
  await waitFor(`a leader of ${product.name}`, () => agent.isLeader(), { intervalMs: 2 });
  const startMs = performance.now() - agent.program.startedAt;
  await send(agent.url, cluster.kv.put("key", "value"));
  // The agent finishes its start first.
  await sleep(100);
  const [program] = product.command;
  const args =
    product.name === "bare"
      ? ["-e", BARE_GET, agent.address]
      : ["kv", "get", `-http-addr=${agent.url}`, "key"];
  const before = performance.now();
  assert.equal(await runCommand([program, ...args]), "value\n");
  const commandMs = performance.now() - before;
  await cluster.stop();
  return { startMs, commandMs };
}

/** Idle agents hardly affect each other, so those of all rounds wait at the same time. */
async function measureIdle({ products, rounds, directory, record }: Context) {
  const measure = async (product: Product) => {
    const hasClients = product.name !== "etcd" && product.name !== "bare";
    const cluster = await new Cluster(product, directory, hasClients ? "s1 c1" : "s1").start();
    await sleep(IDLE_SECONDS * 1000);

    const recordMemory = (id: string, { program }: Agent) =>
      record(id, product.name, program.residentMB(), { privateMB: program.privateMB() });
    recordMemory("idle-server", cluster.servers[0]);
    if (product.name !== "etcd") {
      recordMemory("idle-client", hasClients ? cluster.client() : cluster.servers[0]);
    }
  };
  await Promise.all(
    range(rounds).map(async (round) => {
      await sleep(round * 1000);
      await Promise.all(products.map(measure));
    }),
  );
}

export const startWorkload: Comparison = {
  name: "start",
  title: "Start and idle agents",
  describe: () =>
    `Memory is the resident set size, which includes the pages of the executable, after ${IDLE_SECONDS} s without requests.`,
  fullRounds: 5,
  limitSeconds: 90,
  compares: ["etcd", "bare"],
  rows: {
    start: { title: "`agent -dev` until it has a leader", unit: "ms", better: "lower" },
    command: { title: "`kv get` command", unit: "ms", better: "lower" },
    "idle-server": { title: "Memory of an idle server", unit: "MB", better: "lower" },
    "idle-client": { title: "Memory of an idle client agent", unit: "MB", better: "lower" },
  },
  async run(context) {
    const { rounds, directory, inOrder, record } = context;
    const products = context.products.filter(({ name }) => name !== "etcd");
    // Reads the executables into the page cache.
    for (const product of products) await timeStart(product, directory);
    for (let round = 1; round <= rounds; round++) {
      for (const product of inOrder(round, products)) {
        const times = [];
        while (times.length < STARTS) times.push(await timeStart(product, directory));
        record("start", product.name, median(times.map(({ startMs }) => startMs)));
        record("command", product.name, median(times.map(({ commandMs }) => commandMs)));
      }
    }
    await measureIdle(context);
  },
};
