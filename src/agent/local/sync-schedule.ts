/**
 * Schedules full syncs: about every minute, sooner after a failure or a change of the servers.
 * Agents of larger pools sync less often, and at random times, to spread the load (Consul:
 * agent/ae/ae.go).
 */
import { backoffMs, type Clock, type Instant, type Random } from "../../platform/index.ts";

const FULL_SYNC_MS = 60_000;
/**
 * The longest delay before a failed sync is retried. The first retries come sooner, because most
 * failures are caused by short elections.
 */
const RETRY_MAX_MS = 15_000;
const SERVERS_CHANGED_MS = 3000;
/** The size of the pool beyond which the sync interval grows with each doubling of the pool. */
const SCALE_FROM_MEMBERS = 128;

export interface SyncScheduleOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly memberCount: () => number;
  /** Runs a full sync. Resolves to whether it succeeded. */
  readonly sync: () => Promise<boolean>;
}

/**
 * Returns the factor of the sync interval: 1 up to 128 members, 2 up to 256, and so on (Consul:
 * `scaleFactor`).
 */
export function syncScale(memberCount: number): number {
  if (memberCount <= SCALE_FROM_MEMBERS) return 1;
  return Math.ceil(Math.log2(memberCount) - Math.log2(SCALE_FROM_MEMBERS)) + 1;
}

export class SyncSchedule implements Disposable {
  readonly #options: SyncScheduleOptions;
  #state: "waiting" | "running" | "closed" = "waiting";
  #failureCount = 0;
  #next: { readonly at: Instant; readonly timer: Disposable } | undefined;

  constructor(options: SyncScheduleOptions) {
    this.#options = options;
  }

  /** Runs the first sync, and resolves after it. */
  async start(): Promise<void> {
    this.#state = "running";
    await this.#sync();
  }

  /** Schedules a sync soon, because a server joined or became the leader. */
  serversChanged(): void {
    this.#scheduleWithin(this.#options.random.float() * SERVERS_CHANGED_MS * this.#scale);
  }

  /** Schedules a retry after a failed sync, with a delay that grows with each failure. */
  syncFailed(): void {
    this.#failureCount += 1;
    const minMs = backoffMs(this.#failureCount, { maxMs: RETRY_MAX_MS });
    this.#scheduleWithin(minMs * (1 + this.#options.random.float() * this.#scale));
  }

  [Symbol.dispose](): void {
    this.#state = "closed";
    this.#next?.timer[Symbol.dispose]();
  }

  get #scale(): number {
    return syncScale(this.#options.memberCount());
  }

  async #sync(): Promise<void> {
    this.#next = undefined;
    if (await this.#options.sync()) {
      this.#failureCount = 0;
      this.#scheduleWithin(FULL_SYNC_MS * this.#scale * (1 + this.#options.random.float()));
    } else this.syncFailed();
  }

  /** Moves the next sync forward if it is later than `delayMs` from now. */
  #scheduleWithin(delayMs: number): void {
    if (this.#state !== "running") return;
    const { clock } = this.#options;
    const at = (clock.now() + delayMs) as Instant;
    if (this.#next !== undefined && this.#next.at <= at) return;
    this.#next?.timer[Symbol.dispose]();
    this.#next = { at, timer: clock.after(delayMs, () => void this.#sync()) };
  }
}
