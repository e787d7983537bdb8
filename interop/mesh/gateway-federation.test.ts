/**
 * WAN federation through real Envoy mesh gateways, between datacenters of all programs, with ACLs that deny and with TLS. The WAN addresses
 * of the servers lead nowhere. The gateways run beside client agents of Rollcall.
 */
import { spawnSync } from "node:child_process";
import { describe, expect, test } from "vitest";
import { Certificates } from "../harness/certificates.ts";
import { CONSUL_1_16 } from "../harness/consul-1.16.ts";
import { ServerFleet, type ServerSpec } from "../harness/server-fleet.ts";
import { eventually, http, Program, ROLLCALL } from "../harness/testkit.ts";

type Implementation = ServerSpec["implementation"];

const PAIRS: readonly (readonly [primary: Implementation, secondary: Implementation])[] = [
  ["rollcall-1.16", "consul"],
  ...(CONSUL_1_16 === undefined
    ? []
    : ([
        ["rollcall-1.16", "rollcall-1.16"],
        ["rollcall-1.16", "consul-1.16"],
        ["consul-1.16", "rollcall-1.16"],
      ] as const)),
];
const LIMIT_MS = 150_000;
const MANAGEMENT = "11111111-2222-3333-4444-555555555555";
const REPLICATION = "aaaaaaaa-2222-3333-4444-555555555555";
const GATEWAY = "bbbbbbbb-2222-3333-4444-555555555555";
/** As in docs/gateway-federation.md. */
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
  eventually(description, read, (text) => text.includes(part), LIMIT_MS);

describe.skipIf(spawnSync("envoy", ["--version"]).status !== 0)("through mesh gateways", () => {
  test.for(PAIRS)("%s is joined by %s", { timeout: 2 * LIMIT_MS }, async (programs) => {
    using certificates = new Certificates();
    await certificates.createCa();
    await using fleet = new ServerFleet([
      "-bootstrap",
      "-hcl=connect { enabled = true enable_mesh_gateway_wan_federation = true } verify_incoming = true",
      '-hcl=advertise_addr_wan = "127.0.54.9" retry_interval_wan = "1s" gossip_wan { probe_interval = "1s" probe_timeout = "500ms" }',
    ]);
    const envoys: Program[] = [];
    await using _envoys = {
      [Symbol.asyncDispose]: async () =>
        void (await Promise.all(envoys.map((one) => one.kill("SIGTERM")))),
    };
    const serverOf = (number: number): string => `127.0.54.${number}1`;
    const gatewayOf = (number: number): string => `127.0.54.${number}2`;

    for (const [at, implementation] of programs.entries()) {
      const number = at + 1;
      const [datacenter, server, host] = [`dc${number}`, serverOf(number), gatewayOf(number)];
      await certificates.create("server", datacenter, `-node=server${number}`);
      await certificates.create("client", datacenter);
      const shared = [
        `-datacenter=${datacenter}`,
        `-hcl=primary_datacenter = "dc1" ${certificates.ca} verify_outgoing = true verify_server_hostname = true`,
        `-hcl=acl { enabled = true default_policy = "deny" enable_token_replication = true tokens { agent = "${MANAGEMENT}" } }`,
      ];
      fleet.start({ name: `server${number}`, address: server, implementation }, [
        ...shared,
        `-hcl=${certificates.files("server", datacenter)}`,
        at === 0
          ? `-hcl=acl { tokens { master = "${MANAGEMENT}" } }`
          : `-hcl=primary_gateways = ["${gatewayOf(1)}:8443"] acl { tokens { replication = "${REPLICATION}" } }`,
      ]);
      for (const [SecretID, Rules] of at === 0 ? Object.entries(RULES) : []) {
        await until("ACLs work", () => send(server, "/v1/acl/policy", { Name: SecretID, Rules }));
        await send(server, "/v1/acl/token", { SecretID, Policies: [{ Name: SecretID }] });
      }
      const client = {
        name: `client${number}`,
        address: host,
        implementation: "rollcall-1.16",
      } as const;
      fleet.startClient(client, [
        ...shared,
        `-retry-join=${server}`,
        `-hcl=${certificates.files("client", datacenter)} ports { grpc = 8502 grpc_tls = -1 }`,
      ]);
      await until(
        `${datacenter} has the tokens`,
        () => send(host, "/v1/acl/tokens"),
        GATEWAY.slice(0, 8),
      );
      const flags = [`-address=${host}:8443`, `-wan-address=${host}:8443`, `-token=${GATEWAY}`];
      const agent = [
        `-http-addr=${host}:8500`,
        `-grpc-addr=${host}:8502`,
        `-admin-bind=${host}:19000`,
      ];
      const command = [
        ROLLCALL,
        "connect",
        "envoy",
        "-gateway=mesh",
        "-register",
        "-expose-servers",
      ];
      envoys.push(new Program([...command, ...flags, ...agent, "--", "--concurrency", "1"]));
    }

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
      expect(await send(server, `/v1/internal/federation-state/dc${to}?dc=dc${to}`)).toContain(
        gatewayOf(to),
      );
      expect((await send(server, `/v1/snapshot?dc=dc${to}`)).length).toBeGreaterThan(500);
    }
    await eventually(
      "gossip passes in both directions",
      async () =>
        JSON.parse(await send(serverOf(1), "/v1/agent/members?wan=1")) as { Status: number }[],
      (members) => members.filter(({ Status }) => Status === ALIVE).length === 2,
      LIMIT_MS,
    );
    // Coordinates travel only in packets.
    for (const from of [1, 2]) {
      const coordinates = () => send(serverOf(from), "/v1/coordinate/datacenters");
      await until(
        `dc${from} has received an ack`,
        coordinates,
        `"dc${3 - from}","AreaID":"wan","Coordinates":[{`,
      );
    }
  });
});
