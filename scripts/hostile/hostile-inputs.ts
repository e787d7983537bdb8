/**
 * Sends mutated inputs to each port of a cluster of three server processes, while a client reads
 * and writes. Fails if a server exits, a leader is lost, memory or logs grow without bound, an
 * input gets no answer, or a call of the client fails. Needs Linux and `npm run build`: the cluster
 * runs in a network namespace, since some inputs make servers connect to other hosts.
 *
 *     npx node scripts/hostile/hostile-inputs.ts [--port=8300,8600-udp,…]
 *       [--count=1000000] [--duration=SECONDS] [--deadline=SECONDS] [--seed=1] [--encrypt]
 *
 * `--count` is the number of inputs for each port and transport, `--duration` the maximum time for
 * each. An input or a call fails without a response within `--deadline` (default: 15). The same
 * seed gives the same inputs. `--encrypt` encrypts gossip. Well-formed inputs change the catalog,
 * and keys that are not the client's. Inputs that an operator could send to stop or restore a
 * cluster are left out: leave, force-leave, reload, removal of Raft peers, keyring, Autopilot,
 * valid archives.
 */
import { fork, spawnSync, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { Cluster } from "./cluster.ts";
import { sendDnsDatagrams, sendDnsStreams } from "./dns-inputs.ts";
import { sendGossipDatagrams, sendGossipStreams } from "./gossip-inputs.ts";
import type { Counters } from "./honest-client.ts";
import { sendHttp } from "./http-inputs.ts";
import { sendRpc } from "./rpc-inputs.ts";
import { Worker } from "./worker.ts";

const TARGETS = {
  8300: sendRpc,
  "8301-tcp": sendGossipStreams(8301),
  "8301-udp": sendGossipDatagrams(8301),
  "8302-tcp": sendGossipStreams(8302),
  "8302-udp": sendGossipDatagrams(8302),
  8500: sendHttp,
  "8600-tcp": sendDnsStreams,
  "8600-udp": sendDnsDatagrams,
};
/** Concurrent connections. */
const WORKERS = 24;
const FAULTS_MAX = 20;

/**
 * Limits of each server, and of all logs together. Servers log a thousand records of each component
 * before they omit any.
 */
const PEAK_MAX_BYTES = 1024 * 2 ** 20;
const LOG_LINES_MAX = 15_000;
const LOG_LINES_PER_SECOND_MAX = 100;

const { values: options } = parseArgs({
  options: {
    port: { type: "string", default: "" },
    count: { type: "string", default: "1000000" },
    duration: { type: "string", default: "3600" },
    deadline: { type: "string", default: "15" },
    seed: { type: "string", default: "1" },
    encrypt: { type: "boolean", default: false },
  },
});
const numbers = [options.count, options.duration, options.deadline, options.seed].map(Number);
const [count = NaN, durationS = NaN, deadlineS = NaN, seed = NaN] = numbers;
const ports = options.port.split(",").filter(Boolean);
const targets = Object.entries(TARGETS).filter(
  ([name]) =>
    ports.length === 0 || ports.some((port) => name === port || name.startsWith(`${port}-`)),
);
if (targets.length === 0 || !numbers.every((value) => Number.isSafeInteger(value) && value >= 0)) {
  console.error(
    `usage: npx node scripts/hostile/hostile-inputs.ts [--port=${Object.keys(TARGETS).join(",")}] [--count=N] [--duration=SECONDS] [--deadline=SECONDS] [--seed=N] [--encrypt]`,
  );
  process.exit(2);
}
if (process.env.HOSTILE_NAMESPACE === undefined) process.exit(runInNamespace());

/** Runs this script again, in a network namespace that has only the loopback interface. */
function runInNamespace() {
  const env = { ...process.env, HOSTILE_NAMESPACE: "1" };
  const script = [
    "sh",
    "-c",
    'ip link set lo up && exec "$@"',
    "sh",
    process.execPath,
    ...process.argv.slice(1),
  ];
  const { status, error } = spawnSync("unshare", ["--map-root-user", "--net", ...script], {
    env,
    stdio: "inherit",
  });
  if (error !== undefined) console.error(`cannot create a network namespace: ${error.message}`);
  return status ?? 2;
}

async function attack(
  name: string,
  send: (worker: Worker) => Promise<void>,
  cluster: Cluster,
  client: ChildProcess,
  key: Buffer | undefined,
) {
  await report(client);
  const measurement = await cluster.measure();
  const end = performance.now() + durationS * 1000;
  const faults: string[] = [];
  const isOver = () =>
    cluster.exits.length > 0 || faults.length >= FAULTS_MAX || performance.now() > end;
  const shared = { name, seed, deadlineMs: deadlineS * 1000, key, faults, isOver };
  const workers = Array.from(
    { length: WORKERS },
    (_, number) => new Worker(shared, number, Math.floor((count + number) / WORKERS)),
  );
  await Promise.all(workers.map(send));
  const { seconds, elections, messages, errors, memory } = await measurement.finish();
  const honest = await report(client);
  const sent = workers.reduce((sum, worker) => sum + worker.sent, 0);
  const lines = [...messages.values()].reduce((sum, of) => sum + of, 0);
  const frequent = [...messages].sort(([, a], [, b]) => b - a).slice(0, 5);
  const peakBytes = Math.max(...memory.map((server) => server.peakBytes));
  const failures = [
    ...cluster.exits,
    ...faults,
    ...errors,
    ...honest.failures,
    ...(elections === 0 ? [] : [`${elections} elections`]),
    ...(peakBytes > PEAK_MAX_BYTES ? ["too much memory"] : []),
    ...(lines > LOG_LINES_MAX + LOG_LINES_PER_SECOND_MAX * seconds
      ? [`too many log lines, most often ${JSON.stringify(frequent)}`]
      : []),
  ];
  const memoryText = memory
    .map((server) =>
      [server.beforeBytes, server.peakBytes, server.afterBytes]
        .map((bytes) => Math.round(bytes / 2 ** 20))
        .join("/"),
    )
    .join(", ");
  console.log(
    `| ${name} | ${sent} | ${Math.round(sent / seconds)} | ${memoryText} | ${elections} | ${cluster.exits.length} ` +
      `| ${(lines / seconds).toFixed(0)} | ${honest.calls}, ${honest.failed}, ${Math.round(honest.slowestMs)} ms | ${failures.length === 0 ? "passed" : "FAILED"} |`,
  );
  for (const failure of failures) console.error(`${name}: ${failure}`);
  return failures.length === 0;
}

/** Returns the client's counters since the last report, when its current call has ended. */
async function report(client: ChildProcess): Promise<Counters> {
  client.send("report");
  return (await once(client, "message"))[0];
}

const key = options.encrypt ? Buffer.alloc(32, 9) : undefined;
const cluster = new Cluster();
let isFailed = true;
process.on("exit", () => cluster.stop(isFailed));
await cluster.start(key?.toString("base64"));
const client = fork(fileURLToPath(new URL("honest-client.ts", import.meta.url)), [
  String(deadlineS * 1000),
]);
await once(client, "message");
console.log(
  "| port | inputs | per second | MiB of each server: before/peak/after | elections | exits | log lines per second | client: calls, failed, slowest | result |",
);
console.log("| --- | --: | --: | --- | --: | --: | --: | --- | --- |");
const results = [];
for (const [name, send] of targets) {
  results.push(await attack(name, send, cluster, client, key));
  if (cluster.exits.length > 0) break;
}
isFailed = results.includes(false);
if (isFailed) console.error(`logs and data of the servers: ${cluster.directory}`);
process.exit(isFailed ? 1 : 0);
