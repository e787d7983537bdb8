/**
 * The network of the WAN pool in a federation through mesh gateways (Consul: agent/consul/wanfed).
 * Gossip with other datacenters travels in TLS connections to the RPC ports of their servers: each
 * stream in one of its own, and the packets for a member in a shared one, each after its length in
 * four bytes. Members are addressed by name, because datacenters can use the same addresses.
 */
import type { Duplex } from "node:stream";
import { messageOf } from "../../errors/index.ts";
import type { GossipNetwork, MemberAddress } from "../../gossip/index.ts";
import { CONNECTION_BYTES, StreamMemory, type MemoryBudget } from "../../limits/index.ts";
import { RepeatLimit, type Accept, type IpAddress, type Receive } from "../../platform/index.ts";
import { GOSSIP_PROTOCOLS } from "../../rpc/index.ts";
import type { GatewayRoutes, KnownGateways } from "../../server/index.ts";
import { GatewayDialer, type GatewayDialerOptions } from "./gateway-dialer.ts";

const LENGTH_BYTES = 4;
/**
 * The size of the largest UDP datagram. The same number of bytes can wait for a connection, and
 * further packets are dropped, as a network would drop them.
 */
const PACKET_BYTES = 65_535;
/**
 * The time after which a connection is replaced, because Consul's servers close one that is idle
 * for two minutes. This also replaces a connection whose gateway has vanished.
 */
const LIFETIME_MS = 100_000;

/**
 * The largest number of connections that are being opened. A limit is needed because a ping names
 * the member that gets the ack, and without a gossip key anybody can send one.
 */
const DIALS_AT_ONCE = 64;

interface Outgoing {
  /** The connection. Undefined until it is established. */
  stream: Duplex | undefined;
  waiting: Uint8Array;
}

type GatewayTunnelOptions = GatewayDialerOptions & { readonly memory: MemoryBudget };

export class GatewayTunnel implements GatewayRoutes, Disposable {
  readonly #options: GatewayTunnelOptions;
  readonly #dialer: GatewayDialer;
  readonly #stopping = new AbortController();
  /** The connections for packets, by member. */
  readonly #outgoing = new Map<string, Outgoing>();
  readonly #warnings: RepeatLimit;
  #dialCount = 0;
  #receive: Receive = () => {};
  #accept: Accept = (stream) => stream.destroy();

  constructor(options: GatewayTunnelOptions) {
    this.#options = options;
    this.#dialer = new GatewayDialer(options);
    this.#warnings = new RepeatLimit(options.platform.clock);
  }

  /** Returns the network for the pool, which uses `direct` within this datacenter. */
  wrap(direct: GossipNetwork): GossipNetwork {
    return {
      bindDatagram: async (local, receive) => {
        const socket = await direct.bindDatagram(local, (this.#receive = receive));
        return {
          address: socket.address,
          send: (bytes, to) => {
            const member = this.#remoteMemberAt(to);
            if (member === undefined) socket.send(bytes, to);
            else this.#send(member, bytes);
          },
          [Symbol.asyncDispose]: () => socket[Symbol.asyncDispose](),
        };
      },
      listen: (local, accept) => direct.listen(local, (this.#accept = accept)),
      connect: (to, options) => {
        const member = "host" in to ? this.#remoteMemberAt(to) : undefined;
        return member === undefined
          ? direct.connect(to, options)
          : this.connect(member, GOSSIP_PROTOCOLS.stream, options.signal);
      },
      resolve: (host) => direct.resolve(host),
      interfaces: () => direct.interfaces(),
    };
  }

  useCatalog(read: () => KnownGateways): void {
    this.#dialer.known = read;
  }

  connect(member: string, protocol: string, signal: AbortSignal): Promise<Duplex> {
    return this.#dialer.connect(member, protocol, signal);
  }

  acceptGossip(protocol: string, stream: Duplex, gateway: IpAddress): void {
    if (protocol === GOSSIP_PROTOCOLS.stream) this.#accept(stream, gateway);
    else this.#receivePackets(stream, gateway);
  }

  [Symbol.dispose](): void {
    this.#stopping.abort();
    for (const { stream } of this.#outgoing.values()) stream?.destroy();
  }

  #remoteMemberAt({ name }: MemberAddress): string | undefined {
    const isRemote = name?.includes(".") && !name.endsWith(`.${this.#options.config.datacenter}`);
    return isRemote ? name : undefined;
  }

  #send(member: string, packet: Uint8Array): void {
    // Gateways ignore the case of names.
    const key = member.toLowerCase();
    if (!this.#outgoing.has(key) && this.#dialCount >= DIALS_AT_ONCE) return;
    const outgoing = this.#outgoing.get(key) ?? this.#open(key, member);
    const { stream, waiting } = outgoing;
    if ((stream?.writableLength ?? waiting.length) > PACKET_BYTES) return;
    const length = Buffer.alloc(LENGTH_BYTES);
    length.writeUInt32BE(packet.length);
    if (stream === undefined) outgoing.waiting = Buffer.concat([waiting, length, packet]);
    else stream.write(Buffer.concat([length, packet]));
  }

  #open(key: string, member: string): Outgoing {
    const { platform, logger } = this.#options;
    const { signal } = this.#stopping;
    const outgoing: Outgoing = { stream: undefined, waiting: new Uint8Array(0) };
    this.#outgoing.set(key, outgoing);
    const use = (stream: Duplex): void => {
      const lifetime = platform.clock.after(LIFETIME_MS, () => stream.destroy());
      stream.once("close", () => {
        lifetime[Symbol.dispose]();
        this.#outgoing.delete(key);
      });
      outgoing.stream = stream.resume();
      if (signal.aborted) stream.destroy();
      else stream.write(outgoing.waiting);
    };
    const fail = (error: unknown): void => {
      this.#outgoing.delete(key);
      const repeats = signal.aborted ? undefined : this.#warnings.admit();
      if (repeats) logger.warn("Cannot send gossip", { error: messageOf(error), ...repeats });
    };
    this.#dialCount += 1;
    this.connect(member, GOSSIP_PROTOCOLS.packets, signal)
      .then(use, fail)
      .finally(() => (this.#dialCount -= 1));
    return outgoing;
  }

  #receivePackets(stream: Duplex, gateway: IpAddress): void {
    const { platform, memory } = this.#options;
    if (!new StreamMemory(memory, stream, gateway.host).add(CONNECTION_BYTES + PACKET_BYTES)) {
      return;
    }
    const closeIfIdle = () => platform.clock.after(2 * LIFETIME_MS, () => stream.destroy());
    let idle = closeIfIdle();
    let rest = Buffer.alloc(0);
    stream.once("close", () => idle[Symbol.dispose]());
    stream.on("data", (chunk: Uint8Array) => {
      idle[Symbol.dispose]();
      idle = closeIfIdle();
      rest = Buffer.concat([rest, chunk]);
      while (rest.length >= LENGTH_BYTES) {
        const end = LENGTH_BYTES + rest.readUInt32BE();
        if (end > LENGTH_BYTES + PACKET_BYTES) return void stream.destroy();
        if (rest.length < end) return;
        this.#receive(new Uint8Array(rest.subarray(LENGTH_BYTES, end)), gateway);
        rest = rest.subarray(end);
      }
    });
  }
}
