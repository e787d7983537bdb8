/**
 * Agents that a program starts in its own process.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { startAgent } from "../../../src/index.ts";
import { startCpuTimer } from "../../../src/platform/testkit.ts";
import { expectNoMoreResources, waitForBaseline } from "./resources.ts";

const ROUNDS = 10;

test("starts within 150 ms of CPU time, and releases all resources on close", async () => {
  const first = await startAgent();
  await first.client.kv.put("a", "b");
  await first.close();
  const baseline = await waitForBaseline();
  const startSeconds: number[] = [];
  for (let round = 0; round < ROUNDS; round += 1) {
    const cpuSeconds = startCpuTimer();
    const agent = await startAgent();
    startSeconds.push(cpuSeconds());
    expect(await agent.client.catalog.services()).toEqual({ consul: [] });
    await agent.close();
  }
  // Some starts include a garbage collection or a compilation.
  expect(Math.min(...startSeconds)).toBeLessThan(0.15);
  await expectNoMoreResources(baseline);
});

test("agents that start at the same time use different ports", async () => {
  const agents = await Promise.all(Array.from({ length: 5 }, () => startAgent()));
  expect(new Set(agents.map(({ httpAddress }) => httpAddress)).size).toBe(agents.length);
  await Promise.all(agents.map((agent) => agent.close()));
});

test("calls onEnd after a leave, and rejects invalid settings and ports in use", async () => {
  const lines: string[] = [];
  const ended = new Promise((resolve) => {
    void startAgent({ log: (line) => lines.push(line), onEnd: resolve }).then((agent) =>
      agent.client.agent.leave(),
    );
  });
  expect(await ended).toEqual({ kind: "left" });
  expect(lines.join("\n")).toContain("[INFO]");

  const settings = { bind_addr: "127.0.0.1" };
  await expect(startAgent({ mode: "server", settings })).rejects.toThrow(
    "data_dir cannot be empty",
  );
  await using agent = await startAgent();
  const conflicting = startAgent({ settings: { ports: { http: agent.ports.http } } });
  await expect(conflicting).rejects.toThrow("address already in use");
});
