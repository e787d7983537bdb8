/**
 * Records the V8 code cache of the bundled command, for bin/launch.cjs: starts a server and a
 * client agent, sends them typical requests, and saves the functions that V8 has compiled.
 *
 *     node scripts/build/code-cache.mjs [--production] [FOLDER]
 *
 * FOLDER defaults to the one in which bin/launch.cjs looks. With `--production`, it then also runs
 * three secure servers, and saves a second, larger cache for agents without `-dev`. That takes some
 * seconds more, so only the build of the executable asks for it.
 */
import { execFileSync } from "node:child_process";
import { createSocket } from "node:dgram";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { Agent, request } from "node:http";
import { createRequire } from "node:module";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { required } from "../required.mjs";

const require = createRequire(import.meta.url);
/**
 * @type {{
 *   CACHE_DIR: string;
 *   DIR: string;
 *   PRODUCTION_SUFFIX: string;
 *   load: (name: string) => unknown;
 *   loaded: Map<string, { script: import("node:vm").Script }>;
 * }}
 */
const { CACHE_DIR, DIR, PRODUCTION_SUFFIX, load, loaded } = require("../../bin/launch.cjs");
// V8 accepts a code cache only under the flags with which it was recorded, and a busy agent changes
// them.
require("node:v8").setFlagsFromString = () => {};
// Each of the agents in this process listens for signals.
process.setMaxListeners(0);

const {
  values: options,
  positionals: [output = CACHE_DIR],
} = parseArgs({ allowPositionals: true, options: { production: { type: "boolean" } } });

const HOST = "127.0.0.1";
const DEADLINE_MS = 120_000;

/**
 * Returns distinct free ports.
 *
 * @param {number} count
 */
async function freePorts(count) {
  const servers = Array.from({ length: count }, () => createServer().listen(0, HOST));
  await Promise.all(servers.map((server) => new Promise((done) => server.once("listening", done))));
  const ports = servers.map(
    (server) => /** @type {import("node:net").AddressInfo} */ (server.address()).port,
  );
  await Promise.all(servers.map((server) => new Promise((done) => server.close(done))));
  return ports;
}

const PORTS = ["http", "dns", "server", "serf-lan", "serf-wan", "grpc"];
const free = await freePorts(5 * PORTS.length);
/** @param {number} i */
const portsOf = (i) =>
  Object.fromEntries(
    PORTS.map((name, at) => [name, required(free[i * PORTS.length + at], "a free port")]),
  );
const server = portsOf(0);
const client = portsOf(1);
const secureServers = [2, 3, 4].map(portsOf);
const connections = new Agent({ keepAlive: true });

/** The agent that receives the requests. */
let target = server;

/**
 * @param {string} method
 * @param {string} path
 * @param {unknown} [body]
 * @returns {Promise<number | undefined>}
 */
function send(method, path, body) {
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
 *
 * @param {number} type
 * @returns {Promise<void>}
 */
function queryDns(type) {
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
/** @param {number} port */
const service = (port) => ({ Name: "web", Port: port, Tags: ["v1"], Meta: { version: "1" } });

/** @param {number} round */
async function sendRequests(round) {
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

/**
 * @param {Record<string, number>} ports
 * @param {readonly string[]} flags
 */
function startAgent(ports, flags) {
  const portFlags = PORTS.map((name) => `-${name}-port=${ports[name]}`);
  process.argv.splice(1, Infinity, "rollcall", "agent", "-log-level=err", ...portFlags, ...flags);
  // Loading the entry point starts the agent. All agents share the other modules.
  loaded.delete("rollcall.cjs");
  load("rollcall.cjs");
}

/**
 * Runs the code that a development agent lacks: Raft on a disk, ACLs, TLS, encrypted gossip, and
 * calls between servers.
 *
 * @param {string} directory
 */
async function runSecureServers(directory) {
  const launcher = require.resolve("../../bin/launch.cjs");
  for (const command of ["tls ca create", "tls cert create -server"]) {
    execFileSync(process.execPath, [launcher, ...command.split(" ")], { cwd: directory });
  }

  const token = crypto.randomUUID();
  const config = {
    server: true,
    bootstrap_expect: secureServers.length,
    bind_addr: HOST,
    ports: { grpc_tls: -1 },
    retry_join: secureServers.map((ports) => `${HOST}:${ports["serf-lan"]}`),
    retry_interval: "1s",
    performance: { raft_multiplier: 1 },
    encrypt: Buffer.from(crypto.getRandomValues(new Uint8Array(32))).toString("base64"),
    acl: {
      enabled: true,
      default_policy: "deny",
      tokens: { initial_management: token, default: token },
    },
    tls: {
      defaults: {
        ca_file: join(directory, "consul-agent-ca.pem"),
        cert_file: join(directory, "dc1-server-consul-0.pem"),
        key_file: join(directory, "dc1-server-consul-0-key.pem"),
        verify_incoming: true,
        verify_outgoing: true,
      },
      internal_rpc: { verify_server_hostname: true },
    },
  };
  const file = join(directory, "secure.json");
  writeFileSync(file, JSON.stringify(config));
  for (const [i, ports] of secureServers.entries()) {
    const name = `server-${i}`;
    startAgent(ports, [
      `-config-file=${file}`,
      `-node=${name}`,
      `-data-dir=${join(directory, name)}`,
    ]);
  }

  for (target of secureServers) {
    await waitUntilReady();
    await send("PUT", "acl/token", { NodeIdentities: [{ NodeName: "n", Datacenter: "dc1" }] });
    await sendRequests(1);
  }
}

/** The size of the last saved cache of each chunk. */
const savedBytes = new Map();

/**
 * Saves the cache of each chunk that has more compiled functions than at the last call.
 *
 * @param {string} suffix follows the name of the chunk in the name of the file
 */
function saveCaches(suffix) {
  mkdirSync(output, { recursive: true });
  for (const [name, { script }] of loaded) {
    const cache = script.createCachedData();
    if (cache.byteLength <= (savedBytes.get(name) ?? 0)) continue;
    savedBytes.set(name, cache.byteLength);
    writeFileSync(join(output, name + suffix), cache);
  }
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
const joined = `-retry-join=${HOST}:${server["serf-lan"]}`;
startAgent(client, [`-data-dir=${dataDir}`, "-node=client", `-bind=${HOST}`, joined]);
target = client;
await waitUntilReady();
await sendRequests(ROUNDS + 1);
// For the other commands, cache the code that runs when they are loaded.
for (const name of readdirSync(DIR)) if (name.endsWith(".cjs")) load(name);
saveCaches("");

if (options.production) {
  await runSecureServers(dataDir);
  saveCaches(PRODUCTION_SUFFIX);
}
process.exit(0);
