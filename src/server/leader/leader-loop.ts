/**
 * The leader loop (Consul: agent/consul/leader.go): establishes leadership when this server is
 * elected and revokes it when another one is. Establishing means, in this order: apply everything
 * committed earlier, wait until no Raft peer is too old, restart the TTLs of all sessions, write
 * the ACL records and the autopilot configuration of a new cluster, migrate legacy intentions,
 * create the entries of `config_entries.bootstrap`, answer calls, start the leader routines.
 */
import { runInPortions, forEachInSteps } from "../../collections/index.ts";
import { messageOf, refused, RollcallError } from "../../errors/index.ts";
import {
  DEFAULT_AUTOPILOT,
  ZERO_SESSION,
  type AutopilotConfig,
  type Command,
} from "../../model/index.ts";
import {
  DisposableScope,
  timed,
  type Clock,
  type Logger,
  type Meter,
  type Scheduler,
} from "../../platform/index.ts";
import type { Consensus } from "../consensus/consensus.ts";
import { indexRow, type ApplyEffects, type Store } from "../state/index.ts";
import { SessionTimers } from "./session-timers.ts";
import { TombstoneGc } from "./tombstone-gc.ts";

/** Delay after leadership could not be established, as in Consul. */
const RETRY_MS = 5000;
/**
 * The number of tombstones that one command reaps. It is applied within a few milliseconds, whereas
 * a million at once would delay all writes for seconds.
 */
const REAPED_TOGETHER = 1024;

export interface LeaderLoopOptions {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly meter: Meter;
  readonly store: Store;
  readonly consensus: Consensus;
  readonly datacenter: string;
  /** Autopilot configuration of a new cluster. */
  readonly initialAutopilot: AutopilotConfig;
  /** Resolves once this leader may write, because no Raft peer is too old, or leads no more. */
  readonly awaitSupportedPeers: () => Promise<void>;
  /** Writes the ACL records that are missing, if access control is enabled. */
  readonly createInitialAcls: () => Promise<void>;
  /** Migrates intentions, enables virtual IPs, and applies `config_entries.bootstrap`. */
  readonly bootstrapMesh: () => Promise<void>;
  readonly apply: (command: Command) => Promise<void>;
  /**
   * Returns whether tombstones must be reaped before they expire, because the storage is nearly
   * full.
   */
  readonly hasTooManyTombstones: () => boolean;
  readonly onElected: () => void;
  /** Starts the leader routines; they end with the scope. */
  readonly startRoutines: (scope: DisposableScope) => Promise<void>;
}

/** The time from an election of this server to the loss of its leadership. */
interface Leadership {
  readonly term: number;
  readonly scope: DisposableScope;
  readonly sessionTimers: SessionTimers;
  isReady: boolean;
}
interface Waiter {
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

export class LeaderLoop implements AsyncDisposable {
  readonly #options: LeaderLoopOptions;
  readonly #subscription: Disposable;
  readonly #waiters = new Set<Waiter>();
  readonly #tombstones: TombstoneGc;
  #leadership: Leadership | undefined;
  #isClosed = false;
  #isReapingEarly = false;

  constructor(options: LeaderLoopOptions) {
    this.#options = options;
    this.#subscription = options.consensus.subscribe(() => void this.#update());
    const { clock, logger, store } = options;
    this.#tombstones = new TombstoneGc(clock, logger, (index) => this.#reapTombstones(index));
    const restart = (): void => {
      const hasTombstones = store.indexes.index(indexRow.tombstones) > 0;
      this.#tombstones.restart(hasTombstones ? store.lastIndex : 0);
    };
    restart();
    store.observe({ restored: restart });
  }

  /** Establishes leadership if this server is the leader already. */
  async start(): Promise<void> {
    await this.#update();
  }

  get isReady(): boolean {
    return this.#leadership?.isReady === true && this.#options.consensus.isLeader;
  }

  /** Number of sessions with a TTL; 0 on a follower. */
  get sessionTimerCount(): number {
    return this.#leadership?.sessionTimers.size ?? 0;
  }

  /**
   * Resolves once this server is the leader and has applied all writes acknowledged before its
   * election.
   */
  waitUntilReady(signal: AbortSignal | undefined, waitMs: number): Promise<void> {
    if (this.#leadership?.isReady === true) return Promise.resolve();
    const { clock } = this.#options;
    return new Promise((resolve, reject) => {
      const settle = (): void => {
        timer[Symbol.dispose]();
        signal?.removeEventListener("abort", abort);
        this.#waiters.delete(waiter);
      };
      const waiter: Waiter = {
        resolve: () => {
          settle();
          resolve();
        },
        reject: (error) => {
          settle();
          reject(error);
        },
      };
      const abort = (): void => waiter.reject(signal?.reason);
      const timer = clock.after(waitMs, () => {
        waiter.reject(refused("Not ready to serve consistent reads"));
      });
      signal?.addEventListener("abort", abort);
      this.#waiters.add(waiter);
    });
  }

  /** Revokes and establishes leadership again, because a snapshot replaced the state. */
  async reestablish(): Promise<void> {
    if (this.#leadership === undefined) return;
    await this.#revoke();
    await this.#update();
  }

  /** Restarts a session's TTL. Returns false if the session has expired, but still exists. */
  renewSession(sessionId: string): boolean {
    return this.#leadership?.sessionTimers.renew(sessionId) ?? true;
  }

  onApplied(
    index: number,
    { createdSessions, destroyedSessions, hasTombstone }: ApplyEffects,
  ): void {
    if (hasTombstone) this.#tombstones.schedule(index);
    const leadership = this.#leadership;
    if (leadership === undefined) return;
    for (const id of createdSessions) leadership.sessionTimers.renew(id);
    for (const id of destroyedSessions) leadership.sessionTimers.stop(id);
    void this.#reapEarly();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    this.#subscription[Symbol.dispose]();
    this.#tombstones[Symbol.dispose]();
    await this.#revoke();
  }

  async #update(): Promise<void> {
    const { consensus, logger } = this.#options;
    const { term } = this.#leadership ?? {};
    if (term !== undefined && (!consensus.isLeader || term !== consensus.term)) {
      logger.info("cluster leadership lost");
      await this.#revoke();
    }
    // Read after the await: the leader may have changed again meanwhile.
    if (!consensus.isLeader || this.#leadership !== undefined || this.#isClosed) return;
    await this.#lead(consensus.term);
  }

  async #revoke(): Promise<void> {
    const leadership = this.#leadership;
    this.#leadership = undefined;
    this.#tombstones.setLeader(false);
    const lost = new RollcallError("raft/no-leader");
    for (const { reject } of this.#waiters) reject(lost);
    await leadership?.scope[Symbol.asyncDispose]();
  }

  /** Establishes leadership, and retries until that succeeds or the leadership ends. */
  async #lead(term: number): Promise<void> {
    const { logger, onElected, clock } = this.#options;
    const scope = new DisposableScope();
    const sessionTimers = scope.use(this.#createSessionTimers());
    const leadership: Leadership = { term, scope, sessionTimers, isReady: false };
    this.#leadership = leadership;
    logger.info("cluster leadership acquired");
    onElected();
    while (this.#leadership === leadership) {
      try {
        await this.#establish(leadership);
        return;
      } catch (error) {
        if (this.#leadership !== leadership) return;
        logger.error("failed to establish leadership", { error: messageOf(error) });
        await new Promise<void>((resume) => clock.after(RETRY_MS, resume));
      }
    }
  }

  async #establish(leadership: Leadership): Promise<void> {
    const { consensus, store, apply, initialAutopilot, datacenter: Datacenter } = this.#options;
    await timed(this.#options, "leader.barrier", () => consensus.barrier());
    await this.#options.awaitSupportedPeers();
    if (this.#leadership !== leadership) return;
    const view = store.view();
    const renewals = forEachInSteps(view.sessions(), ({ ID }) =>
      leadership.sessionTimers.renew(ID),
    );
    await runInPortions(renewals, () => this.#options.scheduler.yield("liveness", "sessions"));
    if (this.#leadership !== leadership) return;

    await this.#options.createInitialAcls();
    const autopilot = view.autopilot();
    if (autopilot === undefined) {
      await apply({
        type: "Autopilot",
        body: { Datacenter, Config: initialAutopilot, CAS: false },
      });
    } else this.#warnAboutAutopilot(autopilot);
    await this.#options.bootstrapMesh();
    if (this.#leadership !== leadership) return;
    leadership.isReady = true;
    this.#tombstones.setLeader(true);
    void this.#reapEarly();
    for (const { resolve } of this.#waiters) resolve();
    await this.#options.startRoutines(leadership.scope);
  }

  /**
   * Warns if the configured autopilot settings differ from the stored ones, which take precedence.
   * A setting with its default value counts as not set.
   */
  #warnAboutAutopilot(stored: AutopilotConfig): void {
    const { initialAutopilot, logger } = this.#options;
    const ignored = (Object.keys(initialAutopilot) as (keyof AutopilotConfig)[]).filter(
      (name) => ![stored[name], DEFAULT_AUTOPILOT[name]].includes(initialAutopilot[name]),
    );
    if (ignored.length === 0) return;
    logger.warn(
      'autopilot differs from the stored settings, and has no effect; apply it with "rollcall operator autopilot set-config"',
      { settings: ignored.join(",") },
    );
  }

  #createSessionTimers(): SessionTimers {
    const { clock, logger, store, datacenter: Datacenter, apply } = this.#options;
    return new SessionTimers({
      clock,
      logger,
      ttlOf: (id) => store.view().session(id)?.TTL,
      destroy: (ID) => {
        const Session = { ...ZERO_SESSION, ID };
        const body = { Datacenter, Op: "destroy", Session } as const;
        return timed(this.#options, "session_ttl.invalidate", () =>
          apply({ type: "Session", body }),
        );
      },
    });
  }

  /**
   * Reaps the older half of the tombstones while there are too many. Blocking queries need the
   * latest ones most.
   */
  async #reapEarly(): Promise<void> {
    const { store, logger, hasTooManyTombstones } = this.#options;
    if (this.#isReapingEarly || !hasTooManyTombstones()) return;
    this.#isReapingEarly = true;
    try {
      // Wait for one microtask, because the caller can be in the middle of applying an entry.
      await Promise.resolve();
      while (this.isReady && hasTooManyTombstones()) {
        const middle = Math.floor((store.tables.tombstones.size - 1) / 2);
        const upToIndex = store.view().tombstoneIndexAt(middle) ?? store.lastIndex;
        await this.#reapTombstones(upToIndex, { IsEarly: true });
      }
    } catch (error) {
      logger.error("failed to reap tombstones early", { error: messageOf(error) });
    } finally {
      this.#isReapingEarly = false;
    }
  }

  async #reapTombstones(upToIndex: number, flags?: { readonly IsEarly: true }): Promise<void> {
    const { datacenter: Datacenter, apply, store } = this.#options;
    for (;;) {
      const ReapIndex = Math.min(
        upToIndex,
        store.view().tombstoneIndexAt(REAPED_TOGETHER) ?? Infinity,
      );
      const body = { Datacenter, Op: "reap", ReapIndex, ...flags } as const;
      await timed(this.#options, "leader.reapTombstones", () => apply({ type: "Tombstone", body }));
      if (ReapIndex === upToIndex) return;
    }
  }
}
