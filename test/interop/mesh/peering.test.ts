/**
 * Real processes peer with each other: Rollcall with Rollcall, and with Consul 1.16.4 in both
 * roles. `RECORD=1` rewrites the recording that `src/server/peering/peer-stream.test.ts` replays.
 *
 * @module-tag extended
 */
import { Resolver } from "node:dns/promises";
import { readFileSync, writeFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import type { PeeringInfo, Verification } from "../../../src/model/index.ts";
import { nodePlatform } from "../../../src/platform/node/index.ts";
import { RESOURCE_TYPE } from "../../../src/server/peering/resources.ts";
import { dialWithToken, ROOT } from "../../../src/server/peering/testkit.ts";
import { eventually, startCluster, tagsOf, type AgentProcess } from "../harness/index.ts";
import { waitForMesh, waitForPeeringCertificate } from "./mesh-agent.ts";

const ACL = `-hcl=acl { enabled = true, default_policy = "deny", tokens { initial_management = "${ROOT}", default = "${ROOT}" } }`;
const [ROLLCALL, CONSUL] = ["rollcall", "consul-1.16"] as const;
const RECORDING = new URL(
  "../../../src/server/peering/testdata/consul-1.16-stream.json",
  import.meta.url,
);

async function send<T>(agent: AgentProcess, method: string, path: string, json?: object) {
  const { status, body } = await agent.request(`/v1/${path}`, {
    method,
    ...(json && { body: JSON.stringify(json) }),
  });
  if (status !== 200) throw new Error(`${method} ${path} at ${agent.name}: ${body}`);
  return JSON.parse(body || "null") as T;
}

/** Starts a datacenter of one server, which also has that name. */
async function startPeer(
  name: string,
  implementation: AgentProcess["implementation"],
  flags = [ACL],
): Promise<AgentProcess> {
  const cluster = await startCluster({
    dc: name,
    servers: [{ name, implementation }],
    flags,
  });
  const server = cluster.agent(name);
  await waitForMesh(server);
  await waitForPeeringCertificate(server);
  return server;
}

const tokenOf = (acceptor: AgentProcess, PeerName: string) =>
  send<{ PeeringToken: string }>(acceptor, "POST", "peering/token", { PeerName, Meta: { a: "b" } });

async function peer(acceptor: AgentProcess, dialer: AgentProcess): Promise<void> {
  const token = await tokenOf(acceptor, "west");
  await send(dialer, "POST", "peering/establish", { PeerName: "east", ...token });
  await waitForState(acceptor, "west", "ACTIVE");
  await waitForState(dialer, "east", "ACTIVE");
}

const waitForState = (server: AgentProcess, name: string, state: string) =>
  expect
    .poll(async () => (await send<PeeringInfo>(server, "GET", `peering/${name}`)).State)
    .toBe(state);

const register = (server: AgentProcess, Service: string, Status: string) =>
  send(server, "PUT", "catalog/register", {
    Node: "n1",
    Address: "10.0.0.1",
    Service: { Service, Port: 80 },
    Check: { CheckID: Service, ServiceID: Service, Status },
  });

function exportTo(server: AgentProcess, Peer: string, ...names: readonly string[]) {
  const Services = names.map((Name) => ({ Name, Consumers: [{ Peer }] }));
  return send(server, "PUT", "config", { Kind: "exported-services", Name: "default", Services });
}

async function statusesAt(server: AgentProcess, peerName: string): Promise<string> {
  type Entries = readonly { readonly Checks: readonly { readonly Status: string }[] }[];
  const entries = await send<Entries>(server, "GET", `health/service/web?peer=${peerName}`);
  return entries.flatMap(({ Checks }) => Checks.map(({ Status }) => Status)).join();
}

const waitForStatuses = (server: AgentProcess, peerName: string, statuses: string) =>
  expect.poll(() => statusesAt(server, peerName)).toBe(statuses);

function lookUp({ address }: AgentProcess, peerName: string): Promise<readonly string[]> {
  const resolver = new Resolver();
  resolver.setServers([`${address}:8600`]);
  return resolver.resolve4(`web.service.${peerName}.peer.consul`).catch(() => []);
}

for (const [acceptor, dialer] of [
  [ROLLCALL, ROLLCALL],
  [CONSUL, ROLLCALL],
  [ROLLCALL, CONSUL],
] as const) {
  test(
    `${dialer} dials ${acceptor}, and both find the exported services by HTTP and DNS`,
    { tags: tagsOf(acceptor, dialer) },
    async () => {
      await using east = await startPeer("east", acceptor);
      await using west = await startPeer("west", dialer);
      await peer(east, west);
      for (const [from, to] of [
        [east, west],
        [west, east],
      ] as const) {
        for (const name of ["web", "secret"]) await register(from, name, "passing");
        await exportTo(from, to.name, "web");
        await waitForStatuses(to, from.name, "passing");
        expect(await lookUp(to, from.name)).toEqual(["10.0.0.1"]);
        expect(await send(to, "GET", `internal/ui/services?peer=${from.name}`)).toMatchObject([
          { Name: "web" },
        ]);
        await register(from, "web", "critical");
        await waitForStatuses(to, from.name, "critical");
        expect(await lookUp(to, from.name)).toEqual([]);
        await exportTo(from, to.name);
        await waitForStatuses(to, from.name, "");
        await exportTo(from, to.name, "*");
        await waitForStatuses(to, from.name, "critical");
      }
      // A new token replaces the secret. Then each role deletes the peering once.
      await peer(east, west);
      for (const [from, to] of [
        [east, west],
        [west, east],
      ] as const) {
        await waitForStatuses(to, from.name, "critical");
        await waitForState(from, to.name, "ACTIVE");
        await send(from, "DELETE", `peering/${to.name}`);
        await waitForState(to, from.name, "TERMINATED");
        await waitForStatuses(to, from.name, "");
        await waitForStatuses(from, to.name, "");
        if (from === west) return;
        await send(to, "DELETE", `peering/${from.name}`);
        for (const spec of [east, west]) {
          await expect.poll(() => send(spec, "GET", "peerings")).toEqual([]);
        }
        await peer(east, west);
      }
    },
  );
}

describe("with Consul 1.16.4", { tags: tagsOf(CONSUL) }, () => {
  test.each(["east", "west"])(
    "servers of both programs continue each other's peering as %s, and all agents reach it",
    async (name) => {
      await using cluster = await startCluster({
        bootstrap: "first",
        servers: [CONSUL, ROLLCALL],
        clients: [CONSUL, ROLLCALL],
        flags: [ACL],
        serverFlags: [
          '-hcl=performance { raft_multiplier = 5 } autopilot { server_stabilization_time = "1s" }',
        ],
      });
      const [consul, rollcall] = [cluster.agent("s1"), cluster.agent("s2")];
      await using other = await startPeer("dc1", CONSUL);
      await waitForMesh(consul);
      await cluster.waitForVoters();
      for (const server of cluster.servers) await waitForPeeringCertificate(server);
      const otherName = name === "east" ? "west" : "east";
      const peerThrough = (agent: AgentProcess) =>
        name === "east" ? peer(agent, other) : peer(other, agent);
      await peerThrough(rollcall);
      await exportTo(other, name, "web");
      await exportTo(consul, otherName, "web");
      for (const [leader, follower, status] of [
        [rollcall, consul, "passing"],
        [consul, rollcall, "warning"],
      ] as const) {
        await eventually(
          "the leader changes",
          async () => {
            if ((await cluster.waitForLeader()) === leader) return true;
            await send(follower, "POST", "operator/raft/transfer-leader");
            return (await cluster.waitForLeader()) === leader;
          },
          Boolean,
        );
        for (const server of [other, leader]) await register(server, "web", status);
        await waitForStatuses(leader, otherName, status);
        await waitForStatuses(other, name, status);
        for (const agent of [follower, ...cluster.clients]) await peerThrough(agent);
        const { Servers } = await send<Verification>(rollcall, "PUT", "operator/verify");
        expect(Servers).toMatchObject([{ Status: "equal" }, { Status: "equal" }]);
      }
    },
  );

  test("the recording has the resources that Consul sends", async () => {
    const recording = JSON.parse(readFileSync(RECORDING, "utf8")) as {
      readonly writes: readonly (readonly [path: string, body: object])[];
      readonly resources: readonly { readonly ID: string }[];
    };
    await using east = await startPeer("east", CONSUL, [
      '-hcl=connect { ca_config { cluster_id = "11111111-2222-3333-4444-555555555555" } }',
    ]);
    for (const [path, body] of recording.writes) await send(east, "PUT", path, body);
    const { PeeringToken } = await tokenOf(east, "west");
    using peerOfTest = await dialWithToken(nodePlatform(), PeeringToken);
    const stream = peerOfTest.open();
    for (const Type of Object.values(RESOURCE_TYPE)) stream.send({ Request: { Type } });
    const latest = () =>
      new Map(
        stream.received.flatMap(({ Response }) => (Response ? [[Response.ID, Response]] : [])),
      );
    const ids = recording.resources.map(({ ID }) => ID);
    await expect.poll(() => [...latest().keys()].toSorted()).toEqual(ids);
    if (process.env["RECORD"] !== "1") return;
    const resources = ids.map((ID) => {
      const { Type, Value = "" } = latest().get(ID)?.Resource ?? {};
      return { ID, Type, Value: Buffer.from(Value).toString("base64") };
    });
    writeFileSync(RECORDING, `${JSON.stringify({ ...recording, resources }, null, 1)}\n`);
  });
});
