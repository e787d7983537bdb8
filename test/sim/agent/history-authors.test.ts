/**
 * A caller cannot choose whether its changes are recorded, or whether they have an author.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { encodeTags } from "../../../src/gossip/serf/wire/index.ts";
import { encodeGossipMessage } from "../../../src/gossip/wire/index.ts";
import { startTestAgent } from "../../../src/agent/testkit.ts";
import { startWorld, type SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const ROOT = "11111111-1111-4111-8111-111111111111";
const HCL = `performance { raft_multiplier = 1 } disable_coordinates = true
  acl { enabled = true, default_policy = "deny", tokens { initial_management = "${ROOT}" } }`;

async function send(at: SimAgent, request: string, body = "", token = ROOT): Promise<string> {
  const response = await at.call(request.replace(" ", " /v1/"), body, token);
  expect(response.status, `${request}: ${response.body}`).toBe(200);
  return response.body;
}

/** Returns the changes of keys, oldest first. */
async function changesOf(at: SimAgent): Promise<string[]> {
  const { Changes } = JSON.parse(await send(at, "GET history?kind=key")) as {
    Changes: { Action: string; Name: string; Author?: { AccessorID: string } }[];
  };
  return Changes.toReversed().map(
    ({ Action, Name, Author }) =>
      `${Action} ${Name} by ${Author?.AccessorID ? "a token" : "nobody"}`,
  );
}

test("records a key whose TTL is longer than an hour, but not its renewal", async () => {
  await using agent = await startTestAgent(HCL);
  for (const value of ["1", "2", "2"]) {
    for (const path of ["long?ttl=87600h", "short?ttl=1h"]) {
      await send(agent, `PUT kv/${path}`, value);
    }
  }
  expect(await changesOf(agent)).toEqual(["created long by a token", "changed long by a token"]);
});

test("a delete by an expired session has the author of the session", async () => {
  await using agent = await startTestAgent(HCL);
  await agent.platform.clock.run(1000);
  await send(agent, "PUT kv/a", "1");
  const created = await send(agent, "PUT session/create", '{"Behavior":"delete","TTL":"10s"}');
  await send(agent, `PUT kv/a?acquire=${(JSON.parse(created) as { ID: string }).ID}`, "1");
  await agent.platform.clock.run(30_000);
  expect(await changesOf(agent)).toEqual(["created a by a token", "deleted a by a token"]);
});

test("a server that exists only in gossip stops neither authors nor keys with a TTL", async () => {
  await using cluster = await startWorld("s1 s2 s3", { hcl: HCL });
  const { clock, network } = cluster;
  const leader = await cluster.leader();
  await clock.run(1000);
  const [member] = JSON.parse(await send(leader, "GET agent/members")) as [
    { Tags: Record<string, string> },
  ];
  const { ft_pv: _preVote, rollcall: _version, ...tags } = member.Tags;
  const Meta = encodeTags({
    ...tags,
    id: "5e551011-0000-4000-8000-000000000001",
    build: "1.16.3:x",
  });
  const address = { Addr: Uint8Array.of(10, 0, 1, 1), Port: 8301 };
  const body = {
    Incarnation: 1,
    Node: "forged",
    ...address,
    Meta,
    Vsn: Uint8Array.of(1, 5, 2, 2, 5, 4),
  };
  await using socket = await network
    .at("10.0.1.1")
    .bindDatagram({ host: "10.0.1.1", port: 8301 }, () => {});
  socket.send(encodeGossipMessage({ kind: "alive", body }), { host: leader.host, port: 8301 });
  await clock.run(500);
  expect(await send(leader, "GET operator/raft/configuration")).toContain("forged");
  await send(leader, "PUT kv/a", "1");
  await send(leader, "PUT kv/b?ttl=10s", "1");
  expect(await changesOf(leader)).toEqual(["created a by a token"]);
});

test("a change at an agent has its caller as the author, or says that the caller is unknown", async () => {
  await using agent = await startTestAgent(HCL);
  await agent.platform.clock.run(1000);
  const tokenFor = async (Description: string): Promise<string> => {
    const body = JSON.stringify({ Description, ServiceIdentities: [{ ServiceName: "orders" }] });
    return (JSON.parse(await send(agent, "PUT acl/token", body)) as { SecretID: string }).SecretID;
  };
  const [owner, deploy] = [await tokenFor("owner"), await tokenFor("deploy")];
  const Check = { TTL: "10s", DeregisterCriticalServiceAfter: "1m", Status: "passing" };
  const register = () =>
    send(agent, "PUT agent/service/register", JSON.stringify({ Name: "orders", Check }), owner);
  await register();
  await send(agent, "PUT agent/service/maintenance/orders?enable=true", "", owner);
  await send(agent, "PUT agent/service/maintenance/orders?enable=false", "", deploy);
  await send(agent, "PUT agent/check/warn/service:orders", "", owner);
  await send(agent, "PUT agent/check/pass/service:orders", "", deploy);
  await send(agent, "PUT agent/service/deregister/orders", "", deploy);
  await register();
  await agent.platform.clock.run(120_000);
  const external = { Node: "db", Address: "10.0.0.9", Service: { Service: "orders" } };
  await send(agent, "PUT catalog/register", JSON.stringify(external));

  const { Changes } = JSON.parse(await send(agent, "GET history?service=orders")) as {
    Changes: (Record<"Kind" | "Action", string> & { Author?: Record<string, string> })[];
  };
  const rows = Changes.toReversed()
    .filter(({ Kind }) => Kind !== "node")
    .map(({ Kind, Action, Author }) =>
      [Kind, Action, Author?.["IsCallerUnknown"] ? "unknown" : Author?.["Description"]].join(" "),
    );
  expect(rows).toEqual([
    "service created owner",
    "check created owner",
    "check deleted deploy",
    "check changed owner",
    // The agent reports each status with the token of the check.
    "check changed unknown",
    "service deleted deploy",
    "service created owner",
    // The TTL expires, and later the agent deregisters the service.
    "check changed unknown",
    "service deleted unknown",
    "check deleted unknown",
    "service created Initial Management Token",
  ]);
});

test("a write that combines the changes of two callers names neither as its author", async () => {
  await using agent = await startTestAgent(HCL);
  await agent.platform.clock.run(1000);
  const body = JSON.stringify({ ServiceIdentities: [{ ServiceName: "orders" }] });
  const other = JSON.parse(await send(agent, "PUT acl/token", body)) as { SecretID: string };
  const Check = { TTL: "1h", Status: "passing" };
  const definition = (Port: number): string => JSON.stringify({ Name: "orders", Port, Check });
  await send(agent, "PUT agent/service/register", definition(1));
  const start = (path: string, body: string, token: string) =>
    agent.request(`PUT ${path}`, body, token);
  // The first request occupies the sync, so the next sync writes both other changes.
  await agent.platform.clock.until(
    Promise.all([
      start("/v1/agent/service/register", '{"Name":"first"}', ROOT),
      start("/v1/agent/service/register", definition(2), ROOT),
      start("/v1/agent/check/update/service:orders", '{"Status":"critical"}', other.SecretID),
    ]),
  );
  expect(JSON.parse(await send(agent, "GET history?service=orders&kind=check"))).toMatchObject({
    Changes: [{ Status: "critical", Author: { IsCallerUnknown: true } }],
  });
});
