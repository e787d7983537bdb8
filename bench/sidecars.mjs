/**
 * Connects many sidecars to the gRPC port of one agent. Measures the time until a change of one instance has reached all of them, and
 * the agent's memory for each.
 *
 *     node bench/sidecars.mjs [--sidecars 1000] [--changes 20]      after `npm run build`
 *
 * Each sidecar has its own service, certificate and connection, and the upstream `api`. This program requests and acknowledges
 * resources like Envoy. Consul 1.8 does not serve this protocol, so there is no comparison.
 */
import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { connect } from "node:http2";
import { loadavg } from "node:os";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import protobuf from "protobufjs/minimal.js";
import { cpuTimeUs, sleep } from "./cluster.mjs";

const { values } = parseArgs({
  options: {
    sidecars: { type: "string", default: "1000" },
    changes: { type: "string", default: "20" },
  },
});
const SIDECARS = Number(values.sidecars);
const CHANGES = Number(values.changes);
const HOST = "127.9.61.1";
const LIMIT_MS = 300_000;
/** Time after which the agent is idle. */
const SETTLE_MS = 3000;

const TYPE = "type.googleapis.com/envoy";
const CLUSTER = `${TYPE}.config.cluster.v3.Cluster`;
const ENDPOINTS = `${TYPE}.config.endpoint.v3.ClusterLoadAssignment`;
const LISTENER = `${TYPE}.config.listener.v3.Listener`;
const SECRET = `${TYPE}.extensions.transport_sockets.tls.v3.Secret`;
const EXTENSION = `${TYPE}.config.core.v3.TypedExtensionConfig`;
/** The protobuf tag of a field with a length. */
const tag = (field) => (field << 3) | 2;

/** Encodes a DeltaDiscoveryRequest as a gRPC message. */
function encodeRequest({ id, type, names = [], nonce = "" }) {
  const writer = protobuf.Writer.create();
  writer.uint32(tag(1)).fork().uint32(tag(1)).string(id).ldelim();
  writer.uint32(tag(2)).string(type);
  for (const name of names) writer.uint32(tag(3)).string(name);
  const bytes = writer.uint32(tag(6)).string(nonce).finish();
  const head = Buffer.alloc(5);
  head.writeUInt32BE(bytes.length, 1);
  return Buffer.concat([head, bytes]);
}

/** Returns the values of the fields with a length, by their number. */
function decodeFields(bytes) {
  const fields = [];
  for (const reader = protobuf.Reader.create(bytes); reader.pos < reader.len;) {
    const key = reader.uint32();
    if ((key & 7) === 2) (fields[key >>> 3] ??= []).push(Buffer.from(reader.bytes()));
    else reader.skipType(key & 7);
  }
  return fields;
}

/** @param onEndpoints called with each response that contains endpoints */
function startSidecar(id, onEndpoints) {
  const session = connect(`http://${HOST}:8502`);
  const call = session.request({
    ":method": "POST",
    ":path": "/envoy.service.discovery.v3.AggregatedDiscoveryService/DeltaAggregatedResources",
    "content-type": "application/grpc",
  });
  const send = (request) => call.write(encodeRequest({ id, ...request }));
  const receive = (message) => {
    const {
      2: resources = [],
      4: [typeUrl],
      5: [nonce],
    } = decodeFields(message);
    const type = String(typeUrl);
    send({ type, nonce: String(nonce) });
    if (type === ENDPOINTS) onEndpoints(message);
    if (type !== CLUSTER) return;
    const names = resources.map((resource) => String(decodeFields(resource)[3][0]));
    send({ type: ENDPOINTS, names: names.filter((name) => name !== "local_app") });
    send({ type: SECRET, names: ["leaf", "roots"] });
    send({ type: LISTENER });
    send({ type: EXTENSION, names: ["authorization-tcp"] });
  };
  let received = Buffer.alloc(0);
  call.on("data", (chunk) => {
    received = Buffer.concat([received, chunk]);
    while (received.length >= 5 && received.length >= 5 + received.readUInt32BE(1)) {
      const end = 5 + received.readUInt32BE(1);
      receive(received.subarray(5, end));
      received = received.subarray(end);
    }
  });
  send({ type: CLUSTER });
  return session;
}

async function put(path, json) {
  const response = await fetch(`http://${HOST}:8500${path}`, {
    method: "PUT",
    body: JSON.stringify(json),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${path}: ${text}`);
}

const registerInstance = (node, Address) =>
  put("/v1/catalog/register", {
    Node: `api-${node}`,
    Address,
    Service: {
      Kind: "connect-proxy",
      Service: "api-proxy",
      Port: 21_000,
      Proxy: { DestinationServiceName: "api" },
    },
  });

/** The sidecars that have not received the address yet. */
let awaited = { address: "", missing: new Set(), resolve: () => {} };
function onEndpoints(sidecar, message) {
  if (
    message.includes(awaited.address) &&
    awaited.missing.delete(sidecar) &&
    awaited.missing.size === 0
  )
    awaited.resolve();
}
/** Returns the milliseconds from the start of `cause` until all sidecars have the address. */
async function timeUntilAllHave(address, cause) {
  const startedAt = performance.now();
  const reached = new Promise((resolve, reject) => {
    awaited = { address, missing: new Set(Array(SIDECARS).keys()), resolve };
    setTimeout(
      () => reject(new Error(`${awaited.missing.size} sidecars do not have ${address}`)),
      LIMIT_MS,
    ).unref();
  });
  await Promise.all([cause(), reached]);
  return performance.now() - startedAt;
}

const program = fileURLToPath(new URL("../bin/rollcall", import.meta.url));
const flags = ["agent", "-dev", `-bind=${HOST}`, `-client=${HOST}`, "-log-level=warn"];
const agent = { process: spawn(program, flags, { stdio: ["ignore", "ignore", "inherit"] }) };
process.on("exit", () => agent.process.kill("SIGKILL"));
async function residentKb() {
  await sleep(SETTLE_MS);
  return Number(
    /VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${agent.process.pid}/status`, "utf8"))[1],
  );
}

const end = performance.now() + LIMIT_MS;
while (await registerInstance(0, "10.0.0.100").catch(() => performance.now() < end))
  await sleep(100);
for (const node of [1, 2]) await registerInstance(node, `10.0.0.${100 + node}`);
const emptyKb = await residentKb();
for (let i = 0; i < SIDECARS; i++) {
  const Proxy = { Upstreams: [{ DestinationName: "api", LocalBindPort: 9191 }] };
  const Checks = [{ Name: "up", TTL: "1h", Status: "passing" }];
  await put("/v1/agent/service/register", {
    Name: `s${i}`,
    Port: 80,
    Connect: { SidecarService: { Port: 22_000 + i, Checks, Proxy } },
  });
}
const registeredKb = await residentKb();
const startMs = await timeUntilAllHave("10.0.0.100", () => {
  for (let i = 0; i < SIDECARS; i++)
    startSidecar(`s${i}-sidecar-proxy`, (message) => onEndpoints(i, message));
});
const connectedKb = await residentKb();

const times = [];
const cpuBeforeUs = cpuTimeUs([agent]);
for (let change = 0; change < CHANGES; change++) {
  const address = `10.1.${change}.200`;
  times.push(await timeUntilAllHave(address, () => registerInstance(0, address)));
  await sleep(500);
}
const cpuMs = (cpuTimeUs([agent]) - cpuBeforeUs) / 1000 / CHANGES;
const changedKb = await residentKb();
times.sort((a, b) => a - b);

const rows = {
  "all have their first configuration, s": (startMs / 1000).toFixed(1),
  "a change reaches all, median ms": Math.round(times[times.length >> 1]),
  "a change reaches all, slowest ms": Math.round(times.at(-1)),
  "CPU ms of the agent for a change": Math.round(cpuMs),
  "resident MB without sidecars": Math.round(emptyKb / 1024),
  "kB for each registered sidecar and its service": Math.round((registeredKb - emptyKb) / SIDECARS),
  "further kB for each connected sidecar": Math.round((connectedKb - registeredKb) / SIDECARS),
  "resident MB after all changes": Math.round(changedKb / 1024),
};
console.log(`| ${SIDECARS} sidecars, load ${loadavg()[0].toFixed(1)} | |\n|---|--:|`);
for (const [name, value] of Object.entries(rows)) console.log(`| ${name} | ${value} |`);
process.exit(0);
