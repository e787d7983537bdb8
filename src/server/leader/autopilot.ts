/**
 * Autopilot (Consul: agent/consul/autopilot): checks the health of servers, promotes nonvoters and
 * removes dead servers. A server is healthy if it is alive in the LAN pool, its log has the current
 * term and few missing entries, it had recent contact to the leader, and its condition is
 * `current`. A read replica is never promoted, and is demoted if it has a vote.
 *
 * Every change of the voters passes through `changeVoters`, and plan-voter-change.ts decides it.
 */
import { messageOf } from "../../errors/index.ts";
import { parseLastContact, MILLISECOND } from "../../encoding/go/index.ts";
import type { AutopilotConfig, ServerState } from "../../model/index.ts";
import { pause, RepeatLimit, SerialQueue, type Clock, type Logger } from "../../platform/index.ts";
import type { KnownServer, RaftStats } from "../../rpc/index.ts";
import {
  HEARTBEAT_INTERVAL_MS,
  REPLICA_CONTACT_MS,
  type Consensus,
} from "../consensus/consensus.ts";
import {
  isImpairedCondition,
  planVoterChange,
  type ObservedPeer,
  type VoterRequest,
} from "./plan-voter-change.ts";

const HEALTH_INTERVAL_MS = 2000;
/**
 * The time within which a server must have responded to Raft messages so as not to count as dead.
 */
const RESPONSIVE_MS = 2000;
/** The number of health checks between two rounds of promotions and removals. */
const CHECKS_PER_CLEANUP = 5;

const DIFFERENT = {
  Condition: "different",
  Reason: 'its state differs from that of a majority of the voters; run "rollcall operator verify"',
};

const STEP_MESSAGES = {
  addVoter: "Promoting server",
  demote: "Demoting server",
  remove: "removing server by ID",
} as const;

export interface AutopilotOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly consensus: Consensus;
  readonly config: () => AutopilotConfig;
  readonly servers: () => readonly KnownServer[];
  /**
   * Asks a server for the state of its Raft log.
   *
   * @throws if the server does not respond in time
   */
  readonly statsOf: (server: KnownServer, timeoutMs: number) => Promise<RaftStats>;
  /**
   * Whether the state of a server differs from that of a majority, and it does not repair itself.
   */
  readonly isWrong: (id: string) => boolean;
  /** Forces a failed member into the `left` state. */
  readonly forceLeave: (name: string) => Promise<void>;
  /** Receives, for each follower that responds, the time since its last contact to this leader. */
  readonly onContact: (lastContactMs: number) => void;
}

export class Autopilot implements Disposable {
  readonly #options: AutopilotOptions;
  #health = new Map<string, ServerState>();
  /** IDs of the servers that respond as read replicas. A tag can be outdated or forged. */
  #replicas = new Set<string>();
  readonly #warnings: RepeatLimit;
  #timer: Disposable | undefined;
  readonly #voterChanges = new SerialQueue();
  readonly #firstCheck = new AbortController();
  #checkCount = 0;
  #isClosed = false;

  constructor(options: AutopilotOptions) {
    this.#options = options;
    this.#warnings = new RepeatLimit(options.clock);
  }

  /** Checks the servers now and then every `HEALTH_INTERVAL_MS`. */
  async start(): Promise<void> {
    await this.#check();
    this.#firstCheck.abort();
  }

  /** Aborts after the first health check. Until then, all servers count as unhealthy. */
  get firstCheck(): AbortSignal {
    return this.#firstCheck.signal;
  }

  /** State of all Raft peers at the last health check. */
  get states(): readonly ServerState[] {
    const { consensus, servers, clock } = this.#options;
    return statesOf(consensus, servers(), clock).map((state) => {
      const checked = this.#health.get(state.ID) ?? state;
      // Use the current value of `Voter`, because it can have changed since the health check, and
      // operators wait for that change.
      return { ...checked, Voter: state.Voter };
    });
  }

  /**
   * Fulfills a request after all earlier ones, if that is safe. It also works before `start`.
   *
   * @returns the reason why the request is refused; undefined once the change is committed
   * @throws {RollcallError} if this server loses its leadership
   */
  changeVoters(request: VoterRequest): Promise<string | undefined> {
    return this.#voterChanges.run(() => this.#changeVoters(request));
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#firstCheck.abort();
    this.#timer?.[Symbol.dispose]();
  }

  async #check(): Promise<void> {
    const { clock, logger, consensus } = this.#options;
    const startedAt = clock.now();
    try {
      await this.#updateHealth();
      this.#checkCount += 1;
      if (this.#checkCount % CHECKS_PER_CLEANUP === 0 && !this.#isClosed && consensus.isLeader) {
        await this.#promote();
        await this.#removeForeign();
        await this.#prune();
        await this.#demote();
      }
    } catch (error) {
      logger.error("autopilot check failed", { error: messageOf(error) });
    }
    if (this.#isClosed) return;
    const delayMs = Math.max(0, startedAt + HEALTH_INTERVAL_MS - clock.now());
    this.#timer = clock.after(delayMs, () => void this.#check());
  }

  async #updateHealth(): Promise<void> {
    const { consensus, servers, config, clock, onContact } = this.#options;
    const known = servers();
    const states = statesOf(consensus, known, clock);
    // Read before the requests: waiting for an unresponsive server would make the others look late.
    const leader = { term: consensus.lastTerm, index: consensus.lastIndex };
    const byId = indexById(known);
    const stats = await Promise.all(states.map(({ ID }) => this.#statsOf(byId.get(ID))));

    const settings = config();
    const health = new Map<string, ServerState>();
    this.#replicas = new Set();
    for (const [i, state] of states.entries()) {
      const { ID } = state;
      const raft = stats[i];
      if (raft === undefined) {
        health.set(ID, { ...state, StableSinceMs: this.#stableSince(ID, false) });
        continue;
      }

      let lastContactMs = parseLastContact(raft.LastContact) ?? Infinity;
      if (lastContactMs === REPLICA_CONTACT_MS) {
        this.#replicas.add(ID);
        lastContactMs = state.Leader ? 0 : consensus.lastResponseMs(ID);
      } else if (lastContactMs > 0 && lastContactMs < Infinity) onContact(lastContactMs);

      const { Condition, Reason } = this.#options.isWrong(ID) ? DIFFERENT : raft;
      // A server with a quota of processor time is frozen for most of the time. When it runs again,
      // it can read this request before a heartbeat that has waited just as long. So the time until
      // its response does not count.
      const overdueMs = lastContactMs - HEARTBEAT_INTERVAL_MS - raft.responseMs;
      const Healthy =
        state.SerfStatus === "alive" &&
        Condition === "" &&
        raft.LastTerm === leader.term &&
        raft.LastIndex + Number(settings.MaxTrailingLogs) >= leader.index &&
        overdueMs <= settings.LastContactThreshold / MILLISECOND;
      health.set(ID, {
        ...state,
        LastContactMs: lastContactMs === Infinity ? 0 : lastContactMs,
        LastTerm: raft.LastTerm,
        LastIndex: raft.LastIndex,
        Healthy,
        Condition,
        Reason,
        StableSinceMs: this.#stableSince(ID, Healthy),
      });
    }

    this.#health = health;
  }

  async #statsOf(
    server: KnownServer | undefined,
  ): Promise<(RaftStats & { readonly responseMs: number }) | undefined> {
    if (server === undefined || server.status !== "alive") return undefined;
    const { clock, statsOf } = this.#options;
    const askedAt = clock.now();
    try {
      const stats = await statsOf(server, HEALTH_INTERVAL_MS);
      return { ...stats, responseMs: clock.now() - askedAt };
    } catch (error) {
      this.#options.logger.warn("error getting server health from server", {
        server: server.name,
        error: messageOf(error),
      });
      return undefined;
    }
  }

  #stableSince(id: string, isHealthy: boolean): number {
    const before = this.#health.get(id);
    return before?.Healthy === isHealthy ? before.StableSinceMs : this.#options.clock.wallMs();
  }

  /**
   * Performs the steps of a request. It plans again after each step, because a server can fail or
   * return while a step is committed.
   */
  async #changeVoters(request: VoterRequest): Promise<string | undefined> {
    const { consensus, config, logger } = this.#options;
    for (;;) {
      if (request.kind === "remove" || request.kind === "demote") {
        await this.#confirmVoters(request);
      }
      const peers = this.#observePeers();
      const { steps, refusal } = planVoterChange(peers, config(), request);
      const step = steps?.[0];
      if (step === undefined) return refusal;

      const name = peers.find(({ id }) => id === step.id)?.name ?? "";
      logger.info(STEP_MESSAGES[step.kind], { id: step.id, name });
      // A leader does not demote itself, but hands the leadership over. The next leader then
      // demotes it, and no election timeout is needed.
      const isOwnDemotion = step.kind === "demote" && step.id === consensus.leader?.id;
      await (isOwnDemotion ? consensus.transferLeadership() : consensus.change(step));
      if (step.id === request.id) return undefined;
    }
  }

  /**
   * Waits until each voter has either responded again or no longer counts as live. A voter that has
   * just crashed would otherwise count for the quorum that remains without the departing voter.
   */
  async #confirmVoters(departing: VoterRequest): Promise<void> {
    const { consensus, clock } = this.#options;
    const startedAt = clock.now();
    const isUncertain = (id: string): boolean => {
      const silenceMs = consensus.lastResponseMs(id);
      return silenceMs >= clock.now() - startedAt && silenceMs < RESPONSIVE_MS;
    };
    const voterIds = consensus.members.flatMap(({ id, isVoter }) => (isVoter ? id : []));
    if (!voterIds.includes(departing.id)) return;

    const remaining = voterIds.filter((id) => id !== departing.id);
    const { signal } = new AbortController();
    while (remaining.some(isUncertain)) await pause(clock, HEARTBEAT_INTERVAL_MS, signal);
  }

  /**
   * Returns the Raft peers. Responses to Raft messages decide whether a peer is live, because
   * gossip notices a failure only after seconds, and the end of a partition only after up to a
   * minute.
   */
  #observePeers(): readonly ObservedPeer[] {
    const { consensus, servers } = this.#options;
    const known = servers();
    const byId = indexById(known);
    const alive = known.filter(({ status }) => status === "alive");
    const usedAddresses = new Set(alive.map(({ address }) => address));

    return consensus.members.map((member) => {
      const { id, address } = member;
      const server = byId.get(id);
      // If the peer is not alive in gossip, but a live server has its address, the Raft responses
      // can come from that new server. They do not count for the peer then.
      const isReplaced = server?.status !== "alive" && usedAddresses.has(address);
      const isResponding = consensus.lastResponseMs(id) < RESPONSIVE_MS && !isReplaced;
      return {
        ...member,
        name: server?.name ?? address,
        isLive: id === consensus.leader?.id || isResponding,
        isImpaired: isImpairedCondition(this.#health.get(id)?.Condition),
      };
    });
  }

  /** Promotes nonvoters that have been healthy for `ServerStabilizationTime`. */
  async #promote(): Promise<void> {
    const { clock, config } = this.#options;
    const stableMs = config().ServerStabilizationTime / MILLISECOND;
    for (const state of this.#health.values()) {
      if (state.Voter || !state.Healthy || this.#replicas.has(state.ID)) continue;
      if (clock.wallMs() - state.StableSinceMs < stableMs) continue;
      await this.changeVoters({ kind: "promote", id: state.ID });
    }
  }

  /** Demotes one voter that was restarted as a read replica. The leader comes last. */
  async #demote(): Promise<void> {
    const replicas = this.states.filter(({ ID, Voter }) => Voter && this.#replicas.has(ID));
    const replica = replicas.find(({ Leader }) => !Leader) ?? replicas[0];
    if (replica === undefined) return;

    const { ID: id, Name: name } = replica;
    const reason = await this.changeVoters({ kind: "demote", id });
    if (reason !== undefined && this.#warnings.admit(id) !== undefined) {
      this.#options.logger.warn("A read replica keeps its vote", { name, reason });
    }
  }

  /**
   * Removes the silent peers that announce another cluster ID. Such a server has kept its node ID,
   * but has lost its data and bootstrapped again. As a peer, it could send entries to new servers.
   */
  async #removeForeign(): Promise<void> {
    const { consensus, servers } = this.#options;
    const byId = indexById(servers().filter(({ status }) => status === "alive"));
    const ours = byId.get(consensus.leader?.id ?? "")?.tags.ClusterID;
    if (ours === undefined) return;

    for (const { id, isLive } of this.#observePeers()) {
      const theirs: string = byId.get(id)?.tags.ClusterID ?? ours;
      if (!isLive && theirs !== ours) await this.changeVoters({ kind: "remove", id });
    }
  }

  /** Removes the peers that neither Raft nor gossip reaches, and lets failed servers leave. */
  async #prune(): Promise<void> {
    const { servers, config, logger } = this.#options;
    if (!config().CleanupDeadServers) return;

    const { peers, nonpeers } = selectRemovals(servers(), this.#observePeers());
    for (const { kind, id, name } of peers) {
      const reason = await this.changeVoters({ kind, id });
      if (reason !== undefined) logger.debug("will not remove a dead server", { name, reason });
      else if (kind === "prune-failed") await this.#forceLeave(name);
    }
    for (const { name } of nonpeers) await this.#forceLeave(name);
  }

  async #forceLeave(name: string): Promise<void> {
    this.#options.logger.info("Attempting removal of failed server node", { name });
    await this.#options.forceLeave(name);
  }
}

/** The dead servers that autopilot tries to remove in one round, in the order of the attempts. */
interface Removals {
  /** The Raft peers that neither Raft nor gossip reaches. */
  readonly peers: readonly (VoterRequest & { readonly name: string })[];
  /** The failed servers outside the Raft configuration, which only have to leave the pool. */
  readonly nonpeers: readonly KnownServer[];
}

/** Selects the dead servers. `planVoterChange` then decides whether the quorum can spare a peer. */
function selectRemovals(servers: readonly KnownServer[], peers: readonly ObservedPeer[]): Removals {
  const byId = indexById(servers);
  const silent = peers.filter(({ isLive }) => !isLive);
  const stale = silent.filter(({ id }) => !byId.has(id));
  const failed = silent.filter(({ id }) => byId.get(id)?.status === "failed");

  return {
    // Stale peers come first, because they do not return, and so must not count as remaining
    // voters.
    peers: [
      ...stale.map(({ id, name }) => ({ kind: "prune-stale", id, name }) as const),
      ...failed.map(({ id, name }) => ({ kind: "prune-failed", id, name }) as const),
    ],
    nonpeers: selectFailedNonpeers([...byId.values()], peers),
  };
}

/**
 * Selects the failed servers outside the Raft configuration that autopilot forces to leave. As in
 * Consul, servers that could vote stay if they are half as many as the voters, or more.
 */
function selectFailedNonpeers(
  servers: readonly KnownServer[],
  peers: readonly ObservedPeer[],
): readonly KnownServer[] {
  const peerIds = new Set(peers.map(({ id }) => id));
  const failed = servers.filter(({ id, status }) => status === "failed" && !peerIds.has(id));
  const replicas = failed.filter(({ tags }) => tags.NonVoter);
  const voterCount = peers.filter(({ isVoter }) => isVoter).length;
  return failed.length - replicas.length < voterCount / 2 ? failed : replicas;
}

/**
 * Returns the servers by their IDs. If several have the same ID, it prefers one that is alive,
 * because the old name of a renamed server can still be known.
 */
function indexById(servers: readonly KnownServer[]): ReadonlyMap<string, KnownServer> {
  const byId = new Map<string, KnownServer>();
  for (const server of servers) {
    const known = byId.get(server.id);
    if (known === undefined || (known.status !== "alive" && server.status === "alive")) {
      byId.set(server.id, server);
    }
  }
  return byId;
}

/** Returns the state of all Raft peers before a health check. */
export function statesOf(
  { members, leader }: Consensus,
  servers: readonly KnownServer[],
  clock: Clock,
): readonly ServerState[] {
  const byId = indexById(servers);
  return members.map(({ id, address, isVoter }) => {
    const server = byId.get(id);
    return {
      ID: id,
      Name: server?.name ?? "(unknown)",
      Address: address,
      SerfStatus: server?.status ?? "none",
      Version: server?.tags.Version ?? "",
      Leader: leader?.id === id,
      Voter: isVoter,
      ReadReplica: server?.tags.NonVoter === true,
      RaftProtocol: String(server?.tags.RaftVersion ?? 0),
      LastContactMs: 0,
      LastTerm: 0,
      LastIndex: 0,
      Healthy: false,
      Condition: "",
      Reason: "",
      StableSinceMs: clock.wallMs(),
    };
  });
}
