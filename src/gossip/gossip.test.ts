/** Behavior of complete nodes: join, update, leave, rejected joins, stop. */
import { describe, expect, test } from "vitest";
import { noLogger } from "../platform/index.ts";
import { nodePlatform } from "../platform/node/index.ts";
import { Keyring, LOCAL_PROFILE, startGossip } from "./index.ts";
import {
  hostAt,
  NEVER,
  NODE_ADDRESS,
  noopDelegate,
  peerSource,
  PORT,
  ScriptedPeer,
  SIM_PROFILE,
  SimCluster,
  VSN,
} from "./testkit.ts";

describe("two nodes on real sockets", () => {
  const start = (name: string, keyring?: Keyring) =>
    startGossip({
      platform: nodePlatform(),
      logger: noLogger,
      name,
      bind: { host: "127.0.0.1", port: 0 },
      vsn: VSN,
      profile: LOCAL_PROFILE,
      delegate: noopDelegate(),
      ...(keyring && { keyring }),
    });

  test.each([
    ["unencrypted", undefined],
    ["encrypted", new Uint8Array(32).fill(7)],
  ])("join and leave, %s", async (_how, key) => {
    const keyring = () => key && new Keyring([key]);
    await using a = await start("a", keyring());
    await using b = await start("b", keyring());
    const addresses = [`${a.address.host}:${a.address.port}`];
    expect(await b.join(addresses, { signal: NEVER })).toBe(1);
    const names = (gossip: typeof a) =>
      gossip
        .members()
        .map(({ name }) => name)
        .toSorted();
    expect(names(b)).toEqual(["a", "b"]);
    // `a` responds before it merges the state.
    await expect.poll(() => names(a)).toEqual(["a", "b"]);
    await b.leave({ timeoutMs: 120_000 });
    await expect.poll(() => a.member("b")?.state).toBe("left");
  });
});

describe("a simulated cluster", () => {
  test("updateMeta resolves when the new metadata was sent to the others", async () => {
    let meta = "one";
    const updates: string[] = [];
    const delegate = noopDelegate({
      meta: () => Buffer.from(meta),
      onUpdate: (member) => updates.push(Buffer.from(member.meta).toString()),
    });
    await using cluster = new SimCluster({ options: () => ({ delegate }) });
    await cluster.start(3);
    await cluster.joinAll();
    meta = "two";
    const updating = cluster.nodes[0]!.gossip.updateMeta({ timeoutMs: 5000 });
    await cluster.world.clock.until(updating);
    expect(updates.length).toBe(3);
    expect(new Set(updates)).toEqual(new Set(["two"]));
    meta = "x".repeat(513);
    await expect(cluster.nodes[0]!.gossip.updateMeta({ timeoutMs: 5000 })).rejects.toThrow(
      "Node meta data provided is longer than the limit (512 bytes)",
    );
  });

  test("a member that leaves is marked as left, not dead", async () => {
    await using cluster = new SimCluster();
    await cluster.start(4);
    await cluster.joinAll();
    await cluster.world.clock.run(2000);
    const leaver = cluster.nodes[2]!;
    await cluster.world.clock.until(leaver.gossip.leave({ timeoutMs: 5000 }));
    await cluster.kill(leaver);
    await cluster.world.clock.run(20_000);
    const changes = cluster.notifications.filter(
      ({ event }) => event === "left" || event === "dead",
    );
    expect(
      changes.map(({ observer, event, member }) => `${observer} ${event} ${member}`).toSorted(),
    ).toEqual(["n0", "n1", "n2", "n3"].map((by) => `${by} left n2`));
  });

  test("leave and updateMeta resolve at once without other members", async () => {
    await using cluster = new SimCluster();
    await cluster.start(1);
    const { gossip } = cluster.nodes[0]!;
    await gossip.updateMeta({ timeoutMs: 5000 });
    await gossip.leave({ timeoutMs: 5000 });
    await expect(gossip.updateMeta({ timeoutMs: 5000 })).rejects.toThrow("leaving");
  });

  test("leave rejects if the broadcast times out", async () => {
    await using cluster = new SimCluster({ profile: { ...SIM_PROFILE, gossipNodes: 0 } });
    await cluster.start(2);
    await cluster.joinAll();
    const leaving = cluster.nodes[0]!.gossip.leave({ timeoutMs: 1000 });
    const failing = expect(leaving).rejects.toThrow("timeout waiting for leave broadcast");
    await cluster.world.clock.run(1000);
    await failing;
  });

  test("join rejects with the reason for each address only if all fail", async () => {
    await using cluster = new SimCluster();
    await cluster.start(2);
    const { gossip } = cluster.nodes[1]!;
    const { clock } = cluster.world;
    const failing = gossip.join(["10.8.0.1:7946", "nosuch", ":"], { signal: NEVER });
    await expect(clock.until(failing)).rejects.toThrow(
      "3 errors occurred:\n" +
        "\t* Failed to join 10.8.0.1:7946: dial tcp 10.8.0.1:7946: connect: connection refused\n" +
        "\t* Failed to resolve nosuch: lookup nosuch: no such host\n" +
        "\t* Failed to resolve :: invalid address\n\n",
    );
    const some = gossip.join(["10.8.0.1:7946", `${hostAt(0)}:${PORT}`], { signal: NEVER });
    expect(await clock.until(some)).toBe(1);
  });

  test("join contacts all addresses of a host name, as one may be its own", async () => {
    await using cluster = new SimCluster();
    await cluster.start(3);
    const [first, , last] = cluster.nodes;
    cluster.world.network.addName("servers.test", hostAt(0), hostAt(1), hostAt(2));
    const joined = first!.gossip.join([`servers.test:${PORT}`], { signal: NEVER });
    expect(await cluster.world.clock.until(joined)).toBe(3);
    expect(first!.gossip.member(last!.name)?.state).toBe("alive");
  });

  test("a join that the delegate rejects changes no member list", async () => {
    const refusing = noopDelegate({
      checkMerge: (members) => {
        throw new Error(`not with ${members.map(({ name }) => name).join()}`);
      },
    });
    await using cluster = new SimCluster({
      options: (name) => (name === "n1" ? { delegate: refusing } : {}),
    });
    await cluster.start(2);
    const joining = cluster.nodes[1]!.gossip.join([hostAt(0)], { signal: NEVER });
    await expect(cluster.world.clock.until(joining)).rejects.toThrow("not with n0");
    expect(cluster.nodes[1]!.gossip.memberCount).toBe(1);
  });

  test("a push/pull exchanges the delegates' state and marks joins", async () => {
    const merged: string[] = [];
    const delegateOf = (name: string) =>
      noopDelegate({
        localState: (join) => Buffer.from(`${name} ${join}`),
        mergeRemoteState: (bytes, join) =>
          merged.push(`${name} has ${Buffer.from(bytes).toString()} ${join}`),
      });
    await using cluster = new SimCluster({ options: (name) => ({ delegate: delegateOf(name) }) });
    await cluster.start(2);
    await cluster.joinAll();
    expect(merged.toSorted()).toEqual(["n0 has n1 true true", "n1 has n0 true true"]);
    merged.length = 0;
    await cluster.world.clock.run(SIM_PROFILE.pushPullIntervalMs);
    expect(new Set(merged)).toEqual(new Set(["n0 has n1 false false", "n1 has n0 false false"]));
  });

  test("a join with a wrong or missing key returns the reason", async () => {
    const withKey = (fill: number) => ({ keyring: new Keyring([new Uint8Array(16).fill(fill)]) });
    const keys: Record<string, object> = { n0: withKey(1), n1: withKey(2), n2: {} };
    await using cluster = new SimCluster({ options: (name) => keys[name] ?? {} });
    await cluster.start(3);
    const join = (from: number, to: number) =>
      cluster.world.clock.until(cluster.nodes[from]!.gossip.join([hostAt(to)], { signal: NEVER }));
    await expect(join(2, 0)).rejects.toThrow(
      "Remote state is encrypted and encryption is not configured",
    );
    await expect(join(0, 2)).rejects.toThrow(
      "Encryption is configured but remote state is not encrypted",
    );
    await expect(join(0, 1)).rejects.toThrow("No installed keys could decrypt the message");
  });

  test("a key that only one node has does not split the cluster when that node uses it", async () => {
    const [common, other] = [1, 2].map((fill) => new Uint8Array(16).fill(fill));
    const rings = Array.from({ length: 4 }, () => new Keyring([common!]));
    await using cluster = new SimCluster({
      options: (name) => ({ keyring: rings[Number(name.slice(1))]! }),
    });
    await cluster.start(3);
    await cluster.joinAll();
    rings[2]!.install(other!);
    rings[2]!.use(other!);
    await cluster.world.clock.run(120_000);
    expect(cluster.notifications.filter(({ event }) => event !== "join")).toEqual([]);

    await cluster.startNode("n3");
    await cluster.joinAll();
    expect(await cluster.runUntil(() => cluster.isConverged, 10_000)).toBeDefined();
  });

  test("nodes with different labels cannot join", async () => {
    const labels: Record<string, string> = { n0: "blue", n1: "blue", n2: "green" };
    await using cluster = new SimCluster({ options: (name) => ({ label: labels[name]! }) });
    await cluster.start(3);
    const join = (from: number) =>
      cluster.world.clock.until(cluster.nodes[from]!.gossip.join([hostAt(0)], { signal: NEVER }));
    expect(await join(1)).toBe(1);
    await expect(join(2)).rejects.toThrow("wrong or missing label");
    await cluster.world.clock.run(10_000);
    expect(cluster.nodes.map(({ gossip }) => gossip.aliveCount)).toEqual([2, 2, 1]);
  });
});

test("a stopped node leaves no timer, socket or stream open", async () => {
  const cluster = new SimCluster();
  await cluster.start(3);
  await cluster.joinAll();
  await cluster.world.clock.run(3000);
  const peer = await ScriptedPeer.at(cluster);
  const body = { SeqNo: 1, Target: Uint8Array.of(10, 8, 0, 1), Port: PORT, Node: "t", Nack: true };
  await peer.send({ kind: "indirectPing", body: { ...body, ...peerSource() } });
  const idle = await cluster.world.network.connect(NODE_ADDRESS, { signal: NEVER });
  idle.resume();
  using _silence = cluster.world.network.silence("10.8.0.1");
  const pending = cluster.nodes[0]!.gossip.join(["10.8.0.1"], { signal: NEVER });
  const ended = expect(pending).rejects.toThrow("the node has stopped");
  const closed = new Promise((resolve) => idle.once("close", resolve));
  await cluster[Symbol.asyncDispose]();
  await Promise.all([ended, closed]);
  await cluster.world.clock.settle();
  expect(cluster.world.clock.timerCount).toBe(0);
});
