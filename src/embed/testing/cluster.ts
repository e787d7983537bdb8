/**
 * A cluster in this process, in virtual time: real agents with simulated clocks, networks and
 * disks. The same seed and the same calls produce the same run.
 */
import { Client } from "@rollcall/client";
import { loadServer } from "../../agent/index.ts";
import { parseDuration, MILLISECOND } from "../../encoding/go/index.ts";
import { simPlatform, type LinkConditions, type SimPlatform } from "../../platform/sim/index.ts";
import type { Settings } from "../index.ts";
import { simRuntime, withVirtualTime } from "./sim-client.ts";
import { SimNode } from "./sim-node.ts";
import { VirtualTime } from "./virtual-time.ts";

/** The size and the settings of a simulated cluster. */
export interface ClusterOptions {
  /** Seed of all random numbers. Default 1. */
  readonly seed?: number | string;
  /** Number of servers, which are the first nodes. Default 3. */
  readonly servers?: number;
  /** Number of client agents. Default 0. */
  readonly clients?: number;
  /** Settings of all agents, as in a configuration file. */
  readonly settings?: Settings;
  /** Receives the agents' logs. */
  readonly log?: (node: string, line: string) => void;
}

const HTTP_PORT = 8500;
const CLIENT_HOST = "10.0.9.9";
/** DNS, the WAN pool and coordinates are disabled, to save time. */
const COMMON: Settings = { ports: { dns: -1, serf_wan: -1 }, disable_coordinates: true };

/** Starts the nodes `node-1`, `node-2`, … and resolves when a leader is elected. */
export async function startCluster(options: ClusterOptions = {}): Promise<Cluster> {
  await loadServer();
  // Loading takes real time. This call loads the client's undo, and sends nothing.
  const { history } = new Client({ address: "http://localhost", token: "" });
  await history.planUndo(1, { signal: AbortSignal.abort() }).catch(() => {});
  const cluster = new Cluster(options);
  await cluster.startNodes();
  return cluster;
}

/**
 * A cluster of real agents on simulated clocks, networks and disks. The same seed and the same
 * calls produce the same run.
 *
 * @example
 *   await using cluster = await startCluster({ servers: 3 });
 *   cluster.kill(await cluster.leader());
 *   const nextLeader = await cluster.leader();
 */
export class Cluster implements AsyncDisposable {
  readonly #world: SimPlatform;
  readonly #time: VirtualTime;
  readonly #nodes: ReadonlyMap<string, SimNode>;

  /** Creates the nodes without starting them. Programs call {@link startCluster} instead. */
  constructor({ seed = 1, servers = 3, clients = 0, settings = {}, log }: ClusterOptions) {
    this.#world = simPlatform({ seed });
    this.#time = new VirtualTime(this.#world.clock);
    const hosts = Array.from({ length: servers + clients }, (_, at) => `10.0.0.${at + 1}`);
    this.#nodes = new Map(
      hosts.map((host, at) => {
        const name = `node-${at + 1}`;
        const role = at < servers ? { server: true, bootstrap_expect: servers } : { server: false };
        const own = { ...COMMON, retry_join: hosts, retry_interval: "1s", ...role, ...settings };
        const node = { name, host, seed: String(seed), world: this.#world, settings: own, log };
        return [name, new SimNode(node)];
      }),
    );
  }

  /** Starts all nodes, and waits for a leader. {@link startCluster} has already called it. */
  async startNodes(): Promise<void> {
    const all = [...this.#nodes.values()];
    await this.#time.until(Promise.all(all.map((node) => node.start())));
    await this.leader();
  }

  /** The names of all nodes, with the servers first. */
  get nodes(): readonly string[] {
    return [...this.#nodes.keys()];
  }

  /** Milliseconds of virtual time since 1970. */
  get wallMs(): number {
    return this.#world.clock.wallMs();
  }

  /**
   * Returns a client of a node's API. Virtual time passes while one of its calls or elections is
   * pending, but not while a watch waits: pass `watch.next()` to `until`.
   */
  client(node = "node-1"): Client {
    const address = `http://${this.#node(node).host}:${HTTP_PORT}`;
    const runtime = simRuntime(this.#world, CLIENT_HOST);
    return withVirtualTime(new Client({ address, runtime }), this.#time);
  }

  /** Advances the clock: by milliseconds, or by a duration such as "90s" or "72h". */
  async advance(duration: number | string): Promise<void> {
    await this.#time.advance(typeof duration === "number" ? duration : durationMs(duration));
  }

  /**
   * Advances the clock until a promise is settled.
   *
   * @throws its rejection
   */
  until<T>(work: Promise<T>): Promise<T> {
    return this.#time.until(work);
  }

  /** Returns the leader, after waiting until there is one. */
  async leader(): Promise<string> {
    for (;;) {
      for (const { name, host, isUp } of this.#nodes.values()) {
        if (!isUp) continue;
        const leader = await this.client(name)
          .status.leader()
          .catch(() => undefined);
        // Other nodes can still report a leader that has failed.
        if (leader?.startsWith(`${host}:`) === true) return name;
      }
      await this.advance(POLL_MS);
    }
  }

  /**
   * Stops a node like a power failure: other nodes are not notified, and data that was not synced
   * to disk can be lost.
   */
  kill(node: string): void {
    this.#node(node).kill();
  }

  /** Starts a stopped node from its disk. */
  async start(node: string): Promise<void> {
    await this.#time.until(this.#node(node).start());
  }

  /** Makes a node leave the cluster, then stops it. */
  async leave(node: string): Promise<void> {
    await this.#time.until(this.#node(node).leave());
  }

  /** Separates these nodes from all others until disposed. */
  partition(...nodes: readonly string[]): Disposable {
    const isolated = nodes.map((name) => this.#node(name).host);
    const others = [...this.#nodes.values()].map(({ host }) => host);
    return this.#world.network.links.partition(
      isolated,
      others.filter((host) => !isolated.includes(host)),
    );
  }

  /** Suspends a node's process until disposed, as SIGSTOP does. */
  pause(node: string): Disposable {
    return this.#world.network.links.pause(this.#node(node).host);
  }

  /**
   * Sets the conditions of all links until disposed: `{ latency: { kind: "fixed", ms: 20 },
   * lossRatio: 0.1 }`.
   */
  degrade(conditions: LinkConditions): Disposable {
    return this.#world.network.links.everywhere(conditions);
  }

  /** Stops all nodes at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#time.close();
    for (const node of this.#nodes.values()) if (node.isUp) node.kill();
    await this.#world.clock.settle();
  }

  #node(name: string): SimNode {
    const node = this.#nodes.get(name);
    if (node === undefined) {
      throw new RangeError(`no node ${name}: there are ${this.nodes.join(", ")}`);
    }
    return node;
  }
}

const POLL_MS = 100;

function durationMs(text: string): number {
  const duration = parseDuration(text);
  if (duration === undefined) throw new RangeError(`invalid duration: ${text}`);
  return duration / MILLISECOND;
}
