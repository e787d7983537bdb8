/**
 * After `rollcall secure remove` and a reload, a real server refuses that key on every port.
 *
 * @module-tag extended
 */
import { once } from "node:events";
import { cpSync, readFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { connect as connectTls, type TLSSocket } from "node:tls";
import { expect, test } from "vitest";
import { reencode, withUnknownKey } from "../../../src/tls/revoked-keys.testkit.ts";
import { runOrThrow } from "../cluster/previous-release.ts";
import { createDirectory, eventually, nextAddress, Program, ROLLCALL } from "../harness/index.ts";

const hex = (text: string): Buffer => Buffer.from(text, "hex");
const [TLS_BYTE, MULTIPLEX_BYTE] = [hex("03"), hex("04")];
const YAMUX_PING = hex("000200010000000000000000");
const HTTP2_START = Buffer.concat([
  Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"),
  hex("000000040000000000"),
]);
const HTTP2_PING = hex("0000080600000000000000000000000000");

/** A way into a server. `before` precedes the handshake, and `start` follows it. */
interface Entrance {
  readonly port: number;
  readonly alpn?: string;
  readonly before?: Buffer;
  readonly start?: Buffer;
  readonly request: Buffer | string;
}

const ENTRANCES: Readonly<Record<string, Entrance>> = {
  RPC: { port: 8300, before: TLS_BYTE, start: MULTIPLEX_BYTE, request: YAMUX_PING },
  "RPC from a gateway": { port: 8300, alpn: "consul/rpc-multi", request: YAMUX_PING },
  HTTPS: { port: 8501, request: "GET /v1/status/leader HTTP/1.1\r\nHost: localhost\r\n\r\n" },
  gRPC: { port: 8503, alpn: "h2", start: HTTP2_START, request: HTTP2_PING },
};
const ALL = Object.keys(ENTRANCES);

type Identity = Readonly<{ cert?: string; key?: string }>;
type Connections = ReadonlyMap<string, TLSSocket>;

async function connectToAll(host: string, identity: Identity): Promise<Connections> {
  const connections = new Map<string, TLSSocket>();
  for (const [name, { port, alpn, before, start }] of Object.entries(ENTRANCES)) {
    const socket = connect(port, host);
    await once(socket, "connect");
    socket.write(before ?? "");
    const secured = connectTls({
      socket,
      ...identity,
      ...(alpn && { ALPNProtocols: [alpn] }),
      // At a higher level, OpenSSL sends no certificate whose key it can't read.
      ciphers: "DEFAULT:@SECLEVEL=0",
      rejectUnauthorized: false,
    });
    // After an alert, Node never finishes a pending write, and so wouldn't close the socket.
    secured.on("end", () => secured.destroy());
    secured.on("error", () => {}).write(start ?? "");
    connections.set(name, secured.unref());
  }
  return connections;
}

/** Returns the entrances that answer a request. */
async function findAnswering(connections: Connections): Promise<readonly string[]> {
  const answering = [];
  for (const [name, socket] of connections) {
    const isAnswered = await new Promise((resolve) => {
      if (socket.destroyed) resolve(false);
      socket.once("data", () => resolve(true)).once("close", () => resolve(false));
      socket.write(ENTRANCES[name]?.request ?? "");
    });
    if (isAnswered) answering.push(name);
  }
  return answering;
}

test("a removed person or client is refused on every port", async () => {
  const work = createDirectory();
  const [root, configDir] = [join(work, "secure"), join(work, "config")];
  const host = nextAddress();
  const script = '. "$0"/operator/environment.sh && exec "$@"';
  const operate = (...args: readonly string[]): Promise<string> =>
    runOrThrow(["sh", "-c", script, root, ROLLCALL, "secure", ...args]);
  const install = (): void => cpSync(join(root, "server-1"), configDir, { recursive: true });
  const identityOf = (folder: string) => ({
    cert: readFileSync(join(root, folder, "certificate.pem"), "utf8"),
    key: readFileSync(join(root, folder, "key.pem"), "utf8"),
  });
  const tryAll = async (identity: Identity) => findAnswering(await connectToAll(host, identity));

  const paths = [`-output=${root}`, `-config-dir=${configDir}`, `-data-dir=${work}/data`];
  await runOrThrow([ROLLCALL, "secure", "init", ...paths, host]);
  install();
  // By default, the gRPC port is like the HTTP port: it is on loopback, and asks only for a token.
  const flags = [`-client=${host}`, "-hcl=tls { grpc { verify_incoming = true } }"];
  const server = new Program([ROLLCALL, "agent", `-config-dir=${configDir}`, ...flags]);
  await operate("create-tokens");
  await operate("add-user", "alice");
  await operate("add-client", "app-1");

  const removed = ["users/alice", "nodes/app-1/tls"].map(identityOf).flatMap(({ cert, key }) => {
    const chain = cert.slice(cert.lastIndexOf("-----BEGIN"));
    const variants = [cert, reencode(cert) + chain, cert + withUnknownKey(chain)];
    return variants.map((variant) => ({ cert: variant, key }));
  });
  const kept = await connectToAll(host, identityOf("operator"));
  const open = await Promise.all(removed.map((identity) => connectToAll(host, identity)));
  for (const connections of [kept, ...open]) expect(await findAnswering(connections)).toEqual(ALL);

  await operate("remove", "alice", "app-1");
  install();
  server.child.kill("SIGHUP");
  const isClosed = (connections: Connections) =>
    [...connections.values()].every(({ destroyed }) => destroyed);
  await eventually("the end of their connections", async () => open.every(isClosed), Boolean);
  for (const identity of [...removed, {}]) expect(await tryAll(identity)).toEqual([]);
  expect(await findAnswering(kept)).toEqual(ALL);

  // A name that returns has a new key, and its old one stays revoked.
  await operate("add-user", "alice");
  expect(await tryAll(identityOf("users/alice"))).toEqual(ALL);
  expect(await tryAll(removed[0] ?? {})).toEqual([]);
});
