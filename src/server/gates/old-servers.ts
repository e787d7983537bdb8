/**
 * Handles Raft peers that run a Consul before 1.16. A cluster of Rollcall 3.0.0 can have servers of
 * Consul 1.8, which stop at the first log command that they do not know.
 *
 * The LAN pool refuses such servers (`agent/pools/pool-admission.ts`), so a leader never adds one.
 * A peer that is in the Raft configuration already is old if it is not alive in the pool, and the
 * catalog has an old version for it. Gossip alone never makes a peer old, because any member can
 * forge it.
 *
 * - A server that finds an old peer running within a minute of its start stops. A server that has run
 *   for longer does not, because the return of an old peer would then stop all servers at once.
 * - A leader writes nothing while it has an old peer. It transfers the leadership to an old voter
 *   that is running, and removes other old peers, which can join again after their upgrade.
 */
import { CONSUL_SERVICE, isSupportedConsul, oldServerText } from "../../model/index.ts";
import { every, pause, type Clock, type Logger } from "../../platform/index.ts";
import type { Consensus, RaftMember } from "../consensus/consensus.ts";
import type { ServerLookup } from "../routing/server-lookup.ts";
import type { ServerPool } from "../routing/server-pool.ts";
import type { Store } from "../state/index.ts";

const POLL_MS = 500;
/** The time after its start in which a server stops because of an old peer. */
const START_MS = 60_000;
/** The time without a response to the leader after which an old peer counts as dead. */
const SILENCE_MS = 5000;

export interface OldServersOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly nodeId: string;
  readonly store: Pick<Store, "view">;
  readonly consensus: Consensus;
  readonly lookup: Pick<ServerLookup, "byId">;
  readonly pool: Pick<ServerPool, "hasRefusedAsOld">;
  /** Stops this server. */
  readonly onFailure: (message: string) => void;
}

interface OldPeer extends RaftMember {
  /** The error text, which has the peer's name and the way to upgrade it. */
  readonly problem: string;
}

export class OldServers implements Disposable {
  readonly #options: OldServersOptions;
  readonly #stopping = new AbortController();
  readonly #timer: Disposable;

  constructor(options: OldServersOptions) {
    this.#options = options;
    const { clock, consensus, pool, onFailure } = options;
    const endsAt = clock.now() + START_MS;
    this.#timer = every(clock, POLL_MS, () => {
      // A server that is behind can have a configuration from before the peer's removal.
      const peers = consensus.condition.kind === "current" ? this.#find() : [];
      const running = peers.find(({ id }) => pool.hasRefusedAsOld(id));
      if (running !== undefined || clock.now() >= endsAt) this.#timer[Symbol.dispose]();
      if (running !== undefined) onFailure(running.problem);
    });
  }

  /**
   * Resolves once this leader has no old peer, or has lost its leadership. Call it after the
   * committed entries are applied, and before the first write.
   *
   * @throws {RollcallError} if Raft refuses the removal or the transfer
   */
  async awaitNone(): Promise<void> {
    const { clock, logger, consensus } = this.#options;
    const { term } = consensus;
    const startedAt = clock.now();
    for (const { problem } of this.#find()) {
      logger.warn("This leader accepts no calls while a Raft peer is too old", { problem });
    }

    const { signal } = this.#stopping;
    while (consensus.isLeader && consensus.term === term && !signal.aborted) {
      const peers = this.#find();
      if (peers.length === 0) return;
      // Wait first, because the pool may be about to report that a peer was upgraded.
      if (clock.now() - startedAt >= SILENCE_MS) await this.#resolve(peers);
      await pause(clock, POLL_MS, signal);
    }
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
    this.#stopping.abort();
  }

  /** Takes one step toward a leader without old peers. */
  async #resolve(peers: readonly OldPeer[]): Promise<void> {
    const { logger, consensus, pool } = this.#options;
    const isSilent = ({ id }: OldPeer): boolean => consensus.lastResponseMs(id) >= SILENCE_MS;
    // A peer that responds, and that the pool has not met yet, may have been upgraded.
    const certain = peers.filter((peer) => isSilent(peer) || pool.hasRefusedAsOld(peer.id));
    // The removal of a running voter could cost the quorum.
    const voter = certain.find((peer) => peer.isVoter && !isSilent(peer));
    const [peer] = certain;
    if (voter !== undefined) {
      logger.error("Transferring the leadership to an old server", { problem: voter.problem });
      await consensus.transferLeadership(voter.id);
    } else if (peer !== undefined) {
      logger.warn("Removing an old server from the Raft peers", { problem: peer.problem });
      await consensus.change({ kind: "remove", id: peer.id });
    }
  }

  #find(): readonly OldPeer[] {
    const { nodeId, store, consensus, lookup } = this.#options;
    const absent = consensus.members.filter(
      ({ id }) => id !== nodeId && lookup.byId(id)?.status !== "alive",
    );
    if (absent.length === 0) return [];

    const view = store.view();
    return view.instances(CONSUL_SERVICE).flatMap(({ Node, Service }) => {
      const peer = absent.find(({ id }) => id === view.node(Node)?.ID);
      const version = Service.Meta?.["version"];
      if (peer === undefined || version === undefined || isSupportedConsul(version)) return [];
      return [{ ...peer, problem: oldServerText(Node, version) }];
    });
  }
}
