/**
 * Real Envoys with the filters that config entries add: JWT, extensions, the normalization of
 * requests, and certificates by SDS.
 *
 * @module-tag envoy
 * @module-tag extended
 */
import { generateKeyPairSync, sign, type KeyObject } from "node:crypto";
import { createServer, get as httpGet } from "node:http";
import { createServer as createHttp2Server } from "node:http2";
import { get as httpsGet } from "node:https";
import { buffer } from "node:stream/consumers";
import type { TLSSocket } from "node:tls";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { encodeMessage, typed } from "../../../src/mesh/xds/messages.ts";
import { Mesh } from "../../../src/mesh/xds/testkit.ts";
import { readArchive, writeArchive } from "../../../src/server/snapshot/index.ts";
import { ENVOYS, eventually, http, nextAddress, nextPort, type Program } from "../harness/index.ts";
import { startEnvoy } from "./envoy-process.ts";
import { startMeshAgent } from "./mesh-agent.ts";

const HOST = nextAddress();
/** External authorization must listen on this address. */
const LOOPBACK = "127.0.0.1";
const PORTS = { api: 5000, keys: 5001, secrets: 5002, authorizer: nextPort(), upstream: 9191 };

/** Its regular expressions match only valid UTF-8. */
const OLDEST_ENVOY = ENVOYS.at(-1) ?? "";

async function put(path: string, json: object): Promise<void> {
  const { status, body } = await http(HOST, path, { method: "PUT", body: JSON.stringify(json) });
  expect(status, body).toBe(200);
}
const write = (entry: object): Promise<void> => put("/v1/config", entry);
const writeDefaults = (fields: object): Promise<void> =>
  write({ Kind: "service-defaults", Name: "api", Protocol: "http", ...fields });

/** Sends a request from `web` to `api`, and returns its status and its body. */
const request = (path: string, headers = {}): Promise<string> =>
  new Promise((resolve) => {
    httpGet({ host: HOST, port: PORTS.upstream, path, headers, agent: false }, (response) => {
      let body = "";
      response.on("data", (chunk: Buffer) => (body += chunk.toString()));
      response.on("end", () => resolve(`${response.statusCode} ${body}`.trim()));
    }).on("error", (error) => resolve(error.message));
  });
const until = (expected: string, path: string, headers = {}): Promise<string> =>
  eventually(
    `${path} responds with "${expected}"`,
    () => request(path, headers),
    (text) => text === expected,
  );

/**
 * Changes a text in the state of the agent through a snapshot, which stores what a write refuses.
 * Both have the same length.
 */
async function replaceStored(text: string, replacement: string): Promise<void> {
  const url = `http://${HOST}:8500/v1/snapshot`;
  const archive = new Uint8Array(await (await fetch(url)).arrayBuffer());
  let stored = "";
  const meta = await readArchive([archive], {
    write: async (part) => void (stored += Buffer.from(part).toString("latin1")),
  });
  const state = [Buffer.from(stored.replaceAll(text, replacement), "latin1")];
  const body = await buffer(writeArchive({ meta, state, nowMs: 0 }));
  expect((await fetch(url, { method: "PUT", body })).status).toBe(200);
  // The restored entries have their former index, so a blocking query that starts now ends only at
  // a write of an entry that it reads. All chains read the first, and all intentions the second.
  const Name = `after-${meta.Index}`;
  await write({ Kind: "proxy-defaults", Name: "global", Meta: { Name } });
  await write({ Kind: "service-intentions", Name: "*", Sources: [{ Name, Action: "deny" }] });
}

const newKey = (): KeyObject => generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey;
function keySetOf(key: KeyObject): string {
  const { d: _private, ...jwk } = key.export({ format: "jwk" });
  return JSON.stringify({ keys: [{ ...jwk, alg: "ES256" }] });
}
function bearer(key: KeyObject, claims: object): { readonly authorization: string } {
  const encode = (json: object): string => Buffer.from(JSON.stringify(json)).toString("base64url");
  const signed = `${encode({ alg: "ES256" })}.${encode({ aud: "api", ...claims })}`;
  const signature = sign("sha256", Buffer.from(signed), { key, dsaEncoding: "ieee-p1363" });
  return { authorization: `Bearer ${signed}.${signature.toString("base64url")}` };
}

describe("Envoy", () => {
  const servers: { close(): unknown }[] = [];

  /** The Envoy of `api`. */
  let sidecar: Program;

  /** Runs another release of Envoy for `api`, until the result is disposed. */
  async function replaceSidecar(program: string): Promise<AsyncDisposable> {
    const restart = async (binary: string): Promise<void> => {
      await sidecar.kill("SIGTERM");
      sidecar = startEnvoy(HOST, 19_000, ["-sidecar-for=api", `-envoy-binary=${binary}`]);
      await until("200 /", "/");
    };
    await restart(program);
    return { [Symbol.asyncDispose]: () => restart("envoy") };
  }

  beforeAll(async () => {
    await startMeshAgent({ address: HOST });
    const api = createServer({ maxHeaderSize: 200_000 }, ({ url, headers }, response) =>
      response.end(`${url} ${String(headers["x-added"] ?? "")}`),
    );
    servers.push(api.listen(PORTS.api, HOST));
    await writeDefaults({});
    const upstream = {
      DestinationName: "api",
      LocalBindAddress: HOST,
      LocalBindPort: PORTS.upstream,
      // Requests fail while a sidecar restarts, and must not exclude it.
      Config: { passive_health_check: { max_failures: 1_000_000 } },
    };
    for (const [Name, adminPort, Upstreams] of [
      ["api", 19_000, []],
      ["web", 19_001, [upstream]],
    ] as const) {
      const Checks = [{ Name: "up", TTL: "1h", Status: "passing" }];
      const SidecarService = { Checks, Proxy: { LocalServiceAddress: HOST, Upstreams } };
      const service = { Name, Address: HOST, Port: PORTS.api, Connect: { SidecarService } };
      await put("/v1/agent/service/register", service);
      const envoy = startEnvoy(HOST, adminPort, [`-sidecar-for=${Name}`]);
      if (Name === "api") sidecar = envoy;
    }
    await until("200 /", "/");
  });
  afterAll(() => {
    for (const server of servers) server.close();
  });

  test("denies a request without a valid JWT", async () => {
    const [local, remote] = [newKey(), newKey()];
    servers.push(
      createServer((_, response) => response.end(keySetOf(remote))).listen(PORTS.keys, HOST),
    );
    const keySets = {
      local: { Local: { JWKS: Buffer.from(keySetOf(local)).toString("base64") } },
      remote: { Remote: { URI: `http://${HOST}:${PORTS.keys}/keys` } },
    };
    for (const [Name, JSONWebKeySet] of Object.entries(keySets)) {
      await write({ Kind: "jwt-provider", Name, Issuer: Name, Audiences: ["api"], JSONWebKeySet });
    }
    const VerifyClaims = [{ Path: ["user", "role"], Value: "admin" }];
    const ofAdmin = { Providers: [{ Name: "remote", VerifyClaims }] };
    const Permissions = [{ Action: "allow", HTTP: { PathPrefix: "/admin" }, JWT: ofAdmin }];
    await write({
      Kind: "service-intentions",
      Name: "api",
      JWT: { Providers: [{ Name: "local" }, { Name: "remote" }] },
      Sources: [{ Name: "web", Permissions }],
    });
    const denied = "403 RBAC: access denied";
    const admin = { user: { role: "admin" } };
    await until(denied, "/");
    await until("200 /", "/", bearer(local, { iss: "local" }));
    await until("200 /admin", "/admin", bearer(remote, { iss: "remote", ...admin }));
    const invalid = {
      "no token": request("/"),
      "no JWT": request("/", { authorization: "Bearer x" }),
      "another key": request("/", bearer(remote, { iss: "local" })),
      "another issuer": request("/", bearer(local, { iss: "other" })),
      "another audience": request("/", bearer(local, { iss: "local", aud: "other" })),
      expired: request(
        "/",
        bearer(local, { iss: "local", exp: Math.floor(Date.now() / 1000) - 45 }),
      ),
      "another claim": request("/admin", bearer(remote, { iss: "remote", user: { role: "x" } })),
      "the claim of another provider": request("/admin", bearer(local, { iss: "local", ...admin })),
    };
    for (const [name, response] of Object.entries(invalid)) {
      expect(await response, name).toBe(denied);
    }
    await http(HOST, "/v1/config/service-intentions/api", { method: "DELETE" });
    await until("200 /", "/");
  });

  const intend = (...Sources: readonly object[]): Promise<void> =>
    write({ Kind: "service-intentions", Name: "api", Sources });
  const DENIED = "403 RBAC: access denied";

  test(
    "a header that is not UTF-8 does not avoid a regular expression",
    { tags: [OLDEST_ENVOY] },
    async () => {
      await using _oldest = await replaceSidecar(OLDEST_ENVOY);
      const header = { Name: "x-role", Regex: ".*guest.*" };
      for (const Permissions of [
        [{ Action: "deny", HTTP: { Header: [header] } }],
        [
          { Action: "allow", HTTP: { Header: [{ ...header, Invert: true }] } },
          { Action: "deny", HTTP: { PathPrefix: "/" } },
        ],
      ]) {
        await intend({ Name: "web", Permissions });
        await until(DENIED, "/", { "x-role": "guest" });
        await until("200 /", "/", { "x-role": "admin" });
        // The new intention also closes the open connections, and so can end a request before its
        // decision.
        const decided = await eventually(
          "a decision",
          () => request("/", { "x-role": "guest\xff" }),
          (text) => /^(200|403)/.test(text),
        );
        expect.soft(decided).toBe(DENIED);
        await http(HOST, "/v1/config/service-intentions/api", { method: "DELETE" });
        await until("200 /", "/", { "x-role": "guest" });
      }
    },
  );

  test("a stored regular expression that Envoy refuses affects only its source or its route", async () => {
    const [valid, invalid] = ["/(?:admin).*", "/(?!admin).*"];
    const Permissions = (PathRegex: string) => [{ Action: "deny", HTTP: { PathRegex } }];
    const routeTo = (HTTP: object, PrefixRewrite = "") => ({
      Match: { HTTP },
      Destination: { PrefixRewrite },
    });
    const Routes = [routeTo({ PathRegex: valid }), routeTo({ PathPrefix: "/old" }, "/first")];
    await write({ Kind: "service-router", Name: "api", Routes });
    const other = { Name: "other", Permissions: Permissions(valid) };
    await intend(other, { Name: "web", Permissions: Permissions("/first-secret") });
    await until(DENIED, "/first-secret");
    await replaceStored(valid, invalid);
    await replaceStored("/first", "/later");
    await until("200 /later", "/old");
    await until(DENIED, "/later-secret");
    await replaceStored("/later-secret", "/later-secre(");
    await until(DENIED, "/");
    for (const kind of ["intentions", "router"]) {
      await http(HOST, `/v1/config/service-${kind}/api`, { method: "DELETE" });
    }
    await until("200 /old", "/old");
  });

  test("splits with the same destination set different headers", async () => {
    const Splits = [{ Weight: 50 }, { Weight: 50, RequestHeaders: { Set: { "x-added": "b" } } }];
    await write({ Kind: "service-splitter", Name: "api", Splits });
    await until("200 / b", "/");
    await until("200 /", "/");
    const single = [{ Weight: 100, RequestHeaders: { Set: { "x-added": "c" } } }];
    await write({ Kind: "service-splitter", Name: "api", Splits: single });
    await until("200 / c", "/");
    await http(HOST, "/v1/config/service-splitter/api", { method: "DELETE" });
    await until("200 /", "/");
  });

  test("ext-authz denies while its service is down", async () => {
    const Config = {
      HttpService: { Target: { URI: `${LOOPBACK}:${PORTS.authorizer}`, Timeout: "30s" } },
    };
    const authorize = (Required: boolean): Promise<void> =>
      writeDefaults({
        EnvoyExtensions: [{ Name: "builtin/ext-authz", Required, Arguments: { Config } }],
      });
    await authorize(true);
    await until("403", "/");
    const authorizer = createServer(({ url }, response) => {
      response.statusCode = url === "/secret" ? 401 : 200;
      response.end();
    });
    servers.push(authorizer.listen(PORTS.authorizer, LOOPBACK));
    await until("200 /", "/");
    expect(await request("/secret")).toBe("401");
    authorizer.close().closeAllConnections();
    expect(await request("/")).toBe("403");
    // As in Consul, an extension that is not required fails open.
    await authorize(false);
    await until("200 /secret", "/secret");
  });

  test("runs a Lua script, and applies a patch", async () => {
    const Script = 'function envoy_on_request(h) h:headers():add("x-added", "lua") end';
    const ResourceFilter = { ResourceType: "cluster", TrafficDirection: "inbound" };
    const Patches = [{ ResourceFilter, Op: "add", Path: "/alt_stat_name", Value: "patched" }];
    await writeDefaults({
      EnvoyExtensions: [
        { Name: "builtin/lua", Arguments: { Listener: "inbound", Script } },
        { Name: "builtin/property-override", Arguments: { Patches } },
      ],
    });
    await until("200 / lua", "/");
    await eventually(
      "the cluster has another name in the statistics",
      async () =>
        (await fetch(`http://${HOST}:19000/stats?filter=patched.upstream_rq_total`)).text(),
      (text) => text.includes("cluster.patched."),
    );
    await writeDefaults({});
    await until("200 /", "/");
  });

  test("normalizes requests, and accepts large headers", async () => {
    expect(await request("/a/../b//c%2Fd")).toBe("200 /b//c%2Fd");
    const RequestNormalization = {
      MergeSlashes: true,
      PathWithEscapedSlashesAction: "UNESCAPE_AND_FORWARD",
      HeadersWithUnderscoresAction: "REJECT_REQUEST",
    };
    await write({ Kind: "mesh", HTTP: { Incoming: { RequestNormalization } } });
    await until("200 /b/c/d", "/a/../b//c%2Fd");
    await until("400 Bad Request", "/", { a_b: "1" });
    const large = { large: "x".repeat(70_000) };
    expect(await request("/", large)).toMatch(/^431/);
    await writeDefaults({ MaxRequestHeadersKB: 96 });
    await write({ Kind: "service-defaults", Name: "web", MaxRequestHeadersKB: 96 });
    await until("200 /", "/", large);
  });

  test("an ingress gateway presents the certificates of an SDS server", async () => {
    const mesh = await Mesh.create(Date.now());
    const secrets = createHttp2Server().on("stream", (stream) => {
      stream.on("error", () => {}).respond({ "content-type": "application/grpc" });
      let received = "";
      stream.on("data", (bytes: Buffer) => {
        received += bytes.toString("latin1");
        const name = /certificate-of-[a-z]+-/.exec(received)?.[0];
        if (name === undefined) return;
        stream.removeAllListeners("data").resume();
        const { CertPEM, PrivateKeyPEM } = mesh.leaf(name);
        const secret = typed("envoy.extensions.transport_sockets.tls.v3.Secret", {
          name,
          tls_certificate: {
            certificate_chain: { inline_string: CertPEM },
            private_key: { inline_string: PrivateKeyPEM },
          },
        });
        // A DiscoveryResponse has its resources in field 2, like this message, and their type in
        // field 4.
        const body = Buffer.concat([
          encodeMessage("envoy.config.core.v3.TypedExtensionConfig", {
            name: "1",
            typed_config: secret,
          }),
          Buffer.from([0x22, secret["@type"].length]),
          Buffer.from(secret["@type"]),
        ]);
        const head = Buffer.alloc(5);
        head.writeUInt32BE(body.length, 1);
        stream.write(Buffer.concat([head, body]));
      });
    });
    servers.push(secrets.listen(PORTS.secrets, HOST));
    const address = { socket_address: { address: HOST, port_value: PORTS.secrets } };
    const envoy_extra_static_clusters_json = JSON.stringify({
      name: "secrets",
      http2_protocol_options: {},
      load_assignment: {
        cluster_name: "secrets",
        endpoints: [{ lb_endpoints: [{ endpoint: { address } }] }],
      },
    });
    await write({ Kind: "service-defaults", Name: "shop", Protocol: "http" });
    await write({ Kind: "service-resolver", Name: "shop", Redirect: { Service: "api" } });
    const Services = [
      { Name: "api", Hosts: ["api.example"] },
      {
        Name: "shop",
        Hosts: ["shop.example"],
        TLS: { SDS: { CertResource: "certificate-of-shop-" } },
      },
    ];
    await write({
      Kind: "ingress-gateway",
      Name: "edge",
      TLS: { SDS: { ClusterName: "secrets", CertResource: "certificate-of-edge-" } },
      Listeners: [{ Port: 8443, Protocol: "http", Services }],
    });
    const Proxy = { Config: { envoy_extra_static_clusters_json } };
    await put("/v1/agent/service/register", {
      Kind: "ingress-gateway",
      Name: "edge",
      Address: HOST,
      Proxy,
    });
    startEnvoy(HOST, 19_002, ["-gateway=ingress", "-proxy-id=edge"]);
    const connect = (servername: string, host = servername): Promise<string> =>
      new Promise((resolve) => {
        const options = { host: HOST, port: 8443, servername, headers: { host }, agent: false };
        httpsGet({ ...options, rejectUnauthorized: false }, (response) => {
          const { subjectaltname = "" } = (response.socket as TLSSocket).getPeerCertificate();
          resolve(`${response.resume().statusCode} ${subjectaltname.split("/svc/")[1]}`);
        }).on("error", (error) => resolve(error.message));
      });
    await eventually(
      "each host has its certificate",
      () => Promise.all([connect("api.example"), connect("shop.example")]),
      (texts) => texts.join() === "200 certificate-of-edge-,200 certificate-of-shop-",
    );
    expect(await connect("api.example", "shop.example")).toBe("404 certificate-of-edge-");
  });
});
