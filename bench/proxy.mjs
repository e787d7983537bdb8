/**
 * Compares the built-in proxies of Rollcall and Consul, in alternating short rounds: a program reaches a service through two
 * of them, with TLS between them. Measures the CPU time of both proxies, and latencies.
 *
 *     node bench/proxy.mjs [--rounds 5] [--ms 2000] [--consul PATH] [--rollcall PATH] [--node PATH]      after `npm run build`
 *
 * A ratio above 1 means better than Consul. All use an agent of Rollcall. Two pairs of bare programs (bare-proxy.mjs) show the
 * limit for every proxy on Node: one with mutual TLS, one without any encryption.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { cpuTimeUs, percentile, sleep } from "./cluster.mjs";

const { values } = parseArgs({
  options: {
    rounds: { type: "string", default: "5" },
    ms: { type: "string", default: "2000" },
    consul: { type: "string", default: "consul" },
    rollcall: {
      type: "string",
      default: fileURLToPath(new URL("../bin/rollcall", import.meta.url)),
    },
    node: { type: "string", default: process.execPath },
  },
});
const ROUNDS = Number(values.rounds);
const ROUND_MS = Number(values.ms);
const HOST = "127.9.60.1";
const START_LIMIT_MS = 30_000;

const { rollcall } = values;
const BARE_PROXY = fileURLToPath(new URL("bare-proxy.mjs", import.meta.url));
const PROGRAMS = {
  consul: { program: values.consul, listen: 21_100, upstream: 9300 },
  rollcall: { program: rollcall, listen: 21_200, upstream: 9400 },
  "bare, TLS": { hasTls: true, listen: 21_300, upstream: 9500 },
  "bare, no TLS": { hasTls: false, listen: 21_400, upstream: 9600 },
};
const LARGE = Buffer.alloc(64 * 1024);
const SMALL = Buffer.alloc(256, "x");

/** The service: returns small messages, and counts the bytes of connections that begin with a large one. */
let receivedBytes = 0;
const service = createServer((socket) => {
  let isSink;
  socket.on("data", (bytes) => {
    isSink ??= bytes[0] === 0;
    if (isSink) receivedBytes += bytes.length;
    else socket.write(bytes);
  });
  socket.on("error", () => {});
});

async function open(port) {
  const socket = connect({ host: "127.0.0.1", port, noDelay: true });
  socket.on("error", () => {});
  await once(socket, "connect");
  return socket;
}

async function exchange(socket) {
  const startedAt = performance.now();
  socket.write(SMALL);
  for (let count = 0; count < SMALL.length;) {
    const [bytes] = await once(socket, "data");
    count += bytes.length;
  }
  return performance.now() - startedAt;
}

/** Each case returns the number of operations, and their latencies if they count. */
const CASES = {
  "MB, 4 connections": async (port, end) => {
    const before = receivedBytes;
    const sockets = await Promise.all(Array.from({ length: 4 }, () => open(port)));
    await Promise.all(
      sockets.map(async (socket) => {
        while (performance.now() < end) if (!socket.write(LARGE)) await once(socket, "drain");
        socket.destroy();
      }),
    );
    return { count: (receivedBytes - before) / 1e6, latencies: [] };
  },
  "request of 256 B, 16 connections": async (port, end) => {
    const sockets = await Promise.all(Array.from({ length: 16 }, () => open(port)));
    const latencies = [];
    await Promise.all(
      sockets.map(async (socket) => {
        while (performance.now() < end) latencies.push(await exchange(socket));
        socket.destroy();
      }),
    );
    return { count: latencies.length, latencies };
  },
  "new connection with a request, 8 at once": async (port, end) => {
    const latencies = [];
    const worker = async () => {
      while (performance.now() < end) {
        const startedAt = performance.now();
        const socket = await open(port);
        await exchange(socket);
        latencies.push(performance.now() - startedAt);
        socket.destroy();
      }
    };
    await Promise.all(Array.from({ length: 8 }, worker));
    return { count: latencies.length, latencies };
  },
};

const processes = [];
function start(program, args) {
  const env = { ...process.env, CONSUL_HTTP_ADDR: `${HOST}:8500` };
  const started = {
    process: spawn(program, args, { env, stdio: ["ignore", "ignore", "inherit"] }),
  };
  processes.push(started);
  return started;
}

async function untilReady(attempt) {
  for (const end = performance.now() + START_LIMIT_MS; ; await sleep(200)) {
    if (await attempt().catch(() => false)) return;
    if (performance.now() > end) throw new Error("a program did not start in time");
  }
}

/** Returns the two processes. */
async function startProxies(name, { program, listen, upstream }) {
  const target = `db-${name}`;
  const registration = {
    Kind: "connect-proxy",
    ID: `${target}-proxy`,
    Name: `${target}-proxy`,
    Address: "127.0.0.1",
    Port: listen,
    Proxy: { DestinationServiceName: target },
  };
  const url = `http://${HOST}:8500/v1/agent/service/register`;
  await fetch(url, { method: "PUT", body: JSON.stringify(registration) });
  const local = `127.0.0.1:${service.address().port}`;
  const inbound = [`-service=${target}`, `-listen=127.0.0.1:${listen}`, `-service-addr=${local}`];
  return [
    start(program, ["connect", "proxy", ...inbound]),
    start(program, ["connect", "proxy", "-service=web", `-upstream=${target}:${upstream}`]),
  ];
}

function startBare(_name, { hasTls, listen, upstream }) {
  const urls = ["leaf/bare", "roots"].map(
    (path) => `http://${HOST}:8500/v1/agent/connect/ca/${path}`,
  );
  const tls = (side) => (hasTls ? [side, ...urls] : []);
  return [
    start(values.node, [BARE_PROXY, listen, service.address().port, ...tls("inbound")]),
    start(values.node, [BARE_PROXY, upstream, listen, ...tls("outbound")]),
  ];
}

const median = (numbers) => percentile(numbers, 0.5);
try {
  await new Promise((resolve) => service.listen(0, "127.0.0.1", resolve));
  start(rollcall, ["agent", "-dev", `-bind=${HOST}`, `-client=${HOST}`, "-log-level=err"]);
  await untilReady(async () => (await fetch(`http://${HOST}:8500/v1/catalog/nodes`)).ok);
  const pairs = {};
  for (const [name, settings] of Object.entries(PROGRAMS)) {
    const { program, upstream } = settings;
    pairs[name] = await (program === undefined ? startBare : startProxies)(name, settings);
    await untilReady(async () => {
      const socket = await open(upstream);
      const answered = await Promise.race([exchange(socket), once(socket, "close").then(() => 0)]);
      socket.destroy();
      return answered > 0;
    });
  }
  const rows = [];
  for (const [title, run] of Object.entries(CASES)) {
    const results = Object.fromEntries(Object.keys(PROGRAMS).map((name) => [name, []]));
    for (let round = -1; round < ROUNDS; round += 1) {
      for (const [name, { upstream }] of Object.entries(PROGRAMS)) {
        const before = cpuTimeUs(pairs[name]);
        const { count, latencies } = await run(upstream, performance.now() + ROUND_MS);
        const cpuUs = (cpuTimeUs(pairs[name]) - before) / count;
        // The first round is the warm-up.
        if (round >= 0) results[name].push({ cpuUs, p99Ms: percentile(latencies, 0.99) });
      }
    }
    for (const [metric, key] of [
      ["CPU µs", "cpuUs"],
      ["p99 ms", "p99Ms"],
    ]) {
      const of = (name) => median(results[name].map((result) => result[key]));
      if (of("consul") === 0) continue;
      const cellOf = (name) => `${of(name).toFixed(1)} (${(of("consul") / of(name)).toFixed(2)})`;
      rows.push({
        case: title,
        metric,
        ...Object.fromEntries(Object.keys(PROGRAMS).map((name) => [name, cellOf(name)])),
      });
    }
  }
  console.table(rows);
} finally {
  for (const { process } of processes) process.kill("SIGKILL");
  service.close();
  process.exitCode ??= 0;
  setTimeout(() => process.exit(), 500);
}
