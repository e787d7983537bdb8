/** Changes to an agent through other agents, with simulated clusters and access control. */
import { expect, test } from "vitest";
import { testConfig } from "../../config/testkit.ts";
import { AGENT_TASK_QUERY, ZERO_AGENT_TASK } from "../../model/index.ts";
import { noLogger } from "../../platform/index.ts";
import type { Delegate } from "../../rpc/index.ts";
import { AgentTasks } from "./agent-tasks.ts";
import { localAgentUnderTest } from "../testkit.ts";
import { startWorld, type SimAgent } from "../simulation/world.testkit.ts";

const ROOT = "11111111-2222-4333-8444-555555555555";
const OF_WEB = "22222222-2222-4333-8444-555555555555";
const ACLS = `acl { enabled = true default_policy = "deny" tokens { master = "${ROOT}" agent = "${ROOT}" } }`;

/** Three servers. The second one, which does not lead, has the services web and db. */
async function setUp(receiver: "another" | "the same" = "another") {
  const cluster = await startWorld("s1 s2 s3", { hcl: ACLS });
  const leader = await cluster.leader();
  const [owner, other] = cluster.servers.filter((agent) => agent !== leader) as [
    SimAgent,
    SimAgent,
  ];
  const send = (agent: SimAgent, path: string, body?: object, token = ROOT) =>
    agent.call(`${body === undefined ? "GET" : "PUT"} /v1/${path}`, body, token);
  const Rules = 'service "web" { policy = "write" } node_prefix "" { policy = "read" }';
  while ((await send(leader, "acl/policy", { Name: "web", Rules })).status !== 200) {
    await cluster.clock.run(100);
  }
  await send(leader, "acl/token", { SecretID: OF_WEB, Policies: [{ Name: "web" }] });
  for (const Name of ["web", "db"]) await send(owner, "agent/service/register", { Name });
  return {
    cluster,
    owner,
    /** Sends the change to the owner, or to an agent that neither leads nor has the service. */
    change: (body: object, token = OF_WEB, node = owner.name) =>
      send(
        receiver === "another" ? other : owner,
        `internal/ui/agent/${node}`,
        { Reason: "", ...body },
        token,
      ),
    /** Returns the services of the owner in the catalog, with the notes of their maintenance. */
    async catalog(): Promise<string> {
      const { body } = await send(other, `internal/ui/node/${owner.name}?consistent`);
      const { Services, Checks } = JSON.parse(body) as {
        Services: { ID: string }[];
        Checks: { CheckID: string; Notes: string }[];
      };
      const maintenance = Checks.filter(({ CheckID }) => CheckID.includes("maintenance"));
      const notes = maintenance.map(({ CheckID, Notes }) => `${CheckID}=${Notes}`);
      const ids = Services.map(({ ID }) => ID).filter((id) => id !== "consul");
      return [...ids, ...notes].toSorted().join(" ");
    },
  };
}

test.for(["another", "the same"] as const)(
  "changes services and the maintenance mode of %s agent, if the token may",
  { tags: "ci" },
  async (receiver) => {
    const { cluster, owner, change, catalog } = await setUp(receiver);
    await using _cluster = cluster;
    const start = { Action: "start-maintenance", Reason: "disk" };
    const done = { status: 200 };
    const denied = { status: 403 };
    expect(await change({ ...start, ServiceID: "web" })).toMatchObject(done);
    expect(await catalog()).toBe("_service_maintenance:web=disk db web");
    expect(await change({ ...start, ServiceID: "db" })).toMatchObject(denied);
    expect(await change({ ...start, ServiceID: "" })).toMatchObject(denied);
    expect(await change({ Action: "deregister", ServiceID: "db" })).toMatchObject(denied);
    for (const invalid of [{ Action: "restart", ServiceID: "web" }, { Action: "deregister" }]) {
      expect(await change(invalid, ROOT)).toMatchObject({ status: 500 });
    }
    expect(await catalog()).toBe("_service_maintenance:web=disk db web");

    expect(await change({ Action: "end-maintenance", ServiceID: "web" })).toMatchObject(done);
    expect(await change({ ...start, ServiceID: "" }, ROOT)).toMatchObject(done);
    expect(await catalog()).toBe("_node_maintenance=disk db web");
    expect(await change({ Action: "deregister", ServiceID: "web" })).toMatchObject(done);
    // The agent would register the service again if only the catalog had changed.
    await cluster.clock.run(5 * 60_000);
    expect(await catalog()).toBe("_node_maintenance=disk db");
    if (receiver === "the same") return;

    await cluster.clock.until(owner.stop());
    const failed = await change({ Action: "deregister", ServiceID: "db" }, ROOT);
    expect(failed).toMatchObject({ status: 500 });
    expect(failed.body).toContain(`The agent on ${owner.name} does not accept changes`);
  },
);

test.each([
  ["for this node", AGENT_TASK_QUERY, "n1", ["AgentTask.Next"]],
  ["for all nodes", AGENT_TASK_QUERY, "", []],
  ["with another name", "deploy", "n1", []],
])("a gossip query %s changes nothing by itself", async (_, name, payload, expected) => {
  const { state, services, platform } = localAgentUnderTest();
  const calls: string[] = [];
  const delegate = {
    call: async (method: string) => {
      calls.push(method);
      return ZERO_AGENT_TASK;
    },
  } as unknown as Delegate;
  const config = () => ({ ...testConfig, nodeName: "n1" });
  const tasks = new AgentTasks({ logger: noLogger, state, services, delegate, config });
  tasks.notify({ name, payload: Buffer.from(payload) });
  await platform.clock.run(1000);
  expect(calls).toEqual(expected);
  expect([...state.checks.keys()]).toEqual([]);
});
