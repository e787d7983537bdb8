/**
 * Two agents with one name. Complete agents in virtual time.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { simulatedMachines } from "./testkit.ts";

const [SERVER, FIRST, SECOND] = ["10.0.0.1", "10.0.1.1", "10.0.1.2"];
const ROOT = "11111111-1111-4111-8111-111111111111";
const TOKEN = "22222222-2222-4222-8222-222222222222";
const RULES = `node "app" { policy = "write" } node "APP" { policy = "write" } service_prefix "" { policy = "write" }`;
const aclOf = (tokens: string): string =>
  `acl { enabled = true, default_policy = "deny", tokens { ${tokens} } }`;
const clientWith = (service: string, { hasAcls = true } = {}): string => `retry_join = ["${SERVER}"]
  ${hasAcls ? aclOf(`agent = "${TOKEN}", default = "${TOKEN}"`) : ""}
  service { name = "${service}" }
  check { id = "${service}-disk", name = "disk", ttl = "24h", status = "passing" }`;

/**
 * Starts a server, and the client `app` with the service `web` and a session. With ACLs, clients
 * have the least token.
 */
async function startDatacenter({ hasAcls = true } = {}) {
  const dc = simulatedMachines("names");
  const acl = aclOf(`initial_management = "${ROOT}", agent = "${ROOT}"`);
  await dc.start(SERVER, "s", `server = true, bootstrap = true\n${hasAcls ? acl : ""}`);
  await dc.clock.run(15_000);
  const put = (path: string, body: object) =>
    dc.send(SERVER, `PUT ${path}`, JSON.stringify(body), ROOT);
  if (hasAcls) {
    await put("/v1/acl/policy", { Name: "app", Rules: RULES });
    await put("/v1/acl/token", { SecretID: TOKEN, Policies: [{ Name: "app" }] });
  }
  await dc.start(FIRST, "app", clientWith("web", { hasAcls }));
  await dc.clock.run(10_000);
  await put("/v1/session/create", { Node: "app", NodeChecks: ["web-disk"] });
  type Listed = { Node: { Address: string }; Services: object };
  const read = (path: string) => dc.get<unknown>(SERVER, path, ROOT);
  return {
    ...dc,
    put,
    /** Returns the records of the node with their indexes, which change with each write. */
    records: async () => [
      await read("/v1/catalog/node/app"),
      await read("/v1/health/node/app"),
      await read("/v1/session/node/app"),
    ],
    node: async () => {
      const { Node, Services } = (await read("/v1/catalog/node/app")) as Listed;
      return `${Node.Address} ${Object.keys(Services).join()}`;
    },
    conflicts: async () =>
      (await dc.members(SERVER, ROOT))
        .filter(({ Status, Tags }) => Status === 1 && "conflict" in Tags)
        .map(({ Addr, Tags }) => `${Addr} ${Tags["conflict"]}`),
  };
}

const SECOND_AGENTS = [
  ["the same name", "app", false],
  ["the name in another case", "APP", false],
  ["a copy of the disk", "app", true],
] as const;

test.each(SECOND_AGENTS)(
  "a second agent with %s changes nothing of the node, also when it leaves",
  async (_, name, isClone) => {
    // Only an agent without a token deregisters services before it registers its node.
    await using dc = await startDatacenter({ hasAcls: false });
    const before = await dc.records();
    expect(before[2]).toHaveLength(1);
    if (isClone) await dc.copyDisk(FIRST, SECOND);
    await dc.start(SECOND, name, clientWith("api", { hasAcls: false }));
    await dc.clock.run(20_000);
    await dc.send(SECOND, "PUT /v1/agent/service/register", '{"Name": "web", "Port": 1}');
    await dc.send(SECOND, "PUT /v1/agent/service/deregister/web");
    await dc.clock.run(130_000);
    expect(await dc.records()).toEqual(before);
    expect(await dc.conflicts()).toContain(`${FIRST} ${SECOND}:8301`);
    expect(dc.log(FIRST)).toMatch(/Another running agent has the same node name.*10\.0\.1\.2:8301/);
    expect(dc.log(SECOND)).toContain(`The node 'app' belongs to the agent at ${FIRST}`);
    expect(dc.log(SECOND)).toContain("give this agent a different node_name");

    await dc.clock.until(dc.agentAt(SECOND).agent.leave());
    if (name === "app") expect(dc.log(SECOND)).toContain("This agent is stopping without leaving");
    await dc.stop(SECOND);
    await dc.clock.run(50_000);
    expect(await dc.records()).toEqual(before);
    expect(await dc.conflicts()).toEqual([]);
  },
);

test.each(SECOND_AGENTS)(
  "the first agent keeps writing beside one with %s, which gets the node after the first has died",
  async (_, name, isClone) => {
    await using dc = await startDatacenter();
    if (isClone) await dc.copyDisk(FIRST, SECOND);
    await dc.start(SECOND, name, clientWith("api"));
    await dc.clock.run(20_000);
    await dc.send(FIRST, "PUT /v1/agent/service/register", '{"Name": "db"}');
    expect(await dc.node()).toBe(`${FIRST} db,web`);
    await dc.stop(FIRST);
    await dc.clock.run(120_000);
    expect(await dc.node()).toBe(`${SECOND} api`);
    expect(await dc.conflicts()).toEqual([]);
  },
);

test("a clone that learns of a server before it learns of the original changes nothing", async () => {
  await using dc = await startDatacenter({ hasAcls: false });
  const before = await dc.records();
  const ID = dc.agentAt(FIRST).agent.nodeId;
  const OTHER = "10.0.1.3";
  await dc.start(OTHER, "other", "");
  await dc.start(SECOND, "app", `node_id = "${ID}", retry_join = ["${OTHER}"]`);
  await dc.clock.run(1000);

  // The other agent gossips about the server, but not about a second member with the name `app`.
  await dc.send(OTHER, `PUT /v1/agent/join/${SERVER}`);
  await dc.clock.run(10_000);
  expect(await dc.records()).toEqual(before);
  expect(dc.log(SECOND)).toContain(`The node 'app' belongs to the agent at ${FIRST}`);
});

test("an agent that has moved is no conflict, also if another agent gets its former address", async () => {
  await using dc = await startDatacenter();
  await dc.stop(FIRST);
  await dc.copyDisk(FIRST, SECOND);
  dc.eraseDisk(FIRST);
  await dc.start(FIRST, "other", `retry_join = ["${SERVER}"]`);
  await dc.start(SECOND, "app", clientWith("api"));
  await dc.clock.run(45_000);
  expect(await dc.node()).toBe(`${SECOND} api`);
  expect(dc.log(SECOND)).not.toContain("Another running agent");
});

test("an agent repairs an address that a caller of the catalog has written", async () => {
  await using dc = await startDatacenter();
  const ID = dc.agentAt(FIRST).agent.nodeId;
  await dc.put("/v1/catalog/register", { ID, Node: "app", Address: SECOND });
  // A new token starts a full sync.
  await dc.send(FIRST, "PUT /v1/agent/token/agent", JSON.stringify({ Token: TOKEN }), ROOT);
  await dc.clock.run(4000);
  expect(await dc.node()).toBe(`${FIRST} web`);
});

test.each([FIRST, SECOND])(
  "an agent that returns at %s with an empty disk after a crash gets its node",
  async (host) => {
    await using dc = await startDatacenter();
    await dc.stop(FIRST);
    dc.eraseDisk(host);
    await dc.start(host, "app", clientWith("api"));
    await dc.clock.run(120_000);
    expect(await dc.node()).toBe(`${host} api`);
    expect(await dc.conflicts()).toEqual([]);
  },
);
