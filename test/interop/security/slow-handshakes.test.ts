/**
 * Thousands of clients begin a TLS handshake and do not complete it. Others are still served, and
 * memory stays bounded.
 *
 * @module-tag nightly
 */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { beforeAll, expect, test } from "vitest";
import {
  Certificates,
  http,
  nextAddress,
  startDevAgent,
  type AgentProcess,
} from "../harness/index.ts";

const AGENT = nextAddress();
const PORTS = [8501, 8300] as const;
const HANDSHAKES = 10_000;
/** Each client address can have 100 connections to port 8300, and 200 to port 8501. */
const CLIENTS = Array.from({ length: 100 }, nextAddress);
/**
 * Enough memory for 2,000 handshakes. The agent closes none for being slow, so other clients cannot
 * just wait for that.
 */
const LIMITS =
  'limits { memory_max_bytes = 340000000 https_handshake_timeout = "1h" rpc_handshake_timeout = "1h" }';
const GROWTH_MAX_MB = 200;

const certificates = new Certificates();
let agent: AgentProcess;

beforeAll(async () => {
  await certificates.createCa();
  await certificates.create("server");
  const hcl = `${certificates.ca} ${certificates.files("server")} ports { https = 8501 } ${LIMITS}`;
  agent = await startDevAgent({ address: AGENT, flags: ["-log-level=err", `-hcl=${hcl}`] });
});

function residentMb(): number {
  const status = readFileSync(`/proc/${agent.program.child.pid}/status`, "utf8");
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

async function completeHandshake(port: number): Promise<void> {
  const socket = await open(port, AGENT);
  const ca = readFileSync(certificates.path("consul-agent-ca.pem"));
  const secured = connectTls({ socket, ca, servername: "server.dc1.consul" });
  await once(secured, "secureConnect");
  secured.destroy();
}

test.each<[sent: string, part: number]>([
  ["nothing", 0],
  ["half of their first message", 0.5],
  ["their first message", 1],
])("10,000 clients that send %s do not block others", async (_, part) => {
  const hello = await clientHello();
  const before = residentMb();
  const sent = hello.subarray(0, hello.length * part);
  const slow: Socket[] = [];
  while (slow.length < HANDSHAKES) {
    const batch = Array.from({ length: 500 }, async (_, i) => {
      const at = slow.length + i;
      const stream = await open(
        PORTS[Math.floor(at / 100) % 2] ?? 0,
        CLIENTS[at % CLIENTS.length] ?? "",
      );
      stream.write(sent);
      return stream;
    });
    slow.push(...(await Promise.all(batch)));
    for (const port of PORTS) await completeHandshake(port);
  }
  expect((await http(AGENT, "/v1/catalog/services")).status).toBe(200);
  const growthMb = residentMb() - before;
  for (const stream of slow) stream.destroy();
  expect(growthMb).toBeLessThan(GROWTH_MAX_MB);
});
