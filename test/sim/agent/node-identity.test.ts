/**
 * Clients that restart with another address, disk or name can rejoin, and the catalog lists them
 * only once.
 *
 * @module-tag extended
 */
import { expect, test } from "vitest";
import { simPlatform, type SimPlatform } from "../../../src/platform/sim/index.ts";
import { readText, startTestAgent, writeFile } from "../../../src/agent/testkit.ts";
import {
  simWorld,
  type SimWorld,
  type SimAgent,
} from "../../../src/agent/simulation/world.testkit.ts";

const SERVER = "10.0.0.1";
const QUICK = `gossip_lan { probe_interval = "100ms", probe_timeout = "50ms", suspicion_mult = 2 }
  retry_interval = "5s"`;
const WEB = 'service { name = "web" }';

/**
 * Starts a server, and returns functions to start clients with a service and to read the catalog.
 */
async function datacenter(acl: string = "", aclOf: (name: string) => string = () => "") {
  const world = simWorld("identity", { hcl: QUICK, isServer: false });
  const server = await world.startAlone("s", { hcl: acl, flags: ["-dev"], host: SERVER });
  const client = (platform: SimPlatform, name: string, host: string): Promise<SimAgent> =>
    world.startAlone(name, { hcl: `${WEB}\n${aclOf(name)}`, platform, host, peers: [SERVER] });
  /**
   * Returns `node address` of each node except the server, then of each instance of the service.
   */
  const catalog = async (): Promise<readonly string[]> => {
    const get = (path: string) => server.json<{ Node: string; Address: string }[]>(`GET ${path}`);
    const nodes = await get("/v1/catalog/nodes");
    const instances = await get("/v1/catalog/service/web");
    const listed = [...nodes, ...instances].filter(({ Node }) => Node !== "s");
    return listed.map(({ Node, Address }) => `${Node} ${Address}`);
  };
  return { world, server, client, catalog, run: (ms: number) => world.clock.run(ms) };
}
const machine = (world: SimWorld, seed: string) => world.machine("10.0.0.2", "m", seed);

test.each([
  // The name is free 30 s after the old address was marked as dead.
  ["another address", "same disk", "c", "10.0.0.3", 90_000],
  ["a new disk", "new disk", "c", "10.0.0.2", 20_000],
  ["a new disk at another address", "new disk", "c", "10.0.0.3", 90_000],
  ["another name", "same disk", "d", "10.0.0.2", 20_000],
] as const)(
  "lists a client once after it crashes and restarts immediately with %s",
  async (_, disk, name, host, ms) => {
    const { world, server, client, catalog, run } = await datacenter();
    const first = machine(world, "first");
    const before = await client(first, "c", "10.0.0.2");
    await run(10_000);
    expect(await catalog()).toEqual(["c 10.0.0.2", "c 10.0.0.2"]);
    await before[Symbol.asyncDispose]();
    const after = await client(disk === "same disk" ? first : machine(world, "second"), name, host);
    await run(ms);
    expect(await catalog()).toEqual([`${name} ${host}`, `${name} ${host}`]);
    await after[Symbol.asyncDispose]();
    await server[Symbol.asyncDispose]();
  },
);

test("a client gets another name, with a token that may write only the node with this name", async () => {
  const root = "11111111-2222-4333-8444-555555555555";
  const secrets: Readonly<Record<string, string>> = {
    c: "cccccccc-2222-4333-8444-555555555555",
    d: "dddddddd-2222-4333-8444-555555555555",
  };
  const aclWith = (tokens: string): string =>
    `acl { enabled = true default_policy = "deny" tokens { ${tokens} } }`;
  const { world, server, client, catalog, run } = await datacenter(
    aclWith(`master = "${root}" agent = "${root}" default = "${root}"`),
    (name) => aclWith(`agent = "${secrets[name]}" default = "${secrets[name]}"`),
  );
  await run(5_000);
  for (const [name, SecretID] of Object.entries(secrets)) {
    const Rules = `node "${name}" { policy = "write" } service "web" { policy = "write" }`;
    for (const [path, body] of [
      ["/v1/acl/policy", { Name: name, Rules }],
      ["/v1/acl/token", { SecretID, Policies: [{ Name: name }] }],
    ] as const) {
      await server.json(`PUT ${path}`, body);
    }
  }
  const disk = machine(world, "first");
  const before = await client(disk, "c", "10.0.0.2");
  await run(10_000);
  expect(await catalog()).toEqual(["c 10.0.0.2", "c 10.0.0.2"]);
  await before[Symbol.asyncDispose]();
  const after = await client(disk, "d", "10.0.0.2");
  await run(90_000);
  expect(await catalog()).toEqual(["d 10.0.0.2", "d 10.0.0.2"]);
  await after[Symbol.asyncDispose]();
  await server[Symbol.asyncDispose]();
});

test("rejects a client with a copied disk, and accepts it after the logged fix", async () => {
  const { world, server, client, catalog, run } = await datacenter();
  const first = machine(world, "first");
  const original = await client(first, "c", "10.0.0.2");
  await run(10_000);
  const copy = machine(world, "copy");
  const id = await first.disk.read("/data/node-id");
  await copy.disk.makeDirectory("/data");
  await copy.disk.replace("/data/node-id", id ?? new Uint8Array());
  const refused = await client(copy, "d", "10.0.0.3");
  await run(10_000);
  expect(await catalog()).toEqual(["c 10.0.0.2", "c 10.0.0.2"]);
  expect(refused.lines.join("\n")).toContain(
    'delete "node-id" (and "raft" on a server) from the copy\'s data directory',
  );
  await refused[Symbol.asyncDispose]();
  await copy.disk.remove("/data/node-id");
  const fixed = await client(copy, "d", "10.0.0.3");
  await run(20_000);
  expect((await catalog()).toSorted()).toEqual([
    "c 10.0.0.2",
    "c 10.0.0.2",
    "d 10.0.0.3",
    "d 10.0.0.3",
  ]);
  for (const agent of [fixed, original, server]) await agent[Symbol.asyncDispose]();
});

test("a client whose only server is replaced at another address finds it by name", async () => {
  await using world = simWorld("moved", { hcl: QUICK });
  const dev = (name: string, host: string) => world.startAlone(name, { host, flags: ["-dev"] });
  world.network.addName("servers.example", SERVER);
  const first = await dev("s", SERVER);
  const client = await world.startAlone("c", {
    hcl: WEB,
    host: "10.0.0.2",
    peers: ["servers.example"],
  });
  await world.clock.run(60_000);
  const joins = (): number => client.lines.filter((line) => line.includes("Joining")).length;
  expect(joins()).toBe(1);
  await first[Symbol.asyncDispose]();
  const moved = "10.0.0.9";
  const second = await dev("m", moved);
  world.network.addName("servers.example", moved);
  await world.clock.run(60_000);
  const { body } = await second.send({ path: "/v1/catalog/service/web" }, moved);
  expect(JSON.parse(body)).toMatchObject([{ Node: "c", Address: "10.0.0.2" }]);
  const joinsOnceFound = joins();
  await world.clock.run(60_000);
  expect(joins()).toBe(joinsOnceFound);
});

test("a client receives the events that were fired while it was disconnected", async () => {
  const { world, server, client, run } = await datacenter();
  const other = await client(machine(world, "c"), "c", "10.0.0.2");
  await run(20_000);
  const partition = world.network.links.partition([SERVER], ["10.0.0.2"]);
  await run(60_000);
  await server.send({ method: "PUT", path: "/v1/event/fire/deploy" }, SERVER);
  await run(5000);
  partition[Symbol.dispose]();
  await run(90_000);
  const { body } = await other.send({ path: "/v1/event/list" }, "10.0.0.2");
  expect(JSON.parse(body)).toMatchObject([{ Name: "deploy" }]);
  for (const agent of [other, server]) await agent[Symbol.asyncDispose]();
});

test.each([0, 36])("creates a node ID if its file contains only %i zero bytes", async (count) => {
  const platform = simPlatform({ seed: "identity", hostname: "s" });
  const argv = ["-server", "-bootstrap", "-data-dir=/data", "-bind=127.0.0.1"];
  const text = "\0".repeat(count);
  await writeFile(platform, "/data/node-id", text);
  {
    await using first = await startTestAgent("", { platform, argv });
    expect(await readText(platform, "/data/node-id")).toBe(first.agent.nodeId);
  }
  // With another ID, the server would not be in its own Raft configuration.
  for (const name of ["node-id", "raft/node-id"]) await writeFile(platform, `/data/${name}`, text);
  await expect(startTestAgent("", { platform, argv })).rejects.toThrow(
    /node-id is empty.*rollcall recover \/data/,
  );
});
