/**
 * Tests an agent under attack: thousands of connections that send nothing or half a request, or
 * never read the response, and a flood of invalid DNS packets. Other clients still get responses,
 * memory stays bounded, and the agent closes all sockets when the attackers disconnect.
 *
 * @module-tag extended
 */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { readFileSync, readdirSync } from "node:fs";
import { Socket } from "node:net";
import * as dnsPacket from "dns-packet";
import * as fc from "fast-check";
import { beforeEach, expect, test } from "vitest";
import {
  eventually,
  http,
  nextAddress,
  startDevAgent,
  type AgentProcess,
} from "../harness/index.ts";

const AGENT = nextAddress();
const SOURCES = Array.from({ length: 5 }, nextAddress);
/**
 * File descriptors that are not for the attack. Client and agent are two processes, each with its
 * own limit.
 */
const RESERVED_FILES = 500;
const CONNECTIONS = Math.min(10_000, openFilesMax() - RESERVED_FILES);
const SECOND_WAVE = 2000;
/** Connections that pipeline many requests for a large value, and never read. */
const PIPELINING_CONNECTIONS = 500;
const PIPELINED_REQUESTS = 200;
const DNS_CONNECTIONS = 2000;
const DATAGRAMS = 30_000;

/**
 * Maximum growth of the agent's memory, caused by all connections together. An idle agent uses
 * about 100 MB.
 */
const GROWTH_MAX_MB = 400;

let agent: AgentProcess;

/** Returns the hard limit, since Node raises its soft limit to that. */
function openFilesMax(): number {
  const [, hard] =
    /^Max open files +\S+ +(\S+)/m.exec(readFileSync("/proc/self/limits", "utf8")) ?? [];
  return hard === "unlimited" ? Infinity : Number(hard);
}

const procDirectory = (): string => `/proc/${agent.program.child.pid}`;
const openFiles = (): number => readdirSync(`${procDirectory()}/fd`).length;
function residentMb(): number {
  const [, kb] = /^VmRSS:\s+(\d+)/m.exec(readFileSync(`${procDirectory()}/status`, "utf8")) ?? [];
  return Number(kb) / 1024;
}

beforeEach(async () => {
  const flags = ["-log-level=err", `-hcl=limits { http_max_conns_per_client = ${CONNECTIONS} }`];
  agent = await startDevAgent({ name: "attacked", address: AGENT, flags });
  return () => agent[Symbol.asyncDispose]();
});

/** Connects, sends `request`, and never reads. */
async function open(port: number, source: string, request: string): Promise<Socket> {
  const socket = new Socket();
  socket.pause();
  socket.on("error", () => socket.destroy());
  socket.connect({ host: AGENT, port, localAddress: source });
  await once(socket, "connect");
  socket.write(request, "latin1");
  return socket;
}

async function openMany(
  count: number,
  port: number,
  requestOf: (i: number) => string,
): Promise<readonly Socket[]> {
  const sockets: Socket[] = [];
  while (sockets.length < count) {
    const batch = Array.from({ length: Math.min(250, count - sockets.length) }, (_, i) => {
      const at = sockets.length + i;
      return open(port, SOURCES[at % SOURCES.length] ?? AGENT, requestOf(at));
    });
    sockets.push(...(await Promise.all(batch)));
  }
  return sockets;
}

/** Sends requests as another client. */
async function expectResponses(): Promise<void> {
  for (let i = 0; i < 40; i++) expect((await http(AGENT, "/v1/catalog/services")).status).toBe(200);
}

/** @throws {Error} if the agent's socket buffer drops the query */
async function dnsWorks(): Promise<boolean> {
  const socket = createSocket("udp4");
  try {
    const question = { type: "A", name: "attacked.node.consul", class: "IN" } as const;
    socket.send(
      dnsPacket.encode({ type: "query", id: 9, flags: 0, questions: [question], additionals: [] }),
      8600,
      AGENT,
    );
    const [bytes] = (await once(socket, "message", { signal: AbortSignal.timeout(5000) })) as [
      Buffer,
    ];
    return dnsPacket.decode(bytes).answers?.length === 1;
  } finally {
    socket.close();
  }
}

const LARGE_READ = `GET /v1/kv/large?raw HTTP/1.1\r\nHost: x\r\n\r\n`;
/** The repeated header moves a connection from the HTTP fast path to the Node HTTP server. */
const PIPELINED_ATTACKS = [
  LARGE_READ,
  LARGE_READ.replace("\r\n\r\n", "\r\nX: 1\r\nX: 2\r\n\r\n"),
].map((request) => request.repeat(PIPELINED_REQUESTS));
const HTTP_ATTACKS: readonly string[] = [
  "",
  "GET /v1/kv/large HTTP/1.1\r\nHost: x\r\nX-Half: ",
  "PUT /v1/kv/half HTTP/1.1\r\nHost: x\r\nContent-Length: 100000\r\n\r\nonly this",
  LARGE_READ,
  "GET /v1/catalog/services?index=1000000&wait=10m HTTP/1.1\r\nHost: x\r\n\r\n",
  "\0\u0001\u0002 no request at all",
];

test("responds to others despite thousands of HTTP connections that send nothing or half a request, or never read", async () => {
  const large = Buffer.alloc(500_000, "x");
  await http(AGENT, "/v1/kv/large", { method: "PUT", body: large });
  await expectResponses();
  const filesBefore = openFiles();
  const residentBefore = residentMb();

  const attack = async (count: number): Promise<readonly Socket[]> => [
    ...(await openMany(count, 8500, (i) => HTTP_ATTACKS[i % HTTP_ATTACKS.length] ?? "")),
    ...(await openMany(
      PIPELINING_CONNECTIONS,
      8500,
      (i) => PIPELINED_ATTACKS[i % PIPELINED_ATTACKS.length] ?? "",
    )),
  ];
  let sockets = await attack(CONNECTIONS - PIPELINING_CONNECTIONS);
  // After this response the agent has read what the attackers sent before.
  await http(AGENT, "/v1/status/leader");
  expect(openFiles()).toBeGreaterThan(filesBefore + CONNECTIONS / 2);
  await expectResponses();
  await eventually("DNS works during the attack", dnsWorks, (works) => works);
  expect(residentMb() - residentBefore).toBeLessThan(GROWTH_MAX_MB);

  const disconnect = async (): Promise<void> => {
    for (const socket of sockets) socket.destroy();
    await eventually(
      "the agent has closed the sockets of the attackers",
      async () => openFiles(),
      (files) => files <= filesBefore,
    );
  };
  await disconnect();
  // A second attack reuses the freed memory.
  sockets = await attack(Math.min(SECOND_WAVE, CONNECTIONS - PIPELINING_CONNECTIONS));
  await http(AGENT, "/v1/status/leader");
  await expectResponses();
  expect(residentMb() - residentBefore).toBeLessThan(GROWTH_MAX_MB);
  await disconnect();
});

test("resolves names after thousands of invalid datagrams, and despite thousands of TCP connections that never read", async () => {
  await eventually("DNS works", dnsWorks, (works) => works);
  const filesBefore = openFiles();
  const residentBefore = residentMb();

  const randomPackets = fc.sample(fc.uint8Array({ maxLength: 600 }), { numRuns: 300, seed: 1 });
  const query = dnsPacket.encode({
    type: "query",
    id: 1,
    flags: 0,
    additionals: [],
    questions: [{ type: "ANY", name: "attacked.node.consul", class: "IN" }],
  });
  const datagrams = [
    ...randomPackets,
    ...Array.from({ length: query.length }, (_, i) => query.subarray(0, i)),
  ];
  const socket = createSocket("udp4");
  for (let i = 0; i < DATAGRAMS; i++) {
    socket.send(datagrams[i % datagrams.length] ?? query, 8600, AGENT);
    // Wait for the kernel at times, so that it does not drop the packets.
    if (i % 500 === 0) await new Promise((resolve) => socket.send(query, 8600, AGENT, resolve));
  }
  await eventually("DNS works after the flood", dnsWorks, (works) => works);
  socket.close();

  const tcpQuery = `\0${String.fromCharCode(query.length)}${Buffer.from(query).toString("latin1")}`;
  const attacks = ["", "\0", "\u00ff\u00ffhalf", tcpQuery.repeat(2000), "\0\u0003abc"];
  const sockets = await openMany(DNS_CONNECTIONS, 8600, (i) => attacks[i % attacks.length] ?? "");
  await http(AGENT, "/v1/status/leader");
  await eventually("DNS works during the attack", dnsWorks, (works) => works);
  await expectResponses();
  expect(residentMb() - residentBefore).toBeLessThan(GROWTH_MAX_MB);
  for (const one of sockets) one.destroy();
  await eventually(
    "the agent has closed the sockets of the attackers",
    async () => openFiles(),
    (files) => files <= filesBefore,
  );
});
