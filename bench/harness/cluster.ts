/**
 * Starts clusters of each product, with the same settings for Rollcall, Consul and the bare
 * program.
 */
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { required } from "../../scripts/required.ts";
import { parseLayout, Starter, type Place, type Plan } from "../../test/interop/harness/starter.ts";
import type { Limits } from "./control-group.ts";
import { COMMON_CONFIG, MeasuredAgent } from "./measured-agent.ts";
import { send, waitFor } from "./requests.ts";
import { kvApiOf, type KvApi } from "./workload-data.ts";
import type { Context, Product } from "./workload.ts";

/** Each cluster has its own addresses, so that several can run at once. */
let lastSubnet = 0;

/** How the agents of a layout run. */
interface ClusterOptions {
  /** The number of servers that elect the first leader. The others join it. Default: all voters. */
  readonly bootstrapCount?: number;
  /** The limits of each agent. */
  readonly limits?: Limits;
  /** Whether the agents keep the default `raft_multiplier`. Default: only if they are limited. */
  readonly hasDefaultTimeouts?: boolean;
  /** Whether the agents run with `-dev`. */
  readonly isDev?: boolean;
}

/** In a layout, the names of read replicas start with "r". They come last among the servers. */
const isReplica = ({ name }: { readonly name: string }) => name.startsWith("r");

export class Agent extends MeasuredAgent {
  readonly cluster: Cluster;
  readonly isEtcd: boolean;
  readonly url: string;
  readonly dataDir: string;
  readonly #isReplica: boolean;

  constructor(cluster: Cluster, place: Place) {
    super({ ...place, name: `agent-${cluster.agents.length}` }, cluster.options.limits);
    this.cluster = cluster;
    this.isEtcd = cluster.product.name === "etcd";
    this.url = `http://${this.address}:${this.isEtcd ? 2379 : 8500}`;
    this.dataDir = join(cluster.directory, this.name);
    this.#isReplica = isReplica(place);
  }

  start() {
    const { command } = this.cluster.product;
    const log = `${this.dataDir}.log`;
    if (this.isEtcd) return this.spawn([...command, ...this.#etcdArguments()], log);

    const {
      limits,
      hasDefaultTimeouts = limits !== undefined,
      isDev = false,
    } = this.cluster.options;
    const durable = {
      data_dir: this.dataDir,
      ...(!hasDefaultTimeouts && { performance: { raft_multiplier: 1 } }),
      retry_interval: "1s",
      ...(this.#isReplica && { read_replica: true }),
    };
    this.startWith(command, this.dataDir, { ...COMMON_CONFIG, ...(!isDev && durable) }, { isDev });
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

export class Cluster extends Starter<Agent> {
  declare readonly servers: [Agent, ...Agent[]];
  readonly product: Product;
  readonly kv: KvApi;
  readonly options: ClusterOptions;
  readonly directory: string;

  /** @param layout such as `s1 s2 s3 r1 c1` */
  constructor(product: Product, directory: string, layout = "s1", options: ClusterOptions = {}) {
    super();
    const subnet = ++lastSubnet;
    this.product = product;
    this.kv = kvApiOf(product);
    this.options = options;
    this.directory = join(directory, `${product.name}-${subnet}`);
    mkdirSync(this.directory);

    const { servers, clients } = parseLayout(layout);
    const isAlone = servers.length + clients.length === 1;
    const plan: Plan = {
      bootstrapCount: options.bootstrapCount ?? servers.filter((one) => !isReplica(one)).length,
      addressOf: (number) => `127.8.${subnet}.${number}`,
      // The bare program takes the first address for its leader, so each agent lists all servers.
      peers: (addresses) => (isAlone ? [] : addresses.map((address) => `${address}:8301`)),
    };
    this.add({ servers, clients }, plan);
  }

  protected create(place: Place) {
    return new Agent(this, place);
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
    return required(this.clients.at(-1), "a client agent");
  }

  cpuSeconds() {
    return this.agents.reduce((total, { program }) => total + program.cpuSeconds(), 0);
  }

  async stop() {
    await this[Symbol.asyncDispose]();
    for (const { group } of this.agents) group?.remove();
    rmSync(this.directory, { recursive: true, force: true });
  }
}

/** Starts a cluster of each product at the same time. */
export const startClusters = (
  products: readonly Product[],
  directory: string,
  layout?: string,
  options?: ClusterOptions,
) => Promise.all(products.map((one) => new Cluster(one, directory, layout, options).start()));

/**
 * Calls `measure` once per round, each time with a new cluster of each product. Two processes of
 * one build can differ by a quarter for their whole lives, which rounds in the same processes
 * would hide.
 */
export async function forEachRound(
  { products, directory, rounds }: Context,
  layout: string,
  options: ClusterOptions,
  measure: (clusters: readonly Cluster[], round: number) => Promise<void>,
) {
  for (let round = 1; round <= rounds; round++) {
    const clusters = await startClusters(products, directory, layout, options);
    await measure(clusters, round);
    await Promise.all(clusters.map((cluster) => cluster.stop()));
  }
}
