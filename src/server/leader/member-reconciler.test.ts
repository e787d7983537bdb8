/** The leader writes members of the LAN pool to the catalog. */
import type { PoolMember } from "../../rpc/index.ts";
import { describe, expect, test } from "vitest";
import { RollcallError } from "../../errors/index.ts";
import type { HealthCheck } from "../../model/index.ts";
import { noLogger, noMeter } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { Store } from "../state/index.ts";
import type { Tags } from "../../gossip/serf/wire/index.ts";
import { inMemoryConsensus } from "../consensus/consensus.ts";
import { MemberReconciler } from "./member-reconciler.ts";

const CLIENT: Tags = {
  role: "node",
  dc: "dc1",
  segment: "",
  id: "c1c1c1c1-1111-4111-8111-111111111111",
};
const SERVER: Tags = {
  ...CLIENT,
  role: "consul",
  id: "5e5e5e5e-1111-4111-8111-111111111111",
  port: "8300",
  vsn: "2",
  raft_vsn: "3",
  build: "1.16.4:",
};

const member = (of: Partial<PoolMember> & Pick<PoolMember, "name">): PoolMember => ({
  address: "10.0.0.1",
  tags: CLIENT,
  status: "alive",
  protocol: { current: 2, min: 1, max: 5 },
  ...of,
});

function setup({ writeMs = 0 } = {}) {
  const { clock, scheduler } = simPlatform({ seed: 1 });
  const store = new Store();
  const self = { id: "self", address: "10.0.0.1:8300" };
  const apply: Store["apply"] = (index, command) => store.apply(index, command);
  const log = inMemoryConsensus({ store, self, apply });
  let members: PoolMember[] = [];
  let writes = 0;
  const refused = new Set<string>();
  const reconciler = new MemberReconciler({
    clock,
    scheduler,
    logger: noLogger,
    meter: noMeter,
    store,
    datacenter: "dc1",
    ownName: "self",
    apply: async (command) => {
      writes += 1;
      scheduler.spend(writeMs);
      if (command.type === "Register" && refused.has(command.body.Node)) {
        throw new RollcallError("raft/no-leader");
      }
      const result = await log.apply(command);
      if (result.kind === "refused") throw result.error;
    },
    members: () => members,
    removeFormerPeer: () => {},
    reconcilePeer: () => Promise.resolve(),
  });
  const setMember = (next: PoolMember): void => {
    members = [...members.filter(({ name }) => name !== next.name), next];
  };
  const change = (next: PoolMember): Promise<void> => {
    setMember(next);
    return reconciler.memberChanged(next);
  };
  const health = (node: string): HealthCheck["Status"] | undefined =>
    store.view().checksOfNode(node)[0]?.Status;
  return {
    clock,
    store,
    log,
    reconciler,
    change,
    setMember,
    refused,
    health,
    reap: (name: string) => (members = members.filter((known) => known.name !== name)),
    nodes: () =>
      store
        .view()
        .nodes()
        .map(({ Node }) => Node),
    writes: () => writes,
  };
}

test("registers a client with its node and serfHealth, without a service", async () => {
  const { change, store } = setup();
  await change(member({ name: "c1" }));
  expect(store.view().node("c1")).toMatchObject({ ID: CLIENT["id"], Address: "10.0.0.1" });
  expect(store.view().checksOfNode("c1")).toMatchObject([
    { CheckID: "serfHealth", Status: "passing", Output: "Agent alive and reachable" },
  ]);
  expect(store.view().servicesOfNode("c1")).toEqual([]);
});

test("registers a server with the service consul, at the port of its tag", async () => {
  const { change, store } = setup();
  await change(member({ name: "s1", tags: { ...SERVER, port: "8399" } }));
  expect(store.view().servicesOfNode("s1")).toMatchObject([
    {
      Service: {
        ID: "consul",
        Port: 8399,
        Meta: { serf_protocol_current: "2", version: "1.16.4" },
      },
    },
  ]);
});

test("writes the rows of Consul 1.16 when a server is upgraded, and only then", async () => {
  const { change, store, writes } = setup();
  await change(member({ name: "s1", tags: SERVER }));
  const upgraded = { ...SERVER, build: "1.16.4:abc", grpc_tls_port: "8503" };
  await change(member({ name: "s1", tags: upgraded }));
  await change(member({ name: "s1", tags: upgraded }));
  expect(writes()).toBe(2);
  expect(store.view().servicesOfNode("s1")[0]?.Service.Meta).toEqual({
    grpc_tls_port: "8503",
    non_voter: "false",
    raft_version: "3",
    read_replica: "false",
    serf_protocol_current: "2",
    serf_protocol_max: "5",
    serf_protocol_min: "1",
    version: "1.16.4",
  });
  await change(member({ name: "c1", tags: { ...CLIENT, build: "1.16.4:" } }));
  expect(store.view().node("c1")?.Meta).toEqual({ "consul-version": "1.16.4" });
});

test("marks failed members critical and returning ones passing, and deregisters those that left", async () => {
  const { change, health, nodes } = setup();
  await change(member({ name: "c1" }));
  await change(member({ name: "c1", status: "failed" }));
  expect(health("c1")).toBe("critical");
  await change(member({ name: "c1" }));
  expect(health("c1")).toBe("passing");
  await change(member({ name: "c1", status: "left" }));
  expect(nodes()).toEqual([]);
});

test("keeps the fields that the node's agent registered, and replaces its old address in them", async () => {
  const { change, store, log } = setup();
  await log.apply({
    type: "Register",
    body: {
      Datacenter: "dc1",
      ID: CLIENT["id"] ?? "",
      Node: "c1",
      Address: "10.0.0.9",
      TaggedAddresses: { lan: "10.0.0.9", wan: "192.0.2.1" },
      NodeMeta: { rack: "7" },
      Service: null,
      Check: null,
      Checks: null,
      Locality: { Region: "eu", Zone: "eu-1" },
      SkipNodeUpdate: false,
    },
  });
  await change(member({ name: "c1" }));
  expect(store.view().node("c1")).toMatchObject({
    Address: "10.0.0.1",
    TaggedAddresses: { lan: "10.0.0.1", wan: "192.0.2.1" },
    Meta: { rack: "7" },
    Locality: { Region: "eu", Zone: "eu-1" },
  });
});

test("a member with a new node ID takes over the node's name", async () => {
  const { change, store, health, writes } = setup();
  await change(member({ name: "c1" }));
  const id = "c2c2c2c2-1111-4111-8111-111111111111";
  await change(member({ name: "c1", tags: { ...CLIENT, id } }));
  expect(store.view().node("c1")).toMatchObject({ ID: id, Address: "10.0.0.1" });
  expect([health("c1"), store.view().nodes().length, writes()]).toEqual(["passing", 1, 3]);
});

test("does not write unchanged registrations", async () => {
  const { change, writes } = setup();
  await change(member({ name: "s1", tags: SERVER }));
  await change(member({ name: "s1", tags: SERVER }));
  expect(writes()).toBe(1);
});

describe("ignores", () => {
  test.each([
    ["a program that is not an agent", { tags: { role: "web", dc: "dc1" } }],
    ["an agent of another datacenter", { tags: { ...CLIENT, dc: "dc2" } }],
    ["an agent of another segment", { tags: { ...CLIENT, segment: "alpha" } }],
    ["a server with invalid tags", { tags: { ...SERVER, port: "http" } }],
    ["a failed member that is not in the catalog", { status: "failed" as const }],
    ["a member that is leaving", { status: "leaving" as const }],
  ])("%s", async (_, of) => {
    const { change, writes } = setup();
    await change(member({ name: "x", ...of }));
    expect(writes()).toBe(0);
  });

  test("the departure of this server itself", async () => {
    const { change, nodes } = setup();
    await change(member({ name: "self", tags: SERVER }));
    await change(member({ name: "self", tags: SERVER, status: "left" }));
    expect(nodes()).toEqual(["self"]);
  });
});

test("a failed write for one member does not affect the others", async () => {
  const { change, setMember, reconciler, health, clock, refused } = setup();
  await reconciler.start();
  const [a, b] = [member({ name: "a" }), member({ name: "b", tags: SERVER })];
  await change(a);
  await change(b);
  refused.add("a");
  // Without an event, as if they failed while there was no leader. The periodic reconcile detects
  // it.
  setMember({ ...a, status: "failed" });
  setMember({ ...b, status: "failed" });
  await clock.run(60_000);
  expect([health("a"), health("b")]).toEqual(["passing", "critical"]);
  reconciler[Symbol.dispose]();
});

test("deregisters nodes missing in the pool for a minute, but no external nodes", async () => {
  const { change, clock, reap, log, nodes, reconciler } = setup();
  await reconciler.start();
  await change(member({ name: "s1", tags: SERVER }));
  await change(member({ name: "s2", tags: { ...SERVER, id: CLIENT["id"] ?? "" } }));
  await change(member({ name: "c1", tags: { ...CLIENT, id: "" } }));
  await log.apply({
    type: "Register",
    body: {
      Datacenter: "dc1",
      ID: "",
      Node: "external",
      Address: "10.9.9.9",
      TaggedAddresses: null,
      NodeMeta: null,
      Service: null,
      Check: null,
      Checks: null,
      Locality: null,
      SkipNodeUpdate: false,
    },
  });
  reap("c1");
  await clock.run(119_000);
  expect(nodes()).toEqual(["c1", "external", "s1", "s2"]);
  await clock.run(1000);
  expect(nodes()).toEqual(["external", "s1", "s2"]);
  reconciler[Symbol.dispose]();
});

test("a server without other members deregisters no nodes at first", async () => {
  const { setMember, change, clock, reap, nodes, reconciler } = setup();
  await change(member({ name: "self", tags: SERVER }));
  await change(member({ name: "c1" }));
  reap("c1");
  await reconciler.start();
  await clock.run(300_000);
  expect(nodes()).toEqual(["c1", "self"]);
  // It rejoins the pool; c1 comes slightly later than others.
  setMember(
    member({ name: "c2", tags: { ...CLIENT, id: "c2c2c2c2-1111-4111-8111-111111111111" } }),
  );
  setMember(member({ name: "c1" }));
  await clock.run(120_000);
  expect(nodes()).toEqual(["c1", "c2", "self"]);
  // Nodes that failed together with all others are deregistered after some time.
  reap("c1");
  reap("c2");
  await clock.run(600_000);
  expect(nodes()).toEqual(["self"]);
  reconciler[Symbol.dispose]();
});

describe("a member that shares the node of another one", () => {
  const original = member({ name: "c1" });
  const impostors: readonly (readonly [string, PoolMember])[] = [
    ["has its name in upper case", member({ name: "C1", address: "10.0.0.66" })],
    ["has its node ID", member({ name: "x", address: "10.0.0.66" })],
  ];

  test.each(impostors)("and %s does not change it", async (_, impostor) => {
    const { change, nodes, store, health } = setup();
    await change(original);
    for (const status of ["alive", "failed", "left"] as const) {
      await change({ ...impostor, status });
      expect(nodes()).toEqual(["c1"]);
      expect(store.view().node("c1")?.Address).toBe(original.address);
      expect(health("c1")).toBe("passing");
    }
  });

  test.each(impostors)("and %s takes it over once that has failed", async (_, successor) => {
    const { change, nodes } = setup();
    await change(original);
    await change({ ...original, status: "failed" });
    await change({ ...successor, status: "left" });
    expect(nodes()).toEqual(["c1"]);
    await change(successor);
    expect(nodes()).toEqual([successor.name]);
    await change({ ...original, status: "left" });
    expect(nodes()).toEqual([successor.name]);
  });
});

test("yields to the event loop while it reconciles many members", async () => {
  const { clock, reconciler, setMember, nodes } = setup({ writeMs: 1 });
  for (let i = 0; i < 100; i += 1) {
    setMember(member({ name: `c${i}`, tags: { ...CLIENT, id: "" } }));
  }
  const started = reconciler.start();
  await clock.settle();
  expect(nodes().length).toBeLessThan(15);
  await clock.until(started);
  expect(nodes()).toHaveLength(100);
});

test("leaves changes to the periodic reconcile while thousands wait", async () => {
  const { clock, reconciler, change, nodes } = setup();
  await reconciler.start();
  const join = (name: string) => change(member({ name, tags: { ...CLIENT, id: "" } }));
  await Promise.all([...Array.from({ length: 8192 }, () => join("c1")), join("c2")]);
  await join("c3");
  expect(nodes()).toEqual(["c1", "c3"]);
  await clock.run(60_000);
  expect(nodes()).toEqual(["c1", "c2", "c3"]);
});
