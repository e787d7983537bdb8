/**
 * Real clients and servers of four protocols, connected through a local port.
 *
 * @module-tag linux
 * @module-tag nightly
 */
import { createHash } from "node:crypto";
import { once } from "node:events";
import { chmodSync, existsSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { promisify } from "node:util";
import * as grpc from "@grpc/grpc-js";
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  createDirectory,
  findProgram,
  nextAddress,
  Program,
  run,
  startDevAgent,
  type AgentProcess,
} from "../harness/index.ts";
import { APP_PORT, forwardTo, LOCAL_PORT, waitForOutput } from "./local-port.ts";

let agent: AgentProcess;
beforeAll(async () => void (agent = await startDevAgent()));
afterAll(() => agent[Symbol.asyncDispose]());

/** PostgreSQL does not run as root, but its files may be in directories that only root can read. */
const AS_NOBODY = `setpriv --reuid=65534 --regid=65534 --clear-groups
  --inh-caps=+dac_read_search --ambient-caps=+dac_read_search`.split(/\s+/);

/** Returns the command for a program of PostgreSQL, from scripts/test/peers.sh or from Debian. */
function postgres(name: string): readonly string[] {
  const downloaded = join(findProgram("psql") ?? "", "../../patroni/usr");
  const root = existsSync(downloaded) ? downloaded : "/usr";
  const script = `LD_LIBRARY_PATH=$(echo ${root}/lib/*-linux-*) exec ${root}/lib/postgresql/*/bin/${name} "$@"`;
  return [...(process.getuid?.() === 0 ? AS_NOBODY : []), "sh", "-c", script, "sh"];
}

test("psql copies a large table in and out", { tags: ["psql"] }, async () => {
  const [Address, directory] = [nextAddress(), createDirectory()];
  chmodSync(directory, 0o777);
  const data = join(directory, "data");
  const created = await run([...postgres("initdb"), "-D", data, "-U", "test", "--no-sync"]);
  expect(created.code, created.stderr).toBe(0);
  const settings = ["-D", data, "-h", Address, "-p", `${APP_PORT}`, "-k", directory];
  const server = new Program([...postgres("postgres"), ...settings]);
  await waitForOutput(server, "ready to accept connections");
  await using forward = await forwardTo(agent, [{ Address }]);

  const rows = Array.from({ length: 100_000 }, (_, i) => `${i}\n`).join("");
  const commands = ["create table t (n int)", "copy t from stdin", "copy t to stdout"];
  const url = `postgres://test@${forward.host}:${LOCAL_PORT}/postgres`;
  const result = await run(["psql", "-Xq", url, ...commands.flatMap((one) => ["-c", one])], rows);
  await server.kill("SIGINT");
  expect([result.stderr, result.stdout === rows]).toEqual(["", true]);
});

test("redis-cli stores a large value, and subscribes", { tags: ["redis-cli"] }, async () => {
  const Address = nextAddress();
  const settings = `--bind ${Address} --port ${APP_PORT} --protected-mode no`.split(" ");
  await using server = new Program(["redis-server", ...settings, "--dir", createDirectory()]);
  await waitForOutput(server, "Ready to accept connections");
  await using forward = await forwardTo(agent, [{ Address }]);
  const cli = ["redis-cli", "-h", forward.host, "-p", `${LOCAL_PORT}`];

  const value = "0123456789".repeat(500_000);
  expect((await run([...cli, "-x", "set", "key"], value)).stdout).toBe("OK\n");
  expect((await run([...cli, "get", "key"])).stdout === `${value}\n`).toBe(true);

  await using subscriber = new Program([...cli, "subscribe", "news"]);
  await waitForOutput(subscriber, "news");
  expect((await run([...cli, "publish", "news", "hello"])).stdout).toBe("1\n");
  await waitForOutput(subscriber, "hello");
});

test("a WebSocket client exchanges messages, and closes cleanly", async () => {
  const Address = nextAddress();
  // Echoes each short frame without its mask, including the one that closes (RFC 6455 §4.2, §5.2).
  const server = createServer().on("upgrade", ({ headers }, socket) => {
    const key = `${headers["sec-websocket-key"]}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`;
    const accept = `Sec-WebSocket-Accept: ${createHash("sha1").update(key).digest("base64")}`;
    socket.write(
      `HTTP/1.1 101 OK\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n${accept}\r\n\r\n`,
    );
    socket.on("data", (frame: Buffer) => {
      const payload = frame.subarray(6).map((byte, at) => byte ^ frame.readUInt8(2 + (at % 4)));
      socket.write(Buffer.from([frame.readUInt8(0), payload.length, ...payload]));
      if (frame.readUInt8(0) === 0x88) socket.end();
    });
  });
  await once(server.listen(APP_PORT, Address).unref(), "listening");
  await using forward = await forwardTo(agent, [{ Address }]);

  const client = new WebSocket(`ws://${forward.host}:${LOCAL_PORT}`);
  await once(client, "open");
  for (const data of ["one", "two", "three"]) {
    client.send(data);
    expect((await once(client, "message"))[0].data).toBe(data);
  }
  client.close(1000);
  expect((await once(client, "close"))[0].wasClean).toBe(true);
});

test("a gRPC client streams in both directions", async () => {
  const Address = nextAddress();
  const same = (bytes: Buffer): Buffer => bytes;
  const path = "/test.Echo/Echo";
  const server = new grpc.Server();
  const echo = (call: grpc.ServerDuplexStream<Buffer, Buffer>): void =>
    void call.on("data", (bytes: Buffer) => call.write(bytes)).on("end", () => call.end());
  server.register(path, echo, same, same, "bidi");
  const bind = promisify(server.bindAsync.bind(server));
  await bind(`${Address}:${APP_PORT}`, grpc.ServerCredentials.createInsecure());
  await using forward = await forwardTo(agent, [{ Address }]);

  const target = `${forward.host}:${LOCAL_PORT}`;
  const options = { "grpc.enable_http_proxy": 0 };
  const client = new grpc.Client(target, grpc.credentials.createInsecure(), options);
  const call = client.makeBidiStreamRequest(path, same, same);
  const messages = Array.from({ length: 50 }, (_, i) => Buffer.alloc(100_000, i));
  for (const message of messages) call.write(message);
  const received = (await call.end().toArray()) as Buffer[];
  client.close();
  server.forceShutdown();
  expect(Buffer.concat(received).equals(Buffer.concat(messages))).toBe(true);
});
