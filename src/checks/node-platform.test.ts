/** Tests checks with real sockets and processes, where the simulated platform is not enough. */
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { createSecureServer } from "node:http2";
import type { AddressInfo } from "node:net";
import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { SECOND } from "../encoding/go/index.ts";
import type { CheckDefinition } from "../model/index.ts";
import { nodePlatform } from "../platform/node/index.ts";
import { start } from "./testkit.ts";

/** Returns the real platform, with randomness that makes the first run start at once. */
function platformWithoutDelay() {
  const platform = nodePlatform();
  const random = { ...platform.random, float: () => 0, fork: () => random };
  return { ...platform, random };
}

async function firstReport(fields: Partial<CheckDefinition>): Promise<string | undefined> {
  using run = start(platformWithoutDelay(), fields);
  await expect.poll(() => run.reports.length).toBeGreaterThan(0);
  return run.reports[0];
}

async function withHttpServer<T>(use: (port: number) => Promise<T>): Promise<T> {
  const server = createServer((request, response) => {
    response.statusCode = request.url === "/busy" ? 429 : 200;
    if (request.url === "/gzip") response.setHeader("Content-Encoding", "gzip").end(gzipSync("ok"));
    else response.end(`${request.headers["user-agent"]}`);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  try {
    return await use((server.address() as AddressInfo).port);
  } finally {
    await new Promise((resolve) => server.close(resolve));
  }
}

test("HTTP and TCP checks of a real server", () =>
  withHttpServer(async (port) => {
    const url = `http://127.0.0.1:${port}`;
    expect(await firstReport({ HTTP: url })).toBe(
      `passing: HTTP GET ${url}: 200 OK Output: Consul Health Check`,
    );
    expect(await firstReport({ HTTP: `${url}/busy` })).toBe(
      `warning: HTTP GET ${url}/busy: 429 Too Many Requests Output: Consul Health Check`,
    );
    expect(await firstReport({ HTTP: `${url}/gzip` })).toBe(
      `passing: HTTP GET ${url}/gzip: 200 OK Output: ok`,
    );
    expect(await firstReport({ TCP: `localhost:${port}` })).toBe(
      `passing: TCP connect localhost:${port}: Success`,
    );
  }));

test("gRPC and H2 ping checks negotiate HTTP/2 over TLS", async () => {
  const pem = (name: string): Buffer =>
    readFileSync(new URL(`../platform/node/testdata/${name}`, import.meta.url));
  const server = createSecureServer({
    key: pem("server.key"),
    cert: pem("server.pem"),
    allowHTTP1: true,
  });
  server.on("stream", (stream) => {
    stream.respond({ ":status": 200, "content-type": "application/grpc", "grpc-status": "12" });
    stream.end();
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const target = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  try {
    expect(await firstReport({ H2PING: target, TLSSkipVerify: true })).toBe(
      "passing: HTTP2 ping was successful",
    );
    expect(await firstReport({ H2PING: target })).toBe(
      `critical: Failed to dial to ${target}: tls: failed to verify certificate: x509: certificate signed by unknown authority`,
    );
    expect(await firstReport({ GRPC: target, GRPCUseTLS: true, TLSSkipVerify: true })).toBe(
      "critical: rpc error: code = Unimplemented desc = ",
    );
  } finally {
    await new Promise((resolve) => server.close(resolve));
  }
});

test("TCP and HTTP checks of a closed port", async () => {
  const refused = "dial tcp 127.0.0.1:1: connect: connection refused";
  expect(await firstReport({ TCP: "127.0.0.1:1" })).toBe(`critical: ${refused}`);
  expect(await firstReport({ HTTP: "http://127.0.0.1:1/" })).toBe(
    `critical: Get "http://127.0.0.1:1/": ${refused}`,
  );
});

test("script checks with a real shell", async () => {
  const script = (text: string, fields: Partial<CheckDefinition> = {}) =>
    firstReport({ ScriptArgs: ["/bin/sh", "-c", text], ...fields });
  expect(await script("echo out; echo err >&2; exit 1")).toBe("warning: out\nerr\n");
  expect(await script("kill -9 $$")).toBe("critical: ");
  // The shell's child process is killed too; otherwise it would keep the output open for an hour.
  expect(await script("echo part; sleep 3600 & wait", { Timeout: SECOND })).toBe(
    "critical: Timed out (1s) running check\n\npart\n",
  );
  expect(await firstReport({ ScriptArgs: ["/no/such"] })).toBe(
    "critical: fork/exec /no/such: no such file or directory",
  );
});
