import { once } from "node:events";
import { connect } from "node:net";
import { afterEach, beforeEach, expect, test } from "vitest";
import { nodePlatform } from "../../platform/node/index.ts";
import { startTestServer, type Handlers, type TestServer } from "../testkit.ts";

/** The fast path does not parse a request with this header. */
const UNUSUAL = "TE: trailers\r\n";
const UPGRADE = "Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAEA\r\n";

let server: TestServer;
let written: string[];

beforeEach(async () => {
  written = [];
  const handlers: Handlers = { "KVS.Apply": ({ DirEnt }) => written.push(DirEnt.Key) > 0 };
  server = await startTestServer({ platform: nodePlatform(), handlers });
});
afterEach(() => server[Symbol.asyncDispose]());

const headOf = (key: string, headers = "", length = 0): string =>
  `PUT /v1/kv/${key} HTTP/1.1\r\nHost: localhost\r\n${headers}Content-Length: ${length}\r\n\r\n`;

/** Sends `second` after the first response, then closes its side of the connection. */
async function statusesOf(first: string, second?: string): Promise<readonly string[]> {
  const socket = connect(server.address.port, "127.0.0.1");
  let text = "";
  socket.on("data", (bytes: Buffer) => (text += bytes.toString())).on("error", () => {});
  const closed = new Promise((resolve) => socket.once("close", resolve));
  socket.write(first);
  if (second !== undefined) await once(socket, "data");
  socket.end(second ?? "");
  await closed;
  return text.match(/(?<=HTTP\/1\.1 )\d+/g) ?? [];
}

test.each([
  ["fast path", UPGRADE, ["a", "b"]],
  ["Node's server", UPGRADE + UNUSUAL, ["a"]],
])("does not run a body as a request after an Upgrade header (%s)", async (_, headers, keys) => {
  const body = headOf("smuggled");
  const statuses = await statusesOf(headOf("a", headers) + headOf("b", "", body.length), body);
  expect(written).toEqual(keys);
  expect(statuses).toEqual(keys.map(() => "200"));
});

test("closes the connection after an Upgrade header with an unknown expectation", async () => {
  const body = headOf("smuggled");
  const first = headOf("a", `${UPGRADE}Expect: x\r\n`) + headOf("b", "", body.length);
  expect(await statusesOf(first, body)).toEqual(["417"]);
  expect(written).toEqual([]);
});

test("responds to all pipelined requests of a client that has closed its side", async () => {
  const keys = ["a", "b", "c", "d", "e"];
  const statuses = await statusesOf(keys.map((key) => headOf(key, UNUSUAL)).join(""));
  expect(statuses).toEqual(keys.map(() => "200"));
});

test("refuses a request with so many headers that Node would omit its token", async () => {
  const headers = `${"a: b\r\n".repeat(2100)}X-Consul-Token: t\r\n`;
  expect(await statusesOf(headOf("a", headers))).toEqual(["431"]);
  expect(written).toEqual([]);
});
