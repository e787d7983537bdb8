/**
 * Gossip messages of a hostile peer: every type of memberlist and Serf, also compressed, encrypted
 * or combined.
 */
import {
  compound,
  encodeGossipMessage,
  encodeStreamMessage,
  gossipKey,
  wrapPacket,
  wrapStream,
  type Encryption,
  type GossipKey,
  type GossipMessage,
  type PushPullNode,
  type StreamMessage,
} from "../../../src/gossip/wire/index.ts";
import { parseZonedIp } from "../../../src/encoding/go/index.ts";
import {
  encodeCoordinate,
  encodeFilter,
  encodeSerfMessage,
  encodeTags,
  type SerfMessage,
  type Tags,
} from "../../../src/gossip/serf/wire/index.ts";
import { INTERNAL_QUERIES } from "../../../src/gossip/serf/internal-queries.ts";
import type { SimRandom } from "../../../src/platform/sim/index.ts";
import { clientTags, serverTags } from "../../../src/rpc/wire/index.ts";
import { drawBytes, drawName, drawNumber, drawUint32, type Target } from "./hostile-values.ts";
import { pick } from "../harness/pick.ts";

const VSN = Uint8Array.of(1, 5, 2, 2, 5, 4);
const NO_BYTES = new Uint8Array(0);
const GOSSIP_PORT = 8301;
const RPC_PORT = 8300;
const COMPOUND_MAX = 8;
/** A node name that is too long for the length field of a part in a compound packet. */
const HUGE_NAME = "x".repeat(2 ** 16);
const NESTING_MAX = 6;
const TIMEOUTS_NS = [0, 1, 1e9, 3600e9, 2 ** 53 - 1, -1];

export interface GossipPeerOptions {
  readonly random: SimRandom;
  readonly self: Target;
  readonly targets: readonly Target[];
  /** The key of the pool; undefined for a peer outside of it. */
  readonly key: GossipKey | undefined;
}

export class GossipMessages {
  readonly #random: SimRandom;
  readonly #self: Target;
  readonly #targets: readonly Target[];
  readonly #names: readonly string[];
  readonly #key: GossipKey | undefined;
  /** Raised while the peer sends, so that some messages are newer than all before. */
  #latest = 1;

  constructor({ random, self, targets, key }: GossipPeerOptions) {
    this.#random = random;
    this.#self = self;
    this.#targets = targets;
    this.#names = [...targets, self].map(({ name }) => name);
    this.#key = key;
  }

  /** Tags of this peer as a client agent. */
  get clientTags(): Tags {
    return clientTags(agentTags(this.#self.id));
  }

  drawPacket(): Uint8Array {
    const random = this.#random;
    let message = this.#drawEncodedMessage();
    for (
      let depth = random.between(0, random.chance(0.1) ? NESTING_MAX : 1);
      depth > 0;
      depth -= 1
    ) {
      message = compound([message, ...this.#drawEncodedMessages()]);
    }
    return this.wrap(message);
  }

  wrap(message: Uint8Array): Uint8Array {
    const random = this.#random;
    const encryption = this.#encryption();
    const wrapping = { compress: random.chance(0.2), crc: random.chance(0.2) };
    return wrapPacket(message, { ...wrapping, ...(encryption && { encryption }) });
  }

  /** Returns a packet that every member can read. */
  validPacket(message: GossipMessage): Uint8Array {
    return this.#wrapValid(encodeGossipMessage(message));
  }

  /** Returns a packet with `count` messages that `draw` returns. */
  compoundPacket(count: number, draw: () => GossipMessage): Uint8Array {
    return this.#wrapValid(
      compound(Array.from({ length: count }, () => encodeGossipMessage(draw()))),
    );
  }

  /**
   * Returns a function that draws messages of one type. Agents must store something for each of
   * them.
   */
  createFlood(): () => GossipMessage {
    const LTime = this.#latest + 1;
    const source = { SourceAddr: NO_BYTES, SourcePort: 0, SourceNode: "" };
    const user = (message: SerfMessage): GossipMessage => {
      return { kind: "user", body: encodeSerfMessage(message) };
    };
    let count = 0;
    const name = (): string => `x${(count += 1)}`;
    return pick<() => GossipMessage>(this.#random, [
      () => {
        const body = { SeqNo: count, Target: UNUSED, Port: 1, Node: name(), Nack: false };
        return { kind: "indirectPing", body: { ...body, ...source } };
      },
      () => user({ kind: "leave", body: { LTime: LTime + count, Node: name(), Prune: true } }),
      () => {
        const body = { LTime: LTime + (count % 100), Name: name(), Payload: NO_BYTES, CC: false };
        return user({ kind: "userEvent", body });
      },
    ]);
  }

  #wrapValid(encoded: Uint8Array): Uint8Array {
    const encryption = this.#key && { key: this.#key, nonce: this.#random.bytes(12) };
    return wrapPacket(encoded, { compress: false, crc: false, ...(encryption && { encryption }) });
  }

  drawStream(message = this.#streamMessage()): Uint8Array {
    const encryption = this.#encryption();
    const compress = this.#random.chance(0.2);
    return wrapStream(encodeStreamMessage(message), {
      compress,
      ...(encryption && { encryption }),
    });
  }

  /** Returns a push/pull with which this peer joins the pool as a client agent. */
  join(): Uint8Array {
    const { name, host } = this.#self;
    const node: PushPullNode = {
      Name: name,
      Addr: addressBytes(host),
      Port: GOSSIP_PORT,
      Meta: encodeTags(this.clientTags),
      Incarnation: (this.#latest += 1),
      State: 0,
      Vsn: VSN,
    };
    const body = { Join: true, nodes: [node], userState: NO_BYTES };
    const encryption = this.#key && { key: this.#key, nonce: this.#random.bytes(12) };
    const encoded = encodeStreamMessage({ kind: "pushPull", body });
    return wrapStream(encoded, { compress: false, ...(encryption && { encryption }) });
  }

  /** Peers outside of the pool send plain messages, or encrypt with another key. */
  #encryption(): Encryption | undefined {
    const random = this.#random;
    if (this.#key !== undefined && random.chance(0.97)) {
      return { key: this.#key, nonce: random.bytes(12) };
    }
    return random.chance(0.5) ? undefined : { key: OTHER_KEY, nonce: random.bytes(12) };
  }

  #drawEncodedMessages(): readonly Uint8Array[] {
    const count = this.#random.between(0, COMPOUND_MAX);
    return Array.from({ length: count }, () => this.#drawEncodedMessage());
  }

  #drawEncodedMessage(): Uint8Array {
    return encodeGossipMessage(this.#message());
  }

  #message(): GossipMessage {
    const random = this.#random;
    const [Node, From] = [this.#name(), this.#name()];
    const Incarnation = this.#incarnation();
    const SeqNo = drawUint32(random, random.between(0, 50));
    const source = {
      SourceAddr: this.#addr(),
      SourcePort: this.#port(),
      SourceNode: this.#name(),
    };
    const left: GossipMessage = { kind: "dead", body: { Incarnation, Node, From: Node } };
    return pick<() => GossipMessage>(random, [
      () => ({ kind: "ping", body: { SeqNo, Node, ...source } }),
      () => ({
        kind: "indirectPing",
        body: {
          SeqNo,
          Target: this.#addr(),
          Port: this.#port(),
          Node,
          Nack: random.chance(0.5),
          ...source,
        },
      }),
      () => ({ kind: "ack", body: { SeqNo, Payload: this.ackPayload() } }),
      () => ({ kind: "nack", body: { SeqNo } }),
      () => ({ kind: "err", body: { Error: From } }),
      () => ({ kind: "suspect", body: { Incarnation, Node, From } }),
      () => ({ kind: "dead", body: { Incarnation, Node, From } }),
      () => left,
      () => this.#alive(Node, Incarnation),
      () => this.#alive(Node, Incarnation),
      () => ({ kind: "user", body: encodeSerfMessage(this.#serf()) }),
      () => ({ kind: "user", body: encodeSerfMessage(this.#serf()) }),
      () => ({ kind: "user", body: encodeSerfMessage(this.#serf()) }),
      () => ({ kind: "user", body: drawBytes(random) }),
    ])();
  }

  #alive(Node: string, Incarnation: number): GossipMessage {
    const node = { Node, Addr: this.#addr(Node), Port: this.#port(), Meta: this.#meta(Node) };
    return { kind: "alive", body: { Incarnation, ...node, Vsn: this.#vsn() } };
  }

  /** Returns the payload of an ack: usually a network coordinate, and mostly an impossible one. */
  ackPayload(): Uint8Array | null {
    const random = this.#random;
    const value = (): number =>
      pick(random, [0, 1e-5, -1, 1e9, 1e308, Number.NaN, Number.POSITIVE_INFINITY]);
    return pick(random, [
      () => null,
      () => drawBytes(random),
      () => {
        const Vec = Array.from({ length: pick(random, [8, 8, 0, 1000]) }, value);
        return encodeCoordinate({ Vec, Error: value(), Adjustment: value(), Height: value() });
      },
    ])();
  }

  #streamMessage(): StreamMessage {
    const random = this.#random;
    const message = this.#message();
    if (message.kind === "ping" || message.kind === "ack" || message.kind === "err") return message;
    if (message.kind === "user") return message;
    const nodes = Array.from({ length: random.between(0, 6) }, (): PushPullNode => {
      const Name = random.chance(0.05) ? HUGE_NAME : this.#name();
      return {
        Name,
        Addr: this.#addr(Name),
        Port: this.#port(),
        Meta: this.#meta(Name),
        Incarnation: this.#incarnation(),
        State: random.between(0, 5),
        Vsn: this.#vsn(),
      };
    });
    const serf = random.chance(0.8) ? this.#serfPushPull() : this.#serf();
    const userState = random.chance(0.1) ? drawBytes(random) : encodeSerfMessage(serf);
    return { kind: "pushPull", body: { Join: random.chance(0.5), nodes, userState } };
  }

  #serfPushPull(): SerfMessage {
    const random = this.#random;
    const count = random.between(0, 4);
    const body = {
      LTime: this.#lamportTime(),
      StatusLTimes: Object.fromEntries(this.#names.map((name) => [name, this.#lamportTime()])),
      LeftMembers: Array.from({ length: count }, () => this.#name()),
      EventLTime: this.#lamportTime(),
      Events: Array.from({ length: count }, () => {
        const Events = [{ Name: this.#name(), Payload: drawBytes(random) }];
        return random.chance(0.3) ? null : { LTime: this.#lamportTime(), Events };
      }),
      QueryLTime: this.#lamportTime(),
    };
    return { kind: "pushPull", body };
  }

  #serf(depth = 0): SerfMessage {
    const random = this.#random;
    const LTime = this.#lamportTime();
    const [Node, Name] = [this.#name(), this.#name()];
    const Payload = drawBytes(random);
    const ID = drawUint32(random, 1);
    const Flags = pick(random, [0, 1, 2, 3, 2 ** 32 - 1]);
    const Addr = this.#addr();
    return pick<() => SerfMessage>(random, [
      () => ({ kind: "leave", body: { LTime, Node, Prune: random.chance(0.5) } }),
      () => ({ kind: "join", body: { LTime, Node } }),
      () => ({ kind: "userEvent", body: { LTime, Name, Payload, CC: random.chance(0.5) } }),
      () => ({
        kind: "userEvent",
        body: { LTime, Name: `consul:${pick(random, EVENTS)}`, Payload, CC: false },
      }),
      () => this.#query({ LTime, ID, Flags, Addr, Name, Payload }),
      () => this.#query({ LTime, ID, Flags, Addr, ...this.#internalQuery() }),
      () => ({ kind: "queryResponse", body: { LTime, ID, From: Node, Flags, Payload } }),
      () => ({ kind: "conflictResponse", body: null }),
      () => ({ kind: "keyRequest", body: { Key: Payload } }),
      () => ({
        kind: "keyResponse",
        body: { Result: true, Message: Name, Keys: [Name], PrimaryKey: Name },
      }),
      () => this.#serfPushPull(),
      () => {
        const inner =
          depth > 2 ? Payload : encodeGossipMessage({ kind: "user", body: this.#inner(depth) });
        const DestAddr = { IP: Addr, Port: this.#port(), Zone: "" };
        return { kind: "relay", body: { DestAddr, DestName: Node, inner } };
      },
    ])();
  }

  #inner(depth: number): Uint8Array {
    return encodeSerfMessage(this.#serf(depth + 1));
  }

  #query(
    body: Pick<
      Extract<SerfMessage, { kind: "query" }>["body"],
      "LTime" | "ID" | "Flags" | "Addr" | "Name" | "Payload"
    >,
  ): SerfMessage {
    const random = this.#random;
    const filters = [
      encodeFilter({ kind: "nodes", names: [this.#name()] }),
      encodeFilter({ kind: "tag", Tag: "role", Expr: pick(random, ["node", "(a*)*b", "[", ""]) }),
      drawBytes(random),
    ];
    return {
      kind: "query",
      body: {
        ...body,
        Port: this.#port(),
        SourceNode: this.#name(),
        Filters: random.chance(0.7) ? null : filters.filter(() => random.chance(0.5)),
        RelayFactor: pick(random, [0, 0, 1, 255]),
        Timeout: pick(random, TIMEOUTS_NS),
      },
    };
  }

  #internalQuery(): { readonly Name: string; readonly Payload: Uint8Array } {
    const random = this.#random;
    const Name = pick(random, [...Object.values(INTERNAL_QUERIES), "_serf_other"]);
    const Key = random.chance(0.5) ? OTHER_KEY.bytes : random.bytes(pick(random, [16, 32, 5]));
    const request = encodeSerfMessage({ kind: "keyRequest", body: { Key } });
    return { Name, Payload: random.chance(0.8) ? request : Buffer.from(this.#name()) };
  }

  #name(): string {
    return drawName(this.#random, this.#names);
  }

  #incarnation(): number {
    this.#latest += 1;
    return drawUint32(this.#random, this.#latest);
  }

  #lamportTime(): number {
    this.#latest += 1;
    return drawNumber(this.#random, this.#latest);
  }

  /** Returns the address of the named member, that of another one, or an invalid one. */
  #addr(name = ""): Uint8Array {
    const random = this.#random;
    const own = this.#targets.find((target) => target.name === name);
    if (own !== undefined && random.chance(0.6)) return addressBytes(own.host);
    const { host } = pick(random, [...this.#targets, this.#self, this.#self]);
    if (random.chance(0.5)) return addressBytes(host);
    const invalid = [new Uint8Array(4), new Uint8Array(4).fill(255), random.bytes(3)];
    return pick(random, [...invalid, random.bytes(16)]);
  }

  #port(): number {
    return pick(this.#random, [GOSSIP_PORT, GOSSIP_PORT, GOSSIP_PORT, RPC_PORT, 0, 65_535]);
  }

  #vsn(): Uint8Array {
    const random = this.#random;
    return random.chance(0.9) ? VSN : random.bytes(pick(random, [0, 3, 6]));
  }

  /** Tags of a client, those of a server with wrong values, or none. */
  #meta(name: string): Uint8Array {
    const random = this.#random;
    const target = this.#targets.find((one) => one.name === name) ?? this.#self;
    const agent = agentTags(random.chance(0.8) ? target.id : pick(random, this.#targets).id);
    if (!target.isServer) return encodeTags(clientTags(agent));
    const server = serverTags(
      {
        ...agent,
        Port: pick(random, [RPC_PORT, RPC_PORT, 0, 65_535]),
        WanJoinPort: 0,
        RaftVersion: pick(random, [3, 3, 0, 9]),
        Bootstrap: random.chance(0.2),
        Expect: pick(random, [0, 3, 1, 1000]),
        NonVoter: random.chance(0.2),
        UseTLS: random.chance(0.2),
        Features: { pv: 1 },
      },
      "lan",
    );
    return pick(random, [
      () => encodeTags(clientTags(agent)),
      () => encodeTags(server),
      () => NO_BYTES,
      () => drawBytes(random),
    ])();
  }
}

/** An address without a host. */
const UNUSED = Uint8Array.of(10, 9, 9, 9);
const OTHER_KEY = gossipKey(new Uint8Array(32).fill(7));
const EVENTS = ["new-leader", "event:deploy", ""] as const;

function agentTags(NodeID: string) {
  const agent = { Datacenter: "dc1", Segment: "", NodeID, Build: "1.16.4:", Acls: "disabled" };
  return agent as Parameters<typeof clientTags>[0];
}

function addressBytes(host: string): Uint8Array {
  return parseZonedIp(host) ?? NO_BYTES;
}
