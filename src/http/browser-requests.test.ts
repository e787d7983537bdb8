import { describe, expect, test } from "vitest";
import { nodePlatform } from "../platform/node/index.ts";
import { BrowserRequests } from "./browser-requests.ts";
import { startTestServer, TEST_CONFIG } from "./testkit.ts";

type Http = Partial<(typeof TEST_CONFIG)["http"]>;

function browserRequests(http: Http = {}): BrowserRequests {
  return new BrowserRequests({
    ...TEST_CONFIG,
    nodeName: "Node-A",
    dnsDomain: "consul.",
    dnsAltDomain: "Alt.Example.",
    http: { ...TEST_CONFIG.http, allowedHosts: ["consul.example"], ...http },
  });
}

const CHROMIUM =
  "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/156.0.0.0 Safari/537.36";
const BROWSER = { "user-agent": CHROMIUM, "accept-language": "en-US,en;q=0.9" };

describe("the Host header of a browser's read", () => {
  const rejected = [
    "evil.example:8500",
    "localhost.evil.example:8500",
    "127.0.0.1.evil.example:8500",
    "consul.service.consul.evil.example:8500",
    "evilconsul:8500",
    "salt.example:8500",
    "evil.example",
    "evil.example:8443",
  ];
  const own = "127.0.0.1 [::1] localhost LOCALHOST. a.localhost node-a host.docker.internal";
  const accepted = [
    ...own.split(" ").map((name) => `${name}:8500`),
    "consul.example:8500",
    "consul.service.consul:8500",
    "s1.node.dc1.CONSUL.:8500",
    "consul.service.alt.example:8500",
  ];
  test.each(rejected)("%s is rejected", (host) => {
    const refusal = browserRequests().checkRead({ ...BROWSER, host });
    expect(refusal?.message).toContain(`unknown name in the Host header: "${host}"`);
  });
  test.each(accepted)("%s is accepted", (host) => {
    expect(browserRequests().checkRead({ ...BROWSER, host })).toBeUndefined();
  });
});

test.each<[client: string, needsKnownName: boolean, headers: Record<string, string>]>([
  ["a page", true, BROWSER],
  ["a page that replaces both headers", true, { "user-agent": "curl/8", "accept-language": "" }],
  ["a browser without languages", true, { "user-agent": CHROMIUM }],
  ["a page with TLS", true, { "sec-fetch-site": "same-origin", "sec-fetch-mode": "cors" }],
  ["a page on another origin", true, { origin: "http://evil.example" }],
  ["curl", false, { "user-agent": "curl/7.88.1" }],
  ["Node's fetch", false, { "sec-fetch-mode": "cors", "accept-language": "*" }],
  [
    "PowerShell",
    false,
    { "user-agent": "Mozilla/5.0 (Linux; Debian GNU/Linux 12; ) PowerShell/7.5.4" },
  ],
])("%s needs a known name: %s", (_, needsKnownName, client) => {
  const headers = { ...client, host: "evil.example:8500" };
  const requests = browserRequests();
  const refusals = [requests.checkRead(headers), requests.checkWrite("PUT", headers)];
  expect(refusals.map((refusal) => refusal !== undefined)).toEqual([
    needsKnownName,
    needsKnownName,
  ]);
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

test("accepts a read under any name only from the origin that CORS allows", () => {
  const read = (origin: string) => browserRequests(CORS).checkRead({ host: "a.example", origin });
  expect(read("https://ui.example")).toBeUndefined();
  expect(read("https://evil.example")).toBeDefined();
});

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
  "rejects a write from a web page whose host is %s",
  (host) => {
    const requests = browserRequests();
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
  const headers = {
    Host: "localhost",
    Origin: "http://evil.example",
    "Content-Type": "text/plain",
  };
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
