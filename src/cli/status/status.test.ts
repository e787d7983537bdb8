/** `rollcall status` against complete agents, in virtual time. */
import { expect, test } from "vitest";
import { startTestAgent } from "../../agent/testkit.ts";
import type { Topic } from "../../status/index.ts";
import { runCli } from "../run-cli.ts";
import { createTestHost, runScripted } from "../testkit.ts";
import { startWorld, type SimAgent } from "../../agent/simulation/world.testkit.ts";

const ROOT = "5e551011-0000-4000-8000-000000000001";
const ACLS = `acl { enabled = true default_policy = "deny" tokens { initial_management = "${ROOT}" agent = "${ROOT}" } }`;
const BACKUPS = 'backup { interval = "1h" path = "/data/backups" }';
const LEAST_RULES =
  'operator = "read" node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }';

async function runStatus(agent: SimAgent, ...flags: string[]) {
  const { clock } = agent.platform;
  const { host, output } = createTestHost(agent.platform);
  const startedAt = clock.now();
  const args = ["status", `-http-addr=${agent.host ?? "127.0.0.1"}:8500`, ...flags];
  const exitCode = await clock.until(runCli(args, host));
  return { exitCode, text: output.stdout + output.stderr, elapsedMs: clock.now() - startedAt };
}

const put = (agent: SimAgent, path: string, body: object) =>
  agent.json<Record<string, string>>(`PUT /v1/${path}`, body, ROOT);

const register = (agent: SimAgent, Node: string, Service: string, Status: string, Output = "") =>
  put(agent, "catalog/register", {
    Node,
    Address: "10.0.9.9",
    Service: { Service },
    Check: { CheckID: Service, Name: "ready", ServiceID: Service, Status, Output },
  });

test("follows a cluster from health to the loss of all servers", { tags: "ci" }, async () => {
  await using cluster = await startWorld("s1 s2 s3", { hcl: BACKUPS });
  const { clock } = cluster;
  const leader = await cluster.leader();
  const [first, second] = cluster.servers.filter((agent) => agent !== leader);
  if (first === undefined || second === undefined) throw new Error("no followers");
  const client = await cluster.startClient();
  const pass = (seconds: number): Promise<void> =>
    clock.until(new Promise((resolve) => clock.after(1000 * seconds, resolve)));
  for (const { platform } of cluster.servers) platform.disk.capacityBytes = 50e9;
  await pass(30);
  const healthy = await runStatus(client);
  expect(healthy.text).toMatchInlineSnapshot(`
    "Status: ok

    Servers       ok        3 servers, tolerates 1 failure
    Members       ok        4 alive, 0 failed
    Services      ok        The only service is healthy
    Backups       ok        The newest backup is 30 s old.
    Certificates  ok        The servers do not use certificates
    Quota         ok        16.2 kB of 1.07 GB used (0%).
    Disks         ok        s1 has the least free space: 50 GB

    Server  Address   Role    Condition
    s1      10.0.0.1  voter   current
    s2      10.0.0.2  leader  current
    s3      10.0.0.3  voter   current
    "
  `);
  expect(healthy.exitCode).toBe(0);

  // The command runs on another machine than the one with the full disk.
  second.platform.disk.capacityBytes = 900e6;
  await register(leader, "a", "shop", "critical", "503\u001b[2J");
  await register(leader, "b", "shop", "passing");
  const degraded = await runStatus(client);
  expect(degraded.text).toContain("  - shop: 1 of 2 healthy. ready: 503\\u001b[2J\n");
  expect(degraded.text).toMatch(
    new RegExp(
      `${second.name} has \\d+ MB free in /data but should have 1 GB\n.*#a-disk-is-nearly-full`,
    ),
  );
  expect(degraded.exitCode).toBe(1);
  await pass(40);
  const metrics = await second.call("GET /v1/agent/metrics");
  expect(metrics.body).toMatch(/disk\.free_bytes","Value":[89]\d{8}\b/);

  await clock.until(first.stop());
  await pass(30);
  const atRisk = await runStatus(client);
  expect(atRisk.text).toContain(
    `critical  3 servers, 1 unhealthy, tolerates no failures\n  - ${first.name} is unreachable`,
  );
  expect(atRisk.exitCode).toBe(2);

  await clock.until(leader.stop());
  await pass(30);
  const leaderless = await runStatus(client);
  expect(leaderless.text).toMatchInlineSnapshot(`
    "Status: critical

    Servers       critical  No leader: 1 of 3 servers is reachable, but quorum requires 2
      - Writes are failing
        See docs/runbooks/loss-of-quorum.md
      - s1 is unreachable
      - s2 is unreachable
        See docs/runbooks/servers.md#a-server-has-failed
      - s3 is behind: it has no leader
        See docs/runbooks/server-conditions.md#a-server-is-behind
    Members       warning   2 alive, 2 failed
    Services      unknown   2 services need attention
      - Without a leader, the current state is unknown
        See docs/operate/status.md#a-topic-is-unknown
      - shop: 1 of 2 healthy. ready: 503\\u001b[2J
      - consul: 2 of 3 healthy. Node s1 is unreachable
        See docs/runbooks/bad-check.md#find-the-check
    Backups       unknown
      - Without a leader, the current state is unknown
        See docs/operate/status.md#a-topic-is-unknown
    Certificates  ok        The servers do not use certificates
    Quota         unknown
      - Without a leader, the current state is unknown
        See docs/operate/status.md#a-topic-is-unknown
    Disks         warning   s3 has the least free space: 899 MB
      - s3 has 899 MB free in /data but should have 1 GB
        See docs/runbooks/server-conditions.md#a-disk-is-nearly-full

    Server  Address   Role     Condition
    s1      10.0.0.1  unknown  unreachable
    s2      10.0.0.2  unknown  unreachable
    s3      10.0.0.3  unknown  behind
    "
  `);
  expect(leaderless.exitCode).toBe(2);
  expect(leaderless.elapsedMs).toBeLessThan(1000);

  await clock.until(second.stop());
  await pass(30);
  const down = await runStatus(client);
  expect(down.text).toContain(
    "critical  No leader: 0 of 3 servers are reachable, but quorum requires 2",
  );
  expect(down.exitCode).toBe(2);
  expect(down.elapsedMs).toBeLessThanOrEqual(5000);
});

test("the recovery token of a client agent shows that all servers are down", async () => {
  await using cluster = await startWorld("s1", { hcl: ACLS });
  const { clock } = cluster;
  const server = await cluster.leader();
  const client = await cluster.startClient(
    ACLS.replace("initial_management", 'agent_recovery = "r" default'),
  );
  await clock.until(server.stop());
  await clock.until(new Promise<void>((resolve) => clock.after(30_000, resolve)));
  const { text, exitCode, elapsedMs } = await runStatus(client, "-token=r");
  expect(text).toContain("  - s1 is unreachable\n");
  expect(exitCode).toBe(2);
  expect(elapsedMs).toBeLessThanOrEqual(5000);
});

test.for([
  ["no agent listens", ["-http-addr=127.0.0.1:1"]],
  ["the agent returns only errors", []],
  ["the format does not exist", ["-format=xml"]],
  ["an expectation lacks its number", ["-expect=shop"]],
  ["an ignored topic does not exist", ["-ignore=backup"]],
  [
    "all topics are ignored",
    ["-ignore=servers,members,services,backups", "-ignore=certificates,quota,disks"],
  ],
  ["a file of the connection is missing", ["-token-file=missing"]],
] as const)("is not green if %s", async ([, flags]) => {
  const responses = Array.from({ length: 7 }, () => ({ status: 200, body: "<html>" }));
  const { exitCode, stdout } = await runScripted({ args: ["status", ...flags], responses });
  expect([exitCode, /\bok\b/.test(stdout)]).toEqual([3, false]);
});

test("reports once that no agent is running, with a hint", async () => {
  const { exitCode, stdout, stderr } = await runScripted({
    args: ["status", "-http-addr=127.0.0.1:1"],
  });
  expect(stdout).toMatch(/^Status: unknown\n\n[^\n]*connection refused\nSee [^\n]*\n$/);
  expect(stderr).toContain("No agent is listening at this address");
  expect(exitCode).toBe(3);
});

test("reports once that the token does not exist", async () => {
  await using agent = await startTestAgent(ACLS);
  const { text, exitCode } = await runStatus(agent, "-token=unknown");
  expect([text.match(/ACL not found/g)?.length, exitCode], text).toEqual([1, 3]);
});

test("counts the nodes in maintenance, which are no problem", async () => {
  await using agent = await startTestAgent("");
  const Check = { CheckID: "_node_maintenance", Name: "Maintenance", Status: "critical" };
  const membersWith = async (...nodes: string[]) => {
    for (const Node of nodes) {
      await put(agent, "catalog/register", { Node, Address: "10.0.9.9", Check });
    }
    const { text, exitCode } = await runStatus(agent);
    expect(exitCode).toBe(0);
    return /Members +ok +(.*)/.exec(text)?.[1];
  };
  expect(await membersWith()).toBe("1 alive, 0 failed");
  expect(await membersWith("a")).toBe("1 alive, 0 failed, 1 in maintenance (a)");
  expect(await membersWith("b", "c", "d")).toBe("1 alive, 0 failed, 4 in maintenance (a, b, c, …)");
});

test("counts the instances in maintenance", async () => {
  await using agent = await startTestAgent("");
  await register(agent, "a", "shop", "passing");
  await put(agent, "catalog/register", {
    Node: "b",
    Address: "10.0.9.9",
    Service: { Service: "shop" },
    Check: { CheckID: "_service_maintenance:shop", ServiceID: "shop", Status: "critical" },
  });
  const { text } = await runStatus(agent);
  expect(text).toMatch(/Services +ok +No service needs attention \(1 instance in maintenance\)\n/);
});

test("gives a development agent no advice for production", async () => {
  await using agent = await startTestAgent("");
  const { text, exitCode } = await runStatus(agent);
  expect(text).not.toMatch(/See docs\/|Datacenters|Peers|Replication/);
  expect(agent.lines.filter((line) => line.includes("[ERROR]"))).toEqual([]);
  expect(exitCode).toBe(0);
});

test("ignored topics are printed, but do not decide the exit code", async () => {
  await using cluster = await startWorld("s1");
  const agent = await cluster.leader();
  const { clock, disk } = agent.platform;
  disk.capacityBytes = 50e9;
  await clock.until(new Promise<void>((resolve) => clock.after(30_000, resolve)));
  expect((await runStatus(agent, "-ignore=backups")).exitCode).toBe(1);
  const { text, exitCode } = await runStatus(agent, "-ignore=backups,Servers");
  expect(text).toMatch(/^Status: ok \(ignoring Servers, Backups\)\n.*No backups are scheduled/s);
  expect(exitCode).toBe(0);
});

async function startWithAcls() {
  const agent = await startTestAgent(ACLS);
  const { ID } = await put(agent, "acl/policy", { Name: "p" });
  const { SecretID = "" } = await put(agent, "acl/token", { Policies: [{ ID }] });
  await put(agent, "acl/token/00000000-0000-0000-0000-000000000002", { Policies: [{ ID }] });
  const runWith = async (Rules: string, token = SecretID) => {
    await put(agent, `acl/policy/${ID}`, { Name: "p", Rules });
    const result = await runStatus(agent, `-token=${token}`, "-format=json");
    const { Topics } = JSON.parse(result.text) as { Topics: Topic[] };
    const unknown = Topics.filter(({ Problems }) =>
      Problems.some(({ Status }) => Status === "unknown"),
    );
    return { ...result, unknown: unknown.map(({ Name }) => Name) };
  };
  return { agent, runWith };
}

test("reports that DNS has lost its permissions, but not that an unused DNS never had any", async () => {
  const { agent, runWith } = await startWithAcls();
  await using _agent = agent;
  // DNS uses the anonymous token, which has these rules.
  const problemAfter = async (rules: string) => {
    await runWith(rules, ROOT);
    await agent.platform.clock.run(70_000);
    const { text } = await runStatus(agent, `-token=${ROOT}`);
    return /DNS finds no service.*?\.md#[\w-]+/s.exec(text)?.[0];
  };
  expect(await problemAfter("")).toBeUndefined();
  expect(await problemAfter(LEAST_RULES)).toBeUndefined();
  expect(await problemAfter("")).toMatch(/lost its permissions.*tokens\.md#a-deleted-policy$/s);
  expect(await problemAfter(LEAST_RULES)).toBeUndefined();
});

test("the least policy sees all topics, and each missing rule is named", async () => {
  const { agent, runWith } = await startWithAcls();
  await using _agent = agent;
  expect((await runWith(LEAST_RULES)).unknown).toEqual([]);
  const { text, exitCode, unknown } = await runWith("");
  expect([exitCode, unknown.length]).toEqual([3, 7]);
  for (const permission of ["operator:read", "node:read", "service:read"]) {
    expect(text).toContain(permission);
  }

  const { Topics } = JSON.parse(text) as { Topics: Topic[] };
  const missingOf = (topic: string) =>
    Topics.find(({ Name }) => Name === topic)?.Problems.flatMap(
      ({ MissingPermissions = [] }) => MissingPermissions,
    );
  expect(["Servers", "Members", "Services", "Backups"].map(missingOf)).toEqual([
    ["operator:read"],
    ["node:read"],
    ["service:read", "node:read"],
    ["operator:read"],
  ]);
});

test("assesses the members and services for an anonymous caller that may read them all", async () => {
  const { agent, runWith } = await startWithAcls();
  await using _agent = agent;
  const rules = 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }';
  const { unknown } = await runWith(rules, "");
  expect(unknown).toContain("Backups");
  expect(unknown).not.toContain("Members");
  expect(unknown).not.toContain("Services");
  const hiding = await runWith(`${rules} service "secret" { policy = "deny" }`, "");
  expect(hiding.text).toContain("The token cannot see all services");
});

test("does not call the services healthy if an anonymous caller sees only a part", async () => {
  const { agent, runWith } = await startWithAcls();
  await using _agent = agent;
  await register(agent, "a", "secret", "critical");
  const { unknown } = await runWith(`${LEAST_RULES} service "secret" { policy = "deny" }`, "");
  expect(unknown).toEqual(["Services"]);
});

test.for([
  ["1", 3],
  ["0", 0],
] as const)(
  "without the report of a server, an anonymous caller with the tag acls=%s gets the exit code %i",
  async ([acls, expected]) => {
    const json = (value: unknown) => ({ status: 200, body: JSON.stringify(value) });
    const responses = [
      json("10.0.0.1:8300"),
      json([{ Name: "a", Status: 1, Tags: { role: "consul", acls } }]),
      { status: 500, body: "The server runs Consul" },
      ...Array.from({ length: 4 }, () => ({ status: 500, body: "not needed" })),
    ];
    const args = ["status", "-ignore=servers,services,backups,certificates,quota,disks"];
    expect((await runScripted({ args, responses })).exitCode).toBe(expected);
  },
);

async function checkRandomPolicies(count: number): Promise<void> {
  const { agent, runWith } = await startWithAcls();
  await using _agent = agent;
  const random = agent.platform.random.fork("policies");
  const pick = <T>(...choices: readonly T[]): T =>
    choices[Math.floor(random.float() * choices.length)] as T;
  const nodes = ["host-a1", "host-a2", "host-b1"];
  const services = ["svc-a1", "svc-a2", "svc-b1"];
  const outputOf = (node: string, service: string) =>
    `output ${nodes.indexOf(node)}/${services.indexOf(service)}`;
  // Each service fails on one node, so that each output is the reason of its service.
  const pairs = nodes.map((node, at) => [node, services[at] ?? ""] as const);
  for (const [node, service] of pairs) {
    await register(agent, node, service, "critical", outputOf(node, service));
  }
  await put(agent, "catalog/register", {
    Node: "host-b1",
    Address: "10.0.9.9",
    Service: { Service: "plain" },
    Check: { CheckID: "fan", Name: "fan", Status: "critical", Output: "fan of the node" },
  });

  /** Returns random rules, and an evaluation of them that is independent of the one in `acl/`. */
  function drawRules(resource: string, names: readonly string[]) {
    const draw = (keys: readonly string[]) =>
      new Map(
        keys.flatMap((key) =>
          pick<[string, string][]>([], [], [[key, "read"]], [[key, "write"]], [[key, "deny"]]),
        ),
      );
    const exact = draw(names);
    const prefixes = draw([...new Set(names.map((name) => name.slice(0, -1))), ""]);
    const text = [
      ...[...exact].map(([name, policy]) => `${resource} "${name}" { policy = "${policy}" }`),
      ...[...prefixes].map(
        ([name, policy]) => `${resource}_prefix "${name}" { policy = "${policy}" }`,
      ),
    ].join("\n");
    const mayRead = (name: string): boolean =>
      (exact.get(name) ?? prefixes.get(name.slice(0, -1)) ?? prefixes.get("") ?? "deny") !== "deny";
    return { text, mayRead };
  }

  let shownCount = 0;
  for (let round = 0; round < count; round += 1) {
    const [node, service] = [drawRules("node", [...nodes, "n1"]), drawRules("service", services)];
    const operator = pick("read", "write", "deny");
    const rules = `operator = "${operator}"\n${node.text}\n${service.text}`;
    const { text, unknown } = await runWith(rules, pick(undefined, ""));
    const hiddenPairs = pairs.filter(([n, s]) => !node.mayRead(n) || !service.mayRead(s));
    const secrets = [
      ...nodes.filter((name) => !node.mayRead(name)),
      ...hiddenPairs.flatMap(([n, s]) => [s, outputOf(n, s)]),
      ...(node.mayRead("host-b1") ? [] : ["fan of the node"]),
      ...(operator === "deny"
        ? ["in use", " used (", "tolerates", "expires", "in memory", "scheduled"]
        : []),
      ...(operator === "deny" && !node.mayRead("n1") ? ['"n1"', "127.0.0.1"] : []),
    ];
    expect(
      secrets.filter((secret) => text.includes(secret)),
      rules,
    ).toEqual([]);
    const visible = pairs.filter((pair) => !hiddenPairs.includes(pair));
    expect(
      visible.filter(([, name]) => !text.includes(name)),
      rules,
    ).toEqual([]);
    expect(hiddenPairs.length === 0 || unknown.includes("Services"), rules).toBe(true);
    shownCount += visible.length;
  }
  expect(shownCount).toBeGreaterThan(count / 2);
}

test("reveals nothing that the token may not read, for 40 random policies", () =>
  checkRandomPolicies(40));

test(
  "reveals nothing that the token may not read, for 1,000 random policies",
  { tags: "nightly" },
  () => checkRandomPolicies(1000),
);
