/**
 * Simulates a datacenter of thousands of agents in virtual time, and checks the catalog while
 * agents join, leave and crash. Exits with 1 if the catalog is wrong, a state store violates its
 * invariants at the end, the leader changes, or one of its steps takes more than 100 ms.
 *
 * Run `npm run build` first. The defaults are 5000 agents, 10 rounds and the seed 1:
 *
 *     npx node --max-old-space-size=8000 scripts/sim/large-datacenter.ts
 *       [--agents N] [--rounds N] [--seed N]
 *
 * The three servers, and the clients that join and leave, are complete agents. The others run
 * memberlist, relay Serf's messages, and register a service by RPC: the member lists of 5,000
 * complete agents would have 25 million entries.
 *
 * A step is a timer or a packet with all work that follows from it. Its time is real; with Node 24
 * it is CPU time, which other programs disturb less. The limit does not count pauses of the garbage
 * collector, since the heap contains all agents; the output shows both.
 */
import { PerformanceObserver, type PerformanceEntry } from "node:perf_hooks";
import { parseArgs } from "node:util";
import { simWorld, type SimAgent } from "../../dist/agent/simulation/world.testkit.js";
import { parseIp } from "../../dist/encoding/go/index.js";
import { retransmitLimit, TransmitQueue, type GossipMember } from "../../dist/gossip/index.js";
import { encodeTags } from "../../dist/gossip/serf/wire/index.js";
import {
  hostAt,
  noopDelegate,
  PORT,
  SharedMemberCache,
  SIM_PROFILE,
  SimCluster,
  VSN,
  type SimNode,
} from "../../dist/gossip/testkit.js";
import { DEFAULT_SERVICE, ZERO_CHECK } from "../../dist/model/index.js";
import { testMemory } from "../../dist/limits/testkit.js";
import { noLogger, type Clock } from "../../dist/platform/index.js";
import { LONG_JOB_RATE } from "../../dist/platform/sim/index.js";
import {
  DEFAULT_QUERY,
  RpcPool,
  type DialServer,
  type MethodName,
  type Methods,
} from "../../dist/rpc/index.js";
import { clientTags } from "../../dist/rpc/wire/index.js";
import { required } from "../required.ts";
import { median, nodeAt } from "./gossip-pool.ts";

const { values } = parseArgs({
  options: {
    agents: { type: "string", default: "5000" },
    rounds: { type: "string", default: "10" },
    seed: { type: "string", default: "1" },
  },
});
const AGENTS = Number(values.agents);
const STEP_MAX_MS = 100;
/** Of each round, in which one complete client joins and the previous one leaves. */
const CRASHES = 5;
const ROUND_MS = 5000;
const WAIT_MAX_MS = 180_000;
const SERVERS = ["10.200.0.1", "10.200.0.2", "10.200.0.3"];

const idOf = (number: number) => `00000000-0000-4000-8000-${String(number).padStart(12, "0")}`;
const members = Array.from({ length: AGENTS }, (_, at): GossipMember => {
  const tags = clientTags({
    Datacenter: "dc1",
    Segment: "",
    NodeID: idOf(at),
    Build: "1.16.4:",
    Acls: "disabled",
  });
  const addr = required(parseIp(hostAt(at)), "the address");
  return {
    name: `n${at}`,
    addr,
    port: PORT,
    meta: encodeTags(tags),
    vsn: VSN,
    state: "alive",
    incarnation: 1,
  };
});

/** By the name of a member that has crashed or joined: the times at which the agents noticed it. */
const noticed = new Map<string, { startMs: number; times: number[] }>();
const falseDeaths = new Set<string>();

function delegateOf(name: string) {
  const queue = new TransmitQueue({ maxMessages: 64 });
  const transmitLimit = retransmitLimit(SIM_PROFILE.retransmitMult, AGENTS);
  const relayed = new Set<string>();
  return noopDelegate({
    meta: () => required(members[Number(name.slice(1))], name).meta,
    onUserMessage: (bytes) => {
      const text = Buffer.from(bytes).toString("latin1");
      if (!relayed.has(text)) queue.add(Uint8Array.from(bytes));
      relayed.add(text);
    },
    broadcasts: (overheadBytes, limitBytes) =>
      queue.take({ overheadBytes, limitBytes, transmitLimit }),
    onJoin: (member) => noticed.get(`join ${member.name}`)?.times.push(clock.now()),
    onLeave: (member) => {
      noticed.get(`crash ${member.name}`)?.times.push(clock.now());
      if (expected.get(member.name) === "passing") falseDeaths.add(member.name);
    },
  });
}

const cluster = new SimCluster({
  seed: values.seed,
  options: (name) => ({ delegate: delegateOf(name) }),
});
const { world } = cluster;
const { clock, scheduler } = world;
world.network.links.everywhere({ latency: { kind: "uniform", minMs: 0.2, maxMs: 2 } });

const cpuMs = () => {
  const usage = process.threadCpuUsage?.();
  return usage === undefined ? performance.now() : (usage.user + usage.system) / 1000;
};

/** A step of the leader: its CPU time, and its real start and end. */
interface Step {
  readonly ms: number;
  readonly startedAt: number;
  readonly endedAt: number;
}

interface Steps {
  leader: string | undefined;
  elections: number;
  /** Whether the leader has worked in the current step. */
  isLeaders: boolean;
  /** The CPU time at the start of the current step. */
  startMs: number;
  startedAt: number;
  /** The steps of the leader that took more than 1 ms. */
  long: Step[];
}

const steps: Steps = {
  leader: undefined,
  elections: 0,
  isLeaders: false,
  startMs: 0,
  startedAt: 0,
  long: [],
};
const after = clock.after.bind(clock);
clock.after = (delayMs, fire) =>
  after(delayMs, () => {
    endStep();
    steps.startMs = cpuMs();
    steps.startedAt = performance.now();
    fire();
  });

function endStep() {
  const ms = steps.isLeaders ? cpuMs() - steps.startMs : 0;
  if (ms > 1) steps.long.push({ ms, startedAt: steps.startedAt, endedAt: performance.now() });
  steps.isLeaders = false;
}

/** Advances the time. The work of this script afterwards is no part of the last step. */
async function run(durationMs: number) {
  await clock.run(durationMs);
  endStep();
}

const pauses: PerformanceEntry[] = [];
new PerformanceObserver((list) => pauses.push(...list.getEntries())).observe({ type: "gc" });

/** Returns the longest of the steps in ms, with and without the pauses of the garbage collector. */
function longestOf(long: readonly Step[]) {
  const pausedMs = ({ startedAt, endedAt }: Step) =>
    pauses
      .filter(({ startTime }) => startTime >= startedAt && startTime < endedAt)
      .reduce((sum, { duration }) => sum + duration, 0);
  return {
    totalMs: long.reduce((max, { ms }) => Math.max(max, ms), 0),
    ownMs: long.reduce((max, step) => Math.max(max, step.ms - pausedMs(step)), 0),
  };
}

const complete = simWorld(values.seed, {
  beside: world,
  longJobRate: LONG_JOB_RATE,
  dropsLines: true,
  checksOnlyAtEnd: true,
  onEvent: ({ name, exitMessage }, event) => {
    if (event === "exited") throw new Error(`${name}: ${exitMessage}`);
    if (event !== "is leader") return;
    steps.leader = name;
    steps.elections += 1;
  },
});

function startComplete(name: string, host: string, flags: readonly string[]): Promise<SimAgent> {
  const clockOf = (own: Clock): Clock => {
    // Every step of the leader reads its clock.
    const now = own.now.bind(own);
    own.now = () => {
      if (steps.leader === name) steps.isLeaders = true;
      return now();
    };
    return own;
  };
  expected.set(name, "passing");
  return complete.add(name, { host, flags, isServer: false, stretch: { clockOf } }).startOrThrow();
}

function poolAt(host: string) {
  const network = world.network.at(host);
  const dial: DialServer = (to, _datacenter, signal) =>
    network.connect({ host: to.replace(/:.*/, ""), port: 8300 }, { signal });
  const pool = new RpcPool({
    memory: testMemory(),
    clock,
    scheduler,
    logger: noLogger,
    datacenter: "dc1",
    dial,
  });
  return <M extends MethodName>(server: string, method: M, args: Methods[M]["args"]) =>
    pool.call({ name: server, address: `${server}:8300` }, method, args);
}
const serverAt = (turn: number) => required(SERVERS[turn % SERVERS.length], "the server");
const observe = poolAt("10.200.1.1");
const sleep = (delayMs: number) => new Promise<void>((resolve) => clock.after(delayMs, resolve));

/**
 * By node: the status of its `serfHealth` check. All of them but the servers have one instance of
 * `web`.
 */
const expected = new Map(members.map(({ name }) => [name, "passing"]));

async function registerService({ name: Node, host }: SimNode, at: number) {
  await sleep(2 * at);
  const Service = { ...DEFAULT_SERVICE, ID: "web", Service: "web", Port: 80 };
  const Check = {
    ...ZERO_CHECK,
    Node,
    CheckID: "web",
    Name: "web",
    ServiceID: "web",
    Status: "passing",
  };
  const node = {
    Datacenter: "dc1",
    ID: idOf(at),
    Node,
    Address: host,
    TaggedAddresses: null,
    NodeMeta: null,
    Locality: null,
  };
  await poolAt(host)(serverAt(at), "Catalog.Register", {
    ...node,
    Service,
    Check,
    Checks: null,
    SkipNodeUpdate: false,
  });
}

/** Returns the nodes that differ from `expected` on any server. */
async function findWrongNodes() {
  const wrong = new Set<string>();
  for (const server of SERVERS) {
    const query = { ...DEFAULT_QUERY, Consistency: "stale" } as const;
    const { Dump } = (await observe(server, "Internal.NodeDump", query)).value;
    const found = new Map(Dump?.map((node) => [node.Node, node]));
    for (const name of new Set([...expected.keys(), ...found.keys()])) {
      const { Checks, Services } = found.get(name) ?? {};
      const status = Checks?.find(({ CheckID }) => CheckID === "serfHealth")?.Status;
      const hasService = Services?.some(
        ({ ID }) => ID === (name.startsWith("server") ? "consul" : "web"),
      );
      if (status !== expected.get(name) || hasService !== true) wrong.add(name);
    }
  }
  return [...wrong];
}

/**
 * Resolves with the longest step since the last call. The reads of the whole catalog do not count
 * as steps.
 */
async function waitForCatalog(title: string) {
  const startMs = clock.now();
  for (;;) {
    await run(5000);
    const long = steps.long.splice(0);
    const wrong = await clock.until(findWrongNodes());
    Object.assign(steps, { long, isLeaders: false });
    const seconds = Math.round((clock.now() - startMs) / 1000);
    if (wrong.length === 0) {
      const { totalMs, ownMs } = longestOf(steps.long.splice(0));
      console.log(
        `${title}: the catalog is right after ${seconds} s; longest step ${ownMs.toFixed(0)} ms, ${totalMs.toFixed(0)} ms with garbage collection`,
      );
      return ownMs;
    }
    console.error(`${title}, ${seconds} s: ${wrong.length} nodes differ, such as ${wrong[0]}`);
    if (clock.now() - startMs > WAIT_MAX_MS) process.exit(1);
  }
}

const shared = new SharedMemberCache(members, clock.now());
for (const [at, { name }] of members.entries()) await cluster.startNode(name, hostAt(at), shared);
await clock.run(5000);
const joinFlags = [`-retry-join=${hostAt(0)}:${PORT}`, "-hcl=ports { serf_wan = -1 dns = -1 }"];
for (const [at, host] of SERVERS.entries()) {
  await clock.until(
    startComplete(`server-${at}`, host, ["-server", "-bootstrap-expect=3", ...joinFlags]),
  );
}
while (steps.leader === undefined) await clock.run(1000);
await clock.until(Promise.all(cluster.nodes.map(registerService)));
const registrationStepMs = await waitForCatalog(`${AGENTS} agents register`);

let previous: SimAgent | undefined;
for (let round = 0; round < Number(values.rounds); round += 1) {
  for (let crash = 0; crash < CRASHES; crash += 1) {
    const node = nodeAt(cluster, 1 + Math.floor(world.random.float() * (cluster.nodes.length - 1)));
    expected.set(node.name, "critical");
    noticed.set(`crash ${node.name}`, { startMs: clock.now(), times: [] });
    await clock.until(cluster.kill(node));
  }
  const name = `client-${round}`;
  noticed.set(`join ${name}`, { startMs: clock.now(), times: [] });
  const flags = [`-retry-join=${serverAt(round)}`, '-hcl=service { name = "web" }'];
  const client = await clock.until(startComplete(name, `10.200.2.${round + 1}`, flags));
  const leaving = previous;
  if (leaving !== undefined) expected.delete(leaving.name);
  void leaving?.leave();
  previous = client;
  await run(ROUND_MS);
}
const churnStepMs = await waitForCatalog("agents join, leave and crash");

for (const kind of ["join", "crash"]) {
  const events = [...noticed].filter(([title]) => title.startsWith(kind)).map(([, event]) => event);
  const seconds = events.map(
    ({ startMs, times }) =>
      ((times[Math.floor(0.99 * cluster.nodes.length)] ?? Infinity) - startMs) / 1000,
  );
  const [middle, longest] = [median(seconds), Math.max(...seconds)].map((one) => one.toFixed(1));
  console.log(
    `99 % of the agents notice a ${kind} after ${middle} s (median of ${events.length}), at most ${longest} s`,
  );
}
console.log(`false deaths: ${falseDeaths.size}; changes of the leader: ${steps.elections - 1}`);
// Throws if a server's state store violates its invariants.
for (const agent of complete.agents) agent.crash();
const isFast = Math.max(registrationStepMs, churnStepMs) <= STEP_MAX_MS;
process.exit(isFast && falseDeaths.size === 0 && steps.elections === 1 ? 0 : 1);
