/**
 * A server with every kind of record. The records `early` are in its Raft snapshot, in a backup and
 * in a saved snapshot. The records `late` are only in its log.
 */
import { generateKeyPairSync } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { CONFIG_ENTRIES } from "../../../src/model/index.ts";
import type { StateRecord } from "../../sim/stored-data/golden-file.ts";
import { createDirectory, eventually, Program, run } from "../harness/index.ts";
import { writeEverything } from "../harness/write-everything.ts";
import { HOSTS, type Recording } from "./recording.ts";

const [SERVER, PEER] = HOSTS;
const GOSSIP_KEYS = [
  "pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=",
  "HS5lJ+XuTlYKWaeGYyG+/A0UBPxvnC+BMmpvnF0ZeW0=",
];
const ROUNDS = ["early", "late"];
const SETTINGS = `-hcl=performance { raft_multiplier = 1 } connect { enabled = true }
  limits { kv_max_value_size = 4000000 } external_check_targets = []`;
const SNAPSHOTS_AT_ONCE = '-hcl=raft_snapshot_threshold = 1 raft_snapshot_interval = "1s"';
const ACL = '-hcl=acl { enabled = true default_policy = "deny" enable_token_persistence = true }';

/** Defines services whose sidecars get their ports in this order, unless the ports are stored. */
const sidecarsFlag = (...names: readonly string[]): string =>
  `-hcl=services = [${names.map((name) => `{ name = "${name}" connect { sidecar_service { check { ttl = "1h" } } } }`).join()}]`;

export async function recordServer(recording: Recording): Promise<void> {
  const start = (...flags: readonly string[]) =>
    recording.startAgent("s1", SERVER, "-server", "-bootstrap", SETTINGS, ACL, ...flags);
  const [backups, saved] = [recording.path("backups"), recording.path("saved.snap")];
  const encrypt = `-encrypt=${GOSSIP_KEYS[0]}`;

  const server = start(encrypt, sidecarsFlag("first", "second"), SNAPSHOTS_AT_ONCE);
  await using peer = await startPeer(recording);
  const bootstrap = await recording.waitFor<{ SecretID: string }>(SERVER, "PUT acl/bootstrap");
  recording.token = bootstrap.SecretID;
  const connection = [`-http-addr=${SERVER}:8500`, `-token=${recording.token}`];
  await writeAgentFiles(recording);
  await writeRound(recording, "early");
  await recording.command(["snapshot", "save", ...connection, saved]);
  // A restore is a kind of change in the history.
  await recording.command(["snapshot", "restore", ...connection, saved]);
  await recording.waitFor(SERVER, "PUT kv/restored");
  await sleep(3000);
  await server.kill("SIGTERM");

  const backingUp = start(sidecarsFlag("first", "second"), `-hcl=backup { path = "${backups}" }`);
  const isComplete = (names: readonly string[]) => names.some((name) => name.endsWith(".snap"));
  await eventually("a backup", async () => readdirSync(backups), isComplete);
  await writeRound(recording, "late");
  const reader = await useRecords(recording);
  const self = await recording.send<{ Stats: { raft: { last_log_index: string } } }>(
    SERVER,
    "GET agent/self",
  );
  const isChangedByStart = isChangedAfter(Number(self.Stats.raft.last_log_index));
  // An orderly stop writes the history and the usage data.
  await backingUp.kill("SIGTERM");
  await peer.kill("SIGKILL");

  await recording.freeze();
  const until = new Date().toISOString();
  // Without its keyring files, the agent would have no key. Its sidecars are in another order.
  start(sidecarsFlag("second", "first"));
  await recording.request(SERVER, "GET kv/every/?recurse&consistent");
  await readUsage(recording, reader);
  await recording.request(SERVER, `GET history?values&limit=1000&until=${until}`);
  await readAgentFiles(recording);
  await sleep(5000);
  await readRecords(recording);
  await recording.state(SERVER, isChangedByStart);

  await recording.command(["snapshot", "inspect", saved]);
  await recording.command(["backup", "list", `-from=${backups}`], { keep: /dc1-\S+/ });
  await recording.command(["backup", "verify", `-from=${backups}`]);
  for (const restore of [
    ["snapshot", "restore", ...connection, saved],
    ["backup", "restore", "-yes", `-from=${backups}`, ...connection],
  ]) {
    await recording.request(SERVER, "DELETE kv/every/?recurse");
    await recording.command(restore);
    await recording.request(SERVER, "GET kv/every/?recurse&consistent");
    await sleep(5000);
    await recording.state(SERVER, isChangedByStart);
  }
}

/** Starts another cluster, which exports a service to the peer of each round. */
async function startPeer(recording: Recording): Promise<Program> {
  const flags = ["-server", "-bootstrap", "-datacenter=other", "-node=peer", SETTINGS];
  const place = [`-bind=${PEER}`, `-client=${PEER}`, `-data-dir=${createDirectory()}`];
  const peer = new Program([recording.program, "agent", ...flags, ...place]);
  await recording.waitFor(PEER, "GET agent/connect/ca/leaf/web");
  const Service = { Service: "imported", Port: 80, Connect: { Native: true } };
  const Check = { CheckID: "imported", Name: "imported", Status: "passing", ServiceID: "imported" };
  const registration = { Node: "far", Address: "192.0.2.9", Service, Check };
  await recording.send(PEER, "PUT catalog/register", registration);
  const Services = [{ Name: "imported", Consumers: ROUNDS.map((Peer) => ({ Peer })) }];
  await recording.send(PEER, "PUT config", {
    Kind: "exported-services",
    Name: "default",
    Services,
  });
  return peer;
}

async function writeAgentFiles(recording: Recording): Promise<void> {
  const put = (path: string, body?: unknown) => recording.send(SERVER, `PUT ${path}`, body);
  for (const kind of ["default", "agent", "config_file_service_registration"]) {
    await put(`agent/token/${kind}`, { Token: recording.token });
  }
  for (const method of ["POST", "PUT"]) {
    await recording.send(SERVER, `${method} operator/keyring`, { Key: GOSSIP_KEYS[1] });
  }

  const Check = { TTL: "1h", Notes: "Renewed by the app" };
  await put("agent/service/register", { Name: "local", Tags: ["a"], Meta: { b: "c" }, Check });
  await put("agent/check/warn/service:local?note=slow");
  await put("agent/check/register", { Name: "disk", TTL: "1h" });
  await put("agent/check/pass/disk?note=fine");
  await put("agent/service/maintenance/local?enable=true&reason=moving");
  // Only the second service's port is stored, so that it would otherwise get the first port.
  for (const Name of ["gone", "exposed"]) {
    const Connect = { SidecarService: { Check, Proxy: { Expose: { Checks: true } } } };
    const Checks = [{ HTTP: `http://${SERVER}:8500/v1/status/leader`, Interval: "100h" }];
    await put("agent/service/register", { Name, Port: 81, Checks, Connect });
  }
  await put("agent/service/deregister/gone");
}

async function readAgentFiles(recording: Recording): Promise<void> {
  await recording.request(SERVER, "GET agent/services", { omit: ["ContentHash"] });
  await recording.request(SERVER, "GET agent/checks?filter=Type==ttl");
  await recording.request(SERVER, "GET agent/checks?filter=Type==maintenance");
  await recording.request(SERVER, "GET agent/checks?filter=Type==http", {
    omit: ["Status", "Output"],
  });
  await recording.request(SERVER, "GET operator/keyring");
  // A request without a token has the stored default token.
  await recording.request(SERVER, "GET acl/policy/name/early", { token: "" });
  const [member] = await recording.send<{ Tags: object }[]>(SERVER, "GET agent/members");
  const omit = Object.keys(member?.Tags ?? {}).filter((tag) => tag !== "cluster" && tag !== "id");
  await recording.request(SERVER, "GET agent/members", { omit });
  await recording.request(SERVER, "GET operator/raft/configuration", { omit: ["LastIndex"] });
}

async function writeRound(recording: Recording, round: string): Promise<void> {
  await recording.waitFor(SERVER, "GET agent/connect/ca/leaf/web");
  await writeEverything({ address: SERVER, round }, "withoutMesh");
  await writeEverything({ address: SERVER, round }, "mesh");
  await writeAcls(recording, round);
  await writeConfigEntries(recording, round);
  await writePeerings(recording, round);

  const put = (path: string, body?: unknown) => recording.send(SERVER, `PUT ${path}`, body);
  await put(`kv/every/${round}/expires?ttl=10h`, round);
  await put(`kv/every/${round}/expired?ttl=1s`, round);
  await put("internal/service-virtual-ip", { Service: "exposed", ManualVIPs: ["192.0.2.44"] });
  // These would expire during the transcript.
  type Session = Record<"ID" | "TTL", string>;
  for (const { ID, TTL } of await recording.send<Session[]>(SERVER, "GET session/list")) {
    if (TTL === "10s") await put(`session/destroy/${ID}`);
  }

  await recording.waitFor<string[]>(SERVER, `GET kv/every/${round}/exp?keys`, (keys) => !keys[1]);
  await recording.waitFor(SERVER, `GET coordinate/node/outside-${round}`);
}

/** Creates two records of each kind, and deletes one. */
async function writeAcls(recording: Recording, round: string): Promise<void> {
  const put = (kind: string, body: object) =>
    recording.send<{ ID?: string; AccessorID?: string }>(SERVER, `PUT acl/${kind}`, body);
  const { publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const Config = {
    JWTValidationPubKeys: [publicKey.export({ type: "spki", format: "pem" })],
    JWTSupportedAlgs: ["ES256"],
  };

  for (const Name of [round, `deleted-${round}`]) {
    const links = [{ Name }];
    const identities = {
      ServiceIdentities: [{ ServiceName: "web", Datacenters: ["dc1"] }],
      NodeIdentities: [{ NodeName: "outside", Datacenter: "dc1" }],
      TemplatedPolicies: [{ TemplateName: "builtin/dns" }],
    };
    const Rules = 'key_prefix "every/" { policy = "read" }';
    const policy = await put("policy", { Name, Description: Name, Rules, Datacenters: ["dc1"] });
    const role = await put("role", { Name, Policies: links, ...identities });
    const token = await put("token", { Roles: links, ExpirationTTL: "10h", ...identities });
    await put("auth-method", { Name, Type: "jwt", MaxTokenTTL: "1h", Config });
    const rule = await put("binding-rule", { AuthMethod: Name, BindType: "role", BindName: Name });
    if (Name === round) continue;

    const paths = [`binding-rule/${rule.ID}`, `auth-method/${Name}`, `token/${token.AccessorID}`];
    for (const path of [...paths, `role/${role.ID}`, `policy/${policy.ID}`]) {
      await recording.send(SERVER, `DELETE acl/${path}`);
    }
  }
}

/** Writes the kinds of config entries that `writeEverything` lacks. */
async function writeConfigEntries(recording: Recording, Name: string): Promise<void> {
  const [certificate, key] = ["certificate", "key"].map((name) => `${createDirectory()}/${name}`);
  const request = "req -x509 -newkey rsa:2048 -nodes -subj /CN=shop.example".split(" ");
  await run(["openssl", ...request, "-out", `${certificate}`, "-keyout", `${key}`]);
  const [Certificate, PrivateKey] = [certificate, key].map((at) => readFileSync(`${at}`, "utf8"));

  const parent = (SectionName: string) => [{ Kind: "api-gateway", Name, SectionName }];
  const Permissions = [{ Action: "allow", HTTP: { PathPrefix: "/admin", Methods: ["GET"] } }];
  const Listeners = [
    { Name: "http", Port: 8080, Protocol: "http" },
    { Name: "tcp", Port: 8081, Protocol: "tcp" },
  ];
  for (const entry of [
    { Kind: "mesh", TransparentProxy: { MeshDestinationsOnly: true }, Meta: { round: Name } },
    { Kind: "service-defaults", Name: `tcp-${Name}`, Protocol: "tcp" },
    { Kind: "service-intentions", Name, Sources: [{ Name: "web", Permissions }] },
    {
      Kind: "exported-services",
      Name: "default",
      Services: [{ Name: "db", Consumers: [{ Peer: `pending-${Name}` }] }],
    },
    { Kind: "inline-certificate", Name, Certificate, PrivateKey },
    { Kind: "file-system-certificate", Name, Certificate: "/a.pem", PrivateKey: "/b.pem" },
    { Kind: "jwt-provider", Name, Issuer: Name, JSONWebKeySet: { Local: { Filename: "keys" } } },
    { Kind: "api-gateway", Name, Listeners },
    { Kind: "http-route", Name, Parents: parent("http"), Rules: [{ Services: [{ Name }] }] },
    { Kind: "tcp-route", Name, Parents: parent("tcp"), Services: [{ Name: `tcp-${Name}` }] },
  ]) {
    await recording.send(SERVER, "PUT config", entry);
  }
}

/** Leaves a peering that is pending, and one that is active or was ended by the other cluster. */
async function writePeerings(recording: Recording, round: string): Promise<void> {
  const establish = async (PeerName: string): Promise<void> => {
    const token = await recording.send<object>(PEER, "POST peering/token", { PeerName });
    await recording.send(SERVER, "POST peering/establish", { PeerName, Meta: { round }, ...token });
    await recording.waitFor<{ PeerCAPems: unknown; State: string }>(
      SERVER,
      `GET peering/${PeerName}`,
      ({ State }) => State === "ACTIVE",
    );
    await sleep(2000);
  };
  await recording.send(SERVER, "POST peering/token", { PeerName: `pending-${round}` });

  if (round === "late") {
    await recording.send(PEER, "DELETE peering/early");
    const isEnded = ({ State }: { State: string }) => State === "TERMINATED";
    await recording.waitFor(SERVER, "GET peering/early", isEnded);
    await recording.send(SERVER, "DELETE peering/early");
    await recording.waitFor(
      SERVER,
      "GET peerings",
      (all) => !JSON.stringify(all).includes('"early"'),
    );
  }
  await establish(round);
  // The cluster that accepts a peering stores its secrets with a command of their own.
  const PeerName = `accepted-${round}`;
  const token = await recording.send<object>(SERVER, "POST peering/token", { PeerName });
  await recording.send(PEER, "POST peering/establish", { PeerName, ...token });
  const path = `GET health/service/imported?peer=${round}`;
  await recording.waitFor<unknown[]>(SERVER, path, ({ length }) => length > 0);
}

/** Reads a key and a service with a token of its own, and returns that token's accessor. */
async function useRecords(recording: Recording): Promise<string> {
  const token = { Description: "Reader", Roles: [{ Name: "early" }] };
  type Token = Record<"AccessorID" | "SecretID", string>;
  const { AccessorID, SecretID } = await recording.send<Token>(SERVER, "PUT acl/token", token);
  await recording.send(SERVER, "GET kv/every/early/plain", undefined, SecretID);
  await recording.send(SERVER, "GET health/service/db", undefined, SecretID);
  return AccessorID;
}

async function readUsage(recording: Recording, accessor: string): Promise<void> {
  const options = { omit: ["Now", "Gaps"], until: ({ Uses }: { Uses: unknown[] }) => !!Uses[0] };
  await recording.request(SERVER, `GET usage/token/${accessor}`, options);
  await recording.request(SERVER, "GET usage/service/db", options);
}

async function readRecords(recording: Recording): Promise<void> {
  const lists = `acl/auth-methods acl/binding-rules acl/policies acl/roles acl/tokens
    catalog/node/outside-early catalog/node/outside-late connect/ca/configuration connect/ca/roots
    connect/intentions coordinate/node/outside-late health/service/db health/service/txn
    health/service/imported?peer=late catalog/gateway-services/in-late
    operator/autopilot/configuration query session/list`;
  for (const path of lists.split(/\s+/)) await recording.request(SERVER, `GET ${path}`);
  for (const kind of Object.keys(CONFIG_ENTRIES)) {
    await recording.request(SERVER, `GET config/${kind}`);
  }
  await recording.request(SERVER, "GET peerings", { omit: ["State", "StreamStatus"] });
  await recording.request(SERVER, "GET kv/every/late/plain?versions");
  // The CA still has its private key.
  await recording.request(SERVER, "GET agent/connect/ca/leaf/web", {
    omit: "SerialNumber CertPEM PrivateKeyPEM ValidAfter ValidBefore CreateIndex ModifyIndex".split(
      " ",
    ),
  });
}

/** After a start, a server registers its own node again, and signs certificates. */
const isChangedAfter =
  (lastIndex: number) =>
  ({ Data }: StateRecord): boolean => {
    const json = JSON.stringify(Data);
    const indexes = [...json.matchAll(/"(?:ModifyIndex|Value)":(\d+)/g)];
    return (
      /"Node":"s1"|builtin-serial/.test(json) || indexes.some(([, at]) => Number(at) > lastIndex)
    );
  };
