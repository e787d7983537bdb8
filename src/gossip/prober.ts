/**
 * Failure detection: pings one member per interval. Without an ack, other members ping it, and it
 * is pinged over TCP. If that fails too, it is marked as suspect (SWIM §3.1; Lifeguard,
 * "LHA-Probe"; memberlist: `probeNode`).
 *
 *     0            probeTimeoutMs                          interval × (score + 1)
 *     │ ping       │ indirect pings, TCP ping              │ suspect
 *     │    │  │  │ │  │  │  │  pings are repeated until there is an ack
 *     └── ack, with a round-trip time ────────────┴── ack
 *
 * Two differences from memberlist: after a stall of the event loop the result of a probe is ignored
 * (loop-lag.ts), and pings are repeated, because a packet may have been lost. At 30 % packet loss
 * memberlist suspects one in fifteen healthy members that it probes, and a large cluster cannot
 * spread all suspicions and refutations in time.
 */
import { messageOf, unreachable } from "../errors/index.ts";
import {
  RepeatLimit,
  type Clock,
  type Instant,
  type Logger,
  type Meter,
} from "../platform/index.ts";
import type { GossipMessage } from "./wire/index.ts";
import type { Awareness } from "./awareness.ts";
import type { LoopLag } from "./loop-lag.ts";
import {
  addressOf,
  CRC_PROTOCOL,
  highestProtocol,
  NACK_PROTOCOL,
  TCP_PING_PROTOCOL,
  type GossipMember,
} from "./member.ts";
import type { Membership } from "./membership.ts";
import type { Packets } from "./packets.ts";
import type { PendingAcks, PingSource } from "./indirect-pings.ts";
import type { GossipProfile } from "./gossip-options.ts";

interface ProberOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly meter: Meter;
  readonly profile: GossipProfile;
  readonly membership: Membership;
  readonly awareness: Awareness;
  readonly lag: LoopLag;
  readonly packets: Packets;
  readonly pending: PendingAcks;
  readonly source: PingSource;
  /**
   * Pings a member over TCP, in case UDP is blocked.
   *
   * @throws if there is no ack
   */
  readonly pingOverTcp: (
    member: GossipMember,
    options: { readonly timeoutMs: number; readonly signal: AbortSignal },
  ) => Promise<void>;
  readonly onFailed: (member: GossipMember) => void;
  /** Called if a probe succeeds only through other members, or over TCP. */
  readonly onIndirect: (member: GossipMember) => void;
  readonly onAck: (member: GossipMember, rttMs: number, payload: Uint8Array) => void;
}

/**
 * The number of pings that a probe sends per `probeTimeoutMs`. On a healthy network, an ack rarely
 * takes longer than a quarter of that timeout.
 */
const PINGS_PER_TIMEOUT = 4;

/** The result of a probe. It is `unknown` if our own event loop was blocked. */
type Outcome = "acked" | "acked indirectly" | "acked over TCP" | "failed" | "unknown";

interface Probe {
  readonly target: GossipMember;
  /**
   * Sequence numbers of the pings. Each ping has its own, so that an ack gives an exact round-trip
   * time.
   */
  readonly numbers: number[];
  readonly startedAt: Instant;
  readonly endsAt: number;
  nextPing: Disposable | undefined;
  tcpPing: AbortController | undefined;
  hasTcpAck: boolean;
  /** Number of members with nack support that received an indirect ping. */
  nacksExpected: number;
  nacksReceived: number;
}

export class Prober implements Disposable {
  readonly #options: ProberOptions;
  readonly #tcpWarnings: RepeatLimit;
  #probe: Probe | undefined;
  #timer: Disposable | undefined;

  constructor(options: ProberOptions) {
    this.#options = options;
    this.#tcpWarnings = new RepeatLimit(options.clock);
  }

  start(staggerMs: number): void {
    if (this.#options.profile.probeIntervalMs > 0) this.#arm(staggerMs);
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
    this.#probe?.nextPing?.[Symbol.dispose]();
    this.#probe?.tcpPing?.abort();
    this.#probe = undefined;
  }

  #arm(delayMs: number): void {
    this.#timer = this.#options.lag.after(delayMs, () => this.#begin());
  }

  #begin(): void {
    const { clock, membership, profile, awareness, meter, lag } = this.#options;
    const startedAt = clock.now();
    const target = membership.table.nextToProbe(startedAt, profile.gossipToTheDeadMs);
    const probe: Probe | undefined = target && {
      target,
      numbers: [],
      startedAt,
      endsAt: startedAt + awareness.scaled(profile.probeIntervalMs),
      nextPing: undefined,
      tcpPing: undefined,
      hasTcpAck: false,
      nacksExpected: 0,
      nacksReceived: 0,
    };
    if (probe === undefined || !this.#ping(probe)) {
      this.#arm(profile.probeIntervalMs);
      return;
    }
    this.#probe = probe;
    if (awareness.score > 0) meter.count("memberlist.degraded.probe");
    const { probeTimeoutMs } = profile;
    this.#timer = lag.deadline(probeTimeoutMs, probeTimeoutMs, (stallMs) => {
      if (this.#probe === undefined) return;
      if (stallMs > 0) this.#end(this.#probe, "unknown");
      else this.#pingIndirectly(this.#probe);
    });
  }

  /**
   * Sends a direct ping to the target of a probe.
   *
   * @returns false if too many pings are pending
   */
  #ping(probe: Probe): boolean {
    const { clock, profile } = this.#options;
    const sentAt = clock.now();
    const number = this.#expectAck(probe, (payload) =>
      this.#onAck(probe, clock.now() - sentAt, payload),
    );
    if (number === undefined) return false;
    if (profile.repeatsPings) {
      const delayMs = profile.probeTimeoutMs / PINGS_PER_TIMEOUT;
      probe.nextPing = clock.after(delayMs, () => this.#ping(probe));
    }
    this.#sendPing(probe, number);
    return true;
  }

  /**
   * Registers the handlers for the ack and the nacks of one ping.
   *
   * @returns the sequence number for a ping; undefined if too many are pending
   */
  #expectAck(probe: Probe, onAck: (payload: Uint8Array) => void): number | undefined {
    const onNack = (): void => void (probe.nacksReceived += 1);
    const number = this.#options.pending.open({ onAck, onNack });
    if (number !== undefined) probe.numbers.push(number);
    return number;
  }

  #sendPing({ target, numbers }: Probe, number: number): void {
    const { packets, membership, source } = this.#options;
    const body = { SeqNo: number, Node: target.name, ...source };
    const ping: GossipMessage = { kind: "ping", body };
    // Only the first ping to an alive member carries broadcasts. They have a transmit limit, which
    // must not be used up on a member that does not respond.
    if (target.state === "alive" && numbers.length === 1) {
      packets.send(addressOf(target), ping);
      return;
    }
    // Lifeguard, "Buddy System": a suspect learns of the suspicion with the next ping.
    const suspicion = target.state === "alive" ? [] : [membership.suspectMessageOf(target)];
    const checksum = highestProtocol(target) >= CRC_PROTOCOL ? "crc32" : "none";
    packets.sendAlone(addressOf(target), [ping, ...suspicion], checksum);
  }

  #pingIndirectly(probe: Probe): void {
    const { clock, membership, packets, profile, source, lag, pingOverTcp, logger } = this.#options;
    const { target } = probe;
    logger.debug(`memberlist: Failed UDP ping: ${target.name} (timeout reached)`);
    const [first = 0] = probe.numbers;
    // The indirect pings get a sequence number of their own, which distinguishes the acks that
    // other members relay from a late direct ack of the target.
    const number = this.#expectAck(probe, () => this.#end(probe, "acked indirectly")) ?? first;
    const self = membership.local.name;
    const helpers = membership.table.pickRandom(profile.indirectChecks, ({ member }) => {
      return member.state === "alive" && member.name !== self && member.name !== target.name;
    });
    for (const helper of helpers) {
      const Nack = highestProtocol(helper) >= NACK_PROTOCOL;
      if (Nack) probe.nacksExpected += 1;
      const { name: Node, addr: Target, port: Port } = target;
      const body = { SeqNo: number, Target, Port, Node, Nack, ...source };
      packets.send(addressOf(helper), { kind: "indirectPing", body });
    }
    const restMs = Math.max(0, probe.endsAt - clock.now());
    if (highestProtocol(target) >= TCP_PING_PROTOCOL) {
      probe.tcpPing = new AbortController();
      const { signal } = probe.tcpPing;
      pingOverTcp(target, { timeoutMs: restMs, signal }).then(
        () => {
          probe.hasTcpAck = true;
        },
        (error: unknown) => {
          const cause = signal.aborted ? "no ack before the end of the probe" : messageOf(error);
          logger.debug(`memberlist: Failed fallback ping: ${target.name}: ${cause}`);
        },
      );
    }
    this.#timer = lag.deadline(restMs, profile.probeTimeoutMs, (stallMs) => {
      if (probe.hasTcpAck) this.#end(probe, "acked over TCP");
      else this.#end(probe, stallMs > 0 ? "unknown" : "failed");
    });
  }

  #onAck(probe: Probe, rttMs: number, payload: Uint8Array): void {
    // The probe has ended already.
    if (this.#probe !== probe) return;
    const { profile, onAck } = this.#options;
    this.#end(probe, "acked");
    // An ack after the probe timeout was probably delayed by an event loop, so it is no measurement
    // of the round trip.
    if (rttMs < profile.probeTimeoutMs) onAck(probe.target, rttMs, payload);
  }

  #end(probe: Probe, outcome: Outcome): void {
    const { clock, pending, awareness, profile, meter, logger, onFailed } = this.#options;
    this.#timer?.[Symbol.dispose]();
    probe.nextPing?.[Symbol.dispose]();
    for (const number of probe.numbers) pending.close(number);
    probe.tcpPing?.abort();
    this.#probe = undefined;
    const tookMs = clock.now() - probe.startedAt;
    meter.sample("memberlist.probeNode", tookMs);
    // Schedule the next probe first, because the callback below may stop this node.
    this.#arm(Math.max(0, profile.probeIntervalMs - tookMs));
    const { name } = probe.target;
    switch (outcome) {
      case "acked":
        awareness.change(-1);
        break;
      case "acked indirectly":
      case "acked over TCP":
        awareness.change(-1);
        this.#options.onIndirect(probe.target);
        if (outcome !== "acked over TCP" || this.#tcpWarnings.admit(name) === undefined) break;
        logger.warn(
          `memberlist: Was able to connect to ${name} but other probes failed, network may be misconfigured`,
        );
        break;
      case "failed":
        awareness.change(failureScore(probe));
        logger.info(`memberlist: Suspect ${name} has failed, no acks received`);
        onFailed(probe.target);
        break;
      case "unknown":
        break;
      default:
        unreachable(outcome);
    }
  }
}

/**
 * Returns by how much a failed probe raises our own health score: by the number of missing nacks.
 */
function failureScore({ nacksExpected, nacksReceived }: Probe): number {
  return nacksExpected === 0 ? 1 : Math.max(0, nacksExpected - nacksReceived);
}
