/**
 * Real processes peer with each other: Rollcall with Rollcall, and with Consul 1.16.4 in both roles. `RECORD=1` rewrites the recording
 * that `src/server/peering/peer-stream.test.ts` replays.
 */
import { Resolver } from "node:dns/promises";
import { readFileSync, writeFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import type { PeeringInfo, Verification } from "../../src/model/index.ts";
import { nodePlatform } from "../../src/platform/node/index.ts";
import { RESOURCE_TYPE } from "../../src/server/peering/resources.ts";
import { dialWithToken, ROOT } from "../../src/server/peering/testkit.ts";
import { CONSUL_1_16 } from "../harness/consul-1.16.ts";
import {
  fetchLeader,
  ServerFleet,
  waitForLeader,
  type ServerSpec,
} from "../harness/server-fleet.ts";
import { eventually, http } from "../harness/testkit.ts";

const ACL = `-hcl=acl { enabled = true, default_policy = "deny", tokens { initial_management = "${ROOT}", default = "${ROOT}" } }`;
const WAIT_MS = 30_000;
const [ROLLCALL, CONSUL] = ["rollcall-1.16", "consul-1.16"] as const;
const RECORDING = new URL(
  "../../src/server/peering/testdata/consul-1.16-stream.json",
  import.meta.url,
);

let serverCount = 0;
const specOf = (name: string, implementation: ServerSpec["implementation"]): ServerSpec => ({
  name,
  implementation,
  address: `127.0.203.${(serverCount += 1)}`,
});

/** Repeats a request until it succeeds. */
async function send<T>({ address }: ServerSpec, method: string, path: string, body?: object) {
  const options = { method, ...(body && { body: JSON.stringify(body) }) };
  const request = () => http(address, `/v1/${path}`, options);
  const { body: text } = await eventually(path, request, ({ status }) => status === 200, WAIT_MS);
  return JSON.parse(text || "null") as T;
}

const tokenOf = (acceptor: ServerSpec, PeerName: string) =>
  send<{ PeeringToken: string }>(acceptor, "POST", "peering/token", { PeerName, Meta: { a: "b" } });

async function peer(acceptor: ServerSpec, dialer: ServerSpec): Promise<void> {
  const token = await tokenOf(acceptor, "west");
  await send(dialer, "POST", "peering/establish", { PeerName: "east", ...token });
  await waitForState(acceptor, "west", "ACTIVE");
  await waitForState(dialer, "east", "ACTIVE");
}

const waitForState = (server: ServerSpec, name: string, state: string) =>
  expect
    .poll(async () => (await send<PeeringInfo>(server, "GET", `peering/${name}`)).State, {
      timeout: WAIT_MS,
    })
    .toBe(state);

const register = (server: ServerSpec, Service: string, Status: string) =>
  send(server, "PUT", "catalog/register", {
    Node: "n1",
    Address: "10.0.0.1",
    Service: { Service, Port: 80 },
    Check: { CheckID: Service, ServiceID: Service, Status },
  });

function exportTo(server: ServerSpec, Peer: string, ...names: readonly string[]) {
  const Services = names.map((Name) => ({ Name, Consumers: [{ Peer }] }));
  return send(server, "PUT", "config", { Kind: "exported-services", Name: "default", Services });
}

async function statusesAt(server: ServerSpec, peerName: string): Promise<string> {
  type Entries = readonly { readonly Checks: readonly { readonly Status: string }[] }[];
  const entries = await send<Entries>(server, "GET", `health/service/web?peer=${peerName}`);
  return entries.flatMap(({ Checks }) => Checks.map(({ Status }) => Status)).join();
}

const waitForStatuses = (server: ServerSpec, peerName: string, statuses: string) =>
  expect
    .poll(() => statusesAt(server, peerName), { timeout: WAIT_MS, interval: 10 })
    .toBe(statuses);

function lookUp({ address }: ServerSpec, peerName: string): Promise<readonly string[]> {
  const resolver = new Resolver();
  resolver.setServers([`${address}:8600`]);
  return resolver.resolve4(`web.service.${peerName}.peer.consul`).catch(() => []);
}

test.for([
  { acceptor: ROLLCALL, dialer: ROLLCALL },
  { acceptor: CONSUL, dialer: ROLLCALL },
  { acceptor: ROLLCALL, dialer: CONSUL },
])(
  "$dialer dials $acceptor, and both find the exported services by HTTP and DNS",
  { timeout: 240_000 },
  async ({ acceptor, dialer }, { skip }) => {
    if (acceptor !== dialer && CONSUL_1_16 === undefined) skip("CONSUL_1_16 is not set");
    await using fleet = new ServerFleet([ACL, "-bootstrap"]);
    const [east, west] = [specOf("east", acceptor), specOf("west", dialer)];
    for (const spec of [east, west]) fleet.start(spec, [`-datacenter=${spec.name}`]);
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
      const startedAt = performance.now();
      await register(from, "web", "critical");
      await waitForStatuses(to, from.name, "critical");
      const delayMs = Math.round(performance.now() - startedAt);
      console.log(`${to.implementation} follows ${from.implementation} within ${delayMs} ms`);
      if (process.env["FULL_SIZE"] === "1") expect(delayMs).toBeLessThan(2000);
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
        await expect.poll(() => send(spec, "GET", "peerings"), { timeout: WAIT_MS }).toEqual([]);
      }
      await peer(east, west);
    }
  },
);

describe.skipIf(CONSUL_1_16 === undefined)("with Consul 1.16.4", () => {
  test.each(["east", "west"])(
    "servers of both programs continue each other's peering as %s, and all agents reach it",
    { timeout: 300_000 },
    async (name) => {
      await using fleet = new ServerFleet([ACL]);
      const [consul, rollcall] = [specOf("consul", CONSUL), specOf("rollcall", ROLLCALL)];
      const clients = [specOf("c1", CONSUL), specOf("c2", ROLLCALL)];
      const other = specOf("other", CONSUL);
      const patient =
        '-hcl=performance { raft_multiplier = 3 } autopilot { server_stabilization_time = "1s" }';
      const join = `-retry-join=${consul.address}`;
      fleet.start(consul, ["-bootstrap", patient]);
      fleet.start(rollcall, [join, patient]);
      fleet.start(other, ["-bootstrap"]);
      for (const client of clients) fleet.startClient(client, [ACL, join]);
      const voters = async () =>
        JSON.stringify(await send(consul, "GET", "operator/raft/configuration")).match(
          /"Voter":true/g,
        )?.length;
      await expect.poll(voters, { timeout: WAIT_MS }).toBe(2);
      const otherName = name === "east" ? "west" : "east";
      const peerThrough = (agent: ServerSpec) =>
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
            if ((await fetchLeader(leader.address)) === leader.address) return true;
            await send(follower, "POST", "operator/raft/transfer-leader");
            return (await waitForLeader([consul.address, rollcall.address])) === leader.address;
          },
          Boolean,
          WAIT_MS,
        );
        for (const server of [other, leader]) await register(server, "web", status);
        await waitForStatuses(leader, otherName, status);
        await waitForStatuses(other, name, status);
        for (const agent of [follower, ...clients]) await peerThrough(agent);
        const { Servers } = await send<Verification>(rollcall, "PUT", "operator/verify");
        expect(Servers).toMatchObject([{ Status: "equal" }, { Status: "equal" }]);
      }
    },
  );

  test("the recording has the resources that Consul sends", { timeout: 120_000 }, async () => {
    const recording = JSON.parse(readFileSync(RECORDING, "utf8")) as {
      readonly writes: readonly (readonly [path: string, body: object])[];
      readonly resources: readonly { readonly ID: string }[];
    };
    await using fleet = new ServerFleet(["-bootstrap", "-datacenter=east"]);
    const east = specOf("east", CONSUL);
    fleet.start(east, [
      '-hcl=connect { ca_config { cluster_id = "11111111-2222-3333-4444-555555555555" } }',
    ]);
    for (const [path, body] of recording.writes) await send(east, "PUT", path, body);
    const { PeeringToken } = await tokenOf(east, "west");
    using peerOfTest = await eventually(
      "a certificate",
      () => dialWithToken(nodePlatform(), PeeringToken),
      Boolean,
    );
    const stream = peerOfTest.open();
    for (const Type of Object.values(RESOURCE_TYPE)) stream.send({ Request: { Type } });
    const latest = () =>
      new Map(
        stream.received.flatMap(({ Response }) => (Response ? [[Response.ID, Response]] : [])),
      );
    const ids = recording.resources.map(({ ID }) => ID);
    await expect.poll(() => [...latest().keys()].toSorted(), { timeout: WAIT_MS }).toEqual(ids);
    if (process.env["RECORD"] !== "1") return;
    const resources = ids.map((ID) => {
      const { Type, Value = "" } = latest().get(ID)?.Resource ?? {};
      return { ID, Type, Value: Buffer.from(Value).toString("base64") };
    });
    writeFileSync(RECORDING, `${JSON.stringify({ ...recording, resources }, null, 1)}\n`);
  });
});
