/**
 * Complete agents: reloads, a server's restart, and an idle cluster.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { loadConfig } from "../config/index.ts";
import { lineLogger, noLogger } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { startAgent } from "./agent.ts";
import { startTestAgent } from "./testkit.ts";
import { startWorld, type SimAgent } from "./simulation/world.testkit.ts";

test("a reload changes the log level, and -dev writes nothing to the data directory", async () => {
  const platform = simPlatform({ seed: 1 });
  await platform.disk.makeDirectory("/etc");
  const configure = (text: string): Promise<void> =>
    platform.disk.replace("/etc/a.hcl", new TextEncoder().encode(text));
  await configure('log_level = "WARN"\n service { name = "web" }');
  const argv = ["-dev", "-bind=127.0.0.1", "-config-file=/etc/a.hcl", "-data-dir=/data"];
  const readConfig = () => loadConfig({ argv, platform });
  const lines: string[] = [];
  const logger = lineLogger({
    level: "warn",
    json: false,
    write: (line) => lines.push(line),
    clock: platform.clock,
  });
  const loaded = await readConfig();
  const agent = await startAgent({
    platform,
    logger,
    loaded,
    readConfig,
    onLeave: () => {},
    onFailure: () => {},
  });
  try {
    logger.info("quiet");
    await configure('log_level = "INFO"\n service { name = "web" }');
    await agent.reload();
    logger.info("loud");
    await configure('log_level = "ERR"');
    await agent.reload();
    logger.warn("quiet again");
    expect(lines.filter((line) => /quiet|loud/.test(line))).toEqual([
      expect.stringContaining("[INFO]  loud"),
    ]);
    expect(await platform.disk.list("/data/services")).toBeUndefined();
  } finally {
    await agent[Symbol.asyncDispose]();
  }
});

test("applies the services of the later of two concurrent reloads", async () => {
  const platform = simPlatform({ seed: 1 });
  const { clock } = platform;
  const read = (hcl: string) => loadConfig({ argv: ["-dev", `-hcl=${hcl}`], platform });
  const written = ['service { name = "old" }', 'service { name = "new" }'];
  const agent = await startAgent({
    platform,
    logger: noLogger,
    loaded: await read(""),
    readConfig: async () => {
      const hcl = written.shift() ?? "";
      // Delays the first reload.
      if (written.length > 0) await new Promise<void>((resolve) => clock.after(1000, resolve));
      return read(hcl);
    },
    onLeave: () => {},
    onFailure: () => {},
  });
  try {
    const first = agent.reload();
    await clock.run(100);
    await clock.until(Promise.all([first, agent.reload()]));
    expect(agent.config.services).toMatchObject([{ Name: "new" }]);
  } finally {
    await agent[Symbol.asyncDispose]();
  }
});

test("a reload applies telemetry.prefix_filter", async () => {
  const platform = simPlatform({ seed: 1 });
  await platform.disk.makeDirectory("/etc");
  const filter = (rules: string): Promise<void> =>
    platform.disk.replace(
      "/etc/a.hcl",
      new TextEncoder().encode(`telemetry { prefix_filter = [${rules}] }`),
    );
  const argv = ["-dev", "-bind=127.0.0.1", "-config-file=/etc/a.hcl"];
  await filter('"-consul.api.http"');
  await using running = await startTestAgent("", { platform, argv });
  const metrics = async () => (await running.call("GET /v1/agent/metrics")).body;
  await metrics();
  expect(await metrics()).not.toContain("consul.api.http");
  await filter('"-consul.client"');
  await running.agent.reload();
  await metrics();
  expect(await metrics()).toContain("v1_agent_metrics");
});

test("the servers of an idle cluster with default settings stay healthy", async () => {
  await using cluster = await startWorld("s1 s2 s3");
  const { clock } = cluster;
  const leader = await cluster.leader();
  await clock.run(20_000);
  const statuses = new Set<number>();
  for (let i = 0; i < 20; i += 1) {
    await clock.run(1000);
    const path = "/v1/operator/autopilot/health";
    statuses.add((await leader.call(`GET ${path}`)).status);
  }
  expect([...statuses]).toEqual([200]);
});

test("a restarted server does not return 404 for a stored key", async () => {
  const platform = simPlatform({ seed: "again", hostname: "n1" });
  const argv = ["-server", "-bootstrap-expect=1", "-data-dir=/data", "-bind=127.0.0.1"];
  const start = (): Promise<SimAgent> => startTestAgent("", { platform, argv });
  {
    await using running = await start();
    await platform.clock.until(running.put("/v1/kv/a", "x"));
  }
  await using running = await start();
  // The request waits for a leader, and is answered as soon as one is elected.
  const { status, body } = await running.call("GET /v1/kv/a?raw");
  expect([status, body]).toEqual([200, "x"]);
});

test("a start that takes longer than the metrics interval succeeds", async () => {
  const platform = simPlatform({ seed: "slow disk", hostname: "n1" });
  const { clock, disk } = platform;
  disk.pace = () => new Promise<void>((resolve) => void clock.after(2000, resolve));
  const argv = ["-server", "-bootstrap-expect=1", "-data-dir=/data", "-bind=127.0.0.1"];
  const hcl = 'telemetry { statsd_address = "127.0.0.1:8125" }';
  const startedAt = clock.now();
  const running = await clock.until(startTestAgent(hcl, { platform, argv }));
  expect(clock.now() - startedAt).toBeGreaterThan(10_000);
  await clock.until(running.stop());
});

test("a second agent on a data directory does not start until the first one has stopped", async () => {
  const platform = simPlatform({ seed: 1 });
  const start = (host: string): Promise<SimAgent> =>
    startTestAgent("", { platform, argv: ["-data-dir=/data", `-bind=${host}`, `-client=${host}`] });
  {
    await using _first = await start("127.0.0.1");
    await expect(start("127.0.0.2")).rejects.toThrow("the data directory /data is in use by");
  }
  await using _second = await start("127.0.0.2");
});

test(
  "on a full disk, a write that appears later was answered with an error that says so",
  { tags: "ci" },
  async () => {
    const platform = simPlatform({ seed: 1, hostname: "n1" });
    const argv = ["-server", "-bootstrap", "-data-dir=/data", "-bind=127.0.0.1"];
    const body = "x".repeat(500_000);
    const { clock, disk } = platform;
    /** Returns the error of a write; "" if it succeeded. */
    const write = async (agent: SimAgent, key: number): Promise<string> => {
      const response = await agent.call(`PUT /v1/kv/${key}`, body);
      return response.status === 200 ? "" : response.body;
    };
    const errors: string[] = [];
    {
      await using agent = await startTestAgent("", { platform, argv });
      await clock.run(10_000);
      disk.capacityBytes = 0;
      // Some writes fit into the space that the log has reserved.
      for (let key = 0; key < 60; key += 1) errors.push(await write(agent, key));
      expect(errors.at(-1)).toMatch(/no space left on device$/);
      disk.capacityBytes = Number.POSITIVE_INFINITY;
      await clock.run(1000);
    }
    await using restarted = await startTestAgent("", { platform, argv });
    await clock.run(10_000);
    const keys = (await clock.until(restarted.get("/v1/kv/?keys"))) as readonly string[];
    const expected = errors.flatMap((error, key) =>
      error === "" || error.includes("may have taken effect") ? [String(key)] : [],
    );
    expect(keys.toSorted()).toEqual(expected.toSorted());
  },
);
