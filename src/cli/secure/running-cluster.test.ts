/**
 * A server and two client agents with the unchanged files of `secure init` and `secure add-client`,
 * in virtual time.
 */
import { describe, expect, test } from "vitest";
import { writeFile } from "../../agent/testkit.ts";
import { SecureMachines, SETTLE_MS } from "./cluster.testkit.ts";
import { initCluster } from "./testkit.ts";

/** The last name cannot be that of a node identity. */
const HOSTS = { "server-1": "10.0.0.1", "app-11": "10.0.0.11", "App.12": "10.0.0.12" } as const;
type Name = keyof typeof HOSTS;
const NAMES = Object.keys(HOSTS) as Name[];

async function startCluster() {
  const operator = await initCluster(HOSTS["server-1"]);
  const { platform: world, secure } = operator;
  const machines = new SecureMachines(operator);
  await machines.start(HOSTS["server-1"], "server-1");
  expect(await secure("create-tokens")).toMatchObject({ exitCode: 0 });
  for (const name of NAMES.slice(1)) {
    expect(await secure("add-client", name)).toMatchObject({ exitCode: 0, stderr: "" });
    await machines.start(HOSTS[name], `nodes/${name.toLowerCase()}`);
  }
  await world.clock.run(SETTLE_MS);

  const files = await operator.readAll();
  const configOf = (name: Name): string =>
    files[`secure/${name}/agent.hcl`] ?? files[`secure/nodes/${name.toLowerCase()}/node.hcl`] ?? "";
  return {
    world,
    root: await operator.readManagementToken(),
    command: (at: Name, token: string, ...args: readonly string[]) =>
      machines.command(HOSTS[at], token, ...args),
    agentOf: (name: Name) => machines.agentAt(HOSTS[name]),
    tokenOf: (name: Name, slot: string): string =>
      new RegExp(` ${slot} = "(.*)"`).exec(configOf(name))?.[1] ?? "",
    send: (at: Name, token: string, path: string, body?: object) =>
      machines.send(HOSTS[at], token, path, body),
    [Symbol.asyncDispose]: () => machines[Symbol.asyncDispose](),
  };
}

describe("a cluster from secure init", { tags: "ci" }, () => {
  test("each agent writes its own node, and its tokens write no other", async () => {
    await using cluster = await startCluster();
    const { send, tokenOf, root } = cluster;
    for (const victim of NAMES) {
      const { body } = await send("server-1", root, `catalog/node/${victim}`);
      const { Node } = JSON.parse(body) as { Node: { ID: string } };
      expect(Node).toMatchObject({ TaggedAddresses: { lan: HOSTS[victim] } });
      for (const attacker of NAMES.filter((name) => name !== victim)) {
        for (const token of ["", tokenOf(attacker, "agent"), tokenOf(attacker, "agent_recovery")]) {
          const responses = [
            await send(attacker, token, "catalog/register", {
              ID: Node.ID,
              Node: victim,
              Address: "10.0.0.66",
            }),
            await send(attacker, token, "catalog/deregister", { Node: victim }),
            await send(attacker, token, `internal/ui/agent/${victim}`, {
              Action: "start-maintenance",
            }),
          ];
          expect(responses.map(({ status }) => status)).toEqual([403, 403, 403]);
        }
      }
    }
  });

  test("the server calls no external service that the operator has not listed", async () => {
    await using cluster = await startCluster();
    const Definition = { TCP: "10.0.0.11:5432", Interval: "5s" };
    await cluster.send("server-1", cluster.root, "catalog/register", {
      Node: "db-1",
      Address: "10.0.0.11",
      NodeMeta: { "external-node": "true" },
      Service: { ID: "db", Service: "db" },
      Checks: [{ CheckID: "tcp", Name: "tcp", ServiceID: "db", Status: "passing", Definition }],
    });
    await cluster.world.clock.run(6000);
    const { body } = await cluster.send("app-11", "", "health/checks/db");
    expect(JSON.parse(body)).toMatchObject([
      { Status: "critical", Output: expect.stringContaining("external_check_targets") },
    ]);
  });

  test("the token of a machine cannot make its node external", async () => {
    await using cluster = await startCluster();
    const write = async (path: string, body: object) =>
      (await cluster.send("app-11", cluster.tokenOf("app-11", "agent"), path, body)).body;
    const [node, Meta] = [{ Node: "app-11", Address: "10.0.0.11" }, { "external-node": "true" }];
    // Without the node, nothing shows that it has an agent.
    expect(await write("catalog/deregister", node)).toContain("true");
    expect(await write("catalog/register", { ...node, NodeMeta: Meta })).toContain("service:write");
    expect(await write("txn", [{ Node: { Verb: "set", Node: { ...node, Meta } } }])).toContain(
      "service:write",
    );
    expect(await write("catalog/register", node)).toContain("true");
  });

  test("has metrics, backups and an audit log", async () => {
    await using cluster = await startCluster();
    const { send, root } = cluster;
    expect((await send("server-1", root, "operator/backup")).body).toContain('"Healthy":true');
    for (const name of NAMES) {
      const { body } = await send(name, root, "agent/metrics?format=prometheus");
      expect(body).toMatch(/^consul_runtime_alloc_bytes /m);
      await send(name, root, `kv/${name}`, {});
      await cluster.world.clock.run(1000);
      const log = await cluster
        .agentOf(name)
        .platform.disk.read("/var/lib/rollcall/audit/audit.json");
      expect(Buffer.from(log ?? "").toString()).toContain(`"endpoint":"/v1/kv/${name}"`);
    }
  });

  test("without servers, errors name the outage, and the recovery token works", async () => {
    await using cluster = await startCluster();
    const { command, root } = cluster;
    const service = { Name: "web", Check: { TTL: "1h" } };
    const manager = "11111111-1111-4111-8111-111111111111";
    await cluster.send("server-1", root, "acl/token", {
      SecretID: manager,
      Policies: [{ Name: "global-management" }],
    });
    await cluster.send("app-11", manager, "agent/service/register", service);
    cluster.world.network.links.partition([HOSTS["server-1"]], [HOSTS["app-11"], HOSTS["App.12"]]);
    const reason = /no server could resolve the token.*agent_recovery/;
    for (const name of ["info", "reload", "maint", "members"]) {
      const { exitCode, stderr } = await command("app-11", root, name);
      expect([exitCode, stderr], name).toEqual([1, expect.stringMatching(reason)]);
    }
    for (const path of ["agent/metrics", "agent/services", "agent/checks"]) {
      expect((await cluster.send("app-11", root, path)).body, path).toMatch(reason);
    }
    for (const name of ["info", "reload", "members"]) {
      const result = await command("app-11", cluster.tokenOf("app-11", "agent_recovery"), name);
      expect(result, name).toMatchObject({ exitCode: 0, stderr: "" });
    }
  });

  test("members says that a token may read no member", async () => {
    await using cluster = await startCluster();
    expect(await cluster.command("app-11", "anonymous", "members")).toEqual({
      exitCode: 2,
      stdout: "",
      stderr: "Your token can't see any members. It needs node:read.\n",
    });
  });
});

test.each<[readonly string[], Record<string, string>, string]>([
  [[], {}, "Missing NAME argument"],
  [["../server-1"], {}, 'Invalid name "../server-1"'],
  [["Server-1"], {}, "secure/server-1 already uses the name server-1."],
  [["a", "other"], {}, "other is missing or empty"],
  [["A"], { "nodes/a/node.hcl": "" }, "Directory secure/nodes/a is not empty."],
  [["a"], { "client/a.hcl": 'acl { tokens { agent = "x" } }' }, "Delete that line, then"],
])("add-client %j with %j writes nothing: %s", async (args, files, error) => {
  const { platform, secure, readAll } = await initCluster("10.0.0.1");
  for (const [path, text] of Object.entries(files)) {
    await writeFile(platform, `secure/${path}`, text);
  }
  const before = await readAll();
  const { exitCode, stderr } = await secure("add-client", ...args);
  expect([exitCode, stderr]).toEqual([1, expect.stringContaining(error)]);
  expect(await readAll()).toEqual(before);
});
