/** `rollcall connect envoy -bootstrap` beside a complete agent, on a simulated machine. */
import { beforeAll, expect, test } from "vitest";
import { startTestAgent } from "../../agent/testkit.ts";
import { encodeMessage, parseTyped, typed } from "../../mesh/xds/messages.ts";
import { runCli } from "../run-cli.ts";
import { createTestHost, runScripted } from "../testkit.ts";
import { bootstrap, type BootstrapOptions } from "./envoy-bootstrap.ts";
import type { SimAgent } from "../../agent/simulation/world.testkit.ts";

// Loading takes real time.
beforeAll(() => import("./envoy.ts"));

const PEM = "-----BEGIN CERTIFICATE-----";
const OPTIONS: BootstrapOptions = {
  proxyId: "web-sidecar-proxy",
  service: "web",
  datacenter: "dc1",
  token: "secret",
  grpc: { address: { host: "127.0.0.1", port: 8502 } },
  admin: { host: "127.0.0.1", port: 19_000 },
  adminAccessLog: "/dev/null",
  prometheus: { path: "/metrics", backendPort: 0 },
  omitsDeprecatedTags: false,
  config: {},
  env: () => undefined,
};

test("connects Envoy directly, unless -follow-token-file asks for the relay", async () => {
  await using agent = await startTestAgent("ports { grpc = 9502 }");
  const { platform, put } = agent;
  const service = { Name: "web", Port: 8080, Connect: { SidecarService: {} } };
  await platform.clock.until(put("/v1/agent/service/register", service));
  await platform.disk.makeDirectory("/tmp");
  await platform.disk.replace("/token", Buffer.from("secret"));
  const run = async (...flags: readonly string[]) => {
    let config = "";
    const { host, output } = createTestHost(platform, {
      async startChild({ argv }) {
        config = Buffer.from((await platform.disk.read(argv[2] ?? "")) ?? "").toString();
        throw new Error("Envoy is not installed");
      },
    });
    await platform.clock.until(runCli(["connect", "envoy", "-sidecar-for=web", ...flags], host));
    return { config, stderr: output.stderr };
  };

  const direct = await run("-token-file=/token");
  const grpc = { address: { host: "127.0.0.1", port: 9502 } };
  expect(direct.config).toBe(bootstrap({ ...OPTIONS, grpc }));
  expect(direct.stderr).toContain("-follow-token-file");

  const relayed = await run("-token-file=/token", "-follow-token-file");
  expect(relayed.config).toContain("x-consul-token");
  expect(relayed.config).not.toMatch(/9502|"secret"/);

  for (const flags of [["-token=secret"], ["-token-file=/token", "-bootstrap"]]) {
    const stderr = expect.stringMatching(/^-follow-token-file /) as string;
    expect(await run(...flags, "-follow-token-file")).toEqual({ config: "", stderr });
  }
});

test("prints the configuration of a registered sidecar, and Consul's errors", async () => {
  await using agent = await startTestAgent("ports { grpc = 9502 }");
  const { platform, put } = agent;
  const service = { Name: "web", Port: 8080, Connect: { SidecarService: {} } };
  await platform.clock.until(put("/v1/agent/service/register", service));
  const run = async (...args: readonly string[]) => {
    const { host, output } = createTestHost(platform);
    const code = await platform.clock.until(runCli(["connect", "envoy", ...args], host));
    return { code, ...output };
  };
  const printed = await run("-sidecar-for=web", "-bootstrap", "-token=secret");
  expect(JSON.parse(printed.stdout)).toEqual(
    JSON.parse(bootstrap({ ...OPTIONS, grpc: { address: { host: "127.0.0.1", port: 9502 } } })),
  );
  expect(await run("-sidecar-for=WEB", "-bootstrap", "-token=secret")).toEqual(printed);
  await platform.disk.replace("/grpc-ca.pem", Buffer.from(PEM));
  for (const [given, address] of [
    ["https://127.0.0.1:9503", { host: "127.0.0.1", port: 9503 }],
    ["unix:///grpc.sock", { path: "/grpc.sock" }],
  ] as const) {
    const flags = [`-grpc-addr=${given}`, "-grpc-ca-file=/grpc-ca.pem", "-token=secret"];
    const { stdout } = await run("-sidecar-for=web", "-bootstrap", ...flags);
    expect(stdout).toBe(`${bootstrap({ ...OPTIONS, grpc: { address, authorities: PEM } })}\n`);
  }
  const { stdout } = await run("-sidecar-for=web", "-bootstrap", "-omit-deprecated-tags");
  expect([printed.stdout, stdout].map((json) => json.includes('"consul.service"'))).toEqual([
    true,
    false,
  ]);
  const errors: readonly (readonly [flag: string, error: string])[] = [
    [
      "-bootstrap",
      "No proxy ID specified. One of -proxy-id, -sidecar-for, or -gateway is required",
    ],
    ["-sidecar-for=nope", "No sidecar proxy registered for nope"],
    ["-proxy-id=web", "service is not a Connect proxy or gateway"],
    ["-gateway=x", "Gateway must be one of: api, terminating, mesh, or ingress"],
    ["-gateway=mesh", "No mesh-gateway services registered with this agent"],
    [
      "-proxy-id=nope",
      "failed fetch proxy config from local agent: Unexpected response code: 404 (unknown service ID: nope)",
    ],
  ];
  for (const [flag, error] of errors) {
    expect(await run(flag)).toMatchObject({ code: 1, stderr: `${error}\n` });
  }
});

interface Bootstrap {
  readonly static_resources: Readonly<Record<"clusters" | "listeners", readonly object[]>>;
}

test("applies a single tag for metrics, which servers store without its list", () => {
  const withTags = (envoy_stats_tags: unknown) =>
    bootstrap({ ...OPTIONS, config: { envoy_stats_tags } });
  expect(withTags("a=b")).toBe(withTags(["a=b"]));
});

test("the clusters and listeners for metrics are valid", () => {
  const config = {
    envoy_prometheus_bind_addr: "0.0.0.0:9102",
    envoy_stats_bind_addr: "[::1]:9103",
    envoy_dogstatsd_url: "udp://127.0.0.1:8125",
    envoy_statsd_url: "$STATSD",
    envoy_stats_tags: ["a=b"],
  };
  const grpc = { address: { path: "/run/grpc.sock" }, authorities: PEM };
  const env = (name: string) => (name === "STATSD" ? "unix:///run/s.sock" : undefined);
  const ready = { host: "127.0.0.1", port: 8888 };
  const json = JSON.parse(bootstrap({ ...OPTIONS, config, grpc, env, ready })) as Bootstrap;
  const { clusters, listeners } = json.static_resources;
  expect([clusters.length, listeners.length]).toEqual([2, 3]);
  for (const cluster of clusters) encodeMessage("envoy.config.cluster.v3.Cluster", { ...cluster });
  for (const listener of listeners) {
    const type = "envoy.config.listener.v3.Listener";
    parseTyped(type, JSON.stringify(typed(type, { ...listener })));
  }
  expect(json).toMatchObject({
    stats_sinks: [
      { typed_config: { address: { pipe: { path: "/run/s.sock" } } } },
      { typed_config: { address: { socket_address: { port_value: 8125 } } } },
    ],
  });
});

test("a template replaces everything", () => {
  const withTemplate = (envoy_bootstrap_json_tpl: string): string =>
    bootstrap({ ...OPTIONS, config: { envoy_bootstrap_json_tpl } });
  expect(withTemplate('{"id":"{{ .ProxyID }}","port":{{.AgentPort}}}')).toBe(
    '{"id":"web-sidecar-proxy","port":8502}',
  );
  const config = { envoy_bootstrap_json_tpl: '{"id":"{{ .ProxyID }}"}' };
  const proxyId = 'a","admin":"b';
  expect(JSON.parse(bootstrap({ ...OPTIONS, proxyId, config }))).toEqual({ id: proxyId });
  expect(() => withTemplate("{{ if .Token }}")).toThrow("invalid envoy_bootstrap_json_tpl: ");
  expect(() => withTemplate("{{ .Nope }}")).toThrow('unknown field "Nope"');
});

test("a template can have conditions, and insert what the other keys produce", () => {
  const envoy_bootstrap_json_tpl = `{
    "tls": {{ if .AgentTLS }}1{{ else }}0{{ end }},
    {{- if .TracingConfigJSON }} "tracing": {{ .TracingConfigJSON }}, {{ end }}
    "clusters": [{{ .StaticClustersJSON }}], "listeners": [{{ .StaticListenersJSON }}],
    "sinks": [{{ .StatsSinksJSON }}], "stats": {{ .StatsConfigJSON }}
  }`;
  const config = {
    envoy_bootstrap_json_tpl,
    envoy_stats_bind_addr: "0.0.0.0:9000",
    envoy_statsd_url: "udp://127.0.0.1:8125",
  };
  expect(JSON.parse(bootstrap({ ...OPTIONS, config }))).toMatchObject({
    tls: 0,
    clusters: [{ name: "self_admin" }],
    listeners: [{ address: { socket_address: { port_value: 9000 } } }],
    sinks: [{}],
    stats: { use_all_default_tags: true },
  });
});

const WEB = `service { name = "web", port = 8080, token = "root", connect { sidecar_service {} } }`;

/**
 * Runs the command for the sidecar of `web`, and returns the address from which Envoy gets its
 * configuration.
 */
async function findGrpcAddress({ platform }: SimAgent, ...flags: readonly string[]) {
  const { host, output } = createTestHost(platform);
  const args = ["connect", "envoy", "-sidecar-for=web", "-bootstrap", ...flags];
  const code = await platform.clock.until(runCli(args, host));
  const [, ip, port] = /"local_agent".*?"address": "(.*?)".*?(\d+)/s.exec(output.stdout) ?? [];
  return { code, ...output, address: `${ip}:${port}` };
}

test("needs only the service identity of the proxy", async () => {
  await using agent = await startTestAgent(`${WEB}
    acl { enabled = true, default_policy = "deny", tokens { initial_management = "root" } }`);
  const SecretID = "11111111-2222-3333-4444-555555555555";
  const token = { SecretID, ServiceIdentities: [{ ServiceName: "web" }] };
  await agent.platform.clock.until(agent.put("/v1/acl/token?token=root", token));
  expect(await findGrpcAddress(agent, `-token=${SecretID}`, "-grpc-addr=10.0.0.1:1")).toMatchObject(
    {
      code: 0,
      address: "10.0.0.1:1",
      stdout: expect.stringContaining('"dc1"'),
      stderr: "",
    },
  );
  expect(await findGrpcAddress(agent, `-token=${SecretID}`)).toMatchObject({
    code: 0,
    address: "127.0.0.1:8502",
    stderr: expect.stringMatching(/agent:read.*8502.*-grpc-addr/),
  });
});

test("follows the gRPC settings of the agent", async () => {
  {
    await using agent = await startTestAgent(`${WEB} ports { grpc = -1, grpc_tls = -1 }`);
    expect(await findGrpcAddress(agent)).toMatchObject({
      code: 1,
      stdout: "",
      stderr: expect.stringContaining("ports.grpc"),
    });
  }
  await using agent = await startTestAgent(
    `${WEB} ports { grpc = 9502 } addresses { grpc = "127.0.0.2" }`,
  );
  expect(await findGrpcAddress(agent)).toMatchObject({ code: 0, address: "127.0.0.2:9502" });
});

test("gives Envoy the client certificate, also if the HTTP API has no TLS", async () => {
  await using agent = await startTestAgent(WEB);
  const { platform } = agent;
  const { clock, disk } = platform;
  await disk.makeDirectory("/tmp");
  const flags = ["-sidecar-for=web", "-grpc-addr=https://127.0.0.1:8503"];
  for (const flag of ["ca-file", "client-cert", "client-key"]) {
    await disk.replace(`/${flag}`, Buffer.from(`-----BEGIN A----- ${flag}`));
    flags.push(`-${flag}=/${flag}`);
  }
  let json = "";
  const { host } = createTestHost(platform, {
    startChild: async ({ argv }) => {
      json = Buffer.from((await disk.read(argv[2] ?? "")) ?? "").toString();
      throw new Error("no Envoy");
    },
  });
  await clock.until(runCli(["connect", "envoy", ...flags], host));
  expect(json).toMatch(/"certificate_chain".*client-cert.*"private_key".*client-key/s);
});

test("expands templates in the addresses of a gateway", async () => {
  const { requests, stderr } = await runScripted({
    args: [
      ..."connect envoy -gateway=mesh -register -bootstrap".split(" "),
      '-address={{ GetInterfaceIP "eth0" }}:443',
      "-wan-address={{ GetPublicIP }}",
      "-bind-address=lan={{ GetPrivateIP }}",
    ],
  });
  const registration = requests.find(({ request }) => request.includes("/service/register"));
  const { TaggedAddresses, Proxy } = JSON.parse(registration?.body ?? "{}") as Record<
    string,
    unknown
  >;
  expect(TaggedAddresses).toEqual({ lan: { Address: "10.0.0.5", Port: 443 } });
  expect(Proxy).toMatchObject({
    Config: { envoy_gateway_bind_addresses: { lan: { Address: "10.0.0.5", Port: 8443 } } },
  });
  expect(stderr).toContain("Warning: {{ GetPublicIP }} found no address");
});
