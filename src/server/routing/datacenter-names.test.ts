/** Agents convert their datacenter's name to lower case, and users may type it in any case. */
import { expect, test } from "vitest";
import { startWorld } from "../../agent/simulation/world.testkit.ts";
import { runCli } from "../../cli/run-cli.ts";
import { createTestHost } from "../../cli/testkit.ts";
import "../../cli/status/status.ts";

const ROOT = "11111111-1111-4111-8111-111111111111";
const ACLS = `acl { enabled = true, default_policy = "deny", tokens { initial_management = "${ROOT}" } }`;

test("requests and records of a datacenter can name it in any case", { tags: "ci" }, async () => {
  await using world = await startWorld("s1", {
    dc: "East",
    hcl: `${ACLS} connect { enabled = true }`,
  });
  const agent = await world.leader();
  await world.clock.run(3000);
  const send = (line: string, body?: object, token = ROOT) =>
    world.clock.until(agent.request(line.replace(" ", " /v1/"), body, token));
  const expectIn = async (text: string, ...request: Parameters<typeof send>) =>
    expect.soft((await send(...request)).body, request[0]).toContain(text);

  await expectIn("s1", "GET catalog/nodes?dc=East");
  await expectIn("s1", "GET catalog/nodes?datacenter=EAST");
  const node = { Datacenter: "East", Node: "n", Address: "10.9.9.9" };
  await expectIn("true", "PUT catalog/register", node);
  await expectIn("true", "PUT catalog/deregister", node);
  await expectIn("web.default.east.", "GET discovery-chain/web?compile-dc=East");

  const Failover = { "*": { Datacenters: ["West"] } };
  await send("PUT config", { Kind: "service-resolver", Name: "db", Failover });
  await expectIn("db.default.west.", "GET discovery-chain/db");
  await send("PUT config", {
    Kind: "service-resolver",
    Name: "db",
    Redirect: { Datacenter: "West" },
  });
  await expectIn("db.default.west.", "GET discovery-chain/db");
  const Proxy = {
    DestinationServiceName: "a",
    Upstreams: [{ DestinationName: "b", Datacenter: "West", LocalBindPort: 9 }],
  };
  await send("PUT agent/service/register", { Kind: "connect-proxy", Name: "p", Port: 8, Proxy });
  await expectIn("west", "GET agent/service/p");

  const Rules = 'node "s1" { policy = "read" }';
  await send("PUT acl/policy", { Name: "p", Rules, Datacenters: ["East"] });
  for (const links of [
    { Policies: [{ Name: "p" }] },
    { ServiceIdentities: [{ ServiceName: "web", Datacenters: ["East"] }] },
    { NodeIdentities: [{ NodeName: "s1", Datacenter: "East" }] },
  ]) {
    const { SecretID } = await agent.json<{ SecretID: string }>("PUT /v1/acl/token", links, ROOT);
    await expectIn("s1", "GET catalog/nodes", undefined, SecretID);
  }

  const status = async (name: string) => {
    const { host, output } = createTestHost(agent.platform);
    const flags = [`-http-addr=${agent.host}:8500`, `-token=${ROOT}`, `-datacenter=${name}`];
    await world.clock.until(runCli(["status", ...flags], host));
    return output;
  };
  expect(await status("East")).toEqual(await status("east"));
});

test("a prepared query fails over to a datacenter in any case", { tags: "ci" }, async () => {
  await using world = await startWorld("s1", { dc: "East" });
  const east = await world.leader();
  const [west] = await world.start("s2", { dc: "West" });
  await world.clock.run(20_000);
  await west.json("PUT /v1/agent/service/register", { Name: "web" });
  const Service = { Service: "web", Failover: { Datacenters: ["West"] } };
  await east.json("POST /v1/query", { Name: "q", Service });
  expect(await east.json("GET /v1/query/q/execute")).toMatchObject({ Datacenter: "west" });
});
