/**
 * Compares the wall clock of this server with those of the other servers in its datacenter. The
 * wall clock decides when tokens expire, and from when the certificates that a leader issues are
 * valid.
 *
 * Each server compares for itself, so the comparison needs no leader. Servers of Consul do not tell
 * their time.
 */
import { everyAligned, type Clock, type Logger } from "../../platform/index.ts";
import { isConsul, type KnownServer } from "../../rpc/index.ts";

const INTERVAL_MS = 30_000;
/**
 * The time limit for reading another server's clock. The error of a measurement is at most half of
 * it.
 */
const TIMEOUT_MS = 4000;
/**
 * The largest difference between two clocks that is harmless, because certificates are valid from a
 * minute before they were issued.
 */
const TOLERANCE_MS = 60_000;
/**
 * The least change of the offset that is announced. A smaller one can be an error of the
 * measurement.
 */
const CHANGE_MIN_MS = 10_000;

export interface ClockComparisonOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly otherServers: () => readonly KnownServer[];
  /** Returns the wall clock of a server; 0 if the server does not tell it. */
  readonly wallMsOf: (server: KnownServer, timeoutMs: number) => Promise<number>;
}

export class ClockComparison implements Disposable {
  readonly #options: ClockComparisonOptions;
  readonly #timer: Disposable;
  /**
   * The wall clock of each server at its last response, minus the monotonic clock of this server,
   * by server ID.
   */
  #lastClocks = new Map<string, number>();
  #offsetMs = 0;

  constructor(options: ClockComparisonOptions) {
    this.#options = options;
    this.#timer = everyAligned(options.clock, INTERVAL_MS, () => void this.#compare());
  }

  /**
   * How far this server's clock is ahead of the others; negative if it is behind. 0 unless the
   * clock is known to differ.
   */
  get offsetMs(): number {
    return this.#offsetMs;
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
  }

  async #compare(): Promise<void> {
    const { logger } = this.#options;
    const offsetMs = offsetFromMajority(await this.#collectOffsets());
    if (Math.abs(offsetMs - this.#offsetMs) < CHANGE_MIN_MS) return;
    this.#offsetMs = offsetMs;
    if (offsetMs === 0) return logger.info("No clock skew detected against the other servers");
    logger.error(
      "This server's clock differs from the other servers' clocks, so tokens expire and certificates become valid at the wrong time. Synchronize the clocks, for example with NTP",
      { offset_s: Math.round(offsetMs / 1000) },
    );
  }

  /**
   * Returns how far this server's clock is ahead of each other one.
   *
   * If one of three servers has a wrong clock and another one does not respond, the third would
   * have no majority, and report its own clock. So a silent server still counts while its last
   * known clock agrees with this server's.
   */
  async #collectOffsets(): Promise<number[]> {
    const { clock, otherServers } = this.#options;
    const servers = otherServers().filter((one) => !isConsul(one));
    const measured = await Promise.all(servers.map((server) => this.#measure(server)));
    const ownClockMs = clock.wallMs() - clock.now();
    const lastClocks = new Map<string, number>();
    const offsetsMs: number[] = [];
    for (const [at, { id }] of servers.entries()) {
      const clockMs = measured[at] ?? this.#lastClocks.get(id);
      if (clockMs === undefined) continue;
      lastClocks.set(id, clockMs);
      const offsetMs = ownClockMs - clockMs;
      if (measured[at] !== undefined || Math.abs(offsetMs) <= TOLERANCE_MS) {
        offsetsMs.push(offsetMs);
      }
    }
    this.#lastClocks = lastClocks;
    return offsetsMs;
  }

  /**
   * Returns the wall clock of a server minus the monotonic clock of this server; undefined if that
   * is unknown.
   */
  async #measure(server: KnownServer): Promise<number | undefined> {
    if (server.status !== "alive") return undefined;
    const { clock, wallMsOf } = this.#options;
    const sentAt = clock.now();
    // Ignore a server that does not respond. Autopilot and gossip report it.
    const wallMs = await wallMsOf(server, TIMEOUT_MS).catch(() => 0);
    const roundTripMs = clock.now() - sentAt;
    // After a pause of this process, a response can be older than the timeout.
    if (wallMs === 0 || roundTripMs > TIMEOUT_MS) return undefined;
    return wallMs - (sentAt + roundTripMs / 2);
  }
}

/**
 * Returns how far this server's clock is from the clocks of the others. Returns 0 if a majority of
 * the clocks, including this server's, agrees with this server's. Otherwise returns the median of
 * the differences. So if only two clocks are compared, both servers report a difference: nothing
 * tells which clock is right.
 */
export function offsetFromMajority(offsetsMs: readonly number[]): number {
  const differing = offsetsMs.filter((offsetMs) => Math.abs(offsetMs) > TOLERANCE_MS);
  if (2 * differing.length < offsetsMs.length + 1) return 0;
  return differing.toSorted((a, b) => a - b)[differing.length >> 1] ?? 0;
}
