/**
 * A Serf 0.9 node: members and their status, user events, queries, tags, keyring and network
 * coordinates, on top of memberlist's gossip. Independent of Consul.
 *
 * This file starts and stops a node and defines its API. components.ts creates the components,
 * delegate.ts receives the messages.
 */
import { messageOf, refused, RollcallError } from "../../errors/index.ts";
import {
  DisposableScope,
  every,
  noMeter,
  pause,
  waitAtMost,
  type IpAddress,
} from "../../platform/index.ts";
import {
  startGossip,
  type Gossip,
  type Keyring,
  type MemberList,
  type SurveyLimits,
} from "../index.ts";
import { encodeTags, type Tags, type WireCoordinate } from "./wire/index.ts";
import { gossipDelegate, type OldEvents } from "./delegate.ts";
import type { SerfListener } from "./events.ts";
import type { KeyManager } from "./key-manager.ts";
import { createClocks, type LamportClocks } from "./lamport-clock.ts";
import { ADDRESS_BYTES, candidateOf, type Candidate, type SerfMember } from "./member.ts";
import { BROADCAST_TIMEOUT_MS } from "./membership.ts";
import { SERF_DEFAULTS, type SerfOptions, type SerfSettings } from "./options.ts";
import { createComponents, type Components, type LocalState } from "./components.ts";
import type { QueryParams } from "./queries.ts";
import { reconnect, rejoin } from "./rejoin.ts";
import type { RunningQuery } from "./running-query.ts";
import { openSnapshot, type Recovered, type Snapshot } from "./snapshot.ts";

/**
 * The first five bytes of `vsn`: memberlist's minimum, maximum and current protocol version, then
 * Serf's minimum and maximum.
 */
const VSN_PREFIX = [1, 5, 2, 2, 5];
const REAP_INTERVAL_MS = 15_000;
const RECONNECT_INTERVAL_MS = 30_000;
const QUEUE_CHECK_INTERVAL_MS = 30_000;
/**
 * Time for which a join waits for the rejoin from the snapshot, whose members may be unreachable.
 */
const REJOIN_WAIT_MS = 1000;

export type SerfState = "alive" | "leaving" | "left" | "stopped";

/**
 * Starts a node. If there is a snapshot, the node rejoins its members in the background.
 *
 * @throws {RollcallError} `request/refused` for too many tags, `net/bind`, `disk/failed`
 */
export async function startSerf(given: SerfOptions): Promise<Serf> {
  const options = { ...SERF_DEFAULTS, ...given };
  encodeTags(options.tags);
  const scope = new DisposableScope();
  try {
    const clocks = createClocks();
    const snapshot = await snapshotOf(options, clocks);
    if (snapshot !== undefined) scope.use(snapshot);
    const self: LocalState = { tags: options.tags, gossip: undefined, joinsIgnoringOldEvents: 0 };
    const components = scope.use(createComponents(options, { self, clocks, snapshot }));
    if (snapshot !== undefined) restoreClocks(components, snapshot.recovered);
    const gossip = await startGossip({
      ...options,
      logger: options.gossipLogger ?? options.logger,
      meter: options.metrics ?? noMeter,
      vsn: Uint8Array.of(...VSN_PREFIX, options.protocol),
      delegate: gossipDelegate({
        ...components,
        tags: () => self.tags,
        checkMerge: options.checkMerge,
        onConflict: options.onConflict,
        oldEvents: () => (self.joinsIgnoringOldEvents > 0 ? "ignore" : "deliver"),
        logger: options.logger,
        metrics: options.metrics ?? noMeter,
      }),
    });
    self.gossip = scope.use(gossip);
    return new Serf(options, { self, components, gossip, snapshot, scope });
  } catch (error) {
    await scope[Symbol.asyncDispose]();
    throw error;
  }
}

async function snapshotOf(
  options: SerfOptions & SerfSettings,
  { members }: LamportClocks,
): Promise<Snapshot | undefined> {
  const { snapshotPath, platform, logger, rejoinAfterLeave } = options;
  if (snapshotPath === undefined) return undefined;
  return openSnapshot({
    ...platform,
    logger,
    metrics: options.metrics ?? noMeter,
    path: snapshotPath,
    afterLeave: rejoinAfterLeave ? "rejoin" : "clear",
    lastSeenTime: () => members.time - 1,
  });
}

/** Restores the clocks, so that old events and queries are not delivered again. */
function restoreClocks({ clocks, userEvents, queries }: Components, recovered: Recovered): void {
  clocks.members.catchUp(recovered.clock);
  clocks.events.catchUp(recovered.eventClock);
  clocks.queries.catchUp(recovered.queryClock);
  userEvents.ignoreBefore(clocks.events.time);
  queries.ignoreBefore(clocks.queries.time);
}

interface SerfInternals {
  readonly self: LocalState;
  readonly components: Components;
  readonly gossip: Gossip;
  readonly snapshot: Snapshot | undefined;
  readonly scope: DisposableScope;
}

/**
 * A running node. Disposing it stops it at once, without informing other members: call `leave`
 * first.
 */
export class Serf implements AsyncDisposable {
  /** Changes and lists the keys of the pool. */
  readonly keys: KeyManager;
  readonly #options: SerfOptions & SerfSettings;
  readonly #self: LocalState;
  readonly #components: Components;
  readonly #gossip: Gossip;
  readonly #snapshot: Snapshot | undefined;
  readonly #scope: DisposableScope;
  readonly #stopping = new AbortController();
  #state: SerfState = "alive";
  #leaving: Promise<void> | undefined;
  #rejoining: Promise<void> | undefined;

  constructor(
    options: SerfOptions & SerfSettings,
    { self, components, gossip, snapshot, scope }: SerfInternals,
  ) {
    this.#options = options;
    this.#self = self;
    this.#components = components;
    this.#gossip = gossip;
    this.#snapshot = snapshot;
    this.#scope = scope;
    this.keys = components.keys;
    this.#startTimers();
  }

  /** The state of this node. It is also "stopped" after the node has lost a vote about its name. */
  get state(): SerfState {
    return this.#state;
  }

  /** Aborts when the node stops for any reason. */
  get stopped(): AbortSignal {
    return this.#stopping.signal;
  }

  get address(): IpAddress {
    return this.#gossip.address;
  }

  get local(): SerfMember {
    const member = this.#components.membership.table.get(this.#options.name);
    if (member === undefined) throw new Error("a node is a member of its own pool");
    return member;
  }

  /** Returns all known members in any status, this node included. */
  members(): readonly SerfMember[] {
    return this.#components.membership.table.list();
  }

  member(name: string): SerfMember | undefined {
    return this.#components.membership.table.get(name);
  }

  /** The keys of the keyring, the primary key first; none if the pool is not encrypted. */
  get encryptionKeys(): readonly Uint8Array[] {
    return this.#options.keyring?.keys.map(({ bytes }) => bytes) ?? [];
  }

  /** The names of the members that this node reaches only through others, or only over TCP. */
  get indirectMembers(): readonly string[] {
    return this.#gossip.indirectMembers;
  }

  /** Pings a member, and resolves to whether it answers. See `Gossip.answersPing`. */
  answersPing(member: Pick<SerfMember, "name" | "addr" | "port">): Promise<boolean> {
    return this.#gossip.answersPing(member);
  }

  subscribe(listener: SerfListener): Disposable {
    return this.#components.listeners.subscribe(listener);
  }

  /**
   * Joins a pool through some of its members.
   *
   * @param addresses `host`, `host:port` or `name/host:port`
   * @param options.oldEvents whether to deliver user events from before the join; default: deliver
   * @param options.except resolved addresses to skip, as `survey` returns them
   * @returns the number of addresses that were joined
   * @throws {RollcallError} `net/dial` if all failed; `request/refused` after `leave`; the signal's
   *   reason
   */
  async join(
    addresses: readonly string[],
    options: {
      readonly signal?: AbortSignal;
      readonly oldEvents?: OldEvents;
      readonly except?: readonly string[];
    } = {},
  ): Promise<number> {
    if (this.#state !== "alive") throw refused("Serf can't Join after Leave or Shutdown");
    const { signal = this.stopped, oldEvents = "deliver", except = [] } = options;
    const ignoring = oldEvents === "ignore" ? 1 : 0;
    this.#self.joinsIgnoringOldEvents += ignoring;
    try {
      // Two concurrent joins would make this node a member of two pools, before `checkMerge` can
      // compare them.
      if (this.#rejoining !== undefined) await this.waitForRejoin();
      const joined = await this.#gossip.join(addresses, { signal, except });
      if (joined > 0) this.#components.membership.broadcastJoin();
      return joined;
    } finally {
      this.#self.joinsIgnoringOldEvents -= ignoring;
    }
  }

  /** Returns the members that the nodes at the addresses know, without joining them. */
  async survey(
    addresses: readonly string[],
    limits: SurveyLimits,
  ): Promise<readonly MemberList<Candidate>[]> {
    const lists = await this.#gossip.survey(addresses, limits);
    return lists.map(({ address, members }) => ({
      address,
      members: members.filter(({ addr }) => ADDRESS_BYTES.includes(addr.length)).map(candidateOf),
    }));
  }

  /** Waits for the rejoin from the snapshot, for a limited time. */
  async waitForRejoin(): Promise<void> {
    if (this.#rejoining === undefined) return;
    await waitAtMost(this.#options.platform.clock, REJOIN_WAIT_MS, this.#rejoining);
    this.#rejoining = undefined;
  }

  /** The names of the members before the restart. */
  get formerMembers(): readonly string[] {
    return (this.#snapshot?.recovered.members ?? []).map(({ name }) => name);
  }

  /** Adds a member from before a restart with the status `failed`, unless its name is known. */
  restoreFailed(member: Omit<SerfMember, "status">): void {
    this.#components.membership.restoreFailed(member);
  }

  /** Leaves the pool, and waits until the leave has spread. Dispose the node afterwards. */
  leave(): Promise<void> {
    this.#leaving ??= this.#leave();
    return this.#leaving;
  }

  /**
   * Forces a failed member into the `left` state; with `prune` it is removed at once. An alive
   * member refutes it.
   *
   * @throws {RollcallError} `request/refused` if the broadcast times out
   */
  async forceLeave(name: string, options: { readonly prune: boolean }): Promise<void> {
    await this.#components.membership.forceLeave(name, options);
  }

  /**
   * Replaces the tags of this node, and waits until the change has been broadcast.
   *
   * @throws {RollcallError} `request/refused` for too many tags, or if the broadcast times out
   */
  async setTags(tags: Tags): Promise<void> {
    encodeTags(tags);
    this.#self.tags = { ...tags };
    await this.#gossip.updateMeta({ timeoutMs: BROADCAST_TIMEOUT_MS });
  }

  /**
   * Broadcasts a user event to all members.
   *
   * @param options.coalesce whether only the latest of several events with this name is needed
   * @throws {RollcallError} `request/refused`, with Serf's text, for an event that is too large
   */
  fireEvent(
    name: string,
    payload: Uint8Array,
    options: { readonly coalesce: boolean } = { coalesce: false },
  ): void {
    this.#components.userEvents.fire(name, payload, options);
  }

  /**
   * Broadcasts a query, and returns the stream of its responses.
   *
   * @throws {RollcallError} `request/refused`, with Serf's text, for a query that is too large
   */
  query(name: string, payload: Uint8Array, params: QueryParams = {}): RunningQuery {
    return this.#components.queries.start(name, payload, params);
  }

  /**
   * Returns the network coordinate of this node.
   *
   * @throws {RollcallError} `request/refused` if coordinates are disabled
   */
  coordinate(): WireCoordinate {
    const { coordinates } = this.#components;
    if (coordinates === undefined) throw refused("Coordinates are disabled");
    return coordinates.local;
  }

  /** Returns the last known coordinate of a member, or undefined if it was never pinged. */
  coordinateOf(name: string): WireCoordinate | undefined {
    return this.#components.coordinates?.get(name);
  }

  /** The key that encrypts messages; undefined if there is none. */
  get primaryKey(): Uint8Array | undefined {
    return this.#options.keyring?.keys[0]?.bytes;
  }

  stats(): SerfStats {
    return serfStats(this.#components, this.#gossip, this.#options.keyring);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#state = "stopped";
    this.#stopping.abort(new RollcallError("request/aborted", "Serf has stopped"));
    await this.#scope[Symbol.asyncDispose]();
  }

  #startTimers(): void {
    const { platform, name, logger } = this.#options;
    const { membership, broadcasts, nameConflicts } = this.#components;
    const { clock } = platform;
    const random = platform.random.fork("serf/rejoining");
    const options = { self: name, gossip: this.#gossip, random, logger, signal: this.stopped };
    const repeat = (intervalMs: number, act: () => void): void => {
      this.#scope.use(every(clock, intervalMs, act));
    };
    repeat(REAP_INTERVAL_MS, () => membership.reap());
    repeat(QUEUE_CHECK_INTERVAL_MS, () => broadcasts.check());
    repeat(RECONNECT_INTERVAL_MS, () => {
      if (this.#state === "alive") void reconnect(membership.table, options);
    });
    const knownMembers = this.#snapshot?.recovered.members ?? [];
    if (knownMembers.length > 0) this.#rejoining = rejoin(knownMembers, { ...options, clock });
    void nameConflicts.lost.then(() => this[Symbol.asyncDispose]());
  }

  async #leave(): Promise<void> {
    if (this.#state !== "alive") return;
    const { name, logger, platform, leavePropagateDelayMs } = this.#options;
    const { membership } = this.#components;
    this.#state = "leaving";
    membership.markLeaving();
    // The broadcast does not wait for the disk, which can hang.
    const recorded = this.#snapshot?.leave();
    const outcome = await membership.broadcastLeave(name, { prune: false });
    if (outcome === "timeout") logger.warn("serf: timeout while waiting for graceful leave");
    try {
      await this.#gossip.leave({ timeoutMs: BROADCAST_TIMEOUT_MS });
    } catch (error) {
      logger.warn(`serf: timeout waiting for leave broadcast: ${messageOf(error)}`);
    }
    // The broadcast has left this node; wait until it has reached all members.
    const others = membership.table.withStatus("alive").filter((member) => member.name !== name);
    if (others.length > 0) await pause(platform.clock, leavePropagateDelayMs, this.stopped);
    await recorded;
    if (this.#state === "leaving") this.#state = "left";
  }
}

/** Statistics with Serf's names, for `serf info` and Consul's `serf_lan`. */
export interface SerfStats {
  readonly members: number;
  readonly failed: number;
  readonly left: number;
  readonly health_score: number;
  readonly member_time: number;
  readonly event_time: number;
  readonly query_time: number;
  readonly intent_queue: number;
  readonly event_queue: number;
  readonly query_queue: number;
  readonly encrypted: boolean;
  /** Number of resets of an invalid coordinate; missing if coordinates are disabled. */
  readonly coordinate_resets?: number;
}

function serfStats(
  { membership, clocks, broadcasts, coordinates }: Components,
  { healthScore }: Gossip,
  keyring: Keyring | undefined,
): SerfStats {
  const { table } = membership;
  return {
    members: table.size,
    failed: table.withStatus("failed").length,
    left: table.withStatus("left").length,
    health_score: healthScore,
    member_time: clocks.members.time,
    event_time: clocks.events.time,
    query_time: clocks.queries.time,
    intent_queue: broadcasts.depth("intent"),
    event_queue: broadcasts.depth("event"),
    query_queue: broadcasts.depth("query"),
    encrypted: (keyring?.keys.length ?? 0) > 0,
    ...(coordinates === undefined ? {} : { coordinate_resets: coordinates.resets }),
  };
}
