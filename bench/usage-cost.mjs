/**
 * Measures which share of a server's CPU time the record of usage takes in R13, by a profile of each server. Needs a build.
 *
 *     node bench/usage-cost.mjs [SECONDS] [SIZE]
 *
 * The default of 70 seconds includes the update that each row gets once a minute. The default size is that of `bench/run.mjs mix`.
 */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { Load } from "./mix/load.mjs";
import { SecureCluster } from "./mix/secure-cluster.mjs";
import { DEFAULT_SETTINGS, sizesOf, startMix } from "./mix/start-mix.mjs";

const WARM_UP_MS = 15_000;
const USAGE_FILES = /^src\/(server\/usage\/|top\/|http\/count-response)/;
const USAGE_FUNCTIONS = new Set(["useOf"]);

const inCheckout = (path) => fileURLToPath(new URL(`../${path}`, import.meta.url));
const [seconds = 70, size = DEFAULT_SETTINGS.size] = process.argv.slice(2).map(Number);
const directory = mkdtempSync(join(tmpdir(), "rollcall-usage-"));

/** By chunk of the bundle: the source file of each line. The bundler marks where each file begins. */
const sources = new Map();
function sourceOf({ url, lineNumber }) {
  if (!/\.cjs$/.test(url) || /launch|probe/.test(url)) return "";
  if (!sources.has(url)) {
    const lines = readFileSync(inCheckout(`dist/bin/${basename(url)}`), "utf8").split("\n");
    let file = "";
    sources.set(
      url,
      lines.map((line) => (file = /^\/\/(?:#region)? (src\/\S+)$/.exec(line)?.[1] ?? file)),
    );
  }
  return sources.get(url)[lineNumber] ?? "";
}

/** Counts the samples in JavaScript or its garbage collector, and those with a function of usage anywhere on the stack. */
function countSamples({ nodes }) {
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const counts = { busy: 0, usage: 0 };
  const visit = ({ callFrame, hitCount = 0, children = [] }, isInside) => {
    isInside ||=
      USAGE_FILES.test(sourceOf(callFrame)) || USAGE_FUNCTIONS.has(callFrame.functionName);
    if (!["(idle)", "(program)"].includes(callFrame.functionName)) counts.busy += hitCount;
    if (isInside) counts.usage += hitCount;
    for (const id of children) visit(byId.get(id), isInside);
  };
  visit(nodes[0], false);
  return counts;
}

const command = [
  "env",
  `PROFILES=${directory}`,
  inCheckout(".cache/node/node"),
  "--max-semi-space-size=8",
  "--require",
  inCheckout("bench/mix/profile-probe.cjs"),
  inCheckout("bin/launch.cjs"),
];
const settings = { ...sizesOf(size), command, directory };
const cluster = new SecureCluster(settings);
const warn = (text) => console.error(text);
const load = new Load({ limitMs: 30_000, onError: warn, onIncomplete: warn, onWrong: warn });
try {
  await cluster.start();
  await startMix(cluster, load, settings);
  for (const waitMs of [WARM_UP_MS, seconds * 1000]) {
    await sleep(waitMs);
    for (const { program } of cluster.servers) program.child.kill("SIGWINCH");
  }
  await sleep(5000);
  const leader = await cluster.findLeader();
  for (const server of cluster.servers) {
    const { busy, usage } = countSamples(
      JSON.parse(readFileSync(join(directory, `${server.program.pid}.json`))),
    );
    const role = server === leader ? "leader" : "follower";
    console.log(`${role}: ${usage} of ${busy} samples, ${((100 * usage) / busy).toFixed(2)} %`);
  }
  const { Edges } = await cluster.manage("GET", "/v1/usage/graph");
  console.log(`The servers have recorded ${Edges.length} edges.`);
} finally {
  load.stop();
  await cluster.stop();
  rmSync(directory, { recursive: true, force: true });
}
process.exit(0);
