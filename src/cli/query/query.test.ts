import { expect, onTestFinished, test } from "vitest";
import type { PreparedQuery } from "../../model/index.ts";
import { peeringWorld, ROOT } from "../../server/peering/testkit.ts";
import { runCli } from "../run-cli.ts";
import { createTestHost, runScripted } from "../testkit.ts";
// Loading takes real time, so it must precede the simulated clock.
import "../health/health.ts";
import "../watch.ts";
import "./read-commands.ts";
import "./write-commands.ts";

async function startDatacenter(hcl = "") {
  const { start, clock } = peeringWorld();
  const dc1 = await start("dc1", hcl);
  onTestFinished(() => clock.until(Promise.resolve(dc1[Symbol.asyncDispose]())));
  const { platform } = dc1.agent;
  platform.host.setEnv("CONSUL_HTTP_ADDR", "10.0.0.1:8500");
  await dc1.register("n1", { Service: "pay", Port: 81 });

  async function run(line: string, stdin: object = {}) {
    const readStdin = async () => Buffer.from(JSON.stringify(stdin));
    const { host, output } = createTestHost(platform, { readStdin });
    return { exitCode: await clock.until(runCli(line.split(" "), host)), ...output };
  }
  const print = async (line: string) => (await run(line)).stdout;
  return { dc1, start, clock, run, print };
}

test("creates a failover, and shows which datacenter answers", async () => {
  const { dc1, start, clock, run, print } = await startDatacenter();
  await using dc2 = await start("dc2", 'retry_join_wan = ["10.0.0.1"]');
  await dc2.register("n2", { Service: "pay", Port: 82 });
  await clock.run(2000);

  expect(await run("query create pay -failover=dc2")).toMatchObject({ exitCode: 0, stderr: "" });
  expect((await run("query create pay")).stderr).toContain("already exists");
  expect(await print("query list")).toMatch(/\npay +pay +dc2 /);
  expect(await print("health pay")).toContain("pay.query.consul  1 instance of pay in dc1\n");

  await dc1.register("n1", "pay", "critical");
  expect(await print("query run pay")).toMatch(/^1 instance of pay in dc2 \(failover\)\n.*:82\n$/s);
  expect(await print("health pay")).toMatch(/critical.*in dc2 \(failover\)/s);
  expect(await print("health pay.query.consul")).toMatch(/^Query.*\n.*in dc2 \(failover\)\n$/);
  expect(JSON.parse(await print("watch -type=service -service=pay.query.consul"))).toMatchObject([
    { Service: { Port: 82 } },
  ]);
  expect((await run("query run pay.query.dc2.consul")).stderr).toContain("No query is named");

  await dc2.register("n2", "pay", "critical");
  expect(await run("query run pay")).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining("even after failover"),
  });
  expect(await print("query delete pay")).toBe("Deleted query: pay\n");
  expect((await run("query run pay")).exitCode).toBe(1);
});

test("updates only the given settings, and warns about targets that failover skips", async () => {
  const { run, print } = await startDatacenter();
  const read = async () => JSON.parse(await print("query read main -format=json")) as PreparedQuery;
  await run("query create -service=pay main -tag=a -only-passing -ttl=10s -near=_agent -nearest=2");
  const before = await read();

  expect((await run("query update main -failover=dc9,peer:east -nearest=0 -tag=")).stderr).toMatch(
    /will skip dc9.*\n.*will skip east/,
  );
  expect((await print("query read main")).replaceAll(/ +/g, " ")).toBe(
    `Name: main\nID: ${before.ID}\nService: pay\nFailover: dc9, peer:east\nOnly passing: yes\nNear: _agent\nDNS TTL: 10s\n`,
  );

  await run(`query update ${before.ID} -file=-`, before);
  expect((await read()).Service).toMatchObject({ Tags: ["a"], Failover: { NearestN: 2 } });
});

test("health finds queries with other names, and delete spares a matching template", async () => {
  const { run, print } = await startDatacenter();
  const template = {
    Template: { Type: "name_prefix_match" },
    Service: { Service: "${name.suffix}" },
  };
  await run("query create any- -file=-", template);
  await run("query create main -service=pay");
  await run("query create other");

  expect((await run("query delete any-pay")).exitCode).toBe(1);
  expect((await print("health pay")).match(/^\S+(?=\.query)/gm)).toEqual(["any-pay", "main"]);
  expect(await print("health main")).toContain("1 instance of pay in dc1");
  expect((await run("health any-typo")).exitCode).toBe(1);
});

test("works with least-privilege tokens, and keeps a query's hidden token", async () => {
  const { dc1, run, print } = await startDatacenter(
    `acl { enabled = true default_policy = "deny" tokens { initial_management = "${ROOT}" } }`,
  );
  const tokenFlag = async (Name: string, Rules: string) => {
    await dc1.json("PUT", "acl/policy", { Name, Rules });
    const token = await dc1.json<{ SecretID: string }>("PUT", "acl/token", {
      Policies: [{ Name }],
    });
    return `-token=${token.SecretID}`;
  };
  const owner = await tokenFlag("owner", 'query "pay" { policy = "write" }');
  const caller = await tokenFlag(
    "caller",
    'service "pay" { policy = "read" } node "n1" { policy = "read" }',
  );

  expect((await run(`query create pay ${owner}`)).exitCode).toBe(0);
  expect(await print(`health ${caller} pay`)).toContain("1 instance of pay in dc1");
  expect((await run(`query list ${caller}`)).stderr).toContain("needs query:read");
  expect((await run("query run pay")).exitCode).toBe(2);

  await run(`query update pay -file=- -service=pay ${owner}`, { Token: ROOT });
  expect((await run(`query update pay -tag=a ${owner}`)).stderr).toContain("its own token");
  expect(await print(`query read pay -token=${ROOT}`)).toMatch(/Token: +its own\n/);

  const file = { Service: { Service: "pay" } };
  expect((await run(`query update pay -file=- ${owner}`, file)).stderr).toContain("its own token");
  expect((await run("query run pay")).exitCode).toBe(0);
  await run(`query update pay -file=- ${owner}`, { ...file, Token: "" });
  expect((await run("query run pay")).exitCode).toBe(2);
});

test("health leaves no error in the agent's log for a service without a query", async () => {
  const { dc1, run } = await startDatacenter();
  expect((await run("health pay")).exitCode).toBe(0);
  expect(dc1.agent.lines.join()).not.toContain("Request error");
});

test("never prints a query's token, and keeps it through an update from a file", async () => {
  const { dc1, run, print } = await startDatacenter();
  await run("query create pay -file=-", { Token: ROOT });
  const json = await print("query read pay -format=json");
  expect(json + (await print("query list -format=json"))).not.toContain(ROOT);

  for (const file of [JSON.parse(json) as object, { Service: { Service: "pay" } }]) {
    expect((await run("query update pay -file=-", file)).exitCode).toBe(0);
    expect(await dc1.json("GET", "query")).toMatchObject([{ Token: ROOT }]);
  }
});

test("update takes the file that create took, and the name that it printed", async () => {
  const { run } = await startDatacenter();
  const file = { DNS: { TTL: "5s" } };
  await run("query create pay -file=-", file);
  expect((await run("query update pay -file=-", file)).stderr).toBe("");
  expect((await run("query update pay.query.consul -tag=a")).stderr).toBe("");
  expect((await run("query delete pay.query.dc2.consul")).exitCode).toBe(1);
});

test.each([
  ["query create", "Missing NAME"],
  ["query create a -failover=dc2 dc3", "Too many arguments"],
  ["query create a.query.consul", "NAME must be"],
  ["query create a -failover=peer:", "-failover takes"],
  ["query create a -failover=peer:b -nearest=1", "can't be combined"],
  ["query create a -file=b.json", 'defines the "b" query'],
  ["query create a -file=typo.json", "Failovr"],
  ["query update a", "Nothing to change"],
  ["query update a -tag=b -stale", "Remove -stale"],
  ["query run a -format=yaml", "-format must be"],
  ["watch -type=service -service=a.query.consul -tag=b", "has its own filters"],
])("refuses %s", async (line, message) => {
  const files = { "b.json": '{"Name":"b"}', "typo.json": '{"Failovr":1}' };
  expect(await runScripted({ args: line.split(" "), files })).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining(message),
    requests: [],
  });
});

test.each([
  ["", "at peer east"],
  ["dc2", "in dc2"],
])("takes an answer with a peer and the datacenter %j for one %s", async (Datacenter, place) => {
  const Nodes = [{ Node: { Node: "n", Address: "h" }, Service: { ID: "a" }, Checks: [] }];
  const body = JSON.stringify({ Service: "a", Nodes, Datacenter, PeerName: "east", Failovers: 2 });
  const { stdout } = await runScripted({
    args: ["query", "run", "a"],
    responses: [{ status: 200, body }],
  });
  expect(stdout).toContain(`1 instance of a ${place} (failover)`);
});
