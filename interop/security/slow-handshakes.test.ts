/** Thousands of clients begin a TLS handshake and do not complete it. Others are served quickly, and memory stays bounded. */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Certificates } from "../harness/certificates.ts";
import { eventually, http, Program, ROLLCALL } from "../harness/testkit.ts";

const AGENT = "127.0.91.11";
const PORTS = [8501, 8300] as const;
const HANDSHAKES = 10_000;
/** Each client address can have 100 connections to port 8300, and 200 to port 8501. */
const clientAddress = (at: number): string => `127.0.43.${1 + (at % 100)}`;
/** Room for 2,000 handshakes. */
const BUDGET = "limits { memory_max_bytes = 340000000 }";
const GROWTH_MAX_MB = 200;
/** Below the 5 s after which the agent closes slow handshakes: no client waits for that. Other tests use the same processors. */
const RESPONSE_MAX_MS = 4000;

const certificates = new Certificates();
let agent: Program;

beforeAll(async () => {
  await certificates.createCa();
  await certificates.create("server");
  const tls = `${certificates.ca} ${certificates.files("server")} ports { https = 8501 } ${BUDGET}`;
  const flags = [`-bind=${AGENT}`, `-client=${AGENT}`, "-log-level=err", `-hcl=${tls}`];
  agent = new Program([ROLLCALL, "agent", "-dev", ...flags]);
  await eventually(
    "the agent has a leader",
    () => http(AGENT, "/v1/status/leader"),
    ({ body }) => body.includes(AGENT),
  );
}, 60_000);
afterAll(async () => {
  await agent[Symbol.asyncDispose]();
  certificates[Symbol.dispose]();
});

function residentMb(): number {
  const status = readFileSync(`/proc/${agent.child.pid}/status`, "utf8");
  return Number(/^VmRSS:\s+(\d+)/m.exec(status)?.[1]) / 1024;
}

/** Returns the first message of a TLS client. */
async function clientHello(): Promise<Buffer> {
  const server = createServer().listen(0, AGENT);
  await once(server, "listening");
  const client = connectTls({ host: AGENT, port: (server.address() as AddressInfo).port });
  client.on("error", () => {});
  const [stream] = (await once(server, "connection")) as [Socket];
  const [bytes] = (await once(stream, "data")) as [Buffer];
  client.destroy();
  server.close();
  return bytes;
}

/** Connects from another address, and sends the byte that selects TLS on port 8300. */
async function open(port: number, localAddress: string): Promise<Socket> {
  const stream = connect({ host: AGENT, port, localAddress });
  stream.on("error", () => {});
  await Promise.race([once(stream, "connect"), once(stream, "close")]);
  if (port === 8300) stream.write(Buffer.of(3));
  return stream;
}

/** Completes a handshake, and returns its duration. */
async function handshakeMs(port: number): Promise<number> {
  const startedAt = performance.now();
  const socket = await open(port, AGENT);
  const ca = readFileSync(certificates.path("consul-agent-ca.pem"));
  const secured = connectTls({ socket, ca, servername: "server.dc1.consul" });
  await once(secured, "secureConnect");
  secured.destroy();
  return performance.now() - startedAt;
}

test.each<[sent: string, part: number]>([
  ["nothing", 0],
  ["half of their first message", 0.5],
  ["their first message", 1],
])(
  "10,000 clients that send %s do not delay others",
  async (_, part) => {
    const hello = await clientHello();
    const before = residentMb();
    const sent = hello.subarray(0, hello.length * part);
    const slow: Socket[] = [];
    let slowestMs = 0;
    while (slow.length < HANDSHAKES) {
      const batch = Array.from({ length: 500 }, async (_, i) => {
        const at = slow.length + i;
        const stream = await open(PORTS[Math.floor(at / 100) % 2] ?? 0, clientAddress(at));
        stream.write(sent);
        return stream;
      });
      slow.push(...(await Promise.all(batch)));
      for (const port of PORTS) slowestMs = Math.max(slowestMs, await handshakeMs(port));
    }
    const startedAt = performance.now();
    expect((await http(AGENT, "/v1/catalog/services")).status).toBe(200);
    slowestMs = Math.max(slowestMs, performance.now() - startedAt);
    const growthMb = residentMb() - before;
    for (const stream of slow) stream.destroy();
    expect(slowestMs).toBeLessThan(RESPONSE_MAX_MS);
    expect(growthMb).toBeLessThan(GROWTH_MAX_MB);
  },
  120_000,
);
