import { readFileSync } from "node:fs";
import { createServer, type IncomingMessage, type Server } from "node:http";
import { connect as connectSocket, type AddressInfo } from "node:net";
import type { Duplex } from "node:stream";
import { createServer as createTlsServer } from "node:tls";
import { expect, test, vi } from "vitest";
import { SECOND } from "../encoding/go/index.ts";
import type { CheckDefinition } from "../model/index.ts";
import { nodePlatform } from "../platform/node/index.ts";
import { simPlatform, type SimPlatform } from "../platform/sim/index.ts";
import { connectThroughProxy, selectProxy } from "./http-proxy.ts";
import { endpointOf, parseUrl, showUrl, type HttpUrl } from "./http-url.ts";
import { start } from "../checks/testkit.ts";

function urlOf(text: string): HttpUrl {
  const parsed = parseUrl(text);
  if (parsed.kind === "invalid") throw new Error(parsed.problem);
  return parsed.url;
}

/** @param environment `NAME=value` pairs, separated by spaces */
function chosenProxy(text: string, environment: string): string {
  const url = urlOf(text);
  const endpoint = endpointOf(url);
  if (typeof endpoint === "string") throw new Error(endpoint);
  const values = new Map(environment.split(" ").map((pair) => pair.split("=") as [string, string]));
  const proxy = selectProxy(url, endpoint, (name) => values.get(name));
  return proxy === undefined ? "direct" : showUrl(proxy);
}

test.each([
  ["http://a.test/", "", "direct"],
  ["http://a.test/", "HTTP_PROXY=http://p:3128", "http://p:3128"],
  ["http://a.test/", "http_proxy=http://p:3128", "http://p:3128"],
  ["http://a.test/", "HTTP_PROXY=http://p http_proxy=http://q", "http://p"],
  ["http://a.test/", "HTTP_PROXY=10.0.0.9:3128", "http://10.0.0.9:3128"],
  ["http://a.test/", "HTTP_PROXY=p.test:3128", "http://p.test:3128"],
  ["http://a.test/", "HTTP_PROXY=%zz", "direct"],
  ["http://a.test/", "HTTPS_PROXY=http://p", "direct"],
  ["https://a.test/", "HTTPS_PROXY=http://p HTTP_PROXY=http://q", "http://p"],
  ["https://a.test/", "HTTP_PROXY=http://q", "direct"],
  ["http://localhost/", "HTTP_PROXY=http://p", "direct"],
  ["http://127.9.9.9/", "HTTP_PROXY=http://p", "direct"],
  ["http://[::1]:80/", "HTTP_PROXY=http://p", "direct"],
  ["http:///x", "HTTP_PROXY=http://p", "direct"],
])("%s with the environment %j uses %s", (url, environment, expected) => {
  expect(chosenProxy(url, environment)).toBe(expected);
});

test.each([
  ["*", "http://a.test/", true],
  ["a.test", "http://a.test/", true],
  ["a.test", "http://A.test/", true],
  ["a.test", "http://b.a.test/", true],
  ["a.test", "http://ba.test/", false],
  [".a.test", "http://b.a.test/", true],
  [".a.test", "http://a.test/", false],
  ["*.a.test", "http://b.a.test/", true],
  ["x,,a.test", "http://a.test/", true],
  ["a.test:80", "http://a.test/", true],
  ["a.test:443", "https://a.test/", true],
  ["a.test:81", "http://a.test/", false],
  ["10.1.0.0/16", "http://10.1.2.3/", true],
  ["10.1.0.0/16", "http://10.2.2.3/", false],
  ["10.1.2.3", "http://10.1.2.3:99/", true],
  ["10.1.2.3:98", "http://10.1.2.3:99/", false],
  ["fd00::/8", "http://[fd00::1]/", true],
  ["[fd00::1]:80", "http://[fd00::1]/", true],
  ["fd00::1", "http://[fd00::1]/", true],
  ["2.3", "http://10.1.2.3/", false],
  [":80", "http://a.test/", false],
])("with NO_PROXY=%s, the connection to %s is direct: %s", (noProxy, url, isDirect) => {
  const environment = `HTTP_PROXY=http://p no_proxy=${noProxy}`;
  expect(chosenProxy(url, environment)).toBe(isDirect ? "direct" : "http://p");
});

const pem = (name: string): string =>
  readFileSync(new URL(`../platform/node/testdata/${name}`, import.meta.url), "utf8");

interface ProxyNetwork {
  readonly platform: SimPlatform;
  readonly requests: readonly IncomingMessage[];
  readonly openStreams: () => number;
}
/** Starts a network with only a proxy, which responds in place of all servers. */
async function proxyNetwork(refusal?: string): Promise<ProxyNetwork> {
  const platform = simPlatform({ seed: 1 });
  for (const name of ["HTTP_PROXY", "HTTPS_PROXY"]) {
    platform.host.setEnv(name, "http://me:p%40w@10.0.0.9:3128");
  }
  const requests: IncomingMessage[] = [];
  let open = 0;
  const server: Server = createServer((request, response) => {
    requests.push(request);
    response.end("there");
  });
  server.on("connect", (request: IncomingMessage, stream: Duplex) => {
    requests.push(request);
    stream.write(`HTTP/1.1 ${refusal ?? "200 Connection established"}\r\n\r\n`);
    if (refusal === undefined) void serveTls(stream);
    else stream.resume();
  });
  const serveTls = async (stream: Duplex): Promise<void> => {
    const tls = { context: { cert: pem("server.pem") }, requiresCertificate: false };
    const { signal } = new AbortController();
    const accepted = await platform.network.secureAccepted(stream, { signal, tls });
    server.emit("connection", accepted.stream);
  };
  await platform.network.listen({ host: "10.0.0.9", port: 3128 }, (stream) => {
    open += 1;
    stream.on("close", () => (open -= 1));
    server.emit("connection", stream);
  });
  return { platform, requests, openStreams: () => open };
}
async function firstReport(platform: SimPlatform, fields: Partial<CheckDefinition>) {
  using run = start(platform, { Timeout: SECOND, ...fields });
  await platform.clock.run(1000);
  return run.reports[0];
}
const AUTHORIZATION = `Basic ${Buffer.from("me:p@w").toString("base64")}`;
const summarize = ({ method, url, headers }: IncomingMessage) => ({
  line: `${method} ${url}`,
  host: headers.host,
  proxyAuthorization: headers["proxy-authorization"],
});

test("sends the whole http URL to the proxy", async () => {
  const { platform, requests, openStreams } = await proxyNetwork();
  const HTTP = "http://shop.test:81/up?a=1";
  expect(await firstReport(platform, { HTTP })).toBe(
    "passing: HTTP GET http://shop.test:81/up?***: 200 OK Output: there",
  );
  expect(requests.map(summarize)).toEqual([
    { line: `GET ${HTTP}`, host: "shop.test:81", proxyAuthorization: AUTHORIZATION },
  ]);
  expect(openStreams()).toBe(0);
});

test("sends an https request through a tunnel, so that the proxy cannot read it", async () => {
  const { platform, requests, openStreams } = await proxyNetwork();
  const secure = vi.spyOn(platform.network, "secure");
  const HTTP = "https://shop.test/up";
  expect(await firstReport(platform, { HTTP, TLSSkipVerify: true })).toBe(
    `passing: HTTP GET ${HTTP}: 200 OK Output: there`,
  );
  expect(requests.map(summarize)).toEqual([
    { line: "CONNECT shop.test:443", host: "shop.test:443", proxyAuthorization: AUTHORIZATION },
    { line: "GET /up", host: "shop.test", proxyAuthorization: undefined },
  ]);
  expect(secure.mock.calls.map(([, { tls }]) => tls)).toEqual([
    { serverName: "shop.test", skipVerify: true, acceptsWeakServers: true },
  ]);
  expect(openStreams()).toBe(0);
});

test("is critical if the proxy refuses or is unreachable", async () => {
  const { platform, openStreams } = await proxyNetwork("407 Proxy Authentication Required");
  const fields = { HTTP: "https://shop.test/" };
  const failed = 'critical: Get "https://shop.test/": ';
  expect(await firstReport(platform, fields)).toBe(`${failed}Proxy Authentication Required`);
  expect(openStreams()).toBe(0);
  platform.host.setEnv("HTTPS_PROXY", "10.0.0.9:1");
  expect(await firstReport(platform, fields)).toBe(
    `${failed}proxyconnect tcp: dial tcp 10.0.0.9:1: connect: connection refused`,
  );
  platform.host.setEnv("HTTPS_PROXY", "socks5://10.0.0.9");
  expect(await firstReport(platform, fields)).toBe(
    `${failed}proxyconnect tcp: dial tcp 10.0.0.9:1080: connect: connection refused`,
  );
});

/** Runs a check through a proxy that answers each message with the next reply, given in hex. */
async function checkThroughSocks(userInfo: string, HTTP: string, replies: readonly string[]) {
  const platform = simPlatform({ seed: 1 });
  platform.host.setEnv("HTTP_PROXY", `socks5://${userInfo}10.0.0.9`);
  const received: string[] = [];
  let isClosed = false;
  await platform.network.listen({ host: "10.0.0.9", port: 1080 }, (stream) => {
    stream.on("close", () => (isClosed = true));
    stream.on("data", (bytes: Buffer) => {
      const reply = replies[received.length];
      received.push(bytes.toString(reply === undefined ? "utf8" : "hex"));
      if (reply === undefined) stream.end("HTTP/1.0 200 OK\r\n\r\n");
      else stream.write(Buffer.from(reply, "hex"));
    });
  });
  // The first run starts at a random time within the interval.
  using run = start(platform, { HTTP, Timeout: SECOND / 2 });
  for (let ms = 0; ms < 1500 && run.reports.length === 0; ms += 100) await platform.clock.run(100);
  return { report: run.reports[0], received, isClosed };
}

test.each([
  ["", "10.0.0.1", ["0500", "05000001000000000000"], ["050100", "050100010a0000010050"]],
  [
    "",
    "[2::1]",
    ["0500", `05000004${"00".repeat(18)}`],
    ["050100", `050100040002${"00".repeat(13)}010050`],
  ],
  [
    "a:%40@",
    "b:258",
    ["0502", "0100", "0500000301610000"],
    ["05020002", "0101610140", "0501000301620102"],
  ],
])("connects through SOCKS5 as %j to %s", async (userInfo, host, replies, expected) => {
  const { report, received } = await checkThroughSocks(userInfo, `http://${host}/up`, replies);
  expect(report).toMatch(/^passing/);
  expect(received).toEqual([...expected, expect.stringMatching(/^GET \/up HTTP/)]);
  expect(received.at(-1)).not.toMatch(/authorization/i);
});

test.each([
  [["05ff"], "accepts none of the offered authentication methods"],
  [["0502", "0101"], "rejected the username or password"],
  [["0500", "05050001000000000000"], "connection refused"],
  [["4854"], "does not speak SOCKS5"],
  [["05"], "deadline exceeded"],
])("is critical if a SOCKS5 proxy replies %j", async (replies, problem) => {
  const { report, isClosed } = await checkThroughSocks("a:b@", "http://shop.test/", replies);
  expect(report).toContain(problem);
  expect(isClosed).toBe(true);
});

test("starts TLS after the response of a real proxy", async () => {
  const options = { key: pem("server.key"), cert: pem("server.pem") };
  const server = createTlsServer(options, (stream) => stream.end("hello"));
  const proxy = createServer();
  proxy.on("connect", (_request, near: Duplex) => {
    const far = connectSocket((server.address() as AddressInfo).port, "127.0.0.1", () => {
      near.write("HTTP/1.1 200 OK\r\n\r\n");
      near.pipe(far).pipe(near);
    });
  });
  for (const each of [server, proxy]) {
    await new Promise<void>((resolve) => each.listen(0, "127.0.0.1", resolve));
  }
  try {
    const at = urlOf(`http://127.0.0.1:${(proxy.address() as AddressInfo).port}`);
    const stream = await connectThroughProxy(at, nodePlatform().network, {
      endpoint: { host: "rollcall.test", port: 443 },
      tls: { context: { ca: pem("ca.pem") } },
      signal: new AbortController().signal,
    });
    let text = "";
    for await (const bytes of stream) text += String(bytes);
    expect(text).toBe("hello");
  } finally {
    server.close();
    proxy.close();
  }
});
