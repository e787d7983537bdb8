/**
 * Starts clusters of each product, with the same settings for Rollcall, Consul and the bare
 * program.
 */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { nonEmpty, required } from "../../scripts/required.ts";
import { ControlGroup, type Limits } from "./control-group.ts";
import { Program, type Command } from "./processes.ts";
import { send, waitFor } from "./requests.ts";
import { kvApiOf, type KvApi } from "./workload-data.ts";
import type { Context, Product } from "./workload.ts";

/** Each cluster has its own addresses, so that several can run at once. */
let lastSubnet = 0;

/** The numbers of agents, and whether they run with `-dev`. */
interface ClusterShape {
  readonly servers?: number;
  /** The number of servers that elect the first leader. The others join it. Default: all voters. */
  readonly bootstrapServers?: number;
  /** How many of the servers are read replicas. They come last. */
  readonly replicas?: number;
  /** The limits of each agent. */
  readonly limits?: Limits;
  /** Whether the agents keep the default `raft_multiplier`. Default: only if they are limited. */
  readonly hasDefaultTimeouts?: boolean;
  readonly clients?: number;
  readonly isDev?: boolean;
}

export class Agent {
  readonly cluster: Cluster;
  readonly name: string;
  readonly isServer: boolean;
  readonly address: string;
  readonly isEtcd: boolean;
  readonly url: string;
  readonly dataDir: string;
  #program: Program | undefined;
  #group: ControlGroup | undefined;

  constructor(cluster: Cluster, place: number) {
    this.cluster = cluster;
    this.name = `agent-${place}`;
    this.isServer = place < cluster.serverCount;
    this.address = `127.8.${cluster.subnet}.${place + 1}`;
    this.isEtcd = cluster.product.name === "etcd";
    this.url = `http://${this.address}:${this.isEtcd ? 2379 : 8500}`;
    this.dataDir = join(cluster.directory, this.name);
  }

  /** The process of the last start. */
  get program() {
    return required(this.#program, `the process of ${this.name}`);
  }

  start() {
    const args = this.isEtcd ? this.#etcdArguments() : this.#agentArguments();
    const { product, limits, subnet } = this.cluster;
    const command: Command = [...product.command, ...args];
    if (limits) this.#group = new ControlGroup(`${subnet}-${this.name}`, limits);
    this.#program = new Program(this.#group?.wrap(command) ?? command, `${this.dataDir}.log`);
  }

  /** Kills the agent, if it was started. */
  async stop() {
    await this.#program?.stop();
    this.#group?.remove();
  }

  #agentArguments() {
    const { agents, servers, isDev, bootstrapCount, voterCount, hasDefaultTimeouts } = this.cluster;
    const durable = {
      data_dir: this.dataDir,
      ...(!hasDefaultTimeouts && { performance: { raft_multiplier: 1 } }),
      retry_interval: "1s",
      ...(agents.length > 1 && { retry_join: servers.map(({ address }) => `${address}:8301`) }),
      ...(this.isServer && { server: true }),
      ...(servers.indexOf(this) >= voterCount && { read_replica: true }),
      ...(agents.indexOf(this) < bootstrapCount && { bootstrap_expect: bootstrapCount }),
    };
    const config = {
      node_name: this.name,
      bind_addr: this.address,
      client_addr: this.address,
      log_level: "WARN",
      disable_update_check: true,
      limits: { http_max_conns_per_client: 10_000 },
      ...(!isDev && durable),
    };
    writeFileSync(`${this.dataDir}.json`, JSON.stringify(config));
    return ["agent", ...(isDev ? ["-dev"] : []), "-config-file", `${this.dataDir}.json`];
  }

  #etcdArguments() {
    const peerUrl = ({ address }: Agent) => `http://${address}:2380`;
    return Object.entries({
      name: this.name,
      "data-dir": this.dataDir,
      logger: "zap",
      "log-level": "error",
      "listen-client-urls": this.url,
      "advertise-client-urls": this.url,
      "listen-peer-urls": peerUrl(this),
      "initial-advertise-peer-urls": peerUrl(this),
      "initial-cluster": this.cluster.servers.map((one) => `${one.name}=${peerUrl(one)}`).join(),
    }).map(([flag, value]) => `--${flag}=${value}`);
  }

  async isLeader() {
    if (!this.isEtcd) {
      const response = await send(this.url, { path: "/v1/status/leader", timeout: 1000 });
      return response.json<string>() === `${this.address}:8300`;
    }
    const request = { method: "POST", path: "/v3/maintenance/status", body: "{}", timeout: 1000 };
    const { leader, header } = (await send(this.url, request)).json<{
      leader: string;
      header: { member_id: string };
    }>();
    return leader === header.member_id;
  }

  /** Waits until a write through this agent is acknowledged. */
  async waitUntilWritable() {
    const request = { ...this.cluster.kv.put("ready", "yes"), timeout: 2000 };
    await waitFor(`a write at ${this.cluster.product.name}`, () => send(this.url, request));
  }
}

export class Cluster {
  readonly product: Product;
  readonly kv: KvApi;
  readonly isDev: boolean;
  readonly subnet: number;
  readonly serverCount: number;
  readonly voterCount: number;
  readonly bootstrapCount: number;
  readonly limits: Limits | undefined;
  readonly hasDefaultTimeouts: boolean;
  readonly directory: string;
  /** The servers, followed by the client agents. */
  readonly agents: readonly [Agent, ...Agent[]];
  readonly servers: readonly [Agent, ...Agent[]];

  constructor(
    product: Product,
    directory: string,
    {
      servers = 1,
      replicas = 0,
      bootstrapServers = servers - replicas,
      limits,
      hasDefaultTimeouts = limits !== undefined,
      clients = 0,
      isDev = false,
    }: ClusterShape = {},
  ) {
    this.product = product;
    this.kv = kvApiOf(product);
    this.isDev = isDev;
    this.subnet = ++lastSubnet;
    this.serverCount = servers;
    this.voterCount = servers - replicas;
    this.limits = limits;
    this.hasDefaultTimeouts = hasDefaultTimeouts;
    this.bootstrapCount = bootstrapServers;
    this.directory = join(directory, `${product.name}-${this.subnet}`);
    mkdirSync(this.directory);
    this.agents = nonEmpty(
      Array.from({ length: servers + clients }, (_, place) => new Agent(this, place)),
    );
    this.servers = nonEmpty(this.agents.slice(0, servers));
  }

  /** Starts all agents, and waits until each accepts writes. */
  async start() {
    for (const agent of this.agents) agent.start();
    await this.leader();
    for (const agent of this.agents) await agent.waitUntilWritable();
    return this;
  }

  leader() {
    return waitFor(`a leader of ${this.product.name}`, async () => {
      for (const server of this.servers) {
        if (await server.isLeader().catch(() => false)) return server;
      }
    }).catch((error: Error) => {
      throw new Error(`${error.message}\n${this.servers[0].program.endOfLog()}`);
    });
  }

  async follower() {
    const leader = await this.leader();
    return required(
      this.servers.find((server) => server !== leader),
      "a follower",
    );
  }

  /** Returns the last client agent. */
  client() {
    return required(this.agents.slice(this.serverCount).at(-1), "a client agent");
  }

  cpuSeconds() {
    return this.agents.reduce((total, { program }) => total + program.cpuSeconds(), 0);
  }

  async stop() {
    await Promise.all(this.agents.map((agent) => agent.stop()));
    rmSync(this.directory, { recursive: true, force: true });
  }
}

/** Starts a cluster of each product at the same time. */
export const startClusters = (
  products: readonly Product[],
  directory: string,
  options?: ClusterShape,
) => Promise.all(products.map((product) => new Cluster(product, directory, options).start()));

/**
 * Calls `measure` once per round, each time with a new cluster of each product. Two processes of
 * one build can differ by a quarter for their whole lives, which rounds in the same processes
 * would hide.
 */
export async function forEachRound(
  { products, directory, rounds }: Context,
  shape: ClusterShape,
  measure: (clusters: readonly Cluster[], round: number) => Promise<void>,
) {
  for (let round = 1; round <= rounds; round++) {
    const clusters = await startClusters(products, directory, shape);
    await measure(clusters, round);
    await Promise.all(clusters.map((cluster) => cluster.stop()));
  }
}
