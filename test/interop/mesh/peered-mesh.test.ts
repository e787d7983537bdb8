/**
 * Two peered clusters with real Envoys and ACLs that deny by default. Each cluster exports `db`
 * (TCP) and `api` (HTTP), and its `web` calls those of the other one. The servers also connect
 * through the mesh gateways.
 *
 * @module-tag envoy
 * @module-tag extended
 */
import { createPrivateKey, createPublicKey, X509Certificate } from "node:crypto";
import { once } from "node:events";
import { createServer as createHttpServer, get as httpGet } from "node:http";
import { connect, createServer } from "node:net";
import { connect as connectTls } from "node:tls";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { issueCertificate } from "../../../src/mesh/ca/certificate.ts";
import { createAuthorityKey } from "../../../src/mesh/ca/index.ts";
import type { NodeService } from "../../../src/model/index.ts";
import {
  ENVOYS,
  eventually,
  http,
  nextAddress,
  nextPort,
  tagsOf,
  type Implementation,
  type Program,
} from "../harness/index.ts";
import { startEnvoy } from "./envoy-process.ts";
import { startMeshAgent } from "./mesh-agent.ts";

const ROOT = "11111111-2222-3333-4444-555555555555";
const ACL = `-hcl=acl { enabled = true default_policy = "deny" tokens { initial_management = "${ROOT}" agent = "${ROOT}" } }`;
/** The rules that docs/datacenters/peering.md names. */
const GATEWAY_RULES = `mesh = "write" peering = "read" service "gateway" { policy = "write" }
  service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }`;
const PASSING = [{ Name: "up", TTL: "1h", Status: "passing" }];
/** The listeners of `web`. */
const PORTS = { db: 9001, api: 9002, store: 9003 };
const GATEWAY_ADMIN = 19_000;
/** Runs in `east`. Its regular expressions match only valid UTF-8. */
const OLDEST_ENVOY = ENVOYS.at(-1) ?? "";
/** The key of the CA of `west`, which so can issue any certificate. */
const WEST_KEY = await createAuthorityKey({ type: "ec", bits: 256 });

class PeeredCluster implements AsyncDisposable {
  readonly name: string;
  readonly host = nextAddress();
  readonly #implementation: Implementation;
  readonly #owned: AsyncDisposable[] = [];
  #adminPort = GATEWAY_ADMIN;

  constructor(name: string, implementation: Implementation) {
    this.name = name;
    this.#implementation = implementation;
  }

  get isRollcall(): boolean {
    return this.#implementation === "rollcall";
  }

  /** Whether `db` is behind a terminating gateway, and `api` does not see certificates. */
  get hasExtras(): boolean {
    return this.isRollcall && this.name === "east";
  }

  async send<T>(line: string, json?: object, token = ROOT): Promise<T> {
    const [method = "", path = ""] = line.split(" ");
    const options = { method, headers: { "X-Consul-Token": token }, body: JSON.stringify(json) };
    const { status, body } = await http(this.host, `/v1/${path}`, options);
    if (status !== 200) throw new Error(`${line}: ${body}`);
    return JSON.parse(body || "null") as T;
  }
  write = (Kind: string, Name: string, fields: object) =>
    this.send("PUT config", { Kind, ...(Kind === "mesh" ? {} : { Name }), ...fields });
  allow = (service: string, ...Sources: readonly object[]) =>
    this.write("service-intentions", service, { Sources });
  export = (Peer: string, ...names: readonly string[]) =>
    this.write("exported-services", "default", {
      Services: names.map((Name) => ({ Name, Consumers: [{ Peer }] })),
    });

  /** @param wanPort the gateway is then reached by a host name, at this port */
  async start(Peer: string, wanPort?: number): Promise<void> {
    const { host, name } = this;
    const flags = [`-datacenter=${name}`, ACL];
    if (name === "west" && this.isRollcall) {
      flags.push(`-hcl=connect { ca_config { private_key = ${JSON.stringify(WEST_KEY)} } }`);
    }
    this.#owned.push(
      await startMeshAgent({
        implementation: this.#implementation,
        name: "n",
        address: host,
        token: ROOT,
        flags,
      }),
    );
    const HTTP = { SanitizeXForwardedClientCert: this.hasExtras };
    const mesh = { HTTP, Peering: { PeerThroughMeshGateways: true } };
    await this.write("mesh", "", mesh);
    // The script must see the client in the peer, not the mesh gateway.
    const Script = `function envoy_on_request(h)
      local caller = h:streamInfo():dynamicMetadata():get("consul") or {}
      if caller.service ~= "web" or caller.datacenter ~= "${Peer}" then h:respond({[":status"] = "401"}, "") end
    end`;
    const Arguments = { ProxyType: "connect-proxy", Listener: "inbound", Script };
    const EnvoyExtensions = [{ Name: "builtin/lua", Arguments }];
    await this.write("service-defaults", "api", { Protocol: "http", EnvoyExtensions });
    const Failover = { "*": { Targets: [{ Service: "db", Peer }] } };
    await this.write("service-resolver", "store", { Failover });
    await this.export(Peer, "db", "api");
    const db = createServer((socket) =>
      socket.on("error", () => {}).once("data", () => socket.end(`db of ${name}`)),
    );
    const api = createHttpServer(({ headers }, response) => {
      const isHidden = headers["x-forwarded-client-cert"] === undefined;
      response.end(isHidden === this.hasExtras ? `api of ${name}` : "wrong header");
    });
    db.listen(5000, host);
    api.listen(5001, host);
    this.#owned.push({ [Symbol.asyncDispose]: async () => void [db.close(), api.close()] });
    await this.#startGateway(wanPort);
    await (this.hasExtras ? this.#startTerminating("db", 5000) : this.#startSidecar("db", 5000));
    await this.#startSidecar("api", 5001);
    await this.#startSidecar("web", 5002, [
      { DestinationName: "db", DestinationPeer: Peer },
      { DestinationName: "api", DestinationPeer: Peer, MeshGateway: { Mode: "local" } },
      { DestinationName: "store" },
    ]);
  }

  async #startGateway(wanPort: number | undefined): Promise<void> {
    await this.send("PUT acl/policy", { Name: "gateway", Rules: GATEWAY_RULES });
    const wan = { Address: "127.0.0.1", Port: wanPort };
    const named = {
      TaggedAddresses: { wan: { ...wan, Address: "localhost" } },
      Proxy: { Config: { envoy_gateway_bind_addresses: { wan } } },
    };
    const gateway = { Kind: "mesh-gateway", Name: "gateway", Port: 8443, Checks: PASSING };
    const service = { ...gateway, ...(wanPort === undefined ? {} : named) };
    await this.#startEnvoy(service, "gateway", { Policies: [{ Name: "gateway" }] });
  }

  async #startTerminating(Name: string, Port: number): Promise<void> {
    await this.send("PUT agent/service/register", { Name, Port, Address: this.host });
    await this.write("terminating-gateway", "exit", { Services: [{ Name }] });
    const gateway = { Kind: "terminating-gateway", Name: "exit", Port: 8444, Checks: PASSING };
    const ServiceIdentities = ["exit", Name].map((ServiceName) => ({ ServiceName }));
    await this.#startEnvoy(gateway, "exit", { ServiceIdentities });
  }

  #startSidecar(
    Name: string,
    Port: number,
    upstreams: readonly Readonly<Record<string, unknown>>[] = [],
  ): Promise<void> {
    const Upstreams = upstreams.map((one) => ({
      ...one,
      LocalBindAddress: this.host,
      LocalBindPort: PORTS[one["DestinationName"] as keyof typeof PORTS],
      // Requests fail while the test waits, and must not exclude the only gateway.
      Config: { passive_health_check: { max_failures: 1_000_000 } },
    }));
    const Proxy = { LocalServiceAddress: this.host, Upstreams };
    const service = { Name, Port, Connect: { SidecarService: { Checks: PASSING, Proxy } } };
    const identity = { ServiceIdentities: [{ ServiceName: Name }] };
    return this.#startEnvoy(service, `${Name}-sidecar-proxy`, identity);
  }

  async #startEnvoy(service: object, id: string, permissions: object): Promise<void> {
    const { host } = this;
    const { SecretID } = await this.send<{ SecretID: string }>("PUT acl/token", permissions);
    await this.send("PUT agent/service/register", { ...service, Address: host }, SecretID);
    const flags = [`-grpc-addr=${host}:8502`, `-token=${SecretID}`, `-proxy-id=${id}`];
    if (this.hasExtras) flags.push(`-envoy-binary=${OLDEST_ENVOY}`);
    // Without a drain time, each update of a listener cuts the connections that are in their
    // handshake, and a test would see no reply. The strategy `immediate` lets such a connection
    // finish its request, and closes it afterwards.
    const envoyFlags = ["--drain-strategy", "immediate"];
    const options = { implementation: this.#implementation, envoyFlags };
    this.#owned.push(
      startEnvoy(host, this.#adminPort++, flags, { ...options, drainTimeS: "default" }),
    );
  }

  /**
   * Pauses the Envoy of `web` while it applies its first clusters. On a fast machine it can be
   * further.
   */
  async pauseStartingWeb(): Promise<Disposable> {
    const web = this.#owned.at(-1) as Program;
    const find = async () => /\[(\d+)\]\[info\].* cds: /.exec(web.output)?.[1];
    const pid = Number(await eventually("Envoy gets clusters", find, Boolean));
    process.kill(pid, "SIGSTOP");
    return { [Symbol.dispose]: () => void process.kill(pid, "SIGCONT") };
  }

  /** Returns the reply of a TCP upstream of `web`; "" if the connection fails. */
  readonly receive = (upstream: "db" | "store"): Promise<string> =>
    new Promise((resolve) => {
      const socket = connect(PORTS[upstream], this.host).setTimeout(5000, () => socket.destroy());
      socket.on("error", () => {}).once("close", () => resolve(""));
      socket.once("data", (bytes) => resolve(bytes.toString())).write("?");
    });

  readonly request = (path: string, headers = {}, port = PORTS.api): Promise<string> =>
    new Promise((resolve, reject) => {
      httpGet({ host: this.host, port, path, headers, agent: false }, (response) => {
        let body = "";
        response.on("data", (chunk: Buffer) => (body += chunk.toString()));
        response.on("end", () => resolve(`${response.statusCode} ${body}`));
      }).on("error", reject);
    });

  /**
   * Returns the names in the certificate of the server to which the mesh gateway passes a
   * connection.
   */
  async namesBehindGateway(servername: string): Promise<string> {
    const options = { host: this.host, port: 8443, servername, ALPNProtocols: ["h2"] };
    const socket = connectTls({ ...options, rejectUnauthorized: false });
    await once(socket, "secureConnect");
    const { subjectaltname = "" } = socket.getPeerCertificate();
    socket.destroy();
    return subjectaltname;
  }

  /**
   * Sends a request through the mesh gateway, with a certificate of `west`. Returns the reply; ""
   * if there is none.
   */
  readonly requestAs = (servername: string, cert: string): Promise<string> =>
    new Promise((resolve) => {
      const options = { host: this.host, port: 8443, servername, cert, key: WEST_KEY };
      const socket = connectTls({ ...options, rejectUnauthorized: false });
      socket.on("error", () => {}).once("close", () => resolve(""));
      socket.once("data", (bytes: Buffer) => {
        resolve(bytes.toString().split("\r")[0] ?? "");
        socket.destroy();
      });
      socket.write("GET / HTTP/1.1\r\nHost: api\r\n\r\n");
    });

  async [Symbol.asyncDispose](): Promise<void> {
    for (const one of this.#owned.toReversed()) await one[Symbol.asyncDispose]();
  }
}

const until = (read: () => Promise<string>, expected: string) =>
  eventually(`the reply "${expected}"`, read, (text) => text === expected);
const DENIED = "403 RBAC: access denied";

// The tests of a pair build on each other, in this order.
for (const [first, second] of [
  ["rollcall", "rollcall"],
  ["rollcall", "consul-1.16"],
  ["consul-1.16", "rollcall"],
] as const) {
  describe(
    `${first} accepts a peering of ${second}`,
    { tags: [OLDEST_ENVOY, ...tagsOf(first, second)] },
    () => {
      const east = new PeeredCluster("east", first);
      const west = new PeeredCluster("west", second);
      const inBothDirections = (
        check: (client: PeeredCluster, server: PeeredCluster) => Promise<void>,
      ) => Promise.all([check(east, west), check(west, east)]);

      beforeAll(async () => {
        await Promise.all([east.start("west", nextPort()), west.start("east")]);
      });
      afterAll(() => inBothDirections((cluster) => cluster[Symbol.asyncDispose]()));

      test("the servers connect through both mesh gateways", async () => {
        // The host name of the peer's gateway changes the type of a cluster that Envoy is
        // initializing.
        using _paused = west.isRollcall ? await west.pauseStartingWeb() : undefined;
        const establish = async (): Promise<unknown> => {
          const token = await east.send<object>("POST peering/token", { PeerName: "west" });
          return west.send("POST peering/establish", { ...token, PeerName: "east" });
        };
        await eventually("the peering is established", establish, Boolean);
        await inBothDirections(async (cluster, peer) => {
          const read = () => cluster.send<{ State: string }>(`GET peering/${peer.name}`);
          await until(async () => (await read()).State, "ACTIVE");
        });
        const readImported = () => west.send<unknown[]>("GET health/connect/db?peer=east");
        await eventually("west imports db", readImported, ({ length }) => length > 0);
        const stats = await east.request("/stats?filter=peering.*cx_active", {}, GATEWAY_ADMIN);
        expect(stats).toMatch(/cluster\.server\.east\.peering\.\S+: [1-9]/);
        // The dialer bypasses its own gateway while that has no route yet, so the test uses the
        // route itself.
        const { PeerServerName } = await west.send<{ PeerServerName: string }>("GET peering/east");
        const hasName = (names: string): boolean => names.includes(`DNS:${PeerServerName}`);
        await eventually(
          "a server of east",
          () => west.namesBehindGateway(PeerServerName),
          hasName,
        );
      });

      test("TCP crosses, also as a failover, while an intention names the peer", async () => {
        await inBothDirections(async (client, server) => {
          await server.allow("db", { Name: "web", Peer: client.name, Action: "allow" });
          await until(() => client.receive("db"), `db of ${server.name}`);
          // Consul's proxies do not fail over to a gateway with a host name.
          if (client.isRollcall || server === west) {
            await until(() => client.receive("store"), `db of ${server.name}`);
          }
          await server.allow(
            "db",
            { Name: "web", Action: "allow" },
            { Name: "*", Action: "allow" },
          );
          await until(() => client.receive("db"), "");
        });
      });

      test("HTTP crosses both gateways, with the permissions of the client", async () => {
        await inBothDirections(async (client, server) => {
          const Permissions = [{ Action: "allow", HTTP: { PathPrefix: "/public" } }];
          const admin = { Name: "admin", Peer: client.name, Action: "allow" };
          await server.allow("api", { Name: "web", Peer: client.name, Permissions }, admin);
          await until(() => client.request("/public"), `200 api of ${server.name}`);
          const { TrustDomain } = await client.send<{ TrustDomain: string }>(
            "GET connect/ca/roots",
          );
          const forged = `By=a;Hash=0;URI=spiffe://${TrustDomain}/ns/default/dc/${client.name}/svc/admin`;
          expect(await client.request("/secret", { "x-forwarded-client-cert": forged })).toBe(
            DENIED,
          );
          const all = { Name: "*", Peer: client.name, Action: "allow" };
          await server.allow("api", all);
          await until(() => client.request("/secret"), `200 api of ${server.name}`);
          await server.allow("api", all, { Name: "web", Peer: client.name, Action: "deny" });
          await until(() => client.request("/public"), DENIED);
        });
      });

      if (first === second) {
        test("a peer cannot pass as a local service with a second URI", async () => {
          type Roots = { TrustDomain: string; Roots: { RootCert: string }[] };
          const own = (await east.send<Roots>("GET connect/ca/roots")).TrustDomain;
          const { TrustDomain, Roots } = await west.send<Roots>("GET connect/ca/roots");
          const certificate = new X509Certificate(Roots[0]?.RootCert ?? "");
          const issue = (...uris: readonly string[]): string =>
            issueCertificate(
              {
                serialNumber: Uint8Array.of(1),
                subject: [],
                publicKey: createPublicKey(WEST_KEY),
                notBeforeMs: Date.parse(certificate.validFrom),
                notAfterMs: Date.parse(certificate.validTo),
                isAuthority: false,
                keyUsage: ["digitalSignature"],
                uris,
              },
              { certificate, privateKey: createPrivateKey(WEST_KEY) },
            );
          const honest = issue(`spiffe://${TrustDomain}/ns/default/dc/west/svc/web`);
          const admin = `spiffe://${own}/ns/default/dc/east/svc/admin`;
          const forged = issue(`spiffe://${TrustDomain}/\xff`, admin);
          for (const [service, name, allowed, denied] of [
            ["db", `db.default.default.west.external.${own}`, "db of east", ""],
            [
              "api",
              `api.default.east.internal.${own}`,
              "HTTP/1.1 200 OK",
              "HTTP/1.1 403 Forbidden",
            ],
          ] as const) {
            const web = { Name: "web", Peer: "west", Action: "allow" };
            await east.allow(service, { Name: "*", Peer: "west", Action: "deny" });
            await until(() => east.requestAs(name, honest), denied);
            await east.allow(service, web, { Name: "admin", Action: "allow" });
            await until(() => east.requestAs(name, honest), allowed);
            expect.soft(await east.requestAs(name, forged)).toBe(denied);
          }
        });
      }

      test("a gateway of the peer that refuses connections is excluded", async () => {
        const Service = { Kind: "mesh-gateway", Service: "gateway", Port: 8445 };
        await west.send("PUT catalog/register", { Node: "failed", Address: west.host, Service });
        await west.allow("db", { Name: "web", Peer: "east", Action: "allow" });
        const path = "agent/service/web-sidecar-proxy";
        const { Proxy, Port, Address } = await east.send<NodeService>(`GET ${path}`);
        const sidecar = { Kind: "connect-proxy", Name: "web-sidecar-proxy", Port, Address };
        const register = (Upstreams: unknown) =>
          east.send("PUT agent/service/register", { ...sidecar, Proxy: { ...Proxy, Upstreams } });
        // Envoy's default excludes an instance after five errors.
        await register(Proxy.Upstreams?.map((one) => ({ ...one, Config: null })));
        const readClusters = async (): Promise<string> => {
          await east.receive("db");
          return east.request("/clusters", {}, GATEWAY_ADMIN + 3);
        };
        const isExcluded = (all: string) =>
          all.includes(":8445::health_flags::/failed_outlier_check");
        await eventually("Envoy excludes the gateway", readClusters, isExcluded);
        await until(() => east.receive("db"), "db of west");
        await west.send("PUT catalog/deregister", { Node: "failed" });
        await register(Proxy.Upstreams);
      });

      test("a service that is no longer exported is not reached", async () => {
        await inBothDirections(async (client, server) => {
          await server.allow("db", { Name: "web", Peer: client.name, Action: "allow" });
          await until(() => client.receive("db"), `db of ${server.name}`);
          await server.export(client.name, "api");
          await until(() => client.receive("db"), "");
        });
      });
    },
  );
}
