/**
 * Tests the gRPC and H2 ping checks of the built program against Node's HTTP/2 servers.
 *
 * @module-tag extended
 */
import { createSecureServer, createServer } from "node:http2";
import type { AddressInfo } from "node:net";
import { afterAll, beforeAll, expect, test } from "vitest";
import { pem } from "../../../src/tls/testkit.ts";
import { eventually, startDevAgent } from "../harness/index.ts";

/** A gRPC message with the status SERVING ("gRPC Health Checking Protocol"). */
const SERVING = Buffer.from([0, 0, 0, 0, 2, 8, 1]);

const server = createServer().on("stream", (stream) => {
  const head = { ":status": 200, "content-type": "application/grpc" };
  stream.respond(head, { waitForTrailers: true });
  stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
  stream.end(SERVING);
});
let target: string;
beforeAll(async () => {
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  target = `127.0.0.1:${(server.address() as AddressInfo).port}`;
});
afterAll(() => server.close());

test("gRPC and HTTP/2 ping checks pass, also after an ORIGIN frame for an invalid server name", async () => {
  const secure = createSecureServer({
    cert: pem("no-subject.pem"),
    key: pem("no-subject.key"),
    origins: ["https://a.example"],
  });
  await new Promise<void>((resolve) => secure.listen(0, "127.0.0.1", resolve).unref());
  const H2PING = `127.0.0.1:${(secure.address() as AddressInfo).port}`;
  await using agent = await startDevAgent();
  for (const check of [
    { Name: "grpc", GRPC: target, Interval: "1s" },
    { Name: "ping", H2PING: target, H2PingUseTLS: false, Interval: "1s" },
    { Name: "origin", H2PING, TLSServerName: "a b", TLSSkipVerify: true, Interval: "1s" },
  ]) {
    const body = JSON.stringify(check);
    const registered = await agent.request("/v1/agent/check/register", { method: "PUT", body });
    expect(registered.status, registered.body).toBe(200);
  }
  await eventually(
    "all checks pass",
    async () => (await agent.request("/v1/agent/checks")).body,
    (body) => body.match(/"Status": ?"passing"/g)?.length === 3,
  );
});
