/**
 * Records the V8 code cache of the bundled command, for bin/launch.cjs: starts a server and a
 * client agent, sends them typical requests, and saves the functions that V8 has compiled.
 *
 *     npx node scripts/build/code-cache.ts [FOLDER]     default: where bin/launch.cjs looks for it
 */
import { createSocket } from "node:dgram";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { Agent, request } from "node:http";
import { createRequire } from "node:module";
import { createServer, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Script } from "node:vm";
import { required } from "../required.ts";

/** The exports of bin/launch.cjs. */
interface Launcher {
  readonly CACHE_DIR: string;
  readonly DIR: string;
  readonly load: (name: string) => unknown;
  readonly loaded: Map<string, { script: Script }>;
}

const require = createRequire(import.meta.url);
const { CACHE_DIR, DIR, load, loaded }: Launcher = require("../../bin/launch.cjs");
// V8 accepts a code cache only under the flags with which it was recorded, and a busy agent changes
// them.
require("node:v8").setFlagsFromString = () => {};
const [, , output = CACHE_DIR] = process.argv;

const HOST = "127.0.0.1";
const DEADLINE_MS = 120_000;

/**
 * Returns distinct free ports.
 */
async function freePorts(count: number) {
  const servers = Array.from({ length: count }, () => createServer().listen(0, HOST));
  await Promise.all(servers.map((server) => new Promise((done) => server.once("listening", done))));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => new Promise((done) => server.close(done))));
  return ports;
}

const PORTS = ["http", "dns", "server", "serf-lan", "serf-wan", "grpc"];
const free = await freePorts(2 * PORTS.length);
const portsOf = (i: number) =>
  Object.fromEntries(
    PORTS.map((name, at) => [name, required(free[i * PORTS.length + at], "a free port")]),
  );
const server = portsOf(0);
const client = portsOf(1);
const connections = new Agent({ keepAlive: true });

/** The agent that receives the requests. */
let target = server;

function send(method: string, path: string, body?: unknown): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    const options = {
      host: HOST,
      port: target.http,
      method,
      path: `/v1/${path}`,
      agent: connections,
    };
    const sent = request(options, (response) => {
      response.resume().on("end", () => resolve(response.statusCode));
    });
    sent.on("error", reject).end(body === undefined ? undefined : JSON.stringify(body));
  });
}

/**
 * Sends a DNS query for the service `web`.
 */
function queryDns(type: number): Promise<void> {
  const labels = ["web", "service", "consul", ""];
  const name = labels.map((label) => String.fromCharCode(label.length) + label).join("");
  const head = Buffer.from([0, 1, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0]);
  const question = Buffer.concat([head, Buffer.from(name, "latin1"), Buffer.from([0, type, 0, 1])]);
  const socket = createSocket("udp4");
  return new Promise((resolve) => {
    socket.once("message", () => socket.close(resolve));
    socket.send(question, target.dns, HOST);
  });
}

async function waitUntilReady() {
  const endMs = Date.now() + DEADLINE_MS;
  while ((await send("GET", "catalog/nodes").catch(() => 0)) !== 200) {
    if (Date.now() > endMs) throw new Error("the agent does not respond");
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

const ROUNDS = 3;
const service = (port: number) => ({
  Name: "web",
  Port: port,
  Tags: ["v1"],
  Meta: { version: "1" },
});

async function sendRequests(round: number) {
  const blockingQuery = send("GET", "kv/a/key?index=1&wait=1s");
  await send("PUT", "kv/a/key", round);
  await blockingQuery;
  for (const query of ["a/key", "a/key?raw", "a/key?consistent", "a/?recurse", "a/?keys", "none"]) {
    await send("GET", `kv/${query}`);
  }
  await send("PUT", "agent/service/register", {
    ...service(round),
    Check: { TTL: "30s", Status: "passing" },
  });
  await send("PUT", "agent/check/pass/service:web", undefined);
  await send("PUT", "catalog/register", {
    Node: "n",
    Address: HOST,
    Service: { Service: "web", Port: round, Tags: ["v1"] },
    Check: { Name: "c", Status: "passing", ServiceID: "web" },
  });
  for (const path of [
    "agent/services",
    "agent/checks",
    "catalog/nodes",
    "catalog/services",
    "catalog/service/web",
    "catalog/node/n",
    "health/service/web?passing",
    "health/service/web?index=1&wait=1s",
    "health/node/n",
    "session/list",
  ]) {
    await send("GET", path);
  }
  for (const type of [1, 33]) await queryDns(type);
  const KV = { Verb: "set", Key: "a/txn", Value: "eA==" };
  await send("PUT", "txn", [{ KV }]);
  await send("PUT", "txn", [{ KV: { Verb: "get", Key: "a/txn" } }]);
  await send("PUT", "session/create", { Name: "s", TTL: "10s" });
  await send("PUT", "agent/service/deregister/web", undefined);
  await send("PUT", "catalog/deregister", { Node: "n" });
  await send("DELETE", "kv/a/?recurse", undefined);
}

function startAgent(ports: Record<string, number>, flags: readonly string[]) {
  const portFlags = PORTS.map((name) => `-${name}-port=${ports[name]}`);
  process.argv.splice(1, Infinity, "rollcall", "agent", "-log-level=err", ...portFlags, ...flags);
  // Loading the entry point starts the agent. Both agents share the other modules.
  loaded.delete("rollcall.cjs");
  load("rollcall.cjs");
}

const dataDir = mkdtempSync(join(tmpdir(), "rollcall-code-cache-"));
process.once("exit", () => {
  try {
    rmSync(dataDir, { recursive: true, force: true });
  } catch {
    // Windows does not delete files that the client has open. Leave the temporary directory.
  }
});
startAgent(server, ["-dev"]);
await waitUntilReady();
for (let round = 1; round <= ROUNDS; round++) await sendRequests(round);
// oxlint-disable-next-line clusters/use-the-starter -- the agent runs in this process
const joined = `-retry-join=${HOST}:${server["serf-lan"]}`;
startAgent(client, [`-data-dir=${dataDir}`, "-node=client", `-bind=${HOST}`, joined]);
target = client;
await waitUntilReady();
await sendRequests(ROUNDS + 1);
// For the other commands, cache the code that runs when they are loaded.
for (const name of readdirSync(DIR)) if (name.endsWith(".cjs")) load(name);
mkdirSync(output, { recursive: true });
for (const [name, { script }] of loaded) {
  writeFileSync(join(output, name), script.createCachedData());
}
process.exit(0);
