/** `rollcall secure add-datacenter`, and the other commands in a directory with two datacenters. */
import { X509Certificate } from "node:crypto";
import { describe, expect, test } from "vitest";
import { loadConfigFiles } from "../../config/index.ts";
import { parseValidity } from "../../tls/index.ts";
import { SecureMachines, SETTLE_MS } from "./cluster.testkit.ts";
import { removeTree } from "./directory/index.ts";
import { initCluster, NO_WAIT } from "./testkit.ts";

const [PRIMARY, SECONDARY, ADDED, CLIENT] = ["10.0.0.1", "10.2.0.1", "10.2.0.2", "10.2.0.11"];

describe("secure add-datacenter", { tags: "ci" }, () => {
  test("its agents join, find the services of both datacenters, and outlast the primary one", async () => {
    const operator = await initCluster("-datacenter=eu", "-domain=corp", PRIMARY);
    const { platform, secure, read } = operator;
    await using machines = new SecureMachines(operator);
    await machines.start(PRIMARY, "server-1");
    await secure("create-tokens");
    for (const args of [
      ["add-datacenter", "us", SECONDARY],
      ["add-server", "-datacenter=us", ADDED],
      ["add-client", "-datacenter=us", "app-1"],
      ["add-client", "-datacenter=eu", "app-1"],
      // Each command can be repeated.
      ["add-datacenter", "us", SECONDARY],
      ["add-server", "-datacenter=us", ADDED],
      ["renew"],
    ]) {
      expect(await secure(...args), args.join(" ")).toMatchObject({ exitCode: 0, stderr: "" });
    }

    await machines.start(SECONDARY, "us-server-1");
    await platform.clock.until(machines.agentAt(SECONDARY).agent.joinConfigured("wan"));
    await platform.clock.run(SETTLE_MS);
    await machines.start(ADDED, "us-server-2");
    expect((await secure("create-tokens")).stdout).toMatch(/^(.* of us\.\n)?All agent tokens/);
    await machines.start(CLIENT, "us-nodes/app-1");
    await platform.clock.run(2 * SETTLE_MS);
    // Only an agent whose token works registers its tagged addresses.
    const registered = async (query: string) =>
      (await machines.send(CLIENT, "", `catalog/nodes${query}`)).body.match(/(?<="lan":")[^"]+/g);
    expect(await registered("")).toEqual([CLIENT, SECONDARY, ADDED]);
    expect(await registered("?dc=eu")).toEqual([PRIMARY]);

    const token = / agent = "(.*)"/.exec(await read("secure/us-nodes/app-1/node.hcl"))?.[1] ?? "";
    const namesake = { Datacenter: "eu", Node: "app-1", Address: CLIENT };
    expect((await machines.send(CLIENT, token, "catalog/register", namesake)).status).toBe(403);

    await machines.stop(PRIMARY);
    await platform.clock.run(60_000);
    const root = await operator.readManagementToken();
    expect((await machines.send(SECONDARY, root, "kv/a", {})).body).toContain("true");
  });

  test("corrects the address of an earlier attempt, and names the tokens of that attempt", async () => {
    const operator = await initCluster(PRIMARY);
    const { platform, secure, read } = operator;
    await using machines = new SecureMachines(operator);
    await machines.start(PRIMARY, "server-1");
    await secure("create-tokens");
    await secure("add-datacenter", "berlin-2", "10.3.0.1");
    await secure("add-datacenter", "berlin", "10.2.0.99");
    const leaked = / replication = "(.*)"/.exec(
      await read("secure/berlin-server-1/agent.hcl"),
    )?.[1];
    const retry = () => secure("add-datacenter", "berlin", SECONDARY);
    expect((await retry()).stderr).toContain("contains datacenter berlin with different servers");
    for (const name of ["server-1", "client"]) {
      await removeTree(platform.disk, `secure/berlin-${name}`);
    }

    const { exitCode, stderr } = await retry();
    expect(exitCode).toBe(0);
    expect(await read("secure/server-1/cluster.hcl")).toContain(`["10.3.0.1", "${SECONDARY}"]`);
    const deletions = stderr.match(/acl token delete \S+/g) ?? [];
    expect(deletions).toHaveLength(2);
    const root = await operator.readManagementToken();
    expect(await machines.accepts(PRIMARY, leaked ?? "")).toBe(true);
    for (const line of deletions) await machines.command(PRIMARY, root, ...line.split(" "));
    expect(await machines.accepts(PRIMARY, leaked ?? "")).toBe(false);
    expect(await retry()).toMatchObject({ exitCode: 0, stderr: "" });
  });
});

test("takes the settings that all datacenters share from the primary one", async () => {
  const flags = ["-backups=s3://b/c", "-data-dir=/data", "-days=30"];
  const { platform, secure, read, write } = await initCluster(...flags, PRIMARY, "10.0.0.2");
  await write("secure/server-1/tls/ca.pem", (await read("secure/operator/ca.pem")).repeat(2));
  await secure("add-datacenter", NO_WAIT, "dc2", SECONDARY, ADDED);
  await secure("add-datacenter", NO_WAIT, "-days=7", "-backups=/mnt", "dc3", "10.3.0.1");

  const load = async (name: string) =>
    (await loadConfigFiles([`secure/${name}`], { platform })).config;
  const [first, second, third] = [
    await load("server-1"),
    await load("dc2-server-2"),
    await load("dc3-server-1"),
  ];
  expect(second).toMatchObject({
    datacenter: "dc2",
    bootstrapExpect: 0,
    dataDir: "/data",
    backup: first.backup,
    gossip: { encrypt: first.gossip.encrypt },
    acl: { tokens: { default: first.acl.tokens.default, initialManagement: "" } },
  });
  expect(third.backup.path).toBe("/mnt");
  expect(third.acl.tokens.replication).not.toBe(second.acl.tokens.replication);
  expect(JSON.stringify(first)).toContain(JSON.stringify([SECONDARY, ADDED, "10.3.0.1"]));
  expect(JSON.stringify(third)).toContain(JSON.stringify([PRIMARY, "10.0.0.2"]));
  expect(await read("secure/dc2-client/agent.hcl")).not.toContain("replication");
  expect(await read("secure/dc2-client/tls/ca.pem")).toBe(await read("secure/server-1/tls/ca.pem"));

  const describeCertificate = async (name: string): Promise<string> => {
    const pem = await read(`secure/${name}/tls/certificate.pem`);
    const { subject, validFrom, validTo } = new X509Certificate(pem);
    return `${subject} ${Math.round((parseValidity(validTo) - parseValidity(validFrom)) / 86_400_000)}`;
  };
  await secure("renew");
  await secure("add-server", NO_WAIT, "-days=9", "10.0.0.3");
  await secure("add-client", "-datacenter=dc2", "app-1");
  expect(await describeCertificate("dc2-nodes/app-1")).toBe("CN=client.dc2.consul 30");
  expect(await describeCertificate("dc3-server-1")).toBe("CN=server.dc3.consul 7");
  expect(await describeCertificate("server-3")).toBe("CN=server.dc1.consul 9");
  await secure("renew", "-days=90");
  expect(await describeCertificate("dc3-server-1")).toBe("CN=server.dc3.consul 90");
});

test("new clients get the default token of the other clients, and not that of a server", async () => {
  const { secure, read, write } = await initCluster(PRIMARY);
  await write("secure/server-1/own.hcl", 'acl { tokens { default = "only-for-server-1" } }');
  await secure("add-datacenter", "dc2", SECONDARY);
  const [line] = /default = ".*"/.exec(await read("secure/client/agent.hcl")) ?? [];
  for (const name of ["dc2-client", "dc2-server-1"]) {
    expect(await read(`secure/${name}/agent.hcl`)).toContain(line);
  }
});

test.each<[string, string]>([
  ["add-datacenter", "Missing NAME argument"],
  ["add-datacenter dc3", "Missing SERVER-ADDRESS argument"],
  ["add-datacenter 10.3.0.1 10.3.0.2", 'Invalid datacenter name "10.3.0.1"'],
  ["add-datacenter dc3 10.3.0.1 -days=3", "Flags must come first"],
  ["add-datacenter dc1 10.3.0.1", "already contains datacenter dc1"],
  [
    "add-datacenter dc2 10.2.0.1 10.2.0.2",
    "already contains datacenter dc2 with different servers",
  ],
  ["add-datacenter dc3 10.2.0.1", "secure/dc2-server-1 already uses the address 10.2.0.1"],
  ["add-datacenter -days=0 dc3 10.3.0.1", "-days must be between 1 and 3650"],
  ["add-server 10.2.0.1", "secure/dc2-server-1 already uses the address 10.2.0.1"],
  ["add-server -datacenter=dc3 10.3.0.1", 'no servers for datacenter "dc3"'],
  ["add-client -datacenter=dc3 a", "secure/dc3-client/agent.hcl is missing"],
  ["add-client -datacenter=dc2 dc2-server-1", "secure/dc2-server-1 already uses the name"],
])("%s writes nothing: %s", { tags: "ci" }, async (line, error) => {
  const { secure, readAll } = await initCluster(PRIMARY);
  await secure("add-datacenter", NO_WAIT, "dc2", SECONDARY);
  const before = await readAll();
  const { exitCode, stderr } = await secure(...line.split(" "));
  expect([exitCode, stderr]).toEqual([1, expect.stringContaining(error)]);
  expect(await readAll()).toEqual(before);
});
