import { expect, test, vi } from "vitest";
import { simPlatform } from "../../../src/platform/sim/index.ts";
import { startTestAgent } from "../../../src/agent/testkit.ts";
import { startWorld } from "../../../src/agent/simulation/world.testkit.ts";

test.each(["server", "client"])(
  "a server with a full heap accepts only what frees memory or keeps sessions alive, through a %s",
  async (kind) => {
    await using cluster = await startWorld("s1", { hcl: "telemetry { disable_hostname = true }" });
    const { clock } = cluster;
    const server = await cluster.leader();
    const agent = kind === "server" ? server : await cluster.startClient();
    const send = (method: string, path: string, body = "") =>
      agent.call(`${method} /v1/${path}`, body);
    await clock.run(5000);
    const { ID } = JSON.parse((await send("PUT", "session/create", '{"TTL":"1h"}')).body) as {
      ID: string;
    };
    await send("PUT", `kv/lock?acquire=${ID}`);

    server.platform.host.usedBytes = 0.95 * server.platform.host.memoryLimitBytes;
    await clock.run(1000);
    const refusal = { status: 503, body: expect.stringContaining("(limit: heap)") };
    expect([await send("PUT", "kv/a"), await send("GET", "kv/a")]).toMatchObject([
      refusal,
      refusal,
    ]);
    for (const [method, path] of [
      ["GET", "status/leader"],
      ["PUT", `session/renew/${ID}`],
      ["PUT", `kv/lock?release=${ID}`],
      ["PUT", `session/destroy/${ID}`],
      ["DELETE", "kv/?recurse"],
    ] as const) {
      expect((await send(method, path)).status, path).toBe(200);
    }
    await clock.run(10_000);
    const metrics = await server.call("GET /v1/agent/metrics");
    expect((JSON.parse(metrics.body) as { Counters: unknown }).Counters).toContainEqual(
      expect.objectContaining({ Name: "consul.limits.exceeded", Labels: { limit: "heap" } }),
    );

    server.platform.host.usedBytes = 0;
    await clock.run(1000);
    expect((await send("PUT", "kv/a")).status).toBe(200);
  },
);

test("reports a connection that was closed for lack of open files", async () => {
  const platform = simPlatform({ seed: 1 });
  const subscribe = vi.spyOn(platform.network, "onConnectionLimit");
  await using agent = await startTestAgent("", { platform });
  const report = subscribe.mock.calls[0]?.[0] as (closed: object) => void;
  report({ host: "10.0.0.9", limit: 900 });
  expect(agent.lines.at(-1)).toMatch(/Limit exceeded: limit=open_files client=10.0.0.9 /);
});
