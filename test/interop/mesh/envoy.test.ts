/**
 * Real Envoys as proxies of services. With `FULL_SIZE=1` all tests run with each supported release;
 * otherwise the oldest one only gets random configurations.
 *
 * @module-tag extended
 */
import { once } from "node:events";
import {
  createServer as createHttpServer,
  get as httpGet,
  type Server as HttpServer,
} from "node:http";
import { createServer as createHttp2Server } from "node:http2";
import { connect, createServer, type Server, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { FORMAT_VARIABLES } from "../../../src/mesh/config-entries/validate-format.ts";
import {
  adsService,
  apiGatewayResources,
  encodeResources,
  sidecarResources,
  terminatingResources,
} from "../../../src/mesh/xds/index.ts";
import {
  Mesh,
  randomSnapshot,
  randomTerminating,
  runSteps,
} from "../../../src/mesh/xds/testkit.ts";
import { createPublicServer } from "../../../src/grpc/index.ts";
import { testMemory } from "../../../src/limits/testkit.ts";
import { type HealthCheck } from "../../../src/model/index.ts";
import { noLogger } from "../../../src/platform/index.ts";
import { nodePlatform } from "../../../src/platform/node/index.ts";
import { SimRandom } from "../../../src/platform/sim/index.ts";
import {
  ENVOYS,
  eventually,
  http,
  IS_FULL_SIZE,
  nextAddress,
  nextPort,
  run,
  startCluster,
  type AgentProcess,
  type Program,
  TEST_TIMEOUT_MS,
} from "../harness/index.ts";
import { startEnvoy } from "./envoy-process.ts";
import { startMeshAgent, waitForMesh } from "./mesh-agent.ts";
import { randomApiGateway } from "./random-gateway-entries.ts";

const HOST = nextAddress();
/** The number of random configurations. */
const ROUNDS = Number(process.env["SIZE"] ?? (IS_FULL_SIZE ? 200 : 80));

/** The release of Envoy of the current suite, and the processes that the suite has started. */
let currentProgram = "envoy";
const envoys: Program[] = [];

function startProxy(
  host: string,
  adminPort: number,
  flags: readonly string[],
  envoyFlags: readonly string[] = [],
): void {
  envoys.push(
    startEnvoy(host, adminPort, [`-envoy-binary=${currentProgram}`, ...flags], { envoyFlags }),
  );
}

const readAdmin = async (address: string, path: string): Promise<string> =>
  (await fetch(`http://${address}/${path}`)).text();

const put = async (path: string, body: unknown, host = HOST): Promise<void> => {
  const { status, body: text } = await http(host, path, {
    method: "PUT",
    body: JSON.stringify(body),
  });
  expect([status, text]).toEqual([200, text]);
};
const PASSING = [{ Name: "up", TTL: "1h", Status: "passing" }];

/** Registers a service with a sidecar, and runs Envoy for it. */
async function startSidecar(
  service: {
    readonly Name: string;
    readonly ID?: string;
    readonly Port: number;
    readonly Meta?: object;
    readonly Checks?: readonly object[];
  },
  adminPort: number,
  Upstreams: readonly object[] = [],
  host = HOST,
): Promise<void> {
  const Proxy = { LocalServiceAddress: host, Upstreams };
  const SidecarService = { Checks: PASSING, Proxy };
  const sidecar = { ...service, Address: host, Connect: { SidecarService } };
  await put("/v1/agent/service/register", sidecar, host);
  startProxy(host, adminPort, [`-sidecar-for=${service.ID ?? service.Name}`]);
}
const upstreamTo = (DestinationName: string, LocalBindPort: number): object => ({
  DestinationName,
  LocalBindPort,
  LocalBindAddress: HOST,
});

/** Opens a connection on which the service responds; undefined if there is none. */
const openEcho = (port: number): Promise<Socket | undefined> =>
  new Promise((resolve) => {
    const socket = connect(port, HOST, () => socket.write("ping"));
    socket.once("error", () => resolve(undefined));
    socket.once("close", () => resolve(undefined));
    socket.once("data", () => resolve(socket));
  });
const firstText = (port: number): Promise<string> =>
  new Promise((resolve) => {
    const socket = connect(port, HOST);
    socket.once("error", () => resolve(""));
    socket.once("close", () => resolve(""));
    socket.once("data", (bytes) => resolve(bytes.toString()));
  });
const request = (port: number, path: string, headers = {}): Promise<string> =>
  new Promise((resolve, reject) => {
    const sent = httpGet({ host: HOST, port, path, headers, agent: false }, (response) => {
      let body = "";
      response.on("data", (chunk: Buffer) => (body += chunk.toString()));
      response.on("end", () => resolve(`${response.statusCode} ${body}`));
    });
    sent.on("error", reject);
  });

for (const program of ENVOYS) {
  describe(program, { tags: program === "envoy" ? [program] : [program, "nightly"] }, () => {
    let agent: AgentProcess;
    const servers: Array<Server | HttpServer> = [];
    beforeAll(async () => {
      currentProgram = program;
      agent = await startMeshAgent({ address: HOST });
    });
    afterAll(async () => {
      await Promise.all(envoys.splice(0).map((envoy) => envoy.kill("SIGTERM")));
      for (const server of servers) server.close();
      await agent?.[Symbol.asyncDispose]();
    });

    test("encrypts connections; a denied intention closes open ones, and others do not", async () => {
      const echo = createServer((socket) => socket.on("error", () => {}).pipe(socket));
      servers.push(echo.listen(5000, HOST));
      await startSidecar({ Name: "db", Port: 5000 }, 19_000);
      await startSidecar({ Name: "web", Port: 5001 }, 19_001, [upstreamTo("db", 9191)]);
      const open = await eventually(
        "web reaches db",
        () => openEcho(9191),
        (socket) => socket !== undefined,
      );
      const intend = async (SourceName: string, Action: string): Promise<string> => {
        const body = JSON.stringify({ SourceName, DestinationName: "db", Action });
        const created = await http(HOST, "/v1/connect/intentions", { method: "POST", body });
        return (created.json() as { ID: string }).ID;
      };
      await intend("other", "deny");
      const denied = await intend("web", "deny");
      await eventually(
        "new connections fail",
        () => openEcho(9191),
        (socket) => socket === undefined,
      );
      await expect.poll(() => open?.closed).toBe(true);
      await http(HOST, `/v1/connect/intentions/${denied}`, { method: "DELETE" });
      await eventually(
        "web reaches db again",
        () => openEcho(9191),
        (socket) => socket !== undefined,
      );
    });

    test("an upstream can be a prepared query", async () => {
      const query = { Name: "any-db", Service: { Service: "db" } };
      const created = await http(HOST, "/v1/query", {
        method: "POST",
        body: JSON.stringify(query),
      });
      expect(created.status).toBe(200);
      const upstream = { ...upstreamTo("any-db", 9195), DestinationType: "prepared_query" };
      await startSidecar({ Name: "report", Port: 5003 }, 19_003, [upstream]);
      const open = await eventually(
        "report reaches db",
        () => openEcho(9195),
        (socket) => socket !== undefined,
      );
      open?.destroy();
    });

    test("routes by path and header, splits traffic, retries, and changes headers", async () => {
      let failures = 0;
      for (const [index, version] of ["v1", "v2"].entries()) {
        const server = createHttpServer((incoming, response) => {
          if (incoming.url === "/flaky" && failures++ % 2 === 0) response.statusCode = 503;
          const { "x-via": via, "x-secret": secret } = incoming.headers;
          response.end(incoming.url === "/Headers" ? JSON.stringify({ via, secret }) : version);
        });
        servers.push(server.listen(5010 + index, HOST));
      }
      const entries = [
        { Kind: "service-defaults", Name: "api", Protocol: "http" },
        {
          Kind: "service-resolver",
          Name: "api",
          Subsets: {
            v1: { Filter: "Service.Meta.version == v1" },
            v2: { Filter: "Service.Meta.version == v2" },
          },
        },
        {
          Kind: "service-splitter",
          Name: "api",
          Splits: [
            { Weight: 90, ServiceSubset: "v1", RequestHeaders: { Set: { "x-via": "split" } } },
            { Weight: 10, ServiceSubset: "v2", RequestHeaders: { Set: { "x-via": "split" } } },
          ],
        },
        {
          Kind: "service-router",
          Name: "api",
          Routes: [
            { Match: { HTTP: { PathPrefix: "/new" } }, Destination: { ServiceSubset: "v2" } },
            {
              Match: { HTTP: { Header: [{ Name: "x-version", Exact: "v2" }] } },
              Destination: { ServiceSubset: "v2" },
            },
            {
              Match: { HTTP: { PathExact: "/flaky" } },
              Destination: { ServiceSubset: "v1", NumRetries: 2, RetryOnStatusCodes: [503] },
            },
            {
              Match: { HTTP: { PathExact: "/variables" } },
              Destination: {
                ResponseHeaders: {
                  Set: {
                    all: [...FORMAT_VARIABLES].map((name) => `%${name}%`).join(),
                    arguments:
                      "%DYNAMIC_METADATA(a:b)%%FILTER_STATE(a:PLAIN):9%%GRPC_STATUS(NUMBER)%\t%EMIT_TIME(%s,%E*S)%",
                  },
                },
              },
            },
            {
              Match: { HTTP: { PathExact: "/headers", CaseInsensitive: true } },
              Destination: {
                RequestHeaders: { Add: { "x-via": "route %PROTOCOL%" }, Remove: ["x-secret"] },
              },
            },
          ],
        },
      ];
      for (const entry of entries) await put("/v1/config", entry);
      await startSidecar({ Name: "api", ID: "api1", Port: 5010, Meta: { version: "v1" } }, 19_010);
      await startSidecar({ Name: "api", ID: "api2", Port: 5011, Meta: { version: "v2" } }, 19_011);
      await startSidecar({ Name: "shop", Port: 5012 }, 19_012, [upstreamTo("api", 9192)]);
      for (const path of ["/flaky", "/new"]) {
        await eventually(
          path,
          () => request(9192, path),
          (response) => response.startsWith("200"),
        );
      }
      expect(await request(9192, "/new/x")).toBe("200 v2");
      expect(await request(9192, "/", { "x-version": "v2" })).toBe("200 v2");
      for (let i = 0; i < 5; i++) expect(await request(9192, "/flaky")).toBe("200 v1");
      expect(await request(9192, "/Headers", { "x-via": "client", "x-secret": "1" })).toBe(
        '200 {"via":"split, route HTTP/1.1"}',
      );
      const Permissions = [
        { Action: "deny", HTTP: { PathPrefix: "/admin" } },
        { Action: "allow", HTTP: { PathPrefix: "/" } },
      ];
      const Sources = [{ Name: "shop", Permissions }];
      await put("/v1/config", { Kind: "service-intentions", Name: "api", Sources });
      for (const path of ["/admin", "//admin", "/a/../admin"]) {
        await eventually(
          `${path} is denied`,
          () => request(9192, path),
          (response) => response.startsWith("403"),
        );
      }
      const counts = { "200 v1": 0, "200 v2": 0 };
      for (let i = 0; i < 1200; i++) counts[(await request(9192, "/")) as keyof typeof counts] += 1;
      // The expected 120, and almost six standard deviations.
      expect(counts["200 v2"]).toBeGreaterThan(60);
      expect(counts["200 v2"]).toBeLessThan(180);
    });

    test("runs the HTTP and gRPC checks of a service through its proxy", async () => {
      const grpc = createHttp2Server();
      grpc.on("stream", (stream) => {
        stream.on("error", () => {}).resume();
        stream.respond(
          { ":status": 200, "content-type": "application/grpc" },
          { waitForTrailers: true },
        );
        stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
        // A HealthCheckResponse with the status SERVING.
        stream.end(Uint8Array.of(0, 0, 0, 0, 2, 8, 1));
      });
      const web = createHttpServer((_, response) => response.end("up"));
      servers.push(web.listen(5020, HOST), grpc.listen(5021, HOST));
      await put("/v1/config", {
        Kind: "service-defaults",
        Name: "hidden",
        Expose: { Checks: true },
      });
      // Nothing listens at this address: only the proxy reaches the service.
      const unused = nextAddress();
      const Checks = [
        {
          CheckID: "by-http",
          Name: "http",
          HTTP: `http://${unused}:5020/health?full`,
          Interval: "1s",
        },
        { CheckID: "by-grpc", Name: "grpc", GRPC: `${unused}:5021`, Interval: "1s" },
      ];
      await startSidecar({ Name: "hidden", Port: 5020, Checks }, 19_021);
      const checks = await eventually(
        "both checks pass",
        async () => (await http(HOST, "/v1/health/checks/hidden")).json() as readonly HealthCheck[],
        (all) => all.length === 2 && all.every(({ Status }) => Status === "passing"),
      );
      const port = checks.find(({ CheckID }) => CheckID === "by-http")?.ExposedPort ?? 0;
      expect(await request(port, "/health")).toBe("200 up");
      expect(await request(port, "/secret")).toMatch(/^404/);
    });

    test("serves /ready, and the metrics of another program", async () => {
      const backendPort = nextPort();
      servers.push(
        createHttpServer((_, response) => response.end("merged")).listen(backendPort, "127.0.0.1"),
      );
      const Proxy = { Config: { envoy_prometheus_bind_addr: `${HOST}:9102` } };
      await put("/v1/agent/service/register", {
        Name: "probed",
        Port: 1,
        Connect: { SidecarService: { Proxy } },
      });
      const flags = [
        "-sidecar-for=probed",
        `-envoy-ready-bind-address=${HOST}`,
        "-envoy-ready-bind-port=9103",
        `-prometheus-backend-port=${backendPort}`,
        "-prometheus-scrape-path=/all",
        "-omit-deprecated-tags",
      ];
      startProxy(HOST, 19_025, flags);
      await eventually(
        "Envoy is ready",
        () => request(9103, "/ready"),
        (response) => response === "200 LIVE\n",
      );
      expect(await request(9102, "/all")).toBe("200 merged");
      expect(await request(9102, "/metrics")).toMatch(/^404/);
    });

    test(
      "an ingress gateway connects clients outside of the mesh to services",
      { tags: ["curl"] },
      async () => {
        startProxy(HOST, 19_020, [
          "-gateway=ingress",
          "-register",
          "-service=edge",
          `-address=${HOST}:8888`,
        ]);
        await put("/v1/config", {
          Kind: "ingress-gateway",
          Name: "edge",
          Defaults: { MaxConnections: 77, PassiveHealthCheck: { MaxFailures: 9 } },
          Listeners: [
            {
              Port: 8080,
              Protocol: "http",
              Services: [
                {
                  Name: "api",
                  Hosts: ["api.example.com"],
                  RequestHeaders: { Add: { "x-via": "gateway" } },
                },
              ],
            },
            {
              Port: 8081,
              Protocol: "http",
              TLS: { Enabled: true, TLSMinVersion: "TLSv1_3" },
              Services: [{ Name: "*" }, { Name: "api" }],
            },
            { Port: 9000, Protocol: "tcp", Services: [{ Name: "db" }] },
          ],
        });
        await eventually(
          "the gateway routes by host",
          () => request(8080, "/new", { host: "api.example.com" }),
          (response) => response === "200 v2",
        );
        expect(await request(8080, "/", { host: "other.example.com" })).toMatch(/^404/);
        expect(await request(8080, "/Headers", { host: "api.example.com" })).toMatch(/, gateway"/);
        const secure = [
          "curl",
          "-sk",
          "-H",
          "Host: api.ingress.consul",
          `https://${HOST}:8081/new`,
        ];
        await eventually(
          "a listener has TLS",
          () => run(secure),
          ({ stdout }) => stdout === "v2",
        );
        expect((await run([...secure, "--tls-max", "1.2"])).stdout).toBe("");
        const ALPNProtocols = ["h2", "http/1.1"];
        const tls = connectTls({
          host: HOST,
          port: 8081,
          ALPNProtocols,
          rejectUnauthorized: false,
        });
        await once(tls, "secureConnect");
        expect(tls.alpnProtocol).toBe("http/1.1");
        tls.destroy();
        expect(await readAdmin(`${HOST}:19020`, "clusters")).toContain(
          "default_priority::max_connections::77",
        );
        const socket = await eventually("the gateway reaches db", () => openEcho(9000), Boolean);
        socket?.destroy();
      },
    );

    test("a terminating gateway represents a service without a proxy", async () => {
      const echo = createServer((socket) => socket.on("error", () => {}).pipe(socket));
      servers.push(echo.listen(5030, HOST));
      await put("/v1/agent/service/register", { Name: "legacy", Port: 5030, Address: HOST });
      const Services = [{ Name: "legacy" }];
      await put("/v1/config", { Kind: "terminating-gateway", Name: "exit", Services });
      startProxy(HOST, 19_030, [
        "-gateway=terminating",
        "-register",
        "-service=exit",
        `-address=${HOST}:8443`,
      ]);
      await startSidecar({ Name: "till", Port: 5031 }, 19_031, [upstreamTo("legacy", 9193)]);
      const open = await eventually(
        "till reaches legacy",
        () => openEcho(9193),
        (socket) => socket !== undefined,
      );
      const denied = { SourceName: "till", DestinationName: "legacy", Action: "deny" };
      const body = JSON.stringify(denied);
      await http(HOST, "/v1/connect/intentions", { method: "POST", body });
      await expect.poll(() => open?.closed).toBe(true);
      expect(await openEcho(9193)).toBeUndefined();
    });

    test("a terminating gateway serves subsets, and rewrites the host unless it is disabled", async () => {
      for (const version of ["v1", "v2"]) {
        const Port = nextPort();
        const server = createHttpServer(({ headers }, response) =>
          response.end(`${version} ${headers.host}`),
        );
        // Envoy rewrites the host only for instances with a host name.
        const [Address, host] = version === "v1" ? [HOST, HOST] : ["localhost", "127.0.0.1"];
        servers.push(server.listen(Port, host));
        const Service = { ID: version, Service: "ledger", Address, Port, Meta: { version } };
        await put("/v1/catalog/register", { Node: "outside", Address: HOST, Service });
      }
      const Subsets = {
        v1: { Filter: "Service.Meta.version == v1" },
        v2: { Filter: "Service.Meta.version == v2" },
      };
      const Routes = [
        { Match: { HTTP: { PathPrefix: "/new" } }, Destination: { ServiceSubset: "v2" } },
      ];
      const link = (DisableAutoHostRewrite: boolean): Promise<void> => {
        const Services = [{ Name: "ledger", DisableAutoHostRewrite }];
        return put("/v1/config", { Kind: "terminating-gateway", Name: "exit", Services });
      };
      await put("/v1/config", { Kind: "service-defaults", Name: "ledger", Protocol: "http" });
      await put("/v1/config", {
        Kind: "service-resolver",
        Name: "ledger",
        DefaultSubset: "v1",
        Subsets,
      });
      await put("/v1/config", { Kind: "service-router", Name: "ledger", Routes });
      await link(false);
      await startSidecar({ Name: "audit", Port: 5034 }, 19_034, [upstreamTo("ledger", 9196)]);
      const responds = (path: string, expected: string): Promise<string> =>
        eventually(
          `${path} responds with ${expected}`,
          () => request(9196, path, { host: "given" }),
          (response) => response === expected,
        );
      await responds("/", "200 v1 given");
      await responds("/new", "200 v2 localhost");
      await link(true);
      await responds("/new", "200 v2 given");
      for (let i = 0; i < 10; i++) expect(await request(9196, "/")).toMatch(/^200 v1/);
    });

    test("fails over to another datacenter through mesh gateways", async () => {
      await using dc2 = await startCluster({
        dc: "dc2",
        joinWan: [HOST],
        flags: ["-grpc-port=8502", '-hcl=primary_datacenter = "dc1"'],
      });
      const remote = dc2.agent("dc2-s1").address;
      for (const [host, answer] of [
        [HOST, "dc1"],
        [remote, "dc2"],
      ] as const) {
        const server = createServer((socket) => socket.on("error", () => {}).end(answer));
        servers.push(server.listen(5040, host));
      }
      const entries = [
        {
          Kind: "proxy-defaults",
          Name: "global",
          MeshGateway: { Mode: "local" },
          AccessLogs: { Enabled: true, TextFormat: "logged %UPSTREAM_CLUSTER%" },
        },
        { Kind: "service-resolver", Name: "stock", Failover: { "*": { Datacenters: ["dc2"] } } },
      ];
      for (const entry of entries) await put("/v1/config", entry);
      for (const [index, host] of [HOST, remote].entries()) {
        const address = `${host}:8444`;
        const gateway = [
          "-gateway=mesh",
          "-register",
          `-address=${address}`,
          `-wan-address=${address}`,
        ];
        startProxy(host, 19_050 + index, gateway, ["--file-flush-interval-msec", "100"]);
      }
      const stock = { Name: "stock", Port: 5040 };
      await startSidecar(stock, 19_040);
      await startSidecar(stock, 19_041, [], remote);
      await startSidecar({ Name: "cart", Port: 5041 }, 19_042, [upstreamTo("stock", 9194)]);
      const answers = (answer: string): Promise<string> =>
        eventually(
          `cart reaches stock in ${answer}`,
          () => firstText(9194),
          (text) => text === answer,
        );
      await answers("dc1");
      await put("/v1/agent/service/maintenance/stock-sidecar-proxy?enable=true", {});
      await answers("dc2");
      const logs = async (): Promise<boolean> =>
        envoys.some(({ output }) => output.includes("logged dc2.internal."));
      await eventually("the gateway logs the connection", logs, Boolean);
    });

    test("a transparent proxy keeps its upstreams and listeners while its agent restarts", async () => {
      await using cluster = await startCluster({ flags: ["-grpc-port=8502"] });
      const server = cluster.agent("s1");
      const host = server.address;
      await waitForMesh(server);
      const addUpstream = async (Name: string): Promise<void> => {
        await put(
          "/v1/agent/service/register",
          { Name, Port: 1, Connect: { SidecarService: {} } },
          host,
        );
        const hasCluster = (text: string): boolean => text.includes(`${Name}.default.dc1`);
        await eventually(
          `${Name} is an upstream`,
          () => readAdmin(`${host}:19060`, "clusters"),
          hasCluster,
        );
      };
      const TransparentProxy = { OutboundListenerPort: nextPort() };
      const defaults = { Mode: "transparent", TransparentProxy, Expose: { Checks: true } };
      await put("/v1/config", { Kind: "proxy-defaults", ...defaults }, host);
      const Checks = [{ Name: "http", HTTP: `http://${host}:5060/health`, Interval: "1h" }];
      await startSidecar({ Name: "kiosk", Port: 5060, Checks }, 19_060, [], host);
      await addUpstream("before");
      await server.kill("SIGTERM");
      server.start();
      await cluster.waitForLeader();
      await addUpstream("after");
      expect(await readAdmin(`${host}:19060`, "stats?filter=(cluster|listener)_removed$")).toBe(
        "cluster_manager.cluster_removed: 0\nlistener_manager.listener_removed: 0\n",
      );
    });
  });
}

for (const program of ENVOYS) {
  const rounds = IS_FULL_SIZE ? ROUNDS : ROUNDS / 10;
  const isDefault = program === ENVOYS.at(-1);
  test(
    `${program} accepts all configurations`,
    {
      tags: isDefault ? [program] : [program, "nightly"],
      timeout: TEST_TIMEOUT_MS + rounds * 3000,
    },
    async () => {
      await using agent = await startMeshAgent();
      const { address } = agent;
      const listeners = { address, outboundPort: nextPort() };
      const xds = nextAddress();
      const platform = nodePlatform();
      const refusals: unknown[] = [];
      let onAccepted = (): void => {};
      const logger = {
        ...noLogger,
        debug: () => onAccepted(),
        error: (_: string, fields: unknown) => void refusals.push(fields),
      };
      const mesh = await Mesh.create(platform.clock.wallMs());
      const seed = Number(process.env["SEED"] ?? 1);
      const random = new SimRandom(seed);
      const randomResources = () => {
        const kind = random.float();
        if (kind < 0.2) return terminatingResources(randomTerminating(mesh, random, listeners));
        if (kind < 0.5) return apiGatewayResources(randomApiGateway(mesh, random, address));
        return sidecarResources(randomSnapshot(mesh, random, listeners));
      };
      let update = (): void => {};
      const source: Parameters<typeof adsService>[0]["source"] = {
        subscribe: (_, subscriber) => {
          subscriber.accept();
          update = () => subscriber.update(runSteps(encodeResources(randomResources())));
          update();
          return { [Symbol.dispose]: () => {} };
        },
      };
      const services = [adsService({ ...platform, logger, source })];
      using server = createPublicServer({
        ...platform,
        memory: testMemory(),
        services,
        refusalOf: String,
      });
      await using _listener = await platform.network.listen({ host: xds, port: 8502 }, (stream) =>
        server.accept(stream),
      );
      await put(
        "/v1/agent/service/register",
        { Name: "a", Port: 1, Connect: { SidecarService: {} } },
        address,
      );
      await using envoy = startEnvoy(address, 19_000, [
        `-envoy-binary=${program}`,
        "-sidecar-for=a",
        `-grpc-addr=${xds}:8502`,
      ]);
      const isReady = async (): Promise<boolean> =>
        (await readAdmin(`${address}:19000`, "ready")).trim() === "LIVE";
      await eventually("Envoy uses its first configuration", isReady, Boolean);
      envoy.child.once("close", () => {
        refusals.push(envoy.output.slice(-3000));
        onAccepted();
      });
      for (let round = 0; round < rounds; round++) {
        const accepted = new Promise<void>((resolve) => (onAccepted = resolve));
        update();
        await accepted;
        expect(refusals, `SEED=${seed}, round ${round}`).toEqual([]);
      }
      expect([await isReady(), envoy.child.exitCode]).toEqual([true, null]);
    },
  );
}
