/**
 * The messages of a stream, between an agent and a peer that the test controls. The recording is
 * from Consul 1.16.4.
 */
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import type { Encodable } from "../../grpc/index.ts";
import { LIMITS } from "../../limits/index.ts";
import type { Instance } from "./peer-stream-proto.ts";
import { INSTANCE_LIST, RESOURCE_TYPE, ROOTS, TEXT_LIST } from "./resources.ts";
import { dialWithToken, peeringWorld, type TestCluster } from "./testkit.ts";

const CLUSTER_ID = "11111111-2222-3333-4444-555555555555";
const RECORDING = JSON.parse(
  readFileSync(new URL("testdata/consul-1.16-stream.json", import.meta.url), "utf8"),
) as {
  readonly writes: readonly (readonly [path: string, body: object])[];
  readonly resources: readonly Readonly<Record<"ID" | "Type" | "Value", string>>[];
};
const RECORDED = RECORDING.resources.map((one) => ({
  ...one,
  Value: Buffer.from(one.Value, "base64"),
}));
const recordedRoots = RECORDED.find(({ ID }) => ID === "roots")?.Value ?? Buffer.of();

async function streamUnderTest(hcl = "") {
  const { world, clock, start } = peeringWorld();
  const east = await start("east", hcl);
  const peer = await clock.until(dialWithToken(world, await east.tokenFor("west")));
  const stream = peer.open();
  const responses = () => stream.received.flatMap(({ Response }) => Response ?? []);
  let acknowledgedCount = 0;
  return {
    east,
    clock,
    start,
    stream,
    subscribe: () => {
      for (const Type of Object.values(RESOURCE_TYPE)) stream.send({ Request: { Type } });
    },
    /** Acknowledges and returns the responses since the last call. */
    take: async () => {
      await clock.run(100);
      const taken = responses().slice(acknowledgedCount);
      acknowledgedCount += taken.length;
      for (const { Type, Nonce } of taken) stream.send({ Request: { Type, Nonce } });
      return taken;
    },
    /** @returns the error in the acknowledgment */
    upsert: async (Type: string, ID: string, Value: Uint8Array) => {
      stream.send({ Response: { Nonce: "1", Type, ID, Resource: { Type, Value }, Operation: 1 } });
      await clock.run(100);
      return stream.received.findLast(({ Request }) => Request?.Nonce)?.Request?.Error?.Message;
    },
    async [Symbol.asyncDispose]() {
      peer[Symbol.dispose]();
      await east[Symbol.asyncDispose]();
    },
  };
}

type StreamUnderTest = Awaited<ReturnType<typeof streamUnderTest>>;

const instancesIn = (resources: readonly { ID: string; Type: string; Value: Uint8Array }[]) =>
  Object.fromEntries(
    resources
      .filter(({ Type }) => Type === RESOURCE_TYPE.instances)
      .map(({ ID, Value }) => [ID, INSTANCE_LIST.decode(Value).Items] as const)
      .filter(([, items]) => items.length > 0),
  );

const withCaId = `connect { ca_config { cluster_id = "${CLUSTER_ID}" } }`;

describe("a stream", { tags: "ci" }, () => {
  test("sends the resources that Consul sends, and nothing private", async () => {
    await using under = await streamUnderTest(withCaId);
    for (const [path, body] of RECORDING.writes) await under.east.json("PUT", path, body);
    expect(await under.take()).toEqual([]);
    under.subscribe();
    const sent = (await under.take()).map(({ ID, Type, Resource }) => ({
      ID,
      Type,
      Value: Resource?.Value ?? Buffer.of(),
    }));
    expect(instancesIn(sent)).toEqual(instancesIn(RECORDED));
    const list = ({ ID }: { ID: string }): boolean => ID === "exported-service-list";
    expect(Buffer.from(sent.find(list)?.Value ?? "")).toEqual(RECORDED.find(list)?.Value);
    expect(
      Buffer.concat(
        sent.map(({ ID, Value }) => Buffer.concat([Buffer.from(ID), Value])),
      ).toString(),
    ).not.toMatch(/secret|private/);
    // Only the output of the check changes.
    const Check = {
      Node: "n3",
      CheckID: "c",
      ServiceID: "db",
      Status: "critical",
      Output: "other",
    };
    await under.east.json("PUT", "catalog/register", { Node: "n3", Address: "10.0.0.3", Check });
    expect(await under.take()).toEqual([]);
  });

  test("imports the resources of Consul, and writes nothing for equal ones", async () => {
    await using under = await streamUnderTest();
    const importAll = async (): Promise<unknown> => {
      for (const { Type, ID, Value } of RECORDED.filter((one) => one.ID !== "server-addrs")) {
        expect(await under.upsert(Type, ID, Value)).toBeUndefined();
      }
      const self = await under.east.json<{ Stats: { raft: object } }>("GET", "agent/self");
      return self.Stats.raft;
    };
    const index = await importAll();
    expect(index).toHaveProperty("applied_index");
    expect(await importAll()).toEqual(index);
    expect(await under.east.imported("web", "west")).toEqual(["n1/web-1:warning", "n2/web:"]);
    expect(await under.east.imported("db-sidecar-proxy", "west")).toEqual([
      "n4/db-sidecar-proxy-instance-0:passing",
    ]);
    expect((await under.east.peering("west")).PeerCAPems).toHaveLength(1);
  });

  test("waits for a slow peer, and sends no service after the end of its export", async () => {
    await using under = await streamUnderTest();
    const Tags = Array.from({ length: 3000 }, (_, at) => String(at).padEnd(100, "x"));
    for (const Service of ["a", "b", "c"]) await under.east.register("n1", { Service, Tags });
    await under.east.exportTo("west", "*");
    under.subscribe();
    await under.clock.run(1000);
    await under.east.exportTo("west", "a", "c");
    const ids: string[] = [];
    for (let round = 0; round < 3; round += 1) {
      ids.push(...(await under.take()).map(({ ID }) => ID));
    }
    expect(ids.filter((id) => id.length === 1)).toEqual(["a", "c"]);
  });

  test("decodes an export of the largest size", () => {
    const one = RECORDED.find(({ ID }) => ID === "web")?.Value ?? Buffer.of();
    const count = Math.floor(LIMITS.peering_message_size.value / one.length);
    const { Items } = INSTANCE_LIST.decode(Buffer.alloc(count * one.length, one));
    expect(Items.length).toBe(count * INSTANCE_LIST.decode(one).Items.length);
  });

  /** Peers `east` with another cluster, and returns the trust bundle of that one. */
  async function addPeer({ east, clock }: StreamUnderTest, north: TestCluster) {
    const PeeringToken = await east.tokenFor("north");
    await north.json("POST", "peering/establish", { PeerName: "east", PeeringToken });
    await clock.run(500);
    const { TrustDomain } = await north.json<{ TrustDomain: string }>("GET", "connect/ca/roots");
    return { TrustDomain, RootPEMs: (await east.peering("north")).PeerCAPems ?? [] };
  }
  const recorded = ROOTS.decode(recordedRoots);
  const sendRoots = (under: StreamUnderTest, fields: object) =>
    under.upsert(RESOURCE_TYPE.roots, "roots", ROOTS.encode({ ...recorded, ...fields }));

  test("accepts the trust domain of another peer only with one of its roots", async () => {
    await using under = await streamUnderTest();
    await using north = await under.start("north");
    const { TrustDomain, RootPEMs } = await addPeer(under, north);
    expect(await sendRoots(under, { TrustDomain })).toContain(
      "the same trust domain as another peer",
    );
    const shared = { TrustDomain, RootPEMs: [...RootPEMs, ...recorded.RootPEMs] };
    expect(await sendRoots(under, shared)).toBeUndefined();
    expect(await sendRoots(under, { ...shared, ExportedPartition: "a" })).toContain(
      "cannot change",
    );
  });

  test("a peer cannot change to the trust domain of another peer, or of this cluster", async () => {
    await using under = await streamUnderTest();
    await using north = await under.start("north");
    const { TrustDomain, RootPEMs } = await addPeer(under, north);
    expect(await sendRoots(under, {})).toBeUndefined();
    type Roots = { TrustDomain: string; Roots: { RootCert: string }[] };
    const own = await under.east.json<Roots>("GET", "connect/ca/roots");
    for (const bundle of [
      { TrustDomain, RootPEMs: [...RootPEMs, ...recorded.RootPEMs] },
      { TrustDomain: own.TrustDomain, RootPEMs: own.Roots.map(({ RootCert }) => RootCert) },
    ]) {
      expect(await sendRoots(under, bundle)).toContain("delete the peering");
    }
    expect(await sendRoots(under, { TrustDomain: "rebuilt.consul" })).toBeUndefined();
  });

  test("registers a proxy again if its service has another virtual IP", async () => {
    await using under = await streamUnderTest();
    const send = (Service: string, ...ids: readonly string[]) => {
      const [DestinationServiceName, suffix] = Service.split("-");
      const proxy = suffix && { Kind: "connect-proxy", Proxy: { DestinationServiceName } };
      const Items = ids.map((ID) => ({ Node: { Node: "n" }, Service: { ID, Service, ...proxy } }));
      return under.upsert(
        RESOURCE_TYPE.instances,
        Service,
        INSTANCE_LIST.encode({ Items } as never),
      );
    };
    await send("x", "x");
    await send("x-sidecar-proxy", "x1");
    await send("x");
    await send("pay-sidecar-proxy", "pay1");
    await send("x-sidecar-proxy", "x1", "x2");
    type Found = { ServiceTaggedAddresses: Record<string, { Address: string }> }[];
    const addressesOf = async (name: string) =>
      (await under.east.json<Found>("GET", `catalog/service/${name}-sidecar-proxy?peer=west`)).map(
        (one) => one.ServiceTaggedAddresses["consul-virtual"]?.Address,
      );
    expect(await addressesOf("pay")).toEqual(["240.0.0.1"]);
    expect(await addressesOf("x")).toEqual(["240.0.0.2", "240.0.0.2"]);
  });

  test("refuses invalid resources, and then starts over", async () => {
    await using under = await streamUnderTest(withCaId);
    const Node = { Node: "n1" };
    const Service = { ID: "web", Service: "web" };
    const instance = (one: Encodable<Instance>) =>
      [RESOURCE_TYPE.instances, INSTANCE_LIST.encode({ Items: [one as Instance] })] as const;
    const roots = (fields: object) =>
      [RESOURCE_TYPE.roots, ROOTS.encode({ ...ROOTS.decode(recordedRoots), ...fields })] as const;
    const cases = [
      [instance({ Service }), "has no node"],
      [instance({ Node, Service: { ...Service, Service: "db" } }), 'does not belong to "web"'],
      [instance({ Node: { ...Node, ID: "x" }, Service }), "is not a UUID"],
      [instance({ Node, Service: { ...Service, Kind: "mesh-gateway" } }), "has the kind"],
      [[RESOURCE_TYPE.instances, Uint8Array.of(10, 99)], "invalid InstanceList"],
      [instance({ Node, Service, Checks: [{}, {}] }), "has several checks"],
      [[RESOURCE_TYPE.instances, Buffer.alloc(1_200_000, "0a040a001200", "hex")], "too many parts"],
      [[RESOURCE_TYPE.names, Buffer.alloc(2_200_000, "0a00", "hex")], "too many parts"],
      [roots({ RootPEMs: [] }), "no certificate authority"],
      [roots({}), "has the same trust domain as this cluster"],
      [[RESOURCE_TYPE.addresses, TEXT_LIST.encode({ Items: ["10.0.0.9:1"] })], "unexpected server"],
      [["other", Uint8Array.of(0)], "unknown type"],
    ] as const;
    for (const [[type, bytes], error] of cases) {
      expect(await under.upsert(type, "web", bytes)).toContain(error);
    }
    expect(await under.east.json("GET", "catalog/nodes?peer=west")).toEqual([]);
    const [type, bytes] = instance({
      Node,
      Service,
      Checks: [{ CheckID: "c", Status: "maintenance" }],
    });
    await under.upsert(type, "web", bytes);
    expect(await under.east.imported("web", "west")).toEqual(["n1/web:critical"]);
    for (let count = 0; count < 5; count += 1) {
      under.stream.send({ Heartbeat: {} });
      await under.clock.run(15_000);
    }
    expect(under.stream.end).toContain("an import has failed");
  });
});
