/** Peerings between complete agents, in virtual time. */
import { createPrivateKey, createPublicKey } from "node:crypto";
import { describe, expect, test } from "vitest";
import { createAuthorityKey, issueLeaf, issueRoot, readSigner } from "../../mesh/ca/index.ts";
import { messageOf } from "../../errors/index.ts";
import { GrpcChannel } from "../../grpc/index.ts";
import { PEERING } from "../../rpc/index.ts";
import { connectTo } from "../grpc/testkit.ts";
import { decodeToken, encodeToken } from "./peering-token.ts";
import { dialWithToken, peeringWorld, ROOT, type TestCluster } from "./testkit.ts";

const ACL = `acl { enabled = true default_policy = "deny" tokens { initial_management = "${ROOT}" } }`;
const GATEWAY = { Service: "gw", Kind: "mesh-gateway", Address: "10.1.0.1", Port: 8443 };
const slow = { tags: "ci" };

const establish = (cluster: TestCluster, PeeringToken: string, PeerName = "east") =>
  cluster.send("POST", "peering/establish", { PeerName, PeeringToken });

test("both clusters import the exported services, follow their health, and delete them after the export", async () => {
  const { clock, startPeered } = peeringWorld();
  await using both = await startPeered(ACL);
  for (const [from, to, exporter, importer] of [
    ["east", "west", both.east, both.west],
    ["west", "east", both.west, both.east],
  ] as const) {
    for (const name of [`${from}-web`, "secret"]) await exporter.register("n1", name);
    await exporter.exportTo(to, `${from}-web`, "consul");
    await clock.run(100);
    expect(await importer.imported(`${from}-web`, from)).toEqual([`n1/${from}-web:passing`]);
    expect(await importer.importedNames(from)).toEqual([`${from}-web`]);
    expect(await importer.json("GET", `health/service/${from}-web`)).toEqual([]);
    expect(await importer.json("GET", "imported-services")).toEqual([
      { Service: `${from}-web`, SourcePeer: from },
    ]);
    expect(await importer.peering(from)).toMatchObject({
      State: "ACTIVE",
      Remote: { Datacenter: from },
      StreamStatus: { ImportedServices: [`${from}-web`] },
    });
    await exporter.register("n1", `${from}-web`, "critical");
    await clock.run(100);
    expect(await importer.imported(`${from}-web`, from)).toEqual([`n1/${from}-web:critical`]);
    await exporter.exportTo("another", `${from}-web`);
    await clock.run(100);
    expect(await importer.json("GET", `catalog/nodes?peer=${from}`)).toEqual([]);
  }
});

describe("a peering", slow, () => {
  test("sends the mesh gateways as the sidecars of services in the mesh, which trust the peer", async () => {
    const { clock, startPeered } = peeringWorld();
    await using both = await startPeered();
    const { east, west } = both;
    await east.register("n1", { Service: "db", Port: 1, Connect: { Native: true } });
    await east.register("n1", "plain");
    await east.register("n2", GATEWAY);
    await east.json("PUT", "config", {
      Kind: "service-resolver",
      Name: "alias",
      Redirect: { Service: "db" },
    });
    await east.exportTo("west", "*");
    await clock.run(100);
    const names = await west.importedNames("east");
    expect(names).toEqual(["alias-sidecar-proxy", "db", "db-sidecar-proxy", "plain"]);
    expect(await east.json("GET", "exported-services")).toEqual(
      ["db", "plain"].map((Service) => ({ Service, Consumers: { Peers: ["west"] } })),
    );
    expect(await west.json("GET", "health/connect/alias?peer=east")).toMatchObject([
      { Service: { Address: "10.1.0.1", Port: 8443 } },
    ]);
    const socket = await connectTo(east.agent.platform, "10.0.0.1");
    socket.write(Uint8Array.of(8));
    using channel = new GrpcChannel(socket, {
      clock,
      authority: "consul",
      messageMaxBytes: 2 ** 16,
    });
    const trusted = async (ServiceName: string): Promise<string[]> => {
      const { path, request, response } = PEERING["Peering.TrustBundleListByService"].grpc;
      const call = channel.unary({ path }, request.encode({ ServiceName, Kind: "" }), undefined);
      return response
        .decode((await clock.until(call)).response)
        .Bundles.map(({ PeerName }) => PeerName);
    };
    await east.exportTo("west", "alias");
    expect([await trusted("db"), await trusted("plain")]).toEqual([["west"], []]);
    await east.json("PUT", "catalog/deregister", { Node: "n2" });
    await clock.run(100);
    expect(await west.json("GET", "catalog/nodes?peer=east")).toEqual([]);
  });

  test.each(["east", "west"] as const)(
    "that %s deletes ends in both clusters, and can be established again",
    async (name) => {
      const { clock, startPeered } = peeringWorld();
      await using both = await startPeered();
      const other = name === "east" ? "west" : "east";
      for (const [from, to] of [
        [name, other],
        [other, name],
      ] as const) {
        await both[from].register("n1", "web");
        await both[from].exportTo(to, "web");
      }
      await clock.run(100);
      await both[name].json("DELETE", `peering/${other}`);
      await clock.run(100);
      expect(await both[name].json("GET", "peerings")).toEqual([]);
      expect(await both[other].peering(name)).toMatchObject({ State: "TERMINATED" });
      const imports = async () => [
        ...(await both.east.imported("web", "west")),
        ...(await both.west.imported("web", "east")),
      ];
      expect(await imports()).toEqual([]);
      expect(await establish(both.west, await both.east.tokenFor("west"))).toEqual([
        200,
        expect.any(String),
      ]);
      await clock.run(500);
      expect(await imports()).toEqual(["n1/web:passing", "n1/web:passing"]);
    },
  );

  test("accepts each token once, and a refused one does not change the stream", async () => {
    const { clock, startPeered } = peeringWorld();
    await using both = await startPeered();
    const token = decodeToken(both.PeeringToken);
    const before = await both.west.peering("east");
    for (const refused of [
      token,
      { ...token, EstablishmentSecret: "" },
      { ...token, PeerID: "other" },
    ]) {
      expect(await establish(both.west, encodeToken(refused))).toEqual([
        403,
        "a new peering token must be generated: invalid peering establishment secret",
      ]);
    }
    await clock.run(500);
    expect(await both.west.peering("east")).toEqual(before);
  });

  test("keeps its secret until the peer has used the next one", async () => {
    const { world, clock, start } = peeringWorld();
    await using east = await start("east");
    using first = await clock.until(dialWithToken(world, await east.tokenFor("west")));
    const [guessed, stream] = [first.open(""), first.open()];
    await clock.run(100);
    expect(guessed).toMatchObject({
      received: [],
      end: expect.stringContaining("PermissionDenied"),
    });
    using second = await clock.until(dialWithToken(world, await east.tokenFor("west")));
    await clock.run(100);
    expect(stream.end).toBe("");
    const next = second.open();
    await clock.run(100);
    const former = first.open();
    await clock.run(100);
    expect([stream.end, former.end, next.end]).toEqual([
      expect.stringContaining("another stream has replaced"),
      expect.stringContaining("invalid peering stream secret"),
      "",
    ]);
  });

  test("that the peer has terminated refuses its secret after a new token", async () => {
    const { world, clock, start } = peeringWorld();
    await using east = await start("east");
    using peer = await clock.until(dialWithToken(world, await east.tokenFor("west")));
    const stream = peer.open();
    await clock.run(100);
    stream.send({ Terminated: {} });
    await clock.run(100);
    await east.tokenFor("west");
    const next = peer.open();
    await clock.run(100);
    expect(next.end).toContain("invalid peering stream secret");
  });

  test("stays as it was after a wrong token through mesh gateways", async () => {
    const { clock, start, startPeered } = peeringWorld();
    await using both = await startPeered();
    await using north = await start("north");
    const { west } = both;
    await west.json("PUT", "config", { Kind: "mesh", Peering: { PeerThroughMeshGateways: true } });
    await west.register("n1", GATEWAY);
    const { PeerID, PeerCAPems, ...before } = await west.peering("east");
    const token = { ...decodeToken(await north.tokenFor("west")), EstablishmentSecret: "wrong" };
    const body = JSON.stringify({ PeerName: "east", PeeringToken: encodeToken(token) });
    const reply = west.agent.send({ method: "POST", path: "/v1/peering/establish", body });
    await clock.run(500);
    expect(await west.peering("east")).toMatchObject({
      PeerID,
      PeerCAPems,
      PeerServerName: token.ServerName,
    });
    expect((await clock.until(reply)).status).toBe(403);
    expect(await west.peering("east")).toEqual({
      ...before,
      PeerID,
      PeerCAPems,
      StreamStatus: expect.anything(),
      ModifyIndex: expect.any(Number),
    });
  });

  test("fails during a partition, keeps its imports, and reconnects after the root has changed", async () => {
    const { world, clock, startPeered } = peeringWorld();
    await using both = await startPeered();
    const { east, west } = both;
    await east.register("n1", "web");
    await east.exportTo("west", "web");
    const Config = { PrivateKeyType: "ec", PrivateKeyBits: 384 };
    await east.json("PUT", "connect/ca/configuration", { Provider: "consul", Config });
    await clock.run(100);
    expect((await west.peering("east")).PeerCAPems).toHaveLength(2);
    const healthy = async () =>
      (
        await west.json<{ Gauges: { Name: string; Value: number }[] }>("GET", "agent/metrics")
      ).Gauges.find(({ Name }) => Name.endsWith("peering.healthy"))?.Value;
    await clock.run(25_000);
    expect(await healthy()).toBe(1);
    {
      using _partition = world.network.links.partition(["10.0.0.1"], ["10.0.0.2"]);
      await east.register("n2", "web");
      await clock.run(90_000);
      expect([(await east.peering("west")).State, (await west.peering("east")).State]).toEqual([
        "FAILING",
        "FAILING",
      ]);
      expect([await west.imported("web", "east"), await healthy()]).toEqual([
        ["n1/web:passing"],
        0,
      ]);
    }
    await clock.run(20_000);
    expect(await west.imported("web", "east")).toHaveLength(2);
  });

  test("deletes the check of an instance whose ID moves to another service", async () => {
    const { clock, startPeered } = peeringWorld();
    await using both = await startPeered();
    const { east, west } = both;
    await east.register("n1", { Service: "web", ID: "a" }, "critical");
    await east.exportTo("west", "db", "web");
    await clock.run(100);
    await east.json("PUT", "txn", [
      { Check: { Verb: "delete", Check: { Node: "n1", CheckID: "of-a" } } },
      { Service: { Verb: "set", Node: "n1", Service: { Service: "db", ID: "a" } } },
    ]);
    await clock.run(100);
    expect(await west.imported("db", "east")).toEqual(["n1/a:"]);
  });

  test("has connections that can call no other service", async () => {
    const { world, clock, start } = peeringWorld();
    await using east = await start("east");
    using peer = await clock.until(dialWithToken(world, await east.tokenFor("west")));
    const path = "/hashicorp.consul.connectca.ConnectCAService/Sign";
    const call = peer.channel.unary({ path }, new Uint8Array(), undefined).catch(messageOf);
    expect(await clock.until(call)).toContain("a peer cannot call");
  });

  test("through mesh gateways has their addresses in its token, and dials the local ones first", async () => {
    const { clock, start } = peeringWorld();
    await using east = await start("east");
    await using west = await start("west");
    const mesh = { Kind: "mesh", Peering: { PeerThroughMeshGateways: true } };
    for (const cluster of [east, west]) await cluster.json("PUT", "config", mesh);
    expect((await east.send("POST", "peering/token", { PeerName: "west" }))[1]).toContain(
      "no mesh gateway",
    );
    await east.register("n1", {
      ...GATEWAY,
      TaggedAddresses: { wan: { Address: "2001:db8::1", Port: 443 } },
    });
    const token = await east.tokenFor("west");
    expect(decodeToken(token).ServerAddresses).toEqual(["[2001:db8::1]:443"]);
    // The server of the peer takes the place of a gateway that leads to it.
    await west.register("n1", { ...GATEWAY, Address: "10.0.0.1", Port: 8503 });
    expect((await establish(west, token))[0]).toBe(200);
    await clock.run(500);
    expect((await west.peering("east")).State).toBe("ACTIVE");
  });

  test("is not established with a service that has a certificate for the name of the servers", async () => {
    const { world, start } = peeringWorld();
    await using east = await start("east");
    await using west = await start("west");
    const token = decodeToken(await east.tokenFor("west"));
    const [, trustDomain = ""] = token.ServerName.split(".peering.");
    const key = await createAuthorityKey({ type: "ec", bits: 256 });
    const issue = { serialNumber: 1, nowMs: world.clock.wallMs(), lifetimeMs: 3_600_000 };
    const names = { commonName: "root", trustDomain };
    const root = issueRoot(createPrivateKey(key), { ...issue, ...names }, issue.lifetimeMs);
    const cert = issueLeaf(
      readSigner(root, key),
      { publicKey: createPublicKey(key), dnsNames: [token.ServerName], ipAddresses: [] },
      { ...issue, id: { kind: "service", trustDomain, datacenter: "east", service: "web" } },
    );
    const network = world.network.at("10.0.0.9");
    const tls = { context: { cert, key }, requiresCertificate: false, alpn: ["h2"] };
    await using _impostor = await network.listen({ host: "10.0.0.9", port: 7443 }, (stream) => {
      const { signal } = new AbortController();
      network.secureAccepted(stream, { tls, signal }).then(
        (one) => one.stream.destroy(),
        () => {},
      );
    });
    const forged = encodeToken({ ...token, CA: [root], ServerAddresses: ["10.0.0.9:7443"] });
    const [, error] = await establish(west, forged);
    expect(error).toContain(`/svc/web, not spiffe://${trustDomain}/agent/server/dc/east`);
  });

  test("is refused with a reason", async () => {
    const { start, startPeered } = peeringWorld();
    await using both = await startPeered(ACL);
    const { east, west } = both;
    await using disabled = await start("off", "peering { enabled = false }");
    await using closed = await start("closed", "ports { grpc_tls = -1 }");
    const token = decodeToken(await east.tokenFor("x"));
    const changed = (fields: object) => ({
      PeerName: "x",
      PeeringToken: encodeToken({ ...token, ...fields }),
    });
    const cases: readonly (readonly [TestCluster, string, object, string])[] = [
      [east, "token", { PeerName: "West" }, "not a valid peer name"],
      [east, "token", { PeerName: "x", Meta: { "consul-a": "" } }, "meta tags failed validation"],
      [east, "token", { PeerName: "x", ServerExternalAddresses: ["lb"] }, "lb is not a valid"],
      [east, "token", { PeerName: "x", Partition: "eu" }, "Consul Enterprise"],
      [west, "token", { PeerName: "east" }, "there is already an established peering"],
      [disabled, "token", { PeerName: "x" }, "peering must be enabled"],
      [closed, "token", { PeerName: "x" }, "set ports.grpc_tls"],
      [east, "establish", changed({}), "expecting to be dialed"],
      [east, "establish", { ...changed({}), PeerName: "y" }, "within the same cluster"],
      [west, "establish", { PeerName: "x", PeeringToken: "x" }, "failed to decode token"],
      [west, "establish", changed({ CA: [] }), "CA value is empty"],
      [west, "establish", changed({ CA: ["x"] }), "invalid CA"],
      [west, "establish", changed({ ServerAddresses: ["10.0.0.1:1"] }), "connection refused"],
      [west, "establish", changed({ CA: (await east.peering("west")).PeerCAPems }), "x509"],
    ];
    for (const [cluster, path, body, error] of cases) {
      expect((await cluster.send("POST", `peering/${path}`, body))[1]).toContain(error);
    }
    expect(await west.json("GET", "peerings")).toHaveLength(1);
    expect(await east.send("POST", "peering/token", { PeerName: "x" }, "")).toEqual([
      403,
      expect.stringContaining("peering:write"),
    ]);
    expect(disabled.agent.agent.config.ports.grpcTls).toBe(-1);
  });
});
