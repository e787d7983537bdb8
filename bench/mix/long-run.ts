/**
 * Runs the mix on Rollcall for a long time, to find leaks. Every five minutes, the last server and
 * the last client restart, another server becomes the leader, and the certificates of the agents
 * and the root of the service mesh are replaced.
 *
 *     npx node bench/mix/long-run.ts [--minutes 60]
 *       [--out DIRECTORY] [--rate-factor 1] [--instances 5000] [--minute-seconds 60]
 *
 * Run `npm run build` first. DIRECTORY receives `samples.jsonl`, with a line for each minute, and
 * the logs of the agents. The full rates need up to one core: lower them on a busy machine. Exits
 * with 1 after a wrong or missing answer, after an incomplete result outside a restart, or if an
 * agent grew by more than 10 % after the first quarter of the run.
 */
import { generateKeyPairSync, X509Certificate } from "node:crypto";
import { once } from "node:events";
import { appendFileSync, cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { connect as connectToProbe } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text as readText } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "node:tls";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { readNodeFlags } from "../../scripts/build/node-programs.ts";
import { required } from "../../scripts/required.ts";
import { messageOf } from "../harness/message-of.ts";
import type { Command } from "../harness/processes.ts";
import { percentile } from "../harness/statistics.ts";
import { inTurn, Load, retry } from "./load.ts";
import type { SecureAgent } from "./secure-agent.ts";
import { SecureCluster } from "./secure-cluster.ts";
import { FULL_SIZE, prepareMix, type Application } from "./prepare-mix.ts";

const LIMIT_MS = 120_000;
const CYCLE_MINUTES = 5;
/** Leaves the cluster more than three minutes to settle before the samples that are compared. */
const DISTURBED_MINUTE = 1;
/** The time after a restart until the checks of the client are passing again. */
const SETTLE_MINUTES = 0.5;
const GROWTH_MAX = 0.1;
const LEAF_CERTIFICATES = 10;
const PRINTED_PER_MINUTE = 3;
const PROBE = "bench/mix/memory-probe.cjs";
const MIB = 2 ** 20;
const UNITS = { heap: MIB, buffers: MIB, descriptors: 1 };

/** The figures of memory-probe.cjs for each agent, by the name of the agent. */
type AgentFigures = Record<string, Record<string, number> | undefined>;

interface MinuteSample {
  readonly minute: number;
  readonly agents: AgentFigures;
}

const { values } = parseArgs({
  options: {
    minutes: { type: "string", default: "60" },
    "minute-seconds": { type: "string", default: "60" },
    instances: { type: "string", default: String(FULL_SIZE.instances) },
    "rate-factor": { type: "string", default: "1" },
    out: { type: "string" },
  },
});
const minutes = Number(values.minutes);
const minuteMs = Number(values["minute-seconds"]) * 1000;
const instances = Number(values.instances);
const out = values.out ?? mkdtempSync(join(tmpdir(), "long-run-"));
const programDirectory = mkdtempSync(join(tmpdir(), "rollcall-"));

function inProject(name: string) {
  return fileURLToPath(new URL(`../../${name}`, import.meta.url));
}

/** Copies the program, so that a build during the run does not change it. Returns its command. */
function copyProgram(directory: string): Command {
  for (const name of ["bin", "dist/bin", PROBE]) {
    cpSync(inProject(name), join(directory, name), { recursive: true });
  }
  const probe = ["--expose-gc", "--require", join(directory, PROBE)];
  const launcher = join(directory, "bin/launch.cjs");
  return [inProject("node_modules/.bin/node"), ...readNodeFlags(), ...probe, "--", launcher];
}

async function replaceAgentCertificates(cluster: SecureCluster) {
  await cluster.createCertificates();
  const read = (name: string) => readFileSync(cluster.pathOf(name));
  const identity = { cert: read("client.pem"), key: read("client-key.pem") };
  const trust = { ca: read("consul-agent-ca.pem"), servername: "localhost" };
  for (const agent of cluster.agents) {
    await retry(LIMIT_MS, async () => {
      await cluster.manage("PUT", "/v1/agent/reload", "", agent);
      const socket = connect({ host: agent.address, port: 8501, ...identity, ...trust });
      await once(socket, "secureConnect");
      const { raw } = socket.getPeerCertificate();
      socket.destroy();
      if (raw.equals(new X509Certificate(read(`${agent.role}.pem`)).raw)) return;
      throw new Error(`${agent.name} still has its previous certificate`);
    });
  }
}

/**
 * Replaces the root, and waits until the agents have certificates of the new one for some services.
 */
async function replaceMeshRoot(cluster: SecureCluster, applications: readonly Application[]) {
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "prime256v1" });
  const Config = { PrivateKey: privateKey.export({ type: "sec1", format: "pem" }) };
  const { Roots } = await retry(LIMIT_MS, async () => {
    await cluster.manage("PUT", "/v1/connect/ca/configuration", { Provider: "consul", Config });
    return cluster.manage<{ Roots: { Active: boolean; RootCert: string }[] }>(
      "GET",
      "/v1/connect/ca/roots",
    );
  });
  const root = new X509Certificate(
    required(
      Roots.find(({ Active }) => Active),
      "the active root",
    ).RootCert,
  );
  if (!root.checkPrivateKey(privateKey)) throw new Error("the root has not changed");
  const waitForLeaf = ({ name, token }: Application, i: number) =>
    retry(LIMIT_MS, async () => {
      const { http } = inTurn(cluster.clients, i);
      const { text } = await http.send({ path: `/v1/agent/connect/ca/leaf/${name}`, token });
      const { CertPEM }: { CertPEM: string } = JSON.parse(text);
      if (new X509Certificate(CertPEM).verify(root.publicKey)) return;
      throw new Error(`${name} still has a certificate of the previous root`);
    });
  await Promise.all(applications.slice(0, LEAF_CERTIFICATES).map(waitForLeaf));
}

function transferLeadership(cluster: SecureCluster, target: SecureAgent) {
  return retry(LIMIT_MS, async () => {
    if ((await cluster.findLeader()) === target) return;
    const { Servers } = await cluster.manage<{ Servers: { ID: string; Node: string }[] }>(
      "GET",
      "/v1/operator/raft/configuration",
    );
    const { ID } = required(
      Servers.find(({ Node }) => Node === target.name),
      target.name,
    );
    await cluster.manage("POST", `/v1/operator/raft/transfer-leader?id=${ID}`);
    throw new Error(`${target.name} has not become the leader`);
  });
}

const restartedAgentsOf = ({ servers, clients }: SecureCluster) => [
  ...servers.slice(-1),
  ...clients.slice(-1),
];

/** The leader is the same after every third cycle, and so in minutes 15 and 60. */
async function disturb(
  cluster: SecureCluster,
  load: Load,
  applications: readonly Application[],
  cycle: number,
) {
  try {
    await replaceAgentCertificates(cluster);
    for (const agent of restartedAgentsOf(cluster)) await cluster.restart(agent);
    await transferLeadership(cluster, inTurn(cluster.servers, cycle + 1));
    await Promise.all([replaceMeshRoot(cluster, applications), sleep(SETTLE_MINUTES * minuteMs)]);
    console.log(`  cycle ${cycle + 1}: restarts, new leader, new certificates`);
  } catch (error) {
    load.onWrong(`cycle ${cycle + 1}: ${messageOf(error)}`);
  }
}

/** Returns the figures of each agent by its name. An agent that does not respond has none. */
async function sampleAgents(agents: readonly SecureAgent[]) {
  const samples: AgentFigures = {};
  for (const { name, program } of agents) {
    const socket = connectToProbe(join(programDirectory, String(program.pid)));
    samples[name] = await readText(socket)
      .then((line): Record<string, number> => JSON.parse(line))
      .catch(() => undefined);
  }
  return samples;
}

/**
 * Prints a table, and returns whether no figure grew too much. Clients move between servers, so the
 * servers also have a sum.
 */
function compare(cluster: SecureCluster, first: MinuteSample, last: MinuteSample) {
  const restarted = restartedAgentsOf(cluster);
  const rows = cluster.agents
    .filter((a) => !restarted.includes(a))
    .map((a) => [a.name, [a]] as const);
  console.log(`\nMinute ${first.minute} → minute ${last.minute}, after garbage collection:\n`);
  console.log("| | heap, MiB | buffers, MiB | descriptors |\n|---|--:|--:|--:|");
  let isStable = true;
  for (const [label, agents] of [...rows, ["all servers", cluster.servers] as const]) {
    const cells = Object.entries(UNITS).map(([figure, unit]) => {
      const [before = NaN, after = NaN] = [first, last].map((sample) =>
        agents.reduce((sum, { name }) => sum + (sample.agents[name]?.[figure] ?? NaN) / unit, 0),
      );
      const growth = after / before - 1;
      isStable &&= growth <= GROWTH_MAX;
      const [from, to] = [before, after].map((value) => value.toFixed(unit === 1 ? 0 : 1));
      return `${from} → ${to} (${growth < 0 ? "" : "+"}${(100 * growth).toFixed(0)} %)`;
    });
    console.log(`| ${label} | ${cells.join(" | ")} |`);
  }
  return isStable;
}

/** Returns whether the run has passed. */
async function run(cluster: SecureCluster) {
  /** The cycles that are in progress or wait. */
  let cycleCount = 0;
  let counts = { errors: 0, errorsInCycles: 0, wrong: 0 };
  const count = (kind: keyof typeof counts, text: string) => {
    counts[kind] += 1;
    if (kind === "errorsInCycles" || counts[kind] > PRINTED_PER_MINUTE) return;
    console.log(`  ${kind}: ${text.slice(0, 500)}`);
  };
  const load = new Load({
    limitMs: LIMIT_MS,
    onError: (text) => count(cycleCount > 0 ? "errorsInCycles" : "errors", text),
    // Instances are not passing while their agent restarts.
    onIncomplete: (text) => count(cycleCount > 0 ? "errorsInCycles" : "wrong", text),
    onWrong: (text) => count("wrong", text),
  });
  await cluster.start();
  const watchers = Math.ceil((FULL_SIZE.watchers * instances) / FULL_SIZE.instances);
  const rateFactor = Number(values["rate-factor"]);
  const { applications, run: startLoad } = await prepareMix(cluster, load, {
    instances,
    watchers,
    rateFactor,
  });
  startLoad();

  const startedAt = performance.now();
  const samples: (MinuteSample & typeof counts & { changes: number })[] = [];
  let cycles: Promise<unknown> = Promise.resolve();
  for (let minute = 1; minute <= minutes; minute += 1) {
    await sleep(Math.max(0, startedAt + minute * minuteMs - performance.now()));
    if (minute === minutes) await cycles;
    const latenciesMs = load.latenciesMs.splice(0);
    const p99Ms = Math.round(percentile(latenciesMs, 99));
    const leader = (await cluster.findLeader().catch(() => {}))?.name;
    const agents = await sampleAgents(cluster.agents);
    const summary = { minute, leader, changes: latenciesMs.length, p99Ms, ...counts };
    counts = { errors: 0, errorsInCycles: 0, wrong: 0 };
    samples.push({ ...summary, agents });
    appendFileSync(join(out, "samples.jsonl"), `${JSON.stringify(samples.at(-1))}\n`);
    console.log(JSON.stringify(summary));
    if (minute % CYCLE_MINUTES === DISTURBED_MINUTE && minute < minutes) {
      const cycle = Math.floor(minute / CYCLE_MINUTES);
      cycleCount += 1;
      cycles = cycles
        .then(() => disturb(cluster, load, applications, cycle))
        .then(() => (cycleCount -= 1));
    }
  }
  await load.drain();
  load.stop();

  const first = required(samples[Math.ceil(minutes / 4) - 1], "the first sample");
  const isStable = compare(cluster, first, samples.at(-1) ?? first);
  const total = (name: "changes" | keyof typeof counts) =>
    [...samples, { ...counts, changes: 0 }].reduce((sum, row) => sum + row[name], 0);
  console.log(
    `\n${total("changes")} changes, ${total("wrong")} wrong or missing answers. ` +
      `${total("errorsInCycles")} failed requests and incomplete results around restarts, ${total("errors")} failed requests at other times.`,
  );
  return isStable && total("wrong") === 0;
}

mkdirSync(out, { recursive: true });
for (const name of ["samples.jsonl", "files"]) {
  rmSync(join(out, name), { recursive: true, force: true });
}
console.log(`Samples and logs: ${out}`);
process.on("exit", () => rmSync(programDirectory, { recursive: true, maxRetries: 3 }));
const command = copyProgram(programDirectory);
const cluster = new SecureCluster({ command, directory: out, clients: FULL_SIZE.clients });
try {
  process.exitCode = (await run(cluster)) ? 0 : 1;
} finally {
  await cluster.stop();
}
process.exit();
