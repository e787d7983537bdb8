/** A datacenter with ACLs, the mesh and records of many kinds, for `migrate compare`. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  eventually,
  ROLLCALL,
  run,
  startCluster,
  type ClusterOptions,
  type CommandResult,
} from "../../harness/index.ts";

export const ROOT = "5f2c6f1e-8a63-4b0e-9d57-0c1a2b3c4d5e";
export const APP = "6f2c6f1e-8a63-4b0e-9d57-0c1a2b3c4d5f";
export const DNS = "7f2c6f1e-8a63-4b0e-9d57-0c1a2b3c4d60";
export const PASSWORD = "correct-horse-battery";

const CONFIG = `
  acl {
    enabled = true
    default_policy = "deny"
    tokens { initial_management = "${ROOT}" agent = "${ROOT}" default = "${DNS}" }
  }
  connect { enabled = true }
  dns_config { service_ttl { "*" = "5s" } }
  disable_coordinates = true`;

const ENTRIES = [
  { Kind: "proxy-defaults", Name: "global", Config: { protocol: "http", password: PASSWORD } },
  { Kind: "mesh", TransparentProxy: { MeshDestinationsOnly: true } },
  { Kind: "service-defaults", Name: "down", Meta: { "fail-open": "true" } },
  { Kind: "service-resolver", Name: "web", Subsets: { v1: { Filter: "v1 in Service.Tags" } } },
  {
    Kind: "service-splitter",
    Name: "web",
    Splits: [{ Weight: 33.3, ServiceSubset: "v1" }, { Weight: 66.7 }],
  },
  {
    Kind: "service-router",
    Name: "web",
    Routes: [{ Match: { HTTP: { PathPrefix: "/api" } }, Destination: { Service: "api" } }],
  },
  { Kind: "service-intentions", Name: "api", Sources: [{ Name: "web", Action: "allow" }] },
  {
    Kind: "ingress-gateway",
    Name: "ingress",
    Listeners: [{ Port: 80, Protocol: "http", Services: [{ Name: "*" }] }],
  },
  { Kind: "terminating-gateway", Name: "egress", Services: [{ Name: "db" }] },
];

export const readRules = (...resources: readonly string[]): string =>
  resources.map((resource) => `${resource}_prefix "" { policy = "read" }\n`).join("");

export type Datacenter = Awaited<ReturnType<typeof startDatacenter>>;

/** Starts a datacenter without data. Commands go to its last agent. */
export async function startDatacenter(options: ClusterOptions) {
  const flags = [`-hcl=${CONFIG}`, ...(options.flags ?? [])];
  const cluster = await startCluster({ ...options, flags, token: ROOT });
  const agent = cluster.agents.at(-1) ?? cluster.agent("s1");

  const saveFile = (name: string, text: string): string => {
    const path = join(agent.dataDirectory, name);
    writeFileSync(path, text);
    return path;
  };
  const write = async (path: string, value: unknown, method = "PUT"): Promise<void> => {
    const body = typeof value === "string" ? value : JSON.stringify(value);
    const response = await agent.request(`/v1/${path}`, { method, body });
    if (response.status !== 200) throw new Error(`${path}: ${response.body}`);
  };
  const addToken = async (SecretID: string, Name: string, Rules: string): Promise<void> => {
    await write("acl/policy", { Name, Rules });
    await write("acl/token", { SecretID, Policies: [{ Name }] });
  };

  await eventually(
    "the CA",
    () => agent.request("/v1/connect/ca/roots"),
    ({ body }) => body.includes("BEGIN"),
  );
  await addToken(DNS, "dns", readRules("node", "service", "query"));
  const configFile = saveFile("consul.hcl", CONFIG);
  const argv = (...more: readonly string[]): string[] => [
    ...`migrate compare -http-addr=${agent.address}:8500 -token=${ROOT} -rate=1000`.split(" "),
    ...more,
    configFile,
  ];
  return {
    agent,
    saveFile,
    write,
    addToken,
    argv,
    compare: (...more: readonly string[]): Promise<CommandResult> =>
      run([ROLLCALL, ...argv(...more)]),
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

/** Returns the registration of an instance on the node with this number. */
export const instance = (node: number, name: string, Status = "passing", fields = {}) => ({
  Node: `node-${node}`,
  Address: `10.0.${node >> 8}.${node & 255}`,
  NodeMeta: { rack: "a", zone: "b" },
  Service: { ID: `${name}-${node}`, Service: name, Port: 80, Tags: [`v${node}`, "all"], ...fields },
  Check: { CheckID: name, Name: name, ServiceID: `${name}-${node}`, Status, Output: PASSWORD },
});

export async function addRecords({ write, addToken }: Datacenter): Promise<void> {
  const register = (...args: Parameters<typeof instance>) =>
    write("catalog/register", instance(...args));
  for (const entry of ENTRIES) await write("config", entry);
  for (const node of [1, 2, 3]) {
    for (const name of ["web", "api"]) {
      await register(node, name, node === 3 ? "warning" : "passing", { Meta: { Owner: PASSWORD } });
      const Proxy = {
        DestinationServiceName: name,
        Upstreams: [{ DestinationName: "db", LocalBindPort: 1 }],
      };
      await register(node, `${name}-proxy`, "passing", { Kind: "connect-proxy", Proxy });
    }
  }
  await register(4, "db", "passing", { Address: "db.example.com" });
  await register(4, "Billing", "passing", { Address: "2001:db8::1" });
  await register(4, "down", "critical");
  await register(4, "ingress", "passing", { Kind: "ingress-gateway" });
  await register(4, "egress", "passing", { Kind: "terminating-gateway" });

  await write("query", { Name: "nearest", Token: APP, Service: { Service: "web" } }, "POST");
  await write("query", { Name: "busy", Service: { Service: "busy" } }, "POST");
  await write(
    "query",
    { Name: "remote", Service: { Service: "down", Failover: { Datacenters: ["dc2"] } } },
    "POST",
  );
  await write("session/create", { Node: "node-1", NodeChecks: [], TTL: "1h" });
  for (const key of ["app/password", "app/a%20b?flags=18446744073709551615", "other/key"]) {
    await write(`kv/${key}`, PASSWORD);
  }
  await write("txn", [{ KV: { Verb: "set", Key: "../agent/connect/ca/leaf/web", Value: "" } }]);

  await write("acl/role", { Name: "web", ServiceIdentities: [{ ServiceName: "web" }] });
  const rules = ['service "web"', 'service "billing"', 'key_prefix "app/"', 'node_prefix ""'];
  await addToken(APP, "app", rules.map((rule) => `${rule} { policy = "read" }`).join("\n"));
}
