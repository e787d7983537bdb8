/**
 * Health checks of external nodes: nodes without an agent, registered in the catalog with the
 * metadata `external-node = "true"`. The servers divide these nodes among themselves. Consul needs
 * consul-esm for this; while a healthy consul-esm is registered, the servers do not monitor these
 * nodes.
 */
import { createHash } from "node:crypto";
import { REAP_INTERVAL_MS, Timetable } from "../../checks/index.ts";
import { EXTERNAL_NODE_META, sameRecord, type Node } from "../../model/index.ts";
import { every } from "../../platform/index.ts";
import {
  ExternalNode,
  watchCatalog,
  type ExternalNodeOptions,
  type WatchOptions,
} from "./external-node.ts";

const EXTERNAL = { [EXTERNAL_NODE_META]: "true" } as const;
const HEALTHY_ESM = {
  ServiceName: "consul-esm",
  ServiceTags: [],
  NodeMetaFilters: {},
  Status: "passing",
} as const;

export interface ExternalNodesOptions extends Omit<ExternalNodeOptions, "timetable"> {
  readonly ownName: string;
  /** Returns the names of all alive servers that monitor external nodes, including this one. */
  readonly servers: () => readonly string[];
}

export class ExternalNodes implements Disposable {
  readonly #options: ExternalNodesOptions;
  readonly #timetable: Timetable;
  readonly #abort = new AbortController();
  readonly #reaper: Disposable;
  #nodes: readonly Node[] = [];
  /** Whether a healthy consul-esm is registered; undefined until the catalog was read. */
  #hasEsm: boolean | undefined;
  #isRebalancing = false;
  #hasChanged = false;
  readonly #monitored = new Map<string, { readonly node: Node; readonly monitor: ExternalNode }>();

  constructor(options: ExternalNodesOptions) {
    this.#options = options;
    const { clock, random } = options.platform;
    this.#timetable = new Timetable(options.platform, random.fork("timetable for external nodes"));
    void this.#watchNodes();
    void this.#watchEsm();
    this.#reaper = every(clock, REAP_INTERVAL_MS, () => {
      for (const { monitor } of this.#monitored.values()) void monitor.reap();
    });
  }

  /** Starts and stops monitoring nodes after a change of the servers or the nodes. */
  rebalance(): void {
    this.#hasChanged = true;
    if (!this.#isRebalancing) void this.#rebalanceUntilCurrent();
  }

  async #rebalanceUntilCurrent(): Promise<void> {
    this.#isRebalancing = true;
    while (this.#hasChanged && !this.#abort.signal.aborted) {
      this.#hasChanged = false;
      await this.#updateMonitors();
    }
    this.#isRebalancing = false;
  }

  async #updateMonitors(): Promise<void> {
    const {
      servers,
      ownName,
      logger,
      platform: { scheduler },
    } = this.#options;
    // `servers` searches all members of the pool, so call it only if there are external nodes.
    const names = this.#nodes.length === 0 ? [] : servers().toSorted();
    const wanted = new Map<string, Node>();
    for (const node of this.#hasEsm === false ? this.#nodes : []) {
      await scheduler.yield("bulk", "external nodes");
      if (responsibleServer(node.Node, names) === ownName) wanted.set(node.Node, node);
    }
    for (const [name, { node, monitor }] of this.#monitored) {
      await scheduler.yield("bulk", "external nodes");
      const next = wanted.get(name);
      if (next !== undefined && sameRecord(next, node)) continue;
      monitor[Symbol.dispose]();
      this.#monitored.delete(name);
    }
    const before = this.#monitored.size;
    const options = { ...this.#options, timetable: this.#timetable };
    for (const [name, node] of wanted) {
      await scheduler.yield("bulk", "external nodes");
      if (this.#monitored.has(name) || this.#abort.signal.aborted) continue;
      this.#monitored.set(name, { node, monitor: new ExternalNode(options, node) });
    }
    if (this.#monitored.size !== before) {
      logger.info("Monitoring external nodes", { count: this.#monitored.size });
    }
  }

  [Symbol.dispose](): void {
    this.#abort.abort(new Error("the agent is shutting down"));
    this.#reaper[Symbol.dispose]();
    for (const { monitor } of this.#monitored.values()) monitor[Symbol.dispose]();
    this.#monitored.clear();
  }

  get #watchOptions(): WatchOptions {
    const { platform, logger, serverToken } = this.#options;
    return { clock: platform.clock, logger, serverToken, signal: this.#abort.signal };
  }

  async #watchNodes(): Promise<void> {
    const { delegate } = this.#options;
    const { signal } = this.#abort;
    await watchCatalog(
      this.#watchOptions,
      (options) =>
        delegate.call("Catalog.ListNodes", { ...options, NodeMetaFilters: EXTERNAL }, { signal }),
      ({ Nodes }) => {
        this.#nodes = Nodes;
        this.rebalance();
      },
    );
  }

  async #watchEsm(): Promise<void> {
    const { delegate, logger } = this.#options;
    const { signal } = this.#abort;
    await watchCatalog(
      this.#watchOptions,
      (options) => delegate.call("Health.ServiceNodes", { ...options, ...HEALTHY_ESM }, { signal }),
      ({ Nodes }) => {
        const hasEsm = Nodes.length > 0;
        if (hasEsm && this.#hasEsm !== true) {
          logger.info("Not monitoring external nodes: a healthy consul-esm is registered");
        }
        this.#hasEsm = hasEsm;
        this.rebalance();
      },
    );
  }
}

/**
 * Returns the server that monitors a node: the one whose name and the node's give the highest hash
 * (rendezvous hashing; Thaler, Ravishankar, 1998). When a server joins or leaves, only its own
 * nodes move.
 *
 * @returns undefined without servers
 */
export function responsibleServer(node: string, servers: readonly string[]): string | undefined {
  let best: { readonly server: string; readonly weight: string } | undefined;
  for (const server of servers) {
    const weight = createHash("sha256").update(`${server}\0${node}`).digest("hex");
    if (best === undefined || weight > best.weight) best = { server, weight };
  }
  return best?.server;
}
