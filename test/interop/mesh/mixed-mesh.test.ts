/**
 * The service mesh in a cluster of both programs: a Consul leader, a Rollcall follower, and a
 * client agent of each. The follower never becomes a voter, so that the leader does not change.
 *
 * @module-tag consul-1_16
 * @module-tag nightly
 */
import { X509Certificate } from "node:crypto";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { expectSameRecords } from "../harness/compare-servers.ts";
import { eventually, http, nextAddress, startCluster, type Cluster } from "../harness/index.ts";

const PROGRAMS = ["consul", "rollcall"] as const;
const MESH_TABLES = ["configEntries", "intentions", "caRoots"];

async function send<T>(address: string, method: string, path: string, json?: object): Promise<T> {
  const body = json === undefined ? {} : { body: JSON.stringify(json) };
  const response = await http(address, path, { method, ...body });
  if (response.status !== 200) {
    throw new Error(`${method} ${address}${path}: ${response.status} ${response.body}`);
  }
  return response.json() as T;
}

/**
 * Consul computes the hashes of config entries again in a restore. That of `proxy-defaults` then
 * changes, because it covers a field that Consul fills in after the first hash.
 */
const withoutDefaultsHash = (records: Readonly<Record<string, unknown>>): object => ({
  ...records,
  configEntries: Object.values(records["configEntries"] as Record<string, object>).map((entry) =>
    "Config" in entry ? { ...entry, Hash: 0 } : entry,
  ),
});

const entriesOf = (Name: string) => [
  { Kind: "proxy-defaults", Name: "global", Config: { protocol: "http" } },
  { Kind: "service-defaults", Name, Protocol: "http" },
  { Kind: "service-resolver", Name, Subsets: { v1: { OnlyPassing: true } }, ConnectTimeout: "7s" },
  {
    Kind: "service-splitter",
    Name,
    Splits: [{ Weight: 99.99, ServiceSubset: "v1" }, { Weight: 0.01 }],
  },
  {
    Kind: "service-router",
    Name,
    Routes: [{ Match: { HTTP: { PathPrefix: "/a" } }, Destination: { NumRetries: 2 } }],
  },
  {
    Kind: "ingress-gateway",
    Name,
    Listeners: [{ Port: 80, Protocol: "http", Services: [{ Name }] }],
  },
  { Kind: "terminating-gateway", Name: `exit-${Name}`, Services: [{ Name: `outside-${Name}` }] },
];

describe("a consul-1.16 leader with a rollcall follower", () => {
  const [LEADER, FOLLOWER] = [nextAddress(), nextAddress()];
  const CLIENTS = { consul: nextAddress(), rollcall: nextAddress() };
  const agents = [LEADER, FOLLOWER, ...Object.values(CLIENTS)];
  let cluster: Cluster;
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  beforeAll(async () => {
    cluster = await startCluster({
      bootstrap: "first",
      servers: [
        { address: LEADER, implementation: "consul-1.16" },
        { address: FOLLOWER, implementation: "rollcall" },
      ],
      clients: [
        { address: CLIENTS.consul, implementation: "consul-1.16" },
        { address: CLIENTS.rollcall, implementation: "rollcall" },
      ],
      flags: ["-hcl=connect { enabled = true }"],
      serverFlags: ['-hcl=autopilot { server_stabilization_time = "1h" }'],
    });
    const chains = () =>
      Promise.all(agents.map((agent) => send(agent, "GET", "/v1/discovery-chain/a")));
    await eventually("the certificate authority exists", chains, Boolean);
  });

  describe.each(PROGRAMS)("through a %s client", (program) => {
    const client = CLIENTS[program];
    const leafOf = (name: string) =>
      send<Record<"CertPEM" | "ServiceURI" | "SerialNumber", string>>(
        client,
        "GET",
        `/v1/agent/connect/ca/leaf/${name}`,
      );

    test("a service gets a certificate that the active root has signed", async () => {
      type Roots = { Roots: readonly { Active: boolean; RootCert: string }[] };
      const { Roots } = await send<Roots>(client, "GET", "/v1/agent/connect/ca/roots");
      expect(Roots).toEqual((await send<Roots>(LEADER, "GET", "/v1/connect/ca/roots")).Roots);
      const root = new X509Certificate(Roots.find(({ Active }) => Active)?.RootCert ?? "");
      const { CertPEM, ServiceURI } = await leafOf("web");
      const leaf = new X509Certificate(CertPEM);
      expect(leaf.verify(root.publicKey)).toBe(true);
      expect(leaf.subjectAltName).toContain(`URI:${ServiceURI}`);
    });

    test("an intention decides at all agents", async () => {
      const Target = `db-${program}`;
      await send(client, "POST", "/v1/connect/intentions", {
        SourceName: "web",
        DestinationName: Target,
        Action: "deny",
      });
      const { ServiceURI: ClientCertURI, SerialNumber: ClientCertSerial } = await leafOf("web");
      for (const agent of agents) {
        const check = (source: string) =>
          send(agent, "GET", `/v1/connect/intentions/check?source=${source}&destination=${Target}`);
        expect([await check("web"), await check("other")]).toEqual([
          { Allowed: false },
          { Allowed: true },
        ]);
        // Consul reads the intentions for this from any server.
        await eventually(
          `${agent} denies the connection`,
          () =>
            send<{ Authorized: boolean }>(agent, "POST", "/v1/agent/connect/authorize", {
              Target,
              ClientCertURI,
              ClientCertSerial,
            }),
          ({ Authorized }) => !Authorized,
        );
      }
    });

    if (program === "rollcall") {
      test("an entry is deleted only with its index", async () => {
        await send(client, "PUT", "/v1/config", { Kind: "service-defaults", Name: "gone" });
        const path = "/v1/config/service-defaults/gone";
        const { ModifyIndex } = await send<{ ModifyIndex: number }>(client, "GET", path);
        expect(await send(client, "DELETE", `${path}?cas=1`)).toBe(false);
        expect(await send(client, "GET", path)).toMatchObject({ ModifyIndex });
        expect(await send(client, "DELETE", `${path}?cas=${ModifyIndex}`)).toBe(true);
        expect((await http(client, path)).status).toBe(404);
      });
    }

    test("config entries give the same discovery chain at all agents", async () => {
      const name = `api-${program}`;
      for (const entry of entriesOf(name)) {
        expect(await send(client, "PUT", "/v1/config", entry)).toBe(true);
      }
      const readChain = (agent: string) => send(agent, "GET", `/v1/discovery-chain/${name}`);
      for (const agent of agents) {
        const chain = await readChain(agent);
        expect(chain).toMatchObject({
          Chain: { StartNode: expect.stringMatching(`^router:${name}.default`) },
        });
        expect(chain, cluster.agent(agent).name).toEqual(await readChain(LEADER));
        for (const entry of entriesOf(name)) {
          expect(await send(agent, "GET", `/v1/config/${entry.Kind}/${entry.Name}`)).toMatchObject(
            entry,
          );
        }
      }
    });
  });

  test("the follower has all records, and the leader restores its snapshot", async () => {
    const entries = entriesOf("saved");
    for (const entry of entries) await send(LEADER, "PUT", "/v1/config", entry);
    const records = await expectSameRecords([LEADER, FOLLOWER], MESH_TABLES);
    expect(Object.keys(records["configEntries"] as object).length).toBeGreaterThanOrEqual(
      entries.length,
    );
    const saved = await fetch(`http://${FOLLOWER}:8500/v1/snapshot?stale`);
    const body = Buffer.from(await saved.arrayBuffer());
    for (const { Kind, Name } of entries.toReversed()) {
      await send(LEADER, "DELETE", `/v1/config/${Kind}/${Name}`);
    }
    await expectSameRecords([LEADER, FOLLOWER], MESH_TABLES);
    const restored = await http(LEADER, "/v1/snapshot", { method: "PUT", body });
    expect(restored.status, restored.body).toBe(200);
    // The follower gets the leader's snapshot.
    await eventually(
      "the follower has the last entry again",
      () => send(FOLLOWER, "GET", "/v1/config/terminating-gateway/exit-saved?stale"),
      Boolean,
    );
    for (const server of [LEADER, FOLLOWER]) {
      const found = await expectSameRecords([server], MESH_TABLES);
      expect(withoutDefaultsHash(found)).toEqual(withoutDefaultsHash(records));
    }
    for (const entry of entries) {
      expect(
        await send(FOLLOWER, "GET", `/v1/config/${entry.Kind}/${entry.Name}?stale`),
      ).toMatchObject(entry);
    }
  });
});
