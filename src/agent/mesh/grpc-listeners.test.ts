/**
 * Envoys that get their configuration from a complete agent, on a simulated machine.
 *
 * @module-tag ci
 */
import { connect } from "node:http2";
import { expect, test } from "vitest";
import { decodeMessage, encodeDecoded } from "../../mesh/xds/messages.ts";
import { yieldToEventLoop } from "../../platform/node/event-loop.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { pem } from "../../tls/testkit.ts";
import { startTestAgent } from "../testkit.ts";
import type { SimAgent } from "../simulation/world.testkit.ts";
// Loading takes real time.
import "../../server/dataplane/index.ts";
import "./grpc-server.ts";

const DISCOVERY = "envoy.service.discovery.v3";
const CLUSTER = "type.googleapis.com/envoy.config.cluster.v3.Cluster";
const WEB = {
  Name: "web",
  Port: 8080,
  Connect: {
    SidecarService: { Proxy: { Upstreams: [{ DestinationName: "db", LocalBindPort: 1 }] } },
  },
};

interface Address {
  readonly host: string;
  readonly port: number;
  readonly isSecure?: boolean;
}

/** Requests the clusters of a proxy. Returns their names, or the error of the call. */
async function requestClusters(
  { platform }: SimAgent,
  { isSecure = false, ...address }: Address,
  token = "",
  node: object = { id: "web-sidecar-proxy" },
): Promise<string> {
  const { signal } = new AbortController();
  const tls = { context: { ca: pem("ca.pem") }, acceptsAnyName: true, alpn: ["h2"] };
  const stream = await platform.clock.until(
    platform.network.connect(address, { signal, ...(isSecure ? { tls } : {}) }),
  );
  const session = connect("http://agent", { createConnection: () => stream });
  session.on("error", () => {});
  const call = session.request({
    ":method": "POST",
    ":path": `/${DISCOVERY}.AggregatedDiscoveryService/DeltaAggregatedResources`,
    "content-type": "application/grpc",
    "x-consul-token": token,
  });
  const results: string[] = [];
  for (const event of ["response", "trailers"]) {
    call.on(event, ({ "grpc-message": text }: Record<string, string>) => {
      if (text !== undefined) results.push(text);
    });
  }
  let received = Buffer.alloc(0);
  call.on("data", (chunk: Buffer) => {
    received = Buffer.concat([received, chunk]);
    if (received.length < 5 || received.length < 5 + received.readUInt32BE(1)) return;
    const message = decodeMessage(`${DISCOVERY}.DeltaDiscoveryResponse`, received.subarray(5));
    const { resources } = message as unknown as { resources: readonly { readonly name: string }[] };
    results.push(resources.map(({ name }) => name.split(".")[0]).join(" "));
  });
  const request = { node, type_url: CLUSTER };
  const bytes = encodeDecoded(`${DISCOVERY}.DeltaDiscoveryRequest`, request);
  const head = Buffer.alloc(5);
  head.writeUInt32BE(bytes.length, 1);
  call.write(Buffer.concat([head, bytes]));
  // Keys are created in threads, outside of virtual time.
  while (results.length === 0) {
    await platform.clock.run(1);
    await yieldToEventLoop();
  }
  session.destroy();
  return results[0] ?? "";
}

test("an Envoy gets its configuration from ports.grpc and ports.grpc_tls, at addresses.grpc and addresses.grpc_tls", async () => {
  const files = ['cert_file = "/s.pem"', 'key_file = "/s.key"'].join("\n");
  const platform = simPlatform({ seed: 1 });
  platform.clock.jumpWall(400 * 86_400_000);
  await platform.disk.replace("/s.pem", Buffer.from(pem("server.pem")));
  await platform.disk.replace("/s.key", Buffer.from(pem("server.key")));
  await using agent = await startTestAgent(
    `ports { grpc = 9502, grpc_tls = 9503 }
     addresses { grpc = "127.0.0.2", grpc_tls = "127.0.0.3" }
     ${files}`,
    { platform },
  );
  await platform.clock.until(agent.put("/v1/agent/service/register", WEB));
  const names = "local_app db";
  expect(await requestClusters(agent, { host: "127.0.0.2", port: 9502 })).toBe(names);
  const secure = { host: "127.0.0.3", port: 9503, isSecure: true };
  expect(await requestClusters(agent, secure)).toBe(names);
});

test("a token needs service:write for the service of the proxy", async () => {
  await using agent = await startTestAgent(
    `acl { enabled = true, default_policy = "deny", tokens { master = "root", default = "root" } }`,
  );
  const { platform } = agent;
  await platform.clock.until(agent.put("/v1/agent/service/register", WEB));
  const address = { host: "127.0.0.1", port: 8502 };
  expect(await requestClusters(agent, address, "root")).toBe("local_app db");
  expect(await requestClusters(agent, address)).toBe("permission denied");
  expect(await requestClusters(agent, address, "none")).toBe("unauthenticated: ACL not found");
});

test("a proxy gets the upstreams that the token of its registration may read", async () => {
  await using agent = await startTestAgent(
    `acl { enabled = true, default_policy = "deny", tokens { master = "root", default = "root" } }`,
  );
  const { clock } = agent.platform;
  const SecretID = "aaaaaaaa-1111-4111-8111-aaaaaaaaaaaa";
  const Rules = 'service "web" { policy = "write" }';
  const resolver = { Kind: "service-resolver", Name: "db", Redirect: { Service: "hidden" } };
  await clock.until(agent.put("/v1/acl/policy", { Name: "web", Rules }));
  await clock.until(agent.put("/v1/acl/token", { SecretID, Policies: [{ Name: "web" }] }));
  await clock.until(agent.put("/v1/config", resolver));
  await clock.until(agent.put("/v1/agent/service/register", WEB));
  const chain = agent.get(`/v1/discovery-chain/db?token=${SecretID}`);
  await expect(clock.until(chain)).rejects.toThrow("Permission denied");
  const address = { host: "127.0.0.1", port: 8502 };
  expect(await requestClusters(agent, address, SecretID)).toBe("local_app hidden");
});

test("a proxy of the configuration reads with config_file_service_registration", async () => {
  await using agent = await startTestAgent(
    `acl { enabled = true, default_policy = "deny", tokens { master = "root", config_file_service_registration = "root" } }
     service { name = "web", port = 8080, connect { sidecar_service {} } }`,
  );
  expect(await requestClusters(agent, { host: "127.0.0.1", port: 8502 }, "root")).toBe("local_app");
});

test("limits.transparent_proxy_max_services limits the services of a transparent proxy", async () => {
  await using agent = await startTestAgent("limits { transparent_proxy_max_services = 1 }");
  const { clock } = agent.platform;
  const Connect = { SidecarService: { Proxy: { Mode: "transparent" } } };
  for (const Name of ["web", "api", "db"]) {
    await clock.until(agent.put("/v1/agent/service/register", { Name, Port: 1, Connect }));
  }
  expect(await requestClusters(agent, { host: "127.0.0.1", port: 8502 })).toBe("local_app");
  expect(agent.lines.join()).toContain("raise limits.transparent_proxy_max_services");
});

test("a proxy lacks a cluster with an invalid setting until its correction", async () => {
  await using agent = await startTestAgent("");
  const { clock } = agent.platform;
  const db = {
    DestinationName: "db",
    LocalBindPort: 1,
    Config: { limits: { max_connections: 1.5 } },
  };
  const web = { ...WEB, Connect: { SidecarService: { Proxy: { Upstreams: [db] } } } };
  const address = { host: "127.0.0.1", port: 8502 };
  // Creates the certificate, so that the invalid setting has an effect before its correction.
  await clock.until(agent.put("/v1/agent/service/register", WEB));
  await requestClusters(agent, address);
  await clock.until(agent.put("/v1/agent/service/register", web));
  expect(await requestClusters(agent, address)).toBe("local_app");
  await clock.until(agent.put("/v1/agent/service/register", WEB));
  expect(await requestClusters(agent, address)).toBe("local_app db");
});

test("an ingress gateway gets a certificate for its wildcard names, also beside hosts that are no DNS names", async () => {
  await using agent = await startTestAgent("");
  const gateway = { Kind: "ingress-gateway", ID: "web-sidecar-proxy", Name: "edge", Port: 8888 };
  await agent.platform.clock.until(agent.put("/v1/agent/service/register", gateway));
  const defaults = { Kind: "service-defaults", Name: "db", Protocol: "http" };
  await agent.platform.clock.until(agent.put("/v1/config", defaults));
  const Services = [{ Name: "db", Hosts: ["*", "a b"] }];
  const Listeners = [{ Port: 9000, Protocol: "http", TLS: { Enabled: true }, Services }];
  const entry = { Kind: "ingress-gateway", Name: "edge", Listeners };
  await agent.platform.clock.until(agent.put("/v1/config", entry));
  expect(await requestClusters(agent, { host: "127.0.0.1", port: 8502 })).toBe("db");
});

/** The node of an Envoy that has no agent. */
const onNode = (stringValue: string): object => ({
  id: "web-sidecar-proxy",
  metadata: { fields: { node_name: { stringValue } } },
});

test("a server reads a proxy of the catalog with the token of its stream, never with its default token", async () => {
  await using agent = await startTestAgent(
    `acl { enabled = true, default_policy = "deny", tokens { master = "root", default = "root" } }`,
  );
  const { clock } = agent.platform;
  const Rules = 'service "web" { policy = "write" }';
  await clock.until(agent.put("/v1/acl/policy", { Name: "web", Rules }));
  const anonymous = "/v1/acl/token/00000000-0000-0000-0000-000000000002";
  await clock.until(agent.put(anonymous, { Policies: [{ Name: "web" }] }));
  const Proxy = { ...WEB.Connect.SidecarService.Proxy, DestinationServiceName: "web" };
  const Service = { Kind: "connect-proxy", Service: "web-sidecar-proxy", Port: 2, Proxy };
  const address = { host: "127.0.0.1", port: 8502 };
  // The stream waits for the registration.
  const registration = { Node: "pods", Address: "10.0.0.1", Service };
  clock.after(100, () => void agent.put("/v1/catalog/register", registration));
  expect(await requestClusters(agent, address, "root", onNode("pods"))).toBe("local_app db");
  expect(await requestClusters(agent, address, "", onNode("pods"))).toBe("local_app");
});

test("refuses a long node name", async () => {
  await using agent = await startTestAgent("");
  const node = onNode("x".repeat(8001));
  expect(await requestClusters(agent, { host: "127.0.0.1", port: 8502 }, "", node)).toBe(
    "node_name has a string with more than 8000 characters (limit: name_length)",
  );
});

test("refuses a long node ID, which the stream would keep", async () => {
  await using agent = await startTestAgent("");
  const node = { id: "x".repeat(8001) };
  expect(await requestClusters(agent, { host: "127.0.0.1", port: 8502 }, "", node)).toBe(
    "the node ID has more than 8000 characters",
  );
});
