/**
 * A running gossip node: creates the components and dispatches packets, streams and timers to them.
 *
 *     packets ──► membership driver ◄── push/pulls ◄── streams
 *        ▲            │ broadcasts           ▲
 *        └────────────┘                      │ suspect
 *                                         prober
 *
 * membership.ts applies messages, prober.ts detects failures, broadcasts.ts spreads updates,
 * push-pull.ts repairs missed ones.
 */
import { invalidConfig, refused, RollcallError } from "../errors/index.ts";
import {
  deadlineSignal,
  noMeter,
  type Clock,
  type IpAddress,
  type Logger,
  type Random,
} from "../platform/index.ts";
import { META_BYTES_MAX, type GossipMessage, type Ping, type StreamMessage } from "./wire/index.ts";
import { Awareness } from "./awareness.ts";
import { advertisedAddress, bindUdpAndTcp, type Binding } from "./binding.ts";
import { Broadcasts } from "./broadcasts.ts";
import { Streams, type StreamResponse } from "./streams.ts";
import { survey } from "./survey.ts";
import type { Gossip, GossipOptions, MemberList, SurveyLimits } from "./gossip-options.ts";
import { parseZonedIp } from "../encoding/go/index.ts";
import { GossipRounds } from "./gossip-rounds.ts";
import { joinAll } from "./join.ts";
import { LoopLag } from "./loop-lag.ts";
import { addressOf, isPresent, NAME_MAX_CHARS, VSN_BYTES, type GossipMember } from "./member.ts";
import { Membership, type Effect, type MembershipOptions } from "./membership.ts";
import { MovedMembers } from "./moved-members.ts";
import { Packets } from "./packets.ts";
import { IndirectMembers } from "./indirect-members.ts";
import { IndirectPings, PendingAcks, pingSourceOf, replyAddress } from "./indirect-pings.ts";
import { Prober } from "./prober.ts";
import { pushPullIntervalMs, PushPulls } from "./push-pull.ts";
import { admissionCheck, MembershipDriver } from "./membership-driver.ts";
import { WrapPolicy } from "./wrap-policy.ts";

/**
 * Checks that a member's name is neither empty nor too long.
 *
 * @throws {RollcallError} `config/invalid`
 */
export function requireValidMemberName(name: string): void {
  if (name === "") throw invalidConfig("a member needs a name");
  if (name.length <= NAME_MAX_CHARS) return;
  const text = `the member name has more than ${NAME_MAX_CHARS} characters`;
  throw invalidConfig(text);
}

/**
 * Binds the sockets and starts to probe and to gossip. The node knows no other member until it
 * joins one or is joined.
 *
 * @throws {RollcallError} `net/bind`; `config/invalid` for an invalid name, version or address
 */
export async function startGossip(options: GossipOptions): Promise<Gossip> {
  const { network } = options.platform;
  requireValidMemberName(options.name);
  if (options.vsn.length !== VSN_BYTES) throw invalidConfig("vsn must have six bytes");
  // Packets that arrive during construction are dropped.
  let node: GossipNode | undefined;
  const binding = await bindUdpAndTcp(network, options.bind, {
    receive: (bytes, from) => node?.receive(bytes, from),
    accept: (stream, peer) => {
      if (node === undefined) stream.destroy();
      else void node.accept(stream, peer);
    },
  });
  try {
    node = new GossipNode(options, binding);
    node.start();
    return node;
  } catch (error) {
    await binding[Symbol.asyncDispose]();
    throw error;
  }
}

/** Creates the state that most components use: the membership, and the health of this node. */
function createSharedParts(
  { platform, profile, delegate, logger, meter = noMeter, sharedMembers }: GossipOptions,
  random: Random,
  self: MembershipOptions["self"],
  isAt: (member: GossipMember) => boolean,
) {
  const { clock, scheduler } = platform;
  const awareness = new Awareness(profile.awarenessMax);
  const lag = new LoopLag({
    clock,
    awareness,
    probeTimeoutMs: profile.probeTimeoutMs,
    probeIntervalMs: profile.probeIntervalMs,
    mode: profile.loopLag,
    onLag: (lateMs) => {
      logger.warn(
        `memberlist: event loop blocked for ${Math.round(lateMs)} ms; skipping failure detection`,
      );
    },
  });
  const membership = new Membership({
    ...profile,
    self,
    random: random.fork("members"),
    sharedMembers,
    isAdmitted: admissionCheck(delegate, logger),
    isAt,
  });
  return { clock, scheduler, logger, meter, profile, delegate, awareness, lag, membership };
}

class GossipNode implements Gossip {
  readonly address: IpAddress;
  readonly #options: GossipOptions;
  readonly #binding: Binding;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #awareness: Awareness;
  readonly #lag: LoopLag;
  readonly #membership: Membership;
  readonly #broadcasts: Broadcasts;
  readonly #packets: Packets;
  readonly #pending = new PendingAcks();
  readonly #indirectPings: IndirectPings;
  readonly #indirectMembers: IndirectMembers;
  readonly #streams: Streams;
  readonly #membershipDriver: MembershipDriver;
  readonly #moved: MovedMembers;
  readonly #pushPulls: PushPulls;
  readonly #prober: Prober;
  readonly #rounds: GossipRounds;
  #pushPullTimer: Disposable | undefined;
  readonly #stopping = new AbortController();

  constructor(options: GossipOptions, binding: Binding) {
    const { platform, profile, delegate, logger, name, vsn } = options;
    const { clock, network } = platform;
    const random = platform.random.fork("gossip");
    this.#options = options;
    this.#binding = binding;
    this.#clock = clock;
    this.#logger = logger;
    this.address = advertisedAddress(network, options, binding.port);
    const addr = parseZonedIp(this.address.host);
    if (addr === undefined) throw invalidConfig("advertise an IP address");

    const self = { name, addr, port: this.address.port, vsn };
    const shared = createSharedParts(options, random, self, (one) => this.#moved.respondsAt(one));
    this.#awareness = shared.awareness;
    this.#lag = shared.lag;
    this.#membership = shared.membership;

    // These components send and receive messages.
    const wrapPolicy = new WrapPolicy(options, random.fork("nonces"));
    this.#broadcasts = new Broadcasts(delegate, {
      retransmitMult: profile.retransmitMult,
      sharedMembers: options.sharedMembers,
      onAdded: () => this.#rounds.wake(),
    });
    this.#packets = new Packets({
      ...shared,
      wrapPolicy,
      broadcasts: this.#broadcasts,
      packetBytesMax: profile.packetBytesMax,
      memberCount: () => this.memberCount,
      onMessage: (message, from) => this.#onMessage(message, from),
    });
    this.#packets.attach(binding.socket);
    this.#streams = new Streams({
      ...shared,
      network,
      wrapPolicy,
      timeoutMs: profile.tcpTimeoutMs,
      onMessage: (message) => this.#onStreamMessage(message),
    });

    // These components spread the changes of the membership.
    this.#membershipDriver = new MembershipDriver({
      ...shared,
      broadcasts: this.#broadcasts,
      graceMs: profile.probeIntervalMs,
      onMoved: (former) => this.#moved.moved(former),
    });
    this.#pushPulls = new PushPulls({
      ...shared,
      membershipDriver: this.#membershipDriver,
      streams: this.#streams,
      port: binding.port,
    });
    this.#rounds = new GossipRounds({ ...shared, packets: this.#packets });

    // These components detect failures with pings.
    const source = pingSourceOf(name, this.address);
    const pinging = { ...shared, packets: this.#packets, pending: this.#pending, source };
    this.#indirectPings = new IndirectPings({ ...pinging, probeTimeoutMs: profile.probeTimeoutMs });
    this.#moved = new MovedMembers({
      ...pinging,
      random: random.fork("moved"),
      exchange: (to) => this.#pushPulls.exchange(to, "refresh"),
    });
    this.#indirectMembers = new IndirectMembers(pinging);
    this.#prober = new Prober({
      ...pinging,
      onIndirect: ({ name }) => this.#indirectMembers.examine(name),
      pingOverTcp: (member, options) => this.#pingOverTcp(member, options),
      onFailed: (member) =>
        this.#membershipDriver.perform(this.#membership.suspect(member.name, clock.now())),
      onAck: (member, rttMs, payload) => delegate.onPingComplete(member, rttMs, payload),
    });
  }

  start(): void {
    const { profile, platform } = this.#options;
    const random = platform.random.fork("stagger");
    this.#membershipDriver.perform(this.#membership.announce(this.#ownMeta(), this.#clock.now()));
    this.#prober.start(random.float() * profile.probeIntervalMs);
    this.#rounds.start(random.float() * profile.gossipIntervalMs);
    if (profile.pushPullIntervalMs > 0) {
      this.#schedulePushPull(random.float() * this.#pushPullIntervalMs);
    }
  }

  receive(bytes: Uint8Array, from: IpAddress): void {
    if (!this.#stopping.signal.aborted) this.#packets.receive(bytes, from);
  }

  accept(...stream: Parameters<Streams["accept"]>): Promise<void> {
    return this.#streams.accept(...stream);
  }

  get local(): GossipMember {
    return this.#membership.local;
  }
  get memberCount(): number {
    return this.#membership.table.size;
  }
  get aliveCount(): number {
    return this.#membership.table.aliveCount;
  }
  get healthScore(): number {
    return this.#awareness.score;
  }
  get indirectMembers(): readonly string[] {
    return this.#indirectMembers.names;
  }
  members(): readonly GossipMember[] {
    return this.#membership.table.members().filter(isPresent);
  }
  member(name: string): GossipMember | undefined {
    return this.#membership.table.get(name)?.member;
  }

  answersPing(member: Pick<GossipMember, "name" | "addr" | "port">): Promise<boolean> {
    const limits = { timeoutMs: this.#options.profile.tcpTimeoutMs, signal: this.#stopping.signal };
    return this.#pingOverTcp(member, limits).then(
      () => true,
      () => false,
    );
  }

  join(
    addresses: readonly string[],
    { signal, except }: { readonly signal: AbortSignal; readonly except?: readonly string[] },
  ): Promise<number> {
    return joinAll(addresses, {
      clock: this.#clock,
      network: this.#options.platform.network,
      defaultPort: this.#binding.port,
      pushPulls: this.#pushPulls,
      keyAdvice: this.#options.keyAdvice,
      logger: this.#logger,
      signal,
      except,
    });
  }

  /** Returns the members that the nodes at the addresses know, without joining them. */
  survey(addresses: readonly string[], limits: SurveyLimits): Promise<readonly MemberList[]> {
    return survey(addresses, {
      ...limits,
      clock: this.#clock,
      network: this.#options.platform.network,
      defaultPort: this.#binding.port,
      pushPulls: this.#pushPulls,
    });
  }

  async updateMeta(options: {
    readonly timeoutMs: number;
    readonly signal?: AbortSignal;
  }): Promise<void> {
    if (this.#membership.isLeaving) {
      throw refused("this node is leaving");
    }
    const effects = this.#membership.announce(this.#ownMeta(), this.#clock.now());
    await this.#broadcastAndWait(effects, { ...options, what: "update" });
  }

  async leave({ timeoutMs }: { readonly timeoutMs: number }): Promise<void> {
    if (this.#membership.isLeaving) return;
    await this.#broadcastAndWait(this.#membership.leave(this.#clock.now()), {
      timeoutMs,
      what: "leave",
    });
  }

  broadcastSoon(): void {
    this.#rounds.wake();
  }

  sendUser(to: IpAddress, bytes: Uint8Array): void {
    this.#packets.sendAlone(to, [{ kind: "user", body: bytes }], "none");
  }

  sendUserReliable(
    to: IpAddress,
    bytes: Uint8Array,
    options: { readonly signal: AbortSignal },
  ): Promise<void> {
    return this.#streams.send(to, { kind: "user", body: bytes }, options);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#stopping.signal.aborted) return;
    this.#stopping.abort(new RollcallError("request/aborted", "the node has stopped"));
    this.#prober[Symbol.dispose]();
    this.#membershipDriver[Symbol.dispose]();
    this.#indirectPings[Symbol.dispose]();
    this.#indirectMembers[Symbol.dispose]();
    this.#moved[Symbol.dispose]();
    this.#rounds[Symbol.dispose]();
    this.#pushPullTimer?.[Symbol.dispose]();
    this.#streams.close();
    await this.#binding[Symbol.asyncDispose]();
  }

  #onMessage(message: GossipMessage, from: IpAddress): void {
    switch (message.kind) {
      case "ping":
        this.#acknowledge(message.body, from);
        break;
      case "indirectPing":
        this.#indirectPings.relay(message.body, from);
        break;
      case "ack":
        this.#pending.ack(message.body.SeqNo, message.body.Payload);
        break;
      case "nack":
        this.#pending.nack(message.body.SeqNo);
        break;
      case "alive": {
        const { body } = message;
        const Port = body.Port || this.#binding.port;
        this.#membershipDriver.receive({ kind: "alive", body: { ...body, Port } });
        break;
      }
      case "suspect":
      case "dead":
        this.#membershipDriver.receive(message);
        break;
      case "user":
        this.#options.delegate.onUserMessage(message.body);
        break;
      case "err":
        break; // Only valid on a stream.
      default:
        message satisfies never;
    }
  }

  #acknowledge(ping: Ping, from: IpAddress): void {
    if (ping.Node !== "" && ping.Node !== this.local.name) {
      this.#logger.warn(`memberlist: Got ping for unexpected node '${ping.Node}'`, {
        from: from.host,
      });
      return;
    }
    const Payload = this.#options.delegate.ackPayload() ?? null;
    const body = { SeqNo: ping.SeqNo, Payload };
    this.#packets.send(replyAddress(ping, from), { kind: "ack", body });
  }

  #onStreamMessage(message: StreamMessage): StreamResponse | undefined {
    switch (message.kind) {
      case "ping": {
        const { Node, SeqNo } = message.body;
        if (Node !== "" && Node !== this.local.name) return undefined;
        return { reply: { kind: "ack", body: { SeqNo, Payload: null } } };
      }
      case "pushPull":
        return this.#pushPulls.respond(message.body);
      case "user":
        this.#options.delegate.onUserMessage(message.body);
        return undefined;
      case "ack":
      case "err":
        return undefined;
      default:
        return message satisfies never;
    }
  }

  async #pingOverTcp(
    member: Pick<GossipMember, "name" | "addr" | "port">,
    options: { readonly timeoutMs: number; readonly signal: AbortSignal },
  ): Promise<void> {
    const SeqNo = 0; // A stream carries a single ack.
    const source = pingSourceOf(this.local.name, this.address);
    const ping = { kind: "ping", body: { SeqNo, Node: member.name, ...source } } as const;
    const reply = await this.#streams.exchange(addressOf(member), ping, options);
    if (reply.kind !== "ack" || reply.body.SeqNo !== SeqNo) {
      throw new RollcallError("net/dial", `unexpected response to a ping: ${reply.kind}`);
    }
  }

  #schedulePushPull(delayMs: number): void {
    this.#pushPullTimer = this.#lag.after(delayMs, () => {
      void this.#pushPulls.exchangeWithRandomMember();
      this.#schedulePushPull(this.#pushPullIntervalMs);
    });
  }

  get #pushPullIntervalMs(): number {
    return pushPullIntervalMs(this.#options.profile.pushPullIntervalMs, this.memberCount);
  }

  /**
   * Performs the effects and waits until their broadcasts were sent.
   *
   * @throws {RollcallError} `request/refused` after the timeout; the signal's reason
   */
  async #broadcastAndWait(
    effects: readonly Effect[],
    options: {
      readonly timeoutMs: number;
      readonly signal?: AbortSignal;
      readonly what: "update" | "leave";
    },
  ): Promise<void> {
    const { timeoutMs, signal, what } = options;
    signal?.throwIfAborted();
    using deadline = deadlineSignal(this.#clock, timeoutMs, { signal });
    const stopping = this.#stopping.signal;
    const stop = (): void => deadline.abort(stopping.reason);
    stopping.addEventListener("abort", stop);
    try {
      await new Promise<void>((resolve, reject) => {
        deadline.signal.addEventListener("abort", () => {
          const isAborted = stopping.aborted || signal?.aborted;
          const text = `timeout waiting for ${what} broadcast`;
          reject(isAborted ? deadline.signal.reason : refused(text));
        });
        this.#membershipDriver.perform(effects, resolve);
        if (this.#isAlone) resolve();
      });
    } finally {
      stopping.removeEventListener("abort", stop);
    }
  }

  get #isAlone(): boolean {
    return this.aliveCount - (isPresent(this.local) ? 1 : 0) === 0;
  }

  #ownMeta(): Uint8Array {
    const meta = this.#options.delegate.meta();
    if (meta.length > META_BYTES_MAX) {
      const text = `Node meta data provided is longer than the limit (${META_BYTES_MAX} bytes)`;
      throw refused(text);
    }
    return meta;
  }
}
