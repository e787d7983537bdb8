/**
 * Sends the writes of a busy client agent straight to the leader, because a follower that forwards
 * a write works as much as the leader does. The agent's own server stays in charge: it names the
 * leader, and gets the writes back at the first doubt.
 */
import type { Clock } from "../platform/index.ts";
import { isLeaderRateLimited, serverFaultOf } from "./call-failure.ts";
import type { RemoteServer } from "./known-server.ts";
import type { ServerList } from "./server-list.ts";

/**
 * The number of writes within `WINDOW_MS` from which an agent uses the leader. The leader's own
 * rate therefore limits these agents to a few hundred, however large the datacenter is.
 */
const WRITES_MIN = 50;
const WINDOW_MS = 1000;
/** The time for which a lookup of the leader is valid. A busy agent repeats it in each window. */
const LOOKUP_VALID_MS = 2 * WINDOW_MS;
/** The time without a reply after which further writes avoid the leader. */
const STALL_MS = 250;
/** The time after the last lookup at which the connection to the leader is closed. */
const IDLE_MS = 10_000;
/** The time before an agent tries again to connect to a leader that it could not reach. */
const UNREACHABLE_MS = 60_000;

export interface LeaderRouteOptions {
  readonly clock: Clock;
  readonly servers: Pick<ServerList, "all" | "current" | "voter">;
  /** Resolves to the address of the leader that a server knows; to "" if it names none. */
  readonly findLeader: (server: RemoteServer) => Promise<string>;
  /** Resolves when a server has answered a read that needs a leader, or has failed to do so. */
  readonly waitForLeader: (server: RemoteServer) => Promise<void>;
  /** Fails all calls to a server, unless it responds to a ping soon. */
  readonly closeIfSilent: (server: RemoteServer) => void;
  readonly closeIfIdle: (server: RemoteServer) => void;
}

export class LeaderRoute implements Disposable {
  readonly #options: LeaderRouteOptions;
  /** The server of the last successful lookup. It changes only while it has no writes pending. */
  #leader: RemoteServer | undefined;
  #validUntil = -Infinity;
  #isLookingUp = false;
  #unreachable: Readonly<{ address: string; until: number }> | undefined;
  #windowEnd = -Infinity;
  #windowCount = 0;
  #pendingCount = 0;
  /** The time since which the pending writes have waited without any reply. */
  #waitingSince = 0;
  #stallTimer: Disposable | undefined;
  #idleTimer: Disposable | undefined;
  #isClosed = false;

  constructor(options: LeaderRouteOptions) {
    this.#options = options;
  }

  /**
   * Sends a write to the leader or to `usual`. It goes to both only if the leader has certainly not
   * executed it.
   */
  write<R>(usual: RemoteServer, send: (server: RemoteServer) => Promise<R>): Promise<R> {
    const now = this.#options.clock.now();
    this.#count(usual, now);
    const leader = this.#leader;
    if (leader === undefined || now >= this.#validUntil || leader.name === usual.name) {
      return send(usual);
    }

    if (this.#pendingCount === 0) this.#waitingSince = now;
    this.#pendingCount += 1;
    this.#stallTimer ??= this.#watch();
    return send(leader).then(this.#onReply, (error: unknown) => {
      this.#onReply(undefined);
      // A follower waits for the leader's rate limit to allow the write, so it gets such a write.
      const outcome = isLeaderRateLimited(error) ? "not sent" : serverFaultOf(error, "own");
      if (outcome !== undefined) this.#validUntil = -Infinity;
      if (outcome !== "not sent") throw error;
      return send(this.#options.servers.voter ?? usual);
    });
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#stallTimer?.[Symbol.dispose]();
    this.#idleTimer?.[Symbol.dispose]();
  }

  readonly #onReply = <R>(reply: R): R => {
    this.#pendingCount -= 1;
    this.#waitingSince = this.#options.clock.now();
    return reply;
  };

  #count(usual: RemoteServer, now: number): void {
    if (now >= this.#windowEnd) {
      this.#windowEnd = now + WINDOW_MS;
      this.#windowCount = 0;
    }
    this.#windowCount += 1;
    if (this.#windowCount !== WRITES_MIN || this.#isLookingUp) return;
    this.#isLookingUp = true;
    void this.#lookUp(usual).finally(() => (this.#isLookingUp = false));
  }

  /** Finds the leader and connects to it. No write waits for that. */
  async #lookUp(usual: RemoteServer): Promise<void> {
    const { clock, servers, findLeader } = this.#options;
    const address = await findLeader(usual);
    const leader = servers.all.find((server) => server.address === address);
    if (leader?.address !== this.#leader?.address) this.#validUntil = -Infinity;
    if (leader === undefined || leader.name === usual.name) return;
    if (this.#unreachable?.address === address && clock.now() < this.#unreachable.until) return;

    if ((await findLeader(leader)) !== address) {
      this.#unreachable = { address, until: clock.now() + UNREACHABLE_MS };
      return;
    }
    const isStalled = this.#pendingCount > 0 && clock.now() >= this.#validUntil;
    if (isStalled || this.#isClosed) return;
    if (leader.address !== this.#leader?.address) this.#release();
    this.#leader = leader;
    this.#validUntil = clock.now() + LOOKUP_VALID_MS;
    this.#idleTimer?.[Symbol.dispose]();
    this.#idleTimer = clock.after(IDLE_MS, () => this.#release());
  }

  #release(): void {
    const { servers, closeIfIdle } = this.#options;
    const leader = this.#leader;
    if (leader !== undefined && leader.name !== servers.current?.name) closeIfIdle(leader);
  }

  #watch(): Disposable {
    return this.#options.clock.after(STALL_MS / 2, () => void this.#checkProgress());
  }

  /**
   * Ends the pending writes if their server is silent although a leader responds through the
   * agent's own server: it was replaced, or only this agent cannot reach it. Until then, a leader
   * that was merely paused can still answer them.
   */
  async #checkProgress(): Promise<void> {
    const { clock, servers, waitForLeader, closeIfSilent } = this.#options;
    const leader = this.#leader;
    if (this.#pendingCount > 0 && clock.now() - this.#waitingSince >= STALL_MS) {
      this.#validUntil = -Infinity;
      if (servers.voter !== undefined) await waitForLeader(servers.voter);
      if (leader !== undefined && this.#pendingCount > 0) closeIfSilent(leader);
    }
    const isWaiting = this.#pendingCount > 0 && !this.#isClosed;
    this.#stallTimer = isWaiting ? this.#watch() : undefined;
  }
}
