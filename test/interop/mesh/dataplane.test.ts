/**
 * Programs without an agent, at the follower of two servers with TLS and ACLs that deny. The same
 * expectations hold for Consul 1.16.
 *
 * @module-tag extended
 */
import { generateKeyPairSync, X509Certificate } from "node:crypto";
import { createServer } from "node:http";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { createCertificateRequest } from "../../../src/mesh/csr/index.ts";
import { pemOf, signJwt } from "../../../src/server/login/testkit.ts";
import { pem, testFile } from "../../../src/tls/testkit.ts";
import {
  AgentProcess,
  eventually,
  http,
  nextAddress,
  startCluster,
  tagsOf,
  type Cluster,
  type Program,
} from "../harness/index.ts";
import { startEnvoy } from "./envoy-process.ts";
import { waitForMesh } from "./mesh-agent.ts";
import { DataplaneClient } from "./dataplane-client.ts";

const ROOT = "aaaaaaaa-1111-4111-8111-aaaaaaaaaaaa";
const NODE = { Node: "pods", ID: "bbbbbbbb-1111-4111-8111-bbbbbbbbbbbb", Address: "10.0.0.1" };

const CONFIG = `
  acl { enabled = true, default_policy = "deny", tokens { initial_management = "${ROOT}", default = "${ROOT}" } }
  connect { enabled = true }
  performance { raft_multiplier = 5 }
  tls { grpc { cert_file = "${testFile("server.pem")}", key_file = "${testFile("server.key")}" } }`;

const bearerOf = (sub: string): string =>
  signJwt({ sub, iat: Math.floor(Date.now() / 1000), exp: 2 ** 32 });

for (const implementation of ["rollcall", "consul-1.16"] as const) {
  describe(`servers of ${implementation}`, { tags: tagsOf(implementation) }, () => {
    const POD = nextAddress();
    const wanAddresses = [nextAddress(), nextAddress()];
    let cluster: Cluster;
    let [leader, follower] = ["", ""];
    let client: DataplaneClient;

    async function send(method: string, path: string, body?: unknown): Promise<unknown> {
      const options = body === undefined ? {} : { body: JSON.stringify(body) };
      const response = await http(leader, `/v1/${path}`, { method, ...options });
      if (response.status !== 200) throw new Error(`${path}: ${response.body}`);
      return response.json();
    }
    /** Registers like consul-k8s. */
    const register = async (name: string, Port: number, Proxy: object = {}): Promise<void> => {
      const Service = { ID: `${name}-1`, Service: name, Address: POD, Port };
      await send("PUT", "catalog/register", { ...NODE, Service });
      await send("PUT", "catalog/register", {
        ...NODE,
        Service: {
          Kind: "connect-proxy",
          ID: `${name}-1-sidecar-proxy`,
          Service: `${name}-sidecar-proxy`,
          Address: POD,
          Port: Port + 20_000,
          Proxy: {
            DestinationServiceName: name,
            DestinationServiceID: Service.ID,
            LocalServiceAddress: POD,
            LocalServicePort: Port,
            ...Proxy,
          },
        },
      });
    };
    /** Returns a token that the follower knows. */
    async function logIn(name: string): Promise<string> {
      const request = { method: "pods", bearer: bearerOf(name), meta: { pod: name } };
      const { token } = await client.call<{ token: { secret: string } }>("Login", request);
      const read = () => client.start("GetSupportedDataplaneFeatures", {}, token.secret).ended;
      await expect.poll(read).toBe("OK");
      return token.secret;
    }
    const statusOf = (...call: Parameters<DataplaneClient["start"]>): Promise<string> =>
      client.start(...call).ended;

    beforeAll(async () => {
      cluster = await startCluster({
        servers: wanAddresses.map((wan) => ({ implementation, flags: [`-advertise-wan=${wan}`] })),
        flags: [`-hcl=${CONFIG}`],
      });
      const elected = await cluster.waitForLeader();
      leader = elected.address;
      follower = cluster.servers.find((server) => server !== elected)?.address ?? "";
      await waitForMesh(elected);
      const Config = { JWTValidationPubKeys: [pemOf("rsa")], ClaimMappings: { sub: "name" } };
      await send("PUT", "acl/auth-method", { Name: "pods", Type: "jwt", Config });
      const rule = { AuthMethod: "pods", Selector: "value.name != nobody", BindType: "service" };
      await send("PUT", "acl/binding-rule", { ...rule, BindName: "${value.name}" });
      await register("db", 5000, { Config: { own: { port: 1.5 } } });
      const AccessLogs = { Enabled: true, TextFormat: "%START_TIME%" };
      const defaults = { Kind: "proxy-defaults", Name: "global", AccessLogs };
      await send("PUT", "config", { ...defaults, Config: { protocol: "http" } });
      const path = "/v1/config/proxy-defaults/global?stale";
      await eventually(
        "replication",
        () => http(follower, path),
        ({ status }) => status === 200,
      );
      client = new DataplaneClient(`${follower}:8503`, pem("ca.pem"));
      const query = { nodeName: "pods", id: "db-1" };
      await eventually("gRPC", () => client.call("GetEnvoyBootstrapParams", query, ROOT), Boolean);
    });
    afterAll(async () => {
      client?.[Symbol.dispose]();
      await cluster?.[Symbol.asyncDispose]();
    });

    test("a login creates a token, and a logout deletes it and ends its streams", async () => {
      const token = await logIn("db");
      const self = await http(leader, "/v1/acl/token/self", {
        headers: { "X-Consul-Token": token },
      });
      expect(self.json()).toMatchObject({
        Description: 'token created via login: {"pod":"db"}',
        ServiceIdentities: [{ ServiceName: "db" }],
      });
      expect(await client.call("GetSupportedDataplaneFeatures", {}, token)).toMatchObject({
        features: [...[1, 2, 3].map((name) => ({ name, supported: true })), { name: 4 }],
      });
      const { responses, ended } = client.start("WatchServers", {}, token);
      await expect.poll(() => responses.length).toBeGreaterThan(0);
      expect(await statusOf("Logout", { token })).toBe("OK");
      expect(await ended).toMatch(/^UNAUTHENTICATED .*ACL not found/);
      expect(await statusOf("Logout", { token })).toBe("OK");
    });

    test("refuses calls with the status of their fault", async () => {
      const web = await logIn("web");
      const proxy = { nodeName: "pods", id: "db-1-sidecar-proxy" };
      const NO_TOKEN = "UNAUTHENTICATED An ACL token must be provided (via the `x-consul-token`";
      const calls: readonly [string, ...Parameters<typeof statusOf>][] = [
        [NO_TOKEN, "GetSupportedDataplaneFeatures", {}],
        [NO_TOKEN, "WatchServers", {}],
        [NO_TOKEN, "WatchRoots", {}],
        ["UNAUTHENTICATED ", "GetEnvoyBootstrapParams", proxy, "unknown"],
        ["PERMISSION_DENIED Permission denied", "GetEnvoyBootstrapParams", proxy],
        ["NOT_FOUND node not found", "GetEnvoyBootstrapParams", { nodeName: "x", id: "x" }, web],
        ["NOT_FOUND Service not found", "GetEnvoyBootstrapParams", { ...proxy, id: "x" }, web],
        ["INVALID_ARGUMENT Node ID or name required", "GetEnvoyBootstrapParams", {}, web],
        ['INVALID_ARGUMENT auth method "x" not found', "Login", { method: "x" }],
        ["UNAUTHENTICATED ", "Login", { method: "pods", bearer: "forged" }],
        ["PERMISSION_DENIED ", "Login", { method: "pods", bearer: bearerOf("nobody") }],
        ["INVALID_ARGUMENT token is required", "Logout", {}],
        ["PERMISSION_DENIED ", "Logout", { token: ROOT }],
        ["INVALID_ARGUMENT CSR is required", "Sign", {}, web],
        ["INVALID_ARGUMENT ", "Sign", { csr: "x" }, web],
        ["INVALID_ARGUMENT error protocol type not set", "Query", {}],
        ["INTERNAL failure decoding dns request", "Query", { protocol: 1, message: [1] }],
      ];
      for (const [start, ...call] of calls) {
        expect.soft((await statusOf(...call)).slice(0, start.length), call[0]).toBe(start);
      }
    });

    test("returns the bootstrap parameters of a proxy, with the settings of config entries", async () => {
      const token = await logIn("db");
      for (const node of [{ nodeName: "pods" }, { nodeId: NODE.ID }]) {
        const query = { ...node, id: "db-1-sidecar-proxy" };
        const own = { struct: { fields: { port: { number: 1.5 } } } };
        expect(await client.call("GetEnvoyBootstrapParams", query, token)).toEqual({
          kind: 2,
          service: "db",
          namespace: "default",
          partition: "default",
          datacenter: "dc1",
          config: { fields: { protocol: { text: "http" }, own } },
          nodeId: NODE.ID,
          nodeName: "pods",
          accessLogs: [expect.stringMatching(/StdoutAccessLog.*%START_TIME%/)],
        });
      }
    });

    test.each([
      ["TCP", 1],
      ["UDP", 2],
    ])("resolves a name like over %s", async (_, protocol) => {
      const header = [0x12, 0x34, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0];
      const message = Buffer.from([
        ...header,
        ...Buffer.from("\x02db\x07service\x06consul\0"),
        0,
        1,
        0,
        1,
      ]);
      const query = { message, protocol };
      if (implementation === "rollcall") {
        expect(await statusOf("Query", query)).toMatch(/^UNAUTHENTICATED An ACL token must be/);
      }
      const token = await logIn("web");
      const { message: reply } = await client.call<{ message: Buffer }>("Query", query, token);
      const [id, answerCount] = [reply.readUInt16BE(0), reply.readUInt16BE(6)];
      expect([id, answerCount, reply.subarray(-4).join(".")]).toEqual([0x1234, 1, POD]);
      if (implementation !== "rollcall") return;

      const countWith = async (own: string): Promise<number> =>
        (await client.call<{ message: Buffer }>("Query", query, own)).message.readUInt16BE(6);
      const setDnsToken = (Token: string) =>
        http(follower, "/v1/agent/token/dns", { method: "PUT", body: JSON.stringify({ Token }) });
      const { SecretID: weak } = (await send("PUT", "acl/token", {})) as { SecretID: string };
      await expect.poll(() => statusOf("Query", query, weak)).toBe("OK");
      expect(await countWith(weak), "a weak token gets the answers of the server").toBe(1);
      await setDnsToken(weak);
      const counts = [await countWith(token), await countWith(weak)];
      await setDnsToken("");
      expect(counts, "only a token that reads the catalog gets its own answers").toEqual([1, 0]);
    });

    test("sends the roots and their rotation, and signs for the service of the token", async () => {
      const token = await logIn("db");
      type Roots = { active: string; trustDomain: string; roots: { pem: string }[] };
      const { responses } = client.start<Roots>("WatchRoots", {}, token);
      await expect.poll(() => responses.at(-1)?.roots).toHaveLength(1);
      const { active: id, trustDomain, roots } = responses.at(-1) as Roots;
      const root = new X509Certificate(roots[0]?.pem ?? "");
      const serial = BigInt(`0x${root.serialNumber}`).toString();
      const rotatedOutAt = { seconds: "-62135596800" };
      expect(roots).toMatchObject([{ id, serial, active: true, rotatedOutAt }]);

      const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
      const requestFor = (service: string) => {
        const uris = [`spiffe://${trustDomain}/ns/default/dc/dc1/svc/${service}`];
        return { csr: createCertificateRequest({ uris }, privateKey) };
      };
      const signed = await client.call<{ pem: string }>("Sign", requestFor("db"), token);
      expect(new X509Certificate(signed.pem).verify(root.publicKey)).toBe(true);
      for (const other of [token, ""]) {
        expect(await statusOf("Sign", requestFor("web"), other)).toMatch(/^PERMISSION_DENIED/);
      }

      const Config = { PrivateKeyType: "ec", PrivateKeyBits: 384 };
      const body = JSON.stringify({ Provider: "consul", Config });
      await http(leader, "/v1/connect/ca/configuration", { method: "PUT", body });
      await expect.poll(() => responses.at(-1)?.roots).toHaveLength(2);
    });

    if (implementation === "rollcall") {
      test(
        "Envoys without an agent exchange traffic, and follow the catalog and intentions",
        { tags: ["envoy"] },
        async () => {
          await using _db = createServer((_, response) => response.end("db")).listen(5000, POD);
          const upstream = { DestinationName: "db", LocalBindAddress: POD, LocalBindPort: 9191 };
          const startProxy = (name: string, token: string, adminPort: number): Program =>
            startEnvoy(follower, adminPort, [
              "-node-name=pods",
              `-proxy-id=${name}-1-sidecar-proxy`,
              `-token=${token}`,
              `-grpc-addr=https://${follower}:8503`,
              `-grpc-ca-file=${testFile("ca.pem")}`,
            ]);
          const get = (port: number) => () =>
            fetch(`http://${POD}:${port}`).then((response) => response.text(), String);
          await register("web", 5001, { Upstreams: [upstream] });
          const [dbToken, webToken] = [await logIn("db"), await logIn("web")];
          await using _dbProxy = startProxy("db", dbToken, 19_000);
          await using webProxy = startProxy("web", webToken, 19_001);
          await expect.poll(get(9191)).toBe("RBAC: access denied");
          const Sources = [{ Name: "web", Action: "allow" }];
          await send("PUT", "config", { Kind: "service-intentions", Name: "db", Sources });
          await expect.poll(get(9191)).toBe("db");

          await register("web", 5001, { Upstreams: [{ ...upstream, LocalBindPort: 9192 }] });
          await expect.poll(get(9192)).toBe("db");
          await send("PUT", "catalog/deregister", {
            Node: "pods",
            ServiceID: "web-1-sidecar-proxy",
          });
          await expect.poll(() => webProxy.output).toContain("was deregistered");

          await using thief = startProxy("db", webToken, 19_002);
          await expect.poll(() => thief.output).toContain("permission denied");
        },
      );
    }

    test("sends the servers that are ready, and again after a change", async () => {
      type Servers = { servers?: { address: string }[] };
      const watch = (wan: boolean) => {
        const { responses } = client.start<Servers>("WatchServers", { wan }, ROOT);
        return () =>
          responses
            .at(-1)
            ?.servers?.map(({ address }) => address)
            .toSorted();
      };
      const [lan, wan] = [watch(false), watch(true)];
      await expect.poll(lan).toEqual([leader, follower].toSorted());
      await expect.poll(wan).toEqual(wanAddresses);
      void http(leader, "/v1/agent/leave", { method: "PUT" }).catch(() => {});
      await expect.poll(lan).toEqual([follower]);
    });

    if (implementation === "rollcall") {
      test("is unavailable at a read replica until it has the state", async () => {
        await using replica = new AgentProcess("server", {
          flags: ["-read-replica", `-hcl=${CONFIG}`],
        });
        const host = replica.address;
        await eventually("the replica", () => http(host, "/v1/status/leader"), Boolean);
        using dataplane = new DataplaneClient(`${host}:8503`, pem("ca.pem"));
        const query = { nodeName: "pods", id: "db-1" };
        const read = () => dataplane.start("GetEnvoyBootstrapParams", query, ROOT).ended;
        await expect.poll(read).toContain("UNAVAILABLE this server has not caught up");
        const add = () => http(follower, `/v1/agent/join/${host}`, { method: "PUT" });
        await eventually("the join", add, ({ status }) => status === 200);
        await expect.poll(read).toBe("OK");
      });
    }
  });
}
