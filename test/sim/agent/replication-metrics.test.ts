/** The gauges of the replication from the primary datacenter. */
import { expect, test } from "vitest";
import { simWorld, type SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const settings = (acl: string): string => `primary_datacenter = "dc1"
  telemetry { prometheus_retention_time = "1h", disable_hostname = true }
  acl { enabled = true, ${acl} }`;
const SUBJECTS = ["acl_policies", "acl_roles", "acl_tokens", "config_entries"];

test("the leader of a secondary datacenter reports whether each replication works", async () => {
  await using world = simWorld();
  const [primary] = await world.start("s1", {
    hcl: settings('tokens { initial_management = "root" }'),
  });
  const hcl = settings('enable_token_replication = true, tokens { replication = "root" }');
  const [secondary] = await world.start("s2", { dc: "dc2", hcl });
  const gauges = async (agent: SimAgent, kind: string): Promise<string[]> => {
    const { body } = await agent.call("GET /v1/agent/metrics?format=prometheus");
    expect(body).toContain("consul_server_isLeader 1");
    return body.match(new RegExp(`(?<=^consul_leader_replication_)\\w+_${kind} .*`, "gm")) ?? [];
  };
  const statuses = (value: number) => SUBJECTS.map((subject) => `${subject}_status ${value}`);

  await world.clock.run(60_000);
  expect(await gauges(secondary, "status")).toEqual(statuses(1));
  expect(await gauges(secondary, "index")).toEqual(
    SUBJECTS.map((subject) => expect.stringMatching(`^${subject}_index [1-9]`) as string),
  );
  expect(await gauges(primary, "status")).toEqual([]);

  const partition = world.network.links.partition([secondary.host], [primary.host]);
  await world.clock.run(120_000);
  expect(await gauges(secondary, "status")).toEqual(statuses(0));
  partition[Symbol.dispose]();
  await world.clock.run(180_000);
  expect(await gauges(secondary, "status")).toEqual(statuses(1));
});
