/**
 * Tests an agent under attack: thousands of connections that send nothing or half a request, or never read the response,
 * and a flood of invalid DNS packets. Other clients still get responses, memory stays bounded, and the agent closes all
 * sockets when the attackers disconnect.
 */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { readFileSync, readdirSync } from "node:fs";
import { Socket } from "node:net";
import * as dnsPacket from "dns-packet";
import * as fc from "fast-check";
import { afterEach, beforeEach, expect, test } from "vitest";
import { Program, ROLLCALL, eventually, http } from "../harness/testkit.ts";

const AGENT = "127.0.0.138";
const SOURCES = ["127.0.0.131", "127.0.0.132", "127.0.0.133", "127.0.0.134", "127.0.0.135"];
/** File descriptors that are not for the attack. Client and agent are two processes, each with its own limit. */
const RESERVED_FILES = 500;
const CONNECTIONS = Math.min(10_000, openFilesMax() - RESERVED_FILES);
const SECOND_WAVE = 2000;
/** Connections that pipeline many requests for a large value, and never read. */
const PIPELINING_CONNECTIONS = 500;
const PIPELINED_REQUESTS = 200;
const DNS_CONNECTIONS = 2000;
const DATAGRAMS = 30_000;

/** Maximum growth of the agent's memory, caused by all connections together. An idle agent uses about 100 MB. */
const GROWTH_MAX_MB = 400;
const TIME_LIMIT_MS = 120_000;
/** High, because the attack uses the same processors. */
const RESPONSE_MAX_MS = 2000;

let agent: Program;

/** Returns the hard limit, since Node raises its soft limit to that. */
function openFilesMax(): number {
  const [, hard] =
    /^Max open files +\S+ +(\S+)/m.exec(readFileSync("/proc/self/limits", "utf8")) ?? [];
  return hard === "unlimited" ? Infinity : Number(hard);
}

const procDirectory = (): string => `/proc/${agent.child.pid}`;
const openFiles = (): number => readdirSync(`${procDirectory()}/fd`).length;
function residentMb(): number {
  const [, kb] = /^VmRSS:\s+(\d+)/m.exec(readFileSync(`${procDirectory()}/status`, "utf8")) ?? [];
  return Number(kb) / 1024;
}

beforeEach(async () => {
  agent = new Program([
    ROLLCALL,
    "agent",
    "-dev",
    `-bind=${AGENT}`,
    `-client=${AGENT}`,
    "-node=attacked",
    "-log-level=err",
    `-hcl=limits = { http_max_conns_per_client = ${CONNECTIONS} }`,
  ]);
  await eventually(
    "the agent responds",
    () => http(AGENT, "/v1/status/leader"),
    ({ status, body }) => status === 200 && body.includes("8300"),
  );
});
afterEach(async () => {
  await agent[Symbol.asyncDispose]();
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

/** Sends requests as another client, and returns the time of the slowest one. */
async function slowestResponseMs(): Promise<number> {
  let slowestMs = 0;
  for (let i = 0; i < 40; i++) {
    const startedAt = performance.now();
    const { status } = await http(AGENT, "/v1/catalog/services");
    expect(status).toBe(200);
    slowestMs = Math.max(slowestMs, performance.now() - startedAt);
  }
  return slowestMs;
}

async function dnsWorks(): Promise<boolean> {
  const socket = createSocket("udp4");
  try {
    const question = { type: "A", name: "attacked.node.consul", class: "IN" } as const;
    socket.send(
      dnsPacket.encode({ type: "query", id: 9, flags: 0, questions: [question], additionals: [] }),
      8600,
      AGENT,
    );
    const [bytes] = (await once(socket, "message", { signal: AbortSignal.timeout(1000) })) as [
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

test(
  "responds to others despite thousands of HTTP connections that send nothing or half a request, or never read",
  async () => {
    const large = Buffer.alloc(500_000, "x");
    await http(AGENT, "/v1/kv/large", { method: "PUT", body: large });
    await slowestResponseMs();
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
    expect(openFiles()).toBeGreaterThan(filesBefore + CONNECTIONS / 2);
    // After this response the agent has read what the attackers sent before.
    await http(AGENT, "/v1/status/leader");
    expect(await slowestResponseMs()).toBeLessThan(RESPONSE_MAX_MS);
    await eventually("DNS works during the attack", dnsWorks, (works) => works, 5000);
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
    expect(await slowestResponseMs()).toBeLessThan(RESPONSE_MAX_MS);
    expect(residentMb() - residentBefore).toBeLessThan(GROWTH_MAX_MB);
    await disconnect();
  },
  TIME_LIMIT_MS,
);

test(
  "resolves names after thousands of invalid datagrams, and despite thousands of TCP connections that never read",
  async () => {
    await eventually("DNS works", dnsWorks, (works) => works);
    const filesBefore = openFiles();
    const residentBefore = residentMb();

    const randomPackets = fc.sample(fc.uint8Array({ maxLength: 600 }), 300);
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
    await eventually("DNS works during the attack", dnsWorks, (works) => works, 5000);
    expect(await slowestResponseMs()).toBeLessThan(RESPONSE_MAX_MS);
    expect(residentMb() - residentBefore).toBeLessThan(GROWTH_MAX_MB);
    for (const one of sockets) one.destroy();
    await eventually(
      "the agent has closed the sockets of the attackers",
      async () => openFiles(),
      (files) => files <= filesBefore,
    );
  },
  TIME_LIMIT_MS,
);
