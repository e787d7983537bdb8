/** Performs the effects of membership.ts, and marks suspects dead when their timeout expires. */
import { messageOf, unreachable } from "../errors/index.ts";
import { hostPort, type Clock, type Logger, type Meter } from "../platform/index.ts";
import type { Awareness } from "./awareness.ts";
import type { Broadcasts } from "./broadcasts.ts";
import type { GossipDelegate } from "./gossip-options.ts";
import type { MemberMessage } from "./wire/index.ts";
import type { LoopLag } from "./loop-lag.ts";
import { addressOf, type GossipMember } from "./member.ts";
import type { Effect, Membership } from "./membership.ts";

interface MembershipDriverOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly meter: Meter;
  readonly membership: Membership;
  readonly broadcasts: Broadcasts;
  readonly awareness: Awareness;
  readonly lag: LoopLag;
  /**
   * The additional time that timers wait after a stall of this process, so that it can handle
   * refutations that are still in the socket buffer.
   */
  readonly graceMs: number;
  readonly onMoved: (former: GossipMember) => void;
  readonly delegate: Pick<GossipDelegate, "onJoin" | "onLeave" | "onUpdate" | "onConflict">;
}

/**
 * The name of the metric for each kind of message. The names are not concatenated each time,
 * because a large cluster receives thousands of messages per second.
 */
const COUNTERS = {
  alive: "memberlist.msg.alive",
  suspect: "memberlist.msg.suspect",
  dead: "memberlist.msg.dead",
} as const satisfies Record<MemberMessage["kind"], string>;

export class MembershipDriver implements Disposable {
  readonly #options: MembershipDriverOptions;
  #expiry: { readonly at: number; readonly timer: Disposable } | undefined;
  #isStopped = false;

  constructor(options: MembershipDriverOptions) {
    this.#options = options;
  }

  [Symbol.dispose](): void {
    this.#isStopped = true;
    this.#expiry?.timer[Symbol.dispose]();
  }

  receive(message: MemberMessage): void {
    const { membership, clock, meter } = this.#options;
    meter.count(COUNTERS[message.kind]);
    this.perform(membership.apply(message, clock.now()));
  }

  /**
   * Performs the effects of a change of membership, and sets the timer for the next suspicion that
   * expires.
   *
   * @param onSpread called when a broadcast has reached its transmit limit
   */
  perform(effects: readonly Effect[], onSpread?: () => void): void {
    if (effects.length === 0) return;
    for (const effect of effects) this.#perform(effect, onSpread);
    this.#armExpiry();
  }

  #perform(effect: Effect, onSpread: (() => void) | undefined): void {
    const { broadcasts, delegate, awareness, logger, meter } = this.#options;
    switch (effect.kind) {
      case "broadcast":
        broadcasts.add(effect.memberName, effect.message, onSpread);
        break;
      case "joined":
        delegate.onJoin(effect.member);
        break;
      case "left":
        delegate.onLeave(effect.member);
        break;
      case "updated":
        delegate.onUpdate(effect.member);
        break;
      case "moved":
        this.#options.onMoved(effect.former);
        break;
      case "conflict":
        logger.error(`memberlist: ${describeConflict(effect)}`);
        delegate.onConflict(effect.existing, effect.other);
        break;
      case "refuted":
        awareness.change(1);
        logger.warn(`memberlist: Refuting ${describeMessage(effect.message)}`);
        break;
      case "expired": {
        const { member, confirmationCount, expectedConfirmations } = effect;
        if (confirmationCount < expectedConfirmations) meter.count("memberlist.degraded.timeout");
        logger.info(
          `memberlist: Marking ${member.name} as failed, suspect timeout reached (${confirmationCount} peer confirmations)`,
        );
        break;
      }
      default:
        unreachable(effect);
    }
  }

  #armExpiry(): void {
    const { membership, clock, lag, graceMs } = this.#options;
    const at = membership.nextExpiryAt;
    if (this.#expiry?.at === at) return;
    this.#expiry?.timer[Symbol.dispose]();
    this.#expiry = undefined;
    if (at === undefined || this.#isStopped) return;
    const timer = lag.deadline(Math.max(0, at - clock.now()), graceMs, () => {
      this.#expiry = undefined;
      this.perform(membership.expire(clock.now()));
      this.#armExpiry();
    });
    this.#expiry = { at, timer };
  }
}

/** Returns a function that calls the delegate's `checkAlive`, which throws to reject a member. */
export function admissionCheck(
  delegate: Pick<GossipDelegate, "checkAlive">,
  logger: Logger,
): (member: GossipMember) => boolean {
  return (member) => {
    try {
      delegate.checkAlive(member);
      return true;
    } catch (error) {
      logger.warn(`memberlist: ignoring alive message for '${member.name}': ${messageOf(error)}`);
      return false;
    }
  };
}

function describeConflict(conflict: { existing: GossipMember; other: GossipMember }): string {
  const { existing, other } = conflict;
  const existingAddress = hostPort(addressOf(existing));
  const otherAddress = hostPort(addressOf(other));
  return `Conflicting address for ${existing.name}. Mine: ${existingAddress} Theirs: ${otherAddress} Old state: ${existing.state}`;
}

function describeMessage(message: MemberMessage): string {
  if (message.kind === "alive") return "an alive message";
  return `a ${message.kind} message (from: ${message.body.From})`;
}
