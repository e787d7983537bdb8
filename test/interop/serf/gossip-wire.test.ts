/**
 * Tests the codecs of `src/gossip/wire` with Serf agents. A node that consists of these codecs and
 * two sockets joins an agent, answers its pings, exchanges state, sends an event and a query, and
 * leaves. The agents differ in compression, checksums and encryption.
 *
 * @module-tag serf
 * @module-tag ci
 */
import { randomBytes } from "node:crypto";
import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { connect, createServer, type Server } from "node:net";
import { expect, test } from "vitest";
import { clientTags } from "../../../src/rpc/wire/index.ts";
import {
  compound,
  encodeGossipMessage,
  encodeStreamMessage,
  gossipKey,
  NONCE_BYTES,
  unwrapPacket,
  StreamDecoder,
  wrapPacket,
  wrapStream,
  type CipherVersion,
  type GossipKey,
  type GossipMessage,
  type PushPullNode,
  type StreamMessage,
} from "../../../src/gossip/wire/index.ts";
import {
  decodeCoordinate,
  decodeSerfMessage,
  decodeTags,
  encodeCoordinate,
  encodeSerfMessage,
  encodeTags,
  type SerfMessage,
} from "../../../src/gossip/serf/wire/index.ts";
import { DEADLINE_MS, eventually, nextAddress, Program, run } from "../harness/index.ts";

const SERF_PORT = 7946;
const KEY = Buffer.from("0123456789abcdef0123456789ABCDEF");

/** How packets are encoded. */
interface Encoding {
  readonly compress: boolean;
  readonly crc: boolean;
  /** `undefined` without encryption. */
  readonly cipher: CipherVersion | undefined;
}
interface Peer {
  readonly address: string;
  readonly encoding: Encoding;
  readonly start: () => AsyncDisposable;
  /** Status of the node in the agent's member list: alive, left … */
  readonly nodeStatus: () => Promise<string>;
}

function serf(encoding: Encoding, flags: readonly string[]): Peer {
  const address = nextAddress();
  const rpc = `${address}:7373`;
  return {
    address,
    encoding,
    // The node refutes no suspicion, so the agent must wait long for its acks.
    start: () =>
      new Program([
        "serf",
        "agent",
        "-node=peer",
        `-bind=${address}:${SERF_PORT}`,
        `-rpc-addr=${rpc}`,
        "-profile=wan",
        ...flags,
      ]),
    nodeStatus: async () => {
      const { stdout } = await run(["serf", "members", `-rpc-addr=${rpc}`, "-format=json"]);
      const { members } = JSON.parse(stdout) as {
        readonly members: readonly { readonly name: string; readonly status: string }[];
      };
      return members.find(({ name }) => name === "rollcall")?.status ?? "unknown";
    },
  };
}

const ENCRYPT = `-encrypt=${KEY.toString("base64")}`;
const PEERS: readonly Peer[] = [
  serf({ compress: false, crc: false, cipher: undefined }, ["-disable-compression"]),
  serf({ compress: true, crc: true, cipher: undefined }, []),
  serf({ compress: true, crc: true, cipher: 1 }, [ENCRYPT]),
  serf({ compress: false, crc: false, cipher: 0 }, [ENCRYPT, "-disable-compression"]),
];

for (const peer of PEERS) {
  const title = `Serf accepts the node as a member: ${JSON.stringify(peer.encoding)}`;
  test.concurrent(title, () => expectMembership(peer));
}

async function expectMembership(peer: Peer): Promise<void> {
  await using _agent = peer.start();
  await using node = await WireNode.start(peer);
  await eventually(
    "the agent listens",
    () => node.exchange(TCP_PING),
    (response) => response !== undefined,
  );

  expect(await node.exchange(TCP_PING)).toEqual({
    kind: "ack",
    body: { SeqNo: 24, Payload: null },
  });

  node.send({ kind: "ping", body: { ...node.source, SeqNo: 25, Node: "peer" } });
  const ack = await node.waitForMessage(
    (message) => message.kind === "ack" && message.body.SeqNo === 25,
  );
  if (ack.kind !== "ack" || ack.body.Payload === null) {
    throw new Error("an ack without coordinates");
  }
  expect(decodeCoordinate(ack.body.Payload).Vec).toHaveLength(8);

  const state = await node.join();
  expect(state.body.nodes.map(({ Name }) => Name)).toContain("peer");
  expect(decodeSerfMessage(state.body.userState).kind).toBe("pushPull");
  for (const { Meta } of state.body.nodes) expect(decodeTags(Meta)).toBeTypeOf("object");
  await eventually("the node is a member", peer.nodeStatus, (status) => status === "alive");

  await node.waitForMessage(
    (message) => message.kind === "ping" && message.body.Node === "rollcall",
  );

  const event = {
    kind: "userEvent" as const,
    body: { LTime: 5, Name: "deploy", Payload: Buffer.from("v2"), CC: false },
  };
  node.sendSerf(event);
  const forwarded = await node.waitForSerfMessage(
    ({ kind, body }) => kind === "userEvent" && body.Name === event.body.Name,
  );
  expect(forwarded).toMatchObject({ kind: "userEvent", body: { LTime: 5, Name: "deploy" } });

  node.sendSerf(node.query());
  const response = await node.waitForSerfMessage(({ kind }) => kind === "queryResponse");
  expect(response).toMatchObject({ body: { ID: 77, From: "peer", Flags: 1, Payload: null } });

  expect(await peer.nodeStatus()).toBe("alive");
  node.sendSerf({ kind: "leave", body: { LTime: 50, Node: "rollcall", Prune: false } });
  await eventually("the node is leaving", peer.nodeStatus, (status) => status === "leaving");
  node.send({ kind: "dead", body: { Incarnation: 1, Node: "rollcall", From: "rollcall" } });
  await eventually("the node has left", peer.nodeStatus, (status) => status === "left");
  expect(node.errors).toEqual([]);
}

test("decodes the errors of a Serf agent for unencrypted messages, and for a message with an unknown key", async () => {
  const peer = serf({ compress: false, crc: false, cipher: 1 }, [ENCRYPT]);
  await using _agent = peer.start();
  await using node = await WireNode.start(peer);
  await eventually(
    "the agent listens",
    () => node.exchange(TCP_PING),
    (response) => response !== undefined,
  );
  const unencrypted = wrapStream(encodeStreamMessage(TCP_PING), { compress: false });
  expect(await node.exchangeBytes(unencrypted)).toEqual({
    kind: "err",
    body: { Error: "Encryption is configured but remote state is not encrypted" },
  });
  const encryption = { key: gossipKey(randomBytes(16)), nonce: randomBytes(NONCE_BYTES) };
  const withUnknownKey = wrapStream(encodeStreamMessage(TCP_PING), {
    compress: false,
    encryption,
  });
  expect(await node.exchangeBytes(withUnknownKey)).toEqual({
    kind: "err",
    body: { Error: "No installed keys could decrypt the message" },
  });
});

const TCP_PING: StreamMessage = {
  kind: "ping",
  body: { SeqNo: 24, Node: "peer", SourceAddr: new Uint8Array(), SourcePort: 0, SourceNode: "" },
};

class WireNode implements AsyncDisposable {
  /** Messages that could not be decoded, and stream errors. */
  readonly errors: string[] = [];
  readonly #peer: Peer;
  readonly #udp: Socket;
  readonly #tcp: Server;
  readonly #messages: GossipMessage[] = [];

  static async start(peer: Peer): Promise<WireNode> {
    const address = nextAddress();
    const udp = createSocket("udp4").bind(SERF_PORT, address);
    const tcp = createServer().listen(SERF_PORT, address);
    await Promise.all([once(udp, "listening"), once(tcp, "listening")]);
    return new WireNode(peer, udp, tcp);
  }

  private constructor(peer: Peer, udp: Socket, tcp: Server) {
    this.#peer = peer;
    this.#udp = udp;
    this.#tcp = tcp;
    udp.on("message", (datagram) => this.#receive(datagram));
    tcp.on("connection", (stream) => {
      const decoder = new StreamDecoder({ keys: this.#keys, verifyIncoming: true });
      stream.on("error", (error) => this.errors.push(error.message));
      stream.on("data", (chunk) => {
        const message = decoder.read(chunk);
        if (message?.kind === "pushPull") stream.end(this.#wrapStream(this.#state(false)));
        if (message?.kind === "ping") {
          const { SeqNo } = message.body;
          stream.end(this.#wrapStream({ kind: "ack", body: { SeqNo, Payload: null } }));
        }
      });
    });
  }

  get source() {
    return {
      SourceAddr: addressBytes(this.#udp.address().address),
      SourcePort: SERF_PORT,
      SourceNode: "rollcall",
    };
  }

  query(): SerfMessage {
    const body = {
      LTime: 9,
      ID: 77,
      Addr: addressBytes(this.#udp.address().address),
      Port: SERF_PORT,
      SourceNode: "rollcall",
      Filters: null,
      Flags: 1,
      RelayFactor: 0,
      Timeout: DEADLINE_MS * 1e6,
      Name: "_serf_ping",
      Payload: null,
    };
    return { kind: "query", body };
  }

  send(...messages: readonly GossipMessage[]): void {
    const parts = messages.map((message) => encodeGossipMessage(message));
    const [first] = parts;
    const plain = first !== undefined && parts.length === 1 ? first : compound(parts);
    const { compress, crc } = this.#peer.encoding;
    const packet = wrapPacket(plain, { compress, crc, encryption: this.#encryption() });
    this.#udp.send(packet, SERF_PORT, this.#peer.address);
  }

  sendSerf(message: SerfMessage): void {
    this.send({ kind: "user", body: encodeSerfMessage(message) });
  }

  async join(): Promise<Extract<StreamMessage, { kind: "pushPull" }>> {
    const response = await this.exchange(this.#state(true));
    if (response?.kind !== "pushPull") {
      throw new Error(`no push/pull response: ${JSON.stringify(response)}`);
    }
    return response;
  }

  exchange(message: StreamMessage): Promise<StreamMessage | undefined> {
    return this.exchangeBytes(this.#wrapStream(message));
  }

  /** @returns undefined if the peer closes the connection without a response */
  async exchangeBytes(bytes: Uint8Array): Promise<StreamMessage | undefined> {
    const stream = connect(SERF_PORT, this.#peer.address);
    stream.write(bytes);
    const decoder = new StreamDecoder({ keys: this.#keys, verifyIncoming: true });
    try {
      for await (const chunk of stream) {
        const message = decoder.read(chunk as Buffer);
        if (message !== undefined) return message;
      }
      return undefined;
    } finally {
      stream.destroy();
    }
  }

  waitForMessage(isExpected: (message: GossipMessage) => boolean): Promise<GossipMessage> {
    return eventually(
      "a message",
      async () =>
        this.#messages.find(isExpected) ?? Promise.reject(new Error(this.#receivedKinds())),
      () => true,
    );
  }

  async waitForSerfMessage(isExpected: (message: SerfMessage) => boolean): Promise<SerfMessage> {
    const isSerf = (message: GossipMessage) =>
      message.kind === "user" && isExpected(decodeSerfMessage(message.body));
    const { body } = await this.waitForMessage(isSerf);
    if (!(body instanceof Uint8Array)) throw new Error("not a user message");
    return decodeSerfMessage(body);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const closed = once(this.#udp, "close");
    this.#udp.close();
    await closed;
    await new Promise((resolve) => this.#tcp.close(resolve));
  }

  get #keys(): readonly GossipKey[] {
    return this.#peer.encoding.cipher === undefined ? [] : [gossipKey(KEY)];
  }

  #encryption() {
    const version = this.#peer.encoding.cipher;
    if (version === undefined) return undefined;
    return { key: gossipKey(KEY), nonce: randomBytes(NONCE_BYTES), version };
  }

  #wrapStream(message: StreamMessage): Uint8Array {
    const { compress } = this.#peer.encoding;
    return wrapStream(encodeStreamMessage(message), { compress, encryption: this.#encryption() });
  }

  #receive(datagram: Buffer): void {
    const { messages, rejected } = unwrapPacket(datagram, {
      keys: this.#keys,
      verifyIncoming: true,
    });
    this.errors.push(...rejected);
    this.#messages.push(...messages);
    for (const message of messages) {
      if (message.kind !== "ping" || message.body.Node !== "rollcall") continue;
      const Payload = encodeCoordinate({
        Vec: [0, 0, 0, 0, 0, 0, 0, 0],
        Error: 1.5,
        Adjustment: 0,
        Height: 1e-5,
      });
      this.send({ kind: "ack", body: { SeqNo: message.body.SeqNo, Payload } });
    }
  }

  #state(Join: boolean): StreamMessage {
    const tags = clientTags({
      Datacenter: "dc1",
      Segment: "",
      NodeID: "11111111-2222-3333-4444-555555555555",
      Build: "1.16.4:",
      Acls: "disabled",
    });
    const node: PushPullNode = {
      Name: "rollcall",
      Addr: addressBytes(this.#udp.address().address),
      Port: SERF_PORT,
      Meta: encodeTags(tags),
      Incarnation: 1,
      State: 0,
      Vsn: Uint8Array.of(1, 5, 2, 2, 5, 4),
    };
    const serfState: SerfMessage = {
      kind: "pushPull",
      body: {
        LTime: 1,
        StatusLTimes: { rollcall: 1 },
        LeftMembers: [],
        EventLTime: 1,
        Events: Array.from({ length: 512 }, () => null),
        QueryLTime: 1,
      },
    };
    const userState = encodeSerfMessage(serfState);
    return { kind: "pushPull", body: { Join, nodes: [node], userState } };
  }

  #receivedKinds(): string {
    return this.#messages.map(({ kind }) => kind).join(" ");
  }
}

function addressBytes(address: string): Uint8Array {
  return Uint8Array.from(address.split("."), Number);
}
