/**
 * Servers of both programs with every combination of TLS settings: which connections they accept on
 * the ports 8300 and 8501, and which of them a client agent can call.
 *
 * @module-tag ci
 */
import { connect } from "node:net";
import type { Duplex } from "node:stream";
import { connect as connectTls, type ConnectionOptions } from "node:tls";
import { beforeAll, describe, expect, test } from "vitest";
import { loadConfig } from "../../../src/config/index.ts";
import { testMemory } from "../../../src/limits/testkit.ts";
import { noLogger } from "../../../src/platform/index.ts";
import { nodePlatform } from "../../../src/platform/node/index.ts";
import { RpcPool } from "../../../src/rpc/index.ts";
import { loadTls, TlsConfigurator } from "../../../src/tls/index.ts";
import { pem, testFile } from "../../../src/tls/testkit.ts";
import { startDevAgent, tagsOf } from "../harness/index.ts";

const CA = `ca_file = "${testFile("ca.pem")}"`;
const OTHER_CA = `ca_file = "${testFile("other-ca.pem")}"`;
const certificate = (name: string): string =>
  `cert_file = "${testFile(`${name}.pem`)}" key_file = "${testFile(`${name}.key`)}"`;

/** The settings of the servers. */
const SETTINGS = [
  "",
  certificate("server"),
  `${CA} ${certificate("server")}`,
  `${CA} ${certificate("server")} verify_incoming = true verify_outgoing = true`,
] as const;

/** Calls a server as an agent with these settings does. */
async function ping(hcl: string, address: string): Promise<string> {
  const platform = nodePlatform();
  const { config } = await loadConfig({ platform, argv: ["-dev", "-hcl", hcl] });
  const loaded = await loadTls(platform.disk, config.tls);
  const tls = new TlsConfigurator({
    memory: testMemory(),
    platform,
    logger: noLogger,
    config,
    loaded,
  });
  const { clock, scheduler } = platform;
  const pool = new RpcPool({
    memory: testMemory(),
    clock,
    scheduler,
    logger: noLogger,
    datacenter: "dc1",
    dial: tls.rpc.connect,
  });
  try {
    await pool.call({ name: "s", address: `${address}:8300` }, "Status.Ping", {});
    return "works";
  } catch (error) {
    return (error as Error).message;
  } finally {
    await pool[Symbol.asyncDispose]();
  }
}

const CLOSED = expect.stringMatching(
  /EOF|closed|ECONNRESET|EPIPE|certificate|broken pipe/,
) as string;
const NO_CERTIFICATE = "rpc error getting client: remote error: tls: unrecognized name";
const UNKNOWN_CA = "rpc error getting client: x509: certificate signed by unknown authority";

const CALLS: readonly [settings: string, expected: readonly string[]][] = [
  ["", ["works", "works", "works", CLOSED]],
  ["CA", ["works", "works", "works", CLOSED]],
  ["CA CERTIFICATE", ["works", "works", "works", CLOSED]],
  ["CA verify_outgoing = true", [NO_CERTIFICATE, "works", "works", CLOSED]],
  ["CA verify_server_hostname = true", [NO_CERTIFICATE, "works", "works", CLOSED]],
  ["CA CERTIFICATE verify_outgoing = true", [NO_CERTIFICATE, "works", "works", "works"]],
  ["CA CERTIFICATE verify_server_hostname = true", [NO_CERTIFICATE, "works", "works", "works"]],
  ["OTHER_CA verify_outgoing = true", [NO_CERTIFICATE, UNKNOWN_CA, UNKNOWN_CA, UNKNOWN_CA]],
];

interface Attempt {
  readonly port: number;
  /** Sent before the handshake, or before `text` without one. */
  readonly first?: string;
  readonly tls?: ConnectionOptions;
  readonly text: string;
}

/** Returns the start of the server's response, or "refused". */
function responseTo(host: string, { port, first = "", tls, text }: Attempt): Promise<string> {
  const socket = connect({ host, port });
  socket.write(first, "latin1");
  const stream: Duplex = tls ? connectTls({ socket, rejectUnauthorized: false, ...tls }) : socket;
  stream.write(text, "latin1");
  return new Promise((resolve) => {
    socket.on("error", () => {});
    stream.on("error", () => resolve("refused"));
    stream.on("data", (bytes: Buffer) => resolve(bytes.toString("latin1").slice(0, 12)));
    stream.on("close", () => resolve("refused"));
  });
}

/** Selects multiplexed RPC, and sends a ping. */
const PING = "\u0004\0\u0002\0\u0001\0\0\0\0\0\0\0\u0007";
const PONG = "\0\u0002\0\u0002\0\0\0\0\0\0\0\u0007";
/** A call to the method "A.B", and the response that it does not exist. */
const CALL = "\u0082\u00adServiceMethod\u00a3A.B\u00a3Seq\u0001\u0080";
const NO_METHOD = "\u0083\u00a5Error\u00bbrpc:";
const GET = "GET /v1/status/peers HTTP/1.1\r\nHost: localhost\r\n\r\n";
const [OK, BAD_REQUEST] = ["HTTP/1.1 200", "HTTP/1.0 400"];

const rpc: Attempt = { port: 8300, text: PING };
/** The first byte selects TLS. */
const rpcTls: Attempt = { ...rpc, first: "\u0003", tls: {} };
const newClient: Attempt = { port: 8300, text: CALL, first: "\u0007", tls: {} };
const https: Attempt = { port: 8501, text: GET, tls: {} };
const client = { tls: { cert: pem("client.pem"), key: pem("client.key") } };
const stranger = { tls: { cert: pem("other.pem"), key: pem("other.key") } };
const old = { tls: { maxVersion: "TLSv1.1", ciphers: "DEFAULT:@SECLEVEL=0" } } as const;
const all = (response: string): readonly string[] => SETTINGS.map(() => response);

const ATTEMPTS: readonly [connection: string, attempt: Attempt, responses: readonly string[]][] = [
  ["RPC", rpc, [PONG, PONG, PONG, "refused"]],
  ["RPC with TLS", rpcTls, ["refused", PONG, PONG, "refused"]],
  ["RPC with a certificate", { ...rpcTls, ...client }, ["refused", PONG, PONG, PONG]],
  ["RPC with another CA", { ...rpcTls, ...stranger }, ["refused", PONG, PONG, "refused"]],
  ["RPC with TLS 1.1", { ...rpcTls, ...old }, all("refused")],
  ["RPC of a new client", newClient, ["refused", NO_METHOD, NO_METHOD, NO_METHOD]],
  ["HTTP on the RPC port", { port: 8300, text: GET }, all("refused")],
  ["HTTPS", https, ["refused", OK, OK, "refused"]],
  ["HTTPS with a certificate", { ...https, ...client }, ["refused", OK, OK, OK]],
  ["HTTPS with another CA", { ...https, ...stranger }, ["refused", OK, OK, "refused"]],
  ["HTTPS with TLS 1.1", { ...https, ...old }, all("refused")],
  ["HTTP on the HTTPS port", { port: 8501, text: GET }, all(BAD_REQUEST)],
  ["HTTPS on the HTTP port", { ...https, port: 8500 }, all("refused")],
  ["HTTP", { port: 8500, text: GET }, all(OK)],
];

for (const implementation of ["rollcall", "consul-1.16"] as const) {
  describe(`servers of ${implementation}`, { tags: tagsOf(implementation) }, () => {
    /** Their addresses, in the order of `SETTINGS`. */
    let servers: readonly string[];

    beforeAll(async () => {
      const limits = 'limits { https_handshake_timeout = "1h" rpc_handshake_timeout = "1h" }';
      // With peering, a Consul server without `cert_file` presents its certificate for peers on
      // all ports.
      const common = `ports { https = 8501 grpc = -1 } peering { enabled = false } ${limits}`;
      const agents = await Promise.all(
        SETTINGS.map((one) => startDevAgent({ implementation, flags: [`-hcl=${common} ${one}`] })),
      );
      servers = agents.map(({ address }) => address);
      return () => Promise.all(agents.map((agent) => agent.kill("SIGKILL")));
    });

    test.each(CALLS)("a client agent with '%s' calls them", async (settings, expected) => {
      const hcl = settings
        .replace(/^CA/, CA)
        .replace(/^OTHER_CA/, OTHER_CA)
        .replace("CERTIFICATE", certificate("client"));
      expect(await Promise.all(servers.map((address) => ping(hcl, address)))).toEqual(expected);
    });

    test.each(ATTEMPTS)("%s: they respond as expected", async (_, attempt, responses) => {
      const received = await Promise.all(servers.map((address) => responseTo(address, attempt)));
      expect(received).toEqual(responses);
    });
  });
}
