/**
 * A recording covers the whole path of a program's requests: a client agent, the leader, and
 * followers with stale reads.
 */
import { expect, test } from "vitest";
import { startWorld, type SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const ROOT = "11111111-2222-4333-8444-555555555555";
const ACCESSOR = "5e551011-0000-4000-8000-000000000001";
const BROAD = "5e551011-0000-4000-8000-000000000002";
const NARROW = "5e551011-0000-4000-8000-000000000003";
const HCL = `
  acl { enabled = true default_policy = "deny" tokens { initial_management = "${ROOT}" } }
  performance { raft_multiplier = 1 }`;

async function send(at: SimAgent, request: string, token: string, body?: unknown) {
  const response = await at.call(request, body, token);
  return `${response.status} ${response.body}`;
}

/** Sends what a program would send. Each key is read on only one server. */
async function runProgram(
  client: SimAgent,
  servers: readonly SimAgent[],
  token: string,
): Promise<readonly string[]> {
  const answers = [
    await send(client, "PUT /v1/agent/service/register", token, { Name: "web", Port: 80 }),
    await send(client, "GET /v1/agent/self", token).then((body) => body.slice(0, 20)),
    await send(client, "PUT /v1/kv/app/color", token, "blue"),
    await send(client, "GET /v1/kv/config/?recurse&keys", token),
  ];
  for (const server of servers) {
    answers.push(await send(server, `GET /v1/kv/only/${server.name}?stale&raw`, token));
    answers.push(await send(server, "GET /v1/health/service/consul?stale", token));
  }
  return answers;
}

test("records what a token uses on any agent, as a policy with which the same requests succeed", async () => {
  await using world = await startWorld("s1 s2 s3", { hcl: HCL });
  const agents = world.servers;
  const { clock } = world;
  const leader = await world.leader();
  const client = await world.startClient(HCL);

  const createToken = async (token: object, Rules: string, Name: string): Promise<void> => {
    expect(await send(leader, "PUT /v1/acl/policy", ROOT, { Name, Rules })).toMatch(/^200/);
    const created = { ...token, Policies: [{ Name }] };
    expect(await send(leader, "PUT /v1/acl/token", ROOT, created)).toMatch(/^200/);
  };
  const kinds = ["key", "service", "node", "agent", "session"];
  const everything = kinds.map((kind) => `${kind}_prefix "" { policy = "write" }`).join("\n");
  await createToken({ AccessorID: ACCESSOR, SecretID: BROAD }, everything, "broad");
  for (const key of ["config/a", "other", ...agents.map(({ name }) => `only/${name}`)]) {
    await send(leader, `PUT /v1/kv/${key}`, ROOT, key);
  }
  await clock.run(1000);

  const record = `PUT /v1/acl/record/${ACCESSOR}?for=30s`;
  expect(await send(client, record, BROAD)).toContain("lacks permission");
  expect(await send(client, "PUT /v1/acl/record/5e551011", ROOT)).toMatch(/^(?:403|500)/);
  expect(await send(client, record, ROOT)).toMatch(/^200/);
  const answers = await runProgram(client, agents, BROAD);
  expect(answers.filter((answer) => !answer.startsWith("200"))).toEqual([]);
  const recording = JSON.parse((await send(client, record, ROOT)).slice(4)) as {
    readonly Rules: string;
  };
  expect(recording).toEqual({
    AccessorID: ACCESSOR,
    Rules: `agent "c1" { policy = "read" }
key "app/color" { policy = "write" }
key_prefix "config/" { policy = "read" }
key "only/s1" { policy = "read" }
key "only/s2" { policy = "read" }
key "only/s3" { policy = "read" }
node_prefix "" { policy = "read" }
service "consul" { policy = "read" }
service "web" { policy = "write" }
`,
    Folded: [],
    Agents: ["s1", "s2", "s3", "c1"],
    Missing: {},
  });

  await createToken({ SecretID: NARROW }, recording.Rules, "narrow");
  await clock.run(1000);
  expect(await runProgram(client, agents, NARROW)).toEqual(answers);
  expect(await send(leader, "GET /v1/kv/other", NARROW)).toContain("lacks permission");
});

test("names the servers that do not record", async () => {
  await using world = await startWorld("s1 s2 s3", { hcl: HCL });
  const agents = world.servers;
  const leader = await world.leader();
  const lost = agents.find((agent) => agent !== leader) ?? leader;
  await leader.call("PUT /v1/kv/a", "x", ROOT);
  world.network.links.partition(
    [lost.host],
    agents.filter((agent) => agent !== lost).map(({ host }) => host),
  );
  const { body } = await leader.call("PUT /v1/acl/record/anonymous", undefined, ROOT);
  const { Agents, Missing } = JSON.parse(body) as { Agents: string[]; Missing: object };
  expect(Agents).toHaveLength(2);
  expect(Object.keys(Missing)).toEqual([lost.name]);
});
