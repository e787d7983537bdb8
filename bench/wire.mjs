/**
 * Measures the speed and the memory allocation of encoding and decoding gossip packets.
 * After `npm run build`:  node --expose-gc --min-semi-space-size=256 --max-semi-space-size=256 bench/wire.mjs
 *
 * The packets are recordings from src/gossip/serf/wire/testdata. Allocated bytes are the growth of heap and buffers during
 * runs without a garbage collection, which the large semi-space ensures; the median of nine runs.
 */
import { readFileSync } from "node:fs";
import { decodeSerfMessage, encodeSerfMessage } from "../dist/gossip/serf/wire/index.js";
import {
  compound,
  compress,
  decompress,
  encodeGossipMessage,
  encodeStreamMessage,
  gossipKey,
  unwrapPacket,
  StreamDecoder,
  wrapPacket,
} from "../dist/gossip/wire/index.js";
import { MsgpackWriter } from "../dist/msgpack/index.js";

const WARM_MS = 300;
const TIMED_MS = 700;
const MEASURED_RUNS = 100;

const recorded = (file) =>
  new Uint8Array(
    readFileSync(new URL(`../src/gossip/serf/wire/testdata/${file}`, import.meta.url)),
  );
const plain = { keys: [], verifyIncoming: true };
const key = gossipKey(Buffer.from("0123456789abcdef"));
const encrypted = { keys: [key], verifyIncoming: true };
const nonce = new Uint8Array(12);
const writer = new MsgpackWriter();

const ping = recorded("gossip/plain-udp-ping.bin");
const compoundPacket = recorded("gossip/plain-udp-hasCrc-compound-alive-alive-alive-user-join.bin");
const encryptedPing = recorded("gossip/enc16-udp-enc1-ping.bin");
const compressedPacket = recorded(
  "consul-gossip/lan-udp-hasCrc-compress-compound-alive-alive-user-join.bin",
);
const pingMessage = unwrapPacket(ping, plain).messages[0];
const compoundMessages = unwrapPacket(compoundPacket, plain).messages;
const encodedCompound = compound(compoundMessages.map((message) => encodeGossipMessage(message)));
const joinIntent = compoundMessages.at(-1).body;
const join = decodeSerfMessage(joinIntent);
const node = (i) => ({
  Name: `node-${i}`,
  Addr: Uint8Array.of(10, 0, i >> 8, i & 0xff),
  Port: 8301,
  Meta: new Uint8Array(150),
  Incarnation: 1,
  State: 0,
  Vsn: Uint8Array.of(1, 5, 2, 2, 5, 4),
});
const state = encodeStreamMessage({
  kind: "pushPull",
  body: {
    Join: false,
    nodes: Array.from({ length: 1000 }, (_, i) => node(i)),
    userState: joinIntent,
  },
});
const payload = new Uint8Array(1400).map((_, i) => (i * i) & 0x3f);
const compressedPayload = compress(payload);

const CASES = {
  "decode ping": () => unwrapPacket(ping, plain),
  "encode ping": () => encodeGossipMessage(pingMessage, writer),
  "decode ping, encrypted": () => unwrapPacket(encryptedPing, encrypted),
  "encode ping, encrypted": () =>
    wrapPacket(encodeGossipMessage(pingMessage, writer), {
      compress: false,
      crc: false,
      encryption: { key, nonce },
    }),
  "decode CRC, compound of 3 alive and a join": () => unwrapPacket(compoundPacket, plain),
  "encode CRC, compound of 3 alive and a join": () =>
    wrapPacket(compound(compoundMessages.map((message) => encodeGossipMessage(message, writer))), {
      compress: false,
      crc: true,
    }),
  "decode CRC, compressed compound from Consul": () => unwrapPacket(compressedPacket, plain),
  "encode the compound, compressed": () =>
    wrapPacket(encodedCompound, { compress: true, crc: true }),
  "decode Serf join": () => decodeSerfMessage(joinIntent),
  "encode Serf join": () => encodeSerfMessage(join, writer),
  "compress 1400 bytes": () => compress(payload),
  "decompress 1400 bytes": () => decompress(compressedPayload, 65_536),
  "decode state of 1000 nodes": () => new StreamDecoder(plain).read(state),
};

const allocated = () => {
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
};

/** Keeps the last result, so that the compiler cannot remove the calls. */
let lastResult;
for (const [name, call] of Object.entries(CASES)) {
  const run = (durationMs) => {
    const start = performance.now();
    let count = 0;
    while (performance.now() - start < durationMs) {
      for (let i = 0; i < 20; i += 1) lastResult = call();
      count += 20;
    }
    return (count / (performance.now() - start)) * 1000;
  };
  run(WARM_MS);
  const perSecond = run(TIMED_MS);
  const samples = Array.from({ length: 9 }, () => {
    globalThis.gc?.();
    const before = allocated();
    for (let i = 0; i < MEASURED_RUNS; i += 1) lastResult = call();
    return (allocated() - before) / MEASURED_RUNS;
  });
  const [, , , , bytes] = samples.sort((a, b) => a - b);
  console.log(
    `${name.padEnd(45)} ${Math.round(perSecond).toLocaleString("en").padStart(11)} /s ${Math.round(bytes).toLocaleString("en").padStart(9)} bytes each`,
  );
}
void lastResult;
