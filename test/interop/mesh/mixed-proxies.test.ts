/**
 * Real Envoys as sidecars and gateways of client agents of one program, whose servers run the
 * other. Two datacenters, with ACLs that deny. `src/server/endpoints/mesh-topology.test.ts` replays
 * the calls of such agents.
 *
 * @module-tag envoy
 * @module-tag consul-1_16
 * @module-tag curl
 */
import { createServer, type Server } from "node:http";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  Cluster,
  eventually,
  http,
  nextAddress,
  nextPort,
  run,
  type Program,
} from "../harness/index.ts";
import { startEnvoy } from "./envoy-process.ts";
import { waitForMesh } from "./mesh-agent.ts";

const CLUSTERS = [
  { clients: "consul-1.16", servers: "rollcall" },
  { clients: "rollcall", servers: "consul-1.16" },
] as const;
const MANAGEMENT = "11111111-2222-3333-4444-555555555555";
const PASSING = [{ Name: "up", TTL: "1h", Status: "passing" }];
const READS = 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }';
const writes = (...services: readonly string[]): string =>
  services.map((name) => `service "${name}" { policy = "write" }`).join(" ");

const FLAGS = [
  `-hcl=primary_datacenter = "dc1" ports { grpc = 8502 } connect { enabled = true }
   acl { enabled = true default_policy = "deny" tokens { agent = "${MANAGEMENT}" } }`,
];

async function send<T>(address: string, path: string, json?: object): Promise<T> {
  const request = json === undefined ? {} : { method: "PUT", body: JSON.stringify(json) };
  const response = await http(address, path, {
    ...request,
    headers: { "X-Consul-Token": MANAGEMENT },
  });
  if (response.status !== 200) throw new Error(`${path}: ${response.status} ${response.body}`);
  return (response.body === "" ? undefined : response.json()) as T;
}

const curl = async (url: string, ...flags: readonly string[]): Promise<string> =>
  (await run(["curl", "-qs", "--noproxy", "*", "-m", "5", ...flags, url])).stdout;

describe.each(CLUSTERS)(
  "proxies of $clients agents on $servers servers",
  ({ clients, servers }) => {
    const [SERVER, CLIENT, FAR_CLIENT] = [nextAddress(), nextAddress(), nextAddress()];
    const clusters: Cluster[] = [];
    const envoys: Program[] = [];
    const services: Server[] = [];
    afterAll(async () => {
      await Promise.all(envoys.map((envoy) => envoy.kill("SIGTERM")));
      for (const service of services) service.close();
      await Promise.all(clusters.map((cluster) => cluster[Symbol.asyncDispose]()));
    });

    const putEntry = (entry: object) => send(CLIENT, "/v1/config", entry);
    const allow = (Name: string, ...sources: readonly string[]) =>
      putEntry({
        Kind: "service-intentions",
        Name,
        Sources: sources.map((source) => ({ Name: source, Action: "allow" })),
      });
    const expectText = (url: string, expected: string | RegExp, ...flags: readonly string[]) =>
      eventually(
        `${url} responds with "${String(expected)}"`,
        () => curl(url, ...flags),
        (text) => (typeof expected === "string" ? text === expected : expected.test(text)),
      );

    function serve(name: string, host: string, port: number): void {
      services.push(createServer((_, response) => response.end(name)).listen(port, host));
    }

    /**
     * Registers a service, and runs the Envoy of its proxy with a token that has only these rules.
     */
    async function startProxy(
      host: string,
      adminPort: number,
      rules: string,
      service: { readonly Name: string; readonly Kind?: string } & Record<string, unknown>,
    ): Promise<void> {
      const { Name, Kind } = service;
      await send(SERVER, "/v1/acl/policy", { Name, Rules: `${READS} ${rules}` });
      const { SecretID } = await send<{ SecretID: string }>(SERVER, "/v1/acl/token", {
        Policies: [{ Name }],
      });
      await send(host, "/v1/agent/service/register", { Address: host, ...service });
      const id = Kind === undefined ? `${Name}-sidecar-proxy` : Name;
      const read = () =>
        http(host, `/v1/agent/service/${id}`, { headers: { "X-Consul-Token": SecretID } });
      await eventually(`${host} knows the token`, read, ({ status }) => status === 200);
      const flags = [`-grpc-addr=${host}:8502`, `-token=${SecretID}`, `-proxy-id=${id}`];
      envoys.push(startEnvoy(host, adminPort, flags, { implementation: clients }));
    }
    const startSidecar = (host: string, Name: string, Port: number, settings: object = {}) =>
      startProxy(host, Port + 14_000, writes(Name, `${Name}-sidecar-proxy`), {
        Name,
        Port,
        Connect: {
          SidecarService: { Checks: PASSING, Proxy: { LocalServiceAddress: host, ...settings } },
        },
      });
    const upstream = (DestinationName: string, LocalBindPort: number, settings: object = {}) => ({
      DestinationName,
      LocalBindAddress: CLIENT,
      LocalBindPort,
      ...settings,
    });

    beforeAll(async () => {
      const dc1 = new Cluster({
        servers: [{ address: SERVER, implementation: servers }],
        clients: [{ address: CLIENT, implementation: clients }],
        flags: FLAGS,
        serverFlags: [`-hcl=acl { tokens { initial_management = "${MANAGEMENT}" } }`],
        token: MANAGEMENT,
      });
      clusters.push(dc1);
      await waitForMesh(dc1.agent("s1"));
      clusters.push(
        new Cluster({
          dc: "dc2",
          servers: [servers],
          clients: [{ address: FAR_CLIENT, implementation: clients }],
          flags: FLAGS,
          serverFlags: [
            `-hcl=acl { enable_token_replication = true tokens { replication = "${MANAGEMENT}" } }`,
          ],
          joinWan: dc1,
        }),
      );
      for (const client of [CLIENT, FAR_CLIENT]) {
        await eventually(
          `${client} has a CA`,
          () => send(client, "/v1/agent/connect/ca/leaf/a"),
          Boolean,
        );
      }
      await allow("api", "web", "edge");
      const Defaults = { Limits: { MaxConnections: 77 }, PassiveHealthCheck: { MaxFailures: 9 } };
      for (const entry of [
        { Kind: "service-defaults", Name: "api", Protocol: "http" },
        { Kind: "service-defaults", Name: "web", UpstreamConfig: { Defaults } },
        { Kind: "service-defaults", Name: "dialer", UpstreamConfig: { Defaults } },
        { Kind: "service-resolver", Name: "api", Subsets: { v1: { OnlyPassing: true } } },
        {
          Kind: "service-splitter",
          Name: "api",
          Splits: [{ Weight: 50, ServiceSubset: "v1" }, { Weight: 50 }],
        },
        { Kind: "mesh", TLS: { Incoming: { TLSMinVersion: "TLSv1_2" } } },
      ]) {
        await putEntry(entry);
      }
      serve("api", CLIENT, 5001);
      await startSidecar(CLIENT, "api", 5001);
      const Upstreams = [
        upstream("api", 9001),
        upstream("billing", 9002),
        upstream("far", 9003, { Datacenter: "dc2", MeshGateway: { Mode: "remote" } }),
      ];
      await startSidecar(CLIENT, "web", 5000, { Upstreams });
    });

    test("a sidecar reaches another, until an intention denies it", async () => {
      const url = `http://${CLIENT}:9001/`;
      await expectText(url, "api");
      await allow("api", "edge");
      await expectText(url, "RBAC: access denied");
      await allow("api", "web", "edge");
      await expectText(url, "api");
    });

    test("the limits of service-defaults apply to upstreams", async () => {
      await expectText(`http://${CLIENT}:19000/clusters`, /^api\..*::max_connections::77$/m);
    });

    test("an ingress gateway reaches a service, until an intention denies it", async () => {
      const Listeners = [{ Port: 8080, Protocol: "http", Services: [{ Name: "*" }] }];
      await putEntry({ Kind: "ingress-gateway", Name: "edge", Listeners });
      await startProxy(CLIENT, 19_010, writes("edge"), {
        Kind: "ingress-gateway",
        Name: "edge",
        Port: 8442,
      });
      const request = [`http://${CLIENT}:8080/`, "-H", "Host: api.ingress.consul"] as const;
      await expectText(request[0], "api", ...request.slice(1));
      await allow("api", "web");
      await expectText(request[0], "RBAC: access denied", ...request.slice(1));
    });

    test("a terminating gateway leads to a service outside of the mesh, if an intention allows it", async () => {
      serve("billing", CLIENT, 5002);
      await send(CLIENT, "/v1/agent/service/register", {
        Name: "billing",
        Address: CLIENT,
        Port: 5002,
      });
      await putEntry({
        Kind: "terminating-gateway",
        Name: "exit",
        Services: [{ Name: "billing" }],
      });
      await startProxy(CLIENT, 19_011, writes("exit", "billing"), {
        Kind: "terminating-gateway",
        Name: "exit",
        Port: 8443,
      });
      await allow("billing", "web");
      await expectText(`http://${CLIENT}:9002/`, "billing");
      await allow("billing", "other");
      await expectText(`http://${CLIENT}:9002/`, "");
    });

    test("a mesh gateway leads to another datacenter, if an intention allows it", async () => {
      serve("far", FAR_CLIENT, 5003);
      await startSidecar(FAR_CLIENT, "far", 5003);
      await startProxy(FAR_CLIENT, 19_012, `${writes("border")} mesh = "write"`, {
        Kind: "mesh-gateway",
        Name: "border",
        Port: 8444,
      });
      await allow("far", "web");
      await expectText(`http://${CLIENT}:9003/`, "far");
      await expectText(`http://${FAR_CLIENT}:19012/clusters`, /^far\..*::cx_total::[1-9]/m);
      await allow("far", "other");
      await expectText(`http://${CLIENT}:9003/`, "");
    });

    test("a transparent proxy gets the virtual IPs of the services that it may reach", async () => {
      await startSidecar(CLIENT, "dialer", 5004, {
        Mode: "transparent",
        TransparentProxy: { OutboundListenerPort: nextPort() },
      });
      const registered = () => send<unknown[]>(CLIENT, "/v1/catalog/service/dialer-sidecar-proxy");
      await eventually("the catalog has the proxy", registered, ({ length }) => length === 1);
      await putEntry({ Kind: "service-resolver", Name: "alias", Redirect: { Service: "web" } });
      const url = `http://${CLIENT}:19004/config_dump?resource=dynamic_listeners&mask=active_state`;
      for (const name of ["api", "alias"]) {
        await allow(name, "dialer");
        type Reply = { Chain: { AutoVirtualIPs: readonly string[] } };
        const { Chain } = await send<Reply>(CLIENT, `/v1/discovery-chain/${name}`);
        const address = `"address_prefix": "${Chain.AutoVirtualIPs[0]}"`;
        await expectText(url, new RegExp(address));
        await allow(name, "web");
        await expectText(url, new RegExp(`^(?!.*${address}).*outbound_listener`, "s"));
      }
    });

    test("no agent panics, or calls a method that its servers do not have", () => {
      for (const { output } of clusters.flatMap(({ agents }) => agents)) {
        expect(output).not.toMatch(/panic|can't find (method|service)|Unimplemented/i);
      }
    });
  },
);
