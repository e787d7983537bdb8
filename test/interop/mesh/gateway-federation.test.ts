/**
 * WAN federation through real Envoy mesh gateways, between datacenters of all programs, with ACLs
 * that deny and with TLS. The WAN addresses of the servers lead nowhere. The gateways run beside
 * client agents of Rollcall.
 *
 * @module-tag envoy
 * @module-tag nightly
 */
import { describe, expect, test } from "vitest";
import { Certificates, Cluster, eventually, http, nextAddress, tagsOf } from "../harness/index.ts";
import { startEnvoy } from "./envoy-process.ts";

/** The programs of the primary and of the secondary datacenter. */
const PAIRS = [
  ["rollcall", "rollcall"],
  ["rollcall", "consul-1.16"],
  ["consul-1.16", "rollcall"],
] as const;
const MANAGEMENT = "11111111-2222-3333-4444-555555555555";
const REPLICATION = "aaaaaaaa-2222-3333-4444-555555555555";
const GATEWAY = "bbbbbbbb-2222-3333-4444-555555555555";
/** As in docs/datacenters/federation.md#federate-through-mesh-gateways. */
const RULES = {
  [REPLICATION]: `acl = "write" operator = "write" service_prefix "" { policy = "read" intentions = "read" }`,
  [GATEWAY]: `service "mesh-gateway" { policy = "write" } service_prefix "" { policy = "read" } node_prefix "" { policy = "read" } mesh = "read"`,
};
const ALIVE = 1;

async function send(address: string, path: string, json?: object): Promise<string> {
  const write = json && { method: "PUT", body: JSON.stringify(json) };
  const { status, body } = await http(address, path, {
    headers: { "X-Consul-Token": MANAGEMENT },
    ...write,
  });
  if (status !== 200) throw new Error(`${address}${path}: ${body}`);
  return body;
}

const until = (description: string, read: () => Promise<string>, part = ""): Promise<string> =>
  eventually(description, read, (text) => text.includes(part));

/**
 * Follows three changes of a service in another datacenter. Between servers of Rollcall, the second
 * query starts a feed, and the third is answered from its event.
 */
async function expectWatch(agent: string, owner: string, datacenter: string): Promise<void> {
  const headers = { "X-Consul-Token": MANAGEMENT };
  let index = "0";
  for (const Port of [50_001, 50_002, 50_003]) {
    const Service = { Service: "watched", Port };
    await send(owner, "/v1/catalog/register", { Node: "far", Address: "10.0.0.1", Service });
    const watch = async (): Promise<string> => {
      const path = `/v1/health/service/watched?dc=${datacenter}&index=${index}`;
      const response = await http(agent, path, { headers });
      index = String(response.headers["x-consul-index"] ?? index);
      return response.body;
    };
    await until(`${agent} has the port ${Port} of ${datacenter}`, watch, `"Port":${Port}`);
  }
}

describe("through mesh gateways", () => {
  for (const programs of PAIRS) {
    test(
      `${programs[0]} is joined by ${programs[1]}`,
      { tags: tagsOf(...programs) },
      async ({ onTestFinished }) => {
        using certificates = new Certificates();
        await certificates.createCa();
        const serverFlags = [
          "-hcl=connect { enabled = true enable_mesh_gateway_wan_federation = true } verify_incoming = true",
          `-hcl=advertise_addr_wan = "${nextAddress()}" gossip_wan { probe_interval = "1s" probe_timeout = "500ms" }`,
        ];
        const [servers, gateways] = [programs.map(nextAddress), programs.map(nextAddress)];
        const serverOf = (number: number): string => servers[number - 1] ?? "";
        const gatewayOf = (number: number): string => gateways[number - 1] ?? "";

        for (const [at, implementation] of programs.entries()) {
          const number = at + 1;
          const [datacenter, server, host] = [`dc${number}`, serverOf(number), gatewayOf(number)];
          await certificates.create("server", datacenter, `-node=server${number}`);
          await certificates.create("client", datacenter);
          const flags = [
            `-hcl=primary_datacenter = "dc1" ${certificates.ca} verify_outgoing = true verify_server_hostname = true`,
            `-hcl=acl { enabled = true default_policy = "deny" enable_token_replication = true tokens { agent = "${MANAGEMENT}" } }`,
          ];
          const cluster = new Cluster({
            dc: datacenter,
            flags,
            servers: [{ name: `server${number}`, address: server, implementation }],
            serverFlags: [
              ...serverFlags,
              `-hcl=${certificates.files("server", datacenter)}`,
              at === 0
                ? `-hcl=acl { tokens { master = "${MANAGEMENT}" } }`
                : `-hcl=primary_gateways = ["${gatewayOf(1)}:8443"] acl { tokens { replication = "${REPLICATION}" } }`,
            ],
          });
          onTestFinished(() => cluster[Symbol.asyncDispose]());
          for (const [SecretID, Rules] of at === 0 ? Object.entries(RULES) : []) {
            await until("ACLs work", () =>
              send(server, "/v1/acl/policy", { Name: SecretID, Rules }),
            );
            await send(server, "/v1/acl/token", { SecretID, Policies: [{ Name: SecretID }] });
          }
          cluster.addClient({
            address: host,
            flags: [
              `-hcl=${certificates.files("client", datacenter)} ports { grpc = 8502 grpc_tls = -1 }`,
            ],
          });
          await until(
            `${datacenter} has the tokens`,
            () => send(host, "/v1/acl/tokens"),
            GATEWAY.slice(0, 8),
          );
          const envoy = startEnvoy(host, 19_000, [
            "-gateway=mesh",
            "-register",
            "-expose-servers",
            `-address=${host}:8443`,
            `-wan-address=${host}:8443`,
            `-token=${GATEWAY}`,
            `-grpc-addr=${host}:8502`,
          ]);
          onTestFinished(() => envoy[Symbol.asyncDispose]());
        }

        // Until both gateways run, the servers suspect each other, and can mark each other as
        // failed. So gossip must work before the first call that is sent only once.
        // Coordinates travel only in packets.
        for (const from of [1, 2]) {
          const coordinates = () => send(serverOf(from), "/v1/coordinate/datacenters");
          await until(
            `dc${from} has received an ack`,
            coordinates,
            `"dc${3 - from}","AreaID":"wan","Coordinates":[{`,
          );
        }
        await eventually(
          "gossip passes in both directions",
          async () =>
            JSON.parse(await send(serverOf(1), "/v1/agent/members?wan=1")) as { Status: number }[],
          (members) => members.filter(({ Status }) => Status === ALIVE).length === 2,
        );

        for (const [from, to] of [
          [2, 1],
          [1, 2],
        ] as const) {
          const [server, path] = [serverOf(from), `/v1/kv/from${from}`];
          await until(`dc${from} writes to dc${to}`, () =>
            send(server, `${path}?dc=dc${to}`, { from }),
          );
          expect(await send(serverOf(to), `${path}?raw`)).toBe(`{"from":${from}}`);
          const states = () => send(server, "/v1/internal/federation-states/mesh-gateways");
          await until(`dc${from} knows the gateway of dc${to}`, states, gatewayOf(to));
          const state = () => send(server, `/v1/internal/federation-state/dc${to}?dc=dc${to}`);
          await until(`dc${to} has its own state`, state, gatewayOf(to));
          expect((await send(server, `/v1/snapshot?dc=dc${to}`)).length).toBeGreaterThan(500);
          await expectWatch(gatewayOf(from), serverOf(to), `dc${to}`);
        }
      },
    );
  }
});
