/**
 * Three servers and some client agents, with ACLs that deny by default, mutual TLS and encrypted
 * gossip. Applications use plain HTTP to the agent on their machine. Consul and Rollcall get the
 * same configuration.
 */
import { randomBytes, randomUUID } from "node:crypto";
import { mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";

import { required } from "../../scripts/required.ts";
import { namesOf, parseLayout, Starter, type Place } from "../../test/interop/harness/starter.ts";
import type { Limits } from "../harness/control-group.ts";
import { COMMON_CONFIG, mutualTlsOf, runTls } from "../harness/measured-agent.ts";
import type { Command } from "../harness/processes.ts";
import { retry } from "./load.ts";
import { SecureAgent } from "./secure-agent.ts";

const TRANSACTION_OPERATIONS = 64;
const START_LIMIT_MS = 120_000;
const REMOVE_ALL = { recursive: true, force: true, maxRetries: 3 };
/** DNS uses the default token. */
const DNS_RULES = 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }';

/** Each cluster has its own addresses, so that several can run at once. */
let lastSubnet = 12;

export interface SecureClusterOptions {
  /** The program, and its arguments before `agent`. */
  readonly command: Command;
  /** The directory that receives the logs, and `files` with everything else. */
  readonly directory: string;
  /** The number of client agents. */
  readonly clients: number;
  /** Additional configuration of all agents. */
  readonly config?: object;
  /** The limits of each agent. By default, there are none. */
  readonly limits?: Limits;
}

export class SecureCluster extends Starter<SecureAgent> {
  managementToken = randomUUID();
  declare readonly servers: [SecureAgent, ...SecureAgent[]];
  #options;
  /**
   * In production each agent has its own disk. Here the servers share one, and the clients keep
   * their files in memory.
   */
  #clientsDirectory = mkdtempSync("/dev/shm/mix-");
  #dnsToken = randomUUID();
  gossipKey = randomBytes(32).toString("base64");

  constructor(options: SecureClusterOptions) {
    super();
    this.#options = options;
    const subnet = ++lastSubnet;
    this.add(parseLayout(`server-1 server-2 server-3 ${namesOf("client-", options.clients)}`), {
      addressOf: (number) => `127.9.${subnet}.${number}`,
      peers: (servers) => servers,
    });
    process.on("exit", () => rmSync(this.#clientsDirectory, REMOVE_ALL));
  }

  protected create(place: Place) {
    return new SecureAgent(place, this.#options.limits);
  }

  async start() {
    await this.createAuthority();
    this.spawnServers();
    await this.completeStart();
  }

  /** Creates the certificate authority, and the certificates of the agents. */
  async createAuthority() {
    mkdirSync(this.pathOf(""), { recursive: true });
    await runTls(this.#options.command, this.pathOf(""), "ca", "create");
    await this.createCertificates();
  }

  spawnServers() {
    for (const server of this.servers) this.#spawn(server);
  }

  async killServers() {
    await Promise.all(this.servers.map((server) => server.kill()));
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
  async manage<T = unknown>(
    method: string,
    path: string,
    body?: unknown,
    agent = this.servers[0],
  ): Promise<T> {
    const { text } = await agent.http.send({ method, path, body, token: this.managementToken });
    return JSON.parse(text === "" ? "null" : text);
  }

  /** Applies any number of operations, in several transactions. */
  async transact(operations: readonly object[]) {
    const leader = await this.findLeader();
    for (let at = 0; at < operations.length; at += TRANSACTION_OPERATIONS) {
      const part = operations.slice(at, at + TRANSACTION_OPERATIONS);
      await this.manage("PUT", "/v1/txn", part, leader);
    }
  }

  async createToken(token: object) {
    return (await this.manage<{ SecretID: string }>("PUT", "/v1/acl/token", token)).SecretID;
  }

  async findLeader() {
    const address = await this.manage("GET", "/v1/status/leader");
    return required(
      this.servers.find((server) => address === `${server.address}:8300`),
      "the leader",
    );
  }

  /** Returns the Raft term of a server. Each election raises it. */
  async readTerm(server = this.servers[0]) {
    type Self = { Stats: { raft: { term: string } } };
    const { Stats } = await this.manage<Self>("GET", "/v1/agent/self", "", server);
    return Number(Stats.raft.term);
  }

  /** Creates or replaces the certificates of the agents, and their keys. */
  async createCertificates() {
    for (const role of ["server", "client"]) {
      await runTls(this.#options.command, this.pathOf(""), "cert", "create", `-${role}`);
      for (const end of [".pem", "-key.pem"]) {
        renameSync(this.pathOf(`dc1-${role}-consul-0${end}`), this.pathOf(role + end));
      }
    }
  }

  async restart(agent: SecureAgent, signal: NodeJS.Signals = "SIGTERM") {
    await agent.kill(signal);
    this.#spawn(agent);
    await this.#waitUntilReady(agent);
  }

  async stop() {
    await this[Symbol.asyncDispose]();
    for (const { group } of this.agents) group?.remove();
    for (const directory of [this.pathOf(""), this.#clientsDirectory]) {
      rmSync(directory, REMOVE_ALL);
    }
  }

  pathOf(name: string) {
    return join(this.#options.directory, "files", name);
  }

  dataDirectoryOf({ name, role }: Pick<SecureAgent, "name" | "role">) {
    return role === "server" ? this.pathOf(name) : join(this.#clientsDirectory, name);
  }

  #spawn(agent: SecureAgent) {
    const { command, directory } = this.#options;
    const log = join(directory, `${agent.name}.log`);
    agent.startWith(command, this.pathOf(agent.name), this.#configOf(agent), { log });
  }

  #waitUntilReady(agent: SecureAgent) {
    return retry(START_LIMIT_MS, async () => {
      type Checks = { CheckID: string; Status: string }[];
      const checks = await this.manage<Checks>("GET", `/v1/health/node/${agent.name}`, "", agent);
      const isAlive = checks.some((c) => c.CheckID === "serfHealth" && c.Status === "passing");
      if (!isAlive) throw new Error(`${agent.name} is not alive in the catalog`);
    });
  }

  #configOf({ name, role, token }: SecureAgent) {
    const isServer = role === "server";
    const tokens = {
      agent: token,
      default: this.#dnsToken,
      ...(isServer && { initial_management: this.managementToken }),
    };
    return {
      ...COMMON_CONFIG,
      data_dir: this.dataDirectoryOf({ name, role }),
      retry_interval: "1s",
      leave_on_terminate: false,
      ports: { https: 8501 },
      encrypt: this.gossipKey,
      acl: { enabled: true, default_policy: "deny", tokens },
      tls: {
        defaults: mutualTlsOf(this.pathOf(""), role),
        https: { verify_incoming: false },
        internal_rpc: { verify_server_hostname: true },
      },
      ...this.#options.config,
    };
  }
}
