/** Failure detection. */
import { expect, test } from "vitest";
import { noLogger } from "../platform/index.ts";
import { startGossip } from "./gossip.ts";
import {
  aliveMessage,
  NEVER,
  noopDelegate,
  PEER_HOST,
  PORT,
  ScriptedPeer,
  SIM_PROFILE,
  SimCluster,
  VSN,
} from "./testkit.ts";

/**
 * A node with one member, a scripted peer that sends no acks by itself and does not listen on TCP.
 */
async function startWithPeer(profile = SIM_PROFILE) {
  const cluster = new SimCluster({ profile });
  await cluster.start(1);
  const peer = await ScriptedPeer.at(cluster);
  await peer.send(aliveMessage("peer"));
  return { cluster, peer };
}

test("reports round-trip time and payload of an ack to the delegate", async () => {
  const acks: string[] = [];
  const delegate = noopDelegate({
    onPingComplete: ({ name }, rttMs, payload) =>
      acks.push(`${name} ${Math.round(rttMs)} ${payload.length}`),
  });
  await using cluster = new SimCluster({ options: () => ({ delegate }) });
  await cluster.start(1);
  const peer = await ScriptedPeer.at(cluster);
  using _latency = cluster.world.network.links.everywhere({ latency: { kind: "fixed", ms: 20 } });
  await peer.send(aliveMessage("peer"));
  await cluster.runUntil(() => peer.received.some(({ kind }) => kind === "ping"), 3000, {
    stepMs: 1,
  });
  const [ping] = peer.take("ping");
  await peer.send({ kind: "ack", body: { SeqNo: ping!.SeqNo, Payload: Buffer.from("abc") } });
  await cluster.world.clock.run(100);
  expect(acks).toEqual(["peer 41 3"]);
  await cluster.world.clock.run(500);
  expect(cluster.nodes[0]!.gossip.member("peer")?.state).toBe("alive");
});

test("marks a silent member as suspect, tells it with the next ping, then marks it dead", async () => {
  const { cluster, peer } = await startWithPeer();
  await using _cluster = cluster;
  const { gossip } = cluster.nodes[0]!;
  await cluster.runUntil(() => gossip.member("peer")?.state === "suspect", 5000);
  expect(gossip.healthScore).toBe(1);
  peer.received.length = 0;
  // The suspicion is also gossiped: check that ping and suspicion are in one packet.
  await cluster.runUntil(() => peer.received.some(({ kind }) => kind === "ping"), 5000);
  const pingAt = peer.received.findIndex(({ kind }) => kind === "ping");
  expect(peer.received[pingAt + 1]).toEqual({
    kind: "suspect",
    body: { Incarnation: 1, Node: "peer", From: "n0" },
  });
  await cluster.runUntil(() => gossip.member("peer")?.state === "dead", 10_000);
  expect(cluster.notifications.map(({ event }) => event)).toEqual(["join", "join", "dead"]);
});

test("repeats a ping until an ack arrives, and measures the round trip of the acknowledged one", async () => {
  const acks: number[] = [];
  const delegate = noopDelegate({
    onPingComplete: (_, rttMs) => acks.push(Math.round(rttMs)),
  });
  await using cluster = new SimCluster({ options: () => ({ delegate }) });
  await cluster.start(1);
  const peer = await ScriptedPeer.at(cluster);
  using _latency = cluster.world.network.links.everywhere({ latency: { kind: "fixed", ms: 20 } });
  await peer.send(aliveMessage("peer"));
  const sequenceNumbers: number[] = [];
  await cluster.runUntil(
    () => {
      sequenceNumbers.push(...peer.take("ping").map(({ SeqNo }) => SeqNo));
      return sequenceNumbers.length === 3;
    },
    3000,
    { stepMs: 1 },
  );
  expect(new Set(sequenceNumbers).size).toBe(3);
  await peer.send({ kind: "ack", body: { SeqNo: sequenceNumbers[2]!, Payload: null } });
  await cluster.world.clock.run(600);
  expect(acks).toEqual([41]);
  expect(peer.take("ping")).toEqual([]);
  expect(cluster.nodes[0]!.gossip.member("peer")?.state).toBe("alive");
});

test("piggybacks broadcasts only on the first ping of a probe", async () => {
  const { cluster, peer } = await startWithPeer({ ...SIM_PROFILE, gossipIntervalMs: 0 });
  await using _cluster = cluster;
  const { gossip } = cluster.nodes[0]!;
  await cluster.runUntil(() => peer.received.some(({ kind }) => kind === "ping"), 3000, {
    stepMs: 1,
  });
  gossip.updateMeta({ timeoutMs: 60_000 }).catch(() => {});
  peer.received.length = 0;
  await cluster.runUntil(() => peer.received.length === 2, 1000, { stepMs: 1 });
  expect(peer.received.map(({ kind }) => kind)).toEqual(["ping", "ping"]);
});

test(
  "at 30 % packet loss, repeated pings avoid most false suspicions",
  { tags: "extended" },
  async () => {
    const countSuspicions = async (profile: typeof SIM_PROFILE): Promise<number> => {
      let suspicions = 0;
      const info = (line: string): void => {
        if (line.includes("no acks received")) suspicions += 1;
      };
      await using cluster = new SimCluster({ profile, logger: { ...noLogger, info } });
      await cluster.start(20);
      await cluster.joinAll();
      using _loss = cluster.world.network.links.everywhere({
        latency: { kind: "uniform", minMs: 0.2, maxMs: 2 },
        lossRatio: 0.3,
      });
      await cluster.advance(120_000);
      return suspicions;
    };
    const [once, repeated] = [
      await countSuspicions({ ...SIM_PROFILE, repeatsPings: false }),
      await countSuspicions(SIM_PROFILE),
    ];
    expect(once).toBeGreaterThan(50);
    expect(repeated).toBeLessThan(once / 10);
  },
);

test("a higher health score extends the probe interval", async () => {
  const { cluster, peer } = await startWithPeer({ ...SIM_PROFILE, repeatsPings: false });
  await using _cluster = cluster;
  const pingedAt: number[] = [];
  for (let i = 0; i < 500 && pingedAt.length < 3; i += 1) {
    await cluster.world.clock.run(10);
    if (peer.take("ping").length > 0) pingedAt.push(cluster.nowMs);
  }
  const [first = 0, second = 0, third = 0] = pingedAt;
  expect([second - first, third - second]).toEqual([1000, 2000]);
});

test("gossips to a dead member for gossipToTheDeadMs, so that it can refute", async () => {
  const { cluster, peer } = await startWithPeer();
  await using _cluster = cluster;
  const { gossip } = cluster.nodes[0]!;
  await cluster.runUntil(() => gossip.member("peer")?.state === "dead", 20_000);
  peer.received.length = 0;
  await cluster.world.clock.run(1000);
  expect(peer.take("dead")).toContainEqual({ Incarnation: 1, Node: "peer", From: "n0" });
  await cluster.world.clock.run(SIM_PROFILE.gossipToTheDeadMs);
  peer.received.length = 0;
  await gossip.updateMeta({ timeoutMs: 1000 });
  await cluster.world.clock.run(10_000);
  expect(peer.received).toEqual([]);
});

test("a suspect that refutes becomes alive", async () => {
  const { cluster, peer } = await startWithPeer();
  await using _cluster = cluster;
  const { gossip } = cluster.nodes[0]!;
  await cluster.runUntil(() => gossip.member("peer")?.state === "suspect", 5000);
  await peer.send(aliveMessage("peer", PEER_HOST, 2));
  expect(gossip.member("peer")).toMatchObject({ state: "alive", incarnation: 2 });
});

test("a member that responds only over TCP stays alive", async () => {
  const { cluster } = await startWithPeer();
  await using _cluster = cluster;
  const { gossip } = cluster.nodes[0]!;
  const network = cluster.world.network.at(PEER_HOST);
  await using other = await startGossip({
    platform: { ...cluster.world, network },
    logger: noLogger,
    name: "peer",
    bind: { host: PEER_HOST, port: PORT + 1 },
    vsn: VSN,
    profile: { ...SIM_PROFILE, probeIntervalMs: 0 },
    delegate: noopDelegate(),
  });
  // A TCP proxy on the peer's port, on which UDP is silent.
  await using _proxy = await network.listen({ host: PEER_HOST, port: PORT }, (stream) => {
    void network
      .connect(other.address, { signal: NEVER })
      .then((to) => stream.pipe(to).pipe(stream));
  });
  await cluster.world.clock.run(10_000);
  expect(gossip.member("peer")?.state).toBe("alive");
  expect(gossip.healthScore).toBe(0);
});

test("missing nacks raise the health score, received ones do not", async () => {
  for (const [response, expectedScore] of [
    ["silence", 3],
    ["nacks", 0],
  ] as const) {
    await using cluster = new SimCluster({ profile: { ...SIM_PROFILE, gossipNodes: 0 } });
    await cluster.start(1);
    const { gossip } = cluster.nodes[0]!;
    const hosts = ["10.9.0.1", "10.9.0.2", "10.9.0.3", "10.9.0.4"];
    const peers = await Promise.all(hosts.map((host) => ScriptedPeer.at(cluster, host)));
    for (const [i, peer] of peers.entries()) await peer.send(aliveMessage(`p${i}`, hosts[i]));
    const takeRequests = () =>
      peers.flatMap((peer) => peer.take("indirectPing").map(({ SeqNo }) => ({ peer, SeqNo })));
    let requests: ReturnType<typeof takeRequests> = [];
    await cluster.runUntil(() => (requests = takeRequests()).length > 0, 5000);
    expect(requests.length).toBe(3);
    for (const { peer, SeqNo } of requests) {
      if (response === "nacks") await peer.send({ kind: "nack", body: { SeqNo } });
    }
    await cluster.runUntil(() => gossip.members().some(({ state }) => state === "suspect"), 5000);
    expect(gossip.healthScore).toBe(expectedScore);
  }
});
