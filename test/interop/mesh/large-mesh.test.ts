/**
 * A large honest mesh gets complete results without a refusal: a server and a client agent with
 * ACLs, and a transparent proxy on the client. `SIZE=5000` runs the full size: 20,000
 * intentions over all services, and 20,000 for one of them.
 *
 * @module-tag extended
 */
import { connect, type ClientHttp2Session } from "node:http2";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { DeltaResponse } from "../../../src/mesh/xds/delta-stream.ts";
import { decodeMessage, encodeDecoded } from "../../../src/mesh/xds/messages.ts";
import { FrameReader, toFrames } from "../../../src/grpc/frames.ts";
import {
  DEADLINE_MS,
  eventually,
  http,
  nextAddress,
  startCluster,
  type Cluster,
} from "../harness/index.ts";
import { waitForMesh } from "./mesh-agent.ts";

const SERVICES = Number(process.env["SIZE"] ?? 50);
const SOURCES = 4 * SERVICES;
const deadlineMs = DEADLINE_MS + 30 * SERVICES;
const CLIENT = nextAddress();
const DISCOVERY = "envoy.service.discovery.v3";
const CLUSTER = "envoy.config.cluster.v3.Cluster";
const ENDPOINTS = "envoy.config.endpoint.v3.ClusterLoadAssignment";
const LISTENER = "envoy.config.listener.v3.Listener";
const EXTENSION = "envoy.config.core.v3.TypedExtensionConfig";

const listOf = <T>(length: number, create: (at: number) => T): T[] =>
  Array.from({ length }, (_, at) => create(at));
const allow = (Name: string) => ({ Name, Action: "allow" });

/** Sends a request to the client agent, with all permissions. With a body, it is a write. */
async function send<T>(path: string, body?: object): Promise<T> {
  const write = body && { method: "PUT", body: JSON.stringify(body) };
  const response = await http(CLIENT, path, { ...write, headers: { "X-Consul-Token": "root" } });
  expect(response.status, `${path}: ${response.body.slice(0, 300)}`).toBe(200);
  return (response.body === "" ? undefined : response.json()) as T;
}

async function forEachService(run: (at: number) => Promise<void>): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < SERVICES) await run(next++);
  };
  await Promise.all(listOf(32, work));
}

interface Any {
  readonly type_url: string;
  readonly value: Uint8Array;
}
const unpack = ({ type_url, value }: Any): unknown =>
  decodeMessage(type_url.slice(type_url.indexOf("/") + 1), value);

/** Requests resources as Envoy does, and keeps them by type and name. */
function connectProxy(session: ClientHttp2Session, token: string) {
  const resources = new Map(
    [CLUSTER, ENDPOINTS, LISTENER, EXTENSION].map((type) => [type, new Map<string, Any>()]),
  );
  const call = session.request({
    ":method": "POST",
    ":path": `/${DISCOVERY}.AggregatedDiscoveryService/DeltaAggregatedResources`,
    "content-type": "application/grpc",
    "x-consul-token": token,
  });
  const request = (type: string, fields: object): void => {
    const message = {
      node: { id: "web-sidecar-proxy" },
      type_url: `type.googleapis.com/${type}`,
      ...fields,
    };
    call.write(toFrames([encodeDecoded(`${DISCOVERY}.DeltaDiscoveryRequest`, message)]));
  };
  const reader = new FrameReader(Infinity);
  call.on("data", (chunk: Buffer) => {
    reader.append(chunk);
    for (let next = reader.next(); next instanceof Uint8Array; next = reader.next()) {
      const response = decodeMessage(
        `${DISCOVERY}.DeltaDiscoveryResponse`,
        next,
      ) as unknown as DeltaResponse;
      const type = response.type_url.slice(response.type_url.indexOf("/") + 1);
      for (const { name, resource } of response.resources) resources.get(type)?.set(name, resource);
      for (const name of response.removed_resources) resources.get(type)?.delete(name);
      const resource_names_subscribe = response.resources.map(({ name }) => name);
      if (type === CLUSTER) request(ENDPOINTS, { resource_names_subscribe });
      request(type, { response_nonce: response.nonce });
    }
    reader.shrink();
  });
  request(CLUSTER, {});
  request(LISTENER, {});
  request(EXTENSION, { resource_names_subscribe: ["authorization-tcp"] });
  return (type: string, name: string): unknown => {
    const found = resources.get(type)?.get(name);
    return found && unpack(found);
  };
}

let agents: Cluster["agents"];
let session: ClientHttp2Session;
let resourceOf: ReturnType<typeof connectProxy>;
/** The port of each service's sidecar, by its virtual IP. */
const ports = new Map<string, number>();

beforeAll(async () => {
  const acl = `acl { enabled = true, default_policy = "deny", tokens { initial_management = "root", agent = "root" } }`;
  const cluster = await startCluster({
    clients: [{ address: CLIENT, flags: ["-grpc-port=8502"] }],
    flags: [`-hcl=${acl}`],
    token: "root",
  });
  agents = cluster.agents;
  await waitForMesh(cluster.agent("c1"));
  const ServiceIdentities = [{ ServiceName: "web" }];
  const { SecretID } = await send<{ SecretID: string }>("/v1/acl/token", { ServiceIdentities });
  await forEachService(async (at) => {
    const [node, Name] = [{ Node: `node-${at % 100}`, Address: "10.0.0.1" }, `service-${at}`];
    const Proxy = { DestinationServiceName: Name };
    const sidecar = {
      Kind: "connect-proxy",
      Service: `${Name}-sidecar-proxy`,
      Port: 1 + at,
      Proxy,
    };
    await send("/v1/catalog/register", { ...node, Service: { Service: Name, Port: 80 } });
    await send("/v1/catalog/register", { ...node, Service: sidecar });
    const Sources = ["web", "a", "b", "c"].map(allow);
    await send("/v1/config", { Kind: "service-intentions", Name, Sources });
  });
  type Instance = {
    ServicePort: number;
    ServiceTaggedAddresses: Record<string, { Address: string }>;
  };
  await forEachService(async (at) => {
    const [one] = await send<Instance[]>(`/v1/catalog/service/service-${at}-sidecar-proxy`);
    ports.set(one?.ServiceTaggedAddresses["consul-virtual"]?.Address ?? "", 1 + at);
  });
  const Connect = { SidecarService: { Proxy: { Mode: "transparent" } } };
  const web = { method: "PUT", body: JSON.stringify({ Name: "web", Port: 8080, Connect }) };
  const headers = { "X-Consul-Token": SecretID };
  expect((await http(CLIENT, "/v1/agent/service/register", { ...web, headers })).status).toBe(200);
  session = connect(`http://${CLIENT}:8502`);
  resourceOf = connectProxy(session, SecretID);
});
afterAll(() => session?.destroy());

function expectNoRefusal(): void {
  const lines = agents.flatMap(({ output }) => output.split("\n"));
  expect(lines.filter((line) => /Limit exceeded|\(limit: /.test(line))).toEqual([]);
}

interface Listener {
  filter_chains: {
    filter_chain_match: { prefix_ranges: { address_prefix: string }[] };
    filters: { typed_config: Any }[];
  }[];
}
interface Assignment {
  endpoints: {
    lb_endpoints: { endpoint: { address: { socket_address: { port_value: number } } } }[];
  }[];
}

/**
 * Follows each address of the outbound listener to a cluster, and returns the port of its endpoint.
 */
async function readReachable(): Promise<ReadonlyMap<string, number>> {
  await new Promise((resolve) => setTimeout(resolve, SERVICES / 5));
  const listener = resourceOf(LISTENER, "outbound_listener:127.0.0.1:15001") as
    | Listener
    | undefined;
  const reached = new Map<string, number>();
  for (const { filter_chain_match, filters } of listener?.filter_chains ?? []) {
    const address = filter_chain_match.prefix_ranges[0]?.address_prefix ?? "";
    const cluster = filters[0] && (unpack(filters[0].typed_config) as { cluster: string }).cluster;
    if (!ports.has(address) || !cluster || !resourceOf(CLUSTER, cluster)) continue;
    const endpoint = (resourceOf(ENDPOINTS, cluster) as Assignment | undefined)?.endpoints[0]
      ?.lb_endpoints[0]?.endpoint;
    if (endpoint) reached.set(address, endpoint.address.socket_address.port_value);
  }
  return reached;
}

test("a transparent proxy reaches each service at its virtual IP", async () => {
  const count = async (): Promise<number> => (await readReachable()).size;
  await eventually("the proxy has all services", count, (size) => size === SERVICES, deadlineMs);
  expect(await readReachable()).toEqual(ports);
  expectNoRefusal();
});

test("lists, matches and enforces all intentions", async () => {
  const Sources = listOf(SOURCES - 1, (at) => allow(`source-${at}`));
  await send("/v1/config", { Kind: "service-intentions", Name: "web", Sources });
  await send("/v1/connect/intentions/exact?source=last&destination=web", { Action: "allow" });
  expect((await send<unknown[]>("/v1/connect/intentions")).length).toBe(2 * SOURCES);
  const countMatches = async (by: string) =>
    (await send<{ web: unknown[] }>(`/v1/connect/intentions/match?by=${by}&name=web`)).web.length;
  expect([await countMatches("destination"), await countMatches("source")]).toEqual([
    SOURCES,
    SERVICES,
  ]);
  const countRules = async (): Promise<number> => {
    await new Promise((resolve) => setTimeout(resolve, SERVICES / 5));
    const config = (resourceOf(EXTENSION, "authorization-tcp") as { typed_config: Any } | undefined)
      ?.typed_config;
    return Object.keys(
      (config && (unpack(config) as { rules: { policies: object } }).rules.policies) ?? {},
    ).length;
  };
  await eventually(
    "the proxy has all intentions",
    countRules,
    (count) => count === SOURCES,
    deadlineMs,
  );
  expect((await readReachable()).size).toBe(SERVICES);
  expectNoRefusal();
});
