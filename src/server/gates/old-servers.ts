/**
 * Handles Raft peers that run a Consul before 1.16. A cluster of Rollcall 3.0.0 can have servers of
 * Consul 1.8, which stop at the first log command that they do not know.
 *
 * The LAN pool refuses such servers (`agent/pools/old-server-filter.ts`), so a leader never adds
 * one. For a peer that is in the Raft configuration already, gossip shows only that it is running,
 * because any member can forge a version. The catalog and the data directory show that it is old.
 *
 * - A server stops if it finds an old peer running within a minute of its start. Later it does not,
 *   because the return of an old peer would then stop all servers at once.
 * - A leader writes nothing while it has an old peer. It removes that peer, which can join again
 *   after its upgrade. If the cluster's quorum needs a running old peer, the leader stops instead.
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
  readonly pool: Pick<ServerPool, "refusalAsOldOf" | "storedVersionOf">;
  /** Stops this server. */
  readonly onFailure: (message: string) => void;
}

interface OldPeer {
  readonly id: string;
  /** The error text, which has the peer's name and the way to upgrade it. */
  readonly problem: string;
}

export class OldServers implements Disposable {
  readonly #options: OldServersOptions;
  readonly #stopping = new AbortController();
  readonly #timer: Disposable;

  constructor(options: OldServersOptions) {
    this.#options = options;
    const { clock, onFailure } = options;
    const endsAt = clock.now() + START_MS;
    this.#timer = every(clock, POLL_MS, () => {
      const problem = this.#findRunning();
      if (problem !== undefined || clock.now() >= endsAt) this.#timer[Symbol.dispose]();
      if (problem !== undefined) onFailure(problem);
    });
  }

  /**
   * Resolves once this leader has no old peer, or has lost its leadership. Call it after the
   * committed entries are applied, and before the first write.
   *
   * @throws {RollcallError} if Raft refuses the removal; an `AbortError` if this server stops
   */
  async awaitNone(): Promise<void> {
    const { clock, logger, consensus } = this.#options;
    const { term } = consensus;
    const startedAt = clock.now();
    for (const { problem } of this.#findInCatalog()) {
      logger.warn("This leader accepts no calls while a Raft peer is too old", { problem });
    }

    const { signal } = this.#stopping;
    while (consensus.isLeader && consensus.term === term) {
      const peers = this.#findInCatalog();
      if (peers.length === 0) return;
      // Wait first, because the pool may be about to report that a peer was upgraded.
      if (clock.now() - startedAt >= SILENCE_MS) await this.#resolve(peers);
      await pause(clock, POLL_MS, signal);
      signal.throwIfAborted();
    }
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
    this.#stopping.abort();
  }

  /** Takes one step toward a leader without old peers. */
  async #resolve(peers: readonly OldPeer[]): Promise<void> {
    const { logger, nodeId, consensus, lookup, pool, onFailure } = this.#options;
    const isSilent = (id: string): boolean => consensus.lastResponseMs(id) >= SILENCE_MS;
    // The pool remembers a refusal even after it has admitted the upgraded server.
    const isRefused = (id: string): boolean =>
      lookup.byId(id)?.status !== "alive" && pool.refusalAsOldOf(id) !== undefined;
    // A peer that responds, and that the pool has not met yet, may have been upgraded.
    const peer = peers.find(({ id }) => isSilent(id) || isRefused(id));
    if (peer === undefined) return;

    const voters = consensus.members.filter(({ id, isVoter }) => isVoter && id !== peer.id);
    const usable = voters.filter(({ id }) => id === nodeId || !(isSilent(id) || isRefused(id)));
    if (usable.length > voters.length / 2) {
      logger.warn("Removing an old server from the Raft peers", { problem: peer.problem });
      await consensus.change({ kind: "remove", id: peer.id });
    } else {
      onFailure(peer.problem);
      this.#stopping.abort();
    }
  }

  /** Returns the Raft peers that are not alive in the pool. */
  #findAbsent(): readonly RaftMember[] {
    const { nodeId, consensus, lookup } = this.#options;
    return consensus.members.filter(
      ({ id }) => id !== nodeId && lookup.byId(id)?.status !== "alive",
    );
  }

  /**
   * Returns the error text for a running old peer. A server cannot follow an old leader, so its
   * catalog can be empty. A peer about which it has stored nothing then counts as old.
   */
  #findRunning(): string | undefined {
    const { pool } = this.#options;
    for (const { id } of this.#findAbsent()) {
      const problem = pool.refusalAsOldOf(id);
      if (problem === undefined) continue;
      const known = [pool.storedVersionOf(id), this.#catalogEntryOf(id)?.version];
      const versions = known.filter((version) => version !== undefined);
      if (versions.length === 0 || !versions.every(isSupportedConsul)) return problem;
    }
    return undefined;
  }

  /** Returns the old peers, running or not. A leader's catalog is complete, so it decides. */
  #findInCatalog(): readonly OldPeer[] {
    return this.#findAbsent().flatMap(({ id }) => {
      const { name = "", version } = this.#catalogEntryOf(id) ?? {};
      if (version === undefined || isSupportedConsul(version)) return [];
      return [{ id, problem: oldServerText(name, version) }];
    });
  }

  #catalogEntryOf(id: string): { name: string; version: string | undefined } | undefined {
    const view = this.#options.store.view();
    const entry = view.instances(CONSUL_SERVICE).find(({ Node }) => view.node(Node)?.ID === id);
    return entry && { name: entry.Node, version: entry.Service.Meta?.["version"] };
  }
}
