/**
 * A real Envoy as an API gateway in front of real sidecars, with ACLs that deny by default.
 *
 * @module-tag envoy
 * @module-tag extended
 */
import { renameSync, writeFileSync } from "node:fs";
import { createServer, request as plainRequest, type Server } from "node:http";
import { request as secureRequest, type RequestOptions } from "node:https";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { createDirectory, eventually, http, nextAddress } from "../harness/index.ts";
import { startEnvoy } from "./envoy-process.ts";
import { startMeshAgent } from "./mesh-agent.ts";
import { selfSigned } from "./random-gateway-entries.ts";

const HOST = nextAddress();
const MANAGEMENT = "5e2f0c1a-52aa-4b52-8c52-0123456789ab";
const [HTTP_PORT, HTTPS_PORT, TCP_PORT, FILES_PORT] = [8080, 8443, 8090, 8444];
const GATEWAY_ADMIN_PORT = 19_003;

const call = (method: string, path: string, json?: object, token = MANAGEMENT) =>
  http(HOST, path, {
    method,
    body: JSON.stringify(json ?? {}),
    headers: { "X-Consul-Token": token },
  });

async function put(path: string, json: object): Promise<unknown> {
  const response = await call("PUT", path, json);
  expect(response.status, response.body).toBe(200);
  return response.json();
}

async function createToken(Name: string, Rules: string): Promise<string> {
  await put("/v1/acl/policy", { Name, Rules });
  return ((await put("/v1/acl/token", { Policies: [{ Name }] })) as { SecretID: string }).SecretID;
}

/** Returns the status and the body, or the code of the error. With `ca`, the request uses TLS. */
const send = (options: RequestOptions): Promise<string> =>
  new Promise((resolve) => {
    const request = options.ca === undefined ? plainRequest : secureRequest;
    const all = { host: HOST, port: HTTP_PORT, agent: false, ...options };
    const sent = request(all, (response) => {
      let body = "";
      response.on("data", (chunk: Buffer) => (body += chunk.toString()));
      const note = String(response.headers["x-note"] ?? "");
      response.on("end", () => resolve(`${response.statusCode} ${body} ${note}`.trim()));
    });
    sent.on("error", (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message)).end();
  });
const expectSoon = (options: RequestOptions, expected: string): Promise<string> =>
  eventually(
    expected,
    () => send(options),
    (response) => response === expected,
  );
const shop = (path: string, headers = {}): RequestOptions => ({
  path,
  headers: { Host: "shop.example", ...headers },
});

const [SHOP, BLOG] = [selfSigned("shop.example"), selfSigned("blog.example")];
const secure = (servername: string, { Certificate: ca }: typeof SHOP): RequestOptions => ({
  port: HTTPS_PORT,
  servername,
  ca,
  headers: { Host: servername },
});

const Parents = [{ Name: "edge" }];
const to = (Name: string) => [{ Name }];
const under = (Value: string) => [{ Path: { Match: "prefix", Value } }];

describe("an API gateway", () => {
  let directory: string;
  const replaceFiles = (pair: typeof SHOP): void => {
    for (const name of ["Certificate", "PrivateKey"] as const) {
      writeFileSync(join(directory, "next"), pair[name]);
      renameSync(join(directory, "next"), join(directory, name));
    }
  };
  let gatewayToken: string;
  const servers: Server[] = [];
  const flagsOf = (token: string) => [`-grpc-addr=${HOST}:8502`, `-token=${token}`];

  beforeAll(async () => {
    const acl = `acl { enabled = true default_policy = "deny" tokens { initial_management = "${MANAGEMENT}" agent = "${MANAGEMENT}" } }`;
    await startMeshAgent({ address: HOST, token: MANAGEMENT, flags: [`-hcl=${acl}`] });
    for (const [at, Name] of ["web", "api", "db"].entries()) {
      const server = createServer(({ url, headers }, response) =>
        response.end(`${Name} ${url} ${String(headers["x-via"] ?? "")}`.trim()),
      );
      servers.push(server.listen(5000 + at, HOST));
      const Protocol = Name === "db" ? "tcp" : "http";
      await put("/v1/config", { Kind: "service-defaults", Name, Protocol });
      const Sources = [{ Name: "edge", Action: "allow" }];
      await put("/v1/config", { Kind: "service-intentions", Name, Sources });
      const Checks = [{ Name: "up", TTL: "1h", Status: "passing" }];
      const Connect = { SidecarService: { Checks, Proxy: { LocalServiceAddress: HOST } } };
      await call("PUT", "/v1/agent/service/register", {
        Name,
        Address: HOST,
        Port: 5000 + at,
        Connect,
      });
      startEnvoy(HOST, 19_000 + at, [...flagsOf(MANAGEMENT), `-sidecar-for=${Name}`]);
    }
    directory = createDirectory();
    replaceFiles(SHOP);
    const files = {
      Certificate: join(directory, "Certificate"),
      PrivateKey: join(directory, "PrivateKey"),
    };
    const inFiles = [{ Kind: "file-system-certificate", Name: "files" }];
    for (const entry of [
      { Kind: "inline-certificate", Name: "shop", ...SHOP },
      { Kind: "inline-certificate", Name: "blog", ...BLOG },
      { Kind: "file-system-certificate", Name: "files", ...files },
      {
        Kind: "api-gateway",
        Name: "edge",
        Listeners: [
          { Name: "plain", Port: HTTP_PORT, Protocol: "http" },
          { Name: "db", Port: TCP_PORT, Protocol: "tcp" },
          { Name: "files", Port: FILES_PORT, Protocol: "http", TLS: { Certificates: inFiles } },
          {
            Name: "secure",
            Port: HTTPS_PORT,
            Protocol: "http",
            TLS: { Certificates: [{ Name: "shop" }, { Name: "blog" }], MinVersion: "TLSv1_3" },
          },
        ],
      },
      { Kind: "tcp-route", Name: "db", Parents, Services: to("db") },
      {
        Kind: "http-route",
        Name: "blog",
        Parents,
        Hostnames: ["blog.example"],
        Rules: [{ Services: to("api") }],
      },
      {
        Kind: "http-route",
        Name: "shop",
        Parents,
        Hostnames: ["shop.example"],
        Rules: [
          { Services: to("web") },
          {
            Matches: under("/api/"),
            Filters: { URLRewrite: { Path: "/" }, Headers: [{ Set: { "x-via": "edge" } }] },
            ResponseFilters: { Headers: [{ Set: { "x-note": "noted" } }] },
            Services: to("api"),
          },
          {
            Matches: [{ Headers: [{ Match: "exact", Name: "x-beta", Value: "1" }] }],
            Services: to("api"),
          },
          {
            Matches: under("/split"),
            Services: [
              { Name: "web", Weight: 3 },
              { Name: "web", Weight: 1, Filters: { URLRewrite: { Path: "/other" } } },
              { Name: "api", Weight: 1 },
              { Name: "api", Weight: 3, Filters: { URLRewrite: { Path: "/other" } } },
            ],
          },
        ],
      },
    ]) {
      await put("/v1/config", entry);
    }
    // The policy of an API gateway in docs/reference/permissions.md.
    gatewayToken = await createToken(
      "edge",
      'mesh = "read" service "edge" { policy = "write" } service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }',
    );
    const gateway = ["-gateway=api", "-register", "-service=edge", `-address=${HOST}`];
    startEnvoy(HOST, GATEWAY_ADMIN_PORT, [...flagsOf(gatewayToken), ...gateway]);
    await expectSoon(shop("/"), "200 web /");
    await expectSoon(shop("/", { "x-beta": "1" }), "200 api /");
  });
  afterAll(() => {
    for (const server of servers) server.close();
  });

  test("routes by host, path and header", async () => {
    expect(await send(shop("/api/items"))).toBe("200 api /items edge noted");
    expect(await send(shop("/api/../items"))).toBe("200 web /items");
    expect(await send(shop("/", { "x-beta": "2" }))).toBe("200 web /");
    expect(await send({ headers: { Host: `blog.example:${HTTP_PORT}` } })).toBe("200 api /");
    expect(await send({ headers: { Host: "other.example" } })).toBe("404");
  });

  test("splits requests by weight, with the filters of each service", async () => {
    const counts: Record<string, number> = {};
    for (let i = 0; i < 400; i++) {
      const response = await send(shop("/split"));
      counts[response] = (counts[response] ?? 0) + 1;
    }
    // Within 50 of the expected counts: five standard deviations.
    const near = (count: number): unknown => expect.closeTo(count, -2);
    expect(counts).toEqual({
      "200 web /split": near(150),
      "200 web /other": near(50),
      "200 api /split": near(50),
      "200 api /other": near(150),
    });
  });

  test("forwards TCP connections", () => expectSoon({ port: TCP_PORT }, "200 db /"));

  test("terminates TLS with the certificate of the requested name", async () => {
    await expectSoon(secure("shop.example", SHOP), "200 web /");
    expect(await send(secure("blog.example", BLOG))).toBe("200 api /");
    expect(await send({ ...secure("shop.example", SHOP), maxVersion: "TLSv1.2" })).toBe("EPROTO");
    const renewed = selfSigned("shop.example");
    await put("/v1/config", { Kind: "inline-certificate", Name: "shop", ...renewed });
    await expectSoon(secure("shop.example", renewed), "200 web /");
  });

  test("reads a certificate from files, and again when they are replaced", async () => {
    await expectSoon({ ...secure("shop.example", SHOP), port: FILES_PORT }, "200 web /");
    replaceFiles(BLOG);
    await expectSoon({ ...secure("blog.example", BLOG), port: FILES_PORT }, "200 api /");
  });

  test("needs mesh:write for routes, and mesh:read for certificates", async () => {
    const route = { Kind: "tcp-route", Name: "other" };
    expect((await call("PUT", "/v1/config", route, gatewayToken)).status).toBe(403);
    const reader = await createToken("reader", 'service_prefix "" { policy = "read" }');
    const statusOf = async (path: string): Promise<number> =>
      (await call("GET", `/v1/config/${path}`, {}, reader)).status;
    expect(await statusOf("api-gateway/edge")).toBe(200);
    expect(await statusOf("inline-certificate/shop")).toBe(403);
    expect(await call("DELETE", "/v1/config/bound-api-gateway/edge")).toMatchObject({
      status: 403,
      body: "Permission denied: only writeable by controller",
    });
  });

  test("is subject to intentions", async () => {
    await call("DELETE", "/v1/config/service-intentions/api");
    await expectSoon(shop("/", { "x-beta": "1" }), "403 RBAC: access denied");
  });

  test("closes its listeners when a certificate is deleted", async () => {
    await call("DELETE", "/v1/config/inline-certificate/blog");
    await expectSoon({ port: GATEWAY_ADMIN_PORT, path: "/listeners" }, "200");
  });
});
