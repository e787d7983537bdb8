/** Makes Consul 1.16.4 write every item of `LOG_ITEMS` that it can, and records its logs. */
import { createSign, generateKeyPairSync } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import {
  eventually,
  startCluster,
  type AgentProcess,
  type Cluster,
  type ClusterOptions,
} from "../../harness/index.ts";
import { selfSigned } from "../../mesh/random-gateway-entries.ts";
import { request, send, TOKEN } from "../move-workload.ts";
import { sendEveryTransaction } from "./every-transaction.ts";
import { callRpc, deleteResource, writeResource } from "./internal-calls.ts";
import { LogRecorder } from "./log-recording.ts";

const SETTINGS = `acl { enabled = true default_policy = "deny" enable_token_replication = true
    tokens { initial_management = "${TOKEN}" agent = "${TOKEN}" replication = "${TOKEN}" } }
  limits { kv_max_value_size = 1000000 } ports { grpc = 8502 } experiments = ["resource-apis"]
  primary_datacenter = "dc1" disable_update_check = true`;
const VERIFIER = 'raft_logstore { verification { enabled = true interval = "1s" } }';
const UUID = "12345678-2222-4333-8444-555555555555";

/** A Consul server whose requests become the steps of a recording. */
class RecordedServer extends LogRecorder implements AsyncDisposable {
  readonly cluster: Cluster;
  readonly address: string;

  static async start({ flags = [], ...options }: ClusterOptions = {}) {
    const cluster = await startCluster({
      servers: ["consul-1.16"],
      flags: [`-hcl=${SETTINGS}`, ...flags],
      token: TOKEN,
      ...options,
    });
    const server = new RecordedServer(cluster, await cluster.waitForLeader());
    await server.waitFor("connect/ca/roots", /"Active":true/);
    await server.waitFor("catalog/service/consul", /"ServiceName"/);
    return server;
  }

  constructor(cluster: Cluster, leader: AgentProcess) {
    super(
      leader,
      cluster.servers.find((server) => server !== leader),
    );
    this.cluster = cluster;
    this.address = this.server.address;
  }

  /** Sends a request that must succeed, as a step. */
  async write<T = { ID: string }>(method: string, path: string, body?: unknown): Promise<T> {
    const response = await send<T>(this.address, method, `/v1/${path}`, body);
    await this.addStep(`${method} ${path} ${JSON.stringify(body)?.slice(0, 100) ?? ""}`);
    return response;
  }

  /** Sends a request that the state machine must refuse, as a step. */
  async refuse(path: string, body?: unknown): Promise<void> {
    const response = await request(this.address, "PUT", `/v1/${path}`, body);
    if (response.status !== 500) throw new Error(`${path}: ${response.status} ${response.body}`);
    await this.addStep(`refused: ${response.body}`);
  }

  async call(method: string, args: object, expectedError = ""): Promise<void> {
    const error = await callRpc(this.address, method, args);
    if (error !== expectedError) throw new Error(`${method}: ${error}`);
    await this.addStep(`${method} ${JSON.stringify(args)}`);
  }

  /** Waits for the effect of a leader's task, and adds it as a step. */
  async waitFor(path: string, expected: RegExp): Promise<void> {
    const name = `${path} matches ${expected}`;
    const read = () => request(this.address, "GET", `/v1/${path}`);
    await eventually(name, read, ({ status, body }) => expected.test(`${status} ${body}`));
    await this.addStep(name);
  }

  async indexOf(path: string): Promise<number> {
    const { body } = await request(this.address, "GET", `/v1/${path}`);
    return Number(/"ModifyIndex":(\d+)/.exec(body)?.[1]);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.cluster[Symbol.asyncDispose]();
  }
}

export async function recordTransactions(): Promise<void> {
  await using server = await RecordedServer.start();
  for await (const [name, response] of sendEveryTransaction(server.address)) {
    await server.addStep(name, response.json());
  }

  const { ID } = await server.write("PUT", "session/create", { NodeChecks: [] });
  await server.write("PUT", `kv/held?acquire=${ID}`);
  const session = (Verb: string) => ({ Session: { Verb, Session: { ID } } });
  const intention = (Op: string, Action = "allow") => {
    const names = { SourceNS: "default", SourceName: "a", DestinationNS: "default" };
    return { Intention: { Op, Intention: { ID: UUID, ...names, DestinationName: "*", Action } } };
  };
  const ops = [
    ...["mistyped", "delete", "delete"].map(session),
    intention("create"),
    intention("update", "deny"),
    intention("upsert"),
    intention("delete"),
    {},
  ];
  for (const [at, op] of ops.entries()) {
    const marker = { KV: { Verb: "set", DirEnt: { Key: `internal/${at}` } } };
    await server.call("Txn.Apply", { Ops: [op, marker] });
  }
  await server.save("transactions");
}

export async function recordCommands(): Promise<void> {
  // The states come from a follower. On the leader, the controller of API gateways also changes the
  // status of stored entries in place, without a log command.
  await using server = await RecordedServer.start({
    servers: ["consul-1.16", "consul-1.16"],
    flags: [`-hcl=${VERIFIER} performance { raft_multiplier = 5 }`],
  });
  for (const write of [writeCatalog, writeKeys, writeQueries, writeAcls, writeEntries, writeMesh]) {
    await write(server);
  }

  const autopilot = "operator/autopilot/configuration";
  await server.write("PUT", autopilot, { MaxTrailingLogs: 1 });
  await server.write("PUT", `${autopilot}?cas=1`, { MaxTrailingLogs: 2 });
  await server.write("PUT", `${autopilot}?cas=${await server.indexOf(autopilot)}`, {});
  for (const Op of ["upsert", "delete"]) {
    await server.call("FederationState.Apply", { Op, State: { Datacenter: "dc9" } });
  }
  for (const host of ["10.0.0.1", "10.0.0.2"]) {
    await writeResource(server.address, host);
    await server.addStep(`a resource with the host ${host}`);
  }
  await deleteResource(server.address);
  await server.addStep("a deleted resource");
  await server.waitFor("coordinate/node/n", /^200/);
  await server.write("PUT", "catalog/deregister", { Node: "n" });
  await server.save("commands");
}

async function writeCatalog(server: RecordedServer): Promise<void> {
  const node = { Node: "n", Address: "10.0.0.1", ID: UUID };
  const Check = { CheckID: "c", Name: "c", Status: "passing" };
  await server.write("PUT", "catalog/register", { ...node, NodeMeta: { a: "b" } });
  await server.write("PUT", "catalog/register", { ...node, Service: { Service: "web" } });
  await server.write("PUT", "catalog/register", { ...node, Check });
  const Checks = [{ ...Check, CheckID: "d", ServiceID: "web" }];
  const skipped = { ...node, Address: "10.0.0.9", SkipNodeUpdate: true };
  await server.write("PUT", "catalog/register", { ...skipped, Checks });
  await server.refuse("catalog/register", { ...node, Check: { ...Check, ServiceID: "missing" } });
  const Coord = { Vec: Array.from({ length: 8 }, () => 0.5), Error: 1.5, Height: 0.25 };
  await server.write("PUT", "coordinate/update", { Node: "n", Coord });

  const { ID } = await server.write("PUT", "session/create", { Node: "n", NodeChecks: ["c"] });
  await server.write("PUT", `kv/checked?acquire=${ID}`);
  await server.write("PUT", "catalog/deregister", { Node: "n", CheckID: "c" });
  await server.write("PUT", "catalog/deregister", { Node: "n", ServiceID: "web" });
  await server.refuse("session/create", { Node: "n", NodeChecks: ["c"] });

  // Later versions of Consul let sessions decide the status of such a check.
  const ofSession = { ...Check, Type: "session", Status: "critical" };
  await server.write("PUT", "catalog/register", { ...node, Check: ofSession });
  await server.refuse("session/create", { Node: "n", NodeChecks: ["c"] });
  await server.write("PUT", "session/create", { Node: "n", NodeChecks: [] });
}

async function writeKeys(server: RecordedServer): Promise<void> {
  const { ID } = await server.write("PUT", "session/create", { Behavior: "delete", TTL: "1h" });
  await server.write("PUT", "kv/a?flags=1", "set");
  await server.write("PUT", "kv/a?cas=1", "stale");
  await server.write("PUT", `kv/a?cas=${await server.indexOf("kv/a")}`, "cas");
  await server.write("PUT", `kv/a?release=${ID}`, "not held");
  await server.write("PUT", `kv/a?acquire=${ID}`, "lock");
  await server.write("PUT", `kv/a?release=${ID}`, "unlock");
  await server.refuse(`kv/a?acquire=${UUID}`);
  await server.write("DELETE", "kv/a?cas=1");
  await server.write("DELETE", `kv/a?cas=${await server.indexOf("kv/a")}`);
  await server.write("PUT", "kv/large", "chunks ".repeat(100_000));
  await server.write("DELETE", "kv/large");
  await server.write("PUT", "kv/tree/a");
  await server.write("DELETE", "kv/tree?recurse");
  await server.write("PUT", `kv/held?acquire=${ID}`);
  await server.write("PUT", `session/destroy/${ID}`);
  await server.write("DELETE", "kv/?recurse");
  const mistyped = { Op: "sett", DirEnt: { Key: "a" } };
  await server.call("KVS.Apply", mistyped, "raft apply failed: Invalid KVS operation 'sett'");
}

async function writeQueries(server: RecordedServer): Promise<void> {
  const query = { Name: "q", Service: { Service: "web" } };
  const { ID } = await server.write("POST", "query", query);
  await server.write("PUT", `query/${ID}`, { ...query, Template: { Type: "name_prefix_match" } });
  await server.write("DELETE", `query/${ID}`);
}

async function writeAcls(server: RecordedServer): Promise<void> {
  const policy = await server.write("PUT", "acl/policy", { Name: "p", Rules: 'acl = "read"' });
  const role = await server.write("PUT", "acl/role", { Name: "r", Policies: [{ Name: "p" }] });
  const token = { AccessorID: UUID, Policies: [{ Name: "p" }], Roles: [{ Name: "r" }] };
  await server.write("PUT", "acl/token", token);

  const { publicKey, privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const Config = { JWTValidationPubKeys: [publicKey.export({ type: "spki", format: "pem" })] };
  await server.write("PUT", "acl/auth-method", { Name: "m", Type: "jwt", Config });
  const rule = { AuthMethod: "m", BindType: "role", BindName: "r" };
  const { ID } = await server.write("PUT", "acl/binding-rule", rule);
  await server.write("PUT", "acl/binding-rule", { ...rule, BindType: "service" });
  const signed = [{ alg: "RS256" }, { nbf: 1, exp: Math.round(Date.now() / 1000) + 600 }]
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".");
  const signature = createSign("sha256").update(signed).sign(privateKey, "base64url");
  await server.write("POST", "acl/login", {
    AuthMethod: "m",
    BearerToken: `${signed}.${signature}`,
  });

  await server.write("DELETE", `acl/binding-rule/${ID}`);
  await server.write("DELETE", "acl/auth-method/m");
  await server.write("DELETE", `acl/policy/${policy.ID}`);
  await server.write("DELETE", `acl/role/${role.ID}`);
  await server.write("DELETE", `acl/token/${UUID}`);

  const { body } = await request(server.address, "PUT", "/v1/acl/bootstrap");
  const resetIndex = /reset index: (\d+)/.exec(body)?.[1] ?? "";
  writeFileSync(join(server.server.dataDirectory, "acl-bootstrap-reset"), resetIndex);
  await server.write("PUT", "acl/bootstrap");
}

const Parents = [{ Kind: "api-gateway", Name: "edge" }];
const LISTENERS = [
  { Name: "http", Port: 80, Protocol: "http" },
  { Name: "tcp", Port: 81, Protocol: "tcp" },
];

/** An entry of each kind that clients can write. Each may depend on those before it. */
// oxfmt-ignore
const createEntries = () => [
  { Kind: "proxy-defaults", Name: "global", Config: { protocol: "http" } },
  { Kind: "service-defaults", Name: "db", Protocol: "tcp" },
  { Kind: "service-resolver", Name: "web", Subsets: { v1: { Filter: "Service.Meta.v == 1" } } },
  { Kind: "service-splitter", Name: "web", Splits: [{ Weight: 100, ServiceSubset: "v1" }] },
  { Kind: "service-router", Name: "web", Routes: [{ Match: { HTTP: { PathPrefix: "/a" } } }] },
  { Kind: "ingress-gateway", Name: "in", Listeners: [{ Port: 80, Protocol: "http", Services: [{ Name: "web" }] }] },
  { Kind: "terminating-gateway", Name: "out", Services: [{ Name: "db" }] },
  { Kind: "jwt-provider", Name: "jwt", JSONWebKeySet: { Local: { Filename: "keys.json" } } },
  { Kind: "service-intentions", Name: "web", Sources: [{ Name: "a", Action: "allow" }], JWT: { Providers: [{ Name: "jwt" }] } },
  { Kind: "mesh", Name: "mesh", TransparentProxy: { MeshDestinationsOnly: true } },
  { Kind: "exported-services", Name: "default", Services: [{ Name: "web", Consumers: [{ Peer: "p" }] }] },
  { Kind: "inline-certificate", Name: "shop", ...selfSigned("shop.example") },
  { Kind: "api-gateway", Name: "edge", Listeners: LISTENERS },
  { Kind: "http-route", Name: "web", Parents, Rules: [{ Services: [{ Name: "web" }] }] },
  { Kind: "tcp-route", Name: "db", Parents, Services: [{ Name: "db" }] },
];

async function writeEntries(server: RecordedServer): Promise<void> {
  const entries = createEntries();
  for (const entry of entries) {
    const { Name: _, ...unnamed } = entry;
    await server.write("PUT", "config", entry.Kind === "mesh" ? unnamed : entry);
  }
  await server.waitFor("config/tcp-route/db", /"Bound"/);
  await server.refuse("config", { Kind: "service-defaults", Name: "web", Protocol: "tcp" });

  const [entry, path] = [{ Kind: "service-defaults", Name: "c" }, "config/service-defaults/c"];
  await server.write("PUT", "config?cas=0", entry);
  await server.write("PUT", "config?cas=1", { ...entry, Protocol: "grpc" });
  await server.write("PUT", `config?cas=${await server.indexOf(path)}`, {
    ...entry,
    Protocol: "tcp",
  });
  await server.write("DELETE", `${path}?cas=1`);
  await server.write("DELETE", `${path}?cas=${await server.indexOf(path)}`);

  for (const [Service, ManualVIPs] of [
    ["web", ["10.1.0.1", "10.1.0.2"]],
    ["db", ["10.1.0.2"]],
    ["missing", ["10.1.0.1"]],
  ]) {
    await server.write("PUT", "internal/service-virtual-ip", { Service, ManualVIPs });
  }
  for (const { Kind, Name } of entries.toReversed()) {
    await server.write("DELETE", `config/${Kind}/${Name}`);
  }
}

async function writeMesh(server: RecordedServer): Promise<void> {
  const intention = { SourceName: "a", DestinationName: "b", Action: "allow" };
  const { ID } = await server.write("POST", "connect/intentions", intention);
  await server.write("PUT", `connect/intentions/${ID}`, { ...intention, Action: "deny" });
  await server.write("DELETE", `connect/intentions/${ID}`);
  const exact = "connect/intentions/exact?source=a&destination=c";
  await server.write("PUT", exact, { Action: "allow" });
  await server.write("DELETE", exact);

  await server.write("GET", "agent/connect/ca/leaf/web");
  for (const Config of [{ LeafCertTTL: "48h" }, { PrivateKeyType: "ec", PrivateKeyBits: 384 }]) {
    await server.write("PUT", "connect/ca/configuration", { Provider: "consul", Config });
  }
}

/** Records a secondary datacenter, whose leader writes what it replicates. */
export async function recordReplication(): Promise<void> {
  await using primary = await RecordedServer.start();
  const policy = await primary.write("PUT", "acl/policy", { Name: "p" });
  const role = await primary.write("PUT", "acl/role", { Name: "r", Policies: [{ Name: "p" }] });
  await primary.write("PUT", "acl/token", { AccessorID: UUID, Roles: [{ Name: "r" }] });
  // The other kinds follow the same code, and Consul replicates only a few entries each second.
  for (const entry of createEntries().slice(0, 7)) await primary.write("PUT", "config", entry);

  await using secondary = await RecordedServer.start({ dc: "dc2", joinWan: primary.cluster });
  const paths = [
    `acl/token/${UUID}`,
    `acl/role/${role.ID}`,
    `acl/policy/${policy.ID}`,
    "config/service-router/web",
  ];
  for (const path of paths) await secondary.waitFor(path, /^200/);
  await secondary.waitFor("internal/federation-states", /"dc1"/);
  for (const path of paths) await primary.write("DELETE", path);
  for (const path of paths) await secondary.waitFor(path, /^40[34]/);
  await secondary.save("secondary");
}

/** Records both sides of a peering. */
export async function recordPeering(): Promise<void> {
  await using acceptor = await RecordedServer.start();
  await using dialer = await RecordedServer.start();
  const token = await eventually(
    "the acceptor has its certificate",
    () => acceptor.write<object>("POST", "peering/token", { PeerName: "p", Meta: { a: "b" } }),
    Boolean,
  );
  await dialer.write("POST", "peering/establish", { PeerName: "p", ...token });

  const Services = [{ Name: "*", Consumers: [{ Peer: "p" }] }];
  const both = [acceptor, dialer];
  for (const server of both) {
    for (const ID of ["db1", "db2"]) {
      const Service = { ID, Service: "db", Port: 1, Connect: { Native: true } };
      const Check = { CheckID: ID, Status: "passing", ServiceID: ID };
      await server.write("PUT", "catalog/register", {
        Node: ID,
        Address: "10.0.0.1",
        Service,
        Check,
      });
    }
    await server.write("PUT", "config", { Kind: "exported-services", Name: "default", Services });
  }
  for (const server of both) await server.waitFor("health/service/db?peer=p", /db1.*db2/);
  await dialer.write("PUT", "catalog/deregister", { Node: "db2" });
  await acceptor.waitFor("health/service/db?peer=p", /^200 (?!.*db2)/);

  await dialer.write("DELETE", "peering/p");
  await dialer.waitFor("peering/p", /^404/);
  await acceptor.waitFor("peering/p", /TERMINATED/);
  await acceptor.waitFor("health/service/db?peer=p", /^200 \[\]/);
  await acceptor.save("acceptor");
  await dialer.save("dialer");
}

/** The time after which a leader has reaped a tombstone. No setting shortens it. */
export const REAPING_MS = 15.75 * 60_000;

export async function recordReaping(): Promise<void> {
  await using server = await RecordedServer.start();
  const deleteKey = async (key: string): Promise<void> => {
    await server.write("PUT", `kv/${key}`);
    await server.write("DELETE", `kv/${key}`);
  };
  await deleteKey("reaped");
  await sleep(REAPING_MS / 2);
  await deleteKey("kept");
  await sleep(REAPING_MS / 2);
  await server.addStep("the older tombstone is reaped");
  await server.save("reaping");
}
