/** A scenario for each place that chooses between targets, by its name in the table of delays. */
import { Client } from "@rollcall/client";
import * as dnsPacket from "dns-packet";
import { expect } from "vitest";
import { runCli } from "../../../src/cli/run-cli.ts";
import { createTestHost } from "../../../src/cli/testkit.ts";
import { platformRuntime } from "../../../src/embed/platform-runtime.ts";
import { pemOf, signJwt } from "../../../src/server/login/testkit.ts";
import { FAULTY, type FaultyNetwork, type Node } from "./faulty-network.ts";
// Before the simulated clock starts: loading takes real time.
import "../../../src/agent/auto-config/index.ts";
import "../../../src/cli/join.ts";
import "../../../src/server/ca/index.ts";
import "../../../src/server/login/index.ts";
import "../../../src/server/peering/index.ts";

/** Returns the delay of the first request in milliseconds, and that of a later one, if any. */
type Scenario = (network: FaultyNetwork) => Promise<readonly number[]>;

const [SERVER, CLIENT, REMOTE, THIRD] = ["10.0.1.1", "10.0.1.9", "10.0.2.1", "10.0.3.1"];
const ALONE = ["-server", "-bootstrap"];
export const SERVER_TLS = `ca_file = "/ca.pem" cert_file = "/server.pem" key_file = "/server.key"
  verify_incoming = true verify_outgoing = true`;
const NEVER = new AbortController().signal;

async function startServers(network: FaultyNetwork, subnet: string, hcl = "") {
  const servers: Node[] = [];
  for (const host of [1, 2, 3].map((number) => `${subnet}${number}`)) {
    const flags = ["-server", "-bootstrap-expect=3", `-retry-join=${subnet}1`];
    servers.push(await network.start(host, hcl, ...flags));
  }
  return servers;
}

/** Starts three servers and a client agent, whose current server then gets the fault. */
async function startClient(network: FaultyNetwork, prepare?: (client: Node) => Promise<void>) {
  const [server = expect.fail()] = await startServers(network, "10.0.1.");
  await network.clock.run(15_000);
  const client = await network.start(CLIENT, "", `-retry-join=${SERVER}`);
  await network.clock.run(5000);
  await prepare?.(client);
  await network.send(client, "GET", "/v1/catalog/nodes");
  network.breakCurrentServer(CLIENT, "10.0.1.");
  return { server, client };
}

/** Starts a server, and three in `dc2`, of which the one in use then gets the fault. */
async function startDatacenters(network: FaultyNetwork, hcl = ""): Promise<Node> {
  await startServers(network, "10.0.2.", `datacenter = "dc2" ${hcl}`);
  const server = await network.start(SERVER, hcl, ...ALONE, `-retry-join-wan=${REMOTE}`);
  await network.clock.run(20_000);
  await network.send(server, "GET", "/v1/catalog/nodes?dc=dc2");
  network.breakCurrentServer(SERVER, "10.0.2.");
  return server;
}

async function timeTwice(network: FaultyNetwork, act: () => Promise<unknown>) {
  return [await network.time(act), await network.time(act)];
}

/** Times two writes. The first must not be repeated if a silent server may have received it. */
async function timeWrites(network: FaultyNetwork, node: Node, path: string) {
  const statusOf = async (method: string): Promise<number> =>
    (await network.clock.until(node.send({ method, path }, node.host))).status;
  const isRefused = network.fault === "refuses";
  const firstMs = await network.time(async () =>
    expect(await statusOf("PUT")).toBe(isRefused ? 200 : 500),
  );
  const laterMs = await network.time(async () => {
    expect(await statusOf("GET")).toBe(isRefused ? 200 : 404);
    expect(await statusOf("PUT")).toBe(200);
  });
  return [firstMs, laterMs];
}

/** Returns the time until a caller succeeds that closes its connection after each second. */
async function timeImpatientCaller(network: FaultyNetwork, { host, platform }: Node, path: string) {
  return network.timeUntil(async () => {
    const stream = await platform.network.connect({ host, port: 8500 }, { signal: NEVER });
    let response = "";
    stream.on("data", (bytes) => (response += String(bytes)));
    stream.write(`GET ${path} HTTP/1.1\r\nHost: ${host}\r\n\r\n`);
    await network.clock.run(1);
    if (response === "") await network.clock.run(949);
    stream.destroy();
    return response.startsWith("HTTP/1.1 200");
  });
}

/** Returns the time until an agent knows another live member of a pool. */
export const timeJoin = (network: FaultyNetwork, node: Node, query = "") =>
  network.timeUntil(async () => {
    const members = await network.send(node, "GET", `/v1/agent/members${query}`);
    return members.split('"Status":1').length > 2;
  });

/** Starts two clusters, and returns a token whose two addresses lead to the first. */
async function startPeers(network: FaultyNetwork) {
  const hcl = "connect { enabled = true } ports { grpc_tls = 8503 }";
  const acceptor = await network.start(REMOTE, hcl, ...ALONE, "-datacenter=east");
  const dialer = await network.start(SERVER, hcl, ...ALONE);
  await network.clock.run(15_000);
  const ServerExternalAddresses = network.aliasesOf(REMOTE).map((host) => `${host}:8503`);
  const request = { PeerName: "west", ServerExternalAddresses };
  const token = await network.send(acceptor, "POST", "/v1/peering/token", request);
  network.breakNextTarget(SERVER, 8503);
  const body = { ...(JSON.parse(token) as object), PeerName: "east" };
  return { dialer, establish: () => network.send(dialer, "POST", "/v1/peering/establish", body) };
}

/** Starts a server that configures clients, and returns the settings of such a client. */
export async function startAutoConfigServer(network: FaultyNetwork, host: string) {
  const authorization = `auto_config { authorization { enabled = true static {
    jwt_validation_pub_keys = [${JSON.stringify(pemOf("rsa"))}] } } }`;
  const server = await network.start(host, `${SERVER_TLS} ${authorization}`, ...ALONE);
  await network.clock.run(15_000);
  const iat = Math.floor(network.clock.wallMs() / 1000);
  const settingsFor = (addresses: readonly string[]): string => `
    ca_file = "/ca.pem" verify_outgoing = true
    auto_config { enabled = true intro_token = "${signJwt({ iat, exp: iat + 3600 })}"
      server_addresses = ${JSON.stringify(addresses)} }`;
  return { server, settingsFor };
}

/** Times two queries to an agent whose second recursor answers with these addresses. */
async function timeRecursion(network: FaultyNetwork, addresses: readonly string[]) {
  const socket = await network.world.network.bindDatagram(
    { host: REMOTE, port: 53 },
    (bytes, from) => {
      // Each record names the question, and has type A, class IN and a TTL of 0.
      const start = [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4];
      const records = addresses.flatMap((address) => [...start, ...address.split(".").map(Number)]);
      const response = Uint8Array.from([...bytes, ...records]);
      socket.send(response.with(2, 0x81).with(7, addresses.length), { ...from });
    },
  );
  const { platform } = await network.start(CLIENT, `recursors = ["${FAULTY}", "${REMOTE}"]`);
  const questions = [{ type: "A", class: "IN", name: "example.com" }] as const;
  const query = dnsPacket.encode({ type: "query", id: 1, flags: 0, questions, additionals: [] });
  return timeTwice(network, async () => {
    const agent = { host: CLIENT, port: 8600 };
    const sent = platform.network.exchangeDatagram(agent, query, { signal: NEVER });
    const response = Buffer.from(await network.clock.until(sent));
    const answers = addresses.map((data) => ({ data }));
    expect(dnsPacket.decode(response)).toMatchObject({ rcode: "NOERROR", answers });
  });
}

const BETWEEN_AGENTS: Readonly<Record<string, Scenario>> = {
  "Client agent: a read": async (network) => {
    const { client } = await startClient(network);
    return timeTwice(network, () => network.send(client, "GET", "/v1/catalog/nodes"));
  },
  "Client agent: a write": async (network) => {
    const { client } = await startClient(network);
    return timeWrites(network, client, "/v1/kv/key");
  },
  "Client agent: callers that wait only a second": async (network) => {
    const { client } = await startClient(network);
    return [await timeImpatientCaller(network, client, "/v1/catalog/nodes?index=1")];
  },
  "Client agent: a watch of a service": async (network) => {
    const path = "/v1/health/service/web";
    let watch: Promise<{ readonly body: string }> | undefined;
    const { server } = await startClient(network, async (client) => {
      const { headers } = await network.clock.until(client.send({ path }, CLIENT));
      const index = new Map(headers).get("X-Consul-Index") ?? "";
      watch = client.send({ path: `${path}?index=${index}` }, CLIENT);
      await network.clock.run(1000);
    });
    const instance = { Node: "other", Address: "10.1.0.1", Service: { Service: "web" } };
    const delayMs = await network.time(async () => {
      await network.send(server, "PUT", "/v1/catalog/register", instance);
      await network.clock.until(watch ?? expect.fail());
    });
    expect(await watch).toMatchObject({ status: 200 });
    return [delayMs];
  },
  "Client agent: keyring operations and other single calls": async (network) => {
    const { client } = await startClient(network);
    return timeTwice(network, () => network.send(client, "GET", "/v1/coordinate/datacenters"));
  },
  "Client agent: a snapshot": async (network) => {
    const { client } = await startClient(network);
    return timeTwice(network, () => network.send(client, "GET", "/v1/snapshot"));
  },
  "Another datacenter: a read": async (network) => {
    const server = await startDatacenters(network);
    return timeTwice(network, () => network.send(server, "GET", "/v1/catalog/nodes?dc=dc2"));
  },
  "Another datacenter: a write": async (network) => {
    const server = await startDatacenters(network);
    return timeWrites(network, server, "/v1/kv/key?dc=dc2");
  },
  "Another datacenter: callers that wait only a second": async (network) => {
    const server = await startDatacenters(network);
    const path = "/v1/catalog/nodes?dc=dc2&index=1";
    const whenConnectedMs = await timeImpatientCaller(network, server, path);
    // After the idle connections have closed, the fault meets a new one.
    await network.clock.run(130_000);
    network.breakNextTarget(SERVER, 8300);
    return [Math.max(whenConnectedMs, await timeImpatientCaller(network, server, path))];
  },
  "Another datacenter: an event": async (network) => {
    const server = await startDatacenters(network);
    return timeTwice(network, () => network.send(server, "PUT", "/v1/event/fire/deploy?dc=dc2"));
  },
  "Another datacenter: a keyring operation": async (network) => {
    const key = Buffer.alloc(16, 1).toString("base64");
    const server = await startDatacenters(network, `encrypt = "${key}"`);
    return timeTwice(network, () => network.send(server, "GET", "/v1/operator/keyring"));
  },
  "Another datacenter: a snapshot": async (network) => {
    const server = await startDatacenters(network);
    return timeTwice(network, () => network.send(server, "GET", "/v1/snapshot?dc=dc2"));
  },
  "The failover datacenters of a prepared query": async (network) => {
    const server = await network.start(SERVER, "", ...ALONE);
    for (const [name, host] of Object.entries({ dc2: REMOTE, dc3: THIRD })) {
      const hcl = `datacenter = "${name}" service { name = "web" }`;
      await network.start(host, hcl, ...ALONE, `-retry-join-wan=${SERVER}`);
    }
    await network.clock.run(20_000);
    const Service = { Service: "web", Failover: { Datacenters: ["dc2", "dc3"] } };
    await network.send(server, "POST", "/v1/query", { Name: "web", Service });
    const execute = async (): Promise<unknown> =>
      JSON.parse(await network.send(server, "GET", "/v1/query/web/execute"));
    expect(await execute()).toMatchObject({ Datacenter: "dc2", Failovers: 1 });
    network.breakCurrentServer(SERVER, REMOTE);
    return timeTwice(network, async () =>
      expect(await execute()).toMatchObject({ Datacenter: "dc3", Failovers: 2 }),
    );
  },
  "Mesh gateways between datacenters": async (network) => {
    const federated = `primary_datacenter = "dc1" node_name = "s"
      connect { enabled = true enable_mesh_gateway_wan_federation = true }
      tls { defaults { ca_file = "/federation-ca.pem" cert_file = "/federation.pem" key_file = "/federation.key" } }`;
    await network.start(SERVER, federated, ...ALONE);
    await network.clock.run(15_000);
    // A gateway only copies bytes, so the server's own port can stand in for it.
    const gateways = network.aliasesOf(SERVER).map((host) => `${host}:8300`);
    network.breakNextTarget(REMOTE, 8300);
    const hcl = `${federated} primary_gateways = ${JSON.stringify(gateways)}`;
    const secondary = await network.start(REMOTE, hcl, ...ALONE, "-datacenter=dc2");
    return [
      await timeJoin(network, secondary, "?wan=1"),
      await network.time(() => network.send(secondary, "GET", "/v1/catalog/nodes?dc=dc1")),
    ];
  },
  "A peer's addresses: establishing": async (network) => {
    const { establish } = await startPeers(network);
    return [await network.time(establish)];
  },
  "A peer's addresses: the stream": async (network) => {
    const { dialer, establish } = await startPeers(network);
    await establish();
    const isActive = async () =>
      (await network.send(dialer, "GET", "/v1/peering/east")).includes("ACTIVE");
    return [await network.timeUntil(isActive)];
  },
};

const AT_STARTUP: Readonly<Record<string, Scenario>> = {
  "`retry_join`": async (network) => {
    await network.start(SERVER, "", ...ALONE);
    const client = await network.start(CLIENT, `retry_join = ["${FAULTY}", "${SERVER}"]`);
    return [await timeJoin(network, client)];
  },
  "A join address with several IP addresses": async (network) => {
    network.world.network.addName("servers.example", FAULTY, SERVER);
    await network.start(SERVER, "", ...ALONE);
    const client = await network.start(CLIENT, 'retry_join = ["servers.example"]');
    return [await timeJoin(network, client)];
  },
  "`retry_join_wan`": async (network) => {
    await network.start(REMOTE, "", ...ALONE, "-datacenter=dc2");
    const hcl = `retry_join_wan = ["${FAULTY}", "${REMOTE}"]`;
    return [await timeJoin(network, await network.start(SERVER, hcl, ...ALONE), "?wan=1")];
  },
  "The members known before a restart": async (network) => {
    for (const host of [SERVER, REMOTE]) await network.start(host, "", `-retry-join=${SERVER}`);
    const before = await network.start(CLIENT, "", `-retry-join=${SERVER}`);
    await network.clock.run(5000);
    await network.stop(before);
    network.breakNextTarget(CLIENT, 8301);
    const { lines } = await network.start(CLIENT, "");
    return [await network.timeUntil(async () => lines.some((line) => line.includes("Re-joined")))];
  },
  "The servers that a server adds to the WAN pool": async (network) => {
    const others = ["10.0.1.2", "10.0.1.3"];
    for (const host of others) {
      await network.start(host, "", "-server", `-retry-join=${others[0]}`);
    }
    // Only the new server can then make the first contact.
    for (const host of others) {
      (await network.machine(host)).network.connect = () => Promise.reject(new Error("blocked"));
    }
    network.breakNextTarget(SERVER, 8302);
    const server = await network.start(SERVER, "", "-server", `-retry-join=${others[0]}`);
    return [await timeJoin(network, server, "?wan=1")];
  },
  "The arguments of `rollcall join`": async (network) => {
    await network.start(SERVER, "", ...ALONE);
    const client = await network.start(CLIENT, "");
    const args = ["join", `-http-addr=${CLIENT}:8500`, FAULTY, SERVER];
    const exitCode = runCli(args, createTestHost(client.platform).host);
    const delayMs = await network.time(() => network.clock.until(exitCode));
    expect(await exitCode).toBe(0);
    return [delayMs];
  },
  "The servers that an agent asks about a node name conflict": async (network) => {
    const [server = expect.fail()] = await startServers(network, "10.0.1.");
    await network.clock.run(15_000);
    const client = await network.start(CLIENT, 'node_name = "app"', `-retry-join=${SERVER}`);
    await network.clock.run(5000);
    // The agent repairs its address only when a server has confirmed that it has no clone there.
    const node = { ID: client.agent.nodeId, Node: "app", Address: THIRD };
    await network.send(server, "PUT", "/v1/catalog/register", node);
    network.breakNextTarget(CLIENT, 8301);
    // A new server makes the agent compare its node with the catalog.
    await network.start("10.0.1.4", "", "-server", `-retry-join=${SERVER}`);
    await network.timeUntil(async () =>
      (await network.send(server, "GET", "/v1/catalog/node/app")).includes(CLIENT),
    );
    return [network.clock.now() - (network.firstFaultAtMs ?? expect.fail("no server was asked"))];
  },
  "`auto_encrypt`": async (network) => {
    await network.start(SERVER, `${SERVER_TLS} auto_encrypt { allow_tls = true }`, ...ALONE);
    await network.clock.run(15_000);
    network.breakNextTarget(CLIENT, 8300);
    const hcl = `ca_file = "/ca.pem" auto_encrypt { tls = true }
      retry_join = ${JSON.stringify(network.aliasesOf(SERVER))}`;
    return [await network.time(() => network.start(CLIENT, hcl))];
  },
  "`auto_config`": async (network) => {
    const { settingsFor } = await startAutoConfigServer(network, SERVER);
    network.breakNextTarget(CLIENT, 8300);
    const hcl = settingsFor(network.aliasesOf(SERVER));
    return [await network.time(() => network.start(CLIENT, hcl))];
  },
};

const OUTSIDE_THE_CLUSTER: Readonly<Record<string, Scenario>> = {
  "DNS recursors": (network) => timeRecursion(network, ["192.0.2.1"]),
  "DNS recursors: a name without records": (network) => timeRecursion(network, []),
  "`serviceFetch` of the Node client": async (network) => {
    const server = await network.start(SERVER, "", ...ALONE);
    await network.clock.run(15_000);
    for (const Address of [FAULTY, REMOTE]) {
      const Service = { Service: "web", Port: 8080 };
      await network.send(server, "PUT", "/v1/catalog/register", {
        Node: Address,
        Address,
        Service,
      });
    }
    await network.world.network.listen({ host: REMOTE, port: 8080 }, (stream) =>
      stream.once("data", () => stream.end("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")),
    );
    const runtime = platformRuntime(await network.machine(CLIENT));
    await using fetch = new Client({ address: `http://${SERVER}:8500`, runtime }).serviceFetch();

    // The delay is the time during which new requests still get stuck.
    const stuckAtMs = new Set<number>();
    const ending = new AbortController();
    for (let atMs = 0; atMs < 9000; atMs += 100) {
      stuckAtMs.add(atMs);
      fetch("http://web/", { signal: ending.signal }).then(
        () => stuckAtMs.delete(atMs),
        () => {},
      );
      await network.clock.run(100);
    }
    const delayMs = stuckAtMs.size === 0 ? 0 : Math.max(...stuckAtMs) - Math.min(...stuckAtMs);
    ending.abort();
    return [delayMs];
  },
};

export const PLACES = { ...BETWEEN_AGENTS, ...AT_STARTUP, ...OUTSIDE_THE_CLUSTER };
