import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { loadConfig } from "../../config/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { effectiveConfig } from "./debug-config.ts";

async function debugConfigFor(...argv: string[]): Promise<Record<string, unknown>> {
  const platform = simPlatform({ seed: 1 });
  const loaded = await loadConfig({ platform, argv: ["-dev", "-node=n1", ...argv] });
  return effectiveConfig({ ...loaded, nodeId: "id" });
}

/** Returns the values of an object at all depths, by their paths. */
function flatten(value: unknown, path = ""): readonly (readonly [string, unknown])[] {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return [[path, value]];
  return Object.entries(value).flatMap(([name, field]) => flatten(field, `${path}.${name}`));
}

/** Settings of Consul's internals, and of features that agents refuse. */
const OMITTED_1_16 =
  /^\.(AutoConfig\.Authorizer\.(?!Enabled)|AutoReloadConfigCoalesce|Cache\.Logger|Cloud|ConnectTest|ConsulCoordinateUpdatePeriod|ConsulRaft|ConsulServer|Experiments|GRPCKeepalive|LocalProxy|PeeringTest|RaftLogStore|Reporting|Telemetry\.(EnableHost|Retry|PrometheusOpts\.(\w+Definitions|Registerer))|UIConfig\.(HCP|MetricsProvider(Files|Options)))/;

test("has the names and values of Consul 1.16.4 for the same file", async () => {
  const file = new URL("../testdata/debug-config-1.16.json", import.meta.url);
  const { hcl, DebugConfig } = JSON.parse(readFileSync(file, "utf8")) as {
    hcl: string;
    DebugConfig: { NodeID: string };
  };
  const loaded = await loadConfig({ platform: simPlatform({ seed: 1 }), argv: [`-hcl=${hcl}`] });
  const own = effectiveConfig({ ...loaded, nodeId: DebugConfig.NodeID });
  const consul = flatten(DebugConfig).filter(([path]) => !OMITTED_1_16.test(path));
  expect(Object.fromEntries(flatten(own))).toEqual({
    ...Object.fromEntries(consul),
    // Consul adds the prefix of a metric that Rollcall does not have.
    ".Telemetry.BlockedPrefixes": [],
    // Rollcall hides all texts whose names contain "Token".
    ".ACLResolverSettings.ACLTokenTTL": "hidden",
    ".AutoConfig.IntroTokenFile": "hidden",
    // No outgoing connection uses it.
    ".TLS.HTTPS.VerifyOutgoing": false,
  });
});

test("returns configured values, also of settings without an effect", async () => {
  const own = await debugConfigFor(
    "-client=127.0.0.2",
    "-recursor=127.0.0.9",
    '-hcl=autopilot { max_trailing_logs = 7 } telemetry { prefix_filter = ["-a", "+a.b"] }',
    '-hcl=dns_config { service_ttl = { "*" = "90s" } node_ttl = "1h" } check_update_interval = "0.5s"',
  );
  expect(own).toMatchObject({
    AutopilotMaxTrailingLogs: 7,
    CheckUpdateInterval: "500ms",
    DNSAddrs: ["tcp://127.0.0.2:8600", "udp://127.0.0.2:8600"],
    DNSNodeTTL: "1h0m0s",
    DNSRecursors: ["127.0.0.9"],
    DNSServiceTTL: { "*": "1m30s" },
    HTTPAddrs: ["tcp://127.0.0.2:8500"],
    HTTPSAddrs: [],
    NodeID: "id",
    NodeName: "n1",
    Telemetry: { AllowedPrefixes: ["a.b"], BlockedPrefixes: ["a"], MetricsPrefix: "consul" },
  });
});

test("hides secrets at any depth", async () => {
  const own = await debugConfigFor(
    '-hcl=acl { tokens { default = "s3cret-1" master = "s3cret-2" } } encrypt = "pUqJrVyVRj5jsiYEkM/tFQ=="',
    '-hcl=acl { tokens { replication = "s3cret-3" } } service { name = "web" token = "s3cret-4" }',
    '-hcl=check { name = "c" http = "http://h/" interval = "1s" header { Authorization = ["Bearer s3cret-6"] } }',
    `-hcl=watches = [{ type = "checks" handler_type = "http" http_handler_config {
      path = "http://user:s3cret-7@h/?token=s3cret-8" header { Authorization = ["Bearer s3cret-9"] } } }]`,
    `-hcl=check { name = "d" http = "http://h/" interval = "1s" body = "{\\"password\\":\\"s3cret-12\\"}" }`,
    `-hcl=watches = [{ type = "checks" args = ["/bin/x", "--password", "s3cret-13", "{\\"token\\": \\"s3cret-14\\"}"] }]`,
    `-hcl=watches = [{ type = "checks" args = ["/bin/sh", "-c", "x -v --db-password 's3cret 15' --user u"] }]`,
    '-hcl=check { name = "e" http = "http://h/?code=s3cret-16" interval = "1s" }',
    '-hcl=enable_local_script_checks = true check { name = "f" args = ["mysqladmin", "-ps3cret-17"] interval = "1s" }',
    `-retry-join=provider=os user_name=u password = "a \\" s3cret-10" "token"=s3cret-11`,
  );
  expect(JSON.stringify(own)).not.toMatch(/s3cret|pUqJrVy/);
  expect(own).toMatchObject({
    ACLTokens: { ACLDefaultToken: "hidden" },
    EncryptKey: "hidden",
    RetryJoinLAN: ['provider=os user_name=u password=hidden "token"=hidden'],
    Services: [{ Name: "web", Token: "hidden" }],
    Telemetry: { CirconusAPIToken: "hidden" },
  });
});
