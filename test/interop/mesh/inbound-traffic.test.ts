/**
 * Traffic that the inbound listeners of real Envoys must deny, or pass.
 * src/mesh/xds/protect-chain.test.ts has all combinations.
 *
 * @module-tag envoy
 * @module-tag ci
 */
import { once } from "node:events";
import { createServer } from "node:http";
import { connect } from "node:net";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { typed } from "../../../src/mesh/xds/messages.ts";
import { eventually, nextAddress, type AgentProcess } from "../harness/index.ts";
import { startEnvoy } from "./envoy-process.ts";
import { startMeshAgent } from "./mesh-agent.ts";
import { identityOf, PASSING, put, request, untilResponse, type Request } from "./mesh-client.ts";

const host = nextAddress();
const PORTS = { service: 5000, api: 21_000, exit: 8443, mesh: 8444, edge: 8080, upstream: 9191 };
const DENIED = "403 RBAC: access denied";
const HEADER = "x-forwarded-client-cert";

const FILTERS = "envoy.extensions.filters";
const MANAGER = `${FILTERS}.network.http_connection_manager.v3.HttpConnectionManager`;
/** Answers /admin with 401, and with a name that tells the versions of the listener apart. */
const httpSettings = (name: string, more = {}) => ({
  stat_prefix: "custom",
  http_filters: [{ name: "router", typed_config: typed(`${FILTERS}.http.router.v3.Router`) }],
  route_config: {
    virtual_hosts: [
      {
        name: "all",
        domains: ["*"],
        routes: [
          {
            match: { prefix: "/admin" },
            direct_response: { status: 401, body: { inline_string: name } },
          },
          { match: { prefix: "/" }, route: { cluster: "local_app" } },
        ],
      },
    ],
  },
  ...more,
});
const chainOf = (typed_config: object) => ({ filters: [{ name: "custom", typed_config }] });
const listenerAt = (port_value: number, fields: object): string =>
  JSON.stringify(
    typed("envoy.config.listener.v3.Listener", {
      name: `custom-${port_value}`,
      address: { socket_address: { address: host, port_value } },
      ...fields,
    }),
  );
const publicListener = (filter: object) => ({
  envoy_public_listener_json: listenerAt(PORTS.api, { filter_chains: [chainOf(filter)] }),
});
const upstreamWith = (Config: object) => [
  { DestinationName: "billing", LocalBindAddress: host, LocalBindPort: PORTS.upstream, Config },
];

// The tests build on each other, in this order.
describe("Envoy", () => {
  const service = createServer(({ headers }, response) =>
    response.end(headers[HEADER]?.includes("forged") ? "forged" : ""),
  );
  let agent: AgentProcess;
  let web: Request;
  let other: Request;
  const write = (entry: object) => put(agent, "config", entry);
  const allow = (Name: string, ...Sources: readonly object[]) =>
    write({ Kind: "service-intentions", Name, Sources });
  const ALL = { Name: "*", Action: "allow" };
  const register = (fields: object) =>
    put(agent, "agent/service/register", { Address: host, Checks: PASSING, ...fields });
  const registerProxy = (Config = {}, Upstreams: readonly object[] = []) => {
    const local = { LocalServiceAddress: host, LocalServicePort: PORTS.service };
    const Proxy = { DestinationServiceName: "api", ...local, Config, Upstreams };
    return register({ Kind: "connect-proxy", Name: "api-proxy", Port: PORTS.api, Proxy });
  };

  beforeAll(async () => {
    agent = await startMeshAgent({
      address: host,
      flags: ['-hcl=acl { default_policy = "deny" }'],
    });
    // Envoy could reuse a connection in the instant in which the server closes it.
    service.keepAliveTimeout = 0;
    service.listen(PORTS.service, host);
    await write({ Kind: "proxy-defaults", Name: "global", Config: { protocol: "http" } });
    web = { host, port: PORTS.api, tls: await identityOf(agent, "web") };
    other = { ...web, tls: await identityOf(agent, "other") };
  });
  afterAll(() => void service.close());

  test.each([
    ["terminating-gateway", "exit", 19_001],
    ["mesh-gateway", "mesh", 19_002],
  ] as const)("starts as a %s without services", async (Kind, Name, adminPort) => {
    await register({ Kind, Name, Port: PORTS[Name] });
    startEnvoy(host, adminPort, [`-proxy-id=${Name}`]);
    await untilResponse("200 LIVE", { host, port: adminPort, path: "/ready" });
    const socket = connect(PORTS[Name], host);
    await once(socket, "connect");
    socket.destroy();
  });

  test("follows a default policy that denies, although ACLs are disabled", async () => {
    await register({ Name: "api", Port: PORTS.service });
    await registerProxy();
    startEnvoy(host, 19_000, ["-proxy-id=api-proxy"]);
    await allow("api", {
      Name: "web",
      Permissions: [{ Action: "allow", HTTP: { PathExact: "/" } }],
    });
    await untilResponse("200", web);
    expect(await request({ ...web, path: "/other" })).toBe(DENIED);
    expect(await request(other)).toBe(DENIED);
  });

  const requireScript = (body: string, protocol: string) => {
    const Script = `function envoy_on_request(h) ${body} end`;
    const Arguments = { Listener: "inbound", Script };
    const EnvoyExtensions = [{ Name: "builtin/lua", Required: true, Arguments }];
    return write({ Kind: "proxy-defaults", Name: "global", Config: { protocol }, EnvoyExtensions });
  };

  test("tells a script the identity of the caller, whatever its header claims", async () => {
    await allow("api", ALL);
    const keys = ["service", "namespace", "partition", "datacenter", "trust-domain"];
    const values = keys.map((key) => `caller["${key}"]`).join(' .. " " .. ');
    await requireScript(
      `local caller = h:streamInfo():dynamicMetadata():get("consul")
       if caller.service ~= "web" then h:respond({[":status"] = "403"}, ${values}) end`,
      "http",
    );
    const roots = await agent.request("/v1/connect/ca/roots");
    const { TrustDomain } = roots.json() as { TrustDomain: string };
    const headers = {
      [HEADER]: `By=a;Hash=0;URI=spiffe://${TrustDomain}/ns/default/dc/dc1/svc/web`,
    };
    await untilResponse(`403 other default default dc1 ${TrustDomain}`, { ...other, headers });
    expect(await request(web)).toBe("200");
  });

  test("runs a script if the protocol is in upper case", async () => {
    await requireScript('h:respond({[":status"] = "403"}, "script")', "HTTP");
    try {
      await untilResponse("403 script", web);
    } finally {
      await write({ Kind: "proxy-defaults", Name: "global", Config: { protocol: "http" } });
    }
  });

  test("applies permissions in a custom listener", async () => {
    await allow("api", {
      Name: "web",
      Permissions: [{ Action: "allow", HTTP: { PathPrefix: "/" } }],
    });
    await registerProxy(publicListener(typed(MANAGER, httpSettings("permissions"))));
    await untilResponse("401 permissions", { ...web, path: "/admin" });
    await untilResponse(DENIED, other);
    expect(await request(web)).toBe("200");
  });

  const grpc_service = { envoy_grpc: { cluster_name: "local_agent" } };
  const openTelemetry = typed(
    "envoy.extensions.access_loggers.open_telemetry.v3.OpenTelemetryAccessLogConfig",
    { common_config: { log_name: "a", transport_api_version: "V3", grpc_service } },
  );
  const refusedByEnvoy = listenerAt(2 ** 20, { filter_chains: [{}] });
  test.each<[string, (name: string) => object, object?]>([
    [
      "an invalid custom cluster",
      (name) => typed(MANAGER, httpSettings(name)),
      { envoy_cluster_json: "{}" },
    ],
    [
      "another listener that Envoy refuses",
      (name) => typed(MANAGER, httpSettings(name)),
      { envoy_listener_json: refusedByEnvoy },
    ],
    [
      "a TypedStruct",
      (name) =>
        typed("xds.type.v3.TypedStruct", {
          type_url: typed(MANAGER)["@type"],
          value: httpSettings(name),
        }),
    ],
    [
      "an access log of a type that the agent does not know",
      (name) =>
        typed(
          MANAGER,
          httpSettings(name, { access_log: [{ name: "log", typed_config: openTelemetry }] }),
        ),
    ],
  ])("keeps a custom listener with %s", async (name, filterOf, ofUpstream) => {
    await allow("api", { Name: "web", Action: "allow" }, { ...ALL, Action: "deny" });
    // The upstream is known first, so that both settings apply together.
    await registerProxy({}, upstreamWith({}));
    await untilResponse("503 no healthy upstream", { host, port: PORTS.upstream });
    await untilResponse("200", { ...web, path: "/admin" });
    await registerProxy(publicListener(filterOf(name)), upstreamWith(ofUpstream ?? {}));
    await untilResponse(`401 ${name}`, { ...web, path: "/admin" });
    expect(await request(other)).toBe(DENIED);
  });

  test("closes connections while a custom listener is invalid", async () => {
    await registerProxy();
    await untilResponse("200", { ...web, path: "/admin" });
    await registerProxy(publicListener(typed(MANAGER, httpSettings("", { unknown_field: 1 }))));
    await eventually(
      "the agent logs the fault",
      async () => agent.output,
      (log) => log.includes("unknown_field"),
    );
    await untilResponse("closed", { ...web, path: "/admin" });
  });

  test("protects the default chain of a custom listener", async () => {
    const default_filter_chain = chainOf(typed(MANAGER, httpSettings("default")));
    await registerProxy({
      envoy_public_listener_json: listenerAt(PORTS.api, { default_filter_chain }),
    });
    await untilResponse("401 default", { ...web, path: "/admin" });
    expect(await request({ host, port: PORTS.api })).toBe("closed");
    expect(await request(other)).toBe(DENIED);
  });

  test("removes the certificate header in a terminating gateway", async () => {
    await register({ Name: "billing", Port: PORTS.service });
    await allow("billing", ALL);
    await write({ Kind: "terminating-gateway", Name: "exit", Services: [{ Name: "billing" }] });
    const { Chain } = (await agent.request("/v1/discovery-chain/billing")).json() as {
      Chain: { Targets: Record<string, { SNI: string }> };
    };
    const tls = { ...web.tls, servername: Object.values(Chain.Targets)[0]?.SNI ?? "" };
    const forging = { host, port: PORTS.exit, tls, headers: { [HEADER]: "URI=forged" } };
    await untilResponse("200 forged", forging);
    await write({ Kind: "mesh", HTTP: { SanitizeXForwardedClientCert: true } });
    await untilResponse("200", forging);
  });

  test("does not publish the services of a terminating gateway with the * of an ingress gateway", async () => {
    await registerProxy();
    await allow("api", ALL);
    const Listeners = [{ Port: PORTS.edge, Protocol: "http", Services: [{ Name: "*" }] }];
    await write({ Kind: "ingress-gateway", Name: "edge", Listeners });
    await register({ Kind: "ingress-gateway", Name: "edge" });
    startEnvoy(host, 19_003, ["-proxy-id=edge"]);
    const to = (name: string) => ({
      host,
      port: PORTS.edge,
      headers: { host: `${name}.ingress.consul` },
    });
    await untilResponse("200", to("api"));
    expect(await request(to("billing"))).toBe("404");
  });
});
