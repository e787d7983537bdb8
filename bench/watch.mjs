/**
 * Measures many watches of one service: time until the last reader has received a change, and the agent's memory and CPU
 * time.
 *
 *     node bench/watch.mjs [readers] [changes]
 *
 * Needs `npm run build`, and more open files than readers (`ulimit -n`). The readers are connections of this process, so the
 * measured times include the time for reading.
 */
import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { connect } from "node:net";
import { fileURLToPath } from "node:url";

const [readerCount = 10_000, changeCount = 10] = process.argv.slice(2).map(Number);
const HOST = "127.0.0.1";
const PORT = 8500;
const CONCURRENT_CONNECTS = 200;
const agentPath = fileURLToPath(new URL("../bin/rollcall", import.meta.url));
const flags = [`-bind=${HOST}`, `-client=${HOST}`, "-log-level=warn"];
const limits = `-hcl=limits { http_max_conns_per_client = ${readerCount + 100} }`;
const agent = spawn(agentPath, ["agent", "-dev", ...flags, limits], { stdio: "inherit" });
process.on("exit", () => agent.kill("SIGKILL"));

const send = (path, options) => fetch(`http://${HOST}:${PORT}/v1/${path}`, options);
const register = (port) =>
  send("agent/service/register", {
    method: "PUT",
    body: JSON.stringify({ Name: "web", Port: port }),
  });

/** Returns the agent's resident memory. */
const residentBytes = () =>
  1024 * Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${agent.pid}/status`, "utf8"))[1]);
/** Returns the agent's CPU time. */
const cpuMs = () => {
  const fields = readFileSync(`/proc/${agent.pid}/stat`, "latin1").split(" ");
  return 10 * (Number(fields[13]) + Number(fields[14]));
};

/** The text that the readers wait for, and the number of readers that have received it. */
const awaited = { text: "", count: 0, done: () => {} };
function waitForAll(text) {
  return new Promise((done) => Object.assign(awaited, { text, count: 0, done }));
}

function openReader() {
  return new Promise((resolve, reject) => {
    const socket = connect(PORT, HOST);
    let isOpen = false;
    socket.on("error", reject);
    socket.on("close", () => reject(new Error("the agent closed the connection of a reader")));
    socket.on("data", (bytes) => {
      const text = bytes.toString("latin1");
      if (!isOpen && text.includes("event: ")) {
        isOpen = true;
        resolve(socket);
      }
      if (awaited.text !== "" && text.includes(awaited.text) && ++awaited.count === readerCount) {
        awaited.done();
      }
    });
    socket.write(`GET /v1/watch/service/web HTTP/1.1\r\nHost: ${HOST}\r\n\r\n`);
  });
}

while (
  !(await register(1).then(
    ({ ok }) => ok,
    () => false,
  ))
) {
  await new Promise((resolve) => setTimeout(resolve, 100));
}
const beforeBytes = residentBytes();
for (let i = 0; i < readerCount; i += CONCURRENT_CONNECTS) {
  await Promise.all(
    Array.from({ length: Math.min(CONCURRENT_CONNECTS, readerCount - i) }, openReader),
  );
}
const perReader = (residentBytes() - beforeBytes) / readerCount;
console.log(
  `${readerCount} readers; memory of the agent for each: ${(perReader / 1024).toFixed(1)} KiB`,
);

const times = [];
const cpuBefore = cpuMs();
for (let i = 1; i <= changeCount; i++) {
  const received = waitForAll(`"Port":${10_000 + i},`);
  const startedAt = performance.now();
  await register(10_000 + i);
  await received;
  times.push(performance.now() - startedAt);
}
times.sort((a, b) => a - b);
const cpuPerChange = (cpuMs() - cpuBefore) / changeCount;
console.log(
  `a change reaches the last reader after ${times[times.length >> 1].toFixed(0)} ms (median of ${changeCount}; ` +
    `${times[0].toFixed(0)} to ${times.at(-1).toFixed(0)}), CPU time of the agent: ${cpuPerChange.toFixed(0)} ms`,
);
process.exit(0);
