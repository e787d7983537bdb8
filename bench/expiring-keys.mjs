/**
 * Measures how late keys with a TTL are deleted, and how long their deletion blocks the server.
 *
 *     node bench/expiring-keys.mjs [--keys 1000000] [--seconds 120] [--address 127.9.2.1]      after `npm run build`
 *
 * Restores a snapshot with the keys on one server with a disk, twice: first they expire within a minute, then all at the same instant.
 * Blocking queries wait for 200 of them: "late" is the time from the end of the TTL to their response. `--seconds` is the time until the
 * first key expires, and must be longer than the restore takes.
 *
 * "blocked" is the delay of the event loop; "own" counts only the server's CPU time during the delay. Use it on a machine that also runs
 * other programs.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { Agent, get } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { ZERO_KV_ENTRY } from "../dist/model/index.js";
import { writeArchive } from "../dist/server/snapshot/index.js";
import { ChunkCollector, encodeSnapshot, Store } from "../dist/server/state/index.js";
import { checkoutNode } from "../scripts/node-programs.mjs";

const { values } = parseArgs({
  options: {
    keys: { type: "string", default: "1000000" },
    seconds: { type: "string", default: "120" },
    address: { type: "string", default: "127.9.2.1" },
  },
});
const KEYS = Number(values.keys);
const TTL_MS = 1000 * Number(values.seconds);
const HOST = values.address;
const PORT = 8500;
const WATCHED = 200;

const pathOf = (name) => fileURLToPath(new URL(name, import.meta.url));
const directory = mkdtempSync(join(tmpdir(), "rollcall-expiry-"));
const server = spawn(
  checkoutNode(),
  [
    `--require=${pathOf("event-loop-delay.cjs")}`,
    ...[pathOf("../bin/launch.cjs"), "agent", "-server", "-bootstrap-expect=1", "-log-level=warn"],
    ...[`-bind=${HOST}`, `-client=${HOST}`, `-data-dir=${directory}`],
    "-hcl=ports { dns = -1 } limits { http_max_conns_per_client = 500 }",
  ],
  { stdio: ["ignore", "ignore", "inherit", "ipc"] },
);
process.on("exit", () => {
  server.kill("SIGKILL");
  rmSync(directory, { recursive: true, force: true });
});

const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const fetchDelays = async () => {
  server.send("delays");
  return (await once(server, "message"))[0];
};
const cpuMs = () => {
  const fields = readFileSync(`/proc/${server.pid}/stat`, "latin1").split(" ");
  return 10 * (Number(fields[13]) + Number(fields[14]));
};

/**
 * Returns a snapshot with the keys, in 1,000 folders. Neighbors do not expire one after the other.
 * @param deadlineOf returns the end of the TTL of a key, by its number
 */
async function archiveOf(deadlineOf) {
  const store = new Store();
  const Value = Buffer.from("value");
  for (let number = 0; number < KEYS; number += 1) {
    const DirEnt = { ...ZERO_KV_ENTRY, Key: keyOf(number), Value, ExpiresAt: deadlineOf(number) };
    store.apply(number + 1, { type: "KVS", body: { Datacenter: "dc1", Op: "set", DirEnt } });
  }
  const { lastIndex } = store;
  const content = { tables: store.snapshot(), lastIndex, chunks: new ChunkCollector().state };
  const state = Buffer.concat([...encodeSnapshot(content)]);
  const meta = {
    ...{ Version: 1, ID: `2-${lastIndex}-1`, Index: lastIndex, Term: 2, Peers: "" },
    ...{ Configuration: { Servers: [] }, ConfigurationIndex: 1, Size: state.length },
  };
  const parts = [];
  for await (const part of writeArchive({ meta, state: [state], nowMs: 0 })) parts.push(part);
  return Buffer.concat(parts);
}
/** The names are scattered like random IDs, which is the most expensive case. */
const keyOf = (number) =>
  `folder-${number % 1000}/session-${(Math.imul(number, 0x9e3779b1) >>> 0).toString(16)}`;

const agent = new Agent({ keepAlive: true, maxSockets: Infinity });
const read = (path) =>
  new Promise((resolve, reject) => {
    get({ host: HOST, port: PORT, path, agent }, (response) => {
      response.resume().on("end", () => resolve(response));
    }).on("error", reject);
  });

/** Resolves with the time at which the key was deleted. */
async function waitForDeletion(key) {
  for (let index = 0; ;) {
    const { statusCode, headers } = await read(`/v1/kv/${key}?index=${index}&wait=10m`);
    if (statusCode === 404) return Date.now();
    index = headers["x-consul-index"];
  }
}

async function measure(name, spreadMs) {
  const firstMs = Date.now() + TTL_MS;
  const deadlineOf = (number) => firstMs + Math.floor((spreadMs * number) / KEYS);
  const body = await archiveOf(deadlineOf);
  const restored = await fetch(`http://${HOST}:${PORT}/v1/snapshot`, { method: "PUT", body });
  if (!restored.ok) throw new Error(await restored.text());
  // In 200 folders.
  const watched = Array.from(
    { length: WATCHED },
    (_, at) => (Math.floor((at * KEYS) / WATCHED) + 5 * at) % KEYS,
  );
  const waiting = watched.map(async (number) => {
    return (await waitForDeletion(keyOf(number))) - deadlineOf(number);
  });
  const leftMs = firstMs - Date.now();
  if (leftMs < 1000)
    throw new Error(`the keys were written ${1000 - leftMs} ms late: use more --seconds`);
  await sleep(leftMs - 500);
  await fetchDelays();
  const cpuBefore = cpuMs();
  const late = (await Promise.all(waiting)).toSorted((a, b) => a - b);
  const cpuPerKey = ((cpuMs() - cpuBefore) * 1000) / KEYS;
  const { late: blocked, own } = await fetchDelays();
  const cells = [late[late.length >> 1], late.at(-1), blocked.max, own.max, cpuPerKey];
  console.log(
    `| ${[name, KEYS, ...cells.map((cell) => cell.toFixed(cell < 100 ? 1 : 0))].join(" | ")} |`,
  );
}

while (
  (await read("/v1/status/leader").then(
    ({ statusCode }) => statusCode,
    () => 0,
  )) !== 200
) {
  await sleep(100);
}
while (
  (await read("/v1/kv/none?consistent").then(
    ({ statusCode }) => statusCode,
    () => 0,
  )) !== 404
) {
  await sleep(100);
}
console.log(
  "| keys expire | keys | late ms, median | late ms, max | blocked ms, max | own ms, max | CPU µs/key |",
);
console.log("| --- | --: | --: | --: | --: | --: | --: |");
await measure("within a minute", 60_000);
await measure("at the same instant", 0);
process.exit(0);
