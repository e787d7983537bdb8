/**
 * The agents of one program for a group of meshes: the datacenter of the proxies, a second
 * datacenter, and a peer. The other two keep their random catalogs, and the first gets one mesh
 * after the other.
 */
import { once } from "node:events";
import { Agent, request, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import { connect } from "node:http2";
import {
  eventually,
  nextAddress,
  PROGRAMS,
  run,
  startCluster,
  type AgentProcess,
  type ClusterOptions,
  type Implementation,
} from "../../harness/index.ts";
import { waitForMesh, waitForPeeringCertificate } from "../mesh-agent.ts";
import { Choices } from "./choices.ts";
import { DESTINATIONS, EXTERNAL, HTTP_SERVICES, PEER, SERVICES } from "./random-entries.ts";
import { randomCatalog, type RandomMesh } from "./random-mesh.ts";
import { XdsClient, type Json, type Resources } from "./xds-client.ts";

/**
 * What a program makes of a mesh. It has no certificates, and names in place of trust domains and
 * of addresses that agents assign.
 */
export interface Observation {
  /** The config entries that the servers have refused. */
  readonly refused: readonly string[];
  /** By the ID of the proxy. */
  readonly proxies: Readonly<Record<string, Resources>>;
  readonly bootstraps: Readonly<Record<string, Json>>;
}

export interface AppliedMesh extends AsyncDisposable {
  /** Returns undefined until each proxy has got a response. */
  observe(): Observation | undefined;
  /** The time since the last response. */
  quietMs(): number;
}

/** Each mesh needs more than a hundred requests. */
const connections = new Agent({ keepAlive: true });

/** @throws {Refusal} unless the status is 200 */
async function send(agent: AgentProcess, line: string, json?: unknown): Promise<Json> {
  const [method = "", path = ""] = line.split(" ");
  const options = { host: agent.address, port: 8500, method, path: `/v1/${path}` };
  const sent = request({ ...options, agent: connections }).end(JSON.stringify(json));
  const [response] = (await once(sent, "response")) as [IncomingMessage];
  const body = await text(response);
  if (response.statusCode !== 200) throw new Refusal(`${line} at ${agent.implementation}: ${body}`);
  return JSON.parse(body || "null");
}

class Refusal extends Error {}

/**
 * A Consul agent caches the central settings of a proxy under a hash of its upstreams, which is the
 * same for `a` in a peer with `b`, and for `a` with `b` in that peer. A proxy would then get the
 * settings of an earlier mesh. The cache also separates tokens, even without ACLs.
 */
const tokenOf = ({ Proxy }: Json): string =>
  (Proxy?.Upstreams ?? [])
    .flatMap((one: Json) => (one.DestinationPeer ? [one.DestinationName] : []))
    .toSorted()
    .join("-");

const allowsByDefault = (group: number): boolean => group % 2 === 0;

export class MeshGroup implements AsyncDisposable {
  readonly #agents: readonly AgentProcess[];
  readonly #local: AgentProcess;
  /** The replacement for each text that differs between runs. */
  readonly #names: ReadonlyMap<string, string>;

  private constructor(agents: readonly AgentProcess[], names: ReadonlyMap<string, string>) {
    this.#agents = agents;
    this.#local = agents[0] as AgentProcess;
    this.#names = names;
  }

  static async start(implementation: Implementation, group: number): Promise<MeshGroup> {
    const random = new Choices(`group ${group}`);
    const start = async (name: string, options: ClusterOptions, address = nextAddress()) => {
      // Consul needs less processor time then.
      const env = { GOGC: "400", GOMAXPROCS: "1" };
      const servers = [{ implementation, name, address, env, flags: ["-log-level=err"] }];
      const agent = (await startCluster({ servers, dc: name, isDev: true, ...options })).agent(
        name,
      );
      await waitForMesh(agent);
      return agent;
    };
    const policy = `-hcl=acl { default_policy = "${allowsByDefault(group) ? "allow" : "deny"}" }`;
    const secondAddress = nextAddress();
    const agents = await Promise.all([
      start("dc1", { flags: [policy], joinWan: [secondAddress] }),
      start("dc2", {}, secondAddress),
      start(PEER, {}),
    ]);
    const [local, second, peer] = agents;
    for (const node of randomCatalog(random, "dc2")) {
      await send(second, "PUT catalog/register", node);
    }
    for (const node of randomCatalog(random, "peer")) {
      await send(peer, "PUT catalog/register", node);
    }
    for (const Name of HTTP_SERVICES) {
      const Protocol = random.oneOf("http", "http", "grpc");
      await send(peer, "PUT config", { Kind: "service-defaults", Name, Protocol });
    }
    const Services = SERVICES.map((Name) => ({ Name, Consumers: [{ Peer: "dc1" }] }));
    await send(peer, "PUT config", { Kind: "exported-services", Name: "default", Services });
    await waitForPeeringCertificate(peer);
    const token = await send(peer, "POST peering/token", { PeerName: "dc1" });
    await send(local, "POST peering/establish", { PeerName: PEER, ...token });
    const names = new Map<string, string>();
    for (const agent of agents) {
      const { TrustDomain } = await send(agent, "GET connect/ca/roots");
      names.set(TrustDomain.split(".")[0], `domain-of-${agent.name}`);
      names.set(agent.address, `address-of-${agent.name}`);
    }
    const waitForInstance = async (query: string): Promise<Json> => {
      const read = () => send(local, `GET health/${query}`);
      return (await eventually(query, read, (all) => all.length > 0))[0];
    };
    await waitForInstance("service/mesh-gateway?dc=dc2");
    await waitForInstance("service/consul");
    for (const name of SERVICES) {
      if ((await send(peer, `GET health/connect/${name}`)).length === 0) continue;
      const { Service } = await waitForInstance(`connect/${name}?peer=${PEER}`);
      names.set(Service.TaggedAddresses["consul-virtual"].Address, `ip-of-${name}-in-${PEER}`);
    }
    return new MeshGroup(agents, names);
  }

  /**
   * Writes the mesh, and subscribes to the resources of its proxies. Disposing the result deletes
   * the mesh.
   */
  async apply(mesh: RandomMesh, hasBootstraps: boolean): Promise<AppliedMesh> {
    const agent = this.#local;
    const refused: string[] = [];
    const undo: (readonly [line: string, body?: object])[] = [];
    for (const { entry, body } of mesh.entries) {
      const path = `${entry.Kind}/${entry.Name}`;
      try {
        await send(agent, "PUT config", body);
        undo.push([`DELETE config/${path}`]);
      } catch (error) {
        if (!(error instanceof Refusal)) throw error;
        refused.push(path);
      }
    }
    for (const node of mesh.nodes) {
      await send(agent, "PUT catalog/register", node);
      undo.push(["PUT catalog/deregister", { Node: node.Node }]);
    }
    undo.push([`DELETE query/${(await send(agent, "POST query", mesh.query)).ID}`]);
    for (const service of mesh.services) {
      await send(agent, `PUT agent/service/register?token=${tokenOf(service)}`, service);
      undo.push([`PUT agent/service/deregister/${service.ID}`]);
    }
    await this.#waitForCatalog(mesh.services.length);
    const names = new Map(this.#names);
    for (const name of [...SERVICES, EXTERNAL, ...DESTINATIONS]) {
      const { Chain } = await send(agent, `GET discovery-chain/${name}`);
      for (const address of Chain.AutoVirtualIPs ?? []) names.set(address, `ip-of-${name}`);
    }
    const ids = mesh.services.filter(({ Kind }) => Kind).map(({ ID }) => ID);
    let changedAt = performance.now();
    const onChange = (): void => void (changedAt = performance.now());
    const session = connect(`http://${agent.address}:8502`);
    const clients = ids.map((id) => [id, new XdsClient(session, id, onChange)] as const);
    const bootstraps: Record<string, Json> = {};
    if (hasBootstraps) {
      await eventually("resources", async () => hasResponses(), Boolean);
      const id = ids[mesh.seed % ids.length] as string;
      bootstraps[id] = await this.#bootstrap(id);
    }
    function hasResponses(): boolean {
      return clients.every(([, { responseCount }]) => responseCount > 0);
    }
    return {
      observe: () => {
        const proxies = Object.fromEntries(clients.map(([id, one]) => [id, one.resources]));
        return hasResponses() ? withNames({ refused, proxies, bootstraps }, names) : undefined;
      },
      quietMs: () => performance.now() - changedAt,
      [Symbol.asyncDispose]: async () => {
        for (const [, client] of clients) client[Symbol.dispose]();
        session.destroy();
        for (const [line, body] of undo.toReversed()) await send(agent, line, body);
        await this.#waitForCatalog(0);
      },
    };
  }

  /** Waits until the catalog has this many services of the agent, besides `consul`. */
  async #waitForCatalog(count: number): Promise<void> {
    const read = () => send(this.#local, "GET catalog/node-services/dc1");
    await eventually(`${count} services`, read, ({ Services }) => Services.length === count + 1);
  }

  async #bootstrap(id: string): Promise<Json> {
    const { address, implementation } = this.#local;
    const { stdout, stderr } = await run([
      "env",
      "SINK_URL=udp://127.0.0.2:8125",
      "HOST_IP=127.0.0.3",
      PROGRAMS[implementation],
      "connect",
      "envoy",
      "-bootstrap",
      `-proxy-id=${id}`,
      "-admin-bind=127.0.0.1:19000",
      `-http-addr=${address}:8500`,
      `-grpc-addr=${address}:8502`,
    ]);
    return stdout === "" ? { error: stderr } : JSON.parse(stdout);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#agents.map((agent) => agent.kill("SIGKILL")));
  }
}

const VARYING = /"-----BEGIN [^"]*"|\b\d+(\.\d+){3}\b|[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/g;

const withNames = (observation: Observation, names: ReadonlyMap<string, string>): Observation =>
  JSON.parse(
    JSON.stringify(observation).replace(VARYING, (found) =>
      found.startsWith('"') ? '"PEM"' : (names.get(found) ?? found),
    ),
  );
