/**
 * Reconciles the Raft peers with the servers of the LAN pool (Consul: agent/consul/leader.go,
 * `joinConsulServer` and `removeConsulServer`). A new server is added as a nonvoter, which
 * autopilot promotes later. A server that left or became a client agent is removed. A server with a
 * new address keeps its vote.
 */
import { messageOf, refused } from "../../errors/index.ts";
import { RepeatLimit, SerialQueue, type Clock, type Logger } from "../../platform/index.ts";
import type { KnownServer } from "../../rpc/index.ts";
import type { Consensus } from "../consensus/consensus.ts";
import type { MissingFeature } from "../gates/feature-gates.ts";

/**
 * Time between the leave of a server and its removal, in which the server can refute a forged
 * message. A leaving server waits longer for its removal. A refused removal is repeated at the same
 * interval.
 */
const REMOVAL_DELAY_MS = 2000;

type NamedNode = Pick<KnownServer, "id" | "name">;

export interface RaftPeerReconcilerOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly consensus: Consensus;
  readonly ownId: string;
  /** Returns all servers of the LAN pool that have not left. */
  readonly servers: () => readonly KnownServer[];
  /** Removes a peer if that is safe; otherwise returns the reason against it. */
  readonly remove: (id: string) => Promise<string | undefined>;
  /** Returns a feature of the state that the server does not know. */
  readonly featureMissingOn: (server: KnownServer) => MissingFeature | undefined;
  /** Whether a server without a cluster ID has the log of another cluster. Default: never. */
  readonly hasOtherLog?: (server: KnownServer) => Promise<boolean>;
}

export class RaftPeerReconciler implements Disposable {
  readonly #options: RaftPeerReconcilerOptions;
  /** Timers of removals, by server ID. */
  readonly #removals = new Map<string, Disposable>();
  readonly #warnings: RepeatLimit;
  readonly #queue = new SerialQueue();
  #isClosed = false;

  constructor(options: RaftPeerReconcilerOptions) {
    this.#options = options;
    this.#warnings = new RepeatLimit(options.clock);
  }

  /**
   * Adds a server that is alive. Removes one that left after `REMOVAL_DELAY_MS`, unless it returns.
   */
  async reconcile(server: KnownServer): Promise<void> {
    if (server.status === "left" || server.status === "reaped") this.removeLater(server);
    else if (server.status === "alive") await this.#enqueue(() => this.#add(server));
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    for (const timer of this.#removals.values()) timer[Symbol.dispose]();
    this.#removals.clear();
  }

  /**
   * Removes the peer with this node ID after `REMOVAL_DELAY_MS`, unless it is a live server then.
   */
  removeLater(server: NamedNode): void {
    const { id } = server;
    const isPeer = this.#options.consensus.members.some((member) => member.id === id);
    if (!isPeer || this.#removals.has(id) || this.#isClosed) return;
    const timer = this.#options.clock.after(REMOVAL_DELAY_MS, () => {
      this.#removals.delete(id);
      void this.#enqueue(() => this.#remove(server));
    });
    this.#removals.set(id, timer);
  }

  #enqueue(work: () => Promise<void>): Promise<void> {
    return this.#queue.run(async () => {
      if (!this.#options.consensus.isLeader) return;
      try {
        await work();
      } catch (error) {
        this.#options.logger.error("failed to change raft peer", { error: messageOf(error) });
      }
    });
  }

  async #add(server: KnownServer): Promise<void> {
    const { name, id, address, tags } = server;
    const { consensus, logger, servers, featureMissingOn } = this.#options;
    const missing = featureMissingOn(server);
    if (missing !== undefined) {
      const fields = { name, version: tags.Version, ...missing };
      if (!consensus.members.some((member) => member.id === id)) {
        logger.error(
          "The server is too old for the state of this cluster, and is not added as a Raft peer. Upgrade it, or remove the feature from all records.",
          fields,
        );
        return;
      }
      // A server that is already a peer only causes a warning. Its removal could cost the quorum,
      // and Consul versions between 1.16 and 1.22 know some of the features.
      logger.warn(
        "A Raft peer may be too old for this cluster's state and could lose data. Upgrade or remove it.",
        fields,
      );
    }
    // A server with a cluster ID belongs to this cluster, because it would be foreign otherwise.
    if (tags.Bootstrap && tags.ClusterID === undefined && this.#isSecondBootstrap(id)) return;
    if (
      !consensus.members.some((member) => member.id === id) &&
      (await this.#options.hasOtherLog?.(server))
    ) {
      logger.error(
        "The server has the data of another cluster, and is not added as a Raft peer. To add it, start it with an empty data directory.",
        { name },
      );
      return;
    }
    for (const other of consensus.members) {
      if (other.address !== address) continue;
      if (other.id === id) return;
      // The previous server at this address is gone, unless the pool knows it at another address.
      const moved = servers().find((one) => one.id === other.id && one.address !== address);
      if (moved === undefined) {
        const refusal = await this.#options.remove(other.id);
        if (refusal !== undefined) throw refused(`cannot replace the peer ${address}: ${refusal}`);
        logger.info("removed server with duplicate address", { address });
      } else await this.#move(moved);
    }
    logger.info("adding raft peer", { name, id, address });
    await consensus.change({ kind: "addNonvoter", id, address });
  }

  /**
   * Frees the previous address of a peer, since no two peers can have the same one. If servers have
   * exchanged their addresses, its new one is taken too: then it has port 0 until it is reconciled
   * itself. Raft connects to the address in the pool meanwhile.
   */
  async #move({ id, address }: KnownServer): Promise<void> {
    const { consensus } = this.#options;
    const isTaken = consensus.members.some((member) => member.address === address);
    const free = isTaken ? address.replace(/\d+$/, "0") : address;
    await consensus.change({ kind: "addNonvoter", id, address: free });
  }

  async #remove({ id, name }: NamedNode): Promise<void> {
    const { logger, servers, remove } = this.#options;
    // The server may be back, possibly under another name.
    if (servers().some((server) => server.id === id && server.status === "alive")) return;

    const reason = await remove(id).catch(messageOf);
    if (reason === undefined) return;
    if (this.#warnings.admit(id) !== undefined) {
      logger.warn("A server that has left stays a Raft peer for now", { name, reason });
    }
    this.removeLater({ id, name });
  }

  /**
   * Whether another server has `bootstrap` set too. Each would form its own cluster, and joining
   * them would lose the state of one.
   */
  #isSecondBootstrap(id: string): boolean {
    const { servers, logger, ownId } = this.#options;
    const other = servers().find((server) => server.id !== id && server.tags.Bootstrap);
    if (other === undefined || id === ownId) return false;
    logger.error(
      "Two nodes are in bootstrap mode. Only one node should be in bootstrap mode, not adding Raft peer.",
      { node_to_add: id, other: other.name },
    );
    return true;
  }
}
