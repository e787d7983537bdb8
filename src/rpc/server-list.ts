/**
 * The servers that a client agent knows, in the order in which it uses them (Consul:
 * agent/router/manager.go).
 *
 * Client agents prefer a follower. The leader would save a hop, but if it froze, it would stall the
 * stale reads and DNS lookups of every agent.
 */
import { backoffMs, pause, type Clock, type Random } from "../platform/index.ts";
import { isConsul, type RemoteServer } from "./known-server.ts";

/**
 * The list is rebalanced at most this often, to limit the new connections of all clients together.
 */
const REBALANCE_MIN_MS = 120_000;
const NEW_CONNECTIONS_PER_S_MAX = 64;
/**
 * The longest random delay before a client checks a server whose state is outdated, so that its
 * clients do not all check at once. The delay doubles while no other server is current.
 */
const CHECK_SPREAD_MS = 2000;
/**
 * The number of followers that must exist before clients avoid the leader. A single follower would
 * get the calls of all clients.
 */
const FOLLOWERS_MIN = 2;

export interface ServerListOptions {
  readonly clock: Clock;
  readonly random: Random;
  /** Number of members in the gossip pool. */
  readonly memberCount: () => number;
  /** Time within which an election should end. */
  readonly holdTimeoutMs: number;
  /** Resolves to whether a server answers a stale query with a current state. */
  readonly isCurrent: (server: RemoteServer) => Promise<boolean>;
  /**
   * Resolves to the address of the leader that a server knows; to "" if it knows none, or does not
   * answer.
   */
  readonly findLeader: (server: RemoteServer) => Promise<string>;
  /** Ends the calls in progress that another server can take. */
  readonly interrupt: (server: RemoteServer, reason: string) => void;
}

/**
 * The servers of a client's datacenter. Calls are sent to the first one, over one connection, until
 * that server fails, its state is outdated, or the list is rebalanced. Writes skip read replicas,
 * so that a slow one does not delay them.
 *
 * Consul shuffles the list to rebalance it. Each move costs a TLS handshake and the whole result of
 * each blocking query. So a client ranks the servers at random once, and returns to the first that
 * is current and does not lead. It moves only after a failure, an election or a join.
 */
export class ServerList implements Disposable {
  readonly #options: ServerListOptions;
  #servers: readonly RemoteServer[] = [];
  /** The names of the same servers, in an order that failures do not change. */
  #ranking: readonly string[] = [];
  #timer: Disposable | undefined;
  /** The listeners for the progress of the first join. Undefined outside that join. */
  #joinListeners: Set<() => void> | undefined;
  /** The names of the servers with an outdated state that are being checked. */
  readonly #outdated = new Set<string>();
  readonly #closing = new AbortController();

  constructor(options: ServerListOptions) {
    this.#options = options;
    this.#schedule();
  }

  get current(): RemoteServer | undefined {
    return this.#servers[0];
  }

  /** The first server that is not a read replica; `current` if there is none. */
  get voter(): RemoteServer | undefined {
    return this.#servers.find(({ tags }) => tags?.NonVoter !== true) ?? this.current;
  }

  get all(): readonly RemoteServer[] {
    return this.#servers;
  }

  get count(): number {
    return this.#servers.length;
  }

  get isJoining(): boolean {
    return this.#joinListeners !== undefined;
  }

  /**
   * Makes calls wait for the first server until the result is disposed. Consul fails them at once.
   */
  markAsJoining(): Disposable {
    this.#joinListeners = new Set();
    return { [Symbol.dispose]: () => this.#endJoin() };
  }

  /** Calls `listener` when the first join has found a server, or has ended. */
  onJoinProgress(listener: () => void): Disposable {
    this.#joinListeners?.add(listener);
    return { [Symbol.dispose]: () => void this.#joinListeners?.delete(listener) };
  }

  #endJoin(): void {
    const listeners = this.#joinListeners ?? [];
    this.#joinListeners = undefined;
    for (const listener of listeners) listener();
  }

  /** Adds a server, or changes its address. */
  add(server: RemoteServer): void {
    const at = this.#servers.findIndex(({ name }) => name === server.name);
    if (at < 0) {
      // At a random position, so that clients that learn of the servers in the same order use
      // different ones.
      const position = Math.floor(this.#options.random.float() * (this.#servers.length + 1));
      this.#servers = this.#servers.toSpliced(position, 0, server);
      this.#ranking = this.#ranking.toSpliced(position, 0, server.name);
    } else this.#servers = this.#servers.with(at, server);
    this.#endJoin();
  }

  remove(name: string): void {
    const removed = this.#listed(name);
    if (removed === undefined) return;
    this.#servers = this.#servers.filter((server) => server !== removed);
    this.#ranking = this.#ranking.filter((other) => other !== name);
    // Calls to the last known server continue, because gossip can be wrong, and no other server
    // could take them.
    if (this.count > 0) this.#options.interrupt(removed, "the server has failed or left");
  }

  /** Moves a server that failed, or has no leader, to the end. */
  demote({ name }: RemoteServer): void {
    const used = [this.current, this.voter].find((server) => server?.name === name);
    if (used === undefined) return;
    this.#servers = [...this.#servers.filter((server) => server !== used), used];
  }

  /**
   * Moves all calls away from a server that has returned an outdated state, once another one is
   * current. Not at once: in an election all servers are outdated, and without a quorum this one
   * may be the only one that responds.
   */
  replaceIfOutdated(server: RemoteServer, ageMs: number): void {
    if (this.#outdated.has(server.name)) return;
    this.#outdated.add(server.name);
    void this.#replace(server, ageMs).finally(() => this.#outdated.delete(server.name));
  }

  async #replace({ name }: RemoteServer, ageMs: number): Promise<void> {
    const { clock, random, holdTimeoutMs, isCurrent, interrupt } = this.#options;
    const { signal } = this.#closing;
    await pause(clock, Math.max(0, holdTimeoutMs - ageMs), signal);
    for (let count = 1; ; count += 1) {
      const spreadMs = backoffMs(count, { firstMs: CHECK_SPREAD_MS });
      await pause(clock, spreadMs * random.float(), signal);
      const server = this.#listed(name);
      if (signal.aborted || server === undefined || (await isCurrent(server))) return;
      const others = this.#servers.filter((other) => other.name !== name);
      if (await this.#useFirstCurrent(others)) {
        this.demote(server);
        return interrupt(server, "the state of the server is outdated");
      }
    }
  }

  /**
   * Selects the server for further calls. Those in progress continue. A timer calls this every few
   * minutes.
   */
  async rebalance(): Promise<void> {
    if (this.current === undefined) return;
    const leader = await this.#options.findLeader(this.current);
    const ranked = this.#ranking.flatMap((name) => this.#listed(name) ?? []);
    // A follower forwards reads if it or its leader runs Consul.
    const followers = ranked.filter((server) => server.address !== leader && !isConsul(server));
    const isAvoided = (server: RemoteServer): boolean =>
      server.address === leader && !isConsul(server) && followers.length >= FOLLOWERS_MIN;
    await this.#useFirstCurrent(
      ranked.toSorted((a, b) => Number(isAvoided(a)) - Number(isAvoided(b))),
    );
  }

  #listed(name: string): RemoteServer | undefined {
    return this.#servers.find((server) => server.name === name);
  }

  [Symbol.dispose](): void {
    this.#closing.abort();
    this.#timer?.[Symbol.dispose]();
  }

  #schedule(): void {
    const { clock, random, memberCount } = this.#options;
    const minDelayMs = Math.max(
      REBALANCE_MIN_MS,
      (memberCount() / NEW_CONNECTIONS_PER_S_MAX) * 1000,
    );
    this.#timer = clock.after(minDelayMs * (1 + random.float() / 2), () => {
      void this.rebalance().then(() => {
        if (!this.#closing.signal.aborted) this.#schedule();
      });
    });
  }

  /**
   * Moves the first of these servers that is current to the front.
   *
   * @returns false if there is none
   */
  async #useFirstCurrent(order: readonly RemoteServer[]): Promise<boolean> {
    for (const server of order) {
      if (!(await this.#options.isCurrent(server))) continue;
      // Its address and tags may have changed meanwhile.
      const listed = this.#listed(server.name);
      if (listed === undefined) continue;
      this.#servers = [listed, ...this.#servers.filter((other) => other !== listed)];
      return true;
    }
    return false;
  }
}
