/**
 * Three servers and some client agents, with ACLs that deny by default, mutual TLS and encrypted
 * gossip. Applications use plain HTTP to the agent on their machine. Consul and Rollcall get the
 * same configuration.
 */
import { execFile } from "node:child_process";
import { randomBytes, randomUUID } from "node:crypto";
import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { ControlGroup } from "../harness/control-group.mjs";
import { Program } from "../harness/processes.mjs";
import { HttpPool } from "./http-connection.mjs";
import { retry } from "./load.mjs";

const SERVERS = 3;
const TRANSACTION_OPERATIONS = 64;
const START_LIMIT_MS = 120_000;
const REMOVE_ALL = { recursive: true, force: true, maxRetries: 3 };
/** DNS uses the default token. */
const DNS_RULES = 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }';

/** Each cluster has its own addresses, so that several can run at once. */
let lastSubnet = 12;

export class SecureCluster {
  managementToken = randomUUID();
  servers;
  clients;
  #options;
  /**
   * In production each agent has its own disk. Here the servers share one, and the clients keep
   * their files in memory.
   */
  #clientsDirectory = mkdtempSync("/dev/shm/mix-");
  #dnsToken = randomUUID();
  gossipKey = randomBytes(32).toString("base64");

  /**
   * @param options.command the program, and its arguments before `agent`
   * @param options.directory receives the logs, and `files` with everything else
   * @param options.clients the number of client agents
   * @param options.config additional configuration of all agents
   * @param options.limits `millicores` and `mebibytes` of each agent; by default, there are none
   */
  constructor(options) {
    this.#options = options;
    const subnet = ++lastSubnet;
    const agents = Array.from({ length: SERVERS + options.clients }, (_, i) => {
      const address = `127.9.${subnet}.${i + 1}`;
      const [role, number] = i < SERVERS ? ["server", i + 1] : ["client", i + 1 - SERVERS];
      const name = `${role}-${number}`;
      const group = options.limits && new ControlGroup(address, options.limits);
      return { name, role, address, group, token: randomUUID(), http: new HttpPool(address) };
    });
    process.on("exit", () => rmSync(this.#clientsDirectory, REMOVE_ALL));
    this.servers = agents.slice(0, SERVERS);
    this.clients = agents.slice(SERVERS);
  }

  get agents() {
    return [...this.servers, ...this.clients];
  }

  async start() {
    await this.createAuthority();
    this.spawnServers();
    await this.completeStart();
  }

  /** Creates the certificate authority, and the certificates of the agents. */
  async createAuthority() {
    mkdirSync(this.pathOf(""), { recursive: true });
    await this.#run("tls", "ca", "create");
    await this.createCertificates();
  }

  spawnServers() {
    for (const server of this.servers) this.#spawn(server);
  }

  async killServers() {
    await Promise.all(this.servers.map((server) => end(server, "SIGKILL")));
  }

  /**
   * Creates the tokens of the agents, starts the client agents, and waits until all agents are
   * alive in the catalog.
   */
  async completeStart() {
    await retry(START_LIMIT_MS, () => this.manage("GET", "/v1/acl/token/self"));
    await this.manage("PUT", "/v1/acl/policy", { Name: "dns", Rules: DNS_RULES });
    await this.createToken({ SecretID: this.#dnsToken, Policies: [{ Name: "dns" }] });
    for (const { name, token } of this.agents) {
      const NodeIdentities = [{ NodeName: name, Datacenter: "dc1" }];
      await this.createToken({ SecretID: token, NodeIdentities });
    }
    for (const client of this.clients) this.#spawn(client);
    await Promise.all(this.agents.map((agent) => this.#waitUntilReady(agent)));
  }

  /** Sends a request with the management token, and returns the decoded response. */
  async manage(method, path, body, agent = this.servers[0]) {
    const { text } = await agent.http.send({ method, path, body, token: this.managementToken });
    return text === "" ? undefined : JSON.parse(text);
  }

  /** Applies any number of operations, in several transactions. */
  async transact(operations) {
    const leader = await this.findLeader();
    for (let at = 0; at < operations.length; at += TRANSACTION_OPERATIONS) {
      const part = operations.slice(at, at + TRANSACTION_OPERATIONS);
      await this.manage("PUT", "/v1/txn", part, leader);
    }
  }

  async createToken(token) {
    return (await this.manage("PUT", "/v1/acl/token", token)).SecretID;
  }

  async findLeader() {
    const address = await this.manage("GET", "/v1/status/leader");
    return this.servers.find((server) => address === `${server.address}:8300`);
  }

  /** Creates or replaces the certificates of the agents, and their keys. */
  async createCertificates() {
    for (const role of ["server", "client"]) {
      await this.#run("tls", "cert", "create", `-${role}`);
      for (const end of [".pem", "-key.pem"]) {
        renameSync(this.pathOf(`dc1-${role}-consul-0${end}`), this.pathOf(role + end));
      }
    }
  }

  async restart(agent) {
    await end(agent, "SIGTERM");
    this.#spawn(agent);
    await this.#waitUntilReady(agent);
  }

  async stop() {
    await Promise.all(this.agents.map((agent) => end(agent, "SIGKILL")));
    for (const { group } of this.agents) group?.remove();
    for (const directory of [this.pathOf(""), this.#clientsDirectory]) {
      rmSync(directory, REMOVE_ALL);
    }
  }

  pathOf(name) {
    return join(this.#options.directory, "files", name);
  }

  #run(...words) {
    const [program, ...args] = [...this.#options.command, ...words];
    return promisify(execFile)(program, args, { cwd: this.pathOf("") });
  }

  #spawn(agent) {
    const { command, directory } = this.#options;
    const file = this.pathOf(`${agent.name}.json`);
    writeFileSync(file, JSON.stringify(this.#configOf(agent)));
    const log = join(directory, `${agent.name}.log`);
    const words = [...command, "agent", `-config-file=${file}`];
    agent.program = new Program(agent.group?.wrap(words) ?? words, log);
  }

  #waitUntilReady(agent) {
    return retry(START_LIMIT_MS, async () => {
      const checks = await this.manage("GET", `/v1/health/node/${agent.name}`, "", agent);
      const isAlive = checks.some((c) => c.CheckID === "serfHealth" && c.Status === "passing");
      if (!isAlive) throw new Error(`${agent.name} is not alive in the catalog`);
    });
  }

  #configOf({ name, role, address, token }) {
    const isServer = role === "server";
    const tokens = { agent: token, default: this.#dnsToken };
    if (isServer) tokens.initial_management = this.managementToken;
    return {
      node_name: name,
      bind_addr: address,
      client_addr: address,
      data_dir: isServer ? this.pathOf(name) : join(this.#clientsDirectory, name),
      retry_join: this.servers.map((server) => server.address),
      retry_interval: "1s",
      leave_on_terminate: false,
      log_level: "WARN",
      disable_update_check: true,
      ports: { https: 8501 },
      limits: { http_max_conns_per_client: 10_000 },
      encrypt: this.gossipKey,
      acl: { enabled: true, default_policy: "deny", tokens },
      tls: {
        defaults: {
          ca_file: this.pathOf("consul-agent-ca.pem"),
          cert_file: this.pathOf(`${role}.pem`),
          key_file: this.pathOf(`${role}-key.pem`),
          verify_incoming: true,
          verify_outgoing: true,
        },
        internal_rpc: { verify_server_hostname: true },
      },
      ...(isServer && { server: true, bootstrap_expect: SERVERS }),
      ...this.#options.config,
    };
  }
}

async function end({ program, http }, signal) {
  http.close();
  await program?.stop(signal);
}
