/** Agents that a program starts in its own process. */
import { expect, test } from "vitest";
import { startAgent } from "../../src/index.ts";
import { eventually } from "../harness/testkit.ts";

const ROUNDS = 10;

const countResources = (): Record<string, number> => {
  const counts: Record<string, number> = {};
  for (const name of process.getActiveResourcesInfo()) counts[name] = (counts[name] ?? 0) + 1;
  return counts;
};

test("starts within 150 ms of CPU time, and releases all resources on close", async () => {
  const first = await startAgent();
  await first.client.kv.put("a", "b");
  await first.close();
  const before = await eventually(
    "all sockets are closed",
    async () => countResources(),
    (counts) => Object.keys(counts).every((name) => name === "PipeWrap" || name === "Timeout"),
  );
  const startsMs: number[] = [];
  for (let round = 0; round < ROUNDS; round += 1) {
    const begun = process.cpuUsage();
    const agent = await startAgent();
    const { user, system } = process.cpuUsage(begun);
    startsMs.push((user + system) / 1000);
    expect(await agent.client.catalog.services()).toEqual({ consul: [] });
    await agent.close();
  }
  // The minimum, since other programs on the machine slow down some of the starts.
  expect(Math.min(...startsMs)).toBeLessThan(150);
  await eventually(
    "there are no more resources than before",
    async () => countResources(),
    (counts) => Object.entries(counts).every(([name, count]) => count <= (before[name] ?? 0)),
  );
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

  await expect(startAgent({ mode: "server" })).rejects.toThrow("data_dir cannot be empty");
  await using agent = await startAgent();
  const conflicting = startAgent({ settings: { ports: { http: agent.ports.http } } });
  await expect(conflicting).rejects.toThrow("address already in use");
});
