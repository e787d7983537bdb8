import { describe, expect, test } from "vitest";
import { nodePlatform } from "../platform/node/index.ts";
import { BrowserRequests } from "./browser-requests.ts";
import { startTestServer, TEST_CONFIG } from "./testkit.ts";

const LOOPBACK = "127.0.0.1";
type Http = Partial<(typeof TEST_CONFIG)["http"]>;

function browserRequests(http: Http = {}, httpAddrs = [LOOPBACK]): BrowserRequests {
  return new BrowserRequests({
    ...TEST_CONFIG,
    nodeName: "Node-A",
    dnsDomain: "consul.",
    dnsAltDomain: "Alt.Example.",
    httpAddrs,
    ports: { ...TEST_CONFIG.ports, http: 8500 },
    http: { ...TEST_CONFIG.http, allowedHosts: ["consul.example"], ...http },
  });
}

describe("the Host header of a request to a loopback address", () => {
  const rejected = [
    "evil.example:8500",
    "localhost.evil.example:8500",
    "127.0.0.1.evil.example:8500",
    "consul.service.consul.evil.example:8500",
    "evilconsul:8500",
    "salt.example:8500",
  ];
  const own = "127.0.0.1 [::1] localhost LOCALHOST. a.localhost node-a host.docker.internal";
  const accepted = [
    ...own.split(" ").map((name) => `${name}:8500`),
    "consul.example:8500",
    "consul.service.consul:8500",
    "s1.node.dc1.CONSUL.:8500",
    "consul.service.alt.example:8500",
    // Reverse proxies forward the names and ports that their clients use.
    "proxy.example",
    "proxy.example:8443",
  ];
  test.each(rejected)("%s is rejected", (host) => {
    const text = `Unknown name in the Host header: "${host}"`;
    expect(() => browserRequests().checkHost(host, LOOPBACK)).toThrow(text);
  });
  test.each(accepted)("%s is accepted", (host) => {
    browserRequests().checkHost(host, LOOPBACK);
  });
  test("is rejected even after another one was accepted", () => {
    const requests = browserRequests();
    requests.checkHost("localhost:8500", LOOPBACK);
    expect(() => requests.checkHost("evil.example:8500", LOOPBACK)).toThrow("Unknown name");
  });
  test("without a port is rejected if the agent listens on port 80", () => {
    const requests = new BrowserRequests({
      ...TEST_CONFIG,
      ports: { ...TEST_CONFIG.ports, http: 80 },
    });
    expect(() => requests.checkHost("evil.example", LOOPBACK)).toThrow("Unknown name");
  });
});

test("accepts every Host header on other addresses", () => {
  browserRequests({}, [LOOPBACK, "10.0.0.5"]).checkHost("a.example:8500", "10.0.0.7");
  browserRequests({}, ["0.0.0.0"]).checkHost("a.example:8500", LOOPBACK);
});

function writeWithoutToken(requests: BrowserRequests, headers: Record<string, string>): void {
  const refusal = requests.checkWrite("PUT", headers);
  if (refusal !== undefined) throw refusal;
}

test("accepts a write from its own page in the DNS domain, but not from another service's", () => {
  const host = "consul.service.consul:8500";
  writeWithoutToken(browserRequests(), { host, origin: `http://${host}` });
  const foreign = { host, origin: "http://blog.service.consul" };
  expect(() => writeWithoutToken(browserRequests(), foreign)).toThrow("on another origin");
});

const OWN = { host: "127.0.0.1:8500" };
const CORS = {
  responseHeaders: {
    "access-control-allow-origin": "https://ui.example",
    "Access-Control-Allow-Methods": "GET, PUT",
  },
};

test.each<[string, Record<string, string>, Http?]>([
  ["another site", { ...OWN, "sec-fetch-site": "cross-site", origin: "https://evil.example" }],
  ["another port", { ...OWN, "sec-fetch-site": "same-site", origin: "http://127.0.0.1:3000" }],
  ["another port, old browser", { ...OWN, origin: "http://127.0.0.1:3000" }],
  ["another site, old browser", { ...OWN, origin: "http://evil.example" }],
  ["a sandboxed page", { ...OWN, origin: "null" }],
  ["an origin without CORS", { ...OWN, origin: "https://evil.example" }, CORS],
])("rejects a write from %s", (_, headers, http) => {
  expect(() => writeWithoutToken(browserRequests(http), headers)).toThrow("on another origin");
});

// The page at http://evil.example:8500 resolves its name to the agent's address: DNS rebinding.
test.each(["evil.example:8500", "evil.example", "evil.example:80"])(
  "rejects a write from a web page whose host is %s, on all addresses",
  (host) => {
    const requests = browserRequests({}, ["0.0.0.0"]);
    const page = { host, origin: `http://${host}` };
    const text = `unknown name in the Host header: "${host}". To allow it, add the name to http_config.allowed_hosts`;
    for (const headers of [page, { ...page, "sec-fetch-site": "same-origin" }]) {
      expect(() => writeWithoutToken(requests, headers)).toThrow(text);
    }
    writeWithoutToken(requests, { host });
  },
);

test.each<[string, Record<string, string>, Http?]>([
  ["a program", OWN],
  ["Node's fetch", { ...OWN, "sec-fetch-mode": "cors", "accept-language": "*" }],
  ["a page of the agent", { ...OWN, origin: "http://127.0.0.1:8500" }],
  [
    "a page behind a proxy",
    { ...OWN, "sec-fetch-site": "same-origin", origin: "https://a.example" },
  ],
  [
    "a page behind a proxy, old browser",
    { ...OWN, "x-forwarded-host": "a.example", origin: "https://a.example" },
  ],
  [
    "a proxy that removes the port",
    { host: "consul.example", origin: "http://consul.example:8080" },
  ],
  ["a configured host", { ...OWN, origin: "http://consul.example" }],
  [
    "an origin with CORS",
    { ...OWN, "sec-fetch-site": "cross-site", origin: "https://ui.example" },
    CORS,
  ],
])("accepts a write from %s", (_, headers, http) => {
  writeWithoutToken(browserRequests(http), headers);
});

test("rejects a form that a web page sends, but not its reads", async () => {
  await using server = await startTestServer({
    platform: nodePlatform(),
    handlers: { "KVS.Apply": () => true, "Status.Leader": () => "" },
  });
  const headers = { Origin: "http://evil.example", "Content-Type": "text/plain" };
  const write = await server.send({ method: "PUT", path: "/v1/kv/a", headers, body: "1" });
  expect([write.status, server.delegate.calls]).toEqual([403, []]);
  expect((await server.send({ path: "/v1/status/leader", headers })).status).toBe(200);
});

test("rejects a request with two Host headers, like Go", async () => {
  await using server = await startTestServer({ platform: nodePlatform() });
  const text = await server.exchange("GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n");
  expect(text).toMatch(/^HTTP\/1.1 400 /);
  expect(text).toContain("400 Bad Request: too many Host headers");
});
