/** Tests the responses of a node to single packets. */
import { expect, test } from "vitest";
import { noLogger, noMeter, type Instant } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { Packets } from "./packets.ts";
import {
  compound,
  encodeGossipMessage,
  gossipKey,
  wrapPacket,
  type GossipMessage,
} from "./wire/index.ts";
import { Keyring } from "./keyring.ts";
import {
  aliveMessage,
  NEVER,
  noopDelegate,
  PEER_HOST,
  peerSource,
  pingMessage,
  PORT,
  ScriptedPeer,
  SIM_PROFILE,
  SimCluster,
} from "./testkit.ts";

const NO_BYTES = new Uint8Array(0);

test("acknowledges a ping to its source address, with the delegate's payload", async () => {
  const delegate = noopDelegate({ ackPayload: () => Buffer.from("here") });
  await using cluster = new SimCluster({ options: () => ({ delegate }) });
  await cluster.start(1);
  const peer = await ScriptedPeer.at(cluster);
  const otherPeer = await ScriptedPeer.at(cluster, "10.9.0.2");
  await peer.send(pingMessage(7));
  await peer.send(pingMessage(8, "", { SourceAddr: NO_BYTES, SourcePort: 0, SourceNode: "" }));
  await peer.send(pingMessage(9, "n0", peerSource("10.9.0.2")));
  expect(peer.take("ack")).toEqual([
    { SeqNo: 7, Payload: new Uint8Array(Buffer.from("here")) },
    { SeqNo: 8, Payload: new Uint8Array(Buffer.from("here")) },
  ]);
  expect(otherPeer.take("ack")).toMatchObject([{ SeqNo: 9 }]);
  await peer.send(pingMessage(10, "another node"));
  expect(peer.take("ack")).toEqual([]);
});

test("relays an indirect ping and returns the ack, or a requested nack", async () => {
  await using cluster = new SimCluster();
  await cluster.start(1);
  const peer = await ScriptedPeer.at(cluster);
  const target = await ScriptedPeer.at(cluster, "10.9.0.2");
  const Target = Uint8Array.of(10, 9, 0, 2);
  const indirectPing = (SeqNo: number, Nack: boolean): GossipMessage => {
    return {
      kind: "indirectPing",
      body: { SeqNo, Target, Port: PORT, Node: "t", Nack, ...peerSource() },
    };
  };
  await peer.send(indirectPing(7, true));
  const [relayed] = target.take("ping");
  expect(relayed).toMatchObject({ Node: "t", SourceNode: "n0" });
  await target.send({ kind: "ack", body: { SeqNo: relayed!.SeqNo, Payload: Buffer.from("x") } });
  expect(peer.take("ack")).toEqual([{ SeqNo: 7, Payload: null }]);
  // No second ack, and no nack later.
  await target.send({ kind: "ack", body: { SeqNo: relayed!.SeqNo, Payload: null } });
  await cluster.world.clock.run(1000);
  expect(peer.received).toEqual([]);

  await peer.send(indirectPing(8, true), indirectPing(9, false));
  await cluster.world.clock.run(SIM_PROFILE.probeTimeoutMs);
  expect(peer.take("nack")).toEqual([{ SeqNo: 8 }]);
});

test("piggybacks broadcasts on an ack up to the packet size", async () => {
  const sizes: number[] = [];
  const delegate = noopDelegate({
    broadcasts: () => [Buffer.alloc(300, "u"), Buffer.alloc(2000)],
  });
  await using cluster = new SimCluster({ options: () => ({ delegate }) });
  await cluster.start(1);
  cluster.world.network.links.fault(({ bytes, to }) => {
    if (to === PEER_HOST) sizes.push(bytes);
    return "pass";
  });
  const peer = await ScriptedPeer.at(cluster);
  for (let i = 0; i < 40; i += 1) await peer.send(aliveMessage(`m${i}`, "10.9.1.1"));
  await peer.send(pingMessage(1));
  expect(peer.received[0]?.kind).toBe("ack");
  expect(peer.received.filter(({ kind }) => kind === "alive").length).toBeGreaterThan(8);
  expect(Math.max(...sizes)).toBeLessThanOrEqual(SIM_PROFILE.packetBytesMax);
  expect(Math.max(...sizes)).toBeGreaterThan(1200);
});

test("passes user messages from packets and streams to the delegate", async () => {
  const received: string[] = [];
  const delegate = noopDelegate({
    onUserMessage: (bytes) => received.push(Buffer.from(bytes).toString()),
  });
  await using cluster = new SimCluster({ options: () => ({ delegate }) });
  await cluster.start(2);
  const [a, b] = cluster.nodes.map(({ gossip }) => gossip);
  a!.sendUser(b!.address, Buffer.from("by packet"));
  await cluster.world.clock.settle();
  const sending = a!.sendUserReliable(b!.address, Buffer.from("by stream"), { signal: NEVER });
  await cluster.world.clock.until(sending);
  await cluster.world.clock.settle();
  expect(received).toEqual(["by packet", "by stream"]);
});

test("with a keyring, ignores packets that are unencrypted, forged or have another key", async () => {
  const key = gossipKey(new Uint8Array(16).fill(1));
  const options = () => ({ keyring: new Keyring([key.bytes]) });
  await using cluster = new SimCluster({ options });
  await cluster.start(1);
  const peer = await ScriptedPeer.at(cluster, PEER_HOST, { keys: [key], verifyIncoming: true });
  const encryptedPing = (fill: number) => {
    const encryption = { key: gossipKey(new Uint8Array(16).fill(fill)), nonce: new Uint8Array(12) };
    const wrapping = { compress: false, crc: false, encryption };
    return wrapPacket(encodeGossipMessage(pingMessage(fill)), wrapping);
  };
  await peer.send(pingMessage(3));
  await peer.sendBytes(encryptedPing(2));
  const forged = encryptedPing(1);
  forged[20] = forged[20]! ^ 1;
  await peer.sendBytes(forged);
  expect(peer.received).toEqual([]);
  await peer.sendBytes(encryptedPing(1));
  expect(peer.take("ack")).toMatchObject([{ SeqNo: 1 }]);
});

test("accepts and sends unencrypted packets while encryption is being enabled", async () => {
  const keyring = new Keyring([new Uint8Array(16)]);
  let verification = { verifyIncoming: false, verifyOutgoing: false };
  const options = () => ({ keyring, verification: () => verification });
  await using cluster = new SimCluster({ options });
  await cluster.start(1);
  const peer = await ScriptedPeer.at(cluster);
  await peer.send(pingMessage(3));
  expect(peer.take("ack")).toMatchObject([{ SeqNo: 3 }]);
  verification = { verifyIncoming: true, verifyOutgoing: true };
  await peer.send(pingMessage(4));
  expect(peer.received).toEqual([]);
});

test("drops the messages that would block the event loop", async () => {
  const { clock } = simPlatform({ seed: 1 });
  let count = 0;
  const packets = new Packets({
    clock: { after: clock.after.bind(clock), now: () => (50 * count) as Instant },
    wrapPolicy: { forIncoming: () => ({ keys: [], verifyIncoming: true }) } as never,
    broadcasts: undefined as never,
    packetBytesMax: 1400,
    logger: noLogger,
    meter: noMeter,
    memberCount: () => 1,
    onMessage: () => void (count += 1),
  });
  const packet = compound([1, 2, 3].map((number) => encodeGossipMessage(pingMessage(number))));
  const receive = (): void => packets.receive(packet, { host: PEER_HOST, port: PORT });
  for (let left = 10; left > 0; left -= 1) receive();
  expect(count).toBe(3 + 3 + 2 + 1);
  await clock.run(1);
  receive();
  expect(count).toBe(12);
});
