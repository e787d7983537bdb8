/**
 * Compares the CPU time that the subscribers of one service cost a server of Rollcall and of Consul. Linux only. Needs a build,
 * `CONSUL_1_16` with the path of Consul, and free ports on 127.0.0.1. Exits with 1 unless Rollcall needs less in each scenario.
 *
 *     node scripts/subscribe-load.mjs [--subscribers 10000] [--changes 30] [--connections 10000,100]
 *
 * Each change reaches all subscribers before the next one, so that neither server can combine changes.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";

const { values: flags } = parseArgs({
  options: {
    subscribers: { type: "string", default: "10000" },
    changes: { type: "string", default: "30" },
    connections: { type: "string", default: "10000,100" },
  },
});
const SUBSCRIBERS = Number(flags.subscribers);
const CHANGES = Number(flags.changes);
const INSTANCES = 10;
const PROGRAMS = {
  Consul: process.env.CONSUL_1_16,
  Rollcall: fileURLToPath(new URL("../bin/rollcall", import.meta.url)),
};
if (!PROGRAMS.Consul) throw new Error("set CONSUL_1_16 to the path of Consul");

// A minimal HTTP/2 client (RFC 9113): Node's own needs more CPU than both servers.
const [DATA, HEADERS, RESET, SETTINGS, PING, GO_AWAY, WINDOW_UPDATE] = [0, 1, 3, 4, 6, 7, 8];
const [END_STREAM, ACK, END_HEADERS] = [1, 1, 4];
const uint32 = (value) => Buffer.from(value.toString(16).padStart(8, "0"), "hex");
const frame = (type, flag, id, payload = Buffer.alloc(0)) =>
  Buffer.concat([uint32(payload.length).subarray(1), Buffer.of(type, flag), uint32(id), payload]);
const withLength = (text) => Buffer.concat([Buffer.of(text.length), Buffer.from(text)]);
const REQUEST_HEADERS = Buffer.concat(
  Object.entries({
    ":method": "POST",
    ":scheme": "http",
    ":path": "/subscribe.StateChangeSubscription/Subscribe",
    ":authority": "consul",
    "content-type": "application/grpc",
    te: "trailers",
  }).flatMap(([name, value]) => [Buffer.of(0), withLength(name), withLength(value)]),
);
/** The topic ServiceHealth, and the service `web`. */
const REQUEST = Buffer.from("\0\0\0\0\x09\x08\x01\x52\x05\x0a\x03web", "latin1");
const WINDOW = uint32(2 ** 30);
const PREFACE = Buffer.concat([
  Buffer.from("\x08PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"),
  frame(SETTINGS, 0, 0, Buffer.concat([Buffer.of(0, 4), WINDOW])),
  frame(WINDOW_UPDATE, 0, 0, WINDOW),
]);
const BANDWIDTH_PING = frame(PING, 0, 0, Buffer.alloc(8));

/** Opens a connection with `count` subscriptions, and calls `onEvent` for each of their events. */
function subscribe(count, onEvent) {
  const socket = connect({ host: "127.0.0.1", port: 8300, noDelay: true });
  const calls = Array.from({ length: count }, (_, at) => [
    frame(HEADERS, END_HEADERS, 2 * at + 1, REQUEST_HEADERS),
    frame(DATA, END_STREAM, 2 * at + 1, REQUEST),
  ]);
  socket.write(Buffer.concat([PREFACE, ...calls.flat()]));
  const incomplete = new Map();
  const receiveData = (id, payload) => {
    let bytes = incomplete.has(id) ? Buffer.concat([incomplete.get(id), payload]) : payload;
    while (bytes.length >= 5 && bytes.length >= 5 + bytes.readUInt32BE(1)) {
      bytes = bytes.subarray(5 + bytes.readUInt32BE(1));
      onEvent();
    }
    incomplete.set(id, bytes);
  };
  let rest = Buffer.alloc(0);
  let isPinging = false;
  socket.on("data", (chunk) => {
    rest = Buffer.concat([rest, chunk]);
    while (rest.length >= 9 && rest.length >= 9 + rest.readUIntBE(0, 3)) {
      const [type, flag] = [rest[3], rest[4]];
      const payload = rest.subarray(9, 9 + rest.readUIntBE(0, 3));
      if (type === DATA) receiveData(rest.readUInt32BE(5), payload);
      // Consul's agents measure the bandwidth with a ping whenever they receive data.
      if (type === DATA && !isPinging) isPinging = socket.write(BANDWIDTH_PING) || true;
      if (type === PING && flag === ACK) isPinging = false;
      if (type === PING && flag !== ACK) socket.write(frame(PING, ACK, 0, payload));
      if (type === SETTINGS && flag !== ACK) socket.write(frame(SETTINGS, ACK, 0));
      if (type === RESET || type === GO_AWAY) throw new Error("the server has ended a call");
      rest = rest.subarray(9 + payload.length);
    }
  });
  return socket;
}

async function register(number, Output) {
  const response = await fetch("http://127.0.0.1:8500/v1/catalog/register", {
    method: "PUT",
    body: JSON.stringify({
      Node: `node-${number}`,
      Address: `10.0.0.${number}`,
      NodeMeta: { rack: "r1", zone: "a" },
      Service: { Service: "web", Port: 80, Tags: ["v1", "primary"], Meta: { version: "1.2.3" } },
      Checks: [
        { Name: "node", Status: "passing" },
        { Name: "http", ServiceID: "web", Status: "passing", Output },
      ],
    }),
  });
  if (!response.ok) throw new Error(await response.text());
}

async function waitFor(isDone) {
  for (const end = performance.now() + 120_000; !(await isDone()); await sleep(5)) {
    if (performance.now() > end) throw new Error("timed out");
  }
}

/** Returns the user and system time of all threads of a process. */
function cpuMsOf({ pid }) {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1].split(" ");
  return 10 * (Number(fields[11]) + Number(fields[12]));
}

async function measure(program, connectionCount) {
  const directory = mkdtempSync(join(tmpdir(), "subscribe-load-"));
  const settings = "-hcl=disable_update_check = true limits { rpc_max_conns_per_client = 0 }";
  const argv = ["agent", "-server", "-bootstrap", "-bind=127.0.0.1", `-data-dir=${directory}`];
  const server = spawn(program, [...argv, settings], { stdio: "ignore" });
  const sockets = [];
  const stop = () => server.kill("SIGKILL");
  process.once("exit", stop);
  await waitFor(() =>
    register(0, "").then(
      () => true,
      () => sleep(100),
    ),
  );
  for (let number = 1; number < INSTANCES; number += 1) await register(number, "");
  const perConnection = Math.ceil(SUBSCRIBERS / connectionCount);
  let received = 0;
  let expected = 0;
  const startedMs = cpuMsOf(server);
  while (sockets.length < connectionCount) {
    sockets.push(subscribe(perConnection, () => (received += 1)));
    expected += perConnection * (INSTANCES + 1);
    if (sockets.length % 100 === 0) await waitFor(() => received === expected);
  }
  await waitFor(() => received === expected);
  const subscribedMs = cpuMsOf(server);
  for (let change = 0; change < CHANGES; change += 1) {
    expected += perConnection * connectionCount;
    await register(change % INSTANCES, `change ${change}`);
    await waitFor(() => received === expected);
  }
  const endMs = cpuMsOf(server);
  const [, kilobytes] = /VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${server.pid}/status`, "utf8"));
  for (const socket of sockets) socket.destroy();
  stop();
  await once(server, "close");
  rmSync(directory, { recursive: true });
  return {
    "CPU ms to subscribe": subscribedMs - startedMs,
    "CPU ms per change": Math.round((endMs - subscribedMs) / CHANGES),
    "CPU ms in all": endMs - startedMs,
    "peak MB": Math.round(kilobytes / 1024),
  };
}

for (const connectionCount of flags.connections.split(",").map(Number)) {
  const Consul = await measure(PROGRAMS.Consul, connectionCount);
  const Rollcall = await measure(PROGRAMS.Rollcall, connectionCount);
  const ratio = Object.fromEntries(
    Object.keys(Consul).map((name) => [name, Number((Rollcall[name] / Consul[name]).toFixed(2))]),
  );
  console.log(`${SUBSCRIBERS} subscribers on ${connectionCount} connections, ${CHANGES} changes`);
  console.table({ Consul, Rollcall, ratio });
  if (ratio["CPU ms in all"] >= 1) process.exitCode = 1;
}
