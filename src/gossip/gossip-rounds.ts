/**
 * Gossip rounds: sends broadcasts to a few random members per interval, while any are queued (SWIM
 * §4.1).
 */
import type { Clock, Meter } from "../platform/index.ts";
import type { LoopLag } from "./loop-lag.ts";
import { addressOf, CRC_PROTOCOL, highestProtocol, isPresent, type Entry } from "./member.ts";
import type { Membership } from "./membership.ts";
import type { Packets } from "./packets.ts";
import type { GossipProfile } from "./gossip-options.ts";

interface GossipRoundsOptions {
  readonly clock: Clock;
  readonly meter: Meter;
  readonly lag: LoopLag;
  readonly profile: GossipProfile;
  readonly membership: Membership;
  readonly packets: Packets;
}

export class GossipRounds implements Disposable {
  readonly #options: GossipRoundsOptions;
  #timer: Disposable | undefined;
  /**
   * Time of the next or last round. Rounds stay aligned to the interval. Undefined while stopped.
   */
  #roundAt: number | undefined;

  constructor(options: GossipRoundsOptions) {
    this.#options = options;
  }

  start(staggerMs: number): void {
    const { clock, profile } = this.#options;
    if (profile.gossipIntervalMs <= 0 || profile.gossipNodes <= 0) return;
    this.#roundAt = clock.now() + staggerMs;
    this.wake();
  }

  /** Schedules the next round. Call when a broadcast was queued. */
  wake(): void {
    if (this.#timer !== undefined || this.#roundAt === undefined) return;
    const { clock, lag, profile } = this.#options;
    const now = clock.now();
    const missed = Math.floor((now - this.#roundAt) / profile.gossipIntervalMs) + 1;
    this.#roundAt += Math.max(0, missed) * profile.gossipIntervalMs;
    this.#timer = lag.after(this.#roundAt - now, () => {
      this.#timer = undefined;
      if (this.#gossip()) this.wake();
    });
  }

  [Symbol.dispose](): void {
    this.#roundAt = undefined;
    this.#timer?.[Symbol.dispose]();
  }

  /**
   * Sends the queued broadcasts to a few random members.
   *
   * @returns whether anything was sent
   */
  #gossip(): boolean {
    const { clock, meter, membership, packets, profile } = this.#options;
    const startedAt = clock.now();
    const self = membership.local.name;
    const isTarget = ({ member, changedAt }: Entry): boolean => {
      if (member.name === self) return false;
      const stateAgeMs = startedAt - changedAt;
      // Unlike memberlist, also gossip to a member that has recently left. If the leave message was
      // forged, the member must receive it in order to refute it.
      return isPresent(member) || stateAgeMs <= profile.gossipToTheDeadMs;
    };
    let sentCount = 0;
    for (const member of membership.table.pickRandom(profile.gossipNodes, isTarget)) {
      const checksum = highestProtocol(member) >= CRC_PROTOCOL ? "crc32" : "none";
      if (!packets.sendBroadcasts(addressOf(member), checksum)) break;
      sentCount += 1;
    }
    meter.sample("memberlist.gossip", clock.now() - startedAt);
    return sentCount > 0;
  }
}
