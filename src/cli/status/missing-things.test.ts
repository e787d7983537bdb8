/**
 * The problems that no check shows, in virtual time: lost services, expiring tokens, a DNS without
 * a token, and servers outside Raft.
 */
import { describe, expect, test } from "vitest";
import { startTestAgent } from "../../agent/testkit.ts";
import { query } from "../../dns/testkit.ts";
import type { Topic } from "../../status/index.ts";
import { runCli } from "../run-cli.ts";
import { createTestHost } from "../testkit.ts";
import { startWorld, type SimAgent } from "../../agent/simulation/world.testkit.ts";

const ACLS = `acl { enabled = true default_policy = "deny" tokens { initial_management = "root" agent = "root" } }`;
const LEAST_RULES =
  'operator = "read" node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }';
const LOST = "services/payments critical payments: lost its last instance";
const HOUR_MS = 3_600_000;

function toolsFor(agent: SimAgent) {
  const { clock, network } = agent.platform;
  const host = agent.host ?? "127.0.0.1";
  const start = (token: string, path: string, body?: object) =>
    agent.request(`${body ? "PUT" : "GET"} /v1/${path}`, body, token);
  const put = async (path: string, body: object) => {
    const response = await clock.until(start("root", path, body));
    expect(response.status, response.body).toBe(200);
    return JSON.parse(response.body) as Record<"ID" | "AccessorID" | "SecretID", string>;
  };
  return {
    clock,
    start,
    put,
    get: (token: string, path: string) => clock.until(start(token, path)),
    register: () =>
      put("catalog/register", { Node: "a", Address: "10.0.9.9", Service: { Service: "payments" } }),
    deregister: () => put("catalog/deregister", { Node: "a" }),
    createToken: async (Name: string, Rules: string, fields = {}) => {
      const { ID } = await put("acl/policy", { Name, Rules });
      return await put("acl/token", { Policies: [{ ID }], ...fields });
    },
    dig: () => {
      const { signal } = new AbortController();
      const question = query("payments.service.consul", "A");
      return clock.until(network.exchangeDatagram({ host, port: 8600 }, question, { signal }));
    },
    /** Runs `rollcall status`, and returns the problems of one topic, each on a line. */
    problems: async (topic: string, ...flags: string[]) => {
      const cli = createTestHost(agent.platform);
      await clock.until(
        runCli(["status", `-http-addr=${host}:8500`, "-format=json", ...flags], cli.host),
      );
      const { Topics } = JSON.parse(cli.output.stdout) as { Topics: Topic[] };
      const found = Topics.find(({ Name }) => Name === topic)?.Problems ?? [];
      return found.map(({ ID, Status, Text }) => `${ID} ${Status} ${Text}`).join("\n");
    },
  };
}

test(
  "names a service without instances while a client agent watches it",
  { tags: "ci" },
  async () => {
    await using cluster = await startWorld("s1 s2 s3");
    const leader = toolsFor(await cluster.leader());
    const agent = await cluster.startClient();
    const { clock, start, get } = toolsFor(agent);
    await leader.register();
    const watch = async (): Promise<void> => {
      const { headers } = await get("", "health/service/payments");
      const index = headers.find(([name]) => name === "X-Consul-Index")?.[1];
      expect(Number(index)).toBeGreaterThan(0);
      start("", `health/service/payments?index=${index}&wait=10m`).catch(() => {});
      await clock.run(100);
    };
    await watch();
    await leader.deregister();
    await clock.run(100);
    await watch();
    expect(await leader.problems("Services")).toBe(
      `${LOST} less than a minute ago but is still being looked up`,
    );

    await clock.run(125_000);
    expect(await leader.problems("Services")).toContain(`${LOST} 2 min ago`);
    clock.jumpWall(2 * HOUR_MS);
    expect(await leader.problems("Services")).toContain(`${LOST} 2 h ago`);
    expect(await leader.problems("Services", "-expect=payments=1,consul=3")).toBe(
      "services/payments critical payments: no instances are registered, 1 expected",
    );
  },
);

describe("a lost service stays a problem", { tags: "ci" }, () => {
  /** Loses the service, and writes enough for a snapshot, which ends its trace in the log. */
  async function lose(server: SimAgent) {
    const tools = toolsFor(server);
    await tools.register();
    await tools.deregister();
    for (let count = 0; count < 3; count += 1) await tools.put("kv/key", { count });
    for (let count = 0; count < 7; count += 1) {
      await tools.clock.run(10_000);
      await tools.dig();
    }
    return tools;
  }
  const hcl = "raft_snapshot_threshold = 1";

  test.each(["stop", "crash"] as const)("after a %s of the only server", async (ending) => {
    await using cluster = await startWorld("s1", { hcl });
    const server = await cluster.leader();
    const { clock } = await lose(server);
    await clock.until(Promise.resolve(server[ending]()));
    await clock.run(2 * HOUR_MS);
    await clock.until(server.startOrThrow());
    const { problems } = toolsFor(await cluster.leader());
    expect(await problems("Services")).toContain(`${LOST} 2 h ago`);

    await clock.run(61_000);
    expect(await problems("Services")).toBe("");
  });

  test("on a server that joins after the loss, and remains alone", async () => {
    await using cluster = await startWorld("s1", { hcl: `${hcl} raft_trailing_logs = 1` });
    const first = await cluster.leader();
    const { clock } = await lose(first);
    const [second] = await cluster.start("s2");
    await clock.run(70_000);
    await clock.until(first.request("PUT /v1/agent/leave"));
    await clock.until(first.stop());

    const { dig, problems } = toolsFor(await cluster.leader([second]));
    await dig();
    expect(await problems("Services")).toContain(LOST);
  });
});

describe("behind a client agent", { tags: "ci" }, () => {
  /** Starts a server with the `payments` service, and a client agent. */
  async function startWithClient(hcl: string) {
    const cluster = await startWorld("s1");
    const server = toolsFor(await cluster.leader());
    const agent = await cluster.startClient(hcl);
    const client = toolsFor(agent);
    await server.register();
    const indexOf = async (path: string) =>
      (await client.get("", path)).headers.find(([name]) => name === "X-Consul-Index")?.[1];
    return { server, client, indexOf, [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose]() };
  }

  test.each([
    ["the DNS cache", "dns_config { use_cache = true }", undefined],
    ["a DNS feed", "", undefined],
    ["a cached health query", "", "health/service/payments?cached"],
    ["a cached catalog query", "", "catalog/service/payments?cached"],
  ])(
    "requests that %s answers count as lookups, and its refresh does not",
    async (_, hcl, path) => {
      await using lab = await startWithClient(hcl);
      const { server, client } = lab;
      const lookUp = () => (path === undefined ? client.dig() : client.get("", path));
      for (let count = 0; count < 3; count += 1) await lookUp();
      await client.clock.run(2000);
      await server.deregister();
      for (const ms of [2000, 40_000, 330_000]) {
        await client.clock.run(ms);
        expect(await server.problems("Services")).toBe("");
      }

      for (let count = 0; count < 4; count += 1) {
        await lookUp();
        await client.clock.run(45_000);
        expect(await server.problems("Services")).toContain(LOST);
      }
      await client.clock.run(16_000);
      expect(await server.problems("Services")).toBe("");
    },
  );

  test("a blocking query that waits on the cache counts until it ends", async () => {
    await using lab = await startWithClient("");
    const { server, client, indexOf } = lab;
    await server.deregister();
    const path = "health/service/payments?cached";
    const waiting = client.start("", `${path}&index=${await indexOf(path)}&wait=4m`);
    await client.clock.run(200_000);
    expect(await server.problems("Services")).toContain(LOST);

    await client.clock.until(waiting);
    await client.clock.run(61_000);
    expect(await server.problems("Services")).toBe("");
  });

  test.each([
    ["before the loss", "1s"],
    ["with the loss", "1m"],
  ])("a watcher that has stopped %s does not count", async (_, wait) => {
    await using lab = await startWithClient("");
    const { server, client, indexOf } = lab;
    const path = "health/service/payments";
    const waiting = client.start("", `${path}?index=${await indexOf(path)}&wait=${wait}`);
    await client.clock.run(5000);
    await server.deregister();
    await client.clock.until(waiting);
    for (const ms of [2000, 40_000]) {
      await client.clock.run(ms);
      expect(await server.problems("Services")).toBe("");
    }
  });
});

test("a lost service is a problem only until its lookups end, or an instance returns", async () => {
  await using agent = await startTestAgent("");
  const { clock, register, deregister, dig, problems } = toolsFor(agent);
  await register();
  await dig();
  await deregister();
  await dig();
  await clock.run(2000);
  expect(await problems("Services")).toBe("");

  await dig();
  await clock.run(55_000);
  expect(await problems("Services")).toContain(LOST);
  await clock.run(6000);
  expect(await problems("Services")).toBe("");

  await dig();
  await register();
  expect(await problems("Services")).toBe("");

  // After an hour without lookups, the service counts as retired.
  await deregister();
  clock.jumpWall(HOUR_MS);
  await problems("Services");
  await dig();
  expect(await problems("Services")).toBe("");
});

test("a lost service that is marked as retired is no problem, although it is looked up", async () => {
  await using agent = await startTestAgent("");
  const { clock, register, deregister, put, dig, problems } = toolsFor(agent);
  await register();
  await deregister();
  await clock.run(2000);
  await dig();

  const entry = { Kind: "service-defaults", Name: "payments" };
  await put("config", { ...entry, Meta: { retired: "true" } });
  expect(await problems("Services")).toBe("");
  expect(await problems("Services", "-expect=payments=1")).toContain("critical payments");
  await put("config", entry);
  expect(await problems("Services")).toContain(LOST);
});

test("usage names the callers of a lost service, even if they began after the loss", async () => {
  await using agent = await startTestAgent("");
  const { clock, register, deregister, get } = toolsFor(agent);
  await register();
  await deregister();
  await clock.run(2000);
  for (const name of ["PAYMENTS", "never-registered"]) await get("", `health/service/${name}`);

  const cli = createTestHost(agent.platform);
  await clock.until(runCli(["usage", "graph", "-format=json"], cli.host));
  expect(JSON.parse(cli.output.stdout)).toMatchObject({ Edges: [{ To: "payments" }] });
});

test("a token that may not read a lost service neither sees nor causes its problem", async () => {
  await using agent = await startTestAgent(ACLS);
  const { clock, register, deregister, createToken, get, problems } = toolsFor(agent);
  const least = await createToken("status", LEAST_RULES);
  const weak = await createToken("weak", `${LEAST_RULES} service "payments" { policy = "deny" }`);
  await register();
  await deregister();
  await clock.run(2000);

  await get(weak.SecretID, "health/service/payments");
  expect(await problems("Services", `-token=${least.SecretID}`)).toBe("");
  await get("root", "health/service/Payments");
  expect(await problems("Services", `-token=${least.SecretID}`)).toContain(LOST);
  expect((await get(weak.SecretID, "operator/reports")).body).not.toContain("payments");
});

test("reports a token in use before it expires, and names it only with acl:read", async () => {
  await using agent = await startTestAgent(ACLS);
  const { clock, createToken, get, problems } = toolsFor(agent);
  const least = await createToken("status", LEAST_RULES);
  const token = await createToken("ci", "", { Description: "deploys", ExpirationTTL: "2400h" });
  const short = await createToken("job", "", { ExpirationTTL: "23h" });
  const problemsAfter = async (hours: number, used = token) => {
    clock.jumpWall(hours * HOUR_MS);
    await get(used.SecretID, "catalog/nodes");
    return await problems("Tokens", "-token=root");
  };

  expect(await problemsAfter(22.5, short)).toBe("");
  expect(await problemsAfter(2137)).toBe("");
  expect(await problemsAfter(1)).toContain(
    `warning Token ${token.AccessorID} (deploys) expires in 9 days`,
  );
  expect(await problems("Tokens", `-token=${least.SecretID}`)).toMatch(
    /^tokens\/\d+ warning A token in use expires in 9 days. You need acl:read to see which one$/,
  );
  expect((await get(least.SecretID, "operator/reports")).body).not.toContain("deploys");
  expect(await problemsAfter(2, least)).toBe("");
  expect(await problemsAfter(230)).toMatch(/critical .* expires in 7 hours$/);
});

test("reports an expired token until an hour after its last use", async () => {
  await using agent = await startTestAgent(ACLS);
  const { clock, createToken, get, problems } = toolsFor(agent);
  const token = await createToken("ci", "", { Description: "deploys", ExpirationTTL: "2400h" });
  await createToken("unused", "", { ExpirationTTL: "2400h" });
  const problemsAfter = async (hours: number, isUsed: boolean) => {
    clock.jumpWall(hours * HOUR_MS);
    // The leader deletes an expired token within a second.
    await clock.run(2000);
    if (isUsed) await get(token.SecretID, "catalog/nodes");
    return await problems("Tokens", "-token=root");
  };

  const before = await problemsAfter(2399.7, true);
  const expired = before.replace(
    "expires within 2 hours",
    "has expired but was used within the last hour",
  );
  expect(expired).toMatch(/^tokens\/\d+ critical Token .* \(deploys\) has expired/);
  expect(await problemsAfter(0.5, false)).toBe(expired);
  expect(await problemsAfter(5, true)).toBe(expired);
  expect(await problemsAfter(0.9, false)).toBe(expired);
  expect(await problemsAfter(0.2, false)).toBe("");
});

test("does not report a token that was deleted before its expiry", async () => {
  await using agent = await startTestAgent(ACLS);
  const { clock, createToken, get, problems } = toolsFor(agent);
  const token = await createToken("ci", "", { ExpirationTTL: "2400h" });
  clock.jumpWall(2399 * HOUR_MS);
  await agent.call(`DELETE /v1/acl/token/${token.AccessorID}?token=root`);
  clock.jumpWall(2 * HOUR_MS);
  await get(token.SecretID, "catalog/nodes");
  expect(await problems("Tokens", "-token=root")).toBe("");
});

test("reports a DNS token that has never worked, once DNS is asked for a service", async () => {
  await using agent = await startTestAgent(ACLS);
  const { clock, put, dig, problems } = toolsFor(agent);
  await dig();
  await clock.run(70_000);
  expect(await problems("Members", "-token=root")).toBe(
    "members:dns/n1 warning n1: DNS finds no service: its token has no permissions",
  );

  const { ID } = await put("acl/policy", { Name: "dns", Rules: LEAST_RULES });
  await put("acl/token/00000000-0000-0000-0000-000000000002", { Policies: [{ ID }] });
  await clock.run(70_000);
  expect(await problems("Members", "-token=root")).toBe("");
});

test("reports a failing node without services", async () => {
  await using agent = await startTestAgent("");
  const { put, register, problems } = toolsFor(agent);
  const Check = { Name: "disk", Status: "critical", Output: "full" };
  await put("catalog/register", { Node: "a", Address: "10.0.9.9", Check });
  expect(await problems("Members")).toBe("members:check/a warning a is critical. disk: full");
  await register();
  expect(await problems("Members")).toBe("");
});

test("reports a server that runs outside the Raft configuration", { tags: "ci" }, async () => {
  await using cluster = await startWorld("s1 s2 s3");
  const leader = await cluster.leader();
  const follower = cluster.servers.find((agent) => agent !== leader);
  const { clock, problems } = toolsFor(leader);
  await clock.run(30_000);
  expect(await problems("Servers")).toBe("");

  const path = `/v1/operator/raft/peer?address=${follower?.host}:8300`;
  await leader.call(`DELETE ${path}`);
  await clock.run(2500);
  expect(await problems("Servers")).toContain(
    `${follower?.name} is running but is not in the Raft configuration`,
  );
  await clock.run(120_000);
  expect(await problems("Servers")).toBe("");
});
