/**
 * Measures the event loop delay of the leader of three servers under the load of thousands of client agents: first while
 * all register their services, then while they sync, update checks and watch services. The clients are simulated: each has
 * an RPC connection and sends the requests of an agent's anti-entropy, but does not gossip.
 *
 *     node bench/many-clients.mjs [--nodes 5000] [--services 10] [--seconds 30]      after `npm run build`
 *
 * The servers use 127.9.1.1 to 127.9.1.3. "late" is the delay by the clock. "own" counts only the server's CPU time during
 * the delay; use it on a machine that also runs other programs.
 */
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { ZERO_CHECK, DEFAULT_SERVICE } from "../dist/model/index.js";
import { testMemory } from "../dist/limits/testkit.js";
import { noLogger } from "../dist/platform/index.js";
import { nodePlatform } from "../dist/platform/node/index.js";
import { DEFAULT_QUERY, RpcPool } from "../dist/rpc/index.js";
import { residentMiB, sleep, startCluster } from "./cluster.mjs";
import { checkoutNode } from "../scripts/node-programs.mjs";

const { values } = parseArgs({
  options: {
    nodes: { type: "string", default: "5000" },
    services: { type: "string", default: "10" },
    seconds: { type: "string", default: "30" },
  },
});
const NODES = Number(values.nodes);
const SERVICES_PER_NODE = Number(values.services);
const STEADY_MS = 1000 * Number(values.seconds);
/** Agents that register at the same time. */
const CONCURRENT_REGISTRATIONS = 64;
const SERVICE_NAMES = 500;
const WATCHERS = 200;
/** Rate of all agents together. In a cluster of 5,000 nodes each agent syncs every seven minutes, so this is many times the usual rate. */
const SYNCS_PER_S = 100;
const CHECK_UPDATES_PER_S = 200;

const { clock, scheduler, network } = nodePlatform();
const launcher = fileURLToPath(new URL("../bin/launch.cjs", import.meta.url));
const delayMonitor = fileURLToPath(new URL("event-loop-delay.cjs", import.meta.url));

/** Returns the delays since the last call. */
const fetchDelays = async ({ process }) => {
  process.send("delays");
  return (await once(process, "message"))[0];
};

class SimulatedAgent {
  constructor(i, { address }) {
    this.name = `node-${i}`;
    this.id = randomUUID();
    this.ownAddress = `10.${i >> 16}.${(i >> 8) & 255}.${i & 255}`;
    this.server = { name: address, address: `${address}:8300` };
    const dial = (to, _datacenter, signal) =>
      network.connect({ host: to.split(":")[0], port: 8300 }, { signal });
    this.pool = new RpcPool({
      memory: testMemory(),
      clock,
      scheduler,
      logger: noLogger,
      datacenter: "dc1",
      dial,
    });
    this.services = Array.from({ length: SERVICES_PER_NODE }, (_, at) => {
      const Service = `service-${(i * SERVICES_PER_NODE + at) % SERVICE_NAMES}`;
      return { ...DEFAULT_SERVICE, ID: `${Service}-${at}`, Service, Port: 8000 + at, Tags: ["v1"] };
    });
  }
  call(method, args) {
    return this.pool.call(this.server, method, args);
  }
  check({ ID, Service }, Status, Output) {
    const owner = { Node: this.name, ServiceID: ID, ServiceName: Service, ServiceTags: ["v1"] };
    return { ...ZERO_CHECK, ...owner, CheckID: `service:${ID}`, Name: "alive", Status, Output };
  }
  register(Service, Checks) {
    return this.call("Catalog.Register", {
      Datacenter: "dc1",
      ID: this.id,
      Node: this.name,
      Address: this.ownAddress,
      TaggedAddresses: null,
      NodeMeta: null,
      Locality: null,
      Service,
      Check: null,
      Checks,
      SkipNodeUpdate: false,
    });
  }
  registerAll() {
    const register = (service) => this.register(service, [this.check(service, "passing", "ok")]);
    return Promise.all(this.services.map(register));
  }
  async sync() {
    const query = { ...DEFAULT_QUERY, Consistency: "stale", Node: this.name };
    await this.call("Catalog.NodeServices", query);
    await this.call("Health.NodeChecks", query);
  }
  updateCheck(count) {
    const service = this.services[count % this.services.length];
    const status = count % 2 === 0 ? "passing" : "critical";
    return this.register(null, [this.check(service, status, `run ${count}`)]);
  }
  /** Repeats a blocking query for a service until it fails, which happens when the servers stop. */
  async watch(ServiceName) {
    const query = {
      ...DEFAULT_QUERY,
      ServiceName,
      ServiceTags: [],
      NodeMetaFilters: {},
      Status: "any",
    };
    for (let MinQueryIndex = 0; ;) {
      const response = await this.call("Health.ServiceNodes", { ...query, MinQueryIndex });
      MinQueryIndex = response.meta.Index;
      responseCount += 1;
    }
  }
}

/** Number of responses to blocking queries. */
let responseCount = 0;
let failures = 0;
const countFailure = () => (failures += 1);

/** Runs `send` at a constant rate, without waiting for earlier calls. */
async function repeatAtRate(perSecond, send) {
  const startedAt = performance.now();
  const pending = new Set();
  let count = 0;
  while (performance.now() - startedAt < STEADY_MS) {
    for (
      const due = ((performance.now() - startedAt) / 1000) * perSecond;
      count < due;
      count += 1
    ) {
      const done = send(count)
        .catch(countFailure)
        .finally(() => pending.delete(done));
      pending.add(done);
    }
    await sleep(5);
  }
  await Promise.all(pending);
  return count;
}

/** Prints a row with the rate of calls and the leader's event loop delay during `run`. */
async function measurePhase(name, leader, run) {
  await fetchDelays(leader);
  const startedAt = performance.now();
  const calls = await run();
  const seconds = (performance.now() - startedAt) / 1000;
  const { late, own } = await fetchDelays(leader);
  const cells = [late.p50, late.p99, late.max, own.p99, own.max].map((ms) => ms.toFixed(1));
  const rate = Math.round(calls / seconds);
  console.log(
    `| ${[name, calls, rate, ...cells, Math.round(residentMiB(leader)), failures].join(" | ")} |`,
  );
}

const cluster = await startCluster({
  command: [checkoutNode(), "--require", delayMonitor, launcher],
  subnet: 1,
  config: { limits: { rpc_max_conns_per_client: NODES + 100 } },
  channel: true,
});
const { leader } = cluster;
try {
  const agents = Array.from(
    { length: NODES },
    (_, i) => new SimulatedAgent(i, cluster.agents[i % 3]),
  );
  console.log(
    "| clients | calls | a second | late p50 ms | p99 | max | own p99 | max | leader MiB | failed |",
  );
  console.log("|---|--:|--:|--:|--:|--:|--:|--:|--:|--:|");
  await measurePhase("register", leader, async () => {
    let next = 0;
    const worker = async () => {
      while (next < agents.length) await agents[next++].registerAll().catch(countFailure);
    };
    await Promise.all(Array.from({ length: CONCURRENT_REGISTRATIONS }, worker));
    return NODES * SERVICES_PER_NODE;
  });
  const agentFor = (count) => agents[(count * 7919) % NODES];
  for (let i = 0; i < WATCHERS; i += 1)
    agentFor(i)
      .watch(`service-${i % SERVICE_NAMES}`)
      .catch(() => {});
  await sleep(1000);
  await measurePhase("sync, update checks, watch", leader, async () => {
    const syncs = repeatAtRate(SYNCS_PER_S, (count) => agentFor(count).sync());
    const updates = repeatAtRate(CHECK_UPDATES_PER_S, (count) =>
      agentFor(count).updateCheck(count),
    );
    return 2 * (await syncs) + (await updates);
  });
  console.log(`\n${responseCount} responses to ${WATCHERS} watchers.`);
} finally {
  await cluster.stop();
}
process.exit();
