/**
 * Finds the members that this node reaches only through others, or only over TCP. SWIM keeps them
 * alive, although other traffic between the two probably fails too. memberlist has no such
 * detection.
 *
 * In a large pool, the next probe of a member comes after minutes. So after a probe without a
 * direct ack, the member is pinged once per probe interval, until it answers or is dead.
 */
import { RepeatLimit, type Clock, type Logger } from "../platform/index.ts";
import type { GossipProfile } from "./gossip-options.ts";
import type { PendingAcks, PingSource } from "./indirect-pings.ts";
import { addressOf, isPresent } from "./member.ts";
import type { Membership } from "./membership.ts";
import type { Packets } from "./packets.ts";

/**
 * The number of unanswered pings after which a member is reported. At 30 % packet loss, one series
 * in 700,000 is lost by chance.
 */
const LOST_PINGS_MIN = 20;
/**
 * The largest number of members that this node examines at a time. A further member can still
 * report the fault from its own side.
 */
const MEMBERS_MAX = 16;
const WARNING_INTERVAL_MS = 300_000;

interface IndirectMembersOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly profile: GossipProfile;
  readonly membership: Membership;
  readonly packets: Packets;
  readonly pending: PendingAcks;
  readonly source: PingSource;
}

interface PingSeries {
  /**
   * The sequence number of all pings in the series. They share one, so that a late ack counts too.
   */
  readonly number: number;
  lostCount: number;
  timer?: Disposable;
}

export class IndirectMembers implements Disposable {
  readonly #options: IndirectMembersOptions;
  readonly #series = new Map<string, PingSeries>();
  readonly #warnings: RepeatLimit;

  constructor(options: IndirectMembersOptions) {
    this.#options = options;
    this.#warnings = new RepeatLimit(options.clock, WARNING_INTERVAL_MS);
  }

  get names(): readonly string[] {
    return [...this.#series].flatMap(([name, { lostCount }]) =>
      lostCount >= LOST_PINGS_MIN ? [name] : [],
    );
  }

  /** Starts to ping a member whose probe has succeeded without a direct ack. */
  examine(name: string): void {
    if (this.#series.has(name) || this.#series.size >= MEMBERS_MAX) return;
    const number = this.#options.pending.open({ onAck: () => this.#end(name) });
    if (number === undefined) return;
    const series = { number, lostCount: 0 };
    this.#series.set(name, series);
    this.#ping(name, series);
  }

  [Symbol.dispose](): void {
    for (const name of this.#series.keys()) this.#end(name);
  }

  #ping(name: string, series: PingSeries): void {
    const { clock, logger, profile, membership, packets, source } = this.#options;
    const member = membership.table.get(name)?.member;
    if (member === undefined || !isPresent(member)) return this.#end(name);
    if (series.lostCount >= LOST_PINGS_MIN && this.#warnings.admit(name) !== undefined) {
      logger.warn(
        `memberlist: ${source.SourceNode} gets no direct answer from ${name}, although it is alive. Check the firewalls and routes between both, in each direction`,
      );
    }
    const body = { SeqNo: series.number, Node: name, ...source };
    packets.sendAlone(addressOf(member), [{ kind: "ping", body }], "none");
    series.timer = clock.after(profile.probeIntervalMs, () => {
      // The silence of a suspect does not count, because it may have failed altogether.
      if (member.state === "alive") series.lostCount += 1;
      this.#ping(name, series);
    });
  }

  #end(name: string): void {
    const series = this.#series.get(name);
    if (series === undefined) return;
    this.#options.pending.close(series.number);
    series.timer?.[Symbol.dispose]();
    this.#series.delete(name);
  }
}
