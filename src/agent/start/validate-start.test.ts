/**
 * Invalid configurations: the agent does not start, and `rollcall validate` reports the same error.
 */
import { expect, test } from "vitest";
import { runCli } from "../../cli/run-cli.ts";
import { createTestHost } from "../../cli/testkit.ts";
import type { KeyType } from "../../config/keys/key-row.ts";
import { KEYS } from "../../config/keys/table.ts";
import { RollcallError } from "../../errors/index.ts";
import { simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import { loadServer } from "../role/role.ts";
import { startTestAgent, writeFile } from "../testkit.ts";

const CONFIG = "/etc/a.hcl";
const DEFAULTS = 'data_dir = "/data"\nbind_addr = "127.0.0.1"\n';

async function machineWith(
  hcl: string,
  files: Readonly<Record<string, string>>,
): Promise<SimPlatform> {
  const platform = simPlatform({ seed: "validate", hostname: "n1" });
  await writeFile(platform, CONFIG, DEFAULTS + hcl);
  for (const [path, text] of Object.entries(files)) await writeFile(platform, path, text);
  return platform;
}

/** Returns the error text of `rollcall validate`, or "valid". */
async function validate(platform: SimPlatform, file = CONFIG): Promise<string> {
  const { host, output } = createTestHost(platform);
  const code = await runCli(["validate", file], host);
  if (code === 0) return "valid";
  return output.stderr.trim().replace(/^Config validation failed: /, "");
}

/** Returns the error text of the start, or "valid". */
async function start(platform: SimPlatform, file = CONFIG): Promise<string> {
  try {
    await using _agent = await startTestAgent("", { platform, argv: [`-config-file=${file}`] });
    return "valid";
  } catch (error) {
    return (error as Error).message.trim();
  }
}

const NO_TYPE = "Invalid check: TTL must be > 0 for TTL checks";
const NO_SCRIPTS =
  "Scripts are disabled on this agent; to enable, configure 'enable_script_checks' or 'enable_local_script_checks' to true";

test.each<[hcl: string, error: string, files?: Readonly<Record<string, string>>]>([
  ['log_level = "loud"', "Invalid log level: loud."],
  ['node_id = "x"', "failed to setup node ID: specified NodeID is invalid"],
  ['enable_syslog = true, syslog_facility = "LOCAL9"', "invalid syslog facility: LOCAL9"],
  ['encrypt = "YWJj"', "Failed to configure keyring: Invalid key"],
  [`datacenter = "${"a".repeat(600)}"`, "Encoded length of tags exceeds limit of 512 bytes"],
  [`domain = "${"a".repeat(64)}"`, "is not a valid DNS name"],
  ['recursors = ["10.0.0.2:dns"]', "Invalid recursor address"],
  ["ports { serf_lan = -1 }", "ports.serf_lan cannot be disabled"],
  [
    'config_entries { bootstrap = [{ kind = "mesh" }, { kind = "api-gateway" }] }',
    "config_entries.bootstrap[1]: Name is required",
  ],
  [
    'config_entries { bootstrap { kind = "service-splitter" name = "web" } }',
    "config_entries.bootstrap[0]: no splits configured",
  ],
  [
    'server = true connect { ca_provider = "vault" }',
    "connect.ca_config: error configuring provider: must provide a Vault token",
  ],
  [
    'server = true connect { ca_config { leaf_cert_ttl = "1m" } }',
    "connect.ca_config: error configuring provider: leaf cert TTL must be greater",
  ],
  // Services and checks.
  ["service { port = 80 }", 'Failed to register service "": Missing service name'],
  ['service { name = "web" address = "0.0.0.0" }', "Invalid service address"],
  ['service { name = "web" check { http = "http://h/" } }', "Interval must be > 0"],
  ['service { name = "web" check { ttl = "9s" status = "fine" } }', "Status for checks must"],
  [
    'service { name = "web" tagged_addresses { lan_ipv4 { address = "::1" } } }',
    "must be a valid ipv4 address",
  ],
  ['service { name = "web" check { args = ["true"] interval = "9s" } }', NO_SCRIPTS],
  ['check { ttl = "9s" }', "Failed to register check '': Missing check name"],
  ['check { name = "c" }', `Failed to register check 'c': ${NO_TYPE}`],
  ['check { name = "c" args = ["true"] interval = "9s" }', NO_SCRIPTS],
  ['check { name = "c" ttl = "9s" service_id = "db" }', 'ServiceID "db" does not exist'],
  // Watches.
  ['watches = [{ type = "key" }]', "Must define a watch handler"],
  ['watches = [{ type = "zz" args = ["true"] }]', "Unsupported watch type: zz"],
  // Files in the data directory.
  ["", "failed to setup node ID: NodeID in /data/node-id is invalid", { "/data/node-id": "x" }],
  ["", "error unmarshalling keyring file", { "/data/serf/local.keyring": "x" }],
  ["server = true", "no keys in keyring file", { "/data/serf/remote.keyring": "[]" }],
  // TLS files.
  ["verify_outgoing = true", "VerifyOutgoing set, and no CA certificate provided!"],
  ['ca_file = "/ca.pem"', "Error loading from /ca.pem: open /ca.pem: no such file or directory"],
  // Unsupported settings.
  ["tls { grpc { verify_outgoing = true } }", "tls.grpc.verify_outgoing is not supported"],
])("%s: %s", async (hcl, error, files = {}) => {
  const refusal = await validate(await machineWith(hcl, files));
  expect(refusal).toContain(error);
  expect(await start(await machineWith(hcl, files))).toBe(refusal);
});

test.each([
  [
    'retry_join = ["provider=gce project_id=s3cret tag_value=g"]',
    "retry_join: ignoring unknown argument project_id for provider gce",
  ],
  [
    'retry_join = ["provider=vsphere password=s3cret", "10.0.0.2"]',
    "retry_join: an entry cannot find any agent: provider vsphere is not supported",
  ],
  ['start_join = ["provider=zz password=s3cret"]', "Cannot discover address"],
  ['primary_datacenter = "b" primary_gateways = ["a"]', "primary_gateways has no effect"],
  ['retry_join_wan = ["provider=zz"]', "retry_join_wan: an entry cannot find any agent: unknown"],
  ['auto_config { server_addresses = ["provider=aws tag_key=a"] }', "aws requires tag_value"],
  ['telemetry { statsd_address = "zz" }', "no metrics are sent to zz: it is not an address"],
  [
    'telemetry { dogstatsd_addr = "unix:///var/run/datadog/dsd.socket" }',
    "socketTransportType=UDP",
  ],
])("starts with %s, and warns", async (hcl, warning) => {
  await using agent = await startTestAgent(hcl);
  await agent.platform.clock.run(1000);
  const log = agent.lines.join("\n");
  expect(log).toContain(warning);
  expect(log).not.toContain("s3cret");
});

const ODD_VALUES: Partial<Record<KeyType, readonly unknown[]>> = {
  text: ["zz", "a b", "x".repeat(700)],
  int: [-1, 2 ** 53],
  uint: [0, 2 ** 53],
  uint32: [0, 2 ** 32],
  uint64: [0, 2 ** 53],
  port: [-1, 65_535],
  duration: ["-1s", "99999h"],
  texts: [[""], ["a b"]],
  map: [{ a: "" }, { "a b": "c\n" }],
};

test("an odd value of any key is valid for both, or for none", { tags: "extended" }, async () => {
  await loadServer();
  const differences: string[] = [];
  let validCount = 0;
  let refusedCount = 0;
  for (const { key, type, effect } of KEYS) {
    if (effect.kind !== "copied" && effect.kind !== "derived") continue;
    for (const value of ODD_VALUES[type] ?? []) {
      const document = key
        .split(".")
        .reduceRight<unknown>((inner, name) => ({ [name]: inner }), value) as object;
      const platform = await machineWith("", {});
      const settings = { data_dir: "/data", bind_addr: "127.0.0.1", ...document };
      const file = "/etc/a.json";
      await writeFile(platform, file, JSON.stringify(settings));
      const refusal = await validate(platform, file);
      const started = await platform.clock.until(start(platform, file));
      validCount += refusal === "valid" ? 1 : 0;
      refusedCount += refusal === "valid" ? 0 : 1;
      if (started !== refusal) differences.push(`${key} = ${String(value)}: ${started}`);
    }
  }
  expect(differences).toEqual([]);
  expect(validCount).toBeGreaterThan(100);
  expect(refusedCount).toBeGreaterThan(50);
});

test("accepts a check of a service that was registered over HTTP", async () => {
  const platform = await machineWith("", {});
  const check = 'check { name = "c" ttl = "9s" service_id = "web" }';
  {
    const argv = [`-config-file=${CONFIG}`];
    await using running = await startTestAgent("", { platform, argv });
    await platform.clock.until(running.put("/v1/agent/service/register", { Name: "web" }));
  }
  await writeFile(platform, CONFIG, DEFAULTS + check);
  expect(await validate(platform)).toBe("valid");
  expect(await start(platform)).toBe("valid");
});

test("a server refuses to start without the settings that Consul has stored from HCP", async () => {
  const file = "/data/hcp-config/server-config.json";
  const platform = await machineWith("server = true", { [file]: '{"acl":{"enabled":true}}' });
  expect(await validate(platform)).toContain(`${file} has settings`);
  expect(await start(platform)).toBe(await validate(platform));
  // A cluster that was linked later has an empty file.
  await writeFile(platform, file, "");
  expect(await validate(platform)).toBe("valid");
});

test("validate changes no files, and accepts a data directory whose files it cannot read", async () => {
  const platform = await machineWith('encrypt = "pUqJrVyVRj5jsiYEkM/tFQ=="', {});
  expect(await validate(platform)).toBe("valid");
  expect(await platform.disk.list("/data")).toBeUndefined();
  await writeFile(platform, "/data/node-id", "x");
  const read = platform.disk.read.bind(platform.disk);
  platform.disk.read = (path) =>
    path.startsWith("/data/")
      ? Promise.reject(new RollcallError("disk/failed", "permission denied"))
      : read(path);
  expect(await validate(platform)).toBe("valid");
});

test("a reload of an invalid configuration changes nothing", async () => {
  const platform = await machineWith('service { name = "web" }', {});
  const argv = [`-config-file=${CONFIG}`];
  await using running = await startTestAgent("", { platform, argv });
  await writeFile(platform, CONFIG, `${DEFAULTS}service { name = "db" } check { name = "c" }`);
  await expect(running.agent.reload()).rejects.toThrow(NO_TYPE);
  expect(Object.keys((await running.get("/v1/agent/services")) as object)).toEqual(["web"]);
  await writeFile(platform, CONFIG, `${DEFAULTS}verify_incoming = true`);
  await expect(running.agent.reload()).rejects.toThrow(
    "Failed reloading tls configuration: VerifyIncoming set but no CA certificates were provided",
  );
});
