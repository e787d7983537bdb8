/**
 * A node that receives mutated, replayed and forged packets. scripts/hostile/hostile-inputs.ts
 * sends a million to running servers.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import type { Meter } from "../platform/index.ts";
import {
  encodeGossipMessage,
  encodeStreamMessage,
  gossipKey,
  wrapPacket,
  type GossipMessage,
  type PushPullNode,
} from "./wire/index.ts";
import { mutatePacket, validPackets } from "./wire/testkit.ts";
import { Keyring } from "./keyring.ts";
import { aliveMessage, hostAt, NEVER, PORT, SIM_PROFILE, SimCluster, VSN } from "./testkit.ts";

const PACKETS = 20_000;
const PACKETS_PER_STEP = 200;
const KEY = new Uint8Array(32).fill(9);
const QUIET = { ...SIM_PROFILE, probeIntervalMs: 0, gossipNodes: 0, pushPullIntervalMs: 0 };

async function attackerOf(cluster: SimCluster) {
  const network = cluster.world.network.at("10.9.0.66");
  const socket = await network.bindDatagram({ host: "10.9.0.66", port: PORT }, () => {});
  return (packet: Uint8Array) => socket.send(packet, { host: hostAt(0), port: PORT });
}

test("survives mutated packets, with a bounded number of members", async () => {
  await using cluster = new SimCluster({ seed: process.env["SEED"] ?? 1 });
  await cluster.start(3);
  await cluster.joinAll();
  const send = await attackerOf(cluster);
  const random = cluster.world.random.fork("mutations");
  const packets = validPackets(["n0", "n1", "n2", "stranger"]);
  for (let sent = 0; sent < PACKETS; sent += PACKETS_PER_STEP) {
    for (let i = 0; i < PACKETS_PER_STEP; i += 1) send(mutatePacket(packets, random));
    await cluster.advance(10);
  }
  const [node, other] = cluster.nodes.map(({ gossip }) => gossip);
  expect(node!.local.state).toBe("alive");
  expect(node!.memberCount).toBeLessThan(PACKETS);
  expect(await cluster.world.clock.until(other!.join([hostAt(0)], { signal: NEVER }))).toBe(1);
});

// A suspect with a name of 65,536 bytes would not fit into the next ping to it, and the error would
// end the process.
test("a push/pull cannot add members that do not fit into a packet", async () => {
  await using cluster = new SimCluster();
  await cluster.start(1);
  const { clock, network } = cluster.world;
  const long = "x".repeat(70_000);
  const Addr = Uint8Array.from(hostAt(7).split("."), Number);
  const node = { Name: "short", Addr, Port: PORT, Meta: new Uint8Array(0), Vsn: VSN };
  const nodes: readonly PushPullNode[] = [
    { ...node, Name: long },
    { ...node, Name: "meta", Meta: Buffer.from(long) },
    { ...node, Name: "versions", Vsn: Buffer.concat([VSN, Buffer.from(long)]) },
    node,
  ].map((fields) => ({ ...fields, Incarnation: 1, State: 0 }));
  const body = { Join: false, nodes, userState: new Uint8Array(0) };
  const to = { host: hostAt(0), port: PORT };
  const stream = await network.at("10.9.0.66").connect(to, { signal: NEVER });
  stream.resume();
  stream.write(encodeStreamMessage({ kind: "pushPull", body }));
  await clock.run(1000);
  const names = cluster.nodes[0]!.gossip.members().map(({ name }) => name);
  expect(names.toSorted()).toEqual(["n0", "short"]);
  await clock.run(30_000);
  expect(cluster.nodes[0]!.gossip.memberCount).toBe(2);
  expect(cluster.nodes[0]!.gossip.member("short")?.state).toBe("dead");
});

test("with a keyring, rejects packets without the key and modified encrypted ones", async () => {
  const counted = new Set<string>();
  const meter: Meter = { count: (name) => counted.add(name), sample: () => {} };
  const options = () => ({ keyring: new Keyring([KEY]), meter });
  await using cluster = new SimCluster({ profile: QUIET, options });
  await cluster.start(1);
  const send = await attackerOf(cluster);
  const random = cluster.world.random.fork("mutations");
  const plain = validPackets(["n0", "stranger"]);
  const encrypt = (packet: Uint8Array, key: Uint8Array): Uint8Array => {
    const encryption = { key: gossipKey(key), nonce: random.bytes(12) };
    return wrapPacket(packet, { compress: false, crc: false, encryption });
  };
  const encrypted = plain.map((packet) => encrypt(packet, KEY));
  const withOtherKey = plain.map((packet) => encrypt(packet, new Uint8Array(32)));
  // Skips unchanged packets: an attacker can replay them without the key.
  const genuine = new Set(encrypted.map((packet) => Buffer.from(packet).toString("hex")));
  let sentCount = 0;
  while (sentCount < PACKETS / 4) {
    const packet = mutatePacket([...plain, ...encrypted, ...withOtherKey], random);
    if (genuine.has(Buffer.from(packet).toString("hex"))) continue;
    send(packet);
    sentCount += 1;
    if (sentCount % PACKETS_PER_STEP === 0) await cluster.advance(10);
  }
  expect([...counted]).toEqual(["memberlist.udp.received"]);
  expect(cluster.nodes[0]!.gossip.memberCount).toBe(1);
});

test("a node that has forgotten a member accepts a replayed message about it, until the member does not respond", async () => {
  await using cluster = new SimCluster();
  await cluster.start(1);
  const send = await attackerOf(cluster);
  send(encodeGossipMessage(aliveMessage("gone", hostAt(5), 9)));
  await cluster.advance(10);
  const stateOfGone = () => cluster.nodes[0]?.gossip.member("gone")?.state;
  expect(stateOfGone()).toBe("alive");
  await cluster.world.clock.run(30_000);
  expect(stateOfGone()).toBe("dead");
});

test("ignores replayed messages", async () => {
  await using cluster = new SimCluster({ profile: QUIET });
  await cluster.start(4);
  await cluster.joinAll();
  const send = await attackerOf(cluster);
  const messagesAbout = (Node: string, Incarnation: number): GossipMessage[] => {
    const i = Number(Node.slice(1));
    const Addr = Uint8Array.from(hostAt(i).split("."), Number);
    const Meta = new Uint8Array(0);
    return [
      { kind: "alive", body: { Incarnation, Node, Addr, Port: PORT, Meta, Vsn: VSN } },
      { kind: "suspect", body: { Incarnation, Node, From: "n2" } },
      { kind: "dead", body: { Incarnation, Node, From: "n2" } },
    ];
  };
  const names = ["n1", "n2", "n3"];
  for (const name of names) send(encodeGossipMessage(messagesAbout(name, 9)[0]!));
  await cluster.advance(10);
  const before = cluster.nodes[0]!.gossip.members();
  expect(before.map(({ incarnation }) => incarnation).toSorted((a, b) => a - b)).toEqual([
    1, 9, 9, 9,
  ]);
  const notificationsBefore = cluster.notifications.length;
  for (let round = 0; round < 20; round += 1) {
    for (const name of names) {
      for (let old = 1; old < 9; old += 1) {
        for (const message of messagesAbout(name, old)) send(encodeGossipMessage(message));
      }
      // At the current incarnation, suspect and dead messages would be accepted.
      send(encodeGossipMessage(messagesAbout(name, 9)[0]!));
    }
    await cluster.advance(10);
  }
  const after = cluster.nodes[0]!.gossip.members();
  for (const [i, member] of before.entries()) expect(after[i]).toBe(member);
  expect(cluster.notifications.length).toBe(notificationsBefore);
});

test("closes streams that are silent, too long or too many", async () => {
  await using cluster = new SimCluster({ profile: QUIET });
  await cluster.start(1);
  const node = { host: hostAt(0), port: PORT };
  const network = cluster.world.network.at("10.9.0.66");
  const connect = () => network.connect(node, { signal: new AbortController().signal });
  const closing = async (bytes?: Uint8Array) => {
    const stream = await connect();
    const closed = new Promise((resolve) => stream.once("close", resolve));
    stream.resume();
    if (bytes !== undefined) stream.write(bytes);
    return closed;
  };
  const { clock } = cluster.world;
  await clock.until(closing(Uint8Array.of(99)), 100);
  await clock.until(closing(Uint8Array.of(6, 0x83, 0xa5)), SIM_PROFILE.tcpTimeoutMs);
  const silent = Array.from({ length: 128 }, () => closing());
  await clock.settle();
  const another = closing();
  await clock.until(silent[0]!, 100); // The oldest stream makes room for one above the limit.
  await clock.until(Promise.all([...silent, another]), SIM_PROFILE.tcpTimeoutMs);
  await clock.until(cluster.nodes[0]!.gossip.join([hostAt(0)], { signal: NEVER }));
});

test("incomplete streams share a limit, and the host that uses the most loses one", async () => {
  await using cluster = new SimCluster({
    profile: QUIET,
    options: () => ({ keyring: new Keyring([KEY]) }),
  });
  await cluster.start(1);
  const { clock, network } = cluster.world;
  const closed: string[] = [];
  /** Announces and starts an encrypted message of 20 MB, without the key. */
  const open = async (host: string, name: string, sizeMb: number): Promise<void> => {
    const to = { host: hostAt(0), port: PORT };
    const stream = await network.at(host).connect(to, { signal: NEVER });
    stream.once("close", () => closed.push(name));
    stream.resume();
    const bytes = Buffer.alloc(sizeMb * 1_000_000);
    bytes[0] = 10;
    bytes.writeUInt32BE(20_000_000, 1);
    stream.write(bytes);
    await clock.run(10);
  };
  await open("10.9.0.65", "honest", 15);
  for (const name of ["a", "b", "c", "d"]) await open("10.9.0.66", name, 14);
  expect(closed).toEqual(["a"]);
});
