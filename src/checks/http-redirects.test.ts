import { createServer, type IncomingMessage } from "node:http";
import { describe, expect, test } from "vitest";
import { SECOND } from "../encoding/go/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { firstReport, start, withServer, withStreams, type Respond } from "./testkit.ts";

describe("a redirect", () => {
  test("is not followed with disable_redirects", async () => {
    const { platform, requests } = await withServer((_request, response) => {
      response.writeHead(302, { location: "/to" }).end("moved");
    });
    const fields = { HTTP: "http://127.0.0.1/from", DisableRedirects: true };
    const { report } = await firstReport(platform, fields);
    expect(report).toBe("critical: HTTP GET http://127.0.0.1/from: 302 Found Output: moved");
    expect(requests.map(({ request }) => request.url)).toStrictEqual(["/from", "/from", "/from"]);
  });

  const redirecting =
    (statusCode: number, location: string | undefined): Respond =>
    (request, response) => {
      if (request.url !== "/from") return void response.end("there");
      response.writeHead(statusCode, location === undefined ? {} : { location });
      response.end("moved");
    };

  test.each([
    [302, "POST", "GET /to", ""],
    [303, "PUT", "GET /to", ""],
    [301, "HEAD", "HEAD /to", ""],
    [307, "PUT", "PUT /to", "hello"],
    [308, "POST", "POST /to", "hello"],
  ])("%i after %s is followed with %s", async (statusCode, method, expected, body) => {
    const { platform, requests } = await withServer(redirecting(statusCode, "/to"));
    const url = "http://127.0.0.1/from";
    const fields = { HTTP: url, Method: method, Body: "hello", Header: { Host: ["my.host"] } };
    const { report } = await firstReport(platform, fields);
    const seen = method === "HEAD" ? "" : "there";
    expect(report).toBe(`passing: HTTP ${method} ${url}: 200 OK Output: ${seen}`);
    const second = requests[1];
    expect(`${second?.request.method} ${second?.request.url}`).toBe(expected);
    expect(second?.body).toBe(body);
    expect(second?.request.headers.referer).toBe(url);
    expect(second?.request.headers.host).toBe("my.host");
  });

  test.each([
    [302, undefined, 'Get "http://127.0.0.1/from": 302 response missing Location header'],
    [
      302,
      "http://[::1",
      `Get "http://127.0.0.1/from": failed to parse Location header "http://[::1": parse "http://[::1": missing ']' in host`,
    ],
    [302, "ftp://x/", 'Get "ftp://x/": unsupported protocol scheme "ftp"'],
    [
      302,
      "http://127.0.0.1:1/z",
      'Get "http://127.0.0.1:1/z": dial tcp 127.0.0.1:1: connect: connection refused',
    ],
    [302, "/from", 'Get "/from": stopped after 10 redirects'],
  ])("%i to %j is critical", async (statusCode, location, expected) => {
    const { platform } = await withServer(redirecting(statusCode, location));
    const { report } = await firstReport(platform, { HTTP: "http://127.0.0.1/from" });
    expect(report).toBe(`critical: ${expected}`);
  });

  test("307 without a location is a normal response", async () => {
    const { platform } = await withServer(redirecting(307, undefined));
    const { report } = await firstReport(platform, { HTTP: "http://127.0.0.1/from" });
    const text = "HTTP GET http://127.0.0.1/from: 307 Temporary Redirect Output: moved";
    expect(report).toBe(`critical: ${text}`);
  });

  test.each([
    ["http://127.0.0.1:81/to", "from another host to a loopback address"],
    ["http://[::ffff:127.0.0.1]/to", "from another host to a loopback address"],
    ["http://0.0.0.0/to", "from another host to a loopback address"],
    ["http://rebound.test/to", "from another host to a loopback address"],
    ["http://10.0.0.6:8500/v1/kv/a", "to the agent's API port"],
    ["https://10.0.0.5:8501/v1/kv/a", "to the agent's API port"],
    ["http://10.0.0.5:8500/v1/kv/a", "to the agent's API port"],
  ])("from a service on another machine to %s is not followed", async (location, problem) => {
    const { report, urls } = await reportOfService({ location });
    expect(report).toBe(`critical: Get "${location}": a redirect ${problem} is not followed`);
    expect(urls).toEqual(["GET /from"]);
  });

  test.each([
    ["http://0.0.0.0/to", "http://127.0.0.1:81"],
    ["http://rebound.test/to", "socks5://127.0.0.1:81"],
    ["http://127.1/to", "http://127.0.0.1:81"],
    ["http://2130706433/to", "http://127.0.0.1:81"],
    ["http://0x7f.1/to", "http://127.0.0.1:81"],
    ["http://0177.0.0.1/to", "http://127.0.0.1:81"],
    ["http://0/to", "http://127.0.0.1:81"],
  ])("to %s is not followed through the proxy %s", async (location, proxy) => {
    const { report } = await reportOfService({ location, proxy });
    expect(report).toContain("to a loopback address is not followed");
  });

  test("to a name that only the proxy knows is followed", async () => {
    const location = "http://outside.test/to";
    const { urls } = await reportOfService({ location, proxy: "http://127.0.0.1:81" });
    expect(urls).toEqual(["GET /from", `GET ${location}`]);
  });

  test("does not repeat a write on another host", async () => {
    const location = "http://10.0.0.6/to";
    const { report, urls } = await reportOfService({ location, statusCode: 307, method: "PUT" });
    expect(report).toBe(
      `critical: Put "${location}": a redirect of PUT to another host is not followed`,
    );
    expect(urls).toEqual(["PUT /from"]);
  });

  test.each([
    [302, "GET", "http://10.0.0.6/to", "GET /to"],
    [302, "PUT", "http://balancer.test:81/to", "GET /to"],
    [307, "PUT", "http://10.0.0.5:81/to", "PUT /to"],
  ])("%i after %s to %s is followed", async (statusCode, method, location, second) => {
    const { urls } = await reportOfService({ location, statusCode, method });
    expect(urls).toEqual([`${method} /from`, second]);
  });

  /** Checks `http://10.0.0.5/from`, which redirects to `location`. */
  async function reportOfService({ location = "", statusCode = 302, method = "GET", proxy = "" }) {
    const platform = simPlatform({ seed: 1 });
    platform.host.setEnv("HTTP_PROXY", proxy);
    platform.host.setEnv("NO_PROXY", "10.0.0.5");
    const urls: string[] = [];
    const server = createServer((request, response) => {
      urls.push(`${request.method} ${request.url}`);
      if (request.url === "/from") response.writeHead(statusCode, { location });
      response.end();
    });
    for (const host of ["10.0.0.5", "10.0.0.6", "127.0.0.1"]) {
      for (const port of [80, 81, 8500]) {
        await platform.network.listen({ host, port }, (stream) =>
          server.emit("connection", stream),
        );
      }
    }
    platform.network.addName("rebound.test", "127.0.0.1");
    platform.network.addName("balancer.test", "10.0.0.6");
    const fields = { HTTP: "http://10.0.0.5/from", Method: method, Timeout: SECOND };
    using run = start(platform, fields, { apiPorts: [8500, 8501] });
    while (run.reports.length === 0) await platform.clock.run(100);
    return { report: run.reports[0], urls };
  }

  const SENSITIVE = {
    Authorization: ["secret"],
    Cookie: ["a=b"],
    "Proxy-Authorization": ["secret"],
    "X-Api-Key": ["secret"],
    "X-Consul-Token": ["secret"],
    "X-Vault-Token": ["secret"],
  };

  /**
   * Follows `locations` from `http://site.test/0?token=secret`.
   *
   * @returns the headers of the last request
   */
  async function headersAfter(locations: readonly string[]) {
    const { platform, requests } = await withServer((request, response) => {
      const location = locations[Number(request.url?.slice(1, 2))];
      if (location === undefined) response.end();
      else response.writeHead(302, { location }).end();
    });
    const lastRequests: IncomingMessage[] = [];
    const other = createServer((request, response) => {
      lastRequests.push(request);
      response.end();
    });
    const address = { host: "127.0.0.1", port: 8080 };
    await platform.network.listen(address, (stream) => other.emit("connection", stream));
    for (const name of ["site.test", "SITE.test", "sub.site.test", "mysite.test", "other.test"]) {
      platform.network.addName(name, "127.0.0.1");
    }
    await firstReport(platform, {
      HTTP: "http://site.test/0?token=secret",
      Header: { ...SENSITIVE, "X-Kept": ["yes"] },
    });
    return (lastRequests[0] ?? requests[locations.length]?.request)?.headers;
  }

  test.each([
    ["another host", ["http://other.test/1"], "other.test"],
    ["a host whose name ends alike", ["http://mysite.test/1"], "mysite.test"],
    ["another host, after one on the same host", ["/1", "http://other.test/2"], "other.test"],
    ["the first host, through another", ["http://other.test/1", "http://site.test/2"], "site.test"],
  ])("to %s does not carry credentials", async (_where, locations, host) => {
    expect(await headersAfter(locations)).toStrictEqual({
      "user-agent": "Consul Health Check",
      accept: "text/plain, text/*, */*",
      "x-kept": "yes",
      host,
      connection: "close",
    });
  });

  test.each([
    ["the same host", "/1"],
    ["the same host and port", "http://SITE.test:80/1"],
    ["another port", "http://site.test:8080/1"],
    ["a subdomain", "http://sub.site.test/1"],
  ])("to %s carries credentials", async (_where, location) => {
    expect(await headersAfter([location])).toMatchObject({
      authorization: "secret",
      cookie: "a=b",
      "x-consul-token": "secret",
      referer: "http://site.test/0?token=secret",
    });
  });

  const NOTE = "(the agent did not send these headers after the redirect to";
  test.each([
    ["http://a.test", "https://a.test", "200 OK Output: "],
    ["https://a.test", "https://a.test", "200 OK Output: "],
    [
      "https://a.test",
      "http://a.test",
      `401 Unauthorized ${NOTE} http://a.test: X-Api-Key) Output: `,
    ],
    [
      "http://a.test",
      "http://b.test",
      `401 Unauthorized ${NOTE} http://b.test: X-Api-Key) Output: `,
    ],
  ])("from %s to %s, which needs a key, gives %s", async (from, to, expected) => {
    const { platform } = await withServer(({ url, headers }, response) => {
      if (url === "/from") response.writeHead(307, { location: `${to}/to?token=secret` }).end();
      else response.writeHead(headers["x-api-key"] === "k" ? 200 : 401).end();
    });
    // One server without TLS answers for all hosts and schemes.
    const connect = platform.network.connect.bind(platform.network);
    platform.network.connect = (_to, { signal }) =>
      connect({ host: "127.0.0.1", port: 80 }, { signal });
    for (const name of ["a.test", "b.test"]) platform.network.addName(name, "127.0.0.1");

    const Header = { "X-Api-Key": ["k"], "X-Other": ["1"], Host: ["a.test"] };
    const { report } = await firstReport(platform, { HTTP: `${from}/from`, Header });
    expect(report).toContain(`${from}/from: ${expected}`);
  });
});

test.each([
  ["one redirect", `/#${"a".repeat(200_000)}`, 1],
  ["relative redirects", `${"a".repeat(10_000)}/`, 2],
])("does not follow %s to a long URL", async (_, location, requestCount) => {
  let count = 0;
  const { platform } = await withStreams((stream) => {
    count += 1;
    stream.resume().end(`HTTP/1.1 302 Found\r\nLocation: ${location}\r\n\r\n`);
  });
  const { report } = await firstReport(platform, {
    HTTP: "http://127.0.0.1/",
    Interval: 10 * SECOND,
    InitialDelay: SECOND,
  });
  expect(JSON.stringify(report)).toMatch(/critical.*redirect URL has more than 16384 characters/);
  expect(count).toBe(requestCount);
});
