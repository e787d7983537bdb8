/** Valid messages of memberlist and Serf about the servers and an unknown member, to be mutated. */
import {
  encodeSerfMessage,
  encodeTags,
  type SerfMessage,
} from "../../dist/gossip/serf/wire/index.js";
import {
  encodeGossipMessage,
  encodeStreamMessage,
  type StreamMessage,
} from "../../dist/gossip/wire/index.js";
import { validPackets } from "../../dist/gossip/wire/testkit.js";
import { nonEmpty, required } from "../required.ts";
import { opaqueSample, sampleOf } from "./structure.ts";

/** First bytes of messages that contain other messages. */
const WRAPPED_TYPES = [7, 9, 10, 12];
const USER_TYPE = 8;
const STRANGER = "stranger";
const ADDRESS = Uint8Array.of(127, 0, 1, 1);
const VERSIONS = Uint8Array.of(1, 5, 2, 2, 5, 4);
const QUERIES = ["ping", "_serf_ping", "_serf_conflict", "_serf_stats", "consul:x"];
const DEPLOY_EVENT = {
  Name: "consul:event:deploy",
  Payload: Buffer.from("81a44e616d65a178", "hex"),
};

/**
 * Samples of packets and streams.
 *
 * @param servers names of the servers in this pool
 */
export function gossipSamples(servers: readonly string[]) {
  const names = [...servers, STRANGER];
  const serf = serfMessages(names).map((message) => Buffer.from(encodeSerfMessage(message)));
  const users = serf.map((message) => sampleOf(Buffer.concat([Buffer.of(USER_TYPE), message]), 2));
  const packets = [
    ...validPackets(names).map((packet) => Buffer.from(packet)),
    ...names.map(aliveMessage),
  ];
  const isWrapped = (packet: Buffer) => WRAPPED_TYPES.includes(packet.readUInt8(0));
  const plain = packets.filter((packet) => !isWrapped(packet) && packet[0] !== USER_TYPE);
  const userState = required(serf.at(-1), "the state of Serf");
  return {
    packets: [...users, ...plain.map((packet) => sampleOf(packet, 1))],
    wrapped: packets.filter(isWrapped),
    streams: streamSamples(names, userState),
    userState,
  };
}

/** Tags of a Consul server. */
function metaOf(name: string) {
  const id = `11111111-1111-4111-8111-11111111111${name.length % 10}`;
  const versions = { vsn: "2", vsn_min: "2", vsn_max: "3", raft_vsn: "3", build: "1.16.4:" };
  return encodeTags({ role: "consul", dc: "dc1", port: "8300", expect: "3", id, ...versions });
}

function aliveMessage(Node: string) {
  const body = { Incarnation: 2, Node, Addr: ADDRESS, Port: 9, Meta: metaOf(Node), Vsn: VERSIONS };
  return Buffer.from(encodeGossipMessage({ kind: "alive", body }));
}

function serfMessages(names: readonly string[]): SerfMessage[] {
  const LTime = 9;
  const query = {
    LTime,
    Addr: ADDRESS,
    Port: 9,
    SourceNode: STRANGER,
    Filters: null,
    Timeout: 1e9,
  };
  const inner = Uint8Array.of(1, 0x80);
  const DestAddr = { IP: ADDRESS, Port: 9, Zone: "" };
  const StatusLTimes = Object.fromEntries(names.map((name) => [name, 3]));
  const Events = [{ LTime, Events: [DEPLOY_EVENT] }, null];
  const [first] = nonEmpty(names);
  return [
    ...names.map((Node): SerfMessage => ({ kind: "join", body: { LTime, Node } })),
    { kind: "leave", body: { LTime, Node: STRANGER, Prune: true } },
    { kind: "userEvent", body: { LTime, ...DEPLOY_EVENT, CC: false } },
    {
      kind: "userEvent",
      body: { LTime, Name: "consul:new-leader", Payload: Buffer.from(first), CC: false },
    },
    ...QUERIES.map((Name, ID): SerfMessage => ({
      kind: "query",
      body: { ...query, ID, Name, Flags: ID % 4, RelayFactor: ID, Payload: Buffer.from(first) },
    })),
    { kind: "queryResponse", body: { LTime, ID: 1, From: first, Flags: 1, Payload: null } },
    { kind: "relay", body: { DestAddr, DestName: first, inner } },
    {
      kind: "pushPull",
      body: { LTime, StatusLTimes, LeftMembers: [STRANGER], EventLTime: 9, Events, QueryLTime: 9 },
    },
  ];
}

function streamSamples(names: readonly string[], userState: Buffer) {
  const nodes = names.map((Name, i) => {
    const node = { Name, Addr: ADDRESS, Port: 9, Meta: metaOf(Name), Vsn: VERSIONS };
    return { ...node, Incarnation: 1, State: i % 3 };
  });
  const pushPulls = [true, false].map((Join) => {
    const message: StreamMessage = { kind: "pushPull", body: { Join, nodes, userState } };
    // The user state follows the values, and is mutated on its own.
    return sampleOf(Buffer.from(encodeStreamMessage(message)).subarray(0, -userState.length), 1);
  });
  const source = { SourceAddr: ADDRESS, SourcePort: 9, SourceNode: STRANGER };
  const ping: StreamMessage = {
    kind: "ping",
    body: { SeqNo: 1, Node: nonEmpty(names)[0], ...source },
  };
  const err: StreamMessage = { kind: "err", body: { Error: "no" } };
  const user: StreamMessage = { kind: "user", body: userState };
  return [
    ...pushPulls,
    ...pushPulls,
    ...[ping, err].map((message) => sampleOf(Buffer.from(encodeStreamMessage(message)), 1)),
    opaqueSample(Buffer.from(encodeStreamMessage(user))),
  ];
}
