import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { nodePlatform } from "../platform/node/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { agentFlags } from "./agent-flags.ts";
import { parseFlags } from "./flags.ts";
import { KEYS } from "./keys/table.ts";
import { loadConfig, loadConfigFiles, loadDefinitions } from "./load-config.ts";
import { platformWithFiles, PRIVATE_ADDRESS, testConfig } from "./testkit.ts";

async function load(argv: readonly string[], files: Readonly<Record<string, string>> = {}) {
  return loadConfig({ argv, platform: await platformWithFiles(files) });
}
const outcomeOf = (argv: readonly string[], files: Readonly<Record<string, string>> = {}) =>
  load(argv, files).then(
    () => "accepted",
    (error: Error) => error.message,
  );

test("loads defaults for a server with a data directory", async () => {
  const { config, warnings } = await load(["-server", "-data-dir=/data"]);
  expect(config).toMatchObject({
    devMode: false,
    server: true,
    bootstrap: false,
    bootstrapExpect: 0,
    datacenter: "dc1",
    primaryDatacenter: "dc1",
    nodeName: "host-1",
    nodeId: "",
    dataDir: "/data",
    bindAddr: "0.0.0.0",
    advertiseAddr: PRIVATE_ADDRESS,
    advertiseAddrWan: PRIVATE_ADDRESS,
    taggedAddresses: {
      lan: PRIVATE_ADDRESS,
      lan_ipv4: PRIVATE_ADDRESS,
      wan: PRIVATE_ADDRESS,
      wan_ipv4: PRIVATE_ADDRESS,
    },
    clientAddrs: ["127.0.0.1"],
    httpAddrs: ["127.0.0.1"],
    dnsAddrs: ["127.0.0.1"],
    ports: {
      dns: 8600,
      http: 8500,
      https: -1,
      grpc: -1,
      grpcTls: 8503,
      serfLan: 8301,
      serfWan: 8302,
      server: 8300,
    },
    dnsDomain: "consul.",
    dns: {
      maxStaleMs: 87600 * 3600 * 1000,
      nodeTtlS: 0,
      serviceTtlS: {},
      udpAnswerLimit: 3,
      useCache: false,
      cacheMaxAgeMs: 0,
      soa: { refreshS: 3600, retryS: 600, expireS: 86400, minTtlS: 0 },
    },
    limits: { httpMaxConnsPerClient: 200, kvMaxValueSizeBytes: 524288, txnMaxReqLenBytes: 524288 },
    defaultQueryTimeMs: 300_000,
    maxQueryTimeMs: 600_000,
    sessionTtlMinMs: 10_000,
    checkUpdateIntervalMs: 300_000,
    rpcHoldTimeoutMs: 7000,
    leaveOnTerminate: false,
    skipLeaveOnInterrupt: true,
    logLevel: "INFO",
    services: [],
    checks: [],
  });
  expect(warnings).toEqual([]);
});

test("-dev needs no other settings, and binds to loopback", async () => {
  const { config } = await load(["-dev"]);
  expect(config).toMatchObject({
    devMode: true,
    server: true,
    ui: { isEnabled: true, directory: "", contentPath: "/ui/" },
    enableDebug: true,
    logLevel: "DEBUG",
    bindAddr: "127.0.0.1",
    advertiseAddr: "127.0.0.1",
    dataDir: "",
  });
  expect((await load(["-dev", "-log-level=warn", "-bind=127.0.0.2"])).config).toMatchObject({
    logLevel: "WARN",
    bindAddr: "127.0.0.2",
  });
});

test("sets every field that a key is copied to", async () => {
  const { config } = await load(["-dev"]);
  const missing: string[] = [];
  const visit = (value: unknown, path: string): void => {
    if (value === undefined || (typeof value === "number" && Number.isNaN(value))) {
      missing.push(path);
    }
    if (typeof value !== "object" || value === null) return;
    for (const [key, item] of Object.entries(value)) visit(item, `${path}.${key}`);
  };
  visit(config, "config");
  expect(missing).toEqual([]);
  for (const { effect } of KEYS) {
    if ("into" in effect) expect(config).toHaveProperty(effect.into);
  }
});

test("expands recursors, removes duplicates, and rejects 0.0.0.0", async () => {
  const recursors = [
    "-recursor=10.0.0.2",
    "-recursor={{ GetPrivateIP }} 10.0.0.2",
    "-recursor=[::1]:54",
  ];
  const { config, warnings } = await load(["-dev", ...recursors]);
  expect(config.dns.recursion).toEqual({
    recursors: ["10.0.0.2", PRIVATE_ADDRESS, "[::1]:54"],
    timeoutMs: 2000,
    strategy: "sequential",
  });
  expect(warnings.filter((line) => line.includes("recursor"))).toEqual([]);
  await expect(load(["-dev", "-recursor=::"])).rejects.toThrow("DNS recursor address cannot be");
});

test("each key has one row", () => {
  const keys = KEYS.map(({ key }) => key);
  expect(keys.length - new Set(keys).size).toBe(0);
});

test("merges sources: list flags first, then files, other flags and -hcl", async () => {
  const { config } = await load(
    [
      "-config-file=/b.json",
      "-allow-write-http-from=10.1.0.0/16",
      "-config-dir=/dir",
      "-node=flag",
      "-node-meta=b:flag",
      "-data-dir=/data",
      "-hcl",
      'log_level = "warn"',
      "-log-level=err",
      '-hcl=http_config { allow_write_http_from = ["10.4.0.0/16"] }',
    ],
    {
      "/b.json":
        '{"node_name": "b", "datacenter": "one", "http_config": {"allow_write_http_from": ["10.2.0.0/16"]}, "ports": {"http": 1}}',
      "/dir/2.hcl":
        'datacenter = "THREE"\nports { dns = 3 }\nhttp_config { allow_write_http_from = ["10.3.0.0/16"] }',
      "/dir/1.json":
        '{"datacenter": "two", "node_meta": {"a": "1", "b": "1"}, "ports": {"dns": 2}}',
      "/dir/sub/9.json": '{"unread": true}',
    },
  );
  expect(config).toMatchObject({
    nodeName: "flag",
    datacenter: "three",
    nodeMeta: { a: "1", b: "flag" },
    logLevel: "WARN",
    ports: { http: 1, dns: 3 },
    http: { allowWriteHttpFrom: ["10.1.0.0/16", "10.2.0.0/16", "10.3.0.0/16", "10.4.0.0/16"] },
  });
});

test.each([
  ["a.json", '{"datacenter":"east"}'],
  ["a.hcl", 'datacenter = "east"'],
])("skips a byte order mark at the start of %s", async (name, text) => {
  const { config } = await load(["-dev", `-config-file=/etc/${name}`], {
    [`/etc/${name}`]: `\ufeff${text}`,
  });
  expect(config.datacenter).toBe("east");
});

test("skips files with other extensions with a warning, unless -config-format is set", async () => {
  const files = { "/dir/a.conf": 'data_dir = "/data"', "/dir/b.hcl": 'node_name = "b"' };
  const { warnings } = await load(["-config-dir=/dir", "-data-dir=/d"], files);
  expect(warnings).toEqual([
    "skipping file /dir/a.conf, extension must be .hcl or .json, or config format must be set",
  ]);
  const { config } = await load(["-config-dir=/dir", "-config-format=hcl"], files);
  expect(config.dataDir).toBe("/data");
});

// Error texts of `consul agent` 1.8.7, after `==> `.
test.each<[argv: string, message: string]>([
  ["", "data_dir cannot be empty"],
  ["foo -zz", "Unexpected extra arguments: [foo -zz]"],
  ["-- -foo", "Unexpected extra arguments: [-foo]"],
  ["-config-format=xx", "config: -config-format must be either 'hcl' or 'json'"],
  ["-config-file=/nope", "config: Open failed on /nope. open /nope: no such file or directory"],
  ["-config-dir=/nope", "config: Open failed on /nope. open /nope: no such file or directory"],
  ["-dev -bootstrap-expect=3", "'bootstrap_expect > 0' not allowed in dev mode"],
  [
    "-dev -log-level=zz",
    "Invalid log level: zz. Valid log levels are: [TRACE DEBUG INFO WARN ERR ERROR]",
  ],
  [
    "-dev -node-id=x",
    "failed to setup node ID: specified NodeID is invalid: uuid string is wrong length",
  ],
  [
    "-dev -hcl foo=1",
    "failed to parse flags-0.hcl: 1 error occurred:\n\t* invalid config key foo\n\n",
  ],
  [
    "-dev -hcl port{} -hcl x",
    "failed to parse flags-0.hcl: 1 error occurred:\n\t* invalid config key port (did you mean ports?)\n\n",
  ],
  [
    "-dev -hcl= -hcl x",
    "failed to parse flags-1.hcl: At 1:3: key 'x' expected start of object ('{') or assignment ('=')",
  ],
  ["-dev -bind=nope", "bind_addr cannot be empty: invalid ip address: nope"],
  [
    "-dev -bind={{GetPrivateIPx}}",
    'bind_addr cannot be empty: error parsing "{{GetPrivateIPx}}": unable to parse template "{{GetPrivateIPx}}": function "GetPrivateIPx" not defined',
  ],
  ["-data-dir=/file.hcl", 'data_dir "/file.hcl" is not a directory'],
])("rejects %s: %s", async (argv, message) => {
  const words = argv.split(" ").filter((word) => word !== "");
  expect(await outcomeOf(words, { "/file.hcl": "" })).toBe(message);
});

test.each([
  ['interval = "1h"', "backup: path or s3 must be set"],
  ['path = "/b" s3 = "s3://b"', "backup: path and s3 cannot both be set"],
  ['path = "/b" interval = "1s"', "backup.interval must be at least 1m"],
  ['path = "/b" retain = -1', "backup.retain cannot be -1"],
  ['s3 = "bucket"', 'backup.s3 must start with s3://, not "bucket"'],
  ['s3 = "s3://b?key=x"', 'backup.s3: invalid URL "s3://b?key=x": unknown parameter key'],
])("rejects backup { %s }", async (block, message) => {
  const argv = ["-server", "-data-dir=/data", `-hcl=backup { ${block} }`];
  expect(await outcomeOf(argv, {})).toBe(message);
});

test.each([
  ['prefix = "a/"', 'replicate "a/": from must be the name of a datacenter'],
  ['from = "dc2"', "replicate: prefix cannot be empty"],
  ['prefix = "a/" from = "dc1"', 'replicate "a/": from cannot be this datacenter'],
  [
    'prefix = "a/" from = "dc2" } replicate { prefix = "a/b" from = "dc3"',
    'replicate "a/b": "a/" is already replicated',
  ],
  ['prefix = "a/" fro = "dc2"', /invalid config key/],
])("rejects replicate { %s }", async (block, message) => {
  const argv = ["-server", "-data-dir=/data", `-hcl=replicate { ${block} }`];
  expect(await outcomeOf(argv, {})).toEqual(
    typeof message === "string" ? message : expect.stringMatching(message),
  );
});

test.each<[hcl: string, warnings: readonly string[]]>([
  ["peering { enabled = false }", []],
  ["ports { grpc = 8502, grpc_tls = 8503 }", []],
  ["disable_update_check = true", []],
  [
    'license_path = "/license"',
    ['"license_path" is a Consul Enterprise configuration and will have no effect'],
  ],
])("warns about %s", async (hcl, warnings) => {
  expect((await load(["-data-dir=/d", "-hcl", hcl])).warnings).toEqual(warnings);
});

const THROUGH_GATEWAYS = "connect { enable_mesh_gateway_wan_federation = true }";

test.each([
  [THROUGH_GATEWAYS, "requires 'server = true'"],
  [
    "server = true connect { enabled = false enable_mesh_gateway_wan_federation = true }",
    "requires 'connect.enabled = true'",
  ],
  [`server = true ${THROUGH_GATEWAYS} retry_join_wan = ["a"]`, "'retry_join_wan' is incompatible"],
  [`server = true ${THROUGH_GATEWAYS}`, "requires a certificate and its authority"],
  ['primary_gateways = ["a"]', "'primary_gateways' requires 'server = true'"],
  ['server = true primary_gateways = ["a"]', "only be configured in a secondary datacenter"],
])("refuses a federation through mesh gateways with %s", async (hcl, message) => {
  expect(await outcomeOf(["-data-dir=/d", "-hcl", hcl])).toContain(message);
});

// Each setting that enables a protection in Consul, with a value that enables it and one that does
// not.
test.each<[key: string, because: string, on: string, off: string]>([
  [
    "tls.grpc.verify_outgoing",
    "it is only valid in tls.internal_rpc",
    "tls { grpc { verify_outgoing = true } }",
    "tls { grpc { verify_outgoing = false } }",
  ],
])("refuses %s: %s", async (key, because, on, off) => {
  const expected = `1 error occurred:\n\t* ${key} is not supported: ${because}\n\n`;
  expect(await outcomeOf(["-data-dir=/d", "-hcl", on])).toBe(expected);
  expect(await outcomeOf(["-data-dir=/d", "-hcl", off])).toBe("accepted");
});

test.each([
  ["", "audit.enabled requires an audit.sink"],
  ['sink "a" {}', 'audit.sink "a": path cannot be empty'],
  ['sink "a" { path = "a" rotate_bytes = "1" }', 'audit.sink "a": rotate_bytes must be a number'],
  [
    'sink "a" { path = "a" rotate_duration = 1 }',
    'audit.sink "a": rotate_duration must be a duration, such as "24h"',
  ],
])("rejects audit { enabled = true %s }", async (sink, message) => {
  const hcl = `audit { enabled = true ${sink} }`;
  expect(await outcomeOf(["-data-dir=/d", "-hcl", hcl])).toContain(message);
});

test("refuses protections that one of several files enables", async () => {
  const files = {
    "/dir/a.json": '{"tls": {"grpc": {"verify_outgoing": true}}}',
    "/dir/b.json": '{"tls": {"defaults": {"ca_file": "/ca.pem"}}}',
  };
  expect(await outcomeOf(["-dev", "-config-dir=/dir"], files)).toBe(
    `1 error occurred:\n\t* tls.grpc.verify_outgoing is not supported: it is only valid in tls.internal_rpc\n\n`,
  );
});

test.each([
  ['performance { grpc_keepalive_interval = "10s" }', "grpc_keepalive_interval"],
  ['cloud { resource_id = "a" }', "HashiCorp Cloud Platform"],
  ['audit { enabled = true sink "a" { path = "a" type = "syslog" } }', 'type is always "file"'],
  ['audit { enabled = true sink "a" { path = "a" size = 1 } }', "size has no effect"],
  ["read_replica = true", "read_replica has no effect"],
  ["server = true bootstrap_expect = 1 read_replica = true", "read_replica has no effect"],
  ['server = true primary_datacenter = "b" primary_gateways = ["a"]', "primary_gateways has no"],
])("accepts %s with a warning", async (hcl, warning) => {
  const argv = ["-data-dir=/d", "-bind=127.0.0.1", "-hcl", hcl];
  const { config, warnings } = await loadConfig({ platform: await platformWithFiles({}), argv });
  expect(warnings.join()).toContain(warning);
  expect(config.isReadReplica).toBe(false);
});

test("reads odd values like Consul", async () => {
  const hcl = `recursors = [""] ae_interval = "x" cache { entry_fetch_rate = -1 } http_config { max_header_bytes = -1 }`;
  const argv = ["-dev", "-hcl", hcl];
  const { config } = await loadConfig({ platform: await platformWithFiles({}), argv });
  expect([config.dns.recursion.recursors, config.http.maxHeaderBytes]).toEqual([[], 1 << 20]);
});

test("refuses a server that would get its protection from HashiCorp Cloud Platform", async () => {
  expect(await outcomeOf(["-dev", '-hcl=cloud { resource_id = "a" }'])).toContain(
    "cloud.resource_id is not supported",
  );
});

test.each([
  ["-bind={{ GetPrivateIP }}", PRIVATE_ADDRESS, PRIVATE_ADDRESS],
  ['-bind={{ GetInterfaceIP "eth0" }}', PRIVATE_ADDRESS, PRIVATE_ADDRESS],
  ["-bind=127.0.0.1 -advertise=192.0.2.1", "127.0.0.1", "192.0.2.1"],
  ["-bind=::1", "::1", "::1"],
])("%s binds %s, advertises %s", async (argv, bindAddr, advertiseAddr) => {
  const [bind = "", ...more] = argv.split(/ (?=-)/);
  const { config } = await load(["-data-dir=/d", bind, ...more]);
  expect(config).toMatchObject({ bindAddr, advertiseAddr });
});

test("rejects two private addresses without an address to advertise", async () => {
  const platform = await platformWithFiles();
  platform.network.addInterface({ name: "eth1", address: "192.168.0.9", internal: false });
  await expect(loadConfig({ argv: ["-data-dir=/d"], platform })).rejects.toThrow(
    "Multiple private IPv4 addresses found. Please configure one with 'bind' and/or 'advertise'.",
  );
});

/** Loads a client on a machine whose second private address has the route to 192.168.0.0/16. */
async function loadWithTwoAddresses(...argv: readonly string[]) {
  const platform = await platformWithFiles();
  const { network } = platform;
  network.addInterface({ name: "eth1", address: "192.168.0.9", internal: false });
  network.addName("server-1", "192.168.5.1");
  const byDefault = network.sourceAddressFor.bind(network);
  network.sourceAddressFor = async (to) =>
    to.startsWith("192.168.") ? "192.168.0.9" : byDefault(to);
  return loadConfig({ argv: ["-data-dir=/d", ...argv], platform });
}

test.each([
  ["-retry-join=10.9.0.1 -retry-join=10.9.0.2:8301", PRIVATE_ADDRESS],
  ["-join=192.168.5.1", "192.168.0.9"],
  ["-retry-join=server-1:8301 -retry-join=unknown", "192.168.0.9"],
  // A server lists itself, and Debian resolves the machine's own name to 127.0.1.1.
  ["-retry-join=localhost -retry-join=server-1", "192.168.0.9"],
  ["-retry-join=server-1 -advertise=192.0.2.1", "192.0.2.1"],
])("with two private addresses, %s advertises %s", async (flags, advertised) => {
  const { config } = await loadWithTwoAddresses(...flags.split(" "));
  expect(config).toMatchObject({ bindAddr: "0.0.0.0", advertiseAddr: advertised });
});

test.each<[readonly string[], RegExp]>([
  [["10.9.0.1", "server-1"], /\nThe join address server-1 is reached from 192\.168\.0\.9\.$/],
  [["unknown"], /\nThe join address unknown is unknown: .*no such host$/],
  [["provider=aws secret_access_key=secret"], /^Multiple private .* 'advertise'\.$/],
])("rejects two private addresses if the routes to %j select none", async (addresses, error) => {
  const flags = addresses.map((address) => `-retry-join=${address}`);
  await expect(loadWithTwoAddresses(...flags)).rejects.toThrow(error);
});

test.each<[addresses: readonly string[], advertised: string]>([
  [["192.0.2.2"], "192.0.2.2"],
  [["8.8.8.8", "10.0.0.7"], "10.0.0.7"],
  // A loopback address is used only if there is no other.
  [[], "127.0.0.1"],
])("a machine with %j advertises %s", async (addresses, advertised) => {
  const platform = simPlatform({ seed: "config", hostname: "host-1" });
  for (const address of addresses) {
    platform.network.addInterface({ name: "eth0", address, internal: false });
  }
  const { config } = await loadConfig({ argv: ["-data-dir=/d"], platform });
  expect(config.advertiseAddr).toBe(advertised);
});

test.each(["203.0.113.5", "fd00::1"])(
  "a machine with only %s has no private address",
  async (address) => {
    const platform = simPlatform({ seed: "config", hostname: "host-1" });
    platform.network.addInterface({ name: "eth0", address, internal: false });
    await expect(loadConfig({ argv: ["-data-dir=/d"], platform })).rejects.toThrow(
      "No private IPv4 address found",
    );
  },
);

test("accepts parsed flags", async () => {
  const flags = parseFlags(agentFlags, ["-dev", "-node", "n"]);
  const { config } = await loadConfig({ flags, platform: await platformWithFiles() });
  expect(config.nodeName).toBe("n");
});

const WEB_SERVER = fileURLToPath(new URL("testdata/web-server", import.meta.url));

test("loads the example directory from a real disk", async () => {
  const { network, host } = await platformWithFiles();
  const platform = { disk: nodePlatform().disk, network, host };
  const { config, warnings } = await loadConfig({ argv: ["-config-dir", WEB_SERVER], platform });
  expect(warnings).toEqual([
    `skipping file ${WEB_SERVER}/notes.txt, extension must be .hcl or .json, or config format must be set`,
  ]);
  expect(config).toMatchObject({
    datacenter: "berlin",
    nodeName: "web-1",
    nodeMeta: { rack: "r7" },
    advertiseAddr: PRIVATE_ADDRESS,
    dns: { nodeTtlS: 30, serviceTtlS: { web: 5, "db*": 90 } },
    enableLocalScriptChecks: true,
    enableRemoteScriptChecks: false,
  });
  expect(config.services.map(({ Name, ID, Port, Weights }) => [Name, ID, Port, Weights])).toEqual([
    ["web", "", 80, { Passing: 10, Warning: 1 }],
    ["db", "db-1", 5432, { Passing: 1, Warning: 1 }],
    ["cache", "", 0, { Passing: 1, Warning: 1 }],
  ]);
  expect(config.services[0]?.Check).toMatchObject({
    HTTP: "http://localhost/healthy",
    Method: "HEAD",
    Header: { "X-Probe": ["rollcall"] },
    Interval: 10e9,
    Timeout: 2e9,
  });
  expect(config.services[1]?.Checks).toMatchObject([
    { Name: "port", TCP: "localhost:5432", Interval: 5e9 },
    { CheckID: "lag", Interval: 60e9, Notes: "Standbys only:\n  a primary has no lag.\n" },
  ]);
  expect(config.checks).toMatchObject([
    {
      CheckID: "disk",
      Name: "Disk space",
      ScriptArgs: ["/usr/local/bin/disk-space", "90"],
      Interval: 30e9,
      OutputMaxSize: 512,
    },
  ]);
  expect((await loadConfigFiles([WEB_SERVER], { platform })).warnings).toEqual(warnings);
});

test("loadDefinitions ignores other keys", async () => {
  const { disk } = nodePlatform();
  const { services, checks } = await loadDefinitions([WEB_SERVER], disk);
  expect(services.map(({ Name }) => Name)).toEqual(["web", "db", "cache"]);
  expect(checks.map(({ CheckID }) => CheckID)).toEqual(["disk"]);
});

test.each([
  'acl { default_policy = "deny" down_policy = "async-cache" token_ttl = "5s" enable_key_list_policy = true tokens { master = "s" } }',
  'acl_default_policy = "deny" acl_down_policy = "async-cache" acl_ttl = "5s" acl_enable_key_list_policy = true acl_master_token = "s"',
  'acl { default_policy = "deny" down_policy = "async-cache" token_ttl = "5s" enable_key_list_policy = true tokens { initial_management = "s" } } acl_ttl = "9s"',
])("reads the settings of access control from %s", async (hcl) => {
  const { acl } = (await load(["-data-dir=/d", "-hcl", hcl])).config;
  expect(acl).toEqual({
    enabled: false,
    defaultPolicy: "deny",
    downPolicy: "async-cache",
    tokenTtlMs: 5000,
    policyTtlMs: 30_000,
    roleTtlMs: 30_000,
    enableKeyListPolicy: true,
    enableTokenReplication: false,
    enableTokenPersistence: false,
    tokens: { ...testConfig.tokens, initialManagement: "s" },
  });
});
