// Complete agents: restarts and reboots remove neither healthy instances nor votes, and a removal
// on purpose still works.
import { describe, expect, test } from "vitest";
import { createCluster, SETTLE_MS } from "./named-cluster.ts";

describe("servers", { tags: "extended" }, () => {
  test("keep their quorum while they reboot in turn", async () => {
    await using cluster = createCluster("s1 s2 s3", "bootstrap_expect = 3");
    await cluster.start("s1 s2 s3", 5000);
    for (const name of ["s2", "s3"]) {
      cluster.agent(name).crash();
      await cluster.clock.run(SETTLE_MS);
      expect(await cluster.peers()).toBe("s1 s2 s3");
      expect((await cluster.call("s1", "PUT /v1/kv/a"))?.body).toBe("true");
      await cluster.start(name, 1000);
    }
  });

  test("are not ready without their vote, unless they are read replicas, and then displace a dead voter", async () => {
    await using cluster = createCluster("s1 s2 s3 s4 r1", "bootstrap_expect = 3");
    const readiness = async (name: string): Promise<string> => {
      const response = await cluster.call(name, "GET /v1/agent/ready");
      return `${response?.status} ${response?.body}`.trim();
    };
    await cluster.start("s1 s2 s3", 5000);
    await cluster.start("s4 r1", 3000);
    cluster.agent("s3").crash();
    await cluster.clock.run(3000);
    expect(await readiness("s4")).toBe("503 This server has no vote yet");
    expect([await readiness("s1"), await readiness("r1")]).toEqual(["200", "200"]);
    await cluster.clock.run(2 * SETTLE_MS);
    expect([await readiness("s4"), await cluster.peers()]).toEqual(["200", "r1? s1 s2 s4"]);
  });

  test.each([
    "leave",
    "PUT /v1/agent/force-leave/s3",
    "PUT /v1/agent/force-leave/s3?prune",
    "DELETE /v1/operator/raft/peer?address=10.0.0.3:8300",
  ])("become fewer than bootstrap_expect after %s", async (request) => {
    await using cluster = createCluster("s1 s2 s3", "bootstrap_expect = 3");
    await cluster.start("s1 s2 s3", 5000);
    if (request === "leave") await cluster.clock.until(cluster.agent("s3").leave());
    cluster.agent("s3").crash();
    await cluster.clock.run(15_000);
    if (request !== "leave") await cluster.call("s1", request);
    await cluster.clock.run(5000);
    expect(await cluster.peers()).toBe("s1 s2");
  });
});

describe("a client agent that restarts", { tags: "extended" }, () => {
  const target = (port: number): string => `tcp = "10.0.9.2:${port}" interval = "20s"`;
  const CHECKS = {
    tcp: target(1),
    delayed: `${target(1)} initial_delay = "15s"`,
    alias: 'alias_service = "tcp"',
    remote: 'alias_node = "s1"',
    failed: `${target(2)} start_period = "10m"`,
    "alias-of-failed": 'alias_service = "failed"',
    recovered: target(3),
    "never-healthy": `${target(4)} status = "passing"`,
  };
  const SERVICES = Object.entries(CHECKS).map(
    ([id, check]) => `{ name = "web" id = "${id}" check { ${check} } }`,
  );

  test.each([
    ["at once", 0],
    ["after 30 s", 30_000],
  ])("reports only what has changed, if its server is reachable %s", async (_, outageMs) => {
    await using cluster = createCluster("s1 c1", "bootstrap = true");
    const { clock, agent, call } = cluster;
    const listen = (port: number) =>
      cluster.network.at("10.0.9.2").listen({ host: "10.0.9.2", port }, (stream) => stream.end());
    const healthy = async (): Promise<string[]> => {
      const response = await call("s1", "GET /v1/health/checks/web");
      const checks = JSON.parse(response?.body ?? "") as Record<"ServiceID" | "Status", string>[];
      return checks.flatMap(({ ServiceID, Status }) => (Status === "passing" ? ServiceID : []));
    };
    await using _stable = await listen(1);
    const failing = await listen(2);
    agent("c1").moreSettings = `services = [${SERVICES.join(", ")}]`;
    await cluster.start("s1 c1", 3000);
    const Check = { TCP: "10.0.9.2:1", Interval: "20s" };
    const registration = JSON.stringify({ Name: "web", ID: "api", Check });
    await call("c1", "PUT /v1/agent/service/register", registration);
    await clock.run(22_000);
    const stable = ["alias", "api", "delayed", "remote", "tcp"];
    expect(await healthy()).toEqual([...stable, "alias-of-failed", "failed"].toSorted());

    agent("c1").crash();
    await clock.until(Promise.resolve(failing[Symbol.asyncDispose]()));
    await using _recovered = await listen(3);
    if (outageMs > 0) agent("s1").crash();
    await cluster.start("c1", outageMs);
    if (outageMs > 0) await cluster.start("s1", 0);
    const { store } = agent("s1");
    const statusOf = (id: string) => store?.view().check("c1", `service:${id}`)?.Status;
    while (statusOf("tcp") === undefined) await clock.run(10);
    const seen = new Set<string>();
    const deadline = clock.now() + (outageMs > 0 ? 40_000 : 3000);
    while (clock.now() < deadline) {
      for (const id of [...stable, "never-healthy"]) seen.add(`${id} ${statusOf(id)}`);
      await clock.run(20);
    }
    expect([...seen]).toEqual([...stable.map((id) => `${id} passing`), "never-healthy critical"]);
    expect([statusOf("failed"), statusOf("alias-of-failed")]).toEqual(["critical", "critical"]);
    await clock.run(21_000);
    expect(await healthy()).toEqual([...stable, "recovered"].toSorted());
  });
});
