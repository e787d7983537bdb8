/** Routing of requests to other datacenters. */
import { expect, test, vi } from "vitest";
import { RollcallError } from "../../errors/index.ts";
import { heapFull } from "../../limits/index.ts";
import type { NetworkCoordinate } from "../../model/index.ts";
import { Metrics, noLogger } from "../../platform/index.ts";
import { simPlatform, SimRandom } from "../../platform/sim/index.ts";
import {
  DEFAULT_QUERY,
  notSent,
  unknownOutcome,
  type KeyringRequest,
  type PoolMember,
} from "../../rpc/index.ts";
import { serverTags } from "../../rpc/wire/index.ts";
import {
  datacenterForwardingDelegate,
  DatacenterRouter,
  forwardKeyringRequest,
  forwardToDatacenter,
} from "./datacenter-router.ts";

function member(name: string, status: PoolMember["status"] = "alive"): PoolMember {
  const [node = "", Datacenter = ""] = name.split(".");
  const tags = serverTags(
    {
      Datacenter,
      Segment: "",
      NodeID: node,
      Build: "1.16.4:",
      Acls: "disabled",
      Port: 8300,
      WanJoinPort: 8302,
      RaftVersion: 3,
      Bootstrap: false,
      Expect: 0,
      NonVoter: false,
      UseTLS: false,
      Features: {},
    },
    "wan",
  );
  const address = Datacenter === "dc1" ? "10.0.0.1" : "10.0.0.2";
  return { name, address, tags, status, protocol: { current: 2, min: 1, max: 5 } };
}

function setup(members: readonly PoolMember[], distancesMs: Readonly<Record<string, number>> = {}) {
  const pool = { members, changed: () => {} };
  const coordinates = new Map<string, NetworkCoordinate>(
    Object.entries({ "a.dc1": 0, ...distancesMs }).map(([name, ms]) => [
      name,
      { Vec: [ms / 1000, 0, 0, 0, 0, 0, 0, 0], Error: 0.1, Adjustment: 0, Height: 0 },
    ]),
  );
  const random = new SimRandom(1);
  const datacenters = new DatacenterRouter({
    own: "dc1",
    ownName: "a.dc1",
    random,
    members: () => pool.members,
    subscribe: (listener) => {
      pool.changed = listener;
      return { [Symbol.dispose]: () => {} };
    },
    coordinates: () => coordinates,
  });
  const setMembers = (...next: readonly PoolMember[]): void => {
    pool.members = next;
    pool.changed();
  };
  const meter = new Metrics({ clock: simPlatform({ seed: 1 }).clock, readGauges: () => [] });
  const forwarding = { logger: noLogger, meter, datacenter: "dc1", datacenters };
  return { datacenters, setMembers, random, forwarding };
}

test("lists this datacenter first, then the others by median distance and name", () => {
  const names = ["a.dc1", "a.far", "a.near", "b.near", "c.near", "a.unknown", "a.also", "a.left"];
  const members = names.map((name) => member(name, name === "a.left" ? "left" : "alive"));
  const { datacenters } = setup(members, {
    "a.far": 50,
    "a.near": 900,
    "b.near": 20,
    "c.near": 30,
  });
  expect(datacenters.names).toEqual(["dc1", "near", "far", "also", "unknown"]);
});

test("skips unresponsive servers and follows changes of the WAN pool", async () => {
  const { datacenters, setMembers, forwarding } = setup([
    member("a.dc1"),
    member("a.dc2"),
    member("b.dc2"),
  ]);
  const called: string[] = [];
  const call = (working: string) =>
    forwardToDatacenter(forwarding, "dc2", async ({ name }) => {
      called.push(name);
      if (name !== working) throw notSent("refused");
      return name;
    });
  expect(await call("a.dc2")).toBe("a.dc2");
  expect(await call("b.dc2")).toBe("b.dc2");
  called.length = 0;
  // Each server is called once.
  await expect(call("nobody")).rejects.toThrow("refused");
  expect(called.toSorted()).toEqual(["a.dc2", "b.dc2"]);
  expect(forwarding.meter.measured().counters).toMatchObject([
    { name: "rpc.cross-dc", labels: [["datacenter", "dc2"]], count: 5 },
  ]);

  setMembers(member("a.dc1"), member("a.dc2", "failed"), member("b.dc2", "failed"));
  await expect(call("a.dc2")).rejects.toThrow("Remote DC has no server currently reachable");
  setMembers(member("a.dc1"), member("a.dc2", "left"));
  await expect(call("a.dc2")).rejects.toThrow("No path to datacenter");
  expect(datacenters.isKnown("dc2")).toBe(false);
});

const HEAP_FULL = heapFull();
const LOST = unknownOutcome("keepalive timeout");

test.each([
  ["KVS.Get", LOST, 2],
  ["KVS.Apply", LOST, 1],
  ["KVS.Apply", HEAP_FULL, 2],
  ["KVS.Get", new RollcallError("raft/no-leader"), 1],
  ["KVS.Get", "an outdated state", 1],
] as const)(
  "%s after %s makes %i attempts, and leaves that server",
  async (method, fault, count) => {
    const { datacenters, forwarding } = setup(
      ["a.dc1", "a.dc2", "b.dc2"].map((one) => member(one)),
    );
    const faulty = datacenters.serverIn("dc2")?.name;
    let attemptCount = 0;
    const callRemote = async ({ name }: { readonly name: string }) => {
      attemptCount += 1;
      if (name === faulty && fault instanceof Error) throw fault;
      return { meta: { KnownLeader: name !== faulty, LastContactMs: 0 } } as never;
    };
    const local = { call: () => Promise.reject(new Error("not used")) };
    const delegate = datacenterForwardingDelegate({ ...forwarding, callRemote }, local);
    const args = { Datacenter: "dc2", Consistency: "stale" } as never;
    // Two failures must not move on twice, back to the same server.
    await Promise.allSettled([delegate.call(method, args), delegate.call(method, args)]);
    expect(attemptCount).toBe(2 * count);
    expect(datacenters.serverIn("dc2")?.name).not.toBe(faulty);
  },
);

test("stores nothing for unknown datacenter names", async () => {
  const { forwarding, random } = setup([member("a.dc1"), member("a.dc2")]);
  // Every entry for a datacenter starts with a random number.
  const draws = vi.spyOn(random, "float");
  const call = (name: string) =>
    forwardToDatacenter(forwarding, name, async (server) => server.name);
  await expect(call("dc2")).resolves.toBe("a.dc2");
  expect(draws).toHaveBeenCalledTimes(1);
  await expect(call("made-up")).rejects.toThrow("No path to datacenter");
  expect(draws).toHaveBeenCalledTimes(1);
});

test("applies a keyring request in all datacenters and reports unreachable ones", async () => {
  const setupResult = setup([member("a.dc1"), member("a.dc2"), member("a.dc3", "failed")]);
  const NO_KEYS = { WAN: false, Segment: "", Messages: {}, Keys: {}, PrimaryKeys: {}, NumNodes: 1 };
  const forwarded: KeyringRequest[] = [];
  const forwarding = {
    ...setupResult.forwarding,
    callLocal: async () => [{ ...NO_KEYS, Datacenter: "dc1", Error: "" }],
    callRemote: async (_: unknown, request: KeyringRequest) => {
      forwarded.push(request);
      return [{ ...NO_KEYS, Datacenter: request.Datacenter, Error: "" }];
    },
  };
  const request: KeyringRequest = {
    ...DEFAULT_QUERY,
    Operation: "list",
    Key: "",
    RelayFactor: 2,
    LocalOnly: false,
    Forwarded: false,
  };
  const errors = async (of: Partial<KeyringRequest>): Promise<readonly string[][]> =>
    (await forwardKeyringRequest(forwarding, { ...request, ...of })).map(
      ({ Datacenter, Error }) => [Datacenter, Error],
    );
  expect(await errors({})).toEqual([
    ["dc1", ""],
    ["dc2", ""],
    ["dc3", "Remote DC has no server currently reachable"],
  ]);
  expect(forwarded).toMatchObject([{ Datacenter: "dc2", Forwarded: true, RelayFactor: 2 }]);
  // Forwarded requests are not forwarded again.
  expect(await errors({ Forwarded: true })).toEqual([["dc1", ""]]);
  expect(await errors({ LocalOnly: true })).toEqual([["dc1", ""]]);
});

test("does not forward requests to a server of another datacenter that has the address of one of its own", () => {
  const { datacenters } = setup([member("a.dc1"), { ...member("x.dc2"), address: "10.0.0.1" }]);
  expect(datacenters.serverIn("dc2")).toBeUndefined();
});

test.each([
  ["a restored cluster, not the old one", "A:1000000001 A:1000000001 B:1000000002r", "2"],
  ["a restored cluster, not one without an epoch", "A: A: B:1000000002r", "2"],
  ["the larger cluster", "B:1000000002 A:1000000001 A:1000000001", "1 2"],
  ["the earlier cluster, not a wiped server", "B:1000000002 A:1000000001", "1"],
  ["servers that lack their cluster's latest epoch", "A:1000000001 A:1000000002r", "0 1"],
  ["servers without a cluster ID", ": A:1000000002r", "0 1"],
])("calls %s", async (_, servers, expected) => {
  const members = servers.split(" ").map((server, at) => {
    const [cluster = "", epoch = ""] = server.split(":");
    const plain = member(`${at}.dc2`);
    return cluster === "" ? plain : { ...plain, tags: { ...plain.tags, cluster, epoch } };
  });
  const { forwarding } = setup(members);
  const called = new Set<string>();
  const calling = forwardToDatacenter(forwarding, "dc2", async ({ name }) => {
    called.add(name.replace(".dc2", ""));
    throw notSent("refused");
  });
  await expect(calling).rejects.toThrow("refused");
  expect([...called].toSorted().join(" ")).toBe(expected);
});
